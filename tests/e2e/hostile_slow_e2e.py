#!/usr/bin/env python3
"""Clients that are slow on purpose: silent ones, those of a byte now and then, handshakes that never finish, windows that
never open. Each gets the answer of its time limit, and other users notice nothing."""
# Covers: frontend/net

import os
import time
from unittest import mock

import case
import hostile
import mail
import pillarbox
import timing
from polling import eventually

EACH = 60
LIMIT_S = 2 if timing.TIMED else 8  # the limits also apply to the ordinary user, whom a busy machine can delay for seconds
LIMITS = ("smtp.timeout", "imap.login_timeout", "pop3.login_timeout", "frontend.handshake_timeout")
PLAIN = {"smtp": b"421 4.4.2", "submission": b"421 4.4.2", "lmtp": b"421 4.4.2", "imap": b"* BYE", "pop3": b"+OK"}
IMPLICIT = ("submissions", "imaps", "pop3s")
MARGIN_S = 12


class SlowClients(hostile.HostileCase):
    settings = {"smtp.data_timeout": "10 s", **dict.fromkeys(LIMITS, f"{LIMIT_S} s")}

    def crowd(self, ports, n=EACH):
        return {name: hostile.dial_many(self.server.ports[name], n) for name in ports}

    def outlast(self, crowd, seconds, tick=None):
        """Waits until the server has closed all the connections, and returns what each received. A timed run also checks the time limit."""
        socks = [s for group in crowd.values() for s in group]
        got = hostile.answers(socks, seconds + 60, tick)
        self.let_go(socks)
        for _, closed_s in got.values():
            self.assertIsNotNone(closed_s, "a connection is still open")
            timing.assert_below(closed_s, seconds, "the disconnection")
        return got

    def test_silence_meets_the_timeout_of_each_protocol(self):
        def run():
            crowd = self.crowd(list(PLAIN) + list(IMPLICIT))
            got = self.outlast(crowd, LIMIT_S + MARGIN_S)
            for name, answer in PLAIN.items():
                for s in crowd[name]:
                    self.assertTrue(got[s][0].split(b"\r\n")[-2].startswith(answer), (name, got[s]))
            for name in IMPLICIT:
                for s in crowd[name]:
                    self.assertEqual(got[s][0], b"", name)
        self.attack(run)

    def test_a_byte_now_and_then_buys_no_time(self):
        def run():
            crowd = self.crowd(list(PLAIN))
            got = self.outlast(crowd, 3 * LIMIT_S + MARGIN_S, lambda s: s.send(b"N"))
            for name in ("smtp", "submission", "lmtp"):
                for s in crowd[name]:
                    self.assertIn(b"421 4.4.2", got[s][0])
        self.attack(run)

    def test_a_handshake_by_the_byte_is_cut(self):
        hello = bytes.fromhex("1603010200010001fc0303") + bytes(500)

        def run():
            sent = {}

            def tick(s):
                at = sent.get(s, 0)
                s.send(hello[at:at + 1])
                sent[s] = at + 1
            self.outlast(self.crowd(IMPLICIT), LIMIT_S + MARGIN_S, tick)
        self.attack(run)

    def test_a_handshake_that_never_comes_after_starttls_is_cut(self):
        def run():
            crowd = {"smtp": [], "imap": [], "pop3": []}
            for name, words in (("smtp", (b"EHLO x\r\n", b"STARTTLS\r\n")), ("imap", (b"a STARTTLS\r\n",)), ("pop3", (b"STLS\r\n",))):
                for s in hostile.dial_many(self.server.ports[name], EACH):
                    for word in (b"",) + words:
                        s.send(word)
                        self.assertTrue(s.recv(4096))
                    crowd[name].append(s)
            self.outlast(crowd, LIMIT_S + MARGIN_S)
        self.attack(run)

    def test_login_by_the_byte_inside_auth_is_cut(self):
        def run():
            crowd = {"submission": [], "pop3": []}
            for name, words in (("submission", (b"EHLO x\r\n", b"AUTH PLAIN\r\n")), ("pop3", (b"AUTH PLAIN\r\n",))):
                for s in hostile.dial_many(self.server.ports[name], EACH):
                    for word in (b"",) + words:
                        s.send(word)
                        self.assertTrue(s.recv(4096))
                    crowd[name].append(s)
            self.outlast(crowd, LIMIT_S + MARGIN_S, lambda s: s.send(b"A"))
        self.attack(run)

    def test_data_by_the_byte_meets_its_deadline(self):
        def run():
            crowd = {"smtp": []}
            for s in hostile.dial_many(self.server.ports["smtp"], EACH):
                for word in (b"", b"EHLO x\r\n", b"MAIL FROM:<a@example.org>\r\n", b"RCPT TO:<bob@example.test>\r\n", b"DATA\r\n"):
                    s.send(word)
                    self.assertTrue(s.recv(4096))
                crowd["smtp"].append(s)
            for octets, _ in self.outlast(crowd, 10 + MARGIN_S, lambda s: s.send(b"x")).values():
                self.assertIn(b"421 4.4.2", octets)
        self.attack(run)
        self.assertEqual(self.uids(self.imap("bob", "INBOX")), [])


class DeafClients(hostile.HostileCase):
    settings = {"frontend.write_stall_timeout": "3 s"}
    body_octets = 8 * hostile.MIB

    def setUp(self):
        self.reader = self.new_user(f"deaf{int(time.monotonic() * 1e6)}")
        self.deliver(self.reader, mail.made(1, self.body_octets))
        self.wire_imap(self.reader)  # a first login takes 19 MiB for a moment, a known one does not

    def test_who_never_reads_a_body_is_evicted_and_holds_little(self):
        n = 30

        def run():
            socks = []
            for _ in range(n):
                s = hostile.dial(self.server.ports["imap"], window=4096)
                s.send(b'a LOGIN "%s" "%s"\r\nb SELECT INBOX\r\n' % (self.reader.encode(), self.password(self.reader).encode())
                       + b"c FETCH 1 (BODY[])\r\n" * 20)
                socks.append(s)
            with timing.within(3 + MARGIN_S, "the evictions"):
                eventually(lambda: self.evicted() >= n, "the evictions")
            self.assertEqual(self.evicted(), n)
            self.let_go(socks)
        # A connection may keep its high water of 256 KiB, a piece on its way from storage, and the send under way.
        self.attack(run, n * hostile.MIB + 16 * hostile.MIB)

    def test_who_reads_a_little_now_and_then_gets_it_all(self):
        s = hostile.dial(self.server.ports["imap"], window=4096)
        s.send(b'a LOGIN "%s" "%s"\r\nb SELECT INBOX\r\nc FETCH 1 (BODY.PEEK[])\r\n'
               % (self.reader.encode(), self.password(self.reader).encode()))
        begin, got = time.monotonic(), 0
        while time.monotonic() - begin < 6:  # twice the stall timeout
            got += len(s.recv(8192))
            time.sleep(0.3)
        s.close()
        self.assertGreater(got, 8192)

    def evicted(self):
        return self.metric("pillarbox_connections_evicted_total")


class BufferBudget(hostile.HostileCase):
    settings = {"frontend.buffer_budget": "8 MiB", "frontend.threads": 2}

    octets = mail.dense(1, 8 * hostile.MIB)
    fetch = b"c FETCH 1 BODY.PEEK[]\r\n"

    def give_mail(self, users):
        self.lmtp().sendmail("sender@example.test", users, self.octets)
        for user in users:
            self.wire_imap(user)  # later logins need no hash

    def stand_still(self, users, command, part):
        """Sixty clients of these users send the command. What they hold comes down to that part of the budget."""
        before, socks = self.metric("pillarbox_connections_evicted_total"), []
        for user in users * (60 // len(users)):
            socks.append(hostile.dial(self.server.ports["imap"], window=4096))
            socks[-1].sendall(b'a LOGIN "%s" "%s"\r\nb EXAMINE INBOX\r\n' % (user.encode(), self.password(user).encode()) + command)
        eventually(lambda: self.metric("pillarbox_connections_evicted_total") - before >= 10, "the slowest to be cut off")
        allowed = self.metric("pillarbox_connection_buffer_budget_bytes") * part
        eventually(lambda: 0 < self.metric("pillarbox_connection_buffer_bytes") <= allowed, "the others to fit")
        self.let_go(socks)
        eventually(lambda: self.metric("pillarbox_connection_buffer_bytes") == 0, "the budget to be free")

    def test_downloads_and_uploads_that_stand_still_keep_to_it(self):
        octets = self.octets
        users = [self.address("bob")] + [self.new_user(f"slow{i}") for i in range(5)]
        self.give_mail(users)
        for command in (self.fetch, b"c APPEND INBOX {%d+}\r\n" % len(octets) + octets[:300000]):
            self.stand_still(users, command, 1)
        self.server.await_log("net.buffer_budget")
        c = self.imap("bob", "INBOX")
        self.assertEqual(len(self.uids(c)), 1)
        self.assertTrue(self.body_of(c, 1).endswith(octets))

    def test_one_user_or_tenant_takes_only_a_share(self):
        self.server.ctl("tenant", "set", "large")
        self.server.ctl("domain", "set", "large.test", "--tenant", "large", "--pending", "no", "--no-dkim")
        of_tenant = [f"u{i}@large.test" for i in range(5)]
        for user in of_tenant:
            self.server.add_user(user)
        self.give_mail(of_tenant)
        self.stand_still(of_tenant[:1], self.fetch, 1 / 4)
        self.stand_still(of_tenant, self.fetch, 1 / 2)

    def test_the_first_append_is_answered_though_the_one_behind_it_stands_still(self):
        octets = mail.made(1)
        c = self.wire_imap(self.new_user("piper"))
        c.send(b"a APPEND INBOX {%d+}\r\n%s\r\nb APPEND INBOX {9000+}\r\nSubject" % (len(octets), octets))
        self.assertTrue(c.line().startswith(b"a OK [APPENDUID"))
        c.close()


class Burst(hostile.HostileCase):
    settings = {"auth.threads": 1}  # each keeps the 19 MiB of a hash

    @classmethod
    def setUpClass(cls):
        with mock.patch.dict(os.environ, PB_BIN=hostile.program() or pillarbox.binary()):
            super().setUpClass()

    def test_its_memory_is_given_back(self):
        if hostile.sanitized(self.server):
            self.skipTest("the sanitizer has an allocator of its own")
        reader = self.new_user("burst")
        self.deliver(reader, mail.made(1, 8 * hostile.MIB))
        for user in (reader, "bob"):
            self.wire_imap(user)
        pid = self.pid()
        before = hostile.memory(pid)
        socks = []
        for _ in range(150):
            socks.append(hostile.dial(self.server.ports["imap"], window=4096))
            socks[-1].send(b'a LOGIN "%s" "%s"\r\nb SELECT INBOX\r\nc FETCH 1 BODY.PEEK[]\r\n' % (reader.encode(), self.password(reader).encode()))
            self.wire_imap("bob", "INBOX")  # sessions that stay lie between them in the heap
        eventually(lambda: hostile.memory(pid) > before + 40 * hostile.MIB, "the clients to take memory")
        for s in socks:
            s.close()
        # The clients take 64 MiB. Up to 28 MiB stay: 19 of a password hash, and the rest in pages that other sessions use too.
        eventually(lambda: hostile.memory(pid) < before + 32 * hostile.MIB, "the memory to come back")


class SlowUploads(hostile.HostileCase):
    """Few places on one event loop, and many clients that stand still in the middle of something: they take what they sent, not
    what they might become, and no place that somebody else needs."""
    settings = {"frontend.threads": 1, "frontend.fibers_max": 16, "smtp.body_budget": "16 MiB", **dict.fromkeys(LIMITS, "5 min")}
    begun = 130 * 1024  # more than is attached: the upload to storage has begun
    n = 30

    def stand_still(self, name, words):
        """A client that says these words and nothing more."""
        s = hostile.dial(self.server.ports[name])
        for word in (b"",) + words:
            s.send(word)
            self.assertTrue(s.recv(4096))
        return s

    def probes_answer(self):
        for path in ("/healthz", "/readyz", "/metrics"):
            with timing.within(5, path):
                self.assertEqual(self.server.get(path)[0], 200)

    def test_who_stands_still_holds_no_place_that_others_need(self):
        login = b'a LOGIN "%s" "%s"\r\n' % (self.address("bob").encode(), self.password("bob").encode())
        to_bob = (b"EHLO x\r\n", b"MAIL FROM:<a@example.org>\r\n", b"RCPT TO:<bob@example.test>\r\n", b"DATA\r\n")
        places = {
            "AUTH": ("submission", (b"EHLO x\r\n", b"AUTH LOGIN\r\n")),
            "POP3 AUTH": ("pop3", (b"AUTH PLAIN\r\n",)),
            "DATA": ("smtp", to_bob),
            "STARTTLS": ("smtp", (b"EHLO x\r\n", b"STARTTLS\r\n")),
            "APPEND": ("imap", (login, b"b APPEND INBOX {1000}\r\n")),
        }
        for what, (name, words) in places.items():
            with self.subTest(what):
                def run():
                    socks = [self.stand_still(name, words) for _ in range(40)]
                    self.probes_answer()
                    self.user.must_be_served()
                    self.let_go(socks)
                self.attack(run)

    def test_messages_of_strangers_that_stand_still_keep_memory_for_others(self):
        def run():
            socks = [self.begin("stranger") for _ in range(80)]
            self.assertEqual(self.code_of(mail.made(2, 300000, "trusted"))[0], 250)
            c = self.submission("alice")
            self.assertEqual(c.sendmail(self.address("alice"), [self.address("bob")], mail.made(3, 300000, "user", self.address("alice"))), {})
            replies = set()
            for s in socks:
                s.sendall(b".\r\n")
            for s in socks:
                replies.add(s.recv(4096)[:9])
            # A message also gets 4.4.3 if too many others are waiting for the first answer from DNS.
            self.assertEqual(replies - {b"451 4.4.3"}, {b"250 2.0.0", b"451 4.3.2"})
            self.let_go(socks)
        self.attack(run)

    def test_the_worst_patterns_of_a_list_hold_nobody_up(self):
        user = self.new_user("lists")
        c = self.wire_imap(user)
        others = len(c.must('LIST "" "*"'))
        for i in range(12):
            c.must('CREATE "%s"' % "/".join([str(i)] + ["a" * 250] * 14))

        def run():
            slow = "*%a/%" + "a" * 100 + "b"
            status, text, _ = c.ask('LIST "" (%s)' % " ".join([slow * 9] * 60))
            self.assertEqual((status, text[:7]), ("NO", "[LIMIT]"))
            self.assertEqual(len(c.must('LIST "" "*"')), 12 * 15 + others)
        self.attack(run)

    def begin(self, subject):
        s = hostile.dial(self.server.ports["smtp"])
        for word in (b"", b"EHLO x\r\n", b"MAIL FROM:<a@example.org>\r\n", b"RCPT TO:<bob@example.test>\r\n", b"DATA\r\n"):
            s.send(word)
            self.assertTrue(s.recv(4096))
        s.sendall(mail.made(1, self.begun, subject))
        return s

    def code_of(self, octets):
        c = self.wire_smtp("lmtp", "LHLO")
        for command in ("MAIL FROM:<s@example.org>", "RCPT TO:<bob@example.test>", "DATA"):
            self.assertIn(c.ask(command)[0], (250, 354))
        return c.ask(octets + b".\r\n")

    def test_uploads_that_stand_still_keep_nobodys_mail_out(self):
        def run():
            socks = [self.begin("slow") for _ in range(self.n)]
            time.sleep(2)  # for the last of them to reach storage
            self.assertEqual(self.code_of(mail.made(1, 300000, "other"))[0], 250)
            for s in socks:
                s.sendall(b".\r\n")
            for s in socks:
                self.assertEqual(s.recv(4096)[:3], b"250")
            self.let_go(socks)
        self.attack(run)
        client = self.imap("bob", "INBOX")
        self.assertEqual(len(self.uids(client, "SUBJECT", '"other 1"')), 1)
        self.assertEqual(len(self.uids(client, "SUBJECT", '"slow 1"')), self.n)


if __name__ == "__main__":
    case.main()
