#!/usr/bin/env python3
"""A closed mesh as people run it for long: renewing, revoking a node, handing over what was signed elsewhere, and another
authority; while every node runs."""

import contextlib
import json
import os
import signal
import sys

import cli_support as cli
from closed_support import Closed


def mesh(home, *words, **more):
    """(exit code, stdout, stderr) of `grapevine mesh`."""
    return cli.run(home, "mesh", *words, **more)


def give(home, *words, **more):
    return mesh(home, "give", *words, **more)


def a_revoked_node_is_out_whatever_tickets_it_has(home):
    closed = Closed(home)
    revoke = ("revoke", "--authority", closed.file)
    with contextlib.ExitStack() as stack:
        seed = stack.enter_context(closed.start("a")).event("ready")
        stolen = stack.enter_context(closed.start("b", [seed["ticket"]]))
        name = stolen.event("ready")
        both = {seed["id"], name["id"]}
        cli.wait_until(lambda: closed.known("a") == both, 20, "they know each other")
        code, _, err = mesh(home, "admit", "--authority", closed.file, "--to", name["id"], "--for", "52w")
        assert code == 0, err
        code, out, err = mesh(home, *revoke, home / "b.ticket")
        assert code == 0 and give(home, out.strip(), "--to", seed["id"])[0] == 0, (code, out, err)
        assert "stay valid" in err and f"--id {name['id']}" in err, err
        # It is put out for a moment if it has not told the others of its second ticket yet.
        cli.wait_until(lambda: closed.known("a") == both, 20, "its second ticket holds")
        code, out, err = mesh(home, *revoke, "--id", name["id"])
        assert code == 0 and err == "" and give(home, out.strip(), "--to", seed["id"])[0] == 0, (code, err)
        cli.wait_until(lambda: closed.known("a") == {seed["id"]}, 10, "it is out")
        cli.wait_until(lambda: "revoked" in stolen.errors(), 20, "and reads why")
        code, _, err = mesh(home, "admit", "--authority", closed.file, "--to", name["id"], "--for", "1d")
        assert code == 0, err
        cli.wait_until(lambda: closed.known("a") == both, 60, "admitted anew, it is back")


def what_was_signed_elsewhere_is_given_to_a_running_node(home):
    closed = Closed(home)
    with closed.start("a") as node:
        ready = node.event("ready")
        renewed = closed.ticket("a", "--for", "52w")
        code, out, err = give(home, renewed, "--to", ready["name"])
        assert code == 0 and out.startswith(ready["name"] + ": ticket for m1, until "), (code, out, err)
        assert (home / "a" / "ticket").read_text() == renewed.read_text()
        code, out, err = give(home, "-", "--json", stdin=renewed.read_bytes())
        assert code == 0 and json.loads(out)["kind"] == "ticket", (code, out, err)
        # A record, which is no error when it comes again.
        (home / "record").write_text(mesh(home, "revoke", "--authority", closed.file, "--id", "ab" * 32)[1])
        for _ in range(2):
            code, out, err = give(home, home / "record")
            assert code == 0 and "has the record" in out, (code, out, err)
        # A visitor's ticket for another mesh.
        assert mesh(home, "create", "m2", "--out", home)[0] == 0
        code, text, err = mesh(home, "admit", "--authority", home / "m2.authority", "--id", ready["id"], "--use", "visitor",
                               "--for", "1d")
        assert code == 0, err
        code, out, err = give(home, text.strip())
        assert code == 0 and "ticket for m2" in out, (code, out, err)
        assert node.end(signal.SIGTERM) == 0
    assert (home / "a" / "visit-m2").read_text() == text
    # All of it outlasts a restart, for which the first ticket would not do any more.
    with cli.Program(home, "node", *closed.words("a", ticket=closed.ticket("a", "--for", "1m")), "--clock-offset",
                     "3600000") as node:
        node.event("ready")
        assert b"\xab" * 32 in (home / "a" / "records").read_bytes()


def what_does_not_hold_is_not_given(home):
    closed = Closed(home)
    other = closed.ticket("other")
    (home / "foreign").mkdir()
    assert mesh(home, "create", "m1", "--out", home / "foreign")[0] == 0
    with closed.start("a") as node:
        ready = node.event("ready")

        def signed(*words, by=closed.file):
            code, out, err = mesh(home, "admit", "--authority", by, "--id", ready["id"], *words)
            assert code == 0, err
            return out.strip()

        revoked = signed("--for", "1d")
        assert give(home, signed("--for", "1d"), mesh(home, "revoke", "--authority", closed.file, revoked)[1].strip())[0] == 0
        foreign = home / "foreign" / "m1.authority"
        record = mesh(home, "revoke", "--authority", foreign, "--id", ready["id"])[1].strip()
        for word, wanted, text in [(other, 3, "is for node"), (signed("--for", "1d", "--types", "gateway"), 3, "type 'broker'"),
                                   (signed("--for", "1d", "--use", "visitor"), 3, "is a visitor's"),
                                   (revoked, 2, "is revoked"), (signed("--for", "1d", by=foreign), 1, "is of authority"),
                                   (record, 5, "is not trusted here"), (revoked[:99], 2, "admission ticket"),
                                   (home / "nothing", 4, "does not exist"), (closed.file, 2, "authority's secret")]:
            code, out, err = give(home, word)
            assert code == wanted and out == "" and text in err and err.count("\n") == 1, (word, code, out, err)
        assert give(home, revoked, "--to", "m9")[0] == 4
    with cli.Program(home, "node", "--mesh", "m1", "--type", "broker", "--bind", "127.0.0.1:0", "--data-dir", home / "o") as node:
        code, text, err = mesh(home, "admit", "--authority", closed.file, "--id", node.event("ready")["id"], "--for", "1d")
        assert code == 0, err
        code, _, err = give(home, text.strip())
        assert code == 2 and "its mesh is open; add --close" in err, (code, err)
        assert give(home, text.strip(), "--close")[0] == 0
        assert node.end(signal.SIGTERM) == 0
    # It stays closed, although its settings do not say so.
    with cli.Program(home, "node", "--mesh", "m1", "--type", "broker", "--bind", "127.0.0.1:0", "--data-dir", home / "o") as node:
        node.event("ready")
        assert mesh(home, "trust", "ab" * 32)[0] == 0, "an open mesh would refuse it"


def a_mesh_changes_its_authority_and_nobody_is_put_out(home):
    closed = Closed(home)
    names = "abc"
    with contextlib.ExitStack() as stack:
        nodes = {"a": stack.enter_context(closed.start("a"))}
        seed = nodes["a"].event("ready")
        ids = {"a": seed["id"]}
        for name in names[1:]:
            nodes[name] = stack.enter_context(closed.start(name, [seed["ticket"]]))
            ids[name] = nodes[name].event("ready")["id"]
        everybody = set(ids.values())
        cli.wait_until(lambda: all(closed.known(n) == everybody for n in names), 30, "all know each other")
        watchers = {name: stack.enter_context(cli.Program(home, "ls", "--watch", "--json", "--data-dir", home / name))
                    for name in names}
        (home / "new").mkdir()
        code, out, err = mesh(home, "create", "m1", "--out", home / "new")
        assert code == 0, err
        new, file = out.strip(), home / "new" / "m1.authority"
        for name in names:
            code, out, err = mesh(home, "trust", new, "--to", ids[name])
            assert code == 0 and f"trusts {closed.id} and {new}" in out, (code, out, err)
        for name in names:
            code, _, err = mesh(home, "admit", "--authority", file, "--to", ids[name], "--for", "52w")
            assert code == 0, err
            if name == "a":
                code, _, err = mesh(home, "distrust", closed.id, "--to", ids[name])
                assert code == 1 and "2 members still use its tickets and would be expelled: m1.broker." in err, (code, err)
        code, _, err = mesh(home, "distrust", new, "--to", ids["a"])
        assert code == 2 and "signed this node's own ticket" in err, (code, err)
        for name in names:
            cli.wait_until(lambda name=name: mesh(home, "distrust", closed.id, "--to", ids[name])[0] == 0, 20,
                           f"{name} sees that all have the new tickets")
        assert all(closed.known(n) == everybody for n in names)
        # With the settings of before it starts as what it was told to be.
        assert nodes["c"].end(signal.SIGTERM) == 0
        cli.wait_until(lambda: closed.known("a") == everybody - {ids["c"]}, 20, "it has left")
        again = stack.enter_context(closed.start("c", [seed["ticket"]]))
        again.event("ready")
        cli.wait_until(lambda: all(closed.known(n) == everybody for n in names), 30, "all know each other again")
        # The former authority admits nobody any more.
        late = stack.enter_context(closed.start("d", [seed["ticket"]]))
        late.event("ready")
        cli.wait_until(lambda: "refuses this node: not admitted" in late.errors(), 30, "the former authority's ticket is refused")
        assert closed.known("a") == everybody
        for name, watcher in watchers.items():
            watcher.proc.kill()
            seen = (watcher.buffer + watcher.proc.stdout.read()).decode()
            assert "expelled" not in seen and "died" not in seen and "stale" not in seen, (name, seen)


def settings_can_name_two_authorities(home):
    closed = Closed(home)
    (home / "new").mkdir()
    new = mesh(home, "create", "m1", "--out", home / "new")[1].strip()
    words = closed.words("a")
    with cli.Program(home, "node", *words, "--authority", new) as node:
        node.event("ready")
    code, _, err = cli.run(home, "node", *words, "--authority", new, "--authority", "ab" * 32)
    assert code == 2 and "--authority: more than 2" in err, (code, err)
    code, _, err = cli.run(home, "node", *words, "--authority", closed.id)
    assert code == 2 and "--authority: the same authority is given twice" in err, (code, err)


if __name__ == "__main__":
    os.umask(0o022)
    sys.exit(cli.main([a_revoked_node_is_out_whatever_tickets_it_has, what_was_signed_elsewhere_is_given_to_a_running_node,
                       what_does_not_hold_is_not_given, a_mesh_changes_its_authority_and_nobody_is_put_out,
                       settings_can_name_two_authorities]))
