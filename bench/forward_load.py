#!/usr/bin/env python3
"""Thousands of forwarded connections at once, then many short ones in a row, beside one long transfer."""

import os
import resource
import sys
import tempfile
import time
from pathlib import Path

import figures

PARSER = figures.parser(__doc__)
PARSER.add_argument('--open', type=int, default=5000)
PARSER.add_argument('--short', type=int, default=50000)
PARSER.add_argument('--settle', type=int, default=70, help='seconds; a node gives memory back once a minute')
OPTIONS = PARSER.parse_args()
os.environ['GRAPEVINE_BIN_DIR'] = str(OPTIONS.bin_dir)
sys.path.append(str(figures.ROOT / 'tests'))
from forward_support import Backend, Mesh, connect, free_address, in_background, read_all  # noqa: E402


class Transfer:
    """Sends 10 MB a second, and notes the longest time in which nothing arrived."""

    def __init__(self, client, server):
        self.sent, self.received, self.pause, self.runs = 0, 0, 0, True
        in_background(lambda: self.send(client))
        self.reader = in_background(lambda: self.read(server))

    def send(self, client):
        began = time.monotonic()
        with client:
            while self.runs:
                self.sent += client.send(bytes(100_000))
                time.sleep(max(0, began + self.sent / 10e6 - time.monotonic()))

    def read(self, server):
        last = time.monotonic()
        with server:
            while data := server.recv(1 << 20):
                self.received += len(data)
                self.pause, last = max(self.pause, time.monotonic() - last), time.monotonic()


def greet(clients, servers):
    for server in servers:
        with server:
            server.sendall(b'hello')
    for client in clients:
        with client:
            assert read_all(client) == b'hello'


def add_footprint(out, when, nodes):
    statuses = [Path(f'/proc/{node.proc.pid}/status').read_text() for node in nodes]
    out.add(f'{when}_private_memory', max(int(text.split('RssAnon:')[1].split()[0]) for text in statuses) / 1000, 'MB')
    out.add(f'{when}_descriptors', max(node.descriptors() for node in nodes))


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    out, backend, port = figures.Figures('forward_load', OPTIONS), Backend(), free_address()
    with tempfile.TemporaryDirectory() as home, Mesh(Path(home)) as mesh:
        nodes = mesh.tunnel(backend, port)
        add_footprint(out, 'before', nodes)
        transfer, began, servers = Transfer(*backend.pair(port)), time.monotonic(), []
        acceptor = in_background(lambda: servers.extend(backend.accept() for _ in range(OPTIONS.open)))
        clients = [connect(port) for _ in range(OPTIONS.open)]
        acceptor.join()
        out.add('all_open_after', time.monotonic() - began, 's')
        add_footprint(out, 'open', nodes)
        short_began = time.monotonic()
        for _ in range(OPTIONS.short):
            greet([connect(port)], [backend.accept()])
        out.add('short_connections', OPTIONS.short / (time.monotonic() - short_began), 'a second')
        greet(clients, servers)
        transfer.runs = False
        transfer.reader.join()
        out.add('transfer', transfer.received / 1e6 / (time.monotonic() - began), 'MB/s')
        out.add('transfer_longest_pause', 1000 * transfer.pause, 'ms')
        time.sleep(OPTIONS.settle)
        add_footprint(out, 'after', nodes)
        if transfer.received != transfer.sent or any(node.ask('debug', 'connections')['failures'] for node in nodes):
            out.fail('a connection has failed')
    return out.finish()


if __name__ == '__main__':
    sys.exit(main())
