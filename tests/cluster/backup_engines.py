#!/usr/bin/env python3
"""Real S3 engines accept the requests that ctl signs for the nodes, over TLS: backup_engines.py."""
# Covers: deploy/admin/backup/transfer frontend/s3

import os

import s3_engines
from sites_rig import MIB, Sites


class Test(Sites):
    def prepare(self):
        self.primary = self.site("primary", 3, 3).found()
        self.users = self.primary.add_a_user_to_each_shard()
        self.primary.deliver(self.users[:1] * 2, 6 * MIB)

    def each_engine(self):
        for name in s3_engines.ENGINES:
            with s3_engines.engine(name, os.path.join(self.folder.name, name), tls=True) as engine:
                self.url, self.credentials = engine.url("site one/backups"), engine.credentials
                said = self.primary.rotate()
                assert "could not upload" not in said, said
                self.primary.deliver(self.users)
                self.primary.rotate()
                assert " 0 damaged" in self.primary.says("backup", "verify", self.url)
                restored = self.site(name, 3, 3, nth=1).found(is_empty=True)
                restored.says("restore", "--from", self.url, "--nodes", "3")
                assert restored.inboxes(self.users) == self.primary.inboxes(self.users)
                restored.abandon()


if __name__ == "__main__":
    s3_engines.install()
    test = Test()
    test.tell(test.prepare, test.each_engine)
