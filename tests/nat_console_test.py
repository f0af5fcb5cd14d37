#!/usr/bin/env python3
"""The console at the hub of six hosts behind NATs (nat_hosts.py), in a headless Chromium: each page is filled, and it names
six troubles with their hosts. Skipped without root, the pages or Chromium.

nat_console_test.py --hold plants the troubles, prints how to reach the console, and runs until it gets input."""

import select
import sys

import cli_support as cli
import nat_lab
from console_pages_test import CHROMIUM, PAGES, ROOT
from nat_hosts import SixHosts


def browse(hosts, part):
    env = {"CHROMIUM": CHROMIUM, "GRAPEVINE_CONSOLE": hosts.console.url, "GRAPEVINE_TOKEN": hosts.console.token}
    assert hosts.vps.host.run(["node", "e2e/run.mjs", "--fabric=hosts", part], env=env, cwd=ROOT / "web").returncode == 0


def one_console_shows_six_hosts_and_their_troubles(_home):
    with SixHosts() as hosts:
        hosts.start_console()
        hosts.laptop.say("request", hosts.db.name, "hello")
        browse(hosts, "every_page_is_filled")
        hosts.plant_troubles()
        browse(hosts, "each_trouble_is_named_with_its_host")


def hold():
    with SixHosts() as hosts:
        console = hosts.start_console()
        hosts.plant_troubles()
        print(*hosts.vps.host.inside, f"{console.url}/#token={console.token}", flush=True)
        while not select.select([sys.stdin], [], [], 20)[0]:
            hosts.try_services()


if __name__ == "__main__":
    if reason := nat_lab.why_not() or (not (PAGES.exists() and CHROMIUM) and "no pages, or no chromium"):
        print("skipped:", reason)
        sys.exit(77)
    sys.exit(hold() if sys.argv[1:] == ["--hold"] else cli.main([one_console_shows_six_hosts_and_their_troubles]))
