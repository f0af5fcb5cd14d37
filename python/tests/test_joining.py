"""Joining a closed mesh with a token."""

import asyncio
import json
import os
import signal
import subprocess
import time

import pytest

import grapevine
import grapevine.blocking


class Issuer:
    def __init__(self, folder, *words):
        self.words = [os.path.join(os.environ["GRAPEVINE_BIN_DIR"], "grapevine")]
        self.where = ["--data-dir", str(folder)]
        self.process = subprocess.Popen(
            [*self.words, "init", "home", "--bind", "127.0.0.1:0", *words, *self.where], stdout=subprocess.PIPE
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


def until(condition, what):
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline, what
        time.sleep(0.05)


def test_a_program_without_a_key_is_a_leaf_unless_it_says_otherwise(issuer):
    token = issuer.ask("invite", "--type", "job", "--ephemeral", "--uses", "9")["token"]
    with grapevine.blocking.Node(token=token) as leaf, grapevine.blocking.Node(token=token, leaf=False) as full:
        leaf.serve(lambda message: b"done", "/work", allow="home.job")
        assert [member.id for member in full.wait_for("home.job/work")] == [leaf.id]
        assert {member.id for member in leaf.wait_for("home.job", count=2)} == {leaf.id, full.id}
        assert full.request("home.job/work", b"") == b"done"
        assert [row["id"] for row in issuer.ask("ls")["nodes"] if row["type"] == "job"] == [full.id]


@pytest.fixture
def own_host(tmp_path, monkeypatch):
    """A user whose only node is the member `nas`. Returns its issuer, which is another user's."""
    hub = Issuer(tmp_path / "hub", "--ticket-life", "6s")
    token = hub.ask("invite", "--type", "db", "--name", "nas", "--publish", "acme/**")["token"]
    for variable in ("XDG_STATE_HOME", "XDG_RUNTIME_DIR"):
        (tmp_path / variable).mkdir(mode=0o700)
        monkeypatch.setenv(variable, str(tmp_path / variable))
    with pytest.raises(grapevine.Error, match="no node that this user may use") as refusal:
        grapevine.blocking.Node()
    assert refusal.value.code == "not_found"
    with subprocess.Popen([*hub.words, "join", token, "--bind", "127.0.0.1:0"], stdout=subprocess.PIPE) as member:
        member.stdout.readline()
        yield hub
        member.kill()
    hub.process.kill()
    hub.process.communicate()


def test_a_program_without_a_token_has_the_rights_of_its_hosts_node(own_host):
    token = own_host.ask("invite", "--type", "server", "--ephemeral")["token"]
    with grapevine.blocking.Node() as node, grapevine.blocking.Node(token=token) as server:
        assert node.name.startswith("home.program.")
        server.serve(lambda message: b"ours", "/db", allow="home.db")
        server.serve(lambda message: b"theirs", "/hub", allow="home.hub")
        node.wait_for("home.server/hub")
        assert node.request("home.server/db", b"") == b"ours"
        with pytest.raises(grapevine.Error, match="no rule names home.db"):
            node.request("home.server/hub", b"")
        node.publish("acme/heat", b"21", copies=1, timeout=20)
        with pytest.raises(grapevine.Error, match="covers 'other/x'"):
            node.publish("other/x", b"")
        assert node.id not in {row["id"] for row in own_host.ask("members")["members"]}


def test_a_program_follows_the_tickets_of_its_hosts_node(own_host):
    def succeeds(call, *arguments):
        try:
            return call(*arguments) is not None
        except grapevine.Error:
            return False

    with grapevine.blocking.Node() as node:
        first = node.call("admission")["ticket"]
        until(lambda: node.call("admission")["ticket"] != first, "it is renewed")
        assert node.request("home.hub", b"hello") == b"hello"
        node.publish("acme/heat", b"", copies=1, timeout=30)
        own_host.ask("set", "nas", "--publish", "acme/**", "--publish", "more/**")
        until(lambda: succeeds(node.publish, "more/x", b""), "it has the wider grant")
        node.publish("more/x", b"", copies=1, timeout=15)
        node.publish("acme/heat", b"", copies=1, timeout=15)
        own_host.ask("set", "nas", "--publish", "other/**")
        until(lambda: succeeds(node.publish, "other/x", b""), "it has the new grant")
        assert not succeeds(node.publish, "acme/heat", b"")
        assert node.request("home.hub", b"hello", timeout=30) == b"hello"
        node.publish("other/x", b"", copies=1, timeout=30)
        own_host.ask("remove", "nas")
        until(lambda: "expelled" in {issue.code for issue in node.health()}, "it knows that it is out")


def test_a_worker_that_is_removed_stops_waiting(issuer, monkeypatch):
    monkeypatch.setattr(grapevine._node, "_EXPELLED_FOR", 0.1)
    with grapevine.blocking.Node(token=issuer.ask("invite", "--ephemeral")["token"], bind="127.0.0.1:0") as node:
        node.request("home.hub", b"", timeout=10)
        issuer.ask("remove", node.id)
        with pytest.raises(grapevine.DeniedError, match="expelled"):
            node.wait_closed()


def test_the_event_loop_runs_while_the_issuer_is_slow(issuer):
    token = issuer.ask("invite", "--ephemeral")["token"]

    async def main():
        os.kill(issuer.process.pid, signal.SIGSTOP)
        asyncio.get_running_loop().call_later(0.3, os.kill, issuer.process.pid, signal.SIGCONT)
        async with grapevine.Node(token=token, bind="127.0.0.1:0") as node:
            await node.request("home.hub", b"", timeout=10)
            assert [row["is_ephemeral"] for row in issuer.ask("members")["members"] if row["id"] == node.id] == [True]

    asyncio.run(main())
