"""The options that coverage.py and mutants.py have in common: which source files to examine, and with which tests."""

import argparse
import os
import re
import subprocess
import sys
from pathlib import Path

import changed
import plan
import schedule
from catalog import ROOT, Test, tests_of


def pattern(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"{text} is not a regular expression: {error}")


def commit(text: str) -> str:
    try:
        return changed.output("git", "rev-parse", "--verify", text + "^{commit}").strip()
    except subprocess.CalledProcessError:
        raise argparse.ArgumentTypeError(f"{text} is not a commit")


def parser(description: str) -> argparse.ArgumentParser:
    result = argparse.ArgumentParser(description=description)
    result.add_argument("build", type=lambda text: Path(text).resolve(), help="the build to reuse; tests/run.sh supplies it")
    result.add_argument("paths", nargs="*", metavar="PATH", help="files or folders to examine instead of the change; with --since, the change within them")
    result.add_argument("--since", type=commit, metavar="COMMIT", help="where the change begins (default: as for tests/run.sh --changed)")
    result.add_argument("--tests", type=pattern, metavar="REGEX", help="the tests whose whole name matches (default: those that the files can affect)")
    return result


def is_about_change(options: argparse.Namespace) -> bool:
    return bool(options.since or not options.paths)


def sources(options: argparse.Namespace) -> dict[str, str]:
    """Returns the text of each chosen C file by its path."""
    texts = {path: text for path, text in changed.texts((".c",)).items() if not path.startswith("tests/")}
    chosen = set() if options.paths else set(texts)
    for given in options.paths:
        found = {path for path in texts if (ROOT / path).is_relative_to(os.path.abspath(given))}
        if not found:
            sys.exit(f"{given} contains no C file of the product")
        chosen |= found
    if is_about_change(options):
        chosen &= changed.changes(options.since)
    return {path: texts[path] for path in sorted(chosen)}


def target_of(test: Test, build: Path) -> str:
    """Returns the build target of a test that is not built yet. Only the files that CMake wrote for ctest name that target."""
    declaration = re.compile(rf'^add_test\(\W*{re.escape(test.name)}\W* "([^"]+)"', re.M)
    programs = (program for path in build.rglob("CTestTestfile.cmake") for program in declaration.findall(path.read_text()))
    return os.path.relpath(next(programs), build)


def built_tests(options: argparse.Namespace, paths: set[str]) -> list[Test]:
    """Chooses the tests for these files, and brings their ordinary programs up to date."""
    build = options.build
    wanted = options.tests or re.compile("|".join(map(re.escape, changed.select(str(build), paths)[1])))
    targets, names = set(), set()
    for test in tests_of(build):
        if not wanted.fullmatch(test.name):
            continue
        if "PB_BIN" in test.environment:
            targets |= {"pillarbox", "pillarbox_test", "pillarbox-ldap"}
            targets |= {"pb_bench_load"} if test.name.startswith("e2e_bench_") else set()
        elif not test.command:
            targets.add(target_of(test, build))
        elif Path(test.command[0]).is_relative_to(build):
            targets.add(os.path.relpath(test.command[0], build))
        else:
            continue
        names.add(test.name)
    if not names:
        sys.exit("No test that runs the product was selected. Name some with --tests.")
    if subprocess.run(["ninja", "--quiet", f"-j{schedule.core_count()}", *sorted(targets)], cwd=build, stdout=sys.stderr).returncode != 0:
        sys.exit("The build failed.")
    tests = [test for test in tests_of(build) if test.name in names]
    return [plan.with_environment(test, PB_BIN=plan.program(test, build)) if "PB_BIN" in test.environment else test for test in tests]
