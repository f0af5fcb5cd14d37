"""A real systemd as process 1 of namespaces of its own, for tests of the unit files."""

import os
import shutil
import signal
import subprocess
from pathlib import Path

import cli_support as cli

SYSTEMD = "/lib/systemd/systemd"
ROOT = Path(os.environ.get("GRAPEVINE_SOURCE_DIR", "."))
# Nothing of this machine is changed: what services write to is in memory, and the units are those of the test alone.
START = """set -e
mount --make-rprivate /
mount -t proc proc /proc
for folder in /run /var/lib /etc/systemd/system; do mount -t tmpfs -o mode=755 none $folder; done
mkdir /run/programs
mount --bind "$1" /run/programs
for file in passwd group; do grep -v ^grapevine: /etc/$file >/run/$file; done
echo grapevine:x:61999:61999::/:/usr/sbin/nologin >>/run/passwd
echo grapevine:x:61999: >>/run/group
for file in passwd group; do mount --bind /run/$file /etc/$file; done
umount -R /sys/fs/cgroup
mount -t cgroup2 none /sys/fs/cgroup
exec {systemd} --system --unit=test.target --log-target=console --show-status=no
"""
NAMESPACES = ("--mount", "--pid", "--ipc", "--uts", "--cgroup")


def usable():
    """Whether this machine has systemd, and lets us start one."""
    if os.geteuid() != 0 or not os.path.exists(SYSTEMD) or not shutil.which("nsenter"):
        return False
    probe = "mount --make-rprivate / && umount -R /sys/fs/cgroup && mount -t cgroup2 none /sys/fs/cgroup"
    return subprocess.run(["unshare", *NAMESPACES, "--fork", "sh", "-c", probe], capture_output=True,
                          check=False).returncode == 0


class Systemd:
    """Runs the units of packaging/systemd, with the programs and settings of the test."""

    def __init__(self, home, more=""):
        self.units, self.settings = home / "units", home / "settings"
        for folder in (self.units, self.settings):
            folder.mkdir()
        (self.units / "test.target").write_text("[Unit]\nDefaultDependencies=no\n")
        for unit in (ROOT / "packaging" / "systemd").glob("*.service"):
            text = unit.read_text().replace("/usr/bin/", "/run/programs/").replace("/etc/grapevine", str(self.settings))
            (self.units / unit.name).write_text(text.replace("[Service]\n", "[Service]\nStandardOutput=null\n"
                                                             f"StandardError=append:{home}/log\n"))
            drop_in = self.units / (unit.name + ".d")
            drop_in.mkdir()
            (drop_in / "test.conf").write_text(f"[Unit]\nDefaultDependencies=no\nWants=\nAfter=\n[Service]\n{more}\n")
        env = {"PATH": os.environ["PATH"], "container": "lxc", "SYSTEMD_UNIT_PATH": str(self.units),
               "SYSTEMD_PROC_CMDLINE": "systemd.unified_cgroup_hierarchy=1"}
        self.log = open(home / "systemd.log", "wb")
        self.proc = subprocess.Popen(["unshare", *NAMESPACES, "--fork", "--kill-child", "sh", "-c",
                                      START.format(systemd=SYSTEMD), "sh", cli.BIN], env=env, stdin=subprocess.DEVNULL,
                                     stdout=self.log, stderr=self.log)
        self.pid = None

    def __enter__(self):
        children = Path(f"/proc/{self.proc.pid}/task/{self.proc.pid}/children")
        cli.wait_until(lambda: children.read_text().split(), 10, "the namespaces")
        self.pid = int(children.read_text().split()[0])
        cli.wait_until(lambda: self.ctl("is-active", "test.target")[0] == 0, 30, "systemd runs")
        return self

    def __exit__(self, *_):
        if self.pid:
            os.kill(self.pid, signal.SIGKILL)  # With it goes all that it started.
        self.proc.kill()
        self.proc.wait()
        self.log.close()

    def run(self, *words, seconds=60):
        """In its namespaces: (exit code, stdout, stderr)."""
        done = subprocess.run(["nsenter", "-t", str(self.pid), "-m", "-p", "-i", "-u", "-C", *map(str, words)],
                              capture_output=True, timeout=seconds * cli.SLOW, check=False)
        return done.returncode, done.stdout.decode(), done.stderr.decode()

    def ctl(self, *words, seconds=60):
        return self.run("systemctl", "--no-pager", *words, seconds=seconds)

    def show(self, unit, *properties):
        out = self.ctl("show", unit, *(f"--property={name}" for name in properties))[1]
        return dict(line.split("=", 1) for line in out.splitlines())
