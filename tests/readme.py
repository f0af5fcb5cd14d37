"""The commands of README.md and the tutorial, typed as they stand, so that their examples cannot rot."""

import os
import re
import signal
import subprocess
import time
from pathlib import Path

import cli_support as cli

ROOT = Path(os.environ.get("GRAPEVINE_SOURCE_DIR", "."))


def block(page, word):
    """The lines of the first shell example that has `word` in it."""
    for example in re.findall(r"^```sh\n(.*?)^```$", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL):
        if word in example:
            return [line for line in example.splitlines() if line.strip()]
    raise AssertionError(f"{page} has no shell example with '{word}'")


class Terminal:
    """One bash in `home`, with the programs on its path. What stays in the foreground is typed with stay()."""

    def __init__(self, home):
        self.home = home
        self.said = 0
        env = dict(cli.clean_environment(home), PATH=f"{cli.BIN}:{os.environ['PATH']}")
        self.bash = subprocess.Popen(["bash"], cwd=home, env=env, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                                     start_new_session=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.killpg(self.bash.pid, signal.SIGKILL)  # The group is its own: its programs end, and nobody else's.
        self.bash.wait()
        self.bash.stdin.close()

    def _type(self, line, end):
        self.said += 1
        out, err, code = (self.home / f"typed-{self.said}.{kind}" for kind in ("out", "err", "code"))
        self.bash.stdin.write(f"{{ {line}\n}} >{out} 2>{err} {end}\necho $? >{code}.new; mv {code}.new {code}\n".encode())
        self.bash.stdin.flush()
        return out, err, code

    def enter(self, line, seconds=30):
        """Types a line and waits for its end: (exit code, stdout, stderr)."""
        out, err, code = self._type(line, "")
        cli.wait_until(code.exists, seconds, f"the end of: {line}")
        return int(code.read_text()), out.read_text(), err.read_text()

    def stay(self, line, seconds=30):
        """Types a line whose program runs on, as in a terminal of its own; its first line of output."""
        out, err, _ = self._type(line, "&")
        deadline = time.monotonic() + seconds * cli.SLOW
        cli.wait_until(lambda: "\n" in out.read_text() if out.exists() else False, max(1, deadline - time.monotonic()),
                       f"a line of: {line}; stderr: {err.read_text() if err.exists() else ''}")
        return out.read_text().splitlines()[0]
