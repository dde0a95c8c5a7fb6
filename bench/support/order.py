#!/usr/bin/env python3
"""The steps of the rows for SORT, THREAD and QRESYNC. All but the first print a result as the load program does.

  order.py fill PORT USER MAILBOX COUNT      puts so many messages of a mailing list into the mailbox
  order.py measure PORT USER ROW CGROUP      sends the row's command, each time in a new session; also in the mailbox Tenth, if it exists
  order.py hold PORT USER                    how long another session waits during each command; the server must have one event loop
  order.py answers PORT USER NAME=FOLDER...  puts each folder's mail into a mailbox, and sorts and threads it in every way
"""

import email.utils
import hashlib
import itertools
import json
import random
import re
import select
import statistics
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import mailio
from sample_mail import FIRST_DATE, Draft
from search import cpu_us

SORT_KEYS = ("ARRIVAL", "DATE", "SIZE", "SUBJECT", "FROM", "TO", "CC", "DISPLAYFROM", "DISPLAYTO")
ALGORITHMS = ("REFERENCES", "REFS", "ORDEREDSUBJECT")
REPEATS = 5
BATCH = 500  # messages of one APPEND
OPEN_THREADS = 30
CHANGES = 100  # QRESYNC reports so many changed messages, and as many expunged ones


def list_mail(count: int) -> Iterator[bytes]:
    """Threads of some six messages. One message in twenty is answered without being there, and dates are a little out of order."""
    rng = random.Random(0)
    notes = [Draft(rng, 0).note(True) for _ in range(200)]
    threads: list[tuple[str, list[list[str]]]] = []  # a subject, and for each message its references and its id
    made = 0
    while made < count:
        draft = Draft(rng, made + rng.randrange(20))
        if len(threads) < OPEN_THREADS or rng.random() < 1 / 6:
            threads = threads[1 - OPEN_THREADS:] + [(draft.header_text(draft.prose.title()), [])]
        subject, chains = rng.choice(threads) if threads[-1][1] else threads[-1]
        references = rng.choice(chains[-3:]) if chains else []
        chains.append(references + [f"<{draft.hex(12)}@{draft.sender.domain}>"])
        if rng.random() < 1 / 20:
            continue
        head = (draft.received(f"mail.{draft.sender.domain}", "lists.example.test")
                + f"From: {draft.sender.name} <{draft.sender.address}>\nTo: talk@lists.example.test\nDate: {draft.date}\n"
                + f"Subject: {'Re: ' if references else ''}[talk] {subject}\nMessage-ID: {chains[-1][-1]}\nMIME-Version: 1.0\n")
        if references:
            head += f"In-Reply-To: {references[-1]}\nReferences: " + "\n ".join(references) + "\n"
        made += 1
        yield (head.encode() + rng.choice(notes)).replace(b"\n", b"\r\n")


def exists(imap: mailio.Imap, mailbox: str) -> bool:
    return bool(imap.command(f'LIST "" {mailbox}'.encode()))


def append_in_order(imap: mailio.Imap, mailbox: str, messages: Iterable[bytes]) -> None:
    """Creates the mailbox if need be. Every server gets the same UIDs and internal dates."""
    def argument(number: int, octets: bytes) -> bytes:
        _, day, month, year, clock, _ = email.utils.formatdate(FIRST_DATE + number * 300 + number * 7919 % 3000).split()
        return f' "{day}-{month}-{year} {clock} +0000" {{{len(octets)}+}}\r\n'.encode() + octets

    if not exists(imap, mailbox):
        imap.command(f"CREATE {mailbox}".encode())
    batch = BATCH if b"MULTIAPPEND" in imap.command(b"CAPABILITY")[0] else 1
    arguments = itertools.starmap(argument, enumerate(messages))
    while some := b"".join(itertools.islice(arguments, batch)):
        imap.command(b"APPEND " + mailbox.encode() + some)


def command_of(word: str) -> str:
    return f"UID THREAD {word} UTF-8 ALL" if word in ALGORITHMS else f"UID SORT ({word}) UTF-8 ALL"


def digest(lines: list[bytes]) -> str:
    """Of what all servers must answer alike: orders, vanished UIDs, and the UIDs of changed messages."""
    found = re.findall(rb"^\* (?:SORT|THREAD|VANISHED) (.*)|^\* \d+ FETCH .*?UID (\d+)", b"".join(lines), re.M)
    return hashlib.sha256(repr(found).encode()).hexdigest()[:16]


def change_and_expunge(imap: mailio.Imap, mailbox: str) -> str:
    """Gives the SELECT of a client that has missed this."""
    imap.command(b"ENABLE QRESYNC")
    state = b"".join(imap.command(f"SELECT {mailbox}".encode()))
    count, uidvalidity, modseq = (int(re.findall(p, state)[0]) for p in (rb"(\d+) EXISTS", rb"UIDVALIDITY (\d+)", rb"HIGHESTMODSEQ (\d+)"))
    numbers = [str(n) for n in random.Random(count).sample(range(1, count + 1), min(2 * CHANGES, count // 4))]
    imap.command(f"STORE {','.join(numbers[::2])} +FLAGS.SILENT (of{count})".encode())
    imap.command(f"STORE {','.join(numbers[1::2])} +FLAGS.SILENT (\\Deleted)".encode())
    imap.command(b"EXPUNGE")
    return f"SELECT {mailbox} (QRESYNC ({uidvalidity} {modseq}))"


def measure(login: Callable[[], mailio.Imap], row: str, server_cpu_us: Callable[[], float], mailbox: str = "INBOX") -> dict[str, Any]:
    """Only the command counts, without the login and what prepares it."""
    def once() -> tuple[float, float, str]:
        with closing(login()) as imap:
            imap.command(before)
            time.sleep(0.05)  # the processes of the login, and of the session before, come to rest
            cpu, begun = server_cpu_us(), time.perf_counter()
            lines = imap.command(command.encode())
            ms = (time.perf_counter() - begun) * 1000
            time.sleep(0.01)  # a thread's time is counted when it stops running
            return ms, server_cpu_us() - cpu, digest(lines)

    *words, when = row.upper().split("_")
    if words == ["QRESYNC"]:
        with closing(login()) as imap:
            before, command = b"ENABLE QRESYNC", change_and_expunge(imap, mailbox)
    else:
        before, command = f"SELECT {mailbox}".encode(), command_of(words[1])
    first = once()
    times, cpus, digests = zip(*([first] if when == "FIRST" else [once() for _ in range(REPEATS)]))
    return {"ops": len(times), "ops_per_s": 1000 / statistics.mean(times), "p50_ms": statistics.median(times), "p99_ms": max(times),
            "server_cpu_us_per_op": statistics.median(cpus), "answers": {row: " ".join(sorted({first[2], *digests}))}}


def measure_with_growth(login: Callable[[], mailio.Imap], row: str, server_cpu_us: Callable[[], float]) -> dict[str, Any]:
    result = measure(login, row, server_cpu_us)
    with closing(login()) as imap:
        has_tenth = exists(imap, "Tenth")
    if has_tenth:
        result["growth"] = result["server_cpu_us_per_op"] / measure(login, row, server_cpu_us, "Tenth")["server_cpu_us_per_op"]
    return result


def longest_wait_ms(busy: mailio.Imap, other: mailio.Imap, command: str) -> float:
    """Of the NOOPs that `other` sends while `busy` runs the command."""
    busy.socket.sendall(f"a {command}\r\n".encode())
    longest, tail, end = 0.0, b"\n", time.monotonic() + mailio.TIMEOUT_S
    while not (reply := re.search(rb"\na (\w+) .*\n", tail)) and time.monotonic() < end:
        begun = time.perf_counter()
        other.command(b"NOOP")
        longest = max(longest, time.perf_counter() - begun)
        if select.select([busy.socket], [], [], 0.0005)[0]:
            tail = (tail + busy.socket.recv(1 << 20))[-1000:]
    if not reply or reply[1] != b"OK":
        raise ConnectionError(f"{command} was answered with {tail[-100:]!r}")
    return longest * 1000


def hold(login: Callable[[], mailio.Imap]) -> dict[str, object]:
    """Each command is sent twice, so that it runs without and with the frontend's cache."""
    with closing(login()) as busy, closing(login()) as other:
        commands = [change_and_expunge(busy, "INBOX"), "SORT RETURN (SAVE ALL) (REVERSE SIZE) UTF-8 ALL",
                    *map(command_of, ("ARRIVAL", "DATE", "SUBJECT", "FROM", *ALGORITHMS))]
        ms, command = max((longest_wait_ms(busy, other, command), command) for command in commands for _ in range(2))
    return {"hold_ms": ms, "remark": command}


def answers(imap: mailio.Imap, corpora: Iterable[str]) -> dict[str, object]:
    found = {}
    for corpus in corpora:
        name, _, folder = corpus.partition("=")
        if not exists(imap, name):
            append_in_order(imap, name, mailio.octets_of(mailio.files_of(Path(folder))))
        imap.command(f"EXAMINE {name}".encode())
        for word in (*SORT_KEYS, *(f"REVERSE {key}" for key in SORT_KEYS), "SUBJECT REVERSE DATE", *ALGORITHMS):
            found[f"{word} in {name}"] = digest(imap.command(command_of(word).encode()))
    return {"answers": found}


def main(step: str = "", port: str = "", user: str = "", *args: str) -> None:
    def login() -> mailio.Imap:
        return mailio.Imap(int(port), user)

    if step == "fill":
        append_in_order(login(), args[0], list_mail(int(args[1])))
    elif step == "measure":
        print(json.dumps(measure_with_growth(login, args[0], lambda: cpu_us(Path(args[1])))))
    elif step == "hold":
        print(json.dumps(hold(login)))
    elif step == "answers":
        print(json.dumps(answers(login(), args)))
    else:
        raise SystemExit(__doc__)


if __name__ == "__main__":
    main(*sys.argv[1:])
