#!/usr/bin/env python3
"""A result that cannot be written is a failure of its command: one line on stderr, and exit code 1, for every command."""

import json
import re
import subprocess
import sys
from pathlib import Path

import cli_support as cli

HEX = "ab" * 32
SCENARIOS = Path(__file__).resolve().parent.parent / "scenarios"
# What each command prints when it works, without a running node ...
ALONE = {
    "key new": ["key", "new", "new.key"], "key show": ["key", "show", "a.key"],
    "mesh create": ["mesh", "create", "other"],
    "mesh admit": ["mesh", "admit", "--authority", "m.authority", "--id", HEX, "--for", "1h"],
    "mesh revoke": ["mesh", "revoke", "--authority", "m.authority", "--id", HEX],
    "lab sim": ["lab", "sim", "--list", "--scenarios", SCENARIOS], "call": ["call"], "config": ["config"], "completion": ["completion", "bash"],
    "chaos ls": ["chaos", "ls"], "test ls": ["test", "ls"],
}
# ... with one ...
ASKING = {
    "ls": ["ls"], "status": ["status"], "health": ["health"], "logs": ["logs"], "debug cache": ["debug", "cache"], "debug ledger": ["debug", "ledger"],
    "debug netcheck": ["debug", "netcheck"], "debug log-level": ["debug", "log-level"], "services": ["services"], "debug connections": ["debug", "connections"],
    "expose": ["expose"], "forward": ["forward"], "proxy": ["proxy"],
    "debug resolve": ["debug", "resolve", "NAME"], "debug ping": ["debug", "ping", "NAME", "--count", "1"],
    "topics": ["topics"], "invite": ["invite"], "invites": ["invites"], "members": ["members"], "peers": ["peers"],
}
# ... and those that need a cluster, a collector, a peer or a file more. Their help stands for them: all write alike.
BY_HELP = {"up", "lab spawn", "lab stop", "lab kill", "lab restart", "lab wedge", "lab resume", "lab logs", "lab events", "node", "serve", "send", "request",
           "why", "debug bench", "telemetry collect", "console", "top", "telemetry traces", "telemetry trace", "telemetry boot", "telemetry spans", "telemetry metrics", "iroh gossip",
           "iroh listen", "iroh connect", "relay", "lab nat", "iroh ticket", "mesh show", "mesh give", "mesh trust", "mesh distrust",
           "chaos run", "chaos soak", "chaos replay", "test run", "dial", "pub", "sub", "sync", "groups", "purge", "init", "join", "remove", "peer",
           "mesh delegate", "set", "backup", "restore"}


def to_full_disk(home, words, stdout="/dev/full"):
    """Exit code and stderr of a command whose output goes nowhere."""
    with open(stdout, "wb") as full:
        done = subprocess.run([cli.BIN / "grapevine", *words], stdin=subprocess.DEVNULL, stdout=full, cwd=home,
                              stderr=subprocess.PIPE, env=cli.clean_environment(home), timeout=30 * cli.SLOW, check=False)
    return done.returncode, done.stderr.decode()


def expect_failure(home, words):
    code, err = to_full_disk(home, words)
    assert code == 1, f"{words}: exit code {code}, {err!r}"
    assert err.endswith("grapevine: standard output: No space left on device\n"), f"{words}: {err!r}"


def all_names(home):
    """Every command, as the program itself lists them for the shell."""
    code, script, err = cli.run(home, "completion", "fish")
    assert code == 0, err
    names = set()
    for nouns, verbs in re.findall(r"^complete -c grapevine -n (?:'([^']*)'|\S+) -f -a ([a-z-]+) -d", script, re.MULTILINE):
        noun = re.search(r"__fish_seen_subcommand_from ([a-z-]+)", nouns)
        names.add(f"{noun[1]} {verbs}" if noun else verbs)
    nouns = {name.split()[0] for name in names if " " in name}
    return names - nouns


def every_command_is_here(home):
    known = set(ALONE) | set(ASKING) | BY_HELP
    assert all_names(home) == known, f"not the same: {sorted(all_names(home) ^ known)}"


def helps_and_lone_commands(home):
    for name in sorted(set(ALONE) | set(ASKING) | BY_HELP):
        expect_failure(home, [*name.split(), "--help"])
    for words in (["key", "new", home / "a.key"], ["mesh", "create", "m", "--out", home]):
        code, _, err = cli.run(home, *words)
        assert code == 0, err
    for name, words in ALONE.items():
        expect_failure(home, words)


def commands_that_ask_a_node(home):
    with cli.Program(home, "init", "m", "--bind", "127.0.0.1:0") as node:
        name = json.loads(node.line())["name"]
        for words in ASKING.values():
            words = [name if word == "NAME" else word for word in words]
            expect_failure(home, words)
            expect_failure(home, [*words, "--json"])
        assert node.end() == 0


def a_reader_that_went_away_is_worth_no_line(home):
    with subprocess.Popen([cli.BIN / "grapevine", "completion", "bash"], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          env=cli.clean_environment(home)) as program:
        program.stdout.close()
        assert program.stderr.read() == b""
        assert program.wait() == 1


if __name__ == "__main__":
    sys.exit(cli.main([every_command_is_here, helps_and_lone_commands, commands_that_ask_a_node,
                       a_reader_that_went_away_is_worth_no_line]))
