#!/usr/bin/env python3
"""`grapevine test` on real nodes: what passes, what is skipped, and that a test fails when a node is broken."""

import json
import sys

import cli_support as cli
from supervisor_test import Up

QUICK = ["framer-roundtrip", "framer-truncation", "unknown-tag-refused", "stream-echo", "all-types-present", "swarm-forms"]


class Tested(Up):
    """One mesh of six that allows faults."""

    def __init__(self, home, *words):
        super().__init__(home, "--allow-faults", *words, per_mesh="broker=4,gateway=2")

    def test(self, *words, code=0):
        got, out, err = cli.run(self.home, "test", "run", *words, "--json", "--up", self.run_dir, seconds=120)
        assert got == code, (words, got, out, err)
        return json.loads(out)


def outcomes(report):
    return {(test["test"], test["faults"]): test["outcome"] for test in report["tests"]}


def quick_ones_pass(home):
    with Tested(home) as up:
        report = up.test(*QUICK, "remove-resilience")
        assert outcomes(report) == {(name, False): "passed" for name in [*QUICK, "remove-resilience"]}, report
        assert len([node for node in up.nodes() if node["state"] == "ready"]) == 6, "guests have stayed"
        report = up.test("mesh-to-mesh", "traced-frame-roundtrip", code=3)
        assert set(outcomes(report).values()) == {"skipped"} and "one mesh" in report["tests"][1]["why"], report


def one_passes_while_faults_are_at_work(home):
    with Tested(home) as up:
        words = "test", "run", "stream-echo", "--with-faults", "--seed", "3", "--events", "--up", up.run_dir
        code, out, err = cli.run(home, *words, seconds=180)
        events = [json.loads(line) for line in out.splitlines()]
        assert code == 0, (events, err)
        assert [event["event"] for event in events] == ["begun", *["test_began", "test_ended"] * 2, "ended"], events
        assert [event["faults"] for event in events[1:5]] == [False, False, True, True], events
        assert len(events[4]["at_work"]) == 3, events
        assert all(node["state"] == "ready" for node in up.nodes()), "a fault has stayed"


def a_wedged_node_fails_them(home):
    with Tested(home) as up:
        victim = up.ready("mesh1", "broker")[0]["name"]
        up.done("lab", "wedge", victim)
        report = up.test("unknown-tag-refused", "all-types-present", code=1)
        for test in report["tests"]:
            assert test["outcome"] == "failed" and victim in test["why"], test


def what_is_wrong_is_said_in_a_line(home):
    for words, code, part in ((("stream-ecko",), 2, "did you mean stream-echo?"), ((), 2, "--all"),
                              (("stream-echo",), 4, "grapevine up")):
        got, out, err = cli.run(home, "test", "run", *words)
        assert (got, out) == (code, "") and part in err and err.count("\n") == 1, (words, got, out, err)


if __name__ == "__main__":
    sys.exit(cli.main([quick_ones_pass, one_passes_while_faults_are_at_work, a_wedged_node_fails_them,
                       what_is_wrong_is_said_in_a_line]))
