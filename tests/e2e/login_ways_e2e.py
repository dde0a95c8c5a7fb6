#!/usr/bin/env python3
"""Master users, login names and application passwords, by real clients on all four protocols; and an `account import` that runs every minute."""
# Covers: frontend/auth deploy/admin/verbs/logins deploy/admin/account_files

import base64
import hashlib
import imaplib
import json
import os
import poplib
import smtplib
import socket
import stat
import tempfile
from unittest import mock

import case
import wire
from polling import eventually

PROTOCOLS = ("imap", "pop3", "managesieve", "submission")
READING = set(PROTOCOLS[:3])
ALL = set(PROTOCOLS)
MASTER = "the master's secret"


def plain(user, password, authzid=""):
    return wire.ManageSieve.plain(user, password, authzid)


class Ways(case.ServerCase):
    users = ()
    settings = {"auth.failures_per_minute_user": "1000", "auth.failures_per_minute_ip": "10000", "storage.undelete_retention": "1h"}

    def ctl(self, *argv, stdin=""):
        return self.server.ctl(*argv, stdin=stdin).stdout

    def json(self, *argv, stdin=""):
        return json.loads(self.ctl(*argv, "--json", stdin=stdin))

    def fails(self, status, *argv, stdin=""):
        r = self.server.ctl(*argv, stdin=stdin, check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return r.stderr

    def master(self, name, *options):
        self.ctl("master", "add", name, *options, stdin=MASTER + "\n")
        self.addCleanup(self.server.ctl, "master", "remove", name, check=False)
        return name

    def app_password(self, user, name, *options):
        return self.ctl("password", "add", user, name, *options).strip()

    def domain(self, name):
        self.ctl("domain", "add", name, "--no-dkim")
        return name

    def enters(self, protocol, user, password, authzid=""):
        """With the client's own way to log in, or by PLAIN if there is an authzid."""
        port = self.server.ports[protocol]
        try:
            if protocol == "imap":
                with imaplib.IMAP4("127.0.0.1", port) as c:
                    if authzid:
                        c.authenticate("PLAIN", lambda _: f"{authzid}\0{user}\0{password}")
                    else:
                        c.login(f'"{user}"', password)
            elif protocol == "pop3":
                c = poplib.POP3("127.0.0.1", port)
                self.closing(c, c.close)
                if authzid:
                    c._shortcmd("AUTH PLAIN " + plain(user, password, authzid))
                else:
                    c.user(user)
                    c.pass_(password)
                c.quit()
            elif protocol == "managesieve":
                with wire.ManageSieve(port) as c:
                    return c.ask("AUTHENTICATE", "PLAIN", plain(user, password, authzid)).status == "OK"
            else:
                with smtplib.SMTP("127.0.0.1", port, local_hostname="client.example.test") as c:
                    c.ehlo()
                    c.auth("PLAIN", lambda _=None: f"{authzid}\0{user}\0{password}")
        except (imaplib.IMAP4.error, poplib.error_proto, smtplib.SMTPAuthenticationError):
            return False
        return True

    def entered(self, user, password, authzid=""):
        return {p for p in PROTOCOLS if self.enters(p, user, password, authzid)}

    def session(self, user, password, authzid=""):
        c = self.wire_imap()
        c.must("AUTHENTICATE PLAIN " + plain(user, password, authzid))
        return c

    def imap_answer(self, user, password, authzid=""):
        return self.wire_imap().ask("AUTHENTICATE PLAIN " + plain(user, password, authzid))[1]

    def only_end(self, ended, kept):
        """One report to storage checks all sessions of an account, so the others have had their verdict too."""
        for c in ended:
            self.assertTrue(c.closed())
        for c in kept:
            c.must("NOOP")

    def events(self, name):
        return [json.loads(line) for line in self.server.logs().splitlines() if f'"{name}"' in line]

    def hashes(self):
        return [line for line in self.server.get("/metrics")[1].splitlines() if line.startswith("pillarbox_auth_hashes_total ")]


class Masters(Ways):
    def test_a_master_is_the_user_in_both_forms_and_sends_only_if_that_is_named(self):
        ann = self.new_user("ann")
        self.deliver(ann, b"Subject: for ann\r\n\r\n")
        self.master("support")
        self.master("webmail", "--protocols", "submission,imap")
        self.assertEqual(self.entered("support", MASTER, ann), READING)
        self.assertEqual(self.entered(ann + "*Support", MASTER), READING)
        self.assertEqual(self.entered("webmail", MASTER, ann), {"imap", "submission"})
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as unquoted:
            self.assertEqual(unquoted.login(ann + "*support", MASTER)[0], "OK")
        c = self.session("support", MASTER, ann)
        self.assertIn(b"* 1 EXISTS", c.must("SELECT INBOX"))
        eventually(lambda: [(s["user"], s.get("master")) for s in self.json("session", "list", ann)] == [(ann, "support")], "both names in the list")
        self.assertIn(("support", ann, "managesieve"), {(e["master"], e["user"], e["protocol"]) for e in self.events("auth.master_login")})
        self.assertNotIn(MASTER, self.server.logs())

    def test_neither_password_opens_the_other_login(self):
        bea = self.new_user("bea")
        self.master("helper")
        self.assertTrue(self.enters("imap", "helper", MASTER, bea) and self.enters("imap", bea, self.password(bea)))
        self.assertFalse(self.enters("imap", bea, MASTER))
        self.assertFalse(self.enters("imap", "helper", self.password(bea), bea))
        self.assertFalse(self.enters("imap", "helper", MASTER))
        before = self.hashes()
        self.assertTrue(self.enters("pop3", "helper", MASTER, bea))
        self.assertEqual(self.hashes(), before)

    def test_an_authzid_without_a_master_is_refused_as_ever(self):
        cy, di = self.new_user("cy"), self.new_user("di")
        for user in (cy, "nomaster"):
            secret = plain(user, self.password(cy), di)
            self.assertEqual(self.imap_answer(user, self.password(cy), di), "[AUTHORIZATIONFAILED] Acting for others is not allowed")
            self.assertEqual(self.wire_pop3().ask("AUTH PLAIN " + secret), b"-ERR [AUTH] authentication failed")
            self.assertEqual(self.managesieve().ask("AUTHENTICATE", "PLAIN", secret).text, "Acting for others is not allowed")
            self.assertEqual(self.wire_smtp("submission").ask("AUTH PLAIN " + secret)[0], 535)
        self.assertTrue(self.enters("imap", cy, self.password(cy), cy))
        starred = self.new_user("a*b")
        self.assertTrue(self.enters("imap", starred, self.password(starred)))

    def test_networks_bound_the_peer(self):
        eve = self.new_user("eve")
        self.master("office", "--networks", "127.0.0.8/29")
        self.assertFalse(self.enters("imap", "office", MASTER, eve))
        self.assertFalse(self.enters("imap", eve + "*office", MASTER))
        inside = socket.create_connection(("127.0.0.1", self.server.ports["imap"]), source_address=("127.0.0.9", 0))
        with wire.Imap(0, sock=inside) as c:
            c.login(eve + "*office", MASTER)

    def test_domains_follow_renames_and_are_not_inherited(self):
        def domains():
            return {m["name"]: m["domains"] for m in self.json("master", "list")}["reseller"]
        fay, stranger = self.new_user("fay@" + self.domain("one.test")), self.new_user("gus@" + self.domain("other.test"))
        self.master("reseller", "--domains", "ONE.test," + self.domain("gone.test"))
        self.assertTrue(self.enters("imap", "reseller", MASTER, fay))
        self.assertEqual(self.imap_answer("reseller", MASTER, stranger), self.imap_answer("reseller", MASTER, "nobody@one.test"))
        self.ctl("domain", "remove", "gone.test")
        self.assertFalse(self.enters("imap", "reseller", MASTER, self.new_user("new@" + self.domain("gone.test"))))
        self.ctl("domain", "rename", "one.test", "two.test")
        self.assertEqual(domains(), ["two.test"])
        self.assertTrue(self.enters("imap", "reseller", MASTER, "fay@two.test"))
        self.assertIn("does not get the master users of two.test", self.server.ctl("domain", "rename", "two.test", "other.test").stderr)
        self.assertFalse(self.enters("imap", "reseller", MASTER, stranger))
        self.ctl("master", "remove", "reseller")
        self.master("reseller", "--domains", "gone.test")
        self.assertEqual(domains(), ["gone.test"])

    def test_sessions_end_with_their_master_and_not_with_the_users_password(self):
        hal = self.new_user("hal")
        first, second = (self.session(self.master(name, "--protocols", "imap,submission"), MASTER, hal) for name in ("first", "second"))
        own = self.wire_imap(hal)
        sending = self.wire_smtp("submission")
        self.assertEqual(sending.ask("AUTH PLAIN " + plain("second", MASTER, hal))[0], 235)
        self.ctl("master", "remove", "first")
        self.master("first")
        self.only_end([first], [second, own])
        self.ctl("user", "passwd", hal, stdin="another\n")
        self.ctl("user", "disable", hal)
        self.only_end([own, sending], [second])
        self.assertEqual(self.entered("second", MASTER, hal), {"imap"})
        self.ctl("user", "rename", hal, "hal2@example.test")
        self.only_end([second], [])


class Limits(Ways):
    settings = {"auth.failures_per_minute_user": "2", "auth.default_domain": "example.test"}

    def test_wrong_passwords_count_against_the_master_and_not_the_user(self):
        ann = self.new_user("ann")
        self.master("support")
        self.assertIn("AUTHENTICATIONFAILED", self.imap_answer("support", "guess", ann))
        self.assertIn("AUTHENTICATIONFAILED", self.imap_answer("ann*support", "guess"))
        self.assertIn("Too many failed logins", self.imap_answer("support", MASTER, ann))
        self.assertTrue(self.enters("imap", ann, self.password(ann)))
        self.assertTrue(self.enters("imap", "ann*" + self.master("other"), MASTER))

    def test_all_names_of_a_user_share_one_limit(self):
        bob = self.new_user("bob")
        self.ctl("user", "login", bob, "b1", "b2", "b3")
        for name in ("b1", "b2"):
            self.assertIn("AUTHENTICATIONFAILED", self.imap_answer(name, "guess"))
        self.assertIn("Too many failed logins", self.imap_answer("b3", self.password(bob)))


class Names(Ways):
    def test_a_name_logs_in_everywhere_and_gets_no_mail(self):
        ann, bob = self.new_user("ann"), self.new_user("bob")
        names = ["Web12p3", "ann%example.test", "old@example.test"]
        self.assertEqual(self.json("user", "login", ann, *names), {"user": ann, "login_names": names})
        for name in ("web12P3", *names[1:]):
            self.assertEqual(self.entered(name, self.password(ann)), ALL, name)
        self.assertFalse(self.enters("imap", "web12p3", self.password(bob)))
        self.assertTrue(self.enters("imap", "web12p3*" + self.master("support"), MASTER))
        with self.assertRaises(smtplib.SMTPRecipientsRefused):
            self.deliver("old@example.test", b"Subject: x\r\n\r\n")
        self.assertIn(ann, self.fails(1, "user", "login", bob, "WEB12P3"))
        self.assertIn("belongs to the user", self.fails(1, "user", "login", bob, ann))
        self.assertEqual(self.json("user", "show", ann)["login_names"], names)

    def test_names_follow_renames_and_a_restore_and_are_not_inherited(self):
        def names(user):
            return self.json("user", "login", user)["login_names"]
        cy = self.new_user("cy@" + self.domain("one.test"))
        self.ctl("user", "login", cy, "web1")
        self.assertTrue(self.enters("imap", "web1", "pw-cy"))
        self.ctl("user", "rename", cy, "cyril@one.test")
        self.ctl("domain", "rename", "one.test", "two.test")
        self.assertTrue(self.enters("imap", "web1", "pw-cy"))
        self.ctl("user", "remove", "cyril@two.test")
        self.assertFalse(self.enters("imap", "web1", self.password(self.new_user("cyril@two.test"))))
        self.assertEqual(names("cyril@two.test"), [])
        self.ctl("user", "restore", "cyril@two.test", "--as", "back@two.test")
        self.assertTrue(self.enters("imap", "web1", "pw-cy"))
        self.ctl("user", "remove", "back@two.test")
        self.ctl("user", "login", "cyril@two.test", "web1")
        self.assertIn("are not restored", self.server.ctl("user", "restore", "back@two.test").stderr)
        self.assertEqual((names("back@two.test"), names("cyril@two.test")), ([], ["web1"]))


class ApplicationPasswords(Ways):
    def test_one_counts_only_in_its_protocols_and_costs_no_hash(self):
        ann, bob = self.new_user("ann"), self.new_user("bob")
        phone, printer = self.app_password(ann, "phone"), self.app_password(ann, "printer", "--protocols", "submission")
        before = self.hashes()
        for typed in phone, phone.replace("-", ""), phone.replace("-", " ").upper():
            self.assertEqual(self.entered(ann, typed), ALL)
        self.assertEqual(self.hashes(), before)
        for _ in range(2):  # the first login must not make it a known password
            self.assertEqual(self.entered(ann, printer), {"submission"})
        self.assertFalse(self.enters("imap", bob, phone))
        self.assertTrue(self.enters("imap", ann, self.password(ann)))
        self.assertEqual([(p["name"], p["protocols"], p["expires"]) for p in self.json("password", "list", ann)],
                         [("phone", list(PROTOCOLS), None), ("printer", ["submission"], None)])
        self.ctl("user", "disable", ann)
        self.assertEqual(self.entered(ann, phone), set())
        self.assertNotIn(phone, self.server.logs())

    def test_it_does_not_take_the_place_of_an_imported_hash(self):
        old = "old@example.test"
        self.ctl("user", "import", old, stdin=sha("own") + "\n")
        self.assertTrue(self.enters("imap", old, self.app_password(old, "phone")))
        self.assertTrue(self.json("user", "show", old)["password_imported"])
        self.assertTrue(self.enters("imap", old, "own"))

    def test_a_password_of_that_form_can_be_the_users_own(self):
        form = "aaaaa-bbbbb-ccccc-ddddd-eeeeee"
        self.ctl("user", "add", "form@example.test", stdin=form + "\n")
        self.assertTrue(self.enters("imap", "form@example.test", form))

    def test_removal_expiry_and_a_new_password_end_exactly_their_sessions(self):
        cy = self.new_user("cy")
        secrets = [self.app_password(cy, "lost"), self.app_password(cy, "kept"), self.app_password(cy, "brief", "--expires", "4s")]
        lost, kept, brief = (self.session(cy, secret) for secret in secrets)
        own = self.wire_imap(cy)
        self.ctl("password", "remove", cy, "lost")
        self.app_password(cy, "lost")
        self.only_end([lost, brief], [kept, own])
        self.assertEqual([self.enters("imap", cy, secret) for secret in secrets], [False, True, False])
        self.ctl("user", "passwd", cy, "--none")
        self.only_end([own], [kept])
        self.assertEqual((self.entered(cy, self.password(cy)), self.entered(cy, secrets[1])), (set(), ALL))
        self.ctl("user", "disable", cy)
        self.only_end([kept], [])

    def test_they_move_and_come_back_with_their_account(self):
        di = self.new_user("di")
        phone = self.app_password(di, "phone")
        self.ctl("account", "move", di, "--to-shard", str(self.json("user", "show", di)["shard"] % 4 + 1))
        self.ctl("user", "remove", di)
        self.assertFalse(self.enters("imap", self.new_user("di"), phone))
        self.ctl("user", "restore", di, "--as", "di2@example.test")
        self.assertTrue(self.enters("imap", "di2@example.test", phone))


def sha(password, salt=b""):
    return ("{SSHA256}" if salt else "{SHA256}") + base64.b64encode(hashlib.sha256(password.encode() + salt).digest() + salt).decode()


class Import(Ways):
    def run_import(self, rows, *options, head="address,password"):
        return self.json("account", "import", "-", *options, stdin="\n".join([head, *rows]) + "\n")

    def credential_writes(self):
        return sum(e.get("method") == "credentials_set" for e in self.events("audit.step"))

    def test_an_update_leaves_a_replaced_hash_until_the_file_changes(self):
        rows = [f"salted@example.test,{sha('one', b'saltsalt')}", f"bare@example.test,{sha('one')}", "clear@example.test,{PLAIN}one"]
        users = [row.split(",")[0] for row in rows]
        self.run_import(rows)
        sessions = [self.session(user, "one") for user in users]
        result = self.run_import(rows, "--update")
        self.assertEqual((result["users_updated"], result["users_unchanged"]), (0, 3))
        self.assertEqual({self.json("user", "show", user)["password_scheme"] for user in users}, {"ARGON2ID"})
        self.assertEqual(self.credential_writes(), 0)
        changed = [f"{users[0]},{sha('two', b'saltsalt')}", f"{users[1]},{sha('two')}", users[2] + ",{PLAIN}two"]
        self.assertEqual(self.run_import(changed, "--update")["users_updated"], 3)
        self.only_end(sessions, [])
        self.assertEqual([(self.enters("imap", user, "one"), self.enters("imap", user, "two")) for user in users], [(False, True)] * 3)

        self.ctl("user", "passwd", users[0], stdin="by hand\n")
        self.ctl("user", "passwd", users[1], "--none")
        self.assertEqual(self.run_import(changed, "--update")["users_updated"], 1)
        self.assertEqual([self.enters("imap", user, "two") for user in users], [True, False, True])

        with tempfile.TemporaryDirectory() as state, mock.patch.dict(os.environ, XDG_STATE_HOME=state):
            self.run_import(changed, "--update", "--dry-run")
            self.assertEqual(os.listdir(state), [])
            for _ in range(2):  # another key: the clear password is hashed once, and gets a new digest
                self.assertEqual(self.run_import(changed, "--update")["users_updated"], 0)
                eventually(lambda: self.credential_writes() == 1, "one write")
            self.assertEqual(stat.S_IMODE(os.stat(state + "/pillarbox/import.key").st_mode), 0o600)
        with mock.patch.dict(os.environ, XDG_STATE_HOME=self.server.data + "/state"):
            said = self.server.ctl("account", "import", "-", "--update", stdin="address,password\n" + changed[2] + "\n").stderr
            self.assertIn("would be inside the data directory", said)
            self.assertFalse(os.path.exists(self.server.data + "/state"))

    def test_missing_users_are_disabled_up_to_a_twentieth(self):
        def disabled():
            return [line.split(",")[0] for line in self.ctl("account", "export", "--domain", "panel.test").splitlines() if ",yes," in line]
        rows = [f"u{n:02}@panel.test,*" for n in range(40)]
        outsider = self.new_user("outsider")
        self.domain("panel.test")
        self.run_import(rows)
        self.assertIn("lacks 3 of the 40 users that exist in its domains",
                      self.fails(1, "account", "import", "-", "--disable-missing", stdin="\n".join(["address,password", *rows[3:], "new@panel.test,*"])))
        self.assertEqual(self.run_import(rows[2:], "--disable-missing", "--dry-run")["users_disabled"], 2)
        self.assertEqual((disabled(), "new@" in self.ctl("user", "list", "panel.test")), ([], False))
        self.assertEqual(self.run_import([*rows[2:], "u01@panel.test,{NOSUCH}x"], "--disable-missing", "--skip-bad")["users_disabled"], 1)
        self.assertEqual(disabled(), ["u00@panel.test"])
        self.assertEqual(self.run_import(rows[10:], "--disable-missing", "--force")["users_disabled"], 9)
        self.assertEqual(self.run_import(rows[10:], "--disable-missing")["users_disabled"], 0)
        self.assertEqual(len(disabled()), 10)
        self.assertTrue(self.enters("imap", outsider, self.password(outsider)))

    def test_login_names_and_no_password_survive_an_export(self):
        head = "address,password,login_names"
        self.domain("names.test")
        self.run_import([f"a@names.test,{sha('one', b'salt')},Web1 =a%names.test", "b@names.test,*,"], head=head)
        self.assertTrue(self.enters("pop3", "web1", "one"))
        self.assertIn("belongs to a@names.test", self.fails(1, "account", "import", "-", "--update", stdin=head + "\nb@names.test,,web1\n"))
        self.assertEqual(self.run_import(["a@names.test,,web2"], head=head)["users_differing"], 1)
        self.ctl("user", "passwd", "b@names.test", "--none")
        for form in ("csv", "jsonl", "passwd"):
            text = self.ctl("account", "export", "--domain", "names.test", "--format", form)
            for user in ("a@names.test", "b@names.test"):
                self.ctl("user", "remove", user, "--erase")
            self.ctl("account", "import", "-", stdin=text)
            self.assertEqual(self.json("user", "login", "a@names.test")["login_names"], ["Web1", "=a%names.test"])
            self.assertTrue(self.json("user", "show", "b@names.test")["password_off"])
            self.assertEqual(self.json("account", "import", "-", "--update", stdin=text)["users_unchanged"], 2)
        self.assertEqual(self.run_import(["a@names.test,,web2"], "--update", head=head)["users_updated"], 1)
        self.assertTrue(self.enters("imap", "web2", "one"))

    def test_a_source_is_for_new_users_and_those_who_never_had_mail(self):
        def state(user):
            shown = self.json("user", "show", user)
            return shown["source"], shown["state"]
        empty, used, emptied = (self.new_user(name) for name in ("empty", "used", "emptied"))
        for user in (used, emptied):
            self.deliver(user, b"Subject: x\r\n\r\n")
        c = self.wire_imap(emptied, "INBOX")
        c.must(r"STORE 1 +FLAGS (\Deleted)")
        c.must("EXPUNGE")
        rows = [f"{user},*" for user in ("moving@example.test", empty, used, emptied)]
        self.assertIn("no such source", self.fails(1, "account", "import", "-", "--source", "old", stdin="address,password\n" + rows[0]))
        self.ctl("source", "add", "old", "--maildir", self.server.folder + "/%n")
        result = self.run_import(rows, "--source", "OLD")
        self.assertEqual((result["users_added"], result["users_updated"]), (1, 1))
        self.assertEqual([state(row[:-2]) for row in rows], [("old", "remote")] * 2 + [(None, "local")] * 2)
        self.assertEqual(self.run_import(rows, "--source", "old")["users_updated"], 0)
        self.assertIn("web7 at the source old", self.server.ctl("user", "login", empty, "web7").stderr)
        self.assertEqual([self.server.ctl("user", "login", *words).stderr for words in ((empty, "web7", "web8"), (used, "web9"))], ["", ""])


if __name__ == "__main__":
    case.main()
