import grapevine
import pytest
from grapevine.testing import mesh


async def test_an_operation_answers_at_once_or_after_asking_a_peer():
    async with mesh(2) as (first, second):
        assert {node["id"] for node in (await first.call("ls"))["nodes"]} == {first.id, second.id}
        assert (await first.call("ping", name=second.name))["name"] == second.name


@pytest.mark.parametrize("operation, arguments, words", [
    ("statsu", {}, "status"),
    ("ping", {}, "'name'"),
    ("ping", {"name": 7}, "'name'"),
    ("ls", {"colour": True}, "'colour'"),
])
async def test_a_wrong_call_names_what_is_wrong(operation, arguments, words):
    async with mesh(1) as (node,):
        with pytest.raises(grapevine.Error, match=words):
            await node.call(operation, **arguments)
