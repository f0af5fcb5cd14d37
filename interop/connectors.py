"""The connectors of the Python package, with real servers. The cases are those of tests/connectors.py and tests/pipeline.py."""

import os
import sys
from pathlib import Path

import engines
from bindings import ROOT, must

CLIENTS = ("confluent-kafka==2.16.2", "nats-py==2.17.0", "paho-mqtt==2.2.0")


def with_clients(command):
    return command, engines.fetched("connector-clients", lambda folder: [sys.executable, "-m", "pip", "install", "--target", folder, *CLIENTS])


def run_test(grapevine, parts, *words):
    command, clients = parts
    env = dict(os.environ, GRAPEVINE_BIN_DIR=str(Path(grapevine).parent), PYTHONPATH=str(clients))
    return " ".join(must(sys.executable, "-B", *words, *command, cwd=ROOT, env=env).split())


def cases(kind):
    return lambda grapevine, parts, _seed, _form: run_test(grapevine, parts, "tests/connectors.py", kind)


def pipeline(grapevine, parts, seed, form):
    return run_test(grapevine, parts, "tests/pipeline.py", str(engines.CHAOS_SECONDS[form]), str(seed))


def pipeline_programs():
    engines.debian("mosquitto mosquitto-clients kcat", "mosquitto", "mosquitto_pub", "kcat")
    return with_clients(engines.kafka_programs())


SCENARIOS = {
    "connector-mqtt": (cases("mqtt"), lambda: with_clients(engines.debian("mosquitto", "mosquitto"))),
    "connector-jetstream": (cases("jetstream"), lambda: with_clients(engines.nats_programs()[:1])),
    "connector-kafka": (cases("kafka"), lambda: with_clients(engines.kafka_programs())),
    "pipeline": (pipeline, pipeline_programs),
}
