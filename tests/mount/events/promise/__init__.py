# SPDX-License-Identifier: Apache-2.0
"""The parts of test_promise.py.

    trial.py      runs rounds of random changes, and checks the watchers after each round
    edits.py      what changes in an application's directory
    entrances.py  how a change enters the cluster
    faults.py     what happens to the watching nodes in the meantime
    watchers.py   models of the ways in which programs watch their configuration
    programs.py   runs the watchers and a reader on one filesystem
    site.py       the cluster
    inotify.py    the system calls
    files.py      reading files that can disappear at any moment
"""
