#!/usr/bin/env python3
"""`grapevine relay` beside the real iroh-relay: bytes a second, processor time, latency, memory of idle clients, and
what other clients notice of hostile ones. Each round measures both, and a process that only copies bytes (the floor),
by turns, and each in a new process. Figures are medians over the rounds, ratios are grapevine's to iroh's in a
round."""

import base64
import json
import os
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import figures
import meshes

sys.path[:0] = [str(figures.ROOT / 'interop'), str(figures.ROOT / 'tests')]
import peers as builder  # noqa: E402  pylint: disable=wrong-import-position
import tls_support  # noqa: E402  pylint: disable=wrong-import-position

IROH_VERSION = '1.6.0'
# As in the profile in which its authors release it.
IROH_PROFILE = ('lto=true', 'opt-level=3', 'panic="abort"')
READY_S = 20
BULK_S_MAX = 10  # Relays ping who is silent for longer, and while it sends, the benchmark's other end is.
# What grapevine's relay should be ahead in, and which ratio that means.
AT_LEAST, AT_MOST = 'at least 1', 'at most 1'
GOALS = {'one_way_us_p50': AT_MOST, 'batches_mb_per_s': AT_LEAST, 'batches_cpu_s_per_gb': AT_MOST,
         'singles_mb_per_s': AT_LEAST, 'singles_cpu_s_per_gb': AT_MOST, 'cpu_us_to_accept_a_client': AT_MOST,
         'idle_client_kib': AT_MOST}
CLIENT_KIB_MAX = 16


def iroh_program():
    """Path of the real relay: its authors' program, built on first use."""
    root, log = builder.CACHE / 'bench-peers' / 'iroh-relay', builder.CACHE / 'bench-peers' / 'iroh-relay.log'
    program, stamp = root / 'bin' / 'iroh-relay', root / 'built'
    digest = ' '.join((IROH_VERSION, *IROH_PROFILE))
    if builder.stamped(stamp, digest, program):
        return program
    cargo = builder.tool('cargo', builder.CARGO_MIN)
    root.mkdir(parents=True, exist_ok=True)
    builder.say('building iroh-relay (the first time takes some minutes)')
    settings = [f'profile.release.{line}' for line in IROH_PROFILE]
    # The crate for certificates of Let's Encrypt, in a version that every registry has: interop/rust-peers/Cargo.toml.
    settings.append(f'patch.crates-io.tokio-rustls-acme.path="{figures.ROOT}/interop/rust-peers/acme"')
    command = ['nice', '-n', '19', cargo, 'install', 'iroh-relay', '--version', f'={IROH_VERSION}', '--features',
               'server', '--bin', 'iroh-relay', '--root', root, '--force']
    if not builder.logged([*command, *(word for line in settings for word in ('--config', line))], root, log):
        raise builder.Unavailable(f'iroh-relay does not build: {builder.tail(log)}')
    stamp.write_text(digest)
    return program


def make_certificate(folder):
    """GnuTLS writes every other key with a zero in front of its 32 bytes, which the real relay refuses."""
    while True:
        _, key = tls_support.self_signed(folder, addresses=[socket.inet_aton('127.0.0.1')])
        lines = [line for line in key.read_text().splitlines() if not line.startswith('-')]
        if base64.b64decode(''.join(lines))[5:7] == b'\x04\x20':  # RFC 5915: an octet string of 32 bytes.
            return


def free_ports():
    """Two, on which no closed connection lingers: the real relay could not listen there."""
    with socket.socket() as one, socket.socket() as other:
        one.bind(('127.0.0.1', 0))
        other.bind(('127.0.0.1', 0))
        return one.getsockname()[1], other.getsockname()[1]


class Relay:
    """A process that listens at `port`, and ends with this one."""

    def __init__(self, command, port=None):
        silent = {**os.environ, 'RUST_LOG': 'off'}  # The real one logs each connection that breaks.
        self.process = subprocess.Popen([str(word) for word in command], env=silent, stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                        preexec_fn=meshes.die_with_parent)  # pylint: disable=subprocess-popen-preexec-fn
        self.port = port or self.said_port()
        deadline = time.monotonic() + READY_S
        while True:
            try:
                socket.create_connection(('127.0.0.1', self.port)).close()
                return
            except ConnectionRefusedError:
                if self.process.poll() is not None or time.monotonic() > deadline:
                    self.end()
                    raise RuntimeError(f'{command[0]} does not listen: {self.process.returncode}') from None
                time.sleep(0.01)

    def said_port(self):
        url = json.loads(self.process.stdout.readline())['urls'][0]
        return int(url.rstrip('/').rpartition(':')[2])

    def end(self):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()


def grapevine_relay(options, folder):
    command = [options.bin_dir / 'grapevine', 'relay', '--listen', '127.0.0.1:0', '--json', '--clients',
               options.clients + 1000]
    if options.tls:
        command += ['--tls-cert', folder / 'cert.pem', '--tls-key', folder / 'key.pem']
    return Relay(command)


def iroh_relay(options, folder):
    """With the settings of its authors: no limits of rates."""
    port, other_port = free_ports()
    lines = ['enable_metrics = false', f'http_bind_addr = "127.0.0.1:{other_port if options.tls else port}"']
    if options.tls:
        lines += ['[tls]', f'https_bind_addr = "127.0.0.1:{port}"', 'cert_mode = "Manual"', 'hostname = ["127.0.0.1"]',
                  f'manual_cert_path = "{folder}/cert.pem"', f'manual_key_path = "{folder}/key.pem"']
    config = folder / 'iroh-relay.toml'
    config.write_text('\n'.join(lines) + '\n')
    return Relay([options.iroh, '--config-path', config], port)


def measured(options, relay, *words):
    """What bench_relay says of the process; of the floor without one."""
    where = ['--port', relay.port, '--pid', relay.process.pid, '--tls', int(options.tls)] if relay else []
    done = subprocess.run([str(word) for word in (options.bin_dir / 'bench_relay', '--json', *where, *words)],
                          stdout=subprocess.PIPE, check=True, timeout=600)
    answer = json.loads(done.stdout)
    for name in ('bench', 'load_average', 'within_budget'):
        del answer[name]
    return {name: value for name, value in answer.items() if not name.endswith('_budget')}


def one_round(options, folder, start):
    traffic = ('--seconds', options.seconds, '--round-trips', options.round_trips)
    if start is None:
        return measured(options, None, *traffic)
    result = {}
    # Memory in a process of its own: what traffic left on the heap would hide what clients need.
    for words in (traffic, ('--clients', options.clients, '--idle', options.idle), ('--hostile', options.hostile)):
        if words[1]:
            relay = start(options, folder)
            try:
                result.update(measured(options, relay, *words))
            finally:
                relay.end()
    return result


def median(values):
    return float(figures.percentile(list(values), 0.5))


def report_all(report, results):
    ours = results['grapevine']
    for name in ours[0]:
        for kind, rounds in results.items():
            if name in rounds[0]:
                report.add(f'{kind}_{name}', median(one[name] for one in rounds))
        if name == 'idle_client_kib':
            limit = f'at most {CLIENT_KIB_MAX} KiB'
            report.judge(f'grapevine_{name}', median(one[name] for one in ours) <= CLIENT_KIB_MAX, limit)
        if name in GOALS and 'iroh' in results:
            ratio = median(own[name] / other[name] for own, other in zip(ours, results['iroh']))
            report.add(f'ratio_{name}', ratio)
            report.judge(f'ratio_{name}', ratio >= 1 if GOALS[name] == AT_LEAST else ratio <= 1, GOALS[name])


def parsed_options():
    parser = figures.parser(__doc__)
    parser.add_argument('--rounds', type=int, default=5, help='(default 5)')
    parser.add_argument('--seconds', type=int, default=3, choices=range(BULK_S_MAX + 1), metavar='N',
                        help=f'of each bulk, at most {BULK_S_MAX}; 0: none (default 3)')
    parser.add_argument('--round-trips', type=int, default=5000, help='(default 5000)')
    parser.add_argument('--clients', type=int, default=10000, help='idle ones; 0: none (default 10000)')
    parser.add_argument('--idle', type=int, default=20, help='seconds for which they are idle (default 20)')
    parser.add_argument('--hostile', type=int, default=3, help='seconds beside hostile clients; 0: none (default 3)')
    parser.add_argument('--tls', action='store_true', help='over TLS')
    parser.add_argument('--iroh', type=Path, help='the real relay (default: build it)')
    parser.add_argument('--without-iroh', action='store_true')
    return parser.parse_args()


def main():
    options = parsed_options()
    report = figures.Figures('relay', options)
    kinds = {'grapevine': grapevine_relay}
    try:
        if not options.without_iroh:
            options.iroh = options.iroh or iroh_program()
            kinds['iroh'] = iroh_relay
    except builder.Unavailable as missing:
        report.say(f'without iroh: {missing}')
    if options.seconds:
        kinds['floor'] = None
    results = {kind: [] for kind in kinds}
    with tempfile.TemporaryDirectory(prefix='grapevine-bench-') as name:
        folder = Path(name)
        if options.tls:
            make_certificate(folder)
        for number in range(options.rounds):
            for kind, start in kinds.items():
                results[kind].append(one_round(options, folder, start))
            report.say(f'round {number + 1}/{options.rounds}, load {os.getloadavg()[0]:.1f}')
    report_all(report, results)
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
