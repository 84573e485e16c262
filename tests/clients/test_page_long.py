#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The page in headless Chromium: healthy and with a dead member, light and dark, wide and on a phone. It leaves its
pictures in tests/clients/ of the build directory."""

import base64
import contextlib
import itertools
import json
import os
import signal
import socket
import subprocess

from lib.harness import BUILDDIR, expect, save, scaled, until
from lib.runner import run
from test_page import ODD_NAME, SECONDS, Paged, members_of, page_of, start, texts

WIDTHS = {"wide": 1100, "narrow": 360}
CONTRAST_MIN = 4.5  # WCAG 2, for text


class Browser:
    """One tab, driven by the DevTools protocol on descriptors 3 and 4. It resolves no name."""

    def __init__(self, folder):
        self.pipe, theirs = socket.socketpair()
        self.pipe.settimeout(scaled(SECONDS))
        with theirs:
            self.process = subprocess.Popen(
                ["sh", "-c", 'exec "$@" 3<&0 4<&0 </dev/null', "sh", "chromium", "--headless", "--no-sandbox",
                 "--disable-gpu", "--disable-background-networking", "--no-proxy-server", "--hide-scrollbars",
                 "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--remote-debugging-pipe",
                 f"--user-data-dir={folder}"], stdin=theirs, stderr=subprocess.DEVNULL, start_new_session=True,
                env={**os.environ, "HOME": str(folder)})
        self.numbers, self.received, self.events, self.session = itertools.count(1), b"", [], {}

    def close(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def _read(self):
        while b"\0" not in self.received:
            more = self.pipe.recv(1 << 20)
            expect(more, "Chromium has ended")
            self.received += more
        message, self.received = self.received.split(b"\0", 1)
        self.events.append(json.loads(message))
        return self.events[-1]

    def call(self, method, **params):
        number = next(self.numbers)
        message = {"id": number, "method": method, "params": params, **self.session}
        self.pipe.sendall(json.dumps(message).encode() + b"\0")
        while (answer := self._read()).get("id") != number:
            pass
        expect("result" in answer, f"{method}: {answer}")
        return answer["result"]

    def seen(self, method):
        return [event["params"] for event in self.events if event.get("method") == method]

    def wait_loaded(self, times):
        while len(self.seen("Page.loadEventFired")) < times:
            self._read()

    def open(self, url, width, scheme):
        if not self.session:
            target = self.call("Target.createTarget", url="about:blank")
            self.session = self.call("Target.attachToTarget", flatten=True, **target)
            for domain in "Page", "Log", "Network":
                self.call(f"{domain}.enable")
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=600, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        self.events.clear()
        self.call("Page.navigate", url=url)
        self.wait_loaded(1)

    def value(self, expression):
        return self.call("Runtime.evaluate", expression=expression, returnByValue=True)["result"]["value"]

    def luminance(self, selector, colour):
        """As WCAG 2 defines it."""
        rgb = self.value(f"getComputedStyle(document.querySelector('{selector}')).{colour}.match(/\\d+/g).map(Number)")
        linear = [part / 255 / 12.92 if part <= 10 else ((part / 255 + 0.055) / 1.055) ** 2.4 for part in rgb]
        return 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]

    def photograph(self, path):
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        picture = self.call("Page.captureScreenshot", captureBeyondViewport=True, clip={**size, "scale": 1})
        path.write_bytes(base64.b64decode(picture["data"]))


def url_of(node):
    return f"http://127.0.0.1:{node.page_port}/"


def inspect(browser, url, width, scheme):
    browser.open(url, width, scheme)
    expect(browser.value("document.documentElement.scrollWidth") <= width, "nothing is wider than the window")
    expect((browser.luminance("body", "backgroundColor") > 0.5) == (scheme == "light"), f"the page is {scheme}")
    for text, ground in ("h1", "#verdict"), ("figure small", "figure"), ("footer", "body"):
        dark, light = sorted((browser.luminance(text, "color"), browser.luminance(ground, "backgroundColor")))
        expect((light + 0.05) / (dark + 0.05) >= CONTRAST_MIN, f"{text} is legible")
    expect(ODD_NAME in browser.value("[...document.querySelectorAll('td bdi')].map(name => name.innerText)"),
           "the name is text")
    expect(browser.value("document.querySelector('#saves .bar').getBoundingClientRect().width") >= 2, "there is a bar")
    expect(not browser.seen("Log.entryAdded"), f"Chromium complains: {browser.seen('Log.entryAdded')}")
    asked = {event["request"]["url"] for event in browser.seen("Network.requestWillBeSent")}
    expect(asked == {url}, f"it loads only itself: {asked}")


def look_at(cluster, state):
    folder = BUILDDIR / "tests" / "clients"
    folder.mkdir(parents=True, exist_ok=True)
    with contextlib.closing(Browser(cluster.folder / state)) as browser:
        for size, scheme in itertools.product(WIDTHS, ("light", "dark")):
            inspect(browser, url_of(cluster[1]), WIDTHS[size], scheme)
            browser.photograph(folder / f"page-{state}-{size}-{scheme}.png")


def start_and_save(cluster):
    start(cluster)
    for number in range(30):
        save(cluster[1] / "motd", str(number))


def a_healthy_cluster(cluster):
    start_and_save(cluster)
    until(lambda: texts(page_of(cluster[1]), "h1") == ["OK"], SECONDS, "the verdict is OK")
    look_at(cluster, "healthy")


def a_dead_member(cluster):
    start_and_save(cluster)
    cluster[3].kill()
    until(lambda: members_of(cluster[1])["n3"][0] != "reachable" and texts(page_of(cluster[1]), "h1") == ["WARN"],
          SECONDS, "the verdict is WARN")
    look_at(cluster, "dead")


def it_reloads_by_itself(cluster):
    start(cluster)
    with contextlib.closing(Browser(cluster.folder / "reloading")) as browser:
        browser.open(url_of(cluster[1]), WIDTHS["wide"], "light")
        before = browser.value("document.querySelector('header small').innerText")
        browser.wait_loaded(2)
        expect(browser.value("document.querySelector('header small').innerText") > before, "it shows a later time")


if __name__ == "__main__":
    run(Paged(), a_healthy_cluster, a_dead_member, it_reloads_by_itself, needs=["chromium"])
