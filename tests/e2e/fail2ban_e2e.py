"""deploy/docs/operating/fail2ban.md, followed as it stands: Debian's fail2ban reads a real journal and bans with nftables."""
# Covers: deploy/integrations/fail2ban/**

import base64
import json
import socket
from concurrent.futures import ThreadPoolExecutor

import machine
from machine import PASSWORD, journal, sh
from polling import eventually
from wire import ManageSieve

TRIES = 10  # maxretry of the jail
VICTIM = "198.51.100.99"
PORTS = {"imap": 993, "pop3": 995, "submission": 465}
GUESSERS = {"imap": ("198.51.100.7", "2001:db8::7"), "pop3": ("198.51.100.8", "2001:db8::8"), "submission": ("198.51.100.9", "2001:db8::9"),
            "managesieve": ("198.51.100.10",)}
WEBMAILS = ("192.0.2.80", "2001:db8:80::1")
OTHERS = [f"203.0.113.{n}" for n in range(1, 5)]
FORGED = f'"ip":"{VICTIM}","err":"ERR_AUTH"}}'
FORGED_LINE = '{"ts":"2030-01-01T00:00:00.000Z","level":"info","event":"imap.login_failed","msg":"login refused","user":"x",' + FORGED


def connect(source, port, timeout=60):
    return socket.create_connection(("::1" if ":" in source else "127.0.0.1", port), timeout, (source, 0))


def reaches(source, port):
    try:
        connect(source, port, timeout=2).close()
        return True
    except (ConnectionRefusedError, TimeoutError):
        return False


def banned():
    return set(sh("fail2ban-client get pillarbox banip").split())


class Jail(machine.PageCase):
    page = "fail2ban.md"
    packages = ("fail2ban", "python3-systemd", "nftables")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        sh("systemctl start pillarbox")
        cls.add_users("alice", "bob")
        cls.add_addresses(VICTIM, *WEBMAILS, *OTHERS, *(a for pair in GUESSERS.values() for a in pair))
        # These addresses stand for other machines, though they are this one's.
        machine.add_lines("/etc/fail2ban/jail.local", "[DEFAULT]\nignoreself = false\n")
        cls.follow("Set it up")
        eventually(lambda: "Jail is in operation now" in sh("cat /var/log/fail2ban.log", check=False).partition("[pillarbox]")[2], "the jail")

    def log_in(self, protocol, source, user, password="wrong", origin=None):
        """The reply."""
        plain = base64.b64encode(f"\0{user}\0{password}".encode()).decode()
        if protocol == "managesieve":
            with ManageSieve(sock=connect(source, machine.PORTS[protocol])) as sieve:
                sieve.starttls(self.tls(), machine.HOST)
                return sieve.ask("AUTHENTICATE", "PLAIN", plain).text
        commands = {"imap": [f'a ID ("x-originating-ip" {json.dumps(origin)})'] * bool(origin) + [f"a AUTHENTICATE PLAIN {plain}"],
                    "pop3": [f"AUTH PLAIN {plain}"], "submission": ["EHLO client.test", f"AUTH PLAIN {plain}"]}[protocol]
        with self.tls().wrap_socket(connect(source, PORTS[protocol]), server_hostname=machine.HOST) as s, s.makefile() as lines:
            lines.readline()
            for command in commands:
                s.sendall(command.encode() + b"\r\n")
                reply = next(line for line in lines if not line.startswith(("* ", "250-")))
        return reply

    def at_once(self, logins):
        """The replies to logins that are made side by side, since each refusal is delayed. A ban may cut the last reply off."""
        with ThreadPoolExecutor(TRIES) as pool:
            return [attempt.exception() or attempt.result() for attempt in [pool.submit(self.log_in, *login) for login in logins]]

    def guess(self, protocol, source, count=TRIES):
        self.at_once((protocol, source, f"guess{n}.{protocol}@example.test") for n in range(count))

    def wait_ban(self, address):
        """fail2ban reads the journal in order, so it has read all earlier lines by then."""
        eventually(lambda: address in banned(), f"the ban of {address}")

    def test_guessers_are_banned_in_each_protocol_until_the_ban_is_lifted(self):
        self.guess("imap", OTHERS[0], TRIES - 1)
        for protocol, sources in GUESSERS.items():
            for source in sources:
                self.guess(protocol, source)
        for source in (a for pair in GUESSERS.values() for a in pair):
            self.wait_ban(source)
            eventually(lambda: not reaches(source, 993), "the firewall")
        self.assertNotIn(OTHERS[0], banned())
        self.assertEqual([port for port in machine.PORTS.values() if reaches("198.51.100.7", port)], [25])
        self.assertIn("2001:db8::9", self.follow("See and lift bans"))
        self.assertIn("a OK", self.log_in("imap", "198.51.100.7", "alice@example.test", PASSWORD))

    def test_no_text_of_a_client_or_of_another_program_gets_an_address_banned(self):
        sh(f"for n in $(seq {TRIES}); do echo '{FORGED_LINE}' | systemd-cat --identifier pillarbox; done")
        names = [f'x",{FORGED}', f'x\\",{FORGED}', f"x\n{FORGED_LINE}\n", f"x\u2028{FORGED_LINE}", f"x {VICTIM}@example.test", VICTIM, "x\\", '"' * 300,
                 f'"x\\",{FORGED}"@example.test', "2030-01-01T00:00:00.000Z"]
        self.at_once(("imap", OTHERS[1], name, "wrong", VICTIM) for name in names)
        self.wait_ban(OTHERS[1])  # so each of them counted, and against its sender
        self.assertEqual(journal("pillarbox").count(f'"origin":"{VICTIM}"'), TRIES)
        self.assertNotIn(VICTIM, sh("cat /var/log/fail2ban.log"))

    def test_webmails_and_users_whose_account_is_under_attack_are_not_banned(self):
        for source in WEBMAILS:  # together they reach the limit of failures for one user
            for reply in self.at_once([("imap", source, "bob@example.test")] * TRIES):
                self.assertIn("AUTHENTICATIONFAILED", reply)
        for reply in self.at_once([("imap", OTHERS[2], "bob@example.test", PASSWORD)] * TRIES):
            self.assertIn("Too many failed logins", reply)
        self.guess("pop3", OTHERS[3])
        self.wait_ban(OTHERS[3])
        self.assertEqual(banned() & {OTHERS[2], *WEBMAILS}, set())


if __name__ == "__main__":
    machine.main(Jail)
