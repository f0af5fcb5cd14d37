#!/usr/bin/env python3
"""Event streams behind routers and on thin links. The one argument is for how many seconds the laptop is offline (8);
`scripts/test --long` says 600."""

import json
import subprocess
import sys
import time

import cli_support as cli
import nat_lab
import topics_support as topics
from nat_lab.nodes import Node

OFFLINE_S = float(sys.argv[1]) if sys.argv[1:] else 8
UPLINK = 1_000_000  # Bytes a second.
EVENT = "." * 9999 + "\n"


def start(host, mesh, kind, *words):
    return Node(cli.BIN / "grapevine", host, "--mesh", mesh, "--type", kind, "--data-dir", host.home / "data",
                *words).wait_ready()


def run(node, *words, stdin=""):
    done = node.host.run(["timeout", str(120 * cli.SLOW), node.program, *map(str, words), "--node", node.name],
                         env=node.environment, input=stdin, capture_output=True, text=True)
    assert done.returncode == 0, (words, done.returncode, done.stderr)
    return done.stdout


def a_laptop_publishes_offline_comes_back_elsewhere_and_leaves_for_good(_):
    with nat_lab.Lab() as lab:
        first = start(lab.host("first"), "one", "gateway", "--serve-relay")
        second = start(lab.host("second"), "two", "gateway", "--fabric-seed", first.ticket)
        start(lab.site("homelab", "symmetric", delay=0.01).host("keeper"), "one", "keeper", "--seed", first.ticket,
              "--keep", "acme/**")
        laptop = start(lab.site("office", delay=0.01).host("laptop"), "one", "laptop", "--seed", first.ticket)
        run(laptop, "pub", "acme/hello", "online", "--copies", 1, "--timeout", "60s")
        laptop.host.unplug()
        publisher, began = topics.Publisher(laptop.host.home / "data", "laptop", "acme/notes"), time.monotonic()
        publisher.start()
        cli.wait_until(lambda: time.monotonic() - began > OFFLINE_S and publisher.acknowledged, OFFLINE_S + 30,
                       "it publishes while it is offline")
        publisher.stopped.set()
        publisher.join()
        laptop.host.move(lab.site("cafe", "symmetric", delay=0.03))
        laptop.host.plug()
        back = time.monotonic()
        run(laptop, "pub", "acme/hello", "goodbye", "--copies", 1, "--timeout", "100s")
        copied_s = time.monotonic() - back
        laptop.host.unplug()
        laptop.process.kill()
        reader = start(lab.site("far", delay=0.02).host("reader"), "two", "reader", "--seed", second.ticket)
        wanted = ["online", *(topics.payload_of("laptop", n).decode() for n in publisher.acknowledged), "goodbye"]
        told = map(json.loads, run(reader, "sub", "acme/**", "--from", "start", "--count", len(wanted), "--json").splitlines())
        assert [one.get("payload") for one in told if one["event"] != "caught_up"] == wanted
        print(f"        {len(wanted)} events; copied {copied_s:.1f} s after the laptop was back")


def a_tenant_that_floods_gets_half_of_a_thin_link(_):
    with nat_lab.Lab() as lab:
        reader = start(lab.host("reader"), "one", "reader")
        writer = start(lab.site("home", delay=0.01, uplink=UPLINK).host("writer"), "one", "writer", "--seed", reader.ticket)
        run(writer, "pub", "flood/x", stdin=EVENT * 10_000)
        flood = reader.ask("sub", "flood/**", "--from", "start")
        file = lab.folder / "flood"
        with file.open("w") as out:
            copier = subprocess.Popen(["cat"], stdin=flood.stdout, stdout=out)
        cli.wait_until(lambda: file.stat().st_size > 2 * UPLINK, 60, "the flood fills the link")
        run(writer, "pub", "calm/x", stdin=EVENT * 400)
        before = file.stat().st_size
        calm = len(run(reader, "sub", "calm/**", "--from", "start", "--count", 400))
        share = (file.stat().st_size - before) / calm
        flood.kill()
        copier.wait()
        print(f"        the flood got {share:.2f} bytes for each of the other tenant")
        assert 0.5 < share < 1.5, share


if __name__ == "__main__":
    if reason := nat_lab.why_not():
        print("skipped:", reason)
        sys.exit(77)
    sys.exit(cli.main([a_laptop_publishes_offline_comes_back_elsewhere_and_leaves_for_good,
                       a_tenant_that_floods_gets_half_of_a_thin_link]))
