#!/usr/bin/env python3
"""An account is served by a real Cyrus and then moves in, in both of Cyrus's namespaces."""
# Covers: deploy/admin/migration/** deploy/admin/readers/protocols frontend/source frontend/proxy

import case
import cyrus
import unpacked
from moving_case import MovingCase, letter
from polling import eventually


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
        with old.imap(guest) as c:
            c.must(f'SUBSCRIBE "{old.shared_name(name, "Sent")}"')
        self.make_remote(name, old.source_options(), old.passwd())
        self.assertEqual(self.changes(guest), (0, 0, 0))
        self.assertEqual(self.changes(owner), (5, 0, 0))
        self.assertEqual(self.changes(owner), (0, 0, 0))
        self.server.passwords.update(old.passwords)
        self.deliver(owner, letter("new"))
        eventually(lambda: len(old.view(owner)["pop3"]) == 5, "the delivery to Cyrus")
        self.assertEqual(self.view(owner), old.view(owner))
        with self.wire_imap(owner) as c:
            for command in "SELECT INBOX", r"UID STORE 2 +FLAGS (\Deleted)", "EXPUNGE", r"UID STORE 3 +FLAGS (\Seen)":
                c.must(command)
        self.assertEqual(self.changes(owner), (1, 1, 1))
        self.server.ctl("mail", "compare", owner, "--octets")
        before = old.view(owner)
        self.server.ctl("account", "switch", "--all")
        self.assertEqual(self.view(owner), before)
        self.assertEqual(self.view(guest), old.view(guest))
        self.assertRegex(b"".join(self.wire_imap(owner).must(f"GETACL {sent}")).decode(), f'{guest}"? "?lr\\b')
        shared = old.separator.join(["Other Users", owner.replace(old.separator, "^"), "Sent"])
        c = self.wire_imap(guest, shared)
        self.assertIn(b"Subject: shared", b"".join(c.must("FETCH 1 BODY.PEEK[]")))
        self.assertIn(shared.encode(), b"".join(c.must('LSUB "" *')))

    def test_rights_never_widen_and_scripts_keep_odd_names(self):
        with cyrus.Cyrus(modern=True) as old:
            owner, dan, eve = (old.add_user(self.address(name)) for name in ("cat", "dan", "eve"))
            acls = {"Plus": [("anyone", "p")], "Minus": [("anyone", "lr"), (f"-{eve}", "r"), (dan, "lrsw"), (f"-{dan}", "w")],
                    "Adds": [("anyone", "lr"), (dan, "i")], "Far": [("far@other.test", "lr"), (dan, "lrte")]}
            with old.imap(owner) as c:
                for folder, acl in acls.items():
                    c.must(f"CREATE {folder}")
                    for identifier, letters in acl:
                        c.must(f'SETACL {folder} "{identifier}" {letters}')
            scripts = {'a "b" c': b"keep;", "d\\e": b"stop;", 'f"': b"discard;"}
            with old.managesieve(owner) as c:
                for name, text in scripts.items():
                    c.must("PUTSCRIPT", name.encode(), text)
                c.must("SETACTIVE", b'a "b" c')
            self.make_remote("rights", old.source_options(), old.passwd())
            notes = self.run_import(owner)["notes"]
            self.assertEqual(self.rights(owner), {"Minus anyone": "l", "Minus dan": "lrs", "Adds anyone": "lr", "Adds dan": "i", "Far dan": "lrte"})
            for note in "Plus: the rights 'p' of anyone", f"Minus: the rights 'r' of -{eve}", f"Adds: {dan} does not get", "of far@other.test":
                self.assertIn(note, notes)
            with old.imap(owner) as c:
                c.must(f"DELETEACL Far {dan}")
            self.server.ctl("account", "switch", "--all")
            self.server.passwords.update(old.passwords)
            self.assertNotIn("Far dan", self.rights(owner))
            self.assertEqual(self.wire_imap(eve).ask(f'EXAMINE "Other Users/{owner}/Minus"')[0], "NO")
            view = self.view(owner)
            self.assertEqual((view["scripts"], view["active_script"]), (scripts, 'a "b" c'))

    def test_with_the_prefix_inbox(self):
        with cyrus.Cyrus() as old:
            self.move(old, "ann")

    def test_without_a_prefix(self):
        with cyrus.Cyrus(modern=True) as old:
            self.move(old, "bob")


if __name__ == "__main__":
    unpacked.skip_unless_available("cyrus")
    case.main()
