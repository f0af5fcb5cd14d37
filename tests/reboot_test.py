#!/usr/bin/env python3
"""The commands of the tutorial bring the same mesh back: after kill -9 of everything, in another order, with a port taken
meanwhile, and on a machine that moved to another network. On hosts of their own, made of network namespaces."""

import contextlib
import json
import signal
import sys

import cli_support as cli
import hosts_support as hosts

BROKER = ("node", "--mesh", "mesh1", "--type", "broker")
GATEWAY = ("node", "--mesh", "mesh1", "--type", "gateway", "--seed")


def directory(host, node):
    """What a node says of its mesh: {id: addresses}."""
    code, out, _ = host.grapevine("ls", "--json", "--node", node["id"])
    return {row["id"]: row["addrs"] for row in json.loads(out)["nodes"]} if code == 0 else {}


def all_know_all(nodes, seconds=30):
    """`nodes` are pairs of a host and what its node said when it was ready."""
    ids = {node["id"] for _, node in nodes}
    cli.wait_until(lambda: all(set(directory(host, node)) == ids for host, node in nodes), seconds,
                   "everybody knows everybody: " + str([sorted(directory(*one)) for one in nodes]))


def port_of(node):
    return int(node["addrs"][0].rpartition(":")[2])


def start_all(stack, commands):
    """Starts each command on its host; the pairs that all_know_all wants, by the names of the hosts."""
    started = []
    for host, words in commands:
        program = stack.enter_context(host.start(*words))
        started.append((program, host, json.loads(program.line())))
    return started


def kill_all(started):
    for program, _, _ in started:
        program.end(signal.SIGKILL)


def three_hosts_reboot(home):
    """One node on each of three hosts, as the tutorial has it. All are killed; then they start in another order, and the
    first one's port is taken, so that no ticket leads anywhere."""
    with contextlib.ExitStack() as stack:
        one, two, three = (stack.enter_context(hosts.Host(home, f"h{n}", f"10.1.0.{n}")) for n in (1, 2, 3))
        first = start_all(stack, [(one, BROKER)])
        ticket = first[0][2]["ticket"]
        join = (*GATEWAY, ticket)
        before = first + start_all(stack, [(two, join), (three, join)])
        all_know_all([(host, node) for _, host, node in before])
        cli.wait_until(lambda: all(written(host, 2) for host in (one, two, three)), 10, "the peers are on disk")
        kill_all(before)

        after = start_all(stack, [(three, join), (one, BROKER), (two, join)])
        all_know_all([(host, node) for _, host, node in after])
        assert {n["id"]: n["ticket"] for _, _, n in before} == {n["id"]: n["ticket"] for _, _, n in after}, \
            "the tickets of before are good"
        kill_all(after)

        taker = stack.enter_context(one.start("node", "--mesh", "other", "--type", "x", "--bind",
                                              f"0.0.0.0:{port_of(before[0][2])}"))
        taker.line()
        last = start_all(stack, [(two, join), (one, BROKER), (three, join)])
        all_know_all([(host, node) for _, host, node in last])
        assert port_of(last[1][2]) != port_of(before[0][2])
        assert "is taken" in last[1][0].errors(), last[1][0].errors()


def written(host, peers):
    """Whether each node of the host has so many peers on disk."""
    files = list(host.home.glob(".local/state/grapevine/*/*/network"))
    return files and all(file.read_text().count("\nmember ") >= peers for file in files)


def laptop(stack, home):
    host = stack.enter_context(hosts.Host(home, "laptop", "10.1.0.2"))
    first = start_all(stack, [(host, BROKER)])
    join = (*GATEWAY, first[0][2]["ticket"])
    return host, join, first + start_all(stack, [(host, join), (host, join)])


def a_laptop_moves(home):
    """Three nodes of one machine, whose only address becomes another one."""
    with contextlib.ExitStack() as stack:
        host, _, started = laptop(stack, home)
        nodes = [(host, node) for _, host, node in started]
        all_know_all(nodes)
        alone = start_all(stack, [(host, ("node", "--mesh", "alone", "--type", "x"))])  # Nobody tells it anything.
        host.lose_address()
        host.get_address("10.2.0.2")

        def moved():
            known = [directory(host, node) for host, node in nodes]
            return all(len(one) == 3 and all(addrs and addrs[0].startswith("10.2.0.2:") for addrs in one.values())
                       for one in known)
        cli.wait_until(moved, 60, "everybody knows the new address of everybody")
        records = [host.home / "grapevine" / (node["id"] + ".json") for _, _, node in started + alone]
        cli.wait_until(lambda: all(json.loads(file.read_text())["addrs"][0].startswith("10.2.0.2:") for file in records),
                       10, "so does who asks this machine")


def a_laptop_is_opened_elsewhere(home):
    """The same, but it was off while it moved."""
    with contextlib.ExitStack() as stack:
        host, join, started = laptop(stack, home)
        all_know_all([(host, node) for _, host, node in started])
        cli.wait_until(lambda: written(host, 2), 10, "the peers are on disk")
        kill_all(started)
        host.lose_address()
        host.get_address("10.2.0.2")
        again = start_all(stack, [(host, BROKER), (host, join), (host, join)])
        all_know_all([(host, node) for _, host, node in again])


def files_that_cannot_be_used(home):
    """A damaged, foreign, huge or newer file costs a warning, and the node starts."""
    with hosts.Host(home, "h1", "10.1.0.1") as host:
        with host.start(*BROKER) as node:
            node.line()
        path = next(host.home.glob(".local/state/grapevine/mesh1/broker/network"))
        good = path.read_text()
        own = good.split("\n")[1]
        for text, words in ((good.replace("end\n", ""), "cut off"), ("x" * 300_000, "too long"), ("\0" * 4096, "is damaged"),
                            (good.replace("network 1", "network 9"), "version '9'"),
                            (good.replace(own, "node " + "ab" * 32), "belongs to node abababab"),
                            (good.replace("mesh1", "mesh7"), "members of mesh 'mesh7'")):
            path.write_text(text)
            with host.start(*BROKER) as node:
                node.line()
                assert node.says(words, str(path)), (words, node.errors())
                is_unreadable = "belongs to" not in words and "members of" not in words
                assert ("network_file" in host.grapevine("health")[1]) == is_unreadable, words
                assert node.end() == 0
            assert path.read_text().startswith("grapevine network 1\n" + own), "a good one takes its place"


if __name__ == "__main__":
    hosts.enter_or_skip()
    sys.exit(cli.main([three_hosts_reboot, a_laptop_moves, a_laptop_is_opened_elsewhere, files_that_cannot_be_used]))
