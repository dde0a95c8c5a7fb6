#!/usr/bin/env python3
"""Finds the tests that a change can affect: `changed.py BUILD` prints the targets to build in one line, and the names of the tests to run in the next.

The change is what the working tree has and the trunk has not: since the merge base with origin/main; since HEAD~ where HEAD is on the
trunk. An #include by path leads from a changed header to the sources, and ninja's graph from these to the test programs. Where the
program itself changed, AREAS says which clients try it: not all of them, so that it takes minutes."""

import json
import os
import re
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
INCLUDE = re.compile(r'^#include "([^"]+)"', re.M)
IMPORT = re.compile(r"^(?:import|from) (\w+)", re.M)
ALWAYS = ("tidy_text", "tidy_measures", "tidy_layout", "support_selftest")
# A folder of the program, and the tests with real clients that have most to do with it.
AREAS = (("frontend/imap/", "e2e_(imap|two_sessions|corpus)"), ("frontend/pop3/", "e2e_(pop3|two_sessions|corpus)"),
         ("frontend/managesieve/", "e2e_(managesieve|roundcube)"),
         ("frontend/smtp/", "e2e_(smtp|corpus|swaks)"), ("frontend/net/", "e2e_(tls|corpus|hostile_(slow|connections))"),
         ("frontend/auth/", "e2e_(logins|hostile_logins)"), ("frontend/limits/", "e2e_(logins|hostile_logins)"),
         ("frontend/external/", "e2e_(oauth|ldap)$"), ("deploy/ldap/", "e2e_ldap"),
         ("frontend/backend/", "e2e_(roles|smtp)"), ("frontend/admin/", "e2e_operate"),
         ("storage/backup/", "cluster_backup"), ("storage/", "e2e_(disk|undelete|imap_io)|cluster_crash_kill9"),
         ("replication/", "e2e_members|cluster_nodes_undelete"), ("deploy/program/import/", "e2e_import"),
         ("deploy/console/", "console_(lint|qr|tasks)$"), ("deploy/program/api/", "console_tasks$"),
         ("deploy/program/", "e2e_(operate|members|node|tls)"), ("proto/", "e2e_(imap_io|smtp|roles)"))


def output(*argv: str) -> str:
    return subprocess.run(argv, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, check=True).stdout


def base() -> str:
    """The commit that the working tree is compared with."""
    try:
        found = output("git", "merge-base", "HEAD", "origin/main").strip()
    except subprocess.CalledProcessError:  # no such trunk here
        return "HEAD~"
    return "HEAD~" if found == output("git", "rev-parse", "HEAD").strip() else found


def changes() -> set[str]:
    new = output("git", "ls-files", "--others", "--exclude-standard")
    return set((output("git", "diff", "--name-only", base()) + new).splitlines())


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


def script_of(test: dict) -> str | None:
    """The Python file that a test runs, if it is one."""
    return next((os.path.relpath(word, ROOT) for word in test.get("command", []) if word.endswith(".py")), None)


def select(build: str) -> tuple[list[str], list[str]]:
    """(targets, tests)"""
    changed = changes()
    code = touched(changed, code_uses())
    scripts = touched(changed, script_uses())
    program = bool(code & (built_from(build, "pillarbox") | built_from(build, "pillarbox-ldap")))
    clients = "|".join(pattern for folder, pattern in AREAS if program and any(path.startswith(folder) for path in changed)) or "^$"
    targets, names = [], []
    for test in json.loads(output("ctest", "--test-dir", build, "--show-only=json-v1"))["tests"]:
        name, script = test["name"], script_of(test)
        target = name.replace("fuzz_replay_", "fuzz_")
        if re.match("unit_|sim_|fuzz_", name):
            if code & built_from(build, target):
                targets.append(target)
                names.append(name)
        elif name in ALWAYS or script in scripts or re.match(clients, name):
            names.append(name)
    if any(re.match("e2e_|cluster_|console_tasks", name) for name in names):
        targets.append("pillarbox")
    if {"e2e_ldap", "package_install"} & set(names):
        targets.append("pillarbox-ldap")
    return targets, names


def main() -> None:
    for words in select(sys.argv[1]):
        print(" ".join(words))


if __name__ == "__main__":
    main()
