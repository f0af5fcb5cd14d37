#!/usr/bin/env python3
"""One publisher and 1, 8 or 100 subscribers on loopback, each a process: grapevine beside NATS core, JetStream on files
(also with a sync for each write) and Zenoh's advanced publisher, all with TLS, and beside its own Python package. It needs
Go, openssl, and micromamba for Zenoh's C library.

The programs all take the same arguments. `pub WHERE COUNT BYTES RATE` prints where subscribers connect, waits
for a line, publishes (rate 0: as fast as it may), and prints "done" when all is acknowledged. `sub WHERE COUNT` prints
"ready", and after the last event the monotonic time, and p50 and p99 of the delays in seconds."""

import contextlib
import os
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import figures
import meshes
from request_latency import HERE, PEERS, builder, built

DELIVERIES = {100: 1_000_000, 1024: 400_000, 65536: 8000}  # By the size of an event; shared by the subscribers.
SYNCED_MAX = 5000  # A sync for each of a million would take many minutes.
RATE, RATE_S = 100, 3
PATIENCE_S = 60


def zenoh_program():
    prefix, product = builder.CACHE / 'zenohc', PEERS / 'zenoh-events'
    if not shutil.which('micromamba'):
        raise builder.Unavailable('it needs micromamba')
    PEERS.mkdir(parents=True, exist_ok=True)
    if not prefix.exists():
        subprocess.run(['micromamba', 'create', '-qy', '-p', prefix, '-c', 'conda-forge', 'libzenohc=1.7'], check=True)
    subprocess.run(['cc', '-O2', HERE / 'peers/zenoh-events/main.c', '-o', product, f'-I{prefix}/include',
                    f'-L{prefix}/lib', f'-Wl,-rpath,{prefix}/lib', '-lzenohc'], check=True)
    return product


def nats_program():
    return built('nats-events', 'go', builder.GO_MIN, 'version', ['build', '-o', 'nats-events', '.'],
                 PEERS / 'nats-events' / 'nats-events')


def make_certificates(folder):
    for name, words in (('authority', []), ('server', ['-CA', 'authority.pem', '-CAkey', 'authority.key', '-addext', 'basicConstraints=CA:FALSE',
                                                       '-addext', 'subjectAltName=IP:127.0.0.1'])):
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj', f'/CN={name}',
                        '-keyout', f'{name}.key', '-out', f'{name}.pem', *words], cwd=folder, check=True, capture_output=True)
    os.environ['BENCH_TLS'] = str(folder)


class Run(contextlib.ExitStack):
    def __init__(self, name, command, count, size, rate=0):
        super().__init__()
        self.command, self.count, self.processes = command, count, []
        builder.CACHE.mkdir(parents=True, exist_ok=True)
        where = self.enter_context(tempfile.TemporaryDirectory(prefix='grapevine-bench-', dir=builder.CACHE))
        if name == 'zenoh':
            with socket.create_server(('127.0.0.1', 0)) as free:
                where = f'tls/127.0.0.1:{free.getsockname()[1]}'
        elif name not in ('grapevine', 'python'):
            where = line_of(self.start('serve', where))
        self.publisher = self.start('pub', where, count, size, rate)
        self.where = line_of(self.publisher)

    def start(self, *words):
        process = self.enter_context(subprocess.Popen(
            [*self.command, *map(str, words)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0,
            env=dict(os.environ, MESH_LOG='warn'), preexec_fn=meshes.die_with_parent))
        self.callback(process.kill)
        self.processes.append(process)
        return process

    def subscribe(self):
        return self.start('sub', self.where, self.count)

    def cpu_s(self):
        return sum(int(file.read_text().split()[0]) for process in self.processes
                   for file in Path(f'/proc/{process.pid}/task').glob('*/schedstat')) / 1e9

    def deliver(self, subscribers):
        """Seconds until all have everything, CPU seconds of all processes, and the medians of p50 and p99."""
        readers = [self.subscribe() for _ in range(subscribers)]
        for reader in readers:
            line_of(reader)
        cpu, began = self.cpu_s(), time.monotonic()
        self.publisher.stdin.write(b'\n')
        line_of(self.publisher)
        acknowledged = time.monotonic()
        ends, p50s, p99s = zip(*(map(float, line_of(reader).split()) for reader in readers))
        return max(*ends, acknowledged) - began, self.cpu_s() - cpu, *(figures.percentile(p, 0.5) for p in (p50s, p99s))


def line_of(process):
    if not select.select([process.stdout], [], [], PATIENCE_S)[0] or not (line := process.stdout.readline()):
        raise TimeoutError('events were lost, or a process has ended')
    return line.decode().strip()


def peak_mib(process):
    return int(Path(f'/proc/{process.pid}/status').read_text().partition('VmHWM:')[2].split()[0]) / 1024


def measure(name, command, size, subscribers):
    count = DELIVERIES[size] // subscribers
    if name == 'synced':
        count = min(count, SYNCED_MAX)
    with Run(name, command, count, size) as run:
        seconds, cpu, _, _ = run.deliver(subscribers)
    with Run(name, command, RATE * RATE_S, size, RATE) as run:
        _, _, p50, p99 = run.deliver(subscribers)
    return {'per_s': count / seconds, 'cpu_us': cpu / count * 1e6, 'p50_us': p50 * 1e6, 'p99_us': p99 * 1e6}


def catch_up(name, command, mebibytes):
    """A subscriber that starts when all is published, in events of 1 KiB. The holder is the server, if there is one."""
    with Run(name, command, mebibytes * 1024, 1024) as run:
        run.publisher.stdin.write(b'\n')
        line_of(run.publisher)
        began, reader = time.monotonic(), run.subscribe()
        end = float(next(line for line in (line_of(reader), line_of(reader)) if line != 'ready').split()[0])
        return {'s': end - began, 'holder_mib': peak_mib(run.processes[0]), 'subscriber_mib': peak_mib(reader)}


def compare(report, label, systems, trial):
    results = {}
    for name, command in systems.items():
        try:
            results[name] = trial(name, command)
        except TimeoutError as error:
            (report.fail if name == 'grapevine' else report.say)(f'{label}, {name}: {error}')
        for what, value in results.get(name, {}).items():
            report.add(f'{label}_{name}_{what}', value)
            if name != 'grapevine' and 'grapevine' in results:
                report.add(f'{label}_{what}_ratio_to_{name}', results['grapevine'][what] / value)


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--bytes', type=int, nargs='*', default=list(DELIVERIES), choices=list(DELIVERIES))
    parser.add_argument('--subscribers', type=int, nargs='*', default=[1, 8, 100])
    parser.add_argument('--catch-up', type=int, nargs='*', default=[1024], metavar='MIB')
    parser.add_argument('--alone', action='store_true', help='without NATS and Zenoh')
    options = parser.parse_args()
    report = figures.Figures('events', options)
    systems = {'grapevine': [options.bin_dir / 'bench_events'], 'python': [sys.executable, '-B', HERE / 'peers/python-events/main.py']}
    os.environ.update(PYTHONPATH=str(figures.ROOT / 'python'), GRAPEVINE_LIBRARY=str(options.bin_dir.parent / 'lib/libgrapevine_c.so'))
    certificates = tempfile.TemporaryDirectory(prefix='grapevine-bench-')
    make_certificates(certificates.name)
    for name, program, words in () if options.alone else (
            ('nats', nats_program, ['core']), ('jetstream', nats_program, ['jetstream']), ('synced', nats_program, ['synced']),
            ('zenoh', zenoh_program, [])):
        try:
            systems[name] = [program(), *words]
        except builder.Unavailable as missing:
            report.say(f'without {name}: {missing}')
    for size in options.bytes:
        for subscribers in options.subscribers:
            compare(report, f'{size}B_{subscribers}', systems, lambda *system: measure(*system, size, subscribers))
    for name in 'nats', 'synced':  # One has no history, and the other reads as JetStream does.
        systems.pop(name, None)
    for mebibytes in options.catch_up:
        compare(report, f'catch_up_{mebibytes}MiB', systems, lambda *system: catch_up(*system, mebibytes))
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
