"""What can be asked of the process that is the network: each public method of World is a request of lab.py.

Addresses are given out here. Routers are in 198.51.100.0/24 and public hosts in 203.0.113.0/24, which no real network
uses (RFC 5737).
"""

import ipaddress
import itertools
import os
import random
import struct

from nat_lab import nat, namespaces, packets
from nat_lab.network import Area, Host, Link, Network, Site

ROUTERS = ipaddress.ip_network("198.51.100.0/24")
PUBLIC_HOSTS = ipaddress.ip_network("203.0.113.0/24")
LAN_CARD = "lan0"  # Of a Linux router, beside the one to the internet.
# The names are those that miniupnpd expects, so that it can forward ports here.
ROUTER_RULES = f"""
table inet filter {{
    chain miniupnpd {{ }}
    chain prerouting_miniupnpd {{ }}
    chain postrouting_miniupnpd {{ }}
    chain forward {{
        type filter hook forward priority 0; policy drop;
        ct state established,related accept
        iifname {LAN_CARD} accept
        jump miniupnpd
    }}
    chain prerouting {{ type nat hook prerouting priority -100; jump prerouting_miniupnpd; }}
    chain postrouting {{
        type nat hook postrouting priority 100;
        jump postrouting_miniupnpd
        oifname {namespaces.CARD} masquerade
    }}
}}
"""
PROTOCOLS = {"udp": packets.UDP, "tcp": packets.TCP}


class Refused(Exception):
    """What is wrong with a request; one line."""


class LinuxSite:
    """A network behind a host that is a router. The kernel of that host does all that a nat.Router does elsewhere."""

    def __init__(self, router, gateway, lan):
        self.router, self.inner, self.lan = self, Area(gateway.name, gateway=gateway), lan
        self.link, self.address, self.families = router.link, None, (4,)

    @staticmethod
    def translates(_):
        return True


class World:
    def __init__(self, clock, seed):
        self.clock, self.rng = clock, random.Random(seed)
        self.network = Network(self._write, self.rng)
        self.sites, self.hosts = {}, {}
        self.namespaces, self.tuns, self.readers = {}, {}, {}
        self.routers, self.public_hosts = ROUTERS.hosts(), PUBLIC_HOSTS.hosts()
        self.capture_file = None
        self.numbers = itertools.count(10)  # The last part of private addresses, counted over all sites.

    def send(self, host, data):
        """A packet that a host has sent."""
        now = self.clock()
        if self.capture_file:
            self._capture(data, now)
        self.network.send(host, data, now)

    def _write(self, host, data):
        if self.capture_file:
            self._capture(data, self.clock())
        try:
            os.write(self.tuns[host.name], data)
        except OSError:  # The card is down.
            self.network.drops[host.name, "card is down"] += 1

    # ---- building ----

    def site(self, name, kind, behind, lan, families, udp_lifetime, **link):
        if kind not in nat.KINDS:
            raise Refused(f"unknown kind of router '{kind}': there are {', '.join(nat.KINDS)}")
        self._check_name(name)
        kind = nat.KINDS[kind]
        router = nat.Router(kind, None, self.rng, udp_lifetime)
        behind = self._site(behind) if behind else None
        if 4 in (families or kind.families) and router.translates(4):
            router.address = int(self._router_address(behind))
        outer = behind.inner if behind else self.network.internet
        site = self.sites[name] = Site(name, router, outer, Link(**link))
        site.behind = behind
        site.families, site.lan, site.number = families or kind.families, ipaddress.ip_network(lan), len(self.sites)
        return {"address": text_of(router.address)}

    def linux_site(self, name, router, lan):
        """Makes a router of a host, with a network behind it."""
        self._check_name(name)
        lan, namespace = ipaddress.ip_network(lan), self.namespaces[router]
        gateway = Host(f"{name}:{LAN_CARD}", None, Link())
        self.sites[name] = LinuxSite(self.hosts[router], gateway, lan)
        self.tuns[gateway.name] = namespaces.add_card(namespace, LAN_CARD)
        self.readers[self.tuns[gateway.name]] = gateway
        gateway.move(self.sites[name].inner, [(int(lan[1]), 4)])
        namespaces.configure(namespace, [f"addr add {lan[1]}/{lan.prefixlen} broadcast + dev {LAN_CARD}",
                                         f"link set {LAN_CARD} up"])
        namespaces.forward_and_translate(namespace, ROUTER_RULES)

    def host(self, name, site, families, address, **link):
        self._check_name(name)
        self.namespaces[name], self.tuns[name] = namespaces.create()
        self.readers[self.tuns[name]] = self.hosts[name] = Host(name, None, Link(**link))
        return self._connect(self.hosts[name], site, families, address,
                             ["link set lo up", f"link set {namespaces.CARD} up"])

    def _check_name(self, name):
        if name in self.sites or name in self.hosts:
            raise Refused(f"there is a '{name}' already")

    def _site(self, name):
        if name not in self.sites:
            raise Refused(f"no site '{name}'")
        return self.sites[name]

    def _translating(self, name):
        site = self._site(name)
        if isinstance(site, LinuxSite):
            raise Refused(f"the router of '{name}' is a host: run commands on it instead")
        return site

    def _router_address(self, behind):
        return self._lan_address(behind) if behind else next(self.routers)

    def _lan_address(self, site):
        if not site.router.translates(4):
            return next(self.public_hosts)
        number = next(self.numbers)
        if number >= site.lan.num_addresses - 1:
            raise Refused(f"{site.lan} has no more addresses: choose a larger 'lan'")
        return site.lan[number]

    def _connect(self, host, site_name, families, address4, lines):
        """Gives a host addresses in a site, or on the internet. `address4` is one of the user's choice, or None."""
        site = self._site(site_name) if site_name else None
        addresses = []
        for version in families or (site.families if site else (4, 6)):
            address, more = self._address4(site, address4) if version == 4 else self._address6(site)
            addresses.append((int(address), version))
            lines += more
        host.move(site.inner if site else self.network.internet, addresses)
        namespaces.configure(self.namespaces[host.name], lines)
        for address in (address for address, version in addresses if version == 6):
            namespaces.wait_until_local(self.namespaces[host.name], address)
        return {"addresses": [text_of(address) for address, _ in addresses]}

    def _address4(self, site, chosen):
        free = chosen or (self._lan_address(site) if site else next(self.public_hosts))
        address = ipaddress.ip_address(free)
        card = namespaces.CARD
        is_private = site and site.router.translates(4)
        gateway, length = (site.lan[1], site.lan.prefixlen) if is_private else (PUBLIC_HOSTS[-2], 32)
        return address, [f"addr add {address}/{length} broadcast + dev {card}" if is_private else
                         f"addr add {address}/{length} dev {card}",
                         f"route replace default via {gateway} dev {card} onlink"]

    def _address6(self, site):
        address = ipaddress.ip_address(f"2001:db8:{site.number if site else 0:x}::{next(self.numbers):x}")
        return address, [f"addr add {address}/64 dev {namespaces.CARD} nodad",
                         f"route replace ::/0 dev {namespaces.CARD}"]

    # ---- changing ----

    def move(self, name, site, families, address):
        """The host leaves its network, with all addresses, and then is in another one, or in the same anew."""
        card = namespaces.CARD
        return self._connect(self.hosts[name], site, families, address,
                             [f"addr flush dev {card} scope global"])

    def renumber(self, name):
        site = self._translating(name)
        if site.router.address is None:
            raise Refused(f"the router of '{name}' has no address of its own")
        site.renumber(int(self._router_address(site.behind)))
        return {"address": text_of(site.router.address)}

    def forget_mappings(self, name):
        self._translating(name).router.forget()

    def forward(self, name, host, protocol, port):
        router = self._translating(name).router
        for inside, version in self.hosts[host].addresses:
            router.forward(PROTOCOLS[protocol], port, (inside, port), version)

    def link(self, name, **changes):
        """Changes the attributes of a host's or a site's link."""
        for key, value in changes.items():
            setattr((self.hosts.get(name) or self._site(name)).link, key, value)

    def apart(self, one, other, is_cut):
        """Breaks the path between two hosts, and nothing else."""
        change = self.network.apart.add if is_cut else self.network.apart.discard
        change(frozenset((self.hosts[one].name, self.hosts[other].name)))

    def plug(self, name, is_in):
        namespaces.set_carrier(self.tuns[name], is_in)

    # ---- looking ----

    def capture(self, path):
        """A file in the format of tcpdump, with microseconds and bare IP packets."""
        self.capture_file = open(path, "wb", buffering=0)
        self.capture_file.write(struct.pack("=IHHIIII", 0xa1b2c3d4, 2, 4, 0, 0, 65535, 101))

    def _capture(self, data, now):
        seconds, rest = divmod(now, 1)
        self.capture_file.write(struct.pack("=IIII", int(seconds), int(rest * 1e6), len(data), len(data)) + data)

    def settle(self):
        """The engine forwards all waiting packets before each request."""

    def mappings(self, name):
        return [(packets.PROTOCOL_NAMES[protocol], pair(inside), pair(outside))
                for protocol, inside, outside in self._translating(name).router.table(self.clock())]

    def flows(self):
        return [{"from": source, "to": target, **{key: getattr(flow, key) for key in flow.__slots__}}
                for (source, target), flow in self.network.flows.items()]

    def drops(self):
        return [(name, reason, count) for (name, reason), count in self.network.drops.items()]


def text_of(address):
    return None if address is None else str(ipaddress.ip_address(address))


def pair(endpoint):
    return text_of(endpoint[0]), endpoint[1]
