#!/usr/bin/env python3
"""`mail import` and `mail compare`, whatever the source is: what a run sends, tells and refuses. The sources here are plain files."""
# Covers: deploy/admin/migration/** deploy/admin/readers deploy/admin/readers/maildir/**

import json
import os
import pty
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

import case
from moving_case import MovingCase, letter

DATE = 1500000000


class Folder:
    """One folder of a Maildir, whose uidlist is written after each change."""

    def __init__(self, path, uidvalidity=7):
        self.path, self.uidvalidity, self.uidnext, self.records = path, uidvalidity, 1, {}
        for part in "cur", "new", "tmp":
            (path / part).mkdir(parents=True, exist_ok=True)
        self.record()

    def record(self):
        lines = "".join(f"{uid} {fields}:{uid}.test\n" for uid, fields in self.records.items())
        (self.path / "dovecot-uidlist").write_text(f"3 V{self.uidvalidity} N{self.uidnext}\n{lines}")

    def file(self, uid):
        return next(self.path.glob(f"cur/{uid}.test:*"))

    def write(self, uid, octets, flags=""):
        path = self.path / f"cur/{uid}.test:2,{flags}"
        path.write_bytes(octets)
        os.utime(path, (DATE + uid, DATE + uid))

    def add(self, n=1, octets=None):
        for uid in range(self.uidnext, self.uidnext + n):
            self.write(uid, letter(f"number {uid}") if octets is None else octets)
            self.records[uid] = ""
        self.uidnext += n
        self.record()


class FilesCase(MovingCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def remote(self, name, messages=3, extra=""):
        """An account's address, and its INBOX at the source."""
        address = self.address(name)
        self.server.passwords[address] = "secret"
        (self.root / "passwd").write_text(f"{address}:{{PLAIN}}secret::::::{extra}\n")
        self.make_remote(name, ["--maildir", f"{self.root}/%n/Maildir", "--scripts", f"{self.root}/%n/sieve"], str(self.root / "passwd"))
        (self.root / name / "sieve").mkdir(parents=True)
        inbox = Folder(self.root / name / "Maildir")
        inbox.add(messages)
        return address, inbox

    def json(self, *words, status=0):
        r = self.server.ctl(*words, "--json", check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return json.loads(r.stdout)

    def switched(self, address):
        self.server.ctl("account", "switch", address)
        return self.view(address)["folders"]


class Import(FilesCase):
    settings = {"message_size_max": "1000000"}

    def test_a_dry_run_counts_what_the_real_one_does_and_changes_nothing(self):
        address, inbox = self.remote("dry")
        Folder(inbox.path / ".Old").add(2)
        self.changes(address)
        inbox.add(4)
        inbox.file(1).rename(f"{inbox.file(1)}S")
        inbox.file(2).unlink()
        shutil.rmtree(inbox.path / ".Old")
        for _ in range(2):
            result = self.json("mail", "import", address, "--dry-run")
            self.assertEqual((result["added"], result["updated"], result["removed"]), (4, 1, 3))
        self.assertEqual(self.changes(address), (4, 1, 3))
        self.assertEqual(self.changes(address), (0, 0, 0))

    def test_another_uidvalidity_replaces_the_folder_and_high_numbers_are_kept(self):
        address, inbox = self.remote("anew")
        self.changes(address)
        inbox.uidvalidity, inbox.uidnext = 2**32 - 2, 2**31 + 5
        inbox.records[inbox.uidnext - 1] = ""
        (inbox.path / f"cur/{inbox.uidnext - 1}.test:2,").write_bytes(letter("high"))
        inbox.record()
        self.assertEqual(self.changes(address), (4, 0, 3))
        stored = self.switched(address)["INBOX"]
        self.assertEqual((stored["uidvalidity"], stored["uidnext"], [m["uid"] for m in stored["messages"]]), (2**32 - 2, 2**31 + 5, [1, 2, 3, 2**31 + 4]))
        self.wire_imap(address).must("CREATE Later")

    def test_neither_the_quota_nor_the_largest_size_of_new_mail_holds_old_mail_back(self):
        address, inbox = self.remote("large", extra="userdb_quota_rule=*:storage=1M")
        inbox.add(2, letter("large", "0123456789\r\n" * 200000))
        inbox.add(1, b"")
        result = self.run_import(address)
        self.assertEqual(result["added"], 5)
        self.assertIn("UID 6 has no bytes", result["notes"])
        self.json("mail", "compare", address, "--octets")
        self.assertEqual([m["size"] > 2400000 for m in self.switched(address)["INBOX"]["messages"]], [False] * 3 + [True] * 2)

    def test_a_switch_without_an_import_tells_of_a_uidl_that_cannot_be_kept(self):
        address, inbox = self.remote("uidl")
        inbox.records[2] = "Pgr\u00fc\u00df "
        inbox.record()
        self.assertEqual([n["message"] for n in self.json("account", "switch", address)["notes"]],
                         ["INBOX: the message with UID 2 gets a new UIDL, because its UIDL on the old server is invalid"])

    def test_a_failed_account_stops_no_other_one(self):
        (first, _), (lost, inbox), (last, _) = (self.remote(name) for name in ("first", "lost", "last"))
        shutil.rmtree(inbox.path)
        (self.root / "list").write_text(f"\ufeff# saved on Windows\r\n{first}\r\n\r\n {lost.upper()} \r\nnobody@example.test\r\n{last}\r\n{first}")
        result = self.json("mail", "import", "--file", str(self.root / "list"), status=1)
        self.assertEqual((result["accounts"], result["failed"], result["added"]), (4, 2, 6))
        self.assertEqual(sorted(p["account"] for p in result["problems"]), [lost, "nobody@example.test"])

    def test_modseq_stays_above_that_of_a_source_that_had_the_account_back(self):
        """The export lets the source go on from our number, and its files do not tell how far it has come."""
        address, inbox = self.remote("back")

        def modseq():
            self.server.ctl("account", "switch", address)
            return int(re.findall(rb"HIGHESTMODSEQ (\d+)", b"".join(self.wire_imap(address).must("EXAMINE INBOX (CONDSTORE)")))[0])
        first = modseq()
        self.assertGreaterEqual(first, 10**9)
        self.server.ctl("account", "switch", address, "--back")
        self.assertGreaterEqual(modseq(), first + 10**9)

    def test_late_mail_of_a_renamed_folder_comes_once_and_without_the_old(self):
        address, inbox = self.remote("renamed", 1)
        folder = Folder(inbox.path / ".Old", 8)
        folder.add(2)
        self.switched(address)
        folder.path = folder.path.rename(inbox.path / ".Older")
        folder.add()
        self.assertEqual([self.json("mail", "import", address, "--late")["added"] for _ in range(2)], [1, 0])
        self.assertEqual({name: len(f["messages"]) for name, f in self.view(address)["folders"].items()}, {"INBOX": 1, "Old": 3})
        Folder(inbox.path / ".Old", 9)
        self.assertEqual(self.json("mail", "import", address, "--late")["added"], 0)

    def test_a_renamed_account_does_not_get_the_mail_of_the_new_address_at_the_source(self):
        address, _ = self.remote("before", 1)
        Folder(self.root / "stranger" / "Maildir").add(5)
        self.switched(address)
        self.server.ctl("user", "rename", address, "stranger@example.test")
        for words in ("mail", "import", "--late"), ("account", "switch", "--back"):
            problems = self.json(*words, "stranger@example.test", status=1)["problems"]
            self.assertIn("the account has no source", problems[0]["message"])

    def test_the_rate_is_kept_and_a_terminal_shows_the_time_that_is_left(self):
        address, inbox = self.remote("slow", 0)
        inbox.add(8, letter("slow", "0123456789\r\n" * 100000))
        argv = [self.server.program, "ctl", "--data", self.server.data, "mail", "import", address, "--rate", "2MiB"]
        ours, theirs = pty.openpty()
        began = time.monotonic()
        with open(ours, "rb", buffering=0) as terminal, open(theirs, "wb") as stderr:
            subprocess.run(argv, stdout=subprocess.DEVNULL, stderr=stderr, check=True, timeout=60)
            self.assertGreater(time.monotonic() - began, 8 * 1200000 / 2**21 - 1)
            self.assertRegex(terminal.read(65536), rb"[1-7] messages copied.* left")


class SideFiles(FilesCase):
    def subjects(self, address):
        c = self.wire_imap(address, "INBOX")
        return [int(n) for n in re.findall(rb"Subject: number (\d+)", b"".join(c.must("FETCH 1:* BODY.PEEK[HEADER]")))]

    def test_mail_is_copied_once_without_a_uidlist_and_no_uid_means_another_message(self):
        address, inbox = self.remote("cut", 4)
        for uid in inbox.records:
            os.utime(inbox.file(uid), (DATE, DATE))  # so that only their names tell them apart
        self.changes(address)
        (inbox.path / "dovecot-uidlist").write_text("3 V7 N1\n1 :1.test\n2 :2.t")
        for name in "dovecot-keywords", "dovecot-acl", "dovecot-uidvalidity", "maildirsize", "subscriptions":
            (inbox.path / name).write_bytes(b"\xff\0\n\x80")
        result = self.run_import(address)
        self.assertEqual((result["added"], result["removed"]), (4, 4))
        for words in "dovecot-uidlist is damaged .* get new UIDs", "dovecot-keywords is damaged", "dovecot-acl", "subscriptions may be lost":
            self.assertRegex(result["notes"], words)
        self.assertEqual(self.changes(address), (0, 0, 0))
        inbox.file(2).unlink()
        self.assertNotEqual(self.switched(address)["INBOX"]["uidvalidity"], 7)
        self.assertEqual(self.view(address)["pop3"][0][0], "0000000100000007")
        inbox.write(5, letter("number 5"))
        self.assertEqual([self.json("mail", "import", address, "--late")["added"] for _ in range(2)], [1, 0])
        self.assertEqual(self.subjects(address), [1, 3, 4, 5])

    def test_an_unreadable_uidlist_leaves_the_copy_until_the_switch_is_forced(self):
        address, inbox = self.remote("closed")
        self.changes(address)
        inbox.add()
        for folder in inbox, Folder(inbox.path / ".New"):
            folder.add()
            (folder.path / "dovecot-uidlist").unlink()
            (folder.path / "dovecot-uidlist").mkdir()
        for words, added in (("mail", "import"), 1), (("account", "switch"), 0):
            result = self.json(*words, address, status=1)
            self.assertEqual((result["added"], result["removed"]), (added, 0))
            self.assertIn("INBOX: the imported folder stays as it is", str(result["notes"]))
        self.server.ctl("account", "switch", address, "--force")
        self.assertEqual(self.subjects(address), [1, 2, 3, 4, 5])

    def test_couriers_uidls_outlast_their_list_and_each_run_names_it(self):
        address, inbox = self.remote("courier", 2)
        (inbox.path / "dovecot-uidlist").unlink()
        (inbox.path / "courierimapuiddb").write_text("1 7 3\n1 1.test\n2 2.test\n")
        (inbox.path / "courierpop3dsizelist").write_text("/3 9 55\n2.test:2, 56 7:55:0\n1.test:2, 56 8:55:0\n")
        self.changes(address)
        (inbox.path / "courierpop3dsizelist").write_bytes(b"\0" * 50)
        time.sleep(3.1)  # a folder that has changed more recently is listed again anyway
        for _ in range(2):
            self.assertIn("courierpop3dsizelist is damaged", self.run_import(address)["notes"])
        self.switched(address)
        self.assertEqual([uidl for uidl, _ in self.view(address)["pop3"]], ["UID7-55", "UID8-55"])

    def test_a_forced_switch_names_mail_that_stays_behind_beside_its_other_problems(self):
        address, inbox = self.remote("both", 1)
        Folder(inbox.path / "Old").add(2)
        (inbox.path / "subscriptions").mkdir()
        self.assertRegex(str(self.json("account", "switch", address, "--force")["problems"]),
                         "subscriptions may be lost.*/Old holds messages that are not imported: 2")

    def test_a_removed_uidlist_takes_its_uidvalidity_along(self):
        address, inbox = self.remote("removed")
        self.changes(address)
        inbox.file(1).unlink()
        (inbox.path / "dovecot-uidlist").unlink()
        self.assertNotEqual(self.switched(address)["INBOX"]["uidvalidity"], 7)

    def test_late_mail_is_not_passed_over_when_the_uidlist_is_lost_after_the_switch(self):
        address, inbox = self.remote("late")
        inbox.file(1).unlink()
        self.switched(address)
        inbox.add()
        (inbox.path / "dovecot-uidlist").unlink()
        self.assertEqual(self.late(address), [1, 0])
        inbox.record()
        self.assertEqual(self.late(address), [0, 0])

    def late(self, address):
        return [self.json("mail", "import", address, "--late")["added"] for _ in range(2)]

    def test_late_mail_comes_once_when_it_takes_the_uid_that_the_switch_gave_to_a_file(self):
        address, inbox = self.remote("taken", 1)
        inbox.write(3, letter("number 3").rstrip())
        self.switched(address)
        c = self.wire_imap(address, "INBOX")
        c.must("CREATE Kept")
        c.must("MOVE 2 Kept")
        inbox.add()
        inbox.records[3], inbox.uidnext = "", 4
        inbox.record()
        self.assertEqual(self.late(address), [1, 0])
        self.assertEqual(self.subjects(address), [1, 2])
        c = self.wire_imap(address, "INBOX")
        c.must("STORE 2 +FLAGS (\\Deleted)")
        c.must("EXPUNGE")
        inbox.add()
        self.assertEqual(self.late(address), [1, 0])
        self.assertEqual(self.subjects(address), [1, 4])

    def test_late_mail_comes_once_when_the_file_whose_uid_it_takes_is_gone(self):
        address, inbox = self.remote("gone", 1)
        inbox.write(9, letter("number 9"))
        self.switched(address)
        inbox.file(9).unlink()
        inbox.add()
        self.assertEqual(self.late(address), [1, 0])
        inbox.add()
        self.assertEqual(self.late(address), [1, 0])
        self.assertEqual(self.subjects(address), [1, 9, 2, 3])

    def test_late_mail_comes_once_when_a_folder_gets_its_uidlist_after_the_switch(self):
        address, inbox = self.remote("opened", 2)
        (inbox.path / "dovecot-uidlist").unlink()
        self.switched(address)
        inbox.add()
        self.assertEqual(self.late(address), [1, 0])
        self.assertEqual(self.subjects(address), [1, 2, 3])


class Warnings(FilesCase):
    def test_source_add_sees_courier_and_a_separator_that_does_not_fit(self):
        _, inbox = self.remote("seen", 0)
        (inbox.path / "dovecot-uidlist").rename(inbox.path / "courierimapuiddb")
        add = "source", "add", "seen", "--replace", "--maildir", f"{self.root}/%n/Maildir"
        r = self.server.ctl(*add)
        self.assertRegex(r.stdout + r.stderr, "(?s)files of Courier.*the prefix INBOX.*clients expect --prefix INBOX.")
        self.assertEqual(self.server.ctl(*add, "--prefix", "INBOX.").stderr, "")
        inbox.record()
        Folder(inbox.path / ".Q1\\2fQ2")
        self.assertIn("needs --separator .", self.server.ctl(*add, "--separator", "/").stderr)

    def test_a_limit_of_messages_and_an_address_in_the_script_are_noted_but_no_reply_that_has_ended(self):
        address, _ = self.remote("noted")
        (self.root / "noted/active").write_text('if address "to" "noted_shop@example.test" { discard; }')
        self.server.ctl("source", "add", "noted", "--replace", "--maildir", f"{self.root}/%n/Maildir", "--active-script", f"{self.root}/%n/active")
        self.server.ctl("user", "quota", address, "1GiB", "3")
        self.server.ctl("vacation", "set", address, "--text", "Away.", "--until", "2020-01-01")
        notes = self.run_import(address)["notes"]
        self.assertRegex(notes, "noted_shop@example.test, which this cluster refuses.*over its quota, with 3 of 3 messages")
        self.assertNotIn("vacation", notes)


class Compare(FilesCase):
    def test_each_difference_is_told_and_an_import_removes_it(self):
        address, inbox = self.remote("differs", 6)
        self.changes(address)

        def change_uidvalidity():
            inbox.uidvalidity += 1

        def change_uidnext():
            inbox.uidnext += 1
        changes = {
            "only the source has: 1, the first with UID 7": inbox.add,
            "the source lacks: 1, the first with UID 1": lambda: inbox.file(1).unlink(),
            "another date than at the source: 1, the first with UID 2": lambda: os.utime(inbox.file(2), (DATE, DATE)) or os.utime(inbox.path / "cur"),
            "other flags than at the source: 1, the first with UID 3": lambda: inbox.file(3).rename(f"{inbox.file(3)}F"),
            "another UIDL than at the source: 1, the first with UID 4": lambda: inbox.records.update({4: "Pother "}),
            "the POP3 order differs": lambda: inbox.records.update({5: "O1 "}),
            "UIDNEXT is 9 at the source and 8 here": change_uidnext,
            "UIDVALIDITY is 8 at the source and 7 here": change_uidvalidity,
            "New: the folder exists only at the source": lambda: Folder(inbox.path / ".New"),
            "New: the folder is subscribed only at the source": lambda: (inbox.path / "subscriptions").write_text("New\n"),
            "New: the folder exists only here": lambda: shutil.rmtree(inbox.path / ".New"),
            "'a' exists only at the source": lambda: (inbox.path / "../sieve/a.sieve").write_text("keep;"),
            "'a' has a different text": lambda: (inbox.path / "../sieve/a.sieve").write_text("stop;"),
            "'a' exists only here": lambda: (inbox.path / "../sieve/a.sieve").unlink(),
        }
        for text, change in changes.items():
            with self.subTest(text):
                change()
                inbox.record()
                problems = self.json("mail", "compare", address, status=1)["problems"]
                self.assertIn(text, " ".join(p["message"] for p in problems))
                self.changes(address)
                self.json("mail", "compare", address)

    def test_only_octets_reads_bodies(self):
        address, inbox = self.remote("octets")
        self.changes(address)
        inbox.write(2, letter("number 9"))
        self.json("mail", "compare", address)
        problems = self.json("mail", "compare", address, "--octets", status=1)["problems"]
        self.assertEqual(problems, [{"account": address, "message": "INBOX: messages with other octets than at the source: 1, the first with UID 2"}])


if __name__ == "__main__":
    case.main()
