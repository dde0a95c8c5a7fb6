#!/usr/bin/env python3
"""An account moves in from a real Cyrus by IMAP, POP3 and ManageSieve, in both of Cyrus's namespaces."""

import case
import cyrus
from moving_case import MovingCase, letter


class FromCyrus(MovingCase):
    def move(self, old: cyrus.Cyrus, name: str) -> None:
        owner, guest = old.add_user(self.address(name)), old.add_user(self.address(name + "-guest"))
        sent, nested = old.name("Sent"), old.name("Projekte", "&ANw-bersicht")
        with old.imap(owner) as c:
            for n in range(4):
                c.append("INBOX", letter(f"n{n}"), '(\\Answered $Label1) "01-Feb-2003 04:05:06 +0700" ')
            for command in f"CREATE {sent} (USE (\\Sent))", f"CREATE {nested}", f"SUBSCRIBE {nested}", f"SETACL {sent} {guest} lr":
                c.must(command)
            c.append(sent, letter("shared"))
        with old.managesieve(owner) as c:
            c.install("keep;")
        self.make_remote(name, old.source_options(), old.passwd())
        self.assertEqual(self.changes(guest), (0, 0, 0))
        self.assertEqual(self.changes(owner), (5, 0, 0))
        self.assertEqual(self.changes(owner), (0, 0, 0))
        with old.imap(owner) as c:
            c.append("INBOX", letter("new"))
            for command in "SELECT INBOX", r"UID STORE 2 +FLAGS (\Deleted)", "EXPUNGE", r"UID STORE 3 +FLAGS (\Seen)":
                c.must(command)
        self.assertEqual(self.changes(owner), (1, 1, 1))
        self.server.ctl("mail", "compare", owner, "--octets")
        before = old.view(owner)
        self.server.ctl("account", "switch", "--all")
        self.server.passwords.update(old.passwords)
        self.assertEqual(self.view(owner), before)
        self.assertEqual(self.view(guest), old.view(guest))
        self.assertRegex(b"".join(self.wire_imap(owner).must(f"GETACL {sent}")).decode(), f'{guest}"? "?lr\\b')

    def test_with_the_prefix_inbox(self):
        with cyrus.Cyrus() as old:
            self.move(old, "ann")

    def test_without_a_prefix(self):
        with cyrus.Cyrus(modern=True) as old:
            self.move(old, "bob")


if __name__ == "__main__":
    cyrus.skip_unless_available()
    case.main()
