"""OpenSSH into a leaf behind a symmetric NAT, with the default keep-alive: after it has been idle, after its address has
changed, and after its hub has died while another lives. In the full form it is idle for an hour."""

import subprocess
import sys
import time
from pathlib import Path

import engines
from harness import Failure
from peers import Unavailable
from sites import pause, wait_for

sys.path.append(str(Path(__file__).resolve().parent.parent / "tests"))
import nat_lab  # noqa: E402

IDLE_SECONDS = {"short": 70, "full": 3600}


def run(grapevine, programs, _seed, form):
    if reason := nat_lab.why_not():
        raise Unavailable(reason)
    server, client = programs
    with nat_lab.Lab() as lab:
        first, second = lab.host("first"), lab.host("second")
        pump = lab.site("field", "symmetric", delay=0.02).host("pump")
        laptop = lab.site("office", "symmetric", delay=0.01).host("laptop")
        authority, key = first.home / "authority", laptop.home / "key"

        def start(host, *words):
            process = host.popen([grapevine, *words], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            process.stdout.readline()
            return process

        def say(host, *words):
            return host.run([grapevine, *words], capture_output=True, text=True).stdout.strip()

        def log_in(when, seconds):
            began = time.monotonic()
            words = [client, "-F", "/dev/null", "-i", key, "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null",
                     "-p", "12222", "127.0.0.1", "echo", "in"]
            while (done := laptop.run(words, capture_output=True, text=True, timeout=120)).stdout != "in\n":
                if time.monotonic() - began > seconds:
                    raise Failure(f"no login {when}: {done.stderr[-300:]}")
                pause(1)
            return f"{time.monotonic() - began:.1f} s {when}"

        hub = start(first, "init", "farm", "--authority-file", authority)
        start(second, "join", say(first, "invite", "--hub", "--authority", authority))
        start(laptop, "join", say(first, "invite", "--type", "laptop"), "--forward", "127.0.0.1:12222=pump/ssh")
        start(pump, "join", say(first, "invite", "--leaf", "--type", "sensor", "--name", "pump"),
              "--expose", "ssh=127.0.0.1:2222", "--allow", "ssh=farm.laptop")
        laptop.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key])
        Path("/run/sshd").mkdir(exist_ok=True)
        pump.popen([server, "-De", "-f", "/dev/null", "-h", key, "-o", "ListenAddress=127.0.0.1:2222", "-o",
                    f"AuthorizedKeysFile={key}.pub", "-o", "StrictModes=no"], stderr=subprocess.DEVNULL)
        wait_for(lambda: "pump" in say(laptop, "ls", "--leaves"), 30, "the leaf attaches")
        pause(IDLE_SECONDS[form])
        results = [log_in(f"after {IDLE_SECONDS[form]} idle seconds", 0)]
        pump.move(lab.site("barn", "symmetric", delay=0.02))
        results.append(log_in("after its address had changed", 60))
        hub.kill()
        results.append(log_in("after its hub had died", 90))
        return "a login took " + ", ".join(results)


SCENARIOS = {"leaf-ssh": (run, lambda: engines.debian("openssh-server", "sshd", "ssh"))}
