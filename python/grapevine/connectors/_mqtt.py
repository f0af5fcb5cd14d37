"""Copies events between a mesh and a broker of MQTT 5, at least once in both directions. Devices may use MQTT 3.

export: topics stay as they are, and headers become user properties. It needs a --data-dir, for its cursor.
import: a persistent session with QoS 1. What arrives while it is down waits at the broker, as far as its queue allows."""

import argparse
import asyncio
import collections
import contextlib
import os
import re
import socket
import urllib.parse
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

from paho.mqtt import properties as paho_properties
from paho.mqtt.client import Client, MQTTv5, topic_matches_sub
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import MalformedPacket, Properties
from paho.mqtt.subscribeoptions import SubscribeOptions

from .._errors import InvalidError
from ._connector import BATCH_MAX, log
from ._records import Record, Refusal, Unavailable, binary_header, escaped, merged, parts_of, unescaped

SERVER = "mqtt://HOST[:PORT], or mqtts:// for TLS"
SOURCE = "a topic filter, such as 'sensors/#'"
CLIENT = "username, password, cafile, certfile or keyfile"
STRIP = "takes this from the start of the topics, and undoes the escapes of an import with this --into"

_PATIENCE = 20  # Seconds for any one answer.
_NOT_IN_TOPIC = re.compile(r"\+")
_NEVER_EXPIRES = 0xFFFFFFFF
# Reason codes that blame a message: malformed, protocol error, not authorized, invalid topic, too large, invalid payload.
_REFUSALS = {0x81, 0x82, 0x87, 0x90, 0x95, 0x99}


def _read_text(buffer: bytes, available: int) -> tuple[str, int]:
    end = 2 + int.from_bytes(buffer[:2], "big")
    if end > available:
        raise MalformedPacket("a string is longer than its packet")
    return buffer[2:end].decode(errors="surrogateescape"), end


# paho ends the connection if a property has U+FEFF, which MQTT 5 allows (1.5.4). The broker would send that message
# again for ever, so any device could stop an import.
vars(paho_properties)["readUTF"] = _read_text


class _Rejected(Unavailable):
    """The broker has ended the connection because of a message."""


def _address_of(server: str) -> tuple[str, int, bool]:
    with contextlib.suppress(ValueError):
        url = urllib.parse.urlsplit(server)
        if url.scheme in ("mqtt", "mqtts") and url.hostname and not url.username:
            return url.hostname, url.port or (8883 if url.scheme == "mqtts" else 1883), url.scheme == "mqtts"
    raise InvalidError(f"--server: must be {SERVER}", code="invalid")


def _configure(paho: Any, settings: dict[str, str], *, is_secure: bool) -> None:
    if unknown := settings.keys() - set(re.split(", | or ", CLIENT)):
        raise InvalidError(f"--client {min(unknown)}: must be {CLIENT}", code="invalid")
    if "username" in settings:
        paho.username_pw_set(settings["username"], settings.get("password"))
    files = [settings.get(key) for key in ("cafile", "certfile", "keyfile")]
    if any(files) and not is_secure:
        raise InvalidError("--server: must be mqtts:// to use certificates", code="invalid")
    try:
        if is_secure:
            paho.tls_set(*files)
    except (OSError, ValueError) as error:
        raise InvalidError(f"--client: a certificate or key cannot be read: {error}", code="invalid") from None


class _Client:
    """paho calls back on a thread of its own. What it says is queued for the event loop, as (kind, values)."""

    def __init__(self, options: argparse.Namespace) -> None:
        self._options = options
        self._host, self._port, self._is_secure = _address_of(options.server)
        host = socket.gethostname() if self._host in ("localhost", "127.0.0.1", "::1") else self._host
        self.origin = f"mqtt:{options.origin or f'{host}:{self._port}'}"
        self._paho: Any = None

    async def _connect(self, session_expiry: int) -> Any:
        """Returns the properties of the broker's answer."""
        loop = asyncio.get_running_loop()
        answers: asyncio.Queue[tuple[str, tuple[Any, ...]]] = asyncio.Queue()

        def queued(kind: str) -> Callable[..., object]:
            return lambda _client, _data, *values: loop.call_soon_threadsafe(answers.put_nowait, (kind, values))

        name = f"grapevine-{self._options.direction}-{self._options.name}"
        paho = Client(CallbackAPIVersion.VERSION2, name, protocol=MQTTv5, reconnect_on_failure=False, manual_ack=True)
        paho.max_inflight_messages = BATCH_MAX
        for kind in ("connect", "disconnect", "subscribe", "publish", "message"):
            setattr(paho, f"on_{kind}", queued(kind))
        _configure(paho, dict(self._options.client), is_secure=self._is_secure)
        asked = Properties(PacketTypes.CONNECT)
        asked.SessionExpiryInterval, asked.ReceiveMaximum = session_expiry, BATCH_MAX
        try:
            await asyncio.to_thread(
                paho.connect, self._host, self._port, clean_start=not session_expiry, properties=asked
            )
        except OSError as error:
            raise Unavailable(self._text(error)) from None
        self._paho, self._answers = paho, answers
        paho.loop_start()
        _, (flags, reason, properties) = await self._next()
        if reason.is_failure:
            raise Unavailable(self._text(reason))
        if session_expiry and not flags.session_present:
            log.warning("%s", self._text(f"it had no session {name}, so messages from before now will not come"))
        return properties

    async def aclose(self) -> None:
        paho, self._paho = self._paho, None
        if paho is not None:
            paho.disconnect()
            await asyncio.to_thread(paho.loop_stop)

    def _text(self, what: object) -> str:
        return f"MQTT at {self._host}:{self._port}: {what}"

    async def _next(self, patience: float | None = _PATIENCE) -> tuple[str, tuple[Any, ...]]:
        try:
            kind, values = await asyncio.wait_for(self._answers.get(), patience)
        except asyncio.TimeoutError:
            raise Unavailable(self._text("no answer")) from None
        if kind == "disconnect":
            failure = _Rejected if values[1].value in _REFUSALS else Unavailable
            raise failure(self._text(f"the connection has ended: {values[1]}"))
        return kind, values


class _Sink(_Client):
    promise = "at least once"

    async def open(self) -> None:
        limits = await self._connect(0)
        self._file = Path(self._options.data_dir, f"mqtt-{self._options.name}.cursor")
        self._window = min(getattr(limits, "ReceiveMaximum", BATCH_MAX), BATCH_MAX)
        self._packet_max = getattr(limits, "MaximumPacketSize", 1 << 28)

    async def load(self) -> str:
        try:
            return self._file.read_text()
        except FileNotFoundError:
            return ""
        except OSError as error:
            raise Unavailable(f"the cursor cannot be read: {error}") from None

    async def write(self, records: list[Record]) -> list[Refusal]:
        """Some brokers refuse a message by ending the connection. Those that were under way are then sent one by one."""
        refusals: list[Refusal] = []
        unsent, suspects = collections.deque(records), 0
        waiting: dict[int, Record] = {}
        while unsent or waiting:
            if unsent and len(waiting) < (1 if suspects else self._window):
                if reason := self._publish(record := unsent.popleft(), waiting):
                    refusals.append(Refusal(record, reason))
                continue
            try:
                _, (number, answer, _) = await self._next()
            except _Rejected as rejected:
                if len(waiting) == 1:
                    refusals.append(Refusal(waiting.popitem()[1], str(rejected)))
                unsent.extendleft(reversed(waiting.values()))
                suspects, waiting = len(waiting), {}
                await self.aclose()
                await self.open()
                continue
            record, suspects = waiting.pop(number), max(0, suspects - 1)
            if answer.value in _REFUSALS:
                refusals.append(Refusal(record, self._text(answer)))
            elif answer.is_failure:
                raise Unavailable(self._text(answer))
        return refusals

    def _topic_of(self, parts: list[str]) -> str:
        strip = self._options.strip.split("/") if self._options.strip else []
        if strip and parts[: len(strip)] == strip:
            return "/".join(map(unescaped, parts[len(strip) :]))
        return "/".join(escaped(part, _NOT_IN_TOPIC) for part in parts)

    def _publish(self, record: Record, waiting: dict[int, Record]) -> str | None:
        """Returns why the record cannot be sent."""
        if reason := binary_header(record):
            return reason
        topic = self._options.prefix + self._topic_of(record.parts)
        if not topic:
            return "nothing is left of its topic after --strip"
        properties = Properties(PacketTypes.PUBLISH)
        properties.UserProperty = list(record.headers.items())
        fixed_bytes = 9  # The packet's type and length, the topic's length, and the packet's id.
        if fixed_bytes + len(topic.encode()) + len(properties.pack()) + len(record.data) > self._packet_max:
            return f"the broker takes at most {self._packet_max} bytes"
        waiting[self._paho.publish(topic, record.data, qos=1, properties=properties).mid] = record
        return None

    async def commit(self, cursor: str) -> None:
        try:
            await asyncio.to_thread(self._save, cursor)
        except OSError as error:
            raise Unavailable(f"the cursor cannot be saved: {error}") from None

    def _save(self, cursor: str) -> None:
        with (fresh := self._file.with_suffix(".new")).open("w") as out:
            print(cursor, end="", file=out, flush=True)
            os.fsync(out.fileno())
        fresh.replace(self._file)


class _Source(_Client):
    has_ids = False

    async def open(self) -> None:
        await self._connect(_NEVER_EXPIRES)
        self._messages: list[Any] = []
        wanted = SubscribeOptions(qos=1, retainHandling=SubscribeOptions.RETAIN_SEND_IF_NEW_SUB)
        try:
            self._paho.subscribe(self._options.source, options=wanted)
        except ValueError as error:
            raise InvalidError(f"{self._options.source}: {error}", code="invalid") from None

    async def read(self) -> list[Record]:
        self._messages = []
        while not self._messages or (not self._answers.empty() and len(self._messages) < BATCH_MAX):
            kind, values = await self._next(None)
            if kind == "message":
                self._messages.append(values[0])
            elif values[1][0].value != 1:
                raise Unavailable(self._text(f"it does not grant {self._options.source} with QoS 1: {values[1][0]}"))
        # The session may still have the filters of earlier runs.
        wanted = re.sub(r"^\$share/[^/]+/", "", self._options.source)
        return [_record_of(message) for message in self._messages if topic_matches_sub(wanted, message.topic)]

    async def acknowledge(self) -> None:
        for message in self._messages:
            self._paho.ack(message.mid, message.qos)


def _record_of(message: Any) -> Record:
    headers = merged(getattr(message.properties, "UserProperty", []))
    return Record(parts_of(message.topic.split("/"), headers, _NOT_IN_TOPIC), message.payload, headers)


@contextlib.asynccontextmanager
async def sink(options: argparse.Namespace) -> AsyncIterator[_Sink]:
    if not options.data_dir:
        raise InvalidError("--data-dir: is required, to keep the cursor", code="invalid")
    if re.search(r"[+#]", options.prefix):
        raise InvalidError("--prefix: must have no wildcard", code="invalid")
    async with contextlib.aclosing(_Sink(options)) as opened:
        await opened.open()
        yield opened


@contextlib.asynccontextmanager
async def source(options: argparse.Namespace) -> AsyncIterator[_Source]:
    async with contextlib.aclosing(_Source(options)) as opened:
        await opened.open()
        yield opened
