"""Runs the `grapevine` command that comes with the wheel."""

import os
import signal
import subprocess
import sys
from pathlib import Path


def main() -> None:
    (program,) = Path(__file__).with_name("bin").glob("grapevine*")
    if not hasattr(os, "fork"):  # Without it, execv() does not keep the process. Ctrl-C reaches the child by itself.
        signal.signal(signal.SIGINT, lambda *_: None)
        sys.exit(subprocess.call([program, *sys.argv[1:]]))
    for ignored_by_python in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(ignored_by_python, signal.SIG_DFL)
    os.execv(program, ["grapevine", *sys.argv[1:]])


if __name__ == "__main__":
    main()
