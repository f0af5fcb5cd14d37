#!/usr/bin/env python3
"""The examples in C, Go, Rust and Python, against nodes of the grapevine command.

Usage: examples_test.py [CASE...]

Without a case, those run that need nothing but what scripts/setup installs. interop/bindings.py runs the others, and
gives them these variables: GRAPEVINE_PYTHON, a Python that has the wheel; NATS_SERVER; KAFKA_JAVA, a command as JSON.
"""

import contextlib
import hashlib
import json
import os
import random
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


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def script(home, text):
    done = subprocess.run([PYTHON, "-c", text], capture_output=True, text=True, timeout=120, check=False,
                          env=dict(cli.clean_environment(home), **ENV))
    return done.stdout.splitlines() if done.returncode == 0 else None


def bridge(home, read, *sink):
    """Kills the bridge at random moments while events flow. `read` prints key and number of all that the broker has."""
    count, rng, cursor = 0, random.Random(1), home / "cursor"
    with broker(home) as ticket:
        def publish():
            nonlocal count
            ask(home, "pub", "acme/numbers", stdin="".join(f"{n}\n" for n in range(count, count + 3000)).encode())
            count += 3000
        for _ in range(10):
            publish()
            before = cursor.read_text() if cursor.exists() else ""
            with python(home, "bridge.py", ticket, "acme/**", cursor, *sink) as running:
                cli.wait_until(lambda: cursor.exists() and cursor.read_text() != before or running.proc.poll(), 90, "progress", 1)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    assert running.proc.wait(rng.uniform(0, 0.1)) is None, running.errors()
        publish()
        with python(home, "bridge.py", ticket, "acme/**", cursor, *sink):
            records = []
            cli.wait_until(lambda: records.append(script(home, read)) or (records[-1] or [""])[-1].endswith(f" {count - 1}"),
                           180, "the last event at the broker")
    unique = list(dict(record.split() for record in records[-1]).values())
    assert unique == [str(n) for n in range(count)], f"{len(unique)} of {count}, or out of order"
    print(f"        {count} events after 10 kills, in {len(records[-1])} records")
    return len(records[-1]) - count


def jetstream(home):
    url = f"nats://127.0.0.1:{(port := free_port())}"
    opening = f"import asyncio, nats\nasync def main():\n stream = (await nats.connect('{url}')).jetstream()\n"
    read = opening + """ left = (await stream.stream_info('g')).state.messages
 source = await stream.pull_subscribe('grapevine.>')
 while left > 0:
  for message in await source.fetch(min(left, 1000), timeout=30):
   print(message.headers['Nats-Msg-Id'], message.data.decode()); left -= 1; await message.ack()
asyncio.run(main())"""
    with cli.Program(home, "-js", "-a", "127.0.0.1", "-p", port, "-sd", home / "nats", program=os.environ["NATS_SERVER"]):
        create = opening + " await stream.add_stream(name='g', subjects=['grapevine.>'])\nasyncio.run(main())"
        cli.wait_until(lambda: script(home, create) is not None, 60, "a stream")
        assert bridge(home, read, "jetstream", url) == 0, "JetStream has kept duplicates"


def kafka(home):
    java, *options = json.loads(os.environ["KAFKA_JAVA"])
    address, controller = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    (settings := home / "server.properties").write_text(
        f"process.roles=broker,controller\nnode.id=1\nlog.dirs={home}/kafka\ncontroller.listener.names=CONTROLLER\n"
        f"listeners=PLAINTEXT://{address},CONTROLLER://{controller}\ncontroller.quorum.voters=1@{controller}\n")
    subprocess.run([java, *options, "kafka.tools.StorageTool", "format", "-t", "Z3JhcGV2aW5lLXRlc3QtMQ", "-c", settings],
                   check=True, capture_output=True)
    read = f"""import kafka
source, partition = kafka.KafkaConsumer(bootstrap_servers='{address}', consumer_timeout_ms=3000), kafka.TopicPartition('grapevine', 0)
source.assign([partition]); source.seek(partition, 0)
for record in source: print(record.key.decode(), record.value.decode())"""
    with cli.Program(home, *options, "kafka.Kafka", settings, program=java):
        ready = f"import kafka; assert kafka.KafkaProducer(bootstrap_servers='{address}').partitions_for('grapevine')"
        cli.wait_until(lambda: script(home, ready) is not None, 180, "a topic")
        bridge(home, read, "kafka", address)


if __name__ == "__main__":
    if len(socket.if_nameindex()) > 1 and "GRAPEVINE_ALONE" not in os.environ:  # The examples listen at all addresses.
        os.environ["GRAPEVINE_ALONE"] = "1"
        os.execvp("unshare", ["unshare", "--net", *["--map-root-user"] * (os.geteuid() != 0), "sh", "-c",
                              'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"', "-", sys.executable, *sys.argv])
    sys.exit(cli.main([globals()[name] for name in sys.argv[1:] or ["c", "worker_pool", "sensor"]]))
