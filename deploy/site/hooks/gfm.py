"""Renders the pages with cmark-gfm, as a git host does. The parser of mkdocs reads nested lists, code in lists and "\\|" in tables differently."""

import re
from pathlib import Path
from typing import Any

import cmarkgfm  # type: ignore


def labelled(table: re.Match[str]) -> str:
    """Gives each cell its column's heading, which a phone shows before it."""
    headings = [re.sub(r"<[^>]*>", "", heading) for heading in re.findall(r"<th\b[^>]*>(.*?)</th>", table[0])]
    labels = iter(headings * table[0].count("<tr>"))
    return re.sub(r"<td\b", lambda _: f'<td data-label="{next(labels)}"', table[0])


def in_lines(block: re.Match[str]) -> str:
    """Marks each line and its trailing comment, so that site.css can wrap them. The text does not change, so it can be copied."""
    if re.search(r"^[ |]+\|$", block[2], re.M):  # a drawing, which scrolls instead
        return block[0]
    lines = [re.sub(r"(?<=\S)( +)(# .*)", r'<span class="gap">\1</span><span class="comment">\2</span>', line) for line in block[2].splitlines()]
    return block[1] + "".join(f'<span class="line">{line}\n</span>' for line in lines)


def on_page_markdown(markdown: str, **_: Any) -> str:
    return ""


def on_page_content(content: str, page: Any, **_: Any) -> str:
    html = cmarkgfm.markdown_to_html_with_extensions(Path(page.file.abs_src_path).read_text(), extensions=["table", "strikethrough"])
    html = re.sub(r"(<pre[^>]*><code[^>]*>)([^<]*)", in_lines, html)
    html = html.replace("<pre", '<pre tabindex="0"')  # so that a keyboard can scroll it
    return re.sub(r"<table>.*?</table>", labelled, html, flags=re.S)
