"""What pages and comments say of the source: log events and threads stand in the operators' tables, links lead somewhere,
and files that are named exist."""

import bisect
import os
import re

from tree import line_of

EVENTS = "deploy/docs/operating/log-events.md"
THREADS = "deploy/docs/operating/trouble.md"
LEVELS = {"log_debug": "debug", "log_info": "info", "log_warn": "warn", "log_error": "error"}

SESSIONS = ("frontend/imap/", "frontend/managesieve/", "frontend/pop3/", "frontend/smtp/")
EXPLAINED = ("replication/", "storage/kv/", "storage/node/")
STRING = re.compile(r'"([^"\\\n]*)"')
TAKES_EVENT = re.compile(r"(?:#define\s+(?=\w+\([^()]*\bevent\b)|\b(?=\w+\([^()]*\bconst char \*event\b))(\w+)\(([^()]*)\)")
ROW = re.compile(r"^\| `([a-z0-9_.]+)` \|([^|]*)\|", re.M)

LINK = re.compile(r"\[[^]\n]*\]\((?!https?:|mailto:)([^)#\s]*)(?:#([^)\s]*))?\)")
HEADING = re.compile(r"^#+ (.*)$", re.M)
PATH = re.compile(r'(?<![\w./$}{<>@"-])(?:proto|storage|replication|frontend|deploy|tests|bench)(?:/[\w.-]+)+')


def arguments(code, start):
    """The (start, end) of each argument of the call whose first argument begins at start."""
    depth, begin = 0, start
    for at in range(start, len(code)):
        if code[at] in "([{":
            depth += 1
        elif code[at] in ")]}" and depth > 0:
            depth -= 1
        elif code[at] == ")" or (code[at] == "," and depth == 0):
            yield begin, at
            if code[at] == ")":
                return
            begin = at + 1


def event_receivers(tree):
    """Functions and macros with a parameter `event`, and which one it is: they log what they are given."""
    found = {}
    for path in tree.program_code():
        for m in TAKES_EVENT.finditer(tree.code(path)):
            for i, parameter in enumerate(m.group(2).split(",")):
                if re.search(r"\bevent\s*$", parameter):
                    found.setdefault(m.group(1), i)
    return found


def logged(tree):
    """(event, level or None, place) of each place in the source that names an event."""
    receivers = event_receivers(tree)
    call = re.compile(r"\b(" + "|".join(sorted(receivers) or ["log_info"]) + r")\s*\(")
    for path in tree.program_code():
        text, code = tree.text(path), tree.code(path)
        spans = [(LEVELS.get(m.group(1)), list(arguments(code, m.end()))[receivers.get(m.group(1), 0):][:1])
                 for m in call.finditer(code)]
        spans += [(None, [m.span(1)]) for m in re.finditer(r"\bevent\s*=([^;,}]*)", code)]
        for level, span in spans:
            for start, end in span:
                for m in STRING.finditer(code, start, end):
                    yield text[m.start(1):m.end(1)], level, f"{path}:{line_of(text, m.start())}"


def rows(tree, page):
    """Name -> (second column, place) of the page's tables. A tree without the page has an empty one."""
    text = tree.text(page) if page in tree.paths else ""
    return {m.group(1): (m.group(2).strip(), f"{page}:{line_of(text, m.start())}") for m in ROW.finditer(text)}


def events(tree):
    """The table of log events has each event of the source, with its levels, and no other."""
    known, levels = rows(tree, EVENTS), {}
    for event, level, at in logged(tree):
        levels.setdefault(event, set()).add(level)
        if event not in known:
            yield f"{at}: the log event {event} is missing in {EVENTS}"
    for event, (column, at) in known.items():
        if event not in levels:
            yield f"{at}: nothing logs {event}"
        elif None not in levels[event] and set(column.split(", ")) != levels[event]:
            yield f"{at}: {event} is logged as {', '.join(sorted(levels[event]))}"


def addresses(tree):
    """What the protocols log belongs to a session, and names its client."""
    for path in tree.select((".c",), SESSIONS):
        text, code = tree.text(path), tree.code(path)
        for m in re.finditer(r"\b(" + "|".join(LEVELS) + r")\s*\(", code):
            if not any(text[start:end].strip().startswith('LOG_STR("ip",') for start, end in arguments(code, m.end())):
                yield f'{path}:{line_of(text, m.start())}: a log line of a session has no "ip"'


def threads(tree):
    """The table of threads has each name of the source, and no other. N stands for a number."""
    known, used = set(re.findall(r"`(pb-[\w-]+)`", tree.text(THREADS) if THREADS in tree.paths else "")), set()
    for path in tree.program_code():
        text = tree.text(path)
        for m in re.finditer(r'"(pb-[a-z-]+(?:%u)?)"', text):
            name = m.group(1).replace("%u", "N")
            used.add(name)
            if name not in known:
                yield f"{path}:{line_of(text, m.start())}: the thread {name} is missing in {THREADS}"
    for name in sorted(known - used):
        yield f"{THREADS}:1: there is no thread {name}"


def anchors(text):
    """The names that a page's headings have in links."""
    return [re.sub(r"[^\w -]", "", h.lower()).replace(" ", "-") for h in HEADING.findall(text)]


def links(tree):
    """A link in a page names a file of the tree, and a heading that is there."""
    for path in tree.select((".md",)):
        text = tree.text(path)
        for m in LINK.finditer(text):
            target = os.path.normpath(os.path.join(os.path.dirname(path), m.group(1))) if m.group(1) else path
            at = f"{path}:{line_of(text, m.start())}"
            if not os.path.exists(os.path.join(tree.root, target)):
                yield f"{at}: there is no {target}"
            elif m.group(2) and m.group(2) not in anchors(tree.text(target)):
                yield f"{at}: {target} has no heading #{m.group(2)}"


def paths(tree):
    """A path from the root names a file, a folder or the beginning of their names. Strings and includes fail by themselves."""
    for path in tree.all_text():
        text = tree.text(path)
        for m in PATH.finditer(text):
            named = m.group(0).rstrip(".")
            at = bisect.bisect_left(tree.paths, named)
            if not path.startswith("tests/tidy/") and not "".join(tree.paths[at:at + 1]).startswith(named):
                yield f"{path}:{line_of(text, m.start())}: there is no {named}"


def modules(tree):
    """Where a misreading loses mail, a header begins with its purpose, guarantees, threads and failures."""
    for path in tree.select((".h",), EXPLAINED):
        comment = tree.text(path).partition("*/")[0]
        for label in ("Guarantees", "Threads", "Failures"):
            if not re.search(rf"\A/\* \w.*\n \*\n \* {label}: \S", comment, re.S):
                yield f'{path}:1: the first comment has no paragraph "{label}:" after the purpose (deploy/docs/CONTRIBUTING.md)'


ALL = [events, addresses, threads, links, paths, modules]
