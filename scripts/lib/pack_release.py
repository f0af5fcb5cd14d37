"""Packs a build folder: pack_release.py BUILD OUT. One with Debian's libraries becomes the Debian packages, a static one a
tarball and a container image, and one for Windows a zip. `pack_release.py sources OUT` packs the sources."""

import os
import re
import shutil
import sys
import tempfile
import time
import zipfile
from pathlib import Path

from bundling import LINKED, ROOT, VERSION, machine_of, run, source_archive, strip, target_of, write_licences, write_linked_licences

ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
# The packages depend on them.
OF_DEBIAN = {"libc", "libm", "libgcc_s", "libgnutls", "libsodium", "libcares", "libz", "libsqlite3"}
IMAGE_USER = 65532  # As in the distroless images.
DOCS = "share/doc/grapevine"
TIME = time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", time.time())))  # Of all files.
ISO_TIME = time.strftime("%Y-%m-%dT%H:%M:%SZ", TIME)


def tar(file, folder, top="."):
    run("tar", "--create", "--auto-compress", "--file", file, "--sort=name", "--owner=0", "--group=0", f"--mtime={ISO_TIME}",
        "--directory", folder, f"--transform=s,^\\.,{top},S", ".")


def zip_folder(file, folder, top):
    with zipfile.ZipFile(file, "w") as archive:
        for path in sorted(filter(Path.is_file, folder.rglob("*"))):
            entry = zipfile.ZipInfo(f"{top}/{path.relative_to(folder)}", TIME[:6])
            entry.external_attr = path.stat().st_mode << 16
            archive.writestr(entry, path.read_bytes(), zipfile.ZIP_DEFLATED)


class Packer:
    def __init__(self, build, out, scratch):
        self.build, self.out, self.scratch = build, out, scratch
        self.target = target_of(build)
        ending = ".exe" if "windows" in self.target else ""
        self.programs = [build / f"bin/grapevine{ending}", build / f"bin/grapevine-tools{ending}"]
        self.architecture = "amd64" if ending else ARCHITECTURES[machine_of(self.programs[0])]
        self.name = f"grapevine-{VERSION}-{'windows' if ending else 'linux' if self.target else 'debian'}-{self.architecture}"
        self.root = scratch / "root"
        self.prefix = self.root / "usr/local"

    def debian_packages(self):
        write_licences(self.build / "bundled", self.programs, OF_DEBIAN, with_pages=True)
        run("cpack", "-G", "DEB", "-B", self.scratch / "debian", cwd=self.build)
        for package in (self.scratch / "debian").glob("*.deb"):
            shutil.copy(package, self.out)
        self.symbols(*self.programs, self.build / "lib/libgrapevine.so")

    def install(self):
        for component in ("programs", "tools"):
            run("cmake", "--install", self.build, "--component", component, "--prefix", "/usr/local",
                env=dict(os.environ, DESTDIR=str(self.root)))
        for program in self.programs:
            strip(program, self.prefix / "bin" / program.name)
        write_linked_licences(self.prefix / DOCS / "bundled", self.target, with_pages=True)
        shutil.copy(self.prefix / DOCS / "bundled/NOTICE.txt", self.out / f"{self.name}-bundled.txt")

    def zip(self):
        self.install()
        strip(self.build / "bin/grapevine_c.dll", self.prefix / "bin/grapevine_c.dll")
        for file, folder in ((ROOT / "include/grapevine.h", "include"), (self.build / "grapevine_c.def", "lib"),
                             (self.build / "lib/libgrapevine_c.dll.a", "lib")):
            (self.prefix / folder).mkdir(exist_ok=True)
            shutil.copy(file, self.prefix / folder)
        zip_folder(self.out / f"{self.name}.zip", self.prefix, self.name)

    def tarball(self):
        for program in self.programs:
            if "INTERP" in run("readelf", "--program-headers", program):
                sys.exit(f"{program} is not static")
        self.install()
        tar(self.out / f"{self.name}.tar.gz", self.prefix, self.name)
        self.symbols(*self.programs)

    def image(self):
        """What the tarball has, with the certificates of this system, and no shell."""
        (self.root / "etc/ssl/certs").mkdir(parents=True)
        # Debian's own, without those that somebody has added to this machine.
        authorities = sorted(Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
        (self.root / "etc/ssl/certs/ca-certificates.crt").write_text("".join(file.read_text() for file in authorities))
        shutil.copy("/usr/share/doc/ca-certificates/copyright", self.prefix / DOCS / "bundled/ca-certificates.txt")
        for folder in ("tmp", "data"):
            (self.root / folder).mkdir()
            (self.root / folder).chmod(0o1777)
        layout = self.scratch / "layout"
        image = "--image", f"{layout}:{VERSION}"
        run("umoci", "init", "--layout", layout)
        run("umoci", "new", *image)
        tar(self.scratch / "layer.tar", self.root)
        run("umoci", "raw", "add-layer", *image, "--no-history", self.scratch / "layer.tar")
        run("umoci", "config", *image, "--no-history", f"--created={ISO_TIME}", "--os=linux", f"--architecture={self.architecture}",
            f"--config.user={IMAGE_USER}:{IMAGE_USER}", "--config.entrypoint=/usr/local/bin/grapevine", "--config.cmd=node",
            "--config.env=PATH=/usr/local/bin", "--config.env=HOME=/data", "--config.env=MESH_DATA_DIR=/data/node",
            "--config.env=XDG_RUNTIME_DIR=/data", "--config.volume=/data",
            f"--config.label=org.opencontainers.image.version={VERSION}")
        run("skopeo", "--insecure-policy", "copy", f"oci:{layout}:{VERSION}",
            f"docker-archive:{self.out}/{self.name}-image.tar:grapevine:{VERSION}")
        run("gzip", "--no-name", f"{self.out}/{self.name}-image.tar")

    def symbols(self, *binaries):
        """By build id, as gdb and perf look for them below /usr/lib/debug."""
        for binary in binaries:
            digits = re.search(r"Build ID: (\w+)", run("readelf", "--notes", binary))[1]
            file = self.scratch / "symbols" / digits[:2] / f"{digits[2:]}.debug"
            file.parent.mkdir(parents=True, exist_ok=True)
            run(f"{machine_of(binary)}-linux-gnu-objcopy", "--only-keep-debug", binary, file)
        tar(self.out / f"{self.name}-symbols.tar.gz", self.scratch / "symbols", ".build-id")


def pack_sources(out, scratch):
    """Ours, and those of the libraries that are linked in, at the place where scripts/deps looks for them."""
    run("sh", "-c", 'git ls-files -z | xargs -0 cp --parents --no-dereference -t "$0"', scratch, cwd=ROOT)
    (scratch / "build/downloads").mkdir(parents=True)
    for archive in filter(Path.exists, map(source_archive, LINKED)):  # Not every target needs all.
        shutil.copy(archive, scratch / "build/downloads")
    scratch.chmod(0o755)
    tar(out / f"grapevine-{VERSION}-sources.tar.gz", scratch, f"grapevine-{VERSION}")


def main(build, out):
    os.umask(0o022)
    with tempfile.TemporaryDirectory(dir=ROOT / "build") as scratch:
        if build == "sources":
            return pack_sources(out, Path(scratch))
        packer = Packer(Path(build).resolve(), out, Path(scratch))
        if not packer.target:
            return packer.debian_packages()
        if "windows" in packer.target:
            return packer.zip()
        packer.tarball()
        return packer.image()


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]).resolve())
