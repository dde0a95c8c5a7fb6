#!/usr/bin/env python3
"""Tests the scripts that run tests and print their results, on small ctest folders of its own."""

import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import basic
import budgets
import changed
import ctest_merge
import ports
import summary

HERE = os.path.dirname(os.path.abspath(__file__))
SHAKY = "mkdir seen && echo the first time && exit 1; true"
# A server as the suites start it, in a folder that is gone when the test ends.
SERVER = (f"PYTHONPATH={HERE} {sys.executable} -B -c \"import pillarbox, tempfile; folder = tempfile.TemporaryDirectory(); "
          "p = pillarbox.Process('all', ['echo', 'a log line'], folder.name); p.process.wait(); assert p.log() == 'a log line\\n'\"")


class Summary(unittest.TestCase):
    def run_suite(self, unsteady="", **commands):
        """Runs these shell commands as tests. Returns (exit status, the count), and leaves what was shown and kept in self."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="pb-suite-")))
        properties = [{"name": "SKIP_RETURN_CODE", "value": 77}]
        tests = [{"name": name, "command": ["sh", "-c", f"cd {folder}; {command}"] if command else ["/no/program"], "properties": properties}
                 for name, command in commands.items()]
        (folder / "CTestTestfile.cmake").write_text("".join(ctest_merge.render(test, "", strict=False) for test in tests))
        (folder / "unsteady").write_text(unsteady)
        options = [f"--{name}={folder / name}" for name in ("logs", "count", "unsteady")]
        done = subprocess.run([sys.executable, "-B", os.path.join(HERE, "summary.py"), *options, folder], stdout=subprocess.PIPE, text=True, timeout=60)
        self.shown = done.stdout
        self.kept = sorted((str(p.parent.relative_to(folder / "logs")), p.read_text().strip()) for p in (folder / "logs").rglob("*") if p.is_file())
        return done.returncode, (folder / "count").read_text().strip()

    def test_a_run_that_passes_keeps_nothing(self):
        self.assertEqual(self.run_suite(fine=SERVER, skipped="exit 77"), (0, "1 passed, 0 failed, 1 skipped"))
        self.assertEqual(self.kept, [])

    def test_a_test_that_would_pass_the_second_time_fails_the_run_and_its_logs_stay(self):
        self.assertEqual(self.run_suite("other: a cause\n", fine=SERVER, shaky=f"{SERVER}; {SHAKY}"), (1, "1 passed, 1 failed"))
        self.assertEqual(self.kept, [("shaky", "a log line"), ("shaky", "the first time")])

    def test_a_listed_test_gets_a_second_try_and_the_logs_of_the_first_stay(self):
        self.assertEqual(self.run_suite("# comment\nshaky: a cause\n", shaky=f"{SERVER}; {SHAKY}", shaky_not="mkdir once"), (0, "2 passed, 0 failed"))
        self.assertEqual(self.kept, [("shaky", "a log line"), ("shaky", "the first time")])
        self.assertIn("Unsteady, passed only the second time: shaky: a cause", self.shown)

    def test_a_listed_test_that_fails_twice_fails_the_run(self):
        self.assertEqual(self.run_suite("broken: a cause\n", broken="echo no; exit 1"), (1, "0 passed, 1 failed"))
        self.assertEqual(self.kept, [("broken", "no"), ("second-try/broken", "no")])

    def test_the_second_try_of_one_test_forgives_no_other(self):
        self.assertEqual(self.run_suite("shaky: a cause\n", shaky=SHAKY, broken="exit 1"), (1, "1 passed, 1 failed"))

    def test_a_test_whose_program_is_missing_has_failed(self):
        self.assertEqual(self.run_suite(fine="true", missing=""), (1, "1 passed, 1 failed"))

    def test_the_list_is_short_and_each_test_on_it_has_a_cause(self):
        self.assertLessEqual(len(summary.causes(summary.UNSTEADY.read_text())), 5)
        for line in ("e2e_notices", "e2e_notices:", "e2e_notices:  "):
            self.assertRaises(ValueError, summary.causes, line)

    def test_a_label_over_its_budget_is_named_and_one_far_over_it_fails(self):
        budget = budgets.BUDGET_MIN["quick"]
        for minutes, named, failed in ((budget - 1, False, False), (budget + 1, True, False), (2 * budget + 1, True, True)):
            lines, far_over = budgets.compare(f"quick    = {minutes * 60 * 4:.2f} sec*proc (3 tests)\n")
            self.assertEqual((bool(lines), far_over), (named, failed), minutes)

    def test_an_empty_cache_of_clang_tidy_breaks_no_budget(self):
        for name, failed in (("tidy_clang", False), ("tidy_text", True)):
            self.assertEqual(budgets.compare(f"9/9 Test #9: {name} ....   Passed  9000.00 sec\nfull    = 36100.00 sec*proc (9 tests)\n")[1], failed)


class Changed(unittest.TestCase):
    SUITES = {"relay": ("full", "frontend/relay"), "relay_many": ("long", "frontend/relay deploy/integrations/**"), "imap": ("full", "frontend/imap")}

    def chosen(self, *paths):
        tests = [{"name": name, "command": ["python3", f"{HERE}/{name}.py"], "properties": [{"name": "LABELS", "value": [label]}]}
                 for name, (label, _) in self.SUITES.items()]
        return changed.covering(set(paths), tests, {f"tests/support/{name}.py": f"# Covers: {names}\n" for name, (_, names) in self.SUITES.items()})

    def test_a_change_runs_the_suites_that_name_its_folder(self):
        self.assertEqual(self.chosen("frontend/relay/relay.c"), {"relay"})
        self.assertEqual(self.chosen("frontend/relay/relay.c", "frontend/imap/imap.h"), {"relay", "imap"})
        self.assertEqual(self.chosen("frontend/relay/README.md", "frontend/pop3/pop3.c"), set())

    def test_a_long_suite_runs_for_a_folder_that_no_short_one_names(self):
        self.assertEqual(self.chosen("deploy/integrations/haproxy/haproxy.cfg"), {"relay_many"})


class Merge(unittest.TestCase):
    def test_each_test_of_the_short_run_is_in_one_of_its_two_parts(self):
        for name, label, parts in (("unit_proto_base", "quick", {"basic"}), ("sim_mail", "full", {"basic"}), ("e2e_new", "full", {"rest"}),
                                   ("tidy_text", "quick", {"rest"}), ("unit_proto_base", "long", set())):
            test = {"name": name, "properties": [{"name": "LABELS", "value": [label]}]}
            self.assertEqual(ctest_merge.labels_of(test) - {label}, parts, name)

    def test_each_promise_has_a_basic_test_that_the_page_names(self):
        root = pathlib.Path(changed.ROOT)
        promises = (root / "deploy/docs/ARCHITECTURE.md").read_text().split("\n## ")[1]
        self.assertEqual(len(re.findall(r"^\d+\. \*\*", promises, re.M)), len(basic.PROMISES))
        for promise, name in basic.PROMISES.items():
            self.assertIn(f"| {promise} | `{name}` |", (root / "tests/README.md").read_text())

    def test_with_ci_only_the_test_that_needs_helm_may_be_skipped(self):
        for name, may in (("kubernetes_chart", True), ("kubernetes_manifests", False)):
            test = {"name": name, "command": ["true"], "properties": [{"name": "SKIP_RETURN_CODE", "value": 77}]}
            self.assertEqual("SKIP_RETURN_CODE" in ctest_merge.render(test, "", strict=True), may, name)


class Ports(unittest.TestCase):
    def test_a_port_is_free_although_a_child_has_inherited_its_probe(self):
        def bind_and_keep(s, address, bind=socket.socket.bind):
            self.enterContext(s.dup())
            bind(s, address)
        with mock.patch.object(socket.socket, "bind", bind_and_keep):
            port = ports.block()[0]
        with socket.create_server(("127.0.0.1", port)):
            self.assertTrue(ports.listens(port))


if __name__ == "__main__":
    unittest.main()
