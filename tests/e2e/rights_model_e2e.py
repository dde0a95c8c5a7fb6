#!/usr/bin/env python3
"""Seeded random sequences of administrative operations, as random roles, compared with the model of tests/support/rights_model.py.

Each seed has its own two tenants, and the seeds run side by side. After each step, the test compares the model with the directory
and the API. After each round of steps, every user logs in, tries every sender address, and writes mail by every path.
PB_SEED=7 or PB_SEED=7,8 replays those seeds in the class that is named on the command line."""
# Covers: proto/settings deploy/admin/verbs frontend/mail/policy

import collections
import contextlib
import itertools
import os
import random
import re
import smtplib
import time
import traceback
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import case
import rpc_messages
from pending_e2e import Pending
from polling import eventually
from rights_model import OUTSIDE, SENDS, SHARES, TARGET, Account, Alias, Domain, Model, Tenant, Token, in_order
from sending import make_message, transact
from wire import Imap

NAMES = ("ann", "bob", "cy", "info", "sales")
ROLES = ("user", "domain", "tenant", "provider", "operator")
RULES = {"access": {"deny": "submission"}, "journal": {"to": "vault@far.test"}, "limits": {"recipients_day": 1000}}
CONSOLE = {"X-Pillarbox-Console": "1"}
CACHE_S = 5  # The manual promises that a change reaches all frontends within this time.
LOGIN_SUBMISSION = 8  # The bit of this protocol in ResolvedTarget.denied_protocols.
OPERATIONS = []


def operation(weight):
    def register(method):
        OPERATIONS.extend([method] * weight)
        return method
    return register


class Skip(Exception):
    """The operation has nothing to work on, or the server has refused it. Nothing may have changed."""


def addresses(holders):
    return sorted(holder.address for holder in holders)


def expect(what, found, expected):
    assert found == expected, f"{what}: the server has {found}, but the model has {expected}"


class World:
    """The tenants of one seed, and the requests that change them."""

    def __init__(self, test, seed):
        self.test, self.seed, self.operator = test, seed, test.operator
        self.random, self.model, self.numbers = random.Random(seed), Model(), itertools.count()
        self.tenants = [Tenant(f"s{seed}-{name}") for name in ("one", "two")]
        self.domain_names = [f"{name}.s{seed}.test" for name in "abcd"]
        self.steps, self.done, self.clients = [], collections.Counter(), {}
        self.secrets = collections.defaultdict(set)  # For each account, all passwords that it has ever had.
        self.stopped = []  # The mail that must not leave, as (author, author's address, author's tenant, recipient, may be released).
        self.sharing = set()  # The addresses whose holders have ever shared their folders.
        self.role = "operator"
        self.touched = None  # The account whose logins the step may have changed.

    def pick(self, choices):
        if not choices:
            raise Skip
        return self.random.choice(choices)

    def chance(self, percent):
        return self.random.randrange(100) < percent

    def account(self, fits=lambda account: True):
        return self.pick([a for a in self.model.accounts if fits(a)])

    def domain(self, fits=lambda domain: True):
        return self.pick([d for d in self.model.domains.values() if fits(d)])

    def free_name(self, domain):
        return self.pick([name for name in NAMES if not self.model.at(f"{name}@{domain.name}")])

    def colleagues(self, holder):
        return [h for h in self.model.holders if h.tenant is holder.tenant and h is not holder]

    def new_password(self):
        return f"four white envelopes {self.seed}-{next(self.numbers)}"

    def client(self, role, scope):
        key = (role, scope, getattr(scope, "tenant", None))
        if key not in self.clients or self.clients[key].call("GET", "/me").status != 200:
            body = {"domain_moves": True} if scope is None else {"scope": scope.address if role == "user" else scope.name}
            self.clients[key] = self.test.api.client(self.operator.post("/tokens", {"name": role, "role": role, **body})["token"])
        return self.clients[key]

    def caller(self, least, subject):
        """Returns a role, its scope and its client. Most callers have the right to make the request."""
        role = self.pick(ROLES[ROLES.index(least):] + ("tenant",) * 4 * (least in ROLES[:3]) if self.chance(90) else ROLES)
        domain = getattr(subject, "domain", subject) if self.chance(93) and not isinstance(subject, Tenant) else self.domain()
        persons = [t for t in self.model.tokens if t.scope and t.scope is t.person.role and self.model.opened_by(t) and t.person is not subject]
        if persons and isinstance(subject, Account) and self.chance(15):
            token = self.pick(persons)
            return "tenant" if isinstance(token.scope, Tenant) else "domain", token.scope, token.client
        if role == "user":
            user = self.account(lambda a: not a.disabled and (a is subject or not isinstance(subject, Account) or self.chance(10)))
            return role, user, self.client(role, user)
        if role in ("provider", "operator"):
            return role, None, self.test.mover if role == "provider" else self.operator
        scope = domain if role == "domain" else domain.tenant
        return role, scope, self.client(role, scope)

    def request(self, least, subjects, method, path, body=None):
        """A random caller makes a request that needs the role `least` over all `subjects`. Raises Skip if it is refused."""
        self.role, scope, client = self.caller(least, subjects[0])
        answer = client.call(method, path, body)
        status, result = answer.status, answer.json or {}
        if status == 202:
            job = client.job_end(result)
            status, result = job["status"], job.get("result") or job.get("problem") or {}
        who = f"{self.role} {getattr(scope, 'address', None) or getattr(scope, 'name', '')}"
        self.steps.append(f"{who}: {method} {path} {body or ''} -> {status} {result.get('code', '')}")
        assert status < 500 and status not in (400, 401) and (status != 403 or scope), result
        if status >= 300:
            raise Skip
        covered = all(scope is None or (scope is s if self.role == "user" else scope.covers(getattr(s, "domain", s))) for s in subjects)
        assert ROLES.index(self.role) >= ROLES.index(least) and covered, "the caller has no right to make this request"
        return result

    def created(self, account):
        account.id = int(self.operator.get(f"/users/{account.address}")["account"])
        return self.model.add(account)

    def review_targets(self, stale):
        """Some aliases keep their targets when these leave the tenant. The manual tells the administrator to review them."""
        links = sorted((link for link in self.model.links if link.kind == TARGET and link.to is not OUTSIDE and stale(link)),
                       key=lambda link: (link.source.serial, link.to.serial))
        for source, _, to in links:
            self.steps.append(f"review: take {to.address} off {source.address}")
            self.operator.delete(f"/aliases/{source.address}/targets/{to.address}", (200, 204, 404))
        self.model.unlink(links.__contains__)

    def set_up(self):
        for tenant in self.tenants:
            self.operator.put(f"/tenants/{tenant.name}", {})
        for name, tenant, users in zip(self.domain_names, (0, 0, 0, 1), (NAMES[:3], NAMES[3:4], (), NAMES[:1]), strict=True):
            domain = self.model.domains[name] = Domain(name, self.tenants[tenant])
            self.operator.put(f"/domains/{name}", {"tenant": domain.tenant.name, "pending": False, "no_dkim": True})
            for local in users:
                account = Account(local, domain, password=self.new_password())
                self.operator.put(f"/users/{account.address}", {"password": account.password})
                self.created(account)
        # The sequence begins with many rights, so that its first changes have something to get wrong.
        for prepare in (self.set_alias, self.set_identities, self.add_app_password) * 3 + \
                (self.set_forward, self.share_or_unshare, self.create_token, self.set_providers_rule) * 2:
            with contextlib.suppress(Skip):
                prepare()

    # --- users ---

    @operation(5)
    def add_user(self):
        domain = self.domain()
        account = Account(self.free_name(domain), domain, password=self.new_password())
        self.request("domain", [domain], "PUT", f"/users/{account.address}", {"password": account.password})
        self.touched = self.created(account)

    @operation(5)
    def remove_user(self):
        account = self.account()
        self.request("domain", [account], "DELETE", f"/users/{account.address}")
        self.model.remove(account)

    @operation(1)
    def prune_user(self):
        account = self.account()
        users = [{"user": a.address} for a in self.colleagues(account) if isinstance(a, Account)]
        self.request("tenant", [account.domain], "POST", "/apply?prune=true", {"tenant": account.tenant.name, "users": users})
        self.model.remove(account)

    @operation(7)
    def restore_user(self):
        removal = self.pick(self.model.removals)
        account = removal.account
        domain = self.model.domains.get(account.domain.name) if self.chance(75) else None
        domain = domain or self.domain()
        local = account.local if self.chance(70) and not self.model.at(f"{account.local}@{domain.name}") else self.free_name(domain)
        self.request("domain" if domain.tenant is removal.tenant else "provider", [domain], "POST", f"/users/{account.address}/restore",
                     {"to": f"{local}@{domain.name}", "account": account.id})
        required, optional = self.model.restore(removal, local, domain, self.role != "domain" or isinstance(account.role, Domain))
        self.model.relink(required | set(filter(self.has_link, optional)))

    def has_link(self, link):
        path, member = (f"/aliases/{link.source.address}", "targets") if link.kind == TARGET else (f"/users/{link.source.address}/identities", "grants")
        return link.to.address in self.operator.get(path, (200, 404)).get(member, ())

    @operation(6)
    def rename_user(self):
        account = self.account()
        domain = account.domain if self.chance(35) else self.domain()
        moves, keeps_alias = domain.tenant is not account.tenant, self.chance(40)
        former = [h.local for h in self.model.inside(domain) if isinstance(h, Alias) and self.model.linked(h, TARGET) == {account}]
        local = self.pick(former) if former and self.chance(50) else self.free_name(domain)
        self.request("provider" if moves else "domain", [account, domain], "POST", f"/users/{account.address}/rename",
                     {"to": f"{local}@{domain.name}", "no_alias": not keeps_alias, **({"move": True} if moves else {})})
        self.model.rename(account, local, domain, keeps_alias)
        self.review_targets(lambda link: link.source.tenant is not link.to.tenant)

    @operation(2)
    def disable_or_enable(self):
        account = self.touched = self.account(lambda a: a.disabled or self.chance(30))
        self.request("domain", [account], "PATCH", f"/users/{account.address}", {"disabled": not account.disabled})
        account.disabled = not account.disabled
        account.has_returned = account.has_returned or not account.disabled

    @operation(1)
    def secure(self):
        account = self.touched = self.account()
        password = self.new_password()
        self.request("domain", [account], "POST", f"/users/{account.address}/secure", {"password": password})
        self.model.secure(account, password if account.password or account.team else None)  # A leaver's password stays turned off.

    @operation(2)
    def hand_over(self):
        account = self.touched = self.account(lambda a: self.secrets[a] and not a.disabled and (a.app_passwords or self.chance(40)))
        link, password = self.request("domain", [account], "POST", f"/users/{account.address}/invitation", {})["url"], self.new_password()
        self.test.api.client(headers=CONSOLE).post("/recovery/password", {"link": link.split("=")[-1], "password": password}, (200, 204))
        self.model.secure(account, password)

    @operation(1)
    def leave(self):
        account = self.touched = self.account(lambda a: not a.team)
        self.request("domain", [account], "POST", f"/users/{account.address}/leave", {})
        self.model.leave(account)

    # --- credentials ---

    @operation(4)
    def add_app_password(self):
        account = self.touched = self.account()
        name = f"device{next(self.numbers)}"
        account.app_passwords[name] = self.request("user", [account], "POST", f"/users/{account.address}/app-passwords", {"name": name})["password"]

    @operation(2)
    def set_role(self):
        account = self.account(lambda a: a.role or self.chance(50))
        if account.role and self.chance(50):
            self.request("tenant" if isinstance(account.role, Tenant) else "domain", [account], "DELETE", f"/administrators/{account.address}")
            account.role = None
        else:
            self.grant_role(account)

    def grant_role(self, account):
        role, scope = self.pick([("tenant", account.tenant), ("domain", account.domain)])
        self.request(role, [account], "PUT", f"/administrators/{account.address}", {"role": role, "scope": scope.name})
        account.role = scope

    @operation(4)
    def create_token(self):
        account = self.account(lambda a: a.password and not a.disabled)
        if self.chance(30):
            client, body = self.operator, {"role": "user", "scope": account.address}
        else:
            if not account.role:
                self.grant_role(account)
            login = self.test.api.client().call("POST", "/login", {"address": account.address, "password": account.password})
            expect(f"the status of a sign-in as {account.address}", login.status, 200)
            client = self.test.api.client(headers={"Cookie": login.headers["Set-Cookie"].split(";")[0], **CONSOLE})
            body = {"role": "tenant" if isinstance(account.role, Tenant) else "domain", "scope": account.role.name}
        self.steps.append(f"token {len(self.model.tokens)} of {account.address}: {body}")
        made = client.post("/tokens", {"name": "program", **body})["token"]
        self.model.tokens.append(Token(account, None if client is self.operator else account.role, self.test.api.client(made)))

    # --- aliases, forwards, shares, teams and identities ---

    @operation(6)
    def set_alias(self):
        domain = self.domain()
        alias = self.pick(self.model.aliases) if self.chance(20) else Alias(self.free_name(domain), domain)
        choices = [h for h in self.colleagues(alias) if alias not in self.model.reached(h)]
        targets = {self.pick(choices) for _ in range(self.pick([1, 2, 3]))}
        self.request("domain", [alias], "PUT", f"/aliases/{alias.address}", {"targets": addresses(targets)})
        self.model.replace(alias if alias in self.model.holders else self.model.add(alias), TARGET, targets)

    @operation(3)
    def remove_alias(self):
        alias = self.pick(self.model.aliases)
        self.request("domain", [alias], "DELETE", f"/aliases/{alias.address}")
        self.model.drop(alias)

    @operation(3)
    def set_forward(self):
        account = self.account()
        target = self.pick([h for h in self.colleagues(account) if account not in self.model.reached(h)] + [OUTSIDE])
        self.request("user", [account], "PUT", f"/users/{account.address}/forward", {"targets": [target.address], "keep_copy": True})
        self.model.replace(account, TARGET, {target})
        account.has_left = account.has_left and not account.has_returned

    @operation(5)
    def set_identities(self):
        account = self.account()
        granted = {self.pick(self.colleagues(account)) for _ in range(self.pick([1, 2, 3]))}
        self.request("domain", [account, *granted], "PUT", f"/users/{account.address}/identities", {"grants": addresses(granted)})
        self.model.replace(account, SENDS, granted)

    @operation(3)
    def share_or_unshare(self):
        owner = self.account(lambda a: not a.team)
        guest = self.touched = self.account(lambda a: a.domain is owner.domain and a is not owner)
        path = f"/users/{owner.address}/shares/{guest.address}"
        if guest in self.model.guests(owner):
            self.request("user", [owner], "DELETE", path)
            self.model.unlink((owner, SHARES, guest).__eq__)
        else:
            self.request("user", [owner], "PUT", path, {"all": True})
            self.model.link(owner, SHARES, [guest])

    @operation(2)
    def join_or_leave_team(self):
        member = self.touched = self.account(lambda a: not a.team)
        teams = [a for a in self.model.accounts if a.team and a.domain is member.domain]
        team = self.pick(teams) if teams else Account(self.free_name(member.domain), member.domain, team=True)
        if member in self.model.guests(team):
            self.request("domain", [team], "DELETE", f"/teams/{team.address}/members/{member.address}")
            self.model.unlink({(team, SHARES, member), (member, SENDS, team)}.__contains__)
        else:
            self.request("domain", [member.domain], "POST", f"/teams/{team.address}/members", {"members": [member.address]})
            self.model.link(team if teams else self.created(team), SHARES, [member])
            self.model.link(member, SENDS, [team])

    # --- rules and holds ---

    def rule_path(self, kind, owner):
        if isinstance(owner, Account):
            return f"/users/{owner.address}/{kind}"
        return f"/limits/{owner.name}" if kind == "limits" else f"/domains/{owner.name}/{kind}"

    @operation(5)
    def set_providers_rule(self):
        owner, kind = self.account() if self.chance(55) else self.domain(), self.pick(list(RULES))
        self.steps.append(f"provider: PUT {self.rule_path(kind, owner)} {RULES[kind]}")
        self.test.provider.put(self.rule_path(kind, owner), RULES[kind])
        owner.rules.add(kind)

    @operation(2)
    def lift_rule(self):
        """A customer's request for the restrictions succeeds, but concerns only the customer's own rule."""
        owner = self.pick([o for o in (*self.model.accounts, *self.model.domains.values()) if o.rules])
        kind = self.pick(sorted(owner.rules))
        self.request("domain", [owner], "DELETE", self.rule_path(kind, owner))
        if kind != "access" or self.role in ROLES[3:]:
            owner.rules.remove(kind)

    @operation(2)
    def set_customers_rule(self):
        owner = self.account() if self.chance(50) else self.domain()
        body = self.pick([{"allow": "submission"}, {"protocols": "all"}, {"deny": "pop3"}])
        self.steps.append(f"tenant {owner.tenant.name}: PUT {self.rule_path('access', owner)} {body}")
        self.client("tenant", owner.tenant).put(self.rule_path("access", owner), body)

    @operation(3)
    def hold_or_release(self):
        account = self.account(lambda a: a.held or self.chance(50))
        self.request("provider", [account], "POST", *(("/queue/release", {"from": account.address}) if account.held else
                                                      ("/queue/hold", {"account": account.address})))
        account.held = not account.held
        if not account.held:
            self.released(lambda author, address, _: author is account or address == account.address)

    @operation(1)
    def hold_or_release_tenant(self):
        tenant = self.pick([t for t in self.tenants if t.held] or self.tenants)
        self.request("provider", [tenant], "POST", "/queue/release" if tenant.held else "/queue/hold", {"tenant": tenant.name})
        tenant.held = not tenant.held
        if not tenant.held:
            self.released(lambda author, _, former: tenant in (author.tenant, former))

    def released(self, concerns):
        self.stopped = [(author, address, tenant, to, queued) for author, address, tenant, to, queued in self.stopped
                        if not (queued and concerns(author, address, tenant) and not (author.on_hold and author in self.model.holders))]

    # --- domains ---

    @operation(3)
    def add_domain(self):
        domain = Domain(self.pick([name for name in self.domain_names if name not in self.model.domains]), self.pick(self.tenants))
        self.request("provider", [domain.tenant], "PUT", f"/domains/{domain.name}", {"tenant": domain.tenant.name, "pending": False, "no_dkim": True})
        self.model.domains[domain.name] = domain

    @operation(3)
    def rename_or_merge_domain(self):
        old, keeps_aliases = self.domain(self.model.inside), self.chance(50)

        def has_room(new):
            pairs = [(h, self.model.at(f"{h.local}@{new.name}")) for h in self.model.inside(old)]
            return all(other is None or (isinstance(other, Alias) and self.model.linked(other, TARGET) == {h}) for h, other in pairs)
        new = self.domain(lambda d: d is not old and d.tenant is old.tenant and has_room(d))
        self.request("tenant", [old, new], "POST", f"/domains/{old.name}/rename", {"to": new.name, "no_alias": not keeps_aliases})
        self.model.rename_domain(old, new, keeps_aliases)

    @operation(1)
    def move_domain(self):
        domain = self.domain()
        tenant, = set(self.tenants) - {domain.tenant}
        self.request("provider", [domain], "PATCH", f"/domains/{domain.name}", {"tenant": tenant.name, "move": True})
        self.model.move_domain(domain, tenant)
        self.review_targets(lambda link: link.source.tenant is not link.to.tenant)

    @operation(1)
    def remove_domain(self):
        domain = self.domain(lambda d: len(self.model.inside(d)) < len(self.model.accounts))
        self.request("tenant", [domain], "DELETE", f"/domains/{domain.name}?recursive=true")
        self.review_targets(lambda link: link.to.domain is domain and link.source.domain is not domain)
        self.model.remove_domain(domain)


class CheckedWorld(World):
    """Runs the steps, and compares the server with the model."""

    def run(self, rounds, steps):
        """Returns the report of a failure, or None."""
        url = urllib.parse.urlsplit(self.test.server.rpc)
        try:
            with contextlib.closing(rpc_messages.Node(url.hostname, url.port, None)) as self.node:
                self.set_up()
                for _ in range(rounds):
                    for _ in range(steps):
                        self.step()
                    self.probe_everybody()
        except Exception:
            return self.report(traceback.format_exc(-3))
        return None

    def report(self, problem):
        return "\n".join([f"PB_SEED={self.seed} fails after these steps:", *self.steps, problem])

    def step(self):
        for account in self.model.accounts:
            self.secrets[account] |= account.secrets | set(account.app_passwords.values())
        bonds, steps, chosen = self.model.bonds(), len(self.steps), self.pick(OPERATIONS)
        self.role, self.touched = "operator", None
        with contextlib.suppress(Skip):
            chosen(self)
            self.done[chosen.__name__] += 1
        if len(self.steps) == steps:
            return
        if self.role in ROLES[:3]:
            assert not (evaded := list(self.model.evasions(bonds))), f"a customer has evaded the provider: {evaded}"
        self.check_addresses()
        self.check_accounts()
        self.check_tokens()
        self.check_stopped_mail()
        if self.touched:
            self.await_logins(self.touched)

    # --- the directory and the API, which have no cache ---

    def check_addresses(self):
        for address in (f"{local}@{name}" for local in NAMES for name in self.domain_names):
            holder, reply = self.model.at(address), self.node.call("resolve", {"address": address})
            result = dict(rpc_messages.fields_in(reply.message, reply.meta))
            targets = [rpc_messages.unpack("ResolvedTarget", value)
                       for name, value in rpc_messages.fields_in(reply.message, result.get("forwarded", reply.meta)) if name == "targets"]
            reached = [h for h in self.model.reached(holder) if not isinstance(h, Alias)] if holder else []
            expect(f"the mailboxes that mail for {address} reaches",
                   sorted({(t.get("name") or t["remote_address"]).decode() for t in targets}), addresses(reached))
            if isinstance(holder, Account):
                own = reply.fields["targets"]
                expect(f"the account and the journals of {address}", (own["account"], "has_journal" in own, "domain_has_journal" in own),
                       (holder.id, "journal" in holder.rules, "journal" in holder.domain.rules))
                expect(f"whether {address} may not submit", bool(own.get("denied_protocols", 0) & LOGIN_SUBMISSION), "access" in holder.rules_in_effect)

    def setting(self, kind, name):
        """Returns the packed setting, which is empty if there is none."""
        reply = self.node.call("settings", {"kind": rpc_messages.SETTING_KINDS[kind], "name": name})
        return dict(rpc_messages.fields_in(reply.message, reply.meta)).get("settings", b"")

    def check_accounts(self):
        users = {row["user"]: row for domain in self.model.domains.values() if self.model.inside(domain)
                 for row in self.operator.items(f"/users?domain={domain.name}&usage=true")}
        expect("whether each user is disabled, and is on hold", {user: (row["disabled"], bool(row["held"])) for user, row in users.items()},
               {a.address: (a.disabled, a.held) for a in self.model.accounts})
        for name, owner in [*self.model.domains.items(), *((a.address, a) for a in self.model.accounts)]:
            expect(f"whether {name} has a lowered limit", bool(self.setting("LIMITS", name)), "limits" in owner.rules)
        for account in self.model.accounts:
            identities = dict(rpc_messages.fields_in("Setting", self.setting("IDENTITIES", account.address))).get("identities", b"")
            grants = {value.decode() for name, value in rpc_messages.fields_in("Identities", identities) if name == "grants"}
            expect(f"the identities of {account.address}", sorted(grants - {account.address}), addresses(self.model.linked(account, SENDS) - {account}))
        self.sharing |= {link.source.address for link in self.model.links if link.kind == SHARES}
        for owner in (a for a in self.model.accounts if a.address in self.sharing):
            guests = {s["grantee"] for s in self.operator.items(f"/users/{owner.address}/shares") if s["owner"] == owner.address}
            expect(f"the guests of {owner.address}", sorted(g for g in guests if g.endswith("@" + owner.domain.name)), addresses(self.model.guests(owner)))

    def check_tokens(self):
        for number, token in enumerate(self.model.tokens):
            answer = token.client.call("GET", "/users" if token.scope else "/me")
            assert answer.status in (200, 401), answer
            opened = [] if answer.status != 200 else [row["user"] for row in answer.json["items"]] if token.scope else [answer.json["scope"]]
            expect(f"the mailboxes that token {number} opens", sorted(opened), addresses(self.model.opened_by(token)))

    def check_stopped_mail(self):
        for _, address, _, to, _ in self.stopped:
            assert not self.has_left(to), f"the mail of {address} to {to} has left"

    def has_left(self, to):
        return any(self.words(to).encode() in message.data for message in self.test.real.messages_to(to))

    def words(self, to):
        return "written for " + to.split("@")[0]

    # --- the frontends ---

    def readable(self, account, secret):
        """Returns the mailboxes that a login shows, or None if it is refused."""
        with Imap(self.test.server.ports["imap"]) as c:
            if c.ask(f'LOGIN "{account.address}" "{secret}"')[0] != "OK":
                return None
            return sorted(re.findall(r'Other Users/([^/]+)/INBOX', b"\n".join(c.must('LIST "" "Other Users/*"')).decode()))

    def await_logins(self, account):
        shared = addresses(owner for owner in self.model.accounts if account in self.model.guests(owner))
        namesakes = [known for other, known in self.secrets.items() if other.address == account.address]
        expected = {secret: shared if secret in account.secrets else None for secret in account.secrets.union(*namesakes)}
        found = {}

        def agrees():
            found.update({secret: self.readable(account, secret) for secret in expected})
            return found == expected
        eventually(agrees, lambda: f"the logins of {account.address} to show {expected}, but they show {found}", pause_s=1)

    def probe_everybody(self):
        self.steps.append("every user logs in and writes mail")
        writers = {a: f"{self.seed}-{next(self.numbers)}@far.test" for a in self.model.accounts if a.secrets}
        for account, to in writers.items():
            self.operator.put(f"/users/{account.address}/vacation", {"enabled": True, "text": self.words(f"vacation-{to}")})
        # Mail that is stopped leaves no trace to wait for, so each attempt must be made after the caches have expired.
        expired = time.monotonic() + CACHE_S
        eventually(lambda: time.monotonic() > expired, "the frontends' caches to expire")
        for account in self.model.accounts:
            self.await_logins(account)
        sent = []
        for account, to in writers.items():
            paths = {path: f"{path}-{to}" for path in ("submission", "alias", "filter", "vacation")}
            self.write(account, paths)
            restricted = "access" in account.rules_in_effect
            if restricted or account.on_hold:
                self.stopped += [(account, account.address, account.tenant, to, not restricted) for to in paths.values()]
                self.done["restricted user" if restricted else "held user"] += 1
            else:
                sent += paths.values()
        eventually(lambda: all(map(self.has_left, sent)), lambda: f"mail to {[to for to in sent if not self.has_left(to)]}")
        self.check_stopped_mail()

    def write(self, account, paths):
        user, secret, ports = account.address, account.password or next(iter(account.app_passwords.values())), self.test.server.ports

        def letter(path):
            return make_message(user, body=self.words(paths[path]) + "\r\n")
        with smtplib.SMTP("127.0.0.1", ports["submission"], "client.example.test") as c:
            c.ehlo()
            c.user, c.password, admitted = user, secret, False
            with contextlib.suppress(smtplib.SMTPAuthenticationError):
                admitted = bool(c.auth("PLAIN", c.auth_plain))
            expect(f"whether submission admits {user}", admitted, "access" not in account.rules_in_effect)
            if admitted:
                self.check_senders(account, c)
                alias = f"{paths['alias'].split('@')[0]}@{account.domain.name}"
                self.operator.put(f"/aliases/{alias}", {"targets": [paths["alias"]]})
                for path, to in ("submission", paths["submission"]), ("alias", alias):
                    self.test.assertRegex(transact(c, user, [to], letter(path)), "^250 ")
                self.operator.delete(f"/aliases/{alias}")
        with Imap(ports["imap"]) as c:
            c.login(user, secret)
            c.append("INBOX", letter("filter"))
            c.must("SELECT INBOX")
            c.must(f'FILTER SIEVE SCRIPT "redirect \\"{paths["filter"]}\\";" BODY "{self.words(paths["filter"])}"')
        with smtplib.SMTP("127.0.0.1", ports["smtp"], "client.example.test") as c:
            self.test.assertRegex(transact(c, paths["vacation"], [user], make_message(paths["vacation"], f"To: {user}\r\n")), "^250 ")

    def check_senders(self, account, client):
        accepted = []
        for holder in in_order(self.model.holders):
            if client.mail(holder.address)[0] == 250 and client.rcpt(OUTSIDE.address)[0] == 250:
                accepted.append(holder)
            client.rset()
        expect(f"the addresses that {account.address} can send from", addresses(accepted), addresses(self.model.identities(account)))


class Sequences(Pending):
    split = True
    api_settings = {"api.url": "https://console.example.test"}
    interval = "1 h"
    more_settings = {"auth.failures_per_minute_ip": 1000000, "auth.failures_per_minute_user": 1000000}

    def run_seeds(self, seeds, rounds, steps):
        replayed = [int(seed) for seed in os.environ.get("PB_SEED", "").split(",") if seed]
        self.dns.publish('far.test MX 10 mx.real.test\nfar.test TXT "v=spf1 ip4:127.0.0.1 -all"')
        self.mover = self.api.client(self.operator.post("/tokens", {"name": "mover", "role": "provider", "domain_moves": True})["token"])
        worlds = [CheckedWorld(self, seed) for seed in replayed or seeds]
        with ThreadPoolExecutor(16) as pool:
            failures = [report for report in pool.map(lambda world: world.run(rounds, steps), worlds) if report]
        eventually(lambda: all(item["state"] == "held" for item in self.provider.items("/queue")), "all mail that is not held to leave")
        failures += [world.report(f"the mail to {to} has left") for world in worlds for *_, to, _ in world.stopped if world.has_left(to)][:1]
        if failures:
            self.fail("\n\n".join(failures))
        if not replayed:
            done = sum((world.done for world in worlds), collections.Counter())
            self.assertEqual({*(o.__name__ for o in OPERATIONS), "restricted user", "held user"} - set(done), set(), "the seeds must reach these")


class Short(Sequences):
    def test_random_operations_leave_the_rights_that_the_model_has(self):
        self.run_seeds((*range(1, 8), 13, 17), rounds=1, steps=22)


class Long(Sequences):
    def test_longer_random_operations_leave_the_rights_that_the_model_has(self):
        self.run_seeds(range(1, 21), rounds=3, steps=22)


if __name__ == "__main__":
    case.main()
