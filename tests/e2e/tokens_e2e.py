#!/usr/bin/env python3
"""Who a caller of the API is: tokens, signing in, links, TOTP and administrators."""
# Covers: deploy/admin/verbs/tokens deploy/admin/api

import base64
import concurrent.futures
import hmac
import http.server
import imaplib
import itertools
import json
import struct
import threading
import time

import api
import case
import health
from ctl_verbs import audit_lines
from polling import eventually

PASSWORD = "Hello world!"
HASH = "$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1"
CONSOLE = {"X-Pillarbox-Console": "1"}
NUMBERS = itertools.count()


def code_of(secret, steps_ahead=0):
    mac = hmac.digest(base64.b32decode(secret), struct.pack(">Q", int(time.time()) // 30 + steps_ahead), "sha1")
    return f"{(struct.unpack_from('>I', mac, mac[-1] & 15)[0] & 0x7fffffff) % 1000000:06}"


class Case(api.ApiCase):
    """Each test has a tenant with one domain and the user ann."""

    settings = {"auth.failures_per_minute_user": 1000, "auth.failures_per_minute_ip": 1000}

    def setUp(self):
        self.stranger = self.api.client()
        self.tenant, self.domain, self.ann = self.order()

    def order(self):
        tenant = f"t{next(NUMBERS)}"
        self.provider.put(f"/tenants/{tenant}", {})
        self.domain_add(f"{tenant}.test", tenant)
        return tenant, f"{tenant}.test", self.user_add(f"ann@{tenant}.test")

    def domain_add(self, domain, tenant):
        self.server.ctl("domain", "add", domain, "--no-dkim")
        self.operator.patch(f"/domains/{domain}", {"move": True, "tenant": tenant})

    def user_add(self, address):
        self.provider.put(f"/users/{address}", {"password_hash": HASH})
        return address

    def token(self, role, scope=None, by=None, **more):
        made = (by or self.provider).post("/tokens", {"name": "some", "role": role, "scope": scope, **more}, 201)
        client = self.api.client(made["token"])
        client.made = made
        return client

    def session(self, **body):
        answer = self.stranger.call("POST", "/login", body)
        self.assertEqual(answer.status, 200, answer.text)
        client = self.api.client(headers={"Cookie": "other=1; " + answer.headers["Set-Cookie"].split(";")[0], **CONSOLE})
        client.me = answer.json
        return client

    def sign_in(self, address, password=PASSWORD, **more):
        return self.session(address=address, password=password, **more)

    def sign_in_as(self, by, role, scope=None):
        return self.session(link=by.post("/login-links", {"role": role, "scope": scope}, 201)["link"])

    def refusal(self, address, password=PASSWORD, want=401, **more):
        return self.stranger.post("/login", {"address": address, "password": password, **more}, want)

    def alive(self, *clients):
        return [{200: True, 401: False}[c.call("GET", "/me").status] for c in clients]


class Tokens(Case):
    def test_one_counts_only_whole_in_its_place_and_until_it_is_removed(self):
        token = self.token("tenant", self.tenant)
        me = token.get("/me")
        self.assertEqual([me[k] for k in ("role", "scope", "tenant", "mailbox", "login")], ["tenant", self.tenant, self.tenant, None, "token:some"])
        link = self.provider.post("/login-links", {"role": "provider"})["link"]
        wrong = [self.api.client(t) for t in (token.token[:-1], token.token + "0", token.token[:19] + "0" * 64, "pb_" + "0" * 80, link)]
        wrong += [self.api.client(headers=h) for h in ({"Authorization": "Basic " + token.token}, {"Cookie": "pillarbox-session=" + token.token})]
        self.assertEqual(self.alive(*wrong), [False] * 7)
        self.assertEqual(token.items("/tokens"), [{k: v for k, v in token.made.items() if k != "token"} | {
            "created": token.items("/tokens")[0]["created"], "creator": None, "state": "independent", "reason": None}])
        self.token("domain", self.domain).delete("/tokens/" + token.made["id"], 404)
        token.delete("/tokens/" + token.made["id"])
        self.assertEqual(self.alive(token), [False])
        self.assertNotIn(token.token[19:], self.server.logs())

    def test_none_makes_a_stronger_one(self):
        _, other_domain, other_user = self.order()
        limited = self.token("tenant", self.tenant, expires="1h", networks=["127.0.0.0/8"])
        for more in ({"role": "provider"}, {"role": "tenant", "scope": "t9999"}, {"scope": other_domain}, {"scope": "nobody.test"},
                     {"role": "user", "scope": other_user}, {"expires": "2h"}, {"networks": ["126.0.0.0/7"]}, {"networks": ["127.0.0.1", "::1"]}):
            limited.post("/tokens", {"name": "more", "role": "domain", "scope": self.domain, **more}, 403)
        for made in (self.token("tenant", by=limited).made, self.token("user", self.ann, by=self.sign_in_as(limited, "tenant")).made,
                     limited.put(f"/administrators/{self.ann}", {"role": "tenant"})):
            self.assertEqual((made["expires"], made["networks"]), (limited.made["expires"], ["127.0.0.0/8"]))
        self.token("tenant", self.tenant, read_only=True).post("/tokens", {"name": "more", "role": "tenant"}, 403)
        self.token("user", self.ann).post("/tokens", {"name": "more", "role": "user"}, 403)
        self.assertNotIn("operator", [t["role"] for t in self.provider.items("/tokens")])

    def test_expiry_and_networks(self):
        brief = self.token("domain", self.domain, expires=int(time.time()) + 3)
        self.assertEqual(self.alive(brief, self.token("provider", networks=["192.0.2.0/24"])), [True, False])
        eventually(lambda: self.alive(brief) == [False], "the expiry")
        for networks in (["nonsense"], ["10.0.0.0/8 x=y"], [","], ["10.0.0.1"] * 100):
            self.provider.post("/tokens", {"name": "bad", "role": "provider", "networks": networks}, 422)

    def test_none_comes_back_for_a_later_holder_of_the_name(self):
        def three():
            return self.token("tenant", self.tenant), self.token("domain", self.domain), self.token("user", self.ann)
        tokens = three()
        self.operator.patch(f"/domains/{self.domain}", {"move": True, "tenant": self.order()[0]})
        self.operator.patch(f"/domains/{self.domain}", {"move": True, "tenant": self.tenant})
        self.assertEqual(self.alive(*tokens), [True, False, False])
        tokens = three()
        self.provider.post(f"/users/{self.ann}/rename", {"to": f"anna@{self.domain}"})
        self.assertEqual(tokens[2].get("/me")["scope"], f"anna@{self.domain}")
        self.provider.delete(f"/tenants/{self.tenant}?recursive=true")
        self.provider.put(f"/tenants/{self.tenant}", {})
        self.domain_add(self.domain, self.tenant)
        self.user_add(f"anna@{self.domain}")
        self.assertEqual(self.alive(*tokens), [False] * 3)

    def test_a_list_comes_in_pages_and_no_cursor_leads_out(self):
        _, other_domain, _ = self.order()
        self.token("domain", other_domain)
        self.domain_add("z." + self.domain, self.tenant)
        own = [self.token(*r) for r in (("tenant", self.tenant), ("domain", self.domain), ("user", self.ann), ("domain", "z." + self.domain))]
        self.assertEqual([t["id"] for t in own[0].items("/tokens?limit=1")], [t.made["id"] for t in own])
        self.assertEqual([t["id"] for t in own[1].items("/tokens")], [t.made["id"] for t in own[1:3]])
        for cursor in ("00", "04" + other_domain.encode().hex(), "ff" * 390):
            self.assertLessEqual({t["id"] for t in own[0].get("/tokens?after=" + cursor)["items"]}, {t.made["id"] for t in own})
        for cursor in ("x", "ff" * 500, "ff" * 600):
            own[0].get("/tokens?after=" + cursor, 422)


class SigningIn(Case):
    def test_the_cookie(self):
        for origin, secure in ((None, True), ("http://127.0.0.1:2088", False), ("http://127.0.0.1.example.test", True)):
            answer = self.stranger.call("POST", "/login", {"address": self.ann.upper(), "password": PASSWORD}, origin and {"Origin": origin})
            cookie, *attributes = answer.headers["Set-Cookie"].split("; ")
            self.assertLessEqual({"HttpOnly", "SameSite=Strict"}, set(attributes))
            self.assertEqual(("Secure" in attributes, answer.json["role"], answer.json["mailbox"]), (secure, "user", self.ann))
        browser = self.api.client(headers={"Cookie": cookie})
        browser.post("/logout", want=403)
        self.assertEqual(self.alive(browser, self.api.client(cookie.split("=")[1])), [True, False])
        rows = browser.items("/console-sessions")
        self.assertEqual(sorted((r["login"], r["client"], r["current"]) for r in rows), [(self.ann, "127.0.0.1", c) for c in (False, False, True)])
        self.server.ctl("console", "kick", next(r["id"] for r in rows if not r["current"]))
        self.assertIn(("console kick", self.ann), [(line.get("verb"), line.get("subject")) for line in audit_lines(self.server.logs())])
        self.assertIn("Max-Age=0", browser.call("POST", "/logout", headers=CONSOLE).headers["Set-Cookie"])
        self.assertEqual((self.alive(browser), len(self.provider.items(f"/console-sessions?address={self.ann}"))), ([False], 1))

    def test_all_refusals_look_alike_and_sessions_end(self):
        wrong = self.refusal(self.ann, "wrong")
        self.assertEqual((wrong["code"], self.refusal(f"nobody@{self.domain}")), ("login_failed", wrong))
        ann = self.sign_in(self.ann)
        made = ann.post(f"/users/{self.ann}/app-passwords", {"name": "phone", "expires": "1d"}, 201)
        self.assertEqual(self.refusal(self.ann, made["password"]), wrong)
        ann.delete(f"/users/{self.ann}/app-passwords/phone")
        self.assertEqual((ann.items(f"/users/{self.ann}/app-passwords"), ann.items(f"/users/{self.ann}/sessions")), ([], []))
        self.provider.patch(f"/tenants/{self.tenant}", {"suspended": True})
        self.assertEqual((self.alive(ann), self.refusal(self.ann)), ([False], wrong))
        self.assertTrue(self.sign_in_as(self.provider, "tenant", self.tenant).me["suspended"])
        self.provider.patch(f"/tenants/{self.tenant}", {"suspended": False})
        self.provider.patch(f"/users/{self.ann}", {"disabled": True})
        self.assertEqual(self.refusal(self.ann), wrong)
        self.provider.patch(f"/users/{self.ann}", {"disabled": False})
        later = [self.sign_in(self.ann), self.sign_in_as(self.provider, "user", self.ann)]
        self.assertEqual(self.alive(ann, *later), [False, True, True])
        self.provider.patch(f"/users/{self.ann}", {"password": "another-Pw-17"})
        self.assertEqual(self.alive(*later), [False, False])
        for body in ({}, {"address": self.ann}, {"password": "x"}, {"address": self.ann, "password": "x", "link": "y"}):
            self.stranger.post("/login", body, 422)

    def test_a_link_works_once(self):
        billing, asked = self.token("provider"), time.time()
        made = billing.post("/login-links", {"role": "tenant", "scope": self.tenant}, 201)
        self.assertEqual(made["url"], f"{self.api.url}/#link={made['link']}")
        self.assertTrue(asked + 58 <= made["expires"] <= time.time() + 62, (asked, made))
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            statuses = pool.map(lambda _: self.stranger.call("POST", "/login", {"link": made["link"]}).status, range(6))
        self.assertEqual(sorted(statuses), [200] + [401] * 5)
        session, unused = self.sign_in_as(billing, "user", self.ann), billing.post("/login-links", {"role": "provider"})
        self.assertEqual(session.me["login"], "link:token:some")
        self.provider.delete("/tokens/" + billing.made["id"])
        self.assertEqual((self.alive(session), self.stranger.post("/login", {"link": unused["link"]}, 401)["code"]), ([False], "link_invalid"))
        self.provider.post("/login-links", {"role": "operator"}, 403)
        self.assertNotIn(made["link"][19:], self.server.logs())

    def test_totp(self):
        ann = self.sign_in(self.ann)
        self.assertEqual(ann.post("/me/totp", {"password": "wrong"}, 403)["code"], "wrong_password")
        made = ann.post("/me/totp", {"password": PASSWORD})
        secret = made["secret"]
        self.assertEqual(made["uri"], f"otpauth://totp/{self.domain}:{self.ann}?secret={secret}&issuer={self.domain}")
        ann.post("/me/totp/confirm", {"code": code_of(secret, 5)}, 422)
        self.assertFalse(ann.get("/me")["totp"])
        first, second = code_of(secret), code_of(secret, 1)
        ann.post("/me/totp/confirm", {"code": first})
        self.assertEqual([self.refusal(self.ann)["code"], self.refusal(self.ann, "wrong", code=second)["code"], self.refusal(self.ann, code=first)["code"]],
                         ["totp_required", "login_failed", "totp_wrong"])
        self.assertTrue(self.sign_in(self.ann, code=second).me["totp"])
        self.assertIn(f"the second factor of {self.ann} is not exported", self.server.ctl("account", "export").stderr)
        for _ in range(5):
            self.refusal(self.ann, code=second)
        self.refusal(self.ann, code=second, want=429)
        ann.delete(f"/users/{self.ann}/totp", 403)
        self.server.ctl("totp", "remove", self.ann)
        self.sign_in(self.ann).post("/me/totp/remove", {"password": PASSWORD}, 404)
        self.assertEqual([line["after"] for line in audit_lines(self.server.logs()) if line.get("verb", "").count("totp")], ["totp=on", ""])


class Administrators(Case):
    def test_a_weaker_one_cannot_take_a_stronger_ones_mailbox(self):
        self.provider.put(f"/administrators/{self.ann}", {"role": "tenant", "scope": self.tenant}, 201)
        ann = self.sign_in(self.ann)
        self.provider.put(f"/administrators/{self.ann}", {"role": "tenant", "scope": self.tenant}, 200)
        self.assertEqual((ann.get("/me")["role"], [a["address"] for a in ann.items("/administrators")]), ("tenant", [self.ann]))
        user = f"/users/{self.ann}"
        for weaker in self.token("domain", self.domain), self.token("tenant", self.tenant, expires="1h"):
            for method, path, body in (("PATCH", user, {"password": "taken-Over-1234"}), ("PUT", user, {"password_hash": HASH.replace("svn", "abc")}),
                                       ("DELETE", user, None), ("DELETE", user + "/totp", None), ("POST", user + "/app-passwords", {"name": "x"}),
                                       ("POST", user + "/rename", {"to": f"x@{self.domain}"}), ("POST", "/login-links", {"role": "user", "scope": self.ann}),
                                       ("PUT", f"/administrators/{self.ann}", {"role": "domain", "scope": self.domain})):
                self.assertEqual(weaker.expect(method, path, body, 403, None)["code"], "stronger_administrator")
        weaker = self.token("domain", self.domain)
        weaker.delete(f"/administrators/{self.ann}", 404)
        self.assertEqual(weaker.items("/administrators") + weaker.items(f"/console-sessions?address={self.ann}"), [])
        self.assertEqual(self.sign_in_as(self.provider, "user", self.ann).me["role"], "user")
        self.provider.put(f"/administrators/{self.order()[2]}", {"role": "tenant", "scope": self.tenant}, 422)

    def test_signing_in_as_a_customer_is_audited_and_ends_with_the_role(self):
        self.operator.put(f"/administrators/{self.ann}", {"role": "provider"})
        ann = self.sign_in(self.ann)
        tenant, domain, _ = self.order()
        customer = self.sign_in_as(ann, "tenant", tenant)
        self.assertEqual([(r["login"], r["client"]) for r in self.token("tenant", tenant).items("/console-sessions")], [("link", None)])
        self.assertEqual((customer.me["mailbox"], customer.me["by_link"]), (None, True))
        customer.put(f"/users/new@{domain}", {"password_hash": HASH})
        self.assertIn((f"new@{domain}", f"link:{self.ann}"), [(line.get("subject"), line.get("claimed_login")) for line in audit_lines(self.server.logs())])
        self.operator.delete(f"/administrators/{self.ann}")
        self.assertEqual((self.alive(ann, customer), self.sign_in(self.ann).me["role"]), ([False, False], "user"))
        self.operator.put(f"/administrators/{self.ann}", {"role": "provider"})
        self.operator.patch(f"/domains/{self.domain}", {"move": True, "tenant": tenant})
        self.assertEqual(self.sign_in(self.ann).me["role"], "user")


class Creators(Case):
    """A token has no more access than the person who created it."""

    api_settings = {"api.url": "https://console.test"}

    def appoint(self, role, scope=None, user=None, **more):
        return self.operator.put(f"/administrators/{user or self.ann}", {"role": role, "scope": scope, **more})

    def created(self, role, scope=None, user=None, **more):
        """Gives the user this role, and returns a token with the same rights that the user has created."""
        self.appoint(role, scope, user, **more)
        return self.token(role, scope, by=self.sign_in(user or self.ann), **more)

    def row(self, token, by=None):
        row = next(t for t in (by or self.operator).items("/tokens") if t["id"] == token.made["id"])
        return row["creator"], row["reason"] or row["state"]

    def rights(self, token, *names):
        return tuple(token.get("/me")[name] for name in names or ("role", "scope"))

    def assert_suspended(self, token, reason):
        self.assertEqual((token.get("/me", 401)["code"], self.row(token)[1]), ("token_suspended", reason))

    def invitation(self, by, user):
        return {"link": by.post(f"/users/{user}/invitation", {}, 201)["url"].split("#account=")[1]}

    def test_the_whole_chain_is_suspended_while_its_creator_has_no_access(self):
        token = self.created("tenant", self.tenant)
        session = self.sign_in_as(token, "domain", self.domain)
        chain = [token, session, self.token("domain", self.domain, by=token), self.token("domain", self.domain, by=session)]
        link = token.post("/login-links", {"role": "tenant", "valid": "1h"})["link"]
        invitation = self.invitation(token, self.user_add(f"new@{self.domain}"))
        user, tenant = f"/users/{self.ann}", f"/tenants/{self.tenant}"
        for reason, take, give in (
                ("creator_disabled", ("PATCH", user, {"disabled": True}), ("PATCH", user, {"disabled": False})),
                ("tenant_suspended", ("PATCH", tenant, {"suspended": True}), ("PATCH", tenant, {"suspended": False})),
                ("creator_restricted", ("PUT", user + "/access", {"protocols": "imap"}), ("DELETE", user + "/access")),
                ("creator_lacks_role", ("DELETE", f"/administrators/{self.ann}"),
                 ("PUT", f"/administrators/{self.ann}", {"role": "tenant", "scope": self.tenant}))):
            with self.subTest(reason):
                self.assertLess(self.operator.call(*take).status, 300)
                self.assert_suspended(token, reason)
                self.assertEqual(self.alive(*chain), [False] * 4)
                self.stranger.post("/login", {"link": link}, 401)
                self.stranger.post("/recovery/check", invitation, 401)
                self.assertLess(self.operator.call(*give).status, 300)
                self.assertEqual((self.alive(*chain), self.row(chain[3])), ([True] * 4, (self.ann, "active")))
                self.stranger.post("/recovery/check", invitation)
        health.finds(self.server, "PillarboxTokenSuspended")

    def test_the_creators_networks_apply(self):
        token = self.created("domain", self.domain)
        for networks, status in ("192.0.2.0/24", 401), ("127.0.0.0/8", 200):
            self.operator.put(f"/users/{self.ann}/access", {"networks": networks})
            self.assertEqual(token.get("/me", status).get("code"), "token_restricted" if status == 401 else None)
        office = self.token("provider", networks=["127.0.0.1", "192.0.2.0/24"], expires="1h")
        wide = self.token("domain", self.domain, by=token, networks=["127.0.0.0/8"])
        office.put(f"/administrators/{self.ann}", {"role": "tenant", "scope": self.tenant})
        made = self.token("domain", by=wide).made
        self.assertEqual((made["networks"], made["expires"]), (["127.0.0.1"], office.made["expires"]))

    def test_an_invitation_works_while_its_creator_may_use_some_network(self):
        access, token = f"/users/{self.ann}/access", self.created("tenant", self.tenant)
        makers = self.sign_in(self.ann), token, self.token("tenant", by=token, networks=["127.0.0.1", "192.0.2.64/26"])
        invitations = [self.invitation(by, self.user_add(f"new{n}@{self.domain}")) for n, by in enumerate(makers)]
        for providers, customers, statuses in (("192.0.2.0/24", "", [200, 200, 200]),
                                               ("192.0.2.0/24", "198.51.100.0/24", [401, 401, 401]),
                                               ("192.0.2.0/24", "198.51.100.0/24,192.0.2.7", [200, 200, 401]),
                                               ("192.0.2.70", "::/0", [200, 200, 200])):
            self.operator.put(access, {"networks": providers})
            self.operator.put(access, {"networks": customers, "customer": True})
            self.assertEqual([self.stranger.call("POST", "/recovery/check", i).status for i in invitations], statuses, (providers, customers))

    def test_a_lower_role_narrows_the_token(self):
        other = self.order()
        token = self.created("operator")
        foreign, own = self.token("tenant", other[0], by=token), self.token("user", self.ann, by=token)
        self.assertEqual(len(self.appoint("provider", domain_moves=True)["warnings"]), 1)
        self.assertEqual((self.rights(token, "role", "domain_moves"), self.row(token)), (("provider", True), (self.ann, "narrowed")))
        self.appoint("provider", read_only=True)
        self.assertEqual((self.rights(token, "domain_moves", "read_only"), self.rights(foreign, "read_only")), ((False, True), (True,)))
        self.appoint("tenant", self.tenant)
        self.assertEqual(self.rights(token), ("tenant", self.tenant))
        self.assert_suspended(foreign, "creator_lacks_role")
        token.get(f"/users/{other[2]}", 404)
        token.post("/tokens", {"name": "more", "role": "provider"}, 403)
        self.appoint("domain", self.domain)
        self.assertEqual(self.rights(self.sign_in_as(token, "domain")), ("domain", self.domain))
        self.operator.delete(f"/administrators/{self.ann}")
        self.assertEqual(self.alive(token, own), [False, True])
        self.assertIn("works again", self.appoint("operator")["warnings"][0])
        self.assertEqual(self.rights(token), ("operator", None))

    def test_the_token_follows_the_person_and_not_the_address(self):
        token, anna = self.created("tenant", self.tenant), f"anna@{self.domain}"
        self.provider.post(f"/users/{self.ann}/rename", {"to": anna, "no_alias": True})
        self.assertEqual((self.alive(token), self.row(token)), ([True], (anna, "active")))
        self.provider.delete(f"/users/{anna}")
        for address in self.ann, anna:
            self.appoint("tenant", self.tenant, self.user_add(address))
        self.assert_suspended(token, "creator_removed")
        token, (tenant, domain, _) = self.created("tenant", self.tenant), self.order()
        self.operator.post(f"/users/{self.ann}/rename", {"to": f"moved@{domain}", "move": True})
        self.appoint("tenant", tenant, f"moved@{domain}")
        self.assert_suspended(token, "creator_lacks_role")
        token = self.created("tenant", self.tenant, anna)
        self.operator.patch(f"/domains/{self.domain}", {"move": True, "tenant": tenant})
        self.assert_suspended(token, "creator_lacks_role")

    def test_a_restored_user_gets_the_role_back_from_a_caller_who_could_grant_it(self):
        token, own, user = self.created("tenant", self.tenant), self.token("user", self.ann), f"/users/{self.ann}"
        self.provider.delete(user)
        self.assertEqual(self.alive(token, own), [False, False])
        self.provider.post(user + "/restore", {"to": f"anna@{self.domain}"})
        self.assertEqual((self.alive(token, own), self.sign_in(f"anna@{self.domain}").me["role"]), ([True, True], "tenant"))
        self.provider.delete(f"/users/anna@{self.domain}")
        restored = self.token("domain", self.domain).post(f"/users/anna@{self.domain}/restore")
        self.assertIn("role is not restored", restored["warnings"][0])
        self.assertEqual((self.alive(token, own), self.sign_in(f"anna@{self.domain}").me["role"]), ([False, True], "user"))

    def test_a_restore_does_not_revive_a_token_whose_creator_was_secured_meanwhile(self):
        user = self.user_add(f"cy@{self.domain}")
        token = self.created("tenant", self.tenant)
        made = self.api.client(token.post("/tokens", {"name": "for-cy", "role": "user", "scope": user})["token"])
        for secured in False, True:
            self.provider.delete(f"/users/{user}")
            if secured:
                self.provider.post(f"/users/{self.ann}/secure", {"password": "a later secret phrase"})
            self.provider.post(f"/users/{user}/restore")
            self.assertEqual(self.alive(made), [not secured])

    def test_an_invitation_ends_when_its_token_no_longer_reaches_the_user(self):
        token = self.created("provider")
        near, far = (self.invitation(token, user) for user in (self.user_add(f"new@{self.domain}"), self.order()[2]))
        self.appoint("tenant", self.tenant)
        self.stranger.post("/recovery/check", near)
        self.stranger.post("/recovery/check", far, 401)
        self.assertIn(token.made["id"], str(self.provider.post(f"/users/{self.ann}/leave", {"dry_run": True})["warnings"]))
        self.appoint("tenant", self.tenant, read_only=True)
        self.stranger.post("/recovery/check", near, 401)

    def test_only_a_higher_role_makes_a_token_independent(self):
        tenant = self.token("tenant", self.tenant)
        for n, (role, scope, equal, higher) in enumerate((("domain", self.domain, self.token("domain", self.domain), tenant),
                                                          ("tenant", self.tenant, tenant, self.provider),
                                                          ("provider", None, self.provider, self.operator))):
            user = self.user_add(f"admin{n}@{self.domain}")
            token = self.token("domain", self.domain, by=self.created(role, scope, user))
            detach = f"/tokens/{token.made['id']}/detach"
            token.post(detach, want=403)
            self.operator.delete(f"/users/{user}")
            equal.post(detach, want=403)
            self.token("tenant", self.order()[0]).post(detach, want=404)
            higher.post(detach)
            self.assertEqual([self.row(t) for t in (token, self.token("domain", by=token))], [(None, "independent")] * 2)
        self.assertIn(("token detach", "independent=yes"), [(line.get("verb"), line.get("after")) for line in audit_lines(self.server.logs())])

    def test_a_customer_does_not_see_the_providers_staff(self):
        staff = self.order()[2]
        self.appoint("provider", user=staff)
        token = self.token("tenant", self.tenant, by=self.sign_in_as(self.sign_in(staff), "tenant", self.tenant))
        self.assertEqual((self.row(token), self.row(token, by=token)), ((staff, "active"), (None, "active")))

    def test_dry_runs_and_answers_name_the_tokens(self):
        token, user, role = self.created("tenant", self.tenant), f"/users/{self.ann}", f"/administrators/{self.ann}"
        named = f"the token some ({token.made['id']})"
        for answer in (self.provider.post(user + "/disable", {"dry_run": True}), self.provider.delete(user + "?dry_run=true", 200),
                       self.provider.delete(role + "?dry_run=true", 200)):
            self.assertIn(named, answer["warnings"][0])
        imported = self.server.ctl("account", "import", "-", "--format", "csv", "--update", "--dry-run", stdin=f"address,disabled\n{self.ann},yes\n")
        self.assertIn(named, imported.stdout + imported.stderr)
        self.assertEqual(self.alive(token), [True])
        self.assertIn(named, self.provider.patch(user, {"disabled": True})["warnings"][0])
        for path in role, user:
            self.appoint("tenant", self.tenant)
            answer = self.provider.call("DELETE", path)
            self.assertEqual((answer.status, answer.headers["X-Pillarbox-Affected-Tokens"]), (204, token.made["id"]))

    def test_apply_and_the_removal_of_a_domain_name_the_tokens(self):
        token = self.created("provider")
        for users in [], [{"user": self.ann, "disabled": True}]:
            plan = self.provider.post("/apply?dry_run=true&prune=true", {"tenant": self.tenant, "domains": [{"domain": self.domain}], "users": users})
            self.assertIn(f"the token some ({token.made['id']})", str(plan["warnings"]))
        self.assertEqual(self.alive(token), [True])
        answer = self.provider.call("DELETE", f"/domains/{self.domain}?recursive=true")
        self.assertEqual((answer.status, answer.headers["X-Pillarbox-Affected-Tokens"]), (204, token.made["id"]))
        self.assert_suspended(token, "creator_removed")


class Elsewhere(Case):
    settings = {"auth.failures_per_minute_user": 3, "auth.failures_per_minute_ip": 1000}

    def imap_refuses(self, address, password=PASSWORD):
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as c:
            try:
                c.login(address, password)
            except imaplib.IMAP4.error:
                return True
        return False

    def test_wrong_passwords_count_with_those_of_imap(self):
        for seconds in 3, 6, 12:  # a try that comes too early makes the address a known one, so each needs its own user
            user = self.user_add(f"after{seconds}@{self.domain}")
            for _ in range(2):
                self.refusal(user, "wrong")
                self.assertTrue(self.imap_refuses(user, "wrong"))
            time.sleep(seconds)
            refused = ["role" not in self.refusal(user, want=(200, 429)), self.imap_refuses(user)]  # each hears of the other in its own time
            if all(refused):
                break
        self.assertEqual(refused, [True, True])

    def test_a_login_url_is_asked(self):
        asked = []

        class Panel(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                asked.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response(200 if asked[-1]["password"] == "the panel's" else 401)
                self.send_header("Content-Length", "11")
                self.end_headers()
                self.wfile.write(b'{"ok":true}')

            def log_message(self, *_):
                pass

        with http.server.HTTPServer(("127.0.0.1", 0), Panel) as panel:
            threading.Thread(target=panel.serve_forever).start()
            try:
                self.server.ctl("domain", "login", self.domain, "--url", f"http://127.0.0.1:{panel.server_port}")
                self.refusal(self.ann)
                self.sign_in(self.ann, "the panel's")
            finally:
                panel.shutdown()
        self.assertEqual(asked[-1], {"user": self.ann, "password": "the panel's", "protocol": "console", "client": "127.0.0.1"})


if __name__ == "__main__":
    case.main()
