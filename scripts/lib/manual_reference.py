"""The parts of the manual that are generated: from the command in $GRAPEVINE_PROGRAM, and from the sources."""

import ast
import json
import os
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WIRE = {"Encoding": "postcard envelope strict_envelope trace_codec",
        "iroh's formats": "addr gossip relay endpoint_txt pkarr",
        "Within a mesh": "digest mesh delivery path_probe address_offer",
        "Between meshes": "summary resolve watch",
        "Admission": "admission issuer_certificate join_token mesh_record admission_messages",
        "Events": "topic_names event_batch event_frames event_cursor event_holders event_files"}
ACCESS = {"reads": "It only reads. From another node, it needs the grant to observe.",
          "changes": "From another node, it needs the grant to manage.",
          "opens_network": "From another node, it needs the grant to manage, and `--remote-rules` here.",
          "changes_locally": "It works only on the node's own host.", "uses": "It works only on the node's own host."}


def ask(*words):
    return subprocess.check_output([os.environ["GRAPEVINE_PROGRAM"], *words], text=True, env={"COLUMNS": "90", "HOME": "/nonexistent"})


def table(head, rows):
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("| " + " | ".join(line) + " |" for line in lines)


def commands():
    for title, rows in re.findall(r"^([A-Z].*):\n((?:  .*\n)+)", ask("help", "all"), re.MULTILINE):
        yield f"## {title}"
        for name in re.findall(r"^  ([a-z][a-z -]*?)  ", rows, re.MULTILINE):
            yield f"### grapevine {name}\n\n```text\n{ask(*name.split(), '--help')}```"


def settings():
    keys = {row["variable"]: row["key"] for row in json.loads(ask("config", "--json"))["settings"]}
    options = re.split(r"\n  (?=--)", re.sub(r"\n\n.*", "", ask("node", "--help").partition("Options:")[2].partition("\n\nOrder of precedence")[0]))
    rows = [(f"`{flag}`<br>`{variable}`<br>`{keys.pop(variable)}`", " ".join(text.split()).replace("*", "\\*")) for option in options
            for flag, text, variable in re.findall(r"^(--\S+(?: \S+)?)\s{2,}(.*)\[(MESH_\w+)\]$", option, re.DOTALL)]
    assert not keys, f"the help of grapevine node lacks {keys}"
    yield table(("flag, variable, key", "meaning"), rows)


def operations():
    for one in json.loads(ask("call", "--json"))["operations"]:
        yield f"## {one['name']}\n\n{one['summary'][0].upper()}{one['summary'][1:]}." + " " + ACCESS[one["access"]]
        if one["library_function"]:
            yield f"It turns its connection into a stream. In a library, use {one['library_function']}."
        if one["arguments"]:
            yield table(("argument", "value", "meaning"), [(f"`{row['name']}`", row["rule"], row["help"]) for row in one["arguments"]])
        yield f"Result: `{one['result']}`"


def metrics():
    source = "".join((ROOT / f"src/telemetry/metric_{part}.hpp").read_text() for part in ("catalogue", "table"))
    source += "".join(file.read_text() for file in ROOT.glob("src/services/*/*_module.cpp") if file.parent.name != "echo")
    source = source.replace("telemetry::", "")
    labels = dict(re.findall(r'metrics::(\w+),\s*"(\w+)"', source))  # Of the metrics that services share.
    source = re.sub(r"MetricSpec (\w+)(\{.*?\});", lambda found: f'{found[2]}, "{labels.get(found[1], "")}"', source, flags=re.DOTALL)
    specs = re.findall(r'\{"([\w.]+)",\s*"([^"]*)",\s*"([A-Z][^"]*)"(?:,\s*(?:Instrument::|k)(\w+))?\}(?:,\s*"(\w+)")?', source)
    assert specs
    yield table(("metric", "kind", "unit", "label", "meaning"),
                [(f"`{name}`", kind.lower() or "counter", unit, label, text) for name, unit, text, kind, label in sorted(specs)])


def spans():
    """Their descriptions are written by hand, so this only checks that none is missing."""
    page = (ROOT / "docs/reference/telemetry.md").read_text()
    for name in re.findall(r'SpanSpec \w+\{"([\w.]+)"', (ROOT / "src/telemetry/catalogue.hpp").read_text()):
        assert f"`{name}`" in page or f"`.{name.rpartition('.')[2]}`" in page, f"docs/reference/telemetry.md lacks the span {name}"
    return []


def header(path, language):
    text = re.sub(r"^#(pragma once|include .*)\n+", "", (ROOT / path).read_text(), flags=re.MULTILINE)
    return f"## {path.removeprefix('include/')}\n\n```{language}\n{text}```"


def cpp():
    return [header(f"include/grapevine/{file.name}", "cpp") for file in sorted((ROOT / "include/grapevine").glob("*.hpp"))]


def c():
    return [header("include/grapevine.h", "c")]


def is_public(node):
    return not getattr(node, "name", "").startswith("_") or node.name == "__init__"


def outline(node, depth=0):
    """The definition as in a stub file: signatures, fields and docstrings."""
    indent = "    " * depth
    if isinstance(node, ast.AnnAssign):
        return [] if ast.unparse(node.target).startswith("_") else [indent + ast.unparse(node)]
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
        return [f'{indent}"""{node.value.value}"""']
    if not isinstance(node, (ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)) or not is_public(node):
        return []
    body = node.body if isinstance(node, ast.ClassDef) else node.body[:1] * bool(ast.get_docstring(node))
    node.body = []
    head = [indent + line for line in ast.unparse(node).strip().splitlines()]
    return ["", *head, *(line for member in body for line in outline(member, depth + 1))]


def python():
    package = ROOT / "python/grapevine"
    exported = re.findall(r'^    "(\w+)",$', (package / "__init__.py").read_text(), re.MULTILINE)
    for module, pattern in (("grapevine", "_*.py"), ("grapevine.blocking", "blocking.py"), ("grapevine.testing", "testing.py")):
        yield f"## {module}"
        nodes = [node for file in package.glob(pattern) for node in ast.parse(file.read_text()).body if hasattr(node, "name")]
        for node in sorted(nodes, key=lambda node: (node.name != "Node", node.name)):
            if node.name in exported or (module != "grapevine" and is_public(node)):
                yield f"### {node.name}\n\n```python" + "\n".join(outline(node)).join(("", "\n```"))


def wire():
    for title, names in WIRE.items():
        yield f"## {title}"
        for name in names.split():
            comment = re.search(r"(^//.*\n)+", next(ROOT.glob(f"src/**/wire/{name}.hpp")).read_text(), re.MULTILINE)[0]
            yield f"### {name}\n\n```text\n{re.sub(r'(?m)^// ?', '', comment)}```"
