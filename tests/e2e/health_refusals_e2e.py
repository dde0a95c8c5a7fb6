#!/usr/bin/env python3
"""`ctl health` finds each cause for which a frontend or relay that runs refuses clients, or gets no mail out."""
# Covers: deploy/admin/verbs/health proto/base frontend/backend frontend/dns frontend/filter frontend/net frontend/relay frontend/relay/sending
# Covers: frontend/source

import contextlib
import os
import pathlib
import re
import resource
import smtplib
import socket
import threading
import time
import unittest

import case
import health
import hostile
import mail
import pillarbox
from health_e2e import SENDER, USER, ClusterCase
from milter import Milter
from polling import eventually
from remote import Remote, Rule
from remote_e2e import ProxyCase
from wire import Imap, ManageSieve


def in_background(target, *args):
    def quietly():
        with contextlib.suppress(OSError):
            target(*args)
    threading.Thread(target=quietly, daemon=True).start()


def critical(server, *names, meanwhile=lambda: None):
    """Repeats the failures until these findings are critical."""
    def all_are(verdict):
        meanwhile()
        return all(any(f["severity"] == "critical" for f in health.named(verdict, name)) for name in names)
    health.wait(server, all_are, f"{names} to be critical")


class Resolver:
    """Answers SERVFAIL, or with no records once it `works`. The name good.test has a TXT record in any case."""

    def __init__(self):
        self.works = False
        self.probed = 0
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.socket.getsockname()[1]}"
        in_background(self.serve)

    def serve(self):
        while True:
            query, peer = self.socket.recvfrom(4096)
            if query[12] == 0:
                self.probed = time.monotonic()
            question = b"\x04good\x04test\0\0\x10\0\x01"
            if query[12:].lower().startswith(question):
                record = b"\xc0\x0c\0\x10\0\x01\0\0\0\x3c\0\x0c\x0bv=spf1 +all"
                self.socket.sendto(query[:2] + b"\x81\x80\0\x01\0\x01\0\0\0\0" + query[12:12 + len(question)] + record, peer)
                continue
            self.socket.sendto(query[:2] + (b"\x81\x80" if self.works else b"\x81\x82") + query[4:], peer)


class RefusalCase(unittest.TestCase):
    def start(self, server, **settings):
        server.settings.update(settings)
        server.start()
        self.addCleanup(server.stop)
        server.add_domain()
        server.add_user("alice")
        return server

    def offer(self, server, size=600):
        """The code with which port 25 answers a message."""
        try:
            with smtplib.SMTP("127.0.0.1", server.ports["smtp"], "client.example.test") as client:
                client.sendmail(SENDER, [USER], mail.made(1, size, author=SENDER))
        except smtplib.SMTPResponseException as e:
            return e.smtp_code
        return 250

    def submit(self, server, *recipients):
        with smtplib.SMTP("127.0.0.1", server.ports["submission"], "client.example.test") as client:
            client.login(USER, server.passwords[USER])
            client.sendmail(USER, recipients, mail.made(1, author=USER))


class Clients(RefusalCase):
    def connect(self, server, source="127.0.0.1"):
        s = socket.create_connection(("127.0.0.1", server.ports["smtp"]), source_address=(source, 0))
        self.addCleanup(s.close)
        return s

    def test_a_filter_a_spool_and_the_connections_fail(self):
        server = pillarbox.Server()
        spool, path = os.path.join(server.folder, "spool"), os.path.join(server.folder, "milter")
        os.mkdir(spool)
        self.start(server, **{"smtp.verify": "false", "milter.servers": "unix:" + path, "smtp.spool_dir": spool,
                              "frontend.connections_max": "8", "frontend.connections_per_ip_max": "6"})
        os.rmdir(spool)
        self.assertEqual([self.connect(server, "127.0.0.2").recv(3) for _ in range(9)], [b"220"] * 6 + [b"421"] * 3)
        self.assertEqual(self.offer(server), 451)
        verdict = health.wait(server, lambda v: health.named(v, "filter_down"), "the first failure")
        self.assertEqual((verdict["status"], health.named(verdict, "connections_refused")), ("warning", []))

        def fail():
            self.assertIn(self.offer(server), (421, 451))
            self.assertIn(self.offer(server, 300_000), (421, 451))
            with self.connect(server), self.connect(server), self.connect(server) as last:
                last.recv(3)
        critical(server, "filter_down", "spool_failing", "connections_refused", meanwhile=fail)
        health.finds(server, "PillarboxFilterDown")
        health.finds(server, "PillarboxSpoolFailing")
        health.finds(server, "PillarboxConnectionsRefused", "limit of connections")
        self.assertIn("net.connections_max", server.logs())
        self.assertRegex(server.logs(), "spool.failed.*No such file")
        self.assertRegex(server.get("/metrics")[1], r'pillarbox_outage_seconds\{cause="filter"\} \d\d')
        self.addCleanup(Milter(path).close)
        eventually(lambda: self.offer(server) == 250, "the filter's verdict")
        health.lacks(server, "filter_down")

    def test_a_skipped_filter_and_a_full_spool_are_warnings(self):
        server = pillarbox.Server()
        self.start(server, **{"smtp.verify": "false", "milter.servers": f"unix:{server.folder}/milter", "milter.on_failure": "accept",
                              "smtp.spool_size": "1 MiB"})
        self.assertEqual((self.offer(server), self.offer(server, 1_500_000)), (250, 452))
        health.finds(server, "PillarboxMailUnchecked", "without the verdict")
        health.finds(server, "PillarboxOverloaded", "spool is full")

    def test_no_descriptor_is_left(self):
        server = self.start(pillarbox.Server(split=True), **{"frontend.io_backend": "epoll"})
        pid = server.processes[-1].pid
        soft, hard = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, hard))
        self.addCleanup(resource.prlimit, pid, resource.RLIMIT_NOFILE, (soft, hard))
        self.connect(server)
        health.wait(server, lambda v: any("open files" in f["summary"] for f in health.named(v, "connections_refused")), "the limit")


class Budgets(RefusalCase):
    def test_the_memory_for_sorting_for_scripts_and_for_buffers_is_used_up(self):
        server = self.start(pillarbox.Server(), **{"imap.memory_budget": "1 MiB", "frontend.buffer_budget": "8 MiB", "frontend.threads": "1"})
        with Imap(server.ports["imap"]) as c:
            c.login(USER, server.passwords[USER])
            message = b"Subject: %s\r\n\r\n" % (b"x" * 900)
            c.send(b"a APPEND INBOX {%d+}\r\n%s\r\n" % (len(message), message))
            c.finish(b"a")
            c.must("SELECT INBOX")
            for _ in range(8):
                c.must("COPY 1:* INBOX")
            self.assertEqual(c.ask("SORT (SUBJECT) UTF-8 ALL")[0], "NO")
        health.finds(server, "PillarboxOverloaded", "memory to sort")

        with contextlib.ExitStack() as holders:
            for _ in range(65):
                c = holders.enter_context(contextlib.closing(ManageSieve(server.ports["managesieve"])))
                c.must("AUTHENTICATE", "PLAIN", c.plain(USER, server.passwords[USER]))
                c.send(b"CHECKSCRIPT {%d+}\r\n" % hostile.MIB)
            health.finds(server, "PillarboxOverloaded", "Sieve scripts")

        def upload(user):
            s = hostile.dial(server.ports["imap"])
            self.addCleanup(s.close)
            s.sendall(b'a LOGIN "%s" "%s"\r\nb APPEND INBOX {900000+}\r\nSubject' % (user.encode(), server.passwords[user].encode()))
        for _ in range(8):
            upload(USER)
        server.await_log("net.buffer_budget")
        began = time.monotonic()
        while time.monotonic() - began < 4:  # a report is due
            self.assertNotIn("buffers", str(health.verdict(server)), "one user's share is no fault of the service")
            time.sleep(health.PAUSE_S)
        for i in range(6):
            server.add_user(f"slow{i}")
            for _ in range(4):
                upload(f"slow{i}@example.test")
        health.finds(server, "PillarboxOverloaded", "buffers are used up")


class Source(ProxyCase):
    settings = {"smtp.verify": "false", "relay.retry_first": "500 ms", "relay.retry_max": "1 s"}

    def test_it_takes_no_login_and_no_mail(self):
        user = self.remote_user("alice")
        self.old.halt()
        self.assertEqual(self.imap_answer(*user), "NO UNAVAILABLE")
        health.finds(self.server, "source_down", severity="warning")
        self.old.start()
        self.imap(*user)
        health.well(self.server)

        self.old.halt()
        with smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], "client.example.test") as client:
            client.sendmail(SENDER, [user[0]], mail.made(1, author=SENDER))
        critical(self.server, "source_down")
        health.finds(self.server, "PillarboxSourceDown", "remote accounts")
        self.old.start()
        health.well(self.server)


class Unresolved(RefusalCase):
    def setUp(self):
        self.resolver = Resolver()
        self.addCleanup(self.resolver.socket.close)
        self.server = self.start(pillarbox.Server(), **{"dns.servers": self.resolver.address, "relay.enabled": "true"})

    def test_one_message_without_dns_is_a_note_that_does_not_grow(self):
        began = time.monotonic()
        self.assertEqual(self.offer(self.server), 250)
        ended = time.monotonic()
        health.finds(self.server, "mail_unchecked", severity="note")
        eventually(lambda: self.resolver.probed > ended + 14, "further probes")
        span = re.search(r'pillarbox_outage_seconds\{cause="dns"\} (\d+)', self.server.get("/metrics")[1])[1]
        self.assertLess(int(span), ended - began + 10)
        self.assertEqual(health.verdict(self.server)["status"], "ok")

    def test_records_end_the_findings_though_the_root_zone_fails(self):
        self.server.ctl("domain", "dmarc", "example.test", "mark")  # Otherwise the missing DMARC record would defer the message.
        self.submit(self.server, "far@far.test")
        health.finds(self.server, "resolver_down", severity="warning")
        with smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], "client.example.test") as client:
            client.sendmail("a@good.test", [USER], mail.made(1, author="a@good.test"))
        health.lacks(self.server, "resolver_down")


class Outgoing(RefusalCase):
    RETRIES = {"relay.enabled": "true", "relay.retry_first": "500 ms", "relay.retry_max": "1 s"}

    def test_a_smarthost_a_resolver_and_port_25_fail(self):
        remote, resolver = Remote([Rule("MAIL", "530 5.7.0 log in first")]), Resolver()
        self.addCleanup(remote.close)
        self.addCleanup(resolver.socket.close)
        behind = self.start(pillarbox.Server(self.RETRIES), **remote.settings(), **{"dns.servers": resolver.address})
        direct = self.start(pillarbox.Server(self.RETRIES), **{"dns.servers": resolver.address, "relay.private_mx": "true", "relay.port": remote.port})

        self.submit(behind, "far@far.test")
        health.wait(behind, lambda v: health.named(v, "smarthost_down"), "the refusal")
        remote.rules = [Rule("banner", "421 4.3.2 closed")]
        remote.hang_up()
        self.submit(behind, "far@far.test")
        self.submit(direct, "far@[127.0.0.2]", "far@[127.0.0.3]", "far@[127.0.0.4]", "far@far.test")
        critical(behind, "smarthost_down", meanwhile=lambda: self.assertIn(self.offer(behind), (250, 451)))
        critical(direct, "no_server_reached", "resolver_down")
        health.finds(behind, "PillarboxSmarthostDown")
        health.finds(behind, "PillarboxMailUnchecked", "resolver", severity="note")
        health.finds(direct, "PillarboxNoServerReached")
        health.finds(direct, "PillarboxResolverDown")

        remote.rules, resolver.works = [], True
        self.addCleanup(Remote(host="127.0.0.2", port=remote.port).close)
        for server in (behind, direct):
            health.well(server)

    def test_a_smarthost_refuses_all_mail(self):
        remote = Remote([Rule("RCPT", "550 5.1.1 no such user", match="nobody@"), Rule("RCPT", "554 5.7.1 relay access denied")])
        self.addCleanup(remote.close)
        server = self.start(pillarbox.Server(self.RETRIES), **remote.settings())
        for n, recipient in enumerate(("nobody", "nobody", "far", "nobody", "far"), 1):
            self.submit(server, f"{recipient}@far.test")
            eventually(lambda: sum(rule.seen for rule in remote.rules[1:]) >= n, "the refusal")
        time.sleep(4)  # a report is due
        self.assertEqual(health.verdict(server)["status"], "ok")
        self.submit(server, "far@far.test")
        health.finds(server, "smarthost_down", severity="warning")
        time.sleep(11)  # for the span; a stream of failures would have the account held
        self.submit(server, "far@far.test")
        critical(server, "smarthost_down")
        remote.rules = []
        self.submit(server, "far@far.test")
        health.well(server)

    def test_a_route_through_a_smarthost_ends_the_finding_about_port_25(self):
        remote = Remote()
        self.addCleanup(remote.close)
        server = self.start(pillarbox.Server(self.RETRIES), **{"relay.private_mx": "true", "relay.port": remote.port})
        self.submit(server, "far@[127.0.0.2]", "far@[127.0.0.3]", "far@[127.0.0.4]")
        health.wait(server, lambda v: health.named(v, "no_server_reached"), "the failures")
        server.ctl("route", "add", "all", "--smarthost", f"127.0.0.1:{remote.port}", "--tls", "off")
        health.well(server)


class Forwarder:
    """Stands before a node's port, and drops what the process `cut` sends and is sent."""

    def __init__(self, target):
        self.target, self.cut = target, None
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"tcp://127.0.0.1:{self.listener.getsockname()[1]}"
        in_background(self.accept)

    def accept(self):
        while True:
            in_background(self.connect, *self.listener.accept())

    def connect(self, client, address):
        with client, socket.create_connection(("127.0.0.1", self.target)) as node:
            inodes = [line.split()[9] for line in pathlib.Path("/proc/net/tcp").read_text().splitlines() if line.split()[1].endswith(f":{address[1]:04X}")]
            in_background(self.copy, node, client, inodes)
            self.copy(client, node, inodes)

    def is_cut(self, inodes):
        for fd in pathlib.Path(f"/proc/{self.cut}/fd").glob("*") if self.cut else ():
            with contextlib.suppress(OSError):
                if os.readlink(fd)[len("socket:["):-1] in inodes:
                    return True
        return False

    def copy(self, source, sink, inodes):
        dropped = False
        while octets := source.recv(65536):
            if self.is_cut(inodes):
                dropped = True
            elif dropped:
                break
            else:
                sink.sendall(octets)
        sink.shutdown(socket.SHUT_RDWR)


class CutOff(ClusterCase):
    def node(self, name):
        node = super().node(name)
        node.forwarder = Forwarder(int(node.rpc.rsplit(":", 1)[1]))
        self.addCleanup(node.forwarder.listener.close)
        node.settings["cluster.rpc_address"] = node.forwarder.url
        return node

    def test_a_frontend_does_not_reach_one_of_three_nodes(self):
        nodes = self.cluster({}, {}, {})
        server = pillarbox.Server({"frontend.storage": ",".join(n.forwarder.url for n in nodes), "frontend.rpc_timeout": "1 s"}, split=False)
        self.addCleanup(server.abandon)
        self.launch(server)
        eventually(lambda: self.accepts(server, mail.made(1)), "a delivery")
        health.well(nodes[0])

        def is_refused_without(node):
            node.forwarder.cut = server.processes[0].pid
            if self.accepts(server, mail.made(2)):
                node.forwarder.cut = None
            return node.forwarder.cut
        cut = eventually(lambda: next(filter(is_refused_without, nodes), None), "the leader of the user's shard")
        self.assertTrue(re.search(r"(?m)^pillarbox_backend_unavailable_total [1-9]", server.get("/metrics")[1]))
        health.finds(nodes[0], "PillarboxLeaderUnreached", f"cannot reach node {nodes.index(cut) + 1}")
        cut.forwarder.cut = None
        health.lacks(nodes[0], "leader_unreached")


if __name__ == "__main__":
    case.main()
