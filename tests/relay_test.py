#!/usr/bin/env python3
"""`grapevine relay` as a process: what it answers over HTTP and TLS, how a connection begins and ends, and what it refuses.
Real iroh endpoints use it in interop/run relay."""

import base64
import os
import signal
import socket
import ssl
import struct
import sys
import threading

import cli_support as cli
import relay_support
import tls_support

UPGRADE = ("GET /relay HTTP/1.1\r\nHost: relay\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
           "Sec-WebSocket-Key: " + base64.b64encode(b"0123456789abcdef").decode() + "\r\nSec-WebSocket-Protocol: {}\r\n\r\n")


def relay(home, *words):
    return cli.Program(home, "relay", "--listen", "127.0.0.1:0", "--json", *words)


def port_of(program):
    url = program.event("ready")["urls"][0]
    return int(url.rstrip("/").rpartition(":")[2])


def connect(port):
    return socket.create_connection(("127.0.0.1", port), 20 * cli.SLOW)


def ask(sock, path, *headers):
    """The whole answer; the relay ends the connection after it."""
    sock.sendall("\r\n".join((f"GET {path} HTTP/1.1", "Host: relay", *headers, "", "")).encode())
    return sock.makefile("rb").read().decode()


def read_exactly(sock, size):
    data = b""
    while len(data) < size:
        more = sock.recv(size - len(data))
        assert more, (size, data)
        data += more
    return data


def upgrade(sock, versions):
    sock.sendall(UPGRADE.format(versions).encode())
    head = b""
    while b"\r\n\r\n" not in head:
        head += read_exactly(sock, 1)
    return head.decode()


def frame(sock):
    """The payload of the next WebSocket frame of the relay."""
    opcode, size = read_exactly(sock, 2)
    assert opcode in (0x82, 0x88), opcode
    if size == 126:
        size = struct.unpack(">H", read_exactly(sock, 2))[0]
    return read_exactly(sock, size)


def masked(payload):
    return bytes((0x82, 0x80 | len(payload), 0, 0, 0, 0)) + payload


def metric(port, name):
    lines = ask(connect(port), "/metrics").splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"grapevine_relay_{name} "))


def forwards_datagrams(home):
    with relay(home) as program:
        port = port_of(program)
        a, b = relay_support.Client(port), relay_support.Client(port)
        for size in (0, 1, 1200, 65502):
            a.send_datagram(b.key.id, bytes(size))
            assert b.receive_datagram() == (a.key.id, bytes(size)), size
        newer = relay_support.Client(port, b.key)
        assert b.frame() == b"\x0d\x01", "another connection has the same key"
        a.send_datagram(b.key.id, b"newer")
        assert newer.receive_datagram() == (a.key.id, b"newer")
        newer.close()
        assert b.frame() == b"\x0d\x00"
        a.close()
        assert b.frame() == b"\x08" + a.key.id, "who sent something is gone"
        program.proc.send_signal(signal.SIGTERM)
        assert b.frame()[0] == 12, "the relay restarts"
        assert program.proc.wait(10 * cli.SLOW) == 0


def who_does_not_read_harms_nobody(home):
    with relay(home) as program:
        port = port_of(program)
        sender, deaf, good = (relay_support.Client(port) for _ in range(3))
        for _ in range(400):
            sender.send_datagram(deaf.key.id, bytes(60_000))
        sender.send_datagram(good.key.id, b"through")
        assert good.receive_datagram() == (sender.key.id, b"through")
        assert metric(port, "dropped_full_total") > 0


def who_floods_harms_nobody(home):
    with relay(home) as program:
        port = port_of(program)
        a, b, flooder = (relay_support.Client(port) for _ in range(3))
        over = threading.Event()

        def flood():
            client = flooder
            while not over.is_set():
                try:
                    client.send_datagram(client.key.id, bytes(60_000))  # Which it never reads.
                except OSError:  # The relay ends who reads nothing for long.
                    client = relay_support.Client(port)

        thread = threading.Thread(target=flood)
        thread.start()
        try:
            round_trips = 0
            while round_trips < 200 or metric(port, "received_bytes_total") < 100_000_000:
                for _ in range(20):
                    a.send_datagram(b.key.id, b"question")
                    assert b.receive_datagram() == (a.key.id, b"question")
                    b.send_datagram(a.key.id, b"answer")
                    assert a.receive_datagram() == (b.key.id, b"answer")
                    round_trips += 1
            assert metric(port, "queued_bytes") <= 1 << 20
        finally:
            over.set()
            thread.join()


def answers_requests(home):
    with relay(home) as program:
        port = port_of(program)
        assert "Access-Control-Allow-Origin: *" in ask(connect(port), "/ping")
        assert ask(connect(port), "/healthz").endswith("\r\n\r\nok\n")
        assert ask(connect(port), "/generate_204", "X-Iroh-Challenge: abc").startswith("HTTP/1.1 204 ")
        assert "\ngrapevine_relay_connections 1\n" in ask(connect(port), "/metrics")
        assert ask(connect(port), "/nothing").startswith("HTTP/1.1 404 ")
        assert program.end() == 0


def greets_known_versions_only(home):
    with relay(home) as program:
        port = port_of(program)
        assert ask(connect(port), "/relay").startswith("HTTP/1.1 400 ")
        with connect(port) as old:
            assert upgrade(old, "iroh-relay-v1").startswith("HTTP/1.1 426 ")
        with connect(port) as sock:
            assert "Sec-WebSocket-Protocol: iroh-relay-v2\r\n" in upgrade(sock, "iroh-relay-v3, iroh-relay-v2")
            challenge = frame(sock)
            assert len(challenge) == 17 and challenge[0] == 0, challenge
            sock.sendall(masked(b"\x01" + bytes(32) + b"\x40" + bytes(64)))
            denied = frame(sock)
            assert denied[0] == 3 and b"signature" in denied, denied
            assert sock.recv(1) == b""
        assert program.end() == 0
    with relay(home, "--url", "http://relay/") as program, connect(port_of(program)) as sock:
        assert "Sec-WebSocket-Protocol: iroh-relay-v3\r\n" in upgrade(sock, "iroh-relay-v3, iroh-relay-v2")


def speaks_tls(home):
    certificate, key = tls_support.self_signed(home, ["relay.example"])
    with relay(home, "--tls-cert", certificate, "--tls-key", key) as program:
        port = port_of(program)
        trusting = ssl.create_default_context(cafile=str(certificate))
        with trusting.wrap_socket(connect(port), server_hostname="relay.example") as sock:
            assert ask(sock, "/healthz").endswith("ok\n")
        assert program.end() == 0


def idle_connections_lock_nobody_out(home):
    with relay(home) as program:
        port = port_of(program)
        idle = [connect(port) for _ in range(600)]
        assert ask(connect(port), "/healthz").endswith("ok\n")
        for sock in idle:
            sock.close()
        assert program.end() == 0


def reads_who_may_use_it_again(home):
    access = home / "access"
    access.write_text("token secret\n")
    os.chmod(access, 0o600)
    with relay(home, "--access", access) as program:
        port = port_of(program)
        access.write_text("nonsense\n")
        program.proc.send_signal(signal.SIGHUP)
        cli.wait_until(lambda: "previous access list" in program.errors(), 10, "the error is logged")
        assert ask(connect(port), "/healthz").endswith("ok\n")
        assert program.end() == 0


def a_node_whose_former_port_of_tcp_is_taken_serves_at_another(home):
    words = "node", "--mesh", "m", "--type", "t", "--serve-relay", "--bind", "127.0.0.1:0", "--data-dir", home / "n"
    with cli.Program(home, *words) as node:
        port = int(node.event("ready")["addrs"][0].rpartition(":")[2])
        assert node.end() == 0
    with socket.create_server(("127.0.0.1", port)), cli.Program(home, *words) as node:
        assert node.event("ready")["addrs"] != [f"127.0.0.1:{port}"]
        assert "is taken" in node.errors(), node.errors()


def refuses_what_makes_no_sense(home):
    public = home / "public"
    public.write_text("token secret\n")
    os.chmod(public, 0o644)
    for words, code, said in ((("--listen", "here"), 2, "--listen"), (("--url", "ftp://x"), 2, "--url"),
                              (("--tls-cert", "x"), 2, "--tls-cert: needs --tls-key"),
                              (("--client-rate", "1KiB"), 2, "--client-rate"), (("--clients", "0"), 2, "--clients"),
                              (("--access", home / "none"), 4, "none"), (("--access", public), 5, str(public))):
        status, out, errors = cli.run(home, "relay", *words)
        assert status == code and out == "" and said in errors and len(errors.splitlines()) == 1, (words, status, errors)


if __name__ == "__main__":
    sys.exit(cli.main([a_node_whose_former_port_of_tcp_is_taken_serves_at_another,
                       forwards_datagrams, who_does_not_read_harms_nobody, who_floods_harms_nobody, answers_requests,
                       greets_known_versions_only, speaks_tls, idle_connections_lock_nobody_out,
                       reads_who_may_use_it_again, refuses_what_makes_no_sense]))
