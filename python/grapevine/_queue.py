"""A running node's queue on an asyncio loop: it gives each item to whoever waits for its tag."""

import asyncio
import collections
import ctypes
import itertools
import logging
import os
import warnings
import weakref
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from . import _native as native
from ._errors import ClosedError, DeadlineError, Error
from ._native import Item

log = logging.getLogger("grapevine")
_LEVELS = {1: logging.ERROR, 2: logging.WARNING, 3: logging.INFO}
_Resource = TypeVar("_Resource", bound="Resource")


def _stop_forgotten(node: int, process: int) -> None:
    if os.getpid() == process:
        native.free(native.stop(node))
        warnings.warn("unclosed grapevine.Node", ResourceWarning, stacklevel=1)


class Backlog:
    """Operations for which the node has no room yet. They are begun in order."""

    def __init__(self) -> None:
        self._waiting: collections.deque[tuple[Callable[[], int | None], asyncio.Future[None]]] = collections.deque()

    def try_now(self, begin: Callable[[], int | None]) -> bool:
        return not self._waiting and self._try(begin)

    @staticmethod
    def _try(begin: Callable[[], int | None]) -> bool:
        failed = begin()
        if not failed:
            return True
        error = native.take_error(failed)
        if error.code != "again":
            raise error
        return False

    async def wait(self, begin: Callable[[], int | None], deadline: float | None = None) -> None:
        def expire() -> None:
            if not begun.done():
                begun.set_exception(
                    DeadlineError("deadline: too many messages were under way to send it", code="deadline")
                )

        loop = asyncio.get_running_loop()
        begun: asyncio.Future[None] = loop.create_future()
        self._waiting.append((begin, begun))
        timer = None if deadline is None else loop.call_at(deadline, expire)
        try:
            await begun
        finally:
            if timer:
                timer.cancel()

    def resume(self) -> None:
        while self._waiting:
            begin, begun = self._waiting[0]
            try:
                if not begun.done():
                    if not self._try(begin):
                        return
                    begun.set_result(None)
            except Error as error:
                begun.set_exception(error)
            self._waiting.popleft()


class Queue:
    """Starts a node. It lives while its loop reads it; after that, or at exit, it stops a node that was left open."""

    def __init__(self, settings: Any, loop: asyncio.AbstractEventLoop) -> None:
        self.node = native.opened(native.start, settings)
        self.loop, self._process = loop, os.getpid()
        self._finalizer = weakref.finalize(self, _stop_forgotten, self.node, self._process)
        descriptor = ctypes.c_int()
        native.check(native.descriptor(self.node, descriptor))
        self._descriptor = descriptor.value
        self.new_tag = itertools.count(1).__next__
        self.receivers: dict[int, Callable[[Item], None]] = {0: self._on_own}  # DONE removes its receiver.
        self.messages, self.events = Backlog(), Backlog()
        self.resources: weakref.WeakSet[Resource] = weakref.WeakSet()
        self.tasks: set[asyncio.Task[None]] = set()
        self.flushing: set[asyncio.Future[None]] = set()  # Of streams that are closed, and still write.
        self.stopped = asyncio.Event()
        self._items: collections.deque[Item] = collections.deque()
        self.loop.add_reader(self._descriptor, self._drain)

    @property
    def is_inherited(self) -> bool:
        return os.getpid() != self._process

    def _drain(self) -> None:
        items, receivers = self._items, self.receivers  # What KeyboardInterrupt leaves in `items` is handled next time.
        try:
            items.extend(native.listed(native.receive, self.node, 0))
        except ClosedError:  # The process exits, and this is a daemon thread.
            self.stop()
        while items:
            item = items.popleft()
            receiver = receivers.pop(item.tag, None) if item.kind == native.DONE else receivers.get(item.tag)
            if receiver is not None:
                receiver(item)
            elif item.handle:  # A message or a stream that nobody wants any more.
                native.free(native.close(self.node, item.handle))
        self.messages.resume()
        self.events.resume()

    def _on_own(self, item: Item) -> None:
        if item.kind == native.LOG:
            logger, level = log.getChild(item.name), _LEVELS.get(item.code, logging.DEBUG)
            if logger.isEnabledFor(level):
                attributes = "".join(f" {name}={value.decode(errors='replace')}" for name, value in item.fields)
                logger.log(level, "%s%s", item.text(), attributes)
        elif item.kind == native.LOST:
            log.warning("lines of the log were lost, because the event loop was blocked")
        elif item.kind == native.STOPPED:
            self.stop()

    def spawn(self, work: Coroutine[Any, Any, None]) -> "asyncio.Task[None]":
        """A task that is cancelled when the node stops."""
        task = self.loop.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)
        return task

    def stop(self) -> None:
        """Blocks until the node has left, unless it has already."""
        if self.stopped.is_set() or self.is_inherited:
            return
        self._finalizer.detach()
        try:
            self.loop.remove_reader(self._descriptor)
            for resource in list(self.resources):
                resource._on_stop()
        finally:
            native.free(native.stop(self.node))
        for tag, receiver in list(self.receivers.items()):
            receiver(Item(tag, 0, native.DONE, native.CLOSED, 0, "", "", "", b"the node is closed", 0, 0, 0, ()))
        self.receivers.clear()
        self.messages.resume()
        self.events.resume()
        self.stopped.set()
        for task in self.tasks:
            task.cancel()


class Resource:
    """Something of a node that lasts until `close()`, the end of a `with` or `async with` block, or the node's end."""

    _handle = 0
    _tag: int | None = None

    def __init__(self, queue: Queue) -> None:
        self._queue = queue
        queue.resources.add(self)

    def close(self) -> None:
        """Ends it. A second call does nothing."""
        handle, self._handle = self._handle, 0
        if handle:
            native.free(native.close(self._queue.node, handle))
        if self._tag is not None:
            self._queue.receivers.pop(self._tag, None)

    def _on_stop(self) -> None:
        self.close()

    def __enter__(self: _Resource) -> _Resource:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self: _Resource) -> _Resource:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
