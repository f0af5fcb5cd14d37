"""Subscriptions."""

import asyncio
import collections
import contextlib
import ctypes
import datetime
import functools
import itertools
import struct
from collections.abc import AsyncIterator
from typing import Any, Literal

from . import _native as native
from ._errors import ClosedError, InvalidError
from ._native import Item
from ._queue import Queue, Resource, log
from ._types import CaughtUp, Event, Gap, Note, Position

Start = Literal["now", "start"] | datetime.datetime
SubscriptionStart = Start | Literal["last"]
Notification = Event | Gap | CaughtUp | Note


def from_ms(start: object) -> int:
    if isinstance(start, datetime.datetime):
        return max(1, int(start.timestamp() * 1000))
    if start not in ("now", "start"):
        raise InvalidError(f"start: must be 'now', 'start', a datetime or, without a group, 'last', not {start!r}", code="invalid")
    return int(start == "start")


def convert(item: Item) -> Notification:
    _, _, kind, _, _, name, peer, _, data, epoch, offset, time_ms, fields = item
    position = tuple.__new__(Position, (epoch, offset))
    if kind == native.EVENT:
        headers = {key: value.decode(errors="surrogateescape") for key, value in fields} if fields else {}
        return tuple.__new__(Event, (name, data, peer, position, time_ms / 1000, headers))
    if kind == native.GAP:
        end = Position(int(item.values("to_epoch")[0]), int(item.values("to_offset")[0]))
        return Gap(peer, name, position, end, item.text())
    return CaughtUp(offset) if kind == native.CAUGHT_UP else Note(peer, item.text())


def _expand(item: Item) -> list[Notification]:
    """The loops over packed events all run within the interpreter, which is several times as fast as Python code."""
    if item.kind != native.EVENTS:
        return [convert(item)]
    same = itertools.repeat
    new: Any = tuple.__new__
    sizes = memoryview(item.fields[0][1]).cast("I")
    payloads = struct.Struct(("%ds" * len(sizes)) % tuple(sizes)).unpack(item.data)
    positions = map(new, same(Position), zip(same(item.epoch), itertools.count(item.offset)))
    members = zip(same(item.name), payloads, same(item.peer), positions, same(item.time_ms / 1000), iter(dict, None))
    return list(map(new, same(Event), members))


def complain(told: Notification) -> None:
    """An iteration over events alone must not skip bad news in silence."""
    if isinstance(told, Gap):
        count = told.end.offset - told.start.offset
        log.warning("%d events of %s by %s will not come: %s", count, told.tenant, told.publisher[:10], told.reason)
    elif isinstance(told, Note):
        log.warning("subscription%s: %s", f" at {told.holder[:10]}" if told.holder else "", told.text)


def _set(event: asyncio.Event, _: Item) -> None:
    event.set()


class Subscription(Resource):
    """What `Node.subscribe` returns. `async for` gives each `Event` once, in its publisher's order.

    That iteration logs a warning where events are gone. To act on that, or to know when the past has been read, iterate
    over `notifications()` instead. Both end when the subscription or its node is closed. Events that are not taken wait
    at their publishers, and cancelling a wait loses none. One that nobody refers to any more closes by itself.
    """

    def __init__(self, queue: Queue, pattern: str, start: SubscriptionStart, cursor: str | None) -> None:
        super().__init__(queue)
        self._read_tag = queue.new_tag()
        options = native.SubscribeOptions(
            ctypes.sizeof(native.SubscribeOptions),
            0 if start == "last" else from_ms(start),
            None if cursor is None else native.text("cursor", cursor),
            native.PACKED | (native.LAST if start == "last" else 0),
        )
        self._items: collections.deque[Item] = collections.deque()
        self._ready: collections.deque[Notification] = collections.deque()  # Made of the items before those.
        self._count = 0  # Of the notifications that were returned.
        self._last_cursor = ""
        self._has_read = asyncio.Event()  # It is clear while a read is under way.
        self._has_read.set()
        self._handle = native.opened(native.subscribe, queue.node, native.text("pattern", pattern), options)
        self._is_open = True
        queue.inboxes[self._read_tag] = self._items

    @property
    def cursor(self) -> str:
        """A line of text that stands for all that the iteration has returned, the present event included.

        Give it to `Node.subscribe` to go on from there, on any node. Store it in one transaction with your results,
        and each event takes effect exactly once. After an exception in your loop, it includes the event that was not
        finished. It can still be read after closing.
        """
        text = ctypes.c_void_p()
        failed = native.cursor(self._queue.node, self._handle, self._count, text)
        if failed and not self._handle:
            native.free(failed)
            return self._last_cursor
        native.check(failed)
        cursor = ctypes.string_at(text).decode()
        native.free(text)
        return cursor

    @property
    def buffered(self) -> int:
        """How many notifications can be taken without waiting. Where it is 0 is a good place to store the cursor."""
        self._expand_items()
        return len(self._ready)

    def waiting_for(self) -> list[Note]:
        """The publishers and keepers that have not answered, or have events that are still to come."""
        return [
            Note(item.peer, item.text()) for item in native.listed(native.waiting_for, self._queue.node, self._handle)
        ]

    def close(self) -> None:
        self._is_open = False  # First, since a thread of the blocking face may be taking items.
        with contextlib.suppress(ClosedError):  # After a fork.
            self._last_cursor = self.cursor
        self.__del__()

    def __del__(self) -> None:
        super().close()
        self._queue.inboxes.pop(self._read_tag, None)

    async def _fill(self) -> bool:
        """False: it is closed. A read fails only for that reason, or because the node is about to stop."""
        while self._is_open and not self._has_next():
            if self._has_read.is_set():
                if failed := native.read(self._queue.node, self._read_tag, self._handle):
                    native.free(failed)
                    return False
                self._queue.receivers[self._read_tag] = functools.partial(_set, self._has_read)
                self._has_read.clear()
            await self._has_read.wait()
        return self._is_open

    def _has_next(self) -> bool:
        return self._is_open and bool(self._ready or self._items)

    # In these three there is no call between two changes, so neither a signal nor another thread comes between them.
    def _expand_items(self) -> None:
        while self._items:
            told = _expand(self._items[0])
            del self._items[0]
            self._ready += told

    def _take(self) -> Notification | None:
        if not self._ready:
            self._expand_items()
        if not self._ready or not self._is_open:
            return None
        told = self._ready[0]
        del self._ready[0]
        self._count += 1
        return told

    def _take_events(self) -> list[Event]:
        self._expand_items()
        events: list[Event] = [told for told in self._ready if told.__class__ is Event]  # type: ignore[misc]
        count, empty = len(self._ready), collections.deque[Notification]()
        for told in self._ready if len(events) < count else ():
            complain(told)
        if not self._is_open:
            return []
        self._ready = empty
        self._count += count
        return events

    def _take_event(self) -> Event | None:
        while (told := self._take()) is not None and told.__class__ is not Event:
            complain(told)
        return told  # type: ignore[return-value]

    async def batches(self) -> AsyncIterator[list[Event]]:
        """As iterating, but gives all events that have arrived as one list, which is faster for small ones.

        A list has 1 to about 16,000 events. `cursor` includes all of them, so store it after each list.
        """
        while await self._fill():
            if events := self._take_events():
                yield events

    async def notifications(self) -> AsyncIterator[Notification]:
        """Each `Event`, and between them each `Gap`, `CaughtUp` and `Note`."""
        while (told := self._take()) is not None or await self._fill():
            if told is not None:
                yield told

    def __aiter__(self) -> "Subscription":
        return self

    async def __anext__(self) -> Event:
        while (event := self._take_event()) is None:
            if not await self._fill():
                raise StopAsyncIteration
        return event
