#!/usr/bin/env python3
"""Encrypted backups in folders and streams."""
# Covers: proto/encryption storage/backup/** deploy/admin/backup/** deploy/admin/ctl deploy/admin/ctl/cmd

import hashlib
import os
import pathlib
import pty
import secrets
import shutil
import subprocess

import case
import mail
import pillarbox
from backup_case import MIB, BackupCase
from small_disk import mount_tmpfs


def files(folder):
    return {path: path.read_bytes() for path in pathlib.Path(folder).rglob("*") if path.is_file()}


class Folders(BackupCase):
    def setUp(self):
        super().setUp()
        self.folder = os.path.join(self.scratch, "backup")
        self.more_mail()

    def test_it_shows_no_mail_and_needs_each_key_that_it_was_written_with(self):
        new, plain = secrets.token_hex(32), os.path.join(self.scratch, "plain")
        self.more_mail(MIB // 2)
        marker = mail.dense(self.delivered, MIB // 2).split(b"\r\n")[300][100:124]
        self.ctl("backup", plain, key_file="")
        self.assertIn(", encrypted", self.ctl("backup", self.folder))
        self.assertEqual([any(marker in octets for octets in files(f).values()) for f in (plain, self.folder)], [True, False])
        self.assertIn("is not empty", self.ctl("backup", self.folder, status=1))
        self.assertIn("is a backup itself", self.ctl("backup", "rotate", self.folder, status=1))
        self.assertIn("is a backup itself", self.ctl("backup", "rotate", plain, key_file=""))
        self.assertIn("begin a new backup", self.ctl("backup", plain, "--incremental", status=1))
        self.assertRegex(self.ctl("backup", "verify", plain), "chains in its subfolders are ignored.*\n.*is not encrypted")
        self.assertIn("backup.key_file is not set", self.ctl("backup", self.folder, "--incremental", key_file="", status=1))
        self.more_mail()
        self.ctl("backup", self.folder, "--incremental", key_file=self.key_file(new, self.key))
        self.assertIn(f"the key {hashlib.sha256(self.key.encode()).hexdigest()[:16]}, which", self.refusal(self.folder, key_file=self.key_file(new)))
        self.assertIn("line 1: a key must be", self.refusal(self.folder, key_file=self.key_file("secret")))
        self.assert_same_mail(self.restored(self.folder, key_file=self.key_file(new, self.key)))

    def test_rotate_changes_over_when_it_gets_a_key_and_never_goes_back(self):
        self.ctl("backup", "rotate", self.folder, key_file="")
        self.assertRegex(self.ctl("backup", "rotate", self.folder), r"encrypted\n.*full backup, verified")
        self.assertIn("increment, verified", self.ctl("backup", "rotate", self.folder))
        self.assertIn("backup.key_file is not set", self.ctl("backup", "rotate", self.folder, key_file="", status=1))
        os.makedirs(killed := os.path.join(self.folder, "20990101T000000Z", "manifests"))
        self.assertEqual(self.ctl("backup", "verify", self.folder).count(" 0 damaged"), 2)
        os.removedirs(killed)
        next(pathlib.Path(self.folder).rglob("*.base.0")).unlink()
        self.assertIn("is missing", self.refusal(self.folder))
        self.assertEqual(self.ctl("backup", "rotate", self.folder, "--keep", "1").count(": removed"), 2)
        self.assertEqual(len(os.listdir(self.folder)), 1)

    def test_a_full_disk_keeps_the_good_chain_and_gets_an_increment(self):
        self.more_mail(MIB)
        self.ctl("backup", measure := os.path.join(self.scratch, "measure"))
        os.mkdir(self.folder)
        if refused := mount_tmpfs(self.folder, sum(map(len, files(measure).values())) * 3 // 2):
            self.skipTest(f"no mount namespace here: {refused}")
        self.addCleanup(subprocess.run, ["umount", "-l", self.folder])
        self.ctl("backup", "rotate", self.folder)
        self.assertIn("an increment is taken instead", self.ctl("backup", "rotate", self.folder, "--full-every", "0", status=1))
        self.assertEqual(len({path.parts[-5] for path in pathlib.Path(self.folder).rglob("*.base.0")}), 1, "the new chain keeps bases")
        self.assert_same_mail(self.restored(self.folder))
        before = files(self.folder).keys()
        self.more_mail(2 * MIB)
        self.assertIn("is full", self.ctl("backup", "rotate", self.folder, status=1))
        self.assertEqual(files(self.folder).keys(), before)

    def test_a_resumed_chain_is_verified_before_an_older_one_goes(self):
        self.more_mail(3 * MIB // 2)
        self.ctl("backup", "rotate", self.folder)
        self.ctl("backup", "rotate", self.folder, "--full-every", "0")
        newest = max(pathlib.Path(self.folder).iterdir())
        for last_manifest in sorted(newest.rglob("*.[ab]"))[-2:]:
            last_manifest.unlink()
        largest = max(newest.rglob("*.base.0"), key=os.path.getsize)
        largest.write_bytes(largest.read_bytes()[::-1])
        self.assertRegex(self.ctl("backup", "rotate", self.folder, "--keep", "1", status=1), r"(?s)resuming.*is damaged")
        self.assertEqual(len(os.listdir(self.folder)), 2)

    def test_a_stream_is_received_without_the_key(self):
        stream, plain = (subprocess.run(self.argv("backup", "-", **how), capture_output=True, check=True).stdout for how in ({}, {"key_file": ""}))
        self.assertIn("is not encrypted", self.ctl("backup", "receive", self.folder, stdin=plain, status=1))
        self.assertIn("objects, encrypted", self.ctl("backup", "receive", self.folder, stdin=stream, key_file=""))
        self.more_mail()
        self.ctl("backup", self.folder, "--incremental")
        self.assert_same_mail(self.restored(self.folder))

    def test_the_key_of_the_running_server_or_of_the_installed_file_is_used(self):
        server = pillarbox.Server(self.keys, split=False).start()
        self.addCleanup(server.stop)
        self.assertIn(", encrypted", server.ctl("backup", self.folder).stdout)
        pathlib.Path(self.scratch, "pillarbox.yaml").write_text(f"backup.key_file: {self.keys['backup.key_file']}\n")
        subprocess.run([pillarbox.binary(), "ctl", "backup", "verify", self.folder], env={**os.environ, "PILLARBOX_ETC": self.scratch},
                       cwd=self.scratch, stdout=subprocess.DEVNULL, check=True)

    def test_a_server_that_returns_to_an_older_copy_of_its_data_is_saved_anew(self):
        server, copy = self.server, os.path.join(self.scratch, "copy")
        backups = {self.folder: {}, self.folder + "-plain": {"key_file": ""}}

        def restart(source, target):
            server.kill9()
            shutil.rmtree(target, ignore_errors=True)
            subprocess.run(["cp", "-a", source, target], check=True)
            server.restart()

        restart(server.data, copy)
        for options in [], ["--incremental"]:
            self.more_mail()
            for folder, how in backups.items():
                self.ctl("backup", "rotate", folder, **how)
                self.ctl("backup", folder + "-by-hand", *options, **how)
        restart(copy, server.data)
        for _ in range(8):
            self.more_mail()
        for folder, how in backups.items():
            self.assertIn("its history has diverged", self.ctl("backup", folder + "-by-hand", "--incremental", **how))
            self.assert_same_mail(self.restored(folder + "-by-hand", **how))
            # The earlier chain has mail that the server has lost, so the operator must choose between the two.
            self.assertIn("backup claim", self.ctl("backup", "rotate", folder, **how))
            self.ctl("backup", "claim", folder, **how)
            self.assert_same_mail(self.restored(folder, **how))

    def test_a_terminal_shows_progress(self):
        self.more_mail(3 * MIB)
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        subprocess.run(self.argv("backup", self.folder, "--rate", "4MiB"), stdout=subprocess.DEVNULL, stderr=theirs, check=True, timeout=200)
        os.close(theirs)
        self.assertRegex(os.read(ours, 4096), rb"\r\d+ MiB saved")


if __name__ == "__main__":
    case.main()
