#!/usr/bin/env python3
"""What scripts and programs rely on, as each release had it (tests/releases): commands with their options, the members
of the control socket's answers, and a data directory. Today's may have more, never less.

releases_test.py --record FOLDER writes all three, of the programs in $GRAPEVINE_BIN_DIR."""

import json
import re
import socket
import subprocess
import sys
from pathlib import Path

import cli_support as cli
from join_support import Hosts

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


def a_data_directory_keeps_its_name_members_and_events(home):
    archives = sorted(RELEASES.glob("*/data.tar.gz"))
    assert archives, "no release is recorded"
    with Hosts(home) as hosts:
        for archive in archives:
            hub = hosts.new()
            hub.data_dir.mkdir(mode=0o700, parents=True)
            subprocess.run(["tar", "-xzf", archive, "--no-same-owner", "-C", hub.data_dir], check=True)
            assert hub.start("node").name == archive.with_name("name.txt").read_text().strip()
            assert hub.say("sub", "acme/**", "--from", "start", "--count", "2").split() == ["one", "two"]
            assert {row["type"]: row["state"] for row in hub.members().values()} == {"hub": "present", "db": "away", "gone": "removed"}
            hosts.join(hub, "newcomer")


def record(folder):
    def control(home):
        (folder / "control.json").write_text(json.dumps(answers(home), indent=1, sort_keys=True) + "\n")

    def commands(home):
        names = re.findall(r"^  ([a-z][a-z -]*?)  ", cli.run(home, "help", "all")[1], re.MULTILINE)
        options = {name: re.findall(r"^  (--[a-z-]+)", cli.run(home, *name.split(), "--help")[1], re.MULTILINE) for name in names}
        (folder / "commands.txt").write_text("".join(f"{name}: {' '.join(found)}\n" for name, found in sorted(options.items())))

    def data_directory(home):
        """Of an issuer, in which nothing ends for as long as grapevine allows."""
        with Hosts(home) as hosts:
            hub = hosts.init("home", "--retention-age", "5200w", "--ticket-life", "250w")
            (hub.data_dir / "home.authority").unlink()
            for kind in ("db", "gone"):
                assert hosts.join(hub, kind).program.end() == 0
            hub.say("remove", "home.gone")
            for text in ("one", "two"):
                hub.say("pub", "acme/orders", text)
            assert hub.program.end() == 0
            (folder / "name.txt").write_text(hub.name + "\n")
            subprocess.run(["tar", "-czf", folder / "data.tar.gz", "--owner=0", "--group=0", "-C", hub.data_dir, "."], check=True)

    folder.mkdir(exist_ok=True)
    return cli.main([control, commands, data_directory])


if __name__ == "__main__":
    if sys.argv[1:2] == ["--record"]:
        sys.exit(record(Path(sys.argv[2])))
    sys.exit(cli.main([answers_keep_their_members, commands_keep_their_options, a_data_directory_keeps_its_name_members_and_events]))
