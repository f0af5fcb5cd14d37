#!/usr/bin/env python3
"""The Python package on the library of this build: its types, and python/tests. Arguments go to pytest."""

import os
import subprocess
import sys
import tempfile

import cli_support as cli

PYTHON = os.environ.get("GRAPEVINE_PYTHON", "/usr/bin/python3")  # Debian's has pytest and mypy, by scripts/setup.

with tempfile.TemporaryDirectory(prefix="gv-") as home:
    env = dict(cli.clean_environment(home), PYTHONPATH=os.path.abspath("python"), PYTEST_DISABLE_PLUGIN_AUTOLOAD="1",
               GRAPEVINE_LIBRARY=str(cli.BIN.resolve().parent / "lib/libgrapevine.so"))
    commands = (["mypy", "--strict", "--config-file", "python/pyproject.toml", "--cache-dir", home, "python/grapevine",
                 "examples/python/worker_pool.py", "examples/python/sensor.py"],
                ["pytest", "-q", "-p", "no:cacheprovider", "-p", "grapevine._pytest", "python/tests", *sys.argv[1:]])
    sys.exit(max(subprocess.run([PYTHON, "-B", "-m", *words], env=env, check=False).returncode != 0 for words in commands))
