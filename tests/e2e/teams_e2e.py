#!/usr/bin/env python3
"""The list of teams, their members, and what users share by themselves (deploy/docs/operating/sharing.md)."""
# Covers: deploy/admin/verbs/users deploy/admin/verbs/accounts storage/directory

import time

import api
import case

HASH = "{SHA256}hGwXGaqBO9jglnVgVUYeL8iPI/Paw741GipJNIpOGrI="


class TeamsCase(api.ApiCase):
    def office(self, domain, *users):
        self.operator.put(f"/domains/{domain}", {"no_dkim": True})
        for user in users:
            self.operator.put(f"/users/{user}@{domain}", {"password_hash": HASH})
        return self.api.token("domain", domain)

    def teams(self, client, query=""):
        return {t["team"].split("@")[0]: [m.split("@")[0] for m in t["members"]] for t in client.items(f"/teams{query}")}


class Usual(TeamsCase):
    def test_teams_are_listed_through_renames_and_without_members(self):
        admin = self.office("a.test", "ann", "bob", "boss")
        for team in "help", "boss":
            admin.post(f"/teams/{team}@a.test/members", {"members": ["ann"], "rights": "read", "no_send": True, "convert": team == "boss"})
        self.assertEqual(admin.post("/teams/bob@a.test/members", {"members": ["ann"], "only_new": True}, 409)["code"], "exists")
        self.assertEqual(admin.items("/teams/help@a.test/members"), [{"member": "ann@a.test", "rights": "lr", "sends": False}])
        self.assertEqual(self.teams(admin, "?limit=1"), {"boss": ["ann"], "help": ["ann"]})
        self.assertEqual(self.teams(self.office("none.test")), {})
        admin.post("/users/help@a.test/rename", {"to": "desk@a.test"})
        for team in "desk", "boss":
            admin.delete(f"/teams/{team}@a.test/members/ann")
        self.assertEqual(self.teams(admin), {"desk": []})

    def test_a_refused_member_is_named_and_no_team_is_made(self):
        admin = self.office("typo.test", "ann")
        for member, status in ("bbo@typo.test", 404), ("bbo", 404), ("bob@tpyo.test", 403):
            self.assertIn(member, admin.post("/teams/help@typo.test/members", {"members": ["ann", member]}, status)["detail"])
        admin.get("/users/help@typo.test", 404)

    def test_a_users_mailbox_becomes_a_team_only_on_request(self):
        admin = self.office("hr.test", "ann", "bob", "deputy", "hr")
        admin.put("/users/hr@hr.test/shares/deputy", {"all": True})
        admin.put("/users/deputy@hr.test/identities", {"grants": ["hr@hr.test"]})
        members = "/teams/hr@hr.test/members"
        self.assertEqual(admin.post(members, {"members": ["bob"]}, 409)["code"], "not_a_team")
        self.assertIn("--convert", self.server.ctl("team", "add", "HR@hr.test", "bob", check=False).stderr)
        self.assertEqual(self.teams(admin), {"hr": ["deputy"]})
        admin.post(members, {"members": ["bob"], "convert": True})
        admin.post(members, {"members": ["ann"]})
        self.assertEqual(self.teams(admin), {"hr": ["ann", "bob", "deputy"]})

    def test_a_team_without_a_mark_is_listed_but_no_mere_share_or_grant(self):
        admin = self.office("b.test", "ann", "granted", "old", "shared")
        for owner in "old", "shared":
            admin.put(f"/users/{owner}@b.test/shares/ann", {"all": True})
        admin.put("/users/ann@b.test/identities", {"grants": ["old@b.test", "granted@b.test"]})
        self.assertEqual(self.teams(admin), {"old": ["ann"]})

    def test_a_user_shares_within_the_domain_and_gives_itself_nothing(self):
        admin = self.office("c.test", "ann", "bob")
        self.office("d.test", "eve")
        admin.put("/users/bob@c.test/identities", {"grants": ["boss@c.test"]})
        ann = self.api.token("user", "ann@c.test")
        ann.put("/users/ann@c.test/shares/bob", {"folder": "Sent"})
        self.assertEqual([s["folder"] for s in admin.items("/users/bob@c.test/shares")], ["Sent"])
        self.assertEqual(*(ann.put(f"/users/ann@c.test/shares/{name}@d.test", {"all": True}, 403) for name in ("eve", "nobody")))
        ann.put("/users/bob@c.test/shares/ann", {"all": True}, 404)
        ann.put("/users/ann@c.test/identities", {"grants": ["bob@c.test"]}, 403)
        self.assertEqual(ann.items("/identities"), [{"user": "ann@c.test", "address": "ann@c.test", "kind": "account"}])
        ann.get("/identities?user=bob@c.test", 404)
        for client in ann, admin:
            client.patch("/limits/ann@c.test", {"recipients_day": 0}, 403)
            client.post("/queue/release", {"from": "ann@c.test"}, 403)

    def test_a_teams_senders_use_its_other_names_but_no_list_or_catch_all(self):
        ctl = self.server.ctl
        for tenant, domains in ("firm", ("firm.test", "büro.test", "shop.test")), ("rival", ("rival.test",)):
            ctl("tenant", "set", tenant)
            for domain in domains:
                self.operator.put(f"/domains/{domain}".replace("ü", "%C3%BC"), {"tenant": tenant, "pending": False, "no_dkim": True})
        ctl("domain", "alias", "büro.test", "firm.test")
        sender, reader, deputy = (self.new_user(f"{name}@firm.test") for name in ("sender", "reader", "deputy"))
        team = "info@firm.test"
        ctl("team", "add", team, sender)
        ctl("team", "add", team, reader, "--no-send")
        ctl("identity", "add", deputy, "sales@büro.test")
        for alias, *targets in (("sales@firm.test", team), ("orders@shop.test", "sales@firm.test"), ("all@firm.test", team, reader),
                                ("copy@firm.test", team, "a@far.test"), ("@firm.test", team), ("trap@rival.test", team),
                                ("trap@example.test", team), ("help@firm.test", team), ("help@büro.test", reader)):
            ctl("alias", "add", alias, *targets)
        second = "xn--bro-hoa.test"
        sales = ["sales@firm.test", f"Sales+x@{second}"]
        names = [team, f"info@{second}", *sales, "orders@shop.test"]
        others = ["all@firm.test", f"all@{second}", "copy@firm.test", "any@firm.test", f"any@{second}", "trap@rival.test", "trap@example.test",
                  f"help@{second}"]

        def usable(user, addresses):
            client = self.submission(user)
            return [a for a in addresses if client.rset() and client.mail(a)[0] == 250]
        self.assertEqual(usable(sender, names + others), names)
        self.assertEqual(usable(reader, names), [])
        self.assertEqual(usable(deputy, names), sales)
        ctl("alias", "add", "any@firm.test", team)
        self.submission(sender).sendmail("any@firm.test", [reader], b"From: orders@shop.test\r\n\r\nText\r\n")
        self.assertNotIn(b"Sender:", self.body_of(self.imap(reader, "INBOX"), 1))


class Many(TeamsCase):
    def test_a_team_that_would_be_too_large_is_not_changed(self):
        admin = self.office("large.test")
        users = [f"user{n}@large.test" for n in range(503)]
        self.server.ctl("account", "import", "-", "--format", "csv", stdin="address,password\n" + "".join(f"{user},{HASH}\n" for user in users))

        def refusal(*words):
            return self.server.ctl("team", "add", "all@large.test", *words, check=False).stderr
        self.assertIn("would have 503", refusal(*users))
        self.assertIn("at most 50000", refusal(*users[:500], *(word for n in range(100) for word in ("--folder", f"F{n}"))))
        admin.get("/users/all@large.test", 404)
        self.server.ctl("team", "add", "all@large.test", *users[:3])
        self.assertIn("would have 501", refusal(*users[2:501]))
        self.assertEqual(len(self.teams(admin)["all"]), 3)
        self.server.ctl("team", "add", "all@large.test", *users[:500], users[0])
        self.assertEqual(len(admin.items("/teams/all@large.test/members")), 500)

    def test_one_page_passes_over_many_users(self):
        admin = self.office("many.test", "ann")
        rows = "".join(f"user{n}@many.test,{HASH}\n" for n in range(25_000))
        self.server.ctl("account", "import", "-", "--format", "csv", stdin="address,password\n" + rows)
        admin.post("/teams/zoo@many.test/members", {"members": ["ann"]})
        begun = time.monotonic()
        self.assertEqual(admin.get("/teams"), {"items": [{"team": "zoo@many.test", "members": ["ann@many.test"]}], "next": None})
        print(f"listed in {time.monotonic() - begun:.3f} s")


class BelowLevel10(TeamsCase):
    settings = {"cluster.level_max": "9"}

    def test_teams_are_made_and_listed(self):
        admin = self.office("a.test", "ann")
        admin.post("/teams/help@a.test/members", {"members": ["ann"]})
        self.assertEqual(self.teams(admin), {"help": ["ann"]})
        admin.delete("/teams/help@a.test/members/ann")


if __name__ == "__main__":
    case.main()
