#!/usr/bin/env python3
"""The alerting rules and the dashboard of packaging/monitoring, with promtool and a real Prometheus.

`scripts/interop prometheus` runs this, and names the folder of both programs in PROMETHEUS_DIR.
"""

import json
import os
import signal
import subprocess
import sys
import urllib.parse
import urllib.request
from pathlib import Path

import cli_support as cli
import forward_support

MONITORING = Path(__file__).resolve().parent.parent / "packaging/monitoring"
PROGRAMS = Path(os.environ["PROMETHEUS_DIR"])


def promtool_accepts_the_rules(_home):
    for verb, file in (("check", "alerts.yml"), ("test", "alerts_test.yml")):
        done = subprocess.run([PROGRAMS / "promtool", verb, "rules", MONITORING / file], capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr


def a_death_is_the_one_alert_and_each_panel_has_data(home):
    words = "up", "--meshes", "1", "--per-mesh", "broker=2,gateway=1", "--json"
    with cli.Program(home, *words) as up:
        state = json.loads(up.line(90))
        console, address = urllib.parse.urlsplit(state["console"]).netloc, forward_support.free_address()
        (home / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": [str(MONITORING / "alerts.yml")],
            "scrape_configs": [{"job_name": "grapevine", "static_configs": [{"targets": [console]}]}]}))

        def query(expression):
            url = f"http://{address}/api/v1/query?" + urllib.parse.urlencode({"query": expression})
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=10) as answer:
                    return json.load(answer)["data"]["result"]
            except OSError:
                return None

        def alerts():
            return {(row["metric"]["alertname"], row["metric"].get("node")) for row in query("ALERTS")}

        with cli.Program(home, f"--config.file={home}/prometheus.yml", f"--storage.tsdb.path={home}/tsdb",
                         f"--web.listen-address={address}", program=PROGRAMS / "prometheus"):
            cli.wait_until(lambda: query("grapevine_node_up"), 60, "Prometheus has scraped the console")
            for name in ("mesh1.broker", "mesh1.nobody"):  # So that a message has ended in each way, and one was refused.
                cli.run(home, "request", name, "hello", "--node", "mesh1.gateway")
            cli.wait_until(lambda: not alerts(), 30, "a healthy mesh has no alert")
            victim = state["nodes"][-1]
            os.kill(victim["pid"], signal.SIGKILL)
            cli.wait_until(lambda: alerts() == {("GrapevineNodeDead", victim["name"])}, 30, "the death is the one alert")
            for panel in json.loads((MONITORING / "dashboard.json").read_text())["panels"]:
                expression = panel["targets"][0]["expr"].replace("$mesh", ".+").replace("$__rate_interval", "1m")
                cli.wait_until(lambda: query(expression), 90, f"the panel '{panel['title']}' has data", look_ms=500)


if __name__ == "__main__":
    sys.exit(cli.main([promtool_accepts_the_rules, a_death_is_the_one_alert_and_each_panel_has_data]))
