"""Copies events between a mesh and NATS JetStream. The streams must exist.

export: acme/orders/eu goes to the subject acme.orders.eu. After a crash there are no duplicates if it runs again
  within the stream's duplicate window.
import: without duplicates if it has a --data-dir, and otherwise at least once."""

import argparse
import asyncio
import contextlib
import json
import re
import socket
import ssl
from collections.abc import AsyncIterator
from typing import Any

import nats
import nats.errors
import nats.js.api
import nats.js.errors

from .._errors import InvalidError
from ._connector import BATCH_MAX
from ._records import Record, Refusal, Unavailable, binary_header, escaped, parts_of

SERVER = "URLs, as nats://HOST:PORT,... or tls://HOST:PORT"
SOURCE = "subjects of one stream, such as 'orders.>'"
CLIENT = "user, password, token, user_credentials, nkeys_seed, cafile, certfile or keyfile"

_PATIENCE = 20  # Seconds for any one call.
_ACK_WAIT = 5  # Seconds after which a message that is not acknowledged comes again, and the pause after a crash.
_BUCKET = "grapevine-cursors"
_NOT_IN_SUBJECT = re.compile(r"\.")
_NO_MORE = "404", "408"
_PULLED_MAX = 255
_BAD_REQUEST = 400  # The message's own fault. A full stream gives 503.


def _settings(options: argparse.Namespace) -> dict[str, Any]:
    settings: dict[str, Any] = dict(options.client)
    if unknown := settings.keys() - set(re.split(", | or ", CLIENT)):
        raise InvalidError(f"--client {min(unknown)}: must be {CLIENT}", code="invalid")
    files = [settings.pop(key, None) for key in ("cafile", "certfile", "keyfile")]
    try:
        if any(files):
            settings["tls"] = ssl.create_default_context(cafile=files[0])
        if files[1]:
            settings["tls"].load_cert_chain(*files[1:])
    except OSError as error:
        raise InvalidError(f"--client: a certificate or key cannot be read: {error}", code="invalid") from None
    return settings


@contextlib.asynccontextmanager
async def _connected(options: argparse.Namespace) -> AsyncIterator[Any]:
    causes: list[Exception] = []  # The client raises only that it has no server, or is closed.

    async def on_error(error: Exception) -> None:
        causes[:] = [error]

    client = nats.NATS()
    try:
        more = {"allow_reconnect": False, "max_reconnect_attempts": 1, "reconnect_time_wait": 0, "error_cb": on_error}
        await client.connect(options.server.split(","), name=options.name, **more, **_settings(options))
        try:
            yield client
        finally:
            await client.close()
    except (nats.errors.Error, OSError, asyncio.TimeoutError) as error:
        texts = dict.fromkeys(str(each) or type(each).__name__ for each in (error, *causes))
        raise Unavailable("JetStream: " + "; ".join(texts)) from None


def _origin(client: Any, options: argparse.Namespace) -> str:
    """NATS has no lasting id, and its clusters often have the same name. All sites call their own server localhost."""
    first = re.sub(r".*(://|@)", "", min(options.server.split(",")))
    is_local = client.connected_url.hostname in ("localhost", "127.0.0.1", "::1")
    return f"nats:{options.origin or (f'{socket.gethostname()}:{client.connected_url.port}' if is_local else first)}"


class _Sink:
    """JetStream drops a message whose Nats-Msg-Id it has seen. The cursor is saved later, in an object store."""

    def __init__(self, client: Any, options: argparse.Namespace) -> None:
        self._client, self._options = client, options
        self._js = client.jetstream(timeout=_PATIENCE)
        self.origin, self.promise = _origin(client, options), ""

    def _subject_of(self, parts: list[str]) -> str:
        return f"{self._options.prefix}{'.'.join(escaped(part, _NOT_IN_SUBJECT) for part in parts)}"

    async def open(self) -> None:
        subjects = self._subject_of(self._options.pattern.replace("**", ">").split("/"))
        stream = (await self._js.stream_info(await _stream_of(self._js, subjects))).config
        self.promise = f"without duplicates unless it is down for {stream.duplicate_window:g} s"
        try:
            self._cursors = await self._js.object_store(_BUCKET)
        except nats.js.errors.NotFoundError:
            config = nats.js.api.ObjectStoreConfig(bucket=_BUCKET, replicas=stream.num_replicas)
            self._cursors = await self._js.create_object_store(_BUCKET, config=config)

    async def load(self) -> str:
        try:
            return bytes((await self._cursors.get(self._options.name)).data).decode()
        except nats.js.errors.ObjectNotFoundError:
            return ""

    async def write(self, records: list[Record]) -> list[Refusal]:
        reasons = await asyncio.gather(*map(self._publish, records), return_exceptions=True)
        if failure := next((reason for reason in reasons if isinstance(reason, BaseException)), None):
            raise failure
        return [Refusal(record, reason) for record, reason in zip(records, reasons) if isinstance(reason, str)]

    async def _publish(self, record: Record) -> str | None:
        """Returns why the record is refused."""
        # Headers such as Nats-Rollup are commands, with which a publisher could empty the stream. Clients take a message
        # with the header Status for one of the server's.
        headers = {re.sub(r"(?i)^(?=nats-|status$)", "source-", name): value for name, value in record.headers.items()}
        headers["Nats-Msg-Id"] = self._options.prefix + record.id  # Two jobs may write one event to one stream.
        if reason := binary_header(record) or next((f"its header {n} has a colon" for n in headers if ":" in n), None):
            return reason
        size = len(record.data) + len("".join(f"{name}: {value}\r\n" for name, value in headers.items()).encode())
        if size + len("NATS/1.0\r\n\r\n") > self._client.max_payload:
            return f"NATS takes at most {self._client.max_payload} bytes"
        subject = self._subject_of(record.parts)
        try:
            await self._js.publish(subject, record.data, headers=headers)
        except nats.js.errors.NoStreamResponseError:
            try:
                await self._js.find_stream_name_by_subject(subject)
            except nats.js.errors.NotFoundError:
                return f"no stream has the subject {subject}"
            raise
        except nats.js.errors.APIError as error:
            if error.code != _BAD_REQUEST:
                raise
            return f"JetStream: {error.description}"
        return None

    async def commit(self, cursor: str) -> None:
        await self._cursors.put(self._options.name, cursor.encode())


async def _stream_of(js: Any, subjects: str) -> str:
    try:
        return str(await js.find_stream_name_by_subject(subjects))
    except nats.js.errors.NotFoundError:
        raise Unavailable(f"JetStream: no stream has the subjects {subjects}") from None


class _Source:
    has_ids = True

    def __init__(self, client: Any, options: argparse.Namespace) -> None:
        self._client, self._options = client, options
        self._messages: list[Any] = []
        self.origin = _origin(client, options)

    async def open(self) -> None:
        js, subjects = self._client.jetstream(timeout=_PATIENCE), self._options.source
        config = nats.js.api.ConsumerConfig(ack_wait=_ACK_WAIT, max_ack_pending=BATCH_MAX)
        durable, stream = f"grapevine-{self._options.name}", await _stream_of(js, subjects)
        info = await (await js.pull_subscribe(subjects, durable, stream, config)).consumer_info()
        if info.config.filter_subject != subjects:
            text = f"--name: the consumer {durable} reads {info.config.filter_subject}; choose another name"
            raise InvalidError(text, code="invalid")
        self._next = f"{nats.js.api.DEFAULT_PREFIX}.CONSUMER.MSG.NEXT.{stream}.{durable}"
        self._inbox = await self._client.subscribe(self._client.new_inbox(), pending_bytes_limit=0)
        if info.num_ack_pending:
            await asyncio.sleep(info.config.ack_wait + 1)  # What the last run had taken then comes first.

    async def _pull(self, count: int, **how: object) -> list[Any]:
        """The client's fetch() would take a message with the header Status for the server's answer."""
        await self._client.publish(self._next, json.dumps({"batch": count, **how}).encode(), self._inbox.subject)
        messages: list[Any] = []
        while len(messages) < count:
            message = await self._inbox.next_msg(_PATIENCE)
            if message.reply:
                messages.append(message)
            elif message.headers.get("Status") in _NO_MORE:
                break
            else:
                raise Unavailable(f"JetStream: {' '.join(message.headers.values())}")
        return messages

    async def read(self) -> list[Record]:
        self._messages = await self._pull(1, expires=_ACK_WAIT * 10**9)
        self._messages += await self._pull(_PULLED_MAX, no_wait=True) if self._messages else []
        return [
            Record(
                parts_of(message.subject.split("."), message.headers or {}, _NOT_IN_SUBJECT),
                message.data,
                dict(message.headers or {}),
                f"{message.metadata.stream}/{message.metadata.sequence.stream}/{message.metadata.timestamp}",
            )
            for message in self._messages
        ]

    async def acknowledge(self) -> None:
        for message in self._messages:
            await message.ack()


@contextlib.asynccontextmanager
async def sink(options: argparse.Namespace) -> AsyncIterator[_Sink]:
    async with _connected(options) as client:
        await (opened := _Sink(client, options)).open()
        yield opened


@contextlib.asynccontextmanager
async def source(options: argparse.Namespace) -> AsyncIterator[_Source]:
    async with _connected(options) as client:
        await (opened := _Source(client, options)).open()
        yield opened
