"""Scenarios with the real iroh relay: two grapevine nodes, and swarms of iroh-gossip. Everybody knows the others by the
URL of a relay only, and no UDP gets through."""

import json
import os
import subprocess
import sys
from pathlib import Path

import endpoint
import gossip
import peers
import relay
import tickets
from harness import Failure
from swarm import Swarm

FIND_SECONDS = 30
ASK_SECONDS = 30
STREAM_BYTES = 10_000_000
MESSAGES_PER_NODE = 10


class Mesh:
    """Two nodes: a worker, and a broker, whose seed is the worker at the relay."""

    def __init__(self, hub, grapevine, url, trust):
        self.hub, self.grapevine, self.ready = hub, grapevine, {}
        os.environ["XDG_RUNTIME_DIR"] = hub.log_dir  # Where commands find the nodes.
        at_relay = ["--relay", url, *trust]
        self.start("worker", *at_relay)
        self.start("broker", "--seed", tickets.at_relay(self.ready["worker"]["id"], url), *at_relay)

    def start(self, kind, *words):
        self.hub.start(kind, [self.grapevine, "node", "--mesh", "m", "--type", kind, "--bind", "127.0.0.1:0", *words],
                       stdin=subprocess.DEVNULL, on_event=lambda _, event: self.ready.setdefault(kind, event))
        self.hub.require(lambda: kind in self.ready, endpoint.READY_SECONDS, f"the {kind} does not get ready")

    def ask(self, *words):
        """Through the broker: exit status and output."""
        done = subprocess.run([self.grapevine, *words, "--node", self.ready["broker"]["id"]], stdin=subprocess.DEVNULL,
                              capture_output=True, timeout=ASK_SECONDS, check=False)
        return done.returncode, done.stdout.decode()

    def is_complete(self):
        status, output = self.ask("ls", "--json")
        return status == 0 and len(json.loads(output)["nodes"]) == 2


def two_nodes(hub, grapevine, url, trust):
    mesh = Mesh(hub, grapevine, url, trust)
    hub.require(mesh.is_complete, FIND_SECONDS, "the nodes do not find each other")
    worker = mesh.ready["worker"]["name"]
    if mesh.ask("send", worker, "hello")[0] != 0:
        raise Failure("a message does not arrive")
    if mesh.ask("request", worker, "hello") != (0, "hello\n"):
        raise Failure("a request has no reply")
    return "message and request between two nodes"


def stream(hub, grapevine, url, trust, seed, form):
    way = endpoint.Direction(hub, [grapevine, "iroh"], [grapevine, "iroh"], seed, form, ["--relay", url, *trust])
    way.ticket = tickets.at_relay(way.ready["id"], url)
    return endpoint.step_big(way, STREAM_BYTES)


def through_iroh(hub, grapevine, iroh, seed, form):
    url, trust = relay.start_iroh_relay(hub, iroh)
    return "; ".join([two_nodes(hub, grapevine, url, trust), stream(hub, grapevine, url, trust, seed, form)])


def run(grapevine, iroh, seed, form):
    return relay.without_udp(through_iroh, grapevine, iroh, seed, form)


def run_discovery(grapevine, iroh, _seed, _form):
    """Here the relay is ours, and UDP gets through: two iroh endpoints behind home routers of the NAT lab."""
    sys.path.append(str(Path(__file__).resolve().parent.parent / "tests"))
    import nat_lab
    import nat_pairs
    if why := nat_lab.why_not():
        raise peers.Unavailable(why)
    pair = nat_pairs.RelayPair(iroh, grapevine, "iroh", "iroh", "tls")
    try:
        result = nat_pairs.measure(pair, ("port-restricted", "port-restricted"), 0.005)
    except RuntimeError as error:
        raise Failure(str(error)) from None
    if result.path != nat_pairs.DIRECT:
        raise Failure(f"their path is {result.path}")
    return f"direct after {result.direct:.2f} s"


# ---- gossip ----------------------------------------------------------------------------------------------------------


def swarm_at(hub, programs, url, trust, seed, note):
    at_relay = {"grapevine": [*programs["grapevine"], "--relay", url, *trust],
                "rust": [*programs["rust"], "--relay", url]}
    return gossip.talk(Swarm(hub, at_relay, seed, url), "grapevine", MESSAGES_PER_NODE, note)


def with_own_relay(hub, programs, _iroh, seed):
    return swarm_at(hub, programs, relay.start_own_relay(hub, programs["grapevine"][0]), [], seed, "grapevine relay")


def with_iroh_relay(hub, programs, iroh, seed):
    return swarm_at(hub, programs, *relay.start_iroh_relay(hub, iroh), seed, f"iroh-relay; seed {seed}")


def run_gossip(programs, iroh, seed):
    return " || ".join(relay.without_udp(way, programs, iroh, seed) for way in (with_own_relay, with_iroh_relay))
