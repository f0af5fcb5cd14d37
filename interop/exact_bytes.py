"""What the engines rely on, under the same faults: a forwarded connection delivers a prefix of what was sent, and ends in
order only if that is all of it. So if an engine loses a write, this tells whether the forwarder may be to blame."""

import collections
import random
import socket
import threading

from harness import Failure
from sites import ROUTERS, Sites, pause

PORT, CLIENTS, PIECE = 7000, 12, 3000


def bytes_of(number):
    rng = random.Random(number)
    return rng.randbytes(PIECE * rng.choice((0, 1, 10, 100, 600)))


def exchange(sock, number, outcomes):
    """Both ends send the same bytes, slowly, and compare what comes."""
    expected, received = bytes_of(number), b""
    try:
        for at in range(0, len(expected), PIECE):
            sock.sendall(expected[at:at + PIECE])
            received += sock.recv(PIECE)
            pause(0.05)
        sock.shutdown(socket.SHUT_WR)
        while piece := sock.recv(1 << 16):
            received += piece
        outcomes.append("whole" if received == expected else "wrong")
    except OSError:
        outcomes.append("reset" if expected.startswith(received) else "wrong")


def serve(listener, outcomes):
    def take(sock):
        with sock:
            try:
                number = sock.recv(4, socket.MSG_WAITALL)
            except OSError:
                return
            exchange(sock, int.from_bytes(number, "big"), outcomes)
    while True:
        threading.Thread(target=take, args=[listener.accept()[0]], daemon=True).start()


def call(sites, rng, done, outcomes):
    while not done.is_set():
        (one, other), number = rng.sample(list(ROUTERS), 2), rng.getrandbits(32)
        with sites.at[one].entered():
            sock = socket.socket()
        with sock:
            try:
                sock.connect((f"127.0.1.{other}", PORT))
                sock.sendall(number.to_bytes(4, "big"))
                exchange(sock, number, outcomes)
            except OSError:
                outcomes.append("reset")
        pause(0.2)


def run(grapevine, seconds, seed, form):
    outcomes, done = [], threading.Event()
    with Sites(grapevine, bytes=PORT) as sites:
        for k in ROUTERS:
            with sites.at[k].entered():
                listener = socket.create_server((f"127.0.1.{k}", PORT))
            threading.Thread(target=serve, args=[listener, outcomes], daemon=True).start()
        clients = [threading.Thread(target=call, args=[sites, random.Random(seed + k), done, outcomes], daemon=True)
                   for k in range(CLIENTS)]
        for client in clients:
            client.start()
        faults = sites.hurt(seconds[form], seed)
        done.set()
        for client in clients:
            client.join(120)
        counts = collections.Counter(outcomes)
        if counts["wrong"] or not counts["whole"] or any(client.is_alive() for client in clients):
            raise Failure(f"{dict(counts)}; {sum(client.is_alive() for client in clients)} clients hang")
    return f"{counts['whole']} ends got all bytes and {counts['reset']} a reset after {faults} faults, none wrong bytes; seed {seed}"
