#!/usr/bin/env python3
"""A forwarded port beside plain TCP, `ssh -L`, nebula and dumbpipe, on a link with a delay, a rate and loss. Needs root,
bench_link, cargo, and the Debian packages iperf3, openssh-server and nebula.

A relay stands on the server's host. dumbpipe has no relayed form here, because it takes no other relays than n0's."""

import contextlib
import itertools
import json
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import figures

sys.path += [str(figures.ROOT / 'tests'), str(figures.ROOT / 'interop')]
import peers  # noqa: E402
from nat_lab import namespaces  # noqa: E402

CLIENT, SERVER = 0, 1
ADDRESSES = '203.0.113.1', '203.0.113.2'
BULK, ECHO = PORTS = 5201, 5202
ECHO_SERVER = f'''
import socket
listener = socket.create_server(("", {ECHO}))
while True:
    with listener.accept()[0] as client:
        while data := client.recv(100):
            client.sendall(data)
'''


class Link(contextlib.ExitStack):
    """Two hosts in namespaces of their own, and the programs on them."""

    def __init__(self, options, rtt_ms, loss_percent):
        super().__init__()
        self.bin, self.folder = options.bin_dir.resolve(), Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.hosts, cards = zip(namespaces.create(), namespaces.create())
        for descriptor in self.hosts + cards:
            self.callback(os.close, descriptor)
        for host, address in zip(self.hosts, ADDRESSES):
            namespaces.configure(host, ['link set lo up', 'link set eth0 up txqueuelen 10000', f'address add {address}/24 dev eth0'])
        self.start(CLIENT, self.bin / 'bench_link', *cards, rtt_ms * 500, options.mbit * 10**6, int(loss_percent * 10**4),
                   pass_fds=cards)
        self.start(SERVER, 'iperf3', '--server', '--interval', 0)
        self.start(SERVER, sys.executable, '-c', ECHO_SERVER)

    def start(self, side, *command, stderr=subprocess.DEVNULL, **more):
        with namespaces.entered(self.hosts[side]):
            process = subprocess.Popen(list(map(str, command)), cwd=self.folder, stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE, stderr=stderr, **more,
                                       env={'PATH': os.environ['PATH'], 'HOME': self.folder, 'XDG_RUNTIME_DIR': self.folder})
        self.enter_context(process)
        self.callback(lambda: process.poll() is None and [os.kill(pid, 9) for pid in family_of(process.pid)])
        return process

    def drop(self, side, what):
        """Of what comes to that host."""
        self.start(side, 'nft', 'add table ip t; add chain ip t c { type filter hook input priority 0; }; '
                   f'add rule ip t c iifname eth0 {what} drop').wait()

    def connect(self, address):
        with namespaces.entered(self.hosts[CLIENT]):
            return socket.create_connection((address, ECHO), timeout=30)


def family_of(pid):
    children = Path(f'/proc/{pid}/task/{pid}/children').read_text().split()
    return [pid, *(member for child in children for member in family_of(int(child)))]


def cpu_seconds(processes):
    fields = [Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split() for one in processes for pid in family_of(one.pid)]
    return sum(int(one[11]) + int(one[12]) for one in fields) / os.sysconf('SC_CLK_TCK')


# Each returns the address at which the client finds the servers, and the processes that carry the bytes.
def tcp(_):
    return ADDRESSES[SERVER], []


def grapevine(link, *words):
    node = link.bin / 'grapevine', 'node', '--mesh', 'm'
    server = link.start(SERVER, *node, '--type', 'server', *words,
                        *(word for port in PORTS for word in ('--expose', f'p{port}={port}', '--allow', f'p{port}=m')))
    client = link.start(CLIENT, *node, '--type', 'client', '--seed', json.loads(server.stdout.readline())['ticket'],
                        *(word for port in PORTS for word in ('--forward', f'{port}=m.server/p{port}')))
    return '127.0.0.1', [server, client]


def grapevine_relayed(link):
    link.drop(SERVER, 'ip protocol udp')
    return grapevine(link, '--serve-relay')


def ssh(link, target=(ADDRESSES[SERVER],)):
    key = link.folder / 'key'
    link.start(CLIENT, 'ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key).wait()
    (link.folder / 'config').write_text(f'IdentityFile {key}\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nConnectionAttempts 9')
    Path('/run/sshd').mkdir(exist_ok=True)
    return '127.0.0.1', [
        link.start(SERVER, '/usr/sbin/sshd', '-D', '-f', '/dev/null', '-h', key, f'-oAuthorizedKeysFile={key}.pub', '-oStrictModes=no'),
        link.start(CLIENT, 'ssh', '-N', '-F', link.folder / 'config', *(f'-L{port}:127.0.0.1:{port}' for port in PORTS), *target)]


def ssh_relayed(link):
    return ssh(link, ('-J', ADDRESSES[SERVER], '127.0.0.1'))


def nebula_node(link, number, side, **settings):
    """Node 1 is the client, 2 the server, and 3 the relay. Each listens at port 4240 plus its number."""
    if not (link.folder / 'ca.crt').exists():
        link.start(side, 'nebula-cert', 'ca', '-name', 'bench').wait()
    link.start(side, 'nebula-cert', 'sign', '-name', number, '-ip', f'198.51.100.{number}/24').wait()
    anybody = [{'port': 'any', 'proto': 'any', 'host': 'any'}]
    (link.folder / f'{number}.yml').write_text(json.dumps({
        'pki': {'ca': 'ca.crt', 'cert': f'{number}.crt', 'key': f'{number}.key'}, 'logging': {'level': 'fatal'},
        'listen': {'port': 4240 + number, 'read_buffer': 10 << 20, 'write_buffer': 10 << 20},
        'firewall': {'inbound': anybody, 'outbound': anybody}, **settings}))
    return link.start(side, 'nebula', '-config', f'{number}.yml')


def nebula(link):
    return '198.51.100.2', [nebula_node(link, 2, SERVER),
                            nebula_node(link, 1, CLIENT, static_host_map={'198.51.100.2': [f'{ADDRESSES[SERVER]}:4242']})]


def nebula_relayed(link):
    link.drop(SERVER, 'udp dport 4242')
    link.drop(CLIENT, 'udp sport 4242')
    behind = {'static_host_map': {'198.51.100.3': [f'{ADDRESSES[SERVER]}:4243']}, 'lighthouse': {'hosts': ['198.51.100.3'], 'interval': 1},
              'relay': {'relays': ['198.51.100.3']}}
    return '198.51.100.2', [
        nebula_node(link, 3, SERVER, lighthouse={'am_lighthouse': True}, relay={'am_relay': True}, tun={'disabled': True}),
        nebula_node(link, 2, SERVER, **behind), nebula_node(link, 1, CLIENT, **behind)]


def dumbpipe(link):
    """It has one pair of processes for each port."""
    servers = [link.start(SERVER, peers.dumbpipe(), 'listen-tcp', '--host', f'127.0.0.1:{port}', stderr=subprocess.PIPE) for port in PORTS]
    tickets = [next(line.split()[-1].decode() for line in server.stderr if b'connect-tcp' in line) for server in servers]
    return '127.0.0.1', servers + [link.start(CLIENT, peers.dumbpipe(), 'connect-tcp', '--addr', f'127.0.0.1:{port}', ticket)
                                   for port, ticket in zip(PORTS, tickets)]


CARRIERS = {carrier.__name__: carrier
            for carrier in (tcp, grapevine, ssh, nebula, dumbpipe, grapevine_relayed, ssh_relayed, nebula_relayed)}


def round_trip_ms(connection):
    began = time.monotonic()
    sock = connection()
    sock.sendall(b'x')
    if not sock.recv(1):
        raise ConnectionError('closed')
    return 1000 * (time.monotonic() - began)


def measure(link, carrier, seconds):
    address, processes = carrier(link)
    firsts, latencies, deadline = [], [], time.monotonic() + 60
    while len(firsts) < 5 and time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            firsts.append(round_trip_ms(lambda: link.connect(address)))
        time.sleep(0.1)
    cpu = cpu_seconds(processes)
    with link.connect(address) as sock:
        bulk = link.start(CLIENT, 'timeout', seconds + 60, 'iperf3', '--client', address, '--time', seconds, '--interval', 0, '--json')
        while bulk.poll() is None:
            latencies.append(round_trip_ms(lambda: sock))
            time.sleep(0.05)
    received = json.load(bulk.stdout)['end']['sum_received']
    return {'mbit': received['bits_per_second'] / 1e6, 'cpu_s_per_gb': (cpu_seconds(processes) - cpu) / received['bytes'] * 1e9,
            'first_byte_ms': statistics.median(firsts), 'beside_bulk_p90_ms': figures.percentile(latencies, 0.9)}


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--rtt', type=int, nargs='+', default=[0, 40, 100, 200], help='in ms')
    parser.add_argument('--loss', type=float, nargs='+', default=[0, 1], help='in percent, each way')
    parser.add_argument('--carriers', nargs='+', choices=CARRIERS, default=list(CARRIERS), help='ratios are to the first')
    parser.add_argument('--mbit', type=int, default=200)
    parser.add_argument('--seconds', type=int, default=15)
    options = parser.parse_args()
    if 'dumbpipe' in options.carriers:
        peers.dumbpipe()
    out = figures.Figures('forward', options)
    for rtt, loss in itertools.product(options.rtt, options.loss):
        first = None
        for name in options.carriers:
            with Link(options, rtt, loss) as link:
                values = measure(link, CARRIERS[name], options.seconds)
            first = first or values['mbit']
            for what, value in {**values, 'ratio': values['mbit'] / first}.items():
                out.add(f'{rtt}ms_{loss:g}pc_{name}_{what}', value)
    return out.finish()


if __name__ == '__main__':
    sys.exit(main())
