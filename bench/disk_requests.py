#!/usr/bin/env python3
"""What one operation writes to one replica's disk, at the rate of a large node. It needs root for a loop device.

Three nodes (PB_BIN, else build/release) share a new ext4 file system, whose device counters are read. Each operation goes to another account."""

import argparse
import base64
import contextlib
import imaplib
import os
import random
import smtplib
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
NODES, SHARDS, USERS, MESSAGES = 3, 16, 2000, 40
PORT_BASE = 21000
RECIPIENTS = 25
SETTLE_S = 35  # This exceeds the interval of checkpoints.
SECTOR_BYTES = 512
WRITES_FIELD, SECTORS_FIELD, FLUSHES_FIELD = 4, 6, 15


def run(*words: object) -> str:
    return subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, text=True, check=True, timeout=900).stdout.strip()


@contextlib.contextmanager
def cluster_on_loop_device() -> Iterator[Path]:
    os.environ.setdefault("PB_BIN", str(ROOT / "build" / "release" / "program" / "pillarbox"))
    with contextlib.ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pb-requests-")))
        image, disk, script = folder / "image", folder / "disk", ROOT / "deploy" / "scripts" / "dev_cluster.sh"
        disk.mkdir()
        run("truncate", "--size", "16G", image)
        run("mkfs.ext4", "-q", "-N", 4096, "-E", "lazy_itable_init=0", image)
        run("mount", "-o", "loop", image, disk)
        cleanup.callback(run, "umount", disk)
        cleanup.callback(run, script, "stop", "--dir", disk / "cluster")
        run(script, "start", "--dir", disk / "cluster", "--nodes", NODES, "--frontends", 1, "--shards", SHARDS, "--users", USERS, "--insecure-auth",
            "--port-base", PORT_BASE, "--set", f"dns.servers=127.0.0.1:{PORT_BASE + 53}")
        yield disk


def device_counters(disk: Path) -> list[int]:
    run("sync", "--file-system", disk)
    device = Path(run("findmnt", "--noheadings", "--output", "SOURCE", disk)).name
    return [int(word) for word in Path(f"/sys/block/{device}/stat").read_text().split()]


def address(user: int) -> str:
    return f"u{user:04d}@example.test"


def message(size: int) -> bytes:
    """Its body is an attachment of random bytes."""
    head = b"From: bob@example.test\r\nSubject: Report\r\nContent-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n"
    return head + base64.encodebytes(os.urandom((size - len(head)) * 57 // 78)).replace(b"\n", b"\r\n")


def select_inbox(user: int, port_base: int = PORT_BASE) -> imaplib.IMAP4:
    session = imaplib.IMAP4("127.0.0.1", port_base + 143, 120)
    session.login(address(user), "pw")
    session.select()
    return session


def measure(disk: Path, name: str, operation: Callable[[int], object], users: list[int], rate: float) -> None:
    before, due = device_counters(disk), time.monotonic()
    for user in users:
        due += random.expovariate(rate)
        time.sleep(max(0, due - time.monotonic()))
        operation(user)
    time.sleep(SETTLE_S)
    each = [(after - earlier) / len(users) / NODES for after, earlier in zip(device_counters(disk), before)]
    flushes = each[FLUSHES_FIELD]  # The kernel counts a flush as a write too.
    print(f"| {name} | {each[SECTORS_FIELD] * SECTOR_BYTES / 1024:.0f} | {each[WRITES_FIELD] - flushes:.1f} | {flushes:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rate", type=float, default=20, help="operations per second")
    parser.add_argument("--count", type=int, default=400, help=f"operations of each kind, at most {USERS}")
    options = parser.parse_args()
    everyone = sorted(range(1, USERS + 1), key=lambda user: user % SHARDS)  # Neighbours in this order share a shard.
    with cluster_on_loop_device() as disk, smtplib.LMTP("127.0.0.1", PORT_BASE + 424, local_hostname="client.example.test") as lmtp:
        for first in list(range(0, USERS, RECIPIENTS)) * MESSAGES:
            lmtp.sendmail("bob@example.test", [address(user) for user in everyone[first:first + RECIPIENTS]], message(2048))
            for _ in range(RECIPIENTS - 1):  # smtplib reads only the first of LMTP's replies.
                lmtp.getreply()
        users = random.sample(everyone, options.count)
        sessions = {user: select_inbox(user) for user in users}
        time.sleep(SETTLE_S)
        print("| operation | KiB | write requests | flushes |\n|---|--:|--:|--:|")
        measure(disk, "STORE", lambda user: sessions[user].store(str(MESSAGES), "+FLAGS", r"(\Seen)"), users, options.rate)
        for kib in 4, 64:
            measure(disk, f"a delivery of {kib} KiB", lambda user: lmtp.sendmail("bob@example.test", [address(user)], message(kib << 10)),
                    random.sample(everyone, options.count), options.rate)


if __name__ == "__main__":
    main()
