#!/usr/bin/env python3
"""What customers and providers read through the API: audit lines, the trace, the queue and the last hour; and cluster.api_ca."""
# Covers: deploy/admin/api storage/audit

import json
import os
import tempfile
import unittest

import api
import case
import pillarbox
import ports
from cluster_tls_e2e import TlsServer, make_certs
from members_e2e import Node
from polling import eventually
from queue_case import QueueCase, send
from remote import Rule
from sending import make_message, transact

HASH = "$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1"


def changes(lines):
    return [(line["verb"], line["subject"]) for line in lines]


class Tenants(api.ApiCase, QueueCase):
    """Tenant a has a.test and a2.test, and b has b.test."""

    settings = {"audit.size": "16 KiB"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for tenant, domains in ("a", ("a.test", "a2.test")), ("b", ("b.test",)):
            cls.order(tenant, *domains)
        cls.a, cls.b = (cls.api.token("tenant", name, name="of-" + name) for name in "ab")
        cls.a2 = cls.api.token("domain", "a2.test", name="of-a2")

    @classmethod
    def order(cls, tenant, *domains):
        cls.provider.put("/tenants/" + tenant, {})
        for domain in domains:
            cls.provider.put("/domains/" + domain, {"tenant": tenant, "pending": False})

    def lines(self, client, subject, count=1):
        return eventually(lambda: len(found := client.items("/audit?subject=" + subject)) >= count and found, "lines of " + subject)

    def trace(self, client, query, count):
        return eventually(lambda: len(found := client.items("/trace?" + query)) >= count and found, f"{count} events of {query}")

    def incoming(self, sender, recipients, name, subject="hello"):
        self.smtp().sendmail(sender, recipients, f"From: {sender}\r\nMessage-ID: <{name}@far.test>\r\nSubject: {subject}\r\n\r\nHello.\r\n")
        return f"message_id={name}@far.test"


class Audit(Tenants):
    def test_each_scope_reads_its_own_lines_and_not_who_works_for_the_provider(self):
        self.a.put("/users/one@a2.test", {"password_hash": HASH})
        self.server.ctl("user", "disable", "one@a2.test")
        self.server.ctl("account", "export", "--domain", "a2.test")
        disabled, made = self.lines(self.a2, "one@a2.test", 2)
        self.assertEqual((made["who"], made["client"], made["tenant"], made["domain"]), ("token:of-a", "127.0.0.1", "a", "a2.test"))
        self.assertEqual((disabled["who"], disabled["host"], disabled["peer"], disabled["after"]), ("provider", "", "", "disabled=yes"))
        self.assertNotIn(self.lines(self.provider, "one@a2.test")[0]["peer"], ("", "provider"))
        self.assertIn(("account export", "a2.test"), changes(self.provider.items("/audit?tenant=a&domain=a2.test")))
        self.assertNotIn("account export", [line["verb"] for line in self.a.items("/audit")])
        self.assertEqual({line["domain"] for line in self.a2.items("/audit")}, {"a2.test"})
        self.assertEqual({line["domain"] for line in self.a.items("/audit")}, {"", "a.test", "a2.test"})
        self.assertEqual(self.b.items("/audit?subject=one@a2.test"), [])
        self.b.get("/audit?domain=a2.test", want=404)
        self.server.await_log('"claimed_client":"127.0.0.1"')

    def test_a_link_does_not_tell_a_customer_who_made_it(self):
        link = self.provider.post("/login-links", {"role": "tenant", "scope": "b"})["link"]
        maker = self.api.client().post("/login", {"link": link})["login"]
        line = self.lines(self.b, "link", 2)[0]
        self.assertEqual((line["verb"], line["who"], line["client"]), ("console login", "link:(hidden)", ""))
        self.assertEqual(self.lines(self.provider, "link", 2)[0]["who"], maker)
        self.assertNotIn(maker.removeprefix("link:"), json.dumps(self.b.items("/audit")))

    def test_pages_and_times(self):
        for n in range(3):
            self.a.put(f"/aliases/page{n}@a.test", {"targets": ["x@b.test"]})
        lines = self.a.items("/audit")
        self.assertEqual([(line["subject"], line["after"]) for line in lines[:3]], [(f"page{n}@a.test", "x@b.test") for n in (2, 1, 0)])
        self.assertEqual(self.a.items("/audit?limit=2"), lines)
        for fraction in ("", ".5", ".25", ".1234567"):
            self.assertEqual(self.a.items(f"/audit?since={int(lines[0]['time']) + 1}{fraction}"), [])
        for cursor in "zz", "00", "0" * 200:
            self.a.get("/audit?after=" + cursor, want=422)
        self.assertEqual({line["tenant"] for line in self.b.items("/audit?after=" + self.a.get("/audit?limit=1")["next"])}, {"b"})

    def test_a_line_about_two_scopes_shows_no_foreign_name(self):
        self.a.put("/users/mover@a.test", {"password_hash": HASH})
        self.server.ctl("identity", "add", "mover@a.test", "@b.test")
        self.server.ctl("user", "rename", "mover@a.test", "moved@b.test", "--no-alias", "--move")
        self.assertIn("name=(hidden)", [line["after"] for line in self.lines(self.a, "mover@a.test", 3)])
        self.assertNotIn("b.test", json.dumps(self.a.items("/audit?subject=mover@a.test")))
        self.assertNotIn("a.test", json.dumps(self.b.items("/audit")))
        self.assertEqual([bool(client.items("/audit?domain=a.test&search=moved@b")) for client in (self.a, self.provider)], [False, True])

    def test_a_search_finds_parts_of_each_field_across_pages(self):
        for n in range(3):
            self.b.put(f"/aliases/sought{n}@b.test", {"targets": [f"needle{n % 2}@far.test"]})
        self.lines(self.b, "sought2@b.test")
        for query, found in ("SOUGHT&limit=1", [2, 1, 0]), ("needle0&limit=1", [2, 0]), ("needle2", []):
            self.assertEqual([line["subject"] for line in self.b.items("/audit?search=" + query)], [f"sought{n}@b.test" for n in found])
        self.assertEqual({line["who"] for line in self.b.items("/audit?search=provider")}, {"provider"})
        self.assertEqual(self.a.items("/audit?search=sought"), [])

    def test_a_search_finds_an_address_as_people_write_it(self):
        self.order("idn", "müller.test")
        self.provider.put("/users/jörg@müller.test", {"password_hash": HASH})
        self.lines(self.provider, "jörg@xn--mller-kva.test")
        for words in "JÖRG", "müller", "jörg@müller.test":
            self.assertIn("jörg@xn--mller-kva.test", [line["subject"] for line in self.provider.items("/audit?search=" + words)], words)

    def test_a_later_owner_of_a_name_sees_nothing_earlier(self):
        self.order("c", "c.test")
        self.provider.put("/users/secret@c.test", {"password_hash": HASH})
        self.incoming("x@far.test", ["secret@c.test"], "earlier")
        self.provider.delete("/tenants/c?recursive=true")
        self.order("c", "c.test")
        self.lines(self.provider, "secret@c.test", 2)
        for later in self.api.token("tenant", "c"), self.api.token("domain", "c.test"):
            self.assertIn("c.test", [line["subject"] for line in later.items("/audit")])
            self.assertNotIn("secret", json.dumps(later.items("/audit") + later.items("/trace")))
        self.assertEqual(len(self.provider.items("/trace?to=c.test")), 1)

    def test_a_flood_pushes_out_only_its_own_lines(self):
        self.order("flood", "flood.test")
        before = self.b.items("/audit")
        self.server.ctl("user", "add-many", "flood.test", "200", stdin="password\n")
        eventually(lambda: not self.provider.items("/audit?subject=flood"), "the tenant's first line to go")
        self.assertLess(len(self.provider.items("/audit?tenant=flood")), 100)
        self.assertEqual(self.b.items("/audit"), before)

    def test_a_user_cannot_push_out_the_lines_of_its_tenant(self):
        self.order("quiet", "quiet.test")
        self.provider.put("/users/loud@quiet.test", {"password_hash": HASH})
        user = self.api.token("user", "loud@quiet.test")
        for n in range(15):
            user.put("/users/loud@quiet.test/forward", {"targets": [f"{'x' * 50}{n}.{k}@far.test" for k in range(15)]})
        self.assertEqual(changes(self.provider.items("/audit?tenant=quiet"))[-1], ("tenant set", "quiet"))


class Trace(Tenants):
    def test_incoming_mail_is_found_with_its_folder_and_others_recipients_stay_hidden(self):
        for user in "in@a.test", "filed@a.test", "junked@a.test", "ruled@a.test", "in@b.test":
            self.new_user(user)
        for user, script in ("filed", 'require ["fileinto", "mailbox"]; fileinto :create "Work/2026";'), ("ruled", "discard;"), \
                ("junked", 'require "fileinto"; fileinto "Junk";'):
            self.a.put(f"/users/{user}@a.test/scripts/main", {"text": script, "active": True})
        self.b.put("/aliases/list@b.test", {"targets": ["in@a.test", "in@b.test"]})
        query = self.incoming("x@far.test", ["filed@a.test", "junked@a.test", "ruled@a.test", "list@b.test"], "many")
        self.assertEqual(sorted(e["sentence"] for e in self.trace(self.a, query, 4)), [
            'The message from x@far.test to filed@a.test was delivered to the folder "Work/2026".',
            "The message from x@far.test to in@a.test was delivered to the inbox.",
            'The message from x@far.test to junked@a.test was delivered as junk to the folder "Junk". POP3 does not show the Junk folder.',
            "The message from x@far.test to ruled@a.test was not stored, as a rule of the mailbox has asked."])
        self.assertNotIn("b.test", json.dumps(self.a.items("/trace?" + query)))
        self.assertNotIn("a.test", json.dumps(self.trace(self.b, query, 2)))
        self.assertEqual(self.a2.items("/trace?" + query) + self.a.items("/trace?to=list@b.test&" + query), [])
        events = self.provider.items("/trace?" + query)
        self.assertEqual(self.provider.items("/trace?limit=2&subject=" + events[0]["id"]), events)
        self.assertEqual(len(events), 5)
        self.assertIn('to the folder "Work/2026".', self.server.ctl("trace", "--message-id", "<many@far.test>", "--plain").stdout)

    def test_a_forged_sender_gives_its_domain_no_view(self):
        self.new_user("victim@b.test")
        self.new_user("forged@a.test")
        self.b.put("/aliases/away@b.test", {"targets": ["home@forged.test"]})
        query = self.incoming("forged@a.test", ["victim@b.test", "away@b.test"], "forged")
        self.remote.wait_messages(to="home@forged.test")
        self.assertIn("to away@b.test, forwarded to home@forged.test, was delivered. The server",
                      " ".join(e["sentence"] for e in self.trace(self.b, query, 4)))
        self.assertEqual(self.a.items("/trace?" + query), [])

    def test_a_sender_does_not_learn_where_anothers_alias_leads(self):
        self.remote.rules = [Rule("RCPT", "451 4.2.2 private@later.test is full", match="later.test")]
        client = self.sender("writer@a.test")
        self.new_user("reader@b.test")
        self.b.put("/aliases/both@b.test", {"targets": ["reader@b.test", "private@later.test"]})
        message = send(client, "both@b.test", "open@now.test")
        eventually(lambda: {"deferred", "delivered"} <= {e["event"] for e in self.a.items("/trace?subject=" + message) if not e["folder"]}, "events")
        self.remote.wait_messages(to="open@now.test")
        seen = json.dumps(self.a.items("/trace?subject=" + message) + self.a.items("/queue") + [self.a.get("/queue/status")])
        for hidden in "later.test", "reader", "INBOX":
            self.assertNotIn(hidden, seen)
        self.assertEqual(self.a.items("/trace?to=later.test"), [])
        owners = json.dumps(self.b.items("/trace?subject=" + message))
        self.assertIn("forwarded to private@later.test, could not be delivered yet, and will be tried again. The mailbox is full.", owners)
        self.assertNotIn("open@now.test", owners)
        self.provider.post("/queue/drop", {"id": message})

    def test_a_refusal_is_found(self):
        client = self.smtp()
        client.ehlo()
        client.mail("x@far.test")
        self.assertEqual([client.rcpt(to)[0] for to in ("relay@elsewhere.test", "nobody@a.test")], [550, 550])
        event, = self.trace(self.a, "to=nobody@a.test", 1)
        self.assertEqual(event["sentence"], "The message from x@far.test to nobody@a.test was refused. The address does not exist.")
        self.assertEqual(self.b.items("/trace?to=nobody@a.test") + self.provider.items("/trace?to=elsewhere.test"), [])

    def test_a_customer_has_its_own_queue_and_leaves_held_mail_alone(self):
        self.remote.rules = [Rule("RCPT", "451 4.7.1 later", match=".slow.test")]
        ours, theirs = self.sender("queued@a2.test"), self.sender("queued@b.test")
        held, free, other = send(ours, "1@x.slow.test"), send(ours, "2@x.slow.test", "3@y.slow.test"), send(theirs, "4@x.slow.test")
        eventually(lambda: self.provider.get("/queue/status")["waiting"] == 4, "four recipients to wait")
        self.assertEqual(sorted(p["to"][0] for p in self.a2.items("/queue?limit=1")), ["1@x.slow.test", "2@x.slow.test", "3@y.slow.test"])
        self.assertEqual([(d["domain"], d["recipients"], d["reason"]) for d in self.a.get("/queue/status")["destinations"]],
                         [("x.slow.test", 2, "451 4.7.1 later"), ("y.slow.test", 1, "451 4.7.1 later")])
        self.provider.post("/queue/hold", {"id": held})
        self.provider.post("/queue/hold", {"account": "queued@b.test", "reason": "spam"})
        self.assertEqual([len(c.get("/queue/status")["held_accounts"]) for c in (self.a, self.b)], [0, 1])
        for change in "release", "hold", "bounce":
            self.a.post("/queue/" + change, {"all": True}, want=403)
        self.a.post("/queue/reclaim", {"host": "unknown"}, want=403)
        self.a.post("/queue/drop", {"id": other}, want=404)
        self.assertEqual([c.post("/queue/drop", {"all": True})["recipients"] for c in (self.a, self.b)], [2, 0])
        self.b.post("/queue/retry", {"all": True})
        self.assertEqual({(p["id"], p["state"]) for p in self.provider.items("/queue")}, {(held, "held"), (other, "held")})
        self.assertIn("dropped", [e["event"] for e in self.a2.items("/trace?subject=" + free)])
        self.provider.post("/queue/drop", {"all": True})

    def test_the_last_hour_counts_mail(self):
        def totals():
            history = self.operator.get("/cluster/history")
            self.assertEqual((len(history["samples"]), history["nodes"][0]["samples"]), (60, history["samples"]))
            return [sum(sample[name] for sample in history["samples"]) for name in ("delivered", "sent")]
        client = self.sender("counted@a.test")
        before = totals()
        send(client, "counted@a.test", "one@counted.test", "two@counted.test")
        eventually(lambda: totals() == [before[0] + 1, before[1] + 2], "the counts")
        busy = max(self.operator.get("/cluster/history")["samples"], key=lambda sample: sample["writes"])
        self.assertTrue(0 < busy["write_p50_us"] <= busy["write_p99_us"])


class ApiServer(TlsServer):
    def __init__(self):
        super().__init__()
        make_certs(self.certs, "--nodes", "1", "--apis", "1")

    def identity(self, name, folder=None):
        return super().identity(name, folder) + ["--set", f"cluster.api_ca={self.certs}/api-ca.pem"] * name.startswith("node-")


class LocalMail(Tenants):
    settings = {**Tenants.settings, **case.NO_WARNINGS}

    def test_mail_that_waits_for_our_own_mailboxes_is_listed_for_those_whom_it_concerns(self):
        client, full, roomy = self.sender("planner@a.test"), self.fill(self.new_user("full@b.test")), self.new_user("roomy@b.test")
        self.server.ctl("account", "move", roomy, "--to-shard", str(self.ask("user", "show", full)["shard"]))
        self.b.put("/aliases/pair@b.test", {"targets": [full, roomy]})
        self.assertRegex(transact(self.lmtp(), "x@far.test", [roomy], make_message()), "^250 2.0.0 stored, id")
        self.assertRegex(transact(self.lmtp(), "x@far.test", ["pair@b.test"], make_message()), "^250 2.0.0 accepted, id .* waits for room")
        for _ in range(2):
            client.sendmail(client.user, [roomy], make_message(client.user), ["HOLDFOR=86400"])

        def listed(who, query=""):
            return sorted((p["state"], p["user"], *p["to"]) for p in who.items("/queue?limit=1" + query) if not p["domain"] and p["state"] != "notice")
        later, waits = [("scheduled", client.user, roomy)] * 2, [("quota", "", "pair@b.test")]
        self.assertEqual([listed(who) for who in (self.provider, self.a, self.b, self.a2)], [waits + later, later, waits, []])
        self.assertEqual([listed(self.provider, query) for query in ("&state=quota", "&from=a.test", "&to=" + roomy, "&domain=a.test")], [waits, later, later, []])
        counts = [[who.get("/queue/status")[state] for state in ("handoff", "scheduled", "quota")] for who in (self.provider, self.a, self.b)]
        self.assertEqual(counts, [[0, 2, 1], [0, 2, 0], [0, 0, 1]])
        self.assertIn("for our own mailboxes: 0 handoff, 2 scheduled, 1 quota\n", self.server.ctl("queue", "status").stdout)
        item = self.a.items("/queue?state=scheduled")[0]
        self.assertAlmostEqual(item["due"] - item["accepted"], 86400, delta=120)
        self.assertIn("cannot be changed", self.fails(1, "queue", "drop", self.b.items("/queue?state=quota")[0]["id"]))
        gauges = 'pillarbox_handoffs_waiting{state="scheduled"} 2\n', 'pillarbox_handoffs_waiting{state="quota"} 1\n'
        eventually(lambda: all(line in self.server.get("/metrics")[1] for line in gauges), "the gauges")
        self.server.ctl("user", "quota", full, "0")
        eventually(lambda: listed(self.b) == [], "the delivery")

    def test_a_removal_takes_the_user_off_its_own_tenants_aliases_only(self):
        gone, stays = self.new_user("gone@a.test"), self.new_user("stays@a.test")
        own = self.new_user("gone+own@a.test")
        self.order("a", "mirror.test")
        self.server.ctl("domain", "alias", "mirror.test", "a.test")
        before = {"all@a2.test": ["Gone@a.test", "gone+news@a.test", "gone@mirror.test", own, stays], "second@a.test": [gone],
                  "outer@a.test": ["second@a.test", stays], stays: [gone], "theirs@b.test": [gone, stays]}
        for alias, targets in before.items():
            self.server.ctl("alias", "add", "--forward", alias, *targets)
        said = self.server.ctl("user", "remove", gone).stdout
        self.assertEqual([alias for alias in before if alias in said], ["all@a2.test", "second@a.test", "outer@a.test", stays])
        self.incoming("x@far.test", ["theirs@b.test"], "passed")
        self.assertEqual([[e["account"] for e in who.items("/trace?subject=theirs@b.test") if e["event"] == "skipped"] for who in (self.provider, self.b)], [[gone], []])
        after = {row["alias"]: row["targets"] for row in self.ask("alias", "list") if row["alias"] in before}
        self.assertEqual(after, {"all@a2.test": [own, stays], "outer@a.test": [stays], "theirs@b.test": [gone, stays]})
        self.a.delete("/users/outer@a.test?from_aliases=true", want=404)
        self.a.delete(f"/users/{own}?from_aliases=true")
        self.assertEqual(self.a.get("/aliases/all@a2.test")["targets"], [stays])


class ApiCa(unittest.TestCase):
    def test_its_certificate_manages_customers_and_neither_the_cluster_nor_messages(self):
        server = ApiServer().start()
        self.addCleanup(server.stop)
        keys = dict(word.split("=") for word in server.identity("api-1")[1::2])
        service = api.Api(server, {**keys, "frontend.storage": server.rpc}).start()
        operator = service.token("operator")
        operator.put("/tenants/t", {})
        operator.put("/domains/t.test", {"tenant": "t", "pending": False})
        operator.put("/users/u@t.test", {"password": "a password of u", "quota_bytes": 1000})
        operator.put("/users/u@t.test/vacation", {"enabled": True, "text": "away"})
        operator.post("/users/u@t.test/rename", {"to": "v@t.test"})
        operator.delete("/users/v@t.test/sessions")
        for path, methods in service.document["paths"].items():
            filled = path.format_map({"address": "v@t.test", "domain": "t.test", "tenant": "t", **{n: "x" for n in self.others(path)}})
            if "get" in methods and path.startswith("/v1/"):
                operator.call("GET", filled[3:])
        operator.post("/queue/reclaim", {"host": "unknown"}, want=404)
        self.assertNotIn("rpc.forbidden", server.logs())
        self.assertEqual(eventually(lambda: operator.items("/audit?subject=v@t.test"), "the line")[0]["peer"], "CN=api-1")
        for words in (["cluster", "replicas", "3"], ["shard", "add"], ["node", "add", "tcp://127.0.0.1:9"], ["scrub", "start"],
                      ["account", "move", "v@t.test", "--to-shard", "4"], ["backup", os.path.join(server.folder, "backup")],
                      ["mail", "export", "v@t.test", os.path.join(server.folder, "maildir")]):
            r = server.ctl_over_tcp("api-1", *words)
            self.assertEqual((r.returncode, "permi" in r.stdout or "operator" in r.stdout), (1, True), (words, r.stdout))
        server.await_log("a request from the API that only operators may make")

    @staticmethod
    def others(path):
        return {part[1:-1] for part in path.split("/") if part.startswith("{")} - {"address", "domain", "tenant"}


class Kept(case.ServerCase):
    users = ("alice",)

    def lines(self, server, *words):
        return json.loads(server.ctl("audit", "list", *words, "--json").stdout)

    def test_lines_outlast_a_crash_a_move_and_a_restore_and_go_by_age(self):
        alice = self.address("alice")
        self.server.ctl("user", "quota", alice, "1MiB")
        self.server.kill9()
        self.server.start()
        self.server.ctl("account", "move", alice, "--to-shard", "4")
        self.server.ctl("user", "disable", alice)
        backup = os.path.join(self.server.folder, "backup")
        self.server.ctl("backup", backup)
        self.server.ctl("scrub", "stop")
        self.assertEqual([line["verb"] for line in self.lines(self.server) if not line["domain"]], ["scrub stop", "backup"])
        restored = pillarbox.Server()
        self.addCleanup(restored.stop)
        os.makedirs(restored.data, exist_ok=True)
        restored.ctl("restore", "--from", backup)
        wanted = ["user disable", "account move", "user quota", "user add"]
        for server in self.server, restored.start():
            eventually(lambda: [line["verb"] for line in self.lines(server, alice)] == wanted, "each line once")
        restored.settings["audit.retention"] = "1 s"
        restored.kill9()
        restored.start()
        eventually(lambda: not self.lines(restored), "the lines to go")


class Cluster(unittest.TestCase):
    def node(self, name, **settings):
        node = Node(self.folder, name, ports.block()).start(**settings)
        self.addCleanup(node.process.kill)
        return node

    def test_lines_are_stored_once_through_any_node_and_outlast_it_and_so_does_the_history(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="pb-audit-"))
        a = self.node("a")
        eventually(lambda: a.probe("readyz") == 200 and a.status()["nodes"], "the founder")
        nodes = [a]
        for name in "bc":
            nodes.append(self.node(name, **{"cluster.start": "wait", "cluster.seeds": a.rpc}))
            a.ctl("node", "add", nodes[-1].peer)
            eventually(lambda: nodes[-1].probe("readyz") == 200 and a.ctl("shard", "status", check=False).returncode == 0, "a node")
        for n, node in enumerate(nodes):
            node.ctl("queue", "stop", "--reason", f"through {n}")
        a.process.kill()
        b = nodes[1]
        wanted = sorted((f"shard {shard}", f"stopped=yes reason=through {n}") for n in range(3) for shard in (1, 2, 3))
        eventually(lambda: sorted((line["subject"], line["after"]) for line in json.loads(b.ctl("audit", "list", "--json").stdout)
                                  if line["verb"] == "queue stop") == wanted, "each line once")
        history = json.loads(b.ctl("cluster", "history", "--json").stdout)
        self.assertEqual([(node["answered"], len(node["samples"])) for node in history["nodes"]], [(False, 0), (True, 60), (True, 60)])
        self.assertEqual([sample["writes"] for sample in history["samples"]],
                         [x["writes"] + y["writes"] for x, y in zip(*(node["samples"] for node in history["nodes"][1:]))])


if __name__ == "__main__":
    case.main()
