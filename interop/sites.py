"""Three sites behind three routers of the NAT lab, joined by forwards as docs/guides/clusters.md describes.

Site k has the address 127.0.1.k on every host. The third site has no UDP, so only the relay leads there.
"""

import random
import re
import select
import signal
import subprocess
import sys
import time
import tomllib
from pathlib import Path

from harness import Failure
from peers import Unavailable

sys.path.append(str(Path(__file__).resolve().parent.parent / "tests"))
import nat_lab  # noqa: E402
from nat_lab.nodes import Node  # noqa: E402

ROUTERS = {1: "port-restricted", 2: "symmetric", 3: "no-udp"}


def example(title, k=1, guide="clusters"):
    """A block of the guide. It is for site 1, so sites 1 and k change places."""
    page = (Path(__file__).resolve().parent.parent / f"docs/guides/{guide}.md").read_text()
    text = re.search(rf'^```\w+ title="{re.escape(title)}"\n(.*?)^```', page, re.MULTILINE | re.DOTALL)[1]
    other = {"1": str(k), str(k): "1"}
    return re.sub(r"(?<=127\.0\.1\.)\d|(?<=site)\d|(?<=id=)\d|\d(?=@)", lambda digit: other.get(digit[0], digit[0]), text)


def pause(seconds):
    select.select([], [], [], seconds)


def wait_for(attempt, seconds, what):
    """Returns the first result that is true. A Failure counts as false."""
    deadline, last = time.monotonic() + seconds, ""
    while time.monotonic() < deadline:
        try:
            if result := attempt():
                return result
        except Failure as failure:
            last = f": {failure}"
        pause(0.5)
    raise Failure(f"not within {seconds} s: {what}{last}")


class Sites(nat_lab.Lab):
    """`ports` are those of each site, by the names of their services."""

    def __init__(self, grapevine, **ports):
        if why := nat_lab.why_not():
            raise Unavailable(why)
        super().__init__()
        self.grapevine, self.ports, self.nodes, self.servers = grapevine, ports, {}, []
        self.routers = {k: self.site(f"net{k}", kind, delay=0.005) for k, kind in ROUTERS.items()}
        self.at = {0: self.host("relay"), **{k: router.host(f"site{k}") for k, router in self.routers.items()}}
        for k in self.at:
            self.start_node(k)
        wait_for(lambda: all(len(node.answer("services")["services"]) == 3 * len(ports) for node in self.nodes.values()),
                 30, "all services are known")

    def start_node(self, k):
        words = ["--type", f"site{k}", "--seed", self.nodes[0].ticket] if k else ["--type", "gateway", "--serve-relay"]
        for name, port in self.ports.items() if k else ():
            settings = tomllib.loads(example("settings.toml", k).replace("route", name).replace("6222", str(port)))
            words += [f"--{key}={value}" for key, values in settings.items() for value in values]
        self.nodes[k] = Node(self.grapevine, self.at[k], "--mesh", "m", *words).wait_ready()

    def start(self, k, *command, **more):
        with (self.at[k].home / "server.log").open("ab") as log:
            return self.at[k].popen(command, **{"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **more})

    def start_server(self, k, *command, **more):
        """Like start(), for a program that restart_all() starts again."""
        self.servers.append((self.start(k, *command, **more), k, command, more))

    def restart_all(self, end=signal.SIGKILL):
        """Ends every node and every server at once, and starts them again."""
        for node in self.nodes.values():
            node.process.kill()
            node.stop()
        servers, self.servers = self.servers, []
        for process, *_ in servers:
            process.send_signal(end)
            process.wait()
        for k in self.at:
            self.start_node(k)
        for _, k, command, more in servers:
            self.start_server(k, *command, **more)

    def start_example(self, k, title, program):
        """`program` is the path of the example's command."""
        self.start_server(k, "sh", "-c", f"PATH={Path(program).parent} exec {example(title, k)}", cwd=self.at[k].home)

    def run(self, k, *command):
        done = self.at[k].run(["timeout", "180", *command], stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if done.returncode != 0:
            raise Failure(f"{command[0]} at site {k} ended with {done.returncode}: {done.stderr[-500:]}")
        return done.stdout

    def hurt(self, seconds, seed):
        """Cuts, new addresses, a killed relay and killed nodes in turn. Returns how many faults there were."""
        rng, end, faults = random.Random(seed), time.monotonic() + seconds, 0
        while time.monotonic() < end:
            k, length = rng.choice(list(ROUTERS)), rng.uniform(2, 20)
            if faults % 4 == 0:
                self.routers[k].cut()
                pause(length)
                self.routers[k].restore()
            elif faults % 4 == 1:
                self.routers[k].renumber()
            else:
                victim = 0 if faults % 4 == 2 else k
                self.nodes[victim].process.kill()
                self.nodes[victim].stop()
                pause(length)
                self.start_node(victim)
            faults += 1
            pause(15)
        if ended := [node for node in self.nodes.values() if node.process.poll() is not None]:
            raise Failure(f"a node has ended by itself: {ended[0].log.read_text()[-500:]}")
        return faults
