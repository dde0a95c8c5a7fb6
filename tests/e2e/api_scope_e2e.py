#!/usr/bin/env python3
"""No customer reaches another. It calls every route of the OpenAPI document, which is made from the verbs' descriptors, with each role
and with another tenant's names in each parameter (deploy/docs/operating/tokens.md).

A new route needs nothing here if its parameters have the usual names. Else it fails until VALUES, SAMPLES or FREE know it."""
# Covers: deploy/admin/api deploy/admin/verbs deploy/admin/verbs/access deploy/admin/verbs/directory deploy/admin/verbs/tenants
# Covers: deploy/admin/verbs/tokens

import base64
import hashlib
import itertools
import json
import os
import re
import time
import urllib.parse
from functools import cached_property

import api
import case

ROLES = ["operator", "provider", "tenant", "domain", "user", "anyone"]
SCOPED = ["tenant", "domain", "user"]
PASSWORD = "a-Password-of-some-length"
HASH = "{SSHA256}" + base64.b64encode(hashlib.sha256(PASSWORD.encode() + b"salt").digest() + b"salt").decode()
CONCEALED = "concealed"  # is in what the rival has and no request names


class Site:
    """A tenant with one of each thing. What few routes need is made when one asks for it."""

    def __init__(self, test, tenant, word="thing"):
        self.test, self.tenant, self.word = test, tenant, word
        self.domain = f"{tenant}.test"
        self.user, self.other, self.alias = (f"{name}@{self.domain}" for name in ("owner", word, "info"))
        self.at = f"/users/{self.user}"
        self.put(f"/tenants/{tenant}", {"external_id": word})
        self.put(f"/domains/{self.domain}", {"tenant": tenant, "pending": False, "no_dkim": True})
        for user in (self.user, self.other):
            self.put(f"/users/{user}", {"password_hash": HASH})
        self.put(f"/aliases/{self.alias}", {"targets": [self.user, self.other]})
        self.clients = {}

    def put(self, path, body):
        return self.test.operator.put(path, body)

    def post(self, path, body=None):
        return self.test.operator.post(path, body)

    @cached_property
    def invited(self):
        self.post(f"{self.at}/invitation")
        return self.user

    def scope(self, role):
        return {"tenant": self.tenant, "domain": self.domain, "user": self.user}.get(role)

    def client(self, role, read_only=False):
        if role == "anyone":
            return self.test.api.client()
        if (role, read_only) not in self.clients:
            made = self.post("/tokens", {"name": f"{self.word}-{next(self.test.numbers)}", "role": role, "scope": self.scope(role), "read_only": read_only})
            self.clients[role, read_only] = self.test.api.client(made["token"])
        return self.clients[role, read_only]

    @cached_property
    def second_domain(self):
        return self.put(f"/domains/second-{self.domain}", {"tenant": self.tenant, "pending": False, "no_dkim": True})["domain"]

    @cached_property
    def token(self):
        return self.post("/tokens", {"name": self.word, "role": "user", "scope": self.user})["id"]

    @cached_property
    def link(self):
        return self.post("/login-links", {"role": "user", "scope": self.user})["link"]

    @cached_property
    def session(self):
        self.test.api.client().post("/login", {"address": self.user, "password": PASSWORD})
        return self.test.operator.items(f"/console-sessions?address={self.user}")[0]["id"]

    @cached_property
    def administrator(self):
        return self.put(f"/administrators/{self.other}", {"role": "domain", "scope": self.domain})["address"]

    @cached_property
    def script(self):
        self.put(f"{self.at}/scripts/rules", {"text": f"# {self.word}\nkeep;"})
        return "rules"

    @cached_property
    def rule(self):
        self.put(f"{self.at}/rules/first", {"subject": f"about {self.word}", "flag": True})
        return "first"

    @cached_property
    def app_password(self):
        self.post(f"{self.at}/app-passwords", {"name": self.word})
        return self.word

    @cached_property
    def selector(self):
        self.post(f"/domains/{self.domain}/dkim/rotate")
        return self.test.operator.items(f"/domains/{self.domain}/dkim")[0]["selector"]

    @cached_property
    def claim(self):
        return self.post("/domain-claims", {"domain": f"{self.word}-of-{self.domain}", "tenant": self.tenant})["domain"]

    @cached_property
    def removed(self):
        address = f"{self.word}-gone@{self.domain}"
        self.put(f"/users/{address}", {"password_hash": HASH})
        self.test.operator.delete(f"/users/{address}")
        return address

    @cached_property
    def member(self):
        self.post(f"/teams/{self.user}/members", {"members": [self.other], "convert": True})
        return self.other

    @cached_property
    def queued(self):
        """The id of a message that waits in the queue. Another has been delivered, and deleted."""
        message = f"From: {self.user}\r\nMessage-ID: <{self.word}@{self.domain}>\r\nSubject: {self.word}\r\n\r\n{self.word}\r\n".encode()
        self.test.server.passwords[self.user] = PASSWORD
        self.test.submission(self.user).sendmail(self.user, [f"{self.word}@{self.word}.example", self.user], message)
        self.test.server.ctl("mail", "expunge", self.user, "--before", "0s", "--saved")
        return self.test.operator.items(f"/queue?from={self.user}")[0]["id"]


# A site's value for a parameter that a route requires.
VALUES = {
    "address": lambda s: s.user, "domain": lambda s: s.domain, "tenant": lambda s: s.tenant, "name": lambda s: s.user,
    "targets": lambda s: [s.other], "members": lambda s: [s.other], "target": lambda s: s.other, "to": lambda s: f"renamed@{s.domain}",
    "password": lambda s: PASSWORD, "old_password": lambda s: PASSWORD, "code": lambda s: "123456", "text": lambda s: "keep;",
    "member": lambda s: s.member, "grantee": lambda s: s.member, "selector": lambda s: s.selector,
}
# What else it takes to succeed, by a pattern of "METHOD path".
SAMPLES = {
    r"/aliases/": lambda s: {"address": s.alias},
    r"POST /user-imports": lambda s: {"file": f"email,password\nimported@{s.domain},{HASH}\n", "format": "csv"},
    r"POST /teams/": lambda s: {"convert": True},
    r"/administrators/": lambda s: {"address": s.administrator},
    r"PUT /administrators/": lambda s: {"role": "domain", "scope": s.domain},
    r"POST /tokens$": lambda s: {"name": "new", "role": "user", "scope": s.user},
    r"POST /login-links": lambda s: {"role": "user", "scope": s.user},
    r"POST /login$": lambda s: {"address": s.user, "password": PASSWORD},
    r"(DELETE|POST) /tokens/": lambda s: {"id": s.token},
    r"DELETE /console-sessions/": lambda s: {"id": s.session},
    r"/scripts/": lambda s: {"name": s.script},
    r"/rules/": lambda s: {"name": s.rule},
    r"PUT .*/rules/": lambda s: {"subject": "order", "read": True},
    r"/activate-rules": lambda s: {"instead_of": s.rule and s.script},
    r"POST .*/app-passwords": lambda s: {"name": "new"},
    r"/app-passwords/": lambda s: {"name": s.app_password},
    r"POST /domain-claims": lambda s: {"domain": f"new-{s.domain}"},
    r"DELETE /domain-claims/": lambda s: {"domain": s.claim},
    r"GET /certificates": lambda s: {"domain": s.domain},
    r"/domains/.*/rename": lambda s: {"to": s.second_domain},
    r"/secure|/leave": lambda s: {"dry_run": True},
    r"POST /users/.*/recovery$": lambda s: {"address": s.invited, "password": PASSWORD, "to": "home@elsewhere.example"},
    r"/recovery/remove": lambda s: {"address": s.invited, "password": PASSWORD},
    r"/restore": lambda s: {"address": s.removed},
    r"/dkim/activate": lambda s: {"selector": s.selector, "force": True},
    r"DELETE .*/dkim/": lambda s: {"force": True},
    r"DELETE /domains/\{domain\}$": lambda s: {"recursive": True},
    r"/brands/": lambda s: {"key": "default"},
    r"/default-quota": lambda s: {"quota_bytes": 1 << 30},
    r"namespace": lambda s: {"prefix": "INBOX.", "separator": "."},
    r"PUT .*/index": lambda s: {"state": "off"},
    r"PUT .*/name$": lambda s: {"name": "Ann Smith"},
    r"/totp/restrict": lambda s: {"app_passwords_only": True},
    r"PUT .*/shares/": lambda s: {"folder": "INBOX", "rights": "lr"},
    r"(PUT|PATCH) .*/vacation": lambda s: {"text": "away"},
    r"POST /queue/(drop|retry)": lambda s: {"id": s.queued},
    r"POST .*/expunge": lambda s: {"address": s.user, "message_id": "<absent@elsewhere.example>", "since": "2d", "dry_run": True},
    r"(PUT|PATCH) .*/journal$": lambda s: {"to": s.user},
    r" /autoexpunge$": lambda s: {"address": s.user},
    r"POST /apply": lambda s: {".": {"tenant": s.tenant, "users": [{"user": f"applied@{s.domain}"}]}},
}
# Routes whose sample ends with this code instead: the site has no ACME or TOTP, and a token is neither a session nor a mailbox.
ENDS = {r"/certificates/renew|DELETE .*/totp|/totp/.* user": "not_found", r"(/deleted/messages|/me/totp.*) (tenant|domain)": "forbidden", r"/logout": "invalid",
        r"POST /recovery/": "link_invalid", r"/logos/|/suspended/": "not_found",
        # One route serves users and domains. Only a tenant's administrator changes a domain's access rule, and a user cannot name a domain.
        r"(PUT|PATCH|DELETE) /domains/\S*/access domain": "forbidden", r"GET /domains/\S*/(access|autoexpunge) user": "not_found"}
# The recipient of a link may be anybody, and gets mail.
MAILED = re.compile(r"POST /users/.*/(invitation|recovery) to$")
# Parameters that may name anybody, or hold any text, by a pattern of "METHOD path parameter".
FREE = re.compile("|".join([
    r" (search|after|external_id|password|mailbox|folders?|into|reason|message_id)$",
    r"/(aliases/.*|forward) targets$", r"/senders (allowed|blocked)$", r"/vacation (subject|text)$", r"(/tokens|/app-passwords|/scripts/.*) name$",
    r"/trace (subject|from|to)$", r"/queue\S* (to|domain|site)$", r"/expunge (from|ids)$",
    r"/(invitation|recovery\S*) language$", MAILED.pattern,
    r"/rules/\S* (name|from|from_is|to|to_is|subject|list|forward|rename)$", r"/activate-rules instead_of$",
    r"/brand name$", r"/suspended/\S* id$",
    r"/leave (forward|reply)$", r"/user-imports (language|skip_columns)$",
    r"POST /domain-claims domain$",  # a claim counts only once DNS proves it
    r"/users/\{address\}(/name)? name$",
]))
# These read the server's files, or make it connect to a given address. Some are parameters of a verb.
OPERATORS_ALONE = ["source add", "issuer add", "route add", "node add", "domain login", "domain relay", "dkim import", "account import: source",
                   "account import: encoding", "domain dns: mx"]


class Route:
    def __init__(self, description, path, method, operation):
        self.method, self.path, self.role, self.verb = method.upper(), path.removeprefix("/v1"), operation["x-role"], operation.get("x-verb")
        self.name = f"{self.method} {self.path}"
        self.params = {p["name"]: (p["in"], description.resolved(p["schema"]), p.get("required", False), p["schema"].get("x-role"))
                       for p in map(description.resolved, operation.get("parameters", ())) if p["in"] != "header"}
        for content in operation.get("requestBody", {}).get("content", {}).values():
            body = description.resolved(content["schema"])
            for name, schema in body.get("properties", {}).items():
                if not schema.get("readOnly"):
                    self.params[name] = ("body", schema, name in body.get("required", ()), schema.get("x-role"))

    def is_open_to(self, role):
        return ROLES.index(role) <= ROLES.index(self.role)

    def takes_text(self, name):
        schema = self.params[name][1]
        return "string" in schema.get("items", schema).get("type", ()) and "enum" not in schema and "number" not in schema["type"] \
            and "integer" not in schema["type"]

    def sample(self, site):
        own = {}
        for pattern, values in SAMPLES.items():
            own.update(values(site) if re.search(pattern, self.name) else {})
        for name, (_, schema, required, _) in self.params.items():
            if required and name not in own and "." not in own:
                own[name] = VALUES[name](site) if name in VALUES and self.takes_text(name) else {"array": ["1"], "string": "1"}.get(str(schema["type"]), 1)
        return own

    def having(self, values, name, text):
        return {**values, name: [text] if "items" in self.params[name][1] else text}

    def call(self, client, values):
        """The status, and the JSON or the text. A job is followed to its end."""
        place = {name: self.params[name][0] for name in values if name != "."}
        path = self.path.format(**{n: urllib.parse.quote(str(values[n]), safe="") for n in place if place[n] == "path"})
        query = urllib.parse.urlencode({n: json.dumps(v) if isinstance(v, bool) else v for n, v in values.items() if place.get(n) == "query"}, True)
        body = values.get(".", {n: values[n] for n in place if place[n] == "body"})
        answer = client.call(self.method, path + "?" * bool(query) + query, None if self.method in ("GET", "DELETE") else body)
        if answer.status == 202:
            job = client.job_end(answer.json)
            return job["status"], job.get("result", job.get("problem"))
        return answer.status, answer.text if answer.json is None else answer.json


def nobodys(value):
    """The same with names and ids that do not exist."""
    text = json.dumps(value)
    if "rival" in text:
        return json.loads(text.replace("rival", "ghost"))
    return value[:-1] + "01"[value.endswith("0")] if isinstance(value, str) else value


class Scopes(api.ApiCase):
    settings = {"storage.undelete_retention": "1 d", "auth.failures_per_minute_user": 100000, "auth.failures_per_minute_ip": 100000,
                "smtp.timeout": "1 h"}  # the rival has a session, which is part of its state
    api_settings = {"api.url": "http://mail.example.test"}
    numbers = itertools.count()
    thorough = "PB_THOROUGH" in os.environ  # all roles and all spellings; else the strongest role that has a scope

    def setUp(self):
        self.routes = [Route(self.api.description, path, method, operation)
                       for path, methods in self.api.document["paths"].items() for method, operation in methods.items()
                       if path not in ("/v1/jobs/{id}", "/v1/openapi.json")]
        self.faults = []

    def tearDown(self):
        if self.faults:
            self.fail("\n" + "\n".join(line[:600] for line in self.faults))

    def site(self):
        return Site(self, f"own{next(self.numbers)}")

    def rival(self):
        s = Site(self, "rival", CONCEALED)
        s.put(f"/domains/{CONCEALED}.test", {"tenant": s.tenant, "pending": False, "no_dkim": True})
        s.put(f"{s.at}/vacation", {"text": CONCEALED})
        s.put(f"/tenants/{s.tenant}/brand", {"name": CONCEALED})
        s.put(f"{s.at}/senders", {"blocked": [f"{CONCEALED}@elsewhere.example"]})
        s.put(f"{s.at}/identities", {"grants": [f"@{CONCEALED}.test"]})
        s.put(f"/aliases/{CONCEALED}-watcher@{s.domain}", {"targets": [s.user]})
        assert all(getattr(s, name) for name, thing in vars(Site).items() if isinstance(thing, cached_property) and name != "link")
        s.client("tenant")
        s.put(f"{s.at}/forward", {"targets": [f"{CONCEALED}@elsewhere.example"]})
        return s

    def entangled(self, rival):
        """A site whose aliases lead to the rival's names, and to the same names of nobody, and to which the rival's lead."""
        s = self.site()
        for whose, name in itertools.product(("rival", "ghost"), ("owner", "info")):
            s.put(f"/aliases/to-{whose}-{name}@{s.domain}", {"targets": [f"{name}@{whose}.test"], "forward": True})
        s.put(f"/aliases/{CONCEALED}-{s.tenant}@{rival.domain}", {"targets": [s.user]})
        return s

    def state(self, rival):
        """All that it can read of itself, and what the operator's lists have of it."""
        reads = [r for r in self.routes if r.method == "GET" and r.role in SCOPED and "{" in r.path]
        seen = {r.name: r.call(rival.client("tenant"), r.sample(rival)) for r in reads}
        seen["audit"] = self.operator.items(f"/audit?tenant={rival.tenant}")
        for path in ("/removed-users", "/tokens", "/administrators", "/console-sessions", "/domain-claims", "/queue"):
            seen[path] = [row for row in self.operator.items(path) if "rival" in json.dumps({**row, "name": ""}) and "own" not in str(row.get("tenant"))]
        return json.dumps(seen, indent=1).splitlines()

    def check_answer(self, what, status, answer, request):
        if status >= 500:
            self.faults.append(f"{what}: {status} {answer}")
        if CONCEALED in json.dumps(answer) and CONCEALED not in json.dumps(request):
            self.faults.append(f"{what}: it shows what is the rival's: {json.dumps(answer)}")

    def compare(self, route, role, client, name, values, others):
        """`values` has the rival's name where `others` has nobody's."""
        what = f"{route.name} {name}={values.get(name, values)} as {role}"
        status, answer = route.call(client, values)
        self.check_answer(what, status, answer, values)
        trap = "to-rival" in json.dumps(values)  # the name itself is the caller's
        if status < 300 and not trap and answer != {"items": [], "next": None} and not FREE.search(f"{route.name} {name}"):
            self.faults.append(f"{what}: {status} {answer}")
        if name in ("after", "password", "reason", "rename", "language"):  # names sort differently, and the first call has changed what the second needs
            return
        other_status, other = route.call(client, others)
        if status < 300 and route.method != "GET":
            answer, other = ((a or {}).get("warnings") if s < 300 else s for s, a in ((status, answer), (other_status, other)))
        elif status != other_status:
            answer, other = (status, answer), (other_status, other)
        told, untold = (re.sub(r"rival|ghost|[0-9a-f]{8,}(\.\d+)?", "*", json.dumps(a).lower()) for a in (answer, other))
        if told != untold:
            self.faults.append(f"{what} tells that it exists: {told[:150]} / {untold[:150]}")

    def walk(self, route, role, rival, own):
        client, sample, theirs = own.client(role), route.sample(own), route.sample(rival)
        if theirs != sample:
            self.compare(route, role, client, "all" if len(theirs) > 1 else next(iter(theirs)), theirs, {n: nobodys(v) for n, v in theirs.items()} | {
                n: v for n, v in theirs.items() if v == sample[n]})
        names = [rival.user]
        if route.is_open_to(role):
            names += [rival.domain, rival.tenant, f"to-rival-owner@{own.domain}"]
        if route.is_open_to(role) and self.thorough:
            names += ["@" + rival.domain, "OWNER@RIVAL.TEST", f'"{own.user}"@{rival.domain}', f"to-rival-info@{own.domain}"]
        for name in filter(route.takes_text, route.params):
            if MAILED.search(f"{route.name} {name}"):
                continue
            ids = [rival.queued, rival.token] if name in ("id", "subject", "after") else []
            for text in names + ids:
                if "." not in sample or route.params[name][0] != "body":
                    self.compare(route, role, client, name, route.having(sample, name, text), route.having(sample, name, nobodys(text.lower())))

    def test_the_rivals_names_in_each_parameter_do_nothing_and_tell_nothing(self):
        rival = self.rival()
        shared = self.entangled(rival)
        calls = [(route, role, self.entangled(rival) if route.method != "GET" and route.is_open_to(role) else shared)
                 for route, role in itertools.product(self.routes, SCOPED if self.thorough else SCOPED[:1]) if route.role != "anyone"]
        time.sleep(2)  # for its audit lines
        before = self.state(rival)
        for route, role, own in calls:
            self.walk(route, role, rival, own)
        time.sleep(2)
        self.assertEqual(self.state(rival), before)
        self.imap(rival.user, "INBOX")
        for route, role, _ in calls:
            if MAILED.search(f"{route.name} to"):
                own = self.entangled(rival)
                self.compare(route, role, own.client(role), "to", *({**route.sample(own), "to": to} for to in (rival.user, nobodys(rival.user))))

    def test_the_samples_succeed_with_the_callers_own_names_and_show_nothing_else(self):
        # Else the walk could be refused for another reason than the scope.
        Site(self, "bystander", CONCEALED).queued
        shared = self.site()
        for route, role in itertools.product(self.routes, SCOPED):
            if route.is_open_to(role):
                own = shared if route.method == "GET" else self.site()
                status, answer = route.call(own.client(role), route.sample(own))
                self.check_answer(f"{route.name} as {role}", status, answer, None)
                if status >= 300 and answer["code"] != next((code for p, code in ENDS.items() if re.search(p, f"{route.name} {role}")), None):
                    self.faults.append(f"{route.name} as {role}: {status} {answer['code']} {answer['detail']}")

    def test_a_weaker_role_a_reader_and_a_suspended_tenant_are_refused(self):
        own, unpaid = self.site(), self.site()
        samples = [(route, route.sample(own), route.sample(unpaid)) for route in self.routes]
        self.provider.patch(f"/tenants/{unpaid.tenant}", {"suspended": True})
        for route, sample, unpaids in samples:
            calls = [(role, own.client(role), sample) for role in ROLES[1:] if not route.is_open_to(role)]
            if route.method != "GET" and route.role != "anyone" and route.path != "/logout":
                calls += [("a reader", own.client("operator", True), sample), ("a suspended tenant", unpaid.client("tenant"), unpaids)]
            for who, client, values in calls:
                status, answer = route.call(client, values)
                if status not in ((401,) if who == "anyone" else (403, 404)):
                    self.faults.append(f"{route.name} as {who}: {status} {answer}")

    def test_files_and_addresses_are_the_operators_alone(self):
        roles = {route.verb: route.role for route in self.routes}
        roles.update({f"{route.verb}: {name}": param[3] for route in self.routes for name, param in route.params.items()})
        self.assertEqual({roles[name] for name in OPERATORS_ALONE}, {"operator"})
        own = self.site()
        self.provider.patch(f"/domains/{own.domain}", {"relayed": "all"}, 403)
        self.assertNotIn("root", json.dumps(own.client("user").put(f"{own.at}/scripts/file", {"text": "/etc/passwd"}, 422)))


if __name__ == "__main__":
    case.main()
