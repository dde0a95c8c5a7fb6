#!/usr/bin/env python3
"""The program as a service: what it tells systemd, how ctl finds it, reloads, taken ports, manual pages and completion.

A datagram socket of the test stands in for systemd.
"""
# Covers: deploy/config/** deploy/program/service deploy/program/manual
# Covers: deploy/program deploy/program/launch deploy/program/commands deploy/program/roles

import ctypes
import json
import os
import pty
import queue
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest

import case
import pillarbox

TIMEOUT_S = 60
WATCHDOG_S = 2
NOBODY = 65534
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_ALL = 17, 0x4206, 0x4207, 0x40000000


def run(*argv, env=None, program=None, **more):
    return subprocess.run([program or pillarbox.binary(), *argv], capture_output=True, text=True, timeout=TIMEOUT_S,
                          env=dict(os.environ, **(env or {})), stdin=subprocess.DEVNULL, **more)


class Systemd:
    """The other end of NOTIFY_SOCKET."""

    def __init__(self, name):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(re.sub("^@", "\0", name))
        self.socket.settimeout(None)
        self.environment = {"NOTIFY_SOCKET": name}
        self.heard = []
        self.messages = queue.Queue()
        self.reader = threading.Thread(target=self.receive)
        self.reader.start()

    def receive(self):
        """The kernel queues only a few datagrams, so they are read at once, as systemd does it."""
        while message := self.socket.recv(4096):
            self.messages.put(message.decode().split("\n"))

    def close(self):
        self.socket.shutdown(socket.SHUT_RDWR)
        self.reader.join()
        self.socket.close()

    def next(self, seconds):
        """The assignments of one message; none after that time."""
        try:
            lines = self.messages.get(timeout=max(seconds, 0))
        except queue.Empty:
            return []
        self.heard += lines
        return lines

    def expect(self, pattern):
        deadline = time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            lines = self.next(deadline - time.monotonic())
            if any(re.match(pattern, line) for line in lines):
                return lines
        raise AssertionError(f"no {pattern} in {self.heard[-20:]}")

    def forget(self):
        while self.next(0):
            pass


class ServiceCase(unittest.TestCase):
    """A server whose keys stand in etc/pillarbox.yaml of its folder."""

    def prepare(self, settings=None, split=False):
        self.server = pillarbox.Server(settings, split=split)
        self.addCleanup(self.server.abandon)
        self.etc = os.path.join(self.server.folder, "etc")
        self.file = os.path.join(self.etc, "pillarbox.yaml")
        os.mkdir(self.etc)
        self.write()

    def write(self, changes=None):
        self.server.settings.update(changes or {})
        with open(self.file, "w") as f:
            f.writelines(f"{key}: {json.dumps(value)}\n" for key, value in self.server.settings.items())

    def launch(self, role, *options, env=None):
        """The role's process, with its .systemd."""
        systemd = Systemd(f"@{self.server.folder}/{role}" if role == "all" else os.path.join(self.server.folder, role + ".notify"))
        self.addCleanup(systemd.close)
        p = pillarbox.Process(role, [self.server.program, role, "--config", self.file, *options], self.server.folder,
                              dict(os.environ, **systemd.environment, **(env or {})))
        p.systemd = systemd
        self.server.processes.append(p)
        return p

    def serve(self, role, *options, env=None):
        p = self.launch(role, *options, env=env)
        p.systemd.expect("READY=1")
        return p

    def failure(self, role):
        """The status with which the role fails to start."""
        p = self.launch(role)
        status = p.systemd.expect("STATUS=(could not start|the configuration)")[0]
        self.assertNotEqual(p.process.wait(TIMEOUT_S), 0)
        self.assertNotIn("READY=1", p.systemd.heard)
        self.assertEqual(self.server.defects(), [])
        return status

    def as_nobody(self, *argv, env=None):
        if os.getuid() != 0:
            self.skipTest("only root can be another user")
        os.chmod(self.server.folder, 0o755)
        program = os.path.join(self.server.folder, "pillarbox")  # the build may lie where others cannot look
        if not os.path.exists(program):
            shutil.copy(self.server.program, program)
        return run(*argv, env=env, program=program, user=NOBODY, group=NOBODY, extra_groups=[], cwd=self.etc)


class Notify(ServiceCase):
    def test_a_life_is_told_from_start_to_stop(self):
        self.prepare()
        p = self.launch("all")
        self.assertEqual(p.systemd.expect("READY=1"), ["READY=1", "STATUS=serving"])
        self.assertEqual(self.server.get("/readyz")[0], 200)
        p.process.send_signal(signal.SIGHUP)
        since = p.systemd.expect("RELOADING=1")[1]
        self.assertAlmostEqual(int(since.removeprefix("MONOTONIC_USEC=")) / 1e6, time.monotonic(), delta=TIMEOUT_S)
        p.systemd.expect("READY=1")
        self.server.stop()
        p.systemd.expect("STOPPING=1")
        p.systemd.expect("EXTEND_TIMEOUT_USEC=55000000")
        self.assertNotIn("WATCHDOG=1", p.systemd.heard)

    def test_a_waiting_node_asks_for_time_and_the_others_do_not_wait_for_it(self):
        self.prepare({"cluster.start": "wait"}, split=True)
        watched = {"WATCHDOG_USEC": str(WATCHDOG_S * 1000000)}
        storage, frontend = self.launch("storage"), self.launch("frontend", env=watched)
        storage.systemd.expect("STATUS=waiting for `pillarbox ctl cluster init`")
        self.assertIn("storage does not answer", frontend.systemd.expect("READY=1")[1])
        frontend.systemd.expect("WATCHDOG=1")
        storage.systemd.forget()
        storage.systemd.expect("EXTEND_TIMEOUT_USEC=")
        self.assertNotIn("READY=1", storage.systemd.heard)
        run("ctl", "--config", self.file, "cluster", "init", check=True)
        storage.systemd.expect("READY=1")
        frontend.systemd.expect("STATUS=serving")
        self.serve("relay", "--set", "admin.listen=")
        self.server.stop()

    def test_a_refused_configuration_is_the_status(self):
        self.prepare({"imap.listn": "x", "log_level": "loud"})
        self.assertRegex(self.failure("all"), "refused: .*bad value 'loud'.* unknown key 'imap.listn'")

    def thread_stop(self, pid, name):
        """Stops one thread of our server, as a debugger does. Returns what lets it go on."""
        libc = ctypes.CDLL(None, use_errno=True)
        for task in os.listdir(f"/proc/{pid}/task"):
            with open(f"/proc/{pid}/task/{task}/comm") as f:
                if f.read().strip() != name:
                    continue
            if libc.ptrace(PTRACE_SEIZE, int(task), None, None) != 0:
                self.skipTest("ptrace: " + os.strerror(ctypes.get_errno()))
            libc.ptrace(PTRACE_INTERRUPT, int(task), None, None)
            os.waitpid(int(task), WAIT_ALL)
            return lambda: libc.ptrace(PTRACE_DETACH, int(task), None, None)
        self.fail(f"no thread {name}")

    def test_the_watchdog_starves_while_one_thread_stands_still(self):
        self.prepare({"frontend.threads": "2"})
        p = self.serve("all", env={"WATCHDOG_USEC": str(WATCHDOG_S * 1000000)})
        for thread, said in (("pb-loop-1", "event loop"), ("pb-writer", "storage writer")):
            for _ in range(3):  # by then each thread has begun
                p.systemd.expect("WATCHDOG=1")
            go_on = self.thread_stop(p.pid, thread)
            try:
                deadline = time.monotonic() + TIMEOUT_S
                while p.systemd.next(WATCHDOG_S):
                    self.assertLess(time.monotonic(), deadline, f"{thread} stands still: {p.systemd.heard[-9:]}")
            finally:
                go_on()
            p.systemd.expect("WATCHDOG=1")
            self.assertRegex(p.log(), f'"service.stuck".*"thread":"{said}"')
        self.server.stop()

    def test_lines_have_their_priority_only_in_the_journal(self):
        self.prepare({"tls.key": "missing"})
        for is_journal in (True, False):
            with tempfile.TemporaryFile("w+") as log:
                st = os.fstat(log.fileno())
                env = dict(os.environ, JOURNAL_STREAM=f"{st.st_dev}:{st.st_ino + (not is_journal)}", PILLARBOX_UNKNOWN="1")
                subprocess.run([self.server.program, "all", "--config", self.file], stderr=log, env=env, timeout=TIMEOUT_S)
                log.seek(0)
                found = {(line[:line.index("{")], json.loads(line[line.index("{"):])["level"]) for line in log}
            priorities = ("<6>", "<4>", "<3>") if is_journal else ("", "", "")
            self.assertEqual(found, set(zip(priorities, ("info", "warn", "error"))))


class Finding(ServiceCase):
    def test_ctl_finds_the_installed_server_unless_another_is_named(self):
        self.prepare()
        self.serve("all", "--set", "hostname=running.example.test")
        env = {"PILLARBOX_ETC": self.etc}
        run("ctl", "domain", "add", "example.test", env=env, cwd=self.etc, check=True)
        self.assertIn("running.example.test", run("ctl", "domain", "dns", "example.test", env=env, cwd=self.etc).stdout)
        self.write({"broken": "1"})
        self.assertIn("unknown key 'broken'", run("ctl", "status", env=env, cwd=self.etc).stderr)
        for options, more in ((["--data", "other"], {}), (["--set", "data_dir=other"], {}), ([], {"PILLARBOX_DATA_DIR": "other"})):
            self.assertIn("other/ctl.sock", run("ctl", *options, "status", env=dict(env, **more), cwd=self.etc).stderr)
        os.mkdir(os.path.join(self.etc, "pillarbox-data"))
        self.assertIn("./pillarbox-data/ctl.sock", run("ctl", "status", env=env, cwd=self.etc).stderr)
        self.server.stop()

    def test_other_users_are_told_to_use_sudo(self):
        self.prepare()
        self.serve("all")
        env = {"PILLARBOX_ETC": self.etc}
        self.assertRegex(self.as_nobody("ctl", "status", env=env).stderr, "ctl.sock.*sudo")
        os.chmod(self.file, 0o600)
        self.assertRegex(self.as_nobody("ctl", "status", env=env).stderr, "pillarbox.yaml.*sudo")
        self.assertRegex(self.as_nobody("reload", env=env).stderr, "another Unix user.*sudo")
        self.assertNotIn("config.reload", self.server.logs())
        self.assertIn("user add", self.as_nobody("ctl", "help", env=env).stdout)
        self.server.stop()


class Reload(ServiceCase):
    def reload(self, *options, status=0, env=None):
        """The lines of the report, without the processes' names."""
        r = run("reload", *options, env=dict(env or {}, PILLARBOX_ETC=self.etc), cwd=self.etc)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        self.reloaded = sorted(re.findall(r"^pillarbox (\w+), process", r.stdout, re.M))
        return [line for line in r.stdout.splitlines() if not line.startswith("pillarbox ")]

    def serial(self):
        with socket.create_connection(("127.0.0.1", self.server.ports["imaps"])) as plain:
            with ssl.create_default_context(cafile=self.server.ca).wrap_socket(plain, server_hostname="localhost") as tls:
                return int(tls.getpeercert()["serialNumber"], 16)

    def test_live_keys_are_applied_and_the_others_are_named_until_a_restart(self):
        self.prepare({"log_level": "error"})
        self.write({"confine.read_paths": self.server.folder})
        p = self.serve("all", "--set", "imap.errors_max=7", env={"PILLARBOX_SMTP_ERRORS_MAX": "7"})
        self.assertEqual(self.reload(), ["no key has changed", "certificates were read again"])
        self.assertNotIn("config.reload", p.log())
        certificate, key = self.server.authority.issue("other", serial=77)
        self.write({"log_level": "info", "tls.certificate": certificate, "tls.key": key, "hostname": "new.example.test",
                    "auth.insecure": "false", "imap.idle_timeout": "5 min", "imap.errors_max": "8", "smtp.errors_max": "8"})
        waiting = [f"needs a restart: {key}" for key in ("hostname", "auth.insecure", "imap.idle_timeout")]
        self.assertEqual(self.reload()[:-1], ["applied: log_level", "applied: tls.certificate", "applied: tls.key"] + waiting)
        self.assertEqual(self.serial(), 77)
        self.assertEqual(self.reload("--data", self.server.data)[:-1], waiting)
        with open(os.path.join(self.server.data, "running.yaml")) as f:
            self.assertRegex(f.read(), '(?s)hostname: "mail.example.test".*log_level: info')
        self.write({"hostname": "mail.example.test", "auth.insecure": "true"})
        p.process.send_signal(signal.SIGHUP)
        for _ in range(4):  # this is the fourth reload
            p.systemd.expect("READY=1")
        p.terminate()
        self.assertIn('"keys":"imap.idle_timeout"', p.log())
        self.assertEqual((p.process.returncode, self.server.defects()), (0, []))

    def test_a_mistake_changes_nothing(self):
        self.prepare()
        self.serve("all")
        good, serial = dict(self.server.settings), self.serial()
        for mistake, said in (({"imap.listn": "x"}, r"pillarbox.yaml:\d+: unknown key"), ({"tls.key": "missing"}, "missing"),
                              ({"imap.listen": good["smtp.listen"]}, "use the same address")):
            self.server.settings = dict(good, log_level="error")
            self.write(mistake)
            report = self.reload(status=1)
            self.assertRegex(report[0], "^refused: .*" + said)
            self.assertEqual(report[1], "no key was changed")
        self.write(dict(good))
        self.assertEqual(self.reload()[0], "no key has changed")
        self.assertEqual(self.serial(), serial)
        self.server.stop()

    def test_a_renewed_certificate_counts_although_the_file_is_gone(self):
        self.prepare()
        p = self.serve("all")
        os.remove(self.file)
        for new, old in zip(self.server.authority.issue("other", serial=77), (self.server.certificate, self.server.key)):
            os.replace(new, old)
        p.process.send_signal(signal.SIGHUP)
        p.systemd.expect("READY=1")
        self.assertEqual(self.serial(), 77)
        self.server.stop()

    def test_a_broken_further_certificate_is_refused_alone(self):
        self.prepare()
        self.serve("all")
        self.write({"log_level": "warn", "tls.more": "missing.pem:missing.key"})
        report = self.reload(status=1)
        self.assertEqual(report[:2], ["applied: log_level", "applied: tls.more"])
        self.assertRegex(report[2], "^refused: .*missing.pem")
        self.server.stop()

    def test_the_first_certificate_needs_a_restart(self):
        self.prepare({"tls.certificate": ""})
        self.write({"confine.read_paths": self.server.folder})
        self.serve("all")
        self.write({"log_level": "warn", "tls.certificate": self.server.certificate})
        self.assertEqual(self.reload(), ["applied: log_level", "needs a restart: tls.certificate"])
        self.assertEqual(self.reload(), ["needs a restart: tls.certificate"])
        self.server.stop()

    def test_a_configuration_from_a_pipe_is_kept(self):
        self.prepare()
        os.remove(self.file)
        os.mkfifo(self.file)
        p = self.launch("all")
        self.write()
        p.systemd.expect("READY=1")
        self.assertEqual(self.reload(), ["no key has changed", "certificates were read again"])
        self.server.stop()

    def test_separate_roles_are_found_by_their_file_or_their_id(self):
        self.prepare(split=True)
        self.serve("storage")
        frontend, relay = self.serve("frontend"), self.serve("relay", "--set", "admin.listen=")
        self.write({"log_level": "warn"})
        self.assertEqual(self.reload("--config", "../etc/pillarbox.yaml", env={"MAINPID": str(os.getpid())}).count("applied: log_level"), 3)
        self.reload("--config", self.file, env={"MAINPID": str(frontend.pid)})
        self.assertEqual(self.reloaded, ["frontend"])
        self.assertEqual(self.reload("--pid", str(relay.pid)), ["no key has changed"])
        self.reload("--data", self.server.data)
        self.assertEqual(self.reloaded, ["storage"])
        self.assertEqual(self.reload("--config", "other.yaml", status=1), [])
        self.server.stop()


class TakenPorts(ServiceCase):
    def hold(self, port, host="127.0.0.1"):
        self.enterContext(socket.create_server((host, port)))

    def test_a_failed_start_names_the_holder_of_each_port(self):
        self.prepare(split=True)
        self.hold(self.server.ports["smtp"])
        self.hold(self.server.ports["imaps"])
        self.hold(self.server.ports["pop3"], "127.0.0.2")
        self.hold(int(self.server.rpc.rpartition(":")[2]))
        status = self.failure("frontend")
        self.assertRegex(status, rf"is held by python\S* \(pid {os.getpid()}\)")
        self.assertEqual(re.findall(r"port \d+ \((.*?)\)", status), ["smtp.listen", "imaps.listen"])
        self.assertEqual(re.findall(r"port \d+ \((.*?)\)", self.failure("storage")), ["storage.listen"])
        self.hold(self.server.ports["admin"])
        self.assertEqual(re.findall(r"port \d+ \((.*?)\)", self.failure("relay")), ["admin.listen"])

    def test_another_user_learns_the_owner(self):
        self.prepare({"log_level": "error"})
        self.hold(self.server.ports["smtp"])
        r = self.as_nobody("frontend", "--config", self.file, "--set", "tls.certificate=")
        self.assertIn("(smtp.listen) is held by a process of user root", r.stderr)


class Manual(unittest.TestCase):
    def page(self, name):
        if not shutil.which("mandoc"):
            self.skipTest("mandoc is not installed")
        roff = run("manual", name, check=True).stdout
        lint = subprocess.run(["mandoc", "-Tlint", "-Wwarning"], input=roff, capture_output=True, text=True)
        self.assertEqual(lint.stdout + lint.stderr, "")
        shown = subprocess.run(["mandoc", "-Tascii", "-Owidth=1000"], input=roff, capture_output=True, text=True, check=True).stdout
        return " ".join(re.sub(".\b", "", shown).split())

    def test_the_pages_say_all_that_the_program_says(self):
        for name, argv, lines in (("pillarbox.8", ["help"], r"^  \w+ +(.*)"), ("pillarbox-ctl.8", ["ctl", "help"], r"^ +([^- ].*)"),
                                  ("pillarbox.yaml.5", ["config"], r"^(?:# |(?=\w))((?:[^:\n]|:(?= ))*?)(?:: .*)?$")):
            page = self.page(name)
            said = re.findall(lines, run(*argv, check=True).stdout, re.M)
            self.assertGreater(len(said), 8)
            for line in said:
                self.assertIn(" ".join(line.replace("`", "").split()), page.replace("`", ""))

    def test_bash_completes_on_a_terminal(self):
        master, slave = pty.openpty()
        folder = self.enterContext(tempfile.TemporaryDirectory())
        open(os.path.join(folder, "mine.yaml"), "w").close()
        env = dict(os.environ, PATH=os.path.dirname(pillarbox.binary()) + ":" + os.environ["PATH"], TERM="dumb", HISTFILE="",
                   INPUTRC="/dev/null")
        bash = subprocess.Popen(["bash", "--norc", "-i"], stdin=slave, stdout=slave, stderr=slave, cwd=folder, env=env,
                                start_new_session=True)
        self.addCleanup(bash.wait)
        self.addCleanup(bash.kill)

        def typed(keys):
            """The line that these keys make."""
            os.write(master, keys.encode() + b"\x01printf '<%s>' \"\x05\"\n")
            shown = ""
            while not re.search("<pillarbox.*>", shown):
                self.assertTrue(select.select([master], [], [], TIMEOUT_S)[0], shown)
                shown += os.read(master, 4096).decode()
            return re.search("<(pillarbox.*)>", shown).group(1)

        os.write(master, b'eval "$(pillarbox completion bash)"\n')
        for keys, line in (("pillarbox fr\t--c\tmi\t", "pillarbox frontend --config mine.yaml "),
                           ("pillarbox all --set log_l\td\t", "pillarbox all --set log_level=debug "),
                           ("pillarbox ctl --data d us\tpa\t", "pillarbox ctl --data d user passwd "),
                           ("pillarbox ctl domain add a.test --no-\t", "pillarbox ctl domain add a.test --no-dkim "),
                           ("pillarbox completion z\t", "pillarbox completion zsh ")):
            self.assertEqual(typed(keys), line)


if __name__ == "__main__":
    case.main()
