#!/usr/bin/env python3
"""The HTTP API as a billing system uses it, and the conventions that hold for all routes."""
# Covers: deploy/admin/api deploy/admin/verbs/json deploy/admin/verbs/tenants deploy/admin/verbs/apply frontend/http

import concurrent.futures
import imaplib
import itertools
import json
import os
import re
import signal
import socket
import time
import timeit
import urllib.request
from unittest import mock

import api
import case
import pillarbox
from polling import eventually

GIB = 1 << 30
PASSWORD = "a-long-Password-1"
HASH = "{SSHA256}" + "A" * 48  # one without a salt would be stretched by Argon2


class Customers(api.ApiCase):
    settings = {"auth.failures_per_minute_user": 1000, "auth.failures_per_minute_ip": 1000}

    def order(self, tenant, limits=None, **user):
        """Makes the tenant, its domain and first@ there, and returns a client with the tenant's token."""
        self.provider.put(f"/tenants/{tenant}", {"limits": limits or {}}, 201)
        self.provider.put(f"/domains/{tenant}.test", {"tenant": tenant, "pending": False, "no_dkim": True}, 201)
        own = self.token(name=tenant, role="tenant", scope=tenant)
        own.put(f"/users/first@{tenant}.test", user or {"password_hash": HASH}, 201)
        return own

    def token(self, **body):
        return self.api.client(self.provider.post("/tokens", {"name": "test", **body}, 201)["token"])

    def logs_in(self, user, password=PASSWORD):
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as c:
            try:
                return c.login(user, password)[0] == "OK"
            except imaplib.IMAP4.error:
                return False

    def writes(self):
        """The number of audit lines. A write of its own shows that the log has all earlier ones."""
        mark = f"mark-{time.monotonic_ns()}"
        self.provider.put("/tenants/" + mark, {}, 201)
        eventually(lambda: mark in self.server.processes[0].log(), "the audit line")
        return sum('"audit.done"' in line and "mark-" not in line for line in self.server.processes[0].log().splitlines())

    def problem(self, client, method, path, body=None, headers=None):
        answer = client.call(method, path, body, headers)
        self.assertEqual(answer.headers["Content-Type"], "application/problem+json", answer.text)
        self.assertEqual(answer.json["status"], answer.status)
        return answer.status, answer.json["code"], answer.json.get("field")


class Billing(Customers):
    def test_an_order_is_repeated_suspended_resumed_and_ended(self):
        user = {"password": PASSWORD, "quota_bytes": GIB}
        own = self.order("a", {"users": 2}, **user)
        session = self.wire_imap()
        session.login("first@a.test", PASSWORD)

        before = self.writes()
        self.provider.put("/tenants/a", {"limits": {"users": 2}}, 200)
        self.provider.put("/domains/a.test", {"tenant": "a"}, 200)
        own.put("/users/first@a.test", user, 200)
        self.assertEqual(self.writes(), before)
        session.must("SELECT INBOX")

        own.put("/users/second@a.test", {"password_hash": HASH, "disabled": True}, 201)
        self.assertEqual(own.put("/users/third@a.test", {}, 409)["code"], "users_limit")
        self.provider.patch("/tenants/a", {"limits": {"users": 3}})
        own.put("/users/third@a.test", {}, 201)
        self.assertEqual(self.provider.get("/tenants/a/usage")["users"], 3)

        self.provider.patch("/tenants/a", {"suspended": True})
        eventually(lambda: not self.logs_in("first@a.test"), "logins are refused")
        self.assertEqual(own.patch("/users/first@a.test", {"disabled": True}, 403)["code"], "suspended")
        self.provider.patch("/tenants/a", {"suspended": False})
        eventually(lambda: self.logs_in("first@a.test"), "logins work again")
        self.assertTrue(own.get("/users/second@a.test")["disabled"])

        own.patch("/users/first@a.test", {"password": PASSWORD + "2"})
        self.assertTrue(self.logs_in("first@a.test", PASSWORD + "2"))
        own.delete("/users/third@a.test")
        own.delete("/users/third@a.test", 404)
        self.provider.delete("/tenants/a", 409)
        self.provider.delete("/tenants/a?recursive=true")
        own.get("/domains", 401)
        self.provider.get("/users/first@a.test", 404)

        lines = [json.loads(line) for line in self.server.logs().splitlines() if '"audit.done"' in line]
        self.assertIn(("first@a.test", "token:a"), [(line.get("subject"), line.get("claimed_login")) for line in lines])
        shown = self.server.logs() + json.dumps(self.provider.items("/tokens"))
        for secret in (PASSWORD, own.token, self.provider.token, "$argon2"):
            self.assertNotIn(secret, shown)

    def test_a_body_that_would_take_much_memory_is_refused_unparsed(self):
        own = self.order("m")
        for method, path, body in (("POST", "/apply", {"tenant": "m", "users": [{}] * 400000}),
                                   ("PUT", "/aliases/all@m.test", {"targets": [{}] * 400000})):
            self.assertEqual(self.problem(own, method, path, body)[:2], (413, "too_large"))
        line = json.dumps({"address": "second@m.test", "aliases": [{}] * 400000})
        self.assertEqual(own.post("/user-imports", {"file": line, "dry_run": True})["problems"],
                         [{"line": 1, "message": "the line has too many values to be parsed as JSON",
                           "message_coded": {"code": "import.json_values", "args": {}}}])

    def test_only_the_provider_imports_rules(self):
        own = self.order("rules")
        own.put("/users/ann@rules.test", {"password": PASSWORD}, 201)
        for caller, networks, problems in ((self.provider, "192.0.2.0/24", 0), (own, "any", 1)):
            line = json.dumps({"address": "ann@rules.test", "pillarbox_rules": {"access": {"networks": networks}}})
            self.assertEqual(len(caller.post("/user-imports", {"file": line, "update": True, "skip_bad": True})["problems"]), problems)
            self.assertEqual(own.get("/users/ann@rules.test/access")["allowed_networks"], ["192.0.2.0/24"])

    def test_a_tenant_neither_sees_nor_changes_another(self):
        own, other = self.order("b"), self.order("c")
        other.put("/aliases/info@c.test", {"targets": ["first@b.test"]}, 201)
        self.assertEqual([row["user"] for row in own.items("/users")], ["first@b.test"])
        for path in ("/tenants", "/domains", "/aliases", "/users/first@b.test"):
            self.assertNotIn("c.test", json.dumps(own.get(path)))
        before = self.writes()
        for path in ("/tenants/c", "/domains/c.test/dns", "/users?domain=c.test", "/users/FIRST%40C.TEST"):
            nobodys = path.replace("/c", "/x").replace("=c", "=x").replace("C.", "X.")
            self.assertEqual(own.get(path, 404), own.get(nobodys, 404))
        own.put("/users/first@c.test", {"password": PASSWORD}, 404)
        own.put("/domains/c.test", {"tenant": "b"}, 404)
        own.delete("/users/first@c.test", 404)
        own.put("/users/first@b.test/identities", {"grants": ["@c.test"]}, 403)
        own.post("/users/first@b.test/rename", {"to": "mine@c.test"}, 403)
        own.post("/tokens", {"name": "more", "role": "provider"}, 403)
        own.patch("/tenants/b", {"limits": {"users": 100}}, 403)
        own.get("/cluster", 403)
        self.assertEqual(self.writes(), before)

    def test_a_token_ends_at_once_and_strangers_get_401(self):
        made = self.provider.post("/tokens", {"name": "brief", "role": "provider", "read_only": True})
        brief = self.api.client(made["token"])
        brief.get("/domains")
        self.assertEqual(brief.put("/tenants/x", {}, 403)["code"], "read_only")
        self.provider.delete("/tokens/" + made["id"])
        for client in (brief, self.api.client(), self.api.client(self.provider.token[:-4] + "zzzz")):
            answer = client.call("GET", "/domains")
            self.assertEqual((answer.status, answer.headers["WWW-Authenticate"]), (401, "Bearer"))
        self.assertEqual(self.server.get("/v1/domains")[0], 404)

    def test_ctl_gives_the_same_json(self):
        self.order("d", {"users": 7})
        for path, words in (("/users/first@d.test", ("user", "show", "first@d.test")), ("/tenants/d", ("tenant", "show", "d"))):
            self.assertEqual(self.provider.get(path), json.loads(self.server.ctl(*words, "--json").stdout))
        self.assertEqual(self.provider.get("/tenants/d")["limits"]["users"], 7)
        self.assertEqual(self.api.client().get("/openapi.json"), self.api.document)

    def test_a_wrong_request_names_its_fault_and_does_nothing(self):
        own = self.order("e")
        user, before = "/users/first@e.test", self.writes()
        for method, path, body, expected in (
                ("PATCH", user, {"disabled": True, "qouta_bytes": 5}, (422, "unknown_member", "qouta_bytes")),
                ("PATCH", user, {"quota": 5}, (422, "unknown_member", "quota")),
                ("PATCH", user + "?disabled=true", None, (422, "unknown_member", "disabled")),
                ("PATCH", user, {"disabled": "yes"}, (422, "invalid", "disabled")),
                ("PATCH", user, {"disabled": None}, (422, "invalid", "disabled")),
                ("PATCH", user, {"quota_bytes": -1}, (422, "invalid", "quota_bytes")),
                ("PATCH", user, {"quota_bytes": 1.5}, (422, "invalid", "quota_bytes")),
                ("PATCH", user, {"quota_bytes": "much"}, (422, "invalid", "quota_bytes")),
                ("PATCH", user, {"password": ""}, (422, "invalid", "password")),
                ("PATCH", user, {"address": "other@e.test", "disabled": True}, (422, "invalid", "address")),
                ("PATCH", user, b'{"disabled": true, "disabled": false}', (400, "malformed", None)),
                ("PATCH", user, b'{"password": "a\\u0000b"}', (400, "malformed", None)),
                ("PATCH", user, b'{"password": "\xff"}', (400, "malformed", None)),
                ("PATCH", user, b'{"disabled":' + b"[" * 5000, (400, "malformed", None)),
                ("PATCH", user, b"[]", (400, "malformed", None)),
                ("PUT", "/aliases/x@e.test", {"targets": "first@e.test"}, (422, "invalid", "targets")),
                ("PUT", "/aliases/x@e.test", {"targets": [["first@e.test"]]}, (422, "invalid", "targets")),
                ("PUT", "/aliases/x@e.test", {}, (422, "invalid", "targets")),
                ("DELETE", user, {"erase": True}, (422, "invalid", None)),
                ("DELETE", user + "?erase=maybe", None, (422, "invalid", "erase")),
                ("DELETE", user + "%00x", None, (422, "invalid", "address")),
                ("DELETE", user + "/", None, (404, "no_route", None)),
                ("GET", "/users?limit=0", None, (422, "invalid", "limit")),
                ("GET", "/users?domain=e.test&domain=e.test", None, (422, "invalid", "domain")),
                ("GET", "/users?domian=e.test", None, (422, "unknown_member", "domian")),
                ("GET", "/user", None, (404, "no_route", None)),
                ("POST", user, {}, (405, "method_not_allowed", None))):
            with self.subTest(method=method, path=path, body=str(body)[:60]):
                self.assertEqual(self.problem(own, method, path, body), expected)
        for body, expected in (({"limits": {"user": 1}}, ("unknown_member", "limits.user")), ({"limits": 1}, ("invalid", "limits")),
                               ({"limits.users": 1}, ("unknown_member", "limits.users"))):
            self.assertEqual(self.problem(self.provider, "PATCH", "/tenants/e", body)[1:], expected)
        self.assertEqual(self.problem(own, "PATCH", user, {"disabled": True}, {"Content-Type": "text/plain"})[:2], (415, "media_type"))
        self.assertEqual(own.call("POST", user).headers["Allow"], "GET, HEAD, PUT, PATCH, DELETE")
        self.assertNotIn("ctl", own.get("/users/nobody@e.test", 404)["detail"])
        self.assertEqual(self.writes(), before)

    def test_a_gateway_may_decode_a_slash_in_the_last_name_of_a_path(self):
        own, user = self.provider, "/users/first@slash.test"
        own.put("/domains/slash.test", {"no_dkim": True})
        own.put(user, {"password": PASSWORD})
        own.put(f"{user}/rules/Invoices%2FReceipts", {"subject": "invoice", "flag": True})
        with mock.patch.object(self.api.description, "check"):  # The document describes the path before a gateway decodes it.
            own.delete(f"{user}/rules/Invoices/Receipts")
        self.assertNotIn("Invoices", str(own.get(f"{user}/rules")))
        self.assertEqual(self.problem(own, "DELETE", f"{user}/unknown", None)[:2], (404, "no_route"))

    def test_a_put_takes_what_a_get_gives_and_changes_nothing(self):
        own, user = self.order("r", {"users": 5}), "/users/first@r.test"
        things = {"/tenants/r": {"external_id": "7", "limits": {"users": 5}},
                  "/domains/R.test": {"default_quota_bytes": GIB},
                  "/domains/köln.test": {"tenant": "r", "pending": False, "no_dkim": True, "alias_of": "r.test"},
                  "/aliases/Info@r.test": {"targets": ["first@r.test"]},
                  "/aliases/@r.test": {"targets": ["first@r.test"]},
                  "/brand": {"color": "#0a7d55"},
                  "/tenants/r/brand": {"name": "R Mail"},
                  "/webhooks/billing": {"url": "https://billing.test/events", "events": ["account.held"]},
                  "/limits/r.test": {"messages_day": 50, "messages_hour": 0},
                  "/autoexpunge": {"trash": "30d"},
                  "/domains/r.test/autoexpunge": {"junk": "never", "mailboxes": ["News=7d"]},
                  "/domains/r.test/access": {"protocols": "imap,console"},
                  "/domains/r.test/journal": {"to": "first@r.test", "junk": True},
                  user + "/autoexpunge": {"trash": "14d", "mailboxes": ["INBOX=900d", "a=b=never"]},
                  user + "/access": {"networks": "127.0.0.0/8"},
                  user + "/journal": {"to": "first@r.test"},
                  user + "/limits": {"messages_hour": 5},
                  user + "/forward": {"targets": ["away@example.org"]},
                  "/aliases/first@r.test": None,
                  user + "/identities": {"grants": ["info@r.test"]},
                  user + "/senders": {"blocked": ["spam@example.org"]},
                  user + "/scripts/main": {"text": "keep;", "active": True},
                  user + "/vacation": {"text": "Away.", "until": 4000000000},
                  user: {"quota_bytes": GIB, "disabled": True}}
        walked = [self.api.description.operation("PUT", "/v1" + path)["operationId"] for path in things]
        self.assertEqual(set(walked), {m["put"]["operationId"] for m in self.api.document["paths"].values() if {"get", "put"} <= m.keys()})
        for path in (user + "/limits", user + "/forward", user + "/identities", user + "/senders", user + "/vacation", user):
            with self.subTest(untouched=path):
                read = self.provider.get(path)
                self.provider.put(path, read)
                self.assertEqual(self.provider.get(path), read)
        for path, body in things.items():
            if body:
                self.provider.put(path, body)
        before = self.writes()
        for path in things:
            for client in (self.provider,) if path == "/autoexpunge" or any(part in path for part in ("/limits", "/tenants", "/webhooks")) else (self.provider, own):
                with self.subTest(path=path):
                    read = client.get(path)
                    client.put(path, read, 200)
                    self.assertEqual(client.get(path), read)
        self.assertEqual(self.writes(), before)
        self.provider.put("/autoexpunge", {})
        self.assertEqual(self.problem(own, "PATCH", "/domains/r.test", {"suspended": True}), (422, "unknown_member", "suspended"))
        self.assertEqual(self.problem(own, "PUT", "/domains/r.test", {"domain": "köln.test"}), (422, "invalid", "domain"))
        self.assertEqual(self.problem(own, "PUT", user, {**own.get(user), "qouta_bytes": 5}), (422, "unknown_member", "qouta_bytes"))

    def test_a_member_is_the_text_and_never_a_file(self):
        path = os.path.join(self.server.folder, "script.sieve")
        with open(path, "w") as f:
            f.write("keep;\n")
        self.order("f").put("/users/first@f.test/scripts/main", {"text": path}, 422)

    def test_conditions(self):
        own, user = self.order("g"), "/users/first@g.test"
        read = own.call("GET", user)
        etag = read.headers["ETag"]
        self.assertEqual((read.headers["Cache-Control"], read.headers["X-Content-Type-Options"]), ("no-store", "nosniff"))
        self.assertEqual(own.call("HEAD", user).headers["ETag"], etag)
        self.assertEqual(own.put(user, {}, 412, {"If-None-Match": "*"})["code"], "precondition_failed")
        changed = own.call("PATCH", user, {"quota_bytes": "1GiB"}, {"If-Match": etag})
        self.assertEqual((changed.status, changed.json["quota_bytes"]), (200, GIB))
        own.patch(user, {"quota_bytes": 5}, 412, {"If-Match": etag})
        own.delete(user, 412, {"If-Match": etag})
        self.assertEqual(own.call("GET", user).headers["ETag"], changed.headers["ETag"])
        own.post(user + "/rename", {"to": "moved@g.test"}, 412, {"If-Match": etag})
        own.get(user)

    def test_all_lists_come_in_pages(self):
        shards = self.operator.get("/shards")
        self.assertEqual((len(shards["items"]), shards["next"]), (5, None))
        self.assertEqual(len(self.operator.get("/shards?limit=2")["items"]), 2)
        self.assertIsNone(self.operator.get("/shards?limit=5")["next"])
        self.assertEqual([row["shard"] for row in self.operator.items("/shards?limit=2")], [0, 1, 2, 3, 4])
        self.assertEqual(self.operator.get(f"/shards?after={2 ** 64 - 1}"), {"items": [], "next": None})
        self.assertEqual(self.problem(self.operator, "GET", "/shards?after=x"), (422, "invalid", "after"))

    def test_large_bodies_are_read_only_with_a_token_and_only_some_at_a_time(self):
        def status(token, length=1 << 20):
            s = socket.create_connection(("127.0.0.1", self.api.port))
            self.addCleanup(s.close)
            sockets.append(s)
            s.sendall(f"PUT /v1/tenants/x HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {token}\r\nExpect: 100-continue\r\n"
                      f"Content-Length: {length}\r\n\r\n".encode())
            return int(s.recv(4096).split()[1])
        fresh, own, sockets = self.token(role="provider").token, self.order("h"), []
        self.assertEqual([status("x"), status(fresh), status(fresh, 3 << 20)], [401, 100, 413])
        for _ in range(9):
            own.patch("/users/first@h.test", b"{" + b" " * 20000 + b"}")
        self.assertEqual([status(own.token, 20000) for _ in range(9)], [100] * 8 + [429])
        storage = self.server.processes[0].process
        pillarbox.suspend(storage.pid)
        try:
            for s in sockets[-9:-1]:
                s.sendall(b" " * 20000)
            self.assertEqual([status(own.token) for _ in range(2)], [429] * 2, "bodies count while they wait for their answers")
        finally:
            storage.send_signal(signal.SIGCONT)
        self.assertEqual(self.api.client(fresh).put("/tenants/x", b'{"x":"' + b"x" * (1 << 20) + b'"}', 422)["field"], "x")


class Codes(Customers):
    def test_problems_warnings_and_remarks_carry_codes_and_arguments(self):
        own = self.order("codes")
        refused = own.put("/aliases/a@codes.test", {"targets": ["x y@example.org"]}, 422)
        reason = refused["detail_coded"]["args"]["reason"]
        self.assertEqual(refused["detail_coded"], {"code": "address.unreachable", "args": {"address": "x y@example.org", "reason": reason}})
        self.assertEqual((reason["code"], refused["detail"]), ("address.separator", f"no mail can be sent to 'x y@example.org': {reason['text']}"))
        # The pointer to ctl is dropped from the sentence, so the nested text that has it is left out too.
        self.assertEqual(self.provider.get("/users/nobody@codes.test", 404)["detail_coded"],
                         {"code": "not_found", "subject": "nobody@codes.test", "args": {"reason": {"code": "no_user", "args": {}}}})
        self.assertEqual(own.get("/nowhere", 404)["detail_coded"], {"code": "problem.no_route", "args": {}})
        made = own.put("/aliases/a@codes.test", {"targets": ["first@codes.test", "b@codes.test", "c@codes.test"]})
        self.assertEqual(made["warnings_coded"], [{"code": "alias.unknown_target", "args": {"address": f"{name}@codes.test"}} for name in "bc"])
        self.assertEqual(len(made["warnings"]), 2)
        checked = own.post("/user-imports", {"file": "address,password,quota\nd@codes.test,*,%s\n", "dry_run": True})
        quota = checked["problems"][0]["message_coded"]
        self.assertEqual((quota["code"], quota["args"]["value"], quota["args"]["reason"]["code"]), ("import.quota", "'%s'", "import.bad_size"))

    def test_a_hold_keeps_the_code_of_the_limit_that_caused_it(self):
        for tenant in "each", "total":
            own, user = self.order(tenant, password=PASSWORD), f"first@{tenant}.test"
            self.provider.put(f"/limits/{tenant}.test", {"recipients_hour": 1, "total": tenant == "total"})
            client = self.submission()
            client.login(user, PASSWORD)
            client.sendmail(user, ["a@elsewhere.test", "b@elsewhere.test"], f"From: {user}\r\n\r\nHello\r\n")
            held = own.get(f"/users/{user}")["held_coded"]
            limit = held["args"].get("reason", held)
            self.assertEqual((held["code"] == "limit.total", limit["code"], limit["args"]), (tenant == "total", "limit.recipients_hour", {"most": "1"}))
            events = own.items(f"/trace?from={user}")
            self.assertEqual([e["reason_coded"] for e in events if e["event"] in ("held", "account-held")], [held, held])


class Jobs(Customers):
    """Ending a user's sessions goes on for as long as their frontend does not answer."""

    api_settings = {"api.url": "https://example.test/mail"}

    @classmethod
    def setUpClass(cls):
        os.environ["PB_SPLIT"] = "1"
        try:
            super().setUpClass()
        finally:
            del os.environ["PB_SPLIT"]

    def test_long_work_is_a_job_that_only_its_owner_sees_and_that_a_repeat_joins(self):
        own, other = self.order("a", password=PASSWORD), self.order("b")
        self.wire_imap().login("first@a.test", PASSWORD)
        eventually(lambda: own.get("/users/first@a.test/sessions")["items"], "the session is listed")
        elsewhere, logged = api.Api(self.server).start(), len(self.server.processes[0].log())
        frontend = self.server.processes[1].process
        pillarbox.suspend(frontend.pid)
        try:
            with concurrent.futures.ThreadPoolExecutor(2) as pool:
                first, again = pool.map(lambda _: own.call("DELETE", "/users/first@a.test/sessions"), range(2))
            self.assertEqual((first.status, first.json["state"], again.json["id"]), (202, "running", first.json["id"]))
            path = first.headers["Location"].removeprefix("/mail/v1")
            self.assertEqual(self.operator.get(path)["state"], "running")
            self.assertEqual(elsewhere.client(own.token).get(path)["state"], "running")
            elsewhere.client(other.token).get(path, 404)
            self.assertEqual(other.get(path, 404), other.get("/jobs/" + "0" * 32, 404))
        finally:
            frontend.send_signal(signal.SIGCONT)
        for client in (own, elsewhere.client(own.token)):
            self.assertEqual(client.job_end(first.json), {"id": first.json["id"], "state": "done", "status": 204})
        self.assertNotIn("SETTING_SET", self.server.processes[0].log()[logged:].upper())
        own.delete("/users/nobody@a.test/sessions", 404)

    def test_some_tenants_take_neither_all_threads_nor_all_places(self):
        def begin_all(tenants):
            """Each spelling of a user's name is a job of its own."""
            calls = [(own, f"/users/{''.join(letters)}@{name}.test/sessions")
                     for name, own in tenants for letters in itertools.product(*zip("first", "FIRST"))]
            with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
                return list(pool.map(lambda call: call[0].call("DELETE", call[1]), calls))

        def two_threads_are_idle():
            with urllib.request.urlopen(f"http://127.0.0.1:{self.api.admin_port}/metrics") as r:
                now = {name: int(n) for name, n in re.findall(r"(?m)^pillarbox_api_(jobs|waiting) (\d+)$", r.read().decode())}
            return now["waiting"] > 0 and now["jobs"] - now["waiting"] == 6
        tenants = [(name, self.order(name, password=PASSWORD)) for name in (f"busy{i}" for i in range(8))]
        for name, own in tenants:
            self.wire_imap().login(f"first@{name}.test", PASSWORD)
        for name, own in tenants:
            eventually(lambda: own.get(f"/users/first@{name}.test/sessions")["items"], "the session is listed")
        frontend = self.server.processes[1].process
        pillarbox.suspend(frontend.pid)
        try:
            begun = begin_all(tenants[:2])
            eventually(two_threads_are_idle, "jobs that wait although two of the eight threads are idle", pause_s=0.02)
            self.provider.delete("/users/nobody@busy0.test/sessions", 404)
            begun += begin_all(tenants[2:])
            # It gets a place. Whether it also gets a thread in time depends on when the other jobs give up.
            self.assertIn(self.provider.call("DELETE", "/users/no.one@busy0.test/sessions").status, (202, 404))
        finally:
            frontend.send_signal(signal.SIGCONT)
        self.assertEqual({answer.status for answer in begun} & {202, 429}, {202})
        self.api.restart()  # jobs that wait do not keep it from stopping

    def test_a_job_tells_its_progress_and_a_repeat_finishes_it_after_a_restart(self):
        own = self.order("c")
        fastest_s = min(timeit.repeat(lambda: own.patch("/users/first@c.test", {"password": PASSWORD}), number=1, repeat=5))
        n = max(100, int(12 / fastest_s))  # some seconds of hashing, on any machine
        body = {"file": "".join(f"u{i}@c.test:{{PLAIN}}{PASSWORD}{i}\n" for i in range(n)), "format": "passwd"}
        job = own.post("/user-imports", body, 202)
        progress = eventually(lambda: (p := own.get("/jobs/" + job["id"]).get("progress")) and p["done"] and p, "progress", pause_s=0.02)
        self.assertEqual(progress["total"], n)
        self.api.restart()
        self.assertEqual(own.job_end(job)["problem"]["code"], "job_lost")
        own.post("/user-imports", body)
        self.assertEqual(len(own.items("/users")), n + 1)


class Rates(Customers):
    api_settings = {"api.tenant_rate": 1, "api.stranger_rate": 1, "api.trusted_proxies": "127.0.0.1, 10.0.0.0/8"}

    def allowed(self, client, path="/me"):
        """How many requests are answered before the first 429."""
        for n in range(100):
            answer = client.call("GET", path)
            if answer.status == 429:
                self.assertEqual((answer.json["code"], answer.headers["Retry-After"]), ("rate_limited", "1"))
                return n
        return 100

    def test_a_tenant_has_one_rate_for_all_its_tokens_and_a_provider_has_none(self):
        own, other = self.order("a"), self.order("b")
        user = self.token(role="user", scope="first@a.test")
        self.assertLess(self.allowed(user), 5)
        self.assertIn(self.allowed(own), range(5, 40))
        self.assertLess(self.allowed(self.token(role="tenant", scope="a")), 5)
        self.assertGreater(self.allowed(other), 5)
        self.assertEqual(self.allowed(self.provider), 100)
        time.sleep(1)
        own.get("/me")

    def test_a_flood_with_a_tenants_token_id_costs_only_its_own_address(self):
        own = self.order("c")
        flooder = {"X-Forwarded-For": "198.51.100.1, 192.0.2.1, 10.1.1.1"}
        self.assertIn(self.allowed(self.api.client(own.token[:-4] + "0000", flooder)), range(10, 40))
        self.assertIn('"ip":"192.0.2.1"', self.api.log())
        self.assertLess(self.allowed(self.api.client(None, {"X-Forwarded-For": "198.51.100.2, 192.0.2.1"})), 3)
        self.api.client(None, {"X-Forwarded-For": "192.0.2.2"}).get("/me", 401)
        self.assertGreater(self.allowed(self.api.client(own.token, flooder)), 5)

    def test_a_forwarded_address_may_have_a_port_and_an_unreadable_one_is_logged_once(self):
        def status(forwarded):
            return self.api.client(near, {"X-Forwarded-For": forwarded}).call("GET", "/me").status
        near = self.provider.post("/tokens", {"name": "near", "role": "provider", "networks": ["203.0.113.0/24", "2001:db8::/32"]})["token"]
        for forwarded in ("203.0.113.7:50123", "[2001:db8::7]:50123", "[2001:db8::7]", "unknown, 203.0.113.7:1, 10.1.1.1:443"):
            self.assertEqual(status(forwarded), 200, forwarded)
        self.assertEqual(status("203.0.113.7:1, 198.51.100.9:2"), 401)
        self.assertNotIn("api.forwarded_for", self.api.log())
        self.assertEqual([status("203.0.113.7, " + "x" * 500), status("203.0.113.7:65536")], [401, 401])
        self.assertEqual(re.findall(r'api.forwarded_for.*"value":"(.*?)"', self.api.log()), ["x" * 100])


if __name__ == "__main__":
    case.main()
