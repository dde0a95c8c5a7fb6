#!/usr/bin/env python3
"""The published figures match the stored run, and bench/publish.py formats small made-up runs correctly. No server is started."""
# Covers: bench bench/support

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import case

BENCH = Path(__file__).resolve().parents[2] / "bench"
sys.path[:0] = [str(BENCH), str(BENCH / "support")]
import figures  # noqa: E402
import publish  # noqa: E402
import stored_run  # noqa: E402

SETUP = {"machine": "2 cores of a Z80", "pillarbox": "1.2", "dovecot": "3.4", "postfix": "5.6"}
PART = {"part": "mail", "date": "2001-02-03", "setup": SETUP, "options": ["--only", "lmtp_*"], "seconds": 90, "complete": True}
RESULTS = "bench/RESULTS.md"


def run_publish(*options):
    return subprocess.run([sys.executable, BENCH / "publish.py", *options], capture_output=True, text=True, timeout=120, check=False)


def rates(row, server, *values):
    return [{"row": row, "server": server, "ops_per_s": value} for value in values]


def empty_page(regions):
    return "".join(f"Before {name}, café.  \r\n<!-- begin generated: {name} -->\nstale\n<!-- end generated: {name} -->\n" for name in regions) + "No newline"


class Published(unittest.TestCase):
    def test_the_pages_match_the_stored_run(self):
        done = run_publish("--check")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_parts_measure_every_published_row(self):
        known = subprocess.check_output([BENCH / "compare.sh", "--list"], text=True).split()
        words = " ".join(publish.PARTS.values()).split()
        measured = [row for option, pattern in zip(words, words[1:]) if option == "--only" for row in known if Path(row).match(pattern)]
        self.assertCountEqual(measured, [*figures.RECEIVING, *figures.SENDING, *figures.WRITING, *figures.READING, *figures.TEXT, *figures.SORTING,
                                         "sort_hold", "idle", "disk", "day", "cold_lmtp", "busy_tenant"])


class Generator(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.stored = self.root / publish.STORED
        self.stored.parent.mkdir()
        for name, regions in figures.REGIONS.items():
            (self.root / name).write_bytes(empty_page(regions).encode())

    def store(self, *lines):
        self.stored.write_text("".join(json.dumps(line) + "\n" for line in lines))

    def page(self, name=RESULTS):
        return (self.root / name).read_bytes().decode()

    def generate(self, *lines):
        self.store(PART, *lines)
        done = run_publish("--root", self.root)
        self.assertEqual(done.returncode, 0, done.stderr)
        return self.page()

    def assert_refused(self, message, *options):
        before = [self.page(name) for name in figures.REGIONS]
        done = run_publish("--root", self.root, *options)
        self.assertEqual(done.returncode, 2, done.stderr)
        self.assertIn(message, done.stderr)
        self.assertEqual([self.page(name) for name in figures.REGIONS], before)

    def test_both_pages_show_medians_and_spreads(self):
        page = self.generate(*rates("lmtp_4k_16", "pillarbox", 9000, 3000, 4000), *rates("lmtp_4k_16", "cluster", 1000, 1500),
                             *rates("lmtp_4k_16", "dovecot", 500))
        cells = "| 4,000 (3,000 to 9,000) | 1,250 (1,000 to 1,500) | 500 |"
        self.assertIn(f"| `lmtp_4k_16` {cells} 8.0, 2.5 |\n", page)
        self.assertIn(f"16 connections {cells}\n", self.page("README.md"))

    def test_the_page_names_the_machine_and_the_options(self):
        page = self.generate()
        self.assertIn("2 cores of a Z80.\n**Versions:** Pillarbox 1.2, Dovecot 3.4, Postfix 5.6.", page)
        self.assertIn("| `mail` | 2001-02-03 | 1.5 | `--only 'lmtp_*'` |", page)

    def test_missing_and_failed_measurements_get_no_figure(self):
        page = self.generate(*rates("login", "pillarbox", 30), *rates("login", "dovecot", 60), *rates("pop3", "pillarbox", 30),
                             *rates("pop3", "dovecot", 60), {"row": "pop3", "server": "dovecot", "failed": True})
        self.assertIn("| `login` | 30 | not measured | 60 | 0.50, - |\n", page)
        self.assertIn("| `pop3` | 30 | not measured | failed | |\n", page)
        self.assertIn("| `select` | not measured | not measured | not measured | |\n", page)
        self.assertNotIn("not measured", self.page("README.md"))

    def test_the_day_shows_the_highest_step_that_passed(self):
        def step(rate, held, p99_ms):
            return {"rate": rate, "held": held, "cores": 0.5, "written_mb_per_s": rate / 10, "kinds": {"deliver": {"ops": 9, "p99_ms": p99_ms}}}

        steps = [step(50, True, 10), step(100, False, 900), step(100, True, 20), step(200, False, 800)]
        page = self.generate(stored_run.reduced({"row": "day", "server": "pillarbox", "steps": steps, "load": 100, "searched": False}),
                             stored_run.reduced({"row": "day", "server": "dovecot", "steps": steps[1:2], "load": 0, "searched": True}))
        for row in ("| **at least 100** | **not measured** | **0** |", "`deliver`, ms | 20 |", "server's CPU time per client, ms | 5.0 |",
                    "written to the device, MB per second | 10 |", "at 50 clients per second: CPU time per client, ms | 10 |"):
            self.assertIn(row, page)

    def test_a_day_whose_search_ended_early_has_no_ratio(self):
        def page(searched):
            return self.generate(*(stored_run.reduced({"row": "day", "server": server, "steps": [], "load": load, "searched": searched})
                                   for server, load in (("pillarbox", 400), ("cluster", 200), ("dovecot", 100))))

        self.assertIn("The ratios of the loads are 4.0 and 2.0.", page(searched=True))
        self.assertNotIn("The ratios of the loads", page(searched=False))

    def test_the_busy_tenant_and_epoll_have_their_tables(self):
        busy = {"row": "busy_tenant", "server": "cluster", "list_alone_p99_ms": 0.5, "list_beside_p99_ms": 2, "appends_per_s": 170}
        page = self.generate(stored_run.reduced(busy), *rates("login", "cluster", 30), *rates("login", "cluster_epoll", 29))
        for row in ("list alone, ms | not measured | 0.50 |", "list beside the busy tenant, ms | not measured | 2.0 |",
                    "appends per second | not measured | 170 |", "| `login` | 30 | 29 |"):
            self.assertIn(row, page)

    def test_wrong_and_differing_answers_are_shown(self):
        lines = [{"row": "text_1char", "server": "dovecot_xapian", "p50_ms": 2, "wrong": ["q: 0 hits, not 7"]},
                 *({"row": "qresync_first", "server": server, "server_cpu_us_per_op": 1500, "answers": {"qresync_first": server}}
                   for server in ("pillarbox", "dovecot"))]
        page = self.generate(*map(stored_run.reduced, lines))
        self.assertIn("| 2.0, wrong results |", page)
        self.assertIn("QRESYNC, first | 1.5 | not measured | 1.5 | different |", page)

    def test_text_outside_the_markers_is_unchanged(self):
        self.generate(*rates("fetch_list", "pillarbox", 1))
        for name, regions in figures.REGIONS.items():
            self.assertNotIn("stale", self.page(name))
            self.assertEqual(publish.MARKER.split(self.page(name))[::6], publish.MARKER.split(empty_page(regions))[::6])

    def test_check_reports_an_edited_figure_and_writes_nothing(self):
        edited = self.generate(*rates("login", "pillarbox", 777)).replace("777", "778")
        self.assertEqual(run_publish("--root", self.root, "--check").returncode, 0)
        (self.root / RESULTS).write_bytes(edited.encode())
        done = run_publish("--root", self.root, "--check")
        self.assertEqual((done.returncode, self.page()), (1, edited))
        self.assertIn("RESULTS.md differs from the stored run", done.stderr)

    def test_a_broken_run_is_refused(self):
        self.assert_refused("results.jsonl does not exist")
        self.stored.write_text(json.dumps(PART) + '\n{"row": "lo')
        self.assert_refused("results.jsonl:2: the line is not valid JSON")
        for message, lines in {
            "results.jsonl is empty": [],
            ":1: the line must be a JSON object": [7],
            ':1: the first line must have the member "part"': rates("login", "pillarbox", 1),
            ':1: the member "machine" must be of type str': [PART | {"setup": {}}],
            ':2: the member "server" must be of type str': [PART, {"row": "login"}],
            ':2: the member "ops_per_s" must be of type int or float': [PART, *rates("login", "pillarbox", "fast")],
            ":2: the part mail is stored twice": [PART, PART],
            ":2: the parts mail and day must be measured on the same machine": [PART, PART | {"part": "day", "setup": SETUP | {"dovecot": "9"}}],
        }.items():
            with self.subTest(message):
                self.store(*lines)
                self.assert_refused(message)

    def test_broken_markers_are_refused(self):
        self.store(PART)
        page, end = self.page(), "<!-- end generated: day -->\n"
        for message, broken in {"begin generated: day": page.replace(end, ""), "end generated: day": page.replace(end, "") + "\n" + end,
                                "the region night is unknown": page.replace(": day ", ": night ")}.items():
            with self.subTest(message):
                (self.root / RESULTS).write_bytes(broken.encode())
                self.assert_refused(message)

    def test_an_unknown_part_is_refused(self):
        self.assert_refused("there is no part night", "--run", "night")


class Parts(unittest.TestCase):
    def part(self, **changes):
        return stored_run.Part(**PART | {"lines": rates("login", "pillarbox", 1)} | changes)

    def test_an_incomplete_part_is_kept_but_replaces_no_complete_part(self):
        whole, partial, newer = self.part(), self.part(complete=False), self.part(seconds=1)
        self.assertEqual(publish.merged([], partial), [partial])
        self.assertEqual(publish.merged([whole], partial), [whole])
        self.assertEqual(publish.merged([whole], newer), [newer])

    def test_parts_of_different_builds_are_not_combined(self):
        other = SETUP | {"pillarbox": "1.3"}
        self.assertEqual(publish.reusable([self.part()], ["day"], SETUP), [self.part()])
        self.assertEqual(publish.reusable([self.part()], ["mail", "day"], other), [])
        with self.assertRaisesRegex(stored_run.RunError, "pillarbox was 1.2 and is now 1.3"):
            publish.reusable([self.part()], ["day"], other)


if __name__ == "__main__":
    case.main()
