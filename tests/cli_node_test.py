#!/usr/bin/env python3
"""One node and its command line: ready, found, asked, left; and what must be refused."""

import errno
import json
import os
import signal
import socket
import subprocess
import sys
import time

import cli_support as cli


def start(home, *words, **more):
    return cli.Program(home, "node", "--mesh", "m1", "--type", "broker", "--bind", "127.0.0.1:0", *words, **more)


def a_link_of_another_user_is_not_followed(home):
    """The registry may be in /tmp, where anybody can plant one. Only root can give a link away, as this test does."""
    if os.geteuid() != 0:
        return
    (home / "own").mkdir(0o700)
    (home / "grapevine").symlink_to(home / "own")
    os.lchown(home / "grapevine", 65534, 65534)
    code, _, err = cli.run(home, "ls")
    assert code != 0 and "belongs to another user" in err, (code, err)


def ready_then_leaves(home):
    with start(home, "--data-dir", home / "d") as node:
        ready = json.loads(node.line())
        assert set(ready) == {"event", "name", "id", "ticket", "addrs"}, ready
        assert ready["name"] == "m1.broker." + ready["id"][:6] and ready["ticket"].startswith("endpoint"), ready
        begun = time.monotonic()
        assert node.end(signal.SIGTERM) == 0, node.errors()
        assert time.monotonic() - begun < 2.5, "leaving takes 1.5 s at most"
    assert (home / "d" / "key").stat().st_mode & 0o777 == 0o600


def identity_survives(home):
    ids = []
    for sig in (signal.SIGTERM, signal.SIGINT):
        with start(home, "--data-dir", home / "d") as node:
            ids.append(json.loads(node.line())["id"])
            assert node.end(sig) == 0
    assert ids[0] == ids[1]
    assert cli.run(home, "key", "show", home / "d")[1].strip() == ids[0]


def second_node_is_refused(home):
    with start(home, "--data-dir", home / "d") as node:
        node.line()
        code, out, err = cli.run(home, "node", "--mesh", "m1", "--type", "broker", "--data-dir", home / "d")
        assert code == 1 and out == "" and str(home / "d") in err and str(node.proc.pid) in err, (code, err)


def default_directories_are_numbered(home):
    with start(home) as first, start(home) as second:
        first.line()
        second.line()
        names = sorted(path.name for path in (home / ".local/state/grapevine/m1").iterdir())
        assert names == ["broker", "broker-2"], names


def port_in_use(home):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as taken:
        taken.bind(("127.0.0.1", 0))
        addr = f"127.0.0.1:{taken.getsockname()[1]}"
        code, _, err = cli.run(home, "node", "--mesh", "m", "--type", "t", "--bind", addr, "--data-dir", home / "d")
        assert code == 1 and addr in err and err.count("\n") == 1, (code, err)


def bad_data_directories(home):
    (home / "file").write_text("")
    code, _, err = cli.run(home, "node", "--mesh", "m", "--type", "t", "--data-dir", home / "file")
    assert code in (1, 2, 5) and str(home / "file") in err and err.count("\n") == 1, (code, err)
    (home / "d").mkdir(mode=0o700)
    (home / "d" / "key").write_text("short\n")
    os.chmod(home / "d" / "key", 0o600)
    code, _, err = cli.run(home, "node", "--mesh", "m", "--type", "t", "--data-dir", home / "d")
    assert code in (1, 2) and str(home / "d" / "key") in err and err.count("\n") == 1, (code, err)


def full_disk(home):
    """A new node on a full disk says so in one line; one that runs already goes on, and leaves as always."""
    disk = home / "disk"
    disk.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k,mode=700", "none", disk], capture_output=True).returncode:
        raise cli.Skipped("it needs the right to mount")
    try:
        with start(home, "--data-dir", disk / "a") as node:
            ready = json.loads(node.line())
            fill(disk / "filler")
            code, out, err = cli.run(home, "node", "--mesh", "m1", "--type", "broker", "--data-dir", disk / "b")
            assert code == 1 and out == "" and str(disk / "b") in err and "No space left" in err, (code, err)
            assert err.count("\n") == 1, err
            code, out, _ = cli.run(home, "ls", "--json", "--data-dir", disk / "a")
            assert code == 0 and ready["id"] in out, out
            assert node.end(signal.SIGTERM) == 0, node.errors()
    finally:
        subprocess.run(["umount", disk], check=True)


def fill(path):
    with open(path, "wb", buffering=0) as filler:
        try:
            while filler.write(bytes(512)):
                pass
        except OSError as full:
            assert full.errno == errno.ENOSPC, full


def answers_like_the_program_of_its_type(home, one, two):
    for receiver in (one, two):
        code, out, err = cli.run(home, "request", receiver["name"], "hello")
        assert (code, out) == (0, "hello\n"), (code, out, err)


def two_nodes_see_and_ping(home):
    with start(home, "--data-dir", home / "a") as first:
        one = json.loads(first.line())
        with start(home, "--data-dir", home / "b", "--seed", one["ticket"]) as second:
            two = json.loads(second.line())

            def sees_both(directory):
                code, out, _ = cli.run(home, "ls", "--json", "--data-dir", home / directory)
                return code == 0 and {row["id"] for row in json.loads(out)["nodes"]} == {one["id"], two["id"]}

            cli.wait_until(lambda: sees_both("a") and sees_both("b"), 10, "both directories hold both nodes")
            neighbors = {row["id"]: row["neighbors"] for row in
                         json.loads(cli.run(home, "ls", "--json", "--data-dir", home / "a")[1])["nodes"]}
            assert neighbors[one["id"]] == [two["id"]], "its own row is as old as its last digest"
            code, out, err = cli.run(home, "debug", "ping", two["name"], "--data-dir", home / "a", "--count", "3", "--json")
            pings = [json.loads(line) for line in out.splitlines()]
            assert code == 0 and len(pings) == 3 and all(p["id"] == two["id"] and p["rtt_us"] > 0 for p in pings), err
            code, _, err = cli.run(home, "debug", "ping", "m1.broker.ffffff", "--data-dir", home / "a")
            assert code == 4 and err.count("\n") == 1, (code, err)
            code, _, err = cli.run(home, "request", "m1.nobody", "x", "--node", one["name"])
            assert code == 4 and err.endswith("no such node, says " + one["name"] + "\n"), (code, err)
            code, out, err = cli.run(home, "ls", "--node", two["name"])
            assert code == 0 and one["name"] in out and two["name"] in out, err
            code, out, err = cli.run(home, "status", "--json", "--node", one["id"])
            assert code == 0 and json.loads(out)["name"] == one["name"], err
            answers_like_the_program_of_its_type(home, one, two)
            assert second.end() == 0
        cli.wait_until(lambda: len(json.loads(cli.run(home, "ls", "--json", "--node", one["name"])[1])["nodes"]) == 1,
                       5, "the leaver is gone from the directory")


def ls_shows_how_a_node_says_it_is(home):
    with start(home, "--data-dir", home / "a") as gone:
        ticket = json.loads(gone.line())["ticket"]
    with start(home, "--data-dir", home / "b", "--seed", ticket) as alone:
        name = json.loads(alone.line())["name"]
        code, out, err = cli.run(home, "ls")
        row = next(line for line in out.splitlines() if line.startswith(name))
        assert code == 0 and row.split()[-1] in ("joining", "critical"), (code, out, err)


if __name__ == "__main__":
    sys.exit(cli.main([ready_then_leaves, identity_survives, second_node_is_refused, default_directories_are_numbered,
                       port_in_use, bad_data_directories, full_disk, two_nodes_see_and_ping,
                       ls_shows_how_a_node_says_it_is, a_link_of_another_user_is_not_followed]))
