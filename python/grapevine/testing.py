"""Meshes on the loopback interface, for tests. Their nodes have the names "test.TYPE.HEX", and know each other.

With pytest, the fixture `grapevine_mesh` is there as soon as this package is installed:

    def test_upper(grapevine_mesh):
        client, server = grapevine_mesh(2)
        server.serve(lambda message: message.data.upper())
        assert client.request(server.name, b"hi") == b"HI"

In a coroutine, write `async with grapevine.testing.mesh(2) as (client, server)`.
"""

import contextlib
from collections.abc import AsyncIterator, Iterator
from typing import Any

import grapevine

__all__ = ["blocking_mesh", "mesh"]
_JOIN_TIMEOUT = 60


def _settings(nodes: int | list[str], settings: dict[str, Any]) -> list[dict[str, Any]]:
    return [
        {"mesh": "test", "type": kind, "bind": "127.0.0.1:0", **settings}
        for kind in (["node"] * nodes if isinstance(nodes, int) else nodes)
    ]


@contextlib.asynccontextmanager
async def mesh(nodes: int | list[str], **settings: Any) -> AsyncIterator[list[grapevine.Node]]:
    """So many nodes of the type "node", or one for each type of a list. `settings` go to each `grapevine.Node`."""
    async with contextlib.AsyncExitStack() as stack:
        started: list[grapevine.Node] = []
        for each in _settings(nodes, settings):
            started.append(grapevine.Node(seeds=[n.ticket for n in started[:1]], **each))
            await started[-1].start()
            stack.push_async_callback(started[-1]._leave)  # A test may end with events that nobody has read.
        for node in started:
            await node.wait_for(settings.get("mesh", "test"), count=len(started), timeout=_JOIN_TIMEOUT)
        yield started


@contextlib.contextmanager
def blocking_mesh(nodes: int | list[str], **settings: Any) -> Iterator[list[grapevine.blocking.Node]]:
    """The same without asyncio. The fixture `grapevine_mesh` takes the same arguments, and returns the list."""
    with contextlib.ExitStack() as stack:
        started: list[grapevine.blocking.Node] = []
        for each in _settings(nodes, settings):
            started.append(grapevine.blocking.Node(seeds=[n.ticket for n in started[:1]], **each))
            stack.callback(started[-1]._leave)
        for node in started:
            node.wait_for(settings.get("mesh", "test"), count=len(started), timeout=_JOIN_TIMEOUT)
        yield started
