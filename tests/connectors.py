#!/usr/bin/env python3
"""The connectors against real Mosquitto, NATS and Kafka. interop/connectors.py runs it, in a Python that has their clients.

Usage: connectors.py mqtt|jetstream|kafka COMMAND... [-k CASE], where COMMAND starts the server (for Kafka: java and its options)."""

import contextlib
import json
import os
import random
import subprocess
import sys
from pathlib import Path

import cli_support as cli
import connector_servers as servers
from connector_servers import SECONDS, SIZE_MAX

SOURCES = {"PYTHONPATH": os.pathsep.join([str(Path("python").resolve()), os.environ.get("PYTHONPATH", "")]),
           "GRAPEVINE_LIBRARY": str(cli.BIN.parent.resolve() / "lib/libgrapevine.so"), "PYTHONDONTWRITEBYTECODE": "1"}
KILLS, EACH = 8, 1500


class Site(servers.Hub):
    """A hub, and an engine."""

    def __enter__(self):
        try:
            self.start()
            self.engine = self.enter_context(getattr(servers, KIND.title())(self.home, COMMAND))
            self.engine.start()
        except BaseException:
            self.close()
            raise
        return self

    def events(self, pattern):
        return [json.loads(line) for line in self.say("sub", pattern, "--from", "start", "--until-caught-up", "--json").splitlines() if '"topic"' in line]

    def own_node(self, name):
        return "--token", self.say("invite", "--type", "connector", "--leaf").strip(), "--data-dir", self.home / name, "--set", "bind=127.0.0.1:0"

    def connector(self, *words):
        start = f"import sys, grapevine.connectors._command as c; sys.exit(c.{KIND}())"
        running = cli.Program(self.home, "-c", start, *words, "--server", self.engine.server, program=sys.executable, env=SOURCES)
        cli.wait_until(lambda: "porting " in running.errors() or running.proc.poll() is not None, SECONDS, "the connector starts")
        assert running.proc.poll() is None, running.errors()
        return running


def through_kills(site, words, feed, arrived):
    """Kills the connector while it copies, and at last restarts the server under it. Returns the duplicates."""
    rng = random.Random(1)

    def waits_for(running, condition, what):
        try:
            cli.wait_until(condition, SECONDS, what, 50)
        except AssertionError as error:
            raise AssertionError(f"{error}: {running.errors()[-2000:]}") from None
    for round in range(KILLS):
        with site.connector(*words) as running:
            before = len(arrived())
            feed(range(2 * round * EACH, (2 * round + 1) * EACH))
            waits_for(running, lambda: len(arrived()) > before, "progress")
            feed(range((2 * round + 1) * EACH, (2 * round + 2) * EACH))
            with contextlib.suppress(subprocess.TimeoutExpired):
                assert running.proc.wait(rng.uniform(0, 0.1)) is None, running.errors()
    count = 2 * KILLS * EACH + EACH
    with site.connector(*words) as running:
        site.engine.restart()
        feed(range(count - EACH, count))
        waits_for(running, lambda: len(set(arrived())) == count, "all have arrived")
        assert running.end(seconds=SECONDS) == 0, running.errors()
    numbers = arrived()
    assert list(dict.fromkeys(numbers)) == list(range(count)), "out of order"
    print(f"        {count} events, {len(numbers) - count} duplicates")
    assert len(numbers) == count or not site.engine.is_exact


def export_survives_kills(home):
    with Site(home) as site:
        through_kills(site, ("export", "acme/**", "--name", "out", *(site.own_node("out") if KIND == "mqtt" else ())),
                      lambda numbers: site.say("pub", "acme/n", stdin="".join(f"{n}\n" for n in numbers).encode()),
                      lambda: [int(data) for _, data, _ in site.engine.taken()])


def import_survives_kills(home):
    with Site(home) as site:
        through_kills(site, ("import", site.engine.source, "--into", "acme/in", "--name", "in", *site.own_node("in")),
                      lambda numbers: site.engine.put([("shop/n", b"%d" % n, {}) for n in numbers]),
                      lambda: list(map(int, site.say("sub", "acme/**", "--from", "start", "--until-caught-up").split())))


def a_former_filter_imports_nothing(home):
    """The broker's session keeps the subscriptions of earlier runs."""
    with Site(home) as site:
        words = "--into", "acme", "--name", "in", *site.own_node("in")
        for source, wanted in ("shop/old", b"1"), ("shop/new", b"2"):
            with site.connector("import", source, *words) as running:
                def has_arrived():
                    site.engine.put([("shop/old", wanted, {}), ("shop/new", wanted, {})])
                    return any(event["payload"] == wanted.decode() for event in site.events("acme/**"))
                cli.wait_until(has_arrived, SECONDS, "it imports", 200)
                assert running.end() == 0, running.errors()
        assert {(event["topic"], event["payload"]) for event in site.events("acme/**")} == {("acme/shop/old", "1"), ("acme/shop/new", "2")}


def nothing_circles_and_refusals_block_nothing(home):
    with Site(home) as site, site.connector("export", "shop/**", "--name", "out", *site.own_node("out")) as out, \
            site.connector("import", site.engine.source, "--into", "shop", "--name", "in") as into:
        engine = site.engine
        site.say("pub", "shop/a.b+c", "first", "--header", "unit=EUR", "--header", "Nats-Rollup=all")
        site.say("pub", "shop/large", stdin=b"small\n" + b"x" * 2 * SIZE_MAX + b"\nsmall too\n" + b"y" * 20 * SIZE_MAX + b"\n")
        site.say("pub", "shop/last", "last")
        engine.put([(engine.odd_topic or "shop/till", b"odd", {"unit": "kg", "event-id": "1", "Status": "404"}), ("shop/till", b"same id", {"event-id": "1"}),
                    ("shop/till", b"crowded", {f"h{n}": "x" for n in range(40)}), ("shop" + "/a" * 20, b"deep", {"grapevine-topic": "shop" + "/a" * 20}),
                    ("shop/till", b"elsewhere", {"grapevine-topic": "bank/pay"})])
        cli.wait_until(lambda: len(engine.taken()) >= 9 and len(site.events("**")) >= 13, SECONDS, "all have arrived", 200)
        # These two follow whatever would come back.
        site.say("pub", "shop/end", "end")
        cli.wait_until(lambda: b"end" in [data for _, data, _ in engine.taken()], SECONDS, "the last event")
        engine.put([("shop/till", b"closed", {})])
        cli.wait_until(lambda: "closed" in [event["payload"] for event in site.events("**")], SECONDS, "the last record", 200)
        assert out.end() == 0 and into.end() == 0, out.errors() + into.errors()
        exported, imported = json.loads(out.line()), json.loads(into.line())
        assert (exported["copied"], exported["dead_lettered"], imported["copied"], imported["dead_lettered"]) == (5, 2, 4, 2), (exported, imported)
        assert imported["returning"] == 5 and exported["returning"] >= 6, (exported, imported)

        records = {data: (topic, headers) for topic, data, headers in engine.taken()}
        assert len(engine.taken()) == 11 and {b"small", b"small too", b"last"} < records.keys(), records.keys()
        assert records[b"first"][0] == {"mqtt": "shop/a.b=2Bc", "jetstream": "shop/a=2Eb+c", "kafka": "shop/a.b+c"}[KIND]
        assert {"unit": "EUR", "grapevine-topic": "shop/a.b+c", "grapevine-via": "mesh:farm"}.items() <= records[b"first"][1].items()
        events = {event["payload"]: event for event in site.events("**") if "dead-letters" not in event["topic"]}
        assert events["odd"]["topic"] == "/".join(filter(None, ["shop", engine.odd_part])) and events["odd"]["headers"]["unit"] == "kg"
        assert events["elsewhere"]["topic"] == ("shop/pay" if KIND == "kafka" else "shop/till")
        assert "same id" in events and len(events) == 11, events.keys()
        letters = site.events("shop/dead-letters/*")
        assert sorted(letter["payload"][:7] for letter in letters) == ["crowded", "deep", "xxxxxxx", "yyyyyyy"]
        assert all(letter["headers"]["dead-reason"] for letter in letters)


def two_exports_refuse_an_event_once_each(home):
    with Site(home) as site, contextlib.ExitStack() as jobs:
        exports = [jobs.enter_context(site.connector("export", "shop/**", "--name", name, "--origin", name, *site.own_node(name))) for name in "ab"]
        site.say("pub", "shop/large", stdin=b"y" * 20 * SIZE_MAX + b"\n")
        cli.wait_until(lambda: len(site.events("shop/dead-letters/*")) >= 2, SECONDS, "each has refused it", 200)
        site.say("pub", "shop/end", "end")
        cli.wait_until(lambda: [data for _, data, _ in site.engine.taken()].count(b"end") == 2, SECONDS, "the last event")
        assert [export.end() for export in exports] == [0, 0]
        assert len(site.events("shop/dead-letters/*")) == 2


def a_command_reaches_the_topic_of_its_device_until_the_connector_is_removed(home):
    with Site(home) as site, site.connector("export", "farm/**", "--name", "out", "--strip", "farm", *site.own_node("out")) as out:
        for topic in "farm", "farm/shop/hall=20lamp/set", "farm/shop/a=2Fb+/=23":
            site.say("pub", topic, "on")
        cli.wait_until(lambda: len(site.engine.taken()) >= 2, SECONDS, "both have arrived", 200)
        assert [topic for topic, _, _ in site.engine.taken()] == ["shop/hall lamp/set", "shop/a=2Fb=2B/=23"]
        cli.wait_until(lambda: site.events("farm/dead-letters/out"), SECONDS, "the event without a topic is a dead letter", 200)
        site.say("remove", next(row["id"] for row in json.loads(site.say("members", "--json"))["members"] if row["type"] == "connector"))
        assert out.proc.wait(SECONDS) == 5 and "was expelled" in out.errors(), out.errors()


def two_exports_to_one_stream_both_arrive(home):
    with Site(home) as site, site.connector("export", "shop/**", "--name", "a"), \
            site.connector("export", "shop/**", "--name", "b", "--prefix", "acme."):
        site.say("pub", "shop/till", "1")
        cli.wait_until(lambda: {topic for topic, _, _ in site.engine.taken()} == {"shop/till", "acme/shop/till"}, SECONDS, "both have arrived", 200)


def a_byte_order_mark_stops_no_import(home):
    with Site(home) as site, site.connector("import", "odd/#", "--into", "acme", "--name", "in"):
        def has_arrived():
            site.engine.put([("odd/a", b"1", {"mark": "\ufeffx"})])
            return site.events("acme/**")
        cli.wait_until(has_arrived, SECONDS, "it imports", 200)
        assert site.events("acme/**")[0]["headers"]["mark"] == "\ufeffx"


if __name__ == "__main__":
    chosen = sys.argv.index("-k") if "-k" in sys.argv else len(sys.argv)
    KIND, COMMAND = sys.argv[1], sys.argv[2:chosen]
    cases = [nothing_circles_and_refusals_block_nothing, export_survives_kills, import_survives_kills]
    cases += {"mqtt": [a_former_filter_imports_nothing, a_byte_order_mark_stops_no_import, two_exports_refuse_an_event_once_each,
                       a_command_reaches_the_topic_of_its_device_until_the_connector_is_removed],
              "jetstream": [two_exports_to_one_stream_both_arrive]}.get(KIND, [])
    sys.exit(cli.main([case for case in cases if "".join(sys.argv[chosen + 1:]) in case.__name__]))
