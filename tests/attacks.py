#!/usr/bin/env python3
"""Attacks a mesh of nine real processes with tests_attacker, and measures what the honest nodes still can do.

    GRAPEVINE_BIN_DIR=build/release/bin tests/attacks.py [--strength 10] [--networks 1] [--faults] [ATTACK...]

In each attack a newcomer joins and a node publishes 70 times. With --faults (root), 5 % of all packets are lost, in a
network namespace of its own, and one of two more nodes is killed and started again every 5 s."""

import argparse
import contextlib
import json
import os
import select
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import cli_support as cli
import topics_support as topics
from closed_support import Closed

NODES = 9
EVENTS = 70
SETTLED_S = 6  # Above kProtectedAfter of src/kernel/membership/eviction.hpp.
KILL_EVERY_S = 5
# Keys and acts a second at strength 1, and whether the mesh is closed.
ATTACKS = {
    "silent-gossip": (540, 200, True),
    "silent-mesh": (160, 200, True),
    "half-open": (100, 300, True),
    "reflect": (1, 20, False),
    "punch": (1, 20, False),
    "ask-for-dials": (1, 20, False),
    "eclipse": (64, 64, False),
    "accuse": (20, 300, False),
    "forge": (20, 300, False),
    "announce": (20, 30, False),
    "replay": (20, 100, False),
    "unread": (240, 60, False),
    "unread-events": (24, 20, False),
    "unread-gossip": (2, 20, False),
    "gaps": (24, 100, False),
    "guess-token": (100, 300, True),
    "garble": (20, 100, False),
}


class Node(cli.Program):
    def __init__(self, authority, name, seeds, closed):
        grants = "--for", "1d", "--publish", "**", "--subscribe", "**"
        self.words = authority.words(name, seeds, closed=closed, ticket=closed and authority.ticket(name, *grants))
        self.began = time.monotonic()
        super().__init__(authority.home, "node", *self.words)
        self.home, self.folder = authority.home, authority.home / name
        self.ready = self.event("ready")

    def ask(self, request):
        assert self.proc.poll() is None, f"a node has ended with {self.proc.returncode}: {self.errors()[-2000:]}"
        with socket.socket(socket.AF_UNIX) as line:
            line.settimeout(30)
            line.connect(str(self.folder / "control.sock"))
            line.sendall(json.dumps(request).encode() + b"\n")
            return json.loads(line.makefile().readline())

    def members(self):
        return {row["id"] for row in self.ask({"op": "ls"})["nodes"]}

    def figures(self):
        return self.ask({"op": "status"})["counters"]

    def cpu_s(self):
        return int(Path(f"/proc/{self.proc.pid}/schedstat").read_text().split()[0]) / 1e9

    def peak_mb(self):
        return int(Path(f"/proc/{self.proc.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1024

    def restart(self):
        self.__exit__()
        super().__init__(self.home, "node", *self.words)


class Background(threading.Thread):
    """Calls `step` again and again, while it is entered."""

    def __init__(self, step):
        super().__init__()
        self.step, self.ended = step, threading.Event()

    def run(self):
        while not self.ended.is_set():
            self.step(self.ended)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.join()


class ThirdParty(Background):
    """Eight ports at which no node listens. Counts the bytes that come."""

    def __init__(self):
        super().__init__(self.read)
        self.host, self.port, self.bytes = f"127.2.{os.getpid() % 250}.{os.getpid() // 250 % 250 + 1}", 20000, 0
        self.sockets = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(8)]
        for n, one in enumerate(self.sockets):
            one.bind((self.host, self.port + n))

    def read(self, _):
        self.bytes += sum(len(one.recv(65536)) for one in select.select(self.sockets, [], [], 0.1)[0])

    def __exit__(self, *_):
        super().__exit__()
        for one in self.sockets:
            one.close()


def watch(stack, node):
    """The file into which the events of the node go."""
    path = node.folder.with_suffix(".events")
    with path.open("wb") as out:
        watcher = subprocess.Popen([cli.BIN / "grapevine", "ls", "--json", "--watch", "--data-dir", node.folder],
                                   stdout=out, stderr=subprocess.DEVNULL, env=cli.clean_environment(node.home))
    stack.callback(watcher.wait)
    stack.callback(watcher.kill)
    return path


def events(path, kind):
    lines = path.read_text().split("\n")[:-1]
    return [event for event in map(json.loads, lines) if event.get("event") == kind]


def holds_within(seconds, condition):
    with contextlib.suppress(AssertionError):
        cli.wait_until(condition, seconds, "", look_ms=50)
        return True
    return False


def killer(nodes):
    def step(ended):
        if not ended.wait(KILL_EVERY_S):
            nodes.reverse()
            nodes[0].restart()
    return Background(step)


def measure(home, attack, strength=1, networks=1, faults=False, seconds=20):
    keys, rate, closed = ATTACKS[attack]
    authority = Closed(home)
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(Node(authority, "0", (), closed))]
        seeds = [nodes[0].ready["ticket"]]
        nodes += [stack.enter_context(Node(authority, str(n), seeds, closed)) for n in range(1, NODES)]
        spare = [stack.enter_context(Node(authority, f"spare{n}", seeds, closed)) for n in range(2 if faults else 0)]
        honest = {node.ready["id"] for node in nodes}
        cli.wait_until(lambda: all(node.members() >= honest for node in nodes), 30, "the mesh forms")
        logs = [watch(stack, node) for node in nodes]
        cli.wait_until(lambda: time.monotonic() - nodes[-1].began > SETTLED_S, 30, "the links have lasted")

        if attack == "unread-events":
            cli.run(home, "pub", "test/bulk", "--data-dir", nodes[0].folder, stdin=(b"x" * 60_000 + b"\n") * 500)
        subscribers = [topics.Subscriber(node.folder, "", "news") for node in nodes]
        for subscriber in subscribers:
            subscriber.start()
            stack.callback(subscriber.stopped.set)

        def fewest_events():
            return min(len(subscriber.events) for subscriber in subscribers)

        third = stack.enter_context(ThirdParty())
        attacker = stack.enter_context(cli.Program(
            home, attack, "m1", keys * strength, rate * strength, networks, 600, f"{third.host}:{third.port}",
            *(node.ready["ticket"] for node in nodes), program="tests_attacker"))
        attacker.event("ready", 120)
        if faults:
            stack.enter_context(killer(spare))
        began, cpu_before = time.monotonic(), [node.cpu_s() for node in nodes]

        def wait_for(share):
            cli.wait_until(lambda: time.monotonic() - began >= share * seconds, seconds + 1, "the attack goes on")

        wait_for(0.5)
        newcomer = stack.enter_context(Node(authority, "newcomer", seeds, closed))
        joined = holds_within(30, lambda: newcomer.members() >= honest and newcomer.ready["id"] in nodes[1].members())
        join_s = time.monotonic() - newcomer.began if joined else None
        for number in range(EVENTS):
            wait_for(0.5 + number / EVENTS / 2)
            cli.run(home, "pub", "news", f"number {number}", "--data-dir", nodes[4].folder)

        holds_within(20, lambda: fewest_events() >= EVENTS)
        took = time.monotonic() - began
        result = {
            "attack": attack, "join_s": join_s, "events": fewest_events(),
            "members": min(len(node.members() & honest) for node in nodes),
            "false_deaths": sum(event["id"] in honest for log in logs for event in events(log, "died")),
            "peak_mb": max(node.peak_mb() for node in nodes),
            "cores": max((node.cpu_s() - cpu) / took for node, cpu in zip(nodes, cpu_before)),
            "counters": [node.figures() for node in nodes],
        }
        attacker.end()
        last = attacker.event("ended")
        return {**result, "acts_per_s": last["acts"] / took, "amplification": third.bytes / last["bytes_sent"]}


def lose_packets():
    """Goes on in a network namespace of its own."""
    if "GRAPEVINE_IN_NAMESPACE" not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", sys.executable, *sys.argv], dict(os.environ, GRAPEVINE_IN_NAMESPACE="1"))
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    rule = "table ip loss { chain in { type filter hook input priority 0; ip protocol udp numgen random mod 100 < 5 drop; }; }"
    subprocess.run(["nft", "-f", "-"], input=rule.encode(), check=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("attacks", nargs="*", metavar="ATTACK", help=", ".join(ATTACKS))
    parser.add_argument("--strength", type=int, default=10, help="times the keys and acts of the table")
    parser.add_argument("--networks", type=int, default=1, help="from which the attacker sends")
    parser.add_argument("--seconds", type=int, default=20)
    parser.add_argument("--faults", action="store_true")
    options = parser.parse_args()
    if options.faults:
        lose_packets()
    columns = ("attack", "acts_per_s", "members", "join_s", "events", "false_deaths", "peak_mb", "cores",
               "amplification")
    print("| " + " | ".join(columns) + " |")
    for attack in options.attacks or ATTACKS:
        with tempfile.TemporaryDirectory(prefix="gv-") as home:
            result = measure(Path(home), attack, options.strength, options.networks, options.faults, options.seconds)
        cells = [result[column] for column in columns]
        print("| " + " | ".join(f"{cell:.2f}" if isinstance(cell, float) else str(cell) for cell in cells) + " |", flush=True)


if __name__ == "__main__":
    main()
