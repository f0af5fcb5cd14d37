"""The connectors of the Python package, with real servers. The cases are those of tests/connectors.py."""

import os
import sys
from pathlib import Path

import engines
from bindings import ROOT, must

CLIENTS = ("confluent-kafka==2.16.2", "nats-py==2.17.0", "paho-mqtt==2.2.0")


def with_clients(command):
    return command, engines.fetched("connector-clients", lambda folder: [sys.executable, "-m", "pip", "install", "--target", folder, *CLIENTS])


def cases(kind):
    def run(grapevine, parts, _seed, _form):
        command, clients = parts
        env = dict(os.environ, GRAPEVINE_BIN_DIR=str(Path(grapevine).parent), PYTHONPATH=str(clients))
        return " ".join(must(sys.executable, "-B", "tests/connectors.py", kind, *command, cwd=ROOT, env=env).split())
    return run


SCENARIOS = {
    "connector-mqtt": (cases("mqtt"), lambda: with_clients(engines.debian("mosquitto", "mosquitto"))),
    "connector-jetstream": (cases("jetstream"), lambda: with_clients(engines.nats_programs()[:1])),
    "connector-kafka": (cases("kafka"), lambda: with_clients(engines.kafka_programs())),
}
