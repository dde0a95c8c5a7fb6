#!/usr/bin/env python3
"""Rules empty Trash and Junk (deploy/docs/operating/expunge.md). tests/sim/autoexpunge covers races, imports and restores."""
# Covers: storage/driver storage/mailbox storage/node/jobs/** storage/apply/op storage/method/read deploy/admin/verbs/expunge

import itertools
import json
import os
import re
import tempfile
import time
from unittest import mock

import api
import case
from polling import eventually
from wall_clock import WallClock

NUMBERS = itertools.count()
DAY_S = 86400


class Rules(case.ServerCase):
    users = ()
    settings = {"storage.autoexpunge_interval": "200 ms", "storage.undelete_retention": "1 h"}

    def setUp(self):
        self.domain = f"d{next(NUMBERS)}.test"
        self.ctl("domain", "add", self.domain, "--no-dkim")
        self.ann, self.bob = (self.new_user(f"{name}@{self.domain}") for name in ("ann", "bob"))

    def ctl(self, *argv):
        return self.server.ctl(*argv).stdout

    def file(self, user, *folders):
        with self.wire_imap(user) as c:
            for folder in folders:
                c.ask(f'CREATE "{folder}"')
                c.append(folder, b"Subject: old\r\n\r\n")

    def filled(self, user):
        return {row["mailbox"] for row in json.loads(self.ctl("user", "show", user, "--json"))["mailboxes"] if row["messages"]}

    def await_filled(self, user, *folders):
        eventually(lambda: self.filled(user) == set(folders), lambda: f"mail only in {folders}, and not in {self.filled(user)}")

    def shown(self, user):
        return {row["mailbox"]: row for row in json.loads(self.ctl("autoexpunge", "show", user, "--json"))["folders"]}


class Seconds(Rules):
    def test_old_mail_leaves_a_renamed_trash_a_client_is_told_and_undelete_brings_it_back(self):
        c = self.wire_imap(self.ann)
        c.must("RENAME Trash Papierkorb")
        c.must("RENAME Junk Receipts")
        self.file(self.ann, "INBOX", "Papierkorb", "Papierkorb/Project", "Receipts", "Lists/News", "Lists/News/Kept")
        c.must("SELECT Papierkorb")
        c.send(b"i IDLE\r\n")
        self.assertTrue(c.line().startswith(b"+"))
        self.ctl("autoexpunge", "set", self.domain, "--trash", "1s", "--junk", "1s", "--mailbox", "Lists/News", "--after", "1s")
        self.assertEqual(c.line().strip(), b"* 1 EXPUNGE")
        self.await_filled(self.ann, "INBOX", "Receipts", "Lists/News/Kept")
        self.assertEqual({name for name, row in self.shown(self.ann).items() if row.get("skipped")}, {"Receipts"})
        self.ctl("account", "undelete", self.ann, "--mailbox", "Papierkorb", "--into", "Found")
        self.assertIn("Found", self.filled(self.ann))
        self.assertRegex(self.server.get("/metrics")[1], r"(?m)^pillarbox_autoexpunged_messages_total [1-9]")

    def test_the_most_specific_rule_applies_and_never_outlasts_a_rename(self):
        renamed = "renamed-" + self.ann
        self.ctl("autoexpunge", "set", self.ann, "--trash", "never")
        self.ctl("autoexpunge", "set", self.domain, "--trash", "1s", "--junk", "1s")
        self.file(self.ann, "Trash", "Junk")
        self.ctl("user", "rename", self.ann, renamed)
        self.file(self.bob, "Trash", "Junk")
        self.await_filled(self.bob)
        self.await_filled(renamed, "Trash")
        self.assertEqual({name: row["set_for"] for name, row in self.shown(renamed).items()}, {"Trash": renamed, "Junk": self.domain})
        self.assertEqual([self.shown(renamed)["Trash"][name] for name in ("next", "messages")], [None, 0])

    def test_a_large_folder_is_emptied_in_steps(self):
        c = self.wire_imap(self.ann)
        c.append("Trash", b"Subject: one of many\r\n\r\n")
        c.must("SELECT Trash")
        for _ in range(11):
            c.must("COPY 1:* Trash")
        self.ctl("autoexpunge", "set", self.ann, "--trash", "1s")
        self.await_filled(self.ann)
        counts = [int(n) for n in re.findall(r'"autoexpunge.removed".*"messages": ?(\d+)', self.server.logs())]
        self.assertEqual(max(counts), 1000)

    def test_a_merge_does_not_spread_the_rules(self):
        other = "merged-" + self.domain
        self.ctl("domain", "add", other, "--no-dkim")
        self.new_user(f"cy@{other}")
        self.ctl("autoexpunge", "set", self.domain, "--trash", "1d")
        self.assertIn("autoexpunge", self.server.ctl("domain", "rename", self.domain, other).stderr)
        self.assertEqual(self.shown(f"cy@{other}"), {})


class Days(Rules):
    """After each move of the clock, the emptying of Bob's Junk shows that the accounts have been visited."""

    @classmethod
    def setUpClass(cls):
        cls.clock = WallClock(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.enterClassContext(mock.patch.dict(os.environ, cls.clock.environment))
        super().setUpClass()

    def days_until_removal(self):
        return round((self.shown(self.ann)["Trash"]["next"] - time.time() - self.ahead_s) / DAY_S)

    def advance(self, days):
        self.ahead_s += days * DAY_S
        self.clock.move(self.ahead_s)
        eventually(lambda: self.server_s() > time.time() + self.ahead_s - 60, "the new time")
        self.file(self.bob, "Junk")
        self.await_filled(self.bob)

    def server_s(self):
        with self.wire_imap(self.bob) as c:
            c.append("Junk", b"Subject: what time is it?\r\n\r\n")
            c.must("SELECT Junk")
            stamp = re.search(rb'SAVEDATE "(.*?)"', c.must("FETCH * (SAVEDATE)")[0])[1].decode()
        return time.mktime(time.strptime(stamp.strip(), "%d-%b-%Y %H:%M:%S %z")) - time.timezone

    def test_a_new_rule_and_a_jump_of_the_clock_each_begin_a_grace_period(self):
        self.ahead_s = 0
        self.ctl("autoexpunge", "set", self.bob, "--junk", "1s")
        self.file(self.ann, "Trash")
        self.advance(100)
        self.ctl("autoexpunge", "set", self.ann, "--trash", "5d")
        self.advance(0)
        self.advance(3)
        self.assertEqual(self.days_until_removal(), 2)
        self.advance(100)
        self.assertEqual(self.days_until_removal(), 5)
        self.advance(3)
        self.assertEqual(self.filled(self.ann), {"Trash"})
        self.advance(3)
        self.await_filled(self.ann)


class WithoutUndelete(Rules):
    settings = {"storage.undelete_retention": "0"}

    def test_a_new_rule_warns_that_it_deletes_permanently(self):
        self.assertIn("deletes messages permanently", self.server.ctl("autoexpunge", "set", self.ann, "--trash", "30d").stderr)
        self.assertNotIn("permanently", self.server.ctl("autoexpunge", "set", self.ann, "--junk", "never").stderr)


class Customers(api.ApiCase, Rules):
    def setUp(self):
        super().setUp()
        self.tenant = self.domain.split(".")[0]
        self.provider.put(f"/tenants/{self.tenant}", {})
        self.operator.patch(f"/domains/{self.domain}", {"move": True, "tenant": self.tenant})
        self.route = f"/domains/{self.domain}/autoexpunge"

    def test_administrators_change_rules_and_users_only_see_them(self):
        administrator, user = self.api.token("domain", self.domain), self.api.token("user", self.ann)
        administrator.patch(self.route, {"trash": "30d"})
        administrator.patch(self.route, {"junk": "1h"}, 422)
        administrator.patch(self.route, {"mailbox": "INBOX", "after": "1d"}, 403)
        administrator.patch("/autoexpunge", {"trash": "1d"}, 403)
        user.patch(f"/users/{self.ann}/autoexpunge", {"trash": "never"}, 403)
        self.assertEqual([(f["mailbox"], f["after"]) for f in user.get(f"/users/{self.ann}/autoexpunge")["folders"]], [("Trash", "30d")])

    def test_a_domains_administrator_cannot_drop_a_rule_for_a_named_folder(self):
        self.provider.put(self.route, {"trash": "30d", "mailboxes": ["Trash/Legal=never"]})
        self.api.token("domain", self.domain).delete(self.route)
        self.assertEqual([rule["mailbox"] for rule in self.provider.get(self.route)["rules"]], ["Trash/Legal"])

    def test_a_domains_administrator_can_send_back_the_rules_for_named_folders(self):
        self.provider.put(self.route, {"mailboxes": ["Trash/Legal=never"]})
        admin = self.api.token("domain", self.domain)
        self.assertEqual(admin.put(self.route, {"junk": "7d", "mailboxes": admin.get(self.route)["mailboxes"]})["junk"], "7d")
        admin.put(self.route, {"mailboxes": ["Trash/Legal=7d"]}, want=403)

    def test_a_domains_rules_end_when_it_gets_another_tenant(self):
        self.provider.patch(self.route, {"trash": "30d"})
        self.provider.put(f"/tenants/next-{self.tenant}", {})
        self.operator.patch(f"/domains/{self.domain}", {"move": True, "tenant": f"next-{self.tenant}"})
        self.assertEqual(self.provider.get(self.route)["rules"], [])
        self.provider.patch(self.route, {"trash": "30d"})
        self.provider.put(f"/domains/new-{self.domain}", {"tenant": self.tenant, "pending": False, "no_dkim": True})
        self.ctl("domain", "rename", self.domain, "new-" + self.domain, "--move")
        self.assertEqual(self.provider.get(f"/domains/new-{self.domain}/autoexpunge")["rules"], [])

    def test_apply_and_tenant_state_carry_the_rules(self):
        cy, state = f"cy@{self.domain}", f"/tenants/{self.tenant}/state"
        rules = [{"name": self.domain, "trash": "30d", "junk": None, "mailboxes": ["Lists/News=90d", "Old=never"]},
                 {"name": cy, "trash": "never", "junk": "7d", "mailboxes": []}]
        document = {"tenant": self.tenant, "users": [{"user": cy, "password": "a long password"}], "autoexpunge": rules}
        self.provider.post("/apply", document)
        self.assertEqual(self.provider.get(state)["autoexpunge"], rules)
        self.assertEqual(self.provider.post("/apply", document)["changes"], [])
        self.provider.post("/apply?prune=true", {"tenant": self.tenant, "autoexpunge": [{"name": self.domain, "mailboxes": ["Old=never"]}]})
        self.assertEqual(self.provider.get(state)["autoexpunge"], [{**rules[0], "mailboxes": ["Old=never"]}])
        self.provider.post("/apply", {"tenant": self.tenant, "autoexpunge": [{"name": "example.test", "trash": "1d"}]}, 422)

    def test_a_scope_has_at_most_20_rules(self):
        for n in range(20):
            self.provider.patch(self.route, {"mailbox": f"{n}".ljust(255, "x"), "after": "30d"})
        self.assertIn("at most 20", self.provider.call("PATCH", self.route, {"trash": "30d"}).text)


if __name__ == "__main__":
    case.main()
