#!/usr/bin/env python3
"""`grapevine init`, `invite` and `join`, on real processes: tokens good and bad, and what is kept and what is not."""

import base64
import shutil
import signal
import sys
import time
from pathlib import Path

import cli_support as cli
from faults_test import Client
from join_support import LOOPBACK, Hosts, meet
from otlp_support import Receiver


def afterwards_grapevine_node_is_enough(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        cli.wait_until(lambda: str(hub.data_dir / "home.authority") in hub.program.errors(), 10, "it says what to put away")
        (hub.data_dir / "home.authority").unlink()
        db = hosts.join(hub, "db", "--cpu-budget", "123")
        names = hub.name, db.name
        for host in (hub, db):
            host.program.end(signal.SIGKILL)
        meet(db.start("node"), hub.start("node"))
        assert (hub.name, db.name) == names
        assert {row["key"]: row["value"] for row in db.ask("config")["settings"]}["cpu_budget_millicores"] == ["123"]
        assert hub.say("request", "home.db", "hello") == "hello"
        db.say("pub", "acme/orders", "one")
        assert hub.say("sub", "acme/**", "--from", "start", "--count", "1") == "one"
        assert hub.issues() == db.issues() == {}


def each_bad_token_has_its_sentence_and_code(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        used, withdrawn, short_lived = (hub.ask("invite", "--for", life) for life in ("1h", "1h", "1s"))
        hosts.new().start("join", used["token"], *LOOPBACK)
        hub.say("invites", "--withdraw", withdrawn["id"][:8])
        good = hub.say("invite")
        cli.wait_until(lambda: time.time() > short_lived["expires_unix_s"], 5, "the token expires")
        mistyped = good[:150] + ("b" if good[150] == "a" else "a") + good[151:]
        host = hosts.new()
        for token, wanted, words in ((good[:-9], 10, "cut short: 9 characters"), (mistyped, 11, "mistyped"), ("x" + good, 11, "must begin"),
                                     (used["token"], 12, "used up"), (short_lived["token"], 13, "has expired"),
                                     (withdrawn["token"], 14, "was withdrawn")):
            code, out, err = host.run("join", token, *LOOPBACK)
            assert (code, out) == (wanted, "") and words in err and err.count("\n") == 1, (wanted, code, err)
            assert good[20:40] not in err and not host.files() and not host.data_dir.exists(), (err, host.files())
        assert sorted(row["state"] for row in hub.ask("invites")["invites"]) == ["open", "used up", "withdrawn"]

        hub.program.end()
        code, _, err = host.run("join", good, "--join-timeout", "1s", *LOOPBACK)
        assert code == 124 and "same token works" in err, (code, err)
        hub.start("node")
        meet(hub, host.start("join", good, *LOOPBACK))


def where_a_node_lives_nothing_changes(home):
    with Hosts(home) as hosts:
        hub, stranger = hosts.init(), hosts.init()
        token = hub.say("invite")
        host = hosts.new().start("join", token, *LOOPBACK)
        name = host.name
        assert host.program.end() == 0
        lock = host.data_dir / "lock"
        before = {**host.files(), lock: None}
        for words in (("init", "other"), ("join", stranger.say("invite"))):
            code, _, err = host.run(*words, *LOOPBACK)
            assert code == 1 and "already uses" in err and {**host.files(), lock: None} == before, (words[0], code, err)
        hub.program.end()
        assert host.start("join", token).name == name, "the same join starts it, also without its issuer"


def an_init_that_fails_leaves_nothing(home):
    with Hosts(home) as hosts:
        taken, host = hosts.init().ask("status")["addrs"][0], hosts.new()
        assert host.run("init", "home", "--bind", taken)[0] == 1
        assert not host.data_dir.exists(), host.files()
        host.start("init", "home", *LOOPBACK)


def an_init_that_was_killed_is_typed_again(home):
    with Hosts(home) as hosts:
        for written in (["key"], ["key", "issuer"], ["key", "issuer", "ticket"], ["key", "issuer", "ticket", "home.authority"]):
            host = hosts.init()
            host.program.end()
            authority = (host.data_dir / "home.authority").read_text()
            for path in host.data_dir.iterdir():
                if path.name not in written:
                    shutil.rmtree(path) if path.is_dir() else path.unlink()
            host.start("init", "home", *LOOPBACK)
            assert ((host.data_dir / "home.authority").read_text() == authority) == ("home.authority" in written)
            hosts.new().start("join", host.say("invite"), *LOOPBACK)


def forms_of_its_secret(token):
    digits = token.removeprefix("gvinvite")
    secret = base64.b32decode(digits[:32].upper())[4:]
    return digits[8:32].encode(), secret, secret.hex().encode()


def a_token_comes_from_anywhere_and_shows_nowhere(home):
    with Hosts(home) as hosts:
        hub = hosts.init("home", "--log", "trace")
        token = hub.say("invite", "--uses", "5")
        (home / "token").write_text(token + "\n")
        (home / "config.toml").write_text(f'token = "{token}"\n')
        more = *LOOPBACK, "--log", "trace"
        joined = [hosts.new().start("join", token, *more), hosts.new().start("join", home / "token", *more),
                  hosts.new().start("join", *more, env={"MESH_TOKEN": token}), hosts.new().start("node", f"--token={token}", *more),
                  hosts.new().start("serve", "--exec", "env", "--config", home / "config.toml", *more)]
        meet(hub, *joined)
        authority = (hub.data_dir / "home.authority").read_text().split()[-1]
        (hub.data_dir / "home.authority").unlink()
        for host in (hub, *joined):
            process = Path(f"/proc/{host.program.proc.pid}")
            shown = [(process / "cmdline").read_bytes(), (process / "environ").read_bytes(), host.program.errors().encode(),
                     *host.files().values(), host.run("config", "--token", token)[1].encode()]
            shown += [host.run(*command.split(), "--json")[1].encode() for command in ("status", "health", "members", "invites", "debug ledger", "ls")]
            for hidden in (*forms_of_its_secret(token), authority.encode()):
                assert not any(hidden in text for text in shown), (host.name, hidden)
        (home / "token").unlink()
        joined[1].program.end()
        assert joined[1].run("join", home / "token")[0] == 4, "join never ignores its token"
        joined[1].start("node", "--token", home / "token")


def no_span_has_a_secret(home):
    with Receiver() as receiver, Hosts(home) as hosts:
        more, env = (*LOOPBACK, "--log", "trace"), {"OTEL_EXPORTER_OTLP_ENDPOINT": receiver.url}
        hub = hosts.new().start("init", "home", *more, env=env)
        token = hub.say("invite")
        host = hosts.new().start("join", token, *more, env=env)
        meet(hub, host)
        assert hosts.new().run("join", token, *more, env=env)[0] == 12
        assert host.program.end() == hub.program.end() == 0
        ids = {hub.id, host.id}
        assert receiver.wait_for(lambda got: ids <= {span.node for span in got.spans if span.name == "mesh.node.ready"})
        assert any(span.name == "mesh.frame.sent" for span in receiver.spans) and receiver.logs and receiver.metrics
        files = hub.data_dir / "home.authority", hub.data_dir / "key", host.data_dir / "key"
        for hidden in (*forms_of_its_secret(token), *(file.read_bytes().split()[-1] for file in files)):
            assert not any(hidden in body for body in receiver.bodies), hidden


def an_issuer_with_a_full_disk_admits_nobody_and_loses_no_token(home):
    with Hosts(home) as hosts:
        hub, host = hosts.init("home", "--allow-faults"), hosts.new()
        token = hub.say("invite")
        with Client(hub.data_dir) as client:
            client.fault(disk_full=True)
            assert hub.run("invite")[0] == 1
            code, _, err = host.run("join", token, *LOOPBACK)
            assert code == 1 and "issuer cannot write" in err and len(hub.members()) == 1, (code, err)
        meet(hub, host.start("join", token, *LOOPBACK))


def an_ephemeral_node_is_forgotten(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        job = hosts.new().start("join", hub.say("invite", "--type", "job", "--ephemeral"), "--ephemeral", *LOOPBACK)
        lasting = hosts.join(hub, "laptop")
        cli.wait_until(lambda: job.id in hub.members(), 10, "the job attaches")
        assert hub.members()[job.id]["is_ephemeral"] and hub.members()[job.id]["is_leaf"] and job.id not in hub.known()
        assert job.program.end() == lasting.program.end() == 0
        cli.wait_until(lambda: {row["type"]: row["state"] for row in hub.members().values()} == {"hub": "present", "laptop": "away"},
                       10, "the job is forgotten, and the laptop is not")
        assert not job.files(), job.files()


def a_withdrawal_names_whom_the_token_has_admitted(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        laptop, token = hosts.join(hub, "laptop"), hub.ask("invite", "--type", "job", "--ephemeral", "--uses", "9")
        thief = hosts.new().start("join", token["token"], *LOOPBACK)
        meet(hub, thief)
        assert thief.program.end() == 0
        cli.wait_until(lambda: thief.id not in hub.members(), 10, "it is forgotten")
        assert token["id"] in hub.run("remove", laptop.name)[2], "also a token for another type"
        *_, joined, name = hub.say("invites", "--withdraw", token["id"]).split()
        assert name == f"home.job.{thief.id}" and joined.startswith(time.strftime("%Y", time.gmtime()))
        hub.say("remove", name)
        thief.start("node")
        cli.wait_until(lambda: "expelled" in thief.issues(), 10, "it cannot come back")


def an_open_mesh_says_once_what_that_means(home):
    with Hosts(home) as hosts:
        for words, times in ((("node", "--mesh", "m", "--type", "t"), 1), (("node", "--mesh", "m", "--type", "t", *LOOPBACK), 0), (("init", "m"), 0)):
            host = hosts.new().start(*words)
            host.program.end()
            assert host.program.errors().count("anybody who reaches") == times, host.program.errors()


def the_data_directory_of_a_newer_release_is_refused_and_untouched(home):
    with Hosts(home) as hosts:
        hub = hosts.init()
        token = hub.say("invite")
        host = hosts.new().start("join", token, *LOOPBACK)
        assert host.program.end() == 0
        (host.data_dir / "format").write_text("2\n")
        (host.data_dir / "settings.toml").write_text("a_new_setting = 1\n")
        before = host.files()
        for words in (["node"], ["join", token]):
            code, _, err = host.run(*words)
            assert code == 2 and "has format '2', which a newer release" in err, (words, code, err)
            assert host.files() == before, words


if __name__ == "__main__":
    sys.exit(cli.main([afterwards_grapevine_node_is_enough, each_bad_token_has_its_sentence_and_code, where_a_node_lives_nothing_changes,
                       an_init_that_fails_leaves_nothing, an_init_that_was_killed_is_typed_again, a_token_comes_from_anywhere_and_shows_nowhere, no_span_has_a_secret,
                       an_issuer_with_a_full_disk_admits_nobody_and_loses_no_token, an_ephemeral_node_is_forgotten,
                       a_withdrawal_names_whom_the_token_has_admitted, an_open_mesh_says_once_what_that_means, the_data_directory_of_a_newer_release_is_refused_and_untouched]))
