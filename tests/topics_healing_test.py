#!/usr/bin/env python3
"""Three keepers that run, on real files. Each in turn is wiped, truncated and bit-flipped, while a sensor publishes and
jobs come and leave for good. Nobody reads meanwhile, so a keeper has to find the damage by itself."""

import itertools
import os
import random
import sys

import cli_support as cli
import topics_support as topics
from topics_test import Nodes, pub, segments

RNG = random.Random(1)


def wipe(file):
    file.unlink()


def truncate(file):
    os.truncate(file, file.stat().st_size // 2)


def flip(file):
    with file.open("r+b") as opened:
        at = RNG.randrange(file.stat().st_size // 2, file.stat().st_size)
        os.pwrite(opened.fileno(), bytes([os.pread(opened.fileno(), 1, at)[0] ^ 1]), at)


def is_whole(keeper, payloads):
    try:
        stored = b"".join(file.read_bytes() for file in segments(keeper))
    except FileNotFoundError:  # It was renamed meanwhile.
        return False
    return all(payload in stored for payload in payloads) and keeper.ask("status")["counters"]["events.missing"] == 0


def each_keeper_ends_whole(home):
    with Nodes(home) as nodes:
        nodes.start("seed")
        keepers = {kind: nodes.start(kind, "--keep", "acme/**") for kind in ("one", "two", "three")}
        sensor_node = nodes.start("sensor")
        sensor, jobs = topics.Publisher(sensor_node.folder, "sensor", "acme/sensor", burst=1, copies=2), []
        sensor.start()

        def acknowledged():
            return jobs + [topics.payload_of("sensor", number) for number in list(sensor.acknowledged)]

        def await_whole(keeper, what):
            wanted = acknowledged()
            cli.wait_until(lambda: is_whole(keeper, wanted), 300, what, look_ms=500)

        for number, (kind, harm) in enumerate(itertools.product(list(keepers), (wipe, truncate, flip))):
            job, keeper = nodes.start(f"job{number}"), keepers[kind]
            for part in range(30):
                jobs.append(topics.payload_of(f"job{number}", part))
                pub(job, "acme/jobs", jobs[-1].decode() + "\n", *(("--copies", 3, "--timeout", "60s") if part == 29 else ()))
            assert job.end() == 0
            damaged = keeper.ask("status")["counters"]["events.damaged"]
            for file in segments(keeper):
                harm(file)
            cli.wait_until(lambda: keeper.ask("status")["counters"]["events.damaged"] > damaged, 300, "it notices", look_ms=500)
            assert "events_at_risk" in keeper.run("health", "--json")[1]
            await_whole(keeper, f"keeper {kind} is whole after {harm.__name__}")
        sensor.stopped.set()
        sensor.join()
        for kind, keeper in keepers.items():
            await_whole(keeper, f"keeper {kind} has the last events")
        assert [node.end() for node in (sensor_node, *keepers.values())] == [0] * 4
        for kind in keepers:
            alone = nodes.start(kind, "--keep", "acme/**")
            got = alone.run("sub", "acme/**", "--from", "start", "--until-caught-up")[1].encode().splitlines()
            assert len(got) == len(set(got)) and set(got) >= set(acknowledged()), (kind, len(got), len(acknowledged()))
            assert alone.end() == 0
        print(f"each keeper alone has served all of {len(acknowledged())} acknowledged events")


if __name__ == "__main__":
    sys.exit(cli.main([each_keeper_ends_whole]))
