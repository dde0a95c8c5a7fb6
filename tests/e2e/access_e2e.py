#!/usr/bin/env python3
"""The protocols and networks that a user may log in with (deploy/docs/operating/access.md)."""
# Covers: frontend/auth frontend/backend storage/directory storage/method/read proto/mail deploy/admin/verbs/users deploy/admin/verbs/tokens

import itertools

import api
import case
import health
import older
import pillarbox
import ports
import wire
from login_ways_e2e import ALL, MASTER, PROTOCOLS, READING, Ways
from oauth_e2e import Tokens
from polling import eventually

NUMBERS = itertools.count()
PROXY_PORT = ports.block()[0]
OFFICE = "192.0.2.0/24"


class Logins(Tokens):
    settings = {**Tokens.settings, "proxy.networks": "127.0.0.1", "auth.trusted_networks": "127.0.0.1",
                "imap.proxy_listen": f"127.0.0.1:{PROXY_PORT}"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.trust("sso", "example.test")

    def setUp(self):
        self.user = self.new_user(f"user{next(NUMBERS)}")

    def allowed(self, user):
        return self.entered(user, self.password(user))

    def test_each_credential_is_refused_on_each_excluded_protocol(self):
        phone, token = self.app_password(self.user, "phone"), self.issuer.token(self.user)

        def by_credential():
            return [self.allowed(self.user), self.entered(self.user, phone), {p for p in PROTOCOLS if self.verdict(self.user, token, p) == "ok"}]
        self.assertEqual(by_credential(), [ALL] * 3)  # The logins below find these in the caches.
        for excluded in PROTOCOLS:
            self.ctl("access", "set", self.user, "--protocols", ",".join(ALL - {excluded}))
            eventually(lambda: by_credential() == [ALL - {excluded}] * 3, f"logins without {excluded}")
        self.ctl("access", "set", self.user, "--protocols", "", "--networks", OFFICE)
        eventually(lambda: by_credential() == [set()] * 3, "no login from another network")
        self.ctl("access", "remove", self.user)
        eventually(lambda: by_credential() == [ALL] * 3, "all logins")

    def test_a_mailbox_can_only_receive(self):
        self.ctl("access", "set", self.user, "--protocols", "none")
        self.assertEqual(self.allowed(self.user), set())
        self.deliver(self.user, b"Subject: still received\r\n\r\n")
        self.master("support", "--protocols", ",".join(PROTOCOLS))
        self.assertEqual(self.entered("support", MASTER, self.user), READING)
        self.assertIn(b"* 1 EXISTS", self.session("support", MASTER, self.user).must("SELECT INBOX"))

    def test_only_the_right_password_learns_of_the_restriction(self):
        self.ctl("access", "set", self.user, "--protocols", "pop3")
        self.assertIn("AUTHENTICATIONFAILED", self.imap_answer(self.user, "wrong"))
        self.assertIn("may not use this protocol", self.imap_answer(self.user, self.password(self.user)))
        eventually(lambda: [e for e in self.events("auth.restricted") if (e["user"], e["protocol"]) == (self.user, "imap")], "the log line")

    def test_a_users_value_replaces_the_domains_default_for_each_option(self):
        domain = self.domain("plan.test")
        ann, bob = (self.new_user(f"{name}@{domain}") for name in ("ann", "bob"))
        self.ctl("access", "set", domain, "--protocols", "imap,submission")
        self.ctl("access", "set", bob, "--protocols", "all")
        self.assertEqual([self.allowed(ann), self.allowed(bob), self.allowed(self.user)], [{"imap", "submission"}, ALL, ALL])
        self.ctl("access", "set", domain, "--networks", OFFICE)
        self.ctl("access", "set", ann, "--networks", "any")
        eventually(lambda: [self.allowed(ann), self.allowed(bob)] == [{"imap", "submission"}, set()], "the networks to apply")

    def test_open_sessions_end_unless_they_are_still_allowed(self):
        imap, pop3, sieve = self.wire_imap(self.user), self.wire_pop3(self.user), self.managesieve(self.user)
        smtp = self.wire_smtp("submission")
        self.assertEqual(smtp.ask("AUTH PLAIN " + wire.ManageSieve.plain(self.user, self.password(self.user)))[0], 235)
        self.ctl("access", "set", self.user, "--protocols", "imap")
        self.only_end([pop3, sieve, smtp], [imap])
        self.ctl("access", "set", self.user, "--networks", OFFICE)
        self.assertTrue(imap.closed())

    def test_an_application_password_has_its_protocol_and_address_too(self):
        phone = self.app_password(self.user, "phone")
        self.ctl("access", "set", self.user, "--networks", "127.0.0.0/8")
        self.assertEqual(self.entered(self.user, phone), ALL)
        session = self.session(self.user, phone)
        self.ctl("access", "set", self.user, "--protocols", "pop3")
        self.assertTrue(session.closed())

    def test_a_trusted_client_cannot_claim_an_allowed_address(self):
        self.ctl("access", "set", self.user, "--networks", OFFICE)
        c = self.wire_imap()
        c.must('ID ("x-originating-ip" "192.0.2.7")')
        self.assertEqual(c.ask(f'LOGIN "{self.user}" "{self.password(self.user)}"')[0], "NO")

    def behind_proxy(self, ip):
        sock = wire.Wire(PROXY_PORT)
        sock.send(f"PROXY TCP4 {ip} 10.0.0.1 54321 143\r\n".encode())
        c = wire.Imap(0, sock=sock.sock)
        return self.closing(c, c.close)

    def test_the_address_behind_a_proxy_counts(self):
        self.ctl("access", "set", self.user, "--networks", OFFICE)
        login = f'LOGIN "{self.user}" "{self.password(self.user)}"'
        inside, nearby, outside = (self.behind_proxy(ip) for ip in ("192.0.2.7", "192.0.2.200", "198.51.100.7"))
        self.assertEqual([c.ask(login)[0] for c in (inside, nearby, outside, self.wire_imap())], ["OK", "OK", "NO", "NO"])
        self.ctl("access", "set", self.user, "--networks", "192.0.2.0/25")
        self.only_end([nearby], [inside])

    def test_restrictions_follow_a_renamed_user(self):
        renamed = "renamed-" + self.user
        self.ctl("access", "set", self.user, "--protocols", "imap")
        self.ctl("user", "rename", self.user, renamed)
        self.assertEqual(self.entered(renamed, self.password(self.user)), {"imap"})


class Customers(api.ApiCase, Ways):
    def setUp(self):
        self.tenant = f"acme{next(NUMBERS)}"
        self.plan, self.free = f"{self.tenant}.test", f"free-{self.tenant}.test"
        self.provider.put(f"/tenants/{self.tenant}", {})
        for domain in self.plan, self.free:
            self.provider.put(f"/domains/{domain}", {"tenant": self.tenant, "pending": False, "no_dkim": True})
        self.user = self.new_user(f"ann@{self.plan}")
        self.route = f"/users/{self.user}/access"
        self.customer = self.api.token("tenant", self.tenant)

    def test_a_customer_adds_restrictions_but_lifts_none_of_the_providers(self):
        self.provider.patch(f"/domains/{self.plan}/access", {"protocols": "imap,submission"})
        self.customer.delete(f"/domains/{self.plan}/access")
        self.assertEqual(self.customer.put(self.route, {"protocols": "all"})["allowed_protocols"], ["imap", "submission"])
        self.assertEqual(self.customer.put(self.route, {"protocols": "imap,pop3"})["allowed_protocols"], ["imap"])
        self.assertEqual(self.entered(self.user, self.password(self.user)), {"imap"})
        self.api.token("domain", self.plan).patch(f"/domains/{self.plan}/access", {"protocols": "none"}, 403)
        self.api.token("user", self.user).delete(self.route, 403)

    def test_an_exception_leaves_the_other_protocols_to_the_domain(self):
        self.assertEqual(self.customer.patch(self.route, {"deny": "pop3"})["deny"], "pop3")
        self.customer.patch(f"/domains/{self.plan}/access", {"deny": "managesieve,submission"})
        shown = self.customer.patch(self.route, {"allow": "submission"})
        self.assertEqual(self.entered(self.user, self.password(self.user)), {"imap", "submission"})
        self.assertEqual(self.customer.put(self.route, {name: shown[name] for name in ("protocols", "networks", "allow", "deny")}), shown)
        self.customer.patch(self.route, {"allow": "pop3", "deny": "pop3"}, 422)
        self.provider.delete(f"{self.route}?customer=true")
        self.assertEqual(self.customer.get(self.route)["allowed_protocols"], ["imap", "pop3", "console"])

    def test_a_session_does_not_lock_itself_out_without_force(self):
        default = f"/domains/{self.plan}/access"
        self.customer.put(f"/administrators/{self.user}", {"role": "tenant"})
        answer = self.api.client().call("POST", "/login", {"address": self.user, "password": self.password(self.user)})
        session = self.api.client(headers={"Cookie": answer.headers["Set-Cookie"].split(";")[0], "X-Pillarbox-Console": "1"})
        for route in self.route, default:
            for body in {"networks": OFFICE}, {"protocols": "imap"}, {"deny": "console"}:
                self.assertEqual(session.patch(route, body, 409)["code"], "locks_out")
        made = self.api.client(session.post("/tokens", {"name": "script", "role": "tenant", "scope": self.tenant})["token"])
        self.assertEqual(made.patch(default, {"networks": OFFICE}, 409)["code"], "locks_out")
        session.patch(f"/domains/{self.free}/access", {"networks": OFFICE})
        session.patch(self.route, {"networks": "127.0.0.0/8"})
        session.patch(default, {"networks": OFFICE})
        self.assertEqual(session.delete(self.route, 409)["code"], "locks_out")
        session.get("/me")
        session.delete(f"{self.route}?force=true")
        eventually(lambda: session.call("GET", "/me").status == 401, "the session to end")

    def test_a_rename_does_not_lock_its_caller_out_without_force(self):
        colleague, renamed = self.new_user(f"bob@{self.plan}"), f"new-{self.plan}"
        self.customer.put(f"/administrators/{self.user}", {"role": "tenant"})
        answer = self.api.client().call("POST", "/login", {"address": self.user, "password": self.password(self.user)})
        session = self.api.client(headers={"Cookie": answer.headers["Set-Cookie"].split(";")[0], "X-Pillarbox-Console": "1"})
        made = self.api.client(session.post("/tokens", {"name": "script", "role": "tenant", "scope": self.tenant})["token"])
        for rule in {"protocols": "imap"}, {"networks": OFFICE}:
            session.put(f"/domains/{self.free}/access", rule)
            for caller in session, made:
                refusals = [caller.post(f"/users/{self.user}/rename", {"to": f"ann@{self.free}"}, 409),
                            caller.post(f"/domains/{self.plan}/rename", {"to": self.free}, 409)]
                self.assertEqual([refusal["code"] for refusal in refusals], ["locks_out"] * 2)
        session.post(f"/users/{colleague}/rename", {"to": f"bob@{self.free}", "no_alias": True})
        self.provider.put(f"/domains/{renamed}", {"tenant": self.tenant, "pending": False, "no_dkim": True})
        session.patch(self.route, {"networks": "127.0.0.0/8"})  # The user's own rule follows, and replaces the default.
        made.post(f"/users/{self.user}/rename", {"to": f"ann@{self.free}", "no_alias": True})
        made.post(f"/domains/{self.free}/rename", {"to": renamed})
        made.post(f"/users/ann@{renamed}/rename", {"to": self.user})
        made.delete(self.route)
        made.post(f"/users/{self.user}/rename", {"to": f"anna@{renamed}", "force": True})
        self.assertEqual(made.get("/me", 401)["code"], "token_restricted")

    def test_a_tenants_hold_is_shown_with_the_limits(self):
        limits = f"/users/{self.user}/limits"
        self.assertEqual((self.customer.get("/me")["tenant_held"], self.customer.get(limits).get("tenant_held")), (None, None))
        self.provider.post("/queue/hold", {"tenant": self.tenant, "reason": "unpaid"})
        self.assertEqual([self.customer.get(route)["tenant_held"] for route in ("/me", limits)], ["unpaid"] * 2)
        self.assertNotIn(self.api.token("user", self.user).get("/me")["tenant_held"], (None, "unpaid"))
        self.assertIn("the tenant is held: unpaid", self.server.ctl("limit", "show", self.plan).stdout)

    def test_a_customer_cannot_shed_them_by_renaming_or_removing(self):
        self.provider.patch(f"/domains/{self.plan}/access", {"protocols": "imap"})
        refusals = [self.customer.post(f"/users/{self.user}/rename", {"to": f"ann@{self.free}"}, 403),
                    self.customer.post(f"/domains/{self.plan}/rename", {"to": self.free}, 403),
                    self.customer.delete(f"/domains/{self.plan}?recursive=true", 403)]
        gone = self.new_user(f"gone@{self.plan}")
        self.customer.delete(f"/users/{gone}")
        refusals.append(self.customer.post(f"/users/{gone}/restore", {"to": f"gone@{self.free}"}, 403))
        self.provider.patch(self.route, {"networks": OFFICE})
        refusals.append(self.customer.delete(f"/users/{self.user}", 403))
        self.assertEqual([refusal["code"] for refusal in refusals], ["access_restricted"] * 5)

    def test_the_console_and_the_users_own_tokens_are_covered(self):
        login = {"address": self.user, "password": self.password(self.user)}
        answer = self.api.client().call("POST", "/login", login)
        session = self.api.client(headers={"Cookie": answer.headers["Set-Cookie"].split(";")[0]})
        session.get("/me")
        self.provider.patch(self.route, {"protocols": "imap"})
        eventually(lambda: session.call("GET", "/me").status == 401, "the session to end")
        self.api.client().post("/login", login, 401)
        self.api.token("user", self.user).get("/me")


class OlderFrontend(Ways):
    split = True

    def test_restrictions_and_journals_are_refused_while_it_reports(self):
        program, why = older.build(10)
        if program is None:
            self.skipTest(why)
        user, (imap, admin) = self.new_user("ann"), ports.block()[:2]
        off = {f"{name}.listen": "" for name in ("smtp", "lmtp", "submission", "pop3", "managesieve")}
        settings = {**off, "hostname": "older.example.test", "frontend.storage": self.server.rpc, "frontend.events": self.server.events,
                    "imap.listen": f"127.0.0.1:{imap}", "admin.listen": f"127.0.0.1:{admin}"}
        self.server.ctl("journal", "set", user, "--to", "archive@far.test")
        restricted = self.new_user("bob")
        self.server.ctl("access", "set", restricted, "--protocols", "none")
        frontend = pillarbox.Process("older", [program, "frontend", *pillarbox.options_for(program, settings)], self.server.folder)
        self.addCleanup(frontend.terminate)

        def refusal():
            self.server.ctl("access", "remove", user)
            return self.server.ctl("access", "set", user, "--protocols", "imap", check=False).stderr
        eventually(lambda: "runs an older release" in refusal(), frontend.log)
        self.assertIn("would make no journal copies", self.server.ctl("journal", "set", user, "--junk", "no", check=False).stderr)
        health.finds(self.server, "journal_incomplete")
        health.finds(self.server, "access_ignored")
        self.server.ctl("access", "remove", restricted)
        health.lacks(self.server, "access_ignored")


if __name__ == "__main__":
    case.main()
