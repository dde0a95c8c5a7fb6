#!/usr/bin/env python3
"""Reading mail whose attachments are in a bucket: the same octets, few requests, and what clients get while the bucket is down."""
# Covers: frontend/imap/** frontend/pop3 frontend/s3 storage/archive storage/node/archive

import os
import pathlib
import re
import subprocess
import sys
import threading
import time

import archive_rig
import case
import mbsync
import pillarbox
import s3_mock
import timing
from archive_rig import attachment, letter
from machine import WAIT_S
from polling import eventually

TEXT = b"A line of a long text.\r\n" * 7000  # more than one read, and than the session's output block
MAIL = [
    letter(1),
    letter(2, 40_000),
    letter(3, 300_000, 50_000).replace(b"The quarterly", TEXT + b"The quarterly"),
    b"From: sender@example.org\r\nSubject: letter 4\r\nMIME-Version: 1.0\r\n" + attachment(bytes(range(256)) * 200),
    b"From: sender@example.org\r\nSubject: letter 5\r\nMIME-Version: 1.0\r\nContent-Type: message/rfc822\r\n\r\n" + letter(55, 40_000),
    letter(6, 1000),
]
LOCAL, ARCHIVED = [1, 6], [2, 3, 4, 5]
LISTS = [
    "FETCH 1:* (FLAGS RFC822.SIZE ENVELOPE BODY BODYSTRUCTURE PREVIEW EMAILID)",
    "FETCH 1:* (RFC822.HEADER BODY[HEADER.FIELDS (Subject X-Rare)] BODY[HEADER.FIELDS.NOT (To)] BODY[2.MIME])",
    "FETCH 1:3 (BODY[1] BINARY[1] BINARY.SIZE[1] BODY[]<0.200> BINARY[]<0.200>)", "FETCH 2 BODY[3]", "FETCH 5 (BODY[1.HEADER] BODY[1.1])",
    "SEARCH BODY postscript", "SEARCH TEXT figures.pdf", "SEARCH HEADER MIME-Version 1", "SORT (REVERSE SUBJECT) UTF-8 ALL", "THREAD REFERENCES UTF-8 ALL",
]
ITEMS = ["BODY[]", "RFC822", "RFC822.TEXT", "BODY[1]", "BODY[2]", "BODY[1.2]", "BODY[]<300.70000>", "BODY[2]<65530.140000>", "BINARY[]", "BINARY[1]",
         "BINARY[2]", "BINARY[2]<100000.100>", "BINARY[]<100.100000>", "BINARY.SIZE[2]", "(BODY[3] UID BINARY[2] BODY[HEADER])"]
REQUIRE = 'require ["body", "copy", "editheader", "fileinto", "imap4flags"];'


def numbers(responses):
    return [int(r.split()[1]) for r in responses if re.match(rb"\* \d+ FETCH", r)]


def filter_command(script):
    return "FILTER SIEVE SCRIPT {%d+}\r\n%s ALL" % (len(REQUIRE + script), REQUIRE + script)


class Archived(case.ServerCase):
    """Each user has MAIL in INBOX. The cache has none of a user's attachments until a test has read them."""
    split = False

    @classmethod
    def setUpClass(cls):
        cls.bucket = s3_mock.Mock()
        cls.addClassCleanup(cls.bucket.close)
        cls.server = pillarbox.Server(split=cls.split)
        cls.addClassCleanup(cls.server.abandon)
        cls.server.settings.update(archive_rig.keys(cls.server.folder, cls.bucket))
        cls.server.start().add_domain()
        cls.server.ctl("archive", "claim")
        helper = cls()
        for user in cls.users:
            c = helper.wire_imap(cls.server.add_user(user))
            for octets in MAIL:
                c.append("INBOX", octets, archive_rig.OLD + " ")
        helper.before_archiving()
        helper.doCleanups()
        cls.server.ctl("archive", "run")
        assert archive_rig.status(cls.server)["messages"] >= len(ARCHIVED) * len(cls.users)

    def before_archiving(self):
        pass

    def setUp(self):
        self.downloads = []
        self.bucket.mode = "ok"
        self.bucket.before = lambda method, key: method == "GET" and "/packs/" in key and self.downloads.append(key)

    def unavailable(self, c, command):
        status, text, untagged = c.ask(command)
        self.assertEqual((status, text.split()[0]), ("NO", "[UNAVAILABLE]"), command)
        return untagged

    def bodies(self, user, mailbox):
        c = self.imap(user, mailbox)
        return [self.body_of(c, uid) for uid in self.uids(c)]

    def found(self, c, keys):
        return [int(n) for r in c.must(f"SEARCH {keys}") if r.startswith(b"* SEARCH") for n in r.split()[2:]]

    def share(self, owner, guest):
        c = self.wire_imap(owner)
        c.must("CREATE Team")
        c.must(f"SETACL Team {self.address(guest)} lrswi")
        return self.wire_imap(guest).must('LIST "" "Other Users/*Team"')[0].split(b'"/" ')[1].decode()


class Reads(Archived):
    users = ("reader", "cold", "copier", "waiter", "syncer", "scripter")

    def answers(self, user, imap, pop3, enable=None):
        c, p = self.wire_imap(user), self.wire_pop3(user)
        if enable:
            c.must(f"ENABLE {enable}")
        c.must("EXAMINE INBOX")
        got = {command: [r.replace(b"\\Recent", b"") for r in c.must(command)] for command in imap}
        for command in pop3:
            self.assertRegex(p.ask(command), rb"^\+OK", command)
            got[command] = p.lines()
        p.ask("QUIT")
        return got

    def contents(self):
        return self.answers("reader", [f"FETCH 1:* {item}" for item in ITEMS], [form % n for form in ("RETR %d", "TOP %d 30", "TOP %d 7100") for n in range(1, 7)])

    def lists(self):
        tops = [*(f"TOP {n} 0" for n in ARCHIVED), "TOP 2 4", "TOP 3 100"]
        return [self.answers("cold", LISTS, tops, enable) for enable in (None, "IMAP4rev2", "UTF8=ACCEPT")]

    def before_archiving(self):
        Reads.local_contents, Reads.local_lists = self.contents(), self.lists()

    def test_every_way_to_read_gives_the_same_octets(self):
        self.assertEqual([command for command, got in self.contents().items() if got != self.local_contents[command]], [])
        self.assertEqual(len(self.downloads), 1)

    def test_lists_texts_and_searches_make_no_request(self):
        self.assertTrue(self.lists() == self.local_lists)
        self.assertEqual(self.downloads, [])

    def test_copies_are_whole(self):
        team = self.share("reader", "copier")
        c = self.wire_imap("copier", "INBOX")
        c.must(f"COPY 1:3 {team}")
        c.must('APPEND Drafts CATENATE (URL "/INBOX/;UID=3/;SECTION=HEADER" URL "/INBOX/;UID=3/;SECTION=TEXT")')
        c.must(filter_command('keep; addheader "X-New" "1"; fileinto "Sent";'))
        c.must(f"MOVE 4:6 {team}")
        self.bucket.mode = "down"
        self.assertTrue(self.bodies("reader", "Team") == MAIL)
        self.assertTrue(self.bodies("copier", "Drafts") == [MAIL[2]])
        self.assertTrue(self.bodies("copier", "Sent") == [b"X-New: 1\r\n" + octets for octets in MAIL])

    def test_in_an_outage_fetch_gives_only_whole_messages_and_marks_only_those(self):
        self.bucket.mode = "down"
        c = self.wire_imap("waiter", "INBOX")
        for item in "BODY[]", "RFC822", "RFC822.TEXT", "BINARY[]", "BINARY.SIZE[]", "(FLAGS BODY[HEADER] BODY[]<100.200000>)":
            self.assertEqual(numbers(self.unavailable(c, f"FETCH 1:* {item}")), LOCAL, item)
        self.assertEqual(self.found(c, "SEEN"), LOCAL)
        self.assertEqual(c.must("NOOP"), [])
        self.assertTrue(self.unavailable(c, "FETCH 3 (BODY.PEEK[1] BODY.PEEK[2] UID)") == c.must("FETCH 3 (BODY.PEEK[1] UID)"))
        self.unavailable(c, 'APPEND INBOX CATENATE (URL "/INBOX/;UID=3")')
        self.bucket.mode = "ok"
        self.assertTrue(self.bodies("waiter", "INBOX") == MAIL)

    def test_a_fetch_does_not_wait_again_for_each_message(self):
        self.bucket.mode = "down"
        c = self.wire_imap("cold", "INBOX")
        self.unavailable(c, "FETCH 2 BODY.PEEK[]")  # from now on the node tries twice for each read
        self.downloads.clear()
        self.bucket.delay_s = 0.6
        self.addCleanup(setattr, self.bucket, "delay_s", 0)
        self.assertEqual(numbers(self.unavailable(c, "FETCH 1:* BODY.PEEK[]")), LOCAL)
        self.assertLess(len(self.downloads), len(ARCHIVED))

    def test_in_an_outage_notify_tells_of_a_message_without_its_content(self):
        self.bucket.mode = "down"
        c = self.wire_imap("cold", "Trash")
        c.must("NOTIFY SET (SELECTED (MessageNew (BODY.PEEK[]) MessageExpunge))")
        self.wire_imap("cold", "INBOX").must("COPY 5:6 Trash")
        told = c.must("NOOP")
        self.assertIn(b"* 2 EXISTS", told)
        self.assertEqual(numbers(told), [2])

    def test_a_dele_behind_a_failed_retr_deletes_nothing(self):
        self.bucket.mode = "down"
        p = self.wire_pop3("cold")
        commands = ["TOP 2 30", "DELE 2", "TOP 3 99999999", "DELE 3", "RETR 3", "RETR 4", "DELE 4", "RETR 5", "DELE 5"]
        p.send("\r\n".join([*commands, "QUIT\r\n"]))
        for command in commands:
            self.assertRegex(p.line(), rb"^-ERR \[SYS/TEMP\]", command)
        self.assertEqual(p.line(), b"+OK bye")
        self.assertEqual(len(self.uids(self.imap("cold", "INBOX"))), len(MAIL))

    def test_a_script_needs_the_bucket_only_for_the_body_and_does_nothing_without_it(self):
        self.bucket.mode = "down"
        c = self.wire_imap("scripter", "INBOX")
        c.must(filter_command('if header :contains "subject" "letter" { addflag "header"; fileinto :copy "Trash"; }'))
        self.assertEqual((len(self.found(c, "KEYWORD header")), self.downloads), (len(MAIL), []))
        script = 'if not body :raw :contains "no such words" { addflag "body"; }'
        self.server.ctl("sieve", "put", self.address("scripter"), "--name", "event", "--no-wait", stdin=REQUIRE + script)
        c.must('SETMETADATA Junk (/shared/imapsieve/script "event")')
        c.must("COPY 1:* Junk")
        self.assertEqual(self.found(self.wire_imap("scripter", "Junk"), "KEYWORD body"), LOCAL)
        self.unavailable(c, filter_command(script))
        self.assertEqual(self.found(c, "KEYWORD body"), LOCAL)
        self.unavailable(c, filter_command('fileinto "Drafts"; addheader "X-New" "1"; fileinto "Sent";'))
        self.assertEqual(self.found(c, "DELETED"), LOCAL)
        self.bucket.mode = "ok"
        self.assertEqual(len(self.bodies("scripter", "Drafts")), len(LOCAL))
        c.must(filter_command(script))
        self.assertEqual(len(self.found(c, "KEYWORD body")), len(MAIL))

    def test_mbsync_has_all_mail_once_after_an_outage(self):
        def sync():
            return mbsync.sync(f"{self.server.folder}/device", self.server.ports["imap"], self.address("syncer"), self.password("syncer"))
        self.bucket.mode = "down"
        self.assertRaisesRegex(AssertionError, "mbsync: 1", sync)
        self.bucket.mode = "ok"
        self.assertRaisesRegex(AssertionError, "(?s)mbsync: 0.*lost track", sync)  # its warning after any interrupted run
        got = [re.sub(rb"X-TUID: .*\n", b"", octets).replace(b"\n", b"\r\n") for octets in sync()]
        self.assertTrue(sorted(got) == sorted(MAIL))


class Outages(Archived):
    """These wait for time limits."""
    users = ("pop3", "imap", "greedy", "modest", "mover")
    split = True  # a frontend that stops lets its commands end first, and a storage node does not

    def before_archiving(self):
        c = self.wire_imap("greedy", "INBOX")
        c.append("INBOX", letter(7, 20 << 20), archive_rig.OLD + " ")

    def fetchmail(self, protocol, to):
        rc = pathlib.Path(self.server.folder, "fetchmailrc")
        rc.touch(0o600)
        rc.write_text(f'poll 127.0.0.1 service {self.server.ports[protocol]} protocol {protocol} auth password timeout 10 user "{self.address(protocol)}" '
                      f'password "{self.password(protocol)}" sslproto "" nokeep no rewrite smtphost 127.0.0.1/{self.server.ports["lmtp"]} lmtp smtpname {to}\n')
        return subprocess.run(["fetchmail", "-f", rc, "--nodetach", "--nosyslog", "--nobounce", "--pidfile", f"{rc}.pid"], capture_output=True, timeout=120,
                              env=dict(os.environ, HOME=self.server.folder, FETCHMAILHOME=self.server.folder), check=False)

    def test_fetchmail_has_all_mail_once_after_an_outage(self):
        for protocol in "pop3", "imap":
            with self.subTest(protocol):
                to = self.new_user(f"from-{protocol}")
                self.bucket.mode = "down"
                during = self.fetchmail(protocol, to)
                self.assertIn(len(self.bodies(to, "INBOX")), (1, 2), during)
                self.bucket.mode = "ok"
                after = self.fetchmail(protocol, to)
                got, sent = (sorted(octets.partition(b"\r\n\r\n")[2] for octets in mail) for mail in (self.bodies(to, "INBOX"), MAIL))
                self.assertTrue(got == sent, ([len(body) for body in got], during, after))
                self.assertEqual(self.bodies(protocol, "INBOX"), [])

    def test_a_move_to_another_account_fails_as_a_whole(self):
        team = self.share("modest", "mover")
        self.bucket.mode = "down"
        c = self.wire_imap("mover", "INBOX")
        self.unavailable(c, f"MOVE 1:* {team}")
        self.assertEqual(self.bodies("modest", "Team"), [])
        self.bucket.mode = "ok"
        c.must(f"MOVE 1:* {team}")
        self.assertTrue(self.bodies("modest", "Team") == MAIL)

    def test_stalled_downloads_hold_up_neither_another_account_nor_a_stop(self):
        packs = archive_rig.packs(self.bucket)
        largest, stalled, released = max(packs, key=lambda key: len(packs[key])), [], threading.Event()
        self.addCleanup(released.set)
        self.bucket.before = lambda _, key: key == largest and (stalled.append(time.monotonic()), released.wait(WAIT_S))
        clients = [self.wire_imap("greedy", "INBOX") for _ in range(18)]  # more than the node has threads for
        for i, c in enumerate(clients):
            c.send(f"x FETCH 7 BODY.PEEK[2]<{i * 1_500_000}.100>\r\n")
        eventually(lambda: len(stalled) >= 4, "the downloads")
        self.assertTrue(self.bodies("modest", "INBOX") == MAIL)
        self.assertLessEqual(len([began for began in stalled if began < stalled[0] + 5]), 4)
        timing.assert_below(stalled[3] - stalled[0], 5, "the start of four downloads")
        began = time.monotonic()
        self.assertEqual(self.server.processes[0].terminate(), 0)
        took = time.monotonic() - began
        self.server.kill9()
        self.server.restart()
        timing.assert_below(took, 8, "the stop")  # a stalled request ends by itself after 10 s


if __name__ == "__main__":
    sys.exit(case.main())
