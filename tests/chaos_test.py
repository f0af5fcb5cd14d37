#!/usr/bin/env python3
"""`grapevine chaos` on real nodes: who notices, what it says when nothing can be done, and that nothing stays hurt."""

import json
import os
import signal
import sys

import cli_support as cli
from console_support import ask_node, converged
from supervisor_test import Up

NODES = "broker=3,gateway=1"


class Hurt(Up):
    """A mesh of four that allows faults."""

    def __init__(self, home, *words, per_mesh=NODES):
        super().__init__(home, "--allow-faults", *words, per_mesh=per_mesh)

    def chaos(self, *words, code=0):
        got, out, err = cli.run(self.home, "chaos", *words, "--json", "--up", self.run_dir, seconds=240)
        assert got == code, (words, got, out, err)
        return json.loads(out) if out else err


def relays_of(node):
    rows = ask_node(node["data_dir"], {"op": "ls"})["nodes"]
    return sum("://" in addr for row in rows if row["id"] == node["id"] for addr in row["addrs"])


def survivors_notice(home):
    with Hurt(home) as up:
        # The other address of a node is seen by its neighbours, who need not be all the others.
        for primitive, observers in (("kill-node", {3}), ("wedge-node", {3}), ("restart-node", {3}),
                                     ("partition-pair", {2}), ("slow-link", {2}), ("nat-shift", {1, 2, 3})):
            result = up.chaos("run", primitive)
            assert result["verdict"] == "passed", result
            assert len(result["noticed"]) in observers, result
            assert all(one["after_ms"] is not None for one in result["noticed"]), result
            assert result["healed_after_ms"] is not None, result
        assert len(up.ready("mesh1", "broker")) == 3


def clients_leave_a_relay_that_fails(home):
    with Hurt(home, "--relays", per_mesh="broker=2,gateway=2") as up:
        for primitive in ("relay-killed", "relay-drops"):
            cli.wait_until(lambda: all(relays_of(node) == 2 for node in up.ready("mesh1", "broker")), 60, "two relays each")
            result = up.chaos("run", primitive)
            observers = {noticed["observer"] for noticed in result["noticed"]}  # Also gateways whose home it is.
            assert result["verdict"] == "passed", result
            assert observers >= {node["name"] for node in up.ready("mesh1", "broker")}, result


def the_console_neither_fails_a_trial_nor_is_misled(home):
    """Its node compares no clocks. And a node whose disk is full still runs, and is found."""
    with cli.Program(home, "up", "--json", "--meshes", "1", "--per-mesh", NODES, "--allow-faults") as up:
        state, console = converged(up)
        cli.wait_until(lambda: (console.own() or {}).get("state") == "member", 30, "its own node")
        code, out, err = cli.run(home, "chaos", "run", "clock-skew", seconds=120)
        assert code == 0, (out, err)
        victim = state["nodes"][0]
        with cli.Program(home, "chaos", "run", "disk-full", victim["name"], "--events") as command:
            command.event("noticed", 120)
            assert console.nodes()[victim["id"]]["process"] == "ready"
            assert cli.run(home, "status", "--node", victim["name"])[0] == 0
        assert up.end() == 0


def events_come_as_they_happen(home):
    with Hurt(home) as up:
        victim = up.ready("mesh1", "broker")[0]["name"]
        code, out, err = cli.run(home, "chaos", "run", "kill-node", victim, "--events", "--up", up.run_dir, seconds=60)
        events = [json.loads(line) for line in out.splitlines()]
        assert code == 0 and not err, (code, out, err)
        assert [event["event"] for event in events] == [
            "begun", "applied", "noticed", "noticed", "noticed", "reverted", "healed", "judged", "ended"], events
        assert events[1]["targets"] == [victim] and events[1]["faults"] == [f"kill-node {victim}"], events[1]
        assert all(event["subject"] == victim for event in events[2:5]), events
        assert all(one["at"] <= next["at"] for one, next in zip(events, events[1:])), events
        assert events[-1]["passed"] == 1, events[-1]


def nobody_notices_what_was_not_done(home):
    with Hurt(home) as up:
        result = up.chaos("run", "kill-node", "--control")
        assert result["verdict"] == "passed" and all(one["after_ms"] is None for one in result["noticed"]), result


def what_cannot_be_done_is_said_in_a_line(home):
    with Hurt(home) as up:
        name = up.ready("mesh1", "broker")[0]["name"]
        for words, code, part in ((("run", "kill-nod"), 2, "did you mean kill-node?"),
                                  (("run", "slow-link", "delay=1h"), 2, "delay"),
                                  (("run", "kill-node", "mesh1.broker.000000"), 3, "mesh1.broker.000000"),
                                  (("run", "partition-pair", name), 2, "partition-pair"),
                                  (("run", "clock-skew"), 3, "record traces"),
                                  (("soak", "--report", home / "none" / "x"), 2, "its folder does not exist"),
                                  (("soak", "--report", "/proc/x"), 2, "cannot be written"),
                                  (("soak", "--spare", "nobody"), 4, "--spare: no node 'nobody'"),
                                  (("soak", "--while", "delivery=many"), 2, "delivery=N/s")):
            got, out, err = cli.run(home, "chaos", *words, "--up", up.run_dir)
            assert got == code and part in out + err, (words, got, out, err)
            assert err.count("\n") <= 1, err


def nodes_that_do_not_allow_it_are_left_alone(home):
    with Up(home, per_mesh=NODES) as up:
        code, out, err = cli.run(home, "chaos", "run", "kill-node", "--up", up.run_dir)
        assert code == 5 and "--allow-faults" in err, (code, out, err)


def a_command_that_is_killed_leaves_nothing_behind(home):
    with Hurt(home) as up:
        victim = up.ready("mesh1", "broker")[0]["name"]
        with cli.Program(home, "chaos", "run", "wedge-node", victim, "--up", up.run_dir) as command:
            cli.wait_until(lambda: up.node(victim)["state"] == "wedged", 60, "it is wedged")
            got, out, err = cli.run(home, "chaos", "run", "kill-node", "--up", up.run_dir)
            assert got == 1 and "another grapevine chaos" in err, (got, out, err)
            command.end(signal.SIGKILL)
        cli.wait_until(lambda: up.node(victim)["state"] == "ready", 30, "it goes on")
        gateway = up.ready("mesh1", "gateway")[0]
        up.until_seen_by(gateway, [node["name"] for node in up.first])


def what_ends_meanwhile_fails_the_trial(home):
    with Hurt(home) as up:
        victim = up.ready("mesh1", "broker")[0]
        with cli.Program(home, "chaos", "run", "kill-node", victim["name"], "--control", "--events") as command:
            command.event("applied", 60)
            os.kill(victim["pid"], signal.SIGKILL)
            assert command.event("judged", 60)["why"] == victim["name"] + " has stopped running"
        with cli.Program(home, "chaos", "soak", "--for", "1h", "--primitives", "wedge-node", "--events") as command:
            command.event("applied", 60)
            up.program.end(signal.SIGKILL)
            assert command.event("judged", 60)["why"] == "no node runs any more"
            assert command.proc.wait(30) == 1


def one_fault_does_not_end_another(home):
    with Hurt(home) as up:
        words = "--at-once", "2", "--primitives", "kill-node,restart-node", "--for", "1s", "--seed", "3"
        faults = up.chaos("soak", *words)["steps"][0]["faults"]  # Who is killed stays dead while another one restarts.
        assert [fault.split()[0] for fault in faults] == ["kill-node", "restart-node"], faults


def a_soak_that_is_interrupted_has_not_passed(home):
    with Hurt(home) as up:
        words = "--primitives", "restart-node", "--for", "1h", "--report", home / "report.json", "--up", up.run_dir
        with cli.Program(home, "chaos", "soak", *words) as soak:
            assert ": passed" in soak.line(60)
            assert soak.end() == 3
        report = json.loads((home / "report.json").read_text())
        assert report["interrupted"] and not report["passed"], report


def a_control_is_replayed_as_a_control(home):
    with Hurt(home) as up:
        up.chaos("soak", "--primitives", "kill-node", "--for", "1s", "--control", "--report", home / "report.json")
        again = up.chaos("replay", home / "report.json")
        assert again["control"] and again["passed"], again


def a_soak_is_done_again_by_its_report(home):
    with Hurt(home) as up:
        words = "--primitives", "kill-node,wedge-node,slow-link", "--for", "10s", "--seed", "7"
        first = up.chaos("soak", *words, "--while", "delivery=100/s", "--report", home / "report.json")
        assert first["load"]["lost"] == 0 and first["load"]["ended"]["acknowledged"] > 0, first["load"]
        again = up.chaos("replay", home / "report.json")
        assert [step["faults"] for step in again["steps"]] == [step["faults"] for step in first["steps"]]


if __name__ == "__main__":
    sys.exit(cli.main([survivors_notice, clients_leave_a_relay_that_fails, the_console_neither_fails_a_trial_nor_is_misled,
                       events_come_as_they_happen, nobody_notices_what_was_not_done, what_cannot_be_done_is_said_in_a_line,
                       nodes_that_do_not_allow_it_are_left_alone, a_command_that_is_killed_leaves_nothing_behind,
                       what_ends_meanwhile_fails_the_trial, one_fault_does_not_end_another,
                       a_soak_that_is_interrupted_has_not_passed, a_control_is_replayed_as_a_control,
                       a_soak_is_done_again_by_its_report]))
