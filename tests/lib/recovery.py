# SPDX-License-Identifier: Apache-2.0
"""For the tests of etcfs recover."""

import json

from lib.cluster import READY_SECONDS
from lib.harness import until

YES = "--yes", "--rolled-back", "no"


def lose(survivor, *lost):
    """Kills these nodes, and waits until the survivor has noticed that it is alone."""
    for node in lost:
        if node.is_running:
            node.kill()
        node.clean()

    def is_alone():
        said = survivor.etcfs("status", "--json", status=None)
        status = json.loads(said) if said.startswith("{") else {"has_quorum": True}  # it may be starting
        return not status["has_quorum"] and sum(member["reachable"] for member in status["members"]) == 1
    until(is_alone, READY_SECONDS, f"{survivor.name} is alone")


def recover(node, *words):
    return json.loads(node.etcfs("recover", "--json", *(words or YES)))
