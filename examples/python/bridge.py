"""Copies the events of a pattern into NATS JetStream or Kafka. Killing it at any moment loses none.

    python bridge.py TICKET 'acme/**' CURSOR_FILE jetstream nats://127.0.0.1:4222     # pip install nats-py
    python bridge.py TICKET 'acme/**' CURSOR_FILE kafka 127.0.0.1:9092                # pip install kafka-python

The cursor is saved only when the broker has acknowledged all that it stands for. After a crash, the last events are
therefore sent again, each with the same `Event.key` as before. JetStream drops those itself, within the stream's
duplicate window. In Kafka that key is the record's, by which consumers, or a compacted topic, drop them.
"""

import asyncio
import os
import sys
from collections.abc import Awaitable, Callable
from pathlib import Path

import grapevine

Sink = Callable[[list[grapevine.Event]], Awaitable[None]]


async def jetstream(url: str) -> Sink:
    """Into the stream that has the subjects "grapevine.>"."""
    import nats

    stream = (await nats.connect(url)).jetstream()

    async def store(events: list[grapevine.Event]) -> None:
        await asyncio.gather(
            *(
                stream.publish(
                    "grapevine." + event.topic.replace("/", "."), event.data, headers={"Nats-Msg-Id": event.key}
                )
                for event in events
            )
        )

    return store


async def kafka(address: str) -> Sink:
    """Into partition 0 of the topic "grapevine", which keeps their order."""
    from kafka import KafkaProducer

    producer = KafkaProducer(bootstrap_servers=address, acks="all", max_in_flight_requests_per_connection=1)

    def store(events: list[grapevine.Event]) -> None:
        sent = [
            producer.send("grapevine", event.data, event.key.encode(), [("topic", event.topic.encode())], partition=0)
            for event in events
        ]
        for each in sent:
            each.get(timeout=60)

    return lambda events: asyncio.to_thread(store, events)


def save(file: Path, cursor: str) -> None:
    fresh = file.with_suffix(".new")
    with fresh.open("w") as out:
        print(cursor, file=out, flush=True)
        os.fsync(out.fileno())
    fresh.replace(file)


async def main(seed: str, pattern: str, cursor_file: str, broker: str, address: str) -> None:
    store, file = await {"jetstream": jetstream, "kafka": kafka}[broker](address), Path(cursor_file)
    async with grapevine.Node(mesh="mesh1", type="bridge", seeds=[seed]) as node:
        subscription = node.subscribe(pattern, start="start", cursor=file.read_text() if file.exists() else None)
        events = []
        async for told in subscription.notifications():
            if isinstance(told, grapevine.Event):
                events.append(told)
            elif not isinstance(told, grapevine.CaughtUp):
                print(told, file=sys.stderr)
            if subscription.buffered == 0:
                await store(events)
                save(file, subscription.cursor)
                events = []


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
