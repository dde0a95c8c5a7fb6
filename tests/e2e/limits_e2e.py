#!/usr/bin/env python3
"""Limits on mail that leaves: of users, of domains and of the cluster."""
# Covers: deploy/admin/verbs/sending frontend/mail storage/queue

import concurrent.futures
import itertools
import smtplib

import case
import health
from polling import eventually
from queue_case import QueueCase, send
from remote import Rule

NUMBERS = itertools.count()

OWN_BLOCKS = (
    ("MAIL", "550 5.7.1 Unfortunately, messages from [192.0.2.7] weren't sent. Please contact your Internet service provider since part of "
             "their network is on our block list (S3150)."),
    ("MAIL", "550 5.1.0 sender rejected AUP#I-1010"),
    ("RCPT", "550 5.7.606 Access denied, banned sending IP [192.0.2.7]. To request removal from this list please visit https://sender.office.com/"),
    ("RCPT", "554 5.7.1 Service unavailable; Client host [192.0.2.7] blocked using zen.spamhaus.org"),
    ("RCPT", "553 5.7.2 [TSS09] All messages from 192.0.2.7 will be permanently deferred; Retrying will NOT succeed."),
    ("RCPT", "554 5.7.0 Blocked - see https://support.proofpoint.com/dnsbl-lookup.cgi?ip=192.0.2.7"),
    ("RCPT", "550 5.7.1 Rejected: 2001:db8::7 is listed."),
    ("dot", "550 5.7.1 Gmail has detected that this message is likely suspicious due to the very low reputation of the sending IP address."),
    ("RCPT", "550 5.7.1 Your IP 192.0.2.7 is listed at our RBL. See this URL for details: https://rbl.example/"),
    ("RCPT", "550 5.7.1 Client host rejected: the reverse DNS record of 192.0.2.7 does not exist"),
    ("dot", "550 5.7.1 This message was rejected because 192.0.2.7 is listed at bl.example"),
    ("dot", "550 5.7.25 The IP address sending this message does not have a PTR record setup."),
)
FAILURES = (
    ("RCPT", "550 5.1.1 The email account that you tried to reach does not exist."),
    ("RCPT", "550 5.4.1 Recipient address rejected: Access denied. [AM4PEPF00025F9A.EURPRD83.prod.outlook.com 2025-03-01T10:11:12.345Z]"),
    ("RCPT", "550 5.5.0 Requested action not taken: mailbox unavailable (S2017062302)."),
    ("RCPT", "550 No such user here (your IP is 192.0.2.7)"),
    ("RCPT", "550 <ip.blacklist@outside.test>: Recipient address rejected"),
    ("dot", "550 5.7.1 [192.0.2.7 12] Gmail has detected that this message is likely unsolicited mail."),
    ("dot", "554 5.7.1 The message contains a URL that is on a blocklist"),
)


def strangers(count: int, name: str = "stranger") -> list[str]:
    return [f"{name}{next(NUMBERS)}@outside.test" for _ in range(count)]


class LimitCase(QueueCase):
    def limit(self, subject, *options):
        """Frontends cache settings: a limit counts at once only for a subject that has not sent yet."""
        self.server.ctl("limit", "set", subject, *options)

    def row(self, subject, limit, scope="each"):
        row, = (r for r in self.ask("limit", "show", subject)["limits"] if (r["scope"], r["limit"]) == (scope, limit))
        return row["used"], row["max"], row["set_by"]

    def leaves(self, client, count=1):
        recipients = strangers(count)
        message = send(client, *recipients)
        self.remote.wait_messages(to=recipients[-1])
        self.wait_queued([], message)

    def is_held(self, client, reason, count=1):
        message = send(client, *strangers(count))
        self.assertEqual({(p["state"], p["held"]) for p in self.ask("queue", "show", message)}, {("held", reason)})
        return message

    def arrived(self, *clients):
        return sum(len(m.recipients) for m in self.remote.messages if m.sender in [c.user for c in clients])


class Users(LimitCase):
    settings = {"limits.user_recipients_hour": "10"}

    def test_a_hacked_account_from_the_first_held_message_to_drop_and_release(self):
        thief, neighbour = self.sender("hacked"), self.sender("neighbour")
        user, reason = thief.user, "more than 10 recipients in an hour"
        self.leaves(thief, 10)
        first = self.is_held(thief, reason)
        for _ in range(5):
            send(thief, *strangers(20))
        self.leaves(neighbour)

        # The operator is told once, and looks.
        line, = eventually(lambda: [x for x in self.server.logs().splitlines() if '"limit.held"' in x and user in x], "the event")
        self.assertRegex(line, f"{first}.*{reason}")
        self.assertRegex(self.server.get("/metrics")[1], r"\npillarbox_limit_holds_total [1-9]")
        self.assertRegex(self.server.ctl("queue", "status").stdout, rf"held account: {user} .*{reason} \(queued recipients: 101\)")
        self.assertIn(reason, self.server.ctl("limit", "show", user).stdout)
        self.assertIn("account-held", self.events(first))
        advice = health.finds(self.server, "PillarboxAccountHeld", user)["action"]
        self.assertRegex(advice, "user secure ADDRESS.*queue drop --from ADDRESS.*queue release --from ADDRESS")

        # Nothing short of a release of the account lets its mail out.
        self.server.kill9()
        self.server.restart()
        for argv in (["release", first], ["retry", "--from", user], ["release", "--from", user, "--domain", "outside.test"]):
            self.assertIn("queue release --from", self.fails(1, "queue", *argv))
        self.assertEqual(self.row(user, "recipients_hour"), (10, None, "limits.user_recipients_hour"))

        self.server.passwords[user] = "a better one"
        self.server.ctl("user", "passwd", user, stdin="a better one\n")
        dropped = self.server.ctl("queue", "drop", "--from", user)
        self.assertEqual(dropped.stdout, "recipients dropped: 101\n")
        self.assertIn("queue release --from", dropped.stderr)
        self.assertIn(user, self.held_accounts())
        self.assertIn(f"account released: {user}", self.server.ctl("queue", "release", "--from", user).stdout)
        self.leaves(self.submission(user))
        self.assertNotIn(user, self.held_accounts())
        self.assertNotIn(user, str(health.verdict(self.server)))
        self.assertEqual(self.arrived(thief), 11)

    def test_a_release_sends_what_was_held_and_gives_the_whole_allowance(self):
        client = self.sender("club")
        self.is_held(client, "more than 10 recipients in an hour", 30)
        self.assertEqual(self.ask("queue", "release", "--from", client.user)["accounts"], 1)
        self.wait_queued([], "--from", client.user)
        self.leaves(client, 10)
        self.is_held(client, "more than 10 recipients in an hour")
        self.assertEqual(self.arrived(client), 40)

    def test_an_operator_holds_an_account_whose_local_mail_still_arrives(self):
        client = self.sender("suspect")
        self.server.ctl("queue", "hold", "--account", client.user, "--reason", "a complaint")
        self.is_held(client, "a complaint")
        send(client, client.user)
        self.assertEqual(len(self.uids(self.imap(client.user, "INBOX"))), 1)
        self.assertEqual(self.row(client.user, "messages_day")[0], 0)

    def test_no_more_can_be_scheduled_than_may_leave_in_an_hour(self):
        client = self.sender("planner")
        client.sendmail(client.user, strangers(6), "Subject: later\r\n\r\n", ["HOLDFOR=86400"])
        with self.assertRaisesRegex(smtplib.SMTPDataError, "552.*5.7.16"):
            client.sendmail(client.user, strangers(5), "Subject: later\r\n\r\n", ["HOLDFOR=86400"])
        self.leaves(client, 4)

    def test_too_many_failures_hold_the_account(self):
        self.remote.rules = [Rule("RCPT", "550 5.1.1 no such user", match="guess")]
        client = self.sender("guesser")
        self.limit(client.user, "--recipients-hour", "none")
        send(client, *strangers(35), *strangers(15, "guess"))
        eventually(lambda: self.row(client.user, "failed_percent")[0] == 30, "the failures")
        self.assertNotIn(client.user, self.held_accounts())
        message = send(client, *strangers(1, "guess"))
        eventually(lambda: [x for x in self.server.logs().splitlines() if '"limit.held"' in x and message in x], "the event")
        self.is_held(client, "more than 30 % of a day's recipients failed")

    def test_only_refusals_that_concern_the_recipient_or_the_message_count_as_failures(self):
        for counts, (stage, reply) in [(0, block) for block in OWN_BLOCKS] + [(1, failure) for failure in FAILURES]:
            with self.subTest(reply):
                self.remote.rules = [Rule(stage, reply)]
                client = self.sender(f"honest{next(NUMBERS)}")
                message = send(client, *strangers(1))
                eventually(lambda: "failed" in self.events(message), "the failure")
                self.assertEqual(self.row(client.user, "failed_percent")[0], 100 * counts)
        self.remote.rules = []

    def test_a_user_inherits_each_limit_that_is_not_set_for_him(self):
        self.server.add_domain("firm.test")
        boss, clerk = self.sender("boss@firm.test"), self.sender("clerk@firm.test")
        self.limit("firm.test", "--messages-day", "1", "--recipients-day", "3")
        self.limit(boss.user, "--messages-day", "none")
        self.leaves(clerk)
        self.is_held(clerk, "more than 1 messages in a day")
        self.leaves(boss)
        self.leaves(boss, 2)
        self.is_held(boss, "more than 3 recipients in a day")
        self.assertEqual(self.row(boss.user, "messages_day"), (2, 0, boss.user))
        self.assertIn("firm.test\teach\tmessages_day=1\trecipients_day=3\n", self.server.ctl("limit", "list").stdout)
        self.server.ctl("limit", "remove", boss.user)
        self.server.ctl("limit", "remove", "firm.test", "--recipients-day")
        self.assertEqual(self.row(boss.user, "messages_day"), (2, 1, "firm.test"))
        self.assertEqual([x for x in self.ask("limit", "list") if "firm" in x["name"]], [{"name": "firm.test", "scope": "each", "messages_day": 1}])

    def test_bad_limits_are_refused(self):
        user = self.new_user("typo")
        for options in ([], ["--messages-day"], ["--messages-day", "-1"], ["--messages-day", "4294967296"], ["--failed-percent", "101"],
                        ["--total", "--messages-day", "1"], ["--messages-day", "1", "--messages-week", "1"]):
            self.fails(2, "limit", "set", user, *options)
        for subject in ("nobody@example.test", "nowhere.test", ""):
            self.assertIn("no such user or domain", self.fails(1, "limit", "set", subject, "--messages-day", "1"))
        self.assertIn("no such limit", self.fails(1, "limit", "remove", user))


class Domains(LimitCase):
    def domain(self, name, *total):
        self.server.add_domain(name)
        self.limit(name, "--total", *total)
        return self.sender(f"a@{name}"), self.sender(f"b@{name}")

    def test_a_total_is_exact_over_users_that_send_at_once(self):
        a, b = self.domain("race.test", "--messages-hour", "15")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda client: [send(client, *strangers(1)) for _ in range(20)], (a, b)))
        self.assertEqual(self.row("race.test", "messages_hour", "total"), (15, 15, "race.test"))
        self.assertEqual(self.row(a.user, "messages_hour")[0] + self.row(b.user, "messages_hour")[0], 15)
        self.assertLessEqual(self.arrived(a, b), 15)
        self.assertEqual(self.held_accounts()[a.user], "race.test in total: more than 15 messages in an hour")
        self.leaves(self.sender("elsewhere"))

        self.assertIn("the count for that limit is not reset", self.server.ctl("queue", "release", "--from", a.user).stderr)
        self.assertEqual(self.ask("queue", "release", "--from", "race.test")["accounts"], 1)
        self.remote.wait(lambda: self.arrived(a, b) == 40)
        self.leaves(b)

    def test_a_held_account_does_not_use_up_its_neighbours_allowance(self):
        thief, neighbour = self.domain("shared.test", "--recipients-hour", "10")
        self.limit(thief.user, "--recipients-hour", "2")
        self.leaves(thief, 2)
        self.is_held(thief, "more than 2 recipients in an hour", 5)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for left in range(8, 0, -1):  # the thief asks for all that is left, at the same moment
                list(pool.map(lambda client, n: send(client, *[f"r{i}@outside.test" for i in range(n)]), (thief, neighbour), (left, 1)))
        self.assertNotIn(neighbour.user, self.held_accounts())
        self.assertEqual(self.row("shared.test", "recipients_hour", "total")[0], 10)

    def test_mail_in_a_stopped_queue_counts_and_aliases_make_no_further_messages(self):
        client, _ = self.domain("stop.test", "--messages-day", "1", "--recipients-day", "9")
        self.server.ctl("alias", "add", "friends@stop.test", *strangers(2))
        self.server.ctl("queue", "stop")
        self.addCleanup(self.server.ctl, "queue", "start")
        send(client, "friends@stop.test", *strangers(1))
        self.assertEqual([self.row(client.user, "recipients_day", scope)[0] for scope in ("each", "total")], [3, 3])
        self.is_held(client, "stop.test in total: more than 1 messages in a day")

    def test_failures_of_all_users_count_together(self):
        self.remote.rules = [Rule("RCPT", "550 5.1.1 no such user", match="guess")]
        self.remote.rules.append(Rule("RCPT", "554 5.7.1 Client host blocked using zen.spamhaus.org", match="blocked"))
        clients = self.domain("guess.test", "--failed-percent", "10")
        for client in clients:
            send(client, *strangers(15), *strangers(5, "blocked"), *strangers(5, "guess"))
        eventually(lambda: self.row("guess.test", "failed_percent", "total")[0] == 20, "the failures")
        self.is_held(clients[0], "guess.test in total: more than 10 % of a day's recipients failed")


class Cluster(LimitCase):
    def test_the_clusters_total_counts_all_domains(self):
        self.limit("--all", "--total", "--recipients-day", "5")
        self.limit("--all", "--messages-hour", "1")
        self.server.add_domain("other.test")
        a, b = self.sender("a"), self.sender("b@other.test")
        self.leaves(a, 3)
        self.is_held(a, "more than 1 messages in an hour")
        self.is_held(b, "the cluster in total: more than 5 recipients in a day", 3)
        self.assertEqual(self.row("--all", "recipients_day", "total"), (3, 5, "*"))
        self.assertEqual(self.ask("queue", "release", "--all")["accounts"], 2)
        self.leaves(b, 5)


class Size(LimitCase):
    settings = {"limits.user_queued_size": "100 KiB"}

    def test_a_held_account_cannot_fill_the_disk(self):
        def large():
            client.sendmail(client.user, strangers(1), "Subject: large\r\n\r\n" + "some text\r\n" * 5000)
        client = self.sender("flooder")
        self.server.ctl("queue", "hold", "--account", client.user)
        large()
        large()
        self.assertRaisesRegex(smtplib.SMTPDataError, "452.*waiting to leave", large)
        send(client, client.user)
        self.leaves(self.sender("neighbour"), 1)
        self.server.ctl("queue", "release", "--from", client.user)
        self.wait_queued([])
        large()
        self.remote.wait_messages(4)


if __name__ == "__main__":
    case.main()
