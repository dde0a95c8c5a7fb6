#!/usr/bin/env python3
"""Lost packs, unreadable storage classes, and the packs that backups need. `Short` is for each run, `Long` for the long one."""
# Covers: storage/archive storage/backup/** deploy/admin/backup/** deploy/admin/verbs/archive deploy/admin/verbs/health deploy/admin/ctl/cmd frontend/s3

import json
import pathlib
import re
import shutil
import threading
from unittest import mock

import archive_rig
import case
import health
import older
import s3_mock
from archive_backup_e2e import MAIL
from archive_rig import letter, packs
from copies_e2e import CopiesCase
from damaged_backup_e2e import message as incompressible
from old_data_e2e import wait_level
from polling import eventually
from standby_site_e2e import address

IN_PLACE = "--account", address("alice"), "--prefix", ""


class DamageCase(CopiesCase):
    def saved_and_archived(self, messages=MAIL, archived=3, settings=None):
        """Returns a site whose chain begins with whole messages and ends with their stubs."""
        site = self.owner("alice", "bob", settings=settings)
        self.append(site, "alice", messages)
        site.says("backup", "rotate", self.chains)
        self.archive(site, archived)
        site.says("backup", "rotate", self.chains)
        return site

    def lose_packs(self, spared=()):
        for key in packs(self.bucket).keys() - set(spared):
            del self.bucket.objects[key]

    def identities(self, site):
        with site.imap("alice") as c:
            c.must("EXAMINE INBOX")
            return c.must("FETCH 1:* (UID FLAGS MODSEQ)")[-len(MAIL):]

    def locations(self, site):
        return json.loads(site.ctl("backup", "locations", "--json").stdout)


def without_first_checksum(store, text):
    """Zeroes the checksum and some data of each chunk that has the text. The chunk's key ends with ordinal 0 and the number of a first short chunk."""
    damaged, key_end = bytearray(store), bytes.fromhex("000080000000")
    for found in re.finditer(re.escape(text), store):
        at = store.rindex(key_end, found.start() - 800, found.start()) + len(key_end)
        damaged[at:at + 20] = bytes(20)
    return damaged


class Short(DamageCase):
    def test_backup_verify_checks_the_packs_of_every_restorable_time(self):
        site = self.saved_and_archived()
        site.says("backup", "rotate", self.chains, "--full-every", "0")
        self.expunge(site, "alice")
        self.archive(site, 0)
        site.says("backup", "rotate", self.chains)
        verify = "backup", "verify", self.chains
        self.assertEqual(site.says(*verify, "--read").count("1 needed, 0 unreadable, 0 not checked"), 2)
        (key, pack), = packs(self.bucket).items()
        for content, options in (pack[1:], ()), (bytes(len(pack)), ("--read",)):
            self.bucket.objects[key] = content
            self.assertEqual(site.says(*verify, *options, status=1).count(f"{key[2:]} is damaged"), 2)
        self.lose_packs()
        self.assertEqual(site.says(*verify, status=1).count("1 needed, 1 unreadable"), 2)
        self.assertRegex(self.site({"archive.url": ""}).says(*verify), "(?s)0 unreadable, 1 not checked.*ctl needs archive.url")
        self.bucket.secret = "changed"
        self.assertRegex(site.says(*verify, status=1), "(?s)0 unreadable, 1 not checked.*could not be checked.*403")

    def test_one_location_is_forgotten_and_the_other_keeps_its_packs(self):
        self.backups_go_to_a_bucket()
        site = self.saved_and_archived(settings={"archive.keep": "1s"})
        site.says("backup", "rotate", self.url)
        self.expunge(site, "alice")
        self.archive(site, 0)
        self.assertIn("backup forget", site.says("archive", "run", "--forget-backups", status=1))
        self.assertCountEqual([row["location"] for row in self.locations(site)], [self.chains, self.url])
        shutil.rmtree(self.chains)
        site.says("backup", "forget", self.chains + "x", status=1)
        site.says("backup", "forget", self.chains + "/")
        self.assertEqual([row["location"] for row in self.locations(site)], [self.url])
        self.append(site, "bob", MAIL[:1])
        self.archive(site, 1)  # This waits for archive.settle, which is as long as archive.keep.
        site.says("archive", "run")
        site.says("backup", "verify", self.url)
        site.says("archive", "run", "--forget-backups")
        self.assertEqual((self.locations(site), len(packs(self.bucket))), ([], 1))

    def test_chains_from_before_the_archive_hold_no_packs(self):
        site = self.site({"archive.url": ""}).start()
        site.says("backup", "rotate", self.chains)
        self.assertEqual([(row["location"], row["oldest_backup"]) for row in self.locations(site)], [(self.chains, None)])

    def test_packs_of_any_shard_are_held_although_the_node_lacks_the_archives_url(self):
        site = self.owner("alice", settings={"storage.shards": 2})
        if json.loads(site.ctl("user", "show", address("alice"), "--json").stdout)["shard"] == 1:
            site.says("account", "move", address("alice"), "--to-shard", "2")
        self.append(site, "alice", MAIL[:1])
        self.archive(site, 1)
        site = self.copy_of(site, settings={"archive.url": "", "storage.shards": 2}).start()
        site.says("backup", "rotate", self.chains)
        self.assertIsNotNone(self.locations(site)[0]["oldest_backup"])

    def test_a_repair_reads_the_backup_twice_for_all_accounts_of_a_shard(self):
        self.backups_go_to_a_bucket()
        users = {f"user{n}": [letter(n, 200_000)] for n in range(5)}
        site = self.owner(*users)
        for user, messages in users.items():
            self.append(site, user, messages)
        site.says("backup", "rotate", self.url)
        largest = max(self.backups.objects, key=lambda key: len(self.backups.objects[key]))
        self.archive(site, 5)
        site.says("backup", "rotate", self.url)
        for user in users:
            self.append(site, user, MAIL[:1])  # No backup has these messages, which must not cause further searches.
        self.archive(site, 10)
        self.lose_packs()
        site.says("archive", "verify", status=1)
        self.backups.log.clear()
        said = site.says("restore", "--from", self.url, "--damaged", status=1)
        self.assertEqual((said.count("messages of lost packs: 1"), said.count("UID 2")), (5, 5))
        self.assertEqual(sum(r.key == largest for r in self.backups.log), 2)
        site.says("backup", "rotate", self.url)
        site.says("restore", "--from", self.url, "--damaged")
        for user, messages in users.items():
            self.assert_mail(site, user, messages + MAIL[:1])

    def test_a_copys_chain_repairs_only_the_attachments_from_before_the_fork(self):
        site = self.owner("alice")
        self.append(site, "alice", MAIL[:1])
        copy = self.copy_of(site).start()
        self.append(copy, "alice", [letter(5, 40_000)])
        copy.says("backup", "rotate", self.chains)
        copy.kill9()
        self.append(site.restart(), "alice", [letter(6, 40_000)])
        self.archive(site, 2)
        self.lose_packs()
        site.says("archive", "verify", status=1)
        self.assertRegex(site.says("restore", "--from", self.chains, "--damaged", status=1), "lost packs: 1\nstill damaged: .* UID 2")

    def test_a_copys_chain_does_not_replace_a_damaged_body(self):
        self.settings["archive.url"] = ""
        site = self.site().start()
        site.add_domain()
        site.add_user("alice")
        copy, longer = self.copy_of(site).start(), self.copy_of(site.restart()).start()
        ours = [incompressible(n) for n in range(10, 19)]
        theirs = [incompressible(n) for n in range(20, 29)]
        for cluster, messages in (site.restart(), ours), (copy, theirs), (longer, [m + b"One more line.\r\n" for m in theirs]):
            self.append(cluster, "alice", messages)
            cluster.says("backup", "rotate", self.chains)
            cluster.says("backup", f"{cluster.folder}/by-hand")
        volume = pathlib.Path(site.data, "volume.mdb")
        # The message has two chunks. A copy's backup is recognized by a sound chunk, by the length, by a checksum, or by the chain's branch.
        for source, offsets in ((f"{copy.folder}/by-hand", [1200]), (f"{longer.folder}/by-hand", [100, 1200]),
                                (f"{copy.folder}/by-hand", [100, 1200]), (self.chains, [100, 1200])):
            self.assertEqual(site.processes[-1].terminate(), 0)
            for at in offsets:
                self.assertIn(ours[4][at:at + 20], volume.read_bytes())
                volume.write_bytes(volume.read_bytes().replace(ours[4][at:at + 20], bytes(20)))
            site.restart().says("scrub", "start", "--wait", status=1)
            said = site.ctl("restore", "--from", source, "--damaged", check=False).stderr
            site.says("restore", "--from", self.chains, "--damaged")
            self.assert_mail(site, "alice", ours)
        self.assertIn("another copy of this cluster", said)

        # Without the first chunk's checksum, only the directory or the operator can vouch for a backup.
        for words in [self.chains], [f"{site.folder}/by-hand", "--force"]:
            self.assertEqual(site.processes[-1].terminate(), 0)
            volume.write_bytes(without_first_checksum(volume.read_bytes(), ours[4][100:120]))
            site.restart().says("scrub", "start", "--wait", status=1)
            self.assertIn("add --force", site.says("restore", "--damaged", "--from", f"{copy.folder}/by-hand", status=1))
            site.says("restore", "--damaged", "--from", *words)
            self.assert_mail(site, "alice", ours)

    def test_lost_packs_are_named_skipped_by_an_export_and_repaired_without_a_claim(self):
        site = self.saved_and_archived()
        self.append(site, "bob", MAIL[:1])
        self.archive(site, 4)
        before, writes = self.identities(site), [r for r in self.writes() if "/packs/" in r.key]
        self.bucket.objects.clear()
        self.assertIn(f"{address('alice')}: messages with lost attachments: 3", site.says("archive", "verify", status=1))
        health.finds(site, "archive_packs_lost", "alice@.*bob@")
        said = site.says("mail", "export", address("alice"), str(self.scratch / "export"), status=1)
        self.assertEqual((said.count("lacks UID"), len(list(self.scratch.glob("export/cur/*")))), (3, 1))

        said = site.says("restore", "--from", self.chains, "--damaged", status=1)
        self.assertIn(f"restored: {address('alice')}, messages of lost packs: 3", said)
        self.assertIn(f"still damaged: {address('bob')}, folder INBOX, UID 1", said)
        self.assertEqual(self.identities(site), before)
        self.assert_mail(site, "alice", MAIL)
        site.says("backup", "rotate", self.chains)
        site.says("restore", "--from", self.chains, "--damaged")
        self.assert_mail(site, "bob", MAIL[:1])
        health.lacks(site, "archive_packs_lost")
        self.assertEqual([r for r in self.writes() if "/packs/" in r.key], writes)
        site.kill9()
        site.says("check")

    def test_a_restore_in_place_repairs_an_unnoticed_loss_but_not_an_outage(self):
        site = self.saved_and_archived()
        before = self.identities(site)
        with mock.patch.object(self.bucket, "secret", "changed"):
            site.says("restore", "--from", self.chains, *IN_PLACE, status=1)
            self.assertIn("No node knows of damage", site.says("restore", "--from", self.chains, "--damaged"))
        self.assertEqual(archive_rig.status(site)["messages"], 3)
        site.says("backup", str(self.scratch / "stubs"))
        site.says("backup", "rotate", self.chains, "--full-every", "0")
        self.lose_packs()
        said = site.says("restore", "--from", str(self.scratch / "stubs"), "--account", address("alice"), status=1)
        self.assertEqual(said.count("is missing or damaged"), 3)
        self.assert_mail(site, "alice", MAIL[3:], "Restored/INBOX")
        self.assertIn("INBOX\t0 restored\t4 already there", site.says("restore", "--from", self.chains, *IN_PLACE))
        self.assertEqual(self.identities(site), before)
        self.assert_mail(site, "alice", MAIL)

    def test_a_cold_chain_is_reported_until_it_is_readable_or_replaced(self):
        self.backups_go_to_a_bucket()
        site = self.owner("alice")
        self.append(site, "alice", MAIL)
        rotate = "backup", "rotate", self.url
        site.says(*rotate)
        self.backups.classes = {key: "DEEP_ARCHIVE" for key, content in self.backups.objects.items() if len(content) > 128 << 10}
        self.assertRegex(site.says(*rotate, status=1), "(?s)increment, but the chain cannot be read.*DEEP_ARCHIVE")
        self.assertIn("storage class", site.says("backup", "verify", self.url, status=1))
        health.finds(site, "PillarboxBackupStorageClass", "DEEP_ARCHIVE")
        eventually(lambda: site.gauge("backup_cold_locations") == 1, "the alert's gauge to rise")
        with mock.patch.object(self.backups, "thawed", set(self.backups.classes)):
            self.assertNotIn("class", site.says(*rotate))
        health.lacks(site, "backup_storage_class")
        eventually(lambda: site.gauge("backup_cold_locations") == 0, "the alert's gauge to fall")
        self.backups.classes = dict.fromkeys(self.backups.classes, "INTELLIGENT_TIERING")
        self.assertIn("InvalidObjectState", site.says(*rotate, "--full-every", "0"))
        health.finds(site, "backup_storage_class")
        site.says(*rotate, "--full-every", "0")
        health.lacks(site, "backup_storage_class")

    def test_a_chain_with_cold_manifests_is_reported_and_can_be_replaced(self):
        self.backups_go_to_a_bucket()
        site = self.owner("alice")
        self.rotate(site)
        self.append(site, "alice", MAIL[:1])
        self.backups.classes = dict.fromkeys(self.backups.objects, "GLACIER")
        self.assertIn("--full-every 0", self.rotate(site, status=1))
        health.finds(site, "backup_storage_class", "GLACIER")
        self.rotate(site, "--full-every", "0")
        self.assertIn("increment, verified", self.rotate(site))
        self.assert_mail(self.restored(), "alice", MAIL[:1])

    def test_cold_packs_are_no_copies(self):
        second = s3_mock.Mock()
        self.addCleanup(second.close)
        site = self.saved_and_archived(settings=archive_rig.keys(str(self.scratch), self.bucket, second))
        second.classes = dict.fromkeys(packs(second), "GLACIER")
        self.assertRegex(site.says("archive", "verify", status=1), "second_url: .* storage class")
        self.assertRegex(site.says("backup", "verify", self.chains), "second_url: .* storage class")
        health.finds(site, "archive_storage_class")
        self.bucket.classes = second.classes
        site.says("backup", "verify", self.chains, status=1)
        self.assertIn(address("alice"), site.says("archive", "verify", status=1))
        eventually(lambda: site.gauge("archive_lost_packs") == 1, "the alert's gauge to rise")
        self.bucket.thawed = second.thawed = set(second.classes)
        site.says("archive", "verify")
        site.says("backup", "verify", self.chains)
        health.lacks(site, "archive_storage_class", "archive_packs_lost")


class Long(DamageCase):
    def repair(self, site, messages, spared=()):
        self.lose_packs(spared)
        site.says("archive", "verify", status=1)
        site.says("restore", "--from", self.chains, "--damaged")
        self.assert_mail(site, "alice", messages)

    def test_several_pages_of_messages_are_repaired_after_a_move(self):
        messages = [letter(n, 40_000) for n in range(300)]
        site = self.saved_and_archived(messages, 300, {"storage.shards": 2})
        shard = 3 - json.loads(site.ctl("user", "show", address("alice"), "--json").stdout)["shard"]
        destination = "backup", str(self.scratch / "destination"), "--shard", str(shard)
        site.says(*destination)
        site.says("account", "move", address("alice"), "--to-shard", str(shard))
        site.says(*destination, "--incremental")
        self.assertIn("1 needed", site.says("backup", "verify", destination[1]))
        site.says("backup", "rotate", self.chains)
        self.repair(site, messages)

    def test_an_account_that_has_moved_is_repaired_along_with_its_new_neighbour(self):
        site = self.saved_and_archived(settings={"storage.shards": 2})
        self.append(site, "bob", MAIL[:1])
        self.archive(site, 4)
        shards = {user: json.loads(site.ctl("user", "show", address(user), "--json").stdout)["shard"] for user in ("alice", "bob")}
        for user, shard in shards.items():
            if shard == shards["alice"]:
                site.says("account", "move", address(user), "--to-shard", str(3 - shard))
        site.says("backup", "rotate", self.chains)
        self.repair(site, MAIL)
        self.assert_mail(site, "bob", MAIL[:1])

    def test_the_state_before_a_gap_in_the_log_repairs(self):
        self.movable_clock()
        site = self.saved_and_archived(settings={"storage.sole_log": "1 MiB"})
        self.move_clock(120)  # The last run's log pin expires.
        site.kill9()
        self.append(site.restart(), "bob", [letter(n, 900_000) for n in range(12)])
        eventually(lambda: site.gauge("store_log_bytes") < 8 << 20, "the log is trimmed")
        self.assertIn("a new base is taken", site.says("backup", "rotate", self.chains))
        self.repair(site, MAIL)

    def test_locations_that_level_10_registered_by_hash_are_forgotten_singly(self):
        program, why = older.build(10)
        if not program:
            self.skipTest(why)
        site = self.site()
        with mock.patch.object(site, "program", program):
            site.start()
            for name in "gone", "unused", "kept":
                site.says("backup", "rotate", self.chains + name)
        site.says("backup", "rotate", self.chains + "kept")
        site.says("backup", "forget", self.chains + "unused")
        self.assertEqual([row["location"] for row in self.locations(site)], [None, None])
        self.assertIn("No node knows", site.says("restore", "--from", self.chains + "kept", "--damaged"))
        shutil.rmtree(self.chains + "gone")
        site.kill9()
        wait_level(site.restart())
        site.says("backup", "rotate", self.chains + "kept")
        kept, gone = self.locations(site)
        self.assertEqual((kept["location"], gone["location"]), (self.chains + "kept", None))
        site.says("backup", "forget", gone["id"])
        self.assertEqual(self.locations(site), [kept])

    def test_an_export_does_not_wait_for_a_stalled_bucket_once_for_each_message(self):
        site = self.saved_and_archived([letter(n, 40_000) for n in range(8)], 8)
        released = threading.Event()
        self.addCleanup(released.set)
        self.bucket.before = lambda method, key: released.wait(300)
        said = site.says("mail", "export", address("alice"), str(self.scratch / "export"), status=1)
        self.assertIn("a message cannot be read from the cluster", said)
        self.assertEqual(archive_rig.status(site)["lost"], 0)

    def test_a_restored_cluster_is_repaired_from_its_predecessors_backup(self):
        self.saved_and_archived().kill9()
        site = self.site()
        site.says("restore", "--from", self.chains)
        self.repair(site.start(), MAIL)

    def test_an_older_pack_repairs_a_lost_repack(self):
        site = self.owner("alice")
        self.append(site, "alice", MAIL[:2])
        self.archive(site, 2)
        older = packs(self.bucket)
        site.says("backup", "rotate", self.chains)
        with site.imap("alice") as c:
            for command in "SELECT INBOX", r"STORE 2 +FLAGS (\Deleted)", "EXPUNGE":
                c.must(command)
        self.archive(site, 1)
        site.says("backup", "rotate", self.chains)
        self.repair(site, MAIL[:1], older)

    def test_another_clusters_message_with_the_same_number_and_size_is_not_used(self):
        other = self.site({"archive.url": ""}).start()
        other.add_domain()
        other.add_user("alice")
        self.append(other, "alice", [letter(2, 40_000)])
        other.says("backup", str(self.scratch / "other"))
        site = self.saved_and_archived(MAIL[:1], 1)
        self.lose_packs()
        site.says("archive", "verify", status=1)
        self.assertIn("still damaged", site.says("restore", "--from", str(self.scratch / "other"), "--damaged", status=1))


if __name__ == "__main__":
    case.main()
