#!/usr/bin/env python3
"""Measures the first message to a node behind a NAT, beside one to a node that has none. Needs root.

    tests/nat_first.py [--runs N] [--delay SECONDS] [--json]

The sender is behind a port-restricted router. The receivers are in another mesh, so that nothing connects the two before
the message, and each is behind a router of its own. The sender has asked where they are. A row has the medians over all runs:
how long the message took until it was acknowledged, how many round trips more than to the public node that is, and how
long after the message was sent packets had passed directly in both directions. Not a test, because the figures depend on
the machine.
"""

import argparse
import contextlib
import json
import os
import shutil
import statistics
import sys
import time

import nat_lab
from nat_lab.nodes import Node
from nat_pairs import first_packets

KINDS = ("public", "full-cone", "address-restricted", "port-restricted", "symmetric")
TOLD_SECONDS = 30
DIRECT_SECONDS = 10


@contextlib.contextmanager
def nodes(lab, program, delay):
    """The sender, and a receiver for each of KINDS."""
    with contextlib.ExitStack() as stack:
        def start(host, mesh, kind, *words):
            node = Node(program, host, "--mesh", mesh, "--type", kind, *words).wait_ready()
            stack.callback(node.stop)
            return node
        first = start(lab.host("first"), "mesh1", "gateway", "--serve-relay")
        second = start(lab.host("second"), "mesh2", "gateway", "--fabric-seed", first.ticket)
        home = lab.site("sender-net", "port-restricted", delay=delay)
        sender = start(home.host("sender"), "mesh1", "worker", "--seed", first.ticket)
        receivers = {kind: start(lab.site(f"{kind}-net", kind, delay=delay).host(kind), "mesh2", "worker", "--seed",
                                 second.ticket) for kind in KINDS}
        yield sender, second, receivers


def wait_until_told(gateway, receivers):
    """Until the gateway, which others will ask, knows a relay of each receiver that needs one."""
    needing = {node.name for kind, node in receivers.items() if kind != "public"}
    deadline = time.monotonic() + TOLD_SECONDS
    while time.monotonic() < deadline:
        rows = (gateway.answer("debug", "cache") or {"rows": []})["rows"]
        if needing <= {row["name"] for row in rows if any("://" in addr for addr in row["addrs"])}:
            return
        time.sleep(0.2)
    raise RuntimeError(f"{gateway.name} was not told of relays")


def measure(program, delay):
    """For each kind: seconds until the message was acknowledged, and until packets passed directly (None: they did not)."""
    with nat_lab.Lab() as lab, nodes(lab, program, delay) as (sender, gateway, receivers):
        wait_until_told(gateway, receivers)
        results = {}
        for kind, receiver in receivers.items():
            if not sender.answer("debug", "resolve", receiver.name):
                raise RuntimeError(f"{sender.name} does not find {receiver.name}")
            start = time.monotonic()
            answer = sender.answer("send", receiver.name, "hello")
            if not answer:
                raise RuntimeError(f"the first message to {receiver.name} ({kind}) was not acknowledged")
            direct, deadline = None, start + DIRECT_SECONDS
            while direct is None and time.monotonic() < deadline:
                with contextlib.suppress(ValueError):
                    direct = max(0.0, first_packets(lab, sender.host, receiver.host) - start)
                time.sleep(0.05)
            results[kind] = answer["elapsed_us"] / 1e6, direct
        return results


def parsed():
    folder = os.environ.get("GRAPEVINE_BIN_DIR")
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", help="grapevine; default: that in $GRAPEVINE_BIN_DIR or $PATH",
                        default=f"{folder}/grapevine" if folder else shutil.which("grapevine"))
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--delay", type=float, default=0.01, help="of each site, in seconds and one direction")
    parser.add_argument("--json", action="store_true", help="one object a line")
    return parser.parse_args()


def main():
    options = parsed()
    try:
        runs = [measure(options.program, options.delay) for _ in range(options.runs)]
    except (nat_lab.Unavailable, RuntimeError) as error:
        print(f"nat_first: {error}", file=sys.stderr)
        return 1
    public = statistics.median(run["public"][0] for run in runs)
    if not options.json:
        print("| receiver | acknowledged (ms) | round trips more | direct (ms) |\n|---|---|---|---|")
    for kind in KINDS:
        took = statistics.median(run[kind][0] for run in runs)
        more = round((took - public) / (4 * options.delay), 1) if options.delay else None
        direct = [run[kind][1] for run in runs if run[kind][1] is not None]
        row = {"receiver": kind, "acknowledged_ms": round(1000 * took), "round_trips_more": more,
               "direct_ms": round(1000 * statistics.median(direct)) if direct else None, "direct": len(direct)}
        print(json.dumps(row) if options.json else "| {receiver} | {acknowledged_ms} | {round_trips_more} | {direct_ms} "
              "({direct} of {0}) |".format(len(runs), **row), flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
