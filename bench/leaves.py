#!/usr/bin/env python3
"""One hub with a fleet of leaves that each send a reading a minute, beside Mosquitto with TLS and as many clients (QoS 1).

The hub is a process as `grapevine init` makes it. The leaves share processes (bench/fleet.cpp), and one subscriber on the hub's
host measures the delay. The server has the first core to itself, and the clients share the others.
After a restart, leaves return when they see fit, and Mosquitto's clients one after another."""

import contextlib
import json
import os
import resource
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import figures
import processes
from events import make_certificates

LEAVES_PER_PROCESS = 1000
PATIENCE_S = 300
CORES = sorted(os.sched_getaffinity(0))


def started(stack, *command, **more):
    process = subprocess.Popen([*map(str, command)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **more)
    stack.callback(lambda: (process.kill(), process.wait()))
    return process


def started_server(stack, *command):
    return started(stack, 'taskset', '--cpu-list', CORES[0], *command)


def seconds_until(condition, what):
    began = time.monotonic()
    while not condition():
        if time.monotonic() - began > PATIENCE_S:
            sys.exit(f'leaves: gave up waiting until {what}')
        time.sleep(0.5)
    return time.monotonic() - began


def delays_at(subscriber):
    """Returns a list that grows by the delay of each reading, in milliseconds."""
    delays = []
    threading.Thread(target=lambda: delays.extend((time.monotonic_ns() - int(line)) / 1e6 for line in subscriber.stdout), daemon=True).start()
    return delays


def report_period(report, name, server, empty, delays, work):
    """Measures the server while each client sends one reading."""
    before, first, began = processes.cost_of(server.pid), len(delays), time.monotonic()
    work()
    after = processes.cost_of(server.pid)
    report.add(f'{name}_memory_per_client', (after.private_kib - empty.private_kib) / report.options.leaves, 'KiB')
    report.add(f'{name}_cpu', processes.rates_between(before, after, time.monotonic() - began).cpu_percent, '% of a core')
    report.add(f'{name}_readings', len(delays) - first)
    report.percentiles(f'{name}_delay', delays[first:], 'ms')


def grapevine(options, report, folder, stack):
    program, data = options.bin_dir / 'grapevine', ('--data-dir', folder / 'hub')

    def say(*words):
        return subprocess.run([program, *words, *data], capture_output=True, text=True, check=True).stdout.strip()

    def start_hub(*words):
        hub = started_server(stack, program, *words, *data, '--log', 'error')
        hub.stdout.readline()
        return hub

    def all_attached():
        return json.loads(say('status', '--json'))['counters']['leaves.attached'] == options.leaves

    hub = start_hub('init', 'farm', '--bind', '127.0.0.1:0')
    token = say('invite', '--type', 'sensor', '--leaf', '--uses', str(options.leaves))
    empty, began = processes.cost_of(hub.pid), time.monotonic()
    fleets = [started(stack, options.bin_dir / 'bench_fleet', token, first, min(LEAVES_PER_PROCESS, options.leaves - first), options.every)
              for first in range(0, options.leaves, LEAVES_PER_PROCESS)]
    if not all(fleet.stdout.readline() for fleet in fleets):
        return report.fail('a leaf has not joined')
    report.add('grapevine_joins', options.leaves / (time.monotonic() - began), '/s')
    delays = delays_at(started(stack, program, 'sub', 'farm/**', *data))
    for fleet in fleets:
        fleet.stdin.close()
    seconds_until(lambda: len(delays) >= options.leaves and all_attached(), 'all leaves have sent a reading')
    before = [processes.cost_of(fleet.pid) for fleet in fleets]
    report_period(report, 'grapevine', hub, empty, delays, lambda: time.sleep(options.every))
    rates = [processes.rates_between(cost, processes.cost_of(fleet.pid), options.every) for cost, fleet in zip(before, fleets)]
    report.add('grapevine_cpu_of_all_leaves', sum(rate.cpu_percent for rate in rates), '% of a core')
    began = time.monotonic()
    hub.terminate()
    if hub.wait() != 0:
        report.fail(f'the hub has not stopped gracefully: exit code {hub.returncode}')
    report.add('grapevine_stop', time.monotonic() - began, 's')
    start_hub('node')
    return report.add('grapevine_all_back', seconds_until(all_attached, 'all leaves are back'), 's')


def mqtt_packet(kind, text, before=b'', after=b''):
    body = before + len(text).to_bytes(2, 'big') + text.encode() + after
    return bytes([kind, len(body)]) + body


def mosquitto(options, report, folder, stack):
    make_certificates(folder)
    with socket.create_server(('127.0.0.1', 0)) as probe:
        port = probe.getsockname()[1]
    (folder / 'conf').write_text(f'user {os.environ.get("USER", "root")}\nlog_dest none\nset_tcp_nodelay true\nallow_anonymous true\nlistener {port} 127.0.0.1\n'
                                 f'certfile {folder}/server.pem\nkeyfile {folder}/server.key\n')
    tls = ssl.create_default_context(cafile=folder / 'authority.pem')

    def start_broker():
        broker = started_server(stack, 'mosquitto', '-c', folder / 'conf')
        seconds_until(lambda: socket.socket().connect_ex(('127.0.0.1', port)) == 0, 'Mosquitto listens')
        return broker

    def connect(number):
        plain = socket.create_connection(('127.0.0.1', port))
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client = stack.enter_context(tls.wrap_socket(plain, server_hostname='127.0.0.1'))
        client.sendall(mqtt_packet(0x10, f'sensor{number}', before=b'\0\4MQTT\4\2\0\0'))
        client.recv(4)
        return client

    def one_reading_each():
        began = time.monotonic()
        for number, client in enumerate(clients):
            time.sleep(max(0, began + options.every * number / len(clients) - time.monotonic()))
            client.sendall(mqtt_packet(0x32, 'farm/temp', after=b'\0\1' + str(time.monotonic_ns()).encode()))
            client.recv(4)

    broker = start_broker()
    empty = processes.cost_of(broker.pid)
    delays = delays_at(started(stack, 'mosquitto_sub', '-h', '127.0.0.1', '-p', port, '--cafile', folder / 'authority.pem', '-t', 'farm/#', '--nodelay'))
    clients = [connect(number) for number in range(options.leaves)]
    report_period(report, 'mosquitto', broker, empty, delays, one_reading_each)
    broker.terminate()
    broker.wait()
    for client in clients:
        client.close()
    start_broker()
    report.add('mosquitto_all_back', seconds_until(lambda: [connect(number) for number in range(options.leaves)], 'all are back'), 's')


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--leaves', type=int, default=10_000)
    parser.add_argument('--every', type=int, default=60, help='seconds between the readings of one leaf')
    options = parser.parse_args()
    report = figures.Figures('leaves', options)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    os.sched_setaffinity(0, CORES[1:] or CORES)
    for measure in (grapevine, mosquitto):
        with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
            measure(options, report, Path(folder), stack)
    for what in ('memory_per_client', 'cpu', 'delay_p50', 'delay_p99', 'all_back'):
        if f'grapevine_{what}' in report.values:
            report.add(f'{what}_ratio', report.values[f'grapevine_{what}'] / report.values[f'mosquitto_{what}'], 'x')
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
