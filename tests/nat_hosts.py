"""Six hosts in two peered, closed meshes in the NAT laboratory, with a console at the hub of one. Each host has a small file
system of its own, which the console cannot see. They are set up with `init`, `join` and the peering; the rest is typed at the hubs."""

import contextlib
import ctypes
import json
import os
import socket
import subprocess

import cli_support as cli
import nat_lab
from clock_test import shifted_clock
from console_support import Console
from nat_join_test import Command

PROGRAM = cli.BIN / "grapevine"
SECONDS = 60
CLONE_NEWNS = 0x20000
# While the file `slow` exists, the thread that stores events needs an hour for each sync, as with a failing memory card.
SLOW_DISK = """#include <sys/syscall.h>
#include <unistd.h>
int fdatasync(int fd) {
    if (syscall(SYS_gettid) != getpid() && access("slow", F_OK) == 0) sleep(3600);
    return syscall(SYS_fdatasync, fd);
}
"""


class Member(Command):
    def run(self, *words, **more):
        return self.host.run([PROGRAM, *words], capture_output=True, text=True, timeout=SECONDS * cli.SLOW, **more)

    def say(self, *words, **more):
        done = self.run(*words, **more)
        assert done.returncode == 0, (self.host.name, words, done.stderr)
        return done.stdout.strip()

    def restart(self, env):
        self.stop()
        self.process = self.host.popen([PROGRAM, "node"], env=env, cwd=self.host.home, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.wait_ready()

    def listen(self, port):
        sock = self.host.socket(socket.SOCK_STREAM, port)
        sock.listen()
        return sock

    def connect(self, port):
        with self.host.entered():
            return socket.create_connection(("127.0.0.1", port), SECONDS)


class ConsoleOn(Console):
    def __init__(self, host, link):
        super().__init__(link)
        self.place = host

    def ask(self, *words, **more):
        with self.place.entered():
            return super().ask(*words, **more)


class SixHosts(contextlib.ExitStack):
    """`home` has vps, nas and laptop, which has no UDP. `office` has cloud, db and app. Requests, connections and events flow."""

    def __enter__(self):
        assert ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0
        subprocess.run(["mount", "--make-rprivate", "/"], check=True)
        self.lab = self.enter_context(nat_lab.Lab())
        try:
            self.found()
            self.use()
        except BaseException:
            self.close()
            raise
        return self

    def start(self, name, kind, *words):
        host = self.lab.site("net-" + name, kind, delay=0.01).host(name) if kind else self.lab.host(name)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256m,mode=700", "tmpfs", host.home], check=True)
        self.callback(subprocess.run, ["umount", "--lazy", host.home], check=True)
        return Member(PROGRAM, host, *words).wait_ready()

    def join(self, hub, name, kind, node_type, *both):
        token = hub.say("invite", "--name", name, "--type", node_type, *both)
        return self.start(name, kind, "join", token, "--remote-rules", *both)

    def found(self):
        self.vps, self.cloud = (self.start(name, None, "init", mesh, "--type", "gateway", "--name", name)
                                for mesh, name in (("home", "vps"), ("office", "cloud")))
        self.nas, self.laptop = self.join(self.vps, "nas", "port-restricted", "server"), self.join(self.vps, "laptop", "no-udp", "laptop")
        self.db = self.join(self.cloud, "db", "symmetric", "server", "--keep", "**")
        self.app = self.join(self.cloud, "app", "port-restricted", "server")
        self.vps.say("peer", self.cloud.say("peers", "--card"), "--visit", "*")
        self.cloud.say("peer", self.vps.say("peers", "--card"), "--visit", "*", "--observe", "--subscribe", "**")
        self.all = self.vps, self.nas, self.laptop, self.cloud, self.db, self.app
        cli.wait_until(lambda: self.laptop.run("request", self.db.name, "hello").returncode == 0, SECONDS, "the meshes reach each other")

    def use(self):
        self.photos, self.pg = self.enter_context(self.nas.listen(8080)), self.enter_context(self.db.listen(5432))
        self.vps.say("expose", "photos", "8080", "--allow", "laptop", "--node", "nas")
        self.vps.say("forward", "8000", "nas/photos", "--node", "laptop")
        self.cloud.say("expose", "pg", "5432", "--allow", "app", "--node", "db")
        self.cloud.say("forward", "5432", "db/pg", "--node", "app")
        for client, port, backend in ((self.laptop, 8000, self.photos), (self.app, 5432, self.pg)):
            self.enter_context(client.connect(port)).sendall(b"hello")
            backend.settimeout(SECONDS)
            assert self.enter_context(backend.accept()[0]).recv(5) == b"hello"
        self.nas.say("pub", "sensors/cellar", "12.5", "--copies", "1")
        self.laptop.say("sub", "sensors/**", "--group", "archive", "--count", "1")
        self.cloud.say("pub", "orders/new", "1", "--copies", "1")

    def start_console(self, *words):
        others = " ".join(str(member.host.home) for member in self.all if member is not self.vps)
        hidden = ["unshare", "--mount", "sh", "-c", f'umount --lazy {others} && exec "$@"', "sh"]
        program = self.vps.host.popen([*hidden, PROGRAM, "console", "--json", *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        self.console = ConsoleOn(self.vps.host, json.loads(program.stdout.readline())["link"])
        everybody = {member.id for member in self.all}
        cli.wait_until(lambda: {i for i, row in self.console.nodes().items() if row["health_known"]} == everybody, SECONDS, "all six answer")
        return self.console

    def try_services(self):
        for client, port in ((self.laptop, 8000), (self.app, 5432)):
            with contextlib.suppress(ConnectionError), client.connect(port) as refused:
                assert refused.recv(1) == b""

    def plant_troubles(self):
        """Five troubles; the sixth is that the laptop has no UDP."""
        self.app.restart(shifted_clock(self.app.host.home, 3))
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", self.db.host.home / "slow.so", "-"], input=SLOW_DISK, text=True, check=True)
        self.db.restart({"LD_PRELOAD": str(self.db.host.home / "slow.so"),
                         "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"})
        self.cloud.say("pub", "orders/new", "2", "--copies", "1")
        (self.db.host.home / "slow").touch()
        self.cloud.say("expose", "pg", "--allow", "app", "--remove", "--node", "db")
        self.photos.close()
        cli.wait_until(lambda: self.app.run("request", self.db.name, "hello").returncode == 0, SECONDS, "app reaches db again")
        self.try_services()
        with contextlib.suppress(OSError), open(self.nas.host.home / "films", "wb", buffering=0) as films:
            while True:
                films.write(bytes(1 << 20))
        self.cloud.say("pub", "orders/new", "3")
