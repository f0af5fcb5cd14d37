"""grapevine.h through ctypes: its constants, structures and functions, and the checks of their arguments."""

import ctypes
import os
import struct
from collections.abc import Iterable, Mapping
from ctypes import POINTER, c_char_p, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from pathlib import Path
from typing import Any, NamedTuple

from ._errors import Error, InvalidError, error_of

OK, CLOSED, HANDLER_FAILED = 0, 8, 15
DONE, MESSAGE, STREAM, EVENT, GAP, CAUGHT_UP, NOTE, MEMBER, ISSUE, LOG, LOST, STOPPED, EVENTS = range(1, 14)
IS_REQUEST, IS_VOUCHED, HANDLED, MAYBE_HANDLED, IS_CRITICAL, HAS_ENDED = 1, 2, 4, 8, 16, 32
IDEMPOTENT, ORDERED = 1, 2
PACKED, LAST = 1, 2

Buffer = bytes | bytearray | memoryview


class Field(ctypes.Structure):
    _fields_ = [("name", c_char_p), ("data", c_char_p), ("size", c_size_t)]


class SendOptions(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("timeout_ms", c_uint32), ("flags", c_uint32), ("traceparent", c_char_p)]


class ServeOptions(ctypes.Structure):
    _fields_ = [
        ("size", c_size_t),
        ("concurrency", c_uint32),
        ("queue_max", c_uint32),
        ("payload_max", c_uint64),
        ("allow", POINTER(c_char_p)),
    ]


class PublishOptions(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("headers", POINTER(Field)), ("header_count", c_uint32), ("copies", c_uint32)]


class SubscribeOptions(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("from_ms", c_int64), ("cursor", c_char_p), ("flags", c_uint64)]


class GroupOptions(ctypes.Structure):
    _fields_ = [
        ("size", c_size_t),
        ("from_ms", c_int64),
        ("concurrency", c_uint32),
        ("attempts", c_uint32),
        ("ack_wait_ms", c_uint64),
    ]


_ERROR, _BATCH, _FIELD = struct.Struct("IP"), struct.Struct("PN"), struct.Struct("PPN")
_ITEM = struct.Struct("PQQIIIIPPNPNPNPNQQq")

# Outside of the wheel, as in the tests of the sources, the variable names the library.
_PATH = os.environ.get("GRAPEVINE_LIBRARY") or str(next(Path(__file__).parent.glob("*grapevine_c.*"), "grapevine_c"))
# A call that never waits keeps the interpreter's lock: to get it back from a busy thread would take 5 ms.
_QUICK, _WAITING = ctypes.PyDLL(_PATH), ctypes.CDLL(_PATH)


def _function(library: ctypes.CDLL, name: str, *arguments: Any) -> Any:
    function = library["grapevine_" + name]
    function.argtypes, function.restype = arguments, c_void_p
    return function


_NUMBER, _DATA = c_uint64, (c_char_p, c_size_t)
free = _function(_QUICK, "free", c_void_p)
start = _function(_WAITING, "start", POINTER(c_char_p), POINTER(_NUMBER))
leave = _function(_QUICK, "leave", _NUMBER)
stop = _function(_WAITING, "stop", _NUMBER)
descriptor = _function(_QUICK, "descriptor", _NUMBER, POINTER(c_int))
receive = _function(_QUICK, "receive", _NUMBER, c_int, POINTER(c_void_p))
own = _function(_WAITING, "self", _NUMBER, POINTER(c_void_p))
members = _function(_WAITING, "members", _NUMBER, POINTER(c_void_p))
health = _function(_WAITING, "health", _NUMBER, POINTER(c_void_p))
watch = _function(_WAITING, "watch", _NUMBER, _NUMBER, c_uint32, POINTER(_NUMBER))
close = _function(_QUICK, "close", _NUMBER, _NUMBER)
send = _function(_QUICK, "send", _NUMBER, _NUMBER, c_char_p, *_DATA, POINTER(SendOptions))
request = _function(_QUICK, "request", _NUMBER, _NUMBER, c_char_p, *_DATA, POINTER(SendOptions))
cancel = _function(_QUICK, "cancel", _NUMBER, _NUMBER)
serve = _function(_WAITING, "serve", _NUMBER, _NUMBER, c_char_p, POINTER(ServeOptions), POINTER(_NUMBER))
answer = _function(_QUICK, "answer", _NUMBER, _NUMBER, c_uint32, *_DATA)
connect = _function(_QUICK, "connect", _NUMBER, _NUMBER, c_char_p, POINTER(SendOptions))
listen = _function(_WAITING, "listen", _NUMBER, _NUMBER, c_char_p, POINTER(ServeOptions), POINTER(_NUMBER))
read = _function(_QUICK, "read", _NUMBER, _NUMBER, _NUMBER)
write = _function(_QUICK, "write", _NUMBER, _NUMBER, _NUMBER, *_DATA)
finish = _function(_QUICK, "finish", _NUMBER, _NUMBER)
reset = _function(_QUICK, "reset", _NUMBER, _NUMBER, c_uint32)
call = _function(_QUICK, "call", _NUMBER, _NUMBER, c_char_p, c_char_p)
set_forwarding = _function(_WAITING, "set_forwarding", _NUMBER, POINTER(c_char_p))
publish = _function(_QUICK, "publish", _NUMBER, _NUMBER, c_char_p, *_DATA, POINTER(PublishOptions))
publish_many = _function(_QUICK, "publish_many", _NUMBER, _NUMBER, c_char_p, c_char_p, *_DATA, POINTER(PublishOptions))
subscribe = _function(_WAITING, "subscribe", _NUMBER, c_char_p, POINTER(SubscribeOptions), POINTER(_NUMBER))
consume = _function(_WAITING, "consume", _NUMBER, c_char_p, c_char_p, POINTER(GroupOptions), POINTER(_NUMBER))
settle = _function(_QUICK, "settle", _NUMBER, _NUMBER, _NUMBER, c_char_p)
cursor = _function(_WAITING, "cursor", _NUMBER, _NUMBER, c_uint64, POINTER(c_void_p))
waiting_for = _function(_WAITING, "waiting_for", _NUMBER, _NUMBER, POINTER(c_void_p))


class Item(NamedTuple):
    tag: int
    handle: int
    kind: int
    code: int
    flags: int
    name: str
    peer: str
    peer_name: str
    data: bytes
    epoch: int
    offset: int
    time_ms: int
    fields: tuple[tuple[str, bytes], ...]

    def text(self) -> str:
        return self.data.decode(errors="replace")

    def values(self, field: str) -> list[str]:
        return [value.decode(errors="replace") for name, value in self.fields if name == field]

    def error(self) -> Error:
        return error_of(
            self.code, self.text(), "yes" if self.flags & HANDLED else "maybe" if self.flags & MAYBE_HANDLED else "no"
        )


def take_error(address: int) -> Error:
    code, message = _ERROR.unpack(ctypes.string_at(address, _ERROR.size))
    error = error_of(code, ctypes.string_at(message).decode(errors="replace"))
    free(address)
    return error


def check(error: int | None) -> None:
    if error:
        raise take_error(error)


def opened(function: Any, *arguments: object) -> int:
    """Calls a function whose last argument gets a handle."""
    handle = c_uint64()
    check(function(*arguments, handle))
    return handle.value


def _fields(raw: bytes, base: int, first: int, count: int) -> tuple[tuple[str, bytes], ...]:
    fields = _FIELD.iter_unpack(raw[first - base : first - base + count * _FIELD.size])
    return tuple(
        (raw[name - base : raw.index(0, name - base)].decode(errors="replace"), raw[at - base : at - base + size])
        for name, at, size in fields
    )


def listed(function: Any, *arguments: object) -> list[Item]:
    """Calls a function whose last argument gets a batch."""
    batch = c_void_p()
    check(function(*arguments, batch))
    try:
        return unpack(batch.value or 0)
    finally:
        free(batch)


def unpack(base: int) -> list[Item]:
    """The items of a batch. One copy of it is much faster to read than ctypes' members."""
    following, size = _BATCH.unpack(ctypes.string_at(base, _BATCH.size))
    raw = ctypes.string_at(base, size)
    items = []
    while following:
        # fmt: off
        (following, tag, handle, kind, code, flags, field_count, fields, name, name_size, peer, peer_size, peer_name,
         peer_name_size, data, data_size, epoch, offset, time_ms) = _ITEM.unpack_from(raw, following - base)
        items.append(tuple.__new__(Item, (
            tag, handle, kind, code, flags,
            raw[name - base:name - base + name_size].decode(errors="replace") if name_size else "",
            raw[peer - base:peer - base + peer_size].decode() if peer_size else "",
            raw[peer_name - base:peer_name - base + peer_name_size].decode(errors="replace") if peer_name_size else "",
            raw[data - base:data - base + data_size], epoch, offset, time_ms,
            _fields(raw, base, fields, field_count) if field_count else ())))
        # fmt: on
    return items


def text(argument: str, value: object) -> bytes:
    if not isinstance(value, str):
        raise TypeError(f"{argument}: must be str, not {type(value).__name__}")
    if "\0" in value:
        raise InvalidError(f"{argument}: has a NUL character", code="invalid")
    return value.encode("utf-8", "surrogatepass")  # The library refuses surrogates.


def serve_options(allow: str | Iterable[str], concurrency: int = 0, backlog: int = 0) -> ServeOptions:
    callers = [text("allow", who) for who in ([allow] if isinstance(allow, str) else allow)]
    return ServeOptions(ctypes.sizeof(ServeOptions), concurrency, backlog, 0, (c_char_p * (len(callers) + 1))(*callers))


def served_name(name: str) -> bytes:
    encoded = text("name", name)
    if name and not name.startswith("/") and "." not in name and len(name) != 64:
        raise InvalidError(f"name: nobody can address {name!r}; a service is served as '/{name}'", code="invalid")
    return encoded


def data(argument: str, value: object) -> bytes:
    if isinstance(value, bytes):
        return value
    try:
        return memoryview(value).tobytes()  # type: ignore[arg-type]
    except TypeError:
        hint = "; encode it first" if isinstance(value, str) else ""
        raise TypeError(f"{argument}: must be bytes, not {type(value).__name__}{hint}") from None


def number(argument: str, value: object, low: int, high: int) -> int:
    """ctypes would cut off what does not fit."""
    if not isinstance(value, int) or isinstance(value, bool):
        raise TypeError(f"{argument}: must be int, not {type(value).__name__}")
    if not low <= value <= high:
        raise InvalidError(f"{argument}: must be {low} to {high}, not {value}", code="invalid")
    return value


def flatten(pairs: Iterable[tuple[str, object]]) -> list[tuple[str, object]]:
    """A list repeats its key, and None is left out."""
    flat: list[tuple[str, object]] = []
    for key, given in pairs:
        if isinstance(given, Iterable) and not isinstance(given, (str, bytes, Mapping)):
            flat += [(key, value) for value in given]
        elif given is not None:
            flat.append((key, given))
    return flat


def settings(pairs: Iterable[tuple[str, object]]) -> Any:
    """An array of "KEY=VALUE" that ends with NULL."""
    texts = []
    for key, value in flatten(pairs):
        if isinstance(value, int):
            value = str(value).lower()  # Also "true" and "false".
        texts.append(f"{key}=".encode() + text(key, os.fspath(value) if isinstance(value, os.PathLike) else value))
    return (c_char_p * (len(texts) + 1))(*texts, None)
