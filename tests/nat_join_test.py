#!/usr/bin/env python3
"""Three hosts behind three routers, one without UDP, join one closed mesh with one command each, and are there again
after a reboot. The program is that of the Debian package: unpacked from this build, or as $GRAPEVINE_INSTALLED names it,
which interop/release.py has installed in a bare Debian."""

import itertools
import os
import shutil
import subprocess
import sys

import cli_support as cli
import nat_lab
from nat_lab.nodes import Node

SECONDS = 40
PORT = 7421


class Command(Node):
    """A node that any command starts."""

    def command(self):
        return [self.program]


def packaged(home):
    if installed := os.environ.get("GRAPEVINE_INSTALLED"):
        return installed
    if not (cli.BIN.parent / "CPackConfig.cmake").exists() or not shutil.which("dpkg-deb"):
        return cli.BIN / "grapevine"
    subprocess.run(["cpack", "-G", "DEB", "-B", home], cwd=cli.BIN.parent, stdout=subprocess.DEVNULL, check=True)
    subprocess.run(["dpkg-deb", "-x", next(home.glob("grapevine_*.deb")), home / "root"], check=True)
    return home / "root/usr/bin/grapevine"


def all_reach_each_other(nodes):
    everybody = {node.name for node in nodes}
    for node in nodes:
        cli.wait_until(lambda node=node: {row["name"] for row in (node.answer("ls") or {"nodes": []})["nodes"]} == everybody,
                       SECONDS, f"{node.name} knows everybody", look_ms=200)
    for one, other in itertools.permutations(nodes, 2):
        assert one.answer("send", other.name, "hello", "--timeout", f"{15 * cli.SLOW}s"), f"{one.name} cannot send to {other.name}"


def join(program, issuer, host):
    return Command(program, host, "join", issuer.answer("invite", "--type", host.name)["token"]).wait_ready()


def reboot(program, nodes, sites):
    """All lose their power, and their routers forget them. The first node comes back last."""
    for node in nodes:
        node.process.kill()
        node.stop()
    for site in sites:
        site.forget_mappings()
    again = [Command(program, node.host, "node").wait_ready() for node in reversed(nodes)]
    assert {node.name for node in again} == {node.name for node in nodes}
    all_reach_each_other(again)


def the_first_router_forwards_a_port(program):
    with nat_lab.Lab() as lab:
        sites = [lab.site(f"net-{kind}", kind, delay=0.01) for kind in ("port-restricted", "symmetric", "no-udp")]
        first, *others = (site.host(name) for site, name in zip(sites, ("first", "db", "laptop")))
        for protocol in ("udp", "tcp"):
            sites[0].forward(first, PORT, protocol)
        hub = Command(program, first, "init", "home", "--bind", f"0.0.0.0:{PORT}", "--advertise", sites[0].address).wait_ready()
        nodes = [hub, *(join(program, hub, host) for host in others)]
        all_reach_each_other(nodes)
        reboot(program, nodes, sites)


def a_server_is_first_and_the_issuer_is_at_home(program):
    """The host without UDP reaches that issuer only through the relay of a member that knows nothing of its token."""
    with nat_lab.Lab() as lab:
        sites = [lab.site(f"net-{kind}", kind, delay=0.01) for kind in ("port-restricted", "symmetric", "no-udp")]
        desk, db, laptop = (site.host(name) for site, name in zip(sites, ("desk", "db", "laptop")))
        server = lab.host("server")
        hub = Command(program, server, "init", "home", "--authority-file", server.home / "authority").wait_ready()
        nodes = [hub, join(program, hub, desk), join(program, hub, db)]
        all_reach_each_other(nodes)
        assert nodes[2].answer("mesh", "delegate", "--authority", server.home / "authority")
        nodes.append(join(program, nodes[2], laptop))
        all_reach_each_other(nodes)
        reboot(program, nodes, sites)


def three_hosts_behind_three_routers(home):
    program = packaged(home)
    the_first_router_forwards_a_port(program)
    a_server_is_first_and_the_issuer_is_at_home(program)


if __name__ == "__main__":
    if reason := nat_lab.why_not():
        print("skipped:", reason)
        sys.exit(77)
    sys.exit(cli.main([three_hosts_behind_three_routers]))
