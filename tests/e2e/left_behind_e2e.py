#!/usr/bin/env python3
"""Mail that an import would not take is named and stops the switch, and `source add` says what it sees. A real Dovecot writes the files."""
# Covers: deploy/admin/migration/count deploy/admin/readers/maildir/**

import gzip
import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import account_view
import case
import dovecot
from dovecot import Dovecot
from moving_case import MovingCase, letter
from source_faults_e2e import OK, Scripted, write_maildir


def namespace(name: str, location: str, more: str) -> str:
    return f"namespace {name} {{\n  prefix = {name}/\n  separator = /\n  {dovecot.settings_of(location, 'location')}  {more}\n}}\n"


class LeftBehindCase(MovingCase):
    def old_server(self, location: str, **options) -> Dovecot:
        """Its separator is "/" unless the options have another."""
        return self.enterContext(Dovecot("fs", config=dovecot.settings_of(location) + options.pop("config", ""), **options))

    def user_with(self, old: Dovecot, user: str, *folders: str) -> str:
        """INBOX and each of these folders get a message."""
        address = old.add_user(user)
        self.server.passwords[address] = old.passwords[address]
        with old.imap(address) as client:
            for name in ("INBOX",) + folders:
                client.ask(f"CREATE {account_view.quoted(name)}")
                client.append(account_view.quoted(name)[1:-1], letter(name))
        return address

    def add_files(self, old: Dovecot, source: str, path: str, *options: str) -> subprocess.CompletedProcess:
        return self.server.ctl("source", "add", source, "--replace", "--maildir", f"{old.vmail}/%d/%n{path}", *options)

    def move(self, old: Dovecot, address: str, source: str) -> None:
        self.server.ctl("account", "import", old.passwd(address), "--format", "passwd", "--source", source)

    def told(self, verb: str, address: str, *options: str, status: int = 1) -> tuple[list[str], list[str]]:
        """The problems and the notes."""
        r = self.server.ctl(*verb.split(), address, *options, "--json", check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        problems, notes = ([row["message"] for row in json.loads(r.stdout)[kind]] for kind in ("problems", "notes"))
        return problems, notes

    def assert_stopped(self, address: str, *patterns: str, verbs=("mail import", "mail compare", "account switch")) -> None:
        """Each verb has exactly these problems."""
        for verb in verbs:
            problems, _ = self.told(verb, address)
            self.assertEqual(len(problems), len(patterns), (verb, problems))
            for problem, pattern in zip(problems, patterns):
                self.assertRegex(problem, pattern)
        self.assertEqual(json.loads(self.server.ctl("account", "switch", address, "--status", "--json").stdout)["remote"], 1)

    def assert_moves_whole(self, old: Dovecot, address: str) -> None:
        self.assertEqual(self.told("account switch", address, status=0), ([], []))
        ours, theirs = self.view(address), old.view(address)
        self.assertEqual((ours["prefix"], ours["separator"]), (theirs["prefix"], theirs["separator"]))
        self.assertLessEqual(set(theirs["subscribed"]), set(ours["subscribed"]))
        self.assertEqual({name: ours["folders"].get(name) for name in theirs["folders"]}, theirs["folders"])


class Layouts(LeftBehindCase):
    def test_the_layout_fs_without_its_option_is_named_by_each_verb(self):
        old = self.old_server("maildir:~/Mail:INBOX=~/Mail/Inbox:LAYOUT=fs")
        self.assertIn("none is found", self.add_files(old, "fs", "/Mail").stdout)
        address = self.user_with(old, "fs", "Sent", "Work/shop.test")
        r = self.add_files(old, "fs", "/Mail")
        self.assertIn("files of Dovecot, with the layout fs; the separator is '/'", r.stdout)
        self.assertIn("is only read with --layout fs", r.stderr)
        self.move(old, address, "fs")
        self.assert_stopped(address, "/Mail/Sent holds messages that are not imported: 1", "/Mail/Work/shop.test holds")
        self.assertRegex(self.add_files(old, "fs", "/Mail", "--layout", "fs").stderr, "use --separator .*\n.*shop.test has a dot")
        self.assertEqual(self.add_files(old, "fs", "/Mail", "--layout", "fs", "--separator", "/").stderr, "")
        self.assert_moves_whole(old, address)


class ByImap(LeftBehindCase):
    def test_a_namespace_that_list_leaves_out_stays_only_when_it_is_named(self):
        old = self.old_server("maildir:~/Maildir", config=namespace("Archive", "maildir:~/Archive", "list = no")
                              + namespace("Listed", "maildir:~/Listed", "")
                              + namespace("Expunged", "maildir:~/Expunged", "list = no\n  hidden = yes")
                              + namespace("Again", "maildir:~/Maildir", "list = no\n  alias_for =" + dovecot.by_version("", " inbox")))
        address = self.user_with(old, "imap", "Parent/Child", "Archive/2019/May", "Listed/A", "Expunged/INBOX", "Skipped/A")
        with old.imap(address) as client:
            for command in "CREATE Archive/Empty", "CREATE Gone", "SUBSCRIBE Gone", "DELETE Gone":
                client.must(command)
        said = self.server.ctl("source", "add", "imap", *old.source_options("imap"), "--skip-folders", "Skipped", "--try", address).stdout
        self.assertRegex(said, "the server is Dovecot\n.*the prefix \"\" and the separator '/'\n.*4 personal namespaces")
        self.move(old, address, "imap")
        self.assert_stopped(address, '^"Archive/2019/May" holds messages that are not imported: 1')
        self.told("account switch", address, "--leave-behind", "Arch")
        self.assertRegex("\n".join(self.told("account switch", address, "--leave-behind", "x,Archive", status=0)[1]), r"May.*\(--leave-behind\)")
        self.assertLessEqual({"Parent/Child", "Listed/A"}, set(self.view(address)["folders"]))


class ImapAndFiles(LeftBehindCase):
    def add_both(self, old: Dovecot, address: str, path: str = "/Maildir") -> None:
        source = address.split("@")[0]
        self.add_files(old, source, path, *old.source_options("imap"), "--skip-folders", "Skipped")
        self.move(old, address, source)

    def test_stores_that_the_server_does_not_show_are_named(self):
        old = self.old_server("maildir:~/Maildir")
        address = self.user_with(old, "both", "Sent", "Skipped")
        for path in "Maildir/Sent", "Maildir.old":
            write_maildir(f"{old.home(address)}/{path}", 7, {1: (letter(path).decode(), 1000)})
        Path(old.home(address), "Maildir/2019").write_bytes(b"From a@example.test Mon Jan  1 10:00:00 2024\n" + letter("old"))
        self.add_both(old, address)
        self.assert_stopped(address, "/Maildir.old holds messages that are not imported: 1", "/Maildir/2019 is an mbox", "/Maildir/Sent holds")
        self.told("account switch", address, "--leave-behind", "Maildir.old,2019,Sent", status=0)

    def test_files_that_the_server_does_not_list_are_named(self):
        old = self.old_server("maildir:~/Maildir")
        address = self.user_with(old, "elsewhere")
        write_maildir(f"{old.home(address)}/Real", 7, {uid: (letter("real").decode(), 1000) for uid in (1, 2)})
        self.add_both(old, address, "/Real")
        self.assertRegex(str(self.told("account switch", address, "--leave-behind", "Maildir")[0]), "/Real holds 2 messages, and the copy has only 1")

    def test_folders_that_have_come_by_imap_are_not_named_whatever_the_options_for_files_say(self):
        old = self.old_server("maildir:~/Maildir:LAYOUT=fs")
        address, other = self.user_with(old, "layout", "Sent", "Work/shop.test", "&ANw-"), self.user_with(old, "path", "Sent")
        self.add_both(old, address)
        self.assert_moves_whole(old, address)
        self.add_both(old, other, "/Missing")
        self.assertIn("counted only by IMAP", str(self.told("account switch", other, status=0)[1]))


class OtherStores(LeftBehindCase):
    def test_maildir_plus_plus_with_the_layout_fs_is_named(self):
        old = self.old_server("maildir:~/Maildir", separator=".")
        address = self.user_with(old, "plus", "Sent")
        self.assertIn("names the directory above it", self.add_files(old, "plus", "").stderr)
        r = self.add_files(old, "plus", "/Maildir", "--layout", "fs", "--separator", ".")
        self.assertIn("with the layout maildir++", r.stdout)
        self.assertIn("--layout fs does not fit", r.stderr)
        self.move(old, address, "plus")
        self.assert_stopped(address, r"\.Sent is stored in the Maildir\+\+ layout")
        self.assertEqual(self.add_files(old, "plus", "/Maildir").stderr, "")
        self.server.ctl("user", "namespace", address, "--separator", "/")
        self.assertIn("the separator '/', which differ from those on the old server", self.told("mail import", address, status=0)[1][0])
        self.server.ctl("user", "namespace", address, "--separator", ".")
        self.assert_moves_whole(old, address)

    def test_mbox_mdbox_and_sdbox_are_named_unless_they_are_empty(self):
        stores = {"a": "mbox:~/mail", "b": "mdbox:~/store", "c": "sdbox:~/Maildir/dbox"}
        old = self.old_server("maildir:~/Maildir", config="".join(namespace(name, place, "") for name, place in stores.items()))
        address = self.user_with(old, "formats", "a/Old", "a/Emptied", "b/Old", "c/Old")
        old.doveadm("expunge", "-u", address, "mailbox", "a/Emptied", "all")
        self.assertIn("is mdbox or sdbox", self.add_files(old, "formats", "/store").stderr)
        self.assertIn("has mbox files", self.add_files(old, "formats", "/mail").stderr)
        self.add_files(old, "formats", "/Maildir")
        self.move(old, address, "formats")
        self.assert_stopped(address, "/Old/dbox-Mails holds files of mdbox or sdbox", "/mail/Old is an mbox", "/store/storage holds files of mdbox")
        self.assertEqual(len(self.told("account switch", address, "--force", status=0)[0]), 3)
        self.assertEqual(len(self.told("mail import", address, "--late")[0]), 3)
        self.told("mail import", address, "--late", "--leave-behind", "dbox,mail,store", status=0)

    def test_gzipped_mbox_files_and_a_maildir_deep_in_the_home_are_named(self):
        old = self.old_server("maildir:~/Maildir")
        address = self.user_with(old, "deep")
        home = Path(old.vmail, *reversed(address.split("@")))
        mbox = gzip.compress(b"From a@example.test Mon Jan  1 10:00:00 2024\n" + letter("old"))
        files = {"Maildir/Old.gz": mbox, "mail/Old.gz": mbox, "mail/log.gz": gzip.compress(b"no mail\n"),
                 "backup/2019/Maildir/cur/1700000001.test:2,S": letter("saved"), "site/a/b/cur/1700000001.png": b"no mail"}
        for name, octets in files.items():
            (home / name).parent.mkdir(parents=True, exist_ok=True)
            (home / name).write_bytes(octets)
        (home / "backup/2019/Maildir/new").mkdir()
        self.add_files(old, "deep", "/Maildir")
        self.move(old, address, "deep")
        self.assert_stopped(address, "/Maildir/Old.gz is an mbox", "/backup/2019/Maildir holds messages that are not imported: 1",
                            "/mail/Old.gz is an mbox", verbs=["account switch"])

    def test_a_directory_that_cannot_be_read_is_named(self):
        old = self.old_server("maildir:~/Maildir")
        address = self.user_with(old, "closed")
        self.add_files(old, "closed", "/Maildir")
        self.move(old, address, "closed")
        subprocess.run(["chmod", "-R", "a+rX", old.vmail], check=True, timeout=60)
        for path in "Maildir/Closed", ".ssh":
            os.mkdir(f"{old.home(address)}/{path}", 0)
        r = subprocess.run(["setpriv", "--bounding-set=-dac_override,-dac_read_search", self.server.program, "ctl", "--data", self.server.data,
                            "account", "switch", address, "--json"], capture_output=True, timeout=120)
        self.assertEqual([p["message"] for p in json.loads(r.stdout)["problems"]],
                         [f"{old.home(address)}/Maildir/Closed may hold mail, and cannot be read: Permission denied"])

    def test_the_maildirs_of_other_accounts_below_the_path_are_theirs(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        for path in "main/mail", "main/mail/example.test/below", "main/mail/example.test/below/.Sent", "main/mail/example.test/former":
            write_maildir(f"{top}/{path}", 7, {1: (letter(path).decode(), 1000)})
        for user, path in ("main", "%n/mail"), ("below", "main/mail/%d/%n"):
            with open(f"{top}/passwd", "w") as f:
                print(f"{self.address(user)}:{{PLAIN}}secret::::::", file=f)
            self.make_remote(user, ["--maildir", f"{top}/{path}"], f.name)
        self.assert_stopped(self.address("main"), "/former holds messages")
        shutil.rmtree(f"{top}/main/mail/example.test/former")
        open(f"{top}/main/mail/example.test/below/subscriptions", "w").close()
        self.server.ctl("source", "add", "main", "--replace", "--maildir", f"{top}/%n/mail", "--layout", "fs")
        self.assert_stopped(self.address("main"), "/below is the Maildir of below@example.test")
        self.server.ctl("source", "add", "main", "--replace", "--maildir", f"{top}/%n/mail")
        self.assertEqual(self.told("account switch", self.address("main"), status=0), ([], []))


class Names(LeftBehindCase):
    def test_names_of_listescape_are_those_that_the_user_and_the_rules_know(self):
        old = self.old_server("maildir:~/Maildir", plugins=("listescape",))
        address = self.user_with(old, "escaped", "shop.test", "a.b/&ANw-.c", "~d\\e")
        with old.imap(address) as client:
            client.must("SUBSCRIBE shop.test")
        with old.managesieve(address) as client:
            client.install('require "fileinto"; fileinto "shop.test";')
        scripts = ["--scripts", f"{old.vmail}/%d/%n/sieve", "--active-script", f"{old.vmail}/%d/%n/.dovecot.sieve"]
        r = self.add_files(old, "escaped", "/Maildir", *scripts)
        self.assertIn("listescape names show that the separator is '/'", r.stdout)
        self.assertIn("needs --separator /", r.stderr)
        self.move(old, address, "escaped")
        self.assert_stopped(address, "needs --separator /", "needs --separator /", verbs=("account switch",))
        self.assertEqual(self.add_files(old, "escaped", "/Maildir", *scripts, "--separator", "/").stderr, "")
        self.assert_moves_whole(old, address)
        self.deliver(address, letter("filed"))
        self.assertEqual(len(self.view(address)["folders"]["shop.test"]["messages"]), 2)

    def test_a_slash_of_listescape_stays_a_slash(self):
        old = self.old_server("maildir:~/Maildir", separator=".", plugins=("listescape",))
        address = self.user_with(old, "slash", "Q1/Q2.Sales")
        self.assertEqual(self.add_files(old, "slash", "/Maildir").stderr, "")
        self.move(old, address, "slash")
        self.assert_moves_whole(old, address)

    def test_dirname_is_no_folder(self):
        old = self.old_server("maildir:~/Maildir:LAYOUT=fs:DIRNAME=Msgs" + dovecot.by_version("", ":INBOX=~/Maildir/INBOX/Msgs"), plugins=("listescape",))
        address = self.user_with(old, "dirname", "Sent", "Sent/2020", "Work/Msgs", "INBOX/Sub")
        r = self.add_files(old, "dirname", "/Maildir", "--layout", "fs", "--separator", "/")
        self.assertEqual((r.stderr, "the layout fs and DIRNAME=Msgs" in r.stdout), ("", True))
        self.move(old, address, "dirname")
        self.assert_moves_whole(old, address)


class OddServers(LeftBehindCase):
    def scripted(self, user: str) -> tuple[Scripted, str]:
        site, address = Scripted(), self.address(user)
        self.addCleanup(site.close)
        for name, text in ("passwd", f"{address}:{{PLAIN}}secret::::::\n"), ("master", "secret\n"):
            with open(f"{self.server.folder}/{name}", "w") as f:
                f.write(text)
        self.make_remote(user, ["--imap", f"127.0.0.1:{site.servers['imap'].server_address[1]}", "--tls", "off", "--user", "mover",
                                "--password-file", f"{self.server.folder}/master"], f"{self.server.folder}/passwd")
        return site, address

    def test_folders_that_only_a_level_or_a_subscription_shows_are_named(self):
        site, address = self.scripted("levels")
        site.faults = {r'imap LIST "" "\*"': '* LIST () "/" INBOX\r\n* LIST (\\Noselect) "/" a/\r\n' + OK,
                       'imap LIST "" "a/%"': '* LIST (\\HasChildren) "/" a/b\r\n' + OK, 'imap LIST "" "a/b/%"': '* LIST () "/" a/b/c\r\n' + OK,
                       "imap LSUB": '* LSUB () "/" d\r\n' + OK, 'imap (STATUS|EXAMINE) "a/b"': "TAG NO locked\r\n",
                       'imap STATUS "(a/b/c|d)"': lambda command: f"* STATUS {command.split()[1]} (MESSAGES 2)\r\n" + OK}
        self.assert_stopped(address, '"a/b" may hold mail, .* locked', '"a/b/c" holds .*: 2', '"d" holds .*: 2')

    def test_a_folder_that_is_made_during_an_import_is_no_problem(self):
        site, address = self.scripted("meanwhile")

        def folders(_: str) -> str:
            made = any(command.startswith("imap UID FETCH") for command in site.commands)
            return '* LIST () "/" INBOX\r\n' + '* LIST () "/" Made\r\n' * made + OK
        site.faults = {"imap LIST": folders, 'imap STATUS "Made"': "* STATUS Made (MESSAGES 3)\r\n" + OK}
        self.assertEqual([self.changes(address) for _ in range(2)], [(3, 0, 0), (3, 0, 0)])

    def test_a_list_that_import_and_comparison_both_believe_is_checked_by_the_count(self):
        site, address = self.scripted("short")

        def examine(_: str) -> str:
            is_of_count = site.commands[-3] == 'imap LIST "" "%"'
            return f"* {3 + is_of_count} EXISTS\r\n* OK [UIDVALIDITY 7] .\r\n" + OK
        site.faults = {"imap STATUS": "* STATUS INBOX (MESSAGES 4)\r\n" + OK, "imap EXAMINE": examine}
        self.assert_stopped(address, '"INBOX" holds 4 messages, and the copy has only 3', verbs=("account switch",))
        del site.faults["imap EXAMINE"]
        self.told("account switch", address, status=0)


if __name__ == "__main__":
    dovecot.skip_unless_available()
    case.main()
