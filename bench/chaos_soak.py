#!/usr/bin/env python3
"""A long `grapevine chaos soak` on 18 real processes, with messages between the meshes. Meanwhile a browser compares the
console with processes and survivors (web/e2e/soak.mjs).

A process that is killed every few minutes cannot show a leak. So a gateway of one mesh and a broker of the other are
spared. Their memory, descriptors and live objects of every kind must stay flat, as bench/churn.py defines it."""

import json
import os
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path
from types import SimpleNamespace

import churn
import figures
from demo import Demo
from meshes import die_with_parent


def watch_console(demo, seconds):
    url, _, token = demo.state['console'].partition('/#token=')
    environment = dict(os.environ, GRAPEVINE_CONSOLE=url, GRAPEVINE_TOKEN=token, CHROMIUM=shutil.which('chromium'),
                       GRAPEVINE_NODES=json.dumps(demo.state['nodes']))
    return subprocess.Popen(['node', 'e2e/soak.mjs', str(seconds), '--watch'], cwd=figures.ROOT / 'web', env=environment,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, preexec_fn=die_with_parent)


def track_of(demo, mesh, kind):
    row = next(row for row in demo.state['nodes'] if (row['mesh'], row['type']) == (mesh, kind))
    return churn.Track(SimpleNamespace(name=row['name'], mesh=mesh, data_dir=Path(row['data_dir']),
                                       process=SimpleNamespace(pid=row['pid'])))


def sample_until_end(soak, tracks, report):
    steps = threading.Thread(target=lambda: [report.say(line.rstrip()) for line in soak.stdout])
    steps.start()
    began = time.monotonic()
    while steps.is_alive():
        for track in tracks:
            track.sample(time.monotonic() - began)
        steps.join(churn.SAMPLE_EVERY_S)


def report_soak(report, soak):
    for verdict, count in soak['counts'].items():
        report.add(f'steps_{verdict}', count)
    report.judge('steps', soak['passed'], 'none fails')
    load = soak['load']
    report.add('messages', load['submitted'])
    report.add('messages_per_second', load['submitted'] * 1000 / soak['lasted_ms'])
    for outcome, count in load['ended'].items():
        if count > 0:
            report.add(f'messages_{outcome}', count)
    report.at_most('messages_without_outcome', load['lost'], 0)


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--minutes', type=float, default=120, help='how long (default 120)')
    parser.add_argument('--rate', type=int, default=1000, help='messages a second (default 1000)')
    parser.add_argument('--seed', type=int, default=7, help='of the faults (default 7)')
    parser.add_argument('--report', type=Path, default=Path('soak.json'), help='gets the report of the soak')
    options = parser.parse_args()
    report = figures.Figures('chaos_soak', options)
    seconds = round(options.minutes * 60)
    with Demo(options.bin_dir, '--console', '127.0.0.1:0') as demo:
        tracks = [track_of(demo, 'mesh1', 'gateway'), track_of(demo, 'mesh2', 'broker')]
        ways = [one['name'] for one in demo.json_lines('chaos', 'ls') if not one['name'].startswith('relay-')]
        browser = watch_console(demo, seconds)
        soak = demo.start('chaos', 'soak', '--for', f'{seconds}s', '--seed', options.seed, '--primitives', ','.join(ways),
                          '--while', f'delivery={options.rate}/s', '--report', options.report.resolve(),
                          '--spare', ','.join(track.node.name for track in tracks))
        sample_until_end(soak, tracks, report)
        watched = browser.communicate()[0]
    report_soak(report, json.loads(options.report.read_text()))
    for track in tracks:
        churn.report_track(report, track)
    churn.report_both(report, tracks)
    if not watched:
        report.fail('the browser ended without a result')
        return report.finish()
    console = json.loads(watched)
    report.add('console_looks', console['looks'])
    report.add('console_longest_difference', console['longest'], 'ms')
    report.at_most('console_wrong', console['wrong'], 0)
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
