"""Hosts behind routers that the kernel's own NAT runs, for more nodes than the NAT laboratory carries. The caller has
entered a network namespace of its own (hosts_support.enter_or_skip), whose bridge stands for the internet."""

import contextlib
import json
import subprocess

import cli_support as cli
from hosts_support import Host

NETWORKS = ("public", "home", "symmetric", "no-udp")
ROUTER = """table ip router {{
    chain out {{ type nat hook postrouting priority srcnat; oif eth0 masquerade {ports}; }}
    chain own {{ type filter hook input priority filter; iif eth0 ct state new drop; }}
    chain through {{ type filter hook forward priority filter; iif eth0 ct state new drop; {udp} }}
}}"""


class Internet(contextlib.ExitStack):
    """Its hosts and their nodes end with it."""

    def __init__(self, home):
        super().__init__()
        self.home, self.count = home, 0

    def public(self):
        self.count += 1
        return self.enter_context(Host(self.home, f"h{self.count}", f"198.18.{self.count % 250}.{1 + self.count // 250}"))

    def router(self, network):
        router = self.public()
        rules = ROUTER.format(ports="fully-random" if network == "symmetric" else "",
                              udp="meta l4proto udp drop;" if network == "no-udp" else "")
        subprocess.run([*router.inside, "sh", "-ec", "ip link add lan up type bridge; ip address add 10.0.255.254/16 dev lan;"
                        "sysctl -q net.ipv4.ip_forward=1; nft -f -"], input=rules, text=True, check=True)
        return router

    def behind(self, router):
        self.count += 1
        return self.enter_context(Host(self.home, f"h{self.count}", f"10.0.{self.count // 250}.{1 + self.count % 250}", router))

    def host(self, network):
        return self.public() if network == "public" else self.behind(self.router(network))

    def start(self, host, *words):
        """Runs a node on the host, and returns its line `ready`."""
        host.node = self.enter_context(host.start(*words))
        return host.node.event("ready", 30)

    def closed_mesh(self, hosts):
        """Makes a mesh on a new public host, and lets these join it. Returns the hub's host."""
        hub = self.public()
        self.start(hub, "init", "farm")
        token = answer(hub, "invite", "--type", "sensor", "--uses", len(hosts))["token"]
        for host in hosts:
            self.start(host, "join", token)
        cli.wait_until(lambda: all(answer(host, "status")["directory_size"] == len(hosts) + 1 for host in [hub, *hosts]), 120,
                       "all know each other", look_ms=1000)
        return hub


def answer(host, *words):
    return json.loads(host.grapevine(*words, "--json")[1])
