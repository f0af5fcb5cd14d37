#!/usr/bin/env python3
"""What it costs to be observed: the idle nodes of `grapevine up --in-process` without a console, with one, and with an open
page. The console's figures include its own node, through which it asks.

Runs in a network namespace of its own, so that the kernel counts nobody else's packets (needs root, unshare and ip)."""

import contextlib
import json
import subprocess
import sys
import threading
import time
import urllib.request
from pathlib import Path

import figures
import in_process

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def measure(report, label, nodes, up, console, seconds):
    before = in_process.spent([up.pid]), in_process.spent(console)
    time.sleep(seconds)
    of_nodes, of_console = ({what: (value - earlier[what]) / seconds for what, value in in_process.spent(pids).items()}
                            for pids, earlier in zip(([up.pid], console), before))
    report.add(f'{label}_node_cpu_us_per_s', of_nodes['cpu_us'] / nodes)
    report.add(f'{label}_node_bytes_per_s', of_nodes['bytes'] / nodes)
    report.add(f'{label}_node_kib', in_process.memory_kib([up.pid], 'VmRSS') / nodes)
    if console:
        report.add(f'{label}_console_cpu_percent', of_console['cpu_us'] / 1e4)
        report.add(f'{label}_console_mib', in_process.memory_kib(console, 'VmRSS') / 1024)
    return of_nodes['cpu_us']


def answering(url):
    with OPENER.open(url + '/api/world?links_max=0') as answer:
        return sum(row['health_known'] for row in json.load(answer)['nodes'] if row['type'] != 'console')


def read_page(url):
    with contextlib.suppress(OSError, ValueError), OPENER.open(url + '/api/live?overlay=0') as page:
        while page.read1():
            pass


def run(report, nodes, options):
    words = [options.bin_dir / 'grapevine', 'up', '--json', '--in-process', str(nodes)]
    with contextlib.ExitStack() as stack:
        up = in_process.start(stack, [*words, '--no-console'], stdout=subprocess.PIPE)
        up.stdout.readline()
        time.sleep(options.settle)
        alone = measure(report, f'{nodes}_unobserved', nodes, up, [], options.seconds)
    with contextlib.ExitStack() as stack:
        up = in_process.start(stack, words, stdout=subprocess.PIPE)
        url = json.loads(up.stdout.readline())['console'].partition('/#')[0]
        console = Path(f'/proc/{up.pid}/task/{up.pid}/children').read_text(encoding='ascii').split()
        time.sleep(options.settle)
        report.add(f'{nodes}_observed_ratio', measure(report, f'{nodes}_observed', nodes, up, console, options.seconds) / alone)
        threading.Thread(target=read_page, args=(url,), daemon=True).start()
        report.add(f'{nodes}_page_open_ratio', measure(report, f'{nodes}_page_open', nodes, up, console, options.seconds / 2) / alone)
        report.add(f'{nodes}_answering', count := answering(url))
        if count < nodes:
            report.fail(f'only {count} of {nodes} nodes answer the console')


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--nodes', default='10,100,1000', help='the sizes (default 10,100,1000)')
    parser.add_argument('--settle', type=float, default=45, help='how long to wait after convergence (default 45)')
    parser.add_argument('--seconds', type=float, default=60, help='how long to measure (default 60)')
    options = parser.parse_args()
    in_process.enter_namespace()
    report = figures.Figures('observed', options)
    for nodes in options.nodes.split(','):
        run(report, int(nodes), options)
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
