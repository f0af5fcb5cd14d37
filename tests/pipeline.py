#!/usr/bin/env python3
"""Follows docs/guides/pipeline.md with real Mosquitto and Kafka. Then it kills programs, cuts networks and changes addresses, while a
device publishes. In the end Kafka must have every reading that Mosquitto has acknowledged. interop/connectors.py runs it.

Usage: pipeline.py SECONDS SEED JAVA...     JAVA is java and its options. PYTHONPATH has the clients of both engines."""

import collections
import json
import os
import random
import shlex
import signal
import sys
import time

import cli_support as cli
import nat_lab
from manual_support import Reader, end
from manual_test import Host, environment

PAGE = "docs/guides/pipeline.md"
KAFKA = """process.roles=broker,controller
node.id=1
log.dirs=kafka-logs
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
"""
# Five readings a second, in eight topics. It prints those that the broker has acknowledged.
DEVICE = """for ((n = 1;; n++)); do
    mosquitto_pub -q 1 -t barn/$((n % 8)) -m '{"number": '$n', "fahrenheit": 50}' && echo $n; sleep 0.2
done"""
PROGRAMS = ("grapevine init farm", "grapevine init city", "grapevine-mqtt", "grapevine-kafka", "python3 worker.py", "kafka ")


def installed(home):
    """Adds the connectors' commands, and one that starts Kafka."""
    env, java = environment(home), shlex.join(JAVA)
    (home / "kafka.properties").write_text(KAFKA)
    scripts = {f"grapevine-{kind}": f"exec python3 -c 'import sys, grapevine.connectors._command as c; sys.exit(c.{kind}())' \"$@\""
               for kind in ("mqtt", "kafka")}
    scripts["kafka"] = (f"{java} kafka.tools.StorageTool format -g -t Z3JhcGV2aW5lLXRlc3QtMQ -c {home}/kafka.properties\n"
                        f"exec {java} kafka.Kafka {home}/kafka.properties")
    for name, text in scripts.items():
        (home / name).write_text(f"#!/bin/bash\n{text}\n")
        (home / name).chmod(0o755)
    return {**env, "PATH": env["PATH"] + ":/usr/sbin", "PYTHONPATH": os.pathsep.join([env["PYTHONPATH"], os.environ["PYTHONPATH"]]),
            "PYTHONDONTWRITEBYTECODE": "1"}


class Service:
    """A program of the page. Like a service, it is started again when it has ended."""

    def __init__(self, reader, host, line, process):
        self.reader, self.host, self.process, self.output = reader, host, process, None
        self.line = "grapevine node" if line.startswith("grapevine init") else line.replace("# keeps running", "")
        self.start_at, self.exits = None, []

    def kill(self, number, seconds):
        if self.process.poll() is None:
            end(self.process, number)
        self.start_at = time.monotonic() + seconds

    def tend(self):
        if self.start_at is None and self.process.poll() is not None:
            self.exits.append(f"{self.line}: exit code {self.process.returncode}: {self.log()[-300:]}")
            self.start_at = time.monotonic() + 2
        if self.start_at is not None and self.start_at <= time.monotonic():
            (self.process, self.output), self.start_at = self.reader.start(self.host, self.line), None

    def log(self):
        return self.output.read_text() if self.output else ""


def hurt(reader, services, rng):
    """The barn is offline for half of the time. Besides, something else goes wrong about every eight seconds."""
    barn, faults, unplugged = reader.host("barn"), collections.Counter(), {}
    now = time.monotonic()
    until, next_fault, next_outage = now + SECONDS, now, now
    while (now := time.monotonic()) < until:
        if now >= next_outage:
            barn.unplug()
            unplugged[barn] = now + rng.uniform(5, 45)
            next_outage = unplugged[barn] + rng.uniform(5, 45)
            faults["barn offline"] += 1
        if now >= next_fault:
            kind, host = rng.choice(["kill", "kill", "kill", "stop", "unplug", "new address"]), reader.host(rng.choice(["server", "cloud", "home", "office"]))
            if kind == "unplug":
                host.unplug()
                unplugged[host] = now + rng.uniform(2, 30)
            elif kind == "new address":
                reader.host(rng.choice(["barn", "home"])).site.renumber()
            else:
                rng.choice(services).kill(signal.SIGKILL if kind == "kill" else signal.SIGTERM, rng.uniform(0, 15))
            faults[kind] += 1
            next_fault = now + rng.uniform(1, 15)
        for host in [host for host, back in unplugged.items() if back <= now]:
            host.plug()
            del unplugged[host]
        for service in services:
            service.tend()
        time.sleep(0.2)
    for host in unplugged:
        host.plug()
    return faults


def every_reading_reaches_kafka(home):
    env = installed(home)
    with nat_lab.Lab() as lab, Reader(lambda name: Host(lab, name, env)) as reader:
        reader.follow(PAGE)
        services = [Service(reader, *entry) for entry in reader.running if entry[1].startswith(PROGRAMS)]
        device, printed = reader.start(reader.host("barn"), DEVICE)
        faults = hurt(reader, services, random.Random(SEED))
        end(device, signal.SIGKILL)
        acknowledged, healed, records = {0, *map(int, printed.read_text().split())}, time.monotonic(), []
        assert len(acknowledged) > SECONDS, "the device has hardly published"

        def has_all():
            for service in services:
                service.tend()
            code, output = reader.run(reader.host("cloud"), "timeout 20 kcat -b localhost:9092 -t city -C -e -q")
            records[:] = [json.loads(line)["number"] for line in output.splitlines()] if code == 0 else []
            return acknowledged <= set(records)
        try:
            cli.wait_until(has_all, 300, "Kafka has every reading", look_ms=2000)
        except AssertionError as error:
            logs = "\n".join(f"{service.line}\n{service.log()[-1500:]}" for service in services)
            raise AssertionError(f"{error}; it lacks {len(acknowledged - set(records))}: {sorted(acknowledged - set(records))[:20]}\n{logs}") from None
        print(f"        {len(acknowledged)} readings, {len(records) - len(set(records))} duplicates, complete {time.monotonic() - healed:.0f} s "
              f"after {SECONDS} s with {dict(faults)}")
        for text in [text for service in services for text in service.exits]:
            print("        ended by itself:", text)


if __name__ == "__main__":
    SECONDS, SEED, JAVA = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:]
    sys.exit(cli.main([every_reading_reaches_kafka]))
