"""The node."""

import array
import asyncio
import contextlib
import ctypes
import functools
import json
import logging
import math
import os
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import Any

from . import _native as native
from . import _tracing
from ._errors import ClosedError, DeadlineError, DeniedError, Error, InvalidError
from ._events import Start, Subscription, SubscriptionStart, from_ms
from ._groups import Consumer, EventHandler
from ._native import Buffer, Item
from ._queue import Queue, Resource, log, start_in_thread
from ._serving import Handler, Service
from ._streams import Listener, StreamHandler, connected
from ._types import Issue, Member, MemberChange, Position
from ._watch import Watch

Setting = str | int | bool | os.PathLike[str] | Iterable[str | os.PathLike[str]] | None
_TIMEOUT_MAX = 60
_FLUSH_MAX = 2  # Seconds that close() gives to streams that are closed, and still write.
_EXPELLED_FOR = 10  # A node whose rights are changed is out until it has fetched its new ticket.
_SEARCH_EVERY = 0.6  # Seconds between searches for leaves, which nobody announces. A node reuses one for 0.5 s.
_RULES = ("expose", "allow", "proxy_protocol", "forward")
_SEND_OPTIONS_SIZE = ctypes.sizeof(native.SendOptions)


def _member(item: Item) -> Member:
    return Member(
        item.peer_name,
        item.peer,
        item.values("mesh")[0],
        item.values("type")[0],
        tuple(item.values("address")),
        tuple(item.values("service")),
        item.values("version")[0],
    )


def _issue(item: Item) -> Issue:
    return Issue(
        item.name,
        item.values("subject")[0],
        item.text(),
        bool(item.flags & native.IS_CRITICAL),
        item.time_ms / 1000,
        bool(item.flags & native.HAS_ENDED),
    )


def _fits(member: Member, name: str) -> bool:
    node, _, service = name.partition("/")
    is_named = node in (member.mesh, f"{member.mesh}.{member.type}", member.name, member.id)
    return is_named and (not service or service in member.services)


def _seconds(timeout: object, most: float, argument: str = "timeout") -> float:
    if not isinstance(timeout, (int, float)):
        raise TypeError(f"{argument}: must be a number of seconds, not {type(timeout).__name__}")
    if not 0 < timeout <= most:
        raise InvalidError(f"{argument}: must be above 0 and at most {most} s, not {timeout}", code="invalid")
    return timeout


def _sized(data: Buffer) -> tuple[bytes, int]:
    checked = native.data("data", data)
    return checked, len(checked)


def _flags(idempotent: bool, ordered: bool) -> int:
    return (native.IDEMPOTENT if idempotent else 0) | (native.ORDERED if ordered else 0)


def _publish_options(headers: Mapping[str, str] | None, copies: int) -> native.PublishOptions | None:
    traceparent = _tracing.current()
    if headers is None and not traceparent and copies == 0:
        return None
    if headers is not None and not isinstance(headers, Mapping):
        raise TypeError(f"headers: must be a mapping, not {type(headers).__name__}")
    fields = []
    for name, value in {**({"traceparent": traceparent} if traceparent else {}), **(headers or {})}.items():
        if not isinstance(value, str):
            raise TypeError(f"headers[{name!r}]: must be str, not {type(value).__name__}")
        encoded = value.encode(errors="surrogateescape")
        fields.append(native.Field(native.text("headers: a name", name), encoded, len(encoded)))
    return native.PublishOptions(
        ctypes.sizeof(native.PublishOptions),
        (native.Field * len(fields))(*fields),
        len(fields),
        native.number("copies", copies, 0, 16),
    )


def _on_delivered(queue: Queue, ended: "asyncio.Future[Item]", item: Item) -> None:
    if not ended.done():
        ended.set_result(item)
    elif item.handle:
        native.free(native.reset(queue.node, item.handle, 0))


def _on_stored(stored: "asyncio.Future[Position]", item: Item) -> None:
    if stored.done():
        return
    if item.code:
        stored.set_exception(item.error())
    else:
        stored.set_result(tuple.__new__(Position, (item.epoch, item.offset)))


def is_failure(raised: BaseException | None) -> bool:
    """Whether a block ends with an exception that an error of the hand-over must not hide."""
    return raised is not None and not (isinstance(raised, SystemExit) and not raised.code)


async def _stored(
    append: Callable[[], Awaitable[Awaitable[Position]]], topic: str, copies: int, timeout: float | None
) -> Position:
    if timeout is None:
        return await (await append())
    seconds = _seconds(timeout, math.inf)
    try:
        return await asyncio.wait_for(_stored(append, topic, copies, None), seconds)
    except asyncio.TimeoutError:
        where = f"with {copies} keepers" if copies else "here"
        raise DeadlineError(f"{topic}: not stored {where} within {timeout} s", code="deadline") from None


class Forwarding(Resource):
    """A rule of `Node.expose` or `Node.forward`. Closing it withdraws the rule."""

    def __init__(
        self, queue: Queue, standing: "list[list[tuple[str, object]]]", rules: list[tuple[str, object]]
    ) -> None:
        super().__init__(queue)
        self._standing, self._rules = standing, rules
        standing.append(rules)
        try:
            self._apply()
        except Error:
            self.close()
            raise

    def _apply(self) -> None:
        native.check(native.set_forwarding(self._queue.node, native.settings(sum(self._standing, []))))

    def close(self) -> None:
        if self._rules:
            self._standing.remove(self._rules)
            self._rules = []
            self._apply()

    def _on_stop(self) -> None:
        self._rules = []


class Node:
    """A member of a mesh, for asyncio. Use it with `async with`, or call `start` and `close`.

    It runs on a thread of its own, so it stays a member while Python is busy. This object belongs to the event loop
    that started it. In the child of a fork it is closed; start a new one there.

    Without arguments it joins through the node that runs on this host, as a leaf of type "program" with that node's
    topics and access to services. If several run, `mesh` chooses one.

    mesh, type: its name is "MESH.TYPE.HEX". Both are of a-z, 0-9 and "-".
    token: joins a closed mesh, in place of mesh, type and seeds: the text from `grapevine invite`, or a file with it.
        With `data_dir` it is used once; without, at each start, so use a token made with --ephemeral.
        Without `data_dir` the node is a leaf, whose coming and going costs the mesh nothing; leaf=False prevents that.
    seeds: tickets of nodes to join through (`Node.ticket`, or from `grapevine status`). The first node has none.
    data_dir: keeps its key and its events, and lets the `grapevine` command find it. Without one, it is a new node
        after each start, and its events are only in memory and go with it.
    bind: "IP:PORT" to listen at. The default is any port, at all addresses.
    settings: any other key of the configuration file, such as relays=[URL], serve_relay=True, mdns=True,
        keep=["acme/**"], retention_size="10GiB", authority=ID or ticket=FILE. The error for an unknown key lists all.

    Methods raise TypeError for a wrong type, InvalidError for a wrong value, and ClosedError unless the node runs.
    """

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
        named = {"mesh": mesh, "type": type, "token": token, "seeds": seeds, "data_dir": data_dir, "bind": bind}
        self._settings = native.flatten([*named.items(), *settings.items()])
        self._rules: list[list[tuple[str, object]]] = [[pair for pair in self._settings if pair[0] in _RULES]]
        self._queue: Queue | None = None
        self._was_started = self._has_raised = False

    async def start(self) -> None:
        """Starts the node, once. It goes on to look for its mesh; messages that are sent meanwhile wait for that.

        Raises InvalidError for a wrong setting, and Error with the code "busy" if its port or data directory is in use.
        With a token it first waits for the issuer, and raises Error with the code "denied" if the token is used up,
        expired or withdrawn. Without a token or a type, it raises Error with the code "not_found" if this host has no node.
        """
        if self._was_started:
            raise ClosedError("the node was started before; make a new one", code="closed")
        self._was_started = True
        is_debugging = log.isEnabledFor(logging.DEBUG) and not any(key == "log" for key, _ in self._settings)
        settings = native.settings([*self._settings, ("log_to", "queue"), ("log", "debug" if is_debugging else None)])
        keys = {key for key, _ in self._settings}
        may_wait = "token" in keys or "type" not in keys
        node = await start_in_thread(settings) if may_wait else native.opened(native.start, settings)
        self._queue = Queue(node, asyncio.get_running_loop())

    async def close(self) -> bool:
        """Leaves the mesh, which takes at most 13 s. A second call does nothing.

        Streams that were closed, and handlers of messages, get a moment to finish. It hands over its events for up to
        7 s: to the keepers that are there, or else to its subscribers. Then open streams are reset, handlers are
        cancelled, and whoever still waits gets a ClosedError; such a message may have been handled.

        Returns whether all events were handed over. If not, they stay in `data_dir` for the next start, and the log
        says so. Without a `data_dir` they are lost, and it raises Error instead.
        """
        await self._leave()
        return self._is_handed_over()

    def _is_handed_over(self) -> bool:
        failure = self._queue.failure if self._queue is not None and not self._queue.is_inherited else None
        if failure is not None and all(key != "data_dir" for key, _ in self._settings) and not self._has_raised:
            self._has_raised = True
            raise failure
        return failure is None

    async def _leave(self) -> None:
        queue = self._queue
        if queue is None or queue.is_inherited:
            return
        if asyncio.get_running_loop() is not queue.loop:
            if queue.loop.is_running():
                raise RuntimeError("the node belongs to another event loop")
            return queue.stop()
        try:
            if queue.flushing:
                await asyncio.wait(set(queue.flushing), timeout=_FLUSH_MAX)
            native.free(native.leave(queue.node))
            await queue.stopped.wait()
        finally:
            queue.stop()

    async def wait_closed(self) -> None:
        """Waits until the node is closed. A program that only serves ends with this, and with Ctrl-C.

        Raises DeniedError when the node has been out of its mesh for 10 s, because it was removed.
        """
        await self._unless_expelled(self._wait_stopped())

    async def _wait_stopped(self) -> None:
        if not self._started().stopped.is_set():
            await self._on_loop().stopped.wait()

    async def _unless_expelled(self, work: Awaitable[None]) -> None:
        tasks = asyncio.ensure_future(work), asyncio.ensure_future(self._raise_when_expelled())
        try:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            await (tasks[0] if tasks[0].done() or not tasks[1].exception() else tasks[1])
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _raise_when_expelled(self) -> None:
        with contextlib.suppress(ClosedError), self.watch_health() as changes:
            while True:
                issue = next((issue for issue in self.health() if issue.code == "expelled"), None)
                if issue and issue.age >= _EXPELLED_FOR:
                    raise DeniedError(issue.text, code="denied")
                await (asyncio.sleep(_EXPELLED_FOR - issue.age) if issue else changes._skip())

    async def __aenter__(self) -> "Node":
        await self.start()
        return self

    async def __aexit__(self, _kind: object, raised: BaseException | None, _trace: object) -> None:
        await (self._leave() if is_failure(raised) else self.close())

    def _started(self) -> Queue:
        if self._queue is None:
            raise ClosedError("the node is not started: use `async with`, or await start()", code="closed")
        return self._queue

    def _on_loop(self) -> Queue:
        queue = self._started()
        if queue.stopped.is_set() or queue.is_inherited:
            raise ClosedError("the node is closed" + (" in the child of a fork" * queue.is_inherited), code="closed")
        if asyncio.get_running_loop() is not queue.loop:
            raise RuntimeError("the node belongs to another event loop")
        return queue

    @property
    def name(self) -> str:
        """Such as "m.worker.239dc9"."""
        return native.listed(native.own, self._started().node)[0].peer_name

    @property
    def id(self) -> str:
        """Its public key, as 64 hex characters."""
        return native.listed(native.own, self._started().node)[0].peer

    @property
    def ticket(self) -> str:
        """Its id and present addresses, for the `seeds` of other nodes. It is no secret."""
        return native.listed(native.own, self._started().node)[0].text()

    def members(self) -> list[Member]:
        """The full members of this mesh that are known now, and this node. A leaf knows only the hubs."""
        return [_member(item) for item in native.listed(native.members, self._started().node)]

    def health(self) -> list[Issue]:
        """What is wrong with this node now. It is empty if the node is healthy."""
        return [_issue(item) for item in native.listed(native.health, self._started().node)]

    def watch_members(self) -> Watch[MemberChange]:
        """Each change of the members from now on. Call `members` afterwards to miss nothing."""
        return Watch(
            self._on_loop(), native.MEMBER, lambda item: MemberChange(item.name, item.peer_name, item.peer, item.text())
        )

    def watch_health(self) -> Watch[Issue]:
        """Each issue that begins or ends from now on."""
        return Watch(self._on_loop(), native.ISSUE, _issue)

    async def wait_for(self, name: str, *, count: int = 1, timeout: float = 10) -> list[Member]:
        """Waits until at least `count` members of this mesh fit a name, and returns them.

        The name is as for `request`, or that of the mesh. Raises DeadlineError after `timeout` seconds. Leaves count
        only for a type or a node, and up to 16 of them. On a leaf, the same holds for all members but the hubs.
        """
        native.text("name", name)

        async def look() -> list[Member]:
            with self.watch_members() as changes:
                while len(found := await self._fitting(name, count)) < count:
                    with contextlib.suppress(asyncio.TimeoutError):
                        await asyncio.wait_for(changes._skip(), _SEARCH_EVERY)
                return found

        try:
            return await asyncio.wait_for(look(), _seconds(timeout, math.inf))
        except asyncio.TimeoutError:
            known = ", ".join(member.name for member in self.members()[:10])
            raise DeadlineError(
                f"{name}: fewer than {count} within {timeout} s; known are {known}", code="deadline"
            ) from None

    async def _fitting(self, name: str, enough: int) -> list[Member]:
        members = self.members()
        found = {member.id: member for member in members if _fits(member, name)}
        node = name.partition("/")[0]
        if len(found) < enough and (node.startswith(f"{members[0].mesh}.") or len(node) == len(self.id)):
            for row in (await self.call("resolve", name=node))["candidates"]:
                addresses, services = tuple(row["addrs"]), tuple(row["services"])
                member = Member(row["name"], row["id"], row["mesh"], row["type"], addresses, services, row["version"])
                if _fits(member, name):
                    found.setdefault(member.id, member)
        return list(found.values())

    async def _deliver(self, function: Any, name: str, payload: tuple[object, ...], timeout: float, flags: int) -> Item:
        traceparent = _tracing.current() if payload else None  # A stream has neither.
        queue, to = self._on_loop(), native.text("name", name)
        tag, ended, now = queue.new_tag(), queue.loop.create_future(), queue.loop.time
        deadline = now() + _seconds(timeout, _TIMEOUT_MAX)
        options = native.SendOptions(_SEND_OPTIONS_SIZE, 0, flags, traceparent.encode() if traceparent else None)

        def begin() -> int | None:
            options.timeout_ms = max(1, round((deadline - now()) * 1000))
            failed: int | None = function(queue.node, tag, to, *payload, options)
            if not failed:
                queue.receivers[tag] = functools.partial(_on_delivered, queue, ended)
            return failed

        try:
            if not queue.messages.try_now(begin):
                await queue.messages.wait(begin, deadline)
            item: Item = await ended
        except asyncio.CancelledError:
            if not ended.cancel() and not ended.cancelled():  # It had ended, too.
                _on_delivered(queue, ended, ended.result())
            native.free(native.cancel(queue.node, tag))
            raise
        if item.code:
            raise item.error()
        return item

    async def call(self, operation: str, /, **arguments: object) -> dict[str, Any]:
        """Runs an operation of this node, and returns its result: `await node.call("invite", type="db")`.

        `grapevine call` lists the operations and their arguments, which are values of JSON. Raises Error, with the
        words that the command line would print. If the call is cancelled, the operation still runs.
        """
        queue, name = self._on_loop(), native.text("operation", operation)
        given = json.dumps(arguments, allow_nan=False).encode()
        tag, ended = queue.new_tag(), queue.loop.create_future()

        def begin() -> int | None:
            failed: int | None = native.call(queue.node, tag, name, given)
            if not failed:
                queue.receivers[tag] = functools.partial(_on_delivered, queue, ended)
            return failed

        if not queue.messages.try_now(begin):
            await queue.messages.wait(begin)
        item: Item = await ended
        if item.code:
            raise item.error()
        return dict(json.loads(item.data))

    async def request(
        self, name: str, data: Buffer, *, timeout: float = 10, idempotent: bool = False, ordered: bool = False
    ) -> bytes:
        """Sends up to 16 MiB, and returns the reply of the receiver's handler, of up to 60 KiB.

        name: any node of a type ("m.broker"), one node ("m.broker.239dc9"), a service ("m.db/pg"), or an id. It may
            be of another mesh.
        timeout: in seconds, at most 60. It includes the wait for room while 4,096 messages or 32 MiB are under way.
        idempotent: it may be handled more than once, and so is tried at another node if its receiver dies. Otherwise it
            is never handled twice.
        ordered: it is handled after this node's earlier ordered messages to the same name.

        Raises DeliveryError, or its subclass DeadlineError. If the call is cancelled, the message is not sent or
        repeated any more, but may have been handled. OpenTelemetry's current span goes along.
        """
        return (await self._deliver(native.request, name, _sized(data), timeout, _flags(idempotent, ordered))).data

    async def send(
        self, name: str, data: Buffer, *, timeout: float = 10, idempotent: bool = False, ordered: bool = False
    ) -> None:
        """As `request`, without a reply. It returns when the receiver's handler has returned."""
        await self._deliver(native.send, name, _sized(data), timeout, _flags(idempotent, ordered))

    def serve(
        self,
        handler: Handler,
        name: str = "",
        *,
        allow: str | Iterable[str] = (),
        concurrency: int = 64,
        backlog: int = 1024,
    ) -> Resource:
        """From now on calls `async def handler(message: Message)` for each message, in a task of its own.

        The handler returns the reply, up to 60 KiB, or None; larger results need a stream or a message back.
        If it raises, the traceback is logged, and the sender gets "handler_failed", without the exception's text.
        It is cancelled at the message's deadline. `Message` says who has called.

        name: "" takes all that is sent to this node or its type. "/thumbs" offers a service, which others reach as
            "MESH.TYPE/thumbs". Raises Error with the code "busy" if it is served already.
        allow: who may call, as for `expose`; "*" is all who can reach this node. The default is everybody in an open
            mesh, and no other node in a closed one.
        concurrency: how many handlers run at a time.
        backlog: how many messages wait for them. Further ones go to other nodes of the type, or end as "peer_busy".

        Closing the result stops it; running handlers go on.
        """
        limits = native.number("concurrency", concurrency, 1, 16384), native.number("backlog", backlog, 1, 16384)
        return Service(self._on_loop(), handler, name, native.serve_options(allow, *limits))

    async def open_connection(
        self, name: str, *, timeout: float = 10, limit: int = 2**16
    ) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """As asyncio.open_connection, to a name as for `request`: to `serve_streams`, or to an exposed TCP server.

        `timeout` is for opening, in seconds; `limit` is the reader's. Raises DeliveryError. An open stream outlives
        an outage of a minute. If it is reset or lost, reading and draining raise ConnectionResetError.
        """
        native.number("limit", limit, 1, 2**62)
        return connected(self._on_loop(), await self._deliver(native.connect, name, (), timeout, 0), name, limit)

    def serve_streams(
        self, handler: StreamHandler, name: str = "", *, allow: str | Iterable[str] = (), limit: int = 2**16
    ) -> Resource:
        """From now on calls `async def handler(reader, writer)` for each stream, in a task of its own.

        `name` and `allow` are as for `serve`. The stream is closed when the handler returns, and reset if it raises.
        `writer.get_extra_info` knows "peername", "peer_id" and "is_vouched", as `Message` describes them.
        """
        native.number("limit", limit, 1, 2**62)
        return Listener(self._on_loop(), handler, name, limit, native.serve_options(allow))

    def expose(self, service: str, address: str | int, *, allow: str | Iterable[str]) -> Forwarding:
        """Offers a TCP server as the service "MESH.TYPE/service". Its bytes do not pass through Python.

        address: PORT at 127.0.0.1, "HOST:PORT" or "/PATH".
        allow: who may use it, as host names, ids, "MESH.TYPE" or "MESH". In an open mesh, only ids are proven.
        """
        allowed = [f"{service}={who}" for who in ([allow] if isinstance(allow, str) else allow)]
        return Forwarding(self._on_loop(), self._rules, [("expose", f"{service}={address}"), ("allow", allowed)])

    def forward(self, address: str | int, name: str) -> Forwarding:
        """Listens at an address as for `expose`, and connects each client to a service such as "m.db/pg".

        Raises Error with the code "busy" if the address is in use.
        """
        return Forwarding(self._on_loop(), self._rules, [("forward", f"{address}={name}")])

    async def publish(
        self,
        topic: str,
        data: Buffer,
        *,
        headers: Mapping[str, str] | None = None,
        copies: int = 0,
        timeout: float | None = None,
    ) -> Position:
        """Appends an event of up to 16 MiB to this node's own log, also offline, and waits until it is stored.

        Stored means on disk if the node has a `data_dir`. Subscribers fetch it from this node while that runs, or from
        a keeper. For many events, `publish_async` and `publish_many` are much faster.

        topic: such as "acme/orders/eu". The first part is the tenant; events are ordered within a tenant.
        headers: at most 32, and 8 KiB in all. OpenTelemetry's current span is added as "traceparent".
        copies: also waits until so many keepers have stored it.
        timeout: in seconds, after which it raises DeadlineError. Without one it waits for ever for an absent keeper.

        Raises DeniedError without a grant, and Error with the code "exhausted" for a quota or a full disk. An event
        whose call fails or is cancelled may be delivered all the same.
        """
        return await _stored(lambda: self.publish_async(topic, data, headers=headers, copies=copies), topic, copies, timeout)

    async def publish_many(
        self,
        topic: str,
        payloads: Iterable[Buffer],
        *,
        headers: Mapping[str, str] | None = None,
        copies: int = 0,
        timeout: float | None = None,
    ) -> Position:
        """As `publish`, with one event for each payload: 1 to 65,536, and 16 MiB in all. Returns the last position.

        All get the headers, but a header "event-id" gets "/1", "/2" and so on appended, so each call needs an id of its own.
        After an error, the first ones
        may be delivered all the same.
        """
        parts = list(payloads)
        if set(map(type, parts)) != {bytes}:
            parts = [native.data("payloads", part) for part in parts]
        packed = b"".join(parts), array.array("I", map(len, parts)).tobytes(), len(parts)
        return await _stored(lambda: self._append(native.publish_many, topic, packed, headers, copies), topic, copies, timeout)

    async def publish_async(
        self, topic: str, data: Buffer, *, headers: Mapping[str, str] | None = None, copies: int = 0
    ) -> "asyncio.Future[Position]":
        """As `publish`, but returns at once with a future of its result, so that many events share one write.

        Events keep the order of the calls. It waits only while 65,536 events or 64 MiB are not stored yet.
        """
        return await self._append(native.publish, topic, _sized(data), headers, copies)

    async def _append(
        self, function: Any, topic: str, payload: tuple[object, ...], headers: Mapping[str, str] | None, copies: int
    ) -> "asyncio.Future[Position]":
        queue, to = self._on_loop(), native.text("topic", topic)
        tag, stored = queue.new_tag(), queue.loop.create_future()
        options = _publish_options(headers, copies)

        def begin() -> int | None:
            failed: int | None = function(queue.node, tag, to, *payload, options)
            if not failed:
                queue.receivers[tag] = functools.partial(_on_stored, stored)
            return failed

        if not queue.events.try_now(begin):
            await queue.events.wait(begin)
        return stored

    def subscribe(self, pattern: str, *, start: SubscriptionStart = "now", cursor: str | None = None) -> Subscription:
        """Subscribes to the matching topics of all publishers, also of other meshes and of those that appear later.

        pattern: a topic in which "*" stands for one part, and a last "**" for the rest: "acme/*/eu", "acme/**".
        start: "now", "start" for all that is left, a datetime by the publishers' clocks, or "last" to begin with the
            newest event of each topic and publisher.
        cursor: `Subscription.cursor` of an earlier subscription to the same pattern. Unless empty, it replaces `start`.

        Raises DeniedError without a grant. A node has at most 256 subscriptions.
        """
        return Subscription(self._on_loop(), pattern, start, cursor)

    async def consume(
        self,
        pattern: str,
        group: str,
        handler: EventHandler,
        *,
        start: Start = "start",
        concurrency: int = 1,
        ack_wait: float = 30,
        attempts: int = 5,
    ) -> None:
        """Works as a member of a consumer group, until it is cancelled or the node is closed.

        The members share the events, and `await handler(event)` is called at least once for each. Its return
        acknowledges the event. After an exception the event is tried again, and later ones of its publisher and topic
        wait. A keeper remembers how far the group is.

        start: where the group begins if it is new.
        concurrency: how many handlers run at once, up to 1,024; never two for one publisher and topic.
        ack_wait: seconds after which a handler is cancelled, and its event has failed.
        attempts: the failures after which an event goes to the topic TENANT/dead-letters/GROUP.

        Raises DeniedError without a grant or after a removal, InvalidError if the group has another pattern or is deleted, and Error with
        the code "not_found" if there is no keeper.
        """
        options = native.GroupOptions(
            ctypes.sizeof(native.GroupOptions),
            {0: -1, 1: 0}.get(since := from_ms(start), since),
            native.number("concurrency", concurrency, 1, 1024),
            native.number("attempts", attempts, 1, 1000),
            math.ceil(1000 * _seconds(ack_wait, 86400, "ack_wait")),
        )
        with Consumer(self._on_loop(), pattern, group, handler, options) as consumer:
            await self._unless_expelled(consumer.run())
