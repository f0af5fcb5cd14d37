#!/usr/bin/env python3
"""The time from the start of a Python script to its first reply, beside nats-py: with a token, and through the host's node.

Each script is a new process on loopback, and sends one request to a server that runs. Run it with a Python that has both
packages: pip install dist/*.whl nats-py. The scripts take turns, and each figure is their median.
"""

import contextlib
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
import figures  # noqa: E402
from python import free_port  # noqa: E402

OURS = """
import asyncio, sys, grapevine
async def main():
    async with grapevine.Node(token=sys.argv[1] or None) as node:
        print(await node.request("farm.hub", b"hello"), flush=True)
asyncio.run(main())
"""
THEIRS = """
import asyncio, ssl, sys, nats
async def main():
    client = await nats.connect(sys.argv[1], tls=ssl.create_default_context(cafile=sys.argv[2]), token="secret")
    if sys.argv[3] == "serve":
        async def echo(message):
            await message.respond(message.data)
        await client.subscribe("ask", cb=echo)
        await client.flush()
        print("ready", flush=True)
        await asyncio.Future()
    print((await client.request("ask", b"hello")).data, flush=True)
    await client.close()
asyncio.run(main())
"""
NOTHING = "import asyncio; print(b'hello', flush=True)"


def timed(script, *arguments):
    """Returns the milliseconds until the reply, and until the script has ended."""
    began = time.perf_counter()
    with subprocess.Popen([sys.executable, "-c", script, *arguments], stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout.readline() == "b'hello'\n"
        replied = time.perf_counter()
    return (replied - began) * 1e3, (time.perf_counter() - began) * 1e3


def start(stack, *words):
    process = stack.enter_context(subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
    stack.callback(process.kill)
    return process


def start_nats(stack, home):
    sys.path.append(str(figures.ROOT / "interop"))
    import engines
    port, certificate, key = free_port(), home / "certificate", home / "key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=nats", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key], check=True, capture_output=True)
    start(stack, engines.nats_programs()[0], "-a", "127.0.0.1", "-p", str(port), "--auth", "secret", "--tls", "--tlscert",
          certificate, "--tlskey", key)
    address = f"tls://127.0.0.1:{port}", certificate
    start(stack, sys.executable, "-c", THEIRS, *address, "serve").stdout.readline()
    return address


def main():
    parser = figures.parser(__doc__)
    parser.add_argument("--rounds", type=int, default=21)
    options = parser.parse_args()
    out, program = figures.Figures("first_reply", options), options.bin_dir / "grapevine"
    with contextlib.ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        nats = start_nats(stack, home)
        os.environ.update(XDG_STATE_HOME=str(home), XDG_RUNTIME_DIR=str(home))

        def invite(*words):
            return json.loads(subprocess.check_output([program, "invite", "--json", "--data-dir", home / "hub", *words]))["token"]

        start(stack, program, "init", "farm", "--bind", "127.0.0.1:0", "--data-dir", home / "hub").stdout.readline()
        start(stack, program, "join", invite(), "--bind", "127.0.0.1:0").stdout.readline()
        token = invite("--type", "script", "--ephemeral", "--uses", str(options.rounds))
        scripts = {"nats": (THEIRS, *nats, "ask"), "token": (OURS, token), "hosts_node": (OURS, ""), "python_alone": (NOTHING,)}
        rounds = [{name: timed(*script) for name, script in scripts.items()} for _ in range(options.rounds)]
    for index, what in enumerate(("reply_ms", "exit_ms")):
        medians = {name: statistics.median(one[name][index] for one in rounds) for name in scripts}
        for name, median in medians.items():
            out.add(f"{what}_{name}", median, "ms")
        for name in ("token", "hosts_node"):
            out.add(f"{what}_{name}_over_nats", medians[name] / medians["nats"])
    return out.finish()


if __name__ == "__main__":
    sys.exit(main())
