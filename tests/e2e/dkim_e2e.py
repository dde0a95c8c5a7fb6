#!/usr/bin/env python3
"""Mail that leaves is verified by dkimpy against the records that `ctl domain dns` printed, and those records by a real DNS."""
# Covers: frontend/sign deploy/admin/zone deploy/admin/verbs/domains

import base64
import itertools
import pathlib
import re
import smtplib
import subprocess
from concurrent.futures import ThreadPoolExecutor

import case
import mail
from dkim_verify import keys_of, verify
from dns_lab import DnsLab
from pillarbox import DOMAIN
from polling import eventually
from queue_case import QueueCase

NUMBERS = itertools.count()
DAY_S = 86400
FROM = b"From: alice@example.test\r\n"
ODD = {
    "no body": FROM,
    "no From": b"Subject: s\r\n\r\ntext\r\n",
    "no header": b"\r\ntext\r\n",
    "only text": b"the disk is full\r\n",
    "text behind the header": FROM + b"the disk is full\r\nTo: nobody\r\n",
    "blank lines only": FROM + b"\r\n\r\n \t\r\n\r\n",
    "white space": FROM + b"SUBJECT:\t a  b \r\n\t c \r\nTo:\r\nCc:\r\n x@remote.test\r\n\r\n\r\n  a \t b \r\n\r\n\r\n",
    "dots": FROM + b"\r\n.\r\n..\r\n. x\r\n",
    "lone line ends": FROM + b"Subject: s\n\none\ntwo\rthree\r\r\n",
    "eight bits": FROM + "Subject: Grüße\r\n\r\nKöln\r\n".encode() + b"\xff\xa0\r\n",
    "repeated fields": FROM + b"Cc: a@remote.test\r\nCc: b@remote.test\r\n" + b"".join(b"To: u%d@remote.test\r\n" % i for i in range(300)) + b"\r\nx\r\n",
    "fields that are removed": b"Return-Path: <x@remote.test>\r\n" + FROM + b"Bcc: a@remote.test,\r\n b@remote.test\r\n\r\nx\r\n",
    "long lines": FROM + b"References:" + b" <id@remote.test>" * 200 + b"\r\n\r\n" + b"x" * 5000 + b"\r\n",
    "staged": FROM + b"\r\n" + b"a line  with spaces \r\n" * 40000,
}


def without_obsolete_spaces(message: bytes) -> bytes:
    """dkimpy cannot read "Name : value", whose relaxed form is that of "Name: value"."""
    header, blank, body = message.partition(b"\r\n\r\n")
    return re.sub(rb"(?m)^([!-9;-~]+)[ \t]+:", rb"\1:", header) + blank + body


def openssl(*argv: str, stdin: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *argv], input=stdin, capture_output=True, check=True, timeout=120).stdout


class SigningCase(QueueCase):
    def zone(self, domain: str, *options: str) -> str:
        return self.server.ctl("domain", "dns", domain, *options).stdout

    def new_domain(self, domain: str, *options: str) -> smtplib.SMTP:
        self.server.ctl("domain", "add", domain, *options)
        return self.sender("user@" + domain)

    def relayed(self, client: smtplib.SMTP, message: bytes) -> bytes:
        to = f"r{next(NUMBERS)}@remote.test"
        client.sendmail(client.user, [to], message)
        return self.remote.wait_messages(1, to)[0].data

    def make_message(self, client: smtplib.SMTP, author: str = "") -> bytes:
        return self.relayed(client, f"From: {author or client.user}\r\nSubject: hello\r\n\r\nHello.\r\n".encode())

    def assert_signed(self, message: bytes, keys: dict[str, str]) -> None:
        """By these keys, and by no others."""
        self.assertTrue(keys)
        self.assertEqual(verify([message], keys), [list(keys)])
        self.assertEqual(message.count(b"DKIM-Signature:"), len(keys))

    def wait_signed(self, client: smtplib.SMTP, keys: dict[str, str]) -> None:
        eventually(lambda: verify([self.make_message(client)], keys) == [list(keys)], "the frontend to see the keys")
        self.assert_signed(self.make_message(client), keys)


class Signatures(SigningCase):
    users = ("alice",)

    def test_both_signatures_hold_until_the_message_is_changed(self):
        keys = keys_of(self.zone(DOMAIN))
        message = self.make_message(self.submission("alice"))
        self.assert_signed(message, keys)
        self.assertEqual(re.findall(rb" a=(\S+);", message), [b"rsa-sha256", b"ed25519-sha256"])
        self.assertLessEqual(max(map(len, message[:message.index(b"Received:")].splitlines())), 78)
        changed = [message + b"more\r\n", message.replace(b"hello", b"hullo"), message.replace(b"\nDate: ", b"\nDate: 1"),
                   b"Subject: another\r\n" + message, b"Reply-To: x@remote.test\r\n" + message]
        self.assertEqual(verify(changed, keys), [[]] * len(changed))

    def test_odd_messages(self):
        keys, client = keys_of(self.zone(DOMAIN)), self.submission("alice")
        results = verify([self.relayed(client, message) for message in ODD.values()], keys)
        self.assertEqual({name: result for name, result in zip(ODD, results) if result != list(keys)}, {})

    def test_chunks_that_end_anywhere(self):
        client = self.submission("alice")
        client.mail(client.user)
        client.rcpt("chunks@remote.test")
        for byte in FROM + b"Subject: a\r\n b\r\n\r\n.x  y\nno line end ":
            client.send(b"BDAT 1\r\n%c" % byte)
            self.assertEqual(client.getreply()[0], 250)
        self.assertEqual(client.docmd("BDAT 0 LAST")[0], 250)
        self.assert_signed(self.remote.wait_messages(1, "chunks@remote.test")[0].data, keys_of(self.zone(DOMAIN)))

    def test_the_corpus(self):
        keys, client = keys_of(self.zone(DOMAIN)), self.submission("alice")
        sent = {name: self.relayed(client, FROM + re.sub(rb"(?im)^From\b[ \t]*:?", b"X-From:", octets)) for name, octets in mail.corpus()}
        self.assertGreater(len(sent), 100)
        results = verify([without_obsolete_spaces(message) for message in sent.values()], keys)
        self.assertEqual({name: result for name, result in zip(sent, results) if result != list(keys)}, {})

    def test_a_domain_signs_only_for_logins_that_have_an_identity_in_it(self):
        self.server.ctl("domain", "add", "bank.test")
        own, bank = keys_of(self.zone(DOMAIN)), keys_of(self.zone("bank.test"))
        stranger, clerk, member = self.sender("stranger"), self.sender("clerk"), self.sender("member")
        self.server.ctl("identity", "add", clerk.user, "boss@bank.test")
        self.server.ctl("alias", "add", "team@bank.test", member.user)
        self.assert_signed(self.make_message(clerk, "Boss@BANK.test"), bank)
        self.assert_signed(self.make_message(member, "team@bank.test"), bank)
        for author in ("boss@bank.test", "boss@sub.bank.test", f"{stranger.user}, boss@bank.test", f"{stranger.user}\r\nFrom: boss@bank.test"):
            with self.subTest(author), self.assertRaisesRegex(smtplib.SMTPDataError, "550"):
                self.make_message(stranger, author)
        for author in ("x@elsewhere.test", f'"boss@bank.test" <{stranger.user}>', "x@elsewhere.test\r\nSender: boss@bank.test"):
            self.assert_signed(self.make_message(stranger, author), own)

    def test_mail_that_is_forwarded_is_not_signed_whoever_it_claims_to_be_from(self):
        self.server.ctl("alias", "add", "out@example.test", "forwarded@remote.test")
        self.smtp().sendmail("alice@example.test", ["out@example.test"], FROM + b"\r\nforged\r\n")
        self.assertNotIn(b"DKIM-Signature", self.remote.wait_messages(1, "forwarded@remote.test")[0].data)

    def test_an_internationalised_domain_signs_as_dns_spells_it(self):
        client = self.new_domain("xn--kln-sna.test")
        self.assert_signed(self.make_message(client, "user@KÖLN.test"), keys_of(self.zone("köln.test")))

    def test_keys_of_other_signers_are_imported(self):
        client = self.new_domain("moved.test", "--no-dkim")
        path = pathlib.Path(self.server.folder, "key")
        rsa, ed = openssl("genrsa", "1024"), openssl("genpkey", "-algorithm", "ed25519")
        seed = openssl("pkey", "-outform", "DER", stdin=ed)[-32:]
        public = openssl("pkey", "-pubout", stdin=rsa)
        pkcs1 = openssl("pkey", "-traditional", stdin=rsa)
        forms = [("mail", pkcs1), ("mail", public + rsa), ("mail", pkcs1.decode().replace("\n", "\r\n  ").encode("utf-16")),
                 ("mail", openssl("pkey", "-outform", "DER", stdin=rsa)), ("2020.ed", ed), ("2020.ed", base64.b64encode(seed))]
        for selector, content in forms:  # a selector takes the same key again, and no other
            path.write_bytes(content)
            self.server.ctl("dkim", "import", "moved.test", selector, str(path))
        self.server.ctl("dkim", "import", "moved.test", "mail", "-", stdin=rsa.decode())
        refused = [(ed, "another key"), (public, "public one"), (rsa[:300], "no complete"), (b"", "no complete"), (rsa + ed, "several"),
                   (openssl("genrsa", "512"), "512 bits"), (openssl("pkey", "-aes128", "-passout", "pass:word", stdin=rsa), "passphrase")]
        for content, reason in refused:
            path.write_bytes(content)
            self.assertIn(reason, self.fails(1, "dkim", "import", "moved.test", "mail", str(path)))
        for selector in ("a; d=bank.test", "mail._domainkey", ""):
            self.assertIn("selector", self.fails(1, "dkim", "import", "moved.test", selector, str(path)))
        self.server.ctl("dkim", "activate", "moved.test", "--force")
        as_before = {"mail._domainkey.moved.test": "v=DKIM1; p=" + "".join(public.decode().splitlines()[1:-1])}
        self.assert_signed(self.make_message(client), keys_of(self.zone("moved.test")) | as_before)

    def test_identities_are_listed_and_go_with_their_user(self):
        def listed(*argv):
            return [(i["kind"], i["address"]) for i in self.ask("identity", "list", *argv) if i["user"] == user]
        user = self.new_user("ida")
        self.server.ctl("domain", "add", "all.test", "--no-dkim")
        for alias, target in (("near@example.test", user), ("@all.test", "near@example.test"), ("not@all.test", "alice@example.test")):
            self.server.ctl("alias", "add", alias, target)
        self.server.ctl("identity", "add", user, "@Büro.test", "a@b.test", "A@B.test", "c@b.test")
        self.server.ctl("identity", "remove", user, "C@b.test")
        self.assertIn("has not been granted permission", self.fails(1, "identity", "remove", user, "a@b.test", "near@example.test"))
        self.assertIn("no such user", self.fails(1, "identity", "add", "near@example.test", "a@b.test"))
        for bad in ("b.test", "a b@b.test", "<a@b.test>", "a\r\n@b.test"):
            self.fails(1, "identity", "add", user, bad)
        grants = [("grant", "@xn--bro-hoa.test"), ("grant", "a@b.test")]
        self.assertEqual(listed(user), [("account", user), ("alias", "near@example.test"), ("catch-all", "@all.test")] + grants)
        with ThreadPoolExecutor(6) as operators:
            list(operators.map(lambda i: self.server.ctl("identity", "add", user, f"u{i}@b.test"), range(6)))
        self.assertCountEqual(listed(), grants + [("grant", f"u{i}@b.test") for i in range(6)])
        self.server.ctl("user", "remove", user)
        self.new_user("ida")
        self.assertEqual(listed(), [])

    def test_a_list_of_identities_follows_chains_and_does_not_ask_for_other_users_aliases(self):
        def reads():
            return int(re.search(r'rpc_requests_total{kind="read"} (\d+)', self.server.get("/metrics")[1])[1])
        if self.server.split:
            self.skipTest("a frontend's metrics do not count the reads")
        user = self.new_user("jo")
        self.server.ctl("domain", "add", "straße.test", "--no-dkim")
        chain = {"c@example.test": "JO+x@Example.test", "@xn--strae-oqa.test": "c@example.test", "a@example.test": "any@straße.test"}
        others = {f"other{i}@example.test": "alice@example.test" for i in range(40)}
        for alias, target in (chain | others).items():
            self.server.ctl("alias", "add", alias, target)
        before = reads()
        self.assertEqual([i["address"] for i in self.ask("identity", "list", user)], [user, *chain])
        self.assertIn(reads() - before, range(1, len(others)))


class LabCase(SigningCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = DnsLab("mail.example.test A 127.0.0.9\nrelay.test TXT \"v=spf1 ip4:127.0.1.0/24 -all\"")
        cls.addClassCleanup(cls.lab.close)
        cls.dns = ("--set", "dns.servers=" + cls.lab.settings()["dns.servers"])
        super().setUpClass()


class Records(LabCase):
    settings = {"relay.enabled": "false"}

    def check(self, domain: str, *options: str) -> tuple[int, set[str]]:
        result = self.server.ctl("domain", "dns", domain, "--check", *self.dns, *options, check=False)
        return result.returncode, {" ".join(line.split()[:2]) for line in result.stdout.splitlines() if not line.startswith(("ok", "skipped"))}

    def values(self, domain: str, purpose: str, *options: str) -> list[str]:
        return [r["value"] for r in self.ask("domain", "dns", domain, *options) if r["purpose"] == purpose and r["value"]]

    def test_what_is_printed_passes_the_check_and_mistakes_do_not(self):
        self.new_user("postmaster")
        zone = self.zone(DOMAIN, "--standard-ports")
        self.assertEqual(self.check(DOMAIN), (1, {"missing MX", "missing SPF", "missing DKIM", "missing DMARC", "optional TLS-RPT"}))
        changes = [("", "", ""), ("a:mail.example.test ~all", "mx -all", ""), ("k=rsa; ", "", ""), ("p=none", "p=reject", ""),
                   ("MX 10 mail", "MX 10 old", "MX"), ("a:mail.example.test", "ip4:127.0.0.8", "SPF"), ('" "', '" ; "', "DKIM"),
                   ("p=none", "p=", "DMARC"), ("v1; rua=mailto:", "v1; rua=", "TLS-RPT"), (" 993 ", " 994 ", "autoconfig")]
        for old, new, wrong in changes:
            self.assertIn(old, zone)
            self.lab.publish(zone.replace(old, new))
            self.assertEqual(self.check(DOMAIN, "--standard-ports"), (1, {"wrong " + wrong}) if wrong else (0, set()), new)
        self.assertEqual({r["status"] for r in self.ask("domain", "dns", DOMAIN, "--check", *self.dns)}, {"ok", "skipped"})
        self.fails(3, "domain", "dns", DOMAIN, "--check")  # the tests' usual resolver refuses
        self.fails(1, "domain", "dns", "unknown.test", "--check")

    def test_records_whose_service_nobody_answers_are_left_out(self):
        user = self.new_domain("bare.test", "--no-dkim").user
        self.assertEqual({r["purpose"]: r["value"] for r in self.ask("domain", "dns", "bare.test") if r["value"]},
                         {"MX": "10 mail.example.test.", "SPF": "v=spf1 a:mail.example.test ~all", "DMARC": "v=DMARC1; p=none"})
        self.server.ctl("alias", "add", "tls-reports@bare.test", user)
        self.assertEqual(self.values("bare.test", "TLS-RPT"), ["v=TLSRPTv1; rua=mailto:tls-reports@bare.test"])
        self.assertEqual(self.values("bare.test", "autoconfig", "--set", "imaps.listen=127.0.0.1:1, [::]:9993"), ["0 1 9993 mail.example.test."])
        self.assertRegex(self.zone("bare.test", "--standard-ports"), r"_sieve\._tcp\.bare\.test\..* SRV 0 1 4190 mail\.example\.test\.")
        self.assertEqual(self.values("bare.test", "MX", "--set", "smtp.listen="), [])
        self.assertEqual(self.values("bare.test", "MX", "--mx", "A.test.", "--mx", "b.test"), ["10 a.test.", "10 b.test."])
        self.assertIn("--config", self.fails(1, "domain", "dns", "bare.test", "--set", "hostname=localhost"))
        self.assertIn("port 25", self.zone("bare.test"))
        self.assertNotIn("port 25", self.zone("bare.test", "--set", "smtp.listen=*:25"))
        self.fails(2, "domain", "dns", "bare.test", "--spf", 'include:a"b.test')

    def test_spf_follows_smarthosts_and_source_addresses(self):
        self.server.ctl("domain", "add", "routed.test", "--no-dkim")
        smarthost, term = ("--set", "relay.smarthost=relay.test"), ("--spf", "include:relay.test")
        self.lab.publish(self.zone("routed.test"))
        self.assertIn("SPF, left out: outgoing mail is relayed through relay.test", self.zone("routed.test", *smarthost))
        self.assertEqual(self.check("routed.test", *smarthost), (3, {"unknown SPF"}))
        self.assertEqual(self.check("routed.test", *smarthost, *term), (1, {"wrong SPF"}))
        self.assertEqual(self.values("routed.test", "SPF", *smarthost, *term), ["v=spf1 include:relay.test ~all"])
        self.lab.publish(self.zone("routed.test", *smarthost, *term))
        self.assertEqual(self.check("routed.test", *smarthost, *term), (0, set()))
        self.server.ctl("route", "add", "a", "--from", "news@routed.test", "--source", "192.0.2.7,10.0.0.7")
        self.server.ctl("route", "add", "b", "--from", "routed.test", "--to", "big.test", "--smarthost", "relay.test")
        self.assertEqual(self.values("routed.test", "SPF"), [])
        self.assertEqual(self.values("routed.test", "SPF", *term), ["v=spf1 ip4:192.0.2.7 a:mail.example.test include:relay.test ~all"])
        self.assertEqual(self.values(DOMAIN, "SPF"), ["v=spf1 a:mail.example.test ~all"])


class Rotation(LabCase):
    settings = {"relay.lifetime": "3 d"}

    def test_new_keys_are_published_before_they_sign_and_old_ones_afterwards(self):
        client = self.new_domain("turn.test")
        old = keys_of(self.zone("turn.test"))
        printed = self.server.ctl("dkim", "rotate", "turn.test").stdout
        new = keys_of(printed)
        self.assertEqual(self.server.ctl("dkim", "rotate", "turn.test").stdout, printed)
        self.lab.publish(printed.splitlines()[1])
        self.assertIn("DNS has no such record", self.fails(1, "dkim", "activate", "turn.test", *self.dns))
        self.assert_signed(self.make_message(client), old)
        self.lab.publish(printed)
        self.server.ctl("dkim", "activate", "turn.test", *self.dns)
        self.wait_signed(client, new)
        self.assertEqual(keys_of(self.zone("turn.test")), old | new)
        keys = self.ask("dkim", "list", "turn.test")
        self.assertEqual([(k["state"], k["publish_until"] - k["sign_until"]) for k in keys], [("retired", (30 + 3 + 2) * DAY_S)] * 2 + [("signing", 0)] * 2)
        for key in keys:
            self.assertIn("--force", self.fails(1, "dkim", "remove", "turn.test", key["selector"]))
            self.server.ctl("dkim", "remove", "turn.test", key["selector"], "--force")
        self.assertEqual({k["domain"] for k in self.ask("dkim", "list")}, {DOMAIN})
        eventually(lambda: b"DKIM" not in self.make_message(client), "unsigned mail")


class Upgrade(SigningCase):
    settings = {"cluster.level_max": "3"}
    users = ("alice",)

    def test_a_domain_from_before_gets_keys_by_a_verb(self):
        added = self.server.ctl("domain", "add", "early.test")
        self.assertEqual(added.stdout, "")
        self.assertIn("without DKIM keys", added.stderr)
        self.assertIn("dkim rotate example.test", self.zone(DOMAIN))
        self.assertIn("older version", self.fails(1, "dkim", "rotate", DOMAIN))
        self.server.kill9()
        del self.server.settings["cluster.level_max"]
        self.server.restart()
        self.assertEqual(self.server.ctl("domain", "add", "at-once.test").stderr, "")
        self.server.ctl("dkim", "rotate", DOMAIN)
        self.server.ctl("dkim", "activate", DOMAIN, "--force")
        client = self.submission("alice")
        eventually(lambda: (client.mail(client.user), client.rcpt("r@remote.test"), client.rset())[1][0] == 250, "the frontend to see it")
        self.wait_signed(client, keys_of(self.zone(DOMAIN)))


if __name__ == "__main__":
    case.main()
