"""A mesh of real nodes in homes behind NATs and in a data centre. `grapevine lab nat` runs this."""

import argparse
import collections
import errno
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))
import nat_lab  # noqa: E402
from nat_lab.nodes import Node, answer_of, path_between  # noqa: E402

MESH = "mesh1"
HOMES_MAX = 8
HOME_DELAY, DATA_CENTRE_DELAY = 0.010, 0.001  # Seconds in one direction.
PING_SECONDS = 3
JOIN_SECONDS = 10  # Until all know each other.
LOOK_SECONDS = 5  # Between two looks at who reaches whom.


class Place:
    """A home or the data centre, with its two hosts and their nodes."""

    def __init__(self, lab, name, kind, types, delay):
        self.name, self.kind = name, kind
        self.site = lab.site(name, kind, delay=delay)
        self.types = types
        self.hosts = [self.site.host(f"{name}-{number}") for number in (1, 2)]
        self.nodes = []

    def start(self, program, runtime, *seed):
        """Starts a node on each host that has none yet. `seed` are the options that name the first node."""
        for host, kind in list(zip(self.hosts, self.types))[len(self.nodes):]:
            words = ("--mesh", MESH, "--type", kind, *(seed or ("--serve-relay",)))
            self.nodes.append(Node(program, host, *words, runtime=runtime))
            if not seed:
                return


class Show:
    def __init__(self, lab, options):
        self.lab, self.program = lab, options.grapevine
        self.runtime = lab.folder / "run"
        self.runtime.mkdir(mode=0o700)
        self.centre = Place(lab, "data-centre", "public", ("gateway", "broker"), DATA_CENTRE_DELAY)
        self.homes = [Place(lab, f"home{number}", kind, ("compute", "compute"), HOME_DELAY)
                      for number, kind in enumerate(options.kinds, 1)]
        self.places = [self.centre, *self.homes]

    def start(self):
        """The gateway starts alone; all others join through it."""
        self.centre.start(self.program, self.runtime)
        seed = self.centre.nodes[0].wait_ready()
        for place in self.places:
            place.start(self.program, self.runtime, "--seed", seed.ticket, "--observers", seed.id)
        for node in self.nodes()[1:]:
            node.wait_ready()
        end = time.monotonic() + JOIN_SECONDS  # Then it is shown as it is.
        while min(self.members()) < len(self.nodes()) and time.monotonic() < end:
            time.sleep(0.05)

    def nodes(self):
        return [node for place in self.places for node in place.nodes]

    def start_console(self):
        """In the caller's network, so that a browser reaches it. It asks all nodes through the gateway, which is the oldest."""
        for more in ((), ("--listen", "127.0.0.1:0")):  # Another port if the usual one is taken.
            environment = self.centre.hosts[0].environment({"XDG_RUNTIME_DIR": str(self.runtime)})
            console = subprocess.Popen([self.program, "console", "--json", *more], env=environment,
                                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            line = console.stdout.readline()
            if line:
                return json.loads(line)["link"]
            console.wait()
        return None

    def look(self):
        """Who reaches whom now, and how many members each node lists."""
        return {"paths": self.paths(), "members": self.members()}

    def paths(self):
        """How the first nodes of each two places reach each other, and the two of each place."""
        pairs = [(one.nodes[0], other.nodes[0]) for one, other in itertools.combinations(self.places, 2)]
        pairs += [tuple(place.nodes) for place in self.places]
        since = time.monotonic()
        for _ in range(2):  # The time of the first ping includes a handshake.
            pings = [one.ask("debug", "ping", other.name, "--timeout", f"{PING_SECONDS}s") for one, other in pairs]
            answers = [answer_of(ping) for ping in pings]
        return [{"from": one.host.name, "to": other.host.name,
                 "path": path_between(self.lab, one.host, other.host, since, answer is not None),
                 "rtt_ms": answer and round(answer["rtt_us"] / 1000, 1)}
                for (one, other), answer in zip(pairs, answers)]

    def members(self):
        asked = [node.ask("ls") for node in self.nodes()]
        return [len((answer_of(one) or {"nodes": ()})["nodes"]) for one in asked]


def nodes_text(show):
    rows = [("HOST", "ROUTER", "PUBLIC ADDRESS", "NODE")]
    rows += [(node.host.name, "none" if place.kind == "public" else place.kind, place.site.address or node.host.address,
              node.name) for place in show.places for node in place.nodes]
    return table(rows)


def state_text(state):
    rows = [("FROM", "TO", "PATH", "ROUND TRIP")]
    rows += [(path["from"], path["to"], path["path"], f"{path['rtt_ms']} ms" if path["rtt_ms"] else "no answer")
             for path in state["paths"]]
    lists = collections.Counter(state["members"]).most_common()
    return table(rows) + "\n" + "; ".join(f"{nodes} nodes list {count} members" for count, nodes in lists)


def table(rows):
    widths = [max(map(len, column)) for column in zip(*rows)]
    return "\n".join("  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip() for row in rows)


class OutputLost(Exception):
    """Nobody can read the results, or there is no room for them."""


def output(*lines):
    try:
        print(*lines, sep="\n", flush=True)
    except OSError as error:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # The rest would fail again at the end.
        raise OutputLost(None if error.errno == errno.EPIPE else f"standard output: {error.strerror}") from None


def say(options, *lines):
    """For people; with --json, stdout has only the object at the end."""
    if not options.json:
        output(*lines)


def follow(show, options):
    """Prints who reaches whom, and again whenever that has changed. Returns the last state when the time is over."""
    end = time.monotonic() + options.seconds
    shown = None
    while True:
        state = show.look()
        summary = [path["path"] for path in state["paths"]], state["members"]
        if summary != shown:
            say(options, "", state_text(state))
            shown = summary
        left = end - time.monotonic()
        if left <= 0:
            return state
        time.sleep(min(left, LOOK_SECONDS))


def run(options):
    with nat_lab.Lab() as lab:
        show = Show(lab, options)
        link = show.start_console()
        show.start()
        say(options, f"console  {link or 'none: it does not start'}", "", nodes_text(show), "",
            "To ask these nodes, as root in another terminal:", f"  export XDG_RUNTIME_DIR={show.runtime}",
            f"  grapevine why {show.homes[0].nodes[0].name} {show.homes[-1].nodes[1].name}")
        state = follow(show, options)
        if options.json:
            output(json.dumps({"console": link, **state}))


def parsed(words):
    parser = argparse.ArgumentParser(prog="nat_lab", description=__doc__, allow_abbrev=False)
    parser.add_argument("--kinds", type=lambda text: text.split(","), default=["port-restricted", "symmetric"],
                        metavar="KIND,...", help="the router of each home (default port-restricted,symmetric)")
    parser.add_argument("--for", dest="seconds", type=float, default=float("inf"), metavar="SECONDS",
                        help="end after this time (default: at Ctrl-C)")
    parser.add_argument("--list", action="store_true", help="list the kinds of routers")
    parser.add_argument("--json", action="store_true", help="with --for: print the last state as one JSON object")
    parser.add_argument("--grapevine", default=shutil.which("grapevine"), metavar="PROGRAM", help="(default: in $PATH)")
    return parser.parse_args(words)


def list_kinds(options):
    if options.json:
        output(*(json.dumps({"name": name, "summary": kind.summary}) for name, kind in nat_lab.KINDS.items()))
    else:
        rows = [(name, kind.summary) for name, kind in nat_lab.KINDS.items()]
        output(table([("KIND", "WHAT THE ROUTER DOES"), *rows]))


def problem_of(options):
    """Why this cannot run: the exit code and one line. None if it can."""
    unknown = [kind for kind in options.kinds if kind not in nat_lab.KINDS]
    if unknown:
        return 2, f"--kinds: unknown kind '{unknown[0]}'; see grapevine lab nat --list"
    if len(options.kinds) > HOMES_MAX:
        return 2, f"--kinds: {len(options.kinds)} homes, at most {HOMES_MAX}"
    if not options.grapevine:
        return 2, "--grapevine: there is no such program in $PATH"
    reason = nat_lab.why_not()
    return (5 if os.geteuid() else 1, f"the NAT lab cannot start: {reason}") if reason else None


def main(words):
    options = parsed(words)
    code, problem = (0, None) if options.list else problem_of(options) or (0, None)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        if options.list:
            list_kinds(options)
        elif not problem:
            run(options)
    except OutputLost as lost:
        code, problem = 1, lost.args[0]
    except (nat_lab.Unavailable, RuntimeError) as error:
        code, problem = 1, str(error)
    except KeyboardInterrupt:
        pass
    if problem:
        print("grapevine:", problem, file=sys.stderr)
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
