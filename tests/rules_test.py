#!/usr/bin/env python3
"""Rules of forwarding over restarts: what is kept, what wins, what cannot start, and how a node stops."""

import signal
import subprocess
import sys

import cli_support as cli
import forward_support as forward
from join_support import Hosts, meet


def restart(host, *others):
    host.program.end(signal.SIGKILL)
    meet(host.start("node"), *others)


def exposed(host):
    return {row["service"]: row for row in host.ask("expose")["exposed"]}


def offered(host, count):
    cli.wait_until(lambda: len(host.ask("services")["services"]) == count, 20, f"{count} services are known")


def what_a_command_has_set_stays(home):
    with Hosts(home) as hosts:
        backend, port = forward.Backend(), forward.free_address()
        hub = hosts.init("home", "--expose", f"old={backend.address}", "--allow", "old=home")
        laptop = hosts.join(hub, "laptop")
        hub.say("expose", "pg", backend.address, "--allow", "home.laptop")
        hub.say("expose", "trial", backend.address, "--allow", "home", "--temporary")
        hub.say("expose", "old", "--remove")
        laptop.say("forward", port, "home.hub/pg")
        assert {name: row["origin"] for name, row in exposed(hub).items()} == {"pg": "saved", "trial": "temporary"}
        restart(hub, laptop)
        restart(laptop, hub)
        assert list(exposed(hub)) == ["pg"]
        offered(laptop, 1)
        assert forward.carries(*backend.pair(port))
        shown = hub.say("config")
        assert f"pg={backend.address}" in shown and "old=" not in shown, shown


def one_caller_can_be_added_and_taken_out(home):
    with Hosts(home) as hosts:
        hub, backend = hosts.init("home", "--name", "vps"), forward.Backend()
        anna, bob = (hosts.join(hub, "laptop", grants=("--name", name)) for name in ("anna", "bob"))
        hub.say("expose", "pg", backend.address, "--allow", "anna")
        hub.say("expose", "pg", "--allow", "bob")
        hub.say("expose", "pg", "--allow", "anna", "--remove")
        assert hub.run("expose", "pg", "--allow", "anna", "--remove")[0] == 4 and hub.run("expose", "web", "--allow", "anna")[0] == 4
        restart(hub, anna, bob)
        for host in (anna, bob):
            offered(host, 1)
        assert [host.run("why", "pg.vps.home.internal")[0] for host in (anna, bob)] == [5, 0]
        assert bob.ask("forward", forward.free_address(), "pg.vps.home.internal")["forwards"][0]["name"] == "vps/pg"


def the_later_change_wins(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", "--expose", "pg=5001", "--expose", "web=5002")
        for service in ("pg", "web"):
            hub.say("expose", service, "6000")
        settings = hub.data_dir / "settings.toml"
        settings.write_text(settings.read_text().replace("5002", "7002"))
        restart(hub)
        assert {name: row["backend"] for name, row in exposed(hub).items()} == {"pg": "127.0.0.1:6000", "web": "127.0.0.1:7002"}


def a_port_that_is_taken_is_named_and_tried_again(home):
    with Hosts(home) as hosts:
        backend, port = forward.Backend(), forward.free_address()
        hub = hosts.init("home", "--expose", f"pg={backend.address}", "--allow", "pg=home")
        laptop = hosts.join(hub, "laptop")
        laptop.say("forward", port, "home.hub/pg")
        laptop.program.end()
        squatter = forward.Backend(port)
        meet(hub, laptop.start("node"))
        assert port in laptop.issues()["rule_inactive"]
        squatter.socket.close()
        cli.wait_until(lambda: "rule_inactive" not in laptop.issues(), 10, "the port is open")
        assert forward.carries(*backend.pair(port))


def a_relay_whose_port_is_taken_is_tried_again(home):
    with Hosts(home) as hosts:
        squatter = forward.Backend()
        hub = hosts.new().start("init", "home", "--bind", squatter.address)
        assert "relay_not_served" in hub.issues()
        hosts.join(hub, "laptop")
        squatter.socket.close()
        cli.wait_until(lambda: "relay_not_served" not in hub.issues(), 10, "the relay is served")
        forward.connect(squatter.address).close()


def a_damaged_file_is_named_and_opens_nothing(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        hub.say("expose", "pg", "5432", "--allow", "home")
        (hub.data_dir / "forwarding").write_text("{")
        restart(hub)
        assert "forwarding_file" in hub.issues() and not exposed(hub)
        hub.say("expose", "pg", "5432", "--allow", "home")
        assert "forwarding_file" not in hub.issues()


def a_full_disk_fails_the_command(home):
    with Hosts(home) as hosts:
        hub = hosts.new()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m,mode=700", "none", hub.home], capture_output=True).returncode:
            raise cli.Skipped("it needs the right to mount")
        hosts.callback(subprocess.run, ["umount", "--lazy", hub.home], check=False)
        hub.start("init", "home", "--bind", "127.0.0.1:0").say("expose", "pg", "5432", "--allow", "home")
        subprocess.run(["dd", "if=/dev/zero", f"of={hub.home}/filler"], capture_output=True, check=False)
        port = forward.free_address()
        for words in (("expose", "web", "80"), ("expose", "pg", "--remove"), ("forward", port, "home.hub/pg")):
            code, _, err = hub.run(*words)
            assert code != 0 and "nothing was changed" in err, (words, code, err)
        forward.Backend(port).socket.close()
        (hub.home / "filler").unlink()
        assert list(exposed(hub)) == ["pg"]
        restart(hub)
        assert list(exposed(hub)) == ["pg"]


def a_node_that_stops_lets_connections_finish(home):
    with forward.Mesh(home) as mesh:
        backend, port = forward.Backend(), forward.free_address()
        db, app = mesh.tunnel(backend, port, "--drain", "10m")
        client, server = backend.pair(port)
        db.proc.send_signal(signal.SIGTERM)
        app.await_services(0)
        assert forward.carries(client, server) and db.proc.poll() is None
        client.close()
        server.close()
        assert db.proc.wait(forward.SECONDS) == 0


def but_only_for_a_bounded_time(home):
    with forward.Mesh(home) as mesh:
        backend, port = forward.Backend(), forward.free_address()
        db, _ = mesh.tunnel(backend, port, "--drain", "1s")
        client, _server = backend.pair(port)
        assert db.end() == 0 and forward.is_reset(client)


if __name__ == "__main__":
    sys.exit(cli.main([what_a_command_has_set_stays, one_caller_can_be_added_and_taken_out,
                       the_later_change_wins, a_port_that_is_taken_is_named_and_tried_again,
                       a_relay_whose_port_is_taken_is_tried_again, a_damaged_file_is_named_and_opens_nothing, a_full_disk_fails_the_command,
                       a_node_that_stops_lets_connections_finish, but_only_for_a_bounded_time]))
