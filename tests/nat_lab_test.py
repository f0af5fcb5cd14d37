#!/usr/bin/env python3
"""Each kind of router in the lab does to real packets what its description says: which outer ports it shows to others,
and whom it lets in through them. The rest of the lab, too: links, moves, and what remains of a lab that was killed."""

import errno
import itertools
import json
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import time

import cli_support as cli
import nat_lab
from nat_lab import nat

SECONDS = 5
PORTS = (4001, 4002)


def receive(sock, seconds=SECONDS):
    """The next datagram and its sender."""
    sock.settimeout(seconds * cli.SLOW)
    return sock.recvfrom(2048)


def waiting(sock):
    """All that has arrived."""
    sock.setblocking(False)
    found = []
    while True:
        try:
            found.append(sock.recvfrom(2048)[0])
        except BlockingIOError:
            return found


def exchange(one, address, other):
    """Sends a datagram, and returns from where it seems to come."""
    one.sendto(b"hello", address)
    return receive(other)[1]


class Servers:
    """Two public hosts with two ports each, as RFC 5780 needs them to find out what a NAT does."""

    def __init__(self, lab):
        self.lab = lab
        hosts = lab.host("server1"), lab.host("server2")
        self.sockets = {(host.address, port): host.socket(port=port) for host in hosts for port in PORTS}
        self.addresses = list(self.sockets)

    def seen_from(self, inside):
        """The outer endpoints that the four ports see, in the order of `addresses`."""
        return [exchange(inside, address, self.sockets[address]) for address in self.addresses]

    def let_in(self, inside):
        """Which of the ports reach the outer endpoint that the first one sees, after only that one was sent to."""
        outside = exchange(inside, self.addresses[0], self.sockets[self.addresses[0]])
        for number, address in enumerate(self.addresses):
            self.sockets[address].sendto(str(number).encode(), outside)
        self.lab.settle()
        return sorted(int(data) for data in waiting(inside))


LET_IN = {None: [0, 1, 2, 3], nat.ENDPOINT_INDEPENDENT: [0, 1, 2, 3], nat.ADDRESS_DEPENDENT: [0, 1],
          nat.ADDRESS_AND_PORT_DEPENDENT: [0]}


def every_kind_maps_and_filters_as_it_says(_):
    with nat_lab.Lab() as lab:
        servers = Servers(lab)
        for name, kind in nat_lab.KINDS.items():
            if kind.passes or 4 not in kind.families:
                continue
            host = lab.site(name, name).host("host-" + name)
            let_in = servers.let_in(host.socket())
            assert let_in == LET_IN[kind.filtering], (name, let_in)
            check_mapping(name, kind, host, servers)


def check_mapping(name, kind, host, servers):
    inside = host.socket()
    seen = servers.seen_from(inside)
    ports = [port for _, port in seen]
    own = inside.getsockname()[1]
    assert (seen[0][0] == host.address) == (kind.mapping is None), (name, seen)
    assert seen == servers.seen_from(inside), f"{name}: a mapping lasts"
    if kind.mapping != nat.ADDRESS_AND_PORT_DEPENDENT:
        assert ports == [own] * 4, (name, own, ports)
        return
    assert len(set(ports)) == 4, (name, ports)
    steps = {after - before for before, after in itertools.pairwise(ports)}
    assert (steps <= {1, nat.PORT_MIN - nat.PORT_MAX}) == (kind.ports == nat.SEQUENTIAL), (name, ports)


def a_carrier_translates_again(_):
    """Behind two routers, the stricter one decides."""
    with nat_lab.Lab() as lab:
        servers = Servers(lab)
        carrier = lab.site("carrier", "symmetric", lan=nat_lab.CARRIER_LAN)
        home = lab.site("home", "full-cone", behind=carrier)
        inside = home.host("host").socket()
        assert home.address.startswith("100.64.0."), home.address
        assert servers.let_in(inside) == [0]
        seen = servers.seen_from(inside)
        assert len(set(seen)) == 4 and {address for address, _ in seen} == {carrier.address}, seen
        assert {outside[0] for _, _, outside in home.mappings()} == {home.address}


def connects(host, address, port):
    """Whether TCP gets through, which the lab knows at once: it counts what it drops."""
    with host.socket(socket.SOCK_STREAM) as sock:
        sock.settimeout(0.3)
        try:
            sock.connect((address, port))
            return True
        except TimeoutError:
            return False


def firewalls_block_what_they_say(_):
    with nat_lab.Lab() as lab:
        server = lab.host("server")
        listeners = [server.socket(socket.SOCK_STREAM, port) for port in (443, 80)]
        for listener in listeners:
            listener.listen()
        expected = {"no-udp": (True, True), "https-only": (True, False), "port-restricted": (True, True)}
        for kind, passes in expected.items():
            host = lab.site(kind, kind).host("host-" + kind)
            assert tuple(connects(host, server.address, port) for port in (443, 80)) == passes, kind
            host.socket().sendto(b"", (server.address, 443))
        dropped = {name for name, reason, _ in lab.drops() if reason == "not allowed out"}
        assert dropped == {"host-no-udp", "host-https-only"}, dropped
        assert {flow["from"] for flow in lab.flows()} == {"host-port-restricted"}, lab.flows()


def ipv6_is_filtered_but_not_translated(_):
    with nat_lab.Lab() as lab:
        server = lab.host("server")
        host = lab.site("home", "ipv6-only").host("host")
        outside, inside = (one.socket(family=socket.AF_INET6) for one in (server, host))
        stranger = server.socket(family=socket.AF_INET6)
        (address,) = host.addresses
        stranger.sendto(b"unasked", (address, inside.getsockname()[1]))
        assert exchange(inside, (server.addresses[1], outside.getsockname()[1]), outside)[0] == address
        outside.sendto(b"answer", (address, inside.getsockname()[1]))
        assert receive(inside)[0] == b"answer"


def neighbours_meet_at_the_outer_address(_):
    """Hairpinning: the one sees the other at its outer address. And both are in one network."""
    with nat_lab.Lab() as lab:
        servers = Servers(lab)
        for kind, works in (("full-cone", True), ("no-hairpin", False)):
            site = lab.site(kind, kind)
            hosts = site.host(kind + "-1"), site.host(kind + "-2")
            one, other = (host.socket() for host in hosts)
            outside, own = servers.seen_from(other)[0], servers.seen_from(one)[0]
            one.sendto(b"by the outer address", outside)
            if works:
                assert receive(other) == (b"by the outer address", own)
            one.sendto(b"by the inner address", (hosts[1].address, other.getsockname()[1]))
            assert receive(other) == (b"by the inner address", (hosts[0].address, one.getsockname()[1]))
            assert works == ("no hairpinning" not in {reason for _, reason, _ in lab.drops()})


def a_mapping_ends(_):
    """By itself, when the router restarts, and when it gets a new address; a forwarded port stays."""
    with nat_lab.Lab() as lab:
        servers = Servers(lab)
        site = lab.site("home", "symmetric", udp_lifetime=0.2)
        host = site.host("host")
        inside = host.socket()
        first = servers.seen_from(inside)[0]
        cli.wait_until(lambda: not site.mappings(), SECONDS, "the mappings expire")
        second = servers.seen_from(inside)[0]
        assert second != first
        site.forget_mappings()
        assert site.mappings() == []
        site.renumber()
        assert site.address != first[0] and servers.seen_from(inside)[0][0] == site.address
        opened = host.socket(port=7000)
        site.forward(host, 7000)
        servers.sockets[servers.addresses[0]].sendto(b"unasked", (site.address, 7000))
        assert receive(opened)[0] == b"unasked"


def a_linux_router_maps_ports(_):
    """By NAT-PMP (RFC 6886): requests for the outer address, and for a port."""
    with nat_lab.Lab() as lab:
        server, home = lab.host("server"), lab.site("home", "linux")
        home.map_ports()
        asking, gateway = home.host("host").socket(port=6000), ("192.168.1.1", 5351)

        def answer(request, result):
            asking.sendto(request, gateway)
            return select.select([asking], [], [], 0.2)[0] and receive(asking)[0].startswith(result)
        cli.wait_until(lambda: answer(b"\0\0", b"\0\x80\0\0"), SECONDS, "the port mapper answers")
        assert answer(struct.pack("!BBHHHI", 0, 1, 0, 6000, 7000, 3600), b"\0\x81\0\0")
        server.socket().sendto(b"unasked", (home.address, 7000))
        assert receive(asking)[0] == b"unasked"


def errors_find_their_way(_):
    """A closed port is reported through the NATs of both sides."""
    with nat_lab.Lab() as lab:
        open_site, strict = lab.site("open", "full-cone"), lab.site("strict", "symmetric")
        one, other = open_site.host("one"), strict.host("other")
        opened = one.socket(port=5000)
        open_site.forward(one, 5000)
        closing = other.socket()
        back = exchange(closing, (open_site.address, 5000), opened)
        closing.close()
        opened.connect(back)
        assert refused_after_send(opened), lab.drops()
        opened.close()
        asking = other.socket()
        asking.connect((open_site.address, 5000))
        assert refused_after_send(asking), lab.drops()


def refused_after_send(sock):
    sock.settimeout(SECONDS)
    sock.send(b"anybody there?")
    try:
        sock.recv(10)
    except OSError as error:
        return error.errno == errno.ECONNREFUSED
    return False


def links_delay_lose_and_break(_):
    with nat_lab.Lab(seed="1") as lab:
        server, site = lab.host("server"), lab.site("home", delay=0.02)
        inside, outside = site.host("host").socket(), server.socket(port=4000)
        times = []

        def is_prompt():
            start = time.monotonic()
            outside.sendto(b"pong", exchange(inside, (server.address, 4000), outside))
            receive(inside)
            times.append(time.monotonic() - start)
            return len(times) >= 10 and min(times) < 0.045 * cli.SLOW

        cli.wait_until(is_prompt, SECONDS, "a round trip that takes the link's delay twice, and no more")
        assert min(times) >= 0.04, times
        site.set_link(delay=0, loss=0.3)
        for number in range(400):
            inside.sendto(str(number).encode(), (server.address, 4000))
        site.cut()
        inside.sendto(b"into the void", (server.address, 4000))
        site.restore()
        site.set_link(loss=0)
        got = waiting(outside)
        assert 240 < len(got) < 320 and b"into the void" not in got, len(got)


def a_capture_has_each_packet_twice(home):
    with nat_lab.Lab() as lab:
        server, site = lab.host("server"), lab.site("home", "symmetric")
        inside, outside = site.host("host").socket(), server.socket(port=4000)
        lab.capture(home / "lab.pcap")
        seen = exchange(inside, (server.address, 4000), outside)
        data = (home / "lab.pcap").read_bytes()
        length, packet = 28 + len(b"hello"), 24 + 16  # The headers of the file, and of a packet in it.
        assert len(data) == 24 + 2 * (16 + length), len(data)
        ports = [struct.unpack_from("!H", data, packet + number * (16 + length) + 20)[0] for number in (0, 1)]
        assert ports == [inside.getsockname()[1], seen[1]], ports


def a_host_moves(_):
    with nat_lab.Lab() as lab:
        server, home, cafe = lab.host("server"), lab.site("home"), lab.site("cafe", "symmetric", lan="10.0.0.0/24")
        host, outside = home.host("host"), server.socket(port=4000)
        inside = host.socket()
        assert exchange(inside, (server.address, 4000), outside)[0] == home.address
        for target, expected in ((cafe, cafe.address), (None, None)):
            before = host.address
            host.move(target)
            assert host.address != before
            assert exchange(inside, (server.address, 4000), outside)[0] == (expected or host.address)
        host.unplug()
        assert " DOWN " in host.run(["ip", "-brief", "link", "show", "eth0"], capture_output=True).stdout.decode()
        host.plug()
        assert exchange(inside, (server.address, 4000), outside)[0] == host.address


USER = """
import sys, nat_lab
lab = nat_lab.Lab()
child = lab.host("host").popen(["sh", "-c", "sleep 600 & echo $!; wait"])
print(lab.folder, lab.engine.pid, flush=True)
sys.stdin.read()
"""


def start_user():
    """A process that uses a lab: itself, the folder of the lab, and the pids of its engine and of a program in it."""
    user = subprocess.Popen([sys.executable, "-c", USER], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            env=dict(os.environ, PYTHONPATH="tests"))
    words = (user.stdout.readline() + user.stdout.readline()).decode().split()
    folder = next(word for word in words if "/" in word)
    engine = int(words[words.index(folder) + 1])
    return user, folder, engine, next(int(word) for word in words if word.isdigit() and int(word) != engine)


def nothing_remains_of_a_killed_lab(_):
    for is_engine_killed in (False, True):
        user, folder, engine, program = start_user()
        if is_engine_killed:
            os.kill(engine, signal.SIGKILL)
        user.kill()
        user.wait()
        if is_engine_killed:
            with nat_lab.Lab():
                pass
        cli.wait_until(lambda: not cli.is_alive(program), SECONDS, "the program on the host ends")
        cli.wait_until(lambda: not os.path.exists(folder), SECONDS, "the folder is removed")
        cli.wait_until(lambda: not cli.is_alive(engine), SECONDS, "the engine ends")


def a_node_joins_from_behind_a_router(_):
    with nat_lab.Lab() as lab:
        server, laptop = lab.host("server"), lab.site("home").host("laptop")
        node = cli.BIN / "grapevine", "node", "--mesh", "mesh1", "--type"
        with server.popen([*node, "broker"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as seed:
            ready = json.loads(seed.stdout.readline())
            command = [*node, "worker", "--seed", ready["ticket"]]
            with laptop.popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as worker:
                name = json.loads(worker.stdout.readline())["name"]

                def listed():
                    answer = laptop.run([cli.BIN / "grapevine", "ls", "--json"], capture_output=True)
                    return answer.returncode == 0 and {n["name"] for n in json.loads(answer.stdout)["nodes"]}
                cli.wait_until(lambda: listed() == {ready["name"], name}, 20, "both are in the directory")
                worker.kill()
            seed.kill()


def the_command_shows_who_reaches_whom(home):
    code, out, err = cli.run(home, "lab", "nat", "--kinds", "public,https-only", "--for", "3s", "--json")
    assert code == 0, err
    paths = {(path["from"], path["to"]): path["path"] for path in json.loads(out)["paths"]}
    assert paths["data-centre-1", "home1-1"] == paths["home1-1", "home1-2"] == "direct", paths
    assert paths["data-centre-1", "home2-1"] == "none", paths


if __name__ == "__main__":
    reason = nat_lab.why_not()
    if reason:
        print("skipped:", reason)
        sys.exit(77)
    sys.exit(cli.main([every_kind_maps_and_filters_as_it_says, a_carrier_translates_again,
                       firewalls_block_what_they_say, ipv6_is_filtered_but_not_translated,
                       neighbours_meet_at_the_outer_address, a_mapping_ends, a_linux_router_maps_ports,
                       errors_find_their_way, links_delay_lose_and_break, a_host_moves,
                       a_capture_has_each_packet_twice,
                       nothing_remains_of_a_killed_lab, a_node_joins_from_behind_a_router,
                       the_command_shows_who_reaches_whom]))
