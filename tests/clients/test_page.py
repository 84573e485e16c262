#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The page at / of the metrics port, on real daemons. test_page_long.py opens it in a browser."""

import base64
import hashlib
import html
import http.client
import json
import re

from lib.cluster import Cluster
from lib.harness import expect, save, scaled, until
from lib.runner import after, run

SECONDS = 60
ODD_NAME = "<script>alert(\"it's\")</script>&amp;"


class Paged(Cluster):
    """Three nodes with metrics ports. The name of the second one looks like HTML."""

    def __init__(self):
        super().__init__(3, starts=False)

    def __enter__(self):
        super().__enter__()
        self[2].name = ODD_NAME
        for node in self:
            node.page_port = self.ports.take()
            node.options.update(name=node.name, initial_cluster=",".join(other.peer for other in self),
                                listen_metrics_urls=f"http://127.0.0.1:{node.page_port}")
        self[1].options["backup_dir"] = self.folder
        return self


def ask(port, method="GET"):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=scaled(SECONDS))
    connection.request(method, "/")
    answer = connection.getresponse()
    return answer, answer.read().decode()


def page_of(node):
    answer, page = ask(node.page_port)
    expect(answer.status == 200, f"{answer.status} {page}")
    return page


def texts(page, tag):
    """The text of each element of this kind."""
    return [html.unescape(re.sub(r"<[^>]*>", "", inner)).strip()
            for inner in re.findall(rf"(?s)<{tag}\b[^>]*>(.*?)</{tag}>", page)]


def members_of(node):
    """By name: state, role, lag, sync, version."""
    rows = [texts(row, "td") for row in re.findall(r"<tr class.*", page_of(node))]
    return {name.removesuffix(" this node"): rest for name, *rest in rows}


def figure_of(node, graph):
    return re.search(rf"<figure id='{graph}'.*?<b>(.*?)</b>", page_of(node))[1]


def start(cluster):
    cluster.start()
    until(lambda: [row[0] for row in members_of(cluster[1]).values()] == ["reachable"] * 3, SECONDS, "all report")


def only_the_metrics_port_has_it_and_it_may_load_nothing(cluster):
    start(cluster)
    answer, page = ask(cluster[1].page_port)
    expect(answer.headers["Content-Type"] == "text/html; charset=utf-8", answer.headers)
    style = base64.b64encode(hashlib.sha256(re.search(r"(?s)<style>(.*)</style>", page)[1].encode()).digest()).decode()
    expect(answer.headers["Content-Security-Policy"].startswith(f"default-src 'none'; style-src 'sha256-{style}';"),
           answer.headers)
    expect(ask(cluster[1].page_port, "POST")[0].status == 405, "it is read-only")
    expect(ask(cluster[1].client_port)[0].status == 404, "the client port has no page")


def names_of_members_stay_text(cluster):
    start(cluster)
    version = cluster[1].status()["version"]
    for node in cluster[1], cluster[2]:
        expect("<script" not in page_of(node), page_of(node))
        until(lambda node=node: members_of(node).get(ODD_NAME, [""])[-1] == version, SECONDS, "it has its row")


def saves_count_on_all_nodes_and_their_latency_on_one(cluster):
    start(cluster)
    writer, other = cluster[1], cluster[3]
    cluster.wait_applied()
    until(lambda: figure_of(other, "saves").isdigit(), SECONDS, "it sees the cluster")
    # A new node announces its mount. That counts as a save if the page has taken a sample before it.
    earlier, latency = int(figure_of(other, "saves")), figure_of(other, "latency")
    before = writer.status()["revision"]
    for number in range(10):
        save(writer / "unmentionable", str(number))
    saves = earlier + int(writer.status()["revision"]) - int(before)
    until(lambda: figure_of(other, "saves") == str(saves), SECONDS, f"the page shows {saves} saves")
    expect(re.fullmatch(r"[\d.]+ [µm]?s", figure_of(writer, "latency")), page_of(writer))
    expect(figure_of(other, "latency") == latency, page_of(other))
    expect("unmentionable" not in page_of(writer) and str(cluster.folder) not in page_of(writer), page_of(writer))


def a_dead_member_is_named_as_by_etcfs_health(cluster):
    start(cluster)
    node = cluster[1]
    cluster[3].kill()

    def agrees():
        health, page = json.loads(node.etcfs("health", "--json", status=None)), page_of(node)
        dead = [finding for finding in health["findings"] if finding["name"] == "voter_down"]
        return (dead and texts(page, "h1") == [health["verdict"]] and dead[0]["text"] in texts(page, "p") and
                f"What to do: {dead[0]['remedy']}" in texts(page, "p"))
    until(agrees, SECONDS, "the page has the verdict and the finding")
    expect(members_of(node)["n3"][0].startswith("unreachable for "), members_of(node))


@after(a_dead_member_is_named_as_by_etcfs_health)
def it_answers_without_a_quorum(cluster):
    cluster[2].kill()
    until(lambda: texts(page_of(cluster[1]), "h1") == ["ERROR"] and "1 of 3 reachable" in page_of(cluster[1]), SECONDS,
          "the page says that the quorum is lost")
    expect("<script" not in page_of(cluster[1]), page_of(cluster[1]))


if __name__ == "__main__":
    run(Paged(), only_the_metrics_port_has_it_and_it_may_load_nothing, names_of_members_stay_text,
        saves_count_on_all_nodes_and_their_latency_on_one, a_dead_member_is_named_as_by_etcfs_health,
        it_answers_without_a_quorum)
