#!/usr/bin/env python3
"""One wrong bit in a body, and one in a folder's key, on the leader of three nodes: nodes_damage.py.

No client's command fails, and the node heals. The scrub finds what nobody reads on a follower. An operator has replicas copied anew.
A node on an older copy of its data directory helps nobody to the lead who lacks mail."""
# Covers: storage/node/scrub replication/copy

import concurrent.futures
import json
import os
import shutil
import signal
import struct
import time

import mail
import pillarbox
from nodes_rig import Cluster
from polling import eventually
from wire import Imap

USER = f"anna@{pillarbox.DOMAIN}"
FOLDER = "Invoices2026"
FOLDER_KEY = b"\x01T\0\0\0\0" + FOLDER.encode()  # the end of its key in the account's tree
MESSAGES = [mail.dense(n, 4000) for n in range(2)]


def stamps(data):
    """Of node.stamps, by node."""
    with open(os.path.join(data, "node.stamps"), "rb") as f:
        numbers = f.read().split(b"\n", 1)[1][:-4]
    return {"own": struct.unpack_from("<Q", numbers)[0], **dict(struct.iter_unpack("<QQ", numbers[8:]))}


class Test:
    def __init__(self):
        release = os.environ.get("PB_RELEASE_BIN", "")
        self.cluster = Cluster(release if release and os.path.exists(release) else pillarbox.binary(), 3, frontends=1)
        self.cluster.first += ["--shards", "1"]

    def imap(self):
        c = Imap(self.ports["imap"])
        c.login(USER, "password")
        return c

    def nodes(self):
        """Of `scrub status`, by id; None while something is not repaired."""
        r = self.cluster.run("ctl", "--", "scrub", "status", "--json", check=False)
        return {n["node"]: n for n in json.loads(r.stdout)["nodes"]} if r.returncode == 0 else None

    def healed(self, node, count):
        return (nodes := self.nodes()) and nodes[node]["repaired"] + nodes[node]["rebuilt"] >= count

    def scrub(self):
        """False while a node is taken for down. That verdict may come even after its restart, and lasts for a second."""
        r = self.cluster.run("ctl", "--", "scrub", "start", "--wait", check=False)
        assert r.returncode == 0 or "it does not answer" in r.stderr, r
        return r.returncode == 0

    def stop(self, node):
        pid = self.cluster.pid(f"node-{node}")
        os.kill(pid, signal.SIGTERM)
        eventually(lambda: not os.path.exists(f"/proc/{pid}"), "the node's end")

    def has_logged(self, node, event):
        with open(os.path.join(self.cluster.dir, f"node-{node}", "log"), errors="replace") as f:
            return f'"event":"{event}"' in f.read()

    def damage(self, node, *needles):
        self.stop(node)  # after a crash the write-ahead log would put the bit right
        for needle in needles:
            pillarbox.flip_bit(self.cluster.data(node), needle)
        self.cluster.run("start-node", str(node))

    def must_have_all(self):
        with self.imap() as c:
            assert [line for line in c.must('LIST "" Inv*') if line.startswith(b"* LIST")][0].rstrip(b'"\r\n').endswith(FOLDER.encode())
            c.must(f"EXAMINE {FOLDER}")
            for uid, message in enumerate(MESSAGES, 1):
                assert message in b"".join(c.must(f"UID FETCH {uid} (BODY.PEEK[])"))

    def start(self):
        self.cluster.run(*self.cluster.first)

    def prepare(self):
        self.start()
        self.ports = self.cluster.frontends()[0].ports
        self.cluster.ctl("user", "add", USER, stdin="password\n")
        with self.imap() as c:
            c.must(f"CREATE {FOLDER}")
            for message in MESSAGES:
                c.append(FOLDER, message)
        eventually(lambda: (nodes := self.nodes()) and all(n["checksums"] for n in nodes.values()), "checksums")

    def the_leader_meets_damage(self):
        self.damage(1, MESSAGES[0][-500:-468], FOLDER_KEY)
        self.cluster.ctl("shard", "transfer", "1", "1")
        self.must_have_all()
        eventually(lambda: self.healed(1, 1), "the repair")

    def the_scrub_finds_damage_on_a_follower(self):
        self.damage(2, MESSAGES[1][-500:-468])
        eventually(self.scrub, "a scrub of all nodes")
        assert self.healed(2, 1), self.nodes()
        assert self.nodes()[3]["found"] == 0

    def an_operator_chooses_a_replica(self):
        refused = self.cluster.run("ctl", "--", "shard", "repair", "1", "--from", "4", check=False)
        assert refused.returncode == 1 and "no working replica" in refused.stderr, refused
        before = self.nodes()
        with self.imap() as c:
            c.append("Sent", mail.dense(2, 4_000_000))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            checking = pool.submit(self.cluster.run, "ctl", "--", "shard", "check", "1", "3", "--rate", "64KiB", check=False)
            eventually(lambda: self.has_logged(3, "check.begun"), "the check of node 3's replica")
            self.cluster.ctl("shard", "repair", "1", "--from", "2")
        assert "the replica was moved or copied again" in checking.result().stderr, checking.result()
        assert not self.has_logged(3, "check.finding")
        eventually(lambda: (nodes := self.nodes()) and all(nodes[n]["rebuilt"] > before[n]["rebuilt"] for n in (1, 3)), "the copies")
        for node in "123":
            self.cluster.ctl("shard", "check", "1", node)
        self.must_have_all()

    def a_node_starts_on_an_older_copy(self):
        data, copy = self.cluster.data(3), os.path.join(self.cluster.dir, "copy")
        self.stop(3)
        shutil.copytree(data, copy, ignore=shutil.ignore_patterns("*.sock"))
        self.cluster.run("start-node", "3")
        eventually(lambda: stamps(self.cluster.data(2))[3] > stamps(copy)["own"], "node 3's new stamp at node 2")
        self.stop(2)
        with self.imap() as c:
            c.append("INBOX", MESSAGES[0])
        self.stop(1)
        self.stop(3)
        shutil.rmtree(data)
        os.rename(copy, data)
        self.cluster.run("start-node", "2")
        self.cluster.run("start-node", "3")
        eventually(lambda: self.has_logged(3, "node.rolled_back"), "the rollback's discovery")
        time.sleep(5)  # the two would have elected a leader
        self.cluster.run("start-node", "1")
        eventually(lambda: self.has_logged(3, "node.caught_up"), "the node's return")
        assert not self.has_logged(1, "node.rolled_back") and not self.has_logged(2, "node.rolled_back")
        with self.imap() as c:
            c.must("EXAMINE INBOX")
            assert MESSAGES[0] in b"".join(c.must("UID FETCH 1 (BODY.PEEK[])"))

    def stories(self):
        return [self.prepare, self.the_leader_meets_damage, self.the_scrub_finds_damage_on_a_follower,
                self.an_operator_chooses_a_replica, self.a_node_starts_on_an_older_copy]

    def the_stores_are_sound(self):
        self.cluster.run("stop")
        self.cluster.check()

    def run(self):
        self.cluster.run_stories(*self.stories(), self.the_stores_are_sound)


if __name__ == "__main__":
    Test().run()
