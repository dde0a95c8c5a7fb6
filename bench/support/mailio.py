"""Folders of .eml files, and the little of LMTP and IMAP that it takes to put them into a server and search them."""

import re
import smtplib
import socket
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HOST = "127.0.0.1"
TIMEOUT_S = 600
CONNECTIONS = 8


def files_of(folder: Path) -> list[Path]:
    files = sorted(folder.glob("*.eml"))
    if not files:
        raise SystemExit(f"{folder} has no .eml files")
    return files


def octets_of(files: Iterable[Path]) -> Iterator[bytes]:
    """The messages as they travel: every line ends with CRLF."""
    for file in files:
        octets = re.sub(rb"(?<!\r)\n", b"\r\n", file.read_bytes())
        yield octets if octets.endswith(b"\r\n") else octets + b"\r\n"


def deliver(port: int, user: str, files: list[Path]) -> int:
    """Delivers each file once, in order, by LMTP. Returns the bytes of all."""
    total = 0
    with smtplib.LMTP(HOST, port, local_hostname="load.example.test", timeout=TIMEOUT_S) as lmtp:
        for octets in octets_of(files):
            lmtp.sendmail("sender@sender.example", [user], octets)
            total += len(octets)
    return total


class Imap:
    """A session that is logged in. It has no parser, so that a long answer costs the client next to nothing."""

    def __init__(self, port: int, user: str, password: str = "pw") -> None:
        self.socket = socket.create_connection((HOST, port), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.lines = self.socket.makefile("rb", 1 << 20)
        self.lines.readline()
        self.command(f"LOGIN {user} {password}".encode())

    def command(self, text: bytes) -> list[bytes]:
        """The untagged lines of the answer. Anything but OK is an error."""
        self.socket.sendall(b"a " + text + b"\r\n")
        untagged = []
        while (line := self.lines.readline()) and not line.startswith((b"a OK", b"a NO", b"a BAD")):
            untagged.append(line)
        if not line.startswith(b"a OK"):
            raise ConnectionError(f"{text[:60]!r} was answered with {line!r}")
        return untagged

    def close(self) -> None:
        self.lines.close()
        self.socket.close()


def append(port: int, user: str, files: list[Path]) -> None:
    """Appends each file once to the INBOX, in no fixed order. Unlike a delivery this adds no header field."""
    def share(first: int) -> None:
        imap = Imap(port, user)
        for octets in octets_of(files[first::CONNECTIONS]):
            imap.command(b"APPEND INBOX {%d+}\r\n%s" % (len(octets), octets))
        imap.close()

    # Dovecot creates the INBOX at its first use, and may refuse an APPEND while another connection creates it.
    creator = Imap(port, user)
    creator.command(b"SELECT INBOX")
    creator.close()
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(share, range(CONNECTIONS)))
