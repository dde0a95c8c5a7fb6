"""Writes the text that theme/search.js searches. It is a script, since a page that is opened from disk may not fetch other files."""

import html
import json
import re
from pathlib import Path
from typing import Any

# (kind, pattern with anchor, title and text). What one has matched, the later ones do not see.
PARTS = [("entry", re.compile(r'<dt id="([^"]*)">(.*?)</dt>(.*?)</dd>', re.S)),
         ("row", re.compile(r'<tr id="([^"]*)">(.*?)</td>(.*?)</tr>', re.S)),
         ("section", re.compile(r'<h[1-6] id="([^"]*)">(.*?)</h[1-6]>(.*?)(?=<h[1-6] |\Z)', re.S))]

parts: list[dict[str, str]] = []


def plain(markup: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup.replace("</p>", " "))).split())


def on_pre_build(**_: Any) -> None:
    parts.clear()


def on_page_content(content: str, page: Any, **_: Any) -> None:
    rest = re.sub(r"<(details|thead)>.*?</\1>", "", content, flags=re.S)  # the answers of routes repeat the same members many times
    for kind, pattern in PARTS:
        parts.extend({"kind": kind, "url": f"{page.url}#{anchor}", "page": plain(page.meta["heading"]), "title": plain(title), "text": plain(text)}
                     for anchor, title, text in pattern.findall(rest))
        rest = pattern.sub("", rest)


def on_post_build(config: Any) -> None:
    Path(config.site_dir, "search-index.js").write_text(f"window.searchIndex = {json.dumps(parts, separators=(',', ':'))};\n")
