"""Streams of bytes as transports of asyncio."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from . import _native as native
from ._native import Buffer, Item
from ._queue import Queue, Resource, log

StreamHandler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]
_WRITE_MAX = 1 << 20
_HIGH_WATER = 1 << 18  # Enough to keep the node's thread busy while the loop does something else.


class Transport(Resource, asyncio.Transport):
    def __init__(self, queue: Queue, handle: int, protocol: asyncio.Protocol, extra: dict[str, Any]) -> None:
        Resource.__init__(self, queue)
        asyncio.Transport.__init__(self, extra)
        self._handle, self._protocol = handle, protocol
        self._unwritten, self._writing = bytearray(), 0  # The second counts the bytes of the write under way.
        self._is_paused = self._is_reading = self._has_eof = self._wants_eof = self._is_full = False
        self._flushed: asyncio.Future[None] | None = None  # From close() on.
        self._low, self._high = _HIGH_WATER // 4, _HIGH_WATER
        protocol.connection_made(self)
        self._read()

    def __del__(self) -> None:
        Resource.close(self)

    def _begin(self, function: Any, receiver: Callable[[Item], None], *arguments: object) -> None:
        tag = self._queue.new_tag()
        if failed := function(self._queue.node, tag, self._handle, *arguments):
            self._end(ConnectionResetError(str(native.take_error(failed))))
        else:
            self._queue.receivers[tag] = receiver

    def _end(self, error: Exception | None) -> None:
        if not self._handle:
            return
        if error:
            native.free(native.reset(self._queue.node, self._handle, 0))
        Resource.close(self)
        self._unwritten.clear()
        if self._flushed:
            self._queue.flushing.discard(self._flushed)
            self._flushed.set_result(None)
        self._queue.loop.call_soon(self._protocol.connection_lost, error)

    def _on_stop(self) -> None:
        self._end(ConnectionResetError("stream: the node is closed"))

    def _read(self) -> None:
        if self.is_reading() and not self._is_reading and not self._has_eof:
            self._is_reading = True
            self._begin(native.read, self._on_read)

    def _on_read(self, item: Item) -> None:
        self._is_reading = False
        if self.is_closing():
            return
        if item.code:
            self._end(ConnectionResetError(item.text()))
        elif item.data:
            self._protocol.data_received(item.data)
            self._read()
        else:
            self._has_eof = True
            if not self._protocol.eof_received():
                self.close()

    def is_reading(self) -> bool:
        return not self._is_paused and not self.is_closing()

    def pause_reading(self) -> None:
        self._is_paused = True

    def resume_reading(self) -> None:
        self._is_paused = False
        self._read()

    def write(self, data: Buffer) -> None:
        if self._wants_eof:
            raise RuntimeError("cannot write after write_eof()")
        checked = native.data("data", data)
        if not self.is_closing():
            self._unwritten += checked
            self._flush()

    def _flush(self) -> None:
        if self._unwritten and not self._writing:
            chunk = bytes(self._unwritten[:_WRITE_MAX])
            del self._unwritten[:_WRITE_MAX]
            self._writing = len(chunk)
            self._begin(native.write, self._on_written, chunk, len(chunk))
        if self._handle and self._wants_eof and not self._unwritten:
            native.free(native.finish(self._queue.node, self._handle))
        if self._flushed and not self._writing:
            self._end(None)
        size = self.get_write_buffer_size()
        if self._handle and (size <= self._low if self._is_full else size > self._high):
            self._is_full = not self._is_full
            (self._protocol.pause_writing if self._is_full else self._protocol.resume_writing)()

    def _on_written(self, item: Item) -> None:
        self._writing = 0
        if item.code:
            self._end(ConnectionResetError(item.text()))
        else:
            self._flush()

    def can_write_eof(self) -> bool:
        return True

    def write_eof(self) -> None:
        self._wants_eof = True
        self._flush()

    def get_write_buffer_size(self) -> int:
        return len(self._unwritten) + self._writing

    def get_write_buffer_limits(self) -> tuple[int, int]:
        return self._low, self._high

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        high = (_HIGH_WATER if low is None else 4 * low) if high is None else high
        low = high // 4 if low is None else low
        if not high >= low >= 0:
            raise ValueError(f"high ({high}) must be at least low ({low}), and that at least 0")
        self._low, self._high = low, high
        self._flush()

    def is_closing(self) -> bool:
        return not self._handle or self._flushed is not None

    def close(self) -> None:
        if not self.is_closing():
            self._flushed = self._queue.loop.create_future()
            self._queue.flushing.add(self._flushed)
            self._flush()

    def abort(self) -> None:
        if self._handle:
            native.free(native.reset(self._queue.node, self._handle, 0))
        self._end(None)

    def get_protocol(self) -> asyncio.BaseProtocol:
        return self._protocol


def connected(queue: Queue, item: Item, name: str, limit: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    reader = asyncio.StreamReader(limit, queue.loop)
    protocol = asyncio.StreamReaderProtocol(reader, loop=queue.loop)
    extra = {
        "peername": item.peer_name or name,
        "peer_id": item.peer,
        "is_vouched": bool(item.flags & native.IS_VOUCHED),
    }
    return reader, asyncio.StreamWriter(Transport(queue, item.handle, protocol, extra), protocol, reader, queue.loop)


class Listener(Resource):
    def __init__(
        self, queue: Queue, handler: StreamHandler, name: str, limit: int, options: native.ServeOptions
    ) -> None:
        super().__init__(queue)
        if not callable(handler):
            raise TypeError(f"handler: must be a coroutine function, not {type(handler).__name__}")
        self._handler, self._limit = handler, limit
        self._tag = queue.new_tag()
        self._handle = native.opened(native.listen, queue.node, self._tag, native.served_name(name), options)
        queue.receivers[self._tag] = self._on_stream

    def _on_stream(self, item: Item) -> None:
        task = self._queue.loop.create_task(self._attend(item.name, *connected(self._queue, item, "", self._limit)))
        self._queue.tasks.add(task)
        task.add_done_callback(self._queue.tasks.discard)

    async def _attend(self, name: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            await self._handler(reader, writer)
        except BaseException as error:
            writer.transport.abort()
            if not isinstance(error, Exception):
                raise
            if error is not reader.exception():  # That one is the peer's doing.
                log.exception("the handler of a stream to %s has failed", name)
        else:
            writer.close()
