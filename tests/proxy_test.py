#!/usr/bin/env python3
"""The proxy port, with curl and with Chromium, against a site that has a redirect and a WebSocket."""

import base64
import contextlib
import hashlib
import http.server
import queue
import shutil
import subprocess
import sys

import cli_support as cli
import forward_support as forward
from join_support import Hosts, meet

SITE = "photos.nas.home.internal"
PAGE = b"""<script>
const socket = new WebSocket(`ws://${location.host}/socket`);
socket.onopen = () => socket.send("ping");
socket.onmessage = (message) => fetch(`/seen/${message.data}${location.pathname}`);
</script>"""


class Photos(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in {"Content_Type": "text/html", "Content_Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        if self.path == "/":
            self.answer(302, Location=f"http://{self.headers['Host']}/album")
        elif self.path == "/socket":
            self.echo_in_upper_case()
        else:
            if self.path.startswith("/seen/"):
                self.server.seen.put((self.headers["Host"], self.path))
            self.answer(200, PAGE)

    def do_POST(self):
        self.answer(200, str(len(self.rfile.read(int(self.headers["Content-Length"])))).encode())

    def echo_in_upper_case(self):
        """One short text frame of RFC 6455."""
        proof = hashlib.sha1((self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").encode()).digest()
        self.answer(101, Upgrade="websocket", Connection="Upgrade", Sec_WebSocket_Accept=base64.b64encode(proof).decode())
        size, mask = self.rfile.read(2)[1] & 0x7F, self.rfile.read(4)
        text = bytes(byte ^ mask[i % 4] for i, byte in enumerate(self.rfile.read(size)))
        self.wfile.write(bytes([0x81, size]) + text.upper())
        self.close_connection = True


@contextlib.contextmanager
def proxied(home):
    """The laptop's proxy address, the laptop, and the site's server."""
    with Hosts(home) as hosts, http.server.ThreadingHTTPServer(("127.0.0.1", 0), Photos) as site:
        site.seen = queue.Queue()
        forward.in_background(site.serve_forever)
        hosts.callback(site.shutdown)
        hub, port = hosts.init(), forward.free_address()
        nas, laptop = (hosts.join(hub, "node", grants=("--name", name)) for name in ("nas", "laptop"))
        meet(nas, laptop)
        nas.say("expose", "photos", site.server_port, "--allow", "laptop")
        nas.say("expose", "secrets", site.server_port, "--allow", "home.hub")
        laptop.say("proxy", port)
        cli.wait_until(lambda: len(laptop.ask("services")["services"]) == 2, 20, "the services are known")
        yield port, laptop, site


def curl(home, *words, data=None):
    done = subprocess.run(["curl", "-sS", *words], input=data, capture_output=True, env=cli.clean_environment(home), timeout=forward.SECONDS, check=False)
    return done.returncode, (done.stdout + done.stderr).decode()


def curl_speaks_each_dialect(home):
    with proxied(home) as (port, _, _):
        for proxy in (("-x", f"socks5h://{port}"), ("-x", f"http://{port}"), ("-x", f"http://{port}", "--proxytunnel")):
            assert curl(home, *proxy, "-L", SITE) == (0, PAGE.decode()), proxy
            assert curl(home, *proxy, "--data-binary", "@-", "photos.nas.internal:8080", data=bytes(3_000_000)) == (0, "3000000"), proxy


def other_destinations_are_refused_with_the_reason(home):
    with proxied(home) as (port, laptop, site):
        for url, reason in ((f"127.0.0.1:{site.server_port}", "only to services of the mesh"), ("localhost", "only to services of the mesh"),
                            ("secrets.nas.home.internal", "not allowed"), ("photos.nsa.home.internal", "did you mean")):
            assert reason in curl(home, "-x", f"http://{port}", url)[1], url
            assert curl(home, "-x", f"socks5h://{port}", url)[0] == 97, url
        assert "only to services of the mesh" in laptop.say("debug", "connections", "--failed", "--json")
        _, both = curl(home, "-x", f"http://{port}", f"{SITE}/album", "secrets.nas.home.internal/album")
        assert both.count("<script>") == 1 and "not allowed" in both, "a connection is not reused for another service"


def chromium_follows_a_redirect_and_opens_a_websocket(home):
    if not shutil.which("chromium"):
        raise cli.Skipped("chromium is not installed")
    with proxied(home) as (port, _, site):
        # The rule for the resolver keeps the browser from dialling anything but the proxy.
        for number, setting in enumerate((f"--proxy-pac-url=http://{port}/proxy.pac", f"--proxy-server=socks5://{port}")):
            with cli.Program(home, "--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--remote-debugging-port=0",
                             f"--user-data-dir={home}/profile{number}", f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {port.split(':')[0]}",
                             setting, f"http://{SITE}/", program=shutil.which("chromium")) as browser:
                cli.wait_until(lambda: not site.seen.empty(), 60, f"the page reports what its WebSocket has answered, with {setting}")
                assert site.seen.get() == (SITE, "/seen/PING/album")
                browser.end()


if __name__ == "__main__":
    sys.exit(cli.main([curl_speaks_each_dialect, other_destinations_are_refused_with_the_reason, chromium_follows_a_redirect_and_opens_a_websocket]))
