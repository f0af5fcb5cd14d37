#!/usr/bin/env python3
"""One console passes the telemetry of six hosts behind NATs (nat_hosts.py) on to a real OpenTelemetry Collector, and gives a real
Prometheus the metrics of all. Both listen on the hub's loopback.

`scripts/interop whole-mesh` runs this, and names the programs in OTEL_COLLECTOR and PROMETHEUS_DIR."""

import collections
import json
import os
import subprocess
import sys

import cli_support as cli
from nat_hosts import SECONDS, SixHosts

COLLECTOR = "127.0.0.1:4318"
QUIET = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}


def nodes_by_request(path):
    """For each trace of a request, the nodes that have spans in it."""
    found, requests = collections.defaultdict(set), set()
    for line in path.read_text().split("\n")[:-1] if path.exists() else []:
        for resource in json.loads(line)["resourceSpans"]:
            (node,) = (one["value"]["stringValue"] for one in resource["resource"]["attributes"] if one["key"] == "service.instance.id")
            for span in (span for scope in resource["scopeSpans"] for span in scope["spans"]):
                found[span["traceId"]].add(node)
                requests |= {span["traceId"]} if span["name"] == "mesh.deliver" else set()
    return [found[trace] for trace in requests]


def one_trace_and_the_metrics_of_all(home):
    (home / "collector.yaml").write_text(json.dumps({
        "receivers": {"otlp": {"protocols": {"http": {"endpoint": COLLECTOR}}}},
        "exporters": {f"file/{signal}": {"path": str(home / signal), "flush_interval": "100ms"} for signal in ("traces", "logs", "metrics")},
        "service": {"pipelines": {signal: {"receivers": ["otlp"], "exporters": [f"file/{signal}"]} for signal in ("traces", "logs", "metrics")}}}))
    (home / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "1s"}, "scrape_configs": [{"job_name": "grapevine", "static_configs": [{"targets": ["127.0.0.1:19090"]}]}]}))
    programs = os.environ["PROMETHEUS_DIR"]
    with SixHosts() as hosts:
        hub = hosts.vps.host
        hub.popen([os.environ["OTEL_COLLECTOR"], "--config", f"file:{home}/collector.yaml"], **QUIET)
        hub.popen([f"{programs}/prometheus", f"--config.file={home}/prometheus.yml", f"--storage.tsdb.path={home}/tsdb",
                   "--web.listen-address=127.0.0.1:9090"], **QUIET)
        hosts.start_console("--otlp-endpoint", f"http://{COLLECTOR}")
        hosts.laptop.say("request", hosts.db.name, "hello")
        cli.wait_until(lambda: any({hosts.laptop.id, hosts.db.id} <= nodes for nodes in nodes_by_request(home / "traces")), SECONDS, "both ends are in one trace")

        def has_all(metric):
            shown = hub.run([f"{programs}/promtool", "query", "instant", "http://127.0.0.1:9090", metric], capture_output=True, text=True).stdout
            return all(member.id in shown or member.name in shown for member in hosts.all)
        for metric in ("grapevine_node_up == 1", '{__name__=~"mesh_.*"}'):
            cli.wait_until(lambda metric=metric: has_all(metric), SECONDS, f"Prometheus has {metric} of all six", look_ms=500)
        cli.wait_until(lambda: all(member.id in (home / "metrics").read_text() for member in hosts.all), SECONDS, "the collector has the metrics of all")


if __name__ == "__main__":
    sys.exit(cli.main([one_trace_and_the_metrics_of_all]))
