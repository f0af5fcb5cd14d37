#!/usr/bin/env python3
"""What scripts and programs rely on, as each release had it (tests/releases): commands with their options, and the members
of the control socket's answers. Today's may have more, never less.

releases_test.py --record FILE writes the answers' members of the programs in $GRAPEVINE_BIN_DIR."""

import json
import socket
import sys
from pathlib import Path

import cli_support as cli

RELEASES = Path(__file__).resolve().parent / "releases"


def ask(data_dir, request):
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(30 * cli.SLOW)
        client.connect(str(data_dir / "control.sock"))
        client.sendall(json.dumps(request).encode() + b"\n")
        answer = b""
        while not answer.endswith(b"\n"):
            data = client.recv(1 << 16)
            assert data, f"no answer to {request}"
            answer += data
    return json.loads(answer)


def shape(value):
    """The members of an answer, and of what type each is; of a list, those of all its items."""
    if isinstance(value, dict):
        return {name: shape(member) for name, member in value.items()}
    if isinstance(value, list):
        merged = {}
        for item in map(shape, value):
            if not isinstance(item, dict):
                return [item]
            merged.update(item)
        return [merged] if value else []
    return "number" if isinstance(value, (int, float)) and not isinstance(value, bool) else type(value).__name__


def missing(was, now, where=""):
    """Paths of what was there and is not any more, or is of another type."""
    if isinstance(was, dict) and isinstance(now, dict):
        return [path for name in was for path in
                (missing(was[name], now[name], f"{where}.{name}") if name in now else [f"{where}.{name}"])]
    if isinstance(was, list) and isinstance(now, list):
        return missing(was[0], now[0], where + "[]") if was and now else []
    # What was absent in that run may be there now, and the other way round.
    return [] if was == now or "NoneType" in (was, now) else [f"{where} ({was}, now {now})"]


def answers(home):
    """What a node says of each kind, in a mesh of two."""
    with cli.Program(home, "--mesh", "m1", "--bind", "127.0.0.1:0", "--data-dir", home / "a", program="broker") as first:
        one = first.event("ready", 30)
        with cli.Program(home, "--mesh", "m1", "--bind", "127.0.0.1:0", "--data-dir", home / "b", "--seed", one["ticket"],
                         program="gateway") as second:
            other = second.event("ready", 30)["id"]
            cli.wait_until(lambda: len(ask(home / "a", {"op": "ls"})["nodes"]) == 2, 30, "they know each other")
            requests = [{"op": "ls"}, {"op": "status"}, {"op": "ping", "name": other}, {"op": "ledger"}, {"op": "cache"},
                        {"op": "log-level"}, {"op": "send", "name": other}, {"op": "request", "name": other},
                        {"op": "resolve", "name": "m1.gateway"}, {"op": "why", "name": other},
                        {"op": "topics"}]
            found = {request["op"]: ask(home / "a", request) for request in requests}
            found["ready"] = one
            refused = [op for op, answer in found.items() if not answer.get("ok", op == "ready")]
            assert not refused, {op: found[op] for op in refused}
            return {op: shape(answer) for op, answer in found.items()}


def answers_keep_their_members(home):
    now = answers(home)
    files = sorted(RELEASES.glob("*/control.json"))
    assert files, "no release is recorded"
    for file in files:
        gone = missing(json.loads(file.read_text()), now)
        assert not gone, f"{file.parent.name} had {', '.join(gone)}"


def commands_keep_their_options(home):
    pages = {}
    for file in sorted(RELEASES.glob("*/commands.txt")):
        for line in file.read_text().splitlines():
            command, options = line.partition(":")[::2]
            if command not in pages:
                code, out, err = cli.run(home, *command.split(), "--help")
                assert code == 0, f"{file.parent.name} had the command '{command}': {err}"
                pages[command] = out.replace(",", " ").split()
            gone = [option for option in options.split() if option not in pages[command]]
            assert not gone, f"{file.parent.name} had {command} {' '.join(gone)}"


def record(file):
    def write(home):
        Path(file).write_text(json.dumps(answers(home), indent=1, sort_keys=True) + "\n")

    return cli.main([write])


if __name__ == "__main__":
    if sys.argv[1:2] == ["--record"]:
        sys.exit(record(sys.argv[2]))
    sys.exit(cli.main([answers_keep_their_members, commands_keep_their_options]))
