#!/usr/bin/env python3
"""Mail from other servers is verified against real DNS, and each domain's policy says what becomes of mail that fails."""
# Covers: frontend/verify/** frontend/dns

import json
import os
import re
import smtplib
import subprocess
import tempfile

import case
import dkim_sign
import pillarbox
from dns_lab import DnsLab
from mail import DELIVERY_FIELDS
from polling import eventually

OURS = b"Authentication-Results: mx.example.test;"
ALLOWED, STRANGER, FILTER = "127.0.0.2", "127.0.0.3", "127.0.0.4"
MARKED, QUARANTINED, REJECTING = pillarbox.DOMAIN, "quarantine.test", "reject.test"
RECORDS = f"""
bank.test TXT "v=spf1 ip4:{ALLOWED} -all"
_dmarc.bank.test TXT "v=DMARC1; p=reject"
_dmarc.shop.test TXT "v=DMARC1; p=quarantine"
_dmarc.club.test TXT "v=DMARC1; p=none"
club.test TXT "v=spf1 include:bogus.test -all"
shop.test TXT "v=spf1 include:bogus.test -all"
_dmarc.bogus.test TXT "v=DMARC1; p=reject"
other.test TXT "v=spf1 ip4:{STRANGER} -all"
"""


def make_message(author="teller@bank.test", head="", body=b"Hello.\r\n"):
    return f"{head}From: {author}\r\nTo: someone@example.test\r\nSubject: news\r\nMessage-ID: <1@bank.test>\r\n\r\n".encode() + body


def results(octets):
    """Of our field, which must stand right below Return-Path and the delivery fields: {"spf": "pass smtp.mailfrom=bank.test", ...}."""
    field = re.match(rb"Return-Path: .*\r\n" + DELIVERY_FIELDS + OURS + rb"((?:\r\n\t.*)+)\r\nReceived: ", octets)[1].decode()
    return dict(line.strip().rstrip(";").split("=", 1) for line in field.strip().splitlines())


class Incoming(case.ServerCase):
    users = ()
    more = {}
    made = 0

    @classmethod
    def setUpClass(cls):
        cls.key = dkim_sign.Key()
        cls.dns = DnsLab("\n".join([RECORDS] + [cls.key.record(d) for d in ("bank.test", "other.test", "lists.test")]))
        cls.addClassCleanup(cls.dns.close)
        cls.settings = {**cls.dns.settings(), "smtp.authserv_id": "mx.example.test", "smtp.filter_networks": FILTER,
                        "smtp.trusted_sealers": "bogus.test, lists.test", **cls.more}
        super().setUpClass()
        cls.server.ctl("domain", "dmarc", MARKED, "mark")

    def user(self, domain=MARKED):
        Incoming.made += 1
        return self.new_user(f"u{Incoming.made}@{domain}")

    def send(self, octets, *to, source=STRANGER, sender="someone@nowhere.test"):
        """The reply to the end of the data."""
        with smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], "client.nowhere.test", source_address=(source, 0)) as c:
            try:
                c.sendmail(sender, to, octets)
            except smtplib.SMTPDataError as e:
                return f"{e.smtp_code} {e.smtp_error.decode()}"
        return "250"

    def mails(self, user, folder):
        c = self.imap(user, folder)
        return [self.body_of(c, uid) for uid in self.uids(c)]

    def where(self, user):
        return [folder for folder in ("INBOX", "Junk") for _ in self.mails(user, folder)]

    def metric(self, series):
        return int(re.search(rf"(?m)^{re.escape(series)} (\d+)$", self.server.get("/metrics")[1])[1])


class Results(Incoming):
    def arrives(self, octets, **how):
        user = self.user()
        self.assertEqual(self.send(octets, user, **how), "250")
        got, = self.mails(user, "INBOX")
        return got

    def test_signed_mail_from_an_allowed_host_passes_all(self):
        octets = self.key.sign(make_message(), "bank.test")
        got = self.arrives(octets, source=ALLOWED, sender="teller@bank.test")
        found = results(got)
        self.assertEqual(found["spf"], "pass smtp.mailfrom=bank.test")
        self.assertRegex(found["dkim"], r'^pass header.d=bank.test header.s=k1 header.b="?[\w+/]{8}"?$')
        self.assertEqual(found["dmarc"], "pass header.from=bank.test")
        self.assertEqual(found["arc"], f"none smtp.remote-ip={ALLOWED}")
        self.assertTrue(got.endswith(octets))

    def test_the_setting_mark_only_records_a_forgery(self):
        before = self.metric('pillarbox_smtp_dmarc_total{result="fail"}')
        found = results(self.arrives(make_message(), sender="teller@bank.test"))
        self.assertRegex(found["spf"], "^fail ")
        self.assertRegex(found["dmarc"], "^fail .*header.from=bank.test policy.dmarc=reject$")
        self.assertEqual(self.metric('pillarbox_smtp_dmarc_total{result="fail"}'), before + 1)

    def test_what_passes_for_another_domain_does_not_count(self):
        found = results(self.arrives(self.key.sign(make_message(), "other.test"), sender="x@other.test"))
        self.assertEqual([found[m].split()[0] for m in ("spf", "dkim", "dmarc")], ["pass", "pass", "fail"])

    def test_a_signature_holds_through_a_forwarder_but_not_through_a_change(self):
        octets = self.key.sign(make_message(body=b"One of many lines.\r\n" * 20000), "bank.test")
        got = self.arrives(octets)
        self.assertRegex(results(got)["dmarc"], "^pass ")
        self.assertTrue(got.endswith(octets))
        self.assertRegex(results(self.arrives(octets + b"Pay here.\r\n"))["dkim"], "^fail ")

    def test_the_policy_of_a_subdomain_is_found_above_it(self):
        self.assertRegex(results(self.arrives(make_message("a@x.y.bank.test")))["dmarc"], "^fail .*policy.dmarc=reject$")

    def test_a_bounce_is_checked_by_the_name_of_its_client(self):
        self.assertEqual(results(self.arrives(make_message(), sender=""))["spf"], "none smtp.helo=client.nowhere.test")

    def test_forged_results_go_and_those_of_others_stay(self):
        head = ("Authentication-Results: (ours) MX.example.test; dmarc=pass\r\nAuthentication-Results: far.test; spf=pass\r\n"
                "a line that is no field\r\nAuthentication-Results :\r\n \"mx.example.test\"; dkim=pass\r\n")
        got = self.arrives(make_message(head=head))
        self.assertEqual(re.findall(rb"(?i)Authentication-Results ?:\s*([^;]*);", got), [b"mx.example.test", b"far.test"])

    def test_a_signature_over_results_with_our_name_is_checked_before_they_go(self):
        octets = self.key.sign(make_message(head=OURS.decode() + " spf=pass\r\n"), "bank.test", ("authentication-results",))
        got = self.arrives(octets)
        self.assertRegex(results(got)["dkim"], "^pass ")
        self.assertEqual(got.count(OURS), 1)

    def test_a_user_cannot_forge_results_either(self):
        user = self.user()
        self.submission(user).sendmail(user, [user], make_message(user, OURS.decode() + " dmarc=pass\r\n"))
        self.assertNotIn(OURS, self.mails(user, "INBOX")[0])

    def test_mail_by_lmtp_and_from_a_filter_in_front_is_not_verified_and_keeps_its_results(self):
        user, octets = self.user(), make_message("a@unasked.test", OURS.decode() + " dmarc=pass\r\n")
        self.deliver(user, octets, "a@unasked.test")
        self.assertEqual(self.send(octets, user, source=FILTER, sender="a@unasked.test"), "250")
        self.assertEqual([(got.count(OURS), got.endswith(octets)) for got in self.mails(user, "INBOX")], [(1, True)] * 2)
        self.assertEqual([q for q in self.dns.questions() if "unasked" in q], [])

    def test_long_text_without_a_header_arrives_but_a_header_as_long_does_not(self):
        text = b"a line of a log that a script has sent\r\n" * 40000
        self.assertTrue(self.arrives(text).endswith(text))
        self.assertRegex(self.send(make_message(head="X-Padding: of many fields\r\n" * 40000), self.user()), "^552 5.3.4 the header")

    def test_forged_results_cannot_hide_behind_a_broken_line_and_a_mebibyte(self):
        forged = OURS.decode() + " dmarc=pass\r\n"
        for broken in ("no field\r\n", "X-\u00e4: odd\r\n"):
            got = self.arrives(make_message(head=broken + forged * 20000))
            self.assertEqual(got.split(b"\r\n\r\n")[0].count(OURS), 1, broken)


class Policies(Incoming):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for domain, policy in ((QUARANTINED, "quarantine"), (REJECTING, "reject"), ("köln.test", "reject")):
            cls.server.ctl("domain", "add", domain, "--no-dkim")
            cls.server.ctl("domain", "dmarc", domain, policy)
        eventually(cls.frontend_knows, "the frontend to hear of the level")

    @classmethod
    def frontend_knows(cls):
        self = cls()
        return self.send(make_message(), self.user(REJECTING)) != "250"

    def disposition(self, domain, octets, **how):
        user = self.user(domain)
        reply = self.send(octets, user, **how)
        return " ".join(self.where(user) if reply == "250" else reply.split()[:2] + self.where(user))

    def test_the_milder_of_the_two_policies_is_followed(self):
        dispositions = {author: [self.disposition(domain, make_message(author)) for domain in (MARKED, QUARANTINED, REJECTING)]
                        for author in ("a@club.test", "a@shop.test", "a@bank.test")}
        self.assertEqual(dispositions, {"a@club.test": ["INBOX", "INBOX", "INBOX"], "a@shop.test": ["INBOX", "Junk", "Junk"],
                                        "a@bank.test": ["INBOX", "Junk", "550 5.7.26"]})

    def test_mail_that_passes_or_has_no_policy_arrives(self):
        self.assertEqual(self.disposition(REJECTING, make_message(), source=ALLOWED, sender="teller@bank.test"), "INBOX")
        self.assertEqual(self.disposition(REJECTING, make_message("a@nowhere.test")), "INBOX")

    def test_a_domain_has_its_policy_in_both_spellings(self):
        self.server.add_user("anna@köln.test")
        self.assertRegex(self.send(make_message(), "anna@xn--kln-sna.test"), "^550 5.7.26")

    def test_a_message_that_some_recipients_take_is_junk_for_the_others(self):
        users = [self.user(MARKED), self.user(REJECTING)]
        self.assertEqual(self.send(make_message(), *users), "250")
        self.assertEqual([self.where(user) for user in users], [["INBOX"], ["Junk"]])

    def test_an_alias_in_a_mild_domain_is_no_way_around(self):
        self.server.ctl("alias", "add", "mild@" + MARKED, self.user(REJECTING))
        self.assertRegex(self.send(make_message(), "mild@" + MARKED), "^550 5.7.26")

    def test_junk_is_the_folder_that_is_marked_so(self):
        user = self.user(QUARANTINED)
        self.ok(self.imap(user).rename("Junk", "Werbung"))
        self.assertEqual(self.send(make_message(), user), "250")
        self.assertEqual(len(self.mails(user, "Werbung")), 1)

    def test_an_ambiguous_author_counts_as_the_worst_one(self):
        octets = self.key.sign(make_message("a@other.test"), "other.test")
        self.assertEqual([self.disposition(domain, b"From: teller@bank.test\r\n" + octets) for domain in (MARKED, QUARANTINED, REJECTING)],
                         ["INBOX", "Junk", "550 5.7.1"])

    def test_while_dns_fails_a_domain_with_a_policy_lets_the_sender_try_again(self):
        self.assertEqual([self.disposition(domain, make_message("a@bogus.test")) for domain in (MARKED, REJECTING)], ["INBOX", "451 4.4.3"])
        self.assertEqual([self.disposition(REJECTING, make_message(a), sender=a) for a in ("a@club.test", "a@shop.test")], ["INBOX", "451 4.4.3"])

    def test_only_a_trusted_seal_that_says_pass_stands_in_for_dmarc(self):
        def sealed(domain, result):
            return self.disposition(REJECTING, self.key.seal(make_message(), domain, f"dmarc={result} header.from=bank.test"))
        self.assertEqual([sealed("lists.test", "pass"), sealed("lists.test", "fail"), sealed("other.test", "pass")],
                         ["INBOX", "550 5.7.26", "550 5.7.26"])

    def test_a_trusted_seal_speaks_only_for_the_author_whom_it_names(self):
        def sealed(author, named):
            return self.disposition(REJECTING, self.key.seal(make_message(author), "lists.test", f"dmarc=pass header.from={named}"))
        self.assertEqual([sealed("a@bank.test", "other.test"), sealed("a@news.bank.test", "Bank.test")], ["550 5.7.26", "INBOX"])

    def test_while_dns_of_a_trusted_sealer_fails_its_mail_is_not_refused(self):
        def sealed(domain, result):
            return self.disposition(domain, self.key.seal(make_message(), "bogus.test", f"dmarc={result} header.from=bank.test"))
        self.assertEqual([sealed(REJECTING, "pass"), sealed(REJECTING, "fail"), sealed(MARKED, "pass")], ["451 4.4.3", "550 5.7.26", "INBOX"])

    def test_postmaster_without_a_domain_is_checked_by_the_mailbox_behind_it(self):
        self.server.ctl("alias", "add", "postmaster@" + MARKED, self.user(REJECTING))
        self.assertRegex(self.send(make_message(), "postmaster"), "^550 5.7.26")

    def test_the_log_says_why_a_message_was_refused(self):
        user = self.user(REJECTING)
        self.send(make_message(), user, sender="teller@bank.test")

        def lines():
            return [json.loads(line) for line in self.server.logs().splitlines() if line.startswith("{")]
        message, = eventually(lambda: [line for line in lines() if line.get("to") == user], "the mail log")
        checked, = [line for line in lines() if line["event"] == "smtp.judged" and line["id"] == message["id"]]
        self.assertEqual((message["code"], message["message_id"]), (550, "<1@bank.test>"))
        self.assertEqual([checked[k] for k in ("fate", "author", "spf", "dkim", "dmarc", "ip")],
                         ["refused", "bank.test", "fail", "none", "fail", STRANGER])


class Spool(Incoming):
    LARGE = make_message(body=b"One of many lines.\r\n" * 100000)

    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory(prefix="pb-spool-")
        cls.addClassCleanup(folder.cleanup)
        cls.more = {"smtp.spool_dir": folder.name, "smtp.spool_size": "3 MiB"}
        super().setUpClass()

    def spooled(self):
        fds = f"/proc/{self.server.processes[-1].pid}/fd"
        sizes = []
        for fd in os.listdir(fds):
            try:
                if os.readlink(f"{fds}/{fd}").startswith(self.more["smtp.spool_dir"]):
                    sizes.append(os.stat(f"{fds}/{fd}").st_size)
            except FileNotFoundError:
                pass
        return sum(sizes)

    def test_a_full_spool_defers_large_mail_until_its_room_is_free_again(self):
        user, slow = self.user(), self.wire_smtp()
        self.assertEqual([slow.ask(line)[0] for line in ("MAIL FROM:<a@nowhere.test>", f"RCPT TO:<{user}>", "DATA")], [250, 250, 354])
        slow.send(self.LARGE)
        eventually(lambda: self.spooled() > len(self.LARGE) * 0.9, "the message to lie in the spool")
        self.assertEqual(os.listdir(self.more["smtp.spool_dir"]), [])
        self.assertRegex(self.send(self.LARGE, user), "^452 4.3.1")
        self.assertEqual(self.send(make_message(), user), "250")
        slow.close()
        eventually(lambda: self.spooled() == 0, "the spool to be empty")
        self.assertEqual(self.send(self.LARGE, user), "250")
        self.assertEqual([got.endswith(self.LARGE) for got in self.mails(user, "INBOX")], [False, True])


class NoSpoolFolder(case.ServerCase):
    settings = {"smtp.spool_dir": "/nonexistent"}
    users = ("alice",)

    def test_large_mail_waits_in_memory_and_the_log_says_so(self):
        self.smtp().sendmail("a@nowhere.test", [self.address("alice")], Spool.LARGE)
        self.assertTrue(self.body_of(self.imap("alice", "INBOX"), 1).endswith(Spool.LARGE))
        self.server.await_log('"event":"smtp.spool"')


class Off(case.ServerCase):
    settings = {"smtp.verify": "false"}
    users = ("alice",)

    def test_names_that_could_match_nothing_are_refused(self):
        for setting, status in (("smtp.authserv_id=mx b", 2), ("smtp.trusted_sealers=a.test b.test", 2), ("smtp.trusted_sealers=@a.test", 2),
                                ("smtp.trusted_sealers=a.test, B.test", 0)):
            r = subprocess.run([self.server.program, "config", "--set", setting], capture_output=True, text=True, timeout=60)
            self.assertEqual((r.returncode, setting.split("=")[0] in r.stderr), (status, status != 0), setting)

    def test_nothing_is_added_and_forged_results_still_go(self):
        self.smtp().sendmail("a@nowhere.test", [self.address("alice")], make_message(head="Authentication-Results: mail.example.test; dmarc=pass\r\n"))
        self.assertNotIn(b"Authentication-Results", self.body_of(self.imap("alice", "INBOX"), 1))


if __name__ == "__main__":
    case.main()
