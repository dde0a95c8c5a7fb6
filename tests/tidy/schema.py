"""The protobuf schema is the contract between processes, so each of its declarations can be read by itself."""

import re
from collections.abc import Iterator

from tree import Tree

# What ends a declaration: the brace of a message or an enum, or the semicolon of a field or a value.
DECLARATION = re.compile(r"[;{]")
FILE_HEAD = ("syntax ", "package ", "import ", "option ")
HEADING = "// ----"


def explained(tree: Tree) -> Iterator[str]:
    """Each message, enum, field and value has a line of its own, and a comment at its end or right above it."""
    for path in tree.select((".proto",)):
        above = ""
        for number, line in enumerate(tree.text(path).splitlines(), 1):
            code, _, comment = line.partition("//")
            declarations = len(DECLARATION.findall(code))
            has_comment = comment.strip() or (re.match(r"//\s*\S", above) and not above.startswith(HEADING))
            if declarations > 1:
                yield f"{path}:{number}: {declarations} declarations on one line"
            elif declarations == 1 and not has_comment and not code.startswith(FILE_HEAD):
                yield f"{path}:{number}: a declaration without a comment"
            above = line.strip()


ALL = [explained]
