"""Handlers of messages."""

import asyncio
import contextvars
import functools
import inspect
from collections.abc import Awaitable, Callable

from . import _native as native
from . import _tracing
from ._native import Buffer, Item
from ._queue import Queue, Resource, log
from ._types import Message

Handler = Callable[[Message], Awaitable[Buffer | None]]


class Service(Resource):
    def __init__(self, queue: Queue, handler: Handler, name: str, options: native.ServeOptions) -> None:
        super().__init__(queue)
        if not callable(handler):
            raise TypeError(f"handler: must be a coroutine function, not {type(handler).__name__}")
        self._context = contextvars.copy_context()
        self._tag = queue.new_tag()
        self._handle = native.opened(native.serve, queue.node, self._tag, native.served_name(name), options)
        queue.receivers[self._tag] = functools.partial(self._on_message, handler)  # Closing lets go of the handler.

    def _on_message(self, handler: Handler, item: Item) -> None:
        work = self._handle_message(handler, item)
        self._queue.tasks.add(self._context.run(lambda: self._queue.loop.create_task(work)))

    async def _handle_message(self, handler: Handler, item: Item) -> None:
        _, handle, _, _, flags, name, peer, peer_name, data, _, _, time_ms, fields = item
        message = Message(
            data,
            name,
            peer,
            peer_name,
            bool(flags & native.IS_VOUCHED),
            bool(flags & native.IS_REQUEST),
            time_ms / 1000,
        )
        task = asyncio.current_task()
        assert task is not None
        timer = self._queue.loop.call_later(message.time_left, task.cancel)
        try:
            if fields:
                for traceparent in item.values("traceparent"):
                    _tracing.adopt(traceparent)
            work = handler(message)
            if not inspect.isawaitable(work):
                raise TypeError("handler: must be a coroutine function (async def)")
            reply = await work
            self._answer(handle, native.OK, b"" if reply is None else native.data("the handler's result", reply))
        except Exception:
            log.exception("the handler of a message to %s has failed", name)
            self._answer(handle, native.HANDLER_FAILED, b"the handler has failed; its node's log says why")
        except asyncio.CancelledError:
            if self._queue.loop.time() < timer.when() - 0.001:  # Otherwise its sender's own deadline tells.
                self._answer(handle, native.HANDLER_FAILED, b"the handler was cancelled")
            raise
        finally:
            timer.cancel()
            self._queue.tasks.discard(task)

    def _answer(self, handle: int, code: int, data: bytes) -> None:
        if failed := native.answer(self._queue.node, handle, code, data, len(data)):
            error = native.take_error(failed)
            if error.code != "closed":  # That one is too late, and its sender knows.
                raise error
