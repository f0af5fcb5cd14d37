"""The internet of the lab: who is connected where, and the way of each packet.

No input or output here: a Network gets the packets that hosts send, and the time. It gives each packet to `deliver`
when it has arrived. Between the two are the routers on the way (nat.py), and the delay and loss of each link.
"""

import collections
import heapq
import itertools

from nat_lab import nat, packets

QUEUE_MAX = 20000  # Packets on their way in the whole lab; further ones are dropped.
UPLINK_QUEUE_BYTES = 65536
UDP_HEADER = 8
TIME_TO_LIVE_AT = 8  # In the header of IPv4.


class Link:
    """What connects a host or a site to the network outside it. Delay and loss are those of one direction. `udp_max`
    is the largest UDP payload that passes. `uplink` is the rate of the way out, in bytes a second."""

    def __init__(self, delay=0.0, loss=0.0, is_up=True, udp_max=None, uplink=None):
        self.delay, self.loss, self.is_up, self.udp_max, self.uplink = delay, loss, is_up, udp_max, uplink
        self.busy_until = 0.0

    def is_too_large(self, packet):
        return (self.udp_max is not None and packet.protocol == packets.UDP and
                len(packet.data) - packet.transport - UDP_HEADER > self.udp_max)

    def queue(self, packet, now):
        """How long a packet waits for the uplink; None if the queue is full."""
        waits = max(0.0, self.busy_until - now)
        if waits * self.uplink > UPLINK_QUEUE_BYTES:
            return None
        self.busy_until = now + waits + len(packet.data) / self.uplink
        return self.busy_until - now


class Area:
    """A network in which everybody reaches everybody: the internet, or that behind a router. `members` has who gets the
    packets to an address: a Host, or a Site with the addresses behind it that its router does not translate."""

    def __init__(self, name, site=None, gateway=None):
        self.name, self.site, self.members = name, site, {}
        self.gateway = gateway  # The host that forwards packets to other networks, if it is not the router of a site.

    def attach(self, address, version, member):
        self.members[address] = member
        if self.site and not self.site.router.translates(version):
            self.site.outer.attach(address, version, self.site)

    def detach(self, address):
        self.members.pop(address, None)
        if self.site and self.site.outer.members.get(address) is self.site:
            self.site.outer.detach(address)


class Site:
    """A router and the network behind it. The router itself is a member of the network `outer`."""

    def __init__(self, name, router, outer, link):
        self.name, self.router, self.outer, self.link = name, router, outer, link
        self.inner = Area(name, self)
        if router.address is not None:
            outer.attach(router.address, 4, self)

    def renumber(self, address):
        """The provider gives the router another address: no mapping survives that."""
        self.outer.detach(self.router.address)
        self.router.address = address
        self.router.forget()
        self.outer.attach(address, 4, self)


class Host:
    def __init__(self, name, area, link):
        self.name, self.area, self.link, self.addresses = name, area, link, []

    def move(self, area, addresses):
        """Leaves its network for another. `addresses` are pairs of the address and its IP version."""
        for address, _ in self.addresses:
            self.area.detach(address)
        self.area, self.addresses = area, addresses
        for address, version in addresses:
            area.attach(address, version, self)


class Flow:
    """What one host got from another, whatever addresses it went through."""

    __slots__ = ("packets", "bytes", "first", "last")

    def __init__(self, now):
        self.packets = self.bytes = 0
        self.first = self.last = now


class Network:
    """`deliver(host, data)` gets each packet that arrives. `rng` decides which packets are lost."""

    def __init__(self, deliver, rng):
        self.deliver, self.rng = deliver, rng
        self.internet = Area("internet")
        self.queue, self.order = [], itertools.count()
        self.drops = collections.Counter()
        self.flows = {}
        self.apart = set()  # Pairs of names of hosts between which no packet passes.

    def send(self, host, data, now):
        packet = packets.parse(data)
        if not packet:
            self.drops[host.name, "not understood"] += 1
            return
        packet.origin = host
        self._cross(host, now, self._route, host.area, packet)

    def next_deadline(self):
        return self.queue[0][0] if self.queue else None

    def advance(self, now):
        """Moves all packets whose delay is over."""
        while self.queue and self.queue[0][0] <= now:
            time, _, who, step, target, packet = heapq.heappop(self.queue)
            self._step(who, time, step, target, packet)

    def _cross(self, who, now, step, target, packet):
        """Takes a packet over the link of `who`, a host or a site. Then `step(target, packet, time)` goes on."""
        link = who.link
        if not link.is_up:
            self.drops[who.name, "link is cut"] += 1
        elif link.loss and self.rng.random() < link.loss:
            self.drops[who.name, "lost"] += 1
        elif link.is_too_large(packet):
            self.drops[who.name, "too large"] += 1
        elif (waits := link.queue(packet, now) if link.uplink and step == self._route else 0.0) == link.delay == 0:
            self._step(who, now, step, target, packet)
        elif waits is None or len(self.queue) >= QUEUE_MAX:
            self.drops[who.name, "queue full"] += 1
        else:
            heapq.heappush(self.queue, (now + waits + link.delay, next(self.order), who, step, target, packet))

    def _step(self, who, now, step, target, packet):
        try:
            step(target, packet, now)
        except nat.Dropped as reason:
            self.drops[who.name, str(reason)] += 1

    def _route(self, area, packet, now):
        """Forwards a packet that is in `area`."""
        address = packet.destination[0]
        member = area.members.get(address)
        if area is self.internet and packet.version == 4 and packet.data[TIME_TO_LIVE_AT] <= 2 and not is_group(address, 4):
            raise nat.Dropped("time exceeded")  # The internet is several routers.
        if member:
            self._descend(member, packet, now)
        elif is_group(address, packet.version):
            self._flood(area, packet, now)
        elif area.gateway:
            self._descend(area.gateway, packet, now)
        elif not area.site:
            raise nat.Dropped("no such address")
        else:
            self._leave(area.site, packet, now)

    def _leave(self, site, packet, now):
        packet = site.router.outbound(packet, now)
        if packet.version == 4 and packet.destination[0] == site.router.address:
            if not site.router.kind.hairpinning:
                raise nat.Dropped("no hairpinning")
            self._enter(site, packet, now)
        else:
            self._cross(site, now, self._route, site.outer, packet)

    def _descend(self, member, packet, now):
        step = self._enter if isinstance(member, Site) else self._arrive
        self._cross(member, now, step, member, packet)

    def _enter(self, site, packet, now):
        packet = site.router.inbound(packet, now)
        member = site.inner.members.get(packet.destination[0])
        if not member:
            raise nat.Dropped("no such address")
        self._descend(member, packet, now)

    def _arrive(self, host, packet, now):
        if self.apart and frozenset((packet.origin.name, host.name)) in self.apart:
            raise nat.Dropped("path is cut")
        if packet.protocol == packets.UDP:
            flow = self.flows.setdefault((packet.origin.name, host.name), Flow(now))
            flow.packets += 1
            flow.bytes += len(packet.data)
            flow.last = now
        self.deliver(host, packet.data)

    def _flood(self, area, packet, now):
        """Multicast and broadcast, as mDNS and UPnP use them, stay in the network of a site."""
        if area is self.internet:
            raise nat.Dropped("multicast on the internet")
        for host in {member for member in area.members.values() if isinstance(member, Host)}:
            if host is not packet.origin:
                self._descend(host, packet, now)


def is_group(address, version):
    """Whether it is a multicast address, or may be the broadcast address of a /24."""
    return address >> 120 == 0xff if version == 6 else address >> 28 == 0xe or address & 0xff == 0xff
