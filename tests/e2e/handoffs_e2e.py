#!/usr/bin/env python3
"""Mail between shards is delivered once and finds its account, however late it is. The server's clock is moved."""
# Covers: storage/apply/** storage/driver storage/node/jobs/** storage/method/read

import contextlib
import imaplib
import itertools
import json
import smtplib
import time
import unittest

import case
import health
import mail
import older
import pillarbox
from old_data_e2e import wait_level
from polling import eventually
from wall_clock import WallClock

HOUR_S = 3600
SHARDS = {"ann": 1, "bob": 2, "cid": 3}
LEVEL_BEFORE = 9
ROUNDS_S = 2.5  # two rounds of housekeeping
SMALL = mail.made(1)
STAGED = mail.dense(2, 400000)


def address(user):
    return f"{user}@{pillarbox.DOMAIN}"


class Late(unittest.TestCase):
    def start(self, program=None, level=None):
        self.server = pillarbox.Server({"smtp.verify": "false", "cluster.level_max": level or 0}, split=False, program=program)
        self.clock = WallClock(self.server.folder)
        self.server.environment = dict(self.clock.environment)
        self.server.start()
        self.addCleanup(self.server.stop)
        wait_level(self.server, level or older.CURRENT_LEVEL)
        self.server.add_domain()
        for user in SHARDS:
            self.server.add_user(user)
        self.assertEqual([u["shard"] for u in json.loads(self.server.ctl("user", "list", "--json").stdout)], list(SHARDS.values()))

    def restart(self, ahead_s, **environment):
        self.server.kill9()
        self.clock.move(ahead_s)
        self.server.environment = dict(self.clock.environment, **environment)
        self.server.restart()

    def count(self, user):
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as imap:
            imap.login(address(user), self.server.passwords[address(user)])
            return int(imap.select("INBOX")[1][0])

    def events(self, name):
        return [json.loads(line) for line in self.server.logs().splitlines() if f'"{name}"' in line]

    def counter(self, name):
        """It is missing while it is 0."""
        return sum(int(line.split()[1]) for line in self.server.get("/metrics")[1].splitlines() if line.startswith(f"pillarbox_{name} "))

    def wait_handoffs(self, n):
        eventually(lambda: self.counter('handoffs_total{result="delivered"}') >= n, "the handoffs")
        eventually(lambda: json.loads(self.server.ctl("queue", "status", "--json").stdout).get("handoff") == 0, "their ends, which follow the count")

    def crash_between_delivery_and_end(self, octets):
        self.restart(0, PILLARBOX_FAULT="handoff.after:1")
        with contextlib.suppress(OSError), smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], "client.example.test") as smtp:
            smtp.sendmail("sender@far.test", [address(user) for user in SHARDS], octets)
        eventually(lambda: not self.server.processes[0].alive(), "the crash")

    def schedule(self, days, *recipients):
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], "client.example.test") as smtp:
            smtp.login(address("ann"), self.server.passwords[address("ann")])
            smtp.sendmail(address("ann"), [address(r) for r in recipients], mail.made(3, author=address("ann")), [f"HOLDFOR={days * 24 * HOUR_S}"])

    def move(self, user, shard):
        self.server.ctl("account", "move", address(user), "--to-shard", str(shard))

    def purge(self, ahead_s):
        """Lets housekeeping run at that time, until it has nothing left to do."""
        self.restart(ahead_s)
        first_seen = {}
        eventually(lambda: first_seen.setdefault(self.counter("store_entries"), time.monotonic()) < time.monotonic() - ROUNDS_S, "housekeeping")


class Outage(Late):
    def test_an_outage_doubles_nothing(self):
        self.start()
        for n, (octets, ahead_s) in enumerate(((SMALL, 21 * 60), (STAGED, 40 * 24 * HOUR_S)), 1):
            self.crash_between_delivery_and_end(octets)
            self.restart(ahead_s)
            self.wait_handoffs(2)
            self.assertEqual([self.count(user) for user in SHARDS], [n] * 3)
        self.assertEqual(self.events("handoff.unverified"), [])
        hours = itertools.count(1)

        def released():
            self.clock.move(ahead_s + next(hours) * HOUR_S)
            return self.counter("handoff_receipts_released_total") >= 2
        eventually(released, "the release of the receipts")

    def test_the_dedupe_records_of_the_level_before_still_count(self):
        self.start(level=LEVEL_BEFORE)
        self.crash_between_delivery_and_end(SMALL)
        self.server.settings["cluster.level_max"] = 0
        self.restart(21 * 60)
        self.wait_handoffs(2)
        self.assertEqual([self.count(user) for user in SHARDS], [1] * 3)


class Moved(Late):
    def test_scheduled_mail_follows_two_moves(self):
        self.start()
        self.schedule(20, "bob", "cid")
        self.move("bob", 4)
        self.move("bob", 1)
        self.purge(60)
        self.purge(26 * HOUR_S)
        self.restart(21 * 24 * HOUR_S)
        eventually(lambda: self.count("bob") == 1 and self.count("cid") == 1, "the scheduled mail")
        self.assertEqual(self.events("handoff.refused") + self.events("handoff.located"), [])


class Upgrade(Late):
    """What the older program has left waiting."""

    def setUp(self):
        program, why = older.build(LEVEL_BEFORE)
        if program is None:
            self.skipTest(why)
        self.start(program, LEVEL_BEFORE)

    def test_the_directory_is_asked_for_an_account_whose_forwarding_row_is_gone(self):
        self.server.ctl("alias", "add", address("sales"), address("bob"))
        self.schedule(3, "sales", "cid")
        self.move("bob", 4)
        self.server.ctl("user", "remove", address("cid"))
        self.purge(60)
        self.purge(26 * HOUR_S)
        self.server.program = pillarbox.binary()
        self.restart(73 * HOUR_S)
        eventually(lambda: self.events("handoff.refused") and self.events("courier.retry"), "one to fail, and one to wait for the level")
        health.finds(self.server, "PillarboxMailGivenUp")
        health.finds(self.server, "PillarboxHandoffsStuck")
        self.assertEqual(self.count("bob"), 0)
        self.server.settings["cluster.level_max"] = 0
        self.restart(74 * HOUR_S)
        eventually(lambda: self.count("bob") == 1, "the scheduled mail")
        self.server.await_log("handoff.located")
        health.lacks(self.server, "handoffs_stuck")
        self.assertEqual([e["recipient"] for e in self.events("handoff.refused")], [address("cid")])

    def test_a_handoff_without_evidence_is_delivered_and_logged(self):
        self.restart(0, PILLARBOX_FAULT="handoff.before:1")
        with contextlib.suppress(OSError), smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], "client.example.test") as smtp:
            smtp.sendmail("sender@far.test", [address("ann"), address("bob")], SMALL)
        eventually(lambda: not self.server.processes[0].alive(), "the crash")
        self.server.program = pillarbox.binary()
        self.server.settings["cluster.level_max"] = 0
        self.restart(21 * 60)
        self.server.await_log("handoff.unverified")
        self.assertEqual([self.count("ann"), self.count("bob"), len(self.events("handoff.unverified"))], [1, 1, 1])


if __name__ == "__main__":
    case.main()
