#!/usr/bin/env python3
"""Runs the large versions of the tests of size on the release build (or PB_BIN), as root. Each prints its figures and fails if it misses its limit.

The stores are created below TMPDIR and deleted afterwards. A test is not started if that file system has too little free space for it."""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parent.parent
TIMEOUT_S = 6 * 3600


class Row(NamedTuple):
    disk_gb: int
    command: list[str]


ROWS = {
    "high_pages": Row(2, ["tests/cluster/high_pages.py"]),
    "page_tables": Row(8, ["tests/e2e/terabytes_e2e.py", "PageTables"]),
    "free_list": Row(5, ["tests/cluster/nodes_free_list.py"]),
    "ageing": Row(15, ["tests/e2e/terabytes_e2e.py", "Ageing"]),
    "slopes": Row(45, ["tests/e2e/store_size_e2e.py", "Slopes"]),
    "memory_ratio": Row(45, ["tests/e2e/store_size_e2e.py", "MemoryRatio"]),
    "slow_disk": Row(14, ["tests/cluster/slow_disk.py"]),
}


def run_row(row: Row, program: str) -> bool:
    """The test gets its own network, mounts and processes, so that nothing of it outlives an interruption."""
    with tempfile.TemporaryDirectory(prefix="pb-terabytes-") as folder:
        environment = dict(os.environ, PB_LARGE="1", PB_BIN=program, PB_RELEASE_BIN=program, TMPDIR=folder,
                           PYTHONPATH=str(ROOT / "tests" / "support"), PYTHONDONTWRITEBYTECODE="1")
        isolate = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", 'ip link set lo up && "$@"; exit', "sh"]
        return subprocess.run([*isolate, sys.executable, *row.command], cwd=ROOT, env=environment, timeout=TIMEOUT_S).returncode == 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", action="append", choices=ROWS, help="run this test; may be repeated")
    names = parser.parse_args().only or list(ROWS)
    program = os.path.abspath(os.environ.get("PB_BIN", ROOT / "build" / "release" / "program" / "pillarbox"))
    free_gb = shutil.disk_usage(tempfile.gettempdir()).free // 10**9
    for name in names:
        if ROWS[name].disk_gb > free_gb:
            sys.exit(f"{name} needs {ROWS[name].disk_gb} GB, but {tempfile.gettempdir()} has {free_gb} GB free; set TMPDIR, or choose tests with --only")
    failed = []
    for name in names:
        print(f"== {name}", flush=True)
        if not run_row(ROWS[name], program):
            failed.append(name)
    if failed:
        sys.exit("failed: " + ", ".join(failed))


if __name__ == "__main__":
    main()
