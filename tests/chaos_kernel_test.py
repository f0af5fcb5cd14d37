#!/usr/bin/env python3
"""`grapevine chaos --kernel` in a network namespace of its own: the kernel does the faults, and keeps none of them."""

import signal
import subprocess
import sys

import cli_support as cli
import hosts_support as hosts
from chaos_test import Hurt
from console_support import ask_node


def rules():
    return subprocess.run(["nft", "list", "ruleset"], capture_output=True, text=True, check=True).stdout


def survivors_notice(home):
    with Hurt(home) as up:
        for primitive in ("partition-pair", "flap-link", "lossy-link", "nat-shift", "firewall-inbound", "partition-subset"):
            result = up.chaos("run", primitive, "--kernel")
            assert result["verdict"] == "passed" and not rules(), (result, rules())
        for node in up.first:
            figures = ask_node(node["data_dir"], {"op": "status"})["counters"]
            assert not any(count for name, count in figures.items() if name.startswith("faults.")), "a node did it itself"
        assert "leave out --kernel" in up.chaos("run", "slow-link", "--kernel", code=3)["why"]


def a_command_that_is_killed_leaves_no_rule(home):
    with Hurt(home), cli.Program(home, "chaos", "run", "firewall-inbound", "--kernel", "--events") as command:
        command.event("applied", 60)
        command.proc.send_signal(signal.SIGSTOP)
        assert "drop" in rules()
        command.end(signal.SIGKILL)
        cli.wait_until(lambda: not rules(), 10, "the rules are gone")


def without_permission_it_is_one_line(home):
    weak = "setpriv", "--bounding-set", "-net_admin"
    with Hurt(home), cli.Program(home, "chaos", "run", "lossy-link", "--kernel", under=weak) as command:
        assert command.proc.wait(30) == 5, command.errors()
        assert "needs root" in command.errors() and command.errors().count("\n") == 1, command.errors()


if __name__ == "__main__":
    hosts.enter_or_skip()
    sys.exit(cli.main([survivors_notice, a_command_that_is_killed_leaves_no_rule, without_permission_it_is_one_line]))
