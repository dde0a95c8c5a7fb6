#!/usr/bin/env python3
"""What a full backup costs: to a folder, encrypted, and to a bucket. It starts one node (PB_BIN, else build/release) and an S3 server in memory."""

import argparse
import os
import secrets
import shutil
import smtplib
import statistics
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT / "bench" / "support"), str(ROOT / "tests" / "support")]
os.environ.setdefault("PB_BIN", str(ROOT / "build" / "release" / "program" / "pillarbox"))

import pillarbox  # type: ignore[import]  # noqa: E402
import s3_mock  # type: ignore[import]  # noqa: E402
from sample_mail import KINDS, make_message  # noqa: E402

USERS = 8
MESSAGES = 403  # they repeat, but further apart than a backup compresses


def fill(server: pillarbox.Server, mib: int) -> None:
    server.add_domain()
    users = [server.add_user(f"u{n}") for n in range(USERS)]
    messages = [make_message(list(KINDS)[n % len(KINDS)], 1, n) for n in range(MESSAGES)]
    with smtplib.LMTP("127.0.0.1", server.ports["lmtp"], local_hostname="client.example.test") as client:
        for n in range((mib << 20) * MESSAGES // sum(map(len, messages))):
            client.sendmail("sender@example.test", [users[n % USERS]], messages[n % MESSAGES])


def cpu_s(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure(server: pillarbox.Server, words: list[str]) -> tuple[float, float, float]:
    """CPU seconds of ctl and of the node, and ctl's MiB. The peak that wait4 gives would be this script's."""
    node = server.processes[0].process.pid
    before, ctl_before, peak_kib = cpu_s(node), sum(os.times()[2:4]), 0
    ctl = subprocess.Popen([server.program, "ctl", "--data", server.data, *words], stdout=subprocess.DEVNULL)
    while ctl.poll() is None:
        status = Path(f"/proc/{ctl.pid}/status").read_text().partition("VmHWM:")[2].split()
        peak_kib = int(status[0]) if status else peak_kib
        time.sleep(0.05)
    if ctl.returncode != 0:
        sys.exit("the backup has failed")
    return sum(os.times()[2:4]) - ctl_before, cpu_s(node) - before, peak_kib / 1024


def compare(server: pillarbox.Server, rounds: int) -> None:
    key, folder = Path(server.folder, "key"), f"{server.folder}/backup"
    key.write_text(secrets.token_hex(32))
    encrypted = ["--set", f"backup.key_file={key}"]
    buckets = {"HTTP": s3_mock.Mock(), "HTTPS": s3_mock.Mock(server.folder)}
    places = {"folder": [folder], "folder, encrypted": [folder, *encrypted]}
    for name, bucket in buckets.items():
        places[f"bucket, {name}"] = [bucket.url("b"), *encrypted, "--set", "backup.credentials_file=" + bucket.credentials(f"{server.folder}/{name}")]
    print("| command | to | CPU s of `ctl` | of the node | both, against the folder | MiB of `ctl` |\n|---|---|--:|--:|--:|--:|")
    for command in ("backup", "backup rotate"):
        results: dict[str, list[tuple[float, float, float]]] = {name: [] for name in places}
        for name, words in list(places.items()) * rounds:
            results[name].append(measure(server, command.split() + words))
            shutil.rmtree(folder, ignore_errors=True)
            for bucket in buckets.values():
                bucket.objects.clear()
        medians = {name: [statistics.median(column) for column in zip(*rows)] for name, rows in results.items()}
        for name, (ctl, node, mib) in medians.items():
            print(f"| `{command}` | {name} | {ctl:.2f} | {node:.2f} | {(ctl + node) / sum(medians['folder'][:2]):.2f} | {mib:.0f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=512, help="of generated mail of all kinds (512)")
    parser.add_argument("--rounds", type=int, default=3, help="the table has their medians (3)")
    args = parser.parse_args()
    server = pillarbox.Server({"storage.text_index": "false", "storage.copy_rate": "1 GiB", "storage.map_size": "64 GiB"}, split=False).start()
    try:
        fill(server, args.mib)
        compare(server, args.rounds)
    finally:
        server.stop()


if __name__ == "__main__":
    main()
