#!/usr/bin/env python3
"""Tenants' daily usage records, and the pages of /usage."""
# Covers: storage/outbox

import json
import os
import tempfile
import time

import api
import case
import pillarbox
from members_e2e import NodesCase
from polling import eventually
from wall_clock import WallClock

PASSWORD = "three blue letters"
DAY_S = 86400


def message(sender, subject="hello"):
    return f"From: {sender}\r\nSubject: {subject}\r\n\r\nHello.\r\n"


def totals(records):
    """Mailboxes, bytes, mail in and mail out, also if the test has run over midnight."""
    return (*(max(r[key] or 0 for r in records) for key in ("mailboxes", "bytes")), *(sum(r[key] for r in records) for key in ("mail_in", "mail_out")))


def day_ahead(days):
    return time.strftime("%Y-%m-%d", time.gmtime(time.time() + days * DAY_S))


def records_of(server, *words):
    return json.loads(server.ctl("tenant", "records", *words, "--json").stdout)


class Records(api.ApiCase):
    settings = {"usage.interval": "1 s"}

    def order(self, name, *users):
        tenant = self.provider.put("/tenants/" + name, {"external_id": "no-" + name})
        self.provider.put(f"/domains/{name}.test", {"tenant": name, "pending": False})
        for user in users:
            self.provider.put(f"/users/{user}@{name}.test", {"password": PASSWORD})
        return tenant["tenant_id"]

    def test_a_record_has_what_the_tenant_had_and_outlasts_it(self):
        acme = self.order("acme", "ann", "bob", "cy")
        self.order("other", "ann")
        self.provider.put("/aliases/out@acme.test", {"targets": ["x@far.test"]})
        self.server.ctl("sieve", "put", "cy@acme.test", "--name", "s", "--activate", stdin='if header :is "subject" "junk" { discard; }')
        everybody = ["ann@acme.test", "bob@acme.test", "cy@acme.test", "out@acme.test"]
        for subject in "hello", "junk":
            self.smtp().sendmail("shop@far.test", everybody, message("ann@other.test", subject))
        client = self.submission()
        client.login("ann@acme.test", PASSWORD)
        for to in ["bob@acme.test", "ann@other.test"], ["x@far.test", "y@farther.test", "cy@acme.test"], ["out@acme.test"]:
            client.sendmail("ann@acme.test", to, message("ann@acme.test"))
        size = self.provider.get("/tenants/acme/usage")["used_bytes"]
        eventually(lambda: totals(self.provider.items("/usage-records?tenant=acme")) == (3, size, 7, 3), "acme's record")
        other = self.api.token("tenant", "other")
        eventually(lambda: totals(other.items("/usage-records"))[2:] == (1, 0), "the other's record")
        self.assertEqual({r["tenant"] for r in other.items("/usage-records?limit=1")}, {"other"})
        other.get("/usage-records?tenant=acme", want=404)
        other.get(f"/usage-records?tenant_id={acme}", want=403)

        self.provider.delete("/tenants/acme?recursive=true")
        self.assertGreater(self.order("acme"), acme)
        self.assertEqual(totals(self.api.token("tenant", "acme").items("/usage-records")), (0, 0, 0, 0))
        kept = self.provider.items(f"/usage-records?tenant_id={acme}")
        self.assertEqual((totals(kept), kept[0]["tenant"], kept[0]["external_id"]), ((3, size, 7, 3), "acme", "no-acme"))
        self.assertIn(kept[0], self.provider.items("/usage-records?limit=1"))
        for query in "from=yesterday", "from=2030-01-02&to=2030-01-01", "after=5", "after=2030-01-01.":
            self.provider.get("/usage-records?" + query, want=422)

    def test_the_present_usage_is_whole_without_a_limit_and_in_pages_with_one(self):
        self.order("many")
        self.provider.post("/user-imports", {"file": "".join(f"u{i}@many.test:{{SHA}}{'A' * 27}=\n" for i in range(120))})
        self.smtp().sendmail("shop@far.test", ["u77@many.test"], message("shop@far.test"))
        for client, query in (self.api.token("tenant", "many"), "sort=name"), (self.provider, "name=many.test"), (self.provider, "name=many.test&sort=size"):
            whole = client.get("/usage?" + query)
            pages = [client.get(f"/usage?{query}&limit=50")]
            for _ in range(2):
                pages.append(client.get(f"/usage?{query}&limit=50&after={pages[-1]['next']}"))
            self.assertEqual(([p["total_users"] for p in pages], pages[-1]["next"], whole["next"]), ([50, 50, 20], None, None))
            self.assertEqual([user for p in pages for user in p["users"]], whole["users"])


class OverTime(case.ServerCase):
    settings = {"usage.interval": "1 d"}

    def restart(self, interval):
        self.server.kill9()
        self.server.settings["usage.interval"] = interval
        self.server.restart()

    def test_counts_outlast_a_crash_a_move_and_a_restore_and_are_kept_for_13_months(self):
        self.server.ctl("tenant", "set", "acme")
        self.server.ctl("domain", "set", pillarbox.DOMAIN, "--move", "--tenant", "acme")
        for shard in "1", "2", "3":
            self.deliver("alice", message("shop@far.test").encode())
            self.server.ctl("account", "move", self.address("alice"), "--to-shard", shard)
        backup = os.path.join(self.server.folder, "backup")
        self.server.ctl("backup", backup)
        self.server.ctl("tenant", "set", "lost")
        for count in 4, 5:
            self.restart("1 s")
            self.deliver("bob", message("shop@far.test").encode())
            eventually(lambda count=count: totals(records_of(self.server, "acme"))[2] == count, f"{count} messages")

        restored = pillarbox.Server({"usage.interval": "1 s"})
        self.addCleanup(restored.stop)
        os.makedirs(restored.data, exist_ok=True)
        restored.ctl("restore", "--from", backup)
        clock = WallClock(self.enterContext(tempfile.TemporaryDirectory()))
        restored.environment = clock.environment
        restored.start().ctl("tenant", "set", "new")
        self.assertGreater(records_of(restored, "new")[0]["tenant_id"], records_of(self.server, "lost")[0]["tenant_id"])
        eventually(lambda: totals(records_of(restored, "acme"))[2] == 3, "the backup's messages")
        for days, count in (396, 3), (431, 0):
            restored.kill9()
            clock.move(days * DAY_S)
            restored.restart()
            today = day_ahead(days)
            eventually(lambda today=today: records_of(restored, "acme", "--from", today), "that day's record")
            time.sleep(3)
            eventually(lambda count=count: totals(records_of(restored, "acme"))[2] == count, f"{count} messages after {days} days")


class LongRounds(case.ServerCase):
    settings = {"usage.interval": "1 d", "storage.shards": "1"}
    users = ()
    restart = OverTime.restart

    def mail_in(self):
        return sum(r["mail_in"] for r in records_of(self.server, "acme"))

    def test_a_shard_with_many_domains_among_many_shards_waits_and_then_sends_all(self):
        ctl = self.server.ctl
        users = [f"u@d{i}.test" for i in range(120)]
        ctl("tenant", "set", "acme")
        for user in users:
            ctl("domain", "add", user[2:], "--no-dkim")
            ctl("domain", "set", user[2:], "--move", "--tenant", "acme")
        ctl("account", "import", "-", stdin="".join(f"{user}:{{SHA}}{'A' * 27}=\n" for user in users))
        for first in range(0, len(users), 40):
            self.smtp().sendmail("shop@far.test", users[first:first + 40], message("shop@far.test"))
        ctl("shard", "add", "--total", "1000")
        to_noon_s = DAY_S * 1.5 - time.time() % DAY_S
        clock = WallClock(self.enterContext(tempfile.TemporaryDirectory()), to_noon_s)
        self.server.environment = clock.environment
        self.restart("4 min")  # The 120 counts use the shard's share of the budget for 80 seconds.
        eventually(lambda: self.mail_in() == 120, "the first round")
        self.smtp().sendmail("shop@far.test", users[:3], message("shop@far.test"))
        clock.move(to_noon_s - 240)  # so that a slow start does not use up the wait
        self.restart("1 s")
        time.sleep(3)
        self.assertEqual(self.mail_in(), 120)
        clock.move(to_noon_s + 90)
        eventually(lambda: self.mail_in() == 123, "the second round")


class Cluster(NodesCase):
    def node(self, name):
        node = super().node(name)
        node.settings["usage.interval"] = "1 s"
        return node

    def test_a_shard_that_is_down_leaves_only_its_own_tenants_without_a_size(self):
        a = self.founder()
        b = self.joined(a)
        a.ctl("shard", "move", "1", "1", "2")
        for tenant, shard in ("far", "1"), ("near", "2"):
            a.ctl("tenant", "set", tenant)
            a.ctl("domain", "set", tenant + ".test", "--tenant", tenant, "--pending", "no")
            a.ctl("user", "add", f"ann@{tenant}.test", stdin=PASSWORD)
            a.ctl("account", "move", f"ann@{tenant}.test", "--to-shard", shard)
        for node in a, b:
            self.assertEqual(node.process.terminate(), 0)
            node.env = WallClock(self.folder, DAY_S).environment
        tomorrow = day_ahead(1)
        for node, sizes in (a, [None, 0]), (b, [0, 0]):
            node.start()
            eventually(lambda: a.ctl("tenant", "list", check=False).returncode == 0, "the directory to answer")
            eventually(lambda sizes=sizes: [r["bytes"] for r in records_of(a, "--from", tomorrow)][-2:] == sizes, sizes)


if __name__ == "__main__":
    case.main()
