#!/usr/bin/env python3
"""Accounts move in from a real Courier, by its files and by IMAP and POP3."""
# Covers: deploy/admin/migration/** deploy/admin/readers/maildir/** deploy/admin/readers/protocols

import glob
import json

import account_view
import case
import courier
import unpacked
from moving_case import MovingCase, letter
from wire import Pop3

FOLDERS = ["INBOX.Sent", "INBOX.Entw&APw-rfe", "INBOX.R&-D", "INBOX.Parent.a:b c"]


class FromCourier(MovingCase):
    @classmethod
    def setUpClass(cls):
        cls.old = cls.enterClassContext(courier.Courier())
        super().setUpClass()

    def used_account(self, name: str) -> str:
        """POP3 and IMAP number its messages differently. Two have UTF-8 in their headers, which POP3 shows only in a wrapper."""
        old = self.old
        address = old.add_user(self.address(name))
        self.server.passwords.update(old.passwords)
        for subject in "fetched", "one", "Grüße", "Füße!":
            old.deliver(address, letter(subject))
        with Pop3(old.ports["pop3"]) as c:
            c.line()
            for command in f"USER {address}", f"PASS {old.passwords[address]}", "DELE 1", "QUIT":
                self.assertEqual(c.ask(command)[:3], b"+OK")
        with old.imap(address) as c:
            for folder in FOLDERS:
                c.must(f'CREATE "{folder}"')
                c.must(f'SUBSCRIBE "{folder}"')
                c.send(b'a APPEND "%s" (\\Answered $Label1) "01-Feb-2003 04:05:06 +0700" {%d}\r\n' % (folder.encode(), len(letter("filed"))))
                c.response()  # it has no LITERAL+
                c.send(letter("filed") + b"\r\n")
                self.assertEqual(c.finish(b"a")[0], "OK")
            for command in "SETACL INBOX.Sent anyone lr", "SELECT INBOX", r"STORE 2 +FLAGS (\Flagged work)":
                c.must(command)
        return address

    def shown(self, view):
        """Courier has no special uses and no scripts, and lists INBOX as a parent of subscribed folders."""
        return {"folders": {name: f for name, f in view["folders"].items() if name in FOLDERS + ["INBOX"]}, "pop3": view["pop3"],
                "subscribed": [name for name in view["subscribed"] if name in FOLDERS], "names": view["prefix"] + view["separator"]}

    def move(self, address: str, *options: str) -> str:
        """Imports, lets the user go on, and switches. Gives the first notes."""
        def run_import():
            result = json.loads(self.server.ctl("mail", "import", address, "--json", *options).stdout)
            return (result["added"], result["updated"], result["removed"]), str(result["notes"])
        counts, notes = run_import()
        self.assertEqual(counts, (7, 0, 0))
        self.assertEqual(run_import()[0], (0, 0, 0))
        self.old.deliver(address, letter("new"))
        with self.old.imap(address) as c:
            for command in "SELECT INBOX", r"STORE 1 +FLAGS (\Deleted)", "EXPUNGE", "STORE 1 -FLAGS (work)":
                c.must(command)
        before = self.old.view(address)
        self.assertEqual(run_import()[0], (1, 1, 1))
        self.server.ctl("mail", "compare", address, "--octets", *options)
        self.server.ctl("account", "switch", address, *options)
        self.assertEqual([uidl.split("-")[0] for uidl, _ in before["pop3"]], ["UID3", "UID4", "UID5"])
        self.assertEqual(self.shown(self.view(address)), self.shown(before))
        return notes

    def servers(self) -> list[str]:
        return [w for name, port in self.old.ports.items() for w in (f"--{name}", f"127.0.0.1:{port}")] + ["--tls", "off"]

    def files(self) -> list[str]:
        return ["--maildir", f"{self.old.vmail}/%u/Maildir", "--prefix", "INBOX."]

    def test_by_files_while_its_sessions_are_passed_on(self):
        address = self.used_account("ann")
        self.make_remote("files", self.servers() + self.files(), self.old.passwd(address))
        passed_on = account_view.view({name: self.server.ports[name] for name in self.old.ports}, address, self.password(address))
        self.assertEqual(passed_on, self.old.view(address))
        self.assertEqual(self.move(address).count("courierimapacl"), 1)

    def test_by_imap_and_pop3_with_the_users_passwords(self):
        address = self.used_account("bob")
        self.make_remote("imap", self.servers(), self.old.passwd(address))
        with open(f"{self.old.folder}/passwords", "w") as f:
            print(f"{address}:{self.old.passwords[address]}", file=f)
        self.assertNotIn("administrators", self.move(address, "--passwords", f.name))
        self.assertEqual(self.rights(address), {"Sent anyone": "lr"})

    def test_a_user_of_pop3_alone_keeps_the_uidls(self):
        address = self.old.add_user(self.address("cat"))
        self.server.passwords.update(self.old.passwords)
        for subject in "one", "two":
            self.old.deliver(address, letter(subject))
        before = self.old.view(address, "pop3")
        self.assertEqual(glob.glob(f"{self.old.maildir(address)}/courierimap*db"), [])
        self.make_remote("pop", self.files(), self.old.passwd(address))
        self.server.ctl("account", "switch", address)
        self.assertEqual(self.view(address)["pop3"], before["pop3"])


if __name__ == "__main__":
    unpacked.skip_unless_available("courier")
    case.main()
