#!/usr/bin/env python3
"""`grapevine up --in-process`: real nodes on several loops of one process, reached by commands and shown by a console."""

import json
import pathlib
import resource
import signal
import subprocess
import sys

import cli_support as cli
import console_support as consoles


def converges_and_ends(home):
    code, out, err = cli.run(home, "up", "--in-process", "7", "--meshes", "3", "--no-console", "--json", "--for", "5s",
                             seconds=60)
    found = json.loads(out)
    assert code == 0 and found["converged"] and (found["whole"], found["meshes"]) == (7, 3), (code, out, err)
    code, out, _ = cli.run(home, "up", "--in-process", "50", "--no-console", "--json", "--for", "1ms", seconds=60)
    assert code == 3 and json.loads(out)["converged_ms"] is None, (code, out)


def commands_reach_the_nodes(home):
    with cli.Program(home, "up", "--in-process", "80", "--meshes", "2", "--no-console", "--json") as up:
        gateway = ("--data-dir", json.loads(up.line(120))["data_dir"] + "/mesh1/gateway-1")
        code, out, err = cli.run(home, "ls", "--json", *gateway)
        assert code == 0 and len(json.loads(out)["nodes"]) == 40, (code, out, err)
        cli.wait_until(lambda: cli.run(home, "request", "mesh2.broker", "hello", *gateway)[1].strip() == "hello", 30,
                       "a broker of the other mesh echoes", look_ms=500)
        for words in (("lab", "kill", "mesh1.gateway"), ("lab", "spawn", "mesh1.broker")):
            code, _, err = cli.run(home, *words)
            assert code == 4 and "--in-process" in err, (code, err)
        assert up.end(signal.SIGTERM, 20) == 0, up.errors()


def a_node_of_another_process_leaves_them_converged(home):
    with cli.Program(home, "up", "--in-process", "8", "--no-console", "--data-dir", home / "up") as up:
        assert "converged in" in up.line(60)
        gateway = ("--data-dir", home / "up/mesh1/gateway-1")
        seed = json.loads(cli.run(home, "status", "--json", *gateway)[1])["ticket"]
        with cli.Program(home, "node", "--mesh", "mesh1", "--type", "broker", "--bind", "127.0.0.1:0", "--seed", seed,
                         "--data-dir", home / "guest"):
            cli.wait_until(lambda: len(json.loads(cli.run(home, "ls", "--json", *gateway)[1])["nodes"]) == 9, 30, "it joins")
            assert "converged in" in up.line(90), "in the line that tells what they cost when idle"


def a_console_shows_them(home):
    each = round(20 / cli.SLOW)  # More would overload their one process, and the console would say so.
    with cli.Program(home, "up", "--in-process", 2 * each, "--meshes", "2", "--json", "--console", "127.0.0.1:0") as up:
        cli.wait_until(lambda: "console  http" in up.errors(), 60, "the link is told")
        console = consoles.Console(up.errors().partition("console  ")[2].split()[0])
        for mesh in ("mesh1", "mesh2"):
            cli.wait_until(lambda mesh=mesh: len(consoles.members(console, mesh)) >= each, 60, f"it shows {mesh}")
        # Only the first gateway of a mesh has a control socket. The console asks the others through the mesh.
        cli.wait_until(lambda: console.get("/api/world")["verdict"]["overall"] == "well", 60, "all is well")


def what_does_not_fit_is_refused(home):
    done = subprocess.run([cli.BIN / "grapevine", "up", "--in-process", "1000"], env=cli.clean_environment(home), text=True,
                          capture_output=True, timeout=60, check=False,
                          preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256)))
    assert done.returncode == 1 and "so 56 nodes fit" in done.stderr and "ulimit -n 1200" in done.stderr, done
    code, _, err = cli.run(home, "up", "--in-process", "1000000")
    assert code == 1 and "nodes fit" in err, (code, err)
    code, _, err = cli.run(home, "up", "--in-process", "10", "--closed")
    assert code == 2 and "--closed: cannot be used with --in-process" in err, (code, err)


if __name__ == "__main__":
    sys.exit(cli.main([converges_and_ends, commands_reach_the_nodes, a_node_of_another_process_leaves_them_converged,
                       a_console_shows_them, what_does_not_fit_is_refused]))
