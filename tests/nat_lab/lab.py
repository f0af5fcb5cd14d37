"""Builds a lab, and runs programs on its hosts. docs/reference/nat-lab.md has examples."""

import json
import os
import secrets
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

from nat_lab import namespaces
from nat_lab.namespaces import Unavailable
from nat_lab.nat import KINDS, UDP_LIFETIME

PREFIX = "gv-lab-"  # Then the pid of the process that uses the lab.
HOME_LAN = "192.168.1.0/24"  # That of every site, as in reality: a private address says nothing in another home.
# miniupnpd maps no ports for the addresses that are reserved for documentation. No packet leaves the lab.
LINUX_ROUTERS = "25.0.0."
CARRIER_LAN = "100.64.0.0/24"  # For a site that has other sites behind it (RFC 6598).
PORT_MAPPER_SETTINGS = f"""ext_ifname={namespaces.CARD}
listening_ip=lan0
enable_upnp=yes
enable_natpmp={{natpmp}}
secure_mode=yes
uuid=6b8f5c1e-0000-4000-8000-000000000001
allow 1024-65535 0.0.0.0/0 1024-65535
deny 0-65535 0.0.0.0/0 0-65535
"""
REPLY_BYTES_MAX = 1 << 20


class Lab:
    """An internet of its own, with hosts and sites. A `with` block ends everything in it. `seed` repeats the choices of
    random ports and lost packets."""

    def __init__(self, seed=None):
        why = why_not()
        if why:
            raise Unavailable(why)
        remove_leftovers()
        self.seed = seed or secrets.token_hex(4)
        self.folder = Path(tempfile.mkdtemp(prefix=f"{PREFIX}{os.getpid()}-"))
        self.control, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with theirs:
            self.engine = subprocess.Popen(
                [sys.executable, "-S", "-m", "nat_lab.engine", str(theirs.fileno()), str(self.folder), self.seed],
                cwd=Path(__file__).parent.parent, pass_fds=[theirs.fileno()], start_new_session=True)
        self.hosts = []
        self.linux_addresses = (LINUX_ROUTERS + str(number) for number in range(1, 255))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        """Ends all programs on the hosts, and removes their files."""
        for host in self.hosts:
            os.close(host.namespace)
        self.control.close()
        self.engine.wait()

    def site(self, name, kind="port-restricted", behind=None, lan=HOME_LAN, families=None, udp_lifetime=UDP_LIFETIME,
             **link):
        """A network behind a router of a `kind` (nat.KINDS). `behind` is the site that this router is in, if it is not
        on the internet. `families` are the IP versions: (4,), (4, 6) or (6,). `link` is `delay` in seconds for one
        direction, and `loss` from 0 to 1, of its connection to the outside."""
        if KINDS.get(kind) and KINDS[kind].is_kernel:
            return self._linux_site(name, kind, behind, lan, link)
        answer = self.request("site", name=name, kind=kind, behind=behind and behind.name, lan=lan, families=families,
                              udp_lifetime=udp_lifetime, **link)
        return Site(self, name, kind, answer["address"])

    def _linux_site(self, name, kind, behind, lan, link):
        router = self.host(name + "-router", behind, (4,), None if behind else next(self.linux_addresses), **link)
        self.request("linux_site", name=name, router=router.name, lan=lan)
        return Site(self, name, kind, router.address, router)

    def host(self, name, site=None, families=None, address=None, **link):
        """A host on the internet, or in a site. `address` is an IPv4 address of your choice."""
        answer, namespace = self.request_descriptor("host", name=name, site=site and site.name, families=families,
                                                    address=address, **link)
        host = Host(self, name, answer["addresses"], namespace)
        self.hosts.append(host)
        return host

    def cut(self, one, other):
        """No packet passes between two hosts any more, whatever their addresses. Nobody is told, and a relay still
        reaches both."""
        self.request("apart", one=one.name, other=other.name, is_cut=True)

    def restore(self, one, other):
        self.request("apart", one=one.name, other=other.name, is_cut=False)

    def settle(self):
        """Returns when all packets that were sent before have arrived or were dropped, except those on links with a
        delay. Each other request waits for that, too."""
        self.request("settle")

    def flows(self):
        """What arrived from which host at which other one by UDP, whatever the addresses: `from`, `to`, `packets`,
        `bytes`, and by time.monotonic() `first` and `last`."""
        return self.request("flows")

    def capture(self, path):
        """Writes all packets from now on to a file for tcpdump or Wireshark: each as it was sent, and as it arrived."""
        self.request("capture", path=str(Path(path).absolute()))

    def drops(self):
        """Why packets did not arrive: triples of the host or site, the reason and how often."""
        return [tuple(drop) for drop in self.request("drops")]

    def request(self, operation, **arguments):
        return self.request_descriptor(operation, **arguments)[0]

    def request_descriptor(self, operation, **arguments):
        self.control.send(json.dumps([operation, arguments]).encode())
        reply, descriptors, _, _ = socket.recv_fds(self.control, REPLY_BYTES_MAX, 1)
        if not reply:
            raise Unavailable("the process that is the network has ended")
        reply = json.loads(reply)
        if "error" in reply:
            raise Unavailable(reply["error"])
        return reply["result"], descriptors[0] if descriptors else None


class Linked:
    """What hosts and sites have in common: a name, and a link to the outside."""

    def __init__(self, lab, name):
        self.lab, self.name = lab, name

    def set_link(self, **changes):
        """`delay` in seconds for one direction, `loss` from 0 to 1, `udp_max` in bytes of payload, `uplink` in bytes
        a second."""
        self.lab.request("link", name=self.name, **changes)

    def cut(self):
        """No packet passes the link any more. Nobody is told."""
        self.set_link(is_up=False)

    def restore(self):
        self.set_link(is_up=True)


class Site(Linked):
    def __init__(self, lab, name, kind, address, router=None):
        super().__init__(lab, name)
        self.kind, self.address = kind, address  # The outer address of its router, or None.
        self.router = router  # The Host that is the router, if the kind is "linux".

    def host(self, name, **more):
        return self.lab.host(name, self, **more)

    def renumber(self):
        """The router gets another public address, and loses all mappings."""
        self.address = self.lab.request("renumber", name=self.name)["address"]

    def forget_mappings(self):
        """The router restarts."""
        self.lab.request("forget_mappings", name=self.name)

    def forward(self, host, port, protocol="udp"):
        """Everybody reaches `port` of a host at the same port of the router, and with IPv6 at the host's own address."""
        self.lab.request("forward", name=self.name, host=host.name, protocol=protocol, port=port)

    def map_ports(self, natpmp="yes"):
        """Lets hosts open ports by UPnP, and unless `natpmp` is "no" by NAT-PMP and PCP, if the kind is "linux" and
        miniupnpd is installed."""
        if not self.router or not shutil.which("miniupnpd"):
            raise Unavailable("only a router of kind 'linux' maps ports, and it needs miniupnpd")
        settings = self.router.home / "miniupnpd.conf"
        settings.write_text(PORT_MAPPER_SETTINGS.format(natpmp=natpmp))
        with (self.router.home / "miniupnpd.log").open("wb") as log:
            command = ["miniupnpd", "-d", "-f", settings]
            return self.router.popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def mappings(self):
        """(protocol, (inner address, port), (outer address, port)) for each live mapping."""
        return [(protocol, tuple(inside), tuple(outside))
                for protocol, inside, outside in self.lab.request("mappings", name=self.name)]


class Host(Linked):
    """A machine with an own home folder, loopback and network card `eth0`."""

    def __init__(self, lab, name, addresses, namespace):
        super().__init__(lab, name)
        self.addresses, self.namespace = addresses, namespace
        self.home = lab.folder / name
        self.home.mkdir(mode=0o700)
        # Before a command line, this runs it on the host.
        self.inside = ("nsenter", f"--net=/proc/{os.getpid()}/fd/{namespace}")

    @property
    def address(self):
        return self.addresses[0]

    def environment(self, more=None):
        """The settings of the caller, without those of grapevine, and with the host's home."""
        kept = {name: value for name, value in os.environ.items() if not name.startswith(("MESH_", "XDG_", "OTEL_"))
                and not name.lower().endswith("_proxy")}
        own = {"HOME": str(self.home), "XDG_RUNTIME_DIR": str(self.home), namespaces.MARK: str(self.lab.folder)}
        return {**kept, **own, **(more or {})}

    def popen(self, command, env=None, **more):
        """subprocess.Popen on the host. `env` is added to its environment. It ends with the lab at the latest."""
        return subprocess.Popen([*self.inside, *map(str, command)], env=self.environment(env), **more)

    def run(self, command, env=None, **more):
        """subprocess.run on the host."""
        return subprocess.run([*self.inside, *map(str, command)], env=self.environment(env), check=False, **more)

    def entered(self):
        """A `with` block in which this thread opens its sockets on the host."""
        return namespaces.entered(self.namespace)

    def socket(self, kind=socket.SOCK_DGRAM, port=0, family=socket.AF_INET):
        """A socket on the host, bound to all its addresses."""
        with self.entered():
            sock = socket.socket(family, kind)
        sock.bind(("", port))
        return sock

    def move(self, site=None, families=None, address=None):
        """Leaves its network for another: that of a site, or the internet. The same site gives it a new address."""
        self.addresses = self.lab.request("move", name=self.name, site=site and site.name, families=families,
                                          address=address)["addresses"]

    def unplug(self):
        """Pulls the cable, which the programs on the host notice."""
        self.lab.request("plug", name=self.name, is_in=False)

    def plug(self):
        """Returns when the kernel has noticed, which may take a second. Until then it would drop what programs send."""
        self.lab.request("plug", name=self.name, is_in=True)
        with self.entered():
            namespaces.wait_until_running()


def why_not():
    """Why this process cannot have a lab, in a few words; None if it can."""
    if os.geteuid() != 0:
        return "network namespaces need root"
    missing = [program for program in ("ip", "nsenter") if not shutil.which(program)]
    if missing:
        return f"'{missing[0]}' is not installed"
    try:
        for descriptor in namespaces.create():
            os.close(descriptor)
    except Unavailable as why:  # Root in a container may not be allowed to.
        return str(why)
    return None


def remove_leftovers():
    """A lab cleans up after itself, also when its user is killed. This is for those whose engine was killed too."""
    processes = set(os.listdir("/proc"))  # Path.exists() is also true for the number of a thread.
    for folder in Path(tempfile.gettempdir()).glob(PREFIX + "*"):
        if folder.name.removeprefix(PREFIX).partition("-")[0] not in processes:
            namespaces.kill_marked(folder)
            shutil.rmtree(folder, ignore_errors=True)
