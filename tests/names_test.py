#!/usr/bin/env python3
"""Host names, changes of rights, and who may call a handler, in a closed mesh of real processes."""

import signal
import subprocess
import sys

import cli_support as cli
import forward_support as forward
from join_support import LOOPBACK, Hosts, meet


def named(hosts, hub, name, kind="node", *words):
    return hosts.join(hub, kind, *words, grants=("--name", name))


def host_of(asker, member):
    return asker.members()[member.id]["host"]


def tunnel(client, name, backend):
    port = forward.free_address()
    client.say("forward", port, name)
    cli.wait_until(lambda: client.ask("services")["services"], 20, "the service is known")
    return port, *backend.pair(port)


def every_printed_name_is_accepted(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", "--name", "vps")
        nas, first, second = named(hosts, hub, "nas"), hosts.join(hub, "laptop"), hosts.join(hub, "laptop")
        meet(hub, nas, first, second)
        names = [host_of(nas, host) for host in (hub, nas, first, second)]
        assert names[:2] == ["vps", "nas"] and names[3] == f"{names[2]}-{second.id[:6]}", names
        for name in ("nas", "home.nas", nas.name, nas.name.removeprefix("home."), nas.id):
            assert first.say("request", name, "hello") == "hello", name
            first.say("debug", "ping", "--count", "1", name)
        assert first.say("request", "node", "hello") == "hello"
        for command in ("ls", "members"):
            assert "nas" in first.say(command).split(), command
        code, _, err = first.run("request", "nsa", "hello", "--timeout", "1s")
        assert code != 0 and "did you mean" in err and "nas" in err, err
        code, _, err = nas.run("expose", "pg", "5432", "--allow", "vsp")
        assert code == 0 and "warning" in err and "vps" in err, err
        code, _, err = hub.run("invite", "--name", "nas")
        assert code == 2 and nas.name in err, err
        assert hub.say("remove", names[3]) == f"removed {second.name} ({names[3]}), id {second.id}"


def a_rule_stays_with_its_node(home):
    with Hosts(home) as hosts:
        hub, backend = hosts.init(), forward.Backend()
        anna = named(hosts, hub, "anna")
        hub.say("expose", "pg", backend.address, "--allow", "anna")
        _, client, server = tunnel(anna, "home.hub/pg", backend)
        hub.say("set", "anna", "--name", "anna-old")
        cli.wait_until(lambda: anna.ask("status")["host"] == "anna-old", 10, "it has its new name")
        assert forward.carries(client, server), "a new name resets nothing"
        other = named(hosts, hub, "anna")
        hub.program.end()
        meet(hub.start("node"), anna, other)
        cli.wait_until(lambda: anna.run("why", "home.hub/pg")[0] == 0, 20, "the node that was meant is let in")
        cli.wait_until(lambda: "not allowed" in "".join(other.run("why", "home.hub/pg")[1:]), 20, "the other is not")


def a_change_of_type_ends_what_is_open(home):
    with Hosts(home) as hosts:
        hub, backend = hosts.init(), forward.Backend()
        nas, laptop = named(hosts, hub, "nas"), named(hosts, hub, "bob", "admin")
        meet(nas, laptop)
        nas.say("expose", "pg", backend.address, "--allow", "home.admin")
        port, client, _server = tunnel(laptop, "nas/pg", backend)
        hub.say("set", "bob", "--type", "guest")
        assert forward.is_reset(client)
        cli.wait_until(lambda: laptop.run("request", "nas", "hello")[0] == 0, 20, "it is still a member")
        assert forward.is_reset(port)
        cli.wait_until(lambda: laptop.ask("status")["name"].startswith("home.guest."), 10, "its name has the new type")
        laptop.program.end()
        hub.say("set", "bob", "--type", "admin")
        meet(laptop.start("node"), hub, nas)
        cli.wait_until(lambda: laptop.run("why", "nas/pg")[0] == 0, 20, "a member that was away gets its rights")


def topics_can_be_taken_away_and_given(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        camera = named(hosts, hub, "camera")
        hub.say("set", "camera", "--publish", "video/**")
        cli.wait_until(lambda: camera.run("pub", "doors/open", "x")[0] == 5, 10, "it may not publish there")
        camera.say("pub", "video/1", "frame")
        assert hub.say("sub", "video/**", "--from", "start", "--count", "1") == "frame"


def a_new_token_is_used_or_refused(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        laptop, withdrawn = hosts.join(hub, "guest"), hub.ask("invite", "--type", "admin")
        hub.say("invites", "--withdraw", withdrawn["id"])
        laptop.program.end()
        assert laptop.run("join", withdrawn["token"])[0] == 14
        before = laptop.id
        meet(hub, laptop.start("join", hub.say("invite", "--type", "admin")))
        assert laptop.id == before and laptop.name.startswith("home.admin."), laptop.name


def one_name_from_two_issuers_leads_to_nobody(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        second = hosts.join(hub, "hub", grants=("--hub", "--name", "second", "--authority", hub.data_dir / "home.authority"))
        second.program.end()
        one = named(hosts, hub, "nas")
        for host in (hub, one):
            host.program.proc.send_signal(signal.SIGSTOP)
        other = named(hosts, second.start("node"), "nas")
        for host in (hub, one):
            host.program.proc.send_signal(signal.SIGCONT)
        meet(hub, second, one, other, seconds=60)
        cli.wait_until(lambda: all("duplicate_name" in host.issues() for host in (one, other)), 20, "both are told")
        code, _, err = hub.run("request", "nas", "hello")
        assert code != 0 and one.name in err and other.name in err, err
        hub.say("set", other.name, "--name", "nas2")
        cli.wait_until(lambda: not any("duplicate_name" in host.issues() for host in (one, other)), 20, "that is mended")
        assert hub.say("request", "nas", "hello") == "hello"


def an_issuer_that_has_missed_a_demotion_does_not_undo_it(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        second = hosts.join(hub, "hub", grants=("--hub", "--name", "second", "--authority", hub.data_dir / "home.authority"))
        bob = named(hosts, hub, "bob", "admin")
        meet(second, bob)
        second.program.end()
        hub.say("set", "bob", "--type", "guest", "--no-topics")
        for host in (hub, bob):
            host.program.end()
        second.start("node").say("set", "bob", "--name", "robert", "--publish", "a/**")
        meet(hub.start("node"), second, bob.start("node"), seconds=60)
        cli.wait_until(lambda: all([host.members()[bob.id][key] for key in ("type", "host", "publish")] == ["guest", "robert", ["a/**"]]
                                   for host in (hub, second, bob)), 20, "both changes hold")


def a_joiner_gets_nothing_by_the_name_of_its_machine(home):
    if subprocess.run(["unshare", "--uts", "true"], check=False).returncode:
        raise cli.Skipped("it needs the right to name a machine")
    with Hosts(home) as hosts:
        hub = hosts.init()

        def guest(machine):
            return hosts.new().start("join", hub.say("invite", "--type", "guest"), *LOOPBACK,
                                     under=("unshare", "--uts", "sh", "-c", f'hostname {machine} && exec "$@"', "-"))
        nas, admin = guest("nas"), guest("admin")
        meet(hub, nas, admin)
        assert "warning" in hub.run("expose", "pg", "5432", "--allow", "home.admin")[2]
        assert hub.ask("expose")["exposed"][0]["allow"] == ["home.admin"]
        for old, new in (("nas", "stroage"), ("stroage", "storage")):
            hub.say("set", old, "--name", new)
        nas.say("expose", "web", "80", "--allow", "bob")
        impostor, bob = guest("nas"), guest("bob")
        assert host_of(hub, impostor).startswith("nas-")
        nas.program.end()
        meet(nas.start("join", hub.say("invite")), bob)
        cli.wait_until(lambda: "not allowed" in "".join(bob.run("why", "storage/web")[1:]), 20, "the later bob is not let in")


def a_handler_serves_only_whom_it_allows(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        anna, camera, worker = named(hosts, hub, "anna"), named(hosts, hub, "camera"), hosts.new()
        worker.start("serve", "--token", hub.say("invite", "--type", "worker"), *LOOPBACK, "--data-dir", worker.data_dir,
                     "--exec", "tr a-z A-Z", "--callers", "anna")
        meet(anna, camera, worker)
        assert anna.say("request", "worker", "hello") == "HELLO"
        code, _, err = camera.run("request", "worker", "hello")
        assert code != 0 and "not allowed" in err, (code, err)


def a_joiner_cannot_hide(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        for is_leaf in ("true", "false"):
            shy = hosts.new().start("join", hub.say("invite"), *LOOPBACK, "--ephemeral", env={"MESH_LEAF": is_leaf})
            cli.wait_until(lambda: hub.members()[shy.id]["state"] == "present", 20, "it has joined")
            assert hub.members()[shy.id]["is_leaf"] == (is_leaf == "true")
            shy.program.end()
            cli.wait_until(lambda: hub.members()[shy.id]["state"] == "away", 20, "it is still listed after it has left")


if __name__ == "__main__":
    sys.exit(cli.main([every_printed_name_is_accepted, a_rule_stays_with_its_node, a_change_of_type_ends_what_is_open,
                       topics_can_be_taken_away_and_given, a_new_token_is_used_or_refused, one_name_from_two_issuers_leads_to_nobody,
                       an_issuer_that_has_missed_a_demotion_does_not_undo_it, a_joiner_gets_nothing_by_the_name_of_its_machine,
                       a_handler_serves_only_whom_it_allows, a_joiner_cannot_hide]))
