#!/usr/bin/env python3
"""The return addresses of forwards (SRS): their form, and the mail that comes to them."""
# Covers: frontend/sign frontend/smtp/**

import base64
import email
import email.policy
import time

import case
from remote import Message, Rule
from reports import outcomes
from sending import SendingCase, make_message

STRANGER = "stranger@outside.test"
SETTINGS_CACHE_S = 2.1
MESSAGE = make_message(STRANGER)
AUTOMATIC = make_message(STRANGER, "Auto-Submitted: (away)\r\n auto-replied\r\n")
TARGETS_FIELDS = "Delivered-To: secret@private.test\r\nReceived: by mx.private.test for <secret@private.test>; 1 Jan 2027 00:00 +0000\r\n"


def report(fields: str, kind: str = "delivery-status") -> str:
    return (f"From: MAILER-DAEMON@private.test\r\nContent-Type: multipart/report; report-type={kind}; boundary=b\r\n\r\n"
            f"--b\r\n\r\nAbout secret@private.test\r\n\r\n--b\r\nContent-Type: message/{kind}\r\n\r\n"
            "Reporting-MTA: dns; mx.private.test\r\nOriginal-Envelope-Id: e+41\r\n\r\n"
            f"Final-Recipient: rfc822; secret@private.test\r\n{fields}\r\n\r\n--b\r\nContent-Type: message/rfc822\r\n\r\n")


# The text before the returned message, and the action and status that the sender learns.
LATE_BOUNCES = [
    (report("Action: failed\r\nStatus: 5.2.2\r\nDiagnostic-Code: smtp; 552 secret@private.test is full"), "failed", "5.2.2"),
    (report("Action: delayed\r\nStatus: 4.4.1"), "delayed", "4.4.1"),
    (report("Action: delivered\r\nStatus: 2.0.0"), "delivered", "2.0.0"),
    (report("Disposition: automatic-action/MDN-sent-automatically; deleted", "disposition-notification"), "failed", "5.7.1"),
    ("From: MAILER-DAEMON@private.test\r\n\r\n<secret@private.test>:\r\nHost 5.6.7.8 has no such mailbox (#5.1.1)\r\n\r\n", "failed", "5.1.1"),
    ("From: MAILER-DAEMON@private.test\r\nSubject: Warning: still trying\r\n\r\nsecret@private.test: 451 4.3.0 later\r\n\r\n", "delayed", "4.3.0"),
    ("From: MAILER-DAEMON@private.test\r\nSubject: Returned: Warning\r\n\r\nsecret@private.test: 552 5.2.2 full\r\n\r\n", "failed", "5.2.2"),
]


class ReturnAddresses(SendingCase):
    forwards = 0

    def send(self, sender: str, recipients: list[str], octets: bytes) -> tuple[list[int], str]:
        """The codes of the RCPTs, and the reply to the data. Addresses go as they are written."""
        with self.smtp() as client:
            client.ehlo()
            client.command_encoding = "utf-8"
            self.assertEqual(client.docmd(f"MAIL FROM:<{sender}> SMTPUTF8")[0], 250)
            codes = [client.docmd(f"RCPT TO:<{address}>")[0] for address in recipients]
            if 250 not in codes:
                return codes, ""
            code, text = client.data(octets)
            return codes, f"{code} {text.decode().split()[0]}"

    def forward(self, sender: str, domain: str = "example.test") -> Message:
        type(self).forwards += 1
        name = f"f{self.forwards}"
        self.server.ctl("alias", "add", f"{name}@{domain}", f"{name}@far.test")
        self.assertEqual(self.send(sender, [f"{name}@{domain}"], MESSAGE), ([250], "250 2.0.0"))
        return self.left_for(f"{name}@far.test")

    def test_a_replaced_key_ends_the_earlier_addresses(self) -> None:
        old = self.forward("early@outside.test").sender
        self.server.ctl("key", "replace", "srs")
        time.sleep(SETTINGS_CACHE_S)
        new = self.forward("late@outside.test").sender
        self.assertEqual([self.send("", [address], MESSAGE)[0] for address in (old, new)], [[550], [250]])

    def test_every_sender_gets_a_short_ascii_address_that_leads_back_also_after_a_restart(self) -> None:
        senders = ["x" * 35 + "@outside.test", "x" * 36 + "@outside.test", "Y" * 255 + "@outside.test", "jörg@outside.test",
                   '"two words"@outside.test', "SRS0=hash=tt=a.test=" + "z" * 40 + "@second.test"]
        rewritten = [self.forward(sender).sender for sender in senders]
        self.assertRegex(rewritten[0], "=outside.test=x+@")
        self.assertEqual(self.forward(senders[1]).sender.split("==")[1], rewritten[1].split("==")[1])
        self.server.kill9()
        status, report = self.server.check()
        self.server.restart()
        self.assertEqual(status, 0, report)
        for sender, address in zip(senders, rewritten):
            with self.subTest(sender):
                self.assertRegex(address, r"^SRS0=[a-z0-9=.]{1,59}@example\.test$")
                self.assertEqual(self.send("", [address.lower()], MESSAGE), ([250], "250 2.0.0"))
                self.assertEqual(self.left_for(sender).sender, "")
                self.assertEqual(self.send("", [address.replace("@", "a@")], MESSAGE), ([550], ""))

    def test_umlauts_in_domains_need_no_smtputf8(self) -> None:
        self.server.add_domain("köln.test")
        got = self.forward("shop@bücher.test", "köln.test")
        self.assertRegex(got.sender, "^SRS0=.*=xn--bcher-kva.test=shop@xn--kln-sna.test$")
        self.assertNotIn("SMTPUTF8", got.parameters)
        self.assertTrue(got.data.isascii(), got.data)
        self.assertEqual(self.send(got.sender, [f"f{self.forwards}@köln.test"], got.data), ([250], "554 5.4.6"))
        with self.submission(self.new_user("anna@xn--kln-sna.test")) as client:
            client.sendmail("anna@köln.test", ["direct@bücher.test"], make_message("anna@xn--kln-sna.test"), ["SMTPUTF8"])
        self.assertNotIn("SMTPUTF8", self.left_for("direct@xn--bcher-kva.test").parameters)

    def test_any_sender_passes_rcpt_and_only_automatic_mail_is_passed_back(self) -> None:
        rewritten = self.forward("First+tag@outside.test").sender
        bystander = self.new_user("bystander")
        for octets in (MESSAGE, make_message(STRANGER, "Auto-Submitted: No (by hand)\r\n"), make_message(STRANGER, body="Auto-Submitted: auto-replied\r\n")):
            self.assertEqual(self.send("double-bounce@far.test", [rewritten], octets), ([250], "550 5.7.1"))
        self.assertEqual(self.send(STRANGER, [bystander, rewritten], MESSAGE), ([250, 250], "550 5.7.1"))
        for sender, octets in (("", MESSAGE), ("mailer-daemon@far.test", MESSAGE), ("away@far.test", AUTOMATIC)):
            self.assertEqual(self.send(sender, [rewritten], octets), ([250], "250 2.0.0"))
        self.remote.wait_messages(3, to="First+tag@outside.test")
        self.wait_queued([])
        self.assertEqual(len(self.remote.messages_to("First+tag@outside.test")), 3)
        self.stored(bystander, 0)

    def test_a_flood_is_deferred_in_any_case_of_the_letters_and_other_senders_are_not(self) -> None:
        victim, other = self.new_user("victim"), self.new_user("other")
        rewritten = self.forward(victim).sender
        replies = [self.send("", [rewritten.upper() if i % 2 else rewritten], MESSAGE) for i in range(52)]
        self.assertEqual(replies, [([250], "250 2.0.0")] * 50 + [([250], "451 4.7.1")] * 2)
        self.assertEqual(self.send("", [self.forward(other).sender], MESSAGE), ([250], "250 2.0.0"))
        self.stored(victim, 50)

    def test_a_bounce_of_mail_that_was_forwarded_here_twice_reaches_its_sender(self) -> None:
        twice = self.forward(self.forward("twice@outside.test").sender).sender
        self.assertEqual(self.send("", [twice], MESSAGE), ([250], "250 2.0.0"))
        self.left_for("twice@outside.test")

    def comes_back(self, sender: str, to: str) -> None:
        """The forward of a sender's mail comes to an address of ours again, from a server that vouches for it."""
        self.lmtp().sendmail(self.forward(sender).sender, [to], make_message(sender, f"To: {to}\r\n"), rcpt_options=["NOTIFY=FAILURE"])

    def scripted(self, name: str, script: str) -> str:
        user = self.new_user(name)
        self.server.ctl("sieve", "put", user, "--activate", "--no-wait", stdin=script)
        return user

    def bounce_late(self, forwarded: Message, text: str) -> None:
        client = self.smtp()
        client.ehlo("mx.private.test")
        client.sendmail("mailer-daemon@private.test", [forwarded.sender], (text + TARGETS_FIELDS).encode() + forwarded.data)

    def check_late(self, octets: bytes, outcome: tuple[str, str, str]) -> None:
        self.assertEqual(outcomes([email.message_from_bytes(octets, policy=email.policy.SMTP)]), [outcome])
        self.assertIn(b"Subject: a letter", octets)
        self.assertNotRegex(octets, rb"secret|private\.test|far\.test")

    def test_a_late_bounce_names_the_given_address_and_its_status_and_not_the_target(self) -> None:
        for n, (text, action, status) in enumerate(LATE_BOUNCES):
            self.bounce_late(self.forward(f"late{n}@outside.test"), text)
            dsn = self.left_for(f"late{n}@outside.test")
            self.check_late(dsn.data, (f"f{self.forwards}@example.test", action, status))
            self.assertEqual((dsn.sender, b"Original-Envelope-Id: e+41\r\n" in dsn.data), ("", "multipart" in text))
        local = self.new_user("late")
        self.bounce_late(self.forward(local), LATE_BOUNCES[0][0])
        self.check_late(self.stored(local, 1)[0].as_bytes(), (f"f{self.forwards}@example.test", "failed", "5.2.2"))

    def test_the_text_of_a_returned_message_is_not_taken_for_the_report(self) -> None:
        for n, text in enumerate((b"Action: delivered", b"Disposition: closed", b"Content-Type: message/rfc822\r\n\r\nSubject: another")):
            forwarded = self.forward(f"quotes{n}@outside.test")
            self.send("", [forwarded.sender], LATE_BOUNCES[4][0].encode() + forwarded.data + b"\r\n" + text + b"\r\n")
            self.check_late(self.left_for(f"quotes{n}@outside.test").data, (f"f{self.forwards}@example.test", "failed", "5.1.1"))

    def test_a_late_bounce_may_encode_the_returned_header_or_omit_it(self) -> None:
        forwarded = self.forward("encoded@outside.test")
        text = LATE_BOUNCES[0][0].replace("message/rfc822", "text/rfc822-headers\r\nContent-Transfer-Encoding: base64")
        self.send("", [forwarded.sender], text.encode() + base64.encodebytes(forwarded.data).replace(b"\n", b"\r\n") + b"--b--\r\n")
        self.check_late(self.left_for("encoded@outside.test").data, (f"f{self.forwards}@example.test", "failed", "5.2.2"))
        self.send("", [self.forward("omitted@outside.test").sender], b"From: postmaster@private.test\r\n\r\nsecret@private.test is unknown\r\n")
        self.assertNotRegex(self.left_for("omitted@outside.test").data, rb"secret|private\.test")

    def test_a_late_bounce_may_return_a_quoted_printable_header(self) -> None:
        forwarded = self.forward("printable@outside.test")
        text = LATE_BOUNCES[0][0].replace("message/rfc822", "text/rfc822-headers\r\nContent-Transfer-Encoding: quoted-printable")
        encoded = forwarded.data.replace(b"=", b"=3D").replace(b"a letter", b"a=20letter")
        self.send("", [forwarded.sender], text.encode() + encoded + b"--b--\r\n")
        self.check_late(self.left_for("printable@outside.test").data, (f"f{self.forwards}@example.test", "failed", "5.2.2"))

    def test_a_status_code_in_the_returned_message_is_ignored(self) -> None:
        forwarded = self.forward("coded@outside.test")
        self.send("", [forwarded.sender], b"From: MAILER-DAEMON@private.test\r\n\r\nIt failed.\r\n\r\n" + forwarded.data + b"See 5.2.2 there.\r\n")
        self.assertNotIn(b"5.2.2", self.left_for("coded@outside.test").data)

    def test_a_late_bounce_in_an_unknown_form_is_replaced_and_a_reply_is_not(self) -> None:
        text = b"secret@private.test is unknown\r\n"
        for n, octets in enumerate((b"From: MAILER-DAEMON@private.test\r\nContent-Transfer-Encoding: base64\r\n\r\n" + base64.b64encode(text) + b"\r\n",
                                    b"From: noreply@private.test\r\nSubject: Undeliverable: a letter\r\n\r\n" + text,
                                    b"From: noreply@private.test\r\nAuto-Submitted: auto-replied\r\nSubject: Undeliverable: a letter\r\n\r\n" + text,
                                    b"From: Mail Delivery Subsystem <>\r\nSubject: Re: a letter\r\n\r\n" + text)):
            self.send("", [self.forward(f"odd{n}@outside.test").sender], octets)
            self.assertNotRegex(self.left_for(f"odd{n}@outside.test").data, rb"secret|private\.test")
        self.send("", [self.forward("answered@outside.test").sender], b"From: away@far.test\r\nSubject: Re: a letter\r\n\r\nBack on Monday.\r\n")
        self.assertIn(b"Back on Monday.", self.left_for("answered@outside.test").data)

    def test_a_late_bounce_of_a_resent_message_ignores_its_earlier_delivery(self) -> None:
        writer = self.new_user("resender")
        self.server.ctl("alias", "add", "resent@example.test", "secret.resent@private.test")
        self.submission(writer).sendmail(writer, ["resent@example.test"], make_message(writer, f"Received: by old for <{writer}>; 1 Jan 2027 00:00 +0000\r\n"))
        self.bounce_late(self.left_for("secret.resent@private.test"), LATE_BOUNCES[0][0])
        self.check_late(self.stored(writer, 1)[0].as_bytes(), ("resent@example.test", "failed", "5.2.2"))

    def test_a_target_has_no_display_name(self) -> None:
        for target in ("Ann<ann@far.test>", "<team:ann@far.test>", "<ann@far.test>,"):
            self.assertEqual(self.server.ctl("alias", "add", "named@example.test", target, check=False).returncode, 1, target)
        self.server.ctl("alias", "add", "named@example.test", "<ann@far.test>")

    def test_a_late_bounce_hides_the_target_from_a_user_who_has_submitted_the_message(self) -> None:
        writer = self.new_user("writer")
        homes = [f"home{n}@example.test" for n in range(8)]  # The later ones share a row of the queue.
        for n, home in enumerate(homes):
            self.server.ctl("alias", "add", home, f"at-home{n}@far.test")
        self.submission(writer).sendmail(writer, [*homes, "direct@far.test"], make_message(writer))
        self.assertEqual(self.left_for("direct@far.test").sender, writer)
        for n in range(len(homes)):
            self.assertRegex(self.left_for(f"at-home{n}@far.test").sender, "^SRS0=")
        self.bounce_late(self.left_for("at-home0@far.test"), LATE_BOUNCES[0][0])
        self.check_late(self.stored(writer, 1)[0].as_bytes(), (homes[0], "failed", "5.2.2"))

    def test_the_text_of_a_message_that_a_part_quotes_is_not_taken_for_the_report(self) -> None:
        head = b"From: MAILER-DAEMON@private.test\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nsecret@private.test has failed\r\n\r\n"
        report = b"--b\r\nContent-Type: message/delivery-status\r\n\r\nAction: failed\r\nStatus: 5.2.2\r\n\r\n"
        for n, (text, rest, status) in enumerate(((b"Disposition: closed", b"", "5.0.0"), (b"Action: failed\r\nStatus: 5.9.9", report, "5.2.2"))):
            forwarded = self.forward(f"part{n}@outside.test")
            self.send("", [forwarded.sender], head + forwarded.data + b"\r\n" + text + b"\r\n\r\n" + rest + b"--b--\r\n")
            self.check_late(self.left_for(f"part{n}@outside.test").data, (f"f{self.forwards}@example.test", "failed", status))

    def test_a_late_bounce_of_a_redirect_does_not_name_the_scripts_owner(self) -> None:
        self.server.ctl("alias", "add", "front@example.test", self.scripted("secret-owner", 'redirect "redirected@far.test";'))
        for n, (others, shown) in enumerate((([], "front"), ([self.new_user("second")], "undisclosed-recipient"))):
            self.send(f"behind{n}@outside.test", ["front@example.test", *others], MESSAGE)
            self.bounce_late(self.remote.wait_messages(n + 1, to="redirected@far.test")[n], LATE_BOUNCES[0][0])
            self.check_late(self.left_for(f"behind{n}@outside.test").data, (f"{shown}@example.test", "failed", "5.2.2"))

    def test_a_bounce_for_a_return_address_has_a_transaction_of_its_own(self) -> None:
        both = [self.forward("alone@outside.test").sender, self.new_user("beside")]
        self.assertEqual([self.send("", to, MESSAGE)[0] for to in (both, both[::-1])], [[250, 452]] * 2)

    def test_our_own_dsn_is_passed_back_and_no_catch_all_gets_it(self) -> None:
        self.remote.rules = [Rule("RCPT", "550 5.1.1 no such user", match="<gone")]
        self.server.ctl("alias", "add", "refused@example.test", "gone@far.test")
        self.server.ctl("alias", "add", "@example.test", self.new_user("rest"))
        self.addCleanup(self.server.ctl, "alias", "remove", "@example.test")
        for sender in ("told@outside.test", "t" * 50 + "@outside.test", self.new_user("told")):
            self.comes_back(sender, "refused@example.test")
        for sender in ("told@outside.test", "t" * 50 + "@outside.test"):
            dsn = self.left_for(sender)
            self.assertEqual((dsn.sender, b"Final-Recipient: rfc822; refused@example.test" in dsn.data), ("", True))
        self.assertEqual(self.stored("told", 1)[0].get_content_type(), "multipart/report")
        self.stored("rest", 0)

    def test_our_own_vacation_reply_is_passed_back(self) -> None:
        away = self.scripted("away", 'require "vacation"; vacation "Back on Monday.";')
        self.comes_back("asks@outside.test", away)
        self.comes_back(self.new_user("asks"), away)
        self.assertIn(b"Back on Monday.", self.left_for("asks@outside.test").data)
        self.assertIn("Back on Monday.", self.stored("asks", 1)[0].get_payload())

    def test_a_redirect_is_not_passed_back(self) -> None:
        user = self.scripted("passes", f'redirect "{self.forward("spared@outside.test").sender}";')
        self.deliver(user, MESSAGE)
        self.stored(user, 2)  # with the notice of the problem
        self.assertEqual(self.queued() + self.remote.messages_to("spared@outside.test"), [])


if __name__ == "__main__":
    case.main()
