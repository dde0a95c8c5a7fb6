#!/usr/bin/env python3
"""Mail is compressed on every way in, and no client can tell: the same mails are stored below the level of compression and
at it, and read in every way."""
# Covers: proto/pack/**

import base64
import os
import random
import re
import shutil
import subprocess

import bodystructure
import case
import mail
import pillarbox
from polling import eventually
from queue_case import QueueCase
from wire import Closed
from remote import Rule
from reports import outcomes, wait_inbox

PLAIN = {"cluster.level_max": "5"}
FRAME = 65536
CHUNK = 130432  # of a staged body
EDGES = (FRAME, CHUNK, 2 * FRAME, CHUNK + FRAME, 2 * CHUNK)
# What a record answers, and what needs the octets as well.
ITEMS = ("(RFC822.SIZE ENVELOPE BODY BODYSTRUCTURE BODY.PEEK[HEADER.FIELDS (From To Subject References)] "
         "BODY.PEEK[HEADER.FIELDS (Received X-Junk)] BODY.PEEK[HEADER.FIELDS.NOT (To)] BODY.PEEK[TEXT]<9.70000> BODY.PEEK[1.MIME])")


def text(size, name="text"):
    """Exactly so many octets that compress well, and no two lines alike."""
    head = f"From: sender@example.test\r\nSubject: {name} {size}\r\nMessage-ID: <{name}.{size}@example.test>\r\n\r\n"
    lines = "".join(f".line {i} of a mail that says much the same in each of its lines\r\n" for i in range(size // 60 + 1))
    return (head + lines).encode()[:size - 3].rstrip(b"\r").ljust(size - 2, b"x") + b"\r\n"


def noise(size):
    """Octets that do not compress. The last line has no end."""
    octets = random.Random(size).randbytes(size).translate(bytes.maketrans(b"\0\r\n", b"abc"))
    return (b"Subject: noise\r\n\r\n" + octets)[:size]


def multipart(parts, fields=b""):
    return (b"From: a@b.example\r\n" + fields + b"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n" +
            b"\r\n--b\r\n".join(parts) + b"\r\n--b--\r\n")


def circular(readers):
    """Nearly all of it is header, and so stands in its record too."""
    return b"To: " + b",\r\n ".join(b"r%d@b.example" % i for i in range(readers)) + b"\r\nSubject: to all\r\n\r\nHello.\r\n"


def made_mails():
    picture = b"Content-Type: image/png\r\nContent-Transfer-Encoding: base64\r\n\r\n" + mail.crlf(base64.encodebytes(noise(200000)))
    people = b"To: " + b",\r\n ".join(b'"Person %d" <person%d@long-domain.example>' % (i, i) for i in range(10000))
    photos = [b"Content-Type: image/png; name=%d.png\r\n\r\nphoto %d" % (i, i) for i in range(400)]
    # A word that lies across the end of a frame, and one across the end of a chunk.
    across = [text(300000, f"across{edge}") for edge in (FRAME, CHUNK)]
    across = [m[:edge - 4] + b" zebrafish " + m[edge + 7:] for m, edge in zip(across, (FRAME, CHUNK))]
    return ([b"x"] + [text(edge + d) for edge in EDGES for d in (-1, 0, 1)] + [noise(n) for n in (100, FRAME, 2 * FRAME, 400001)] +
            [re.sub(rb"\r(?!\n)|(?<!\r)\n", b"x", m) for m in across] +
            [circular(400),  # its record has the header and lacks the ENVELOPE
             b"Date: Mon, 31 Dec 2007 23:30:00 -0500\r\n\r\nIn UTC it is the next year.\r\n",
             multipart([text(70000), picture, text(FRAME)]),
             multipart(photos, people + b"\r\nX-Junk: " + b"j" * 300000 + b"\r\nSubject: more than a record holds\r\n")])


def thread(number):
    references = f"References: <thread.{number - 1}@example.test>\r\n" if number > 0 else ""
    return f"Subject: Re: plans\r\nMessage-ID: <thread.{number}@example.test>\r\n{references}\r\nPart {number}.\r\n".encode()


def metric(server, name):
    return int(re.search(rf"(?m)^pillarbox_{name} (\d+)$", server.get("/metrics")[1])[1])


class Case(QueueCase):
    def sent_share(self, work):
        """Bytes that went to storage for each octet of mail."""
        def counts():
            return [metric(self.server, f"upload_{name}_total") for name in ("octets", "sent_bytes")]
        before = counts()
        work()
        octets, sent = (b - a for a, b in zip(before, counts()))
        return sent / octets

    def fetch(self, user, items, mailbox="INBOX"):
        return [bodystructure.parse(row) for row in self.wire_imap(user, mailbox).must(f"FETCH 1:* {items}")]

    def octets(self, user, mailbox="INBOX"):
        return [row[b"BODY[]"] for row in self.fetch(user, "BODY.PEEK[]", mailbox)]

    def same(self, got, wanted):
        """Names the first difference only: the values are long."""
        self.assertEqual(len(got), len(wanted))
        for number, (a, b) in enumerate(zip(got, wanted), 1):
            if a != b:
                self.fail(f"number {number} differs: {str(a)[:200]}")


class WaysIn(Case):
    settings = {"limits.user_failed_percent": "0"}

    def test_append(self):
        c = self.wire_imap(self.new_user("append"))
        mails = [text(size) for size in (20000, 300000)]
        for octets in mails:
            self.assertLess(self.sent_share(lambda: c.append("INBOX", octets)), 0.2)
        self.assertLess(self.sent_share(lambda: c.append("INBOX", circular(100))), 1, "its record is compressed too")
        self.same(self.octets("append"), mails + [circular(100)])

    def test_smtp_and_lmtp_to_several_shards(self):
        users = [self.new_user(f"reader{i}") for i in range(5)]
        mails = [text(size) for size in (20000, 300000)]
        for client in self.smtp(), self.lmtp():
            for octets in mails:
                self.assertLess(self.sent_share(lambda: client.sendmail("sender@example.test", users, octets)), 0.2)
                for _ in users[1:] if client.ehlo_msg == "lhlo" else ():  # smtplib reads one of LMTP's replies only
                    self.assertEqual(client.getreply()[0], 250)
        for user in users:
            c = self.imap(user, "INBOX")
            eventually(lambda: c.noop() and len(self.uids(c)) == 4, "the copies of other shards")
            self.same(sorted(mail.without_trace(m) for m in self.octets(user)), sorted(mails * 2))

    def test_submission_by_data_and_bdat_leaves_signed_and_unchanged(self):
        client = self.sender("sender")

        def bdat(to, octets):
            client.mail(client.user)
            client.rcpt(to)
            for at in range(0, len(octets), 50000):
                client.send(b"BDAT %d\r\n%b" % (len(octets[at:at + 50000]), octets[at:at + 50000]))
                self.assertEqual(client.getreply()[0], 250)
            self.assertEqual(client.docmd("BDAT 0 LAST")[0], 250)

        def data(to, octets):
            client.sendmail(client.user, [to], octets)

        for how in data, bdat:
            for size in 20000, 2 * FRAME - 1000, 700000:
                to, octets = f"{how.__name__}{size}@far.test", text(size)
                self.assertLess(self.sent_share(lambda: how(to, octets)), 0.2)
                head, _, body = self.remote.wait_messages(1, to=to)[0].data.partition(b"\r\n\r\n")
                self.assertIn(b"DKIM-Signature:", head)
                sent_head, _, sent_body = octets.partition(b"\r\n\r\n")
                self.assertIn(sent_head, head)
                self.same([body], [sent_body])

    def test_the_report_of_a_failure(self):
        self.remote.rules = [Rule("RCPT", "550 5.1.1 no such user", match="<gone")]
        client = self.sender("bounced")
        octets = text(40000).replace(b"sender@", b"bounced@")
        inbox = self.imap("bounced", "INBOX")

        def bounce():
            counted = metric(self.server, "upload_octets_total")
            client.sendmail(client.user, ["gone@far.test"], octets, ["RET=FULL"])
            eventually(lambda: metric(self.server, "upload_octets_total") > counted + 2 * len(octets), "the report")

        self.assertLess(self.sent_share(bounce), 0.2)
        eventually(lambda: inbox.noop() and self.uids(inbox), "the report")
        self.assertIn(octets.partition(b"\r\n\r\n")[2], self.octets("bounced")[0])


class Trouble(Case):
    settings = {"limits.user_failed_percent": "0"}

    def test_the_log_names_the_message_of_a_copy_that_waited(self):
        full = self.new_user("full")
        self.server.ctl("alias", "add", "--forward", full, full, "full@far.test")  # so the mail is taken
        self.fill(full)
        self.smtp().sendmail("sender@outside.test", [full], text(2000, "waiting"))
        self.server.ctl("user", "quota", full, "0")
        line = eventually(lambda: re.search(r'.*"handoff.delivered".*', self.server.logs()), "the copy")[0]
        self.assertIn('"message_id":"<waiting.2000@example.test>"', line)

    def test_the_failure_of_a_damaged_mail_is_reported_without_it(self):
        self.remote.rules = [Rule("RCPT", "452 4.2.2 mailbox full")]
        client = self.sender("damaged")
        lines = [noise(900 + i)[-900:].replace(b".", b"x") + b"\r\n" for i in range(40)]  # stored as they are
        for n in 12, 40:  # a small body comes with its notice, and a large one is asked for
            client.sendmail(client.user, ["later@far.test"], f"From: {client.user}\r\n\r\n".encode() + b"".join(lines[:n]))
        client.quit()  # the server would wait for it
        self.assertEqual(self.server.processes[0].terminate(), 0)
        with open(os.path.join(self.server.data, "volume.mdb"), "r+b") as f:
            stored = f.read()
            for line in lines:
                stored = stored.replace(line[:16], bytes(16))
            f.seek(0)
            f.write(stored)
        self.server.restart()
        self.server.ctl("queue", "bounce", "--all")
        for dsn in wait_inbox(self.imap("damaged"), 2):
            self.assertEqual(outcomes([dsn])[0][:2], ("later@far.test", "failed"))
            self.assertEqual([part.get_content_type() for part in dsn.get_payload()], ["text/plain", "message/delivery-status"])
        self.wait_queued([])


class BothForms(Case):
    """The users `old` and `new` have the same mails. `mixed` has a thread that began in the old form."""
    users = ("old", "new", "mixed")
    settings = PLAIN

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        corpus = [re.sub(rb"(?<!\r)\n", b"\r\n", octets) for _, octets in mail.corpus() if octets and b"\0" not in octets]
        cls.mails = made_mails() + corpus
        try:
            cls.sent_old = cls.fill("old", [thread(0), text(300000)])
            cls.server.kill9()
            cls.server.settings["cluster.level_max"] = "6"
            cls.server.restart()
            eventually(lambda: '"cluster_level":6' in cls.server.logs(), "the level")
            cls.server.kill9()  # now its first answer has the level
            cls.server.restart()
            cls.sent_new = cls.fill("new", [thread(1), text(300001), thread(2)])
            cls.server.kill9()
            cls.server.restart()
        except BaseException:
            cls.server.abandon()
            raise

    @classmethod
    def fill(cls, user, mixed):
        """Returns how many bytes were sent to storage."""
        for name, mails in (user, cls.mails), ("mixed", mixed):
            with case.Imap(cls.server.ports["imap"]) as c:
                c.login(cls.address(name), cls.password(name))
                for octets in mails:
                    c.append("INBOX", octets)
        return metric(cls.server, "upload_sent_bytes_total")

    def threads(self, user, mailbox="INBOX"):
        """For each message the number of the first of its thread."""
        ids = [row[b"THREADID"] for row in self.fetch(user, "THREADID", mailbox)]
        return [ids.index(i) for i in ids]

    def test_the_forms_differ(self):
        self.assertGreater(self.sent_old, sum(map(len, self.mails)))
        self.assertLess(self.sent_new, self.sent_old / 2)

    def test_imap_gives_the_octets_and_counts_them(self):
        for user in "old", "new":
            self.same(self.octets(user), self.mails)
            self.assertEqual([int(row[b"RFC822.SIZE"]) for row in self.fetch(user, "RFC822.SIZE")], [len(m) for m in self.mails])
            status, = self.wire_imap(user).must("STATUS INBOX (SIZE)")
            self.assertIn(b"SIZE %d)" % sum(map(len, self.mails)), status)

    def test_ranges_across_frames_and_chunks(self):
        for start, length in [(edge - 3, 7) for edge in EDGES] + [(FRAME, 1), (1, 2 * FRAME), (FRAME - 1, 3 * FRAME)]:
            rows = self.fetch("new", f"BODY.PEEK[]<{start}.{length}>")
            self.same([row[b"BODY[]<%d>" % start] for row in rows], [m[start:start + length] for m in self.mails])

    def test_records_tell_the_same(self):
        self.same(self.fetch("new", ITEMS), self.fetch("old", ITEMS))
        for item in "ENVELOPE", "BODYSTRUCTURE", "BODY.PEEK[HEADER.FIELDS (Subject)]":  # alone, each unpacks less
            self.same(self.fetch("new", item), self.fetch("old", item))

    def test_parts_are_the_same(self):
        old, new = self.wire_imap("old", "INBOX"), self.wire_imap("new", "INBOX")
        for number, row in enumerate(self.fetch("new", "BODYSTRUCTURE"), 1):
            leaves = list(bodystructure.leaves(row[b"BODYSTRUCTURE"]))
            command = f"FETCH {number} (" + " ".join(f"BODY.PEEK[{section}]" for section, _ in leaves[:5] + leaves[5:][-2:]) + ")"
            self.same(new.must(command), old.must(command))

    def test_threads_are_the_same_and_go_on_across_the_forms(self):
        self.assertEqual(self.threads("new"), self.threads("old"))
        self.assertEqual(self.threads("mixed"), [0, 1, 0, 3, 0])

    def test_search_finds_the_same(self):
        old, new = self.wire_imap("old", "INBOX"), self.wire_imap("new", "INBOX")
        for keys in ("BODY zebrafish", "TEXT \"line 4000 of\"", "SUBJECT test", "TO person9999@", "HEADER X-Junk jjj",
                     f"LARGER {FRAME}", "SENTBEFORE 1-Jan-2008"):
            found = new.must(f"SEARCH {keys}")
            self.assertEqual(found, old.must(f"SEARCH {keys}"), keys)
            self.assertNotEqual(found, [b"* SEARCH"], keys)
        self.assertEqual(len(new.must("SEARCH BODY zebrafish")[0].split()[2:]), 2)

    def test_pop3_gives_the_octets(self):
        old, new = self.wire_pop3("old"), self.wire_pop3("new")
        for number, octets in enumerate(self.mails, 1):
            size = int(new.ask(f"RETR {number}").split()[1])
            got = b"".join(line + b"\r\n" for line in new.lines())
            self.same([got, size], [octets if octets.endswith(b"\n") else octets.removesuffix(b"\r") + b"\r\n", len(got)])
            self.assertEqual(new.ask(f"TOP {number} 1100"), old.ask(f"TOP {number} 1100"))
            self.same(new.lines(), old.lines())

    def test_a_quota_counts_octets(self):
        for size in 30000, 300000:  # attached, and staged
            c = self.wire_imap(self.server.add_user(f"quota{size}", "--quota", str(2 * size - 1)))
            c.append("INBOX", text(size))
            self.assertIn("OVERQUOTA", c.ask(b"APPEND INBOX {%d+}\r\n" % size + text(size))[1])

    def test_a_backup_gives_both_forms_back_to_an_account_and_to_a_cluster(self):
        backup = os.path.join(self.server.folder, "backup")
        self.server.ctl("backup", backup)
        for user in "new", "mixed":
            copy = self.new_user(f"{user}-copy")
            self.server.ctl("restore", "--from", backup, "--account", self.address(user), "--to", copy, "--prefix", "")
            self.same(self.octets(copy), self.octets(user))
            self.assertEqual(self.threads(copy), self.threads(user))
            self.assertEqual(self.wire_pop3(copy).ask("STAT"), self.wire_pop3(user).ask("STAT"))
        self.server.ctl("backup", backup, "--incremental")  # it has the copies as log entries
        self.server.kill9()
        self.assertEqual(self.server.check()[0], 0)
        shutil.rmtree(self.server.data)
        os.mkdir(self.server.data, 0o700)
        self.server.ctl("restore", "--from", backup)
        self.assertEqual(self.server.check()[0], 0)
        self.server.restart()
        for user in "old", "new", "new-copy":
            self.same(self.octets(user), self.mails)


class TwoProcesses(Case):
    """The frontend goes on while its storage node changes."""
    users = ("alice",)

    @classmethod
    def setUpClass(cls):
        cls.server = pillarbox.Server(PLAIN, split=True).start()
        cls.server.add_domain()
        cls.server.add_user("alice")

    def storage_again(self, settings, meanwhile=lambda: None):
        s = self.server
        self.assertEqual(s.processes[0].terminate(), 0)
        meanwhile()
        del s.settings["cluster.level_max"]
        s.settings.update({"cluster.level_max": "6", **settings})
        s.processes[0] = pillarbox.Process("storage", [s.program, "storage"] + s.options(), s.folder)

    def test_the_level_rises_and_falls_under_a_frontend(self):
        s, octets = self.server, text(600000)
        c = self.wire_imap("alice")
        self.assertGreater(self.sent_share(lambda: c.append("INBOX", octets)), 1)
        backup = os.path.join(s.folder, "backup")
        s.ctl("backup", backup)

        tag, counted = c.tag(), metric(s, "upload_octets_total")
        c.send(tag + b" APPEND INBOX {%d+}\r\n" % len(octets) + octets[:300000])
        eventually(lambda: metric(s, "upload_octets_total") == counted + 2 * CHUNK, "two chunks in storage")
        self.storage_again({})
        other = self.wire_imap("alice")
        other.must("CREATE Probes")
        eventually(lambda: self.sent_share(lambda: other.append("Probes", text(20000))) < 0.2, "compressed mail")
        c.send(octets[300000:] + b"\r\n")
        self.assertEqual(c.finish(tag)[0], "OK")
        self.same(self.octets("alice"), [octets] * 2)

        def restore():
            shutil.rmtree(s.data)
            os.mkdir(s.data, 0o700)
            subprocess.run([s.program, "ctl", "--data", s.data, "restore", "--from", backup], check=True, stdout=subprocess.DEVNULL)

        def new_session():
            try:
                return self.wire_imap("alice")
            except (OSError, Closed, AssertionError):  # the frontend is starting again
                return None

        self.storage_again(PLAIN, restore)
        with self.assertRaises((Closed, ConnectionError)):  # a restored cluster is another one
            while c.line():
                pass
        c = eventually(new_session, "a session with the restored cluster")
        for size in 20000, 600000:
            self.assertGreater(self.sent_share(lambda: c.append("INBOX", text(size))), 1)
        self.same(self.octets("alice"), [octets, text(20000), octets])


class Disk(case.ServerCase):
    users = ("alice",)

    def test_the_store_holds_much_less_than_the_octets_also_after_a_restore(self):
        c = self.wire_imap("alice")
        mails = [text(size + i) for size in (30000, 1000000) for i in range(10)]
        for octets in mails:
            c.append("INBOX", octets)
        backup = os.path.join(self.server.folder, "backup")
        self.server.ctl("backup", backup)
        self.server.ctl("restore", "--from", backup, "--account", self.address("alice"), "--to", self.new_user("copy"))
        self.assertEqual(self.server.processes[0].terminate(), 0)
        self.server.restart()
        self.assertLess(eventually(lambda: metric(self.server, "store_used_bytes"), "the size"), sum(map(len, mails)) / 5)


if __name__ == "__main__":
    case.main()
