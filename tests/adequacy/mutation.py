"""Finds the conditions and calls of a C file that can be disabled, and inserts the switches that disable them.

The search reads text, and relies on the tree's layout: each statement begins a line, and each `if` has braces."""

import collections
import dataclasses
import hashlib
import re

# Comments, literals and preprocessor directives.
NOT_CODE = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|^[ \t]*#(?:\\\n|[^\n])*""", re.S | re.M)
# A call counts if it is a whole statement. Macros other than TRY do not count, because they declare variables or assert.
SITE = re.compile(r"\b(?P<condition>if \()|(?<=[;{}:])\s*\n +(?P<call>(?:\(void\))?(?:TRY|(?!static_assert)[a-z](?:\w|\.|->)*)\()")


@dataclasses.dataclass(frozen=True)
class Mutant:
    """An `if` whose condition is made false, or a call that is skipped."""
    id: str  # depends on the path and the code but not on the line, so that edits elsewhere do not change it
    path: str
    line: int
    code: str
    start: int  # offsets of the code in the text of the file
    end: int

    def __str__(self) -> str:
        return f"{self.path}:{self.line}: [{self.id}] {self.code}"


def digest(*parts: object) -> str:
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:8]


def after_parenthesis(code: str, position: int) -> int:
    """Returns the offset after the end of the parenthesis that is open at `position`."""
    depth = 1
    while depth:
        depth += {"(": 1, ")": -1}.get(code[position], 0)
        position += 1
    return position


def mutants_of(path: str, text: str) -> list[Mutant]:
    code = NOT_CODE.sub(lambda match: re.sub(r"[^\n]", " ", match[0]), text)
    seen: collections.Counter[str] = collections.Counter()
    found = []
    for site in SITE.finditer(code):
        start, end = site.start("call" if site["call"] else "condition"), after_parenthesis(code, site.end())
        if site["call"]:
            in_loop_header = code.count("(", 0, start) > code.count(")", 0, start)
            if code[end] != ";" or in_loop_header:
                continue
            end += 1
        words = " ".join(text[start:end].split())
        seen[words] += 1
        found.append(Mutant(digest(path, words, seen[words]), path, text.count("\n", 0, start) + 1, words, start, end))
    return found


def sample(mutants: list[Mutant], count: int, seed: int) -> list[Mutant]:
    """Ranks each mutant by a hash of its own, so that one more candidate replaces at most one member of the sample."""
    chosen = set(sorted(mutants, key=lambda mutant: digest(seed, mutant.id))[:count])
    return [mutant for mutant in mutants if mutant in chosen]


def with_switches(path: str, text: str, mutants: list[Mutant]) -> str:
    """Returns the text with a call of pb_mutant (switch.c) for each mutant of this file. A switch's number is its mutant's index in the list."""
    for number, mutant in sorted(enumerate(mutants), key=lambda pair: -pair[1].start):
        if mutant.path != path:
            continue
        old = text[mutant.start:mutant.end]
        if old.startswith("if ("):
            new = f"if ({old.removeprefix('if ')} && !pb_mutant({number}))"
        else:  # A block around the call would end the lifetime of compound literals among its arguments.
            new = f"if (pb_mutant({number})) goto pb_mutant_{number}; {old} pb_mutant_{number}:;"
        text = text[:mutant.start] + new + text[mutant.end:]
    return f'int pb_mutant(int number);\n#line 1 "{path}"\n{text}'
