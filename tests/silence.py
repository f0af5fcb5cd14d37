#!/usr/bin/env python3
"""Health and alerts stay silent while two meshes carry traffic, and while their nodes are restarted in order.

Usage: GRAPEVINE_BIN_DIR=build/dev/bin tests/silence.py [MINUTES]     (60 by default; part of `scripts/test --long`)
"""

import json
import sys
import time

import cli_support as cli

MINUTES = float(sys.argv[1]) if len(sys.argv) > 1 else 60
RESTART_PAUSE_SECONDS = 20


def is_healthy(home):
    return cli.run(home, "health")[0] == 0


def watch(home, alerts, seconds):
    """Asks for the health of all nodes every two seconds. Returns how often it asked."""
    asked = 0
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        code, report, errors = cli.run(home, "health", "--json")
        assert code == 0 and not any(node.get("issues") for node in json.loads(report)["nodes"]), (report, errors)
        assert not alerts.exists(), alerts.read_text()
        asked += 1
        time.sleep(2)  # The pace of the observation.
    return asked


def nothing_is_raised(home):
    alerts = home / "alerts"
    with cli.Program(home, "up", "--produce", "10", "--json", "--alert-command", f"cat >> {alerts}") as up:
        nodes = json.loads(up.line(90))["nodes"]
        asked = watch(home, alerts, 60 * MINUTES)
        one_of_each_kind = {node["name"].rsplit(".", 1)[0]: node["name"] for node in nodes}
        for name in one_of_each_kind.values():
            assert cli.run(home, "lab", "restart", name)[0] == 0
            cli.wait_until(lambda: is_healthy(home), 10, f"{name} is ready again")
            asked += watch(home, alerts, RESTART_PAUSE_SECONDS)
        print(f"{len(nodes)} nodes, {MINUTES:g} minutes, {len(one_of_each_kind)} restarts, {asked} reports of health: silent")
        assert up.end() == 0


if __name__ == "__main__":
    sys.exit(cli.main([nothing_is_raised]))
