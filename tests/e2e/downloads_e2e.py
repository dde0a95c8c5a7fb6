#!/usr/bin/env python3
"""A download by POP3 or IMAP finishes although another session moves or expunges the message."""
# Covers: frontend/pop3 frontend/imap/content storage/method/read

import itertools
import re
import socket

import case
import mail

LARGE = b"Subject: large\r\n\r\n" + b"".join(b"%0900d\r\n" % n for n in range(10_000))  # It exceeds all buffers on the way.
NUMBERS = itertools.count()
MOVE = ["UID MOVE 2 Archive"]


class DownloadCase(case.ServerCase):
    users = ()

    def prepare(self):
        user = self.new_user(f"user{next(NUMBERS)}")
        phone = self.wire_imap(user)
        phone.append("INBOX", mail.made(1))
        phone.append("INBOX", LARGE)
        phone.must("SELECT INBOX")
        return user, phone

    @staticmethod
    def slow(client):
        client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 * 1024)
        return client


class Gone(DownloadCase):
    """The account has no copy left, so only the frontend's spool has the rest."""

    def test_pop3_sends_the_rest_of_a_message_that_leaves_the_account(self):
        colleague = self.new_user("colleague")
        for download, shared in itertools.product(("RETR 2", "TOP 2 99999"), (False, True)):
            with self.subTest(download, shared=shared):
                user, phone = self.prepare()
                commands = ["UID STORE 2 +FLAGS (\\Deleted)", "EXPUNGE"]
                if shared:
                    self.wire_imap(colleague).must(f"SETACL INBOX {user} lrswite")
                    commands = [f'UID MOVE 2 "Other Users/{colleague}/INBOX"']
                pop3 = self.slow(self.wire_pop3(user))
                for command in "DELE 1", download:
                    self.assertRegex(pop3.ask(command), rb"^\+OK")
                for command in commands:
                    phone.must(command)
                self.assertTrue(pop3.octets(len(LARGE) + 3) == LARGE + b".\r\n")
                self.assertRegex(pop3.ask("QUIT"), rb"^\+OK")
                self.assertIn(b"* 0 EXISTS", phone.must("SELECT INBOX"))


class Moved(DownloadCase):
    """RETR finds no room in the spool and TOP runs out of it, so both read from storage while they send."""
    settings = {"smtp.spool_size": "4 MiB"}

    def test_pop3_sends_the_rest_and_keeps_earlier_deletions(self):
        copy = ["UID COPY 2 Archive", "UID STORE 2 +FLAGS (\\Deleted)", "EXPUNGE"]
        for download, commands in ("RETR 2", MOVE), ("TOP 2 99999", copy):
            with self.subTest(download):
                user, phone = self.prepare()
                pop3 = self.slow(self.wire_pop3(user))
                for command in "DELE 1", download:
                    self.assertRegex(pop3.ask(command), rb"^\+OK")
                for command in commands:
                    phone.must(command)
                self.assertTrue(pop3.octets(len(LARGE) + 3) == LARGE + b".\r\n")
                self.assertRegex(pop3.ask("RETR 2"), rb"^-ERR")
                for command in "DELE 2", "QUIT":
                    self.assertRegex(pop3.ask(command), rb"^\+OK")
                self.assertIn(b"* 1 EXISTS", phone.must("SELECT Archive"))
                self.assertIn(b"* 0 EXISTS", phone.must("SELECT INBOX"))

    def test_imap_sends_the_rest(self):
        for item in "BODY.PEEK[]", "BINARY.PEEK[1]":
            with self.subTest(item):
                user, phone = self.prepare()
                imap = self.slow(self.wire_imap(user, "INBOX"))
                imap.send(f"f UID FETCH 2 {item}\r\n")
                size = int(re.search(rb"\{(\d+)\}$", imap.line())[1])
                phone.must(*MOVE)
                self.assertTrue(imap.octets(size) == LARGE[-size:])
                self.assertEqual(imap.finish(b"f")[0], "OK")


if __name__ == "__main__":
    case.main()
