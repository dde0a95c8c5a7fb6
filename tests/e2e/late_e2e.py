#!/usr/bin/env python3
"""`mail import --late` brings each message that has reached the source since the switch, once."""
# Covers: deploy/admin/migration/** deploy/admin/readers/maildir/**

import json
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

import case
import dovecot
import older
import pillarbox
from moving_case import MovingCase, letter
from old_data_e2e import wait_level
from polling import eventually

DATE = 1500000000
LEVEL_BEFORE = 9  # The last level at which a switched account does not record its Maildir files.


class Folder:
    """A folder of a Maildir, whose files get UIDs only when a test says so. All of them have one date."""

    def __init__(self, path, uidvalidity, uidlist="dovecot-uidlist"):
        self.path, self.uidvalidity, self.uidlist, self.uidnext, self.uids = path, uidvalidity, uidlist, 1, {}
        for part in "cur", "new", "tmp":
            (path / part).mkdir(parents=True)

    def files(self):
        return {re.split("[:,]", p.name)[0]: p for p in sorted(self.path.glob("[cn][ue][rw]/*"))}

    def deliver(self, *names):
        for name in names:
            (self.path / "new" / name).write_bytes(letter(name))
            os.utime(self.path / "new" / name, (DATE, DATE))

    def record(self, *names):
        files = self.files()
        self.uids = {name: uid for name, uid in self.uids.items() if name in files}
        for name in names:
            self.uids[name], self.uidnext = self.uidnext, self.uidnext + 1
        head, colon = ("3 V{} N{}\n", ":") if self.uidlist == "dovecot-uidlist" else ("1 {} {}\n", "")
        lines = "".join(f"{uid} {colon}{files[name].name.split(':')[0]}\n" for name, uid in self.uids.items())
        (self.path / self.uidlist).write_text(head.format(self.uidvalidity, self.uidnext) + lines)

    def add(self, *names):
        self.deliver(*names)
        self.record(*names)

    def settle(self):
        eventually(lambda: os.stat(self.path / self.uidlist).st_ctime + 4 < time.time(), "files that are old enough for a stamp")

    def lose_uidlist(self):
        (self.path / self.uidlist).unlink(missing_ok=True)
        self.uidvalidity, self.uidnext, self.uids = self.uidvalidity + 100, 1, {}

    def move(self, name, to, flags=""):
        file = self.files()[name]
        file.rename(to.path / "cur" / f"{file.name.split(':')[0]}:2,{flags}")
        if to is not self:
            self.uids.pop(name, None)


class LateCase(MovingCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def remote(self, name, uidlist="dovecot-uidlist"):
        """An account's address, and its INBOX at the source."""
        address = self.address(name)
        self.server.passwords[address] = "secret"
        (self.root / "passwd").write_text(f"{address}:{{PLAIN}}secret::::::\n")
        self.make_remote(name, ["--maildir", f"{self.root}/%n/Maildir"], str(self.root / "passwd"))
        return address, Folder(self.root / name / "Maildir", 7, uidlist)

    def result(self, address, *options, status=0):
        r = self.server.ctl("mail", "import", address, "--late", "--json", *options, check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return json.loads(r.stdout)

    def late(self, address, *options):
        return self.result(address, *options)["added"]

    def switch(self, address, *options):
        self.server.ctl("account", "switch", address, *options)

    def subjects(self, address, folder="INBOX", expunge=False):
        c = self.wire_imap(address, folder)
        found = re.findall(r"Subject: (\S+)", b"".join(c.must("UID FETCH 1:* BODY.PEEK[HEADER]")).decode())
        if expunge:
            c.must("UID STORE 1:* +FLAGS.SILENT (\\Deleted)")
            c.must("EXPUNGE")
        c.must("LOGOUT")
        return found

    def history(self, seed, steps):
        """The user deletes all mail after each run, so the account's messages tell the next run nothing."""
        rng = random.Random(seed)
        address, inbox = self.remote(f"seed{seed}", rng.choice(["dovecot-uidlist", "courierimapuiddb"]))
        folders = [inbox] + [Folder(inbox.path / f".F{n}", 7 + n, inbox.uidlist) for n in (1, 2)]
        got, due = Counter(), set()
        for step in range(steps):
            for change in range(12):
                self.change(rng, folders, f"m{step}.{change}")
            if step == 0:
                self.switch(address)
                here = ["INBOX"] + [f.path.name[1:] for f in folders[1:]]
            else:
                self.late(address)
            due.update(*(f.files() for f in folders))
            for folder in here:
                got.update(self.subjects(address, folder, expunge=True))
            self.assertEqual(got, Counter(due), f"seed {seed}, step {step}")

    @staticmethod
    def change(rng, folders, unique):
        f, kind = rng.choice(folders), rng.randrange(14)
        names = list(f.files())
        if kind < 5 or not names:
            f.deliver(unique)
            if kind < 2:
                f.record(unique)
        elif kind < 7:
            unrecorded = [name for name in names if name not in f.uids]
            f.record(*rng.sample(unrecorded, rng.randint(0, len(unrecorded))))
        elif kind < 9:
            f.files()[rng.choice(names)].unlink()
        elif kind < 12:
            f.move(rng.choice(names), rng.choice(folders), rng.choice(["", "S", "FS"]))
        elif kind == 12:
            f.lose_uidlist()
        elif f is not folders[0]:
            f.path = f.path.rename(f.path.with_name("." + unique.replace(".", "-")))


class Files(LateCase):
    def test_a_late_file_with_an_old_date_takes_the_uid_of_one_whose_copy_is_deleted(self):
        address, inbox = self.remote("taken")
        inbox.add("a")
        inbox.deliver("b")
        self.switch(address)
        self.assertEqual(self.subjects(address, expunge=True), ["a", "b"])
        inbox.add("c")
        inbox.record("b")
        inbox.files()["a"].rename(inbox.path / "cur/a,S=55:2,S")
        self.assertEqual([self.late(address, "--dry-run"), self.late(address), self.late(address)], [1, 1, 0])
        self.assertEqual(self.subjects(address), ["c"])

    def test_a_moved_file_adds_nothing_and_a_copied_one_a_message(self):
        address, inbox = self.remote("copied")
        other = Folder(inbox.path / ".Other", 8)
        inbox.add("a", "b")
        self.switch(address)
        inbox.move("a", other)
        other.deliver("b", "c")
        inbox.deliver("c")
        self.assertEqual([self.late(address), self.late(address)], [3, 0])
        self.assertEqual([self.subjects(address), self.subjects(address, "Other")], [["a", "b", "c"], ["b", "c"]])

    def test_a_second_switch_begins_anew(self):
        address, inbox = self.remote("again")
        inbox.add("a", "b")
        self.switch(address)
        self.switch(address, "--back")
        inbox.files()["b"].unlink()
        inbox.deliver("c")
        self.server.ctl("mail", "import", address, "--force")
        self.switch(address)
        inbox.add("b")
        self.assertEqual(self.late(address), 1)
        self.assertEqual(self.subjects(address), ["a", "c", "b"])

    def test_what_the_switch_has_left_behind_is_a_note_and_other_mail_a_problem(self):
        address, inbox = self.remote("behind")
        Folder(inbox.path / "Hidden", 8).add("a")
        self.switch(address, "--leave-behind", "Hidden")
        self.assertIn("(--leave-behind of the switch allowed this)", str(self.result(address)["notes"]))
        Folder(inbox.path / "Later", 9).add("b")
        self.assertEqual(["Later" in p["message"] for p in self.result(address, status=1)["problems"]], [True])

    def test_a_random_history(self):
        self.history(1, 6)


class AtLength(LateCase):
    def test_random_histories(self):
        for seed in range(2, 5):
            self.history(seed, 8)

    def test_a_folder_that_the_switch_finds_unchanged_has_its_names(self):
        address, inbox = self.remote("stamped")
        inbox.add("a", "b")
        inbox.settle()
        self.changes(address)
        self.switch(address)
        inbox.lose_uidlist()
        inbox.add("c")
        self.assertEqual(self.late(address), 1)

    def test_a_file_that_takes_the_uid_which_a_failed_switch_has_chosen_is_copied(self):
        address, inbox = self.remote("failed")
        inbox.record()
        inbox.deliver("a")
        Folder(inbox.path / "Hidden", 8).add("hidden")
        self.assertEqual(self.server.ctl("account", "switch", address, check=False).returncode, 1)
        inbox.add("b")
        inbox.record("a")
        inbox.settle()
        self.switch(address, "--leave-behind", "Hidden")
        self.assertEqual(self.subjects(address), ["b", "a"])

    def test_it_is_copied_also_if_the_first_file_is_gone_and_an_import_comes_between(self):
        address, inbox = self.remote("gone")
        inbox.record()
        inbox.deliver("a")
        Folder(inbox.path / "Hidden", 8).add("hidden")
        self.assertEqual(self.server.ctl("account", "switch", address, check=False).returncode, 1)
        inbox.files()["a"].unlink()
        inbox.add("b")
        inbox.settle()
        self.server.ctl("mail", "import", address, "--leave-behind", "Hidden")
        self.switch(address, "--leave-behind", "Hidden")
        self.assertEqual(self.subjects(address), ["b"])

    def test_an_unreadable_file_keeps_no_other_back_and_comes_when_it_is_repaired(self):
        address, inbox = self.remote("damaged")
        self.switch(address)
        inbox.add("a", "b")
        inbox.files()["a"].write_bytes(b"\x1f\x8b\x08" + bytes(range(40)))
        self.assertEqual(self.result(address, status=1)["added"], 1)
        inbox.deliver("a")
        self.assertEqual(self.late(address), 1)
        self.assertEqual(self.subjects(address), ["b", "a"])

    def test_many_files_without_a_uidlist_and_runs_that_overlap_or_are_killed(self):
        address, inbox = self.remote("many")
        inbox.deliver(*(f"old{n}" for n in range(4100)))
        self.switch(address)
        self.subjects(address, expunge=True)
        names = [f"late{n}" for n in range(200)]
        inbox.deliver(*names)
        argv = [self.server.program, "ctl", "--data", self.server.data, "mail", "import", address, "--late"]
        with subprocess.Popen(argv + ["--rate", "1KiB"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as slow:
            try:
                eventually(lambda: self.subjects(address), "the first late message")
            finally:
                slow.kill()
        runs = [subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for _ in range(2)]
        self.assertEqual([run.wait(120) for run in runs], [0, 0])
        self.assertEqual(sorted(self.subjects(address)), sorted(names))


class Upgrade(LateCase):
    @classmethod
    def setUpClass(cls):
        pass

    @classmethod
    def tearDownClass(cls):
        pass

    def restart(self, level_max):
        self.assertEqual(self.server.processes[0].terminate(), 0)
        self.server.program = pillarbox.binary()
        self.assertEqual(self.server.check()[0], 0)
        self.server.settings["cluster.level_max"] = level_max
        self.server.restart()

    def test_marks_serve_below_the_level_and_give_the_names_at_it(self):
        program, why = older.build(LEVEL_BEFORE)
        if program is None:
            self.skipTest(why)
        type(self).server = pillarbox.Server(program=program, split=False).start()
        self.addCleanup(lambda: self.server.stop())
        wait_level(self.server, LEVEL_BEFORE)
        self.server.add_domain()
        address, inbox = self.remote("older")
        other = Folder(inbox.path / ".Other", 8)
        inbox.add("a")
        other.add("b")
        self.switch(address)
        inbox.add("c")
        self.assertEqual(self.late(address), 1)

        self.restart(LEVEL_BEFORE)
        second, its_inbox = self.remote("below")
        its_inbox.add("x")
        self.switch(second)
        third, unread = self.remote("unread")
        unread.add("y")
        unread.deliver("z")
        said = self.server.ctl("account", "switch", third)
        self.assertIn("can miss mail to which the source gives the UIDs 2 to 2", said.stdout + said.stderr)
        inbox.add("d")
        self.assertEqual([self.late(address), self.late(address)], [1, 0])
        (other.path / other.uidlist).unlink()
        self.assertIn("cannot be told from the mail that is already imported", str(self.result(address, status=1)["problems"]))
        other.record()
        other.path = other.path.rename(inbox.path / ".Renamed")
        again = Folder(inbox.path / ".Other", 9)
        self.assertIn("Renamed: the folder has the UIDVALIDITY of another folder", str(self.result(address, status=1)["problems"]))
        shutil.rmtree(again.path)

        self.restart(0)
        wait_level(self.server)
        inbox.deliver("e")
        self.assertEqual([self.late(address, "--dry-run"), self.late(address), self.late(second)], [1, 1, 0])
        inbox.add("f")
        inbox.move("a", other)
        other.lose_uidlist()
        other.deliver("g")
        self.assertEqual([self.late(address), self.late(address)], [2, 0])
        self.assertEqual(sorted(self.subjects(address) + self.subjects(address, "Other")), list("abcdefg"))
        self.restart(0)


class BesideDovecot(LateCase):
    @classmethod
    def setUpClass(cls):
        cls.old = dovecot.Dovecot()
        cls.addClassCleanup(cls.old.stop)
        cls.old.start()
        super().setUpClass()

    def switched(self, name, options):
        """A file without a UID lies in new/ at the switch, and Dovecot gives the next UID to a late message."""
        address = self.old.add_user(name)
        self.server.passwords.update(self.old.passwords)
        self.make_remote(name, options, self.old.passwd(name))
        self.old.deliver(address, letter("first"))
        Path(self.old.home(address), "Maildir/new/1700000000.M1.test").write_bytes(letter("unrecorded"))
        self.old.own_files()
        self.switch(address)
        self.assertEqual(self.subjects(address, expunge=True), ["first", "unrecorded"])
        self.old.deliver(address, letter("late"))
        return address

    def test_by_files_also_when_the_user_moves_mail_and_the_source_gets_a_server(self):
        address = self.switched("files", self.old.maildir_options())
        self.assertEqual(self.late(address), 1)
        with self.old.imap(address) as c:
            for command in f"CREATE {self.old.name('Kept')}", "SELECT INBOX", f"MOVE 1:* {self.old.name('Kept')}":
                c.must(command)
        self.old.deliver(address, letter("later"))
        self.server.ctl("source", "add", "files", "--replace", *self.old.source_options("imap"), "--maildir", f"{self.old.vmail}/%d/%n/Maildir")
        self.assertEqual([self.late(address), self.late(address)], [1, 0])
        self.assertEqual(self.subjects(address), ["late", "later"])
        self.server.ctl("source", "add", "files", "--replace", *self.old.source_options("imap"))
        self.assertIn("has no --maildir any more", str(self.result(address, status=1)["problems"]))

    def test_by_imap_with_and_without_the_files(self):
        for name, files in ("imap", []), ("both", ["--maildir", f"{self.old.vmail}/%d/%n/Maildir"]):
            address = self.switched(name, self.old.source_options("imap") + files)
            self.assertEqual([self.late(address), self.late(address)], [1, 0])
            self.assertEqual(self.subjects(address), ["late"])


if __name__ == "__main__":
    if "BesideDovecot" in sys.argv:
        dovecot.skip_unless_available()
    case.main()
