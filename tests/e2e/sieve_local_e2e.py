#!/usr/bin/env python3
"""Mail that scripts send to our own users, and DSNs: a relay takes it through the recipient's scripts, exactly once."""
# Covers: frontend/sieve_host frontend/sieve/compose frontend/relay/local

import email
import email.policy
import random
from email.message import EmailMessage
from typing import Callable, cast

import case
from polling import eventually
from queue_case import QueueCase, send
from remote import Rule

REQUIRE = ('require ["copy", "editheader", "enotify", "envelope", "fileinto", "mailbox", "redirect-dsn", "reject", '
           '"vacation-seconds"];\n')
STRANGER = "stranger@far.test"


class LocalCase(QueueCase):
    settings = {"storage.shards": "2", **case.NO_WARNINGS}

    def user(self, name: str, script: str = "", *options: str) -> str:
        address = self.server.add_user(name, *options)
        if script:
            self.server.ctl("sieve", "put", address, "--activate", "--no-wait", stdin=REQUIRE + script)
        return address

    def shard_of(self, user: str) -> int:
        return int(self.ask("user", "show", user)["shard"])

    def user_by_shard(self, name: str, script: str, fits: Callable[[int], bool]) -> str:
        return next(user for user in (self.user(f"{name}{i}", script) for i in range(50)) if fits(self.shard_of(user)))

    def write(self, to: str, sender: str = STRANGER, subject: str = "hello", body: bytes = b"Hello.\r\n") -> None:
        octets = f"From: {sender}\r\nTo: {to}\r\nSubject: {subject}\r\n\r\n".encode() + body
        proof = [] if sender in (STRANGER, "") else ["NOTIFY=FAILURE"]
        self.assertEqual(self.lmtp().sendmail(sender, [to], octets, rcpt_options=proof), {})

    def stored(self, user: str, mailbox: str = "INBOX") -> list[bytes]:
        client = self.imap(user)
        found = [self.body_of(client, uid) for uid in self.uids(client)] if client.select(mailbox)[0] == "OK" else []
        client.logout()
        return found

    def wait_mail(self, user: str, mailbox: str = "INBOX") -> EmailMessage:
        """The one message there, when the queue has come to rest."""
        eventually(lambda: self.stored(user, mailbox), f"mail in {mailbox} of {user}")
        self.wait_queued([])
        [octets] = self.stored(user, mailbox)
        return cast(EmailMessage, email.message_from_bytes(octets, policy=email.policy.default))

    def hold_queue(self) -> None:
        self.server.ctl("queue", "stop")
        self.addCleanup(self.server.ctl, "queue", "start")


class Colleagues(LocalCase):
    """The smarthost takes all that leaves, and must get none of this mail."""

    def tearDown(self) -> None:
        self.assertEqual(self.remote.commands("RCPT"), [])

    def test_a_redirect_goes_through_the_colleagues_own_rules(self) -> None:
        deputy = self.user("deputy", 'if envelope "from" "stranger@far.test" { fileinto :create "Taken over"; }')
        boss = self.user("boss", f'redirect "{deputy}";')
        self.hold_queue()
        self.write(boss)
        [parcel] = self.ask("queue", "list", "--site", "local delivery")
        self.assertEqual(parcel["to"], [deputy])
        self.assertRegex(self.server.ctl("queue", "show", parcel["id"]).stdout, r"site +local delivery\n")
        self.server.ctl("queue", "start")
        mail = self.wait_mail(deputy, '"Taken over"')
        self.assertEqual(mail.get_all("Return-Path"), [f"<{STRANGER}>"])
        self.assertEqual(mail["X-Sieve-Redirected-From"], boss)
        self.assertEqual(self.stored(boss) + self.stored(deputy), [])
        self.assertIn("delivered to a user of this system", self.server.ctl("trace", parcel["id"]).stdout)

    def test_a_detail_finds_its_folder(self) -> None:
        filer = self.user("filer")
        self.ok(self.imap(filer).create("Bills"))
        self.write(self.user("payer", 'redirect "filer+bills@example.test";'))
        self.assertEqual(self.wait_mail(filer, "Bills")["Subject"], "hello")

    def test_a_large_message_arrives_whole(self) -> None:
        body = random.Random(1).randbytes(1 << 20).hex("\n", 38).replace("\n", "\r\n").encode() + b"\r\n"
        archive = self.user("archive", 'if size :over 2M { fileinto :create "Large"; }')
        self.write(self.user("camera", f'redirect "{archive}";'), body=body)
        self.wait_mail(archive, "Large")
        self.assertTrue(self.stored(archive, "Large")[0].endswith(b"\r\nSubject: hello\r\n\r\n" + body))

    def test_two_users_who_redirect_to_each_other_do_not_loop_or_lose_mail(self) -> None:
        forget = 'deleteheader "X-Sieve-Redirected-From";'
        ping = self.user("ping", f'{forget} redirect "pong@example.test";')
        pong = self.user("pong", f'{forget} redirect "{ping}";')
        self.write(ping)
        self.assertEqual(self.wait_mail(ping).get_all("X-Sieve-Redirected-From"), [pong, ping])
        self.assertEqual(self.stored(pong), [])

    def test_a_team_whose_members_redirect_to_its_alias_does_not_multiply_a_message(self) -> None:
        team = [self.user(f"member{n}", 'redirect :copy "team@example.test";') for n in range(4)]
        self.server.ctl("alias", "add", "team@example.test", *team)
        self.deliver("team", b"Message-ID: <once@far.test>\r\nSubject: hello\r\n\r\nHello.\r\n", STRANGER)
        self.wait_queued([])
        self.assertEqual([len(self.stored(member)) for member in team], [1] * 4)
        self.server.ctl("alias", "add", "staff@example.test", *team)
        self.deliver("staff", b"Subject: without an id\r\n\r\nHello.\r\n", STRANGER)
        self.wait_queued([])
        for member in team:  # both messages and each member's redirect; more only if a redirect overtakes the message
            self.assertIn(len(self.stored(member)), range(2 + 4, 17))

    def test_a_colleague_gets_one_vacation_reply(self) -> None:
        correspondent = self.user("correspondent")
        away = self.user("away", 'vacation :subject "Grüße aus Köln" "Zurück am Montag.";')
        self.write(away, correspondent)
        self.write(away, correspondent)
        reply = self.wait_mail(correspondent)
        self.assertEqual((reply["Return-Path"], reply["From"], reply["Subject"]), ("<>", away, "Grüße aus Köln"))
        self.assertEqual(reply.get_content(), "Zurück am Montag.\r\n")
        self.assertEqual(len(self.stored(away)), 2)

    def test_two_on_holiday_do_not_answer_each_other(self) -> None:
        sea = self.user("sea", 'vacation :seconds 0 "At the sea.";')
        alps = self.user("alps", 'vacation :seconds 0 "In the Alps.";')
        self.write(alps, sea)
        self.assertEqual(self.wait_mail(sea).get_content(), "In the Alps.\r\n")
        self.assertEqual(self.wait_mail(alps)["Subject"], "hello")

    def test_two_who_notify_each_other_do_not_loop(self) -> None:
        bell = self.user("bell", 'notify :message "ring" "mailto:horn@example.test";')
        horn = self.user("horn", f'notify :message "toot" "mailto:{bell}";')
        self.write(bell)
        self.assertEqual(self.wait_mail(horn)["Subject"], "ring")
        self.assertEqual(self.wait_mail(bell)["Subject"], "hello")

    def test_a_colleagues_reject_is_told_to_the_sender(self) -> None:
        writer = self.user("writer")
        grumpy = self.user("grumpy", 'reject "Not today. Grüße";')
        self.write(self.user("passer", f'redirect "{grumpy}";'), writer)
        report = self.wait_mail(writer).as_bytes().decode()
        self.assertIn("Status: 5.7.1", report)
        self.assertIn("Not today. Grüße", report)
        self.assertEqual(self.stored(grumpy), [])

    def test_a_refusal_in_another_shard_is_told_to_the_sender(self) -> None:
        """The relay still remembers the address, so the parcel has left the queue when the refusal comes."""
        hopeful, leaver = self.user("hopeful"), self.user("leaver")
        stayer = self.user_by_shard("stayer", f'redirect "{leaver}";', lambda shard: shard != self.shard_of(leaver))
        self.hold_queue()
        self.write(stayer, hopeful)
        self.server.ctl("user", "remove", leaver)
        self.server.ctl("queue", "start")
        report = self.wait_mail(hopeful).as_string()
        self.assertIn("Status: 5.1.1", report)
        self.assertIn("Subject: hello", report)

    def test_mail_for_a_full_mailbox_waits_for_room(self) -> None:
        full = self.fill(self.user("full"))
        self.write(self.user_by_shard("feeder", f'redirect "{full}";', lambda shard: shard == self.shard_of(full)))
        eventually(lambda: [parcel["status"] for parcel in self.ask("queue", "list")] == ["4.2.2"], "the first attempt")
        self.server.ctl("user", "quota", full, "1MiB")
        self.assertEqual(self.wait_mail(full)["Subject"], "hello")


class Bounces(LocalCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.remote.rules.append(Rule("RCPT", "550 5.1.1 no such user"))

    def bounce(self, name: str, script: str) -> tuple[str, str]:
        """The user, and the id of the user's message that is refused."""
        user = self.user(name, script)
        return user, send(self.submission(user), f"{name}@far.test")

    def test_a_rule_files_a_dsn(self) -> None:
        user, _ = self.bounce("tidy", 'if envelope "from" "" { fileinto :create "Bounces"; }')
        self.assertEqual(self.wait_mail(user, "Bounces").get_content_type(), "multipart/report")
        self.assertEqual(self.stored(user), [])

    def test_a_redirect_that_fails_comes_back_to_its_owner_if_its_sender_is_not_proven(self) -> None:
        user, careful = self.user("forwarder", 'redirect "gone@far.test";'), self.user("careful", 'redirect :copy "gone@far.test";')
        for to in user, careful:
            self.write(to, body=b"The only copy.\r\n")
        report = self.wait_mail(user)
        self.assertEqual(report.get_content_type(), "multipart/report")
        self.assertIn(b"The only copy.", report.as_bytes())
        self.assertEqual([email.message_from_bytes(m).get_content_type() for m in self.stored(careful)], ["text/plain", "multipart/report"])

    def test_a_rejected_dsn_is_dropped(self) -> None:
        user, msg = self.bounce("deaf", 'reject "No.";')
        eventually(lambda: "dropped" in self.events(msg), "the end of the notice")
        self.assertEqual(self.queued() + self.stored(user), [])

    def test_a_dsn_that_is_redirected_in_vain_brings_no_further_one(self) -> None:
        user, msg = self.bounce("moved", 'redirect :copy :notify "FAILURE" "gone@far.test";')
        eventually(lambda: self.events(msg).count("failed") == 2, "the failure of the redirect")
        self.assertEqual(self.wait_mail(user).get_content_type(), "multipart/report")


class Crashes(LocalCase):
    settings = {**LocalCase.settings, "relay.lease": "1 s"}

    def test_a_user_who_has_gone_meanwhile_is_told_to_the_sender(self) -> None:
        hopeful, leaver = self.user("hopeful"), self.user("leaver")
        self.hold_queue()
        self.write(self.user("stayer", f'redirect "{leaver}";'), hopeful)
        self.server.ctl("user", "remove", leaver)
        self.server.kill9()  # the relay forgets the address
        self.server.restart()
        self.server.ctl("queue", "start")
        self.assertIn("Status: 5.1.1", self.wait_mail(hopeful).as_string())

    def test_kill_9_leaves_exactly_one_copy_of_each(self) -> None:
        """The users lie in several shards, and the server dies again and again while it delivers to them."""
        readers = [self.user(f"reader{i}", 'fileinto :create "Filed";') for i in range(3)]
        hub = self.user("hub", "".join(f'redirect "{reader}";' for reader in readers))
        subjects = [f"letter {i:02}" for i in range(30)]
        self.hold_queue()
        for subject in subjects:
            self.write(hub, subject=subject)
        self.server.ctl("queue", "start")
        for fault in ("reply.before:6", "commit.before:6", ""):
            self.server.kill9()
            self.server.environment = {"PILLARBOX_FAULT": fault} if fault else {}
            self.server.launch()
            if fault:
                eventually(lambda: not all(p.alive() for p in self.server.processes), f"death at {fault}")
        self.server.wait_ready()
        self.wait_queued([])
        for reader in readers:
            eventually(lambda: len(self.stored(reader, "Filed")) >= len(subjects), f"the mail of {reader}")
            self.assertEqual(sorted(email.message_from_bytes(m)["Subject"] for m in self.stored(reader, "Filed")), subjects)


if __name__ == "__main__":
    case.main()
