"""Nodes that expose and forward, and servers and clients for them, on loopback."""

import contextlib
import json
import os
import random
import socket
import struct
import threading

import cli_support as cli

SECONDS = 20 * cli.SLOW


def free_address():
    """On a loopback address of its own, so that no other test takes the port meanwhile."""
    return f"127.{random.randrange(2, 255)}.{random.randrange(255)}.{random.randrange(1, 255)}:{random.randrange(20000, 30000)}"


def new_socket(address):
    host, _, port = address.rpartition(":")
    sock = socket.socket(socket.AF_INET if host else socket.AF_UNIX)
    sock.settimeout(SECONDS)
    return sock, (host, int(port)) if host else address


def connect(address):
    sock, where = new_socket(address)
    sock.connect(where)
    return sock


def reset(sock):
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    sock.close()


def read_all(sock):
    return b"".join(iter(lambda: sock.recv(1 << 20), b""))


def is_reset(sock):
    """`sock` may be an address: then the reset can come before connect() returns."""
    try:
        read_all(connect(sock) if isinstance(sock, str) else sock)
    except ConnectionResetError:
        return True
    return False


def carries(client, server):
    client.sendall(b"?")
    server.sendall(b"!")
    return (server.recv(1), client.recv(1)) == (b"?", b"!")


def in_background(work):
    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    return thread


def send_and_finish(sock, data):
    return in_background(lambda: (sock.sendall(data), sock.shutdown(socket.SHUT_WR)))


class Backend:
    def __init__(self, address=None, backlog=4096):
        self.address = address or free_address()
        self.socket, where = new_socket(self.address)
        self.socket.bind(where)
        self.socket.listen(backlog)

    def accept(self):
        sock = self.socket.accept()[0]
        sock.settimeout(SECONDS)
        return sock

    def pair(self, through):
        """Both ends of a new connection."""
        return connect(through), self.accept()


class Node(cli.Program):
    def __init__(self, home, *words, under=()):
        super().__init__(home, "node", *words, under=("setsid", *under))  # Without a terminal, SIGHUP reloads.
        self.home, ready = home, self.event("ready")
        self.name, self.id, self.ticket = ready["name"], ready["id"], ready["ticket"]

    def run(self, *words, **more):
        return cli.run(self.home, *words, "--node", self.name, **more)

    def ask(self, *words):
        code, out, err = self.run(*words, "--json")
        assert code == 0, err
        return json.loads(out)

    def counter(self, name):
        return self.ask("status")["counters"][name]

    def await_services(self, count):
        cli.wait_until(lambda: len(self.ask("services")["services"]) == count, 20, f"{count} services are known")

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.proc.pid}/fd"))


class Mesh(contextlib.ExitStack):
    def __init__(self, home):
        super().__init__()
        self.home, self.seed = home, []

    def start(self, kind, *words, **more):
        node = self.enter_context(Node(self.home, "--mesh", "m", "--type", kind, "--bind", "127.0.0.1:0", *self.seed,
                                       *words, **more))
        self.seed = self.seed or ["--seed", node.ticket]
        return node

    def tunnel(self, backend, port, *words):
        """The node that exposes the backend, and the one that forwards the port to it."""
        db = self.start("db", "--expose", f"pg={backend.address}", "--allow", "pg=m.app", *words)
        app = self.start("app", "--forward", f"{port}=m.db/pg")
        app.await_services(1)
        return db, app
