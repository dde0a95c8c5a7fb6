#!/usr/bin/env python3
"""Tests the runner on small trees of its own."""

import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import basic
import budgets
import changed
import execute
import fingerprint
import history
import plan
import schedule
from catalog import ROOT, Test

SUPPORT = ROOT / "tests/support"
sys.path.append(str(SUPPORT))
import ports  # noqa: E402
from polling import eventually  # noqa: E402

FAILS_ONCE = "mkdir seen && echo the first time && exit 1; true"
# A server as the suites start it, in a folder that is gone when the test ends.
SERVER = (f"PYTHONPATH={SUPPORT} {sys.executable} -B -c \"import pillarbox, tempfile; folder = tempfile.TemporaryDirectory(); "
          "p = pillarbox.Process('all', ['echo', 'a log line'], folder.name); p.process.wait(); assert p.log() == 'a log line\\n'\"")


class TreeCase(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="pb-suite-")))
        self.build, self.logs = self.root / "build/asan", self.root / "build/log"

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)
        return str(self.root / name)

    def declare(self, properties="", **commands):
        rows = [f"add_test({name} {f'sh -c [=[{command}]=]' if command else '/no/program'})\n" for name, command in commands.items()]
        self.write("build/asan/CTestTestfile.cmake", "".join(rows) + f"set_tests_properties({' '.join(commands)} PROPERTIES LABELS long {properties})\n")

    def start(self, *options, **environment):
        return subprocess.Popen([sys.executable, "-B", ROOT / "tests/runner/run_tests.py", "--root", self.root, *options],
                                env=os.environ | {"CI": ""} | environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def verdict_of(self, runner):
        self.shown = runner.communicate(timeout=300)[0]
        return runner.returncode, self.shown.splitlines()[-1]

    def verdict(self, *options, **environment):
        return self.verdict_of(self.start(*options, **environment))

    def kept(self):
        return sorted((path.parent.name, path.read_text().strip()) for path in self.logs.glob("*/*/*"))


class Verdict(TreeCase):
    def test_a_wrong_option_is_refused_with_its_reason(self):
        self.declare(fine="true")
        for option, value, reason in (("--stress", "-1", "positive"), ("--name", "a/b", "only letters"), ("--builds", "tsan", "does not exist")):
            status, last_line = self.verdict(option, value)
            self.assertEqual(status, 2)
            self.assertIn(reason, last_line)

    def test_a_run_that_passes_keeps_no_logs(self):
        self.declare(fine=SERVER, skipped="exit 77")
        self.assertEqual(self.verdict(), (0, "1 passed, 0 failed, 1 skipped"))
        self.assertEqual(self.kept(), [])

    def test_a_test_gets_no_second_try_and_its_logs_stay(self):
        self.declare(fine=SERVER, shaky=f"{SERVER}; {FAILS_ONCE}")
        self.assertEqual(self.verdict(), (1, "1 passed, 1 failed"))
        self.assertEqual(self.kept(), [("shaky", "a log line"), ("shaky", "the first time")])

    def test_a_missing_program_a_crash_and_a_hang_are_failures(self):
        self.declare("TIMEOUT 1", missing="", crashes="kill -KILL $$", hangs="sleep 600")
        self.assertEqual(self.verdict(), (1, "0 passed, 3 failed"))

    def test_with_ci_only_the_test_that_needs_helm_may_be_skipped(self):
        self.declare(kubernetes_chart="exit 77", other="exit 77", one_case="echo '[  SKIPPED ]'")
        self.assertEqual(self.verdict(CI="true"), (1, "0 passed, 2 failed, 1 skipped"))

    def test_a_selection_without_tests_is_an_error(self):
        self.declare(fine="true")
        self.assertEqual(self.verdict("--only", "fin"), (2, "fin must select at least one test, but selects 0"))

    def test_the_record_has_the_cpu_time_of_descendants_and_not_their_waiting(self):
        self.declare(works=f"{sys.executable} -c 'import time\nwhile time.process_time() < 0.5: pass'; true", waits="sleep 1; false")
        self.verdict()
        records = {row["name"]: row for row in map(json.loads, (self.logs / "results.jsonl").read_text().splitlines())}
        self.assertEqual([records[name]["result"] for name in ("works", "waits")], ["passed", "failed"])
        self.assertTrue(records["waits"]["cpu_s"] < 0.5 <= records["works"]["cpu_s"] and records["waits"]["elapsed_s"] >= 1, records)

    def test_stress_repeats_a_test_beside_busy_loops_until_it_fails(self):
        self.declare(third_fails="echo >>runs; until [ -e go ]; do sleep 0.1; done; [ $(wc -l <runs) != 3 ]")
        runner = self.start("--stress", "5", PB_JOBS="1")
        eventually((self.build / "runs").exists, "the first attempt")
        children = pathlib.Path(f"/proc/{runner.pid}/task/{runner.pid}/children").read_text().split()
        (self.build / "go").touch()
        self.assertEqual(self.verdict_of(runner), (1, "2 passed, 1 failed, 2 not run"))
        self.assertEqual([os.path.exists(f"/proc/{pid}") for pid in children], [False] * 3)

    def test_without_namespaces_an_interrupted_test_can_clean_up(self):
        self.declare(waits="trap 'touch cleaned; exit 1' INT; touch started; for i in $(seq 600); do sleep 1; done")
        runner = self.start(PB_NAMESPACES="0")
        eventually((self.build / "started").exists, "the test")
        runner.send_signal(signal.SIGINT)
        self.assertEqual(self.verdict_of(runner), (1, "0 passed, 0 failed, 1 not run"))
        self.assertTrue((self.build / "cleaned").exists())

    @unittest.skipUnless(execute.namespace_prefix(), "the system does not allow namespaces")
    def test_a_test_has_its_own_ports_and_leaves_no_process(self):
        port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        self.declare(binds=f"{sys.executable} -c \"import socket; s = socket.create_server(('127.0.0.1', {port})); socket.create_connection(s.getsockname())\"",
                     leaves="exec 9>lock; flock 9; setsid -f sleep 60; sleep 0.2")
        self.assertEqual(self.verdict(), (0, "2 passed, 0 failed"))
        subprocess.run(["flock", "--nonblock", self.build / "lock", "true"], check=True)
        self.assertEqual(self.verdict("--only", "binds", PB_NAMESPACES="0"), (1, "0 passed, 1 failed"))


class Resume(TreeCase):
    def test_only_what_has_not_passed_runs_and_earlier_failures_stay_in_the_verdict(self):
        self.declare(fine="echo >>runs", shaky=FAILS_ONCE)
        self.assertEqual(self.verdict(), (1, "1 passed, 1 failed"))
        for reused in (1, 2):
            self.assertEqual(self.verdict("--resume"), (0, f"2 passed, 0 failed, {reused} of the passes from earlier runs, 1 earlier failures"))
            self.assertRegex(self.shown, "Failed earlier: shaky.*INTERMITTENT")
        self.assertEqual((self.build / "runs").read_text(), "\n")
        self.assertEqual(self.verdict("--resume", CI="true"), (0, "2 passed, 0 failed"))
        self.write("tests/data/new", "")
        self.assertEqual(self.verdict("--resume"), (0, "2 passed, 0 failed"))
        self.assertEqual((self.build / "runs").read_text(), "\n" * 3)

    def test_a_pass_does_not_count_if_its_inputs_changed_during_the_run(self):
        self.declare(edits="echo new >../../data")
        for options in ([], ["--resume"]):
            self.write("data", "old")
            self.assertEqual(self.verdict(*options), (0, "1 passed, 0 failed"))

    def test_a_later_failure_cancels_a_pass(self):
        self.declare(passes_once="mkdir once")
        self.assertEqual([self.verdict(*options)[0] for options in ([], ["--name", "other"], ["--resume"])], [0, 1, 1])

    def test_an_interrupted_run_fails_and_can_be_resumed(self):
        self.declare("RUN_SERIAL ON", first="mkdir once", second="mkdir seen && sleep 600; true")
        runner = self.start()
        eventually((self.build / "seen").exists, "the second test")
        runner.send_signal(signal.SIGTERM)
        self.assertEqual(self.verdict_of(runner), (1, "1 passed, 0 failed, 1 not run"))
        with (self.logs / "results.jsonl").open("a") as f:
            f.write('{"name": "half a li')
        self.assertEqual(self.verdict("--resume"), (0, "2 passed, 0 failed, 1 of the passes from earlier runs"))
        self.assertEqual(len(history.load(self.logs / "results.jsonl")), 2)

    def test_a_fingerprint_follows_the_inputs_of_its_test_only(self):
        inputs = {"tests/e2e/a.py": "import rig", "tests/support/rig.py": "run('tool.py')", "tests/data/mail": "",
                  "tests/support/tool.py": '"""smtp_e2e.py"""  # smtp_e2e.py', "tests/support/peer.py": "", "deploy/scripts/start.sh": "", "build/pillarbox": ""}
        files = inputs | {"tests/e2e/smtp_e2e.py": "", "tests/unit/a_test.cc": '/* See tests/e2e/smtp_e2e.py. */\nrun("tests/support/peer.py 1");', "README.md": ""}
        paths = {name: self.write(name, text) for name, text in files.items()}
        test = Test("e2e_a", ["python3", paths["tests/e2e/a.py"]], {"PB_BIN": paths["build/pillarbox"]})
        for name, text in files.items():
            before = fingerprint.Fingerprints(self.root).of(test)
            self.write(name, text + " ")
            self.assertEqual(fingerprint.Fingerprints(self.root).of(test) != before, name in inputs, name)

    def test_a_new_version_alone_does_not_change_a_program(self):
        def digest(version, index):
            self.write("deploy/scripts/version.sh", f"echo {version}")
            script = shutil.copy(ROOT / "deploy/cmake/version.cmake", self.write("deploy/cmake/version.cmake", ""))
            self.write("main.c", f"extern const char version_full[]; int main(void) {{ return version_full[{index}]; }}")
            subprocess.run(f"cmake -DOUT=version.c -P {script} && cc -g main.c version.c", shell=True, cwd=self.root, check=True)
            return fingerprint.file_digest(self.root / "a.out")
        self.assertEqual(digest("0.1.0", 1), digest("0.1.0+20270101.1.gabcdef0.dirty", 1))
        self.assertNotEqual(digest("0.1.0", 1), digest("0.1.0", 2))


class Costs(unittest.TestCase):
    def test_a_label_over_its_budget_is_named_and_one_far_over_it_fails(self):
        for name, share, named, failed in (("a", 0.9, False, False), ("a", 1.1, True, False), ("a", 2.1, True, True), ("tidy_clang", 9, False, False)):
            lines, far_over = budgets.compare([Test(name, [], labels={"quick"})], {name: share * budgets.BUDGETS_S["quick"]})
            self.assertEqual((bool(lines), far_over), (named, failed), share)

    def test_a_slow_machine_does_not_raise_a_cost(self):
        with mock.patch("time.thread_time", side_effect=[0, 3 * budgets.REFERENCE_S] * 3):
            slowness = budgets.Calibration().slowness()
        self.assertEqual(history.costs([history.Record("a", "passed", 30, 60, slowness, "", "", False, "")])["a"], history.Cost(10, 60, 0.5))

    def started(self, tests, cores=2, isolated=True, cores_each=1):
        scheduler = schedule.Scheduler({test.name: history.Cost(cores=cores_each) for test in tests}, cores, isolated)
        scheduler.running_max = len(tests)
        running = []
        while test := scheduler.next_test([test for test in tests if test not in running], running, idle=False):
            running.append(test)
        return len(running)

    def test_more_tests_run_on_more_cores_and_when_they_mostly_wait(self):
        tests = [Test(str(i), [], locks={"cluster_net_1"}) for i in range(50)]
        self.assertEqual([self.started(tests), self.started(tests, cores=16), self.started(tests, cores_each=0.5)], [2, 20, 5])
        self.assertEqual(self.started(tests, isolated=False), 1)

    def test_a_test_of_a_time_limit_runs_alone(self):
        tests = [Test("timed", [], alone=True), Test("other", [])]
        self.assertEqual([self.started(tests), self.started(tests[::-1])], [1, 1])


class Changed(unittest.TestCase):
    SUITES = {"relay": ("full", "frontend/relay"), "relay_many": ("long", "frontend/relay deploy/integrations/**"), "imap": ("full", "frontend/imap")}

    def chosen(self, *paths):
        tests = [Test(name, ["python3", f"{SUPPORT}/{name}.py"], labels={label}) for name, (label, _) in self.SUITES.items()]
        return changed.covering(set(paths), tests, {f"tests/support/{name}.py": f"# Covers: {names}\n" for name, (_, names) in self.SUITES.items()})

    def test_a_change_runs_the_suites_that_name_its_folder(self):
        self.assertEqual(self.chosen("frontend/relay/relay.c"), {"relay"})
        self.assertEqual(self.chosen("frontend/relay/relay.c", "frontend/imap/imap.h"), {"relay", "imap"})
        self.assertEqual(self.chosen("frontend/relay/README.md", "frontend/pop3/pop3.c"), set())

    def test_a_long_suite_runs_for_a_folder_that_no_short_one_names(self):
        self.assertEqual(self.chosen("deploy/integrations/haproxy/haproxy.cfg"), {"relay_many"})


class Plan(unittest.TestCase):
    def test_each_test_of_the_short_run_is_in_one_of_its_two_parts(self):
        for name, label, parts in (("unit_proto_base", "quick", {"basic"}), ("sim_mail", "full", {"basic"}), ("e2e_new", "full", {"rest"}),
                                   ("tidy_text", "quick", {"rest"}), ("unit_proto_base", "long", set())):
            self.assertEqual(plan.variants(Test(name, [], labels={label}), ROOT)[0].labels - {label}, parts, name)

    def test_each_promise_has_a_basic_test_that_the_page_names(self):
        root = pathlib.Path(changed.ROOT)
        promises = (root / "deploy/docs/ARCHITECTURE.md").read_text().split("\n## ")[1]
        self.assertEqual(len(re.findall(r"^\d+\. \*\*", promises, re.M)), len(basic.PROMISES))
        for promise, name in basic.PROMISES.items():
            self.assertIn(f"| {promise} | `{name}` |", (root / "tests/README.md").read_text())

    def programs(self, name, alone=False, **environment):
        variants = plan.variants(Test(name, [], {"PB_BIN": ""} | environment, {"full"}, alone=alone), pathlib.Path())
        return {"long" if "long" in test.labels else "short": os.path.dirname(test.environment["PB_BIN"]) for test in variants}

    def test_a_suite_that_loses_its_sanitizers_has_them_in_the_long_run(self):
        self.assertEqual(self.programs("e2e_new"), {"short": "release/tests/program", "long": "asan/tests/program"})
        for name in (*basic.PROMISES.values(), "e2e_hostile_lines", "e2e_notices"):
            self.assertEqual(self.programs(name), {"short": "asan/tests/program"}, name)

    def test_a_suite_can_ask_for_the_installed_program(self):
        self.assertEqual(self.programs("e2e_hostile_logins", alone=True, PB_REAL_HASH="1"), {"short": "release/program"})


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
