"""The files of scripts/release in bare roots of Debian, in containers and under qemu, and the guides that need other
servers. This file fetches what they need, while there is a network. The cases are those of tests/packaged.py."""

import os
import re
import sys
from pathlib import Path

import engines
import peers
import prometheus
from bindings import ROOT, bare_debian, must

CODENAMES = {12: "bookworm", 13: "trixie"}
ARM64_PYTHON = "python3.11-minimal", "libpython3.11-minimal", "libpython3.11-stdlib", "libexpat1"


def release():
    version = re.search(r"project\(grapevine VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
    if not (ROOT / "dist" / version).is_dir():
        raise peers.Unavailable("run scripts/release first")
    return ROOT / "dist" / version


def debian(number):
    """A root with systemd. apt has downloaded what the packages depend on, from the release itself and no backports."""
    def prepare():
        engines.debian("systemd-container", "systemd-nspawn")
        packages = list(release().glob("*_amd64.deb"))
        root = bare_debian(f"bare-{number}", CODENAMES[number], "systemd,dbus")
        must("cp", *packages, root / "tmp")
        must("chroot", root, "apt-get", "update")
        must("chroot", root, "apt-get", "install", "-y", "--download-only", "python3-venv", "sudo", "openssh-server", "postgresql", "postgresql-client",
             *(f"/tmp/{file.name}" for file in packages))
        for file in packages:
            (root / "tmp" / file.name).unlink()
        return {"RELEASE": release(), "BARE_ROOT": root}
    return prepare


def containers():
    engines.debian("podman catatonit runc", "podman", "catatonit", "runc")
    install = "python3 -m venv . && bin/pip install 'kubernetes-validate>=1.31,<2' 'check-jsonschema>=0.33,<1' 'podman-compose>=1.2,<2'"
    return {"RELEASE": release(), "CONTAINER_TOOLS": engines.fetched("container-tools", lambda _: ["sh", "-c", install]) / "bin"}


def arm64():
    if not list(release().glob("*_arm64.deb")):
        raise peers.Unavailable("run scripts/release without --amd64")
    unpack = f"apt-get download {' '.join(f'{name}:arm64' for name in ARM64_PYTHON)} && for f in *.deb; do dpkg -x $f .; done"
    return {"RELEASE": release(), "ARM64_PYTHON": engines.fetched("python-arm64", lambda _: ["sh", "-c", unpack])}


def servers():
    return {"PATH": f"{prometheus.programs()}:{os.environ['PATH']}",
            "POSTGRES_DIR": Path(engines.debian("postgresql", "initdb")[0]).resolve().parent}


def cases(script, *names):
    def run(grapevine, variables, _seed, _form):
        env = {**os.environ, "GRAPEVINE_BIN_DIR": Path(grapevine).parent, "GRAPEVINE_SOURCE_DIR": ROOT, **variables}
        return " ".join(must(sys.executable, "-B", script, *names, cwd=ROOT, env=env).split())
    return run


SCENARIOS = {
    **{f"packaged-debian-{number}": (cases("tests/packaged.py", "installs", "a_home_is_kept", "joins_behind_routers"), debian(number))
       for number in CODENAMES},
    "packaged-containers": (cases("tests/packaged.py", "containers"), containers),
    "packaged-arm64": (cases("tests/packaged.py", "arm64"), arm64),
    "manual": (cases("tests/manual_test.py", "docs/guides/database.md", "docs/guides/monitoring.md"), servers),
}
