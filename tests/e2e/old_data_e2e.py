#!/usr/bin/env python3
"""A data directory that the program of level 2 wrote opens, keeps its mail, and learns to send.

`old_data_e2e.py --write PROGRAM` makes the directory (tests/data/levels/README.md)."""

import imaplib
import os
import smtplib
import sys
import tarfile

import case
import pillarbox
from queue_case import eventually
from remote import Remote

PACKED = os.path.join(pillarbox.ROOT, "tests", "data", "levels", "2.tar.xz")
ALICE, PASSWORD, ALIAS = "alice@example.test", "pw-alice", "info@example.test"
SMALL = b"Subject: small\r\n\r\nHello.\r\n"
LARGE = b"Subject: large\r\n\r\n" + b"One of many lines.\r\n" * 20000
EXPUNGED = b"Subject: expunged\r\n\r\nBye.\r\n"


def wait_level(server: pillarbox.Server, level: int) -> None:
    eventually(lambda: f"level    {level} " in server.ctl("cluster", "status").stdout, f"level {level}")


def fill(server: pillarbox.Server) -> None:
    wait_level(server, 2)
    server.add_domain()
    server.add_user(ALICE)
    server.ctl("alias", "add", ALIAS, ALICE)
    with smtplib.LMTP("127.0.0.1", server.ports["lmtp"], "client.example.test") as lmtp:
        for octets in (SMALL, EXPUNGED, LARGE):
            lmtp.sendmail("sender@example.test", [ALIAS], octets)
    with imaplib.IMAP4("127.0.0.1", server.ports["imap"]) as imap:
        imap.login(ALICE, PASSWORD)
        imap.select("INBOX")
        imap.create("Work")
        imap.store("1", "+FLAGS", r"(\Flagged urgent)")
        imap.copy("3", "Work")
        imap.store("2", "+FLAGS", r"(\Deleted)")
        imap.expunge()


def write(program: str) -> None:
    server = pillarbox.Server(program=program).start()
    try:
        fill(server)
        server.kill9()
        with tarfile.open(PACKED, "w:xz") as packed:
            for name in sorted(os.listdir(server.data)):
                if name.startswith(("node.id", "volume.mdb")) and not name.endswith("-lock"):
                    packed.add(os.path.join(server.data, name), name)
    finally:
        server.abandon()


class Level2(case.ServerCase):
    remote: Remote

    @classmethod
    def setUpClass(cls) -> None:
        cls.remote = Remote()
        cls.addClassCleanup(cls.remote.close)
        cls.server = pillarbox.Server(cls.remote.settings())
        cls.server.passwords[ALICE] = PASSWORD
        with tarfile.open(PACKED) as packed:
            for member in packed:
                packed.extract(member, cls.server.data, set_attrs=False)
        cls.server.start()

    def test_mail_flags_folders_and_aliases_are_there(self) -> None:
        self.deliver(ALIAS, SMALL)
        inbox = self.imap(ALICE, "INBOX")
        self.assertEqual(self.uids(inbox), [1, 3, 4])
        self.assertEqual(self.uids(inbox, "FLAGGED", "KEYWORD", "urgent"), [1])
        self.assertTrue(self.body_of(inbox, 1).endswith(SMALL))
        self.assertTrue(self.body_of(self.imap(ALICE, "Work"), 1).endswith(LARGE))

    def test_the_level_rises_and_mail_leaves(self) -> None:
        wait_level(self.server, 4)
        self.server.kill9()
        status, report = self.server.check()
        self.server.restart()
        self.assertEqual(status, 0, report)
        self.submission(ALICE).sendmail(ALICE, ["friend@remote.test"], f"From: {ALICE}\r\n".encode() + SMALL)
        self.remote.wait_messages(to="friend@remote.test")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(sys.argv[2])
    else:
        case.main()
