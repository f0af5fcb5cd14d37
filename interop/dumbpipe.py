"""The real dumbpipe at either end of forwarded connections, between two hosts of the NAT lab."""

import os
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness import Failure
from peers import Unavailable
from sites import Node, nat_lab, wait_for

BACKEND, PORT = 7001, 7002
AT_ONCE = 64
SECONDS = 60


def read_all(sock):
    return b"".join(iter(lambda: sock.recv(1 << 20), b""))


def start(host, program, *words, key):
    """Returns the ticket that it prints, if it listens. It first waits 5 s for n0's relays, which the lab does not have."""
    log = host.home / "dumbpipe.log"
    with log.open("w") as errors:
        host.popen([program, *words], env={"IROH_SECRET": key}, stdin=subprocess.DEVNULL, stderr=errors)
    if words[0] == "listen-tcp":
        return wait_for(lambda: log.read_text().partition("dumbpipe connect-tcp ")[2].strip(), SECONDS, "a ticket")
    return wait_for(lambda: words[2] in host.run(["ss", "-Hltxn"], capture_output=True, text=True).stdout, SECONDS, "it listens")


def connect(address):
    sock = socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET)
    sock.connect(address)
    sock.settimeout(SECONDS)
    return sock


def exchange(near, far, address=("127.0.0.1", PORT)):
    """Each client sends, half-closes and reads the answer, which comes only when all connections are open."""
    requests = [os.urandom(20_000_000 if k == 0 else 100_000) for k in range(AT_ONCE)]

    def ask(client, request):
        with client:
            client.sendall(request)
            client.shutdown(socket.SHUT_WR)
            return read_all(client) == request[::-1]

    def answer(server):
        with server:
            server.settimeout(SECONDS)
            server.sendall(read_all(server)[::-1])
    with far.entered():
        backend = socket.create_server(("127.0.0.1", BACKEND), backlog=AT_ONCE)
    backend.settimeout(SECONDS)
    with backend, ThreadPoolExecutor(2 * AT_ONCE) as pool:
        with near.entered():
            clients = [connect(address) for _ in requests]
        answers = pool.map(ask, clients, requests)
        list(pool.map(answer, [backend.accept()[0] for _ in requests]))
        if not all(answers):
            raise Failure("an answer differs from its request")


def run(grapevine, program, _seed, _form):
    if why := nat_lab.why_not():
        raise Unavailable(why)
    with nat_lab.Lab() as lab:
        ours, theirs, key = lab.host("ours"), lab.host("theirs"), os.urandom(32).hex()
        ticket = start(theirs, program, "listen-tcp", "--host", f"127.0.0.1:{BACKEND}", key=key)
        node = Node(grapevine, ours, "--mesh", "m", "--type", "db", "--dumbpipe", "--expose", f"pg={BACKEND}",
                    "--forward", f"{PORT}={ticket}").wait_ready()
        try:
            exchange(ours, theirs)
            start(theirs, program, "connect-tcp", "--addr", f"127.0.0.1:{PORT}", node.ticket, key=key)
            with theirs.entered(), socket.create_connection(("127.0.0.1", PORT), SECONDS):
                (refused,) = wait_for(lambda: node.answer("debug", "connections")["failures"], SECONDS, "a refusal")
            node.answer("expose", "pg", str(BACKEND), "--allow", refused["reason"].split()[-1])
            exchange(theirs, ours)
            path = str(theirs.home / "port")
            start(theirs, program, "connect-unix", "--socket-path", path, node.ticket, key=key)
            for _ in range(2):  # More streams on its one connection than QUIC allows at once.
                exchange(theirs, ours, path)
        except OSError as error:
            raise Failure(f"{error}: {node.log.read_text()[-500:]}") from error
        wait_for(lambda: not node.answer("debug", "connections")["connections"], SECONDS, "all connections end")
        if len(failures := node.answer("debug", "connections")["failures"]) > 1:
            raise Failure(f"connections have failed: {failures[1:4]}")
        return f"{AT_ONCE} connections at once with listen-tcp, connect-tcp and connect-unix, half-closed, one of 20 MB; refused until its id was named"
