#!/usr/bin/env python3
"""Backups of three nodes whose logs have 16 entries: backup_log_pin.py.

Each message goes to two users, who have moved to each other's shard. ctl is stopped between the full backups of the two shards. Meanwhile mail
comes, and all nodes are killed and started again; then ctl goes on under load. The log pin makes every log last. If the nodes lose it, the run
saves the shards again. Either way a restore has each message once for both users."""
# Covers: storage/backup/** deploy/admin/backup/** replication/log

import collections
import concurrent.futures
import contextlib
import glob
import json
import os
import re
import signal
import smtplib
import subprocess

import mail
import pillarbox
from backup_restore import Restored
from nodes_rig import Cluster
from polling import eventually
from wire import Imap

USERS = [f"{name}@{pillarbox.DOMAIN}" for name in ("left", "right")]
NODES = (1, 2, 3)
RATE = "100KiB"         # one shard at a time,
BALLAST_BYTES = 120_000  # and each for more than a second


def markers(ports, user):
    with Imap(ports["imap"]) as c:
        c.login(user, "password")
        c.must("EXAMINE INBOX")
        rows = b"".join(c.must("FETCH 1:* (BODY.PEEK[HEADER.FIELDS (X-Marker)])"))
    return collections.Counter(map(int, re.findall(rb"X-Marker: m-(\d+)", rows)))


class Test:
    def __init__(self):
        release = os.environ.get("PB_RELEASE_BIN", "")
        self.program = release if release and os.path.exists(release) else pillarbox.binary()
        self.cluster = Cluster(self.program, len(NODES), ["storage.log_entries=16"], frontends=1)
        self.cluster.first += ["--shards", "2"]
        self.sent = 0

    def prepare(self):
        self.cluster.run(*self.cluster.first)
        self.ports = self.cluster.frontends()[0].ports
        for shard, user in enumerate(USERS, 1):
            self.cluster.ctl("user", "add", user, stdin="password\n")
            if json.loads(self.cluster.ctl("user", "show", user, "--json"))["shard"] == shard:
                self.cluster.ctl("account", "move", user, "--to-shard", str(3 - shard))
            self.cluster.ctl("account", "move", user, "--to-shard", str(shard))
            with Imap(self.ports["imap"]) as c:
                c.login(user, "password")
                c.append("Sent", mail.dense(shard, BALLAST_BYTES))

    def send(self, n):
        with smtplib.SMTP("127.0.0.1", self.ports["smtp"], timeout=120) as c:
            for _ in range(n):
                assert not c.sendmail("sender@remote.test", USERS[::1 if self.sent % 2 else -1], mail.made(self.sent, author="sender@remote.test"))
                self.sent += 1

    def pin_files(self):
        return glob.glob(os.path.join(self.cluster.dir, "node-*", "data", "node.hold"))

    def restart(self):
        self.cluster.kill(NODES)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda n: self.cluster.run("start-node", str(n)), NODES))

    def take(self, name, before_restart):
        """Returns the number of full backups."""
        folder = os.path.join(self.cluster.folder, name)
        argv = [self.program, "ctl", "--data", self.cluster.data(1), "backup", folder, "--rate", RATE]
        with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as ctl, contextlib.ExitStack() as stack:
            stack.callback(ctl.kill)
            eventually(lambda: len(glob.glob(os.path.join(folder, "0000[12]-*.base"))) == 2, "the second base", pause_s=0.02)
            ctl.send_signal(signal.SIGSTOP)
            assert not glob.glob(os.path.join(folder, "*.log")), "ctl was stopped too late"
            self.send(20)
            before_restart()
            self.restart()
            self.send(20)
            acknowledged = self.sent
            ctl.send_signal(signal.SIGCONT)
            self.send(20)
            out = ctl.communicate(timeout=120)[0]
        print(out, end="", flush=True)
        assert ctl.returncode == 0 and "too short" not in out, out
        self.must_restore(folder, acknowledged)
        return int(re.search(r"(\d+) bases", out).group(1))

    def must_restore(self, folder, acknowledged):
        data = folder + "-restored"
        subprocess.run([self.program, "ctl", "--data", data, "restore", "--from", folder], check=True, timeout=120, stdout=subprocess.DEVNULL)
        with Restored(self.program, data) as server:
            eventually(lambda: markers(server.ports, USERS[0]) == markers(server.ports, USERS[1]), "the handoffs")
            found = markers(server.ports, USERS[0])
        assert set(found.values()) == {1} and set(found) >= set(range(acknowledged)), found

    def the_pin_outlasts_restarts(self):
        assert self.take("held", lambda: None) == 3, "a shard was saved again"
        assert not self.pin_files()

    def a_lost_pin_costs_new_full_backups(self):
        def lose():
            assert len(self.pin_files()) == len(NODES)
            for path in self.pin_files():
                os.remove(path)

        assert self.take("lost", lose) > 3, "the logs were not trimmed"


if __name__ == "__main__":
    test = Test()
    test.cluster.run_stories(test.prepare, test.the_pin_outlasts_restarts, test.a_lost_pin_costs_new_full_backups)
