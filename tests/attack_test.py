#!/usr/bin/env python3
"""Nine real processes under the attacks of tests/attacks.py: they stay a mesh, and say what they refused."""

import json
import sys

import attacks
import cli_support as cli

# What shows that the attack was strong enough to meet its limit.
REFUSED = {
    "silent-gossip": "quic.dropped_unproven",
    "half-open": "quic.dropped_unproven",
    "reflect": "quic.dropped_amplification",
    "eclipse": "gossip.evictions",
    "accuse": "directory.refused.no_standing",
    "unread": "mesh.dropped_unread",
    "gaps": "quic.dropped_gaps",
}


def case_of(attack):
    def case(home):
        result = attacks.measure(home, attack, seconds=10)
        figures = result.pop("counters")
        assert figures[0][REFUSED[attack]] > 0, result
        assert (result["members"], result["false_deaths"]) == (attacks.NODES, 0), result
        assert result["join_s"] is not None, result
        assert result["events"] == attacks.EVENTS, result
        assert result["amplification"] <= 3, result
    case.__name__ = attack
    return case


def a_key_with_the_same_digits_gets_no_message(home):
    """The ids of the keys 827 and 1547 both begin with e7a0b0."""
    name = "m1.broker.e7a0b0"

    def start(folder, *seeds, key=None):
        (home / folder).mkdir(mode=0o700)
        if key:
            (home / folder / "key").touch(mode=0o600)
            (home / folder / "key").write_text(f"{key:064x}\n")
        return cli.Program(home, "node", "--mesh", "m1", "--type", "broker", "--bind", "127.0.0.1:0", "--data-dir", home / folder,
                           *seeds, env={"MESH_STALENESS_MS": "6000"})

    def send(folder):
        return cli.run(home, "send", "--data-dir", home / folder, "--timeout", "1s", name, "secret")

    def tombstones(folder):
        return json.loads(cli.run(home, "status", "--json", "--data-dir", home / folder)[1])["ledger"]["tombstone"]["alive"]

    with start("sender") as sender:
        seed = ("--seed", sender.event("ready")["ticket"])
        with start("honest", *seed, key=827) as honest:
            cli.wait_until(lambda: send("sender")[0] == 0, 30, "the honest node gets a message")
            honest.end()
        with start("stranger", *seed, key=1547), start("newcomer", *seed):
            cli.wait_until(lambda: send("newcomer")[0] == 0, 30, "for who never used the name, it means the stranger")

            cli.wait_until(lambda: tombstones("sender") == 0, 30, "the sender's directory has forgotten the honest node")
            code, _, err = send("sender")
            assert code != 0 and "matches several nodes" in err, (code, err)


if __name__ == "__main__":
    sys.exit(cli.main([case_of(attack) for attack in REFUSED] + [a_key_with_the_same_digits_gets_no_message]))
