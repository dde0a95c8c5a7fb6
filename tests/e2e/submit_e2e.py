#!/usr/bin/env python3
"""What frontend/mail decides for the mail of scripts: whose key signs it, whose limits count it, and who its sender is. And mail
between our own users where nothing sends to other servers."""
# Covers: frontend/mail frontend/sieve_host

import email
import re

import case
import health
from dkim_verify import keys_of, verify
from polling import eventually
from remote import Message
from sending import SendingCase, make_message, transact

REQUIRE = 'require ["copy", "editheader", "enotify", "reject", "vacation"];\n'
EDIT = 'deleteheader "Subject"; addheader "Subject" "other words";\n'
STRANGER = "stranger@far.test"


class ScriptCase(SendingCase):
    def user(self, address: str, script: str = "") -> str:
        address = self.new_user(address)
        if script:
            self.server.ctl("sieve", "put", address, "--activate", "--no-wait", stdin=REQUIRE + script)
        return address

    def submit(self, user: str, *to: str, author: str = "") -> None:
        self.assertRegex(transact(self.submission(user), user, to, make_message(author or user, f"To: {to[0]}\r\n")), "^250 ")


class TwoDomains(ScriptCase):
    keys: dict[str, str]

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.server.add_domain("shop.test")
        cls.keys = keys_of("".join(cls.server.ctl("domain", "dns", domain).stdout for domain in ("example.test", "shop.test")))
        cls.server.add_user("anna")

    def signers(self, message: Message) -> set[str]:
        return {name.split("._domainkey.")[1] for name in verify([message.data], self.keys)[0]}

    # --- signatures ---

    def test_the_authors_domain_signs_only_the_header_that_the_author_sent(self) -> None:
        bob = self.user("bob@shop.test", f'redirect "same@far.test"; {EDIT} redirect "edited@far.test";')
        self.submit("anna@example.test", bob)
        same, edited = self.left_for("same@far.test"), self.left_for("edited@far.test")
        self.assertEqual((self.signers(same), self.signers(edited)), ({"example.test"}, {"shop.test"}))
        for left in same, edited:
            self.assertRegex(left.sender, r"^SRS0=.*=example.test=anna@shop.test$")

    def test_an_edit_does_not_get_the_authors_signature_by_a_local_redirect_or_an_alias(self) -> None:
        self.server.ctl("alias", "add", "out@example.test", "alias@far.test")
        passer = self.user("passer", 'redirect "chain@far.test";')
        self.submit("anna@example.test", self.user("editor@shop.test", f'{EDIT} redirect "{passer}"; redirect "out@example.test";'))
        for address in ("chain@far.test", "alias@far.test"):
            self.assertEqual(self.signers(self.left_for(address)), {"shop.test"})
            self.assertRegex(self.left_for(address).sender, "^SRS0=")

    def test_a_colleagues_edit_keeps_the_signature_within_the_domain(self) -> None:
        self.submit("anna@example.test", self.user("colleague", f'{EDIT} redirect "within@far.test";'))
        self.assertEqual(self.signers(self.left_for("within@far.test")), {"example.test"})

    def test_an_editors_domain_does_not_sign_a_from_that_no_login_has_proven(self) -> None:
        self.submit("anna@example.test", self.user("tagger@shop.test", f'{EDIT} redirect "unproven@far.test";'), author=STRANGER)
        self.assertEqual(self.signers(self.left_for("unproven@far.test")), set())

    def test_a_refusal_does_not_leave_in_the_name_of_a_user_who_forwards(self) -> None:
        mover, grumpy = self.user("mover"), self.user("grumpy@shop.test", 'reject "My words.";')
        self.server.ctl("alias", "add", "--forward", mover, grumpy)
        writer = self.user("writer")
        self.submit(writer, mover, "anna@example.test")
        refusal, = self.stored(writer, 1)
        self.assertEqual((refusal["From"], refusal["DKIM-Signature"]), ("<MAILER-DAEMON@mail.example.test>", None))
        self.assertIn(f"Final-Recipient: rfc822; {mover}", refusal.as_string())
        self.assertNotRegex(refusal.as_string(), r"grumpy|shop\.test")

    # --- limits ---

    def limited(self, name: str, script: str = "") -> str:
        user = self.user(name, script)
        self.server.ctl("limit", "set", user, "--recipients-hour", "3")
        return user

    def assert_second_message_holds(self, user: str, send, to: str) -> None:
        """Each message makes two recipients at far.test, and the limit is three."""
        send()
        self.remote.wait_messages(1, to=f"{to}2@far.test")
        send()
        self.assertEqual(eventually(lambda: self.held_accounts().get(user), "the hold"), "more than 3 recipients in an hour")
        eventually(lambda: re.search(rf"limit\.held.*{user}", self.server.logs()), "the log line")
        self.wait_queued([f"{to}1@far.test", f"{to}2@far.test"], "--from", user)
        self.assertEqual(len(self.remote.messages_to(f"{to}2@far.test")), 1)

    def test_redirects_of_what_the_owner_submits_count(self) -> None:
        user = self.limited("self", 'redirect "a1@far.test"; redirect "a2@far.test";')
        self.assert_second_message_holds(user, lambda: self.submit(user, "self+folder@example.test"), "a")
        self.deliver(user, make_message(STRANGER), STRANGER)  # the mail of others still passes
        self.remote.wait_messages(2, to="a2@far.test")

    def test_redirects_of_what_the_owner_stores_count(self) -> None:
        user = self.limited("storer")
        self.server.ctl("sieve", "put", user, "--name", "events", stdin='require "imapsieve"; redirect "b1@far.test"; redirect "b2@far.test";')
        client = self.wire_imap(user)
        client.must('SETMETADATA INBOX (/shared/imapsieve/script "events")')
        self.assert_second_message_holds(user, lambda: client.append("INBOX", make_message(user)), "b")

    def test_notifications_about_what_the_owner_submits_count(self) -> None:
        user = self.limited("bell", 'notify "mailto:c1@far.test,c2@far.test";')
        self.assert_second_message_holds(user, lambda: self.submit(user, user), "c")

    def test_a_message_that_comes_back_by_another_domains_redirect_still_counts(self) -> None:
        user = self.limited("thrower", 'redirect "d1@far.test"; redirect "d2@far.test";')
        mirror = self.user("mirror@shop.test", f'redirect "{user}";')
        self.assert_second_message_holds(user, lambda: self.submit(user, mirror), "d")

    def test_redirects_by_a_second_account_of_the_domain_count_for_the_submitter(self) -> None:
        user, second = self.limited("first"), self.limited("second", 'redirect "e1@far.test"; redirect "e2@far.test";')
        self.assert_second_message_holds(user, lambda: self.submit(user, second), "e")
        self.assertNotIn(second, self.held_accounts())

    def test_redirects_count_for_the_total_of_the_domain(self) -> None:
        self.server.ctl("domain", "add", "small.test")
        self.server.ctl("limit", "set", "small.test", "--total", "--recipients-hour", "3")
        user = self.user("only@small.test", 'redirect "g1@far.test"; redirect "g2@far.test";')
        self.submit(user, user)
        self.left_for("g2@far.test")
        self.submit(user, user)
        self.assertIn("more than 3 recipients", eventually(lambda: self.held_accounts().get(user), "the hold"))
        self.wait_queued(["g1@far.test", "g2@far.test"], "--from", user)

    def test_a_tenants_second_domain_lifts_neither_a_limit_nor_a_hold_and_another_tenant_has_nobody_held(self) -> None:
        for tenant, domain in ("firm", "firm.test"), ("firm", "brand.test"), ("rival", "rival.test"):
            self.server.ctl("tenant", "set", tenant)
            self.server.ctl("domain", "add", domain, "--no-dkim")
            self.server.ctl("domain", "set", domain, "--move", "--tenant", tenant)
        user, second = self.limited("boss@firm.test"), self.user("helper@brand.test", 'redirect "h1@far.test"; redirect "h2@far.test";')
        rival = self.user("fan@rival.test", 'redirect "i1@far.test"; redirect "i2@far.test";')
        clerk = self.limited("clerk@firm.test")
        for _ in range(2):
            self.submit(clerk, rival)  # The rival's mailbox counts for the clerk, but its redirects do not.
        self.remote.wait_messages(2, to="i2@far.test")
        self.assertNotIn(clerk, self.held_accounts())
        self.assert_second_message_holds(user, lambda: self.submit(user, second), "h")
        self.submit(user, second)
        self.wait_queued(["h1@far.test", "h2@far.test"] * 2, "--from", user)
        self.assertEqual(len(self.remote.messages_to("h2@far.test")), 1)
        self.assertNotIn(second, self.held_accounts())

    def test_a_script_of_another_domain_has_nobody_held(self) -> None:
        user, other = self.limited("customer"), self.limited("fan@shop.test", 'redirect "f1@far.test"; redirect "f2@far.test";')
        for _ in range(2):
            self.submit(user, other)
        self.remote.wait_messages(2, to="f2@far.test")
        self.assertEqual({user, other} & set(self.held_accounts()), set())


class RepliesFromUsers(ScriptCase):
    settings = {"sieve.reply_sender": "user"}

    def test_a_vacation_reply_and_a_refusal_have_their_author_as_sender(self) -> None:
        away, grumpy, correspondent = self.user("away", 'vacation "Back soon.";'), self.user("grumpy", 'reject "No.";'), self.user("writer")
        self.deliver(away, make_message(STRANGER, f"To: {away}\r\n"), STRANGER)
        reply = self.left_for(STRANGER)
        self.assertEqual((reply.sender, reply.rcpt_parameters[STRANGER]), (away, {"NOTIFY": "NEVER"}))
        self.submit(correspondent, grumpy, "witness@far.test")
        self.assertEqual(self.stored(correspondent, 1)[0]["Return-Path"], f"<{grumpy}>")

    def test_notifications_about_bounces_do_not_loop(self) -> None:
        bell = self.user("bell", 'notify "mailto:phone@far.test";')
        for count in (1, 2):
            self.deliver(bell, make_message("MAILER-DAEMON@far.test"), "")
            self.remote.wait_messages(count, to="phone@far.test")
        self.assertEqual([m.sender for m in self.remote.messages_to("phone@far.test")], [bell, ""])


class WithoutRelay(ScriptCase):
    settings = {"relay.enabled": "false"}

    def gauge(self, name: str) -> str:
        return re.search(rf"(?m)^{name} (\d+)", self.server.get("/metrics")[1])[1]

    def test_local_mail_arrives_and_mail_for_other_servers_waits_untouched(self) -> None:
        correspondent, deputy = self.user("writer"), self.user("deputy")
        away = self.user("away", f'vacation "Back soon."; redirect "{deputy}";')
        self.submit(correspondent, away, "waits@far.test")
        self.assertEqual(self.stored(deputy, 1)[0]["X-Sieve-Redirected-From"], away)
        self.assertEqual(self.stored(correspondent, 1)[0]["Auto-Submitted"], "auto-replied")
        eventually(lambda: self.gauge("pillarbox_queue_unserved_parcels") == "1", "the gauge of the alert")
        self.assertEqual(self.gauge("pillarbox_queue_relays"), "0")
        health.finds(self.server, "PillarboxQueueWithoutRelay")
        self.assertEqual([(p["to"], p["attempts"]) for p in self.ask("queue", "list")], [(["waits@far.test"], 0)])
        self.server.ctl("queue", "bounce", "--all")
        self.assertEqual(self.stored(correspondent, 2)[1].get_content_type(), "multipart/report")
        eventually(lambda: self.gauge("pillarbox_queue_unserved_parcels") == "0", "the end of the alert")
        health.lacks(self.server, "queue_without_relay")
        self.assertEqual(self.remote.connections, [])


class SentCopy(ScriptCase):
    settings = {"submission.sent_copy": "true"}

    def test_only_the_copy_in_sent_has_bcc(self) -> None:
        writer, plain, ruled = self.user("writer"), self.user("plain"), self.user("ruled", 'redirect :copy "onward@far.test";')
        bcc = "Bcc: secret@far.test,\r\n secret2@far.test\r\nResent-Bcc: secret3@far.test\r\n"
        body = "A line of text.\r\n" * 20000
        for to in ([writer, plain, "open@far.test"], [ruled]):
            self.assertRegex(transact(self.submission(writer), writer, to, make_message(writer, bcc, body)), "^250 ")
        for copy in self.stored(writer, 2, "Sent"):
            self.assertEqual((copy["Bcc"], copy["Resent-Bcc"]), ("secret@far.test,\r\n secret2@far.test", "secret3@far.test"))
            self.assertEqual(copy.get_payload(), body)
        others = [self.stored(user, 1)[0] for user in (writer, plain, ruled)]
        for copy in others + [email.message_from_bytes(self.left_for(to).data) for to in ("open@far.test", "onward@far.test")]:
            self.assertNotIn("secret", copy.as_string())
            self.assertEqual(copy.get_payload(), body)


if __name__ == "__main__":
    case.main()
