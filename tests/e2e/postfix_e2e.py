"""deploy/docs/operating/postfix.md, followed as it stands, with Debian's Postfix and Rspamd."""
# Covers: frontend/smtp/**

import email.utils
import re
import smtplib
import subprocess

import machine
from machine import HOST, PASSWORD, add_lines, sh
from polling import eventually
from remote import Remote, Rule
from reports import outcomes, wait_inbox

TEXT = ".\r\n..\r\nGrüße\r\n".encode() * 20000
STRANGER = "192.0.2.25"
# The test's Rspamd gives this subject a score between "mark" and "refuse", and lets the score of all other mail stay below both.
RSPAMD = {"regexp.conf": "OFFER { re = 'Subject=/special offer/H'; score = 100; }\n",
          "actions.conf": "greylist = 40;\nadd_header = 50;\nreject = 150;\n",
          # There is no DNS to wait for, and the list of all top-level domains takes long to compile.
          "options.inc": "dns { timeout = 0.05s; retransmits = 1; }\nurl_tld = '/etc/rspamd/local.d/tlds';\ndisable_hyperscan = true;\n",
          "tlds": "test\n"}


def make_message(sender, subject="hello", text=TEXT):
    return (f"From: {sender}\r\nTo: alice@example.test\r\nSubject: {subject}\r\nDate: {email.utils.formatdate()}\r\n"
            f"Message-ID: {email.utils.make_msgid(domain='far.test')}\r\nContent-Transfer-Encoding: 8bit\r\n\r\n").encode() + text


def wait_rspamd():
    eventually(lambda: "Action:" in sh("echo | rspamc", check=False), "Rspamd")


class Case(machine.PageCase):
    page = "postfix.md"
    packages = ("postfix", "rspamd", "swaks", "libsasl2-modules")

    @classmethod
    def setUpClass(cls):
        """The Postfix that the operator has: Debian's files, with the world as its next hop."""
        super().setUpClass()
        cls.world = Remote([Rule("RCPT", "550 5.1.1 no such user", match="<gone")])
        sh("""cp /usr/share/postfix/main.cf.debian /etc/postfix/main.cf
              cp /usr/share/postfix/master.cf.dist /etc/postfix/master.cf
              postconf myhostname=postfix.test mydestination= alias_maps= mynetworks=127.0.0.1 recipient_delimiter=+ maillog_file=/var/log/postfix.log \
                smtpd_tls_security_level=may smtpd_tls_chain_files=/etc/pillarbox/mail.key,/etc/pillarbox/mail.pem \
                address_verify_poll_delay=1s address_verify_poll_count=30""")
        cls.addClassCleanup(lambda: print(sh("tail -n 200 /var/log/postfix.log /var/log/rspamd/rspamd.log", check=False)))


class Behind(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.add_addresses(STRANGER)
        for name, lines in RSPAMD.items():
            add_lines("/etc/rspamd/local.d/" + name, lines)
        sh(f"postconf relayhost=[127.0.0.1]:{cls.world.port}; systemctl start postfix")
        cls.follow("Behind Postfix")
        cls.add_users("alice", "bob", "carol", "dave", "erin", "fred")
        wait_rspamd()

    def send(self, recipients, message, sender="friend@far.test"):
        """From another site. Returns the codes of the recipients that were refused."""
        with smtplib.SMTP("127.0.0.1", 25, local_hostname="mx.far.test", source_address=(STRANGER, 0)) as c:
            return {address: code for address, (code, _) in c.sendmail(sender, recipients, message).items()}

    def submit(self, user, recipients, message, options=()):
        with smtplib.SMTP_SSL(HOST, context=self.tls()) as c:
            c.login(f"{user}@example.test", PASSWORD)
            c.sendmail(f"{user}@example.test", recipients, message, options)

    def test_the_three_trials_get_the_replies_that_the_page_names(self):
        replies = re.findall(r"^<(?:- |\*\*) (250 2.0.0 Ok: queued|550 5.1.1|554 5.7.1 Gtube pattern)", self.follow("Try it", check=False), re.M)
        self.assertEqual(replies, ["250 2.0.0 Ok: queued", "550 5.1.1", "554 5.7.1 Gtube pattern"])
        self.assertEqual(len(wait_inbox(self.imap("alice"))), 1)

    def test_mail_arrives_whole_and_unknown_users_and_other_domains_are_refused(self):
        refused = self.send(["bob@example.test", "nobody@example.test", "other@far.test"], make_message("friend@far.test"))
        self.assertEqual(refused, {"nobody@example.test": 550, "other@far.test": 454})
        message, = wait_inbox(self.imap("bob"))
        self.assertEqual((message.get_payload(decode=True), message["X-Spam"]), (TEXT, None))

    def test_mail_leaves_whole_and_signed_and_its_bounce_comes_back(self):
        self.submit("carol", ["pal@far.test", "gone@far.test"], make_message("carol@example.test"), ["BODY=8BITMIME", "ENVID=e+2B1", "RET=HDRS"])
        message, = self.world.wait_messages(to="pal@far.test")
        self.assertEqual(email.message_from_bytes(message.data).get_payload(decode=True), TEXT)
        self.assertIn(b"(Postfix) with ESMTPS", message.data)
        self.assertIn(b"d=example.test", message.data)
        dsn, = wait_inbox(self.imap("carol"))
        self.assertEqual(outcomes([dsn]), [("gone@far.test", "failed", "5.1.1")])
        self.assertEqual(dsn.get_payload(1).get_payload(0)["Original-Envelope-Id"], "e+1")
        self.assertIn("queued as", sh("pillarbox ctl trace pal@far.test"))

    def test_a_forward_leaves_through_it_and_its_sender_takes_bounces(self):
        sh("pillarbox ctl alias add away@example.test forwarded@far.test")
        self.send(["away@example.test"], make_message("friend@far.test"))
        message, = self.world.wait_messages(to="forwarded@far.test")
        self.assertRegex(message.sender, "^SRS0=.*=far.test=friend@example.test$")
        self.assertTrue(message.data.endswith(TEXT))
        self.send([message.sender], make_message("daemon@far.test", text=b"returned\r\n"), sender="")
        self.world.wait_messages(to="friend@far.test")

    def test_likely_spam_is_marked_and_with_the_global_script_filed_into_junk(self):
        offer = make_message("friend@far.test", "special offer", b"Buy.\r\n")
        dave, erin = self.imap("dave"), self.imap("erin")
        self.send(["dave@example.test"], offer)
        self.assertEqual(wait_inbox(dave)[0]["X-Spam"], "Yes")
        self.follow("File marked spam into Junk")
        sh("pillarbox ctl alias add team@example.test erin@example.test")
        self.send(["Dave+Drafts@Example.Test", "team@example.test"], offer)
        for user in (dave, erin):
            eventually(lambda: user.select("Junk")[1] == [b"1"], "the message in Junk")
            self.assertIn(b"\r\nTo: alice@example.test\r\n", user.fetch("1", "BODY[]")[1][0][1])
        self.send(["erin@example.test"], make_message("friend@far.test"))
        self.assertEqual([m["Subject"] for m in wait_inbox(erin)], ["hello"])

    def test_while_pillarbox_or_rspamd_is_away_mail_waits(self):
        short = make_message("friend@far.test", text=b"hello\r\n")
        self.send(["fred@example.test"], short)
        sh("systemctl stop pillarbox")
        self.assertEqual(self.send(["fred@example.test", "new@example.test"], short), {"new@example.test": 450})
        sh("systemctl start pillarbox")
        fred = self.imap("fred")
        eventually(lambda: sh("postqueue -f") or fred.select()[1] == [b"2"], "both messages")
        self.addCleanup(wait_rspamd)
        self.addCleanup(sh, "systemctl start rspamd")
        sh("systemctl stop rspamd")
        with self.assertRaises(smtplib.SMTPResponseException) as refusal:
            self.send(["fred@example.test"], short)
        self.assertEqual(refusal.exception.smtp_code // 100, 4)


class InFront(Case):
    def test_it_logs_in_and_its_mail_leaves_signed(self):
        add_lines(machine.CONFIG, "".join(f"{k}: {v}\n" for k, v in self.world.settings().items()))
        sh("systemctl start pillarbox")
        self.add_users()
        self.follow("In front of Postfix")
        subprocess.run(["sendmail", "-f", "shop@example.test", "-i", "customer@far.test"], input=make_message("shop@example.test"), check=True)
        message, = self.world.wait_messages()
        self.assertEqual((message.connection.helo, message.sender), (HOST, "shop@example.test"))
        self.assertIn(b"d=example.test", message.data)
        self.assertEqual(email.message_from_bytes(message.data).get_payload(decode=True), TEXT)


if __name__ == "__main__":
    machine.main(Behind, InFront)
