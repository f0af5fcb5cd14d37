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


async def test_the_last_events_come_once_across_a_cursor():
    async with mesh(1) as (node,):
        for name in ("a", "b", "c"):
            await node.publish_many(f"t/{name}", [b"old", name.encode()])
        await node.publish("t/d", b"d")
        while len(await until_caught_up(node.subscribe("t/**", start="last"))) > 4:
            await asyncio.sleep(0.01)  # The events of the last moment count as new.
        with node.subscribe("t/**", start="last") as first:
            seen = [(await anext(first)).data]
        seen += [event.data for event in await until_caught_up(node.subscribe("t/**", cursor=first.cursor))]
        assert seen == [b"a", b"b", b"c", b"d"]


async def test_a_gap_is_told_or_logged(caplog):
    async with mesh(1, retention_size="64KiB") as (node,):
        with node.subscribe("t/**", start="start") as early:
            await until_caught_up(early)
        for _ in range(200):
            await node.publish("t/a", bytes(1000))
        gap, first, *_ = await until_caught_up(node.subscribe("t/**", cursor=early.cursor))
        assert (gap.reason, gap.start.offset, gap.end) == ("expired", 0, first.position)
        assert await anext(node.subscribe("t/**", start="start")) == first
        assert "will not come" not in caplog.text
        assert await anext(node.subscribe("t/**", cursor=early.cursor)) == first
        assert (await anext(node.subscribe("t/**", cursor=early.cursor).batches()))[0] == first
    assert caplog.text.count("will not come: expired") == 2


async def test_many_at_once_are_the_same_events_as_one_by_one():
    payloads = [b"%d" % n * (n % 4) for n in range(30_000)]
    async with mesh(2) as (writer, reader):
        await writer.publish_many("t/a", payloads[:20_000])
        await writer.publish("t/b", payloads[20_000], headers={"k": "v"})
        last = await writer.publish_many("t/a", map(memoryview, payloads[20_001:]))
        events, got = reader.subscribe("t/**", start="start"), []
        got += [await anext(events) for _ in range(7)]
        async for batch in reader.subscribe("t/**", cursor=events.cursor).batches():
            if len(got := got + batch) == len(payloads):
                break
        assert [(event.position.offset, event.data) for event in got] == list(enumerate(payloads))
        assert [(event.topic, event.headers) for event in got[19_999:20_001]] == [("t/a", {}), ("t/b", {"k": "v"})]
        assert got[-1].position == last
        for wrong, error in ([], grapevine.InvalidError), (["text"], TypeError), ([bytes(9 << 20)] * 2, grapevine.InvalidError):
            with pytest.raises(error):
                await writer.publish_many("t/a", wrong)


async def test_many_with_an_id_may_be_published_again():
    async with mesh(1) as (node,):
        for payloads in [b"a", b"b"], [b"a", b"b", b"c"], [b"a"]:
            last = await node.publish_many("t/a", payloads, headers={"event-id": "job"})
            assert last.offset == len(payloads) - 1
        events = await until_caught_up(node.subscribe("t/a", start="start"))
        assert [(event.data, event.headers["event-id"]) for event in events] == [(b"a", "job/1"), (b"b", "job/2"), (b"c", "job/3")]


async def test_a_node_that_leaves_hands_over_or_says_that_it_could_not(tmp_path):
    settings = {"mesh": "m", "bind": "127.0.0.1:0"}
    async with grapevine.Node(type="keeper", keep=["t/**"], data_dir=tmp_path / "keeper", **settings) as keeper:
        settings |= {"type": "job", "seeds": [keeper.ticket]}
        async with grapevine.Node(**settings) as job:
            await job.publish_many("t/a", [bytes(1000)] * 5000)
        assert len(await until_caught_up(keeper.subscribe("t/a", start="start"))) == 5000
        jobs = grapevine.Node(**settings), grapevine.Node(data_dir=tmp_path / "job", **settings)
        for job in jobs:
            await job.start()
            await job.publish("t/a", b"kept", copies=1)
    for job in jobs:
        await job.publish("t/a", b"too late")
    with pytest.raises(grapevine.Error, match="no keeper has confirmed 1 events .* they are lost"):
        await jobs[0].__aexit__(SystemExit, SystemExit(0), None)
    assert await jobs[1].close() is False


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
