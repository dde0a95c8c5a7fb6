#!/usr/bin/env python3
"""Compiles each source of a build's batches alone: batches.py BUILD [ROOT].

In a batch, a source sees the headers and names of the sources before it, which can hide a missing include."""

import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator

from clean import Clean, unless_clean
from tools import parallel

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BATCH = re.compile(r".*/batches/[\w-]+\.cc?")


def sources_of(path: str, root: str) -> list[str]:
    """Returns the absolute paths of the sources that a batch includes. Any other file is its own only source."""
    if not BATCH.fullmatch(path):
        return [path]
    with open(path) as f:
        return [os.path.join(root, name) for name in re.findall(r'^#include "([^"]+)"', f.read(), re.M)]


def compile_commands(build: str) -> Iterator[tuple[str, list[str]]]:
    """Yields each translation unit of a build, with its compiler and flags."""
    with open(os.path.join(build, "compile_commands.json")) as f:
        for entry in json.load(f):
            words = shlex.split(entry["command"])
            yield entry["file"], words[:words.index("-o")]


def main(build: str, root: str = ROOT) -> int:
    commands = {source: ["-Wshadow" if word == "-Wshadow=local" else word for word in command]
                for unit, command in compile_commands(build) if BATCH.fullmatch(unit) for source in sources_of(unit, root)}
    clean = Clean("gcc", root)

    def compile_alone(source: str) -> list[str]:
        # gcc reports unused statics only when it generates code. For C++ that would take much longer.
        mode = ["-S", "-O0", "-g0", "-o", os.devnull] if source.endswith(".c") else ["-fsyntax-only"]
        done = subprocess.run([*commands[source], *mode, source], capture_output=True, text=True, errors="replace", timeout=600)
        return [f"{os.path.relpath(source, root)}: does not compile alone:\n{done.stderr[:1500]}"] if done.returncode != 0 else []

    problems = list(parallel(lambda source: unless_clean(clean.stamp([source], commands[source]), lambda: compile_alone(source)), sorted(commands)))
    print(*problems, f"tidy sources: {len(commands)} files, {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
