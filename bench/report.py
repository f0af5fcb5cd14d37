#!/usr/bin/env python3
"""Runs the benchmarks that have a peer or a floor, in rounds, and writes docs/benchmarks.md and its plot from that one run.
scripts/benchmarks builds and installs what it needs, and calls it. A benchmark that fails ends it, and the page stays as it was."""

import argparse
import datetime
import json
import os
import platform
import re
import signal
import statistics
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import matplotlib
from matplotlib.figure import Figure

from figures import ROOT

MORE, LESS = "more", "less"  # Which is better.
BIN = ROOT / "build/release/bin"
OURS = "grapevine"
KEPT_FROM = "## An idle mesh on each network"  # From here on, the page has the tables of bench/idle_networks.py.


@dataclass
class Row:
    """`key` has {} for the name of a system, and is formatted with "grapevine" for our figure unless `own_key` is given."""
    what: str
    better: str
    key: str
    others: tuple = ()
    own_key: str = ""


@dataclass
class Section:
    title: str
    text: str
    command: str
    rows: list


NAMES = {"floor": "floor", "raw_udp": "raw UDP (floor)", "tcp": "plain TCP (floor)", "nats": "NATS", "jetstream": "JetStream",
         "synced": "JetStream, a sync for each write", "python": "grapevine in Python",
         "zenoh": "Zenoh", "ssh": "ssh -L"}
BROKERS = "nats", "jetstream", "synced", "zenoh", "python"
TUNNELS = "tcp", "ssh", "nebula", "dumbpipe"
SECTIONS = [
    Section("An idle node", "18 processes in two meshes. The floor is a process that only wakes up as often.",
            "idle_cost.py --bare --settle 10 --seconds 10",
            [Row("idle CPU, % of a core", LESS, "{}_cpu_percent_mean", ("floor",), "cpu_percent_mean"),
             Row("private memory, KiB", LESS, "private_kib_mean"), Row("wake-ups a second", LESS, "wakeups_per_s_mean")]),
    Section("Joining", "From the start of the last of 18 processes until all directories are whole.", "convergence.py --runs 3",
            [Row("median, ms", LESS, "converged_ms_p50")]),
    Section("A death", "`kill -9` of one of 18 nodes. A host that falls silent takes [longer](concepts/failure-detection.md).", "kill.py --runs 3",
            [Row("until all know, s", LESS, "all_survivors_s_p50"), Row("back after a restart, s", LESS, "back_everywhere_s_p50")]),
    Section("A request", "200 bytes and the reply, one at a time, on loopback. NATS has its server in between, and no encryption.",
            "request_latency.py --rounds 1 --count 10000",
            [Row("request, p50, µs", LESS, "{}_p50_us", ("raw_udp", "iroh", "nats")),
             Row("request, p99, µs", LESS, "{}_p99_us", ("raw_udp", "iroh", "nats"))]),
    Section("A stream", "Between two endpoints on loopback, with one thread each.", "stream.py --rounds 1",
            [Row("stream, Gbit/s", MORE, "{}_gbit_per_s", ("iroh",), "stream_gbit_per_s")]),
    Section("A forwarded port", "One connection for 5 s, over a link of 200 Mbit/s with a round trip of 40 ms, without loss and with 1 % each way.",
            "forward.py --rtt 40 --loss 0 1 --seconds 5 --carriers tcp grapevine ssh nebula dumbpipe",
            [Row("forward, Mbit/s", MORE, "40ms_0pc_{}_mbit", TUNNELS), Row("forward with loss, Mbit/s", MORE, "40ms_1pc_{}_mbit", TUNNELS),
             Row("CPU time of a forward, s/GB", LESS, "40ms_0pc_{}_cpu_s_per_gb", TUNNELS[1:])]),
    Section("Events", "Events a second from one publisher to each subscriber, on loopback. All encrypt them. grapevine signs them, and syncs them to disk. "
            "JetStream writes them to a file, by default without waiting for a sync. NATS and Zenoh store nothing.",
            "events.py --bytes 100 65536 --subscribers 1 8 --catch-up",
            [Row(f"events of {label} to {count}, 1/s", MORE, f"{size}B_{count}_{{}}_per_s", BROKERS)
             for size, label in ((100, "100 B"), (65536, "64 KiB")) for count in (1, 8)]),
    Section("Python", "The wheel beside nats-py and eclipse-zenoh, with 100 bytes. Zenoh is measured without asyncio.", "python.py --rounds 1",
            [Row(f"Python {what}", better, f"{key}_{{}}", ("nats", "zenoh")) for what, better, key in (
                ("round trip, µs", LESS, "round_trip_us"), ("requests, 1/s", MORE, "requests_per_s"), ("events, 1/s", MORE, "events_per_s"))]),
    Section("A relay", "Datagrams of 1,200 bytes between two clients. The floor copies bytes between two TCP connections.",
            "relay.py --without-iroh --rounds 1 --seconds 1 --clients 1000 --idle 0 --hostile 0",
            [Row("relay, MB/s", MORE, "{}_batches_mb_per_s", ("floor",)), Row("relay, one way, µs", LESS, "{}_one_way_us_p50", ("floor",))]),
]


def measure(section):
    script, *words = section.command.split()
    done = subprocess.run([sys.executable, "-B", ROOT / "bench" / script, *words, "--json"], capture_output=True, text=True, check=False,
                          env=dict(os.environ, GRAPEVINE_BIN_DIR=str(BIN)))
    if done.returncode != 0:
        sys.exit(f"bench/{section.command} failed: {done.stderr[-2000:]}")
    values = json.loads(done.stdout.splitlines()[-1])
    wanted = [key for row in section.rows for key in (row.own_key or row.key.format(OURS), *map(row.key.format, row.others))]
    if missing := [key for key in wanted if key not in values]:
        sys.exit(f"bench/{section.command} has not measured {missing}: {done.stderr[-2000:]}")
    return values


def number(value):
    return f"{float(f'{value:.3g}'):,.10g}"


def spread(values):
    return f"{number(statistics.median(values))} ({number(min(values))} to {number(max(values))})"


def ratios(row, other, rounds):
    """Within each round. Above 1, grapevine is better."""
    quotients = [values[row.own_key or row.key.format(OURS)] / values[row.key.format(other)] for values in rounds]
    return quotients if row.better == MORE else [1 / quotient for quotient in quotients]


def text_of(section, rounds):
    width = 5 if any(row.others for row in section.rows) else 2
    table = [("measure", OURS, "beside", "its figure", "ratio"), ("---",) * 5]
    for row in section.rows:
        own = row.what, spread([values[row.own_key or row.key.format(OURS)] for values in rounds])
        others = [(NAMES.get(other, other), spread([values[row.key.format(other)] for values in rounds]), spread(ratios(row, other, rounds)))
                  for other in row.others] or [("", "", "")]
        table += [(*(own if index == 0 else ("", "")), *cells) for index, cells in enumerate(others)]
    lines = "\n".join("| " + " | ".join(cells[:width]) + " |" for cells in table)
    return f"## {section.title}\n\n{section.text}\n\n{lines}\n\n    bench/{section.command}\n"


def ratios_in(page):
    """Of each row with a peer: its label, and the median, the least and the most."""
    measure = ""
    for cells in (line.split("|")[1:-1] for line in page.partition(KEPT_FROM)[0].splitlines()):
        if len(cells) == 5 and (numbers := re.fullmatch(r" (\S+) \((\S+) to (\S+)\) ", cells[4])):
            measure = cells[0].strip().rpartition(",")[0] or measure
            if "floor" not in cells[2]:
                yield f"{measure}: {cells[2].strip()}", [float(text.replace(",", "")) for text in numbers.groups()]


def draw(page, file):
    points = list(ratios_in(page))
    figure = Figure(figsize=(8, 0.21 * len(points) + 0.8), layout="constrained")
    axes = figure.subplots()
    for index, (_, values) in enumerate(points):
        colour = "#1a7f37" if min(values) > 1 else "#cf222e" if max(values) < 1 else "#6e7781"
        axes.plot([min(values), max(values)], [index, index], color=colour)
        axes.plot(statistics.median(values), index, "o", color=colour, markersize=4)
    axes.set_yticks(range(len(points)), [label for label, _ in points], fontsize=8)
    axes.set(xscale="log", xlabel="ratio: to the right of 1, grapevine is better", ylim=(len(points), -1))
    axes.xaxis.set_major_formatter("{x:g}")
    axes.axvline(1, color="black", linewidth=0.8)
    axes.grid(axis="y", alpha=0.2)
    with matplotlib.rc_context({"svg.fonttype": "none"}):
        figure.savefig(file, metadata={"Date": None, "Creator": None})


def occasion():
    return f"{datetime.date.today()}: " + subprocess.check_output([BIN / "grapevine", "--version"], text=True).splitlines()[0]


def introduction(count, load):
    processor = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    return f"""# Benchmarks

`scripts/benchmarks` has written this page from one run of {count} rounds, on {occasion()}; {os.cpu_count()} cores
({processor[1] if processor else platform.machine()}), {platform.freedesktop_os_release()["PRETTY_NAME"]}, with a load average of {load:.1f} at the start.

Each cell has the median of the rounds, and their range. Absolute times on a shared machine mean little, so a peer or a *floor* (the least that
any program needs) is measured in the same round. **A ratio above 1 means that grapevine is better.** The versions of the peers are fixed in
`bench/peers` and `scripts/benchmarks`; ssh and nebula are Debian's. [bench/README.md](../bench/README.md) lists further benchmarks.

![The ratios to peers, from the tables below](img/benchmarks.svg)
"""


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", nargs="+", choices=[section.title for section in SECTIONS], help="measure these sections again, and keep the others")
    options, load = parser.parse_args(), os.getloadavg()[0]
    sections = [section for section in SECTIONS if not options.only or section.title in options.only]
    signal.signal(signal.SIGINT, signal.default_int_handler)  # In a background job, the nodes would ignore it.
    results = [[] for _ in sections]
    for turn in range(options.rounds):
        for section, rounds in zip(sections, results):
            print(f"round {turn + 1} of {options.rounds}: {section.command}", file=sys.stderr, flush=True)
            rounds.append(measure(section))
    file = ROOT / "docs/benchmarks.md"
    page, tables = file.read_text(), list(map(text_of, sections, results))
    if options.only:
        for section, table in zip(sections, tables):
            table += f"\nThis section is from a run of its own, of {options.rounds} rounds, on {occasion().partition(' (')[0]}.\n\n"
            page = re.sub(rf"^## {section.title}\n.*?(?=^## )", lambda _, new=table: new, page, flags=re.DOTALL | re.MULTILINE)
    else:
        page = "\n".join([introduction(options.rounds, load), *tables, "".join(page.partition(KEPT_FROM)[1:])])
    file.write_text(page)
    draw(page, ROOT / "docs/img/benchmarks.svg")


if __name__ == "__main__":
    main()
