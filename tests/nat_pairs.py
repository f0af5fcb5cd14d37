#!/usr/bin/env python3
"""Measures how two peers behind NATs reach each other, for each pair of kinds of NAT. Needs root.

    tests/nat_pairs.py [--peer grapevine|iroh|grapevine-iroh|iroh-grapevine|grapevine-grapevine]
                       [--relay iroh|tls|plain|node] [--runs N] [--kinds KIND,...] [--delay SECONDS] [--json]

`grapevine` alone means nodes of one mesh, and in a pair `listen` or `connect`. Of a pair, the first is the sender, which
dials. The relay of a pair is iroh's, `grapevine relay` with or without TLS, or a node's.

In each run, a new lab has a public host, and a sender and a receiver behind a router each. The clock starts when both
are ready. `delivered` is when the first message was acknowledged, and `direct` when packets had passed between the two
hosts in both directions, without a third one. Both are medians, in milliseconds. Not a test, because the figures depend
on the machine.
"""

import argparse
import contextlib
import itertools
import json
import os
import select
import shutil
import socket
import statistics
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "interop"))
import nat_lab  # noqa: E402
import tickets  # noqa: E402  Of interop/.
import tls_support  # noqa: E402
from nat_lab.nodes import DIRECT, NONE, RELAYED, Node, answer_of, path_between  # noqa: E402

KINDS = ("full-cone", "address-restricted", "port-restricted", "symmetric")
READY_SECONDS = 20
DELIVERY_SECONDS = 15  # For the first message.
DIRECT_SECONDS = 10  # After it, for a direct path.
LOOK_SECONDS = 0.1


class Result:
    def __init__(self):
        self.delivered = self.direct = None  # Seconds since both were ready.
        self.path = NONE  # The last one, as the lab has seen it.
        self.claimed = None  # What the peer says of it; None if it does not say.


class GrapevinePair:
    """Two nodes of one mesh, which join through a node on the public host."""

    def __init__(self, program):
        self.program = program

    @contextlib.contextmanager
    def started(self, server, sender, receiver):
        words = "--mesh", "mesh1", "--type"
        seed = Node(self.program, server, *words, "gateway", "--serve-relay").wait_ready()
        nodes = [Node(self.program, host, *words, "worker", "--seed", seed.ticket) for host in (sender, receiver)]
        self.sender, self.receiver = (node.wait_ready() for node in nodes)
        yield
        for node in (*nodes, seed):
            node.stop()

    def send(self, seconds):
        """Whether a message was acknowledged. While the receiver is unknown, that fails at once."""
        answer = answer_of(self.sender.ask("send", self.receiver.name, "hello", "--timeout", f"{seconds:.3f}s"))
        return answer is not None

    def claimed_path(self):
        """What the sender says about its path to the receiver."""
        answer = self.sender.answer("why", self.receiver.name) or {"connections": []}
        remotes = [one["remote"] for one in answer["connections"] if one["state"] == "up"]
        if not remotes:
            return NONE
        return DIRECT if any("://" not in remote for remote in remotes) else RELAYED


class RelayPair:
    """Two endpoints that know each other by a relay on the public host. interop/rust-peers has the command line of
    those of iroh. Those of grapevine are `grapevine iroh listen` and `grapevine iroh connect`."""

    ALPN = "grapevine/nat-lab/1"

    def __init__(self, iroh, grapevine, sender, receiver, relay="iroh"):
        self.iroh, self.grapevine, self.kinds, self.relay = iroh, grapevine, (sender, receiver), relay

    def _relay(self, server, certificate, key):
        """(command, URL)"""
        secure, plain = f"https://{server.address}/", f"http://{server.address}:3340/"
        return {
            "iroh": ((self.iroh, "relay", server.address, certificate, key), secure),
            "tls": ((self.grapevine, "relay", "--json", "--listen", "0.0.0.0:443", "--tls-cert", certificate,
                     "--tls-key", key), secure),
            "plain": ((self.grapevine, "relay", "--json"), plain),
            "node": ((self.grapevine, "node", "--mesh", "mesh1", "--type", "gateway", "--bind", "0.0.0.0:3340",
                      "--serve-relay"), plain),
        }[self.relay]

    @contextlib.contextmanager
    def started(self, server, sender, receiver):
        certificate, key = tls_support.self_signed_for_rust(server.home, [socket.inet_aton(server.address)])
        command, url = self._relay(server, certificate, key)
        relay = self._start(server, *command)
        self._wait_for("ready", server)
        self.options = ("--alpn", self.ALPN, "--relay-ca", certificate)
        words = (self.iroh, "listen", url)
        if self.kinds[1] == "grapevine":
            words = (self.grapevine, "iroh", "listen", "--echo", "--relay", url, *self.options)
        listener = self._start(receiver, *words)
        self.sender = sender
        self.sending = self._dial(url, self._wait_for("ready", receiver))
        yield
        for process in (self.sending, listener, relay):
            process.kill()
            process.wait()

    def _dial(self, url, receiver):
        """`receiver`: what it said when it was ready. The ticket of grapevine has addresses, too."""
        if self.kinds[0] == "grapevine":
            with (self.sender.home / "log").open("wb") as log:
                return self.sender.popen([self.grapevine, "iroh", "connect", tickets.at_relay(receiver["id"], url), *self.options],
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        sending = self._start(self.sender, self.iroh, "connect", url, receiver.get("ticket", receiver["id"]))
        self._wait_for("ready", self.sender)
        return sending

    def _start(self, host, *words):
        with (host.home / "events").open("wb") as events, (host.home / "log").open("wb") as log:
            return host.popen([*map(str, words)], stdin=subprocess.DEVNULL, stdout=events, stderr=log)

    @staticmethod
    def _events(host, kind):
        lines = (host.home / "events").read_text().split("\n")[:-1]
        return [event for event in map(json.loads, lines) if event["event"] == kind]

    def _wait_for(self, kind, host, seconds=READY_SECONDS):
        deadline = time.monotonic() + seconds
        while not self._events(host, kind):
            if time.monotonic() > deadline:
                raise RuntimeError(f"no '{kind}' from {host.name}: {(host.home / 'log').read_text()[-300:]}")
            time.sleep(0.002)
        return self._events(host, kind)[-1]

    def send(self, seconds):
        """Whether an echo came. iroh sends by itself, and says so the first time."""
        if self.kinds[0] == "grapevine":
            self.sending.stdin.write(b"anybody there?")
            self.sending.stdin.flush()
            ready, _, _ = select.select([self.sending.stdout], [], [], seconds)
            return bool(ready and os.read(self.sending.stdout.fileno(), 65536))
        with contextlib.suppress(RuntimeError):
            return bool(self._wait_for("delivered", self.sender, seconds))
        return False

    def claimed_path(self):
        if self.kinds[0] == "grapevine":
            return None
        time.sleep(2 * LOOK_SECONDS)  # iroh looks as often, and says so afterwards.
        paths = self._events(self.sender, "path")
        return paths[-1]["path"] if paths else NONE


def measure(pair, kinds, delay):
    with nat_lab.Lab() as lab:
        server = lab.host("server")
        sender, receiver = (lab.site(name, kind, delay=delay).host(name + "-host")
                            for name, kind in zip(("sender", "receiver"), kinds))
        with pair.started(server, sender, receiver):
            return observe(lab, pair, sender, receiver)


def observe(lab, pair, sender, receiver):
    result, start = Result(), time.monotonic()
    while result.delivered is None and time.monotonic() < start + DELIVERY_SECONDS:
        if pair.send(start + DELIVERY_SECONDS - time.monotonic()):
            result.delivered = time.monotonic() - start
    if result.delivered is None:
        return result
    deadline = time.monotonic() + DIRECT_SECONDS
    while result.path != DIRECT and time.monotonic() < deadline:
        since = time.monotonic()
        is_reached = pair.send(1)
        time.sleep(LOOK_SECONDS)
        result.path = path_between(lab, sender, receiver, since, is_reached)
    result.claimed = pair.claimed_path()
    if result.path == DIRECT:
        result.direct = max(0, first_packets(lab, sender, receiver) - start)
    return result


def first_packets(lab, one, other):
    """When packets had passed in both directions."""
    hosts = {one.name, other.name}
    return max(flow["first"] for flow in lab.flows() if {flow["from"], flow["to"]} == hosts)


def median_ms(values):
    known = [value for value in values if value is not None]
    return round(1000 * statistics.median(known)) if known else None


def summary(kinds, results):
    paths = [result.path for result in results]
    return {"sender": kinds[0], "receiver": kinds[1], "runs": len(results),
            "delivered_ms": median_ms(result.delivered for result in results),
            "direct_ms": median_ms(result.direct for result in results),
            **{path: paths.count(path) for path in (DIRECT, RELAYED, NONE)},
            "wrong_claims": sum(result.claimed not in (None, result.path) for result in results)}


COLUMNS = ("sender", "receiver", "delivered_ms", "direct_ms", "direct", "relayed", "none", "wrong_claims")


def print_row(cells):
    print("| " + " | ".join("" if cell is None else str(cell) for cell in cells) + " |", flush=True)


def pair_of(options):
    kinds = options.peer.split("-") * 2
    if ("grapevine" in kinds or options.relay != "iroh") and not options.program:
        raise nat_lab.Unavailable("no grapevine in $GRAPEVINE_BIN_DIR or $PATH: name it with --program")
    if options.peer == "grapevine":
        return GrapevinePair(options.program)
    if "iroh" not in (*kinds, options.relay):
        return RelayPair(None, options.program, *kinds[:2], options.relay)
    import peers  # Of interop/; builds the iroh peer on first use.
    try:
        return RelayPair(options.iroh or peers.nat_peer(), options.program, *kinds[:2], options.relay)
    except (peers.Unavailable, peers.Failure) as why:
        raise nat_lab.Unavailable(str(why)) from None


def parsed():
    folder = os.environ.get("GRAPEVINE_BIN_DIR")
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--peer", choices=("grapevine", "iroh", "grapevine-iroh", "iroh-grapevine", "grapevine-grapevine"),
                        default="grapevine")
    parser.add_argument("--relay", choices=("iroh", "tls", "plain", "node"), default="tls")
    parser.add_argument("--program", help="grapevine; default: that in $GRAPEVINE_BIN_DIR or $PATH")
    parser.add_argument("--iroh", help="the iroh peer; default: built from interop/rust-peers")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--kinds", default=",".join(KINDS), help="of which all pairs are measured")
    parser.add_argument("--delay", type=float, default=0.01, help="of each site, in seconds and one direction")
    parser.add_argument("--json", action="store_true", help="one object a line")
    options = parser.parse_args()
    if not options.program:
        options.program = f"{folder}/grapevine" if folder else shutil.which("grapevine")
    return options


def main():
    options = parsed()
    try:
        pair = pair_of(options)
        if not options.json:
            print_row(COLUMNS)
            print_row("---" for _ in COLUMNS)
        for kinds in itertools.product(options.kinds.split(","), repeat=2):
            row = summary(kinds, [measure(pair, kinds, options.delay) for _ in range(options.runs)])
            if options.json:
                print(json.dumps(row), flush=True)
            else:
                print_row(row[column] for column in COLUMNS)
    except (nat_lab.Unavailable, RuntimeError) as error:
        print(f"nat_pairs: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
