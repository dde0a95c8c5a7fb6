#!/usr/bin/env python3
"""The verbs for shared folders and teams, and what becomes of rights when users are renamed, moved, removed and restored."""
# Covers: deploy/admin/verbs/accounts deploy/admin/verbs/users deploy/admin/verbs/cmd

import concurrent.futures
import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import smtplib
import tempfile
import time
from unittest import mock

import case
from polling import eventually
from wall_clock import WallClock
from wire import Closed

MESSAGE = b"From: info@example.test\r\nSubject: an order\r\n\r\nText.\r\n"


class Shares(case.ServerCase):
    users = ()
    settings = {"storage.undelete_retention": "1 h"}

    def ctl(self, *argv):
        return self.server.ctl(*argv).stdout

    def refusal(self, *argv):
        done = self.server.ctl(*argv, check=False)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def rights(self, user):
        return [(r["owner"], r["folder"], r["grantee"], r["rights"]) for r in json.loads(self.ctl("share", "list", user, "--json"))]

    def shared_with(self, user):
        """The folders of others that the user's LIST offers for SELECT."""
        with self.wire_imap(user) as c:
            lines = c.must('LIST "" "Other Users/*"')
        return sorted(re.search(r'"Other Users/(.*)"$', line.decode())[1] for line in lines if b"\\noselect" not in line.lower())

    def domain(self, name, *users):
        self.ctl("domain", "add", name, "--no-dkim")
        return [self.new_user(f"{user}@{name}") for user in users]

    def renamed(self, old, new):
        self.server.passwords[new] = self.server.passwords[old]
        return new

    def shard_of(self, user):
        return json.loads(self.ctl("user", "show", user, "--json"))["shard"]


class Usual(Shares):
    def test_a_team_reads_its_mail_and_sends_as_it_until_a_member_leaves(self):
        ann, ben, eve = (self.new_user(name) for name in ("ann", "ben", "eve"))
        info = "info@example.test"
        for _ in range(2):
            self.ctl("team", "add", info, "ann", ben, "--folder", "Orders/Done")
        self.ctl("team", "add", info, eve, "--rights", "read", "--no-send")
        self.deliver(info, MESSAGE)
        folders = "Archive Drafts INBOX Junk Orders Orders/Done Sent Trash".split()
        self.assertEqual(self.shared_with(ann), [f"{info}/{name}" for name in folders])
        member = self.wire_imap(ben, f"Other Users/{info}/INBOX")
        self.assertIn(b"an order", member.must("FETCH 1 BODY.PEEK[]")[0])
        member.must(f'CREATE "Other Users/{info}/Later"')
        self.assertIn((info, "Later", eve, "lr"), self.rights(eve))
        office = "office@example.test"
        self.ctl("user", "rename", info, office)
        sender = self.submission(ben)
        self.assertEqual(sender.sendmail(info, [ann], MESSAGE), {})
        self.assertRaises(smtplib.SMTPException, self.submission(eve).sendmail, info, [ann], MESSAGE)
        self.ctl("team", "remove", office, ben)
        for address in info, office:
            self.assertRaises(smtplib.SMTPException, sender.sendmail, address, [ann], MESSAGE.replace(info.encode(), address.encode()))
        self.assertEqual((self.rights(ben), self.shared_with(ben)), ([], []))
        self.assertNotIn(info, self.ctl("identity", "list", ben))
        self.assertIn(info, self.ctl("identity", "list", ann))

    def test_rights_follow_renames_and_count_only_within_a_domain(self):
        owner, guest = self.domain("first.test", "owner", "guest")
        self.ctl("domain", "add", "alias.test", "--no-dkim")
        self.ctl("domain", "alias", "alias.test", "first.test")
        self.ctl("share", "add", owner, guest, "Sent")
        self.wire_imap(owner).must('SETACL Drafts guest@alias.test lr')
        self.ctl("user", "rename", owner, "boss@first.test")
        self.ctl("user", "rename", guest, self.renamed(guest, "aide@first.test"))
        self.assertEqual(self.shared_with("aide@first.test"), ["boss@first.test/Drafts", "boss@first.test/Sent"])
        self.ctl("user", "rename", "aide@first.test", self.renamed(guest, "aide@example.test"), "--no-alias")
        self.assertEqual((self.shared_with("aide@example.test"), self.rights("boss@first.test")), ([], []))
        self.assertEqual(self.wire_imap("aide@example.test").ask('SELECT "Other Users/boss@first.test/Sent"')[0], "NO")
        self.assertIn("only users of first.test", self.refusal("share", "add", "boss@first.test", "aide@example.test", "Sent"))
        self.ctl("user", "rename", "aide@example.test", "aide@first.test", "--no-alias")
        self.ctl("domain", "rename", "first.test", "second.test")
        self.assertEqual(self.shared_with(self.renamed(guest, "aide@second.test")), ["boss@second.test/Drafts", "boss@second.test/Sent"])

    def test_a_new_user_inherits_nothing_and_a_restored_one_has_all_again(self):
        owner, guest = self.new_user("leaver"), self.new_user("reader")
        self.ctl("share", "add", owner, guest, "INBOX")
        for user in owner, guest:
            self.ctl("user", "remove", user)
            self.new_user(user)
            self.assertEqual(self.rights(owner) + self.rights(guest), [])
            self.assertEqual(self.wire_imap(guest).ask(f'SELECT "Other Users/{owner}/INBOX"')[0], "NO")
            self.ctl("user", "rename", user, "new-" + user, "--no-alias")
            self.ctl("user", "restore", user)
            self.assertEqual(self.rights(guest), [(owner, "INBOX", guest, "lr")])

    def test_rights_survive_moves_a_split_and_a_backup(self):
        owner, guest, other = self.domain("moving.test", "owner", "guest", "other")
        want = [f"{owner}/INBOX"]
        self.ctl("share", "add", owner, guest, "INBOX", "--rights", "write")
        session = self.wire_imap(guest, "Other Users/" + want[0])
        target = next(str(n) for n in range(1, 5) if n not in (self.shard_of(owner), self.shard_of(guest)))
        for user in owner, guest:
            self.ctl("account", "move", user, "--to-shard", target)
        self.deliver(owner, MESSAGE)
        self.assertIn(b"* 1 EXISTS", session.must("NOOP"))
        self.ctl("shard", "split", target)
        self.assertEqual(self.shared_with(guest), want)
        backup = os.path.join(self.server.folder, "backup")
        self.ctl("backup", backup)
        self.ctl("share", "add", owner, other, "INBOX")
        self.ctl("backup", backup, "--incremental")
        self.ctl("restore", "--from", backup, "--account", owner)
        self.assertEqual(self.shared_with(guest), want)
        self.server.kill9()
        shutil.rmtree(self.server.data)
        os.mkdir(self.server.data, 0o700)
        self.ctl("restore", "--from", backup)
        self.assertEqual(self.server.check()[0], 0)
        self.server.restart()
        self.assertEqual((self.shared_with(guest), self.shared_with(other)), (want, want))
        self.assertIn(b"an order", self.wire_imap(other, "Other Users/" + want[0]).must("FETCH 1 BODY.PEEK[]")[0])

    def test_folders_that_come_back_have_no_rights_and_other_new_ones_inherit(self):
        owner, guest = self.domain("back.test", "owner", "guest")
        self.ctl("share", "add", owner, guest, "--all")
        before = self.shared_with(guest)
        c = self.wire_imap(owner)
        c.must("CREATE Sent/Private")
        c.must("DELETEACL Sent/Private guest")
        c.append("Sent/Private", MESSAGE)
        backup = os.path.join(self.server.folder, "private")
        self.ctl("backup", backup)
        c.must("DELETE Sent/Private")
        eventually(lambda: "an order" in self.ctl("account", "undelete", owner, "--list"), "the kept message")
        for verb in ("account", "undelete", owner), ("restore", "--from", backup, "--account", owner, "--prefix", ""):
            self.ctl(*verb)
            self.assertIn(b"(MESSAGES 1)", c.must("STATUS Sent/Private (MESSAGES)")[-1])
            self.assertEqual(self.shared_with(guest), before, verb)
            c.must("DELETE Sent/Private")
        self.ctl("restore", "--from", backup, "--account", owner, "--prefix", "Old/Mail")
        c.must("CREATE Zoo")
        self.assertEqual(self.shared_with(guest), before + [f"{owner}/Zoo"])


class Renaming(Shares):
    settings = {**Shares.settings, "auth.failures_per_minute_ip": "1000"}

    def killed(self, write, *verb):
        with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{write}"):
            done = self.server.ctl(*verb, check=False)
        self.assertIn(done.returncode, (0, -signal.SIGKILL), done.stderr)
        return done.returncode != 0

    def users_of(self, *domains):
        return {row["user"] for row in json.loads(self.ctl("user", "list", "--json")) if row["user"].split("@")[1] in domains}

    def session(self, address, password):
        c = self.wire_imap()
        c.login(address, password)
        return c

    def shares(self, c):
        """As OWNER'S LOCAL PART/FOLDER, and the names in full."""
        names = [re.search(r'"(Other Users/.*)"$', line.decode())[1] for line in c.must('LIST "" "Other Users/*"') if b"\\noselect" not in line.lower()]
        return {re.sub(r"Other Users/|@[^/]*", "", name): name for name in names}

    def count(self, c, folder):
        return int(re.search(rb"MESSAGES (\d+)", c.must(f'STATUS "{folder}" (MESSAGES)')[-1])[1])


class Leavers(Renaming):
    settings = {"storage.undelete_retention": "0"}

    @classmethod
    def setUpClass(cls):
        cls.clock = WallClock(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.environment = cls.clock.environment
        super().setUpClass()

    def test_the_next_user_gets_no_rights_that_an_interrupted_removal_has_left(self):
        owner, guest, plain = (self.new_user(name) for name in ("owner", "guest", "plain"))
        self.ctl("share", "add", owner, guest, "INBOX")
        for user in guest, plain:
            self.assertTrue(self.killed(3, "user", "remove", user))
        with mock.patch.dict(os.environ, self.clock.environment):
            for hours in range(1, 7):  # a try that comes before the purge puts it off, until its dedupe record has expired
                self.server.kill9()
                self.clock.move(hours * 3600)
                self.server.restart()
                time.sleep(2 ** hours / 2)
                if self.server.ctl("user", "add", plain, stdin="password\n", check=False).returncode == 0:
                    break
            else:
                self.fail("an address without rights stays taken")
            for verb, given in (("user", "add", guest), "password\n"), (("account", "import", "-"), f"address,password\n{guest},*\n"):
                self.assertIn("exists", self.server.ctl(*verb, stdin=given, check=False).stderr, verb)
            self.ctl("user", "remove", guest)
            self.new_user(guest)
        self.assertEqual(self.wire_imap(guest).ask(f'SELECT "Other Users/{owner}/INBOX"')[0], "NO")


class EachStep(Renaming):
    def test_all_works_after_each_step(self):
        info, zoe = self.domain("d0.test", "info", "zoe")
        password, orders, others = self.password(zoe), 0, 0
        self.ctl("team", "add", info, "zoe", "--convert", "--folder", "Orders")
        self.ctl("share", "remove", info, zoe, "Junk")
        self.ctl("share", "add", info, "anyone", "Junk")
        self.ctl("alias", "add", "sales@d0.test", zoe)
        self.ctl("alias", "add", "@d0.test", info)
        self.ctl("domain", "add", "also.test", "--no-dkim")
        self.ctl("domain", "alias", "also.test", "d0.test")
        halves = set()
        for n in itertools.count(1):
            old, new = f"d{n - 1}.test", f"d{n}.test"
            script = f'require "fileinto"; fileinto "Other Users/info@{old}/Orders";'
            self.server.ctl("sieve", "put", f"zoe@{old}", "--activate", stdin=script)
            if not self.killed(n, "domain", "rename", old, new, "--no-alias"):
                break
            halves.add(len(self.users_of(new)))
            domains = (old, new) if n > 2 else (old,)  # the second write begins the rename
            for address in [f"{local}@{domain}" for domain in domains for local in ("zoe", "sales")] + ["zoe@also.test"]:
                self.deliver(address, MESSAGE)
                orders += 1
            for domain in domains:
                self.deliver(f"anybody@{domain}", MESSAGE)
                others += 1
            with self.subTest(write=n), self.session(f"zoe@{domains[n % len(domains)]}", password) as c:
                shares = self.shares(c)
                self.assertLessEqual({"info/Orders", "info/Junk"}, set(shares))
                eventually(lambda: self.count(c, "INBOX") + self.count(c, shares["info/Orders"]) >= orders, "the copies for the share")
                self.assertEqual([self.count(c, name) for name in ("INBOX", shares["info/Orders"], shares["info/INBOX"])], [0, orders, others])
                for domain in domains:
                    c.must(f'EXAMINE "Other Users/info@{domain}/Junk"')
                with self.submission() as sender:
                    sender.login(f"zoe@{domains[-1 - n % len(domains)]}", password)
                    for address in [f"{local}@{domain}" for domain in domains for local in ("zoe", "info")]:
                        # The frontend may have looked the old address up before the rename began.
                        eventually(lambda: sender.rset() and sender.mail(address)[0] == 250, f"she may send as {address}")
            self.ctl("domain", "rename", old, new, "--no-alias")
        self.assertGreater(n, 15)
        self.assertLessEqual({0, 2}, halves)


class DomainRename(Renaming):
    def test_a_recipient_that_was_accepted_before_two_renames_keeps_its_rules(self):
        info, zoe = self.domain("slow.test", "info", "zoe")
        self.ctl("team", "add", info, "zoe", "--convert", "--folder", "Orders")
        self.server.ctl("sieve", "put", zoe, "--activate", stdin=f'require "fileinto"; fileinto "Other Users/{info}/Orders";')
        client = self.lmtp()
        client.ehlo()
        self.assertEqual((client.mail("shop@example.test")[0], client.rcpt(zoe)[0]), (250, 250))
        self.ctl("domain", "rename", "slow.test", "slower.test")
        self.ctl("domain", "rename", "slower.test", "slowest.test")
        self.assertEqual(client.data(MESSAGE)[0], 250)
        owner = self.session("info@slowest.test", self.password(info))
        eventually(lambda: self.count(owner, "Orders") == 1, "the message in the share")

    def test_rights_are_read_and_given_between_the_halves_until_one_gets_another_owner(self):
        old, new = "half.test", "other-half.test"
        info, zoe = self.domain(old, "info", "zoe")
        self.ctl("share", "add", info, zoe, "Sent")
        self.assertTrue(self.killed(3, "domain", "rename", old, new))
        self.ctl("user", "rename", info, f"info@{new}")  # as the next step would
        owner, guest = self.session(info, self.password(info)), self.session(f"zoe@{new}", self.password(zoe))
        self.assertIn(zoe.encode(), b" ".join(owner.must("GETACL Sent")))
        owner.must("SETACL Drafts zoe lr")
        owner.must("SETACL Junk anyone lr")
        self.assertEqual(set(self.shares(guest)), {"info/Sent", "info/Drafts", "info/Junk"})
        self.ctl("team", "add", f"info@{new}", "zoe", "--convert", "--rights", "read")
        self.assertIn("info/INBOX", self.shares(guest))
        self.assertIn("is not finished", self.refusal("domain", "rename", new, "third.test"))
        self.server.ctl("user", "add", f"zoe@{new}", stdin="pw\n", check=False)
        self.assertEqual(self.users_of(old, new), {zoe, f"info@{new}"})

        guest.must(f'SELECT "Other Users/info@{new}/Sent"')
        self.ctl("tenant", "set", "buyer")
        self.ctl("domain", "set", old, "--move", "--tenant", "buyer")

        def lost():
            with contextlib.suppress(OSError, Closed):
                return guest.ask("SEARCH ALL")[0] != "OK"
            return True
        eventually(lost, "the open share ends when the two domains have different owners")
        self.assertEqual(self.shares(self.wire_imap(zoe)), {})
        self.assertEqual(self.wire_imap().ask(f"LOGIN zoe@{new} {self.password(zoe)}")[0], "NO")

    def test_an_interrupted_rename_can_be_taken_back(self):
        info, zoe = self.domain("back.test", "info", "zoe")
        self.assertTrue(self.killed(3, "domain", "rename", "back.test", "forth.test"))
        self.ctl("user", "rename", info, "info@forth.test")  # as the next step would
        self.ctl("share", "add", "info@forth.test", "anyone", "Junk")
        warning, = self.server.ctl("domain", "rename", "forth.test", "back.test", "--no-alias").stderr.splitlines()
        self.assertIn("Sieve scripts and IMAP subscriptions that name forth.test", warning)
        self.assertEqual(self.shared_with(zoe), [f"{info}/Junk"])

    def test_a_merge_keeps_named_rights_and_opens_nothing_to_strangers(self):
        old, new = "from.test", "into.test"
        (info, zoe), (stranger,) = self.domain(old, "info", "zoe"), self.domain(new, "stranger")
        self.ctl("share", "add", info, zoe, "Sent")
        self.ctl("share", "add", zoe, info, "Sent")
        for owner in info, zoe, stranger:
            self.ctl("share", "add", owner, "anyone", "Junk")
        self.assertTrue(self.killed(2, "domain", "rename", old, new))
        self.ctl("user", "rename", info, self.renamed(info, f"info@{new}"))  # as the next step would
        eventually(lambda: f"info@{new}/Sent" in self.shared_with(zoe), "the frontend knows of the rename")
        eventually(lambda: f"{zoe}/Sent" in self.shared_with(f"info@{new}"), "also for the new domain")
        for user, share in (zoe, f"{stranger}/Junk"), (stranger, f"{zoe}/Junk"), (stranger, f"{zoe}/Sent"):
            self.assertEqual(self.wire_imap(user).ask(f'EXAMINE "Other Users/{share}"')[0], "NO", share)
        self.assertEqual(self.wire_imap(zoe).ask(f"SETACL Sent {stranger} lr")[0], "NO")
        with self.assertRaises(smtplib.SMTPRecipientsRefused):
            self.deliver(f"zoe@{new}", MESSAGE)


class Limits(Shares):
    def test_a_team_that_was_cut_short_is_finished_by_the_same_command(self):
        member = self.new_user("steady")
        for write in range(1, 10):
            team = f"cut{write}@example.test"
            with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{write}"):
                status = self.server.ctl("team", "add", team, member, "--folder", "Own", check=False).returncode
            if status == 0:
                break
            self.assertEqual(status, -signal.SIGKILL)
            self.ctl("team", "add", team, member, "--folder", "Own")
            self.assertIn(f"{team}/Own", self.shared_with(member))
            self.assertIn(team, self.ctl("identity", "list", member))
        self.assertEqual((status, write), (0, 8))

    def assert_no_team(self, team, first, full):
        self.assertRegex(self.refusal("team", "add", team, first, full), f"{full}.*nothing was changed")
        self.assertEqual(self.rights(first), [])
        self.refusal("user", "show", team)

    def test_a_member_with_too_many_sender_addresses_leaves_the_team_unmade(self):
        first, full = self.domain("senders.test", "first", "full")
        self.ctl("identity", "add", full, *(f"{n:049}@senders.test" for n in range(1000)))
        for n in range(1000, 1100):
            if self.server.ctl("identity", "add", full, f"{n:049}@senders.test", check=False).returncode != 0:
                break
        team = f"{'t' * 49}@senders.test"
        self.assert_no_team(team, first, full)
        self.ctl("team", "add", team, first, full, "--no-send")

    def test_a_guest_of_too_many_owners_leaves_the_team_unmade(self):
        first, full = self.domain("guests.test", "first", "full")
        teams = [f"team{n}@guests.test" for n in range(500)]
        for team in teams:
            self.ctl("team", "add", team, full, "--no-send")
        self.assert_no_team("last@guests.test", first, full)
        self.ctl("team", "add", teams[0], full)
        self.ctl("user", "remove", teams[1])
        self.ctl("team", "add", "last@guests.test", first, full)

    def test_anyone_is_limited_and_can_be_forbidden(self):
        one, two, guest = self.domain("open.test", "one", "two", "guest")
        outsider, = self.domain("next.test", "outsider")
        self.ctl("share", "anyone", "open.test", "--max", "1")
        self.wire_imap(one).must("CREATE News")
        self.assertEqual(self.shared_with(guest), [])  # the frontend now has in its cache that nobody shares
        self.ctl("share", "add", one, "anyone", "News")
        self.assertEqual((self.shared_with(guest), self.shared_with(outsider)), ([f"{one}/News"], []))
        self.assertIn("too many users share", self.refusal("share", "add", two, "anyone", "Sent"))
        self.wire_imap(one).must("DELETE News")  # leaves a pointer to nothing, which has to make room
        self.ctl("share", "add", two, "anyone", "Sent")
        self.assertEqual(json.loads(self.ctl("share", "anyone", "open.test", "--json")), {"max": 1, "owners": [two]})
        self.ctl("share", "anyone", "open.test", "--max", "0")
        self.assertEqual(self.wire_imap(guest).ask(f'SELECT "Other Users/{two}/Sent"')[0], "NO")
        self.assertIn("forbidden", self.refusal("share", "add", two, "anyone", "Drafts"))

    def test_an_owner_who_comes_among_other_users_stops_sharing_with_anyone(self):
        mover, leaver, merged, guest = self.domain("left.test", "mover", "leaver", "merged", "guest")
        stranger, = self.domain("joined.test", "stranger")
        for owner in mover, leaver, merged:
            self.ctl("share", "add", owner, "anyone", "--all")
        self.ctl("share", "add", merged, guest, "Sent")
        before = self.rights(guest)
        self.refusal("user", "rename", mover, stranger)
        self.ctl("user", "rename", mover, "within@left.test", "--no-alias")
        self.ctl("user", "rename", "within@left.test", mover, "--no-alias")
        self.assertEqual(self.rights(guest), before)
        self.ctl("user", "remove", leaver)
        session, outside = self.wire_imap(mover), self.wire_imap(stranger)
        for name, verb in (("mover", ("user", "rename", mover, "mover@joined.test")),
                           ("leaver", ("user", "restore", leaver, "--as", "leaver@joined.test")),
                           ("merged", ("domain", "rename", "left.test", "joined.test"))):
            said = self.server.ctl(*verb).stderr
            if name == "mover":  # the session ends only some seconds later
                with contextlib.suppress(OSError, Closed):
                    self.assertNotEqual(session.ask("SETACL INBOX anyone lr")[0], "OK")
            self.assertEqual(outside.ask(f'EXAMINE "Other Users/{name}@joined.test/INBOX"')[0], "NO", verb)
            self.assertRegex(said, rf"were removed, .* \[\(new folders\): lr, INBOX: lr, .*share add {name}@joined.test anyone")
        self.assertEqual(self.rights("guest@joined.test"), [("merged@joined.test", "Sent", "guest@joined.test", "lr")])
        self.wire_imap(self.renamed(mover, "mover@joined.test")).must("CREATE Later")
        self.ctl("share", "add", "mover@joined.test", "anyone", "Junk")
        self.assertEqual(self.shared_with(stranger), ["mover@joined.test/Junk"])

    def test_renames_that_are_cut_short_open_nothing_and_a_new_name_of_the_domain_keeps_anyone(self):
        def killed(write, *verb):
            with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{write}"):
                return self.server.ctl(*verb, check=False).returncode == -signal.SIGKILL
        owner, guest = self.domain("cut.test", "owner", "guest")
        outside = self.wire_imap(self.new_user("onlooker"))
        self.ctl("share", "add", owner, "anyone", "Sent")
        verb = "domain", "rename", "cut.test", "whole.test"
        for write in range(3, 12):
            if not killed(write, *verb) or "@whole.test" in self.ctl("user", "list"):
                break
        self.assertEqual(self.server.ctl(*verb).stderr, "")
        self.assertEqual(self.shared_with(self.renamed(guest, "guest@whole.test")), ["owner@whole.test/Sent"])
        verb = "user", "rename", "owner@whole.test", "half@example.test"
        self.assertTrue(killed(2, *verb))
        self.assertEqual(outside.ask('EXAMINE "Other Users/half@example.test/Sent"')[0], "NO")
        self.assertIn("rename is not finished", self.refusal("share", "add", "half@example.test", "anyone", "Junk"))
        self.assertRegex(self.server.ctl(*verb).stderr, r"were removed, .* \[Sent: lr\]")
        self.assertEqual(outside.ask('EXAMINE "Other Users/half@example.test/Sent"')[0], "NO")

    def test_an_upload_that_never_ends_does_not_keep_an_owner_from_moving(self):
        def uploaded():
            return re.search(r"^pillarbox_upload_octets_total (.*)", self.server.get("/metrics")[1], re.M)[1]
        owner, guest = self.domain("stalled.test", "owner", "guest")
        self.ctl("share", "add", owner, guest, "INBOX", "--rights", "write")
        before, target = uploaded(), self.shard_of(owner) % 4 + 1
        self.wire_imap(guest).send(f'a APPEND "Other Users/{owner}/INBOX" {{2000000+}}\r\n' + os.urandom(500_000).hex())
        eventually(lambda: uploaded() != before, "the first chunk", pause_s=0.05)
        self.ctl("account", "move", owner, "--to-shard", str(target))
        self.assertEqual(self.shard_of(owner), target)

    def test_removed_users_make_room_for_another_grantee(self):
        owner, = self.domain("full.test", "owner")
        self.server.ctl("user", "add-many", "full.test", "501", stdin="secret\n")
        c = self.wire_imap(owner)
        for n in range(1, 501):
            c.must(f"SETACL Sent u{n:04} lr")
        self.assertIn("[LIMIT]", c.ask("SETACL Sent u0501 lr")[1])
        self.ctl("user", "remove", "u0007@full.test")
        c.must("SETACL Sent u0501 lr")
        self.assertEqual(len(self.rights(owner)), 500)

    def test_a_list_drops_the_pointer_that_a_deleted_folder_has_left(self):
        owner, guest = self.domain("tidy.test", "owner", "guest")
        c = self.wire_imap(owner)
        c.must("CREATE News")
        c.must("SETACL News anyone lr")
        c.must("DELETE News")
        self.assertIn(owner, self.ctl("share", "anyone", "tidy.test"))
        self.assertEqual(self.shared_with(guest), [])
        self.assertNotIn(owner, self.ctl("share", "anyone", "tidy.test"))

    def test_guests_find_all_that_racing_changes_have_left(self):
        owner, guest = self.domain("race.test", "owner", "guest")

        def toggle(session, folder, last):
            for rights in ['""', "lr", '""', last]:
                session.must(f"SETACL {folder} guest {rights}")
        sessions = [self.wire_imap(owner) for _ in range(3)]
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for _ in range(20):
                list(pool.map(toggle, sessions, ["Sent", "Junk", "Trash"], ["lr", '""', '""']))
                self.assertEqual(self.rights(guest), [(owner, "Sent", guest, "lr")])


if __name__ == "__main__":
    case.main()
