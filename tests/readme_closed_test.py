#!/usr/bin/env python3
"""The meshes of README.md and of the tutorial, line by line, on two hosts."""

import contextlib
import json
import sys

import cli_support as cli
import forward_support as forward
import readme


@contextlib.contextmanager
def two_hosts(home):
    for name in ("first", "second"):
        (home / name).mkdir(mode=0o700)
    with readme.Terminal(home / "first") as first, readme.Terminal(home / "second") as second:
        for terminal in (first, second):
            enter(terminal, "export MESH_BIND_ADDR=127.0.0.1:0")
        yield first, second


def enter(terminal, line):
    code, out, err = terminal.enter(line)
    assert code == 0, f"{line}\nexits with {code}: {err}"
    return out.strip()


def start(terminal, line, token=""):
    return json.loads(terminal.stay(line.replace("gvinvite...", token)))["name"]


def the_readme(home):
    with two_hosts(home) as (hub, laptop):
        backend, port = forward.Backend(), forward.free_address()
        init, invite, expose, publish = readme.block("README.md", "grapevine init")
        join, tunnel, subscribe = readme.block("README.md", "grapevine join")
        start(hub, init)
        token = enter(hub, invite)
        enter(hub, expose.replace("127.0.0.1:8080", backend.address))
        enter(hub, publish)
        start(laptop, join, token)
        enter(laptop, tunnel.replace("18080", port))
        assert enter(laptop, subscribe) == "one bicycle"
        assert forward.carries(*backend.pair(port))


def the_tutorial(home):
    def block(word):
        return readme.block("docs/tutorial.md", word)

    with two_hosts(home) as (first, second):
        start(first, *block("grapevine init"))
        gateway = start(second, *block("grapevine join"), enter(first, *block("grapevine invite --type gateway")))
        cli.wait_until(lambda: gateway in first.enter("grapevine ls")[1], 20, "the second node is there")
        assert [enter(second, line) for line in block("grapevine request mesh1.broker")][-1] == "hello"
        upper = start(first, *block("grapevine serve"))
        cli.wait_until(lambda: second.enter("grapevine request mesh1.upper hi")[1].strip() == "HI", 20, "upper replies")
        members, _ = (enter(first, line) for line in block("grapevine members"))
        assert gateway in members and upper in members, members
        cli.wait_until(lambda: upper not in enter(second, "grapevine ls"), 20, "upper is gone")


if __name__ == "__main__":
    sys.exit(cli.main([the_readme, the_tutorial]))
