#!/usr/bin/env python3
"""An account with more than 10,000 folders, and mailboxes of an older program that get their summaries."""
# Covers: storage/mailbox storage/method/read

import concurrent.futures
import imaplib
import os
import tarfile

import case
import pillarbox
from old_data_e2e import wait_level
from polling import eventually

ALICE = "alice@example.test"
MAIL = b"Subject: one\r\n\r\nHello.\r\n"
CHAINS, DEPTH, LIMIT = 670, 15, 12000
DEFAULTS = 6


def chain(n: int) -> str:
    """A name that makes DEPTH folders below "top". Their names have 700 bytes on average, 7 MB in all."""
    return "/".join(["top", f"{n:04}"] + ["x" * 100] * (DEPTH - 1))


class ManyFolders(case.ServerCase):
    users = ("alice",)

    def names(self, answer: tuple) -> list[bytes]:
        return [line.split(b' "/" ')[1].strip(b'"') for line in self.ok(answer)]

    def assert_subscriptions_stay_while_their_folders_come_and_go(self, imap: imaplib.IMAP4) -> None:
        client = self.wire_imap("alice")
        for command in 'LSUB "" *', 'LSUB "" *x', 'LIST (SUBSCRIBED) "" *', 'LIST (SUBSCRIBED RECURSIVEMATCH) "" *':
            with self.subTest(command), concurrent.futures.ThreadPoolExecutor() as pool:
                answer = pool.submit(client.must, command)
                while not answer.done():
                    self.ok(imap.rename("top", "away"))
                    self.ok(imap.rename("away", "top"))
                names = [line.split(b'"')[3] for line in answer.result() if b'"top/' in line]
                self.assertEqual((len(names), len(set(names))), (CHAINS, CHAINS))

    def test_they_are_listed_renamed_and_deleted(self) -> None:
        wait_level(self.server)
        imap = self.imap("alice")
        for n in range(CHAINS):
            self.ok(imap.create(chain(n)))
            self.ok(imap.subscribe(chain(n)))
        have = DEFAULTS + 1 + CHAINS * DEPTH
        self.assertGreater(have, 10000 + DEFAULTS)
        listed = self.names(imap.list())
        self.assertEqual((len(listed), len(set(listed))), (have, have))
        self.assertEqual(len(self.names(imap.list('""', "top/%"))), CHAINS)
        self.assertEqual(len(self.names(imap.lsub())), DEFAULTS + CHAINS)
        self.assertEqual(len(self.names(imap.lsub('""', "top/%"))), CHAINS)
        self.assert_subscriptions_stay_while_their_folders_come_and_go(imap)
        self.ok(imap.append(chain(CHAINS - 1), None, None, MAIL))
        statuses = [r for r in self.wire_imap("alice").must('LIST "" * RETURN (STATUS (MESSAGES))') if r.startswith(b"* STATUS")]
        self.assertEqual(len(statuses), have)
        self.assertEqual([r for r in statuses if b"MESSAGES 0" not in r], [f'* STATUS "{chain(CHAINS - 1)}" (MESSAGES 1)'.encode()])
        self.assertEqual(self.server.ctl("user", "show", ALICE).stdout.count("top/"), CHAINS * DEPTH)

        for n in range((LIMIT - have) // DEPTH):
            self.ok(imap.create("/".join([f"more{n}"] * DEPTH)))
        for n in range((LIMIT - have) % DEPTH):
            self.ok(imap.create(f"last{n}"))
        self.assertRegex(imap.create("beyond")[1][0], rb"\[LIMIT\].* 12000 folders")
        self.ok(imap.rename("top", "renamed"))
        moved = chain(CHAINS - 1).replace("top", "renamed")
        self.assertIn(b"MESSAGES 1", self.ok(imap.status(moved, "(MESSAGES)"))[0])
        self.ok(imap.delete(moved))
        self.ok(imap.create("beyond"))


class OlderMailboxes(case.ServerCase):
    """The INBOX of this data directory has the UIDs 1 and 3, both unseen."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = pillarbox.Server()
        cls.server.passwords[ALICE] = "pw-alice"
        with tarfile.open(os.path.join(pillarbox.ROOT, "tests", "data", "levels", "4.tar.xz")) as packed:
            for member in packed:
                packed.extract(member, cls.server.data, set_attrs=False)
        cls.server.start()

    def found(self, imap: imaplib.IMAP4) -> list[list[int]]:
        return [self.uids(imap, key) for key in ("ALL", "UNSEEN", "DELETED")]

    def test_they_get_summaries_that_stay_right(self) -> None:
        imap = self.imap(ALICE, "INBOX")
        self.ok(imap.uid("STORE", "1", "+FLAGS", r"(\Seen)"))
        eventually(lambda: "summaries.made" in self.server.logs(), "the summaries")
        self.deliver(ALICE, MAIL)
        self.ok(imap.uid("STORE", "3", "+FLAGS", r"(\Deleted)"))
        self.ok(imap.noop())
        self.assertEqual(self.found(imap), [[1, 3, 4], [3, 4], [3]])
        self.ok(imap.close())
        self.server.kill9()
        status, report = self.server.check()
        self.server.restart()
        self.assertEqual(status, 0, report)
        imap = self.imap(ALICE, "INBOX")
        self.assertEqual(imap.response("UNSEEN")[1], [b"2"])
        self.assertEqual(self.found(imap), [[1, 4], [4], []])


if __name__ == "__main__":
    case.main()
