"""What senders are told of their mail (RFC 3461, 3464, 6533)."""
# Covers: frontend/relay/notices frontend/mail storage/queue storage/scheduler

import tempfile
from email.utils import parsedate_to_datetime

import case
from polling import eventually
from queue_case import QueueCase
from remote import EXTENSIONS, Rule
from reports import outcomes, wait_inbox
from wall_clock import WallClock

DAY_S = 86400


class Case(QueueCase):
    settings = {"limits.user_failed_percent": "0"}

    def setUp(self):
        self.remote.rules = [Rule("RCPT", "550 5.1.1 no such user", match="<gone"), Rule("RCPT", "452 4.2.2 mailbox full", match="<full")]
        self.user = self.new_user(f"sender{len(self.server.passwords)}")

    def send(self, recipients, options=(), rcpt_options=(), sender=None, text="the text\r\n"):
        message = f"From: {self.user}\r\nSubject: the subject\r\nMessage-ID: <1@example.test>\r\n\r\n{text}".encode()
        self.assertEqual(self.submission(self.user).sendmail(self.user if sender is None else sender, recipients, message, options, rcpt_options), {})

    def told(self, user=None):
        """What has come once the queue is empty."""
        self.wait_queued([])
        return wait_inbox(self.imap(user or self.user), 0)


class Failures(Case):
    def test_a_refusal_comes_back_once_with_the_message(self):
        self.send(["gone@far.test", "here@far.test"], ["ENVID=order+2B7"], ["ORCPT=rfc822;first+2Bname@far.test"])
        dsn, = self.told()
        words, report, original = dsn.get_payload()
        self.assertEqual([p.defects for p in dsn.walk() if p.defects], [])
        self.assertEqual((dsn.get_content_type(), dsn["Return-Path"], dsn["Auto-Submitted"], dsn["In-Reply-To"]),
                         ("multipart/report", "<>", "auto-replied", "<1@example.test>"))
        self.assertIn("550 5.1.1 no such user", words.get_content())
        self.assertEqual(outcomes([dsn]), [("gone@far.test", "failed", "5.1.1")])
        self.assertEqual(report.get_payload(0)["Original-Envelope-Id"], "order+7")
        self.assertEqual(report.get_payload(1)["Original-Recipient"], "rfc822;first+name@far.test")
        self.assertEqual(original.get_payload(0).get_payload(), "the text\r\n")
        self.assertIn("no such user", self.server.ctl("trace", report.get_payload(0)["X-Pillarbox-Id"]).stdout)

    def test_ret_and_the_size_decide_what_is_returned(self):
        for ret, lines, kind in [("HDRS", 1, "text/rfc822-headers"), ("FULL", 5000, "message/rfc822"), ("FULL", 50000, "text/rfc822-headers")]:
            self.send(["gone@far.test"], [f"RET={ret}"], text="the text\r\n" * lines)
            returned = self.told()[-1].get_payload(2)
            self.assertEqual(returned.get_content_type(), kind)
            self.assertIn(b"Subject: the subject", bytes(returned))
            self.assertEqual(bytes(returned).count(b"the text"), lines if kind == "message/rfc822" else 0)

    def test_each_of_many_failures_is_told_once(self):
        gone = sorted(f"gone{i}@far{i % 30}.test" for i in range(100))
        self.send(gone)
        dsns = self.told()
        self.assertEqual(outcomes(dsns), [(address, "failed", "5.1.1") for address in gone])
        self.assertLess(len(dsns), 10)

    def test_nobody_is_told_who_did_not_ask_or_is_not_ours(self):
        self.send(["gone1@quiet.test"], rcpt_options=["NOTIFY=NEVER"])
        self.send(["gone2@quiet.test"], rcpt_options=["NOTIFY=SUCCESS,DELAY"])
        self.send(["gone3@quiet.test"], sender="")
        self.server.ctl("alias", "add", "away@example.test", "gone4@quiet.test")
        self.smtp().sendmail("stranger@far.test", ["away@example.test"], b"From: stranger@far.test\r\n\r\nhello\r\n")
        self.wait_queued(["gone4@quiet.test"], "--state", "held")
        self.server.ctl("queue", "drop", "--to", "gone4@quiet.test")
        self.assertEqual(self.told(), [])
        self.assertEqual(self.remote.messages_to("stranger@far.test"), [])
        for i in range(1, 5):
            self.assertIn("no such user", self.server.ctl("trace", f"gone{i}@quiet.test").stdout)

    def test_success_is_told_unless_the_next_server_will(self):
        neighbour = self.new_user("neighbour")
        self.send(["here@far.test", neighbour], rcpt_options=["NOTIFY=SUCCESS"])
        eventually(lambda: len(outcomes(self.told())) == 2, "both confirmations")
        self.remote.extensions = EXTENSIONS + ("DSN",)
        self.addCleanup(setattr, self.remote, "extensions", EXTENSIONS)
        self.remote.hang_up()
        self.send(["there@far.test"], rcpt_options=["NOTIFY=SUCCESS"])
        self.assertEqual([o[:2] for o in outcomes(self.told())], [("here@far.test", "relayed"), (neighbour, "delivered")])
        self.assertEqual(self.remote.messages_to("there@far.test")[0].rcpt_parameters["there@far.test"]["NOTIFY"], "SUCCESS")

    def test_the_sender_hears_when_the_next_server_cannot_be_told_the_deadline(self):
        self.addCleanup(self.remote.hang_up)
        self.addCleanup(setattr, self.remote, "extensions", EXTENSIONS)
        for to, extensions in (("told@far.test", ("DSN", "DELIVERBY")), ("untold@far.test", ("DSN",))):
            self.remote.extensions = EXTENSIONS + extensions
            self.remote.hang_up()
            self.send([to], ["BY=600;N"])
            self.wait_queued([])
        self.assertEqual([o[:2] for o in outcomes(self.told())], [("untold@far.test", "relayed")])

    def test_an_address_in_utf8_gets_the_global_form(self):
        self.send(["goneü@far.test"], ["SMTPUTF8"])
        dsn, = self.told()
        self.assertEqual([p.get_content_type() for p in dsn.get_payload()], ["text/plain", "message/global-delivery-status", "message/global"])
        self.assertIn("Final-Recipient: utf-8; goneü@far.test\r\n".encode(), self.body_of(self.imap(self.user, "INBOX"), 1))

    def test_a_granted_address_collects_the_bounces(self):
        collector = self.new_user("collector")
        self.server.ctl("identity", "add", self.user, collector)
        self.send(["gone@far.test"], sender=collector)
        self.assertEqual(outcomes(wait_inbox(self.imap(collector))), [("gone@far.test", "failed", "5.1.1")])
        self.assertEqual(self.told(), [])


class Delays(Case):
    settings = {"relay.retry_first": "200 ms", "relay.retry_max": "400 ms", "relay.warn_after": "2 s", "relay.lifetime": "6 s", **case.NO_WARNINGS}

    def test_one_warning_comes_and_then_the_failure_with_the_last_reply(self):
        self.send(["full@far.test"])
        warning, failure = self.told()
        self.assertEqual(outcomes([warning]), [("full@far.test", "delayed", "4.2.2")])
        of_message, of_recipient = warning.get_payload(1).get_payload()
        lifetime = parsedate_to_datetime(of_recipient["Will-Retry-Until"]) - parsedate_to_datetime(of_message["Arrival-Date"])
        self.assertEqual(lifetime.total_seconds(), 6)
        self.assertEqual(outcomes([failure])[0][:2], ("full@far.test", "failed"))
        self.assertIn("452 4.2.2 mailbox full", failure.get_payload(0).get_content())

    def test_a_sender_whose_mailbox_is_full_hears_of_a_failure_in_short(self):
        self.fill(self.user)
        self.send(["gone@far.test"])
        dsn, = self.told()
        self.assertEqual(outcomes([dsn]), [("gone@far.test", "failed", "5.1.1")])
        self.assertEqual((b"Subject: the subject" in bytes(dsn), b"the text" in bytes(dsn)), (True, False))


class WithoutRelay(Case):
    settings = {"relay.enabled": "false", "relay.warn_after": "1 s", "relay.lifetime": "2 s"}

    def test_the_sender_hears_of_the_expiry_all_the_same(self):
        self.send(["late@far.test"])
        self.assertEqual(outcomes(self.told())[-1], ("late@far.test", "failed", "4.4.7"))
        self.assertEqual(self.remote.messages, [])


class OutageCase(Case):
    @classmethod
    def setUpClass(cls):
        cls.clock = WallClock(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.environment = cls.clock.environment
        super().setUpClass()

    def be_down_for_a_week(self):
        self.server.kill9()
        self.clock.move(7 * DAY_S)
        self.server.restart()


class AfterOutage(OutageCase):
    settings = {"storage.shards": "1", **Case.settings, **case.NO_WARNINGS}

    def test_mail_whose_lifetime_has_ended_meanwhile_gets_one_attempt(self):
        scheduled = [f"later@far{n}.test" for n in range(90)]
        self.remote.rules.append(Rule("RCPT", "451 4.3.0 not now", match="<deferred"))
        self.send(scheduled, [f"HOLDFOR={DAY_S}"])
        self.send(["deferred@far.test", "full@far.test"])
        eventually(lambda: "deferred" in self.events("deferred@far.test"), "the first attempt")
        self.remote.rules.pop()
        self.be_down_for_a_week()
        self.assertEqual([outcome[:2] for outcome in outcomes(wait_inbox(self.imap(self.user)))], [("full@far.test", "failed")])
        self.remote.wait_messages(len(scheduled) + 1)
        self.assertEqual({len(self.remote.messages_to(address)) for address in scheduled + ["deferred@far.test"]}, {1})
        self.assertEqual(sum("<full" in line for line in self.remote.commands("RCPT")), 2)


class AfterOutageWithoutRelay(OutageCase):
    settings = {"relay.enabled": "false", "relay.lease": "2 s", **case.NO_WARNINGS}

    def test_mail_that_no_relay_takes_still_expires(self):
        self.send(["late@far.test"])
        self.be_down_for_a_week()
        self.assertEqual(outcomes(wait_inbox(self.imap(self.user))), [("late@far.test", "failed", "4.4.7")])


if __name__ == "__main__":
    case.main()
