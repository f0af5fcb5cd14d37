"""A `grapevine up --allow-faults` for the drivers of chaos. It has a home of its own, so several can run side by side."""

import json
import os
import shutil
import subprocess
import tempfile

from meshes import die_with_parent


class Demo:
    """Two meshes of nine nodes, converged. `state` is what `up --json` printed then."""

    def __init__(self, bin_dir, *words):
        self.program = str(bin_dir / 'grapevine')
        self.home = tempfile.mkdtemp(prefix='gv-')
        self.environment = dict(os.environ, HOME=self.home, XDG_RUNTIME_DIR=self.home)
        self.up = self.start('up', '--allow-faults', '--json', *words)
        self.state = json.loads(self.up.stdout.readline())
        # It prints a line each time that the meshes converge again.
        self.reader = subprocess.Popen(['cat'], stdin=self.up.stdout, stdout=subprocess.DEVNULL)

    def start(self, *words):
        return subprocess.Popen([self.program, *map(str, words)], env=self.environment, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent)

    def json_lines(self, *words):
        return [json.loads(line) for line in self.start(*words, '--json').communicate()[0].splitlines()]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.up.terminate()
        self.up.wait()
        self.reader.wait()
        shutil.rmtree(self.home, ignore_errors=True)
