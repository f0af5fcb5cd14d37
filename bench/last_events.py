#!/usr/bin/env python3
"""How long `sub --from last` takes in a large log, beside reading all of it and beside `--from now`. The node is restarted first,
so the first run has to load the index."""

import argparse
import statistics
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "tests"))
import cli_support as cli  # noqa: E402

NODE = "node", "--mesh", "bench", "--type", "hub", "--bind", "127.0.0.1:0", "--retention-size", "100GiB"


def timed(home, *words):
    began = time.monotonic()
    code, out, err = cli.run(home, "sub", "acme/**", "--until-caught-up", *words, seconds=600)
    assert code == 0, err
    return 1000 * (time.monotonic() - began), out.count("\n")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--topics", type=int, default=200)
    parser.add_argument("--events", type=int, default=10_000, help="of each topic, with 100 bytes")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        home = Path(folder)
        with cli.Program(home, *NODE, "--data-dir", home / "node") as node:
            node.event("ready")
            for topic in range(options.topics):
                assert cli.run(home, "pub", f"acme/{topic}", stdin=(b"." * 100 + b"\n") * options.events)[0] == 0
            node.end()
        with cli.Program(home, *NODE, "--data-dir", home / "node") as node:
            node.event("ready")
            rows = {"last, the first time": [timed(home, "--from", "last")]}
            rows.update({start: [timed(home, "--from", start) for _ in range(3)] for start in ("last", "now", "start")})
    scan = statistics.median(ms for ms, _ in rows["start"])
    for name, runs in rows.items():
        ms = statistics.median(ms for ms, _ in runs)
        print(f"--from {name:22}{runs[0][1]:10,} events {ms:8.0f} ms {ms / scan:7.3f} of the scan")


if __name__ == "__main__":
    main()
