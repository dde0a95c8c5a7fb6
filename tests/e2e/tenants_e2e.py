#!/usr/bin/env python3
"""Tenants through the API: limits under parallel requests, suspension, domains that change hands, removal and claims."""
# Covers: deploy/admin/verbs/tenants deploy/admin/api

import concurrent.futures
import http.server
import json
import os
import re
import signal
import smtplib
import subprocess
import threading
import time
from pathlib import Path
from unittest import mock

import api
import case
import dns_lab
import login_ways_e2e
import ports
import rpc_proxy
from polling import eventually

MIB = 1 << 20
HASH, PASSWORD = "$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1", "Hello world!"
MESSAGE = b"Subject: kept\r\n\r\nkept\r\n"


def together(calls):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        return list(pool.map(lambda call: call(), calls))


class Tenants(api.ApiCase, login_ways_e2e.Ways):
    settings = login_ways_e2e.Ways.settings

    def order(self, name, *domains, **limits):
        """A tenant with the domain NAME.test, and its client."""
        self.provider.put(f"/tenants/{name}", {"limits": limits}, 201)
        for domain in (f"{name}.test", *domains):
            self.provider.put(f"/domains/{domain}", {"tenant": name, "pending": False, "no_dkim": True}, 201)
        return self.api.client(self.provider.post("/tokens", {"name": name, "role": "tenant", "scope": name})["token"])

    def user(self, client, address, want=201, **members):
        return client.put(f"/users/{address}", {"password_hash": HASH, **members}, want)

    def counts(self, name):
        return self.provider.get(f"/tenants/{name}")["counts"]

    def outcomes(self, answers):
        return sorted(a.json["code"] if a.status >= 400 else "done" for a in answers)


class Limits(Tenants):
    def test_parallel_requests_get_exactly_what_the_limits_allow(self):
        t = self.order("race", users=3, aliases=2, domains=2)
        users = together([lambda i=i: t.call("PUT", f"/users/u{i}@race.test", {"password_hash": HASH}) for i in range(8)])
        self.assertEqual(self.outcomes(users), ["done"] * 3 + ["users_limit"] * 5)
        aliases = together([lambda i=i: t.call("PUT", f"/aliases/a{i}@race.test", {"targets": ["x@elsewhere.test"]}) for i in range(8)])
        self.assertEqual(self.outcomes(aliases), ["aliases_limit"] * 6 + ["done"] * 2)
        domains = together([lambda i=i: self.provider.call("PUT", f"/domains/race{i}.test", {"tenant": "race", "no_dkim": True}) for i in range(8)])
        self.assertEqual(self.outcomes(domains), ["domains_limit"] * 7 + ["done"])
        self.assertEqual([len(t.items(path)) for path in ("/users", "/aliases", "/domains")], [3, 2, 2])
        self.assertIn("limit of users", self.fails(1, "user", "import", "ctl@race.test", stdin=HASH))

    def test_parallel_changes_of_quotas_never_add_up_to_more_than_the_limit(self):
        t = self.order("sum", quota_bytes=10 * MIB)
        self.assertEqual(self.user(t, "u0@sum.test", 409)["code"], "quota_limit")
        t.patch("/domains/sum.test", {"default_quota_bytes": MIB})
        for i in range(2):
            self.user(t, f"u{i}@sum.test")
        self.assertEqual(t.patch("/users/u0@sum.test", {"quota_bytes": 0}, 409)["code"], "quota_limit")
        for turn in range(4):
            answers = together([lambda i=i: t.call("PATCH", f"/users/u{i % 2}@sum.test", {"quota_bytes": (1 + (i + turn) * 4 % 9) * MIB})
                                for i in range(8)])
            self.assertLessEqual(set(self.outcomes(answers)), {"done", "quota_limit"})
            given = sum(u["quota_bytes"] for u in t.items("/users"))
            self.assertEqual(given, self.counts("sum")["quota_bytes"])
            self.assertLessEqual(given, 10 * MIB)

    def test_restore_rename_and_import_meet_the_limits(self):
        t = self.order("ways", users=1, aliases=1, quota_bytes=2 * MIB)
        self.user(t, "old@ways.test", quota_bytes=2 * MIB)
        t.delete("/users/old@ways.test")
        self.user(t, "new@ways.test", quota_bytes=MIB)
        self.assertEqual(t.post("/users/old@ways.test/restore", {}, 409)["code"], "users_limit")
        self.provider.patch("/tenants/ways", {"limits": {"users": 2}})
        self.assertEqual(t.post("/users/old@ways.test/restore", {}, 409)["code"], "quota_limit")
        self.assertIn("tenant", self.fails(1, "account", "import", "-", stdin=f"user,password,quota_bytes\ni@ways.test,{HASH},{2 * MIB}\n"))
        t.post("/users/new@ways.test/rename", {"to": "newer@ways.test"})
        self.assertEqual(t.post("/users/newer@ways.test/rename", {"to": "x@ways.test"}, 409)["code"], "aliases_limit")
        t.post("/users/newer@ways.test/rename", {"to": "x@ways.test", "no_alias": True})
        self.assertEqual(self.counts("ways"), {"domains": 1, "users": 1, "aliases": 1, "quota_bytes": MIB, "unlimited_users": 0})

    def test_a_put_replaces_a_patch_changes_and_neither_writes_in_vain(self):
        terms = {"external_id": "Order <7>", "limits": {"users": 5, "quota_bytes": MIB}}
        tag = self.provider.call("PUT", "/tenants/terms", terms).headers["ETag"]
        self.assertEqual(self.provider.call("PUT", "/tenants/terms", terms).headers["ETag"], tag)
        self.assertEqual(self.provider.patch("/tenants/terms", {"limits": {"aliases": 1}}, headers={"If-Match": tag})["limits"],
                         {"domains": 0, "users": 5, "aliases": 1, "quota_bytes": MIB})
        self.provider.patch("/tenants/terms", {"suspended": True}, 412, {"If-Match": tag})
        self.assertEqual([t["tenant"] for t in self.provider.items("/tenants?external_id=Order <7>")], ["terms"])
        self.assertEqual(self.provider.items("/tenants?limit=1"), self.provider.items("/tenants"))
        self.provider.patch("/tenants/terms", {"suspended": True})
        self.assertLessEqual({"external_id": None, "suspended": True}.items(), self.provider.put("/tenants/terms", {}).items())
        self.provider.patch("/tenants/nobody", {}, 404)
        self.assertEqual(self.provider.put("/tenants/Terms", {}, 422)["field"], "tenant")
        self.assertEqual(self.provider.put("/domains/terms.test", {"tenant": "nobody"}, 422)["code"], "no_tenant")
        self.assertEqual(self.provider.put("/domains/terms.test", {"alias_of": "nowhere.test"}, 422)["field"], "alias_of")
        self.provider.get("/domains/terms.test", 404)


class Owners(Tenants):
    def grants(self, user):
        return self.provider.get(f"/users/{user}/identities")["grants"]

    def test_a_tenant_sets_its_domain_but_not_its_owner_nor_where_its_mail_goes(self):
        t = self.order("own", "own2.test")
        settings = {"tenant": "own", "default_quota_bytes": MIB, "dmarc": "reject", "alias_of": "own2.test", "relayed": None}
        self.assertLessEqual(settings.items(), t.put("/domains/own.test", settings).items())
        for client, members in ((t, {"tenant": None}), (t, {"tenant": "other"}), (t, {"relayed": "all"}), (self.provider, {"relayed": "all"})):
            client.patch("/domains/own.test", {"dmarc": "mark", **members}, 403)
        self.assertEqual(t.delete("/domains/own2.test", 409)["code"], "alias_domain")
        self.assertEqual(t.patch("/domains/own2.test", {"alias_of": "own.test"}, 409)["code"], "alias_loop")
        self.assertLessEqual(settings.items(), t.get("/domains/own.test").items())
        self.operator.patch("/domains/own.test", {"relayed": "all"})
        self.assertLessEqual({"tenant": "own", "relayed": "all", "dmarc": "quarantine", "alias_of": None}.items(),
                             self.provider.put("/domains/own.test", {}).items())

    def test_an_adopted_domain_brings_its_users_and_their_quotas(self):
        self.order("buyer", quota_bytes=2 * MIB)
        self.domain("xn--bcher-kva.test")
        for name, quota in (("a", MIB), ("b", 2 * MIB), ("c", 0)):
            self.user(self.provider, f"{name}@bücher.test", quota_bytes=quota)
        self.deliver("a@xn--bcher-kva.test", MESSAGE)
        self.assertEqual(self.operator.patch("/domains/bücher.test", {"move": True, "tenant": "buyer"}, 409)["code"], "quota_limit")
        self.provider.patch("/tenants/buyer", {"limits": {"quota_bytes": 3 * MIB}})
        self.assertEqual(self.operator.patch("/domains/bücher.test", {"move": True, "tenant": "buyer"})["domain"], "xn--bcher-kva.test")
        usage = self.provider.get("/tenants/buyer/usage")
        self.assertEqual([usage[k] for k in ("domains", "users", "quota_bytes", "unlimited_users", "used_messages")], [2, 3, 3 * MIB, 1, 1])
        self.assertEqual([(d["domain"], d["users"]) for d in self.provider.items("/domains?tenant=buyer&search=büch")], [("xn--bcher-kva.test", 3)])

    def test_users_without_a_quota_do_not_come_under_a_limit_unnoticed(self):
        self.order("capped", quota_bytes=MIB)
        self.domain("loose.test")
        self.user(self.provider, "u@loose.test")
        self.assertIn(": 1 users of this domain have no quota", self.server.ctl("domain", "set", "loose.test", "--move", "--tenant", "capped").stderr)
        self.assertIn("counts.unlimited_users\t1", self.ctl("tenant", "show", "capped"))

    def test_a_domain_that_moves_or_goes_loses_its_ties_to_the_old_owner(self):
        t = self.order("seller", "sold.test", "ended.test")
        self.order("heir")
        self.user(t, "ann@seller.test")
        self.user(t, "bob@sold.test")
        t.put("/users/ann@seller.test/identities", {"grants": ["@seller.test", "@sold.test", "boss@ended.test"]})
        t.put("/users/bob@sold.test/identities", {"grants": ["@seller.test", "@sold.test"]})
        t.patch("/domains/sold.test", {"alias_of": "seller.test"})
        self.assertEqual(self.operator.patch("/domains/sold.test", {"move": True, "tenant": "heir"}, 409)["code"], "alias_domain")
        self.operator.patch("/domains/sold.test", {"move": True, "tenant": "heir", "alias_of": None})
        t.delete("/domains/ended.test")
        self.assertEqual([self.grants("ann@seller.test"), self.grants("bob@sold.test")], [["@seller.test"], ["@sold.test"]])
        t.get("/users/bob@sold.test", 404)
        self.assertEqual([self.counts(name)["users"] for name in ("seller", "heir")], [1, 1])

    def test_a_rename_keeps_the_owner_and_needs_room_only_for_what_stays(self):
        t = self.order("name", "name2.test", users=1, aliases=1)
        self.user(t, "ann@name.test", quota_bytes=MIB)
        t.put("/aliases/info@name.test", {"targets": ["ann@name.test"]})
        self.assertEqual(t.post("/domains/name.test/rename", {"to": "name2.test"}, 409)["code"], "aliases_limit")
        t.post("/domains/name.test/rename", {"to": "name2.test", "no_alias": True})
        self.provider.post("/domains/name2.test/rename", {"to": "name3.test", "no_alias": True})
        self.assertEqual(t.get("/aliases/info@name3.test")["targets"], ["ann@name3.test"])
        self.assertEqual(self.counts("name"), {"domains": 1, "users": 1, "aliases": 1, "quota_bytes": MIB, "unlimited_users": 0})

    def test_who_gets_a_removed_tenants_names_inherits_nothing(self):
        old = self.order("twice", "twice2.test")
        self.user(old, "ann@twice.test")
        self.deliver("ann@twice.test", MESSAGE)
        old.patch("/domains/twice.test", {"dmarc": "reject"})
        old.patch("/domains/twice2.test", {"alias_of": "twice.test"})
        old.post("/domain-claims", {"domain": "wish.test"})
        self.assertEqual(self.provider.delete("/tenants/twice", 409)["code"], "has_domains")
        self.provider.delete("/tenants/twice?recursive=true")
        self.provider.delete("/tenants/twice?recursive=true", 404)
        new = self.order("twice")
        old.get("/domains", 401)
        self.assertEqual([new.items(path) for path in ("/users", "/aliases", "/removed-users", "/domain-claims")], [[]] * 4)
        self.assertEqual(new.get("/domains/twice.test")["dmarc"], "quarantine")
        new.post("/users/ann@twice.test/restore", {}, 404)
        self.provider.post("/users/ann@twice.test/restore", {}, (403, 404, 409))
        self.assertIn("ann@twice.test", self.ctl("user", "removed"))


class Orders(Tenants):
    def billing(self, **members):
        return self.api.client(self.operator.post("/tokens", {"name": "billing", "role": "provider", **members})["token"])

    def recipe(self):
        """Runs the manual's order as it stands, against the API that runs already."""
        page = (Path(__file__).parents[2] / "deploy/docs/operating/api.md").read_text()
        begin, order = re.findall(r"(?:^    .*\n)+", page.split("## Example: provisioning a customer")[1], re.M)[:2]
        script = f'pillarbox() {{ [ "$1" = api ] || "{self.server.program}" ctl --data "{self.server.data}" "${{@:2}}"; }}\n'
        script += (begin + order).replace("127.0.0.1:2088", f"127.0.0.1:{self.api.port}")
        return subprocess.run(["bash", "-c", script], capture_output=True, text=True, timeout=300, env={**os.environ, "no_proxy": "*"})

    def test_the_manuals_order_takes_no_domain_and_replaces_no_user(self):
        ann = "ann@acme.example"
        self.user(self.order("earlier", "acme.example"), ann)
        for owner, code in ("earlier", "domain_taken"), (None, "domain_taken"), ("acme", "precondition_failed"):
            self.operator.patch("/domains/acme.example", {"move": True, "tenant": owner})
            done = self.recipe()
            self.assertNotEqual(done.returncode, 0)
            self.assertEqual(re.findall(r'"status": ?\d+, ?"code": ?"(\w+)"', done.stdout), [code])
            self.assertEqual(self.provider.get("/domains/acme.example")["tenant"], owner)
            self.assertTrue(self.enters("imap", ann, PASSWORD))
        self.provider.delete("/tenants/acme?recursive=true")
        done = self.recipe()
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertTrue(self.enters("imap", ann, "a long password"))
        self.assertTrue(self.provider.get("/domains/acme.example")["pending"])

    def test_nothing_gets_another_owner_without_both_the_option_and_the_right(self):
        billing, mine = self.billing(), self.order("mine", "bücher.test", "gone.test")
        mover = self.billing(domain_moves=True)
        self.order("theirs")
        billing.put("/domains/nobodys.test", {"no_dkim": True}, 201)
        for address in "ann@mine.test", "bob@gone.test", "cat@nobodys.test":
            self.user(billing, address)
        bob = billing.get("/users/bob@gone.test")["account"]
        billing.delete("/domains/gone.test?recursive=true")
        billing.put("/domains/gone.test", {"tenant": "theirs", "pending": False, "no_dkim": True}, 201)
        before = self.provider.items("/domains"), self.provider.items("/users")
        for method, path, body in (
            ("PUT", "/domains/mine.test", {"tenant": "theirs"}), ("PATCH", "/domains/MINE.test", {"tenant": None}),
            ("PUT", "/domains/xn--bcher-kva.test", {"tenant": "theirs"}), ("PUT", "/domains/nobodys.test", {"tenant": "theirs"}),
            ("POST", "/domains/mine.test/rename", {"to": "theirs.test"}), ("POST", "/domains/mine.test/rename", {"to": "nobodys.test"}),
            ("POST", "/domains/nobodys.test/rename", {"to": "theirs.test"}), ("POST", "/users/ann@mine.test/rename", {"to": "ann@theirs.test"}),
        ):
            for client, more in (billing, {}), (billing, {"move": True}), (mover, {}), (self.operator, {}), (self.operator, {"move": False}):
                refusal = client.expect(method, path, {**body, **more}, 409, None)
                self.assertEqual(refusal["code"], "domain_taken", path)
                self.assertIn("`move`", refusal["detail"])
        for body in {"account": bob}, {}:
            self.assertEqual(billing.post("/users/bob@gone.test/restore", body, 409)["code"], "domain_taken")
        for command in ("domain set mine.test --tenant theirs", "domain set mine.test --tenant=", "domain set nobodys.test --tenant mine",
                        "domain rename mine.test theirs.test", "user rename ann@mine.test ann@theirs.test"):
            self.assertIn("--move", self.server.ctl(*command.split(), check=False).stderr, command)
        self.operator.post("/apply", {"tenant": "theirs", "domains": [{"domain": "mine.test"}]}, 409)
        self.operator.post("/apply", {"tenant": "theirs", "domains": [{"domain": "mine.test", "move": True}]}, 422)
        self.assertEqual((self.provider.items("/domains"), self.provider.items("/users")), before)
        self.assertNotIn("warnings", billing.put("/domains/mine.test", {"tenant": "mine"}, 200))
        self.assertNotIn("warnings", billing.post("/domains/mine.test/rename", {"to": "mine2.test"}))
        billing.post("/users/bob@gone.test/restore", {"to": "bob@mine2.test"})
        self.assertEqual([row["user"] for row in mine.items("/users")], ["ann@mine2.test", "bob@mine2.test"])
        cat = billing.get("/users/cat@nobodys.test")["account"]
        billing.delete("/users/cat@nobodys.test")
        self.assertIn("`account`", mover.post("/users/cat@nobodys.test/restore", {"to": "cat@theirs.test"}, 403)["detail"])
        self.assertEqual(mover.patch("/domains/nobodys.test", {"tenant": "mine", "move": True})["tenant"], "mine")
        mover.post("/users/cat@nobodys.test/restore", {"account": cat})

    def test_a_tenants_new_domain_is_pending_unless_the_caller_says_otherwise(self):
        self.order("shop", "old1.test", "old2.test")
        for body, pending in ({}, True), ({"pending": False}, False):
            n = 1 + pending
            self.provider.put(f"/domains/put{n}.test", {"tenant": "shop", "no_dkim": True, **body}, 201)
            self.provider.put(f"/domains/alias{n}.test", {"alias_of": "shop.test", "no_dkim": True, **body}, 201)
            self.provider.post("/apply", {"tenant": "shop", "domains": [{"domain": f"applied{n}.test", "no_dkim": True, **body}]})
            self.provider.post(f"/domains/old{n}.test/rename", {"to": f"renamed{n}.test", **body})
            for way in "put", "alias", "applied", "renamed":
                self.assertEqual(self.provider.get(f"/domains/{way}{n}.test")["pending"], pending, way)
        self.assertTrue(self.json("domain", "set", "typed.test", "--tenant", "shop", "--no-dkim")["pending"])
        self.assertFalse(self.provider.put("/domains/providers.test", {"no_dkim": True}, 201)["pending"])
        repeated = self.provider.put("/domains/put1.test", {"tenant": "shop", "no_dkim": True}, 200)
        self.assertEqual((repeated["pending"], "warnings" in repeated), (False, False))
        self.provider.post("/apply?dry_run=true", {"tenant": "shop", "domains": [{"domain": "dotless"}]}, 422)

    def test_of_orders_at_the_same_moment_one_gets_the_domain(self):
        billing, names = self.operator, [f"rival{i}" for i in range(6)]
        for name in names:
            billing.put(f"/tenants/{name}", {})
        answers = together([lambda name=name: billing.call("PUT", "/domains/wanted.test", {"tenant": name, "no_dkim": True}) for name in names])
        self.assertEqual(self.outcomes(answers), ["domain_taken"] * 5 + ["done"])
        self.assertEqual([name for name, a in zip(names, answers) if a.status == 201], [billing.get("/domains/wanted.test")["tenant"]])

    def test_what_such_a_token_makes_cannot_move_domains_either(self):
        def session(**body):
            answer = self.api.client(headers={"X-Pillarbox-Console": "1"}).call("POST", "/login", body)
            return self.api.client(headers={"Cookie": answer.headers["Set-Cookie"].split(";")[0], "X-Pillarbox-Console": "1"})
        billing = self.billing(role="operator", domain_moves=False)
        self.order("kept")
        for address in "clerk@kept.test", "chief@kept.test":
            self.user(billing, address)
        self.operator.put("/administrators/chief@kept.test", {"role": "provider", "domain_moves": True})
        self.assertFalse(billing.put("/administrators/clerk@kept.test", {"role": "provider"})["domain_moves"])
        for made in (billing, self.api.client(billing.post("/tokens", {"name": "child", "role": "provider"})["token"]),
                     session(link=billing.post("/login-links", {"role": "provider"})["link"]), session(address="clerk@kept.test", password=PASSWORD)):
            self.assertFalse(made.get("/me")["domain_moves"])
            made.patch("/domains/kept.test", {"move": True, "tenant": None}, 409)
            for method, path in ("POST", "/tokens"), ("POST", "/login-links"), ("PUT", "/administrators/clerk@kept.test"):
                body = {"role": "provider", "domain_moves": True, **({"name": "free"} if path == "/tokens" else {})}
                self.assertEqual(made.expect(method, path, body, 403, None)["code"], "stronger_than_caller")
            self.assertEqual(made.patch("/users/chief@kept.test", {"password": "a known password"}, 403)["code"], "stronger_administrator")
        self.assertEqual([client.get("/me")["domain_moves"] for client in (self.operator, self.provider)], [True, False])

    def test_each_move_warns_with_both_owners_and_the_number_of_mailboxes(self):
        seller, _ = self.order("seller", "given.test", "merged.test"), self.order("buyer")
        for address in "ann@given.test", "bob@given.test", "cat@merged.test", "dan@seller.test", "eve@seller.test":
            self.user(seller, address)
        self.assertRegex(" ".join(self.operator.put("/domains/given.test", {"move": True, "tenant": "buyer"})["warnings"]), "seller to .* buyer, with 2 mailboxes")
        self.assertRegex(self.server.ctl("domain", "set", "given.test", "--move", "--tenant", "").stderr, "buyer to no tenant, with 2 mailboxes")
        with mock.patch.dict(os.environ, PILLARBOX_FAULT="ctl.write:2"):
            self.assertEqual(self.server.ctl("domain", "set", "given.test", "--move", "--tenant", "seller", check=False).returncode, -signal.SIGKILL)
        self.assertRegex(self.server.ctl("domain", "set", "given.test", "--move", "--tenant", "seller").stderr, "no tenant to .* seller, with 2 mailboxes")
        self.ctl("identity", "add", "dan@seller.test", "@merged.test")
        self.ctl("identity", "add", "cat@merged.test", "@seller.test")
        self.ctl("domain", "alias", "given.test", "merged.test")
        self.assertEqual(self.operator.post("/domains/merged.test/rename", {"to": "buyer.test", "move": True}, 409)["code"], "alias_domain")
        self.provider.patch("/domains/given.test", {"alias_of": None})
        for verb in ("domain", "rename", "merged.test", "buyer.test"), ("user", "rename", "eve@seller.test", "eve@buyer.test"):
            self.assertRegex(self.server.ctl(*verb, "--move").stderr, "seller to .* buyer, with 1 mailbox")
        self.assertNotIn("buyer.test", self.ctl("identity", "list", "dan@seller.test"))
        self.assertNotIn("seller.test", self.ctl("identity", "list", "cat@buyer.test"))


class UnderWay(Tenants):
    """The old owner's request is held up between the API and storage, after its rights were checked."""

    ALIAS_SET, SCRIPT_PUT, APP_PASSWORD_SET, RESOLVE, DIRECTORY_LIST, ACCOUNT = 4, 25, 45, 128, 129, 144  # proto/rpc/method_table.h
    SCRIPT = {"text": 'redirect "old@elsewhere.test";'}

    @classmethod
    def setUpClass(cls):
        port = ports.block()[0]
        cls.proxy = rpc_proxy.Proxy(port)
        cls.addClassCleanup(cls.proxy.stop)
        cls.settings = {**cls.settings, "storage.listen": f"tcp://127.0.0.1:{port}"}
        cls.api_settings = {"frontend.storage": f"tcp://127.0.0.1:{cls.proxy.port}"}
        super().setUpClass()

    def overtaken(self, method, octets, request, *changes):
        """The status of the request, if the provider's changes come first."""
        sent = []
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            with self.proxy.holding(method, octets, lambda: sent.append(pool.submit(request))):
                for change in changes:
                    self.change(*change.split())
            return sent[0].result().status

    def change(self, *words):
        """A command. Behind "killed N" it dies before its N-th write."""
        if words[0] != "killed":
            self.ctl(*words, stdin=HASH)
            return
        with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{words[1]}"):
            self.assertEqual(self.server.ctl(*words[2:], check=False).returncode, -signal.SIGKILL)

    def test_it_changes_nothing_of_the_new_owner_and_reads_nothing(self):
        old = self.order("old", "moved.test", "readded.test", "read.test", "again.test")
        new = self.order("new")
        for address in ("ann@moved.test", "bob@old.test", "cat@old.test", "eve@old.test"):
            self.user(old, address)
        eve = self.json("user", "show", "eve@old.test")["account"]
        moved = self.api.token("domain", "moved.test")
        for method, octets, request, *changes in (
            (self.ALIAS_SET, b"all@", lambda: moved.call("PUT", "/aliases/all@moved.test", {"targets": ["old@elsewhere.test"]}),
             "domain set moved.test --tenant new --move"),
            (self.ALIAS_SET, b"all@", lambda: old.call("PUT", "/aliases/all@readded.test", {"targets": ["old@elsewhere.test"]}),
             "domain remove readded.test", "domain set readded.test --tenant new --no-dkim --pending no"),
            (self.RESOLVE, b"dan@", lambda: old.call("POST", "/users/dan@again.test/app-passwords", {"name": "late"}),
             "domain remove again.test", "domain set again.test --tenant new --no-dkim --pending no", "user import dan@again.test"),
            (self.SCRIPT_PUT, b"late", lambda: old.call("PUT", "/users/bob@old.test/scripts/late", self.SCRIPT),
             "user rename bob@old.test bob@new.test --move"),
            (self.APP_PASSWORD_SET, b"late", lambda: old.call("POST", "/users/eve@old.test/app-passwords", {"name": "late"}),
             "user remove eve@old.test", f"user restore eve@old.test --as eve@new.test --account {eve}"),
            (self.DIRECTORY_LIST, b"read.test", lambda: old.call("GET", "/aliases"),
             "domain set read.test --tenant new --move", "alias add secret@read.test new@elsewhere.test"),
            (self.SCRIPT_PUT, b"late", lambda: old.call("PUT", "/users/cat@old.test/scripts/late", self.SCRIPT),
             "domain set old.test --tenant new --move"),
        ):
            with self.subTest(changes[0]):
                self.assertEqual(self.overtaken(method, octets, request, *changes), 503)
        self.assertEqual([a["alias"] for a in new.items("/aliases")], ["bob@old.test", "secret@read.test"])
        self.assertEqual([new.items(f"/users/{address}/scripts") for address in ("bob@new.test", "cat@old.test")], [[], []])
        self.assertEqual([new.items(f"/users/{address}/app-passwords") for address in ("dan@again.test", "eve@new.test")], [[], []])

    def test_a_command_that_succeeds_finishes_the_interrupted_ones_before_it(self):
        a, b, c = self.order("a", "again.a.test", "twice.a.test", "renamed.a.test", "kept.a.test"), self.order("b"), self.order("c")

        def late(client, address):
            return lambda: client.call("POST", f"/users/{address}/app-passwords", {"name": "late"})
        for address in ("ann@again.a.test", "bob@twice.a.test", "cat@a.test", "dan@renamed.a.test", "eve@kept.a.test", "fay@a.test", "gus@a.test"):
            self.user(a, address)
        eve = self.provider.get("/users/eve@kept.a.test")["account"]
        for name, *changes in (("fay",), ("gus", "user remove gus@b.test")):
            restore = f"user restore {name}@a.test --account {self.provider.get(f'/users/{name}@a.test')['account']} --as"
            a.delete(f"/users/{name}@a.test")
            self.change(*f"killed 4 {restore} {name}@b.test".split())
            with self.subTest(f"{name}@c.test"):  # it has the name that the killed restore gave, and has yet to read the account
                self.assertEqual(self.overtaken(self.ACCOUNT, b"", late(b, f"{name}@b.test"), *changes, f"{restore} {name}@c.test"), 503)
                self.assertEqual(c.items(f"/users/{name}@c.test/app-passwords"), [])
        for request, owner, address, *changes in (
            (late(a, "ann@again.a.test"), b, "ann@again.a.test", "killed 2 domain set again.a.test --tenant b --move",
             "identity add cat@a.test @again.a.test", "domain set again.a.test --tenant b --move"),
            (late(a, "bob@twice.a.test"), c, "bob@twice.a.test", "killed 2 domain set twice.a.test --tenant b --move",
             "killed 2 domain set twice.a.test --tenant c --move", "domain set twice.a.test --tenant c --move"),
            (late(a, "dan@renamed.a.test"), c, "dan@c.test", "killed 3 domain rename renamed.a.test b.test --move",
             "user rename dan@b.test dan@c.test --move"),
            (late(a, "eve@kept.a.test"), c, "eve@c.test", "killed 2 domain set kept.a.test --tenant b --move", "user remove eve@kept.a.test",
             f"user restore eve@kept.a.test --as eve@c.test --account {eve}"),
        ):
            with self.subTest(address):
                self.assertEqual(self.overtaken(self.APP_PASSWORD_SET, b"late", request, *changes), 503)
                self.assertEqual(owner.items(f"/users/{address}/app-passwords"), [])
        self.assertNotIn("again.a.test", self.ctl("identity", "list", "cat@a.test"))  # added as if just before the owner changed
        with mock.patch.dict(os.environ, PILLARBOX_FAULT="ctl.write:1"):  # nothing is left to write
            self.ctl("domain", "set", "twice.a.test", "--move", "--tenant", "c", "--no-dkim")

    def test_other_tenants_and_later_requests_are_not_hindered(self):
        first, second = self.order("first", "leaves.test"), self.order("second")
        self.user(first, "ann@first.test")
        self.user(second, "ann@second.test")
        self.assertEqual(self.overtaken(self.SCRIPT_PUT, b"late", lambda: second.call("PUT", "/users/ann@second.test/scripts/late", self.SCRIPT),
                                        "domain set leaves.test --tenant second --move"), 201)
        first.put("/users/ann@first.test/scripts/late", self.SCRIPT, 201)


class Suspension(Tenants):
    def test_one_call_ends_logins_and_sessions_and_mail_still_arrives(self):
        t = self.order("late")
        ann, bob = "ann@late.test", "bob@paid.test"
        self.user(t, ann)
        self.user(self.order("paid"), bob)
        phone = self.app_password(ann, "phone")
        sessions = [self.session(ann, password) for password in (PASSWORD, phone)]
        other = self.session(bob, PASSWORD)
        self.provider.patch("/tenants/late", {"suspended": True})
        self.assertEqual(t.patch(f"/users/{ann}", {"disabled": True}, 403)["code"], "suspended")
        self.only_end(sessions, [other])
        eventually(lambda: not self.enters("imap", ann, PASSWORD), "the refusal")
        self.assertEqual([self.entered(ann, password) for password in (PASSWORD, phone)], [set(), set()])
        self.deliver(ann, MESSAGE)
        self.provider.patch("/tenants/late", {"suspended": False})
        self.assertTrue(self.enters("imap", ann, PASSWORD))
        self.assertEqual(t.get(f"/users/{ann}")["used_messages"], 1)


class OtherLogins(Tenants):
    def test_a_login_url_does_not_help_and_a_master_reads_but_does_not_send(self):
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                self.send_response(200)
                self.send_header("Content-Length", "11")
                self.end_headers()
                self.wfile.write(b'{"ok":true}')

            def log_message(self, *_):
                pass

        panel = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=panel.serve_forever, daemon=True).start()
        self.addCleanup(panel.shutdown)
        ann = "ann@joins.test"
        self.user(self.provider, f"ann@{self.domain('joins.test')}")
        self.operator.patch("/domains/joins.test/login", {"url": f"http://127.0.0.1:{panel.server_port}"})
        master = self.master("support", "--protocols", "imap,submission")
        own, supported = self.session(ann, "the panel's"), self.session(master, login_ways_e2e.MASTER, ann)
        self.provider.put("/tenants/late", {"suspended": True})
        self.operator.patch("/domains/joins.test", {"move": True, "tenant": "late"})  # the sessions are older than the owner
        self.only_end([own], [supported])
        eventually(lambda: not self.enters("imap", ann, "the panel's"), "the refusal")
        self.assertEqual(self.entered(master, login_ways_e2e.MASTER, ann), {"imap"})


class Claims(Tenants):
    @classmethod
    def setUpClass(cls):
        cls.dns = dns_lab.DnsLab()
        cls.addClassCleanup(cls.dns.close)
        cls.settings = cls.settings | cls.dns.settings()
        super().setUpClass()

    def claim(self, client, domain, want=200):
        return client.post("/domain-claims", {"domain": domain}, want)

    def publish(self, claim):
        self.dns.publish(f'{claim["record_name"]} TXT "{claim["record_value"]}"')

    def test_only_who_publishes_the_record_gets_the_domain(self):
        owner, rival = self.order("owner"), self.order("rival")
        mine, theirs = self.claim(owner, "Bücher.test", 201), self.claim(rival, "xn--bcher-kva.test", 201)
        self.assertLessEqual({"found": False, "granted": False}.items(), self.claim(owner, "bücher.test").items())
        self.publish(mine)
        eventually(lambda: owner.items("/domain-claims?check=true")[0]["found"], "the record")
        self.assertFalse(self.claim(rival, "bücher.test")["granted"])
        self.assertTrue(self.claim(owner, "bücher.test")["granted"])
        self.assertTrue(self.claim(owner, "bücher.test")["granted"])
        self.assertEqual([k["state"] for k in owner.items("/domains/bücher.test/dkim")], ["signing"] * 2)
        self.assertEqual(owner.items("/domain-claims"), [])
        self.assertFalse(self.claim(rival, "bücher.test")["granted"])  # which does not tell that it is hosted
        self.publish(theirs)
        eventually(lambda: rival.items("/domain-claims?check=true")[0]["found"], "the record")
        self.assertEqual(self.claim(rival, "bücher.test", 409)["code"], "domain_taken")

    def test_claims_are_bounded_and_meet_the_limit_of_domains(self):
        t = self.order("many", domains=1)
        self.assertEqual(self.claim(t, "c0.test", 409)["code"], "domains_limit")
        self.provider.patch("/tenants/many", {"limits": {"domains": 2}})
        answers = together([lambda i=i: t.call("POST", "/domain-claims", {"domain": f"c{i}.test"}) for i in range(24)])
        self.assertEqual(self.outcomes(answers), ["claims_limit"] * 4 + ["done"] * 20)
        self.provider.patch("/tenants/many", {"limits": {"domains": 1}})
        first, second = t.items("/domain-claims")[:2]
        self.publish(first)
        eventually(lambda: t.call("POST", "/domain-claims", {"domain": first["domain"]}).json.get("code") == "domains_limit", "the refusal")
        t.delete(f"/domain-claims/{second['domain']}")
        t.delete(f"/domain-claims/{second['domain']}", 404)
        self.assertEqual(self.claim(t, "localhost", 422)["field"], "domain")

    def test_a_tenant_rotates_its_keys_and_never_sees_them(self):
        t = self.order("keys")
        records = t.post("/domains/keys.test/dkim/rotate")["items"]
        self.assertEqual(t.post("/domains/keys.test/dkim/activate", {}, 409)["code"], "not_in_dns")
        keys = t.post("/domains/keys.test/dkim/activate", {"force": True})["items"]
        self.assertEqual(t.delete(f"/domains/keys.test/dkim/{keys[0]['selector']}", 409)["code"], "key_in_use")
        t.delete(f"/domains/keys.test/dkim/{keys[0]['selector']}?force=true")
        self.assertNotIn("PRIVATE", json.dumps([records, keys]))
        self.assertEqual(t.items("/domains/keys.test/certificates"), [])
        t.get("/certificates", 403)


class Neighbours(Tenants):
    def may_send(self, user, sender):
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], local_hostname="client.example.test") as c:
            c.login(user, PASSWORD)
            return c.mail(sender)[0] == 250

    def test_an_alias_gives_another_tenants_user_its_mail_but_not_its_name(self):
        t, other = self.order("firm", "firm2.test"), self.order("agent")
        ann, bob = "ann@firm2.test", "bob@agent.test"
        self.user(t, ann)
        self.user(other, bob)
        for alias in ("all@firm.test", "@firm.test"):
            t.put(f"/aliases/{alias}", {"targets": [ann, bob]})
        self.deliver("all@firm.test", MESSAGE)
        self.assertEqual(other.get(f"/users/{bob}")["used_messages"], 1)
        self.assertEqual([self.may_send(user, sender) for user in (ann, bob) for sender in ("all@firm.test", "boss@firm.test")], [True, True, False, False])
        self.assertEqual([i["address"] for i in self.provider.items(f"/identities?user={bob}")], [bob])

    def test_domains_that_only_fold_alike_have_nothing_in_common(self):
        plain, sharp = self.order("strasse"), self.order("sharp", "straße.test")
        self.user(plain, "ann@strasse.test")
        self.user(sharp, "ann@xn--strae-oqa.test")
        self.user(plain, "boss@strasse.test")
        for role, scope in (("domain", "strasse.test"), ("user", "ann@strasse.test")):
            client = self.api.client(plain.post("/tokens", {"name": role, "role": role, "scope": scope})["token"])
            client.get("/users/ann@straße.test", 404)
            client.put("/aliases/@straße.test", {"targets": ["ann@strasse.test"]}, 404)
            self.assertEqual(client.get("/users/ANN@Strasse.test")["user"], "ann@strasse.test")
        sharp.put("/aliases/boss@straße.test", {"targets": ["boss@strasse.test"]})
        sharp.post("/users/boss@straße.test/app-passwords", {"name": "phone"}, 404)
        self.assertEqual(sharp.get("/users/ANN@Straße.test")["user"], "ann@xn--strae-oqa.test")

    def test_another_owners_alias_domain_does_not_lead_to_a_name_that_a_rename_has_freed(self):
        t = self.order("mover", "mover2.test")
        self.order("follower")
        self.operator.patch("/domains/follower.test", {"alias_of": "mover.test"})
        self.assertEqual(t.post("/domains/mover.test/rename", {"to": "mover2.test", "no_alias": True}, 409)["code"], "alias_domain")
        self.provider.post("/domains/mover.test/rename", {"to": "mover2.test", "no_alias": True})
        self.assertEqual(self.operator.get("/domains/follower.test")["alias_of"], "mover2.test")

    def test_no_tenant_gets_the_mail_of_the_servers_postmaster(self):
        self.user(self.order("aaa"), "postmaster@aaa.test")
        self.user(self.provider, f"postmaster@{self.domain('zzz.test')}")
        self.lmtp().sendmail("sender@example.test", ["postmaster"], MESSAGE)
        self.assertEqual([self.provider.get(f"/users/postmaster@{name}.test")["used_messages"] for name in ("aaa", "zzz")], [0, 1])

    def test_a_tenant_does_not_rename_a_stronger_administrator_with_its_domain(self):
        t = self.order("staff", "staff2.test")
        self.user(t, "carol@staff.test")
        self.provider.put("/administrators/carol@staff.test", {"role": "provider"})
        self.assertEqual(t.post("/domains/staff.test/rename", {"to": "staff2.test"}, 403)["code"], "stronger_administrator")
        t.get("/users/carol@staff.test")


class Large(Tenants):
    """PB_USERS sets the size."""

    def test_a_large_domain_is_adopted_summed_and_removed(self):
        n = int(os.environ.get("PB_USERS", "1200"))
        self.domain("large.test")
        self.ctl("account", "import", "-", stdin="user,password,quota_bytes\n" + "".join(f"u{i}@large.test,{HASH},{MIB}\n" for i in range(n)))
        self.order("first")
        self.order("second", users=n, quota_bytes=n * MIB)

        def timed(what, call):
            begun = time.monotonic()
            result = call()
            print(f"\n{what}, {n} users: {time.monotonic() - begun:.2f} s", flush=True)
            return result

        timed("adoption", lambda: self.operator.patch("/domains/large.test", {"move": True, "tenant": "first"}))
        timed("move", lambda: self.operator.patch("/domains/large.test", {"move": True, "tenant": "second"}))
        usage = timed("usage", lambda: self.provider.get("/tenants/second/usage"))
        self.assertEqual([usage[k] for k in ("users", "quota_bytes", "unlimited_users")], [n, n * MIB, 0])
        self.assertEqual(self.counts("first")["users"], 0)
        timed("removal", lambda: self.provider.delete("/tenants/second?recursive=true"))
        self.assertEqual(self.provider.items("/users"), [])


if __name__ == "__main__":
    case.main()
