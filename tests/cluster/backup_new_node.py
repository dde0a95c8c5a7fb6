#!/usr/bin/env python3
"""A node is replaced between two backup runs: backup_new_node.py.

The new node receives the shard as a copy, and then leads it with a log that begins after the first run. The second run reads the missing
entries from the other replicas, so it takes no full backup, and a time between the runs can be restored."""
# Covers: storage/backup/take storage/method

import os
import re
import smtplib
import subprocess
import time

import mail
import pillarbox
from backup_log_pin import markers
from backup_restore import Restored
from nodes_rig import Cluster
from polling import eventually

USER = f"ann@{pillarbox.DOMAIN}"
LOG_ENTRIES = 100
NEW_NODE = 4


class Test:
    def __init__(self):
        release = os.environ.get("PB_RELEASE_BIN", "")
        self.program = release if release and os.path.exists(release) else pillarbox.binary()
        self.cluster = Cluster(self.program, 3, [f"storage.log_entries={LOG_ENTRIES}"], frontends=1)
        self.cluster.first += ["--shards", "1"]
        self.folder = os.path.join(self.cluster.folder, "backup")
        self.sent = 0

    def send(self, n):
        with smtplib.SMTP("127.0.0.1", self.cluster.frontends()[0].ports["smtp"], timeout=120) as c:
            for _ in range(n):
                assert not c.sendmail("sender@remote.test", [USER], mail.made(self.sent, author="sender@remote.test"))
                self.sent += 1

    def leaders_log(self):
        """Returns the first and the last index."""
        return [int(index) for index in re.findall(r"log=(\d+)\.\.(\d+)", self.cluster.ctl_status("shard"))[1]]

    def replace_a_node(self):
        self.cluster.run("kill", "3")
        self.cluster.replace_disk(3)
        self.cluster.ctl("shard", "transfer", "1", str(NEW_NODE))

    def restored_markers(self, name, *options):
        data = os.path.join(self.cluster.folder, name)
        subprocess.run([self.program, "ctl", "--data", data, "restore", "--from", self.folder, *options], check=True, timeout=120)
        with Restored(self.program, data) as server:
            return sorted(markers(server.ports, USER).elements())

    def story(self):
        self.cluster.run(*self.cluster.first)
        self.cluster.ctl("user", "add", USER, stdin="password\n")
        self.send(2 * LOG_ENTRIES)
        eventually(lambda: self.leaders_log()[0] > 2, "a trimmed log")
        self.cluster.ctl("backup", self.folder)
        saved = self.leaders_log()[1]
        self.send(3)
        sent_by_then, until = self.sent, f"@{time.time() + 0.001:.3f}".replace(".000", ".001")
        self.replace_a_node()
        self.send(3)
        assert self.leaders_log()[0] > saved + 1, "the new leader has the entries itself"
        said = self.cluster.ctl("backup", self.folder, "--incremental")
        assert said.startswith("0 bases"), said
        assert self.restored_markers("then", "--until", until) == list(range(sent_by_then))
        assert self.restored_markers("now") == list(range(self.sent))


if __name__ == "__main__":
    test = Test()
    test.cluster.run_stories(test.story)
