#!/usr/bin/env python3
"""The full-text index in a cluster of three nodes: each node has its own, a new leader searches with it at once, and it follows an
account that moves."""
# Covers: storage/node/indexer

import json
import os
import re
import urllib.request

import pillarbox
from nodes_rig import SHARDS, Cluster
from polling import eventually
from search_mail import ENOUGH, MOST, append, search, verify
from wire import Imap

USER = "u0001@example.test"


class Story:
    def __init__(self):
        release = os.environ.get("PB_RELEASE_BIN", "")
        self.c = Cluster(release if os.path.exists(release) else pillarbox.binary(), frontends=1)

    def ask(self, *words):
        return json.loads(self.c.run("ctl", "--", *words, "--json", check=False).stdout)

    def column(self, name, *user):
        return [row[name] for row in self.ask("index", "status", *user)]

    def client(self):
        client = Imap(self.c.frontends()[0].ports["imap"])
        client.login(USER, "pw")
        client.must("SELECT INBOX")
        return client

    def excluded(self):
        """Of all nodes that run."""
        total = 0
        for node in self.c.status()["nodes"]:
            if node["pid"]:
                with urllib.request.urlopen(f"http://{node['host']}:{node['admin']}/metrics", timeout=60) as r:
                    total += int(re.search(r"(?m)^pillarbox_index_excluded_total (\d+)", r.read().decode())[1])
        return total

    def must_narrow(self):
        with self.client() as client:
            before = self.excluded()
            assert search(client, "BODY", "first317x") == [317]
            assert self.excluded() - before > 0.9 * MOST, "the search has read the mail"
            verify(client, ENOUGH)

    def followers_index_by_themselves(self):
        with self.client() as client:
            append(client, range(1, ENOUGH + 1))
        eventually(lambda: all(self.column("indexed", USER)), "an index on each node")
        self.c.ctl("index", "build", "--wait")
        assert self.column("indexed") == [ENOUGH] * 3 and self.column("waiting") == [0] * 3, self.ask("index", "status")

    def a_new_leader_has_its_index(self):
        leader = self.c.leader_of(USER)
        self.c.kill([leader])
        self.must_narrow()
        eventually(lambda: "down" in [row["state"] for row in self.ask("node", "list")], "the node to be known as down")
        r = self.c.run("ctl", "--", "index", "status", "--json", check=False)
        assert r.returncode == 1 and f"node {leader}: it does not answer" in r.stderr, r
        assert [row["indexed"] for row in json.loads(r.stdout)] == [None if n == leader else ENOUGH for n in (1, 2, 3)], r
        self.c.run("start-node", str(leader))
        self.c.wait_settled()

    def the_index_follows_a_move(self):
        self.c.ctl("account", "move", USER, "--to-shard", str(self.ask("user", "show", USER)["shard"] % SHARDS + 1))
        eventually(lambda: min(self.column("indexed", USER)) >= MOST, "an index in the new shard")
        self.must_narrow()

    def the_switch_follows_a_move(self):
        self.c.ctl("user", "index", USER, "off")
        self.c.ctl("account", "move", USER, "--to-shard", str(self.ask("user", "show", USER)["shard"] % SHARDS + 1))
        eventually(lambda: self.column("users_off") == [1] * 3, "the switch on each node")
        self.c.ctl("index", "build", "--wait")
        assert self.column("bytes") == [0] * 3, self.ask("index", "status")
        with self.client() as client:
            verify(client, ENOUGH)

    def run(self):
        self.c.tell(1, self.followers_index_by_themselves, self.a_new_leader_has_its_index, self.the_index_follows_a_move,
                    self.the_switch_follows_a_move)


if __name__ == "__main__":
    Story().run()
