#!/usr/bin/env python3
"""SORT and THREAD (RFC 5256, 5957, 5267): orders, threads, the cache of keys, and the budget of memory."""
# Covers: frontend/imap/sort frontend/imap/search

import re

import case
from polling import eventually

KEYS_READ = "pillarbox_imap_sort_keys_total"


def append(client, mailbox: str, *messages: tuple[int, str]) -> None:
    """Each message is the day of its arrival in January 2020 and its header."""
    for day, header in messages:
        client.append(mailbox, header.replace("\n", "\r\n").encode() + b"\r\n\r\nbody\r\n", f'"{day:02}-Jan-2020 00:00:00 +0000" ')


def answer(client, command: str) -> str:
    """What follows the name of the one response with the result."""
    (line,) = [line for line in client.must(command) if re.match(rb"\* (SORT|THREAD|ESEARCH)", line)]
    return re.sub(r'^\* \w+ ?(\(TAG "\w+"\) ?)?', "", line.decode())


class SortCase(case.ServerCase):
    users = ("alice",)

    def folder(self, name: str, *messages: tuple[int, str], user: str = "alice"):
        """A session that has selected a new folder with these messages."""
        c = self.wire_imap(user)
        eventually(lambda: b" ESORT" in c.must("CAPABILITY")[0], "the capability")
        c.must(f"CREATE {name}")
        append(c, name, *messages)
        c.must(f"SELECT {name}")
        return c

    def metric(self, name: str) -> int:
        return int(re.search(rf"^{name} (\d+)", self.server.get("/metrics")[1], re.M)[1])


class Orders(SortCase):
    def test_each_key_and_its_reverse(self):
        c = self.folder(
            "keys",
            (4, "Date: 2 Jan 2020 23:00 -0500\nSubject: Re: [list] banana\nFrom: Zed <a@x.test>\nTo: team: z@x.test;\nCc: b@x.test"),
            (3, "Date: 3 Jan 2020 03:00 +0000\nSubject: =?utf-8?q?=C3=A4pfel?=\nFrom: =?utf-8?q?=C3=96l?= <B@x.test>\nTo: Ann <u@x.test>"),
            (2, "Date: never\nSubject: BANANA (fwd)\nFrom: c@x.test\nCc: A@x.test, z@x.test"),
            (3, "Subject: " + "long " * 100 + "b\nFrom: a@y.test\nTo: b@x.test"),
            (1, "Date: 1 Jan 1960 00:00 +0000\nSubject: " + "long " * 100 + "a"))
        for criteria, order in (("ARRIVAL", "5 3 2 4 1"), ("REVERSE ARRIVAL", "1 2 4 3 5"), ("DATE", "5 3 4 2 1"), ("SIZE", "3 1 2 4 5"),
                                ("SUBJECT", "2 1 3 5 4"), ("REVERSE SUBJECT", "4 5 1 3 2"), ("SUBJECT DATE", "2 3 1 5 4"),
                                ("FROM", "5 1 4 2 3"), ("from reverse size from", "5 4 1 2 3"), ("TO", "3 5 4 1 2"), ("CC", "2 4 5 3 1"),
                                ("REVERSE CC", "1 3 2 4 5"), ("DISPLAYFROM", "5 4 3 2 1"), ("DISPLAYTO", "3 5 2 4 1")):
            self.assertEqual(answer(c, f"SORT ({criteria}) UTF-8 ALL"), order, criteria)

    def test_a_space_before_a_fold_counts_as_in_dovecot(self):
        c = self.folder("folds", *[(1, f"Subject: a{gap}b") for gap in (" ", " \t", " \n\t", "\n ")])
        self.assertEqual(answer(c, "SORT (SUBJECT FROM) UTF-8 ALL"), "3 1 2 4")
        self.assertEqual(answer(c, "THREAD ORDEREDSUBJECT UTF-8 ALL"), "(1 (2)(4))(3)")
        c = self.folder("folds8", (1, "Subject: ä b"), (1, "Subject: ä \n c"))
        self.assertEqual(answer(c, "SORT (SUBJECT) UTF-8 ALL"), "2 1")

    def test_controls_and_the_end_of_a_long_subject_count(self):
        blobs = "[list]" * 300
        c = self.folder("whole", *[(1, f"Subject: {subject}") for subject in ("!", "\x1b$B", f"{blobs} b", f"{blobs} a")])
        self.assertEqual(answer(c, "SORT (SUBJECT) UTF-8 ALL"), "2 1 4 3")

    def test_numbers_uids_searches_and_return_options(self):
        c = self.folder("options", *[(day, f"Subject: day {day}") for day in (9, 5, 6, 7, 1, 8)])
        c.must("STORE 1 +FLAGS.SILENT (\\Deleted)")
        c.must("EXPUNGE")
        for command, expected in (("SORT (ARRIVAL) US-ASCII ALL", "4 1 2 3 5"), ("UID SORT (ARRIVAL) US-ASCII 2:4", "5 3 4"),
                                  ('SORT (ARRIVAL) "utf-8" SUBJECT none', ""), ("THREAD REFS UTF-8 SUBJECT none", ""),
                                  ("THREAD REFS UTF-8 NOT UID 3", "(4)(1)(3)(5)"), ("UID THREAD REFS UTF-8 NOT UID 3", "(5)(2)(4)(6)"),
                                  ("SORT RETURN () (ARRIVAL) UTF-8 ALL", "ALL 4,1:3,5"),
                                  ("UID SORT RETURN (MIN MAX COUNT) (REVERSE ARRIVAL) UTF-8 ALL", "UID MIN 6 MAX 5 COUNT 5"),
                                  ("SORT RETURN (SAVE PARTIAL 1:2) (ARRIVAL) UTF-8 ALL", "PARTIAL (1:2 4,1)"),
                                  ("THREAD ORDEREDSUBJECT UTF-8 $", "(4)(1)")):
            self.assertEqual(answer(c, command), expected, command)
        self.assertRegex(answer(c, "SORT (ARRIVAL) UTF-8 MODSEQ 1"), r"^4 1 2 3 5 \(MODSEQ \d+\)$")

    def test_wrong_commands_are_refused(self):
        c = self.folder("wrong")
        for command in ("SORT () UTF-8 ALL", "SORT (REVERSE) UTF-8 ALL", "SORT (REVERSE REVERSE DATE) UTF-8 ALL", "SORT (DATES) UTF-8 ALL",
                        "SORT DATE UTF-8 ALL", "SORT (DATE) ALL", "SORT (DATE) UTF-8", "THREAD OTHER UTF-8 ALL", "THREAD REFS ALL"):
            self.assertEqual(c.ask(command)[0], "BAD", command)
        for command in ("SORT (DATE) unknown ALL", "THREAD REFS unknown ALL"):
            self.assertRegex(" ".join(c.ask(command)[:2]), r"^NO \[BADCHARSET")

    def test_threads_by_references_and_by_subject(self):
        c = self.folder(
            "threads",
            (1, 'Message-ID: <"a"@x>\nSubject: plans'),
            (2, "Message-ID: <b@x>\nSubject: other\nReferences: <absent@x>"),
            (3, "Message-ID: <c@x>\nSubject: Re: Plans"),
            (4, "Message-ID: <d@x>\nSubject: Re: other\nIn-Reply-To: <absent@x>"),
            (5, "Message-ID: <e@x>\nSubject: new plans\nReferences: <a@x>\n <lost@x>\nIn-Reply-To: <b@x>"),
            (6, "Message-ID: <f@x>\nReferences: <g@x>"),
            (7, "Message-ID: <g@x>\nReferences: <f@x>"))
        self.assertEqual(answer(c, "THREAD REFERENCES UTF-8 ALL"), "(1 (3)(5))((2)(4))(7 6)")
        self.assertEqual(answer(c, "THREAD REFS UTF-8 ALL"), "(3)((2)(4))(1 5)(7 6)")
        self.assertEqual(answer(c, "THREAD ORDEREDSUBJECT UTF-8 ALL"), "(1 3)(2 4)(5)(6 7)")

    def test_references_that_the_stored_record_has_no_room_for(self):
        many = "".join(f"\n <{number}@absent.example>" for number in range(20000))
        too_many = "".join(f"\n <{number:030}@absent.example>" for number in range(100000))
        signatures = "".join(f"DKIM-Signature: b={'x' * size}\n" for size in [900] * 9 + [9] * 40)
        c = self.folder("large", (1, "Message-ID: <a@x>"), (2, f"Message-ID: <b@x>\nReferences:{many}\n <a@x>"),
                        (3, f"{signatures}Message-ID: <a-rather-long-identifier@x>\nReferences: <a-missing-message@x> <b@x>"),
                        (4, f"References:{too_many}\nMessage-ID: <d@x>"), (5, "In-Reply-To: <d@x>"))
        self.assertEqual(answer(c, "THREAD REFERENCES UTF-8 ALL"), "(1 2 3)(4 5)")

    def test_a_search_by_numbers_makes_no_more_calls_than_one_by_uids(self):
        c = self.folder("calls", (1, "Subject: a"))
        for command in ("SEARCH LARGER 1", "SORT (DATE) UTF-8 LARGER 1"):
            before = self.metric("pillarbox_backend_calls_total")
            for _ in range(20):
                c.must(command)
            self.assertLess(self.metric("pillarbox_backend_calls_total") - before, 20 * 2.5, command)

    def test_later_sessions_read_only_the_keys_of_new_messages(self):
        first = self.folder("cached", *[(1, f"Subject: {subject}") for subject in "dbf"])
        self.assertEqual(answer(first, "UID SORT (SUBJECT) UTF-8 2:3"), "2 3")
        self.assertEqual(answer(first, "UID SORT (SUBJECT) UTF-8 ALL"), "2 1 3")
        before = self.metric(KEYS_READ)
        second = self.wire_imap("alice", "cached")
        self.assertEqual(answer(second, "SORT (SUBJECT) UTF-8 ALL"), "2 1 3")
        self.assertEqual(self.metric(KEYS_READ), before)
        append(second, "cached", (1, "Subject: a"), (1, "Subject: e"))
        second.must("STORE 2 +FLAGS.SILENT (\\Deleted)")
        second.must("EXPUNGE")
        self.assertEqual(answer(second, "SORT (SUBJECT) UTF-8 ALL"), "3 1 4 2")
        untagged = first.must("SORT (SUBJECT) UTF-8 ALL")  # it must not be told of the expunge yet
        self.assertEqual([line for line in untagged if b"SORT" in line or b"EXPUNGE" in line], [b"* SORT 4 1 5 3"])
        self.assertEqual(answer(first, "UID SORT (SUBJECT) UTF-8 ALL"), "4 1 5 3")
        self.assertEqual(self.metric(KEYS_READ), before + 2)

    def test_a_repeated_thread_follows_the_mailbox_and_each_sessions_numbers(self):
        first = self.folder("again", (1, "Subject: a"), (2, "Message-ID: <b@x>"), (3, "In-Reply-To: <b@x>"))
        second = self.wire_imap("alice", "again")
        self.assertEqual(answer(first, "THREAD REFS UTF-8 ALL"), "(1)(2 3)")
        cached = self.metric("pillarbox_imap_sort_cache_bytes")
        self.assertEqual(answer(first, "THREAD ORDEREDSUBJECT UTF-8 ALL"), "(1)(2 3)")
        self.assertGreater(self.metric("pillarbox_imap_sort_cache_bytes"), cached, "the answer is kept")
        second.must("STORE 1 +FLAGS.SILENT (\\Deleted)")
        second.must("EXPUNGE")
        for _ in range(2):
            self.assertEqual(answer(second, "THREAD REFS UTF-8 ALL"), "(1 2)")
            self.assertEqual(answer(first, "THREAD REFS UTF-8 ALL"), "(2 3)")  # it still counts the expunged message
            self.assertEqual(answer(second, "UID THREAD REFS UTF-8 ALL"), "(2 3)")
        append(second, "again", (4, "In-Reply-To: <b@x>"))
        self.assertEqual(answer(second, "UID THREAD REFS UTF-8 ALL"), "(2 (3)(4))")
        self.assertEqual(answer(second, "UID THREAD ORDEREDSUBJECT UTF-8 ALL"), "(2 (3)(4))")
        self.assertEqual(answer(second, "UID THREAD REFS UTF-8 UID 3:4"), "((3)(4))")

    def test_folders_of_the_same_name_or_number_have_their_own_orders(self):
        for user in ("carol", "dave"):
            self.new_user(user)
        for user, subjects, order in (("carol", "ab", "1 2"), ("dave", "ba", "2 1"), ("carol", "ba", "2 1")):
            c = self.folder("same", *[(1, f"Subject: {subject}") for subject in subjects], user=user)
            self.assertEqual(answer(c, "SORT (SUBJECT) UTF-8 ALL"), order, user)
            c.must("DELETE same")

    def test_a_guest_gets_the_owners_order_until_the_right_is_revoked(self):
        owner = self.folder("team", *[(1, f"Subject: {subject}") for subject in "cab"])
        owner.must(f"SETACL team {self.new_user('erin')} lr")
        self.assertEqual(answer(owner, "SORT (SUBJECT) UTF-8 ALL"), "2 3 1")
        guest = self.wire_imap("erin")
        guest.must("ENABLE IMAP4rev2 UTF8=ACCEPT")
        guest.compress()
        guest.must(f'EXAMINE "Other Users/{self.address("alice")}/team"')
        self.assertEqual(answer(guest, "SORT (SUBJECT) UTF-8 ALL"), "2 3 1")
        self.assertEqual(answer(guest, "THREAD REFS UTF-8 ALL"), "(1)(2)(3)")
        owner.must(f"DELETEACL team {self.address('erin')}")
        status, _, untagged = guest.ask("SORT (SUBJECT) UTF-8 ALL")
        self.assertEqual((status, [line for line in untagged if b"SORT" in line]), ("NO", []))

    def test_keys_that_fill_several_pages(self):
        c = self.folder("pages", *[(1, f"Subject: {'x' * 900}{letter}") for letter in "bca"])
        for _ in range(7):
            c.must("COPY 1:* pages")
        self.assertEqual(answer(c, "SORT (SUBJECT) UTF-8 ALL").split(), [str(n) for first in (3, 1, 2) for n in range(first, 385, 3)])


class Budget(SortCase):
    settings = {"imap.memory_budget": "1 MiB"}

    def test_a_command_that_can_never_fit_is_refused_and_gives_its_memory_back(self):
        c = self.folder("large", (1, f"Subject: {'x' * 900}"))
        for _ in range(8):
            c.must("COPY 1:* large")
        self.assertRegex(" ".join(c.ask("SORT (SUBJECT) UTF-8 ALL")[:2]), r"^NO \[LIMIT\] .*memory")
        self.assertEqual(self.metric("pillarbox_imap_budget_refusals_total"), 1)
        for _ in range(2):  # these keys fit the budget, but not its cache
            self.assertEqual(answer(c, "SORT RETURN (COUNT) (SUBJECT) UTF-8 1:160"), "COUNT 160")
        self.assertEqual(self.metric("pillarbox_imap_sort_cache_bytes"), 0)
        self.assertEqual(answer(c, "SORT RETURN (ALL) (DATE) UTF-8 ALL"), "ALL 1:256")
        self.assertGreater(self.metric("pillarbox_imap_sort_cache_bytes"), 0)
        self.assertEqual(self.metric("pillarbox_imap_budget_used_bytes"), 0)

    def test_commands_that_outgrow_their_first_grants_take_turns(self):
        c = self.folder("turns", (1, f"Subject: {'x' * 100}"))
        for _ in range(10):  # two commands can begin, but only one can finish
            c.must("COPY 1:* turns")
        sessions = [self.wire_imap("alice", "turns") for _ in range(6)]
        before = self.metric(KEYS_READ)
        for session in sessions:
            session.send(b"a SORT RETURN (ALL) (SUBJECT) UTF-8 ALL\r\n")
        for session in sessions:
            self.assertEqual(session.finish(b"a")[::2], ("OK", [b'* ESEARCH (TAG "a") ALL 1:1024']))
        self.assertLess(self.metric(KEYS_READ) - before, 6 * 1024, "those that waited found the keys in the cache")


if __name__ == "__main__":
    case.main()
