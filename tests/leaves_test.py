#!/usr/bin/env python3
"""Leaves as an operator meets them: the token, the lists, names, rights and removal. Real processes on loopback."""

import json
import shutil
import sys

import cli_support as cli
from join_support import LOOPBACK, Hosts, join_leaf, leaves_of, publish_after_changes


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
        with cli.Program(leaf.home, "sub", "farm/**", "--from", "start") as reader, \
                cli.Program(leaf.home, "sub", "farm/**", "--group", "g") as member:
            assert reader.line(30) == member.line(30) == "21.5"
            hub.say("remove", "well")
            cli.wait_until(lambda: "expelled" in leaf.issues(), 20, "the leaf says that it was removed")
            for each in reader, member:
                assert each.proc.wait(30 * cli.SLOW) == 5 and "was expelled" in each.errors(), each.errors()
        assert leaf.run("sub", "farm/**", "--from", "start")[:2] == (5, "21.5\n"), "its own events can still be read"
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


def a_leaf_that_knows_no_parent_is_not_the_first_of_its_mesh(home):
    with Hosts(home) as hosts:
        leaf = hosts.new().start("node", "--mesh", "farm", "--type", "sensor", "--leaf", *LOOPBACK)
        assert leaf.run("sub", "acme/**", "--until-caught-up")[0] == 3
        cli.wait_until(lambda: "knows no member" in leaf.issues().get("no_neighbor", ""), 30, "its health says so")


def members_come_in_pages(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        leaves = sorted(join_leaf(hosts, hub).id for _ in range(3))
        first = json.loads(hub.say("call", "members", "only=leaves", "limit=2"))
        rest = json.loads(hub.say("call", "members", "only=leaves", "limit=2", f"after={first['next']}"))
        assert [row["id"] for row in first["members"] + rest["members"]] == leaves and rest["next"] is None
        assert [row["id"] for row in json.loads(hub.say("call", "members", "only=full"))["members"]] == [hub.id]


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


def a_parent_without_room_refers_the_others_to_its_leaves(home):
    with Hosts(home) as hosts:
        full = hosts.init("farm", "--quota", "farm=64KiB")
        leaf = join_leaf(hosts, full)
        for number in range(5):
            leaf.say("pub", "farm/temp", f"{number} " + "x" * 30_000)
            cli.wait_until(lambda: len(full.say("sub", "farm/**", "--from", "start", "--until-caught-up").splitlines()) > number, 20, "it is read")
        assert "event_log" in full.issues()
        hosts.join(full, "keeper", "--keep", "**")
        leaf.say("pub", "farm/temp", "last", "--copies", "1", "--timeout", "30s")


def a_keeper_that_is_not_its_parent_follows_a_leafs_grants(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--no-keep")
        hosts.join(hub, "keeper", "--keep", "**", grants=("--keep", "**"))
        leaf = join_leaf(hosts, hub, "--publish", "acme/a")
        publish_after_changes(hub, leaf, ["acme/a", "acme/b", "beta/a", None, "acme/a"])


def a_new_keeper_finds_a_leaf_that_has_moved_to_a_parent_without_grants(home):
    """The parent advertises the tenant already, so its holdings stay the same when the leaf comes."""
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--no-keep")
        parent = hosts.join(hub, "gateway", grants=("--publish", "acme/old"))
        parent.say("pub", "acme/old", "own", "--copies", "0")
        hub.say("set", parent.name, "--no-topics")
        leaf = join_leaf(hosts, hub, "--publish", "acme/a")
        cli.wait_until(lambda: parent.id in leaf.known(), 20, "the leaf knows the other parent")
        leaf.program.end()
        keeper = hosts.join(hub, "keeper", "--keep", "**", grants=("--keep", "**"))
        keeper.run("groups")  # It returns when the keeper has found its mesh, and so has passed over the parent.
        hub.program.end()
        leaf.start("node")
        cli.wait_until(lambda: leaves_of(parent).get(leaf.id, {}).get("parent") == parent.name, 60, "the leaf has moved")
        leaf.say("pub", "acme/a", "kept", "--copies", "1", "--timeout", f"{20 * cli.SLOW}s")


if __name__ == "__main__":
    sys.exit(cli.main([a_leaf_is_listed_reached_changed_and_removed, what_a_leaf_cannot_be_is_refused_in_words, members_come_in_pages,
                       a_cloned_leaf_is_reported, a_parent_without_room_refers_the_others_to_its_leaves,
                       a_leaf_that_knows_no_parent_is_not_the_first_of_its_mesh,
                       a_keeper_that_is_not_its_parent_follows_a_leafs_grants, a_new_keeper_finds_a_leaf_that_has_moved_to_a_parent_without_grants]))
