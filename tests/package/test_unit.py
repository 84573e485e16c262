#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Where the node of etcfsd.service has its data, on a small machine (machines.py)."""


from lib.harness import expect
from lib.runner import after, run
from machines import Site, config_folder


def options():
    return f"{config_folder()}/etcfsd.conf"


def the_default_is_the_state_directory(site):
    machine = site[1]
    machine.run(f"mkdir /etc.d && echo 'mount = /etc.d' >{options()} && systemctl start etcfsd && echo x >/etc.d/file")
    expect((machine / "var/lib/etcfs/identity").exists(), "the data is in /var/lib/etcfs")
    machine.run(f"etcfsd --config-file {options()} --check && systemctl reload etcfsd")


@after(the_default_is_the_state_directory)
def a_node_stays_with_the_data_that_an_earlier_unit_chose(site):
    machine = site[1]
    machine.run(f"echo 'data-dir = /root/data' >>{options()}")
    for command in ("reload", "restart"):
        machine.run(f"systemctl {command} etcfsd")
        expect(machine.run("cat /etc.d/file") == "x\n", f"the node has its files after a {command}")
        expect("stop the node and move the data" in machine.run("etcfs status", None), "the status warns")


@after(a_node_stays_with_the_data_that_an_earlier_unit_chose)
def the_file_names_the_data_directory(site):
    machine = site[1]
    machine.run("systemctl stop etcfsd && mv /var/lib/etcfs /root/data && systemctl start etcfsd")
    machine.run("systemctl reload etcfsd")
    expect(machine.run("cat /etc.d/file") == "x\n", "the remedy works")
    machine.wait_healthy()
    expect("move the data" not in machine.run("etcfs status"), "etcfs finds the node, and the warning is gone")


if __name__ == "__main__":
    run(Site(), the_default_is_the_state_directory, a_node_stays_with_the_data_that_an_earlier_unit_chose,
        the_file_names_the_data_directory, needs=["ip", "setpriv", "unshare", "nsenter"])
