#!/usr/bin/env python3
"""Data directories that the programs of older levels wrote open, keep their mail, and learn what is new.

`old_data_e2e.py --write LEVEL PROGRAM` makes a directory (tests/data/levels/README.md)."""
# Covers: storage/kv storage/mailbox storage/apply/** replication/log proto/schema

import imaplib
import os
import smtplib
import sys
import tarfile

import case
import older
import pillarbox
from compression_e2e import metric
from polling import eventually
from remote import Remote

PACKED = os.path.join(pillarbox.ROOT, "tests", "data", "levels", "{}.tar.xz")
ALICE, PASSWORD, ALIAS = "alice@example.test", "pw-alice", "info@example.test"
SMALL = b"Subject: small\r\n\r\nHello.\r\n"
LARGE = b"Subject: large\r\n\r\n" + b"One of many lines.\r\n" * 20000
EXPUNGED = b"Subject: expunged\r\n\r\nBye.\r\n"


def wait_level(server: pillarbox.Server, level: int = older.CURRENT_LEVEL) -> None:
    eventually(lambda: f"level    {level} " in server.ctl("cluster", "status").stdout, f"level {level}")


def fill(server: pillarbox.Server) -> None:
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


def write(level: int, program: str) -> None:
    server = pillarbox.Server(program=program).start()
    try:
        wait_level(server, level)
        fill(server)
        server.kill9()
        with tarfile.open(PACKED.format(level), "w:xz") as packed:
            for name in sorted(os.listdir(server.data)):
                if name.startswith(("node.id", "volume.mdb")) and not name.endswith("-lock"):
                    packed.add(os.path.join(server.data, name), name)
    finally:
        server.abandon()


class Level2(case.ServerCase):
    level = 2
    remote: Remote

    @classmethod
    def setUpClass(cls) -> None:
        cls.remote = Remote()
        cls.addClassCleanup(cls.remote.close)
        cls.server = pillarbox.Server({**cls.remote.settings(), "storage.undelete_retention": "1 h"})
        cls.server.passwords[ALICE] = PASSWORD
        with tarfile.open(PACKED.format(cls.level)) as packed:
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
        wait_level(self.server)
        self.server.kill9()
        status, report = self.server.check()
        self.server.restart()
        self.assertEqual(status, 0, report)
        self.submission(ALICE).sendmail(ALICE, ["friend@remote.test"], f"From: {ALICE}\r\n".encode() + SMALL)
        self.remote.wait_messages(to="friend@remote.test")

    def test_old_mail_is_sorted_and_threaded(self) -> None:
        c = self.wire_imap(ALICE, "INBOX")
        eventually(lambda: b" ESORT" in c.must("CAPABILITY")[0], "the capability")
        self.assertIn(b"* SORT 3 1", c.must("UID SORT (FROM SUBJECT) UTF-8 UID 1:3"))
        self.assertIn(b"* THREAD (1)(3)", c.must("UID THREAD REFERENCES UTF-8 UID 1:3"))

    def test_its_domain_has_the_default_dmarc_setting_until_it_is_changed(self) -> None:
        self.assertIn("dmarc\tquarantine\n", self.server.ctl("domain", "dmarc", "example.test").stdout)
        self.assertIn("dmarc\treject\n", self.server.ctl("domain", "dmarc", "example.test", "reject").stdout)

    def test_old_and_compressed_mail_lie_side_by_side(self) -> None:
        def goes_compressed(mailbox: str) -> bool:
            before = metric(self.server, "upload_sent_bytes_total")
            self.ok(imap.append(mailbox, None, None, LARGE))
            return metric(self.server, "upload_sent_bytes_total") - before < len(LARGE) / 2

        with self.imap(ALICE) as imap:
            self.ok(imap.create("Probes"))
            eventually(lambda: goes_compressed("Probes"), "the frontend to hear of the level")
            self.assertTrue(goes_compressed("Work"))
        work = self.imap(ALICE, "Work")
        self.assertEqual(self.uids(work, "UNSEEN", "BODY", '"of many"'), [1, 2])
        self.assertTrue(self.body_of(work, 1).endswith(LARGE))
        self.assertEqual(self.body_of(work, 2), LARGE)

    def test_the_user_can_be_renamed_removed_and_brought_back(self) -> None:
        self.server.ctl("user", "rename", ALICE, "anna@example.test", "--no-alias")
        self.server.ctl("user", "remove", "anna@example.test")
        self.server.ctl("user", "restore", "anna@example.test", "--as", ALICE)
        self.assertTrue(self.body_of(self.imap(ALICE, "Work"), 1).endswith(LARGE))


class Level3(Level2):
    level = 3


class Level4(Level2):
    level = 4


class Level5(Level2):
    level = 5


class Level6(Level2):
    level = 6


class Level7(Level2):
    level = 7


class Level8(Level2):
    level = 8


class Level9(Level2):
    level = 9


class Level10(Level2):
    level = 10


class Level11(Level2):
    level = 11


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(int(sys.argv[2]), sys.argv[3])
    else:
        case.main()
