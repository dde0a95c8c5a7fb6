#!/usr/bin/env python3
"""Maildir files against a real Dovecot: what it wrote comes in as it shows it, and it shows an export as Pillarbox does."""
# Covers: deploy/admin/readers/maildir/**

import glob
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import account_view
import case
import dovecot
import pillarbox
from dovecot import Dovecot
from wire import Imap, ManageSieve

SCRIPT = b'require "fileinto";\r\nif header :contains "subject" "never" { fileinto "Sent"; }\r\n'


def message(number: int, lines: int = 3) -> bytes:
    return b"From: a@far.test\r\nSubject: %d\r\n\r\n" % number + b"".join(b"line %d of \xc3\xbc %d\r\n" % (i, number) for i in range(lines))


def fill(client: Imap, names: list[str]) -> None:
    """Each folder gets flags, keywords, dates, a hole in its UIDs and an expunged last UID."""
    for n, name in enumerate(names):
        quoted = account_view.quoted(name)
        client.ask(f"CREATE {quoted}")
        client.must(f"SUBSCRIBE {quoted}")
        for i, flags in enumerate((r"\Seen \Answered", "", r"\Flagged \Draft $Label1 work", "work", "")):
            client.append(name, message(10 * n + i), f'({flags}) "0{i + 1}-Feb-2019 12:00:00 +0100" ')
        client.must(f"SELECT {quoted}")
        client.must(r"UID STORE 2,5 +FLAGS (\Deleted)")
        client.must("EXPUNGE")
        client.must(r"UID STORE 4 +FLAGS (\Deleted)")


def put_scripts(client: ManageSieve) -> None:
    client.must("PUTSCRIPT", "main rules", SCRIPT)
    client.must("PUTSCRIPT", "spare", b"keep;\r\n")
    client.must("SETACTIVE", "main rules")


class MaildirCase(case.ServerCase):
    users = ()
    maxDiff = None

    def ours(self, address: str) -> account_view.View:
        return account_view.view(self.server.ports, address, self.password(address))

    def assert_same(self, one: account_view.View, other: account_view.View) -> None:
        """Dovecot has special uses in its configuration, not in the files."""
        self.assertEqual({**one, "special_use": None}, {**other, "special_use": None})

    def json(self, *words: str, status: int = 0) -> dict:
        r = self.server.ctl(*words, "--json", check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return json.loads(r.stdout)


class ImportCase(MaildirCase):
    def move_in(self, old: Dovecot, user: str) -> str:
        address = old.add_user(user)
        self.server.passwords[address] = old.passwords[address]
        self.server.ctl("source", "add", user, *old.maildir_options())
        self.server.ctl("account", "import", old.passwd(), "--format", "passwd", "--source", user)
        return address

    def changes(self, address: str) -> tuple[int, int, int]:
        result = self.json("mail", "import", address)
        return result["added"], result["updated"], result["removed"]


class Import(ImportCase):
    def test_maildir_plus_plus_moves_in_changes_and_is_switched(self):
        with Dovecot("maildir++", uidl_format="UID%u-%v") as old:
            address = self.move_in(old, "plus")
            with old.imap(address) as client:
                fill(client, ["INBOX", "INBOX.Sent", "INBOX.Parent.&ANw-ber", "INBOX.INBOX.Odd"])
            with old.managesieve(address) as client:
                put_scripts(client)
            for i, codec in enumerate(("gz", "bz2", "zstd", "lz4")):
                old.doveadm("-o", dovecot.by_version("plugin/zlib_save=", "mail_compress_write_method=") + codec, "save", "-u", address, stdin=message(i, 5000))
            heads = {open(path, "rb").read(2) for path in glob.glob(f"{old.home(address)}/Maildir/[cn][ue][rw]/*")}
            self.assertEqual(heads, {b"Fr", b"\x1f\x8b", b"BZ", b"\x28\xb5", b"Do"})
            self.assertEqual(self.changes(address), (16, 0, 0))
            self.assertEqual(self.changes(address), (0, 0, 0))

            with old.imap(address) as client:
                client.must("SELECT INBOX")
                client.must("UID STORE 1 +FLAGS (later)")
                client.must("EXPUNGE")
            old.deliver(address, message(99))
            self.assertEqual(self.changes(address), (1, 1, 1))
            sent = glob.glob(f"{old.home(address)}/Maildir/.Sent/cur/*:2,RS")[0]
            os.rename(sent, sent + "z")  # a letter without a line in dovecot-keywords
            with open(f"{old.home(address)}/Maildir/new/1700000000.unseen", "wb") as f:
                f.write(message(100).replace(b"\r\n", b"\n"))
            self.server.ctl("account", "switch", address)
            self.assertEqual(self.ours(address), old.view(address))

    def test_the_layout_fs_moves_in_and_a_bad_file_stops_nothing_else(self):
        with Dovecot("fs", uidl_format="%f") as old:
            address = self.move_in(old, "fs")
            with old.imap(address) as client:
                fill(client, ["INBOX", "Lists/example.org", "INBOX/Sub"])
            bad = glob.glob(f"{old.home(address)}/Maildir/cur/*:2,RS")[0]
            kept = f"{old.folder}/kept"
            os.rename(bad, kept)
            os.mkfifo(bad)
            result = self.json("mail", "import", address, status=1)
            self.assertEqual(result["added"], 8)
            self.assertIn(os.path.basename(bad), result["problems"][0]["message"])
            os.rename(kept, bad)
            self.assertEqual(self.changes(address), (1, 0, 0))

            os.rename(old.home(address), kept)
            self.assertEqual(self.json("mail", "import", address, status=1)["removed"], 0)
            os.rename(kept, old.home(address))
            self.server.ctl("account", "switch", address)
            self.assertEqual(self.ours(address), old.view(address))


def write_folder(path: str, bodies: list[bytes], header: str = "3 V7 N1", first_uid: int = 1) -> None:
    for name in ("cur", "new", "tmp"):
        os.makedirs(f"{path}/{name}")
    with open(f"{path}/dovecot-uidlist", "w") as uidlist:
        print(header, file=uidlist)
        for uid, body in enumerate(bodies, first_uid):
            print(f"{uid} :{uid}.host", file=uidlist)
            with open(f"{path}/cur/{uid}.host:2,S", "wb") as f:
                f.write(body)


class OddTrees(ImportCase):
    def problems(self, result: dict) -> str:
        return "\n".join(problem["message"] for problem in result["problems"])

    def test_odd_names_large_uids_and_odd_messages_come_in_and_go_out_as_dovecot_shows_them(self):
        names = [" a b ", 'q"uote', "per%cent*", "a&-b", "Cafe&AwE-", "Caf&AOk-", "&2D3eAA-", "x" * 200, "#news", "NIL", "{5}", "sent", "Sent"]
        bodies = [b"no header\n", b"\n", b"A: \0b\n\nbare\rCR\r\r\n", b"From a Mon Jan 1\nStatus: RO\nX-UID: 5\n\n.\n", b"A: b\n" * 30000 + b"\n",
                  b"Content-Type: message/rfc822\n\n" * 300, b"A: b\n\n" + b"a long message\n" * 300000]
        for layout, user, dot in (("maildir++", "plus", "."), ("fs", "fs", "")):
            with self.subTest(layout), Dovecot(layout) as old, tempfile.TemporaryDirectory() as home:
                address = self.move_in(old, user)
                maildir = f"{old.home(address)}/Maildir"
                write_folder(maildir, bodies, f"3 V{2**32 - 1} N1", 2**31)
                write_folder(f"{maildir}/{dot}Full", [message(1)], first_uid=2**32 - 3)
                old.own_files()
                with old.imap(address) as client:
                    for name in names:
                        client.must(f"CREATE {account_view.quoted(old.name(name))}")
                        client.must(f"SUBSCRIBE {account_view.quoted(old.name(name))}")
                self.server.ctl("account", "switch", address)
                ours = self.ours(address)
                self.assertEqual(ours, old.view(address))
                self.server.ctl("mail", "export", address, f"{home}/Maildir", "--layout", layout)
                old.install(address, home)
                self.assertEqual(ours, old.view(address))

    def test_no_link_leads_into_another_customers_mail(self):
        with Dovecot("maildir++") as old:
            address = self.move_in(old, "links")
            maildir, other = f"{old.home(address)}/Maildir", f"{old.home('other')}/Maildir"
            for path in (other, maildir, f"{maildir}/.File", f"{maildir}/.Cur"):
                write_folder(path, [message(path == other)])
            os.symlink(other, f"{maildir}/.Folder")
            os.remove(f"{maildir}/.File/cur/1.host:2,S")
            os.symlink(f"{other}/cur/1.host:2,S", f"{maildir}/.File/cur/1.host:2,S")
            shutil.rmtree(f"{maildir}/.Cur/cur")
            os.symlink(f"{other}/cur", f"{maildir}/.Cur/cur")
            old.own_files()
            result = self.json("mail", "import", address, status=1)
            self.assertEqual((result["added"], self.problems(result).count("symbolic link")), (1, 2))
            self.assertIn(".Folder is left out", self.problems(result))

            os.rename(maildir, f"{maildir}.old")
            os.symlink(other, maildir)
            result = self.json("mail", "import", address, status=1)
            self.assertEqual((result["added"], result["removed"]), (0, 0))

    def test_what_is_unreadable_is_named_and_no_mail_leaves_the_copy(self):
        with Dovecot("maildir++") as old:
            address = self.move_in(old, "damaged")
            self.assertIn("doveadm mailbox status -u USER messages INBOX", self.problems(self.json("mail", "import", address, status=1)))
            old.doveadm("mailbox", "status", "-u", address, "messages", "INBOX")
            maildir = f"{old.home(address)}/Maildir"
            for name in ("Closed", "Uids"):
                write_folder(f"{maildir}/.{name}", [message(1), message(2)])
            self.assertEqual(self.changes(address), (4, 0, 0))

            write_folder(f"{maildir}/.New", [message(3), message(4)])
            subprocess.run(["chmod", "-R", "a+rX", old.vmail], check=True, timeout=60)
            for path in (".Closed/cur", ".New/cur/1.host:2,S", ".Uids/dovecot-uidlist"):
                os.chmod(f"{maildir}/{path}", 0)
            r = subprocess.run(["setpriv", "--bounding-set=-dac_override,-dac_read_search", self.server.program, "ctl", "--data", self.server.data,
                                "mail", "import", address, "--json"], capture_output=True, timeout=120)
            result = json.loads(r.stdout)
            self.assertEqual((r.returncode, result["added"], result["removed"]), (1, 1, 0))
            for text in (".Closed/cur", ".New/cur/1.host:2,S", ".Uids/dovecot-uidlist"):
                self.assertIn(f"{text}: Permission denied", self.problems(result))

            self.server.ctl("account", "switch", address)
            folders = self.ours(address)["folders"]
            self.assertEqual([len(folders[f"INBOX.{name}"]["messages"]) for name in ("Closed", "Uids", "New")], [2, 2, 2])


class Codes(ImportCase):
    FOR_23 = ["%d", "%Un", "%1.1n", "%-2.2n", "%0.-2n", "%09n", "%Rn", "%1Mu", "%2.1Mu", "%2.256Nu", "%256Nu", "%Nd", "%2.256Hu", "%3RHu", "%Hn",
              "%{username}"]
    FOR_24 = ["%{user | domain}", "%{user | username | upper | lower}", "%{ user|substr(1,1) }", "%{user | substr(-3)}", "%{user | substr(1, -2)}",
              "%{user | username | reverse | truncate(3)}", "%{user | username | lfill(12) | rfill(14)}", "%{user | md5}", "%{user | md5 | hexlify(1)}",
              "%{user | md5 | hexlify | substr(2, 1)}", "%{user | md5 | substr(0, 8) % 256 | hex(2)}", "%{user | sha1 % 1000 | hex}",
              "%{user | sha256 | truncate(2)}", "%{user | hash('sha512') | hexlify(4) | upper}", "%{user | sha384 % 65536 | hex(2)}"]

    def test_paths_and_uidls_are_those_that_dovecot_makes_of_its_codes(self):
        with Dovecot("maildir++", uidl_format=dovecot.by_version("%Mf.%3Xv", "%{filename | md5}.%{uidvalidity | hex(3)}")) as old:
            address = old.add_user("ann.lee")
            self.server.passwords.update(old.passwords)
            path = "/".join([old.vmail, *dovecot.by_version(self.FOR_23, self.FOR_24), "%{user}"])
            old.halt()
            with open(old.config_file, "a") as f:
                f.write(dovecot.by_version(f"mail_location = maildir:{path}\n", f"mail_path = {path}\n"))
            with old.start().imap(address) as client:
                client.append("INBOX", message(1))
            before = old.view(address)
            r = self.server.ctl("source", "add", "codes", "--maildir", path, "--prefix", "INBOX.", "--uidl-format", old.uidl_format)
            self.assertEqual(r.stderr, "")
            self.server.ctl("account", "import", old.passwd(), "--format", "passwd", "--source", "codes")
            self.server.ctl("account", "switch", address)
            self.assertEqual(self.ours(address)["pop3"], before["pop3"])


class Memory(MaildirCase):
    settings = {"storage.text_index": "false"}

    def peak_mib(self, *words: str) -> float:
        """A sanitizer would keep freed memory for a while."""
        options = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=0:thread_local_quarantine_size_kb=0"
        r = subprocess.run(["time", "-f", "%M", self.server.program, "ctl", "--data", self.server.data, *words], capture_output=True, text=True,
                           env=dict(os.environ, ASAN_OPTIONS=options), timeout=240)
        self.assertEqual(r.returncode, 0, r.stderr)
        return int(r.stderr.split()[-1]) / 1024

    def peaks(self, top: str, user: str, messages: int) -> list[float]:
        """Each message has 50 KB that do not compress."""
        address = self.address(user)
        write_folder(f"{top}/{user}", [b"Subject: data\n\n" + os.urandom(50000) + b"\n" for _ in range(messages)])
        with open(f"{top}/passwd", "w") as f:
            print(f"{address}:{{PLAIN}}secret::::::", file=f)
        self.server.ctl("account", "import", f"{top}/passwd", "--format", "passwd", "--source", "files")
        peaks = [self.peak_mib("mail", "import", address), self.peak_mib("mail", "compare", address, "--octets"),
                 self.peak_mib("mail", "export", address, f"{top}/{user}.out/Maildir")]
        self.assertEqual(len(os.listdir(f"{top}/{user}.out/Maildir/cur")), messages)
        return peaks

    def test_ctl_needs_no_more_memory_for_60_mb_than_for_6(self):
        with tempfile.TemporaryDirectory() as top:
            self.server.ctl("source", "add", "files", "--maildir", f"{top}/%n")
            small, large = self.peaks(top, "small", 120), self.peaks(top, "large", 1200)
        for verb, before, after in zip(("import", "compare", "export"), small, large):
            self.assertLess(after - before, 15, verb)


class Benchmark(unittest.TestCase):
    def test_it_runs(self):
        out = subprocess.check_output([sys.executable, f"{pillarbox.ROOT}/bench/moving.py", "--messages", "20", "--rounds", "1"], text=True,
                                      env=dict(os.environ, PB_BIN=pillarbox.binary()), timeout=240)
        self.assertRegex(out, r"(?s)`mail import` \| \d.*`doveadm backup` to mdbox \| \d.*ctl with 80 messages")


class Export(MaildirCase):
    def setUp(self):
        self.home = self.enterContext(tempfile.TemporaryDirectory())

    def client(self, address: str) -> Imap:
        client = self.enterContext(Imap(self.server.ports["imap"]))
        client.login(address, self.password(address))
        return client

    def install(self, old: Dovecot, address: str) -> None:
        """Exports, and runs what that prints as a shell script."""
        script = self.server.ctl("mail", "export", address, f"{self.home}/Maildir", "--layout", old.layout).stdout
        old.install(address, self.home)
        subprocess.run(["sh", "-ec", f'doveadm() {{ command doveadm -c {old.config_file} "$@"; }}\n{script}'], check=True, cwd=self.home, timeout=120)

    def test_dovecot_shows_the_same_also_after_a_second_export(self):
        address = self.new_user("dots")
        self.server.ctl("user", "namespace", address, "--prefix", "INBOX.", "--separator", ".")
        client = self.client(address)
        fill(client, ["INBOX", "INBOX.Sent", "INBOX.A.&ANw-ber", "INBOX.it's $(false) `false`; x"])
        client.append("INBOX", message(7, 40000))
        with ManageSieve(self.server.ports["managesieve"]) as sieve:
            sieve.login(address, self.password(address))
            put_scripts(sieve)
        with Dovecot("maildir++") as old:
            old.add_user(address)
            self.install(old, address)
            ours, theirs = self.ours(address), old.view(address)
            self.assert_same(ours, theirs)
            with old.imap(address) as there:
                for name in ("INBOX", account_view.quoted("INBOX.it's $(false) `false`; x")):
                    here, now = (int(re.findall(rb"HIGHESTMODSEQ (\d+)", b"".join(c.must(f"EXAMINE {name} (CONDSTORE)")))[0]) for c in (client, there))
                    self.assertGreaterEqual(now, here)

            client.must("SELECT INBOX")
            client.must(r"UID STORE 3 -FLAGS (\Flagged)")
            client.must("EXPUNGE")
            client.append("INBOX", message(8))
            client.must("DELETE INBOX.A.&ANw-ber")
            client.must("UNSUBSCRIBE INBOX.A.&ANw-ber")
            result = self.json("mail", "export", address, f"{self.home}/Maildir")
            self.assertEqual([result[key] for key in ("added", "updated", "removed", "problems", "notes")], [1, 1, 4, [], []])
            self.install(old, address)
            self.assert_same(self.ours(address), old.view(address))

    def test_names_with_a_dot_need_the_layout_fs(self):
        address = self.new_user("slashes")
        fill(self.client(address), ["INBOX", "Lists/example.org", "INBOX/Sub", "-x"])
        r = self.server.ctl("mail", "export", address, f"{self.home}/Maildir", check=False)
        self.assertEqual((r.returncode, os.listdir(self.home)), (1, []))
        self.assertIn("--layout fs", r.stderr)
        with Dovecot("fs") as old:
            old.add_user(address)
            self.install(old, address)
            self.assert_same(self.ours(address), old.view(address))

    def test_what_a_maildir_cannot_hold_is_named_and_no_message_is_lost(self):
        address = self.new_user("odd")
        client = self.client(address)
        client.append("INBOX", message(1), "(%s) " % " ".join(f"k{i}" for i in range(28)))
        client.append("INBOX", message(2), "(k27) ")
        for name in ("out../x", "cur", "a/new"):
            client.must(f'CREATE "{name}"')
            client.append(name, message(3))
        result = self.json("mail", "export", address, f"{self.home}/a/b/Maildir", "--layout", "fs")
        notes = "\n".join(note["message"] for note in result["notes"])
        self.assertIn("are left out: k25 k26\n", notes + "\n")
        self.assertIn("the folder cur is written as _cur-", notes)
        self.assertEqual(len(glob.glob(f"{self.home}/a/b/Maildir/**/cur/*", recursive=True)), 5)
        self.assertEqual([os.listdir(f"{self.home}/{above}") for above in ("", "a", "a/b")], [["a"], ["b"], ["Maildir"]])


if __name__ == "__main__":
    dovecot.skip_unless_available()
    case.main()
