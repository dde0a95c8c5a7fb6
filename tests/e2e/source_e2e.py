#!/usr/bin/env python3
"""`source add` looks at a real Dovecot, and `mail import` reads accounts from it by IMAP, POP3 and ManageSieve."""
# Covers: deploy/admin/migration/** deploy/admin/readers deploy/admin/readers/protocols frontend/source frontend/imap_syntax deploy/admin/verbs/directory

import glob
import os
import re

import case
import dovecot
from moving_case import MovingCase, letter
from polling import eventually


class DovecotCase(MovingCase):
    options = {}

    @classmethod
    def setUpClass(cls):
        cls.old = dovecot.Dovecot(**cls.options)
        cls.addClassCleanup(cls.old.stop)
        cls.old.start()
        super().setUpClass()

    def remote_user(self, name: str) -> str:
        address = self.old.add_user(name)
        self.make_remote("old", self.old.source_options(), self.old.passwd(name))
        return address

    def file_of(self, address: str, subject: str) -> str:
        def has_it(path: str) -> bool:
            with open(path, "rb") as f:
                return f"Subject: {subject}".encode() in f.read()
        return next(filter(has_it, glob.glob(f"{self.old.home(address)}/Maildir/[cn][ue][rw]/*")))

    def assert_moves_whole(self, address: str) -> None:
        """The switch makes a last run. The source must show afterwards what it showed before."""
        before = self.old.view(address)
        self.server.ctl("account", "switch", address)
        self.server.passwords.update(self.old.passwords)
        self.assertEqual(self.view(address), before)
        self.assertEqual(self.old.view(address), before)


class Maildir(DovecotCase):
    options = {"sharing": True, "tls": True, "config": "auth_mechanisms = plain cram-md5 apop\n"}

    def test_add_names_what_we_lack_and_only_warns_of_faults(self):
        old, address = self.old, self.old.add_user("tried")
        r = self.server.ctl("source", "add", "tried", *old.source_options(), "--try", address)
        self.assertEqual(r.stderr, "")
        extensions = re.search(r"IMAP: .* extensions .*: (.*)", r.stdout)[1].split()
        self.assertIn("SNIPPET=FUZZY", extensions)
        self.assertFalse({"IDLE", "SORT", "ACL", "STARTTLS", "IMAP4rev1"} & set(extensions))
        self.assertRegex(r.stdout, r"IMAP: .* log in .*: CRAM-MD5\n(.*\n)*POP3: .* log in .*: APOP CRAM-MD5\n")
        self.assertIn("IMAP: the server refused the login", self.server.ctl("source", "add", "nobody", *old.source_options(), "--try", "no@x.test").stderr)
        untrusted = self.server.ctl("source", "add", "untrusted", "--imap", f"imaps://127.0.0.1:{old.ports['imaps']}", "--lmtp",
                                    f"127.0.0.1:{old.ports['pop3']}", "--ca-file", self.server.ca).stderr
        self.assertRegex(untrusted, r"IMAP: .*not trusted\n.*LMTP: the server's answer is not as expected: \+OK")
        for form in (), ("--json",):
            self.assertNotIn(dovecot.MASTER_PASSWORD, self.server.ctl("source", "list", *form).stdout)

    def test_an_account_moves_changes_and_moves_again(self):
        old, address, guest = self.old, self.remote_user("ann"), self.old.add_user("ann-guest")
        odd = '"' + old.name("Projekte", "&ANw-ber \\\"x\\\" {5}") + '"'
        with old.imap(guest) as c:
            c.append("INBOX", letter("the guest's"))
            c.must(f"SETACL INBOX {address} lr")
        with old.managesieve(address) as c:
            c.must("PUTSCRIPT", 'a "spare" one', b"# OK\r\nkeep;\r\n")
            c.install("keep;")
        with old.imap(address) as c:
            for n in range(5):
                c.append("INBOX", letter("duplicate" if n in (2, 3) else f"n{n}", ".\r\n* BYE {3}"), '(\\Flagged $Label1) "01-Feb-2003 04:05:06 +0700" ')
            for command in f"CREATE {odd}", f"SUBSCRIBE {odd}", f"CREATE {old.name('Sent')}", "SELECT INBOX", f"UID COPY 1:2 {odd}":
                c.must(command)
            c.append(old.name("Sent"), letter("large", "a line\r\n" * 30000))
        self.assertEqual(self.changes(address), (8, 0, 0))
        self.assertEqual(self.changes(address), (0, 0, 0))
        self.assertIn("ann@example.test", self.server.ctl("source", "remove", "old", check=False).stderr)
        with old.imap(address) as c:
            for command in "SELECT INBOX", r"UID STORE 3 +FLAGS (\Deleted)", "EXPUNGE", r"UID STORE 1 FLAGS (\Seen)":
                c.must(command)
        old.deliver(address, letter("new"))
        self.assertEqual(self.changes(address), (1, 1, 1))
        self.assert_moves_whole(address)

    def test_pop3_keeps_an_order_and_uidls_of_its_own(self):
        address = self.remote_user("pop")
        with self.old.imap(address) as c:
            for subject in "one", "two", "six":
                c.append("INBOX", letter(subject))
        maildir = f"{self.old.home(address)}/Maildir"
        with open(f"{maildir}/dovecot-uidlist", "r+") as f:
            text = re.sub(r"(?m)^([123]) (?=.*:)", lambda m: f"{m[1]} Pold-{m[1]} O{4 - int(m[1])} ", f.read())
            f.seek(0)
            f.write(text)
        for index in glob.glob(f"{maildir}/dovecot.index*"):
            os.remove(index)
        self.assertEqual([uidl for uidl, _ in self.old.view(address)["pop3"]], ["old-3", "old-2", "old-1"])
        self.run_import(address)
        self.old.deliver(address, letter("new"))
        self.assertEqual(self.changes(address), (1, 0, 0))
        self.assert_moves_whole(address)

    def test_a_file_that_dovecot_cannot_read_is_named_and_stops_nothing_else(self):
        address = self.remote_user("bad")
        for n in range(4):
            self.old.deliver(address, letter(f"n{n}"))
        self.old.view(address)
        os.chmod(self.file_of(address, "n1"), 0)
        result = self.run_import(address, status=1)
        self.assertEqual(result["added"], 3)
        self.assertRegex(result["problems"], "UID 2 .* does not return the message")
        os.chmod(self.file_of(address, "n1"), 0o600)
        self.assertEqual(self.changes(address)[0], 1)
        self.assert_moves_whole(address)


class WithoutLastingModseq(DovecotCase):
    options = {"layout": "fs", "config": dovecot.by_version("mail_location = maildir:~/Maildir:LAYOUT=fs:INDEX=MEMORY\n", "mail_index_path = MEMORY\n")}

    def test_a_changed_flag_is_found(self):
        address = self.remote_user("ann")
        self.old.deliver(address, letter("one"))
        self.assertEqual(self.changes(address), (1, 0, 0))
        with self.old.imap(address) as c:
            c.must("SELECT INBOX")
            c.must(r"STORE 1 FLAGS (\Seen)")
        self.assertEqual(self.changes(address), (0, 1, 0))

    def test_a_folder_that_lies_too_deep_is_named_with_the_limit(self):
        address = self.remote_user("deep")
        self.old.deliver(address, letter("one"))
        with self.old.imap(address) as c:
            c.must("CREATE " + "/".join("a" * 17))
        result = self.run_import(address, status=1)
        self.assertEqual(result["added"], 1)
        self.assertIn("at most 16 levels", result["problems"])


class MasterWithoutRights(DovecotCase):
    options = {"layout": "mdbox", "plugins": ("acl",),
               "config": dovecot.by_version("plugin {\n  acl = vfile\n}\n", "acl_driver = vfile\nprotocol imap {\n  acl_user = mover\n}\n")}

    def test_the_account_does_not_count_as_empty(self):
        address = self.remote_user("ann")
        self.old.deliver(address, letter("one"))
        self.assertIn("acl_user", self.server.ctl("source", "add", "tried", *self.old.source_options(), "--try", address).stderr)
        self.assertRegex(self.run_import(address, status=1)["problems"], "IMAP: the server .*acl_user")
        self.assertEqual(self.server.ctl("account", "switch", address, check=False).returncode, 1)


class Virtual(DovecotCase):
    location = dovecot.by_version("location = virtual:~/virtual", "mail_driver = virtual\n  mail_path = ~/virtual")
    options = {"layout": "mdbox", "plugins": ("virtual",), "config": f"namespace virtual {{\n  prefix = Virtual/\n  separator = /\n  {location}\n}}\n"}

    def test_a_virtual_folder_is_noted_and_goes_when_the_source_hides_it(self):
        address = self.remote_user("ann")
        self.old.deliver(address, letter("one"))
        folder = f"{self.old.home(address)}/virtual/All"
        os.makedirs(folder)
        with open(f"{folder}/dovecot-virtual", "w") as f:
            f.write("INBOX\n  all\n")
        for path in folder, os.path.dirname(folder):
            os.chown(path, self.old.owner, self.old.owner)
        result = self.run_import(address)
        self.assertEqual((result["added"], re.findall(r"(\S+) may be virtual", result["notes"])), (2, ['"Virtual/All"']))
        self.old.halt()
        with open(self.old.config_file, "a") as f:
            f.write("namespace virtual {\n  hidden = yes\n  list = no\n}\n")
        self.old.start()
        self.assertEqual(self.changes(address), (0, 0, 1))


class WithFiles(DovecotCase):
    def test_the_files_give_the_bodies_and_without_managesieve_the_scripts(self):
        old, address = self.old, self.old.add_user("ann")
        home = f"{old.vmail}/%d/%n"
        files = ["--maildir", f"{home}/Maildir", "--scripts", f"{home}/sieve", "--active-script", f"{home}/.dovecot.sieve"]
        self.make_remote("old", old.source_options("imap", "pop3") + files, old.passwd())
        with old.managesieve(address) as c:
            c.install("keep;")
        with old.imap(address) as c:
            c.must(f"CREATE {old.name('Lists', 'News')}")
            for folder in "INBOX", old.name("Lists", "News"):
                for n in range(3):
                    c.append(folder, letter(f"n{n}"))
        old.deliver(address, letter("with a NUL", "a\0b"))
        self.assertEqual(self.changes(address), (7, 0, 0))
        eventually(lambda: " body_count=1 " in old.log(), "a session that has fetched only the message with a NUL")
        self.assert_moves_whole(address)


if __name__ == "__main__":
    dovecot.skip_unless_available()
    case.main()
