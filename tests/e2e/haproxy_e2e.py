"""deploy/docs/operating/balancers.md, followed as it stands: Debian's HAProxy in front of two frontends, and clients on other addresses."""
# Covers: deploy/integrations/haproxy frontend/net

import imaplib
import itertools
import json
import poplib
import re
import smtplib
import socket
import ssl
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import machine
import pillarbox
from machine import HOST, PASSWORD, journal, sh
from polling import eventually
from wire import ManageSieve

BALANCER, FIRST, SECOND = "10.0.0.2", "10.0.0.11", "10.0.0.12"
PORTS = dict(machine.PORTS, lmtp=24)
CONFIG = "/etc/haproxy/haproxy.cfg"
VERSION_2 = "send-proxy-v2 proxy-v2-options crc32c"
OF_CONNECTIONS = re.compile(r"(imap|managesieve|pop3|smtp|session|net\.proxy)")
SENDERS = 4
EACH = 5  # messages of each sender before the kill, and again after it
numbers = itertools.count(1)


def connect(source, port):
    return socket.create_connection(("::1" if ":" in source else BALANCER, port), 60, (source, 0))


def client(name, source):
    """Python's client for that port, from this address, with TLS."""
    tls = machine.PageCase.tls()
    implicit = name.endswith("s")

    def dial(*_):
        return tls.wrap_socket(connect(source, PORTS[name]), server_hostname=HOST) if implicit else connect(source, PORTS[name])
    base = {"imap": imaplib.IMAP4, "pop3": poplib.POP3, "lmtp": smtplib.LMTP}.get(name[:4], smtplib.SMTP)
    c = type("Client", (base,), {"_create_socket": dial, "_get_socket": dial})(HOST)
    if not implicit:
        c.stls(tls) if name == "pop3" else c.starttls(tls) if name == "imap" else c.starttls(context=tls)
    return c


def make_message(subject):
    return f"From: alice@example.test\r\nSubject: {subject}\r\n\r\nHello.\r\n"


def metric(host, name):
    with urllib.request.urlopen(f"http://{host}:2080/metrics", timeout=60) as r:
        return int(re.search(rf"^{re.escape(name)} (\d+)", r.read().decode(), re.M)[1])


def proxied(host, result):
    return metric(host, f'pillarbox_proxy_connections_total{{result="{result}"}}')


class Balanced(machine.PageCase):
    page = "balancers.md"
    packages = ("haproxy", "fail2ban")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.add_addresses(BALANCER)
        for frontend in (FIRST, SECOND):
            sh(f"ip route add local {frontend} dev lo src {BALANCER}")
        # HAProxy has the standard ports here, and the first frontend is the storage node too.
        machine.add_lines(machine.CONFIG, "".join(f'{name}.listen: ""\n' for name in PORTS) + "log_level: debug\n"
                          "storage.listen: tcp://127.0.0.1:2100\nstorage.publish: tcp://127.0.0.1:2101\n"
                          "frontend.storage: tcp://127.0.0.1:2100\nfrontend.events: tcp://127.0.0.1:2101\n")
        cls.follow("The frontends")
        machine.add_lines(machine.CONFIG, "lmtp.networks: 198.51.100.0/24, 2001:db8::/64\n")  # where the clients of these tests are
        sh("systemctl restart pillarbox")
        with open(machine.CONFIG) as f, open("/run/second.yaml", "w") as second:
            second.write(f.read().replace("127.0.0.1:2080, ", "").replace(FIRST, SECOND))
        cls.second = pillarbox.Process("second", [pillarbox.binary(), "frontend", "--config", "/run/second.yaml"], "/run")
        cls.addClassCleanup(cls.second.kill)
        cls.add_users("alice", "bob")
        sh("pillarbox ctl domain dmarc example.test mark")  # There is no DNS here, so the default would defer mail on port 25.
        eventually(lambda: sh(f"curl -s {SECOND}:2080/readyz", check=False).startswith("ready"), "the second frontend")

    def setUp(self):
        self.follow("HAProxy")
        machine.wait_port(25)
        self.addCleanup(sh, "systemctl stop haproxy")
        self.seen = len(self.whole_log(0)), len(self.whole_log(1))

    def change(self, *pairs):
        with open(CONFIG) as f:
            text = f.read()
        for old, new in pairs:
            self.assertIn(old, text)
            text = text.replace(old, new)
        with open(CONFIG, "w") as f:
            f.write(text)
        sh("systemctl restart haproxy")
        machine.wait_port(25)

    def whole_log(self, frontend):
        text = self.second.log() if frontend else journal("pillarbox")
        return [json.loads(line) for line in re.findall(r"^\{.*\}$", text, re.M)]

    def log(self):
        """The lines of this test that belong to a connection, but those of wait_port()."""
        lines = [line for frontend, seen in enumerate(self.seen) for line in self.whole_log(frontend)[seen:]]
        return [line for line in lines if OF_CONNECTIONS.match(line["event"]) and line.get("ip") != "127.0.0.1"]

    def source(self, six=False):
        address = ("2001:db8::%d" if six else "198.51.100.%d") % next(numbers)
        self.add_addresses(address)
        return address

    def headers(self, user):
        with client("imaps", "127.0.0.1") as c:
            c.login(f"{user}@example.test", PASSWORD)
            c.select()
            return [part[1].decode() for part in c.fetch("1:*", "BODY.PEEK[HEADER]")[1] if isinstance(part, tuple)]

    # --- every port ---

    def use(self, name, source):
        """Does what the port is for, and returns the events that the log must have with this address."""
        if name == "managesieve":
            with ManageSieve(sock=connect(source, PORTS[name])) as sieve:
                sieve.starttls(self.tls(), HOST)
                sieve.login("alice@example.test", PASSWORD)
                sieve.must("PUTSCRIPT", "main", b"keep;")
            return {"managesieve.login", "managesieve.changed"}
        c = client(name, source)
        if name.startswith("imap"):
            c.xatom("ID", '("name" "test")')
            self.assertRaises(imaplib.IMAP4.error, c.login, f"{name}@example.test", "wrong")
            c.login("alice@example.test", PASSWORD)
            eventually(lambda: source in sh("pillarbox ctl session list alice@example.test").split(), "the session")
            c.logout()
            return {"imap.id", "imap.login_failed", "imap.login", "imap.end"}
        if name.startswith("pop3"):
            c.user("bob@example.test" if name == "pop3" else "alice@example.test")
            c.pass_(PASSWORD)
            c.quit()
            return {"pop3.login", "pop3.quit"}
        if name.startswith("submission"):
            c.login("alice@example.test", PASSWORD)
        self.assertEqual(list(c.sendmail("alice@example.test", ["alice@example.test", "nobody@example.test"], make_message(source))), ["nobody@example.test"])
        c.quit()
        return {"smtp.message", "smtp.rcpt_refused"}

    def fail_tls(self, source):
        with connect(source, 110) as s, s.makefile("rb") as lines:
            for said in (b"STLS\r\n", b"this is no ClientHello\r\n"):
                lines.readline()
                s.sendall(said)
            lines.read()
        return {"pop3.stls"}

    def every_port_knows_its_client(self, six):
        sources = {name: self.source(six=name in six) for name in PORTS}
        without_tls = self.source()
        with ThreadPoolExecutor(len(PORTS)) as pool:
            wanted = dict(zip(sources.values(), pool.map(self.use, sources, sources.values())))
        wanted[without_tls] = self.fail_tls(without_tls)
        eventually(lambda: {(line["event"], line.get("ip")) for line in self.log()} >= {(e, ip) for ip in wanted for e in wanted[ip]}, "the log")
        self.assertEqual([line for line in self.log() if line.get("ip") not in wanted], [])
        headers = self.headers("alice")
        for source in (sources["smtp"], sources["lmtp"]):
            header, = [h for h in headers if f"Subject: {source}\r\n" in h]
            self.assertRegex(header, rf"Received: from \S+ \(\[{'IPv6:' * (':' in source)}{source}\]\)")
        self.assertNotRegex("".join(headers) + journal("pillarbox") + self.second.log(), re.escape(BALANCER))
        return sources

    def test_1_version_2_on_every_port(self):
        sources = self.every_port_knows_its_client(six=("smtp", "imaps"))
        self.assertTrue(proxied(FIRST, "client") and proxied(SECOND, "client"))
        with open("/run/both.log", "w") as f:
            f.write(journal("pillarbox") + self.second.log())
        guessers = sh("cp -r /usr/share/pillarbox/fail2ban/. /etc/fail2ban/ && fail2ban-regex --out ip /run/both.log pillarbox")
        self.assertCountEqual(guessers.split(), [sources["imap"], sources["imaps"]])

    def test_2_version_1_on_every_port(self):
        self.change((VERSION_2, "send-proxy"))
        self.every_port_knows_its_client(six=("pop3", "submissions"))

    def test_3_health_checks_on_a_mail_port_pass_and_are_not_logged(self):
        for version in (VERSION_2, "send-proxy"):
            self.follow("HAProxy")
            self.change((VERSION_2, version), ("httpchk GET /readyz", "smtpchk EHLO balancer.example.test"),
                        ("port 2080 inter 2s", "port 3025 check-send-proxy inter 50ms"))
            before = proxied(FIRST, "local"), proxied(SECOND, "local")
            eventually(lambda: proxied(FIRST, "local") > before[0] + 3 and proxied(SECOND, "local") > before[1] + 3, "checks")
            client("smtp", "127.0.0.1").quit()
        self.assertEqual(self.log(), [])

    # --- a frontend dies ---

    def send(self, name, source, acknowledged, broken, stop):
        """Keeps its connection for as long as it lives. No message is tried twice, so none may arrive twice."""
        c = None
        for n in range(100000):
            if stop.is_set():
                break
            try:
                c = c or client(name, source)
                c.sendmail("alice@example.test", ["bob@example.test"], make_message(f"{source} {n}"))
                acknowledged.append(f"{source} {n}")
            except (smtplib.SMTPServerDisconnected, ConnectionError, ssl.SSLError):
                broken.append(source)
                c = None

    def test_4_a_frontend_is_killed_under_load(self):
        acknowledged = {self.source(): [] for _ in range(SENDERS)}
        broken, stop = [], threading.Event()
        with ThreadPoolExecutor(SENDERS) as pool:
            try:
                runs = [pool.submit(self.send, name, source, acknowledged[source], broken, stop)
                        for name, source in zip(itertools.cycle(("smtp", "smtp", "lmtp")), acknowledged)]
                eventually(lambda: all(len(a) >= EACH for a in acknowledged.values()), "mail before the kill")
                self.second.kill()
                before = {source: len(a) for source, a in acknowledged.items()}
                eventually(lambda: all(len(a) > before[source] + EACH for source, a in acknowledged.items()), "mail after the kill")
            finally:
                stop.set()
                for run in runs:
                    run.result()
        self.assertTrue(broken, "no client was on the frontend that was killed")
        self.assertIsNone(pillarbox.DEFECT.search(self.second.log()))
        stored = [re.search(r"\(\[(\S+)\]\).*Subject: (\1 \d+)\r\n", h, re.S)[2] for h in self.headers("bob")]
        self.assertEqual(len(stored), len(set(stored)))
        self.assertLessEqual({subject for a in acknowledged.values() for subject in a}, set(stored))
        print(f"{len(stored)} stored, {sum(map(len, acknowledged.values()))} acknowledged, {len(broken)} connections broken")


if __name__ == "__main__":
    machine.main(Balanced)
