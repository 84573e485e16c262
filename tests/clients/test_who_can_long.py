#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_who_can.py in a cluster that is half started, in one that was restored, and in one that was upgraded."""

import os
from pathlib import Path

SCRIPT = str(Path(__file__).with_name("test_who_can.py"))
os.execv(SCRIPT, [SCRIPT, "half-started", "restored", "upgraded"])
