#!/usr/bin/env python3
"""A standby site follows five busy nodes, is promoted, and is then lost too: backup_sites.py.

The nodes take 50 deliveries a second and have a backup run each minute. Meanwhile a node is replaced, new chains start, and an old chain is
deleted. The standby site must never be two minutes behind, and must reload no shard."""
# Covers: storage/backup/** deploy/admin/backup/**

import concurrent.futures
import re
import threading
import time

from nodes_rig import metrics
from polling import eventually
from sites_rig import Sites

DELIVERIES_PER_S = 50
RUN_EVERY_S = 60
LAG_S_MAX = 120


class Test(Sites):
    def prepare(self):
        self.primary = self.site("primary", 5, 25).found()
        self.standby = self.site("standby", 3, 2, nth=1).found(is_empty=True)
        self.users = self.primary.add_a_user_to_each_shard()
        self.primary.deliver(self.users, 500_000)
        self.primary.rotate()
        self.follower = self.standby.begin("restore", "--from", self.url, "--follow", "--nodes", "3")
        eventually(lambda: "has the mail up to" in self.follower.said(), "the first load", pause_s=1)
        self.is_over = threading.Event()

    def deliver_steadily(self):
        begun, sent = time.monotonic(), 0
        while not self.is_over.wait(max(0, begun + sent / DELIVERIES_PER_S - time.monotonic())):
            self.primary.deliver(self.users, 4000)
            sent += len(self.users)
        return sent / (time.monotonic() - begun)

    def watch_the_lag(self):
        worst = 0
        while not self.is_over.wait(1):
            text = metrics(self.standby.host(1), self.standby.base + 81)
            worst = max(worst, float(re.search(r"(?m)^pillarbox_standby_site_lag_seconds (\S+)", text)[1]))
        return worst

    def replace_a_node(self):
        self.primary.kill([5])
        self.primary.replace_disk(5)

    def run_backups(self):
        said = ""
        for options in ([], ["--full-every", "0"], ["--full-every", "0"], []):
            time.sleep(RUN_EVERY_S - time.time() % RUN_EVERY_S)
            said += self.primary.rotate(*options)
        return said

    def the_standby_site_keeps_up(self):
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            rate, lag, replaced = pool.submit(self.deliver_steadily), pool.submit(self.watch_the_lag), pool.submit(self.replace_a_node)
            try:
                said = self.run_backups()
            finally:
                self.is_over.set()
            replaced.result()
        print(f"{rate.result():.0f} deliveries a second; the worst lag was {lag.result():.0f} s", flush=True)
        assert said.count("full backup, verified") == 2 and ": removed" in said and "a new base is taken" not in said, said
        assert lag.result() <= LAG_S_MAX
        assert "loaded again" not in self.follower.said(), self.follower.said()

    def it_is_promoted(self):
        self.primary.rotate()
        expected = self.primary.inboxes(self.users)
        assert not self.primary.defects(), self.primary.defects()
        self.primary.abandon()
        self.standby.says("cluster", "promote", "--from", self.url, "--force")
        assert self.standby.inboxes(self.users) == expected

    def the_promoted_site_is_restored(self):
        """The site is lost before any account shard is copied."""
        mail_bytes = sum(len(content) for key, content in self.bucket.objects.items() if re.search(r"/data/\w+/\d{5}/", key)) / 2  # two chains
        self.standby.deliver(self.users)
        self.stall_bases(1)
        begun = time.monotonic()
        run = self.standby.begin("backup", "rotate", self.url)
        eventually(lambda: "can now be restored" in run.said(), "the first increment")
        share = sum(len(self.bucket.objects[key]) for key in self.bucket.keys("PUT")) / mail_bytes
        print(f"the promoted site is restorable after {time.monotonic() - begun:.1f} s and {share:.1%} of its bytes", flush=True)
        assert share < 0.05
        expected = self.standby.inboxes(self.users)
        assert not self.standby.defects(), self.standby.defects()
        self.standby.abandon()
        self.unstall()
        restored = self.site("restored", 3, 2).found(is_empty=True)
        restored.says("restore", "--from", self.url, "--nodes", "3")
        assert restored.inboxes(self.users) == expected


if __name__ == "__main__":
    test = Test()
    test.tell(test.prepare, test.the_standby_site_keeps_up, test.it_is_promoted, test.the_promoted_site_is_restored)
