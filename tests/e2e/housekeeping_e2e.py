#!/usr/bin/env python3
"""Housekeeping never delays an answer, also when the records of all accounts expire in the same second."""
# Covers: storage/apply/** storage/driver storage/node/jobs/**

import base64
import concurrent.futures
import hashlib
import smtplib
import time
import unittest

import case
import pillarbox
from compression_e2e import metric
from old_data_e2e import wait_level
from polling import eventually
from wall_clock import WallClock

ACCOUNTS = 400
SHARDS = 4
MESSAGE = b"Subject: probe\r\n\r\nHello.\r\n"


def user(n):
    return f"u{n}@{pillarbox.DOMAIN}"


class Expiry(unittest.TestCase):
    def server_with_idle_accounts(self, level, flush_ms):
        server = pillarbox.Server({"cluster.level_max": level, "storage.flush_delay_ms": flush_ms, "storage.shards": SHARDS, "smtp.verify": "false"})
        self.clock = WallClock(server.folder)
        server.environment = self.clock.environment
        server.start()
        self.addCleanup(server.stop)
        wait_level(server, level)
        server.ctl("domain", "add", pillarbox.DOMAIN, "--no-dkim")
        hashed = "{SHA256}" + base64.b64encode(hashlib.sha256(b"pw").digest()).decode()
        with open(f"{server.folder}/users.csv", "w") as f:
            f.write("address,password\n" + "".join(f"{user(n)},{hashed}\n" for n in range(ACCOUNTS)))
        server.ctl("account", "import", f.name)
        self.write_to_each(server)
        return server

    def write_to_each(self, server):
        def lane(first):
            with smtplib.LMTP("127.0.0.1", server.ports["lmtp"], "client.example.test") as lmtp:
                for n in range(first, ACCOUNTS, 40):
                    lmtp.sendmail("sender@far.test", [user(n)], MESSAGE)
        with concurrent.futures.ThreadPoolExecutor(40) as pool:
            list(pool.map(lane, range(40)))

    def test_a_message_for_several_shards_is_answered_while_accounts_are_purged_one_by_one(self):
        server = self.server_with_idle_accounts(level=8, flush_ms=30)
        before = metric(server, "store_entries")
        self.clock.move(30 * 60)
        eventually(lambda: metric(server, "store_entries") > before + 5, "the purges to begin", pause_s=0.02)
        with smtplib.SMTP("127.0.0.1", server.ports["smtp"], "client.example.test") as smtp:
            smtp.sendmail("sender@far.test", [user(n) for n in range(20)], MESSAGE)
        self.assertLess(metric(server, "store_entries") - before, ACCOUNTS / 2, "the answer has waited for the purges")

    def test_one_entry_purges_all_idle_accounts_of_a_shard(self):
        server = self.server_with_idle_accounts(level=9, flush_ms=0)
        before = metric(server, "store_entries")
        self.clock.move(30 * 60)
        eventually(lambda: metric(server, "store_entries") >= before + SHARDS, "the purges")
        time.sleep(1.5)  # a second round of housekeeping finds nothing
        self.assertLessEqual(metric(server, "store_entries") - before, 5 * (SHARDS + 1))  # each shard also passes on and drops its audit lines


if __name__ == "__main__":
    case.main()
