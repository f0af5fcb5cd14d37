#!/usr/bin/env python3
"""Builds of the program beside each other, such as the version before or the static one: a request, large messages, events and idle cost.
They take turns. A figure is the median of the rounds, and its ratio is to the first build in the same round."""

import argparse
import contextlib
import statistics
import subprocess
import sys
import time
from pathlib import Path

import figures
import idle_cost
import loads
import request_latency

EVENTS = 300_000


def busy(bin_dir):
    options = argparse.Namespace(bin_dir=bin_dir, count=20_000, bytes=200)
    nodes = request_latency.Grapevine(options)
    try:
        request_us = nodes.measure()[0]
        sent = loads.Load(nodes.source, nodes.name, kind='send', rate=0, duration_ms=2000, payload_bytes=60_000, unanswered_max=16,
                          report_ms=0).wait()['ended']['acknowledged']
        began = time.monotonic()
        subprocess.run([bin_dir / 'grapevine', 'pub', 'acme/x', '--data-dir', nodes.source.data_dir], input=(b'e' * 100 + b'\n') * EVENTS,
                       check=True, stdout=subprocess.DEVNULL)
        return {'request_p50_us': request_us, 'messages_mb_per_s': sent * 0.06 / 2, 'events_per_s': EVENTS / (time.monotonic() - began)}
    finally:
        nodes.end()


def idle(bin_dirs, seconds, report):
    """All builds in the same seconds, since idle nodes do not disturb each other."""
    with contextlib.ExitStack() as stack:
        pids = []
        for bin_dir in bin_dirs:
            lab, started = idle_cost.start_bare(argparse.Namespace(bin_dir=bin_dir), report)
            stack.callback(lab.close)
            pids += started
        time.sleep(seconds)
        rates, costs = idle_cost.measure(pids, seconds)
    each = len(pids) // len(bin_dirs)
    return [{'idle_cpu_percent': idle_cost.mean(rate.cpu_percent for rate in rates[at:at + each]),
             'idle_private_kib': idle_cost.mean(cost.private_kib for cost in costs[at:at + each])} for at in range(0, len(pids), each)]


def one_round(bin_dirs, first, seconds, report):
    """Each build is the first in turn, because the order in which nodes were started affects their idle CPU time."""
    order = bin_dirs[first:] + bin_dirs[:first]
    measured = [busy(bin_dir) | calm for bin_dir, calm in zip(order, idle(order, seconds, report))]
    return measured[-first:] + measured[:-first]


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('builds', nargs='+', metavar='NAME=DIR', help='folders with the programs')
    parser.add_argument('--rounds', type=int, default=5, help='(default 5)')
    parser.add_argument('--seconds', type=float, default=10, help='to settle, and then to measure idle cost (default 10)')
    options = parser.parse_args()
    names, folders = zip(*(build.split('=', 1) for build in options.builds))
    bin_dirs = [Path(folder).resolve() for folder in folders]
    report = figures.Figures('builds', options)
    rounds = [one_round(bin_dirs, number % len(bin_dirs), options.seconds, report) for number in range(options.rounds)]
    for what in rounds[0][0]:
        for at, name in enumerate(names):
            report.add(f'{what}_{name}', float(statistics.median(one[at][what] for one in rounds)))
            if at > 0:
                ratios = [one[at][what] / one[0][what] for one in rounds]
                report.add(f'{what}_{name}_ratio', statistics.median(ratios), f'({min(ratios):.2f} to {max(ratios):.2f})')
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
