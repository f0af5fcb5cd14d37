"""A node for scripts and notebooks, without asyncio.

    with grapevine.blocking.Node(mesh="m", type="script", seeds=[ticket]) as node:
        print(node.request("m.broker", b"hello"))
        for event in node.subscribe("acme/**", start="start"):
            print(event.topic, event.data)

Each method is that of `grapevine.Node`, which describes it. Any thread may call them, and Ctrl-C cancels them.
A logging handler must not, because the node logs on the thread that they wait for; put it behind a QueueHandler.
"""

import asyncio
import contextlib
import inspect
import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, TypeVar

import grapevine

from . import _native as native
from ._events import Notification, Start, SubscriptionStart
from ._native import Buffer
from ._node import Setting, is_failure
from ._threads import OnThreads, Runner

__all__ = ["Node", "Resource", "Subscription"]
_Resource = TypeVar("_Resource", bound="Resource")


class Resource:
    """Something of a node that lasts until `close()`, the end of a `with` block, or the node's end."""

    def __init__(self, runner: Runner, resource: grapevine.Resource) -> None:
        self._runner, self._resource = runner, resource

    def close(self) -> None:
        """Ends it. A second call does nothing."""
        with contextlib.suppress(grapevine.ClosedError):
            self._runner.call(self._resource.close)

    def __enter__(self: _Resource) -> _Resource:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Subscription(Resource):
    """As `grapevine.Subscription`, for a plain `for`. One thread at a time may iterate."""

    _resource: grapevine.Subscription

    @property
    def cursor(self) -> str:
        """A line of text that stands for all that the iteration has returned."""
        return self._resource.cursor

    @property
    def buffered(self) -> int:
        """How many notifications can be taken without waiting."""
        return self._resource.buffered

    def waiting_for(self) -> list[grapevine.Note]:
        """The publishers and keepers that have not answered, or have events that are still to come."""
        return self._resource.waiting_for()

    def _fill(self, timeout: float | None) -> bool:
        seconds = None if timeout is None else max(timeout, 0.001)  # With 0, wait_for() would not even begin to read.
        try:
            return self._resource._has_next() or self._runner.wait(
                lambda: asyncio.wait_for(self._resource._fill(), seconds)
            )
        except grapevine.ClosedError:
            return False
        except asyncio.TimeoutError:
            raise grapevine.DeadlineError(f"nothing has come within {timeout} s", code="deadline") from None

    def notifications(self, timeout: float | None = None) -> Iterator[Notification]:
        """Each Event, Gap, CaughtUp and Note. Raises DeadlineError if nothing comes for `timeout` seconds."""
        while self._fill(timeout) and (told := self._resource._take()) is not None:
            yield told

    def batches(self, timeout: float | None = None) -> Iterator[list[grapevine.Event]]:
        """All events that have arrived, as one list. Raises DeadlineError if nothing comes for `timeout` seconds."""
        while self._fill(timeout):
            if events := self._resource._take_events():
                yield events

    def __iter__(self) -> "Subscription":
        return self

    def __next__(self) -> grapevine.Event:
        while self._fill(None):
            if (event := self._resource._take_event()) is not None:
                return event
        raise StopIteration


class Node:
    """As `grapevine.Node`, with the same arguments. It runs at once, until `close()` or the end of `with`."""

    def __init__(
        self,
        *,
        mesh: str | None = None,
        type: str | None = None,
        token: str | os.PathLike[str] | None = None,
        seeds: Iterable[str] = (),
        data_dir: str | os.PathLike[str] | None = None,
        bind: str | Iterable[str] = (),
        **settings: Setting,
    ) -> None:
        self._node = grapevine.Node(
            mesh=mesh, type=type, token=token, seeds=seeds, data_dir=data_dir, bind=bind, **settings
        )
        self._runner = Runner(self._node)

    def close(self) -> bool:
        """Hands over its events, and leaves the mesh. A second call does nothing."""
        self._leave()
        return self._node._is_handed_over()

    def _leave(self) -> None:
        self._runner.close(self._node._leave)

    def wait_closed(self) -> None:
        """Waits until another thread, or a signal handler, has closed the node. Raises DeniedError after a removal."""
        self._runner.close(self._node.wait_closed)

    def __enter__(self) -> "Node":
        return self

    def __exit__(self, _kind: object, raised: BaseException | None, _trace: object) -> None:
        self._leave() if is_failure(raised) else self.close()

    @property
    def name(self) -> str:
        """Such as "m.worker.239dc9"."""
        return self._node.name

    @property
    def id(self) -> str:
        """Its public key, as 64 hex characters."""
        return self._node.id

    @property
    def ticket(self) -> str:
        """For the `seeds` of other nodes."""
        return self._node.ticket

    def members(self) -> list[grapevine.Member]:
        """The nodes of this mesh that are known now."""
        return self._node.members()

    def health(self) -> list[grapevine.Issue]:
        """What is wrong with this node now."""
        return self._node.health()

    def wait_for(self, name: str, *, count: int = 1, timeout: float = 10) -> list[grapevine.Member]:
        """Waits up to `timeout` seconds until `count` members fit a name."""
        return self._runner.wait(lambda: self._node.wait_for(name, count=count, timeout=timeout))

    def call(self, operation: str, /, **arguments: object) -> dict[str, Any]:
        """Runs an operation of this node, and returns its result."""
        return self._runner.wait(lambda: self._node.call(operation, **arguments))

    def request(
        self, name: str, data: Buffer, *, timeout: float = 10, idempotent: bool = False, ordered: bool = False
    ) -> bytes:
        """Returns the reply of the receiver's handler. Raises DeliveryError, at the latest after `timeout` seconds."""
        return self._runner.wait(
            lambda: self._node.request(name, data, timeout=timeout, idempotent=idempotent, ordered=ordered)
        )

    def send(
        self, name: str, data: Buffer, *, timeout: float = 10, idempotent: bool = False, ordered: bool = False
    ) -> None:
        """As `request`, without a reply."""
        self._runner.wait(lambda: self._node.send(name, data, timeout=timeout, idempotent=idempotent, ordered=ordered))

    def serve(
        self,
        handler: Callable[[grapevine.Message], Buffer | None],
        name: str = "",
        *,
        allow: str | Iterable[str] = (),
        concurrency: int = 8,
        backlog: int = 1024,
    ) -> Resource:
        """Calls the plain function `handler(message)` for each message, on up to `concurrency` threads.

        A handler that has begun cannot be cancelled.
        """
        threads = self._on_threads(handler, concurrency)
        return self._open(
            lambda: self._node.serve(threads, name, allow=allow, concurrency=concurrency, backlog=backlog)
        )

    @staticmethod
    def _on_threads(handler: Callable[[Any], Any], concurrency: int) -> OnThreads:
        if not callable(handler) or inspect.iscoroutinefunction(handler):
            raise TypeError("handler: must be a plain function; coroutine functions are for grapevine.Node")
        return OnThreads(handler, native.number("concurrency", concurrency, 1, 1024))

    def _open(self, make: Callable[[], grapevine.Resource]) -> Resource:
        return Resource(self._runner, self._runner.call(make))

    def expose(self, service: str, address: str | int, *, allow: str | Iterable[str]) -> Resource:
        """Offers a TCP server as a service to those in `allow`."""
        return self._open(lambda: self._node.expose(service, address, allow=allow))

    def forward(self, address: str | int, name: str) -> Resource:
        """Listens at an address, and connects each client to a service. Use it with any blocking client library."""
        return self._open(lambda: self._node.forward(address, name))

    def publish(
        self,
        topic: str,
        data: Buffer,
        *,
        headers: Mapping[str, str] | None = None,
        copies: int = 0,
        timeout: float | None = None,
    ) -> grapevine.Position:
        """Appends an event to this node's log, and waits until it is stored, for at most `timeout` seconds."""
        return self._runner.wait(
            lambda: self._node.publish(topic, data, headers=headers, copies=copies, timeout=timeout)
        )

    def publish_many(
        self,
        topic: str,
        payloads: Iterable[Buffer],
        *,
        headers: Mapping[str, str] | None = None,
        copies: int = 0,
        timeout: float | None = None,
    ) -> grapevine.Position:
        """Appends one event for each payload, and waits until all are stored."""
        return self._runner.wait(
            lambda: self._node.publish_many(topic, payloads, headers=headers, copies=copies, timeout=timeout)
        )

    def consume(
        self,
        pattern: str,
        group: str,
        handler: Callable[[grapevine.Event], object],
        *,
        start: Start = "start",
        concurrency: int = 1,
        ack_wait: float = 30,
        attempts: int = 5,
    ) -> None:
        """Works as a member of a consumer group, until the node is closed. `handler(event)` runs on other threads.

        A call that outlasts `ack_wait` cannot be stopped. Its event has failed and goes to another member, and this
        one gets no more events until the call has returned.
        """
        threads = self._on_threads(handler, concurrency)
        self._runner.wait(
            lambda: self._node.consume(
                pattern, group, threads, start=start, concurrency=concurrency, ack_wait=ack_wait, attempts=attempts
            )
        )

    def subscribe(self, pattern: str, *, start: SubscriptionStart = "now", cursor: str | None = None) -> Subscription:
        """Subscribes to the topics that match."""
        return Subscription(
            self._runner, self._runner.call(lambda: self._node.subscribe(pattern, start=start, cursor=cursor))
        )
