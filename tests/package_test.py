#!/usr/bin/env python3
"""The Debian packages: they can be made, depend on what they need, hold what they should, and the programs in them run."""

import shutil
import subprocess
import sys

import cli_support as cli

BUILD = cli.BIN.parent
PROGRAMS = ["usr/bin/grapevine", "usr/lib/systemd/system/grapevine@.service", "usr/share/doc/grapevine/reference/operating.md",
            "usr/share/bash-completion/completions/grapevine"]
TOOLS = ["usr/bin/grapevine-tools", "usr/lib/systemd/system/grapevine-console.service",
         "usr/share/grapevine/scenarios/idle-18.toml", "usr/share/grapevine/nat_lab/__main__.py"]
LIBRARY = ["usr/include/grapevine/grapevine.hpp", "/libgrapevine.so", "/pkgconfig/grapevine.pc",
           "/cmake/grapevine/grapevine-config.cmake"]


def output(*words, cwd=None):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, cwd=cwd, check=False)
    assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
    return done.stdout


def holds_what_it_should(home):
    output("cpack", "-G", "DEB", "-B", home / "packages", cwd=BUILD)
    packages = {path.name.split("_")[0]: path for path in (home / "packages").glob("*.deb")}
    assert set(packages) == {"grapevine", "grapevine-tools", "libgrapevine-dev"}, packages
    for name, wanted in (("grapevine", PROGRAMS), ("grapevine-tools", TOOLS), ("libgrapevine-dev", LIBRARY)):
        files = output("dpkg-deb", "-c", packages[name])
        for path in wanted:
            assert path in files, f"{name} lacks {path}: {files}"
        assert "./usr/local" not in files and "/registry" not in files, files
    depends = output("dpkg-deb", "-f", packages["grapevine"], "Depends")
    assert all(library in depends for library in ("libc6", "libgnutls30", "libsodium23")), depends
    assert not any(name in depends for name in ("sqlite", "ngtcp2", "grapevine-tools")), depends
    version = output("dpkg-deb", "-f", packages["grapevine"], "Version").strip()
    depends = output("dpkg-deb", "-f", packages["grapevine-tools"], "Depends")
    assert "libsqlite3-0" in depends and f"grapevine (= {version})" in depends, depends
    root = home / "root"
    output("dpkg-deb", "-x", packages["grapevine"], root)
    unit = (root / "usr/lib/systemd/system/grapevine@.service").read_text()
    assert "ExecStart=/usr/bin/grapevine node\n" in unit and str(home) not in unit, unit
    loaded = [line for line in output("ldd", root / "usr/bin/grapevine").splitlines() if "ngtcp2" in line]
    assert len(loaded) == 2 and all(str(root) in line for line in loaded), loaded
    assert "/iroh-gossip/1" in output(root / "usr/bin/grapevine", "--version")
    assert not [path for path in TOOLS if (root / path).exists()]
    assert "--per-mesh" in (root / "usr/share/bash-completion/completions/grapevine").read_text(), "options of up"
    both_packages_run_a_mesh(home, root, packages["grapevine-tools"])


def both_packages_run_a_mesh(home, root, tools):
    def up():
        return subprocess.run([root / "usr/bin/grapevine", "up", "--meshes", "1", "--for", f"{3 * cli.SLOW}s", "--json"],
                              env=dict(cli.clean_environment(home), PATH=""), cwd=home, capture_output=True, text=True,
                              timeout=60 * cli.SLOW, check=False)

    done = up()
    assert done.returncode == 4 and "package grapevine-tools" in done.stderr, done
    output("dpkg-deb", "-x", tools, root)
    done = up()
    assert done.returncode == 0, done
    assert "idle-18" in output(root / "usr/bin/grapevine", "lab", "sim", "--list", cwd=home)


if __name__ == "__main__":
    if not (BUILD / "CPackConfig.cmake").exists() or not shutil.which("dpkg-deb"):
        print("skipped: this build folder makes no packages, or dpkg is not installed")
        sys.exit(77)
    sys.exit(cli.main([holds_what_it_should]))
