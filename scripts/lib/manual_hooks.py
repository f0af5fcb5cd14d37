"""Hooks of MkDocs: parts that come from elsewhere than docs/, and links to the sources, which the site does not have."""

import logging
import os
import re
from pathlib import Path

from mkdocs.structure.files import File

import manual_reference  # MkDocs puts this folder on the path.

ROOT = Path(__file__).resolve().parent.parent.parent
PYTHON = ROOT / "python/README.md"


def on_files(files, config):
    files.append(File.generated(config, "reference/python.md", content=PYTHON.read_text() + "\n<!-- generated: python -->"))
    return files


def on_page_markdown(markdown, page, **_):
    folder = (ROOT / "docs" / page.file.src_uri).parent

    def rewrite(link):
        target = (folder / link[2].partition("#")[0]).resolve()
        if target == PYTHON:
            return f"[{link[1]}]({os.path.relpath(ROOT / 'docs/reference/python.md', folder)})"
        if target.is_relative_to(ROOT / "docs"):
            return link[0]
        if not target.exists():
            logging.getLogger("mkdocs").warning("%s: the link to %s is dead", page.file.src_uri, link[2])
        path = f"`{target.relative_to(ROOT)}`"
        return path if link[1].strip("`") in path else f"{link[1]} ({path})"

    markdown = re.sub(r"\[([^][]+)\]\((\.\./[^)]+)\)", rewrite, markdown)
    markdown = re.sub(r"<!-- test: .*? -->\n", "", markdown)
    return re.sub(r"<!-- generated: (\w+) -->", lambda part: "\n\n".join(getattr(manual_reference, part[1])()), markdown)
