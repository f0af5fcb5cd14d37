#!/usr/bin/env python3
"""What the console's server costs with 10,000 nodes in 100 meshes, of which 500 change a second: CPU and memory with nobody
looking, which is the floor, and with 24 browsers, one of which does not read and is dropped. The browsers come at once,
and ask what the page asks. With --link, it is a console that runs already."""

import gzip
import json
import re
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.request
from pathlib import Path

import figures
import meshes
import processes

CPU_BUDGET_PERCENT = 25
MEMORY_BUDGET_KIB = 200_000_000 // 1024
LINKS_MAX = 8000  # As in web/src/live/connection.ts.
BROWSERS = 24
PATIENCE_S = 60


class Browser(threading.Thread):
    """Loads the world, and reads the live view to its end."""

    def __init__(self, address):
        super().__init__(daemon=True)
        self.address, self.socket, self.bytes, self.deltas, self.resets = address, None, 0, 0, 0
        self.is_live = threading.Event()
        self.start()

    def get(self, path):
        request = urllib.request.Request(f'http://{self.address[0]}:{self.address[1]}{path}', headers={'Accept-Encoding': 'gzip'})
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            return gzip.decompress(answer.read()) if answer.headers['Content-Encoding'] else answer.read()

    def run(self):
        world = self.get(f'/api/world?links_max={LINKS_MAX}')
        version = int(re.search(rb'"version":(\d+)', world).group(1))
        overlay = int(b'"overlay_left_out":true' not in world)
        self.socket = open_live(self.address, f'?after={version}&overlay={overlay}')
        threading.Thread(target=lambda: (self.get('/api/history'), self.is_live.set()), daemon=True).start()
        try:
            while chunk := self.socket.recv(65536):
                self.bytes += len(chunk)
                self.deltas += chunk.count(b'event: delta\n')
                self.resets += chunk.count(b'event: reset\n')
        except OSError:
            pass

    def close(self):
        self.socket.shutdown(socket.SHUT_RDWR)
        self.join()
        self.socket.close()


def open_live(address, query='', receive_buffer=None):
    out = socket.socket()
    if receive_buffer:
        out.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
    out.connect(address)
    out.sendall(f'GET /api/live{query} HTTP/1.1\r\nHost: {address[0]}:{address[1]}\r\n\r\n'.encode())
    return out


def metric(url, name):
    with urllib.request.urlopen(f'{url}/metrics', timeout=PATIENCE_S) as answer:
        found = re.search(rf'^{re.escape(name)} (\d+)$', answer.read().decode(), re.MULTILINE)
    return int(found.group(1)) if found else 0


def cost(pid, seconds):
    """CPU in percent of a core over `seconds`, and resident memory at their end."""
    before, began = processes.cost_of(pid), time.monotonic()
    time.sleep(seconds)
    after = processes.cost_of(pid)
    return processes.rates_between(before, after, time.monotonic() - began).cpu_percent, after.rss_kib


def dropped(url):
    return metric(url, 'grapevine_console_dropped_total{cause="browser_behind"}')


def measure(report, options, pid, url):
    host, _, port = url.removeprefix('http://').rpartition(':')
    address = (host, int(port))
    floor, _ = cost(pid, options.seconds)
    report.add('cpu_percent_nobody_looks', floor, '% of a core')
    began = time.monotonic()
    browsers = [Browser(address) for _ in range(BROWSERS - 1)]
    for browser in browsers:
        browser.is_live.wait(PATIENCE_S)
        browser.bytes = browser.deltas = 0
    report.add('all_loaded_s', time.monotonic() - began, 's')
    lazy = open_live(address, receive_buffer=2048)
    changes, began = metric(url, 'grapevine_console_changes_total'), time.monotonic()
    cpu, rss = cost(pid, options.seconds)
    seconds = time.monotonic() - began
    report.at_most('cpu_percent_24_browsers', cpu, CPU_BUDGET_PERCENT, '% of a core')
    report.add('ratio_to_nobody', cpu / floor if floor else 0.0)
    report.at_most('rss_kib', rss, MEMORY_BUDGET_KIB, 'KiB')
    peak = re.search(r'VmHWM:\s*(\d+)', Path(f'/proc/{pid}/status').read_text(encoding='ascii')).group(1)
    report.at_most('peak_kib', int(peak), MEMORY_BUDGET_KIB, 'KiB')
    report.at_most('resets', sum(browser.resets for browser in browsers), 0)
    report.add('changes_per_s', (metric(url, 'grapevine_console_changes_total') - changes) / seconds, '/s')
    report.add('bytes_per_s_a_browser', sum(b.bytes for b in browsers) / len(browsers) / seconds, 'B/s')
    report.add('deltas_per_s_a_browser', sum(b.deltas for b in browsers) / len(browsers) / seconds, '/s')
    deadline = time.monotonic() + PATIENCE_S
    while not options.link and dropped(url) == 0 and time.monotonic() < deadline:
        time.sleep(0.2)
    report.add('browsers_dropped', dropped(url))
    report.judge('browsers_dropped', options.link or dropped(url) == 1, 'the one that does not read')
    for browser in browsers:
        if not browser.is_alive():
            report.fail('a browser that reads was dropped')
        browser.close()
    lazy.close()


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--nodes', type=int, default=10_000, help='(default 10,000)')
    parser.add_argument('--meshes', type=int, default=100, help='(default 100)')
    parser.add_argument('--link', nargs=2, metavar=('URL', 'PID'), help='of a console that runs already')
    parser.add_argument('--changes', type=int, default=500, help='a second (default 500)')
    parser.add_argument('--seconds', type=int, default=30, help='of each measurement (default 30)')
    options = parser.parse_args()
    report = figures.Figures('console_load', options)
    if options.link:
        measure(report, options, int(options.link[1]), options.link[0])
        return report.finish()
    words = [str(options.bin_dir / 'bench_console_server'), '--nodes', str(options.nodes), '--meshes', str(options.meshes),
             '--changes', str(options.changes)]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True,
                          preexec_fn=meshes.die_with_parent) as server:  # pylint: disable=subprocess-popen-preexec-fn
        try:
            measure(report, options, server.pid, json.loads(server.stdout.readline())['url'])
        finally:
            server.send_signal(signal.SIGTERM)
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
