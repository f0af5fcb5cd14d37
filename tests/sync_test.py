#!/usr/bin/env python3
"""Devices that sleep: what `grapevine sync` hands over, and what its exit codes mean. Real processes on loopback."""

import shutil
import subprocess
import sys
import time

import cli_support as cli
from join_support import Hosts, join_leaf


def sleeper(hosts, hub, *words):
    leaf = join_leaf(hosts, hub, "--name", "silo", words=words)
    leaf.program.end()
    return leaf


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
        code, _, err = leaf.run("sync", "--timeout", "1s")
        assert code == 124 and "none of them is new" in err, err
        code, _, err = leaf.run(*wake, "--timeout", "1s", stdin=b"3\n")
        assert code == 124 and "no keeper has confirmed 1 events" in err, err
        code, _, err = leaf.run("sync", "--timeout", "1s")
        assert code == 124 and "no keeper has confirmed 1 events" in err, err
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
        topics = (leaf.data_dir / "sync.topics").read_text()
        assert leaf.run("sync", "--pub", "fram/temp", "--timeout", "1s", stdin=b"3\n")[0] == 124
        (leaf.data_dir / "sync.topics").write_text("")
        leaf.say("sync")
        (leaf.data_dir / "sync.topics").write_text(topics)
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


def sync_tells_of_a_backlog_that_its_hub_cannot_retain(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--retention-size", "100KiB")
        leaf = join_leaf(hosts, hub, "--name", "silo")
        leaf.program.end()
        hub.program.end()
        assert leaf.run("sync", "--pub", "farm/temp", "--timeout", f"{2 * cli.SLOW}s", stdin=(b"y" * 1000 + b"\n") * 1000)[0] == 124
        hub.start("node")
        code, _, err = leaf.run("sync", "--timeout", "30s")
        assert code == 1 and "had expired on the keeper" in err, (code, err)
        leaf.say("sync", "--pub", "farm/temp", stdin=b"1\n")
        assert hub.ask("purge", "--publisher", "silo")["events"] > 0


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


def a_leaf_that_slept_while_its_hub_was_replaced_is_named_and_needs_a_seed(home):
    with Hosts(home) as hosts:
        authority = "--authority", home / "authority"
        first = hosts.init("farm", "--name", "first", "--authority-file", home / "authority")
        leaf = sleeper(hosts, first)
        asleep_at = int(time.time())
        cli.wait_until(lambda: int(time.time()) > asleep_at, 5, "the next second begins")
        second = hosts.join(first, "hub", grants=("--hub", *authority))
        cli.wait_until(lambda: leaf.id in second.members(), 30, "the second hub knows the leaf")
        first.program.end()
        code, _, err = second.run("remove", "first", *authority, "--since", "now")
        assert code == 0 and "1 members" in err and "(silo)" in err and "--seed" in err, (code, err)
        leaf.start("node", "--seed", second.ask("status")["ticket"])
        cli.wait_until(lambda: second.id in leaf.known(), 30, "the leaf knows the second hub")
        leaf.program.end()
        leaf.say("sync", "--pub", "farm/temp", "--timeout", "30s", stdin=b"1\n")


def a_leaf_that_only_syncs_is_renewed(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--ticket-life", f"{8 * cli.SLOW}s")
        leaf = join_leaf(hosts, hub)
        leaf.program.end()
        ticket = leaf.data_dir / "ticket"
        first = ticket.read_bytes()
        cli.wait_until(lambda: leaf.run("sync")[0] == 0 and ticket.read_bytes() != first, 20, "the ticket is renewed", 500)


def sync_tells_once_of_withdrawn_events_that_are_gone(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        leaf = sleeper(hosts, hub, "--retention-size", "100KiB")
        wake = "sync", "--timeout", f"{cli.SLOW}s"

        def withdraw():
            hub.program.end()
            assert leaf.run(*wake, "--pub", "farm/a", stdin=b"1\n")[0] == 124
            hub.start("node")
            hub.say("set", "silo", "--publish", "farm/b", "--subscribe", "commands/**")
            hub.say("pub", "commands/pump", "on")
            code, out, err = leaf.run(*wake, "--sub", "commands/**")
            assert (code, out) == (124, "on\n") and "the events of farm/a" in err, (code, out, err)
        withdraw()
        runs = [leaf.run(*wake, "--pub", "farm/b", stdin=b"x" * 40_000) for _ in range(5)]
        assert [code for code, _, _ in runs if code != 124][:2] == [1, 0], runs
        assert any("events of farm/a may be lost" in err for _, _, err in runs), runs
        hub.say("set", "silo", "--publish", "farm/**", "--subscribe", "commands/**")
        leaf.say("sync", "--pub", "farm/a", stdin=b"2\n")
        withdraw()
        hub.say("purge", "farm")
        hub.say("set", "silo", "--publish", "farm/**")
        code, _, err = leaf.run("sync")
        assert code == 1 and "events of farm/a may be lost" in err, (code, err)
        leaf.say("sync")


def sync_tells_once_of_events_whose_files_are_gone(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        leaf = sleeper(hosts, hub)
        hub.program.end()
        code, _, err = leaf.run("sync", "--timeout", f"{cli.SLOW}s", "--pub", "farm/a", stdin=b"1\n")
        assert code == 124 and "no neighbour" in err, (code, err)
        shutil.rmtree(leaf.data_dir / "events")
        hub.start("node")
        code, _, err = leaf.run("sync")
        assert code == 1 and "events of farm/a may be lost" in err, (code, err)
        leaf.say("sync")


def a_sync_that_is_killed_before_its_first_line_leaves_nothing_to_wait_for(home):
    with Hosts(home) as hosts:
        leaf = sleeper(hosts, hosts.init("farm", "--keep", "farm/temp"))
        leaf.say("sync", "--pub", "farm/temp", stdin=b"1\n")
        with cli.Program(leaf.home, "sync", "--pub", "farm/unkept", stdin=subprocess.PIPE):
            cli.wait_until(lambda: "farm/unkept" in (leaf.data_dir / "sync.topics").read_text(), 20, "the topic is noted")
        leaf.say("sync", "--pub", "farm/temp", stdin=b"2\n")


def sync_works_with_two_hubs_that_keep_a_part_of_the_tenant(home):
    with Hosts(home) as hosts:
        first = hosts.init("farm", "--keep", "farm/temp", "--authority-file", home / "authority")
        hosts.join(first, "hub", "--keep", "farm/temp", grants=("--hub", "--authority", home / "authority"))
        leaf = sleeper(hosts, first)
        for _ in range(3):
            leaf.say("sync", "--pub", "farm/temp", stdin=b"1\n")


if __name__ == "__main__":
    sys.exit(cli.main([a_leaf_that_sleeps_syncs_with_one_command, sync_says_when_nobody_keeps_a_topic,
                       sync_follows_the_grants_that_changed_while_it_slept,
                       sync_without_a_hub_takes_all_lines_and_tells_of_those_that_it_drops,
                       sync_tells_of_a_backlog_that_its_hub_cannot_retain, sleeping_leaves_outlast_the_hub_that_admitted_them,
                       a_leaf_that_slept_while_its_hub_was_replaced_is_named_and_needs_a_seed,
                       a_leaf_that_only_syncs_is_renewed, sync_tells_once_of_withdrawn_events_that_are_gone,
                       sync_tells_once_of_events_whose_files_are_gone,
                       a_sync_that_is_killed_before_its_first_line_leaves_nothing_to_wait_for,
                       sync_works_with_two_hubs_that_keep_a_part_of_the_tenant]))
