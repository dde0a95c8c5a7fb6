#!/usr/bin/env python3
"""A journal gets a copy of all mail of a user or a domain (deploy/docs/operating/journaling.md)."""
# Covers: frontend/mail/** frontend/smtp/** frontend/relay/** frontend/sieve_host storage/apply/delivery deploy/admin/verbs/sending

import email
import itertools
import os
import tempfile
import time
from unittest import mock

import api
import case
import health
from dkim_verify import verify
from list_case import PROVEN, ListCase, far
from polling import eventually
from remote import Rule
from wall_clock import SEEN_S, WallClock

numbers = itertools.count()


def envelope_of(message):
    return message["X-Envelope-From"].strip("<>"), sorted(to.strip("<>") for to in message.get_all("X-Envelope-To"))


class Case(ListCase):
    """Each test has new addresses, so no frontend has cached them."""

    def setUp(self):
        self.domain, self.sink, (self.ann, self.bob, self.cy) = self.journaled_customer()

    def journaled_customer(self, sink=None):
        name = f"c{next(numbers)}"
        domain, sink = self.customer(name), sink or f"{name}@archiver.test"
        users = self.people("user", 3, domain)
        self.server.arrange("journal", "set", domain, "--to", sink)
        return domain, sink, users

    def copies(self, sink=None):
        """The sender and the recipients that each copy names, once the queue is empty."""
        self.drain()
        return sorted(envelope_of(email.message_from_bytes(m.data)) for m in self.remote.messages_to(sink or self.sink))

    def by_lmtp(self, *to):
        wire = self.wire_smtp("lmtp", "LHLO")
        for command in ("MAIL FROM:<s@far.test>", *(f"RCPT TO:<{address}>" for address in to), "DATA"):
            wire.ask(command)
        wire.send(b"Subject: lmtp\r\n\r\nHello.\r\n.\r\n")
        return [wire.reply()[0] for _ in to]


class Copies(Case):
    def test_a_copy_has_the_null_sender_the_blind_recipients_and_the_same_octets(self):
        self.send("hello", self.ann, self.bob, fields="Message-ID: <broken>\r\nX-Envelope-To: <forged@far.test>\r\n")
        self.drain()
        copy, = self.remote.messages_to(self.sink)
        fields = f"X-Envelope-From: <{PROVEN}>\r\nX-Envelope-To: <{self.ann}>\r\nX-Envelope-To: <{self.bob}>\r\n".encode()
        self.assertEqual((copy.sender, copy.data[:len(fields)]), ("", fields))
        self.assertTrue(self.body_of(self.imap(self.ann, "INBOX"), 1).endswith(copy.data[len(fields):]))
        self.assertEqual(self.stored(self.bob, 1)[0].get_all("X-Envelope-To"), ["<forged@far.test>"])

    def test_each_copy_has_a_message_id_that_no_other_message_has(self):
        self.script(self.bob, 'redirect :copy "elsewhere@far.test";')
        for to, fields in ((self.ann, ""), (self.ann, ""), (self.cy, "Message-ID: <>\r\n"), (self.bob, "")):
            self.send("fax", to, fields=fields)
        self.drain()
        copies = [email.message_from_bytes(m.data) for m in self.remote.messages_to(self.sink)]
        self.assertEqual(len(copies), 5)
        for copy in copies:
            self.assertRegex(copy["Message-ID"] or "", r"^<\w+@[\w.]+>$")
        self.assertEqual(len({copy["Message-ID"].partition("@")[0] for copy in copies}), 4)
        self.assertEqual([message["Message-ID"] for message in self.stored(self.ann, 2)], [None, None])

    def test_a_message_id_that_an_archiver_cannot_read_counts_as_none(self):
        unusable = ("Message-ID: (none)", "Message-ID: null", "Message-ID : <a@far.test>", "Message-ID: (a comment)\r\n <b@far.test>")
        usable = ("Message-ID: <1234>", "Message-Id:\r\n <d@far.test>", "Message-ID: e@far.test")
        for field in unusable + usable:
            self.send("fax", self.ann, fields=field + "\r\n")
        self.drain()
        copies = [m.data.decode() for m in self.remote.messages_to(self.sink)]
        self.assertCountEqual([field for field in unusable + usable for copy in copies if field in copy and "@journal.invalid>" in copy], unusable)
        self.assertEqual(len(copies), 7)

    def test_the_copies_of_submitted_mail_are_signed(self):
        sender, colleague = self.people(f"signed{next(numbers)}x", 2)
        self.server.arrange("journal", "set", sender, "--to", f"own-{self.sink}")
        large = self.alias(f"all{next(numbers)}", self.ann, *self.people(f"member{next(numbers)}x", 450))
        for to in "friend@far.test", colleague, large:
            self.send("hello", to, sender=sender)
        self.drain()
        copies = [m.data for sink in (f"own-{self.sink}", self.sink) for m in self.remote.messages_to(sink)]
        self.assertEqual([len(names) for names in verify(copies, self.keys)], [2] * 4)

    def test_the_copy_of_an_automatic_reply_is_signed(self):
        away, = self.people(f"away{next(numbers)}x", 1)
        self.server.arrange("journal", "set", away, "--to", f"own-{self.sink}")
        self.script(away, 'vacation "Back on Monday.";')
        self.send("hello", away)
        reply, = (m.data for m in self.remote.wait_messages(2, to=f"own-{self.sink}") if b"Back on Monday." in m.data)
        self.assertEqual(len(verify([reply], self.keys)[0]), 2)

    def test_an_alias_a_forward_without_a_copy_and_a_discard_each_give_one_copy(self):
        team = self.alias(f"team@{self.domain}", self.ann, "member@far.test")
        self.server.arrange("forward", "set", self.bob, "elsewhere@far.test", "--keep-copy", "no")
        self.script(self.cy, "discard;")
        for address in team, self.bob, self.cy:
            self.send("hello", address)
        self.assertEqual(self.copies(), [(PROVEN, [team, self.ann]), (PROVEN, [self.bob]), (PROVEN, [self.cy])])

    def test_a_submission_lists_the_addresses_as_the_user_gave_them(self):
        domain, sink, (other, *_) = self.journaled_customer()
        theirs = self.alias(f"list@{domain}", other, "hidden@far.test")
        self.send("hello", "friend@far.test", self.bob, theirs, sender=self.ann)
        self.assertEqual(self.copies(), [(self.ann, ["friend@far.test", theirs, self.bob])])
        self.assertEqual(self.copies(sink), [(self.ann, [theirs, other])])

    def test_an_alias_is_copied_when_it_is_reached_through_another_domain(self):
        inner = self.alias(f"outside@{self.domain}", "member@far.test")
        self.send("hello", self.alias(f"door{next(numbers)}", inner))
        self.assertEqual(self.copies(), [(PROVEN, [inner])])

    def test_a_bounce_from_a_private_forward_is_copied_only_for_the_forwards_owner(self):
        _, sink, (sender, *_) = self.journaled_customer()
        hidden = f"hidden-{self.sink}"
        self.server.arrange("forward", "set", self.ann, hidden, "--keep-copy", "yes")
        self.send("hello", self.ann, sender=sender)
        self.send("Undelivered", self.left_for(hidden).sender, sender="", author="MAILER-DAEMON@far.test")
        self.assertEqual((self.copies(), self.copies(sink)), ([("", [self.ann]), (sender, [self.ann])], [(sender, [self.ann])]))

    def test_two_tenants_with_one_archiver_get_a_copy_each(self):
        _, _, (other, *_) = self.journaled_customer(self.sink)
        self.send("hello", self.ann, other)
        self.assertEqual(self.copies(), sorted([(PROVEN, [self.ann]), (PROVEN, [other])]))

    def test_lmtp_for_several_shards_gives_one_copy_without_those_who_reject(self):
        users = self.people("spread", 12, self.domain)
        self.server.arrange("sieve", "put", users[0], "--activate", "--no-wait", stdin='require "ereject"; ereject "no";')
        self.assertEqual(self.by_lmtp(*users), [550] + [250] * 11)
        self.assertEqual(self.by_lmtp(users[0]), [550])
        self.assertEqual(self.copies(), [("s@far.test", sorted(users[1:]))])

    def test_a_mailbox_that_refuses_the_data_gives_todays_reply_and_no_copy(self):
        plain, = self.people(f"plain{next(numbers)}x", 1)
        replies = []
        for user in plain, self.ann:
            self.server.arrange("user", "quota", user, "0", "1")
            client = self.smtp()
            self.assertEqual([client.ehlo()[0], client.mail(PROVEN)[0], client.rcpt(user)[0]], [250] * 3)
            self.wire_imap(user).append("INBOX", b"Subject: this fills the mailbox\r\n\r\n")
            replies.append(client.data(b"Subject: too late\r\n\r\n"))
        self.assertEqual((replies[1], replies[1][0]), (replies[0], 452))
        self.assertEqual(self.copies(), [])

    def test_junk_is_copied_unless_it_is_excluded_and_a_blocklist_hides_nothing(self):
        self.server.arrange("journal", "set", self.domain, "--junk", "no")
        self.server.arrange("journal", "set", self.bob, "--to", f"junk-{self.sink}")
        self.server.arrange("sender", "block", self.cy, "@proven.test")
        self.send("spam", self.ann, self.bob, spam=True)
        self.send("blocked", self.cy, sender="", author=PROVEN)
        self.assertEqual((self.copies(), self.copies(f"junk-{self.sink}")), ([("", [self.cy])], [(PROVEN, [self.bob])]))

    def test_what_scripts_send_is_copied_for_the_owner_and_for_the_recipients(self):
        domain, sink, (other, *_) = self.journaled_customer()
        self.script(self.ann, f'redirect "list@{domain}";')
        self.script(self.bob, 'vacation "away";')
        theirs = self.alias(f"list@{domain}", other)
        self.send("redirected", self.ann)
        self.send("answered", self.bob)
        self.assertEqual(self.copies(), [("", [PROVEN]), (PROVEN, [theirs, self.ann]), (PROVEN, [self.ann]), (PROVEN, [self.bob])])
        self.assertEqual(self.copies(sink), [(PROVEN, [theirs, other])])

    def test_a_script_cannot_edit_the_copy(self):
        self.server.arrange("sieve", "put", self.ann, "--activate", "--no-wait", stdin='require "editheader"; deleteheader "Subject";')
        self.send("evidence", self.ann)
        self.drain()
        self.assertIsNone(self.stored(self.ann, 1)[0]["Subject"])
        self.assertEqual(self.left("evidence"), [self.sink])

    def test_mail_in_the_name_of_a_colleague_is_copied_for_that_colleague(self):
        self.server.arrange("journal", "set", self.bob, "--to", f"bob-{self.sink}")
        self.server.arrange("identity", "add", self.ann, self.bob)
        self.send("hello", "friend@far.test", sender=self.ann, author=self.bob)
        self.assertEqual(self.copies(f"bob-{self.sink}"), [(self.ann, ["friend@far.test"])])

    def test_mail_in_the_name_of_an_alias_is_copied_for_the_domain_of_its_user(self):
        second = f"second-{self.domain}"
        self.server.add_domain(second)
        self.server.arrange("domain", "set", second, "--move", "--tenant", self.domain.split(".")[0])
        login, = self.people("user", 1, second)
        desk = self.alias(f"desk@{second}", self.ann)
        self.server.arrange("identity", "add", login, desk)
        self.send("hello", "friend@far.test", sender=login, author=desk)
        self.assertEqual(self.copies(), [(login, ["friend@far.test"])])

    def test_mail_in_the_name_of_another_customer_is_not_copied_for_that_customer(self):
        _, sink, (stranger, *_) = self.journaled_customer()
        self.server.arrange("identity", "add", self.ann, stranger)
        self.send("hello", "friend@far.test", sender=self.ann, author=stranger)
        self.assertEqual((self.copies(), self.copies(sink)), ([(self.ann, ["friend@far.test"])], []))

    def test_a_local_target_runs_no_script_and_its_own_mail_is_not_copied(self):
        self.server.arrange("journal", "set", self.domain, "--to", self.cy)
        self.script(self.cy, 'fileinto "Trash";')
        self.send("copied", self.ann)
        self.send("direct", self.cy)
        self.drain()
        self.assertEqual([(m["Subject"], envelope_of(m)) for m in self.stored(self.cy, 1)], [("copied", (PROVEN, [self.ann]))])
        self.stored(self.cy, 1, "Trash")

    def test_a_local_target_is_followed_through_a_rename_and_cannot_be_removed(self):
        renamed = f"archive@{self.domain}"
        self.server.arrange("journal", "set", self.ann, "--to", self.cy)
        self.server.ctl("user", "rename", self.cy, renamed, "--no-alias")
        self.server.arrange("user", "add", self.cy, stdin="a long password\n")
        self.server.passwords[renamed] = "pw"
        self.send("hello", self.ann)
        self.drain()
        self.assertEqual((self.counts([renamed]), self.counts([self.cy]), self.ask("journal", "show", self.ann)["to"]), ({1: 1}, {0: 1}, renamed))
        self.assertIn(f"gets the journal of {self.ann}", self.fails(1, "user", "remove", renamed))
        self.assertIn(f"gets the journal of {self.ann}", self.fails(1, "user", "leave", renamed, "--remove", "--dry-run"))
        self.server.ctl("journal", "remove", self.ann)
        self.server.ctl("user", "remove", renamed)

    def test_600_recipients_are_all_listed(self):
        to = far("r", 600)
        self.server.arrange("limit", "set", self.ann, "--recipients-hour", "0", "--recipients-day", "0")
        self.send("many", *to, sender=self.ann)
        self.assertEqual(self.copies(), [(self.ann, sorted(to))])


class Lists(Case):
    def test_each_member_of_a_large_list_is_in_one_copy_of_its_own_customer(self):
        members = self.people("member", 450, self.domain)
        self.server.arrange("forward", "set", members[0], "elsewhere@far.test", "--keep-copy", "no")
        self.server.arrange("forward", "set", members[1], "elsewhere@far.test", "--keep-copy", "yes")
        domain, sink, (owner, *_) = self.journaled_customer()
        large = self.alias(f"all@{domain}", owner, *members)
        self.send("hello", large)
        self.assertEqual(sorted(to for _, listed in self.copies() for to in listed), sorted(members))
        self.assertEqual(self.copies(sink), [(PROVEN, [large]), (PROVEN, [large, owner])])

    def test_an_alias_with_more_journals_than_a_request_holds_gets_no_452(self):
        members = self.people("member", 170, self.domain)
        for n, member in enumerate(members):
            self.server.arrange("journal", "set", member, "--to", f"{'x' * 50}{n}@archiver.test")
        self.send("hello", self.alias(f"all@{self.domain}", *members))
        self.assertEqual([self.copies(f"{'x' * 50}{n}@archiver.test")[0][1] for n in (0, 169)],
                         [[f"all@{self.domain}", members[n]] for n in (0, 169)])
        self.assertEqual(sum(address.startswith("xxx") for address in self.left("hello")), 170)


class Customers(api.ApiCase, Case):
    def setUp(self):
        super().setUp()
        self.tenant, self.route = self.domain.split(".")[0], f"/domains/{self.domain}/journal"

    def test_a_tenant_names_only_its_own_users_and_cannot_change_the_providers_journal(self):
        tenant = self.api.token("tenant", self.tenant)
        tenant.put(self.route, {"to": self.cy}, 403)
        tenant.delete(self.route, 403)
        self.provider.delete(self.route)
        for to in "thief@far.test", self.address("alice"):
            self.assertIn("only your provider can name another address", tenant.put(self.route, {"to": to}, 403)["detail"])
        self.api.token("domain", self.domain).put(self.route, {"to": self.cy}, 403)
        self.api.token("user", self.ann).delete(f"/users/{self.ann}/journal", 403)
        self.assertEqual(tenant.put(self.route, {"to": self.cy})["set_by"], "customer")

    def test_a_customer_does_not_learn_the_target_of_the_providers_journal(self):
        tenant = self.api.token("tenant", self.tenant)
        self.server.ctl("journal", "set", self.ann, "--to", self.cy)
        self.send("hello", self.ann)
        self.drain()
        self.assertEqual({e["to"][0] for e in self.provider.items(f"/trace?to={self.cy}") if e["journal"]}, {self.cy})
        shown = tenant.get(f"/users/{self.ann}/journal")
        self.assertEqual((shown["to"], shown["domain_to"]), ("(hidden)", "(hidden)"))
        self.assertEqual(self.ask("journal", "show", self.ann)["domain_to"], self.sink)
        eventually(lambda: any(line["subject"] == self.ann and "junk=" in line["after"] for line in tenant.items("/audit")), "the audit line")
        state = tenant.get(f"/tenants/{self.tenant}/state")
        seen = [tenant.items("/trace"), [line for line in tenant.items("/audit") if "journal" in line["verb"]], state["journals"]]
        self.assertNotRegex(str(seen), f"{self.cy}|{self.sink}")
        tenant.put(self.route, {"to": self.sink}, 403)
        tenant.put(self.route, {"to": "(hidden)"})
        self.assertEqual(tenant.post("/apply?prune=true", {"tenant": self.tenant, "journals": state["journals"]})["changes"], [])
        self.assertEqual(self.provider.get(self.route)["to"], self.sink)

    def test_journals_end_when_the_domain_gets_another_tenant(self):
        self.server.ctl("journal", "set", self.ann, "--to", self.sink)
        self.server.ctl("tenant", "set", f"next-{self.tenant}")
        self.send("before", self.ann)
        self.assertEqual(len(self.copies()), 1)
        warnings = self.server.ctl("domain", "set", self.domain, "--move", "--tenant", f"next-{self.tenant}").stderr
        self.assertRegex(warnings, f"(?s) {self.domain}: the change of owner ends the journal.*{self.ann}: the change of owner ends the journal")
        self.send("after", self.ann)
        self.assertEqual((len(self.copies()), self.ask("journal", "show", self.ann)["to"]), (1, ""))
        self.server.ctl("domain", "set", self.domain, "--move", "--tenant", self.tenant)
        self.assertNotIn(self.domain, self.server.ctl("journal", "list").stdout)

    def test_a_journal_ends_when_its_user_is_renamed_to_another_tenant(self):
        moved = f"ann@next-{self.domain}"
        self.server.ctl("journal", "set", self.ann, "--to", self.sink)
        self.server.ctl("tenant", "set", f"next-{self.tenant}")
        self.provider.put(f"/domains/next-{self.domain}", {"tenant": f"next-{self.tenant}", "pending": False, "no_dkim": True})
        self.assertIn("the change of owner ends the journal", self.server.ctl("user", "rename", self.ann, moved, "--no-alias", "--move").stderr)
        self.server.ctl("user", "rename", moved, self.ann, "--no-alias", "--move")
        self.assertEqual(self.ask("journal", "show", self.ann)["to"], "")

    def test_a_users_journal_ends_when_its_domain_is_renamed_to_another_tenant(self):
        self.server.ctl("journal", "set", self.ann, "--to", self.sink)
        self.server.ctl("tenant", "set", f"next-{self.tenant}")
        self.provider.put(f"/domains/next-{self.domain}", {"tenant": f"next-{self.tenant}", "pending": False, "no_dkim": True})
        self.assertIn("the change of owner ends the journal", self.server.ctl("domain", "rename", self.domain, f"next-{self.domain}", "--move").stderr)

    def test_a_target_that_gets_another_tenant_receives_nothing(self):
        domain, _, (target, *_) = self.journaled_customer()
        self.server.ctl("journal", "set", self.domain, "--to", target)
        self.server.ctl("domain", "set", domain, "--move", "--tenant", self.tenant)
        self.send("hello", self.ann)
        eventually(lambda: "belongs to another tenant" in self.ask("journal", "show", self.domain)["why"], "the reason")
        self.assertEqual(self.counts([target]), {0: 1})
        self.server.ctl("queue", "drop", "--journal")

    def test_a_renamed_domain_keeps_its_journal_and_a_merge_does_not_spread_it(self):
        renamed, merged = f"new-{self.domain}", f"merged-{self.domain}"
        self.server.ctl("domain", "rename", self.domain, renamed, "--pending", "no")
        self.provider.put(f"/domains/{merged}", {"tenant": self.tenant, "pending": False, "no_dkim": True})
        self.people("resident", 1, merged)
        self.assertEqual(self.ask("journal", "show", renamed)["to"], self.sink)
        self.assertIn("does not get the journal", self.server.ctl("domain", "rename", renamed, merged).stderr)
        self.assertEqual(self.ask("journal", "show", merged)["to"], "")

    def test_apply_and_tenant_state_carry_journals(self):
        archive, state = f"archive@{self.domain}", f"/tenants/{self.tenant}/state"
        journals = [{"name": self.domain, "to": self.sink, "junk": False}, {"name": self.ann, "to": archive, "junk": True}]
        document = {"tenant": self.tenant, "users": [{"user": archive, "password": "a long password"}], "journals": journals}
        self.provider.post("/apply", document)
        self.assertEqual(self.provider.get(state)["journals"], journals)
        self.assertEqual(self.provider.post("/apply", document)["changes"], [])
        self.provider.post("/apply?prune=true", {"tenant": self.tenant, "journals": journals[:1]})
        self.assertEqual(self.provider.get(state)["journals"], journals[:1])


class ClockCase(Case):
    @classmethod
    def setUpClass(cls):
        cls.clock = WallClock(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.enterClassContext(mock.patch.dict(os.environ, cls.clock.environment))
        super().setUpClass()

    def move_clock(self, ahead_s):
        self.clock.move(ahead_s)
        time.sleep(SEEN_S)


class Outage(api.ApiCase, ClockCase):
    def test_refused_copies_wait_unseen_survive_commands_and_arrive_later(self):
        self.remote.rules = [Rule("RCPT", "550 5.1.1 no such archive", match="archiver")]
        self.send("hello", "friend@far.test", sender=self.ann)
        self.script(self.bob, 'redirect "friend@far.test";')
        self.send("redirected", self.bob)
        self.remote.wait_messages(2, "friend@far.test")
        eventually(lambda: "no such archive" in self.ask("journal", "show", self.domain)["why"], "the refusal")
        tenant = self.api.token("tenant", self.domain.split(".")[0])
        tenant.post("/queue/drop", {"all": True})
        self.assertNotIn("archiver", tenant.call("GET", "/queue").text + tenant.call("GET", f"/trace?from={self.ann}").text)
        self.server.ctl("user", "secure", self.ann, stdin="another long password\n")
        self.server.ctl("user", "remove", self.bob)
        self.assertIn("--journal", self.server.ctl("queue", "drop", "--all").stderr)
        self.assertTrue(self.provider.post("/queue/hold", {"all": True})["journal_spared"])
        self.assertEqual(self.ask("journal", "show", self.domain)["waiting"], 3)
        health.lacks(self.server, "journal_late")
        self.move_clock(3700)
        health.finds(self.server, "journal_late", self.domain)

        self.move_clock(6 * 86400)
        eventually(lambda: len(self.queued("--site", "undeliverable mail")) == 3, self.queued)
        self.remote.rules = []
        self.server.ctl("queue", "release", "--journal")
        self.assertEqual(self.copies(), [(PROVEN, ["friend@far.test", self.bob]), (PROVEN, [self.bob]), (self.ann, ["friend@far.test"])])
        self.assertEqual((self.counts([self.ann]), self.remote.messages_to(PROVEN)), ({0: 1}, []))


class FullTarget(ClockCase):
    def test_copies_outlast_a_full_mailbox_in_any_shard(self):
        users = self.people("spread", 12, self.domain)
        self.server.arrange("journal", "set", self.domain, "--to", self.cy)  # Before any mail, so that no frontend caches the former target.
        self.server.arrange("user", "quota", self.cy, "0", "1")
        self.send("filling", self.cy)
        self.drain()
        for user in users:
            self.send("hello", user)
        self.move_clock(2 * 86400)
        eventually(lambda: self.queued("--site", "undeliverable mail") and not self.queued("--state", "quota"), self.queued)
        self.server.ctl("user", "quota", self.cy, "0", "1000")
        eventually(lambda: self.server.ctl("queue", "release", "--journal") and self.server.ctl("queue", "retry", "--journal")
                   and not self.queued(), self.queued)
        stored = self.stored(self.cy, next(iter(self.counts([self.cy]))))
        self.assertEqual(sorted(envelope_of(m)[1][0] for m in stored if m["Subject"] == "hello"), sorted(users))


class FullTargetInAnotherShard(ClockCase):
    def test_health_reports_the_copy_that_waits(self):
        self.server.ctl("journal", "remove", self.domain)
        shard = self.ask("user", "show", self.cy)["shard"]
        user = next(u for u in self.people("spread", 12, self.domain) if self.ask("user", "show", u)["shard"] != shard)
        self.server.arrange("user", "quota", self.cy, "0", "1")
        self.send("filling", self.cy)
        self.drain()
        self.server.arrange("journal", "set", user, "--to", self.cy)
        self.send("hello", user)
        eventually(lambda: self.queued("--state", "quota"), self.queued)
        self.move_clock(2 * 3600)
        health.finds(self.server, "journal_late")


if __name__ == "__main__":
    case.main()
