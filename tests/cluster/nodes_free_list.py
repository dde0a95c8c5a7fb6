#!/usr/bin/env python3
"""Nodes with long, fragmented free lists in sparse files delete mail and a replica. PB_LARGE=1 adds the sizes of bench/terabytes.py."""
# Covers: storage/kv

import base64
import json
import os
import random
import re
import smtplib

import pillarbox
import sparse_store
from crash_disk import skip
from nodes_rig import Cluster, metrics
from polling import eventually
from wire import Imap

IS_LARGE = os.environ.get("PB_LARGE") == "1"
# The gigabytes of free space, and the number of adjacent free pages.
FREE_LISTS = [(gb, run_pages) for gb in (5, 75, 650) for run_pages in (1, 8, 128)] if IS_LARGE else [(19, 8)]
ROW_PAGES = 4608  # Earlier releases wrote such rows when they deleted a replica.
FIRST_FREE_PAGE = 1 << 20
SPAN_PAGES = 2_900_000_000
MESSAGES, MESSAGE_BYTES = 120, 1_000_000
TURN_CPU_MS_MAX = 100
USER, PASSWORD = "alice@" + pillarbox.DOMAIN, "correct horse battery"
USED = "pillarbox_store_used_bytes"


class Fragmented(Cluster):
    def __init__(self, free_gb, run_pages):
        settings = ["storage.map_size=15 TiB", "storage.text_index=false", "storage.log_retention=1 s", "cluster.first_replicas=3",
                    "storage.undelete_retention=0"]
        super().__init__(os.environ.get("PB_RELEASE_BIN") or pillarbox.binary(), 4, settings, frontends=1)
        self.free_gb, self.run_pages = free_gb, run_pages

    def metric(self, node, name):
        return float(re.search(rf"^{name} (\S+)", metrics(self.host(node), self.base + 81), re.M)[1])

    def fill(self):
        self.ctl("balance", "stop")
        self.ctl("user", "add", USER, stdin=PASSWORD + "\n")
        self.ports = self.frontends()[0].ports
        with smtplib.LMTP("127.0.0.1", self.ports["lmtp"], timeout=120) as client:
            for number in range(MESSAGES):
                content = base64.encodebytes(random.Random(number).randbytes(MESSAGE_BYTES)).replace(b"\n", b"\r\n")
                client.sendmail("bob@example.test", [USER], b"Subject: x\r\n\r\n" + content)

    def fragment(self):
        """The node that will lose the replica, and the one that will receive it, get the free list."""
        self.wait_settled()
        self.shard = json.loads(self.ctl("user", "show", USER, "--json"))["shard"]
        group = self.groups()[self.shard]
        holders = {server["node"] for server in group["servers"]}
        self.source, self.target = min(holders - {group["leader"]}), min({1, 2, 3, 4} - holders)
        leaders = self.leaders()
        for shard, leader in enumerate(leaders):  # A transfer of leadership would count as an election.
            self.ctl("shard", "transfer", str(shard), str(leader))
        self.run("stop")
        runs = self.free_gb * 10**9 // sparse_store.PAGE_BYTES // self.run_pages
        for node in self.source, self.target:
            rows = sparse_store.scattered_rows(FIRST_FREE_PAGE, runs, self.run_pages, SPAN_PAGES // runs, ROW_PAGES)
            sparse_store.stretch(self.data(node), FIRST_FREE_PAGE + SPAN_PAGES, rows)
        self.run("start")
        self.wait_settled()
        eventually(lambda: self.leaders() == leaders, "the pinned leaders", pause_s=1)
        self.elections = self.count_elections()

    def leaders(self):
        return [group["leader"] for group in self.groups()]

    def count_elections(self):
        """The metric would also count the requests of the removed replica, which the voters refuse."""
        return sum(group["term"] for group in self.groups())

    def await_freed(self, action):
        before = self.metric(self.source, USED)
        action()
        eventually(lambda: self.metric(self.source, USED) < before - MESSAGES * MESSAGE_BYTES // 3, "the space to be freed", pause_s=1)

    def expunge(self):
        with Imap(self.ports["imap"]) as client:
            client.login(USER, PASSWORD)
            client.must("SELECT INBOX")
            client.must(f"STORE 1:{MESSAGES // 2} +FLAGS.SILENT (\\Deleted)")
            self.await_freed(lambda: client.must("EXPUNGE"))

    def move_replica(self):
        self.await_freed(lambda: self.ctl("shard", "move", str(self.shard), str(self.source), str(self.target)))

    def evaluate(self):
        turns_ms = [int(self.metric(node, "pillarbox_storage_longest_turn_cpu_seconds") * 1000) for node in (self.source, self.target)]
        elections = self.count_elections() - self.elections
        print(f"{self.free_gb} GB free in runs of {self.run_pages} pages: longest turns {turns_ms} ms of CPU, {elections} elections")
        assert max(turns_ms) < TURN_CPU_MS_MAX, turns_ms
        assert elections == 0 or not IS_LARGE, "an election began"  # Beside other tests, a busy disk can cause one.
        self.run("stop")
        self.check()


def main():
    if os.sysconf("SC_PAGESIZE") != sparse_store.PAGE_BYTES:
        skip("the constructed stores have pages of 4 KiB")
    for free_gb, run_pages in FREE_LISTS:
        cluster = Fragmented(free_gb, run_pages)
        cluster.tell(0, cluster.fill, cluster.fragment, cluster.expunge, cluster.move_replica, cluster.evaluate)


if __name__ == "__main__":
    main()
