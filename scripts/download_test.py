#!/usr/bin/env python3
"""Tests of scripts/lib/download.sh: only a file with the right checksum is kept, and a failure says what is missing."""

import functools
import hashlib
import http.server
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

SOURCE = b'the sources'


class Download(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix='with a blank')))
        shutil.copytree(Path(__file__).parent / 'lib', self.root / 'scripts/lib')
        self.served = self.root / 'mirror/pool/main/thing.tar.gz'
        self.served.parent.mkdir(parents=True)
        self.served.write_bytes(SOURCE)
        (self.root / 'packaging').mkdir()
        (self.root / 'packaging/sources.txt').write_text(f'thing {hashlib.sha256(SOURCE).hexdigest()} thing.tar.gz -\n')
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=self.root / 'mirror')
        self.server = self.enterContext(http.server.HTTPServer(('127.0.0.1', 0), handler))
        threading.Thread(target=self.server.serve_forever).start()
        self.addCleanup(self.server.shutdown)

    def download(self, port=None):
        variables = {'PATH': os.environ['PATH'], 'GRAPEVINE_MIRROR': f'http://127.0.0.1:{port or self.server.server_port}'}
        return subprocess.run(['bash', '-euc', 'source scripts/lib/common.sh; source scripts/lib/download.sh; download thing'],
                              cwd=self.root, env=variables, capture_output=True, text=True)

    def expect_failure(self, done, cause):
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, f'thing is missing: .*{cause}.*run this again')
        self.assertEqual(list((self.root / 'build/downloads').iterdir()), [])

    def expect_file(self, done):
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(Path(done.stdout.strip()).read_bytes(), SOURCE)

    def test_a_wrong_checksum(self):
        self.served.write_bytes(b'other sources')
        self.expect_failure(self.download(), 'the checksum is wrong')
        self.served.write_bytes(SOURCE)
        self.expect_file(self.download())

    def test_no_network(self):
        unheard = self.enterContext(socket.socket())
        unheard.bind(('127.0.0.1', 0))
        self.expect_failure(self.download(unheard.getsockname()[1]), 'onnect')
        self.expect_file(self.download())
        self.expect_file(self.download(unheard.getsockname()[1]))

    def test_a_damaged_copy_is_replaced(self):
        Path(self.download().stdout.strip()).write_bytes(SOURCE[:3])
        self.expect_file(self.download())


if __name__ == '__main__':
    unittest.main()
