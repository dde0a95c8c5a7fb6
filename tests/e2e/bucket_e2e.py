#!/usr/bin/env python3
"""Backups in a bucket: of a mock, and in the long run of four real engines."""
# Covers: frontend/s3 storage/backup/** deploy/admin/backup/** deploy/admin/ctl/cmd deploy/integrations/aws

import collections
import json
import os
import pathlib
import re
import subprocess
import threading
import time

import case
import health
import pillarbox
import s3_engines
import s3_mock
from backup_case import MIB, BackupCase, inbox
from polling import eventually


class BucketCase(BackupCase):
    def every_restore(self, url):
        self.more_mail()
        self.assertIn("full backup, verified", self.ctl("backup", "rotate", url))
        self.more_mail()
        then, until = inbox(self.server, "alice"), self.moment()
        self.more_mail()
        self.assertIn("increment, verified", self.ctl("backup", "rotate", url))
        self.assertRegex(self.ctl("backup", "verify", url), r"Z: reaches up to .*\n.* 0 damaged")
        self.assert_same_mail(self.restored(url))
        other = self.restored(url, "--until", until, running=True)
        self.assertTrue(inbox(other, "alice") == then)
        self.ctl("restore", "--from", url, "--account", self.address("alice"), "--tmp", self.scratch, data=other.data)
        self.assertTrue(inbox(other, "alice", "Restored/INBOX") == inbox(self.server, "alice"))


class MockCase(BucketCase):
    def setUp(self):
        super().setUp()
        self.s3 = s3_mock.Mock()
        self.addCleanup(self.s3.close)
        self.url = self.s3.url("backups")
        self.keys["backup.credentials_file"] = self.s3.credentials(os.path.join(self.scratch, "credentials"))

    def uploads(self, pattern):
        return [r.key for r in self.s3.log if r.method == "PUT" and re.search(pattern, r.key)]

    def chains(self):
        return sorted({key.split("/")[1] for key in self.s3.objects} - {".restores"})


class Bucket(MockCase):
    def test_a_locked_and_flaky_bucket_serves_every_restore(self):
        self.s3.mode, self.s3.locked = "flaky", True
        self.every_restore(self.url + "/")
        self.assertFalse([r for r in self.s3.log if r.status == 403])

    def test_the_sidecar_for_cloud_roles_writes_credentials_and_handles_sigterm(self):
        folder = pathlib.Path(self.scratch)
        script = pathlib.Path(__file__).resolve().parents[2] / "deploy/integrations/aws/renew.sh"
        keys = f"printf 'AWS_ACCESS_KEY_ID={self.s3.key_id}\\nAWS_SECRET_ACCESS_KEY={self.s3.secret}\\n'"
        environment = {"PATH": f"{folder}:{os.environ['PATH']}", "AWS_REGION": s3_mock.REGION}
        (folder / "settings").write_text("use_proxy = false\n")
        for aws, sign in ((keys, "role"), (f"touch {folder}/stalls; exec sleep 100", "stalls")):
            (folder / "aws").write_text(f"#!/bin/sh\n{aws}\n")
            (folder / "aws").chmod(0o755)
            with subprocess.Popen(["sh", script, folder / "role", folder / "settings"], env=environment) as sidecar:
                try:
                    eventually((folder / sign).exists, f"the file {sign}")
                    sidecar.terminate()
                    self.assertEqual(sidecar.wait(30), 0)  # Status 0 shows a handler, without which PID 1 would ignore the signal.
                finally:
                    sidecar.kill()
        self.assertIn("use_proxy = false", (folder / "role").read_text())
        self.assertIn("full backup, verified", self.ctl("backup", "rotate", self.url, credentials_file=str(folder / "role")))

    def test_it_is_refused_without_key_or_credentials(self):
        self.assertIn("set backup.key_file", self.ctl("backup", self.url, key_file="", status=1))
        self.assertIn("needs backup.credentials_file", self.ctl("backup", "rotate", self.url, credentials_file="", status=1))
        self.assertIn("holds no backup", self.refusal(self.url))
        self.assertFalse(self.s3.objects)

    def test_old_chains_go_as_soon_as_the_lock_allows(self):
        self.s3.locked = True
        self.ctl("backup", "rotate", self.url)
        for _ in range(2):
            self.assertIn("the old chain stays", self.ctl("backup", "rotate", self.url, "--full-every", "0", "--keep", "1"))
        _, *new = self.chains()
        self.s3.locked = False
        self.s3.objects["backups/20200101T000000Z/data/late"] = b"x"
        self.s3.log.clear()
        self.ctl("backup", "rotate", self.url, "--keep", "1")
        self.assertEqual(self.chains(), new, "an increment leaves two")
        self.assertFalse([r for r in self.s3.log if r.method == "GET" and ".base" in r.key and r.bytes > 1])

    def test_an_outage_fails_the_run_and_the_next_makes_up_for_what_was_forgotten(self):
        def credentials_change(method, _):
            if method == "PUT":
                self.s3.before = None
                self.s3.rotate_credentials(self.keys["backup.credentials_file"])

        self.ctl("backup", "rotate", self.url)
        self.more_mail()
        self.ctl("backup", "rotate", self.url)
        del self.s3.objects[self.uploads(r"logs/bundle")[-1]]
        self.assertIn("is missing", self.refusal(self.url))
        self.s3.mode = "down"
        self.assertIn(self.url, self.ctl("backup", "rotate", self.url, timeout="1s", status=1))
        self.more_mail()
        self.s3.mode, self.s3.before = "ok", credentials_change
        self.assertRegex(self.ctl("backup", "rotate", self.url), r"(?s)^0 bases.*saved again")
        for key, octets in self.s3.objects.items():  # a copy in a folder is a backup too
            pathlib.Path(self.scratch, key).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path(self.scratch, key).write_bytes(octets)
        self.assert_same_mail(self.restored(os.path.join(self.scratch, "backups")))

    def test_a_killed_full_backup_keeps_its_shards(self):
        self.more_mail(3 * MIB // 2)
        shard = json.loads(self.server.ctl("user", "show", self.address("alice"), "--json").stdout)["shard"]
        killed = threading.Event()
        self.addCleanup(killed.set)
        self.s3.before = lambda method, key: method == "PUT" and "/00000/" in key and killed.wait(120)
        run = subprocess.Popen(self.argv("backup", "rotate", self.url), preexec_fn=pillarbox.die_with_parent)
        self.addCleanup(run.kill)
        eventually(lambda: self.uploads(r"/0000000002-.*\.b"), "a manifest with that shard", pause_s=0.05)
        run.kill()
        run.wait()
        killed.set()
        self.assertIn("is not finished", self.refusal(self.url))
        self.more_mail()
        self.assertIn("resuming its full backup", self.ctl("backup", "rotate", self.url))
        self.assertEqual((len(self.uploads(rf"/{shard:05}/")), len(self.chains())), (1, 1))
        self.assert_same_mail(self.restored(self.url))


class Rotation(MockCase):
    def rotate(self, *options, **how):
        return self.ctl("backup", "rotate", self.url, *options, **how)

    def pad_first_chain(self, objects):
        self.rotate()
        self.s3.page_items = 1000
        self.s3.objects.update({f"backups/{self.chains()[0]}/data/padding/{i}": b"x" for i in range(objects)})

    def last_success(self):
        return float(re.search(r"(?m)^pillarbox_backup_last_success_timestamp_seconds (\S+)", self.server.get("/metrics")[1])[1])

    def deletions(self):
        return collections.Counter(r.method for r in self.s3.log if r.method in ("POST", "DELETE"))

    def test_a_chain_is_deleted_in_batches(self):
        self.pad_first_chain(2500)
        self.rotate("--full-every", "0", "--keep", "1")
        self.assertEqual((len(self.chains()), self.deletions()), (1, {"POST": 4, "DELETE": 1}))

    def test_a_store_without_batches_gets_single_deletions(self):
        self.pad_first_chain(1100)
        self.s3.refuse = lambda _, method, key: (501, "NotImplemented") if method == "POST" else None
        self.rotate("--full-every", "0", "--keep", "1")
        self.assertEqual((len(self.chains()), self.deletions()["POST"]), (1, 2))

    def test_an_object_that_a_batch_has_left_is_deleted_singly(self):
        self.pad_first_chain(5)
        self.s3.refuse = lambda handler, method, key: (500, "InternalError") if handler.command == "POST" and key.endswith("padding/3") else None
        self.rotate("--full-every", "0", "--keep", "1")
        self.assertEqual(len(self.chains()), 1)

    def test_mail_is_saved_while_an_old_chain_is_deleted(self):
        deleting, released = threading.Event(), threading.Event()
        self.addCleanup(released.set)

        def stall(method, _):
            if method == "POST":
                deleting.set()
                released.wait(240)

        self.rotate()
        self.s3.before = stall
        run = subprocess.Popen(self.argv("backup", "rotate", self.url, "--full-every", "0", "--keep", "1", timeout="5min"),
                               preexec_fn=pillarbox.die_with_parent)
        self.addCleanup(run.kill)
        self.assertTrue(deleting.wait(120))
        self.more_mail()
        delivered = time.time()
        eventually(lambda: self.last_success() > delivered, "an increment and its time", deadline_s=120)
        self.assert_same_mail(self.restored(self.url))
        recorded = self.last_success()
        released.set()
        self.assertEqual((run.wait(120), len(self.chains())), (0, 1))
        self.assertGreaterEqual(self.last_success(), recorded)

    def test_a_full_bucket_loses_old_chains_only_if_that_frees_space(self):
        for _ in range(3):
            self.rotate("--full-every", "0", "--keep", "3")
        self.more_mail()
        objects = set(self.s3.objects)
        self.s3.versioned = True
        self.s3.refuse = lambda _, method, key: (403, "QuotaExceeded") if method == "PUT" and len(self.chains()) == 3 else None
        self.assertIn("keeps the versions of deleted objects", self.rotate("--keep", "3", status=1))
        self.assertEqual(set(self.s3.objects), objects)
        self.s3.versioned = False
        self.assertIn("removed, to make room", self.rotate("--keep", "3"))

    def test_a_time_during_a_full_backup_is_restored_from_the_previous_chain(self):
        moments = []

        def meanwhile(method, key):
            if method == "PUT" and "/manifests/" in key and first not in key:
                self.s3.before = None
                self.more_mail()
                moments.append((self.moment(), inbox(self.server, "alice")))
                self.more_mail()

        self.rotate()
        first, = self.chains()
        eventually(lambda: time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()) > first, "the next second")
        self.s3.before = meanwhile
        self.rotate("--full-every", "0")
        (until, then), = moments
        self.assertTrue(inbox(self.restored(self.url, "--until", until), "alice") == then)


class Slow(MockCase):
    settings = {**BackupCase.settings, "storage.backup_age_max": "15 s"}

    def test_a_copy_outlasts_an_upload_that_stalls(self):
        for _ in range(3):
            self.more_mail(6 * MIB)

        def stall(method, key):
            if method == "PUT" and key.endswith(".base.1"):
                self.s3.before = None
                for _ in range(14):
                    self.more_mail()
                    time.sleep(1)

        self.s3.before = stall
        self.ctl("backup", self.url)
        self.assertEqual(len(self.uploads(r"\.base\.1$")), 1)
        self.assert_same_mail(self.restored(self.url))

    def test_a_long_outage_shows_in_health(self):
        self.ctl("backup", "rotate", self.url)
        self.s3.mode = "down"
        eventually(lambda: self.ctl("backup", "rotate", self.url, timeout="1s", status=1) and health.named(health.verdict(self.server), "backup_old"),
                   "the finding")

    def test_merged_logs_are_restored_and_replace_a_damaged_one(self):
        def runs(n):
            for _ in range(n):
                self.more_mail()
                said = self.ctl("backup", "rotate", self.url)
            return said

        runs(17)
        self.s3.log.clear()
        self.assert_same_mail(self.restored(self.url))
        self.assertLess(len([r for r in self.s3.log if r.method == "GET" and "/logs/" in r.key]), 12)
        runs(1)
        key = self.uploads(r"logs/")[-1]
        self.s3.objects[key] = self.s3.objects[key][::-1]
        self.assertRegex(self.ctl("backup", "verify", self.url, status=1), rf"{key}: is damaged")
        self.assertIn("increment, verified", runs(15))
        self.assertIn(" 0 damaged", self.ctl("backup", "verify", self.url))
        self.assert_same_mail(self.restored(self.url))


class Engines(BucketCase):
    def with_engine(self, name):
        self.more_mail(9 * MIB)
        for tls in (False, True):
            with self.subTest(tls=tls), s3_engines.engine(name, os.path.join(self.scratch, f"engine-{tls}"), tls=tls) as engine:
                self.keys["backup.credentials_file"] = engine.credentials
                url = engine.url("site one/backups")
                self.every_restore(url)
                self.assertIn(": removed", self.ctl("backup", "rotate", url, "--full-every", "0", "--keep", "1"))
                self.assertEqual(self.ctl("backup", "verify", url).count("reaches up to"), 1)

    def test_minio(self):
        self.with_engine("minio")

    def test_minio_keeps_its_chains_if_it_is_versioned_and_full(self):
        self.more_mail(3 * MIB)
        with s3_engines.engine("minio", os.path.join(self.scratch, "engine")) as engine:
            self.keys["backup.credentials_file"] = engine.credentials
            url = engine.url("backups")
            engine.request("PUT", f"/{s3_mock.BUCKET}?versioning=", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
            for _ in range(2):
                self.ctl("backup", "rotate", url, "--full-every", "0")
            engine.request("PUT", f"/minio/admin/v3/set-bucket-quota?bucket={s3_mock.BUCKET}", b'{"quota": 1048576, "quotatype": "hard"}')
            said = self.ctl("backup", "rotate", url, "--full-every", "0", status=1)
            self.assertIn("keeps the versions of deleted objects", said)
            self.assertEqual(self.ctl("backup", "verify", url).count(" 0 damaged"), 3)

    def test_garage(self):
        self.with_engine("garage")

    def test_seaweedfs(self):
        self.with_engine("seaweedfs")

    def test_ceph(self):
        self.with_engine("ceph")


if __name__ == "__main__":
    case.main()
