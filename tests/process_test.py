#!/usr/bin/env python3
"""What happens to a process while it runs: readers that do not read, signals, closed descriptors, removed files, full
disks, orphans. Through all of it a node stays in its mesh, or leaves it in order."""

import ctypes
import fcntl
import json
import os
import pty
import resource
import shutil
import signal
import subprocess
import sys
import termios
import urllib.error
import urllib.request
from pathlib import Path

import cli_support as cli

PR_SET_CHILD_SUBREAPER = 36


def words_of(home, name, *more):
    return [str(cli.BIN / "broker"), "--mesh", "mesh1", "--bind", "127.0.0.1:0", "--data-dir", str(home / name),
            *map(str, more)]


def node(home, name, *more, env=None):
    return cli.Program(home, *words_of(home, name, *more)[1:], program="broker", env=env)


def status(home, name):
    """What the node says of itself; nothing if it does not."""
    code, out, _ = cli.run(home, "status", "--data-dir", home / name, "--json")
    return json.loads(out) if code == 0 else {}


def answers(home, name):
    return bool(status(home, name))


def members(home, name):
    return status(home, name).get("directory_size", 0)


def fill(fd):
    """Leaves no room in a pipe, as somebody who writes and writes does."""
    flags = fcntl.fcntl(fd, fcntl.F_GETFL)
    fcntl.fcntl(fd, fcntl.F_SETFL, flags | os.O_NONBLOCK)
    for size in (4096, 1):
        try:
            while True:
                os.write(fd, b"." * size)
        except BlockingIOError:
            pass
    fcntl.fcntl(fd, fcntl.F_SETFL, flags)


def a_node_whose_log_nobody_reads_goes_on(home):
    """Its stderr is a full pipe, then a stopped terminal (Ctrl-S). It answers, and leaves when it is told to."""
    read_end, pipe = os.pipe()
    fill(pipe)
    master, terminal = pty.openpty()
    termios.tcflow(terminal, termios.TCOOFF)
    for name, stderr in (("pipe", pipe), ("terminal", terminal)):
        with subprocess.Popen(words_of(home, name, "--log", "debug"), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=stderr, env=cli.clean_environment(home)) as proc:
            try:
                ready = json.loads(proc.stdout.readline())
                with node(home, name + "2", "--seed", ready["ticket"]) as other:
                    other.event("ready")
                    cli.wait_until(lambda name=name: members(home, name) == 2, 30, f"{name}: it logs who joined")
                    assert status(home, name)["counters"]["log.lines_lost"] > 0, name
                proc.send_signal(signal.SIGTERM)
                assert proc.wait(20 * cli.SLOW) == 0, name
            finally:
                proc.kill()
    assert not fcntl.fcntl(pipe, fcntl.F_GETFL) & os.O_NONBLOCK, "the mode of somebody else's file was changed"
    for fd in (read_end, pipe, master, terminal):
        os.close(fd)


def a_late_reader_gets_the_whole_ready_line(home):
    read_end, pipe = os.pipe()
    fill(pipe)
    with subprocess.Popen(words_of(home, "a"), stdin=subprocess.DEVNULL, stdout=pipe, stderr=subprocess.DEVNULL,
                          env=cli.clean_environment(home)) as proc:
        try:
            os.close(pipe)
            cli.wait_until(lambda: answers(home, "a"), 30, "the node runs")
            with os.fdopen(read_end) as reader:
                line = reader.readline().lstrip(".")
            assert json.loads(line)["event"] == "ready", line
            proc.send_signal(signal.SIGTERM)
            assert proc.wait(20 * cli.SLOW) == 0
        finally:
            proc.kill()


def a_hangup_is_a_leave(home):
    """With a terminal. The neighbour hears that it left, not that it died."""
    with node(home, "a", "--log", "info") as first:
        ticket = first.event("ready")["ticket"]
        pid, master = pty.fork()
        if pid == 0:
            os.execve(cli.BIN / "broker", words_of(home, "b", "--seed", ticket), cli.clean_environment(home))
        cli.wait_until(lambda: members(home, "a") == 2, 30, "both are there")
        os.kill(pid, signal.SIGHUP)
        ended = []
        cli.wait_until(lambda: ended.append(os.waitpid(pid, os.WNOHANG)) or ended[-1][0] != 0, 30, "its end")
        os.close(master)
        assert os.waitstatus_to_exitcode(ended[-1][1]) == 0, ended[-1]
        cli.wait_until(lambda: "left" in first.errors(), 30, "it left")
        assert "died" not in first.errors(), first.errors()


def in_own_session(home, name, *more, ignore=(), env=None, **popen):
    """Without a terminal, as a service; `ignore` as nohup does."""
    def prepare():
        for sig in ignore:
            signal.signal(sig, signal.SIG_IGN)
    return subprocess.Popen(words_of(home, name, *more), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            start_new_session=True, preexec_fn=prepare, env=env or cli.clean_environment(home), **popen)


def a_service_reads_its_settings_again(home):
    config = home / "config.toml"
    config.write_text('log = "warn"\n')
    with open(home / "errors", "wb") as errors, \
            in_own_session(home, "a", "--config", config, stderr=errors) as proc:
        try:
            proc.stdout.readline()
            said = lambda words: lambda: words in (home / "errors").read_text()
            config.write_text('log = "info"\nstaleness_ms = 40000\n')
            proc.send_signal(signal.SIGHUP)
            cli.wait_until(said("settings read again"), 20, "the log's new filter counts")
            cli.wait_until(said("--staleness: changed; this takes effect at the next start"), 20, "the rest is named")
            config.write_text("log = [")
            proc.send_signal(signal.SIGHUP)
            cli.wait_until(said("nothing changed"), 20, "nonsense is refused")
            proc.send_signal(signal.SIGTERM)
            assert proc.wait(20 * cli.SLOW) == 0
        finally:
            proc.kill()


def nohup_is_respected(home):
    """`up`, `collect` and `console` ended at a hangup that they were told to ignore. Now they go on with their work."""
    def spawns(_):
        return cli.run(home, "lab", "spawn", "mesh1.broker", seconds=60)[0] == 0

    def serves(line):
        with urllib.request.urlopen(json.loads(line)["url"] + "/api/v1/nothing", timeout=10 * cli.SLOW):
            return True
    for words, works in ((["up", "--per-mesh", "broker=1", "--meshes", "1", "--json", "--no-console"], spawns),
                         (["telemetry", "collect", "--listen", "127.0.0.1:0", "--json"], serves),
                         (["console", "--listen", "127.0.0.1:0", "--json"], serves)):
        with cli.Program(home, *words, under=("nohup",)) as program:
            line = program.line(60)
            program.proc.send_signal(signal.SIGHUP)
            try:
                assert works(line), words
            except urllib.error.HTTPError:
                pass  # An answer, too.
            assert program.end(seconds=30) == 0, (words, program.errors())


def closed_descriptors_are_not_taken_for_files(home):
    """stdin, stdout and stderr are closed: what is written there must not land in the lock, the key, or a socket."""
    for closed in ((0,), (1,), (2,), (0, 1, 2)):
        name = "closed" + "".join(map(str, closed))
        words = " ".join(f"{fd}>&-" for fd in closed)
        with subprocess.Popen(["/bin/sh", "-c", f'exec "$@" {words}', "sh", *words_of(home, name, "--log", "trace")],
                              env=cli.clean_environment(home), stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as proc:
            try:
                cli.wait_until(lambda name=name: answers(home, name), 30, f"{name}: an answer")
                for fd in closed:
                    assert os.readlink(f"/proc/{proc.pid}/fd/{fd}") == "/dev/null", (name, fd)
                lock = (home / name / "lock").read_text()
                assert lock.split() == [str(proc.pid)], lock
                proc.send_signal(signal.SIGTERM)
                assert proc.wait(20 * cli.SLOW) == 0
            finally:
                proc.kill()


def too_few_descriptors_are_said(home):
    for program in ("grapevine", "broker"):
        few = ("sh", "-c", 'ulimit -n 8; exec "$@"', "sh")
        with cli.Program(home, "--version", program=program, under=few) as node:
            assert node.proc.wait(10 * cli.SLOW) == 1 and "open files: the limit is 8" in node.errors(), node.errors()


def a_removed_registry_comes_back(home):
    """Logout, or a cleaner of temporary files."""
    with node(home, "a") as broker:
        name = broker.event("ready")["name"]
        found = lambda: cli.run(home, "status", "--node", name)[0] == 0
        assert found()
        shutil.rmtree(home / "grapevine")
        (home / "a" / "control.sock").unlink()
        (home / "a" / "node.json").unlink()
        cli.wait_until(found, 60, "found by its name again")
        assert json.loads((home / "a" / "node.json").read_text())["name"] == name
        assert broker.end() == 0
    assert not (home / "a" / "control.sock").exists() and not (home / "a" / "node.json").exists()


def a_successor_keeps_its_files(home):
    """The directory was removed under a running node, and another one has it now. The old one ends."""
    with node(home, "a") as old:
        old.event("ready")
        shutil.rmtree(home / "a")
        with node(home, "a") as successor:
            successor.event("ready")
            assert old.end() == 0
            assert answers(home, "a")
            assert (home / "a" / "node.json").exists()
            assert successor.end() == 0


def a_full_disk_keeps_nobody_from_starting(home):
    """The key is there; nothing else can be written."""
    with node(home, "a") as broker:
        ready = broker.event("ready")
        broker.end(signal.SIGKILL)

    def prepare():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))
    with subprocess.Popen(words_of(home, "a"), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          preexec_fn=prepare, restore_signals=False, env=cli.clean_environment(home)) as proc:
        try:
            line = proc.stdout.readline()
            assert line, proc.stderr.read()
            assert json.loads(line)["id"] == ready["id"]
            assert answers(home, "a")
            proc.send_signal(signal.SIGTERM)
            assert proc.wait(20 * cli.SLOW) == 0
            assert b"cannot be written" in proc.stderr.read()
        finally:
            proc.kill()


def children_of(pid):
    return Path(f"/proc/{pid}/task/{pid}/children").read_text().split()


def orphans_are_no_zombies(home):
    """As process 1 of a container is, the node is the parent of whoever has lost its own."""
    def prepare():
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    words = [str(cli.BIN / "grapevine"), "serve", "--type", "worker", *words_of(home, "a")[1:],
             "--exec", "setsid sleep 0.1 & echo $!"]
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          preexec_fn=prepare, env=cli.clean_environment(home)) as proc:
        try:
            ready = json.loads(proc.stdout.readline())
            with node(home, "b", "--seed", ready["ticket"]) as sender:
                sender.event("ready")
                code, out, err = cli.run(home, "request", "--data-dir", home / "b", ready["id"], "x")
                assert code == 0 and out.strip().isdigit(), (code, out, err)
            cli.wait_until(lambda: not children_of(proc.pid), 60, "no child is left")
            assert not Path(f"/proc/{out.strip()}").exists()
            proc.send_signal(signal.SIGTERM)
            assert proc.wait(20 * cli.SLOW) == 0
        finally:
            proc.kill()


def two_signals_at_once_are_one_request(home):
    """timeout(1) sends to its child and to its group. A node that took that for impatience died instead of leaving."""
    with node(home, "a", "--log", "info") as first:
        ticket = first.event("ready")["ticket"]
        second = cli.Program(home, *words_of(home, "b", "--seed", ticket)[1:], program="broker",
                             under=("timeout", "--preserve-status", "600"))
        with second:
            second.event("ready")
            cli.wait_until(lambda: members(home, "a") == 2, 30, "both are there")
            assert second.end(seconds=30) == 0, second.errors()
        cli.wait_until(lambda: "left" in first.errors(), 30, "it left")


if __name__ == "__main__":
    sys.exit(cli.main([a_node_whose_log_nobody_reads_goes_on, a_late_reader_gets_the_whole_ready_line,
                       a_hangup_is_a_leave, a_service_reads_its_settings_again, nohup_is_respected,
                       closed_descriptors_are_not_taken_for_files, too_few_descriptors_are_said, a_removed_registry_comes_back,
                       a_successor_keeps_its_files, a_full_disk_keeps_nobody_from_starting, orphans_are_no_zombies,
                       two_signals_at_once_are_one_request]))
