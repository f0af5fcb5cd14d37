#!/usr/bin/env python3
"""Measures what a stream between two nodes behind NATs bears: cut paths, killed relays, changes of network. Needs root.

    tests/nat_streams.py [--megabytes N] [--rate MB_PER_SECOND] [--cases NAME,...] [--runs N] [--json]

Each run has a new lab: a gateway on the internet that serves a relay, and a node in each of two homes. One of them sends
a stream to the other, and when a quarter has arrived, something happens. `pause_ms` is the longest time since then
without new bytes at the receiver, and `calm_ms` the longest one before. Not a test, because the figures depend on the
machine: that is nat_stream_test.py.
"""

import argparse
import json
import os
import sys
from pathlib import Path

import nat_lab
import stream_support as streams
from nat_lab.nodes import DIRECT, RELAYED

ROOT = Path(__file__).resolve().parent.parent
HOME, HARD = "port-restricted", "symmetric"
CASES = {
    "calm": (streams.nothing, (HOME, HOME), DIRECT, 1),
    "cut-way": (streams.cut_way, (HOME, HOME), DIRECT, 1),
    "killed-relay": (streams.kill_relay, (HOME, HOME), DIRECT, 1),
    "new-address": (streams.new_address, (HOME, HOME), DIRECT, 1),
    "new-network": (streams.new_network, (HOME, HOME), DIRECT, 1),
    "new-router-address": (streams.new_router_address, (HOME, HOME), DIRECT, 1),
    "relayed-killed-relay": (streams.kill_relay, (HARD, HARD), RELAYED, 2),
    "relayed-new-network": (streams.new_network, (HARD, HARD), RELAYED, 2),
}
COLUMNS = ("case", "run", "bytes", "whole", "end", "seconds", "mb_per_s", "calm_ms", "pause_ms")


def measure(options, name):
    incident, kinds, path, relays = CASES[name]
    size = options.megabytes * 1_000_000
    with streams.streaming(options.programs, kinds, path, relays) as pair:
        report = pair.send(size, round(options.rate * 1e6), incident)
    pauses = {False: [0], True: [0]}
    for when, milliseconds in report["pauses"]:
        pauses[when > report["happened"]].append(milliseconds)
    return {"case": name, "bytes": report["bytes"], "whole": report["whole"] and report["bytes"] == size,
            "end": report["end"], "seconds": round(report["seconds"], 1),
            "mb_per_s": round(report["bytes"] / report["seconds"] / 1e6, 1), "calm_ms": round(max(pauses[False])),
            "pause_ms": round(max(pauses[True]))}


def parsed():
    folder = os.environ.get("GRAPEVINE_BIN_DIR", ROOT / "build" / "release" / "bin")
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--programs", type=Path, default=folder, help="folder of grapevine and tests_stream_node")
    parser.add_argument("--megabytes", type=int, default=100)
    parser.add_argument("--rate", type=float, default=0, help="MB a second; 0: as fast as it goes")
    parser.add_argument("--cases", default=",".join(CASES), help="some of " + ", ".join(CASES))
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--json", action="store_true", help="one object a line")
    return parser.parse_args()


def main():
    options = parsed()
    if why := nat_lab.why_not():
        print("nat_streams:", why, file=sys.stderr)
        return 1
    if not options.json:
        print("| " + " | ".join(COLUMNS) + " |\n|" + " --- |" * len(COLUMNS), flush=True)
    failed = False
    for name in options.cases.split(","):
        for run in range(1, options.runs + 1):
            row = {"run": run, **measure(options, name)}
            failed |= not row["whole"]
            print(json.dumps(row) if options.json else "| " + " | ".join(str(row[key]) for key in COLUMNS) + " |",
                  flush=True)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
