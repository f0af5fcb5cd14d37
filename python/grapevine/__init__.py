"""A node of a peer-to-peer mesh inside your program: requests by name, byte streams and event streams.

    async with grapevine.Node(mesh="m", type="worker", seeds=[ticket]) as node:
        reply = await node.request("m.broker", b"hello", timeout=2)
        await node.publish("acme/orders", b"one bicycle")
        async for event in node.subscribe("acme/**", start="start"):
            print(event.topic, event.data)

Begin with help(grapevine.Node). `grapevine.blocking.Node` is the same without asyncio, and `grapevine.testing` starts
meshes for tests. Times are in seconds. A node's log goes to the logger "grapevine".
"""

from ._errors import ClosedError, DeadlineError, DeliveryError, DeniedError, Error, InvalidError
from ._events import Subscription
from ._node import Forwarding, Node
from ._queue import Resource
from ._types import CaughtUp, Event, Gap, Issue, Member, MemberChange, Message, Note, Position
from ._watch import Watch

__all__ = [
    "CaughtUp",
    "ClosedError",
    "DeadlineError",
    "DeliveryError",
    "DeniedError",
    "Error",
    "Event",
    "Forwarding",
    "Gap",
    "InvalidError",
    "Issue",
    "Member",
    "MemberChange",
    "Message",
    "Node",
    "Note",
    "Position",
    "Resource",
    "Subscription",
    "Watch",
]

# These use the names above.
from . import blocking as blocking  # noqa: E402
from . import testing as testing  # noqa: E402

for _name in __all__:  # Tracebacks and help() then show the public name.
    globals()[_name].__module__ = __name__
