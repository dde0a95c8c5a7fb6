#!/usr/bin/env python3
"""How the cost of each operation grows: the instructions of a whole server, at one size and at ten times that size.

    bench/growth.py [--scale N] [--program FILE]

The program (PB_RELEASE_BIN, else build/release) fills a store, and then runs on it under callgrind. An operation that is called flat may cost three times
as much at ten times the size, one that is called linear twenty. Exit 0 good, 1 not, 77 without valgrind or the program. bench/MICRO.md
"""

import argparse
import os
import random
import re
import shutil
import subprocess
import sys
import time
from typing import Callable, NamedTuple

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "tests", "support"))

import pillarbox  # type: ignore  # noqa: E402
from wire import Imap, Pop3, Smtp  # type: ignore  # noqa: E402

FLAT, LINEAR = 3, 20
WAIT_S = 900
HITS = 10  # unseen messages, and those with \Deleted, whatever the mailbox holds
SMALL = b"From: a@example.test\r\nSubject: number %d\r\n\r\nHello.\r\n"
# No thread works for itself while another one is counted.
QUIET = {"PILLARBOX_STORAGE_TEXT_INDEX": "false"}
# The housekeeper's rounds over all accounts would fall into any operation, so they are not counted.
CALLGRIND = ["valgrind", "--quiet", "--tool=callgrind", "--callgrind-out-file=" + os.devnull, "--toggle-collect=housekeeper_run", "--collect-atstart=yes"]


class Sizes(NamedTuple):
    messages: int
    folders: int
    accounts: int
    kib: int
    parts: int
    recipients: int

    @classmethod
    def of(cls, n: int) -> "Sizes":
        return cls(2000 * n, 100 * n, 100 * n, 100 * n, 10 * n, min(10 * n, 1000))


class Count(NamedTuple):
    instructions: float
    doubt: float  # the server's timers ran meanwhile, and may have taken that much
    growth: int


class Meter:
    """Counts the instructions of a server that runs under callgrind."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        # The first thread opens the store. On a busy machine the others are at background work before the server is seen to be ready.
        self.counts = {"start until ready": Count(self.threads()[0], 0, FLAT)}
        self.idle = min(self.rate() for _ in range(4))  # In the first seconds the writer still works for the housekeeper.

    def rate(self) -> float:
        began, before = time.monotonic(), self.total()
        time.sleep(1)
        return (self.total() - before) / (time.monotonic() - began)

    def threads(self) -> list[int]:
        said = subprocess.run(["vgdb", f"--pid={self.pid}", "status", "internal"], capture_output=True, text=True, check=True, timeout=WAIT_S).stdout
        return [int(count) for count in re.findall(r"(?m)^events-\d+: (\d+)", said)]

    def total(self) -> int:
        return sum(self.threads())

    def count(self, name: str, growth: int, operation: Callable[[int], object], times: int = 1) -> None:
        """What can be repeated is counted in two halves, and the cheaper one counts: a checkpoint may fall into one."""
        halves = []
        after = self.total()
        for half in filter(None, (range(times // 2), range(times // 2, times))):
            before, began = after, time.monotonic()
            for i in half:
                operation(i)
            after = self.total()
            halves.append(Count((after - before) / len(half), self.idle * (time.monotonic() - began + 0.5) / len(half), growth))
        self.counts[name] = min(halves)


class Client:
    def __init__(self, server: pillarbox.Server, user: str) -> None:
        self.server, self.user = server, user
        self.imap = self.login()
        self.lmtp = Smtp.greeted(server.ports["lmtp"], "LHLO", timeout=WAIT_S)

    def login(self) -> Imap:
        imap = Imap(self.server.ports["imap"], timeout=WAIT_S)
        imap.login(self.user, self.server.passwords[self.user])
        return imap

    def says(self, *commands: str) -> Callable[[int], object]:
        return lambda _: [self.imap.must(c) for c in commands]

    def deliver(self, octets: bytes, to: list[str]) -> None:
        for command in ["MAIL FROM:<a@example.test>"] + [f"RCPT TO:<{a}>" for a in to] + ["DATA"]:
            assert self.lmtp.ask(command)[0] in (250, 354), command
        self.lmtp.send(octets + b".\r\n")
        assert all(self.lmtp.reply()[0] == 250 for _ in to)

    def pop3(self) -> None:
        with Pop3(self.server.ports["pop3"], timeout=WAIT_S) as pop3:
            pop3.line()
            for command in (f"USER {self.user}", f"PASS {self.server.passwords[self.user]}", "STAT", "QUIT"):
                assert pop3.ask(command).startswith(b"+OK"), command


def others(n: int) -> list[str]:
    return [f"u{i + 1:04}@{pillarbox.DOMAIN}" for i in range(n)]


def fill(server: pillarbox.Server, sizes: Sizes) -> str:
    """A user whose INBOX is full of copies. The unseen messages are the last ones."""
    server.add_domain()
    user = server.add_user("alice")
    server.ctl("user", "add-many", pillarbox.DOMAIN, str(sizes.accounts), stdin="password\n")
    imap = Client(server, user).imap
    have = 100
    for i in range(have):
        imap.append("INBOX", SMALL % i, r"(\Seen) ")
    imap.must("SELECT INBOX")
    while have < sizes.messages:
        more = min(have, sizes.messages - have)
        imap.must(f"COPY 1:{more} INBOX")
        have += more
    imap.must(rf"STORE {have - HITS + 1}:* -FLAGS.SILENT (\Seen)")
    for i in range(sizes.folders - 50):
        imap.must(f"CREATE top/folder{i}")
    return user


def mailbox(m: Meter, c: Client, n: int) -> None:
    c.imap.must("SELECT top")  # whatever a session's first SELECT does once
    m.count("SELECT, first", FLAT, c.says("SELECT INBOX"))
    m.count("SELECT again", FLAT, c.says("SELECT INBOX"), 10)
    m.count("STATUS", FLAT, c.says("STATUS INBOX (MESSAGES UNSEEN SIZE)"), 10)
    m.count("FETCH FLAGS, last 50", FLAT, c.says(f"FETCH {n - 49}:* FLAGS"), 10)
    m.count("FETCH 1:* (UID FLAGS)", LINEAR, c.says("FETCH 1:* (UID FLAGS)"))
    m.count("SEARCH UNSEEN", FLAT, c.says("SEARCH UNSEEN"), 10)
    m.count("SEARCH SUBJECT", LINEAR, c.says("SEARCH SUBJECT missing"))
    m.count("POP3 login, STAT, QUIT", LINEAR, lambda _: c.pop3())
    m.count("STORE, one flag", FLAT, lambda i: c.imap.must(rf"STORE {i + 1} +FLAGS (\Flagged)"), 10)
    m.count("EXPUNGE, nothing to do", FLAT, c.says("EXPUNGE"), 10)
    m.count(r"one \Deleted + EXPUNGE", FLAT, c.says(rf"STORE {n // 2} +FLAGS (\Deleted)", "EXPUNGE"), 10)
    m.count("MOVE of one", FLAT, c.says(f"MOVE {n // 2} top"), 10)
    c.imap.must(rf"STORE {n - 100}:{n - 100 + HITS - 1} +FLAGS (\Deleted)")
    m.count("SEARCH DELETED", FLAT, c.says("SEARCH DELETED"), 10)
    m.count("UID EXPUNGE of one that stays", FLAT, c.says("UID EXPUNGE 5"), 10)
    m.count(r"one \Deleted + CLOSE + SELECT", FLAT, c.says(rf"STORE {n // 2} +FLAGS (\Deleted)", "CLOSE", "SELECT INBOX"), 10)
    m.count("LMTP delivery", FLAT, lambda i: c.deliver(SMALL % i, [c.user]), 10)
    m.count("STORE 1:*, one flag", LINEAR, c.says(r"STORE 1:* +FLAGS.SILENT (\Answered)"))
    c.imap.must(rf"STORE 1:{n // 10} +FLAGS.SILENT (\Deleted)")
    m.count("EXPUNGE of a tenth", LINEAR, c.says("EXPUNGE"))
    c.imap.must("UNSELECT")


def folders(m: Meter, c: Client) -> None:
    m.count("CREATE", FLAT, lambda i: c.imap.must(f"CREATE top/new{i}"), 10)
    m.count('LIST "" *', LINEAR, c.says('LIST "" *'))
    m.count('LIST "" %', LINEAR, c.says('LIST "" %'))
    m.count("LIST of one small level", FLAT, c.says('LIST "" top/new%', 'LSUB "" Archive/%'), 10)
    m.count("LIST RETURN (STATUS)", LINEAR, c.says('LIST "" * RETURN (STATUS (MESSAGES UNSEEN))'))
    m.count("RENAME of the parent", LINEAR, c.says("RENAME top other"))
    m.count("login", FLAT, lambda _: c.login().close(), 10)


def accounts(m: Meter, c: Client, n: int) -> None:
    rng, all_of_them = random.Random(1), others(n)
    m.count("ctl user list", LINEAR, lambda _: c.server.ctl("user", "list"))
    m.count("LMTP delivery to any account", FLAT, lambda i: c.deliver(SMALL % i, [rng.choice(all_of_them)]), 10)
    c.server.add_domain("second.test")
    m.count("ctl user add-many, 100", FLAT, lambda _: c.server.ctl("user", "add-many", "second.test", "100", stdin="password\n"))


def messages(m: Meter, c: Client, sizes: Sizes) -> None:
    rng = random.Random(2)

    def lines(kib: int, start: bytes = b"") -> bytes:
        return b"".join(start + rng.randbytes(31).hex().encode() + b"\r\n" for _ in range(kib * 16))

    def multipart(boundary: int, parts: list[bytes]) -> bytes:
        return b"Content-Type: multipart/mixed; boundary=b%d_\r\n\r\n" % boundary + b"".join(b"--b%d_\r\n%s" % (boundary, p) for p in parts) \
            + b"--b%d_--\r\n" % boundary

    large, nested = multipart(0, [SMALL % 0, b"\r\n" + lines(sizes.kib)]), SMALL % 0
    for depth in range(sizes.parts):
        nested = multipart(depth, [nested])
    parts, header = multipart(0, [SMALL % i for i in range(sizes.parts)]), lines(sizes.kib // 10, b"X-Line: ") + SMALL % 0
    m.count("a large mail comes in", LINEAR, lambda _: c.deliver(large, [c.user]))
    c.imap.must("SELECT INBOX")
    m.count("FETCH BODY[] of it", LINEAR, c.says("FETCH * BODY.PEEK[]"))
    m.count("FETCH of its small part", FLAT, c.says("FETCH * BODY.PEEK[1]"), 10)
    c.imap.must("UNSELECT")
    m.count("a mail of many parts", LINEAR, lambda _: c.deliver(parts, [c.user]))
    m.count("a deeply nested mail", LINEAR, lambda _: c.deliver(nested, [c.user]))
    m.count("a mail with a long header", LINEAR, lambda _: c.deliver(header, [c.user]))
    m.count("a mail for many recipients", LINEAR, lambda _: c.deliver(SMALL % 0, others(sizes.recipients)))


def measure(program: str, sizes: Sizes) -> dict[str, Count]:
    server = pillarbox.Server({"frontend.rpc_timeout": "10 min"}, io_backend="epoll", split=False, program=program)
    os.environ["PILLARBOX_CONFINE_ENABLED"] = "false"  # valgrind needs files and calls of its own
    server.environment = QUIET
    try:
        user = fill(server.start(), sizes)
        assert server.processes[0].terminate() == 0
        server.wrapper = CALLGRIND
        meter = Meter(server.restart().processes[0].process.pid)
        client = Client(server, user)
        mailbox(meter, client, sizes.messages)
        folders(meter, client)
        accounts(meter, client, sizes.accounts)
        messages(meter, client, sizes)
        return meter.counts
    finally:
        server.abandon()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--scale", type=int, default=1, choices=range(1, 11), metavar="N", help="all sizes N times, up to 10")
    parser.add_argument("--program", default=os.environ.get("PB_RELEASE_BIN", os.path.join(ROOT, "build", "release", "program", "pillarbox")))
    a = parser.parse_args()
    if shutil.which("valgrind") is None or not os.path.exists(a.program):
        print(f"it needs valgrind and {a.program}")
        return 77
    sizes = Sizes.of(a.scale), Sizes.of(10 * a.scale)
    print(*sizes, sep="\n")
    small, large = (measure(os.path.abspath(a.program), s) for s in sizes)
    status = 0
    for name, (before, _, growth) in small.items():
        after = large[name]
        good = after.instructions - after.doubt <= growth * before
        status |= not good
        print(f"{name:32} {before:15,.0f} {after.instructions:15,.0f} {after.instructions / before:5.1f}x  "
              f"{'flat' if growth == FLAT else 'linear':6} {'' if good else 'GROWS TOO FAST'}".rstrip())
    return status


if __name__ == "__main__":
    sys.exit(main())
