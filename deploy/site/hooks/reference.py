"""Adds the keys, commands, routes and metrics to their pages, from what the program PB_PROGRAM prints."""

import fnmatch
import functools
import html
import json
import logging
import os
import re
import subprocess
from collections import defaultdict
from collections.abc import Iterable
from typing import Any

log = logging.getLogger("mkdocs.reference")
METRIC_NAMES = re.compile(r"<p>Names: (.*)</p>")


@functools.cache
def printed(command: str) -> str:
    # Variables PILLARBOX_* would change what `config` prints, or make it fail.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PILLARBOX_")}
    return subprocess.run([os.environ["PB_PROGRAM"], command], env=environment, stdout=subprocess.PIPE, text=True, check=True).stdout


def code(text: str) -> str:
    return f"<code>{html.escape(text)}</code>"


def prose(text: str) -> str:
    """The program's texts are plain, with `code`."""
    return re.sub(r"`([^`]*)`", r"<code>\1</code>", html.escape(text))


def sentence(text: str) -> str:
    return f"<p>{prose(text[0].upper() + text[1:].removesuffix('.'))}.</p>"


def facts(text: str) -> str:
    return f'<p class="facts">{text}</p>'


def listed(items: Iterable[tuple[str, str]]) -> str:
    lines = "".join(f"<li>{code(name)} {prose(text)}</li>\n" for name, text in items)
    return lines and f'<ul class="parameters">{lines}</ul>'


def anchor(name: str) -> str:
    return re.sub(r"[^\w.]+", "-", name).strip("-").lower()


def entry(name: str, *parts: str) -> str:
    return f'<dt id="{anchor(name)}"><a href="#{anchor(name)}">{code(name)}</a></dt>\n<dd>' + "\n".join(parts) + "</dd>\n"


def sections(groups: Iterable[tuple[str, list[str]]]) -> str:
    return "".join(f"<h2>{title}</h2>\n<dl>{''.join(entries)}</dl>\n" for title, entries in groups if entries)


def keys(content: str, _config: Any) -> str:
    groups = defaultdict(list)
    for text, allowed, variable, key in re.findall(r"^# (.*)\n# (.*) Environment: (\w+)\n([\w.]+):", printed("config"), re.M):
        group = key.split(".")[0] + ".*" if "." in key else "General"
        groups[group].append(entry(key, f"<p>{prose(text)}</p>", facts(f"{prose(allowed)} Environment: {code(variable)}")))
    return content + sections(sorted(groups.items()))


def operations() -> list[tuple[str, dict[str, Any]]]:
    paths = json.loads(printed("openapi"))["paths"]
    return [(f"{method.upper()} {path}", operation) for path, methods in sorted(paths.items()) for method, operation in methods.items()]


def usage(name: str, command: dict[str, Any]) -> str:
    line = re.sub(r"\[?--[\w-]+", r"<span>\g<0></span>", code(name + " " + command["usage"]))  # no line ends within an option
    return f'<pre class="usage">{line}</pre>' if command["usage"] else ""


def commands(content: str, config: Any) -> str:
    described = json.loads(printed("commands"))
    routes = defaultdict(list)
    for route, operation in operations():
        routes[operation.get("x-verb")].append(f'<a href="routes.md#{anchor(route)}">{code(route)}</a>')
    groups: dict[str, list[str]] = {title: [] for group in config.nav for title in group}
    for verb in described["ctl"]:
        if verb["group"] not in groups:
            log.warning("`ctl %s` needs a .group whose title is a heading of OPERATING.md", verb["name"])
            continue
        parameters = [(p["usage"], (p["help"] or "") + (f"; default: {p['default']}" if p["default"] else "")) for p in verb["parameters"]]
        api = ", ".join(routes[verb["name"]])
        groups[verb["group"]].append(entry("ctl " + verb["name"], sentence(verb["help"]), usage("pillarbox ctl " + verb["name"], verb),
                                           listed(parameters), api and facts("API: " + api)))
    own = [entry("pillarbox " + c["name"], sentence(c["help"]), usage("pillarbox " + c["name"], c),
                 *(f"<p>{prose(paragraph)}</p>" for paragraph in (c["more"] or "").splitlines())) for c in described["pillarbox"]]
    return content + sections([*groups.items(), ("The program", own)])


def resolved(document: dict[str, Any], node: dict[str, Any]) -> dict[str, Any]:
    return functools.reduce(dict.__getitem__, node["$ref"].split("/")[1:], document) if "$ref" in node else node


def described(schema: dict[str, Any], required: bool = False) -> str:
    """Such as "(integer, required) the most rows"."""
    kinds = schema.get("enum") or schema.get("type") or "object"
    kind = kinds if isinstance(kinds, str) else " or ".join(k for k in kinds if k not in ("null", None))
    return f"({kind}{', required' * required}) {schema.get('description', '')}"


def members(document: dict[str, Any], schema: dict[str, Any], without: str, prefix: str = "") -> Iterable[tuple[str, str]]:
    """Nested ones are named like "limits.users" and "items[].name"."""
    schema = resolved(document, schema)
    if "items" in schema:
        yield from members(document, schema["items"], without, prefix.removesuffix(".") + "[].")
    for name, member in schema.get("properties", {}).items():
        if not member.get(without):
            yield prefix + name, described(member, without == "readOnly" and name in schema.get("required", ()))
            yield from members(document, member, without, f"{prefix}{name}.")


def body(document: dict[str, Any], message: dict[str, Any], without: str) -> str:
    return "".join(listed(members(document, content.get("schema", {}), without)) or f"<p>{code(media_type)}</p>"
                   for media_type, content in resolved(document, message).get("content", {}).items())


def routes(content: str, _config: Any) -> str:
    document = json.loads(printed("openapi"))
    verbs = {verb["name"] for verb in json.loads(printed("commands"))["ctl"]}
    groups = defaultdict(list)
    for route, operation in operations():
        parameters = [resolved(document, p) for p in operation.get("parameters", ())]
        request = body(document, operation.get("requestBody", {}), "readOnly")
        answers = "".join(f"<p>{status}: {prose(resolved(document, answer)['description'])}</p>{body(document, answer, 'writeOnly')}"
                          for status, answer in operation["responses"].items() if status.startswith("2"))
        verb = "ctl " + operation["x-verb"] if operation.get("x-verb") in verbs else ""
        groups[operation["tags"][0]].append(entry(
            route, sentence(operation["summary"]),
            facts(f"Role: {operation['x-role']}." + (verb and f' Command: <a href="commands.md#{anchor(verb)}">{code(verb)}</a>')),
            listed((p["name"], f"({p['in']}{', required' * bool(p.get('required'))}) {p['description']}") for p in parameters),
            request and "<p>Body:</p>" + request, f"<details><summary>Answer</summary>{answers}</details>"))
    return content + sections(sorted(groups.items()))


def metric(name: str, text: str, kind: str, series: str) -> str:
    labels = defaultdict(list)
    for label, value in sorted(set(re.findall(r'(\w+)="([^"]*)"', series))):
        labels[label].append(value and code(value))
    said = "".join(f" Label {code(label)}{': ' * any(values)}{', '.join(values)}." for label, values in labels.items())
    return entry(name, f"<p>{prose(text)}.</p>", facts(f"{kind.capitalize()}.{said}"))


def metrics(content: str, _config: Any) -> str:
    """Each paragraph "Names: `pillarbox_api_*`, ..." gives way to the metrics that it matches. The longest pattern wins."""
    paragraphs = {pattern: names for names in METRIC_NAMES.findall(content) for pattern in re.findall(r"<code>(.*?)</code>", names)}
    entries, unused = defaultdict(list), set(paragraphs)
    for name, text, kind, series in re.findall(r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n([^#]*)", printed("metrics"), re.M):
        if pattern := max((p for p in paragraphs if fnmatch.fnmatchcase(name, p)), key=len, default=None):
            entries[paragraphs[pattern]].append(metric(name, text, kind, series))
            unused.discard(pattern)
        else:
            log.warning('metrics.md: no line "Names:" matches %s', name)
    for pattern in unused:
        log.warning("metrics.md: no metric matches %s", pattern)
    return METRIC_NAMES.sub(lambda m: f"<dl>{''.join(entries[m[1]])}</dl>", content)


PAGES = {f"operating/{fill.__name__}.md": fill for fill in (keys, commands, routes, metrics)}


def on_page_content(content: str, page: Any, config: Any, **_: Any) -> str:
    fill = PAGES.get(page.file.src_uri)
    return fill(content, config) if fill else content
