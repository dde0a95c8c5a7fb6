#!/usr/bin/env python3
"""Writes the comparison tables of bench/RESULTS.md and of the README from the stored run, results.jsonl in this folder.

With --run it first measures the named parts, or all parts, and stores them. That needs root and an otherwise idle machine.
The exit status is 1 if --check finds a difference or a measurement fails, and 2 for any other error."""

import argparse
import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from types import FrameType

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "bench" / "support"))
import figures  # noqa: E402
import stored_run  # noqa: E402
from stored_run import Part, RunError  # noqa: E402

STORED = "bench/results.jsonl"
MARKER = re.compile(r"^<!-- (begin|end) generated: (\w+) -->$", re.M)
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def only(*rows: str) -> str:
    return " ".join(f"--only {row}" for row in rows)


# The options of compare.sh for each part. Each part starts with new servers.
PARTS = {
    "mail": f"--rounds 3 --seconds 1 --without dovecot_fsync --without dovecot_zstd {only(*figures.RECEIVING, *figures.SENDING)}",
    "imap": f"--rounds 3 --seconds 1 --without dovecot_zstd {only(*figures.WRITING, 'fetch_*', 'search_*', 'login', 'pop3*', 'select')}",
    # A second round would reuse the memory that the first round has freed.
    "idle": "--seconds 5 --only idle",
    "provider": "--rounds 3 --seconds 6 --only cold_lmtp --only busy_tenant",
    "disk": "--only disk",
    "text": "--rounds 3 --seconds 1 --texts 3000 --without pillarbox_scan --only text_*",
    "sorting": f"--sorted 25000 {only('sort_*_*', 'sort_hold', 'thread_*', 'qresync_*')}",
    "day": "--only day",
}
PARTS_WITH_REAL_MAIL = {"disk", "day"}


def say(text: str) -> None:
    print(f"publish: {text}", file=sys.stderr, flush=True)


def rewritten(name: str, page: str, regions: dict[str, str]) -> str:
    """Replaces the text between each pair of markers."""
    markers = list(MARKER.finditer(page))
    for marker in markers:
        if marker[2] not in regions:
            raise RunError(f"{name}: the region {marker[2]} is unknown; the regions of this page are {', '.join(regions)}")
    for region in regions:
        at = [i for i, marker in enumerate(markers) if marker[2] == region]
        if [markers[i][1] for i in at] != ["begin", "end"] or at[1] != at[0] + 1:
            raise RunError(f"{name}: the page must have one line <!-- begin generated: {region} -->, "
                           f"and the next marker must be <!-- end generated: {region} -->")
    for begin, end in reversed(list(zip(markers[::2], markers[1::2]))):
        page = f"{page[:begin.end()]}\n\n{regions[begin[2]]}\n\n{page[end.start():]}"
    return page


def outdated_pages(root: Path, parts: list[Part]) -> dict[Path, str]:
    """Returns the new text of each page that differs from the run."""
    run, pages = figures.Run(parts), {}
    for name, regions in figures.REGIONS.items():
        old = (root / name).read_bytes().decode()
        new = rewritten(name, old, {region: generate(run) for region, generate in regions.items()})
        if new != old:
            pages[root / name] = new
    return pages


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=600).stdout.strip()


def current_setup(program: Path) -> dict[str, str]:
    def value(path: str, pattern: str) -> str:
        found = re.search(pattern, Path(path).read_text(), re.M)
        return found[1] if found else "unknown"

    processor, system = value("/proc/cpuinfo", r"^model name\s*: (.*)"), value("/etc/os-release", r'^PRETTY_NAME="?([^"\n]*)')
    gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    kernel = ".".join(os.uname().release.split(".")[:2])
    return {"machine": f"{len(os.sched_getaffinity(0))} cores of {processor}, {gib:.0f} GiB of memory, {system}, Linux {kernel}",
            "pillarbox": output_of(program, "--version").split()[-1], "dovecot": output_of("dovecot", "--version").split()[0],
            "postfix": output_of("postconf", "-dh", "mail_version")}


def check_requirements(options: argparse.Namespace, names: Iterable[str]) -> None:
    """Finds what would otherwise fail only after minutes of measuring."""
    load = Path(os.environ.get("PB_LOAD") or ROOT / "build/release/bench/pb_bench_load")
    if os.geteuid() != 0:
        raise RunError("--run must be started as root, because Dovecot and Postfix change users")
    if (needy := PARTS_WITH_REAL_MAIL.intersection(names)) and not (options.mail and any(options.mail.glob("*.eml"))):
        raise RunError(f"--mail must name a folder with .eml files for {' and '.join(sorted(needy))}; see \"Kinds of mail\" in bench/README.md")
    for program in options.bin, load, load.with_name("pb_bench_sink"):
        if not os.access(program, os.X_OK):
            raise RunError(f"{program} is missing; build it with: cmake --preset release && ninja -C build/release")
    if "--store" not in output_of(load, "--help"):
        raise RunError(f"{load} is out of date; rebuild it with: ninja -C build/release pb_bench_load")


def compare(arguments: list[str]) -> tuple[bool, bool]:
    """Runs compare.sh, and returns whether it succeeded and whether a signal stopped it.

    compare.sh gets a process group of its own, so that a signal also ends the load that it waits for. It then removes its servers and
    their data. Only the first signal is passed on, because a second one would interrupt that cleanup."""
    stopped = False

    def stop(_number: int, _frame: FrameType | None) -> None:
        nonlocal stopped
        if not stopped and child.poll() is None:
            os.killpg(child.pid, signal.SIGTERM)
        stopped = True

    with subprocess.Popen([ROOT / "bench/compare.sh", *arguments], stdin=subprocess.DEVNULL, start_new_session=True) as child:
        handlers = {number: signal.signal(number, stop) for number in STOP_SIGNALS}
        child.wait()
    for number, handler in handlers.items():
        signal.signal(number, handler)
    return child.returncode == 0, stopped


def measure(options: argparse.Namespace, name: str, setup: dict[str, str]) -> tuple[Part, bool]:
    """Returns the part, and whether a signal stopped it. Paths and ports are not recorded among its options."""
    raw = options.root / "build" / "bench" / f"{name}.jsonl"
    raw.parent.mkdir(parents=True, exist_ok=True)
    raw.write_text("")
    published = PARTS[name].split() + options.more
    mail = name in PARTS_WITH_REAL_MAIL
    local = ["--bin", str(options.bin), "--json", str(raw), "--port-base", str(options.port_base)]
    local += ["--mail", f"real={options.mail}"] * mail + ["--keep", str(options.keep)] * bool(options.keep)
    date, begun = time.strftime("%Y-%m-%d", time.gmtime()), time.monotonic()
    succeeded, stopped = compare(published + local)
    lines = []
    for text in raw.read_text().splitlines():
        try:
            lines.append(stored_run.reduced(json.loads(text)))
        except (ValueError, KeyError):
            succeeded = False
            say(f"{raw}: ignoring an incomplete result: {text[:100]}")
    return Part(name, date, setup, published + ["--mail", "real=DIR"] * mail, round(time.monotonic() - begun), succeeded, lines), stopped


def reusable(stored: list[Part], names: list[str], setup: dict[str, str]) -> list[Part]:
    """Returns the stored parts that may be published together with new measurements."""
    for part in stored:
        if part.setup != setup and part.part not in names:
            changes = "; ".join(f"{key} was {part.setup[key]} and is now {setup[key]}" for key in setup if part.setup[key] != setup[key])
            raise RunError(f"the stored part {part.part} cannot be combined with a new measurement: {changes}. "
                           f"Measure that part too, or delete {STORED}")
    return [part for part in stored if part.setup == setup]


def merged(parts: list[Part], new: Part) -> list[Part]:
    """An incomplete part is stored too, but it does not replace a complete one."""
    by_name = {part.part: part for part in parts}
    if new.complete or (new.lines and not (new.part in by_name and by_name[new.part].complete)):
        by_name[new.part] = new
    return [by_name[name] for name in PARTS if name in by_name]


def run(options: argparse.Namespace) -> bool:
    """Saves the stored run after each part. Returns whether every measurement succeeded."""
    names, path, troubles = options.run or list(PARTS), options.root / STORED, []
    check_requirements(options, names)
    output_of(ROOT / "deploy/scripts/install_deps.sh", "bench")
    setup = current_setup(options.bin)
    parts = reusable(stored_run.load(path) if path.exists() else [], names, setup)
    for number, name in enumerate(names, 1):
        say(f"{time.strftime('%H:%M:%S')} measuring {name}, part {number} of {len(names)}")
        part, stopped = measure(options, name, setup)
        if parts := merged(parts, part):
            stored_run.save(path, parts)
        say(f"{name} {'is complete' if part.complete else 'is incomplete'} after {part.seconds} s, with {len(part.lines)} results")
        failures = sorted({f"{line['row']} on {line['server']}" for line in part.lines if line.get("failed")})
        if failures or not part.complete:
            troubles.append(f"{name}: {', '.join(failures) or 'compare.sh'} failed; repeat the part with --run {name}")
        if stopped:
            raise RunError(f"stopped by a signal; the pages are unchanged. Continue with --run {' '.join(names[number - 1:])}")
    for trouble in troubles:
        say(trouble)
    return not troubles


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="change nothing, and fail if the pages differ from the stored run")
    mode.add_argument("--run", nargs="*", metavar="PART", help=f"measure these parts first: {', '.join(PARTS)} (all)")
    parser.add_argument("--mail", type=Path, metavar="DIR", help="folder of real .eml files, which the parts disk and day require")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keep the filled stores of the parts text and day there for the next run")
    parser.add_argument("--bin", type=Path, metavar="FILE", default=ROOT / "build/release/program/pillarbox", help="the Pillarbox to measure")
    parser.add_argument("--port-base", type=int, metavar="N", default=14000, help="use the loopback ports N to N+2299 (14000)")
    parser.add_argument("--root", type=Path, metavar="DIR", default=ROOT, help="folder with the pages and the stored run (this source tree)")
    parser.add_argument("more", nargs="*", metavar="-- OPTION", help="further options of compare.sh, such as --quick; they are published too")
    options = parser.parse_args()
    if unknown := [name for name in options.run or [] if name not in PARTS]:
        parser.error(f"there is no part {unknown[0]}; the parts are {', '.join(PARTS)}")
    if options.more and options.run is None:
        parser.error(f"{options.more[0]} can only be given with --run")
    return options


def main() -> int:
    options = parse_options()
    try:
        succeeded = options.run is None or run(options)
        pages = outdated_pages(options.root, stored_run.load(options.root / STORED))
        for path, text in pages.items():
            if not options.check:
                path.write_bytes(text.encode())
            say(f"{path} differs from the stored run; rewrite it with bench/publish.py" if options.check else f"wrote {path}")
    except (RunError, OSError, subprocess.SubprocessError) as error:
        say(str(error))
        return 2
    return 0 if succeeded and not (options.check and pages) else 1


if __name__ == "__main__":
    sys.exit(main())
