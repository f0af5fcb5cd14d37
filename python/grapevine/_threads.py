"""The threads of the blocking face.

Callers wait on a SimpleQueue and hold no lock, so that a signal handler may call while they do.
"""

import asyncio
import contextlib
import contextvars
import os
import threading
import weakref
from collections.abc import Awaitable, Callable
from queue import SimpleQueue
from typing import Any, TypeVar

from ._errors import ClosedError
from ._node import Node

_Result = TypeVar("_Result")


def _closed(where: str = "") -> ClosedError:
    return ClosedError("the node is closed" + where, code="closed")


class Runner:
    """An event loop on a thread, which ends when its node has stopped."""

    def __init__(self, node: Node) -> None:
        self._process, self._has_ended = os.getpid(), False
        self._callers: set[SimpleQueue[asyncio.Task[Any] | None]] = set()
        started: SimpleQueue[Exception | None] = SimpleQueue()
        self._thread = threading.Thread(target=self._run, args=(node, started), name="grapevine", daemon=True)
        self._thread.start()
        if error := started.get():
            raise error

    def _run(self, node: Node, started: "SimpleQueue[Exception | None]") -> None:
        try:
            asyncio.run(self._attend(node, started))
        except Exception as error:
            started.put(error)
        finally:
            self._has_ended = True
            for caller in self._callers.copy():
                caller.put(None)

    async def _attend(self, node: Node, started: "SimpleQueue[Exception | None]") -> None:
        await node.start()
        try:
            self._loop = asyncio.get_running_loop()
            started.put(None)
            await node._wait_stopped()
        finally:
            await node._leave()
        if others := asyncio.all_tasks() - {asyncio.current_task()}:  # They have their results or errors by now.
            await asyncio.wait(others)

    def wait(self, make: Callable[[], Awaitable[_Result]]) -> _Result:
        if os.getpid() != self._process:
            raise _closed(" in the child of a fork")
        if threading.current_thread() is self._thread:
            raise RuntimeError("a blocking call from the node's own thread, as by a logging handler, would never end")
        ended: SimpleQueue[asyncio.Task[Any] | None] = SimpleQueue()
        tasks: list[asyncio.Task[_Result]] = []

        async def work() -> _Result:
            return await make()

        def begin() -> None:
            tasks.append(self._loop.create_task(work()))
            tasks[0].add_done_callback(ended.put)

        self._callers.add(ended)
        try:
            self._post(begin)
            if self._has_ended and ended.empty() or ended.get() is None or tasks[0].cancelled():
                raise _closed()
        except BaseException:
            self._post(lambda: [task.cancel() for task in tasks])
            raise
        finally:
            self._callers.discard(ended)
        return tasks[0].result()

    def _post(self, work: Callable[[], object]) -> None:
        with contextlib.suppress(RuntimeError):  # The loop is closed, and its thread tells all callers.
            self._loop.call_soon_threadsafe(work)

    def call(self, function: Callable[[], _Result]) -> _Result:
        async def work() -> _Result:
            return function()

        return self.wait(work)

    def close(self, make: Callable[[], Awaitable[None]]) -> None:
        with contextlib.suppress(ClosedError):
            self.wait(make)
        self._thread.join()


def _work(jobs: "SimpleQueue[Callable[[], None] | None]") -> None:
    while job := jobs.get():
        job()
        del job
    jobs.put(None)


class OnThreads:
    """Makes a coroutine function of a plain one. A call that is cancelled before it has a thread leaves nothing behind.

    A ThreadPoolExecutor would keep its arguments, and refuses work once the main thread has returned.
    """

    is_cancellable = False  # Once it has a thread.

    def __init__(self, function: Callable[[Any], Any], count: int) -> None:
        self._function, self._free = function, asyncio.Semaphore(count)
        self._jobs: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        weakref.finalize(self, self._jobs.put, None).atexit = False
        for _ in range(count):
            threading.Thread(target=_work, args=(self._jobs,), name="grapevine-handler", daemon=True).start()

    async def __call__(self, argument: Any) -> Any:
        await self._free.acquire()
        loop, context = asyncio.get_running_loop(), contextvars.copy_context()
        outcome: asyncio.Future[tuple[Any, BaseException | None]] = loop.create_future()

        def finish(result: Any, error: BaseException | None) -> None:
            self._free.release()
            if not outcome.done():
                outcome.set_result((result, error))

        def job() -> None:
            result, error = None, None
            try:
                result = context.run(self._function, argument)
            except BaseException as raised:
                error = raised
            with contextlib.suppress(RuntimeError):  # The node is closed.
                loop.call_soon_threadsafe(finish, result, error)

        self._jobs.put(job)
        result, error = await outcome
        if error:
            raise error if isinstance(error, Exception) else RuntimeError(f"the handler has raised {error!r}")
        return result
