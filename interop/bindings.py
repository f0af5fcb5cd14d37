"""The C interface from Go and Rust, and the wheel as users install it. The cases are those of tests/examples_test.py."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import engines
import peers
from harness import Failure

ROOT = peers.HERE.parent
CLIENTS = ("paho-mqtt==2.2.0", "pytest", "opentelemetry-api")
PYTHON_CASES = ("worker_pool", "sensor")
# Debian's own tools need these. They are removed from the bare root, so that the wheel cannot use them.
NOT_IN_BARE_ROOT = ("gnutls", "nettle", "hogweed", "gmp", "idn2", "unistring", "tasn1", "p11-kit", "stdc++")


def must(*words, **options):
    done = subprocess.run(list(map(str, words)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)
    if done.returncode != 0:
        raise Failure(f"{words[0]}: {done.stdout[-3000:]}")
    return done.stdout


def examples(grapevine, cases, **variables):
    return " ".join(must(sys.executable, "-B", "tests/examples_test.py", *cases, cwd=ROOT,
                         env=dict(os.environ, GRAPEVINE_BIN_DIR=str(Path(grapevine).parent), **variables)).split())


def compiled(language):
    def run(grapevine, compiler, _seed, _form):
        return examples(grapevine, [language], PATH=f"{Path(compiler).parent}:{os.environ['PATH']}")
    return run


def wheel(preset):
    """The wheel, and a folder with those of the clients."""
    folder = peers.CACHE / f"wheel-{preset}"
    shutil.rmtree(folder, ignore_errors=True)
    clients = engines.fetched("wheel-clients", lambda into: [sys.executable, "-m", "pip", "download", "--only-binary=:all:",
                                                              "--dest", into, *CLIENTS])
    return Path(must(ROOT / "scripts/wheel", "--preset", preset, "--out", folder).splitlines()[-1]), clients


def installed(_grapevine, wheels, _seed, _form):
    """Its own command serves as the other nodes, and pytest finds its fixture without being told."""
    with tempfile.TemporaryDirectory() as folder:
        programs = Path(folder) / "bin"
        must(sys.executable, "-m", "venv", folder)
        must(programs / "pip", "install", "--no-index", "--find-links", wheels[1], wheels[0], *CLIENTS)
        must(programs / "grapevine-mqtt", "--help")
        tests = shutil.copytree(ROOT / "python/tests", Path(folder) / "tests")
        must(programs / "pytest", "-k", "blocking_face or span", tests, cwd=folder)
        return examples(programs / "grapevine", PYTHON_CASES, GRAPEVINE_PYTHON=str(programs / "python"))


def debian_mirror():
    return must("apt-get", "indextargets", "--format", "$(REPO_URI)", "Codename: bookworm", "Created-By: Packages").split()


def bare_debian(name, codename, packages):
    """The root of a minimal Debian, in the cache."""
    debootstrap, = engines.debian("debootstrap", "debootstrap")
    mirror = debian_mirror()
    if os.geteuid() != 0 or not mirror:
        raise peers.Unavailable("it needs root, and apt with a mirror of bookworm")
    return engines.fetched(name, lambda folder: [debootstrap, "--variant=minbase", f"--include={packages}", codename,
                                                 folder / "root", mirror[0]]) / "root"


def bare_root_parts():
    return bare_debian("bare-root", "bookworm", "python3-venv"), wheel("manylinux")


def bare_root(grapevine, parts, _seed, _form):
    pristine, (built, clients) = parts
    with tempfile.TemporaryDirectory(dir=peers.CACHE) as folder:
        root, python = Path(folder) / "root", Path(folder) / "python"
        must("cp", "-a", pristine, root)
        for name in NOT_IN_BARE_ROOT:
            for library in root.glob(f"usr/lib/*/lib{name}.so*"):
                library.unlink()
        shutil.copytree(clients, root / "wheels")
        shutil.copy(built, root / "wheels")
        must("chroot", root, "/usr/bin/python3", "-m", "venv", "/venv")
        must("chroot", root, "/venv/bin/pip", "install", "--no-index", "--find-links", "/wheels", "grapevine[mqtt]")
        must("chroot", root, "/venv/bin/grapevine-mqtt", "--help")
        python.write_text(f"""#!/bin/sh
exec unshare --mount sh -c 'for d in tmp proc dev; do mount --rbind /$d {root}/$d; done; exec chroot {root} /venv/bin/python "$@"' - "$@"
""")
        python.chmod(0o755)
        version = must(python, "-m", "grapevine", "--version").strip()
        return f"{built.stat().st_size / 1e6:.1f} MB, {version}: " + examples(
            grapevine, PYTHON_CASES, GRAPEVINE_PYTHON=str(python), TMPDIR="/tmp")


SCENARIOS = {
    "example-go": (compiled("go"), lambda: peers.tool("go", (1, 21), version="version")),
    "example-rust": (compiled("rust"), lambda: peers.tool("rustc", (1, 80))),
    "python-wheel": (installed, lambda: wheel("dev")),
    "python-bare-root": (bare_root, bare_root_parts),
}
