#!/usr/bin/env python3
"""Shards that are added and split: by hand and by size, in `pillarbox all` and on several nodes."""
# Covers: storage/apply/** storage/driver storage/node/jobs/** deploy/admin/verbs/cluster

import base64
import collections
import itertools
import json
import os
import re
import signal
import subprocess
import time

import case
import members_e2e
import pillarbox
from polling import eventually


def make_message(subject, size=200):
    """Of about that size, also when it is compressed."""
    return f"Subject: {subject}\r\n\r\n".encode() + base64.encodebytes(os.urandom(size)).replace(b"\n", b"\r\n")


def homes(ctl):
    """{user: shard}"""
    return {user: int(shard) for user, shard in re.findall(r"^(\w+)@\S+\taccount=\d+\tshard=(\d+)", ctl("user", "list").stdout, re.M)}


def status(ctl):
    return json.loads(ctl("shard", "split", "--status", "--json").stdout)


def import_users(ctl, folder, users):
    """Their password is "pw"."""
    path = os.path.join(folder, "users.csv")
    with open(path, "w") as f:
        f.write("address,password\n" + "".join(f"{u}@{pillarbox.DOMAIN},{{SHA}}GpHWL3ymc5liWkNopqtdSjuqYHM=\n" for u in users))
    ctl("account", "import", path)


class Grown(case.ServerCase):
    settings = {"storage.shards": "1"}
    users = ()

    def add(self, *users):
        import_users(self.server.ctl, self.server.folder, users)
        self.server.passwords.update({self.address(u): "pw" for u in users})

    def inbox(self, user):
        with self.wire_imap(user, "INBOX") as c:
            return c.must("UID FETCH 1:* (UID BODY.PEEK[])")

    def refused(self, *words):
        r = self.server.ctl("shard", *words, check=False)
        self.assertEqual(r.returncode, 1, r.stdout + r.stderr)
        return r.stderr


class ByHand(Grown):
    def test_one_shard_becomes_five_and_all_mail_stays(self):
        ctl = self.server.ctl
        users = [f"u{i}" for i in range(8)]
        self.add(*users)
        for user in users:
            self.deliver(user, make_message(user))
        before = {user: self.inbox(user) for user in users}
        session = self.wire_imap("u1", "INBOX")
        ctl("queue", "stop")
        self.assertEqual(ctl("shard", "add", "3").stdout, "4 shards, 3 of them new\n")
        self.assertEqual(set(homes(ctl).values()), {1})
        ctl("shard", "spread")
        self.assertEqual(collections.Counter(homes(ctl).values()), {1: 2, 2: 2, 3: 2, 4: 2})
        ctl("shard", "split", "2")
        self.assertEqual(collections.Counter(homes(ctl).values()), {1: 2, 2: 1, 3: 2, 4: 2, 5: 1})
        self.assertEqual([s["shard"] for s in json.loads(ctl("queue", "status", "--json").stdout)["stopped_shards"]], [1, 2, 3, 4, 5])
        session.must("UID STORE 1 +FLAGS ($moved)")
        self.assertIn("fewer than two accounts", self.refused("split", "5"))
        self.assertIn("shards 1 to 5", self.refused("split", "6"))
        self.assertIn("at most 16384 shards", self.refused("add", "16380"))
        self.assertIn("cannot be reduced", self.refused("add", "--total", "4"))

        self.server.kill9()
        self.assertEqual(self.server.check()[0], 0, self.server.check()[1])
        self.server.restart()  # storage.shards still says 1
        self.assertEqual(status(ctl)["shards"], 5)
        self.assertEqual({user: self.inbox(user) for user in users}, before)
        self.add("late")
        self.assertEqual(homes(ctl)["late"], 2)


class BySize(Grown):
    def test_small_accounts_leave_a_huge_one_and_it_comes_to_rest(self):
        ctl = self.server.ctl
        self.add("a", "huge", "b")
        ctl("shard", "split", "--size", "100KiB", "--stop")
        self.deliver("huge", make_message("huge", 300000))
        self.deliver("a", make_message("small"))
        eventually(lambda: status(ctl)["large"], "the mark")
        self.assertEqual(status(ctl)["wanted"], 1)
        ctl("shard", "split", "--resume")
        eventually(lambda: '"split.one_account"' in self.server.logs() and not status(ctl)["splits"], "the split's end")
        self.assertEqual(homes(ctl), {"a": 2, "huge": 1, "b": 2})
        self.add("new")
        self.assertEqual(homes(ctl)["new"], 2, "the shard with fewer accounts is large")
        self.assertEqual(len(self.inbox("a")), 1)
        now = status(ctl)
        self.assertEqual((now["wanted"], [(s["shard"], s["accounts"]) for s in now["large"]]), (2, [(1, 1)]))
        self.assertIn("pillarbox_splits_total 1", self.server.get("/metrics")[1])


class ToRest(Grown):
    def test_a_shard_far_above_the_size_is_halved_until_none_is_and_no_further(self):
        ctl = self.server.ctl
        users = [f"u{i}" for i in range(16)]
        self.add(*users)
        for user in users:
            self.deliver(user, make_message(user, 60000))
        ctl("shard", "split", "--size", "400KiB")
        eventually(lambda: sorted(collections.Counter(homes(ctl).values()).values()) == [4] * 4, "four shards")
        time.sleep(8)
        self.assertEqual(status(ctl)["wanted"], 4)


class PerNode(Grown):
    settings = {"storage.shards": "4"}

    def test_a_node_splits_two_shards_at_a_time(self):
        users = [f"u{i}" for i in range(8)]
        self.add(*users)
        for user in users:
            self.deliver(user, make_message(user, 60000))
        self.server.ctl("shard", "split", "--size", "100KiB")
        eventually(lambda: self.server.logs().count('"split.done"') == 4, "four splits")
        steps = [1 if event == "begin" else -1 for event in re.findall(r'"split\.(begin|done)"', self.server.logs())]
        self.assertEqual(max(itertools.accumulate(steps)), 2)
        self.assertEqual(sorted(homes(self.server.ctl).values()), list(range(1, 9)))


class LeftBehind(Grown):
    FENCE_S = 15

    def multiply(self, user, size, doublings):
        self.deliver(user, make_message(user, size))
        with self.wire_imap(user, "INBOX") as c:
            for messages in (2 ** i for i in range(doublings)):
                for first in range(1, messages + 1, 8192):
                    c.must(f"COPY {first}:{min(first + 8191, messages)} INBOX")

    def outlast_fence(self, user):
        """Stops the server while the user's account is fenced, until the fence's time is over."""
        def is_fenced():
            moves = json.loads(self.server.ctl("account", "move", "--status", "--json").stdout)
            return any(m["user"] == self.address(user) and m["state"] == "fenced" for m in moves)
        given_up = self.server.logs().count('"move.given_up"')
        eventually(is_fenced, "the fence", pause_s=0.01)
        pid = self.server.processes[0].pid
        pillarbox.suspend(pid)
        time.sleep(self.FENCE_S + 0.5)
        os.kill(pid, signal.SIGCONT)
        eventually(lambda: self.server.logs().count('"move.given_up"') > given_up, "the move's end")

    def test_a_split_ends_without_an_account_whose_fence_takes_too_long(self):
        ctl = self.server.ctl
        self.add("many", "small", "largest")
        self.multiply("many", 10, 18)
        self.multiply("largest", 1000000, 10)
        many = int(re.search(r"^many@\S+\taccount=(\d+)", ctl("user", "list").stdout, re.M)[1])
        waiting = subprocess.Popen([pillarbox.binary(), "ctl", "--data", self.server.data, "shard", "split", "1"], stdout=subprocess.PIPE, text=True)
        self.addCleanup(waiting.kill)
        for _ in range(2):
            self.outlast_fence("many")
        eventually(lambda: not status(ctl)["splits"], "the split's end")
        self.assertEqual(homes(ctl), {"many": 1, "small": 2, "largest": 1})
        self.assertIn(f"account {many} stays in shard 1", waiting.communicate(timeout=60)[0])
        self.assertEqual(waiting.returncode, 0)
        self.assertIn('"split.left_behind"', self.server.logs())
        self.assertIn("pillarbox_splits_left_behind_total 1", self.server.get("/metrics")[1])

        self.server.kill9()
        self.server.restart()
        ctl("shard", "split", "--size", "2MiB")
        eventually(lambda: '"split.unmovable"' in self.server.logs() and status(ctl)["large"], "the look at the shard")
        self.assertEqual([(s["shard"], s["left_behind"]) for s in status(ctl)["large"]], [(1, [many])])
        self.assertIn("failed too often", self.refused("split", "1"))
        self.assertEqual(status(ctl)["wanted"], 2)


class Founders(members_e2e.Members):
    def whole(self, node, shards):
        return len(node.status().get("leaders", [])) == shards + 1 and node.ctl("shard", "status", check=False).returncode == 0

    def voters(self, node, shard):
        groups = json.loads(node.ctl("shard", "status", str(shard), "--json", check=False).stdout or "[]")
        return sorted(s["node"] for group in groups for s in group["servers"] if s["voter"])

    def stop(self, node):
        self.assertEqual(node.process.terminate(), 0)

    def test_a_founder_that_is_lost_is_replaced_once_it_is_removed(self):
        a = self.founder()
        eventually(lambda: a.ctl("cluster", "replicas", "1", check=False).returncode == 0, "the level")
        a.ctl("balance", "stop")
        b = self.joined(a)
        eventually(lambda: b.probe("readyz") == 200, "the node to be ready")
        pillarbox.suspend(b.process.pid)  # it still counts as up
        adding = subprocess.Popen([pillarbox.binary(), "ctl", "--data", a.data, "shard", "add", "4"], stdout=subprocess.PIPE, text=True)
        self.addCleanup(adding.kill)
        eventually(lambda: any(s["voters"] == [2] for s in status(a.ctl)["adding"]), "a shard for node 2", pause_s=0.05)
        self.assertEqual(a.probe("readyz"), 200)
        a.ctl("node", "remove", "2", "--force")
        self.assertEqual(adding.communicate(timeout=60)[0], "7 shards, 4 of them new\n")
        os.kill(b.process.pid, signal.SIGCONT)
        a.ctl("domain", "add", pillarbox.DOMAIN, "--no-dkim")
        import_users(a.ctl, self.folder, [f"u{i}" for i in range(7)])
        self.assertEqual(sorted(homes(a.ctl).values()), list(range(1, 8)))

    def test_nodes_without_the_directory_found_and_split_shards(self):
        a = self.founder()
        eventually(lambda: a.ctl("cluster", "directory", "1", check=False).returncode == 0, "the level")
        a.ctl("cluster", "replicas", "1")
        b, c = self.joined(a, "b"), self.joined(a, "c")
        eventually(lambda: all(n.probe("readyz") == 200 for n in (a, b, c)) and self.whole(a, 3), "complete groups")
        a.ctl("domain", "add", pillarbox.DOMAIN, "--no-dkim")
        import_users(a.ctl, self.folder, [f"u{i}" for i in range(120)])
        c.ctl("shard", "add", "--total", "40")
        c.ctl("shard", "spread")
        self.assertEqual(collections.Counter(homes(b.ctl).values()), {shard: 3 for shard in range(1, 41)})
        self.assertEqual(len({self.voters(a, shard)[0] for shard in range(4, 12)}), 3)

    def test_the_last_node_of_a_grown_cluster_recovers_and_grows_again(self):
        a = self.founder()
        b, c = self.joined(a, "b"), self.joined(a, "c")
        eventually(lambda: all(n.probe("readyz") == 200 for n in (a, b, c)) and self.whole(a, 3), "complete groups")
        self.stop(c)
        eventually(lambda: '"node.down"' in a.process.log(), "the line in the log")
        a.ctl("shard", "add", "2")
        eventually(lambda: self.voters(a, 5) == [1, 2, 3], "the node that is down is a voter too")
        c.start()
        a.ctl("domain", "add", pillarbox.DOMAIN, "--no-dkim")
        import_users(a.ctl, self.folder, [f"u{i}" for i in range(5)])
        eventually(lambda: self.whole(b, 5), "complete groups")
        for node in b, a, c:
            self.stop(node)
        b.ctl("cluster", "recover", "--lost", "1,3")
        self.assertEqual(b.identity()["shards"], "5")
        b.start()
        eventually(lambda: b.probe("readyz") == 200, "the node to be ready")
        self.assertEqual(b.ctl("shard", "add").stdout, "6 shards, 1 of them new\n")
        b.ctl("account", "move", f"u4@{pillarbox.DOMAIN}", "--to-shard", "6")
        self.assertEqual(sorted(homes(b.ctl).values()), [1, 2, 3, 4, 6])
        self.stop(b)
        b.ctl("check")


for name in [name for name in vars(members_e2e.Members) if name.startswith("test_")]:
    setattr(Founders, name, None)  # those run in their own suite

if __name__ == "__main__":
    case.main()
