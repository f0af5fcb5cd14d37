"""The plugin for pytest."""

import contextlib
from collections.abc import Callable, Iterator

import pytest

from . import blocking, testing


@pytest.fixture
def grapevine_mesh() -> Iterator[Callable[..., list[blocking.Node]]]:
    """A function that starts N blocking nodes, as `grapevine.testing.blocking_mesh`. They are closed after the test."""
    with contextlib.ExitStack() as stack:
        yield lambda nodes, **settings: stack.enter_context(testing.blocking_mesh(nodes, **settings))
