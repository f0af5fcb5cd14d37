#!/usr/bin/env python3
"""Nodes find each other without a seed's address: by multicast DNS, by the name of a host, and by an id through pkarr
and the DNS. On hosts of their own, made of network namespaces, with a bridge as the network between them, on which the
test itself listens, serves and lies."""

import contextlib
import http.server
import json
import socket
import struct
import sys
import threading
import time

import cli_support as cli
import hosts_support as hosts
from console_support import ask_node

GROUP = ("224.0.0.251", 5353)
OWN_ADDRESS = "10.1.200.200"


def node(mesh, *words):
    return ("node", "--mesh", mesh, "--type", "broker", "--mdns", "true", *words)


def members(host, started):
    code, out, _ = host.grapevine("ls", "--json", "--node", started["id"])
    return {row["id"] for row in json.loads(out)["nodes"]} if code == 0 else set()


def all_know_all(nodes, seconds, what):
    ids = {started["id"] for _, started in nodes}
    cli.wait_until(lambda: all(members(host, started) == ids for host, started in nodes), seconds, what)


class Wire:
    """The test's own place on the network: it hears what everybody hears, and sends what it likes."""

    def __init__(self):
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(GROUP)
        own = socket.inet_aton(OWN_ADDRESS)
        self.socket.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton(GROUP[0]) + own)
        self.socket.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, own)
        self.socket.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_LOOP, 0)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def hear(self, seconds):
        """What came until then: (sender's address, datagram)."""
        heard, end = [], time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            self.socket.settimeout(left)
            with contextlib.suppress(TimeoutError):
                data, sender = self.socket.recvfrom(65536)
                heard.append((sender[0], data))
        return heard

    def say(self, data):
        self.socket.sendto(data, GROUP)


def name(text):
    return b"".join(bytes([len(part)]) + part.encode() for part in text.split(".")) + b"\0"


def record(owner, kind, data, ttl=120):
    return name(owner) + struct.pack(">HHIH", kind, 1, ttl, len(data)) + data


def answer(records, additionals=()):
    return struct.pack(">6H", 0, 0x8400, 0, len(records), 0, len(additionals)) + b"".join((*records, *additionals))


def claim(instance, subtype, port, address):
    """A node of the mesh, as it would announce itself."""
    service = f"{instance}._grapevine._udp.local"
    return answer([record(subtype, 12, name(service)),
                   record(service, 33, struct.pack(">3H", 0, 0, port) + name("h.local"))],
                  [record("h.local", 1, socket.inet_aton(address))])


def two_nodes_with_one_mesh_name(home):
    """And a node of another mesh on the same network, which neither asks them nor joins them."""
    with contextlib.ExitStack() as stack:
        one, two, other = (stack.enter_context(hosts.Host(home, f"h{n}", f"10.1.0.{n}")) for n in (1, 2, 3))
        stranger = json.loads(stack.enter_context(other.start(*node("mesh2"))).line())
        first = json.loads(stack.enter_context(one.start(*node("mesh1"))).line())
        began = time.monotonic()
        second = json.loads(stack.enter_context(two.start(*node("mesh1"))).line())
        all_know_all([(one, first), (two, second)], 2, "two nodes find each other")
        print(f"joined {time.monotonic() - began:.2f} s after the second node's start")
        assert members(other, stranger) == {stranger["id"]}


def nine_nodes_at_once_and_then_silence(home):
    """Three on each of three hosts. Once they are one mesh, the network is quiet."""
    with contextlib.ExitStack() as stack:
        machines = [stack.enter_context(hosts.Host(home, f"h{n}", f"10.1.0.{n}")) for n in (1, 2, 3)]
        wire = stack.enter_context(Wire())
        programs = [(host, stack.enter_context(host.start(*node("mesh1")))) for host in machines for _ in range(3)]
        started = [(host, json.loads(program.line())) for host, program in programs]
        all_know_all(started, 10, "nine nodes are one mesh")
        heard = wire.hear(5)
        assert len(heard) <= 60, f"{len(heard)} datagrams while nine nodes found each other"
        heard = wire.hear(5)
        assert len(heard) <= 12, f"{len(heard)} datagrams in 5 s of a mesh that is complete"


def fifty_nodes_at_once_hold_five_to_seven_links(home):
    """They join through a few, whose views are full. Nobody connects to all, and nobody stays with too few."""
    with contextlib.ExitStack() as stack:
        machines = [stack.enter_context(hosts.Host(home, f"h{n}", f"10.1.0.{n}")) for n in range(1, 11)]
        folders = [home / f"node{n}" for n in range(50)]
        programs = [stack.enter_context(machines[n % 10].start(*node("mesh1"), "--data-dir", folder))
                    for n, folder in enumerate(folders)]
        for program in programs:
            program.line(60)

        def has_links(folder):
            rows = ask_node(folder, {"op": "ls"})["nodes"]
            return len(rows) == 50 and all(5 <= len(row["neighbors"]) <= 7 for row in rows)
        cli.wait_until(lambda: has_links(folders[0]), 180, "each node has five to seven links", look_ms=1000)


def lies_cost_nothing(home):
    """Somebody on the network says all that is wrong, and names a third machine. That gets no packet, and two nodes
    find each other all the same."""
    with contextlib.ExitStack() as stack:
        one, two, third = (stack.enter_context(hosts.Host(home, f"h{n}", f"10.1.0.{n}")) for n in (1, 2, 3))
        wire = stack.enter_context(Wire())
        victim = stack.enter_context(contextlib.closing(socket_in(third)))
        liar = stack.enter_context(contextlib.closing(socket.socket(socket.AF_INET, socket.SOCK_DGRAM)))
        liar.bind((OWN_ADDRESS, 4000))
        first_program = stack.enter_context(one.start(*node("mesh1")))
        first = json.loads(first_program.line())
        subtype = subtype_in(wire.hear(3))
        for number in range(200):
            instance = f"{number:02x}".translate(str.maketrans("0189", "ghij")).ljust(51, "a") + "a"
            wire.say(claim(instance, subtype, 4000, "10.1.0.3"))  # Of a third machine.
            wire.say(claim(instance, subtype, 4000, OWN_ADDRESS))
        wire.say(struct.pack(">6H", 0, 0x8400, 0, 10000, 0, 0) + record("a.local", 1, b"\1\2\3\4") * 500)
        wire.say(struct.pack(">6H", 0, 0, 1, 0, 0, 0) + b"\xc0\x0c\0\x0c\0\1")  # A name that is itself.
        wire.say(struct.pack(">6H", 0, 0, 1, 0, 0, 0) + (b"\x3f" + b"a" * 63) * 100)  # A name without end.
        wire.say(b"\xff" * 1400)
        second = json.loads(stack.enter_context(two.start(*node("mesh1"))).line())
        all_know_all([(one, first), (two, second)], 5, "two nodes find each other among lies")
        assert datagrams(victim) == 0, "nobody sends to whom somebody else named"
        assert datagrams(liar) <= 6, "the liar itself gets three packets of each node at most"


def socket_in(host):
    """A UDP socket at port 4000 of that host, of which this process only reads."""
    with open("/proc/self/ns/net", "rb") as home, open(f"/proc/{host.holder.pid}/ns/net", "rb") as there:
        assert hosts.netns.LIBC.setns(there.fileno(), hosts.netns.CLONE_NEWNET) == 0
        try:
            made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            made.bind((host.address, 4000))
        finally:
            hosts.netns.LIBC.setns(home.fileno(), hosts.netns.CLONE_NEWNET)
    return made


def datagrams(receiver):
    receiver.setblocking(False)
    count = 0
    with contextlib.suppress(BlockingIOError):
        while receiver.recv(65536):
            count += 1
    return count


def subtype_in(heard):
    """The name by which a lonely node asks for its mesh."""
    for _, data in heard:
        if len(data) > 12 and b"\4_sub\x0a_grapevine" in data:
            size = data[12]
            return data[13:13 + size].decode() + "._sub._grapevine._udp.local"
    raise AssertionError("the node did not ask for its mesh")


def a_seed_by_name(home):
    """A seed that is the name of a host, in the hosts file of the machine. No multicast is involved."""
    with contextlib.ExitStack() as stack:
        host = stack.enter_context(hosts.Host(home, "h1", "10.1.0.1"))
        first = json.loads(stack.enter_context(host.start("node", "--mesh", "m", "--type", "a")).line())
        port = first["addrs"][0].rpartition(":")[2]
        second = json.loads(stack.enter_context(
            host.start("node", "--mesh", "m", "--type", "b", "--seed", f"{first['id']}@localhost:{port}")).line())
        all_know_all([(host, first), (host, second)], 5, "the second node joins through a name")


class PkarrServer(http.server.ThreadingHTTPServer):
    """Keeps what is PUT and gives it to who GETs, as iroh-dns-server does, without a look at signatures."""

    def __init__(self):
        super().__init__((OWN_ADDRESS, 0), PkarrHandler)
        self.url = f"http://{OWN_ADDRESS}:{self.server_port}/pkarr"
        self.packets = {}
        self.asked = 0
        self.forges = False
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class PkarrHandler(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):  # pylint: disable=invalid-name
        self.server.packets[self.path] = self.rfile.read(int(self.headers["Content-Length"]))
        self.reply(204, b"")

    def do_GET(self):  # pylint: disable=invalid-name
        self.server.asked += 1
        packet = self.server.packets.get(self.path)
        if packet and self.server.forges:  # Here, because the node may publish again at any time.
            packet = packet[:-1] + bytes([packet[-1] ^ 1])
        self.reply(404 if packet is None else 200, packet or b"")

    def reply(self, status, body):
        self.send_response(status)
        if status != 204:
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def a_seed_by_its_id_and_pkarr(home):
    """The first node publishes itself, the second one finds it there. A packet that somebody changed leads nowhere."""
    with contextlib.ExitStack() as stack:
        one, two = (stack.enter_context(hosts.Host(home, f"h{n}", f"10.1.0.{n}")) for n in (1, 2))
        server = stack.enter_context(PkarrServer())
        words = ("--mesh", "m", "--type", "t", "--pkarr", server.url)
        first = json.loads(stack.enter_context(one.start("node", *words)).line())
        cli.wait_until(lambda: server.packets, 10, "the first node is published")
        (path, packet), = server.packets.items()
        assert path.startswith("/pkarr/") and len(path) == len("/pkarr/") + 52, path
        assert b"addr=" + first["addrs"][0].encode() in packet, packet

        server.forges = True
        program = stack.enter_context(two.start("node", *words, "--seed", first["id"]))
        second = json.loads(program.line())
        cli.wait_until(lambda: "signature" in program.errors(), 10, "a changed packet is refused")
        assert members(two, second) == {second["id"]}
        server.forges = False
        all_know_all([(one, first), (two, second)], 20, "the second node finds its seed")


def dns_answer(question, texts):
    """TXT records for whatever was asked; `texts` is called with the name."""
    labels, at = [], 12
    while question[at]:
        labels.append(question[at + 1:at + 1 + question[at]].decode())
        at += 1 + question[at]
    records = [b"\xc0\x0c" + struct.pack(">HHIH", 16, 1, 30, len(text) + 1) + bytes([len(text)]) + text
               for text in texts(".".join(labels))]
    return question[:2] + struct.pack(">5H", 0x8180, 1, len(records), 0, 0) + question[12:at + 5] + b"".join(records)


def serve_dns(server, texts):
    with contextlib.suppress(OSError):
        while True:
            question, sender = server.recvfrom(4096)
            server.sendto(dns_answer(question, texts), sender)


def a_seed_by_its_id_and_dns(home):
    """As iroh's name servers have it: TXT records at _iroh.<id in z-base-32>.<origin>."""
    with contextlib.ExitStack() as stack:
        one, two = (stack.enter_context(hosts.Host(home, f"h{n}", f"10.1.0.{n}")) for n in (1, 2))
        server = stack.enter_context(contextlib.closing(socket.socket(socket.AF_INET, socket.SOCK_DGRAM)))
        server.bind((OWN_ADDRESS, 53))
        first = json.loads(stack.enter_context(one.start("node", "--mesh", "m", "--type", "t")).line())
        asked = []

        def texts(asked_name):
            asked.append(asked_name)
            return [b"addr=" + addr.encode() for addr in first["addrs"]]
        threading.Thread(target=serve_dns, args=(server, texts), daemon=True).start()
        (home / "resolv.conf").write_text(f"nameserver {OWN_ADDRESS}\n")
        two.inside += ("unshare", "--mount", "sh", "-c",
                       f'mount --bind {home}/resolv.conf /etc/resolv.conf && exec "$@"', "sh")
        second = json.loads(stack.enter_context(
            two.start("node", "--mesh", "m", "--type", "t", "--seed", first["id"], "--dns-origin", "dns.test")).line())
        all_know_all([(one, first), (two, second)], 10, "the second node finds its seed")
        assert asked[0].startswith("_iroh.") and asked[0].endswith(".dns.test"), asked


def a_seed_by_its_id_and_the_dht(home):
    """In a DHT of twenty nodes of libtorrent (Debian: python3-libtorrent)."""
    try:
        import libtorrent  # pylint: disable=import-outside-toplevel
    except ImportError:
        print("a_seed_by_its_id_and_the_dht: skipped, as there is no libtorrent for Python")
        return
    addresses = [f"10.1.201.{number}" for number in range(1, 21)]
    for address in addresses:
        hosts.ip("address", "add", address + "/32", "dev", "net")
    dht = [libtorrent.session({
        "listen_interfaces": address + ":6881", "enable_dht": True, "enable_lsd": False, "enable_upnp": False,
        "enable_natpmp": False, "dht_bootstrap_nodes": "", "dht_restrict_routing_ips": False,
        "dht_restrict_search_ips": False, "dht_enforce_node_id": False, "dht_prefer_verified_node_ids": False,
        "dht_ignore_dark_internet": False}) for address in addresses]
    for session in dht:
        for address in addresses:
            session.add_dht_node((address, 6881))
    cli.wait_until(lambda: all(session.status().dht_nodes >= 8 for session in dht), 30, "the DHT is complete")
    words = ("node", "--mesh", "m", "--type", "t", "--dht-bootstrap")
    with contextlib.ExitStack() as stack:
        one, two = (stack.enter_context(hosts.Host(home, f"h{n}", f"10.1.0.{n}")) for n in (1, 2))
        first = json.loads(stack.enter_context(one.start(*words, addresses[0] + ":6881")).line())
        second = json.loads(stack.enter_context(
            two.start(*words, addresses[4] + ":6881", "--seed", first["id"])).line())
        all_know_all([(one, first), (two, second)], 60, "the second node finds its seed")


if __name__ == "__main__":
    hosts.enter_or_skip()
    hosts.ip("address", "add", OWN_ADDRESS + "/16", "dev", "net")
    sys.exit(cli.main([two_nodes_with_one_mesh_name, nine_nodes_at_once_and_then_silence,
                       fifty_nodes_at_once_hold_five_to_seven_links, lies_cost_nothing,
                       a_seed_by_name, a_seed_by_its_id_and_pkarr, a_seed_by_its_id_and_dns,
                       a_seed_by_its_id_and_the_dht]))
