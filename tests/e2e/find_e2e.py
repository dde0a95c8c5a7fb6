#!/usr/bin/env python3
"""Finding a message: by the From that people see, as a user, and where the trace has gaps."""
# Covers: storage/queue deploy/admin/verbs/sending

import json
import os
import smtplib
import time
from email.header import Header

import case
import pillarbox
from api_audit_e2e import Tenants
from polling import eventually
from queue_case import send
from remote import Rule


class Searching(Tenants):
    def user(self, address):
        return self.api.token("user", self.new_user(address))

    def shop(self, author, *recipients):
        self.smtp().sendmail("bounce@mailer.test", recipients, f"From: A shop\r\n <{author}>\r\nSubject: Order\r\n\r\nHello.\r\n")

    def lacks(self, client, *names):
        """Neither in the events, nor by trying a filter."""
        seen = json.dumps(client.items("/trace"))
        for name in names:
            self.assertNotIn(name, seen)
            self.assertEqual(client.items("/trace?to=" + name) + client.items("/trace?subject=" + name), [])


class Find(Searching):
    settings = {"storage.undelete_retention": "1d"}

    def test_the_from_field_finds_mail_in_every_shard_and_gives_its_domain_no_view(self):
        boss = self.user("boss@b.test")
        self.a.put("/aliases/out@a.test", {"targets": ["out@far.test"]})
        users = [self.new_user(f"many{n}@a.test") for n in range(4)]
        self.shop("boss@b.test", *users)
        self.shop("boss@b.test", *users, "out@a.test")
        eventually(lambda: sum(e["event"] == "delivered" for e in self.a.items("/trace?from=Boss@b.test")) == 9, "nine deliveries")
        self.assertEqual({(e["from"], e["header_from"]) for e in self.a.items("/trace?subject=boss@b.test")}, {("bounce@mailer.test", "boss@b.test")})
        self.assertIn("; From: boss@b.test", self.server.ctl("trace", "--from", "b.test").stdout)
        self.assertEqual(self.b.items("/trace?from=b.test") + self.b.items("/trace?subject=boss@b.test") + boss.items("/trace"), [])
        self.assertNotIn("boss", json.dumps(self.b.items("/trace")))

    def test_outgoing_mail_is_found_by_its_from_field(self):
        clerk, other = self.user("clerk@a.test"), self.user("desk@a.test")
        self.a.put("/users/clerk@a.test/identities", {"grants": ["desk@a.test"]})
        self.submission("clerk@a.test").sendmail("clerk@a.test", ["buyer@far.test"], "From: desk@a.test\r\n\r\nHello.\r\n")
        self.assertEqual([(e["event"], e["remote"]) for e in self.trace(clerk, "from=desk@a.test", 2)], [("delivered", True), ("accepted", False)])
        self.assertEqual(other.items("/trace"), [])

    def test_a_user_finds_the_folder_by_the_shops_domain_and_sees_nobody_else(self):
        ann = self.user("ann@a.test")
        others = [self.new_user(name) for name in ("member@a.test", "blind@a.test")]
        ann.put("/users/ann@a.test/scripts/main", {"active": True, "text": """require ["fileinto", "mailbox"];
                if address :localpart "from" "ads" { fileinto "Junk"; } else { fileinto :create "Orders"; }"""})
        self.a.put("/aliases/buying@a2.test", {"targets": ["ann@a.test", "member@a.test", "outside@far.test"]})
        self.b.put("/aliases/theirs@b.test", {"targets": ["ann@a.test"]})
        self.shop("orders@news.shop.test", "buying@a2.test", "blind@a.test")
        self.shop("ads@shop.test", "theirs@b.test")
        self.remote.wait_messages(to="outside@far.test")
        self.assertEqual(sorted((e["event"], e["to"], e["folder"]) for e in self.trace(ann, "from=shop.test", 2)),
                         [("delivered", ["buying@a2.test"], "Orders"), ("junk", ["ann@a.test"], "Junk")])
        self.assertEqual((len(ann.items("/trace?to=ann@a.test")), ann.items("/trace?from=hop.test")), (2, []))
        self.lacks(ann, *others, "outside@far.test", "theirs@b.test")

    def test_a_sender_sees_no_members_folders_or_forwards(self):
        self.remote.rules = [Rule("RCPT", "451 4.2.2 private@later.test is full", match="later.test")]
        writer, away = self.user("writer@a.test"), self.user("away@a.test")
        self.a.put(f"/users/{self.new_user('ruled@a.test')}/scripts/main", {"active": True, "text": """require ["fileinto", "mailbox"];
                   fileinto :create "Boring"; redirect "copy@far.test";"""})
        self.a.put("/users/away@a.test/forward", {"targets": ["private@later.test"]})
        self.a.put("/aliases/staff@a.test", {"targets": ["ruled@a.test", "away@a.test"]})
        writer.put("/users/writer@a.test/forward", {"targets": ["own@far.test", "staff@a.test"]})
        for to in "staff@a.test", "writer@a.test":
            message = send(self.submission("writer@a.test"), to)
            eventually(lambda: "deferred" in [e["event"] for e in writer.items("/trace?subject=" + message)], "an attempt")
        self.shop("x@forwarded.test", "writer@a.test")
        self.remote.wait_messages(to="copy@far.test")
        self.assertIn("forwarded to another address", json.dumps(self.trace(writer, "from=forwarded.test", 2)))
        self.lacks(writer, "ruled@a.test", "away@a.test", "later.test", "copy@far.test", "Boring")
        self.lacks(away, "ruled@a.test", "own@far.test", "copy@far.test")

    def test_a_sender_does_not_learn_of_a_colleagues_redirect(self):
        asking, leaving = self.user("asking@a.test"), self.user("leaving@a.test")
        leaving.put("/users/leaving@a.test/scripts/main", {"active": True, "text": 'keep; redirect "home@far.test";'})
        send(self.submission("asking@a.test"), "leaving@a.test")
        self.trace(self.a, "to=home@far.test", 2)
        self.assertEqual({tuple(e["to"]) for e in asking.items("/trace")}, {("leaving@a.test",)})

    def test_events_follow_a_renamed_user_and_not_the_address(self):
        self.new_user("post@a.test")
        self.shop("x@former.test", "post@a.test")
        send(self.submission("post@a.test"), "friend@former.test")
        self.a.post("/users/post@a.test/rename", {"to": "retired@a.test", "no_alias": True})
        self.trace(self.api.token("user", "retired@a.test"), "", 3)
        self.assertEqual(self.user("post@a.test").items("/trace"), [])

    def test_a_user_finds_what_was_refused_for_the_mailbox(self):
        strict = self.user("strict@a.test")
        strict.put("/users/strict@a.test/senders", {"blocked": ["pest@far.test"]})
        self.assertRaises(smtplib.SMTPRecipientsRefused, self.incoming, "pest@far.test", ["strict@a.test"], "pest")
        self.assertRaises(smtplib.SMTPDataError, self.smtp().sendmail, "bounce@mailer.test", ["strict@a.test"],
                          "Received: by x\r\n" * 200 + "From: x@looping.test\r\n\r\n")
        for sender in "pest@far.test", "looping.test":
            self.assertEqual([e["event"] for e in self.trace(strict, "from=" + sender, 1)], ["refused"])

    def test_a_domain_finds_the_refusals_of_its_subdomains_with_their_cause(self):
        picky = self.user("picky@a.test")
        picky.put("/users/picky@a.test/senders", {"blocked": ["@store.test"]})
        self.assertRaises(smtplib.SMTPRecipientsRefused, self.incoming, "offer@news.store.test", ["picky@a.test"], "offer")
        self.assertEqual([e["refusal_cause"] for e in self.trace(picky, "from=store.test", 1)], ["blocked"])
        self.assertEqual(picky.items("/trace?from=tore.test"), [])

    def test_only_its_owner_sees_where_a_forward_leads(self):
        carl, dora, author = (self.user(name + "@a.test") for name in ("carl", "dora", "author"))
        dora.put("/users/dora@a.test/scripts/main", {"active": True, "text": 'require ["fileinto", "mailbox"]; fileinto :create "Secret";'})
        carl.put("/users/carl@a.test/forward", {"targets": ["dora@a.test", "carl@far.test"], "keep_copy": False})
        self.shop("x@outside.test", "carl@a.test")
        message = send(self.submission("author@a.test"), "carl@a.test")
        for query in "from=outside.test", "subject=" + message:
            self.assertEqual(sorted((e["event"], e["via"], e["to"]) for e in self.trace(carl, query, 3)),
                             [("accepted", "carl@a.test", ["carl@far.test"]), ("delivered", "carl@a.test", ["carl@far.test"]),
                              ("delivered", "carl@a.test", ["dora@a.test"])])
        self.lacks(carl, "Secret")
        self.lacks(author, "dora@a.test", "carl@far.test")
        self.lacks(dora, "carl@far.test")
        self.a.post("/users/carl@a.test/rename", {"to": "karl@a.test", "no_alias": True})
        self.assertEqual(self.user("carl@a.test").items("/trace"), [])

    def test_a_forward_to_an_alias_does_not_show_its_members(self):
        absent = self.user("absent@a.test")
        self.a.put("/aliases/band@a.test", {"targets": [self.new_user("mate@a.test"), "hidden@far.test"]})
        absent.put("/users/absent@a.test/forward", {"targets": ["absent@far.test", "band@a.test"], "keep_copy": False})
        self.shop("x@band.test", "absent@a.test")
        self.assertEqual({e["via"] for e in self.trace(absent, "from=band.test", 3)}, {"absent@a.test"})
        self.lacks(absent, "mate@a.test", "hidden@far.test")

    def test_a_removal_is_an_event_of_the_message(self):
        victim = self.user("victim@a.test")
        self.b.put("/aliases/lure@b.test", {"targets": [self.new_user("lured@a.test")]})
        self.shop("billing@evil.test", "victim@a.test", "lure@b.test")
        delivered = self.trace(self.a, "from=evil.test", 2)[0]
        request = {"address": "a.test", "from": "billing@evil.test", "since": "1h"}
        self.a.post("/messages/expunge", {**request, "dry_run": True})
        self.assertEqual(len(self.a.items("/trace?from=evil.test")), 2)
        self.a.post("/messages/expunge", {**request, "write": True})
        self.assertEqual(sorted((e["id"], e["from"], e["to"]) for e in self.a.items("/trace?from=evil.test") if e["event"] == "removed"),
                         [(delivered["id"], "bounce@mailer.test", [to]) for to in ("lured@a.test", "victim@a.test")])
        self.assertEqual([e["event"] for e in victim.items("/trace")], ["removed", "delivered"])
        self.assertEqual([e["event"] for e in self.b.items("/trace?from=evil.test")], ["delivered"])

    def test_a_customers_period_begins_with_its_domain(self):
        self.shop("x@early.test", self.new_user("early@a.test"))
        begun = time.time()
        self.order("late", "late.test")
        self.assertLess(self.provider.get("/trace/period")["since"], begun)
        self.assertGreater(self.user("new@late.test").get("/trace/period")["since"], begun - 0.002)

    def test_subjects_of_deleted_mail_are_decoded_before_they_are_cut(self):
        own = self.user("tidy@a.test")
        for subject in [Header("ж" * n, "utf-8").encode(linesep="\r\n") for n in (96, 1500)] + ["€" * 201]:
            self.deliver("tidy@a.test", f"Subject: {subject}\r\n\r\nHello.\r\n".encode())
        client = self.imap("tidy@a.test", "INBOX")
        client.store("1:*", "+FLAGS", "\\Deleted")
        client.expunge()
        self.assertEqual([m["subject"] for m in own.items("/users/tidy@a.test/deleted/messages")], ["ж" * 96, "ж" * 200 + "…", "€" * 200 + "…"])


class Restarting(Searching):
    split = True

    def restart_storage(self, **settings):
        s = self.server
        self.assertEqual(s.processes[0].terminate(), 0)
        s.settings.update(settings)
        s.processes[0] = pillarbox.Process("storage", [s.program, "storage", *s.options()], s.folder, dict(os.environ))
        eventually(lambda: s.ctl("status", check=False).returncode == 0, "storage")
        s.wait_ready()


class Gaps(Restarting):
    def test_a_refusal_for_a_full_disk_is_stored_with_its_time_once_there_is_room(self):
        own = self.user("full@a.test")
        self.restart_storage(**{"storage.map_size": "0", "storage.reserve": "64 TiB"})
        self.assertRaises(smtplib.SMTPDataError, self.shop, "orders@shop.test", "full@a.test")
        refused = time.time()
        time.sleep(11)  # the frontend tries five times
        self.restart_storage(**{"storage.map_size": "4 GiB", "storage.reserve": "1 MiB"})
        event, = self.trace(own, "from=shop.test", 1)
        self.assertEqual((event["event"], event["status"]), ("refused", "4.3.1"))
        self.assertLessEqual(event["time"], refused)


class Upgrade(Restarting):
    settings = {"cluster.level_max": "9"}

    def test_users_get_nothing_from_before_level_10_and_the_period_says_so(self):
        own = self.user("old@a.test")
        self.shop("orders@shop.test", "old@a.test")
        before, = self.trace(self.a, "from=mailer.test", 1)
        self.assertNotIn("header_from", before)
        self.assertEqual(own.get("/trace", want=409)["code"], "unsupported")
        self.restart_storage(**{"cluster.level_max": "0"})
        eventually(lambda: own.call("GET", "/trace/period").status == 200, "level 10")
        self.assertEqual((own.items("/trace"), own.get("/trace/period")["since"]), ([], before["time"]))


if __name__ == "__main__":
    case.main()
