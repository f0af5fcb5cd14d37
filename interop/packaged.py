"""The files of scripts/release in bare roots of Debian, in containers and under qemu, and the guides that need other
servers. This file fetches what they need, while there is a network. The cases are those of tests/packaged.py."""

import os
import re
import shutil
import sys
from pathlib import Path

import engines
import peers
import prometheus
from bindings import ROOT, bare_debian, debian_mirror, must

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
        raise peers.Unavailable("run scripts/release with all presets")
    unpack = f"apt-get download {' '.join(f'{name}:arm64' for name in ARM64_PYTHON)} && for f in *.deb; do dpkg -x $f .; done"
    return {"RELEASE": release(), "ARM64_PYTHON": engines.fetched("python-arm64", lambda _: ["sh", "-c", unpack])}


def static():
    if not list(release().glob("*-linux-amd64.tar.gz")):
        raise peers.Unavailable("run scripts/release static")
    return {"RELEASE": release()}


def other_linux():
    """This case downloads what it needs by itself, so all of it runs while there is a network."""
    if not shutil.which("micromamba"):
        raise peers.Unavailable("it needs micromamba")
    variables = {"RELEASE": "", "BARE_ROOT": bare_debian("bare-other", "bookworm", "ca-certificates,curl"),
                 "MICROMAMBA": shutil.which("micromamba"), "GRAPEVINE_MIRROR": debian_mirror()[0]}
    return cases("tests/packaged.py", "built_without_root")("", variables, 0, "")


def windows():
    """Wine, and a Python for Windows."""
    has_both = all(list(release().glob(name)) for name in ("*-windows-amd64.zip", "*-linux-amd64.tar.gz"))  # Their traces are compared.
    if not has_both or not shutil.which("micromamba"):
        raise peers.Unavailable("run scripts/release static windows, and install micromamba")
    create = ["env", "CONDA_OVERRIDE_WIN=10", "micromamba", "create", "-y", "--override-channels", "-c", "conda-forge", "--platform", "win-64"]
    python = engines.fetched("python-windows", lambda folder: [*create, "--prefix", folder / "python", "python=3.12"]) / "python"
    return {"RELEASE": release(), "WINDOWS_PYTHON": python, "WINEPREFIX": peers.CACHE / "wine"}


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
    "packaged-static": (cases("tests/packaged.py", "alone_in_a_root"), static),
    "packaged-other-linux": (lambda _grapevine, printed, *_: printed, other_linux),
    "windows": (cases("tests/windows.py"), windows),
    "manual": (cases("tests/manual_test.py", "docs/guides/database.md", "docs/guides/monitoring.md"), servers),
}
