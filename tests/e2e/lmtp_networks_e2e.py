#!/usr/bin/env python3
"""Who may use LMTP, with and without lmtp.networks."""
# Covers: frontend/smtp/**

import socket
import subprocess
import time

import case
import health
import ports
import wire
from polling import eventually

LISTED, STRANGER, BALANCER = "127.0.0.5", "127.0.0.6", "127.0.0.7"
V4, V6, MAPPED, PROXIED = ports.block()[:4]
REPORT_S = 3.5  # A frontend reports its outages every 3 seconds.
PROXY_V2 = b"\r\n\r\n\0\r\nQUIT\n"


class LmtpCase(case.ServerCase):
    users = ("alice",)

    def connect(self, source: str, port: int, header: bytes = b"") -> wire.Smtp:
        c = wire.Smtp(0, sock=socket.create_connection(("::1" if ":" in source else "127.0.0.1", port), 60, (source, 0)))
        c.send(header)
        return self.closing(c, c.close)

    def assert_delivers(self, c: wire.Smtp) -> None:
        commands = ("LHLO mta.test", "MAIL FROM:<>", f"RCPT TO:<{self.address('alice')}>", "DATA", "Subject: s\r\n\r\ntext\r\n.")
        self.assertEqual([c.reply()[0]] + [c.ask(command)[0] for command in commands], [220, 250, 250, 250, 354, 250])


class Listed(LmtpCase):
    settings = {"lmtp.listen": f"127.0.0.1:{V4}, [::1]:{V6}, *:{MAPPED}", "lmtp.proxy_listen": f"127.0.0.1:{PROXIED}",
                "lmtp.networks": f"{LISTED}, {BALANCER}, 192.0.2.0/24, 2001:db8::/32", "proxy.networks": BALANCER, "smtp.xclient_networks": f"{LISTED}, {STRANGER}"}

    def assert_refused(self, c: wire.Smtp) -> None:
        self.assertEqual(c.reply(), (421, ["421 4.7.1 your address is not in lmtp.networks"]))
        self.assertTrue(c.closed())

    def test_only_listed_addresses_get_in_and_loopback_is_not_implied(self) -> None:
        for port in (V4, MAPPED):
            self.assert_delivers(self.connect(LISTED, port))
            self.assert_refused(self.connect(STRANGER, port))
        self.assert_refused(self.connect("::1", V6))
        eventually(lambda: '"event":"lmtp.refused"' in self.server.logs(), "the log")
        self.assertEqual(self.connect(STRANGER, self.server.ports["smtp"]).reply()[0], 220)
        time.sleep(REPORT_S)
        self.assertEqual(health.named(health.well(self.server), "lmtp_deferred"), [])

    def test_behind_a_balancer_its_client_counts(self) -> None:
        for ends in ("TCP4 192.0.2.9 10.0.0.1", "TCP6 2001:db8::9 ::1", "TCP6 ::ffff:192.0.2.9 ::1"):
            self.assert_delivers(self.connect(BALANCER, PROXIED, f"PROXY {ends} 54321 24\r\n".encode()))
        for ends in ("TCP4 198.51.100.9 10.0.0.1", "TCP6 2001:db9::9 ::1"):
            self.assert_refused(self.connect(BALANCER, PROXIED, f"PROXY {ends} 54321 24\r\n".encode()))

    def test_a_health_check_or_a_unix_socket_behind_it_is_greeted_but_delivers_nothing(self) -> None:
        for header in (b"PROXY UNKNOWN\r\n", PROXY_V2 + b"\x20\0\0\0", PROXY_V2 + b"\x21\x31\0\xd8" + bytes(216)):
            c = self.connect(BALANCER, PROXIED, header)
            self.assertEqual([c.reply()[0], c.ask("LHLO check.test")[0], c.ask("MAIL FROM:<>")[0]], [220, 250, 451])

    def test_a_listed_server_may_name_any_client_of_its_own(self) -> None:
        for address in ("198.51.100.9", "[UNAVAILABLE]"):
            c = self.connect(LISTED, V4)
            c.reply()
            c.send(f"XCLIENT ADDR={address}\r\n")
            self.assert_delivers(c)

    def test_a_mistake_in_the_list_is_named(self) -> None:
        r = subprocess.run([self.server.program, "config", "--set", "lmtp.networks=10.0.0.0/33"], capture_output=True, text=True, timeout=60)
        self.assertEqual(r.returncode, 2)
        self.assertRegex(r.stderr, "10.0.0.0/33.*lmtp.networks")


class Unlisted(LmtpCase):
    settings = {**Listed.settings, "lmtp.networks": ""}

    def test_loopback_delivers_and_other_hosts_are_deferred_and_reported(self) -> None:
        for source, port in ((STRANGER, V4), (STRANGER, MAPPED), ("::1", V6)):
            self.assert_delivers(self.connect(source, port))
        self.assert_delivers(self.connect(BALANCER, PROXIED, b"PROXY TCP4 127.0.0.1 127.0.0.1 54321 24\r\n"))
        check = self.connect(BALANCER, PROXIED, b"PROXY UNKNOWN\r\n")
        self.assertEqual(check.reply()[0], 220)
        self.assertNotIn("lmtp.refused", self.server.logs())

        for ends in ("TCP4 192.0.2.9 10.0.0.1", "TCP6 2001:db8::9 ::1", "TCP6 ::ffff:192.0.2.9 ::1"):
            c = self.connect(BALANCER, PROXIED, f"PROXY {ends} 54321 24\r\n".encode())
            self.assertRegex(c.reply()[1][0], "^421 4.7.1 .*list the delivering servers in lmtp.networks")
            self.assertTrue(c.closed())
        unix = self.connect(BALANCER, PROXIED, PROXY_V2 + b"\x21\x31\0\xd8" + bytes(216))
        self.assertEqual([unix.reply()[0], unix.ask("LHLO mta.test")[0], unix.ask("MAIL FROM:<>")[0]], [220, 250, 451])
        self.server.await_log('"event":"lmtp.refused".*192.0.2.9.*list the mail servers')
        finding = health.finds(self.server, "PillarboxLmtpDeferred", "lmtp.networks is empty", severity="warning")
        self.assertIn("List the delivering servers in lmtp.networks", finding["action"])


if __name__ == "__main__":
    case.main()
