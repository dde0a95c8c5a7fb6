"""Assigns each C file of an older tree to a batch without clashing names, and prints the result as CMake code: older_batches.py TREE."""

import os
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "tidy"))
from local_names import Scanner, Unit  # noqa: E402
from tree import PROGRAM, Tree  # noqa: E402

# These files define a name that a system header of their neighbours declares. The scanner does not read system headers.
ALONE = {"proto/base/uidset.c", "storage/backup/backup_receive.c"}
# At levels 8 and 9 this file is in both the program and a library, so the linker must be able to leave out the library's copy.
ALONE.add("deploy/program/open_ports.c")


def main() -> None:
    scanner = Scanner(Tree(sys.argv[1]))
    folders: dict[str, list[Unit]] = {}
    for source in sorted(set(scanner.tree.select((".c",), PROGRAM)) - ALONE):
        units = folders.setdefault(os.path.dirname(source), [])
        unit = next((unit for unit in units if not any(unit.clashes(source))), None)
        if unit is None:
            unit = Unit(scanner)
            units.append(unit)
        unit.add(source)
    for number, unit in enumerate(unit for units in folders.values() for unit in units):
        for source in unit.sources:
            print(f"set(batch_of_{source} {number})")


if __name__ == "__main__":
    main()
