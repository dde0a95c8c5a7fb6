#!/usr/bin/env python3
"""What users submit, as another server and local recipients get it."""
# Covers: frontend/smtp/** frontend/mail

import email
import json
import os
import re
import shutil
import subprocess
import time
import unittest

import case
from polling import eventually
from sending import SendingCase, make_message, transact

ALICE = "alice@example.test"
LARGE = "A line of a body that is staged in storage.\r\n" * 8000
MODULES = os.path.join(os.environ.get("PB_NPM", ""), "node_modules")
NODEMAILER = """
const setup = JSON.parse(require('fs').readFileSync(0, 'utf8'));
require(setup.modules + '/nodemailer').createTransport(setup.transport).sendMail(setup.message);
"""


class Submission(SendingCase):
    settings = {"relay.lease": "10 s"}
    users = ("alice", "bob", "carol")

    def test_a_message_leaves_completed_and_says_nothing_of_client_and_blind_copies(self) -> None:
        reply = transact(self.submission("alice"), ALICE, [self.new_user("near"), "to@far.test", "blind@far.test", "to@FAR.test"],
                         make_message(fields="Bcc: blind@far.test\r\n", body=".dot\r\n"))
        self.assertRegex(reply, r"^250 2.0.0 queued, id \w{16}$")
        got = self.left_for("to@far.test")
        self.assertEqual((got.sender, got.recipients), (ALICE, ["to@far.test", "blind@far.test"]))
        self.assertEqual(email.message_from_bytes(got.data).keys(),
                         ["DKIM-Signature", "DKIM-Signature", "Received", "From", "Subject", "Date", "Message-ID"])
        self.assertNotRegex(got.data, rb"127\.0\.0\.1|client\.example|blind@")
        self.assertTrue(got.data.endswith(b"\r\n\r\n.dot\r\n"))
        self.assertIn(reply[-16:], self.stored("near", 1)[0]["Received"])
        self.stored("alice", 0, "Sent")

    def test_a_message_without_an_author_gets_the_login(self) -> None:
        self.submission("alice").sendmail(ALICE, ["bare@far.test"], b"no header\r\n")
        got = email.message_from_bytes(self.left_for("bare@far.test").data)
        self.assertEqual((got["From"], got.get_payload()), (f"<{ALICE}>", "no header\r\n"))

    def test_a_recipient_may_have_an_address_literal(self) -> None:
        self.submission("alice").sendmail(ALICE, ["x@[127.0.0.1]"], make_message())
        self.left_for("x@[127.0.0.1]")

    def test_identities_are_the_account_its_aliases_and_its_grants(self) -> None:
        user = self.new_user("writer")
        self.server.add_domain("köln.test")
        self.server.ctl("alias", "add", "desk@köln.test", user)
        self.server.ctl("identity", "add", user, "bob@example.test")
        client = self.submission(user)
        for author in ("carol@example.test", "boss@KÖLN.test", "boss@xn--kln-sna.test", "x@shop.köln.test"):
            self.assertRegex(transact(client, user, ["forged@far.test"], make_message(author)), "^550 5.7.1")
        signers = {"Desk@köln.test": b"xn--kln-sna.test", "BOB@example.test": b"example.test", "me@elsewhere.test": b"example.test"}
        for n, (author, domain) in enumerate(signers.items()):
            client.sendmail("bob@example.test", [f"as{n}@far.test"], make_message(author))
            self.assertEqual(set(re.findall(rb"\sd=([^;]+);", self.left_for(f"as{n}@far.test").data)), {domain})
        self.assertEqual(self.remote.messages_to("forged@far.test"), [])

    def test_parameters_reach_the_next_server(self) -> None:
        self.submission("alice").sendmail(ALICE, ["zoë@far.test"], make_message(fields="To: zoë@far.test\r\n"),
                                          ["SMTPUTF8", "BODY=8BITMIME", "RET=HDRS", "ENVID=a+2Bb", "MT-PRIORITY=-4", "BY=900;R"],
                                          ["NOTIFY=FAILURE", "ORCPT=rfc822;zoe@old.test"])
        got = self.left_for("zoë@far.test")
        self.assertLessEqual({"SMTPUTF8": "", "BODY": "8BITMIME", "RET": "HDRS", "ENVID": "a+2Bb", "MT-PRIORITY": "-4"}.items(),
                             got.parameters.items())
        self.assertRegex(got.parameters["BY"], r"^[89]\d\d;R$")
        self.assertEqual(got.rcpt_parameters["zoë@far.test"], {"NOTIFY": "FAILURE", "ORCPT": "rfc822;zoe@old.test"})

    def test_a_local_delivery_is_reported_on_request(self) -> None:
        user = self.new_user("curious")
        self.submission(user).sendmail(user, ["carol@example.test"], make_message(user), ["ENVID=e17"], ["NOTIFY=SUCCESS"])
        self.assertRegex(self.stored(user, 1)[0].as_string(), r"(?s)e17.*carol@example.test.*Action: delivered")

    def test_nobody_gets_a_message_before_its_release(self) -> None:
        user, other = self.new_user("patient"), self.new_user("later")
        client, inboxes = self.submission(user), [self.imap(name, "INBOX") for name in (user, other)]
        release = time.monotonic() + 1.99
        client.sendmail(user, [user, other, "later@far.test"], make_message(user), ["HOLDFOR=2"])
        eventually(lambda: any(inbox.noop() and self.uids(inbox) for inbox in inboxes), "a local copy")
        self.assertGreater(time.monotonic(), release)
        self.assertGreater(self.left_for("later@far.test").begun, release)
        self.stored(user, 1)
        self.stored(other, 1)

    def test_chunks_make_one_message_and_an_unfinished_one_is_dropped(self) -> None:
        client, octets = self.submission("alice"), make_message(body=".\r\n" + LARGE)
        for last in (b" LAST", b""):
            client.mail(ALICE)
            client.rcpt("chunks@far.test")
            client.send(b"BDAT 9\r\n%bBDAT %d%b\r\n%b" % (octets[:9], len(octets) - 9, last, octets[9:]))
            self.assertEqual([client.getreply()[0], client.getreply()[0]], [250, 250])
        self.assertEqual(client.quit()[0], 221)
        self.assertTrue(self.left_for("chunks@far.test").data.endswith(b"\r\n\r\n.\r\n" + LARGE.encode()))

    def test_an_account_may_move_in_the_middle_of_a_transaction(self) -> None:
        user = self.new_user("mover")
        client = self.submission(user)
        for shard, body in ((1, LARGE), (2, LARGE), (3, "small\r\n")):
            client.mail(user)
            client.rcpt(f"moved{shard}@far.test")
            self.server.ctl("account", "move", user, "--to-shard", str(shard), check=shard > 1)  # it may be in the first already
            self.assertEqual(client.data(make_message(user, body=body))[0], 250)
            self.assertTrue(self.left_for(f"moved{shard}@far.test").data.endswith(body.encode()))

    def run_client(self, argv: list[str], stdin: bytes = b"") -> None:
        result = subprocess.run(argv, input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)
        self.assertEqual(result.returncode, 0, result.stdout)

    @unittest.skipUnless(shutil.which("swaks"), "swaks is not installed")
    def test_swaks(self) -> None:
        self.run_client(["swaks", "--server", f"localhost:{self.server.ports['submission']}", "--helo", "client.example.test", "-tls",
                         "--tls-verify", "--tls-ca-path", self.server.ca, "--auth-user", ALICE, "--auth-password", self.password(ALICE),
                         "--pipeline", "--from", ALICE, "--to", "swaks@far.test"])
        self.assertIn(b"X-Mailer: swaks", self.left_for("swaks@far.test").data)

    @unittest.skipUnless(shutil.which("msmtp"), "msmtp is not installed")
    def test_msmtp(self) -> None:
        self.run_client(["msmtp", "--host=localhost", f"--port={self.server.ports['submissions']}", "--tls=on", "--tls-starttls=off",
                         f"--tls-trust-file={self.server.ca}", "--auth=plain", f"--user={ALICE}", f"--from={ALICE}",
                         f"--passwordeval=echo {self.password(ALICE)}", "-N", "never", "msmtp@far.test"], make_message())
        self.assertEqual(self.left_for("msmtp@far.test").rcpt_parameters["msmtp@far.test"]["NOTIFY"], "NEVER")

    @unittest.skipUnless(shutil.which("node") and os.path.isdir(os.path.join(MODULES, "nodemailer")), "nodemailer is not installed")
    def test_nodemailer(self) -> None:
        with open(self.server.ca) as ca:
            transport = {"host": "127.0.0.1", "port": self.server.ports["submissions"], "secure": True,
                         "tls": {"ca": ca.read(), "servername": "localhost"}, "auth": {"user": ALICE, "pass": self.password(ALICE)}}
        message = {"from": f"Alicé <{ALICE}>", "to": "node@far.test", "text": "Grüße",
                   "dsn": {"id": "a=b", "return": "headers", "notify": ["failure", "delay"], "recipient": "node+x@far.test"}}
        self.run_client(["node", "-e", NODEMAILER], json.dumps({"modules": MODULES, "transport": transport, "message": message}).encode())
        self.assertEqual(self.left_for("node@far.test").parameters["ENVID"], "a+3Db")


class HoldAndSentCopy(SendingCase):
    settings = {"relay.hold": "the domain is not set up", "submission.sent_copy": "true"}
    users = ("alice", "bob")

    def test_only_mail_for_outside_is_held_and_the_sender_has_a_read_copy(self) -> None:
        self.ok(self.imap("alice").rename("Sent", "Gesendet"))
        reply = transact(self.submission("alice"), ALICE, ["bob@example.test", "held@far.test"], make_message())
        self.assertRegex(reply, r"^250 2.0.0 queued, id \w+ but held: the domain is not set up$")
        self.assertEqual(self.uids(self.imap("alice", "Gesendet"), "SEEN"), [1])
        self.stored("bob", 1)
        self.assertEqual(self.remote.messages, [])
        self.server.ctl("queue", "release", "--from", ALICE)
        self.left_for("held@far.test")

    def test_storage_takes_the_largest_transactions_that_rcpt_allows(self) -> None:
        client = self.sender("bulk")
        for pattern, least in (("r@d{}.test", 1000), ("x" * 250 + "{}@" + "long." * 49 + "test", 100)):
            client.mail(client.user)
            taken = [address for n in range(least + 30) if client.rcpt(address := pattern.format(n))[0] == 250]
            self.assertIn(len(taken), range(least, least + 30))
            code, text = client.data(make_message(client.user, body=LARGE[:130000]))  # the most that travels in the same entry
            self.assertEqual(code, 250, text)
            self.assertEqual(self.queued(text.split()[3].decode()), sorted(taken))

    def test_a_full_mailbox_does_not_keep_its_owner_from_sending(self) -> None:
        user = self.server.add_user("full", "--quota", "100")
        self.assertRegex(transact(self.submission(user), user, [self.new_user("reader")], make_message(user)), "^250 2.0.0 stored")
        self.stored("reader", 1)
        self.stored(user, 0, "Sent")


class Shares(SendingCase):
    settings = {"submission.priority_users": "Alice@example.test, @ops.test", "smtp.body_budget": "1 MiB"}
    users = ("alice", "malice")

    def test_only_named_users_get_ahead_of_the_others(self) -> None:
        self.server.add_domain("ops.test")
        for n, (user, priority) in enumerate(((ALICE, "9"), (self.new_user("pager@ops.test"), "9"), ("malice@example.test", None))):
            self.submission(user).sendmail(user, [f"urgent{n}@far.test"], make_message(user), ["MT-PRIORITY=9"])
            self.assertEqual(self.left_for(f"urgent{n}@far.test").parameters.get("MT-PRIORITY"), priority)

    def test_fields_that_wait_for_their_signature_count_in_the_budget(self) -> None:
        for name, reply in (("References", "^451 4.3.2"), ("X-Unsigned", "^250 ")):
            field = f"{name}:" + f" <{'x' * 900}@far.test>\r\n" * 600
            self.assertRegex(transact(self.submission("alice"), ALICE, ["x@far.test"], make_message(fields=field)), reply)


class NotAccepted(SendingCase):
    settings = {"relay.accept": "false"}
    users = ("alice",)

    def test_other_domains_are_refused_and_a_user_who_forwards_keeps_the_mail(self) -> None:
        self.server.ctl("alias", "add", "--forward", ALICE, "x@far.test")
        self.assertEqual(transact(self.submission("alice"), ALICE, ["x@far.test"], make_message()), "550 5.7.1 relaying is not configured")
        self.deliver("alice", make_message())
        self.stored("alice", 1)


if __name__ == "__main__":
    case.main()
