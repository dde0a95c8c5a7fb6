#!/usr/bin/env python3
"""Reading mail between two processes: the same octets at every size, in few calls, and in small replies where large ones cannot be had."""
# Covers: frontend/imap/content frontend/pop3 proto/rpc/** storage/method/**

import base64
import re
import socket

import case
import pillarbox
import rpc_wire
from archive_rig import letter

MIB = 1 << 20
BODY = 164  # proto/rpc/method_table.h


def of_size(size):
    octets = letter(size, max(size * 7 // 10 - 1000, 10))
    return octets + (b"." + b"e" * 77 + b"\r\n") * ((size - len(octets)) // 80 - 1) + b"e" * ((size - len(octets)) % 80 + 78) + b"\r\n"


MAIL = [of_size(size) for size in (3000, 128 << 10, (128 << 10) + 1, 300_000, MIB, MIB + 1, 3 * MIB)]
FITTING = range(1, 6)


def sections_of(octets):
    head, text = octets.split(b"\r\n\r\n", 1)
    parts = [part.split(b"\r\n\r\n", 1) for part in re.split(rb"\r\n--outer(?:--)?\r\n", octets)[1:4]]
    file = base64.b64decode(parts[1][1])
    return {"BODY[]": octets, "BODY[]<100.200000>": octets[100:200100], "BODY[HEADER]": head + b"\r\n\r\n", "BODY[TEXT]": text, "BODY[1]": parts[0][1],
            "BODY[2]": parts[1][1], "BODY[2]<7.500>": parts[1][1][7:507], "BODY[2.MIME]": parts[1][0] + b"\r\n\r\n", "BODY[3]": parts[2][1],
            "BODY[HEADER.FIELDS (MIME-Version X-Rare)]<5.7>": b"Version", "BINARY[2]": file, "BINARY[2]<0.140000>": file[:140000]}


def literals(response):
    found, at = [], 0
    while match := re.compile(rb"\{(\d+)\}\r\n").search(response, at):
        at = match.end() + int(match[1])
        found.append(response[match.end():at])
    return found


class Stored(case.ServerCase):
    budget = "1 GiB"

    @classmethod
    def setUpClass(cls):
        cls.server = pillarbox.Server({"frontend.buffer_budget": cls.budget, "storage.shards": "1"}, split=True)
        cls.addClassCleanup(cls.server.abandon)
        cls.server.start().add_domain()
        helper = cls()
        c = helper.wire_imap(cls.server.add_user("alice"))
        for octets in MAIL:
            c.append("INBOX", octets)
        helper.doCleanups()

    def setUp(self):
        self.c = self.wire_imap("alice")
        self.c.must("EXAMINE INBOX")

    def calls_for(self, work):
        """The fewest of some tries, since the frontend makes calls of its own."""
        def total():
            return int(re.search(r"(?m)^pillarbox_backend_calls_total (\d+)", self.server.get("/metrics")[1])[1])

        counts = []
        while len(counts) < 4 and 1 not in counts:
            before = total()
            work()
            counts.append(total() - before)
        return min(counts)

    def fetch_calls(self, what):
        return self.calls_for(lambda: self.c.must(f"FETCH {what}"))

    def check_octets(self):
        expected = [sections_of(octets) for octets in MAIL]
        names = list(expected[0])
        for items in [[name] for name in names] + [["BODY[3]", "BODY[1]"], ["BODY[2]", "BODY[HEADER]"], names[1:], names]:
            got = [literals(response) for response in self.c.must(f"FETCH 1:{len(MAIL)} ({' '.join(items)})")]
            self.assertTrue(got == [[sections[name] for name in items] for sections in expected], items)
        p = self.pop3("alice")
        self.assertTrue([b"\r\n".join(p.retr(n + 1)[1]) + b"\r\n" for n in range(len(MAIL))] == MAIL)
        p.quit()


class WithMemory(Stored):
    def test_every_section_has_its_octets(self):
        self.check_octets()

    def test_a_section_of_up_to_one_mib_takes_one_call(self):
        self.assertEqual([(n, item) for n in FITTING for item in sections_of(MAIL[0]) if self.fetch_calls(f"{n} {item}") != 1], [])
        self.assertEqual(self.fetch_calls("1:7 (BODY[HEADER] BODY[1])"), 1)
        p = self.pop3("alice")
        self.assertEqual(self.calls_for(lambda: p.retr(5)), 1)
        p.quit()

    def test_a_longer_one_takes_a_call_for_each_mib(self):
        self.assertEqual(self.fetch_calls("7 BODY[]"), 5)
        self.assertLessEqual(self.fetch_calls("7 BINARY[2]"), 9)

    def test_a_decoded_range_ends_in_the_middle_of_a_large_reply(self):
        file = sections_of(MAIL[6])["BINARY[2]"]
        for offset, length in ((900_000, 400_000), (1, 700_000), (1_500_000, 131_072), (2_000_000, MIB)):
            self.assertTrue(literals(self.c.must(f"FETCH 7 BINARY[2]<{offset}.{length}>")[0]) == [file[offset:offset + length]], offset)

    def test_an_attachment_between_two_texts_is_not_sent_with_them(self):
        self.assertEqual([self.fetch_calls(f"{n} (BODY[1] BODY[3])") for n in (1, 4)], [1, 3])

    def test_only_a_caller_on_nngs_wire_who_asks_gets_a_large_reply(self):
        def reply_bytes(greeting, wire, tag, large):
            meta = b"\x08\x01\x10\x01\x18\x07\x28\x80\x80\x80\x01" + b"\x48\x01" * large  # account 1, mailbox 1, UID 7, 2 MiB
            with socket.create_connection(("127.0.0.1", int(self.server.rpc.rsplit(":", 1)[1])), 60) as s:
                s.sendall(greeting + bytes(rpc_wire.Message(wire, tag, rpc_wire.request(BODY, meta, shard=1, account=1))))
                replies = rpc_wire.Messages()
                frame = next(reply.frame for octets in iter(lambda: s.recv(MIB), b"") for reply in replies.feed(octets)[1])
            return rpc_wire.HEAD.unpack_from(frame)[11]

        sp, old = (rpc_wire.REQ, rpc_wire.SP, b"\x80\0\0\1"), (rpc_wire.OLD_GREETING, rpc_wire.OLD, bytes(8))
        self.assertEqual([reply_bytes(*sp, True), reply_bytes(*sp, False), reply_bytes(*old, True)], [MIB, 192 << 10, 192 << 10])


class ShortOfMemory(Stored):
    budget = "16 MiB"

    def test_mail_comes_in_small_replies(self):
        self.assertGreater(self.fetch_calls("5 BODY[]"), 8)
        self.assertEqual(self.fetch_calls("2 BODY[2]"), 1)
        self.check_octets()


if __name__ == "__main__":
    case.main()
