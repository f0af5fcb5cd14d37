#!/usr/bin/env python3
"""The rate of a consumer group, beside a JetStream pull consumer and a Kafka group: two members in one Python process work off a backlog.

Each acknowledges as its users would: grapevine and JetStream each event, Kafka each batch. It needs a Python with the clients of
interop/connectors.py, and fetches the two servers as interop/run does."""

import asyncio
import os
import sys
import tempfile
import time
from pathlib import Path

import figures

ROOT = Path(__file__).resolve().parent.parent
TOPICS, MEMBERS, PAYLOAD = 64, 2, bytes(100)


class Counter:
    """Times from the first event, so that joining does not count."""

    def __init__(self, events):
        self.events, self.count, self.began, self.rate = events, 0, None, None

    def add(self, count=1):
        self.began = self.began or time.monotonic()
        self.count += count
        if self.count >= self.events and not self.rate:
            self.rate = self.count / (time.monotonic() - self.began)


async def until_done(counter, members):
    tasks = [asyncio.create_task(member) for member in members]
    while not counter.rate:
        for task in (await asyncio.wait(tasks, timeout=0.1))[0]:
            task.result()
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)


async def with_grapevine(site, counter):
    import grapevine

    async def handle(_):
        counter.add()
    token = site.say("invite", "--ephemeral", "--uses", "9").strip()
    for topic in range(TOPICS):
        site.say("pub", f"acme/{topic}", stdin=(b"x" * len(PAYLOAD) + b"\n") * (counter.events // TOPICS))
    async with grapevine.Node(token=token, bind="127.0.0.1:0") as one, grapevine.Node(token=token, bind="127.0.0.1:0") as other:
        await until_done(counter, [node.consume("acme/**", "bench", handle, concurrency=TOPICS) for node in (one, other)])


async def with_jetstream(server, counter):
    import nats

    async def member():
        async with await nats.connect(server) as connection:
            source = await connection.jetstream().pull_subscribe("shop.>", "bench")
            while True:
                for message in await source.fetch(256, timeout=60):
                    await message.ack()
                    counter.add()
    await until_done(counter, [member() for _ in range(MEMBERS)])


async def with_kafka(server, counter):
    import confluent_kafka

    def member():
        consumer = confluent_kafka.Consumer({"bootstrap.servers": server, "group.id": "bench", "auto.offset.reset": "earliest", "enable.auto.commit": False})
        consumer.subscribe(["shop"])
        while not counter.rate:
            if messages := consumer.consume(256, 0.1):
                consumer.commit(asynchronous=False)
                counter.add(len(messages))
        consumer.close()
    await asyncio.gather(*(asyncio.to_thread(member) for _ in range(MEMBERS)))


def main():
    parser = figures.parser(__doc__)
    parser.add_argument("--events", type=int, default=128_000, help=f"a multiple of {TOPICS}")
    options = parser.parse_args()
    report = figures.Figures("groups", options)
    os.environ.update(GRAPEVINE_BIN_DIR=str(options.bin_dir), GRAPEVINE_LIBRARY=str(options.bin_dir.resolve().parent / "lib/libgrapevine.so"))
    sys.path += [str(ROOT / folder) for folder in ("python", "tests", "interop")]
    import connector_servers as servers
    import engines
    for name, make, work in (("grapevine", servers.Hub, with_grapevine),
                             ("jetstream", lambda home: servers.Jetstream(home, engines.nats_programs()[:1]), with_jetstream),
                             ("kafka", lambda home: servers.Kafka(home, engines.kafka_programs()), with_kafka)):
        with tempfile.TemporaryDirectory() as home, make(Path(home)) as server:
            server.start()
            for first in range(0, options.events if name != "grapevine" else 0, 1000):
                server.put([(f"shop/{n % TOPICS}", PAYLOAD, {}) for n in range(first, min(first + 1000, options.events))])
            asyncio.run(work(getattr(server, "server", server), counter := Counter(options.events)))
            report.add(f"{name}_rate", counter.rate, "/s")
    for name in ("jetstream", "kafka"):
        report.add(f"ratio_to_{name}", report.values["grapevine_rate"] / report.values[f"{name}_rate"], "x")
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
