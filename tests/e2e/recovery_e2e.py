#!/usr/bin/env python3
"""Invitations, recovery addresses and forgotten passwords."""
# Covers: deploy/admin/api deploy/admin/verbs/recovery deploy/admin/verbs/cmd frontend/mail frontend/route

import concurrent.futures
import contextlib
import email
import email.policy
import imaplib
import itertools
import json
import os
import re
import signal
import smtplib
import subprocess
import tempfile

import api
import dkim_verify
import dns_lab
import older
import ports
import routing_case
from polling import eventually
from remote import Remote, Rule
from tenants_e2e import HASH, PASSWORD
from tokens_e2e import code_of
from wall_clock import WallClock

HOST = "mail.example.test"
URL = "https://panel.example.test/mail"
NEW = "seven green herons"
NUMBERS = itertools.count(1)


def parsed(data: bytes):
    return email.message_from_bytes(data, policy=email.policy.default)


def link_in(text: str) -> str:
    return re.search(re.escape(URL) + r"/\S*#account=([0-9a-f]+)", text)[1]


class Case(api.ApiCase):
    """Each test has a tenant with the user ann, whose private address `home` is at the server `remote`."""

    api_settings = {"api.trusted_proxies": "127.0.0.1"}

    @classmethod
    def setUpClass(cls):
        cls.dns = dns_lab.DnsLab(f"{HOST} A 127.0.0.1\nother-name.test A 127.0.0.1\nmx.home.test A 127.0.1.1\nhome.test MX 10 mx.home.test")
        cls.addClassCleanup(cls.dns.close)
        port = ports.block()[0]
        cls.remote = Remote([Rule("RCPT", "550 5.1.1 unknown", match="gone@"), Rule("RCPT", "451 4.7.1 later", match="busy@")], host="127.0.1.1", port=port)
        cls.addClassCleanup(cls.remote.close)
        cls.settings = {**cls.dns.settings(), "relay.enabled": "true", "relay.port": port, "smtp.listen": f"127.0.0.1:{port}", "api.url": URL}
        super().setUpClass()

    def setUp(self):
        super().setUp()
        self.tenant, self.domain, self.ann = self.customer()
        self.at, self.home = f"/users/{self.ann}", f"{self.tenant}@home.test"
        self.admin = self.token("domain", self.domain)
        self.stranger = self.api.client(headers={"X-Forwarded-For": f"192.0.2.{next(NUMBERS)}", "Host": "other.test"})

    def customer(self, **members):
        name = f"t{next(NUMBERS)}"
        self.provider.put(f"/tenants/{name}", {})
        self.provider.put(f"/domains/{name}.test", {"tenant": name, "pending": False, "no_dkim": True, **members})
        return name, f"{name}.test", self.user(f"ann@{name}.test")

    def user(self, address):
        self.provider.put(f"/users/{address}", {"password_hash": HASH})
        return address

    def token(self, role, scope):
        return self.api.client(self.provider.post("/tokens", {"name": role, "role": role, "scope": scope})["token"])

    def invite(self, by=None, user=None, **members):
        return link_in((by or self.admin).post(f"/users/{user or self.ann}/invitation", members, 201)["url"])

    def mailed(self, to, action):
        """The link that the action sends to the other server."""
        n = len(self.remote.messages_to(to))
        action()
        return link_in(parsed(self.remote.wait_messages(n + 1, to=to)[n].data).get_content())

    def add(self, to, want=200):
        return self.provider.post(f"{self.at}/recovery", {"to": to, "password": PASSWORD}, want)

    def confirm(self, to):
        self.stranger.post("/recovery/confirm", {"link": self.mailed(to, lambda: self.add(to))})

    def ask(self, address=None):
        self.stranger.post("/recovery", {"address": address or self.ann})

    def reset_link(self):
        return self.mailed(self.home, self.ask)

    def unsent(self, why, address=None):
        before = self.api.log().count(why)
        self.ask(address)
        eventually(lambda: self.api.log().count(why) > before, why)

    def works(self, *links):
        return [{200: True, 401: False}[self.stranger.call("POST", "/recovery/check", {"link": link}).status] for link in links]

    def choose(self, link, password=NEW, want=200, **more):
        return self.stranger.post("/recovery/password", {"link": link, "password": password, **more}, want)

    def shown(self):
        return self.provider.get(f"{self.at}/recovery")

    def signed_in(self, user):
        console = {"X-Pillarbox-Console": "1"}
        cookie = self.stranger.call("POST", "/login", {"address": user, "password": PASSWORD}, console).headers["Set-Cookie"]
        return self.api.client(headers={**console, "Cookie": cookie.split(";")[0]})

    def publish_keys(self, domain):
        lines = self.server.ctl("domain", "dns", domain).stdout.splitlines()
        self.dns.publish("\n".join(line.replace(". IN ", " ") for line in lines if "._domainkey." in line and not line.startswith(";")))

    def promote(self):
        self.server.ctl("admin", "set", self.ann, "--role", "tenant", "--scope", self.tenant)

    def inbox(self, user, count, password=PASSWORD):
        eventually(lambda: self.provider.get(f"/users/{user}")["used_messages"] == count, f"{count} messages for {user}")
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as c:
            c.login(user, password)
            c.select("INBOX")
            return [parsed(self.body_of(c, uid)) for uid in self.uids(c)]

    def logs_in(self, user, password):
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as c, contextlib.suppress(imaplib.IMAP4.error):
            return c.login(user, password)[0] == "OK"
        return False

    def equip(self, user):
        """Gives the user a forward and a share, and returns a new application password."""
        self.admin.put(f"/users/{user}/forward", {"targets": ["former@home.test"], "keep_copy": True})
        self.admin.put(f"/users/{user}/shares/{self.user(f'guest@{self.domain}')}", {"folder": "INBOX", "rights": "lr"})
        return self.admin.post(f"/users/{user}/app-passwords", {"name": "phone"})["password"]

    def suspended(self, user):
        return [item["kind"] for item in self.admin.items(f"/users/{user}/suspended")]

    def audited(self, *words):
        eventually(lambda: all(word in str(self.admin.items("/audit")) for word in words), f"audit lines with {words}")

    def await_failure(self, to):
        eventually(lambda: "failed" in str(self.provider.items(f"/trace?to={to}")), f"the mail to {to} to fail")


class Links(Case):
    def test_a_user_without_a_password_is_invited_and_the_link_works_once(self):
        bob = f"bob@{self.domain}"
        self.admin.put(f"/users/{bob}", {})
        replaced = self.invite(user=bob)
        link = self.mailed(self.home, lambda: self.invite(user=bob, to=self.home, language="de-AT"))
        self.assertEqual(parsed(self.remote.messages_to(self.home)[0].data)["Subject"], f"Ihr Postfach {bob} ist bereit")
        self.assertEqual(self.works(replaced, link, link), [False, True, True])
        for weak in "password", bob:
            self.assertEqual(self.provider.post("/recovery/password", {"link": link, "password": weak}, 422)["code"], "common_password")
        self.stranger.post("/recovery/confirm", {"link": link}, 401)
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            ends = list(pool.map(lambda n: self.stranger.call("POST", "/recovery/password", {"link": link, "password": f"{NEW} {n}"}).status, range(3)))
        self.assertEqual(sorted(ends), [200, 401, 401])
        self.assertEqual(self.inbox(bob, 0, f"{NEW} {ends.index(200)}"), [])
        self.audited("user invite", "invitation-link")

    def test_a_forgotten_password_is_set_through_the_confirmed_address(self):
        own = self.token("user", self.ann)
        own.post(f"{self.at}/recovery", {"to": self.home}, 422)
        self.assertEqual(own.post(f"{self.at}/recovery", {"to": self.home, "password": "wrong"}, 403)["code"], "wrong_password")
        link = self.mailed(self.home, lambda: self.add(self.home))
        self.choose(link, want=401)
        self.unsent("no confirmed recovery address")
        for want in 200, 401:
            self.stranger.post("/recovery/confirm", {"link": link}, want)
        first, second = self.reset_link(), self.reset_link()
        self.choose(first)
        self.assertEqual(self.works(first, second), [False, False])
        self.assertCountEqual([m["Subject"] for m in self.inbox(self.ann, 2, NEW)], ["Your recovery address has changed", "Your password has changed"])
        own.post(f"{self.at}/recovery/remove", {"password": PASSWORD}, 403)
        own.post(f"{self.at}/recovery/remove", {"password": NEW})
        self.audited("recovery add", "recovery confirm", "recovery password", "recovery remove")
        self.assertIn("link=reset", self.server.ctl("audit", "list", "--json").stdout)
        self.assertIsNone(self.shown()["recovery_address"])

    def test_strangers_learn_nothing_and_end_no_link(self):
        self.confirm(self.home)
        links = [self.reset_link() for _ in range(3)]
        self.unsent("too many links")
        self.assertEqual(self.works(*links), [True] * 3)
        for address in f"nobody@{self.domain}", "a@unknown.test", "no address", "x" * 5000:
            self.ask(address)
        self.assertNotIn(True, self.works("0", "zz" * 30, links[0][:40], links[0] + "00", "0" * 40 + links[0][40:], "61" * 600))
        ends = [self.stranger.call("POST", "/recovery", {"address": "a@unknown.test"}).status for _ in range(26)]
        self.assertEqual((ends[21], ends[-1]), (200, 429))

    def test_a_reset_needs_the_second_factor(self):
        self.confirm(self.home)
        own = self.token("user", self.ann)
        secret = own.post("/me/totp", {"password": PASSWORD})["secret"]
        own.post("/me/totp/confirm", {"code": code_of(secret)})
        code = own.post("/me/totp/recovery-codes", {"password": PASSWORD})["recovery_codes"][0]
        link = self.reset_link()
        self.assertEqual([self.choose(link, want=401, code=c)["code"] for c in (None, "1")], ["totp_required", "totp_wrong"])
        self.choose(link, "short", 422, code=code)
        self.choose(link, code=code)
        link = self.reset_link()
        for _ in range(4):
            self.choose(link, want=401, code="1")
        self.choose(link, want=429, code=code_of(secret, 1))

    def test_links_end_with_what_they_were_made_for(self):
        other = self.customer()[0]
        changes = {
            "password": lambda: self.provider.patch(self.at, {"password": NEW}),
            "disabled": lambda: [self.provider.patch(self.at, {"disabled": d}) for d in (True, False)],
            "owner": lambda: [self.operator.patch(f"/domains/{self.domain}", {"move": True, "tenant": t}) for t in (other, self.tenant)],
            "renamed": lambda: (self.provider.post(f"{self.at}/rename", {"to": f"anna@{self.domain}", "no_alias": True}), self.user(self.ann)),
            "removed": lambda: (self.provider.delete(self.at, (200, 204)), self.user(self.ann)),
            "withdrawn": lambda: self.provider.post(f"{self.at}/recovery/remove", {}),
            "suspended": lambda: self.provider.patch(f"/tenants/{self.tenant}", {"suspended": True}),
        }
        for name, change in changes.items():
            link = self.invite(self.provider)
            before = self.works(link)
            change()
            self.assertEqual(before + self.works(link), [True, False], name)

    def test_a_weaker_administrator_takes_over_no_stronger_one(self):
        self.confirm(self.home)
        links = self.invite(), self.reset_link()
        self.promote()
        self.assertEqual((self.works(*links), self.shown()["lapsed"]), ([False, False], True))
        self.unsent("no confirmed recovery address")
        for route, body in ("invitation", {}), ("recovery", {"to": self.home, "password": PASSWORD}), ("recovery/remove", {}):
            self.assertEqual(self.admin.post(f"{self.at}/{route}", body, 403)["code"], "stronger_administrator")
        self.assertEqual(self.add(self.user(f"bob@{self.domain}"), 422)["code"], "hosted_recipient")
        self.ann = self.user(f"boss@{self.domain}")
        link = self.invite(self.provider)
        self.promote()
        self.assertEqual(self.works(link), [True])

    def test_no_link_reaches_another_tenants_pending_domain(self):
        for mx in "mx.home.test", HOST, "other-name.test":
            _, domain, squatter = self.customer(pending=True)
            self.provider.put(f"/domains/{domain}", {"tenant": self.tenant, "pending": True}, 409)  # now no MX record proves it
            self.dns.publish(f"{domain} MX 10 {mx}")
            self.invite(to=squatter)
            if mx == "mx.home.test":
                sent, = self.remote.wait_messages(1, to=squatter)
                with smtplib.SMTP(self.settings["smtp.listen"]) as smarthost:
                    self.assertRaisesRegex(smtplib.SMTPDataError, "proven", smarthost.sendmail, "", [squatter], sent.data)
                    smarthost.sendmail("", [self.ann], sent.data)
            else:
                self.await_failure(squatter)
            self.assertEqual(self.provider.get(f"/users/{squatter}")["used_messages"], 0)

    def test_an_invitation_ends_with_the_rights_that_made_it(self):
        self.promote()
        session = self.signed_in(self.ann)
        token = self.provider.post("/tokens", {"name": "panel", "role": "tenant", "scope": self.tenant})
        links = [self.invite(by, self.user(f"u{i}@{self.domain}")) for i, by in enumerate((session, self.api.client(token["token"])))]
        session.post("/logout", {})
        for shard in "1", "2":
            self.server.ctl("account", "move", self.ann, "--to-shard", shard)
            self.assertEqual(self.works(*links), [True, True])
        self.provider.post(f"{self.at}/secure", {"password": NEW})
        self.assertEqual(self.works(*links), [False, True])
        self.provider.delete(f"/tokens/{token['id']}")
        self.assertEqual(self.works(*links), [False, False])


class Handover(Case):
    def test_an_invitation_shuts_the_former_holder_out(self):
        self.provider.put(f"/administrators/{self.ann}", {"role": "domain", "scope": self.domain})
        phone, browser = self.equip(self.ann), self.signed_in(self.ann)
        created = self.api.client(browser.post("/tokens", {"name": "kept", "role": "domain", "scope": self.domain})["token"])
        own, sign_in_link = self.token("user", self.ann), browser.post("/login-links", {"role": "domain", "valid": "1h"})["link"]
        browser.put(f"{self.at}/scripts/copy", {"text": 'require "copy"; redirect :copy "former@home.test";', "active": True})
        browser.put(f"{self.at}/vacation", {"text": "Write to me at home."})
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as session:
            session.login(self.ann, phone)
            self.choose(self.invite(self.provider))
            self.assertRaises((imaplib.IMAP4.abort, OSError), session.select)
            session.state = "LOGOUT"
            session.sock.close()
        self.assertEqual([self.logs_in(self.ann, password) for password in (PASSWORD, phone, NEW)], [False, False, True])
        self.assertEqual([client.call("GET", "/me").status for client in (browser, created, own)], [401] * 3)
        self.assertEqual(self.stranger.call("POST", "/login", {"link": sign_in_link}, {"X-Pillarbox-Console": "1"}).status, 401)
        self.assertEqual([(item["kind"], item["reason"]) for item in self.admin.items(f"{self.at}/suspended")],
                         [(kind, "new_holder") for kind in ("forward", "script", "share")])
        self.assertEqual([self.admin.get(f"{self.at}/forward")["targets"], self.admin.items(f"{self.at}/shares"), self.admin.items(f"{self.at}/redirects"),
                          self.admin.get(f"{self.at}/vacation")["enabled"]], [[], [], [], False])

    def test_a_first_invitation_and_a_reset_keep_everything(self):
        new = f"new@{self.domain}"
        self.provider.put(f"/users/{new}", {})
        phones = {user: self.equip(user) for user in (new, self.ann)}
        self.choose(self.invite(user=new))
        self.confirm(self.home)
        self.choose(self.reset_link())
        for user, phone in phones.items():
            self.assertEqual((self.logs_in(user, phone), self.suspended(user), len(self.admin.items(f"/users/{user}/shares"))), (True, [], 1))
            self.assertEqual(self.admin.get(f"/users/{user}/forward")["targets"], ["former@home.test"])


class Administrators(Case):
    """Relays read all mail that leaves, so a link that `remote` receives must never be enough for an administrator's session."""

    def enable_second_factor(self):
        own = self.token("user", self.ann)
        secret = own.post("/me/totp", {"password": PASSWORD})["secret"]
        own.post("/me/totp/confirm", {"code": code_of(secret)})
        return secret

    def assert_mailed(self, count):
        """Mail is queued before its request is answered, so an empty queue means that all of it has arrived."""
        eventually(lambda: not self.operator.items("/queue"), "an empty queue")
        self.assertEqual(len(self.remote.messages_to(self.home)), count)

    def test_the_caller_gets_the_invitation_of_an_administrator_of_any_role(self):
        for role in "operator", "provider", "provider --read-only", f"tenant --scope {self.tenant}", f"domain --scope {self.domain}":
            self.server.ctl("admin", "set", self.ann, "--role", *role.split())
            answer = self.operator.post(f"{self.at}/invitation", {"to": self.home}, 201)
            self.assert_mailed(0)
            self.assertEqual((answer["mailed"], self.shown()["needs_second_factor"]), (False, True))
            self.assertIn("not mailed", answer["warnings"][0])
            self.choose(link_in(answer["url"]))
        printed = self.server.ctl("user", "invite", self.ann, "--to", self.home)
        self.assertIn("not mailed", printed.stderr)
        self.choose(link_in(printed.stdout))
        self.assert_mailed(0)

    def test_only_a_caller_who_may_set_the_password_gets_the_reset_link(self):
        self.promote()
        confirmation = self.mailed(self.home, lambda: self.assertIn("second factor", self.add(self.home)["warnings"][0]))
        self.choose(confirmation, want=401)
        self.stranger.post("/recovery/confirm", {"link": confirmation})
        printed = self.server.ctl("recovery", "send", self.ann)
        self.assertIn("not mailed", printed.stderr)
        reader = self.api.client(self.provider.post("/tokens", {"name": "reader", "role": "provider", "read_only": True})["token"])
        callers = self.stranger, self.admin, reader, self.token("user", self.ann), self.token("tenant", self.customer()[0])
        usual = self.stranger.post("/recovery", {"address": f"nobody@{self.domain}"})
        self.assertEqual([by.post("/recovery", {"address": self.ann}) for by in callers], [usual] * len(callers))
        eventually(lambda: self.api.log().count("no link is mailed") == len(callers), "all requests to be handled")
        self.assertEqual(self.works(link_in(printed.stdout)), [True])
        for address in f"nobody@{self.domain}", "a@unknown.test", "no address", "x" * 5000:
            self.assertEqual(self.provider.post("/recovery", {"address": address}), usual)

        token = self.provider.post("/tokens", {"name": "panel", "role": "tenant", "scope": self.tenant})
        answer = self.api.client(token["token"]).post("/recovery", {"address": self.ann})
        self.assertIn("not mailed", answer["warnings"][0])
        self.assertEqual(self.works(link_in(printed.stdout), link_in(answer["url"])), [False, True])
        self.provider.delete(f"/tokens/{token['id']}")
        self.choose(link_in(answer["url"]), want=401)
        self.choose(link_in(self.provider.post("/recovery", {"address": self.ann})["url"]))
        self.assert_mailed(1)

    def test_a_mailed_invitation_ends_when_its_user_becomes_an_administrator(self):
        link = self.mailed(self.home, lambda: self.invite(self.operator, to=self.home))
        answer = self.provider.put(f"/administrators/{self.ann}", {"role": "domain", "scope": self.domain})
        self.choose(link, want=401)
        self.assertIn("invite the user again", answer["warnings"][0])

    def test_the_callers_reset_link_needs_no_recovery_address(self):
        self.confirm(self.home)
        self.promote()  # The address lapses.
        self.choose(link_in(self.server.ctl("recovery", "send", self.ann).stdout))
        self.server.ctl("recovery", "remove", self.ann)
        self.assertEqual([by.post("/recovery", {"address": self.ann}) for by in (self.stranger, self.admin)], [{}, {}])
        answer = self.provider.post("/recovery", {"address": self.ann})
        self.assertIn("not mailed", answer["warnings"][0])
        self.choose(link_in(answer["url"]))
        self.assert_mailed(1)

    def test_undoing_a_change_of_role_restores_no_link(self):
        self.confirm(self.home)
        links = self.reset_link(), self.mailed(self.home, lambda: self.invite(to=self.home))
        self.promote()
        self.server.ctl("admin", "remove", self.ann)
        self.assertEqual(self.works(*links), [False, False])
        self.promote()
        link = link_in(self.server.ctl("recovery", "send", self.ann).stdout)
        self.server.ctl("admin", "remove", self.ann)
        self.promote()
        self.assertEqual(self.works(link), [False])
        self.assertEqual(self.server.ctl("audit", "list", self.ann).stdout.count("admin set"), 3)

    def test_wrong_codes_with_a_link_count_against_signing_in(self):
        secret = self.enable_second_factor()
        link = self.invite()
        for _ in range(5):
            self.choose(link, want=401, code="1")
        self.stranger.post("/login", {"address": self.ann, "password": PASSWORD, "code": code_of(secret, 1)}, 429)

    def test_a_short_page_finds_a_used_link_behind_other_changes(self):
        self.confirm(self.home)
        for _ in range(25):
            self.invite()
        self.assertEqual([line["who"] for line in self.admin.get("/audit?by_link=true&limit=1")["items"]], ["confirmation-link"])

    def test_mailed_links_work_only_with_the_second_factor(self):
        secret = self.enable_second_factor()
        self.promote()
        self.confirm(self.home)
        self.choose(self.reset_link(), code=code_of(secret, 1))
        self.assertEqual(self.stranger.post("/login", {"address": self.ann, "password": NEW}, 401)["code"], "totp_required")
        unmailed = self.invite(self.provider)
        links = self.reset_link(), self.mailed(self.home, lambda: self.invite(self.provider, to=self.home))
        self.assertEqual([self.choose(link, want=401)["code"] for link in links], ["totp_required"] * 2)
        self.server.ctl("totp", "remove", self.ann)
        for link in *links, unmailed[:8] + links[0][8:]:
            self.assertEqual(self.choose(link, want=401)["code"], "link_invalid")
        self.assertIsNone(self.shown()["invited_until"])

    def test_an_import_mails_no_invitation_of_an_administrator(self):
        self.ann = f"boss@{self.domain}"
        self.provider.put(f"/users/{self.ann}", {})
        self.promote()
        text = f"E-mail;Private e-mail\n{self.ann};{self.home}\n"
        for dry_run in True, False:
            done = self.provider.post("/user-imports", {"file": text, "invite": True, "dry_run": dry_run})
            self.assertEqual([(i["user"], i["to"]) for i in done["invitations"]], [(self.ann, None)])
            self.assertIn("without a second factor", done["notes"][0]["message"])
        invitation, = json.loads(self.server.ctl("account", "import", "-", "--invite", "--json", stdin=text).stdout)["invitations"]
        self.choose(link_in(invitation["url"]))
        self.assert_mailed(0)

    def test_the_operator_ends_all_links_and_lists_the_used_ones(self):
        self.confirm(self.home)
        tenant, _, suspended = self.customer()
        links = self.invite(), self.reset_link(), self.mailed(self.home, lambda: self.add(self.home)), self.invite(self.provider, suspended)
        listed = self.server.ctl("recovery", "revoke", "--dry-run").stdout
        self.assertEqual((self.works(*links), listed.count(self.ann), listed.count(suspended)), ([True] * 4, 3, 1))
        self.provider.patch(f"/tenants/{tenant}", {"suspended": True})
        self.assertEqual([self.server.ctl("recovery", "revoke").stdout for _ in range(2)], [listed, ""])
        self.provider.patch(f"/tenants/{tenant}", {"suspended": False})
        self.assertEqual(self.works(*links), [False] * 4)
        self.choose(self.reset_link())
        self.audited("reset-link")
        self.assertIn("recovery revoke", self.server.ctl("audit", "list", self.ann).stdout)
        used = self.admin.items("/audit?by_link=true&limit=1")
        self.assertEqual([(line["who"], line["subject"]) for line in used], [("reset-link", self.ann), ("confirmation-link", self.ann)])


class Loopback(Case):
    def test_mailing_a_link_to_a_loopback_address_warns(self):
        def warnings(url, *words, **more):
            return self.server.ctl(*words, "--set", f"api.url={url}", **more).stderr.count("loopback")

        self.confirm(self.home)
        invite, local = ("user", "invite", self.ann), "http://127.0.0.1:2088"
        self.assertEqual([warnings(url, *invite, "--to", self.home) for url in (local, "https://127.0.0.1.example.test")], [1, 0])
        self.assertEqual(warnings(local, *invite), 0)
        self.assertEqual(warnings("http://localhost/mail", "recovery", "send", self.ann), 1)
        self.assertEqual(warnings("http://[::1]:2088", "recovery", "add", self.ann, self.home), 1)
        text = "E-mail;Private e-mail\n" + "".join(f"u{n}@{self.domain};{self.home}\n" for n in range(2))
        self.assertEqual([warnings(local, "account", "import", "-", "--invite", *more, stdin=text) for more in (["--dry-run"], [])], [1, 1])
        hosts = {"0.0.0.0:2088": 1, "[::]": 1, "[::ffff:127.0.0.1]:2088": 1, "localhost.": 1, "mail.localhost:2088": 1, "localhost.localdomain": 1,
                 "localhost.example.test": 0, "192.0.2.1": 0, "[2001:db8::1]": 0}
        plan, text = ("account", "import", "-", "--invite", "--dry-run"), f"E-mail;Private e-mail\nnew@{self.domain};{self.home}\n"
        self.assertEqual({host: warnings(f"https://{host}", *plan, stdin=text) for host in hosts}, hosts)
        other = api.Api(self.server, {"api.url": local}).start()
        self.addCleanup(other.stop)
        other.client().post("/recovery", {"address": self.ann})
        eventually(lambda: "api.reset_loopback" in other.log(), "the warning in the log")


class More(Case):
    def test_the_mail_of_ctl_is_signed_and_has_the_brand(self):
        tenant, domain, user = self.customer(no_dkim=False)
        self.provider.put(f"/tenants/{tenant}/brand", {"name": "Müller Mail"})
        self.publish_keys(domain)
        resolver = f"dns.servers={self.settings['dns.servers']}"
        url = self.server.ctl("user", "invite", user, "--to", self.home, "--set", f"api.url={URL}", "--set", resolver).stdout.strip()
        sent, = self.remote.wait_messages(1, to=self.home)
        self.assertEqual((sent.sender, parsed(sent.data)["From"]), ("", f"Müller Mail <no-reply@{domain}>"))
        self.assertIn(url, parsed(sent.data).get_content())
        self.assertIn("?brand=", url)
        eventually(lambda: self.home in str(self.provider.items(f"/trace?from=no-reply@{domain}")), "the trace to know its From")
        self.assertEqual(len(dkim_verify.verify([sent.data], dkim_verify.keys_of(self.server.ctl("domain", "dns", domain).stdout))[0]), 2)

    def test_no_log_queue_or_bounce_has_the_link(self):
        self.admin.put(f"/aliases/@{self.domain}", {"targets": [self.ann]})
        links = [self.invite(to=to) for to in ("gone@home.test", "busy@home.test")]
        self.await_failure("gone@home.test")
        waiting, = self.operator.items("/queue")
        seen = str([self.operator.get(path) for path in ("/audit", "/queue", "/trace?to=gone@home.test")]) + "".join(p.log() for p in self.server.processes)
        seen += self.server.ctl("queue", "show", waiting["id"]).stdout
        self.assertEqual([link for link in links if link[:16] in seen], [])
        self.assertEqual(self.inbox(self.ann, 0), [])

    def test_a_hosted_address_lapses_with_its_holder(self):
        _, domain, second = self.customer()
        self.add(f"nobody@{self.domain}", 422)
        self.invite(to=f"nobody@{domain}")  # another customer's users are not told apart
        self.provider.put(f"/aliases/probe@{self.domain}", {"targets": [f"nobody@{domain}"], "forward": True})
        self.invite(to=f"probe@{self.domain}")
        self.add(second)
        self.stranger.post("/recovery/confirm", {"link": link_in(self.inbox(second, 1)[0].get_content())})
        self.assertFalse(self.shown()["lapsed"])
        self.provider.post(f"/users/{second}/leave", {"forward": [self.user(f"carl@{domain}")]})
        self.assertTrue(self.shown()["lapsed"])
        self.provider.delete(f"/users/{second}", (200, 204))
        self.user(second)
        self.unsent("no confirmed recovery address")

    def test_the_address_ends_with_a_new_one_a_new_owner_or_a_new_person(self):
        self.confirm(self.home)
        link = self.reset_link()
        self.confirm("new-" + self.home)
        self.assertEqual(self.works(link), [False])
        self.operator.patch(f"/domains/{self.domain}", {"move": True, "tenant": self.customer()[0]})
        self.assertIsNone(self.shown()["recovery_address"])
        self.confirm(self.home)
        self.assertIn("recovery address", str(self.provider.patch(self.at, {"password": NEW})["warnings"]))
        self.choose(self.invite(self.provider))
        self.assertIsNone(self.shown()["recovery_address"])

    def test_a_mailbox_that_was_used_without_a_password_is_handed_over(self):
        user = f"used@{self.domain}"
        self.provider.put(f"/users/{user}", {})
        phone = self.equip(user)
        self.assertTrue(self.logs_in(user, phone))
        eventually(lambda: self.admin.get(f"/users/{user}")["last_login"], "the login to be recorded")
        self.choose(self.invite(user=user))
        self.assertEqual((self.logs_in(user, phone), self.suspended(user)), (False, ["forward", "share"]))

    def test_a_leavers_forward_and_shares_do_not_get_the_successors_mail(self):
        self.equip(self.ann)
        self.server.ctl("user", "leave", self.ann, "--forward", self.home, "--reply", "Ann has left.")
        self.admin.patch(self.at, {"disabled": False, "password": PASSWORD})
        self.choose(self.invite())
        self.assertEqual((self.suspended(self.ann), self.admin.get(f"{self.at}/vacation")["enabled"]), (["forward", "share"], False))

    def test_securing_clears_the_address_and_all_links(self):
        self.confirm(self.home)
        links = self.invite(), self.reset_link(), self.mailed(self.home, lambda: self.add(self.home))
        self.assertEqual(self.admin.post(f"{self.at}/secure", {"password": NEW})["recovery_address"], self.home)
        self.assertEqual((self.works(*links), self.shown()["recovery_address"]), ([False] * 3, None))

    def test_a_password_that_is_checked_elsewhere_has_no_links(self):
        for words in ("domain login {domain} --url http://127.0.0.1:9", "user passwd {ann} --none",
                      "issuer add sso --issuer http://127.0.0.1:9 --audience mail --domains {domain}"):
            self.setUp()
            self.confirm(self.home)
            link = self.reset_link()
            self.server.ctl(*words.format(**vars(self)).split())
            self.assertEqual((self.works(link), self.shown()["available"]), ([False], False))
            self.unsent("another server authenticates the user")
            self.assertEqual(self.admin.post(f"{self.at}/invitation", {}, 403)["code"], "external_password")

    def test_bad_recipients_are_refused(self):
        for to in "nobody", "a@home.test\r\nBcc: b@home.test", "a@home.test, b@home.test", "a@[127.0.0.1]", "a" * 999 + "@home.test", self.ann:
            self.assertEqual(self.admin.post(f"{self.at}/invitation", {"to": to}, 422)["field"], "to")

    def test_mail_is_limited_for_each_user_and_recipient(self):
        users = [self.user(f"u{n}@{self.domain}") for n in range(5)]
        links = [self.invite(user=user, to=f"Many+{n}@home.test") for user in users for n in range(5)]
        self.admin.post(f"/users/{users[-1]}/invitation", {"to": self.home}, 429)
        self.admin.post(f"{self.at}/invitation", {"to": "many@home.test"}, 429)
        self.assertEqual(self.works(links[-1]), [True])
        self.invite(self.provider, self.customer()[2], to="many@home.test")

    def test_invitations_count_against_sending_limits_and_resets_hold_nobody(self):
        self.confirm(self.home)
        self.server.ctl("limit", "set", self.domain, "--total", "--messages-hour", "1")
        self.reset_link()
        self.mailed(self.home, lambda: self.invite(to=self.home))
        self.assertEqual(self.add(self.home, 429)["code"], "sending_limit")
        self.reset_link()
        self.assertNotIn(self.ann, self.server.ctl("queue", "status").stdout)

    def other_api(self, environment):
        other, usual = api.Api(self.server), self.server.environment
        self.server.environment = {**usual, **environment}
        other.launch()
        self.server.environment = usual
        self.addCleanup(other.stop)
        return other.wait_ready()

    def test_after_a_crash_at_any_write_either_the_link_or_the_password_works(self):
        ends = []
        for n in range(1, 15):
            self.setUp()
            self.confirm(self.home)
            phone = self.equip(self.ann)
            link = self.invite()
            dying = self.other_api({"PILLARBOX_FAULT": f"ctl.write:{n}"})
            try:
                dying.client().post("/recovery/password", {"link": link, "password": NEW})
                break
            except AssertionError:  # there was no answer
                self.assertEqual(dying.process.process.wait(30), -signal.SIGKILL)
                self.server.processes.remove(dying.process)
            ends += self.works(link)
            self.assertEqual(self.logs_in(self.ann, NEW), not ends[-1])
            self.choose(link, want=200 if ends[-1] else 401)
            self.assertIsNone(self.shown()["recovery_address"])
            self.assertEqual((self.logs_in(self.ann, phone), self.suspended(self.ann)), (False, ["forward", "share"]))
        self.assertEqual(ends[-3:], [True, False, False])  # the password, the ended links, the notice
        self.assertEqual(ends.count(False), 2)

    def test_links_expire(self):
        self.confirm(self.home)
        links = self.reset_link(), self.mailed(self.home, lambda: self.add(self.home)), self.invite()
        clock = WallClock(self.enterContext(tempfile.TemporaryDirectory()))
        self.stranger = self.other_api(clock.environment).client()
        for ended, hours in enumerate((1, 3, 25, 169)):
            clock.move(hours * 3600)
            eventually(lambda n=ended: self.works(*links) == [False] * n + [True] * (3 - n), f"{ended} links to end")

    def test_no_link_is_made_without_api_url(self):
        bare = api.Api(self.server, {"api.url": ""}).start()
        self.addCleanup(bare.stop)
        admin = bare.client(self.admin.token, {"Host": "other.test"})
        self.assertEqual(admin.post(f"{self.at}/invitation", {"to": self.home}, 409)["code"], "no_api_url")
        self.assertEqual(bare.client().post("/recovery", {"address": self.ann}, 409)["code"], "no_api_url")
        self.assertEqual([by.get(f"{self.at}/recovery")["can_add"] for by in (admin, self.admin)], [False, True])
        self.assertEqual(admin.post(f"{self.at}/invitation", {}, 409)["code"], "no_api_url")
        self.assertEqual(admin.post("/user-imports", {"file": f"E-mail\nbob@{self.domain}\n", "invite": True}, 409)["code"], "no_api_url")
        admin.get(f"/users/bob@{self.domain}", want=404)

    def test_a_domain_that_is_added_after_the_check_gets_no_link(self):
        slow = self.other_api({"PILLARBOX_FAULT": "ctl.write:1:stop"})
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            asked = pool.submit(slow.client(self.provider.token).call, "POST", f"{self.at}/invitation", {"to": "ann@late.test"})
            self.assertTrue(os.WIFSTOPPED(os.waitpid(slow.process.pid, os.WUNTRACED)[1]))
            self.provider.put("/domains/late.test", {"no_dkim": True})
            other = self.user("ann@late.test")
            os.kill(slow.process.pid, signal.SIGCONT)
        self.assertEqual((asked.result().status, self.inbox(other, 0)), (422, []))


class Level10(Case):
    def test_links_that_the_release_mailed_work_only_for_other_users(self):
        program, why = older.build(10)
        if program is None:
            self.skipTest(why)

        config = self.enterContext(tempfile.NamedTemporaryFile("w"))  # The server's own configuration has keys that the release does not know.
        config.write(f"hostname: {HOST}\napi:\n  url: {URL}\n")
        config.flush()

        def mailed_by_older(*words):
            argv = [program, "ctl", "--data", self.server.settings["data_dir"], "--config", config.name, *words]
            return self.mailed(self.home, lambda: subprocess.run(argv, check=True, stdout=subprocess.DEVNULL))

        links = [mailed_by_older("user", "invite", user, "--to", self.home) for user in (self.user(f"bob@{self.domain}"), self.ann)]
        self.promote()
        self.confirm(self.home)
        self.assertEqual(self.works(*links, mailed_by_older("recovery", "send", self.ann)), [True, False, False])


class Level9(api.ApiCase):
    settings = {"cluster.level_max": "9", "api.url": URL}

    def test_only_the_links_are_refused(self):
        at = "/users/ann@early.test"
        self.provider.put("/domains/early.test", {"no_dkim": True})
        self.provider.put(at, {})
        self.assertIsNone(self.provider.get(f"{at}/recovery")["recovery_address"])
        self.assertFalse(self.provider.get(f"{at}/recovery")["can_add"])
        self.assertEqual(self.provider.post(f"{at}/invitation", {}, 409)["code"], "unsupported")
        self.provider.post(f"{at}/secure", {"password": NEW})


if __name__ == "__main__":
    routing_case.main()
