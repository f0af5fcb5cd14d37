#!/usr/bin/env python3
"""README's own mesh, line by line, on two hosts."""

import json
import sys

import cli_support as cli
import readme


def the_mesh_as_readme_has_it(home):
    for name in ("first", "second"):
        (home / name).mkdir(mode=0o700)
    with readme.Terminal(home / "first") as first, readme.Terminal(home / "second") as second:
        def enter(terminal, line):
            code, out, err = terminal.enter(line)
            assert code == 0, f"{line}\nexits with {code}: {err}"
            return out.strip()

        def start(terminal, word, token=""):
            (line,) = readme.block(word)
            return json.loads(terminal.stay(line.replace("gvinvite...", token)))["name"]

        for terminal in (first, second):
            enter(terminal, "export MESH_BIND_ADDR=127.0.0.1:0")
        start(first, "grapevine init")
        gateway = start(second, "grapevine join", enter(first, *readme.block("grapevine invite --type gateway")))
        cli.wait_until(lambda: gateway in first.enter("grapevine ls")[1], 20, "the second node is there")
        assert [enter(second, line) for line in readme.block("grapevine request mesh1.broker")][-1] == "hello"
        upper = start(first, "grapevine serve")
        cli.wait_until(lambda: second.enter("grapevine request mesh1.upper hi")[1].strip() == "HI", 20, "upper replies")
        members, _ = (enter(first, line) for line in readme.block("grapevine members"))
        assert gateway in members and upper in members, members
        cli.wait_until(lambda: upper not in enter(second, "grapevine ls"), 20, "upper is gone")


if __name__ == "__main__":
    sys.exit(cli.main([the_mesh_as_readme_has_it]))
