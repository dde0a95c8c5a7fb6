"""Upper bounds on elapsed time.

A busy machine can exceed any such bound, so they apply only with PB_TIMED=1. A row with the option TIMED in CMakeLists.txt sets
that variable, and its test runs alone. In every other row the same code checks behaviour only."""

import contextlib
import math
import os
import time
from typing import Iterator

TIMED = os.environ.get("PB_TIMED") == "1"


def assert_below(took_s: float, limit_s: float, what: str, *, busy_limit_s: float = math.inf) -> None:
    """Raises AssertionError unless `took_s` is below `limit_s` in a timed run, or below `busy_limit_s` in any other run."""
    limit_s = limit_s if TIMED else busy_limit_s
    if took_s >= limit_s:
        raise AssertionError(f"{what} took {took_s:.3f} s, and the limit is {limit_s:.3f} s")


@contextlib.contextmanager
def within(limit_s: float, what: str) -> Iterator[None]:
    """Applies assert_below() to the duration of the block."""
    started = time.monotonic()
    yield
    assert_below(time.monotonic() - started, limit_s, what)
