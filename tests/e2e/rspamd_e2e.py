"""Mail from other servers is scanned by Debian's Rspamd, and users train it."""
# Covers: frontend/filter deploy/integrations/rspamd/**

import email
import itertools
import json
import re
import signal
import smtplib
import time
import unittest

import case
from acme_lab import events, metrics
from dkim_sign import Key
from dns_lab import DnsLab
from polling import eventually
from rspamd_lab import RspamdLab

GTUBE = "JS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X\r\n"
REJECT, ADD_HEADER, REWRITE_SUBJECT = "X" + GTUBE, "Y" + GTUBE, "Z" + GTUBE
FORGED = "X-Spam: No\r\nx-spam-status: No, score=-99\r\nX-Spam-Level : -\r\n"
RECORDS = """
2.0.0.127.in-addr.arpa PTR mx.far.test.
mx.far.test A 127.0.0.2
3.0.0.127.in-addr.arpa PTR mx.far.test.
far.test TXT "v=spf1 ip4:127.0.0.2 -all"
_dmarc.far.test TXT "v=DMARC1; p=quarantine"
"""
numbers = itertools.count()


def setUpModule():
    global key, dns, rspamd
    key = Key()
    dns = DnsLab(RECORDS + key.record("far.test"))
    unittest.addModuleCleanup(dns.close)
    rspamd = RspamdLab(f"127.0.0.1:{dns.port}")
    unittest.addModuleCleanup(rspamd.close)


def make_message(text=None, fields="", **wish):
    """Without a text it has words of its own, enough to learn from. rspamd_lab.py says what can be wished."""
    n = next(numbers)
    text = text or " ".join(f"word{n}x{i}" for i in range(20)) + "\r\n"
    return (f"{fields}From: friend@far.test\r\nSubject: hello\r\nMessage-ID: <{n}@far.test>\r\nX-Test: {json.dumps(wish)}\r\n\r\n{text}").encode()


class Case(case.ServerCase):
    more_settings = {}

    @classmethod
    def setUpClass(cls):
        cls.settings = dns.settings() | rspamd.settings() | cls.more_settings
        super().setUpClass()
        cls.server.ctl("domain", "dmarc", "example.test", "mark")

    def send(self, message, to=("alice",), sender="friend@far.test", client="127.0.0.2", helo="mx.far.test", tls=False):
        """The reply to the end of the data."""
        with smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], local_hostname=helo, source_address=(client, 0)) as c:
            if tls:
                c.starttls(context=self.tls())
            c.ehlo()
            self.assertEqual(c.mail(f"<{sender}>", ["SMTPUTF8"])[0], 250)
            for user in to:
                self.assertEqual(c.rcpt(self.address(user))[0], 250)
            code, text = c.data(message)
            return f"{code} {text.decode()}"

    def find(self, message):
        """The folder in which alice has it, and its header there."""
        c = self.imap("alice")
        for folder in ("INBOX", "Junk"):
            self.ok(c.select(folder))
            for uid in self.uids(c, "HEADER", "Message-ID", re.search(rb"Message-ID: (\S+)", message)[1].decode()):
                return folder, email.message_from_bytes(self.ok(c.uid("FETCH", str(uid), "(BODY.PEEK[HEADER])"))[0][1])
        return None, None

    def arrives(self, message, folder, **how):
        self.assertRegex(self.send(message, **how), "^250 ")
        found, header = self.find(message)
        self.assertEqual(found, folder)
        return header

    def logged(self, event):
        """A line may reach the log after the reply has reached the client."""
        return eventually(lambda: events(self.server, event), f"{event} in the log")

    def told(self, **how):
        return json.loads(self.arrives(make_message(tell=True), "INBOX", **how)["X-Told"])


class Actions(Case):
    def test_good_mail_gets_its_score_in_the_place_of_a_forged_one(self):
        header = self.arrives(make_message(fields=FORGED, score=2.5), "INBOX")
        self.assertEqual((header.get_all("X-Spam"), header.get_all("X-Spam-Level"), len(header.get_all("X-Spam-Status"))), (None, ["**"], 1))
        self.assertRegex(header["X-Spam-Status"], r"(?s)^No, score=2\.50 symbols=.*TEST\(2\.50\)")

    def test_spam_is_marked_and_goes_to_junk(self):
        for message, subject in ((make_message(ADD_HEADER, FORGED), "hello"), (make_message(REWRITE_SUBJECT), "[SPAM] hello"), (make_message(score=7), "hello"),
                                 (make_message(action="quarantine"), "hello")):
            header = self.arrives(message, "Junk")
            self.assertEqual((header.get_all("X-Spam"), header.get_all("Subject")), (["Yes"], [subject]))
            self.assertRegex(header["X-Spam-Status"], "^Yes, ")

    def test_spam_that_is_forwarded_keeps_its_subject(self):
        self.server.ctl("alias", "add", self.address("both"), self.address("alice"), "friend@elsewhere.test")
        header = self.arrives(make_message(REWRITE_SUBJECT), "Junk", to=("both",))
        self.assertEqual((header["X-Spam"], header["Subject"]), ("Yes", "hello"))

    def test_refused_deferred_and_discarded_mail_is_not_stored(self):
        for message, reply in ((make_message(REJECT), "554 5.7.1 Gtube pattern"), (make_message(score=20), "554 5.7.1 message refused as spam"),
                               (make_message(action="soft reject", message="slow\r\n250 dówn"), "451 4.7.1 slow  250 d??wn"),
                               (make_message(action="discard"), "250 ")):
            self.assertEqual(self.send(message)[:len(reply)], reply)
            self.assertEqual(self.find(message)[0], None)

    def test_greylisting_is_left_to_the_frontend(self):
        eventually(lambda: self.send(make_message(score=5), client="127.0.0.4").startswith("451 4.7."), "the frontend to have read its client records")
        line, = eventually(lambda: [e for e in events(self.server, "smtp.judged") if e["fate"] == "greylisted"], "the line in the log")
        self.assertRegex(line["note"], "^greylist, score 5.00")

    def test_an_allowed_sender_is_kept_out_of_junk_unless_it_is_forged(self):
        user = self.new_user("trusting")
        self.server.ctl("sender", "allow", user, "friend@far.test")
        for message, client, counts in ((make_message(score=7), "127.0.0.2", [1, 0]), (make_message(score=7), "127.0.0.3", [1, 1]),
                                        (key.sign(make_message(score=5), "far.test"), "127.0.0.5", [2, 1])):
            self.assertRegex(self.send(message, to=(user,), client=client), "^250 ")
            self.assertEqual([len(self.uids(self.imap(user, folder))) for folder in ("INBOX", "Junk")], counts)

    def test_fields_are_added_and_removed(self):
        milter = {"remove_headers": {"X-Old": 0}, "add_headers": {"X-New": {"value": "one\ntwo", "order": 0}}}
        header = self.arrives(make_message(fields="X-Old: 1\r\nX-Old: 2\r\n", milter=milter), "INBOX")
        self.assertEqual((header["X-Old"], header["X-New"]), (None, "one\r\n\ttwo"))

    def test_it_is_told_of_client_and_envelope(self):
        told = self.told(tls=True)
        self.assertEqual(told, {"ip": "127.0.0.2", "name": "mx.far.test", "helo": "mx.far.test", "sender": "friend@far.test", "tls": True,
                                "id": events(self.server, "smtp.judged")[-1]["id"], "recipients": 1, "first": "alice@example.test",
                                "bytes": told["bytes"], "broken": False, "principal": "alice@example.test"})
        self.assertNotIn("name", self.told(client="127.0.0.3"), "this client's name leads to another address")

    def test_mail_for_an_alias_is_checked_by_what_its_account_has_learnt(self):
        self.server.ctl("alias", "add", self.address("sales"), self.address("alice"))
        told = self.told(to=("sales",))
        self.assertEqual((told["first"], told["principal"]), (self.address("sales"), self.address("alice")))

    def symbols(self, message, **how):
        """Those of SPF, DKIM and DMARC. Rspamd's log must say that they came from us."""
        status = self.arrives(message, "INBOX", **how)["X-Spam-Status"]
        names = set(re.findall(r"((?:R_SPF|R_DKIM|DMARC)_\w+)\(", status))
        qid = f"qid: <{events(self.server, 'smtp.judged')[-1]['id']}>"
        line = eventually(lambda: [x for x in rspamd.process.log().splitlines() if qid in x], "its log")[0]
        self.assertEqual(set(re.findall(r"(\w+)\([-.\d]+\){http header;}", line)), names)
        return names

    def test_our_verdicts_of_spf_and_dmarc_become_its_symbols(self):
        self.assertEqual(self.symbols(make_message()), {"R_SPF_ALLOW", "R_DKIM_NA", "DMARC_POLICY_ALLOW"})
        self.assertEqual(self.symbols(make_message(), client="127.0.0.3"), {"R_SPF_FAIL", "R_DKIM_NA", "DMARC_POLICY_QUARANTINE"})

    def test_our_verdicts_of_dkim_become_its_symbols(self):
        self.assertEqual(self.symbols(key.sign(make_message(), "far.test"), client="127.0.0.3"), {"R_SPF_FAIL", "R_DKIM_ALLOW", "DMARC_POLICY_ALLOW"})
        self.assertIn("R_DKIM_REJECT", self.symbols(key.sign(make_message(), "far.test") + b"more\r\n"))

    def test_unusual_senders_do_not_count_as_broken(self):
        for sender, spelled in (("", ""), ("jörg@bücher.test", "j%C3%B6rg@xn--bcher-kva.test"), ('"a, b"@far.test', "a, b@far.test")):
            told = self.told(sender=sender)
            self.assertEqual((told["sender"], told["broken"]), (spelled, False))

    def test_a_thousand_recipients(self):
        self.assertEqual(self.told(to=[f"alice+{i}" for i in range(1000)])["recipients"], 1000)

    def test_mail_of_lmtp_and_of_users_is_not_checked(self):
        self.deliver("bob", make_message(REJECT))
        self.assertEqual(self.submission("bob").sendmail(self.address("bob"), [self.address("carol")],
                                                         make_message(REJECT).replace(b"friend@far.test", b"bob@example.test")), {})

    def test_large_mail_reaches_it_whole(self):
        message = make_message(("x" * 998 + "\r\n") * 900, "Content-Type: application/octet-stream\r\n", tell=True)
        self.assertEqual(json.loads(self.arrives(message, "INBOX")["X-Told"])["bytes"], len(message))

    def test_mail_that_it_refuses_to_read_does_not_open_the_breaker(self):
        for _ in range(5):
            self.assertRegex(self.send(make_message(("x" * 998 + "\r\n") * 1100)), "^451 4.7.1 ")
        self.arrives(make_message(), "INBOX")

    # --- learning ---

    def learn_jobs(self):
        return {name.split('"')[1]: int(n) for name, n in metrics(self.server, "pillarbox_rspamd_lessons_total").items()}

    def learns(self, act, **expected):
        """After `act`, the server's counts rise by these, and by no others."""
        before = self.learn_jobs()
        act()
        eventually(lambda: sum(self.learn_jobs().values()) >= sum(before.values()) + sum(expected.values()), "the learn jobs")
        self.assertEqual({name: n - before[name] for name, n in self.learn_jobs().items() if n != before[name]}, expected)

    def test_moving_mail_into_and_out_of_junk_trains_it(self):
        user = self.new_user("dave")
        large = make_message(" ".join(f"long{i}\r\n" for i in range(30000)))
        for message in (make_message(), make_message(), large):
            self.deliver(user, message)
        c = self.wire_imap(user, "INBOX")
        size = re.search(r"SIZE (\d+)", str(c.must("UID FETCH 3 RFC822.SIZE")))[1]
        before = rspamd.learned()
        self.learns(lambda: [c.must(x) for x in ("UID COPY 1 Archive", "UID COPY 1 Junk", "UID MOVE 2:3 Junk")], spam=3)
        self.assertIn(f"learnt for {user}, {size} bytes", rspamd.process.log())
        self.learns(lambda: self.ok(self.imap(user).append("Junk", None, None, make_message())), spam=1)
        self.assertEqual(rspamd.learned()["BAYES_SPAM"], before["BAYES_SPAM"] + 4)
        self.learns(lambda: c.must("UID COPY 1 Junk"), skipped=1)
        self.learns(lambda: self.ok(self.imap(user).append("Junk", None, None, make_message("few words\r\n"))), skipped=1)
        c.must("SELECT Junk")
        self.learns(lambda: [c.must(x) for x in ("UID MOVE 1 Trash", "UID COPY 3 Junk", "UID MOVE 2 INBOX")], ham=1)
        self.assertEqual(rspamd.learned()["BAYES_HAM"], before["BAYES_HAM"] + 1)


class Away(Case):
    more_settings = {"rspamd.timeout": "2 s"}

    def test_mail_is_deferred_until_it_is_back_and_learn_jobs_wait(self):
        deferred = "451 4.7.1 mail cannot be checked now, try again later"
        rspamd.signal(signal.SIGSTOP)
        begun = time.monotonic()
        self.assertEqual(self.send(make_message()), deferred)
        self.assertGreater(time.monotonic() - begun, 1.9)
        self.assertEqual(self.logged("filter.failed")[0]["why"], "the server took too long")
        rspamd.kill()
        self.ok(self.imap("bob").append("Junk", None, None, make_message()))
        self.logged("rspamd.learn")
        self.assertEqual({self.send(make_message()) for _ in range(20)}, {deferred})
        self.assertEqual(len(self.logged("filter.down")), 1)
        self.assertLess(len(events(self.server, "filter.failed")), 15, "the breaker lets only few through")
        rspamd.start()
        eventually(lambda: self.send(make_message()).startswith("250 "), "the breaker to close")
        self.assertEqual(len(self.logged("filter.up")), 1)
        eventually(lambda: metrics(self.server, "pillarbox_rspamd_lessons_total")['{result="spam"}'] == 1, "the learn job")


class Lenient(Case):
    more_settings = {"rspamd.on_failure": "accept", "rspamd.junk": "false", "rspamd.password_file": ""}

    def test_spam_is_only_marked(self):
        self.assertEqual(self.arrives(make_message(score=7), "INBOX")["X-Spam"], "Yes")
        self.assertRegex(self.send(make_message(REJECT)), "^554 ")

    def test_the_controller_wants_its_password(self):
        self.ok(self.imap("bob").append("Junk", None, None, make_message()))
        self.assertRegex(self.logged("rspamd.learn")[0]["why"], "^status 40[13]: ")

    def test_without_it_mail_is_accepted_but_not_its_forged_fields(self):
        rspamd.kill()  # by its name this test is the suite's last
        header = self.arrives(make_message(REJECT, FORGED), "INBOX")
        self.assertEqual([name for name in header if name.lower().startswith("x-spam")], [])
        self.ok(self.imap("bob").append("Junk", None, None, make_message()))  # the server has to end while this learn job waits


if __name__ == "__main__":
    case.main()
