"""Sending from the first minute, and that nothing leaves the machine unless somebody asks for it.

All runs in a network namespace that has only loopback, under strace, which notes every address that a process turns to."""
# Covers: deploy deploy/scripts

import contextlib
import imaplib
import json
import os
import pty
import re
import shutil
import signal
import smtplib
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

import case
import pillarbox
from certificates import Authority
from dns_lab import DnsLab
from polling import eventually
from remote import Remote

QUICKSTART = os.path.join(pillarbox.ROOT, "deploy", "quickstart.sh")
DEV_CLUSTER = os.path.join(pillarbox.ROOT, "deploy", "scripts", "dev_cluster.sh")
FRIEND = "friend@plain.test"
ADDRESS = re.compile(r'sin6?_port=htons\((\d+)\)[^}]*?"([0-9a-f.:]+)"')
OWN = {("127.0.0.1", 2000 + p) for p in (525, 587, 465, 424, 110, 995, 143, 993, 419, 80, 88, 443)}  # the script tries its ports
SMALL_CLUSTER = ("--nodes", "1", "--frontends", "1", "--shards", "2", "--users", "1", "--insecure-auth")
QUIET_S = 2.5  # a relay would have begun by then


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="pb-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.calls = os.path.join(self.folder, "calls")
        # -D: the traced program keeps the process id, and so gets the signals. LeakSanitizer cannot run under strace.
        self.strace = ["env", "ASAN_OPTIONS=detect_leaks=0", "strace", "-D", "-f", "--seccomp-bpf", "-qq", "-s0", "-o", self.calls,
                       "-e", "connect,sendto,sendmsg,sendmmsg"]
        # A user's environment, without what keeps the other tests' mail at home.
        self.environment = {k: v for k, v in os.environ.items() if not k.startswith("PILLARBOX_")} | {"PB_BIN": pillarbox.binary()}

    def turned_to(self):
        with open(self.calls) as f:
            return {(address, int(port)) for port, address in ADDRESS.findall(f.read())}

    @contextlib.contextmanager
    def quickstart(self, *options, stdin=""):
        """Yields what it has printed."""
        argv = self.strace + [QUICKSTART, "--data", os.path.join(self.folder, "my mail"), "--set", "storage.shards=2", "--set", "log_level=error", *options]
        with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=self.environment) as script:
            try:
                script.stdin.write(stdin)
                script.stdin.close()
                text = ""
                while "Ctrl-C" not in text:
                    line = script.stdout.readline()
                    self.assertTrue(line, text)
                    text += line
                yield text
            finally:
                script.send_signal(signal.SIGTERM)

    def submit(self, port, user, password):
        with smtplib.SMTP("127.0.0.1", port, local_hostname="client.test") as c:
            c.login(user, password)
            c.sendmail(user, [FRIEND], f"From: {user}\r\n\r\nhello\r\n")
        time.sleep(QUIET_S)

    def dev(self, *argv):
        return subprocess.check_output(argv, env=dict(self.environment, PILLARBOX_DEV_DIR=os.path.join(self.folder, "dev")), timeout=200)

    def paste(self, command):
        return subprocess.run(["bash", "-c", command], check=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60).stdout

    def write_to_friend(self, text):
        """By the command that the script has printed. Returns the conversation."""
        command = re.search(r"printf 'From.*?--upload-file -", text, re.S).group(0)
        return self.paste(re.sub(r"bob@[a-z.]+", FRIEND, command) + " -v")

    def ctl(self, text, words):
        return self.paste(re.search(f".* {words}.*", text).group(0))


class Sending(Case):
    def test_a_domain_of_ones_own_sends_signed_mail_to_the_mx(self):
        with Remote() as remote, DnsLab("plain.test MX 10 mx.plain.test\nmx.plain.test A 127.0.0.1") as lab:
            settings = dict(lab.settings(), **{"relay.port": remote.port})
            with self.quickstart("--domain", "Mine.test", *(w for k, v in settings.items() for w in ("--set", f"{k}={v}"))) as text:
                self.write_to_friend(text)
                message, = remote.wait_messages()
                self.assertRegex(self.ctl(text, "domain dns"), r"MX\s+10 mail\.mine\.test\.")
        self.assertEqual((message.connection.helo, message.sender, message.recipients), ("mail.mine.test", "alice@mine.test", [FRIEND]))
        self.assertEqual(message.data.count(b"d=mine.test"), 2)

    def test_held_mail_says_why_and_a_later_run_sends_through_a_smarthost(self):
        with self.quickstart() as text:
            self.assertRegex(self.write_to_friend(text), "< 250 .*example.test exists nowhere")
            time.sleep(QUIET_S)
            self.assertIn("example.test exists nowhere", self.ctl(text, "queue list"))
        self.assertEqual(self.turned_to(), OWN)
        with Remote(certificate=Authority(self.folder).issue("smarthost"), users={"me": "se cret"}) as remote:
            with self.quickstart("--domain", "mine.test", "--smarthost", f"127.0.0.1:{remote.port}", "--smarthost-user", "me", stdin="se cret\n") as text:
                self.write_to_friend(text)
                remote.wait_messages()
        self.assertEqual([(m.sender, bool(m.connection.tls)) for m in remote.messages], [("alice@mine.test", True)])
        self.assertEqual(self.turned_to(), OWN | {("127.0.0.1", remote.port)})

    def test_a_vacation_reply_reaches_the_other_user_while_mail_for_others_is_held(self):
        with self.quickstart() as text:
            ctl = re.search(r"Operate it: (.*) help", text)[1]
            script = f'require ["vacation", "copy"]; vacation "I am away."; redirect :copy "{FRIEND}";'
            self.paste(f"echo '{script}' | {ctl} sieve put bob@example.test --activate --no-wait")
            self.paste(re.search(r"printf 'From.*?--upload-file -", text, re.S)[0])
            alice = re.search(r"--user (alice@\S+)", text)[1]
            read = re.sub(r"bob@\S+", alice, re.search(r"curl .*MAILINDEX.*", text)[0])
            eventually(lambda: "I am away." in self.paste(read + " || true"), "the reply")
            self.assertIn(FRIEND, self.ctl(text, "queue list"))
        self.assertEqual(self.turned_to(), OWN)

    def test_a_password_is_kept_for_its_login_only(self):
        with Remote(certificate=Authority(self.folder).issue("smarthost"), users={"me": "one", "other": "two"}) as remote:
            for n, (user, typed) in enumerate([("me", "one\n"), ("me", ""), ("other", "two\n")], 1):
                with self.quickstart("--smarthost", f"127.0.0.1:{remote.port}", "--smarthost-user", user, stdin=typed) as text:
                    self.assertEqual("to be asked again" in text, not typed)
                    self.write_to_friend(text)
                    remote.wait_messages(n)

    def test_the_cluster_to_try_prints_its_records_and_sends_once_it_is_told_to(self):
        self.addCleanup(self.dev, DEV_CLUSTER, "stop")
        self.dev(DEV_CLUSTER, "start", *SMALL_CLUSTER)
        records = json.loads(self.dev(DEV_CLUSTER, "ctl", "domain", "dns", "example.test", "--json"))
        self.assertIn("10 mail.example.test.", [record["value"] for record in records])
        self.submit(2587, "u0001@example.test", "pw")
        self.dev(DEV_CLUSTER, "stop")
        self.assertRaises(subprocess.CalledProcessError, self.dev, DEV_CLUSTER, "start", "--set", "relay.enabeld=true")
        with Remote() as remote:
            self.dev(DEV_CLUSTER, "start", *(w for k, v in remote.settings().items() for w in ("--set", f"{k}={v}")))
            remote.wait_messages()

    def test_mistakes_are_named(self):
        for options, words in [(["--domain", "me@mine.test"], "not a valid DNS name"), (["--smarthost-user", "me"], "needs --smarthost")]:
            r = subprocess.run([QUICKSTART, *options], capture_output=True, text=True, timeout=60, cwd=self.folder)
            self.assertEqual((r.returncode, words in r.stderr), (2, True), r.stderr)


class Terminal(Case):
    def test_the_log_goes_to_a_file_that_the_greeting_names(self):
        data = os.path.join(self.folder, "my mail")
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        with subprocess.Popen([QUICKSTART, "--data", data, "--set", "storage.shards=2"], stdin=terminal, stdout=terminal, stderr=terminal,
                              env=self.environment, start_new_session=True) as script:
            os.close(terminal)
            text = b""
            try:
                while b"Ctrl-C" not in text:
                    text += os.read(screen, 4096)
            finally:
                os.killpg(script.pid, signal.SIGINT)  # as Ctrl-C does
        self.assertNotIn(b'{"', text)
        self.assertIn(f"The log is in {data}/quickstart.log;".encode(), text)
        eventually(lambda: self.paste(f"grep -c all.stopped '{data}/quickstart.log' || true").strip() != "0", "the lines of the shutdown")

    def test_an_error_is_still_shown(self):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        r = subprocess.run([QUICKSTART, "--data", self.folder, "--set", "imap.lisen=x"], stdout=terminal, stderr=terminal, env=self.environment, timeout=60)
        text = os.read(screen, 65536).decode()
        self.assertEqual(r.returncode, 1)
        self.assertRegex(text, r"(?s)did you mean 'imap.listen'.*the server did not start")


class Building(Case):
    """The real script in a tree of its own, whose build is a small ninja file."""

    def setUp(self):
        super().setUp()
        del self.environment["PB_BIN"]
        os.makedirs(self.folder + "/deploy/scripts")
        os.makedirs(self.folder + "/build/release")
        for name in ("quickstart.sh", "scripts/install_deps.sh"):
            shutil.copy(f"{pillarbox.ROOT}/deploy/{name}", f"{self.folder}/deploy/{name}")

    def start(self, *before):
        return subprocess.run([*before, self.folder + "/deploy/quickstart.sh"], capture_output=True, text=True, env=self.environment, cwd=self.folder, timeout=120)

    def test_a_log_shows_each_tenth_of_the_build_and_its_errors(self):
        with open(self.folder + "/build/release/build.ninja", "w") as f:
            f.write("rule touch\n command = touch $out\nrule fail\n command = echo the compiler complains && false\n")
            f.writelines(f"build f{i}: touch\n" for i in range(99))
            f.write("build pillarbox: fail " + " ".join(f"f{i}" for i in range(99)) + "\n")
        r = self.start()
        self.assertEqual(re.findall(r"built (\d+) %", r.stdout), [str(n) for n in range(0, 101, 10)])
        self.assertIn("\nthe compiler complains\n", r.stdout)
        self.assertNotEqual(r.returncode, 0)

    def test_an_unsupported_system_is_told_what_it_needs(self):
        def with_file(text, path):
            with open(self.folder + "/replacement", "w") as f:
                f.write(text)
            return self.start("unshare", "--map-root-user", "--mount", "sh", "-c", f'mount --bind replacement {path} && exec "$0"')
        for r, reason in [(with_file('ID=debian\nVERSION_ID=11\nPRETTY_NAME="Debian 11"\n', "/etc/os-release"), "Debian 11, is too old"),
                          (with_file("", shutil.which("apt-get")), "has no apt")]:
            self.assertEqual(r.returncode, 1)
            self.assertRegex(r.stderr, rf"(?s){reason}.*Debian 12 or 13.*container.*liblmdb-dev")

    def test_an_old_or_missing_build_tool_is_named(self):
        self.environment["PATH"] = self.folder + ":" + self.environment["PATH"]
        for variable in "CC", "CXX":
            self.environment.pop(variable, None)
        for name, script, message in [("cc", "echo 14", "GCC 16 or newer, but 'cc' is version 14"),
                                      ("c++", "exit 127", "GCC 16 or newer, but 'c++' is missing"),
                                      ("cmake", "echo cmake version 3.31.6", "CMake 4.4 or newer, but 'cmake' is version 3.31.6")]:
            path = f"{self.folder}/{name}"
            with open(path, "w") as f:
                f.write(f"#!/bin/sh\n{script}\n")
            os.chmod(path, 0o755)
            r = self.start()
            os.remove(path)
            self.assertEqual(r.returncode, 1)
            self.assertRegex(r.stderr, rf"(?s){re.escape(message)}.*toolchain.sh")


class Console(Case):
    def sign_in(self, url, **body):
        request = urllib.request.Request(url + "v1/login", json.dumps(body).encode(), {"Content-Type": "application/json", "Origin": url[:-1]})
        with urllib.request.urlopen(request, timeout=60) as answer:
            self.assertNotIn("Secure", answer.headers["Set-Cookie"])
            return json.load(answer)["role"]

    def test_the_link_and_the_passwords_sign_in_and_the_api_ends_with_the_script(self):
        with self.quickstart("--port-base", "3000") as text:
            url, link = re.search(r"(http://127.0.0.1:3088/)#link=(\S+)", text).groups()
            self.assertEqual(self.sign_in(url, link=link), "operator")
            self.assertEqual(self.sign_in(url, link=self.paste(re.search("console: (.*)", text)[1]).split("=")[1].strip()), "operator")
            self.assertEqual(self.sign_in(url, address="bob@example.test", password=re.search(r"bob@\S+ +password (\S+)", text)[1]), "user")
            socket.create_connection(("127.0.0.1", 3443)).close()
            ctl = re.search(r"Operate it: (.*) help", text)[1]
            self.assertIn("bob@example.test", self.paste(f"{ctl} user remove bob@example.test >/dev/null && {ctl} user removed"))
        self.assertRaises(ConnectionRefusedError, socket.create_connection, ("127.0.0.1", 3088))


class Restored(Case):
    def test_users_of_a_restored_folder_keep_their_passwords(self):
        self.strace = []
        with self.quickstart() as text:
            password = re.search(r"alice@\S+ +password (\S+)", text)[1]
        self.paste(f"rm '{self.folder}/my mail'/quickstart-*")  # A backup does not contain these files.
        with self.quickstart("--insecure-auth") as text, imaplib.IMAP4("127.0.0.1", 2143) as c:
            self.assertIn("their passwords are unchanged", text)
            self.assertEqual(c.login("alice@example.test", password)[0], "OK")


class Restricted(Case):
    def test_the_server_is_confined_and_keeps_deleted_mail(self):
        self.strace = []
        with self.quickstart(), open(os.path.join(self.folder, "my mail", "running.yaml")) as f:
            self.assertRegex(f.read(), "(?s)confine.enabled: true.*storage.undelete_retention: 7 d")

    def deliver(self):
        with smtplib.SMTP("127.0.0.1", 2525, local_hostname="client.test") as c:
            c.sendmail(FRIEND, ["u0001@example.test"], f"From: {FRIEND}\r\n\r\nhello\r\n")

    def test_the_cluster_to_try_moves_smtp_to_an_mx_frontend(self):
        self.addCleanup(self.dev, DEV_CLUSTER, "stop")
        self.dev(DEV_CLUSTER, "start", *SMALL_CLUSTER)
        self.deliver()
        self.assertRegex(self.dev(DEV_CLUSTER, "start", "--mx"), rb"mx 1 .* up, SMTP on 2525")
        self.deliver()
        self.assertIn(b"MX 10 mail.example.test.", self.dev(DEV_CLUSTER, "ctl", "domain", "dns", "example.test"))
        self.dev(DEV_CLUSTER, "kill-mx", "1")
        self.assertRaises(OSError, self.deliver)
        with imaplib.IMAP4("127.0.0.1", 2143) as c:
            c.login("u0001@example.test", "pw")
            self.assertEqual(c.select()[1], [b"2"])
        self.dev(DEV_CLUSTER, "start")
        self.assertEqual([mx["alive"] for mx in json.loads(self.dev(DEV_CLUSTER, "status", "--json"))["mx"]], [True])


class NothingLeaves(Case):
    def test_from_the_servers_of_tests(self):
        server = pillarbox.Server(split=False)
        server.wrapper = self.strace
        self.addCleanup(server.start().stop)
        server.add_domain()
        self.submit(server.ports["submission"], server.add_user("alice"), "pw-alice")
        self.assertIn(FRIEND, server.ctl("queue", "list", "--state", "ready").stdout)
        self.assertEqual(self.turned_to(), set())

    def test_from_the_cluster_to_try(self):
        self.addCleanup(self.dev, DEV_CLUSTER, "stop")
        self.dev(*self.strace, DEV_CLUSTER, "start", *SMALL_CLUSTER)
        before = self.turned_to()
        self.submit(2587, "u0001@example.test", "pw")
        self.assertEqual(self.turned_to(), before)
        self.assertEqual({address[:4] for address, _ in before}, {"127."})


if __name__ == "__main__":
    if "PB_ALONE" not in os.environ:
        alone = ["unshare", "--net"] + (["--map-root-user"] if os.geteuid() != 0 else [])
        if subprocess.run(alone + ["true"]).returncode != 0:
            print("skipped: no network namespace can be made")
            sys.exit(pillarbox.SKIP)
        os.execvpe("unshare", alone + ["sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable] + sys.argv, dict(os.environ, PB_ALONE="1"))
    case.main()
