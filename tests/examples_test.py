#!/usr/bin/env python3
"""The examples in C, Go, Rust and Python, against nodes of the grapevine command.

Usage: examples_test.py [CASE...]

Without a case, those run that need nothing but what scripts/setup installs. interop/bindings.py runs the others, and
gives them the variable GRAPEVINE_PYTHON, a Python that has the wheel.
"""

import contextlib
import hashlib
import os
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import cli_support as cli

EXAMPLES, LIB = Path("examples").resolve(), cli.BIN.parent.resolve() / "lib"
PYTHON = os.environ.get("GRAPEVINE_PYTHON", sys.executable)
SOURCES = {"PYTHONPATH": str(Path("python").resolve()), "GRAPEVINE_LIBRARY": str(LIB / "libgrapevine.so")}
ENV = {} if "GRAPEVINE_PYTHON" in os.environ else SOURCES


@contextlib.contextmanager
def broker(home, *words):
    with cli.Program(home, "node", "--mesh", "mesh1", "--type", "broker", "--bind", "127.0.0.1:0", "--data-dir",
                     home / "broker", *words) as node:
        yield node.event("ready")["ticket"]


def ask(home, *words, stdin=b""):
    code, out, err = cli.run(home, *words, "--data-dir", home / "broker", stdin=stdin, seconds=90)
    assert code == 0, f"{words}: {err}"
    return out


def python(home, example, *words):
    """The example is copied, since that Python may see no other folder."""
    return cli.Program(home, shutil.copy(EXAMPLES / "python" / example, home), *words, program=PYTHON, env=ENV)


def compiled(home, kind, ticket, **more):
    return cli.Program(home, "mesh=mesh1", f"type={kind}", "bind=127.0.0.1:0", f"seeds={ticket}", program=home / "example",
                       env={"LD_LIBRARY_PATH": str(LIB)}, **more)


def c(home):
    subprocess.run(["cc", "-std=c99", "-Wall", "-Wextra", "-pedantic", "-Werror", "-Iinclude", EXAMPLES / "c/main.c",
                    f"-L{LIB}", "-lgrapevine", "-o", home / "example"], check=True)
    with broker(home) as ticket, compiled(home, "upper", ticket, stdin=subprocess.PIPE) as example:
        with example.proc.stdin as typed:
            typed.write(b"hello\n")
            typed.flush()
            assert example.line(30) == "hello"
            cli.wait_until(lambda: "mesh1.upper" in ask(home, "ls"), 30, "the broker knows it")
            assert ask(home, "request", "mesh1.upper", "shout").strip() == "SHOUT"
        assert example.proc.wait(30) == 0, example.errors()


def go(home):
    (home / "grapevine.pc").write_text(f"Name: grapevine\nDescription:\nVersion: 0\nCflags: -I{EXAMPLES.parent}/include\n"
                                       f"Libs: -L{LIB} -lgrapevine\n")
    subprocess.run(["go", "build", "-buildvcs=false", "-o", home / "example"], cwd=EXAMPLES / "go", check=True,
                   env=dict(os.environ, PKG_CONFIG_PATH=str(home), GOTOOLCHAIN="local", GOCACHE=str(home / "cache")))
    with broker(home) as ticket, compiled(home, "asker", ticket) as example:
        assert sorted(example.line(30) for _ in range(4)) == [f"hello {n}" for n in range(4)]
        assert example.proc.wait(30) == 0, example.errors()


def rust(home):
    subprocess.run(["rustc", "--edition", "2021", "-Dwarnings", EXAMPLES / "rust/main.rs", "-L", LIB, "-o", home / "example"],
                   check=True)
    with broker(home) as ticket:
        ask(home, "pub", "acme/orders", "before")
        with compiled(home, "tail", ticket) as example:
            assert example.line(30) == "acme/orders before"
            ask(home, "pub", "acme/orders", "after")
            assert example.line(30) == "acme/orders after"


def worker_pool(home):
    words = [f"word{n}" for n in range(300)]
    with (broker(home) as ticket, python(home, "worker_pool.py", "work", ticket) as first,
          python(home, "worker_pool.py", "work", ticket) as second):
        first.line(30), second.line(30)
        with python(home, "worker_pool.py", "ask", ticket, *words) as client:
            for word in words:
                assert client.line(90) == f"{word} {hashlib.pbkdf2_hmac('sha256', word.encode(), b'salt', 20_000).hex()}"
                first.proc.kill()


def sensor(home):
    with broker(home) as ticket:
        pass
    readings = []
    for _ in range(2):  # Each run ends with SIGKILL.
        with python(home, "sensor.py", ticket, home / "sensor", 0.01) as offline:
            readings += [offline.line(30) for _ in range(20)]
    with broker(home), python(home, "sensor.py", ticket, home / "sensor", 0.01) as online:
        readings.append(online.line(30))
        with cli.Program(home, "sub", "sensors/**", "--from", "start", "--data-dir", home / "broker") as reader:
            got = [reader.line(60)]
            while got[-1] != readings[-1]:
                got.append(reader.line(60))
    assert [each for each in got if each in readings] == readings


if __name__ == "__main__":
    if len(socket.if_nameindex()) > 1 and "GRAPEVINE_ALONE" not in os.environ:  # The examples listen at all addresses.
        os.environ["GRAPEVINE_ALONE"] = "1"
        os.execvp("unshare", ["unshare", "--net", *["--map-root-user"] * (os.geteuid() != 0), "sh", "-c",
                              'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"', "-", sys.executable, *sys.argv])
    sys.exit(cli.main([globals()[name] for name in sys.argv[1:] or ["c", "worker_pool", "sensor"]]))
