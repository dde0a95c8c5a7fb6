#!/usr/bin/env python3
"""Domains that are ordered as pending: where mail goes until DNS proves them, the proof, and the yielding to another tenant."""
# Covers: deploy/config/** deploy/admin/verbs/tenants deploy/admin/zone frontend/backend frontend/mail frontend/route storage/directory
# Covers: deploy/program/roles/storage

import email
import imaplib
import itertools
import json
import os
import signal
import smtplib
import subprocess
from unittest import mock

import api
import dns_lab
import pillarbox
import ports
import routing_case
from polling import eventually
from remote import Remote, Rule
from sending import make_message, transact
from tenants_e2e import HASH, PASSWORD

HOST = "mail.example.test"
STRANGER = "stranger@outside.test"


class Pending(api.ApiCase):
    """`real` is the server that a domain's MX record names. It has the same port as our own port 25, at another address."""
    interval = "200 ms"
    more_settings = {}

    @classmethod
    def setUpClass(cls):
        cls.dns = dns_lab.DnsLab(f"{HOST} A 127.0.0.1\nother-name.test A 127.0.0.1\nmx.real.test A 127.0.1.1\noutside.test MX 10 mx.real.test")
        cls.addClassCleanup(cls.dns.close)
        cls.port = ports.block()[0]
        cls.real = Remote(host="127.0.1.1", port=cls.port)
        cls.addClassCleanup(cls.real.close)
        cls.settings = {**cls.dns.settings(), "relay.enabled": "true", "relay.port": cls.port, "smtp.listen": f"127.0.0.1:{cls.port}",
                        "dns.proof_interval": cls.interval, "dns.timeout": "30 s", "limits.user_failed_percent": "0", **cls.more_settings}
        super().setUpClass()
        cls.server.ports["smtp"] = cls.port

    def tenant(self, name):
        """It has the proven domain NAME.test with the user u. Returns its client."""
        self.provider.put(f"/tenants/{name}", {})
        self.provider.put(f"/domains/{name}.test", {"tenant": name, "pending": False, "no_dkim": True})
        self.user(f"u@{name}.test")
        return self.api.client(self.provider.post("/tokens", {"name": name, "role": "tenant", "scope": name})["token"])

    def order(self, domain, tenant, want=201, **members):
        return self.provider.put(f"/domains/{domain}", {"tenant": tenant, "pending": True, "no_dkim": True, **members}, want)

    def user(self, address):
        self.provider.put(f"/users/{address}", {"password_hash": HASH}, 201)
        return address

    def state(self, domain):
        shown = self.provider.get(f"/domains/{domain}")
        return shown["tenant"], shown["pending"]

    def await_state(self, domain, tenant, pending=False):
        eventually(lambda: self.state(domain) == (tenant, pending), f"{domain} to be {tenant}'s")

    def publish(self, *records):
        self.dns.publish("\n".join(f'{r["record_name"]} TXT "{r["record_value"]}"' for r in records))

    def await_rounds(self, domain):
        """Until a round that began after this call has ended."""
        def asked():
            return self.dns.questions().count(f"_pillarbox-claim.{domain}. TXT")
        before = asked()
        eventually(lambda: asked() >= before + 3, "rounds of the search")

    def send(self, sender, to, *options, author=None):
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], local_hostname="client.example.test") as c:
            c.login(sender, PASSWORD)
            self.assertRegex(transact(c, sender, [to], make_message(author or sender, f"To: {to}\r\n"), *options), "^250 ")

    def arrive(self, to, sender=STRANGER):
        return transact(self.smtp(), sender, [to], make_message(sender, f"To: {to}\r\n"))

    def inbox(self, user):
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as c:
            c.login(user, PASSWORD)
            c.select("INBOX")
            return [email.message_from_bytes(self.body_of(c, uid)) for uid in self.uids(c)]

    def count(self, user):
        return self.provider.get(f"/users/{user}")["used_messages"]

    def aside(self, tenant, domain):
        name, = [d["domain"] for d in self.provider.items(f"/domains?tenant={tenant}") if d["domain"].startswith(domain + ".")]
        self.assertRegex(name, r"\.[0-9a-f]{8}\.invalid$")
        return name


class Mail(Pending):
    def test_other_customers_mail_follows_the_mx_on_every_way(self):
        holder, other = self.tenant("holder"), self.tenant("other")
        self.dns.publish("taken.test MX 10 mx.real.test")
        self.order("taken.test", "holder")
        ann = self.user("ann@taken.test")
        holder.put("/aliases/@taken.test", {"targets": [ann]})

        self.send("u@other.test", "direct@taken.test")
        self.send("u@other.test", ann, author="visitor@taken.test")  # as a contact form writes
        other.put("/aliases/list@other.test", {"targets": ["listed@taken.test", "u@other.test"]})
        self.send("u@other.test", "list@other.test")
        self.server.ctl("domain", "add", "second.test", "--no-dkim")
        self.server.ctl("domain", "alias", "second.test", "taken.test")
        self.assertRegex(self.arrive("aliased@second.test"), "^250 ")
        other.put(f"/users/{self.user('forwards@other.test')}/forward", {"targets": ["forwarded@taken.test"], "keep_copy": False})
        self.assertRegex(self.arrive("forwards@other.test", "bounced@taken.test"), "^250 ")
        self.assertRegex(self.arrive(self.real.wait_messages(1, to="forwarded@taken.test")[0].sender, ""), "^250 ")
        script = 'require ["vacation", "enotify"]; redirect "redirected@taken.test"; notify "mailto:notified@taken.test"; vacation "Away.";'
        self.server.ctl("sieve", "put", self.user("script@other.test"), "--activate", stdin=script)
        self.deliver("script@other.test", make_message("answered@taken.test", "To: script@other.test\r\n"), "answered@taken.test")
        for name in ("direct", "ann", "listed", "aliased", "bounced", "redirected", "notified", "answered"):
            self.real.wait_messages(1, to=f"{name}@taken.test")
        self.assertEqual(self.count(ann), 0)
        self.assertNotIn("taken.test", json.dumps(holder.items("/trace")))

        holder.put("/aliases/own@holder.test", {"targets": [ann]})
        for sender in (ann, "u@holder.test"):
            self.send(sender, ann)
        for address in (ann, "anybody@taken.test", "own@holder.test"):
            self.assertRegex(self.arrive(address), "^250 ")
        eventually(lambda: self.count(ann) == 5, "the customer's own mail, and that of port 25")

    def test_a_dsn_for_the_real_owners_user_follows_the_mx(self):
        self.tenant("squats")
        self.tenant("fails").put("/aliases/gone@fails.test", {"targets": ["gone@outside.test"]})
        self.dns.publish('sender.test MX 10 mx.real.test\nsender.test TXT "v=spf1 ip4:127.0.0.1 -all"')
        self.order("sender.test", "squats")
        self.user("ann@sender.test")
        self.real.rules.append(Rule("RCPT", "550 5.1.1 no such user", match="gone@"))
        self.assertRegex(self.arrive("gone@fails.test", "ann@sender.test"), "^250 ")
        self.assertEqual(self.real.wait_messages(1, to="ann@sender.test")[0].sender, "")
        self.assertEqual(self.count("ann@sender.test"), 0)

    def test_nothing_is_signed_until_the_txt_record_has_proven_it(self):
        t = self.tenant("signs")
        ordered = self.order("signed-later.test", "signs", no_dkim=False)
        ann = self.user("ann@signed-later.test")
        t.put("/aliases/away@signed-later.test", {"targets": ["sealed@outside.test"]})
        record, = [r for r in t.items("/domains/signed-later.test/dns") if r["purpose"] == "claim"]
        claim = t.post("/domain-claims", {"domain": "signed-later.test"}, 200)
        self.assertEqual({(r["record_name"], r["record_value"]) for r in (ordered, claim, *t.items("/domain-claims"))}, {(record["name"], record["value"])})
        self.assertFalse(claim["granted"])

        def signatures(n):
            self.send(ann, "signed@outside.test")
            self.arrive("away@signed-later.test")
            sent, forwarded = (self.real.wait_messages(n, to=to)[-1].data for to in ("signed@outside.test", "sealed@outside.test"))
            return b"DKIM-Signature" in sent, b"ARC-Seal" in forwarded
        self.assertEqual(signatures(1), (False, False))
        self.publish(ordered)
        self.await_state("signed-later.test", "signs")
        numbers = itertools.count(2)
        eventually(lambda: signatures(next(numbers)) == (True, True), "signatures")
        self.assertEqual(t.items("/domain-claims"), [])
        self.assertFalse(self.order("signed-later.test", "signs", 200)["pending"])

    def test_an_mx_record_proves_only_what_nobody_else_wants(self):
        self.tenant("first")
        second = self.tenant("second-one")
        for domain in ("alone.test", "ordered.test", "applied.test", "billed.test", "claimed.test"):
            self.order(domain, "first")
            self.user(f"ann@{domain}")
        self.assertEqual(self.order("ordered.test", "second-one", 409)["code"], "domain_taken")
        billing = self.api.client(self.provider.post("/tokens", {"name": "billing", "role": "provider", "domain_moves": False})["token"])
        self.assertEqual(billing.put("/domains/billed.test", {"tenant": "second-one"}, 409, {"If-None-Match": "*"})["code"], "domain_taken")
        document = {"tenant": "second-one", "domains": [{"domain": "applied.test", "pending": True}]}
        self.assertIn("has a claim", self.server.ctl("apply", "-", "--write", stdin=json.dumps(document), check=False).stderr)
        second.post("/domain-claims", {"domain": "claimed.test"}, 201)
        self.dns.publish("\n".join(f"{name}.test MX 10 {HOST}" for name in ("alone", "ordered", "applied", "billed", "claimed")))
        self.await_state("alone.test", "first")
        self.await_rounds("ordered.test")
        self.assertEqual([self.state(d) for d in ("ordered.test", "applied.test", "billed.test", "claimed.test")], [("first", True)] * 4)
        self.assertEqual(self.order("alone.test", "second-one", 409)["code"], "domain_taken")

        self.order("by-address.test", "first")
        self.user("ann@by-address.test")
        self.dns.publish("by-address.test MX 10 other-name.test")
        for user in ("ann@ordered.test", "ann@by-address.test"):  # the MX record leads to our own port 25
            self.send("u@second-one.test", user)
            eventually(lambda: self.count(user), "the message")
            self.assertEqual(len(self.inbox(user)[0].get_all("Received")), 2)
        second.delete("/domain-claims/claimed.test")
        self.await_state("claimed.test", "first")

    def test_an_order_that_opens_no_claim_ends_the_proof_by_mx_too(self):
        self.tenant("early"), self.tenant("at-limit"), self.tenant("by-apply")
        many = self.tenant("many-claims")
        self.provider.patch("/tenants/at-limit", {"limits": {"domains": 1}})
        for n in range(20):
            many.post("/domain-claims", {"domain": f"wish{n}.test"}, 201)
        domains = [f"rival{n}.test" for n in range(5)]
        first = [self.order(domain, "early") for domain in domains][0]
        for domain, tenant in zip(domains, (None, "at-limit", "many-claims")):
            self.order(domain, tenant, 409)
        self.assertIn("for another owner", self.server.ctl("domain", "add", domains[3], "--pending", check=False).stderr)
        billing = self.api.client(self.provider.post("/tokens", {"name": "applies", "role": "provider", "domain_moves": False})["token"])
        billing.post("/apply", {"tenant": "by-apply", "domains": [{"domain": domains[4]}]}, 409)
        self.dns.publish("\n".join(f"{domain} MX 10 {HOST}" for domain in domains))
        self.await_rounds(domains[0])
        self.assertEqual([self.state(d) for d in domains], [("early", True)] * 5)
        self.assertIn(domains[0], self.server.ctl("claim", "list").stdout)

        self.publish(first)
        self.await_state(domains[0], "early")
        self.provider.delete(f"/domains/{domains[1]}")
        self.order(domains[1], "early")
        self.await_state(domains[1], "early")

    def test_another_customers_wildcard_or_cname_proves_no_subdomain(self):
        self.tenant("wild"), self.tenant("plain"), self.tenant("below")
        self.dns.publish(f"*.wild.test MX 10 {HOST}\nplain.test MX 10 {HOST}\nwww.plain.test CNAME plain.test\nown.plain.test MX 10 {HOST}")
        borrowed = ("pay.wild.test", "deep.pay.wild.test", "www.plain.test")
        for domain in (*borrowed, "own.plain.test"):
            self.order(domain, "below")
        self.order("mine.wild.test", "wild")
        self.await_state("own.plain.test", "below")
        self.await_state("mine.wild.test", "wild")
        self.await_rounds(borrowed[0])
        self.assertEqual([self.state(d) for d in borrowed], [("below", True)] * 3)

    def test_only_a_provider_declares_it_proven(self):
        t = self.tenant("stays")
        self.order("stays2.test", "stays")
        self.assertTrue(t.put("/domains/stays2.test", {"no_dkim": True, "dmarc": "reject"})["pending"])
        self.assertTrue(t.put("/domains/stays2.test", {**t.get("/domains/stays2.test"), "no_dkim": True})["pending"])
        self.assertEqual(t.patch("/domains/stays2.test", {"pending": False}, 403)["field"], "pending")
        self.server.ctl("domain", "add", "stays2.test")
        self.provider.post("/domains/stays2.test/rename", {"to": "stays3.test", "no_alias": True})
        self.assertEqual(self.state("stays3.test"), ("stays", True))
        self.assertIn("stays3.test\tpending\n", self.server.ctl("domain", "list").stdout)
        self.assertEqual([d.get("pending") for d in json.loads(self.server.ctl("domain", "list", "--tenant", "stays", "--json").stdout)], [None, True])

        saved = json.loads(self.server.ctl("tenant", "state", "stays").stdout)
        self.assertEqual([d.get("pending") for d in saved["domains"]], [None, True])
        saved["domains"].append({"domain": "stays4.test", "pending": True, "no_dkim": True})
        self.assertFalse(self.provider.patch("/domains/stays3.test", {"pending": False})["pending"])
        self.server.ctl("apply", "-", "--write", stdin=json.dumps(saved))
        self.assertEqual([self.state(d) for d in ("stays3.test", "stays4.test")], [("stays", False), ("stays", True)])
        self.assertEqual(self.order("localhost", "stays", 422)["field"], "domain")

    def test_it_yields_to_another_tenants_record_and_hands_nothing_over(self):
        former, owner, third = self.tenant("former"), self.tenant("owner"), self.tenant("third")
        self.provider.patch("/tenants/former", {"limits": {"domains": 2, "aliases": 3}})
        self.order("shop.test", "former", no_dkim=False)
        ann = self.user("ann@shop.test")
        for client, alias in ((former, "@shop.test"), (former, "info@shop.test"), (former, "own@former.test"), (third, "to@third.test")):
            client.put(f"/aliases/{alias}", {"targets": [ann]})
        keys = {r["value"] for r in former.items("/domains/shop.test/dns") if r["purpose"] == "DKIM"}
        administrator = self.api.token("domain", "shop.test")
        self.assertRegex(self.arrive(ann), "^250 ")
        self.real.rules.append(Rule("RCPT", "451 4.3.0 later", match="late@"))
        self.send(ann, "late@outside.test")

        refusal = self.order("shop.test", "owner", 409)
        claim, = owner.items("/domain-claims")
        self.assertIn(claim["record_value"], refusal["detail"])
        self.publish(claim)
        self.await_state("shop.test", "owner")
        self.server.await_log('"event":"domain.yielded"')

        aside = self.aside("former", "shop.test")
        self.assertEqual([a["alias"] for a in owner.items("/aliases")] + [u["user"] for u in owner.items("/users")], ["u@owner.test"])
        self.assertEqual({a["alias"]: a["targets"] for a in former.items("/aliases")},
                         {name: [f"ann@{aside}"] for name in (f"@{aside}", f"info@{aside}", "own@former.test")})
        self.assertEqual(third.get("/aliases/to@third.test")["targets"], [ann])
        new_keys = {r["value"] for r in owner.items("/domains/shop.test/dns") if r["purpose"] == "DKIM"}
        self.assertEqual((len(new_keys), keys & new_keys), (2, set()))
        administrator.get("/domains/shop.test", 401)
        self.assertEqual(owner.items("/domain-claims") + owner.items("/queue"), [])

        self.user(ann)
        self.server.ctl("queue", "bounce", "--to", "late@outside.test")
        eventually(lambda: len(self.inbox(f"ann@{aside}")) == 2, "the DSN for the former owner's user")
        self.assertEqual((self.count(ann), owner.items("/trace")), (0, []))
        self.assertRegex(self.arrive("info@shop.test"), "^550 ")
        self.send("u@third.test", "to@third.test")
        self.assertEqual((len(self.inbox(ann)), self.count(f"ann@{aside}")), (1, 2))


class Authors(Pending):
    """The tenant `holder` has ordered domains whose real owners publish p=reject. All recipients enforce DMARC."""
    interval = "1 d"

    def contest(self, name):
        """Returns a user of the pending domain, one of a proven domain of the same tenant, and one of another tenant."""
        self.dns.publish(f'_dmarc.{name}.test TXT "v=DMARC1; p=reject"')
        for tenant in (f"{name}-holder", f"{name}-other"):
            self.tenant(tenant).patch(f"/domains/{tenant}.test", {"dmarc": "reject"})
        self.order(f"{name}.test", f"{name}-holder", dmarc="reject")
        return self.user(f"ceo@{name}.test"), f"u@{name}-holder.test", f"u@{name}-other.test"

    def submit(self, user, to, message):
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], local_hostname="client.example.test") as c:
            c.login(user, PASSWORD)
            return transact(c, user, to, message)

    def script(self, user, text):
        self.server.ctl("sieve", "put", user, "--activate", stdin=text)

    def results(self, user, n):
        eventually(lambda: self.count(user) == n, f"{n} messages of {user}")
        return ["dmarc=fail" in m.get("Authentication-Results", "") for m in self.inbox(user)]

    def test_the_login_proves_the_author_only_to_the_own_tenant(self):
        ceo, colleague, other = self.contest("bank")
        self.provider.put("/aliases/info@bank.test", {"targets": [colleague]})
        self.provider.put("/aliases/away@bank.test", {"targets": [other]})
        for user, to, author in ((ceo, other, ceo), (ceo, "away@bank.test", ceo), (colleague, other, "info@bank.test")):
            self.assertRegex(self.submit(user, [to], make_message(author)), "^550 5.7.26 ")
        for to in (ceo, colleague):
            self.send(ceo, to)
            self.assertEqual(self.results(to, 1), [False])
        self.send(colleague, other)

        self.provider.patch("/domains/bank-other.test", {"dmarc": "mark"})
        eventually(lambda: self.submit(ceo, [other], make_message(ceo)).startswith("250 "), "the milder setting")
        self.assertRegex(self.submit(ceo, [other, "elsewhere@outside.test"], b"Subject: we add From\r\n\r\nHello.\r\n"), "^250 ")
        self.provider.patch("/domains/bank.test", {"pending": False})
        self.send(ceo, other)
        self.assertEqual(self.results(other, 4), [False, True, True, False])

    def test_what_scripts_send_in_its_name_is_checked_for_other_customers(self):
        ceo, colleague, other = self.contest("shop")
        self.provider.patch("/domains/shop-other.test", {"dmarc": "mark"})
        both = f'redirect "{other}"; redirect "{colleague}";'
        self.script(self.user("passes@shop-holder.test"), both)
        self.send(ceo, "passes@shop-holder.test")
        self.script(self.user("writes@shop.test"), f'require "editheader"; deleteheader "From"; addheader "From" "writes@shop.test"; {both}')
        self.send(colleague, "writes@shop.test")
        self.script(ceo, f'require ["vacation", "enotify"]; vacation "Away."; notify "mailto:{other},{colleague}";')
        self.deliver(ceo, make_message(other, f"To: {ceo}\r\n"), other)
        self.assertEqual((self.results(other, 4), self.results(colleague, 3)), ([True] * 4, [False] * 3))

    def test_scheduled_mail_is_still_checked_when_the_domain_is_gone(self):
        ceo, colleague, other = self.contest("gone")
        self.provider.put("/aliases/info@gone.test", {"targets": [colleague]})
        self.provider.patch("/domains/gone-other.test", {"dmarc": "mark"})
        self.script(colleague, f'redirect "{other}";')
        self.server.ctl("queue", "stop")
        self.send(colleague, colleague, "HOLDFOR=2", author="info@gone.test")
        self.server.ctl("domain", "remove", "gone.test", "--recursive")
        self.server.ctl("queue", "start")
        self.assertEqual(self.results(other, 1), [True])


class Renames(Pending):
    interval = "1 d"

    def test_other_customers_aliases_and_grants_do_not_follow_a_pending_name(self):
        holder, third = self.tenant("holder"), self.tenant("third")
        self.order("theirs.test", "holder")
        self.order("next.test", "holder")
        targets = [self.user("ann@theirs.test"), self.user("bob@theirs.test"), "u@holder.test"]
        holder.put("/aliases/own@holder.test", {"targets": targets})
        third.put("/aliases/to@third.test", {"targets": targets})
        self.server.ctl("identity", "add", "u@third.test", "@theirs.test")

        self.server.ctl("user", "rename", "ann@theirs.test", "ann@holder.test")
        self.server.ctl("domain", "rename", "theirs.test", "holder.test", "--no-alias")
        self.server.ctl("domain", "rename", "holder.test", "next.test")
        self.assertEqual(third.get("/aliases/to@third.test")["targets"], targets)
        self.assertNotRegex(self.server.ctl("identity", "list", "u@third.test").stdout, "holder|next")
        self.assertEqual(holder.get("/aliases/own@next.test")["targets"], ["ann@next.test", "bob@next.test", "u@next.test"])
        self.assertRegex(self.arrive("u@holder.test"), "^250 ")
        eventually(lambda: self.count("u@next.test"), "the message for the old address")

    def test_no_old_address_comes_to_lead_to_a_strangers_server(self):
        self.dns.publish("new.test MX 10 mx.real.test\nold.test MX 10 mx.real.test")
        self.server.ctl("domain", "add", "old.test", "--pending", "--no-dkim")
        self.server.ctl("domain", "add", "new.test", "--pending", "--no-dkim")
        self.provider.put("/aliases/info@old.test", {"targets": [self.user("ann@old.test")]})
        for new in ("new.test", "newer.test"):
            self.assertIn("--no-alias", self.server.ctl("domain", "rename", "old.test", new, check=False).stderr)
        for options in ((), ("--no-alias",)):
            self.assertIn("MX records", self.server.ctl("user", "rename", "ann@old.test", "ann@new.test", *options, check=False).stderr)
        self.provider.get("/domains/newer.test", 404)

    def test_a_rename_and_an_import_can_add_their_domains_as_pending(self):
        self.tenant("renames")
        self.provider.post("/domains/renames.test/rename", {"to": "chosen.test", "pending": True})
        self.assertEqual([self.state(d) for d in ("renames.test", "chosen.test")], [("renames", False), ("renames", True)])
        table = "address,password_hash\n" + "".join(f'ann@{domain},"{HASH}"\n' for domain in ("imported.test", "bücher.test", "renames.test"))
        self.server.ctl("account", "import", "-", "--create-domains", "--pending", stdin=table)
        self.assertEqual([self.state(d)[1] for d in ("imported.test", "xn--bcher-kva.test", "renames.test")], [True, True, False])
        self.assertEqual(self.count("ann@xn--bcher-kva.test"), 0)

    def test_mail_stays_here_while_a_domain_without_a_tenant_is_renamed(self):
        self.dns.publish("from.test MX 10 mx.real.test\nto.test MX 10 mx.real.test")
        self.server.ctl("domain", "add", "from.test", "--pending", "--no-dkim")
        self.provider.put("/aliases/info@from.test", {"targets": [self.user("ann@from.test")]})
        for n in range(1, 20):  # each run gets further, until the alias has moved and the user has not
            with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{n}"):
                self.server.ctl("domain", "rename", "from.test", "to.test", "--no-alias", check=False)
            if self.provider.get("/aliases/info@from.test")["targets"] == ["info@to.test"]:
                break
        self.assertRegex(self.arrive("info@from.test"), "^250 ")
        self.send("ann@from.test", "info@to.test")
        self.server.ctl("domain", "rename", "from.test", "to.test", "--no-alias")
        eventually(lambda: self.count("ann@to.test") == 2, "both messages")


class Interrupted(Pending):
    interval = "1 d"

    def contest(self, domain):
        """The former owner has a user with mail, and a catch-all. Returns the claim of the real one."""
        self.order(domain, "former")
        self.provider.put(f"/aliases/@{domain}", {"targets": [self.user(f"ann@{domain}")]})
        self.deliver(f"ann@{domain}", make_message())
        return self.provider.post("/domain-claims", {"domain": domain, "tenant": "owner"}, 201)

    def claim(self, domain, fault):
        with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{fault}"):
            return subprocess.Popen([self.server.program, "ctl", "--data", self.server.data, *pillarbox.options_for(self.server.program, self.dns.settings()),
                                     "claim", "add", domain, "--tenant", "owner"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def test_a_yielding_that_is_killed_at_any_write_is_finished_without_asking(self):
        self.tenant("former"), self.tenant("owner")
        domains = [f"d{n}.test" for n in range(1, 31)]
        for n, domain in enumerate(domains, 1):
            self.publish(self.contest(domain))
            status = self.claim(domain, n).wait(pillarbox.CTL_S)
            if n > 1:  # the mail is the new owner's from the first write on
                self.assertRegex(self.arrive(f"ann@{domain}"), "^451 " if self.state(domain) == ("former", True) else "^550 ")
            if status == 0:
                break
            self.assertEqual(status, -signal.SIGKILL)
        self.assertTrue(8 < n < len(domains), n)

        self.publish(self.contest("stalled.test"))
        stalled = self.claim("stalled.test", "2:stop")
        self.addCleanup(stalled.kill)
        self.assertTrue(os.WIFSTOPPED(os.waitpid(stalled.pid, os.WUNTRACED)[1]))
        self.assertTrue(self.provider.post("/domain-claims", {"domain": "stalled.test", "tenant": "owner"})["granted"])
        self.user("new@stalled.test")
        stalled.send_signal(signal.SIGCONT)
        stalled.wait(pillarbox.CTL_S)
        self.assertEqual([u["user"] for u in self.provider.items("/users?domain=stalled.test")], ["new@stalled.test"])

        self.api.stop()
        self.server.kill9()
        self.assertEqual(self.server.check()[0], 0)
        self.server.settings["dns.proof_interval"] = "200 ms"
        self.server.restart()
        self.api.start()
        for domain in domains[:n]:
            self.await_state(domain, "owner")
            eventually(lambda: len(self.provider.items(f"/domains/{domain}/dkim")) == 2, "the new owner's keys")
            shown = self.provider.get(f"/domains/{domain}")
            self.assertEqual((shown["users"], shown["aliases"]), (0, 0))
            aside = self.aside("former", domain)
            self.assertEqual((len(self.inbox(f"ann@{aside}")), self.provider.get(f"/aliases/@{aside}")["targets"]), (1, [f"ann@{aside}"]))
        eventually(lambda: not self.provider.items("/domain-claims"), "the end of the claims")


class Restored(Pending):
    interval = "1 d"

    def test_orders_and_claims_go_on_in_a_restored_cluster(self):
        self.tenant("holder"), self.tenant("rival")
        domains = ("by-txt.test", "by-mx.test", "ordered.test", "yields.test")
        backup, data = (os.path.join(self.server.folder, name) for name in ("backup", "restored"))
        first = self.order(domains[0], "holder")
        self.server.ctl("backup", backup)
        for domain in domains[1:]:
            self.order(domain, "holder")
        self.deliver(self.user("ann@yields.test"), make_message())
        self.order("ordered.test", None, 409)
        claim = self.provider.post("/domain-claims", {"domain": "yields.test", "tenant": "rival"}, 201)
        self.server.ctl("backup", backup, "--incremental")
        subprocess.run([self.server.program, "ctl", "--data", data, "restore", "--from", backup], check=True, capture_output=True)

        restored = pillarbox.Server({**self.dns.settings(), "data_dir": data, "hostname": HOST, "dns.proof_interval": "200 ms"}, split=False)
        self.addCleanup(restored.abandon)
        restored.start()

        def states():
            return [(d["tenant"], d["pending"]) for d in (json.loads(restored.ctl("domain", "show", name, "--json").stdout) for name in domains)]
        self.assertEqual(states(), [("holder", True)] * 4)
        self.dns.publish("\n".join(f"{domain} MX 10 {HOST}" for domain in domains[1:]))
        self.await_rounds("ordered.test")
        self.publish(first, claim)
        eventually(lambda: states() == [("holder", False), ("holder", False), ("holder", True), ("rival", False)], "the proofs")
        ann, = [u for u in restored.ctl("user", "list").stdout.split() if u.startswith("ann@yields.test.")]
        self.assertEqual(json.loads(restored.ctl("user", "show", ann, "--json").stdout)["used_messages"], 1)
        restored.stop()


class Level9(api.ApiCase):
    settings = {"cluster.level_max": "9"}

    def test_an_order_as_pending_is_refused_and_adds_nothing(self):
        self.provider.put("/tenants/early", {})
        self.assertEqual(self.provider.put("/domains/early.test", {"tenant": "early", "pending": True}, 409)["code"], "unsupported")
        self.assertIn("older version", self.server.ctl("domain", "add", "early.test", "--pending", check=False).stderr)
        self.provider.get("/domains/early.test", 404)
        self.assertFalse(self.provider.put("/domains/early.test", {"tenant": "early", "pending": False, "no_dkim": True}, 201)["pending"])


if __name__ == "__main__":
    routing_case.main()
