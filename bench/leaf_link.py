#!/usr/bin/env python3
"""What a leaf costs on its link, in IP bytes both ways, behind a symmetric NAT and without UDP: when idle, for a reading of 19 bytes
each second, and for one waking with `grapevine sync`. It needs the NAT laboratory."""

import json
import os
import subprocess
import sys
import time

import figures

READINGS = 30
READING = '{"celsius":21.0000}\n'
MONTH_S = 30 * 86400
ETHERNET_HEADER = 14


def bytes_during(host, work):
    def count():
        links = json.loads(host.run(['ip', '-j', '-s', 'link'], capture_output=True, text=True).stdout)
        return sum(link['stats64'][way]['bytes'] - ETHERNET_HEADER * link['stats64'][way]['packets']
                   for link in links if link['ifname'] != 'lo' for way in ('rx', 'tx'))

    before = count()
    work()
    return count() - before


def measure(report, lab, kind):
    from nat_hosts import PROGRAM, Member
    hub = Member(PROGRAM, lab.host('hub'), 'init', 'farm').wait_ready()
    leaf = Member(PROGRAM, lab.site('field', kind, delay=0.02).host('sensor'), 'join', hub.say('invite', '--leaf')).wait_ready()
    publisher = leaf.host.popen([PROGRAM, 'pub', 'farm/temp'], stdin=subprocess.PIPE, text=True)

    def send(count):
        for _ in range(count):
            publisher.stdin.write(READING)
            publisher.stdin.flush()
            time.sleep(1)

    def wake():
        began = time.monotonic()
        leaf.say('sync', '--pub', 'farm/temp', '--sub', 'commands/**', input=READING)
        report.add(f'{kind}_waking_time', time.monotonic() - began, 's')
        time.sleep(1)  # For the last packets.

    send(1)
    time.sleep(60)
    seconds = report.options.seconds
    report.add(f'{kind}_idle', bytes_during(leaf.host, lambda: time.sleep(seconds)) / seconds * MONTH_S / 1e6, 'MB a month')
    report.add(f'{kind}_reading', bytes_during(leaf.host, lambda: send(READINGS)) / READINGS, 'bytes')
    publisher.communicate()
    leaf.stop()
    report.add(f'{kind}_waking', bytes_during(leaf.host, wake) / 1000, 'kB')
    if len(hub.say('sub', 'farm/**', '--from', 'start', '--until-caught-up').split()) != READINGS + 2:
        report.fail('not all readings have arrived')


def main():
    parser = figures.parser(__doc__)
    parser.add_argument('--seconds', type=int, default=150, help='how long the idle cost is measured')
    parser.add_argument('--networks', nargs='+', default=['symmetric', 'no-udp'])
    options = parser.parse_args()
    os.environ['GRAPEVINE_BIN_DIR'] = str(options.bin_dir.resolve())
    sys.path += [str(figures.ROOT / 'tests'), str(figures.ROOT / 'interop')]
    import nat_lab
    report = figures.Figures('leaf_link', options)
    for kind in options.networks:
        with nat_lab.Lab() as lab:
            measure(report, lab, kind)
    return report.finish()


if __name__ == '__main__':
    sys.exit(main())
