"""`ctl account import`, `export` and `hashes`, and the page that describes them.

PB_IMPORT_USERS sets the number of users in Many, which prints its times. PB_IMPORT_HISTORIES sets the number of seeds in HistoriesAtLength.
"""
# Covers: deploy/admin/account_files deploy/admin/verbs/import deploy/admin/verbs/accounts deploy/admin/verbs/users

import base64
import csv
import hashlib
import imaplib
import io
import itertools
import json
import os
import random
import re
import shlex
import signal
import sqlite3
import stat
import subprocess
import sys
import time
from unittest import mock

import case
import pillarbox
from polling import eventually

PAGE = os.path.join(pillarbox.ROOT, "deploy", "docs", "operating", "import.md")
VECTORS = os.path.join(pillarbox.ROOT, "tests", "data", "passwords", "doveadm.tsv")


def ssha(password):
    return "{SSHA256}" + base64.b64encode(hashlib.sha256(password.encode() + b"salt").digest() + b"salt").decode()


def plain(password):
    return "{PLAIN}" + password


def page():
    with open(PAGE, encoding="utf-8") as f:
        return f.read()


def table(*rows):
    text = io.StringIO()
    csv.writer(text).writerows(rows)
    return text.getvalue()


class Import(case.ServerCase):
    users = ()
    settings = {"auth.trusted_networks": "127.0.0.1"}

    def run_import(self, text, *options, status=0, server=None):
        """The counts that are not 0, and the messages."""
        r = (server or self.server).ctl("account", "import", "-", "--json", *options, stdin=text, check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        said = json.loads(r.stdout)
        counts = {key: value for key, value in said.items() if type(value) is int and value != 0}
        return counts, [f"{m['line']}: {m['message']}" for m in said["problems"] + said["notes"]]

    def session(self, user, password, server=None):
        """None if the login is refused."""
        c = imaplib.IMAP4("127.0.0.1", (server or self.server).ports["imap"])
        self.closing(c, c.shutdown)
        try:
            c.authenticate("PLAIN", lambda _: f"\0{user}\0{password}".encode())
        except imaplib.IMAP4.error:
            return None
        return c

    def exported(self, domain):
        lines = self.server.ctl("account", "export", "--format", "jsonl", "--domain", domain).stdout.splitlines()
        rows = [json.loads(line) for line in lines]
        return {r["address"]: r for r in rows if "password" in r}, {r["address"]: r["targets"] for r in rows if "targets" in r}

    def hashes(self, *options):
        return {row["user"]: row["scheme"] for row in json.loads(self.server.ctl("account", "hashes", "--json", *options).stdout)}

    def used(self, domain):
        """Each user's number of messages, by the local part without a displaced one's number."""
        users = json.loads(self.server.ctl("user", "usage", domain, "--json").stdout)["users"]
        return dict(sorted((re.sub(r"(-\d+)?@.*", "", u["user"]), u["used_messages"]) for u in users))

    def domain(self, name):
        self.server.ctl("domain", "add", name, "--no-dkim")
        return name


class Runs(Import):
    def test_a_file_without_rows_is_reported(self):
        r = self.server.ctl("account", "import", "-", stdin="address,password\n")
        self.assertIn("the file lists no users or aliases", r.stderr)

    def test_the_commands_of_the_page_run_as_they_stand(self):
        with open(os.path.join(self.server.folder, "users.csv"), "w") as f:
            f.write(re.search(r"```csv\n(.*?)```", page(), re.S).group(1))
        commands = re.findall(r"^    pillarbox ctl (account .*)", page(), re.M)
        self.assertEqual(len(commands), 6)
        for command in commands:
            program = shlex.join([self.server.program, "ctl", "--data", self.server.data])
            subprocess.run(f"umask 022; {program} {command}", shell=True, check=True, cwd=self.server.folder, timeout=60,
                           stdout=subprocess.DEVNULL)
        for name in ("users.jsonl", "accounts.csv", "passwd"):
            self.assertEqual(stat.S_IMODE(os.stat(os.path.join(self.server.folder, name)).st_mode), 0o600, name)
        self.deliver("postmaster", b"Subject: hello\r\n\r\n")
        self.assertEqual(self.session("alice@example.test", "pass word").select()[1], [b"1"])
        self.assertTrue(self.session("bob@example.test", "correct horse"))
        self.server.await_log(r'"verb":"account import","subject":"alice@example.test".*scheme=SSHA256')
        self.assertNotRegex(self.server.logs(), "correct horse|wUSagoTZ")
        with open(os.path.join(self.server.data, "volume.mdb"), "rb") as f:
            self.assertNotIn(b"correct horse", f.read())

    def test_every_scheme_logs_in_and_is_replaced(self):
        d = self.domain("schemes.test")
        with open(VECTORS, encoding="utf-8") as f:
            by_scheme = {line.split("\t")[1].split("}")[0]: line.rstrip("\n").split("\t") for line in f}
        users = {f"u{i}@{d}": vector for i, vector in enumerate(by_scheme.values())}
        self.run_import(table(("address", "password"), *((user, v[1]) for user, v in users.items())))
        clear = {user for user, v in users.items() if re.match(r"\{(PLAIN|CLEARTEXT)[.}]", v[1])}
        self.assertEqual(set(self.hashes(d)), set(users) - clear)
        self.assertLess({"SSHA", "DES-CRYPT", "SCRAM-SHA-256"}, set(self.hashes(d, "--weak").values()))
        self.assertNotIn("SHA512-CRYPT", self.hashes(d, "--weak").values())
        for user, (password, text) in users.items():
            self.assertTrue(self.session(user, password), text)
        self.assertEqual(self.hashes(d), {})

    def test_the_verbs_for_one_user_take_the_same_schemes(self):
        user = "one@" + self.domain("one.test")
        self.server.ctl("user", "import", user, "--scheme", "plain-md5", stdin=hashlib.md5(b"first").hexdigest())
        self.assertTrue(self.session(user, "first"))
        for text, password in ((ssha("second"), "second"), ("{PLAIN}$6$third", "$6$third"), ("{my}own", "{my}own")):
            self.server.ctl("user", "passwd", user, stdin=text)
            self.assertTrue(self.session(user, password), text)

    def test_all_bad_lines_are_reported_and_nothing_is_written(self):
        d = self.domain("checked.test")
        self.server.ctl("alias", "add", f"taken@{d}", "x@elsewhere.test")
        text = table(("address", "password", "quota", "targets"), (f"good@{d}", "*"), (f"cut@{d}", ssha("x")[:-1], "12"),
                     (f"cut@{d}", "", "", "x@elsewhere.test"), (f"taken@{d}", "*"), (f"bare@{d}",), ("a@chekced.test", "*"),
                     ("a@absent.test", "*"), (f"\x1b[2J@{d}", "*"))
        r = self.server.ctl("account", "import", "-", stdin=text, check=False)
        self.assertEqual((r.returncode, r.stdout), (1, ""))
        causes = ["3: .*truncated or malformed", "3: .*'12' has no unit", "5: .*is an alias here", "6: .*has no password",
                  "7: .*misspelling of 'checked.test'", "8: .*--create-domains", r"9: '\?\[2J@"]
        self.assertRegex(r.stderr, "^" + "".join(f"stdin:{cause}.*\n" for cause in causes) + ".*nothing was written")
        counts = {"users_added": 2, "domains_added": 1, "addresses_left_out": 4}
        self.assertEqual(self.run_import(text, "--skip-bad", "--create-domains", "--dry-run")[0], counts)
        self.assertEqual(self.exported(d)[0], {})
        made, said = self.run_import(text, "--skip-bad", "--create-domains")
        self.assertEqual(made, counts)
        self.assertIn(f"2: the domain '{d}' has no DKIM keys", "".join(said))
        self.assertEqual([list(part) for part in self.exported(d)], [[f"good@{d}"], [f"taken@{d}"]])
        self.assertIn("absent.test", self.server.ctl("dkim", "list", "absent.test").stdout)
        self.assertNotIn("chekced", self.server.ctl("domain", "list").stdout)

    def test_what_exists_changes_only_with_update(self):
        d = self.domain("update.test")
        head = ("address", "password", "quota", "disabled", "targets")
        first = table(head, (f"a@{d}", ssha("a"), "1M", "no"), (f"b@{d}", "{PLAIN}b"), (f"x@{d}", "", "", "", f"a@{d}"))
        second = table(head, (f"a@{d}", ssha("A"), "2M", "yes"), (f"b@{d}", "{PLAIN}B"), (f"x@{d}", "", "", "", f"b@{d}"), (f"c@{d}", "*"))
        self.run_import(first)
        before = self.exported(d)
        self.assertEqual(self.run_import(first, "--update"), ({"users_unchanged": 2, "aliases_unchanged": 1}, []))
        self.assertEqual(self.run_import(second)[0], {"users_added": 1, "users_differing": 1, "users_unchanged": 1, "aliases_differing": 1})
        users, aliases = self.exported(d)
        self.assertEqual(users.pop(f"c@{d}")["password"], "*")
        self.assertEqual((users, aliases), before)
        self.assertEqual(self.run_import(second, "--update")[0], {"users_updated": 2, "users_unchanged": 1, "aliases_updated": 1, "weak_hashes": 1})
        users, aliases = self.exported(d)
        self.assertEqual([users[f"a@{d}"][key] for key in ("password", "quota_bytes", "disabled")], [ssha("A"), 2 << 20, True])
        self.assertEqual(aliases, {f"x@{d}": [f"b@{d}"]})
        self.assertEqual([bool(self.session(f"{user}@{d}", password)) for user, password in ("bB", "bb", "c*")], [True, False, False])

    def test_a_user_without_a_quota_gets_the_domains_default(self):
        d = self.domain("default.test")
        self.server.ctl("domain", "default-quota", d, "1MiB", "7")
        self.run_import(table(("address", "password", "quota"), (f"a@{d}", "*", ""), (f"b@{d}", "*", "0")))
        self.server.ctl("user", "add-many", d, "1", stdin=ssha("pw"))
        self.assertEqual([(u["quota_bytes"], u["quota_messages"]) for u in self.exported(d)[0].values()], [(1 << 20, 7), (0, 7), (1 << 20, 7)])

    def test_an_update_ends_only_the_sessions_of_a_changed_password(self):
        d = self.domain("sessions.test")
        text = table(("address", "password"), (f"hash@{d}", ssha("pw")), (f"clear@{d}", "{PLAIN}pw"), (f"other@{d}", "{PLAIN}pw"))
        self.run_import(text)
        sessions = [self.session(f"{user}@{d}", "pw") for user in ("hash", "clear", "other")]
        self.assertEqual(self.run_import(text), ({"users_unchanged": 3}, []))
        self.assertEqual(self.hashes(d), {})
        _, said = self.run_import(text.replace(f"other@{d},{{PLAIN}}pw", f"other@{d},{{PLAIN}}new"), "--update")
        self.assertEqual((said, self.hashes(d)), ([f"4: other@{d} has another password here; the one from the file replaces it"], {}))

        def ended():
            try:
                return sessions[2].noop()[0] != "OK"
            except (imaplib.IMAP4.error, OSError):
                return True
        eventually(ended, "the end of the session under the old password")
        self.assertEqual([c.noop()[0] for c in sessions[:2]], ["OK", "OK"])

    def test_a_domain_is_not_taken_for_the_name_of_a_file(self):
        self.server.ctl("domain", "add", "slip.test", "--no-dkim")
        done = self.server.ctl("account", "export", "slip.test", check=False)
        self.assertEqual((done.returncode, "--domain slip.test" in done.stderr), (2, True))

    def test_an_export_gives_an_empty_cluster_the_same_users(self):
        d = self.domain("köln.test")
        users = {f"=sum@{d}": ssha("pw"), f"o'neil@{d}": "{PLAIN}pw", f"-x@{d}": "{SHA}" + hashlib.sha1(b"pw").hexdigest()}
        self.run_import(table(("address", "password", "quota_bytes", "max_messages", "active", "goto"), (f"off@{d}", "*", "", "", "no"),
                              *((user, text, 5000000001, 7) for user, text in users.items()),
                              (f"@{d}", "", "", "", "", f"=sum@{d}, Else@Where.test"), (f"-x@{d}", "", "", "", "", f"-x@{d} x@y.test")))
        for formats in (["csv"], ["tsv"], ["jsonl"], ["passwd", "virtual"]):
            other = pillarbox.Server().start()
            try:
                other.ctl("domain", "add", d, "--no-dkim")
                for name in formats:
                    self.run_import(self.server.ctl("account", "export", "--format", name, "--domain", d).stdout, server=other)
                self.assertEqual(other.ctl("account", "export").stdout, self.server.ctl("account", "export", "--domain", d).stdout)
                for user in users:
                    self.assertTrue(self.session(user, "pw", other), user)
            finally:
                other.stop()


# Each panel's tables with the columns that its statement reads. All say the same, in their own way.
PANELS = {
    "PostfixAdmin": """
        CREATE TABLE domain (domain, active INT, backupmx INT); CREATE TABLE alias_domain (alias_domain, target_domain, active INT);
        CREATE TABLE mailbox (username, password, quota, domain, active INT, created);
        CREATE TABLE alias (address, goto, domain, active INT);
        INSERT INTO domain VALUES ('ALL', 1, 0), ('D', 1, 0), ('gone.D', 0, 0); INSERT INTO alias_domain VALUES ('also.D', 'D', 1);
        INSERT INTO mailbox VALUES ('al@D', 'HASH', 2097152, 'D', 1, 'THEN'), ('bo@D', 'HASH', 0, 'D', 0, 'THEN'),
            ('x@gone.D', 'HASH', 0, 'gone.D', 1, 'THEN');
        INSERT INTO alias VALUES ('al@D', 'al@D,al#D@autoreply.D', 'D', 1), ('bo@D', 'bo@D,bo@else.test', 'D', 1), ('@D', 'al@D', 'D', 1),
            ('old@D', 'al@D', 'D', 0);""",
    "mailcow": """
        CREATE TABLE domain (domain, active, backupmx); CREATE TABLE alias_domain (alias_domain, target_domain, active);
        CREATE TABLE mailbox (username, password, quota, local_part, domain, kind, active, created);
        CREATE TABLE alias (address, goto, domain, active);
        INSERT INTO domain VALUES ('D', 1, 0); INSERT INTO alias_domain VALUES ('also.D', 'D', 1);
        INSERT INTO mailbox VALUES ('al@D', 'HASH', 2097152, 'al', 'D', '', 1, 'THEN'), ('bo@D', '', 0, 'bo', 'D', '', 2, 'THEN'),
            ('room@D', '', 0, 'room', 'D', 'location', 1, 'THEN');
        INSERT INTO alias VALUES ('al@D', 'al@D', 'D', 1), ('bo@D', 'bo@D,bo@else.test', 'D', 2), ('@D', 'al@D', 'D', 1),
            ('old@D', 'al@D', 'D', 0), ('trap@D', 'spam@localhost', 'D', 1);""",
    "iRedMail": """
        CREATE TABLE domain (domain, active, backupmx); CREATE TABLE alias_domain (alias_domain, target_domain, active);
        CREATE TABLE mailbox (username, password, quota, domain, active, created);
        CREATE TABLE forwardings (address, forwarding, domain, is_maillist, active);
        INSERT INTO domain VALUES ('D', 1, 0); INSERT INTO alias_domain VALUES ('also.D', 'D', 1);
        INSERT INTO mailbox VALUES ('al@D', 'HASH', 2, 'D', 1, 'THEN'), ('bo@D', 'HASH', 0, 'D', 0, 'THEN');
        INSERT INTO forwardings VALUES ('al@D', 'al@D', 'D', 0, 1), ('bo@D', 'bo@D', 'D', 0, 1), ('bo@D', 'bo@else.test', 'D', 0, 1),
            ('D', 'al@D', 'D', 0, 1), ('old@D', 'al@D', 'D', 0, 0), ('list@D', 'list@D', 'D', 1, 1);""",
    "Modoboa": """
        CREATE TABLE admin_domain (id, name, enabled); CREATE TABLE admin_domainalias (name, target_id, enabled);
        CREATE TABLE core_user (id, password, is_active); CREATE TABLE admin_mailbox (address, quota, domain_id, user_id);
        CREATE TABLE admin_alias (id, address, domain_id, enabled, expire_at); CREATE TABLE modoboa_admin_aliasrecipient (alias_id, address);
        INSERT INTO admin_domain VALUES (1, 'D', 1); INSERT INTO admin_domainalias VALUES ('also.D', 1, 1);
        INSERT INTO core_user VALUES (1, 'HASH', 1), (2, '', 0); INSERT INTO admin_mailbox VALUES ('al', 2, 1, 1), ('bo', 0, 1, 2);
        INSERT INTO admin_alias VALUES (1, 'al@D', 1, 1, NULL), (2, 'bo@D', 1, 1, NULL), (3, '@D', 1, 1, NULL), (4, 'old@D', 1, 1, '2001-01-01'),
            (5, '@also.D', NULL, 1, NULL);
        INSERT INTO modoboa_admin_aliasrecipient VALUES (1, 'al@D'), (1, 'al@D@autoreply.mod'), (2, 'bo@D'), (2, 'bo@else.test'), (3, 'al@D'),
            (4, 'al@D'), (5, '@D');""",
}
# What then happens in each: the catch-all is switched off, bo's forward is deleted or switched off, al's address goes to somebody else; the domain is switched off.
PANEL_CHANGES = {
    "PostfixAdmin": ("UPDATE alias SET active = 0 WHERE address = '@D'", "UPDATE alias SET active = 0 WHERE address = 'bo@D'",
                     "UPDATE mailbox SET created = '2024-01-01 00:00:00' WHERE username = 'al@D'", "UPDATE domain SET active = 0"),
    "iRedMail": ("UPDATE forwardings SET active = 0 WHERE address = 'D'", "DELETE FROM forwardings WHERE address = 'bo@D'",
                 "UPDATE mailbox SET created = '2024-01-01 00:00:00' WHERE username = 'al@D'", "UPDATE domain SET active = 0"),
    "Modoboa": ("UPDATE admin_alias SET enabled = 0 WHERE id = 3", "DELETE FROM admin_alias WHERE id = 2",
                "UPDATE core_user SET id = 3 WHERE id = 1; UPDATE admin_mailbox SET user_id = 3 WHERE user_id = 1", "UPDATE admin_domain SET enabled = 0"),
}
PANEL_CHANGES["mailcow"] = PANEL_CHANGES["PostfixAdmin"]


class Panels(Import):
    def follow(self, panel, d, db, statement):
        options = re.search(r"account import accounts.tsv (.*)", page()).group(1).split()

        def run(change, *more):
            db.executescript(re.sub(r"\bD\b", d, change))
            result = db.execute(statement)
            counts, _ = self.run_import(table([column[0] for column in result.description], *result), *options, *more)
            return {key: n for key, n in counts.items() if not key.endswith("_unchanged") and key != "weak_hashes"}
        switched_off, deleted, new_holder, domain_off = PANEL_CHANGES[panel]
        self.assertEqual(run(""), {})
        run(switched_off)
        self.assertEqual(list(self.exported(d)[1]), [f"bo@{d}"])
        run(deleted, "--force")
        self.assertEqual(self.exported(d)[1], {})
        if panel != "Modoboa":  # where every mailbox has an alias
            self.assertEqual(self.exported("also." + d)[1][f"bo@also.{d}"], [f"bo@{d}"])
        self.assertEqual(run(new_holder, "--force"), {"users_displaced": 1, "users_added": 1})
        self.assertEqual(self.used(d), {"al": 0, "al.former": 1, "bo": 0})
        if panel != "Modoboa":  # whose ids are no times
            run("UPDATE mailbox SET username = 'cy@D' WHERE username = 'bo@D'", "--force")
            self.assertEqual(self.used(d), {"al": 0, "al.former": 1, "bo": 0, "cy": 0})
            self.server.ctl("user", "rename", f"cy@{d}", f"di@{d}", "--no-alias")
            self.run_import(f"address,id\ndi@{d},-\n", "--update")
            run("UPDATE mailbox SET username = 'di@D' WHERE username = 'cy@D'", "--force")
            self.assertEqual(self.used(d), {"al": 0, "al.former": 1, "bo": 0, "di": 0})
        run(domain_off)
        self.assertEqual({u["disabled"] for u in self.exported(d)[0].values()}, {True})

    def test_the_statements_of_the_page_give_what_the_panels_have(self):
        statements = dict(re.findall(r"^### (\S+)\n[^#]*?```sql\n(.*?)```", page(), re.S | re.M))
        self.assertEqual(set(statements), set(PANELS))
        for panel, tables in PANELS.items():
            with self.subTest(panel):
                d = self.domain(panel.lower() + ".test")
                self.domain("also." + d)
                db = sqlite3.connect(":memory:")
                db.create_function("CONCAT", -1, lambda *parts: "".join(parts))
                db.executescript(re.sub(r"\bD\b", d, tables).replace("HASH", ssha("pw")).replace("THEN", "2020-02-03 04:05:06"))
                result = db.execute(statements[panel])
                self.run_import(table([column[0] for column in result.description], *result), "--create-domains")
                users, aliases = self.exported(d)
                self.assertEqual({name: (u["quota_bytes"], u["disabled"]) for name, u in users.items()},
                                 {f"al@{d}": (2 << 20, False), f"bo@{d}": (0, True)})
                if panel == "mailcow":
                    self.assertEqual(aliases.pop(f"trap@{d}"), ["null@discard.invalid"])
                    smtp = self.smtp()
                    smtp.ehlo()
                    smtp.mail("x@far.test")
                    self.assertEqual(smtp.rcpt(f"trap@{d}")[0], 550)
                    db.execute("DELETE FROM alias WHERE goto = 'spam@localhost'")
                    self.server.ctl("alias", "remove", f"trap@{d}")
                self.assertEqual({name: set(targets) for name, targets in aliases.items()},
                                 {f"@{d}": {f"al@{d}"}, f"bo@{d}": {f"bo@{d}", "bo@else.test"}})
                self.assertEqual(self.exported("also." + d)[1][f"al@also.{d}"], [f"al@{d}"])
                self.assertEqual(self.exported("also." + d)[1].get(f"@also.{d}"), None if panel == "mailcow" else [f"al@{d}"])
                self.deliver(f"al@also.{d}", b"Subject: hello\r\n\r\n")
                self.assertEqual(self.session(f"al@{d}", "pw").select()[1], [b"1"])
                self.follow(panel, d, db, statements[panel])


FOLLOW = ("--update", "--disable-missing", "--prune", "--trust-ids")
PW = ssha("pw")


class Panel(Import):
    """A row is "name id" for a user, "name id=word" for one with that password, "name > targets" for an alias, with "-" before it if it is not active.
    Names lack the domain."""

    def file(self, d, *rows):
        def full(name):
            return name + d if name.endswith("@") else name if "@" in name else f"{name}@{d}"
        cells = []
        for row in rows:
            name, *rest = row.lstrip("-").split()
            active = int(not row.startswith("-"))
            alias = rest[:1] == [">"]
            panel_id, _, word = "".join(rest).partition("=")
            cells.append((full(name), "", "", active, " ".join(map(full, rest[1:]))) if alias else (full(name), panel_id, ssha(word or "pw"), active, ""))
        return table(("address", "id", "password", "active", "targets"), *cells)

    def sync(self, d, *rows, options=FOLLOW, force=False, status=0):
        """The counts of what has changed."""
        counts, self.said = self.run_import(self.file(d, *rows), *options, *["--force"] * force, status=status)
        return {key: n for key, n in counts.items() if not key.endswith("_unchanged") and key != "weak_hashes"}

    def refused(self, d, *rows):
        before = self.exported(d)
        r = self.server.ctl("account", "import", "-", *FOLLOW, stdin=self.file(d, *rows, "new 999"), check=False)
        self.assertEqual((r.returncode, self.exported(d)), (1, before))
        return r.stderr

    def aliases(self, d):
        return {name.replace(d, ""): " ".join(targets).replace("@" + d, "") for name, targets in self.exported(d)[1].items()}

    def disabled(self, d):
        return [re.sub(r"(-\d+)?@.*", "", name) for name, u in self.exported(d)[0].items() if u["disabled"]]

    def remote(self, d):
        return [u["user"].split("@")[0] for u in json.loads(self.server.ctl("account", "switch", d, "--status", "--json").stdout)["users"]
                if u["state"] == "remote"]

    def source(self, name):
        self.server.ctl("source", "add", name, "--maildir", self.server.folder + "/%n", "--separator", "/")
        return ["--source", name]

    def mail(self, d, **messages):
        for user, n in messages.items():
            for _ in range(n):
                self.deliver(f"{user}@{d}", b"Subject: private\r\n\r\n")


class Following(Panel):
    def test_a_row_that_is_not_active_ends_its_alias(self):
        d, other = self.domain("off.test"), self.domain("off-too.test")
        rows = ["@ > a", "boss > x@far.test", "b > y@far.test", f"@{other} > @", "c > z@far.test"]
        self.sync(d, "a", "b", "c", *rows, options=())
        self.server.ctl("forward", "set", f"c@{d}", "own@far.test")
        off = ["-" + row for row in rows]
        self.assertEqual(self.sync(d, "a", "b", "c", *off, options=["--update"]), {})
        self.assertEqual(self.sync(d, "a", "b", "c", *off, options=FOLLOW[:2]), {"aliases_removed": 4})
        self.assertEqual((list(self.aliases(d)), self.aliases(other)), (["c@"], {}))
        self.assertEqual(self.sync(d, "a", "b", "c", *off, options=FOLLOW[:2]), {})

    def test_an_alias_becomes_a_mailbox_and_back(self):
        d = self.domain("turn.test")
        self.sync(d, "a 1", "info > a")
        self.assertEqual(self.sync(d, "a 1", "info 2"), {"users_added": 1, "aliases_removed": 1})
        self.mail(d, info=1)
        self.assertEqual(self.sync(d, "a 1", "info > a", options=["--update", "--prune", "--dry-run"]), {"aliases_added": 1})
        self.assertEqual(self.sync(d, "a 1", "info > a"), {"users_displaced": 1, "aliases_added": 1})
        self.assertEqual((self.used(d), self.disabled(d), self.aliases(d)), ({"a": 0, "info.former": 1}, ["info.former"], {"info@": "a"}))
        self.assertEqual(self.sync(d, "a 1", "info > a"), {})
        self.sync(d, "a 1", "info 2", force=True)
        self.assertEqual((self.used(d), self.disabled(d), self.aliases(d)), ({"a": 0, "info": 1}, [], {}))
        self.server.ctl("alias", "add", f"moved@{d}", "moved@example.test")
        self.assertEqual(self.sync(d, "a 1", "info 2", "moved 3", status=1), {"addresses_left_out": 1})

    def test_a_new_holder_gets_nothing_of_the_former_one(self):
        d = self.domain("hands.test")
        anna, ben = f"anna@{d}", f"ben@{d}"
        self.sync(d, "anna", "ben", options=())
        self.assertEqual(self.sync(d, "anna 1", "ben 2"), {})
        self.mail(d, anna=1)
        device = self.server.ctl("password", "add", anna, "phone").stdout.strip()
        for argv in (("share", "add", ben, anna, "--all"), ("identity", "add", ben, anna), ("identity", "add", anna, ben),
                     ("forward", "set", anna, "private@far.test"), ("user", "login", anna, "web1"),
                     ("token", "add", "annas", "--role", "user", "--scope", anna), ("admin", "set", anna, "--role", "operator")):
            self.server.ctl(*argv)
        before = self.exported(d)
        text = self.file(d, "anna 3", "ben 2").replace(PW, ssha("new"), 1)
        self.assertEqual((self.run_import(text, "--update")[0]["users_differing"], self.exported(d)), (1, before))
        self.run_import(text, *FOLLOW, "--force")
        self.assertEqual((self.used(d), self.disabled(d), self.aliases(d)), ({"anna": 0, "anna.former": 1, "ben": 0}, ["anna.former"], {}))
        self.assertNotIn("web1", self.server.ctl("account", "export", "--domain", d).stdout)
        for argv in ("identity", "list"), ("token", "list"), ("admin", "list"), ("share", "list", ben):
            self.assertNotIn(anna, self.server.ctl(*argv).stdout, argv)
        eventually(lambda: self.session(anna, "new"), "a login of the new holder")
        self.assertEqual([self.session(anna, password) for password in ("pw", device)], [None, None])
        self.assertNotIn(ben.encode(), b"".join(self.session(anna, "new").list()[1]))
        self.run_import(self.file(d, "anna 3", "ben 4"), "--update", "--prune", "--trust-ids", "--force")
        self.assertEqual(self.disabled(d), ["anna.former", "ben.former"])

    def test_a_new_holder_does_not_get_the_source(self):
        d = self.domain("source.test")
        options = [*FOLLOW, *self.source("former")]
        self.sync(d, "a.b 1", "c 2", "e 3")
        with mock.patch.dict(os.environ, PILLARBOX_FAULT="ctl.write:5"):
            killed = self.server.ctl("account", "import", "-", *options, "--force", stdin=self.file(d, "a.b 4", "c 2", "e 3"), check=False)
        self.assertEqual(killed.returncode, -signal.SIGKILL)
        for _ in range(2):
            self.sync(d, "a.b 4", "c 5", "e 3", "a 6", options=options, force=True)
            self.assertEqual(self.remote(d), ["a", "e"])
            self.assertIn(f"3: c@{d} is not linked to the source (the old server), which may still have the mail of a former holder of that name", self.said)

    def test_a_local_user_among_remote_ones_is_noted(self):
        d, other = self.domain("moving.test"), self.domain("moved.test")
        self.sync(d, "a", options=self.source("moving"))
        self.sync(d, "b", f"c@{other}", options=())
        self.assertRegex("\n".join(self.said), rf"^2: b@{d} is added as a local user, .* without --source, .*$")
        self.assertEqual((self.sync(d, "a", "b"), self.said), ({}, []))
        self.assertEqual(self.sync(d, "a", "b", options=[*FOLLOW, "--source", "moving"]), {"users_updated": 1})

    def test_each_guard_counts_by_itself(self):
        d = self.domain("guards.test")
        users, aliases = [f"u{n} {n + 100}" for n in range(40)], [f"a{n} > u39" for n in range(20)]
        changed = [f"u{n} {n + 200}" for n in range(40)]
        self.sync(d, *users, *aliases)
        self.assertIn("lacks 3 of the 40 users that exist in its domains", self.refused(d, *users[3:], *aliases))
        self.assertIn("lacks 3 of the 40 users that exist in its domains", self.refused(d, *users[3:], *aliases, *(f"u{n} > x@far.test" for n in range(3))))
        self.assertIn("lacks 2 of the 20 aliases and forwards that were imported earlier", self.refused(d, *users, *aliases[2:]))
        self.assertIn("the id or the address of 3 of", self.refused(d, *changed[:3], *users[3:], *aliases))
        self.assertEqual(self.sync(d, *changed[:2], *users[4:], *aliases[1:]),
                         {"users_displaced": 2, "users_added": 2, "users_disabled": 2, "aliases_removed": 1})

    def test_one_customers_conflict_stops_nobody_else(self):
        d, full, remote = self.domain("goes-on.test"), "full.test", self.domain("remote.test")
        self.server.ctl("tenant", "set", "full", "--users", "1", "--aliases", "1")
        self.server.ctl("domain", "set", full, "--tenant", "full", "--pending", "no", "--no-dkim")
        self.sync(remote, "r 1", options=self.source("old"))
        self.sync(d, "a", f"f1@{full}", f"x1@{full} > a")
        rows = ["-a", "b", f"-f1@{full}", f"f2@{full}", "c", f"x1@{full} > a", f"x2@{full} > a", "y > a", f"r@{remote} 2", "not/quoted(@ 1"]
        counts = self.sync(d, *rows, force=True, status=1)
        self.assertEqual((counts["users_added"], counts["users_updated"], counts["aliases_added"]), (2, 2, 1))
        self.assertRegex("\n".join(self.said), r"5: f2@.*limit of users is 1.*\n8: x2@.*limit of aliases is 1.*\n10: r@.*account switch.*\n11: ")
        self.assertEqual((list(self.used(d)), self.disabled(d), self.disabled(full), self.disabled(remote)), (["a", "b", "c"], ["a"], ["f1"], ["r"]))
        self.assertEqual(list(self.sync(d, *rows, options=[*FOLLOW, "--skip-bad"])), ["addresses_left_out"])

    def test_a_team_takes_the_place_of_an_alias_of_its_members(self):
        d = self.domain("team.test")
        self.sync(d, "a", "b", "info > a b")
        self.assertIn("the address is an alias", self.server.ctl("team", "add", f"info@{d}", "a", check=False).stderr)
        self.server.ctl("team", "add", f"info@{d}", "a", "b")
        self.assertEqual((list(self.used(d)), self.aliases(d)), (["a", "b", "info"], {}))


class Holders(Panel):
    settings = {**Import.settings, "storage.undelete_retention": "1d"}

    def test_the_source_is_kept_from_an_address_whatever_became_of_its_former_holder(self):
        d, long = self.domain("left.test"), "l" * 100
        self.sync(d, "displaced 1", "renamed 2", "removed 3", f"{long} 4", "missing", "own 6")
        self.server.ctl("user", "remove", f"removed@{d}", "--erase")
        rows = ("displaced 11", "renamed2 2", f"{long} 14")
        self.sync(d, *rows, "own > x@far.test", force=True)
        for name in *(name for name in self.exported(d)[0] if name.startswith("displaced.")), f"missing@{d}":
            self.server.ctl("user", "remove", name, "--erase")
        source = self.source("left")
        self.sync(d, *rows, "renamed 12", "removed 3=other", "missing", "own 6", options=[*FOLLOW, *source], force=True)
        self.assertEqual((self.remote(d), sum("is not linked to the source" in line for line in self.said)), (["own", "renamed2"], 5))
        self.run_import(f"address,active\nremoved@{d},1\n", *source, "--reused-names")
        self.assertEqual(self.remote(d), ["own", "removed", "renamed2"])

    def test_a_move_can_start_again_but_a_restored_user_does_not_take_the_source_along(self):
        d, source = self.domain("again.test"), self.source("again")
        self.sync(d, "a", "b 2", "c 3", options=source)
        for name in "abc":
            self.server.ctl("user", "remove", f"{name}@{d}")
        self.sync(d, "a", "b 2", "c 4", options=source)
        self.assertIn("migration from the old server had not finished", self.server.ctl("user", "restore", f"c@{d}", "--as", f"e@{d}").stderr)
        self.assertEqual(self.remote(d), ["a", "b"])
        self.sync(d, "Ärger", options=source)
        self.server.ctl("user", "remove", f"ärger@{d}")
        self.assertEqual(self.server.ctl("user", "restore", f"Ärger@{d}").stderr, "")
        self.assertEqual(len(self.remote(d)), 3)

    def test_a_login_name_does_not_lead_to_its_former_holders_mail(self):
        d, source = self.domain("login.test"), self.source("login")
        head = "address,password,login_names\n"
        self.run_import(f"{head}a@{d},*,web1\nb@{d},*,web2\nc@{d},*,\n", *source)
        self.server.ctl("user", "remove", f"a@{d}")
        self.run_import(f"{head}b@{d},*,web3\n", "--update")
        said = self.run_import(f"{head}e@{d},*,WEB1\nc@{d},*,web2\n", "--update", "--prune", *source, status=1)[1]
        self.assertIn(f"3: c@{d} has a login name under which its source (the old server) may have another user's mail", said)
        self.assertEqual(self.remote(d), ["b", "c"])

    def test_a_missing_user_is_known_by_its_password(self):
        d = self.domain("back.test")
        self.sync(d, "same 1", "other 2", "none", "-off 4", "-gone 5", "set 6", "stays 7")
        self.mail(d, same=1, other=1, none=1, off=1, gone=1, set=1)
        self.sync(d, "-off 4", "stays 7", force=True)
        self.server.ctl("user", "passwd", f"set@{d}", "--none")
        rows = ("same 1", "other 2=new", "none =new", "off 4=new", "gone 5=new", "set 6", "stays 7")
        self.assertEqual(self.sync(d, "other 2=new", options=["--update"]), {"users_differing": 1})
        self.sync(d, *rows, force=True, status=1)
        self.assertRegex(self.said[0], "set@.* may now be another person")
        self.run_import(f"address,id\nset@{d},-\n", "--update")
        self.sync(d, "same 1=new", *rows[1:])
        self.assertEqual([name for name, n in self.used(d).items() if n], ["gone.former", "none.former", "off", "other.former", "same", "set"])
        self.assertEqual(self.disabled(d), ["gone.former", "none.former", "other.former"])

    def test_an_id_that_is_reused_renames_nobody(self):
        d = self.domain("reuse.test")
        self.sync(d, "a 1", "b 2")
        self.mail(d, a=1, b=2)
        self.sync(d, "b 2", force=True)
        self.sync(d, "c 1", "e 2=new", force=True)
        self.assertEqual((self.used(d), self.disabled(d)), ({"a": 1, "b": 2, "c": 0, "e": 0}, ["a", "b"]))
        self.assertRegex("\n".join(self.said), r"id of a@.*who was missing.*\n.*id of b@.*not the same password entry")
        self.assertEqual(self.sync(d, "f 1", "e 2=new", force=True), {"users_renamed": 1})

    def test_an_id_without_a_password_proves_nothing(self):
        d = self.domain("empty.test")
        self.sync(d, "a 1", "b 2")
        self.mail(d, a=1, b=2)
        self.sync(d, "b 2", force=True)
        self.run_import(f"address,id,password,active\na@{d},1,,0\nc@{d},2,,0\n", *FOLLOW, "--force")
        self.sync(d, "a 1=new", "c 2=new", force=True)
        self.assertEqual(self.used(d), {"a": 0, "a.former": 1, "b": 2, "c": 0})


class RowNumbers(Panel):
    """The users a, b and c have the ids 1 to 3, and as many messages. A row is "name" or "name=password", and its id is its position."""

    numbers = itertools.count()

    def numbered(self, d, header, scheme, rows):
        cells = [row.partition("=") for row in rows.split()]
        return table(header.split(","), *((n, f"{name}@{d}", scheme(word or "Start-2027")) for n, (name, _, word) in enumerate(cells, 1)))

    def start(self, header, scheme, rows):
        """Returns the domain, and a function that follows a later version of the file."""
        d = self.domain(f"rows{next(self.numbers)}.test")
        self.run_import(self.numbered(d, header, scheme, rows))
        self.mail(d, a=1, b=2, c=3)

        def follow(later, *options):
            text = self.numbered(d, header, scheme, later)
            return self.server.ctl("account", "import", "-", "--update", "--prune", "--force", *options, stdin=text, check=False)
        return d, follow

    def assert_refused(self, d, follow, *versions):
        for rows in versions:
            self.assertRegex(follow(rows).stderr, "nothing was written.*--skip-column id.*--trust-ids", rows)
        self.assertEqual(self.used(d), {"a": 1, "b": 2, "c": 3})

    def test_a_list_with_one_password_moves_no_mailbox(self):
        d, follow = self.start("id,email,password", plain, "a b c")
        self.assert_refused(d, follow, "n a b c", "a b n c", "a c", "b c", "b a c", "c b a", "a b n", "n=x a=x b=x c=x")
        self.server.ctl("user", "passwd", f"c@{d}", stdin="her own choice\n")
        self.assert_refused(d, follow, "a=x c")
        follow("n a b c", "--skip-column", "id")
        self.assertEqual(self.used(d), {"a": 1, "b": 2, "c": 3, "n": 0})

    def test_other_renumbered_lists_move_no_mailbox(self):
        self.assert_refused(*self.start("id,address,password", plain, "a b c"), "n a b c", "a c", "b a c")
        self.assert_refused(*self.start("id,address,password", plain, "a=1 b=2 c=3"), "n=4 a=1 b=2 c=3", "b=2 a=1 c=3")
        self.assert_refused(*self.start("id,email,password", ssha, "a b c"), "n a b c", "a c")

    def test_a_list_whose_numbers_are_all_new_moves_no_mailbox(self):
        d, _ = self.start("id,email,password", plain, "a b c")
        text = re.sub(r"(?m)^(?=\d)", "10", self.numbered(d, "id,email,password", plain, "a b c"))
        self.assertIn("now has another id", self.server.ctl("account", "import", "-", *FOLLOW[:3], "--force", stdin=text, check=False).stderr)

    def test_a_newcomer_in_a_leavers_row_gets_no_mail(self):
        for header in "id,address,password", "id,E-mail,password":
            for scheme, a, b, c in (plain, "", "", ""), (ssha, "", "", ""), (plain, "=1", "=2", "=3"):
                self.assert_refused(*self.start(header, scheme, f"a{a} b{b} c{c}"), f"a{a} b{b} n{c}")

    def test_gaps_and_the_form_of_the_ids_make_no_difference(self):
        d = self.domain("gaps.test")

        def listed(*names):
            return table(("id", "address", "password"), *((i, f"{name}@{d}", plain("Start-2027")) for i, name in zip(("9", "B", "row 4 of 7"), names)))
        self.run_import(listed("a", "b", "c"))
        for names in "nbc", "anc", "abn":
            refusal = self.server.ctl("account", "import", "-", *FOLLOW[:3], "--force", stdin=listed(*names), check=False)
            self.assertEqual((refusal.returncode, list(self.used(d)), "--trust-ids" in refusal.stderr), (1, ["a", "b", "c"], True))

    def test_users_with_their_own_salted_hashes_are_renamed(self):
        d, follow = self.start("id,E-mail,password", ssha, "a=1 b=2 c=3")
        self.assertEqual(follow("b=1 a=2 n=3").returncode, 0)
        self.assertEqual(self.used(d), {"a": 2, "b": 1, "n": 3})

    def test_trusted_ids_rename_users_who_share_a_password(self):
        d, follow = self.start("id,address,password", plain, "a b c")
        follow("b a n", "--trust-ids")
        self.assertEqual(self.used(d), {"a": 2, "b": 1, "n": 3})


class Networks(Panel):
    def passwd(self, d, **networks):
        return "".join(f"{name}@{d}:{PW}::::::allow_nets={allowed}\n" for name, allowed in networks.items())

    def allowed(self, user):
        return json.loads(self.server.ctl("access", "show", user, "--json").stdout)["allowed_networks"]

    def test_allow_nets_restricts_new_and_existing_users(self):
        d = self.domain("nets.test")
        self.sync(d, "old", options=())
        text = self.passwd(d, near="127.0.0.0/8,local", far="192.0.2.0/24", old="192.0.2.1", odd="office")
        self.assertEqual(self.run_import(text)[0], {"users_added": 3, "users_updated": 1, "weak_hashes": 3})
        self.assertEqual([self.session(f"{name}@{d}", "pw") is not None for name in ("near", "far", "old", "odd")], [True, False, False, False])
        self.assertEqual((self.disabled(d), self.run_import(text)[0]), (["odd"], {"users_unchanged": 4}))
        moved = self.passwd(d, far="198.51.100.0/24")
        self.assertIn("has other allowed networks here", self.run_import(moved)[1][0])
        self.assertEqual(self.allowed(f"far@{d}"), ["192.0.2.0/24"])
        self.run_import(moved, "--update")
        self.assertEqual(self.allowed(f"far@{d}"), ["198.51.100.0/24"])

    def test_no_account_exists_before_its_restriction(self):
        d = self.domain("killed-nets.test")
        for write in 2, 3:
            with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{write}"):
                killed = self.server.ctl("account", "import", "-", stdin=self.passwd(d, **{f"u{write}": "192.0.2.1"}), check=False)
            self.assertEqual((killed.returncode, self.session(f"u{write}@{d}", "pw")), (-signal.SIGKILL, None))
        self.assertEqual(self.run_import(self.passwd(d, u2="192.0.2.2", u3="192.0.2.2"))[0]["users_added"], 2)
        for user in f"u2@{d}", f"u3@{d}":
            self.assertEqual((self.allowed(user), self.session(user, "pw")), (["192.0.2.2"], None))


class Rules(Import):
    def export(self, d, name="jsonl", server=None):
        return (server or self.server).ctl("account", "export", "--format", name, "--domain", d).stdout

    def rules(self, d):
        return {row["address"]: row.get("pillarbox_rules") for row in map(json.loads, self.export(d).splitlines())}

    def line(self, address, **rules):
        return json.dumps({"address": address, "password": PW, "pillarbox_rules": rules}) + "\n"

    def test_a_round_trip_frees_no_user_from_a_rule(self):
        d = self.domain("xn--bcher-kva.test")
        self.run_import(table(("address", "password"), *((f"{name}@{d}", PW) for name in ("far", "heir", "near", "vault"))))
        for command in (f"access set {d} --networks 198.51.100.0/24", f"limit set {d} --total --messages-day 900",
                        f"access set near@{d} --networks 127.0.0.0/8,::1", f"access set near@{d} --customer --deny pop3",
                        f"access set far@{d} --protocols imap,submission --networks 192.0.2.0/24",
                        f"limit set far@{d} --messages-hour 5", f"journal set far@{d} --to vault@{d}"):
            self.server.ctl(*command.split())
        before = self.export(d)
        self.assertEqual(self.rules(d)[f"far@{d}"], {
            "access": {"protocols": "imap,submission", "networks": "192.0.2.0/24"}, "sending_limits": {"messages_hour": 5},
            "journal": {"to": f"vault@{d}", "junk": True}})
        other = pillarbox.Server().start()
        self.addCleanup(other.stop)
        other.ctl("domain", "add", d, "--no-dkim")
        self.assertEqual(self.run_import(self.export(d, "csv"), server=other)[0]["users_added"], 4)
        self.assertEqual(self.export(d, server=other), before)
        self.assertEqual([self.session(f"{name}@{d}", "pw", other) is not None for name in ("far", "heir", "near")], [False, False, True])
        for name in "tsv", "jsonl":
            self.assertEqual(self.run_import(self.export(d, name), server=other), ({"users_unchanged": 4}, []))
        self.server.ctl("user", "remove", f"far@{d}")
        self.assertEqual(self.run_import(before)[0]["users_added"], 1)
        self.assertEqual(self.export(d), before)
        passwd = self.server.ctl("account", "export", "--format", "passwd", "--domain", d, check=False)
        self.assertEqual((passwd.returncode, re.findall(r"^\w+", passwd.stdout, re.M)), (1, ["heir", "vault"]))
        for words in f"far@{d} is left out", f"near@{d} is left out", "without the rules of their domain":
            self.assertIn(words, passwd.stderr)

    def test_only_update_replaces_a_rule_and_only_one_that_the_file_names(self):
        d = self.domain("replaced-rules.test")
        ann = f"ann@{d}"
        self.run_import(table(("address", "password"), (ann, PW)))
        self.assertNotIn("pillarbox_rules", self.export(d, "csv"))
        first = {"access": {"deny": "pop3", "networks": "192.0.2.1"}, "sending_limits": {"messages_day": 9}}
        self.assertEqual(self.run_import(self.line(ann, **first))[0], {"users_updated": 1})
        changed = self.line(ann, access={"protocols": "pop3,imap"})
        self.assertEqual(self.run_import(changed), ({"users_differing": 1}, [f"1: {ann} has other rules here; only --update changes that"]))
        self.run_import(table(("address", "password", "pillarbox_rules"), (ann, PW, "")), "--update")
        self.assertEqual(self.rules(d), {ann: first})
        self.assertEqual([self.run_import(changed, "--update")[0] for _ in range(2)], [{"users_updated": 1}, {"users_unchanged": 1}])
        self.assertEqual(self.rules(d), {ann: {**first, "access": {"protocols": "imap,pop3"}}})

    def test_no_user_is_created_without_a_rule_that_is_invalid(self):
        d = self.domain("bad-rules.test")
        for words, rules in (("cannot be set", {"access": {"networks": "office"}}), ("unknown rule", {"vacation": {}}),
                             ("unknown member", {"access": {"customer": True}}), ("must be a JSON object", {"access": "none"}),
                             ("is not a user", {"journal": {"to": f"nobody@{d}"}})):
            self.assertIn(words, self.run_import(self.line(f"ann@{d}", **rules), status=1)[1][0])
        of_domain = json.dumps({"address": f"@{d}", "pillarbox_rules": {"access": {"protocols": "gopher"}}})
        self.run_import(self.line(f"ann@{d}") + of_domain + "\n", "--skip-bad")
        self.assertEqual(self.rules(d), {})

    def test_no_account_exists_before_its_rules(self):
        d = self.domain("killed-rules.test")
        rules = {"access": {"protocols": "none"}, "sending_limits": {"messages_day": 9}}
        with mock.patch.dict(os.environ, PILLARBOX_FAULT="ctl.write:3"):
            killed = self.server.ctl("account", "import", "-", stdin=self.line(f"ann@{d}", **rules), check=False)
        self.assertEqual((killed.returncode, self.rules(d)), (-signal.SIGKILL, {}))


class RandomPanel:
    """One domain's mailboxes. Its ids are numbers that are reused, local parts, or absent."""

    def __init__(self, d, ids, rng):
        self.d, self.ids, self.rng = d, ids, rng
        self.users = {}  # by local part
        self.aliases = set()
        self.people = 0
        self.shown = {}  # who had a local part and an id, until a run has seen that the id is not theirs

    def id_of(self, name, user):
        return {"numbers": str(user["number"]), "names": name, "none": ""}[self.ids]

    def change(self):
        rng, name = self.rng, self.rng.choice("abcd")
        user = self.users.get(name)
        if user is None and rng.random() < 0.2:
            self.aliases ^= {name}
        elif user is None:
            self.people += 1
            self.put(name, {"person": self.people, "number": max((u["number"] for u in self.users.values()), default=0) + 1, "word": 0, "active": True})
        else:
            what = rng.choice(["delete", "delete", "alias", "active", "password", "rename", "rename"])
            user["active"] ^= what == "active"
            user["word"] += what == "password"
            if what in ("delete", "alias") or (what == "rename" and self.put(rng.choice("abcd"), user)):
                del self.users[name]
            if what == "alias":
                self.aliases.add(name)

    def put(self, name, user):
        """Leaves out the one change that the page says no file can show."""
        if name in self.users or self.shown.get((name, self.id_of(name, user)), user) is not user:
            return False
        self.aliases.discard(name)
        self.users[name] = user
        return True

    def rows(self):
        ids = {name if self.ids == "none" else self.id_of(name, u): u for name, u in self.users.items()}
        self.shown = {(name, i): u for (name, i), u in self.shown.items() if ids.get(i or name) is u}
        self.shown.update({(name, self.id_of(name, u)): u for name, u in self.users.items()})
        return [f"{'' if u['active'] else '-'}{name}@{self.d} {self.id_of(name, u)}={self.word(u)}" for name, u in self.users.items()] + \
            [f"{name}@{self.d} > x@far.test" for name in sorted(self.aliases)] + [f"stays@{self.d} stays=stays"]

    def word(self, user):
        return f"{self.d}/{user['person']}/{user['word']}"


class Histories(Panel):
    """Each person has passwords of its own, so an account's hash says who can log in to it."""
    seeds, runs = (1,), 10

    def accounts(self, domains):
        hashes = {row["address"]: row for row in map(json.loads, self.server.ctl("account", "export", "--format", "jsonl").stdout.splitlines()) if "password" in row}
        return {u["account"]: hashes[u["user"]] for u in json.loads(self.server.ctl("user", "list", "--json").stdout) if u["user"].split("@")[1] in domains}

    def history(self, seed):
        rng = random.Random(seed)
        panels = [RandomPanel(self.domain(f"{ids}{n}.s{seed}.test"), ids, rng) for n, ids in enumerate(("numbers", "numbers", "numbers", "names", "none"))]
        options = re.search(r"account import accounts.tsv (.*)", page()).group(1).split()
        person = {ssha("stays"): "stays"}
        owners, holders, before = {}, {}, {}
        for run in range(self.runs):
            if run == self.runs // 2:
                options += self.source(f"s{seed}")
            for panel in panels:
                for _ in range(rng.randint(1, 4)):
                    panel.change()
                person.update({ssha(panel.word(u)): (panel.d, u["person"]) for u in panel.users.values()})
            rows = [row for panel in panels for row in panel.rows()]
            self.sync("", *rows, options=[*options, "--skip-bad"], force=True)
            where = (seed, run, rows, self.said)
            accounts = self.accounts({panel.d for panel in panels})
            self.assertLessEqual(set(before), set(accounts), where)
            for account, user in accounts.items():
                self.assertEqual(owners.setdefault(account, person[user["password"]]), person[user["password"]], (user, where))
                holders.setdefault(user["address"], set()).add(owners[account])
            remote = [u["user"] for u in json.loads(self.server.ctl("account", "switch", "--status", "--json").stdout)["users"]]
            self.assertEqual([name for name in remote if len(holders.get(name, ())) > 1], [], where)
            enabled = {user["address"]: user["password"] for user in accounts.values() if not user["disabled"]}
            wanted = {f"{name}@{p.d}": ssha(p.word(u)) for p in panels for name, u in p.users.items() if u["active"]}
            problems = " ".join(line for line in self.said if "cannot be imported until the mailbox" in line)
            self.assertEqual([name for name in wanted if enabled.get(name) != wanted[name] and name not in problems], [], where)
            disabled = [account for account, user in accounts.items() if user["disabled"] and user["address"].split("@")[0] not in
                        next(p for p in panels if user["address"].endswith(p.d)).users or user["address"] in problems]
            for account in rng.sample(disabled, min(len(disabled), rng.randint(0, 2))):
                self.server.ctl("user", "remove", accounts.pop(account)["address"])
            before = accounts
        self.assertGreater(sum(len(people) > 1 for people in holders.values()), 3)
        self.assertTrue(set(remote) & set(holders))

    def test_nobody_gets_the_mailbox_or_the_source_of_another_person(self):
        for seed in self.seeds:
            self.history(seed)


class HistoriesAtLength(Histories):
    seeds, runs = range(2, 2 + int(os.environ.get("PB_IMPORT_HISTORIES", "2"))), 30


class FollowingBelowLevel10(Panel):
    settings = {"cluster.level_max": "9"}

    def test_prune_is_refused_and_inactive_rows_end_their_aliases(self):
        d = self.domain("nine.test")
        self.sync(d, "a 1", "x > a", "a > a x@far.test", options=FOLLOW[:2])
        self.assertIn("id is ignored", self.said[0])
        self.assertIn("--prune needs level 10", self.refused(d, "a 1"))
        self.assertEqual(self.sync(d, "a 2", "-x > a", "-a > a x@far.test", options=FOLLOW[:2]), {"aliases_removed": 2})


class FollowingAtLength(Panel):
    def test_ids_move_within_their_domain(self):
        d, other = self.domain("move.test"), self.domain("move-not.test")
        self.sync(d, "a 1", "b 2", "c 3", "e 4", "same1 5", "same2 5", "a > a x@far.test", "sales > a")
        self.mail(d, b=2, c=3, e=4, same1=5)
        self.server.ctl("alias", "add", f"manual@{d}", f"a@{d}")
        rows = ("b 1", "a 2", "cc 3", "c 6", f"e@{other} 4", "same3 5", "b > b x@far.test", "sales > a")
        dry = self.sync(d, *rows, options=[*FOLLOW, "--dry-run"], force=True)
        self.assertEqual((self.sync(d, *rows, force=True), dry["users_renamed"]), (dry, 3))
        self.assertEqual((self.used(d), self.used(other)), ({"a": 2, "b": 0, "c": 0, "cc": 3, "e": 4, "same1": 5, "same2": 0, "same3": 0}, {"e": 0}))
        self.assertEqual((self.disabled(d), self.aliases(d)), (["e", "same1", "same2"], {"b@": "b x@far.test", "manual@": "b", "sales@": "a"}))
        self.assertEqual(self.sync(d, *rows), {})
        self.sync(d, "a -", "b -", "c 6", "cc 3", *rows[5:])
        self.assertEqual(self.sync(d, "a 7", "b 8", "c 6", "cc 3", *rows[5:]), {})

    def test_a_file_that_is_cut_within_its_last_line_changes_nothing(self):
        d = self.domain("cut.test")
        head = "address,password,targets,id\n"
        lines = [f"a@{d},{{PLAIN}}secret,,123", f"x@{d},,someone@far.test"]
        self.run_import(head + "\n".join(lines), *FOLLOW)
        before = self.exported(d)
        for text in (f"{lines[1]}\n{lines[0][:-1]}", f"{lines[1]}\n{lines[0][:-7]}", f"{lines[0]}\n{lines[1][:-2]}"):
            self.assertIn("truncated", self.run_import(head + text, *FOLLOW, "--force", status=1)[1][0])
            self.assertEqual(self.exported(d), before)

    def test_only_what_an_import_has_written_last_is_pruned(self):
        d, other = self.domain("prune.test"), self.domain("not-in-file.test")
        self.sync(d, "a", "b", "c", "gone > a", "edited > a", "a > x@far.test", "b > x@far.test", "follows > c", f"x@{other} > a", options=())
        for alias in "manual", "adopted":
            self.server.ctl("alias", "add", f"{alias}@{d}", f"a@{d}")
        self.server.ctl("alias", "add-target", f"edited@{d}", f"b@{d}")
        self.server.ctl("forward", "set", f"b@{d}", "own@far.test", "--keep-copy", "no")
        self.server.ctl("user", "rename", f"c@{d}", f"cc@{d}", "--no-alias")
        rows = ("a", "b", "cc", "b > b")
        self.assertEqual(self.sync(d, *rows, "adopted > a", options=FOLLOW[:2]), {"aliases_updated": 1})
        self.server.ctl("forward", "set", f"b@{d}", "own@far.test", "--keep-copy", "no")
        before = self.aliases(d)
        self.assertEqual(self.sync(d, *rows, options=[*FOLLOW, "--dry-run"], force=True), {"aliases_removed": 4})
        self.assertEqual(self.aliases(d), before)
        self.assertEqual(self.sync(d, *rows, force=True), {"aliases_removed": 4})
        self.assertEqual((self.aliases(d), list(self.aliases(other))), ({"b@": "own@far.test", "edited@": "a b", "manual@": "a"}, ["x@"]))

    def test_a_run_that_is_killed_at_any_write_is_finished_by_the_next(self):
        first = ("a 1", "b 2", "c 3", "e 4", "info > a", "old > a", "sales > a", "c > c x@far.test")
        second = ("b 1", "a 2", "c 5", "e > a", "info 6", "sales > a", "b > b y@far.test")
        for n in range(1, 60):
            d = self.domain(f"killed{n}.test")
            self.sync(d, *first)
            self.mail(d, b=1, e=2)
            self.server.ctl("alias", "add", f"manual@{d}", f"a@{d}")
            with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{n}"):
                done = self.server.ctl("account", "import", "-", *FOLLOW, "--force", stdin=self.file(d, *second), check=False)
            self.assertIn(done.returncode, (0, -signal.SIGKILL), done.stderr)
            names = self.server.ctl("user", "list", d).stdout + self.server.ctl("alias", "list", d).stdout
            self.assertLessEqual({"a", "b", "c", "e", "info"}, set(re.findall(r"^(\w+)@", names, re.M)), n)
            self.sync(d, *second, force=True)
            self.assertEqual(self.used(d), {"a": 1, "b": 0, "c": 0, "c.former": 0, "e.former": 2, "info": 0}, n)
            self.assertEqual((self.disabled(d), self.aliases(d)),
                             (["c.former", "e.former"], {"b@": "b y@far.test", "e@": "a", "manual@": "b", "sales@": "a"}), n)
            with mock.patch.dict(os.environ, PILLARBOX_FAULT="ctl.write:1"):  # there is none
                self.assertEqual(self.sync(d, *second), {}, n)
            if done.returncode == 0:
                break
        self.assertEqual((done.returncode, n > 15), (0, True))


class Many(Import):
    settings = {"storage.shards": "64"}
    count = int(os.environ.get("PB_IMPORT_USERS", "10000"))

    def start(self, *argv):
        return subprocess.Popen([self.server.program, "ctl", "--data", self.server.data, *argv], stdout=subprocess.PIPE, text=True)

    def calls(self):
        return sum(int(n) for n in re.findall(r"^pillarbox_rpc_requests_total\S* (\d+)", self.server.get("/metrics")[1], re.M))

    def timed(self, what, *argv):
        """The calls are by shard, so there are far fewer than users."""
        begun, calls = time.monotonic(), self.calls()
        with self.start(*argv) as ctl:
            out = ctl.stdout.read()
            _, status, usage = os.wait4(ctl.pid, 0)
        self.assertEqual(status, 0)
        self.assertLess(self.calls() - calls, self.count // 10)
        print(f"{self.count} users, {what}: {time.monotonic() - begun:.1f} s, {usage.ru_maxrss >> 10} MiB", file=sys.stderr)
        return out

    def file(self, domain, count):
        path = os.path.join(self.server.folder, domain + ".csv")
        with open(path, "w") as f:
            f.write("address,password,quota\n")
            f.writelines(f"u{i}@{domain},{ssha(str(i))},1 GB\n" for i in range(count))
        return path

    def test_import_second_run_and_export(self):
        d = self.domain("many.test")
        path = self.file(d, self.count)
        self.assertEqual(json.loads(self.timed("import", "account", "import", path, "--json"))["users_added"], self.count)
        self.assertEqual(json.loads(self.timed("second run", "account", "import", path, "--json"))["users_unchanged"], self.count)
        with open(path) as f:
            head, *rows = f.read().splitlines()
        with open(path, "w") as f:
            f.writelines([head + ",id\n", *(f"{row},{i}\n" for i, row in enumerate(rows))])
        for what in "ids adopted", "following":
            self.assertEqual(json.loads(self.timed(what, "account", "import", path, *FOLLOW, "--json"))["users_unchanged"], self.count)
        self.assertEqual(self.timed("export", "account", "export", "--domain", d).count("{SSHA256}"), self.count)
        usage = json.loads(self.timed("usage", "user", "usage", d, "--json"))
        self.assertEqual([u["quota_bytes"] for u in usage["users"]], [usage["users"][0]["quota_bytes"]] * self.count)
        self.assertGreaterEqual(usage["users"][0]["quota_bytes"], 10**9)
        self.assertEqual(self.server.logs().count(f'@{d}","before":"","after":"scheme=SSHA256'), self.count)
        for i in (0, self.count // 2, self.count - 1):
            self.assertTrue(self.session(f"u{i}@{d}", str(i)))

    def test_the_run_after_a_kill_makes_the_accounts_of_reserved_names(self):
        for attempt in range(20):  # until the kill falls between the two writes of a batch, as it nearly always does
            d = self.domain(f"killed{attempt}.test")
            path = self.file(d, 1600)
            with self.start("account", "import", path) as ctl:
                eventually(lambda: f'@{d}"' in self.server.logs(), "the first user", pause_s=0.002)
                ctl.kill()
            reserved = len(self.server.ctl("user", "list", d).stdout.splitlines()) - len(self.exported(d)[0])
            self.server.ctl("account", "import", path)
            self.assertEqual(len(self.exported(d)[0]), 1600)
            if reserved > 0:
                return
        self.fail("no kill left a name without its account")


if __name__ == "__main__":
    case.main()
