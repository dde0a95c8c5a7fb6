#!/usr/bin/env python3
"""What a message to a large list costs, and how long other mail takes meanwhile. It starts one node (PB_BIN, else build/release).

Every tenth member forwards to a sink and keeps a copy. The CPU time includes the sending of those forwards."""

import argparse
import os
import smtplib
import statistics
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT / "tests" / "support")]
os.environ.setdefault("PB_BIN", str(ROOT / "build" / "release" / "program" / "pillarbox"))

import pillarbox  # type: ignore[import]  # noqa: E402
from backup import cpu_s  # noqa: E402
from list_case import aliases_table, users_table  # type: ignore[import]  # noqa: E402
from polling import eventually  # type: ignore[import]  # noqa: E402
from remote import Remote  # type: ignore[import]  # noqa: E402

SIZES = (1000, 3000, 10_000)
SENDER = "sender@senders.test"
MESSAGE = f"From: {SENDER}\r\nSubject: news\r\n\r\n" + "A line of the message's text.\r\n" * 130
BYSTANDER = "bystander@example.test"


def fill(server: pillarbox.Server) -> None:
    members = [f"m{n}@example.test" for n in range(max(SIZES))]
    aliases = {member: [member, member.replace("example", "remote")] for member in members[::10]}
    aliases |= {f"list{size}@example.test": members[:size] for size in SIZES}
    server.add_domain()
    server.ctl("account", "import", "-", stdin=users_table([BYSTANDER, *members]))
    server.ctl("account", "import", "-", "--format", "virtual", stdin=aliases_table(aliases))


def measure(server: pillarbox.Server, sink: Remote, size: int) -> tuple[float, float, float]:
    """Returns the CPU seconds, the elapsed seconds, and the seconds of the slowest other delivery."""
    pid, expected = server.processes[0].process.pid, len(sink.messages) + size // 10
    others = []
    with smtplib.SMTP("127.0.0.1", server.ports["smtp"], "client.example.test") as client:
        def deliver_another() -> bool:
            begun = time.monotonic()
            client.sendmail(SENDER, [BYSTANDER], MESSAGE)
            others.append(time.monotonic() - begun)
            return len(sink.messages) >= expected

        cpu_before, started = cpu_s(pid), time.monotonic()
        client.sendmail(SENDER, [f"list{size}@example.test"], MESSAGE)
        eventually(deliver_another, "all forwards to leave", pause_s=0.02)
    return cpu_s(pid) - cpu_before, time.monotonic() - started, max(others)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=10, help="the table has their means, and the slowest delivery of all (10)")
    args = parser.parse_args()
    with Remote() as sink:
        server = pillarbox.Server({**sink.settings(), "storage.shards": "4", "storage.text_index": "false"}, split=False).start()
        try:
            fill(server)
            print("| members | CPU s | CPU µs per member | elapsed s | slowest other delivery, ms |\n|--:|--:|--:|--:|--:|")
            for size in SIZES:
                cpu, elapsed, other = zip(*(measure(server, sink, size) for _ in range(args.rounds)))
                mean = statistics.mean(cpu)
                print(f"| {size:,} | {mean:.2f} | {mean / size * 1e6:.0f} | {statistics.mean(elapsed):.2f} | {max(other) * 1000:.0f} |", flush=True)
        finally:
            server.stop()


if __name__ == "__main__":
    main()
