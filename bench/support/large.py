#!/usr/bin/env python3
"""The row `large`: one process when it is new, when it is full, and after every second message was expunged. Prints a JSON object.

    large.py POOL_FOLDER BYTES DOMAIN CGROUP SECONDS IMAP_PORT LMTP_PORT ADMIN_PORT CTL...
"""

import json
import random
import re
import smtplib
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import day
import mailio
from search import cpu_us

ACCOUNTS = 400
DELIVERY_PAUSE_S = 0.025
FILL_ROUNDS, FILL_ROUNDS_MAX = 20, 200  # so that the accounts' mail lies mixed
SET_NUMBERS = 1000
QUIET_S, WORK_S_MAX = 15, 7200


class Store:
    def __init__(self, words: list[str]) -> None:
        self.pool = list(day.pool_read(Path(words[0])))
        self.bytes, self.cgroup, self.seconds = int(words[1]), Path(words[3]), int(words[4])
        self.users = [day.address(n + 1, words[2]) for n in range(ACCOUNTS)]
        self.imap, self.lmtp, self.admin = map(int, words[5:8])
        self.ctl, self.rng = words[8:], random.Random(0)

    def size(self, which: str) -> int:
        with urllib.request.urlopen(f"http://{mailio.HOST}:{self.admin}/metrics", timeout=mailio.TIMEOUT_S) as reply:
            return int(re.findall(rf"(?m)^pillarbox_store_{which}_bytes (\d+)", reply.read().decode())[0])

    def fill(self, used_bytes: int) -> None:
        def append(user: str, messages: list[day.Message]) -> None:
            imap = mailio.Imap(self.imap, user)
            day.append_all(imap, "INBOX", f"{time.time_ns()}.{user}", messages)
            imap.close()

        counts = day.sizes(ACCOUNTS, self.bytes / FILL_ROUNDS / statistics.mean(len(m.octets) for m in self.pool))
        with ThreadPoolExecutor(mailio.CONNECTIONS) as threads:
            for _ in range(FILL_ROUNDS_MAX):
                if self.size("used") >= used_bytes:
                    return
                list(threads.map(append, self.users, [self.rng.choices(self.pool, k=count) for count in counts]))
        raise SystemExit("the store does not grow")

    def expunge(self) -> None:
        for user in self.users:
            imap = mailio.Imap(self.imap, user)
            numbers = range(1, int(re.findall(rb"(\d+) EXISTS", b"".join(imap.command(b"SELECT INBOX")))[0]) + 1, 2)
            for at in range(0, len(numbers), SET_NUMBERS):
                imap.command(b"STORE %s +FLAGS.SILENT (\\Deleted)" % b",".join(b"%d" % n for n in numbers[at:at + SET_NUMBERS]))
            imap.command(b"EXPUNGE")
            imap.close()
        self.await_purge()

    def await_purge(self) -> None:
        for _ in range(WORK_S_MAX // QUIET_S):
            before = self.size("used")
            time.sleep(QUIET_S)
            if self.size("used") >= before:
                return
        raise SystemExit("the purge does not end")

    def deliveries_during(self, work: Callable[[], None]) -> dict[str, float]:
        times_ms, notes = [], [m.octets for m in self.pool if len(m.octets) < 8192]
        with ThreadPoolExecutor(1) as thread, smtplib.LMTP(mailio.HOST, self.lmtp, "load.example.test", timeout=mailio.TIMEOUT_S) as lmtp:
            running = thread.submit(work)
            while not running.done():
                began = time.monotonic()
                lmtp.sendmail("sender@sender.example", self.rng.choice(self.users), self.rng.choice(notes))
                times_ms.append(1000 * (time.monotonic() - began))
                time.sleep(DELIVERY_PAUSE_S)
            running.result()
        return {"p50_ms": statistics.median(times_ms), "max_ms": max(times_ms)} | self.sizes()

    def sizes(self) -> dict[str, float]:
        return {"used_mb": self.size("used") / 1e6, "file_mb": self.size("file") / 1e6}

    def idle_percent(self) -> float:
        """Of a time in which nothing is deleted: the dedupe records of earlier writes expire in bursts, minutes apart."""
        for _ in range(WORK_S_MAX // self.seconds):
            used, before_us = self.size("used"), cpu_us(self.cgroup)
            time.sleep(self.seconds)
            percent = (cpu_us(self.cgroup) - before_us) / self.seconds / 1e4
            if self.size("used") >= used:
                return percent
        raise SystemExit("the server does not come to rest")

    def at_rest(self) -> dict[str, float]:
        subprocess.run([*self.ctl, "index", "build", "--wait"], stdout=sys.stderr, check=True)
        self.await_purge()
        return {"idle_percent": self.idle_percent()} | self.deliveries_during(partial(time.sleep, self.seconds))


def main() -> None:
    store = Store(sys.argv[1:])
    states = {"new": store.at_rest()}
    store.fill(store.bytes)
    states["full"] = store.at_rest()
    states["expunging"] = store.deliveries_during(store.expunge)
    states["expunged"] = store.at_rest()
    store.fill(store.size("used") + store.bytes // 4)
    states["refilled"] = store.sizes()
    print(json.dumps({"states": states}))


if __name__ == "__main__":
    main()
