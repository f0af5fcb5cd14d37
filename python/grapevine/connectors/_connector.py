"""Moves records between a node and an engine.

There is one way to recover: after any failure, the engine's client is closed, and the work starts over from what was
saved. So `kill -9` takes the same path as each lost connection.
"""

import asyncio
import collections
import contextlib
import json
import logging
import math
import time
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

from .._errors import DeniedError, Error, InvalidError
from .._events import Notification, Start
from .._node import Node
from .._types import Event, Gap, Note
from . import _records as records
from ._records import Record, Refusal, Sink, Source, Unavailable

log = logging.getLogger("grapevine.connector")

BATCH_MAX = 1000  # Records that are under way at once.
_RETRY_MIN, _RETRY_MAX = 0.5, 15.0
# A cursor has 80 bytes for each publisher, so a large one is saved less often.
_CURSOR_BYTES_PER_SECOND = 100_000
_SAVE_PAUSE_MIN, _SAVE_PAUSE_MAX = 0.2, 10.0
_PAYLOAD_MAX = 16 << 20
_NOTE_CHARACTERS_MAX = 500  # Of each header of a dead letter, so that all fit into an event.
_SLOW_AFTER = 10.0
_REASON = "dead-reason"
_REFUSALS = InvalidError, DeniedError

_Engine = TypeVar("_Engine")


class Connector:
    """`copies` is how many keepers must have an event before its source may forget it."""

    def __init__(self, node: Node, name: str, *, has_disk: bool, copies: int, dead_letters: str | None) -> None:
        self._node, self._name, self._has_disk = node, name, has_disk
        self._copies, self._dead_letters = copies, dead_letters
        self._mesh = "mesh:" + node.name.partition(".")[0]
        self.counts = collections.Counter(dict.fromkeys(("copied", "dead_lettered", "returning", "gaps", "retries"), 0))

    async def keep_running(
        self,
        connect: Callable[[], contextlib.AbstractAsyncContextManager[_Engine]],
        work: Callable[[_Engine], Awaitable[None]],
    ) -> None:
        """Raises only what a retry cannot mend."""
        delay = _RETRY_MIN
        while True:
            began = time.monotonic()
            try:
                async with connect() as engine:
                    return await work(engine)
            except (Unavailable, Error) as error:
                if isinstance(error, Error) and error.code not in ("exhausted", "busy", "failed"):
                    raise
                delay = _RETRY_MIN if time.monotonic() - began > 4 * _RETRY_MAX else min(2 * delay, _RETRY_MAX)
                self.counts["retries"] += 1
                log.warning("%s; trying again in %g s", error, delay)
            await asyncio.sleep(delay)

    async def export(self, sink: Sink, pattern: str, start: Start) -> None:
        saved = await sink.load()
        with self._node.subscribe(pattern, start=start, cursor=saved) as subscription:
            log.info("exporting %s to %s, %s", pattern, sink.origin, sink.promise)
            items, is_unsaved, save_at = subscription.notifications(), True, 0.0
            coming: asyncio.Future[Notification | None] | None = None
            try:
                while True:
                    coming = coming or asyncio.ensure_future(anext(items, None))
                    await asyncio.wait([coming], timeout=max(0, save_at - time.monotonic()) if is_unsaved else None)
                    if coming.done():
                        first, coming, is_unsaved = coming.result(), None, True
                        if first is None:
                            return
                        more = range(min(subscription.buffered, BATCH_MAX - 1))
                        await self._write(sink, [first, *[await anext(items) for _ in more]])
                    if time.monotonic() < save_at:
                        continue
                    # Nothing was awaited while `coming` ran, so the cursor has no event that was not written.
                    cursor, is_unsaved = subscription.cursor, False
                    if cursor != saved:
                        await sink.commit(saved := cursor)
                        pause = min(max(len(cursor) / _CURSOR_BYTES_PER_SECOND, _SAVE_PAUSE_MIN), _SAVE_PAUSE_MAX)
                        save_at = time.monotonic() + pause
            finally:
                if coming:
                    coming.cancel()

    async def _write(self, sink: Sink, items: list[Notification]) -> None:
        for told in items:
            if isinstance(told, Gap):
                self.counts["gaps"] += 1
                count = told.end.offset - told.start.offset
                log.warning("%d events of %s by %s are missed: %s", count, told.tenant, told.publisher, told.reason)
            elif isinstance(told, Note):
                log.warning("%s: %s", told.holder[:10], told.text)
        taken = [records.record_of(told, self._mesh) for told in items if isinstance(told, Event)]
        fresh = self._without_returning(taken, sink.origin)
        refusals = await sink.write(fresh) if fresh else []
        await self._bury([one for one in refusals if _REASON not in one.record.headers], "", sink.origin)
        for refusal in refusals:
            if _REASON in refusal.record.headers:  # It is a dead letter already, and stays where it is.
                self._count_dead_letter(refusal)
        self.counts["copied"] += len(fresh) - len(refusals)

    async def import_(self, source: Source, into: str) -> None:
        is_once = source.has_ids and self._has_disk
        promise = "without duplicates" if is_once else "at least once"
        log.info("importing from %s into %s, %s", source.origin, into, promise)
        while True:
            fresh = self._without_returning(await source.read(), self._mesh)
            stored = [await self._publish_record(record, into, source.origin) for record in fresh]
            errors = await self._stored(stored)
            refusals = [Refusal(record, str(error)) for record, error in zip(fresh, errors) if error]
            await self._bury(refusals, into, source.origin)
            await source.acknowledge()
            self.counts["copied"] += len(fresh) - len(refusals)

    async def _publish_record(self, record: Record, into: str, engine: str) -> "asyncio.Future[object]":
        topic = records.topic_of(record, into.split("/"))
        return await self._publish(topic, record.data, records.headers_of(record, engine))

    def _without_returning(self, taken: list[Record], destination: str) -> list[Record]:
        fresh = [record for record in taken if not records.has_been_at(record, destination)]
        self.counts["returning"] += len(taken) - len(fresh)
        return fresh

    async def _bury(self, refusals: list[Refusal], into: str, engine: str) -> None:
        """Publishes dead letters. They count as having been at the engine too, so no engine refuses one twice."""
        stored = []
        for record, reason in refusals:
            topic = self._dead_letters or f"{into or record.parts[0]}/dead-letters/{self._name}"
            fits = len(record.data) <= _PAYLOAD_MAX
            notes = {
                _REASON: reason + ("" if fits else "; its payload is left out"),
                "dead-topic": "/".join(record.parts),
                "dead-source": record.id,
                "dead-headers": json.dumps(record.headers),
            }
            headers = {name: text[:_NOTE_CHARACTERS_MAX] for name, text in notes.items()}
            headers[records.VIA] = records.with_via(record.headers, engine)[records.VIA][-_NOTE_CHARACTERS_MAX:]
            if record.id:
                headers[records.EVENT_ID] = records.digest(self._name, engine, record.id)
            stored.append(await self._publish(topic, record.data if fits else b"", headers))
        for refusal, error in zip(refusals, await self._stored(stored)):
            if error:
                text = f"a record is refused ({refusal.reason}), and so is its dead letter ({error})"
                raise DeniedError(text + "; see --dead-letters", code="denied")
            self._count_dead_letter(refusal)

    def _count_dead_letter(self, refusal: Refusal) -> None:
        self.counts["dead_lettered"] += 1
        if math.log10(count := self.counts["dead_lettered"]).is_integer():
            log.warning("dead letter %d, from %r: %s", count, "/".join(refusal.record.parts), refusal.reason)

    async def _publish(self, topic: str, data: bytes, headers: dict[str, str]) -> "asyncio.Future[Any]":
        """Some errors are found at once, and others by the node. The result has either kind."""
        try:
            return await self._node.publish_async(topic, data, headers=headers, copies=self._copies)
        except InvalidError as error:
            (failed := asyncio.get_running_loop().create_future()).set_exception(error)
            return failed

    async def _stored(self, events: "list[asyncio.Future[Any]]") -> list[BaseException | None]:
        """Returns for each event why it is refused, and raises any other error."""
        outcomes = asyncio.gather(*events, return_exceptions=True)
        if (await asyncio.wait([outcomes], timeout=_SLOW_AFTER))[1]:
            log.warning("waiting for %s", "keepers; see 'grapevine topics'" if self._copies else "the disk")
        errors = [outcome if isinstance(outcome, BaseException) else None for outcome in await outcomes]
        if other := next((error for error in errors if error and not isinstance(error, _REFUSALS)), None):
            raise other
        return errors
