#!/usr/bin/env python3
"""Tests the scripts that run tests and print their results, on small ctest folders of its own."""

import os
import subprocess
import sys
import tempfile
import unittest

import budgets
import changed
import ctest_merge

HERE = os.path.dirname(os.path.abspath(__file__))


class Summary(unittest.TestCase):
    def run_suite(self, **commands):
        """(exit status, lines shown) of a run of these shell commands."""
        with tempfile.TemporaryDirectory(prefix="pb-suite-") as folder:
            with open(os.path.join(folder, "CTestTestfile.cmake"), "w") as f:
                for name, command in commands.items():
                    f.write(f"add_test({name} sh -c [=[cd {folder}; {command}]=])\n")
            ctest = subprocess.run(["ctest", "--test-dir", folder, "--output-on-failure", "--repeat", "until-pass:2"],
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)
        shown = subprocess.run([sys.executable, os.path.join(HERE, "summary.py")], input=ctest.stdout, stdout=subprocess.PIPE, check=True, timeout=60)
        return ctest.returncode, shown.stdout.decode().splitlines()

    def test_what_passes_the_second_time_is_named_and_the_run_is_fine(self):
        status, lines = self.run_suite(fine="true", shaky="mkdir seen && exit 1; true", never_seen_before="true")
        self.assertEqual(status, 0)
        named = [i for i, line in enumerate(lines) if line.startswith("Unsteady")]
        self.assertEqual([lines[i] for i in named], ["Unsteady, passed only when run again: shaky"])
        self.assertIn("100% tests passed, 0 tests failed out of 3", lines[named[0] + 1:], "ctest's own summary comes last")

    def test_what_fails_twice_fails_the_run(self):
        status, lines = self.run_suite(fine="true", broken="exit 1")
        self.assertNotEqual(status, 0)
        self.assertFalse([line for line in lines if line.startswith("Unsteady")])

    def test_a_label_over_its_budget_is_named_and_one_far_over_it_fails(self):
        budget = budgets.BUDGET_MIN["quick"]
        for minutes, named, failed in ((budget - 1, False, False), (budget + 1, True, False), (2 * budget + 1, True, True)):
            lines, far_over = budgets.compare(f"quick    = {minutes * 60 * 4:.2f} sec*proc (3 tests)\n")
            self.assertEqual((bool(lines), far_over), (named, failed), minutes)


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
    def test_with_ci_only_the_test_that_needs_helm_may_be_skipped(self):
        for name, may in (("kubernetes_chart", True), ("kubernetes_manifests", False)):
            test = {"name": name, "command": ["true"], "properties": [{"name": "SKIP_RETURN_CODE", "value": 77}]}
            self.assertEqual("SKIP_RETURN_CODE" in ctest_merge.render(test, "", strict=True), may, name)


if __name__ == "__main__":
    unittest.main()
