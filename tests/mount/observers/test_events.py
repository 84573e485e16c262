#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The cases of tests/mount/events/test_events.py, with an observer behind a relay as the node that watches."""

from lib.observers import ObservedCluster
from lib.runner import run
from mount.events import test_events as events


class Relayed(ObservedCluster):
    def start(self):
        super().start()
        self.add_profile("all", "/")
        self.add_observer("all", [self.add_relay("all")])

    def __getitem__(self, number):
        return self.observers[-1] if number == 2 else super().__getitem__(number)


run(Relayed(1), events.each_change_raises_the_same_events_as_on_tmpfs,
    events.changes_by_clients_raise_the_events_of_their_result, events.a_read_after_the_event_returns_the_new_content,
    events.a_close_is_reported_when_the_writer_closes_the_file, events.a_close_does_not_overtake_the_last_save,
    events.a_close_is_reported_after_a_restart_in_place, events.a_node_that_dies_closes_its_files,
    exhaustive=[events.each_change_raises_the_same_events_as_on_tmpfs, events.a_close_does_not_overtake_the_last_save])
