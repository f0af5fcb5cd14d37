#!/usr/bin/env python3
"""`listen` and `connect` behind two home routers go direct, whichever of our relays brought them together. The lab sees
the packets. Real iroh endpoints do the same in interop/run relay-discovery."""

import sys

import cli_support as cli
import nat_lab
import nat_pairs


def go_direct(relay):
    pair = nat_pairs.RelayPair(None, cli.BIN / "grapevine", "grapevine", "grapevine", relay)
    result = nat_pairs.measure(pair, ("port-restricted", "port-restricted"), 0.005)
    assert result.path == nat_pairs.DIRECT, result.path


def behind_a_relay_with_tls(_):
    go_direct("tls")


def behind_a_plain_relay(_):
    go_direct("plain")


def behind_the_relay_of_a_node(_):
    go_direct("node")


if __name__ == "__main__":
    if why := nat_lab.why_not():
        print(f"skipped: {why}")
        sys.exit(77)
    sys.exit(cli.main([behind_a_relay_with_tls, behind_a_plain_relay, behind_the_relay_of_a_node]))
