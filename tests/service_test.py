#!/usr/bin/env python3
"""A node under a service manager: what it says on $NOTIFY_SOCKET, and when."""

import signal
import socket
import sys

import cli_support as cli


class Manager:
    """What systemd is to a service of Type=notify."""

    def __init__(self, home, **more):
        self.path = str(home / "notify")
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(self.path)
        self.heard = []
        self.env = dict(NOTIFY_SOCKET=self.path, **more)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def wait_for(self, words, seconds=30):
        """Reads until a message holds `words`; returns it."""
        while not self.heard or words not in self.heard[-1]:
            self.socket.settimeout(seconds * cli.SLOW)
            try:
                self.heard.append(self.socket.recv(4096).decode())
            except TimeoutError:
                raise AssertionError(f"'{words}' was not said; heard: {self.heard}") from None
        return self.heard[-1]

    def is_silent_for(self, seconds):
        self.socket.settimeout(seconds)
        try:
            self.heard.append(self.socket.recv(4096).decode())
            return False
        except TimeoutError:
            return True

    def has_said(self, words):
        return any(words in message for message in self.heard)


def node(home, name, *words, env=None):
    return cli.Program(home, "--mesh", "mesh1", "--bind", "127.0.0.1:0", "--data-dir", home / name, *words,
                       program="broker", env=env)


def the_first_of_a_mesh_is_ready_when_it_listens(home):
    with Manager(home) as manager, node(home, "a", env=manager.env) as first:
        assert "STATUS=healthy, alone" in manager.wait_for("READY=1")
        assert first.end() == 0
        manager.wait_for("STOPPING=1")


def ready_means_in_the_mesh(home):
    """Its seed is stopped at first: it listens, and yet is not ready."""
    with node(home, "a") as seed, Manager(home) as manager:
        ticket = seed.event("ready")["ticket"]
        seed.proc.send_signal(signal.SIGSTOP)
        with node(home, "b", "--seed", ticket, env=manager.env) as second:
            second.event("ready")
            manager.wait_for("STATUS=")
            assert not manager.has_said("READY=1"), manager.heard
            seed.proc.send_signal(signal.SIGCONT)
            assert "1 neighbour" in manager.wait_for("READY=1")
            assert second.end() == 0


def a_watchdog_hears_of_the_loop(home):
    """Signs of life come, also while nothing else happens, and stop while the process does."""
    with Manager(home, WATCHDOG_USEC="400000") as manager, node(home, "a", env=manager.env) as broker:
        for _ in range(5):
            manager.heard.clear()
            manager.wait_for("WATCHDOG=1")
        broker.proc.send_signal(signal.SIGSTOP)
        cli.wait_until(lambda: manager.is_silent_for(1), 30, "a stopped node gives no sign of life")
        broker.proc.send_signal(signal.SIGCONT)
        manager.wait_for("WATCHDOG=1")
        assert broker.end() == 0


def nonsense_is_a_warning(home):
    for env, words in (({"WATCHDOG_USEC": "1000000"}, "no usable NOTIFY_SOCKET"),
                       ({"NOTIFY_SOCKET": "nowhere"}, "neither an absolute path nor an abstract socket"),
                       ({"NOTIFY_SOCKET": str(home / "none"), "WATCHDOG_USEC": "often"}, "not a number of microseconds")):
        with node(home, "a", env=env) as broker:
            broker.event("ready")
            assert broker.end() == 0
            assert broker.says(words), (env, broker.errors())


if __name__ == "__main__":
    sys.exit(cli.main([the_first_of_a_mesh_is_ready_when_it_listens, ready_means_in_the_mesh,
                       a_watchdog_hears_of_the_loop, nonsense_is_a_warning]))
