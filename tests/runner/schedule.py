"""Decides which tests run side by side: the longest start first, and their recorded use of cores fills the machine."""

import concurrent.futures
import os
import time
from collections.abc import Callable, Generator
from pathlib import Path

import execute
from catalog import Test
from history import Cost

# Tests alternate between working and waiting, so a little more work is started than fits.
OVERCOMMIT = 1.3
TESTS_PER_CORE_MAX = 4
MEMORY_BYTES_PER_TEST = 1 << 30
# When this share of the cores has been idle for an interval, one more test starts, whatever the recorded costs say.
IDLE_SHARE = 0.15
IDLE_INTERVAL_S = 1.0
# Locks with this prefix protect fixed loopback addresses. A test with a network namespace of its own does not need them.
ADDRESS_LOCK = "cluster_net_"


def core_count() -> int:
    return int(os.environ.get("PB_JOBS") or len(os.sched_getaffinity(0)))


class IdleMeter:
    def __init__(self) -> None:
        self.since, self.idle_before_s = time.monotonic(), self.idle_s()

    @staticmethod
    def idle_s() -> float:
        """Returns the average time that our cores have been idle or waiting for a disk."""
        ours = {f"cpu{n}" for n in os.sched_getaffinity(0)}
        rows = map(str.split, Path("/proc/stat").read_text().splitlines())
        return sum(int(row[4]) + int(row[5]) for row in rows if row[0] in ours) / len(ours) / os.sysconf("SC_CLK_TCK")

    def was_idle(self) -> bool:
        """Returns True at most once per interval. With PB_JOBS, idle cores are intended."""
        now = time.monotonic()
        if now - self.since < IDLE_INTERVAL_S or os.environ.get("PB_JOBS"):
            return False
        idle_s = self.idle_s()
        share = (idle_s - self.idle_before_s) / (now - self.since)
        self.since, self.idle_before_s = now, idle_s
        return share > IDLE_SHARE


class Scheduler:
    def __init__(self, costs: dict[str, Cost], cores: int, isolated: bool) -> None:
        self.costs, self.cores, self.isolated = costs, cores, isolated
        memory_bytes = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        self.running_max = max(2, min(cores * TESTS_PER_CORE_MAX, memory_bytes // MEMORY_BYTES_PER_TEST))

    def cost(self, test: Test) -> Cost:
        return self.costs.get(test.name, Cost())

    def conflict(self, a: Test, b: Test) -> bool:
        return a.alone or b.alone or any(not (self.isolated and lock.startswith(ADDRESS_LOCK)) for lock in a.locks & b.locks)

    def next_test(self, waiting: list[Test], running: list[Test], idle: bool) -> Test | None:
        test = next((test for test in waiting if not any(self.conflict(test, other) for other in running)), None)
        if test is None or len(running) >= self.running_max:
            return None
        load = sum(self.cost(each).cores for each in [test, *running])
        return test if not running or idle or load <= self.cores * OVERCOMMIT else None

    def run(self, tests: list[Test], work: Callable[[Test], execute.Outcome]) -> Generator[tuple[Test, execute.Outcome], None, None]:
        """Yields each test with its outcome as it ends. Closing the iterator early kills the running tests."""
        waiting = sorted(tests, key=lambda test: (test.alone, -self.cost(test).elapsed_s))
        running: dict[concurrent.futures.Future[execute.Outcome], Test] = {}
        meter = IdleMeter()
        with concurrent.futures.ThreadPoolExecutor(self.running_max) as pool:
            try:
                while waiting or running:
                    while test := self.next_test(waiting, list(running.values()), meter.was_idle()):
                        waiting.remove(test)
                        running[pool.submit(work, test)] = test
                    for future in concurrent.futures.wait(running, IDLE_INTERVAL_S, concurrent.futures.FIRST_COMPLETED).done:
                        yield running.pop(future), future.result()
            except BaseException:
                execute.cancelled.set()
                raise
