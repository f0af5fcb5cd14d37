#!/usr/bin/env python3
"""Closed meshes of real processes: who gets in, what an outsider is told, and what changes while they run."""

import contextlib
import json
import os
import signal
import sys

import cli_support as cli
from closed_support import Closed


def a_closed_mesh_boots_and_converges(home):
    code, out, err = cli.run(home, "up", "--closed", "--meshes", "2", "--per-mesh", "broker=2,gateway=1", "--for", "12s",
                             "--produce", "5", "--json", "--data-dir", home / "up", "--no-collector", seconds=90)
    found = json.loads(out.splitlines()[-1])
    assert code == 0 and found["converged"] is True and len(found["nodes"]) == 6, (code, err)
    assert found["load"]["acknowledged"] > 0, "gateways may visit the other mesh"
    for mesh in ("mesh1", "mesh2"):
        file = home / "up" / f"{mesh}.authority"
        assert file.stat().st_mode & 0o777 == 0o600
        assert cli.run(home, "mesh", "show", home / "up" / mesh / "broker-1" / "admission", "--authority", file)[0] == 0


def an_outsider_learns_nothing(home):
    mesh = Closed(home)
    with contextlib.ExitStack() as stack:
        first = stack.enter_context(mesh.start("a"))
        seed = first.event("ready")
        second = stack.enter_context(mesh.start("b", [seed["ticket"]])).event("ready")
        members = {seed["id"], second["id"]}
        cli.wait_until(lambda: mesh.known("a") == members and mesh.known("b") == members, 20, "the members know each other")
        outsider = stack.enter_context(mesh.start("c", [seed["ticket"]], closed=False))
        alone = outsider.event("ready")["id"]
        cli.wait_until(lambda: "denied: " in first.errors(), 20, "the refusal is in the member's log")
        assert alone[:10] + " speaks on the mesh's swarm and is not admitted" in first.errors(), first.errors()
        assert mesh.known("c") == {alone} and mesh.known("a") == members
        code, out, err = cli.run(home, "debug", "ping", seed["id"], "--data-dir", home / "c")
        assert code != 0 and "m1." not in out, (code, out, err)


def what_is_configured_badly_is_named(home):
    mesh = Closed(home)
    other = mesh.ticket("other")
    visitor = home / "visitor"
    assert cli.run(home, "mesh", "admit", "--authority", mesh.file, "--id", mesh.key("a"), "--for", "1d", "--use", "visitor",
                   "--out", visitor)[0] == 0
    cut = home / "cut"
    cut.write_text(mesh.ticket("a").read_text()[:90])
    base = ["node", "--mesh", "m1", "--type", "broker", "--bind", "127.0.0.1:0", "--data-dir", home / "a"]
    for words, env, begins in [
            (["--authority", "abc"], {}, "--authority: "),
            ([], {"MESH_AUTHORITY": "abc"}, "--authority: "),
            (["--authority", mesh.id], {}, "own ticket: mesh 'm1' is closed by authority"),
            (["--authority", mesh.id, "--ticket", home / "absent"], {}, "--ticket: ticket file"),
            (["--authority", mesh.id], {"MESH_TICKET": str(cut)}, f"--ticket: ticket file '{cut}'"),
            (["--authority", mesh.id, "--ticket", other], {}, "own ticket: ticket "),
            (["--authority", mesh.id, "--ticket", visitor], {}, "own ticket: ticket "),
            (["--authority", "cd" * 32, "--ticket", mesh.ticket("a")], {}, ""),
            (["--ticket", mesh.ticket("a")], {}, "--ticket: mesh 'm1' is open"),
            (["--authority", mesh.id, "--ticket", mesh.ticket("a"), "--ticket", mesh.ticket("a")], {}, "--ticket: two tickets"),
    ]:
        code, out, err = cli.run(home, *base, *words, env=env)
        assert code in (2, 4) and out == "" and err.count("\n") == 1, (words, code, out, err)
        assert err.startswith("grapevine: " + begins), (words, err)
    brief = mesh.ticket("a", "--for", "2m")
    with cli.Program(home, *base, "--authority", mesh.id, "--ticket", brief, "--clock-offset", "3600000") as node:
        assert node.event("ready"), "a clock that no member has confirmed does not keep a node from starting"


def a_revoked_node_is_put_out_and_stays_out(home):
    mesh = Closed(home)
    with contextlib.ExitStack() as stack:
        seed = stack.enter_context(mesh.start("a")).event("ready")
        other = stack.enter_context(mesh.start("b", [seed["ticket"]])).event("ready")
        bad = stack.enter_context(mesh.start("c", [seed["ticket"]])).event("ready")
        everybody = {seed["id"], other["id"], bad["id"]}
        cli.wait_until(lambda: all(mesh.known(n) == everybody for n in "abc"), 20, "all know each other")
        code, out, err = cli.run(home, "remove", bad["id"], "--authority", mesh.file, "--data-dir", home / "b")
        assert code == 0 and out.startswith("removed"), (code, out, err)
        rest = everybody - {bad["id"]}
        cli.wait_until(lambda: mesh.known("a") == rest and mesh.known("b") == rest, 10, "it is out everywhere")
        cli.wait_until(lambda: cli.run(home, "health", "--data-dir", home / "c")[0] == 1, 30, "it says so itself")
        for node in (seed, other):  # Of the two others that run here, the revoked one is not asked.
            code, out, err = cli.run(home, "debug", "ping", "--count", "1", node["name"])
            assert code == 0, (code, out, err)
        records = home / "a" / "records"
        cli.wait_until(lambda: records.exists() and bytes.fromhex(bad["id"]) in records.read_bytes(), 10, "it is saved")


def a_ticket_is_renewed_without_a_restart(home):
    mesh = Closed(home)
    with mesh.start("a") as node:
        ready = node.event("ready")
        code, out, err = cli.run(home, "mesh", "admit", "--authority", mesh.file, "--to", ready["id"], "--for", "52w", "--json")
        assert code == 0, err
        kept = home / "a" / "ticket"
        cli.wait_until(kept.exists, 5, "the new ticket is kept")
        assert kept.read_text().strip() == json.loads(out)["ticket"]
        code, _, err = cli.run(home, "mesh", "admit", "--authority", mesh.file, "--to", ready["id"], "--for", "52w", "--types",
                               "gateway")
        assert code == 2 and "is not for type 'broker'" in err, (code, err)
        assert node.end(signal.SIGTERM) == 0
    # The kept one counts, since it expires later.
    expired = mesh.ticket("a", "--for", "1m")
    with cli.Program(home, "node", *mesh.words("a", ticket=expired), "--clock-offset", "3600000") as node:
        assert node.event("ready")["id"] == ready["id"]
        assert node.end(signal.SIGTERM) == 0


def an_open_mesh_is_closed_node_by_node(home):
    mesh = Closed(home)
    with contextlib.ExitStack() as stack:
        seed = stack.enter_context(mesh.start("a", closed=False)).event("ready")
        other = stack.enter_context(mesh.start("b", [seed["ticket"]], closed=False)).event("ready")
        left = stack.enter_context(mesh.start("c", [seed["ticket"]], closed=False)).event("ready")
        everybody = {seed["id"], other["id"], left["id"]}
        cli.wait_until(lambda: all(mesh.known(n) == everybody for n in "abc"), 20, "all know each other")
        code, _, err = cli.run(home, "mesh", "admit", "--authority", mesh.file, "--to", seed["id"], "--for", "1d")
        assert code == 2 and "mesh is open" in err, (code, err)
        for node in (seed, other):
            code, _, err = cli.run(home, "mesh", "admit", "--authority", mesh.file, "--to", node["id"], "--for", "1d", "--close")
            assert code == 0, err
        members = {seed["id"], other["id"]}
        cli.wait_until(lambda: mesh.known("a") == members and mesh.known("b") == members, 60, "the two are among themselves")


if __name__ == "__main__":
    os.umask(0o022)
    sys.exit(cli.main([a_closed_mesh_boots_and_converges, an_outsider_learns_nothing, what_is_configured_badly_is_named,
                       a_revoked_node_is_put_out_and_stays_out, a_ticket_is_renewed_without_a_restart,
                       an_open_mesh_is_closed_node_by_node]))
