#!/usr/bin/env python3
"""The console's pages in a headless Chromium, against other fabrics than that of a plain `up`: 10,000 simulated nodes, real
ones behind NATs, and real ones that are cut off from each other. Skipped as console_pages_test.py is."""

import json
import subprocess
import sys

import cli_support as cli
import nat_lab
from console_pages_test import CHROMIUM, PAGES, drive


def ten_thousand_nodes(home):
    words = [cli.BIN / "bench_console_server", "--nodes", "10000", "--meshes", "100", "--changes", "200"]
    if not words[0].exists():
        print("no bench_console_server: GRAPEVINE_BENCH is off")
        return
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as server:
        try:
            url, _, token = json.loads(server.stdout.readline())["link"].partition("/#token=")
            drive(home, ["e2e/run.mjs", "--fabric=large"], GRAPEVINE_CONSOLE=url, GRAPEVINE_TOKEN=token)
        finally:
            server.terminate()


def nodes_behind_nats(home):
    if nat_lab.why_not():
        print(nat_lab.why_not())
        return
    with cli.Program(home, "lab", "nat", "--kinds", "no-udp,port-restricted") as lab:
        url, _, token = lab.line(90).split()[1].partition("/#token=")
        drive(home, ["e2e/run.mjs", "--fabric=relayed"], GRAPEVINE_CONSOLE=url, GRAPEVINE_TOKEN=token)
        lab.end()


def nodes_that_are_cut_off(home):
    soon = {"OTEL_BSP_SCHEDULE_DELAY": "200", "OTEL_METRIC_EXPORT_INTERVAL": "1000"}
    with cli.Program(home, "up", "--json", "--allow-faults", "--per-mesh", "gateway=1,broker=1", env=soon) as up:
        state = json.loads(up.line(90))
        url, _, token = state["console"].partition("/#token=")
        drive(home, ["e2e/run.mjs", "--fabric=faulty"], GRAPEVINE_CONSOLE=url, GRAPEVINE_TOKEN=token,
              GRAPEVINE_NODES=json.dumps(state["nodes"]), XDG_RUNTIME_DIR=str(home))
        assert up.end() == 0


if __name__ == "__main__":
    if not PAGES.exists() or CHROMIUM is None:
        print("no pages, or no chromium")
        sys.exit(77)
    sys.exit(cli.main([ten_thousand_nodes, nodes_behind_nats, nodes_that_are_cut_off]))
