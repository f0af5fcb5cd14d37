#!/usr/bin/env python3
"""grapevine and grapevine-tools: what the first does not contain, and how it hands commands to the second."""

import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import cli_support as cli

TOOLS = ("up", "console", "top", "telemetry", "lab", "chaos", "test")
ONLY_IN_TOOLS = ("sqlite3_", "grapevine::sim::", "grapevine::chaos::", "grapevine::console::",
                 "grapevine::apps::Supervisor::", "HttpServer::start")


def install(folder, *programs):
    """Copies, because a program finds its own folder through symbolic links."""
    folder.mkdir()
    for program in programs:
        shutil.copy(cli.BIN / program, folder)
    return folder


def stand_in(folder, script):
    folder.mkdir(exist_ok=True)
    (folder / "grapevine-tools").write_text(f"#!/bin/sh\n{script}\n")
    (folder / "grapevine-tools").chmod(0o755)
    return folder


def run(home, folder, *words, path=""):
    done = subprocess.run([folder / "grapevine", *words], env=dict(cli.clean_environment(home), PATH=path), cwd=home,
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60 * cli.SLOW, check=False)
    return done.returncode, done.stdout, done.stderr


def the_first_program_has_nothing_of_the_second(_):
    first, second = (subprocess.check_output(["nm", "--demangle", cli.BIN / name], text=True) +
                     subprocess.check_output(["readelf", "--dynamic", cli.BIN / name], text=True)
                     for name in ("grapevine", "grapevine-tools"))
    assert "grapevine::stack::" in first, "the program has no symbols to look at"
    for name in (*ONLY_IN_TOOLS, "libsqlite3"):
        assert name in second, f"grapevine-tools lacks {name}, so its absence elsewhere proves nothing"
        assert name not in first, f"grapevine has {name}"


def a_missing_second_program_is_one_line_that_names_the_package(home):
    alone = install(home / "alone", "grapevine")
    lines = [(name, [name]) for name in TOOLS]
    lines += [("up", ["up", "--for", "1s", "--json"]), ("up", ["up", "--help"]), ("up", ["help", "up"]),
              ("chaos", ["chaos", "run", "kill-node"])]
    for name, words in lines:
        said = f"grapevine: {name}: needs the package grapevine-tools, which is not installed\n"
        assert (outcome := run(home, alone, *words)) == (4, "", said), (words, outcome)


def the_first_program_does_not_start_itself(home):
    folder = install(home / "linked", "grapevine")
    (folder / "grapevine-tools").symlink_to("grapevine")
    assert run(home, folder, "up") == (4, "", f"grapevine: up: {folder}/grapevine-tools is grapevine itself\n")


def the_first_program_works_alone(home):
    alone = install(home / "alone", "grapevine")
    assert run(home, alone, "--help") == run(home, cli.BIN, "--help")
    assert run(home, alone, "--help")[1] == subprocess.check_output(
        [cli.BIN / "grapevine-tools", "--help"], env=cli.clean_environment(home), stdin=subprocess.DEVNULL, text=True)
    code, _, err = run(home, alone, "consol")
    assert code == 2 and "did you mean console?" in err, err
    code, script, _ = run(home, alone, "completion", "bash")
    assert code == 0 and '"chaos run")' in script and "--serve-relay" in script and "--per-mesh" not in script, script
    assert "--per-mesh" in run(home, cli.BIN, "completion", "bash")[1]
    with cli.Program(home, "node", "--mesh", "m", "--type", "top", "--bind", "127.0.0.1:0", program=alone / "grapevine",
                     env={"PATH": ""}) as node:
        node.event("ready")
        assert run(home, alone, "request", "m.top", "up")[:2] in ((0, "up"), (0, "up\n"))
        cli.wait_until(lambda: run(home, alone, "health")[0] == 0, 10, "a healthy node")


def the_second_program_is_found_beside_the_first_then_in_the_path(home):
    first = install(home / "first", "grapevine")
    one, two = stand_in(home / "one", "echo one"), stand_in(home / "two", "echo two")
    stand_in(home, "echo working directory")
    assert run(home, first, "up", path=":.:one")[0] == 4
    assert run(home, first, "up", path=f"{home}/none:{one}:{two}")[1] == "one\n"
    (one / "grapevine-tools").chmod(0o644)
    assert run(home, first, "up", path=f"{one}:{two}")[1] == "two\n"
    stand_in(first, "echo beside")
    assert run(home, first, "up", path=str(two))[1] == "beside\n"
    (two / "grapevine").symlink_to(first / "grapevine")
    assert run(home, two, "up", path=str(two))[1] == "beside\n"
    (first / "grapevine-tools").write_bytes(b"\0damaged")
    code, _, err = run(home, first, "up")
    assert code == 1 and err.count("\n") == 1 and str(first / "grapevine-tools") in err, err


def arguments_signals_and_exit_codes_pass_unchanged(home):
    first = install(home / "first", "grapevine")
    stand_in(first, 'printf "[%s]" "$@"; exit 42')
    assert run(home, first, "lab", "sim", "", "two words", "--", "--x=") == (42, "[lab][sim][][two words][--][--x=]", "")
    stand_in(first, "kill -PIPE $$")  # grapevine ignores this signal, but only for its own commands.
    assert run(home, first, "up")[0] == -signal.SIGPIPE


def up_is_the_process_that_was_started_and_its_nodes_are_the_first_program(home):
    first, second = install(home / "first", "grapevine"), install(home / "second", "grapevine-tools")
    with cli.Program(home, "up", "--meshes", "1", "--per-mesh", "broker=2", "--json", program=first / "grapevine",
                     env={"PATH": f"{second}:{first}"}) as up:
        state = json.loads(up.line(30))
        assert os.path.samefile(f"/proc/{up.proc.pid}/exe", second / "grapevine-tools")
        assert Path(f"/proc/{up.proc.pid}/cmdline").read_text().startswith(f"{first}/grapevine\0up\0")
        assert len(state["nodes"]) == 2, state
        for node in state["nodes"]:
            assert os.path.samefile(f"/proc/{node['pid']}/exe", first / "grapevine")
        assert up.end() == 0, up.errors()


if __name__ == "__main__":
    sys.exit(cli.main([the_first_program_has_nothing_of_the_second,
                       a_missing_second_program_is_one_line_that_names_the_package, the_first_program_works_alone,
                       the_first_program_does_not_start_itself,
                       the_second_program_is_found_beside_the_first_then_in_the_path,
                       arguments_signals_and_exit_codes_pass_unchanged,
                       up_is_the_process_that_was_started_and_its_nodes_are_the_first_program]))
