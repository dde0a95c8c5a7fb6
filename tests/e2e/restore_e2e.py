#!/usr/bin/env python3
"""`ctl restore` into a running node, of older programs' backups, and of one account where there is little room.

restore_e2e.py --write LEVEL PROGRAM makes a file of tests/data/backups again, and --write-chain LEVEL PROGRAM an encrypted one."""
# Covers: storage/backup/** deploy/admin/backup/** deploy/admin/ctl deploy/admin/ctl/cmd

import concurrent.futures
import os
import re
import shutil
import smtplib
import subprocess
import sys
import tarfile
import tempfile
import time
import unittest

import case
import mail
import pillarbox
from small_disk import mount_tmpfs
from wire import Imap

MIB = 1 << 20
BACKUPS = os.path.join(pillarbox.ROOT, "tests", "data", "backups")
OLD_MAIL = [mail.made(1), mail.made(2, 300_000), mail.made(3, 9000), mail.made(4)]  # the last two are in the increment


def session(server, user):
    c = Imap(server.ports["imap"])
    c.login(f"{user}@{pillarbox.DOMAIN}", "pw-" + user)
    return c


def texts(server, user, box="INBOX"):
    with session(server, user) as c:
        c.must(f"EXAMINE {box}")
        rows = [row for row in c.must("UID FETCH 1:* BODY.PEEK[]") if b"FETCH" in row[:20]]
    return [row[row.index(b"\r\n") + 2:row.rindex(b"\r\n") + 2] for row in rows]


def append(server, user, messages):
    with session(server, user) as c:
        for octets in messages:
            c.append("INBOX", octets)


def write(level, program):
    server = pillarbox.Server({"cluster.level_max": level, "storage.shards": 2}, program=program).start()
    backup = os.path.join(server.folder, "backup")
    server.add_domain()
    server.add_user("alice")
    append(server, "alice", OLD_MAIL[:2])
    server.ctl("backup", backup)
    append(server, "alice", OLD_MAIL[2:])
    assert server.ctl("backup", backup, "--incremental").stdout.startswith("0 bases")
    with tarfile.open(os.path.join(BACKUPS, f"{level}.tar.xz"), "w:xz") as tar:
        tar.add(backup, "backup")
    server.stop()


def write_chain(level, program):
    """The chain has enough increments for a merge. The archive also has the key, and a time before the last message."""
    server = pillarbox.Server({"cluster.level_max": level, "storage.shards": 2}, program=program).start()
    backup, key, until = (os.path.join(server.folder, name) for name in ("backup", "key", "until"))
    with open(key, "w") as f:
        f.write("5a" * 32 + "\n")
    server.add_domain()
    server.add_user("alice")
    for run in range(18):
        if run == 8:
            with open(until, "w") as f:
                f.write(f"@{time.time():.3f}")
        if run % 3 == 0:
            append(server, "alice", OLD_MAIL[run // 3:run // 3 + 1])
        server.ctl("--set", f"backup.key_file={key}", "backup", "rotate", backup)
    with tarfile.open(os.path.join(BACKUPS, f"{level}-chain.tar.xz"), "w:xz") as tar:
        for path in (backup, key, until):
            tar.add(path, os.path.basename(path))
    server.stop()


class Older(unittest.TestCase):
    def unpack(self, level):
        folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, folder)
        subprocess.run(["tar", "-xf", os.path.join(BACKUPS, f"{level}.tar.xz"), "--no-same-owner", "-C", folder], check=True)
        return os.path.join(folder, "backup")

    def both_ways(self, level):
        backup = self.unpack(level)
        running, offline = pillarbox.Server(split=False).start(), pillarbox.Server(split=False)
        self.addCleanup(running.stop)
        self.addCleanup(offline.stop)
        self.assertIn("restored and serves, 4 shards", running.ctl("restore", "--from", backup).stdout)
        self.assertIn("node 1, 2 shards", offline.ctl("--set", "storage.map_size=1 GiB", "restore", "--from", backup).stdout)
        for server in (running, offline.start()):
            self.assertEqual(texts(server, "alice"), OLD_MAIL)
        running.ctl("restore", "--from", backup, "--account", "alice@example.test", "--tmp", running.folder)
        self.assertEqual(texts(running, "alice", "Restored/INBOX"), OLD_MAIL)
        running.add_user("bob")
        self.assertEqual(texts(running, "bob"), [])

    def test_level_3(self):
        self.both_ways(3)

    def test_level_8(self):
        self.both_ways(8)

    def test_level_9(self):
        self.both_ways(9)

    def test_level_10(self):
        self.both_ways(10)

    def test_level_11(self):
        self.both_ways(11)

    def test_an_encrypted_chain_of_level_10(self):
        self.chain_at_its_end_and_at_a_time(10)

    def test_an_encrypted_chain_of_level_11(self):
        self.chain_at_its_end_and_at_a_time(11)

    def chain_at_its_end_and_at_a_time(self, level):
        backup = self.unpack(f"{level}-chain")
        folder = os.path.dirname(backup)
        with open(os.path.join(folder, "until")) as f:
            until = f.read()
        for options, expected in (([], OLD_MAIL), (["--until", until], OLD_MAIL[:3])):
            server = pillarbox.Server(split=False).start()
            self.addCleanup(server.stop)
            server.ctl("--set", f"backup.key_file={folder}/key", "restore", "--from", backup, *options)
            self.assertEqual(texts(server, "alice"), expected)


class Room(case.ServerCase):
    """Alice has little mail, in a shard that has much."""
    users = ("alice", "bob")
    settings = {"storage.shards": 1}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.backup = os.path.join(cls.server.folder, "backup")
        append(cls.server, "bob", (mail.dense(n, MIB) for n in range(8)))
        append(cls.server, "alice", OLD_MAIL[:2])
        cls.server.ctl("backup", cls.backup)
        cls.earlier = f"@{time.time():.3f}"
        append(cls.server, "bob", (mail.dense(n, MIB) for n in range(8, 16)))
        with smtplib.SMTP("127.0.0.1", cls.server.ports["smtp"], local_hostname="client.example.test") as c:
            c.sendmail("", [cls.address(user) for user in cls.users], mail.made(5))
        cls.server.ctl("backup", cls.backup, "--incremental")

    def small_disk(self, size):
        folder = tempfile.mkdtemp(dir=self.server.folder)
        if refused := mount_tmpfs(folder, size):
            self.skipTest(f"no mount namespace here: {refused}")
        self.addCleanup(subprocess.run, ["umount", "-l", folder])
        return folder

    def small_node(self):
        server = pillarbox.Server({"data_dir": self.small_disk(100 * MIB), "storage.reserve": "92 MiB"}, split=False).start()
        self.addCleanup(server.stop)
        return server

    def test_an_account_needs_room_for_itself_only(self):
        words = ("restore", "--from", self.backup, "--tmp", self.small_disk(3 * MIB), "--account")
        self.server.ctl(*words, self.address("alice"))
        self.assertEqual(texts(self.server, "alice", "Restored/INBOX"), texts(self.server, "alice"))
        self.assertEqual(self.server.ctl(*words, self.address("bob"), check=False).returncode, 1)

    def test_a_cluster_that_is_too_small_is_left_alone(self):
        server = self.small_node()
        r = server.ctl("restore", "--from", self.backup, check=False)
        self.assertIn("too small", r.stderr)
        needed, room = map(int, re.search(r"too small: the backup needs (\d+) bytes .* room for (\d+)\.", r.stderr).groups())
        self.assertTrue(room <= 8 * MIB and 12 * MIB < needed < 20 * MIB, r.stderr)
        server.add_domain()

    def test_afresh_and_twice_at_once(self):
        server = self.small_node()
        r = server.ctl("restore", "--from", self.backup, "--force", check=False)
        self.assertIn("is full after", r.stderr)
        self.assertIn("--afresh", server.ctl("restore", "--from", self.backup, "--until", self.earlier, check=False).stderr)
        server.kill9()
        server.settings["storage.reserve"] = "1 MiB"
        server.restart()
        self.assertIn("restore  not complete", server.ctl("cluster", "status", check=False).stdout)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda _: server.ctl("restore", "--from", self.backup, "--until", self.earlier, "--afresh"), range(2)))
        self.assertEqual(texts(server, "bob"), texts(self.server, "bob")[:8])
        self.assertEqual(texts(server, "alice"), OLD_MAIL[:2])


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(*sys.argv[2:])
    elif sys.argv[1:2] == ["--write-chain"]:
        write_chain(*sys.argv[2:])
    else:
        case.main()
