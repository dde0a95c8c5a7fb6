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
MATCHES = 223  # proto/rpc/method.h


def message(message_id, author="billing@evil.example", more=""):
    return f"{more}From: Billing <{author}>\r\nMessage-ID: <{message_id}>\r\nSubject: {message_id}\r\n\r\nPay now.\r\n".encode()


class Everywhere(api.ApiCase):
    settings = {**case.NO_WARNINGS, "storage.undelete_retention": "1 h", "storage.shards": 4}

    def setUp(self):
        self.tenant = f"t{next(NUMBERS)}"
        self.domain, self.id = f"{self.tenant}.test", f"{self.tenant}-a1@evil.example"
        self.provider.put(f"/tenants/{self.tenant}", {})
        self.provider.put(f"/domains/{self.domain}", {"tenant": self.tenant, "no_dkim": True})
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
        self.server.ctl("account", "undelete", self.bob)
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
        self.assertEqual(self.expunge(self.ann, "--from", "billing@evil.example")["total_messages"], 3)
        self.assertEqual(self.subjects(self.ann), ["longer", "prefixed", "old"])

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
        self.assertEqual((result["total_messages"], result["unreached"]), (2, []))
        self.assertIn(b"(MESSAGES 0)", c.must("STATUS Later (MESSAGES)")[0])


if __name__ == "__main__":
    case.main()
