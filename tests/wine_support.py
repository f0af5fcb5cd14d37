"""A Windows machine, as far as Wine is one: on a host of the NAT laboratory, with the zip of a release unpacked."""

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import zipfile
from pathlib import Path

import cli_support as cli

PREFIX = Path(os.environ["WINEPREFIX"])
DRIVE = PREFIX / "drive_c"
WORK = DRIVE / "Grüße 世界"  # Every path has a blank, and characters of no single code page.


def windows_path(path):
    path = Path(path)
    return ("C:/" + str(path.relative_to(DRIVE)) if path.is_relative_to(DRIVE) else f"Z:{path}").replace("/", "\\")


class Windows(contextlib.ExitStack):
    """Wine's server opens all sockets, so it runs on the host too. Only one such machine can exist at a time."""

    def __init__(self, host):
        super().__init__()
        self.host = host
        self.variables = {"WINEPREFIX": str(PREFIX), "WINEDEBUG": "-all", "WINEDLLOVERRIDES": "mscoree,mshtml=", "LC_ALL": "C.UTF-8",
                          "DISPLAY": ""}
        PREFIX.mkdir(parents=True, exist_ok=True)
        for folder in (WORK, *DRIVE.glob("users/*/AppData/Local/grapevine"), DRIVE / "ProgramData/grapevine"):
            shutil.rmtree(folder, ignore_errors=True)
        self.callback(self.switch_off)
        self.switch_on()
        self.wine("sc", "delete", "grapevine")
        WORK.mkdir()
        release, = Path(os.environ["RELEASE"]).glob("*-windows-amd64.zip")
        with zipfile.ZipFile(release) as packed:
            packed.extractall(WORK)
        self.program = WORK / release.stem / "bin/grapevine.exe"

    def switch_on(self):
        self.host.run(["wineserver", "--persistent"], env=self.variables)
        self.host.run(["wine", "wineboot"], env=self.variables, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def switch_off(self):
        for option in ("--kill", "--wait"):
            self.host.run(["wineserver", option], env=self.variables)

    def wine(self, *words, stdin=b"", env=None, seconds=40):
        return self.host.run(["wine", *words], env={**self.variables, **(env or {})}, cwd=DRIVE, input=stdin, capture_output=True,
                             timeout=seconds)

    def run(self, *words, **more):
        return self.wine(self.program, *words, **more)

    def say(self, *words, **more):
        done = self.run(*words, **more)
        assert done.returncode == 0, (words, done.returncode, (done.stdout + done.stderr).decode(errors="replace"))
        return done.stdout.decode().strip()

    def ask(self, *words):
        return json.loads(self.run(*words, "--json").stdout or "null")

    def start(self, *words, program=None):
        """A program in the background. Its `errors` is a file, which Wine's Python cannot take as a stream."""
        errors = self.enter_context(tempfile.TemporaryFile("a+b"))
        process = self.host.popen(["wine", program or self.program, *words], env=self.variables, cwd=DRIVE, stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT if program else errors, process_group=0)
        process.errors = errors
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def start_node(self, *words):
        process = self.start(*words)
        line = process.stdout.readline()
        assert line, errors_of(process)
        process.ready = json.loads(line)
        return process


def errors_of(process):
    return cli.read_shared(process.errors)[-2000:]


class Linux:
    """The same for a host with Linux."""

    def __init__(self, stack, host):
        self.stack, self.host = stack, host

    def run(self, *words, stdin=b""):
        return self.host.run([cli.BIN / "grapevine", *words], input=stdin, capture_output=True, timeout=60)

    def say(self, *words, **more):
        done = self.run(*words, **more)
        assert done.returncode == 0, (words, done.returncode, done.stderr)
        return done.stdout.decode().strip()

    def ask(self, *words):
        return json.loads(self.run(*words, "--json").stdout or "null")

    def start_node(self, *words):
        process = self.host.popen([cli.BIN / "grapevine", *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        process.ready = json.loads(process.stdout.readline())
        return process
