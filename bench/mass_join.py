#!/usr/bin/env python3
"""What the limits for strangers cost honest nodes: a thousand real `grapevine iroh gossip` processes of one host join one
topic through one seed, as fast as they can be started. Measures the time until all have a neighbour, and until a
broadcast has reached all, and their CPU time. With --before, another build does the same in turn."""

import json
import os
import resource
import selectors
import subprocess
import sys
import time
from pathlib import Path

import figures
from meshes import die_with_parent

GIVE_UP_S = 120
SPEAK_EVERY_S = 0.5


def start(program, *words, stdin=subprocess.DEVNULL):
    return subprocess.Popen([program, 'iroh', 'gossip', '--topic', '17' * 32, '--bind', '127.0.0.1:0', *words], stdin=stdin,
                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)


def wait_for(nodes, event, began, meanwhile=lambda: None):
    """Seconds until each of the nodes has printed such an event."""
    with selectors.DefaultSelector() as waiting:
        for node in nodes:
            waiting.register(node.stdout, selectors.EVENT_READ)
        while waiting.get_map():
            if time.monotonic() - began > GIVE_UP_S:
                raise RuntimeError(f'{len(waiting.get_map())} nodes have not said {event}')
            meanwhile()
            for key, _ in waiting.select(0.1):
                if f'"{event}"'.encode() in os.read(key.fd, 65536):
                    waiting.unregister(key.fileobj)
    return time.monotonic() - began


def measure(program, count):
    seed = start(program, stdin=subprocess.PIPE)
    nodes, spoke = [], [0.0]

    def speak():
        if time.monotonic() - spoke[0] >= SPEAK_EVERY_S:
            spoke[0] = time.monotonic()
            os.write(seed.stdin.fileno(), f'{spoke[0]}\n'.encode())

    try:
        ticket = json.loads(seed.stdout.readline())['ticket']
        began = time.monotonic()
        for _ in range(count):
            nodes.append(start(program, '--join', ticket))
        joined = wait_for(nodes, 'neighbor_up', began)
        reached = wait_for(nodes, 'received', began, speak)
        cpu = sum(int(Path(f'/proc/{node.pid}/schedstat').read_text(encoding='ascii').split()[0]) for node in [seed, *nodes])
        return {'joined_s': joined, 'reached_s': reached, 'cpu_s': cpu / 1e9}
    finally:
        for node in [seed, *nodes]:
            node.kill()
        for node in [seed, *nodes]:
            node.communicate()


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--nodes', type=int, default=1000)
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--before', type=Path, help='the folder of the programs of another build')
    options = parser.parse_args()
    report = figures.Figures('mass_join', options)
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    builds = {'now': options.bin_dir, **({'before': options.before} if options.before else {})}
    runs = {label: [] for label in builds}
    for _ in range(options.rounds):
        for label, folder in builds.items():
            runs[label].append(measure(folder / 'grapevine', options.nodes))
            report.say(f'{label}: {runs[label][-1]}')
    for what in runs['now'][0]:
        medians = {label: figures.percentile([run[what] for run in runs[label]], 0.5) for label in builds}
        for label, median in medians.items():
            report.add(f'{label}_{what}', median, 's')
        if options.before:
            report.add(f'ratio_{what}', medians['now'] / medians['before'])
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
