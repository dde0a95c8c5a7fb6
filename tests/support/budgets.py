"""What each label may take, compared with what ctest's label summary says it took.

A label over its budget is named; at twice its budget it fails the run, since a suite that nobody waits for is a suite that nobody runs."""

import re

import load

# Minutes of the two processors that the tests ask for. The clock shows four sevenths of that, since run.sh starts more tests than fit.
# A test can have several labels; `quick` and `full` together are the short run, and so are `basic` and `rest`.
# A slow machine takes up to 1.7 times as long as the one that these fit.
BUDGET_MIN = {"basic": 10, "rest": 40, "quick": 10, "full": 36, "fuzz": 3, "e2e": 23, "cluster": 9, "sim": 3}
PROCESSORS = 2
HALVES = 2  # ctest counts halves of a processor (load.py)
# Its time depends on its cache, like a compiler's, so it does not count.
CACHED, CACHED_LABELS = "tidy_clang", ("full", "rest")


def compare(summary: str) -> tuple[list[str], bool]:
    """(lines about labels over their budgets, whether one is at twice its budget)"""
    used = dict(re.findall(r"^(\w+)\s+=\s+([\d.]+) sec\*proc", summary, re.M))
    cached = sum(map(float, re.findall(rf": {CACHED} .* ([\d.]+) sec$", summary, re.M))) * load.of(CACHED)[0]
    lines, failed = [], False
    for label, minutes in BUDGET_MIN.items():
        spent = (float(used.get(label, 0)) - cached * (label in CACHED_LABELS)) / 60 / HALVES / PROCESSORS
        if spent > minutes:
            lines.append(f"Budget: label {label} took {spent:.1f} minutes of both processors, it has {minutes}\n")
            failed = failed or spent > minutes * 2
    return lines, failed
