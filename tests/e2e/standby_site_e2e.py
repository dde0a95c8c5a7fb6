#!/usr/bin/env python3
"""A standby site. `Page` runs the commands of deploy/docs/operating/standby-site.md in its order."""
# Covers: storage/backup/** storage/apply/failover deploy/admin/backup/** deploy/admin/ctl/cmd

import json
import pathlib
import re
import secrets
import shlex
import shutil
import smtplib
import subprocess
import tempfile
import threading
import time
import unittest

import case
import health
import mail
import mbsync
import older
import pillarbox
import s3_mock
from backup_case import inbox
from list_case import users_table
from polling import eventually
from remote import Remote
from wire import Imap, ManageSieve, Smtp

PAGE = pathlib.Path(pillarbox.ROOT, "deploy/docs/operating/standby-site.md")
PAGE_URL = "https://s3.example.net/mail-backups/prod"


def address(user):
    return f"{user}@{pillarbox.DOMAIN}"


def subjects_of(messages):
    return sorted(re.search(rb"(?m)^Subject: (\S+)", m)[1].decode() for m in messages)


class Site(pillarbox.Server):
    def says(self, *words, status=0):
        r = self.ctl(*words, check=False)
        assert r.returncode == status, f"{words}: {r.returncode}\n{r.stdout}{r.stderr}"
        return r.stdout + r.stderr

    def imap(self, user):
        c = Imap(self.ports["imap"])
        c.login(address(user), "pw-" + user)
        return c

    def deliver(self, subject, *users, size=600):
        with smtplib.LMTP("127.0.0.1", self.ports["lmtp"], local_hostname="client.example.test") as c:
            for user in users:
                c.sendmail("sender@example.test", [address(user)], f"Subject: {subject}\r\n\r\n".encode() + mail.dense(1, size))

    def submit(self, subject, *recipients, options=(), before_data=lambda: None):
        with smtplib.SMTP("127.0.0.1", self.ports["submission"], local_hostname="client.example.test") as c:
            c.login(address("alice"), "pw-alice")
            replies = [c.mail(address("alice"), options)] + [c.rcpt(to) for to in recipients]
            before_data()
            replies.append(c.data(f"From: {address('alice')}\r\nSubject: {subject}\r\n\r\nHello.\r\n"))
            assert all(code == 250 for code, _ in replies), replies

    def subjects(self, user, box="INBOX"):
        return subjects_of(inbox(self, user, box))

    def status(self, item, box="INBOX"):
        with self.imap("alice") as c:
            return int(re.search(rb"(\d+)\)", c.must(f"STATUS {box} ({item})")[0])[1])

    def queue(self):
        return {to: parcel["state"] for parcel in json.loads(self.ctl("queue", "list", "--json").stdout) for to in parcel["to"]}

    def gauge(self, name):
        return int(re.search(rf"(?m)^pillarbox_{name} (\S+)", self.get("/metrics")[1])[1])

    def rcpt_code(self):
        with Smtp.greeted(self.ports["smtp"]) as c:
            c.ask("MAIL FROM:<>")
            return c.ask(f"RCPT TO:<{address('nobody')}>")[0]


class SitesCase(unittest.TestCase):
    program = None  # the current one

    def setUp(self):
        self.scratch = pathlib.Path(tempfile.mkdtemp(prefix="pb-"))
        self.addCleanup(shutil.rmtree, self.scratch)
        self.s3, self.remote = s3_mock.Mock(), Remote()
        self.addCleanup(self.s3.close)
        self.addCleanup(self.remote.close)
        self.url = self.s3.url("prod")
        self.key = self.scratch / "key"
        self.key.write_text(secrets.token_hex(32) + "\n")
        self.credentials = self.s3.credentials(str(self.scratch / "credentials"))
        unreachable = Remote()
        self.first = self.site(2, {**unreachable.settings(), "storage.undelete_retention": "0"})
        unreachable.close()
        self.first.add_domain()
        for user in ("alice", "bob"):
            self.first.add_user(user)
        self.first.deliver("saved", "alice", "bob")

    def site(self, shards=1, settings=None):
        site = Site({"backup.key_file": self.key, "backup.credentials_file": self.credentials, "storage.shards": shards,
                     "storage.sole_log": "64 MiB", **case.NO_WARNINGS, **self.remote.settings(), **(settings or {})},
                    program=self.program, split=False).start()
        self.addCleanup(site.stop)
        return site

    def rotate(self, *options):
        return self.first.says("backup", "rotate", self.url, *options)

    def follow(self, site, *options, status=0):
        return site.says("restore", "--from", self.url, "--follow", "--once", *options, status=status)

    def standby_site(self):
        site = self.site()
        self.follow(site)
        return site

    def promote(self, site, *options, status=0):
        return site.says("cluster", "promote", "--from", self.url, *options, status=status)

    def background(self, site, *words):
        ctl = subprocess.Popen([site.program, "ctl", "--data", site.data, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                               preexec_fn=pillarbox.die_with_parent)
        self.addCleanup(lambda: (ctl.kill(), ctl.wait(), ctl.stdout.close()))
        return ctl

    def assert_sound(self, site):
        site.kill9()
        status, said = site.check()
        self.assertEqual(status, 0, said)


class Page(SitesCase):
    def page(self, verb):
        """The page's next command."""
        line = self.commands.pop(0)
        self.assertRegex(line, "^" + verb)
        return shlex.split(re.sub(r"( /mnt/old/\S+)+", " " + self.first.data, line.replace(PAGE_URL, self.url).replace("--nodes 3", "--nodes 1")))

    def device(self, site):
        return subjects_of(mbsync.sync(str(self.scratch / "device"), site.ports["imap"], address("alice"), "pw-alice"))

    def it_follows(self):
        self.first.says(*self.page("backup rotate"))
        self.second = self.site()
        self.follower = self.background(self.second, *self.page("restore"))
        self.assertIn("has the mail up to", self.follower.stdout.readline())
        health.finds(self.second, "standby_site", "behind")
        self.assertRegex(self.second.says(*self.page("health")), r"standby site, and it is \d+ s\w* behind")
        eventually(lambda: 0 <= self.second.gauge("standby_site_lag_seconds") < self.second.gauge("standby_site_lag_max_seconds"), "the lag")
        self.assertEqual(self.second.rcpt_code(), 451)
        self.assertIn("is a standby site", self.second.says("backup", "rotate", self.url, status=1))

    def it_follows_new_shards_and_chains(self):
        self.first.ctl("shard", "add", "1")
        self.first.ctl("account", "move", address("alice"), "--to-shard", "3")
        self.first.add_user("carol")
        self.first.deliver("large", "alice", size=400000)
        self.rotate("--full-every", "0")
        self.since_new_chain = len(self.s3.log)
        self.first.submit("inherited", "inherited@remote.test")
        self.first.submit("due-at-both", address("carol"), options=["HOLDFOR=4"])
        self.rotate()

    def the_first_site_is_lost(self):
        first = self.first
        first.add_user("dave")
        first.deliver("late", "alice", "dave", size=300000)
        first.submit("late", "late@remote.test")
        first.submit("scheduled", address("carol"), options=["HOLDFOR=3600"])
        first.submit("waiting", address("bob"), address("carol"), before_data=lambda: first.ctl("user", "quota", address("bob"), "1"))
        eventually(lambda: first.subjects("carol") == ["due-at-both", "waiting"], "the scheduled message")
        # "Your" begins the subject of the notice that tells alice of bob's full mailbox.
        self.assertEqual((first.subjects("bob"), self.device(first)), (["saved"], ["Your", "large", "late", "saved"]))
        with first.imap("alice") as c:
            c.must("CREATE New")
            c.append("New", b"Subject: filed\r\n\r\nHello.\r\n", "(\\Seen $Work) ")
        self.given = {item: first.status(item) for item in ("UIDNEXT", "HIGHESTMODSEQ")}
        first.kill9()

    def it_is_promoted(self):
        second = self.second
        self.assertRegex(second.says(*self.page("cluster promote"), "--force"), r"has the mail up to 20.*UTC\n.*inherited queue: 1\.")
        self.assertRegex(self.follower.communicate(timeout=60)[0], r"^(.*has the mail.*\n)*.*follows no more\n$")
        newest = max(key.split("/")[1] for key in self.s3.objects if "/data/" in key)
        self.assertEqual([r.key for r in self.s3.log[self.since_new_chain:] if re.search(newest + r".*/0000[012]-.*base", r.key)], [])
        for item, given in self.given.items():
            self.assertGreater(second.status(item), given + 1000000)
        second.deliver("new", "alice")
        self.assertEqual(self.device(second), ["large", "new", "saved"])
        second.submit("new", "new@remote.test")
        eventually(lambda: second.queue() == {"inherited@remote.test": "held"}, "new mail leaves")
        self.assertIn("full backup", second.says(*self.page("backup rotate")))
        self.assertIn("old site", second.says(*self.page("queue list")))
        second.says(*self.page("queue release"))
        eventually(lambda: second.queue() == {}, "the inherited mail leaves")

    def the_old_site_closes(self):
        objects = dict(self.s3.objects)
        self.first.restart()
        self.assertIn("replaced", self.first.says("backup", "rotate", self.url, status=1))
        self.assertEqual((self.first.rcpt_code(), self.s3.objects == objects), (451, True))
        health.finds(self.first, "PillarboxSiteReplaced")
        self.first.kill9()

    def late_mail_comes_once(self):
        second, command = self.second, self.page("cluster late-mail")
        second.add_user("erin")
        second.add_user("dave")
        with ManageSieve(second.ports["managesieve"]) as c:
            c.login(address("alice"), "pw-alice")
            c.install("discard;")
        said = second.says(*command, status=1)
        self.assertRegex(said, r"account 4\tdave@\S+\t1 left\t.*\n3 of 3 shards read: 5 stored, 1 held in the queue, 1 scheduled, 0 already there, 1 left")
        self.assertEqual([second.subjects(user) for user in ("bob", "carol", "dave", "erin")], [["saved", "waiting"], ["due-at-both", "waiting"], [], []])
        for user, subject in ("alice", "late"), ("carol", "waiting"):
            [octets] = (m for m in inbox(second, user, "INBOX") if subjects_of([m]) == [subject])
            self.assertEqual(octets.count(f"\r\nDelivered-To: {address(user)}\r\n".encode()), 1)
        self.assertEqual((second.queue()["late@remote.test"], len(second.queue())), ("held", 2))
        with second.imap("alice") as c:
            c.must("SELECT New")
            self.assertRegex(c.must("FETCH 1 FLAGS")[0], rb"\\Seen.*\$Work")
            c.must("STORE 1 +FLAGS (\\Deleted)")
            c.must("EXPUNGE")
        second.ctl("account", "move", address("alice"), "--to-shard", "1")
        self.assertIn("0 stored, 0 held in the queue, 0 scheduled, 7 already there", second.says(*command, status=1))
        second.says(*self.page("cluster late-mail"))
        self.assertEqual((second.subjects("dave"), second.subjects("alice")), (["late"], ["Your", "large", "late", "new", "saved"]))

    def the_way_back_has_a_drill(self):
        self.second.says("backup", "rotate", self.url)
        third = self.site(3)
        self.follow(third, "--lag-max", "1s")
        health.finds(third, "PillarboxStandbySiteLags")
        requests = len(self.s3.log)
        third.says(*self.page("cluster promote --drill"))
        self.assertEqual((third.subjects("dave"), len(self.s3.log)), (["late"], requests))
        third.submit("drill", "drill@remote.test")
        health.finds(third, "drill")
        for words in (["queue", "start"], ["backup", "rotate", self.url], ["cluster", "promote", "--from", self.url]):
            self.assertIn("drill", third.says(*words, status=1))
        self.assertIn("drill@remote.test", third.queue())

    def test_the_page_leads_through_a_failover(self):
        self.commands = re.findall(r"(?m)^ +pillarbox ctl (.*)", PAGE.read_text())
        for step in (self.it_follows, self.it_follows_new_shards_and_chains, self.the_first_site_is_lost, self.it_is_promoted,
                     self.the_old_site_closes, self.late_mail_comes_once, self.the_way_back_has_a_drill):
            step()
        self.assertEqual(self.commands, [])
        for words in ("promoted=yes", "late_mail_from="):
            self.assertIn(words, self.second.says("audit", "list"))
        self.assert_sound(self.second)


class Mishaps(SitesCase):
    def test_a_promotion_waits_for_the_backups_to_stop(self):
        self.rotate()
        second = self.standby_site()
        self.assertIn("backups still arrive", self.promote(second, status=1))
        self.assertIn("Check the URL", second.says("cluster", "promote", "--from", self.url + "x", "--as-is", status=1))
        time.sleep(12)
        self.rotate()
        self.rotate("--full-every", "0")
        self.assertIn("backups still arrive", self.promote(second, status=1))
        for _ in range(16):
            self.rotate()
        promotion = self.background(second, "cluster", "promote", "--from", self.url)
        eventually(lambda: self.rotate() and promotion.poll(), "the refusal")
        self.assertIn("backups still arrive", promotion.stdout.read())
        self.assertIn("is promoted", self.promote(second))
        self.assertIn("is promoted", self.promote(second))

    def test_a_second_promotion_takes_higher_numbers_and_replaces_the_first(self):
        self.rotate()
        second = self.standby_site()
        third, unused = self.standby_site(), self.standby_site()
        unused.kill9()
        self.promote(second, "--force")
        second.add_user("carol")
        second.deliver("second", "alice", "carol")
        self.assertIn("promoted already", self.promote(third, "--force", status=1))
        self.promote(third, "--force", "--replace-site")
        third.add_user("dave")
        for site in (third, second):
            with site.imap("alice") as c:
                c.must("CREATE New")
        for item, box in (("UIDNEXT", "INBOX"), ("HIGHESTMODSEQ", "INBOX"), ("UIDVALIDITY", "New")):
            self.assertGreater(third.status(item, box), second.status(item, box) + 100000)
        self.assertIn("replaced", second.says("backup", "rotate", self.url, status=1))
        self.assertIn("replaced", second.says("restore", "--from", self.url, "--afresh", status=1))
        second.kill9()
        self.assertIn("carol", third.says("cluster", "late-mail", second.data, status=1))
        self.assertEqual((third.subjects("alice"), third.subjects("dave")), (["saved", "second"], []))
        for number, words in ((1, "to another account, because"), (77, "no mail to transfer for the account"), (2 ** 25 + 3, "--force")):
            self.assertIn(words, third.says("cluster", "late-mail", second.data, "--account", str(number), "--to", address("dave"), status=1))
        self.assertIn("contain no late mail", third.says("cluster", "late-mail", unused.data, status=1))
        self.assertEqual(third.subjects("dave"), [])
        self.assertIn("was not promoted from a standby site of", self.first.says("cluster", "late-mail", second.data, status=1))

    def test_a_promotion_does_not_count_journal_copies_as_held(self):
        self.first.ctl("journal", "set", address("bob"), "--to", "archive@remote.test")
        self.first.submit("held", "held@remote.test")

        def has_copy():
            self.first.deliver("copied", "bob")
            return "archive@remote.test" in self.first.queue()
        eventually(has_copy, "the journal to take effect")
        self.rotate()
        self.assertIn("on hold in the inherited queue: 1.", self.promote(self.standby_site(), "--force"))

    def test_full_backups_in_a_row_load_nothing_again(self):
        self.rotate()
        second = self.standby_site()
        for _ in range(3):
            self.first.deliver("more", "alice")
            self.rotate("--full-every", "0")
            self.assertNotIn("loaded again", self.follow(second))

    def test_a_scheduled_message_to_oneself_is_not_its_copy_in_sent(self):
        self.first.kill9()
        self.first.settings["submission.sent_copy"] = "true"
        self.first.restart()
        self.rotate()
        second = self.standby_site()
        self.promote(second, "--force")
        self.first.submit("reminder", address("alice"), options=["HOLDFOR=8"])
        self.first.kill9()
        second.says("cluster", "late-mail", self.first.data)
        eventually(lambda: second.subjects("alice") == ["reminder", "saved"], "the scheduled message")
        self.assertEqual(second.subjects("alice", "Sent"), ["reminder"])

    def test_late_mail_gives_each_member_of_a_half_served_list_one_copy(self):
        members = [f"member{n}" for n in range(600)]
        self.first.ctl("account", "import", "-", stdin=users_table([address(m) for m in members]))
        self.first.ctl("alias", "add", address("all"), *map(address, members))
        self.first.ctl("journal", "set", address(members[0]), "--to", "archiver@remote.test")
        self.rotate()
        second = self.standby_site()

        def copies(site):
            return [user["used_messages"] for user in json.loads(site.ctl("user", "list", "--usage", "--json").stdout) if "member" in str(user)]

        self.first.kill9()
        self.first.settings["storage.flush_delay_ms"] = 400  # The site is lost between two steps of the list.
        self.first.restart()
        self.first.deliver("news", "all")
        eventually(lambda: any(copies(self.first)), "the first step")
        self.first.kill9()
        self.promote(second, "--force")
        second.says("cluster", "late-mail", self.first.data)
        self.assertEqual((second.queue()[address("all")], max(copies(second))), ("held", 1))
        second.says("queue", "release", "--state", "held", "--kind", "own,forwarded,notice")
        eventually(lambda: not second.queue() and all(copies(second)), "the other members' copies")
        self.assertEqual(copies(second), [1] * len(members))
        self.assertEqual(len(self.remote.messages_to("archiver@remote.test")), 1)

    def test_deleted_mail_gives_its_space_back(self):
        self.rotate()
        second = self.site(2, {"storage.sole_log": "1 MiB"})
        for _ in range(10):
            self.first.deliver("large", "alice", size=6000000)
            with self.first.imap("alice") as c:
                for command in ("SELECT INBOX", "STORE 2 +FLAGS (\\Deleted)", "EXPUNGE"):
                    c.must(command)
            self.rotate()
            self.follow(second)
        eventually(lambda: second.gauge("store_used_bytes") < 25000000, "the purge")

    def test_a_record_without_the_key_closes_nobody(self):
        self.rotate()
        cluster = json.loads(self.first.ctl("cluster", "status", "--json").stdout)["cluster"]
        self.s3.objects[f"prod/promotions/0001-{'1' * 32}-{cluster}"] = b"x" * 100
        self.assertIn("promotions/0001", self.first.says("backup", "rotate", self.url, status=1))
        self.first.deliver("still", "alice")

    def test_a_site_is_promoted_as_it_is_when_the_bucket_is_damaged(self):
        self.rotate()
        second, known = self.standby_site(), set(self.s3.objects)
        self.first.deliver("damaged", "alice")
        self.rotate()
        for key in set(self.s3.objects) - known:
            if "/data/" in key:
                self.s3.objects[key] = self.s3.objects[key][::-1]
        self.assertIn("--as-is", self.promote(second, "--force", status=1))
        self.assertFalse([key for key in self.s3.objects if "promotions" in key])
        self.assertIn("part of a backup run", self.promote(second, "--force", "--as-is"))
        self.first.kill9()
        second.says("cluster", "late-mail", self.first.data)
        self.assertEqual(second.subjects("alice"), ["damaged", "saved"])
        self.assert_sound(second)

    def test_increments_go_on_during_a_full_backup_and_keys_may_change(self):
        self.rotate()
        second, go_on = self.site(), threading.Event()
        self.addCleanup(go_on.set)
        follower = self.background(second, "restore", "--from", self.url, "--follow")
        follower.stdout.readline()
        self.key.write_text(secrets.token_hex(32) + "\n" + self.key.read_text())
        self.s3.before = lambda method, key: method == "PUT" and ".base" in key and go_on.wait(60)
        self.first.deliver("meanwhile", "alice")
        full = self.background(self.first, "backup", "rotate", self.url, "--full-every", "0")
        self.assertIn("has the mail up to", follower.stdout.readline())
        self.assertIsNone(full.poll())
        self.promote(second, "--force")
        self.assertEqual(second.subjects("alice"), ["meanwhile", "saved"])
        go_on.set()
        self.assertIn("replaced", full.communicate(timeout=60)[0])
        self.assertEqual(self.first.rcpt_code(), 451)

    def test_a_first_site_that_went_back_to_older_disks_is_loaded_again(self):
        self.rotate()
        self.first.kill9()
        shutil.copytree(self.first.data, self.scratch / "older", ignore=shutil.ignore_patterns("*.sock"))
        self.first.restart().deliver("undone", "alice")
        self.rotate()
        second = self.standby_site()
        self.first.kill9()
        shutil.rmtree(self.first.data)
        shutil.copytree(self.scratch / "older", self.first.data)
        self.first.restart().deliver("instead", "alice", "alice")
        self.rotate("--full-every", "0")
        self.rotate()
        self.assertIn("backup claim", self.promote(second, "--force", status=1))
        self.first.says("backup", "claim", self.url)
        self.assertIn("is now being loaded again", self.promote(second, "--force"))
        self.assertEqual(second.subjects("alice"), ["instead", "instead", "saved"])

    def test_a_site_can_be_promoted_while_it_downloads_a_shard_again(self):
        self.rotate()
        second, is_downloading, go_on = self.standby_site(), threading.Event(), threading.Event()
        self.addCleanup(go_on.set)
        self.s3.objects.clear()
        self.first.deliver("lost", "alice")
        self.rotate()
        self.s3.before = lambda method, key: method == "GET" and ".base" in key and (is_downloading.set(), go_on.wait(60))
        follower = self.background(second, "restore", "--from", self.url, "--follow", "--once")
        self.assertTrue(is_downloading.wait(60))
        follower.kill()
        self.url = self.s3.url("another")
        self.promote(second, "--force", "--as-is")
        self.assertEqual(second.subjects("alice"), ["saved"])
        go_on.set()
        self.assert_sound(second)

    def test_another_cluster_is_followed_only_afresh(self):
        self.rotate()
        self.assertIn("must begin as a new cluster", self.follow(self.first, status=1))
        second = self.standby_site()
        time.sleep(1)
        self.first = self.site()
        self.first.add_domain()
        self.first.add_user("carol")
        self.rotate()
        self.assertIn("--afresh", self.follow(second, status=1))
        self.first.says("backup", "claim", self.url)
        self.follow(second, "--afresh")
        self.promote(second, "--force")
        self.assertEqual((second.subjects("carol"), "alice" in second.says("user", "list")), ([], False))
        self.assert_sound(second)


class Inherited(SitesCase):
    """The last backup has queued mail for local users, which the old site has delivered afterwards."""

    def setUp(self):
        super().setUp()
        members = [address(f"member{n}") for n in range(450)]
        self.first.ctl("account", "import", "-", stdin=users_table(members))
        self.first.ctl("alias", "add", address("all"), address("alice"), *members)
        self.first.ctl("sieve", "put", address("alice"), "--name", "s", "--activate", stdin='require "fileinto"; fileinto "Archive"; keep;')
        self.first.add_user("carol")
        self.first.ctl("sieve", "put", address("carol"), "--name", "s", "--activate", stdin=f'redirect "{address("bob")}";')
        self.first.ctl("queue", "stop")
        self.first.deliver("short", "all")
        self.first.deliver("long", "all", "carol", size=200_000)
        self.assertEqual(set(self.first.queue()), {address("all"), address("bob")})
        self.rotate()
        self.second = self.standby_site()
        self.first.ctl("queue", "start")
        self.await_copies(self.first)
        self.first.kill9()
        self.promote(self.second, "--force")
        self.second.ctl("queue", "start")

    def copies(self, site):
        return {user["used_messages"] for user in json.loads(site.ctl("user", "list", "--usage", "--json").stdout) if "member" in str(user)}

    def await_copies(self, site):
        eventually(lambda: not site.queue() and min(self.copies(site)) >= 2 and len(site.subjects("bob")) >= 2, "all copies")

    def release(self):
        self.second.says("queue", "release", "--state", "held", "--kind", "own,forwarded,notice")
        self.await_copies(self.second)

    def assert_one_copy_each(self):
        self.assertEqual(self.copies(self.second), {2})
        self.assertEqual([self.second.subjects(*box) for box in (["alice"], ["alice", "Archive"], ["bob"])],
                         [["long", "saved", "short"], ["long", "short"], ["long", "saved"]])
        self.assert_sound(self.second)

    def test_a_release_skips_the_copies_that_late_mail_has_recovered(self):
        self.second.says("cluster", "late-mail", self.first.data)
        self.release()
        self.assert_one_copy_each()

    def test_late_mail_skips_the_copies_that_a_release_has_delivered(self):
        self.release()
        self.second.says("cluster", "late-mail", self.first.data)
        self.assert_one_copy_each()


class LastRelease(SitesCase):
    def setUp(self):
        self.program, why = older.build()
        if not self.program:
            self.skipTest(why)
        super().setUp()

    def upgrade(self, site):
        site.kill9()
        site.program = pillarbox.binary()
        site.restart()
        eventually(lambda: f"level    {older.CURRENT_LEVEL} " in site.says("cluster", "status"), "the level to rise")

    def test_two_sites_are_upgraded_in_the_order_of_the_page(self):
        def step(subject, *options):
            self.first.deliver(subject, "alice")
            said = self.rotate(*options)
            self.assertNotIn("loaded again", self.follow(second))
            return said

        self.rotate()
        second = self.standby_site()
        step("1-old")
        until = f"@{time.time():.3f}".replace(".000", ".001")  # A whole second would include all of that second.
        time.sleep(0.01)  # The next delivery may otherwise fall into the same millisecond.
        step("2-old")
        self.upgrade(second)
        step("3-old-chain", "--full-every", "0")
        self.upgrade(self.first)
        self.assertIn("increment, verified", step("4-new"))
        self.assertIn("full backup, verified", step("5-new-chain", "--full-every", "0", "--keep", "3"))
        self.program = None
        earlier = self.site()
        earlier.says("restore", "--from", self.url, "--until", until)
        self.assertEqual(earlier.subjects("alice"), ["1-old", "saved"])
        self.assertIn(": removed", step("6-new"))
        self.promote(second, "--force")
        self.assertEqual(second.subjects("alice"), ["1-old", "2-old", "3-old-chain", "4-new", "5-new-chain", "6-new", "saved"])
        self.assert_sound(second)


if __name__ == "__main__":
    case.main()
