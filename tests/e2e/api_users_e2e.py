#!/usr/bin/env python3
"""Users, aliases, identities, limits and shares through the API, and what a customer may not learn or do by them."""
# Covers: deploy/admin/api deploy/admin/verbs/accounts deploy/admin/verbs/users deploy/admin/verbs/import deploy/admin/verbs/apply
# Covers: deploy/admin/verbs/aliases deploy/admin/verbs/directory

import base64
import concurrent.futures
import hashlib
import imaplib
import itertools
import json
import os
import re
import signal
import sys
import time
from unittest import mock

import api
import case
import pillarbox
import timing
from polling import eventually

GIB = 1 << 30
NUMBERS = itertools.count()


def ssha(password):
    salt = b"12345678"
    return "{SSHA256}" + base64.b64encode(hashlib.sha256(password.encode() + salt).digest() + salt).decode()


def bcrypt_of_cost(cost):
    return f"$2y${cost}$" + "a" * 21 + "e" + "b" * 30 + "e"


class TenantCase(api.ApiCase):
    settings = {"storage.undelete_retention": "1 h", "auth.failures_per_minute_user": 1000}

    @classmethod
    def tenant(cls, name, *domains, **limits):
        """A new tenant with these domains, and its client."""
        cls.provider.put(f"/tenants/{name}", {"limits": limits})
        for domain in domains:
            cls.provider.put(f"/domains/{domain}", {"tenant": name, "pending": False, "no_dkim": True})
        return cls.client("tenant", name)

    @classmethod
    def client(cls, role, scope):
        return cls.api.client(cls.provider.post("/tokens", {"name": f"t{next(NUMBERS)}", "role": role, "scope": scope})["token"])

    def logs_in(self, address, password):
        session = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
        try:
            return session.login(address, password)[0] == "OK"
        except imaplib.IMAP4.error:
            return False
        finally:
            session.shutdown()

    def mark(self):
        """The audit lines before a change that this makes, also those of writes without words."""
        name = f"mark{next(NUMBERS)}@{pillarbox.DOMAIN}"
        self.provider.put(f"/aliases/{name}", {"targets": ["x@elsewhere.test"]})

        def lines():
            log = self.server.processes[0].log()
            return name in log and [line for line in log[:log.index(name)].splitlines() if '"audit.' in line]
        return eventually(lines, "the audit line")

    def writes(self, action):
        before = self.mark()
        action()
        return self.mark()[len(before):-1]


class Users(TenantCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.a = cls.tenant("a", "a.test", "z.test")
        cls.b = cls.tenant("b", "b.test")
        cls.b.put("/users/bob@b.test", {"password_hash": ssha("bob")})

    def test_put_replaces_and_patch_merges(self):
        path = "/users/Ann@a.test"
        self.a.patch(path, {"disabled": True}, 404)
        made = self.a.put(path, {"password": "first-pw", "quota_bytes": GIB, "disabled": True}, 201)
        self.assertEqual(made, {"user": "ann@a.test", "quota_bytes": GIB, "quota_messages": 0, "disabled": True, "name": None})
        self.assertEqual(self.a.patch(path, {"quota_messages": 5}), {**made, "quota_messages": 5})
        self.assertEqual(self.a.put(path, {}, 200), {**made, "quota_bytes": 0})
        self.a.patch(path, {"disabled": False})
        self.assertTrue(self.logs_in("ann@a.test", "first-pw"))
        self.assertEqual(self.writes(lambda: self.a.put(path, {"password": "first-pw"}, 200)), [])
        self.assertEqual(len(self.writes(lambda: self.a.put(path, {"password_hash": ssha("second")}, 200))), 1)
        self.a.post(path + "/app-passwords", {"name": "phone"})
        self.assertIn("application passwords", self.a.patch(path, {"password_hash": ssha("third")})["warnings"][0])

    def test_a_hash_is_known_again_after_a_login_has_replaced_it(self):
        for address, given in ("salted@a.test", ssha("pw")), ("unsalted@a.test", "{PLAIN-MD5}" + hashlib.md5(b"pw").hexdigest()):
            self.a.put(f"/users/{address}", {"password_hash": given}, 201)
            self.assertTrue(self.logs_in(address, "pw"))
            eventually(lambda: self.a.get(f"/users/{address}")["password_scheme"] == "ARGON2ID", "the new hash")
            self.assertEqual(self.writes(lambda: self.a.put(f"/users/{address}", {"password_hash": given}, 200)), [])
        self.a.patch(f"/users/{address}", {"password_hash": "{PLAIN-MD5}" + hashlib.md5(b"other").hexdigest()})
        self.assertEqual(self.a.get(f"/users/{address}")["password_scheme"], "PLAIN-MD5")

    def test_a_password_that_an_old_hash_cuts_is_still_new(self):
        self.a.put("/users/des@a.test", {"password_hash": "{CRYPT}abJnggxhB/yWI"}, 201)  # of "password"
        self.a.patch("/users/des@a.test", {"password": "password2"})
        self.assertFalse(self.logs_in("des@a.test", "password1"))

    def test_bad_members_make_no_user(self):
        for body, field in (({"password": ""}, "password"), ({"password": "a\nb"}, "password"), ({"password": "x" * 1025}, "password"),
                            ({"password": ssha("pw")}, "password"), ({"password": "a", "password_hash": ssha("a")}, "password"),
                            ({"password_hash": "clear"}, "password_hash"), ({"password_hash": ssha("a")[:20]}, "password_hash"),
                            ({"password_hash": bcrypt_of_cost(14)}, "password_hash"), ({"quota_bytes": "much"}, "quota_bytes")):
            self.assertEqual(self.a.put("/users/bad@a.test", body, 422)["field"], field, body)
        for body in {"password": "\u00e4" * 7}, {"password_hash": "{PLAIN}1234567"}:
            self.assertEqual(self.a.put("/users/bad@a.test", body, 422)["code"], "weak_password")
        self.a.get("/users/bad@a.test", 404)
        self.a.put("/users/SRS0=x@a.test", {}, 422)
        self.provider.put("/users/bad@a.test", {"password_hash": bcrypt_of_cost(16)}, 422)
        self.provider.put("/users/bad@a.test", {"password_hash": bcrypt_of_cost(14)}, 201)
        self.provider.put("/users/bad@nowhere.test", {}, 404)

    def test_parallel_puts_make_one_user(self):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            for n in range(5):
                path, body = f"/users/race{n}@a.test", {"password_hash": ssha("pw"), "quota_bytes": 5}
                statuses = pool.map(lambda _: self.a.call("PUT", path, body).status, range(4))
                self.assertEqual(sorted(statuses), [200, 200, 200, 201])
        self.assertEqual(len(self.a.items("/users?search=race")), 5)

    def test_conditions(self):
        for path, first, second in (("/users/tag@a.test", {"quota_bytes": 1}, {"quota_bytes": 2}),
                                    ("/aliases/tags@a.test", {"targets": ["x@y.test"]}, {"targets": ["y@y.test"]})):
            tag = self.a.call("PUT", path, first, {"If-None-Match": "*"}).headers["ETag"]
            self.assertEqual(self.a.call("GET", path).headers["ETag"], tag)
            self.a.put(path, second, 412, {"If-None-Match": "*"})
            self.a.put(path, second, 200, {"If-Match": tag})
            self.a.put(path, first, 412, {"If-Match": tag})
            self.a.delete(path, 412, {"If-Match": tag})
            self.a.delete(path, 204, {"If-Match": self.a.call("GET", path).headers["ETag"]})

    def test_a_user_needs_the_old_password(self):
        self.a.put("/users/own@a.test", {"password_hash": ssha("old")})
        own, path = self.client("user", "own@a.test"), "/users/own@a.test/password"
        own.patch("/users/own@a.test", {"password": "new-password"}, 403)
        own.post(path, {"password": "new-password"}, 422)
        own.post(path, {"none": True}, 403)
        own.post(path, {"old_password": "old", "password": ssha("new")}, 422)
        self.assertEqual(own.post(path, {"old_password": "wrong", "password": "new-password"}, 403)["code"], "wrong_password")
        own.post(path, {"old_password": "old", "password": "new-password"})
        self.assertTrue(self.logs_in("own@a.test", "new-password"))

    def test_a_stronger_administrator_cannot_be_taken_over(self):
        path = "/users/boss@a.test"
        self.a.put(path, {"password_hash": ssha("the-boss")})
        self.provider.put("/administrators/boss@a.test", {"role": "tenant", "scope": "a"})
        domain = self.client("domain", "a.test")
        for body in {"password": "mine-now"}, {"password": "the-boss"}, {"disabled": True}:
            domain.patch(path, body, 403)
        domain.post(path + "/rename", {"to": "ex@a.test"}, 403)
        domain.delete(path, 403)
        domain.post("/user-imports", {"file": "address,password\nboss@a.test,{PLAIN}mine\n", "update": True}, 403)
        domain.patch(path, {"quota_bytes": GIB})

    def test_pages_and_searches_stay_in_the_scope(self):
        names = [f"page{n}@{domain}" for domain in ("a.test", "z.test") for n in range(3)]
        for name in names:
            self.a.put(f"/users/{name}", {"quota_bytes": 7, "disabled": name == names[1]})
        self.b.put("/users/page0@b.test", {})
        rows = self.a.items("/users?search=PAGE&limit=2")
        self.assertEqual([(r["user"], r["quota_bytes"], r["disabled"]) for r in rows], [(n, 7, n == names[1]) for n in names])
        self.assertEqual([r["user"] for r in self.a.items("/users?search=page&after=a@b.test")], names[3:])
        self.assertEqual([r["user"] for r in self.a.items("/users?search=page&domain=z.test")], names[3:])
        self.assertEqual([r["user"] for r in self.client("domain", "z.test").items("/users?search=page&after=a@a.test")], names[3:])
        self.assertEqual(len(self.provider.items("/users?search=page0@")), 3)
        self.assertEqual({r["user"][-6:] for r in self.b.get("/usage")["users"]}, {"b.test"})
        self.assertEqual(self.tenant("empty").items("/users"), [])
        self.a.get("/users?after=nonsense", 422)

    def test_aliases_tell_nothing_of_another_tenant(self):
        self.b.put("/aliases/list@b.test", {"targets": ["secret@elsewhere.test", "probe@a.test"]})
        self.a.put("/users/fwd@a.test", {})
        answers = []
        for target in "bob@b.test", "nobody@b.test", "list@b.test", "x@elsewhere.test":
            self.a.put("/aliases/step@a.test", {"targets": [target]})
            answer = self.a.put("/aliases/probe@a.test", {"targets": [target, "step@a.test"]})
            imported = self.a.post("/user-imports", {"file": f"i@a.test {target}, step@a.test\n", "format": "virtual", "dry_run": True})
            answers.append((answer.get("warnings"), imported["notes"], imported["problems"]))
        self.assertEqual(answers, [answers[-1]] * 4)
        self.assertIn("no user or alias has the address", self.a.put("/aliases/step@a.test", {"targets": ["nobody@a.test"]})["warnings"][0])
        self.assertEqual(self.a.put("/aliases/fwd@a.test", {"targets": ["list@b.test"]}, 409)["code"], "address_taken")
        self.a.put("/aliases/fwd@a.test", {"targets": ["list@b.test"], "forward": True})
        self.assertEqual(self.a.get("/users/fwd@a.test")["forward"], ["list@b.test"])
        self.assertIn("secret@elsewhere.test", self.provider.get("/users/fwd@a.test")["forward"])
        self.assertEqual(self.a.items("/aliases?search=fwd"), [{"alias": "fwd@a.test", "targets": ["list@b.test"], "forward": True}])

    def test_an_alias_is_made_changed_and_removed(self):
        path = "/aliases/@z.test"
        self.a.get(path, 404)
        self.a.put(path, {"targets": ["x@y.test"]}, 201)
        self.assertEqual(self.writes(lambda: self.a.put(path, {"targets": ["x@y.test"]}, 200)), [])
        self.a.post(path + "/targets", {"targets": ["y@y.test"]})
        self.a.delete(path + "/targets/x@y.test")
        for targets in [], ["no address"], ["@b.test"], [f"u{n}@y.test" for n in range(10001)]:
            self.a.put(path, {"targets": targets}, (409, 422))
        self.assertEqual(self.a.get(path), {"alias": "@z.test", "targets": ["y@y.test"]})
        self.a.delete(path)
        self.a.delete(path, 404)
        self.a.put("/aliases/taken@a.test", {"targets": ["x@y.test"]})
        self.assertEqual(self.a.put("/users/taken@a.test", {}, 409)["code"], "address_taken")

    def test_a_rename_leaves_the_aliases_of_other_tenants(self):
        self.a.put("/users/before@a.test", {})
        self.a.put("/aliases/ref@z.test", {"targets": ["before@a.test"]})
        self.b.put("/aliases/ref@b.test", {"targets": ["before@a.test"]})
        self.client("domain", "a.test").post("/users/before@a.test/rename", {"to": "after@a.test"})
        self.assertEqual(self.a.get("/aliases/ref@z.test")["targets"], ["after@a.test"])
        self.assertEqual(self.b.get("/aliases/ref@b.test")["targets"], ["before@a.test"])

    def test_grants_outside_the_scope_are_hidden_and_stay(self):
        path = "/users/sender@a.test/identities"
        self.a.put("/users/sender@a.test", {})
        self.provider.put(path, {"grants": ["@b.test"]})
        self.assertEqual(self.a.put(path, {"grants": ["@z.test", "i@a.test"]})["grants"], ["@z.test", "i@a.test"])
        self.assertEqual(self.writes(lambda: self.a.put(path, {"grants": ["I@a.test", "@z.test"]})), [])
        self.assertEqual(self.client("user", "sender@a.test").get(path)["grants"], ["i@a.test"])
        self.assertNotIn("b.test", json.dumps([self.a.get("/users/sender@a.test"), self.a.items("/identities")]))
        self.assertEqual(self.b.items("/identities"), [])
        self.a.delete(path)
        self.assertEqual(self.provider.get(path)["grants"], ["@b.test"])

    def test_a_grant_ends_with_the_user_that_it_names(self):
        for name in "boss@a.test", "aide@z.test":
            self.a.put(f"/users/{name}", {})
        self.a.put("/users/aide@z.test/identities", {"grants": ["Boss@a.test", "desk@a.test"]})
        self.provider.put("/users/guest@b.test", {})
        self.provider.put("/users/guest@b.test/identities", {"grants": ["boss@a.test", "desk@a.test"]})
        admin = self.client("domain", "a.test")
        admin.delete("/users/desk@a.test", 404)
        admin.delete("/users/boss@a.test")
        self.assertEqual(self.a.get("/users/aide@z.test/identities")["grants"], ["desk@a.test"])
        self.assertEqual(self.provider.get("/users/guest@b.test/identities")["grants"], ["desk@a.test"])
        self.assertNotIn("guest@", str(self.a.items("/audit")))
        self.a.delete("/users/aide@z.test")
        self.provider.delete("/users/guest@b.test")

    def test_limits_are_the_providers_and_totals_are_hidden(self):
        path = "/users/bob@b.test/limits"
        self.b.put(path, {"messages_day": 0}, 403)
        self.provider.put(path, {"messages_day": 9, "messages_hour": 3})
        self.assertIsNone(self.provider.put(path, {"messages_day": 9})["messages_hour"])
        self.assertEqual(self.writes(lambda: self.provider.put(path, {"messages_day": 9})), [])
        for name in "*", "b.test":
            self.provider.put(f"/limits/{name}", {"total": True, "messages_day": 500})
        for client, totals in (self.provider, ["b.test", "*"]), (self.b, ["b.test"]), (self.client("user", "bob@b.test"), []):
            self.assertEqual([r["set_by"] for r in client.get(path)["limits"] if r["scope"] == "total"], totals)
        self.b.get("/limits/*", 404)
        self.provider.delete(path)
        self.provider.delete(path, 404)

    def test_a_customer_cannot_free_an_address_whose_sending_is_restricted(self):
        own, path = self.tenant("spam", "spam.test", "spare.test"), "/users/x@spam.test"
        for name in "a", "x":
            own.put(f"/users/{name}@spam.test", {})

        def refused():
            for answer in (own.delete(path, 403), own.post(path + "/rename", {"to": "y@spam.test"}, 403),
                           own.delete("/domains/spam.test?recursive=true", 403), own.post("/domains/spam.test/rename", {"to": "spare.test"}, 403),
                           own.post("/apply?prune=true", {"tenant": "spam", "users": []}, 403)):
                self.assertEqual(answer["code"], "sending_restricted")
            self.assertEqual([row["user"] for row in own.items("/users")], ["a@spam.test", "x@spam.test"])
        self.provider.post("/queue/hold", {"account": "x@spam.test"})
        refused()
        self.provider.delete(path)
        own.put(path, {})
        self.provider.put(path + "/limits", {"recipients_hour": 499})
        refused()
        self.provider.put(path + "/limits", {"recipients_hour": 501, "messages_day": 0})
        self.provider.put("/limits/spam.test", {"recipients_hour": 600})
        refused()
        self.provider.delete("/limits/spam.test")
        own.delete(path)

    def test_the_audit_log_does_not_name_what_follows_a_change_outside_the_scope(self):
        own = self.tenant("mover", "mover.test", "ends.test")
        self.b.put("/users/agent@b.test", {})
        own.put("/users/x@mover.test", {})
        self.provider.put("/users/agent@b.test/identities", {"grants": ["x@mover.test", "@ends.test"]})
        self.server.ctl("route", "add", "secret", "--from", "x@mover.test,b.test", "--direct")
        self.addCleanup(self.server.ctl, "route", "remove", "secret")
        own.post("/users/x@mover.test/rename", {"to": "y@mover.test", "no_alias": True})
        own.delete("/domains/ends.test")
        self.assertEqual(self.provider.get("/users/agent@b.test/identities")["grants"], ["y@mover.test"])
        self.assertNotRegex(json.dumps(own.items("/audit")), r"agent|secret|b\.test")
        self.assertEqual([line["verb"] for line in self.provider.items("/audit?subject=agent@b.test")][:2], ["domain remove", "user rename"])

    def test_dns_records_do_not_tell_whether_another_tenants_user_exists(self):
        self.operator.patch("/public", {"hostname": "mx.provider.test"})
        records = []
        for target in "bob@b.test", "nobody@b.test":
            self.a.put("/aliases/tls-reports@a.test", {"targets": [target]})
            records.append(self.a.get("/domains/a.test/dns"))
        self.a.delete("/aliases/tls-reports@a.test")
        self.assertEqual(records[0], records[1])

    def test_shares_and_teams(self):
        self.a.put("/users/member@a.test", {})
        self.a.post("/teams/team@a.test/members", {"members": ["member"], "folders": ["Own"], "no_send": True}, 201)
        own = self.client("user", "member@a.test")
        self.assertIn(("team@a.test", "Own"), [(r["owner"], r["folder"]) for r in own.items("/users/member@a.test/shares")])
        self.a.delete("/teams/team@a.test/members/member")
        self.a.put("/users/team@a.test/shares/member", {"folder": "Sent"})
        self.assertEqual([r["folder"] for r in own.items("/users/member@a.test/shares")], ["Sent"])
        refusals = [self.a.put(f"/users/team@a.test/shares/{name}", {"all": True}, 403) for name in ("bob@b.test", "nobody@b.test")]
        self.assertEqual(refusals[0], refusals[1])

    def test_a_removed_account_stays_its_tenants(self):
        old, new = self.tenant("old", "moves.test", "stays.test"), self.tenant("new")
        for name in "x@moves.test", "y@stays.test":
            old.put(f"/users/{name}", {})
            old.put(f"/users/{name}/identities", {"grants": ["@moves.test", "@stays.test"]})
            old.delete(f"/users/{name}")
        self.assertEqual([r["user"] for r in old.items("/removed-users?domain=moves.test")], ["x@moves.test"])
        account = old.items("/removed-users?domain=moves.test")[0]["account"]
        self.operator.patch("/domains/moves.test", {"move": True, "tenant": "new"})
        self.assertEqual(new.items("/removed-users"), [])
        new.post("/users/x@moves.test/restore", {"account": account}, 404)
        new.delete("/users/x@moves.test?erase=true", 404)
        self.provider.post("/users/x@moves.test/restore", {}, 409)
        self.operator.post("/users/x@moves.test/restore", {}, 403)
        self.provider.post("/users/x@moves.test/restore", {"to": "x@stays.test"})
        old.post("/users/y@stays.test/restore", {})
        self.assertEqual(self.provider.get("/users/y@stays.test/identities")["grants"], ["@stays.test"])

    def test_every_way_to_a_new_user_meets_the_tenants_limits(self):
        c = self.tenant("small", "small.test", users=2, aliases=1, quota_bytes=10)
        for body, words in ({}, "needs a quota"), ({"quota_bytes": 11}, "too large: the tenant's users share 10 B"):
            problem = c.put("/users/one@small.test", body, 409)
            self.assertEqual((problem["code"], words in problem["detail"]), ("quota_limit", True), problem)
        c.put("/users/gone@small.test", {"quota_bytes": 4})
        c.delete("/users/gone@small.test")
        for quota, words in (7, "this change needs 11 B more"), (0, "two@small.test: each user needs a quota"):
            file = f"address,password,quota\none@small.test,*,4\ntwo@small.test,*,{quota}\n"
            self.assertIn(words, c.post("/user-imports", {"file": file, "quota_unit": "B", "dry_run": True}, 409)["detail"])
        c.post("/user-imports", {"file": "address,password,quota\none@small.test,*,4\ntwo@small.test,*,4\n", "quota_unit": "B"})
        self.assertEqual(c.patch("/users/one@small.test", {"quota_bytes": 7, "disabled": True}, 409)["code"], "quota_limit")
        self.assertFalse(c.get("/users/one@small.test")["disabled"])
        for path, body in (("/users/gone@small.test/restore", {}), ("/teams/team@small.test/members", {"members": ["one"]}),
                           ("/user-imports", {"file": "address,password,quota\nthree@small.test,*,1\n", "quota_unit": "B"})):
            problem = c.post(path, body, 409)
            self.assertEqual(problem["code"], "users_limit", path)
            self.assertIn("limit of users is 2", problem["detail"])
        c.post(path, {**body, "dry_run": True}, 409)
        c.put("/aliases/a@small.test", {"targets": ["x@y.test"]})
        self.assertEqual(c.put("/aliases/b@small.test", {"targets": ["x@y.test"]}, 409)["code"], "aliases_limit")

    def test_an_import_checks_each_line_against_the_scope(self):
        lines = [{"address": "csv@a.test", "password": ssha("pw")}, {"address": "bob@b.test", "password": ssha("taken")},
                 {"address": "x@b.tset", "password": "*"}, {"address": "@z.test", "targets": "@b.test"},
                 {"address": "slow@a.test", "password": bcrypt_of_cost(14)}, {"address": "l@a.test", "password": "*", "login_names": "web1"}]
        body = {"file": "".join(json.dumps(line) + "\n" for line in lines), "update": True}
        dry = self.a.post("/user-imports", {**body, "dry_run": True})
        self.assertEqual((dry["written"], dry["users_added"], [p["line"] for p in dry["problems"]]), (False, 1, [2, 3, 4, 5, 6]), dry)
        self.assertEqual(dry["problems"][0]["message"].replace("b.test", "b.tset"), dry["problems"][1]["message"])
        self.assertEqual(self.writes(lambda: self.a.post("/user-imports", body, 422)), [])
        self.a.post("/user-imports", {**body, "create_domains": True}, 403)
        self.assertEqual(len(self.writes(lambda: self.a.post("/user-imports", {**body, "skip_bad": True}))), 1)
        self.assertTrue(self.logs_in("csv@a.test", "pw") and self.logs_in("bob@b.test", "bob"))
        short = self.a.post("/user-imports", {"file": "address,password\nshort@a.test,{PLAIN}1\n", "dry_run": True})
        self.assertIn("fewer than 8", json.dumps(short["notes"]))
        self.assertEqual(self.a.post("/user-imports", {"file": "\x01", "dry_run": True})["users_added"], 0)

    def test_a_pruning_import_stays_in_the_scope_and_goes_on(self):
        own = self.tenant("panel", "panel.test", "panel-too.test")
        head = "address,id,password,targets\n"
        self.provider.post("/user-imports", {"file": head + "boss@panel.test,1,*,\nu@panel.test,2,*,\nx@panel.test,,,u@panel.test\n"
                                                            "@panel-too.test,,,@panel.test\ntheirs@b.test,,,bob@b.test\n"})
        self.provider.put("/administrators/boss@panel.test", {"role": "provider"})
        file = head + "boss@panel.test,3,*,\nu@panel.test,4,*,\n@panel-too.test,,,\nbob@b.test,5,*,\n"
        done = own.post("/user-imports", {"file": file, "update": True, "disable_missing": True, "prune": True, "trust_ids": True, "force": True})
        self.assertEqual((done["written"], [p["line"] for p in done["problems"]]), (True, [2, 5]), done)
        self.assertIn("more rights", done["problems"][0]["message"])
        self.assertEqual([(re.sub(r"\d", "", u["user"]), u["disabled"]) for u in own.items("/users")],
                         [("boss@panel.test", False), ("u@panel.test", False), ("u.former-@panel.test", True)])
        self.assertEqual([a["alias"] for a in own.items("/aliases")], ["@panel-too.test"])
        self.b.delete("/aliases/theirs@b.test")
        self.provider.delete("/administrators/boss@panel.test")

    def test_an_import_warns_of_a_digest_and_names_no_option(self):
        digest = hashlib.md5(b"secret").hexdigest()
        file = f"Email Address [Required],Password [Required]\nhex@a.test,{digest}\nmeant@a.test,{{PLAIN}}{digest}\n"
        dry = self.a.post("/user-imports", {"file": file, "scheme": "PLAIN", "dry_run": True})
        self.assertEqual((dry["users_added"], [n["line"] for n in dry["notes"] if "MD5" in n["message"]]), (2, [2]), dry)
        dry = self.a.post("/user-imports", {"file": "address,password,quota\nq@a.test,*,5\n", "dry_run": True})
        self.assertRegex(dry["problems"][0]["message"], "or as `quota_unit`$")
        self.assertRegex(self.a.post("/user-imports", {"file": file, "format": "xn--a"}, 422)["detail"], "^`format` 'xn--a'")
        self.assertIn("5GiB", self.a.put("/users/q@a.test", {"quota_bytes": "1GB"}, 422)["detail"])

    def test_disabling_warns_of_a_forward(self):
        self.a.put("/users/left@a.test", {})
        self.a.put("/users/left@a.test/forward", {"targets": ["x@far.test"]})
        self.assertEqual(self.a.patch("/users/left@a.test", {"disabled": True})["warnings"], ["left@a.test: this user's mail is still forwarded to x@far.test"])
        self.assertIs(self.a.get("/users/left@a.test")["totp"], False)
        self.a.delete("/users/left@a.test")

    def test_settings_of_a_user(self):
        path = "/users/opt@a.test"
        self.a.put(path, {})
        self.a.put(path + "/namespace", {"prefix": "INBOX."})
        self.a.put(path + "/index", {"state": "off"})
        self.a.put(path + "/login-names", {"login_names": ["opt1"]}, 403)
        self.provider.put(path + "/login-names", {"login_names": ["opt1"]})
        shown = self.a.get(path)
        self.assertEqual([shown[m] for m in ("prefix", "text_index", "login_names")], ["INBOX.", False, ["opt1"]])
        self.assertEqual(self.provider.put(path + "/login-names", {"login_names": []})["login_names"], [])


class Apply(TenantCase):
    @staticmethod
    def changes(result):
        return [(c["action"], c["kind"], c["name"], *filter(None, [c["member"]])) for c in result["changes"]]

    def test_a_tenant_is_made_changed_and_pruned(self):
        document = {"tenant": "acme", "limits": {"users": 2, "quota_bytes": "3GiB"},
                    "domains": [{"domain": "alt.test", "alias_of": "acme.test", "no_dkim": True}, {"domain": "ACME.test", "default_quota_bytes": "1GiB"}],
                    "users": [{"user": "ann@acme.test", "password": "first-pw"},
                              {"user": "bob@acme.test", "password_hash": ssha("pw"), "quota_bytes": "2GiB"}],
                    "aliases": [{"alias": "info@acme.test", "targets": ["ann@acme.test"]}],
                    "identities": [{"user": "bob@acme.test", "grants": ["info@acme.test"]}]}
        results = []
        self.assertEqual(self.writes(lambda: results.append(self.provider.post("/apply?dry_run=true", document))), [])
        made = self.provider.post("/apply", document)
        self.assertEqual((made["added"], made["written"], made["changes"]), (7, True, results[0]["changes"]))
        self.assertNotRegex(json.dumps(made), "first|SSHA")
        self.assertTrue(self.logs_in("ann@acme.test", "first-pw"))
        own = self.client("tenant", "acme")
        state = own.get("/tenants/acme/state")
        self.assertEqual([u["quota_bytes"] for u in state["users"]], [GIB, 2 * GIB])
        self.assertEqual((state["aliases"], state["identities"]), (document["aliases"], document["identities"]))
        for client, same in (self.provider, document), (own, state):
            self.assertEqual(self.writes(lambda: results.append(client.post("/apply?prune=true", same))), [])
            self.assertEqual((results[-1]["changes"], results[-1]["unchanged"]), ([], 7))

        # A customer's dry run does not tell a right guess from a wrong one.
        for member, guess in ("password", "first-pw"), ("password", "wrong-guess"), ("password_hash", "{PLAIN}first-pw"):
            guessed = {"tenant": "acme", "users": [{"user": "ann@acme.test", member: guess, "quota_bytes": "1GiB"}]}
            self.assertEqual(self.changes(own.post("/apply?dry_run=true", guessed)), [("change", "user", "ann@acme.test", member)])

        # At the limits: a quota rises before the other falls, and an alias becomes a user in the place of another.
        document["users"][0].update(quota_bytes="2GiB")
        document["users"][1].update(quota_bytes=GIB, password_hash=ssha("new"))
        self.assertEqual(self.changes(self.provider.post("/apply", document)),
                         [("change", "user", "ann@acme.test", "quota_bytes"), ("change", "user", "bob@acme.test", "password_hash"),
                          ("change", "user", "bob@acme.test", "quota_bytes")])
        own.put("/aliases/ann@acme.test", {"targets": ["x@y.test"], "forward": True})
        less = {"tenant": "acme", "domains": [{"domain": "acme.test"}], "users": [{"user": "ann@acme.test"}, {"user": "info@acme.test"}],
                "aliases": [{"alias": "bob@acme.test", "targets": ["info@acme.test"]}]}
        own.post("/apply", less, 422)
        self.provider.put("/domains/guests.test", {"no_dkim": True})
        self.provider.put("/users/guest@guests.test", {})
        self.provider.put("/users/guest@guests.test/identities", {"grants": ["bob@acme.test"]})
        self.assertEqual(self.changes(own.post("/apply?prune=true", less)),
                         [("remove", "domain", "alt.test"), ("add", "user", "info@acme.test"), ("remove", "user", "bob@acme.test"),
                          ("add", "alias", "bob@acme.test"), ("remove", "alias", "info@acme.test")])
        self.assertEqual([a["alias"] for a in own.items("/aliases")], ["ann@acme.test", "bob@acme.test"])
        self.assertEqual(self.provider.get("/users/guest@guests.test/identities")["grants"], [])
        self.assertEqual(own.post("/apply?prune=true", b"\xef\xbb\xbf" + json.dumps(less).encode())["changes"], [])
        verbs = {"apply user add", "apply user change", "apply user remove", "apply alias add"}
        eventually(lambda: {line["verb"] for line in own.items("/audit?subject=bob@acme.test")} >= verbs, "lines that say what was done")
        self.assertEqual(own.post("/apply?prune=true", {"tenant": "acme"})["kept"], 4)
        self.assertEqual(own.post("/apply", {"tenant": "acme", "users": []})["changes"], [])

    def test_addresses_that_both_documents_have_take_mail_after_every_write(self):
        first = {"tenant": "@", "domains": [{"domain": "@.test", "no_dkim": True, "pending": False}], "users": [{"user": "old%@.test"}],
                 "aliases": [{"alias": "info%@.test", "targets": ["old%@.test"]}, {"alias": "%@.test", "targets": ["old%@.test"]}]}
        second = {**first, "users": [{"user": "new%@.test"}],
                  "aliases": [{"alias": "info%@.test", "targets": ["desk%@.test"]}, {"alias": "desk%@.test", "targets": ["new%@.test"]}]}
        for n in range(1, 20):
            before, after = (json.dumps(d).replace("@", f"step{n}").replace("%", "@") for d in (first, second))
            self.provider.post("/apply", before.encode())
            with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{n}"):
                done = self.server.ctl("apply", "-", "--write", "--prune", stdin=after, check=False)
            client = self.lmtp()
            for name in "info", "desk":
                self.assertEqual(client.sendmail("", [f"{name}@step{n}.test"], b"Subject: a\r\n\r\n"), {})
            if done.returncode == 0:
                break
        self.assertEqual((done.returncode, n > 7), (0, True))

    def test_an_address_passes_between_a_user_and_an_alias_in_one_go(self):
        own = self.tenant("turns", "turns.test")
        a, b, c, d = (f"{name}@turns.test" for name in "abcd")

        def document(users, alias):
            return {"tenant": "turns", "users": [{"user": u} for u in users], "aliases": [{"alias": alias, "targets": ["x@far.test"]}]}
        own.post("/apply", document([a, c], b))
        lines = self.writes(lambda: own.post("/apply?prune=true", document([b, d], a)))
        self.assertEqual([found[0] for line in lines if (found := re.search(r"\w@turns.test", line))], [d, c, a, a, b, b])

    def test_a_bad_document_changes_nothing(self):
        own = self.tenant("own", "own.test", users=3)
        self.tenant("other", "other.test").put("/users/x@other.test", {})
        own.put("/users/old@own.test", {})
        good = {"user": "new@own.test"}

        def refuse():
            for client, status, text, members in (
                    (own, 422, "qouta", {"users": [good, {"user": "b@own.test", "qouta": 1}]}),
                    (own, 422, "truncated or malformed", {"users": [good, {"user": "b@own.test", "password_hash": "$6$cut"}]}),
                    (own, 422, "twice", {"users": [good, {"user": "NEW@own.test"}]}),
                    (own, 422, "entry 2", {"users": [good, 5]}),
                    (own, 422, "list", {"aliases": {}}),
                    (self.provider, 422, "userz", {"userz": []}),
                    (own, 422, "targets", {"aliases": [{"alias": "a@own.test"}]}),
                    (own, 422, "forward", {"aliases": [{"alias": "new@own.test", "targets": ["x@y.test"]}]}),
                    (own, 422, "no such user", {"identities": [{"user": "b@own.test", "grants": ["@own.test"]}]}),
                    (own, 403, "grants", {"identities": [{"user": "new@own.test", "grants": ["@other.test"]}]}),
                    (own, 403, "role", {"limits": {"users": 100}}),
                    (own, 403, "alias_of", {"domains": [{"domain": "own.test", "alias_of": "other.test"}]}),
                    (own, 404, "not found", {"tenant": "other"}),
                    (own, 404, "claimed", {"domains": [{"domain": "own.test"}, {"domain": "other.test"}]}),
                    (own, 409, "would have 4", {"users": [{"user": f"u{n}@own.test"} for n in range(4)]}),
                    (own, 409, "old@own.test", {"domains": [], "users": None}),
                    (self.provider, 409, "needs a quota", {"limits": {"quota_bytes": 5}}),
                    (self.provider, 409, "not this tenant's", {"domains": [{"domain": "own.test"}, {"domain": "other.test"}]}),
                    (self.provider, 422, "tenant", {"domains": [{"domain": "own.test", "tenant": "other"}]}),
                    (self.provider, 422, "its domain", {"users": [good, {"user": "x@other.test", "disabled": True}]})):
                document = {name: value for name, value in {"tenant": "own", "users": [good], **members}.items() if value is not None}
                self.assertIn(text, client.post("/apply?prune=true", document, status)["detail"], members)
            for body in b"[]", b"{}", b'{"tenant": "own", "password": "s3cret', b'{"tenant": "own", "tenant": "own"}':
                self.assertNotIn("s3cret", json.dumps(own.post("/apply", body, (400, 422))))
        self.assertEqual(self.writes(refuse), [])
        self.assertEqual([row["user"] for row in own.items("/users")], ["old@own.test"])  # a reserved name has no audit line


class Interrupted(TenantCase):
    def test_an_apply_that_is_killed_at_any_write_is_finished_by_the_next(self):
        states = []
        for n in range(1, 40):
            tenant, killed = f"cut{n}", False
            first = {"tenant": "@", "limits": {"users": 2, "aliases": 1, "quota_bytes": 10},
                     "domains": [{"domain": "@.test", "no_dkim": True, "default_quota_bytes": 5}],
                     "users": [{"user": "a%@.test", "password_hash": ssha("pw")}, {"user": "b%@.test"}],
                     "aliases": [{"alias": "c%@.test", "targets": ["a%@.test"]}], "identities": [{"user": "b%@.test", "grants": ["c%@.test"]}]}
            second = {**first, "users": [{"user": "a%@.test", "quota_bytes": 8}, {"user": "c%@.test", "quota_bytes": 2}], "aliases": [],
                      "identities": []}
            for document in first, second:
                text = json.dumps(document).replace("@", tenant).replace("%", "@")
                with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{n}"):
                    done = self.server.ctl("apply", "-", "--write", "--prune", stdin=text, check=False)
                self.assertIn(done.returncode, (0, -signal.SIGKILL), done.stderr)
                killed = killed or done.returncode != 0
                self.provider.post("/apply?prune=true", text.encode())
                self.assertEqual(self.provider.post("/apply?prune=true", text.encode())["changes"], [])
                found = [self.provider.get(f"/tenants/{tenant}/state"), self.provider.get(f"/tenants/{tenant}")["counts"]]
                states.append(json.dumps(found).replace(tenant, ""))
            if not killed:
                break
        self.assertEqual((killed, n > 8), (False, True))
        self.assertEqual(states, states[-2:] * n)

    def test_a_domain_gets_its_keys_when_the_request_that_added_it_is_repeated(self):
        def killed(name):
            document = {"tenant": "keys", "domains": [{"domain": name}]}
            with mock.patch.dict(os.environ, PILLARBOX_FAULT="ctl.write:2"):
                self.server.ctl("domain", "set", name, "--tenant", "keys", "--pending", "no", check=False)
            self.assertEqual(keys(name), 0)
            return document

        def keys(name):
            return len(own.items(f"/domains/{name}/dkim"))
        own = self.tenant("keys")
        document = killed("applied.test")
        self.assertEqual(own.post("/apply", own.get("/tenants/keys/state"))["changes"], [])
        own.patch("/domains/applied.test", {})
        own.put("/domains/applied.test", {"no_dkim": True})
        self.assertEqual([(c["member"], c["after"]) for c in own.post("/apply", document)["changes"]], [("no_dkim", "false")])
        self.assertEqual((keys("applied.test"), own.post("/apply", document)["changes"]), (2, []))
        for name, repeat in (("put.test", lambda: self.provider.put("/domains/put.test", {"tenant": "keys"})),
                             ("claimed.test", lambda: own.post("/domain-claims", {"domain": "claimed.test"}))):
            killed(name)
            repeat()
            self.assertEqual(keys(name), 2)
        killed("used.test")
        own.put("/users/x@used.test", {})
        own.put("/domains/used.test", {})
        self.assertEqual(keys("used.test"), 0)


class Many(TenantCase):
    """With PB_TIMED=1 this is the API benchmark of bench/RESULTS.md, which has more users and checks the times."""
    settings = {"storage.shards": 16}

    def timed(self, what, bound_s, action):
        begun = time.monotonic()
        result = action()
        took = time.monotonic() - begun
        print(f"\n    {what}: {took:.3f} s", end="", file=sys.stderr)
        timing.assert_below(took, bound_s, what)
        return result

    def test_users_are_made_with_given_hashes(self):
        count = 10000 if timing.TIMED else 500
        c = self.tenant("orders", "orders.test", users=2 * count, quota_bytes=2 * count * GIB)
        body = {"password_hash": ssha("pw"), "quota_bytes": GIB}
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            self.timed(f"{count} PUTs by 8 clients", 60, lambda: list(pool.map(lambda n: c.put(f"/users/u{n}@orders.test", body, 201), range(count))))
        document = {"tenant": "orders", "users": [{"user": f"v{n}@orders.test", **body} for n in range(count)]}
        self.assertEqual(self.timed(f"apply of {count} new users", 120, lambda: c.post("/apply", document))["added"], count)
        self.assertEqual(self.timed("the same again", 30, lambda: c.post("/apply", document))["changes"], [])
        self.assertEqual(c.get("/tenants/orders")["counts"]["users"], 2 * count)

    def test_a_tenants_identities_are_found_among_those_of_others(self):
        def fill(name, numbers):
            users = [f"u{n:04}@{name}.test" for n in numbers]
            self.tenant(name, f"{name}.test")
            self.provider.post("/apply", {"tenant": name, "users": [{"user": user} for user in users + [f"a@{name}.test", f"z@{name}.test"]],
                                          "identities": [{"user": user, "grants": [f"@{name}.test"]} for user in users]})
            return name, users
        for name, users in fill("crowd", range(1100)), fill("few", (0, 498, 499, 1099)), fill("none", ()):  # a page has 500
            own = self.client("tenant", name)
            for rows in own.items("/identities"), self.client("domain", f"{name}.test").items("/identities"), own.get(f"/tenants/{name}/state")["identities"]:
                self.assertEqual([row["user"] for row in rows], users)

    def test_pages_and_searches_are_quick(self):
        count = 100000 if timing.TIMED else 21000  # more than one call searches
        c = self.tenant("large", "large.test", "z-large.test")
        self.server.ctl("user", "add-many", "large.test", str(count), stdin="pw\n")
        c.put("/users/needle@z-large.test", {})
        self.assertEqual(len(self.timed("the first page", 0.5, lambda: c.get("/users"))["items"]), 100)
        self.assertEqual(len(self.timed("a later page", 0.5, lambda: c.get("/users?after=u9000@large.test"))["items"]), 100)
        found = self.timed(f"a search through {count} users", 1, lambda: c.get("/users?search=needle"))
        self.assertEqual(([row["user"] for row in found["items"]], found["next"]), (["needle@z-large.test"], None))
        self.timed("one user", 0.5, lambda: c.get("/users/u9000@large.test"))
        self.assertEqual(len(self.timed("all pages of 1,000", 60, lambda: c.items("/users?limit=1000"))), count + 1)


if __name__ == "__main__":
    case.main()
