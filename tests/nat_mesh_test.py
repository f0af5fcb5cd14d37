#!/usr/bin/env python3
"""Nodes behind routers, as people run them: one flag on one gateway, and every node reaches every other; directly where
there is a path, through the gateway's relay where there is none."""

import contextlib
import itertools
import json
import signal
import subprocess
import sys

import cli_support as cli
import nat_lab
from nat_lab.nodes import DIRECT, RELAYED, Node, path_between

GRAPEVINE = cli.BIN / "grapevine"
SECONDS = 20


@contextlib.contextmanager
def mesh(lab, relay=True, **homes):
    """A gateway that serves a relay, and a node in each home, all of which know each other."""
    words = "--mesh", "mesh1", "--type"
    with contextlib.ExitStack() as stack:
        def start(host, *more):
            node = Node(GRAPEVINE, host, *words, *more).wait_ready()
            stack.callback(node.stop)
            return node
        gateway = start(lab.host("server"), "gateway", *(["--serve-relay"] if relay else []))
        sites = {name: lab.site(f"{name}-net", kind, delay=0.01) for name, kind in homes.items()}
        nodes = {name: start(site.host(name), "worker", "--seed", gateway.ticket) for name, site in sites.items()}
        everybody = {node.name for node in (gateway, *nodes.values())}
        for node in nodes.values():
            cli.wait_until(lambda node=node: known_to(node) == everybody, SECONDS, f"{node.name} knows everybody")
        yield gateway, nodes, sites


def known_to(node):
    answer = node.answer("ls")
    return answer and {row["name"] for row in answer["nodes"]}


def send(one, other):
    answer = one.answer("send", other.name, "hello", "--timeout", f"{10 * cli.SLOW}s")
    assert answer, f"{one.name} cannot send to {other.name}"


def path_between(one, other):
    """By which path one node says that it reaches another."""
    answer = one.answer("why", other.name)
    return next((path["remote"] for path in answer["paths"] if path["active"]), None)


def everybody_reaches_everybody(_):
    with nat_lab.Lab() as lab, mesh(lab, cone="port-restricted", other="port-restricted", hard="symmetric",
                                    mute="no-udp") as (_, nodes, _):
        for one, other in itertools.permutations(nodes.values(), 2):
            send(one, other)
        cli.wait_until(lambda: "relay" not in path_between(nodes["cone"], nodes["other"]), SECONDS, "a direct path is found")
        assert "relay http://" in path_between(nodes["cone"], nodes["mute"]), path_between(nodes["cone"], nodes["mute"])


def becomes_direct(one, other, seconds):
    """While data flows, because no port is guessed for an idle pair."""
    def is_direct():
        one.answer("send", other.name, "hello", "--timeout", "2s")
        return "relay" not in (path_between(one, other) or "relay")
    with contextlib.suppress(AssertionError):
        cli.wait_until(is_direct, seconds, "a direct path is found", look_ms=200)
        return True
    return False


def ports_are_guessed_through_a_router_that_draws_them(_):
    """One attempt in sixty misses all ports. Another address of a router allows the next attempt, and four in a row miss
    once in ten million."""
    with nat_lab.Lab() as lab, mesh(lab, easy="port-restricted", hard="symmetric") as (_, nodes, sites):
        easy, hard = nodes["easy"], nodes["hard"]
        send(hard, easy)
        for _ in range(4):
            if becomes_direct(easy, hard, SECONDS):
                break
            sites["easy"].renumber()
        assert becomes_direct(easy, hard, 1) and becomes_direct(hard, easy, 5), (path_between(easy, hard), path_between(hard, easy))
        send(easy, hard)
        for node, other in ((easy, hard), (hard, easy)):
            guesses = [path for path in node.answer("why", other.name)["paths"] if "guess" in path]
            assert [path["guess"] for path in guesses] == ["hit"], guesses


def ipv4_and_ipv6_meet_at_the_relay(_):
    with nat_lab.Lab() as lab, mesh(lab, old="port-restricted", modern="ipv6-only") as (_, nodes, _):
        send(nodes["old"], nodes["modern"])
        send(nodes["modern"], nodes["old"])
        assert "relay http://" in path_between(nodes["old"], nodes["modern"]), path_between(nodes["old"], nodes["modern"])


def a_silent_relay_cuts_nobody_off(_):
    with nat_lab.Lab() as lab, mesh(lab, one="symmetric", other="symmetric") as (gateway, nodes, _):
        spare = Node(GRAPEVINE, lab.host("spare"), "--mesh", "mesh1", "--type", "gateway", "--serve-relay", "--seed",
                     gateway.ticket).wait_ready()
        for node in nodes.values():
            def uses_both(node=node):  # A relay has a URL for each IP version.
                return all(any(is_relay(one, url) for url in relays_of(node)) for one in (gateway, spare))
            cli.wait_until(uses_both, SECONDS, f"{node.name} is reached by two relays")
            cli.wait_until(lambda node=node: len(known_to(node) or ()) == 4, SECONDS, f"{node.name} knows everybody")
        home = next(one for one in (gateway, spare) if is_relay(one, relays_of(nodes["other"])[0]))
        home.process.send_signal(signal.SIGSTOP)
        send(nodes["one"], nodes["other"])
        home.process.send_signal(signal.SIGCONT)
        spare.stop()


def a_relay_that_only_others_name_is_used(_):
    words = "--mesh", "mesh1", "--type"
    with nat_lab.Lab() as lab, contextlib.ExitStack() as stack:
        host = lab.host("relay")
        relay = host.popen([GRAPEVINE, "relay"], stdout=subprocess.PIPE)
        stack.callback(relay.wait)
        stack.callback(relay.kill)
        assert relay.stdout.readline()
        gateway = Node(GRAPEVINE, lab.host("server"), *words, "gateway", "--relay",
                       f"http://{host.address}:3340/").wait_ready()
        stack.callback(gateway.stop)
        mute = Node(GRAPEVINE, lab.site("mute-net", "no-udp").host("mute"), *words, "worker", "--seed",
                    gateway.ticket).wait_ready()
        stack.callback(mute.stop)
        cli.wait_until(lambda: known_to(mute) == {mute.name, gateway.name}, SECONDS, "they meet at the relay")
        send(mute, gateway)


def complaint(node, *words):
    """What a command says on standard error."""
    done = node.host.run([GRAPEVINE, *words, "--node", node.name], env=node.environment, capture_output=True, text=True)
    assert done.returncode != 0, (words, done.stdout)
    return done.stderr


def without_a_relay_the_cause_and_the_help_are_named(_):
    with nat_lab.Lab() as lab, mesh(lab, relay=False, one="symmetric", other="symmetric") as (gateway, nodes, _):
        one, other = nodes["one"], nodes["other"]
        for words in ("request", other.name, "hello", "--timeout", "3s"), ("request", "mesh1.worker.ffffff", "hello"):
            said = complaint(one, *words)
            assert ("--serve-relay" in said) == (other.name in words) and "mesh1.worker" in said, said
        told = one.answer("why", other.name)
        assert told["obstacle"] == "no_relay" and "no relay is known" in told["verdict"], told
        assert one.answer("why", gateway.name)["obstacle"] == "none"
        cli.wait_until(lambda: "no_relay" in [issue["code"] for issue in one.answer("status")["health"]["issues"]],
                       2 * SECONDS, "its health says so")
        other.stop()
        cli.wait_until(lambda: " left " in complaint(one, "request", other.name, "hello"), SECONDS, "it is known to have left")


def two_that_stay_on_the_relay_say_why(_):
    with nat_lab.Lab() as lab, mesh(lab, one="symmetric", other="symmetric") as (_, nodes, _):
        one, other = nodes["one"], nodes["other"]
        send(one, other)
        cli.wait_until(lambda: one.answer("why", other.name)["obstacle"] == "random_ports", SECONDS, "the cause is known")
        told = one.answer("why", other.name)
        assert "both routers are symmetric NATs" in told["verdict"], told
        relays = [row for row in told["addresses"] if row["addr"].startswith("http://")]
        assert relays and relays[0]["fate"] in ("in_use", "answered"), told


def a_node_at_home_prints_the_ticket_that_leads_there(_):
    with nat_lab.Lab() as lab, mesh(lab, home="port-restricted") as (gateway, nodes, _):
        later = json.loads(nodes["home"].process.stdout.readline())
        assert later["event"] == "ticket" and later["ticket"] != nodes["home"].ticket, later
        friend = Node(GRAPEVINE, lab.site("friend-net", "no-udp").host("friend"), "--mesh", "mesh1", "--type", "worker",
                      "--seed", later["ticket"]).wait_ready()
        cli.wait_until(lambda: len(known_to(friend) or ()) == 3, SECONDS, "it joins by that ticket")
        friend.stop()


def relays_of(node):
    return [addr for addr in digest_of(node)["addrs"] if addr.startswith("http://")]


def is_relay(gateway, url):
    return url.removeprefix("http://").rstrip("/") in digest_of(gateway)["addrs"]


def a_way_that_is_cut_is_replaced_and_comes_back(_):
    with nat_lab.Lab() as lab, mesh(lab, one="port-restricted", other="address-restricted") as (_, nodes, sites):
        one, other = nodes["one"], nodes["other"]
        send(one, other)
        cli.wait_until(lambda: "relay" not in path_between(one, other), SECONDS, "a direct path is found")
        sites["one"].renumber()
        send(one, other)
        send(other, one)
        cli.wait_until(lambda: "relay" not in path_between(one, other), 2 * SECONDS, "a direct path is found again")


def digest_of(node):
    return next(row for row in node.answer("ls")["nodes"] if row["name"] == node.name)


def assert_keep_relay(*nodes):
    """A node judges every 2 s whether it needs a relay, and says nothing if the answer stays the same."""
    before = {node: node.answer("status")["uptime_ms"] for node in nodes}
    for node in nodes:
        cli.wait_until(lambda node=node: node.answer("status")["uptime_ms"] >= before[node] + 15000, 2 * SECONDS,
                       f"{node.name} has judged it anew", look_ms=500)
        assert any(addr.startswith("http://") for addr in digest_of(node)["addrs"]), digest_of(node)


def nodes_of_one_home_keep_their_relay(_):
    with nat_lab.Lab() as lab, mesh(lab) as (gateway, _, _):
        home = lab.site("home", "port-restricted", delay=0.01)
        words = "--mesh", "mesh1", "--type", "worker", "--seed", gateway.ticket
        nodes = [Node(GRAPEVINE, home.host(f"pc{number}"), *words).wait_ready() for number in range(5)]
        for node in nodes:
            cli.wait_until(lambda node=node: len(known_to(node) or ()) == 6, SECONDS, f"{node.name} knows everybody")
        for one, other in itertools.permutations(nodes, 2):
            send(one, other)
        assert_keep_relay(*nodes)
        for node in nodes:
            node.stop()


def a_forwarded_port_does_not_cost_the_relay(_):
    with nat_lab.Lab() as lab, mesh(lab) as (gateway, _, _):
        home = lab.site("home", "linux")
        try:
            home.map_ports()
        except nat_lab.Unavailable as why:
            return print("left out:", why)
        desk = Node(GRAPEVINE, home.host("desk"), "--mesh", "mesh1", "--type", "worker", "--seed", gateway.ticket)
        desk.wait_ready()
        cli.wait_until(lambda: "port_mapping" in desk.answer("debug", "netcheck"), SECONDS, "a port is forwarded")
        assert_keep_relay(desk)
        desk.stop()


def forwards_ports(home):
    rules = home.router.run(["nft", "list", "chain", "inet", "filter", "prerouting_miniupnpd"], capture_output=True)
    return b"dnat" in rules.stdout


def a_node_that_leaves_gives_its_forwarded_port_back(_):
    with nat_lab.Lab() as lab, mesh(lab) as (gateway, _, _):
        home = lab.site("home", "linux")
        try:
            home.map_ports(natpmp="no")
        except nat_lab.Unavailable as why:
            return print("left out:", why)
        desk = Node(GRAPEVINE, home.host("desk"), "--mesh", "mesh1", "--type", "worker", "--seed", gateway.ticket)
        desk.wait_ready()
        cli.wait_until(lambda: forwards_ports(home), SECONDS, "a port is forwarded")
        desk.stop()
        cli.wait_until(lambda: not forwards_ports(home), SECONDS, "it is not any more")


def netcheck_tells_the_kind_of_nat(_):
    with nat_lab.Lab() as lab, mesh(lab, home="port-restricted", office="symmetric") as (gateway, nodes, sites):
        public = gateway.answer("debug", "netcheck")
        assert public["nat"] == "none", public
        send(nodes["home"], nodes["office"])
        home = nodes["home"].answer("debug", "netcheck")
        seen = {row["addr"].rpartition(":")[0] for row in home["seen"]}
        assert seen == {sites["home"].address}, home
        told = {addr.rpartition(":")[0] for addr in home["announced"]}
        assert {sites["home"].address, nodes["home"].host.address} <= told, home
        assert "no peer sees" not in home["port_mapping_why_not"], home
        assert [relay["state"] for relay in home["relays"] if relay["home"]] == ["connected"], home
        text = nodes["home"].host.run([GRAPEVINE, "debug", "netcheck"], env=nodes["home"].environment, capture_output=True,
                                      text=True).stdout
        assert len(text.splitlines()) == 9, text


if __name__ == "__main__":
    reason = nat_lab.why_not()
    if reason:
        print("skipped:", reason)
        sys.exit(77)
    sys.exit(cli.main([everybody_reaches_everybody, ports_are_guessed_through_a_router_that_draws_them,
                       a_way_that_is_cut_is_replaced_and_comes_back,
                       ipv4_and_ipv6_meet_at_the_relay, a_silent_relay_cuts_nobody_off,
                       a_relay_that_only_others_name_is_used,
                       nodes_of_one_home_keep_their_relay, a_forwarded_port_does_not_cost_the_relay,
                       a_node_that_leaves_gives_its_forwarded_port_back,
                       without_a_relay_the_cause_and_the_help_are_named, two_that_stay_on_the_relay_say_why,
                       a_node_at_home_prints_the_ticket_that_leads_there,
                       netcheck_tells_the_kind_of_nat]))
