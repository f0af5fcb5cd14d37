#!/usr/bin/env python3
"""Faults that are injected into real nodes: each is seen by the others, and ends with the connection that holds it."""

import json
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

import cli_support as cli


class Client:
    """Lines of JSON to a control socket, and back."""

    def __init__(self, data_dir, name="control.sock"):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(40 * cli.SLOW)
        self.socket.connect(str(Path(data_dir) / name))
        self.file = self.socket.makefile("rw")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.socket.close()

    def ask(self, op, **members):
        self.file.write(json.dumps(dict(members, op=op)) + "\n")
        self.file.flush()
        return json.loads(self.file.readline())

    def fault(self, **members):
        answer = self.ask("fault", **members)
        assert answer["ok"], answer
        return answer["fault"]

    def end(self):
        answer = self.ask("fault", end=True)
        assert answer["ok"] and answer["ended"] > 0, answer


class Mesh:
    """Nodes that allow faults, all in each other's directory."""

    def __init__(self, home, count=3, words=()):
        self.home, self.count, self.words, self.nodes, self.ids = home, count, words, [], []

    def __enter__(self):
        try:
            for number in range(self.count):
                self.start(number, *self.words)
            self.until_seen()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for node in self.nodes:
            node.__exit__()

    def start(self, number, *more):
        seeds = [] if number == 0 else ["--seed", self.ticket]
        node = cli.Program(self.home, "--mesh", "m", "--bind", "127.0.0.1:0", "--data-dir", self.dir(number),
                           "--config", "/dev/null", "--allow-faults", *seeds, *more, program="broker")
        ready = node.event("ready", 30)
        self.ticket = ready["ticket"] if number == 0 else self.ticket
        self.nodes.append(node)
        self.ids.append(ready["id"])

    def dir(self, number):
        return self.home / f"n{number}"

    def client(self, number):
        return Client(self.dir(number))

    def ask(self, number, op, **members):
        with self.client(number) as client:
            return client.ask(op, **members)

    def seen(self, number):
        return {self.ids.index(row["id"]) for row in self.ask(number, "ls")["nodes"] if row["id"] in self.ids}

    def until_sees(self, number, others, seconds=30):
        cli.wait_until(lambda: self.seen(number) == set(others), seconds, f"{number} sees {others}")

    def until_seen(self, seconds=60):
        everybody = range(len(self.nodes))
        for number in everybody:
            self.until_sees(number, everybody, seconds)

    def rtt_ms(self, number, to):
        answer = self.ask(number, "ping", name=self.ids[to])
        return answer["rtt_us"] / 1000 if answer["ok"] else None

    def is_well(self, number):
        status = self.ask(number, "status")
        issues = {issue["code"] for issue in status["health"]["issues"]}
        assert (status["faults"] != []) == ("fault_injected" in issues), status["faults"]
        return not status["faults"]


def without_the_flag_everything_is_refused(home):
    words = ("--mesh", "m", "--bind", "127.0.0.1:0", "--data-dir", home / "a", "--config", "/dev/null")
    with cli.Program(home, *words, program="broker") as node:
        node.event("ready")
        with Client(home / "a") as client:
            assert client.ask("status")["allows_faults"] is False
            for fault in ({"loss": 1}, {"disk_full": True}, {"clock_skew_ms": 5}, {"nat_shift": True}, {"end": False},
                          {"firewall": True}, {"relay": "shut"}):
                answer = client.ask("fault", **fault)
                assert not answer["ok"], answer
                if "end" not in fault:
                    assert answer["error"]["code"] == "denied" and "--allow-faults" in answer["error"]["message"], answer


def a_node_that_is_cut_off_is_missed_by_all_and_comes_back(home):
    with Mesh(home) as mesh:
        with mesh.client(2) as client:
            client.fault(loss=1)
            mesh.until_sees(0, {0, 1})
            mesh.until_sees(1, {0, 1})
            assert not mesh.is_well(2) and mesh.is_well(0)
        mesh.until_seen()
        assert mesh.is_well(2)


def a_client_that_is_killed_leaves_no_fault(home):
    with Mesh(home, 2) as mesh:
        holder = subprocess.Popen(
            [sys.executable, "-c", "import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); "
             "s.sendall(b'{\"op\":\"fault\",\"loss\":1}\\n'); print(s.recv(4096), flush=True); s.recv(1)",
             str(mesh.dir(1) / "control.sock")], stdout=subprocess.PIPE)
        try:
            assert b'"ok":true' in holder.stdout.readline()
            mesh.until_sees(0, {0})
        finally:
            holder.send_signal(signal.SIGKILL)
            holder.wait()
            holder.stdout.close()
        cli.wait_until(lambda: mesh.is_well(1), 5, "the fault is over")
        mesh.until_seen()


def two_peers_are_parted_and_a_third_sees_both(home):
    with Mesh(home) as mesh:
        with mesh.client(1) as client:
            fault = client.fault(loss=1, peers=[mesh.ids[2]])
            assert fault["targets"][0]["addrs"], fault
            assert mesh.rtt_ms(1, 2) is None
            assert mesh.rtt_ms(0, 1) is not None and mesh.rtt_ms(0, 2) is not None
        cli.wait_until(lambda: mesh.rtt_ms(1, 2) is not None, 30, "they reach each other again")
        mesh.until_seen()


def a_slow_link_is_slow_in_both_directions(home):
    with Mesh(home, 2) as mesh, mesh.client(0) as client:
        client.fault(delay_ms=150)
        assert mesh.rtt_ms(1, 0) >= 300
        client.end()
        cli.wait_until(lambda: (mesh.rtt_ms(1, 0) or 300) < 150, 20, "it is fast again")


def a_lossy_link_loses_and_still_delivers(home):
    with Mesh(home, 2) as mesh, mesh.client(0) as client:
        fault = client.fault(loss=0.2, seed=7)
        assert fault["seed"] == 7
        for _ in range(20):
            answer = mesh.ask(1, "request", name=mesh.ids[0], payload_base64="aGVsbG8=", deadline_ms=30000)
            assert answer["ok"] and answer["ending"] == "acknowledged", answer
        figures = mesh.ask(0, "status")["counters"]
        assert figures["faults.dropped_in"] > 0 and figures["faults.dropped_out"] > 0, figures


def a_flapping_link_ends_by_itself(home):
    with Mesh(home, 2) as mesh, mesh.client(1) as client:
        client.fault(loss=1, cycles=1, down_ms=1500, up_ms=10)
        began = time.monotonic()
        answer = mesh.ask(0, "request", name=mesh.ids[1], deadline_ms=30000)
        assert answer["ok"] and answer["ending"] == "acknowledged", answer
        assert time.monotonic() - began > 1, "it was down first"


def a_firewall_lets_the_node_speak_first(home):
    with Mesh(home, 2) as mesh, mesh.client(1) as client:
        client.fault(firewall=True)
        cli.wait_until(lambda: mesh.rtt_ms(1, 0) is not None, 20, "it reaches the other")
        assert mesh.rtt_ms(0, 1) is not None, "which then reaches it, too"
        mesh.start(2)
        mesh.until_seen()


def a_wrong_clock_is_seen_in_its_events(home):
    with Mesh(home, 2) as mesh, mesh.client(1) as client, mesh.client(1) as watcher:
        watcher.ask("watch")
        client.fault(clock_skew_ms=-3600_000)
        event = json.loads(watcher.file.readline())
        while event["event"] != "fault_began":
            event = json.loads(watcher.file.readline())
        assert abs(event["unix_ms"] / 1000 + 3600 - time.time()) < 60, event
        client.end()
        while event["event"] != "fault_ended":
            event = json.loads(watcher.file.readline())
        assert abs(event["unix_ms"] / 1000 - time.time()) < 60, event


def a_full_disk_is_survived_and_told(home):
    with Mesh(home, 2) as mesh:
        with mesh.client(0) as client:
            client.fault(disk_full=True)
            # It has something to write down now: another peer.
            mesh.start(2)
            mesh.until_seen()
            issues = lambda: {issue["code"] for issue in mesh.ask(0, "health")["issues"]}
            cli.wait_until(lambda: "network_file" in issues(), 30, "it says that it cannot write")
            assert mesh.rtt_ms(1, 0) is not None, "and works"
            assert mesh.ask(0, "status")["counters"]["log.lines_lost"] > 0, "its log is a file, too"
        cli.wait_until(lambda: "lost: there was no room" in mesh.nodes[0].errors(), 30, "the log goes on")
        mesh.nodes[0].end()
        kept = (mesh.dir(0) / "network").read_text().splitlines()
        assert sum(line.startswith("member ") for line in kept) == 2, f"what it could not write before: {kept}"


def another_port_is_followed_by_all(home):
    with Mesh(home) as mesh:
        addr_of = lambda at: next(row["addrs"] for row in mesh.ask(at, "ls")["nodes"] if row["id"] == mesh.ids[2])
        former = addr_of(0)
        assert mesh.rtt_ms(0, 2) and mesh.rtt_ms(1, 2), "a connection can follow only when its handshake is over"
        with mesh.client(2) as client:
            client.fault(nat_shift=True)
            cli.wait_until(lambda: addr_of(0) != former and addr_of(1) != former, 20, "its new address is known")
        new = addr_of(0)
        assert mesh.rtt_ms(0, 2) is not None and mesh.rtt_ms(1, 2) is not None
        assert mesh.seen(0) == {0, 1, 2} and addr_of(0) == new, "nothing is put back"


def a_relay_is_shut_and_opens_again(home):
    with Mesh(home, 1, ["--serve-relay"]) as mesh, mesh.client(0) as client:
        host, port = client.ask("status")["addrs"][0].rsplit(":", 1)

        def refuses():
            try:
                socket.create_connection((host, int(port)), 5).close()
            except ConnectionRefusedError:
                return True
            return False

        assert not refuses()
        client.fault(relay="shut")
        assert refuses()
        client.end()
        assert not refuses()


def a_clock_beyond_the_end_of_tickets_is_named_and_costs_nothing(home):
    words = ("up", "--meshes", "1", "--per-mesh", "broker=3", "--closed", "--json", "--no-collector", "--allow-faults")
    with cli.Program(home, *words) as up:
        nodes = json.loads(up.line(90))["nodes"]
        with Client(nodes[0]["data_dir"]) as looker:
            names = lambda: {row["name"] for row in looker.ask("ls")["nodes"]}
            with Client(nodes[2]["data_dir"]) as client:
                client.fault(clock_skew_ms=2 * 365 * 24 * 3600 * 1000)
                cli.wait_until(lambda: "clock_wrong" in json.dumps(client.ask("health")), 90, "health names the clock", 500)
                assert nodes[2]["name"] in names() and len(client.ask("ls")["nodes"]) == len(names())
        up.end(signal.SIGTERM, 20)


def what_is_killed_for_a_client_comes_back_with_it(home):
    words = ("up", "--meshes", "1", "--per-mesh", "broker=4", "--json", "--no-collector", "--allow-faults")
    with cli.Program(home, *words) as up:
        first = json.loads(up.line(90))["nodes"]
        run_dir = Path(first[0]["data_dir"]).parent.parent
        names = [node["name"] for node in first]
        with Client(run_dir, "supervisor.sock") as looker:
            states = lambda: {n["name"]: n["state"] for n in looker.ask("list")["nodes"]}
            ids = {n["name"]: n["id"] for n in looker.ask("list")["nodes"]}
            with Client(first[0]["data_dir"]) as node:
                assert node.ask("status")["allows_faults"] is True
            with Client(run_dir, "supervisor.sock") as client:
                answer = client.ask("kill", nodes=names[1:3], while_connected=True)
                assert answer["ok"] and [n["state"] for n in answer["nodes"]] == ["ended"] * 2, answer
                assert client.ask("wedge", node=names[3], while_connected=True)["node"]["state"] == "wedged"
                bad = client.ask("wedge", nodes=[names[0], names[3]])
                assert not bad["ok"] and states()[names[0]] == "ready", bad
            cli.wait_until(lambda: set(states().values()) == {"ready"}, 60, "all are back")
            assert {n["name"]: n["id"] for n in looker.ask("list")["nodes"]} == ids
            with Client(run_dir, "supervisor.sock") as client:
                client.ask("kill", node=names[1], while_connected=True)
                answer = client.ask("release")
                assert answer["ok"] and [n["name"] for n in answer["nodes"]] == [names[1]], answer
                assert answer["nodes"][0]["state"] == "ready" and client.ask("release")["nodes"] == []
        up.end(signal.SIGTERM, 20)


if __name__ == "__main__":
    sys.exit(cli.main([
        without_the_flag_everything_is_refused, a_node_that_is_cut_off_is_missed_by_all_and_comes_back,
        a_client_that_is_killed_leaves_no_fault, two_peers_are_parted_and_a_third_sees_both,
        a_slow_link_is_slow_in_both_directions, a_lossy_link_loses_and_still_delivers, a_flapping_link_ends_by_itself,
        a_firewall_lets_the_node_speak_first, a_wrong_clock_is_seen_in_its_events, a_full_disk_is_survived_and_told,
        another_port_is_followed_by_all, a_relay_is_shut_and_opens_again,
        a_clock_beyond_the_end_of_tickets_is_named_and_costs_nothing,
        what_is_killed_for_a_client_comes_back_with_it]))
