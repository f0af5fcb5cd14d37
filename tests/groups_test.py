#!/usr/bin/env python3
"""Consumer groups with the command line. Real processes on loopback, in a closed mesh."""

import collections
import json
import random
import shutil
import signal
import sys
import time

import cli_support as cli
from join_support import LOOPBACK, Hosts

# The grants of a keeper that is to serve groups.
TOO_FEW = "--keep", "**", "--subscribe", "**"
ENOUGH = *TOO_FEW, "--publish", "*/dead-letters/*"


def groups_at(host):
    return {row["name"]: row for row in host.ask("groups")["groups"]}


def lines(numbers):
    return "".join(f"{n}\n" for n in numbers).encode()


def a_group_remembers_and_is_rewound_and_deleted(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        laptop = hosts.join(hub, "laptop")
        drain = "sub", "acme/**", "--group", "books", "--until-caught-up"
        hub.say("pub", "acme/orders", stdin=lines(range(5)))
        assert laptop.say("sub", "acme/**", "--group", "books", "--count", "2").split() == ["0", "1"]
        assert hub.say(*drain).split() == ["2", "3", "4"]
        hub.say("pub", "acme/orders", "5")
        hub.program.end()
        code, _, errors = laptop.run("groups")
        assert code == 3 and "there may be more" in errors, (code, errors)
        hub.start("node")
        cli.wait_until(lambda: groups_at(laptop).get("books", {}).get("lag") == 1, 30, "the lag is listed")
        assert "acme/**" in laptop.say("groups") and hub.ask("status")["counters"]["events.group_lag.acme/books"] == 1
        assert laptop.say(*drain) == "5"
        laptop.say("groups", "--rewind", "books", "--to", "start")
        assert len(laptop.say(*drain).split()) == 6
        assert laptop.say("sub", "acme/**", "--group", "fresh", "--from", "now", "--until-caught-up") == ""
        with cli.Program(laptop.home, *drain[:-1]) as member:
            cli.wait_until(lambda: groups_at(hub)["books"]["members"] == [laptop.name], 20, "the member is listed")
            hub.say("groups", "--delete", "books")
            assert member.proc.wait(20 * cli.SLOW) == 2 and "deleted" in member.errors(), member.errors()
        assert list(groups_at(hub)) == ["fresh"]


def a_command_acknowledges_by_its_exit_code(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        hub.say("pub", "acme/jobs", "--header", "unit=kg", stdin=b"good\nbad\nslow\nflaky\n")
        script = 'read -r job; case $job$GRAPEVINE_ATTEMPT in bad*|flaky1) echo no good >&2; exit 1;; slow*) exec sleep 60;; esac; echo $job $GRAPEVINE_TOPIC "$GRAPEVINE_HEADERS"'
        code, out, err = hub.run("sub", "acme/**", "--group", "work", "--exec", script, "--attempts", "2", "--ack-wait", f"{2 * cli.SLOW:g}s",
                                 "--until-caught-up", seconds=60)
        assert code == 0 and out.splitlines() == [f'{job} acme/jobs {{"unit":"kg"}}' for job in ("good", "flaky")], (code, out, err)
        assert "attempt 2 has failed: no good" in err, err
        dead = [json.loads(line) for line in hub.say("sub", "acme/dead-letters/work", "--from", "start", "--count", "2", "--json").splitlines()]
        assert [letter["payload"] for letter in dead] == ["bad", "slow"] and groups_at(hub)["work"]["dead_letters"] == 2
        assert {"dead-reason": "no good", "dead-topic": "acme/jobs", "unit": "kg"}.items() <= dead[0]["headers"].items()
        with cli.Program(hub.home, "sub", "acme/**", "--group", "piped", "--exec", "echo") as piped:
            piped.proc.stdout.close()
            hub.say("pub", "acme/jobs", "last")
            piped.proc.wait(30 * cli.SLOW)
        assert "last" in hub.say("sub", "acme/**", "--group", "piped", "--until-caught-up"), "what was not printed is not acknowledged"


def what_a_group_cannot_do_is_refused_in_words(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--keep", "acme/**")
        narrow = hosts.join(hub, "guest", grants=("--subscribe", "acme/news"))
        hub.say("sub", "acme/**", "--group", "books", "--until-caught-up")
        for host, words, code, said in (
                (hub, ("sub", "acme/a", "--group", "books"), 2, "exists with the pattern acme/**"),
                (hub, ("sub", "other/**", "--group", "books"), 4, "no keeper"),
                (hub, ("sub", "acme/**", "--group", "Books"), 2, "--group"),
                (hub, ("sub", "acme/**", "--exec", "true"), 2, "needs --group"),
                (hub, ("groups", "--rewind", "none", "--to", "now"), 4, "no keeper that has answered"),
                (narrow, ("sub", "acme/**", "--group", "books"), 5, "--subscribe"),
                (narrow, ("groups", "--rewind", "books", "--to", "now"), 4, "may subscribe to"),
                (narrow, ("groups", "acme/**", "--delete", "books"), 5, "--subscribe")):
            result = host.run(*words)
            assert result[0] == code and said in result[2], (words, result)
        assert groups_at(narrow) == {} and list(groups_at(hub)) == ["books"]
        hub.say("pub", "acme/news", "today")
        assert "today" in narrow.say("sub", "acme/news", "--group", "books", "--until-caught-up"), "a group that it cannot see is no obstacle"
        assert "today" in hub.say("sub", "acme/**", "--group", "books", "--until-caught-up"), "and that one has not moved"


def only_a_keeper_that_may_publish_dead_letters_serves_a_group(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--no-keep")
        assert "no consumer groups" in hub.run("invite", *TOO_FEW)[2] and "groups" not in hub.run("invite", *ENOUGH)[2]
        assert "no consumer groups" in hub.run("invite", *TOO_FEW, "--publish", "acme/orders/**")[2]
        first = hosts.join(hub, "keeper", "--keep", "**", grants=TOO_FEW)
        code, _, errors = hub.run("sub", "acme/**", "--group", "work", "--until-caught-up")
        assert code == 4 and "--publish 'acme/dead-letters/work'" in errors, (code, errors)

        second = hosts.join(hub, "keeper", "--keep", "**", grants=ENOUGH)
        with cli.Program(hub.home, "sub", "**", "--group", "work", "--attempts", "1", "--exec", "grep -v bad") as member:
            def gets_past_a_failure(keeper):
                hub.say("pub", "acme/jobs", stdin=b"bad\ngood\n")
                cli.wait_until(lambda: any(row["keeper"] == keeper.name and row["dead_letters"] and not row["lag"] for row in groups_at(hub).values()),
                               30, f"{keeper.name} has settled both")

            gets_past_a_failure(second)
            hub.say("set", first.name, *ENOUGH)
            hub.say("set", second.name, *TOO_FEW)
            cli.wait_until(lambda: groups_at(hub)["work"]["members"] and groups_at(hub)["work"]["keeper"] == first.name, 30, "the other takes over")
            gets_past_a_failure(first)
            assert member.proc.poll() is None, member.errors()


def members_say_which_grant_their_keeper_has_lost_and_go_on_when_it_is_back(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--no-keep")
        keeper = hosts.join(hub, "keeper", "--keep", "**", grants=ENOUGH)
        with cli.Program(hub.home, "sub", "acme/**", "--group", "far", "--count", "1") as far, \
                cli.Program(keeper.home, "sub", "acme/**", "--group", "near", "--count", "1") as near:
            cli.wait_until(lambda: sum(len(row["members"]) for row in groups_at(hub).values()) == 2, 30, "both have joined")
            hub.say("set", keeper.name, *TOO_FEW)
            cli.wait_until(lambda: all("--publish 'acme/dead-letters/" in one.errors() for one in (far, near)), 30, "both name the grant")
            hub.say("pub", "acme/jobs", "late")
            hub.say("set", keeper.name, *ENOUGH)
            for member in far, near:
                assert member.proc.wait(30 * cli.SLOW) == 0, member.errors()


def a_group_is_changed_at_a_keeper_that_may_serve_it(home):
    """The asking keeper's own answer comes first, and it has the same copy as the hub."""
    with Hosts(home) as hosts:
        hub = hosts.init("farm")
        keeper = hosts.join(hub, "keeper", "--keep", "**", grants=TOO_FEW)
        for group in "one", "two":
            keeper.say("sub", "acme/**", "--group", group, "--until-caught-up")
        cli.wait_until(lambda: {"events.group_lag.acme/one", "events.group_lag.acme/two"} <= keeper.ask("status")["counters"].keys(), 30,
                       "the keeper has copies")
        hub.program.end()
        hub.start("node")
        cli.wait_until(lambda: keeper.run("groups")[0] == 0, 30, "the hub answers")
        keeper.say("groups", "--rewind", "one", "--to", "start")
        keeper.say("groups", "--delete", "two")
        assert list(groups_at(hub)) == ["one"]


def a_keeper_copies_as_soon_as_it_gets_its_grant(home):
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--no-keep")
        hub.say("pub", "acme/jobs", "early", "--copies", "0")
        keeper = hosts.join(hub, "keeper", "--keep", "**", grants=("--keep", "acme/**"))
        cli.wait_until(lambda: "event_log" in keeper.issues(), 30, "it lacks the grant")
        keeper.run("groups")  # It returns when the keeper has found its mesh, and so has passed over the hub.
        hub.say("set", keeper.name, *ENOUGH)
        hub.say("pub", "acme/jobs", "late", "--copies", "1", "--timeout", f"{20 * cli.SLOW}s")


def a_former_keeper_warns_until_its_groups_are_taken_over_or_purged(home):
    """Neither tenant has had an event."""
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--no-keep")
        old = hosts.join(hub, "keeper", "--keep", "**", grants=ENOUGH)
        for tenant in "acme", "beta":
            hub.say("sub", f"{tenant}/**", "--group", tenant, "--from", "now", "--until-caught-up")
        old.program.end()
        settings = old.data_dir / "settings.toml"
        settings.write_text("".join(line for line in settings.read_text().splitlines(True) if not line.startswith("keep")))
        old.start("node")
        cli.wait_until(lambda: "group acme of acme/**, and 1 more" in old.issues().get("events_at_risk", ""), 30, "it names both")
        hub.say("pub", "acme/jobs", "meanwhile", "--copies", "0")
        new = hosts.join(hub, "keeper", "--keep", "acme/**", grants=ENOUGH)
        for grants, text in (ENOUGH, "beta/**: "), (("--keep", "acme/a"), "acme/**, and 1 more"), (ENOUGH, "beta/**: "):
            hub.say("set", new.name, *grants)
            cli.wait_until(lambda: text in old.issues().get("events_at_risk", ""), 30, f"it says '{text}'")
        assert "its records of 1 groups" in old.say("purge", "beta")
        cli.wait_until(lambda: "events_at_risk" not in old.issues(), 30, "none is left")
        old.program.end()
        hub.say("remove", old.name)
        assert hub.say("sub", "acme/**", "--group", "acme", "--from", "now", "--count", "1") == "meanwhile"


def eight_workers_lose_nothing_while_they_and_a_keeper_are_killed(home):
    """Each worker is a leaf of its own, and dies with it. Prints the duplicates, and the longest pause of a topic."""
    rng, topics, done = random.Random(1), 16, home / "done"
    with Hosts(home) as hosts:
        hub = hosts.init("farm", "--no-keep")
        keepers = [hosts.join(hub, "keeper", "--keep", "**") for _ in range(2)]
        token = hub.say("invite", "--type", "worker", "--leaf", "--uses", "100")

        def add_worker():
            node = hosts.new().start("join", token, *LOOPBACK)
            job = f'echo "$GRAPEVINE_TOPIC $(cat) $(date +%s.%N)" >> {done}'
            return node, hosts.enter_context(cli.Program(node.home, "sub", "jobs/**", "--group", "pool", "--exec", job))

        def records():
            return [line.split() for line in done.read_text().splitlines()] if done.exists() else []

        def publish(round):
            for topic in range(topics):
                hub.say("pub", f"jobs/{topic}", stdin=lines(range(10 * round, 10 * round + 10)))
        workers, pauses, rounds = [add_worker() for _ in range(8)], {}, 5
        for round in range(rounds):
            publish(round)
            if round == 2:
                cli.wait_until(lambda: groups_at(hub).get("pool", {}).get("members"), 60, "a keeper serves the group")
                serving = groups_at(hub)["pool"]["keeper"]
                (keeper,) = (one for one in keepers if one.name == serving)
                keeper.program.end(signal.SIGKILL)
                shutil.rmtree(keeper.data_dir / "events")
                for file in keeper.data_dir.glob("events.state*"):
                    file.unlink()
                keeper.start("node")
            else:
                node, worker = workers.pop(rng.randrange(len(workers)))
                node.program.end(signal.SIGKILL)
                worker.proc.kill()
                workers.append(add_worker())
            died = time.time()
            cli.wait_until(lambda: len({(topic, n) for topic, n, _ in records()}) == 10 * topics * (round + 1), 120, "all jobs are done", 100)
            pauses["keeper" if round == 2 else f"worker {round}"] = max(0, max(float(at) for _, _, at in records()) - died)
        by_topic = collections.defaultdict(list)
        for topic, number, _ in records():
            by_topic[topic].append(int(number))
        assert all(list(dict.fromkeys(numbers)) == list(range(10 * rounds)) for numbers in by_topic.values()), by_topic
        print(f"        {len(records()) - 10 * topics * rounds} duplicates of {10 * topics * rounds}; all done after the death of: "
              + ", ".join(f"{who} {seconds:.1f} s" for who, seconds in pauses.items()))


if __name__ == "__main__":
    sys.exit(cli.main([a_group_remembers_and_is_rewound_and_deleted, a_command_acknowledges_by_its_exit_code,
                       what_a_group_cannot_do_is_refused_in_words, only_a_keeper_that_may_publish_dead_letters_serves_a_group,
                       members_say_which_grant_their_keeper_has_lost_and_go_on_when_it_is_back, a_group_is_changed_at_a_keeper_that_may_serve_it,
                       a_keeper_copies_as_soon_as_it_gets_its_grant, a_former_keeper_warns_until_its_groups_are_taken_over_or_purged,
                       eight_workers_lose_nothing_while_they_and_a_keeper_are_killed]))
