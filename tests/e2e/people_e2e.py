#!/usr/bin/env python3
"""Users' names and last logins, passwords that are easy to guess, recovery codes, and the restriction to application passwords."""
# Covers: frontend/auth deploy/admin/verbs/tokens deploy/admin/verbs/users deploy/admin/api

import concurrent.futures
import http.server
import plistlib
import re
import tempfile
import threading
import time

import case
import login_ways_e2e
import pillarbox
import tokens_e2e
from login_ways_e2e import ALL, MASTER, PROTOCOLS, plain
from polling import eventually
from tokens_e2e import PASSWORD, code_of

OTHER = "seven green parcels"


class Case(tokens_e2e.Case):
    settings = {**tokens_e2e.Case.settings, "storage.undelete_retention": "1h"}
    enters, entered = login_ways_e2e.Ways.enters, login_ways_e2e.Ways.entered

    def shown(self, member, address=None):
        return self.provider.get(f"/users/{address or self.ann}")[member]

    def app_password(self, address):
        return self.provider.post(f"/users/{address}/app-passwords", {"name": "phone"})["password"]

    def two_steps(self, address=None):
        """A session that has turned the second factor on, and the recovery codes."""
        client = self.sign_in(address or self.ann)
        client.post("/me/totp/confirm", {"code": code_of(client.post("/me/totp", {"password": PASSWORD})["secret"])})
        return client, client.post("/me/totp/recovery-codes", {"password": PASSWORD})["recovery_codes"]

    def restrict(self, client, only=True, password=PASSWORD, want=200):
        return client.post("/me/totp/restrict", {"app_passwords_only": only, "password": password}, want)

    def await_login(self, *addresses):
        eventually(lambda: all(self.shown("last_login", a) for a in addresses), "the last logins")


class People(Case):
    def test_a_name_is_kept_found_and_changed_by_its_user(self):
        bob, route = self.user_add(f"bob@{self.domain}"), f"/users/{self.ann}"
        self.provider.patch(f"/users/{self.order()[2]}", {"name": "Another Müller"})
        self.provider.patch(route, {"name": "Ann Müller"})
        self.assertEqual(self.provider.put(route, {})["name"], "Ann Müller")
        found = self.token("tenant", self.tenant).items("/users?search=MÜLL")
        self.assertEqual([(u["user"], u["name"]) for u in found], [(self.ann, "Ann Müller")])
        ann = self.sign_in(self.ann)
        self.assertEqual(ann.me["name"], "Ann Müller")
        ann.put(f"/users/{bob}/name", {"name": "Fool"}, 404)
        for bad in ("Ann\r\nBcc: x@y.test", "a" * 256):
            ann.put(route + "/name", {"name": bad}, 422)
        ann.put(route + "/name", {"name": "Ann <&> Smith"})
        self.server.ctl("public", "set", "--hostname", "mail.example.test", "--ports", "smtp,submission,imaps")
        self.assertEqual(plistlib.loads(ann.get(route + "/apple.mobileconfig").encode())["PayloadContent"][0]["EmailAccountName"], "Ann <&> Smith")
        self.assertIsNone(ann.put(route + "/name", {"name": None})["name"])

    def test_a_name_is_applied_exported_and_imported(self):
        route = f"/tenants/{self.tenant}/state"
        state = self.provider.get(route)
        state["users"][0]["name"] = '=Smith, "Ann"'
        self.provider.post("/apply", state)
        del state["users"][0]["name"]
        self.provider.post("/apply", state)
        exported = self.server.ctl("account", "export", "-", "--domain", self.domain).stdout
        self.assertIn("'=Smith", exported)
        self.provider.patch(f"/users/{self.ann}", {"name": None})
        self.server.ctl("account", "import", "-", stdin=exported)
        self.assertEqual(self.shown("name"), '=Smith, "Ann"')

    def test_a_name_is_no_formula_with_another_separator(self):
        name = """Ann;=1+1; "@A1,-2;'t Hart, O'Neil;"""
        self.provider.patch(f"/users/{self.ann}", {"name": name})
        for form in "csv", "tsv":
            exported = self.server.ctl("account", "export", "-", "--format", form, "--domain", self.domain).stdout
            self.assertNotRegex(exported, r'[,;\t][ "]*[-=+@]')
            self.provider.patch(f"/users/{self.ann}", {"name": None})
            self.server.ctl("account", "import", "-", stdin=exported)
            self.assertEqual(self.shown("name"), name)

    def test_no_name_makes_an_import_fail(self):
        d = self.domain
        self.server.ctl("account", "import", "-", stdin=f"address,password,name,targets\nbob@{d},*,{'b' * 300},\nall@{d},,All,{self.ann}\n"
                                                        f"eve@{d},*,Eve,\neve@{d},*,Eva,\n")
        self.server.ctl("account", "import", "-", stdin=f'{{"address":"joe@{d}","password":"*","name":{{"first":"Joe"}}}}\n')
        self.assertEqual([u["name"] for u in self.provider.items(f"/users?domain={d}")], [None, None, "Eve", None])

    def test_each_own_login_counts_as_the_last_and_no_other(self):
        users = {way: self.user_add(f"{way}@{self.domain}") for way in (*PROTOCOLS, "app", "console")}
        self.server.ctl("master", "add", "support", stdin=MASTER)
        self.assertTrue(self.enters("imap", self.ann + "*support", MASTER))
        self.assertFalse(self.enters("imap", self.ann, "wrong"))
        support = self.sign_in_as(self.provider, "user", self.ann)
        support.post("/me/totp/confirm", {"code": code_of(support.post("/me/totp", {"password": PASSWORD})["secret"])})
        self.assertEqual(self.refusal(self.ann)["code"], "totp_required")
        etag = self.provider.call("GET", f"/users/{users['imap']}").headers["ETag"]
        for protocol in PROTOCOLS:
            self.assertTrue(self.enters(protocol, users[protocol], PASSWORD))
        self.assertTrue(self.enters("imap", users["app"], self.app_password(users["app"])))
        self.sign_in(users["console"])
        self.await_login(*users.values())
        self.assertEqual([u["user"] for u in self.provider.items(f"/users?domain={self.domain}") if not u["last_login"]], [self.ann])
        self.provider.patch(f"/users/{users['imap']}", {"password": OTHER}, headers={"If-Match": etag})
        self.assertTrue(self.shown("last_login", users["imap"]))

    def test_a_common_password_is_refused_to_the_console_and_warns_a_program(self):
        route = f"/users/{self.ann}"
        operator, ann = self.sign_in_as(self.operator, "operator"), self.sign_in(self.ann)
        for password in ("Passwort1!", "12345678", self.ann):
            self.assertEqual(operator.patch(route, {"password": password}, 422)["code"], "common_password")
            self.assertEqual(ann.post(route + "/password", {"old_password": PASSWORD, "password": password}, 422)["code"], "common_password")
        operator.patch(route, {"password_hash": "{PLAIN}password"}, 422)
        self.assertEqual(operator.patch(route, {"password": "x7#k"}, 422)["code"], "weak_password")
        self.assertFalse(self.provider.patch(route, {"password": OTHER}).get("warnings"))
        self.assertIn("easy to guess", str(self.token("tenant", self.tenant).patch(route, {"password": self.ann})["warnings"]))
        self.assertTrue(self.enters("imap", self.ann, self.ann))
        runs = [self.server.ctl("account", "import", "-", stdin=f"address,password\nbob@{self.domain},{{PLAIN}}hallo123\n") for _ in range(2)]
        self.assertEqual(["easy to guess" in r.stderr for r in runs], [True, False])

    def test_the_second_factor_ends_other_sessions_and_each_recovery_code_works_once(self):
        other, colleague = self.sign_in(self.ann), self.sign_in(self.user_add(f"bob@{self.domain}"))
        other.post("/me/totp/recovery-codes", {"password": PASSWORD}, 404)
        ann, codes = self.two_steps()
        self.assertEqual(self.alive(ann, other, colleague), [True, False, True])
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            answers = pool.map(lambda _: self.stranger.call("POST", "/login", {"address": self.ann, "password": PASSWORD, "code": codes[0]}), range(4))
        self.assertEqual(sorted(a.status for a in answers), [200, 401, 401, 401])
        self.refusal(self.ann, "wrong", code=codes[1])
        self.sign_in(self.ann, code=codes[1].upper().replace("-", " "))
        self.assertEqual(self.shown("recovery_codes"), 8)
        ann.post("/me/totp/recovery-codes", {"password": "wrong"}, 403)
        fresh = ann.post("/me/totp/recovery-codes", {"password": PASSWORD})["recovery_codes"]
        self.refusal(self.ann, code=codes[2])
        self.sign_in(self.ann, code=fresh[9])
        self.assertNotIn(fresh[9], self.server.logs() + str(self.operator.items("/audit")))

    def test_mail_programs_are_restricted_until_the_second_factor_goes(self):
        self.restrict(self.sign_in(self.ann), want=404)
        ann, codes = self.two_steps()
        self.restrict(ann, password="wrong", want=403)
        phone = self.app_password(self.ann)
        self.assertEqual(self.entered(self.ann, PASSWORD), ALL)
        self.restrict(ann)
        self.assertEqual(self.alive(ann, self.sign_in(self.ann, code=codes[0])), [True, True])
        self.assertEqual((self.entered(self.ann, PASSWORD), self.entered(self.ann, phone)), (set(), ALL))
        self.provider.patch(f"/users/{self.ann}", {"password": OTHER})
        self.assertFalse(self.enters("imap", self.ann, OTHER))
        self.provider.delete(f"/users/{self.ann}/totp")
        self.assertTrue(self.enters("imap", self.ann, OTHER))
        self.assertEqual(self.shown("recovery_codes"), 0)


class Slowly(Case):
    def test_further_logins_write_nothing(self):
        def writes():
            return int(re.search(r"\npillarbox_auth_last_login_writes_total (\d+)", self.server.get("/metrics")[1])[1])

        phone = self.app_password(self.ann)
        self.enters("imap", self.ann, PASSWORD)
        self.await_login(self.ann)
        before = writes()
        self.assertGreater(before, 0)
        self.assertEqual((self.entered(self.ann, PASSWORD), self.entered(self.ann, phone)), (ALL, ALL))
        time.sleep(2.5)
        self.assertEqual(writes(), before)

    def test_the_restriction_ends_the_sessions_of_the_password_and_securing_ends_it(self):
        ann, _ = self.two_steps()
        own, phone = self.wire_imap(), self.wire_imap()
        phone.must("AUTHENTICATE PLAIN " + plain(self.ann, self.app_password(self.ann)))
        own.must("AUTHENTICATE PLAIN " + plain(self.ann, PASSWORD))
        eventually(lambda: len(self.shown("sessions")) == 2, "both sessions")
        self.restrict(ann)
        eventually(lambda: len(self.shown("sessions")) == 1, "the end of one")
        phone.must("NOOP")
        self.server.ctl("user", "secure", self.ann, stdin=OTHER)
        self.assertEqual((self.shown("recovery_codes"), self.entered(self.ann, OTHER)), (0, ALL))

    def test_the_restriction_holds_for_a_login_url(self):
        class Yes(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                self.send_response(200)
                self.send_header("Content-Length", "11")
                self.end_headers()
                self.wfile.write(b'{"ok":true}')

            def log_message(self, *_):
                pass

        panel = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Yes)
        threading.Thread(target=panel.serve_forever, daemon=True).start()
        self.addCleanup(panel.server_close)
        self.addCleanup(panel.shutdown)
        self.server.ctl("domain", "login", self.domain, "--url", f"http://127.0.0.1:{panel.server_port}/")
        ann, codes = self.two_steps()
        self.assertTrue(self.enters("imap", self.ann, OTHER))
        self.restrict(ann)
        self.sign_in(self.ann, OTHER, code=codes[0])
        self.assertEqual(self.entered(self.ann, OTHER), set())
        self.restrict(ann, only=False)
        self.assertTrue(self.enters("imap", self.ann, OTHER))

    def test_all_follows_a_rename_and_a_restore_but_not_the_address(self):
        members, new = ("name", "last_login", "recovery_codes", "app_passwords_only"), f"anna@{self.domain}"
        self.provider.patch(f"/users/{self.ann}", {"name": "Ann"})
        self.restrict(self.two_steps()[0])
        self.await_login(self.ann)
        had = [self.shown(m) for m in members]
        self.server.ctl("user", "rename", self.ann, new)
        self.provider.delete(f"/users/{new}")
        self.server.ctl("user", "restore", new)
        self.assertEqual([self.shown(m, new) for m in members], had)
        self.provider.delete(f"/users/{new}")
        self.user_add(new)
        self.assertEqual([self.shown(m, new) for m in members], [None, None, 0, False])


class Restarted(Case):
    split = True

    @classmethod
    def setUpClass(cls):
        key = cls.enterClassContext(tempfile.NamedTemporaryFile(buffering=0))
        key.write(b"a secret of at least 32 characters")
        cls.settings = {"auth.failures_per_minute_ip": 1, "auth.key_file": key.name}
        super().setUpClass()

    def test_a_guess_does_not_lock_out_a_restricted_user_who_was_known_at_the_address(self):
        self.restrict(self.two_steps()[0])
        s, phone = self.server, self.app_password(self.ann)
        self.assertTrue(self.enters("imap", self.ann, phone))
        self.assertEqual(s.processes[1].terminate(), 0)
        s.processes[1] = pillarbox.Process("frontend", [s.program, "frontend", *s.options()], s.folder)
        s.wait_ready()
        self.assertFalse(self.enters("imap", f"anybody@{self.domain}", "guess"))
        self.assertEqual([self.enters("imap", self.ann, password) for password in (phone, PASSWORD)], [True, False])


if __name__ == "__main__":
    case.main()
