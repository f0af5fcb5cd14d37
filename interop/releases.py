"""The programs of the release before, and today's, in one mesh, in one closed mesh and between two meshes of one fabric.

Each node lists all, and messages and questions pass both ways. Then a node is upgraded in its data
directory, and taken back. Only today's command is used: it must get on with nodes of either release.
"""

import json
import os
import subprocess
import time
from pathlib import Path

from harness import Failure, Hub

READY_SECONDS, KNOWN_SECONDS, COMMAND_SECONDS, LEAVE_SECONDS = 30, 60, 60, 10


class Node:
    """A node of either release, in a data directory that stays when it ends."""

    def __init__(self, fabric, name, mesh, node_type, release):
        self.fabric, self.name, self.mesh, self.type, self.release = fabric, name, mesh, node_type, release
        self.data_dir = fabric.hub.path(name)
        self.lives = 0
        self.extra = []

    def start(self, seeds=()):
        self.lives += 1
        self.ready = None
        program = self.fabric.programs[self.release] / self.type
        command = [str(program), "--mesh", self.mesh, "--bind", "127.0.0.1:0", "--data-dir", self.data_dir, *self.extra]
        for seed in seeds:
            same_mesh = seed.mesh == self.mesh
            command += ["--seed" if same_mesh else "--fabric-seed", seed.ready["ticket"]]
        self.child = self.fabric.hub.start(f"{self.name}-{self.lives}", command, on_event=self.on_event)
        self.fabric.hub.require(lambda: self.ready, READY_SECONDS, f"{self} says that it is ready")
        return self

    def on_event(self, kind, event):
        if kind == "ready":
            self.ready = event

    def stop(self):
        self.fabric.hub.stop_all([self.child], LEAVE_SECONDS)

    @property
    def id(self):
        return self.ready["id"]

    def ask(self, command, *words, stdin=b"", ok=True):
        """Today's command, asked of this node."""
        done = subprocess.run([self.fabric.command, command, *map(str, words), "--data-dir", self.data_dir], input=stdin,
                              capture_output=True, timeout=COMMAND_SECONDS, check=False)
        if ok and done.returncode != 0:
            raise Failure(f"'{command} {' '.join(map(str, words))}' at {self}: {done.stderr.decode().strip()}")
        return done

    def rows(self):
        return json.loads(self.ask("ls", "--json").stdout)["nodes"]

    def __str__(self):
        return f"{self.name} ({self.release})"


class Fabric:
    """Nodes of both releases, and what is asked of them."""

    def __init__(self, hub, command, programs):
        self.hub, self.command, self.programs = hub, command, programs
        self.nodes = []

    def add(self, name, mesh, node_type, release, seeds=(), extra=()):
        node = Node(self, name, mesh, node_type, release)
        node.extra = list(extra)
        self.nodes.append(node.start(seeds))
        return node

    def of(self, mesh):
        return [node for node in self.nodes if node.mesh == mesh]

    def wait(self, condition, seconds, what):
        """Commands answer at once, so that asking again is what takes the time."""
        deadline = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > deadline:
                raise Failure(f"{what} (waited {seconds} s)")
            self.hub.pump(0.2)

    def require_known(self, mesh):
        members = {node.id for node in self.of(mesh)}
        for node in self.of(mesh):
            self.wait(lambda n=node: {row["id"] for row in n.rows()} == members, KNOWN_SECONDS,
                      f"{node} lists the {len(members)} nodes of {mesh}")


def expect(condition, what):
    if not condition:
        raise Failure(what)


def check_messages(senders, receivers):
    """A ping and a request from each to each other one."""
    pairs = [(s, r) for s in senders for r in receivers if s is not r]
    for sender, receiver in pairs:
        sender.ask("debug", "ping", receiver.id)
        reply = json.loads(sender.ask("request", "--json", receiver.id, "hello").stdout)
        expect(reply["ending"] == "acknowledged" and reply["peer"] == receiver.id,
               f"{receiver} answers {sender}, not {reply}")
    return len(pairs)


def change_release(fabric, node, release, seeds):
    """The other program takes over the data directory, and with it the identity."""
    was = node.id
    node.stop()
    node.release = release
    node.start(seeds)
    expect(node.id == was, f"{node} keeps its identity")
    fabric.require_known(node.mesh)


def check_versions_are_told(nodes, today):
    for node in nodes:
        told = {row["id"]: row.get("version", "") for row in node.rows()} if node.release == "today" else {}
        for other in (n for n in nodes if told and n.release == "today"):
            expect(told[other.id] == today, f"{node} tells which release {other} runs, not '{told[other.id]}'")


def open_mesh(fabric, today):
    """Two meshes whose gateways are of different releases."""
    old_gateway = fabric.add("old-gateway", "m1", "gateway", "before")
    new_gateway = fabric.add("new-gateway", "m2", "gateway", "today", [old_gateway])
    new = fabric.add("new", "m1", "broker", "today", [old_gateway])
    old = fabric.add("old", "m1", "broker", "before", [new])
    fabric.add("far-old", "m2", "broker", "before", [new_gateway])
    for mesh in ("m1", "m2"):
        fabric.require_known(mesh)
    check_versions_are_told(fabric.of("m1"), today)
    requests = check_messages(fabric.of("m1"), fabric.of("m1"))
    for source, target in ((old, "m2.broker"), (new, "m2.broker"), (fabric.of("m2")[1], "m1.broker")):
        fabric.wait(lambda s=source, t=target: s.ask("request", t, "x", ok=False).returncode == 0, KNOWN_SECONDS,
                    f"{source} reaches {target}")
        requests += 1
    change_release(fabric, old, "today", [new])
    change_release(fabric, old, "before", [new])
    requests += check_messages([old], fabric.of("m1")) + check_messages(fabric.of("m1"), [old])
    return f"{requests} requests, one upgrade and back"


class Authority:
    """A closed mesh, whose tickets today's command signs."""

    def __init__(self, fabric, mesh):
        self.fabric, self.mesh = fabric, mesh
        self.file = fabric.hub.path(f"{mesh}.authority")
        self.id = self.run("mesh", "create", mesh, "--out", Path(self.file).parent).strip()

    def run(self, *words):
        done = subprocess.run([self.fabric.command, *map(str, words)], capture_output=True, text=True,
                              timeout=COMMAND_SECONDS, check=False)
        expect(done.returncode == 0, f"{' '.join(map(str, words[:2]))}: {done.stderr.strip()}")
        return done.stdout

    def flags(self, name):
        folder = self.fabric.hub.path(name)
        os.mkdir(folder, 0o700)
        self.run("key", "new", os.path.join(folder, "key"))
        ticket = self.fabric.hub.path(f"{name}.ticket")
        self.run("mesh", "admit", "--authority", self.file, "--id", self.run("key", "show", folder).strip(), "--for", "1d",
                 "--out", ticket)
        return ["--authority", self.id, "--ticket", ticket]


def closed_mesh(fabric):
    authority = Authority(fabric, "m3")
    first = fabric.add("closed-old", "m3", "broker", "before", (), authority.flags("closed-old"))
    second = fabric.add("closed-new", "m3", "broker", "today", [first], authority.flags("closed-new"))
    fabric.add("closed-old-2", "m3", "broker", "before", [second], authority.flags("closed-old-2"))
    bad = fabric.add("closed-bad", "m3", "broker", "today", [first], authority.flags("closed-bad"))
    fabric.require_known("m3")
    requests = check_messages(fabric.of("m3"), fabric.of("m3"))
    authority.run("remove", bad.id, "--authority", authority.file, "--node", second.id)
    fabric.nodes.remove(bad)
    fabric.require_known("m3")
    return f"closed: {requests} requests, one revocation"


def run(grapevine, before, _seed, _form):
    """`before` is the folder with the programs of the release before."""
    today = subprocess.run([grapevine, "--version"], capture_output=True, text=True, check=True).stdout.split()[1]
    with Hub() as hub:
        os.environ.update(HOME=hub.log_dir, XDG_RUNTIME_DIR=hub.log_dir)
        fabric = Fabric(hub, grapevine, {"before": before, "today": Path(grapevine).parent})
        return f"{before.name} with {today}: {open_mesh(fabric, today)}; {closed_mesh(fabric)}"
