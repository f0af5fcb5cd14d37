"""Events through the Python package, with its calls for many at once; bench/events.py describes the arguments."""

import asyncio
import statistics
import struct
import sys
import time

import grapevine

AT_ONCE_BYTES, CALLS_UNDER_WAY = 512 << 10, 8


async def publish(folder, count, size, rate):
    async with grapevine.Node(mesh="bench", type="publisher", bind="127.0.0.1:0", data_dir=folder, retention_size="4GiB") as node:
        await node.publish("bench/begun", b"")
        print(node.ticket, flush=True)
        await asyncio.to_thread(sys.stdin.readline)
        at_once, calls = 1 if rate else AT_ONCE_BYTES // size, []
        for first in range(0, count, at_once):
            payloads = [struct.pack("d", time.monotonic()).ljust(size)] * min(at_once, count - first)
            calls.append(asyncio.create_task(node.publish_many("bench/events", payloads)))
            await (calls.pop(0) if len(calls) == CALLS_UNDER_WAY else asyncio.sleep(1 / rate if rate else 0))
        await asyncio.gather(*calls)
        print("done", flush=True)
        await node.wait_closed()


async def subscribe(ticket, count):
    async with grapevine.Node(mesh="bench", type="subscriber", bind="127.0.0.1:0", seeds=[ticket]) as node:
        received, delays = -1, []
        async for events in node.subscribe("bench/*", start="start").batches():
            if received < 0:
                print("ready", flush=True)
            delays += [time.monotonic() - struct.unpack_from("d", event.data)[0] for event in events[:10_000 - len(delays)] if event.data]
            if (received := received + len(events)) == count:
                print(time.monotonic(), statistics.median(delays), sorted(delays)[len(delays) * 99 // 100], flush=True)


asyncio.run({"pub": publish, "sub": subscribe}[sys.argv[1]](sys.argv[2], *map(int, sys.argv[3:])))
