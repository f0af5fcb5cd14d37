"""How events and the records of an engine stand for each other, and what a connector needs of an engine."""

import hashlib
import re
from collections.abc import Iterable
from typing import NamedTuple, Protocol

from .._types import Event

VIA = "grapevine-via"  # The meshes and engines that a record has come from, separated by commas.
KEY = "grapevine-key"
TOPIC = "grapevine-topic"
EVENT_ID = "event-id"

_NOT_IN_TOPIC = re.compile(r"[^A-Za-z0-9_.:@=+-]")
_AMBIGUOUS = re.compile(_NOT_IN_TOPIC.pattern + "|=(?=[0-9A-F]{2})|^=$")  # Also what looks like an escape.
_NOT_TEXT = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\udfff\ufdd0-\ufdef\ufffe\uffff]")


class Unavailable(Exception):
    """The engine cannot do it now, whatever the record. The connector starts over from what it has saved."""


class Record(NamedTuple):
    """An event on its way to or from an engine.

    parts: of its topic.
    id: names it at its source for ever. Empty if the source has no such name.
    time: Unix time in seconds.
    """

    parts: list[str]
    data: bytes
    headers: dict[str, str]
    id: str = ""
    time: float = 0


class Refusal(NamedTuple):
    """A record that will never be taken."""

    record: Record
    reason: str


class Sink(Protocol):
    """Writes to an engine. `origin` is the engine's name in the header VIA, and `promise` is for the log."""

    origin: str
    promise: str

    async def load(self) -> str:
        """Returns the cursor of the last `commit`, or an empty text."""

    async def write(self, records: list[Record]) -> list[Refusal]: ...

    async def commit(self, cursor: str) -> None:
        """Saves the cursor, which stands for all that was written."""


class Source(Protocol):
    """Reads from an engine."""

    origin: str
    has_ids: bool

    async def read(self) -> list[Record]:
        """Waits for records, and may return none."""

    async def acknowledge(self) -> None:
        """Tells the engine that the records of the last `read` need not come again."""


def escaped(part: str, forbidden: re.Pattern[str]) -> str:
    """Writes each byte of the forbidden characters as "=XX", and an empty part as "="."""
    return forbidden.sub(lambda found: "".join(f"={byte:02X}" for byte in raw(found[0])), part) or "="


def unescaped(part: str) -> str:
    """Undoes `escaped` for MQTT, unless that would give a wildcard, a separator, a reserved name or a control code."""
    found = re.sub(rb"=([0-9A-F]{2})", lambda byte: bytes.fromhex(byte[1].decode()), raw(part))
    text = "" if part == "=" else found.decode(errors="surrogateescape")
    return part.replace("+", "=2B") if _NOT_TEXT.search(text) or re.search(r"[/+#$]", text) else text


def raw(text: str) -> bytes:
    return text.encode(errors="surrogateescape")


def digest(*texts: str) -> str:
    return hashlib.blake2b(raw("\0".join(texts)), digest_size=16).hexdigest()


def has_been_at(record: Record, origin: str) -> bool:
    return origin in record.headers.get(VIA, "").split(",")


def with_via(headers: dict[str, str], *origins: str) -> dict[str, str]:
    return {**headers, VIA: ",".join(filter(None, [headers.get(VIA), *origins]))}


def record_of(event: Event, mesh: str) -> Record:
    headers = {**with_via(event.headers, mesh), KEY: event.key, TOPIC: event.topic}
    return Record(event.topic.split("/"), event.data, headers, event.key, event.time)


def parts_of(found: list[str], headers: dict[str, str], forbidden: re.Pattern[str]) -> list[str]:
    """Undoes the escapes of an export. The header TOPIC can do no more, or a writer could evade the engine's rules."""
    claimed = headers.get(TOPIC, "").split("/")
    prefix, rest = found[: -len(claimed)], found[-len(claimed) :]
    return prefix + claimed if TOPIC in headers and [escaped(part, forbidden) for part in claimed] == rest else found


def topic_of(record: Record, into: list[str]) -> str:
    """Always begins with `into`, so whoever may write to the engine gets no more than that part of the mesh."""
    parts = record.parts
    rest = parts[len(into) :] if parts[: len(into)] == into else parts
    exported = record.headers.get(TOPIC, "").split("/")
    return "/".join([*into, *(escaped(part, _NOT_IN_TOPIC if part in exported else _AMBIGUOUS) for part in rest)])


def headers_of(record: Record, origin: str) -> dict[str, str]:
    """A record's own "event-id" is renamed. Two of the engine's writers may use the same, and one would be dropped."""
    headers = with_via({name: value for name, value in record.headers.items() if name != TOPIC}, origin)
    if EVENT_ID in headers:
        headers["source-" + EVENT_ID] = headers.pop(EVENT_ID)
    return {**headers, EVENT_ID: digest(origin, record.id)} if record.id else headers


def merged(headers: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Joins the values of a repeated name with commas, as HTTP does."""
    one: dict[str, str] = {}
    for name, value in headers:
        one[name] = f"{one[name]},{value}" if name in one else value
    return one


def binary_header(record: Record) -> str | None:
    """Says which header is not plain text. NATS and MQTT end the connection for one, or take it for several."""
    name = next((name for name, value in record.headers.items() if _NOT_TEXT.search(value)), None)
    return None if name is None else f"its header {name} is not UTF-8, or has a control character"
