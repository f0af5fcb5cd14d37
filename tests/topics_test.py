#!/usr/bin/env python3
"""`grapevine pub`, `sub` and `topics` with real nodes and real files."""

import contextlib
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys

import cli_support as cli
import topics_support as topics
from closed_support import Closed
from forward_support import Node


class Nodes(contextlib.ExitStack):
    """Each has the data directory of its type. The first one of a mesh is the seed of the others."""

    def __init__(self, home):
        super().__init__()
        self.home, self.seeds = home, {}

    def start(self, kind, *words, mesh="m", **more):
        folder = self.home / f"{mesh}-{kind}"
        seed = ("--seed", self.seeds[mesh].ticket) if mesh in self.seeds and self.seeds[mesh].folder != folder else ()
        node = self.enter_context(Node(self.home, "--mesh", mesh, "--type", kind, "--bind", "127.0.0.1:0", "--data-dir",
                                       folder, *seed, *words, **more))
        node.folder = folder
        self.seeds.setdefault(mesh, node)
        return node


def lines(first, end, padding=0):
    return "".join(f"{number}{'.' * padding}\n" for number in range(first, end))


def pub(node, topic, text, *words):
    code, _, err = node.run("pub", topic, *words, stdin=text.encode())
    assert code == 0, err


def history(node, pattern, *words):
    code, out, err = node.run("sub", pattern, "--from", "start", "--until-caught-up", "--json", *words)
    told = [json.loads(line) for line in out.splitlines()]
    assert code == (3 if any(one["event"] == "gap" for one in told) else 0), (code, out[-300:], err)
    return told


def payloads(told):
    return "".join(one["payload"] + "\n" for one in told if one["event"] == "message")


def segments(node):
    return sorted(path for path in (node.folder / "events").glob("*/*/*") if path.is_file())


def a_publisher_that_appears_later_in_another_mesh_is_heard(home):
    with Nodes(home) as nodes:
        first = nodes.start("gateway", mesh="one")
        nodes.start("gateway", "--fabric-seed", first.ticket, mesh="two")
        reader = nodes.start("reader", mesh="two")
        with cli.Program(home, "sub", "acme/*/eu", "--json", "--count", 2, "--node", reader.name) as sub:
            sub.event("caught_up", 30)
            writer = nodes.start("writer", mesh="one")
            pub(writer, "acme/orders/us", "other\n")
            pub(writer, "acme/orders/eu", "a\nb\n", "--header", "k=v")
            for payload, offset in ("a", 1), ("b", 2):
                event = sub.event("message", 30)
                assert (event["payload"], event["offset"], event["publisher"]) == (payload, offset, writer.id), event
                assert (event["topic"], event["headers"]["k"]) == ("acme/orders/eu", "v"), event
            assert sub.proc.wait(20) == 0
        assert {row["topic"]: row["events"] for row in reader.ask("topics")["topics"]} == {
            "acme/orders/eu": 2, "acme/orders/us": 1}


def a_cursor_goes_on_where_it_ended_also_on_another_node(home):
    with Nodes(home) as nodes:
        writer, reader = nodes.start("writer"), nodes.start("reader")
        pub(writer, "acme/x", lines(0, 1000))
        words = "--from", "start", "--cursor", home / "cursor"
        assert reader.run("sub", "acme/**", *words, "--count", 300)[:2] == (0, lines(0, 300))
        readers = reader.ask("topics", "acme/**", "--cursor", home / "cursor")["logs"][0]["readers"]
        assert [one["lag"] for one in readers if one["role"] == "cursor"] == [700], readers
        assert writer.run("sub", "acme/**", *words, "--count", 700)[:2] == (0, lines(300, 1000))
        code, _, err = reader.run("sub", "acme/y", *words)
        assert code == 2 and "is of pattern 'acme/**'" in err, err


def events_outlive_their_publisher(home):
    with Nodes(home) as nodes:
        reader, writer = nodes.start("reader"), nodes.start("writer")
        code, _, err = writer.run("pub", "acme/x", "0", "--copies", 1, "--timeout", "1s")
        assert code == 124 and "keepers" in err, err
        nodes.start("keeper", "--keep", "acme/**")
        pub(writer, "acme/x", lines(1, 500), "--copies", 1, "--timeout", "30s")
        assert writer.end() == 0
        assert payloads(history(reader, "acme/**")) == lines(0, 500)


def clients_that_gave_up_on_keepers_hold_up_nobody(home):
    with Nodes(home) as nodes:
        node = nodes.start("writer")
        pub(node, "acme/x", "first\n")
        before = node.descriptors()
        assert node.run("pub", "acme/x", "--copies", 2, "--timeout", "1s", stdin=lines(0, 100_000).encode())[0] == 124
        pub(node, "acme/x", "plain\n")
        cli.wait_until(lambda: node.descriptors() <= before, 10, "the client's socket is closed")
        nodes.start("keeper", "--keep", "acme/**")
        pub(node, "acme/x", "copied\n", "--copies", 1, "--timeout", "30s")


def a_file_that_cannot_be_read_is_said_and_a_foreign_folder_is_left_alone(home):
    as_owner = ("setpriv", "--bounding-set=-dac_override,-dac_read_search") if os.geteuid() == 0 else ()
    with Nodes(home) as nodes:
        node = nodes.start("writer")
        pub(node, "acme/x", "kept\n")
        node.end(signal.SIGKILL)
        file = segments(node)[0]
        file.chmod(0)
        (node.folder / "events" / "lost+found").mkdir(mode=0)
        node = nodes.start("writer", under=as_owner)
        assert file.name in node.run("health", "--json")[1]
        pub(node, "other/x", "other\n")
        assert payloads(history(node, "other/x")) == "other\n"
        file.chmod(0o600)
        cli.wait_until(lambda: "event_log" not in node.run("health", "--json")[1], 30, "the file is read")
        pub(node, "acme/x", "new\n")
        assert payloads(history(node, "acme/x")) == "kept\nnew\n"


def nothing_acknowledged_is_lost_when_all_are_killed_in_turn(home):
    with Nodes(home) as nodes:
        nodes.start("seed")
        words = {"writer": (), "keeper": ("--keep", "acme/**"), "reader": ()}
        running = {kind: nodes.start(kind, *more) for kind, more in words.items()}
        publisher = topics.Publisher(running["writer"].folder, "w", "acme/x", burst=20, pause_s=0.01)
        subscriber = topics.Subscriber(running["reader"].folder, "r", "acme/**")
        publisher.start()
        subscriber.start()
        for kind in [*words] * 2:
            wanted = len(subscriber.events) + 200
            cli.wait_until(lambda: len(subscriber.events) > wanted, 60, f"events flow before the {kind} is killed")
            running[kind].end(signal.SIGKILL)
            running[kind] = nodes.start(kind, *words[kind])
        publisher.stopped.set()
        publisher.join()
        with contextlib.suppress(AssertionError):
            cli.wait_until(lambda: not topics.findings([publisher], [subscriber]), 60, "", look_ms=200)
        subscriber.stopped.set()
        assert not (found := topics.findings([publisher], [subscriber])), found


def a_torn_tail_is_ignored_and_said(home):
    with Nodes(home) as nodes:
        node = nodes.start("writer")
        pub(node, "acme/x", "kept\n")
        before = history(node, "**")
        node.end(signal.SIGKILL)
        record = segments(node)[-1].read_bytes()
        segments(node)[-1].write_bytes(record + record[:-3])  # A second write has not finished.
        node = nodes.start("writer")
        pub(node, "acme/x", "new\n")
        after = history(node, "**")
        assert payloads(after) == "kept\nnew\n" and after[1]["epoch"] > before[0]["epoch"], after
        assert "torn tail" in node.errors(), node.errors()


def damage_is_a_gap_unless_a_keeper_has_the_events(home):
    with Nodes(home) as nodes:
        reader, writer = nodes.start("reader"), nodes.start("writer")
        keeper = nodes.start("keeper", "--keep", "acme/**")
        for word in "first", "second", "third":
            pub(writer, "acme/x", word + "\n", "--copies", 1, "--timeout", "30s")
        assert (writer.end(), keeper.end()) == (0, 0)
        file = segments(writer)[0]
        file.write_bytes(file.read_bytes().replace(b"second", b"SECOND"))
        nodes.start("writer")
        cli.wait_until(lambda: reader.ask("topics")["logs"], 30, "the reader hears of the writer's log")
        told = history(reader, "acme/**")
        gaps = [(one["from"]["offset"], one["to"]["offset"], one["reason"]) for one in told if one["event"] == "gap"]
        assert (payloads(told), gaps) == ("first\nthird\n", [(1, 2, "missing")]), told
        keeper = nodes.start("keeper", "--keep", "acme/**")
        cli.wait_until(lambda: keeper.id in reader.run("ls", "--json")[1], 30, "the keeper is known")
        assert payloads(history(reader, "acme/**")) == "first\nsecond\nthird\n"


def what_has_expired_is_a_gap_only_for_a_cursor(home):
    with Nodes(home) as nodes:
        node = nodes.start("writer", "--retention-size", "256KiB")
        history(node, "acme/**", "--cursor", home / "cursor")
        for first in range(0, 1000, 50):
            pub(node, "acme/x", lines(first, first + 50, 1000))
        gap, *rest = history(node, "acme/**", "--cursor", home / "cursor")
        assert (gap["event"], gap["reason"], gap["from"]["offset"]) == ("gap", "expired", 0), gap
        assert history(node, "acme/**") == rest
        assert payloads(rest) == lines(gap["to"]["offset"], 1000, 1000)
        assert sum(path.stat().st_size for path in segments(node)) < 400_000


def the_last_event_of_a_topic_outlasts_the_retention_and_its_keeper(home):
    def last(node):
        return node.run("sub", "acme/**", "--from", "last", "--until-caught-up")[1].split()

    with Nodes(home) as nodes:
        old = nodes.start("old", "--keep", "**", "--keep-last", "acme/set/**", "--retention-size", "256KiB")
        pub(old, "acme/set/pump", "on\noff\n")
        pub(old, "acme/other", "expires\n")
        assert last(old) == ["off", "expires"]
        for first in range(0, 1000, 50):
            pub(old, "acme/x", lines(first, first + 50, 1000))
        pub(old, "acme/x", "newest\n")
        cli.wait_until(lambda: last(old) == ["off", "newest"], 20, "only the setting is retained")
        new = nodes.start("new", "--keep", "**", "--seed", old.ticket)
        pub(old, "acme/x", "copied\n", "--copies", "1")
        cli.wait_until(lambda: any(path.suffix == ".last" for path in segments(new)), 20, "the new keeper has it")
        old.end()
        assert last(new) == ["off", "copied"]
        assert new.run("sub", "acme/**", "--from", "last", "--group", "g")[0] == 2


def three_keepers_heal_each_other(home):
    def wipe(files):
        for file in files:
            file.unlink()

    def truncate(files):
        for file in files:
            os.truncate(file, file.stat().st_size // 2)

    def flip(files):
        for file in files:
            data = bytearray(file.read_bytes())
            data[len(data) // 2] ^= 1
            file.write_bytes(data)

    def is_whole(keeper):
        rows = [row for log in keeper.ask("topics")["logs"] for row in log["holders"] if row["name"] == keeper.name]
        return sum(row["end"] - row["first"] - row["missing"] for row in rows) == published and keeper.ask("status")["counters"]["events.kept"]

    with Nodes(home) as nodes:
        nodes.start("seed")
        keepers = {kind: nodes.start(kind, "--keep", "acme/**") for kind in ("one", "two", "three")}
        published = 0
        for number, (kind, harm) in enumerate(itertools.product(list(keepers), (wipe, truncate, flip))):
            writer = nodes.start(f"writer{number}")
            for _ in range(3):
                pub(writer, "acme/x", lines(published, published + 10), "--copies", 3, "--timeout", "30s")
                published += 10
            assert (writer.end(), keepers[kind].end()) == (0, 0)
            harm(segments(keepers[kind]))
            keepers[kind] = nodes.start(kind, "--keep", "acme/**")
            cli.wait_until(lambda: is_whole(keepers[kind]), 60, f"keeper {kind} is whole after {harm.__name__}", look_ms=200)
        for keeper in keepers.values():
            assert keeper.end() == 0
        for kind in keepers:
            alone = nodes.start(kind, "--keep", "acme/**")
            out = alone.run("sub", "acme/**", "--from", "start", "--until-caught-up")[1]
            assert sorted(map(int, out.split())) == list(range(published)), kind
            assert alone.end() == 0


def a_keeper_that_is_away_is_awaited_until_it_is_purged(home):
    with Nodes(home) as nodes:
        seed, keeper, writer = nodes.start("seed"), nodes.start("keeper", "--keep", "acme/**"), nodes.start("writer")
        pub(writer, "acme/x", "kept\n", "--copies", 1, "--timeout", "30s")
        assert (writer.end(), keeper.end()) == (0, 0)
        for node in seed, nodes.start("newcomer"):
            code, _, err = node.run("sub", "acme/**", "--from", "start", "--until-caught-up")
            assert code == 3 and "this keeper is away" in err, (code, err)
        seed.ask("purge", "--keeper", keeper.name)
        assert payloads(history(seed, "acme/**")) == ""


def a_retry_with_an_id_is_taken_once_and_a_purge_deletes(home):
    with Nodes(home) as nodes:
        node = nodes.start("writer")
        pub(node, "acme/x", "a\nb\n", "--id", "job")
        node.end(signal.SIGKILL)
        node = nodes.start("writer")
        told = json.loads(node.run("pub", "acme/x", "--id", "job", "--json", stdin=b"a\nb\nc\n")[1])
        assert (told["stored"], told["duplicates"]) == (3, 2), told
        assert payloads(history(node, "acme/x")) == "a\nb\nc\n"
        for words, code, said in ((("pub", "acme/x", "d", "--id", "x" * 129), 2, "128"), (("purge", "nobody"), 4, "no log"),
                                  (("purge", "--publisher", "abcdef01"), 4, "no such publisher"), (("purge",), 2, "TENANT")):
            result = node.run(*words)
            assert result[0] == code and said in result[2], (words, result)
        assert node.ask("purge", "--publisher", node.name)["events"] == 3
        assert payloads(history(node, "acme/x")) == ""
        cli.wait_until(lambda: all(path.suffix == ".expired" for path in segments(node)), 30, "its files are gone")


def a_cursor_file_has_one_reader_and_a_terminal_gets_no_codes(home):
    with Nodes(home) as nodes:
        node = nodes.start("writer")
        with cli.Program(home, "sub", "acme/x", "--json", "--cursor", home / "cursor") as first:
            first.event("caught_up", 30)
            code, _, err = node.run("sub", "acme/x", "--cursor", home / "cursor")
            assert code == 1 and "another" in err, (code, err)
        pub(node, "acme/x", "\x1b]52;c;aGk=\x07\u009b\u00e4\n")
        screen, terminal = os.openpty()
        subprocess.run([cli.BIN / "grapevine", "sub", "acme/x", "--from", "start", "--count", "1", "--data-dir", node.folder], stdout=terminal, check=True)
        assert os.read(screen, 4096).decode() == "\\x1b]52;c;aGk=\\x07\\x9b\u00e4\r\n"


def a_hangup_saves_the_cursor(home):
    with Nodes(home) as nodes:
        node = nodes.start("writer")
        words = "sub", "acme/x", "--cursor", home / "cursor"
        with cli.Program(home, *words, "--json", under=("env", "--default-signal=HUP")) as sub:
            sub.event("caught_up", 30)
            pub(node, "acme/x", "once\n")
            assert "once" in str(sub.line())
            sub.end(signal.SIGHUP)
            assert sub.proc.returncode == 0
        assert node.run(*words, "--until-caught-up")[:2] == (0, "")


def an_export_that_is_interrupted_does_not_succeed(home):
    with Nodes(home) as nodes:
        node = nodes.start("writer")
        pub(node, "acme/x", lines(0, 5000, 1000))
        words = cli.BIN / "grapevine", "sub", "acme/x", "--from", "start", "--until-caught-up", "--data-dir", node.folder
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as sub:
            sub.stdout.readline()  # The rest is more than all buffers take.
            sub.terminate()
            assert b"interrupted" in sub.communicate(timeout=60)[1] and sub.returncode == 3


def refuses_when_full(node, words):
    stored = ""
    for first in range(0, 5000, 50):
        code, out, err = node.run("pub", "acme/x", "--json", stdin=lines(first, first + 50, 1000).encode())
        stored += lines(first, first + json.loads(out)["stored"], 1000)
        if code != 0:
            break
    assert code == 1 and words in err, (code, err)
    assert stored and payloads(history(node, "acme/**")).startswith(stored)


def a_quota_refuses_one_tenant(home):
    with Nodes(home) as nodes:
        node = nodes.start("writer", "--quota", "acme=256KiB")
        refuses_when_full(node, "quota")
        pub(node, "other/x", "fine\n")


def a_full_disk_refuses_until_there_is_room(home):
    folder = home / "m-writer" / "events"
    folder.parent.mkdir(mode=0o700)
    folder.mkdir(mode=0o700)
    small = "unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=2m,mode=700 none "$0" && exec "$@"', folder
    with Nodes(home) as nodes:
        node = nodes.start("writer", under=small)
        ballast = f"/proc/{node.proc.pid}/root{folder}/ballast"
        with open(ballast, "wb") as file:
            file.write(bytes(1 << 20))
        refuses_when_full(node, "No space left")
        assert "event_log" in node.run("health", "--json")[1]
        os.remove(ballast)
        cli.wait_until(lambda: node.run("pub", "acme/x", "again")[0] == 0, 30, "it writes again")
        assert "event_log" not in node.run("health", "--json")[1]


def the_largest_event_passes_and_bad_ones_do_not(home):
    with Nodes(home) as nodes:
        writer, reader = nodes.start("writer"), nodes.start("reader")
        largest = os.urandom(8 << 20).hex()
        pub(writer, "acme/x", largest, "--file", "-")
        assert reader.run("sub", "acme/x", "--from", "start", "--count", 1)[:2] == (0, largest + "\n")
        for words, stdin, said in ((("pub", "acme/x", "--file", "-"), largest + "!", "16 MiB"),
                                   (("pub", "acme/*", "x"), "", "topic 'acme/*'"),
                                   (("sub", "acme/**/x"), "", "must be the last part"),
                                   (("sub", "acme/x", "--from", "2200-01-01T00:00:00Z"), "", "future")):
            code, _, err = writer.run(*words, stdin=stdin.encode())
            assert code == 2 and said in err, (words, code, err)


def tickets_grant_by_pattern(home):
    closed = Closed(home)
    with contextlib.ExitStack() as stack:
        def start(name, seeds, *grants, words=()):
            ticket = closed.ticket(name, "--for", "1d", *grants)
            return stack.enter_context(Node(home, *closed.words(name, seeds, ticket=ticket), *words))
        writer = start("writer", (), "--publish", "acme/**", "--publish", "other/**")
        reader = start("reader", [writer.ticket], "--subscribe", "acme/open/**")
        nobody = start("nobody", [writer.ticket], words=("--keep", "acme/**"))
        assert "event_log" in nobody.run("health", "--json")[1]
        keeper = start("keeper", [writer.ticket], "--keep", "other/**", words=("--keep", "other/**"))
        for topic in "acme/secret", "acme/open/x", "other/secret":
            pub(writer, topic, topic + "\n")
        assert payloads(history(reader, "acme/open/**")) == "acme/open/x\n"
        assert [row["topic"] for row in reader.ask("topics")["topics"]] == ["acme/open/x"]
        assert "other" not in json.dumps(reader.ask("topics"))
        cli.wait_until(lambda: [row["topic"] for row in keeper.ask("topics")["topics"]] == ["other/secret"], 30,
                       "a keeper lists what it may keep")
        for node, *words in ((keeper, "sub", "other/**"), (reader, "sub", "acme/**"), (reader, "pub", "acme/open/x", "x"),
                             (writer, "pub", "third/x", "x"), (nobody, "sub", "acme/open/x"), (nobody, "topics")):
            code, out, err = node.run(*words)
            assert (code, out) == (5, ""), (words, code, out, err)


def the_only_keeper_serves_what_it_no_longer_keeps_and_tells_of_a_wipe(home):
    with Nodes(home) as nodes:
        reader = nodes.start("reader")
        keeper, writer = nodes.start("keeper", "--keep", "acme/**"), nodes.start("writer")
        pub(writer, "acme/a", lines(0, 10), "--copies", 1)
        assert (writer.end(), keeper.end()) == (0, 0)

        def read():
            return reader.run("sub", "acme/**", "--from", "start", "--until-caught-up")
        for words in ("--keep", "other/**"), ():
            keeper = nodes.start("keeper", *words)
            cli.wait_until(lambda: read()[:2] == (0, lines(0, 10)), 30, "it serves them", look_ms=200)
            assert keeper.end() == 0
        shutil.rmtree(keeper.folder / "events")
        keeper = nodes.start("keeper", "--keep", "acme/**")
        cli.wait_until(lambda: "up to 10 are gone: missing" in read()[2], 30, "a gap", look_ms=200)
        assert read()[0] == 3 and "events_at_risk" in keeper.run("health", "--json")[1]
        assert keeper.run("purge", "acme")[0] == 0
        assert read()[:2] == (0, "")


def a_hub_that_restarts_alone_has_caught_up(home):
    with Nodes(home) as nodes:
        hub, sensor = nodes.start("hub", "--keep", "acme/a"), nodes.start("sensor")
        pub(sensor, "acme/a", lines(0, 3), "--copies", 1)
        assert (hub.end(), sensor.end()) == (0, 0)
        hub = nodes.start("hub", "--keep", "acme/a")
        assert payloads(history(hub, "acme/a")) == lines(0, 3)
        assert "keeps only some topics" in hub.run("topics")[1]


def up_has_a_stream_and_each_event_is_a_trace(home):
    with cli.Program(home, "up", "--events", 20, "--console", "127.0.0.1:0", "--json") as up:
        reader = next(row["name"] for row in json.loads(up.line(60))["nodes"] if row["mesh"] == "mesh2")
        traces = []

        def is_whole():
            """With one more event each time: a node records nothing before the console has reached it."""
            code, out, err = cli.run(home, "sub", "demo/orders", "--count", 1, "--json", "--node", reader)
            assert code == 0, err
            event = next(one for one in map(json.loads, out.splitlines()) if one["event"] == "message")
            traces.append(event["headers"]["traceparent"].split("-")[1])
            shown = cli.run(home, "telemetry", "trace", traces[len(traces) // 2])[1]
            return "mesh.publish" in shown and "mesh.receive" in shown
        cli.wait_until(is_whole, 60, "the trace leads from the publisher to a subscriber", look_ms=500)
        assert up.end() == 0


if __name__ == "__main__":
    cases = [a_publisher_that_appears_later_in_another_mesh_is_heard, a_cursor_goes_on_where_it_ended_also_on_another_node,
             events_outlive_their_publisher, nothing_acknowledged_is_lost_when_all_are_killed_in_turn,
             clients_that_gave_up_on_keepers_hold_up_nobody,
             a_file_that_cannot_be_read_is_said_and_a_foreign_folder_is_left_alone,
             a_torn_tail_is_ignored_and_said, damage_is_a_gap_unless_a_keeper_has_the_events, what_has_expired_is_a_gap_only_for_a_cursor,
             three_keepers_heal_each_other, a_keeper_that_is_away_is_awaited_until_it_is_purged,
             the_only_keeper_serves_what_it_no_longer_keeps_and_tells_of_a_wipe, a_hub_that_restarts_alone_has_caught_up,
             a_retry_with_an_id_is_taken_once_and_a_purge_deletes, a_cursor_file_has_one_reader_and_a_terminal_gets_no_codes,
             an_export_that_is_interrupted_does_not_succeed, a_quota_refuses_one_tenant, a_full_disk_refuses_until_there_is_room,
             the_largest_event_passes_and_bad_ones_do_not, tickets_grant_by_pattern, a_hangup_saves_the_cursor,
             the_last_event_of_a_topic_outlasts_the_retention_and_its_keeper, up_has_a_stream_and_each_event_is_a_trace]
    if os.geteuid() != 0:
        print("skipped a_full_disk_refuses_until_there_is_room: it needs the right to mount")
        cases.remove(a_full_disk_refuses_until_there_is_room)
    sys.exit(cli.main([case for case in cases if case.__name__ in sys.argv[1:] or not sys.argv[1:]]))
