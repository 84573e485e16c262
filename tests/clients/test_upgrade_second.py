#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The upgrade of test_upgrade.py, from the second release.

    BUILDDIR=build tests/clients/test_upgrade_second.py
"""

import sys

sys.dont_write_bytecode = True
from test_upgrade import main  # noqa: E402, I001: it sets the path

import former  # noqa: E402

if __name__ == "__main__":
    main(former.SECOND)
