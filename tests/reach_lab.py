#!/usr/bin/env python3
"""Runs the networks of `grapevine lab sim reach` with real nodes in the NAT lab: by default as many as it takes for each pair
of features to occur. Needs root, and the programs in $GRAPEVINE_BIN_DIR. `scripts/test --long` calls it."""

import argparse
import concurrent.futures
import json
import subprocess
import sys

import nat_lab
import reach_support as reach


def run(case):
    """Returns the findings, and prints them."""
    features = {name: case[name] for name in reach.USUAL}
    with nat_lab.Lab() as lab:
        network = reach.Network(lab, **features)
        if not (case["before"]["a"] and case["before"]["b"]):
            reach.pause(5)  # A node says only after 10 s that it is alone.
        findings, took = network.judge(case["before"])
        if case["change"] != "none":
            network.change()
            later, took = network.judge(case["after"])
            findings += [f"after the change, {finding}" for finding in later]
    times = ", ".join(f"{seconds:.1f} s" if seconds else "stopped" for seconds in took)
    print(f"{'FAILED' if findings else 'ok    '} {case['number']}: {' '.join(features.values())}: {times}",
          *findings, sep="\n  ", flush=True)
    return findings


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", help="the number of one case, or a range A..B")
    parser.add_argument("--jobs", type=int, default=6, help="networks at a time; they mostly wait")
    options = parser.parse_args()
    if reason := nat_lab.why_not():
        print("skipped:", reason)
        return 77
    listed = subprocess.run([reach.GRAPEVINE, "lab", "sim", "reach", "--json", *(["--seed", options.seed] if options.seed else [])],
                            stdout=subprocess.PIPE, check=False).stdout
    cases = [json.loads(line) for line in listed.splitlines()]
    with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        failed = sum(map(bool, pool.map(run, cases)))
    print(f"{len(cases) - failed} passed, {failed} failed")
    return 1 if failed or not cases else 0


if __name__ == "__main__":
    sys.exit(main())
