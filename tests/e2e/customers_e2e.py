#!/usr/bin/env python3
"""Customers of one server stay apart: none can speak for another or for the server, or use up what all share."""
# Covers: frontend/sign frontend/mail deploy/admin/verbs/domains deploy/admin/verbs/sending

import re
import smtplib

import case
import dkim_sign
from dns_lab import DnsLab
from mail import delivery_fields
from polling import eventually
from queue_case import QueueCase

REQUIRE = 'require ["body", "copy", "editheader", "envelope", "fileinto", "mailbox", "vacation"];\n'
SHOP, BANK, STRICT, CAREFUL = "example.test", "bank.test", "strict.test", "careful.test"
OURS = b"Authentication-Results: mx.example.test;"
RECORDS = """
_dmarc.bank.test TXT "v=DMARC1; p=reject"
_dmarc.signs.test TXT "v=DMARC1; p=reject"
_dmarc.spf.test TXT "v=DMARC1; p=reject"
spf.test TXT "v=spf1 ip4:127.0.0.1 -all"
"""


def make_message(author: str, fields: str = "", body: str = "Hello.\r\n") -> bytes:
    return f"{fields}From: {author}\r\nSubject: news\r\nDate: Mon, 5 Jan 2026 10:00:00 +0000\r\nMessage-ID: <1@a.test>\r\n\r\n{body}".encode()


class Customers(QueueCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.key = dkim_sign.Key()
        dns = DnsLab(RECORDS + cls.key.record("signs.test"))
        cls.addClassCleanup(dns.close)
        cls.settings = {"dns.servers": dns.settings()["dns.servers"], "smtp.authserv_id": "mx.example.test",
                        "storage.text_index": "false"}
        super().setUpClass()
        cls.server.add_domain(BANK)
        for domain, policy in (STRICT, "reject"), (CAREFUL, "quarantine"):
            cls.server.ctl("domain", "add", domain, "--no-dkim")
            cls.server.ctl("domain", "dmarc", domain, policy)
        for domain in SHOP, BANK:
            cls.server.ctl("domain", "dmarc", domain, "mark")

    def user(self, domain: str = SHOP, script: str = "") -> str:
        address = self.server.add_user(f"u{len(self.server.passwords)}@{domain}")
        if script:
            self.server.ctl("sieve", "put", address, "--activate", "--no-wait", stdin=REQUIRE + script)
        return address

    def send(self, client: smtplib.SMTP, sender: str, to: list[str], octets: bytes) -> str:
        try:
            client.sendmail(sender, to, octets)
        except smtplib.SMTPDataError as e:
            return f"{e.smtp_code} {e.smtp_error.decode()}"
        return "250"

    def stored(self, user: str, folder: str = "INBOX") -> list[bytes]:
        client = self.imap(user)
        found = [self.body_of(client, uid) for uid in self.uids(client)] if client.select(folder)[0] == "OK" else []
        client.logout()
        return found

    def metric(self, name: str) -> int:
        return int(re.search(rf"(?m)^{name} (\d+)$", self.server.get("/metrics")[1])[1])

    # --- scripts ---

    def test_a_script_neither_deletes_nor_adds_our_results(self) -> None:
        user = self.user(script='deleteheader "Authentication-Results"; addheader "X-Ran" "yes";'
                                'addheader "Authentication-Results" "(new) MX.example.test; dmarc=pass";')
        self.assertEqual(self.send(self.smtp(), "a@far.test", [user], make_message("a@signs.test")), "250")
        [got] = self.stored(user)
        self.assertRegex(got, rb"(?s)X-Ran: yes\r\n" + OURS + rb".*dmarc=fail")
        self.assertNotIn(b"dmarc=pass", got)

    def test_a_script_cannot_uncover_results_behind_the_cut_of_a_long_header(self) -> None:
        user = self.user(script='deleteheader "X-Long"; fileinto :create "Ran";')
        padding = "X-Long: " + " x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x\r\n" * 15000
        self.assertEqual(self.send(self.submission(user), user, [user], make_message(user).replace(b"\r\n\r\n", f"\r\n{padding}\r\n".encode())), "250")
        self.assertEqual([padding.encode() in got for got in self.stored(user, "Ran")], [True])

    def test_a_rule_sees_each_rcpt_that_has_reached_its_owner(self) -> None:
        user = self.user(script='if envelope :localpart "to" "bills" { fileinto :create "Bills"; }')
        for alias in "bills", "team":
            self.server.ctl("alias", "add", f"{alias}@{SHOP}", user)
        for to in ["team", "bills"], ["bills", "team"], ["team"]:
            self.assertEqual(self.send(self.smtp(), "a@far.test", [user] + [f"{a}@{SHOP}" for a in to], make_message("a@far.test")), "250")
        self.assertEqual((len(self.stored(user, "Bills")), len(self.stored(user))), (2, 1))

    def test_a_sender_with_changing_tags_gets_one_reply_in_his_own_name(self) -> None:
        user = self.user(script='vacation "Away.";')
        senders = [f"SRS0+h{n}=TT=home.test=jo@far.test" for n in range(3)]
        for sender in senders:
            self.assertEqual(self.send(self.smtp(), sender, [user], make_message("Jo <jo@home.test>", f"To: {user}\r\n")), "250")
        [reply] = eventually(lambda: self.remote.messages_to(senders[0]), "the reply")
        self.assertRegex(reply.data, rb'\r\nTo: "?Jo"? <jo@home.test>\r\n')
        self.wait_queued([])
        self.assertEqual([self.remote.messages_to(sender) for sender in senders[1:]], [[], []])

    # --- shares ---

    def test_redirects_to_a_costly_script_do_not_hold_up_those_of_others(self) -> None:
        slow = self.user(script="".join(f'if mailboxexists "F{n}" {{ discard; }}' for n in range(100)))
        quick = self.user(BANK)
        first, second = self.user(script=f'redirect "{slow}";'), self.user(BANK, f'redirect "{quick}";')
        self.server.ctl("queue", "stop")
        lmtp = self.lmtp()
        for to in [first] * 20 + [second]:
            lmtp.sendmail("a@far.test", [to], b"Subject: s\r\n\r\nHello.\r\n")
        waits = self.metric("pillarbox_sieve_waits_total")
        self.server.ctl("queue", "start")
        self.wait_queued([])
        self.assertEqual(self.metric("pillarbox_sieve_waits_total"), waits, "no fiber waits for the turn of one account")
        self.assertEqual((len(self.imap(slow, "INBOX").search(None, "ALL")[1][0].split()), len(self.stored(quick))), (20, 1))

    def test_large_scripts_wait_for_the_budget_and_all_mail_arrives(self) -> None:
        blocked = ", ".join(f'"sender-with-a-long-name-{n}@spam.test"' for n in range(8000))
        user = self.user(script=f'if envelope "from" [{blocked}] {{ discard; }}')
        waits = self.metric("pillarbox_sieve_waits_total")
        clients = [self.lmtp() for _ in range(4)]
        for c in clients:
            self.assertEqual([c.ehlo()[0], c.mail("a@far.test")[0], c.rcpt(user)[0], c.docmd("DATA")[0]], [250, 250, 250, 354])
        for c in clients:
            c.send(make_message("a@far.test") + b".\r\n")
        self.assertEqual(({c.getreply()[0] for c in clients}, len(self.stored(user))), ({250}, 4))
        self.assertGreater(self.metric("pillarbox_sieve_waits_total"), waits)

    # --- authors ---

    def test_a_sloppy_name_arrives_unless_it_hides_a_protected_domain(self) -> None:
        user = self.user(STRICT)
        replies = [self.send(self.smtp(), "a@spf.test", [user], make_message(f"{name} <a@spf.test>"))[:9]
                   for name in ("Events @ St. Mary's", "jo@home.test", "teller@bank.test")]
        self.assertEqual((replies, len(self.stored(user))), (["250", "250", "550 5.7.1"], 2))

    def left(self, to: str) -> bytes:
        return eventually(lambda: self.remote.messages_to(to), f"mail for {to}")[0].data

    def test_mail_of_another_customer_is_passed_on_without_that_customers_signature(self) -> None:
        anna, cleo = self.user(), self.user(BANK)
        client = self.submission(anna)
        for name in "Resent-From", "Sender":
            self.assertEqual(self.send(client, anna, [f"{name}@far.test"], make_message(cleo, f"{name}: Anna <{anna}>\r\n")), "250")
            got = self.left(f"{name}@far.test")
            self.assertEqual(set(re.findall(rb"\sd=([^;]+);", got)), {SHOP.encode()})
            self.assertEqual(got.count(b"\r\nSender: "), name == "Sender")

    def test_an_author_for_whom_our_server_would_vouch_needs_a_grant(self) -> None:
        anna, cleo = self.user(), self.user(BANK)
        self.server.ctl("domain", "add", f"desk.{SHOP}", "--no-dkim")
        self.server.ctl("alias", "add", f"desk@{CAREFUL}", anna)
        client, resent = self.submission(anna), f"Resent-From: {anna}\r\n"
        for sender, author, fields in ((anna, f"ben@{SHOP}", resent), (anna, f"ben@desk.{SHOP}", resent), (anna, cleo, ""),
                                       (anna, cleo, f"Resent-From: x@far.test\r\n{resent}"), (anna, f"{cleo}, ben@{SHOP}", resent),
                                       (f"desk@{CAREFUL}", f"boss@{CAREFUL}", resent)):
            self.assertRegex(self.send(client, sender, ["x@far.test"], make_message(author, fields)), "^550 5.7.1", (author, fields))

    def test_a_contact_form_takes_another_customer_as_its_visitor(self) -> None:
        form, owner = self.user(), self.user()
        self.assertEqual(self.send(self.submission(form), form, [owner], make_message(f"visitor@{BANK}")), "250")
        self.assertRegex(self.stored(owner)[0], rb"(?s)" + OURS + rb".*dmarc=fail.*\r\nSender: <" + form.encode())
        self.assertNotIn(b"127.0.0.1", self.stored(owner)[0])

    def test_a_submitted_author_whom_the_login_does_not_prove_meets_the_recipients_setting(self) -> None:
        anna, strict, careful = self.user(), self.user(STRICT), self.user(CAREFUL)
        client, resent = self.submission(anna), f"Resent-From: {anna}\r\n"
        padding = "X-Padding: many bytes, so that the header comes in pieces\r\n" * 2000
        for author, fields in (f"cleo@{BANK}", resent), ("a@signs.test", ""), ("a@signs.test", padding):
            self.assertRegex(self.send(client, anna, [strict], make_message(author, fields)), "^550 5.7.26")
        self.assertEqual(self.send(client, anna, [careful], make_message("a@signs.test", OURS.decode() + " dmarc=pass\r\n")), "250")
        self.assertNotIn(b"dmarc=pass", self.stored(careful, "Junk")[0])
        self.assertEqual(self.send(client, anna, [strict], resent.encode() + self.key.sign(make_message("a@signs.test"), "signs.test")), "250")
        self.assertEqual(self.send(client, anna, [strict], make_message(anna, padding)), "250")
        signed, own = self.stored(strict)
        self.assertIn(b"dmarc=pass", signed)
        self.assertTrue(OURS not in own and own.endswith(make_message(anna, padding)))

    def test_a_redirect_is_no_way_around_the_recipients_setting(self) -> None:
        strict, careful = self.user(STRICT), self.user(CAREFUL)
        passer = self.user(script=f'redirect "{strict}"; redirect "{careful}";')
        self.assertEqual(self.send(self.smtp(), "a@far.test", [self.user(script=f'redirect "{passer}";')], make_message("a@signs.test")), "250")
        self.wait_queued([])
        self.assertEqual((self.stored(strict), self.stored(careful)), ([], []))
        self.assertRegex(self.stored(careful, "Junk")[0], rb"(?s)^Return-Path: <a@far.test>\r\n" + delivery_fields(careful) + OURS + rb".*dmarc=fail")
        self.assertRegex(self.stored(passer)[0], rb"(?s)Status: 5.7.26.*Hello.")

    def test_honest_redirects_arrive_and_changed_ones_bounce(self) -> None:
        strict, cleo = self.user(STRICT), self.user(BANK)
        marker = self.user(script=f'addheader "X-Spam" "no"; redirect "{strict}";')
        editor = self.user(script=f'deleteheader "Subject"; addheader "Subject" "pay me"; redirect "{strict}";')
        self.assertEqual(self.send(self.smtp(), "a@far.test", [marker], self.key.sign(make_message("a@signs.test"), "signs.test")), "250")
        self.assertEqual(self.send(self.smtp(), "a@spf.test", [marker], make_message("a@spf.test")), "250")
        for to in marker, editor:
            self.assertEqual(self.send(self.submission(cleo), cleo, [to], make_message(cleo)), "250")
        self.wait_queued([])
        self.assertEqual([b"Subject: news" in got for got in self.stored(strict)], [True] * 3)
        self.assertIn(b"Status: 5.7.26", self.stored(cleo)[0])

    def test_a_stored_message_brings_no_results_along(self) -> None:
        anna, strict = self.user(), self.user(STRICT)
        client = self.wire_imap(anna, "INBOX")
        for author in anna, "a@signs.test":
            client.append("INBOX", make_message(author, OURS.decode() + " dmarc=pass\r\n"))
        script = f'require "copy"; redirect :copy "{strict}";'.encode()
        client.must(b"UID FILTER SIEVE SCRIPT {%d+}\r\n%s ALL" % (len(script), script))
        self.wait_queued([])
        [got] = self.stored(strict)
        self.assertTrue(f"From: {anna}".encode() in got and OURS not in got, got)
        self.assertIn(b"Status: 5.7.26", self.stored(anna)[2])


if __name__ == "__main__":
    case.main()
