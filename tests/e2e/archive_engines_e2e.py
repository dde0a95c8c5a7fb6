#!/usr/bin/env python3
"""The archive in four real engines, over TLS."""
# Covers: frontend/s3 storage/archive storage/node/archive

import json
import os

import archive_rig
import case
import s3_engines
import s3_mock
from backup_case import MIB, BackupCase, inbox
from polling import eventually
from wire import Imap


class Engines(BackupCase):
    def restart(self, **keys):
        self.server.kill9()
        self.server.settings.update(keys)
        self.server.restart()

    def verified(self, *options):
        return json.loads(self.server.ctl("archive", "verify", "--json", *options).stdout)

    def with_engine(self, name):
        engine = self.enterContext(s3_engines.engine(name, os.path.join(self.scratch, "engine"), tls=True))
        second = s3_mock.Mock()
        self.addCleanup(second.close)
        self.restart(**archive_rig.keys(self.scratch, second, second) | {
            "archive.url": engine.url("a"), "archive.credentials_file": engine.credentials, "archive.keep": "1s"})
        with Imap(self.server.ports["imap"]) as c:
            c.login(self.address("alice"), self.server.passwords[self.address("alice")])
            for number, sizes in enumerate([[40_000], [MIB, 70_000], [9 * MIB]]):
                c.append("INBOX", archive_rig.letter(number, *sizes))
        mail = inbox(self.server, "alice")
        self.server.ctl("archive", "claim")
        self.server.ctl("archive", "run")
        self.assertEqual(archive_rig.status(self.server)["messages"], 3)
        key, pack = archive_rig.packs(second).popitem()
        for method, body, options in (("DELETE", b"", []), ("PUT", pack[:1000], []), ("PUT", pack[::-1], ["--read"])):
            engine.request(method, f"/{s3_mock.BUCKET}/{key}", body)
            self.restart()
            self.assertTrue(inbox(self.server, "alice") == mail, "the second bucket does not stand in")
            self.assertEqual(self.verified(*options)["repaired"], 1)
        self.restart(**{"archive.second_url": ""})
        self.assertTrue(inbox(self.server, "alice") == mail)
        self.server.ctl("archive", "recall", "--all")
        eventually(lambda: self.server.ctl("archive", "run") and archive_rig.status(self.server)["dead"] == 0, "the packs are deleted")
        self.assertEqual((archive_rig.status(self.server)["packs"], self.verified()["strays"]), (0, 0))
        self.restart(**{"archive.url": ""})
        self.assertTrue(inbox(self.server, "alice") == mail)

    def test_minio(self):
        self.with_engine("minio")

    def test_garage(self):
        self.with_engine("garage")

    def test_seaweedfs(self):
        self.with_engine("seaweedfs")

    def test_ceph(self):
        self.with_engine("ceph")


if __name__ == "__main__":
    case.main()
