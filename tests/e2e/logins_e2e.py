#!/usr/bin/env python3
"""Logins under pressure and with old hashes: what is imported is upgraded, guessing is slowed down, a full queue is temporary, and
everybody comes back at once after a restart."""
# Covers: frontend/auth frontend/limits

import base64
import imaplib
import json
import os
import socket
import threading

import case
import pillarbox
from polling import eventually

# crypt(3) of "pass word".
HASHES = [
    "$6$saltsalt$cc1KsgmlKYtCcnNH8.sv7Fe8mca8fAso5fHlNrb1VZa5WYQ.L3ChTcx06ID.LoaXZAf9CZNraK43XCp7LxKHl1",
    "$5$saltsalt$9Wp9Qw4Ze8Jxq5F1Z3UnS47KFhc8AqhCRyxFDa8e660",
    "$2b$05$CCCCCCCCCCCCCCCCCCCCC.i.eZGeK4cu9eHTekgko4I5gZ3MMQi6K",
    "$y$j9T$saltsalt$ZxZy8nF5m8an8O84H/k65Z/HP8u9aSUnN7tG9yAAcBD",
]


def plain(user, password):
    """A response of SASL PLAIN."""
    return base64.b64encode(f"\0{user}\0{password}".encode()).decode()


class Logins(case.ServerCase):
    users = ()

    def answer(self, address, password):
        """"OK" or the text of the refusal."""
        c = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
        self.closing(c, c.shutdown)
        try:
            return c.login(address, password)[0]
        except imaplib.IMAP4.error as e:
            return e.args[0].decode()

    def hashes(self):
        return [int(line.split()[1]) for line in self.server.get("/metrics")[1].splitlines() if line.startswith("pillarbox_auth_hashes_total ")]


class Imported(Logins):
    def in_store(self, octets):
        with open(os.path.join(self.server.data, "volume.mdb"), "rb") as f:
            return octets in f.read()

    def test_an_imported_hash_logs_in_and_is_replaced_by_argon2id(self):
        self.assertFalse(self.in_store(b"$argon2id$"))
        for number, old in enumerate(HASHES):
            user = f"old{number}@example.test"
            self.server.ctl("user", "import", user, stdin="{CRYPT}" + old + "\n")
            self.assertIn("AUTHENTICATIONFAILED", self.answer(user, "pass wore"))
            self.assertEqual(self.answer(user, "pass word"), "OK")
            eventually(lambda: self.in_store(b"$argon2id$"), "the new hash in the store's pages")
            self.assertEqual(self.answer(user, "pass word"), "OK")
            self.assertIn("AUTHENTICATIONFAILED", self.answer(user, "pass wore"))
        self.assertEqual(self.server.ctl("user", "import", "x@example.test", stdin="{SSHA}abc\n", check=False).returncode, 1)
        self.assertEqual(self.server.ctl("user", "import", "x@example.test", stdin="$6$saltsalt$cut\n", check=False).returncode, 1)
        self.assertNotIn("x@example.test", self.server.ctl("user", "list").stdout)


class AsTyped(Logins):
    users = ("alice",)

    def test_a_masters_name_needs_no_quotes(self):
        self.server.ctl("master", "add", "support", stdin="100%*secret\n")
        self.assertEqual(self.answer("alice@example.test*support", "100%*secret"), "OK")
        self.assertIn("AUTHENTICATIONFAILED", self.answer("alice%example.test", "pw-alice"))

    def test_an_application_password_counts_without_dashes_and_with_blanks_or_capitals(self):
        password = self.server.ctl("password", "add", "alice@example.test", "phone").stdout.strip()
        for typed in password.replace("-", ""), password.replace("-", " ") + " ", password.upper():
            self.assertEqual(self.answer("alice@example.test", typed), "OK", typed)
        self.assertIn("AUTHENTICATIONFAILED", self.answer("alice@example.test", password.replace("-", "")[::-1]))
        typed = password.replace("-", "\u2009\u2013 ").replace("l", "1").replace("o", "0")
        self.wire_imap().must(b"LOGIN alice@example.test {%d+}\r\n%s" % (len(typed.encode()), typed.encode()))

    def test_a_password_from_a_file_has_no_byte_order_mark(self):
        self.server.ctl("user", "add", "bob@example.test", stdin="\ufeffa secret word\r\n")
        self.assertEqual(self.answer("bob@example.test", "a secret word"), "OK")


class Guessing(Logins):
    users = ("alice", "bob")
    settings = {"auth.failures_per_minute_user": "3", "auth.default_domain": "example.test", "auth.trusted_networks": "127.0.0.9"}

    def refusals(self, protocol, error):
        """Who was refused for that reason, by the log."""
        lines = (json.loads(line) for line in self.server.logs().splitlines() if f'"{protocol}.login_failed"' in line)
        return [line["user"] for line in lines if line["err"] == error]

    def test_after_its_failures_a_user_is_refused_for_a_while_without_a_hash_and_others_are_not(self):
        for _ in range(3):
            self.assertIn("AUTHENTICATIONFAILED", self.answer("alice@example.test", "guess"))
        before = self.hashes()
        for password in ("guess", "pw-alice"):
            said = self.answer("alice@example.test", password)
            self.assertIn("[UNAVAILABLE] Too many failed logins", said)
        self.assertEqual(self.hashes(), before, said)
        self.assertEqual(self.answer("bob@example.test", "pw-bob"), "OK")
        self.assertEqual(self.refusals("imap", "ERR_AUTH"), ["alice@example.test"] * 3)
        self.assertEqual(self.refusals("imap", "ERR_THROTTLED"), ["alice@example.test"] * 2)

    def test_pop3_and_submission_say_so_too_and_their_log_names_the_user_but_no_password(self):
        carol = self.new_user("carol")
        pop3, submission = self.wire_pop3(), self.wire_smtp("submission")
        secret = plain(carol, "guess")
        self.assertTrue(pop3.ask("AUTH PLAIN " + secret).startswith(b"-ERR [AUTH]"))
        self.assertEqual(submission.ask("AUTH PLAIN " + secret)[0], 535)
        self.assertEqual(submission.ask("AUTH PLAIN " + plain("hunter2", "guess"))[0], 535)
        self.assertTrue(pop3.ask("AUTH PLAIN " + secret).startswith(b"-ERR [AUTH]"))
        secret = plain(carol, self.password(carol))
        self.assertTrue(pop3.ask("AUTH PLAIN " + secret).startswith(b"-ERR [SYS/TEMP] too many failed logins"))
        self.assertEqual(submission.ask("AUTH PLAIN " + secret)[0], 454)
        eventually(lambda: self.refusals("pop3", "ERR_THROTTLED") and self.refusals("smtp", "ERR_THROTTLED"), "the log's lines")
        self.assertEqual(self.refusals("pop3", "ERR_AUTH"), [carol] * 2)
        self.assertEqual(self.refusals("pop3", "ERR_THROTTLED"), [carol])
        self.assertEqual(self.refusals("smtp", "ERR_AUTH"), [carol, ""])
        self.assertEqual(self.refusals("smtp", "ERR_THROTTLED"), [carol])

    def test_a_user_without_a_domain_is_in_the_default_one(self):
        self.assertEqual(self.answer("bob", "pw-bob"), "OK")
        pop3 = self.wire_pop3()
        self.assertTrue(pop3.ask("USER bob").startswith(b"+OK"))
        self.assertTrue(pop3.ask("PASS pw-bob").startswith(b"+OK"))
        self.assertEqual(self.wire_smtp("submission").ask("AUTH PLAIN " + plain("bob", "pw-bob"))[0], 235)

    def test_a_webmail_names_its_users_address_by_id(self):
        with socket.create_connection(("127.0.0.1", self.server.ports["imap"]), 60, source_address=("127.0.0.9", 0)) as s:
            s.sendall(b'a ID ("name" "Webmail" "x-originating-ip" "192.0.2.5")\r\nb LOGIN bob@example.test pw-bob\r\nc LOGOUT\r\n')
            self.assertIn(b"b OK", b"".join(iter(lambda: s.recv(65536), b"")))
        eventually(lambda: '"ip":"127.0.0.9","origin":"192.0.2.5"' in self.server.logs(), "the login's line")


class SharedAddresses(Logins):
    """An office at 127.0.0.1, and a webmail at 127.0.0.9, which says whom it speaks for."""
    users = ("alice", "bob")
    settings = {"auth.failures_per_minute_ip": "5", "auth.trusted_networks": "127.0.0.9"}
    slow_down = b"a NO [UNAVAILABLE] Too many failed logins"

    def login(self, source, user, password, origin=""):
        """What the server says to a LOGIN from there."""
        with socket.create_connection(("127.0.0.1", self.server.ports["imap"]), 60, source_address=(source, 0)) as s:
            words = b'i ID ("x-originating-ip" "%s")\r\n' % origin.encode() if origin else b""
            s.sendall(words + f"a LOGIN {user}@example.test {password}\r\nb LOGOUT\r\n".encode())
            said = b"".join(iter(lambda: s.recv(65536), b""))
        return next(line for line in said.split(b"\r\n") if line.startswith(b"a "))

    def guess(self, source, origin="", n=5):
        """One password, tried on many users."""
        for i in range(n):
            self.assertIn(b"a NO [AUTHENTICATIONFAILED]", self.login(source, f"user{i}", "Summer2026", origin))

    def test_guesses_from_an_office_meet_its_limit_and_lock_out_nobody_who_is_known_there(self):
        self.assertIn(b"a OK", self.login("127.0.0.1", "alice", "pw-alice"))
        self.guess("127.0.0.1")
        self.assertIn(self.slow_down, self.login("127.0.0.1", "user6", "Summer2026"))
        self.assertIn(self.slow_down, self.login("127.0.0.1", "bob", "pw-bob"))
        self.assertIn(b"a OK", self.login("127.0.0.1", "alice", "pw-alice"))
        self.assertIn(b"a OK", self.login("127.0.0.2", "bob", "pw-bob"))

    def test_a_webmail_has_no_limit_and_each_address_that_it_names_has_its_own(self):
        self.guess("127.0.0.9", n=10)
        self.guess("127.0.0.9", "192.0.2.5")
        self.assertIn(self.slow_down, self.login("127.0.0.9", "bob", "pw-bob", "192.0.2.5"))
        self.assertIn(self.slow_down, self.login("127.0.0.9", "bob", "pw-bob", "192.0.2.5:4711"))  # as Roundcube has it from X-Forwarded-For
        self.assertIn(b"a OK", self.login("127.0.0.9", "bob", "pw-bob", "192.0.2.6"))
        self.guess("127.0.0.3", "192.0.2.7")  # not a trusted network: the address that the client names is ignored
        self.assertIn(self.slow_down, self.login("127.0.0.3", "bob", "pw-bob", "192.0.2.8"))


class FullQueue(Logins):
    users = ("alice",)
    settings = {"auth.threads": "1", "auth.queue_max": "1", "auth.failures_per_minute_user": "1000", "auth.failures_per_minute_ip": "1000"}

    def test_logins_beyond_the_queue_are_a_temporary_failure_and_a_verified_one_needs_no_hash(self):
        self.assertEqual(self.answer("alice@example.test", "pw-alice"), "OK")
        before = self.hashes()
        said = []
        start = threading.Barrier(12)

        def guess(number):
            start.wait()
            said.append(self.answer("alice@example.test", f"guess{number}"))

        threads = [threading.Thread(target=guess, args=(n,)) for n in range(12)]
        for t in threads:
            t.start()
        for t in threads:
            t.join(60)
        self.assertEqual(len(said), 12)
        refused = [s for s in said if "AUTHENTICATIONFAILED" not in s]
        self.assertTrue(refused, said)
        for s in refused:
            self.assertIn("UNAVAILABLE", s)
        self.assertLess(self.hashes()[0] - before[0], 12)
        hashed = self.hashes()
        self.assertEqual(self.answer("alice@example.test", "pw-alice"), "OK")
        self.assertEqual(self.hashes(), hashed)


class Storm(Logins):
    """Everybody's programs come back at once, each with several connections."""
    people = 60
    each = 3

    @classmethod
    def setUpClass(cls):
        cls.server = pillarbox.Server({"auth.failures_per_minute_ip": "1"}, split=True)
        key = os.path.join(cls.server.folder, "login.key")
        with open(key, "w") as f:
            f.write("a secret of at least 32 characters\n")
        cls.server.settings["auth.key_file"] = key
        cls.server.start()
        try:
            cls.server.add_domain()
            cls.server.ctl("user", "add-many", pillarbox.DOMAIN, str(cls.people), stdin="pw\n")
        except BaseException:
            cls.server.abandon()
            raise

    def all_at_once(self):
        """How many logins were answered by what, and the hashes that they took."""
        before = sum(self.hashes())
        socks = [socket.create_connection(("127.0.0.1", self.server.ports["imap"]), 120) for _ in range(self.people * self.each)]
        for s in socks:
            s.recv(4096)
        for number, s in enumerate(socks):
            s.sendall(b"a LOGIN u%04d@example.test pw\r\n" % (number % self.people + 1))
        said = [s.recv(4096) for s in socks]
        for s in socks:
            s.close()
        refused = [line for line in said if not line.startswith(b"a OK")]
        return refused, sum(self.hashes()) - before

    def test_nobody_is_refused_and_after_a_restart_of_the_frontends_nobody_needs_a_hash(self):
        refused, hashes = self.all_at_once()
        self.assertEqual(refused, [])
        self.assertLess(hashes, 2 * self.people, "of a client's connections one needs a hash")
        self.restart_frontend()
        self.assertEqual(self.all_at_once(), ([], 0))

    def restart_frontend(self):
        frontend = self.server.processes.pop()
        self.assertEqual(frontend.terminate(), 0)
        self.server.processes.append(pillarbox.Process("frontend", [self.server.program, "frontend"] + self.server.options(), self.server.folder))
        self.server.wait_ready()

    def test_who_guesses_after_a_restart_locks_out_nobody_who_was_known_at_the_address(self):
        self.server.add_user("stranger")
        self.assertEqual(self.answer("u0001@example.test", "pw"), "OK")
        self.restart_frontend()
        self.assertIn("AUTHENTICATIONFAILED", self.answer("anybody@example.test", "guess"))
        self.assertIn("Too many failed logins", self.answer("stranger@example.test", "pw-stranger"))
        self.assertEqual(self.answer("u0001@example.test", "pw"), "OK")


if __name__ == "__main__":
    case.main()
