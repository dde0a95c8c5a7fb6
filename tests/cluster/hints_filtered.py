#!/usr/bin/env python3
"""A change is announced only to the frontend that watches its account, also after a change of leader and a move: hints_filtered.py."""
# Covers: proto/rpc frontend/backend storage/node/requests storage/node/writer

import json
import os
import re
import smtplib

import mail
import pillarbox
from crash_load import USERS, address, password
from nodes_rig import SHARDS, Cluster, Watcher, metrics
from polling import eventually

USER = USERS[0]
DELIVERIES = 10


class Test:
    def __init__(self):
        self.cluster = Cluster(os.environ.get("PB_RELEASE_BIN") or pillarbox.binary(), 3)
        self.sent = 0

    def hints(self, frontend):
        found = re.search(r"(?m)^pillarbox_hints_total (\d+)", metrics("127.0.0.1", frontend.ports["admin"]))
        return int(found[1]) if found else 0

    def deliver(self):
        """Mail arrives at the frontend that watches nothing. Returns the number of hints that each frontend has received for it."""
        before = [self.hints(frontend) for frontend in (self.watching, self.idle)]
        with smtplib.SMTP("127.0.0.1", self.idle.ports["smtp"], timeout=120) as c:
            for _ in range(DELIVERIES):
                assert not c.sendmail("sender@remote.test", [address(USER)], mail.made(self.sent, author="sender@remote.test"))
                self.sent += 1
                self.watcher.must_have(self.sent)
        return [self.hints(frontend) - earlier for frontend, earlier in zip((self.watching, self.idle), before)]

    def must_be_filtered(self):
        """A node sends all hints until the frontend has used the token of its first heartbeat."""
        def is_filtered():
            watching, idle = self.deliver()
            return watching >= DELIVERIES and idle == 0
        eventually(is_filtered, "hints for the watching frontend only", deadline_s=60, pause_s=0.5)

    def only_the_watching_frontend_gets_hints(self):
        self.cluster.run(*self.cluster.first)
        self.cluster.ctl("user", "add", address(USER), stdin=password(USER) + "\n")
        self.watching, self.idle = self.cluster.frontends()
        self.watcher = Watcher(self.watching.ports, USER)
        self.must_be_filtered()

    def the_account_moves(self):
        shard = json.loads(self.cluster.ctl("user", "show", address(USER), "--json"))["shard"]
        self.cluster.ctl("account", "move", address(USER), "--to-shard", str(shard % SHARDS + 1))
        self.must_be_filtered()

    def the_leader_dies_and_returns(self):
        leader = self.cluster.leader_of(address(USER))
        self.cluster.kill([leader])
        self.must_be_filtered()
        self.cluster.run("start-node", str(leader))
        self.cluster.wait_settled()
        self.must_be_filtered()


if __name__ == "__main__":
    test = Test()
    test.cluster.run_stories(test.only_the_watching_frontend_gets_hints, test.the_account_moves, test.the_leader_dies_and_returns)
