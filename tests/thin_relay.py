#!/usr/bin/env python3
"""A mesh whose hub has a thin uplink comes to rest after an outage. Takes some minutes, and needs root.

Ten relayed members need about a quarter of the link at rest. All their repairs at once need several times the link."""

import signal
import subprocess
import tempfile
import time
from pathlib import Path

import cli_support as cli
import hosts_support
from kernel_nats import Internet, answer

WINDOW_SECONDS = 30
HANDSHAKES_MAX = 3  # Of a node in a window. It has one at rest, and about forty in a congested mesh.


def is_at_rest(hosts):
    before = [answer(host, "status") for host in hosts]
    time.sleep(WINDOW_SECONDS)
    after = [answer(host, "status") for host in hosts]
    first, last = (sum(status["counters"]["quic.handshakes_started"] for status in sample) for sample in (before, after))
    return last - first <= HANDSHAKES_MAX * len(hosts) and all(status["directory_size"] == len(hosts) for status in before + after)


def main():
    hosts_support.enter_or_skip()
    with tempfile.TemporaryDirectory() as home, Internet(Path(home)) as internet:
        members = [internet.host(network) for network in ("no-udp", "symmetric") * 5]
        hub = internet.closed_mesh(members)
        subprocess.run([*hub.inside, *"tc qdisc add dev eth0 root tbf rate 512kbit burst 4k latency 100ms".split()], check=True)
        hub.node.proc.send_signal(signal.SIGSTOP)
        try:
            cli.wait_until(lambda: not any(answer(host, "status")["counters"]["gossip.active_view"] for host in members), 60,
                           "all have lost their neighbours", look_ms=1000)
        finally:
            hub.node.proc.send_signal(signal.SIGCONT)
        cli.wait_until(lambda: is_at_rest([hub, *members]), 420, "the mesh is whole and at rest")
    print("ok")


if __name__ == "__main__":
    main()
