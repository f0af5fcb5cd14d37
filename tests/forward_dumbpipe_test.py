#!/usr/bin/env python3
"""dumbpipe's protocol between two nodes. `scripts/interop dumbpipe` has the real program at one end."""

import os
import sys

import cli_support as cli
from closed_support import Closed
from forward_support import Backend, Node, carries, free_address, is_reset, read_all, reset, send_and_finish


def stranger(home, *words):
    """A node that stands for a dumbpipe: it is in no mesh of the others."""
    return Node(home, "--mesh", "elsewhere", "--type", "pipe", "--bind", "127.0.0.1:0", *words)


def last_failure(node):
    return node.ask("debug", "connections")["failures"][-1]


def only_a_rule_for_its_id_lets_a_dumbpipe_into_a_closed_mesh(home):
    backend, port = Backend(), free_address()
    with (Node(home, *Closed(home).words("db"), "--dumbpipe") as db,
          stranger(home, "--dumbpipe", "--forward", f"{port}={db.ticket}") as pipe):
        db.ask("expose", "pg", backend.address, "--allow", pipe.id, "--allow", "elsewhere")
        assert is_reset(port) and last_failure(db)["outcome"] == "not_allowed"
        assert f"no rule names dumbpipe:{pipe.id}" in last_failure(pipe)["reason"]
        db.ask("expose", "pg", backend.address, "--allow", f"dumbpipe:{pipe.id}")
        client, server = backend.pair(port)
        assert carries(client, server)
        assert all(pipe.ask("why", name)["id"] == db.id for name in (db.ticket, f"dumbpipe:{db.id[:10]}"))
        assert "cannot choose" in db.run("expose", "other", backend.address, "--allow", f"dumbpipe:{pipe.id}")[2]
        db.ask("expose", "pg", free_address(), "--allow", f"dumbpipe:{pipe.id}")
        assert is_reset(port) and last_failure(db)["outcome"] == "backend_refused" and carries(client, server)
        db.ask("expose", "pg", "--remove")
        assert is_reset(server) and is_reset(client)


def connections_end_as_their_programs_end_them(home):
    backend, port, data = Backend(), free_address(), os.urandom(5_000_000)
    with stranger(home, "--dumbpipe") as db, stranger(home, "--dumbpipe", "--forward", f"{port}={db.ticket}") as pipe:
        db.ask("expose", "pg", backend.address, "--allow", f"dumbpipe:{pipe.id}")
        for first, second in backend.pair(port), backend.pair(port)[::-1]:
            for sender, receiver in (first, second), (second, first):
                send_and_finish(sender, data)
                assert read_all(receiver) == data
        cli.wait_until(lambda: all(node.counter("forward.ended.finished") == 2 for node in (db, pipe)), 10, "ends")
        for one, other in backend.pair(port), backend.pair(port)[::-1]:
            assert carries(one, other)
            one.sendall(b"why")
            reset(one)
            assert other.recv(3) == b"why" and is_reset(other)


def beyond_the_limit_only_new_connections_fail(home):
    backend, port = Backend(), free_address()
    with stranger(home, "--dumbpipe") as db, stranger(home, "--dumbpipe", "--forward", f"{port}={db.ticket}") as pipe:
        db.ask("expose", "pg", backend.address, "--allow", f"dumbpipe:{pipe.id}")
        pairs = [backend.pair(port) for _ in range(256)]
        assert is_reset(port) and last_failure(pipe)["outcome"] == "exhausted"
        assert all(carries(*pair) for pair in pairs)


def a_refused_stranger_uses_up_its_budget(home):
    port = free_address()
    with stranger(home, "--dumbpipe") as db, stranger(home, "--dumbpipe", "--forward", f"{port}={db.ticket}"):
        def is_turned_away():
            for _ in range(50):
                is_reset(port)
            return db.counter("quic.dropped_source_limit") > 0
        cli.wait_until(is_turned_away, 60, "the stranger's host is limited")


def a_node_without_the_option_says_so(home):
    with stranger(home) as plain, stranger(home, "--dumbpipe") as pipe:
        for words in (("forward", free_address(), pipe.ticket), ("dial", pipe.ticket),
                      ("expose", "pg", "1", "--allow", f"dumbpipe:{pipe.id}")):
            code, _, errors = plain.run(*words)
            assert code != 0 and "--dumbpipe" in errors, errors
        assert "does not speak dumbpipe" in pipe.run("dial", plain.ticket)[2]


if __name__ == "__main__":
    sys.exit(cli.main([only_a_rule_for_its_id_lets_a_dumbpipe_into_a_closed_mesh,
                       connections_end_as_their_programs_end_them, beyond_the_limit_only_new_connections_fail,
                       a_refused_stranger_uses_up_its_budget, a_node_without_the_option_says_so]))
