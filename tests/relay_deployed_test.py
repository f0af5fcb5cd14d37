#!/usr/bin/env python3
"""Relays as they are deployed: with certificates that end, behind nginx, and through a proxy (tinyproxy). All on loopback.
A node waits some seconds before it calls a relay unreachable, so the cases run at the same time."""

import concurrent.futures
import contextlib
import json
import os
import shutil
import socket
import socketserver
import ssl
import subprocess
import sys
import tempfile
import threading
import urllib.error
import urllib.request
from pathlib import Path

import cli_support as cli
import tls_support
from tls_support import DAY

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "interop"))
import tickets  # noqa: E402

HERE = [socket.inet_aton("127.0.0.1")]
PASSWORD = "s3cr3t-word"
NGINX, TINYPROXY = (shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin") for name in ("nginx", "tinyproxy"))
WEBSOCKETS = "proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;"


class Scene(contextlib.ExitStack):
    """The programs of one case."""

    def __init__(self):
        super().__init__()
        self.home = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="gv-")))

    def folder(self):
        return Path(tempfile.mkdtemp(dir=self.home))

    def program(self, *words, **more):
        return self.enter_context(cli.Program(self.home, *words, **more))

    def relay(self, *words, certificate=None):
        tls = ("--tls-cert", certificate[0], "--tls-key", certificate[1]) if certificate else ()
        relay = self.program("relay", "--listen", "127.0.0.1:0", "--json", *tls, *words)
        relay.url = relay.event("ready")["urls"][0]
        return relay

    def node(self, url, *words, **env):
        return Node(self, url, words, env)

    def reserve_port(self):
        """A port that nobody else gets, except a server that sets SO_REUSEADDR. Until then connections are refused."""
        holder = self.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return holder.getsockname()[1]

    def server(self, command, configuration, port):
        file = self.folder() / "conf"
        file.write_text(configuration)
        process = subprocess.Popen([*command, "-c", file], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.callback(lambda: (process.kill(), process.wait()))

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0
        cli.wait_until(listens, 20, f"{command[0]} listens")

    def nginx(self, port, relay, settings=WEBSOCKETS):
        """The URL by which nginx serves the relay. `Host` is nginx's default: the relay's own address."""
        folder = self.folder()
        paths = " ".join(f"{kind}_temp_path {folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        self.server([NGINX, "-e", "stderr"],
                    f"daemon off; master_process off; pid {folder}/pid; events {{}} http {{ access_log off; {paths} "
                    f"server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass {relay.url}; {settings} }} }} }}", port)
        return f"http://127.0.0.1:{port}/"

    def tinyproxy(self, settings=""):
        port = self.reserve_port()
        self.server([TINYPROXY, "-d"], f"Port {port}\nListen 127.0.0.1\nTimeout 600\n{settings}\n", port)
        return f"127.0.0.1:{port}"

    def answering(self, answer):
        """(address, requests) of a server that gives everybody the same answer."""
        requests = []

        class Handler(socketserver.BaseRequestHandler):
            def handle(self):
                with contextlib.suppress(OSError):
                    requests.append(self.request.recv(65536))
                    self.request.sendall(answer)
        server = self.enter_context(socketserver.TCPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.callback(server.shutdown)
        return f"127.0.0.1:{server.server_address[1]}", requests


class Node:
    def __init__(self, scene, url, words, env):
        self.home, self.folder, self.url = scene.home, scene.folder(), url
        self.program = scene.program("node", "--mesh", "m", "--type", "t", "--bind", "127.0.0.1:0", "--data-dir",
                                     self.folder, "--relay", url, *words, env=env)
        self.id = self.program.event("ready", 30)["id"]

    def ask(self, *words):
        return cli.run(self.home, *words, "--data-dir", self.folder)[1]

    def issues(self, code):
        return [one for one in json.loads(self.ask("health", "--json"))["nodes"][0]["issues"] if one["code"] == code]

    def wait_connected(self):
        cli.wait_until(lambda: f"{self.url}: connected" in self.ask("debug", "netcheck"), 40, f"connected to {self.url}", 200)

    def says(self, cause):
        """The cause is in one line of the log, in health and in netcheck."""
        cli.wait_until(lambda: cause in self.program.errors(), 30, f"'{cause}' is logged", 100)
        (issue,) = self.issues("relay_unreachable")
        assert issue["subject"] == self.url and cause in issue["text"], issue
        assert cause in self.ask("debug", "netcheck"), self.ask("debug", "netcheck")
        assert self.program.errors().count(cause) == 1, self.program.errors()
        assert PASSWORD not in self.program.errors() + self.ask("debug", "netcheck") + self.ask("health")


def get(url):
    """(status, body), whatever the certificate."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                         urllib.request.HTTPSHandler(context=ssl._create_unverified_context()))
    try:
        with opener.open(url, timeout=20 * cli.SLOW) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def an_expired_certificate_is_named_everywhere_until_it_is_renewed(scene):
    folder = scene.folder()
    certificate = tls_support.self_signed(folder, addresses=HERE, valid=(-90 * DAY, -DAY))
    relay = scene.relay(certificate=certificate)
    node = scene.node(relay.url, "--relay-ca", certificate[0])
    node.says("the certificate of '127.0.0.1' expired on 2")
    assert relay.says("certificate_expiring: the certificate") and relay.says("expired on"), relay.errors()
    assert get(relay.url + "healthz")[0] == 503
    assert "\ngrapevine_relay_certificate_expiring 1\n" in get(relay.url + "metrics")[1]
    tls_support.self_signed(folder, addresses=HERE, valid=(-DAY, 90 * DAY))
    node.wait_connected()
    assert not node.issues("relay_unreachable") and not node.issues("certificate_expiring")
    assert get(relay.url + "healthz") == (200, "ok\n")
    assert relay.says("certificate_expiring is over"), relay.errors()


def a_certificate_near_its_end_is_a_warning(scene):
    certificate = tls_support.self_signed(scene.folder(), addresses=HERE, valid=(-85 * DAY, 5 * DAY))
    relay = scene.relay(certificate=certificate)
    node = scene.node(relay.url, "--relay-ca", certificate[0])
    node.wait_connected()
    assert "expires on" in node.issues("certificate_expiring")[0]["text"]
    assert "its certificate expires on" in node.ask("debug", "netcheck")
    assert relay.says("expires on")
    assert get(relay.url + "healthz") == (200, "ok\ncertificate_expiring: the certificate expires soon\n")


def the_console_warns_of_its_certificate_and_takes_the_renewed_one(scene):
    folder = scene.folder()
    certificate, key = tls_support.self_signed(folder, addresses=HERE, valid=(-85 * DAY, 5 * DAY))
    port = scene.reserve_port()
    console = scene.program("console", "--listen", f"127.0.0.1:{port}", "--store", scene.folder(), "--tls-cert",
                            certificate, "--tls-key", key)
    console.line(30)
    metrics = f"https://127.0.0.1:{port}/metrics"
    assert console.says("certificate_expiring") and "certificate_expiring" in get(metrics)[1], get(metrics)
    tls_support.self_signed(folder, addresses=HERE, valid=(-DAY, 90 * DAY))
    cli.wait_until(lambda: "certificate_expiring is over" in console.errors(), 30, "the renewal is noticed", 100)
    assert "certificate_expiring" not in get(metrics)[1]
    assert ssl.get_server_certificate(("127.0.0.1", port)).split() == certificate.read_text().split()


def what_answers_in_place_of_the_relay_is_named(scene):
    certificate = tls_support.self_signed(scene.folder(), ["other.example"])
    other = scene.relay(certificate=certificate)
    page, requests = scene.answering(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<html>Log in</html>")
    redirect, _ = scene.answering(b"HTTP/1.1 302 Found\r\nLocation: http://portal.example/?a=1\r\n\r\n")
    nodes = {"is for another name ('other.example')": scene.node(other.url, "--relay-ca", certificate[0]),
             "answers with a web page, as a captive portal does": scene.node(f"http://{page}/"),
             "answers without TLS, as a captive portal": scene.node(f"https://{page}/"),
             "redirects to 'http://portal.example/', as a captive portal does": scene.node(f"http://{redirect}/")}
    for cause, node in nodes.items():
        node.says(cause)
    assert sum(request.startswith(b"GET /relay") for request in requests) > 1, "it is tried again"
    assert other.errors().count("a client has refused the certificate") == 1, other.errors()


def connect_by_ticket(scene, url):
    """`connect` to a relay that it knows from a ticket only, so it speaks version 3."""
    listener = scene.program("iroh", "listen", "--echo", "--bind", "127.0.0.1:0", "--relay", url)
    ticket = tickets.at_relay(listener.event("ready")["id"], url)
    dialler = scene.program("iroh", "connect", ticket, "--bind", "127.0.0.1:0", stdin=subprocess.PIPE)
    dialler.proc.stdin.write(b"hello\n")
    dialler.proc.stdin.close()
    return dialler


def behind_nginx_it_works_or_both_sides_say_what_to_change(scene):
    relay = scene.relay()
    url = scene.nginx(scene.reserve_port(), relay)
    dialler = connect_by_ticket(scene, url)
    without_upgrade = scene.node(scene.nginx(scene.reserve_port(), relay, ""))
    scene.node(url).wait_connected()
    port = scene.reserve_port()
    told = scene.relay("--url", f"http://127.0.0.1:{port}/")
    assert connect_by_ticket(scene, scene.nginx(port, told)).line(30) == "hello"
    without_upgrade.says("proxy_set_header Connection upgrade;)")
    cli.wait_until(lambda: f"start the relay with --url {url}" in dialler.errors(), 30, "the client names the option")
    assert relay.errors().count("with --url") == 1 and relay.errors().count("proxy_set_header Upgrade") == 1, relay.errors()


def a_proxy_is_used_unless_it_is_exempt_or_malformed(scene):
    certificate = tls_support.self_signed(scene.folder(), addresses=HERE)
    secure, plain = scene.relay(certificate=certificate), scene.relay()
    proxy = scene.tinyproxy(f"BasicAuth me {PASSWORD}")
    good, dead = f"http://me:{PASSWORD}@{proxy}", f"127.0.0.1:{scene.reserve_port()}"
    for node, variable in ((scene.node(secure.url, "--relay-ca", certificate[0], HTTPS_PROXY=good), "HTTPS_PROXY"),
                           (scene.node(plain.url, https_proxy=good, HTTPS_PROXY=dead), "https_proxy")):
        node.wait_connected()
        assert f"through proxy {proxy} ({variable})" in node.ask("debug", "netcheck"), node.ask("debug", "netcheck")
    scene.node(plain.url, HTTPS_PROXY=dead, no_proxy="example.org, 127.0.0.0/8").wait_connected()
    malformed = scene.node(plain.url, HTTPS_PROXY=f"http://me:{PASSWORD}@[")
    malformed.wait_connected()
    assert malformed.program.says("HTTPS_PROXY is ignored") and PASSWORD not in malformed.program.errors()


def telemetry_goes_through_a_proxy_unless_it_stays_on_this_machine(scene):
    empty = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
    (proxy, asked), (collector, collected) = scene.answering(empty), scene.answering(empty)
    for endpoint in ("http://collector.invalid:4318", "https://collector.invalid", f"http://{collector}"):
        scene.program("node", "--mesh", "m", "--type", "t", "--bind", "127.0.0.1:0", "--data-dir", scene.folder(),
                      env={"OTEL_EXPORTER_OTLP_ENDPOINT": endpoint, "http_proxy": f"a:b@{proxy}", "HTTPS_PROXY": proxy})
    for start in (b"POST http://collector.invalid:4318/v1/", b"CONNECT collector.invalid:443 "):
        cli.wait_until(lambda: any(request.startswith(start) for request in asked), 30, start, 100)
    assert all(b"Proxy-Authorization: Basic YTpi\r\n" in request for request in asked if request.startswith(b"POST"))
    cli.wait_until(lambda: collected, 30, "the local collector is reached directly", 100)
    assert not any(collector.encode() in request.partition(b"\r\n")[0] for request in asked)


def a_proxy_that_refuses_is_named(scene):
    url = scene.relay().url
    guarded, strict = scene.tinyproxy(f"BasicAuth me {PASSWORD}"), scene.tinyproxy("ConnectPort 443")
    dead = f"127.0.0.1:{scene.reserve_port()}"
    nodes = {f"proxy {guarded} (HTTPS_PROXY) wants a password": scene.node(url, HTTPS_PROXY=guarded),
             "does not accept the user name and password": scene.node(url, HTTPS_PROXY=f"you:{PASSWORD}@{guarded}"),
             "refuses to connect to the server (403": scene.node(url, HTTPS_PROXY=strict),
             f"proxy {dead} (HTTPS_PROXY): Connection refused": scene.node(url, HTTPS_PROXY=f"me:{PASSWORD}@{dead}")}
    for cause, node in nodes.items():
        node.says(cause)


def what_may_still_come_at_boot_is_no_usage_error(scene):
    """The systemd units restart after each exit code but 2."""
    node = ("node", "--mesh", "m", "--type", "t", "--data-dir", scene.folder())
    absent, address = scene.home / "absent", "203.0.113.77:7421"
    for words in ((*node, "--bind", address), (*node, "--relay-ca", absent), (*node, "--config", absent),
                  (*node, "--authority", "58" + "66" * 31, "--ticket", absent), ("relay", "--listen", address),
                  ("relay", "--listen", "127.0.0.1:0", "--discovery", address),
                  ("relay", "--tls-cert", absent, "--tls-key", absent)):
        code, _, errors = cli.run(scene.home, *words)
        assert code in (1, 4) and (address in errors or str(absent) in errors), (words, code, errors)


def run(case):
    with Scene() as scene:
        case(scene)


def reporter(name, outcome):
    def report(_):
        outcome.result()
    report.__name__ = name
    return report


CASES = [an_expired_certificate_is_named_everywhere_until_it_is_renewed, a_certificate_near_its_end_is_a_warning,
         the_console_warns_of_its_certificate_and_takes_the_renewed_one, what_answers_in_place_of_the_relay_is_named,
         behind_nginx_it_works_or_both_sides_say_what_to_change, a_proxy_is_used_unless_it_is_exempt_or_malformed,
         telemetry_goes_through_a_proxy_unless_it_stays_on_this_machine, a_proxy_that_refuses_is_named,
         what_may_still_come_at_boot_is_no_usage_error]

if __name__ == "__main__":
    if not NGINX or not TINYPROXY:
        print("skipped: nginx or tinyproxy is missing (scripts/setup --test)")
        sys.exit(77)
    with concurrent.futures.ThreadPoolExecutor(len(CASES)) as pool:
        sys.exit(cli.main([reporter(case.__name__, pool.submit(run, case)) for case in CASES]))
