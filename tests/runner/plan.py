"""Turns the tests that the builds declare into the tests that run: their labels, the program that each one tests, and their long variants."""

import dataclasses
import os
import re
import sys
from pathlib import Path

import basic
from catalog import ROOT, Test, tests_of

# In the short run these suites test the optimised program. The long run repeats each with sanitizers, as asan/NAME.
OPTIMISED = re.compile(r"e2e_.*|console_tasks|kubernetes_.*|cluster_nodes_(auto|many|ready|copy)")
# The exceptions: the basic tests, the further tests of the promises, and hostile input always keep their sanitizers.
SANITIZED = re.compile(r"e2e_(hostile_.*|corpus_.*|downgrade|notices)")
# These tests need the program exactly as it is installed. So does every test with PB_REAL_HASH.
INSTALLED = re.compile(r"package_.*|bench_.*")
GOOGLE_TEST = re.compile(r"unit_.*|sim_.*|backup_week")
# Only the tests of folders with threads are built and run again under TSan.
THREADED = re.compile(r"unit_(frontend_(abuse|auth|backend|dns|net|sign)|proto_(base|rpc)|replication_reads|storage_(kv|mailbox|node)).*")
# The long tests that other builds than asan contribute.
OTHER_BUILDS = {"tsan": THREADED, "release": re.compile(r"sim_.*"), "fuzz": re.compile(r"fuzz_run_.*")}
# With CI=true no other test may be skipped. This one needs helm, which Debian does not have.
MAY_SKIP = {"kubernetes_chart"}


def with_environment(test: Test, **variables: str) -> Test:
    return dataclasses.replace(test, environment=test.environment | variables)


def long_variant(test: Test, prefix: str) -> Test:
    return dataclasses.replace(test, name=f"{prefix}/{test.name}", labels={"long"}, timeout_s=2 * test.timeout_s)


def thorough(test: Test) -> Test:
    """Adds further seeds and rounds, and has ASan detect the use of a stack frame after its return."""
    return with_environment(test, PB_THOROUGH="1", ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":detect_stack_use_after_return=1")


def program(test: Test, build: Path) -> str:
    """The target pillarbox_test differs from the installed program only by its cheap password hash."""
    installed = "PB_REAL_HASH" in test.environment or INSTALLED.fullmatch(test.name)
    return str(build / ("program/pillarbox" if installed else "tests/program/pillarbox"))


def suite_variants(test: Test, builds: Path) -> list[Test]:
    """Chooses the programs for a test with real processes."""
    test = with_environment(test, PB_BIN=program(test, builds / "asan"))
    if "basic" in test.labels:
        return [test]
    release = program(test, builds / "release")
    test = with_environment(test, PB_RELEASE_BIN=release, PB_ARRANGE_BIN=release)
    if test.alone:
        return [with_environment(test, PB_BIN=release)]
    if "rest" in test.labels and OPTIMISED.fullmatch(test.name) and not SANITIZED.fullmatch(test.name):
        return [with_environment(test, PB_BIN=release), long_variant(test, "asan")]
    return [test]


def has_thorough_mode(test: Test) -> bool:
    """Whether the program runs more seeds or rounds with PB_THOROUGH=1. A simulator whose seeds CMake limits has a long test of its own."""
    if not GOOGLE_TEST.fullmatch(test.name) or not test.command or "PB_SIM_SEEDS" in test.environment:
        return False
    return b"PB_THOROUGH" in Path(test.command[0]).read_bytes()


def variants(test: Test, builds: Path) -> list[Test]:
    if test.labels & {"quick", "full"}:
        test = dataclasses.replace(test, labels=test.labels | {basic.part_of(test.name)})
    if test.name == "bench_micro_check":
        return [with_environment(test, PB_RELEASE_MICRO=str(builds / "release/bench/micro/micro_count"))]
    if "PB_BIN" in test.environment or test.name == "bench_growth":
        return suite_variants(test, builds)
    if "long" in test.labels and GOOGLE_TEST.fullmatch(test.name):
        return [thorough(test)]
    if has_thorough_mode(test):
        return [test, long_variant(thorough(test), "thorough")]
    return [test]


def all_tests(builds: Path, presets: list[str]) -> list[Test]:
    """Returns the tests of these builds, which are folders of `builds`."""
    tests = []
    for preset in presets:
        for test in tests_of(builds / preset):
            test.may_skip = os.environ.get("CI") != "true" or test.name in MAY_SKIP
            if preset == "asan":
                tests += variants(test, builds)
            elif "long" in test.labels and OTHER_BUILDS[preset].fullmatch(test.name):
                tests.append(long_variant(thorough(test), preset))
    return tests


def main() -> None:
    """Prints the run (basic, rest or long) whose preparation covers the tests that match the argument."""
    try:
        pattern = re.compile(sys.argv[1])
    except re.error as error:
        sys.exit(f"{sys.argv[1]} is not a regular expression: {error}")
    labels = {label for test in all_tests(ROOT / "build", ["asan"]) if pattern.fullmatch(test.name) for label in test.labels}
    if "/" in pattern.pattern:  # A variant may come from a build that does not exist yet.
        labels.add("long")
    if not labels:
        sys.exit(f"No test matches {pattern.pattern}. `ctest --test-dir build/asan -N` lists the tests.")
    print(next(part for part in ("long", "rest", "basic") if part in labels))


if __name__ == "__main__":
    main()
