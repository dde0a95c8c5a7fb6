#!/usr/bin/env python3
"""Restored and copied clusters beside their original, as deploy/docs/operating/copies.md describes them."""
# Covers: storage/archive storage/backup/** deploy/admin/backup/** deploy/admin/ctl/cmd storage/node/jobs/housekeeper storage/node/local

import concurrent.futures
import os
import pathlib
import re
import secrets
import shutil
import threading
import time

import archive_rig
import case
import health
import older
import pillarbox
import s3_mock
import wall_clock
from archive_backup_e2e import ArchiveCase, moment
from archive_rig import letter, packs
from polling import eventually
from remote import Remote
from wire import Imap

MAIL = [letter(1, 40_000)]


class CopiesCase(ArchiveCase):
    def copy_of(self, site, snapshot=False, settings=None):
        """Stops the site. In a snapshot of a disk the directory keeps its creation time, so the node cannot tell that it is a copy."""
        site.kill9()
        copy = self.site(settings)
        shutil.copytree(site.data, copy.data, ignore=shutil.ignore_patterns("*.sock", *["node.started"] * snapshot),
                        copy_function=shutil.copy if snapshot else shutil.copy2)
        return copy

    def erase_and_run(self, site):
        """Returns the output of a run that starts after Alice's pack has been dead for archive.keep."""
        site.says("user", "remove", "alice@example.test", "--erase")
        eventually(lambda: archive_rig.status(site)["packs"] == 0, "the pack to die")
        time.sleep(1.1)
        return site.ctl("archive", "run", check=False).stderr

    def rotate(self, site, *options, status=0):
        return site.says("backup", "rotate", self.url, *options, status=status)

    def restored(self, *options, source=None, running=False):
        site = self.site().start() if running else self.site()
        self.restore(site, *options, source=source)
        return site if running else site.start()

    def backup_keys(self):
        return [word for k, v in self.settings.items() if k.startswith("backup.") for word in ("--set", f"{k}={v}")]

    def restore(self, site, *options, source=None, status=0):
        return site.says(*self.backup_keys(), "restore", "--from", source or self.url, *options, status=status)


class Archive(CopiesCase):
    def setUp(self):
        super().setUp()
        self.settings["archive.keep"] = "1s"
        self.live = self.owner("alice")
        self.append(self.live, "alice", MAIL)
        self.archive(self.live, 1)
        self.packs = packs(self.bucket)

    def test_a_copied_directory_writes_nothing_until_it_is_declared_the_owner(self):
        copy, before = self.copy_of(self.live), self.writes()
        copy.environment = wall_clock.WallClock(self.scratch, -60).environment
        self.assert_mail(copy.start(), "alice", MAIL)
        self.assertIn("copied data directories", self.erase_and_run(copy))
        self.assertIn("--force", copy.says("archive", "claim", status=1))
        self.assertEqual(self.writes(), before)
        health.finds(copy, "PillarboxArchiveOwnerInDoubt")
        copy.says("archive", "claim", "--force")
        eventually(lambda: copy.says("archive", "run") and not packs(self.bucket), "the new owner to delete the pack")
        health.lacks(copy, "archive_owner_in_doubt")

    def test_a_snapshot_that_starts_first_deletes_nothing_once_the_original_is_back(self):
        copy = self.copy_of(self.live, snapshot=True).start()
        copy.says("archive", "run")
        health.finds(self.live.restart(), "archive_owner_in_doubt")
        self.assertIn("two copies", self.erase_and_run(copy))
        self.bucket.locked = True
        self.live.says("archive", "claim", "--force")
        self.bucket.locked = False
        self.assertIn("claimed by another copy", copy.says("archive", "run", status=1))
        self.assertEqual(packs(self.bucket), self.packs)
        health.lacks(self.live, "archive_owner_in_doubt")
        self.assert_mail(self.live, "alice", MAIL)

    def test_an_original_that_keeps_running_disputes_a_claim_that_was_forced_on_a_copy(self):
        copy = self.copy_of(self.live).start()
        copy.says("archive", "claim", "--force")
        self.movable_clock()
        self.clock.move(86400)
        health.finds(self.live.restart(), "archive_owner_in_doubt")
        self.clock.move(0)
        self.assertIn("two copies", self.erase_and_run(copy))
        self.assertEqual(packs(self.bucket), self.packs)

    def test_a_declared_copy_writes_to_no_bucket_and_sends_no_mail(self):
        remote = self.enterContext(Remote())
        copy, before = self.copy_of(self.live, True, {"cluster.copy": "true", **remote.settings()}), self.writes()
        copy.start().submit("test", "friend@remote.test")
        self.assertIn("cluster.copy", copy.says("backup", "rotate", self.chains, status=1))
        self.assertIn("cluster.copy", copy.says("archive", "claim", "--force", status=1))
        health.finds(copy, "test_copy")
        self.assertEqual((self.writes(), remote.commands(), list(copy.queue())), (before, [], ["friend@remote.test"]))
        copy.kill9()
        copy.settings["cluster.copy"] = "false"
        copy.restart()
        remote.wait_messages()

    def test_a_node_with_the_former_providers_url_only_reads(self):
        new = s3_mock.Mock()
        self.addCleanup(new.close)

        def restart_with(*buckets):
            self.live.kill9()
            self.live.settings |= {"archive.second_url": "", "archive.second_credentials_file": "", **archive_rig.keys(str(self.scratch), *buckets)}
            return self.live.restart()
        restart_with(self.bucket, new).says("archive", "claim")
        self.live.says("archive", "verify")
        restart_with(new).says("archive", "run")
        before = self.writes()
        self.append(restart_with(self.bucket), "alice", [letter(2, 40_000)])
        for command in "run", "verify", "claim":
            self.assertIn("archive.url", self.live.says("archive", command, status=1))
        health.finds(self.live, "PillarboxArchiveWrongBuckets")
        self.assertEqual(self.writes(), before)

    def test_packs_are_checked_after_a_lifecycle_rule_has_deleted_the_claim(self):
        self.live.kill9()
        self.bucket.objects.clear()
        self.movable_clock()
        self.clock.move(8 * 86400)
        health.finds(self.live.restart(), "archive_packs_lost")

    def test_a_standby_site_reports_a_wrong_or_missing_url_and_does_not_claim_it(self):
        self.backups_go_to_a_bucket()
        self.live.kill9()
        self.live.settings |= self.settings
        self.rotate(self.live.restart())
        health.finds(self.standby_site({"archive.url": "", "archive.credentials_file": ""}), "archive_not_configured")
        mistyped = self.standby_site({"archive.url": self.bucket.url("typo")})
        health.finds(mistyped, "archive_wrong_buckets")
        self.assertIn("not claimed", self.promote(mistyped, "--force"))
        self.assertEqual([key for key in self.bucket.objects if key.startswith("typo/")], [])


class Level10(CopiesCase):
    def setUp(self):
        super().setUp()
        self.old, why = older.build(10)
        if not self.old:
            self.skipTest(why)
        self.backups_go_to_a_bucket()
        self.settings["archive.keep"] = "1s"
        self.live = self.site()
        self.live.program = self.old
        self.live.start().add_domain()
        self.live.add_user("alice")
        self.live.says("archive", "claim")
        self.append(self.live, "alice", MAIL)
        self.archive(self.live, 1)
        self.rotate(self.live)

    def upgraded(self, site):
        site.program = pillarbox.binary()
        site.restart()
        eventually(lambda: f"level    {older.CURRENT_LEVEL} " in site.says("cluster", "status"), "the level to rise")
        return site

    def test_a_copy_on_which_the_upgrade_is_rehearsed_harms_nothing(self):
        copy = self.copy_of(self.live)
        time.sleep(1)  # The directory records the time of a run in whole seconds.
        self.rotate(self.live.restart())
        self.assertIn("full backup", self.rotate(self.upgraded(copy)))
        self.assertIn("several clusters", self.restore(self.site(), status=1))
        copy.says("backup", "forget", self.url)
        self.assertIn("two copies", self.erase_and_run(copy))
        self.live.says("archive", "run")
        self.assertEqual(len(packs(self.bucket)), 1)

    def test_an_upgrade_in_place_keeps_the_claim_and_the_chain_and_locks_out_an_old_copy(self):
        copy = self.copy_of(self.live)
        self.assertIn("increment", self.rotate(self.upgraded(self.live)))
        self.assertEqual(self.live.ctl("archive", "run").stderr, "")
        copy.program = self.live.program = self.old
        copy.start().says("archive", "run", status=1)
        # That ctl cannot read the newer manifests, so it starts a chain. Only the last release's ctl can read the new running.yaml.
        self.assertIn("full backup, verified", self.live.says(*self.backup_keys(), "backup", "rotate", self.url))
        self.live.program = older.build()[0]
        self.assertIn("verified", self.rotate(self.live))
        self.live.program = pillarbox.binary()
        self.assertNotIn("another", self.rotate(self.live))


class BackupsCase(CopiesCase):
    in_bucket = True

    def setUp(self):
        super().setUp()
        self.settings = {k: v for k, v in self.settings.items() if not k.startswith("archive.")}
        if self.in_bucket:
            self.backups_go_to_a_bucket()
        else:
            self.url = self.chains
        self.live = self.site().start()
        self.live.add_domain()
        self.live.add_user("alice")
        self.first_chain = self.save(self.live, "before")

    def save(self, site, subject, *options):
        """Delivers a message, and returns the chain that has it."""
        site.deliver(subject, "alice")
        return re.search(r"(?m)^(\S+): (?:full backup|increment)", self.rotate(site, *options))[1]


class Folder(BackupsCase):
    in_bucket = False

    def test_a_rehearsal_that_backs_up_is_never_restored_unasked(self):
        self.backups.locked = True
        rehearsal = self.restored()
        its_chain = self.save(rehearsal, "test")
        self.assertEqual(self.save(self.live, "after"), self.first_chain)
        health.finds(self.live, "PillarboxBackupOwnerInDoubt")
        self.assertRegex(self.restore(self.site(), status=1), f"(?s){its_chain}.*{self.first_chain}.*backup claim")
        self.assertEqual(self.restored(source=self.first_chain).subjects("alice"), ["after", "before"])
        self.live.says("backup", "claim", self.url)
        self.assertIn("has claimed", self.rotate(rehearsal, status=1))
        health.finds(rehearsal, "backup_owner_in_doubt")
        self.rotate(self.live)
        health.lacks(self.live, "backup_owner_in_doubt")
        self.assertEqual(self.restored().subjects("alice"), ["after", "before"])

    def test_a_real_recovery_gets_its_backups_without_a_command(self):
        self.live.kill9()
        recovered = self.restored()
        self.save(recovered, "recovered")
        self.assertNotIn("backup claim", self.rotate(recovered))
        self.assertEqual(self.restored().subjects("alice"), ["before", "recovered"])

    def test_a_copied_directory_neither_continues_nor_deletes_the_originals_chain(self):
        copy = self.copy_of(self.live).start()
        self.assertIn("another copy", copy.says("backup", self.first_chain, "--incremental", status=1))
        self.assertNotEqual(self.save(copy, "test", "--keep", "1"), self.first_chain)
        self.assertEqual(self.save(self.live.restart(), "after"), self.first_chain)
        self.assertEqual(self.restored(source=self.first_chain).subjects("alice"), ["after", "before"])

    def test_the_original_leaves_a_chain_that_a_snapshot_has_continued(self):
        copy = self.copy_of(self.live, snapshot=True).start()
        self.assertEqual(self.save(copy, "test"), self.first_chain)
        self.assertNotEqual(self.save(self.live.restart(), "after"), self.first_chain)
        self.assertNotIn("removed", self.rotate(copy, "--full-every", "0", "--keep", "1"))
        self.restore(self.site(), status=1)
        self.live.says("backup", "claim", self.url)
        self.assertEqual(self.restored().subjects("alice"), ["after", "before"])

    def test_each_restore_assigns_higher_uids_than_the_one_before(self):
        earlier = moment()
        self.rotate(self.live)
        sites = [self.live, self.restored(), self.restored("--until", earlier, running=True), self.restored(source=self.first_chain)]
        for a, b in zip(sites, sites[1:]):
            self.assertGreater(b.status("UIDNEXT"), a.status("UIDNEXT") + 1_000_000)
            self.assertGreater(b.status("HIGHESTMODSEQ"), a.status("HIGHESTMODSEQ"))
            self.assertEqual(b.status("UIDVALIDITY"), a.status("UIDVALIDITY"))


class Bucket(Folder):
    in_bucket = True

    def test_restores_from_a_read_only_bucket_assign_different_uids(self):
        self.backups.refuse = lambda handler, method, key: (403, "AccessDenied") if method == "PUT" else None
        first = self.restored()
        first.deliver("new", *["alice"] * 5)
        self.assertGreater(self.restored(running=True).status("UIDNEXT"), first.status("UIDNEXT"))

    def test_two_recoveries_from_one_old_directory_assign_different_uids(self):
        sites = [self.live, self.copy_of(self.live), self.copy_of(self.live)]
        for site in sites:
            if site is not self.live:
                site.says("cluster", "recover", "--lost", "none")
            site.restart().deliver("new", "alice")
        uids = [site.status("UIDNEXT") for site in sites]
        self.assertEqual(uids, sorted(set(uids)))

    def test_a_copy_with_its_own_key_does_not_stop_the_originals_backups(self):
        key = self.scratch / "other key"
        key.write_text(secrets.token_hex(32) + "\n" + (self.scratch / "key").read_text())
        self.restored().says("--set", f"backup.key_file={key}", "backup", "rotate", self.url)
        time.sleep(2)  # The names of chains count whole seconds, and may be one ahead.
        self.assertEqual(self.save(self.live, "after"), self.first_chain)
        self.standby_site()
        self.assertIn("name another chain", self.restore(self.site(), status=1))
        self.save(self.restored(source=self.first_chain), "recovered")

    def test_restores_from_two_copies_of_a_backup_assign_different_uids(self):
        self.restore(self.site())
        self.backups.objects |= {key.replace("prod/", "mirror/"): value for key, value in self.backups.objects.items()}
        self.assertNotEqual(self.restored().status("UIDNEXT"), self.restored(source=self.backups.url("mirror")).status("UIDNEXT"))

    def test_two_first_runs_at_once_start_one_branch(self):
        self.url, paused, resume = self.backups.url("new"), threading.Event(), threading.Event()

        def pause_first_upload(method, key):
            if method == "PUT" and not paused.is_set():
                paused.set()
                resume.wait(60)
        self.backups.before = pause_first_upload
        with concurrent.futures.ThreadPoolExecutor() as pool:
            first = pool.submit(self.rotate, self.live)
            self.assertTrue(paused.wait(60))
            time.sleep(1)  # The second run gets another name for its chain.
            self.rotate(self.live)
            resume.set()
            first.result()
        self.assertNotIn("another", self.rotate(self.live))

    def test_a_copy_adds_no_increment_to_a_backup_that_was_taken_by_hand(self):
        url = self.backups.url("monday")
        self.live.says("backup", url)
        copy = self.copy_of(self.live, snapshot=True).start()
        self.live.restart().says("backup", url, "--incremental")
        self.assertIn("another copy", copy.says("backup", url, "--incremental", status=1))


class Rollback(CopiesCase):
    def setUp(self):
        super().setUp()
        self.settings = {"storage.shards": "1", "storage.undelete_retention": "1h"}
        self.live = self.site().start()
        self.live.add_domain()
        self.live.ctl("user", "add-many", "example.test", "55", stdin="pw-many\n")  # One step advances 50 accounts.
        self.live.add_user("alice")
        eventually(lambda: "level" in pathlib.Path(self.live.data, "node.id").read_text(), "the node to store the cluster's level")

    def numbers_after_a_delivery(self, site):
        site.restart().deliver("new", "alice")
        numbers = {item: site.status(item) for item in ("UIDNEXT", "HIGHESTMODSEQ", "UIDVALIDITY")}
        site.kill9()
        return numbers

    def test_each_return_to_old_files_skips_the_uids_that_clients_have_seen(self):
        old = self.copy_of(self.live)

        def in_a_new_directory():
            shutil.rmtree(self.live.data)
            shutil.copytree(old.data, self.live.data, copy_function=shutil.copy)

        def in_the_same_directory():
            for file in pathlib.Path(self.live.data).glob("*.*"):
                file.unlink()
            shutil.copytree(old.data, self.live.data, dirs_exist_ok=True, copy_function=shutil.copy)

        def as_a_declared_snapshot():
            shutil.copytree(old.data, self.live.data, dirs_exist_ok=True)
            pathlib.Path(self.live.data, "node.snapshot").touch()

        seen = self.numbers_after_a_delivery(self.live)
        self.assertEqual(seen["UIDNEXT"], 2)
        for roll_back in as_a_declared_snapshot, in_the_same_directory, in_a_new_directory:
            roll_back()
            after = self.numbers_after_a_delivery(self.live)
            self.assertGreater(after["UIDNEXT"], seen["UIDNEXT"], roll_back.__name__)
            self.assertGreater(after["HIGHESTMODSEQ"], 1 << 32)
            self.assertEqual(after["UIDVALIDITY"], seen["UIDVALIDITY"])
            seen = self.numbers_after_a_delivery(self.live)
            self.assertEqual(seen["UIDNEXT"], after["UIDNEXT"] + 1, "a plain restart skips nothing")

    def test_more_shards_than_work_at_once_all_skip_uids(self):
        live = self.site({"storage.shards": "70"}).start()
        live.add_domain()
        live.ctl("user", "add-many", "example.test", "140", stdin="pw-many\n")
        eventually(lambda: "level" in pathlib.Path(live.data, "node.id").read_text(), "the node to store the cluster's level")
        copy = self.copy_of(live).start()
        copy.deliver("new", "u0001")  # Writes wait until the last shard has skipped.
        for user in (f"u{n:04}@example.test" for n in range(1, 141)):
            with Imap(copy.ports["imap"]) as c:
                c.login(user, "pw-many")
                self.assertGreater(int(re.search(rb"UIDNEXT (\d+)", c.must("STATUS INBOX (UIDNEXT)")[0])[1]), 1 << 20, user)

    def test_a_removed_user_skips_uids_too_by_the_age_of_the_files_before_an_interrupted_start(self):
        self.live.says("user", "remove", "alice@example.test")
        old = self.copy_of(self.live)
        day_ago = time.time() - 86400
        started = pathlib.Path(old.data, "node.started")
        started.write_text(re.sub(r"started \d+", f"started {int((day_ago - 30 * 86400) * 1000)}", started.read_text()))
        os.utime(f"{old.data}/volume.mdb", (day_ago, day_ago))
        os.rename(f"{old.data}/volume.mdb-wal0", self.scratch / "wal")
        old.launch()
        self.assertEqual(old.processes.pop().process.wait(pillarbox.STOP_S), 1)
        os.rename(self.scratch / "wal", f"{old.data}/volume.mdb-wal0")
        old.start().says("user", "restore", "alice@example.test")
        old.deliver("new", "alice")
        self.assertAlmostEqual(old.status("UIDNEXT"), 10_570_000, delta=100_000)


class Sites(BackupsCase):
    def test_the_way_back_waits_for_the_promoted_sites_backup(self):
        second, stale, back = self.standby_site(), self.standby_site(), self.site().start()
        self.promote(second, "--force")
        self.assertIn("no finished backup", self.restore(back, "--follow", "--once", status=1))
        self.assertIn("--replace-site", self.promote(stale, "--force", status=1))
        self.assertGreater(self.restored().status("UIDNEXT"), second.status("UIDNEXT") + 1_000_000)
        self.save(second, "second")
        self.restore(back, "--follow", "--once")
        self.promote(back, "--force")
        self.assertEqual(back.subjects("alice"), ["before", "second"])

    def test_a_standby_site_ignores_a_rehearsal_and_its_promotion_ends_the_doubt(self):
        second, rehearsal = self.standby_site(), self.restored()
        self.save(rehearsal, "test")
        self.save(self.live, "after")
        self.restore(second, "--follow", "--once")
        self.assertIn("several clusters", self.restore(self.site().start(), "--follow", "--once", status=1))
        self.promote(second, "--force")
        self.assertGreater(second.status("UIDNEXT"), rehearsal.status("UIDNEXT") + 1_000_000)
        self.rotate(second)
        self.assertEqual(self.restored().subjects("alice"), ["after", "before"])

    def test_a_standby_site_is_not_promoted_over_a_restored_cluster(self):
        second = self.standby_site()
        self.save(self.restored(), "recovered")
        self.assertIn("--replace-site", self.promote(second, "--force", status=1))

    def test_a_declared_copy_is_not_promoted(self):
        self.assertIn("--drill", self.promote(self.standby_site({"cluster.copy": "true"}), "--force", status=1))
        self.rotate(self.live)

    def test_the_old_site_closes_although_the_new_one_has_another_key(self):
        key = pathlib.Path(self.scratch, "new key")
        key.write_text(secrets.token_hex(32) + "\n" + (self.scratch / "key").read_text())
        second = self.standby_site({"backup.key_file": key})
        self.promote(second, "--force")
        self.rotate(second)
        self.assertIn("has replaced this cluster", self.rotate(self.live, status=1))
        eventually(lambda: self.live.rcpt_code() == 451, "the old site to close")


if __name__ == "__main__":
    case.main()
