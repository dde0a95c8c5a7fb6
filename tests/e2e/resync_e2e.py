"""QRESYNC (RFC 7162) and NOTIFY (RFC 5465) on the wire: in one process, in shares, and when hints are lost."""
# Covers: frontend/imap/notify frontend/imap/selected

import os
import random
import re
import subprocess

import case
import changes_e2e
import mirror
import pillarbox
from mirror import MAIL
from polling import eventually
from wire import Imap

COUNTS = "MessageNew MessageExpunge"
ALL = f"({COUNTS} FlagChange MailboxName SubscriptionChange MailboxMetadataChange ServerMetadataChange)"


def texts(responses):
    """Without the numbers that no test can know, and without \\Recent, which goes to the faster session."""
    lines = [re.sub(r" ?\\Recent", "", r.decode()) for r in responses if b" RECENT" not in r]
    return [re.sub(r"(MODSEQ|UIDVALIDITY) (\(\d+\)|\d+)", r"\1 n", line) for line in lines]


class Case(case.ServerCase):
    users = ()

    def setUp(self):
        self.user = self.new_user(self.id().split(".")[-1][5:45])
        self.other = self.wire_imap(self.user)

    def fill(self, n, mailbox="INBOX"):
        for _ in range(n):
            self.other.append(mailbox, MAIL)
        self.other.must(f"SELECT {mailbox}")

    def expunge(self, uids):
        self.other.must(f"UID STORE {uids} +FLAGS.SILENT (\\Deleted)")
        self.other.must(f"UID EXPUNGE {uids}")

    def client(self, *commands, user=None):
        c = self.wire_imap(user or self.user)
        c.sock.settimeout(60)
        for command in commands:
            c.must(command)
        return c

    def hears(self, c, *wanted):
        """Without a command, and nothing else before them."""
        got = []
        while len(got) < len(wanted):
            got += texts([c.response()])
        self.assertEqual(list(wanted), got)

    def quiet(self, c):
        self.assertEqual([], texts(c.must("NOOP")))

    def known(self):
        status = self.wire_imap(self.user).must("STATUS INBOX (UIDVALIDITY HIGHESTMODSEQ)")[0]
        return tuple(map(int, re.findall(rb"\d+", status)))


class Qresync(Case):
    def resync(self, known, rest=""):
        lines = texts(self.client("ENABLE QRESYNC").must(f"EXAMINE INBOX (QRESYNC ({known[0]} {known[1]}{rest}))"))
        return [line for line in lines if re.match(r"\* (VANISHED|\d+ FETCH)", line)]

    def test_select_tells_what_vanished_and_then_what_changed(self):
        self.fill(8)
        self.expunge("1")
        known = self.known()
        self.assertEqual([], self.resync(known))
        self.expunge("3:4,8")
        self.other.must("UID STORE 6 +FLAGS (\\Seen)")
        self.fill(1)
        changed = ["* 3 FETCH (UID 6 FLAGS (\\Seen) MODSEQ n)", "* 5 FETCH (UID 9 FLAGS () MODSEQ n)"]
        self.assertEqual(["* VANISHED (EARLIER) 3:4,8"] + changed, self.resync(known))
        self.assertEqual(["* VANISHED (EARLIER) 4", changed[0]], self.resync(known, " 7,4:6 (1 2)"))
        self.assertEqual([], self.resync((known[0] + 1, known[1])))
        self.assertEqual("* VANISHED (EARLIER) 1,3:4,8", self.resync((known[0], 1))[0])

    def test_the_star_of_vanished_reaches_the_last_uid_that_was_given(self):
        self.fill(3)
        modseq = self.known()[1]
        self.expunge("3")
        c = self.client("ENABLE QRESYNC", "SELECT INBOX")
        self.assertEqual([b"* VANISHED (EARLIER) 3"], c.must(f"UID FETCH 1:* FLAGS (CHANGEDSINCE {modseq} VANISHED)"))
        self.expunge("1")  # the client still counts this one
        self.assertEqual([b"* VANISHED (EARLIER) 3", b"* VANISHED 1"], c.must(f"UID FETCH 1:3 FLAGS (CHANGEDSINCE {modseq} VANISHED)"))

    def test_expunge_and_move_say_vanished_and_the_new_modseq(self):
        self.fill(4)
        c = self.client("SELECT INBOX", "ENABLE QRESYNC", "STORE 1,2 +FLAGS (\\Deleted)")
        for command, vanished in (("EXPUNGE", b"* VANISHED 1:2"), ("UID MOVE 4 Trash", b"* VANISHED 4")):
            self.other.append("Drafts", MAIL)
            _, text, untagged = c.ask(command)
            self.assertEqual(vanished, untagged[-1])
            self.assertIn(f"[HIGHESTMODSEQ {self.known()[1]}]", text)
        self.assertNotIn("HIGHESTMODSEQ", c.ask("CLOSE")[1])

    def test_a_fetch_that_holds_an_expunge_back_ends_with_a_modseq_below_it(self):
        self.fill(3)
        c = self.client("ENABLE QRESYNC", "SELECT INBOX")
        before = self.known()[1]
        self.expunge("1")
        self.other.must("UID STORE 3 +FLAGS (\\Seen)")
        _, text, untagged = c.ask("FETCH 3 (FLAGS MODSEQ)")
        self.assertIn(int(re.search(r"HIGHESTMODSEQ (\d+)", text)[1]), (before, before + 1))
        self.assertNotIn(b"VANISHED", b"".join(untagged))
        _, text, untagged = c.ask("NOOP")
        self.assertEqual([b"* VANISHED 1"], untagged)
        self.assertIn(f"[HIGHESTMODSEQ {self.known()[1]}]", text)

    def test_a_uid_search_with_message_numbers_says_no_vanished(self):
        self.fill(2)
        c = self.client("ENABLE QRESYNC", "SELECT INBOX")
        self.expunge("1")
        self.assertEqual(["* SEARCH 2"], [line for line in texts(c.must("UID SEARCH 2")) if not line.startswith("* OK")])
        self.assertEqual(["* VANISHED 1", "* SEARCH 2"], texts(c.must("UID SEARCH UID 2")))

    def test_select_with_condstore_tells_only_the_new_mailboxs_modseq(self):
        c = self.client("SELECT Drafts")
        self.fill(1)
        self.assertEqual([b"%d" % self.known()[1]], re.findall(rb"HIGHESTMODSEQ (\d+)", b"".join(c.must("SELECT INBOX (CONDSTORE)"))))
        self.assertIn(b"MODSEQ", c.must("STORE 1 +FLAGS.SILENT (\\Seen)")[0])

    def test_an_annotation_raises_its_mailboxs_modseq(self):
        before = self.known()
        self.other.must('SETMETADATA Drafts (/shared/a "1")')
        self.assertEqual(before, self.known())
        self.other.must('SETMETADATA INBOX (/shared/a "1")')
        self.assertGreater(self.known(), before)
        self.assertEqual([], self.resync(before))

    def test_a_client_takes_back_what_a_restore_has_lost(self):
        backup, data = (os.path.join(self.server.folder, name) for name in ("backup", "restored"))
        self.fill(3)
        self.server.ctl("backup", backup)
        self.other.must("STORE 1 +FLAGS (\\Seen)")
        self.expunge("2")
        self.fill(1)
        resynced = mirror.Resynced()
        resynced.connect(self.client())
        self.assertEqual({1: {"\\Seen"}, 3: set(), 4: set()}, resynced.flags)
        subprocess.run([self.server.program, "ctl", "--data", data, "restore", "--from", backup], check=True, capture_output=True, timeout=pillarbox.CTL_S)
        restored = pillarbox.Server({"data_dir": data}, split=False).start()
        self.addCleanup(restored.stop)
        with Imap(restored.ports["imap"]) as c:
            c.login(self.address(self.user), self.password(self.user))
            resynced.connect(c)
            self.assertEqual({1: set(), 2: set(), 3: set()}, resynced.flags)
            self.assertEqual([], c.must(f"UID FETCH 1:* FLAGS (CHANGEDSINCE {resynced.modseq} VANISHED)"))

    def test_a_fetch_that_sets_seen_names_the_uid(self):
        self.fill(1)
        self.assertRegex(self.client("ENABLE QRESYNC", "SELECT INBOX").must("FETCH 1 BODY[TEXT]")[0], rb"UID 1 MODSEQ \(\d+\) BODY")


class Notify(Case):
    def test_the_selected_mailbox_without_a_command_and_in_idle(self):
        self.fill(1)
        c = self.client(f"NOTIFY SET (selected (MessageNew (BODY[TEXT] FLAGS) MessageExpunge FlagChange)) (personal {ALL})", "SELECT INBOX")
        for uid in (2, 3):
            self.other.append("INBOX", MAIL, "(\\Draft) ")
            self.hears(c, "* 2 EXISTS", f"* 2 FETCH (UID {uid} FLAGS (\\Draft) BODY[TEXT] {{3}}\r\nb\r\n)")
            self.other.must(f"UID STORE {uid - 1} FLAGS (\\Deleted)")
            self.hears(c, f"* 1 FETCH (UID {uid - 1} FLAGS (\\Deleted))")
            self.other.must("EXPUNGE")
            self.hears(c, "* 1 EXPUNGE")
            c.send(b"i IDLE\r\n" if uid == 2 else b"DONE\r\n")
            self.hears(c, "+ idling" if uid == 2 else "i OK IDLE completed")

    def test_a_new_message_is_recent_in_the_session_that_was_notified(self):
        c = self.client("SELECT INBOX", "NOTIFY SET (selected (MessageNew (FLAGS) MessageExpunge))")
        self.other.append("INBOX", MAIL)
        self.assertEqual([b"* 1 EXISTS", b"* 1 RECENT", b"* 1 FETCH (UID 1 FLAGS (\\Recent))"], [c.response() for _ in range(3)])
        self.assertIn(b"* 0 RECENT", self.other.must("SELECT INBOX"))

    def test_selected_delayed_holds_expunges_until_a_command_allows_them(self):
        self.fill(2)
        c = self.client("SELECT INBOX", f"NOTIFY SET (selected-delayed ({COUNTS}))")
        self.expunge("1")
        self.fill(1)
        self.hears(c, "* 3 EXISTS")
        self.assertEqual(["* 1 FETCH (UID 1)"], texts(c.must("FETCH 1 UID")))
        self.assertEqual(["* 1 EXPUNGE"], texts(c.must("NOOP")))

    def test_what_was_muted_comes_with_the_next_notify_or_as_status(self):
        self.fill(2)
        c = self.client("SELECT INBOX", f"NOTIFY SET (selected ({COUNTS}))")
        self.other.must("STORE 2 +FLAGS (\\Seen)")
        self.quiet(c)
        c.must("NOTIFY NONE")
        self.expunge("1")
        self.quiet(c)
        self.assertEqual(["* 1 EXPUNGE", "* 1 FETCH (UID 2 FLAGS (\\Seen))"], texts(c.must(f"NOTIFY SET (selected ({COUNTS} FlagChange))")))
        c.must(f"NOTIFY SET (personal ({COUNTS}))")
        self.fill(1)
        self.quiet(c)
        c.must("UNSELECT")
        self.hears(c, '* STATUS "INBOX" (MESSAGES 2 UIDNEXT 4 UIDVALIDITY n UNSEEN 1)')

    def test_other_mailboxes_get_the_status_that_their_groups_ask_for(self):
        for name in ("a/b", "ab", "s"):
            self.other.must(f"CREATE {name}")
        self.other.must("SUBSCRIBE s")
        c = self.client("SELECT a")
        self.assertEqual(['* STATUS "a/b" (MESSAGES 0 UIDNEXT 1 UIDVALIDITY n UNSEEN 0 HIGHESTMODSEQ n)'],
                         texts(c.must(f'NOTIFY SET STATUS (subtree a ({COUNTS} FlagChange)) (mailboxes (missing "a*") ({COUNTS}))')))
        self.assertEqual([], c.must(f"NOTIFY SET (subtree a ({COUNTS} FlagChange)) (subscribed ({COUNTS}))"))
        self.fill(1, "ab")
        self.fill(1, "s")
        self.hears(c, '* STATUS "s" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY n UNSEEN 1)')
        self.other.must("STORE 1 +FLAGS (\\Seen)")
        self.quiet(c)
        self.other.must("UNSUBSCRIBE s")
        c.must("ENABLE CONDSTORE")
        self.fill(1, "s")
        self.fill(1, "a/b")
        self.hears(c, '* STATUS "a/b" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY n UNSEEN 1 HIGHESTMODSEQ n)')
        self.other.must("STORE 1 +FLAGS (\\Seen)")
        self.hears(c, '* STATUS "a/b" (UIDVALIDITY n UNSEEN 0 HIGHESTMODSEQ n)')
        self.other.must("CREATE a/c")
        self.hears(c, '* STATUS "a/c" (UIDVALIDITY n UNSEEN 0 HIGHESTMODSEQ n)')
        self.other.must("RENAME INBOX old")
        self.hears(c, '* STATUS "INBOX" (MESSAGES 0 UIDNEXT 1 UIDVALIDITY n UNSEEN 0 HIGHESTMODSEQ n)')

    def test_names_subscriptions_and_annotations(self):
        c = self.client("NOTIFY SET (personal (MailboxName SubscriptionChange MailboxMetadataChange ServerMetadataChange))")
        below = self.client("NOTIFY SET (mailboxes a/b (MailboxName))")
        for command, *heard in (
                ("CREATE a (USE (\\Flagged))", r'* LIST (\HasNoChildren \Flagged) "/" "a"'),
                ("CREATE a/b", r'* LIST (\HasNoChildren) "/" "a/b"', r'* LIST (\HasChildren \Flagged) "/" "a"'),
                ("SUBSCRIBE &AOQ-", r'* LIST (\NonExistent \Subscribed) "/" "&AOQ-"'),
                ("RENAME a &AOQ-", r'* LIST (\HasChildren \Subscribed \Flagged) "/" "&AOQ-" ("OLDNAME" ("a"))'),
                ("DELETE &AOQ-", r'* LIST (\NonExistent \HasChildren \Subscribed) "/" "&AOQ-"'),
                ("UNSUBSCRIBE &AOQ-", r'* LIST (\Noselect \HasChildren) "/" "&AOQ-"'),
                ('SETMETADATA INBOX (/shared/a "1" /private/b NIL)', '* METADATA "INBOX" /shared/a /private/b'),
                ('SETMETADATA "" (/private/c "1")', '* METADATA "" /private/c'),
                ("RENAME INBOX old", r'* LIST (\HasNoChildren) "/" "old" ("OLDNAME" ("INBOX"))')):
            self.other.must(command)
            self.hears(c, *heard)
        self.hears(below, r'* LIST (\HasNoChildren) "/" "a/b"', r'* LIST (\HasChildren \Subscribed \Flagged) "/" "&AOQ-" ("OLDNAME" ("a"))')
        self.quiet(below)

    def test_a_folder_that_a_script_makes_comes_subscribed(self):
        self.server.ctl("sieve", "put", self.user, "--activate", stdin='require ["fileinto", "mailbox"]; fileinto :create "new";')
        names, subscriptions = (self.client(f"NOTIFY SET (subscribed ({event}))") for event in ("MailboxName", "SubscriptionChange"))
        self.deliver(self.user, MAIL)
        for c in (names, subscriptions):
            self.assertEqual([r'* LIST (\HasNoChildren \Subscribed) "/" "new"'], texts(c.must("NOOP")))

    def test_with_compress_rev2_and_qresync(self):
        c = self.client("ENABLE IMAP4rev2 QRESYNC", "SELECT INBOX")
        c.compress()
        c.must(f'NOTIFY SET (selected (MessageNew (PREVIEW BINARY.SIZE[1]) MessageExpunge)) (mailboxes "ä" {ALL})')
        self.other.must("CREATE &AOQ-")
        self.hears(c, '* LIST (\\HasNoChildren) "/" "ä"')
        self.fill(1)
        self.hears(c, "* 1 EXISTS", '* 1 FETCH (UID 1 PREVIEW "b" MODSEQ n BINARY.SIZE[1] 3)')
        self.other.must("MOVE 1 &AOQ-")
        self.hears(c, '* STATUS "ä" (MESSAGES 1 UIDNEXT 2 UIDVALIDITY n UNSEEN 1 HIGHESTMODSEQ n)', "* VANISHED 1", "* OK [HIGHESTMODSEQ n] Highest")

    def test_a_refused_notify_leaves_the_last_one_in_force(self):
        c = self.client("NOTIFY SET (personal (MailboxName))")
        self.assertRegex(" ".join(c.ask("NOTIFY SET (personal (Foo))")[:2]), r"^NO \[BADEVENT \(MessageNew .* ServerMetadataChange\)\]")
        self.assertEqual("BAD", c.ask("NOTIFY SET (personal (FlagChange))")[0])
        many = " (mailboxes (%s) (MailboxName))" % " ".join(f"n{i}" for i in range(1000))
        self.assertRegex(c.ask("NOTIFY SET" + many * 3)[1], r"^\[NOTIFICATIONOVERFLOW\]")
        self.other.must("CREATE a")
        self.hears(c, r'* LIST (\HasNoChildren) "/" "a"')

    def test_a_session_that_falls_behind_the_log_overflows(self):
        c = self.client("NOTIFY SET (personal (MailboxName))")
        c.send(b"a APPEND INBOX {%d}\r\n" % len(MAIL))  # it reports nothing while it waits for the message
        c.response()
        entries = " ".join(f"/shared/{i:0200} NIL" for i in range(250))
        for _ in range(7):
            self.other.must(f"SETMETADATA INBOX ({entries})")
        c.send(MAIL + b"\r\n")
        c.finish(b"a")
        self.hears(c, "* OK [NOTIFICATIONOVERFLOW] Too many changes of folders")
        self.other.must("CREATE a")
        self.quiet(c)


class Shares(Case):
    def setUp(self):
        super().setUp()
        self.guest = self.new_user("g" + self.user)
        self.root = f"Other Users/{self.user}"
        self.other.must("CREATE top/a")

    def test_rights_come_and_go(self):
        c = self.client(f'NOTIFY SET (subtree "Other Users" {ALL})', user=self.guest)
        personal = self.client(f"NOTIFY SET (personal {ALL})", user=self.guest)
        name = f'"{self.root}/top/a"'
        status = f"* STATUS {name} (MESSAGES %d UIDNEXT %d UIDVALIDITY n UNSEEN %d)"
        self.other.must(f"SETACL top/a {self.guest} lr")
        self.hears(c, f'* LIST () "/" {name}')
        self.fill(1, "top")
        self.fill(1, "top/a")
        self.hears(c, status % (1, 2, 1))
        self.other.must(f"SETACL top/a {self.guest} l")
        self.hears(c, f'* LIST (\\NoAccess) "/" {name}')
        self.fill(1, "top/a")
        self.assertEqual([f'* LIST (\\NoAccess) "/" {name}'], texts(c.must(f'NOTIFY SET STATUS (subtree "{self.root}" {ALL})')))
        self.other.must(f"SETACL top/a {self.guest} lr")
        self.hears(c, f'* LIST () "/" {name}', status % (2, 3, 2))
        self.other.must(f"DELETEACL top/a {self.guest}")
        self.hears(c, f'* LIST (\\NonExistent) "/" {name}')
        self.fill(1, "top/a")
        self.other.must("RENAME top/a secret")
        self.quiet(c)
        self.quiet(personal)

    def test_a_subscribed_share_and_its_resync(self):
        self.other.must(f"SETACL top/a {self.guest} lr")
        name = f'"{self.root}/top/a"'
        c = self.client("ENABLE QRESYNC", f"NOTIFY SET (subscribed ({COUNTS} SubscriptionChange))", user=self.guest)
        self.fill(1, "top/a")
        self.quiet(c)
        self.client(f"SUBSCRIBE {name}", user=self.guest)
        self.hears(c, f'* LIST (\\Subscribed) "/" {name}')
        self.other.must("STORE 1 +FLAGS (\\Deleted)")
        self.other.must("EXPUNGE")
        known = mirror.items_of(mirror.STATUS.fullmatch(c.response().decode())[2])
        self.assertIn(b"* VANISHED (EARLIER) 1", c.must(f"SELECT {name} (QRESYNC ({known['UIDVALIDITY']} {known['HIGHESTMODSEQ'] - 1}))"))

    def test_a_share_with_anyone_and_the_end_of_its_owner(self):
        c = self.client('NOTIFY SET (subtree "Other Users" (MailboxName))', user=self.guest)
        self.other.must("SETACL top/a anyone lr")
        self.hears(c, f'* LIST () "/" "{self.root}/top/a"')
        self.server.ctl("user", "rename", self.user, f"new@{pillarbox.DOMAIN}")
        new = f'"Other Users/new@{pillarbox.DOMAIN}"'
        self.hears(c, f'* LIST (\\NonExistent \\HasChildren) "/" {new} ("OLDNAME" ("{self.root}"))')
        self.server.ctl("user", "remove", f"new@{pillarbox.DOMAIN}")
        self.hears(c, f'* LIST (\\NonExistent) "/" {new}')


class FarBehind(Case):
    settings = {"frontend.write_stall_timeout": "8 s"}

    def test_behind_the_history_of_expunges(self):
        self.fill(1)
        for _ in range(13):
            self.other.must("COPY 1:* INBOX")
        self.other.must("STORE 1:4200 +FLAGS.SILENT (\\Deleted)")
        resynced = mirror.Resynced()
        c = resynced.connect(self.client())
        session = mirror.Copy().take(c.must("UID FETCH 1:* FLAGS"))
        self.other.must("UID STORE 5000 +FLAGS (\\Seen)")
        self.other.send(b"".join(b"e UID EXPUNGE %d\r\n" % uid for uid in range(1, 4200)))
        for _ in range(1, 4200):
            self.other.finish(b"e")
        wanted = mirror.truth(self.other).flags
        self.assertEqual(wanted, session.take(c.must("NOOP")).flags)
        resynced.connect(self.client())
        self.assertEqual(wanted, resynced.flags)

    def test_a_client_that_does_not_read_overflows(self):
        c = self.client("SELECT INBOX", f"NOTIFY SET (selected (MessageNew (BODY.PEEK[]) MessageExpunge)) (personal {ALL})")
        self.other.append("Drafts", MAIL + b"x" * 30000)
        self.other.must("SELECT Drafts")
        for _ in range(400):
            self.other.must("COPY 1 INBOX")

        def overflowed():
            self.other.must("COPY 1 Junk")
            return "pillarbox_imap_notify_overflows_total 1" in self.server.get("/metrics")[1]
        eventually(overflowed, "the overflow", pause_s=0.05)
        self.assertTrue(any(r.startswith(b"* OK [NOTIFICATIONOVERFLOW]") for r in c.must("NOOP")))


class WithBadHints(Case):
    @classmethod
    def setUpClass(cls):
        changes_e2e.WithBadHints.setUpClass.__func__(cls)

    def test_copies_end_equal_also_when_the_last_hints_are_lost(self):
        rng = random.Random(5)
        self.fill(5)
        notified, resynced = mirror.Notified(self.client()), mirror.Resynced()
        for step in range(90):
            if step % 15 == 0:
                c = resynced.connect(self.client())
            mirror.change(self.other, rng)
            resynced.command(c, rng.choice(["FETCH 1:* (UID FLAGS MODSEQ)", "STORE 1 +FLAGS (k3)", "UID FETCH 1:* (FLAGS MODSEQ)"]))
        notified.must_become(mirror.truth(self.other))
        self.hints.disposition = self.hints.LOSE
        self.expunge("*")
        self.other.must("CREATE last")
        wanted = mirror.truth(self.other)
        notified.must_become(wanted)
        resynced.connect(self.client())
        self.assertEqual(wanted.flags, resynced.flags)


if __name__ == "__main__":
    case.main()
