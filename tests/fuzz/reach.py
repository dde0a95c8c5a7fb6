#!/usr/bin/env python3
"""Keeps the table of parsers in README.md.

reach.py check                    fails unless the table names each fuzzer, and only fuzzers and files that exist
reach.py update BUILD [FUZZER...] runs the corpora in a build of the preset fuzz, and writes the figures
reach.py missed BUILD FUZZER...   prints the lines of the fuzzers' parsers that their corpora do not reach
"""

import json
import re
import struct
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PAGE = HERE / "README.md"
ROW = re.compile(r"^(?P<head>\| [^|]+ \| (?P<files>[^|]+) \| `(?P<fuzzer>\w+)` \|)(?P<figures>.*)$", re.M)

Lines = dict[str, dict[int, bool]]  # by file and line: whether it was reached


def output(*command: str | Path, stdin: str = "") -> str:
    return subprocess.run(command, input=stdin, capture_output=True, text=True, errors="replace", check=True).stdout


def patterns(row: re.Match[str]) -> list[str]:
    """A name without a folder is in the folder of the name before it."""
    found: list[str] = []
    for name in re.findall("`([^`]+)`", row["files"]):
        found.append(name if "/" in name else str(Path(found[-1]).with_name(name)))
    return found


def files(row: re.Match[str]) -> list[str]:
    return sorted({str(path.relative_to(ROOT)) for pattern in patterns(row) for path in ROOT.glob(pattern)})


def counter_addresses(program: Path) -> list[int]:
    """The section __sancov_pcs has an address and flags for each counter. Relocations hold the addresses."""
    found = re.findall(r"\] (\S+) +\w+ +(\w+) (\w+) (\w+) ", output("readelf", "-SW", program))
    sections = {name: [int(n, 16) for n in numbers] for name, *numbers in found if name[0] in "._"}
    _, offset, size = sections[".rela.dyn"]
    values = {at: value for at, _, value in struct.iter_unpack("QQQ", program.read_bytes()[offset:offset + size])}
    start, _, size = sections["__sancov_pcs"]
    return [values.get(at, 0) for at in range(start, start + size, 16)]  # 0: the linker has dropped the function


def counters_reached(program: Path, corpora: list[str]) -> set[int]:
    """The control file of a merge lists the counters that each input is the first to reach."""
    with tempfile.TemporaryDirectory() as folder, tempfile.NamedTemporaryFile("r") as control:
        output(program, "-merge=1", f"-merge_control_file={control.name}", f"-artifact_prefix={folder}/", folder, *corpora)
        return {int(n) for line in Path(control.name).read_text().splitlines() if line[:4] == "COV " for n in line.split()[2:]}


def measure(build: Path, fuzzer: str) -> Lines:
    listing = output("ctest", "--test-dir", build / "tests/fuzz", "--show-only=json-v1", "-R", f"^fuzz_run_{fuzzer}$")
    program, *arguments = json.loads(listing[listing.index("{"):])["tests"][0]["command"]
    reached = counters_reached(Path(program), [a for a in arguments if a.startswith(str(ROOT / "tests/data"))])
    addresses = "\n".join(map(hex, counter_addresses(Path(program))))
    places = output("llvm-addr2line-22", "-e", program, stdin=addresses)
    lines: Lines = defaultdict(lambda: defaultdict(bool))
    for counter, place in enumerate(places.splitlines()):
        file, _, line = place.partition(" (")[0].rpartition(":")
        if line != "0":  # with ccache, paths lead from the build's folder
            lines[file.rpartition("../")[2].removeprefix(f"{ROOT}/")][int(line)] |= counter in reached
    return lines


def with_figures(row: re.Match[str], lines: Lines) -> str:
    for pattern in patterns(row):
        if not any(any(lines[str(path.relative_to(ROOT))].values()) for path in ROOT.glob(pattern)):
            sys.exit(f"{row['fuzzer']} reaches nothing of {pattern}")
    marks = [reached for file in files(row) for reached in lines[file].values()]
    return f"{row['head']} {sum(marks)} of {len(marks)} | {100 * sum(marks) // len(marks)} |"


def problems(rows: list[re.Match[str]]) -> list[str]:
    fuzzers = {path.name.removesuffix("_fuzz.cc") for path in HERE.glob("*_fuzz.cc")}
    listed = {row["fuzzer"] for row in rows}
    return [
        *(f"the fuzzer {name} has no row" for name in sorted(fuzzers - listed)),
        *(f"there is no fuzzer {name}" for name in sorted(listed - fuzzers)),
        *(f"there is no file {p}" for row in rows for p in patterns(row) if not any(ROOT.glob(p))),
        *(f"a row of {row['fuzzer']} has no figures" for row in rows if not re.search(" of [1-9]", row["figures"])),
    ]


def main(arguments: list[str]) -> str | None:
    rows = list(ROW.finditer(PAGE.read_text()))
    if arguments == ["check"]:
        return "\n".join(f"{PAGE.relative_to(ROOT)}: {problem}" for problem in problems(rows)) or None
    if len(arguments) < 2 or arguments[0] not in ("update", "missed"):
        return __doc__
    for fuzzer in arguments[2:] or sorted({row["fuzzer"] for row in rows}):
        lines = measure(Path(arguments[1]), fuzzer)
        for row in (row for row in rows if row["fuzzer"] == fuzzer):
            if arguments[0] == "update":
                PAGE.write_text(PAGE.read_text().replace(row[0], with_figures(row, lines)))
                continue
            for file in files(row):
                print(f"{file}:", *sorted(line for line, reached in lines[file].items() if not reached))
    return None


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
