"""A stream between two nodes behind NATs, of which one sends and the other measures (stream_node.cpp), and what can
happen to it: for nat_streams.py and nat_stream_test.py."""

import contextlib
import json
import os
import select
import time

import nat_lab
from nat_lab.nodes import Node

WORDS = "--mesh", "mesh1"
KNOWN_SECONDS = 20
STREAM_SECONDS = 120  # Without any progress.
CUT_SECONDS = 4
LOOK_SECONDS = 0.05


class StreamNode(Node):
    def __init__(self, programs, host, *words):
        self.stream_program, self.buffer = programs / "tests_stream_node", b""
        super().__init__(programs / "grapevine", host, *WORDS, *words)

    def command(self):
        return [self.stream_program]

    def next_event(self, seconds=STREAM_SECONDS):
        """The next line about the stream that comes."""
        while b"\n" not in self.buffer:
            if not select.select([self.process.stdout], [], [], seconds)[0]:
                raise RuntimeError(f"{self.name} received nothing for {seconds} s")
            data = os.read(self.process.stdout.fileno(), 65536)
            if not data:
                raise RuntimeError(f"{self.name} has ended")
            self.buffer += data
        line, _, self.buffer = self.buffer.partition(b"\n")
        event = json.loads(line)
        return self.next_event(seconds) if event.get("event") == "ticket" else event  # A node behind a router has a later one.


def wait_until(condition, seconds, what):
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f"not within {seconds} s: {what}")
        time.sleep(LOOK_SECONDS)


class Streaming:
    """Gateways on the internet that serve relays, and two homes with a node each."""

    def __init__(self, lab, programs, kinds, relays=1, delay=0.01):
        self.lab, self.gateways = lab, []
        for number in range(relays):
            seeds = [word for gateway in self.gateways for word in ("--seed", gateway.ticket)]
            self.gateways.append(Node(programs / "grapevine", lab.host(f"server{number}"), *WORDS, "--type", "gateway",
                                      "--serve-relay", *seeds).wait_ready())
        self.homes = [lab.site(f"home{number}", kind, delay=delay) for number, kind in enumerate(kinds)]
        seeds = [word for gateway in self.gateways for word in ("--seed", gateway.ticket)]
        self.sender, self.receiver = (StreamNode(programs, home.host(f"pc{number}"), *seeds).wait_ready()
                                      for number, home in enumerate(self.homes))

    def connect(self, path):
        """Returns when the sender reaches the receiver by that path."""
        wait_until(lambda: self.sender.answer("request", self.receiver.name, "x", "--timeout", "1s") is not None or
                   self.path_between() is not None, KNOWN_SECONDS, "the nodes reach each other")
        wait_until(lambda: self.path_between() == path, KNOWN_SECONDS, f"the path is {path}")

    def path_between(self):
        answer = self.sender.answer("why", self.receiver.name) or {"paths": []}
        active = next((path["remote"] for path in answer["paths"] if path["active"]), None)
        return active and (nat_lab.nodes.RELAYED if "relay" in active else nat_lab.nodes.DIRECT)

    def send(self, size, rate, incident):
        """Sends a stream, and calls `incident(self)` when a quarter has arrived. The receiver's report."""
        asked = self.sender.ask("send", self.sender.name, f"{self.receiver.name} {size} {rate}", "--timeout", "20s")
        begun, happened = time.monotonic(), None
        while (event := self.receiver.next_event())["event"] != "received":
            if happened is None and event["bytes"] >= size / 4:
                happened = time.monotonic()
                incident(self)
        asked.communicate()
        return {**event, "seconds": time.monotonic() - begun, "happened": happened}

    def stop(self):
        for node in (self.sender, self.receiver, *self.gateways):
            node.stop()


def nothing(_):
    pass


def cut_way(streaming):
    """The direct path is cut for some seconds."""
    hosts = streaming.sender.host, streaming.receiver.host
    streaming.lab.cut(*hosts)
    time.sleep(CUT_SECONDS)
    streaming.lab.restore(*hosts)


def kill_relay(streaming):
    """The relay in use, or the only one, ends without a word."""
    streaming.gateways[0].process.kill()


def new_address(streaming):
    """The sender's host gets another address in its home."""
    streaming.sender.host.move(streaming.homes[0])


def new_network(streaming):
    """The sender's host moves to another home."""
    streaming.sender.host.move(streaming.lab.site("cafe", streaming.homes[0].kind, delay=0.01))


def new_router_address(streaming):
    """The sender's router gets another public address, and forgets its mappings."""
    streaming.homes[0].renumber()


@contextlib.contextmanager
def streaming(programs, kinds, path, relays=1):
    with nat_lab.Lab() as lab:
        pair = Streaming(lab, programs, kinds, relays)
        pair.connect(path)
        yield pair
        pair.stop()
