#!/usr/bin/env python3
"""Two meshes of nine nodes in one fabric, half of each behind NATs of several kinds. Needs root.

    tests/nat_meshes.py [--minutes N] [--blocked N] [--json]

One gateway of the first mesh serves a relay, and all others learn of it from the meshes. The script checks that all
directories are whole, that an event of each node reaches its mesh, and that each node delivers a message to each
other one, also in the other mesh. It does so at the start, and once a minute until the end. Nobody may be reported dead
meanwhile. The exit code is 1 if something failed. nat_meshes_test.py is the short form.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "bench"))
import meshes  # noqa: E402
import nat_lab  # noqa: E402

# Of the nodes behind a router, in the order of the meshes; the others have public addresses.
KINDS = ("port-restricted", "symmetric", "full-cone", "address-restricted", "port-restricted", "symmetric-counted",
         "symmetric", "port-restricted", "full-cone")
BLOCKED = "no-udp"
INSIDE = {"mesh1": (1, 2, 5, 6, 8), "mesh2": (1, 2, 6, 8)}  # Indexes in meshes.TYPES: no gateway.
DELAY = 0.01  # Seconds from each home to the internet.
SLOW = int(os.environ.get("GRAPEVINE_TEST_SLOWNESS", "1"))
CONVERGED_SECONDS = 60 * SLOW
PUBLISHED_SECONDS = 30 * SLOW
DEADLINE_MS = 10000 * SLOW


class NatMeshes(meshes.Lab):
    """The processes of bench/meshes.py, on the hosts of a NAT lab."""

    def __init__(self, bin_dir, lab, blocked=0):
        super().__init__(bin_dir)
        kinds = iter([BLOCKED] * blocked + list(KINDS)[blocked:])
        self.kinds, self.hosts = {}, {}
        for node in self.nodes:
            name = f"{node.mesh}-{node.data_dir.name}"
            inside = self.mesh(node.mesh).index(node) in INSIDE[node.mesh]
            kind = next(kinds) if inside else "public"
            site = lab.site(name + "-net", kind, delay=DELAY) if inside else None
            self.kinds[node.data_dir], self.hosts[node.data_dir] = kind, lab.host(name, site)

    def words_of(self, node, seeds):
        words = [self.bin_dir / "grapevine", "node", "--mesh", node.mesh, "--type", node.type, "--data-dir",
                 node.data_dir]
        words += [word for seed in seeds for word in ("--seed", seed)]
        if node.type == "gateway":
            relay = self.relay()
            words += ["--serve-relay"] if node is relay else ["--fabric-seed", relay.ready["ticket"]]
        return words

    def relay(self):
        return next(node for node in self.nodes if node.type == "gateway")

    def start(self, node, seeds):
        node.data_dir.mkdir(parents=True, exist_ok=True)
        with (node.data_dir / "stderr.txt").open("ab") as errors:
            node.started_at = time.monotonic()
            node.process = self.hosts[node.data_dir].popen(self.words_of(node, seeds), stdout=subprocess.PIPE,
                                                           stderr=errors, stdin=subprocess.DEVNULL)

    def boot(self):
        """A gateway of each mesh first, then all others at once."""
        firsts = {}
        for mesh in ("mesh1", "mesh2"):
            firsts[mesh] = next(node for node in self.mesh(mesh) if node.type == "gateway")
            self.start(firsts[mesh], [])
            self.wait_ready(firsts[mesh])
        others = [node for node in self.nodes if node not in firsts.values()]
        for node in others:
            self.start(node, [firsts[node.mesh].ready["ticket"]])
        for node in others:
            self.wait_ready(node)
        for node in self.nodes:
            self.follow(node)

    def can_begin(self, node, other):
        """Without UDP, nobody reaches a node of another mesh that has no relay, until that one has begun."""
        has_relay = self.kinds[other.data_dir] != "public" or other.type == "gateway"
        return self.kinds[node.data_dir] != BLOCKED or node.mesh == other.mesh or has_relay

    def label(self, node):
        return f"{node.ready['name']} ({self.kinds[node.data_dir]})"


def deliver_all(lab):
    """Each node sends to each other one that it can reach. A line for each message that was not acknowledged."""
    def send_from(node):
        failed = []
        for other in lab.nodes:
            if other is node or not lab.can_begin(node, other):
                continue
            answer = request(node, {"op": "send", "name": other.ready["name"], "deadline_ms": DEADLINE_MS})
            if answer.get("ending") != "acknowledged":
                reason = answer.get("ending") or answer.get("error")
                failed.append(f"{lab.label(node)} -> {lab.label(other)}: {reason}")
        return failed
    with concurrent.futures.ThreadPoolExecutor(len(lab.nodes)) as pool:
        return [line for lines in pool.map(send_from, lab.nodes) for line in lines]


def request(node, question):
    with meshes.control(node.data_dir) as line:
        line.settimeout(2 * DEADLINE_MS / 1000)
        line.sendall(json.dumps(question).encode() + b"\n")
        answer = b""
        while not answer.endswith(b"\n"):
            data = line.recv(1 << 16)
            if not data:
                return {"error": "the node has ended"}
            answer += data
    return json.loads(answer)


def publish_all(lab):
    """Each node publishes an event. A line for each node that does not get all those of its mesh."""
    def command(node, *words):
        return subprocess.run(["timeout", str(PUBLISHED_SECONDS), lab.bin_dir / "grapevine", *words, "--data-dir",
                               node.data_dir], capture_output=True, text=True, check=False).stdout.splitlines()

    def missing(node):
        authors = {author.id for author in lab.mesh(node.mesh)}
        lacks = authors - set(command(node, "sub", node.mesh + topic, "--from", "start", "--count", str(len(authors))))
        return lacks and f"{lab.label(node)} lacks the events of {len(lacks)} nodes"
    topic = "/" + os.urandom(4).hex()
    for node in lab.nodes:
        command(node, "pub", node.mesh + topic, node.id)
    with concurrent.futures.ThreadPoolExecutor(len(lab.nodes)) as pool:
        return list(filter(None, pool.map(missing, lab.nodes)))


def deaths(lab):
    return [f"{lab.label(node)} says that {event.get('name')} has {event['event']}" for _, node, event in lab.events
            if event["event"] in meshes.GONE]


def check(lab):
    failures = [] if lab.wait(lab.converged, CONVERGED_SECONDS) else [
        f"{lab.label(node)} knows {len(lab.ids_of(node))} of {len(lab.mesh(node.mesh))}" for node in lab.nodes
        if len(lab.ids_of(node)) != len(lab.mesh(node.mesh))]
    return failures + publish_all(lab) + deliver_all(lab)


def run(bin_dir, minutes, blocked, say=lambda text: None):
    """Returns how many rounds there were, what failed, and how many events of each kind."""
    with nat_lab.Lab() as net:
        lab = NatMeshes(bin_dir, net, blocked)
        try:
            lab.boot()
            failures, rounds, end = [], 0, time.monotonic() + 60 * minutes
            while not rounds or time.monotonic() < end:
                if rounds:
                    lab.rest(min(60, max(0, end - time.monotonic())))
                found, rounds = check(lab), rounds + 1
                failures += found
                say(f"round {rounds}: {len(found)} failures, {len(deaths(lab))} deaths")
            counts = collections.Counter(event["event"] for _, _, event in lab.events)
            return rounds, failures + deaths(lab), dict(counts)
        finally:
            lab.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--programs", type=Path, help="folder of grapevine",
                        default=os.environ.get("GRAPEVINE_BIN_DIR", ROOT / "build" / "release" / "bin"))
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--blocked", type=int, default=0, help="nodes behind a router that lets no UDP through")
    parser.add_argument("--json", action="store_true", help="one object")
    options = parser.parse_args()
    if why := nat_lab.why_not():
        print("nat_meshes:", why, file=sys.stderr)
        return 1
    rounds, failures, counts = run(options.programs, options.minutes, options.blocked,
                                     lambda text: print(text, file=sys.stderr, flush=True))
    if options.json:
        print(json.dumps({"rounds": rounds, "failures": failures, "events": counts}))
    else:
        print(*failures, f"{rounds} rounds, {len(failures)} failures, events: {counts}", sep="\n")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
