#!/usr/bin/env python3
"""What an operator does: users and passwords, metrics and probes, a drain under clients, a second start, ctl check."""
# Covers: deploy/config/** frontend/health deploy/admin/verbs/accounts deploy/admin/verbs/users proto/base
# Covers: deploy/program/commands deploy/program/roles deploy/program/roles/frontend

import imaplib
import json
import os
import pty
import re
import select
import signal
import smtplib
import stat
import subprocess
import termios
import threading
import time

import case
import mail
import pillarbox
import timing
from polling import eventually


class Operating(case.ServerCase):
    # The log goes through a pipe, as to a collector: a `cat` for each process, its child.
    wrapper = ("bash", "-c", 'exec "$@" 2> >(exec cat)', "pillarbox")

    def log_readers(self):
        return [pillarbox.descendants(p.pid)[0] for p in self.server.processes]

    def test_a_log_reader_that_stands_still_stops_nobody(self):
        for pid in self.log_readers():
            pillarbox.suspend(pid)
            self.addCleanup(os.kill, pid, signal.SIGCONT)
        c = self.wire_smtp("lmtp", "LHLO")
        c.ask("MAIL FROM:<a@example.org>")
        refused = f"RCPT TO:<{'a' * 60}@{'.'.join(['b' * 60] * 3)}.example>\r\n".encode()
        for _ in range(50):  # more than the pipe and the memory before it hold
            c.send(refused * 100)
            for _ in range(100):
                self.assertGreaterEqual(c.reply()[0], 500)
        self.deliver("alice", mail.made(1, marker="stalled"))
        self.assertTrue(self.uids(self.imap("alice", "INBOX")))
        dropped = re.search(r"^pillarbox_log_dropped_total (\d+)$", self.server.get("/metrics")[1], re.M)
        self.assertGreater(int(dropped.group(1)), 0)
        for pid in self.log_readers():
            os.kill(pid, signal.SIGCONT)
        self.server.await_log('"event":"log.dropped"')

    def test_metrics_and_probes_answer(self):
        self.wire_imap("alice").must("NOOP")
        self.assertEqual(self.server.get("/healthz")[0], 200)
        self.assertEqual(self.server.get("/readyz")[0], 200)
        self.assertEqual(self.server.get("/nothing")[0], 404)
        status, text = self.server.get("/metrics")
        self.assertEqual(status, 200)
        self.assertIn("pillarbox_io_backend", self.check_exposition(text))

    def check_exposition(self, text):
        """Prometheus text format 0.0.4, as promtool reads it; the families by name."""
        self.assertTrue(text.endswith("\n"))
        families, series, open_family = {}, set(), None
        for line in text.splitlines():
            if line.startswith("# HELP "):
                _, _, name, words = line.split(" ", 3)
                self.assertNotIn(name, families, "a family stands in one piece")
                self.assertTrue(words.strip(), line)
                self.assertNotRegex(name, r"_(nano|micro|milli)seconds|_minutes|_hours|_days", "durations are exported in seconds")
                families[name], open_family = None, name
            elif line.startswith("# TYPE "):
                _, _, name, kind = line.split(" ")
                self.assertEqual(name, open_family)
                self.assertIn(kind, ("counter", "gauge", "histogram"))
                self.assertEqual(kind == "counter", name.endswith("_total"), line)
                families[name] = kind
            else:
                m = re.fullmatch(r'([a-zA-Z_:][\w:]*)(\{(?:[a-zA-Z_]\w*="(?:[^"\\\n]|\\["\\n])*",?)*\})? (-?\d+(?:\.\d+)?|\+Inf|NaN)', line)
                self.assertTrue(m, line)
                name = m.group(1)
                if families[open_family] == "histogram":
                    name = re.sub("_(bucket|sum|count)$", "", name)
                self.assertEqual(name, open_family)
                self.assertFalse(m.group(1) + (m.group(2) or "") in series, f"twice: {line}")
                series.add(m.group(1) + (m.group(2) or ""))
                if families[open_family] == "counter":
                    self.assertGreaterEqual(float(m.group(3)), 0)
        self.check_histograms(text, [n for n, kind in families.items() if kind == "histogram"])
        return families

    def check_histograms(self, text, names):
        for name in names:
            buckets = {}
            for labels, le, n in re.findall(rf'^{name}_bucket{{(.*?),?le="([^"]+)"}} (\d+)$', text, re.M):
                buckets.setdefault(labels, []).append((float(le), int(n)))
            self.assertTrue(buckets, name)
            for labels, rows in buckets.items():
                self.assertEqual(rows, sorted(rows), name)
                self.assertEqual([n for _, n in rows], sorted(n for _, n in rows), name)
                self.assertEqual(rows[-1][0], float("inf"), name)
                count = re.search(rf'^{name}_count{"{" + labels + "}" if labels else ""} (\d+)$', text, re.M)
                self.assertEqual(int(count.group(1)), rows[-1][1], name)

    def test_every_line_of_the_log_is_json_with_its_event_and_no_password(self):
        c = self.wire_imap("alice")
        c.ask('LOGIN "x\x01\x7f\xff" "no-such-password"'.encode("latin-1"))
        c.ask(b"\xff\xfe\x00 nonsense \"")
        s = self.wire_smtp()
        s.ask("MAIL FROM:<evil\u20ac@example.org>")
        for p in self.server.processes:
            lines = p.log().splitlines()
            self.assertGreater(len(lines), 0)
            for line in lines:
                row = json.loads(line)
                self.assertRegex(row["ts"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
                self.assertIn(row["level"], ("debug", "info", "warn", "error"))
                self.assertTrue(row["event"] and row["msg"], line)
        self.assertNotIn("no-such-password", self.server.logs())
        self.assertNotIn(self.password("alice"), self.server.logs())

    def test_help_is_given_wherever_it_is_asked_for(self):
        for argv in (["--help"], ["all", "--help"], ["storage", "-h"], ["ctl", "--help"], ["ctl", "help"], ["ctl", "user", "--help"],
                     ["ctl", "user", "add", "someone", "--help"]):
            r = subprocess.run([self.server.program] + argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=60)
            self.assertEqual((r.returncode, r.stderr), (0, ""), argv)
            self.assertTrue(r.stdout.startswith("usage: pillarbox"), r.stdout)
        group = self.server.ctl("user", check=False)
        self.assertEqual(group.returncode, 2)
        self.assertIn("user passwd", group.stderr)
        self.assertNotIn("domain add", group.stderr)

    def test_a_node_that_is_not_there_is_said_at_once(self):
        with timing.within(15, "ctl without a node"):
            r = subprocess.run([self.server.program, "ctl", "--data", self.server.folder, "status"], stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, text=True, timeout=60)
        self.assertEqual(r.returncode, 1)
        self.assertIn(self.server.folder, r.stderr)
        self.assertIn("no node runs", r.stderr)

    def at_terminal(self, argv, answers):
        """Runs ctl on a terminal of its own; types each answer when its prompt has come. (exit status, what was seen, echo on?)"""
        pid, fd = pty.fork()
        if pid == 0:
            signal.signal(signal.SIGINT, signal.SIG_DFL)  # a shell that started the tests in the background ignores it, and so would ctl
            where = ["--node", self.server.rpc] if self.server.split else ["--data", self.server.data]
            os.execv(self.server.program, [self.server.program, "ctl"] + where + argv)
        seen = b""
        try:
            for prompt, answer in answers:
                while not seen.rstrip().endswith(prompt):
                    self.assertTrue(select.select([fd], [], [], 30)[0], seen)
                    seen += os.read(fd, 4096)
                self.assertFalse(termios.tcgetattr(fd)[3] & termios.ECHO)
                os.write(fd, answer)
                seen += b"|"
            echo = False
            status = None
            deadline = time.monotonic() + 60
            while status is None and time.monotonic() < deadline:
                if select.select([fd], [], [], 0.05)[0]:
                    try:
                        seen += os.read(fd, 4096)
                    except OSError:
                        pass
                echo = echo or bool(termios.tcgetattr(fd)[3] & termios.ECHO)
                done, raw = os.waitpid(pid, os.WNOHANG)
                status = raw if done else None
            return status, seen, echo
        finally:
            os.close(fd)

    def test_a_password_is_typed_twice_and_never_shown(self):
        user = self.new_user("typist")
        status, seen, _ = self.at_terminal(["user", "passwd", user], [(b"Password:", b"typed-pw\n"), (b"Password again:", b"typed-pw\n")])
        self.assertEqual(status, 0, seen)
        self.assertNotIn(b"typed-pw", seen)
        c = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
        self.closing(c, c.shutdown)
        c.login(user, "typed-pw")
        status, seen, _ = self.at_terminal(["user", "passwd", user], [(b"Password:", b"one\n"), (b"Password again:", b"two\n")])
        self.assertEqual(os.waitstatus_to_exitcode(status), 1)
        self.assertIn(b"do not match", seen)

    def test_an_interrupted_prompt_leaves_a_terminal_that_echoes(self):
        user = self.new_user("hasty")
        status, seen, echo = self.at_terminal(["user", "passwd", user], [(b"Password:", b"\x03")])
        self.assertEqual(os.waitstatus_to_exitcode(status), -signal.SIGINT, seen)
        self.assertTrue(echo)

    def test_users_are_listed_given_new_passwords_and_removed(self):
        user = self.new_user("temp")
        self.assertIn(user, self.server.ctl("user", "list").stdout)
        self.server.ctl("user", "passwd", user, stdin="changed\n")
        with self.assertRaises(imaplib.IMAP4.error):
            imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]).login(user, "pw-temp")
        c = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
        self.closing(c, c.shutdown)
        c.login(user, "changed")
        self.server.ctl("user", "remove", user)
        s = self.wire_smtp()
        s.ask("MAIL FROM:<a@example.org>")
        self.assertEqual(s.ask(f"RCPT TO:<{user}>")[0], 550)

    def sessions(self, user):
        return json.loads(self.server.ctl("session", "list", user, "--json").stdout)

    def three(self, user, password):
        """A session of each protocol, IMAP in IDLE."""
        self.server.passwords[user] = password
        imap, pop3, submission = self.wire_imap(user, "INBOX"), self.wire_pop3(user), self.submission(user)
        imap.send(b"i1 IDLE\r\n")
        self.assertTrue(imap.line().startswith(b"+"))
        eventually(lambda: len(self.sessions(user)) == 3, "the sessions to be listed")
        return imap, pop3, submission

    def ended(self, imap, pop3, submission):
        self.assertEqual(imap.line(), b"* BYE This login has ended, log in again")
        self.assertEqual(pop3.line(), b"-ERR [AUTH] this login has ended, log in again")
        self.assertEqual(submission.getreply(), (421, b"4.7.0 this login has ended, log in again"))

    def test_sessions_are_listed_and_end_with_their_login(self):
        user, ctl = self.new_user("dora"), self.server.ctl
        clients = self.three(user, self.password("dora"))
        seen = self.sessions(user)
        self.assertEqual(sorted(s["protocol"] for s in seen), ["imap", "pop3", "submission"])
        self.assertEqual({(s["user"], s["address"], s["tls"]) for s in seen}, {(user, "127.0.0.1", "")})
        self.assertLess(abs(time.time() - seen[0]["since"]), 60)
        other = self.wire_imap("alice")
        ctl("session", "kick", user)
        self.ended(*clients)
        self.assertEqual(self.sessions(user), [])
        clients = self.three(user, self.password("dora"))
        ctl("user", "passwd", user, stdin="changed\n")
        self.ended(*clients)
        clients = self.three(user, "changed")
        ctl("user", "disable", user)
        self.ended(*clients)
        other.must("NOOP")

    def test_a_login_ends_with_starttls(self):
        before, after = self.new_user("fay"), self.new_user("gus")
        c = self.submission(before)
        eventually(lambda: len(self.sessions(before)) == 1, "the sessions to be listed")
        c.starttls(context=self.tls())
        c.login(after, self.password(after))
        eventually(lambda: [len(self.sessions(user)) for user in (before, after)] == [0, 1], "the sessions to be listed")

    def test_a_disabled_user_gets_mail_and_no_session(self):
        user, ctl = self.new_user("emil"), self.server.ctl
        ctl("user", "disable", user)
        for password, words in ((self.password("emil"), "disabled"), ("wrong", "failed")):
            self.assertIn(words, self.wire_imap().ask(f'LOGIN "{user}" "{password}"')[1])
            pop3 = self.wire_pop3()
            pop3.ask(f"USER {user}")
            self.assertIn(words, pop3.ask(f"PASS {password}").decode())
            with self.assertRaises(smtplib.SMTPAuthenticationError) as e:
                self.submission().login(user, password)
            self.assertIn(words, e.exception.smtp_error.decode())
        self.assertEqual(self.smtp().sendmail("a@example.org", [user], mail.made(1)), {})
        ctl("user", "enable", user)
        self.assertIn(b"* 1 EXISTS", self.wire_imap("emil").must("SELECT INBOX"))

    def test_mistakes_are_refused_with_a_reason(self):
        for command, words in (("user add alice@example.test", "already exists"), ("user add nodomain", "user@domain"),
                               ("user add x@other.example", "domain is not hosted here"), ("user add x@example.test.", "without the dot"),
                               ("user add x@example.test --quota 5GB", "a size must be"),
                               ("user add a@b@example.test", "one @"), ("user add a\u009bm@example.test", "control characters"),
                               ("user remove nobody@example.test", "no such user"), ("domain add *.example.test", "wildcards are not supported"),
                               ("alias add *@example.test alice@example.test", "alias add @DOMAIN"), ("alias add a@example.test", "usage"),
                               ("node add 127.0.0.1:2102", "tcp://HOST:PORT"), ("user list --what", "unknown option"),
                               ("domain remove example.test", "users or aliases"), ("node drain 1", "cluster.peer_listen"),
                               ("frob", "unknown command")):
            r = self.server.ctl(*command.split(), stdin="pw\n", check=False)
            self.assertNotEqual(r.returncode, 0, command)
            self.assertIn(words, r.stderr, command)
        self.assertIn("must not contain spaces", self.server.ctl("domain", "add", "exa mple.test", check=False).stderr)

    def test_an_alias_says_what_it_replaces_and_what_will_not_arrive(self):
        self.assertEqual(self.server.ctl("alias", "add", "Team@example.test", "alice@example.test").stdout, "")
        r = self.server.ctl("alias", "add", "team@example.test", "bob@example.test", "gone@example.test")
        self.assertEqual(r.stdout, "team@example.test: these targets were replaced: alice@example.test\n")
        self.assertIn("no user or alias has the address gone@example.test", r.stderr)
        self.assertNotIn("bob", r.stderr)
        self.server.ctl("alias", "add", "one@example.test", "two@example.test")
        self.assertIn("one@example.test leads back", self.server.ctl("alias", "add", "two@example.test", "one@example.test", check=False).stderr)

    def test_every_list_is_json_when_asked_also_without_an_item(self):
        self.server.ctl("domain", "add", "empty.test")
        for argv in (["user", "list", "empty.test"], ["alias", "list", "empty.test"], ["account", "move", "--status"],
                     ["account", "undelete", "carol@example.test", "--list"]):
            self.assertEqual(self.server.ctl(*argv, "--json").stdout, "[]\n", argv)
        self.server.ctl("alias", "add", "list@example.test", "alice@example.test", "bob@example.test")
        self.assertIn({"alias": "list@example.test", "targets": ["alice@example.test", "bob@example.test"]},
                      json.loads(self.server.ctl("alias", "list", "--json").stdout))
        self.assertIn("alice@example.test", [u["user"] for u in json.loads(self.server.ctl("user", "list", "--json").stdout)])
        self.assertIn({"domain": "empty.test"}, json.loads(self.server.ctl("domain", "list", "--json").stdout))
        self.assertEqual(len(json.loads(self.server.ctl("shard", "status", "--json").stdout)), 5)
        json.loads(self.server.ctl("node", "list", "--json").stdout)

    def test_a_hash_is_never_the_password(self):
        user = self.new_user("moved")
        sha512 = "$6$saltsalt$" + "x" * 86
        for text in (sha512[:40], "{SSHA}c2FsdHNhbHRzYWx0", "$apr1$saltsalt$" + "x" * 22):
            r = self.server.ctl("user", "passwd", user, stdin=text + "\n", check=False)
            self.assertEqual(r.returncode, 1, text)
            self.assertIn("looks like a password hash", r.stderr)
        c = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
        self.closing(c, c.shutdown)
        c.login(user, "pw-moved")
        secret = "$6$saltsalt$TVLlQcbpFVof5W3Yz4DTP6gRstiNuHwwTt6GLc1E5n0U0aDehy0S5knV8wiOQSpT0Y77vwPZN.Pq.H91p5hVO1"  # by `openssl passwd -6 -salt saltsalt secret`
        self.server.ctl("user", "passwd", user, stdin="{SHA512-CRYPT}" + secret + "\n")
        c = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
        self.closing(c, c.shutdown)
        c.login(user, "secret")

    def test_many_users_share_one_hash_and_can_all_log_in(self):
        self.server.ctl("user", "add-many", "example.test", "300", stdin="pw\n")
        for name in ("u0001", "u0150", "u0300"):
            c = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
            self.closing(c, c.shutdown)
            c.login(f"{name}@example.test", "pw")

    def test_status_and_the_rights_of_the_data_directory(self):
        self.assertTrue(self.server.ctl("status").stdout.strip())
        if not self.server.split:
            self.assertEqual(stat.S_IMODE(os.stat(self.server.data).st_mode) & 0o077, 0)

    def test_a_restore_that_is_refused_can_be_repeated_at_once(self):
        saved, data = (os.path.join(self.server.folder, name) for name in ("saved", "restored"))
        self.server.ctl("backup", saved)

        def restore(*words):
            r = subprocess.run([self.server.program, "ctl", "--data", data, "restore", "--from", saved, *words], stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, timeout=120)
            return r.returncode, r.stdout
        status, text = restore("--until", "2020-01-01T00:00:00Z")
        self.assertEqual(status, 1, text)
        self.assertIn("the earliest time that the backup reaches back to", text)
        self.assertEqual(os.listdir(data), [])
        status, text = restore()
        self.assertEqual(status, 0, text)

    def test_a_second_server_on_the_same_data_is_refused(self):
        role = "storage" if self.server.split else "all"
        r = subprocess.run([self.server.program, role] + self.server.options(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                           timeout=60)
        self.assertNotEqual(r.returncode, 0, r.stdout)
        self.wire_imap("alice").must("NOOP")


class Reload(case.ServerCase):
    users = ()

    def hello(self):
        """The certificate that a new client gets, verified."""
        c = imaplib.IMAP4_SSL("127.0.0.1", self.server.ports["imaps"], ssl_context=self.tls())
        self.closing(c, c.shutdown)
        return c.sock.getpeercert(binary_form=True)

    def reload(self, outcome):
        front = self.server.processes[-1]
        before = front.log().count('"event":"tls.reload"')
        front.process.send_signal(signal.SIGHUP)
        eventually(lambda: front.log().count('"event":"tls.reload"') > before, "the reload")
        line = [json.loads(x) for x in front.log().splitlines() if '"event":"tls.reload"' in x][-1]
        self.assertEqual(line["level"], outcome, line)
        return line

    def test_broken_certificates_are_refused_with_a_reason_and_the_old_ones_stay(self):
        old = self.hello()
        files = {}
        for path in (self.server.certificate, self.server.key):
            with open(path) as f:
                files[path] = f.read()
        other, other_key = self.server.authority.issue("other")
        with open(other_key) as f:
            wrong_key = f.read()
        cases = [(self.server.certificate, ""), (self.server.certificate, "garbage"), (self.server.key, "garbage"),
                 (self.server.key, wrong_key), (self.server.certificate, files[self.server.certificate][:300]), (self.server.key, None)]
        for path, text in cases:
            if text is None:
                os.unlink(path)
            else:
                with open(path, "w") as f:
                    f.write(text)
            line = self.reload("error")
            self.assertIn(os.path.basename(path).split(".")[0], line["why"])
            self.assertEqual(self.hello(), old)
            with open(path, "w") as f:
                f.write(files[path])
        self.reload("info")
        self.assertEqual(self.hello(), old)


class RootsFiles(case.unittest.TestCase):
    @case.unittest.skipUnless(os.geteuid() == 0, "not root")
    def test_what_root_makes_in_a_data_directory_is_its_owners(self):
        with case.pillarbox.tempfile.TemporaryDirectory() as folder:
            os.chown(folder, 12345, 12346)
            r = subprocess.run([pillarbox.binary(), "ctl", "--data", folder, "cluster", "init"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                               text=True, timeout=60)
            self.assertEqual(r.returncode, 0, r.stdout)
            self.assertTrue(os.listdir(folder))
            for name in os.listdir(folder):
                st = os.stat(os.path.join(folder, name))
                self.assertEqual((st.st_uid, st.st_gid), (12345, 12346), name)


class Configuration(case.unittest.TestCase):
    def run_with(self, *sets):
        return subprocess.run([pillarbox.binary(), "config"] + [w for s in sets for w in ("--set", s)], stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True, timeout=60)

    def test_unknown_keys_and_bad_values_are_refused_with_what_is_allowed(self):
        r = self.run_with("imap.lsten=x")
        self.assertNotEqual(r.returncode, 0)
        self.assertIn("imap.lsten", r.stderr)
        r = self.run_with("storage.shards=0")
        self.assertNotEqual(r.returncode, 0)
        self.assertIn("1 to", r.stderr)

    def test_two_keys_on_one_address_and_what_is_no_address_are_refused(self):
        r = self.run_with("smtp.listen=0.0.0.0:2525", "imap.listen=127.0.0.1:2525", "pop3.listen=localhost")
        self.assertEqual(r.returncode, 2)
        self.assertIn("smtp.listen 0.0.0.0:2525 and imap.listen 127.0.0.1:2525 use the same address", r.stderr)
        self.assertIn("pop3.listen: localhost: expected address:port", r.stderr)

    def test_smarthosts_and_resolvers_are_checked_without_the_password_file(self):
        good = ("relay.smarthost=a.test:587, [::1]", "relay.user=me", "relay.password_file=/nowhere", "dns.servers=127.0.0.1:5353")
        self.assertEqual(self.run_with(*good).returncode, 0)
        for bad in ("relay.smarthost=a.test 587", "relay.user=", "relay.tls=off", "dns.servers=localhost"):
            r = self.run_with(*good, bad)
            self.assertEqual((r.returncode, r.stdout), (2, ""), bad)
            self.assertIn(bad.split("=")[0], r.stderr)

    def test_every_key_is_documented_and_taken_from_the_environment(self):
        text = self.run_with().stdout
        keys = re.findall(r"^([a-z0-9_.]+): (.*)$", text, re.M)
        self.assertGreater(len(keys), 50)
        for key, value in keys:
            name = "PILLARBOX_" + key.upper().replace(".", "_")
            self.assertRegex(text, rf"(?m)^# .+\n# Allowed: .+ Default: .* Environment: {name}\n{re.escape(key)}: ")
            if value in ("true", "false"):
                other = {"true": "false", "false": "true"}[value]
                r = subprocess.run([pillarbox.binary(), "config"], stdout=subprocess.PIPE, text=True, timeout=60, env=dict(os.environ, **{name: other}))
                self.assertIn(f"\n{key}: {other}\n", r.stdout)
        r = subprocess.run([pillarbox.binary(), "config"], stderr=subprocess.PIPE, text=True, timeout=60,
                           env=dict(os.environ, PILLARBOX_STORAGE_SHARDS="x"))
        self.assertEqual(r.returncode, 2)
        self.assertIn("environment PILLARBOX_STORAGE_SHARDS: bad value 'x' for storage.shards: the value must be 1 to 4096", r.stderr)

    def test_mistakes_in_a_file_are_said_with_file_and_line(self):
        with case.pillarbox.tempfile.NamedTemporaryFile("w", suffix=".yaml") as f:
            f.write("hostname: a\nimap:\n  lisen: x\nstorage.shards: 0\nimap.idle_timeout: 20\nhostname: b\n")
            f.flush()
            r = subprocess.run([pillarbox.binary(), "all", "--config", f.name], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                               timeout=60)
        self.assertEqual(r.returncode, 2)
        for line, words in ((3, "unknown key 'imap.lisen'"), (4, "1 to 4096"), (5, "1 min to 1 d"), (6, "is set twice, first in line 1")):
            self.assertRegex(r.stderr, rf"(?m)^{re.escape(f.name)}:{line}: .*{re.escape(words)}")

    def test_settings_that_cannot_serve_are_refused_at_the_start(self):
        with case.pillarbox.tempfile.TemporaryDirectory() as folder:
            for sets, words in ((["storage.map_size=64 MiB", "storage.reserve=40 MiB"], "hardly any mail would fit"),
                                (["smtp.listen=localhost"], "expected address:port"), (["tls.certificate=/nowhere", "tls.key=/nowhere"], "/nowhere"),
                                (["tls.certificate=/nowhere"], "tls.key is empty"), (["data_dir="], "data_dir is empty"),
                                (["tls.certificate=/nowhere", "tls.more=x"], "chain:key pairs"), (["imap.listen=300.0.0.1:1"], "IPv4")):
                argv = [pillarbox.binary(), "all", "--set", f"data_dir={folder}/d"] + [w for s in sets for w in ("--set", s)]
                r = subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=60)
                self.assertEqual(r.returncode, 1, r.stderr)
                self.assertIn(words, r.stderr)
            r = subprocess.run([pillarbox.binary(), "storage", "--set", f"data_dir={folder}/s", "--set", "storage.listen=tcp://127.0.0.1:1"],
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=60)
            self.assertEqual(r.returncode, 1, r.stderr)
            self.assertIn("storage.publish", r.stderr)

    def test_a_plain_storage_port_beyond_loopback_has_to_be_wanted(self):
        with case.pillarbox.tempfile.TemporaryDirectory() as folder:
            # Nobody's address, so that no node serves.
            ports = ["--set", "storage.listen=tcp://192.0.2.1:2100", "--set", "storage.publish=tcp://192.0.2.1:2101"]
            for data, more, words in (("new", [], "needs cluster.certificate; if the network"), ("old", [], "needs cluster.certificate"),
                                      ("told", ["--set", "cluster.plain=true"], "Cannot assign requested address")):
                if data == "old":
                    subprocess.run([pillarbox.binary(), "ctl", "--data", f"{folder}/old", "cluster", "init"], check=True, stdout=subprocess.DEVNULL,
                                   timeout=60)
                r = subprocess.run([pillarbox.binary(), "storage", "--set", f"data_dir={folder}/{data}"] + ports + more, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True, timeout=60)
                self.assertEqual(r.returncode, 1, r.stdout)
                self.assertIn(words, r.stdout)

    def test_what_config_prints_is_a_file_that_it_reads(self):
        first = self.run_with("hostname=mx.example.test")
        self.assertEqual(first.returncode, 0, first.stderr)
        with case.pillarbox.tempfile.NamedTemporaryFile("w", suffix=".yaml") as f:
            f.write(first.stdout)
            f.flush()
            second = subprocess.run([pillarbox.binary(), "config", "--config", f.name], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                    text=True, timeout=60)
        self.assertEqual(second.stdout, first.stdout, second.stderr)


class ClosedStreams(case.unittest.TestCase):
    def test_a_closed_stderr_leaves_the_store_alone(self):
        """The store was opened as file 2 and took the log's lines."""
        server = pillarbox.Server(split=False)
        server.wrapper = ["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"]
        try:
            server.start()
            server.add_domain()
            user = server.add_user("alice")
            with smtplib.LMTP("127.0.0.1", server.ports["lmtp"]) as c:
                self.assertEqual(c.sendmail("sender@example.test", [user], mail.made(1)), {})
            self.assertEqual(server.processes[0].terminate(), 0)
            code, text = server.check()
            self.assertEqual(code, 0, text)
        finally:
            server.abandon()


class Drain(case.ServerCase):
    def test_sigterm_lets_commands_finish_says_bye_and_loses_nothing(self):
        idle = self.wire_imap("alice", "INBOX")
        smtp = self.wire_smtp()
        acknowledged = []
        stop = threading.Event()

        def load(number):
            try:
                c = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
                c.login(self.address("bob"), self.password("bob"))
                i = 0
                while not stop.is_set():
                    marker = f"drain{number}x{i}"
                    if c.append("INBOX", None, None, mail.made(i, marker=marker))[0] != "OK":
                        break
                    acknowledged.append(f"{marker}-{i}")
                    i += 1
            except (OSError, imaplib.IMAP4.error):
                pass

        threads = [threading.Thread(target=load, args=(n,), daemon=True) for n in range(3)]
        for t in threads:
            t.start()
        eventually(lambda: len(acknowledged) >= 20, "20 acknowledged messages", pause_s=0.05)
        # Frontends drain before the storage that they need.
        front = self.server.processes[-1]
        front.process.send_signal(signal.SIGTERM)
        self.assertTrue(idle.closed())
        self.assertIn(b"* BYE", idle.pending)
        self.assertTrue(smtp.closed())
        self.assertIn(b"421", smtp.pending)
        stop.set()
        for t in threads:
            t.join(30)
        self.assertEqual(front.process.wait(pillarbox.STOP_S), 0)
        for p in self.server.processes[:-1]:
            self.assertEqual(p.terminate(), 0)
        code, text = self.server.check()
        self.assertEqual(code, 0, text)
        self.server.restart()
        c = self.imap("bob", "INBOX")
        stored = b"".join(r[1] for r in self.ok(c.fetch("1:*", "(BODY.PEEK[HEADER.FIELDS (X-Marker)])")) if isinstance(r, tuple))
        for marker in acknowledged:
            self.assertEqual(stored.count(f"X-Marker: {marker}\r\n".encode()), 1, marker)


if __name__ == "__main__":
    case.main()
