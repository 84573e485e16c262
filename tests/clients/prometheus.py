# SPDX-License-Identifier: Apache-2.0
"""Three nodes and Debian's Prometheus, which has the configuration of docs/monitoring.md and runs as nobody."""

import json
import re
import urllib.parse
import urllib.request
from pathlib import Path

from lib.cluster import Cluster
from lib.harness import expect, scaled, spawn, until

TOP = Path(__file__).resolve().parents[2]
RULES, DASHBOARD = TOP / "mountd/prometheus/alerts.yml", TOP / "mountd/prometheus/dashboard.json"
SECONDS = 120
MINUTE_SECONDS = 4  # in a hurry


def _replace(text, old, new):
    expect(old in text, f"the configuration in the docs has {old}")
    return text.replace(old, new)


def _hurried(rules):
    """Each minute of a range or of a `for:` lasts MINUTE_SECONDS. Expressions and thresholds stay."""
    return re.sub(r"(\[|for: )(\d+)m", lambda found: f"{found[1]}{scaled(int(found[2]) * MINUTE_SECONDS):.0f}s", rules)


class Monitored(Cluster):
    def __init__(self, hurries, **options):
        super().__init__(3, **options)
        self.hurries, self.server, self.url = hurries, None, None

    def start(self):
        for node in self.nodes:
            if not node.process:
                node.target = f"127.0.0.1:{self.ports.take()}"
                node.options["listen_metrics_urls"] = f"http://{node.target}"
        super().start()

    def _configure(self, folder):
        rules = RULES.read_text(encoding="utf-8")
        config = re.search(r"(?s)```\n(rule_files:.*?)```", (TOP / "docs/monitoring.md").read_text(encoding="utf-8"))[1]
        config = _replace(config, "/usr/share/etcfs/", f"{folder}/")
        for number, node in enumerate(self.nodes, 1):
            config = _replace(config, f"10.0.0.{number}:2381", node.target)
        config += "global:\n  evaluation_interval: 15s\n"  # as in Debian's file
        if self.hurries:
            rules, config = _hurried(rules), config.replace("15s", "1s")
        (folder / "alerts.yml").write_text(rules, encoding="utf-8")
        (folder / "prometheus.yml").write_text(config, encoding="utf-8")

    def monitor(self):
        """Starts Prometheus, unless it runs."""
        if self.server:
            return
        folder, address = self.folder / "prometheus", f"127.0.0.1:{self.ports.take()}"
        folder.mkdir()
        folder.chmod(0o777)
        self.folder.chmod(0o711)
        self._configure(folder)
        with open(folder / "log", "w", encoding="utf-8") as log:
            self.server = spawn(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data",
                                 f"--web.listen-address={address}"], log, cwd=folder, user="nobody", group="nogroup",
                                extra_groups=[])
        self.url = f"http://{address}"
        until(lambda: self._is_ready(folder / "log"), SECONDS, "Prometheus is ready")
        until(lambda: len(self.query("up == 1")) == 3, SECONDS, "Prometheus scrapes all nodes")

    def _is_ready(self, log):
        said = log.read_text(encoding="utf-8")
        expect(self.server.poll() is None, f"Prometheus has ended:\n{said}")
        return "Server is ready" in said

    def ask(self, path, **words):
        url = f"{self.url}/api/v1/{path}?{urllib.parse.urlencode(words)}"
        with urllib.request.urlopen(url, timeout=scaled(SECONDS)) as answer:
            return json.load(answer)["data"]

    def query(self, expression):
        """The labels and the value of each result that is a number."""
        results = self.ask("query", query=expression)["result"]
        return [(one["metric"], float(one["value"][1])) for one in results if one["value"][1] != "NaN"]

    def _clean(self):
        if self.server:
            self.server.kill()
            self.server.wait()
        super()._clean()
