#!/usr/bin/env python3
"""The FETCH items that decode: BINARY and PREVIEW."""
# Covers: frontend/imap/fetch proto/message frontend/imap/content

import base64
import email
import quopri
import random
import re

import case
import mail

TEXT = "Grüße, a line that is long enough to be broken softly, " * 3 + "\r\nand the next"
FILE = bytes(range(256)) * 2


def part(content_type, encoding, body):
    return f"Content-Type: {content_type}\r\nContent-Transfer-Encoding: {encoding}\r\n\r\n".encode() + body


def in_base64(octets, content_type="application/octet-stream"):
    return part(content_type, "base64", mail.crlf(base64.encodebytes(octets)))


def in_qp(text):
    return part("text/plain; charset=utf-8", "quoted-printable", quopri.encodestring(text.encode()))


def mixed(*parts):
    return b"Content-Type: multipart/mixed; boundary=b\r\n\r\n" + b"".join(b"--b\r\n" + p + b"\r\n" for p in parts) + b"--b--\r\n"


def literal(response):
    m = re.search(rb"\{(\d+)\}\r\n", response)
    assert response[m.end() + int(m[1]):] == b")", response[:200]
    return response[m.end():-1]


class Decoding(case.ServerCase):
    users = ("alice",)

    def folder_with(self, *messages):
        self.folder = self.id().rsplit(".", 1)[1]
        c = self.wire_imap("alice")
        c.must(f"CREATE {self.folder}")
        for message in messages:
            c.append(self.folder, message)
        c.must(f"SELECT {self.folder}")
        return c

    def calls(self):
        return int(re.search(r"^pillarbox_backend_calls_total (\d+)", self.server.get("/metrics")[1], re.M)[1])

    def test_parts_come_decoded_and_nul_stays(self):
        c = self.folder_with(mixed(in_qp(TEXT), in_base64(FILE), part("text/plain", "8bit", b"as=20is"), part("a/b", "8bit", b"a\0b")))
        for item, answer in (("BINARY.PEEK[1]", b"BINARY[1] ~{%d}\r\n%s" % (len(TEXT.encode()), TEXT.encode())),
                             ("binary.peek[2]", b"BINARY[2] ~{512}\r\n" + FILE),
                             ("BINARY.PEEK[3]", b"BINARY[3] {7}\r\nas=20is"),
                             ("BINARY.PEEK[4] BODY.PEEK[4]", b"BINARY[4] ~{3}\r\na\0b BODY[4] {3}\r\na\x80b"),
                             ("BINARY.SIZE[2] BINARY.SIZE[3]", b"BINARY.SIZE[2] 512 BINARY.SIZE[3] 7"),
                             ("BINARY.PEEK[2]<255.3>", b"BINARY[2]<255> ~{3}\r\n\xff\0\1"),
                             ("BINARY.PEEK[2]<510.9223372036854775807>", b"BINARY[2]<510> ~{2}\r\n\xfe\xff"),
                             ("BINARY.PEEK[3]<5>", b"BINARY[3]<5> {2}\r\nis"),
                             ("BINARY.PEEK[2]<4294967296.1>", b"BINARY[2]<4294967296> ~{0}\r\n"),
                             ("BINARY.PEEK[9] BINARY.SIZE[9]", b"BINARY[9] {0}\r\n BINARY.SIZE[9] 0"),
                             ("BINARY.SIZE[2.MIME] BINARY.SIZE[HEADER.FIELDS (To)]", b"BINARY.SIZE[2.MIME] 77 BINARY.SIZE[HEADER.FIELDS (To)] 2")):
            self.assertEqual(c.must(f"FETCH 1 ({item})"), [b"* 1 FETCH (" + answer + b")"])
        whole = literal(c.must("FETCH 1 BINARY.PEEK[]")[0])
        self.assertIn(b"--b\r\n" + part("application/octet-stream", "binary", FILE) + b"\r\n--b\r\n", whole)
        self.assertEqual(c.must("FETCH 1 BINARY.SIZE[]"), [b"* 1 FETCH (BINARY.SIZE[] %d)" % len(whole)])
        for item in ("BINARY", "BINARY[0]", "BINARY[1]<1.0>", "BINARY.SIZE[1]<0.1>"):
            self.assertEqual(c.ask(f"FETCH 1 {item}")[0], "BAD", item)
        self.assertEqual(c.must("SEARCH SEEN"), [b"* SEARCH"])
        self.assertIn(b"\\Seen", c.must("FETCH 1 BINARY[3]")[0])

    def test_an_unknown_encoding_gets_no_response_and_stays_unseen(self):
        c = self.folder_with(mixed(b"\r\nplain", part("a/b", "x-uuencode", b"begin")), mixed(b"\r\none", b"\r\ntwo"))
        for item in ("BINARY[2]", "BINARY.PEEK[2]<0.1>", "BINARY.SIZE[2]", "BODY[1] BINARY[]"):
            status, text, untagged = c.ask(f"UID FETCH 1 ({item})")
            self.assertEqual((status, text.split()[0], untagged), ("NO", "[UNKNOWN-CTE]", []))
        status, _, untagged = c.ask("FETCH 1:2 BINARY[2]")
        self.assertEqual((status, [r[:9] for r in untagged]), ("NO", [b"* 2 FETCH"]))
        self.assertEqual(c.must("SEARCH SEEN"), [b"* SEARCH 2"])
        self.assertEqual(literal(c.must("FETCH 1 BINARY.PEEK[1]")[0]), b"plain")

    def test_pieces_of_large_parts_cost_the_same_in_any_order_and_session(self):
        rng = random.Random(1)
        file = rng.randbytes(2_000_000)
        text = "\r\n".join("é = " * rng.randrange(40) for _ in range(3000))
        c = self.folder_with(mixed(in_base64(file), in_qp(text), part("a/b", "8bit", file[:300_000].replace(b"\n", b"\0"))))
        sessions = [c, self.wire_imap("alice", self.folder)]
        for number, octets in ((1, file), (2, text.encode()), (3, file[:300_000].replace(b"\n", b"\0"))):
            offsets = list(range(0, len(octets) + 50_001, 50_001))
            rng.shuffle(offsets)
            before = self.calls()
            for at in offsets:
                got = literal(rng.choice(sessions).must(f"FETCH 1 BINARY.PEEK[{number}]<{at}.50001>")[0])
                self.assertTrue(got == octets[at:at + 50_001], (number, at))
            self.assertLess(self.calls() - before, 3 * len(offsets) + 50)
            self.assertTrue(literal(c.must(f"FETCH 1 BINARY.PEEK[{number}]")[0]) == octets)
            self.assertTrue(literal(c.must(f"FETCH 1 BINARY.PEEK[{number}]<77.200000>")[0]) == octets[77:200_077])
            self.assertEqual(literal(c.must(f"FETCH 1 BINARY.PEEK[{number}]<9000000.200000>")[0]), b"")
            self.assertEqual(c.must(f"FETCH 1 BINARY.SIZE[{number}]"), [b"* 1 FETCH (BINARY.SIZE[%d] %d)" % (number, len(octets))])
        self.assertEqual(email.message_from_bytes(literal(c.must("FETCH 1 BINARY.PEEK[]")[0])).get_payload(0).get_payload(decode=True)[:9999],
                         file[:9999])

    def test_a_part_beyond_the_stored_record_is_decoded(self):
        c = self.folder_with(mixed(*(in_base64(b"part %d" % n) for n in range(1, 401))))
        self.assertEqual(literal(c.must("FETCH 1 BINARY.PEEK[400]")[0]), b"part 400")
        self.assertIn(b"binary\r\n\r\npart 400\r\n--b--", c.must("FETCH 1 BINARY.PEEK[]")[0])

    def test_previews_are_strings_also_with_lazy_and_beside_other_items(self):
        invitation = in_base64(b"BEGIN:VCALENDAR", "text/calendar")
        c = self.folder_with(b'Subject: a\r\n\r\n  say\r\n "hello"\r\n', mixed(in_base64(FILE), invitation, in_base64(b"<p>K&auml;se</p>", "text/html")),
                             in_base64(FILE))
        answers = [b'* 1 FETCH (PREVIEW "say \\"hello\\"")', "* 2 FETCH (PREVIEW {5}\r\nKäse)".encode(), b'* 3 FETCH (PREVIEW "")']
        for items in ("PREVIEW", "(PREVIEW)", "PREVIEW (LAZY)", "(preview (lazy LAZY) PREVIEW)"):
            self.assertEqual(c.must(f"FETCH 1:3 {items}"), answers)
        self.assertRegex(c.must("FETCH 1 (PREVIEW (LAZY) ENVELOPE BODY.PEEK[] BINARY.SIZE[1])")[0],
                         rb'(?s)PREVIEW "say .*" ENVELOPE \(NIL "a" .* BODY\[\] \{31\}\r\nSubject: a.* BINARY.SIZE\[1\] 17\)')
        for items in ("PREVIEW", "PREVIEW (LAZY)"):
            self.assertIn(b'* 3 FETCH (PREVIEW "" MODSEQ', c.must(f"FETCH 3 {items} (CHANGEDSINCE 1)")[-1])
        for items in ("(PREVIEW ())", "(PREVIEW (FUZZY))", "PREVIEW (LAZY FUZZY)", "PREVIEW[1]"):
            self.assertEqual(c.ask(f"FETCH 1 {items}")[0], "BAD", items)
        self.assertEqual(c.must("SEARCH SEEN"), [b"* SEARCH"])

    def test_a_page_of_previews_is_one_call_and_long_reads_make_shorter_pages(self):
        c = self.folder_with(mail.made(1, 300_000), part("text/html", "8bit", b"<style>" + b"p {}\r\n" * 8000 + b"</style>late"))
        for _ in range(5):
            c.must(f"COPY 1:* {self.folder}")
        counts = []
        for first, text in ((1, b'"m 1 xxx'), (2, b'"late"')):
            before = self.calls()
            answers = c.must(f"FETCH {','.join(map(str, range(first, 65, 2)))} PREVIEW")
            counts.append(self.calls() - before)
            self.assertEqual([text in a for a in answers], [True] * 32)
        self.assertLess(counts[0], 6)  # the server makes a few calls of its own
        self.assertGreaterEqual(counts[1], 6)


if __name__ == "__main__":
    case.main()
