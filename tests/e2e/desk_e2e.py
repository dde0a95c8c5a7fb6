#!/usr/bin/env python3
"""The provider's desk: domains that have moved away, held tenants, and the inspection of held mail."""
# Covers: deploy/admin/verbs/sending deploy/admin/verbs/domains frontend/backend frontend/mail storage/method storage/directory

import json
import smtplib

import api
import case
from pending_e2e import HOST, Pending
from polling import eventually
from sending import make_message, transact
from tenants_e2e import PASSWORD

LATER = "HOLDFOR=86400"


class Desk(Pending):
    def second_domain(self, tenant):
        self.provider.put(f"/domains/{tenant}-two.test", {"tenant": tenant, "pending": False, "no_dkim": True})
        return self.user(f"u@{tenant}-two.test")

    def submit(self, sender, to, message, *options):
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], "client.example.test", source_address=("127.0.0.9", 0)) as c:
            c.login(sender, PASSWORD)
            return transact(c, sender, [to], message, *options)

    def id_of(self, to):
        return self.provider.items(f"/queue?to={to}")[0]["id"]


class MovedDomains(Desk):
    def test_other_domains_mail_follows_the_mx_until_the_option_is_cleared(self):
        old, other = self.tenant("old"), self.tenant("other")
        sibling = self.second_domain("old")
        self.dns.publish("old.test MX 10 mx.real.test")
        self.assertTrue(self.provider.patch("/domains/old.test", {"follow_mx": True})["follow_mx"])
        old.patch("/domains/old.test", {"follow_mx": False}, 403)
        self.assertTrue(old.put("/domains/old.test", {})["follow_mx"])

        self.send("u@other.test", "u@old.test")
        self.send("u@other.test", "new@old.test")
        self.send(sibling, "sibling@old.test")
        for client, domain in (other, "other.test"), (old, "old-two.test"):
            client.put(f"/aliases/list@{domain}", {"targets": ["u@old.test"]})
            self.assertRegex(self.arrive(f"list@{domain}"), "^250 ")
        for name, count in ("u", 3), ("new", 1), ("sibling", 1):
            self.real.wait_messages(count, to=f"{name}@old.test")
        self.assertEqual(self.count("u@old.test"), 0)
        self.assertRegex(self.submit("u@other.test", "x@outside.test", make_message("u@old.test")), "^55")

        self.send("u@old.test", "u@old.test")
        self.assertRegex(self.arrive("u@old.test"), "^250 ")
        self.server.ctl("domain", "set", "old.test", "--follow-mx", "no")
        self.send("u@other.test", "u@old.test")
        eventually(lambda: self.count("u@old.test") == 3, "local deliveries")

    def test_an_alias_domain_of_a_moved_domain_refuses_unknown_names(self):
        own = self.tenant("left")
        self.dns.publish("left.test MX 10 mx.real.test")
        for domain, target in ("left-alias.test", "left.test"), ("left-chain.test", "left-alias.test"):
            self.provider.put(f"/domains/{domain}", {"tenant": "left", "pending": False, "no_dkim": True, "alias_of": target})
        own.put("/aliases/all@left.test", {"targets": [f"m{n}@outside.test" for n in range(30)]})
        own.put("/aliases/new@left-alias.test", {"targets": ["new@left.test"]})
        self.provider.patch("/domains/left.test", {"follow_mx": True})
        for domain in "left-alias.test", "left-chain.test":
            self.assertRegex(self.arrive(f"nobody@{domain}"), r"^550 5\.1\.1 ")
            for name in "u", "u+detail", "all", "new":
                self.assertRegex(self.arrive(f"{name}@{domain}"), "^250 ")
        for name in "u", "u+detail", "all", "new":
            self.real.wait_messages(2, to=f"{name}@left.test")

        self.provider.patch("/domains/left-alias.test", {"follow_mx": True})
        self.assertRegex(self.arrive("stranger@left-chain.test"), r"^550 5\.1\.1 ")
        own.put("/aliases/@left.test", {"targets": ["u@left.test"]})
        self.assertRegex(self.arrive("anybody@left-alias.test"), "^250 ")
        self.real.wait_messages(1, to="anybody@left.test")

    def test_users_of_a_moved_domain_still_send_from_their_own_alias_domains(self):
        self.tenant("early")
        self.tenant("apart")
        self.provider.put("/domains/early-alias.test", {"tenant": "early", "pending": False, "no_dkim": True, "alias_of": "early.test"})
        self.provider.put("/aliases/u2@apart.test", {"targets": ["u@early.test"]})
        self.user("colleague@early.test")
        self.provider.patch("/domains/early.test", {"follow_mx": True})
        for author, reply in ("u@early-alias.test", "^250 "), ("colleague@early-alias.test", "^550 "), ("u2@apart.test", "^550 "):
            self.assertRegex(self.submit("u@early.test", "x@outside.test", make_message(author)), reply)

    def test_the_option_outlasts_a_proof_and_mail_arrives_while_the_mx_is_ours(self):
        self.tenant("comes")
        self.dns.publish(f"coming.test MX 10 {HOST}")
        self.order("coming.test", "comes", follow_mx=True)
        self.await_state("coming.test", "comes")
        self.assertTrue(self.provider.get("/domains/coming.test")["follow_mx"])
        self.send("u@comes.test", self.user("ann@coming.test"))
        eventually(lambda: self.count("ann@coming.test") == 1, "the delivery through port 25")

    def test_pending_on_a_proven_domain_changes_nothing_and_warns(self):
        self.tenant("proven")
        for answer in (self.provider.patch("/domains/proven.test", {"pending": True}),
                       self.provider.post("/apply", {"tenant": "proven", "domains": [{"domain": "proven.test", "pending": True}]})):
            self.assertEqual(json.dumps(answer.get("warnings")).count("follow_mx"), 1)
        self.assertIn("--follow-mx", self.server.ctl("domain", "set", "proven.test", "--pending").stderr)
        self.assertEqual(self.state("proven.test"), ("proven", False))
        for status in 201, 200:
            self.assertNotIn("warnings", self.order("unproven.test", "proven", status))

    def test_the_report_names_domains_whose_first_mx_is_not_ours(self):
        self.dns.publish(f"named.r.test MX 10 {HOST}\nvanity.r.test MX 10 other-name.test\nimplicit.r.test A 127.0.0.1\nnull.r.test MX 0 .\n"
                         f"backup.r.test MX 20 {HOST}\n" + "\n".join(f"{name}.r.test MX 10 mx.real.test" for name in ("gone", "backup", "relayed", "pending")))
        members = {"relayed": {"relayed": "all"}, "pending": {"pending": True}}
        for name in "named", "vanity", "implicit", "null", "expired", "gone", "backup", *members:
            self.operator.put(f"/domains/{name}.r.test", {"no_dkim": True, **members.get(name, {})})
        rows = [(d["domain"], d["status"], d["mx"]) for d in self.provider.items("/moved-domains?limit=2") if d["domain"].endswith(".r.test")]
        self.assertEqual(rows, [("backup.r.test", "elsewhere", "mx.real.test"), ("expired.r.test", "nowhere", None),
                                ("gone.r.test", "elsewhere", "mx.real.test"), ("null.r.test", "nowhere", None)])

    def test_a_tenant_is_found_by_its_domain(self):
        own = self.tenant("c1001")
        self.provider.put("/domains/b%C3%BCcher.shop.test", {"tenant": "c1001", "pending": False, "no_dkim": True})
        for client in self.provider, own:
            for text in "SHOP.test", "b%C3%BCcher.shop.test":
                self.assertEqual([t["tenant"] for t in client.items(f"/tenants?search={text}")], ["c1001"])
            for text in "nobody.test", "a%20%40b", "x" * 300:
                self.assertEqual(client.items(f"/tenants?search={text}"), [])


class Holds(Desk):
    api_settings = {"api.url": "https://mail.example.test"}

    def states(self, tenant):
        return {item["to"][0].split("@")[0]: item["state"] for item in self.provider.items(f"/queue?tenant={tenant}")}

    def test_a_hold_covers_queued_scheduled_and_future_mail_and_a_release_ends_no_other_hold(self):
        spam, calm = self.tenant("spam"), self.tenant("calm")
        limited, locked = self.user("limited@spam.test"), self.user("locked@spam.test")
        for user in limited, locked:
            self.provider.post("/queue/hold", {"account": user})
            self.send(user, user.replace("spam", "outside"))
        for to in "scheduled@outside.test", "suspect@outside.test", "u@calm.test":
            self.send("u@spam.test", to, LATER)
        self.send("u@calm.test", "bystander@outside.test", LATER)
        self.provider.post("/queue/hold", {"id": self.id_of("suspect@outside.test")})

        self.assertEqual(self.provider.post("/queue/hold", {"tenant": "spam", "reason": "complaints"})["recipients"], 4)
        spam.post("/queue/release", {"tenant": "spam"}, 403)
        self.assertTrue(self.provider.put("/tenants/spam", {})["held"])
        self.assertEqual([[t["reason"] for t in c.get("/queue/status")["held_tenants"]] for c in (self.provider, spam, calm)], [["complaints"]] * 2 + [[]])
        branch = self.api.client(self.provider.post("/tokens", {"name": "spam-branch", "role": "domain", "scope": "spam.test"})["token"])
        self.assertEqual([t["reason"] for t in branch.get("/queue/status")["held_tenants"]], ["the tenant is on hold"])
        self.send(self.second_domain("spam"), "future@outside.test")
        self.send("u@spam.test", "harmless@outside.test")
        self.server.ctl("sieve", "put", self.user("script@spam.test"), "--activate", stdin='redirect "redirected@outside.test";')
        self.send("u@spam.test", "script@spam.test")
        spam.put("/aliases/list@spam.test", {"targets": ["listed@outside.test"]})
        self.send("u@spam.test", "list@spam.test")
        self.assertIn("held tenant", json.dumps(self.provider.post("/queue/release", {"from": limited})["warnings"]))
        held = dict.fromkeys("limited locked scheduled suspect u future harmless redirected listed".split(), "held")
        eventually(lambda: self.states("spam") == held, "all of the tenant's mail to be held")
        self.assertEqual(self.states("calm"), {"bystander": "waiting"})
        self.assertEqual(spam.post("/users/u@spam.test/invitation", {"to": "invited@outside.test"}, 429)["code"], "sending_limit")

        self.provider.post("/queue/release", {"id": self.id_of("harmless@outside.test")})
        self.real.wait_messages(1, to="harmless@outside.test")

        self.server.ctl("queue", "release", "--tenant", "spam")
        self.send("u@spam.test", "afterwards@outside.test")
        for name in "limited", "future", "redirected", "afterwards":
            self.real.wait_messages(1, to=f"{name}@outside.test")
        eventually(lambda: self.states("spam") == {"locked": "held", "suspect": "held", "scheduled": "waiting", "u": "scheduled"}, "the other holds to stay")
        self.provider.post("/queue/release", {"from": locked})
        self.real.wait_messages(1, to="locked@outside.test")
        self.assertIn("held=yes reason=complaints", json.dumps(spam.items("/audit")))

    def held_recipients(self, tenant):
        return sorted(to.split("@")[0] for item in self.provider.items(f"/queue?tenant={tenant}&state=held") for to in item["to"])

    def test_a_held_tenant_forwards_nothing_until_its_release(self):
        own, other = self.tenant("forwards"), self.tenant("mixed")
        own.put("/aliases/news@forwards.test", {"targets": ["aliased@outside.test"]})
        own.put("/aliases/all@forwards.test", {"targets": [f"many{n}@many.test" for n in range(1200)]})
        other.put("/aliases/both@mixed.test", {"targets": ["free@outside.test", "news@forwards.test"]})
        self.server.ctl("sieve", "put", "u@forwards.test", "--activate", stdin='redirect "scripted@outside.test";')
        self.provider.post("/queue/hold", {"tenant": "forwards"})
        for to in "news@forwards.test", "all@forwards.test", "u@forwards.test", "both@mixed.test":
            self.assertRegex(self.arrive(to), "^250 ")
        self.assertIn("forwarding is on hold", self.submit("u@mixed.test", "news@forwards.test", make_message("u@mixed.test")))
        self.real.wait_messages(1, to="free@outside.test")
        held = sorted(["aliased"] * 3 + ["scripted"] + [f"many{n}" for n in range(1200)])
        eventually(lambda: self.held_recipients("forwards") == held, "all forwarded mail to be held")
        self.assertEqual(self.provider.post("/queue/drop", {"tenant": "forwards"})["recipients"], 0)
        self.assertEqual(self.provider.post("/queue/release", {"to": "aliased@outside.test"})["recipients"], 0)
        self.assertEqual(self.provider.post("/queue/drop", {"tenant": "forwards", "kind": "forwarded", "domain": "many.test"})["recipients"], 1200)

        self.provider.post("/queue/hold", {"tenant": "mixed"})
        self.provider.post("/queue/release", {"tenant": "forwards"})
        self.real.wait_messages(1, to="scripted@outside.test")
        self.assertIn("aliased", self.held_recipients("mixed"))
        self.provider.post("/queue/release", {"tenant": "mixed"})
        self.real.wait_messages(3, to="aliased@outside.test")

    def test_a_hold_does_not_show_where_another_customers_alias_leads(self):
        own, other = self.tenant("nosy"), self.tenant("private")
        other.put("/aliases/home@private.test", {"targets": ["secret@outside.test"]})
        own.put("/aliases/both@nosy.test", {"targets": ["direct@outside.test", "home@private.test"]})
        self.server.ctl("sieve", "put", "u@nosy.test", "--activate", stdin='redirect "bounced@outside.test";')
        self.provider.post("/queue/hold", {"tenant": "nosy"})
        self.assertRegex(self.arrive("both@nosy.test"), "^250 ")
        self.assertNotIn("secret@", json.dumps([own.items("/queue"), own.items("/trace")]))
        self.real.wait_messages(1, to="secret@outside.test")
        self.assertRegex(transact(self.smtp(), "", ["u@nosy.test"], make_message("daemon@outside.test")), "^250 ")
        eventually(lambda: self.held_recipients("nosy") == ["bounced", "direct"], "the tenant's own forwards to be held")
        self.provider.post("/queue/release", {"tenant": "nosy"})
        for name in "bounced", "direct":
            self.real.wait_messages(1, to=f"{name}@outside.test")

    def test_a_held_tenant_sends_nothing_through_lists_or_vacation_replies(self):
        bulk, friend = self.tenant("bulk"), self.tenant("friend")
        bulk.put("/aliases/all@bulk.test", {"targets": [f"m{n}@members.test" for n in range(1200)]})
        friend.put("/aliases/list@friend.test", {"targets": ["borrowed@outside.test"]})
        self.server.ctl("sieve", "put", "u@bulk.test", "--activate", stdin='require "vacation"; vacation "Buy now.";')
        self.provider.post("/queue/hold", {"tenant": "bulk"})
        self.submit("u@bulk.test", "all@bulk.test", make_message("u@bulk.test"))
        self.send("u@bulk.test", "list@friend.test")
        self.deliver("u@bulk.test", make_message("asks@outside.test", "To: u@bulk.test\r\n"), "asks@outside.test")
        eventually(lambda: sum(len(item["to"]) for item in self.provider.items("/queue?tenant=bulk&state=held")) == 1202, "all recipients to be held")
        self.assertEqual(self.provider.get(f"/queue/held/{self.id_of('m7@members.test')}")["client"], "127.0.0.9")
        self.assertEqual(self.provider.call("DELETE", "/users/u@bulk.test").headers["X-Pillarbox-Queued-Recipients"], "1202")
        self.provider.delete("/tenants/bulk?recursive=true", (200, 204))
        self.assertFalse(self.provider.put("/tenants/bulk", {})["held"])
        self.assertEqual(sum(len(item["to"]) for item in self.provider.items("/queue?from=bulk.test&state=held")), 1202)
        self.assertEqual(self.provider.post("/queue/release", {"to": "borrowed@outside.test"})["recipients"], 0)
        self.assertEqual(self.provider.post("/queue/release", {"from": "bulk.test", "to": "borrowed@outside.test"})["recipients"], 1)
        self.real.wait_messages(1, to="borrowed@outside.test")
        self.provider.post("/queue/drop", {"from": "bulk.test"})

    def test_a_redirect_to_another_customers_large_list_obeys_both_holds(self):
        clients = {name: self.tenant(name) for name in ("sly", "honest")}
        for name, other in ("sly", "honest"), ("honest", "sly"):
            clients[name].put(f"/aliases/all@{name}.test", {"targets": [f"{name}{n}@outside.test" for n in range(410)]})
            self.server.ctl("sieve", "put", self.user(f"script@{name}.test"), "--activate", stdin=f'redirect "all@{other}.test";')
        self.provider.post("/queue/hold", {"tenant": "sly"})
        for name in clients:
            self.send(f"u@{name}.test", f"script@{name}.test")
        eventually(lambda: len(self.held_recipients("sly")) == 2 * 410, "the held tenant's mail and its list's mail to be held")
        self.provider.post("/queue/release", {"tenant": "sly"})
        for name in clients:
            self.real.wait_messages(1, to=f"{name}409@outside.test")

    def test_mail_stays_the_tenants_when_its_domain_is_renamed(self):
        self.tenant("shifty")
        sibling = self.second_domain("shifty")
        for to in "renamed@outside.test", sibling:
            self.send("u@shifty.test", to, LATER)
        self.server.ctl("domain", "rename", "shifty.test", "shifted.test", "--no-alias", "--pending", "no")
        self.assertEqual(self.provider.post("/queue/hold", {"tenant": "shifty"})["recipients"], 2)
        for selection in {"to": "renamed@outside.test"}, {"from": "shifty.test"}:
            self.assertEqual(self.provider.post("/queue/release", selection)["recipients"], 0)
        self.provider.post("/queue/release", {"tenant": "shifty"})
        self.assertEqual(self.states("shifty"), {"renamed": "waiting", "u": "scheduled"})

    def test_forwards_stay_the_tenants_when_its_domain_is_renamed(self):
        own, other = self.tenant("moving"), self.tenant("nesting")
        own.put("/aliases/news@moving.test", {"targets": ["moved@outside.test"]})
        other.put("/aliases/both@nesting.test", {"targets": ["beside@outside.test", "news@moving.test"]})
        self.server.ctl("sieve", "put", "u@moving.test", "--activate", stdin='redirect "followed@outside.test";')
        self.send("u@nesting.test", "both@nesting.test", LATER)
        self.server.ctl("queue", "stop")
        self.addCleanup(self.server.ctl, "queue", "start")
        for to in "both@nesting.test", "u@moving.test":
            self.assertRegex(self.arrive(to), "^250 ")
        self.provider.post("/queue/hold", {"tenant": "moving"})
        self.assertRegex(self.arrive("news@moving.test"), "^250 ")
        self.server.ctl("domain", "rename", "moving.test", "moved.test", "--no-alias", "--pending", "no")
        self.server.ctl("queue", "start")
        self.assertEqual([name for name in self.held_recipients("moving") if name != "beside"], ["followed"] + ["moved"] * 3)
        self.assertEqual(self.provider.post("/queue/release", {"to": "moved@outside.test"})["recipients"], 0)
        self.provider.post("/queue/release", {"tenant": "moving"})
        for name, count in ("followed", 1), ("moved", 2), ("beside", 1):
            self.real.wait_messages(count, to=f"{name}@outside.test")
        self.assertEqual(self.held_recipients("nesting"), [])

    def assert_not_removable(self, client, user):
        tenant, domain = user.split("@")[1].removesuffix(".test"), user.split("@")[1]
        before = self.states(tenant)
        for answer in (client.delete(f"/users/{user}", 403), client.delete(f"/users/{user}?erase=true", 403),
                       client.post(f"/users/{user}/leave", {"remove": True}, 403), client.delete(f"/domains/{domain}?recursive=true", 403),
                       client.post("/apply?prune=true", {"tenant": tenant, "users": []}, 403)):
            self.assertEqual(answer["code"], "sending_restricted")
        self.assertEqual(self.states(tenant), before)

    def test_a_held_tenants_administrators_cannot_delete_or_disown_its_mail(self):
        own, other = self.tenant("accused"), self.tenant("free")
        branch = self.api.client(self.provider.post("/tokens", {"name": "branch", "role": "domain", "scope": "accused.test"})["token"])
        self.provider.put("/domains/accused-spare.test", {"tenant": "accused", "pending": False, "no_dkim": True})
        self.send(self.user("victim@accused.test"), "stolen@outside.test", LATER)
        own.post("/users/victim@accused.test/secure", {"password": "the owner's new words"})
        self.provider.post("/queue/hold", {"tenant": "accused"})
        self.send("u@accused.test", "evidence@outside.test")

        self.assert_not_removable(own, "u@accused.test")
        for answer in (own.post("/queue/drop", {"all": True}, 403), branch.post("/queue/drop", {"all": True}, 403),
                       branch.delete("/users/victim@accused.test", 403), own.post("/users/u@accused.test/rename", {"to": "v@accused.test"}, 403),
                       own.post("/domains/accused.test/rename", {"to": "accused-spare.test"}, 403)):
            self.assertEqual(answer["code"], "sending_restricted")
        self.assertEqual(self.states("accused"), {"stolen": "held", "evidence": "held"})
        own.patch("/users/u@accused.test", {"disabled": True})
        other.delete("/users/u@free.test")

        self.provider.post("/queue/release", {"tenant": "accused"})
        own.delete("/users/victim@accused.test")

    def test_an_unknown_or_empty_tenant_selects_no_mail(self):
        self.tenant("kept")
        self.send("u@kept.test", "kept@outside.test", LATER)
        self.provider.put("/tenants/empty", {})
        self.provider.post("/queue/drop", {"tenant": "unknown"}, 404)
        self.assertEqual(self.provider.post("/queue/drop", {"tenant": "empty"})["recipients"], 0)
        self.assertEqual(self.provider.post("/queue/drop", {"tenant": "kept"})["recipients"], 1)

    def test_a_tenant_whose_domains_do_not_fit_into_a_request_is_held_and_released(self):
        self.tenant("reseller")
        self.tenant("neighbour")
        sibling = self.second_domain("reseller")
        for n in range(850):
            self.provider.put(f"/domains/d{n:03}.{'.'.join(['x' * 58] * 4)}.test", {"tenant": "reseller", "pending": False, "no_dkim": True})
        for sender, to in (("u@neighbour.test", "next-door@outside.test"), ("u@reseller.test", "resold@outside.test"),
                           ("u@reseller.test", sibling), ("u@neighbour.test", sibling), (sibling, "also@outside.test")):
            self.send(sender, to, LATER)
        self.server.ctl("domain", "rename", "reseller.test", "rebranded.test", "--no-alias", "--pending", "no")
        self.assertEqual(self.provider.post("/queue/hold", {"tenant": "reseller"})["recipients"], 3)
        self.assertEqual([item["state"] for item in self.provider.items("/queue?tenant=reseller&limit=1")], ["held"] * 3)
        self.assertEqual(self.states("neighbour"), {"next-door": "waiting", "u": "scheduled"})
        self.assertEqual(self.provider.post("/queue/release", {"tenant": "reseller"})["recipients"], 3)
        self.server.ctl("queue", "drop", "--tenant", "reseller")
        self.assertEqual((self.states("reseller"), len(self.states("neighbour"))), ({"u": "scheduled"}, 2))

    def test_only_held_mail_shows_its_subject_and_client_and_that_is_audited(self):
        own = self.tenant("seen")
        cases = (("encoded@outside.test", "Subject: =?iso-8859-1?q?Gr=FC=DFe=0A?=\r\n folded\r\n", "Grüße folded"),
                 ("padded@outside.test", "Subject:" + " =?utf-8?q?___?=\r\n" * 400 + " Buy now\r\n", "Buy now"),
                 (self.user("local@seen.test"), "Subject: x" + "ä" * 400 + "\r\n", "x" + "ä" * 249), ("none@outside.test", "", ""))
        for to, field, subject in cases:
            self.assertRegex(self.submit("u@seen.test", to, f"From: u@seen.test\r\n{field}\r\nSubject: in the body\r\n".encode(), LATER), "^250 ")
            queued = self.id_of(to)
            self.provider.get(f"/queue/held/{queued}", 404)
            self.provider.post("/queue/hold", {"id": queued})
            own.get(f"/queue/held/{queued}", 403)
            shown = self.provider.get(f"/queue/held/{queued}")
            self.assertEqual((shown["subject"], shown["client"], shown["user"]), (subject, "127.0.0.9", "u@seen.test"))
            eventually(lambda queued=queued: json.dumps(self.provider.items("/audit")).count(f"read=subject,client id={queued}") == 1, "the audit line")
        self.assertNotIn("127.0.0.9", json.dumps(self.provider.items("/queue")))


class Level10(api.ApiCase):
    settings = {"cluster.level_max": "10"}

    def test_the_new_options_are_refused_and_change_nothing(self):
        self.provider.put("/tenants/early", {})
        for answer in (self.provider.put("/domains/early.test", {"follow_mx": True}, 409), self.provider.get("/queue/held/0123456789abcdef", 409),
                       *(self.provider.post(f"/queue/{change}", {"tenant": "early"}, 409) for change in ("hold", "drop"))):
            self.assertEqual(answer["code"], "unsupported")
        self.provider.get("/domains/early.test", 404)
        status = self.provider.get("/queue/status")
        self.assertEqual((status["held_tenants"], status.get("warnings")), ([], None))


if __name__ == "__main__":
    case.main()
