"""Sessions of remote accounts are passed to a real Dovecot."""
# Covers: frontend/proxy frontend/source frontend/imap_syntax

import base64
import concurrent.futures
import os
import re
import signal
import socket
import ssl
import time
import unittest

import dovecot
import hostile
import pillarbox
import timing
from polling import eventually
from wire import Imap, ManageSieve, Pop3, Smtp

MESSAGE = b"Subject: at the source\r\n\r\nhello\r\n"
LEASE_S = 10


class ProxyCase(unittest.TestCase):
    settings = {}
    split = None
    tls = False

    @classmethod
    def setUpClass(cls):
        cls.old = dovecot.Dovecot(tls=cls.tls)
        cls.addClassCleanup(cls.old.stop)
        cls.old.start()
        cls.server = pillarbox.Server(cls.settings, split=cls.split).start()
        cls.addClassCleanup(cls.server.stop)
        cls.server.add_domain()
        cls.server.ctl("source", "add", "old", *cls.old.source_options())

    def remote_user(self, name, source="old", with_hash=True, **more):
        """Its address and password."""
        address = self.old.add_user(name, **more)
        path = self.old.passwd(name)
        if not with_hash:
            with open(path, "w") as f:
                f.write(f"{address}:*::::::\n")
        self.server.ctl("account", "import", path, "--source", source)
        return address, self.old.passwords[address]

    def connect(self, kind, listener, **more):
        client = kind(self.server.ports[listener], **more)
        self.addCleanup(client.close)
        return client

    def imap(self, address, password, **more):
        client = self.connect(Imap, "imap", **more)
        client.login(address, password)
        return client

    def imap_answer(self, address, password):
        """The status, and the first word of the code."""
        with Imap(self.server.ports["imap"]) as client:
            status, text, _ = client.ask(f'LOGIN "{address}" "{password}"')
        return f"{status} {text.split()[0].strip('[]')}"

    def pop3_login(self, address, password, **more):
        client = self.connect(Pop3, "pop3", **more)
        client.line()
        client.ask(f"USER {address}")
        return client, client.ask(f"PASS {password}")

    def from_address(self, ip, listener):
        return socket.create_connection(("127.0.0.1", self.server.ports[listener]), timeout=60, source_address=(ip, 0))

    def metric(self, name):
        return int(re.search(rf"^{name} (\d+)$", self.server.get("/metrics")[1], re.M)[1])

    def at_source(self, address):
        return address in self.old.doveadm("who")


class Sessions(ProxyCase):
    def test_imap_shows_the_source_with_its_capabilities_and_names_the_client(self):
        user = self.remote_user("imap")
        self.old.deliver("imap", MESSAGE)
        client = self.connect(Imap, "imap", sock=self.from_address("127.0.0.7", "imap"))
        client.send(f'a LOGIN "{user[0]}" "{user[1]}"\r\nb SELECT INBOX\r\nc FETCH 1 BODY[TEXT]\r\n')
        status, text, _ = client.finish(b"a")
        self.assertEqual("OK", status)
        self.assertIn("SNIPPET=FUZZY", text)
        self.assertIn(b"* 1 EXISTS", client.finish(b"b")[2])
        self.assertIn(b"hello", client.finish(b"c")[2][0])
        self.assertIn("127.0.0.7", self.old.doveadm("who", user[0]))
        client.compress()
        self.assertIn(b'"INBOX." "."', client.must("NAMESPACE")[0])
        client.must("LOGOUT")
        self.assertTrue(client.closed())

    def test_a_client_that_closes_its_side_gets_its_answers(self):
        user = self.remote_user("half")
        client = self.connect(Imap, "imap")
        client.send(f"a AUTHENTICATE PLAIN\r\n{ManageSieve.plain(*user)}\r\nb EXAMINE INBOX\r\n")
        client.sock.shutdown(socket.SHUT_WR)
        self.assertEqual("OK", client.finish(b"b")[0])
        self.assertTrue(client.closed())

    def test_pop3(self):
        user = self.remote_user("pop")
        self.old.deliver("pop", MESSAGE)
        client = self.connect(Pop3, "pop3", sock=self.from_address("127.0.0.8", "pop3"))
        client.send(f"USER {user[0]}\r\nPASS {user[1]}\r\nRETR 1\r\n")
        self.assertEqual([b"+OK"] * 4, [client.line()[:3] for _ in range(4)])
        self.assertEqual(b"hello", client.lines()[-1])
        self.assertIn("127.0.0.8", self.old.doveadm("who", user[0]))
        self.assertEqual([b"+OK"] * 2, [client.ask(command)[:3] for command in ("DELE 1", "QUIT")])
        with self.old.imap("pop") as direct:
            self.assertIn(b"* 0 EXISTS", direct.must("EXAMINE INBOX"))

    def test_managesieve(self):
        user = self.remote_user("sieve")
        client = self.connect(ManageSieve, "managesieve", sock=self.from_address("127.0.0.9", "managesieve"))
        client.send(client.command("AUTHENTICATE", "PLAIN", client.plain(*user)) + client.command("PUTSCRIPT", "mine", b"keep;"))
        self.assertEqual(["OK", "OK"], [client.reply().status for _ in range(2)])
        self.assertIn("127.0.0.9", self.old.doveadm("who", user[0]))
        with self.old.managesieve("sieve") as direct:
            self.assertEqual([[b"mine"]], direct.must("LISTSCRIPTS"))

    def test_the_first_login_name_is_used_at_the_source(self):
        user = self.remote_user("named", login="web12p3")
        self.server.ctl("user", "login", user[0], "web12p3")
        self.imap(*user).must("SELECT INBOX")
        self.assertTrue(self.at_source("web12p3"))

    def test_no_rename_leads_a_remote_user_to_another_customer_of_the_source(self):
        self.server.ctl("domain", "add", "old.test")
        user = self.remote_user("first@old.test")
        for command in ("user", "rename", user[0], self.old.add_user("second")), ("domain", "rename", "old.test", "example.test"):
            with self.assertRaisesRegex(pillarbox.ServerError, "source old. still has the mail of first@old.test, and stores it under this address"):
                self.server.ctl(*command)
        self.imap(*user).must("LOGOUT")
        self.server.ctl("user", "add", "local@example.test", stdin="pw-local\n")
        self.server.ctl("user", "rename", "local@example.test", "renamed@example.test")

    def test_a_wrong_password_never_reaches_the_source(self):
        user = self.remote_user("wrong")
        self.assertEqual("NO AUTHENTICATIONFAILED", self.imap_answer(user[0], "other"))
        self.assertNotIn(user[0], self.old.log())

    def test_a_source_that_is_down_or_refuses_is_a_temporary_failure(self):
        user, unknown, bare = self.remote_user("down"), self.remote_user("unknown"), self.remote_user("bare", with_hash=False)
        os.remove(f"{self.old.folder}/users/{unknown[0]}")
        self.assertEqual("NO UNAVAILABLE", self.imap_answer(*unknown))
        running = self.imap(*user)
        self.old.doveadm("kick", user[0])
        self.assertTrue(running.closed())
        self.old.halt()
        self.addCleanup(self.old.start)
        self.assertEqual(["NO UNAVAILABLE"] * 2, [self.imap_answer(*user), self.imap_answer(*bare)])
        self.assertIn(b"[SYS/TEMP]", self.pop3_login(*user)[1])
        self.assertEqual("TRYLATER", self.connect(ManageSieve, "managesieve").ask("AUTHENTICATE", "PLAIN", ManageSieve.plain(*user)).code)

    def test_a_source_without_a_master_gets_the_users_password_and_no_other(self):
        self.server.ctl("source", "add", "own", "--imap", f"127.0.0.1:{self.old.ports['imap']}", "--tls", "off")
        user = self.remote_user("own", "own")
        self.imap(*user).must("SELECT INBOX")
        self.assertIn(b"[SYS/TEMP]", self.pop3_login(*user)[1])
        self.server.ctl("master", "add", "support", stdin="pw-support\n")
        self.assertEqual("NO UNAVAILABLE", self.imap_answer(user[0] + "*support", "pw-support"))
        eventually(lambda: "the user's password is not available" in self.server.logs(), "the line in the log")

    def test_the_source_checks_a_password_without_a_hash_once(self):
        user = self.remote_user("nohash", with_hash=False)
        self.assertEqual("NO AUTHENTICATIONFAILED", self.imap_answer(user[0], "other"))
        with Smtp.greeted(self.server.ports["submission"]) as smtp:
            self.assertEqual(235, smtp.ask("AUTH PLAIN " + ManageSieve.plain(*user))[0])
        self.assertIn("ARGON2ID", self.server.ctl("user", "show", user[0], "--json").stdout)
        self.imap(*user).must("SELECT INBOX")

    def test_a_password_that_was_taken_away_is_not_asked_for(self):
        user = self.remote_user("none")
        self.server.ctl("user", "passwd", user[0], "--none")
        self.assertEqual("NO AUTHENTICATIONFAILED", self.imap_answer(*user))

    def test_operators_see_and_end_a_session(self):
        user = self.remote_user("kicked")
        for command, stdin in (("session", "kick"), ""), (("user", "passwd"), "new\n"):
            client = self.imap(*user)
            eventually(lambda: user[0] in self.server.ctl("session", "list").stdout, "the session in the list")
            self.server.ctl(*command, user[0], stdin=stdin)
            self.assertTrue(client.closed())
            eventually(lambda: not self.at_source(user[0]), "the end at the source")


class FewFiles(ProxyCase):
    settings = {"frontend.connections_per_ip_max": 10000}

    @classmethod
    def setUpClass(cls):
        with hostile.few_files(1100):
            super().setUpClass()

    def test_a_proxied_session_counts_as_two_open_files(self):
        address, password = self.remote_user("files")
        self.imap(address, password)
        waiting = self.connect(Imap, "imap")
        others = [self.enterContext(s) for s in hostile.take_all_connections(self.server.ports["imap"])]
        self.assertEqual(len(others), 1100 - 512 - 3)
        self.assertEqual(waiting.ask(f'LOGIN "{address}" "{password}"')[0], "NO")
        others.pop().close()
        eventually(lambda: waiting.ask(f'LOGIN "{address}" "{password}"')[0] == "OK", "a descriptor to be free")


class Freezes(ProxyCase):
    def waiting_login(self, user):
        client = self.connect(Imap, "imap")
        client.send(f'a LOGIN "{user[0]}" "{user[1]}"\r\nb NAMESPACE\r\nc SELECT INBOX\r\n')
        client.sock.settimeout(2)
        self.assertRaises(socket.timeout, client.line)
        client.sock.settimeout(60)
        return client

    def test_a_freeze_ends_sessions_and_a_login_waits_for_its_end(self):
        user = self.remote_user("held")
        self.old.deliver("held", MESSAGE)
        imap, (pop3, _) = self.imap(*user), self.pop3_login(*user)
        pop3.ask("DELE 1")
        self.server.ctl("account", "switch", user[0], "--hold")
        self.assertTrue(imap.closed() and pop3.closed())
        client = self.waiting_login(user)
        self.assertFalse(self.at_source(user[0]))
        self.server.ctl("account", "switch", user[0], "--back")
        self.assertIn(b"* 1 EXISTS", client.finish(b"c")[2])
        self.assertTrue(self.at_source(user[0]))

    def test_a_switch_loses_no_message_that_the_source_has_acknowledged(self):
        user = self.remote_user("busy")
        client, done = self.imap(*user), []

        def append():
            with self.assertRaises(Exception):
                for n in range(20000):
                    client.append("INBOX", MESSAGE)
                    done.append(n)
                    time.sleep(0.05)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            appending = pool.submit(append)
            self.server.ctl("account", "switch", user[0])
            appending.result(60)
        local = self.imap(*user)
        self.assertFalse(self.at_source(user[0]))
        self.assertIn(int(re.search(rb"MESSAGES (\d+)", local.must("STATUS INBOX (MESSAGES)")[0])[1]), (len(done), len(done) + 1))
        self.assertTrue(done)


class LongFreeze(ProxyCase):
    def test_a_login_fails_for_now_after_half_a_minute(self):
        user = self.remote_user("held")
        self.server.ctl("account", "switch", user[0], "--hold")
        began = time.monotonic()
        self.assertEqual("NO UNAVAILABLE", self.imap_answer(*user))
        self.assertGreater(time.monotonic() - began, 28)


class Leases(ProxyCase):
    split = True

    def stopped(self, process):
        pillarbox.suspend(process.pid)
        self.addCleanup(os.kill, process.pid, signal.SIGCONT)
        os.waitid(os.P_PID, process.pid, os.WSTOPPED)  # its threads run on for a moment

    def test_a_session_outlives_its_lease_only_while_storage_answers(self):
        user = self.remote_user("alice")
        client = self.imap(*user)
        time.sleep(LEASE_S + 1)
        self.stopped(self.server.processes[0])
        with timing.within(LEASE_S + 2, "the end of the session"):
            client.must("NOOP")
            self.assertTrue(client.closed())
        eventually(lambda: not self.at_source(user[0]), "the end at the source")
        self.assertEqual(1, self.metric("pillarbox_remote_leases_expired_total"))

    def test_a_switch_outwaits_a_stopped_frontend_which_then_passes_nothing_on(self):
        user = self.remote_user("bob")
        client = self.imap(*user)
        frontend = self.server.processes[1]
        self.stopped(frontend)
        began = time.monotonic()
        client.send(b"a APPEND INBOX {%d+}\r\n%s\r\n" % (len(MESSAGE), MESSAGE))
        self.server.ctl("account", "switch", user[0])
        self.assertGreater(time.monotonic() - began, LEASE_S)
        os.kill(frontend.pid, signal.SIGCONT)
        self.assertTrue(client.closed())
        self.assertEqual(b"", client.pending)
        with self.old.imap("bob") as direct:
            self.assertIn(b"* 0 EXISTS", direct.must("EXAMINE INBOX"))


class Tls(ProxyCase):
    tls = True

    def test_all_protocols_use_starttls(self):
        user = self.remote_user("alice")
        self.imap(*user).must("SELECT INBOX")
        self.assertEqual(b"+OK", self.pop3_login(*user)[1][:3])
        self.connect(ManageSieve, "managesieve").login(*user)
        eventually(lambda: len(re.findall(r"(?:Login|Logged in): user=<alice@.*TLS", self.old.log())) == 3, "three logins with TLS")

    def test_a_slow_reader_gets_a_large_message_whole_and_holds_the_source_back(self):
        user = self.remote_user("large")
        body = b"Subject: large\r\n\r\n" + base64.encodebytes(os.urandom(18 << 20)).replace(b"\n", b"\r\n")
        client = self.connect(Imap, "imaps", tls=ssl.create_default_context(cafile=self.server.ca))
        client.login(*user)
        client.append("INBOX", body)
        client.must("SELECT INBOX")
        client.send(b"a FETCH 1 BODY.PEEK[]\r\nb STORE 1 +FLAGS (\\Flagged)\r\n")
        time.sleep(3)
        self.assertEqual("", self.old.doveadm("search", "-u", user[0], "flagged"))
        self.assertTrue(client.line().endswith(b"{%d}" % len(body)))
        got = bytearray(client.pending)
        while len(got) < len(body):
            got += client.sock.recv(len(body) - len(got)) or self.fail("closed")
        client.pending = b""
        self.assertTrue(got == body)
        self.assertEqual("OK", client.finish(b"b")[0])

    def test_a_certificate_that_is_not_trusted_gets_no_password(self):
        options = ["--imap", f"127.0.0.1:{self.old.ports['imap']}", "--user", dovecot.MASTER, "--password-file", self.old.password_file]
        self.server.ctl("source", "add", "other", *options, "--tls", "require")
        user = self.remote_user("carol", "other")
        self.imap(*user).must("LOGOUT")
        self.server.ctl("source", "add", "other", *options, "--ca-file", self.server.ca, "--replace")
        eventually(lambda: self.imap_answer(*user) == "NO UNAVAILABLE", "the new setting")
        self.server.await_log("TLS has failed")


if __name__ == "__main__":
    dovecot.skip_unless_available()
    unittest.main()
