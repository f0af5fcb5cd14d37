#!/usr/bin/env python3
"""The files of a release, as the manual installs and runs them. `scripts/interop packaged` runs this, with the variables
that interop/packaged.py names.

Usage: packaged.py CASE...
"""

import contextlib
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import threading
from pathlib import Path

import cli_support as cli
import nat_lab
from join_support import LOOPBACK, Hosts, meet
from manual_support import ROOT, Reader
from manual_test import Host, environment

RELEASE = Path(os.environ["RELEASE"])
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
QEMU = "qemu-aarch64-static"


def output(*words, **options):
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, f"{words}: {done.stdout[-2000:]}{done.stderr[-2000:]}"
    return done.stdout


def file(pattern):
    found, = RELEASE.glob(pattern)
    return found


def copy_release(folder):
    output("cp", file("SHA256SUMS"), *RELEASE.glob("*_amd64.deb"), file("*-linux-amd64.tar.gz"), file("*_x86_64.whl"), folder)


class Machine:
    """A bare Debian whose systemd runs, on a host of the lab. Its user's home folder has the release. A user other than root
    has sudo."""

    def __init__(self, stack, lab, name, user="root", dns=None):
        self.host, self.user = Host(lab, name, {"SYSTEMD_NSPAWN_LOCK": "0"}), "root"
        self.home, self.unplug, self.plug = self.host.home, self.host.unplug, self.host.plug
        self.folder = "/root" if user == "root" else f"/home/{user}"
        self.name, self.disk = f"{lab.folder.name.replace('_', '')}-{name}", lab.folder / f"{name}-disk"
        copy_release(self.home)
        for folder in ("upper/etc", "work", "root"):
            (self.disk / folder).mkdir(parents=True)
        (self.disk / "upper/etc/hostname").write_text(f"{name}\n")
        (self.disk / "upper/etc/hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {name}\n")
        (self.disk / "upper/etc/resolv.conf").write_text(f"nameserver {dns or '127.0.0.1'}\n")
        stack.callback(self.switch_off)
        self.switch_on()
        if user != "root":
            self.say(f"apt-get install -y sudo && useradd -s /bin/bash {user} && chown -R {user}: . && "
                     f"echo '{user} ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/user")
            self.user = user

    def switch_on(self):
        layers = f"lowerdir={os.environ['BARE_ROOT']},upperdir=upper,workdir=work"
        self.nspawn = self.host.popen(["unshare", "--mount", "sh", "-c", f'mount -t overlay -o {layers} none root && exec "$@"', "-",
                                       "systemd-nspawn", "--directory", self.disk / "root", f"--bind={self.home}:{self.folder}", "--resolv-conf=off",
                                       f"--machine={self.name}", "--boot", "--register=no", "--keep-unit", "--quiet"],
                                      cwd=self.disk, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        cli.wait_until(self.first_process, 30, "systemd-nspawn starts")
        # The boot is not complete while a node waits for its mesh.
        cli.wait_until(lambda: self.run("test -S /run/systemd/private && systemctl is-active basic.target")[0] == 0, 60, "it has booted", 300)
        cli.wait_until(lambda: self.run("! systemctl is-enabled grapevine@default || sudo grapevine status")[0] == 0, 60, "its node runs", 300)

    def first_process(self):
        if self.nspawn.poll() is not None:
            return None
        for pid in Path(f"/proc/{self.nspawn.pid}/task/{self.nspawn.pid}/children").read_text().split():
            with contextlib.suppress(OSError):
                if Path(f"/proc/{pid}/comm").read_text() == "systemd\n":
                    return int(pid)
        return None

    def switch_off(self):
        if pid := self.first_process():
            os.kill(pid, signal.SIGKILL)
        self.nspawn.wait(30)

    def popen(self, command, cwd=None, **options):  # That is always the home folder.
        return subprocess.Popen(["nsenter", f"--target={self.first_process()}", "--all", "--root",
                                 "setpriv", f"--reuid={self.user}", f"--regid={self.user}", "--init-groups", "env", "-i", "-C", self.folder,
                                 f"HOME={self.folder}", f"USER={self.user}", f"PATH={PATH}", *command], **options)

    def run(self, line):
        process = self.popen(["bash", "-c", line], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        printed = process.communicate(timeout=120)[0]
        return process.returncode, printed

    def say(self, line):
        code, printed = self.run(line)
        assert code == 0, f"{line}: {printed[-2000:]}"
        return printed


def installs(_home):
    with nat_lab.Lab() as lab, contextlib.ExitStack() as stack:
        machines = {name: Machine(stack, lab, name.lower()) for name in ("Debian", "Linux", "Python")}
        machines["Python"].say("apt-get install -y python3-venv")
        with Reader(machines.get) as reader:
            reader.follow("docs/tutorials/install.md")
        machines["Debian"].say("apt-get install -y ./libgrapevine-dev_*_amd64.deb && ! ldd /usr/lib/libgrapevine.so | grep 'not found'")
        for name in ("Debian", "Linux"):
            assert '"converged":true' in machines[name].say("grapevine up --for 5s --json")
        machines["Linux"].say("printf 'MESH_ID=m\\nMESH_NODE_TYPE=t\\n' | install -D /dev/stdin /etc/grapevine/default.env && "
                              "systemctl start grapevine@default && grapevine health")
        machines["Python"].say("""venv/bin/python -c 'import grapevine.blocking as b; b.Node(mesh="m", type="t").__enter__()'""")


class NameServer:
    """Answers a query for the IPv4 address of hub.example.org with `address`, and all others with no record."""

    def __init__(self, host):
        self.socket, self.address = host.socket(port=53), None
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(512)
            question = query[12:query.index(0, 12) + 5]
            is_known = question.lower() == b"\3hub\7example\3org\0\0\1\0\1"
            record = b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 1, 4) + socket.inet_aton(self.address) if is_known else b""
            self.socket.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, bool(record), 0, 0) + question + record, client)


class Owner(Reader):
    def __init__(self, machines, dns):
        super().__init__(machines.get, are_prepared=True)
        self.dns = dns

    def do_replace_host(self, host, name):
        """The host is destroyed, and another takes its DNS name."""
        host.switch_off()
        shutil.rmtree(host.disk)
        self.dns.address = self.host(name).host.host.address
        self.results = [(self.host(name) if at is host else at, line) for at, line in self.results]


def prepare_home(nas, laptop):
    """What the guides assume: sshd with the user's key, and a PostgreSQL."""
    laptop.say("sudo apt-get install -y openssh-client postgresql-client && mkdir .ssh && ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 && "
               "echo StrictHostKeyChecking accept-new | sudo tee /etc/ssh/ssh_config.d/new.conf")
    nas.say(f"sudo apt-get install -y openssh-server postgresql && mkdir .ssh && echo {laptop.say('cat .ssh/*.pub').strip()} >.ssh/authorized_keys && "
            "sudo sed -i s/scram-sha-256$/trust/ /etc/postgresql/*/main/pg_hba.conf && sudo systemctl restart postgresql")


def a_home_is_kept(home):
    """A user with sudo follows the guides on three hosts. Then the hosts reboot, the package is upgraded, the hub is destroyed and
    restored elsewhere, and the laptop is removed. Until there is an earlier release, the package before is this one with a lower version."""
    output("dpkg-deb", "--raw-extract", file("grapevine_*_amd64.deb"), home / "before")
    output("sed", "-i", "s/^Version: .*/&~before/", home / "before/DEBIAN/control")
    output("dpkg-deb", "-Znone", "--build", home / "before", home / "before.deb")
    with nat_lab.Lab() as lab, contextlib.ExitStack() as stack:
        dns = NameServer(resolver := lab.host("dns"))
        server, spare, nas, laptop = machines = [Machine(stack, lab, name, "anna", resolver.address) for name in ("server", "spare", "nas", "laptop")]
        dns.address = server.host.host.address
        for machine in machines:
            shutil.copy(home / "before.deb", machine.home)
            machine.say("sudo apt-get install -y " + ("./grapevine_*_amd64.deb" if machine is spare else "./before.deb"))
        prepare_home(nas, laptop)
        with Owner({"server": server, "spare": spare, "NAS": nas, "laptop": laptop, "sensor": laptop}, dns) as owner:
            owner.follow("docs/guides/service.md", part=lambda text: text.partition("## Upgrade")[0])
            for guide in ("ssh", "database", "sensor"):
                owner.follow(f"docs/guides/{guide}.md")
            owner.do_switch_on(laptop)
            owner.check_results()
            owner.type(server, "grapevine health --all      # prints: 3 of 3 nodes")
            for machine in (nas, server, laptop):
                owner.do_reboot(machine)
                owner.check_results()
            owner.restart_all()
            owner.check_results()

            owner.follow("docs/guides/service.md", part=lambda text: text.partition("## Upgrade")[2])
            upgrade = "sudo apt-get install -y ./grapevine_*_amd64.deb && sudo systemctl restart --no-block grapevine@default"
            laptop.say(upgrade)
            owner.type(laptop, f"ssh home.nas '{upgrade} && dpkg-query -W grapevine'    # prints: grapevine\t")
            owner.check_results()
            assert not any("before" in machine.say("dpkg-query -W grapevine") for machine in machines)

            owner.follow("docs/guides/backup.md")
            owner.check_results()
            owner.type(spare, "grapevine remove laptop")
            owner.type(laptop, "grapevine health                # prints: expelled")
            assert laptop.run("ssh home.nas hostname")[0] != 0
            owner.type(spare, "grapevine request nas hello      # prints: hello")
            owner.type(nas, "grapevine health                   # prints: healthy")
        nas.say("sudo apt-get remove -y grapevine && ! systemctl is-active grapevine@default && "
                "! ls /etc/systemd/system/*.wants/grapevine* && sudo ls /var/lib/grapevine/default/key")


def joins_behind_routers(home):
    root = home / "root"
    output("cp", "-a", os.environ["BARE_ROOT"], root)
    copy_release(root / "root")
    output("chroot", root, "sh", "-c", "cd ~root && apt-get install -y ./grapevine_*_amd64.deb")
    (program := home / "grapevine").write_text(f"""#!/bin/sh
exec unshare --mount sh -c 'for d in tmp proc dev sys; do mount --rbind /$d {root}/$d; done; exec chroot {root} /usr/bin/grapevine "$@"' - "$@"
""")
    program.chmod(0o755)
    output(sys.executable, ROOT / "tests/nat_join_test.py", env=dict(os.environ, GRAPEVINE_INSTALLED=str(program), TMPDIR="/tmp"))


def containers(home):
    """Podman stands for Docker and Kubernetes, and keeps all that it has in `home`."""
    examples, tools = ROOT / "packaging/containers", Path(os.environ["CONTAINER_TOOLS"])
    output(tools / "check-jsonschema", "--builtin-schema", "vendor.compose-spec", examples / "compose.yaml")
    output(tools / "kubernetes-validate", "--strict", examples / "kubernetes.yaml")
    # Podman would ask for higher limits than its own, and for timers of systemd.
    (home / "containers.conf").write_text('[containers]\ndefault_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]\n')
    env = dict(environment(home), CONTAINERS_CONF=str(home / "containers.conf"), DISABLE_HC_SYSTEMD="true")
    podman = (f"{shutil.which('podman')} --root {home}/images --runroot {home}/run --tmpdir {home}/tmp --storage-driver vfs "
              "--cgroup-manager cgroupfs --events-backend none")
    for name, text in (("podman", f'exec {podman} "$@"'),
                       ("docker", f'if [ $1 = compose ]; then shift; exec {tools}/podman-compose "$@"; fi; exec podman "$@"'),
                       ("kubectl", r"""printf '{"token":"%s"}' $(grep -o 'gvinvite[a-z0-9]*' $3 | tr -d '\n' | base64 -w0) |
                        podman secret create grapevine - && podman kube play --network host $5""")):
        (home / name).write_text(f"#!/bin/sh\n{text}\n")
        (home / name).chmod(0o755)
    with nat_lab.Lab() as lab, Reader(lambda name: Host(lab, name, env)) as reader:
        reader.callback(subprocess.run, [home / "podman", "system", "reset", "--force"], check=False)
        output("cp", *examples.iterdir(), file("*-amd64-image.tar.gz"), reader.host("home").home)
        reader.follow("docs/guides/containers.md")
        reader.type(reader.host("home"), "podman kill --all && podman wait $(podman ps -aq)")
        reader.restart_all()
        reader.type(reader.host("home"), "podman start --all")
        reader.check_results()
        for probe in ("status --timeout 5s", "health"):
            reader.type(reader.host("home"), f"podman exec grapevine-pod-0-grapevine grapevine {probe}")


def arm64(home):
    """The tarball joins a mesh of x86-64 nodes, and simulates the same run. The package and the wheel start."""
    output("tar", "-xzf", file("*-linux-arm64.tar.gz"), "-C", home, "--strip-components=1")
    with Hosts(home) as hosts:
        hub, pi = hosts.init(), hosts.new()
        meet(hub, pi.start("join", hub.say("invite", "--type", "pi"), *LOOPBACK, program=home / "bin/grapevine", under=[QEMU]))
        assert hub.say("request", "home.pi", "grüße") == "grüße"
        pi.say("pub", "acme/orders", "one bicycle")
        assert hub.say("sub", "acme/**", "--from", "start", "--count", "1") == "one bicycle"
        python = Path(os.environ["ARM64_PYTHON"])
        output(sys.executable, "-m", "zipfile", "--extract", file("*_aarch64.whl"), home / "wheel")
        program = ("import sys, grapevine.blocking as b\nwith b.Node(token=sys.argv[1], bind='127.0.0.1:0') as node:\n"
                   " print(node.request('home.hub', b'hello', timeout=30))")
        assert "b'hello'" in output(QEMU, python / "usr/bin/python3.11", "-c", program, hub.say("invite"), env={
            "PATH": PATH, "PYTHONHOME": python / "usr", "PYTHONPATH": home / "wheel", "LD_LIBRARY_PATH": python / "lib/aarch64-linux-gnu"})
    runs = [json.loads(output(*program, "lab", "sim", ROOT / "scenarios/churn.toml", "--seed", 7, "--json").splitlines()[0])
            for program in ([QEMU, home / "bin/grapevine-tools"], [cli.BIN / "grapevine"])]
    assert runs[0]["trace_hash"] == runs[1]["trace_hash"], runs
    output("apt-get", "install", "--simulate", file("grapevine_*_arm64.deb"), file("grapevine-tools_*_arm64.deb"))
    output("dpkg-deb", "-x", file("grapevine_*_arm64.deb"), home / "package")
    output("mkdir", home / "image")
    output("sh", "-c", f"tar -xzOf {file('*-arm64-image.tar.gz')} --wildcards '*.tar' | tar -x -C {home}/image")
    for program in ("package/usr/bin/grapevine", "image/usr/local/bin/grapevine"):
        assert "grapevine" in output(QEMU, home / program, "--version")


def alone_in_a_root(home):
    """The static program joins a mesh from a root that has nothing else, not even /proc, /dev or /tmp."""
    (root := home / "root").mkdir()
    output("tar", "-xzf", file("*-linux-amd64.tar.gz"), "-C", root, "--strip-components=2", "--wildcards", "*/bin/grapevine")
    assert [path.name for path in root.iterdir()] == ["grapevine"]
    with Hosts(home) as hosts:
        hub = hosts.init()
        hosts.new().start(root, "/grapevine", "join", hub.say("invite", "--type", "bare"), "--data-dir", "/node", *LOOPBACK,
                          program=shutil.which("chroot"))
        cli.wait_until(lambda: hub.run("request", "home.bare", "grüße")[1].strip() == "grüße", 20, "it answers")
        output("chroot", root, "/grapevine", "pub", "acme/orders", "one bicycle", "--data-dir", "/node")
        assert hub.say("sub", "acme/**", "--from", "start", "--count", "1") == "one bicycle"


def built_without_root(home):
    """`scripts/up` as nobody, in a root that is not taken for Debian and has no compiler. Only downloads need the network."""
    output("cp", "-a", os.environ["BARE_ROOT"], root := home / "root")
    (root / "usr/lib/os-release").write_text('ID=other\nPRETTY_NAME="Another Linux"\n')
    shutil.rmtree(root / "etc/apt")
    for path in ("etc/resolv.conf", "etc/hosts", "etc/ssl/certs/ca-certificates.crt"):
        shutil.copyfile(f"/{path}", root / path)
    shutil.copy(os.environ["MICROMAMBA"], root / "usr/local/bin")
    output("git", "clone", ROOT, root / "home/anna/grapevine")
    output("chown", "-R", "65534:65534", root / "home/anna")
    variables = [f"PATH={PATH}", "HOME=/home/anna", f"GRAPEVINE_MIRROR={os.environ['GRAPEVINE_MIRROR']}",
                 *(f"{name}=/etc/ssl/certs/ca-certificates.crt" for name in ("SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS"))]
    enter = 'for d in proc dev; do mount --rbind /$d "$0/$d"; done; exec chroot --userspec=65534:65534 "$0" env -i "$@"'
    printed = output("unshare", "--mount", "sh", "-c", enter, root, *variables, "/home/anna/grapevine/scripts/up", "--for", "20s", "--json")
    assert json.loads(printed.splitlines()[-1])["converged"], printed
    assert (root / "home/anna/grapevine/build/release/share/grapevine/console/index.html").exists()


if __name__ == "__main__":
    sys.exit(cli.main([globals()[name] for name in sys.argv[1:]]))
