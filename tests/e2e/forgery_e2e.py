#!/usr/bin/env python3
"""Forged mail is not authenticated on its way out, milters' verdicts hold on every path, and senders choose no special folder."""
# Covers: frontend/mail/** frontend/smtp/** frontend/filter frontend/sieve_host frontend/relay/** deploy/admin/verbs/sending

import email

import case
from list_case import PROVEN, ListCase, far
from milter import packet
from polling import eventually
from sending import SendingCase, transact

HOST = "mail.example.test"
LARGE = 410


def domain_of(address):
    return address.rpartition("@")[2]


class Case(ListCase):
    def copy_for(self, address, subject):
        field = f"Subject: {subject}\r\n".encode()
        return self.remote.wait(lambda: [m for m in self.remote.messages_to(address) if field in m.data], f"{subject} for {address}")[0]

    def junk_event(self, user):
        event, = eventually(lambda: [e for e in self.ask("trace", "--to", user) if e["event"] == "junk"], "the event")
        return event


class Forgeries(Case):
    records = """
_dmarc.firm.test TXT "v=DMARC1; p=none"
_dmarc.bank.test TXT "v=DMARC1; p=reject"
_dmarc.honest.test TXT "v=DMARC1; p=reject"
honest.test TXT "v=spf1 ip4:127.0.0.1 -all"
"""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for domain in "firm.test", "bank.test", "honest.test", "plain.test":
            cls.server.add_domain(domain)

    def test_no_path_gives_a_forgery_an_aligned_sender_or_seal(self):
        forwarder, keeper, redirector, notified, first, editor, member = self.people("path", 7, "firm.test")
        self.alias(forwarder, "forward@far.test")
        self.alias(keeper, keeper, "kept@far.test")
        self.script(redirector, 'redirect "redirect@far.test";')
        self.script(notified, 'require "redirect-dsn"; redirect :notify "FAILURE" "notify@far.test";')
        self.script(first, f'redirect "{editor}";')
        self.script(editor, 'require "editheader"; addheader "X-Seen" "yes"; redirect "chain@far.test";')
        self.script(member, 'redirect "member@far.test";')
        aliases = self.alias("alias@firm.test", "alias@far.test"), self.alias("large@firm.test", member, *far("large", LARGE))
        self.send("paths", forwarder, keeper, redirector, notified, first, *aliases, author="boss@sub.firm.test")
        for name in "forward", "kept", "redirect", "notify", "chain", "member", "alias", "large0":
            copy = self.copy_for(f"{name}@far.test", "paths")
            self.assertRegex(copy.sender, "^SRS0=.*@example.test$", name)
            self.assertNotIn(b"d=firm.test", copy.data, name)

    def test_only_an_author_that_is_not_proven_changes_the_sender(self):
        for domain, sender, leaves_from in (("honest.test", "boss@honest.test", "honest.test"), ("plain.test", PROVEN, "example.test")):
            self.send(domain, self.alias(f"desk@{domain}", "desk@far.test"), sender=sender, author=f"boss@{domain}")
            self.assertEqual(domain_of(self.copy_for("desk@far.test", domain).sender), leaves_from)
        self.send("foreign", "desk@plain.test", sender="a@strict.test")
        self.send("several", "desk@plain.test", author=f"{PROVEN}, boss@plain.test")
        self.assertEqual([domain_of(self.copy_for("desk@far.test", s).sender) for s in ("foreign", "several")], ["plain.test", "example.test"])

    def test_a_hosted_subdomain_does_not_vouch_for_its_organisation(self):
        self.server.add_domain("lists.corp.test")
        redirector, = self.people("subdomain", 1, "lists.corp.test")
        self.script(redirector, 'redirect "subdomain@far.test";')
        for author, to in ("corp.test", self.alias("news@lists.corp.test", "subdomain@far.test")), ("hr.corp.test", redirector):
            self.send(author, to, author=f"boss@{author}")
            self.assertEqual(domain_of(self.copy_for("subdomain@far.test", author).sender), "example.test")

    def test_an_author_that_only_lenient_programs_find_gets_no_identity(self):
        alias = self.alias("lenient@bank.test", "lenient@far.test")
        authors = (f"boss@bank.test <{PROVEN}>", f"=?utf-8?q?=3Cboss=40bank.test=3E?= <{PROVEN}>", f"{PROVEN}\r\n\vFrom: boss@bank.test")
        for number, author in enumerate(authors):
            self.send(f"lenient{number}", alias, author=author)
            copy = self.copy_for("lenient@far.test", f"lenient{number}")
            self.assertEqual((copy.sender, b"d=bank.test" in copy.data), ("", False), author)

    def test_a_message_without_an_author_keeps_its_sender(self):
        alias = self.alias("cron@bank.test", "cron@far.test")
        self.assertRegex(transact(self.smtp(), PROVEN, [alias], b"Subject: cron\r\n\r\nHello.\r\n"), "^250 ")
        self.assertRegex(self.copy_for("cron@far.test", "cron").sender, "^SRS0=.*@bank.test$")

    def test_a_signature_that_lists_from_is_no_author(self):
        user, = self.people("signed", 1)
        signature = b"DKIM-Signature: v=1; a=rsa-sha256; d=proven.test; s=none; h=subject:from:to; bh=AAAA; b=AAAA\r\n"
        self.assertRegex(transact(self.smtp(), PROVEN, [user], signature + b"Date: Sat, 9 Jan 2027 12:00:00 +0000\r\n\r\nHello.\r\n"), "^250 ")
        self.stored(user, 1)

    def test_a_forgery_in_the_hosts_own_domain_keeps_its_sender_or_gets_no_identity(self):
        alias = self.alias("contact", "contact@far.test")
        user, = self.people("journaled", 1)
        self.server.arrange("journal", "set", user, "--to", "archive@far.test")
        self.send("foreign", alias, user, author="boss@example.test")
        self.send("aligned", alias, sender="boss@example.test")
        self.send("customer", alias, sender="boss@firm.test", author="boss@example.test")
        self.send("null", alias, sender="", author="boss@example.test")
        self.send("bounce", alias, sender="", author="mailer-daemon@proven.test")
        copies = [self.copy_for("contact@far.test", subject) for subject in ("foreign", "aligned", "customer", "null", "bounce")]
        copies.append(self.copy_for("archive@far.test", "foreign"))
        hidden = ("", "[127.0.0.1]")
        self.assertEqual([(m.sender, m.connection.helo) for m in copies], [(PROVEN, HOST), hidden, hidden, hidden, ("", HOST), hidden])

    def test_a_relayed_domain_gets_the_original_sender_unless_that_is_aligned(self):
        self.server.add_domain("relayed.test")
        self.server.arrange("domain", "set", "relayed.test", "--relayed", "all")
        self.send("original", "ann@relayed.test", sender="a@unproven.test")
        self.send("forged", "ann@relayed.test", sender="boss@firm.test")
        senders = [self.copy_for("ann@relayed.test", subject).sender for subject in ("original", "forged")]
        self.assertEqual([domain_of(sender) for sender in senders], ["unproven.test", "relayed.test"])

    def test_another_customer_cannot_forge_by_resending(self):
        victim, redirector = self.people("resent", 2, "bank.test")
        forger, = self.people("forger", 1, "plain.test")
        self.script(redirector, 'require "editheader"; addheader "Subject" "edited"; redirect "resent@far.test";')
        self.send("resent", victim, redirector, sender=forger, author="boss@bank.test", fields=f"Resent-From: {forger}\r\n")
        self.send("sent", victim, sender=forger, author="boss@bank.test", fields=f"Sender: {forger}\r\n")
        self.stored(victim, 2, "Junk")
        copy = self.copy_for("resent@far.test", "resent")
        self.assertEqual((domain_of(copy.sender), email.message_from_bytes(copy.data)["DKIM-Signature"]), ("example.test", None))

    def test_the_default_is_quarantine_and_the_trace_explains_it(self):
        user, = self.people("default", 1, "firm.test")
        self.assertEqual(self.ask("domain", "dmarc", "firm.test")["dmarc"], "quarantine")
        self.send("forged", user, sender="a@strict.test")
        event = self.junk_event(user)
        self.assertEqual(event["junk_cause"], "dmarc")
        self.assertRegex(event["sentence"], r"not authenticated it \(DMARC\)\..* POP3 does not show the Junk folder\.")
        self.server.ctl("domain", "set", "marking.test", "--dmarc", "mark", "--no-dkim")
        other, = self.people("marked", 1, "marking.test")
        self.send("forged", other, sender="a@strict.test")
        self.stored(other, 1)

    def test_by_default_only_a_message_that_may_name_an_author_is_a_forgery(self):
        user, = self.people("authorless", 1, "firm.test")
        for field in b"Subject: hello", b"Sender: a@strict.test", b"X: y\r\n From : a@strict.test":
            self.assertRegex(transact(self.smtp(), "", [user], field + b"\r\n\r\nHello.\r\n"), "^250 ")
        self.assertEqual([m["Subject"] for m in self.stored(user, 1)], ["hello"])
        self.stored(user, 2, "Junk")

    def test_the_trace_explains_spam_that_was_not_forwarded(self):
        user, = self.people("spam", 1)
        self.send("spam", self.alias(user, "spam@far.test"), spam=True)
        self.assertIn("likely spam. If the mailbox has a forward, the message was not forwarded.", self.junk_event(user)["sentence"])


class HostElsewhere(Case):
    settings = {"hostname": "mail.provider.test"}

    def test_bounces_to_the_host_name_reach_the_sender(self):
        self.send("forged", self.alias("contact", "contact@far.test"), author="boss@example.test")
        rewritten = self.left_for("contact@far.test").sender
        self.assertRegex(rewritten, "^SRS0=.*@mail.provider.test$")
        self.send("bounce", rewritten, sender="", author="mailer-daemon@far.test")
        self.assertIn(b"Action: failed", self.left_for(PROVEN).data)
        for wrong in rewritten.replace("=sender@", "=other@"), rewritten.replace("mail.provider.test", "far.test"):
            self.assertRegex(transact(self.smtp(), "", [wrong], b"\r\n"), "^550 ")


class WithoutDns(SendingCase):
    settings = {"smtp.xclient_networks": "127.0.0.1"}

    def test_mail_from_the_internet_is_deferred(self):
        client = self.smtp()
        client.ehlo()
        self.assertEqual([client.docmd("XCLIENT ADDR=203.0.113.7")[0], client.ehlo()[0]], [220, 250])
        self.assertRegex(transact(client, "boss@bank.test", [self.new_user("public")], b"From: boss@bank.test\r\n\r\n"), "^451 4.4.3 ")

    def test_an_ambiguous_author_is_junk(self):
        user = self.new_user("ambiguous")
        self.assertRegex(transact(self.smtp(), "a@far.test", [user], b"From: a@far.test\r\nFrom: boss@bank.test\r\n\r\n"), "^250 ")
        self.stored(user, 1, "Junk")

    def test_mail_arrives_but_an_author_of_ours_stays_unproven(self):
        user = self.new_user("offline")
        self.server.ctl("alias", "add", "--forward", user, user, "offline@far.test")
        self.assertRegex(transact(self.smtp(), "boss@example.test", [user], b"From: boss@example.test\r\n\r\nHello.\r\n"), "^250 ")
        self.stored(user, 1)
        self.assertEqual(self.left_for("offline@far.test").sender, "")


class Milters(Case):
    settings = {"rspamd.forward_junk": "true"}

    def held(self, reply):
        return self.queued(reply.split()[-1], "--state", "held")

    def test_a_quarantined_message_does_not_leave_until_it_is_released(self):
        forwarder, redirector, friend, member = self.people("virus", 4)
        self.alias(forwarder, "forward@far.test")
        self.script(redirector, 'redirect "redirect@far.test"; fileinto "INBOX";')
        self.server.ctl("sender", "allow", friend, PROVEN)
        aliases = self.alias("plain", "plain@far.test"), self.alias("large", member, *far("large", LARGE))
        self.milter.script(lambda letter, _: packet("q", "virus") + packet("a") if letter == "E" else None)
        reply = self.send("virus", forwarder, redirector, friend, *aliases)
        for user in forwarder, redirector, friend:
            self.stored(user, 1, "Junk")
        self.assertEqual((self.held(reply), self.left("virus")), ([aliases[1], "plain@far.test"], []))
        self.assertEqual(self.junk_event(friend)["junk_cause"], "milter")
        self.server.ctl("queue", "release", reply.split()[-1])
        self.drain()
        self.assertEqual(self.left("virus"), sorted(["plain@far.test", *far("large", LARGE)]))

    def test_a_refused_or_deleted_recipient_is_stopped_and_the_others_are_not(self):
        self.server.add_domain("relayed.test")
        self.server.arrange("domain", "set", "relayed.test", "--relayed", "all")
        refused, deleted, accepted = (self.people(name, 1)[0] for name in ("refused", "deleted", "accepted"))
        self.alias(refused, "home@far.test")

        def answer(letter, data):
            if letter == "E":
                return packet("-", f"<{deleted}>") + packet("a")
            return packet("r") if letter == "R" and b"refused" in data else None
        self.milter.script(answer)
        reply = self.send("some", refused, deleted, accepted, "refused@relayed.test", "accepted@relayed.test")
        for user, folder in (refused, "Junk"), (deleted, "Junk"), (accepted, "INBOX"):
            self.stored(user, 1, folder)
        self.left_for("accepted@relayed.test")
        self.assertEqual((self.held(reply), self.left("some")), (["refused@relayed.test"], ["accepted@relayed.test"]))
        self.server.ctl("queue", "drop", reply.split()[-1])


class Details(Case):
    def test_a_detail_chooses_no_special_folder(self):
        user, redirector = self.people("detail", 2)
        client = self.imap(user)
        for arguments in "Sent/2026", "Gesendet", "Shop", "Old/Sent":
            self.assertEqual(client.create(arguments)[0], "OK")
        self.assertEqual([client.rename("Drafts", "Ideas")[0], client.create("Ideas/New")[0]], ["OK", "OK"])
        special = ["sent", "TRASH", "Junk", "Sent/2026", "gesendet", "Ideas", "ideas/new"]
        for detail in *special, "shop", "Old/Sent":
            self.send(detail, user.replace("@", f"+{detail}@"))
        into_sent = user.replace("@", "+Sent@")
        self.script(redirector, f'redirect "{into_sent}";')
        self.send("redirect", redirector)
        self.send("list", self.alias("large", into_sent, *far("large", LARGE)))
        self.drain()
        for folder, count in ("INBOX", len(special) + 2), ("Shop", 1), ("Old/Sent", 1):
            self.stored(user, count, folder)


if __name__ == "__main__":
    case.main()
