#!/usr/bin/env python3
"""Makes the mail and the accounts of the row `day`, and fills a server with them. day.sh calls it.

    day.py pool FOLDER COUNT [NAME=REAL_MAIL]...      writes FOLDER/pool, COUNT messages
    day.py accounts FOLDER COUNT BYTES DOMAIN CTL...  gives Pillarbox's users passwords and rules.sieve, and writes FOLDER/accounts
    day.py passwd FOLDER DOMAIN HOMES                 prints those users as Dovecot's passwd-file
    day.py fill FOLDER DOMAIN PORT                    appends each user's mail
    day.py evict FOLDER...                            drops their files from the page cache

bench/load/day/inputs.h describes both files."""

import email.header
import email.utils
import hashlib
import imaplib
import os
import random
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import mailio
from sample_mail import make_message

PERCENT = {"plain": 45, "modern": 25, "newsletter": 20, "attach": 10}  # Real mail takes the place of `plain`.
ZIPF = 0.9
AGE_S = 2 * 365 * 86400
APPEND_BYTES = 4 << 20
UNSEEN = 3
# What the other rules of rules.sieve would file. The load must know which mail stays in the INBOX.
OTHER_RULES = re.compile(r"invoice|receipt|your order|\[ticket #|build \d+ (failed|passed)", re.I)


class Message(NamedTuple):
    octets: bytes  # begins with From, and has no Date and no Message-ID
    from_bytes: int
    filed: bool
    word: str


def prepared(octets: bytes) -> Message | None:
    head, _, body = octets.partition(b"\r\n\r\n")
    fields = [(name.lower(), field) for field, name in re.findall(rb"^(([!-9;-~]+):.*\n(?:[ \t].*\n)*)", head + b"\r\n", re.M)]
    named = dict(fields)
    parts = email.header.decode_header(named.get(b"subject", b"")[8:].decode("latin-1"))
    subject = " ".join("".join(part if isinstance(part, str) else part.decode("latin-1") for part, _ in parts).split())
    if b"from" not in named or b"x-spam-flag" in named or OTHER_RULES.search(subject):
        return None
    rest = b"".join(field for name, field in fields if name not in (b"from", b"date", b"message-id"))
    stuffed = (named[b"from"] + rest + b"\r\n" + body).replace(b"\n.", b"\n..")
    return Message(stuffed, len(named[b"from"]), b"list-unsubscribe" in named, max(re.findall("[A-Za-z]{3,30}", subject) or ["report"], key=len))


def pool_write(folder: Path, count: int, real_folders: list[Path]) -> None:
    real = [octets for path in real_folders for octets in mailio.octets_of(mailio.files_of(path))]
    random.Random(0).shuffle(real)
    with open(folder / "pool.new", "wb") as out:
        for kind, percent in PERCENT.items():
            for number in range(count * percent // 100):
                if m := prepared(real[number % len(real)] if real and kind == "plain" else make_message(kind, 3, number)):
                    out.write(f"{len(m.octets)} {m.from_bytes} {m.filed:d} {m.word}\n".encode() + m.octets)
    os.rename(folder / "pool.new", folder / "pool")


def pool_read(folder: Path) -> Iterator[Message]:
    with open(folder / "pool", "rb") as pool:
        while line := pool.readline():
            size, from_bytes, filed, word = line.decode().split()
            yield Message(pool.read(int(size)), int(from_bytes), filed == "1", word)


def sizes(accounts: int, messages: float) -> list[int]:
    weights = [rank ** -ZIPF for rank in range(1, accounts + 1)]
    first = messages / sum(weights)
    return [max(1, round(first * weight)) for weight in weights]


def address(number: int, domain: str) -> str:
    return f"u{number:04}@{domain}"


def accounts_write(folder: Path, count: int, octets: int, domain: str, ctl: list[str]) -> None:
    def equip(number: int) -> str:
        user = address(number, domain)
        subprocess.check_output([*ctl, "sieve", "put", user, Path(__file__).with_name("rules.sieve"), "--activate", "--no-wait"])
        return subprocess.check_output([*ctl, "password", "add", user, "day"], text=True).strip()

    messages = sizes(count, octets / statistics.mean(len(m.octets) for m in pool_read(folder)))
    with ThreadPoolExecutor(mailio.CONNECTIONS) as threads:
        (folder / "accounts").write_text("".join(f"{n} {word}\n" for n, word in zip(messages, threads.map(equip, range(1, count + 1)))))


def accounts_read(folder: Path, domain: str) -> Iterator[tuple[str, str, int]]:
    """Address, password and number of messages."""
    for number, line in enumerate((folder / "accounts").read_text().splitlines(), 1):
        messages, password = line.split()
        yield address(number, domain), password, int(messages)


def passwd(folder: Path, domain: str, homes: str) -> None:
    for user, password, _ in accounts_read(folder, domain):
        print(f"{user}:{{SHA256.HEX}}{hashlib.sha256(password.encode()).hexdigest()}:65534:65534::{homes}/{user.partition('@')[0]}::")


def append_all(imap: mailio.Imap, mailbox: str, user: str, messages: list[Message]) -> None:
    start, batch, size = time.time() - AGE_S, [], 0
    for i, message in enumerate(messages, 1):
        when = start + AGE_S * i // (len(messages) + 1)
        head = f"Date: {email.utils.formatdate(when)}\r\nMessage-ID: <{i}.{mailbox}.{user}>\r\n".encode()
        flags = "\\Seen" if i + UNSEEN <= len(messages) else ""
        batch += [f" ({flags}) {imaplib.Time2Internaldate(when)} {{{len(head) + len(message.octets)}+}}\r\n".encode(), head, message.octets]
        size += len(message.octets)
        if size >= APPEND_BYTES or i == len(messages):
            imap.command(b"".join([b"APPEND ", mailbox.encode(), *batch]))
            batch, size = [], 0


def fill(folder: Path, domain: str, port: int) -> None:
    pool = list(pool_read(folder))
    personal = [m for m in pool if not m.filed]

    def fill_one(user: str, password: str, count: int) -> None:
        rng = random.Random(user)
        messages = [rng.choice(personal)] + rng.choices(pool, k=count - 1)
        imap = mailio.Imap(port, user, password)
        imap.command(b"CREATE Lists")
        append_all(imap, "INBOX", user, [m for m in messages if not m.filed])
        append_all(imap, "Lists", user, [m for m in messages if m.filed])
        # Dovecot caches the fields that clients have asked for, and from then on those of new mail.
        for command in (b"ENABLE QRESYNC", b"SELECT INBOX (CONDSTORE)", b"FETCH 1:* (INTERNALDATE RFC822.SIZE ENVELOPE BODYSTRUCTURE)",
                        b"SORT (DATE) UTF-8 ALL", b"STATUS Lists (MESSAGES UNSEEN)", b"LOGOUT"):
            imap.command(command)
        imap.close()

    with ThreadPoolExecutor(mailio.CONNECTIONS) as threads:
        list(threads.map(lambda account: fill_one(*account), accounts_read(folder, domain)))


def evict(folder: Path) -> None:
    """A page counts for the control group that read it first. Only pages that are on disk can be dropped."""
    subprocess.run(["sync", "--file-system", folder], check=True)
    for parent, _, names in os.walk(folder):
        for path in filter(os.path.isfile, (os.path.join(parent, name) for name in names)):
            fd = os.open(path, os.O_RDONLY | os.O_NOATIME)
            os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
            os.close(fd)


def main() -> None:
    match sys.argv[1:]:
        case ["pool", folder, count, *real]:
            pool_write(Path(folder), int(count), [Path(kind.partition("=")[2]) for kind in real])
        case ["accounts", folder, count, octets, domain, *ctl]:
            accounts_write(Path(folder), int(count), int(octets), domain, ctl)
        case ["passwd", folder, domain, homes]:
            passwd(Path(folder), domain, homes)
        case ["fill", folder, domain, port]:
            fill(Path(folder), domain, int(port))
        case ["evict", *folders]:
            for folder in folders:
                evict(Path(folder))
        case _:
            raise SystemExit(__doc__)


if __name__ == "__main__":
    main()
