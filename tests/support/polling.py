"""The one helper with which tests wait for a condition."""

import time
from typing import Callable, TypeVar

T = TypeVar("T")

# The deadline only ends a test that would otherwise hang. It must not be used to assert speed.
DEADLINE_S = 180
FIRST_PAUSE_S = 0.02
PAUSE_S_MAX = 0.5


def eventually(condition: Callable[[], T], what: str | Callable[[], str], *, deadline_s: float = DEADLINE_S,
               pause_s: float | None = None) -> T:
    """Calls `condition` until it returns a true value, and returns that value. Raises AssertionError after the deadline.

    `what` describes the awaited event for the error. It may be a function, which is called only on failure.
    The pause between calls grows, because a condition often starts a process. `pause_s` sets a fixed pause instead."""
    started = time.monotonic()
    while True:
        waited_s = time.monotonic() - started
        result = condition()
        if result:
            return result
        if waited_s >= deadline_s:
            raise AssertionError(f"timed out after {waited_s:.0f} s waiting for: {what() if callable(what) else what}")
        time.sleep(min(FIRST_PAUSE_S + waited_s / 8, PAUSE_S_MAX) if pause_s is None else pause_s)
