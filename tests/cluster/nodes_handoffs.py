#!/usr/bin/env python3
"""A leader stands still with a handoff in hand, and goes on 21 minutes later: nodes_handoffs.py.

Meanwhile the other two nodes deliver the handoff and end it. They keep its receipt until the third has the end. Nobody gets a message twice."""
# Covers: storage/node/jobs/**

import os
import re
import signal
import smtplib
import time
import unittest
from unittest import mock

import pillarbox
from crash_disk import need, skip
from nodes_rig import SHARDS, Cluster, metrics
from polling import eventually
from wall_clock import WallClock
from wire import Imap

USERS = [f"u{i:04}@example.test" for i in range(1, SHARDS + 1)]  # one in each shard
WAIT_S = 120
OUTAGE_S = 21 * 60
MOVE_EVERY_S = 20


class Standstill:
    def __init__(self):
        self.c = Cluster(pillarbox.binary(), frontends=1, settings=["smtp.verify=false"])
        self.clock = WallClock(self.c.folder)
        self.ahead_s = 0
        self.moved_at = 0
        self.sent = 0

    def send(self):
        """The commit shard is that of the first recipient, so each takes its turn."""
        first = self.sent % len(USERS)
        with smtplib.SMTP("127.0.0.1", self.ports["smtp"], "client.example.test", timeout=WAIT_S) as smtp:
            smtp.sendmail("sender@far.test", USERS[first:] + USERS[:first], f"Subject: {self.sent}\r\n\r\nOnce.\r\n")
        self.sent += 1

    def counts(self):
        found = []
        for user in USERS:
            with Imap(self.ports["imap"]) as imap:
                imap.login(user, "pw")
                found.append(int(re.search(rb"\* (\d+) EXISTS", b"".join(imap.must("SELECT INBOX")))[1]))
        return found

    def stands_after_a_message(self):
        self.send()
        with open(f"/proc/{self.c.pid('node-1')}/stat") as f:
            return f.read().rsplit(")", 1)[1].split()[0] == "T"

    def receipts_later(self, what, nodes):
        """Each move of the clock begins a release."""
        if time.monotonic() > self.moved_at + MOVE_EVERY_S:
            self.moved_at = time.monotonic()
            self.ahead_s += OUTAGE_S
            self.clock.move(self.ahead_s)
        time.sleep(0.3)
        text = "".join(metrics(self.c.host(n), self.c.base + 81) for n in nodes)
        return sum(map(int, re.findall(rf"(?m)^pillarbox_handoff_receipts_{what}_total (\d+)", text)))

    def a_leader_stands_still(self):
        self.ports = self.c.status()["frontends"][0]
        self.c.kill([1])
        with mock.patch.dict(os.environ, PILLARBOX_FAULT="handoff.before:1:stop"):
            self.c.run("start-node", "1")
        eventually(lambda: self.c.status()["nodes"][0]["leads"] > 1, "node 1 leads again")
        eventually(self.stands_after_a_message, "node 1 stands still", pause_s=0.05)
        eventually(lambda: self.counts() == [self.sent] * SHARDS, lambda: f"the others deliver: {self.counts()}")
        eventually(lambda: self.receipts_later("postponed", (2, 3)) > 0, "a receipt is kept")
        os.kill(self.c.pid("node-1"), signal.SIGCONT)
        self.c.wait_settled()
        self.send()
        eventually(lambda: self.receipts_later("released", (1, 2, 3)) >= self.sent * (SHARDS - 1), "the receipts are released")
        eventually(lambda: self.counts() == [self.sent] * SHARDS, lambda: f"each has each message once: {self.counts()}")

    def run(self):
        os.environ.update(self.clock.environment)
        self.c.tell(len(USERS), self.a_leader_stands_still)


if __name__ == "__main__":
    need("mount")
    try:
        Standstill().run()
    except unittest.SkipTest as e:
        skip(str(e))
