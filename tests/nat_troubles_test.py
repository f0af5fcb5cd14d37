#!/usr/bin/env python3
"""Paths and relays that work only in part, and faults of the node's own machine. Siblings of nat_networks_test.py."""

import subprocess
import sys

import cli_support as cli
import nat_lab
from nat_lab.nodes import Node
from nat_networks_test import SECONDS, expect_all_through, path_between
from reach_support import GRAPEVINE, RELAY_URL, Network


def shell(host, line):
    done = host.run(["sh", "-ec", line], capture_output=True)
    assert done.returncode == 0, done.stderr


def drop(host, hook, match):
    shell(host, f"nft 'add table inet f; add chain inet f c {{ type filter hook {hook} priority 0; }}; "
                f"add rule inet f c {match} drop'")


def expect_issue(node, code, words):
    cli.wait_until(lambda: any(issue.startswith(code) and words in issue for issue in node.issues()), SECONDS,
                   f"{code} says '{words}'", 200)


def the_only_relay_that_both_reach_is_in_no_ticket(_):
    with nat_lab.Lab() as lab:
        words = []
        for name, port, delay in ("near", 3340, 0), ("next", 3340, 0), ("far", 443, 0.03):
            host = lab.host(name, delay=delay)
            assert host.popen([GRAPEVINE, "relay", "--listen", f"0.0.0.0:{port}"], stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL).stdout.readline()
            words += ["--relay", f"http://{host.address}:{port}/"]
        seed = Node(GRAPEVINE, lab.host("seed"), "--mesh", "mesh1", "--type", "a", *words).wait_ready()
        node = Node(GRAPEVINE, lab.site("office", "https-only").host("desk"), "--mesh", "mesh1", "--type", "b", "--seed",
                    seed.ticket, *words).wait_ready()
        cli.wait_until(lambda: node.answer("request", seed.name, "hello"), SECONDS, "it joins", 200)


def the_relay_of_a_seeds_ticket_is_an_issue_while_the_node_cannot_join(_):
    with nat_lab.Lab() as lab:
        network = Network(lab, router_a="no-udp", relay="apart")
        a = network.nodes["a"]
        a.stop()
        drop(network.hosts["a"], "output", "tcp dport 3340")
        expect_issue(type(a)(network.hosts["a"], network.hosts_file, True, *a.words), "relay_unreachable", RELAY_URL)


def a_slow_direct_path_is_left_for_a_fast_relay(_):
    with nat_lab.Lab() as lab:
        network = Network(lab, relay="gateway")
        a, b = network.nodes["a"], network.nodes["b"]
        expect_all_through(network)
        cli.wait_until(lambda: "relay" not in path_between(a, b), SECONDS, "a direct path is found", 500)
        shell(network.hosts["a"], "tc qdisc add dev eth0 root handle 1: htb; "
              "tc class add dev eth0 parent 1: classid 1:2 htb rate 32kbit; "
              f"tc filter add dev eth0 parent 1: protocol ip u32 match ip dst {network.hosts['b'].address} flowid 1:2")

        def keeps_off_it():  # There, a request would take 15 s.
            sent = a.run("request", b.name, "-", "--timeout", "14s", stdin=b"0" * 60_000)
            return sent.returncode == 0 and b"failed repeatedly" in a.run("why", b.name).stdout
        cli.wait_until(keeps_off_it, 3 * SECONDS, "it stays with the relay", 500)


def a_relay_is_used_though_large_segments_are_lost_on_the_way(_):
    with nat_lab.Lab() as lab:
        network = Network(lab, router_a="no-udp", relay="gateway")
        expect_all_through(network)
        drop(network.hosts["gateway"], "input", f"ip saddr {network.sites['a'].address} meta length gt 1300")
        assert network.gets_through("a", "b", 2 * SECONDS), network.said("a", "b")


def a_machine_that_refuses_to_send_is_named(_):
    with nat_lab.Lab() as lab:
        network = Network(lab)
        expect_all_through(network)
        drop(network.hosts["a"], "output", "meta l4proto udp")
        a = network.nodes["a"]
        expect_issue(a, "cannot_send", "not permitted")
        assert a.run("health").returncode != 0
        shell(network.hosts["a"], "nft flush ruleset")
        cli.wait_until(lambda: not a.issues(), SECONDS, "it is over", 200)


if __name__ == "__main__":
    if reason := nat_lab.why_not():
        print("skipped:", reason)
        sys.exit(77)
    sys.exit(cli.main([the_only_relay_that_both_reach_is_in_no_ticket,
                       the_relay_of_a_seeds_ticket_is_an_issue_while_the_node_cannot_join,
                       a_slow_direct_path_is_left_for_a_fast_relay,
                       a_relay_is_used_though_large_segments_are_lost_on_the_way,
                       a_machine_that_refuses_to_send_is_named]))
