#!/usr/bin/env python3
"""The README, the tutorials and the guides, typed from their own text on hosts behind routers (manual_support.py).
Then every host is restarted, and the result of the page must still hold.

Usage: manual_test.py [PAGE...]     For one page, it shows what the commands have printed.
"""

import os
import re
import sys
from pathlib import Path

import cli_support as cli
import nat_lab
from manual_support import ROOT, STEP, Reader

HERE = ["README.md", "docs/tutorials/demo.md", "docs/tutorials/tutorial.md", "docs/tutorials/embedding.md", "python/README.md",
        *(f"docs/guides/{name}.md" for name in ("web", "sensor", "workers", "relayed", "stolen", "peering", "remote"))]
# These need a release or other servers. `scripts/interop` with this scenario runs them.
ELSEWHERE = {"docs/tutorials/install.md": "packaged", **{f"docs/guides/{name}.md": "packaged" for name in ("service", "ssh", "backup", "containers")},
             "docs/guides/database.md": "manual", "docs/guides/monitoring.md": "manual", "docs/guides/clusters.md": "engine",
             "docs/guides/pipeline.md": "pipeline"}
WITHOUT_RESULT = {"docs/guides/backup.md", "docs/guides/clusters.md"}  # Other guides and the examples have theirs.
BY_CI = {"In the sources"}  # scripts/up and scripts/test
ROUTERS = {"server": None, "spare": None, "cloud": None, "office": "no-udp"}  # Each other host is in a home of its own.
LIB = cli.BIN.parent.resolve() / "lib"


def environment(home):
    """What an installation gives: the command, the Python package, and the library for pkg-config."""
    (home / "grapevine.pc").write_text(f"Name: grapevine\nDescription:\nVersion: 0\nCflags: -I{ROOT}/include\n"
                                       f"Libs: -L{LIB} -Wl,-rpath,{LIB} -lgrapevine\n")
    (home / "python3").symlink_to(sys.executable)
    return {"PATH": f"{cli.BIN.resolve()}:{home}:{os.environ['PATH']}", "PKG_CONFIG_PATH": str(home), "PYTHONUNBUFFERED": "1",
            "PYTHONPATH": str(ROOT / "python"), "GRAPEVINE_LIBRARY": str(LIB / "libgrapevine.so")}


class Host:
    def __init__(self, lab, name, env):
        kind = ROUTERS.get(name, "port-restricted")
        self.site = lab.site(f"net-{name}", kind, delay=0.005) if kind else None
        self.host = (self.site or lab).host(name)
        self.home, self.unplug, self.plug, self.env = self.host.home, self.host.unplug, self.host.plug, env

    def popen(self, command, **options):
        return self.host.popen(command, env=self.env, **options)

    def switch_off(self):
        """It has no programs but those of the reader."""

    switch_on = switch_off


def case_of(page):
    def case(home):
        env = environment(home)
        with nat_lab.Lab() as lab, Reader(lambda name: Host(lab, name, env)) as reader:
            reader.follow(page, BY_CI)
            if reader.results:
                reader.restart_all()
                reader.check_results()
            if len(sys.argv) == 2:
                print(reader.printed)
    case.__name__ = page
    return case


def no_example_is_left_out(_home):
    navigation = (ROOT / "mkdocs.yml").read_text().partition("- Tutorials:")[2].partition("- Concepts:")[0]
    pages = {"README.md", "python/README.md", *(f"docs/{name}" for name in re.findall(r"[\w/-]+\.md", navigation))}
    assert pages == {*HERE, *ELSEWHERE}, pages ^ {*HERE, *ELSEWHERE}
    for page in pages:
        if "guides" in page and page not in WITHOUT_RESULT:
            assert "<!-- test: result " in (ROOT / page).read_text(), f"{page} names no result"
        rest = STEP.sub("", (ROOT / page).read_text())
        for language, text in re.findall(r"^```(.*?)\n(.*?)^```$", rest, re.MULTILINE | re.DOTALL):
            assert language == "text" and not re.search(r"^(\$ )?grapevine [a-z]", text, re.MULTILINE), f"{page}: no title: {text}"
        assert not re.search(r"^    \S", rest, re.MULTILINE), f"{page} has an indented example"


if __name__ == "__main__":
    if reason := nat_lab.why_not():
        print("skipped:", reason)
        sys.exit(77)
    pages = [str(Path(page)) for page in sys.argv[1:]]
    sys.exit(cli.main([*map(case_of, pages)] or [no_example_is_left_out, *map(case_of, HERE)]))
