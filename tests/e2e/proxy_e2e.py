#!/usr/bin/env python3
"""Clients that a PROXY header or XCLIENT names, by swaks and on the wire: what goes by their address, and who may name one."""
# Covers: frontend/net frontend/smtp/cmd

import json
import re
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import case
import pillarbox
import ports
import wire
from dns_lab import DnsLab
from polling import eventually

# The test's own address is in every list, so whatever inherits from it shows.
HERE = "127.0.0.1"
STRANGER = "127.0.0.2"
FILTER, OFFICE, RELAY = "192.0.2.25", "192.0.2.80", "192.0.2.99"
PER_IP = 4
FAILURES = 2
PORTS = dict(zip(("smtp", "lmtp", "imap", "admin"), ports.block()))
RECORDS = """
far.test TXT "v=spf1 ip6:2001:db8::7 -all"
helo.far.test TXT "v=spf1 ip4:203.0.113.7 -all"
"""
LOCAL = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"


def header(ip):
    return f"PROXY TCP4 {ip} 10.0.0.1 54321 25\r\n".encode()


class Told(case.ServerCase):
    users = ("alice",)
    settings = {"proxy.networks": f"{HERE}, ::1", "smtp.xclient_networks": f"{HERE}, {RELAY}", "smtp.filter_networks": f"{HERE}, {FILTER}",
                "auth.trusted_networks": f"{HERE}, {OFFICE}", "auth.failures_per_minute_ip": FAILURES, "frontend.connections_per_ip_max": PER_IP,
                **{f"{name}.proxy_listen": f"127.0.0.1:{port}" for name, port in PORTS.items()}}

    @classmethod
    def setUpClass(cls):
        dns = DnsLab(RECORDS)
        cls.addClassCleanup(dns.close)
        cls.settings = {**cls.settings, **dns.settings()}
        super().setUpClass()

    def behind(self, name, first_bytes):
        c = wire.Smtp(PORTS[name])
        c.send(first_bytes)
        return self.closing(c, c.close)

    def greeted(self, first_bytes):
        """A session on the MX, and whether it is offered XCLIENT."""
        c = self.behind("smtp", first_bytes)
        self.assertEqual(c.reply()[0], 220)
        return c, "250-XCLIENT NAME ADDR PORT PROTO HELO" in c.ask("EHLO proxy.example.test")[1]

    def swaks(self, port, options):
        """The header of the message that it has sent."""
        r = subprocess.run(["swaks", "--server", f"127.0.0.1:{port}", "--from", "sender@far.test", "--to", self.address("alice"),
                            "--helo", "proxy.example.test", *options.split()], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60)
        self.assertEqual(r.returncode, 0, r.stdout)
        with self.imap("alice", "INBOX") as c:
            return " ".join(self.body_of(c, self.uids(c)[-1]).decode().split("\r\n\r\n")[0].split())

    def logged(self, event, **fields):
        def lines():
            found = [json.loads(line) for line in re.findall(r"^\{.*\}$", self.server.logs(), re.M)]
            return [line for line in found if line["event"] == event and fields.items() <= line.items()]
        return eventually(lines, f"{event} with {fields}")

    # --- PROXY ---

    def test_swaks_sends_both_versions(self):
        ends = "--proxy-source-port 54321 --proxy-dest-port 25 --proxy-source"
        got = self.swaks(PORTS["smtp"], f"--proxy-version 1 --proxy-family TCP6 --proxy-dest ::1 {ends} 2001:db8::7 --tls")
        self.assertIn("from proxy.example.test ([IPv6:2001:db8::7]) by", got)
        self.assertIn("spf=pass", got)
        got = self.swaks(PORTS["smtp"], f"--proxy-version 2 --proxy-family AF_INET --proxy-dest 10.0.0.1 {ends} {FILTER}")
        self.assertIn(f"([{FILTER}])", got)
        self.assertNotIn("Authentication-Results:", got)

    def test_a_stranger_is_not_listened_to_and_a_balancer_must_send_a_header(self):
        with socket.create_connection((HERE, PORTS["imap"]), 60, (STRANGER, 0)) as s:
            self.assertEqual(s.recv(100), b"")
        self.logged("net.proxy_stranger", ip=STRANGER, protocol="imap")
        c = self.behind("smtp", b"EHLO x\r\n")
        self.assertEqual((c.closed(), c.pending), (True, b""))
        self.logged("net.proxy_header", balancer=HERE, reason="other bytes came in its place")

    def test_the_plain_port_takes_no_header(self):
        self.assertEqual(self.wire_smtp().ask(header("192.0.2.7"))[0], 500)

    def test_a_connection_without_a_client_inherits_no_trust(self):
        for first_bytes in (LOCAL, b"PROXY UNKNOWN\r\n"):
            c, offered = self.greeted(first_bytes)
            self.assertFalse(offered)
            self.assertEqual([c.ask(command)[0] for command in ("XCLIENT ADDR=192.0.2.7", "MAIL FROM:<>", "QUIT")], [550, 451, 221])
        c = self.behind("lmtp", b"PROXY UNKNOWN\r\n")
        self.assertEqual([c.reply()[0], c.ask("LHLO proxy.example.test")[0], c.ask("MAIL FROM:<>")[0]], [220, 250, 451])

    def throttled(self, first_bytes):
        """Whether guessing is stopped by the limit of an address. Twice the limit, since a minute may end meanwhile."""
        for n in range(2 * FAILURES + 1):
            with self.behind("imap", first_bytes) as c:
                c.line()
                c.send(f"a LOGIN nobody{n}-{first_bytes[-24:].hex()}@example.test wrong\r\n")
                if b"AUTHENTICATIONFAILED" not in c.line():
                    return True
        return False

    def test_wrong_passwords_count_for_the_client(self):
        with ThreadPoolExecutor() as pool:
            self.assertEqual(list(pool.map(self.throttled, (header("198.51.100.7"), header(OFFICE), LOCAL))), [True, False, True])

    def test_connections_count_for_the_client_however_it_was_named(self):
        busy = "198.51.100.8"
        for _ in range(PER_IP):
            self.assertRegex(self.behind("imap", header(busy)).line(), rb"^\* OK")
        self.assertEqual(self.behind("imap", header(busy)).line(), b"* BYE [LIMIT] too many connections")
        self.assertRegex(self.behind("imap", header("198.51.100.9")).line(), rb"^\* OK")
        c = self.wire_smtp()
        self.assertEqual((c.ask(f"XCLIENT ADDR={busy}")[0], c.closed()), (421, True))

    def test_health_checks_may_have_a_header_and_count_for_no_address(self):
        client = "198.51.100.10"
        for first_bytes in [LOCAL] + [header(client)] * (PER_IP + 1):
            with socket.create_connection((HERE, PORTS["admin"]), 60) as s:
                s.sendall(first_bytes + b"GET /readyz HTTP/1.1\r\nHost: target\r\n\r\n")
                self.assertRegex(s.recv(100), rb"^HTTP/1.1 200 ")
        self.assertRegex(self.behind("imap", header(client)).line(), rb"^\* OK")
        with socket.create_connection((HERE, PORTS["admin"]), 60, (STRANGER, 0)) as s:
            self.assertEqual(s.recv(100), b"")

    def test_the_configuration_is_checked(self):
        for settings, why in ((["imaps.proxy_listen=*:3993"], "imaps.proxy_listen needs proxy.networks"),
                              (["proxy.networks=10.0.0.0/33"], "proxy.networks: '10.0.0.0/33' is not a valid network"),
                              (["proxy.networks=::1", "smtp.proxy_listen=*:2525"], "smtp.proxy_listen *:2525 use the same address")):
            r = subprocess.run([self.server.program, "config", *(w for s in settings for w in ("--set", s))], capture_output=True, text=True, timeout=60)
            self.assertEqual(r.returncode, 2)
            self.assertIn(why, r.stderr)

    def test_dns_records_lead_to_the_standard_ports_of_the_balancer(self):
        zone = self.server.ctl("domain", "dns", pillarbox.DOMAIN).stdout
        self.assertRegex(zone, r"_imap\._tcp.* SRV .* 143 ")
        self.assertNotIn("public port 25", zone)

    # --- XCLIENT ---

    def test_swaks_describes_its_client(self):
        told = "--xclient-addr 203.0.113.7 --xclient-port 54321 --xclient-name host.far.test --xclient-helo helo.far.test --xclient-proto SMTP"
        got = self.swaks(self.server.ports["smtp"], told + " --from <>")
        self.assertIn("from helo.far.test (host.far.test [203.0.113.7]) by mail.example.test with SMTP id", got)
        self.assertIn("spf=pass smtp.helo=helo.far.test", got)
        self.logged("smtp.xclient", ip="203.0.113.7", name="host.far.test", via=HERE)
        self.logged("smtp.message", ip="203.0.113.7", helo="helo.far.test")
        got = self.swaks(self.server.ports["smtp"], f"--xclient-addr {FILTER} --xclient-name [UNAVAILABLE]")
        self.assertIn(f"from proxy.example.test ([{FILTER}])", got)
        self.assertNotIn("Authentication-Results:", got)

    def test_what_was_told_outlives_starttls_on_lmtp(self):
        got = self.swaks(self.server.ports["lmtp"], "--protocol LMTP --tls --xclient-before-starttls --xclient-addr IPV6:2001:db8::8 --xclient-helo a(b")
        self.assertIn("from a?b ([IPv6:2001:db8::8]) by mail.example.test with LMTPS", got)

    def test_the_present_address_decides_who_may_tell(self):
        c, offered = self.greeted(header(RELAY))
        self.assertTrue(offered)
        steps = (("MAIL FROM:<>", 250), ("XCLIENT NAME=a.test", 503), ("RSET", 250), ("XCLIENT ADDR=203.0.113.8 LOGIN=alice", 501),
                 ("XCLIENT HELO=a.test", 220), ("MAIL FROM:<>", 503), ("XCLIENT ADDR=203.0.113.8", 220), (f"XCLIENT ADDR={FILTER}", 550))
        self.assertEqual([(command, c.ask(command)[0]) for command, _ in steps], list(steps))
        self.assertNotIn("XCLIENT", str(c.ask("EHLO a.test") + c.ask("HELP")))
        self.logged("smtp.xclient_refused", ip="203.0.113.8")
        self.assertEqual(self.wire_smtp("submission").ask("XCLIENT ADDR=203.0.113.8")[0], 500)

    def test_an_unavailable_address_is_not_the_proxys(self):
        c = self.wire_smtp()
        self.assertEqual([c.ask(command)[0] for command in ("XCLIENT ADDR=[UNAVAILABLE]", "EHLO a.test", "MAIL FROM:<>")], [220, 250, 451])


class HealthChecks(case.ServerCase):
    users = ()
    settings = {"proxy.networks": HERE, "smtp.proxy_listen": f"127.0.0.1:{PORTS['smtp']}", "smtp.greet_delay": "30 s"}

    def test_they_do_not_wait_for_the_greeting(self):
        with wire.Smtp(PORTS["smtp"], timeout=60) as c:
            c.send(LOCAL)
            self.assertEqual(c.reply()[0], 220)


if __name__ == "__main__":
    case.main()
