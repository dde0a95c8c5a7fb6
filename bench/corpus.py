#!/usr/bin/env python3
"""Writes generated mail of one kind into a folder, one .eml file a message. README.md describes the kinds."""

import argparse
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent / "support"))
from sample_mail import KINDS, make_message  # noqa: E402


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=KINDS)
    parser.add_argument("count", type=int)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--seed", type=int, default=1, help="another seed gives other messages (1)")
    args = parser.parse_args()
    args.folder.mkdir(parents=True, exist_ok=True)
    for number in range(args.count):
        (args.folder / f"{number:07}.eml").write_bytes(make_message(args.kind, args.seed, number))


if __name__ == "__main__":
    main()
