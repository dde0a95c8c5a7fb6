#!/usr/bin/env python3
"""No function that apply can reach calls zstd or LZ4. Two versions of a library may write other bytes, or disagree about damaged
ones, and replicas would differ.

    no_codec.py [--root DIR]

Follows names through the product's C. A function is taken to call every function that it names, and every one that the tables of its
file name. Prints the chain of calls; exit 0 when there is none, 1 otherwise.
"""

import argparse
import os
import re
import sys
from collections import deque

import sizes
from tree import C_CODE, Tree

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
APPLY = ("storage/apply/fsm.c", "storage/apply/op/", "replication/group/group_apply.c")
# These do call one. If the search does not find that, it is broken.
CONTROLS = ("storage/mailbox/content.c", "storage/method/read/fetch.c", "storage/apply/packed_check.c")
CODEC = re.compile(r"\b((?:ZSTD|ZDICT|LZ4)_\w+)\(")
NAME = re.compile(r"(?<![\w.>])[a-z_]\w+")

Function = tuple[str, str]  # path and name


class Calls:
    def __init__(self, tree: Tree) -> None:
        self.bodies: dict[Function, str] = {}
        self.tables: dict[str, str] = {}
        self.shared: dict[str, list[Function]] = {}
        for path in tree.select(C_CODE, ("proto/", "replication/", "storage/")):
            code = tree.code(path)
            self.tables[path] = sizes.FUNCTION.sub("", code) if path.endswith(".c") else ""
            for m in sizes.FUNCTION.finditer(code):
                self.bodies[path, m["name"]] = m["body"]
                if path.endswith(".h") or not re.search(r"\bstatic\b", m["head"]):
                    self.shared.setdefault(m["name"], []).append((path, m["name"]))

    def callees(self, caller: Function) -> list[Function]:
        path = caller[0]
        found: list[Function] = []
        for name in sorted(set(NAME.findall(self.bodies[caller] + self.tables[path]))):
            found += [(path, name)] if (path, name) in self.bodies else self.shared.get(name, [])
        return found

    def chain_to_codec(self, paths: tuple[str, ...]) -> list[str]:
        """The shortest one from a function of these files; empty when there is none."""
        chains = {f: [f"{f[0]}: {f[1]}"] for f in self.bodies if f[0].startswith(paths)}
        todo = deque(chains)
        while todo:
            caller = todo.popleft()
            if codec := CODEC.search(self.bodies[caller]):
                return chains[caller] + [codec[1]]
            for callee in self.callees(caller):
                if callee not in chains:
                    chains[callee] = chains[caller] + [callee[1]]
                    todo.append(callee)
        return []


def main() -> int:
    parser = argparse.ArgumentParser(description="Checks that apply calls no codec.")
    parser.add_argument("--root", default=ROOT)
    calls = Calls(Tree(parser.parse_args().root))
    problems = [f"{path}: no call of a codec was found, but there is one" for path in CONTROLS if not calls.chain_to_codec((path,))]
    problems += [f"{path}: has no functions" for path in APPLY if not any(f[0].startswith(path) for f in calls.bodies)]
    if chain := calls.chain_to_codec(APPLY):
        problems.append(" -> ".join(chain) + ": apply calls no codec")
    for problem in problems:
        print(problem)
    print(f"tidy no_codec: {len(calls.bodies)} functions, {len(problems)} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
