#!/usr/bin/env python3
"""Operations on other nodes, and the grants to observe and to manage, with real processes."""

import json
import signal
import socket
import sys

import cli_support as cli
import forward_support as forward
from console_support import Console
from join_support import LOOPBACK, Hosts, meet

DENIED = 5


def named(hosts, hub, name, *grants, kind="node", words=()):
    return hosts.join(hub, kind, *words, grants=("--name", name, *grants))


class Line:
    """A connection to the control socket of `host`, which leads on to `node`. `first` is the answer to that."""

    def __init__(self, host, node, deadline_ms=3000):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(20 * cli.SLOW)
        self.socket.connect(str(host.data_dir / "control.sock"))
        self.lines = self.socket.makefile()
        self.first = node and self.ask({"op": "connect", "node": node.name, "deadline_ms": round(deadline_ms * cli.SLOW)})

    def ask(self, request):
        self.socket.sendall(json.dumps(request).encode() + b"\n")
        return self.next()

    def next(self):
        try:
            return json.loads(self.lines.readline() or "null")
        except ConnectionResetError:
            return None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.lines.close()
        self.socket.close()


def sample(argument):
    return 1 if "number" in argument["rule"] else "rewind" if "rewind" in argument["rule"] else "x"


def requests(host):
    """Each operation of the table, with a request that has its required arguments."""
    for operation in host.ask("call")["operations"]:
        required = [one for one in operation["arguments"] if one["rule"].endswith("required")]
        yield operation, {"op": operation["name"], **{one["name"]: sample(one) for one in required}}


def is_denied(answer):
    return not answer["ok"] and answer["error"]["code"] == "denied" and answer["error"]["message"].startswith("not allowed")


def audit(host):
    path = host.data_dir / "audit.log"
    return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


def calls(host):
    return [line for line in audit(host) if line["what"] == "call"]


def peered(hosts, *grants):
    home, office = (hosts.init(mesh, "--type", "gateway", "--name", mesh + "-hub") for mesh in ("home", "office"))
    home.say("peer", office.say("peers", "--card"), "--visit", "*")
    office.say("peer", home.say("peers", "--card"), "--visit", "*", *grants)
    cli.wait_until(lambda: home.run("request", office.name, "hello")[0] == 0, 30, "the meshes reach each other")
    return home, office


def every_command_asks_another_host(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", "--name", "vps")
        nas, pi = named(hosts, hub, "nas"), named(hosts, hub, "pi")
        meet(nas, pi)
        for name in ("nas", "home.nas", nas.name, nas.id, nas.id[:8]):
            assert hub.ask("status", "--node", name)["pid"] == nas.program.proc.pid, name
        for words in (["status"], ["health"], ["ls"], ["debug", "netcheck"], ["debug", "ledger"], ["why", "pi"]):
            assert nas.name in hub.say(*words, "--node", "nas"), words
        assert hub.ask("topics", "--node", "nas")["node"] == nas.name
        assert hub.say("debug", "connections", "--node", "nas") == "no connection is open"
        both = hub.say("why", "nas", "pi")
        assert f"as {nas.name} tells it" in both and f"as {pi.name} tells it" in both, both
        with cli.Program(hub.home, "logs", "nas", "--follow", "--lines", "0") as log:
            cli.wait_until(lambda: hub.ask("status", "nas")["control"]["watchers"] == 1, 10, "the log is followed")
            nas.say("expose", "pg", "5432")
            assert "nobody may use it" in log.line(10)
        assert "nobody may use it" in hub.say("logs", "nas")
        code, _, err = hub.run("status", "nsa")
        assert code == 4 and "nsa" in err, err
        code, _, err = hub.run("debug", "log-level", "debug", "--node", "node")
        assert code == 2 and "matches 2 nodes" in err, err
        with Line(hub, nas) as line:
            assert line.first["id"] == nas.id and "unknown op 'fly'" in line.ask({"op": "fly"})["error"]["message"]
        for wrong in ({"node": "nsa"}, {"node": "home.node"}, {"node": "nas", "deadline_ms": -1}):
            with Line(hub, None) as line:
                line.socket.sendall(json.dumps({"op": "connect", **wrong}).encode() + b'\n{"op":"stop"}\n')
                assert not line.next()["ok"] and line.next() is None, "what follows a failed connect does not run here"
        cli.wait_until(lambda: hub.ask("status")["counters"]["management.live"] == 0, 10, "no stream is left")


def a_table_names_those_that_do_not_answer(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", "--name", "vps")
        nas, pi, gone = (named(hosts, hub, name) for name in ("nas", "pi", "gone"))
        table = hub.say("status", "node")
        assert all(host.name in table for host in (nas, pi, gone)) and hub.name not in table, table
        assert "4 of 4 nodes are healthy" in hub.say("health", "--all")
        for words in (["debug", "netcheck"], ["debug", "ledger"], ["why", "nas"], ["logs"], ["call", "rules"]):
            assert pi.name in hub.say(*words, "--all"), words
        gone.program.end()
        pi.program.proc.send_signal(signal.SIGSTOP)
        code, out, _ = hub.run("status", "--all", "--timeout", "2s")
        answered, _, silent = out.partition("no answer from:")
        assert code == 1 and nas.name in answered and hub.name in answered and pi.name in silent and gone.name in silent, out
        pi.program.proc.send_signal(signal.SIGCONT)


def each_operation_needs_its_grant(home):
    with Hosts(home) as hosts:
        hub, office = peered(hosts)
        nas, plain = named(hosts, hub, "nas"), named(hosts, hub, "plain")
        watcher, admin, former = (named(hosts, hub, *one) for one in (("watcher", "--observe"), ("admin", "--manage"), ("former", "--manage")))
        meet(nas, plain, watcher, admin, former)
        with Line(former, nas) as line:
            assert line.ask({"op": "watch"})["ok"]
            hub.say("remove", "former")
            while line.next() is not None:
                pass
        cli.wait_until(lambda: nas.members()[former.id]["state"] == "removed", 10, "the removal is known")
        for operation, request in requests(hub):
            for stranger in (plain, office, former):
                with Line(stranger, nas, 200 if stranger is former else 3000) as line:
                    assert not line.first["ok"] and (stranger is former or is_denied(line.first)), (request, line.first)
            for caller, allowed in ((watcher, ["reads"]), (admin, ["reads", "changes"])):
                with Line(caller, nas) as line:
                    assert is_denied(line.ask(request)) == (operation["access"] not in allowed), (caller.name, request)
                for argument in (one for one in operation["arguments"] if one["is_local"]):
                    with Line(caller, nas) as line:
                        assert is_denied(line.ask({**request, argument["name"]: sample(argument)})), argument
        assert {line["from"] for line in calls(nas)} == {f"{admin.name} (admin)"}, calls(nas)


def an_owner_manages_from_her_laptop(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        laptop = named(hosts, hub, "anna", "--manage", kind="laptop")
        nas = hosts.join(laptop, "nas", "--remote-rules", grants=("--name", "nas"))
        pi = named(hosts, laptop, "pi")
        assert "used up" in laptop.say("invites")
        backend = forward.Backend()
        laptop.say("expose", "pg", backend.address, "--allow", "anna", "--node", "nas")
        assert "pg" in nas.say("expose")
        (change,) = calls(nas)
        assert change["from"] == f"{laptop.name} (anna)" and change["detail"]["asker_id"] == laptop.id and backend.address in str(change), change
        for words, why in ((["pg", "5432", "--node", "pi"], "--remote-rules"), (["docker", "/run/docker.sock", "--node", "nas"], "Unix socket")):
            code, _, err = laptop.run("expose", *words)
            assert code == DENIED and why in err, err
        assert laptop.say("expose", "--node", "pi") == "nothing is exposed"
        assert pi.run("invite")[0] == DENIED
        laptop.say("remove", "pi")
        assert [line["from"] for line in calls(hub) if line["detail"]["op"] == "remove"] == [f"{laptop.name} (anna)"]
        nas.say("expose", "docker", "/run/docker.sock", "--allow", "nas")
        assert laptop.run("expose", "docker", "--allow", "anna", "--node", "nas")[0] == DENIED
        assert laptop.run("expose", "ssh", "22", "--node", "")[0] == 2
        assert laptop.run("invite", "--hub", "--authority", hub.data_dir / "home.authority")[0] == DENIED
        assert "authority_secret" not in str(calls(hub)), "the key has not left the laptop"
        hub.say("invite", "--hub", "--authority", hub.data_dir / "home.authority")
        assert calls(hub)[-1]["detail"]["arguments"]["authority_secret"] == "(secret)" and calls(hub)[-1]["from"].startswith("local user")


def the_tokens_of_a_former_manager_are_withdrawn(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        anna, bob, limited = named(hosts, hub, "anna", "--manage"), named(hosts, hub, "bob", "--manage"), named(hosts, hub, "limited")
        limited.say("mesh", "delegate", "--authority", hub.data_dir / "home.authority", "--types", "node")
        cli.wait_until(lambda: len(anna.ask("call", "admission")["present_issuers"]) == 2, 10, "there are two issuers")
        tokens = [manager.say("invite", "--manage") for manager in (anna, bob)]
        limited.say("invite")
        assert [row["state"] for row in anna.ask("invites")["invites"]].count("open") == 3
        hub.say("set", "anna", "--observe")
        hub.say("remove", "bob")
        for token in tokens:
            code, _, err = hosts.new().run("join", token, *LOOPBACK)
            assert code != 0 and "withdrawn" in err, err


def a_grant_is_given_and_taken_away(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        nas, laptop = named(hosts, hub, "nas"), named(hosts, hub, "anna")
        meet(nas, laptop)
        code, _, err = laptop.run("status", "nas")
        assert code == DENIED and "grapevine set anna --observe" in err, err
        hub.say("set", "anna", "--observe")
        cli.wait_until(lambda: laptop.run("status", "nas")[0] == 0, 10, "it may observe")
        with Line(laptop, nas) as line:
            assert line.ask({"op": "logs", "follow": True})["ok"]
            hub.say("set", "anna", "--no-control")
            while line.next() is not None:
                pass
        cli.wait_until(lambda: laptop.run("status", "nas")[0] == DENIED, 20, "it is refused again")


def a_peering_limits_a_visitors_grant(home):
    with Hosts(home) as hosts:
        hub, office = peered(hosts, "--observe")
        db, guest = named(hosts, office, "db"), named(hosts, hub, "guest")
        cli.wait_until(lambda: hub.run("status", "office.db")[0] == 0, 20, "the visitor may observe")
        assert db.name in hub.say("status", "office")
        assert hub.run("debug", "log-level", "debug", "--node", "office.db")[0] == DENIED, "a visitor does not manage"
        gone = named(hosts, office, "gone")
        gone.program.end()
        cli.wait_until(lambda: "is away" in hub.run("health", "office")[1], 20, "a member that is away is named")
        assert guest.run("status", "office.db")[0] == DENIED, "it may not observe at home"
        office.say("peer", hub.say("peers", "--card"), "--visit", "*")
        cli.wait_until(lambda: hub.run("status", "office.db")[0] == DENIED, 20, "the peering has changed")


def an_open_mesh_has_only_named_observers(home):
    with Hosts(home) as hosts:
        def node(*words):
            host = hosts.new()
            return host.start("node", "--mesh", "lab", "--type", "box", "--data-dir", host.data_dir, *LOOPBACK, *words)
        first = node()
        seed = first.ask("status")["ticket"]
        watched, other = node("--seed", seed, "--observers", first.id), node("--seed", seed)
        meet(first, watched, other)
        first.say("status", watched.name)
        assert first.run("debug", "log-level", "debug", "--node", watched.name)[0] == DENIED
        assert other.run("status", watched.name)[0] == DENIED
        code, _, err = first.run("status", other.name)
        assert code == DENIED and f"--observers {first.id}" in err, err


def start_console(hosts, host):
    program = hosts.enter_context(cli.Program(host.home, "console", "--json", "--listen", "127.0.0.1:0"))
    return program, Console(program.event("ready", 30)["link"])


def alerts(console):
    return {(alert["kind"], alert["node"]) for alert in console.get("/api/world")["alerts"]}


def is_well(console):
    return console.get("/api/world")["verdict"]["overall"] == "well"


def a_server_is_expected_and_a_laptop_is_not(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        nas, laptop, phone = named(hosts, hub, "nas"), named(hosts, hub, "anna", kind="laptop"), named(hosts, hub, "bob", kind="phone")
        program, console = start_console(hosts, hub)
        cli.wait_until(lambda: is_well(console) and len(console.nodes()) == 4, 20, "all is well")
        assert console.nodes()[nas.id]["host"] == "nas" and console.get(f"/api/nodes/{nas.id}")["status"]["pid"] == nas.program.proc.pid
        cli.wait_until(lambda: nas.id in console.ask("/metrics")[1].decode() and console.get("/api/traces?limit=50")["traces"], 20, "telemetry comes")
        laptop.program.proc.kill()
        phone.program.end()
        cli.wait_until(lambda: {console.nodes()[host.id]["state"] for host in (laptop, phone)} == {"dead", "away"}, 30, "both are gone")
        assert not {node for _, node in alerts(console)} & {laptop.id, phone.id}, alerts(console)
        nas.program.end()
        cli.wait_until(lambda: ("node_dead", nas.id) in alerts(console), 10, "a server that was shut down is an alert")
        program.end()
        _, console = start_console(hosts, hub)
        cli.wait_until(lambda: ("node_dead", nas.id) in alerts(console), 20, "also for a console that starts later")
        assert console.nodes()[laptop.id]["host"] == "anna"
        hub.say("remove", "nas")
        cli.wait_until(lambda: ("node_dead", nas.id) not in alerts(console), 20, "a removed server is not expected")


def a_console_that_stops_reading_slows_no_node(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        nas = named(hosts, hub, "nas")
        program, console = start_console(hosts, hub)
        cli.wait_until(lambda: is_well(console) and len(console.nodes()) == 2, 20, "all is well")
        program.proc.send_signal(signal.SIGSTOP)
        with Line(hub, nas) as line:
            before = nas.ask("status")["control"]["requests"]
            line.socket.sendall(b'{"op":"status"}\n' * 3000)
            load = nas.ask("call", "produce", "name=" + hub.name, f"rate={1000 / cli.SLOW:.0f}",
                           f"duration_ms={3000 * cli.SLOW:.0f}", "report_ms=0")
            assert load["ended"]["acknowledged"] == 3000, load
            assert nas.ask("status")["control"]["requests"] - before < 1500, "it makes no answers that nobody takes"
            assert all(line.next()["id"] == nas.id for _ in range(3000))
        program.proc.send_signal(signal.SIGCONT)
        cli.wait_until(lambda: console.nodes()[nas.id]["health_known"], 60, "the console goes on")


def a_console_without_the_grant_says_so(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        _, console = start_console(hosts, named(hosts, hub, "pi"))
        cli.wait_until(lambda: "grapevine set pi --observe" in console.get("/api/world")["verdict"]["text"], 20, "it says what to type")
        assert console.get("/api/world")["verdict"]["overall"] == "unknown"


if __name__ == "__main__":
    sys.exit(cli.main([every_command_asks_another_host, a_table_names_those_that_do_not_answer, each_operation_needs_its_grant,
                       an_owner_manages_from_her_laptop, the_tokens_of_a_former_manager_are_withdrawn, a_grant_is_given_and_taken_away, a_peering_limits_a_visitors_grant,
                       an_open_mesh_has_only_named_observers, a_server_is_expected_and_a_laptop_is_not,
                       a_console_that_stops_reading_slows_no_node, a_console_without_the_grant_says_so]))
