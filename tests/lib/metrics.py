# SPDX-License-Identifier: Apache-2.0
"""Reads the metrics of a node."""

import json
import re

from lib.harness import expect, fetch

SAMPLE = re.compile(r"(\w+)(?:\{(.*)\})? (\S+)")
LABEL = re.compile(r'(\w+)=("(?:[^"\\]|\\.)*")')


class Metrics:
    def __init__(self, node):
        self.text = fetch(f"{node.client_url}/metrics")
        self.samples = []
        for line in self.text.splitlines():
            if not line.startswith("#"):
                name, labels, value = SAMPLE.fullmatch(line).groups("")
                labels = {key: json.loads(text) for key, text in LABEL.findall(labels)}
                self.samples.append((name, labels, float(value)))

    def all(self, name, **wanted):
        """The labels and the value of each sample that has at least these labels."""
        return [(labels, value) for found, labels, value in self.samples
                if found == name and wanted.items() <= labels.items()]

    def value(self, name, **wanted):
        found = self.all(name, **wanted)
        expect(len(found) == 1, f"there is one sample of {name} with {wanted}, not {found}")
        return found[0][1]

    def labels(self, name, label):
        return {labels[label] for labels, _ in self.all(name)}
