# SPDX-License-Identifier: Apache-2.0
"""docs/tutorial.md and README.md, command by command. They need a cluster in which site[1] and site[2] run nginx. The
tutorial runs on small machines (test_recipes.py), and with systemd and Debian's nginx (test_recipes_long.py).

The page's output is an example, so only the words that its text relies on are compared. The test prints a transcript,
from which the page can be updated.
"""

import shlex

from lib.harness import expect
from manual import Page, expect_all_run
from recipes import wait_for

PAGE, README, FILE = Page("docs/tutorial.md"), Page("README.md"), "/nginx/conf.d/hello.conf"


def run_item(site, item, *words, status=0):
    """The output, and the page's example of it, must contain these words."""
    said = site[item.machine].run(f"bash -c {shlex.quote(item.text)}", status)
    print(f"n{item.machine}# {item.text}\n{said}", end="")
    for word in words:
        expect(word in said and word in item.output, f"both have '{word}': {item}\n{item.output}\n{said}")
    return said


def expect_greeting(site, item, greeting):
    """nginx's old workers can answer for a moment after a reload."""
    expect(item.output == greeting, f"the page shows {greeting}: {item}")
    wait_for(site[item.machine], item.text, greeting)


def expect_event(site, watch, save, read):
    site[watch.machine].run(f"{watch.text.removesuffix('&')} >/run/events 2>&1 & echo $! >/run/events.pid")
    wait_for(site[watch.machine], "cat /proc/$(cat /run/events.pid)/fdinfo/*", "inotify wd")
    run_item(site, save)
    wait_for(site[watch.machine], "cat /run/events", save.output)
    run_item(site, read, read.output)


def use_the_mount(site):
    create, watch, save, read = PAGE.take("Use the mount")
    run_item(site, create)
    expect_event(site, watch, save, read)


def undo_a_change(site):
    log, undo, read = PAGE.take("Undo a change")
    # After the README's example, n2 has an edit of its own, so undo first asks which one is meant.
    replies = ["1", "y"] if " n2 " in site[log.machine].run(log.text) else ["y"]
    for item, answers, words in ((log, [], ("(before: ", "changed  /motd")), (undo, replies, ("+Back at noon.",))):
        said = site[item.machine].answer(f"NO_COLOR=1 {item.text}", answers, "] ")
        expect(all(word in said and word in item.output for word in words), f"both have {words}: {item}\n{said}")
    run_item(site, read, read.output)


def make_a_change(site):
    for item in PAGE.take("Sync a directory"):
        run_item(site, item)
    edit, wait, fetch = PAGE.take("Make a change")
    run_item(site, edit)
    run_item(site, wait, "done")
    expect_greeting(site, fetch, "hello")


def make_a_mistake(site):
    typo, held, fetch, fix, same = PAGE.take("Make a mistake")
    run_item(site, typo)
    wait_for(site[1], held.text, "retrun")
    run_item(site, held, "held", 'unknown directive "retrun"', status=1)
    expect("retrun" not in site[2].run(f"cat /etc.d{FILE} /etc{FILE}"), "the typo stays on n1")
    expect_greeting(site, fetch, "hello")
    run_item(site, fix)
    wait_for(site[1], f"{same.text} && echo succeeded", "succeeded")
    run_item(site, same, "same")


def resolve_a_conflict(site):
    pause, first, second, resume, held, diff, push, wait, fetch = PAGE.take("Resolve a conflict")
    run_item(site, pause)
    run_item(site, first)
    wait_for(site[2], f"cat /etc.d{FILE}", "bonjour")  # while the reader changes terminals
    run_item(site, second)
    run_item(site, resume)
    run_item(site, held, "held", "hello.conf", status=1)
    run_item(site, diff, "bonjour", "hola", status=1)
    run_item(site, push)
    run_item(site, wait)
    expect_greeting(site, fetch, "hola")


def the_tutorial_works_as_written(site):
    for step in (use_the_mount, undo_a_change, make_a_change, make_a_mistake, resolve_a_conflict):
        step(site)
    for item in PAGE.take("Clean up"):
        run_item(site, item)
    site[2].run(f"test ! -e /etc{FILE} && test -e /etc/nginx/nginx.conf")
    expect_all_run([PAGE], {})


def the_first_example_works_on_a_new_cluster(site):
    watch, save, read, undo = README.take("etcfs", last="etcfs undo")
    expect_event(site, watch, save, read)
    run_item(site, undo)
    site[1].run("test ! -e /etc.d/motd")


def the_readme_works_as_written(site):
    add, edit, read = README.take("etcfs", first="etcfs sync add")
    for machine in (site[1], site[2]):
        machine.run(add.text)
    run_item(site, edit)
    wait_for(site[read.machine], read.text, read.output)
    for machine in (site[1], site[2]):
        machine.run("etcfs sync remove /etc/nginx")
    expect_all_run([README], {"./bootstrap": "installs packages and builds"})
