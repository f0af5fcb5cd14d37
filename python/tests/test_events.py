import asyncio
import datetime
import random

import grapevine
import pytest
from grapevine.testing import mesh


async def until_caught_up(subscription):
    told = []
    async for each in subscription.notifications():
        if isinstance(each, grapevine.CaughtUp):
            return told
        told.append(each)


async def test_events_outlive_a_restart_with_their_headers(tmp_path):
    before = datetime.datetime.now() - datetime.timedelta(seconds=1)
    async with mesh(1, data_dir=tmp_path) as (node,):
        publisher, position = node.id, await node.publish("t/a", b"one", headers={"unit": "°C"})
        last = await node.publish_async("t/b", b"two")  # Closing stores it.
    assert last.result().offset == position.offset + 1
    async with mesh(1, data_dir=tmp_path) as (node,):
        first, second = await until_caught_up(node.subscribe("t/**", start=before))
    assert first._replace(time=0) == ("t/a", b"one", publisher, position, 0, {"unit": "°C"})
    assert second.data == b"two" and second.key != first.key


async def test_a_cursor_is_exact_after_any_event():
    """A subscriber that begins anew at random places, in the middle of reads, gets each event once."""
    rng, count = random.Random(1), 1500
    async with mesh(3) as (reader, *publishers):
        for n in range(count):
            await rng.choice(publishers).publish(rng.choice(["t/a", "u/a", "t/other"]), b"%d" % n)
        for publisher in publishers:
            await publisher.publish("t/a", b"end")
            await publisher.publish("u/a", b"end")

        async def read(step):
            got, cursor = [], None
            while [event.data for event in got].count(b"end") < 4:
                with reader.subscribe("*/a", start="start", cursor=cursor) as events:
                    stop = len(got) + step()
                    while len(got) < stop and [event.data for event in got].count(b"end") < 4:
                        told = await anext(events.notifications())
                        assert not isinstance(told, grapevine.Gap)
                        got += [told] * isinstance(told, grapevine.Event)
                cursor = events.cursor
            return sorted(event.key for event in got)
        assert await read(lambda: rng.randint(1, 60)) == await read(lambda: count)


async def test_a_gap_is_told_or_logged(caplog):
    async with mesh(1, retention_size="64KiB") as (node,):
        for _ in range(200):
            await node.publish("t/a", bytes(1000))
        gap, first, *_ = await until_caught_up(node.subscribe("t/**", start="start"))
        assert (gap.reason, gap.start.offset, gap.end) == ("expired", 0, first.position)
        assert await anext(node.subscribe("t/**", start="start")) == first
    assert "will not come: expired" in caplog.text


async def test_a_publisher_that_never_waits_is_held_back_and_keeps_its_order(tmp_path):
    count = 70_000
    async with mesh(1, data_dir=tmp_path) as (node,):
        stored = [await node.publish_async("t/a", b"%d" % n + bytes(300)) for n in range(count)]
        assert stored[0].done()
        assert [(await each).offset for each in stored] == list(range(count))
        events = node.subscribe("t/a", start="start")
        assert [int((await anext(events)).data[:-300]) for _ in range(count)] == list(range(count))


async def test_a_cancelled_wait_loses_nothing():
    async with mesh(1) as (node,):
        events = node.subscribe("t/**", start="start")
        for n in range(200):
            waiting = asyncio.create_task(anext(events))
            await node.publish_async("t/a", b"%d" % n)
            for _ in range(n % 8):
                await asyncio.sleep(0)
            assert (await (anext(events) if waiting.cancel() else waiting)).data == b"%d" % n


async def test_a_forgotten_subscription_closes_and_a_cursor_outlives_its_node():
    async with mesh(1) as (node,):
        await node.publish("t/a", b"")
        for _ in range(300):
            async for _ in node.subscribe("t/**", start="start"):
                break
        events = node.subscribe("t/**", start="start")
        before = events.cursor
        await anext(events)
    assert events.cursor not in ("", before)


async def test_a_quota_is_an_error():
    async with mesh(1, quota="t=64KiB") as (node,):
        with pytest.raises(grapevine.Error, match="quota") as failure:
            await node.publish("t/a", bytes(100_000))
        assert failure.value.code == "exhausted"


async def test_a_publisher_that_ends_at_once_is_still_read():
    async with mesh(2) as (reader, publisher):
        first = asyncio.create_task(anext(reader.subscribe("t/**", start="start")))
        await publisher.publish("t/a", b"only")
        await publisher.close()
        assert (await first).data == b"only"


async def test_a_publication_that_gives_up_waiting_for_room_holds_up_nobody():
    async with mesh(1) as (node,):
        uncopied = [await node.publish_async("t/a", bytes(15 << 20), copies=1) for _ in range(4)]
        with pytest.raises(grapevine.DeadlineError, match="not stored"):
            await node.publish("u/a", bytes(15 << 20), timeout=0.05)
        await node.publish("u/a", b"small")
        for each in uncopied:
            each.cancel()
