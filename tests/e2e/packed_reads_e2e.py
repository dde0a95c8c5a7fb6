#!/usr/bin/env python3
"""A storage node sends mail to another process in compressed form, and clients get exactly the octets that were stored."""
# Covers: proto/pack proto/message storage/mailbox storage/method frontend/backend

import base64
import json
import random
import re

import case
import mail
import pillarbox
from polling import eventually

SAVED = "pillarbox_backend_compression_saved_bytes_total"


def letter(text_bytes, file_bytes):
    """Returns a message with a text that compresses well, a base64 file, and a part that does not compress."""
    chance = random.Random(text_bytes)
    words = [b"the ", b"meeting ", b"is ", b"on ", b"Tuesday ", b"please ", b"bring it\r\n"]
    parts = [b"".join(chance.choices(words, k=text_bytes // 6)) + b"end", base64.encodebytes(chance.randbytes(file_bytes)).replace(b"\n", b"\r\n") + b"=",
             b"\r\n".join(bytes(chance.choices(range(128, 256), k=70)) for _ in range(file_bytes // 70 + 1))]
    head = b"From: sender@example.test\r\nSubject: figures\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n"
    return head + b"".join(b"--b\r\n\r\n" + part + b"\r\n" for part in parts) + b"--b--\r\n", parts


LETTERS = [letter(*sizes) for sizes in ((10, 10), (2000, 0), (9000, 3000), (70_000, 100), (40_000, 60_000), (900_000, 700_000))]


class PackedReads(case.ServerCase):
    split = True
    users = ("alice",)
    filled = False

    def setUp(self):
        if not self.filled:
            eventually(self.knows_latest_level, "the cluster's latest level")
            for octets, _ in LETTERS:
                self.deliver("alice", octets)
            type(self).filled = True
        self.client = self.imap("alice", "INBOX")

    def knows_latest_level(self):
        status = json.loads(self.server.ctl("cluster", "status", "--json").stdout)
        return status["level"] == status["program_level"]

    def saved(self):
        found = re.search(rf"(?m)^{SAVED} (\d+)", self.server.get("/metrics")[1])
        return int(found[1]) if found else 0

    def fetched(self, number, section):
        return self.ok(self.client.fetch(str(number), f"(BODY.PEEK{section})"))[0][1]

    def assert_is_letter(self, number, octets):
        self.assertTrue(octets.startswith(b"Return-Path: <sender@example.test>\r\n" + mail.delivery_fields(self.address("alice"))), octets[:200])
        self.assertTrue(octets.endswith(LETTERS[number - 1][0]), f"message {number} differs")

    def test_one_page_has_many_whole_messages(self):
        before = self.saved()
        replies = [reply[1] for reply in self.ok(self.client.fetch("1:*", "(BODY.PEEK[])")) if isinstance(reply, tuple)]
        self.assertEqual(len(replies), len(LETTERS))
        for number, octets in enumerate(replies, 1):
            self.assert_is_letter(number, octets)
        self.assertGreater(self.saved() - before, 800_000)

    def test_a_message_of_text_is_sent_in_less_than_half_its_size(self):
        before = self.saved()
        size = len(self.fetched(4, "[]"))
        self.assertGreater(self.saved() - before, size / 2)

    def test_parts_are_cut_out_of_their_frames(self):
        for number, (_, parts) in enumerate(LETTERS, 1):
            for index, part in enumerate(parts, 1):
                self.assertTrue(self.fetched(number, f"[{index}]") == part, f"part {index} of message {number} differs")

    def test_ranges_may_begin_and_end_anywhere(self):
        chance = random.Random(1)
        for number in range(2, len(LETTERS) + 1):
            whole = self.fetched(number, "[]")
            self.assert_is_letter(number, whole)
            starts = [*range(0, 130, 7), 65_535, 65_536, 65_640, *(chance.randrange(len(whole)) for _ in range(10))]
            for start in (start for start in starts if start < len(whole)):
                length = chance.choice((1, 40, 1500, 30_000, 70_000, 300_000))
                self.assertTrue(self.fetched(number, f"[]<{start}.{length}>") == whole[start:start + length], f"{number}: {start}.{length} differs")

    def test_pop3_retrieves_the_same_messages(self):
        before = self.saved()
        pop3 = self.wire_pop3("alice")
        for number in range(1, len(LETTERS) + 1):
            self.assertTrue(pop3.ask(f"RETR {number}").startswith(b"+OK"))
            self.assert_is_letter(number, b"".join(line + b"\r\n" for line in iter(pop3.line, b".")))
        self.assertGreater(self.saved() - before, 800_000)

    def test_a_damaged_message_does_not_spoil_the_others_of_its_page(self):
        """The damage is in the message's second frame, so the node has already added the first frame when it finds the damage."""
        sound, (damaged, parts) = LETTERS[1][0], letter(80_000, 8000)
        user = self.new_user("bob")
        for octets in sound, damaged, sound:
            self.deliver(user, octets)
        self.assertEqual([process.terminate() for process in reversed(self.server.processes)], [0, 0])
        pillarbox.flip_bit(self.server.data, base64.b64decode(parts[1].split()[-3])[:32])
        self.server.restart()
        client, before = self.imap(user, "INBOX"), self.saved()
        self.assertEqual(client.fetch("1:3", "(BODY.PEEK[])")[0], "NO")
        bodies = [reply[1] for reply in client.response("FETCH")[1] if isinstance(reply, tuple)]
        self.assertEqual([body[-len(sound):] for body in bodies], [sound, sound])
        self.assertGreater(self.saved(), before)


if __name__ == "__main__":
    case.main()
