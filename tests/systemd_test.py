#!/usr/bin/env python3
"""The unit files under a real systemd: ready, watched, locked up, stopped, and the same node afterwards."""

import json
import sys

import cli_support as cli
import systemd_support
from join_support import LOOPBACK, Hosts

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


def init_leaves_a_service_that_its_group_can_use(home):
    with systemd_support.Systemd(home) as system:
        program = "env", "-i", "HOME=/root", "/run/programs/grapevine"
        code, out, err = system.run(*program, "init", "home", "--bind", "127.0.0.1:0")
        assert code == 0 and "runs as the service" in out, (out, err)
        assert system.run("test", "-L", "/etc/systemd/system/multi-user.target.wants/grapevine@default.service")[0] == 0
        assert out.split()[0] in system.run(*program, "members")[1]

        def as_anna(groups, *words):
            return system.run("setpriv", "--reuid=61000", "--regid=61000", groups, "env", "-i", "HOME=/run/anna", program[-1], *words)
        system.run("install", "-d", "-o", "61000", "/run/anna")
        code, _, err = as_anna("--clear-groups", "status")
        assert code == 5 and "usermod -aG grapevine" in err, (code, err)
        assert as_anna("--groups=61999", "invite")[1].startswith("gvinvite")
        assert as_anna("--groups=61999", "health")[0] == 0
        assert as_anna("--groups=61999", "backup", "--data-dir", "/var/lib/grapevine/default", "/run/anna/key")[0] == 5


def join_leaves_a_service_also_if_it_fails_later(home):
    with systemd_support.Systemd(home) as system, Hosts(home) as hosts:
        hub, program = hosts.init(), ("env", "-i", "HOME=/root", "/run/programs/grapevine")
        for kind in ("guest", "admin"):
            code, out, err = system.run(*program, "join", hub.say("invite", "--type", kind), *LOOPBACK)
            assert code == 0 and out.startswith(f"home.{kind}."), (out, err)
        withdrawn = hub.ask("invite")
        hub.say("invites", "--withdraw", withdrawn["id"])
        assert system.run(*program, "join", withdrawn["token"])[0] == 14
        cli.wait_until(lambda: hub.run("request", "home.admin", "hello")[0] == 0, 30, "the service runs again")


def a_service_joins_by_its_settings(home):
    with systemd_support.Systemd(home) as system, Hosts(home) as hosts:
        hub = hosts.init()
        (system.settings / "default.env").write_text(f"MESH_TOKEN={hub.say('invite')}\nMESH_BIND_ADDR=127.0.0.1:0\n")
        for _ in range(2):
            assert system.ctl("restart", "grapevine@default")[0] == 0
            cli.wait_until(lambda: hub.run("request", "home.node", "hello")[0] == 0, 30, "it answers")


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
    sys.exit(cli.main([nodes_are_services, init_leaves_a_service_that_its_group_can_use, join_leaves_a_service_also_if_it_fails_later,
                       a_service_joins_by_its_settings, the_console_sees_them, one_that_hangs_is_started_again,
                       a_wrong_setting_is_not_tried_for_ever]))
