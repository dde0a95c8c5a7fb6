"""The rule that makes the product record where an error arises (proto/base/err.h)."""

import re
from typing import Iterator

from tree import Tree, line_of

USE = re.compile(r"(?P<allowed>(?:\bcase|[=!]=|\bERR_HERE\()\s*)?\b(?P<error>ERR_(?:CORRUPT|IO|PROTOCOL))\b(?!\s*[=!]=)")
# These files define the errors, or keep them in a constant table and mark them when they return one.
EXEMPT = ("proto/base/err.h", "proto/base/err.c", "frontend/s3/s3_refusal.c")


def marked(tree: Tree) -> Iterator[str]:
    """Code may compare the three errors freely, but creates them only with ERR_HERE."""
    for path in tree.program_code():
        code = tree.code(path)
        for m in () if path in EXEMPT else USE.finditer(code):
            if not m["allowed"]:
                yield f"{path}:{line_of(code, m.start())}: write ERR_HERE({m['error']}), so that the log can name this line"


ALL = [marked]
