#!/usr/bin/env python3
"""COPY and MOVE between accounts and in steps, and Sieve scripts that file into a share."""
# Covers: storage/apply/** storage/driver storage/node/jobs/** frontend/backend frontend/imap/copy frontend/imap/cmd

import concurrent.futures
import contextlib
import glob
import itertools
import os
import re
from collections import Counter

import case
import pillarbox
import rpc_proxy
import wire
from polling import eventually

CROSS_COPY_START = 75  # proto/rpc/method_table.h
NUMBERS = itertools.count()


def message(subject, body=b"Hello.\r\n"):
    return f"From: friend@remote.test\r\nMessage-ID: <{subject}@remote.test>\r\nSubject: {subject}\r\n\r\n".encode() + body


class Pair(case.ServerCase):
    """Each test has an owner who shares all folders with a guest. `theirs` is the prefix of these in the guest's session."""

    users = ()
    settings = case.NO_WARNINGS

    def setUp(self):
        self.owner, self.guest = self.new_user(f"owner{len(self.server.passwords)}"), self.empty_guest()
        self.theirs = f"Other Users/{self.owner}/"
        self.server.ctl("share", "add", self.owner, self.guest, "--all", "--rights", "write")

    def empty_guest(self):
        return self.new_user(f"guest{len(self.server.passwords)}")

    def grant(self, folder, rights):
        self.server.ctl("share", "add", self.owner, self.guest, folder, "--rights", rights)

    def fetched(self, user, folder, items):
        with self.wire_imap(user) as c:
            c.must(f'EXAMINE "{folder}"')
            lines = c.must(f"UID FETCH 1:* ({items})")
        # A copy or a move that ends meanwhile adds EXISTS, FLAGS and EXPUNGE responses.
        return [re.sub(rb"\\Recent ?| \\Recent", b"", line) for line in lines if re.match(rb"\* \d+ FETCH ", line)]

    def subjects(self, user, folder):
        return re.findall(r"Subject: (\S+)", b"\n".join(self.fetched(user, folder, "BODY.PEEK[HEADER.FIELDS (Subject)]")).decode())

    def flags(self, user, folder):
        return [set(re.search(rb"FLAGS \((.*?)\)", line)[1].decode().split()) for line in self.fetched(user, folder, "FLAGS")]

    def refusal(self, client, command):
        status, text, _ = client.ask(command)
        self.assertEqual(status, "NO", text)
        return text.split()[0]

    def filled(self, user, count):
        """A session in the user's INBOX, which has messages with the subjects 0 to count - 1."""
        c = self.wire_imap(user, "INBOX")
        for number in range(count):
            c.append("INBOX", message(number))
        return c


class Copies(Pair):
    def test_messages_go_there_and_back_as_they_are(self):
        c = self.wire_imap(self.guest, "INBOX")
        c.append("INBOX", message("small"), '(\\Flagged work) "01-Feb-2020 10:00:00 +0000" ')
        c.append("INBOX", message("large", os.urandom(200_000).hex("\n", 38).encode().replace(b"\n", b"\r\n")), "(\\Seen) ")
        items = "FLAGS INTERNALDATE RFC822.SIZE BODYSTRUCTURE BODY.PEEK[]"
        before = self.fetched(self.guest, "INBOX", items)
        self.assertRegex(c.ask(f'COPY 1:2 "{self.theirs}Archive"')[1], r"\[COPYUID \d+ 1:2 1:2\]")
        self.assertEqual(self.fetched(self.owner, "Archive", items), before)
        c.must(f'SELECT "{self.theirs}Archive"')
        lines = c.must("UID MOVE 1:* Trash")
        self.assertRegex(lines[0], rb"OK \[COPYUID \d+ 1:2 1:2\]")
        self.assertEqual([line.split()[2] for line in lines[1:3]], [b"EXPUNGE"] * 2)
        self.assertEqual((self.fetched(self.guest, "Trash", items), self.subjects(self.owner, "Archive")), (before, []))

    def test_the_rights_decide(self):
        c = self.wire_imap(self.guest, "INBOX")
        c.append("INBOX", message("one"), "(\\Seen \\Deleted \\Flagged work) ")
        self.grant("Archive", "lr")
        self.assertEqual(self.refusal(c, f'MOVE 1 "{self.theirs}Archive"'), "[NOPERM]")
        self.assertEqual(self.refusal(c, f'COPY 1 "{self.theirs}Nowhere"'), "[TRYCREATE]")
        self.grant("Archive", "is")
        self.assertEqual(c.must(f'MOVE 1 "{self.theirs}Archive"')[0], b"* 1 EXPUNGE")  # no COPYUID without r
        self.assertEqual(self.flags(self.owner, "Archive"), [{"\\Seen"}])
        self.grant("Archive", "lrst")
        c.must(f'SELECT "{self.theirs}Archive"')
        self.assertEqual(self.refusal(c, "MOVE 1 INBOX"), "[NOPERM]")
        self.assertEqual((self.subjects(self.owner, "Archive"), self.subjects(self.guest, "INBOX")), (["one"], []))

    def test_a_full_quota_leaves_all_where_it_was_also_after_the_first_thousand(self):
        c = self.filled(self.guest, 9)
        for _ in range(7):
            c.must("COPY 1:* INBOX")
        self.server.ctl("user", "quota", self.owner, "0", "1100")
        self.assertEqual(self.refusal(c, f'COPY 1:* "{self.theirs}INBOX"'), "[OVERQUOTA]")
        self.assertEqual(self.refusal(c, f'MOVE 1:* "{self.theirs}INBOX"'), "[OVERQUOTA]")
        self.grant("Sent", "s")
        self.assertEqual(self.refusal(c, f'MOVE 1:* "{self.theirs}Sent"'), "[TRYCREATE]")
        self.server.ctl("user", "quota", self.owner, str(1100 * len(message(0))), "0")
        self.assertEqual(self.refusal(c, f'MOVE 1:* "{self.theirs}INBOX"'), "[OVERQUOTA]")
        self.server.ctl("user", "quota", self.owner, "0", "5")
        self.assertEqual(self.refusal(c, f'MOVE 1:6 "{self.theirs}INBOX"'), "[OVERQUOTA]")
        self.assertEqual((len(self.flags(self.guest, "INBOX")), self.flags(self.owner, "INBOX")), (1152, []))
        self.server.ctl("user", "quota", self.owner, "0", "1001")
        _, text, lines = c.ask(f'COPY 1:1001 "{self.theirs}Archive"')
        self.assertRegex(text, r"\[COPYUID \d+ 1:1001 1:1001\]")
        self.assertEqual(lines, [b"* OK 1 messages to go"])

    def test_a_move_in_several_steps_has_one_copyuid_before_its_expunges(self):
        c = self.filled(self.guest, 8)
        for _ in range(7):
            c.must("COPY 1:* INBOX")
        self.server.ctl("user", "quota", self.owner, "0", "1000")  # Trash takes a tenth more
        for folder, first in ("Archive", []), (self.theirs + "Trash", [b"* OK 24 messages to go"]):
            lines = [re.sub(rb"COPYUID \d+", b"COPYUID", line) for line in c.must(f'MOVE 1:* "{folder}"')]
            self.assertEqual(lines, first + [b"* OK [COPYUID 1:1024 1:1024] Moved"] + [b"* %d EXPUNGE" % n for n in range(1024, 0, -1)])
            c.must("SELECT Archive")

    def test_racing_moves_put_each_message_in_one_place(self):
        count = 40
        racers = [(self.filled(self.owner, count), "Archive")]
        racers += [(self.wire_imap(self.guest, self.theirs + "INBOX"), to) for to in ("INBOX", "Archive", self.theirs + "Trash")]

        def race(client, to):
            return [client.ask(f'UID MOVE {uid}:{uid + 2} "{to}"') for uid in range(1, count + 1, 2)]

        with concurrent.futures.ThreadPoolExecutor(len(racers)) as pool:
            answers = [answer for runner in [pool.submit(race, *racer) for racer in racers] for answer in runner.result()]
        self.assertEqual({text.split()[0] for status, text, _ in answers if status != "OK"} - {"[EXPUNGEISSUED]"}, set())
        places = [(self.owner, "Archive"), (self.owner, "Trash"), (self.guest, "INBOX"), (self.guest, "Archive")]
        self.assertEqual(Counter(s for place in places for s in self.subjects(*place)), Counter(map(str, range(count))))
        self.assertEqual(self.subjects(self.owner, "INBOX"), [])

    def test_a_move_is_finished_after_a_crash_between_its_two_commits(self):
        self.filled(self.guest, 3)
        self.server.kill9()
        self.server.environment = {"PILLARBOX_FAULT": "handoff.after:1"}
        self.server.restart()
        self.server.environment = {}
        c = self.wire_imap(self.guest, "INBOX")
        c.send(f'm MOVE 1:2 "{self.theirs}INBOX"\r\n'.encode())
        eventually(lambda: not self.server.processes[0].alive(), "the crash")
        self.server.kill9()
        self.assertEqual(self.server.check()[0], 0)
        self.server.restart()
        eventually(lambda: self.subjects(self.guest, "INBOX") == ["2"], "the end of the move")
        self.assertEqual(self.subjects(self.owner, "INBOX"), ["0", "1"])


class InSteps(Pair):
    """A proxy before storage holds back one request of a COPY or MOVE of 2,560 messages from INBOX."""

    settings = {**case.NO_WARNINGS, "storage.undelete_retention": "1 h"}
    COUNT = 2560
    COPY, MOVE, COPY_END = 52, 53, 77  # proto/rpc/method_table.h
    THIRD_STEP = b"\x1a\x05\x01\xd1\x0f\xaf\x04"  # the field with the UIDs 2001:2560

    @classmethod
    def setUpClass(cls):
        cls.server = pillarbox.Server(cls.settings, split=True)
        cls.proxy = rpc_proxy.Proxy(int(cls.server.rpc.rsplit(":", 1)[1]))
        cls.addClassCleanup(cls.proxy.stop)
        cls.server.settings["frontend.storage"] = f"tcp://127.0.0.1:{cls.proxy.port}"
        cls.server.start()
        cls.server.add_domain()

    def setUp(self):
        self.user = self.empty_guest()
        self.copier = self.filled(self.user, 5)
        for _ in range(9):
            self.copier.must("COPY 1:* INBOX")
        self.other = self.wire_imap(self.user, "INBOX")

    def count(self, folder, user=None):
        return int(self.wire_imap(user or self.user).must(f"STATUS {folder} (MESSAGES)")[0].split()[-1][:-1])

    def before_third_step(self, command="COPY 1:* Archive", method=COPY):
        return self.proxy.holding(method, self.THIRD_STEP, lambda: self.copier.send(f"c {command}\r\n".encode()))

    def use_up_quota(self, user=None):
        self.server.ctl("user", "quota", user or self.user, "0", "1")

    def expunge(self, uids):
        self.other.must(f"UID STORE {uids} +FLAGS.SILENT (\\Deleted)")
        self.other.must("EXPUNGE")

    def answer(self):
        """The tagged reply's status and code, or BYE if the session ends without one."""
        try:
            while (words := self.copier.line().decode().split())[:2] != ["*", "BYE"]:
                if words[0] == "c":
                    return " ".join(words[1:3])
            self.fail(self.copier.line())
        except wire.Closed:
            return words[1]

    def restart(self, **settings):
        self.server.kill9()
        self.server.settings.update(settings)
        self.server.restart()


class Failures(InSteps):
    def test_a_copy_that_cannot_fit_shows_nothing(self):
        self.server.ctl("user", "quota", self.user, "0", str(2 * self.COUNT - 1))
        self.assertEqual(self.refusal(self.copier, "COPY 1:* Archive"), "[OVERQUOTA]")
        self.assertIn(b"(UIDNEXT 1)", self.other.must("STATUS Archive (UIDNEXT)")[0])
        for command in "DELETE Trash", "CREATE Bin":  # known by its name, it takes a tenth more
            self.other.must(command)
        self.copier.must("COPY 1:* Bin")

    def test_a_refused_copy_has_shown_nothing(self):
        self.other.must("SELECT Archive")
        with self.before_third_step():
            self.assertEqual((self.count("Archive"), self.other.must("NOOP")), (0, []))
            self.use_up_quota()
        self.assertEqual((self.answer(), self.count("Archive")), ("NO [OVERQUOTA]", 0))

    def test_the_copies_follow_mail_that_arrives_meanwhile(self):
        with self.before_third_step():
            self.other.append("Archive", message("early"))
            self.expunge("1,2001")
        _, text, _ = self.copier.finish(b"c")
        self.assertRegex(text, r"COPYUID \d+ 1:2000,2002:2560 2:2560\]")
        self.assertEqual(self.subjects(self.user, "Archive")[:3], ["early", "0", "1"])

    def test_a_destination_that_is_renamed_or_deleted_keeps_nothing(self):
        with self.before_third_step():
            self.other.must("RENAME Archive Old")
        self.assertEqual((self.answer(), self.count("Old")), ("NO [TRYCREATE]", 0))
        with self.before_third_step("COPY 1:* Old"):
            self.other.must("DELETE Old")
        self.assertEqual((self.answer(), self.count("INBOX")), ("NO [TRYCREATE]", self.COUNT))

    def test_a_source_that_is_deleted_leaves_no_copies(self):
        self.other.must("RENAME INBOX Source")
        self.copier = self.wire_imap(self.user, "Source")
        with self.before_third_step():
            self.other.must("DELETE Source")
        self.assertEqual((self.copier.finish(b"c")[0], self.count("Archive")), ("NO", 0))

    def test_a_share_gets_all_copies_or_none(self):
        owner = self.new_user("sharer")
        self.server.ctl("share", "add", owner, self.user, "--all", "--rights", "write")
        second_step = b"\x22\x04\x01\xe9\x07\x00"  # of OpCrossCopyStart: the UID 1001
        for quota, answer, copies in ("1000", "NO [OVERQUOTA]", 0), ("1001", "OK [COPYUID", 1001):
            self.server.ctl("user", "quota", owner, "0", "0")
            command = f'c COPY 1:1001 "Other Users/{owner}/Archive"\r\n'.encode()
            with self.proxy.holding(CROSS_COPY_START, second_step, lambda: self.copier.send(command)):
                self.assertEqual(self.count("Archive", owner), 0)
                self.server.ctl("user", "quota", owner, "0", quota)
            self.assertEqual((self.answer(), self.count("Archive", owner)), (answer, copies))

    def test_a_copy_goes_on_without_its_client(self):
        with self.before_third_step():
            self.copier.close()
        eventually(lambda: self.count("Archive") == self.COUNT, "the last step")

    def test_a_refused_move_has_told_what_it_has_moved(self):
        with self.before_third_step("MOVE 1:* Archive", self.MOVE):
            self.other.must("RENAME Archive Old")
        status, _, lines = self.copier.finish(b"c")
        self.assertRegex(lines[0], rb"COPYUID \d+ 1:2000 1:2000")
        self.assertEqual((status, sum(line.endswith(b" EXPUNGE") for line in lines), self.count("Old"), self.count("INBOX")), ("NO", 2000, 2000, 560))


class Crashes(InSteps):
    def visible(self, folder):
        """Counts the messages that a session can really select and find."""
        return len(self.wire_imap(self.user, folder).must("UID SEARCH ALL")[0].split()) - 2

    def before_commit(self, folder):
        return self.proxy.holding(self.COPY_END, b"", lambda: self.copier.send(f"c COPY 1:* {folder}\r\n".encode()))

    def test_a_crash_leaves_no_copy_before_the_commit_and_all_after_it(self):
        for _ in range(3):  # The commit itself moves only 10,000 rows.
            self.copier.must("COPY 1:* INBOX")
        with self.before_commit("Archive"):
            self.restart()
        self.assertEqual((self.count("Archive"), self.visible("Archive")), (0, 0))
        self.copier = self.wire_imap(self.user, "INBOX")
        with contextlib.ExitStack() as commit:
            commit.enter_context(self.before_commit("Archive"))
            with self.proxy.holding(self.COPY_END, b"", commit.close):
                self.restart()
        self.assertEqual((self.count("Archive"), self.visible("Archive")), (8 * self.COUNT, 8 * self.COUNT))
        self.server.kill9()
        status, said = self.server.check()
        self.server.restart()
        self.assertEqual(status, 0, said)

    def test_a_crash_in_a_move_leaves_each_message_in_one_folder(self):
        with self.before_third_step("MOVE 1:* Archive", self.MOVE):
            self.restart()
        self.wire_imap(self.user, "INBOX").must("MOVE 1:* Archive")
        self.assertEqual((self.visible("INBOX"), self.visible("Archive")), (0, self.COUNT))

    def test_only_an_unanswered_commit_ends_the_session(self):
        self.restart(**{"frontend.rpc_timeout": "3 s"})
        self.addCleanup(self.restart, **{"frontend.rpc_timeout": "30 s"})
        self.copier = self.wire_imap(self.user, "INBOX")
        with self.before_third_step():
            self.assertEqual(self.answer(), "NO [UNAVAILABLE]")
        with self.before_commit("Archive"):
            self.assertEqual((self.answer(), self.count("Archive")), ("BYE", 0))
        self.server.await_log(f"imap.copy_in_doubt.*{self.user}")


class DuringAnUpgrade(InSteps):
    settings = {**InSteps.settings, "cluster.level_max": "11"}

    def test_a_refused_copy_that_has_shown_messages_ends_the_session(self):
        with self.before_third_step():
            self.use_up_quota()
        self.assertEqual((self.answer(), self.count("Archive")), ("BYE", 2000))


class OlderLevels(InSteps):
    settings = {**InSteps.settings, "cluster.level_max": "9"}

    def purges_pass(self):
        """The shard's purges have run to their end once when the messages of a second deleted folder are listed."""
        c = self.wire_imap(self.user)
        for _ in range(2):
            name = f"Gone{next(NUMBERS)}"
            c.must(f"CREATE {name}")
            c.append(name, message(name))
            c.must(f"DELETE {name}")
            eventually(lambda: name in self.server.ctl("deleted", "list", self.user).stdout, "a purge")

    def test_a_copy_that_a_crash_or_an_outage_has_cut_keeps_what_it_has_shown(self):
        library = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not library:
            self.skipTest("not installed: libfaketime")
        self.server.environment = {"LD_PRELOAD": library[0], "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                                   "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        for minutes, folder, level in (25, "Archive", "9"), (50, "Sent", "10"):
            with self.before_third_step(f"COPY 1:* {folder}"):
                self.server.environment["FAKETIME"] = f"+{minutes}m"
                self.restart(**{"cluster.level_max": level})
            self.purges_pass()
            self.assertEqual(self.count(folder), 2000)
            self.copier = self.wire_imap(self.user, "INBOX")

        self.restart(**{"frontend.rpc_timeout": "5 s"})
        self.copier = self.wire_imap(self.user, "INBOX")
        with self.before_third_step("COPY 1:* Drafts"):
            self.assertEqual((self.answer(), self.count("Drafts")), ("BYE", 2000))


class Scripts(Pair):
    users = ("guest",)  # for all tests, since a user's first script takes five seconds

    def empty_guest(self):
        c = self.wire_imap("guest", "INBOX")
        c.must("UID STORE 1:* +FLAGS (\\Deleted)")
        c.must("CLOSE")
        return self.address("guest")

    def script(self, text, *options):
        require = 'require ["fileinto", "mailbox", "imap4flags", "copy", "editheader"];\n'
        self.server.ctl("sieve", "put", self.guest, *(options or ("--activate",)), stdin=require + text.replace("~/", self.theirs))

    def mine(self):
        """Without the notices of a script's problems."""
        return [s for s in self.subjects(self.guest, "INBOX") if s.startswith("m")]

    def test_fileinto_needs_p_and_sets_the_flags_that_the_rights_allow(self):
        self.script('if mailboxexists "~/Archive" { addflag "\\\\Seen"; } fileinto "~/Archive";'
                    'addheader "X-Edited" "yes"; fileinto :create :flags "\\\\Flagged work" "~/Lists/new";')
        self.grant("Archive", "ps")
        self.deliver(self.guest, message("m1", b"line\r\n" * 30_000))
        eventually(lambda: self.flags(self.owner, "Archive") == [{"\\Seen"}], "the copy")
        eventually(lambda: self.flags(self.owner, "Lists/new") == [{"\\Flagged", "work"}], "the edited copy")
        self.assertIn(b"X-Edited", self.fetched(self.owner, "Lists/new", "BODY.PEEK[HEADER]")[0])
        self.assertEqual(self.mine(), [])
        self.grant("Archive", "lrswi")
        self.deliver(self.guest, message("m2"))
        self.assertEqual((self.mine(), self.flags(self.guest, "INBOX")[0]), (["m2"], set()))
        self.assertEqual((self.subjects(self.owner, "Archive"), self.subjects(self.owner, "INBOX")), (["m1"], []))

    def test_a_script_finds_a_renamed_owner_by_its_old_address(self):
        self.script('fileinto "~/Archive"; fileinto :create "~/New";')
        renamed = "new-" + self.owner
        self.server.ctl("user", "rename", self.owner, renamed)
        self.deliver(self.guest, message("m1"))
        self.assertEqual(self.mine(), [])
        for folder in "Archive", "New":
            eventually(lambda: self.subjects(self.guest, f"Other Users/{renamed}/{folder}") == ["m1"], "the copy")

    def test_create_makes_no_folder_that_the_script_cannot_file_into(self):
        self.grant("Archive", "lrk")
        self.script('fileinto :create "~/Archive/a/b";')
        self.deliver(self.guest, message("m1"))
        self.assertEqual(self.mine(), ["m1"])
        self.assertEqual(self.wire_imap(self.owner).must('LIST "" "Archive/*"'), [])

    def test_mail_for_a_full_share_is_kept_once_for_the_scripts_owner(self):
        self.script('fileinto "~/Archive"; fileinto "~/INBOX"; if header :is "subject" "m2" { keep; }')
        self.fill(self.owner)
        for subject in "m1", "m2", "m3":
            self.deliver(self.guest, message(subject))
        eventually(lambda: "m3" in self.mine(), "the last copy")
        self.assertEqual(sorted(self.mine()), ["m1", "m2", "m3"])
        self.assertEqual((self.subjects(self.owner, "Archive"), self.subjects(self.owner, "INBOX")), ([], []))

    def test_a_script_at_an_event_copies_into_a_share(self):
        self.script('fileinto :copy :flags "\\\\Seen work" "~/Archive"; addheader "X-Edited" "yes"; fileinto :copy "~/Sent";', "--name", "events")
        self.grant("Archive", "lris")
        c = self.wire_imap(self.guest)
        c.must('SETMETADATA Sent (/shared/imapsieve/script "events")')
        c.append("Sent", message("m1"))
        self.assertEqual(self.flags(self.owner, "Archive"), [{"\\Seen"}])
        self.assertIn(b"X-Edited", self.fetched(self.owner, "Sent", "BODY.PEEK[HEADER]")[0])
        self.assertEqual(self.flags(self.guest, "Sent"), [set()])


if __name__ == "__main__":
    case.main()
