#!/usr/bin/env python3
"""Each way to hurt a cluster, again and again on 18 real processes, and as often its negative control. Prints a table of
the times. Exits with 1 unless every trial passed.

Most of the time goes into waiting, above all that of controls, which last as long as the limit. So several clusters run
side by side."""

import json
import queue
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import figures
from demo import Demo


def up_options(name):
    """Nodes compare their clocks only while they record traces, which the console collects."""
    if name == 'clock-skew':
        return '--console', '127.0.0.1:0'
    return ('--no-console', '--relays') if name.startswith('relay-') else ('--no-console',)


def trial(demo, name, seed, control):
    """Clients do not return to a relay that has failed. A seed that chooses one without clients is replaced."""
    for choice in range(seed, seed + 16_000, 1000):
        printed = demo.json_lines('chaos', 'run', name, '--seed', choice, *(['--control'] if control else []))
        result = printed[0] if printed else {'verdict': 'error', 'why': 'the command printed no result'}
        if result['verdict'] != 'skipped' or not name.startswith('relay-'):
            break
    return result


def work(options, words, jobs, log):
    """Does trials on one cluster until none is left."""
    with Demo(options.bin_dir, *words) as demo:
        for job in iter(jobs.get, None):
            name, seed, control = job
            result = trial(demo, name, seed, control)
            log.write(json.dumps({'job': job, **result}) + '\n')
            if result['verdict'] != 'passed':
                print(f'{job}: {result["verdict"]}: {result["why"]}', file=sys.stderr, flush=True)


def run(options, words, wanted):
    clusters = min(options.clusters, len(wanted))
    jobs = queue.SimpleQueue()
    for job in wanted + [None] * clusters:
        jobs.put(job)
    with options.log.open('a', buffering=1) as log, ThreadPoolExecutor(options.clusters) as pool:
        for worker in [pool.submit(work, options, words, jobs, log) for _ in range(clusters)]:
            worker.result()


def read_log(path):
    return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


def row(primitive, results):
    def seconds(samples, limit):
        known = [sample / 1000 for sample in samples if sample is not None]
        return [f'{figures.percentile(known, p):.2f}' if known else '-' for p in (0.5, 0.99)] + [str(limit // 1000)]

    def passed(some):
        return f'{sum(one["verdict"] == "passed" for one in some)} of {len(some)}'

    own = [one for one in results if one['job'][0] == primitive['name']]
    trials = [one for one in own if not one['job'][2]]
    noticed = [notice['after_ms'] for one in trials for notice in one.get('noticed', ())]
    return [f'`{primitive["name"]}`', passed(trials), *seconds(noticed, primitive['noticed_within_ms']),
            *seconds([one.get('healed_after_ms') for one in trials], primitive['healed_within_ms']),
            passed([one for one in own if one['job'][2]])]


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--runs', type=int, default=50, help='trials of each way (default 50)')
    parser.add_argument('--controls', type=int, help='controls of each way (default: as many as --runs)')
    parser.add_argument('--clusters', type=int, default=6, help='side by side (default 6)')
    parser.add_argument('--primitives', help='NAME,... (default: all)')
    parser.add_argument('--log', type=Path, default=Path('chaos-table.jsonl'),
                        help='gets each result; a run that was interrupted goes on from there')
    options = parser.parse_args()
    with Demo(options.bin_dir, '--no-console') as demo:
        primitives = [one for one in demo.json_lines('chaos', 'ls')
                      if not options.primitives or one['name'] in options.primitives.split(',')]
    done = [one['job'] for one in read_log(options.log)]
    counts = ((False, options.runs), (True, options.runs if options.controls is None else options.controls))
    jobs = [[one['name'], seed + 1, control] for control, count in counts for seed in range(count) for one in primitives]
    jobs = [job for job in jobs if job not in done]
    for words in sorted({up_options(job[0]) for job in jobs}):
        run(options, words, [job for job in jobs if up_options(job[0]) == words])

    results = read_log(options.log)
    head = ['way', 'passed', 'noticed, p50', 'p99', 'limit', 'well again, p50', 'p99', 'limit', 'control silent']
    rows = [row(one, results) for one in primitives]
    if options.json:
        print(json.dumps({'bench': 'chaos_table', 'columns': head, 'rows': rows}))
    else:
        for cells in (head, ['---'] * len(head), *rows):
            print('| ' + ' | '.join(cells) + ' |')
    return 0 if all(one['verdict'] == 'passed' for one in results) else 1


if __name__ == '__main__':
    sys.exit(main())
