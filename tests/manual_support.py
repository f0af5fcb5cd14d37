"""Runs the examples of a page of the manual as they stand, in their order. A block's title says what to do with it:

    ```sh title="On the laptop"     Each line is typed on the host of that name, and must exit with 0.
    ```python title="worker.py"     Every host gets this file, and so for other languages.

A line that ends with `# keeps running` stays in the background. One that ends with `# prints: TEXT` is repeated until it
prints that, with any exit code. `gvinvite...` and the like stand for the last such word that a command has printed. An
HTML comment `<!-- test: VERB HOST WORDS -->` does what the page asks of its reader in words; see Reader. The verb `given` types what
the page assumes, and `result` a line that shows what the page has achieved, which must hold after every host has restarted.
"""

import contextlib
import os
import re
import signal
import subprocess
import tempfile
import time
from pathlib import Path

import cli_support as cli

ROOT = Path(__file__).resolve().parent.parent
STEP = re.compile(r'^```(\w+) title="([^"]+)"\n(.*?)^```$|^<!-- test: (.*?) -->$', re.MULTILINE | re.DOTALL)
PLACEHOLDER = re.compile(r"\b(gv[a-z]+)\.\.\.")
SECONDS = 60


class Reader(contextlib.ExitStack):
    """`host_named` gives a host: its `home` folder; `popen(command, **options)`, which starts a program there; and
    `switch_off()` and `switch_on()`. If the hosts `are_prepared`, they have already what pages assume."""

    def __init__(self, host_named, are_prepared=False):
        super().__init__()
        self.are_prepared, self.results, self.off = are_prepared, [], {}
        self.host_named, self.hosts, self.files = host_named, {}, {}
        self.running, self.printed, self.replaced, self.last_output = [], "", {}, None

    def follow(self, page, leave_out=(), part=lambda text: text):
        steps = STEP.findall(part((ROOT / page).read_text()))
        assert steps, f"{page} has no example"
        for language, title, text, request in steps:
            if request:
                verb, name, *words = request.split(maxsplit=2)
                getattr(self, f"do_{verb}")(self.host(name), *words)
            elif language != "sh":
                self.files[title] = self.filled(text)
            elif title not in leave_out:
                for line in filter(str.strip, text.replace("\\\n", "").splitlines()):
                    self.type(self.host(title.split()[-1]), line)

    def host(self, name):
        if name not in self.hosts:
            self.hosts[name] = self.host_named(name)
        return self.hosts[name]

    def filled(self, text):
        def last(word):
            return (re.findall(rf"\b{word[1]}[a-z0-9]{{20,}}", self.printed) or [word[0]])[-1]
        for old, new in self.replaced.items():
            text = text.replace(old, new)
        return PLACEHOLDER.sub(last, text)

    def start(self, host, line):
        for name, text in self.files.items():
            (host.home / name).parent.mkdir(exist_ok=True)
            (host.home / name).write_text(text)
        output = self.enter_context(tempfile.NamedTemporaryFile("a+"))
        process = host.popen(["bash", "-o", "pipefail", "-c", self.filled(line)], cwd=host.home, stdin=subprocess.DEVNULL,
                             stdout=output, stderr=output, start_new_session=True)
        self.callback(end, process, signal.SIGKILL)
        return process, Path(output.name)

    def run(self, host, line):
        process, output = self.start(host, line)
        try:
            process.wait(SECONDS * cli.SLOW)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"{line}\ndoes not end: {output.read_text()}") from None
        self.printed += output.read_text()
        return process.returncode, output.read_text()

    def type(self, host, line):
        if "# keeps running" in line:
            process, output = self.start(host, line)
            self.running.append((host, line, process))
            self.last_output = output
            wanted = '"ready"' if re.match(r"grapevine (init|join|node|serve) ", line) else "\n"
            cli.wait_until(lambda: wanted in output.read_text() or process.poll() is not None, SECONDS, f"output of: {line}")
            assert process.poll() is None, f"{line}\nhas ended: {output.read_text()}"
        elif wanted := line.partition("# prints: ")[2]:
            deadline = time.monotonic() + SECONDS * cli.SLOW

            def prints():
                output = self.run(host, line)[1]
                assert wanted in output or time.monotonic() < deadline, f"{line}\nprints: {output}"
                return wanted in output
            cli.wait_until(prints, 3 * SECONDS, line, look_ms=500)
        else:
            code, output = self.run(host, line)
            assert code == 0, f"{line}\nexits with {code}: {output}"

    def do_type(self, host, line):
        self.type(host, line)

    def do_await(self, _host, text):
        """Waits until the program that was started last has printed the text."""
        cli.wait_until(lambda: text in self.last_output.read_text(), SECONDS, f"the output '{text}'")

    def do_given(self, host, line):
        if not self.are_prepared:
            self.type(host, line)

    def do_result(self, host, line):
        self.results.append((host, line))
        self.type(host, line)

    def check_results(self):
        for host, line in self.results:
            self.type(host, line)

    def do_switch_off(self, host):
        """A power cut."""
        self.off[host] = [line for at, line, _ in self.running if at is host]
        for entry in [entry for entry in self.running if entry[0] is host]:
            self.running.remove(entry)
            end(entry[2], signal.SIGKILL)
        host.switch_off()

    def do_switch_on(self, host):
        """Starts again what was running. Nobody types the options of `init` or `join` again."""
        host.switch_on()
        for line in self.off.pop(host):
            self.type(host, re.sub(r"^grapevine (init|join) [^#]*", "grapevine node ", line))

    def do_reboot(self, host):
        self.do_switch_off(host)
        self.do_switch_on(host)

    def restart_all(self):
        hosts = list(dict.fromkeys(self.hosts.values()))
        for host in hosts:
            if host not in self.off:
                self.do_switch_off(host)
        for host in hosts:
            self.do_switch_on(host)

    def do_interrupt(self, host, word=""):
        """Ctrl-C for the first program on the host whose line has this word."""
        entry = next(entry for entry in self.running if entry[0] is host and word in entry[1])
        self.running.remove(entry)
        end(entry[2], signal.SIGINT)

    def do_copy(self, host, words):
        """HOST FILE OTHER_HOST"""
        file, other = words.split()
        subprocess.run(["cp", "-p", host.home / file, self.host(other).home], check=True)

    def do_replace(self, _host, words):
        """HOST OLD with NEW, for what only the reader can know."""
        old, new = words.split(" with ")
        self.replaced[old] = new

    def do_unplug(self, host):
        host.unplug()

    def do_plug(self, host):
        host.plug()


def end(process, number):
    if process.poll() is None:
        os.killpg(process.pid, number)  # The group is its own.
    process.wait(SECONDS * cli.SLOW)
