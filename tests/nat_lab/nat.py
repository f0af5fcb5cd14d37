"""What home routers, carriers and firewalls do to packets, in the words of RFC 4787 (UDP) and RFC 5382 (TCP).

No input or output here: a Router gets packets and the time, and returns packets or the reason why it drops them.
"""

import dataclasses
import random

from nat_lab import packets

# When a host gets another outer port (mapping), and whom the router lets in through it (filtering): RFC 4787, sections
# 4.1 and 5.
ENDPOINT_INDEPENDENT = "endpoint-independent"
ADDRESS_DEPENDENT = "address-dependent"
ADDRESS_AND_PORT_DEPENDENT = "address-and-port-dependent"
# Which port a new mapping gets; RFC 4787, section 4.2.
PRESERVED, RANDOM, SEQUENTIAL = "preserved", "random", "sequential"

UDP_LIFETIME = 120.0  # Seconds without an outgoing packet; the least that RFC 4787, REQ-5 allows.
TCP_LIFETIME = 7440.0  # RFC 5382, REQ-5.
ICMP_LIFETIME = 60.0  # RFC 5508, REQ-2.
PORT_MIN, PORT_MAX = 1024, 65535
MAPPINGS_MAX = 16384  # Of one router. When it is full, expired ones go; if there are none, the packet is dropped.


@dataclasses.dataclass(frozen=True)
class Kind:
    """A kind of router. Without a `mapping`, it does not translate: hosts behind it have public addresses. Without a
    `filtering`, everybody may send to them. IPv6 is never translated, but filtered in the same way (RFC 6092)."""

    summary: str
    mapping: str | None
    filtering: str | None
    ports: str = PRESERVED
    hairpinning: bool = True
    passes: tuple = ()  # The pairs (protocol, port of the other side) that may leave; port None is any. Empty: all.
    families: tuple = (4,)
    is_kernel: bool = False  # The router is a host of its own, on which the kernel does all this.


KINDS = {
    "public": Kind("no NAT and no firewall", None, None),
    "firewall": Kind("public addresses behind a firewall that lets in only answers", None, ADDRESS_AND_PORT_DEPENDENT),
    "full-cone": Kind("one outer port for each inner one, open to everybody",
                      ENDPOINT_INDEPENDENT, ENDPOINT_INDEPENDENT),
    "address-restricted": Kind("one outer port, open to addresses that were sent to",
                               ENDPOINT_INDEPENDENT, ADDRESS_DEPENDENT),
    "port-restricted": Kind("one outer port, open to addresses and ports that were sent to; most home routers",
                            ENDPOINT_INDEPENDENT, ADDRESS_AND_PORT_DEPENDENT),
    "symmetric": Kind("another random outer port for each receiver; many companies and mobile networks",
                      ADDRESS_AND_PORT_DEPENDENT, ADDRESS_AND_PORT_DEPENDENT, RANDOM),
    "symmetric-counted": Kind("another outer port for each receiver, counted up",
                              ADDRESS_AND_PORT_DEPENDENT, ADDRESS_AND_PORT_DEPENDENT, SEQUENTIAL),
    "no-hairpin": Kind("port-restricted, and its own hosts cannot reach each other at the outer address",
                       ENDPOINT_INDEPENDENT, ADDRESS_AND_PORT_DEPENDENT, hairpinning=False),
    "no-udp": Kind("port-restricted, but no UDP leaves it", ENDPOINT_INDEPENDENT, ADDRESS_AND_PORT_DEPENDENT,
                   passes=((packets.TCP, None), (packets.ICMP, None))),
    "https-only": Kind("port-restricted, but only TCP to port 443 leaves it",
                       ENDPOINT_INDEPENDENT, ADDRESS_AND_PORT_DEPENDENT, passes=((packets.TCP, 443),)),
    "linux": Kind("the NAT of the Linux kernel, on a router of its own that can run further programs",
                  ENDPOINT_INDEPENDENT, ADDRESS_AND_PORT_DEPENDENT, is_kernel=True),
    "ipv6-only": Kind("no IPv4; a firewall lets in only answers", None, ADDRESS_AND_PORT_DEPENDENT, families=(6,)),
}


class Dropped(Exception):
    """Why a packet does not go on."""


class Mapping:
    """The outer endpoint that stands for an inner one, and to whom was sent through it, at what time."""

    __slots__ = ("inside", "outside", "key", "sent", "used")

    def __init__(self, inside, outside, key, now):
        self.inside, self.outside, self.key, self.sent, self.used = inside, outside, key, {}, now


class Router:
    """The state of one router. Its outer IPv4 address is `address`."""

    def __init__(self, kind, address, rng=None, udp_lifetime=UDP_LIFETIME):
        self.kind, self.address, self.rng = kind, address, rng or random.Random()
        self.lifetimes = {packets.UDP: udp_lifetime, packets.TCP: TCP_LIFETIME}
        self.next_port = self.rng.randint(PORT_MIN, PORT_MAX)
        self.forwards = {}
        self.forget()

    def forget(self):
        """Loses all mappings, as after a restart. Forwarded ports stay."""
        self.by_inside, self.by_outside = {}, {}

    def forward(self, protocol, port, inside, version=4):
        """Opens an outer port for an inner endpoint, as a user does on the page of the router."""
        self.forwards[protocol, (self.address, port) if version == 4 else inside] = inside

    def translates(self, version):
        return version == 4 and self.kind.mapping is not None

    def outbound(self, packet, now):
        """A packet from inside, as it leaves."""
        if packet.quoted:
            return self._error_outbound(packet, now)
        self._check_passes(packet)
        if self.kind.filtering is None:
            return packet
        inside, remote = packet.source, packet.destination
        outside = self._forwarded_outside(packet.protocol, inside)
        if not outside:
            mapping = self._mapping_for(packet.protocol, inside, remote, self.translates(packet.version), now)
            mapping.used = mapping.sent[self._permission(remote)] = now
            outside = mapping.outside
        if outside != inside:
            packet.set_source(outside)
        return packet

    def inbound(self, packet, now):
        """A packet from outside, as it reaches the inner network."""
        if packet.quoted:
            return self._error_inbound(packet, now)
        if self.kind.filtering is None:
            return packet
        inside = self.forwards.get((packet.protocol, packet.destination))
        if not inside:
            mapping = self._live(self.by_outside.get((packet.protocol, packet.destination)), packet.protocol, now)
            if not mapping:
                raise Dropped("no mapping")
            self._check_permitted(mapping, packet, now)
            inside = mapping.inside
        if inside != packet.destination:
            packet.set_destination(inside)
        return packet

    def table(self, now):
        """The live mappings, for tests and people: (protocol, inner endpoint, outer endpoint)."""
        return [(protocol, mapping.inside, mapping.outside) for (protocol, _), mapping in self.by_outside.items()
                if self._live(mapping, protocol, now)]

    def _check_passes(self, packet):
        passes = self.kind.passes
        if passes and (packet.protocol, packet.destination[1]) not in passes and (packet.protocol, None) not in passes:
            raise Dropped("not allowed out")

    def _check_permitted(self, mapping, packet, now):
        if self.kind.filtering == ENDPOINT_INDEPENDENT:
            return
        sent = mapping.sent.get(self._permission(packet.source))
        if sent is None or now - sent > self._lifetime(packet.protocol):
            raise Dropped("filtered")

    def _permission(self, remote):
        return remote[0] if self.kind.filtering == ADDRESS_DEPENDENT else remote

    def _lifetime(self, protocol):
        return self.lifetimes.get(protocol, ICMP_LIFETIME)

    def _live(self, mapping, protocol, now):
        return mapping if mapping and now - mapping.used <= self._lifetime(protocol) else None

    def _forwarded_outside(self, protocol, inside):
        for (known, outside), target in self.forwards.items():
            if known == protocol and target == inside:
                return outside
        return None

    def _mapping_for(self, protocol, inside, remote, translates, now):
        key = protocol, inside
        if translates and self.kind.mapping == ADDRESS_DEPENDENT:
            key += remote[:1]
        elif translates and self.kind.mapping == ADDRESS_AND_PORT_DEPENDENT:
            key += remote
        old = self.by_inside.get(key)
        if self._live(old, protocol, now):
            return old
        if old:
            self._remove(protocol, old)
        return self._new_mapping(protocol, inside, key, translates, now)

    def _new_mapping(self, protocol, inside, key, translates, now):
        if len(self.by_outside) >= MAPPINGS_MAX:
            self._remove_expired(now)
        outside = (self.address, self._free_port(protocol, inside[1], now)) if translates else inside
        mapping = self.by_inside[key] = self.by_outside[protocol, outside] = Mapping(inside, outside, key, now)
        return mapping

    def _free_port(self, protocol, wanted, now):
        if len(self.by_outside) >= MAPPINGS_MAX:
            raise Dropped("table full")
        port = wanted if self.kind.ports == PRESERVED else self._next_port()
        while not self._is_free(protocol, port, now):
            port = self._next_port()
        return port

    def _next_port(self):
        if self.kind.ports != SEQUENTIAL:
            return self.rng.randint(PORT_MIN, PORT_MAX)
        self.next_port = self.next_port + 1 if self.next_port < PORT_MAX else PORT_MIN
        return self.next_port

    def _is_free(self, protocol, port, now):
        key = protocol, (self.address, port)
        taken = self.by_outside.get(key)
        if taken and not self._live(taken, protocol, now):
            self._remove(protocol, taken)
            taken = None
        return not taken and key not in self.forwards

    def _remove(self, protocol, mapping):
        self.by_inside.pop(mapping.key, None)
        self.by_outside.pop((protocol, mapping.outside), None)

    def _remove_expired(self, now):
        for (protocol, _), mapping in list(self.by_outside.items()):
            if not self._live(mapping, protocol, now):
                self._remove(protocol, mapping)

    # An ICMP error goes the opposite way of the packet that it quotes, and does not change any mapping (RFC 5508, REQ-3
    # to REQ-6).

    def _error_inbound(self, packet, now):
        quoted = packet.quoted
        if not self.translates(packet.version):
            return packet
        mapping = self._live(self.by_outside.get((quoted.protocol, quoted.source)), quoted.protocol, now)
        inside = mapping.inside if mapping else self.forwards.get((quoted.protocol, quoted.source))
        if not inside:
            raise Dropped("error about no mapping")
        quoted.set_source(inside)
        packet.replace_quoted()
        packet.set_destination((inside[0], 0))
        return packet

    def _error_outbound(self, packet, now):
        quoted = packet.quoted
        if not self.translates(packet.version):
            return packet
        outside = self._outside_of(quoted.protocol, quoted.destination, quoted.source, now)
        if not outside:
            raise Dropped("error about no mapping")
        quoted.set_destination(outside)
        packet.replace_quoted()
        packet.set_source((self.address, 0))
        return packet

    def _outside_of(self, protocol, inside, remote, now):
        """Where `remote` must have sent a packet that reached `inside`."""
        for (known, outside), mapping in self.by_outside.items():
            if known == protocol and mapping.inside == inside and self._live(mapping, protocol, now) and (
                    self.kind.filtering == ENDPOINT_INDEPENDENT or self._permission(remote) in mapping.sent):
                return outside
        return self._forwarded_outside(protocol, inside)
