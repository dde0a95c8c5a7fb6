#!/usr/bin/env python3
"""Lists the changed lines of C files that no test reaches. The exit status is 0 unless a test fails or the measurement is impossible."""

import argparse
import collections
import contextlib
import json
import os
import re
import shutil
import sys

import changed
import execute
import history
import plan
import schedule
import selection
from catalog import ROOT, Test
from private_build import PrivateBuild, call

LOGS = ROOT / "build/log/coverage"
SLOWDOWN = 4  # Unoptimised code with counters runs this many times slower.


def lines_to_examine(options: argparse.Namespace, path: str, lines: set[int]) -> set[int]:
    if not selection.is_about_change(options) or not changed.output("git", "ls-files", "--", path):
        return lines
    diff = changed.output("git", "diff", "--no-color", "--no-ext-diff", "--unified=0", options.since or changed.base(), "--", path)
    hunks = re.findall(r"^@@ \S+ \+(\d+)(?:,(\d+))? @@", diff, re.M)
    return lines & {int(first) + i for first, count in hunks for i in range(int(count or 1))}


def run_tests(tests: list[Test]) -> list[str]:
    """Returns the names of the tests that failed."""
    def attempt(test: Test) -> execute.Outcome:
        # A confined process cannot write its counters.
        test = plan.with_environment(test, PB_CONFINE="0", PILLARBOX_CONFINE_ENABLED="false")
        test.timeout_s *= SLOWDOWN
        return execute.run(test, LOGS / f"{test.name}.txt")

    failed = []
    scheduler = schedule.Scheduler(history.costs(history.load()), schedule.core_count(), bool(execute.namespace_prefix()))
    with contextlib.closing(scheduler.run(tests, attempt)) as outcomes:
        for test, outcome in outcomes:
            print(f"{test.name}: {outcome.result}", file=sys.stderr)
            if outcome.result not in ("passed", "skipped"):
                failed.append(test.name)
    return failed


def read_counters(private: PrivateBuild) -> dict[str, collections.Counter[int]]:
    """Returns how often each line with code has run, by path and line number."""
    # The private folder is given as the root, because gcovr writes temporary files there.
    call(["gcovr", "--root=.", f"--filter={re.escape(str(ROOT))}/", "--json", "--output=counters.json", "--gcov-ignore-parse-errors"], private.folder)
    counters: dict[str, collections.Counter[int]] = collections.defaultdict(collections.Counter)
    for file in json.loads((private.folder / "counters.json").read_text())["files"]:
        path = os.path.relpath(private.folder / file["file"], ROOT)
        for line in file["lines"]:
            if not line.get("gcovr/noncode"):
                counters[path][line["line_number"]] += line["count"]
    return counters


def main() -> int:
    options = selection.parser(__doc__).parse_intermixed_args()
    sources = selection.sources(options)
    if not sources:
        print("No C file of the product has changed.")
        return 0
    if shutil.which("gcovr") is None:
        sys.exit("gcovr is not installed.")
    tests = selection.built_tests(options, set(sources))
    with PrivateBuild(options.build) as private:
        private.compile(set(sources), ["--coverage", "-fprofile-update=atomic", "-O0"])
        private.link_arguments = ["--coverage"]
        failed = run_tests([private.redirect(test) for test in tests])
        counters = read_counters(private)
    total = missed = 0
    for path, text in sources.items():
        lines = text.split("\n")
        if not counters[path]:
            print(f"{path}: the programs of these tests contain no code from this file")
        for number in sorted(lines_to_examine(options, path, set(counters[path]))):
            total += 1
            if counters[path][number] == 0:
                missed += 1
                print(f"{path}:{number}: {lines[number - 1].strip()}")
    print(f"The tests reach {total - missed} of {total} lines.")
    if failed:
        print(f"These tests failed, so the list may be too long: {', '.join(failed)}. Their output is in {LOGS}.")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
