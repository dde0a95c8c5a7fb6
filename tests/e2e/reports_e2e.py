"""DMARC and TLS reports: mail comes and goes, a day ends, and each domain gets one report."""
# Covers: frontend/report

import email
import email.policy
import gzip
import imaplib
import json
import os
import smtplib
import time
import unittest
import unittest.mock
from xml.etree import ElementTree

import dns_lab
import pillarbox
import ports
import rpc_proxy
from acme_lab import events, metrics
from dkim_e2e import keys_of
from dkim_verify import verify
from polling import eventually
from remote import Remote
from wall_clock import SEEN_S, WallClock
from routing_case import main

DAY_S = 86400
REPORT_DONE = 119  # proto/rpc/method_table.h
SENDER, ALICE, BOB = "reports@example.test", "alice@example.test", "bob@example.test"
RECORDS = """
a.test TXT "v=spf1 ip4:127.0.0.2 -all"
_dmarc.a.test TXT "v=DMARC1; p=reject; rua=mailto:d@a.test,mailto:d@agreed.test,mailto:d@stranger.test"
a.test._report._dmarc.agreed.test TXT "v=DMARC1"
_dmarc.quiet.test TXT "v=DMARC1; p=none"
_dmarc.unwanted.test TXT "v=DMARC1; p=none; rua=mailto:d@stranger.test"
_dmarc.example.test TXT "v=DMARC1; p=none; rua=mailto:dmarc@example.test"
_smtp._tls.signed.test TXT "v=TLSRPTv1; rua=mailto:t@signed.test"
_mta-sts.signed.test TXT "v=STSv1; id=1"
signed.test MX 1 mx.signed.test
signed.test MX 2 plain.test
mx.signed.test A 127.0.0.1
plain.test A 127.0.0.1
""" + "".join(f"{name}.test MX 1 plain.test\n" for name in ("a", "agreed", "stranger"))
TLSA = "3 1 1 " + "AB" * 32


def attachment(data: bytes):
    message = email.message_from_bytes(data, policy=email.policy.strict)
    part, = message.iter_attachments()
    return message, part, gzip.decompress(part.get_content())


def rows_of(xml: bytes) -> list[tuple[str, ...]]:
    paths = ("row/source_ip", "row/count", "row/policy_evaluated/disposition", "row/policy_evaluated/spf",
             "row/policy_evaluated/reason/type", "identifiers/header_from")
    space = {"": "urn:ietf:params:xml:ns:dmarc-2.0"}
    return sorted(tuple(record.findtext(path, "", space) for path in paths) for record in ElementTree.fromstring(xml).findall("record", space))


class Reports(unittest.TestCase):
    def setUp(self):
        self.remote = self.enterContext(Remote())
        self.lab = self.enterContext(dns_lab.DnsLab(RECORDS + f"_{self.remote.port}._tcp.mx.signed.test TLSA {TLSA}"))
        self.clock = WallClock(self.lab.folder)
        self.environment = self.clock.environment
        self.begin_s = (int(time.time()) // DAY_S - 2) * DAY_S  # dkimpy refuses signatures from the future
        self.day = time.strftime("%Y-%m-%d", time.gmtime(self.begin_s))
        self.set_clock(hours=12)

    def set_clock(self, hours):
        self.clock.move(self.begin_s + hours * 3600 - time.time())

    def new_server(self, settings, split):
        server = pillarbox.Server({**self.lab.settings(), "reports.sender": SENDER, "reports.lease": "2 s", "relay.port": self.remote.port,
                                   "relay.sts_port": ports.block()[0], **settings}, split=split)
        server.environment = self.environment
        self.addCleanup(server.stop)
        return server

    def ctl(self, server, *argv, **how):
        """With the servers' clock, without which its writes would have expired."""
        with unittest.mock.patch.dict(os.environ, self.environment):
            return server.ctl(*argv, **how)

    def populate(self, server):
        self.ctl(server, "domain", "add", "example.test")
        self.ctl(server, "domain", "dmarc", "example.test", "mark")
        for user in (ALICE, BOB):
            self.ctl(server, "user", "add", user, stdin="secret\n")
        self.ctl(server, "alias", "add", "dmarc@example.test", ALICE, BOB)
        self.ctl(server, "sieve", "put", BOB, "--activate", "--no-wait", stdin='require "editheader"; addheader "X-Script" "ran";')
        self.ctl(server, "alias", "add", SENDER, ALICE)

    def receive(self, server, domain, ip, to=ALICE, subject="Hello"):
        with smtplib.SMTP("127.0.0.1", server.ports["smtp"], "mx.a.test", source_address=(ip, 0)) as client:
            client.sendmail(f"x@{domain}", [to], f"From: x@{domain}\r\nSubject: {subject}\r\n\r\nText.\r\n")

    def waiting(self, server):
        return [(r["kind"], r["domain"], r["count"]) for r in json.loads(self.ctl(server, "report", "list", "--json").stdout)]

    def mailbox(self, server, user):
        with imaplib.IMAP4("127.0.0.1", server.ports["imap"]) as imap:
            imap.login(user, "secret")
            imap.select()
            return [imap.fetch(n, "BODY[]")[1][0][1] for n in imap.search(None, "FROM", SENDER)[1][0].split()]

    def await_empty_queue(self, server):
        eventually(lambda: json.loads(self.ctl(server, "queue", "list", "--json").stdout) == [], "the queue is empty")

    def test_the_sender_dies_between_a_report_and_its_removal(self):
        first = self.new_server({}, split=True)
        proxy = rpc_proxy.Proxy(int(first.rpc.rsplit(":", 1)[1]))
        self.addCleanup(proxy.stop)
        first.settings["frontend.storage"] = f"tcp://127.0.0.1:{proxy.port}"
        self.populate(first.start())
        eventually(lambda: events(first, "report.leader"), "the first frontend leads")
        for ip in ("127.0.0.2", "127.0.0.3"):
            self.receive(first, "a.test", ip)
        eventually(lambda: self.waiting(first) == [("dmarc", "a.test", 2)], "the counts of the first frontend")

        second = self.new_server({"frontend.storage": first.rpc, "frontend.events": first.events, "relay.enabled": "true"}, split=False)
        second.processes.append(pillarbox.Process("frontend", [second.program, "frontend"] + second.options(), second.folder,
                                                  dict(os.environ, **self.environment)))
        second.wait_ready()
        self.receive(second, "quiet.test", "127.0.0.2")
        self.receive(second, "a.test", "127.0.0.2", to=SENDER)
        self.receive(second, "a.test", "127.0.0.2", subject="Report Domain: example.test Submitter: a.test")
        for domain in ("a.test", "unwanted.test", "example.test"):
            self.receive(second, domain, "127.0.0.2")
        eventually(lambda: self.waiting(first) == [("dmarc", "a.test", 3), ("dmarc", "example.test", 1), ("dmarc", "unwanted.test", 1)], "all counts")
        rows = [("127.0.0.2", "2", "pass", "pass", "", "a.test"), ("127.0.0.3", "1", "none", "fail", "local_policy", "a.test")]
        self.assertEqual(rows_of(self.ctl(first, "report", "print", self.day, "dmarc", "a.test").stdout.encode()), rows)
        self.assertEqual(events(first, "report.sent") + events(second, "report.sent"), [])

        proxy.plan([REPORT_DONE], *[rpc_proxy.REFUSE] * 10000)
        self.set_clock(hours=25.1)
        self.remote.wait_messages(to="d@a.test")
        self.set_clock(hours=26.1)  # the dedupe record of its request is gone by then
        time.sleep(SEEN_S)
        first.processes.pop().kill()
        eventually(lambda: len(events(second, "report.sent")) == 2 and events(second, "report.unwanted"), "the second frontend takes over")
        self.assertEqual(self.waiting(first), [])
        self.assertEqual(metrics(second, "pillarbox_report_leader"), {"": 1})
        self.assertEqual(metrics(second, 'pillarbox_reports_total{kind="dmarc",result="sent"}'), {"": 2})
        self.await_empty_queue(first)

        self.assertEqual(sorted((m.sender, m.recipients) for m in self.remote.messages), [(SENDER, ["d@a.test"]), (SENDER, ["d@agreed.test"])])
        data = self.remote.messages[0].data
        message, part, xml = attachment(data)
        self.assertEqual(rows_of(xml), rows)
        report_id = ElementTree.fromstring(xml).findtext(".//{*}report_id")
        self.assertEqual(message["Subject"], f"Report Domain: a.test Submitter: example.test Report-ID: <{report_id}>")
        self.assertEqual((part.get_content_type(), part.get_filename()),
                         ("application/gzip", f"example.test!a.test!{self.begin_s}!{self.begin_s + DAY_S - 1}.xml.gz"))
        self.assertIsNone(message["Return-Path"])
        own = [eventually(lambda: self.mailbox(second, user), "the report for our own domain") for user in (ALICE, BOB)]
        self.assertEqual([[rows_of(attachment(m)[2])[0][-1] for m in box] for box in own], [["example.test"]] * 2)
        self.assertEqual([b"\r\nX-Script: ran\r\n" in box[0] for box in own], [False, True])
        self.assertSigned(first, data, "example.test")
        self.assertEqual(self.ctl(first, "report", "print", self.day, "dmarc", "a.test", check=False).returncode, 1)

    def assertSigned(self, server, data, domain):
        keys = keys_of(self.ctl(server, "--set", "hostname=mail.example.test", "domain", "dns", domain).stdout)
        self.assertEqual(sorted(verify([data], keys)[0]), sorted(keys))
        self.assertTrue(keys)

    def test_a_tls_report_passes_the_policy_that_failed_and_makes_no_other(self):
        server = self.new_server({"relay.enabled": "true", "reports.sender": "reports@late.test"}, split=False).start()
        self.populate(server)
        with smtplib.LMTP("127.0.0.1", server.ports["lmtp"]) as client:  # a stranger's notice is not counted
            client.sendmail("stranger@signed.test", [BOB], "Subject: Tell me\r\n\r\n", rcpt_options=["NOTIFY=SUCCESS"])
        self.remote.wait_messages(to="stranger@signed.test")
        self.await_empty_queue(server)
        self.remote.hang_up()
        with smtplib.SMTP("127.0.0.1", server.ports["submission"]) as client:
            client.login(ALICE, "secret")
            client.sendmail(ALICE, ["x@signed.test"], f"From: {ALICE}\r\n\r\nText.\r\n")
        self.remote.wait_messages(to="x@signed.test")
        self.await_empty_queue(server)
        eventually(lambda: self.waiting(server) == [("tls", "signed.test", 3)], "the counts")

        self.set_clock(hours=25.1)
        self.assertIn("no DKIM key", eventually(lambda: events(server, "report.deferred"), "the report waits for a key")[0]["why"])
        self.ctl(server, "domain", "add", "late.test")
        data = self.remote.wait_messages(to="t@signed.test")[0].data
        message, part, document = attachment(data)
        report = json.loads(document)
        self.assertEqual((message.get_content_type(), message.get_param("report-type"), part.get_content_type(), part.get_filename()),
                         ("multipart/report", "tlsrpt", "application/tlsrpt+gzip",
                          f"late.test!signed.test!{self.begin_s}!{self.begin_s + DAY_S - 1}.json.gz"))
        self.assertEqual((message["TLS-Report-Domain"], message["TLS-Report-Submitter"]), ("signed.test", "late.test"))
        self.assertEqual(message["Subject"], f"Report Domain: signed.test Submitter: late.test Report-ID: <{report['report-id']}>")
        policies = {p["policy"]["policy-type"]: p for p in report["policies"]}
        self.assertEqual(policies["tlsa"]["policy"]["policy-string"], [TLSA])
        self.assertEqual(policies["tlsa"]["failure-details"], [{"result-type": "starttls-not-supported", "failed-session-count": 1,
                                                                "receiving-mx-hostname": "mx.signed.test", "receiving-ip": "127.0.0.1"}])
        self.assertEqual(policies["sts"]["failure-details"], [{"result-type": "sts-policy-fetch-error", "failed-session-count": 1}])
        self.assertSigned(server, data, "late.test")
        self.assertIn("tls-report-domain", "".join(message["DKIM-Signature"].split()))

        self.await_empty_queue(server)
        self.assertEqual(self.remote.commands("RCPT").count("RCPT TO:<t@signed.test>"), 1)
        for process in reversed(server.processes):  # stores what was counted since
            self.assertEqual(process.terminate(), 0)
        self.assertEqual(server.check()[0], 0)
        self.assertEqual(self.waiting(server.restart()), [])


if __name__ == "__main__":
    main()
