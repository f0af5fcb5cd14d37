"""Builds the network of a case of `grapevine lab sim reach` in the NAT lab, with real nodes. tools/sim/reach_case.hpp describes the
features, and tools/sim/reach_trial.hpp the invariants."""

import concurrent.futures
import json
import os
import select
import subprocess
import time

import cli_support as cli
from nat_lab.nodes import Node

GRAPEVINE = cli.BIN / "grapevine"
USUAL = {"access": "open", "meshes": "one", "router_a": "none", "router_b": "none", "ip_a": "v4", "ip_b": "v4",
         "gateway": "internet", "relay": "none", "seed": "ticket", "mtu": "ethernet", "uplink": "fast", "change": "none"}
FAMILIES = {"v4": (4,), "v6": (6,), "both": (4, 6)}
KINDS = {"none": "public", "home": "port-restricted", "one-to-one": "no-hairpin", "two-in-a-row": "port-restricted"}
UDP_MAX = {"ethernet": 1472, "tunnel": 1232, "narrow": 1152}
PORTS = {"a": 4001, "b": 4002, "first": 4003, "gateway": 4004}
RELAY_URL = "http://relay.test:3340/"
SPECIFIC_CAUSES = ("IP version", "1,200 bytes")
REQUEST_BYTES, STREAM_BYTES = 60_000, 20_000
NAMED_WITHIN, THROUGH_WITHIN, RELAY_AWAY = 10, 60, 30  # Seconds.
# Runs a program with a file of its own as /etc/hosts.
WITH_HOSTS = "unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"'


class CaseNode(Node):
    """A gateway, or a worker that sends and receives streams."""

    def __init__(self, host, hosts_file, is_worker, *words):
        self.start = [*WITH_HOSTS, hosts_file, *([cli.BIN / "tests_stream_node"] if is_worker else [GRAPEVINE, "node"])]
        self.words, self.unread = words, b""
        super().__init__(GRAPEVINE, host, *words)
        self.wait_ready()

    def command(self):
        return self.start

    def run(self, *words, stdin=b""):
        return self.host.run([GRAPEVINE, *words, "--node", self.name], env=self.environment, input=stdin,
                             capture_output=True)

    def issues(self):
        answer = self.run("health", "--json").stdout
        return [f"{one['code']}: {one['text']}" for one in json.loads(answer)["nodes"][0]["issues"]] if answer else []

    def gets_stream(self, seconds):
        """Whether the next stream that ends here is whole."""
        while select.select([self.process.stdout], [], [], seconds)[0]:
            *lines, self.unread = (self.unread + os.read(self.process.stdout.fileno(), 65536)).split(b"\n")
            for report in map(json.loads, lines):
                if report["event"] == "received":
                    return report["whole"] and report["bytes"] == STREAM_BYTES
        return False


def pause(seconds):
    """For times that are part of a case, not for conditions."""
    select.select([], [], [], max(0, seconds))


class Network:
    """Workers `a` and `b`, b's `gateway`, and with two meshes a's, the `first`. Everything ends with the lab."""

    def __init__(self, lab, **case):
        self.lab, self.case = lab, {**USUAL, **case}
        self.sites, self.edges, self.hosts, self.nodes, self.routers = {}, {}, {}, {}, {}
        self.is_two = self.case["meshes"] == "two"
        self.seeds = {"a": "first" if self.is_two else "gateway", "b": "gateway"}
        self.seeds.update({"gateway": "first"} if self.is_two else {})
        self.server = {"gateway": "gateway", "first-gateway": self.seeds["a"]}.get(self.case["relay"])
        self.build()
        self.authorities = self.make_authorities() if self.case["access"] == "closed" else {}
        if self.case["relay"] == "apart":
            self.start_relay()
        for role in self.hosts:
            self.nodes[role] = CaseNode(self.hosts[role], self.hosts_file, role in ("a", "b"), *self.words_of(role))

    def add_site(self, role, router, versions):
        outer = None
        if router == "two-in-a-row":
            outer = self.lab.site(f"{role}-carrier", lan="100.64.0.0/24", families=FAMILIES[versions], delay=0.005)
        self.sites[role] = self.lab.site(f"{role}-net", KINDS.get(router, router), behind=outer,
                                         families=FAMILIES[versions], delay=0.005)
        self.edges[role], self.routers[role] = outer or self.sites[role], router

    def build(self):
        case = self.case
        for role in "a", "b":
            self.add_site(role, case[f"router_{role}"], case[f"ip_{role}"])
        if self.is_two:
            self.add_site("first", "none", "both")
        if case["gateway"] == "inside":
            self.sites["gateway"], self.routers["gateway"] = self.sites["b"], self.routers["b"]
        else:
            self.add_site("gateway", "one-to-one" if case["gateway"] == "cloud" else "none", "both")
        for role in [*(["first"] if self.is_two else []), "gateway", "a", "b"]:  # Seeds first.
            self.hosts[role] = self.sites[role].host(role)
            for protocol in ("udp", "tcp") if self.routers[role] == "one-to-one" else ():
                self.sites[role].forward(self.hosts[role], PORTS[role], protocol)
        link = {"fast": {}, "thin": {"uplink": 8000}, "far": {"delay": 0.095}}[case["uplink"]]
        self.edges["a"].set_link(udp_max=UDP_MAX[case["mtu"]], **link)
        self.relay_host = self.lab.host("relay")
        self.hosts_file = self.lab.folder / "hosts"
        self.hosts_file.write_text("".join(f"{address} relay.test\n" for address in self.relay_host.addresses))

    def start_relay(self):
        self.relay = self.relay_host.popen(
            [GRAPEVINE, "relay", "--listen", "0.0.0.0:3340", "--listen", "[::]:3340", "--url", RELAY_URL],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        assert self.relay.stdout.readline(), "the relay does not start"

    def mesh_of(self, role):
        return "mesh2" if self.is_two and role in ("b", "gateway") else "mesh1"

    def grapevine(self, *words):
        code, out, err = cli.run(self.lab.folder, *words)
        assert code == 0, err
        return out.strip()

    def make_authorities(self):
        return {mesh: self.grapevine("mesh", "create", mesh, "--out", self.lab.folder)
                for mesh in {self.mesh_of(role) for role in self.hosts}}

    def addresses_of(self, role, public):
        """With the port, by IP version."""
        found = {6 if ":" in address else 4: address for address in self.hosts[role].addresses}
        if public and 4 in found:
            found[4] = self.sites[role].address or found[4]
        return {version: f"{address if version == 4 else f'[{address}]'}:{PORTS[role]}"
                for version, address in found.items()}

    def seed_of(self, role):
        seed = self.seeds[role]
        if self.case["seed"] != "address":
            return self.nodes[seed].ticket
        theirs = self.addresses_of(seed, self.sites[role] is not self.sites[seed])
        common = [theirs[version] for version in self.addresses_of(role, False) if version in theirs]
        return f"{self.nodes[seed].id}@{(common or list(theirs.values()))[0]}"

    def words_of(self, role):
        folder, is_gateway = self.hosts[role].home / "data", role in ("first", "gateway")
        words = ["--mesh", self.mesh_of(role), *(["--type", "gateway"] if is_gateway else []), "--data-dir", folder,
                 "--bind", f"0.0.0.0:{PORTS[role]}", "--bind", f"[::]:{PORTS[role]}"]
        if role in self.seeds:
            words += ["--fabric-seed" if is_gateway else "--seed", self.seed_of(role)]
        if is_gateway and self.case["seed"] == "advertised" and self.routers[role] in ("none", "one-to-one"):
            own = self.addresses_of(role, False).values() if self.case["gateway"] == "inside" else ()
            for address in dict.fromkeys([*self.addresses_of(role, True).values(), *own]):
                words += ["--advertise", address]
        if role == self.server:
            words.append("--serve-relay")
        if self.case["relay"] == "apart" and (is_gateway or self.case["seed"] == "address"):
            words += ["--relay", RELAY_URL]
        return words + (self.admit(role, folder) if self.authorities else [])

    def admit(self, role, folder):
        folder.mkdir(mode=0o700)
        self.grapevine("key", "new", folder / "key")
        key, words = self.grapevine("key", "show", folder), ["--authority", self.authorities[self.mesh_of(role)]]
        for mesh in self.authorities:
            ticket = self.hosts[role].home / f"{mesh}.ticket"
            self.grapevine("mesh", "admit", "--authority", self.lab.folder / f"{mesh}.authority", "--id", key, "--for",
                           "52w", "--use", "member" if mesh == self.mesh_of(role) else "visitor", "--out", ticket)
            words += ["--ticket", ticket]
        return words

    def change(self):
        change = self.case["change"]
        if change == "b-forgets":
            self.edges["b"].forget_mappings()
        elif change == "a-renumbered" and self.routers["a"] not in ("none", "one-to-one") and self.edges["a"].address:
            self.edges["a"].renumber()
        elif change == "b-blocks-udp":
            self.edges["b"].set_link(udp_max=0)
        elif change in ("mtu-shrinks", "mtu-narrows"):
            size = UDP_MAX["tunnel" if change == "mtu-shrinks" else "narrow"]
            self.edges["a"].set_link(udp_max=min(size, UDP_MAX[self.case["mtu"]]))
        elif change == "relay-away" and self.case["relay"] != "none":
            self.take_relay_away()

    def take_relay_away(self):
        process = self.nodes[self.server].process if self.server else self.relay
        process.kill()
        process.wait()
        pause(RELAY_AWAY)
        if self.server:
            self.nodes[self.server] = CaseNode(self.hosts[self.server], self.hosts_file, False,
                                               *self.nodes[self.server].words)
        else:
            self.start_relay()

    def gets_through(self, one, other, seconds):
        """A small request, a large one and a stream, each tried until it succeeds. Returns the seconds until the first
        was answered, or None if not all got through. The small one has to succeed within `seconds`."""
        one, other, began = self.nodes[one], self.nodes[other], time.monotonic()
        order = f"{other.name} {STREAM_BYTES} 0"
        steps = (lambda: one.run("request", other.name, "0", "--timeout", f"{min(seconds, 10)}s").returncode == 0,
                 lambda: one.run("request", other.name, "-", "--timeout", "30s", stdin=b"0" * REQUEST_BYTES).returncode == 0,
                 lambda: one.run("send", one.name, order, "--timeout", "25s").returncode == 0 and other.gets_stream(20))
        answered_after = None
        for step in steps:
            while not step():
                if time.monotonic() - began >= (THROUGH_WITHIN * cli.SLOW if answered_after else seconds):
                    return None
                pause(0.2)
            answered_after = answered_after or time.monotonic() - began
        return answered_after

    def said(self, one, other):
        why = self.nodes[one].run("why", self.nodes[other].name).stdout.decode().splitlines()[:2]
        return "\n".join(why + [f"{role}, {issue}" for role, node in self.nodes.items() for issue in node.issues()])

    def judge(self, expected):
        """What breaks an invariant, and how long each direction took."""
        def direction(one, other):
            took = self.gets_through(one, other, THROUGH_WITHIN * cli.SLOW if expected[one] else NAMED_WITHIN)
            said = "" if took else self.said(one, other)
            if not took and expected[one]:
                return f"invariant 1: {one} gets nothing through\n{said}", None
            is_false = any(cause in said and cause not in expected["causes"] for cause in SPECIFIC_CAUSES)
            if not took and (is_false or not any(cause in said for cause in expected["causes"])):
                return f"invariant 2: {one} gets nothing through, and the true cause is not named\n{said}", None
            return None, took
        with concurrent.futures.ThreadPoolExecutor() as pool:
            results = list(pool.map(direction, "ab", "ba"))
        return [finding for finding, _ in results if finding], [took for _, took in results]
