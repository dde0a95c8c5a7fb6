"""For the suites that walk all of `ctl help`: the verbs, and the audit lines of a log."""

import json
import re
import subprocess
from typing import Any

import pillarbox


def verbs() -> dict[str, str]:
    """Each verb, with its arguments as the help shows them."""
    text = subprocess.run([pillarbox.binary(), "ctl", "help"], capture_output=True, text=True, check=True, timeout=pillarbox.CTL_S).stdout
    return {m[1]: m[2] for m in re.finditer(r"(?m)^  ([a-z][a-z-]*(?: [a-z][a-z-]*(?= |$))?) ?(.*)$", text)}


def verb_of(argv: list[str], known: dict[str, str]) -> str:
    return " ".join(argv[:2]) if " ".join(argv[:2]) in known else argv[0]


def audit_lines(log: str, event: str = "audit.done") -> list[dict[str, Any]]:
    whole = log[:log.rfind("\n") + 1]
    return [json.loads(line) for line in whole.split("\n") if f'"event":"{event}"' in line]
