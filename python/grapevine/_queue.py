"""A running node's queue on an asyncio loop: it gives each item to whoever waits for its tag."""

import asyncio
import collections
import concurrent.futures
import contextlib
import ctypes
import itertools
import logging
import os
import threading
import warnings
import weakref
from collections.abc import Callable
from typing import Any, TypeVar

from . import _native as native
from ._errors import DeadlineError, Error
from ._native import Item
from ._reader import add_reader

log = logging.getLogger("grapevine")
_LEVELS = {1: logging.ERROR, 2: logging.WARNING, 3: logging.INFO}
_Resource = TypeVar("_Resource", bound="Resource")


def _note_fork() -> None:
    for queue in _queues:
        queue.is_inherited = True


_queues: "weakref.WeakSet[Queue]" = weakref.WeakSet()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_note_fork)


def _stop_forgotten(node: int, process: int) -> None:
    if os.getpid() == process:
        if (failed := native.stop(node)) and (error := native.take_error(failed)).code != "closed":
            log.warning("%s", error)
        warnings.warn("unclosed grapevine.Node", ResourceWarning, stacklevel=1)


async def start_in_thread(settings: Any) -> int:
    """Starts a node that waits for its issuer first. If that is cancelled, the node is stopped once it is there."""
    started: concurrent.futures.Future[int] = concurrent.futures.Future()
    started.set_running_or_notify_cancel()

    def run() -> None:
        try:
            started.set_result(native.opened(native.start, settings))
        except Error as error:
            started.set_exception(error)

    threading.Thread(target=run, name="grapevine-join", daemon=True).start()
    try:
        return await asyncio.wrap_future(started)
    except asyncio.CancelledError:
        started.add_done_callback(lambda done: done.exception() or native.free(native.stop(done.result())))
        raise


class Backlog:
    """Operations for which the node has no room yet. They are begun in order."""

    def __init__(self) -> None:
        self._waiting: collections.OrderedDict[asyncio.Future[None], Callable[[], int | None]]
        self._waiting = collections.OrderedDict()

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
        self._waiting[begun] = begin
        timer = None if deadline is None else loop.call_at(deadline, expire)
        try:
            await begun
        finally:
            if timer:
                timer.cancel()
            if self._waiting.pop(begun, None):  # It has given up, and the next one may be smaller.
                self.resume()

    def resume(self) -> None:
        while self._waiting:
            begun, begin = next(iter(self._waiting.items()))
            try:
                if not begun.done():
                    if not self._try(begin):
                        return
                    begun.set_result(None)
            except Error as error:
                begun.set_exception(error)
            del self._waiting[begun]


class Queue:
    """Takes over a node. It lives while its loop reads it; after that it stops a node that was left open."""

    def __init__(self, node: int, loop: asyncio.AbstractEventLoop) -> None:
        self.node = node
        self.loop = loop
        self.is_inherited = False  # By the child of a fork.
        _queues.add(self)
        self._finalizer = weakref.finalize(self, _stop_forgotten, self.node, os.getpid())
        self._finalizer.atexit = False  # The library does that, after the program's own handlers.
        descriptor = ctypes.c_int()
        native.check(native.descriptor(self.node, descriptor))
        self.new_tag = itertools.count(1).__next__
        self.receivers: dict[int, Callable[[Item], None]] = {0: self._on_own}  # DONE removes its receiver.
        self.inboxes: dict[int, collections.deque[Item]] = {}  # Of subscriptions, for all but their DONE.
        self.messages, self.events = Backlog(), Backlog()
        self.resources: weakref.WeakSet[Resource] = weakref.WeakSet()
        self.tasks: set[asyncio.Task[None]] = set()  # Of handlers, until they end.
        self.flushing: set[asyncio.Future[None]] = set()  # Of streams that are closed, and still write.
        self.stopped = asyncio.Event()
        self.failure: Error | None = None  # Of the hand-over.
        self._items: collections.deque[Item] = collections.deque()
        self._batch = ctypes.c_void_p()
        self._remove_reader = add_reader(self.loop, descriptor.value, self._drain)

    def _drain(self) -> None:
        """KeyboardInterrupt can come anywhere. What it leaves in `_batch` or `_items` is handled later."""
        try:
            if not self._batch and not self.stopped.is_set():
                native.check(native.receive(self.node, 0, self._batch))
            if batch := self._batch.value:
                self._items += native.unpack(batch)
                self._batch.value = None
                native.free(batch)
            self._dispatch()
        except BaseException:
            if self._batch or self._items:
                self.loop.call_soon(self._drain)
            raise

    def _dispatch(self) -> None:
        items, receivers, inboxes = self._items, self.receivers, self.inboxes
        while items:
            item = items[0]
            inbox = inboxes.get(item.tag) if item.kind != native.DONE else None
            del items[0]
            if inbox is not None:  # Since the line above there was no call, at which an interrupt could lose an event.
                inbox.append(item)
                continue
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

    def stop(self) -> None:
        """Blocks until the node has left, unless it has already."""
        if self.stopped.is_set() or self.is_inherited:
            return
        self._finalizer.detach()
        self._remove_reader()
        try:
            for resource in list(self.resources):
                with contextlib.suppress(RuntimeError):  # The loop is closed.
                    resource._on_stop()
        finally:
            if (failed := native.stop(self.node)) and (error := native.take_error(failed)).code != "closed":
                self.failure = error
        if self.loop.is_closed():  # Nobody is left to be told.
            self.stopped = asyncio.Event()
            self.stopped.set()
            return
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
