"""What the wheel, the tarball and the image bundle of other projects, and its licences."""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
VERSION = re.search(r"project\(grapevine VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
# Debian packages whose code is compiled in: headers, and the static C++ runtime.
COMPILED_IN = ("libboost1.*-dev", "libexpected-dev", "libcli11-dev", "libtomlplusplus-dev", "libprotozero-dev", "libstdc++6")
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


def run(*words, **options):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, check=False, **options)
    if done.returncode != 0:
        sys.exit(f"{words[0]} failed: {done.stdout.strip()[-2000:]} {done.stderr.strip()}")
    return done.stdout


def stem(library):
    return re.sub(r"(-[0-9a-f]{8})?\.so.*", "", Path(library).name)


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
    """Fills `folder` anew with a list, NOTICE.txt, and the licence of each item."""
    packages = {run("dpkg", "-S", f"*/{path.parent.name}/{path.resolve().name}").split(": ")[0]: BUNDLED[stem(path)]
                for path in libraries_of(binaries, of_the_system)}
    native = run("dpkg", "--print-architecture").strip()
    for line in run("dpkg-query", "-W", "-f", "${db:Status-Status} ${Package}:${Architecture}\n", *COMPILED_IN).splitlines():
        if line.startswith("installed ") and line.endswith((":all", f":{native}")):
            packages[line.split()[1]] = "compiled in"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    notice = NOTICE
    for package, licence in sorted(packages.items()):
        name = package.partition(":")[0]
        shutil.copyfile(f"/usr/share/doc/{name}/copyright", folder / f"{name}.txt")
        notice += run("dpkg-query", "-W", "-f", "${Package}: ${source:Package}=${source:Version}", package) + f" ({licence})\n"
    for name in ("LGPL-2.1", "LGPL-3", "GPL-2", "GPL-3", "Apache-2.0"):  # To which those files refer.
        shutil.copy(f"/usr/share/common-licenses/{name}", folder / f"{name}.txt")
    (folder / "NOTICE.txt").write_text(notice + (npm_licences(folder) if with_pages else ""))


def npm_licences(folder):
    lines = "\nThe console's pages contain these npm packages:\n\n"
    for path, package in json.loads((ROOT / "web/package-lock.json").read_text())["packages"].items():
        if path and not package.get("dev") and not package.get("devOptional"):
            name = path.rpartition("node_modules/")[2]
            lines += f"{name}@{package['version']} ({package.get('license', 'see its licence')})\n"
            for file in (ROOT / "web" / path).glob("[Ll][Ii][Cc][Ee][Nn]*"):
                shutil.copyfile(file, folder / f"npm-{name.replace('/', '-')}.txt")
    return lines
