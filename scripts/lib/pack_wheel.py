"""Packs a build folder's library and command into a wheel. scripts/wheel calls it: pack_wheel.py BUILD OUT."""

import re
import shutil
import sys
import tempfile
import zipfile
from pathlib import Path

from bundling import BUNDLED, ROOT, VERSION, machine_of, run, stem, write_licences

OF_THE_SYSTEM = {"libc", "libm", "libz", "libstdc++", "libgcc_s"}  # As manylinux has it. libstdc++ only with dev.


def main(build, out):
    machine = machine_of(build / "bin/grapevine")
    with tempfile.TemporaryDirectory() as temporary:
        stage = Path(temporary) / "stage"
        shutil.copytree(ROOT / "python", stage, ignore=shutil.ignore_patterns("tests", "__pycache__", ".*"))
        shutil.copy(ROOT / "LICENSE", stage)
        settings = stage / "pyproject.toml"
        settings.write_text(settings.read_text().replace('version = "0"', f'version = "{VERSION}"'))
        (stage / "grapevine/bin").mkdir()
        binaries = {"lib/libgrapevine_c.so": "libgrapevine_c.so", "bin/grapevine": "bin/grapevine"}
        for built, packed in binaries.items():
            run(f"{machine}-linux-gnu-strip", "-o", stage / "grapevine" / packed, build / built)
        write_licences(stage / "bundled", [build / built for built in binaries], OF_THE_SYSTEM)
        run("hatchling", "build", "--target", "wheel", cwd=stage)
        run("wheel", "tags", "--remove", "--platform-tag", f"linux_{machine}", *(stage / "dist").glob("*.whl"))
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
