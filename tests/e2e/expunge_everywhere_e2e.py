#!/usr/bin/env python3
"""`mail expunge` removes one message from many accounts, and an owner undeletes what a guest has moved away."""
# Covers: deploy/admin/verbs/accounts deploy/admin/verbs/expunge storage/method/read storage/apply/op storage/node/requests/**

import concurrent.futures
import itertools
import json
import re

import api
import case
import ports
import rpc_proxy
from polling import eventually

NUMBERS = itertools.count()
MATCHES = 223  # proto/rpc/method_table.h


def message(message_id, author="billing@evil.example", more="", text="Pay now."):
    return f"{more}From: Billing <{author}>\r\nMessage-ID: <{message_id}>\r\nSubject: {message_id}\r\n\r\n{text}\r\n".encode()


class Everywhere(api.ApiCase):
    settings = {**case.NO_WARNINGS, "storage.undelete_retention": "1 h", "storage.shards": 4}

    def setUp(self):
        self.tenant = f"t{next(NUMBERS)}"
        self.domain, self.id = f"{self.tenant}.test", f"{self.tenant}-a1@evil.example"
        self.provider.put(f"/tenants/{self.tenant}", {})
        self.provider.put(f"/domains/{self.domain}", {"tenant": self.tenant, "pending": False, "no_dkim": True})
        self.ann, self.bob, self.cy = (self.new_user(f"{name}@{self.domain}") for name in ("ann", "bob", "cy"))
        self.stranger = self.new_user(f"stranger-{self.tenant}")

    def expunge(self, *argv, status=0):
        r = self.server.ctl("mail", "expunge", *argv, "--since", "2d", "--json", check=False)
        self.assertEqual(r.returncode, status, r.stderr)
        return json.loads(r.stdout)

    @staticmethod
    def counts(result):
        return {row["user"]: row["messages"] for row in result["accounts"]}

    def subjects(self, user, folder="INBOX"):
        with self.wire_imap(user, folder) as c:
            return re.findall(r"Subject: (\S+)", b"\n".join(c.must("UID FETCH 1:* (BODY.PEEK[HEADER.FIELDS (Subject)])")).decode())

    def test_it_is_removed_wherever_it_was_filed_and_similar_ids_stay(self):
        similar = [self.id + ".org", "x" + self.id, self.id.upper()]
        self.assertEqual(self.smtp().sendmail("billing@evil.example", [self.ann, self.bob, self.stranger], message(self.id)), {})
        for other in similar:
            self.deliver(self.ann, message(other))
        self.wire_imap(self.cy).append("Archive", message(self.id))  # The trace does not know this copy.
        eventually(lambda: self.subjects(self.bob) and self.subjects(self.stranger) and len(self.subjects(self.ann)) == 4, "the deliveries")
        self.wire_imap(self.bob, "INBOX").must("MOVE 1 Archive")
        everybody = dict.fromkeys((self.ann, self.bob, self.cy, self.stranger), 1)
        self.assertEqual(self.counts(self.expunge("--all", "--message-id", f"<{self.id}>", "--dry-run")), everybody)
        self.assertEqual(self.counts(self.expunge("--all", "--message-id", self.id, "--write")), everybody)
        self.assertEqual([self.subjects(self.ann), self.subjects(self.bob, "Archive"), self.subjects(self.cy, "Archive")], [similar, [], []])
        eventually(lambda: sorted(line["subject"] for line in self.operator.items(f"/audit?tenant={self.tenant}") if line["verb"] == "mail expunge")
                   == [self.ann, self.bob, self.cy], "a line in the audit log for each of the tenant's users")
        line = next(line for line in self.operator.items(f"/audit?tenant={self.tenant}") if line["verb"] == "mail expunge")
        self.assertRegex(line["after"], rf"^from= message_id={self.id} since=20.* messages=0 mailbox=")
        self.server.ctl("account", "undelete", self.bob, "--removed")
        self.assertEqual(self.subjects(self.bob, "Archive"), [self.id])

    def test_a_sender_must_match_as_a_whole_address_and_older_mail_stays(self):
        c = self.wire_imap(self.ann)
        padding = "".join(f"References: <{n}@{'x' * 200}.example>\r\n" for n in range(400))
        for octets in (message("plain"), message("cased", "Billing@Evil.Example"), message("padded", more=padding),
                       message("longer", "billing@evil.example.org"), message("prefixed", "e-billing@evil.example")):
            c.append("INBOX", octets)
        old = message("old")
        c.must(f'APPEND INBOX "01-Jan-2020 00:00:00 +0000" {{{len(old)}+}}\r\n{old.decode()}')
        self.assertEqual(self.expunge(self.ann, "--from", "billing@evil.example", "--message-id", "longer")["total_messages"], 0)
        self.assertEqual(self.expunge(self.ann, "--from", "Billing <billing@evil.example>", "--all-matches")["total_messages"], 3)
        self.assertEqual(self.subjects(self.ann), ["longer", "prefixed", "old"])

    def texts(self, user):
        with self.wire_imap(user, "INBOX") as c:
            return re.findall(r"Pay (\w+)\.", b"\n".join(c.must("UID FETCH 1:* (BODY.PEEK[TEXT])")).decode())

    def search(self, client, **request):
        return client.post("/messages/expunge", {"address": self.domain, "since": "2d", "dry_run": True, **request})

    def remove(self, client, *messages, **request):
        return client.post("/messages/expunge", {"address": self.domain, "since": "2d", "write": True, "ids": [m["id"] for m in messages], **request})

    def delete_first(self, user):
        with self.wire_imap(user, "INBOX") as c:
            c.must("STORE 1 +FLAGS.SILENT (\\Deleted)")
            c.must("EXPUNGE")

    def test_only_the_chosen_one_of_two_messages_with_the_same_header_goes(self):
        admin, which = self.api.token("domain", self.domain), {"message_id": self.id}
        for user, text in (self.ann, "Pay Emil."), (self.ann, "Pay Evil."), (self.bob, "Pay Evil."):
            self.deliver(user, message(self.id, text=text))
        refusal = admin.post("/messages/expunge", {"address": self.domain, "since": "2d", "write": True, **which}, 422)
        self.assertEqual((refusal["code"], self.remove(admin, **which)["total_messages"]), ("several_messages", 0))
        genuine, forged = sorted(self.search(admin, **which)["messages"], key=lambda m: m["copies"])
        self.assertEqual((genuine["copies"], forged["copies"], forged["message_id"], forged["from"], forged.get("subject")),
                         (1, 2, f"<{self.id}>", "Billing <billing@evil.example>", None))
        self.assertEqual([m["subject"] for m in self.search(self.operator, **which)["messages"]], [self.id] * 2)
        self.deliver(self.ann, message(self.id, text="Pay Evil."))
        self.deliver(self.cy, message(self.id, text="Pay Carl."))
        result = self.remove(admin, forged, **which)
        self.assertEqual((result["total_messages"], [(row["name"], row["code"]) for row in result["unreached"]]), (2, [(self.ann, "later")]))
        self.assertEqual([self.texts(user) for user in (self.ann, self.bob, self.cy)], [["Emil", "Evil"], [], ["Carl"]])

    def test_messages_without_a_message_id_and_large_ones_are_told_apart(self):
        which, padding = {"from": f"billing@{self.tenant}.example"}, "padding\r\n" * 40_000
        for text in "Pay Emil.", "Pay Evil.", padding + "Pay Eric.", padding + "Pay Erin.":
            self.smtp().sendmail("x@evil.example", [self.ann, self.bob], f"From: {which['from']}\r\n\r\n{text}\r\n")
        eventually(lambda: len(self.texts(self.ann) + self.texts(self.bob)) == 8, "the deliveries")
        found = self.search(self.operator, **which)["messages"]
        self.assertEqual([(m["copies"], m["message_id"], m["return_path"]) for m in found], [(2, "", "<x@evil.example>")] * 4)
        self.assertEqual(self.remove(self.operator, found[0], **which)["total_messages"], 2)
        self.assertEqual(len(self.texts(self.ann)), 3)

    def test_a_large_message_is_listed_once_however_often_it_was_delivered(self):
        padding = "padding\r\n" * 40_000
        for user, text in (self.ann, "Evil"), (self.bob, "Evil"), (self.cy, "Evil"), (self.cy, "Emil"):
            self.smtp().sendmail("x@evil.example", [user], message(self.id, more=f"To: {user}\r\n", text=f"{padding}Pay {text}.\r\n{padding}"))
        eventually(lambda: len(self.texts(self.ann) + self.texts(self.bob) + self.texts(self.cy)) == 4, "the deliveries")
        genuine, forged = sorted(self.search(self.operator, message_id=self.id)["messages"], key=lambda m: m["copies"])
        self.assertEqual((genuine["copies"], self.remove(self.operator, forged, message_id=self.id)["total_messages"]), (1, 3))
        self.assertEqual(self.texts(self.cy), ["Emil"])

    def test_it_names_the_removed_users_that_a_restore_would_bring_back_with_the_message(self):
        def unreached(result):
            return [(row["name"], row["code"]) for row in result["unreached"]]
        for user in self.bob, self.stranger:
            self.deliver(user, message(self.id))
            self.server.ctl("user", "remove", user)
            self.addCleanup(self.server.ctl, "user", "remove", user, "--erase")
        admin, which, bob = self.api.token("domain", self.domain), {"message_id": self.id, "since": "2d", "write": True}, (self.bob, "removed")
        for selection in {"address": self.domain}, {"all": True}:
            self.assertEqual(unreached(admin.post("/messages/expunge", selection | which)), [bob])
        for selection in {"tenant": self.tenant}, {"file": self.domain}:
            self.assertEqual(unreached(self.operator.post("/messages/expunge", selection | which)), [bob])
        self.assertCountEqual([row["name"] for row in self.expunge("--all", "--message-id", self.id, "--write", status=1)["unreached"]], [self.bob, self.stranger])
        self.assertEqual(unreached(self.expunge(self.ann, "--message-id", self.id)), [])
        eventually(lambda: unreached(self.search(admin, message_id=self.id, since="1s")) == [], "the removal to be older than the search")
        self.server.ctl("user", "restore", self.bob)
        self.assertEqual(self.counts(self.expunge(self.domain, "--message-id", self.id, "--write")), {self.bob: 1})

    def test_no_more_copies_go_than_were_listed(self):
        c = self.wire_imap(self.ann, "INBOX")
        c.append("INBOX", message(self.id))
        found, = self.search(self.operator, message_id=self.id)["messages"]
        c.must("COPY 1 Archive")
        result = self.remove(self.operator, found, message_id=self.id)
        self.assertEqual((result["total_messages"], [row["code"] for row in result["unreached"]]), (1, ["later"]))

    def test_the_list_says_how_many_copies_it_leaves_out(self):
        self.wire_imap(self.ann).must(b"APPEND INBOX" + b"".join(b" {%d+}\r\n%s" % (len(m), m) for m in map(message, range(1000))))
        self.wire_imap(self.ann).append("INBOX", message("last"))
        found = self.search(self.operator, **{"from": "billing@evil.example"})
        self.assertEqual((len(found["messages"]), found["unlisted"], found["total_messages"]), (1000, 1, 1001))
        self.assertEqual(self.remove(self.operator, *found["messages"], **{"from": "billing@evil.example"})["total_messages"], 1000)

    def test_only_an_administrator_who_asks_for_removed_mail_gets_it_back(self):
        admin, user = self.api.token("domain", self.domain), self.api.token("user", self.ann)
        for octets in message("own"), message(self.id), message(self.id):
            self.deliver(self.ann, octets)
        self.delete_first(self.ann)
        self.delete_first(self.ann)
        ids = [row["id"] for row in user.items(f"/users/{self.ann}/deleted/messages")]
        found, = self.search(admin, message_id=self.id)["messages"]
        result = self.remove(admin, found, message_id=self.id)
        self.assertEqual((found["copies"], found["deleted"], result["total_messages"], result["total_deleted"]), (2, 1, 1, 1))
        shard = self.operator.get(f"/users/{self.ann}")["shard"]
        self.server.ctl("account", "move", self.ann, "--to-shard", str(shard % 4 + 1))
        self.assertEqual([row["subject"] for row in user.items(f"/users/{self.ann}/deleted/messages")], ["own"])
        self.assertEqual(user.get(f"/users/{self.ann}/deleted")["messages"], 1)
        user.get(f"/users/{self.ann}/deleted?removed=true", 403)
        user.post(f"/users/{self.ann}/undelete", {"removed": True}, 403)
        self.assertEqual([user.post(f"/users/{self.ann}/undelete", {"ids": ids})["restored"], admin.post(f"/users/{self.ann}/undelete", {})["restored"]], [1, 0])
        self.assertEqual(admin.post(f"/users/{self.ann}/undelete", {"removed": True})["restored"], 2)
        self.assertEqual(self.subjects(self.ann), ["own", self.id, self.id])

    def test_a_journal_keeps_its_copy_but_its_target_loses_the_own_one(self):
        self.server.arrange("journal", "set", self.ann, "--to", self.cy)

        def is_journaled():
            self.smtp().sendmail("x@evil.example", [self.ann], message("probe"))
            return self.subjects(self.cy)
        eventually(is_journaled, "the journal to apply", pause_s=0.5)
        for user in self.ann, self.cy:
            self.smtp().sendmail("x@evil.example", [user], message(self.id, more="X-Envelope-From: <x@evil.example>\r\n"))
        eventually(lambda: self.subjects(self.cy).count(self.id) == 2 and self.id in self.subjects(self.ann), "the deliveries")
        request = {"address": self.domain, "message_id": self.id, "since": "2d", "write": True}
        result = self.api.token("domain", self.domain).post("/messages/expunge", request)
        self.assertEqual((self.counts(result), result["unreached"], result.get("journal_copies")), ({self.ann: 1, self.cy: 1}, [], None))
        result = self.api.token("tenant", self.tenant).post("/messages/expunge", request)
        self.assertEqual((result["total_messages"], result["journal_copies"], self.subjects(self.cy).count(self.id)), (0, 1, 1))

    def test_it_names_the_customers_other_domains_and_follows_an_alias_domain(self):
        second, alias, which = f"second.{self.domain}", f"alias.{self.domain}", {"message_id": self.id}
        self.provider.put(f"/domains/{second}", {"tenant": self.tenant, "no_dkim": True, "pending": False})
        self.provider.put(f"/domains/{alias}", {"tenant": self.tenant, "no_dkim": True, "pending": False, "alias_of": self.domain})
        dan, customer = self.new_user(f"dan@{second}"), self.api.token("tenant", self.tenant)
        for user in self.ann, dan, self.stranger:
            self.deliver(user, message(self.id))
        found = self.search(customer, address=alias, **which)
        self.assertEqual((self.counts(found), found["other_domains"]), ({self.ann: 1}, [second]))
        found = self.search(self.api.token("domain", self.domain), **which)
        self.assertEqual((found.get("other_domains"), found["hidden_domains"]), (None, 1))
        found = self.search(self.api.token("domain", alias), address=alias, **which)
        self.assertEqual((found["messages"], [row["code"] for row in found["unreached"]]), ([], ["alias"]))
        self.assertEqual(self.counts(self.expunge("--tenant", self.tenant, "--message-id", self.id, "--write")), {self.ann: 1, dan: 1})

    def test_it_names_a_message_that_waits_for_a_large_list(self):
        self.provider.put(f"/aliases/all@{self.domain}", {"targets": [self.ann, *(f"member{n}@far.example" for n in range(500))]})
        self.server.arrange("queue", "stop")
        self.addCleanup(self.server.ctl, "queue", "start")
        self.addCleanup(self.server.ctl, "queue", "drop", "--all")
        self.smtp().sendmail("x@evil.example", [f"all@{self.domain}"], message(self.id))
        found = self.search(self.api.token("domain", self.domain), message_id=self.id)
        self.assertEqual([row["code"] for row in found["unreached"]], ["queued"])
        self.assertEqual(self.search(self.api.token("domain", "example.test"), address="example.test", message_id=self.id)["unreached"], [])

    def test_many_copies_in_one_folder_all_go(self):
        c = self.wire_imap(self.ann)
        c.append("INBOX", message(self.id))
        c.must("SELECT INBOX")
        for _ in range(11):
            c.must("COPY 1:* INBOX")
        self.assertEqual(self.counts(self.expunge(self.domain, "--message-id", self.id, "--write")), {self.ann: 2048})

    def test_it_names_a_copy_that_waits_for_its_time(self):
        client = self.submission(self.stranger)
        self.assertEqual(client.sendmail(self.stranger, [self.ann], message(self.id, self.stranger), ["HOLDFOR=3600"]), {})
        unreached = self.expunge(self.domain, "--message-id", self.id, "--write", status=1)["unreached"]
        self.assertEqual(["wait in the queue" in row["reason"] for row in unreached], [True])
        self.assertEqual(self.expunge(self.bob, "--message-id", self.id)["unreached"], [])

    def test_it_names_a_waiting_copy_with_a_long_id_or_a_second_author(self):
        long_id, second = "x" * 300 + self.id, f"second@{self.tenant}.example"
        full = self.fill(self.cy)
        self.server.arrange("alias", "add", f"team@{self.domain}", full, self.ann)
        self.smtp().sendmail("x@evil.example", [f"team@{self.domain}"], message(long_id, f"first@evil.example>, <{second}"))
        for option, value in ("--message-id", long_id), ("--from", second):
            unreached = self.expunge(self.domain, option, value, "--write", status=1)["unreached"]
            self.assertEqual(["wait in the queue" in row["reason"] for row in unreached], [True])
        self.assertEqual(self.expunge(self.domain, "--message-id", "y" + long_id, "--write")["unreached"], [])

    def test_a_future_time_is_refused(self):
        r = self.server.ctl("mail", "expunge", self.ann, "--message-id", self.id, "--since", "2099-01-01", check=False)
        self.assertIn("is not a time in the past", r.stderr)

    def test_a_customer_reaches_only_its_own_users_and_no_stronger_administrator(self):
        for user in self.ann, self.bob, self.stranger:
            self.deliver(user, message(self.id))
        self.operator.put(f"/administrators/{self.bob}", {"role": "tenant", "scope": self.tenant})
        customer, request = self.api.token("domain", self.domain), {"message_id": self.id, "since": "2d", "write": True}
        customer.post("/messages/expunge", {**request, "address": "example.test"}, 404)
        customer.post(f"/users/{self.ann}/expunge", {"before": "0d"}, 403)
        result = customer.post("/messages/expunge", {**request, "all": True})
        self.assertEqual((self.counts(result), [row["name"] for row in result["unreached"]]), ({self.ann: 1}, [self.bob]))
        self.assertEqual([self.subjects(user) for user in (self.ann, self.bob, self.stranger)], [[], [self.id], [self.id]])

    def test_an_owner_undeletes_what_a_guest_has_moved_away(self):
        shared = f'"Other Users/{self.ann}/INBOX"'
        self.server.ctl("share", "add", self.ann, self.bob, "--all", "--rights", "write")
        self.deliver(self.ann, message("taken"))
        self.deliver(self.bob, message("given"))
        guest = self.wire_imap(self.bob)
        for command in f"SELECT {shared}", "MOVE 1 Trash", "SELECT INBOX", f"MOVE 1 {shared}":
            guest.must(command)
        for user in self.ann, self.bob:
            self.server.ctl("account", "undelete", user, check=False)
        self.assertEqual([self.subjects(self.ann), self.subjects(self.bob), self.subjects(self.bob, "Trash")], [["given", "taken"], [], ["taken"]])


class Meanwhile(api.ApiCase):
    """A proxy delays the API's search of the first folder, while the user changes the account."""

    users = ("alice",)

    @classmethod
    def setUpClass(cls):
        port = ports.block()[0]
        cls.proxy = rpc_proxy.Proxy(port)
        cls.addClassCleanup(cls.proxy.stop)
        cls.settings = {**cls.settings, "storage.listen": f"tcp://127.0.0.1:{port}"}
        cls.api_settings = {"frontend.storage": f"tcp://127.0.0.1:{cls.proxy.port}"}
        super().setUpClass()

    def test_a_deleted_folder_does_not_hide_the_folders_after_it(self):
        message_id, c, sent = "a1@evil.example", self.wire_imap("alice"), []
        for folder in "Bills", "Gone", "Later":
            c.must(f"CREATE {folder}")
            c.append(folder, message(message_id))
        request = {"all": True, "message_id": message_id, "since": "2d", "write": True}
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            with self.proxy.holding(MATCHES, message_id.encode(), lambda: sent.append(pool.submit(self.operator.post, "/messages/expunge", request))):
                c.must("DELETE Gone")
        result = sent[0].result()
        self.assertEqual((result["total_messages"], result["total_deleted"], result["unreached"]), (2, 1, []))
        self.assertIn(b"(MESSAGES 0)", c.must("STATUS Later (MESSAGES)")[0])


if __name__ == "__main__":
    case.main()
