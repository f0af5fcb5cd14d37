#!/usr/bin/env python3
"""What an idle closed mesh costs a member and its hub, by size and by the members' network. Prints rows of Markdown.

Real nodes run behind the kernel's own NAT, which needs root. Their bytes are those of the network card, in both directions.
Simulated ones (bench_idle_mesh) count no headers, and wake-ups in place of CPU time."""

import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import figures

NETWORKS = ("public", "home", "symmetric", "no-udp", "mixed")
HEAD = ("| network | members | member: kB/s | handshakes/min | CPU | bytes, to the first size | hub: kB/s | handshakes/min | CPU |\n"
        "|---|---:|---:|---:|---:|---:|---:|---:|---:|")


def totals(host):
    """Bytes, and milliseconds of CPU time."""
    process = Path(f"/proc/{host.node.proc.pid}")
    card = next(line.split() for line in (process / "net/dev").read_text().splitlines() if "eth0:" in line)
    return int(card[1]) + int(card[9]), sum(int(task.read_text().split()[0]) for task in process.glob("task/*/schedstat")) / 1e6


def real(options, network, members):
    from kernel_nats import Internet, answer
    with tempfile.TemporaryDirectory() as home, Internet(Path(home)) as internet:
        hosts = [internet.host(NETWORKS[n % 4] if network == "mixed" else network) for n in range(members)]
        hosts.insert(0, internet.closed_mesh(hosts))
        time.sleep(options.settle + 4 * members)  # Each reports a few times that its load has fallen, about one a second.
        handshakes = lambda: [(answer(host, "status")["counters"]["quic.handshakes_started"], time.monotonic()) for host in hosts]
        first, before = handshakes(), [totals(host) for host in hosts]
        time.sleep(options.seconds)
        after, last = [totals(host) for host in hosts], handshakes()
        statuses = [answer(host, "status") for host in hosts]
        for status in statuses:
            if status["health"]["issues"] or status["directory_size"] != len(hosts):
                print(f"{status['name']} knows {status['directory_size']} nodes: {status['health']['issues']}", file=sys.stderr)
    costs = [((b[0] - a[0]) / options.seconds, 60 * (n[0] - m[0]) / (n[1] - m[1]), (b[1] - a[1]) / options.seconds / 10)
             for a, b, m, n in zip(before, after, first, last)]
    neighbours = statistics.mean(status["counters"]["gossip.active_view"] for status in statuses[1:])
    return neighbours, *((size, count, f"{cpu:.3f} %") for size, count, cpu in (map(statistics.mean, zip(*costs[1:])), costs[0]))


def simulated(options, network, members):
    words = ["--members", members, "--network", NETWORKS.index(network), "--settle-seconds", options.settle, "--seconds", options.seconds]
    got = json.loads(subprocess.run([options.bin_dir / "bench_idle_mesh", "--json", *map(str, words)], stdout=subprocess.PIPE, check=True).stdout)
    return None, *((got[f"{who}_bytes"], got[f"{who}_handshakes"], f"{got[f'{who}_wakes']:.1f} wakes/s") for who in ("member", "hub"))


def main():
    parser = figures.parser(__doc__)
    parser.add_argument("--simulated", action="store_true")
    parser.add_argument("--members", type=int, nargs="+", default=[10, 100])
    parser.add_argument("--networks", nargs="+", choices=NETWORKS, default=NETWORKS)
    parser.add_argument("--settle", type=int, default=90, help="seconds before the measurement (default 90), and 4 more for each real member")
    parser.add_argument("--seconds", type=int, default=60)
    options = parser.parse_args()
    if not options.simulated:
        os.environ["GRAPEVINE_BIN_DIR"] = str(options.bin_dir.resolve())
        sys.path.insert(0, str(figures.ROOT / "tests"))
        import hosts_support
        hosts_support.enter_or_skip()
    print(HEAD if options.simulated else HEAD.replace("| members |", "| members (neighbours of each) |"))
    cells = lambda cost: f"{cost[0] / 1000:,.2f} | {cost[1]:.1f} | {cost[2]}"
    for network in options.networks:
        first = None
        for members in options.members:
            neighbours, member, hub = (simulated if options.simulated else real)(options, network, members)
            first = first or member[0]
            size = f"{members:,}" + (f" ({neighbours:.1f})" if neighbours else "")
            print(f"| {network} | {size} | {cells(member)} | {member[0] / first:.2f} | {cells(hub)} |", flush=True)


if __name__ == "__main__":
    main()
