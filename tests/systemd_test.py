#!/usr/bin/env python3
"""The unit files under a real systemd: ready, watched, locked up, stopped, and the same node afterwards."""

import json
import sys

import cli_support as cli
import systemd_support

NODE = "MESH_ID=m1\nMESH_NODE_TYPE=broker\nMESH_BIND_ADDR=127.0.0.1:0\n"


def as_user(system, unit, *words):
    """A command as the services' user, who sees all nodes of them."""
    pid = system.show(unit, "MainPID")["MainPID"]
    ids = system.run("stat", "-c", "%u:%g", f"/proc/{pid}")[1].strip().split(":")
    assert ids[0] != "0", "it runs as root"
    return system.run("setpriv", "--reuid", ids[0], "--regid", ids[1], "--clear-groups", "env", "XDG_RUNTIME_DIR=/run",
                      "/run/programs/grapevine", *words)


def started(system, unit):
    code, out, err = system.ctl("start", unit)
    assert code == 0, (out, err, system.ctl("status", unit)[1])
    return system.show(unit, "ActiveState", "MainPID", "Result")


def nodes_are_services(home):
    with systemd_support.Systemd(home) as system:
        (system.settings / "a.env").write_text(NODE)
        assert started(system, "grapevine@a")["ActiveState"] == "active"
        code, out, err = system.run("/run/programs/grapevine", "status", "--json", "--data-dir", "/var/lib/grapevine/a")
        assert code == 0, err
        first = json.loads(out)
        (system.settings / "b.env").write_text(NODE + f"MESH_SEED_NODES={first['ticket']}\n")
        started(system, "grapevine@b")

        def listed():
            code, out, _ = as_user(system, "grapevine@a", "ls", "--json")
            return {row["id"] for row in json.loads(out)["nodes"]} if code == 0 else set()

        cli.wait_until(lambda: len(listed()) == 2, 20, "both nodes are listed")
        assert system.ctl("stop", "grapevine@a")[0] == 0
        assert system.show("grapevine@a", "Result")["Result"] == "success"
        started(system, "grapevine@a")
        cli.wait_until(lambda: first["id"] in listed(), 20, "the same node is back")


def the_node_of_init_is_the_default_service(home):
    with systemd_support.Systemd(home) as system:
        as_root = "env", "-i", "HOME=/root", "XDG_RUNTIME_DIR=/run/programs-root", "/run/programs/grapevine"
        system.run("mkdir", "-m", "700", "/run/programs-root")
        # It is ended as soon as it has printed its line.
        code, out, err = system.run("bash", "-c", 'coproc "$@"; pid=$COPROC_PID; read -r line <&"${COPROC[0]}"; echo "$line"; kill $pid; wait $pid',
                                    "bash", *as_root, "init", "home", "--bind", "127.0.0.1:0")
        assert code == 0, err
        started(system, "grapevine@default")
        code, listed, err = system.run(*as_root, "members")
        assert code == 0 and json.loads(out)["name"] in listed, (listed, err)
        assert system.run(*as_root, "invite")[1].startswith("gvinvite")
        assert system.run(*as_root, "health")[0] == 0


def the_console_sees_them(home):
    with systemd_support.Systemd(home) as system:
        (system.settings / "a.env").write_text(NODE)
        started(system, "grapevine@a")
        (system.settings / "console.env").write_text("GRAPEVINE_CONSOLE_OPTIONS=--listen 127.0.0.1:0 --json\n")
        started(system, "grapevine-console")
        cli.wait_until(lambda: "m1.broker" in as_user(system, "grapevine@a", "ls")[1], 10, "ls")
        record = []

        def found():
            code, out, _ = system.run("sh", "-c", "cat /run/grapevine/collectors/*.json")
            record[:] = [json.loads(out)] if code == 0 else []
            return record

        cli.wait_until(found, 20, "the console listens")
        read = f"import urllib.request as r; print(r.urlopen({record[0]['url'] + '/metrics'!r}).read().decode())"
        cli.wait_until(lambda: 'grapevine_node_up{mesh="m1"' in system.run("python3", "-c", read)[1], 20,
                       "its metrics have the node")


def one_that_hangs_is_started_again(home):
    with systemd_support.Systemd(home, "WatchdogSec=2\nRestartSec=100ms") as system:
        (system.settings / "a.env").write_text(NODE)
        pid = started(system, "grapevine@a")["MainPID"]
        system.run("kill", "-STOP", pid)
        cli.wait_until(lambda: system.show("grapevine@a", "ActiveState", "MainPID") not in
                       ({"ActiveState": "active", "MainPID": pid},), 30, "the watchdog notices")
        cli.wait_until(lambda: system.show("grapevine@a", "ActiveState")["ActiveState"] == "active", 30, "it is back")
        assert system.show("grapevine@a", "MainPID")["MainPID"] != pid


def a_wrong_setting_is_not_tried_for_ever(home):
    with systemd_support.Systemd(home) as system:
        (system.settings / "a.env").write_text(NODE + "MESH_STALENESS_MS=soon\n")
        assert system.ctl("start", "grapevine@a")[0] != 0
        shown = system.show("grapevine@a", "ActiveState", "ExecMainStatus", "NRestarts")
        assert shown == {"ActiveState": "failed", "ExecMainStatus": "2", "NRestarts": "0"}, shown
        assert "'soon' is not a time" in (home / "log").read_text()


if __name__ == "__main__":
    if not systemd_support.usable():
        print("skipped: needs root, systemd and namespaces of its own")
        sys.exit(77)
    sys.exit(cli.main([nodes_are_services, the_node_of_init_is_the_default_service, the_console_sees_them, one_that_hangs_is_started_again,
                       a_wrong_setting_is_not_tried_for_ever]))
