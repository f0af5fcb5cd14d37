#!/usr/bin/env python3
"""Leaves as an operator meets them: the token, the lists, names, rights and removal. Real processes on loopback."""

import json
import shutil
import sys

import cli_support as cli
from join_support import LOOPBACK, Hosts


def leaves_of(host):
    return {row["id"]: row for row in host.ask("ls", "--leaves")["leaves"]}


def join_leaf(hosts, hub, *invitation, words=()):
    leaf = hosts.new().start("join", hub.say("invite", "--type", "sensor", "--leaf", *invitation), *LOOPBACK, *words)
    cli.wait_until(lambda: leaf.id in leaves_of(hub), 20, "the leaf attaches")
    return leaf


def a_leaf_is_listed_reached_changed_and_removed(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        laptop = hosts.join(hub, "laptop", grants=("--observe",))
        leaf = join_leaf(hosts, hub, "--name", "pump")
        assert hub.known() == laptop.known() == {hub.id, laptop.id}
        cli.wait_until(lambda: leaf.id in leaves_of(laptop), 20, "any member lists the leaf")
        row = leaves_of(laptop)[leaf.id]
        assert (row["name"], row["host"], row["parent"]) == (leaf.name, "pump", hub.name), row
        assert leaf.name in laptop.say("ls", "--leaves")
        assert hub.members()[leaf.id]["state"] == "present" and hub.members()[leaf.id]["is_leaf"]

        laptop.say("debug", "ping", leaf.name, "--count", "1")
        for name in ("pump", leaf.name, "farm.sensor", leaf.id):
            assert laptop.say("request", name, "hello") == "hello", name
        assert leaf.say("request", "farm.laptop", "hello") == "hello"
        assert laptop.ask("status", "--node", "pump")["id"] == leaf.id
        assert laptop.members()[leaf.id]["state"] == "present"
        assert f"a leaf of {hub.name}" in laptop.say("why", "pump") and "a leaf of this node" in hub.say("why", "pump")

        leaf.say("pub", "farm/temp", "21.5", "--copies", "1")
        assert laptop.say("sub", "farm/**", "--from", "start", "--until-caught-up") == "21.5"
        for host in (hub, laptop, leaf):
            assert host.issues() == {}, host.issues()

        hub.say("set", "pump", "--name", "well")
        cli.wait_until(lambda: laptop.run("request", "well", "hello")[0] == 0, 20, "the new name leads to the leaf")
        hub.say("remove", "well")
        cli.wait_until(lambda: "expelled" in leaf.issues(), 20, "the leaf says that it was removed")
        assert leaves_of(hub) == {}
        assert hub.program.end() == 0
        cli.wait_until(lambda: "no_issuer" in laptop.issues(), 40, "a member misses the issuer")
        assert "no_issuer" not in leaf.issues(), "a node that was removed cannot know that"


def what_a_leaf_cannot_be_is_refused_in_words(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--max-leaves", "1")
        code, _, err = hub.run("invite", "--type", "gateway", "--leaf")
        assert code != 0 and "neither a hub nor a gateway" in err, err
        code, _, err = hosts.new().run("join", hub.say("invite", "--leaf"), "--keep", "**", *LOOPBACK)
        assert code != 0 and "leaf: cannot keep" in err, err
        join_leaf(hosts, hub)
        late = hosts.new().start("join", hub.say("invite", "--type", "sensor"), "--leaf", *LOOPBACK)
        cli.wait_until(lambda: "leaves_full" in hub.issues(), 20, "the hub says that it is full")
        assert json.loads(late.say("call", "leaves"))["is_complete"] is False


def a_leaf_that_sleeps_syncs_with_one_command(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        assert hosts.new().run("sync")[0] == 4
        leaf = join_leaf(hosts, hub)
        assert leaf.run("sync")[0] == 1  # Its node runs.
        leaf.program.end()
        for name in (leaf.name, "farm.sensor", leaf.id):
            cli.wait_until(lambda: "is admitted but away" in hub.run("request", name, "hello")[2], 20, f"{name} is called away")
        wake = ("sync", "--pub", "farm/temp", "--sub", "commands/**")
        hub.say("pub", "commands/pump", "on")
        assert leaf.say(*wake, stdin=b"1\n2\n") == "on"
        assert leaf.say(*wake) == ""
        hub.program.end()
        code, _, err = leaf.run(*wake, "--timeout", "1s", stdin=b"3\n")
        assert code == 124 and "no keeper has confirmed" in err, err
        code, _, err = leaf.run("sync", "--timeout", "1s")
        assert code == 124 and "no keeper has confirmed" in err, err
        hub.start("node")
        hub.say("pub", "commands/pump", "off")
        assert leaf.say("sync", "--sub", "commands/**") == "off"
        assert leaf.say("sync", "--sub", "commands/**", "--last") == "off"
        assert hub.say("sub", "farm/**", "--from", "start", "--until-caught-up").split() == ["1", "2", "3"]


def sync_says_when_nobody_keeps_a_topic(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--keep", "farm/temp")
        leaf = join_leaf(hosts, hub)
        leaf.program.end()
        for _ in range(2):
            leaf.say("sync", "--pub", "farm/temp", stdin=b"1\n")
        assert leaf.run("sync", "--pub", "farm/wind", "--timeout", "1s", stdin=b"2\n")[0] != 0
        code, _, err = leaf.run("sync", "--timeout", "2s")
        assert code == 124 and "the events of farm/wind" in err, (code, err)
        hub.say("set", leaf.id, "--publish", "other/**")
        for _ in range(2):
            assert leaf.run("sync", "--timeout", "2s")[0] == 124, "losing the grant confirms nothing"


def sync_follows_the_grants_that_changed_while_it_slept(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        leaf = join_leaf(hosts, hub, "--name", "silo")
        leaf.program.end()
        leaf.say("sync", "--pub", "farm/temp", stdin=b"1\n")
        for tenant in "abc":
            hub.say("set", "silo", "--publish", f"{tenant}/up", "--subscribe", f"{tenant}/down")
            hub.say("pub", f"{tenant}/down", "on")
            assert leaf.say("sync", "--pub", f"{tenant}/up", "--sub", f"{tenant}/down", stdin=b"2\n") == "on"
        assert leaf.run("sync", "--pub", "farm/temp", "--timeout", "1s", stdin=b"3\n")[0] == 5
        for _ in range(3):
            hub.say("set", "silo", "--publish", "c/up", "--subscribe", "c/**")
            assert leaf.say("sync", "--sub", "c/**", "--last") != ""
            hub.say("set", "silo", "--publish", "c/up", "--subscribe", "c/down")
            code, out, err = leaf.run("sync", "--sub", "c/**", "--last", "--timeout", "1s")
            assert code != 0 or out != "", "an empty answer is not a true one"


def sync_without_a_hub_takes_all_lines_and_tells_of_those_that_it_drops(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        leaf = join_leaf(hosts, hub)
        leaf.program.end()
        leaf.say("sync", "--pub", "farm/temp", stdin=b"x\n")
        hub.program.end()
        wake = "sync", "--pub", "farm/temp", "--timeout", f"{2 * cli.SLOW}s"
        assert leaf.run(*wake, stdin=b"x\n" * 100_000)[0] == 124
        hub.start("node")
        leaf.say("sync", "--timeout", "60s")
        assert len(hub.say("sub", "farm/**", "--from", "start", "--until-caught-up").split()) == 100_001
        hub.program.end()
        with (leaf.data_dir / "settings.toml").open("a") as settings:
            print('retention_size = "1MiB"', file=settings)
        code, _, err = leaf.run(*wake, stdin=(b"y" * 1000 + b"\n") * 3000)
        assert code == 1 and "dropped for room" in err, (code, err)


def members_come_in_pages(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        leaves = sorted(join_leaf(hosts, hub).id for _ in range(3))
        first = json.loads(hub.say("call", "members", "only=leaves", "limit=2"))
        rest = json.loads(hub.say("call", "members", "only=leaves", "limit=2", f"after={first['next']}"))
        assert [row["id"] for row in first["members"] + rest["members"]] == leaves and rest["next"] is None
        assert [row["id"] for row in json.loads(hub.say("call", "members", "only=full"))["members"]] == [hub.id]


def sleeping_leaves_outlast_the_hub_that_admitted_them(home):
    with Hosts(home) as hosts:
        authority = "--authority", home / "authority"
        first = hosts.init("farm", "--name", "first", "--authority-file", home / "authority")
        early = join_leaf(hosts, first)
        second = hosts.join(first, "hub", grants=("--hub", *authority))
        changed = join_leaf(hosts, first, "--name", "silo")
        for leaf in early, changed:
            cli.wait_until(lambda: second.id in leaf.known(), 20, "the leaf knows the second hub")
            leaf.program.end()
        first.say("set", "silo", "--publish", "farm/**", "--subscribe", "commands/**")
        cli.wait_until(lambda: early.id in (known := second.members()) and known.get(changed.id, {}).get("publish") == ["farm/**"],
                       30, "the second hub knows both")
        first.program.proc.kill()
        second.say("remove", "first", *authority, "--since", "now")
        for leaf in early, changed:
            leaf.say("sync", "--pub", "farm/temp", "--timeout", "30s", stdin=b"1\n")
        assert second.say("sub", "farm/**", "--from", "start", "--until-caught-up").split() == ["1", "1"]
        second.say("remove", "silo")
        assert changed.run("sync", "--pub", "farm/temp", "--timeout", "5s", stdin=b"2\n")[0] == 5


def a_cloned_leaf_is_reported(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        leaf, clone = join_leaf(hosts, hub, "--name", "pump"), hosts.new()
        for _ in range(2):
            leaf.program.end()
            leaf.start("node")
            cli.wait_until(lambda: leaf.id in leaves_of(hub), 20, "the leaf returns")
        assert hub.issues() == {}
        shutil.copytree(leaf.data_dir, clone.data_dir, ignore=shutil.ignore_patterns("*.sock", "node.json", "network"))
        clone.start("node")
        cli.wait_until(lambda: "(pump)" in hub.issues().get("leaf_cloned", ""), 60, "the hub names the cloned leaf")


def a_leaf_that_only_syncs_is_renewed(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--ticket-life", f"{8 * cli.SLOW}s")
        leaf = join_leaf(hosts, hub)
        leaf.program.end()
        ticket = leaf.data_dir / "ticket"
        first = ticket.read_bytes()
        cli.wait_until(lambda: leaf.run("sync")[0] == 0 and ticket.read_bytes() != first, 20, "the ticket is renewed", 500)


if __name__ == "__main__":
    sys.exit(cli.main([a_leaf_is_listed_reached_changed_and_removed, what_a_leaf_cannot_be_is_refused_in_words,
                       a_leaf_that_sleeps_syncs_with_one_command, a_leaf_that_only_syncs_is_renewed,
                       sync_says_when_nobody_keeps_a_topic, members_come_in_pages, a_cloned_leaf_is_reported,
                       sleeping_leaves_outlast_the_hub_that_admitted_them, sync_follows_the_grants_that_changed_while_it_slept,
                       sync_without_a_hub_takes_all_lines_and_tells_of_those_that_it_drops]))
