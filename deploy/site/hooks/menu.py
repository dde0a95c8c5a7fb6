"""Makes OPERATING.md the first page, and its tables the menu: a heading is a group, and each link in a table is an entry."""

import re
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File  # type: ignore

HOME = "OPERATING.md"
LOGO = Path(__file__).resolve().parents[2] / "console" / "logo.svg"


def entry(docs: Path, title: str, target: str) -> dict[str, Any]:
    """A folder becomes a group of its pages."""
    if (docs / target).is_dir():
        pages = sorted((docs / target).glob("*.md"))
        return {title: [{page.read_text().split("\n")[0].lstrip("# ").replace("`", ""): f"{target}/{page.name}"} for page in pages]}
    return {title: target}


def on_config(config: Any) -> None:
    docs = Path(config.docs_dir)
    config.nav = [{"Overview": HOME}]
    for group in (docs / HOME).read_text().split("\n## ")[1:]:
        heading, *lines = group.split("\n")
        links = [link for line in lines if line.startswith("|") for link in re.findall(r"\[([^]]+)\]\(([^)]+)\)", line)]
        config.nav.append({heading: [entry(docs, title, target) for title, target in links]})
    # Leaves out the sitemap of mkdocs, which would need the site's address.
    config.theme.static_templates.clear()
    del config.theme.dirs[1:]


def on_files(files: Any, config: Any) -> None:
    home = files.get_file_from_path(HOME)
    home.url = home.dest_uri = "index.html"
    home.abs_dest_path = str(Path(config.site_dir, home.url))
    files.append(File(LOGO.name, str(LOGO.parent), config.site_dir, False))
