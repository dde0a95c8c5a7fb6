"""Reads the tests that CMake has declared in a build."""

import dataclasses
import json
import os
import subprocess
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]


@dataclasses.dataclass
class Test:
    name: str
    command: list[str]  # Empty if the test's program has not been built.
    environment: dict[str, str] = dataclasses.field(default_factory=dict)
    labels: set[str] = dataclasses.field(default_factory=set)
    timeout_s: float = 600
    directory: str = str(ROOT)
    alone: bool = False  # True for a test of a time limit, beside which no other test may run.
    locks: set[str] = dataclasses.field(default_factory=set)
    may_skip: bool = True
    must_fail: bool = False
    pass_pattern: str = ""  # If this is set, it must match the output, and the exit status does not count.


def parse(entry: dict[str, Any]) -> Test:
    """Converts one test of ctest's JSON listing."""
    properties = {p["name"]: p["value"] for p in entry["properties"]}
    test = Test(name=entry["name"],
                command=entry.get("command", []),
                environment=dict(word.split("=", 1) for word in properties.pop("ENVIRONMENT", []) if word),
                labels=set(properties.pop("LABELS", [])),
                timeout_s=properties.pop("TIMEOUT", Test.timeout_s),
                directory=properties.pop("WORKING_DIRECTORY"),
                alone=properties.pop("RUN_SERIAL", False),
                locks=set(properties.pop("RESOURCE_LOCK", [])),
                must_fail=properties.pop("WILL_FAIL", False),
                pass_pattern="|".join(properties.pop("PASS_REGULAR_EXPRESSION", [])))
    if unknown := properties.keys() - {"SKIP_RETURN_CODE", "PROCESSORS"}:
        raise ValueError(f"{test.name} has a property that the runner does not support: {', '.join(sorted(unknown))}")
    return test


def tests_of(build: str | os.PathLike[str]) -> list[Test]:
    listing = subprocess.run(["ctest", "--test-dir", build, "--show-only=json-v1"], stdout=subprocess.PIPE, check=True, timeout=300)
    return [parse(entry) for entry in json.loads(listing.stdout)["tests"]]
