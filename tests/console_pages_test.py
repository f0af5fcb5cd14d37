#!/usr/bin/env python3
"""The console's pages in a headless Chromium, against two meshes of nine that `up` brings: every page and every action, as
web/e2e does them, and that it says what is true while nodes are killed, wedged and restarted. Skipped where the pages were
not built or no Chromium is installed.

console_pages_test.py --soak SECONDS does the latter alone, for so long."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import cli_support as cli
from join_support import Hosts

ROOT = Path(__file__).resolve().parent.parent
PAGES = cli.BIN.parent / "share" / "grapevine" / "console" / "index.html"
CHROMIUM = shutil.which("chromium")
SOAK_S = "40"


def console_of(up):
    """The process that `up` has started to serve the pages."""
    for child in Path(f"/proc/{up}/task/{up}/children").read_text().split():
        if b"console" in Path(f"/proc/{child}/cmdline").read_bytes().split(b"\0"):
            return int(child)
    raise AssertionError("up has no console")


def drive(home, words, **variables):
    env = dict(os.environ, CHROMIUM=CHROMIUM, HOME=str(home), **variables)
    done = subprocess.run(["node", *words], cwd=ROOT / "web", env=env, stdin=subprocess.DEVNULL, check=False)
    assert done.returncode == 0, "parts failed"


def run(home, *words, flow="--produce"):
    with cli.Program(home, "up", "--json", flow, "5", "--allow-faults") as up:
        state = json.loads(up.line(90))
        url, _, token = state["console"].partition("/#token=")
        drive(home, words, GRAPEVINE_CONSOLE=url, GRAPEVINE_TOKEN=token, GRAPEVINE_CONSOLE_PID=str(console_of(up.proc.pid)),
              GRAPEVINE_NODES=json.dumps(state["nodes"]))
        assert up.end() == 0


def every_page_and_action(home):
    run(home, "e2e/run.mjs")


def topics_and_their_tail(home):
    run(home, "e2e/topics.mjs", flow="--events")


def members_are_invited_and_removed(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        laptop = hosts.join(hub, "laptop")
        hosts.new().start("join", hub.say("invite", "--type", "sensor", "--leaf"), "--bind", "127.0.0.1:0")
        with cli.Program(hub.home, "console", "--listen", "127.0.0.1:0", "--store", home / "store", "--json", "--bind",
                         "127.0.0.1:0", "--join", hub.say("invite", "--type", "console", "--manage")) as console:
            url, _, token = json.loads(console.line(30))["link"].partition("/#token=")
            drive(home, ["e2e/members.mjs"], GRAPEVINE_CONSOLE=url, GRAPEVINE_TOKEN=token)
            assert "home.console." in hub.say("ls")
        assert laptop.id not in hub.known()
        audit = (home / "store" / "audit.log").read_text()
        assert [json.loads(line)["what"] for line in audit.splitlines()] == ["invite", "withdraw", "remove", "remove"], audit
        assert "gvinvite" not in audit, audit


def what_it_says_is_true(home):
    run(home, "e2e/soak.mjs", SOAK_S)


if __name__ == "__main__":
    if not PAGES.exists() or CHROMIUM is None:
        print("no pages, or no chromium")
        sys.exit(77)
    if sys.argv[1:2] == ["--soak"]:
        SOAK_S = sys.argv[2]
        sys.exit(cli.main([what_it_says_is_true]))
    sys.exit(cli.main([every_page_and_action, topics_and_their_tail, members_are_invited_and_removed, what_it_says_is_true]))
