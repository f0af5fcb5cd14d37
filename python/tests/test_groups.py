import asyncio
import queue
import threading

import grapevine
import pytest
from grapevine.testing import mesh


def keeper(folder, kind=grapevine.Node):
    return kind(mesh="test", type="keeper", bind="127.0.0.1:0", data_dir=folder, keep=["t/**"])


async def test_handlers_share_the_events_and_failures_become_dead_letters(tmp_path):
    done, all_done, running = {}, asyncio.Event(), set()

    async def handle(event):
        assert event.topic not in running
        running.add(event.topic)
        try:
            await asyncio.sleep(60 if event.data == b"hangs" else 0)
        finally:
            running.remove(event.topic)
        done.setdefault(event.topic, []).append(int(event.data))
        if sum(map(len, done.values())) == 400:
            all_done.set()

    async with keeper(tmp_path) as hub, grapevine.Node(mesh="test", type="w", bind="127.0.0.1:0", seeds=[hub.ticket]) as other:
        await hub.publish("t/0", b"raises")
        await hub.publish("t/odd", b"hangs")
        for topic in range(4):
            await hub.publish_many(f"t/{topic}", [b"%d" % n for n in range(100)])
        members = [asyncio.create_task(node.consume("t/*", "g", handle, concurrency=4, attempts=1, ack_wait=3)) for node in (hub, other)]
        await all_done.wait()
        assert all(numbers == list(range(100)) for numbers in done.values())
        letters = hub.subscribe("t/dead-letters/g", start="start")
        first, second = await anext(letters), await anext(letters)
        assert (first.data, second.data) == (b"raises", b"hangs") and "ValueError" in first.headers["dead-reason"]
        members[0].cancel()
    assert await members[1] is None  # Its node has closed.


async def test_refusals_are_raised(tmp_path):
    async def handle(_):
        pass

    async with mesh(1) as (alone,):
        with pytest.raises(grapevine.Error, match="no keeper") as raised:
            await alone.consume("t/**", "g", handle)
        assert raised.value.code == "not_found"
        for wrong in ({"group": "G"}, {"concurrency": 0}, {"ack_wait": 0.001}, {"attempts": 0}):
            with pytest.raises(grapevine.InvalidError):
                await alone.consume("t/**", **{"group": "g", "handler": handle, **wrong})


def test_a_thread_that_hangs_fails_no_other_event(tmp_path):
    hanging, release, handled = threading.Event(), threading.Event(), queue.SimpleQueue()

    def hang(_):
        hanging.set()
        release.wait()

    with keeper(tmp_path, grapevine.blocking.Node) as node:
        members = [
            threading.Thread(target=node.consume, args=("t/*", "g", handler), kwargs={"ack_wait": 2, "attempts": 1})
            for handler in (hang, lambda event: handled.put(event.data))
        ]
        node.publish("t/a", b"hangs")
        members[0].start()
        assert hanging.wait(60)
        assert next(node.subscribe("t/dead-letters/g", start="start")).data == b"hangs"
        node.publish("t/b", b"first")
        node.publish("t/c", b"second")
        members[1].start()
        assert [handled.get(timeout=60) for _ in range(2)] == [b"first", b"second"]
        release.set()
    for member in members:
        member.join()


def test_the_blocking_face_consumes_until_its_node_is_closed(tmp_path):
    seen = threading.Event()
    with keeper(tmp_path, grapevine.blocking.Node) as node:
        node.publish("t/a", b"one")
        member = threading.Thread(target=node.consume, args=("t/**", "g", lambda event: seen.set()))
        member.start()
        assert seen.wait(60)
    member.join()
