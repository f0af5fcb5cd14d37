"""Packs a build folder as Debian packages, a tarball, a container image and symbols: pack_release.py BUILD OUT."""

import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

from bundling import VERSION, libraries_of, machine_of, run, stem, write_licences

ARCHITECTURES = {"x86_64": ("amd64", "lib64/ld-linux-x86-64.so.2"), "aarch64": ("arm64", "lib/ld-linux-aarch64.so.1")}
OF_EVERY_LINUX = {"libc", "libm", "libgcc_s"}
OF_DEBIAN = OF_EVERY_LINUX | {"libgnutls", "libsodium", "libcares", "libz", "libsqlite3"}  # The packages depend on them.
GLIBC_MAX = 2, 34  # docs/tutorials/install.md promises it.
IMAGE_USER = 65532  # As in the distroless images.
DOCS = "share/doc/grapevine"


class Packer:
    def __init__(self, build, out, scratch):
        self.build, self.out, self.scratch = build, out, scratch
        self.programs = [build / "bin/grapevine", build / "bin/grapevine-tools"]
        self.machine = machine_of(self.programs[0])
        self.architecture, self.loader = ARCHITECTURES[self.machine]
        self.name = f"grapevine-{VERSION}-linux-{self.architecture}"
        self.root = scratch / "root"
        self.prefix = self.root / "usr/local"

    def tar(self, file, folder, top):
        run("tar", "--create", "--auto-compress", "--file", self.out / file, "--sort=name", "--owner=0", "--group=0",
            "--directory", folder, f"--transform=s,^\\.,{top},S", ".")

    def debian_packages(self):
        write_licences(self.build / "bundled", self.programs, OF_DEBIAN, with_pages=True)
        run("cpack", "-G", "DEB", "-B", self.scratch / "debian", cwd=self.build)
        for package in (self.scratch / "debian").glob("*.deb"):
            shutil.copy(package, self.out)

    def tarball(self):
        for component in ("programs", "tools"):
            run("cmake", "--install", self.build, "--component", component, "--strip", "--prefix", "/usr/local",
                env=dict(os.environ, DESTDIR=str(self.root)))
        libraries = libraries_of(self.programs, OF_EVERY_LINUX)
        for library in libraries:
            shutil.copyfile(library, self.prefix / "lib/grapevine" / library.name)
        for binary in (*self.programs, *libraries):
            newest = max(re.findall(r"Name: GLIBC_(\d+)\.(\d+)", run("readelf", "--version-info", binary)), key=lambda v: int(v[1]))
            if tuple(map(int, newest)) > GLIBC_MAX:
                sys.exit(f"{binary} needs glibc {'.'.join(newest)}, which is newer than the tarball promises")
        write_licences(self.prefix / DOCS / "bundled", self.programs, OF_EVERY_LINUX, with_pages=True)
        self.tar(f"{self.name}.tar.gz", self.prefix, self.name)

    def image(self):
        """What the tarball has, with the C library and the certificates of this system, and no shell."""
        system = [library for library in libraries_of(self.programs, set()) if stem(library) in OF_EVERY_LINUX]
        files = {f"lib/{library.parent.name}/{library.name}": library for library in system}
        files[self.loader] = Path("/", self.loader)
        for path, source in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, self.root / path)
        (self.root / "etc/ssl/certs").mkdir(parents=True)
        # Debian's own, without those that somebody has added to this machine.
        authorities = sorted(Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
        (self.root / "etc/ssl/certs/ca-certificates.crt").write_text("".join(file.read_text() for file in authorities))
        write_licences(self.prefix / DOCS / "bundled", self.programs, set(), with_pages=True)
        shutil.copy("/usr/share/doc/ca-certificates/copyright", self.prefix / DOCS / "bundled/ca-certificates.txt")
        shutil.copy(self.prefix / DOCS / "bundled/NOTICE.txt", self.out / f"{self.name}-bundled.txt")
        for folder in ("tmp", "data"):
            (self.root / folder).mkdir()
            (self.root / folder).chmod(0o1777)
        layout = self.scratch / "layout"
        image = "--image", f"{layout}:{VERSION}"
        run("umoci", "init", "--layout", layout)
        run("umoci", "new", *image)
        run("tar", "--create", "--file", self.scratch / "layer.tar", "--sort=name", "--owner=0", "--group=0", "--directory", self.root, ".")
        run("umoci", "raw", "add-layer", *image, "--no-history", self.scratch / "layer.tar")
        run("umoci", "config", *image, "--no-history", "--os=linux", f"--architecture={self.architecture}",
            f"--config.user={IMAGE_USER}:{IMAGE_USER}", "--config.entrypoint=/usr/local/bin/grapevine", "--config.cmd=node",
            "--config.env=PATH=/usr/local/bin", "--config.env=HOME=/data", "--config.env=MESH_DATA_DIR=/data/node",
            "--config.env=XDG_RUNTIME_DIR=/data", "--config.volume=/data",
            f"--config.label=org.opencontainers.image.version={VERSION}")
        run("skopeo", "--insecure-policy", "copy", f"oci:{layout}:{VERSION}",
            f"docker-archive:{self.out}/{self.name}-image.tar:grapevine:{VERSION}")
        run("gzip", f"{self.out}/{self.name}-image.tar")

    def symbols(self):
        """By build id, as gdb and perf look for them below /usr/lib/debug."""
        for binary in (*self.programs, self.build / "lib/libgrapevine.so", self.build / "lib/libgrapevine_c.so"):
            digits = re.search(r"Build ID: (\w+)", run("readelf", "--notes", binary))[1]
            file = self.scratch / "symbols" / digits[:2] / f"{digits[2:]}.debug"
            file.parent.mkdir(parents=True, exist_ok=True)
            run(f"{self.machine}-linux-gnu-objcopy", "--only-keep-debug", binary, file)
        self.tar(f"{self.name}-symbols.tar.gz", self.scratch / "symbols", ".build-id")


def main(build, out):
    os.umask(0o022)
    with tempfile.TemporaryDirectory(dir=build) as scratch:
        packer = Packer(build, out, Path(scratch))
        packer.debian_packages()
        packer.tarball()
        packer.image()
        packer.symbols()


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())
