"""Limits the CPU time that the tests of each label may use. The time is calibrated, so that the speed of the machine does not count."""

import statistics
import time
import zlib

from catalog import Test

# CPU seconds on the reference machine. A test can have several labels; `basic` and `rest` together are the short run.
BUDGETS_S = {"basic": 600, "rest": 2400, "quick": 700, "full": 2400, "fuzz": 120, "e2e": 1300, "cluster": 600, "sim": 300}
# A label over its budget is reported. At this multiple of its budget it fails the run.
FAILING_FACTOR = 2
# Like a compiler, these tests cost almost nothing when their cache is warm, so they do not count.
CACHED = {"tidy_clang", "tidy_headers", "tidy_layout"}
# The CPU time of workload() that defines the reference machine. A busy 2 GHz Xeon needs 0.12 to 0.15 s.
REFERENCE_S = 0.1
SAMPLE_INTERVAL_S = 20


def workload() -> None:
    words = sorted(str(i * 2654435761 % 2**32) for i in range(60000))
    zlib.compress(" ".join(words).encode())


class Calibration:
    """Measures how many times slower than the reference machine this one is. Shared machines vary, so it measures throughout the run."""

    def __init__(self) -> None:
        self.samples: list[float] = []
        self.next_sample = 0.0

    def slowness(self) -> float:
        while len(self.samples) < 3 or time.monotonic() >= self.next_sample:
            started = time.thread_time()
            workload()
            self.samples.append(time.thread_time() - started)
            self.next_sample = time.monotonic() + SAMPLE_INTERVAL_S
        return round(statistics.median(self.samples[-5:]) / REFERENCE_S, 3)


def compare(tests: list[Test], calibrated_s: dict[str, float]) -> tuple[list[str], bool]:
    """Returns a line for each label that is over its budget, and whether the run must fail for that."""
    lines, failed = [], False
    for label, budget_s in BUDGETS_S.items():
        spent_s = sum(calibrated_s.get(test.name, 0) for test in tests if label in test.labels and test.name not in CACHED)
        if spent_s > budget_s:
            lines.append(f"The tests with the label {label} used {spent_s:.0f} calibrated CPU seconds, and their budget is {budget_s}.")
            failed = failed or spent_s > budget_s * FAILING_FACTOR
    return lines, failed
