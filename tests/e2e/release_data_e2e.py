#!/usr/bin/env python3
"""The store, the encrypted backups and the archive that a release wrote are complete when this program opens them (tests/data/releases/README.md)."""
# Covers: storage/archive storage/backup/** storage/directory proto/encryption proto/schema

import json
import os
import shutil
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

import account_view
import api
import archive_rig
import case
import mail
import pillarbox
import s3_mock
from backup_case import inbox
from old_data_e2e import wait_level
from release_site import ALICE, ARCHIVER, CAROL, GONE, HOUR_S, PACKED, QUEUED, QUEUED_FOR, SETTINGS, ask, code_at, password, view
from remote import Remote
from wall_clock import WallClock


def recorded_part(answer, recorded):
    """Removes the members that the release did not have from an answer, since later versions may add some."""
    if isinstance(answer, dict) and isinstance(recorded, dict):
        return {key: recorded_part(value, recorded[key]) for key, value in answer.items() if key in recorded}
    if isinstance(answer, list) and isinstance(recorded, list) and len(answer) == len(recorded):
        return list(map(recorded_part, answer, recorded))
    return answer


def without_uid_gap(account):
    """A restore skips many UIDs in each folder. That changes UIDNEXT, and makes account_view list the unused default folders."""
    unused = {name for name, folder in account["folders"].items() if account_view.USUAL.fullmatch(name) and not folder["messages"]}
    return {**account, "folders": {name: {**folder, "uidnext": None} for name, folder in account["folders"].items() if name not in unused},
            "subscribed": [name for name in account["subscribed"] if name not in unused]}


class Level10(unittest.TestCase):
    level = 10
    maxDiff = None

    def setUp(self):
        self.site = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="pb-")))
        subprocess.run(["tar", "-xmf", PACKED.format(self.level), "--no-same-owner", "-C", self.site], check=True)
        self.record = json.loads((self.site / "record.json").read_text())
        for token in self.record["answers"]["token list"]:
            token["domain_moves"] = False  # Only a right that is granted at level 12 or later counts.
        self.bucket, objects = s3_mock.Mock(), self.site / "bucket"
        self.addCleanup(self.bucket.close)
        self.bucket.objects.update({str(path.relative_to(objects)): path.read_bytes() for path in objects.rglob("*") if path.is_file()})
        # The clock of all programs continues where the writer stopped, so that nothing expires as the real date advances.
        self.ahead_s = self.record["time"] + 5 - time.time()
        self.clock = WallClock(self.site, self.ahead_s)
        self.enterContext(mock.patch.dict(os.environ, self.clock.environment))

    def new_server(self, settings=None):
        server = pillarbox.Server({**SETTINGS, **archive_rig.keys(str(self.site), self.bucket), **(settings or {})}, split=False)
        self.addCleanup(server.stop)
        return server

    def open_store(self, settings=None):
        server = self.new_server(settings)
        shutil.copytree(self.site / "store", server.data)
        wait_level(server.start())
        return server

    def backup_ctl(self, server, *words):
        return server.ctl("--set", f"backup.key_file={self.site}/backup.key", "--set", "storage.map_size=1 GiB", *words).stdout

    def restore(self, *options):
        server = self.new_server()
        self.backup_ctl(server, "restore", "--from", f"{self.site}/backup", *options)
        wait_level(server.start())
        return server

    def assert_answers(self, server):
        for query, recorded in self.record["answers"].items():
            with self.subTest(query):
                self.assertEqual(recorded_part(ask(server, query), recorded), recorded)

    def assert_accounts(self, server):
        for address, recorded in self.record["accounts"].items():
            self.assertEqual(view(server, address), recorded, address)

    def assert_consistent(self, server):
        server.kill9()
        status, report = server.check()
        self.assertEqual(status, 0, report)

    def test_backup_verify_checks_the_packs_of_its_backup(self):
        server = self.open_store()
        verify = "--set", f"backup.key_file={self.site}/backup.key", "backup", "verify", f"{self.site}/backup", "--read"
        self.assertRegex(server.ctl(*verify).stdout, r"archive packs: \d+ needed, 0 unreadable, 0 not checked")
        self.bucket.objects.clear()
        self.assertRegex(server.ctl(*verify, check=False).stdout, r"archive packs: (\d+) needed, \1 unreadable")

    def test_the_store_shows_what_the_release_showed(self):
        server = self.open_store()
        self.assert_answers(server)
        self.assert_accounts(server)
        self.assert_consistent(server)

    def test_queued_mail_deleted_mail_and_credentials_are_usable(self):
        remote = self.enterContext(Remote())
        server = self.open_store(remote.settings())
        self.assertTrue(remote.wait_messages(to=QUEUED_FOR)[0].data.endswith(QUEUED))
        server.ctl("user", "restore", GONE)
        server.ctl("account", "undelete", ALICE, "--into", "Back")
        self.assertEqual([text.endswith(mail.made(1)) for text in inbox(server, "gone") + inbox(server, "alice", "Back")], [True, True])
        server.ctl("webhook", "remove", "billing")  # The API server would try to send its events.
        service = api.Api(server).start()
        self.assertEqual(service.client(self.record["token"]).get("/me")["tenant"], "acme")
        code = code_at(self.record["totp_secret"], time.time() + self.ahead_s)
        self.assertTrue(service.client().post("/login", {"address": CAROL, "password": password(CAROL), "code": code})["totp"])

    def test_the_archive_is_verified_and_recalled_ten_years_later(self):
        self.clock.move(self.ahead_s + 3650 * 24 * HOUR_S)
        server = self.open_store()
        verified = ask(server, "archive verify --read")
        self.assertEqual([verified[key] for key in ("packs", "missing", "damaged", "strays")], [2, 0, 0, 0])
        server.ctl("archive", "recall", "--all")
        self.assert_consistent(server)
        self.bucket.mode = "down"
        self.assert_accounts(server.restart())

    def test_the_whole_backup_chain_restores_the_site(self):
        server = self.restore()
        self.assertIn(" 0 damaged", self.backup_ctl(server, "backup", "verify", f"{self.site}/backup"))
        server.ctl("queue", "start")
        self.assert_answers(server)
        for address, recorded in self.record["accounts"].items():
            self.assertEqual(without_uid_gap(view(server, address)), without_uid_gap(recorded), address)
        self.assert_consistent(server)

    def test_each_earlier_backup_of_the_chain_restores_the_mail_of_its_time(self):
        for backup in self.record["backups"][:-1]:
            server = self.restore("--until", f"@{backup['time']:.3f}")
            self.assertEqual(without_uid_gap(view(server, ALICE)), without_uid_gap(backup["alice"]))


class Level11(Level10):
    level = 11

    def assert_accounts(self, server):
        """From level 11 on, a node notices that its data directory was copied, and skips UIDs as a restore does."""
        for address, recorded in self.record["accounts"].items():
            self.assertEqual(without_uid_gap(view(server, address)), without_uid_gap(recorded), address)

    def test_queued_journal_copies_are_sent(self):
        remote = self.enterContext(Remote())
        self.open_store(remote.settings())
        copies = remote.wait_messages(2, to=ARCHIVER)
        self.assertEqual(sum(copy.data.endswith(QUEUED) for copy in copies), 1)


if __name__ == "__main__":
    case.main()
