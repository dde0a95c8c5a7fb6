#!/usr/bin/env python3
"""The usual linters over the tree's scripts: flake8, shellcheck, and mypy where Python is not a test. Exit 0 clean, 1 findings, 77 without
one of them."""

import os
import shutil
import subprocess
import sys

from tree import Tree

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# Scripts of before the linters: parts of one script that share variables, and functions without types.
OLD = {f"bench/{name}" for name in (
    "cluster.sh", "special.sh", "support/cluster.sh", "support/cluster_parts.sh", "support/dovecot.sh", "support/fill.sh",
    "support/pillarbox.sh", "support/postfix.sh", "support/servers.sh", "idle_tls.py", "micro_check.py")}


def linters(tree: Tree) -> list[tuple[list[str], list[str]]]:
    """[(command, files)]"""
    python, shell = tree.select((".py",)), tree.select((".sh",)) + [p for p in (".ci/run",) if p in tree.paths]
    return [(["flake8", "--max-line-length=170", "--extend-ignore=E741"], python),  # E741: l is a fine name for a line
            (["shellcheck", "--severity=warning"], [p for p in shell if p not in OLD]),
            (["mypy", "--disallow-untyped-defs", "--cache-dir=" + os.devnull], [p for p in python if not p.startswith("tests/") and p not in OLD])]


def main() -> int:
    tree = Tree(sys.argv[1] if len(sys.argv) > 1 else ROOT)
    status = 0
    for command, files in linters(tree):
        if shutil.which(command[0]) is None:
            print(f"skipped: {command[0]} is not installed")
            return 77
        if files:
            status |= subprocess.run(command + files, cwd=tree.root, timeout=600).returncode != 0
    return status


if __name__ == "__main__":
    sys.exit(main())
