"""Changes of the members or of the node's health, as an asynchronous iterator."""

import asyncio
import collections
import weakref
from collections.abc import Callable
from typing import Generic, TypeVar

from . import _native as native
from ._errors import Error
from ._native import Item
from ._queue import Queue, Resource

_Change = TypeVar("_Change")
_WAITING_MAX = 4096  # As in the library.


class Watch(Resource, Generic[_Change]):
    """Iterate over it with `async for`. The iteration ends when it, or its node, is closed.

    If more than 4,096 changes wait, further ones are dropped, and the iteration raises an Error with the code "lost" in
    their place. List the present state then, and go on.
    """

    def __init__(self, queue: Queue, kind: int, convert: Callable[[Item], _Change]) -> None:
        super().__init__(queue)
        self._convert = convert
        self._items: collections.deque[Item] = collections.deque()
        self._changed = asyncio.Event()
        self._tag = queue.new_tag()
        self._handle = native.opened(native.watch, queue.node, self._tag, kind)
        weak: Watch[_Change] = weakref.proxy(self)  # So that one that nobody refers to closes.
        queue.receivers[self._tag] = lambda item: weak._on_item(item)

    def _on_item(self, item: Item) -> None:
        if len(self._items) < _WAITING_MAX:
            self._items.append(item)
        elif self._items[-1].kind != native.LOST:
            self._items.append(item._replace(kind=native.LOST))
        self._changed.set()

    def close(self) -> None:
        super().close()
        self._changed.set()

    def __del__(self) -> None:
        super().close()

    async def _skip(self) -> None:
        """Waits for a change, and drops all that have come."""
        await self._changed.wait()
        self._changed.clear()
        self._items.clear()

    def __aiter__(self) -> "Watch[_Change]":
        return self

    async def __anext__(self) -> _Change:
        while self._handle and not self._items:
            self._changed.clear()
            await self._changed.wait()
        if not self._handle:
            raise StopAsyncIteration
        item = self._items.popleft()
        if item.kind == native.LOST:
            raise Error("changes were dropped, because too many waited", code="lost")
        return self._convert(item)
