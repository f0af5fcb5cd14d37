"""Hosts as network namespaces, for tests of nodes that reboot and move. The test itself is the network between them."""

import os
import subprocess
import sys
from pathlib import Path

import cli_support as cli

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "interop"))
import netns  # noqa: E402

SKIPPED = 77


def enter_or_skip():
    """Into a namespace of the test's own. Where that cannot be had, the whole test counts as skipped."""
    why = netns.enter()
    if why is None and subprocess.run(["ip", "link", "add", "net", "type", "bridge"], capture_output=True).returncode:
        why = "no right to make a bridge"
    if why is not None:
        print(f"skipped: no network namespace: {why}")
        sys.exit(SKIPPED)
    ip("link", "set", "net", "up")


def ip(*words, host=None):
    subprocess.run([*(host.inside if host else ()), "ip", *map(str, words)], check=True)


class Host:
    """A machine with an own home, an own loopback and one address, which has the default route. It is plugged into the
    test's bridge, or into the bridge "lan" of a `router`."""

    def __init__(self, home, name, address, router=None):
        self.router = router
        self.home = home / name
        self.cable = "to-" + name
        self.home.mkdir()
        self.address = address
        self.holder = subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        own = os.readlink("/proc/self/ns/net")
        cli.wait_until(lambda: os.readlink(f"/proc/{self.holder.pid}/ns/net") != own, 10, "a namespace for " + name)
        self.inside = ("nsenter", f"--net=/proc/{self.holder.pid}/ns/net")
        ip("link", "add", self.cable, "type", "veth", "peer", "name", "eth0", "netns", self.holder.pid, host=router)
        ip("link", "set", self.cable, "master", "lan" if router else "net", "up", host=router)
        ip("link", "set", "lo", "up", host=self)
        ip("link", "set", "eth0", "up", host=self)
        self.get_address(address)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        ip("link", "del", self.cable, host=self.router)  # The kernel takes its time to do that with the namespace.
        self.holder.stdin.close()
        self.holder.wait()

    def get_address(self, address):
        ip("address", "add", f"{address}/16", "dev", "eth0", host=self)
        ip("route", "replace", "default", "via", address.rsplit(".", 2)[0] + ".255.254", "dev", "eth0", host=self)
        self.address = address

    def lose_address(self):
        ip("address", "del", f"{self.address}/16", "dev", "eth0", host=self)

    def start(self, *words, **more):
        return cli.Program(self.home, *words, under=self.inside, **more)

    def grapevine(self, *words):
        return cli.run(self.home, *words)
