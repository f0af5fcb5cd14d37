"""The exceptions, and which code of grapevine.h becomes which."""

import asyncio
import sys
from typing import Literal

Handled = Literal["no", "maybe", "yes"]


class Error(Exception):
    """The base of this package's exceptions. `code` is a word for programs, such as "exhausted" or "busy"."""

    def __init__(self, message: str, *, code: str = "failed") -> None:
        super().__init__(message)
        self.code = code


class InvalidError(Error, ValueError):
    """An argument or a setting breaks a rule. The message names both."""


class ClosedError(Error):
    """The node, or what was used of it, is not open."""


class DeniedError(Error):
    """The node's admission ticket does not grant it, or the system does not permit it."""


class DeliveryError(Error):
    """A message was not acknowledged, or a stream not accepted.

    `code` is "unknown_mesh", "no_such_node", "ambiguous", "unreachable", "refused", "handler_failed", "too_large",
    "peer_busy", "deadline", "in_doubt" or "cancelled". `handled` says whether a handler has seen the message: "no",
    "maybe" or "yes". Only after "no" is it always safe to send it again.
    """

    handled: Handled = "no"


if sys.version_info >= (3, 11):
    _Timeout = TimeoutError
else:

    class _Timeout(TimeoutError, asyncio.TimeoutError):
        pass


class DeadlineError(DeliveryError, _Timeout):
    """The `timeout` has passed. It is also a TimeoutError."""


# In the order of enum grapevine_code.
CODES = (
    "ok",
    "failed",
    "invalid",
    "not_found",
    "exhausted",
    "busy",
    "denied",
    "again",
    "closed",
    "reset",
    "unknown_mesh",
    "no_such_node",
    "ambiguous",
    "unreachable",
    "refused",
    "handler_failed",
    "too_large",
    "peer_busy",
    "deadline",
    "in_doubt",
    "cancelled",
)
_CLASSES: dict[str, type[Error]] = {
    "invalid": InvalidError,
    "closed": ClosedError,
    "denied": DeniedError,
    "deadline": DeadlineError,
}


def error_of(number: int, message: str, handled: Handled = "no") -> Error:
    code = CODES[number] if number < len(CODES) else "failed"
    general = DeliveryError if code in CODES[CODES.index("unknown_mesh") :] else Error
    error = _CLASSES.get(code, general)(message, code=code)
    if isinstance(error, DeliveryError):
        error.handled = handled
    return error
