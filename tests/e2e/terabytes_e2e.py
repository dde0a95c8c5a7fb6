#!/usr/bin/env python3
"""Stores that span terabytes of a sparse file, with little mail in them. PB_LARGE=1 selects the sizes of bench/terabytes.py."""
# Covers: storage/kv

import base64
import concurrent.futures
import hashlib
import os
import random
import re
import subprocess
import tempfile
import time
import unittest

import case
import pillarbox
import sparse_store
from memory_group import MemoryGroup

MIB = 1 << 20
PAGES_PER_TABLE = 512
PAGE_TABLES_BUDGET = 256 * MIB
MEMORY_LIMIT = 1024 * MIB
IS_LARGE = os.environ.get("PB_LARGE") == "1"
SPAN_GIB = 1024 if IS_LARGE else 200
ATTACHMENT_BYTES = 100_000
FIRST_FREE_PAGE = 1 << 20


def attachment(number):
    """Returns a message that cannot be compressed to less than ATTACHMENT_BYTES."""
    content = base64.encodebytes(random.Random(number).randbytes(ATTACHMENT_BYTES)).replace(b"\n", b"\r\n")
    return b"Subject: %d\r\nContent-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n" % number + content


def metric(server, name):
    return float(re.search(rf"^{name} (\S+)", server.get("/metrics")[1], re.M)[1])


def peak_page_tables(pid, is_done):
    """Samples the process until is_done() returns True. That function must also wait for a moment."""
    peak = 0
    while not is_done():
        with open(f"/proc/{pid}/status") as status:
            found = re.search(r"VmPTE:\s*(\d+) kB", status.read())
        peak = max(peak, int(found[1]) << 10 if found else 0)
    return peak


class SparseCase(case.ServerCase):
    """Each test has a stopped server with the user alice."""

    parent = None  # The data directory is created in this folder.

    @classmethod
    def setUpClass(cls):
        if os.sysconf("SC_PAGESIZE") != sparse_store.PAGE_BYTES:
            raise unittest.SkipTest("the constructed stores have pages of 4 KiB")

    @classmethod
    def tearDownClass(cls):
        pass

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="pb-sparse-", dir=self.parent))
        settings = {"data_dir": self.folder + "/data", "storage.shards": "1", "storage.scrub_rate": "4 GiB", **self.settings}
        # Sanitizers need page tables for their shadow of the map, so the optimised program is measured.
        type(self).server = pillarbox.Server(settings, program=os.environ.get("PB_RELEASE_BIN")).start()
        self.addCleanup(self.server.abandon)
        self.server.add_domain()
        self.user = self.server.add_user("alice")
        self.shut_down()

    def shut_down(self):
        self.assertEqual([process.terminate() for process in self.server.processes], [0])
        self.assertEqual(self.server.defects(), [])

    def fill(self, numbers):
        client = self.lmtp()
        for number in numbers:
            client.sendmail("sender@example.test", [self.user], attachment(number))
        client.quit()

    def assert_stored(self, count):
        client = self.imap(self.user, "INBOX")
        self.assertEqual(len(self.ok(client.search(None, "ALL"))[0].split()), count)
        for number in range(count):
            sent, stored = attachment(number), self.ok(client.fetch(str(number + 1), "BODY.PEEK[]"))[0][1]
            self.assertEqual(hashlib.sha256(stored[-len(sent):]).digest(), hashlib.sha256(sent).digest(), number)
        client.logout()


class PageTables(SparseCase):
    settings = {"storage.map_size": "15 TiB"}

    def limit_memory(self):
        group = MemoryGroup()
        self.addCleanup(group.remove)
        self.addCleanup(self.server.kill9)
        group.limit(MEMORY_LIMIT)
        self.server.wrapper = group.wrapper()

    def peak_during(self, work):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            future = pool.submit(work)
            peak = peak_page_tables(self.server.processes[0].pid, lambda: concurrent.futures.wait([future], 0.005).done)
            future.result()
        return peak

    def peak_of_check(self):
        with subprocess.Popen([*self.server.wrapper, self.server.program, "ctl", "--data", self.server.data, "check"], stdout=subprocess.DEVNULL) as check:
            def has_ended():
                try:
                    return check.wait(0.005) is not None
                except subprocess.TimeoutExpired:
                    return False
            peak = peak_page_tables(check.pid, has_ended)
        self.assertEqual(check.returncode, 0)
        return peak

    def test_reading_all_mail_of_a_scattered_store_stays_within_the_budget(self):
        tables = SPAN_GIB * 1024 // 2  # Each free page lies in another 2 MiB of the file, so it needs a table of its own.
        count = tables * sparse_store.PAGE_BYTES // ATTACHMENT_BYTES
        rows = sparse_store.scattered_rows(FIRST_FREE_PAGE, tables, 1, PAGES_PER_TABLE)
        sparse_store.stretch(self.server.data, FIRST_FREE_PAGE + tables * PAGES_PER_TABLE, rows)
        if IS_LARGE:  # Only then would unbounded page tables exceed the limit.
            self.limit_memory()
        self.server.restart()
        peaks = {"delivery": self.peak_during(lambda: self.fill(range(count)))}
        for name, work in (("scrub", lambda: self.server.ctl("scrub", "start", "--wait")),
                           ("backup", lambda: self.server.ctl("backup", self.folder + "/backup")),
                           ("FETCH", lambda: self.assert_stored(count))):
            self.shut_down()
            self.server.restart()
            peaks[name] = self.peak_during(work)
        metrics = self.server.get("/metrics")[1]
        self.shut_down()
        peaks["check"] = self.peak_of_check()
        print("page tables in MiB:", {name: peak // MIB for name, peak in peaks.items()})
        self.assertEqual({name: peak // MIB for name, peak in peaks.items() if peak > PAGE_TABLES_BUDGET}, {})
        self.assertRegex(metrics, r"\npillarbox_store_remaps_total [1-9]")  # Otherwise the mail was not scattered.
        self.assertRegex(metrics, r"\npillarbox_page_tables_bytes [1-9]")


class HighPages(SparseCase):
    """Page numbers pass the limits of signed and of unsigned 32-bit integers."""

    parent = "/dev/shm"  # A file on ext4 ends at page 2^32.
    settings = {"storage.map_size": "17 TiB"}

    def cross(self, boundary):
        sparse_store.stretch(self.server.data, boundary - 500)
        self.server.restart()
        self.fill(range(30))
        self.server.ctl("backup", self.folder + "/backup")
        self.fill(range(30, 60))
        self.server.kill9()
        self.server.restart()
        self.assertGreater(os.path.getsize(self.server.data + "/volume.mdb"), (boundary + 500) * sparse_store.PAGE_BYTES)
        self.assert_stored(60)
        self.server.ctl("scrub", "start", "--wait")
        self.server.ctl("backup", self.folder + "/backup", "--incremental")
        self.server.ctl("backup", "verify", self.folder + "/backup")
        self.shut_down()
        status, output = self.server.check()
        self.assertEqual(status, 0, output)

    def test_mail_across_page_2_31_survives_a_crash(self):
        self.cross(2**31)

    def test_mail_across_page_2_32_survives_a_crash(self):
        self.cross(2**32)


class Ageing(SparseCase):
    """Mail of mixed sizes is replaced five times, in random order."""

    mail_bytes = 10_000_000_000 if IS_LARGE else 200_000_000
    users = 160 if IS_LARGE else 32
    # Freed pages wait about two seconds for checkpoints. Without this limit on the pace, they would be a third of a small store.
    replaced_bytes_per_s = 0.03 * mail_bytes
    settings = {"storage.shards": str(users), "storage.text_index": "false", "storage.sole_log": "1 MiB", "storage.undelete_retention": "0",
                "storage.map_size": f"{4 * mail_bytes // MIB} MiB", "storage.reserve": "1 MiB"}

    def message(self):
        """Most messages are short, and most bytes are in attachments."""
        size = int(min(self.random.lognormvariate(9.5, 1.8), 2_000_000))
        lines = self.random.randrange(len(self.noise) // 78 - size // 57 - 1), size // 57 + 1
        return b"Subject: x\r\nContent-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n" + self.noise[lines[0] * 78:sum(lines) * 78]

    def top_up(self, client, user):
        while sum(self.sizes[user]) < self.mail_bytes // self.users:
            message = self.message()
            client.sendmail("sender@example.test", [user], message)
            self.sizes[user].append(len(message) * 57 // 78)

    def expunge_some(self, user):
        """Returns the number of bytes."""
        chosen = self.random.sample(range(len(self.sizes[user])), len(self.sizes[user]) // 4 + 1)
        client = self.imap(user, "INBOX")
        self.ok(client.store(",".join(str(i + 1) for i in chosen), "+FLAGS.SILENT", "(\\Deleted)"))
        self.ok(client.close())
        client.logout()
        return sum(self.sizes[user].pop(i) for i in sorted(chosen, reverse=True))

    def test_freed_space_is_reused(self):
        self.random = random.Random(1)
        self.noise = base64.encodebytes(self.random.randbytes(8_000_000)).replace(b"\n", b"\r\n")
        self.server.restart()
        self.sizes = {self.server.add_user(f"u{n}"): [] for n in range(self.users)}
        client = self.lmtp()
        for user in self.sizes:
            self.top_up(client, user)
        replaced = peak_use = 0
        began = time.monotonic()
        for step in range(100 * self.users):
            if step % 5 == 0:
                peak_use = max(peak_use, metric(self.server, "pillarbox_store_used_bytes"))
            if replaced >= 5 * sum(map(sum, self.sizes.values())):
                break
            user = self.random.choice(list(self.sizes))
            replaced += self.expunge_some(user)
            self.top_up(client, user)
            time.sleep(max(0, began + replaced / self.replaced_bytes_per_s - time.monotonic()))
        longest_turn_ms = metric(self.server, "pillarbox_storage_longest_turn_cpu_seconds") * 1000
        self.shut_down()
        ratio = os.path.getsize(self.server.data + "/volume.mdb") / peak_use
        print(f"after replacing {replaced // MIB} MiB: the file has {ratio:.3f} times the peak use of {peak_use // MIB} MiB; longest turn {longest_turn_ms:.0f} ms")
        branch_bytes, messages = sparse_store.branch_bytes(self.server.data), sum(map(len, self.sizes.values()))
        print(f"inner pages: {branch_bytes / peak_use:.3%} of the store, {branch_bytes / messages:.0f} bytes for each of {messages} messages")
        self.assertGreater(replaced, 2 * peak_use)
        self.assertLess(ratio, 1.2)
        self.assertLess(longest_turn_ms, 100)
        status, output = self.server.check()
        self.assertEqual(status, 0, output)


class SmallWrites(case.ServerCase):
    def test_pauses_and_changes_of_the_directory_do_not_write_pages(self):
        user = self.new_user("slow")
        self.deliver(user, b"Subject: x\r\n\r\nx\r\n")
        client = self.imap(user, "INBOX")
        before = metric(self.server, "pillarbox_store_publishes_total")
        for number in range(30):
            self.ok(client.store("1", "FLAGS", f"(k{number})"))
            time.sleep(0.1)
            self.server.add_domain(f"d{number}.test")
        self.assertLess(metric(self.server, "pillarbox_store_publishes_total") - before, 10)


if __name__ == "__main__":
    case.main()
