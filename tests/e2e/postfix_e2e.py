"""Debian's Postfix as the other side, both ways, set up by the lines of deploy/docs/operating/postfix.md."""

import os
import re
import smtplib
import sys
import textwrap

import case
import pillarbox
import ports
import postfix
from remote import Remote, Rule
from reports import outcomes, wait_inbox

with open(os.path.join(pillarbox.ROOT, "deploy", "docs", "operating", "postfix.md")) as page:
    BEHIND_MAIN, BEHIND_KEYS, FRONT_COMMANDS, FRONT_MAIN = (textwrap.dedent(b) for b in re.findall(r"(?:^    .*\n)+", page.read(), re.M))
TEXT = ".\r\n..\r\nGrüße\r\n".encode() * 20000


def letter(sender):
    return f"From: {sender}\r\nSubject: hello\r\nContent-Transfer-Encoding: 8bit\r\n\r\n".encode() + TEXT


class Case(case.ServerCase):
    @classmethod
    def setUpClass(cls):
        cls.port = ports.block()[0]
        cls.world = Remote([Rule("RCPT", "550 5.1.1 no such user", match="<gone")])
        cls.addClassCleanup(cls.world.close)
        cls.settings = cls.world.settings() | cls.keys()
        super().setUpClass()
        mta = postfix.Postfix(cls.port, cls.world.port, cls.main_cf())
        cls.addClassCleanup(lambda: print(mta.stop()))

    def to_postfix(self, source="127.0.0.1"):
        c = smtplib.SMTP("127.0.0.1", self.port, local_hostname="client.test", source_address=(source, 0))
        return self.closing(c, c.close)


class Behind(Case):
    @classmethod
    def keys(cls):
        return dict(line.split(": ") for line in BEHIND_KEYS.replace(":25", f":{cls.port}").splitlines())

    @classmethod
    def main_cf(cls):
        return BEHIND_MAIN.replace("2424", str(cls.server.ports["lmtp"])) + textwrap.dedent(f"""\
            address_verify_poll_delay = 1s
            address_verify_poll_count = 30
            smtpd_tls_security_level = may
            smtpd_tls_cert_file = {cls.server.certificate}
            smtpd_tls_key_file = {cls.server.key}
            transport_maps = inline:{{ mx.test=smtp:[127.0.0.1]:{cls.server.ports["smtp"]} }}
            smtp_tls_security_level = may
            """)

    def test_mail_leaves_through_it_whole_and_its_bounce_comes_back(self):
        alice = self.address("alice")
        self.submission("alice").sendmail(alice, ["friend@far.test", "gone@far.test"], letter(alice), ["BODY=8BITMIME", "ENVID=e+2B1", "RET=HDRS"])
        message, = self.world.wait_messages(to="friend@far.test")
        self.assertTrue(message.data.endswith(b"\r\n\r\n" + TEXT))
        self.assertIn(b"(Postfix) with ESMTPS", message.data)
        dsn, = wait_inbox(self.imap("alice"))
        self.assertEqual(outcomes([dsn]), [("gone@far.test", "failed", "5.1.1")])
        self.assertEqual(dsn.get_payload(1).get_payload(0)["Original-Envelope-Id"], "e+1")
        self.assertIn("queued as", self.server.ctl("trace", "friend@far.test").stdout)

    def test_mail_arrives_through_it_and_unknown_users_are_refused(self):
        refused = self.to_postfix("127.0.0.2").sendmail("friend@far.test", ["bob@example.test", "nobody@example.test"], letter("friend@far.test"))
        self.assertEqual({address: code for address, (code, _) in refused.items()}, {"nobody@example.test": 550})
        self.assertEqual(wait_inbox(self.imap("bob"))[0].get_payload(decode=True), TEXT)

    def test_its_mail_for_our_mx_port_is_forwarded_back_through_it(self):
        self.server.add_domain("mx.test")
        self.server.ctl("alias", "add", "away@mx.test", "forwarded@far.test")
        self.to_postfix().sendmail("friend@far.test", ["away@mx.test"], letter("friend@far.test"))
        message, = self.world.wait_messages(to="forwarded@far.test")
        self.assertRegex(message.sender, "^SRS0=.*=far.test=friend@mx.test$")
        self.assertTrue(message.data.endswith(TEXT))


class InFront(Case):
    @classmethod
    def keys(cls):
        return {}

    @classmethod
    def main_cf(cls):
        for line in FRONT_COMMANDS.splitlines():
            cls.server.ctl(*line.split()[2:], stdin="PASSWORD\n")
        return FRONT_MAIN.replace("2587", str(cls.server.ports["submission"]))

    def test_it_logs_in_and_its_mail_leaves_signed(self):
        self.to_postfix().sendmail("shop@example.test", ["customer@far.test"], letter("shop@example.test"))
        message, = self.world.wait_messages()
        self.assertEqual((message.connection.helo, message.sender), ("mail.example.test", "shop@example.test"))
        self.assertIn(b"d=example.test", message.data)
        self.assertTrue(message.data.endswith(TEXT))


if __name__ == "__main__":
    if postfix.missing():
        print("skipped:", postfix.missing())
        sys.exit(pillarbox.SKIP)
    case.main()
