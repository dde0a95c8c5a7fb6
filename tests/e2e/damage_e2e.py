#!/usr/bin/env python3
"""One server: its scrub, and a message whose body is damaged with no other replica to repair it from."""
# Covers: storage/node/scrub storage/check deploy/admin/verbs/expunge

import json
import os
import re
import time
import unittest

import case
import health
import mail
import pillarbox
from polling import eventually


class Case(case.ServerCase):
    users = ("alice",)

    def status(self, exit_status: int = 0) -> dict:
        r = self.server.ctl("scrub", "status", "--json", check=False)
        self.assertEqual(r.returncode, exit_status, r.stdout + r.stderr)
        return json.loads(r.stdout)

    def node(self) -> dict:
        return self.status()["nodes"][0]

    def metric(self, name: str) -> int:
        return int(re.search(rf"^{re.escape(name)} (\d+)", self.server.get("/metrics")[1], re.M).group(1))

    def restart(self, meanwhile=lambda: None) -> None:
        for process in reversed(self.server.processes):
            self.assertEqual(process.terminate(), 0)
        meanwhile()
        self.server.restart()


class Alone(Case):
    def test_a_damaged_body_is_named_and_the_rest_is_served(self) -> None:
        messages = [mail.dense(n, 4000) for n in range(3)]
        c = self.wire_imap("alice")
        for message in messages:
            c.append("Sent", message)
        eventually(lambda: self.node()["checksums"], "checksums")
        self.server.ctl("scrub", "start", "--wait")
        self.assertEqual(self.node()["found"], 0)

        self.restart(lambda: pillarbox.flip_bit(self.server.data, messages[1][-500:-468]))
        self.assertEqual(self.node()["found"], 0)
        r = self.server.ctl("scrub", "start", "--wait", check=False)
        self.assertEqual(r.returncode, 1, r.stdout + r.stderr)
        self.assertRegex(r.stdout, r"\ndamage\tnode=1\tshard=\d\tlost\tbody [\d.]+\talice@example.test, folder Sent, UID 2\n")

        c = self.imap("alice", "Sent")
        for uid in (1, 3):
            self.assertEqual(self.ok(c.uid("FETCH", str(uid), "(BODY.PEEK[])"))[0][1], messages[uid - 1])
        self.assertEqual(c.uid("FETCH", "2", "(BODY.PEEK[])")[0], "NO")
        self.assertEqual(self.lmtp().sendmail("sender@example.test", [self.address("alice")], mail.made(3)), {})

        eventually(lambda: self.metric("pillarbox_damage_unrepaired") == 1, "the metric")
        self.assertEqual(self.metric('pillarbox_replicas_unsound{health="damaged"}'), 1)
        health.finds(self.server, "PillarboxDamageUnrepaired", "in 1 place")
        health.finds(self.server, "PillarboxDamageFound")
        self.assertRegex(self.server.get("/readyz")[1], r"shard \d: this node's replica is damaged")
        for verb, words in (("cluster", "\ndamage   damaged\n"), ("shard", "\tdegraded\t1=voter(damaged)\n")):
            r = self.server.ctl(verb, "status", check=False)
            self.assertEqual((r.returncode, words in r.stdout), (1, True), r.stdout)

        self.restart()
        damage = eventually(lambda: [d for d in self.status(1)["damage"] if d["state"] == "lost"], "the damage after a restart")
        self.assertEqual([(d["user"], d["folder"], d["uid"]) for d in damage], [(self.address("alice"), "Sent", 2)])


class Expunge(Case):
    def test_a_damaged_folder_is_reported_and_the_other_folders_are_cleaned(self) -> None:
        alice, c = self.address("alice"), self.wire_imap("alice")
        damaged = mail.dense(0, 4000)
        c.append("INBOX", damaged)
        c.append("Trash", b"Message-ID: <a1@evil.example>\r\n\r\nPay now.\r\n")
        eventually(lambda: self.node()["checksums"], "checksums")
        self.restart(lambda: pillarbox.flip_bit(self.server.data, damaged[-500:-468]))
        r = self.server.ctl("mail", "expunge", "--all", "--message-id", "a1@evil.example", "--since", "2d", "--write", "--json", check=False)
        result = json.loads(r.stdout)
        self.assertEqual((r.returncode, result["total_messages"], [row["name"] for row in result["unreached"]]), (1, 1, [alice]), result)


class Passes(Case):
    settings = {"storage.scrub_rate": "64 KiB"}

    def test_a_pass_moves_outlasts_a_restart_is_stopped_and_comes_when_due(self) -> None:
        self.wire_imap("alice").append("INBOX", mail.dense(0, 2_000_000))
        self.assertEqual((self.node()["state"], self.node()["last"]), ("idle", None))
        self.server.ctl("scrub", "start")
        first = eventually(lambda: self.node()["read_bytes"], "progress", pause_s=0.05)
        eventually(lambda: first < self.node()["read_bytes"] < 1_000_000, "more progress", pause_s=0.05)
        before = eventually(lambda: (n := self.node()["read_bytes"]) > 150_000 and n, "progress in the body", pause_s=0.05)
        self.restart()
        self.assertEqual(self.node()["state"], "running")
        self.assertGreaterEqual(self.node()["read_bytes"], before)
        self.server.ctl("scrub", "stop")
        self.assertEqual((self.node()["state"], self.node()["last"]), ("idle", None))

        self.server.settings.update({"storage.scrub_interval": "1 s", "storage.scrub_rate": "1 GiB"})
        self.restart()
        eventually(lambda: self.node()["last"], "a pass by itself")
        self.server.settings["storage.scrub_interval"] = "7 d"
        self.restart()
        done = eventually(lambda: (node := self.node())["state"] == "idle" and node, "the last pass")
        self.assertGreater(done["read_bytes"], 2_000_000 * 0.95)

        def spoil() -> None:
            with open(os.path.join(self.server.data, "node.scrub"), "r+") as f:
                f.truncate(40)

        self.restart(spoil)
        eventually(lambda: '"scrub.file"' in self.server.logs() and self.node()["last"], "a pass in place of the lost file")

        day_ago_ms = int(time.time() - 86400) * 1000

        def note_skipped_replica() -> None:
            with open(os.path.join(self.server.data, "node.scrub"), "w") as f:
                f.write(f"pillarbox-scrub 1\nsince {day_ago_ms} {day_ago_ms}\nlast 0 0 0 0\npass {day_ago_ms} 1 0 1 1\n")

        self.server.settings["storage.scrub_rate"] = "64 KiB"
        self.restart(note_skipped_replica)
        self.server.settings["storage.scrub_rate"] = "1 GiB"
        self.restart()
        eventually(lambda: self.node()["last"], "the end of a pass that has skipped a replica")
        self.restart()
        eventually(lambda: self.metric("pillarbox_scrub_age_seconds") >= 86400, "the age of the last complete pass")
        self.server.ctl("scrub", "start", "--wait")
        eventually(lambda: self.metric("pillarbox_scrub_age_seconds") < 3600, "the age of this one")

        self.server.settings.update({"storage.scrub_interval": "1 h", "storage.scrub_rate": "64 KiB"})
        self.restart(note_skipped_replica)
        health.finds(self.server, "PillarboxScrubOverdue", "24 hours")


class Rates(Case):
    def test_the_rate_follows_the_interval_and_a_ceiling_that_is_too_low_is_reported(self) -> None:
        eventually(lambda: self.metric("pillarbox_scrub_rate_bytes") == 8 << 20, "the lowest default rate")
        self.wire_imap("alice").append("INBOX", mail.dense(0, 2_000_000))
        self.server.settings["storage.scrub_interval"] = "100 ms"
        self.restart()
        eventually(lambda: self.metric("pillarbox_scrub_rate_bytes") > 30_000_000, "a rate that meets the interval")
        self.assertEqual(self.server.ctl("scrub", "status").stderr, "")
        self.assertNotIn('"scrub.too_slow"', self.server.logs())

        self.server.settings.update({"storage.scrub_interval": "10 s", "storage.scrub_rate": "64 KiB"})
        self.restart()
        self.server.await_log('"scrub.too_slow"')
        self.assertEqual(self.metric("pillarbox_scrub_rate_bytes"), 64 << 10)
        self.assertRegex(self.server.ctl("scrub", "status").stderr, r"node 1 cannot finish its scrub .* set storage.scrub_rate to \d+ MiB,")


class Killed(Case):
    settings = {"storage.scrub_rate": "64 KiB"}

    def test_a_pass_continues_within_a_replica_after_kill_9(self) -> None:
        self.wire_imap("alice").append("INBOX", mail.dense(0, 9_000_000))
        self.server.ctl("scrub", "start")
        eventually(lambda: self.node()["read_bytes"] > 900_000, "fourteen seconds of reading", pause_s=0.5)
        self.server.kill9()
        self.server.restart()
        self.assertGreater(self.node()["read_bytes"], 500_000)
        self.server.settings["storage.scrub_rate"] = "1 GiB"
        self.restart()
        done = eventually(lambda: (node := self.node())["state"] == "idle" and node, "the end of the pass")
        self.assertEqual(done["found"], 0)
        self.server.ctl("scrub", "start", "--wait")
        self.assertAlmostEqual(done["read_bytes"], self.node()["read_bytes"], delta=50_000)


if __name__ == "__main__":
    unittest.main()
