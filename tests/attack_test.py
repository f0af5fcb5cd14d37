#!/usr/bin/env python3
"""Nine real processes under the attacks of tests/attacks.py: they stay a mesh, and say what they refused."""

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
}


def case_of(attack):
    def case(home):
        result = attacks.measure(home, attack, seconds=10)
        figures = result.pop("figures")
        assert figures[REFUSED[attack]] > 0, result
        assert (result["members"], result["false_deaths"]) == (attacks.NODES, 0), result
        assert result["join_s"] is not None, result
        # Beside neighbours that pass nothing on, a node sometimes misses a few (docs/security.md). An eclipsed one has none.
        fewest = attacks.PUBLICATIONS // 2 if attack in ("eclipse", "accuse") else attacks.PUBLICATIONS
        assert result["publications"] >= fewest, result
        assert result["amplification"] <= 3, result
    case.__name__ = attack
    return case


if __name__ == "__main__":
    sys.exit(cli.main([case_of(attack) for attack in REFUSED]))
