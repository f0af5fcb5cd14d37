#!/usr/bin/env python3
"""What somebody types first, beside a running `grapevine up`: every command answers, or says what to type."""

import itertools
import json
import os
import pty
import re
import select
import signal
import sys
import time

import cli_support as cli

UP = ("up", "--meshes", "2", "--per-mesh", "broker=2,gateway=1", "--json")


def booted(up):
    return {node["name"]: node for node in json.loads(up.line(90))["nodes"]}


def ls_shows_the_whole_fabric(home):
    code, out, err = cli.run(home, "ls")
    assert code == 4 and out == "" and "grapevine init" in err, (code, err)
    with cli.Program(home, *UP) as up:
        nodes = booted(up)

        def listed():
            code, out, err = cli.run(home, "ls")
            assert code == 0 and err == "", (code, err)
            # On a busy machine, health issues can follow the table. Those of a node are indented below its name.
            rows = itertools.takewhile(lambda line: not line.endswith(":") and line[0] != " ", out.splitlines()[1:])
            return [line.split()[0] for line in rows]

        cli.wait_until(lambda: set(nodes) <= set(listed()), 20, "both meshes in one table")
        names = listed()
        assert len(names) == len(set(names)), ("each node once", names)
        code, out, _ = cli.run(home, "ls", "--json", "--node", "mesh2")
        assert code == 0 and {row["mesh"] for row in json.loads(out)["nodes"]} == {"mesh2"}, out
        # A process that stands still is seen by nobody but the system.
        victim = next(node for name, node in nodes.items() if name.startswith("mesh2.broker"))
        os.kill(victim["pid"], signal.SIGSTOP)
        try:
            rows = {line.split()[0]: line for line in cli.run(home, "ls")[1].splitlines()}
            assert "no answer" in rows[victim["name"]] or "does not answer" in rows[victim["name"]], rows
            silent = json.loads(cli.run(home, "ls", "--json")[1])["silent"]
            assert [node["pid"] for node in silent] == [victim["pid"]], silent
        finally:
            os.kill(victim["pid"], signal.SIGCONT)
        assert up.end() == 0


def others_answer_or_say_what_to_type(home):
    with cli.Program(home, *UP) as up:
        nodes = booted(up)
        for command in ("status", "debug cache", "debug ledger", "debug log-level"):
            code, out, err = cli.run(home, *command.split())
            example = re.search(r"`grapevine ([\w -]+ --node \S+)`", err)
            assert code == 2 and out == "" and example, (command, code, err)
            assert example.group(1).split()[-1] in nodes, err
            code, out, err = cli.run(home, *example.group(1).split())
            assert code == 0 and out, (example.group(1), err)
        name = next(name for name in nodes if name.startswith("mesh1.broker"))
        code, out, err = cli.run(home, "status", name)
        assert code == 0 and name in out, err
        assert cli.run(home, "status", name, "--node", name)[0] == 2
        for words in (("debug", "ping", name), ("request", name, "hello"), ("request", "mesh2.broker", "hello"), ("debug", "resolve", "mesh2.broker"),
                      ("why", name), ("send", "--timeout", "5s", "mesh1.gateway", "hello"), ("topics",)):
            code, out, err = cli.run(home, *words)
            assert code == 0 and out, (words, code, err)
        code, _, err = cli.run(home, "pub", "acme/orders", "hello")
        assert code == 2 and "`grapevine pub --node mesh1`" in err, err
        assert cli.run(home, "pub", "acme/orders", "hello", "--node", "mesh1")[0] == 0
        assert cli.run(home, "sub", "acme/**", "--from", "start", "--count", "1", "--node", "mesh2")[:2] == (0, "hello\n")
        assert up.end() == 0


def watch_is_for_people_and_for_programs(home):
    with cli.Program(home, *UP) as up:
        nodes = booted(up)
        victim = next(node for name, node in nodes.items() if name.startswith("mesh1.broker"))
        with cli.Program(home, "ls", "--watch") as words, cli.Program(home, "ls", "--watch", "--json") as objects:
            assert words.line(20).startswith("NAME")
            assert {row["mesh"] for row in json.loads(objects.line(20))["nodes"]} == {"mesh1", "mesh2"}
            os.kill(victim["pid"], signal.SIGKILL)
            line = ""
            while f"{victim['name']} died" not in line:
                line = words.line(30)
            assert re.match(r"\d\d:\d\d:\d\d\.\d{3}  mesh1\.\S+  mesh1\.", line), line
            died = objects.event("died", 30)
            assert died["id"] == victim["id"] and died["source"].startswith("mesh1."), died
            for watch in (words, objects):
                assert watch.end(signal.SIGINT) == 0, watch.errors()
        assert up.end() == 0


def watch_goes_on_when_its_source_freezes(home):
    with cli.Program(home, *UP) as up:
        nodes = booted(up)
        with cli.Program(home, "ls", "--watch", "--json", "--timeout", "2s") as watch:
            present = {row["name"] for row in json.loads(watch.line(20))["nodes"]}
            assert cli.run(home, "lab", "spawn", "mesh1.broker")[0] == 0
            while (event := watch.event("joined", 30))["name"] in nodes or not event["source"].startswith("mesh1."):
                pass
            source = nodes[event["source"]]
            present.add(source["name"])
            os.kill(source["pid"], signal.SIGSTOP)
            try:
                deadline = time.monotonic() + 60 * cli.SLOW
                while source["name"] in present:
                    assert time.monotonic() < deadline, "the frozen node is still present"
                    line = json.loads(watch.line(30))
                    if "nodes" in line:
                        present = {row["name"] for row in line["nodes"]}
                    elif line["event"] == "died":
                        present.discard(line["name"])
            finally:
                os.kill(source["pid"], signal.SIGCONT)
        assert up.end() == 0


def watch_does_not_wait_for_a_mesh_that_is_frozen(home):
    with cli.Program(home, "up", "--meshes", "2", "--per-mesh", "gateway=1", "--json") as up:
        frozen = next(node for name, node in booted(up).items() if name.startswith("mesh2."))
        os.kill(frozen["pid"], signal.SIGSTOP)
        try:
            with cli.Program(home, "ls", "--watch", "--json", "--timeout", "2s") as watch:
                assert [node["id"] for node in json.loads(watch.line(30))["silent"]] == [frozen["id"]]
        finally:
            os.kill(frozen["pid"], signal.SIGCONT)
        assert up.end() == 0


def on_a_terminal_the_table_stays_in_place(home):
    with cli.Program(home, *UP) as up:
        nodes = booted(up)
        pid, terminal = pty.fork()
        if pid == 0:
            os.execve(cli.BIN / "grapevine", ["grapevine", "ls", "--watch"],
                      dict(cli.clean_environment(home), TERM="xterm", COLUMNS="100"))
        seen = b""
        deadline = time.monotonic() + 30 * cli.SLOW
        while not (seen.count(b"NAME") > 1 and re.search(rb"\x1b\[\d+A", seen)):
            assert time.monotonic() < deadline, seen
            if select.select([terminal], [], [], 1)[0]:
                seen += os.read(terminal, 65536)
        assert all(name.encode() in seen for name in nodes), seen
        os.kill(pid, signal.SIGINT)
        while select.select([terminal], [], [], 10)[0]:
            try:
                seen += os.read(terminal, 65536)
            except OSError:
                break
        assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0
        assert seen.rstrip().endswith(b"\x1b[?25h"), "the cursor is back"
        assert up.end() == 0


if __name__ == "__main__":
    sys.exit(cli.main([ls_shows_the_whole_fabric, others_answer_or_say_what_to_type, watch_is_for_people_and_for_programs,
                       watch_goes_on_when_its_source_freezes, watch_does_not_wait_for_a_mesh_that_is_frozen,
                       on_a_terminal_the_table_stays_in_place]))
