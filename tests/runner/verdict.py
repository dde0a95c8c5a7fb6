"""Prints the end of a run: the most expensive tests, the failures, and the count."""

import re
from pathlib import Path

import execute
from history import Record

EXPENSIVE_SHOWN = 20
REASON = re.compile(r'(?m)^(?:(?:FAIL|ERROR): .*|  File ".*/tests/.*|[\w.]+(?:Error|Exception|Expired).*|.*: Failure|SUMMARY: .*)')
REASON_LINES_MAX = 6
LINE_CHARACTERS_MAX = 240


def line(record: Record) -> str:
    return f"{record.result:8}{record.cpu_s:7.1f} s CPU{record.elapsed_s:7.1f} s elapsed  {record.name}"


def output_of(record: Record) -> str:
    return execute.read_output(Path(record.logs, record.name, "output.txt"))


def print_costs(records: list[Record]) -> None:
    if len(records) > EXPENSIVE_SHOWN:
        cpu_s, calibrated_s = sum(r.cpu_s for r in records), sum(r.cpu_s / r.slowness for r in records)
        print(f"\nThe tests used {cpu_s:.0f} CPU seconds ({calibrated_s:.0f} calibrated). The most expensive were:")
        for record in sorted(records, key=lambda r: -r.cpu_s)[:EXPENSIVE_SHOWN]:
            print("  " + line(record))


def print_failures(records: list[Record]) -> None:
    """Repeats where and why each test failed, because a CI service may show only the end of a run."""
    for record in records:
        if record.failed:
            output = output_of(record)
            reasons = REASON.findall(output)[:REASON_LINES_MAX] or output.splitlines()[-REASON_LINES_MAX:]
            print(f"{record.result.capitalize()}: {record.name}, with logs in {record.logs}/{record.name}",
                  *(reason[:LINE_CHARACTERS_MAX] for reason in reasons), sep="\n  ")


def print_earlier_failures(earlier: list[Record], current: list[Record]) -> None:
    passed = {(record.name, record.fingerprint) for record in current if record.result == "passed"}
    for record in earlier:
        intermittent = " It then passed with the same inputs, so it is INTERMITTENT." * ((record.name, record.fingerprint) in passed)
        print(f"Failed earlier: {record.name}, with logs in {record.logs}/{record.name}.{intermittent}")


def count(records: list[Record], notes: dict[str, int]) -> str:
    """Returns "N passed, N failed", followed by those notes whose numbers are not zero."""
    results = [record.result for record in records]
    notes = {"skipped": results.count("skipped")} | notes
    return f"{results.count('passed')} passed, {sum(r.failed for r in records)} failed" + "".join(f", {n} {what}" for what, n in notes.items() if n)
