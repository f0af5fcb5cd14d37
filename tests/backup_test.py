#!/usr/bin/env python3
"""A hub that is lost: its backup, what it learns after a restore, and a second hub. tests/packaged.py moves it by its DNS name."""

import shutil
import signal
import sys

import cli_support as cli
import forward_support as forward
from join_support import LOOPBACK, Hosts, meet


def destroy(host):
    host.program.end(signal.SIGKILL)
    shutil.rmtree(host.data_dir)


def a_restored_hub_learns_what_it_has_missed(home):
    with Hosts(home) as hosts:
        hub, backend = hosts.new().start("init", "home", "--bind", forward.free_address()), forward.Backend()
        nas, stolen, desk = (hosts.join(hub, kind) for kind in ("nas", "laptop", "desk"))
        hub.say("expose", "pg", backend.address, "--allow", "home")
        used = hub.say("invite")
        hub.say("backup", home / "backup")
        assert (home / "backup").stat().st_size < 20_000 and (home / "backup").stat().st_mode & 0o77 == 0
        late = hosts.new().start("join", used, "--bind", "127.0.0.1:0")
        stolen.program.end()
        hub.say("remove", "home.laptop")
        cli.wait_until(lambda: all(host.members()[stolen.id]["state"] == "removed" for host in (nas, desk) if stolen.id in host.members()), 10, "all know")
        destroy(hub)
        for host in (nas, desk, late):
            host.program.end()

        spare = hosts.new().start("restore", home / "backup")
        assert spare.id == hub.id and "catching_up" in spare.issues()
        meet(spare, stolen.start("node"))
        cli.wait_until(lambda: "not allowed yet" in "".join(stolen.run("why", "home.hub/pg")[1:]), 20, "the thief comes first, and gets nothing")
        code, _, err = stolen.run("request", "home.hub", "hello")
        assert code != 0 and "not allowed yet" in err, "nor from a service that is open to all members"
        assert "does not work until" in spare.run("invite")[2]
        meet(spare, *(host.start("node") for host in (nas, desk, late)))
        cli.wait_until(lambda: spare.members()[stolen.id]["state"] == "removed", 20, "it has learned of the removal")
        assert "catching_up" in spare.issues()
        spare.say("call", "finish_restore")
        assert "catching_up" not in spare.issues()
        assert {spare.members()[host.id]["state"] for host in (nas, desk, late)} == {"present"}
        assert nas.run("why", "home.hub/pg")[0] == 0 and nas.say("request", "home.hub", "hello") == "hello"
        assert hosts.new().run("join", used, "--bind", "127.0.0.1:0")[0] == 5, "a token is not used twice"
        hosts.join(spare, "phone")


def a_backup_takes_the_copy_of_a_damaged_file(home):
    with Hosts(home) as hosts:
        hub = hosts.new().start("init", "home", "--bind", forward.free_address())
        stolen = hosts.join(hub, "laptop")
        stolen.program.end()
        assert "no entry" not in hub.run("remove", "home.laptop")[2]
        assert "no entry for that id" in hub.run("remove", hosts.new().start("init", "other", "--bind", "127.0.0.1:0").id)[2]
        hub.program.end()
        (hub.data_dir / "records").write_bytes(b"cut")
        (hub.data_dir / "members").unlink()
        hub.say("backup", home / "backup")
        assert hosts.new().start("restore", home / "backup").members()[stolen.id]["state"] == "removed"


def a_restored_group_knows_what_it_has_missed(home):
    with Hosts(home) as hosts:
        hub = hosts.new().start("init", "home", "--bind", forward.free_address())
        sensor, drain = hosts.join(hub, "sensor"), ("sub", "a/**", "--group", "g", "--until-caught-up")
        sensor.say("pub", "a/b", "handled", "--copies", "1")
        assert hub.say(*drain) == "handled"
        hub.program.end()
        hub.say("backup", home / "backup")
        shutil.rmtree(hub.data_dir)
        sensor.say("pub", "a/b", "lost", "--copies", "0")
        sensor.say("purge", "a")
        sensor.say("pub", "a/b", "kept", "--copies", "0")
        spare = hosts.new().start("restore", home / "backup")
        meet(spare, sensor)
        spare.say("call", "finish_restore")
        _, out, err = spare.run(*drain)
        assert out.split() == ["kept"] and "gap" in err and "from a backup" in err, (out, err)
        assert spare.run(*drain) == (0, "", ""), "that is said once"


def a_bad_restore_changes_nothing(home):
    with Hosts(home) as hosts:
        hub, spare = hosts.init(), hosts.new()
        laptop = hosts.join(hub, "laptop")
        hub.say("backup", home / "backup")
        whole = (home / "backup").read_bytes()
        for damaged in (whole[:-1], whole[:200] + bytes([whole[200] ^ 1]) + whole[201:], b"", b"hello"):
            code, _, err = spare.run("restore", "-", stdin=damaged)
            assert code == 2 and "backup" in err, (code, err)
        code, _, err = spare.run("restore", home / "backup")
        assert code == 1 and "still answers" in err, (code, err)
        assert not spare.files()
        laptop.program.end()
        before = laptop.files()
        assert laptop.run("restore", home / "backup")[0] == 1 and laptop.files() == before


def a_backup_has_the_authority_and_replaces_only_a_backup(home):
    with Hosts(home) as hosts:
        hub, file = hosts.init("aux"), home / "für später"  # Windows reserves this name of a mesh.
        for _ in range(2):
            code, _, err = hub.run("backup", file)
            assert code == 0 and "and the mesh's authority" in err and str(file) in err, (code, err)
        key = (hub.data_dir / "key").read_bytes()
        code, _, err = hub.run("backup", hub.data_dir / "key")
        assert code == 2 and "is no backup" in err and (hub.data_dir / "key").read_bytes() == key, (code, err)
        assert "\\xc2\\x9b\\xe2\\x80\\xae" in hub.run("backup", home / "\x9b\u202e")[2]


def members_of_a_removed_hub_can_be_changed(home):
    with Hosts(home) as hosts:
        hub, authority = hosts.init("home", "--name", "first", "--authority-file", home / "authority"), ("--authority", home / "authority")
        nas, second = hosts.join(hub, "node", grants=("--name", "nas")), hosts.join(hub, "hub", grants=("--hub", *authority))
        meet(nas, second)
        destroy(hub)
        second.say("remove", "first", *authority, "--since", "now")
        first_seen = second.members()[nas.id]["first_seen_unix_s"]
        second.say("set", "nas", "--name", "attic")
        assert second.members()[nas.id]["first_seen_unix_s"] == first_seen
        second.say("set", "attic", "--type", "db")
        cli.wait_until(lambda: nas.ask("status")["type"] == "db", 30, "it is changed")
        cli.wait_until(lambda: second.run("request", "attic", "hello")[0] == 0, 30, "it is there")


def a_hub_that_has_only_its_key_left_is_a_member(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", "--authority-file", home / "authority")
        second = hosts.join(hub, "hub", grants=("--hub", "--authority", home / "authority"))
        key = (second.data_dir / "key").read_bytes()
        destroy(second)
        second.data_dir.mkdir(mode=0o700)
        (second.data_dir / "key").touch(mode=0o600)
        (second.data_dir / "key").write_bytes(key)
        second.start("join", hub.say("invite", "--type", "hub", "--name", "spare"), *LOOPBACK)
        cli.wait_until(lambda: "member; was an issuer" in hub.say("members"), 30, "its role is told")
        assert hub.run("request", "spare", "hello")[0] == 0, "it has the name of its new ticket"


def the_authority_alone_makes_a_new_hub(home):
    """The steps of docs/guides/backup.md for a mesh that has lost its only hub, and has no backup."""
    with Hosts(home) as hosts:
        authority = "--authority", home / "authority"
        hub = hosts.init("home", "--authority-file", authority[1])
        nas, stolen = hosts.join(hub, "nas"), hosts.join(hub, "laptop")
        stolen.program.end()
        hub.say("remove", "home.laptop")
        cli.wait_until(lambda: nas.members().get(stolen.id, {}).get("state") == "removed", 10, "it knows")
        destroy(hub)
        nas.program.end()
        spare, secret = hosts.new(), (home / "authority").read_bytes()
        assert "use --recover" in spare.run("init", "home", "--authority-file", authority[1])[2]
        assert "of mesh 'home'" in spare.run("init", "work", "--recover", authority[1])[2]
        assert spare.run("init", "home", "--recover", authority[1], "--bind", "192.0.2.1:1")[0] != 0
        assert (home / "authority").read_bytes() == secret
        spare.start("init", "home", "--recover", authority[1], *LOOPBACK)
        assert "catching_up" in spare.issues()
        spare.program.end()
        spare.start("node")
        seed = "--seed", spare.ask("status")["ticket"]
        meet(spare, nas.start("node", *seed))
        spare.say("call", "finish_restore")
        spare.say("remove", hub.id, *authority, "--since", "now")
        meet(spare, nas, hosts.join(spare, "desk"))
        nas.say("pub", "a/b", "kept", "--copies", "1")
        stolen.start("node", *seed)
        cli.wait_until(lambda: "expelled" in stolen.issues(), 30, "it stays out")


def a_hub_says_that_its_file_of_peers_is_gone(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home")
        hub.program.end()
        (hub.data_dir / "network").unlink()
        hub.start("node")
        assert "network': is missing" in hub.run("health")[1]


def either_hub_may_vanish(home):
    for vanishes in (0, 1):
        (home / str(vanishes)).mkdir()
        with Hosts(home / str(vanishes)) as hosts:
            hubs = [hosts.init("home", "--ticket-life", f"{8 * cli.SLOW}s")]
            sensor = hosts.join(hubs[0], "sensor")
            hubs.append(hosts.join(hubs[0], "hub", grants=("--hub", "--authority", hubs[0].data_dir / "home.authority")))
            meet(sensor, *hubs)
            sensor.say("pub", "barn", "21.5", "--copies", "2", "--timeout", "20s")
            sensor.program.end()
            destroy(hubs.pop(vanishes))
            (hub,) = hubs
            assert hub.run("sub", "barn", "--from", "start", "--count", "1")[1] == "21.5\n"
            laptop = hosts.join(hub, "laptop")
            meet(hub, laptop, sensor.start("node"), seconds=40)
            expiry = hub.members()[sensor.id]["expires_unix_s"]
            cli.wait_until(lambda: hub.members()[sensor.id]["expires_unix_s"] > expiry, 20, "it renews tickets")


if __name__ == "__main__":
    sys.exit(cli.main([a_restored_hub_learns_what_it_has_missed, a_restored_group_knows_what_it_has_missed,
                       a_backup_takes_the_copy_of_a_damaged_file, a_bad_restore_changes_nothing, members_of_a_removed_hub_can_be_changed,
                       a_backup_has_the_authority_and_replaces_only_a_backup, a_hub_that_has_only_its_key_left_is_a_member,
                       the_authority_alone_makes_a_new_hub, a_hub_says_that_its_file_of_peers_is_gone, either_hub_may_vanish]))
