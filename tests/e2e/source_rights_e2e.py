#!/usr/bin/env python3
"""The rights of shared folders move in from a real Dovecot, and nobody gets more than there."""
# Covers: deploy/admin/migration/** deploy/admin/readers/protocols

import case
import dovecot
from moving_case import MovingCase, letter

NFD = "Cafe&AwE-"


class Rights(MovingCase):
    settings = {"imap.shared_prefix": "Shares"}

    def setUp(self):
        """Each test has a domain and a Dovecot of its own."""
        self.domain = self._testMethodName.split("_")[1] + ".test"
        self.server.add_domain(self.domain)
        self.old = dovecot.Dovecot("mdbox", sharing=True)
        self.addCleanup(self.old.stop)

    def remote_users(self, *names: str) -> list[str]:
        addresses = [self.old.add_user(f"{name}@{self.domain}") for name in names]
        self.old.start()
        self.make_remote(self.domain.split(".")[0], self.old.source_options(), self.old.passwd())
        self.server.passwords.update(self.old.passwords)
        return addresses

    def share(self, owner: str, acls: dict[str, dict[str, str]]) -> None:
        with self.old.imap(owner) as c:
            for folder, acl in acls.items():
                c.ask(f"CREATE {folder}")
                c.append(folder, letter(folder))
                for identifier, letters in acl.items():
                    c.must(f'SETACL {folder} "{identifier}" "{letters}"')

    @staticmethod
    def my_rights(client, folder: str) -> set[str]:
        status, _, lines = client.ask(f'MYRIGHTS "{folder}"')
        return set(lines[-1].decode().split()[-1].strip('"')) - set("cd") if status == "OK" else set()

    def test_kept_rights_follow_the_source_and_count_only_after_the_switch(self):
        ann, bob, cat = self.remote_users("ann", "bob", "cat")
        local = self.server.add_user(f"local@{self.domain}")
        self.share(ann, {"INBOX": {bob: "lr", local: "lr"}, "Team/Plans": {bob: "lrwsti", cat: "lr"}, NFD: {"authenticated": "lr", cat: "l"}})
        with self.old.imap(bob) as c:
            for name in f"Other Users/{ann}/Team/Plans", f"Other Users/{ann}/INBOX":
                c.must(f'SUBSCRIBE "{name}"')
        with self.old.managesieve(bob) as c:
            c.install(f'require "fileinto"; fileinto "Other Users/{ann}/Team/Plans";')
        self.server.ctl("mail", "import", ann, "--dry-run")
        self.assertEqual(self.rights(ann), {})
        result = self.run_import(self.domain)
        self.assertEqual(result["added"], 3)  # bob and cat get none of ann's
        self.assertIn("the script 'main' seems to name a folder below 'Other Users/'", result["notes"])
        kept = {"INBOX bob": "lr", "INBOX local": "lr", "Cafe\u0301 anyone": "lr", "Cafe\u0301 cat": "l"}
        self.assertEqual(self.rights(ann), {**kept, "Team/Plans bob": "lrwsti", "Team/Plans cat": "lr"})
        c = self.wire_imap(local)
        self.assertEqual(c.ask(f'EXAMINE "Shares/{ann}/INBOX"')[0], "NO")
        self.assertNotIn(b"Shares", b"".join(c.must('LIST "" *')))

        with self.old.imap(ann) as c:
            c.must(f"DELETEACL Team/Plans {cat}")
        self.run_import(ann)
        self.assertEqual(self.rights(ann), {**kept, "Team/Plans bob": "lrwsti"})
        with self.old.imap(ann) as c:  # only the run under the hold sees these
            c.must(f"SETACL Team/Plans {bob} lrs")
            c.must(f"SETACL INBOX {cat} lr")
            c.must(f"DELETEACL INBOX {local}")
        self.server.ctl("account", "switch", self.domain)
        del kept["INBOX local"]
        self.assertEqual(self.rights(ann), {**kept, "Team/Plans bob": "lrs", "INBOX cat": "lr"})
        c = self.wire_imap(bob, f"Shares/{ann}/Team/Plans")
        self.assertIn(b"Subject: Team/Plans", b"".join(c.must("FETCH 1 BODY.PEEK[]")))
        self.assertEqual(sorted(line.split(b'"/" ')[1].strip(b'"\r\n').decode() for line in c.must('LSUB "" Shares/*')),
                         [f"Shares/{ann}/INBOX", f"Shares/{ann}/Team/Plans"])
        self.assertEqual(list(self.view(bob)["folders"]), ["INBOX"])
        self.assertEqual(self.wire_imap(cat).ask(f'EXAMINE "Shares/{ann}/{NFD}"')[0], "NO")

    def test_lost_rights_are_named_and_give_nobody_more(self):
        with open(f"{self.old.folder}/global", "w") as f:
            f.write(f"Global authenticated l\nGlobal owner lrwstipekxa\nGlobal user={dovecot.MASTER} lra\n")
        with open(self.old.config_file, "a") as f:
            f.write(dovecot.by_version("plugin {\n  acl = vfile:%s/global\n}\n", "acl_global_path = %s/global\n") % self.old.folder)
        ann, bob, cat = self.remote_users("ann", "bob", "cat")
        self.old.add_user(cat, fields="userdb_acl_groups=staff")
        late, far = self.old.add_user(f"late@{self.domain}"), self.server.add_user("far")
        acls = {"Negative": {"anyone": "lrw", f"-{cat}": "r", bob: "lrw", f"-{bob}": "w"}, "Group": {"anyone": "lr", "$staff": "l", bob: "lr"},
                "Override": {cat: "lrw", "!$staff": "l"}, "Far": {far: "lr", "bob": "lr"}, "Late": {"anyone": "lr", late: "l"}, "Global": {bob: "lr"}}
        self.share(ann, acls)
        notes = self.run_import(ann)["notes"]
        self.assertEqual(self.rights(ann), {"Negative anyone": "lw", "Negative bob": "lr", "Group anyone": "l", "Group bob": "lr", "Override cat": "l",
                                            "Late anyone": "l", "Global bob": "l"})
        for note in (f"Negative: the rights 'r' of -{cat} are not kept: negative rights are not supported", "Group: the rights 'l' of $staff", "'r' of anyone",
                     f"Override: the rights 'rw' of {cat}", f"of {far} are not kept: the grantee is not a user of the owner's domain",
                     "Far: the rights 'lr' of bob are not kept: no user has", f"of {late}", f"Global: the rights 'r' of {bob}"):
            self.assertIn(note, notes)
        self.assertNotIn(dovecot.MASTER, notes)
        self.server.ctl("account", "switch", self.domain)
        self.server.add_user(late)
        for guest in bob, cat, late:
            with self.old.imap(guest) as there:
                here = self.wire_imap(guest)
                for folder in acls:
                    self.assertLessEqual(self.my_rights(here, f"Shares/{ann}/{folder}"), self.my_rights(there, f"Other Users/{ann}/{folder}"), (guest, folder))
        self.assertEqual(self.my_rights(self.wire_imap(bob), f"Shares/{ann}/Negative"), set("lr"))
        self.assertEqual(self.my_rights(self.wire_imap(far), f"Shares/{ann}/Far"), set())

    def test_names_are_login_names_and_anyone_may_be_forbidden(self):
        ann, bob = self.remote_users("ann", "bob")
        self.server.ctl("user", "login", bob, "web7")
        self.share(ann, {"INBOX": {"web7": "lr", "anyone": "lrw"}})
        self.run_import(ann)
        self.assertEqual(self.rights(ann), {"INBOX bob": "lr", "INBOX anyone": "lrw"})
        self.server.ctl("share", "anyone", self.domain, "--max", "0")
        self.share(ann, {"INBOX": {"anyone": "lr"}})
        self.assertIn("of anyone are not kept: they exceed a limit", self.run_import(ann)["notes"])
        self.assertEqual(self.rights(ann), {"INBOX bob": "lr"})


if __name__ == "__main__":
    dovecot.skip_unless_available()
    case.main()
