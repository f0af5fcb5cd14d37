#!/usr/bin/env python3
"""One stream on loopback between two grapevine endpoints (bench_throughput), beside one between two iroh endpoints. Each
endpoint has one thread. By turns in one run; the figures are medians over the rounds, and ratios are of the same round."""

import json
import statistics
import subprocess
import sys

import figures
from request_latency import Child, iroh_program

RATIO_TO_IROH_MIN = 1.5


def iroh_gbit_per_s(program):
    drain = Child(program, 'drain')
    try:
        where = json.loads(drain.line)
        pour = Child(program, 'pour', where['id'], where['addr'])
        try:
            return float(drain.process.stdout.readline())
        finally:
            pour.end()
    finally:
        drain.end()


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--rounds', type=int, default=5, help='(default 5)')
    options = parser.parse_args()
    program = iroh_program()
    report = figures.Figures('stream', options)
    words = [options.bin_dir / 'bench_throughput', '--json', '--rounds', '1', '--milliseconds', '2000']
    rounds = []
    for _ in range(options.rounds):
        ours = json.loads(subprocess.run(words, capture_output=True, check=True, timeout=120).stdout)
        iroh = iroh_gbit_per_s(program)
        rounds.append({'stream_gbit_per_s': ours['stream_gbit_per_s'], 'iroh_gbit_per_s': iroh,
                       'ratio_to_sealed_udp': ours['ratio_to_sealed_udp'], 'ratio_to_iroh': ours['stream_gbit_per_s'] / iroh})
    medians = {what: statistics.median(each[what] for each in rounds) for what in rounds[0]}
    for what, value in medians.items():
        report.add(what, value)
    report.judge('ratio_to_iroh', medians['ratio_to_iroh'] >= RATIO_TO_IROH_MIN, f'at least {RATIO_TO_IROH_MIN}')
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
