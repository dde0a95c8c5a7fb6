#!/usr/bin/env python3
"""Finds the tests that a change can affect: `changed.py BUILD` prints the targets to build in one line, and the names of the tests to run in the next.

The change is what the working tree has and the trunk has not: since the merge base with origin/main; since HEAD~ where HEAD is on the
trunk. An #include by path leads from a changed header to the sources, and ninja's graph from these to the test programs. Of the
suites with real processes it takes those that name a changed folder in their line `Covers:` (tests/tidy/covers.py)."""

import os
import re
import subprocess
import sys

from catalog import Test, tests_of

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "tests", "tidy"))
import covers  # noqa: E402

INCLUDE = re.compile(r'^#include "([^"]+)"', re.M)
IMPORT = re.compile(r"^(?:import|from) (\w+)", re.M)
SCRIPTS = (".py", ".js", ".mjs")
ALWAYS = ("tidy_text", "tidy_measures", "tidy_layout", "runner_selftest")


def output(*argv: str) -> str:
    return subprocess.run(argv, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, check=True).stdout


def base() -> str:
    """The commit that the working tree is compared with."""
    try:
        found = output("git", "merge-base", "HEAD", "origin/main").strip()
    except subprocess.CalledProcessError:  # no such trunk here
        return "HEAD~"
    return "HEAD~" if found == output("git", "rev-parse", "HEAD").strip() else found


def changes(since: str | None = None) -> set[str]:
    new = output("git", "ls-files", "--others", "--exclude-standard")
    return set((output("git", "diff", "--name-only", since or base()) + new).splitlines())


def texts(suffixes: tuple[str, ...]) -> dict[str, str]:
    """{path: text} of the files in git and of new ones."""
    out = {}
    for path in output("git", "ls-files", "--cached", "--others", "--exclude-standard").splitlines():
        full = os.path.join(ROOT, path)
        if path.endswith(suffixes) and os.path.exists(full):
            with open(full, encoding="utf-8", errors="replace") as f:
                out[path] = f.read()
    return out


def touched(changed: set[str], uses: dict[str, set[str]]) -> set[str]:
    """The changed files and all that use them, also through others."""
    found = set(changed)
    more = True
    while more:
        users = {path for path, used in uses.items() if path not in found and used & found}
        found |= users
        more = bool(users)
    return found


def code_uses() -> dict[str, set[str]]:
    """{source or header: what it includes}; a schema stands for what is generated from it."""
    uses = {}
    for path, text in texts((".c", ".h", ".cc", ".hh")).items():
        names = {name.replace(".pb-c.h", ".proto") for name in INCLUDE.findall(text)}
        uses[path] = names | {os.path.join(os.path.dirname(path), name) for name in names}
    return uses


def script_uses() -> dict[str, set[str]]:
    """{Python file: the modules beside it and of tests/support that it imports}"""
    uses = {}
    for path, text in texts((".py",)).items():
        names = IMPORT.findall(text)
        uses[path] = {f"{folder}/{name}.py" for name in names for folder in (os.path.dirname(path), "tests/support")}
    return uses


def built_from(build: str, target: str) -> set[str]:
    """The files of the tree that a target is made of, without headers."""
    out = output("ninja", "-C", build, "-t", "inputs", target)
    return {os.path.relpath(line, ROOT) for line in out.splitlines() if line.startswith(ROOT + "/")}


def script_of(test: Test) -> str | None:
    """The script that a test runs, if it is one."""
    return next((os.path.relpath(word, ROOT) for word in test.command if word.endswith(SCRIPTS)), None)


def covering(changed: set[str], tests: list[Test], scripts: dict[str, str]) -> set[str]:
    """The tests whose scripts name a changed folder. Those of the long run count only for a folder that no other names."""
    named = {test.name: covers.names_in(scripts.get(script_of(test) or "", "")) for test in tests}
    long = {test.name for test in tests if "long" in test.labels}
    found = set()
    for folder in {os.path.dirname(path) for path in changed if not path.endswith(".md")}:
        naming = {test for test, names in named.items() if any(covers.means(name, folder) for name in names)}
        found |= naming - long or naming
    return found


def select(build: str, changed: set[str]) -> tuple[list[str], list[str]]:
    """(targets, tests)"""
    code = touched(changed, code_uses())
    scripts = touched(changed, script_uses())
    tests = tests_of(build)
    suites = covering(changed, tests, texts(SCRIPTS))
    targets, names = set(), []
    for test in tests:
        name = test.name
        if re.match("unit_|sim_|fuzz_", name):
            target = name.replace("fuzz_replay_", "fuzz_")
            if "long" not in test.labels and code & built_from(build, target):
                targets.add(target)
                names.append(name)
        elif name in ALWAYS or name in suites or script_of(test) in scripts:
            names.append(name)
    if any(re.match("e2e_|cluster_|console_tasks|console_site|kubernetes_|package_", name) for name in names):
        targets |= {"pillarbox", "pillarbox_test", "pillarbox-ldap"}
    if any(name.startswith("e2e_bench_") for name in names):
        targets.add("pb_bench_load")
    return sorted(targets), names


def main() -> None:
    for words in select(sys.argv[1], changes()):
        print(" ".join(words))


if __name__ == "__main__":
    main()
