#!/usr/bin/env python3
"""Mail that got a 250 and is given up: its proven sender hears of it, else the account that it was for, else it is held."""
# Covers: frontend/relay/notices storage/queue storage/apply/op

import base64
import email
import email.policy
import os
import tempfile
from unittest import mock

import case
import dkim_sign
import health
from compression_e2e import metric, noise
from dns_lab import DnsLab
from polling import eventually
from remote import Rule
from reports import outcomes, wait_inbox
from sending import SendingCase, make_message, transact
from wall_clock import WallClock

DAY_S = 86400
CONTENT = "what only the recipient may read\r\n"
STRANGER = "stranger@forged.test"
RECORDS = """
proven.test TXT "v=spf1 ip4:127.0.0.1 -all"
forged.test TXT "v=spf1 -all"
signed.test TXT "v=spf1 -all"
"""


class Case(SendingCase):
    records = ""

    @classmethod
    def setUpClass(cls):
        lab = cls.enterClassContext(DnsLab(RECORDS + cls.records))
        cls.settings = {**lab.settings(), **case.NO_WARNINGS, "storage.shards": "2", **cls.settings}
        super().setUpClass()
        cls.remote.rules = [Rule("RCPT", "550 5.1.1 no such user", match="<gone")]

    def alias(self, name, *targets):
        self.server.ctl("alias", "add", "--forward", self.address(name), *targets)
        return self.address(name)

    def forwarder(self, name):
        """A user whose forward keeps no copy, and is refused."""
        return self.alias(self.new_user(name), f"gone-{name}@far.test")

    def scripted(self, name, script):
        user = self.new_user(name)
        self.server.ctl("sieve", "put", user, "--activate", "--no-wait", stdin='require "reject";\n' + script)
        return user

    def receive(self, sender, *recipients, octets=None):
        self.assertRegex(transact(self.smtp(), sender, recipients, octets or make_message(sender or STRANGER, body=CONTENT)), "^250 ")

    def sender_is_told(self, sender, *expected):
        left = self.left_for(sender)
        self.assertEqual((left.sender, CONTENT.encode() in left.data, b"Subject: a letter" in left.data), ("", False, True))
        self.assertEqual(outcomes([email.message_from_bytes(left.data, policy=email.policy.SMTP)]), [(to, "failed", status) for to, status in expected])

    def owner_is_told(self, user, to, status):
        """Returns the last part of the notice."""
        notice, = wait_inbox(self.imap(user))
        self.assertEqual((notice["Subject"], notice["Return-Path"]), ("A message for you could not be delivered", "<>"))
        self.assertEqual(outcomes([notice]), [(to, "failed", status)])
        self.assertEqual(self.remote.messages_to(STRANGER), [])
        return notice.get_payload(2)

    def wait_held(self, address):
        self.wait_queued([address], "--to", address, "--state", "held", "--site", "undeliverable mail")


class AtOnce(Case):
    @classmethod
    def setUpClass(cls):
        cls.key = dkim_sign.Key()
        cls.records = cls.key.record("signed.test")
        super().setUpClass()

    def test_a_refused_forward_is_told_to_a_sender_who_passes_spf(self):
        user = self.forwarder("spf")
        self.receive("user@proven.test", user)
        self.receive("alias@proven.test", self.alias("list", "gone-list@far.test"))
        self.sender_is_told("user@proven.test", (user, "5.1.1"))
        self.sender_is_told("alias@proven.test", (self.address("list"), "5.1.1"))
        self.stored(user, 0)

    def test_a_bounce_names_the_given_address_and_reveals_no_target(self):
        self.remote.rules.append(Rule("RCPT", "550 5.1.1 <secret@private.test> is unknown", match="<secret"))
        redirects = self.scripted("hides", 'redirect "secret-r@private.test";')
        given = [self.alias("pair", "secret-1@private.test", "secret-2@private.test"), self.alias(self.new_user("moved"), "secret-f@private.test"),
                 redirects, self.alias("front", redirects),
                 self.alias("chain", self.scripted("secret-user", f'redirect "{self.alias("secret-team", redirects)}";'))]
        for n, address in enumerate(given):
            self.receive(f"given{n}@proven.test", address)
        writer, many = self.new_user("writer"), [self.alias(f"many{n}", f"secret-m{n}@private.test") for n in range(7)]
        self.submission(writer).sendmail(writer, many + ["gone-direct@far.test"], make_message(writer))
        for n, address in enumerate(given):
            self.sender_is_told(f"given{n}@proven.test", (address, "5.1.1"))
            left = self.left_for(f"given{n}@proven.test").data
            self.assertIn(f"To:     {address}\r\n".encode(), left)
            self.assertNotRegex(left, rb"secret|private\.test|Remote-MTA|Server:")
        client = self.imap(writer)
        eventually(lambda: len(outcomes(wait_inbox(client))) == 8, "the DSNs")
        self.assertEqual([to for to, _, _ in outcomes(wait_inbox(client))], ["gone-direct@far.test"] + many)
        self.assertNotRegex(b"".join(map(bytes, wait_inbox(client))), rb"secret|private\.test")

    def test_a_reject_of_one_target_names_the_given_address_and_not_the_target(self):
        self.server.add_domain("private.test")
        takes = self.new_user("takes")
        for n, (domain, signatures) in enumerate((("example.test", 2), ("private.test", 0))):
            refuses = self.scripted(f"secret-refuses@{domain}", 'require "reject"; reject "No, thank you.";')
            given = self.alias(self.new_user(f"both{n}"), takes, refuses)
            self.receive(f"partly{n}@proven.test", given)
            notice = self.left_for(f"partly{n}@proven.test").data
            self.assertIn(f"Final-Recipient: rfc822; {given}\r\n".encode(), notice)
            self.assertRegex(notice, rb"(?sm)^From: <MAILER-DAEMON@.*No, thank you")
            self.assertNotRegex(notice, rb"secret|private\.test")
            self.assertEqual(notice.count(b"DKIM-Signature:"), signatures)

    def test_only_a_signature_of_the_reverse_paths_own_domain_proves_it(self):
        user = self.forwarder("dkim")
        signed = self.key.sign(make_message("author@signed.test", body=CONTENT), "signed.test")
        self.receive("own@signed.test", user, octets=signed)
        self.receive(STRANGER, user, octets=signed)
        self.sender_is_told("own@signed.test", (user, "5.1.1"))
        self.owner_is_told(user, "gone-dkim@far.test", "5.1.1")

    def test_on_lmtp_a_notify_that_asks_proves_the_sender(self):
        user = self.forwarder("lmtp")
        self.lmtp().sendmail("asks@forged.test", [user], make_message(body=CONTENT), rcpt_options=["NOTIFY=FAILURE"])
        self.lmtp().sendmail("silent@proven.test", [user], make_message(body=CONTENT))
        self.sender_is_told("asks@forged.test", (user, "5.1.1"))
        self.owner_is_told(user, "gone-lmtp@far.test", "5.1.1")

    def test_a_refused_forward_of_anybody_else_goes_to_its_owner_whole(self):
        claimed = self.new_user("claimed")
        for i, (sender, body) in enumerate([(STRANGER, CONTENT * 12000), ("", CONTENT), (claimed, CONTENT)]):
            user = self.forwarder(f"owner{i}")
            self.receive(sender, user, octets=make_message(STRANGER, body=body))
            attached = self.owner_is_told(user, f"gone-owner{i}@far.test", "5.1.1")
            self.assertEqual((attached.get_content_type(), attached.get_payload(0).get_payload()), ("message/rfc822", body))
        self.stored(claimed, 0)

    def test_a_full_mailbox_gets_a_short_notice(self):
        user = self.fill(self.forwarder("full"))
        self.receive(STRANGER, user, octets=make_message(STRANGER, "X-Padding: many fields\r\n" * 2000, CONTENT))
        header = self.owner_is_told(user, "gone-full@far.test", "5.1.1")
        self.assertEqual(header.get_content().split(), ["From:", STRANGER, "Subject:", "a", "letter"])

    def test_mail_of_an_alias_is_held_until_the_operator_releases_it(self):
        self.remote.rules.append(Rule("RCPT", "550 5.7.1 not now", match="<fixed"))
        self.receive(STRANGER, self.alias("nobodys", "fixed@far.test"))
        self.wait_held("fixed@far.test")
        eventually(lambda: metric(self.server, "queue_undeliverable") >= 1, "the gauge")
        health.finds(self.server, "PillarboxMailUndeliverable")
        self.remote.rules.pop()
        self.server.ctl("queue", "release", "--to", "fixed@far.test")
        self.assertIn(CONTENT.encode(), self.left_for("fixed@far.test").data)

    def test_a_notice_for_a_large_list_goes_to_the_forwarding_user(self):
        staff = self.alias("staff", *(self.alias(f"part{n}", *(f"m{n}-{k}@far.test" for k in range(100))) for n in range(4)))
        forwards = self.forwarder("writes-to-staff")
        self.lmtp().sendmail(staff, [forwards], make_message(body=CONTENT), rcpt_options=["NOTIFY=FAILURE"])
        self.assertEqual(self.owner_is_told(forwards, "gone-writes-to-staff@far.test", "5.1.1").get_payload(0).get_payload(), CONTENT)

    def test_a_dsn_that_is_refused_causes_nothing(self):
        user = self.forwarder("twice")
        self.receive("gone-sender@proven.test", user)
        eventually(lambda: self.events("gone-sender@proven.test").count("failed") == 2, "the failures of the forward and of its DSN")
        self.assertEqual(self.queued("--to", "gone-sender@proven.test"), [])
        self.stored(user, 0)

    def test_refused_automatic_mail_causes_nothing(self):
        keeps = self.new_user("keeps")
        self.receive("", self.alias(keeps, keeps, "gone-bounce@far.test"))
        self.receive("gone-origin@forged.test", self.alias("onward", "onward@far.test"))
        self.receive("", self.left_for("onward@far.test").sender)
        away = self.scripted("away", 'require "vacation"; vacation "Back on Monday.";')
        self.receive("gone-writer@proven.test", away, octets=make_message(STRANGER, f"To: {away}\r\n"))
        for address in ("gone-bounce@far.test", "gone-origin@forged.test", "gone-writer@proven.test"):
            eventually(lambda: "failed" in self.events(address), f"the refusal of {address}")
            self.assertEqual(self.queued("--to", address), [])
        self.stored(keeps, 1)
        self.stored(away, 1)

    def test_a_loop_of_one_of_several_recipients_is_told(self):
        looping, other = self.forwarder("looping"), self.new_user("beside")
        self.receive("loop@proven.test", looping, other, octets=make_message(STRANGER, f"Delivered-To: {looping}\r\n", CONTENT))
        self.sender_is_told("loop@proven.test", (looping, "5.4.6"))

    def test_users_who_are_removed_before_the_data_are_told_of(self):
        users = [self.new_user(f"late{i}") for i in range(3)]  # in both shards
        client = self.smtp()
        client.ehlo()
        client.mail("late@proven.test")
        self.assertEqual([client.rcpt(user)[0] for user in users], [250] * 3)
        for user in users[1:]:
            self.server.ctl("user", "remove", user)
        self.assertEqual(client.data(make_message(body=CONTENT))[0], 250)
        self.stored(users[0], 1)
        eventually(lambda: all(any(user.encode() in m.data for m in self.remote.messages_to("late@proven.test")) for user in users[1:]), "the DSNs")

    def test_a_reject_for_one_of_several_is_told_to_a_sender_who_has_signed(self):
        signed = self.key.sign(make_message("rejected@signed.test"), "signed.test")
        self.receive("rejected@signed.test", self.scripted("picky", 'reject "not today";'), self.new_user("easy"), octets=signed)
        self.assertIn(b"not today", self.left_for("rejected@signed.test").data)

    def test_a_redirect_that_a_colleague_rejects_comes_back_to_its_owner(self):
        colleague = self.scripted("colleague", 'reject "no";')
        user = self.scripted("redirects", f'redirect "{colleague}";')
        self.receive(STRANGER, user)
        self.assertEqual(self.owner_is_told(user, colleague, "5.7.1").get_payload(0).get_payload(), CONTENT)


class Leavers(Case):
    """Aliases that name a user who was removed."""

    settings = {"storage.undelete_retention": "1 h"}

    def in_shard(self, name, shard):
        user = self.new_user(name)
        self.server.ctl("account", "move", user, "--to-shard", str(shard))
        return user

    def skipped(self, alias, count):
        """The targets that the trace names. Nothing was given up for them."""
        events = eventually(lambda: [e["event"] for e in self.ask("trace", alias)].count("skipped") >= count and self.ask("trace", alias), "the trace")
        self.assertEqual([e for e in events if e["event"] in ("failed", "held", "dsn")], [])
        self.wait_queued([], "--to", alias)
        self.assertEqual(self.queued("--state", "held"), [])
        return [e["account"] for e in events if e["event"] == "skipped"]

    def test_the_others_get_the_mail_by_every_way_in_and_the_trace_names_who_does_not(self):
        stays, left = self.new_user("stays"), self.new_user("left")
        everybody = self.alias("everybody", stays, self.alias("nested", left))
        self.receive(STRANGER, everybody)  # the frontend remembers the targets
        self.stored(left, 1)
        self.server.ctl("user", "remove", left)
        self.alias("everybody", stays, self.alias("nested", left))  # The removal has taken the user off both aliases.
        self.receive(STRANGER, everybody)
        self.receive("news@proven.test", everybody)
        self.deliver(everybody, make_message())
        self.submission(stays).sendmail(stays, [everybody], make_message(stays))
        self.stored(stays, 5)
        self.assertEqual(self.skipped(everybody, 4), [left] * 4)
        self.assertIn(f"to {everybody} was not delivered to the target {left}", self.server.ctl("trace", "--to", left, "--plain").stdout)
        self.assertRegex(transact(self.smtp(), STRANGER, ["nested@example.test"], make_message()), "^550 5.1.1")
        self.server.ctl("user", "restore", left)
        eventually(lambda: self.receive(STRANGER, everybody) or len(self.uids(self.imap(left, "INBOX"))) > 1, "mail for the restored user")

    def test_a_member_whose_forward_leads_only_to_the_removed_user_keeps_the_mail(self):
        plain, forwards, deputy = (self.new_user(name) for name in ("plain", "forwards", "deputy"))
        self.server.ctl("user", "remove", deputy)
        self.alias(forwards, deputy)
        desk = self.alias("desk", plain, forwards, "desk@far.test")
        self.receive(STRANGER, desk)
        self.left_for("desk@far.test")
        self.stored(plain, 1)
        self.stored(forwards, 1)
        self.assertEqual(self.skipped(desk, 1), [deputy])

    def test_members_who_are_removed_before_the_data_are_passed_over_in_either_shard(self):
        first, remains, other = self.in_shard("first", 1), self.in_shard("remains", 1), self.in_shard("other", 2)
        staff = self.alias("staff", first, remains, other)
        client = self.smtp()
        client.ehlo()
        self.assertEqual([client.mail(STRANGER)[0], client.rcpt(staff)[0]], [250, 250])
        for user in first, other:
            self.server.ctl("user", "remove", user)
        self.assertEqual(client.data(make_message(body=CONTENT))[0], 250)
        self.stored(remains, 1)
        self.assertEqual(len(self.skipped(staff, 2)), 2)
        self.assertNotIn("handoff.refused", self.server.logs())

    def test_a_member_who_is_removed_while_its_copy_waits_for_room_is_passed_over(self):
        members = [self.in_shard(f"waiter{shard}", shard) for shard in (1, 2)]
        for n, user in enumerate(members):  # either shard may be the first of the delivery
            full = self.fill(self.in_shard(f"full{n}", 2 - n))
            pair = self.alias(f"pair{n}", full, user)
            self.deliver(pair, make_message(), STRANGER)
            self.stored(user, 1)
            self.wait_queued([pair], "--state", "quota")
            self.server.ctl("user", "remove", full)
            self.assertEqual(len(self.skipped(pair, 1)), 1)
        self.assertNotIn("handoff.refused", self.server.logs())

    def test_an_interrupted_removal_keeps_no_other_member_from_the_mail(self):
        going, stays = self.in_shard("going", 1), self.in_shard("staying", 2)
        shift = self.alias("shift", going, stays)
        with mock.patch.dict(os.environ, PILLARBOX_FAULT="ctl.write:4"):
            self.assertNotEqual(self.server.ctl("user", "remove", going, check=False).returncode, 0)
        self.assertRegex(transact(self.smtp(), STRANGER, [going], make_message()), "^451 ")
        self.receive(STRANGER, shift)
        self.deliver(shift, make_message())
        self.submission(stays).sendmail(stays, [shift], make_message(stays))
        self.stored(stays, 3)
        self.assertEqual(len(self.skipped(shift, 3)), 3)

    def test_all_of_many_missing_members_are_traced_and_cause_no_refusal(self):
        gone = [f"gone{n:03}@example.test" for n in range(99)]
        first, second = (self.alias(name, self.new_user(name + "-member"), *gone) for name in ("hundred", "further"))
        self.receive(STRANGER, first)
        self.assertEqual(sorted(self.skipped(first, 99)), gone)
        client = self.smtp()
        client.ehlo()
        self.assertEqual([client.mail(STRANGER)[0], client.rcpt(first)[0], client.rcpt(second)[0]], [250, 250, 250])
        self.assertEqual(client.data(make_message())[0], 250)
        self.stored(self.address("further-member"), 1)


class ScheduledLeavers(Case):
    settings = {"storage.shards": "3"}
    in_shard = Leavers.in_shard

    @classmethod
    def setUpClass(cls):
        cls.clock = WallClock(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.environment = cls.clock.environment
        super().setUpClass()

    def test_scheduled_mail_comes_back_only_from_an_alias_that_has_nobody_left(self):
        sender, stays = self.in_shard("sender", 1), self.in_shard("stays", 3)
        near, far, moves = self.in_shard("near", 2), self.in_shard("far", 2), self.in_shard("moves", 1)
        self.server.ctl("account", "move", near, "--to-shard", "1")  # shard 2 keeps a forwarding row
        first, second = self.alias("first", near, stays), self.alias("second", self.alias("nested", far), stays)
        empty = self.alias("empty", near, moves, far)
        client, staged = self.submission(sender), base64.encodebytes(noise(200_000)).decode().replace("\n", "\r\n")
        for recipients in [first], [second], [first, second], [empty]:
            client.sendmail(sender, recipients, make_message(sender, body=staged), [f"HOLDFOR={DAY_S}"])
        self.server.ctl("account", "move", moves, "--to-shard", "3")
        for user in near, far, moves:
            self.server.ctl("user", "remove", user)
        self.server.kill9()
        self.clock.move(DAY_S + 60)
        self.server.restart()
        self.stored(stays, 3)
        for alias, expected in (first, (2, 0)), (second, (2, 0)), (empty, (2, 1)):
            def ends():
                events = [e["event"] for e in self.ask("trace", alias) if alias in e["to"]]
                return events.count("skipped"), events.count("failed")
            eventually(lambda: sum(ends()) >= sum(expected), "the trace")
            self.assertEqual(ends(), expected, alias)
        self.assertEqual(outcomes(wait_inbox(self.imap(sender))), [(empty, "failed", "5.1.1")])


class Damaged(Case):
    @classmethod
    def setUpClass(cls):
        cls.clock = WallClock(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.environment = cls.clock.environment
        super().setUpClass()

    def damage(self, lines):
        self.assertEqual(self.server.processes[0].terminate(), 0)
        with open(os.path.join(self.server.data, "volume.mdb"), "r+b") as f:
            stored = f.read()
            for line in lines:
                stored = stored.replace(line[:16], bytes(16))
            f.seek(0)
            f.write(stored)
        self.server.restart()

    def test_a_damaged_message_never_leaves_and_its_expiry_is_told_without_it(self):
        lines = [noise(1000 + i)[-900:].replace(b".", b"x") + b"\r\n" for i in range(40)]  # stored as they are
        small, large = (make_message(STRANGER, body="") + b"".join(lines[:n]) for n in (12, 40))  # only the small one comes with its parcel
        forwarders = [self.alias(self.new_user(f"owner{i}"), f"owner{i}@far.test") for i in range(2)]
        colleague = self.new_user("colleague")
        redirector = self.scripted("redirector", f'redirect "{colleague}";')
        waiting, beside = self.fill(self.new_user("waiting")), self.new_user("beside")
        self.server.ctl("queue", "stop")
        with self.smtp() as client:
            for sender, to, octets in (("told@proven.test", [forwarders[0]], large), (STRANGER, [forwarders[0]], small), (STRANGER, [forwarders[1]], large),
                                       (STRANGER, [self.alias("nobodys", "nobodys@far.test")], small), (STRANGER, [redirector], small),
                                       (STRANGER, [self.alias("both", beside, waiting)], small)):
                self.assertRegex(transact(client, sender, to, octets), "^250 ")
        self.damage(lines)
        self.server.ctl("queue", "start")
        self.server.ctl("user", "quota", waiting, "0")
        for address in ("owner1@far.test", "nobodys@far.test", colleague):
            eventually(lambda: "deferred" in self.events(address), f"the attempt for {address}")
        eventually(lambda: '"courier.retry"' in self.server.logs(), "the attempt for the copy that waits")
        self.clock.move(5 * DAY_S + 3600)
        dsn = email.message_from_bytes(self.left_for("told@proven.test").data, policy=email.policy.SMTP)
        notices = [dsn] + [wait_inbox(self.imap(user))[0] for user in forwarders + [redirector]]
        self.assertEqual([outcomes([notice])[0][:2] for notice in notices],
                         [(to, "failed") for to in (forwarders[0], "owner0@far.test", "owner1@far.test", colleague)])
        self.assertEqual({len(notice.get_payload()) for notice in notices}, {2})
        self.wait_held("nobodys@far.test")
        self.assertEqual(len(self.remote.offered), 1)
        self.stored(colleague, 0)
        self.stored(waiting, 0)


class AfterDays(Case):
    @classmethod
    def setUpClass(cls):
        cls.clock = WallClock(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.environment = cls.clock.environment
        super().setUpClass()

    def test_a_copy_that_waited_in_vain_and_mail_of_a_relayed_domain(self):
        colleague, others = self.new_user("colleague"), [self.new_user(f"other{i}") for i in range(2)]  # in both shards
        full = self.fill(self.new_user("full"))
        also_full = [self.fill(self.new_user(f"full{i}")) for i in range(2)]  # one shares the first one's shard
        self.server.ctl("sender", "block", full, "blocked@proven.test")
        teams = [self.alias(f"team{i}", other, full) for i, other in enumerate(others)]
        self.server.ctl("domain", "add", "relayed.test", "--no-dkim")
        self.server.ctl("domain", "relay", "relayed.test", "--all")
        self.receive("blocked@proven.test", teams[0])
        self.receive("waits0@proven.test", teams[0])
        self.receive("waits1@proven.test", teams[1], octets=make_message(body=CONTENT * 6000))
        self.receive(STRANGER, teams[0], self.alias("more", others[0], *also_full))
        self.receive(STRANGER, "gone@relayed.test")
        self.assertRegex(transact(self.submission(colleague), colleague, [teams[1]], make_message(colleague)), "^250 ")
        eventually(lambda: "deferred" in self.events("gone@relayed.test"), "the first attempt")
        self.clock.move(5 * DAY_S + 3600)
        for i, team in enumerate(teams):
            self.sender_is_told(f"waits{i}@proven.test", (team, "5.2.2"))
        self.assertEqual(outcomes(wait_inbox(self.imap(colleague))), [(teams[1], "failed", "5.2.2")])
        self.assertIn("Subject: a letter", self.owner_is_told(full, teams[0], "5.2.2").get_content())
        for user in also_full:
            self.owner_is_told(user, "more@example.test", "5.2.2")
        self.wait_held("gone@relayed.test")
        self.assertEqual(self.remote.messages_to("blocked@proven.test"), [])


if __name__ == "__main__":
    case.main()
