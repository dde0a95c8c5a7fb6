#!/usr/bin/env python3
"""The check of one shard: online while mail flows, and offline."""
# Covers: storage/node/scrub storage/check replication/offline

import concurrent.futures
import os
import re
import struct
import subprocess
import unittest

import case
import mail
import pillarbox
from polling import eventually


class Case(case.ServerCase):
    users = ("alice", "bob")
    settings = {"storage.shards": "1", "storage.checkpoint_interval": "1 s"}  # The last checkpoint holds a snapshot too.

    def check(self, *argv: str) -> subprocess.CompletedProcess:
        return self.server.ctl("shard", "check", *argv, check=False)

    def offline(self, *argv: str) -> subprocess.CompletedProcess:
        return subprocess.run([self.server.program, "ctl", "--data", self.server.data, "check", *argv], capture_output=True, text=True,
                              timeout=pillarbox.CTL_S)

    def stop(self) -> None:
        for process in reversed(self.server.processes):
            self.assertEqual(process.terminate(), 0)

    def begin_slow_check(self, pool: concurrent.futures.Executor, rate: str) -> concurrent.futures.Future:
        begun = self.server.logs().count('"check.begun"')
        running = pool.submit(self.check, "1", "--rate", rate)
        eventually(lambda: self.server.logs().count('"check.begun"') > begun, "the check to begin")
        return running


class Sound(Case):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        c = cls().wire_imap("alice")
        for message in (mail.dense(0, 1_200_000), mail.made(1, 400_000), mail.made(2), mail.dense(3, 20_000)):
            c.append("INBOX", message)
        c.close()

    def test_mail_that_flows_during_a_check_causes_no_findings(self) -> None:
        quiet = self.check("1")
        self.assertEqual(quiet.returncode, 0, quiet)
        self.assertRegex(quiet.stdout, r"\n2 accounts, \d+ mailboxes, 4 messages, \d{7} bytes of bodies\n0 findings\n$")
        smtp, bob, alice = self.smtp(), self.imap("bob", "INBOX"), self.imap("alice", "INBOX")
        rounds = 0
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = self.begin_slow_check(pool, "400KiB")
            self.ok(alice.uid("STORE", "1:4", "+FLAGS", "(\\Deleted)"))
            while not running.done() and rounds < 5000:
                rounds += 1
                smtp.sendmail("sender@example.org", [self.address("alice"), self.address("bob")], mail.made(rounds, 9000, author="sender@example.org"))
                self.ok(bob.noop())
                self.ok(bob.uid("COPY", str(rounds), "Sent"))
                self.ok(bob.uid("STORE", str(rounds), "+FLAGS", "(\\Deleted)"))
                self.ok(bob.expunge())
                self.ok(alice.expunge())
        self.assertGreater(rounds, 1)
        self.assertEqual(running.result().returncode, 0, running.result())
        self.assertEqual(self.check("1").returncode, 0)
        self.assertEqual(self.check("0").returncode, 0)
        self.assertNotIn('"check.finding"', self.server.logs())

    def oldest_reader(self) -> int:
        """Returns the oldest transaction in LMDB's table of readers, whose slots of 64 bytes begin with that number and a process id."""
        pids = {pid for p in self.server.processes for pid in (p.pid, *pillarbox.descendants(p.pid))}
        with open(os.path.join(self.server.data, "volume.mdb-lock"), "rb") as f:
            table = f.read()
        slots = (struct.unpack_from("=Qi", table, at) for at in range(128, len(table) - 63, 64))
        return min(txn for txn, pid in slots if pid in pids)

    def test_a_check_holds_no_old_snapshot_excludes_another_and_can_be_stopped(self) -> None:
        c = self.imap("alice", "INBOX")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = self.begin_slow_check(pool, "64KiB")
            begun = self.oldest_reader()

            def has_advanced() -> bool:
                for change in "+FLAGS", "-FLAGS":
                    self.ok(c.uid("STORE", "1", change, "(\\Seen)"))
                return self.oldest_reader() > begun + 2

            eventually(has_advanced, "all readers to leave the check's first snapshot", pause_s=0.5)
            self.assertIn("is checking another shard", self.check("0").stderr)
            self.assertEqual(self.check("1", "--stop").returncode, 0)
        self.assertEqual(running.result().returncode, 1)
        self.assertIn("is incomplete: it was stopped", running.result().stderr)

    def test_an_unknown_node_is_named(self) -> None:
        self.assertIn("node 2 has no replica of shard 1", self.check("1", "2").stderr)

    def test_a_node_stops_during_a_check(self) -> None:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = self.begin_slow_check(pool, "64KiB")
            self.stop()
            self.server.restart()
        self.assertEqual(running.result().returncode, 1)


class Damaged(Case):
    def findings(self, r: subprocess.CompletedProcess) -> list[str]:
        self.assertEqual(r.returncode, 1, r)
        return sorted(line for line in r.stdout.splitlines() if re.match(r"shard \d+: .*: key ", line))

    def test_all_checks_name_the_same_damage(self) -> None:
        messages = [mail.dense(0, 4000), mail.dense(1, 1_200_000)]
        c = self.wire_imap("alice")
        for message in messages:
            c.append("Sent", message)
        c.must("CREATE Unmistakable")
        eventually(lambda: "checksums=yes" in self.server.ctl("scrub", "status").stdout, "checksums")
        self.stop()
        whole, one = self.offline(), self.offline("--shard", "1", "--progress")
        self.assertEqual((whole.returncode, whole.stderr, one.returncode), (0, "", 0), (whole, one))
        self.assertRegex(whole.stdout, r"^2 replicas, ")
        self.assertRegex(one.stdout, r"^1 replicas, .*\n2 accounts, \d+ mailboxes, 2 messages, 2 emails\n0 findings\n$")
        self.assertIn("checking the pages\nchecking the checksums of rows\nchecking shard 1\n", one.stderr)
        self.assertIn("no replica of shard 9", self.offline("--shard", "9").stderr)

        for message in messages:
            with open(os.path.join(self.server.data, "volume.mdb"), "rb") as f:
                store = f.read()
            pillarbox.flip_bit(self.server.data, next(n for at in (-500, -600) if (n := message[at:at + 32]) in store))
        found = self.findings(self.offline())
        self.assertEqual(sum("a body's checksum is wrong" in line for line in found), 2, found)
        self.assertEqual(self.findings(self.offline("--shard", "1")), found)
        self.assertEqual(self.offline("--shard", "0").returncode, 0)
        self.server.restart()
        self.assertEqual(self.findings(self.check("1")), found)

        self.stop()
        pillarbox.flip_bit(self.server.data, b"Unmistakable")
        self.assertIn("row: wrong checksum or place", self.offline("--shard", "1").stdout)
        self.server.restart()
        r = self.check("1")
        self.assertEqual(self.findings(r), [])
        self.assertIn("a row has a wrong checksum", r.stderr)


if __name__ == "__main__":
    unittest.main()
