#!/usr/bin/env python3
"""Networks that users have reported, in which two features meet. tests/reach_lab.py has all pairs of features."""

import json
import sys

import cli_support as cli
import nat_lab
from nat_lab.nodes import Node
from reach_support import GRAPEVINE, Network, pause

SECONDS = 30


def expect_all_through(network):
    """One direction after the other: the second would open the routers for the first."""
    for one, other in "ab", "ba":
        assert network.gets_through(one, other, SECONDS * cli.SLOW), network.said(one, other)


def path_between(one, other):
    """The active path, after a message that keeps the two connected."""
    one.run("send", other.name, "0")
    return next((path["remote"] for path in one.answer("why", other.name).get("paths", ()) if path["active"]), "relay")


def a_whole_mesh_behind_one_router_is_reached(_):
    with nat_lab.Lab() as lab:
        expect_all_through(Network(lab, meshes="two", router_b="linux", gateway="inside", relay="first-gateway"))


def a_node_without_udp_joins_a_closed_mesh_and_reaches_a_public_node_of_another(_):
    with nat_lab.Lab() as lab:
        network = Network(lab, access="closed", meshes="two", router_a="no-udp", relay="first-gateway")
        expect_all_through(network)
        url = f"http://{network.hosts['first'].address}:4003/"
        stranger = Node(GRAPEVINE, lab.host("stranger"), "--mesh", "mesh1", "--type", "a", "--relay", url).wait_ready()
        cli.wait_until(lambda: "not admitted" in json.dumps(stranger.answer("debug", "netcheck")), SECONDS, "it is refused", 200)
        cli.wait_until(lambda: f"{stranger.id[:10]} connects to the relay" in network.nodes["first"].log.read_text(),
                       SECONDS, "the relay logs it", 200)


def a_relay_behind_a_mapped_address_announces_the_public_one(_):
    with nat_lab.Lab() as lab:
        expect_all_through(Network(lab, router_a="symmetric", router_b="symmetric", gateway="cloud", relay="gateway",
                                   seed="address"))


def a_path_that_drops_large_packets_is_not_used(_):
    with nat_lab.Lab() as lab:
        network = Network(lab, router_a="home", relay="gateway", mtu="narrow")
        expect_all_through(network)
        assert "1,200 bytes" in network.said("a", "b"), network.said("a", "b")


def a_sender_on_a_thin_uplink_stays_a_member(_):
    """It was always thin, or has become so between two transfers. During one, nothing helps (docs/limits.md)."""
    for at_first, idle_seconds in ("thin", 0), ("fast", 1):
        with nat_lab.Lab() as lab:
            network = Network(lab, router_a="home", uplink=at_first)
            expect_all_through(network)
            network.edges["a"].set_link(uplink=8000)
            pause(idle_seconds)
            assert network.gets_through("a", "b", SECONDS), network.said("a", "b")
            story = network.nodes["gateway"].answer("why", network.nodes["a"].name)["events"]
            assert all(event["kind"] != "died" for event in story), story


def two_routers_that_only_masquerade_go_direct(_):
    with nat_lab.Lab() as lab:
        network = Network(lab, router_a="linux", router_b="linux", relay="gateway")
        a, b = network.nodes["a"], network.nodes["b"]
        expect_all_through(network)
        cli.wait_until(lambda: "relay" not in path_between(a, b) + path_between(b, a), SECONDS, "a direct path is found", 500)


def a_host_sends_from_the_address_that_it_advertises(_):
    with nat_lab.Lab() as lab:
        gateway = Node(GRAPEVINE, lab.host("server"), "--mesh", "mesh1", "--type", "gateway").wait_ready()
        office = lab.site("office", "firewall")
        host = office.host("two", address="203.0.113.200")
        # The kernel prefers an address at which the lab delivers nothing.
        for words in "address add 203.0.113.201/32 dev eth0", "route change default dev eth0 src 203.0.113.201":
            assert host.run(["ip", *words.split()]).returncode == 0
        node = Node(GRAPEVINE, host, "--mesh", "mesh1", "--type", "worker", "--advertise", "203.0.113.200", "--seed",
                    gateway.ticket).wait_ready()
        cli.wait_until(lambda: gateway.answer("request", node.name, "hello"), SECONDS, "it is reached", 200)


def a_device_that_drops_large_packets_makes_nothing_spin(_):
    """The kernel says ENOBUFS when the other end of a veth pair has a smaller MTU, but only to a socket with an error queue."""
    with nat_lab.Lab() as lab:
        one, other = lab.host("one"), lab.host("other")
        peer = other.inside[1].removeprefix("--net=")
        assert one.run(f"ip link add v0 type veth peer name v0 mtu 1400 netns {peer}".split()).returncode == 0
        for host, number in (one, 1), (other, 2):
            assert host.run(["sh", "-c", f"ip address add 10.9.0.{number}/24 dev v0 && ip link set v0 up"]).returncode == 0
        first = Node(GRAPEVINE, one, "--mesh", "mesh1", "--type", "a", "--bind", "10.9.0.1:0").wait_ready()
        second = Node(GRAPEVINE, other, "--mesh", "mesh1", "--type", "b", "--bind", "10.9.0.2:0", "--seed",
                      first.ticket).wait_ready()
        cli.wait_until(lambda: first.answer("request", second.name, "0" * 60_000), SECONDS, "it is answered", 200)
        figures = first.answer("status")["counters"]
        assert figures["udp.gso_batches_deferred"] == 0, figures
        assert figures["udp.dropped_queue"] > 0 or figures["udp.sockets_with_error_queue"] == 0, figures


def messages_that_fail_between_meshes_are_an_issue(_):
    with nat_lab.Lab() as lab:
        network = Network(lab, meshes="two", gateway="inside", change="b-blocks-udp")
        expect_all_through(network)
        network.change()
        a, b = network.nodes["a"], network.nodes["b"]

        def is_named():
            a.run("send", b.name, "0", "--timeout", "2s")
            return any(issue.startswith("delivery_failing") and "firewall" in issue for issue in a.issues())
        cli.wait_until(is_named, SECONDS, "the sender names the cause")
        cli.wait_until(lambda: "fabric_cut_off" in str(network.nodes["gateway"].issues()), SECONDS, "and the gateway", 200)


if __name__ == "__main__":
    if reason := nat_lab.why_not():
        print("skipped:", reason)
        sys.exit(77)
    sys.exit(cli.main([a_whole_mesh_behind_one_router_is_reached,
                       a_node_without_udp_joins_a_closed_mesh_and_reaches_a_public_node_of_another,
                       a_relay_behind_a_mapped_address_announces_the_public_one,
                       a_path_that_drops_large_packets_is_not_used, a_sender_on_a_thin_uplink_stays_a_member,
                       two_routers_that_only_masquerade_go_direct, a_host_sends_from_the_address_that_it_advertises,
                       a_device_that_drops_large_packets_makes_nothing_spin,
                       messages_that_fail_between_meshes_are_an_issue]))
