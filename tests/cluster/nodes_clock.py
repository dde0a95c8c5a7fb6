#!/usr/bin/env python3
"""The clock of one of three nodes jumps two days ahead while it leads: nodes_clock.py.

The node expires nothing before it has handed its shards over, so removed users can still be restored."""
# Covers: storage/node/cluster

import os
import unittest
from unittest import mock

import pillarbox
from crash_disk import need, skip
from nodes_rig import SHARDS, Cluster
from polling import eventually
from wall_clock import WallClock

USERS = [f"u{i:04}@example.test" for i in range(1, SHARDS + 1)]  # one in each shard


class Jump:
    def __init__(self):
        self.c = Cluster(pillarbox.binary(), frontends=1, settings=["storage.undelete_retention=1d"])
        self.clock = WallClock(self.c.folder)

    def leads(self):
        return self.c.status()["nodes"][1]["leads"]

    def a_leaders_clock_jumps(self):
        self.c.kill([2])
        with mock.patch.dict(os.environ, self.clock.environment):
            self.c.run("start-node", "2")
        eventually(lambda: self.leads() > 1, "node 2 leads again")
        for user in USERS:
            self.c.run("ctl", "--", "user", "remove", user)
        self.clock.move(2 * 86400)
        eventually(lambda: self.leads() == 0, "node 2 has handed its shards over")
        self.clock.move(0)
        for user in USERS:
            self.c.run("ctl", "--", "user", "restore", user)

    def run(self):
        self.c.tell(len(USERS), self.a_leaders_clock_jumps)


if __name__ == "__main__":
    need("mount")
    try:
        Jump().run()
    except unittest.SkipTest as e:
        skip(str(e))
