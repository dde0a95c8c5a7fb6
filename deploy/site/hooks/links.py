"""Gives headings the anchors that a git host gives them, turns links between Markdown files into links between pages, and warns of dead ones."""

import html
import logging
import posixpath
import re
from pathlib import Path
from typing import Any

log = logging.getLogger("mkdocs.links")
ROOT = Path(__file__).resolve().parents[3]
HEADING = re.compile(r"<h([1-6])>(.*?)</h\1>")
# A row about one key, log event, alert or code of an error.
NAMED_ROW = re.compile(r"<tr>(?=\s*<td[^>]*><code>(\w+[._][\w.]+|Pillarbox\w+)</code></td>)")
LINK = re.compile(r'<a href="(?![a-z]+:)([^"#]*)#?([^"]*)">(.*?)</a>', re.S)

anchors: dict[str, set[str]] = {}  # of each page
links: list[tuple[str, str, str]] = []  # page, target, anchor


def unique(name: str, taken: set[str]) -> str:
    free = next(n for n in (name, *(f"{name}-{i + 1}" for i in range(len(taken)))) if n not in taken)
    taken.add(free)
    return free


def anchored(content: str, page: Any) -> str:
    taken = anchors[page.file.src_uri] = set(re.findall(r' id="([^"]*)"', content))
    page.meta["sections"] = []

    def heading(m: re.Match[str]) -> str:
        text = re.sub(r"<[^>]*>", "", m[2])
        name = unique(re.sub(r"[^\w -]", "", html.unescape(text).lower()).replace(" ", "-"), taken)
        if m[1] == "1":
            page.meta["heading"] = text
        elif m[1] == "2":
            page.meta["sections"].append((name, text))
        return f'<h{m[1]} id="{name}">{m[2]}</h{m[1]}>'

    return NAMED_ROW.sub(lambda m: f'<tr id="{unique(m[1], taken)}">', HEADING.sub(heading, content))


def on_pre_build(**_: Any) -> None:
    anchors.clear()
    links.clear()


def on_page_content(content: str, page: Any, files: Any, **_: Any) -> str:
    here = page.file.src_uri

    def target_of(path: str) -> str:
        return posixpath.normpath(posixpath.join(posixpath.dirname(here), path)) if path else here

    def link(m: re.Match[str]) -> str:
        target, anchor, text = target_of(m[1]), m[2], m[3]
        if target.startswith("../"):  # the site has no copy of the source, so it names the file
            source = posixpath.normpath("deploy/docs/" + target)
            if not (ROOT / source).exists():
                log.warning("%s: there is no %s", here, source)
            named = f"<code>{source}</code>"
            return named if re.sub(r"<[^>]*>", "", text) in source else f'{text} <span class="source">({named} in the source)</span>'
        in_folder = sorted(f.src_uri for f in files.documentation_pages() if posixpath.dirname(f.src_uri) == target)
        file = files.get_file_from_path(target + "/README.md") or files.get_file_from_path(in_folder[0] if in_folder else target)
        if file is None:
            log.warning("%s: there is no %s", here, target)
            return text
        links.append((here, file.src_uri, anchor))
        return f'<a href="{file.url_relative_to(page.file) if m[1] else ""}{anchor and "#" + anchor}">{text}</a>'

    for image in re.findall(r'<img src="([^"]*)"', content):
        if files.get_file_from_path(target_of(image)) is None:
            log.warning("%s: the picture %s is not among the pages", here, image)
    return LINK.sub(link, anchored(content, page))


def on_post_build(**_: Any) -> None:
    for page, target, anchor in links:
        if anchor and anchor not in anchors.get(target, ()):
            log.warning("%s: %s has no heading #%s", page, target, anchor)
