"""Joining a closed mesh with a token."""

import asyncio
import json
import os
import signal
import subprocess

import pytest

import grapevine
import grapevine.blocking


class Issuer:
    def __init__(self, folder):
        self.words = [os.path.join(os.environ["GRAPEVINE_BIN_DIR"], "grapevine")]
        self.where = ["--data-dir", str(folder)]
        self.process = subprocess.Popen(
            [*self.words, "init", "home", "--bind", "127.0.0.1:0", *self.where], stdout=subprocess.PIPE
        )
        self.process.stdout.readline()

    def ask(self, *words):
        return json.loads(subprocess.check_output([*self.words, *words, "--json", *self.where]))


@pytest.fixture
def issuer(tmp_path):
    running = Issuer(tmp_path / "hub")
    yield running
    running.process.kill()
    running.process.communicate()


def test_a_token_gives_mesh_type_and_grants(issuer, tmp_path):
    token = issuer.ask("invite", "--type", "sensor", "--publish", "acme/**")["token"]

    async def run_once():
        async with grapevine.Node(token=token, data_dir=tmp_path / "sensor", bind="127.0.0.1:0") as node:
            assert await node.request("home.hub", b"hello", timeout=10) == b"hello"
            await node.publish("acme/heat", b"21")
            with pytest.raises(grapevine.Error, match="covers 'other/x'"):
                await node.publish("other/x", b"")
            return node.name

    name = asyncio.run(run_once())
    assert name.startswith("home.sensor.") and asyncio.run(run_once()) == name
    with pytest.raises(grapevine.Error, match="used up") as refusal:
        grapevine.blocking.Node(token=token, bind="127.0.0.1:0")
    assert refusal.value.code == "denied" and token[20:40] not in str(refusal.value)
    with pytest.raises(grapevine.InvalidError, match="cut short"):
        grapevine.blocking.Node(token=token[:-5])


def test_the_event_loop_runs_while_the_issuer_is_slow(issuer):
    token = issuer.ask("invite", "--ephemeral")["token"]

    async def main():
        os.kill(issuer.process.pid, signal.SIGSTOP)
        asyncio.get_running_loop().call_later(0.3, os.kill, issuer.process.pid, signal.SIGCONT)
        async with grapevine.Node(token=token, bind="127.0.0.1:0") as node:
            await node.request("home.hub", b"", timeout=10)
            assert [row["is_ephemeral"] for row in issuer.ask("members")["members"] if row["id"] == node.id] == [True]

    asyncio.run(main())
