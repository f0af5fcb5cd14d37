"""Hooks of MkDocs: pages that come from elsewhere than docs/, and links to the sources, which the site does not have."""

import logging
import os
import re
import subprocess
from pathlib import Path

from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parent.parent.parent
PYTHON = ROOT / "python/README.md"


def help_of(*words):
    return subprocess.check_output([os.environ["GRAPEVINE_PROGRAM"], *words, "--help"], text=True, env={"COLUMNS": "90"})


def commands_page():
    page = ["# Commands\n\nThis is what `grapevine COMMAND --help` prints."]
    for title, rows in re.findall(r"^(?!Options)([A-Z].*):\n((?:  .*\n)+)", help_of(), re.MULTILINE):
        page.append(f"## {title}")
        for name in re.findall(r"^  ([a-z][a-z -]*?)  ", rows, re.MULTILINE):
            page.append(f"### grapevine {name}\n\n```text\n{help_of(*name.split())}```")
    return "\n\n".join(page)


def on_files(files, config):
    files.append(File.generated(config, "commands.md", content=commands_page()))
    files.append(File.generated(config, "python.md", content=PYTHON.read_text()))
    return files


def on_page_markdown(markdown, page, **_):
    folder = (ROOT / "docs" / page.file.src_uri).parent

    def rewrite(link):
        target = (folder / link[2].partition("#")[0]).resolve()
        if target == PYTHON:
            return f"[{link[1]}]({os.path.relpath(ROOT / 'docs/python.md', folder)})"
        if target.is_relative_to(ROOT / "docs") and target.name != "status.md":
            return link[0]
        if not target.exists():
            logging.getLogger("mkdocs").warning("%s: the link to %s is dead", page.file.src_uri, link[2])
        path = f"`{target.relative_to(ROOT)}`"
        return path if link[1].strip("`") in path else f"{link[1]} ({path})"

    return re.sub(r"\[([^][]+)\]\((\.\./[^)]+)\)", rewrite, markdown)
