#!/usr/bin/env python3
"""Quotas as senders and users meet them: what a mailbox takes, the replies, IMAP QUOTA, and the warnings."""
# Covers: storage/apply/**

import email
import email.policy
import itertools
import os
import re
import signal
import tempfile
import time
from email.message import EmailMessage
from typing import cast

import case
import pillarbox
from polling import eventually
from queue_case import QueueCase, send
from sending import transact

STRANGER = "stranger@far.test"
NEARLY, FULL, HELD = "Your mailbox is nearly full", "Your mailbox is full", "Your outgoing mail is held"
NUMBERS = itertools.count()


def make_message(size: int, author: str = STRANGER) -> bytes:
    """Of exactly this size."""
    head = f"From: {author}\r\nSubject: mail\r\n\r\n".encode()
    lines, rest = divmod(size - len(head) - 2, 80)
    return head + (b"x" * 78 + b"\r\n") * lines + b"x" * rest + b"\r\n"


class QuotaCase(QueueCase):
    def user(self, quota: int = 0, used: int = 0, script: str = "") -> str:
        """What is used lies in Archive."""
        user = self.server.add_user(f"u{next(NUMBERS)}", "--quota", str(quota))
        if script:
            self.server.ctl("sieve", "put", user, "--activate", "--no-wait",
                            stdin='require ["copy", "editheader", "fileinto", "vacation"];\n' + script)
        if used:
            self.wire_imap(user).append("Archive", make_message(used))
        return user

    def mails(self, user: str, mailbox: str = "INBOX") -> list[EmailMessage]:
        client = self.imap(user, mailbox)
        found = [self.body_of(client, uid) for uid in self.uids(client)]
        client.logout()
        return [cast(EmailMessage, email.message_from_bytes(octets, policy=email.policy.default)) for octets in found]

    def count(self, user: str, mailbox: str = "INBOX") -> int:
        return sum(mail["Subject"] == "mail" for mail in self.mails(user, mailbox))

    def warnings(self, user: str) -> list[str]:
        """The entry that causes one queues it, so none is on its way when no notice is left."""
        self.wait_queued([], "--state", "notice")
        return [mail["Subject"] for mail in self.mails(user) if mail["Subject"] != "mail"]

    def rcpt(self, user: str) -> int:
        client = self.wire_smtp()
        client.ask(f"MAIL FROM:<{STRANGER}>")
        return int(client.ask(f"RCPT TO:<{user}>")[0])

    def empty(self, user: str, mailbox: str) -> None:
        client = self.wire_imap(user, mailbox)
        client.must("STORE 1:* +FLAGS (\\Deleted)")
        client.must("CLOSE")


class OneShard(QuotaCase):
    settings = {"storage.shards": "1", "limits.user_recipients_hour": "2"}

    # --- what a mailbox takes ---

    def test_every_way_in_takes_the_delivery_that_crosses_the_quota_and_no_other(self) -> None:
        colleague = self.user()
        ways = [(self.smtp(), STRANGER, 9000, ()), (self.smtp(), STRANGER, 300000, ("SIZE=300000",)),
                (self.lmtp(), STRANGER, 9000, ()), (self.submission(colleague), colleague, 9000, ())]
        for client, sender, size, options in ways:
            user = self.user(5000, 4999)
            replies = [transact(client, sender, [user], make_message(size, sender), *options)[:9] for _ in range(2)]
            client.rset()
            self.assertEqual((replies, self.count(user)), (["250 2.0.0", "452 4.2.2"], 1))

    def test_all_copies_of_a_script_are_one_delivery(self) -> None:
        user = self.user(5000, script='keep; fileinto "Archive"; addheader "X-Mine" "yes"; fileinto "Junk";')
        self.smtp().sendmail(STRANGER, [user], make_message(9000))
        eventually(lambda: self.count(user, "Junk"), "the edited copy")
        self.assertEqual([self.count(user), self.count(user, "Archive"), self.rcpt(user)], [1, 1, 452])

    def test_a_mailbox_that_fills_after_rcpt_makes_nobody_get_the_mail_again(self) -> None:
        user, other, client = self.user(5000), self.user(), self.smtp()
        client.ehlo()
        self.assertEqual([client.mail(STRANGER)[0], client.rcpt(other)[0], client.rcpt(user)[0]], [250] * 3)
        self.deliver(user, make_message(9000))
        self.assertEqual(client.data(make_message(100))[0], 250)
        self.assertEqual([self.count(other), self.count(user)], [1, 1])
        self.server.ctl("user", "quota", user, "0")
        eventually(lambda: self.count(user) == 2, "the copy that waits")

    def test_a_full_mailbox_is_refused_at_rcpt_also_with_data_behind_it(self) -> None:
        user, client = self.user(5000), self.wire_smtp()
        self.deliver(user, make_message(9000))
        client.send(f"MAIL FROM:<{STRANGER}>\r\nRCPT TO:<{user}>\r\nDATA\r\n")
        self.assertEqual([client.reply()[0] for _ in range(3)], [250, 452, 554])

    def test_only_a_script_that_can_forward_without_a_copy_passes_rcpt(self) -> None:
        user = self.user(5000, 5000, 'if size :over 1K { redirect "on@far.test"; }')
        self.assertEqual([transact(self.smtp(), STRANGER, [user], make_message(size))[:3] for size in (2000, 100)], ["250", "452"])
        self.remote.wait_messages(to="on@far.test")
        self.assertEqual(self.rcpt(self.user(5000, 5000, 'redirect :copy "on@far.test";')), 452)

    def test_a_full_mailbox_can_be_emptied_by_way_of_trash(self) -> None:
        user = self.user(50000, 48000)
        self.deliver(user, make_message(20000))
        client = self.wire_imap(user, "INBOX")
        replies = [" ".join(client.ask(f"COPY 1 {to}")[:2]) for to in ("Junk", "Trash", "Trash")]
        self.assertEqual([reply[:8] for reply in replies], ["NO [OVER", "OK [COPY", "NO [OVER"])

    # --- IMAP QUOTA ---

    def test_a_client_reads_the_quota_and_cannot_set_it(self) -> None:
        user = self.user(1000000, 2049)
        client = self.wire_imap(user)
        self.assertLessEqual({b"QUOTA", b"QUOTA=RES-STORAGE", b"QUOTA=RES-MESSAGE"}, set(client.must("CAPABILITY")[0].split()))
        self.assertEqual(client.must('GETQUOTAROOT "Not there"'), [b'* QUOTAROOT "Not there" ""', b'* QUOTA "" (STORAGE 3 976)'])
        self.assertEqual([client.ask(command)[0] for command in ('SETQUOTA "" (STORAGE 1)', "GETQUOTA other")], ["NO", "NO"])
        for limits, resources in (("1MiB", "7"), b"STORAGE 3 1024 MESSAGE 1 7"), (("0", "7"), b"MESSAGE 1 7"), (("0", "0"), b""):
            self.server.ctl("user", "quota", user, *limits)
            self.assertEqual(client.must('GETQUOTA ""'), [b'* QUOTA "" (%s)' % resources])
        self.assertRegex(b"\n".join(client.must("GETQUOTAROOT INBOX")), rb'^\* QUOTAROOT "?INBOX"?$')

    def test_status_tells_what_an_expunge_would_free(self) -> None:
        client = self.wire_imap(self.user())
        for size, flags in (700, "(\\Deleted) "), (5000, ""), (300, "(\\Deleted) "):
            client.append("Junk", make_message(size), flags)
        self.assertIn(b"(DELETED 2 DELETED-STORAGE 1000)", client.must("STATUS Junk (DELETED DELETED-STORAGE)")[0])
        listed = b"\n".join(client.must('LIST "" * RETURN (STATUS (DELETED-STORAGE))'))
        self.assertEqual(re.findall(rb'STATUS "?(\w+)"? \(DELETED-STORAGE ([1-9]\d*)', listed), [(b"Junk", b"1000")])

    # --- warnings ---

    def test_each_warning_comes_once_and_again_after_the_use_has_fallen(self) -> None:
        user = self.user(100000, 91000)
        self.assertEqual(self.warnings(user), [])
        for size, told in (100, [NEARLY]), (100, [NEARLY]), (20000, [NEARLY, FULL]):
            self.deliver(user, make_message(size))
            self.assertEqual(self.warnings(user), told)
        self.assertEqual((self.rcpt(user), self.warnings(user)), (452, [NEARLY, FULL]))
        self.assertRegex(self.mails(user)[1].get_content(), rf"{user} is 91 % full: it holds 89\.\d KiB / 97\.6 KiB")
        self.empty(user, "Archive")
        self.wire_imap(user).append("Archive", make_message(70000))
        self.deliver(user, make_message(100))
        self.assertEqual(self.warnings(user), [NEARLY, FULL, NEARLY])

    def test_a_refused_delivery_warns_and_no_script_sees_the_warning(self) -> None:
        script = 'fileinto "Junk"; redirect "seen@far.test"; vacation "Away.";'
        for client in self.smtp(), self.lmtp():
            user = self.user(5000, 5000, script)
            for _ in range(2):
                self.assertRegex(transact(client, STRANGER, [user], make_message(100)), "^452 ")
                client.rset()
            self.assertEqual(self.warnings(user), [FULL])
        self.assertEqual(self.queued() + self.remote.messages_to("seen@far.test"), [])

    def test_a_user_is_told_once_of_each_hold(self) -> None:
        user = self.user(5000, 5000)
        client = self.submission(user)
        for hold in 1, 2:
            send(client, "a@far.test", "b@far.test", "c@far.test")
            send(client, "d@far.test")
            self.assertEqual(self.warnings(user), [HELD] * hold)
            self.server.ctl("queue", "release", "--from", user)
        self.assertIn("more than 2 recipients in an hour", self.mails(user)[0].get_content())
        self.wait_queued([])


class Configured(QuotaCase):
    @classmethod
    def setUpClass(cls) -> None:
        text = tempfile.NamedTemporaryFile()
        cls.addClassCleanup(text.close)
        text.write("Postfach zu %{percent} % gefüllt\r\nGrüße an %{user}, 100%{\r\n".encode("utf-8-sig"))
        text.flush()
        cls.settings = {"storage.shards": "2", "quota.warn_percent": "50", "quota.full_percent": "0", "quota.warn_file": text.name,
                        "relay.warn_after": "1 s"}
        super().setUpClass()

    def shard_of(self, user: str) -> int:
        return int(self.ask("user", "show", user)["shard"])

    def test_a_handoff_warns_in_the_operators_words_and_once_over_a_move_and_a_crash(self) -> None:
        user, other = self.user(1000000, 600000), self.user()
        self.assertNotEqual(self.shard_of(user), self.shard_of(other))
        self.server.ctl("queue", "stop")
        self.smtp().sendmail(STRANGER, [other, user], make_message(100))
        self.wait_queued([user], "--state", "notice")
        self.server.ctl("account", "move", user, "--to-shard", str(self.shard_of(other)))
        self.server.kill9()
        self.assertEqual(self.server.check()[0], 0)
        self.server.restart()
        self.server.ctl("queue", "start")
        self.assertEqual(self.warnings(user), ["Postfach zu 60 % gefüllt"])
        self.deliver(user, make_message(500000))
        self.assertEqual(len(self.warnings(user)), 1)
        self.assertEqual(self.mails(user)[1].get_content().strip(), f"Grüße an {user}, 100%{{")

    def test_a_full_mailbox_does_not_stop_a_submission_and_its_writer_is_told(self) -> None:
        near, far = self.user(5000, 5000), self.user(5000, 5000)
        writer, other = self.user(), self.user()
        self.assertEqual([self.shard_of(user) == self.shard_of(writer) for user in (near, far, other)], [True, False, False])
        client = self.submission(writer)
        orders = [[other, near], [other, far], [near, other], [near, far, other, "client@far.test"]]
        for number, to in enumerate(orders, 1):
            self.assertRegex(transact(client, writer, to, make_message(100, writer)), "^250 .* waits for room in a full mailbox$")
            notices = self.mails(writer)
            self.assertEqual([mail["Subject"] for mail in notices], ["Your message is delayed"] * number)
            self.assertEqual(re.findall(r"\S+@\S+", notices[-1].get_content()), [user for user in to if user in (near, far)])
        self.assertEqual([client.mail(writer)[0], client.rcpt(other)[0], client.rcpt(near, ["NOTIFY=FAILURE"])[0]], [250] * 3)
        self.assertEqual(client.data(make_message(100, writer))[0], 250)
        self.assertEqual(len(self.mails(writer)), len(orders))
        self.remote.wait_messages(to="client@far.test")
        eventually(lambda: self.count(other) == 5, "the copies for the mailbox that has room")
        self.assertEqual([self.count(near), self.count(far)], [0, 0])
        for user in near, far:
            self.server.ctl("user", "quota", user, "0")
        eventually(lambda: [self.count(near), self.count(far)] == [4, 2], "the copies that have waited")
        self.wait_queued([])

    def test_the_warning_of_a_delay_promises_no_retry_of_held_mail(self) -> None:
        user = self.user()
        self.server.ctl("queue", "stop")
        self.server.ctl("queue", "hold", send(self.submission(user), "held@far.test"))
        self.server.ctl("queue", "start")
        [warning] = eventually(lambda: self.mails(user), "the warning of the delay")
        self.assertIn("until your postmaster releases it", warning.as_string())
        self.assertNotRegex(warning.as_string(), "tried again|Will-Retry")

    def test_a_text_that_cannot_be_used_stops_the_start(self) -> None:
        with self.assertRaisesRegex(pillarbox.ServerError, "quota.full_file.*subject in its first line"):
            pillarbox.Server({"quota.full_file": os.devnull}).start()


class Stalled(case.ServerCase):
    users = ("alice",)

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = pillarbox.Server({"storage.shards": "1", "frontend.rpc_timeout": "6 s"}, split=True).start()
        cls.server.add_domain()
        cls.server.add_user("alice")

    def test_a_delivery_whose_answer_is_late_is_not_sent_again(self) -> None:
        client, storage = self.lmtp(), self.server.processes[0].process
        client.ehlo()
        self.assertEqual([client.mail(STRANGER)[0], client.rcpt(self.address("alice"))[0], client.docmd("DATA")[0]], [250, 250, 354])
        pillarbox.suspend(storage.pid)
        try:
            client.send(make_message(100) + b".\r\n")
            time.sleep(7)
        finally:
            storage.send_signal(signal.SIGCONT)
        self.assertEqual(client.getreply()[0], 250)
        self.assertEqual(len(self.uids(self.imap("alice", "INBOX"))), 1)


if __name__ == "__main__":
    case.main()
