#!/usr/bin/env python3
"""Runs tests that are already built, records their results, and prints the verdict. tests/run.sh calls it.

No test gets a second try. The output and the server logs of a test that fails are kept."""

import argparse
import contextlib
import dataclasses
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import budgets
import execute
import history
import plan
import schedule
import verdict
from catalog import ROOT, Test
from fingerprint import Fingerprints
from history import Record

FAILURE_LINES_SHOWN = 100
BUSY_LOOPS_PER_CORE = 2
BUSY_LOOP = "import os, sys\nwhile os.getppid() == int(sys.argv[1]): sum(range(100000))"


class Run:
    def __init__(self, options: argparse.Namespace, tests: list[Test]) -> None:
        self.options, self.tests = options, tests
        self.results_file = options.root / history.RESULTS.relative_to(ROOT)
        self.results_file.parent.mkdir(parents=True, exist_ok=True)
        self.before = history.load(self.results_file)
        self.inputs = Fingerprints(options.root)
        self.fingerprints = {test.name: self.inputs.of(test) for test in tests}
        passes = history.passes(self.before) if options.resume else {}
        self.reused = {name: passes[name, fingerprint] for name, fingerprint in self.fingerprints.items() if (name, fingerprint) in passes}
        self.planned = options.stress or len(tests) - len(self.reused)
        self.records: list[Record] = []
        self.calibration = budgets.Calibration()
        self.slowness = self.calibration.slowness()
        self.logs = Path(tempfile.mkdtemp(dir=self.results_file.parent, prefix=f"{options.name}-{time.strftime('%Y%m%d-%H%M%S')}-"))
        self.logs.chmod(0o755)

    def attempt(self, test: Test) -> execute.Outcome:
        # A timeout only ends a test that hangs, so it grows with the slowness and the load of the machine.
        factor = max(1, self.slowness) * (1 + BUSY_LOOPS_PER_CORE if self.options.stress else 1)
        test = plan.with_environment(test, PB_LOGS=str(self.logs), PB_TEST=test.name)  # See tests/support/kept_logs.py.
        return execute.run(dataclasses.replace(test, timeout_s=test.timeout_s * factor), self.logs / test.name / "output.txt")

    def record(self, test: Test, outcome: execute.Outcome) -> None:
        self.slowness = self.calibration.slowness()
        fingerprint = self.fingerprints[test.name] if self.inputs.still_holds(test) else f"changed during {self.logs.name}"
        record = Record(test.name, outcome.result, outcome.cpu_s, outcome.elapsed_s, self.slowness, fingerprint,
                        self.options.name, self.options.resume, str(self.logs))
        history.append(record, self.results_file)
        self.records.append(record)
        print(f"{len(self.records):4}/{self.planned} {verdict.line(record)}", flush=True)
        if record.result != "passed":
            print(*verdict.output_of(record).splitlines()[-FAILURE_LINES_SHOWN:], sep="\n", flush=True)
        if not record.failed:
            shutil.rmtree(self.logs / test.name, ignore_errors=True)

    def run_all(self) -> None:
        isolated = bool(execute.namespace_prefix())
        if not isolated:
            print("Namespaces are not available, so the tests share the machine's loopback addresses.")
        scheduler = schedule.Scheduler(history.costs(self.before), schedule.core_count(), isolated)
        with contextlib.closing(scheduler.run([test for test in self.tests if test.name not in self.reused], self.attempt)) as outcomes:
            for test, outcome in outcomes:
                self.record(test, outcome)

    def stress(self) -> None:
        """Repeats the one test until it fails. A test of a time limit is repeated without load."""
        test = self.tests[0]
        with busy_loops(0 if test.alone else BUSY_LOOPS_PER_CORE * schedule.core_count()):
            while len(self.records) < self.planned and not any(record.failed for record in self.records):
                self.record(test, self.attempt(test))

    def finish(self) -> bool:
        """Prints the verdict, and returns whether the run has passed."""
        current = [*self.reused.values(), *self.records]
        earlier = [record for record in history.failures_since_start(self.before, self.options.name)
                   if self.options.resume and record.name in self.fingerprints]
        over, far_over = budgets.compare(self.tests, {record.name: record.cpu_s / record.slowness for record in current})
        not_run = self.planned - len(self.records)
        verdict.print_costs(self.records)
        print(*over, sep="\n")
        verdict.print_earlier_failures(earlier, current)
        verdict.print_failures(self.records)
        count = verdict.count(current, {"not run": not_run, "labels over budget": len(over) * far_over,
                                        "of the passes from earlier runs": len(self.reused), "earlier failures": len(earlier)})
        self.results_file.with_name(f"count-{self.options.name}.txt").write_text(count + "\n")
        print(count)
        if not any(path.is_file() for path in self.logs.rglob("*")):
            shutil.rmtree(self.logs)
        return not (far_over or not_run or any(record.failed for record in self.records))


@contextlib.contextmanager
def busy_loops(count: int) -> Iterator[None]:
    """Each loop has a session of its own, like a test, because the kernel may share the cores out by session."""
    loops = [subprocess.Popen([sys.executable, "-c", BUSY_LOOP, str(os.getpid())], start_new_session=True) for _ in range(count)]
    try:
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--root", type=lambda text: Path(text).resolve(), default=ROOT, help="the tree whose folder `build` has the builds")
    parser.add_argument("--builds", nargs="+", default=["asan"], choices=["asan", *plan.OTHER_BUILDS])
    parser.add_argument("--name", default="only", help="the name of the run in its logs and records")
    parser.add_argument("--labels", nargs="*", default=[], help="run only tests with one of these labels")
    parser.add_argument("--only", default=".*", metavar="REGEX", help="run only tests whose whole name matches")
    parser.add_argument("--resume", action="store_true", help="skip tests that have passed with their current inputs")
    parser.add_argument("--stress", type=int, default=0, metavar="N", help="run one test N times beside busy loops")
    options = parser.parse_args()
    try:
        options.only = re.compile(options.only)
    except re.error as error:
        parser.error(f"{options.only} is not a regular expression: {error}")
    if options.stress < 0:
        parser.error("--stress needs a positive number")
    if not re.fullmatch(r"[\w-]+", options.name):
        parser.error("--name may contain only letters, digits, _ and -")
    for preset in options.builds:
        if not (options.root / "build" / preset).is_dir():
            parser.error(f"{options.root / 'build' / preset} does not exist; tests/run.sh creates it")
    if options.resume and options.stress:
        parser.error("--resume cannot be combined with --stress")
    if options.resume and os.environ.get("CI") == "true":
        print("With CI=true every test runs, so --resume is ignored.")
        options.resume = False
    return options


def main() -> int:
    options = parse_options()
    tests = [test for test in plan.all_tests(options.root / "build", options.builds)
             if options.only.fullmatch(test.name) and (not options.labels or test.labels & set(options.labels))]
    if not tests or (options.stress and len(tests) > 1):
        print(f"{options.only.pattern} must select {'exactly' if options.stress else 'at least'} one test, but selects {len(tests)}", file=sys.stderr)
        return 2
    run = Run(options, tests)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # nohup ignores it
        signal.signal(signal.SIGHUP, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt):
        if options.stress:
            run.stress()
        else:
            run.run_all()
    return 0 if run.finish() else 1


if __name__ == "__main__":
    sys.exit(main())
