"""Packs a build folder's library and command into a wheel. scripts/wheel calls it: pack_wheel.py BUILD OUT."""

import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Debian packages whose code is compiled in: headers, and the static C++ runtime.
COMPILED_IN = ("libboost1.*-dev", "libexpected-dev", "libcli11-dev", "libtomlplusplus-dev", "libprotozero-dev", "libstdc++6")
# The shared libraries that may be bundled. Somebody has read the licence of each; another one stops the build.
BUNDLED = {"libngtcp2": "MIT", "libngtcp2_crypto_gnutls": "MIT", "libcares": "MIT", "libffi": "MIT", "libsodium": "ISC",
           "libp11-kit": "BSD-3-Clause", "libgnutls": "LGPL-2.1-or-later", "libtasn1": "LGPL-2.1-or-later",
           **dict.fromkeys(("libnettle", "libhogweed", "libgmp", "libidn2", "libunistring"), "LGPL-3.0-or-later")}
OF_THE_SYSTEM = {"libc", "libm", "libz", "libstdc++", "libgcc_s"}  # As manylinux has it. The last two only with dev.
NOTICE = """This wheel contains unchanged builds of the Debian packages below. Their licences are in this folder. The source of
each is in Debian's archive, under the name and version given here: `apt-get source NAME=VERSION`.

The libraries under the LGPL are separate files in grapevine.libs, which you may replace with your own builds.

"""


def run(*words, cwd=None):
    done = subprocess.run([str(word) for word in words], cwd=cwd, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"wheel: {words[0]} failed: {done.stderr.strip()}")
    return done.stdout


def stem(library):
    return re.sub(r"(-[0-9a-f]{8})?\.so.*", "", Path(library).name)


def add_licences(stage, binaries):
    packages = {}
    for path in {path for binary in binaries for path in re.findall(r"=> (/\S+)", run("ldd", binary))}:
        if stem(path) not in OF_THE_SYSTEM:
            if stem(path) not in BUNDLED:
                sys.exit(f"wheel: {path} would be bundled, and its licence is not listed in {Path(__file__).name}")
            packages[run("dpkg", "-S", f"*/{Path(path).resolve().name}").split(":")[0]] = BUNDLED[stem(path)]
    for line in run("dpkg-query", "-W", "-f", "${db:Status-Status} ${Package}\n", *COMPILED_IN).splitlines():
        if line.startswith("installed "):
            packages[line.split()[1]] = "compiled in"
    folder, notice = stage / "bundled", NOTICE
    folder.mkdir()
    for package, licence in sorted(packages.items()):
        text = Path(f"/usr/share/doc/{package}/copyright").read_text()
        (folder / f"{package}.txt").write_text(text)
        notice += run("dpkg-query", "-W", "-f", "${Package}: ${source:Package}=${source:Version}", package) + f" ({licence})\n"
    for name in ("LGPL-2.1", "LGPL-3", "GPL-2", "GPL-3", "Apache-2.0"):  # To which those files refer.
        shutil.copy(f"/usr/share/common-licenses/{name}", folder / f"{name}.txt")
    (folder / "NOTICE.txt").write_text(notice)


def main(build, out):
    with tempfile.TemporaryDirectory() as temporary:
        stage = Path(temporary) / "stage"
        shutil.copytree(ROOT / "python", stage, ignore=shutil.ignore_patterns("tests", "__pycache__", ".*"))
        shutil.copy(ROOT / "LICENSE", stage)
        version = re.search(r"project\(grapevine VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
        settings = stage / "pyproject.toml"
        settings.write_text(settings.read_text().replace('version = "0"', f'version = "{version}"'))
        (stage / "grapevine/bin").mkdir()
        binaries = {"lib/libgrapevine_c.so": "libgrapevine_c.so", "bin/grapevine": "bin/grapevine"}
        for built, packed in binaries.items():
            run("strip", "-o", stage / "grapevine" / packed, build / built)
        add_licences(stage, [build / built for built in binaries])
        run("hatchling", "build", "--target", "wheel", cwd=stage)
        platform = sysconfig.get_platform().replace("-", "_")
        run("wheel", "tags", "--remove", "--platform-tag", platform, *(stage / "dist").glob("*.whl"))
        run("auditwheel", "repair", "--wheel-dir", stage / "repaired", *(stage / "dist").glob("*.whl"))
        wheel, = (stage / "repaired").iterdir()
        with zipfile.ZipFile(wheel) as packed:
            unknown = {stem(name) for name in packed.namelist() if re.match(r"grapevine\.libs/.", name)} - set(BUNDLED)
        if unknown:
            sys.exit(f"wheel: {', '.join(unknown)} was bundled without its licence")
        out.mkdir(parents=True, exist_ok=True)
        print(shutil.copy(wheel, out.resolve()))


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
