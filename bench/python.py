#!/usr/bin/env python3
"""The Python package beside nats-py and eclipse-zenoh, with 100 bytes: round trip, requests and events a second.

Each has a client and a server process on loopback; NATS has its broker between them. Run it with a Python that has the
three packages: pip install dist/*.whl nats-py eclipse-zenoh. Rounds alternate, and each figure is their median.

A request is answered by a handler in Python. Events count when the subscriber has seen the last one. grapevine's are in
its log in memory and can be read again; those of NATS core and of Zenoh are kept nowhere.
Only grapevine has calls for many events at once.
"""

import asyncio
import json
import socket
import statistics
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True
import figures  # noqa: E402

DATA, IN_FLIGHT, AT_ONCE = bytes(100), 64, 1000
ROUND_TRIPS, REQUESTS, EVENTS = 3000, 32_000, 200_000


def say(text):
    print(text, flush=True)


async def measure(request, publish_all):
    """`request(b"count")` returns when the server has seen all events."""
    async def ask(count):
        times = []
        for _ in range(count):
            began = time.perf_counter()
            assert await request(DATA) == DATA
            times.append(time.perf_counter() - began)
        return times
    round_trip = statistics.median(await ask(ROUND_TRIPS))
    began = time.perf_counter()
    await asyncio.gather(*(ask(REQUESTS // IN_FLIGHT) for _ in range(IN_FLIGHT)))
    asked = time.perf_counter()
    await publish_all()
    await request(b"count")
    say(json.dumps([round_trip * 1e6, REQUESTS / (asked - began), EVENTS / (time.perf_counter() - asked)]))


async def grapevine_server():
    import grapevine
    async with grapevine.Node(mesh="b", type="server", bind="127.0.0.1:0") as node:
        seen, has_all = 0, asyncio.Event()

        async def handler(message):
            if message.data == b"count":
                await has_all.wait()
            return message.data
        node.serve(handler)
        say(node.ticket)
        async for events in node.subscribe("t/a", start="start").batches():
            if (seen := seen + len(events)) == EVENTS + 1:
                has_all.set()


async def grapevine_client(ticket):
    import grapevine
    async with grapevine.Node(mesh="b", type="client", bind="127.0.0.1:0", seeds=[ticket]) as node:
        async def publish_all():
            for _ in range(EVENTS // AT_ONCE):
                await node.publish_many("t/a", [DATA] * AT_ONCE)
        await node.publish("t/a", DATA)  # The subscriber finds the publisher meanwhile.
        await measure(lambda data: node.request("b.server", data, timeout=60), publish_all)


async def nats_server(url):
    import nats
    client, seen, has_all = await nats.connect(url), 0, asyncio.Event()

    async def handler(message):
        if message.data == b"count":
            await has_all.wait()
        await message.respond(message.data)
    await client.subscribe("ask", cb=handler)
    events = await client.subscribe("t.a")
    await client.flush()
    say(url)
    async for _ in events.messages:
        if (seen := seen + 1) == EVENTS:
            has_all.set()


async def nats_client(url):
    import nats
    client = await nats.connect(url)

    async def request(data):
        return (await client.request("ask", data, timeout=60)).data

    async def publish_all():
        for _ in range(EVENTS):
            await client.publish("t.a", DATA)
    await measure(request, publish_all)


def zenoh_session(role, address):
    import zenoh
    settings = {"mode": "peer", "scouting": {"multicast": {"enabled": False}}, "listen": {"endpoints": []},
                role: {"endpoints": [address]}}
    return zenoh.open(zenoh.Config.from_json5(json.dumps(settings)))


def zenoh_server(address):
    """Zenoh has no interface for asyncio, so this is its plain one, with threads."""
    session, has_all = zenoh_session("listen", address), threading.Event()
    queries, events = session.declare_queryable("ask"), session.declare_subscriber("t/a")

    def count():
        for seen, _ in enumerate(events, 1):
            if seen == EVENTS:
                has_all.set()
    threading.Thread(target=count, daemon=True).start()
    say(address)
    for query in queries:
        with query:
            if (data := query.payload.to_bytes()) == b"count":
                has_all.wait()
            query.reply("ask", data)


def zenoh_client(address):
    import zenoh
    with zenoh_session("connect", address) as session:
        querier = session.declare_querier("ask", timeout=60, consolidation=zenoh.ConsolidationMode.NONE)
        publisher = session.declare_publisher("t/a", congestion_control=zenoh.CongestionControl.BLOCK)
        while next(iter(querier.get(payload=DATA)), None) is None:
            pass
        times = []
        for _ in range(ROUND_TRIPS):
            began = time.perf_counter()
            assert querier.get(payload=DATA).recv().ok.payload.to_bytes() == DATA
            times.append(time.perf_counter() - began)
        began, waiting = time.perf_counter(), []
        for sent in range(REQUESTS + IN_FLIGHT):
            if sent >= IN_FLIGHT:
                assert waiting.pop(0).recv().ok.payload.to_bytes() == DATA
            if sent < REQUESTS:
                waiting.append(querier.get(payload=DATA))
        asked = time.perf_counter()
        for _ in range(EVENTS):
            publisher.put(DATA)
        querier.get(payload=b"count").recv()
        say(json.dumps([statistics.median(times) * 1e6, REQUESTS / (asked - began), EVENTS / (time.perf_counter() - asked)]))


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def run_round(system, *address):
    with subprocess.Popen([sys.executable, __file__, "role", f"{system}_server", *address], stdout=subprocess.PIPE, text=True) as server:
        try:
            return json.loads(subprocess.run([sys.executable, __file__, "role", f"{system}_client", server.stdout.readline().strip()],
                                             stdout=subprocess.PIPE, check=True, timeout=300).stdout)
        finally:
            server.kill()


def main():
    sys.path.append(str(figures.ROOT / "interop"))
    import engines
    parser = figures.parser(__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    out, port, rounds = figures.Figures("python", options), free_port(), {"grapevine": [], "nats": [], "zenoh": []}
    with subprocess.Popen([engines.nats_programs()[0], "-a", "127.0.0.1", "-p", str(port)], stderr=subprocess.DEVNULL) as broker:
        try:
            for _ in range(options.rounds):
                rounds["grapevine"].append(run_round("grapevine"))
                rounds["nats"].append(run_round("nats", f"nats://127.0.0.1:{port}"))
                rounds["zenoh"].append(run_round("zenoh", f"tcp/127.0.0.1:{free_port()}"))
        finally:
            broker.kill()
    for index, what in enumerate(("round_trip_us", "requests_per_s", "events_per_s")):
        medians = {system: statistics.median(each[index] for each in results) for system, results in rounds.items()}
        for system, results in rounds.items():
            out.add(f"{what}_{system}", medians[system], f"({min(r[index] for r in results):.0f} to {max(r[index] for r in results):.0f})")
        for peer in ("nats", "zenoh"):
            out.add(f"{what}_over_{peer}", medians["grapevine"] / medians[peer])
    return out.finish()


if __name__ == "__main__":
    if sys.argv[1:2] != ["role"]:
        sys.exit(main())
    if asyncio.iscoroutine(role := globals()[sys.argv[2]](*sys.argv[3:])):
        asyncio.run(role)
