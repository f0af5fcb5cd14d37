"""What the files of a release contain of other projects, and its licences."""

import json
import re
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
VERSION = re.search(r"project\(grapevine VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
# Debian packages whose code is compiled in: their headers.
COMPILED_IN = ("libboost1.*-dev", "libexpected-dev", "libcli11-dev", "libtomlplusplus-dev", "libprotozero-dev")
# The shared libraries that may be bundled. Somebody has read the licence of each; another one stops the build.
BUNDLED = {"libngtcp2": "MIT", "libngtcp2_crypto_gnutls": "MIT", "libcares": "MIT", "libffi": "MIT", "libsodium": "ISC",
           "libp11-kit": "BSD-3-Clause", "libz": "Zlib", "libsqlite3": "public domain",
           "libgcc_s": "GPL-3.0-or-later WITH GCC-exception-3.1",
           **dict.fromkeys(("libgnutls", "libtasn1", "libc", "libm"), "LGPL-2.1-or-later"),
           **dict.fromkeys(("libnettle", "libhogweed", "libgmp", "libidn2", "libunistring"), "LGPL-3.0-or-later")}
NOTICE = """This build of grapevine contains code of the packages below, whose licences are in this folder. The source of each
Debian package is in Debian's archive, under the name and version given here: `apt-get source NAME=VERSION`.

Libraries under the LGPL are separate files, which you may replace with your own builds.

"""
# What scripts/deps builds, and is linked in.
LINKED = {"gmp": "LGPL-3.0-or-later; Copyright Free Software Foundation, Inc.", "nettle": "LGPL-3.0-or-later; Copyright Niels Moeller and others",
          "gnutls": "LGPL-2.1-or-later, with libtasn1 under the same, and libunistring under LGPL-3.0-or-later; "
                    "Copyright Free Software Foundation, Inc., Nikos Mavrogiannopoulos, Red Hat, Inc. and others",
          "ngtcp2": "MIT", "libsodium": "ISC", "c-ares": "MIT", "zlib": "Zlib", "sqlite": "public domain", "mimalloc": "MIT"}
LINKED_NOTICE = f"""This build of grapevine contains the libraries below, whose licences are in this folder.

GMP, nettle and GnuTLS are under the LGPL. grapevine-{VERSION}-sources.tar.gz, which is part of the same release, has their
sources and grapevine's, with the scripts that build them. With these you may change those libraries and link grapevine with
your version; the manual's page on platforms has the steps. You may also reverse engineer this build to debug such changes.

"""


def run(*words, **options):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, check=False, **options)
    if done.returncode != 0:
        sys.exit(f"{words[0]} failed: {done.stdout.strip()[-2000:]} {done.stderr.strip()}")
    return done.stdout


def stem(library):
    return re.sub(r"(-[0-9a-f]{8})?\.so.*", "", Path(library).name)


def target_of(build):
    """The target of scripts/deps for which a build folder is configured; empty for Debian's own libraries."""
    found = re.search(r"^GRAPEVINE_TARGET:\w+=(.*)", (build / "CMakeCache.txt").read_text(), re.MULTILINE)
    return found[1] if found else ""


def source_archive(name):
    """The file that scripts/deps has downloaded."""
    rows = (line.split() for line in (ROOT / "packaging/sources.txt").read_text().splitlines())
    return next(ROOT / "build/downloads" / Path(row[2]).name for row in rows if row[0] == name)


def strip(binary, copy):
    tools = "x86_64-w64-mingw32" if binary.suffix in (".exe", ".dll") else f"{machine_of(binary)}-linux-gnu"
    copy.parent.mkdir(parents=True, exist_ok=True)
    run(f"{tools}-strip", "-o", copy, binary)


def machine_of(binary):
    return "aarch64" if "AArch64" in run("readelf", "--file-header", binary) else "x86_64"


def libraries_of(binaries, of_the_system):
    """The libraries that they need, and those that these need. Unlike ldd, this works for any architecture."""
    folders = [Path(f"{prefix}/lib/{machine_of(binaries[0])}-linux-gnu") for prefix in ("/usr", "")]
    found, unread = set(), list(binaries)
    while unread:
        for name in re.findall(r"\(NEEDED\).*\[(.*)\]", run("readelf", "--dynamic", unread.pop())):
            if stem(name) in of_the_system or name.startswith("ld-linux"):
                continue
            if stem(name) not in BUNDLED:
                sys.exit(f"{name} would be bundled, and its licence is not listed in {Path(__file__).name}")
            path = next(folder / name for folder in folders if (folder / name).exists())
            if path not in found:
                found.add(path)
                unread.append(path)
    return sorted(found)


def write_licences(folder, binaries, of_the_system, with_pages=False):
    """Fills `folder` anew with a list, NOTICE.txt, and the licence of each item, for a build with Debian's libraries."""
    packages = {run("dpkg", "-S", f"*/{path.parent.name}/{path.resolve().name}").split(": ")[0]: BUNDLED[stem(path)]
                for path in libraries_of(binaries, of_the_system)}
    notice = NOTICE + debian_licences(folder, {**packages, **compiled_in(*COMPILED_IN, "libstdc++6")})
    (folder / "NOTICE.txt").write_text(notice + (npm_licences(folder) if with_pages else ""))


def write_linked_licences(folder, target, with_pages=False):
    """The same for a target of scripts/deps."""
    runtime = ("mingw-w64-common", "gcc-mingw-w64-base") if "windows" in target else ()
    notice = LINKED_NOTICE + debian_licences(folder, compiled_in(*COMPILED_IN, *runtime))
    for name, licence in LINKED.items():
        if name == "mimalloc" and "musl" not in target:
            continue
        notice += f"{source_archive(name).name} ({licence})\n"
        with tarfile.open(source_archive(name)) as sources:
            texts = [sources.extractfile(member).read() for member in sources
                     if member.isfile() and re.fullmatch(r"[^/]+/(COPYING|LICENSE)[^/]*", member.name)]
        if not texts:
            sys.exit(f"{source_archive(name)} has no licence")
        (folder / f"{name}.txt").write_bytes(b"\n".join(texts))
    if not runtime:
        zig, = ROOT.glob("build/zig/lib/*/site-packages/ziglang")
        parts = {"zig": "LICENSE", "libc++": "lib/libcxx/LICENSE.TXT", **({"musl": "lib/libc/musl/COPYRIGHT"} if "musl" in target else {})}
        for name, file in parts.items():
            shutil.copyfile(zig / file, folder / f"{name}.txt")
            notice += f"{name}, of zig {run(zig / 'zig', 'version').strip()}\n"
    (folder / "NOTICE.txt").write_text(notice + (npm_licences(folder) if with_pages else ""))


def compiled_in(*patterns):
    native = run("dpkg", "--print-architecture").strip()
    lines = run("dpkg-query", "-W", "-f", "${db:Status-Status} ${Package}:${Architecture}\n", *patterns).splitlines()
    return {line.split()[1]: "compiled in" for line in lines if line.startswith("installed ") and line.endswith((":all", f":{native}"))}


def debian_licences(folder, packages):
    """Makes `folder` anew, with the licences of these packages. Returns their list."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    lines = ""
    for package, licence in sorted(packages.items()):
        name = package.partition(":")[0]
        shutil.copyfile(f"/usr/share/doc/{name}/copyright", folder / f"{name}.txt")
        lines += run("dpkg-query", "-W", "-f", "${Package}: ${source:Package}=${source:Version}", package) + f" ({licence})\n"
    for name in ("LGPL-2.1", "LGPL-3", "GPL-2", "GPL-3", "Apache-2.0"):  # To which those files refer.
        shutil.copy(f"/usr/share/common-licenses/{name}", folder / f"{name}.txt")
    return lines


def npm_licences(folder):
    lines = "\nThe console's pages contain these npm packages:\n\n"
    for path, package in json.loads((ROOT / "web/package-lock.json").read_text())["packages"].items():
        if path and not package.get("dev") and not package.get("devOptional"):
            name = path.rpartition("node_modules/")[2]
            lines += f"{name}@{package['version']} ({package.get('license', 'see its licence')})\n"
            for file in (ROOT / "web" / path).glob("[Ll][Ii][Cc][Ee][Nn]*"):
                shutil.copyfile(file, folder / f"npm-{name.replace('/', '-')}.txt")
    return lines
