#!/usr/bin/env python3
"""What must not grow with the store, and what a command costs when little of the store is in memory. PB_LARGE=1 uses 32 GB."""
# Covers: storage/kv storage/node/indexer storage/node/writer

import os
import random
import sys

import case
from cold_store import LARGE, MESSAGE_BYTES, ColdStore, append, make_message, marker
from memory_group import MemoryGroup
from search_mail import search

PAGE_BYTES = 4096
STORE_BYTES = 32 << 30 if LARGE else 512 << 20


def report(title: str, figures: dict[str, float]) -> None:
    print(f"\n{title}: " + ", ".join(f"{name} {value:.6g}" for name, value in figures.items()), end=" ", file=sys.stderr)


class Slopes(ColdStore):
    """The same accounts get 16 times as much mail. A start also reads about ten pages for each account, in the background."""
    accounts = [f"user{n}" for n in range(8 if LARGE else 2)]
    searched = 2000 if LARGE else 500  # messages: the same work at each size, and enough for the index to be used
    # A figure may grow by a fifth, or by this much: a deeper tree and the timing of background work move small figures more.
    NOISE = {"KiB read at a start": 512, "KiB read after kill -9": 512, "KiB of unreclaimable memory": 0, "ms of the longest turn": 20}

    def grow(self, had: int, messages: int) -> None:
        for name in self.accounts:
            with self.wire_imap(name) as client:
                append(client, range(had + 1, messages + 1))
        self.build_index()

    def work(self, first: int) -> None:
        """Changes and searches the mail of each account, from UID `first` on."""
        for name in self.accounts:
            client = self.wire_imap(name, "INBOX")
            for uid in range(first, first + 20):
                client.must(f"UID FETCH {uid} (BODY[])")
                client.must(rf"UID STORE {uid} +FLAGS (\Deleted)")
                client.must(f"UID EXPUNGE {uid}")
                client.append("Drafts", make_message(0))
            excluded = self.metrics()["pillarbox_index_excluded_total"]
            self.assertEqual(len(search(client, f"UID 1:{self.searched} BODY", marker(317))), 1)
            self.assertGreater(self.metrics()["pillarbox_index_excluded_total"], excluded)

    def measure(self, first: int) -> dict[str, float]:
        self.stop()
        self.start_cold()
        figures = {"KiB read at a start": self.read_bytes() >> 10}
        self.work(first)
        figures["KiB of unreclaimable memory"] = self.unreclaimable_bytes() >> 10
        figures["ms of the longest turn"] = self.metrics()["pillarbox_storage_longest_turn_cpu_seconds"] * 1000
        self.stop()
        self.server.start()
        self.deliver(self.accounts[0], make_message(0))  # The next start has this much to replay, and no more.
        self.server.kill9()
        self.start_cold()
        figures["KiB read after kill -9"] = self.read_bytes() >> 10
        self.assertEqual(self.metrics()["pillarbox_index_deletions_total"], 0)
        return figures

    def test_a_start_the_memory_and_the_longest_turn_do_not_grow_with_the_store(self):
        for name in self.accounts:
            self.new_user(name)
        had, sizes = 0, []
        for step, share in enumerate((16, 4, 1)):
            messages = STORE_BYTES // share // MESSAGE_BYTES // len(self.accounts) + 100
            self.grow(had, messages)
            had = messages + 1  # `measure` delivers one more.
            sizes.append(self.measure(1 + 20 * step))
            report(f"{os.path.getsize(os.path.join(self.server.data, 'volume.mdb')) >> 20} MiB", sizes[-1])
        for name, smallest in sizes[0].items():
            with self.subTest(name):
                self.assertLess(max(size[name] for size in sizes[1:]), smallest + max(smallest / 5, self.NOISE[name]))


class MemoryRatio(ColdStore):
    """The page cache has 32 MiB. For the large store that is a thousandth, as sizing.md plans."""
    accounts = [f"user{n}" for n in range(64 if LARGE else 16)]
    messages = STORE_BYTES // MESSAGE_BYTES // len(accounts)
    CACHE_BYTES = 32 << 20

    def run_round(self, clients: list, uids: list[list[int]], commands: int) -> dict[str, float]:
        """Returns the pages that a command of each kind has read on average, without those of bodies."""
        lmtp = self.lmtp()
        kinds = {"SELECT": lambda n: clients[n].must("SELECT INBOX"),
                 "FETCH ENVELOPE": lambda n: clients[n].must(f"UID FETCH {uids[n].pop()} (FLAGS ENVELOPE)"),
                 "FETCH BODY": lambda n: clients[n].must(f"UID FETCH {uids[n].pop()} (BODY.PEEK[])"),
                 "STORE": lambda n: clients[n].must(rf"UID STORE {uids[n].pop()} +FLAGS (\Flagged)"),
                 "MOVE": lambda n: clients[n].must(f"UID MOVE {uids[n].pop()} Trash"),
                 "delivery": lambda n: lmtp.sendmail("sender@example.org", [self.address(self.accounts[n])], make_message(0))}
        pages = {}
        for kind, command in kinds.items():
            before = self.read_bytes()
            for i in range(commands):
                command(i % len(clients))
            pages[kind] = (self.read_bytes() - before) / PAGE_BYTES / commands
        pages["FETCH BODY"] -= MESSAGE_BYTES / PAGE_BYTES
        return pages

    def test_commands_read_few_pages_and_the_writer_hardly_any(self):
        group = MemoryGroup()
        self.addClassCleanup(group.remove)
        self.addClassCleanup(self.server.kill9)
        for name in self.accounts:
            self.add_account(name, self.messages)
        self.stop()
        self.server.wrapper = group.wrapper()
        self.start_cold()
        clients = [self.wire_imap(name, "INBOX") for name in self.accounts]
        uids = [random.Random(name).sample(range(1, self.messages + 1), self.messages) for name in self.accounts]
        self.run_round(clients, uids, 500)  # The process reaches its fixed memory.
        group.limit(group.fixed_bytes() + self.CACHE_BYTES)
        before = self.metrics()
        pages = self.run_round(clients, uids, 1500)
        after = self.metrics()
        misses, entries = (after[name] - before[name] for name in ("pillarbox_store_writer_misses_total", "pillarbox_store_entries"))
        report("pages for each command", pages)
        report("the writer", {"misses": misses, "entries": entries})
        self.assertGreater(pages["FETCH BODY"], 0, "the store is in memory")
        self.assertLessEqual(max(pages.values()), 15)
        self.assertLess(misses, entries / 100)


if __name__ == "__main__":
    case.main()
