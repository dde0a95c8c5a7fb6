#!/usr/bin/env python3
"""8-bit text and long lines reach every server, and read as before. Python's email package is the reader, and dkimpy the verifier."""
# Covers: frontend/mail frontend/relay/client

import binascii
import email
import email.policy
import itertools
import random
from typing import Any

import case
from dkim_verify import keys_of, verify
from pillarbox import DOMAIN
from polling import eventually
from remote import EXTENSIONS, Message, Rule
from reports import outcomes
from sending import SendingCase

NUMBERS = itertools.count()
STRANGER = "stranger@outside.test"
FROM = b"From: alice@example.test\r\n"
MIME = b"MIME-Version: 1.0\r\n"
TEXT = b"Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n"
UMLAUTS = "Grüße aus Köln \r\n.\r\n".encode()
LONG = b"<p>" + b"word " * 400 + b"</p>\r\n"
TOO_LONG = "500 5.6.0 a line is too long"


def multipart(subtype: bytes, *parts: bytes) -> bytes:
    delimiter = b"\r\n--" + subtype
    return b"Content-Type: multipart/%s; boundary=%s\r\n" % (subtype, subtype) + b"".join(delimiter + b"\r\n" + p for p in parts) + delimiter + b"--\r\n"


NESTED = ('Subject: Grüße =?utf-8?q?aus_?= Köln\r\nTo: "Müller, Jörg" <j@far.test>\r\n'.encode() + b"References:" + b" <id@far.test>" * 100 + b"\r\n" + MIME
          + multipart(b"mixed", multipart(b"alternative", TEXT + UMLAUTS, b"Content-Type: text/html\r\n\r\n" + LONG),
                      'Content-Type: image/png; name="Bär.png"\r\n\r\n'.encode() + b"\x89PNG\r\n",
                      b"Content-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n" + b"YWJj" * 500,
                      b"Content-Type: message/rfc822\r\n\r\n" + "Subject: Müll\r\n".encode() + TEXT + UMLAUTS))
LATE = MIME + TEXT + b"a line of a text that does not fit into memory\r\n" * 6000 + UMLAUTS + LONG


def as_read(octets: bytes) -> list[Any]:
    parts = email.message_from_bytes(octets, policy=email.policy.default).walk()
    return [(p.get_content_type(), p.get_filename(), p.get_payload(decode=True), [str(p[name]) for name in ("Subject", "To", "References")]) for p in parts]


def half_encoded(rng: random.Random) -> bytes:
    """A message whose subject, names and attachments mix raw 8-bit text with the encodings that should replace it."""
    def word(*texts: str) -> bytes:
        text = rng.choice(texts).replace(" ", "_")
        return rng.choice((b"=?UTF-8?Q?%s?=" % text.encode(), b"=?utf-8?q?%s?=" % text.replace("ü", "=C3=BC").encode(),
                           b"=?iso-8859-1?Q?%s?=" % binascii.b2a_qp(text.encode("latin-1"))))

    def part() -> bytes:
        name = rng.choice((b'filename="%s"' % word("Bär 1.pdf", "Maß.pdf"), 'filename="Bär; 1.pdf"'.encode(), "filename*=utf-8''Bär%201.pdf".encode(),
                           'filename="Bär"; filename*=utf-8\'\'B%C3%A4r'.encode(), 'filename*0="50% "; filename*1="Bär.pdf"'.encode()))
        content = rng.randbytes(45)
        encoding, body = rng.choice(((b"base64", binascii.b2a_base64(content, newline=False)), (b"8bit", UMLAUTS), (b"quoted-printable", "ä=C3=B6".encode()),
                                     (b"x-uuencode", "begin 644 Bär\r\n".encode() + binascii.b2a_uu(content)[:-1] + b"\r\n`\r\nend")))
        return b"Content-Type: application/pdf\r\nContent-Disposition: attachment; %s\r\nContent-Transfer-Encoding: %s\r\n\r\n%s" % (name, encoding, body)

    subject = b" ".join(rng.choice((word("Schöne Grüße", "für"), "Köln".encode(), b"Re:")) for _ in range(rng.randint(1, 6)))
    name = rng.choice((b"%s", b'"%s"')) % word("Jörg Müller", "Müller, Jörg")
    return b"Subject: %s\r\nTo: %s <j@far.test>\r\n" % (subject, name) + MIME + multipart(b"mixed", part(), part())


class Downgrade(SendingCase):
    users = ("alice", "bob")

    def server_is(self, *rules: Rule, eight_bit: bool = True) -> None:
        """The session that the relay may have kept is ended, so that it hears of the extensions."""
        self.remote.extensions = [e for e in EXTENSIONS if eight_bit or e not in ("8BITMIME", "SMTPUTF8")]
        self.remote.rules = list(rules)
        self.remote.hang_up()

    def assert_converted(self, got: Message, sent: bytes) -> None:
        self.assertTrue(got.data.isascii())
        self.assertLessEqual(max(map(len, got.data.split(b"\r\n"))), 998)
        self.assertEqual(as_read(got.data), as_read(sent))

    # --- users' own mail ---

    def submit(self, octets: bytes, *options: str) -> Message:
        to = f"r{next(NUMBERS)}@far.test"
        self.submission("alice").sendmail(self.address("alice"), [to], octets, options)
        return self.left_for(to)

    def assert_signed(self, messages: list[Message]) -> None:
        keys = keys_of(self.server.ctl("domain", "dns", DOMAIN).stdout)
        self.assertEqual(verify([m.data for m in messages], keys), [list(keys)] * len(messages))

    def test_a_users_mail_is_converted_before_it_is_signed(self) -> None:
        sent = [FROM + octets for octets in (NESTED, LATE, b"\r\n" + UMLAUTS, b"Subject: " + b"x" * 1500 + b"\r\n\r\n" + LONG)]
        for eight_bit in (True, False):
            self.server_is(eight_bit=eight_bit)
            got = [self.submit(octets) for octets in sent]
            for one, octets in zip(got, sent):
                self.assert_converted(one, octets)
                self.assertNotIn("BODY", one.parameters)
            self.assert_signed(got)

    def test_half_encoded_mail_reads_as_before(self) -> None:
        self.server_is()
        rng = random.Random(1)
        client, sent = self.submission("alice"), [FROM + half_encoded(rng) for _ in range(40)]
        sent += [FROM + b"Subject: =?iso-8859-1?Q?f\xfcr_Mai?=\r\n\r\nx\r\n", FROM + b"Subject: =?shift_jis?Q?%s?=\r\n\r\nx\r\n" % ("a" + "日本語" * 20).encode("sjis")]
        for n, octets in enumerate(sent):
            client.sendmail(self.address("alice"), [f"half{n}@far.test"], octets)
        for n, octets in enumerate(sent):
            got = self.left_for(f"half{n}@far.test").data
            self.assertEqual(as_read(got), as_read(octets), octets)
            self.assertTrue(got.replace("begin 644 Bär".encode(), b"").isascii(), got)

    def test_what_needs_nothing_or_stays_here_or_has_its_authors_signature_is_not_changed(self) -> None:
        self.server_is()
        bodies = [TEXT + b"only ASCII\r\n" * 20000, multipart(b"signed", TEXT + UMLAUTS, b"Content-Type: application/pgp-signature\r\n\r\nx")]
        got = [self.submit(FROM + MIME + body) for body in bodies]
        for one, body in zip(got, bodies):
            self.assertTrue(one.data.endswith(body.partition(b"\r\n\r\n")[2]) and body.partition(b"\r\n\r\n")[0] in one.data)
        self.assert_signed(got)
        self.assertIn("Subject: Grüße\r\n".encode(), self.submit(FROM + NESTED.replace(b" =?utf-8?q?aus_?= K\xc3\xb6ln", b""), "SMTPUTF8").data)
        self.submission("alice").sendmail(self.address("alice"), [self.address("bob")], FROM + b"\r\n" + UMLAUTS + LONG)
        self.assertEqual(self.stored("bob", 1)[0].get_payload(decode=True), UMLAUTS + LONG)

    def test_a_utf8_header_is_converted_and_signed_again_for_a_server_without_smtputf8(self) -> None:
        self.server_is(eight_bit=False)
        sent = [FROM + NESTED, FROM + "Subject: Grüße\r\n".encode() + LATE, FROM + "Cc: anna@köln.test\r\n\r\nHello.\r\n".encode()]
        got = [self.submit(octets, "SMTPUTF8") for octets in sent]
        for one, octets in zip(got[:2], sent):
            self.assert_converted(one, octets)
        self.assertIn(b"\r\nCc: anna@xn--kln-sna.test\r\n", got[2].data)
        self.assert_signed(got)

    def test_an_invalid_message_id_is_replaced_before_the_message_is_signed(self) -> None:
        self.server_is()
        got = [self.submit(FROM + b"Message-ID:" + value + b"\r\n\r\nHello.\r\n") for value in (b"", b" <>", b" <no-domain>", b" bare@example.test")]
        for one in got:
            self.assertRegex(",".join(email.message_from_bytes(one.data).get_all("Message-ID")), r"^<\w+@[\w.]+>$")
        self.assertIn(b"\r\nMessage-ID: <bare@example.test>\r\n", got[-1].data)
        self.assert_signed(got)

    def test_only_a_message_id_that_servers_refuse_is_replaced(self) -> None:
        self.server_is()
        kept = ('<"a b@c"@d>', "<a$1..=/:,@[10.0.0.1]>", "<a@my_pc>")
        for value in ("<a b@c>", "<a@b@c>", "a@b@c", "<a@Jörgs-PC>", *kept):
            got = self.submit(FROM + f"Message-ID: {value}\r\n\r\nHello.\r\n".encode())
            [found] = email.message_from_bytes(got.data).get_all("Message-ID")
            if value in kept:
                self.assertEqual(found, value)
            else:
                self.assertRegex(found, r"^<\w+@[\w.]+>$")

    def test_repeated_fields_and_an_empty_date_are_repaired_unless_they_are_signed(self) -> None:
        self.server_is()
        faults = b"To: a@far.test\r\nDate: \r\nSubject: s\r\nCc:\r\nto:\r\n b@far.test\r\nSubject: s\r\nCc: c@far.test\r\nTo: a@far.test\r\n"
        got = [self.submit(FROM + FROM + faults + body) for body in (b"", b"\r\nTo: body@far.test\r\n")]
        for one in got:
            message = email.message_from_bytes(one.data)
            self.assertEqual([message.get_all(name) for name in ("To", "Cc", "Subject")], [["a@far.test,\r\n b@far.test"], ["c@far.test"], ["s"]])
            self.assertEqual([bool(value) for name in ("From", "Date") for value in message.get_all(name)], [True, True])
        self.assert_signed(got)
        signature = b"DKIM-Signature: v=1; d=outside.test; h=from:to:cc:subject:date\r\n"
        for rest in signature, b"X-Padding: 0123456789\r\n" * 3000 + signature:
            self.assertIn(faults, self.submit(FROM + faults + rest + b"\r\nHello.\r\n").data)

    def test_a_repeated_mime_field_is_removed_if_it_has_the_same_value(self) -> None:
        self.server_is()
        fields = MIME + b"Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n"
        got = self.submit(FROM + fields + fields.replace(b" charset=utf-8", b'charset="UTF-8"') + b"\r\n" + UMLAUTS)
        message = email.message_from_bytes(got.data)
        self.assertEqual([message.get_all(name) for name in ("MIME-Version", "Content-Type", "Content-Transfer-Encoding")],
                         [["1.0"], ["text/plain; charset=utf-8"], ["quoted-printable"]])
        self.assert_signed([got])
        different = b"Content-Type: text/plain\r\nContent-Type: text/html\r\n"
        self.assertIn(different, self.submit(FROM + different + b"\r\nHello.\r\n").data)

    def test_a_from_without_a_domain_gets_the_users_address(self) -> None:
        self.server_is()
        got = []
        for front, value, name in ((b"", "root (Cron Daemon)", "root (Cron Daemon)"), (b"", '"Cron\r\n \\"D\\"" <root>', 'Cron "D" <root>'),
                                   (b"", '"" <>', ""), (b"", "", ""), (b"", "Jörg", "Jörg"), (b"", "=?utf-8?q?J=C3=B6rg?= <root>", "Jörg <root>"),
                                   (b"\xef\xbb\xbfFrom root Sat Jan  9 21:05:07 2027\r\n", "root\r\nFrom: root", "root")):
            got.append(self.submit(front + f"From: {value}\r\n\r\nHello.\r\n".encode()))
            message = email.message_from_bytes(got[-1].data, policy=email.policy.default)
            self.assertEqual([(a.display_name, a.addr_spec) for field in message.get_all("From") for a in field.addresses], [(name, self.address("alice"))])
            self.assertIsNone(message["Sender"])
        self.assert_signed(got)

    def test_a_vacation_reply_is_converted_before_it_is_signed(self) -> None:
        self.server_is()
        away, entity = self.new_user("away"), multipart(b"alternative", TEXT + "Grüße".encode())
        self.server.ctl("sieve", "put", away, "--activate", "--no-wait", stdin=f'require "vacation"; vacation :mime "{entity.decode()}";')
        self.lmtp().sendmail("writer@far.test", [away], f"From: writer@far.test\r\nTo: {away}\r\n\r\nHello.\r\n")
        got = self.left_for("writer@far.test")
        self.assertTrue(got.data.isascii())
        self.assertEqual(as_read(got.data)[1], as_read(entity)[1])
        self.assert_signed([got])

    def test_a_users_mail_to_an_alias_that_forwards_is_converted_before_it_is_signed(self) -> None:
        self.server_is(eight_bit=False)
        self.server.ctl("alias", "add", "--forward", self.address("outward"), "outward@far.test")
        self.submission("alice").sendmail(self.address("alice"), [self.address("outward")], FROM + NESTED)
        self.assert_converted(self.left_for("outward@far.test"), FROM + NESTED)
        self.assert_signed([self.left_for("outward@far.test")])

    def redirected(self, script: str, octets: bytes, *others: str, own: bool = False) -> tuple[str, Message]:
        """A new user with the script, and what leaves for %s. own: that user submits the message, and not Alice."""
        name = f"r{next(NUMBERS)}"
        user = self.new_user(name)
        self.server.ctl("sieve", "put", user, "--activate", "--no-wait", stdin='require ["copy", "editheader"];' + script % f"{name}@far.test")
        sender = user if own else self.address("alice")
        self.submission(sender).sendmail(sender, [user, *others], f"From: {sender}\r\n".encode() + octets)
        return user, self.left_for(f"{name}@far.test")

    def test_a_redirect_of_a_users_mail_is_converted_before_it_is_signed_and_the_copies_are_not(self) -> None:
        self.server_is(eight_bit=False)
        four_headers = 'addheader "X-A" "1"; redirect "%s"; keep;' + "".join(f'addheader "X-A" "{n}"; redirect "also{n}@far.test";' for n in range(3))
        beside, got = self.new_user("beside"), []
        for script, sent, others, own, kept in (('redirect "%s";', NESTED, [], False, 0),
                                                ('redirect :copy "%s";', LATE, [beside], False, 1),
                                                ('redirect :copy "%s";', b"\r\n" + LONG, [], True, 1),
                                                (four_headers, MIME + TEXT + UMLAUTS, [], False, 1)):
            user, left = self.redirected(script, sent, *others, own=own)
            self.assert_converted(left, sent)
            got.append(left)
            for reader in [user] * kept + others:
                client = self.imap(reader, "INBOX")
                eventually(lambda: client.noop() and self.uids(client), "the copy")
                self.assertTrue(self.body_of(client, self.uids(client)[0]).endswith(sent.rpartition(b"8bit\r\n")[2]))
            self.stored(user, kept)
        self.assert_signed(got + [self.left_for(f"also{n}@far.test") for n in range(3)])

    # --- forwards ---

    def forward(self, octets: bytes) -> str:
        name = f"r{next(NUMBERS)}"
        self.server.ctl("alias", "add", "--forward", self.address(name), f"{name}@far.test")
        self.lmtp().sendmail(STRANGER, [self.address(name)], octets)
        return f"{name}@far.test"

    def test_a_server_that_takes_the_message_gets_it_unchanged(self) -> None:
        self.server_is()
        got = self.left_for(self.forward(NESTED))
        self.assertTrue(got.data.endswith(NESTED))
        self.assertEqual(got.parameters["BODY"], "8BITMIME")

    def test_a_server_without_8bitmime_gets_it_converted(self) -> None:
        self.server_is(eight_bit=False)
        for sent in (NESTED, LATE):
            got = self.left_for(self.forward(sent))
            self.assert_converted(got, sent)
            self.assertEqual(got.parameters, {})

    def bounced(self, domain: str, eight_bit: bool) -> Message:
        """The DSN about a refused forward of the domain, which returns an 8-bit header."""
        self.server_is(Rule("RCPT", "550 5.1.1 no such user", match="<gone"), eight_bit=eight_bit)
        name, subject = f"r{next(NUMBERS)}", "Subject: Grüße aus Köln\r\n".encode()
        self.server.ctl("alias", "add", f"{name}@{domain}", "gone@far.test")
        self.lmtp().sendmail(f"{name}@far.test", [f"{name}@{domain}"], subject + MIME + TEXT + UMLAUTS, rcpt_options=["NOTIFY=FAILURE"])
        got = self.left_for(f"{name}@far.test")
        report = email.message_from_bytes(got.data, policy=email.policy.SMTP)
        self.assertEqual((got.sender, outcomes([report])), ("", [(f"{name}@{domain}", "failed", "5.1.1")]))
        self.assertIn(subject, report.get_payload(2).get_payload(decode=True))
        return got

    def test_a_bounce_is_converted_before_it_is_signed(self) -> None:
        got = self.bounced(DOMAIN, eight_bit=False)
        self.assertTrue(got.data.isascii())
        self.assert_signed([got])

    def test_a_bounce_without_a_signature_is_converted_only_for_a_server_without_8bitmime(self) -> None:
        self.server.ctl("domain", "add", "keyless.test", "--no-dkim")
        got = [self.bounced("keyless.test", eight_bit) for eight_bit in (True, False)]
        self.assertEqual([(one.data.isascii(), one.parameters.get("BODY")) for one in got], [(False, "8BITMIME"), (True, None)])

    def test_a_server_that_refuses_long_lines_gets_it_converted(self) -> None:
        for stage, sent in (("dot", MIME + TEXT + LONG), ("dot", LATE), ("body", MIME + TEXT + LONG)):
            self.server_is(Rule(stage, TOO_LONG, nth=1))
            self.assert_converted(self.left_for(self.forward(sent)), sent)

    def test_only_long_lines_are_offered_twice_and_no_more(self) -> None:
        self.server_is(Rule("dot", "550 5.7.1 unwanted"))
        for sent, offers in ((MIME + TEXT + LONG, 2), (MIME + TEXT + UMLAUTS, 1)):
            to = self.forward(sent)
            eventually(lambda: any('"relay.failed"' in line and to in line for line in self.server.logs().splitlines()), "the failure")
            self.assertEqual(len([m for m in self.remote.offered if m.recipients == [to]]), offers)


if __name__ == "__main__":
    case.main()
