"""NATS's own client for Python. `write ADDRESS` prints each number that a stream with three replicas has acknowledged,
until it is killed. `read ADDRESS` prints all that the stream has."""

import asyncio
import contextlib
import itertools
import sys

import nats


async def write(stream):
    for number in itertools.count():
        with contextlib.suppress(nats.errors.Error):
            await stream.publish("numbers", str(number).encode(), timeout=2)
            print(number, flush=True)
        await asyncio.sleep(0.02)


async def read(stream):
    left = (await stream.stream_info("numbers")).state.messages
    subscription = await stream.subscribe("numbers", ordered_consumer=True)
    for _ in range(left):
        print((await subscription.next_msg(timeout=30)).data.decode())


async def create(stream):
    await stream.add_stream(name="numbers", subjects=["numbers"], num_replicas=3)
    print("created")


async def main(verb, address):
    connection = await nats.connect(address, max_reconnect_attempts=-1)
    await {"create": create, "write": write, "read": read}[verb](connection.jetstream())
    await connection.close()


asyncio.run(main(*sys.argv[1:]))
