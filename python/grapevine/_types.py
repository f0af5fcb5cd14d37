"""The values that a node hands to its application."""

from typing import NamedTuple


class Message(NamedTuple):
    """What a handler of `Node.serve` gets.

    data: its bytes.
    name: as its sender addressed it, such as "m.worker".
    sender_id: the sender's public key, 64 hex characters. It is always proven.
    sender_name: such as "m.app.239dc9". It is only the sender's own word, unless `is_vouched`.
    is_vouched: the mesh is closed, and its authority has admitted the sender with this type.
    is_request: the sender waits for a reply, not only for an acknowledgement.
    time_left: seconds from its arrival until its deadline.
    """

    data: bytes
    name: str
    sender_id: str
    sender_name: str
    is_vouched: bool
    is_request: bool
    time_left: float


class Position(NamedTuple):
    """A place in the log that one publisher has for one tenant. With these two it names one event for ever.

    epoch: increases with each start of the publisher.
    offset: counts the log's events.
    """

    epoch: int
    offset: int


class Event(NamedTuple):
    """One event of a subscription.

    topic: such as "acme/orders/eu". Its first part is the tenant.
    data: its bytes.
    publisher: the id of the node that published it.
    position: in that node's log for the tenant.
    time: Unix time in seconds, by the publisher's clock.
    headers: names and values. "traceparent" is a W3C trace context.
    """

    topic: str
    data: bytes
    publisher: str
    position: Position
    time: float
    headers: dict[str, str]

    @property
    def key(self) -> str:
        """A text that no other event has, by which a receiver can drop duplicates."""
        return f"{self.publisher}/{self.topic.partition('/')[0]}/{self.position.epoch}/{self.position.offset}"


class Gap(NamedTuple):
    """Events of one publisher's log that will not come, from `start` up to but without `end`.

    reason: "expired", "missing" or "denied". The range may include topics outside the pattern.
    """

    publisher: str
    tenant: str
    start: Position
    end: Position
    reason: str


class CaughtUp(NamedTuple):
    """The subscription has all that the reachable holders had. `unreachable` counts those that may have more."""

    unreachable: int


class Note(NamedTuple):
    """A sentence about a publisher or keeper, by its id. `holder` is empty while the node still looks for holders."""

    holder: str
    text: str


class Member(NamedTuple):
    """A node of the mesh. `name` is "MESH.TYPE.HEX", `id` its public key, and `services` what it offers."""

    name: str
    id: str
    mesh: str
    type: str
    addresses: tuple[str, ...]
    services: tuple[str, ...]
    version: str


class MemberChange(NamedTuple):
    """`kind` is "joined", "updated", "left", "died", "stale", "suspected", "refuted" or "expelled"."""

    kind: str
    name: str
    id: str
    detail: str


class Issue(NamedTuple):
    """Something that is wrong with a node while it lasts.

    code: a word for programs, such as "no_neighbor".
    subject: the id, address or file that it is about; may be empty.
    text: a sentence for people.
    is_critical: the node does not do what it was started for.
    age: seconds since it began.
    has_ended: it is over. Only `Node.watch_health` gives such issues.
    """

    code: str
    subject: str
    text: str
    is_critical: bool
    age: float
    has_ended: bool
