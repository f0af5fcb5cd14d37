#!/usr/bin/env python3
"""The release for Windows, under Wine. `scripts/interop windows` runs this, with the variables that interop/packaged.py names.

Usage: windows.py [CASE]...
`the_ledger_stays_flat` takes half an hour, and runs only if it is named.
"""

import contextlib
import itertools
import json
import os
import random
import re
import shutil
import signal
import socket
import sys
import threading
import time
import zipfile
from pathlib import Path

import cli_support as cli
import console_support
import nat_lab
from manual_support import ROOT
from wine_support import DRIVE, WORK, Linux, Windows, errors_of, windows_path

NODE = WORK / ("my node " + "e" * 120)
AT_NODE = "--data-dir", windows_path(NODE)
BYTES = bytes(range(256)) * 4 + b"\r\n\x1a\n"
PYTHON = Path(os.environ["WINDOWS_PYTHON"]) / "python.exe"


@contextlib.contextmanager
def hub_and_windows():
    """A hub on Linux, and Windows behind a router."""
    with nat_lab.Lab() as lab, contextlib.ExitStack() as stack:
        hub = Linux(stack, lab.host("server"))
        hub.node = hub.start_node("init", "home")
        yield lab, hub, stack.enter_context(Windows(lab.site("house", "port-restricted", delay=0.01).host("desk")))


@contextlib.contextmanager
def windows_alone():
    with nat_lab.Lab() as lab, Windows(lab.host("desk")) as windows:
        yield windows


def join(hub, windows):
    node = windows.start_node("join", hub.say("invite", "--type", "desk", "--name", "desk"), *AT_NODE)
    answers(hub)
    return node


def answers(hub, name="desk"):
    cli.wait_until(lambda: hub.run("request", name, "grüße").stdout.strip() == "grüße".encode(), 60, f"{name} answers", 200)


def serve_echo(host, port):
    listener = host.socket(socket.SOCK_STREAM, port)
    listener.listen()

    def serve():
        with contextlib.suppress(OSError):
            while client := listener.accept()[0]:
                with client:
                    client.sendall(client.makefile("rb").read())  # Only a half-close ends the request.
    threading.Thread(target=serve, daemon=True).start()
    return listener


def echoed(host, port, data):
    with host.socket(socket.SOCK_STREAM) as client:
        client.settimeout(60)
        client.connect(("127.0.0.1", port))
        client.sendall(data)
        client.shutdown(socket.SHUT_WR)
        return client.makefile("rb").read()


def it_joins_punches_and_forwards(_home):
    with hub_and_windows() as (lab, hub, windows):
        node = join(hub, windows)
        nas = Linux(hub.stack, lab.site("cellar", "port-restricted", delay=0.01).host("nas"))
        nas.start_node("join", hub.say("invite", "--type", "nas", "--name", "nas"))
        answers(hub, "nas")
        data = random.randbytes(3 << 20)
        with serve_echo(nas.host, 7000), serve_echo(windows.host, 7001):
            nas.say("expose", "echo", "127.0.0.1:7000", "--allow", "desk")
            windows.say("expose", "echo", "127.0.0.1:7001", "--allow", "nas", *AT_NODE)
            windows.say("expose", "dead", "127.0.0.1:7009", "--allow", "nas", *AT_NODE)
            windows.say("forward", "17000", "nas/echo", *AT_NODE)
            nas.say("forward", "17001", "desk/echo")
            assert echoed(windows.host, 17000, data) == data
            cli.wait_until(lambda: nas.run("why", "desk/echo").returncode == 0, 20, "the NAS knows the service")
            assert echoed(nas.host, 17001, data) == data
            assert windows.run("dial", "nas/echo", *AT_NODE, stdin=data).stdout == data, "standard streams are binary"
        since = time.monotonic()

        def is_direct():
            windows.say("request", "nas", "hello", *AT_NODE)
            return {("desk", "nas"), ("nas", "desk")} <= {(flow["from"], flow["to"]) for flow in lab.flows() if flow["last"] >= since}
        cli.wait_until(is_direct, 60, "the laboratory sees packets go directly", 500)
        active, = (path["remote"] for path in windows.ask("why", "nas", *AT_NODE)["paths"] if path["active"])
        assert "relay" not in active, active
        assert "healthy" in (health := windows.say("health", *AT_NODE)), health
        assert "refused" in nas.run("why", "desk/dead").stderr.decode()
        node.send_signal(signal.SIGINT)  # Wine makes a Ctrl-C of it.
        assert node.wait(30) == 0, (node.returncode, errors_of(node))
        cli.wait_until(lambda: b" left " in hub.run("request", "desk", "hello").stderr or b"away" in hub.run("request", "desk", "x").stderr,
                       20, "it has said that it leaves")


def events_outlive_a_kill(_home):
    """Also those of a tenant whose name Windows reserves, and one whose files have a path of more than 260 characters."""
    with hub_and_windows() as (_, hub, windows):
        node = join(hub, windows)
        windows.host.cut()
        lines = "".join(f"reading {number}\n" for number in range(500))
        windows.say("pub", "con/readings", *AT_NODE, stdin=lines.encode())
        windows.say("pub", f"{'t' * 63}/path", "/help", *AT_NODE)
        windows.say("pub", "acme/blob", "--file", "-", *AT_NODE, stdin=BYTES)
        node.kill()
        node.wait()
        windows.host.restore()
        windows.start_node("node", *AT_NODE)
        assert hub.say("sub", "con/**", "--from", "start", "--count", "500") == lines.strip()
        assert hub.say("sub", f"{'t' * 63}/path", "--from", "start", "--count", "1") == "/help"
        assert windows.run("sub", "acme/**", "--from", "start", "--count", "1", *AT_NODE).stdout.startswith(BYTES)


def it_wakes_from_sleep(_home):
    """The process stands still for longer than the mesh waits, and its router has another address afterwards."""
    with nat_lab.Lab() as lab, contextlib.ExitStack() as stack:
        hub, house = Linux(stack, lab.host("server")), lab.site("house", "port-restricted")
        hub.start_node("init", "home")
        node = join(hub, stack.enter_context(Windows(house.host("desk"))))
        node.send_signal(signal.SIGSTOP)
        cli.wait_until(lambda: len(hub.ask("ls")["nodes"]) == 1, 90, "the hub gives it up", 500)
        house.renumber()
        node.send_signal(signal.SIGCONT)
        answers(hub)


def a_data_directory_moves(home):
    with hub_and_windows() as (_, hub, windows):
        node = join(hub, windows)
        windows.say("pub", "aux/notes", "from Windows", *AT_NODE)
        windows.say("call", "stop", *AT_NODE)
        assert node.wait(30) == 0
        shutil.move(NODE, home / "node")
        for path in (home / "node", *(home / "node").rglob("*")):
            path.chmod(0o700 if path.is_dir() else 0o600)
        linux, there = Linux(hub.stack, windows.host), ("--data-dir", home / "node")
        moved = linux.start_node("node", *there)
        assert moved.ready["id"] == node.ready["id"]
        linux.say("pub", "aux/notes", "from Linux", *there)
        moved.terminate()
        moved.wait()
        shutil.move(home / "node", NODE)
        hub.node.kill()
        assert windows.start_node("node", *AT_NODE).ready["id"] == node.ready["id"]
        assert windows.say("sub", "aux/**", "--from", "start", "--count", "2", *AT_NODE) == "from Windows\nfrom Linux"


def a_scanner_loses_nothing(_home):
    """Another program keeps opening every file for half a second, and lets others only read meanwhile."""
    (scanner := DRIVE / "scanner.py").write_text("""import _winapi, pathlib, sys, time
while True:
    held = []
    for path in pathlib.Path(sys.argv[1]).rglob("*"):
        try:
            held.append(_winapi.CreateFile(str(path), 0x80000000, 1, 0, 3, 0, 0))
        except OSError:
            pass
    print(len(held), flush=True)
    time.sleep(0.5)
    for handle in held:
        _winapi.CloseHandle(handle)
    time.sleep(0.2)
""")
    with hub_and_windows() as (_, hub, windows):
        node = join(hub, windows)
        scanning = windows.start(windows_path(scanner), windows_path(NODE), program=PYTHON)
        assert int(scanning.stdout.readline()) > 3
        for number in range(10):
            windows.say("pub", "acme/n", str(number), *AT_NODE)
            windows.say("expose", f"s{number}", "127.0.0.1:80", "--allow", "home.hub", *AT_NODE)
        node.kill()
        node.wait()
        windows.start_node("node", *AT_NODE)
        assert hub.say("sub", "acme/n", "--from", "start", "--count", "10").split() == list("0123456789")
        assert all(f"s{number}" in windows.say("expose", *AT_NODE) for number in range(10))


def the_service_starts_at_boot(_home):
    with hub_and_windows() as (_, hub, windows):
        assert "runs as the service" in windows.say("join", hub.say("invite", "--type", "desk", "--name", "desk"))
        answers(hub)
        assert windows.say("request", "home.hub", "hello") == "hello"
        windows.switch_off()
        assert hub.run("request", "desk", "hello", "--timeout", "1s").returncode != 0
        windows.switch_on()
        answers(hub)
        assert windows.wine("net", "stop", "grapevine").returncode == 0
        cli.wait_until(lambda: len(hub.ask("ls")["nodes"]) == 1, 20, "it leaves")
        assert "joined home.hub" in (DRIVE / "ProgramData/grapevine/default/service.log").read_text()


def the_python_program_of_the_readme(_home):
    """With the wheel; and on asyncio's default loop, with the command of the wheel."""
    program = re.search(r'```python title="hello.py"\n(.*?)```', (ROOT / "README.md").read_text(), re.DOTALL)[1]
    with hub_and_windows() as (_, hub, windows):
        wheel, = Path(os.environ["RELEASE"]).glob("*-win_amd64.whl")
        with zipfile.ZipFile(wheel) as packed:
            packed.extractall(WORK / "site")

        def python(*words):
            done = windows.wine(PYTHON, *words, env={"PYTHONPATH": windows_path(WORK / "site")})
            assert done.returncode == 0, done.stderr.decode(errors="replace")
            return done.stdout.decode().strip()
        assert python("-c", program.replace("gvinvite...", hub.say("invite"))) == "b'hello'"
        assert python("-c", f"""import asyncio, grapevine
async def main():
    async with grapevine.Node(token="{hub.say("invite")}", data_dir={windows_path(NODE)!r}) as node:
        await node.wait_for("home.hub")
        replies = await asyncio.gather(*(node.request("home.hub", b"%d" % n) for n in range(200)))
        print(type(asyncio.get_running_loop()).__name__, replies[-1])
asyncio.run(main())""") == "ProactorEventLoop b'199'"
        python("-c", f"import grapevine.blocking as b; n = b.Node(token='{hub.say('invite')}').__enter__(); n.wait_for('home.hub')")
        cli.wait_until(lambda: len(hub.ask("ls")["nodes"]) == 1, 3, "a node that is left open leaves at the exit")
        assert python("-m", "grapevine", "--version").startswith("grapevine")


def a_shell_command_serves(_home):
    with hub_and_windows() as (_, hub, windows):
        command = f'echo "%GRAPEVINE_KIND%"&& "{windows_path(PYTHON)}" -c "print(input())"'
        windows.start("serve", "--exec", command, "--callers", "home.hub", "--token",
                      hub.say("invite", "--type", "worker"), "--data-dir", windows_path(WORK / "worker"))
        cli.wait_until(lambda: hub.run("request", "home.worker", "one").stdout.split() == [b'"request"', b"one"], 60, "it serves", 300)


def what_needs_linux_says_so(_home):
    with windows_alone() as windows:
        for words, cause in ((("lab", "nat"), "Linux"), (("lab", "sim", "hunt", "--for", "1s"), "Windows")):
            done = windows.run(*words)
            assert done.returncode != 0 and len(lines := done.stderr.decode().splitlines()) == 1 and cause in lines[0], done


def a_seed_has_the_same_trace(home):
    """Beside the static program, which has the same version of ngtcp2, and another compiler and C++ library."""
    tarball, = Path(os.environ["RELEASE"]).glob("*-linux-amd64.tar.gz")
    shutil.unpack_archive(tarball, home)
    with windows_alone() as windows:
        for words in (("churn", "--seed", "7"), ("workload", "--seed", "3")):
            windows.host.run([*home.glob("*/bin/grapevine"), "lab", "sim", *words, "--trace", home / "trace"], capture_output=True)
            windows.say("lab", "sim", *words, "--trace", windows_path(WORK / "trace"))
            traces = [(folder / "trace").read_bytes().split(b"\n") for folder in (home, WORK)]
            assert len(traces[0]) > 1000
            for linux, wine in itertools.zip_longest(*traces):
                assert linux == wine, (words, linux, wine)


@contextlib.contextmanager
def demo():
    with windows_alone() as windows, windows.host.entered():
        up = windows.start("up", "--demo", "--json", "--allow-faults")
        line = up.stdout.readline()
        assert line, errors_of(up)
        console = console_support.Console(json.loads(line)["console"])
        cli.wait_until(lambda: is_whole(console), 120, "the console knows the health of 18 members", 500)
        yield windows, console
        os.killpg(up.pid, signal.SIGINT)  # As a console does, to the command and to the tools that it has started.
        assert up.wait(60) == 0, errors_of(up)
        assert not list(DRIVE.glob("users/*/AppData/Local/grapevine/up/*")), "the run's folder is removed"


def is_whole(console):
    return sum(node["state"] == "member" and node["health_known"] for node in console.nodes().values()) == 18


def the_console_shows_the_demo(_home):
    with demo() as (windows, console):
        assert b"<html" in console.ask("/")[1].lower()
        cli.wait_until(lambda: console.get("/api/world")["verdict"]["overall"] == "well", 60, "all is well", 500)
        cli.wait_until(lambda: "all is well" in windows.say("top", "--once"), 60, "top says so, too", 500)
        windows.say("chaos", "soak", "--for", "15s", "--primitives", "kill-node", seconds=180)


def the_ledger_stays_flat(_home):
    """Kills nodes and starts others. Two are spared, and the soak fails if they grow. The supervisor must not grow either.
    It needs a machine that does nothing else."""
    with demo() as (windows, console):
        spared = [node["name"] for node in console.nodes().values() if node["type"] == "gateway"][::2]

        def counts():
            ledgers = {name: {kind["kind"]: kind["alive"] for kind in windows.ask("debug", "ledger", name)["kinds"]} for name in spared}
            print(ledgers)
            return {**{name: sum(ledger.values()) for name, ledger in ledgers.items()}, **descriptors_of_tools(windows)}

        def soak(time):
            return windows.run("chaos", "soak", "--for", time, "--primitives", "kill-node", "--spare", ",".join(spared), seconds=3600)
        assert soak("1m").returncode == 0  # The ledger counts the gossip of the last half minute, which an idle mesh lacks.
        before = counts()
        done = soak(os.environ.get("SOAK", "30m"))
        after = counts()
        print(*(line for line in done.stdout.decode().splitlines() if ": passed," not in line), f"before: {before}", f"after: {after}", sep="\n")
        assert done.returncode == 0, done.stderr[-3000:]
        assert all(after[name] <= 1.25 * count + 10 for name, count in before.items())


def descriptors_of_tools(windows):
    """Of the supervisor and the console. Wine gives each socket, pipe and thread a descriptor of Linux."""
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            words = (process / "cmdline").read_bytes().split(b"\0")
            if words[0].endswith(b"grapevine-tools.exe") and str(windows.host.home).encode() in (process / "environ").read_bytes():
                found[words[1].decode()] = len(list((process / "fd").iterdir()))
    return found


CASES = [it_joins_punches_and_forwards, events_outlive_a_kill, it_wakes_from_sleep, a_data_directory_moves, a_scanner_loses_nothing,
         the_service_starts_at_boot, the_python_program_of_the_readme, a_shell_command_serves, what_needs_linux_says_so,
         a_seed_has_the_same_trace, the_console_shows_the_demo]

if __name__ == "__main__":
    sys.exit(cli.main([globals()[name] for name in sys.argv[1:]] or CASES))
