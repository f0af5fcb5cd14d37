"""For the process tests of the command: runs programs with limits, reads their lines, and waits for conditions."""

import contextlib
import json
import os
import select
import signal
import subprocess
import tempfile
import time
import traceback
from pathlib import Path

BIN = Path(os.environ["GRAPEVINE_BIN_DIR"])
SLOW = float(os.environ.get("GRAPEVINE_TEST_SLOWNESS", "1"))
# Children would ignore what this process was started to ignore, by a script's background job or by nohup.
signal.signal(signal.SIGINT, signal.default_int_handler)
signal.signal(signal.SIGHUP, signal.SIG_DFL)


def clean_environment(home):
    """Nothing of the caller's settings: an own home, no MESH_*, no proxy, no colour of a terminal."""
    env = {name: value for name, value in os.environ.items()
           if not name.startswith(("MESH_", "XDG_", "OTEL_")) and name not in ("STATE_DIRECTORY", "NO_COLOR", "COLUMNS")
           and not name.lower().endswith("_proxy")}
    return dict(env, HOME=str(home), XDG_RUNTIME_DIR=str(home))


def run(home, *words, stdin=b"", env=None, seconds=30):
    """Runs grapevine to its end: (exit code, stdout, stderr)."""
    done = subprocess.run([BIN / "grapevine", *map(str, words)], input=stdin, capture_output=True,
                          env=dict(clean_environment(home), **(env or {})), timeout=seconds * SLOW, check=False)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def read_shared(file):
    """All of a file that another process writes to. They share one offset, so seek() and read() could miss the start."""
    return os.pread(file.fileno(), os.fstat(file.fileno()).st_size, 0).decode(errors="replace")


class Program:
    """A program in the background, `under` another (a tracer) if that is given. Its stdout is read line by line; stderr
    goes to a file."""

    def __init__(self, home, *words, program="grapevine", env=None, stdin=subprocess.DEVNULL, under=()):
        self.stderr = tempfile.TemporaryFile("a+b")
        self.proc = subprocess.Popen([*under, BIN / program, *map(str, words)], stdin=stdin, stdout=subprocess.PIPE,
                                     stderr=self.stderr, env=dict(clean_environment(home), **(env or {})))
        self.buffer = b""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.proc.poll() is None:
            self.proc.kill()
        self.proc.wait()
        self.proc.stdout.close()
        self.stderr.close()

    def line(self, seconds=10):
        """The next line of stdout."""
        deadline = time.monotonic() + seconds * SLOW
        while b"\n" not in self.buffer:
            ready, _, _ = select.select([self.proc.stdout], [], [], max(0, deadline - time.monotonic()))
            data = os.read(self.proc.stdout.fileno(), 65536) if ready else b""
            assert data, f"no line within {seconds} s; stderr: {self.errors()}"
            self.buffer += data
        line, _, self.buffer = self.buffer.partition(b"\n")
        return line.decode()

    def event(self, kind, seconds=10):
        """The next JSON line whose "event" is `kind`."""
        while True:
            event = json.loads(self.line(seconds))
            if event.get("event") == kind:
                return event

    def errors(self):
        return read_shared(self.stderr)

    def says(self, *texts, seconds=10):
        """Whether all of the texts appear on stderr in time. A log line may come later than what it is about."""
        with contextlib.suppress(AssertionError):
            wait_until(lambda: all(text in self.errors() for text in texts), seconds, "")
        return all(text in self.errors() for text in texts)

    def end(self, sig=signal.SIGTERM, seconds=20):
        self.proc.send_signal(sig)
        return self.proc.wait(seconds * SLOW)


def wait_until(condition, seconds, what, look_ms=20):
    deadline = time.monotonic() + seconds * SLOW
    pause = select.poll()  # Nothing registered: a bounded pause between two looks.
    while not condition():
        assert time.monotonic() < deadline, f"not within {seconds} s: {what}"
        pause.poll(look_ms)


def is_alive(pid):
    """Whether the process exists and is no zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class Skipped(Exception):
    """Ends a case that cannot run on this machine. It counts neither as passed nor as failed."""


def main(cases):
    """Runs each case with a fresh home; the exit code tells."""
    failed = skipped = 0
    for case in cases:
        with tempfile.TemporaryDirectory(prefix="gv-") as home:
            try:
                case(Path(home))
                print(f"ok      {case.__name__}", flush=True)
            except Skipped as reason:
                skipped += 1
                print(f"skipped {case.__name__}: {reason}", flush=True)
            except (AssertionError, OSError, ValueError, KeyError, subprocess.TimeoutExpired) as error:
                failed += 1
                where = traceback.extract_tb(error.__traceback__)[-1]
                print(f"FAILED  {case.__name__}: {str(error) or f'line {where.lineno}: {where.line}'}", flush=True)
    print(f"{len(cases) - failed - skipped} passed, {failed} failed" + (f", {skipped} skipped" if skipped else ""), flush=True)
    return 1 if failed else 0
