import asyncio
import os

import grapevine
import pytest
from grapevine.testing import mesh


async def echo(reader, writer):
    while data := await reader.read(1 << 16):
        writer.write(data)
        await writer.drain()


async def round_trip(reader, writer, data):
    writer.write(data)
    writer.write_eof()
    try:
        return await reader.read()
    finally:
        writer.close()
        await writer.wait_closed()


async def test_bytes_arrive_after_a_half_close_on_many_streams():
    async with mesh(2) as (client, server):
        server.serve_streams(echo)
        name = server.name

        async def one(size):
            data = os.urandom(size)
            assert await round_trip(*await client.open_connection(name, timeout=60), data) == data
        await asyncio.gather(one(20 << 20), *map(one, range(200)))


async def test_a_reader_that_does_not_read_holds_its_writer_back():
    async with mesh(2) as (client, server):
        go_on = asyncio.Event()

        async def count(reader, writer):
            assert writer.get_extra_info("peer_id") == client.id
            await go_on.wait()
            writer.write(b"%d" % len(await reader.read()))
        server.serve_streams(count)
        reader, writer = await client.open_connection(server.name)
        assert writer.get_extra_info("peer_id") == server.id
        written = 0
        with pytest.raises(asyncio.TimeoutError):
            while written < 64 << 20:
                writer.write(bytes(1 << 16))
                written += 1 << 16
                await asyncio.wait_for(writer.drain(), 1)
        go_on.set()
        assert await round_trip(reader, writer, b"") == b"%d" % written


async def test_a_failure_is_never_taken_for_the_end(caplog):
    async def fail(reader, _):
        await reader.readline()
        raise KeyError("broken")
    async with mesh(2) as (client, server):
        with pytest.raises(grapevine.DeliveryError, match="refused"):
            await client.open_connection(server.name)
        server.serve_streams(fail)
        (reset, writer), (left, other) = [await client.open_connection(server.name) for _ in range(2)]
        writer.write(b"\n")
        with pytest.raises(ConnectionResetError, match="reset"):
            await reset.read()
        await server.close()
        with pytest.raises(ConnectionResetError):
            await left.read()
    assert "KeyError: 'broken'" in caplog.text and other.is_closing()


async def test_what_was_written_arrives_although_the_node_closes_at_once():
    async with mesh(2) as (client, server):
        got = asyncio.Future()

        async def keep(reader, _):
            got.set_result(await reader.read())
        server.serve_streams(keep)
        _, writer = await client.open_connection(server.name)
        writer.write(bytes(3 << 20))
        writer.close()
        await client.close()
        assert await got == bytes(3 << 20)


async def test_a_tcp_server_is_exposed_and_forwarded(tmp_path):
    async def tcp_echo(reader, writer):
        await echo(reader, writer)
        writer.close()
    async with mesh(["app", "db"]) as (app, db), await asyncio.start_server(tcp_echo, "127.0.0.1") as backend:
        port, path = backend.sockets[0].getsockname()[1], str(tmp_path / "s")
        exposed = db.expose("pg", port, allow=app.id)
        await app.wait_for("test.db/pg", timeout=60)
        assert await round_trip(*await app.open_connection("test.db/pg"), b"direct") == b"direct"
        with pytest.raises(grapevine.Error, match=str(port)):
            app.forward(port, "test.db/pg")
        with app.forward(path, "test.db/pg"):
            assert await round_trip(*await asyncio.open_unix_connection(path), b"forwarded") == b"forwarded"
        exposed.close()
        with pytest.raises(grapevine.DeliveryError):
            await app.open_connection(f"{db.name}/pg")
