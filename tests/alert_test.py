#!/usr/bin/env python3
"""The console of `grapevine up`: alerts reach a command and a URL, and its metrics are valid and have every node."""

import http.server
import json
import os
import signal
import socket
import sys
import threading

import cli_support as cli
from console_support import Console, ask_node

UP = ("up", "--meshes", "1", "--per-mesh", "broker=2,gateway=1", "--json")


class Receiver(http.server.BaseHTTPRequestHandler):
    told = []

    def do_POST(self):
        self.told.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def alerts_are_told(home):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    out = home / "alerts"
    command = f'cat >> {out}; echo >> {out}; [ "$GRAPEVINE_ALERT_KIND" ] || exit 1'
    with cli.Program(home, *UP, "--alert-command", command, "--alert-url", f"http://127.0.0.1:{server.server_port}/") as up:
        nodes = json.loads(up.line(90))["nodes"]
        victim = nodes[-1]

        def told(alerts, event):
            return any((alert["event"], alert["kind"], alert["subject"]) == (event, "node_dead", victim["id"])
                       for alert in alerts)

        def lines():
            return [json.loads(line) for line in out.read_text().splitlines()] if out.exists() else []

        os.kill(victim["pid"], signal.SIGKILL)
        cli.wait_until(lambda: told(lines(), "begins") and told(Receiver.told, "begins"), 60, "the death is told")
        assert cli.run(home, "lab", "restart", victim["name"])[0] == 0
        cli.wait_until(lambda: told(lines(), "ends") and told(Receiver.told, "ends"), 60, "its end is told")
        assert up.end() == 0
    server.shutdown()


def metrics_have_every_node(home):
    with cli.Program(home, *UP, env={"OTEL_METRIC_EXPORT_INTERVAL": "500"}) as up:
        state = json.loads(up.line(90))
        console = Console(state["console"])

        def metrics():
            return console.ask("/metrics")[1].decode()

        def complete(text):
            return all(f'{family}{{mesh="mesh1",type="{node["type"]}",node="{node["name"]}",id="{node["id"]}"' in text
                       for family in ("grapevine_node_up", "mesh_handshakes_total") for node in state["nodes"])

        cli.wait_until(lambda: complete(metrics()), 60, "every node is there, by its own word and by the console's")
        text = metrics()
        families = [line for line in text.splitlines() if line.startswith("# TYPE")]
        assert len(families) == len({line.split()[2] for line in families}), "a family twice"
        assert text.endswith("# EOF\n")
        assert up.end() == 0


def the_health_of_a_node_elsewhere_is_exported_or_unknown(home):
    elsewhere = home / "elsewhere"  # With a registry of its own, as on another machine.
    elsewhere.mkdir(mode=0o700)
    with cli.Program(home, *UP) as up:
        state = json.loads(up.line(90))
        console, here = Console(state["console"]), state["nodes"][0]
        words = ("node", "--mesh", "mesh1", "--type", "far", "--allow-faults", "--data-dir", elsewhere / "node",
                 "--bind", "127.0.0.1:0", "--seed", ask_node(here["data_dir"], {"op": "status"})["ticket"])

        def verdict_has(text):
            cli.wait_until(lambda: text in console.get("/api/world")["verdict"]["text"], 60, f"the verdict has '{text}'")
            return console.get("/api/world")["verdict"]["overall"]

        with cli.Program(elsewhere, *words) as node:
            far = json.loads(node.line(30))
            cli.wait_until(lambda: far["id"] in console.nodes(), 60, "the console knows it")
            assert verdict_has("the health of 1 member is unknown") == "unknown"
            refused = console.get(f"/api/pair?from={far['id']}&to={here['id']}", 503)
            assert f"cannot be asked: {far['name']}: not allowed" in refused["error"]["message"], refused
            assert node.end() == 0
        exports = {"OTEL_EXPORTER_OTLP_ENDPOINT": console.url, "OTEL_METRIC_EXPORT_INTERVAL": "200"}
        with cli.Program(elsewhere, *words, env=exports) as node, socket.socket(socket.AF_UNIX) as lease:
            node.line(30)
            lease.connect(str(elsewhere / "node" / "control.sock"))
            lease.sendall(b'{"op":"fault","delay_ms":1}\n')
            assert verdict_has(f"{far['name']}: reports fault_injected") == "warning"
            assert 'grapevine_alert{kind="fault_injected",severity="warning",mesh="mesh1",type="far"' in console.ask("/metrics")[1].decode()
            lease.close()
            verdict_has("all is well")
        assert up.end() == 0


if __name__ == "__main__":
    sys.exit(cli.main([alerts_are_told, metrics_have_every_node, the_health_of_a_node_elsewhere_is_exported_or_unknown]))
