#!/usr/bin/env python3
"""Programs that were compiled with an earlier grapevine.h work with today's library.

Builds have no debug information of types. So each header is compiled into a small library of its own, with a variable
for each function and each type, and abidiff compares those. The real library must export every function.
"""

import re
import subprocess
import sys
from pathlib import Path

import cli_support as cli

HEADER = Path("include/grapevine.h").read_text()
RELEASED = sorted(Path("tests/abi").glob("*.h"))
FIXED = {"grapevine_bytes", "grapevine_field"}  # They are members of other structures, or in arrays.


def functions(header):
    return set(re.findall(r"^(?:grapevine_error\*|void) (grapevine_\w+)\(", header, re.MULTILINE))


def structures(header):
    bare = re.sub(r"/\*.*?\*/", "", header, flags=re.DOTALL)
    return dict(re.findall(r"typedef struct (\w+) \{(.*?)\}", bare, re.DOTALL)), bare


def probe(header, old, library):
    """Members that were appended since `old` are left out: they are the one change that is allowed."""
    (bodies, text), (old_bodies, _) = structures(header), structures(old)
    for name in set(bodies) & set(old_bodies) - FIXED:
        kept = "".join(f"{member};" for member in bodies[name].split(";")[:-1][:old_bodies[name].count(";")])
        text = text.replace(f"struct {name} {{{bodies[name]}}}", f"struct {name} {{{kept}}}")
    text += "".join(f"__typeof__({name})* probe_{name};\n" for name in sorted(functions(header)))
    text += "".join(f"enum {name} probe_{name};\n" for name in re.findall(r"enum (\w+) \{", text))
    subprocess.run(["cc", "-std=c99", "-pedantic-errors", "-g", "-shared", "-fPIC", "-xc", "-", "-o", library],
                   input=text.encode(), check=True)
    return library


def differences(home, old, new):
    libraries = probe(old, old, home / "old.so"), probe(new, old, home / "new.so")
    done = subprocess.run(["abidiff", "--no-added-syms", *libraries], capture_output=True, text=True, check=False)
    assert done.returncode & 3 == 0, f"abidiff has failed: {done.stderr}"
    return done.stdout if done.returncode else ""


def the_header_is_compatible_with_each_release(home):
    assert RELEASED
    for released in RELEASED:
        found = differences(home, released.read_text(), HEADER)
        assert not found, f"since {released}: {found}"


def the_library_exports_the_header_with_versions(_home):
    symbols = subprocess.run(["nm", "-D", "--defined-only", cli.BIN.parent / "lib/libgrapevine.so"], capture_output=True,
                             text=True, check=True).stdout
    exported = dict(re.findall(r" (grapevine_\w+)@@(\w+)", symbols))
    assert set(exported) == functions(HEADER), set(exported) ^ functions(HEADER)
    earlier = set()
    for released in RELEASED:  # The name of the file is the version of the functions that it added.
        added = functions(released.read_text()) - earlier
        assert {exported[name] for name in added} <= {released.stem}, released
        earlier |= added


def each_kind_of_break_is_noticed_and_growth_is_not(home):
    def changed(before, after):
        assert before in HEADER, before
        return differences(home, HEADER, HEADER.replace(before, after))
    for before, after in (("    uint64_t epoch;\n    uint64_t offset;", "    uint64_t offset;\n    uint64_t epoch;"),
                          ("    uint64_t epoch;", "    uint64_t added;\n    uint64_t epoch;"),
                          ("    int64_t time_ms;", ""),
                          ("} grapevine_field;", "int added; } grapevine_field;"),
                          ("uint64_t payload_max;", "uint32_t payload_max;"),
                          ("GRAPEVINE_RESET = 9", "GRAPEVINE_RESET = 99"),
                          ("grapevine_cancel(grapevine_node node, uint64_t tag)", "grapevine_cancel(grapevine_node node)"),
                          ("grapevine_leave(grapevine_node", "grapevine_depart(grapevine_node")):
        assert changed(before, after), f"not noticed: {after!r} in place of {before!r}"
    for before, after in (("} grapevine_item;", "int added; } grapevine_item;"),
                          ("GRAPEVINE_STOPPED = 12", "GRAPEVINE_STOPPED = 12, GRAPEVINE_ADDED = 13"),
                          ("void grapevine_free(", "void grapevine_added(void);\nvoid grapevine_free(")):
        assert not changed(before, after), changed(before, after)


if __name__ == "__main__":
    sys.exit(cli.main([the_header_is_compatible_with_each_release, the_library_exports_the_header_with_versions,
                       each_kind_of_break_is_noticed_and_growth_is_not]))
