#!/usr/bin/env python3
"""Event streams on 18 real processes in two meshes, while `grapevine chaos soak` hurts them in all of its ways.

    GRAPEVINE_BIN_DIR=build/release/bin tests/topics_chaos.py [--minutes 60] [--seed 7]

Six nodes publish, half of them to a tenant that the gateways keep, and six subscribe. At the end each subscriber must
have every acknowledged event, once and in order. Whether the mesh notices each fault in time is not judged here."""

import argparse
import json
import sys
import tempfile
from pathlib import Path

import cli_support as cli
import topics_support as topics

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "bench"))
from demo import Demo  # noqa: E402


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--seed", type=int, default=7)
    options = parser.parse_args()
    with Demo(cli.BIN, "--relays", "--events", "1") as demo, tempfile.NamedTemporaryFile("r") as report:
        nodes = [(Path(row["data_dir"]), row["name"]) for row in demo.state["nodes"]]
        publishers = [topics.Publisher(*node, "acme/numbers" if k % 2 else "demo/numbers", copies=int(k % 4 == 0))
                      for k, node in enumerate(nodes[::3])]
        subscribers = [topics.Subscriber(*node, "*/numbers") for node in nodes[1::3]]
        for client in publishers + subscribers:
            client.start()
        soak = demo.start("chaos", "soak", "--for", f"{round(options.minutes * 60)}s", "--seed", options.seed,
                          "--report", report.name)
        for line in soak.stdout:
            print(line.rstrip(), f"[{min(len(one.events) for one in subscribers)} received]", flush=True)
        print("faults:", json.loads(Path(report.name).read_text())["counts"])
        before = [len(publisher.acknowledged) for publisher in publishers]
        try:
            cli.wait_until(lambda: all(len(one.acknowledged) > count for one, count in zip(publishers, before)), 120,
                           "each publisher is acknowledged again")
            for publisher in publishers:
                publisher.stopped.set()
                publisher.join()
            cli.wait_until(lambda: not topics.findings(publishers, subscribers), 120, "all has arrived", look_ms=2000)
        except AssertionError as error:
            print(error, *topics.findings(publishers, subscribers), sep="\n")
            return 1
        print(f"{sum(len(one.acknowledged) for one in publishers)} of {sum(one.made for one in publishers)} events were "
              f"acknowledged; each of {len(subscribers)} subscribers has them all; "
              f"{sum(len(one.gaps) for one in subscribers)} gaps")
    return 0


if __name__ == "__main__":
    sys.exit(main())
