#!/usr/bin/env python3
"""A closed mesh with issuers over time, on real processes: renewal, removal, a stolen issuer, and a peered mesh."""

import json
import re
import signal
import sys
import time

import cli_support as cli
import forward_support as forward
from join_support import LOOPBACK, Hosts, join_leaf, leaves_of, meet

SHORT = "--ticket-life", f"{8 * cli.SLOW}s"


def expiry(host):
    return host.members()[host.id]["expires_unix_s"]


def outlive_tickets(*hosts, witness=None):
    end = max((witness or host).members()[host.id]["expires_unix_s"] for host in hosts)
    cli.wait_until(lambda: time.time() > end + 2, 20, "their tickets have ended", look_ms=200)


def tunnel(client, name, backend):
    """An open connection through a forwarded port: both of its ends."""
    port = forward.free_address()
    client.say("forward", port, name)
    return backend.pair(port)


def no_connection_notices_a_renewal(home):
    with Hosts(home) as hosts:
        hub, office = (hosts.init(mesh, "--type", "gateway", *SHORT) for mesh in ("home", "office"))
        backend = forward.Backend()
        db = hosts.join(hub, "db", "--expose", f"pg={backend.address}", "--allow", "pg=home.laptop", "--allow", "pg=office.app")
        laptop, app = hosts.join(hub, "laptop"), hosts.join(office, "app")
        hub.say("peer", office.say("peers", "--card"), "--visit", "app", "--subscribe", "shared/**")
        office.say("peer", hub.say("peers", "--card"), "--publish", "shared/**")
        meet(db, laptop)
        cli.wait_until(lambda: app.run("request", "home.db", "hello")[0] == 0, 30, "the app may visit")
        code, _, err = laptop.run("request", "office.app", "hello")
        assert code == 5, (code, err)
        ends = [tunnel(client, "home.db/pg", backend) for client in (laptop, app)]
        db.say("pub", "private/x", "secret")
        with cli.Program(app.home, "sub", "shared/**", "--from", "start") as subscriber:
            for word in ("before", "after"):
                db.say("pub", "shared/x", word)
                assert subscriber.line(30) == word
                for client, server in ends:
                    assert forward.carries(client, server)
                if word == "before":
                    outlive_tickets(db, laptop, app)
        assert "secret" not in app.run("sub", "private/**", "--from", "start", "--until-caught-up")[1]
        for host in (hub, office, db, laptop, app):
            assert "expelled" not in host.program.errors(), host.program.errors()

        office.say("remove", "office.app")
        ends[1][0].settimeout(10 * cli.SLOW)
        assert forward.is_reset(ends[1][0]), "a node that its own mesh has removed is no visitor either"


def a_laptop_that_slept_is_back_unless_it_was_removed(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", *SHORT)
        frozen, off, stolen = (hosts.join(hub, kind) for kind in ("frozen", "off", "stolen"))
        frozen.program.proc.send_signal(signal.SIGSTOP)
        assert frozen.run("call", "status", "--timeout", "200ms")[0] == 124
        code, _, err = frozen.run("dial", "home.hub/ssh", "--timeout", "200ms")
        assert code == 124 and "not connected in time" in err, (code, err)
        for host in (off, stolen):
            host.program.end()
        assert hub.say("remove", "home.stolen").startswith(f"removed {stolen.name}")
        outlive_tickets(frozen, off, stolen, witness=hub)
        frozen.program.proc.send_signal(signal.SIGCONT)
        stolen.start("node")
        meet(hub, frozen, off.start("node"), seconds=40)
        cli.wait_until(lambda: {*frozen.issues(), *off.issues()} <= {"loop_lag"}, 10, "no issue is left but that of SIGSTOP")
        cli.wait_until(lambda: "expelled" in stolen.issues(), 10, "it knows that it was removed")
        assert stolen.members()[hub.id]["state"] == "unknown"
        assert "expelled" in cli.run(home, "request", hub.name, "x", "--timeout", "1s", "--data-dir", stolen.data_dir)[2]
        assert "expelled" in stolen.say("why", hub.name)
        code, _, err = stolen.run("dial", "home.hub/ssh")
        assert code == 5 and "expelled" in err, (code, err)
        code, _, err = stolen.run("pub", "a/b", "x")
        assert code == 0 and "stay on this host" in err, (code, err)
        assert stolen.id not in hub.known() and hub.members()[stolen.id]["state"] == "removed"
        audit = [json.loads(line) for line in (off.data_dir / "audit.log").read_text().splitlines()]
        assert [(row["what"], row["detail"]["text"][-6:]) for row in audit] in ([("remove", stolen.id[:6])], [("remove", stolen.id[4:10])]), audit
        name = stolen.name
        stolen.program.end()
        meet(hub, stolen.start("join", hub.say("invite", "--type", "stolen")))
        assert stolen.name == name


def an_issuer_that_has_moved_renews_and_admits(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", *SHORT)
        db = hosts.join(hub, "db")
        cli.wait_until(lambda: "\nmember " in (hub.data_dir / "network").read_text(), 10, "the issuer remembers a member")
        hub.program.end(signal.SIGKILL)
        meet(db, hub.start("node", "--bind", "127.0.0.2:0"))
        outlive_tickets(db)
        assert hub.say("request", "home.db", "hello") == "hello" and expiry(db) > time.time()
        hosts.join(hub, "laptop")


def the_only_issuer_is_stolen(home):
    with Hosts(home) as hosts:
        authority = home / "safe" / "home.authority"
        hub = hosts.init("home", "--authority-file", authority)
        desk, db, gone = (hosts.join(hub, kind) for kind in ("desk", "db", "gone"))
        meet(desk, db, gone)
        hub.say("remove", gone.name)
        cli.wait_until(lambda: gone.id not in desk.known(), 5, "the removal is known")
        theft = int(time.time()) + 1
        cli.wait_until(lambda: time.time() > theft, 3, "a later second")
        thief = hosts.join(hub, "thief")
        meet(desk, thief)
        assert desk.run("remove", thief.name)[0] == desk.run("invite")[0] == hub.run("remove", hub.name)[0] == 5
        hub.say("remove", gone.name)
        hub.say("remove", desk.name)
        cli.wait_until(lambda: "expelled" in desk.issues() and desk.id not in db.known(), 10, "the thief has shut desk out")
        words = "remove", hub.name, "--authority", authority
        assert desk.run(*words)[0] == 2, "it must be said since when"
        words += "--since", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(theft))
        assert desk.run(*words)[0] == 5, "nobody would listen to it"
        desk.say("mesh", "delegate", "--authority", authority)
        assert desk.ask(*words, "--dry-run")["removed"] == [hub.name, thief.name] and thief.id in db.known()
        desk.say(*words)
        cli.wait_until(lambda: db.known() == desk.known() == {db.id, desk.id}, 60, "only the honest ones are left")
        assert "expelled" not in desk.issues()
        assert db.members()[gone.id]["state"] == "removed", "what it decided before the theft stands"
        certificate = desk.say("mesh", "delegate", "--authority", authority, "--id", db.id, "--types", "db,job")
        assert desk.program.end() == 0
        cli.wait_until(lambda: "stay admitted until" in db.issues().get("no_issuer", ""), 20, "health says how long that will do")
        db.say("mesh", "delegate", certificate)
        cli.wait_until(lambda: "no_issuer" not in db.issues(), 10, "there is an issuer again")
        assert db.run("invite", "--type", "desk")[0] == 5
        code, _, err = db.run("mesh", "delegate", "--authority", authority, "--types", "db")
        assert code == 5 and "would stay valid" in err, (code, err)
        hosts.join(db, "job")


def a_leaf_of_a_stolen_hub_is_spared_by_its_id(home):
    with Hosts(home) as hosts:
        authority = home / "home.authority"
        hub = hosts.init("home", "--authority-file", authority)
        desk, db = hosts.join(hub, "desk"), hosts.join(hub, "db")
        meet(desk, db)
        honest, thief = join_leaf(hosts, hub), join_leaf(hosts, hub)
        cli.wait_until(lambda: db.id in honest.known() & thief.known(), 20, "the leaves know another parent")
        desk.program.end()
        hub.program.end()
        cli.wait_until(lambda: len(leaves_of(db)) == 2, 60, "the leaves have moved")
        desk.start("node")
        cli.wait_until(lambda: len(leaves_of(desk)) == 2, 60, "the desk knows their parent")
        desk.say("mesh", "delegate", "--authority", authority)
        words = "remove", hub.name, "--authority", authority, "--since", "1h", "--keep", desk.name, "--keep", db.name
        code, _, err = desk.run(*words, "--keep", honest.name)
        assert code == 2 and "by its id" in err, (code, err)
        desk.say(*words, "--keep", honest.id)
        cli.wait_until(lambda: set(leaves_of(desk)) == {honest.id}, 60, "only the honest leaf is left")
        assert desk.say("request", honest.name, "hello") == "hello"


def a_leaf_finds_the_new_issuer_although_it_knew_only_its_former_ticket(home):
    with Hosts(home) as hosts:
        authority = home / "home.authority"
        hub = hosts.init("home", "--authority-file", authority)
        desk, leaf = hosts.join(hub, "desk"), join_leaf(hosts, hub)
        cli.wait_until(lambda: desk.id in leaf.known() and desk.run("call", "resolve", f"name={leaf.id}")[0] == 0
                       and "first_seen_unix_s" in desk.members().get(leaf.id, {}), 20, "they know each other")
        hub.program.proc.kill()
        desk.say("mesh", "delegate", "--authority", authority)
        desk.say("remove", hub.name, "--authority", authority, "--since", "now")
        (revocation,) = json.loads(desk.say("call", "members", "signed=true"))["records"]
        leaf.say("call", "record", f"record={revocation['record']}")
        cli.wait_until(lambda: leaf.id in leaves_of(desk), 60, "the leaf has moved")


def a_dead_hub_is_not_seen_again_when_its_session_ends(home):
    with Hosts(home) as hosts:
        authority = home / "home.authority"
        hub = hosts.init("home", "--authority-file", authority)
        second = hosts.new().start("join", hub.say("invite", "--hub", "--authority", authority), *LOOPBACK)
        hub.say("pub", "acme/a", "one", "--copies", "1")
        hub.program.proc.kill()
        cli.wait_until(lambda: second.members()[hub.id]["state"] == "away", 30, "it is dead")
        seen = second.members()[hub.id]["last_seen_unix_s"]
        cli.wait_until(lambda: time.time() > seen + 1, 3, "a later second")
        second.say("remove", hub.name, "--authority", authority, "--since", "now")
        assert second.members()[hub.id]["last_seen_unix_s"] == seen


def a_revocation_gives_no_removal_more_power_than_it_had(home):
    with Hosts(home) as hosts:
        authority = home / "home.authority"
        hub = hosts.init("home", "--authority-file", authority)
        desk, spare = (hosts.join(hub, kind) for kind in ("desk", "spare"))
        meet(desk, spare)
        certificate = desk.say("mesh", "delegate", "--authority", authority, "--id", spare.id)
        hub.say("remove", spare.name)
        cli.wait_until(lambda: spare.id not in desk.known(), 10, "the removal is known")
        spare.say("mesh", "delegate", certificate)
        desk.say("mesh", "delegate", "--authority", authority)
        cli.wait_until(lambda: desk.members()[spare.id]["is_issuer"], 60, "it is back as an issuer")
        words = "remove", hub.name, "--authority", authority, "--since", "now"
        assert desk.run(*words, "--keep", "ab" * 32)[0] == 2
        desk.say(*words)
        assert desk.members()[spare.id]["state"] != "removed"


def the_same_token_admits_a_node_again_whose_ticket_has_lapsed(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", *SHORT)
        words = "join", hub.say("invite", "--ephemeral"), "--bind", "127.0.0.1:0"
        job = hosts.new().start(*words)
        end = expiry(job)
        assert job.program.end() == 0
        cli.wait_until(lambda: time.time() > end + 4 * cli.SLOW, 20, "its ticket has ended", look_ms=200)
        meet(hub, job.start(*words))


def a_removal_that_would_leave_a_way_in_says_so(home):
    with Hosts(home) as hosts:
        authority = home / "home.authority"
        hub = hosts.init("home", "--authority-file", authority)
        desk = hosts.join(hub, "desk")
        meet(hub, desk)
        code, _, err = desk.run("mesh", "give", desk.say("mesh", "revoke", "--authority", authority, "--id", hub.id))
        assert code == 5 and "would leave its certificate valid" in err, (code, err)
        desk.say("mesh", "create", "home", "--out", desk.home)
        second = desk.home / "home.authority"
        hub.say("mesh", "trust", second)
        code, _, err = hub.run("remove", desk.name)
        assert code == 5 and "is still admitted by any ticket" in err, (code, err)
        hub.say("remove", desk.name, "--authority", second)
        assert hub.members()[desk.id]["state"] == "removed"


def a_token_of_the_new_authority_admits_a_node_of_the_former(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", "--authority-file", home / "former")
        desk = hosts.join(hub, "desk")
        desk.say("mesh", "create", "home", "--out", desk.home)
        new, former_token = desk.home / "home.authority", hub.say("invite", "--type", "desk")
        for host in (hub, desk):
            host.say("mesh", "trust", new)
        desk.program.end()
        hub.say("mesh", "delegate", "--authority", new)
        hub.say("mesh", "distrust", home / "former", "--force")
        meet(hub, desk.start("join", hub.say("invite", "--type", "desk")))
        desk.say("mesh", "distrust", home / "former", "--force")
        desk.program.end()
        assert "the token is of authority" in desk.run("join", former_token)[2], "its settings still name that one"

        trust, settings = (desk.data_dir / "trust", desk.data_dir / "trust.copy"), desk.data_dir / "settings.toml"
        for file in trust:
            file.unlink()
        present = re.search("its saved ticket is of authority ([0-9a-f]{64})", desk.run("node")[2])[1]
        for file in (*trust, desk.data_dir / "ticket", desk.data_dir / "ticket.copy"):
            file.write_text("damaged")
        assert "its node cannot start" in desk.run("join", former_token)[2]
        assert "cannot tell whom to trust" in desk.run("node")[2]
        settings.write_text(re.sub(r"\b[0-9a-f]{64}\b", present, settings.read_text()))
        for file in trust:
            file.unlink()
        meet(hub, desk.start("node"))
        assert "catching_up" in desk.issues()


def a_restored_hub_does_not_undo_a_change_of_authority(home):
    with Hosts(home) as hosts:
        hub = hosts.new().start("init", "home", "--bind", forward.free_address(), "--authority-file", home / "former",
                                "--ticket-life", "2d")
        away = hosts.join(hub, "laptop")
        meet(hub, away)
        away.program.end()
        hub.say("mesh", "create", "home", "--out", hub.home)
        new = hub.home / "home.authority"
        hub.say("mesh", "trust", new)
        hub.say("mesh", "delegate", "--authority", new)
        own = hub.members()[hub.id]
        desk = hosts.join(hub, "desk")
        assert hub.members()[desk.id]["expires_unix_s"] - own["last_seen_unix_s"] < 3 * 86400, "the life of tickets stays"
        hub.say("backup", home / "backup")
        cli.wait_until(lambda: "would need new tokens: " + away.name in hub.run("mesh", "distrust", home / "former")[2], 20,
                       "the laptop is named")
        hub.say("mesh", "distrust", home / "former", "--force")
        hub.program.end()

        spare = hosts.new().start("restore", home / "backup")
        assert "trusts two authorities" in spare.run("call", "finish_restore")[2] and "catching_up" in spare.issues()
        spare.say("mesh", "distrust", home / "former", "--force")
        spare.say("call", "finish_restore")
        spare.program.end()
        spare = hosts.new().start("restore", home / "backup")
        spare.say("call", "finish_restore", "both_authorities=true")
        assert "catching_up" not in spare.issues()


def an_issuer_that_may_have_missed_removals_changes_its_authority_only_by_force(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", "--authority-file", home / "former")
        second = hosts.join(hub, "hub", grants=("--hub", "--authority", home / "former"))
        cli.wait_until(lambda: hub.members()[second.id]["is_issuer"], 20, "the hub knows the second issuer")
        second.program.end()
        cli.wait_until(lambda: hub.members()[second.id]["state"] != "present", 20, "the second is away")
        hub.say("mesh", "delegate", "--authority", home / "former")
        hub.say("mesh", "create", "home", "--out", hub.home)
        new = hub.home / "home.authority"
        hub.say("mesh", "trust", new)
        assert f"the issuer {second.name} is away" in hub.run("mesh", "delegate", "--authority", new)[2]
        hub.say("mesh", "delegate", "--authority", new, "--force")


def the_nodes_of_a_removed_issuer_do_not_return_through_one_that_is_late_for_a_change_of_authority(home):
    with Hosts(home) as hosts:
        former = home / "former"
        hub = hosts.new().start("init", "home", "--bind", forward.free_address(), "--authority-file", former, "--ticket-life", "20s")
        late, stolen = (hosts.join(hub, "hub", grants=("--hub", "--authority", former)) for _ in range(2))
        desk = hosts.join(stolen, "desk")
        meet(hub, late, stolen, desk)
        theft = int(time.time()) + 1
        cli.wait_until(lambda: time.time() > theft, 3, "a later second")
        thief = hosts.join(stolen, "thief")
        meet(hub, late, thief)
        for host in (late, stolen, thief):
            host.program.end()
        hub.say("remove", stolen.name, "--authority", former, "--since", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(theft)))
        hub.say("mesh", "create", "home", "--out", hub.home)
        new = hub.home / "home.authority"
        for host in (hub, desk):
            host.say("mesh", "trust", new)
        hub.say("mesh", "delegate", "--authority", new, "--force")
        assert f"'grapevine remove {stolen.name} --authority FILE'" in hub.run("mesh", "distrust", former)[2]
        hub.say("remove", stolen.name, "--authority", new)
        cli.wait_until(lambda: desk.ask("call", "admission")["authority"] == hub.ask("call", "admission")["authority"], 30, "the desk has moved over")
        hub.say("mesh", "distrust", former, "--force")
        for host in (hub, desk):
            host.program.end()

        late.start("node").say("mesh", "trust", new)
        late.say("mesh", "delegate", "--authority", new, "--force")
        thief.start("node").say("mesh", "trust", new)
        cli.wait_until(lambda: thief.ask("call", "admission")["authority"] == late.ask("call", "admission")["authority"], 30, "the thief has moved over")
        for host in (hub, desk):
            host.start("node")
        cli.wait_until(lambda: hub.known() == late.known() == {hub.id, late.id, desk.id}, 60, "only the honest ones are left")
        assert late.members()[thief.id]["state"] == "removed"


def the_removal_of_an_issuer_under_one_of_two_authorities_names_the_other(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", "--authority-file", home / "former")
        stolen = hosts.join(hub, "hub", grants=("--hub", "--authority", home / "former"))
        hub.say("mesh", "create", "home", "--out", hub.home)
        new = hub.home / "home.authority"
        for host in (hub, stolen):
            host.say("mesh", "trust", new)
        cli.wait_until(lambda: hub.members()[stolen.id]["is_issuer"], 20, "the hub knows the second issuer")
        hub.say("mesh", "delegate", "--authority", new)
        code, _, err = hub.run("remove", stolen.name, "--authority", new, "--since", "now")
        assert code == 5 and "is not yet removed under authority" in err, (code, err)
        hub.say("remove", stolen.name, "--authority", home / "former")
        assert hub.members()[stolen.id]["state"] == "removed"
        hub.say("mesh", "distrust", home / "former")


def a_thiefs_removal_that_a_new_authority_has_repeated_ends_with_the_stolen_issuer(home):
    with Hosts(home) as hosts:
        former = home / "former"
        stolen = hosts.init("home", "--authority-file", former, "--ticket-life", "20s")
        desk, db, gone, away = (hosts.join(stolen, kind) for kind in ("desk", "db", "gone", "away"))
        meet(desk, db, gone, away)
        desk.say("mesh", "delegate", "--authority", former)
        away.program.end()
        stolen.say("remove", gone.name)
        cli.wait_until(lambda: desk.members()[gone.id]["state"] == "removed", 20, "the honest removal is known")
        theft = int(time.time()) + 1
        cli.wait_until(lambda: time.time() > theft, 3, "a later second")
        stolen.say("set", db.name, "--name", "taken")
        stolen.say("remove", db.name)
        cli.wait_until(lambda: desk.members()[db.id]["state"] == "removed", 20, "the thief's removal is known")
        stolen.program.end()
        desk.say("mesh", "create", "home", "--out", desk.home)
        new = desk.home / "home.authority"
        for host in (desk, db):
            host.say("mesh", "trust", new)
        desk.say("mesh", "delegate", "--authority", new, "--force")
        assert desk.members()[db.id]["has_other_authority"]
        cli.wait_until(lambda: desk.members()[stolen.id]["state"] == "away", 20, "the hub is missed")
        late = desk.run("remove", "home.hub", "--authority", former, "--since", "now", "--dry-run")[2]
        assert "last saw the issuer" in late, late
        since = "--since", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(theft))
        notes = desk.run("remove", "home.hub", "--authority", former, *since)[2]
        assert f"{db.name} (taken) was removed" in notes and f"{db.name} (taken) was changed" in notes, notes
        assert "last saw the issuer" not in notes
        desk.say("remove", "home.hub", "--authority", new)
        cli.wait_until(lambda: not desk.members()[db.id]["has_other_authority"], 90, "the db has moved over")
        assert desk.members()[db.id]["state"] != "removed"
        desk.say("mesh", "distrust", former, "--force")
        assert [node for node, row in desk.members().items() if row["is_distrusted"]] == [away.id]
        assert "comes back" not in desk.run("remove", stolen.name, "--authority", new, *since, "--dry-run")[2]


def settings_that_have_dropped_an_authority_do_so_for_good(home):
    with Hosts(home) as hosts:
        host, ids = hosts.new(), {}
        node = "node", "--mesh", "home", "--type", "desk", "--data-dir", host.data_dir, *LOOPBACK
        host.start(*node)
        for name in ("former", "new"):
            (home / name).mkdir()
            ids[name] = host.say("mesh", "create", "home", "--out", home / name)
            host.say("mesh", "admit", "--authority", home / name / "home.authority", "--id", host.id, "--for", "1w",
                     "--out", home / name / "ticket")
        host.say("mesh", "give", "--close", home / "former" / "ticket")
        host.say("mesh", "trust", ids["new"])
        host.say("mesh", "give", home / "new" / "ticket")
        host.program.end()
        for options in (("--authority", ids["new"]), ()):
            trusted = host.start(*node, *options).say("call", "admission")
            assert ids["new"] in trusted and ids["former"] not in trusted, options
            host.program.end()


def a_configured_ticket_keeps_the_mesh_closed_under_its_authority(home):
    with Hosts(home) as hosts:
        host = hosts.new()
        node = "node", "--mesh", "home", "--type", "desk", "--data-dir", host.data_dir, *LOOPBACK
        host.start(*node).program.end()
        for folder in (home / "former", home / "new"):
            folder.mkdir()
            authority = host.say("mesh", "create", "home", "--out", folder)
            host.say("mesh", "admit", "--authority", folder / "home.authority", "--id", host.id, "--for", "1w",
                     "--out", folder / "ticket")
            host.start(*node, "--authority", authority, "--ticket", folder / "ticket").program.end()
            host.start(*node).program.says(f"stays closed under authority {authority[:10]}")
            host.program.end()


def a_token_whose_use_cannot_be_saved_twice_is_not_used_up(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home")
        token, copy = hub.say("invite"), hub.data_dir / "invitations.copy"
        copy.unlink()
        copy.mkdir()
        assert "cannot write" in hosts.new().run("join", token, "--bind", "127.0.0.1:0")[2]
        hub.program.end()
        copy.rmdir()
        meet(hub.start("node"), hosts.new().start("join", token, "--bind", "127.0.0.1:0"))


def a_leaf_and_another_member_than_its_parent_stay_connected_across_renewals(home):
    backend = forward.Backend()
    with Hosts(home) as hosts:
        hub = hosts.init("home", *SHORT)
        db = hosts.join(hub, "db", "--expose", f"pg={backend.address}", "--allow", "pg=home.sensor")
        leaf = join_leaf(hosts, hub)
        cli.wait_until(lambda: leaf.run("request", db.name, "hello")[0] == 0, 20, "it reaches the member")
        ends = tunnel(leaf, "home.db/pg", backend)
        outlive_tickets(db, leaf, witness=hub)
        assert forward.carries(*ends)


if __name__ == "__main__":
    sys.exit(cli.main([no_connection_notices_a_renewal, a_laptop_that_slept_is_back_unless_it_was_removed, the_only_issuer_is_stolen,
                       an_issuer_that_has_moved_renews_and_admits, a_removal_that_would_leave_a_way_in_says_so,
                       a_revocation_gives_no_removal_more_power_than_it_had, the_same_token_admits_a_node_again_whose_ticket_has_lapsed,
                       a_token_of_the_new_authority_admits_a_node_of_the_former, a_restored_hub_does_not_undo_a_change_of_authority,
                       settings_that_have_dropped_an_authority_do_so_for_good,
                       the_nodes_of_a_removed_issuer_do_not_return_through_one_that_is_late_for_a_change_of_authority,
                       the_removal_of_an_issuer_under_one_of_two_authorities_names_the_other,
                       a_thiefs_removal_that_a_new_authority_has_repeated_ends_with_the_stolen_issuer,
                       an_issuer_that_may_have_missed_removals_changes_its_authority_only_by_force,
                       a_configured_ticket_keeps_the_mesh_closed_under_its_authority, a_token_whose_use_cannot_be_saved_twice_is_not_used_up,
                       a_leaf_and_another_member_than_its_parent_stay_connected_across_renewals, a_leaf_of_a_stolen_hub_is_spared_by_its_id,
                       a_leaf_finds_the_new_issuer_although_it_knew_only_its_former_ticket, a_dead_hub_is_not_seen_again_when_its_session_ends]))
