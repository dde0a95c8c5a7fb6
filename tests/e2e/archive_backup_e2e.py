#!/usr/bin/env python3
"""Backups, restores, standby sites and imports of a cluster with an archive. `Short` is for each run, `Long` for the long one."""
# Covers: storage/archive storage/backup/** deploy/admin/backup/** deploy/admin/migration/** deploy/admin/ctl/cmd

import json
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from unittest import mock

import archive_rig
import case
import mail
import pillarbox
import s3_mock
import wall_clock
from archive_rig import letter, packs
from backup_case import inbox
from mail_import_e2e import Folder
from polling import eventually
from standby_site_e2e import Site, address

MIB = 1 << 20
LAGS = "lags by more than archive.keep"
WAITS = "until more mail is archived"
# Small enough for one request; larger than one download; with a stub that is staged; without an attachment.
MAIL = [letter(1, 40_000), letter(2, 900_000, 50_000), letter(3, 40_000, *[20_000] * 9), letter(4)]


def moment():
    time.sleep(0.01)
    ms = int(time.time() * 1000) | 1
    time.sleep(0.01)
    return f"@{ms // 1000}.{ms % 1000:03}"


class ArchiveCase(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="pb-")))
        self.bucket, self.backups = s3_mock.Mock(), s3_mock.Mock()
        self.addCleanup(self.bucket.close)
        self.addCleanup(self.backups.close)
        self.url, self.chains = self.backups.url("prod"), str(self.scratch / "chains")
        (self.scratch / "key").write_text(secrets.token_hex(32) + "\n")
        self.settings = {**archive_rig.keys(str(self.scratch), self.bucket), "storage.shards": 1, "storage.sole_log": "64 MiB",
                         "storage.undelete_retention": "0"}

    def backups_go_to_a_bucket(self):
        self.settings |= {"backup.key_file": self.scratch / "key", "backup.credentials_file": self.backups.credentials(str(self.scratch / "credentials"))}

    def movable_clock(self):
        """For the servers that start from now on, and for ctl."""
        self.clock = wall_clock.WallClock(self.scratch)
        self.enterContext(mock.patch.dict(os.environ, self.clock.environment))

    def move_clock(self, ahead_s):
        self.clock.move(ahead_s)
        time.sleep(wall_clock.SEEN_S)

    def site(self, settings=None):
        site = Site(self.settings | (settings or {}), split=False)
        self.addCleanup(site.stop)
        return site

    def owner(self, *users, settings=None):
        site = self.site(settings).start()
        site.add_domain()
        site.says("archive", "claim")
        for user in users:
            site.add_user(user)
        return site

    def standby_site(self, settings=None):
        site = self.site(settings).start()
        site.followed = site.says("restore", "--from", self.url, "--follow", "--once")
        return site

    def promote(self, site, *options, status=0):
        return site.says("cluster", "promote", "--from", self.url, *options, status=status)

    def append(self, site, user, messages):
        with site.imap(user) as c:
            for message in messages:
                c.append("INBOX", message, archive_rig.OLD + " ")

    def expunge(self, site, user):
        with site.imap(user) as c:
            for command in "SELECT INBOX", r"STORE 1:* +FLAGS (\Deleted)", "EXPUNGE":
                c.must(command)

    def archive(self, site, messages):
        site.says("archive", "run")
        self.assertEqual(archive_rig.status(site)["messages"], messages)

    def writes(self):
        return [r for r in self.bucket.log if r.method in ("PUT", "POST", "DELETE")]

    def assert_mail(self, site, user, expected, box="INBOX"):
        found = inbox(site, user, box)
        self.assertTrue(found == expected, f"{[len(m) for m in found]} octets instead of {[len(m) for m in expected]}")

    def assert_only_reads(self, site):
        before = self.writes()
        self.assert_mail(site, "alice", MAIL)
        self.expunge(site, "alice")
        self.append(site, "alice", [letter(9, 40_000)])
        site.says("archive", "run", "--forget-backups", status=1)
        site.says("archive", "claim", status=1)
        self.assertEqual(self.writes(), before)

    def remote(self, site, user, *source):
        """Gives the words that name the account for an import."""
        (self.scratch / "passwd").write_text(f"{address(user)}:{{PLAIN}}pw-{user}::::::\n")
        (self.scratch / f"{user}.passwords").write_text(f"{address(user)}:pw-{user}\n")
        site.arrange("source", "add", user, *source)
        site.arrange("account", "import", str(self.scratch / "passwd"), "--format", "passwd", "--source", user)
        return address(user), "--passwords", str(self.scratch / f"{user}.passwords")

    def from_files(self, site, user, messages):
        folder = Folder(self.scratch / user / "Maildir")
        for message in messages:
            folder.add(octets=message)
        return self.remote(site, user, "--maildir", f"{self.scratch}/%n/Maildir")

    def from_imap(self, site, user, messages):
        self.old = self.site({"archive.url": ""}).start()
        self.old.add_domain()
        self.old.add_user(user)
        self.append(self.old, user, messages)
        return self.remote(site, user, "--imap", f"127.0.0.1:{self.old.ports['imap']}", "--tls", "off")


class Short(ArchiveCase):
    def test_every_restore_and_an_export_give_whole_messages(self):
        first = self.owner("alice", "bob", settings={"storage.undelete_retention": "1h"})
        self.append(first, "alice", MAIL)
        self.append(first, "bob", MAIL[:3])
        first.says("backup", "rotate", self.chains)
        before = moment()
        self.archive(first, 6)
        after = moment()
        self.expunge(first, "alice")
        first.says("backup", "rotate", self.chains)

        early, clone = self.site({"archive.url": ""}), self.site()
        self.assertNotIn("archive", early.says("restore", "--from", self.chains, "--until", before))
        self.assert_mail(early.start(), "alice", MAIL)
        said = clone.says("restore", "--from", self.chains, "--until", after)
        self.assertIn("archive claim --force", said)
        self.assertNotIn("archive.keep", said)
        self.assert_only_reads(clone.start())

        first.says("restore", "--from", self.chains, "--account", address("bob"))
        self.assert_mail(first, "bob", MAIL[:3], "Restored/INBOX")
        first.says("account", "undelete", address("alice"), "--since", "1h")
        restore = "restore", "--from", self.chains, "--account", address("alice"), "--until", after
        export = "mail", "export", address("alice"), str(self.scratch / "export")
        with mock.patch.dict(self.bucket.objects, {key: bytes(len(pack)) for key, pack in packs(self.bucket).items()}):
            first.says(*restore)  # The chain began before the mail was archived.
            self.assertIn("archived attachment", first.says(*export, status=1))
        self.assert_mail(first, "alice", MAIL, "Restored/INBOX")
        eventually(lambda: first.ctl(*export, check=False).returncode == 0, "the export ends")
        exported = [file.read_bytes().replace(b"\r\n", b"\n") for file in self.scratch.glob("export/cur/*")]
        self.assertTrue(sorted(exported) == [m.replace(b"\r\n", b"\n") for m in MAIL])
        self.assertIn("INBOX\t0 restored\t4 already there", first.says(*restore, "--prefix", ""))

    def test_the_chains_of_each_place_hold_dead_packs_back(self):
        self.movable_clock()
        self.backups_go_to_a_bucket()
        first = self.owner("alice", settings={"archive.keep": "1s"})
        self.append(first, "alice", MAIL[:1])
        self.archive(first, 1)
        for place in self.chains, self.url:
            first.says("backup", "rotate", place)
        self.expunge(first, "alice")
        self.archive(first, 0)
        self.move_clock(700)
        for place, keep, left in (self.url, "2", 1), (self.chains + "/../chains/", "1", 1), (self.url + "/", "1", 0):
            first.says("backup", "rotate", place, "--full-every", "0", "--keep", keep)
            first.says("archive", "run")
            self.assertEqual(len(packs(self.bucket)), left, place)

    def test_a_promotion_claims_the_archive_and_archived_late_mail_comes_once(self):
        self.backups_go_to_a_bucket()
        first = self.owner("alice", "bob")
        self.append(first, "bob", MAIL[:1])
        self.archive(first, 1)
        first.says("backup", "rotate", self.url)
        second = self.standby_site()
        self.assertNotIn(LAGS, second.followed)
        self.append(first, "alice", MAIL[2:])
        first.kill9()
        unarchived = shutil.copytree(first.data, str(self.scratch / "disk"), ignore=shutil.ignore_patterns("*.sock"))
        self.append(first.restart(), "alice", MAIL[:2])
        self.archive(first, 4)

        self.assertIn("has claimed the archive", self.promote(second, "--force"))
        claimed = self.writes()
        self.promote(second)
        first.says("archive", "run", status=1)
        first.kill9()
        self.assert_mail(second, "bob", MAIL[:1])
        self.expunge(second, "bob")
        second.says("archive", "run", "--forget-backups")
        self.assertEqual(json.loads(second.ctl("archive", "verify", "--json").stdout)["strays"], 1)
        second.ctl("archive", "verify", "--adopt", check=False)
        self.assertEqual((archive_rig.status(second)["dead"], self.writes()), (1, claimed))

        self.assertIn("2 stored", second.says("cluster", "late-mail", unarchived))
        with mock.patch.dict(self.bucket.objects, {key: b"cut" for key in packs(self.bucket)}):
            self.assertIn("3 left\tthe messages' attachments are archived", second.says("cluster", "late-mail", first.data, status=1))
        self.assertRegex(second.says("cluster", "late-mail", first.data), "2 stored.* 2 already there")
        self.assert_mail(second, "alice", MAIL[2:] + MAIL[:2])

    def test_a_dry_run_estimates_the_share_of_attachments(self):
        site = self.site({"archive.url": ""}).start()
        site.add_domain()
        messages = [letter(n, 40_000) for n in range(20)] + [mail.dense(n, size) for n, size in enumerate([55_000] * 12 + [22_000] * 20)]
        for who in self.from_files(site, "alice", messages), self.from_imap(site, "bob", messages):
            result = json.loads(site.ctl("mail", "import", *who, "--dry-run", "--json").stdout)
            self.assertAlmostEqual(result["attachment_percent"], 100 * 20 * 54_700 / sum(map(len, messages)), delta=3)


class Long(ArchiveCase):
    SMALL_DISK = {"storage.map_size": "64 MiB", "storage.sole_log": "1 MiB"}

    def archived_and_saved(self):
        self.backups_go_to_a_bucket()
        first = self.owner("alice")
        self.append(first, "alice", MAIL)
        self.archive(first, 3)
        first.says("backup", "rotate", self.url)
        return first

    def background(self, site, *words):
        """The process, and a function that gives what it has said."""
        path = self.scratch / secrets.token_hex(4)
        with path.open("w") as said:
            ctl = subprocess.Popen([site.program, "ctl", "--data", site.data, *words], stdout=said, stderr=said, preexec_fn=pillarbox.die_with_parent)
        self.addCleanup(lambda: (ctl.kill(), ctl.wait()))
        return ctl, path.read_text

    def test_a_first_backup_holds_packs_back_before_it_has_succeeded(self):
        first = self.owner("alice", "bob", settings={"archive.keep": "1s"})
        self.append(first, "alice", MAIL[:1])
        self.append(first, "bob", [mail.dense(1, 2 * MIB)])
        self.archive(first, 1)
        ctl, _ = self.background(first, "backup", "rotate", self.chains, "--rate", "64KiB")
        eventually(lambda: list(self.scratch.glob("chains/*.unfinished")), "the backup begins")
        ctl.kill()
        self.expunge(first, "alice")
        self.archive(first, 0)
        time.sleep(1)
        first.says("archive", "run")
        self.assertEqual(len(packs(self.bucket)), 1)
        self.assertIsNone(json.loads(first.ctl("health", "--json", check=False).stdout)["last_backup"])
        first.says("archive", "run", "--forget-backups")
        self.assertEqual(len(packs(self.bucket)), 0)

    def test_more_places_than_the_setting_holds_share_an_entry(self):
        first = self.owner()
        warned = ["--forget-backups" in first.arrange("backup", "rotate", f"{self.chains}{n}").stderr for n in range(64)]
        self.assertEqual(warned, [False] * 40 + [True] * 24)
        first.says("backup", "forget", "0" * 16)
        self.assertEqual(len(json.loads(first.ctl("backup", "locations", "--json").stdout)), 64)

    def test_a_drill_only_reads_and_old_backups_and_missing_keys_are_warned_of(self):
        self.archived_and_saved()
        drill = self.standby_site()
        drill.says("cluster", "promote", "--drill")
        drill.says("archive", "claim", "--force", status=1)
        self.assert_only_reads(drill)
        clone = self.site({"archive.keep": "1s"}).start()
        self.assertRegex(clone.says("restore", "--from", self.url), "(?s)archive claim --force.*older than archive.keep")
        self.assert_only_reads(clone)
        self.assertIn("archived mail, but no archive.url", self.promote(self.standby_site({"archive.url": ""}), "--force"))

    def test_a_site_that_lags_needs_force_and_is_promoted_while_the_archive_is_down(self):
        self.movable_clock()
        self.archived_and_saved().kill9()
        self.move_clock(700)
        second = self.standby_site({"archive.keep": "10min"})
        self.assertIn(LAGS, second.followed)
        self.assertIn(LAGS, self.promote(second, status=1))
        self.assertEqual([key for key in self.backups.objects if "promotions/" in key], [])
        third = self.standby_site()
        self.bucket.mode = "down"
        self.assertRegex(self.promote(second, "--force"), f"(?s){LAGS}.*the archive is not claimed")
        self.bucket.mode = "ok"
        self.promote(second)
        self.assertTrue(archive_rig.status(second)["owner"])
        self.assert_mail(second, "alice", MAIL)
        self.promote(third, "--force", "--replace-site")
        self.assertIn("another site has been promoted", self.promote(second))
        self.assertTrue(archive_rig.status(third)["owner"])

    def test_an_import_of_three_times_the_disk_ends_while_deliveries_go_on(self):
        site = self.owner("carol", settings=self.SMALL_DISK | {"archive.after": "1d"})
        messages = [letter(n, 60_000 if n % 2 else MIB) for n in range(136)]
        self.assertGreater(2 * sum(map(len, messages)), 3 * 64 * MIB)
        delivered = 0
        for who in self.from_files(site, "alice", messages), self.from_imap(site, "bob", messages):
            ctl, said = self.background(site, "mail", "import", *who)
            deadline = time.monotonic() + 400
            while ctl.poll() is None and time.monotonic() < deadline:
                site.deliver("meanwhile", "carol")
                delivered += 1
                time.sleep(0.3)
            self.assertEqual(ctl.poll(), 0, said())
            self.assertIn(WAITS, said())
            self.assertIn(f"added\t{len(messages)}\n", said())
            site.says("mail", "compare", *who, "--octets")
        self.assertEqual(len(site.subjects("carol")), delivered)

    def move_clock_under(self, ctl, ahead_s):
        """Two processes see a move at different times, and storage would refuse a request in between as too old."""
        ctl.send_signal(signal.SIGSTOP)
        time.sleep(1)  # for a request that is on its way
        self.move_clock(ahead_s)
        ctl.send_signal(signal.SIGCONT)

    def test_an_import_gives_up_after_hours_and_the_next_outlasts_its_reservation(self):
        self.movable_clock()
        site = self.owner(settings=self.SMALL_DISK)
        who = self.from_files(site, "alice", [letter(n, MIB) for n in range(56)])
        self.bucket.mode = "down"
        ctl, said = self.background(site, "mail", "import", *who)
        eventually(lambda: WAITS in said(), "the import waits")
        for hours in range(7, 70, 7):  # a trimmed log may give it a little room, after which it waits anew
            self.move_clock_under(ctl, hours * 3600)
            time.sleep(5)
            if ctl.poll() is not None:
                break
        self.assertEqual(ctl.wait(60), 1)
        self.assertIn("has freed no space for hours", said())
        ctl, said = self.background(site, "mail", "import", *who)
        eventually(lambda: WAITS in said(), "the import waits")
        self.move_clock_under(ctl, (hours + 2) * 3600)
        self.bucket.mode = "ok"
        self.assertEqual(ctl.wait(300), 0, said())
        site.says("mail", "compare", *who, "--octets")


if __name__ == "__main__":
    case.main()
