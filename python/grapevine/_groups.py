"""Members of consumer groups."""

import asyncio
import inspect
import itertools
from collections.abc import Awaitable, Callable

from . import _native as native
from . import _tracing
from ._events import complain, convert
from ._native import Item
from ._queue import Queue, Resource, log
from ._types import Event

EventHandler = Callable[[Event], Awaitable[object]]
_REASON_CHARACTERS_MAX = 200


class Consumer(Resource):
    """It always has a read under way. The library hands over no more events than may be unsettled."""

    def __init__(
        self, queue: Queue, pattern: str, group: str, handler: EventHandler, options: native.GroupOptions
    ) -> None:
        super().__init__(queue)
        if not callable(handler):
            raise TypeError(f"handler: must be a coroutine function, not {type(handler).__name__}")
        self._handler, self._ack_wait = handler, options.ack_wait_ms / 1000
        self._items: list[Item] = []
        self._has_read = asyncio.Event()
        self._tag = queue.new_tag()
        names = native.text("pattern", pattern), native.text("group", group)
        self._handle = native.opened(native.consume, queue.node, *names, options)

    def _on_item(self, item: Item) -> None:
        self._has_read.set() if item.kind == native.DONE else self._items.append(item)

    async def run(self) -> None:
        receipts = itertools.count(1)
        working: set[asyncio.Task[None]] = set()
        try:
            while self._handle and self._tag is not None:
                if failed := native.read(self._queue.node, self._tag, self._handle):
                    native.free(failed)  # The node is about to stop.
                    return
                self._queue.receivers[self._tag] = self._on_item
                await self._has_read.wait()
                self._has_read.clear()
                items, self._items = self._items, []
                for item in items:
                    if item.kind == native.NOTE and item.code != native.OK:
                        raise item.error()
                    if isinstance(told := convert(item), Event):
                        working.add(task := asyncio.create_task(self._work(next(receipts), told, item.code)))
                        task.add_done_callback(working.discard)
                    else:
                        complain(told)
        finally:
            for task in working:
                task.cancel()

    async def _work(self, receipt: int, event: Event, attempt: int) -> None:
        task = asyncio.current_task()
        assert task is not None
        # A thread cannot be stopped. Its event stays unsettled while it runs, so the keeper sends this member no more.
        can_stop = getattr(self._handler, "is_cancellable", True)
        timer = self._queue.loop.call_later(self._ack_wait, task.cancel) if can_stop else None
        failure: bytes | None = b"its handler was cancelled"
        try:
            if "traceparent" in event.headers:
                _tracing.adopt(event.headers["traceparent"])
            work = self._handler(event)
            if not inspect.isawaitable(work):
                raise TypeError("handler: must be a coroutine function (async def)")
            await work
            failure = None
        except Exception as error:
            log.exception("attempt %d at an event of %s has failed", attempt, event.topic)
            failure = repr(error)[:_REASON_CHARACTERS_MAX].replace("\0", "").encode(errors="replace")
        finally:
            if timer:
                timer.cancel()
            if self._handle:
                native.free(native.settle(self._queue.node, self._handle, receipt, failure))
