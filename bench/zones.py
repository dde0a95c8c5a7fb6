#!/usr/bin/env python3
"""A frontend and three nodes in different zones: the round trips for which a client waits, and the bytes between the processes.

It needs root, and runs its cluster (PB_BIN, else build/release) in a network namespace of its own. It exits with 1 if a row has more round
trips than its limit. README.md says how they are counted.
"""

import argparse
import base64
import fnmatch
import itertools
import os
import poplib
import random
import smtplib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "bench" / "support"))

import sample_mail  # noqa: E402
from delay import Delay  # noqa: E402
from mailio import HOST, TIMEOUT_S, Imap  # noqa: E402

IMAP, POP3, LMTP, BETWEEN = 2143, 2110, 2424, range(2100, 2103)  # the ports of dev_cluster.sh
READER, WRITER, COLLECTOR, COUNTED = (f"u{n:04}@example.test" for n in range(1, 5))
SIZES = {"4k": 4 << 10, "128k": 127 << 10, "1m": 1023 << 10}  # a delivery adds header fields
MANY = 1000
COUNTED_MESSAGES = 100
NEW_NAMESPACE = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-"]


class Row(NamedTuple):
    name: str
    limit: int
    run: Callable[[], object]
    prepare: Callable[[], object] = lambda: None


def letter(size: int) -> bytes:
    """Part 1 is a short text, and part 2 an attachment that does not compress."""
    head = (b"Subject: figures\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nSee the file.\r\n"
            b"--b\r\nContent-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n")
    lines = (size - len(head)) // 78
    return head + base64.encodebytes(random.Random(size).randbytes(57 * lines)).replace(b"\n", b"\r\n") + b"--b--\r\n"


def append_command(*messages: bytes) -> bytes:
    return b"APPEND INBOX" + b"".join(b" {%d+}\r\n%s" % (len(octets), octets) for octets in messages)


def selected(user: str, *messages: bytes) -> Imap:
    imap = Imap(IMAP, user)
    if messages:
        imap.command(append_command(*messages))
    imap.command(b"SELECT INBOX")
    return imap


def pop3_session(user: str) -> poplib.POP3:
    pop3 = poplib.POP3(HOST, POP3, TIMEOUT_S)
    pop3.user(user)
    pop3.pass_("pw")
    return pop3


def pop3_download() -> None:
    pop3 = pop3_session(COLLECTOR)
    for number in range(1, MANY + 1):
        pop3.retr(number)
    pop3.quit()


def rows(lmtp: smtplib.LMTP) -> Iterator[Row]:
    def envelope() -> None:
        lmtp.mail("sender@sender.example")
        lmtp.rcpt(WRITER)

    def data(octets: bytes) -> None:
        if (reply := lmtp.data(octets))[0] != 250:
            raise smtplib.SMTPDataError(*reply)

    reader, writer, signs = selected(READER, *map(letter, SIZES.values())), Imap(IMAP, WRITER), itertools.cycle(b"+-")
    yield Row("login_select", 4, lambda: selected(READER).close())
    yield Row("list", 2, partial(reader.command, b"FETCH 1:3 (FLAGS ENVELOPE BODYSTRUCTURE)"))
    yield Row("store", 2, lambda: reader.command(b"STORE 1 %cFLAGS (\\Flagged)" % next(signs)))
    for number, (name, size) in enumerate(SIZES.items(), 1):
        limit = 7 if name == "1m" else 3
        yield Row(f"fetch_{name}", 2, partial(reader.command, b"FETCH %d BODY.PEEK[]" % number))
        yield Row(f"part_{name}", 2, partial(reader.command, b"FETCH %d BODY.PEEK[2]" % number))
        yield Row(f"append_{name}", limit, partial(writer.command, append_command(letter(size))))
        yield Row(f"data_{name}", limit, partial(data, letter(size)), envelope)
    yield Row("retr_1m", 2, partial(pop3_session(READER).retr, len(SIZES)))
    collector = selected(COLLECTOR, letter(2000))
    for _ in range(MANY.bit_length()):
        collector.command(b"COPY 1:* INBOX")
    yield Row("fetch_many", MANY // 10, partial(collector.command, b"FETCH 1:%d BODY.PEEK[]" % MANY))
    yield Row("part_many", MANY // 10, partial(collector.command, b"FETCH 1:%d (BODY.PEEK[HEADER] BODY.PEEK[1])" % MANY))
    yield Row("pop3_many", MANY // 10, pop3_download)


def shortest_s(row: Row, tries: int) -> float:
    times = []
    for _ in range(tries):
        row.prepare()
        began = time.monotonic()
        row.run()
        times.append(time.monotonic() - began)
    return min(times)


def round_trips(row: Row, delay: Delay, each_way_s: float, tries: int) -> float:
    near_s = shortest_s(row, tries)
    delay.each_way_s.value = each_way_s
    far_s = shortest_s(row, tries)
    delay.each_way_s.value = 0
    return (far_s - near_s) / (2 * each_way_s)


def traffic(lmtp: smtplib.LMTP, kind: str) -> str:
    """One message at a time, less what the cluster sends at rest."""
    def measured(work: Callable[[], object]) -> tuple[int, float]:
        before, began = Delay.bytes_passed(), time.monotonic()
        work()
        return Delay.bytes_passed() - before, time.monotonic() - began

    def per_byte(work: Callable[[], object]) -> float:
        passed, took_s = measured(work)
        return (passed - took_s * idle_bytes / idle_s) / sum(map(len, mail))

    mail = [sample_mail.make_message(kind, 1, n) for n in range(COUNTED_MESSAGES)]
    idle_bytes, idle_s = measured(partial(time.sleep, 2))
    delivered = per_byte(lambda: [lmtp.sendmail("sender@sender.example", COUNTED, octets) for octets in mail])
    imap = selected(COUNTED)
    fetched = per_byte(lambda: [imap.command(b"FETCH %d BODY.PEEK[]" % (n + 1)) for n in range(len(mail))])
    imap.command(b"STORE 1:* +FLAGS.SILENT (\\Deleted)")
    imap.command(b"CLOSE")
    imap.close()
    return f"{delivered:.2f} bytes for a byte delivered, {fetched:.2f} for a byte fetched; {idle_bytes / idle_s / 1000:.0f} kB/s at rest"


def measure(options: argparse.Namespace, delay: Delay) -> bool:
    def wanted(name: str) -> bool:
        return any(fnmatch.fnmatch(name, pattern) for pattern in options.rows)

    all_met = True
    with smtplib.LMTP(HOST, LMTP, local_hostname="load.example.test", timeout=TIMEOUT_S) as lmtp:
        lmtp.ehlo()
        for row in (row for row in rows(lmtp) if wanted(row.name)):
            count = round_trips(row, delay, options.delay_ms / 1000, 2 if row.name.endswith("_many") else options.tries)
            met = round(count) <= row.limit
            print(f"{row.name:18} {count:6.1f} round trips, at most {row.limit}: {'met' if met else 'missed'}", flush=True)
            all_met &= met
        for kind in (kind for kind in sample_mail.KINDS if wanted(f"bytes_{kind}")):
            print(f"bytes_{kind:12} {traffic(lmtp, kind)}", flush=True)
    return all_met


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", default=["*"], help="patterns like 'fetch_*'; all rows by default")
    parser.add_argument("--delay-ms", type=float, default=5, help="each way (5); a busy machine needs more")
    parser.add_argument("--tries", type=int, default=10, help="of each command (10)")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.delay_ms <= 0 or options.tries <= 0:
        parser.error("numbers above 0 are expected")
    if not options.inside:
        os.execvp(NEW_NAMESPACE[0], [*NEW_NAMESPACE, sys.executable, *sys.argv, "--inside"])
    delay = Delay(BETWEEN)
    with tempfile.TemporaryDirectory(prefix="pillarbox-zones.") as folder:
        def cluster(*words: str) -> None:
            subprocess.run([ROOT / "deploy" / "scripts" / "dev_cluster.sh", *words, "--dir", folder], stdout=subprocess.DEVNULL, check=True)
        try:
            cluster("start", "--frontends", "1", "--shards", "1", "--users", "4", "--insecure-auth")
            return 0 if measure(options, delay) else 1
        finally:
            cluster("stop")


if __name__ == "__main__":
    sys.exit(main())
