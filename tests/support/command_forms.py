"""Varies the form of an IMAP or POP3 command mechanically, one change at a time. Nothing here knows which changes keep the meaning."""

import re
from typing import Callable, Iterator

WAIT = "\1"  # stands where the client waits for the server's continuation request
TOKEN = re.compile(rf'\{{\d+\+\}}\r\n[^\0]*\0|"(?:[^"\\]|\\.)*"|\r\n{WAIT}?|[ ()]|[^ ()\r]+')


def literal(text: str) -> str:
    """For a sample. A NUL marks its end, and is not sent."""
    return f"{{{len(text.encode())}+}}\r\n{text}\0"


def is_atom(token: str) -> bool:
    return token[0] not in ' ()"{\r'


def value(token: str) -> str:
    if token[0] == '"':
        return re.sub(r"\\(.)", r"\1", token[1:-1])
    if token[0] == "{":
        return token[token.index("\n") + 1:-1]
    return token


def quoted(text: str) -> str:
    return '"' + re.sub(r'["\\]', r"\\\g<0>", text) + '"'


# Other ways to write an argument's value.
STRINGS: dict[str, Callable[[str], str]] = {
    "atom": lambda text: text,
    "quoted": quoted,
    "needless escape": lambda text: '"\\' + quoted(text)[1:] if text[:1].isalnum() else quoted(text),
    "literal": lambda text: f"{{{len(text.encode())}}}\r\n{WAIT}{text}",
    "non-synchronising literal": literal,
    "binary literal": lambda text: "~" + literal(text),
    "literal with leading zeros": lambda text: "{00" + literal(text)[1:],
    "literal with a bare LF": lambda text: literal(text).replace("\r\n", "\n", 1),
}

DAY = r"(\d+)-([A-Z][a-z]{2})-(\d{4})"
# A pattern within a token other than a literal, and its replacements. Each match is replaced on its own.
EDITS = {
    "other spacing": [(r"^ $", ["  ", "     "]), (r"^\($", ["( "]), (r"^\)$", [" )"]), (r"^\r\n", [" \r\n", "   \r\n"])],
    "bare LF": [(r"^\r\n", ["\n"])],
    "no space": [(r"^ $", [""])],
    "tab": [(r"^ $", ["\t", " \t"]), (r"^\r\n", ["\t\r\n"])],
    "second CR": [(r"^\r\n", ["\r\r\n"])],
    "space in a section": [(r"[\[\]<>]", [r" \g<0>", r"\g<0> "])],
    "surplus argument": [(r"^(\)|\r\n)", [r" x\1", r" 1\1", r' ""\1', r" NIL\1"]), (r"^( |\r\n)", [r" ()\1"])],
    "missing parenthesis": [(r"^[()]$", [""])],
    "leading zeros": [(r"\d+", [r"0\g<0>", r"000000000000000000000\g<0>"])],
    "sign": [(r"^\d+$", [r"+\g<0>"])],
    "comma": [(r"^[\d:,*$]+$", [r"\g<0>,", r",\g<0>", r"\g<0>,,", r"\g<0>,\g<0>"]), (r",", [",,", ", "])],
    "range": [(r"(\d+|\*):(\d+|\*)", [r"\2:\1", r"\1:\2:\2", r"\1:", r"0:\2"]), (r"^\d+$", [r"\g<0>:\g<0>"]), (r"\*$", ["4294967295"])],
    "partial": [(r"\]$", ["]<0>", "]<0.>", "]<0.0>", "]<>"]), (r"\.\d+>", [">", ".>", ".0>", ".9223372036854775807>"])],
    "section": [(r"\]", [".]", ".0]"]), (r"\[", ["[.", "[0."])],
    "date": [(DAY, [r" \1-\2-\3", r"\1 \2 \3", r"\1/\2/\3", r"\1-\2ruary-\3", r"\1-02-\3", r"\1-\2-24", r"\3-02-0\1"]),
             (DAY + '"', [r'\1-\2-\3 00:00:00 +0000"', r'\1-\2-\3 "']), (r"Feb", ["FEB", "feb"])],
    "time": [(r" 0(\d:\d\d:\d\d)", [r" \1", r"  0\1", r"T0\1", r" 0\1.000"]), (r":00 ", [" ", ":00  ", ":00"])],
    "zone": [(r" \+0000", [" GMT", " UTC", " UT", " Z", " gmt", " +00:00", " -0000", " 0000", " +00", " +0", "", " ", " +0000 (UTC)", " +0000 "]),
             (r" -0500", [" -05:00", " EST", " -05", " -500", " -0500 (EST)"])],
}


def list_end(tokens: list[str], start: int) -> int:
    depth = 0
    for i in range(start, len(tokens)):
        depth += (tokens[i] == "(") - (tokens[i] == ")")
        if depth == 0:
            return i
    raise ValueError(tokens)


def changes(tokens: list[str], i: int) -> Iterator[tuple[str, int, str]]:
    """The name of each change that begins at token i, the last token that it replaces, and the new text."""
    token = tokens[i]
    if is_atom(token):
        yield "letter case", i, token.swapcase()
    if token[0] not in " ()\r":
        for name, write in STRINGS.items():
            if name not in ("atom", "quoted", "needless escape") or "\n" not in value(token):
                yield name, i, write(value(token))
        yield "more parentheses", i, f"({token})"
        yield "repeated argument", i, f"{token} {token}"
    if token == "(":
        end = list_end(tokens, i)
        inner = "".join(tokens[i + 1:end])
        yield "more parentheses", end, f"(({inner}))"
        yield "no parentheses", end, inner
        yield "NIL for a list", end, "NIL"
        yield "emptied list", end, "()"
    for name, edits in EDITS.items() if token[0] != "{" else ():
        for pattern, replacements in edits:
            for match in re.finditer(pattern, token):
                for replacement in replacements:
                    yield name, i, token[:match.start()] + match.expand(replacement) + token[match.end():]


def forms(command: str) -> dict[str, str]:
    """Each other form of a command that ends in CRLF, with the name of its change."""
    tokens = TOKEN.findall(command)
    assert "".join(tokens) == command, command
    found = {" " + command: "leading space"}
    for i in range(len(tokens)):
        for name, last, text in changes(tokens, i):
            found.setdefault("".join([*tokens[:i], text, *tokens[last + 1:]]), name)
    found.pop(command, None)
    return found
