"""The stored run from which publish.py writes the published figures.

The file has one JSON object on each line. A line with the member "part" describes one call of compare.sh. The lines after it are the
results of that call, as its option --json writes them, but reduced to the members that the pages need."""

import json
import os
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

import table
from table import Line

SETUP = ("machine", "pillarbox", "dovecot", "postfix")
RATE_FIGURES = ("ops_per_s", "p99_ms", "server_cpu_us_per_op")
IDLE_FIGURES = ("pss_per_watcher_kib", "notice_p50_ms", "notice_p99_ms")
STEP_FIGURES = ("cores", "load_cores", "anonymous_mib", "read_mb_per_s", "written_mb_per_s")


class RunError(Exception):
    """An error whose message is meant for the user."""


@dataclass
class Part:
    part: str
    date: str
    setup: dict[str, str]  # Its keys are SETUP.
    options: list[str]  # These are the arguments of compare.sh.
    seconds: int
    complete: bool
    lines: list[Line] = field(default_factory=list)


def members(line: Line, *keys: str) -> Line:
    return {key: line[key] for key in keys if key in line}


def day_figures(line: Line) -> Line:
    """Keeps the step with the highest load that the server sustained, and a summary of the first step."""
    figures = members(line, "load", "searched", "store_mib", "limit_mib")
    for first in line["steps"][:1]:
        p99s = [kind["p99_ms"] for name, kind in first["kinds"].items() if kind["ops"] and name != "notice"]
        figures |= {"first_load": first["rate"], "first_cpu_ms": 1000 * first["cores"] / first["rate"], "first_p99_ms": max(p99s, default=0)}
    for step in line["steps"]:
        if step["held"] and step["rate"] == line["load"]:
            figures |= members(step, *STEP_FIGURES) | {f"{name}_p99_ms": kind["p99_ms"] for name, kind in step["kinds"].items() if kind["ops"]}
    return figures


def disk_figures(line: Line) -> Line:
    if not table.is_whole(line):
        return {"failed": True}
    index = {"index": round(table.per_byte(line, "index"), 4)} if line.get("indexed") else {}
    return {"messages": line["sent"]["messages"], "mail": round(table.per_byte(line, "mail"), 4)} | index


def figures_of(line: Line) -> Line:
    row = line["row"]
    if line.get("failed"):
        return {"failed": True}
    if row == "day":
        return day_figures(line)
    if row == "busy_tenant":
        return {key: value for key, value in line.items() if key.endswith(("_p99_ms", "_per_s"))}
    if row == "cold_lmtp":
        return members(line, "p50_ms", *RATE_FIGURES)
    if row == "idle":
        return members(line, *IDLE_FIGURES)
    if row.startswith("disk_"):
        return disk_figures(line)
    if "wrong" in line:
        return {"p50_ms": line["p50_ms"], "wrong": len(line["wrong"])}
    if "answers" in line:
        return {"server_cpu_us_per_op": line["server_cpu_us_per_op"], "answer": line["answers"][row]}
    index = {"index_us_per_op": line["index_cpu_us"] / line["ops"]} if row.startswith("smtp_") and "index_cpu_us" in line and line["ops"] else {}
    return members(line, "hold_ms", *RATE_FIGURES) | index


def reduced(line: Line) -> Line:
    """Reduces a line of `compare.sh --json` to what is stored."""
    return members(line, "row", "server") | {key: round(value, 4) if isinstance(value, float) else value for key, value in figures_of(line).items()}


def check_type(line: Line, key: str, *types: type) -> None:
    if type(line.get(key)) not in types:
        raise ValueError(f'the member "{key}" must be of type {" or ".join(kind.__name__ for kind in types)}')


def parse_part(line: Line) -> Part:
    types: dict[str, type] = {"part": str, "date": str, "setup": dict, "options": list, "seconds": int, "complete": bool}
    for key, kind in types.items():
        check_type(line, key, kind)
    for key in SETUP:
        check_type(line["setup"], key, str)
    if not all(isinstance(option, str) for option in line["options"]):
        raise ValueError('the member "options" must contain only strings')
    return Part(**members(line, *types))


def add_line(parts: list[Part], line: Any) -> None:
    if not isinstance(line, dict):
        raise ValueError("the line must be a JSON object")
    if "part" in line:
        part = parse_part(line)
        if any(other.part == part.part for other in parts):
            raise ValueError(f"the part {part.part} is stored twice")
        if parts and part.setup != parts[0].setup:
            raise ValueError(f"the parts {parts[0].part} and {part.part} must be measured on the same machine with the same versions")
        parts.append(part)
        return
    if not parts:
        raise ValueError('the first line must have the member "part"')
    for key in ("row", "server", *line):
        check_type(line, key, *((str,) if key in ("row", "server", "answer") else (bool,) if key in ("failed", "searched") else (int, float)))
    parts[-1].lines.append(line)


def load(path: Path) -> list[Part]:
    if not path.exists():
        raise RunError(f"{path} does not exist; create it with bench/publish.py --run")
    parts: list[Part] = []
    for number, text in enumerate(path.read_bytes().splitlines(), 1):
        try:
            add_line(parts, json.loads(text))
        except json.JSONDecodeError as error:
            raise RunError(f"{path}:{number}: the line is not valid JSON ({error.msg})") from error
        except ValueError as error:
            raise RunError(f"{path}:{number}: {error}") from error
    if not parts:
        raise RunError(f"{path} is empty; delete it, and create it again with bench/publish.py --run")
    return parts


def save(path: Path, parts: list[Part]) -> None:
    lines: list[Line] = []
    for part in parts:
        lines += [{key: value for key, value in asdict(part).items() if key != "lines"}, *part.lines]
    new = path.with_name(path.name + ".new")
    new.write_text("".join(json.dumps(line, separators=(",", ":")) + "\n" for line in lines))
    os.replace(new, path)
