#!/usr/bin/env python3
"""Disables a sample of conditions and calls in changed C files, one at a time, and lists those that no test notices.
The exit status is 0 unless a test fails without a mutant or the measurement is impossible."""

import argparse
import os
import sys
from pathlib import Path

import execute
import history
import mutation
import plan
import selection
from catalog import ROOT, Test
from mutation import Mutant
from private_build import PrivateBuild, call

LOGS = ROOT / "build/log/mutants"
# A test counts as hanging after this multiple of its time without a mutant, plus the margin.
HANG_FACTOR = 3
HANG_MARGIN_S = 10


def choose_mutants(options: argparse.Namespace, sources: dict[str, str]) -> list[Mutant]:
    candidates = [mutant for path, text in sources.items() for mutant in mutation.mutants_of(path, text)]
    if not options.only:
        return mutation.sample(candidates, options.count, options.seed)
    if unknown := options.only - {mutant.id for mutant in candidates}:
        sys.exit(f"The selected files have no mutant {', '.join(sorted(unknown))}.")
    return [mutant for mutant in candidates if mutant.id in options.only]


def nearest_first(tests: list[Test], paths: set[str]) -> list[Test]:
    """Puts the unit tests of the files' own folders first, and otherwise sorts by recorded cost."""
    own = {"_".join(("unit", *folder.parts)) for path in paths for folder in Path(path).parents}
    costs = history.costs(history.load())
    return sorted(tests, key=lambda test: (test.name not in own, costs.get(test.name, history.Cost()).elapsed_s))


class Trial:
    def __init__(self, private: PrivateBuild, mutants: list[Mutant]) -> None:
        self.private, self.mutants = private, mutants
        self.surviving = set(range(len(mutants)))
        self.reached: set[int] = set()
        self.broken_tests: list[str] = []

    def compile(self, sources: dict[str, str]) -> None:
        for path, text in sources.items():
            copy = self.private.overlay / path
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_text(mutation.with_switches(path, text, self.mutants))
        self.private.compile(set(sources), [])
        call(["cc", "-O1", "-fPIC", "-c", str(Path(__file__).resolve().with_name("switch.c"))], self.private.folder)
        self.private.link_arguments = [str(self.private.folder / "switch.o")]

    def run(self, test: Test) -> None:
        """Runs the test without a mutant, and then with each surviving mutant that it has reached."""
        test = plan.with_environment(self.private.redirect(test), GTEST_FAIL_FAST="1")
        if "PB_BIN" not in test.environment:  # A mutant may allocate in an endless loop. The limit adds a thread, so servers do without it.
            test.environment["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":hard_rss_limit_mb=3000"
        marks = self.private.folder / "reached"
        marks.write_bytes(bytes(len(self.mutants)))
        marks.chmod(0o666)
        usual = execute.run(plan.with_environment(test, PB_MUTANTS_REACHED=str(marks)), LOGS / f"{test.name}.txt")
        print(f"{test.name} without a mutant: {usual.result} after {usual.elapsed_s:.0f} s", file=sys.stderr)
        if usual.result != "passed":
            if usual.result != "skipped":
                self.broken_tests.append(test.name)
            return
        reached = {number for number, mark in enumerate(marks.read_bytes()) if mark}
        self.reached |= reached
        test.timeout_s = HANG_FACTOR * usual.elapsed_s + HANG_MARGIN_S
        for number in sorted(reached & self.surviving):
            mutant = self.mutants[number]
            outcome = execute.run(plan.with_environment(test, PB_MUTANT=str(number)), LOGS / f"{mutant.id}.txt")
            if outcome.result in ("failed", "timeout"):
                self.surviving.remove(number)
                print(f"  noticed ({outcome.result}): {mutant}", file=sys.stderr)

    def report(self) -> None:
        for number in sorted(self.surviving):
            print(self.mutants[number], "(not noticed)" if number in self.reached else "(not reached)")
        print(f"The tests notice {len(self.mutants) - len(self.surviving)} of {len(self.mutants)} mutants.")
        if self.broken_tests:
            print(f"These tests fail without a mutant, and were not used: {', '.join(self.broken_tests)}. Their output is in {LOGS}.")


def main() -> int:
    parser = selection.parser(__doc__)
    parser.add_argument("--count", type=int, default=20, help="the size of the sample (default: 20)")
    parser.add_argument("--seed", type=int, default=1, help="another seed draws another sample (default: 1)")
    parser.add_argument("--only", type=lambda text: set(text.split(",")), metavar="ID,...", help="try these mutants instead of a sample")
    options = parser.parse_intermixed_args()
    if options.count < 1:
        parser.error("--count must be at least 1")
    sources = selection.sources(options)
    mutants = choose_mutants(options, sources)
    if not mutants:
        print("No selected C file has a condition or a call to disable.")
        return 0
    paths = {mutant.path for mutant in mutants}
    tests = nearest_first(selection.built_tests(options, paths), paths)
    with PrivateBuild(options.build) as private:
        trial = Trial(private, mutants)
        trial.compile({path: sources[path] for path in paths})
        for test in tests:
            if trial.surviving:
                trial.run(test)
    trial.report()
    return 1 if trial.broken_tests else 0


if __name__ == "__main__":
    sys.exit(main())
