#!/usr/bin/env python3
"""Webhooks (deploy/docs/operating/webhooks.md). All receivers are the test's own, on loopback."""
# Covers: deploy/admin/webhooks deploy/admin/verbs/webhooks storage/webhooks storage/outbox

import datetime
import email.utils
import json
import os
import re
import subprocess
import sys
import time
import types
import unittest

import api
import case
import health
import members_e2e
import pillarbox
import ports
from polling import eventually
from webhook_receiver import Receiver

HASH = "{SHA256}hGwXGaqBO9jglnVgVUYeL8iPI/Paw741GipJNIpOGrI="
ALLOWED = {"api.webhook_networks": "127.0.0.1"}
QUICK = {**ALLOWED, "api.webhook_timeout": "4 s"}
with open(os.path.join(pillarbox.ROOT, "deploy/docs/operating/webhooks.md")) as page:
    PAGE = page.read()


def import_users(server, domain, count):
    users = [f"u{n}@{domain}" for n in range(count)]
    server.ctl("account", "import", "-", "--format", "csv", stdin="address,password\n" + "".join(f"{user},{HASH}\n" for user in users))
    return users


def events(server, name, *options):
    return json.loads(server.ctl("webhook", "events", name, *options, "--json").stdout)


class Events(api.ApiCase):
    settings = {"storage.undelete_retention": "1 d"}
    api_settings = {**ALLOWED, "api.webhook_retry": "2 s", "api.webhook_timeout": "60 s", "api.webhook_health_delay": "1 d"}

    def hook(self, name, url, **more):
        self.addCleanup(self.provider.delete, f"/webhooks/{name}")
        return self.provider.put(f"/webhooks/{name}", {"url": url, **more}, 201)

    def settled(self, name):
        eventually(lambda: self.provider.get(f"/webhooks/{name}")["waiting"] == 0, "no event to wait")
        return self.provider.items(f"/webhooks/{name}/events?limit=3")

    def test_each_way_to_a_change_gives_its_event_beside_a_receiver_that_hangs(self):
        stuck, r = self.enterContext(Receiver(lambda _: None)), self.enterContext(Receiver())
        self.hook("stuck", stuck.url)
        self.hook("all", r.url)
        o = self.operator
        acme = o.put("/tenants/acme", {"external_id": 'C-"1"\\ä'})
        o.put("/tenants/beta", {})
        o.put("/domains/a.test", {"tenant": "acme", "no_dkim": True, "pending": True})
        o.patch("/domains/a.test", {"pending": False})
        o.put("/domains/b.test", {"tenant": "beta", "pending": False, "no_dkim": True})
        o.put("/users/api@a.test", {"password_hash": HASH, "quota_bytes": 1000})
        import_users(self.server, "a.test", 1)
        o.post("/apply", {"tenant": "acme", "users": [{"user": "applied@a.test"}]})
        o.delete("/users/u0@a.test")
        o.post("/users/u0@a.test/restore")
        self.server.ctl("user", "rename", "u0@a.test", "u0@b.test", "--no-alias", "--move")
        o.patch("/domains/b.test", {"move": True, "tenant": "acme"})
        o.delete("/domains/b.test?recursive=true", (200, 204))
        self.deliver("api@a.test", b"Subject: large\r\n\r\n" + b"text\r\n" * 200)
        self.server.ctl("queue", "hold", "--account", "api@a.test", "--reason", "unpaid")
        got = r.got(14)
        self.assertEqual([f"{e['type']} {e['data'].get('user') or e['data']['domain']} {e['data']['tenant']['name']}" for e in got], [
            "domain.created a.test acme", "domain.proven a.test acme", "domain.created b.test beta", "user.created api@a.test acme",
            "user.created u0@a.test acme", "user.created applied@a.test acme", "user.removed u0@a.test acme", "user.created u0@a.test acme",
            "user.renamed u0@b.test beta", "domain.moved b.test acme", "user.removed u0@b.test acme", "domain.removed b.test acme",
            "quota.exceeded api@a.test acme", "account.held api@a.test acme"])
        for e in got:
            members = re.search(rf"(?m)^\| `{e['type']}` \|.*\|(.*)\|$", PAGE)[1]
            self.assertEqual(list(e["data"]), ["tenant", *re.findall(r"`(\w+)`", members)])
            self.assertEqual(e["id"], e["headers"]["webhook-id"])
            self.assertAlmostEqual(datetime.datetime.fromisoformat(e["timestamp"]).timestamp(), time.time(), delta=300)
        data = [e["data"] for e in got]
        self.assertEqual([data[0]["tenant"], data[8]["previous_tenant"]], [{"id": acme["tenant_id"], "name": "acme", "external_id": 'C-"1"\\ä'}] * 2)
        self.assertEqual([data[0]["pending"], data[1]["pending"], data[12]["quota_bytes"], data[13]["reason"]], [True, False, 1000, "unpaid"])
        self.assertEqual([(e["body"].encode(), e["state"]) for e in self.settled("all")], [(e["body"], "delivered") for e in reversed(got)])
        self.assertEqual(len(stuck.got(1)), 1)

    def test_a_hold_by_a_sending_limit_is_told(self):
        r = self.enterContext(Receiver())
        self.hook("holds", r.url, events=["account.held"])
        user = self.server.add_user("eager")
        self.server.ctl("limit", "set", user, "--recipients-hour", "1")
        self.submission(user).sendmail(user, ["a@remote.test", "b@remote.test"], f"From: {user}\r\n\r\nHello.\r\n")
        data = r.got(1)[0]["data"]
        self.assertEqual((data["user"], data["tenant"]), (user, None))
        self.assertIn("in an hour", data["reason"])

    def test_a_redirected_event_holds_up_no_other_is_given_up_in_sight_and_can_be_sent_again(self):
        r = self.enterContext(Receiver(lambda e: 307 if e["data"]["user"].startswith("u0") else 200))
        self.hook("picky", r.url, events=["user.created"])
        self.operator.put("/domains/c.test", {"no_dkim": True})
        first, second = import_users(self.server, "c.test", 2)
        health.finds(self.server, "PillarboxWebhookFailing")
        self.assertEqual([(e["data"]["user"], e["path"]) for e in r.requests], [(user, "/events") for user in (first, second, first)])
        failed, = self.provider.items("/webhooks/picky/events?state=failed")
        self.assertEqual((failed["subject"], failed["status"], failed["attempts"]), (first, 307, 2))
        self.assertRegex(self.api.log(), "webhook.given_up.*" + failed["id"])
        self.assertIn('pillarbox_webhook_events{state="failed"} 1\n', self.server.get("/metrics")[1])
        r.answer = lambda _: 200
        for body in {}, {"event": r.requests[1]["id"]}:
            self.assertEqual(self.provider.post("/webhooks/picky/resend", body), {"events": 1})
        self.assertEqual([e["body"] for e in r.got(5)[3:]], [e["body"] for e in r.requests[:2]])
        health.lacks(self.server, "webhook_failing")

    def test_an_overloaded_receiver_pauses_the_whole_webhook_for_the_time_that_it_asks_for(self):
        in_an_hour = time.time() + 3600
        asked = {429: "3600", 502: "3600", 503: email.utils.formatdate(in_an_hour, usegmt=True), 504: "3600"}
        receivers = {f"busy{status}": self.enterContext(Receiver(lambda _, status=status: status)) for status in asked}
        for (name, r), value in zip(receivers.items(), asked.values()):
            r.fields["Retry-After"] = value
            self.hook(name, r.url, events=["user.created"])
        self.operator.put("/domains/busy.test", {"no_dkim": True})
        import_users(self.server, "busy.test", 5)
        for name in receivers:
            until = eventually(lambda name=name: self.provider.get(f"/webhooks/{name}").get("paused_until"), "the pause")
            self.assertTrue(in_an_hour - 2 < until < time.time() + 3961, until)
        other = self.enterContext(Receiver())
        self.provider.patch("/webhooks/busy502", {"url": other.url})
        other.got(5)
        self.assertEqual([len(r.requests) for r in receivers.values()], [1] * 4)

        refusals = [429]
        receivers["busy429"].fields["Retry-After"] = "soon"
        receivers["busy429"].answer = lambda e: refusals.pop() if refusals else 200
        self.provider.post("/webhooks/busy429/resend", {})
        self.settled("busy429")
        self.assertEqual(len(receivers["busy429"].requests), 7)

    def test_the_manuals_receiver_verifies_until_its_secret_has_been_replaced_twice(self):
        port = ports.block()[0]
        secret = self.hook("manual", f"http://localhost:{port}/in-the-path")["secret"]
        receiver = self.enterContext(subprocess.Popen([sys.executable, "-c", re.search(r"(?s)```python\n(.*?)```", PAGE)[1]], text=True,
                                                      env={"SECRET": secret, "PORT": str(port)}, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.addCleanup(receiver.kill)

        def status():
            self.provider.post("/webhooks/manual/test")
            return self.settled("manual")[0]["status"]
        self.assertEqual(eventually(status, "the receiver to listen"), 204)
        self.assertEqual(json.loads(receiver.stdout.readline())["type"], "webhook.test")
        for wanted in 204, 401:
            self.provider.post("/webhooks/manual/secret")
            self.assertEqual(status(), wanted)
        written = self.server.logs() + json.dumps(self.operator.items("/audit"))
        shown = json.dumps([self.provider.items("/webhooks"), self.provider.patch("/webhooks/manual", {"events": ["account.held"]})])
        self.assertNotIn("in-the-path", written)
        for part in secret.split("_"):
            self.assertNotIn(part, written + shown)


class Senders(unittest.TestCase):
    def setUp(self):
        self.server = pillarbox.Server().start()
        self.addCleanup(self.server.stop)
        self.server.add_domain()

    def hook(self, receiver, *options):
        self.server.ctl("webhook", "set", "hook", "--url", receiver.url, *options)
        return self.enterContext(receiver)

    def outcome(self, url):
        self.server.ctl("webhook", "set", "hook", "--url", url)
        self.server.ctl("webhook", "test", "hook")
        eventually(lambda: not events(self.server, "hook", "--state", "waiting"), "the attempt")
        last = events(self.server, "hook")[0]
        return last["error"] or last["state"]

    def test_loopback_needs_the_operators_word_a_certificate_trust_and_an_answer_an_end(self):
        plain = self.enterContext(Receiver(lambda _: None))
        secure = self.enterContext(Receiver(certificate=(self.server.certificate, self.server.key)))
        a = api.Api(self.server, {"relay.authorities": self.server.ca}).start()
        for url in plain.url, secure.url, *(secure.url.replace("127.0.0.1", host) for host in ("localhost", "[::ffff:127.0.0.1]")):
            self.assertIn("api.webhook_networks", self.outcome(url))
        self.assertEqual(plain.requests + secure.requests, [])
        a.settings.update(ALLOWED)
        a.restart()
        self.assertEqual(self.outcome(secure.url), "delivered")
        a.settings.update({**QUICK, "relay.authorities": os.path.join(self.server.folder, "missing")})
        a.restart()
        self.assertIn("certificate", self.outcome(secure.url))
        self.assertIn("too long", self.outcome(plain.url))
        self.assertEqual(a.token("operator").items("/webhooks/hook/events")[0]["error_coded"], {"code": "webhook.slow", "args": {}})

    def test_two_processes_send_each_event_once(self):
        r = self.hook(Receiver())
        for _ in range(2):
            api.Api(self.server, ALLOWED).start()
        users = import_users(self.server, pillarbox.DOMAIN, 2000)
        eventually(lambda: len(events(self.server, "hook", "--state", "delivered")) == len(users), "all events")
        self.assertCountEqual([e["data"]["user"] for e in r.requests], users)

    def test_two_processes_tell_a_change_of_health_once(self):
        health.well(self.server)
        r = self.hook(Receiver(), "--event", "health.changed")
        for _ in range(2):
            api.Api(self.server, {**ALLOWED, "api.webhook_health_delay": "1 s"}).start()
        for count, verb in enumerate(("stop", "start"), 1):
            self.server.ctl("queue", verb)
            r.got(count)
            time.sleep(2)
        self.assertEqual([e["data"] for e in r.requests], [
            {"tenant": None, "status": "critical", "previous_status": "ok", "findings": ["queue_stopped"]},
            {"tenant": None, "status": "ok", "previous_status": "critical", "findings": []}])

    def test_events_outlast_kill_9_in_an_attempt_and_a_restore_with_their_ids(self):
        r = self.hook(Receiver(lambda _: None))
        api.Api(self.server, QUICK).start()
        user = self.server.add_user("anna")
        first = r.got(1)[0]["id"]
        self.server.ctl("queue", "hold", "--account", user)
        self.server.kill9()
        self.server.start()
        backup = os.path.join(self.server.folder, "backup")
        self.server.ctl("backup", backup)
        restored = pillarbox.Server()
        self.addCleanup(restored.stop)
        os.makedirs(restored.data, exist_ok=True)
        restored.ctl("restore", "--from", backup)
        r.answer, sent = lambda _: 200, []
        for server in self.server, restored.start():
            r.requests.clear()
            api.Api(server, ALLOWED).start()
            sent.append({e["type"]: e["id"] for e in r.got(2)})
            eventually(lambda: [e["state"] for e in events(server, "hook")] == ["delivered"] * 2, "the report")
        self.assertEqual(sent, [{"user.created": first, "account.held": sent[0]["account.held"]}] * 2)
        restored.kill9()
        self.assertEqual(restored.check()[0], 0)


class Nodes(members_e2e.NodesCase):
    def test_no_event_is_lost_while_each_node_and_a_sender_die(self):
        first = self.founder()
        nodes = [first, self.joined(first, "b"), self.joined(first, "c")]

        def settled():
            r = first.ctl("shard", "status", "--json", check=False)
            return r.returncode == 0 and all(sum(replica["voter"] for replica in row["servers"]) == 3 for row in json.loads(r.stdout))
        cluster = types.SimpleNamespace(program=pillarbox.binary(), folder=self.folder, processes=[], environment={}, ctl=first.ctl,
                                        settings={"frontend.storage": ", ".join(n.rpc for n in nodes)})
        r = self.enterContext(Receiver(lambda _: time.sleep(0.05) or 200))
        first.ctl("webhook", "set", "hook", "--url", r.url, "--event", "user.created", "--event", "account.held")
        senders = [api.Api(cluster, QUICK).start() for _ in range(2)]
        for sender in senders:
            self.addCleanup(sender.stop)
        wanted = set()
        for i, node in enumerate(nodes):
            eventually(settled, "the cluster has settled")
            first.ctl("domain", "add", f"d{i}.test")
            users = import_users(first, f"d{i}.test", 30)
            r.got(len(r.requests) + 1)
            first.ctl("queue", "hold", "--account", users[0])
            wanted |= {("account.held", users[0]), *(("user.created", user) for user in users)}
            node.process.kill()
            senders[i % 2].process.kill()
            eventually(lambda: {(e["type"], e["data"]["user"]) for e in r.requests} == wanted, "each event")
            node.start()
            senders[i % 2].start()
        self.assertEqual(len({e["id"] for e in r.requests}), len(wanted))


if __name__ == "__main__":
    case.main()
