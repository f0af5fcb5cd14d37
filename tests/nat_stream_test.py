#!/usr/bin/env python3
"""A stream between two nodes behind NATs arrives whole, whatever happens to the path that it takes. How long it pauses is
measured by nat_streams.py."""

import sys

import cli_support as cli
import nat_lab
import stream_support as streams
from nat_lab.nodes import DIRECT, RELAYED

BYTES = 12_000_000
RATE = 4_000_000  # A second, so that the stream is still there when something happens to its path.
HOME = "port-restricted"


def arrives_whole(incident, kind=HOME, path=DIRECT, relays=1):
    with streams.streaming(cli.BIN, (kind, kind), path, relays) as pair:
        report = pair.send(BYTES, RATE, incident)
        assert report["happened"], report
        assert (report["bytes"], report["whole"], report["end"]) == (BYTES, True, "finished"), report


def while_its_direct_way_is_cut_and_comes_back(_):
    arrives_whole(streams.cut_way)


def while_the_relay_is_killed(_):
    arrives_whole(streams.kill_relay)


def while_the_sender_changes_its_network(_):
    arrives_whole(streams.new_network)


def while_the_relay_in_use_is_killed_and_there_is_another(_):
    arrives_whole(streams.kill_relay, "symmetric", RELAYED, 2)


if __name__ == "__main__":
    reason = nat_lab.why_not()
    if reason:
        print("skipped:", reason)
        sys.exit(77)
    sys.exit(cli.main([while_its_direct_way_is_cut_and_comes_back, while_the_relay_is_killed,
                       while_the_sender_changes_its_network, while_the_relay_in_use_is_killed_and_there_is_another]))
