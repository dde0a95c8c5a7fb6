#!/usr/bin/env python3
"""Forwards and redirects respect the mailbox: blocked senders, spam, private targets and leavers."""
# Covers: frontend/mail frontend/mail/screen frontend/smtp/message frontend/sieve_host

import itertools
import smtplib

import case
from list_case import PROVEN, ListCase, far


def home(user):
    return user.replace("example.test", "far.test")


class ForwardCase(ListCase):
    def passers(self, name):
        """Users who pass their mail on: by a forward and by a redirect, each with and without a copy."""
        users = self.people(name, 4)
        self.alias(users[0], users[0], home(users[0]))
        self.alias(users[1], home(users[1]))
        self.script(users[2], f'redirect :copy "{home(users[2])}";')
        self.script(users[3], f'redirect "{home(users[3])}";')
        return users

    def assert_only_in_junk(self, users, count):
        self.assertEqual(self.counts(users), {count: len(users)})
        for user in users:
            self.stored(user, count, "Junk")


class Defaults(ForwardCase):
    def test_a_blocked_senders_mail_stays_in_junk_however_it_comes(self):
        users = self.passers("picky")
        colleague, redirector = self.people("other", 2)
        for user in users:
            self.server.ctl("sender", "block", user, "@blocked.test", colleague)
        team = self.alias("team", *users, "open@far.test")
        self.script(redirector, f'redirect "{team}";')
        self.send("blocked", *users, author="a@blocked.test")
        self.send("blocked", team, sender="a@blocked.test", author=PROVEN)
        self.send("blocked", team, sender="a@blocked.test", client=self.lmtp())
        self.send("blocked", redirector, sender="a@blocked.test")
        self.send("blocked", team, sender=colleague)
        self.drain()
        self.assertEqual(self.left("blocked"), ["open@far.test"] * 4)
        self.assert_only_in_junk(users, 5)

    def test_a_block_stops_only_the_paths_through_that_user(self):
        first, blocker, behind, shared, other = self.people("chain", 5)
        self.alias(behind, "behind@far.test")
        self.alias(blocker, behind, shared, "shared@far.test")
        self.alias(first, blocker, "first@far.test")
        self.alias(other, shared, "shared@far.test")
        self.script(blocker, 'fileinto "Trash";')
        self.server.ctl("sender", "block", blocker, PROVEN)
        self.send("chain", self.alias("chain", first, other))
        self.drain()
        self.assertEqual((self.left("chain"), self.counts([first, behind, other])), (["first@far.test", "shared@far.test"], {0: 3}))
        self.stored(blocker, 1, "Trash")
        self.stored(shared, 1)

    def test_only_the_owner_hears_of_a_broken_forward_with_a_copy_and_only_once(self):
        forwarder, _, redirector, _ = self.passers("gone")
        colleague = self.new_user("colleague")
        large = self.alias("large", forwarder, redirector, *far("large", 410))
        for sender in colleague, "private@proven.test":
            self.send("private", forwarder, redirector, sender=sender)
            self.send("private", large, sender=sender)
        self.drain()
        self.assertEqual((self.remote.messages_to("private@proven.test"), self.counts([colleague])), ([], {0: 1}))
        for user in forwarder, redirector:
            notice, = (m for m in self.stored(user, 5) if m["Subject"] != "private")
            self.assertIn(home(user), notice.as_string())

    def test_a_forward_behind_a_copy_tells_its_owner_of_every_message(self):
        manager, assistant, writer = self.people("behind", 3)
        self.alias(assistant, "gone-assistant@far.test")
        self.alias(manager, manager, assistant)
        self.send("behind", manager, sender=writer)
        self.send("behind", manager, sender="behind@proven.test")
        self.drain()
        self.assertEqual((self.remote.messages_to("behind@proven.test"), self.counts([writer]), self.counts([manager, assistant])), ([], {0: 1}, {2: 2}))

    def test_a_shared_target_fails_for_the_forward_that_depends_on_it(self):
        keeper, passer = self.people("sharing", 2)
        self.alias(keeper, keeper, "gone-shared@far.test")
        self.alias(passer, "gone-shared@far.test")
        self.send("shared", self.alias("pair", keeper, passer), sender="told@proven.test")
        self.server.ctl("sender", "block", passer, "blocked@proven.test")
        self.send("shared", passer, keeper, author="blocked@proven.test", sender="untold@proven.test")
        for name, others in ("few", []), ("many", far("sharing", 410)):
            self.send("shared", self.alias(f"open-{name}", keeper, passer, *others), sender="told@proven.test")
            self.send("shared", self.alias(f"private-{name}", passer, keeper, *others), sender="blocked@proven.test")
        self.drain()
        self.assertEqual([len(self.remote.messages_to(f"{name}@proven.test")) for name in ("told", "blocked", "untold")], [3, 0, 0])

    def test_a_notice_of_success_comes_from_the_copy(self):
        user, writer = self.people("success", 2)
        self.alias(user, "a-secret@far.test", user)
        self.submission(writer).sendmail(writer, [user], f"From: {writer}\r\n\r\n", rcpt_options=["NOTIFY=SUCCESS,FAILURE"])
        self.assertEqual(self.left_for("a-secret@far.test").rcpt_parameters["a-secret@far.test"]["NOTIFY"], "NEVER")
        self.assertNotIn("secret", self.stored(writer, 1)[0].as_string())

    def check_leaver(self, name, *options):
        domain = f"{name}.test"
        self.server.add_domain(domain)
        leaver, boss, ruler, member = self.people("person", 4, domain)
        self.server.ctl("user", "leave", leaver, "--forward", "ann@far.test", *options)
        self.server.ctl("domain", "set", f"second-{domain}", "--alias-of", domain)
        own = self.alias(f"ann.smith@{domain}", leaver)
        self.alias(f"@{domain}", leaver, member)
        self.alias(boss, own)
        self.script(ruler, f'redirect "{own}";')
        lists = [self.alias(f"board@{domain}", own, member), self.alias(f"all@{domain}", leaver, *far("all", 410))]
        for address in *lists, boss, ruler, f"unknown@{domain}":
            self.send(f"others-{name}", address)
        for address in leaver, own, f"ann.smith+shop@second-{domain}":
            self.send(f"hers-{name}", address)
        self.drain()
        self.assertEqual((self.left(f"hers-{name}"), self.left(f"others-{name}")), (["ann@far.test"] * 3, sorted(far("all", 410))))
        self.assertEqual([self.counts([boss]), self.counts([member])], [{1: 1}, {2: 1}])
        self.assertIn(f"others-{name}", [m["Subject"] for m in self.stored(ruler, 2)])
        return leaver

    def test_a_leavers_forward_passes_on_only_her_own_mail(self):
        self.alias("@left.test", self.check_leaver("left"))
        self.send("caught", "anybody@left.test")
        self.drain()
        self.assertEqual(self.left("caught"), [])

    def test_the_forward_stays_personal_when_her_mailbox_is_removed(self):
        self.check_leaver("removed", "--remove")


class PrivateTargets(ForwardCase):
    BOUNCE = b"From: MAILER-DAEMON@far.test\r\nSubject: late\r\nAuto-Submitted: auto-replied\r\n\r\nNo such user.\r\n"

    def rejecter(self, name, command="reject"):
        user = self.new_user(name)
        self.script(user, f'require "{command}"; {command} "Not wanted by {name}.";')
        return user

    def assert_untold(self, name, *colleagues):
        self.drain()
        self.assertEqual(self.remote.messages_to(f"{name}@proven.test"), [])
        for colleague in colleagues:
            self.stored(colleague, 0)

    def assert_one_notice(self, user, copies, target):
        notice, = (m for m in self.stored(user, copies + 1) if m.get_content_type() == "multipart/report")
        self.assertIn(target, notice.as_string())

    def test_a_reject_behind_a_copy_is_reported_to_the_owner_once_a_day(self):
        for command in "reject", "ereject":
            with self.subTest(command):
                owner, redirector, writer = self.people(f"{command}-by", 3)
                target = self.rejecter(f"{command}-target", command)
                self.alias(owner, owner, target)
                self.script(redirector, f'redirect "{owner}";')
                large = self.alias(f"{command}-list", owner, *far(command, 410))
                sender = f"{command}@proven.test"
                self.send("refused", owner, sender=sender)
                self.send("refused", owner, sender=sender, client=self.lmtp())
                self.send("refused", owner, sender=writer)
                self.send("refused", large, sender=sender)
                self.assert_untold(command, writer)
                self.assert_one_notice(owner, 4, target)
                self.send("refused", redirector, sender=sender)
                self.assert_untold(command, redirector)

    def test_a_reject_behind_a_redirect_with_a_copy_is_reported_to_the_owner(self):
        direct, listed = self.people("copier", 2)
        target = self.rejecter("copied")
        self.script(direct, f'redirect :copy "{target}";')
        self.script(listed, f'redirect :copy "{self.alias("copied-list", target, *far("copied", 410))}";')
        for user in direct, listed:
            self.send("copied", user, sender="copied@proven.test")
            self.assert_untold("copied")
            self.assert_one_notice(user, 1, target)

    def test_a_user_without_a_copy_hears_of_failures_behind_an_earlier_copy(self):
        manager, forwarder, redirector = self.people("between", 3)
        target = self.rejecter("last")
        self.alias(forwarder, target)
        self.script(redirector, 'redirect "gone-between@far.test";')
        self.alias(manager, manager, forwarder, redirector)
        self.send("between", manager, sender="between@proven.test")
        self.assert_untold("between", target)
        self.stored(manager, 1)
        self.assert_one_notice(forwarder, 0, target)
        self.assert_one_notice(redirector, 0, "gone-between@far.test")

    def test_the_sender_hears_of_a_reject_by_a_user_whom_it_has_named_too(self):
        owner, target = self.new_user("naming"), self.rejecter("named")
        self.alias(owner, owner, target)
        self.send("named", owner, target, sender="naming@proven.test")
        self.assertIn(b"Not wanted by named.", self.left_for("naming@proven.test").data)
        self.drain()
        self.stored(owner, 1)

    def test_if_all_reject_the_reply_has_the_words_of_the_owner(self):
        owner = self.rejecter("strict")
        self.alias(owner, self.rejecter("a-secret"), owner)
        with self.assertRaisesRegex(smtplib.SMTPDataError, "Not wanted by strict"):
            self.smtp().sendmail(PROVEN, [owner], f"From: {PROVEN}\r\n\r\n")

    def return_addresses(self, user):
        return [m.sender for m in self.remote.messages_to(home(user))]

    def test_a_late_bounce_goes_to_the_owner_and_is_not_passed_on(self):
        forwarder, _, redirector, _ = self.passers("late")
        writer = self.new_user("late-writer")
        long = "late" * 15
        for sender in "late@proven.test", f"{long}@proven.test", writer:
            self.send("hello", forwarder, redirector, sender=sender)
        self.send("hello", self.alias("late-list", forwarder, redirector, *far("late-list", 410)), sender="late@proven.test")
        self.drain()
        for user in forwarder, redirector:
            self.assertRegex(" ".join(self.return_addresses(user)), r"SRS0=\w+=\w\w=proven.test=late@example.test")
            for address in self.return_addresses(user):
                for daemon in "", "MAILER-DAEMON@far.test":
                    self.smtp().sendmail(daemon, [address.upper()], self.BOUNCE)
        self.assert_untold("late", writer)
        self.assert_untold(long)
        for user in forwarder, redirector:
            self.assertEqual([m["Subject"] for m in self.stored(user, 12)].count("late"), 8)
        self.assertEqual(self.left("late"), [])

    def test_a_bounce_whose_author_has_no_domain_goes_to_the_owner(self):
        owner = self.new_user("bare")
        self.alias(owner, owner, "bare@far.test")
        self.send("hello", owner, sender="bare@proven.test")
        address = self.left_for("bare@far.test").sender
        for author in b"MAILER-DAEMON (Mail Delivery System)", b'"MAILER-DAEMON" <>':
            self.smtp().sendmail("", [address], self.BOUNCE.replace(b"MAILER-DAEMON@far.test", author))
        self.assert_untold("bare")
        self.stored(owner, 3)

    def test_a_late_bounce_goes_to_the_sender_if_no_copy_was_kept(self):
        _, forwarder, _, redirector = self.passers("open")
        self.send("hello", forwarder, redirector, sender="open@proven.test")
        for user in forwarder, redirector:
            self.smtp().sendmail("", [self.left_for(home(user)).sender], self.BOUNCE)
        self.remote.wait_messages(2, to="open@proven.test")

    def test_an_automatic_reply_goes_to_the_sender_and_every_kind_of_bounce_to_the_owner(self):
        automatic = "Auto-Submitted: auto-replied\r\nFrom: away@far.test\r\n"
        replies = [("", automatic), ("away@far.test", automatic)]
        bounces = [("", "From: away@far.test\r\n"), ("", automatic + "X-Failed-Recipients: away@far.test\r\n"), ("", automatic.replace("away", "postmaster")),
                   ("double-bounce@far.test", automatic + "Content-Type:\r\n Multipart/Report; boundary=b\r\n")]
        owner, _, writer, _ = self.passers("away")
        for sender in "asks@proven.test", writer:
            self.send("hello", owner, sender=sender)
        self.drain()
        for address, connect in itertools.product(self.return_addresses(owner), (self.smtp, self.lmtp)):
            for subject, messages in ("reply", replies), ("bounce", bounces):
                for sender, fields in messages:
                    connect().sendmail(sender, [address], f"Subject: {subject}\r\n{fields}\r\nText.\r\n")
        self.drain()
        self.assertEqual((self.left("reply"), self.left("bounce")), (["asks@proven.test"] * 4 + [home(writer)] * 4, []))
        self.assertEqual({m["Subject"] for m in self.stored(owner, 2 + 16)}, {"hello", "bounce"})
        self.assertEqual({m["Subject"] for m in self.stored(writer, 4)}, {"reply"})

    def test_a_bounce_for_a_removed_owner_is_refused(self):
        user = self.passers("removed")[2]
        self.send("hello", user, sender="removed@proven.test")
        self.drain()
        self.server.ctl("user", "remove", user)
        with self.assertRaisesRegex(smtplib.SMTPDataError, "550"):
            self.smtp().sendmail("", self.return_addresses(user), self.BOUNCE)


class ForwardingJunk(ForwardCase):
    settings = {"rspamd.forward_junk": "true"}

    def test_spam_and_dmarc_failures_are_passed_on(self):
        users = self.passers("spam")
        self.send("spam", *users, spam=True)
        self.send("forged", *users, sender="a@strict.test")
        self.drain()
        self.assertEqual([self.left("spam"), self.left("forged")], [[home(user) for user in users]] * 2)


class KeepingJunk(ForwardCase):
    def test_spam_stays_in_junk_unless_there_is_no_mailbox_or_the_sender_is_allowed(self):
        users = self.passers("spam")
        friend = self.alias(self.new_user("friend"), "friend@far.test")
        self.server.ctl("sender", "allow", friend, PROVEN)
        self.send("named", *users, friend, self.alias("plain", "plain@far.test"), spam=True)
        self.send("alone", users[1], spam=True)
        self.send("alone", self.alias("rest", users[0], *users[2:]), spam=True)
        self.send("listed", self.alias("large", *users, *far("large", 410)), spam=True)
        self.drain()
        self.assertEqual([self.left(s) for s in ("named", "alone", "listed")], [["friend@far.test", "plain@far.test"], [], sorted(far("large", 410))])
        self.assert_only_in_junk(users, 3)
        self.send("good", *users)
        self.drain()
        self.assertEqual(self.left("good"), [home(user) for user in users])

    def test_mail_that_dmarc_quarantines_stays_only_where_a_copy_is_kept(self):
        users = self.passers("forged")
        self.send("forged", *users, sender="a@strict.test")
        self.drain()
        self.assertEqual((self.left("forged"), self.counts(users[1::2])), ([home(user) for user in users[1::2]], {0: 2}))
        self.assert_only_in_junk(users[::2], 1)

    def test_spam_that_the_target_of_an_alias_refuses_is_returned(self):
        self.send("refused", self.alias("broken", "gone@far.test"), sender="misjudged@proven.test", spam=True)
        self.assertEqual(self.left_for("misjudged@proven.test").sender, "")


if __name__ == "__main__":
    case.main()
