"""Rspamd and a milter check the mail that users submit (deploy/docs/operating/outgoing-spam.md)."""
# Covers: frontend/filter frontend/smtp/** frontend/mail/** storage/apply/op deploy/integrations/rspamd/**

import email
import itertools
import json
import smtplib
import tempfile
import threading
import unittest

import case
from dkim_verify import verify
from list_case import ListCase
from milter import Milter, packet
from polling import eventually
from rspamd_lab import RspamdLab
from sending import transact

GTUBE = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X\r\n"
LIKELY = {"score": 7}
numbers = itertools.count()


def setUpModule():
    global rspamd
    rspamd = RspamdLab("127.0.0.1:9")
    unittest.addModuleCleanup(rspamd.close)


class Case(ListCase):
    @classmethod
    def setUpClass(cls):
        socket = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="pb-milter-")) + "/milter"
        cls.outgoing = Milter(socket)
        cls.addClassCleanup(cls.outgoing.close)
        cls.settings = {"submission.rspamd_url": f"http://127.0.0.1:{rspamd.port}", "submission.milters": f"unix:{socket}", **cls.settings}
        super().setUpClass()

    def setUp(self):
        self.outgoing.script()
        self.n = next(numbers)
        self.user, self.colleague = self.people(f"user{self.n}x", 2)
        self.far = f"friend{self.n}@far.test"

    def stranger(self):
        return self.people("stranger", 1, self.customer(f"other{self.n}"))[0]

    def submit(self, *to, text="Hello.\r\n", user=None, **wish):
        """rspamd_lab.py says what can be wished."""
        user = user or self.user
        client = smtplib.SMTP("127.0.0.1", self.server.ports["submission"], local_hostname="[192.168.1.20]")
        with self.closing(client, client.close):
            client.login(user, "pw")
            return transact(client, user, to, f"From: {user}\r\nSubject: hello\r\nX-Test: {json.dumps(wish)}\r\n\r\n{text}".encode())

    def at_end(self, *packets):
        self.outgoing.script(lambda letter, _: b"".join(packets) if letter == "E" else None)

    def spam_count(self):
        return sum(row["used"] for row in self.ask("limit", "show", self.user)["limits"] if row["limit"] == "spam_hour")


class Verdicts(Case):
    settings = {"submission.sent_copy": "true"}

    def test_a_milter_signs_the_converted_message_and_its_own_text_is_converted_too(self):
        self.at_end(packet("i", 0, "DKIM-Signature", "v=1; d=example.test; h=from"), packet("a"))
        self.assertRegex(self.submit(self.far, text="Grüße " * 200 + "\r\n"), "^250 ")
        left = self.left_for(self.far).data
        self.assertTrue(left.isascii())
        self.assertEqual(left.partition(b"\r\n\r\n")[2], b"".join(self.outgoing.told("B")))
        self.at_end(packet("b", "Grüße\r\n".encode()), packet("a"))
        self.assertRegex(self.submit("footer-" + self.far), "^250 ")
        self.assertTrue(self.left_for("footer-" + self.far).data.endswith(b"\r\nGr=C3=BC=C3=9Fe\r\n"))

    def test_a_header_in_utf8_is_encoded_before_a_milter_signs_it(self):
        self.at_end(packet("i", 0, "DKIM-Signature", "v=1; d=example.test; h=from:subject:cc"), packet("a"))
        for to, cc, is_ascii in (self.far, "ann@far.test", True), ("other-" + self.far, "jörg@far.test", False):
            message = f"From: {self.user}\r\nCc: {cc}\r\nSubject: Grüße\r\n\r\nHello.\r\n"
            with smtplib.SMTP("127.0.0.1", self.server.ports["submission"]) as client:
                client.login(self.user, "pw")
                self.assertRegex(transact(client, self.user, [to], message.encode(), "SMTPUTF8"), "^250 ")
            left = self.left_for(to).data
            self.assertEqual(left.isascii(), is_ascii)
            self.assertIn(f"Cc: {cc}\r\n".encode(), left)

    def test_good_mail_leaves_signed_with_the_milters_footer_and_without_a_rating(self):
        self.at_end(packet("b", b"Hello.\r\n-- \r\nA footer.\r\n"), packet("a"))
        self.assertRegex(self.submit(self.far, tell=True), "^250 ")
        left = self.left_for(self.far)
        header = email.message_from_bytes(left.data)
        self.assertEqual([name for name in header if name.lower().startswith("x-spam")], [])
        self.assertIn(b"A footer.", left.data)
        self.assertEqual(len(verify([left.data], self.keys)[0]), 2)
        self.assertEqual(json.loads(header["X-Told"])["user"], self.user)
        self.assertIn(f"{{auth_authen}}\0{self.user}\0{{auth_type}}\0PLAIN\0".encode(), b"".join(self.outgoing.told("D")))
        self.assertEqual((self.spam_count(), self.milter.heard), (0, []))

    def test_clear_spam_is_refused_and_never_dropped_silently(self):
        self.assertRegex(self.submit(self.far, self.colleague, text=GTUBE), "^554 5.7.1 ")
        self.assertRegex(self.submit(self.far, action="discard"), "^554 5.7.1 ")
        self.at_end(packet("d"))
        self.assertRegex(self.submit(self.colleague), "^554 5.7.1 ")
        self.assertEqual((self.spam_count(), self.queued("--from", self.user), self.counts([self.user, self.colleague])), (3, [], {0: 2}))

    def test_a_soft_reject_defers_and_greylisting_is_ignored(self):
        self.assertRegex(self.submit(self.far, action="soft reject"), "^451 4.7.1 ")
        self.assertRegex(self.submit(self.far, score=4.5), "^250 ")
        self.left_for(self.far)
        self.assertEqual(self.spam_count(), 0)

    def test_a_milters_quarantine_survives_rspamds_greylisting(self):
        stranger = self.stranger()
        self.at_end(packet("q", "spam"), packet("a"))
        self.assertRegex(self.submit(stranger, score=4.5), "^250 ")
        self.stored(stranger, 1, "Junk")

    def test_a_quarantined_message_is_held_until_it_is_released(self):
        self.alias(self.colleague, f"home{self.n}@far.test")
        self.at_end(packet("q", "virus"), packet("a"))
        self.assertRegex(self.submit(self.far, self.colleague), "^250 .*a milter has quarantined")
        self.stored(self.colleague, 1, "Junk")
        self.assertIn("quarantined stays held", self.server.ctl("queue", "release", "--from", self.user).stderr)
        held, = self.ask("queue", "list", "--from", self.user)
        self.assertEqual((held["state"], held["to"]), ("held", [self.far]))
        self.server.ctl("queue", "release", held["id"])
        self.left_for(self.far)

    def test_a_message_is_refused_if_a_milter_refuses_or_deletes_one_recipient(self):
        self.outgoing.script(lambda letter, data: packet("y", "550 5.7.9 forbidden") if letter == "R" and b"friend" in data else None)
        self.assertEqual(self.submit(self.colleague, self.far), f"550 5.7.9 forbidden: {self.far}")
        self.at_end(packet("-", f"<{self.far}>"), packet("a"))
        self.assertEqual(self.submit(self.colleague, self.far), f"550 5.7.1 a filter has refused the recipient: {self.far}")
        self.at_end(packet("+", "<other@far.test>"), packet("a"))
        self.assertRegex(self.submit(self.colleague, self.far), "^451 4.7.1 ")
        self.assertEqual((self.spam_count(), self.queued("--from", self.user), self.counts([self.colleague])), (0, [], {0: 1}))

    def test_likely_spam_is_junk_only_for_other_customers(self):
        stranger = self.stranger()
        self.assertRegex(self.submit(stranger, self.colleague, self.far, action="rewrite subject"), "^250 ")
        for user, folder in ((stranger, "Junk"), (self.colleague, "INBOX"), (self.user, "Sent")):
            message, = self.stored(user, 1, folder)
            self.assertEqual((message["Subject"], message["X-Spam"]), ("hello", None))
        self.left_for(self.far)
        self.assertEqual(self.spam_count(), 1)

    def test_likely_spam_is_junk_after_a_redirect_and_in_a_large_list(self):
        stranger = self.stranger()
        members = self.people("member", 450, stranger.partition("@")[2])
        self.script(self.colleague, f'redirect :copy "{stranger}";')
        self.assertRegex(self.submit(self.alias(f"list{self.n}", self.colleague, *members), **LIKELY), "^250 ")
        self.drain()
        for user, folder in ((stranger, "Junk"), (members[0], "Junk"), (self.colleague, "INBOX")):
            self.stored(user, 1, folder)

    def test_misclassified_mail_still_bounces(self):
        self.assertRegex(self.submit(f"gone{self.n}@far.test", **LIKELY), "^250 ")
        bounce, = self.stored(self.user, 1)
        self.assertEqual(bounce.get_content_type(), "multipart/report")

    def test_an_author_that_a_milter_writes_must_be_the_users(self):
        stranger = self.stranger()
        self.at_end(packet("m", 1, "From", stranger), packet("a"))
        self.assertRegex(self.submit(self.far), "^550 5.7.1 an address in the From field is not yours")
        self.at_end(packet("m", 1, "From", f"Ann <{self.user}>"), packet("a"))
        self.assertRegex(self.submit(self.far), "^250 ")
        self.assertEqual(len(verify([self.left_for(self.far).data], self.keys)[0]), 2)

    def test_a_client_that_gives_up_during_the_scan_sends_nothing(self):
        scanning, gone = threading.Event(), threading.Event()

        def stall(letter, _):
            if letter == "E":
                scanning.set()
                gone.wait(60)
        self.outgoing.script(stall)
        checked = self.server.logs().count("smtp.judged")
        client = self.submission(self.user)
        self.assertEqual([client.mail(self.user)[0], client.rcpt(self.far)[0], client.docmd("DATA")[0]], [250, 250, 354])
        client.send(f"From: {self.user}\r\n\r\nFirst try.\r\n.\r\n")
        self.assertTrue(scanning.wait(60))
        client.close()
        self.submission(self.colleague).noop()  # The server has noticed the close by the end of this login.
        gone.set()
        eventually(lambda: self.server.logs().count("smtp.judged") > checked, "the verdict")
        self.assertRegex(self.submit(self.far, text="Second try.\r\n"), "^250 ")
        self.drain()
        self.assertIn(b"Second try.", self.left_for(self.far).data)


class Holds(Case):
    settings = {"submission.on_spam": "hold"}

    def test_the_fifth_spam_holds_the_account_until_its_release(self):
        for count in range(1, 5):
            self.assertRegex(self.submit(self.far, text=f"{GTUBE}{count}\r\n"), "^554 ")
            self.assertEqual((self.spam_count(), self.user in self.held_accounts()), (count, False))
        self.assertRegex(self.submit(self.far, text=GTUBE), "^554 ")
        self.assertEqual(self.held_accounts()[self.user], "the limit of 5 spam messages in an hour was reached")
        self.assertIn("5 spam messages", self.stored(self.user, 1)[0].get_payload(decode=True).decode())
        self.assertRegex(self.submit(self.far), "^250 .* but held: the limit of 5 spam")
        self.server.ctl("queue", "release", "--from", self.user)
        self.left_for(self.far)
        self.assertRegex(self.submit(self.far, text=GTUBE), "^554 ")
        self.assertEqual((self.spam_count(), self.user in self.held_accounts()), (1, False))

    def test_a_refused_message_counts_once_for_the_same_recipients(self):
        for n in range(6):  # A mail program chooses a new boundary for each attempt.
            self.assertRegex(self.submit(self.far, text=f"--boundary{n}\r\n{GTUBE}"), "^554 ")
        self.assertEqual((self.spam_count(), self.user in self.held_accounts()), (1, False))
        self.assertRegex(self.submit(self.far, self.colleague, text=GTUBE), "^554 ")
        self.assertEqual(self.spam_count(), 2)
        for _ in range(2):
            self.assertRegex(self.submit(self.colleague, **LIKELY), "^250 ")
        self.assertEqual(self.spam_count(), 4)

    def test_limit_set_overrides_the_number(self):
        self.server.ctl("limit", "set", self.user, "--spam-hour", "1")
        self.server.ctl("limit", "set", self.colleague, "--spam-hour", "none")
        for user, tries in ((self.user, 1), (self.colleague, 6)):
            for n in range(tries):
                self.assertRegex(self.submit(self.far, user=user, text=f"{GTUBE}{n}\r\n"), "^554 ")
        self.assertEqual([user in self.held_accounts() for user in (self.user, self.colleague)], [True, False])
        self.assertIn("cannot be used with --total", self.fails(2, "limit", "set", "--all", "--total", "--spam-hour", "3"))

    def test_likely_spam_waits_in_the_queue_also_behind_a_redirect(self):
        second = f"second{self.n}@far.test"
        self.script(self.colleague, f'redirect "{second}";')
        self.assertRegex(self.submit(self.far, self.colleague, **LIKELY), "^250 .* but held: the message is likely spam")
        self.wait_queued([self.far, second], "--from", self.user, "--state", "held", "--kind", "junk")
        self.server.ctl("queue", "release", "--state", "held", "--kind", "own,forwarded,notice")
        self.assertEqual(self.queued("--from", self.user, "--state", "held"), [self.far, second])
        self.server.ctl("queue", "release", "--from", self.user, "--kind", "junk")
        self.left_for(self.far)
        self.left_for(second)


class Rejects(Case):
    settings = {"submission.on_spam": "reject", "submission.on_filter_failure": "defer", "limits.count_local": "all", "smtp.spool_size": "3 MiB",
                "message_size_max": "900 KiB"}

    def test_likely_spam_for_another_server_is_refused(self):
        self.assertRegex(self.submit(self.far, self.colleague, **LIKELY), "^554 5.7.1 ")
        self.assertRegex(self.submit(self.colleague, **LIKELY), "^250 ")
        self.stored(self.colleague, 1, "Junk")

    def test_a_failed_filter_defers(self):
        self.outgoing.script(lambda letter, _: b"" if letter == "E" else None)
        self.assertRegex(self.submit(self.far), "^451 4.7.1 ")

    def test_the_largest_message_fits_into_the_spool_twice(self):
        self.assertRegex(self.submit(self.far, text=("x" * 78 + "\r\n") * 11000), "^250 ")

    def test_submissions_leave_a_part_of_the_spool_to_port_25(self):
        text = ("x" * 78 + "\r\n") * 10000
        scanning, done = threading.Semaphore(0), threading.Event()

        def stall(letter, _):
            if letter == "E":
                scanning.release()
                done.wait(60)
        self.outgoing.script(stall)
        self.outgoing.is_parallel = True
        for _ in range(2):
            sender = threading.Thread(target=self.submit, args=(self.far,), kwargs={"text": text})
            sender.start()
            self.addCleanup(sender.join)
            self.addCleanup(done.set)
            self.assertTrue(scanning.acquire(timeout=60))
        self.assertRegex(self.submit(self.far, text=text), "^452 4.3.1 ")
        self.assertRegex(transact(self.smtp(), "sender@proven.test", [self.colleague], f"From: sender@proven.test\r\n\r\n{text}".encode()), "^250 ")
        done.set()


class RspamdIsDown(Case):
    def test_users_still_send_and_the_outage_is_reported(self):
        rspamd.kill()
        self.addCleanup(rspamd.start)
        self.assertRegex(self.submit(self.far, text=GTUBE), "^250 ")
        self.left_for(self.far)
        eventually(lambda: 'cause="filter_skipped"' in self.server.get("/metrics")[1], "the outage in the metrics")


if __name__ == "__main__":
    case.main()
