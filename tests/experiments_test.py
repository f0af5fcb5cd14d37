#!/usr/bin/env python3
"""Faults, soaks and tests that are begun through the console: done by real nodes, told as they happen, refused in one line,
and gone with whoever did them."""

import json
import os
import signal
import sys
from pathlib import Path

import cli_support as cli
from console_support import converged, has_supervisor

NODES = ("--json", "--meshes", "1", "--per-mesh", "broker=3,gateway=1", "--console", "127.0.0.1:0")


class Lab:
    """A mesh of four, and its console."""

    def __init__(self, home, *words):
        self.up = cli.Program(home, "up", *NODES, *words)

    def __enter__(self):
        self.up.__enter__()
        self.state, self.console = converged(self.up)
        has_supervisor(self.console)
        return self

    def __exit__(self, *error):
        return self.up.__exit__(*error)

    def node(self, part):
        return next(node["name"] for node in self.state["nodes"] if f".{part}." in node["name"])

    def process_of(self, name):
        return next(node["process"] for node in self.console.nodes().values() if node["name"] == name)

    def runs(self):
        return self.console.get("/api/experiments")["runs"]

    def last(self, until="ended", seconds=90):
        cli.wait_until(lambda: self.runs()[-1]["state"] == until, seconds, f"the run is {until}")
        return self.runs()[-1]

    def run_dir(self):
        return Path(self.state["nodes"][0]["data_dir"]).parents[1]

    def child(self, word):
        """The process of up that has this word in its command line."""
        up = self.up.proc.pid
        for child in Path(f"/proc/{up}/task/{up}/children").read_text().split():
            if word.encode() in Path(f"/proc/{child}/cmdline").read_bytes().split(b"\0"):
                return int(child)
        raise AssertionError(f"up has no child with {word}")

    def knows_runs(self):
        try:
            status, body, _ = self.console.ask("/api/experiments")
            return status == 200 and len(json.loads(body)["runs"]) > 0
        except (OSError, ValueError):
            return False  # It is about to come.

    def begin(self, status=201, **wish):
        return self.console.post("/api/experiments", wish, status)

    def events(self, run):
        return [event["event"] for event in run["events"]]

    def until_told(self, event, seconds=60):
        cli.wait_until(lambda: event in self.events(self.runs()[-1]), seconds, f"{event} is told")


def a_fault_is_done_and_told(home):
    with Lab(home, "--allow-faults") as lab:
        victim = lab.node("broker")
        begun = lab.begin(kind="chaos-run", fault=f"kill-node {victim}")["run"]
        assert begun["state"] == "running" and victim in begun["command"], begun
        run = lab.last()
        assert run["outcome"] == "passed" and len(lab.runs()) == 1, run
        events = lab.events(run)
        assert events[:2] == ["begun", "applied"] and events[-4:] == ["reverted", "healed", "judged", "ended"], events
        assert events.count("noticed") >= 3, "all others of the mesh"
        told = lab.console.get("/api/timeline?kind=fault")["events"]
        assert [event["text"] for event in told] == [f"kill-node {victim}"], told
        assert lab.console.nodes()[told[0]["node"]]["name"] == victim
        assert len(lab.console.get("/api/timeline?kind=fault_over")["events"]) == 1


def runs_from_a_terminal_are_told_too(home):
    with Lab(home, "--allow-faults") as lab:
        victim = lab.node("broker")
        assert cli.run(home, "chaos", "run", "restart-node", victim, "--seed", "7", seconds=90)[0] == 0
        run, = lab.runs()
        assert (run["command"], run["outcome"]) == (f"grapevine chaos run restart-node {victim} --seed 7", "passed"), run
        assert lab.events(run).count("noticed") >= 3, run
        with cli.Program(home, "test", "run", "--all") as tests:
            cli.wait_until(lambda: len(lab.runs()) == 2, 30, "the tests are told")
            assert "Ctrl-C" in lab.console.post("/api/experiments/stop", {}, 400)["error"]["message"]
            tests.proc.kill()
        assert [lab.last()[member] for member in ("kind", "outcome")] == ["test", "broken"]


def what_cannot_be_done_is_refused_in_one_line(home):
    with Lab(home, "--allow-faults") as lab:
        for wish, part in ((dict(kind="chaos-run", fault="kill-nod"), "did you mean kill-node?"),
                           (dict(kind="chaos-run", fault="slow-link delay=9h"), "delay"),
                           (dict(kind="chaos-run", fault="kill-node --control"), "is not a node"),
                           (dict(kind="chaos-soak", for_ms=5), "for_ms"),
                           (dict(kind="reboot"), "kind")):
            message = lab.begin(400, **wish)["error"]["message"]
            assert part in message and "\n" not in message, message
        assert lab.runs() == [], "nothing was begun"
        lab.begin(kind="chaos-run", fault="kill-node mesh1.broker.000000")
        run = lab.last()
        assert run["outcome"] == "skipped" and "applied" not in lab.events(run), run
        lab.begin(kind="chaos-soak", for_ms=60_000, primitives=["wedge-node"])
        second = lab.begin(503, kind="chaos-soak", for_ms=60_000)
        assert "is running" in second["error"]["message"], second
        code, out, err = cli.run(home, "chaos", "run", "kill-node", "--up", lab.run_dir())
        assert code == 1 and "another grapevine chaos" in err, (code, out, err)
        lab.until_told("applied")
        assert lab.console.post("/api/experiments/stop", {})["run"]["state"] == "ended"
        assert lab.events(lab.runs()[-1])[-1] == "ended", "it had time to revert"
        cli.wait_until(lambda: all(node["state"] == "member" for node in lab.console.nodes().values()), 30, "all are well")


def nodes_that_do_not_allow_faults_say_how_they_would(home):
    with Lab(home) as lab:
        refused = lab.begin(403, kind="chaos-run", fault="kill-node")
        assert "grapevine up --allow-faults" in refused["error"]["message"], refused
        assert lab.console.get("/api/experiments")["allows_faults"] is False


def who_dies_leaves_no_fault_behind(home):
    with Lab(home, "--allow-faults") as lab:
        victim = lab.node("broker")
        lab.begin(kind="chaos-run", fault=f"wedge-node {victim}")
        lab.until_told("applied")
        os.kill(lab.child("--events"), signal.SIGKILL)
        run = lab.last()
        assert run["outcome"] == "broken" and run["why"], run
        cli.wait_until(lambda: lab.process_of(victim) == "ready", 30, "it goes on")
        assert len(lab.console.get("/api/timeline?kind=fault_over")["events"]) == 1

        os.kill(lab.child("console"), signal.SIGKILL)
        cli.wait_until(lab.knows_runs, 30, "a new console knows what was done")


if __name__ == "__main__":
    sys.exit(cli.main([a_fault_is_done_and_told, runs_from_a_terminal_are_told_too, what_cannot_be_done_is_refused_in_one_line,
                       nodes_that_do_not_allow_faults_say_how_they_would, who_dies_leaves_no_fault_behind]))
