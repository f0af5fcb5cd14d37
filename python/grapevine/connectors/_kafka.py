"""Copies events between a mesh and Apache Kafka.

export: acme/orders/eu goes to the topic acme, with the mesh's topic as key. Consumers with
  isolation.level=read_committed see each event once, also after a crash.
import: without duplicates if it has a --data-dir, and otherwise at least once."""

import argparse
import asyncio
import concurrent.futures
import contextlib
import functools
import logging
import math
import zlib
from collections.abc import AsyncIterator, Callable
from typing import Any, TypeVar

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from .._errors import InvalidError
from ._connector import BATCH_MAX
from ._records import TOPIC, Record, Refusal, Unavailable, merged, raw

SERVER = "bootstrap servers, as HOST:PORT,..."
SOURCE = "a Kafka topic, or a regular expression that begins with ^"
CLIENT = "a setting of librdkafka, such as security.protocol=SSL"

_PATIENCE = 20  # Seconds for any one call.
_CURSOR_PART_BYTES = 256 << 10
_CURSOR_HEADER = "grapevine-cursor-parts"
# What is wrong with the record itself. All other errors would hit the next record too.
_TOO_LARGE = {KafkaError.MSG_SIZE_TOO_LARGE, KafkaError.RECORD_LIST_TOO_LARGE}
_REFUSALS = {*_TOO_LARGE, KafkaError.INVALID_RECORD, KafkaError.INVALID_TIMESTAMP}
_Result = TypeVar("_Result")


class _Client:
    """librdkafka's calls block, so they take turns on one thread."""

    def __init__(self, options: argparse.Namespace) -> None:
        self._options = options
        self._thread = concurrent.futures.ThreadPoolExecutor(1)
        self._closing = contextlib.ExitStack()
        self.origin = ""

    def _make(self, kind: Any, defaults: dict[str, object], fixed: dict[str, object]) -> Any:
        settings = {**defaults, **dict(self._options.client), **fixed, "bootstrap.servers": self._options.server}
        try:
            return kind(settings, logger=logging.getLogger("kafka"))
        except (KafkaException, TypeError, ValueError) as error:
            raise InvalidError(f"--client: {_text(error)}", code="invalid") from None

    def _name_origin(self, client: Any) -> None:
        try:
            cluster = client.list_topics(timeout=_PATIENCE / 2).cluster_id
        finally:
            client.poll(0)  # Logs why it could not connect.
        self.origin = f"kafka:{self._options.origin or cluster}"

    async def _call(self, function: Callable[..., _Result], *arguments: object) -> _Result:
        try:
            return await asyncio.get_running_loop().run_in_executor(self._thread, function, *arguments)
        except KafkaException as error:
            raise Unavailable(f"Kafka at {self._options.server}: {_text(error)}") from None
        except SystemError as error:  # The client runs callbacks while it raises a fatal error, as when it is fenced.
            if not isinstance(error.__cause__, KafkaException):
                raise
            raise Unavailable(f"Kafka at {self._options.server}: {_text(error.__cause__)}") from None

    def _open(self) -> None:
        raise NotImplementedError

    @contextlib.asynccontextmanager
    async def opened(self) -> AsyncIterator[Any]:
        try:
            await self._call(self._open)
            yield self
        finally:
            await self._call(self._closing.close)
            self._thread.shutdown()


def _text(error: Exception) -> str:
    return str(error.args[0].str()) if isinstance(error.args[0], KafkaError) else str(error)


def _size_of(record: Record) -> int:
    return len(record.data) + sum(len(name) + len(value) for name, value in record.headers.items())


class _Sink(_Client):
    """The records and the cursor are written in one transaction. Each job has a compacted topic for its cursor."""

    promise = "without duplicates for consumers that read only what is committed"

    def _open(self) -> None:
        self._cursor_topic = f"grapevine-cursor.{self._options.name}"
        self._burst_bytes = math.inf  # Sent before an answer is awaited.
        self._make_producer()
        self._closing.callback(self._close)
        self._name_origin(self._producer)
        self._make_cursor_topic()
        self._producer.init_transactions(_PATIENCE)  # Ends an earlier run, and its transaction.

    def _make_producer(self) -> None:
        defaults: dict[str, object] = {"partitioner": "murmur2_random"}  # As in Java, so that keys of both agree.
        self._producer = self._make(Producer, defaults, {"transactional.id": f"grapevine-{self._options.name}"})
        self._written: list[Record] | None = None  # In the open transaction, if there is one.

    def _close(self) -> None:
        with contextlib.suppress(KafkaException):
            if self._written is not None:
                self._producer.abort_transaction(2)  # Otherwise it holds up consumers for a minute.
        self._producer.purge()

    def _make_cursor_topic(self) -> None:
        if self._cursor_topic in self._producer.list_topics(timeout=_PATIENCE).topics:
            return
        admin = self._make(AdminClient, {}, {})
        topic = NewTopic(self._cursor_topic, 1, config={"cleanup.policy": "compact", "segment.bytes": str(16 << 20)})
        admin.create_topics([topic], request_timeout=_PATIENCE)[self._cursor_topic].result()

    async def load(self) -> str:
        return await self._call(self._load)

    def _load(self) -> str:
        fixed: dict[str, object] = {"group.id": f"grapevine-{self._options.name}", "enable.auto.commit": False}
        fixed |= {"enable.partition.eof": True, "isolation.level": "read_committed", "fetch.wait.max.ms": 10}
        parts, count = {}, 0
        with contextlib.closing(self._make(Consumer, {}, fixed)) as consumer:
            consumer.assign([TopicPartition(self._cursor_topic, 0, OFFSET_BEGINNING)])
            while (message := consumer.poll(_PATIENCE)) is not None and not message.error():
                parts[int(message.key())], count = message.value(), int(dict(message.headers())[_CURSOR_HEADER])
        if message is None or message.error().code() != KafkaError._PARTITION_EOF:
            raise KafkaException(KafkaError(KafkaError._TIMED_OUT) if message is None else message.error())
        return zlib.decompress(b"".join(parts[number] for number in range(count))).decode() if count else ""

    async def write(self, records: list[Record]) -> list[Refusal]:
        return await self._call(self._write, records)

    def _write(self, records: list[Record]) -> list[Refusal]:
        """Kafka refuses a whole batch, and that spoils the transaction. So the transaction is repeated: with smaller
        batches if that one was too large, and else with each of its records sent alone."""
        refusals: list[Refusal] = []
        suspects: set[str] = set()
        while True:
            written = self._begin()
            errors = self._send(records, suspects)
            if not errors:
                written += records
                return refusals
            self._close()
            self._make_producer()  # The old one's sequence numbers have a hole.
            self._producer.init_transactions(_PATIENCE)
            failed = [record for record in records if record.id in errors]
            records = written + records
            if len(failed) == 1:
                refusals.append(Refusal(failed[0], "Kafka: " + errors[failed[0].id].str()))
                records.remove(failed[0])
            elif any(error.code() in _TOO_LARGE for error in errors.values()):
                self._burst_bytes = min(self._burst_bytes, sum(map(_size_of, failed))) // 2
            else:
                suspects |= errors.keys()

    def _begin(self) -> list[Record]:
        if self._written is None:
            self._producer.begin_transaction()
            self._written = []
        return self._written

    def _send(self, records: list[Record], suspects: set[str]) -> dict[str, Any]:
        """Returns the error for each id that was refused. Later records may not have been sent then."""
        errors: dict[str, Any] = {}

        def on_delivery(key: str, error: Any, _: object) -> None:
            if error:
                errors[key] = error

        burst = 0
        for record, following in zip(records, [*records[1:], None]):
            try:
                self._produce(record, functools.partial(on_delivery, record.id))
            except KafkaException as error:
                errors[record.id] = error.args[0]
            burst += _size_of(record)
            if following and not errors and burst + _size_of(following) <= self._burst_bytes:
                if suspects.isdisjoint((record.id, following.id)):
                    continue
            if self._producer.flush(_PATIENCE) > 0:
                raise KafkaException(KafkaError(KafkaError._TIMED_OUT, f"no answer for {self._topic_of(record)}"))
            if errors:
                break
            burst = 0
        refused = {key: error for key, error in errors.items() if error.code() in _REFUSALS}
        if errors and not refused:
            raise KafkaException(next(iter(errors.values())))
        return refused

    def _topic_of(self, record: Record) -> str:
        return f"{self._options.prefix}{record.parts[0]}"

    def _produce(self, record: Record, on_delivery: Callable[..., None]) -> None:
        headers = [(name, raw(value)) for name, value in record.headers.items()]
        more = {"headers": headers, "timestamp": int(record.time * 1000), "on_delivery": on_delivery}
        while True:
            try:
                self._producer.produce(self._topic_of(record), record.data, "/".join(record.parts), **more)
                return
            except BufferError:
                self._producer.poll(0.1)

    async def commit(self, cursor: str) -> None:
        await self._call(self._commit, zlib.compress(cursor.encode()))

    def _commit(self, cursor: bytes) -> None:
        self._begin()
        starts = range(0, len(cursor), _CURSOR_PART_BYTES)
        for number, start in enumerate(starts):
            part, headers = cursor[start : start + _CURSOR_PART_BYTES], {_CURSOR_HEADER: str(len(starts))}
            self._producer.produce(self._cursor_topic, part, str(number), partition=0, headers=headers)
        self._producer.commit_transaction(_PATIENCE)
        self._written = None


class _Source(_Client):
    has_ids = True

    def _open(self) -> None:
        defaults: dict[str, object] = {"group.id": f"grapevine-{self._options.name}", "auto.offset.reset": "earliest"}
        defaults["session.timeout.ms"] = 6000  # The pause after a crash, and the least that brokers allow.
        self._consumer = self._make(Consumer, defaults, {"enable.auto.commit": False})
        self._closing.callback(self._consumer.close)
        self._is_unacknowledged = False
        self._name_origin(self._consumer)
        self._consumer.subscribe([self._options.source])

    async def read(self) -> list[Record]:
        return await self._call(self._read)

    def _read(self) -> list[Record]:
        messages = self._consumer.consume(1, 0.5)
        messages += self._consumer.consume(BATCH_MAX - 1, 0) if messages else []
        if failed := next((message for message in messages if message.error()), None):
            raise KafkaException(failed.error())
        self._is_unacknowledged = bool(messages)
        return [record for record in map(_record_of, messages) if _CURSOR_HEADER not in record.headers]

    async def acknowledge(self) -> None:
        if self._is_unacknowledged:
            await self._call(functools.partial(self._consumer.commit, asynchronous=False))


def _record_of(message: Any) -> Record:
    pairs = [*(message.headers() or []), *([("kafka-key", message.key())] if message.key() is not None else [])]
    headers = merged((name, (value or b"").decode(errors="surrogateescape")) for name, value in pairs)
    if message.value() is None:
        headers["kafka-tombstone"] = "true"
    # Offsets begin anew in a topic that was deleted and made again.
    name = f"{message.topic()}/{message.partition()}/{message.offset()}/{message.timestamp()[1]}"
    # The header may only add to Kafka's topic, because that is what Kafka has let its writer use.
    parts = [message.topic(), *headers.get(TOPIC, "").split("/")[1:]]
    return Record(parts, message.value() or b"", headers, name)


def sink(options: argparse.Namespace) -> contextlib.AbstractAsyncContextManager[_Sink]:
    return _Sink(options).opened()


def source(options: argparse.Namespace) -> contextlib.AbstractAsyncContextManager[_Source]:
    return _Source(options).opened()
