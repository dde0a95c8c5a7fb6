#!/usr/bin/env python3
"""What the log says after a crash or an error. tests/support/crash_probe.c causes the crashes in the stripped, confined release program."""
# Covers: proto/base proto/rpc frontend/net deploy/package deploy/program/confine

import imaplib
import json
import os
import pathlib
import re
import signal
import smtplib
import subprocess
import sys
import tempfile
import unittest

import pillarbox
from polling import DEADLINE_S, eventually

RELEASE = os.environ.get("PB_RELEASE_BIN", pillarbox.ROOT + "/build/release/program/pillarbox")
CALLER = "tls_io_ssl_new"  # the function that calls SSL_new


def output(*argv):
    return subprocess.run(argv, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def events(log, name):
    return [json.loads(line[line.index("{"):]) for line in log.splitlines() if f'"event":"{name}"' in line]


class Crashes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="pb-crash-"))
        cls.program, cls.probe = cls.folder + "/pillarbox", cls.folder + "/probe.so"
        output("strip", "-o", cls.program, RELEASE)
        output(pillarbox.ROOT + "/deploy/package/symbols.sh", RELEASE, cls.folder)
        output("cc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-o", cls.probe, pillarbox.ROOT + "/tests/support/crash_probe.c")

    def start(self, how="", wrapper=()):
        self.server = pillarbox.Server({"confine.enabled": "true"}, split=False, program=self.program)
        self.addCleanup(self.server.abandon)
        self.server.environment = {"LD_PRELOAD": self.probe, "PB_CRASH": how} if how else {}
        self.server.wrapper = list(wrapper)
        [self.process] = self.server.start().processes
        self.assertIn("Seccomp:\t2", pathlib.Path(f"/proc/{self.process.pid}/status").read_text())

    def reports(self, number):
        self.assertEqual(self.process.process.wait(DEADLINE_S), -number, self.process.log())
        self.assertNotIn("confine.refused", self.process.log())
        return events(self.process.log(), "process.crashed")

    def crash(self, how, number=signal.SIGSEGV):
        self.start(how)
        client = smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], "client.test", DEADLINE_S)
        self.addCleanup(client.close)
        client.ehlo()
        client.putcmd("STARTTLS")
        return self.reports(number)

    def resolve(self, report, frames=None):
        """Runs the manual's command on the first frames, or on all."""
        symbols = f"{self.folder}/pillarbox-symbols_{report['build_id']}.debug"
        return output("addr2line", "-f", "-i", "-p", "-e", symbols, *report["frames"].split()[:frames])

    def test_a_crash_on_a_fiber_resolves_to_its_function(self):
        [report] = self.crash("caller", signal.SIGILL)
        self.assertEqual(list(report), ["ts", "level", "event", "msg", "signal", "code", "thread", "version", "build_id", "frames"])
        self.assertEqual((report["signal"], report["version"]), ("SIGILL", output(self.program, "version").split()[1]))
        self.assertRegex(report["thread"], "^pb-loop")
        self.assertRegex(self.resolve(report, 1), CALLER + r" at .*proto/tls/tls_io\.c:\d+")
        self.assertRegex(self.resolve(report), r"(?s)frontend/smtp/cmd/starttls\.c:\d+.*fiber_main at")

    def test_the_callers_are_found_from_within_libc_and_after_a_null_call(self):
        for how, number, first in (("libc", signal.SIGSEGV, r"^libc\.so"), ("abort", signal.SIGABRT, r"^libc\.so"), ("null call", signal.SIGSEGV, r"^\? probe")):
            with self.subTest(how):
                [report] = self.crash(how, number)
                self.assertRegex(report["frames"], first)
                self.assertRegex(self.resolve(report), f"(?s){CALLER} at.*fiber_main at")

    def test_the_overflow_of_a_fibers_stack_is_reported(self):
        [report] = self.crash("overflow")
        self.assertRegex(report["frames"], r"^(probe\.so\+0x[0-9a-f]+ ?){20,}$")

    def test_the_content_of_a_smashed_stack_is_not_logged(self):
        [report] = self.crash("smash")
        self.assertRegex(report["frames"], r"^probe\.so\+0x[0-9a-f]{1,5}( \?)?$")
        [report] = self.crash("return to data")
        self.assertRegex(report["frames"], r"^probe\.so\+0x[0-9a-f]{1,5} \?$")

    def test_two_crashing_threads_write_one_report(self):
        self.assertEqual(len(self.crash("two threads")), 1)

    def test_a_crash_under_the_lock_of_the_log_loses_no_line(self):
        [report] = self.crash("log lock")
        self.assertIn("log_out at", self.resolve(report, 2))
        self.assertRegex(self.process.log(), r"(?s)smtp\.starttls.*process\.crashed")

    def test_the_process_dies_by_its_signal_if_stderr_accepts_nothing(self):
        for how in ("full pipe", "closed pipe", "hanging write"):
            with self.subTest(how):
                self.assertEqual(self.crash(how), [])

    def test_signals_from_outside_are_reported_with_the_priority_of_the_journal(self):
        for number in (signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGTRAP):
            with self.subTest(number.name):
                self.start(wrapper=["sh", "-c", 'export JOURNAL_STREAM=$(stat -L -c %d:%i /dev/stderr); exec "$@"', "sh"])
                self.process.process.send_signal(number)
                [report] = self.reports(number)
                self.assertEqual(report["signal"], number.name)
                self.assertLessEqual(report["code"], 0)
                self.assertRegex(self.process.log(), r"(?m)^<3>\{.*process\.crashed")


class Origins(unittest.TestCase):
    def source_line(self, place):
        path, line = re.fullmatch(r"(\w[\w/]+\.[ch]):(\d+)", place).groups()
        return pathlib.Path(pillarbox.ROOT, path).read_text().splitlines()[int(line) - 1]

    def login(self, server):
        client = imaplib.IMAP4("127.0.0.1", server.ports["imap"], DEADLINE_S)
        client.login("anna@example.test", server.passwords["anna@example.test"])
        return client

    def test_storage_names_the_origin_of_an_error_that_the_frontend_receives(self):
        server = pillarbox.Server().start()
        self.addCleanup(server.stop)
        server.ctl("domain", "add", pillarbox.DOMAIN)
        server.add_user("anna")
        with self.login(server) as client:
            client.create("a-damaged-folder")
            client.create("a-sound-folder")  # the replica would not start if its last log entry were damaged
        # A new store adds checksums to its rows shortly after its first start.
        eventually(lambda: "checksums=yes" in server.ctl("scrub", "status").stdout, "checksums")
        for process in reversed(server.processes):
            self.assertEqual(process.terminate(), 0)
        store = pathlib.Path(server.data, "volume.mdb")
        store.write_bytes(store.read_bytes().replace(b"a-damaged-folder", b"a-damaged-FOLDER"))  # The keys stay in order.
        with self.login(server.restart()) as client:
            for _ in range(3):
                status, text = client.list()
                self.assertEqual((status, text), ("NO", [b"[CORRUPTION] Stored data is damaged"]))
        server.await_log(r"(?s)(imap\.command.*){3}")
        [answered] = events(server.logs(), "rpc.failed")
        self.assertIn("ERR_HERE(ERR_CORRUPT)", self.source_line(answered["err_at"]))
        self.assertIn("ERR_RECEIVED(", self.source_line(events(server.logs(), "imap.command")[0]["err_via"]))


if __name__ == "__main__":
    if not os.path.exists(RELEASE):
        print("skipped: this needs the release build")
        sys.exit(pillarbox.SKIP)
    unittest.main()
