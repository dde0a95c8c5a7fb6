#!/usr/bin/env python3
"""Runs clang-tidy (the positive list of .clang-tidy) over the C of the product: `clang_tidy.py [--analyzer] BUILD [FILE...]`.

It reads the build's batches, and reports each finding with its own file and line. With --analyzer it runs the path analyzer instead, which
must read each file alone. What was clean before with the same content, headers, flags and list is not read again (clean.py).
Exit 0 clean, 1 findings, 77 without clang-tidy.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys

import batches
from clean import Clean, unless_clean
from tools import parallel
from tree import PROGRAM

# The path analyzer costs a second a file, the list of .clang-tidy a fraction: it reads what everything stands on.
ANALYZED = ("proto/",)
ANALYZER = "-*," + ",".join("clang-analyzer-" + c for c in [
    "core.CallAndMessage", "core.DivideZero", "core.StackAddressEscape", "core.VLASize", "core.uninitialized.*",
    "security.insecureAPI.gets", "security.insecureAPI.mktemp", "security.insecureAPI.vfork", "security.FloatLoopCounter",
    "unix.API", "unix.cstring.NullArg"])
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
FLAGS_OF_GCC = re.compile(r"-fsanitize.*|-fno-sanitize.*|-fzero-init-padding-bits.*|-W.*")


def tool():
    return "clang-tidy-22" if shutil.which("clang-tidy-22") else None


def commands(build: str, root: str, analyzer: bool, wanted: set[str]) -> dict[str, list[str]]:
    """Returns the compiler flags of each batch or source to check."""
    folders = tuple(os.path.join(root, folder) for folder in (ANALYZED if analyzer else PROGRAM))
    found = {}
    for unit, command in batches.compile_commands(build):
        sources = [s for s in batches.sources_of(unit, root) if s.endswith(".c") and s.startswith(folders) and (not wanted or s in wanted)]
        for path in sources if analyzer or not sources else [unit]:
            found[path] = [word for word in command[1:] if not FLAGS_OF_GCC.fullmatch(word)]
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description="Runs clang-tidy over the C of the product.")
    parser.add_argument("--root", default=ROOT)
    parser.add_argument("--analyzer", action="store_true")
    parser.add_argument("build")
    parser.add_argument("files", nargs="*", type=os.path.abspath)
    a = parser.parse_args()
    name = tool()
    if name is None:
        print("clang-tidy-22 is not installed")
        return 77
    todo = commands(a.build, a.root, a.analyzer, set(a.files))
    config = os.path.join(ROOT, ".clang-tidy")
    checks = ["--checks=" + ANALYZER] * a.analyzer
    with open(config, "rb") as f:
        clean = Clean(name, a.root, f.read(), checks)

    def check(path: str) -> list[str]:
        r = subprocess.run([name, "--quiet", "--config-file=" + config, *checks, path, "--", *todo[path]], stdout=subprocess.PIPE,
                           stderr=subprocess.DEVNULL, text=True, timeout=600, cwd=a.root)
        return [r.stdout or f"{path}: clang-tidy failed with {r.returncode}\n"] if r.returncode != 0 or r.stdout.strip() else []

    findings = list(parallel(lambda path: unless_clean(clean.stamp([path], todo[path]), lambda: check(path)), sorted(todo)))
    sys.stdout.write("".join(findings).replace(a.root + "/", ""))
    files = sum(len(batches.sources_of(path, a.root)) for path in todo)
    print(f"clang-tidy: {files} files in {len(todo)} translation units, {len(findings)} of them with findings")
    return 1 if findings or not todo else 0


if __name__ == "__main__":
    sys.exit(main())
