#!/usr/bin/env python3
"""A laptop connects to a port of a leaf. Both are behind symmetric NATs, or the leaf has no UDP. It works again after the
leaf's router has forgotten it, and after its hub has died while another lives."""

import socket
import sys

import cli_support as cli
import nat_lab
from nat_hosts import PROGRAM, SECONDS, Member

EXPOSED, FORWARDED = 2222, 12222


def parent_of(leaf):
    return [row["name"] for row in (leaf.answer("status") or {"neighbors": []})["neighbors"]]


def talks(laptop, listener):
    with laptop.connect(FORWARDED) as client:
        client.sendall(b"ping")
        server, _ = listener.accept()
        with server:
            assert server.recv(4, socket.MSG_WAITALL) == b"ping"
            server.sendall(b"pong")
            assert client.recv(4, socket.MSG_WAITALL) == b"pong"


def reach_a_leaf(kind):
    with nat_lab.Lab() as lab:
        first, second = lab.host("first"), lab.host("second")
        field, office = lab.site("field", kind, delay=0.01), lab.site("office", "symmetric", delay=0.01)
        hub = Member(PROGRAM, first, "init", "farm", "--authority-file", first.home / "authority").wait_ready()

        def join(host, *invitation, words=()):
            return Member(PROGRAM, host, "join", hub.say("invite", *invitation), *words).wait_ready()

        other = join(second, "--hub", "--authority", first.home / "authority")
        laptop = join(office.host("laptop"), "--type", "laptop", words=("--forward", f"127.0.0.1:{FORWARDED}=pump/ssh"))
        leaf = join(field.host("pump"), "--leaf", "--type", "sensor", "--name", "pump",
                    words=("--keep-alive", "2s", "--expose", f"ssh=127.0.0.1:{EXPOSED}", "--allow", "ssh=farm.laptop"))
        cli.wait_until(lambda: laptop.answer("ls", "--leaves")["leaves"], SECONDS, "the leaf attaches")
        assert parent_of(leaf) == [hub.name]
        with leaf.listen(EXPOSED) as listener:
            listener.settimeout(SECONDS)
            talks(laptop, listener)
            field.forget_mappings()
            talks(laptop, listener)
            hub.process.kill()
            cli.wait_until(lambda: parent_of(leaf) == [other.name], SECONDS, "the leaf moves to the other hub")
            talks(laptop, listener)


def behind_a_symmetric_nat(_):
    reach_a_leaf("symmetric")


def without_udp(_):
    reach_a_leaf("no-udp")


if __name__ == "__main__":
    if reason := nat_lab.why_not():
        print("skipped:", reason)
        sys.exit(77)
    sys.exit(cli.main([behind_a_symmetric_nat, without_udp]))
