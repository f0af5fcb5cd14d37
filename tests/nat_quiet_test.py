#!/usr/bin/env python3
"""Real nodes behind the kernel's own NAT: what they spend, and what they say of it."""

import sys

import cli_support as cli
import hosts_support
from kernel_nats import Internet, answer


def a_mesh_behind_one_router_is_reached_by_a_gateway_that_is_alone(home):
    with Internet(home) as internet:
        cloud, router = internet.public(), internet.router("home")
        far = internet.start(cloud, "node", "--mesh", "cloud", "--type", "gateway", "--serve-relay")
        gate = internet.start(internet.behind(router), "node", "--mesh", "home", "--type", "gateway", "--fabric-seed", far["ticket"])
        internet.start(internet.behind(router), "node", "--mesh", "home", "--type", "worker", "--seed", gate["ticket"])
        cli.wait_until(lambda: cloud.grapevine("request", "home.worker", "hi", "--timeout", "3s")[0] == 0, 30, "the worker answers")


def nodes_say_what_they_spend_and_whether_udp_works(home):
    with Internet(home) as internet:
        mobile, blocked = [internet.host("symmetric") for _ in range(12)], internet.host("no-udp")
        hub = internet.closed_mesh([*mobile, blocked])
        for host in [*mobile, blocked]:
            cli.wait_until(lambda host=host: answer(host, "debug", "netcheck").get("udp") is (host is not blocked), 40, "netcheck knows", look_ms=500)
        counters = lambda host: answer(host, "status")["counters"]
        assert all(counters(host)["traffic.sent.data"] == 0 < counters(host)["traffic.sent.membership"] for host in mobile)
        relayed = counters(hub)["traffic.sent.relaying"]
        assert mobile[0].grapevine("request", answer(blocked, "status")["name"], "x" * 50_000)[0] == 0
        assert 50_000 < counters(mobile[0])["traffic.sent.data"] < 150_000
        assert counters(hub)["traffic.sent.relaying"] > relayed + 100_000 and counters(hub)["traffic.sent.data"] == 0
        assert "\nrelaying " in hub.grapevine("status")[1]
        hub.node.end()
        cli.wait_until(lambda: "have not left this host" in blocked.grapevine("status")[1], 30, "status says what was not sent", look_ms=500)


def the_clients_of_a_served_relay_are_no_leak(home):
    with Internet(home) as internet:
        hub = internet.public()
        internet.start(hub, "init", "farm")
        room = lambda: next(row["limit"] - row["alive"] for row in answer(hub, "debug", "ledger")["kinds"] if row["kind"] == "socket")
        before = room()
        for _ in range(5):
            internet.start(internet.host("no-udp"), "join", answer(hub, "invite", "--type", "sensor")["token"])
        cli.wait_until(lambda: answer(hub, "status")["directory_size"] == 6, 20, "all have joined")
        assert room() >= before - 1


def newcomers_from_one_host_are_no_strangers(home):
    with Internet(home) as internet:
        hub, jobs = internet.public(), internet.public()
        internet.start(hub, "init", "farm")
        token = answer(hub, "invite", "--type", "job", "--uses", 60, "--ephemeral")["token"]
        for number in range(60):
            internet.start(jobs, "join", token, "--data-dir", home / f"job{number}")
            jobs.node.end()
        status = answer(hub, "status")
        assert status["ledger"]["mesh_session"]["peak"] < 16, status["ledger"]["mesh_session"]
        assert status["counters"]["quic.dropped_source_limit"] == status["counters"]["quic.dropped_unproven"] == 0


if __name__ == "__main__":
    hosts_support.enter_or_skip()
    sys.exit(cli.main([a_mesh_behind_one_router_is_reached_by_a_gateway_that_is_alone, nodes_say_what_they_spend_and_whether_udp_works,
                       the_clients_of_a_served_relay_are_no_leak, newcomers_from_one_host_are_no_strangers]))
