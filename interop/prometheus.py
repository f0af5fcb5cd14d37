"""The alerting rules and the dashboard against a real Prometheus. The cases are those of tests/monitoring.py and tests/nat_monitoring.py."""

import os
import sys
from pathlib import Path

import engines
import peers
from bindings import ROOT, must


def programs():
    """Debian's package is only unpacked, because installing it starts a server."""
    unpack = ["sh", "-c", "apt-get download prometheus && dpkg -x prometheus_*.deb ."]
    return engines.fetched("prometheus", lambda _: unpack) / "usr/bin"


def run(grapevine, folder, _seed, _form):
    env = dict(os.environ, GRAPEVINE_BIN_DIR=str(Path(grapevine).parent), PROMETHEUS_DIR=str(folder))
    return " ".join(must(sys.executable, "-B", "tests/monitoring.py", cwd=ROOT, env=env).split())


def programs_and_collector():
    return programs(), peers.otel_collector()


def run_whole_mesh(grapevine, both, _seed, _form):
    env = dict(os.environ, GRAPEVINE_BIN_DIR=str(Path(grapevine).parent), PROMETHEUS_DIR=str(both[0]), OTEL_COLLECTOR=str(both[1]))
    return " ".join(must(sys.executable, "-B", "tests/nat_monitoring.py", cwd=ROOT, env=env).split())
