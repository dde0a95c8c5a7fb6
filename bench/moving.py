#!/usr/bin/env python3
"""What it costs to move mail in: `mail import` from Maildir files, beside `doveadm backup` and imapsync; and the memory of ctl.

    bench/moving.py [--imapsync FILE]     as root; starts its own node (PB_BIN, else build/release) and Dovecot, below TMPDIR
    bench/moving.py --switch              the elapsed time of `account switch` for 1,000 small accounts

All ways copy the same INBOX into empty accounts. CPU time is that of the tool and of the servers that it uses. The node has no
text index. Memory is the peak of ctl's resident set.
"""

import argparse
import base64
import os
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(ROOT / "tests" / "support"), str(ROOT / "bench" / "support")]
os.environ.setdefault("PB_BIN", str(ROOT / "build" / "release" / "program" / "pillarbox"))

import dovecot  # type: ignore  # noqa: E402
import pillarbox  # type: ignore  # noqa: E402
from many_accounts import switch_many  # type: ignore  # noqa: E402
from prose import Prose  # type: ignore  # noqa: E402
from sample_mail import Draft  # type: ignore  # noqa: E402
from wire import Imap  # type: ignore  # noqa: E402

MESSAGE_BYTES = 20_000
MIME_BYTES = 310  # of the boundaries and the parts' headers
BAR = 2000  # messages a CPU second
SWITCH_ACCOUNTS, SWITCH_BAR_S = 1000, 60
SETTLE_S = 2  # the node's checkpoint falls into it, and Dovecot's processes end
OWNER = "owner@example.test"


class Cost(NamedTuple):
    tool_s: float
    source_s: float
    target_s: float
    peak_mib: float  # of the tool

    def cpu_s(self) -> float:
        """The kernel counts in ticks, so a short run can show no time at all. Such a run counts as one tick."""
        return max(self.tool_s + self.source_s + self.target_s, 1 / os.sysconf("SC_CLK_TCK"))


Way = Callable[[str], tuple[Cost, Cost]]  # copies to a new account of this name, and runs again


def make_message(number: int, words: str, size: int, text_percent: int) -> bytes:
    """What is not text is a file that does not compress."""
    draft = Draft(random.Random(number), number)
    draft.charset, draft.encoding, draft.prose = "utf-8", "8bit", Prose(draft.rng, "en")
    at = draft.rng.randrange(len(words) - size)
    head = draft.head().encode()
    room = size - len(head) - MIME_BYTES
    text = draft.text_part("plain", words[at:at + room * text_percent // 100] + "\n")
    file = base64.encodebytes(draft.rng.randbytes(room * (100 - text_percent) // 100 * 57 // 77))
    return head + draft.multipart("mixed", [text, b"Content-Type: application/pdf\nContent-Transfer-Encoding: base64\n\n" + file])


def write_maildir(home: Path, count: int, size: int, text_percent: int) -> None:
    prose = Prose(random.Random(0), "en")
    words = "\n\n".join(prose.paragraph(60) for _ in range(3000))
    for name in ("cur", "new", "tmp"):
        (home / "Maildir" / name).mkdir(parents=True)
    for number in range(count):
        octets = make_message(number, words, size, text_percent)
        sizes = f"S={len(octets)},W={len(octets) + octets.count(10)}"
        (home / "Maildir" / "cur" / f"{1700000000 + number}.M{number}P1.mail.example.test,{sizes}:2,S").write_bytes(octets)


def cpu_of_tree(pid: int) -> float:
    """Of a process and its children, also those that have ended."""
    ticks = 0
    for each in [pid, *Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]:
        try:
            ticks += sum(map(int, Path(f"/proc/{each}/stat").read_text().rpartition(")")[2].split()[11:15]))
        except (FileNotFoundError, ProcessLookupError):
            return cpu_of_tree(pid)  # its time has passed to its parent
    return ticks / os.sysconf("SC_CLK_TCK")


class Move:
    def __init__(self, old: dovecot.Dovecot, server: pillarbox.Server, count: int, text_percent: int) -> None:
        self.old, self.server, self.count, self.text_percent = old, server, count, text_percent
        server.add_domain()
        server.ctl("source", "add", "old", *old.maildir_options())
        self.fill(OWNER, count, MESSAGE_BYTES)

    def fill(self, user: str, count: int, size: int) -> None:
        """Dovecot then writes its uidlist and index."""
        self.old.add_user(user)
        write_maildir(Path(self.old.home(user)), count, size, self.text_percent)
        self.old.own_files()
        self.old.doveadm("index", "-u", user, "INBOX")

    def measure(self, *argv: str) -> Cost:
        pids = (self.old.process.pid, self.server.processes[0].pid)
        before = [cpu_of_tree(pid) for pid in pids]
        with tempfile.NamedTemporaryFile("r") as usage:
            r = subprocess.run(["time", "-f", "%U %S %M", "-o", usage.name, *argv], cwd=self.old.folder, capture_output=True, text=True, timeout=3600)
            assert r.returncode == 0, f"{argv[0]} has failed:\n{r.stdout[-2000:]}{r.stderr[-2000:]}"
            user_s, system_s, peak_kib = map(float, usage.read().split())
        time.sleep(SETTLE_S)
        source_s, target_s = (cpu_of_tree(pid) - began for pid, began in zip(pids, before))
        return Cost(user_s + system_s, source_s, target_s, peak_kib / 1024)

    def ctl_import(self, address: str) -> Cost:
        return self.measure(self.server.program, "ctl", "--data", self.server.data, "mail", "import", address)

    def make_remote(self, address: str) -> None:
        self.server.ctl("account", "import", self.old.passwd(address), "--format", "passwd", "--source", "old")

    def by_import(self, name: str) -> tuple[Cost, Cost]:
        address = self.old.add_user(name)
        os.symlink(self.old.home(OWNER), self.old.home(name))
        self.make_remote(address)
        costs = self.ctl_import(address), self.ctl_import(address)
        self.server.ctl("mail", "compare", address, "--octets")
        os.remove(self.old.home(name))
        return costs

    def by_doveadm(self, name: str) -> tuple[Cost, Cost]:
        target = f"mdbox:{self.old.home(name)}"
        argv = ("doveadm", "-c", self.old.config_file, "backup", "-u", OWNER, target)
        costs = self.measure(*argv), self.measure(*argv)
        there = dovecot.by_version([f"-omail_location={target}"], ["-omail_driver=mdbox", f"-omail_path={self.old.home(name)}"])
        status = self.old.doveadm(*there, "mailbox", "status", "-u", OWNER, "messages", "INBOX")
        assert status.split() == ["INBOX", f"messages={self.count}"], status
        return costs

    def by_imapsync(self, program: str, name: str) -> tuple[Cost, Cost]:
        address = self.server.add_user(name)
        argv = ["perl", program, "--noreleasecheck", "--nolog"]
        for side, server, user in (("1", self.old, OWNER), ("2", self.server, address)):
            argv += [f"--host{side}", "127.0.0.1", f"--port{side}", str(server.ports["imap"]), f"--user{side}", user,
                     f"--password{side}", server.passwords[user], f"--nossl{side}", f"--notls{side}"]
        costs = self.measure(*argv), self.measure(*argv)
        with Imap(self.server.ports["imap"]) as client:
            client.login(address, self.server.passwords[address])
            assert re.findall(rb"MESSAGES (\d+)", b"".join(client.must("STATUS INBOX (MESSAGES)"))) == [b"%d" % self.count]
        return costs

    def memory(self, count: int, size: int) -> None:
        address = f"memory-{count}-{size}@example.test"
        self.fill(address, count, size)
        self.make_remote(address)
        first = self.ctl_import(address)
        self.old.deliver(address, b"Subject: one more\r\n\r\n")
        print(f"ctl with {count:,} messages of {size // 1000} KB: {first.peak_mib:.0f} MiB; "
              f"{self.ctl_import(address).peak_mib:.0f} MiB in a later run that adds one", flush=True)


def compare(ways: dict[str, Way], count: int, rounds: int) -> None:
    runs: dict[str, list[tuple[Cost, Cost]]] = {way: [] for way in ways}
    for turn in range(rounds):
        for number, (way, copy) in enumerate(ways.items()):
            runs[way].append(copy(f"copy-{turn}-{number}"))
    print("| way | tool | source | target | messages a CPU second | range | a second run |\n|---|---|---|---|---|---|---|")
    for way, costs in runs.items():
        costs.sort(key=lambda pair: pair[0].cpu_s())
        middle = costs[len(costs) // 2][0]
        print(f"| {way} | {middle.tool_s:.2f} | {middle.source_s:.2f} | {middle.target_s:.2f} | {count / middle.cpu_s():,.0f} "
              f"| {count / costs[-1][0].cpu_s():,.0f} to {count / costs[0][0].cpu_s():,.0f} "
              f"| {statistics.median(second.cpu_s() for _, second in costs):.2f} |", flush=True)
    print(f"The bar for `mail import` is {BAR:,}.")


def measure_switch() -> None:
    server = pillarbox.Server(split=False).start()
    try:
        server.add_domain()
        import_s, switch_s = switch_many(server, SWITCH_ACCOUNTS)
    finally:
        server.stop()
    print(f"{SWITCH_ACCOUNTS:,} accounts were imported in {import_s:.1f} s, and switched in {switch_s:.1f} s.")
    if switch_s >= SWITCH_BAR_S:
        raise SystemExit(f"The switch has missed its bar of {SWITCH_BAR_S} s.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--messages", type=int, default=5000, help="of 20 KB each (5000)")
    parser.add_argument("--text", type=int, default=50, choices=range(101), metavar="PERCENT", help="of each message; the rest is a file (50)")
    parser.add_argument("--rounds", type=int, default=3, help="the table has the middle one (3)")
    parser.add_argument("--imapsync", metavar="FILE", help="that Perl script; without it its row is left out")
    parser.add_argument("--no-memory", action="store_true", help="measure only CPU time")
    parser.add_argument("--switch", action="store_true", help="measure `account switch` instead")
    args = parser.parse_args()
    if not dovecot.available():
        raise SystemExit("this needs root and Dovecot: run deploy/scripts/install_deps.sh bench")
    if args.switch:
        measure_switch()
        return
    server = pillarbox.Server({"storage.text_index": "false", "storage.map_size": "32 GiB"}, split=False).start()
    try:
        with dovecot.Dovecot(prefix="", plugins=()) as old:
            move = Move(old, server, args.messages, args.text)
            ways: dict[str, Way] = {"`mail import`": move.by_import, "`doveadm backup` to mdbox": move.by_doveadm}
            if args.imapsync:
                ways["imapsync to Pillarbox"] = lambda name: move.by_imapsync(os.path.abspath(args.imapsync), name)
            compare(ways, args.messages, args.rounds)
            if not args.no_memory:
                for count, size in ((args.messages // 10, MESSAGE_BYTES), (args.messages, MESSAGE_BYTES), (args.messages * 4, MESSAGE_BYTES // 10)):
                    move.memory(count, size)
    finally:
        server.stop()


if __name__ == "__main__":
    main()
