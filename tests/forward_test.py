#!/usr/bin/env python3
"""Connections of unchanged programs through `--expose` and `--forward`, and all the ways in which they fail."""

import os
import resource
import signal
import socket
import subprocess
import sys

import cli_support as cli
from closed_support import Closed
from forward_support import (Backend, Mesh, Node, carries, connect, free_address, in_background, is_reset, read_all,
                             reset, send_and_finish)


def each_direction_ends_by_itself(home):
    data = os.urandom(20_000_000)
    for backend, port in (Backend(), free_address()), (Backend(f"{home}/backend"), f"{home}/port"):
        with Mesh(home) as mesh:
            db, app = mesh.tunnel(backend, port, "--allow", "pg=m.db", "--forward", f"{home}/own=m.db/pg")
            for first, second in backend.pair(port), backend.pair(port)[::-1], backend.pair(f"{home}/own"):
                for sender, receiver in (first, second), (second, first):
                    send_and_finish(sender, data)
                    assert read_all(receiver) == data
            cli.wait_until(lambda: (app.counter("forward.ended.finished"), db.counter("forward.live")) == (2, 0), 10, "ends")
            assert os.stat(home / "own").st_mode & 0o777 == 0o600


def a_reset_stays_a_reset(home):
    backend, port = Backend(), free_address()
    with Mesh(home) as mesh:
        db, app = mesh.tunnel(backend, port)
        for one, other in backend.pair(port), backend.pair(port)[::-1]:
            assert carries(one, other)
            one.sendall(b"why")
            reset(one)
            assert other.recv(3) == b"why" and is_reset(other)
        client, server = backend.pair(port)
        client.shutdown(socket.SHUT_WR)
        assert read_all(server) == b""
        reset(client)
        cli.wait_until(lambda: db.counter("forward.ended.reset") == 3, 10, "a reset after a half-close arrives")
        client, server = backend.pair(port)
        assert carries(client, server)
        db.end(signal.SIGKILL)
        assert is_reset(server)
        mesh.start("db", "--seed", app.ticket)
        assert is_reset(client), "its peer has restarted"


def a_whole_answer_outlasts_its_node(home):
    backend, port = Backend(), free_address()
    with Mesh(home) as mesh:
        db, app = mesh.tunnel(backend, port)
        client, server = backend.pair(port)
        send_and_finish(server, bytes(500_000)).join()
        cli.wait_until(lambda: app.ask("debug", "connections")["connections"][0]["bytes_received"] == 500_000, 10, "all has come")
        db.end()
        assert len(read_all(client)) == 500_000


def back_pressure_reaches_the_sender_and_nobody_else(home):
    backend, port = Backend(), free_address()
    with Mesh(home) as mesh:
        mesh.tunnel(backend, port)
        client, server = backend.pair(port)
        client.settimeout(1)
        sent = 0
        try:
            while sent < 100_000_000:
                sent += client.send(bytes(1 << 20))
        except TimeoutError:
            client.close()
        assert sent < 50_000_000 and carries(*backend.pair(port))
        assert len(read_all(server)) == sent


def each_failure_is_a_reset_with_its_reason(home):
    backend, hanging = Backend(), Backend(backlog=0)
    ports = {name: free_address() for name in ("absent", "private", "down", "hangs", "loop", "pg")}
    backends = {"private": backend.address, "down": free_address(), "hangs": hanging.address, "loop": ports["loop"]}
    with Mesh(home) as mesh, connect(hanging.address):
        db, app = mesh.tunnel(backend, ports["pg"])
        bystander = backend.pair(ports["pg"])
        for name, address in backends.items():
            db.ask("expose", name, address, "--allow", "m.other" if name == "private" else app.id)
        app.await_services(5)
        for name, code, outcome, words in (("absent", 4, "not_offered", "nobody offers"),
                                           ("private", 5, "not_allowed", f"no rule names {app.name}"),
                                           ("down", 1, "backend_refused", "Connection refused"),
                                           ("hangs", 1, "backend_refused", "timed out"),
                                           ("loop", 1, "backend_refused", "could cause a loop")):
            app.ask("forward", ports[name], f"m.db/{name}")
            assert is_reset(ports[name]), name
            failure = app.ask("debug", "connections")["failures"][-1]
            assert failure["outcome"] == outcome and words in failure["reason"] and app.says(words), failure
            why = app.run("why", f"m.db/{name}")
            assert why[0] == code and words in why[2] and app.counter(f"forward.ended.{outcome}") > 0, why
        assert "works" in app.run("why", "m.db/pg")[1] and db.says("anybody can call itself m.app")
        code, _, err = app.run("forward", backend.address, "m.db/pg")
        assert code == 1 and "in use" in err, (code, err)
        assert app.run("expose", "circle", ports["pg"])[0] == 2
        db.proc.send_signal(signal.SIGSTOP)
        assert "no path" in app.run("why", f"{db.id}/pg")[2]
        db.proc.send_signal(signal.SIGCONT)
        assert carries(*bystander)


def any_of_a_type_is_one_whose_backend_answers(home):
    backend, port = Backend(), free_address()
    with Mesh(home) as mesh:
        _, app = mesh.tunnel(backend, port)
        broken = mesh.start("db", "--expose", f"pg={free_address()}", "--allow", "pg=m")
        mesh.start("db")
        app.await_services(2)
        assert all(carries(*backend.pair(port)) for _ in range(20))
        broken.proc.send_signal(signal.SIGSTOP)
        assert all(carries(*backend.pair(port)) for _ in range(20))


def new_settings_end_only_what_they_forbid(home):
    backend, ports, file = Backend(), [free_address(), free_address()], home / "db.toml"
    exposed = f'expose = ["a={backend.address}", "b={backend.address}"]\n'
    file.write_text(exposed + 'allow = ["a=m", "b=m"]')
    with Mesh(home) as mesh:
        db = mesh.start("db", "--config", file)
        app = mesh.start("app", "--forward", f"{ports[0]}=m.db/a", "--forward", f"{ports[1]}=m.db/b")
        app.await_services(2)
        kept, ended = map(backend.pair, ports)
        assert carries(*kept) and carries(*ended)
        file.write_text(exposed + f'allow = ["a=m.app", "gone=m"]\nforward = ["{ports[0]}=m.db/a"]')
        db.proc.send_signal(signal.SIGHUP)
        assert all(map(is_reset, ended)) and carries(*kept) and db.says("in use")
        assert db.says("gone: callers are allowed, but it is not exposed")
        (row,) = db.ask("debug", "connections")["connections"]
        assert (row["peer"], row["bytes_received"], row["path"][:10]) == (app.name, 2, "127.0.0.1:"), row
        app.ask("forward", ports[0], "--remove")
        assert all(map(is_reset, kept))


def a_backend_learns_who_calls_until_that_one_is_revoked(home):
    closed, backend, port = Closed(home), Backend(), free_address()
    with (Node(home, *closed.words("db"), "--expose", f"pg={backend.address}", "--allow", "pg=m1.broker",
               "--proxy-protocol", "pg") as db,
          Node(home, *closed.words("app", [db.ticket]), "--forward", f"{port}=m1.broker/pg") as app):
        app.await_services(1)
        client, server = backend.pair(port)
        header = server.recv(1000)
        assert header.startswith(b"\r\n\r\n\0\r\nQUIT\n") and header.endswith(app.name.encode() + b"\xe2\0\x011"), header
        assert carries(client, server) and "can call itself" not in db.errors()
        code, _, err = cli.run(home, "remove", app.id, "--authority", closed.file, "--data-dir", home / "db")
        assert code == 0, err
        assert is_reset(server) and is_reset(client)


def dial_joins_stdin_and_stdout(home):
    backend = Backend()
    with Mesh(home) as mesh:
        _, app = mesh.tunnel(backend, free_address())
        in_background(lambda: (server := backend.accept()).sendall(read_all(server).upper()))
        assert app.run("dial", "m.db/pg", stdin=b"a" * 3_000_000) == (0, "A" * 3_000_000, "")
        with cli.Program(home, "dial", "m.db/pg", "--node", app.name, stdin=subprocess.PIPE) as dial:
            server = backend.accept()
            server.sendall(b"hello\n")
            assert dial.line() == "hello"
            reset(server)
            assert dial.proc.wait(20) == 1 and "reset" in dial.errors()
        with cli.Program(home, "dial", "m.db/pg", "--node", app.name) as dial, backend.accept() as server:
            server.sendall(b"the first half\n")
            dial.line()
            dial.proc.send_signal(signal.SIGSTOP)
            app.end(signal.SIGKILL)
            mesh.start("app")
            assert dial.end(signal.SIGCONT) == 1 and "restarted" in dial.errors()


def without_descriptors_only_new_connections_fail(home):
    backend, port, few = Backend(), free_address(), ("prlimit", "--nofile=80:80")
    for of_db, of_app in (few, ()), ((), few):
        with Mesh(home) as mesh:
            db = mesh.start("db", "--expose", f"pg={backend.address}", "--allow", "pg=m", under=of_db)
            app = mesh.start("app", "--forward", f"{port}=m.db/pg", under=of_app)
            app.await_services(1)
            pairs = []
            while (db if of_db else app).descriptors() < 80 - 32:
                pairs.append(backend.pair(port))
                assert carries(*pairs[-1])
            assert is_reset(port) and all(carries(*pair) for pair in pairs)
            assert "Too many open files" in app.ask("debug", "connections")["failures"][-1]["reason"]


def many_at_once_leave_nothing_behind(home):
    """bench/forward_load.py has larger numbers."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    backend, port = Backend(), free_address()
    with Mesh(home) as mesh:
        nodes = mesh.tunnel(backend, port)
        before = sum(node.descriptors() for node in nodes)
        clients = [connect(port) for _ in range(1000)]
        for server in [backend.accept() for _ in clients]:
            with server:
                server.sendall(b"hello")
        for client in clients:
            with client:
                assert read_all(client) == b"hello"
        cli.wait_until(lambda: sum(node.descriptors() for node in nodes) <= before, 20, "descriptors are back")
        cli.wait_until(lambda: all(node.counter("forward.ended.finished") == 1000 for node in nodes), 20, "all finish")
        assert all(node.counter("quic.stream_memory_bytes") == 0 for node in nodes)


if __name__ == "__main__":
    sys.exit(cli.main([each_direction_ends_by_itself, a_reset_stays_a_reset, a_whole_answer_outlasts_its_node,
                       back_pressure_reaches_the_sender_and_nobody_else, each_failure_is_a_reset_with_its_reason,
                       any_of_a_type_is_one_whose_backend_answers, new_settings_end_only_what_they_forbid,
                       a_backend_learns_who_calls_until_that_one_is_revoked, dial_joins_stdin_and_stdout,
                       without_descriptors_only_new_connections_fail, many_at_once_leave_nothing_behind]))
