#!/usr/bin/env python3
"""Which tests `tests/run.sh` runs without arguments: they have the label basic, and the other tests of the short run have the label rest.

A basic test needs no root, no build but asan, and only the packages of `install_deps.sh basic`. `basic.py BUILD` prints the targets to build."""

import sys

from catalog import tests_of

SIMULATORS = ["sim_mail", "sim_queue"]
# With real processes, for each promise of deploy/docs/ARCHITECTURE.md in its order.
PROMISES = {"durable on a majority": "e2e_majority",
            "linearizable": "e2e_two_sessions_split",
            "one commit": "e2e_majority",
            "retries are idempotent": "cluster_link_faults",
            "bytes in are bytes out": "e2e_corpus_epoll",
            "precise refusals": "e2e_quota",
            "queued mail is durable": "e2e_requeue",
            "nothing is dropped in silence": "e2e_bounce"}
NAMED = {*SIMULATORS, *PROMISES.values()}


def part_of(name: str) -> str:
    """The label of a test of the short run."""
    return "basic" if name.startswith("unit_") or name in NAMED else "rest"


def main() -> None:
    names = {test.name for test in tests_of(sys.argv[1]) if "long" not in test.labels}
    if NAMED - names:
        sys.exit(f"tests/runner/basic.py names tests that do not exist: {' '.join(sorted(NAMED - names))}")
    print("pillarbox", "pillarbox_test", *SIMULATORS, *sorted(name for name in names if name.startswith("unit_")))


if __name__ == "__main__":
    main()
