#!/usr/bin/env python3
"""Which names get into the directory, and what can be done with those that the release before let in.

`names_e2e.py --write PROGRAM` makes that release's data directory (tests/data/levels/README.md)."""
# Covers: storage/directory deploy/admin/verbs/aliases deploy/admin/verbs/directory

import json
import os
import smtplib
import sys
import tarfile

import case
import pillarbox
from old_data_e2e import PACKED, wait_level
from remote import Remote
from sending import SendingCase, make_message, transact

ALICE = "alice@example.test"
STORED = ["example.org/", "x,y.org", "x" * 70 + ".org"]
UNREACHABLE = STORED + ["http://x.org", "x-.org", "[192.0.2.1]", "x／y.org", "ü" * 60 + ".org"]
REACHABLE = ["localhost", "under_score.test", "r3---sn.test", "x" * 63 + ".test", "Straße.test", "☃.test", "あ" * 30 + ".test"]
LONG_SENDER = "SRS0=hash=tt=a.test=" + "z" * 60 + "@second.test"  # its return address has no day, so it stays valid


def write(program: str) -> None:
    with Remote() as remote:
        server = pillarbox.Server(remote.settings(), program=program).start()
        try:
            wait_level(server, 8)
            server.add_domain()
            server.add_user(ALICE)
            for domain in STORED:
                server.ctl("domain", "add", "--no-dkim", domain)
                server.add_user(f"u@{domain}")
                server.ctl("alias", "add", f"a@{domain}", f"u@{domain}")
            server.ctl("alias", "add", "odd@example.test", "a(b@far.test")
            server.ctl("alias", "add", "out@example.test", "out@far.test")
            server.ctl("identity", "add", ALICE, "@example.org/")
            server.ctl("sender", "block", ALICE, "x@a&b.org")
            with smtplib.SMTP("127.0.0.1", server.ports["smtp"], "client.example.test") as smtp:
                smtp.sendmail(LONG_SENDER, ["out@example.test"], make_message())
            with open(os.path.join(server.data, "return-address"), "w") as f:
                f.write(remote.wait_messages()[0].sender)
            server.kill9()
            with tarfile.open(PACKED.format("names"), "w:xz") as packed:
                for name in sorted(os.listdir(server.data)):
                    if name.startswith(("node.id", "volume.mdb", "return-address")) and not name.endswith("-lock"):
                        packed.add(os.path.join(server.data, name), name)
        finally:
            server.abandon()


class Names(SendingCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.remote = Remote()
        cls.addClassCleanup(cls.remote.close)
        cls.server = pillarbox.Server({**cls.remote.settings(), "storage.undelete_retention": "1 h"})
        with tarfile.open(PACKED.format("names")) as packed:
            for member in packed:
                packed.extract(member, cls.server.data, set_attrs=False)
        cls.server.start()

    def refused(self, *argv: str, stdin: str = "password\n") -> str:
        result = self.server.ctl(*argv, stdin=stdin, check=False)
        self.assertEqual(result.returncode, 1, (argv, result.stdout, result.stderr))
        return result.stderr

    def test_a_domain_that_no_mail_can_reach_is_refused_with_the_reason(self) -> None:
        for domain in UNREACHABLE:
            self.assertRegex(self.refused("domain", "add", domain), "letters, digits|too long|with a dash")

    def test_no_other_verb_lets_such_a_name_in(self) -> None:
        bad = STORED[0]  # ours already, so it is not refused for being unknown
        for argv in (["domain", "rename", "example.test", bad], ["domain", "alias", bad, "example.test"], ["user", "add", f"n@{bad}"],
                     ["user", "add-many", bad, "1"], ["user", "import", f"n@{bad}"], ["user", "rename", ALICE, f"n@{bad}"],
                     ["user", "restore", "gone@example.test", "--as", f"n@{bad}"], ["alias", "add", f"@{bad}", ALICE],
                     ["alias", "add", "n@example.test", f"nobody@{bad}"], ["alias", "add-target", "--forward", ALICE, "x@far.test/"],
                     ["identity", "add", ALICE, "@far.test/"]):
            self.assertIn("only letters, digits, dashes and dots", self.refused(*argv))
        self.assertIn("must be quoted", self.refused("alias", "add", "n@example.test", "a,b@far.test"))
        self.assertIn("without quotes", self.refused("user", "add", '"n"@example.test'))
        self.assertIn("reserved for the bounces", self.refused("alias", "add", "srs0=n@example.test", ALICE))
        self.assertIn("each entry of --to must be", self.refused("route", "add", "r", "--to", "x-.org", "--direct"))
        self.assertIn("is not a valid domain name", self.refused("sender", "block", ALICE, "x@c&d.org"))
        for row, why in (({"address": "n@x,y.org", "password": "*"}, "is not a valid domain name"), ({"address": "SRS1=n@example.test", "password": "*"}, "bounces"),
                         ({"address": "n@example.test", "targets": ["a,b@far.test"]}, "no mail can be sent")):
            self.assertIn(why, self.refused("account", "import", "-", stdin=json.dumps(row)))

    def test_mail_reaches_every_name_that_is_taken(self) -> None:
        reader = self.new_user("reader")
        for domain in REACHABLE:
            self.server.ctl("domain", "add", "--no-dkim", domain)
            self.server.ctl("alias", "add", f"o'(hara)@{domain}", reader)
        smtp = self.smtp()
        smtp.ehlo()
        smtp.command_encoding = "utf-8"
        smtp.docmd("MAIL FROM:<> SMTPUTF8")
        self.assertEqual([domain for domain in REACHABLE if smtp.docmd(f'RCPT TO:<"o\'(hara)"@{domain}>')[0] != 250], [])
        self.server.ctl("alias", "add", "far@example.test", "<a@far.test>", '"a,b"@far.test', "a..b@[192.0.2.1]", "jörg@köln.test")

    def test_a_stored_target_that_is_no_address_is_named_gets_no_mail_and_can_be_removed(self) -> None:
        self.assertRegex(transact(self.smtp(), "", ["odd@example.test"], make_message()), "^550 5.1.3")
        self.assertIn("a(b@far.test is not an address", self.server.ctl("alias", "add-target", "odd@example.test", ALICE).stderr)
        self.server.ctl("alias", "remove-target", "odd@example.test", "a(b@far.test")
        self.server.ctl("identity", "remove", ALICE, "@example.org/")
        self.server.ctl("sender", "remove", ALICE, "x@a&b.org")

    def test_stored_names_are_listed_restored_renamed_and_removed(self) -> None:
        exported = self.server.ctl("account", "export", "--format", "json").stdout
        for domain in STORED:
            self.assertIn(f"u@{domain}", exported)
            self.assertIn(f"u@{domain}", self.server.ctl("user", "list", domain).stdout)
            self.assertIn(f"a@{domain}", self.server.ctl("user", "show", f"u@{domain}").stdout)
        backup = os.path.join(self.server.folder, "backup")
        self.server.ctl("backup", backup)
        restored = pillarbox.Server()
        restored.ctl("restore", "--from", backup)
        restored.start()
        self.addCleanup(restored.stop)
        _, moved, removed = STORED
        self.assertIn(f"u@{moved}", restored.ctl("user", "list").stdout)
        restored.ctl("user", "rename", f"u@{STORED[0]}", "renamed@example.test")
        restored.ctl("domain", "rename", moved, "xy.test", "--no-alias")
        self.assertIn("a@xy.test\tu@xy.test", restored.ctl("alias", "list").stdout)
        restored.ctl("alias", "remove", f"a@{removed}")
        restored.ctl("user", "remove", f"u@{removed}")
        restored.ctl("domain", "remove", removed)
        self.assertEqual([domain for domain in STORED if domain in restored.ctl("domain", "list").stdout], STORED[:1])

    def test_a_long_return_address_of_that_release_leads_back(self) -> None:
        with open(os.path.join(self.server.data, "return-address")) as f:
            self.assertRegex(transact(self.smtp(), "", [f.read()], make_message()), "^250 ")
        self.left_for(LONG_SENDER)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(sys.argv[2])
    else:
        case.main()
