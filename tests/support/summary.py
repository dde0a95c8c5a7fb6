#!/usr/bin/env python3
"""Runs the tests of a ctest folder and decides the run: summary.py --logs DIR --count FILE TESTS [OPTION OF CTEST...].

A test that fails makes the run fail. Only the tests of unsteady.txt get a second try. The output of a failed attempt and the logs of its
servers (kept_logs.py) stay in DIR/NAME. A label that takes far longer than it may (budgets.py) fails the run too.
FILE gets the line `N passed, N failed`."""

import argparse
import collections
import contextlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import budgets

UNSTEADY = Path(__file__).with_name("unsteady.txt")
OUTPUT_BYTES_MAX = 16 << 20
REASON_LINES_MAX = 6
REASON_CHARACTERS_MAX = 240


def causes(text: str) -> dict[str, str]:
    """{test: why it is unsteady}"""
    found = {}
    for line in text.splitlines():
        if line.strip() and not line.startswith("#"):
            name, _, cause = line.partition(":")
            if not cause.strip():
                raise ValueError(f"the list of unsteady tests gives no cause for {name}")
            found[name] = cause.strip()
    return found


def result_of(case: ElementTree.Element) -> str:
    """ctest also reports a test as not run when its program is missing."""
    if case.get("status") == "run":
        return "passed"
    skipped = case.find("skipped")
    return "skipped" if skipped is not None and skipped.get("message", "").startswith("SKIP_") else "failed"


def attempt(tests: Path, options: list[str], logs: Path) -> tuple[dict[str, str], str]:
    """Runs ctest and shows its output. Returns ({test: result}, that output), and leaves in `logs` a folder for each test that failed."""
    report = tests / "report.xml"
    report.unlink(missing_ok=True)
    argv = ["ctest", "--test-dir", str(tests), "--output-on-failure", "--no-tests=error", "--output-junit", str(report),
            "--test-output-size-failed", str(OUTPUT_BYTES_MAX), *options]
    shown = []
    with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                          env=dict(os.environ, PB_LOGS=str(logs))) as ctest:
        for line in ctest.stdout or ():
            print(line, end="", flush=True)
            shown.append(line)
    results = {}
    for case in ElementTree.parse(report).iter("testcase") if report.exists() else ():
        name = case.attrib["name"]
        results[name] = result_of(case)
        if results[name] == "failed":
            (logs / name).mkdir(parents=True, exist_ok=True)
            (logs / name / "output.txt").write_text(case.findtext("system-out", ""), encoding="utf-8")
        else:
            shutil.rmtree(logs / name, ignore_errors=True)
    with contextlib.suppress(OSError):
        logs.rmdir()
    if ctest.returncode != 0 and "failed" not in results.values():
        results["ctest"] = "failed"
    return results, "".join(shown)


def reasons(output: str) -> list[str]:
    """The lines that say where and why a test has failed. A CI service may show only the end of a run."""
    found = re.findall(r'(?m)^(?:(?:FAIL|ERROR): .*|  File ".*/tests/.*|[\w.]+(?:Error|Exception|Expired).*|.*: Failure|SUMMARY: .*)', output)
    return [line[:REASON_CHARACTERS_MAX] for line in found[:REASON_LINES_MAX]]


def count(results: dict[str, str]) -> str:
    n = collections.Counter(results.values())
    return f"{n['passed']} passed, {n['failed']} failed" + (f", {n['skipped']} skipped" if n["skipped"] else "")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--logs", type=Path, required=True)
    parser.add_argument("--count", type=Path, required=True)
    parser.add_argument("--unsteady", type=Path, default=UNSTEADY)
    parser.add_argument("tests", type=Path)
    parser.add_argument("options", nargs=argparse.REMAINDER)
    a = parser.parse_args()
    tests, logs, unsteady = a.tests.resolve(), a.logs.resolve(), causes(a.unsteady.read_text())

    results, shown = attempt(tests, a.options, logs)
    again = [name for name in unsteady if results.get(name) == "failed"]
    if again:
        second, _ = attempt(tests, [*a.options, "-R", f"^({'|'.join(map(re.escape, again))})$"], logs / "second-try")
        for name in (name for name in again if second.get(name) == "passed"):
            results[name] = "passed"
            print(f"Unsteady, passed only the second time: {name}: {unsteady[name]}")
    over, far_over = budgets.compare(shown)
    print(*over, sep="", end="")
    for output in sorted(logs.glob("*/output.txt")):
        print(f"Failed: {output.parent.name}", *reasons(output.read_text(encoding="utf-8")), sep="\n  ")
    if logs.exists():
        print(f"The output and the logs of what failed are in {a.logs}")
    a.count.write_text(count(results) + "\n")
    return 1 if far_over or "failed" in results.values() else 0


if __name__ == "__main__":
    sys.exit(main())
