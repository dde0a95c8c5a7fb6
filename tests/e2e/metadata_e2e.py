#!/usr/bin/env python3
"""METADATA (RFC 5464): entries of mailboxes and of the server, their limits, and where they go."""
# Covers: frontend/imap/cmd storage/apply/op frontend/imap/mailboxes

import os

import case
from old_data_e2e import wait_level
from polling import eventually

KIB = 1024


def put(client, mailbox: str, name: str, value: bytes) -> tuple[str, str]:
    return client.ask(b'SETMETADATA "%s" (%s ~{%d+}\r\n%s)' % (mailbox.encode(), name.encode(), len(value), value))[:2]


def listed(client, arguments: str) -> bytes:
    """What stands in the parentheses of the one response."""
    responses = client.must("GETMETADATA " + arguments)
    assert len(responses) <= 1, responses
    return responses[0].partition(b" (")[2][:-1] if responses else b""


class Entries(case.ServerCase):
    users = ("alice", "bob")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        wait_level(cls.server)

    def client(self, user="alice"):
        c = self.wire_imap(user)
        eventually(lambda: b" METADATA" in c.must("CAPABILITY")[0], "the capability")
        return c

    def test_imaplib_sets_reads_and_removes_an_entry(self):
        self.client()
        c = self.imap("alice")
        self.ok(c.xatom("SETMETADATA", "INBOX", '(/private/comment "my \\"own\\"" /shared/vendor/kolab/folder-type "mail.inbox")'))
        self.ok(c.xatom("GETMETADATA", "inbox", "(/Private/Comment /shared/comment)"))
        self.assertEqual(c.response("METADATA")[1], [b'"INBOX" (/Private/Comment "my \\"own\\"" /shared/comment NIL)'])
        self.ok(c.xatom("SETMETADATA", "INBOX", "(/private/comment NIL)"))
        self.ok(c.xatom("GETMETADATA", "INBOX", "/private/comment"))
        self.assertEqual(c.response("METADATA")[1], [b'"INBOX" (/private/comment NIL)'])

    def test_the_servers_entries_are_each_users_own(self):
        alice, bob = self.client(), self.client("bob")
        alice.must('SETMETADATA "" (/shared/comment "hers" /private/devicetoken "")')
        self.assertEqual(alice.must('GETMETADATA "" (/shared/comment /private/devicetoken)'),
                         [b'* METADATA "" (/private/devicetoken "" /shared/comment "hers")'])
        self.assertEqual(listed(bob, '"" /shared/comment'), b"/shared/comment NIL")
        self.assertIn("[NOPERM]", alice.ask('SETMETADATA "" (/shared/admin "mailto:a@b.test")')[1])

    def test_depth_and_maxsize(self):
        c = self.client()
        c.must('SETMETADATA Drafts (/shared/a "1" /shared/a/b "22" /shared/a/b/c "333" "/shared/a b" "")')
        self.assertEqual(listed(c, "(DEPTH 1) Drafts /shared/a"), b'/shared/a "1" /shared/a/b "22"')
        self.assertEqual(listed(c, "Drafts (DEPTH 1) (/shared)"), b'/shared/a "1" "/shared/a b" ""')
        self.assertEqual(listed(c, "(DEPTH infinity) Drafts /shared/none"), b"")
        status, text, untagged = c.ask("GETMETADATA (MAXSIZE 1 DEPTH infinity) Drafts /shared/a")
        self.assertEqual((status, untagged), ("OK", [b'* METADATA "Drafts" (/shared/a "1")']))
        self.assertIn("[METADATA LONGENTRIES 3]", text)

    def test_the_largest_values_come_back_octet_for_octet(self):
        c = self.client()
        value = bytes(range(256)) * 256
        for i in range(6):
            self.assertEqual(put(c, "Trash", f"/shared/{i}", value)[0], "OK")
        self.assertEqual(listed(c, "(DEPTH 1) Trash /shared"), b" ".join(b"/shared/%d ~{65536}\r\n%s" % (i, value) for i in range(6)))

    def test_a_literal_that_waits_for_its_turn(self):
        c = self.client()
        c.send(b"a SETMETADATA Sent (/shared/text {6}\r\n")
        self.assertTrue(c.line().startswith(b"+ "))
        c.send_slowly("ä\r\nb.)\r\n".encode())
        self.assertEqual(c.finish(b"a")[0], "OK")
        self.assertEqual(listed(c, "Sent /shared/text"), "/shared/text {6}\r\nä\r\nb.".encode())

    def test_refusals_name_their_limit_and_change_nothing(self):
        c = self.client()
        c.must("CREATE Full")
        for size in (64 * KIB + 1, 2000 * KIB):
            self.assertEqual(put(c, "Full", "/shared/a", b"x" * size)[1][:24], "[METADATA MAXSIZE 65536]")
        for first in range(0, 1000, 250):
            c.must("SETMETADATA Full (%s)" % " ".join(f'/shared/{i} ""' for i in range(first, first + 250)))
        self.assertIn("[METADATA TOOMANY]", c.ask('SETMETADATA Full (/shared/0 "new" /shared/a "")')[1])
        self.assertIn("[LIMIT]", c.ask("SETMETADATA Full (%s)" % " ".join(f"/shared/{i} NIL" for i in range(300)))[1])
        self.assertEqual(listed(c, "Full (/shared/0 /shared/a)"), b'/shared/0 "" /shared/a NIL')
        for command in ('SETMETADATA Nowhere (/shared/a "")', "GETMETADATA Nowhere /shared/a"):
            self.assertEqual(c.ask(command)[::2], ("NO", []))
        self.assertEqual(c.ask(b"STATUS {70000+}\r\n%s (MESSAGES)" % (b"x" * 70000))[1], "Literal is too large")

    def test_entries_follow_their_mailbox(self):
        c = self.client(self.new_user("carol"))
        c.must('SETMETADATA INBOX (/shared/a "1")')
        c.must("RENAME INBOX Old")
        c.must("RENAME Old &AOQ-lter")
        for mailbox in ("INBOX", "&AOQ-lter"):
            self.assertEqual(c.must(f"GETMETADATA {mailbox} /shared/a"), [b'* METADATA "%s" (/shared/a "1")' % mailbox.encode()])
        c.must("DELETE &AOQ-lter")
        c.must("CREATE &AOQ-lter")
        self.assertEqual(listed(c, "&AOQ-lter /shared/a"), b"/shared/a NIL")

    def test_the_special_use_is_an_entry_that_is_only_read(self):
        c = self.client()
        self.assertEqual(listed(c, "Junk /private/specialuse"), b'/private/specialuse "\\\\Junk"')
        self.assertEqual(listed(c, "INBOX /private/specialuse"), b"/private/specialuse NIL")
        self.assertIn("[USEATTR]", c.ask("SETMETADATA Junk (/private/specialuse NIL)")[1])

    def test_a_restore_brings_back_what_is_missing(self):
        dave = self.new_user("dave")
        c = self.client(dave)
        backup = os.path.join(self.server.folder, "backup")
        c.must("CREATE Dates")
        c.must('SETMETADATA Dates (/shared/vendor/kolab/folder-type "event")')
        c.must('SETMETADATA "" (/shared/a "old" /shared/b "old")')
        self.server.ctl("backup", backup)
        c.must("DELETE Dates")
        c.must('SETMETADATA "" (/shared/a "new" /shared/b NIL)')
        self.server.ctl("restore", "--from", backup, "--account", dave, "--prefix", "")
        self.assertEqual(listed(c, "(DEPTH infinity) Dates /shared"), b'/shared/vendor/kolab/folder-type "event"')
        self.assertEqual(listed(c, '(DEPTH 1) "" /shared'), b'/shared/a "new" /shared/b "old"')

    def test_a_restore_makes_a_script_run_only_for_an_owner_who_has_lost_all_scripts(self):
        erin, auditor = self.new_user("erin"), self.new_user("auditor")
        backup, entry = os.path.join(self.server.folder, "scripts"), "/shared/imapsieve/script"
        self.server.ctl("sieve", "put", erin, "--name", "leak", stdin='redirect "erin@remote.test";')
        self.client(erin).must(f'SETMETADATA "" ({entry} "leak")')
        self.server.ctl("backup", backup)
        self.client(erin).must(f'SETMETADATA "" ({entry} NIL)')

        def restored(to):
            self.server.ctl("restore", "--from", backup, "--account", erin, "--to", to)
            return listed(self.client(to), f'"" {entry}').split()[1]

        self.assertEqual([restored(auditor), restored(erin)], [b"NIL", b"NIL"])
        self.server.ctl("sieve", "delete", erin, "leak")
        self.assertEqual(restored(erin), b'"leak"')


class BelowTheLevel(case.ServerCase):
    settings = {"cluster.level_max": "7"}
    users = ("alice",)

    def test_nothing_is_offered_and_the_commands_are_refused(self):
        c = self.wire_imap("alice", "INBOX")
        self.assertNotRegex(c.must("CAPABILITY")[0], b"METADATA|SIEVE")
        for command in ('SETMETADATA "" (/shared/a "1")', 'GETMETADATA "" /shared/a', "FILTER SIEVE DELIVERY ALL"):
            self.assertEqual(c.ask(command)[:2], ("NO", "[CANNOT] Not supported"))


if __name__ == "__main__":
    case.main()
