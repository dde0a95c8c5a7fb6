#!/usr/bin/env python3
"""Mail from outside that is forwarded gets an ARC set, which dkimpy verifies against the records that `ctl domain dns` printed."""
# Covers: frontend/sign frontend/mail/queued frontend/verify/**

import email
import itertools
import random
import re
import tempfile

import case
import dkim_sign
from dkim_verify import chains, keys_of, verify
from dns_lab import DnsLab
from milter import Milter, packet
from pillarbox import DOMAIN
from polling import eventually
from sending import SendingCase, chunked, make_message

STRANGER = "stranger@outside.test"
MESSAGE = make_message(STRANGER, "To: someone@example.test\r\n")
NUMBERS = itertools.count()
NEW_ID = r"^<\w+@[\w.]+>$"


def message_ids(message: bytes) -> str:
    return ",".join(email.message_from_bytes(message).get_all("Message-ID", []))


def seals(message: bytes) -> list[str]:
    """Instance, status and domain of each, from the top."""
    fields = re.findall(r"(?m)^ARC-Seal:(.*(?:\n[ \t].*)*)", message.decode("latin-1"))
    return [" ".join(re.findall(rf"\s{tag}=([^;]*);", field)[0] for tag in ("i", "cv", "d")) for field in fields]


class Seals(SendingCase):
    users = ()

    @classmethod
    def setUpClass(cls) -> None:
        cls.key = dkim_sign.Key()
        foreign = "\n".join(cls.key.record(domain) for domain in ("outside.test", "lists.test"))
        cls.dns = DnsLab(foreign)
        cls.addClassCleanup(cls.dns.close)
        folder = tempfile.TemporaryDirectory(prefix="pb-milter-")
        cls.addClassCleanup(folder.cleanup)
        cls.milter = Milter(f"{folder.name}/milter")
        cls.addClassCleanup(cls.milter.close)
        cls.settings = {**cls.dns.settings(), "milter.servers": f"unix:{folder.name}/milter"}
        super().setUpClass()
        cls.server.ctl("domain", "add", "köln.test")
        cls.server.ctl("domain", "add", "keyless.test", "--no-dkim")
        zones = "\n".join(cls.server.ctl("domain", "dns", domain).stdout for domain in (DOMAIN, "köln.test"))
        cls.keys = keys_of(foreign + "\n" + zones)
        cls.dns.publish("\n".join(line for line in zones.splitlines() if re.match(r"\S+\._domainkey\.", line)))

    def forwarded(self, octets: bytes, *domains: str, client=None) -> list[bytes]:
        """By one transaction, through a new alias in each domain."""
        names = [f"a{next(NUMBERS)}" for _ in domains]
        for name, domain in zip(names, domains):
            self.server.ctl("alias", "add", f"{name}@{domain}", f"{name}@far.test")
        (client or self.smtp()).sendmail(STRANGER, [f"{name}@{domain}" for name, domain in zip(names, domains)], octets)
        return [self.left_for(f"{name}@far.test").data for name in names]

    def test_each_domain_that_forwards_seals_with_its_own_key_what_was_found(self) -> None:
        got = self.forwarded(self.key.sign(MESSAGE, "outside.test"), DOMAIN, DOMAIN, "keyless.test", "xn--kln-sna.test")
        self.assertEqual([seals(m) for m in got], [["1 none example.test"]] * 2 + [[], ["1 none xn--kln-sna.test"]])
        self.assertEqual(chains(got, self.keys), ["pass", "pass", "none", "pass"])
        self.assertRegex(got[0], rb"(?s)ARC-Authentication-Results: i=1; ([^:]*dkim=pass header.d=outside.test[^:]*)Authentication-Results: \1")
        self.assertEqual(verify(got[:1], self.keys), [["k1._domainkey.outside.test"]])
        changed = [got[0] + b"P.S.\r\n", got[0].replace(b"a letter", b"a bill"), got[0].replace(b"dkim=pass", b"dkim=fail", 1),
                   got[0].replace(b"s=k1;", b"s=k2;")]
        self.assertEqual(chains(changed, self.keys), ["fail"] * 4)
        self.assertRegex(self.server.get("/metrics")[1], r"\npillarbox_arc_seals_total [1-9]")

    def test_a_forward_gets_a_missing_message_id_within_its_chain_unless_that_breaks_a_signature(self) -> None:
        covers, spares = (f"DKIM-Signature: v=1; d=outside.test; h=from:{name}\r\n".encode() for name in ("message-id", "subject"))
        empty = b"Message-ID: <>\r\n"
        for client, chain in (self.smtp(), "pass"), (self.lmtp(), "none"):
            for fields, wanted in (b"", NEW_ID), (empty, NEW_ID), (spares, NEW_ID), (covers, "^$"), (covers + empty, "^<>$"):
                got, = self.forwarded(fields + MESSAGE, DOMAIN, client=client)
                self.assertRegex(message_ids(got), wanted)
                self.assertEqual(chains([got], self.keys), [chain])

    def test_the_chain_of_a_forward_or_redirect_covers_a_new_message_id_that_the_kept_copy_lacks(self) -> None:
        forwarder, redirector = self.new_user("forwarder"), self.new_user("redirector")
        self.server.ctl("alias", "add", "--forward", forwarder, forwarder, "forwarder@far.test")
        self.server.ctl("sieve", "put", redirector, "--activate", "--no-wait", stdin='redirect "redirector@far.test"; keep;')
        for user in forwarder, redirector:
            self.smtp().sendmail(STRANGER, [user], MESSAGE)
            got = self.left_for(user.replace(DOMAIN, "far.test")).data
            self.assertRegex(message_ids(got), NEW_ID)
            self.assertEqual(chains([got], self.keys), ["pass"])
            self.assertIsNone(self.stored(user, 1)[0]["Message-ID"])

    def keeper(self, redirects: bool = False) -> str:
        """A new user who keeps each message, and passes it on to the same name at far.test."""
        user = self.new_user(f"keeper{next(NUMBERS)}")
        target = user.replace(DOMAIN, "far.test")
        if redirects:
            self.server.ctl("sieve", "put", user, "--activate", "--no-wait", stdin=f'redirect "{target}"; keep;')
        else:
            self.server.ctl("alias", "add", "--forward", user, user, target)
        return user

    def test_the_chain_covers_a_repaired_message_id_while_the_kept_copy_stays_as_it_came(self) -> None:
        empty = b"Message-ID: <>\r\n" + MESSAGE
        for redirects, (octets, wanted) in itertools.product((False, True), (
                (empty + b"A long text.\r\n" * 12_000, NEW_ID), (b"Message-Id: bare@outside.test\r\n" + MESSAGE, "^<bare@outside.test>$"),
                (b"Message-ID: <a@b>\r\n" + empty, "^<a@b>$"), (b"DKIM-Signature: v=1; d=outside.test; h=from:message-id\r\n" + empty, "^<>$"))):
            user = self.keeper(redirects)
            self.smtp().sendmail(STRANGER, [user], octets)
            got = self.left_for(user.replace(DOMAIN, "far.test")).data
            self.assertRegex(message_ids(got), wanted)
            self.assertEqual(chains([got], self.keys), ["pass"])
            self.assertTrue(got.endswith(octets[octets.index(MESSAGE):]))
            self.assertTrue(self.body_of(self.imap(user, "INBOX"), 1).endswith(octets))

    def remote_lacks(self, *extensions: str) -> None:
        self.addCleanup(self.remote.hang_up)
        for extension in extensions:
            self.remote.extensions.remove(extension)
            self.addCleanup(self.remote.extensions.append, extension)
        self.remote.hang_up()

    def test_an_8_bit_body_is_converted_with_a_new_chain_also_after_other_repairs(self) -> None:
        self.remote_lacks("8BITMIME", "SMTPUTF8")
        forged = f"DKIM-Signature: v=1; d={DOMAIN}; h=from\r\n"  # It must not make the relay sign with that domain's key.
        for fields, text in ("", "Köln\r\n"), (f"{forged}Message-ID: <>\r\nX-Note: ä\r\n", "Grüße aus Köln\r\n" * 12_000):
            user = self.keeper()
            self.smtp().sendmail(STRANGER, [user], fields.encode() + MESSAGE + text.encode(), ["SMTPUTF8"])
            got = self.left_for(user.replace(DOMAIN, "far.test")).data
            self.assertTrue(got.isascii())
            self.assertTrue(email.message_from_bytes(got).get_payload(decode=True) == b"Hello.\r\n" + text.encode())
            self.assertEqual((seals(got), chains([got], self.keys)), (["1 none example.test"], ["pass"]))
            self.assertEqual(got.count(b"\nDKIM-Signature:"), fields.count(forged))
            self.assertRegex(message_ids(got), NEW_ID)

    def test_a_utf8_header_is_converted_with_a_new_chain_for_a_server_without_smtputf8_unless_that_breaks_a_signature(self) -> None:
        self.remote_lacks("SMTPUTF8")
        greeting = MESSAGE.replace(b"a letter", "Grüße".encode()) + "Köln\r\n".encode()

        def forward(name: str, octets: bytes) -> str:
            self.server.ctl("alias", "add", f"{name}@{DOMAIN}", f"{name}@far.test")
            self.smtp().sendmail(STRANGER, [f"{name}@{DOMAIN}"], octets, ["SMTPUTF8"])
            return f"{name}@far.test"
        got = self.left_for(forward("unsigned", greeting)).data
        self.assertTrue(got.endswith("Subject: =?utf-8?b?R3LDvMOfZQ==?=\r\n\r\nHello.\r\nKöln\r\n".encode()))
        self.assertEqual((seals(got), chains([got], self.keys)), (["1 none example.test"], ["pass"]))
        self.assertRegex(message_ids(got), NEW_ID)
        note = "X-Note: ä\r\n".encode()
        got = self.left_for(forward("beside", note + self.key.seal(self.key.sign(MESSAGE, "outside.test"), "lists.test", "dmarc=pass"))).data
        self.assertTrue(got.isascii())
        self.assertEqual((seals(got), chains([got], self.keys)), (["2 pass example.test", "1 none lists.test"], ["pass"]))
        self.assertEqual(verify([got], self.keys), [["k1._domainkey.outside.test"]])
        for to in forward("signed", self.key.sign(greeting, "outside.test")), forward("local", "Cc: jörg@far.test\r\n".encode() + MESSAGE):
            eventually(lambda: re.search(rf'"relay.failed".*{to}.*"5.6.7"', self.server.logs()), "the failure")
            self.assertEqual(self.remote.messages_to(to), [])

    def test_binary_mail_is_verified_as_it_came_and_sealed_as_it_leaves(self) -> None:
        binary = bytes(range(256)).replace(b"\n", b"\r\n") + b"\r\n"  # dkimpy would sign a lone LF as CRLF
        for encoding, body, holds in (("binary", binary, []), ("8bit", b"\xe4\r\n", ["k1._domainkey.outside.test"])):
            self.server.ctl("alias", "add", f"{encoding}@{DOMAIN}", f"{encoding}@far.test")
            octets = self.key.sign(make_message(STRANGER, f"Content-Transfer-Encoding: {encoding}\r\n", "") + body, "outside.test")
            self.assertRegex(chunked(self.smtp(), STRANGER, f"{encoding}@{DOMAIN}", octets, ["BODY=BINARYMIME"]), "^250")
            got = self.left_for(f"{encoding}@far.test").data
            self.assertRegex(got, rb"ARC-Authentication-Results: i=1; [^:]*dkim=pass header.d=outside.test")
            self.assertEqual((chains([got], self.keys), verify([got], self.keys)), (["pass"], [holds]))

    def test_a_chain_goes_on_also_over_a_set_of_ours(self) -> None:
        second, = self.forwarded(self.key.seal(MESSAGE, "lists.test", "dmarc=pass"), DOMAIN)
        third, = self.forwarded(second, "xn--kln-sna.test")
        self.assertEqual(seals(third), ["3 pass xn--kln-sna.test", "2 pass example.test", "1 none lists.test"])
        self.assertEqual(chains([second, third], self.keys), ["pass", "pass"])

    def test_a_broken_chain_gets_one_last_seal_which_covers_only_its_own_set(self) -> None:
        broken = self.key.seal(MESSAGE, "lists.test", "dmarc=pass") + b"P.S.\r\n"
        ended, = self.forwarded(broken, DOMAIN)
        self.assertEqual(seals(ended), ["2 fail example.test", "1 none lists.test"])
        self.assertEqual(chains([ended.replace(broken, MESSAGE + b"P.S.\r\n")], self.keys), ["ended"])
        self.assertEqual(seals(self.forwarded(ended, DOMAIN)[0]), seals(ended))

    def test_a_chain_whose_keys_dns_does_not_give_is_left_for_the_next_server_to_check(self) -> None:
        got, = self.forwarded(self.key.seal(MESSAGE, "bogus.test", "dmarc=pass"), DOMAIN)
        self.assertEqual(seals(got), ["1 none bogus.test"])

    def test_the_seal_covers_the_message_as_a_filter_has_left_it(self) -> None:
        changes = packet("m", 1, "Subject", "changed") + packet("h", "Cc", "c@far.test") + packet("b", b"Other text.\r\n") + packet("a")
        self.milter.script(lambda step, _: changes if step == "E" else None)
        self.addCleanup(self.milter.script)
        got, = self.forwarded(self.key.seal(MESSAGE, "lists.test", "dmarc=pass"), DOMAIN)
        self.assertRegex(got, rb"(?s)\r\nSubject: changed\r\n.*Cc: c@far.test\r\n\r\nOther text.\r\n\Z")
        self.assertEqual((seals(got), chains([got], self.keys)), (["2 pass example.test", "1 none lists.test"], ["pass"]))

    def test_a_full_chain_and_mail_that_was_not_verified_get_no_seal(self) -> None:
        full = b"ARC-Seal: i=50; cv=pass; d=lists.test;\r\n" + MESSAGE
        self.assertEqual(seals(self.forwarded(full, DOMAIN)[0]), ["50 pass lists.test"])
        self.assertEqual(seals(self.forwarded(MESSAGE, DOMAIN, client=self.lmtp())[0]), [])

    def test_random_messages_are_sealed_as_they_leave(self) -> None:
        rng, client = random.Random(1), self.smtp()
        words = (b" ", b"  ", b"\t", b"some plain words", b".", b"\xc3\xa4", b"\r\n x")
        self.server.ctl("alias", "add", "random@" + DOMAIN, "random@far.test")
        for size in [0, 1, 50000] + [60] * 30:
            fields = [rng.choice((b"To:", b"SUBJECT:", b"X-Note:")) + b"".join(rng.choices(words, k=9)) + b"\r\n" for _ in range(rng.randrange(9))]
            body = b"".join(rng.choices(words + (b"\r\n",) * 2, k=size))
            client.sendmail(STRANGER, ["random@" + DOMAIN], b"From: a@outside.test\r\n" + b"".join(fields) + b"\r\n" + body)
        self.assertEqual(chains([m.data for m in self.remote.wait_messages(33, to="random@far.test")], self.keys), ["pass"] * 33)

    def test_forwards_whose_seals_find_no_room_are_sealed_by_the_relay(self) -> None:
        many = b"".join(b"DKIM-Signature: d=%s.test; s=%s\r\n" % (b"d" * 60 + b".ddd" * 40, b"s" * 60) for _ in range(8))
        got = self.forwarded(many + MESSAGE, *[DOMAIN] * 26)
        self.assertEqual(set(chains(got, self.keys)), {"pass"})
        self.assertEqual(len({re.findall(rb"(?s)ARC-Authentication-Results:.*?\r\n(?=\S)", m)[0] for m in got}), 1)


if __name__ == "__main__":
    case.main()
