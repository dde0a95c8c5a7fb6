"""Words that had a private meaning here stay out of names, comments and pages. deploy/docs/GLOSSARY.md has the words that remain."""

import re

from tree import line_of

# pattern in lower case -> the word to use. Each begins with plain letters, which keeps the search quick.
RETIRED = {
    r"agenda": "job queue",
    r"appetite": "backlog wanted",
    r"askers?": "resolver or requester",
    r"breath(?:ing|es|e|s)?": "yield",
    r"chores?": "background job",
    r"crews?": "fiber pool",
    r"deeds?": "action",
    r"dns[ _]lists?": "DNSBL",
    r"dormant": "pending",
    r"errands?": "task",
    r"fates?": "disposition, result or recipient status",
    r"home shards?": "commit shard",
    r"judg(?:ements?|ing|e[sd]?)": "check, evaluate or verdict",
    r"lessons?": "learn job",
    r"memos?": "cache",
    r"mend(?:ing|ed|s)?": "fix or repair",
    r"patience": "timeout",
    r"pulses?": "liveness",
    r"shel(?:f|ves)": "store",
    r"spy": "tracker",
    r"standings?(?![ -])": "allowlist",
    r"takers?": "relay",
    r"tall(?:y|ies)": "counter",
    r"teach(?:ers?|ing|es)?": "train",
    r"twins?": "other spelling or duplicate",
    r"upkeep": "cleanup",
}

# Keys, metrics, log events and texts that users know already. They keep their words.
FROZEN = re.compile("|".join(map(re.escape, [
    "abuse.dns_lists", "abuse_dns_lists", "pillarbox_guard_dns_list_answers_total", "pillarbox_rspamd_lessons_total",
    "pillarbox_smtp_judged_total", "smtp.judged", "directory.twins", "upkeep.after", "--patience",
    '"fate"', "`fate`", '"twin"', '"message judged"', "waits in memory until it is judged", "filter did not judge", "Rspamd to judge or",
    "Milters that judge mail", "a milter to judge", "no CA to judge others by", "mend that, and run setup", '"DNS lists', 'DNS lists"',
    "a client that DNS lists refuse", "clients on DNS lists,", "is no DNS list (", "a DNS list gives no usable answer",
])))

# These words have one meaning in the pages. Output keeps their other meanings, so pages may quote them as code.
MEANINGS = {
    r"(?:remote|local) (?:or|and|nor) held|held (?:or|and) (?:remote|local)|(?:switch|export) holds|hold of (?:a|the) switch": "freeze or frozen",
    r"(?:backup|ctl) holds (?:the|its|all) logs?|hold (?:of|on) (?:the|its) logs?|backup's hold": "log pin",
    r"(?:new|first|last|latest|later|shard's|backup's) bases?": "full backup",
    r"(?:folder|mailbox)'s stamps?": "change token",
    r"links? that signs?|(?:console|login) links?": "sign-in link",
}
CODE = re.compile(r"`[^`\n]*`|^    .*", re.M)

EXEMPT = ("deploy/docs/GLOSSARY.md", "proto/pack/dictionary/", "tests/tidy/words.py", "tests/tidy/tidy_selftest.py")


def is_edge(text, at):
    """Whether a word can begin or end there, also inside snake_case and CamelCase."""
    before, after = text[at - 1:at], text[at:at + 1]
    return not (before.isalpha() and after.isalpha()) or (before.islower() and after.isupper())


def retired_in(text):
    """Yields (offset, word, the word to use)."""
    lower = text.encode("ascii", "replace").decode().lower()
    for pattern, instead in RETIRED.items():
        for m in re.finditer(pattern, lower):
            if is_edge(text, m.start()) and is_edge(text, m.end()) and text[m.start() - 1:m.start()] != "\\":
                start = text.rfind("\n", 0, m.start()) + 1
                if not any(f.start() <= m.start() < f.end() for f in FROZEN.finditer(text, start, m.end() + 80)):
                    yield m.start(), text[m.start():m.end()], instead


def retired(tree):
    """No file has a retired word in its name or its text."""
    for path in tree.all_text():
        if not path.startswith(EXEMPT):
            for _, word, instead in retired_in(path):
                yield f'{path}:1: its name has "{word}": say {instead}'
            for at, word, instead in retired_in(tree.text(path)):
                yield f'{path}:{line_of(tree.text(path), at)}: "{word}": say {instead}'


def meanings(tree):
    """No page of deploy/docs uses hold, base, stamp or link for something that has a word of its own."""
    for path in tree.select((".md",)):
        if path.startswith("deploy/docs/"):
            prose = CODE.sub("`", tree.text(path))
            for pattern, instead in MEANINGS.items():
                for m in re.finditer(rf"\b(?:{pattern})\b", prose, re.I):
                    yield f'{path}:{line_of(prose, m.start())}: "{m.group(0)}": say {instead}'


ALL = [retired, meanings]
