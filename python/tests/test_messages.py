import asyncio
import logging
import pickle

import grapevine
import pytest
from grapevine.testing import mesh

LOCAL = {"mesh": "test", "bind": "127.0.0.1:0"}


async def echo(message):
    return message.data


async def test_a_request_right_after_the_start_waits_for_the_mesh():
    async with grapevine.Node(type="server", **LOCAL) as server:
        server.serve(echo)
        async with grapevine.Node(type="client", seeds=[server.ticket], **LOCAL) as client:
            assert await client.request("test.server", bytearray(b"a\0b")) == b"a\0b"
            with pytest.raises(grapevine.DeliveryError, match="test.nobody: no_such_node") as failure:
                await client.send("test.nobody", b"")
            assert pickle.loads(pickle.dumps(failure.value)).code == "no_such_node"


async def test_a_handler_knows_its_caller_and_can_be_replaced():
    async with mesh(["client", "server"]) as (client, server):
        seen = []

        async def note(message):
            seen.append(message)
        with server.serve(note, "/notes"):
            with pytest.raises(grapevine.Error, match="served already"):
                server.serve(echo, "/notes")
            await client.send(f"{server.name}/notes", b"x" * (16 << 20), timeout=60)
        assert (seen[0].sender_id, seen[0].sender_name, seen[0].is_request) == (client.id, client.name, False)
        assert len(seen[0].data) == 16 << 20
        with pytest.raises(grapevine.DeliveryError, match="refused"):
            await client.send(f"{server.name}/notes", b"")
        server.serve(echo, "/notes")
        assert await client.request(f"{server.name}/notes", b"again") == b"again"


@pytest.mark.parametrize("result, told", [(KeyError("k"), "KeyError: 'k'"), ("text", "must be bytes, not str"),
                                          (bytes(70_000), "more than 60 KiB")], ids=["raises", "str", "large"])
async def test_a_bad_handler_fails_its_request_and_is_logged(caplog, result, told):
    async def handler(_):
        if isinstance(result, Exception):
            raise result
        return result
    async with mesh(1) as (node,):
        node.serve(handler)
        with pytest.raises(grapevine.DeliveryError, match="log says why") as failure:
            await node.request(node.name, b"")
    assert (failure.value.code, failure.value.handled) == ("handler_failed", "yes")
    assert "Traceback" in caplog.text and told in caplog.text and told not in str(failure.value)


async def test_the_deadline_ends_both_the_request_and_its_handler():
    cancelled = asyncio.Event()

    async def forever(_):
        try:
            await asyncio.Future()
        finally:
            cancelled.set()
    async with mesh(1) as (node,):
        node.serve(forever)
        with pytest.raises(asyncio.TimeoutError) as failure:
            await node.request(node.name, b"", timeout=1)
        assert isinstance(failure.value, TimeoutError) and failure.value.handled == "maybe"
        await cancelled.wait()


async def test_a_cancelled_message_is_not_sent_later():
    async with mesh(["client", "server"]) as (client, server):
        seen, first, go_on = [], asyncio.Event(), asyncio.Event()

        async def slow(message):
            seen.append(message.data)
            first.set()
            await go_on.wait()
        server.serve(slow, concurrency=1, backlog=1)
        server.serve(echo, "/echo")
        sent = [asyncio.create_task(client.send(server.name, b"%d" % n, timeout=60, ordered=True)) for n in range(4)]
        await first.wait()
        sent[2].cancel()
        await asyncio.wait([sent[2]])
        await client.request(f"{server.name}/echo", b"")  # A copy that was on its way has been refused by now.
        go_on.set()
        await asyncio.gather(sent[0], sent[1], sent[3])
        assert seen == [b"0", b"1", b"3"]


async def test_more_messages_than_the_node_takes_wait_in_order():
    async with mesh(2) as (client, server):
        seen = []

        async def note(message):
            seen.append(int(message.data))
        server.serve(note, backlog=16384)
        name = server.name
        await asyncio.gather(*(client.send(name, b"%d" % n, ordered=True, timeout=60) for n in range(6000)))
        assert seen == list(range(6000))


async def test_closing_ends_every_wait_and_lets_a_handler_finish():
    async with mesh(2) as (client, server):
        began = asyncio.Event()

        async def brief(_):
            began.set()
            await asyncio.sleep(0)
            return b"done"
        server.serve(brief)
        reply = asyncio.create_task(client.request(server.name, b""))
        reading = asyncio.create_task(anext(server.subscribe("t/**"), "over"))
        watching = asyncio.create_task(anext(server.watch_health(), "over"))
        copied = await server.publish_async("other/a", b"", copies=1)
        await began.wait()
        ends = await asyncio.gather(server.close(), server.close(), server.wait_closed(), return_exceptions=True)
        assert sum(isinstance(end, grapevine.Error) for end in ends) == 1, "the lost event is told once"
        assert await asyncio.gather(reply, reading, watching) == [b"done", "over", "over"]
        for late in (copied, server.request(client.name, b""), server.publish("t/a", b"")):
            with pytest.raises(grapevine.ClosedError):
                await late


async def test_members_health_and_log(caplog):
    caplog.set_level(logging.INFO, "grapevine")
    async with mesh(["first"]) as (first,):
        changes = first.watch_members()
        async with grapevine.Node(type="second", seeds=first.ticket, **LOCAL) as second:
            second.serve(echo, "/echo")
            name = second.name
            assert [member.services for member in await first.wait_for("test.second/echo", timeout=60)] == [("echo",)]
            assert first.health() == []
        kinds = []
        while "left" not in kinds:
            kinds.append((await anext(changes)).kind)
        assert kinds[0] == "joined"
        with pytest.raises(grapevine.DeadlineError, match="known are test.first"):
            await first.wait_for("test.second", timeout=0.05)
    assert f"joined {name}" in caplog.text


async def test_a_node_without_its_seed_says_so():
    async with mesh(1) as (gone,):
        ticket = gone.ticket
    async with grapevine.Node(type="late", seeds=[ticket], **LOCAL) as node:
        issues = node.watch_health()
        with pytest.raises(grapevine.DeliveryError, match="is not in its mesh"):
            await node.request("test.node", b"", timeout=0.3)
        assert (await anext(issues)).code == node.health()[0].code


@pytest.mark.parametrize("call, error, words", [
    (lambda node: node.request("test.node", "text"), TypeError, "data: must be bytes, not str"),
    (lambda node: node.request(b"test.node", b""), TypeError, "name: must be str"),
    (lambda node: node.send("test.node", 5), TypeError, "data: must be bytes, not int"),
    (lambda node: node.send("a\0b", b""), ValueError, "name: has a NUL"),
    (lambda node: node.send("\udc80", b""), ValueError, "name: is not UTF-8"),
    (lambda node: node.send("test.node", b"", timeout=61), ValueError, "timeout: "),
    (lambda node: node.send("test.node", b"", timeout=None), TypeError, "timeout: "),
    (lambda node: node.publish("Upper/a", b""), ValueError, "topic"),
    (lambda node: node.publish("t/a", b"", copies=2**32), ValueError, "copies: "),
    (lambda node: node.publish("t/a", b"", headers={"n": 1}), TypeError, r"headers\['n'\]"),
    (lambda node: node.subscribe("t/**", start="soon"), ValueError, "start: "),
    (lambda node: node.subscribe("t/**", cursor="junk"), ValueError, "cursor"),
    (lambda node: node.serve(echo, "thumbs"), ValueError, "served as '/thumbs'"),
    (lambda node: node.serve(None), TypeError, "handler: "),
    (lambda node: grapevine.Node(type="t", sedes=["x"], **LOCAL).start(), ValueError, "sedes: is not a setting"),
    (lambda node: grapevine.Node(type="t", seeds=[b"x"], **LOCAL).start(), TypeError, "seeds: must be str"),
    (lambda node: grapevine.Node(type="t", **LOCAL).send("a", b""), grapevine.ClosedError, "not started"),
])
async def test_bad_input_is_named(call, error, words):
    async with mesh(1) as (node,):
        with pytest.raises(error, match=words):
            await call(node)


async def test_the_current_span_goes_along():
    trace = pytest.importorskip("opentelemetry.trace")

    async def tell_trace(_):
        return b"%d" % trace.get_current_span().get_span_context().trace_id
    async with mesh(2) as (client, server):
        server.serve(tell_trace)
        events = server.subscribe("t/**", start="start")
        with trace.use_span(trace.NonRecordingSpan(trace.SpanContext(77, 5, False, trace.TraceFlags(1)))):
            assert await client.request(server.name, b"") == b"77"
            await client.publish("t/a", b"")
        assert await client.request(server.name, b"") == b"0"
        assert (await anext(events)).headers == {"traceparent": f"00-{77:032x}-{5:016x}-01"}


async def test_a_service_is_reached_before_the_directory_shows_it():
    async with mesh(["client", "server"]) as (client, server):
        server.serve(echo, "/new")
        assert await client.request("test.server/new", b"x") == b"x"


def test_a_node_is_closed_from_a_later_loop():
    node = grapevine.Node(type="t", **LOCAL)
    asyncio.run(node.start())
    asyncio.run(node.close())
    with pytest.raises(grapevine.ClosedError):
        node.members()


async def test_a_running_handler_outlives_its_service():
    async with mesh(2) as (client, server):
        async def last(_):
            service.close()
            server.members()  # The node has stopped serving by now.
            return b"last"
        service = server.serve(last)
        assert await client.request(server.name, b"") == b"last"
