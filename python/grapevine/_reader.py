"""Waits for a descriptor on any asyncio loop."""

import asyncio
import contextlib
import select
import threading
import weakref
from collections.abc import Callable


def add_reader(loop: asyncio.AbstractEventLoop, descriptor: int, callback: Callable[[], None]) -> Callable[[], object]:
    """Calls `callback` on the loop while the descriptor is readable. Returns the function that ends that."""
    try:
        loop.add_reader(descriptor, callback)
    except NotImplementedError:  # The proactor, which is the default loop on Windows.
        return _ReaderThread(loop, descriptor, callback).stop
    return lambda: loop.remove_reader(descriptor)


class _ReaderThread:
    """Holds the callback as long as the loop is open, as add_reader() does, and ends with the loop or with stop()."""

    _LOOK_SECONDS = 1.0

    def __init__(self, loop: asyncio.AbstractEventLoop, descriptor: int, callback: Callable[[], None]) -> None:
        self._loop, self._descriptor = weakref.ref(loop), descriptor
        self._callback: Callable[[], None] | None = callback
        self._idle = threading.Event()
        self._idle.set()
        threading.Thread(target=self._run, name="grapevine-reader", daemon=True).start()

    def stop(self) -> None:
        self._callback = None
        self._idle.set()

    def _is_wanted(self) -> bool:
        loop = self._loop()
        return self._callback is not None and loop is not None and not loop.is_closed()

    def _run(self) -> None:
        with contextlib.suppress(OSError, RuntimeError):  # The descriptor or the loop has been closed.
            while self._is_wanted():
                if self._idle.wait(self._LOOK_SECONDS) and select.select([self._descriptor], [], [], self._LOOK_SECONDS)[0]:
                    self._wake()
        self._callback = None

    def _wake(self) -> None:
        self._idle.clear()
        if loop := self._loop():
            loop.call_soon_threadsafe(self._call)

    def _call(self) -> None:
        try:
            if self._callback:
                self._callback()
        finally:
            self._idle.set()
