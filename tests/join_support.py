"""Hosts that run `grapevine init` and `join`, each with a home of its own, for process tests."""

import contextlib
import json

import cli_support as cli

LOOPBACK = "--bind", "127.0.0.1:0"


class Host:
    def __init__(self, hosts, name):
        self.hosts, self.home = hosts, hosts.home / name
        self.home.mkdir(mode=0o700)
        self.data_dir = self.home / ".local/state/grapevine/default"
        self.program = self.name = self.id = None

    def start(self, *words, **more):
        self.program = self.hosts.enter_context(cli.Program(self.home, *words, **more))
        ready = self.program.event("ready", 30)
        self.name, self.id = ready["name"], ready["id"]
        return self

    def run(self, *words, **more):
        return cli.run(self.home, *words, **more)

    def say(self, *words, **more):
        code, out, err = self.run(*words, **more)
        assert code == 0, (words, code, err)
        return out.strip()

    def ask(self, *words):
        return json.loads(self.run(*words, "--json")[1])

    def known(self):
        return {row["id"] for row in self.ask("ls")["nodes"]}

    def members(self):
        return {row["id"]: row for row in self.ask("members")["members"]}

    def issues(self):
        (node,) = self.ask("health")["nodes"]
        return {issue["code"]: issue["text"] for issue in node["issues"]}

    def files(self):
        return {path: path.read_bytes() for path in self.home.rglob("*") if path.is_file()}


class Hosts(contextlib.ExitStack):
    def __init__(self, home):
        super().__init__()
        self.home, self.count = home, 0

    def new(self):
        self.count += 1
        return Host(self, f"h{self.count}")

    def init(self, mesh="home", *words):
        return self.new().start("init", mesh, *LOOPBACK, *words)

    def join(self, issuer, kind, *words, grants=()):
        host = self.new().start("join", issuer.say("invite", "--type", kind, *grants), *LOOPBACK, *words)
        meet(issuer, host)
        return host


def leaves_of(host):
    return {row["id"]: row for row in host.ask("ls", "--leaves")["leaves"]}


def join_leaf(hosts, hub, *invitation, words=()):
    leaf = hosts.new().start("join", hub.say("invite", "--type", "sensor", "--leaf", *invitation), *LOOPBACK, *words)
    cli.wait_until(lambda: leaf.id in leaves_of(hub), 20, "the leaf attaches")
    return leaf


def publish_after_changes(issuer, host, topics):
    """Adds each topic to the host's grants, and publishes an event there that a keeper must confirm. None takes all away."""
    grants = ()
    for topic in topics:
        grants = (*grants, "--publish", topic) if topic else ()
        issuer.say("set", host.name, *(grants or ["--no-topics"]))
        if topic:
            cli.wait_until(lambda: host.run("pub", topic, "try", "--copies", "0")[0] == 0, 20, f"it may publish to {topic}")
            host.say("pub", topic, "kept", "--copies", "1", "--timeout", f"{20 * cli.SLOW}s")
        else:
            cli.wait_until(lambda: host.run("pub", topics[0], "try", "--copies", "0")[0] != 0, 20, "it may not publish")


def meet(*hosts, seconds=20):
    everybody = {host.id for host in hosts}
    cli.wait_until(lambda: all(everybody <= host.known() for host in hosts), seconds, "all know each other")
