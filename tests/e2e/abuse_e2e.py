#!/usr/bin/env python3
"""Limits, DNSBLs, greylisting, greeting delay and tarpit, on several frontends of one storage node. Each test has networks of its own."""
# Covers: frontend/abuse frontend/limits storage/abuse

import base64
import select
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import case
import pillarbox
import timing
from abuse_rig import ALICE, Client, Frontend, Rig, imap_login, offer
from abuse_storm import Storm, send_good
from dns_lab import DnsLab
from polling import eventually

NOBODY = "nobody@example.test"
OPEN, CONNECTS, MESSAGES, BAD, SESSIONS, LOGINS = 20, 60, 30, 8, 2, 6
SETTINGS = {"abuse.connections_max": OPEN, "abuse.connections_per_minute": CONNECTS, "abuse.messages_per_minute": MESSAGES,
            "abuse.bad_recipients_per_minute": BAD, "abuse.user_sessions_max": SESSIONS, "abuse.network_factor": 2,
            "auth.failures_per_minute_ip": LOGINS, "abuse.good_networks": "127.9.0.0/16", "abuse.greylist": "true", "abuse.greylist_delay": "1 s",
            "abuse.dns_lists": "one.test*2, two.test=127.0.0.2-127.0.0.3, good.test*-5"}


def records(address, **answers):
    return "".join(f"{'.'.join(reversed(address.split('.')))}.{zone}.test A {answer}\n" for zone, answer in answers.items())


def named(address, leads_to=None):
    name = f"h{address.replace('.', '-')}.sender.test"
    return f"{'.'.join(reversed(address.split('.')))}.in-addr.arpa PTR {name}\n{name} A {leads_to or address}\n"


ZONE = "".join([
    "*.1.127.good.test A 127.0.0.2\n",  # the clients of the limits' tests are no suspects
    'pool.test TXT "v=spf1 ip4:127.3.1.0/24 ip4:127.3.2.0/24 ip4:127.3.3.0/24 ~all"\n',
    '_dmarc.strict.test TXT "v=DMARC1; p=reject"\n',
    records("127.2.0.1", one="127.0.0.2", two="127.0.0.3"),
    records("127.2.1.1", one="127.0.0.2", two="127.0.0.4"), named("127.2.1.1"),
    records("127.2.2.1", one="127.255.255.254", two="127.0.0.2", good="192.0.2.1"), named("127.2.2.1"),
    records("127.2.3.1", one="127.0.0.2", two="127.0.0.2", good="127.0.0.2"),
    records("127.9.0.1", one="127.0.0.2", two="127.0.0.2"),
    named("127.3.0.1"), named("127.3.0.2", leads_to="127.3.0.3"), named("127.3.3.1")])


class Abuse(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dns = DnsLab(ZONE)
        cls.addClassCleanup(cls.dns.close)
        cls.rig = Rig({**SETTINGS, **cls.dns.settings()})
        cls.addClassCleanup(cls.rig.server.stop)
        cls.rig.server.ctl("domain", "dmarc", "example.test", "reject")
        cls.a, cls.b = Frontend(cls.rig, "a", {}), Frontend(cls.rig, "b", {})
        cls.slow = Frontend(cls.rig, "slow", {"smtp.greet_delay": "1 min"})
        for frontend in (cls.a, cls.b, cls.slow):
            frontend.wait_current()

    def connect(self, port, source):
        c = Client(port, source)
        self.addCleanup(c.close)
        return c

    def first_line(self, port, source):
        with Client(port, source) as c:
            return c.line()

    def wait_counted(self, address, what, n):
        eventually(lambda: self.rig.client(address)[what] == n, f"storage has {n} {what} of {address}")

    def soon(self, refused, own_limit):
        """A frontend refuses before its own count can be the reason."""
        for _ in range(own_limit - 1):
            if refused():
                return
            time.sleep(max(0.3, 5 / own_limit))
        self.fail("never refused")

    def waits_for_greeting(self, source):
        with Client(self.slow.smtp, source) as c:
            c.send("EHLO mx.sender.test\r\n")
            return c.reply()[0] == 554

    def may_pipeline(self, frontend, source):
        with Client(frontend.smtp, source) as c:
            c.reply()
            return c.ask("EHLO mx.sender.test\r\nNOOP")[0] == 250

    # --- limits ---

    def test_open_connections_count_over_frontends_and_protocols(self):
        held = [self.connect(self.a.ports[("smtp", "imap", "pop3", "submission")[i % 4]], "127.1.1.1") for i in range(OPEN - 1)]
        held.append(self.connect(self.b.imap, "127.1.1.1"))
        self.assertNotIn(b"too many", b"".join(c.line() for c in held))
        self.soon(lambda: self.first_line(self.b.imap, "127.1.1.1") == b"* BYE [LIMIT] too many connections", OPEN)
        self.assertEqual(self.first_line(self.b.smtp, "127.1.1.1"), b"421 4.7.0 too many connections")
        self.assertEqual(self.first_line(self.b.ports["pop3"], "127.1.1.1"), b"-ERR [SYS/TEMP] too many connections")
        self.b.wait_logged("guard.limited", ip="127.1.1.1", limit="connections", by="address")
        self.assertRegex(self.first_line(self.b.ports["lmtp"], "127.1.1.1"), b"^220")
        self.assertRegex(self.first_line(self.b.smtp, "127.1.1.2"), b"^220")
        for c in held:
            c.close()
        self.wait_counted("127.1.1.1", "connections", 0)

    def test_a_network_has_a_limit_that_one_address_cannot_use_up(self):
        def greeted(source, n):
            return sum(self.first_line(self.a.ports["pop3"], source).startswith(b"+OK") for _ in range(n))
        self.assertEqual([greeted("127.1.2.1", 2 * CONNECTS), greeted("127.1.2.2", CONNECTS), greeted("127.1.2.3", 1)], [CONNECTS, CONNECTS, 0])
        self.a.wait_logged("guard.limited", ip="127.1.2.3", limit="connections_per_minute", by="network")
        self.assertEqual(greeted("127.9.1.1", CONNECTS + 1), CONNECTS + 1)

    def test_messages_count_over_frontends_and_outlive_one(self):
        def begin(c):
            code = c.ask("MAIL FROM:<>")[0]
            c.ask("RSET")
            return code
        c = self.connect(self.a.smtp, "127.1.3.1").hello()
        self.assertEqual([begin(c) for _ in range(MESSAGES + 1)], [250] * MESSAGES + [450])
        self.wait_counted("127.1.3.1", "messages_per_minute", MESSAGES)
        self.a.restart()
        clients = [self.connect(frontend.smtp, "127.1.3.1").hello() for frontend in (self.a, self.b)]
        self.soon(lambda: [begin(c) for c in clients] == [450, 450], MESSAGES // 2)

    def test_who_guesses_recipients_is_thrown_out(self):
        c = self.connect(self.a.smtp, "127.1.4.1").hello()
        self.assertEqual([c.offer(NOBODY)] + [c.ask(f"RCPT TO:<{NOBODY}>")[0] for _ in range(BAD)], [550] * (BAD + 1))
        self.assertEqual(c.ask(f"RCPT TO:<{ALICE}>")[0], 421)
        self.assertEqual(offer(self.a.smtp, "127.1.4.1"), 421)
        self.soon(lambda: offer(self.b.smtp, "127.1.4.1", NOBODY) == 421, BAD)

    def test_a_user_has_limits_at_any_address(self):
        user = self.rig.server.add_user("bob")
        plain = base64.b64encode(f"\0{user}\0pw-bob".encode()).decode()
        clients = [self.connect(self.a.ports["submission"], f"127.1.{50 + i}.1").hello() for i in range(SESSIONS + 1)]
        self.assertEqual([c.ask(f"AUTH PLAIN {plain}")[0] for c in clients], [235] * SESSIONS + [454])
        self.assertRegex(imap_login(self.a.imap, "127.1.5.1", user, "pw-bob"), rb"^NO \[LIMIT\]")
        self.assertEqual([clients[0].offer(NOBODY, user)] + [clients[0].ask(f"RCPT TO:<{NOBODY}>")[0] for _ in range(BAD - 1)], [550] * BAD)
        self.assertEqual(clients[1].offer(ALICE, user), 421)
        eventually(lambda: imap_login(self.a.imap, "127.1.5.1", user, "pw-bob").startswith(b"OK"), "a session's place is free")

    def test_failed_logins_count_over_frontends(self):
        for i in range(LOGINS - 1):
            self.assertRegex(imap_login(self.a.imap, "127.1.6.1", f"u{i}@example.test", "guess"), rb"^NO \[AUTHENTICATIONFAILED\]")
        self.wait_counted("127.1.6.1", "failed_logins_per_minute", LOGINS - 1)
        self.soon(lambda: b"Too many failed logins" in imap_login(self.b.imap, "127.1.6.1", "v@example.test", "guess"), LOGINS)

    # --- lists and greylisting ---

    def test_lists_add_their_weights(self):
        self.assertEqual([offer(self.a.smtp, source) for source in ("127.2.0.1", "127.2.1.1", "127.2.2.1", "127.2.3.1", "127.9.0.1")],
                         [554, 451, 451, 250, 250])
        self.a.wait_logged("guard.listed", ip="127.2.0.1", lists="one.test two.test", weight=3)
        self.a.wait_logged("guard.listed", ip="127.2.1.1", lists="one.test", weight=2)
        self.a.wait_logged("guard.listed", ip="127.2.2.1", lists="two.test", weight=1)
        self.a.wait_logged("guard.list_failed", list="one.test")
        self.a.wait_logged("guard.list_failed", list="good.test")
        self.assertEqual([offer(self.a.smtp, "127.2.0.1", to) for to in ("Postmaster@example.test", "postmaster", NOBODY)], [250, 250, 554])

    def test_lists_that_do_not_answer_refuse_nobody(self):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as deaf:
            deaf.bind(("127.0.0.1", 0))
            frontend = Frontend(self.rig, "deaf", {"dns.servers": f"127.0.0.1:{deaf.getsockname()[1]}", "dns.timeout": "200 ms"})
            frontend.wait_current()
            self.assertEqual(offer(frontend.smtp, "127.2.0.1"), 250)
        frontend.wait_logged("guard.list_failed", list="two.test")

    def test_only_suspects_are_greylisted(self):
        self.assertEqual(offer(self.a.smtp, "127.3.0.1"), 250)
        for source, how, why in [("127.3.0.2", {"sender": "s@a.test"}, "no confirmed reverse name"),
                                 ("127.3.0.4", {"sender": "s@b.test"}, "no confirmed reverse name"),
                                 ("127.3.0.1", {"sender": "s@c.test", "name": "pc"}, "HELO is no full name"),
                                 ("127.3.0.1", {"sender": "s@pool.test"}, "SPF")]:
            self.assertEqual(offer(self.a.smtp, source, **how), 451, why)
            self.a.wait_logged("guard.greylisted", ip=source, why=why)

    def test_a_retry_passes_from_the_pool_at_another_frontend_and_forgeries_undo_that(self):
        self.assertEqual([offer(self.a.smtp, "127.3.1.1", sender="s@pool.test"), offer(self.a.smtp, "127.3.4.1", sender="one@net.test")], [451, 451])
        self.rig.make_good(self.a.smtp, "127.3.9.1")  # when the other frontend knows that, it knows what came before
        eventually(lambda: self.may_pipeline(self.b, "127.3.9.1"), "the notes have spread", pause_s=0.2)
        self.assertFalse(self.may_pipeline(self.b, "127.3.9.2"))
        self.assertEqual(offer(self.b.smtp, "127.3.2.1", sender="s@pool.test"), 250)
        self.assertEqual(offer(self.b.smtp, "127.3.4.2", sender="two@net.test"), 250)
        self.assertEqual(offer(self.b.smtp, "127.3.5.1", sender="two@net.test"), 451)
        c = self.connect(self.b.smtp, "127.3.9.1").hello()
        self.assertEqual([(c.offer(), c.finish("From: boss@strict.test\r\n")) for _ in range(3)], [(250, 550)] * 3)
        self.b.wait_logged("guard.good_lost", ip="127.3.9.1", why="junk")

    def test_authenticated_mail_makes_known_good_until_lists_or_an_operator_say_otherwise(self):
        for source, sender in (("127.3.0.1", "s@sender.test"), ("127.3.3.1", "s@pool.test")):
            c = self.connect(self.a.smtp, source).hello()
            self.assertEqual([c.offer(sender=sender), c.finish()], [250, 250])
        eventually(lambda: self.rig.client("127.3.3.1")["known_good"], "it is known good")
        self.assertFalse(self.rig.client("127.3.0.1")["known_good"])
        self.dns.publish(records("127.3.3.1", one="127.0.0.2", two="127.0.0.2"))
        eventually(lambda: not self.waits_for_greeting("127.3.3.1"), "another frontend greets it at once", pause_s=0.2)
        self.slow.wait_logged("guard.good_lost", ip="127.3.3.1", why="DNS lists")
        eventually(lambda: offer(self.a.smtp, "127.3.3.1") == 554, "it is refused", pause_s=0.3)

    # --- faults, and the storm ---

    def test_notes_outlive_storage_and_frontends_and_nobody_waits_meanwhile(self):
        self.rig.make_good(self.a.smtp, "127.4.0.1")
        self.rig.kill(self.rig.storage)
        eventually(lambda: self.slow.metric("pillarbox_guard_notes_current") == 0, "storage is missed")
        self.assertRegex(self.first_line(self.slow.smtp, "127.4.1.1"), b"^220")
        self.rig.launch_storage()
        self.slow.restart()
        self.assertEqual([self.waits_for_greeting(source) for source in ("127.4.0.1", "127.4.1.1", "127.9.0.2")], [False, True, False])
        self.rig.server.ctl("client", "forget", "127.4.0.1")
        eventually(lambda: self.waits_for_greeting("127.4.0.1"), "it is forgotten", pause_s=0.2)
        self.a.wait_current()
        self.b.wait_current()

    def test_waiting_clients_hold_no_fiber_and_good_ones_pass_them(self):
        self.rig.make_good(self.a.smtp, "127.5.0.1")
        door = Frontend(self.rig, "door", {"smtp.greet_delay": "1 s", "abuse.tarpit": "1 min", "frontend.fibers_max": 16, "abuse.dns_lists": ""})
        door.wait_current()
        begun = time.monotonic()
        guesser = self.connect(door.smtp, "127.5.1.1")
        with Storm(door.smtp, 400) as storm:
            guesser.hello()
            self.assertGreater(time.monotonic() - begun, 0.9)
            self.assertEqual([guesser.offer(NOBODY)] + [guesser.ask(f"RCPT TO:<{NOBODY}>")[0] for _ in range(BAD // 2 - 1)], [550] * (BAD // 2))
            guesser.send(f"RCPT TO:<{NOBODY}>\r\n")
            eventually(lambda: door.metric("pillarbox_guard_tarpit_total") > 100, "all harvesters are in the tarpit")
            timing.assert_below(send_good(door.smtp, 0.3, ["127.5.0.1"])[0], 0.9, "the fastest message of a known client")
            eventually(lambda: storm.seen()["hasty 554"] and storm.seen()["spammer 451"], "a hasty client and a spammer are refused")
            seen = storm.seen()
        self.assertEqual(select.select([guesser.sock], [], [], 0)[0], [])
        self.assertLessEqual(seen["harvester 550"], 100 * BAD // 2)
        self.assertEqual(seen["spammer 250"], 0, seen)


class Defaults(unittest.TestCase):
    def test_failed_logins_of_neighbours_lock_nobody_out(self):
        server = pillarbox.Server({"auth.failures_per_minute_ip": 1})
        self.addCleanup(server.stop)
        server.start()
        server.ctl("domain", "add", pillarbox.DOMAIN, "--no-dkim")
        user = server.add_user("bob")
        with ThreadPoolExecutor(12) as pool:
            list(pool.map(lambda i: imap_login(server.ports["imap"], f"127.1.1.{i}", f"u{i}@example.test", "guess"), range(1, 13)))
        self.assertRegex(imap_login(server.ports["imap"], "127.1.1.99", user, "pw-bob"), b"^OK")


if __name__ == "__main__":
    case.main()
