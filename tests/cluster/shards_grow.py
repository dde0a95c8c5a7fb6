#!/usr/bin/env python3
"""Four shards become more while mail goes on: shards_grow.py [SHARDS [DEVICES [upgrade]]].

The load and the devices of accounts_move.py. Shards are added and the accounts spread over them, and a node is killed during each of the two.
No session may end, nothing may be refused, and what was acknowledged is there once, under the UID that was told. With `upgrade` the cluster begins
as the older program (tests/support/older.py), and its frontends stay that."""
# Covers: storage/apply/** storage/driver storage/node/jobs/**

import collections
import json
import os
import signal
import sys
import threading
import time

import older
from accounts_move import Devices, shard_of
from crash_load import USERS
from nodes_rig import Rig
from nodes_upgrade import ended
from polling import eventually


def status(c):
    return json.loads(c.ctl("shard", "split", "--status", "--json"))


def upgrade(c, program):
    c.program = program
    for n in range(1, c.nodes + 1):
        pid = c.pid(f"node-{n}")
        os.kill(pid, signal.SIGTERM)
        ended(pid)
        c.run("start-node", str(n))
        c.wait_settled()
    eventually(lambda: f"level    {older.CURRENT_LEVEL} " in c.run("ctl", "--", "cluster", "status", check=False).stdout, "the level")


def add(c, total):
    """A first voter of each new shard is killed as soon as they are asked for. (ctl talks to node 1.)"""
    adding = threading.Thread(target=c.ctl, args=("shard", "add", "--total", str(total)))
    adding.start()
    eventually(lambda: status(c)["wanted"] == total, "the request", pause_s=0.05)
    c.kill([2])
    adding.join()
    assert status(c)["shards"] == total
    c.run("start-node", "2")
    c.wait_settled()


def spread(c):
    c.ctl("shard", "spread", "--no-wait")
    before = shard_of(c)
    eventually(lambda: shard_of(c) != before, "the first move", pause_s=0.05)
    c.kill([3])
    time.sleep(3)
    c.run("start-node", "3")
    eventually(lambda: not status(c)["splits"], lambda: f"the end of the splits: {status(c)}")


def main(total=16, count=44, upgraded=False):
    rig = Rig(3)
    if upgraded:
        rig.cluster.program, why = older.build(8)
        if rig.cluster.program is None:
            print(f"skipped: {why}")
            sys.exit(77)

    def play(rig):
        devices = Devices(rig)
        devices.prepare([f"mover{i:02}" for i in range(count)])
        devices.start()
        if upgraded:
            rig.round("the nodes are upgraded", lambda c: upgrade(c, rig.program))
        rig.round(f"there come to be {total} shards, and a node is killed", lambda c: add(c, total))
        rig.round("the accounts are spread, and a node is killed", spread)
        devices.stop()
        devices.verify()
        accounts = collections.Counter(shard_of(rig.cluster).values())
        assert sum(accounts.values()) == count + len(USERS) and len(accounts) >= total * 3 // 4, accounts
        print(f"accounts by shard: {sorted(accounts.items())}; {devices.operations} operations of their devices; "
              f"longest command {devices.longest()[0]:.2f} s", flush=True)
    rig.run(play)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:3]), upgraded=sys.argv[3:] == ["upgrade"])
