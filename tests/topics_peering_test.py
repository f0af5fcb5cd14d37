#!/usr/bin/env python3
"""Two closed meshes that share one tenant: what the exit code of an export means, and what ends when the peering is narrowed."""

import json
import signal
import sys

import cli_support as cli
from forward_support import Backend, carries, free_address, is_reset
from join_support import LOOPBACK, Hosts, join_leaf, meet, publish_after_changes


def export(host, pattern):
    return host.run("sub", pattern, "--from", "start", "--until-caught-up")


def await_export(host, pattern, code, text):
    def is_so():
        got, out, err = export(host, pattern)
        return got == code and text in out + err
    cli.wait_until(is_so, 90, f"an export of {pattern} ends with {code} and '{text}'", look_ms=300)


def peered(hosts, *grants, keeper="city", words=()):
    farm, city = (hosts.init(mesh, "--type", "gateway", *words, *["--no-keep"] * (mesh != keeper)) for mesh in ("farm", "city"))
    farm.say("peer", city.say("peers", "--card"), "--visit", "*", "--subscribe", "acme/**", *grants)
    city.say("peer", farm.say("peers", "--card"), "--visit", "*", "--publish", "acme/**")
    return farm, city


def what_is_away_in_the_other_mesh_counts_only_for_the_shared_tenant(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts)
        await_export(city, "acme/**", 0, "")
        keeper = hosts.join(farm, "keeper", "--keep", "**")
        keeper.say("pub", "acme/a", "theirs")
        city.say("pub", "own/a", "ours")
        await_export(city, "**", 0, "theirs")
        assert export(city, "own/**")[:2] == (0, "ours\n")
        assert keeper.program.end() == 0
        assert export(city, "acme/**")[0] == 3
        await_export(city, "acme/**", 3, "this keeper is away")
        assert (farm.program.end(), city.program.end()) == (0, 0)
        city.start("node")
        await_export(city, "acme/**", 3, "peered mesh farm")
        assert export(city, "own/**")[:2] == (0, "ours\n")


def a_hub_keeps_the_tenant_that_it_is_granted(home):
    with Hosts(home) as hosts:
        farm, _ = peered(hosts, "--keep", "acme/**")
        farm.say("pub", "acme/a", "copied", "--copies", "1", "--timeout", "60s")


def copies_in_a_mesh_that_only_keeps_are_read_back(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts, "--keep", "acme/**")
        farm.say("pub", "acme/a", "copied", "--copies", "1", "--timeout", "60s")
        assert export(farm, "acme/**")[:2] == (0, "copied\n"), "city need not let it read"
        farm.say("purge", "acme")
        city.say("peer", farm.say("peers", "--card"), "--visit", "*", "--publish", "acme/**", "--subscribe", "acme/**")
        await_export(farm, "acme/**", 0, "copied")
        assert export(farm, "acme/**")[:2] == (0, "copied\n")


def a_keeper_follows_the_grants_of_a_publisher_in_the_other_mesh(home):
    with Hosts(home) as hosts:
        farm, _ = peered(hosts, "--keep", "acme/**")
        pump = hosts.join(farm, "pump", grants=("--publish", "acme/a"))
        publish_after_changes(farm, pump, ["acme/a", "acme/b", None, "acme/c"])


def a_narrowed_member_stops_reading_from_the_other_mesh(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts, keeper="farm")
        app = hosts.join(city, "app", grants=("--subscribe", "acme/**"))
        farm.say("pub", "acme/a", "one")
        await_export(app, "acme/**", 0, "one")
        with cli.Program(app.home, "sub", "acme/**", "--from", "start") as reader, \
                cli.Program(app.home, "sub", "acme/**", "--group", "g") as member:
            assert reader.line(30) == member.line(30) == "one"
            city.say("set", app.name, "--subscribe", "acme/public")
            assert member.proc.wait(30 * cli.SLOW) == 5, member.errors()
            cli.wait_until(lambda: "--subscribe that covers" in reader.errors(), 30, "the reader is refused")
            farm.say("pub", "acme/a", "two")
            city.say("set", app.name, "--subscribe", "acme/**")
            assert reader.line(60) == "two"


def the_readers_of_a_removed_node_end(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts, keeper="farm")
        app = hosts.join(city, "app")
        farm.say("pub", "acme/a", "one")
        await_export(app, "acme/**", 0, "one")
        with cli.Program(app.home, "sub", "acme/**", "--from", "start") as reader, \
                cli.Program(app.home, "sub", "acme/**", "--group", "g") as member:
            assert reader.line(30) == member.line(30) == "one"
            city.say("remove", app.name)
            for program in reader, member:
                assert program.proc.wait(30 * cli.SLOW) == 5 and "expelled" in program.errors(), program.errors()


def a_peer_has_groups_of_its_own_and_loses_them_with_its_grant(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts, keeper="farm")
        drain = "sub", "acme/**", "--group", "books", "--until-caught-up"
        farm.say(*drain)
        farm.say("pub", "acme/a", "one")
        await_export(city, "acme/**", 0, "one")
        with cli.Program(city.home, *drain[:-1]) as member, cli.Program(city.home, "sub", "acme/**", "--from", "start") as reader:
            assert member.line(30) == reader.line(30) == "one"
            assert farm.say(*drain) == "one"
            assert [row["name"] for row in farm.ask("groups")["groups"]] == ["books", "city--books"]
            assert [row["members"] != [] for row in city.ask("groups")["groups"]] == [True]
            farm.say("peer", city.say("peers", "--card"), "--visit", "*")
            assert member.proc.wait(30 * cli.SLOW) == 5, member.errors()
            cli.wait_until(lambda: "has no --subscribe" in reader.errors(), 30, "the reader is refused")


def a_group_takes_only_what_the_peering_lets_in(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts, keeper="farm")
        farm.say("pub", "acme/a", "one")
        await_export(city, "acme/**", 0, "one")
        with cli.Program(city.home, "sub", "acme/**", "--group", "wide") as member:
            assert member.line(30) == "one"
            city.say("peer", farm.say("peers", "--card"), "--visit", "*", "--publish", "acme/a")
            farm.say("pub", "acme/b", "unwanted")
            assert member.proc.wait(60 * cli.SLOW) == 5 and "has no --publish" in member.errors(), member.errors()
        code, out, err = city.run("sub", "acme/**", "--group", "wide", "--until-caught-up")
        assert (code, out) == (5, "") and "has no --publish" in err, (code, out, err)
        assert city.say("sub", "acme/a", "--group", "narrow", "--count", "1") == "one"


def a_peer_reaches_neither_a_third_mesh_nor_its_groups(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts)
        guests = [hosts.init(mesh, "--type", "gateway", "--no-keep") for mesh in ("b", "b--x")]
        for guest in guests:
            city.say("peer", guest.say("peers", "--card"), "--visit", "*", "--subscribe", "**")
            guest.say("peer", city.say("peers", "--card"), "--visit", "*", "--publish", "**")
        farm.say("pub", "acme/a", "secret", "--copies", "0")
        city.say("pub", "acme/b", "shared")
        await_export(city, "acme/**", 0, "secret")
        drain = "sub", "acme/**", "--until-caught-up", "--group"
        for guest in guests:
            await_export(guest, "acme/**", 0, "shared")
        assert guests[1].run(*drain, "pay")[1].split() == ["shared"]
        assert guests[0].ask("groups")["groups"] == [] and guests[0].run(*drain, "x--pay")[0] == 2
        for tenant in range(17):
            code, _, err = guests[0].run("sub", f"t{tenant}/a", "--until-caught-up", "--group", "same")
            assert ("at most 16" in err) == (tenant == 16), (tenant, code, err)


def a_narrowed_peering_ends_a_forwarded_connection(home):
    backend, port = Backend(), free_address()
    with Hosts(home) as hosts:
        farm, city = peered(hosts)
        db = hosts.join(farm, "db", "--expose", f"pg={backend.address}", "--allow", "pg=city.app")
        app = hosts.join(city, "app", "--forward", f"{port}=farm.db/pg")
        cli.wait_until(lambda: app.run("request", db.name, "hello")[0] == 0, 60, "the other mesh is reached")
        client, server = backend.pair(port)
        assert carries(client, server)
        farm.say("peer", city.say("peers", "--card"), "--visit", "other")
        assert is_reset(server) and is_reset(client)


def a_leaf_and_a_program_stay_connected_to_the_other_mesh_across_renewals(home):
    """A node with a derived ticket stands in for the program, and the test renews that as the library would."""
    backend, port, other_port = Backend(), free_address(), free_address()
    with Hosts(home) as hosts:
        farm, city = peered(hosts, words=("--ticket-life", f"{8 * cli.SLOW}s"))
        db = hosts.join(farm, "db", "--expose", f"pg={backend.address}", "--allow", "pg=city.app", "--allow", "pg=city.sensor")
        app, program = hosts.join(city, "app"), hosts.new()
        leaf = join_leaf(hosts, city, words=("--forward", f"{other_port}=farm.db/pg"))
        words = "node", "--mesh", "city", "--type", "program", "--data-dir", program.data_dir, *LOOPBACK
        program.start(*words).program.end()
        (program.data_dir / "network").unlink(missing_ok=True)
        admit = "call", "admit_program", f"id={program.id}"
        first = json.loads(app.say(*admit))
        (home / "ticket").write_text(first["ticket"])
        program.start(*words, "--leaf", "--ticket", home / "ticket", "--authority", first["authority"], "--seed", first["seed"],
                      "--forward", f"{port}=farm.db/pg")
        tickets = [first["ticket"]]

        def renewals():
            if (ticket := json.loads(app.say(*admit))["ticket"]) != tickets[-1]:
                tickets.append(ticket)
                program.say("call", "admit", f"ticket={ticket}")
            return len(tickets)

        for host in leaf, program:
            cli.wait_until(lambda: renewals() and host.run("request", db.name, "hello")[0] == 0, 60, "the other mesh is reached")
        pairs, before = [backend.pair(port), backend.pair(other_port)], len(tickets)
        cli.wait_until(lambda: renewals() > before + 4, 60, "the tickets that they began with have expired", look_ms=200)
        assert all(carries(*pair) for pair in pairs)

        # The program shows its new ticket before the other mesh has the record of the change.
        farm.program.proc.send_signal(signal.SIGSTOP)
        try:
            city.say("set", app.name, "--type", "guest")
            cli.wait_until(lambda: ".guest." in app.ask("status")["name"], 20, "its node has the new type")
            renewals()
        finally:
            farm.program.proc.send_signal(signal.SIGCONT)

        def is_cut_off():
            try:
                return renewals() and not carries(*pairs[0])
            except ConnectionError:
                return True

        cli.wait_until(is_cut_off, 20, "the program is cut off", look_ms=200)


def a_connection_to_a_removed_node_of_the_other_mesh_is_reset(home):
    backend, port = Backend(), free_address()
    with Hosts(home) as hosts:
        farm, city = peered(hosts)
        db = hosts.join(farm, "db", "--expose", f"pg={backend.address}", "--allow", "pg=city.app")
        app = hosts.join(city, "app", "--forward", f"{port}=farm.db/pg")
        cli.wait_until(lambda: app.run("request", db.name, "hello")[0] == 0, 60, "the other mesh is reached")
        client, server = backend.pair(port)
        farm.say("set", db.name, "--name", "renamed")
        assert carries(client, server)
        farm.say("remove", db.name)
        assert is_reset(client) and is_reset(port), "also if the client connects again at once"


def removals_are_known_again_after_a_new_peering(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts)
        app, other = hosts.join(city, "app"), hosts.join(city, "other")

        def removals():
            return len(json.loads(farm.say("call", "members", "signed=true"))["records"]) - 1

        city.say("remove", app.name)
        cli.wait_until(lambda: removals() == 1, 60, "the other mesh has the removal")
        farm.say("peer", "city", "--end")
        assert removals() == 0
        farm.say("peer", city.say("peers", "--card"), "--visit", "*")
        cli.wait_until(lambda: removals() == 1, 60, "it has the removal again")
        city.say("peer", "farm", "--end")
        city.say("remove", other.name)
        cli.wait_until(lambda: removals() == 2, 60, "it is told of removals while it admits the nodes of that mesh")


def a_change_of_the_authority_ends_no_peering_unasked(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts)
        old = farm.ask("members")["authority"]
        (home / "new").mkdir()
        new = cli.run(home, "mesh", "create", "farm", "--out", home / "new")[1].strip()
        farm.say("call", "trust", f"authority={new}")
        farm.say("mesh", "delegate", "--authority", home / "new" / "farm.authority")
        cli.wait_until(lambda: farm.ask("members")["authority"] == new, 30, "the issuer has a ticket of the new authority")
        code, _, err = farm.run("call", "distrust", f"authority={old}")
        assert code == 1 and "the peering with city" in err, (code, err)
        farm.say("peer", city.say("peers", "--card"), "--visit", "*")
        farm.say("call", "distrust", f"authority={old}")
        city.say("peer", farm.say("peers", "--card"), "--visit", "*")
        cli.wait_until(lambda: city.run("request", farm.name, "hello")[0] == 0, 60, "the other mesh still visits")


def a_listing_of_groups_names_a_mesh_that_is_not_heard(home):
    with Hosts(home) as hosts:
        farm, city = peered(hosts, keeper="farm")
        cli.wait_until(lambda: city.run("groups", "acme/**")[0] == 0, 60, "the listing is complete")
        assert farm.program.end() == 0 and city.program.end() == 0
        city.start("node")
        code, _, err = city.run("groups", "acme/**")
        assert code == 3 and "the peered mesh farm" in err, (code, err)


def a_connection_to_a_node_that_an_issuers_removal_spares_stays(home):
    backend, ports, authority = Backend(), (free_address(), free_address()), home / "farm.authority"
    with Hosts(home) as hosts:
        farm, city = hosts.init("farm", "--type", "gateway", "--authority-file", authority), hosts.init("city", "--type", "gateway")
        farm.say("peer", city.say("peers", "--card"), "--visit", "*")
        city.say("peer", farm.say("peers", "--card"), "--visit", "*")
        serving = "--expose", f"pg={backend.address}", "--allow", "pg=city.app"
        issuer = hosts.join(farm, "desk", *serving)
        issuer.say("mesh", "delegate", "--authority", authority)
        db = hosts.join(issuer, "db", *serving)
        meet(farm, db)
        app = hosts.join(city, "app", "--forward", f"{ports[0]}=farm.db/pg", "--forward", f"{ports[1]}=farm.desk/pg")
        cli.wait_until(lambda: all(app.run("request", one.name, "hello")[0] == 0 for one in (db, issuer)), 60, "both are reached")
        spared, removed = (backend.pair(port) for port in ports)

        def records():
            return len(json.loads(app.say("call", "members", "signed=true"))["records"])

        before = records()
        farm.say("set", db.name, "--name", "renamed")
        cli.wait_until(lambda: records() > before, 30, "the other mesh has the new ticket")
        code, _, errors = farm.run("remove", issuer.name, "--authority", authority, "--since", "1h", "--keep", farm.name, "--keep", db.name)
        assert code == 0 and "has never seen are not listed" in errors, errors
        assert is_reset(removed[0]) and carries(*spared)


if __name__ == "__main__":
    sys.exit(cli.main([what_is_away_in_the_other_mesh_counts_only_for_the_shared_tenant,
                       a_hub_keeps_the_tenant_that_it_is_granted, copies_in_a_mesh_that_only_keeps_are_read_back,
                       a_keeper_follows_the_grants_of_a_publisher_in_the_other_mesh, a_narrowed_member_stops_reading_from_the_other_mesh,
                       a_peer_has_groups_of_its_own_and_loses_them_with_its_grant, a_group_takes_only_what_the_peering_lets_in,
                       a_peer_reaches_neither_a_third_mesh_nor_its_groups, a_narrowed_peering_ends_a_forwarded_connection,
                       a_leaf_and_a_program_stay_connected_to_the_other_mesh_across_renewals, the_readers_of_a_removed_node_end,
                       a_connection_to_a_removed_node_of_the_other_mesh_is_reset, a_connection_to_a_node_that_an_issuers_removal_spares_stays,
                       removals_are_known_again_after_a_new_peering, a_change_of_the_authority_ends_no_peering_unasked,
                       a_listing_of_groups_names_a_mesh_that_is_not_heard]))
