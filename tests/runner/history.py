#!/usr/bin/env python3
"""Stores the result and the cost of every test that has run in this clone, as one JSON object per line.

A fresh clone has no results yet, so it takes the costs from costs.tsv. Running this script updates that file."""

import contextlib
import dataclasses
import json
from pathlib import Path

from catalog import ROOT

RESULTS = ROOT / "build/log/results.jsonl"
COSTS = Path(__file__).with_name("costs.tsv")


@dataclasses.dataclass
class Record:
    name: str
    result: str
    cpu_s: float
    elapsed_s: float
    slowness: float  # See budgets.Calibration.
    fingerprint: str
    run: str  # What was asked for, such as "long".
    resumed: bool
    logs: str  # The folder of the run's logs. It also identifies the run.

    @property
    def failed(self) -> bool:
        return self.result not in ("passed", "skipped")


@dataclasses.dataclass
class Cost:
    """The defaults apply to a test that has never passed."""
    cpu_s: float = 30  # Calibrated CPU time.
    elapsed_s: float = 50
    cores: float = 0.6  # The average number of cores that the test keeps busy.


def load(path: Path = RESULTS) -> list[Record]:
    records = []
    for line in path.read_text(errors="replace").splitlines() if path.exists() else []:
        with contextlib.suppress(ValueError, TypeError):  # A full disk or a power cut can leave half a line.
            records.append(Record(**json.loads(line)))
    return records


def append(record: Record, path: Path = RESULTS) -> None:
    with path.open("a+b") as f:
        f.seek(max(0, f.tell() - 1))
        separator = b"" if f.read(1) in (b"", b"\n") else b"\n"
        f.write(separator + json.dumps(dataclasses.asdict(record)).encode() + b"\n")


def costs(records: list[Record]) -> dict[str, Cost]:
    """Returns each test's cost at its latest pass.

    The number of cores is the highest seen. A test gets fewer cores on an overloaded machine, and using that figure would overload it more."""
    rows = (line.split("\t") for line in COSTS.read_text().splitlines() if not line.startswith("#"))
    found = {name: Cost(*map(float, figures)) for name, *figures in rows}
    for record in records:
        if record.result == "passed":
            cores = max(record.cpu_s / max(record.elapsed_s, 0.1), found.get(record.name, Cost(cores=0)).cores)
            found[record.name] = Cost(record.cpu_s / record.slowness, record.elapsed_s, cores)
    return found


def passes(records: list[Record]) -> dict[tuple[str, str], Record]:
    """Returns the passes that no later attempt with the same inputs has contradicted, by name and fingerprint."""
    latest = {(record.name, record.fingerprint): record for record in records}
    return {key: record for key, record in latest.items() if record.result == "passed"}


def failures_since_start(records: list[Record], run: str) -> list[Record]:
    """Returns the failures of all runs since `run` was last started without --resume."""
    start = next((record.logs for record in reversed(records) if record.run == run and not record.resumed), None)
    first = next((i for i, record in enumerate(records) if record.logs == start), 0)
    return [record for record in records[first:] if record.failed]


def main() -> None:
    rows = [f"{name}\t{cost.cpu_s:.1f}\t{cost.elapsed_s:.0f}\t{cost.cores:.2f}\n" for name, cost in sorted(costs(load()).items())]
    COSTS.write_text("# Written by history.py. Columns: test, calibrated CPU seconds, elapsed seconds, cores in use.\n" + "".join(rows))


if __name__ == "__main__":
    main()
