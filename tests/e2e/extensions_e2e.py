#!/usr/bin/env python3
"""What EHLO promises to other servers, on port 25 and by LMTP: notices, binary content, REQUIRETLS, limits and large messages."""
# Covers: frontend/smtp/**

import email
import os
import pathlib
import shutil
import smtplib
import tempfile
import unittest

import case
import hostile
import pillarbox
import ports
from dkim_verify import keys_of, verify
from dns_lab import DnsLab
from polling import eventually
from remote import EXTENSIONS, Message, Rule
from reports import outcomes
from sending import SendingCase, chunked, make_message
from wire import Smtp

MIB = 1024 * 1024
HEAD = b"Subject: octets\r\nMIME-Version: 1.0\r\nContent-Type: application/octet-stream\r\nContent-Transfer-Encoding: binary\r\n\r\n"
OCTETS = bytes(range(256)) * 1000 + b"\r\n.\r\nMAIL FROM:<x@far.test>\n.\n\r\n--between us\r"
MIXED = b"Content-Type: multipart/mixed; boundary=between\r\nContent-Transfer-Encoding: binary\r\n\r\n--between\r\n\r\n%b\r\n--between\r\n%b\r\n--between--\r\n"
BINARY = ["BODY=BINARYMIME"]

POSTFIX = {"main.cf": """compatibility_level = 3.6
queue_directory = {folder}/queue
data_directory = {folder}/data
maillog_file = {folder}/postfix.log
maillog_file_prefixes = {folder}
myhostname = postfix.proven.test
mydestination =
alias_maps =
local_recipient_maps =
inet_protocols = ipv4
mynetworks = 127.0.0.1
smtpd_peername_lookup = no
smtp_dns_support_level = disabled
relayhost = [127.0.0.1]:{world}
""", "master.cf": """127.0.0.1:{to_smtp} inet n - n - - smtpd -o content_filter=smtp:[127.0.0.1]:{smtp}
127.0.0.1:{to_lmtp} inet n - n - - smtpd -o content_filter=lmtp:inet:127.0.0.1:{lmtp}
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
trace unix - - n - 0 bounce
smtp unix - - n - - smtp
lmtp unix - - n - - lmtp
scache unix - - n - 1 scache
postlog unix-dgram n - n - 1 postlogd
"""}


class Promises(SendingCase):
    @classmethod
    def setUpClass(cls) -> None:
        lab = DnsLab('proven.test TXT "v=spf1 ip4:127.0.0.1 -all"\nforged.test TXT "v=spf1 -all"')
        cls.addClassCleanup(lab.close)
        cls.settings = lab.settings()
        super().setUpClass()
        cls.remote.rules = [Rule("RCPT", "550 5.1.1 no such user", match="<gone")]
        eventually(lambda: "DSN" in cls.offers("smtp"), "the queue")

    @classmethod
    def offers(cls, listener: str) -> list[str]:
        with Smtp.greeted(cls.server.ports[listener], "LHLO" if listener == "lmtp" else "EHLO") as client:
            return client.capabilities

    def alias(self, name: str, *targets: str) -> str:
        self.server.ctl("alias", "add", self.address(name), *targets)
        return self.address(name)

    def remote_offers(self, *extensions: str) -> None:
        self.remote.extensions = [*EXTENSIONS, *extensions]
        self.remote.hang_up()

    def notice(self, sender: str) -> tuple[Message, list[tuple[str, str, str]]]:
        got = self.left_for(sender)
        self.assertEqual(got.sender, "")
        return got, outcomes([email.message_from_bytes(got.data)])

    def test_each_port_offers_what_it_keeps(self) -> None:
        for listener, limit in (("smtp", 180), ("lmtp", 128), ("submission", 180)):
            offers = self.offers(listener)
            self.assertLessEqual({"CHUNKING", "DSN", f"LIMITS RCPTMAX={limit}"}, set(offers))
            self.assertEqual(("BINARYMIME" in offers, "REQUIRETLS" in offers), (listener != "submission", False))

    def test_a_proven_sender_is_told_once_of_the_delivery_to_an_alias(self) -> None:
        self.remote_offers("DSN")
        team = self.alias("team", self.new_user("one"), self.new_user("two"), "three@far.test")
        for sender in ("a@forged.test", "a@proven.test"):
            self.smtp().sendmail(sender, [team], make_message(sender), ["ENVID=e+2B1", "RET=FULL"], ["NOTIFY=SUCCESS", "ORCPT=rfc822;old@example.test"])
        got, told = self.notice("a@proven.test")
        self.assertEqual(told, [(team, "delivered", "2.0.0")])
        self.assertRegex(got.data, rb"(?s)From: Mail Delivery.*Original-Envelope-Id: e\+1\r\n.*Original-Recipient: rfc822;old@example.test\r\n")
        for forwarded in self.remote.wait_messages(2, to="three@far.test"):
            self.assertEqual(forwarded.rcpt_parameters["three@far.test"], {"NOTIFY": "NEVER", "ORCPT": "rfc822;old@example.test"})
        self.stored("two", 2)
        self.wait_queued([])
        self.assertEqual([len(self.remote.messages_to(f"a@{domain}.test")) for domain in ("forged", "proven")], [0, 1])

    def test_a_notice_for_a_sender_elsewhere_is_signed_by_the_domain_that_it_comes_from(self) -> None:
        self.remote_offers()
        for domain, options in (("keyed.test", []), ("keyless.test", ["--no-dkim"])):
            self.server.ctl("domain", "add", domain, *options)
            self.smtp().sendmail(f"{domain}@proven.test", [self.new_user(f"u@{domain}")], make_message(), [], ["NOTIFY=SUCCESS"])
        keyed, keyless = (self.notice(f"{domain}@proven.test")[0].data for domain in ("keyed.test", "keyless.test"))
        keys = keys_of(self.server.ctl("domain", "dns", "keyed.test").stdout)
        self.assertEqual([sorted(passing) for passing in verify([keyed, keyless], keys)], [sorted(keys), []])
        self.assertIn(b"From: Mail Delivery System <MAILER-DAEMON@keyed.test>", keyed)
        self.assertIn(b"From: Mail Delivery System <MAILER-DAEMON@mail.example.test>", keyless)

    def test_a_full_mailbox_is_refused_and_not_confirmed(self) -> None:
        full = self.fill(self.new_user("full"))
        with self.assertRaisesRegex(smtplib.SMTPDataError, "452"):
            self.lmtp().sendmail("full@proven.test", [full], make_message(), [], ["NOTIFY=SUCCESS"])
        self.wait_queued([])
        self.assertEqual(self.remote.messages_to("full@proven.test"), [])

    def test_a_relayed_domain_returns_mail_to_senders_who_pass_spf_and_keeps_the_rest(self) -> None:
        self.remote_offers()
        self.server.ctl("domain", "add", "relayed.test", "--no-dkim")
        self.server.ctl("domain", "relay", "relayed.test", "--all")
        kept = {"gone.forged": (self.smtp, "r@forged.test", ["NOTIFY=FAILURE"]), "gone.never": (self.smtp, "r@proven.test", ["NOTIFY=NEVER"]),
                "gone.filtered": (self.lmtp, "r@forged.test", [])}
        told = {"gone.plain": (self.smtp, "plain@proven.test", []), "gone.asked": (self.smtp, "asked@proven.test", ["NOTIFY=FAILURE"]),
                "gone.ours": (self.lmtp, "colleague@relayed.test", ["NOTIFY=FAILURE"])}
        for name, (connect, sender, notify) in {**kept, **told}.items():
            connect().sendmail(sender, [f"{name}@relayed.test"], make_message(sender), [], notify)
        for name, (_, sender, _) in told.items():
            self.assertEqual(self.notice(sender)[1], [(f"{name}@relayed.test", "failed", "5.1.1")])
        self.wait_queued([f"{name}@relayed.test" for name in kept], "--state", "waiting")
        self.assertEqual(self.remote.messages_to("r@forged.test") + self.remote.messages_to("r@proven.test"), [])
        self.server.ctl("queue", "drop", "--domain", "relayed.test")
        self.wait_queued([])

    def test_a_binary_attachment_reaches_every_reader_whole(self) -> None:
        self.remote_offers()
        user = self.new_user("binary")
        both = self.alias("both", user, "binary@far.test")
        for client in (self.smtp(), self.lmtp()):
            self.assertRegex(chunked(client, "b@forged.test", both, MIXED % (b"See this.", HEAD + OCTETS), BINARY), "^250")
        read = [email.message_from_bytes(got.data) for got in self.remote.wait_messages(2, to="binary@far.test")] + self.stored(user, 2)
        pop3 = self.pop3(user)
        read += [email.message_from_bytes(b"\r\n".join(pop3.retr(n)[1])) for n in (1, 2)]
        for message in read:
            self.assertEqual([part["Content-Transfer-Encoding"] for part in message.walk()], ["8bit", None, "base64"])
            self.assertEqual([part.get_payload(decode=True) for part in message.walk()], [None, b"See this.", OCTETS])

    def test_bare_line_ends_are_repaired_outside_of_binary_parts(self) -> None:
        user, more = self.new_user("bare"), b"\r\nmore" * 50000
        self.assertRegex(chunked(self.smtp(), "b@forged.test", user, MIXED % (b"one\n.\ntwo" + more, HEAD + OCTETS), BINARY), "^250")
        [message] = self.stored(user, 1)
        self.assertEqual([part.get_payload(decode=True) for part in message.walk()], [None, b"one\r\n.\r\ntwo" + more, OCTETS])

    def test_requiretls_holds_for_a_forward_and_for_its_bounce(self) -> None:
        secret = self.alias("secret", "secret@far.test")
        client = self.smtp()
        client.starttls(context=self.tls())
        self.assertRegex(chunked(client, "f@forged.test", secret, make_message(), ["REQUIRETLS"]), "^550 5.7.30")
        client.rset()
        message = chunked(client, "f@proven.test", secret, make_message(), ["REQUIRETLS"]).split()[-1]
        eventually(lambda: self.events(message).count("failed") == 2, "the smarthost without TLS to be refused for both")
        self.assertRegex(self.server.ctl("trace", message).stdout, r"(?s)secret@far.test.*5\.7\.30.*f@proven.test.*5\.7\.30")
        self.assertEqual(self.remote.messages_to("secret@far.test") + self.remote.messages_to("f@proven.test"), [])

    def start_postfix(self) -> list[int]:
        """The ports at which it takes mail for our port 25, and for LMTP."""
        if os.geteuid() != 0 or not os.path.exists("/usr/lib/postfix/sbin/master"):
            raise unittest.SkipTest("needs Postfix and root")
        folder = pathlib.Path(tempfile.mkdtemp(prefix="pb-postfix-"))
        self.addCleanup(shutil.rmtree, folder)
        folder.chmod(0o755)
        to_smtp, to_lmtp = ports.block()[:2]
        for name, text in POSTFIX.items():
            (folder / name).write_text(text.format(folder=folder, world=self.remote.port, to_smtp=to_smtp, to_lmtp=to_lmtp, **self.server.ports))
        (folder / "queue/pid").mkdir(parents=True)
        for name in ["data"] + [f"queue/{name}" for name in "active bounce corrupt defer deferred hold incoming private public trace".split()]:
            (folder / name).mkdir()
            shutil.chown(folder / name, "postfix")
        master = pillarbox.Process("master", ["/usr/lib/postfix/sbin/master", "-c", folder], folder)
        self.addCleanup(master.terminate)
        log = folder / "postfix.log"
        self.addCleanup(lambda: print(log.read_text()[-4000:]))
        eventually(lambda: log.exists() and "daemon started" in log.read_text(), "Postfix")
        return [to_smtp, to_lmtp]

    def test_postfix_hands_over_the_duty_to_notify(self) -> None:
        self.remote_offers()
        user, lost = self.new_user("postfix"), self.alias("lost", "gone.away@far.test")
        for n, port in enumerate(self.start_postfix()):
            with smtplib.SMTP("127.0.0.1", port, local_hostname="client.test") as client:
                for name, to, notify in (("plain", user, []), ("good", user, ["NOTIFY=SUCCESS"]), ("bad", lost, ["NOTIFY=FAILURE"])):
                    client.sendmail(f"{name}{n}@proven.test", [to], make_message(), [], notify)
                client.sendmail(f"plain{n}@proven.test", [user], make_message(), ["ENVID=" + "e" * 120], ["ORCPT=rfc822;j+C3+B6rg@example.test"])
            for name, outcome in (("good", (user, "delivered", "2.0.0")), ("bad", (lost, "failed", "5.1.1"))):
                got, told = self.notice(f"{name}{n}@proven.test")
                self.assertEqual(told, [outcome])
                self.assertIn(b"Reporting-MTA: dns; mail.example.test\r\n", got.data)
            self.assertRegex(got.data, rb"Original-Recipient: rfc822;lost@example.test\r\n")
            self.assertNotIn(b"Hello.", got.data)
        self.stored(user, 6)
        self.assertEqual(self.remote.messages_to("plain0@proven.test") + self.remote.messages_to("plain1@proven.test"), [])


class Large(unittest.TestCase):
    def test_50_mib_pass_a_frontend_with_constant_memory(self) -> None:
        server = pillarbox.Server(split=True)
        server.environment["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=0"
        self.addCleanup(server.start().stop)
        server.add_domain()
        user, frontend = server.add_user("large"), server.processes[-1].pid
        octets = HEAD + (b"x" * 998 + b"\r\n") * ((50 * MIB - len(HEAD)) // 1000)
        for listener, connect in (("smtp", smtplib.SMTP), ("lmtp", smtplib.LMTP)):
            with connect("127.0.0.1", server.ports[listener], local_hostname="client.test") as client:
                client.sendmail("a@far.test", [user], octets[:MIB])
                for way in ("DATA", "BDAT"):
                    before, peak = hostile.memory(frontend), hostile.Peak(frontend)
                    peak.start()
                    if way == "DATA":
                        client.sendmail("a@far.test", [user], octets)
                    else:
                        self.assertRegex(chunked(client, "a@far.test", user, octets, BINARY, len(octets)), "^250")  # 68 MiB are stored
                    grown = peak.stop() - before
                    print(f"{listener} {way}: {grown / MIB:.1f} MiB more than {before / MIB:.1f}")
                    self.assertLess(grown, 8 * MIB)


if __name__ == "__main__":
    case.main()
