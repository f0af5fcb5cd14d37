"""Clients of the control socket that publish and subscribe, and a checker of what they were told."""

import collections
import contextlib
import json
import socket
import struct
import threading

RETRY_S = 0.2


def frame(data):
    return struct.pack(">I", len(data)) + data


@contextlib.contextmanager
def session(data_dir, request):
    """The socket, and a file that reads it, after the answer to the request."""
    with socket.socket(socket.AF_UNIX) as line:
        line.connect(str(data_dir / "control.sock"))
        line.sendall(json.dumps(request).encode() + b"\n")
        with line.makefile("rb") as answers:
            if not next_line(answers).get("ok"):
                raise ConnectionError("refused")
            yield line, answers


def next_line(answers):
    text = answers.readline()
    if not text.endswith(b"\n"):
        raise ConnectionError("the node has gone")
    return json.loads(text)


class Client(threading.Thread):
    """Calls attend() until it is stopped, and again whenever its node has gone."""

    def __init__(self, data_dir):
        super().__init__(daemon=True)
        self.data_dir, self.stopped = data_dir, threading.Event()

    def run(self):
        while not self.stopped.is_set():
            with contextlib.suppress(OSError):
                self.attend()
            self.stopped.wait(RETRY_S)


class Publisher(Client):
    """Publishes "NAME NUMBER PADDING" in bursts. A number is used once, whatever becomes of it."""

    def __init__(self, data_dir, name, topic, burst=5, pause_s=0.25, copies=0):
        super().__init__(data_dir)
        self.name, self.topic, self.burst, self.pause_s, self.copies = name, topic, burst, pause_s, copies
        self.made, self.acknowledged = 0, []

    def attend(self):
        with session(self.data_dir, {"op": "pub", "topic": self.topic, "copies": self.copies}) as (line, answers):
            first, stored = self.made, 0
            while not self.stopped.wait(self.pause_s):
                numbers = range(self.made, self.made + self.burst)
                self.made += self.burst
                line.sendall(b"".join(frame(payload_of(self.name, number)) for number in numbers))
                while first + stored < self.made:
                    answer = next_line(answers)
                    if "error" in answer:
                        return
                    self.acknowledged += range(first + stored, first + answer["stored"])
                    stored = answer["stored"]


def payload_of(name, number):
    return f"{name} {number} ".encode() + b"." * (number * 7919 % 1000)


class Subscriber(Client):
    """Keeps what it has received together with the cursor, as an application does that wants each event once."""

    def __init__(self, data_dir, name, pattern):
        super().__init__(data_dir)
        self.name, self.pattern, self.cursor = name, pattern, ""
        self.events, self.gaps = [], []

    def attend(self):
        request = {"op": "sub", "pattern": self.pattern, "from": "start", "cursor": True}
        with session(self.data_dir, request) as (line, answers):
            line.sendall(frame(self.cursor.encode()))
            events, gaps = [], []
            while not self.stopped.is_set():
                told = next_line(answers)
                if told.get("event") == "message":
                    events.append((told["publisher"], told["epoch"], told["offset"], answers.read(told["bytes"] + 1)[:-1]))
                elif told.get("event") == "gap":
                    gaps.append(told)
                elif told.get("event") == "cursor":
                    self.events += events
                    self.gaps += gaps
                    self.cursor, events, gaps = told["cursor"], [], []


def findings(publishers, subscribers):
    """What is wrong, in a history in which no disk was lost and nothing has expired: there, no gap excuses a loss."""
    found, named = [], {}
    for subscriber in subscribers:
        numbers = collections.defaultdict(list)
        for *position, payload in list(subscriber.events):
            name, number, _ = payload.decode().split(" ")
            numbers[name].append(int(number))
            if payload != payload_of(name, int(number)) or named.setdefault(tuple(position), payload) != payload:
                found.append(f"{subscriber.name}: {position} is not what was published there")
        for publisher in publishers:
            got = numbers[publisher.name]
            if any(later <= earlier for earlier, later in zip(got, got[1:])):
                found.append(f"{subscriber.name}: events of {publisher.name} come twice or out of order")
            if lost := sorted(set(publisher.acknowledged) - set(got)):
                found.append(f"{subscriber.name}: lacks {len(lost)} events of {publisher.name}, such as {lost[:3]}")
    return found
