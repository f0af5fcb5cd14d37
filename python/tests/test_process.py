"""The blocking face, and what happens to the process around a node: signals, fork, exit, a busy interpreter.

GRAPEVINE_LONG=1 gives the tests of a busy interpreter and of leaks their full size.
"""

import asyncio
import gc
import os
import signal
import subprocess
import sys
import textwrap
import threading
from pathlib import Path

import grapevine
import pytest
from grapevine.testing import mesh

IS_LONG = bool(os.environ.get("GRAPEVINE_LONG"))
PRELUDE = """
import asyncio, ctypes, os, sys, threading, grapevine
LOCAL = dict(mesh="test", type="child", bind="127.0.0.1:0", seeds=sys.argv[1:])
def say(*words): print(*words, flush=True)
"""


class Child:
    def __init__(self, program, *seeds):
        self.process = subprocess.Popen([sys.executable, "-c", PRELUDE + textwrap.dedent(program), *seeds], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def line(self):
        return self.process.stdout.readline().strip() or pytest.fail(self.process.stderr.read())

    def end(self):
        _, errors = self.process.communicate(timeout=60)
        return self.process.returncode, errors


def test_the_blocking_face(grapevine_mesh):
    client, server = grapevine_mesh(2)
    together = threading.Barrier(2, timeout=60)

    def upper(message):
        together.wait()
        server.publish("t/seen", message.data)
        return message.data.upper()
    server.serve(upper)
    events = client.subscribe("t/**", start="start")
    other = threading.Thread(target=client.send, args=(server.name, b"x"))
    other.start()
    assert client.request(server.name, b"x") == b"X"
    other.join()
    assert [next(events).data, next(events).data] == [b"x", b"x"]
    with pytest.raises(TimeoutError):
        list(events.notifications(timeout=0.2))
    threading.Timer(0, client.close).start()
    assert list(events) == [] and events.cursor
    with pytest.raises(grapevine.ClosedError):
        client.send(server.name, b"")
    with pytest.raises(ValueError, match="mesh: "):
        grapevine.blocking.Node(mesh="No", type="t")


@pytest.mark.parametrize("raised", [SystemExit, StopIteration])
def test_whatever_a_blocking_handler_raises_fails_only_its_request(grapevine_mesh, raised):
    def handler(message):
        if message.data:
            raise raised
    node, = grapevine_mesh(1)
    node.serve(handler)
    with pytest.raises(grapevine.DeliveryError, match="handler_failed"):
        node.send(node.name, b"raise")
    node.send(node.name, b"")


@pytest.mark.parametrize("program", ["""
    import signal
    for n in range(1, 50):  # A signal handler closes the node in the middle of a call.
        node = grapevine.blocking.Node(**LOCAL)
        signal.signal(signal.SIGALRM, lambda *_: node.close())
        signal.setitimer(signal.ITIMER_REAL, n / 5000)
        try:
            while True: node.publish("t/a", b"")
        except grapevine.ClosedError: pass
""", """
    import atexit
    @atexit.register
    def late():
        if events.cursor == before: os._exit(3)
        node.close()
    node = grapevine.blocking.Node(**LOCAL)
    node.publish("t/a", b"")
    events = node.subscribe("t/**", start="start")
    before = events.cursor
    next(events)
""", """
    node = grapevine.blocking.Node(**LOCAL)
    node.serve(lambda message: None)
    threading.Thread(target=lambda: [threading.main_thread().join(), node.send(node.name, b"")]).start()
"""], ids=["signal", "atexit", "after_main"])
def test_a_blocking_node_works_at_awkward_moments(program):
    with Child(program) as child:
        assert child.end() == (0, "")


@pytest.mark.parametrize("program", [
    "node = grapevine.blocking.Node(**LOCAL); node.wait_for('test.node'); say(node.name); input()",
    "node = grapevine.Node(**LOCAL)\n"
    "async def main(): await node.start(); await node.wait_for('test.node'); say(node.name); input()\n"
    "asyncio.run(main())"], ids=["blocking", "asyncio"])
async def test_a_node_that_is_open_at_exit_leaves(program):
    async with mesh(1) as (node,):
        changes = node.watch_members()
        with Child(program, node.ticket) as child:
            await node.wait_for(child.line(), timeout=60)
            child.process.stdin.write("\n")
            assert child.end() == (0, "")
        while (kind := (await anext(changes)).kind) in ("joined", "updated"):
            pass
        assert kind == "left"


def test_a_child_of_fork_neither_uses_nor_keeps_its_parents_node(tmp_path):
    program = f"""
        import warnings; warnings.simplefilter("ignore", DeprecationWarning)
        def start(): return grapevine.blocking.Node(data_dir={str(tmp_path)!r}, **LOCAL)
        node = start()
        node.serve(lambda message: b"here")
        ticket, (hold, release) = node.ticket, os.pipe()
        for last in [False] * 20 + [True]:
            if (pid := os.fork()) == 0:
                try: node.request("test.child", b"")
                except grapevine.ClosedError: pass
                else: os._exit(3)
                node.close()
                with grapevine.blocking.Node(**LOCAL) as own: own.publish("t/a", b"")
                if last: os.write(release, b"x"); sys.stdin.read()
                sys.exit(0)
            assert last or os.waitpid(pid, 0)[1] == 0
            assert node.request(node.name, b"") == b"here"
        os.read(hold, 1)
        node.close()
        assert start().ticket == ticket
        say("same port")
    """
    with Child(program) as child:
        assert child.line() == "same port"
        assert child.end() == (0, "")


AWAITS = {"request": "await node.request(node.name, b'', timeout=60)",
          "backlog": "await asyncio.gather(*(node.send(node.name, b'', timeout=60) for _ in range(5000)))",
          "publish": "await node.publish('t/a', b'', copies=1)",
          "subscribe": "await anext(node.subscribe('t/**'))",
          "watch": "await anext(node.watch_members())",
          "wait_for": "await node.wait_for('test.nobody', timeout=60)",
          "connect": "await node.open_connection('0' * 63 + '1', timeout=60)",
          "read": "reader, writer = await node.open_connection(node.name); await reader.read()",
          "drain": "_, writer = await node.open_connection(node.name); writer.write(bytes(50 << 20)); await writer.drain()",
          "wait_closed": "await node.wait_closed()",
          "close": "await node.publish_async('t/a', b'', copies=1); await node.close(); await asyncio.Future()",
          "flood": "while True: await node.publish_async('t/a', b''); await asyncio.sleep(0)"}


def interrupt(program):
    with Child("import signal; signal.signal(signal.SIGINT, signal.default_int_handler)\n" + textwrap.dedent(program)) as child:
        child.line()
        child.process.send_signal(signal.SIGINT)
        code, errors = child.end()
    assert code == -signal.SIGINT and "KeyboardInterrupt" in errors, errors


@pytest.mark.parametrize("where", AWAITS)
def test_ctrl_c_ends_each_await(where):
    interrupt(f"""
        async def forever(*_): await asyncio.Future()
        async def main():
            async with grapevine.Node(**LOCAL) as node:
                node.serve(forever), node.serve_streams(forever)
                asyncio.get_running_loop().call_later(0.1, say, "waiting")
                {AWAITS[where]}
        asyncio.run(main())
    """)


@pytest.mark.parametrize("call", ["node.publish('t/a', b'', copies=1)", "list(node.subscribe('t/**'))", "node.wait_closed()"])
def test_ctrl_c_ends_each_blocking_call(call):
    interrupt(f"""
        with grapevine.blocking.Node(**LOCAL) as node:
            threading.Timer(0.1, say, ["waiting"]).start()
            {call}
    """)


async def test_a_node_stays_a_member_while_a_handler_holds_the_interpreter():
    seconds = 60 if IS_LONG else 10  # A silent node is dropped within 5 s.
    program = f"""
        async def handler(message):
            if message.data == b"hold":
                say("holding")
                ctypes.PyDLL(None).sleep({seconds})
                say("free")
            return message.data
        async def main():
            async with grapevine.Node(**LOCAL) as node:
                node.serve(handler, concurrency=2, backlog=2)
                say(node.name)
                await node.wait_closed()
        asyncio.run(main())
    """
    async with mesh(1) as (node,):
        changes = node.watch_members()
        with Child(program, node.ticket) as child:
            name = child.line()
            await node.wait_for(name, timeout=60)
            held = asyncio.create_task(node.send(name, b"hold", timeout=60))
            assert await asyncio.to_thread(child.line) == "holding"
            free, codes = asyncio.create_task(asyncio.to_thread(child.line)), set()
            while not free.done():
                results = await asyncio.gather(*(node.request(name, b"", timeout=1) for _ in range(20)), return_exceptions=True)
                codes |= {result.code for result in results if result != b""}
            await asyncio.gather(held, return_exceptions=True)
            assert codes == {"peer_busy", "deadline"}
            assert await node.request(name, b"back") == b"back"
            assert {item.name for item in changes._items} <= {"joined", "updated"}


def holdings():
    gc.collect()
    pages = int(Path("/proc/self/statm").read_text().split()[1])
    return len(os.listdir("/proc/self/fd")), len(os.listdir("/proc/self/task")), pages * os.sysconf("SC_PAGE_SIZE") / 2**20


async def test_memory_threads_and_descriptors_stay_flat():
    rounds, nodes, requests = (10, 100, 100_000) if IS_LONG else (4, 15, 5000)

    async def echo(message):
        return message.data

    async def ask(node, count):
        for _ in range(count):
            assert await node.request("test.server", bytes(1000), timeout=60) == bytes(1000)
    async with mesh(["server"]) as (server,):
        server.serve(echo)
        seen = []
        for _ in range(rounds):
            for _ in range(nodes):
                async with grapevine.Node(mesh="test", type="client", bind="127.0.0.1:0", seeds=[server.ticket]) as node:
                    await asyncio.gather(*(ask(node, requests // nodes // 20) for _ in range(20)))
            seen.append(holdings())
    print(*seen, sep="\n")
    assert seen[-1][:2] == seen[0][:2]
    assert seen[-1][2] - seen[1][2] < 8


def test_a_cursor_is_exact_when_another_thread_closes_the_subscription(grapevine_mesh):
    node, = grapevine_mesh(1)
    for n in range(1500):
        node.publish("t/a", b"%d" % n)
    sys.setswitchinterval(1e-5)
    try:
        for attempt in range(40):
            events = node.subscribe("t/a", start="start")
            got = [next(events)]
            threading.Timer(attempt / 20_000, events.close).start()
            got += events
            assert len(got) == 1500 or next(node.subscribe("t/a", cursor=events.cursor)).data == b"%d" % len(got)
    finally:
        sys.setswitchinterval(0.005)
