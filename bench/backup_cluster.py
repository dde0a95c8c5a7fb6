#!/usr/bin/env python3
"""Measures what a full backup and a standby site's first load cost the nodes. It starts two clusters of three nodes (PB_RELEASE_BIN, else
build/release) and an S3 server in memory."""

import argparse
import os
import resource
import sys
from pathlib import Path
from typing import Callable

ROOT = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT / "tests" / "cluster"), str(ROOT / "tests" / "support")]
os.environ.setdefault("PB_RELEASE_BIN", str(ROOT / "build" / "release" / "program" / "pillarbox"))

from sites_rig import MIB, Site, Sites  # type: ignore[import]  # noqa: E402

NODES, SHARDS = 3, 16
MESSAGE_BYTES = 45_000


def ctl_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def writers_cpu_s(site: Site) -> float:
    ticks = 0
    for node in range(1, NODES + 1):
        for thread in Path(f"/proc/{site.pid(f'node-{node}')}/task").iterdir():
            if (thread / "comm").read_text() == "pb-writer\n":
                ticks += sum(map(int, (thread / "stat").read_text().rsplit(")", 1)[1].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def row(name: str, site: Site, work: Callable[[], str]) -> None:
    before = ctl_cpu_s(), site.cpu_s(), writers_cpu_s(site)
    work()
    after = ctl_cpu_s(), site.cpu_s(), writers_cpu_s(site)
    print(f"| {name} | " + " | ".join(f"{b - a:.2f}" for a, b in zip(before, after)) + " |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=170, help="the amount of mail")
    mib = parser.parse_args().mib
    sites = Sites()

    def measure() -> None:
        primary = sites.site("primary", NODES, SHARDS).found()
        primary.deliver(primary.add_a_user_to_each_shard() * (mib * MIB // MESSAGE_BYTES // SHARDS), MESSAGE_BYTES)
        print("| work | CPU s of `ctl` | CPU s of all nodes | of which in their writer threads |\n|---|--:|--:|--:|")
        row("`backup rotate`", primary, primary.rotate)
        primary.abandon()
        standby = sites.site("standby", NODES, SHARDS).found(is_empty=True)
        row("a standby site's first load", standby, standby.follow)
        print(f"The backup has {sum(map(len, sites.bucket.objects.values())) / MIB:.0f} MiB.")
    sites.tell(measure)


if __name__ == "__main__":
    main()
