#!/usr/bin/env python3
"""Real nodes of `grapevine up --in-process`, at several sizes: how long they take to converge, and what one of them
costs when it is idle. With --serf, agents of serf (Debian's package, which is built on memberlist) do the same, one
process each. With --starve, the nodes then get a third of the CPU time that they need when idle, for so many seconds.

Runs in a network namespace of its own, so that the kernel counts nobody else's packets (needs root, unshare and ip)."""

import contextlib
import json
import os
import queue
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import figures
from meshes import die_with_parent

INSIDE = 'GRAPEVINE_BENCH_IN_NAMESPACE'
GIVE_UP_S = 900
STARVE_PERIOD_S = 1.5


def spent(pids):
    """CPU seconds, wake-ups, packets and bytes so far."""
    tasks = [(task / 'schedstat').read_text(encoding='ascii').split() for pid in pids
             for task in Path(f'/proc/{pid}/task').iterdir()]
    loopback = next(line for line in Path('/proc/net/dev').read_text(encoding='ascii').splitlines() if 'lo:' in line)
    received = loopback.partition(':')[2].split()
    return {'cpu_us': sum(int(task[0]) for task in tasks) / 1e3, 'wakeups': sum(int(task[2]) for task in tasks),
            'packets': int(received[1]), 'bytes': int(received[0])}


def idle_cost(pids, nodes, options):
    """For each node and second."""
    time.sleep(options.settle)
    before = spent(pids)
    time.sleep(options.seconds)
    return {what: (value - before[what]) / nodes / options.seconds for what, value in spent(pids).items()}


def memory_kib(pids, key):
    return sum(int(line.split()[1]) for pid in pids
               for line in Path(f'/proc/{pid}/status').read_text(encoding='ascii').splitlines() if line.startswith(key))


def start(stack, command, **how):
    process = subprocess.Popen(command, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent, **how)
    stack.callback(process.wait)
    stack.callback(process.send_signal, signal.SIGCONT)
    stack.callback(process.terminate)
    return process


def starve(up, states, cores_needed, seconds):
    """How often the meshes broke, and how long after the end they were whole for good."""
    cores = min(len(os.sched_getaffinity(0)), 2)
    running_s = STARVE_PERIOD_S * cores_needed / 3 / cores
    for _ in range(round(seconds / STARVE_PERIOD_S)):
        up.send_signal(signal.SIGSTOP)
        time.sleep(STARVE_PERIOD_S - running_s)
        up.send_signal(signal.SIGCONT)
        time.sleep(running_s)
    ended = whole_at = time.monotonic()
    breaks, is_whole = 0, True
    while True:
        try:
            whole_at, state = states.get(timeout=40 if is_whole else GIVE_UP_S)
        except queue.Empty:
            return {'starved_breaks': breaks, 'starved_whole_after_s': max(whole_at - ended, 0.0) if is_whole else -1}
        is_whole = state['converged']
        breaks += not is_whole


def measure_grapevine(nodes, options):
    with contextlib.ExitStack() as stack:
        meshes = ['--meshes', str(options.meshes)] if options.meshes else []
        up = start(stack, [options.bin_dir / 'grapevine', 'up', '--in-process', str(nodes), *meshes, '--no-console', '--json'],
                   stdout=subprocess.PIPE)
        states = queue.Queue()
        threading.Thread(target=lambda: [states.put((time.monotonic(), json.loads(line))) for line in up.stdout],
                         daemon=True).start()
        found = {'converged_s': states.get(timeout=GIVE_UP_S)[1]['converged_ms'] / 1e3}
        found |= idle_cost([up.pid], nodes, options)
        found |= {'cores': found['cpu_us'] * nodes / 1e6, 'peak_kib': memory_kib([up.pid], 'VmHWM') / nodes,
                  'breaks': states.qsize() // 2}
        while not states.empty():
            states.get()
        return found | (starve(up, states, found['cores'], options.starve) if options.starve else {})


def measure_serf(nodes, options):
    with contextlib.ExitStack() as stack:
        pids = [start(stack, ['serf', 'agent', f'-node=n{n}', f'-bind=127.0.0.1:{10000 + n}', '-log-level=err',
                              f'-rpc-addr=127.0.0.1:{20000 + n}', '-retry-join=127.0.0.1:10000', '-retry-interval=1s'],
                      stdout=subprocess.DEVNULL).pid for n in range(nodes)]
        deadline = time.monotonic() + GIVE_UP_S
        while subprocess.run(['serf', 'members', '-status=alive', f'-rpc-addr=127.0.0.1:{20000 + nodes - 1}'],
                             capture_output=True, check=False).stdout.count(b'alive') < nodes:
            if time.monotonic() > deadline:
                raise RuntimeError('the agents of serf did not find each other')
            time.sleep(0.5)
        return idle_cost(pids, nodes, options) | {'peak_kib': memory_kib(pids, 'VmHWM') / nodes}


def draw(path, rows):
    import matplotlib
    matplotlib.use('svg')
    from matplotlib import pyplot
    matplotlib.rcParams.update({'svg.fonttype': 'none', 'svg.hashsalt': 'in_process', 'font.family': 'sans-serif'})
    figure, charts = pyplot.subplots(1, 3, figsize=(9, 3), layout='constrained')
    for chart, (what, title) in zip(charts, {'packets': 'packets', 'bytes': 'bytes', 'cpu_us': 'CPU time, µs'}.items()):
        for label, sizes in rows.items():
            chart.plot(list(sizes), [found[what] for found in sizes.values()], marker='o', label=label)
        chart.set(xscale='log', xlabel='nodes', title=f'{title} of a node in a second')
        chart.set_ylim(bottom=0)
    charts[0].legend()
    figure.savefig(path, metadata={'Date': None, 'Creator': None})


def enter_namespace():
    if INSIDE not in os.environ:
        os.execvpe('unshare', ['unshare', '-n', sys.executable, *sys.argv], {**os.environ, INSIDE: '1'})
    subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)


def main():
    parser = figures.parser(__doc__)
    sizes = {'type': lambda text: [int(word) for word in text.split(',')], 'metavar': 'N,N'}
    parser.add_argument('--nodes', default=[10, 100, 1000], **sizes)
    parser.add_argument('--meshes', type=int)
    parser.add_argument('--serf', default=[], **sizes)
    parser.add_argument('--settle', type=float, default=40, metavar='SECONDS')
    parser.add_argument('--seconds', type=float, default=60)
    parser.add_argument('--starve', type=float, default=0, metavar='SECONDS')
    parser.add_argument('--svg', type=Path, metavar='FILE', help='draw the plot (needs python3-matplotlib)')
    options = parser.parse_args()
    enter_namespace()
    report = figures.Figures('in_process', options)
    rows = {}
    for label, measure, counts in (('grapevine', measure_grapevine, options.nodes), ('serf', measure_serf, options.serf)):
        for nodes in counts:
            found = rows.setdefault(label, {})[nodes] = measure(nodes, options)
            for what, value in found.items():
                report.add(f'{label}_{nodes}_{what}', value)
            for what in ('packets', 'bytes', 'cpu_us') if label == 'grapevine' and nodes != counts[0] else ():
                report.at_most(f'ratio_{nodes}_{what}', found[what] / rows[label][counts[0]][what], 1.3)
    if options.svg:
        draw(options.svg, rows)
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
