#!/usr/bin/env python3
"""The parts of bench/compare.sh that need no Dovecot: generated mail, the bars of the table, and its disk and text rows against the
real program. The bars for disk use hold here, too, since they do not depend on the machine."""
# Covers: bench bench/support

import email
import email.policy
import statistics
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import case
import pillarbox
from polling import eventually

BENCH = Path(__file__).resolve().parents[2] / "bench"
sys.path.insert(0, str(BENCH / "support"))
import disk  # noqa: E402
import sample_mail  # noqa: E402
import mailio  # noqa: E402
import order  # noqa: E402
import search  # noqa: E402
import table  # noqa: E402


def generated(kind, count):
    return [sample_mail.make_message(kind, 1, number) for number in range(count)]


def corpus(test, kind, count):
    folder = Path(test.enterContext(tempfile.TemporaryDirectory()))
    for number, octets in enumerate(generated(kind, count)):
        (folder / f"{number:04}.eml").write_bytes(octets)
    return folder


def verdicts(*lines):
    """{bar: (reached, met)} of one row."""
    row = {}
    for line in lines:
        row.setdefault(line["server"], []).append(line)
    return {v.bar: (v.reached, v.met) for v in table.verdicts(lines[0]["row"], row)}


class Generator(unittest.TestCase):
    def test_another_process_makes_the_same_messages_of_the_same_seed(self):
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run([sys.executable, BENCH / "corpus.py", "modern", "30", folder], check=True)
            self.assertEqual([file.read_bytes() for file in mailio.files_of(Path(folder))], generated("modern", 30))
        self.assertNotEqual(sample_mail.make_message("modern", 2, 0), sample_mail.make_message("modern", 1, 0))

    def test_the_kinds_have_their_sizes(self):
        for kind, average, size in (("plain", statistics.median, 1800), ("newsletter", statistics.mean, 38_000),
                                    ("attach", statistics.mean, 180_000), ("modern", statistics.mean, 8300)):
            self.assertAlmostEqual(average(map(len, generated(kind, 200))) / size, 1, delta=0.1, msg=kind)

    def test_messages_are_well_formed_and_of_many_words_and_charsets(self):
        words, charsets = set(), set()
        for octets in generated("plain", 300) + [octets for kind in sample_mail.KINDS for octets in generated(kind, 10)]:
            self.assertLess(max(map(len, octets.split(b"\r\n"))), 999)
            for part in email.message_from_bytes(octets, policy=email.policy.default).walk():
                self.assertEqual(part.defects, [])
                if part.get_content_type() == "text/plain":
                    charsets.add(part.get_content_charset())
                    words.update(part.get_content(errors="strict").lower().split())
        self.assertGreater(len(words), 10_000)
        self.assertEqual(charsets, {charset for _, charset, _ in sample_mail.SCRIPTS})


class Table(unittest.TestCase):
    @staticmethod
    def rounds(row, server, *rates, **more):
        return [{"row": row, "server": server, "ops_per_s": rate, **more} for rate in rates]

    def test_bars_go_by_the_medians_of_the_rounds(self):
        lines = (self.rounds("store_16", "pillarbox", 10, 1500, 1600) + self.rounds("store_16", "dovecot", 1000, 9000, 900)
                 + self.rounds("store_16", "dovecot_fsync", 400, 400, 400))
        self.assertEqual(verdicts(*lines), {"1.5x the rate of dovecot": ("1.50x", True), "4x the rate of dovecot_fsync": ("3.75x", False)})
        self.assertRegex("\n".join(table.table(lines)), r"store_16 +pillarbox +1,500/s(?s:.*)3\.75x +missed +rounds 0\.03 to 4\.00")

    def test_a_failed_round_meets_no_bar(self):
        ours, theirs = self.rounds("login", "pillarbox", 900, 900), self.rounds("login", "dovecot", 1, 1)
        self.assertEqual(verdicts(*ours, *theirs, {**ours[0], "failed": True}), {"a figure": ("failed", False)})
        self.assertEqual(verdicts(*ours, *theirs, {**theirs[0], "failed": True}), {"8x the rate of dovecot": ("failed", False)})

    def test_a_fast_search_with_a_wrong_answer_misses(self):
        lines = self.rounds("text_1in100", "pillarbox", 200, wrong=["ox: 1 hits, not 2"]) + self.rounds("text_1in100", "dovecot", 1, wrong=[])
        self.assertEqual(verdicts(*lines), {"100x the rate of dovecot": ("200.00x", True), "no wrong answer": ("1", False)})

    def test_an_order_that_is_not_dovecots_misses(self):
        lines = [{"row": "sort_answers", "server": server, "answers": {"DATE": "1", "CC": server}} for server in ("pillarbox", "dovecot")]
        self.assertEqual(verdicts(*lines), {"no other answer than dovecot's": ("1", False)})

    def test_growth_and_waiting_have_bounds(self):
        self.assertEqual(verdicts({"row": "sort_date_first", "server": "pillarbox", "growth": 16}),
                         {"at most 15x the CPU of a tenth": ("16.0x", False)})
        self.assertEqual(verdicts({"row": "sort_hold", "server": "pillarbox", "hold_ms": 9}), {"at most 10 ms of waiting": ("9.0 ms", True)})

    def test_disk_bars_are_missed_by_stores_that_lack_messages(self):
        line = {"row": "disk_attach", "server": "pillarbox", "indexed": 5, "sent": {"messages": 5, "octets": 1000},
                "empty": {"mail": 300, "index": 10}, "full": {"nodes": 1, "stored": 5, "mail": 1100, "index": 210}}
        self.assertEqual(list(verdicts(line).values()), [("0.800", True), ("25.0 %", True)])
        self.assertEqual(list(verdicts({**line, "sent": {"messages": 6, "octets": 1000}}).values()), [("0.800", False), ("25.0 %", False)])

    def test_a_day_is_compared_only_with_a_load_that_was_searched_to_its_end(self):
        ours = {"row": "day", "server": "pillarbox", "load": 500, "searched": True, "store_mib": 2500, "limit_mib": 256}
        theirs = {**ours, "server": "dovecot", "load": 100}
        self.assertEqual(list(verdicts(ours, theirs).values()), [("9.8x", False), ("5.00x", True)])
        self.assertEqual(verdicts({**ours, "store_mib": 3000}, theirs)["a store of 10x the memory"], ("9.8x", False))
        for other in ({"searched": False}, {"load": 0}):
            self.assertEqual(verdicts(ours, {**theirs, **other})["4x the load of dovecot"], ("unknown", False))

    def test_the_cluster_is_evaluated_by_its_own_figures(self):
        costs = {"pillarbox": 10, "cluster": 100, "cluster_before": 150}
        lines = [{"row": "fetch_list", "server": server, "server_cpu_us_per_op": us} for server, us in costs.items()]
        self.assertRegex("\n".join(table.table(lines)), r"bar of the cluster.*\nfetch_list +1x less CPU than cluster_before +1\.50x +met")

    def test_the_quiet_tenant_is_compared_with_itself(self):
        line = {"row": "busy_tenant", "server": "pillarbox", "list_alone_p99_ms": 0.5, "list_beside_p99_ms": 2.5,
                "delivery_alone_p99_ms": 2, "delivery_beside_p99_ms": 11}
        self.assertEqual(list(verdicts(line).values()), [("5.0x", True), ("5.5x", False)])
        self.assertIn("list p99 0.5 ms alone, 2.5 ms beside", "\n".join(table.table([line])))

    def test_a_large_store_is_evaluated_by_waiting_idling_and_growth(self):
        states = {"new": {"idle_percent": 1}, "expunging": {"max_ms": 199}, "expunged": {"idle_percent": 8, "used_mb": 50, "file_mb": 103},
                  "full": {"file_mb": 100}, "refilled": {"used_mb": 75, "file_mb": 105}}
        self.assertEqual(list(verdicts({"row": "large", "server": "pillarbox", "states": states}).values()),
                         [("199 ms", True), ("8.0 %", False), ("80 %", False)])

    def test_every_bar_has_a_row(self):
        rows = subprocess.run([BENCH / "compare.sh", "--list"], check=True, capture_output=True, text=True).stdout.split()
        self.assertLessEqual({*table.BARS, *table.CLUSTER_BARS}, set(rows))


class Rows(unittest.TestCase):
    def setUp(self):
        self.server = pillarbox.Server()
        self.addCleanup(self.server.abandon)
        self.server.start()
        self.server.add_domain()
        self.user = f"u0001@{pillarbox.DOMAIN}"
        self.server.ctl("user", "add", self.user, stdin="pw\n")

    def check_disk_bar(self, kind, count, least):
        """Nothing is subtracted for the empty store, which has a few pages only."""
        octets = mailio.deliver(self.server.ports["lmtp"], self.user, mailio.files_of(corpus(self, kind, count)))
        self.assertEqual([process.terminate() for process in reversed(self.server.processes)], [0] * len(self.server.processes))
        use = disk.node_use(Path(self.server.data))
        self.assertEqual(use["stored"], count)
        self.assertLessEqual(use["mail"] / octets, table.DISK_BARS[f"disk_{kind}"])
        self.assertGreater(use["mail"] / octets, least, "less than zstd leaves: pages were not counted")

    def test_newsletters_meet_their_disk_bar(self):
        self.check_disk_bar("newsletter", 100, least=0.2)

    def test_attachments_meet_their_disk_bar(self):
        self.check_disk_bar("attach", 40, least=0.7)

    def test_searches_find_the_hits_that_the_text_rows_expect(self):
        folder = corpus(self, "plain", 200)
        mailio.append(self.server.ports["imap"], self.user, mailio.files_of(folder))
        imap = mailio.Imap(self.server.ports["imap"], self.user)
        self.addCleanup(imap.close)
        rows = search.choose_words(folder)
        words = [hits for row in rows.values() for hits in row[:5]]
        for key in ("text", "body"):
            result = search.measure(imap, key, words + [search.Hits("qqqq", 1, 1)], 600, lambda: 0)
            self.assertEqual((result["ops"], result["wrong"]), (5 * len(rows) + 1, ["qqqq: 0 hits, not 1"]))

    def test_a_repeated_thread_command_gives_the_answer_of_the_first(self):
        def login():
            return mailio.Imap(self.server.ports["imap"], self.user)

        imap = login()
        self.addCleanup(imap.close)
        eventually(lambda: b" ESORT" in imap.command(b"CAPABILITY")[0], "the capability")
        order.append_in_order(imap, "INBOX", order.list_mail(100))
        result = order.measure(login, "thread_references_again", lambda: 0)
        imap.command(b"EXAMINE INBOX")
        lines = imap.command(b"THREAD REFERENCES UTF-8 ALL")
        self.assertRegex(lines[0], rb"\(\d+ \d+ ")
        self.assertNotEqual(order.digest(lines), order.digest([]))
        self.assertEqual(result["answers"], {"thread_references_again": order.digest(lines)})
        self.assertGreater(order.hold(login)["hold_ms"], 0)


if __name__ == "__main__":
    case.main()
