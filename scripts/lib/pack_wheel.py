"""Packs a build folder's library and command into a wheel. scripts/wheel calls it: pack_wheel.py BUILD OUT."""

import re
import shutil
import sys
import tempfile
import zipfile
from pathlib import Path

from bundling import BUNDLED, ROOT, VERSION, machine_of, run, stem, strip, target_of, write_licences, write_linked_licences

OF_THE_SYSTEM = {"libc", "libm", "libz", "libstdc++", "libgcc_s"}  # As manylinux has it. libstdc++ only with dev.


def stage_files(build, stage, binaries):
    shutil.copytree(ROOT / "python", stage, ignore=shutil.ignore_patterns("tests", "__pycache__", ".*"))
    shutil.copy(ROOT / "LICENSE", stage)
    settings = stage / "pyproject.toml"
    settings.write_text(settings.read_text().replace('version = "0"', f'version = "{VERSION}"'))
    library, command = binaries
    strip(library, stage / "grapevine" / library.name)
    strip(command, stage / "grapevine/bin" / command.name)
    if target_of(build):
        write_linked_licences(stage / "bundled", target_of(build))
    else:
        write_licences(stage / "bundled", binaries, OF_THE_SYSTEM)


def repaired(wheel, folder, platform):
    """auditwheel names the oldest glibc that will do, and bundles the shared libraries of a build that has any."""
    run("auditwheel", "repair", "--wheel-dir", folder, "--plat", "auto", wheel)
    wheel, = folder.iterdir()
    if platform not in wheel.name:
        sys.exit(f"wheel: {wheel.name} is not for {platform}")
    with zipfile.ZipFile(wheel) as packed:
        unknown = {stem(name) for name in packed.namelist() if re.match(r"grapevine\.libs/.", name)} - set(BUNDLED)
    if unknown:
        sys.exit(f"wheel: {', '.join(unknown)} was bundled without its licence")
    return wheel


def main(build, out):
    is_windows = "windows" in target_of(build)
    binaries = [build / name for name in (("bin/grapevine_c.dll", "bin/grapevine.exe") if is_windows
                                          else ("lib/libgrapevine_c.so", "bin/grapevine"))]
    with tempfile.TemporaryDirectory() as temporary:
        stage = Path(temporary) / "stage"
        stage_files(build, stage, binaries)
        run("hatchling", "build", "--target", "wheel", cwd=stage)
        tag = "win_amd64" if is_windows else f"linux_{machine_of(binaries[1])}"
        run("wheel", "tags", "--remove", "--platform-tag", tag, *(stage / "dist").glob("*.whl"))
        wheel, = (stage / "dist").glob("*.whl")
        if not is_windows:
            wheel = repaired(wheel, stage / "repaired", target_of(build) and tag.replace("linux", "manylinux_2_28"))
        out.mkdir(parents=True, exist_ok=True)
        print(shutil.copy(wheel, out.resolve()))


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
