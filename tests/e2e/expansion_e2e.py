#!/usr/bin/env python3
"""Lists that do not fit into one log entry: each member gets the message once, as if it had been sent to that member alone."""
# Covers: frontend/relay/lists frontend/smtp/envelope storage/directory

import api
import case
from dkim_verify import chains, verify
from list_case import PROVEN, ListCase, far
from polling import eventually
from sending import make_message, transact

LARGE = 410  # A frontend resolves up to 400 addresses itself.


class Delivery(ListCase):
    def test_members_of_overlapping_lists_and_named_recipients_get_one_copy(self):
        users, remotes = self.people("staff", LARGE), far("once", 600)
        inner = self.alias("inner", *users[200:], *remotes[:300])
        everybody = self.alias("all", *users[:250], inner, *remotes[250:])
        forwarder = self.alias(self.new_user("announcer"), everybody)
        self.send("smtp", users[0], everybody, self.alias("few", remotes[0], users[1]), inner, forwarder)
        self.lmtp().sendmail(PROVEN, [everybody], make_message(PROVEN, body="A staged body.\r\n" * 12_000))
        self.drain()
        self.assertEqual((self.counts(users), self.counts([forwarder])), ({2: LARGE}, {0: 1}))
        self.assertEqual([self.left("smtp"), self.left("a letter")], [sorted(remotes)] * 2)

    def test_members_keep_their_rules_forwards_blocklists_and_quotas(self):
        filer, redirector, keeper, away, blocker, full, removed = members = self.people("own", 7)
        self.script(filer, 'fileinto "Archive";')
        self.script(redirector, 'redirect "redirected@far.test";')
        self.alias(keeper, keeper, "keeper@far.test")
        self.alias(away, "away@far.test")
        self.alias(blocker, "blocker@far.test")
        self.server.ctl("vacation", "set", away, "--subject", "away", "--text", "I am away.")
        self.server.ctl("sender", "block", blocker, "@proven.test")
        self.fill(full)
        address = self.alias("habits", *members, *far("habit", LARGE))
        self.server.ctl("user", "remove", removed)
        self.send("habits", address, sender="habits@proven.test", fields=f"Cc: {away}\r\n")
        eventually(lambda: self.queued("--state", "quota"), "the copy for the full mailbox")
        self.server.ctl("user", "quota", full, "1GiB")
        self.drain()
        passed = ["away@far.test", "keeper@far.test", "redirected@far.test"]
        self.assertEqual(self.left("habits"), sorted(passed + far("habit", LARGE)))
        self.assertIn(b"I am away.", self.left_for("habits@proven.test").data)
        for user, folder in (filer, "Archive"), (keeper, "INBOX"), (blocker, "Junk"), (full, "INBOX"):
            self.assertEqual(self.stored(user, 1, folder)[0]["Return-Path"], "<habits@proven.test>")
        self.assertEqual(self.counts([redirector, away]), {0: 2})
        copies = [self.left_for(to) for to in (*passed, "habit0@far.test")]
        self.assertEqual((chains([m.data for m in copies], self.keys), {m.sender[:5] for m in copies}), (["pass"] * 4, {"SRS0="}))

    def test_spam_and_dmarc_are_checked_for_each_member(self):
        self.server.ctl("domain", "set", "careful.test")
        self.server.ctl("domain", "set", "example.test", "--dmarc", "mark")
        plain, friend = self.people("checked", 2)
        careful, = self.people("checked", 1, "careful.test")
        self.server.ctl("sender", "allow", friend, "@proven.test", "@unproven.test")
        address = self.alias("checked", plain, friend, careful, *far("checked", LARGE))
        self.send("proven", address, spam=True)
        self.send("unproven", address, sender="a@unproven.test", spam=True)
        self.send("forged", address, sender="a@strict.test")
        self.drain()
        for user, junk in (plain, ["proven", "unproven"]), (friend, ["unproven"]), (careful, ["forged", "proven", "unproven"]):
            self.assertEqual(sorted(m["Subject"] for m in self.stored(user, len(junk), "Junk")), junk)

    def test_a_submission_is_signed_and_its_failures_reach_the_writer(self):
        writer, member = self.people("signing", 2)
        self.script(member, 'redirect "signed-redirect@far.test";')
        self.send("signed", self.alias("signed", member, "gone@far.test", *far("signed", LARGE)), sender=writer)
        self.drain()
        copies = [self.left_for(to) for to in ("signed0@far.test", "signed-redirect@far.test")]
        self.assertEqual([bool(keys) for keys in verify([m.data for m in copies], self.keys)], [True] * 2)
        for copy in copies:
            self.assertRegex(copy.sender, f"^SRS0=.*={writer}$")
        bounce = self.stored(writer, 1)[0].as_string()
        self.assertIn(f"Final-Recipient: rfc822; {self.address('signed')}", bounce)
        self.assertNotIn("gone@far.test", bounce)

    def test_no_failure_behind_a_redirect_to_a_list_reveals_the_list_or_a_member(self):
        owner, refuses = self.people("secret-user", 2)
        self.script(refuses, 'require "reject"; reject "No, thank you.";')
        self.script(owner, f'redirect "{self.alias("secret-list", refuses, "gone-secret@far.test", *far("secret", 1100))}";')
        front = self.alias("front", owner)
        self.send("for the list", front, sender="redirected@proven.test")
        notices = self.remote.wait_messages(2, to="redirected@proven.test")
        self.drain()
        for notice in notices:
            self.assertIn(f"Final-Recipient: rfc822; {front}\r\n".encode(), notice.data)
            self.assertNotIn(b"secret", notice.data)

    def test_a_rule_redirects_to_a_list_and_a_members_forward_to_it_causes_no_loop(self):
        owner, member = self.people("passing", 2)
        address = self.alias("passing", member, *far("passing", LARGE))
        self.alias(member, address)
        self.script(owner, f'redirect "{address}";')
        self.send("passing", owner)
        self.drain()
        self.assertEqual((self.left("passing"), self.counts([member]), self.counts([owner])), (sorted(far("passing", LARGE)), {1: 1}, {0: 1}))

    def test_a_rule_that_redirects_to_lists_and_to_their_members_sends_one_copy(self):
        owner, named, unnamed = self.people("repeating", 3)
        remotes = far("repeating", LARGE)
        first, second = (self.alias(name, named, unnamed, *remotes) for name in ("first", "second"))
        self.script(owner, f'require "redirect-dsn"; redirect "{named}"; redirect "{first}"; redirect "{remotes[0]}"; redirect :ret "HDRS" "{second}";')
        self.send("repeating", owner)
        self.drain()
        self.assertEqual((self.left("repeating"), self.counts([named, unnamed])), (sorted(remotes), {1: 2}))

    def test_lmtp_recipients_in_different_shards_get_no_second_copy_from_small_aliases(self):
        users = self.people("small", 9)
        aliases = [self.alias(f"team{n}", user, *users[:3], "shared@far.test") for n, user in enumerate(users[3:])]
        recipients = [users[0], *aliases, *users[1:]]
        tests = ", ".join(f'envelope "to" "{address}"' for address in (users[1], *aliases))
        self.script(users[1], f'require "envelope"; if not allof ({tests}) {{ discard; }}')
        client = self.lmtp()
        transact(client, PROVEN, recipients, b"Subject: teams\r\n\r\nHello.\r\n")
        self.assertEqual({client.getreply()[0] for _ in recipients[1:]}, {250})
        self.drain()
        self.assertEqual((self.counts(users), self.left("teams")), ({1: 9}, ["shared@far.test"]))
        self.assertEqual([self.stored(user, 1)[0]["X-Original-To"] for user in users], users)

    def test_an_lmtp_alias_that_shares_a_member_is_not_refused_for_its_others(self):
        users = self.people("sharing", 9)
        shared, full, rejecting = users[0], users[1:5], users[5:]
        for user in full:
            self.fill(user)
        for user in rejecting:
            self.script(user, 'require "reject"; reject "no";')
        recipients = [self.alias(f"pair{n}", user, shared) for n, user in enumerate(users[1:])]
        client = self.lmtp()
        self.assertRegex(transact(client, "", recipients, b"Subject: pairs\r\n\r\nHello.\r\n"), "^250 ")
        self.assertEqual({client.getreply()[0] for _ in recipients[1:]}, {250})
        eventually(lambda: self.queued("--state", "quota"), "a copy for a full mailbox")
        for user in full:
            self.server.ctl("user", "quota", user, "1GiB")
        self.drain()
        self.assertEqual(self.counts([shared]), {1: 1})

    def test_a_message_that_comes_back_is_not_passed_on_again(self):
        address = self.alias("circle", *far("circle", LARGE))
        self.send("circle", address)
        self.assertRegex(transact(self.smtp(), "circle@proven.test", [address], self.left_for("circle0@far.test").data), "^250 ")
        self.assertIn(b"5.4.6", self.left_for("circle@proven.test").data)
        self.drain()
        self.assertEqual(self.left("circle"), sorted(far("circle", LARGE)))

    def test_the_sender_is_told_if_the_list_is_removed_before_its_expansion(self):
        address = self.alias("brief", *far("brief", LARGE))
        self.server.ctl("queue", "stop")
        self.send("brief", address, sender="brief@proven.test")
        self.server.ctl("alias", "remove", address)
        self.server.ctl("queue", "start")
        self.assertIn(b"the list was removed", self.left_for("brief@proven.test").data)

    def test_recipients_that_exceed_one_entry_get_no_temporary_refusal(self):
        users = self.people("crowd", 600)
        long = far("x" * 200, 390)
        self.send("long", self.alias("long", *long))
        self.send("named", *users[1:], sender=users[0])
        self.drain()
        self.assertEqual((self.left("long"), self.counts(users[1:])), (sorted(long), {1: 599}))


class Charges(ListCase):
    settings = {"limits.user_recipients_hour": "3", "limits.list_recipients_day": "1000", "limits.count_local": "none"}

    def test_another_customers_list_costs_one_recipient_and_none_of_its_failures(self):
        club = self.customer("club")
        writer = self.new_user("writer")
        self.server.ctl("limit", "set", writer, "--recipients-hour", "63")
        small = self.alias(f"small@{club}", *far("gone", 60))
        self.send("own", *far("own", 60), sender=writer)
        self.send("small", small, sender=writer)
        self.send("nested", self.alias("nested", small), sender=writer)
        self.send("large", self.alias(f"large@{club}", *far("gone", LARGE)), sender=writer)
        self.drain()
        self.assertNotIn(writer, self.held_accounts())
        self.assertIn("but held", self.send("one too many", small, sender=writer))
        self.server.ctl("queue", "drop", "--from", writer)

    def test_an_own_list_counts_and_a_hold_stops_only_what_leaves(self):
        writer, member, redirector = self.people("held", 3)
        address = self.alias("own", member, *far("held", LARGE))
        self.script(redirector, f'redirect "{address}";')
        self.send("held", address, sender=writer)
        self.wait_queued(far("held", LARGE))
        self.assertIn(writer, self.held_accounts())
        self.send("held", address, sender=writer)
        self.send("held", redirector, sender=writer)
        self.stored(member, 3)
        self.wait_queued(far("held", LARGE) * 3)
        self.assertEqual(self.left("held"), [])
        self.server.ctl("queue", "release", "--from", writer)
        self.drain()
        self.assertEqual(self.left("held"), sorted(far("held", LARGE) * 3))

    def test_a_colleagues_redirect_to_another_customers_alias_costs_one_recipient(self):
        writer, colleague = self.people("redirected", 2)
        address = self.alias(f"all@{self.customer('choir')}", *far("singer", 20))
        self.script(colleague, f'redirect "{address}";')
        self.send("song", colleague, sender=writer)
        self.drain()
        self.assertEqual(self.left("song"), sorted(far("singer", 20)))

    def test_a_domain_does_not_pay_for_the_lists_behind_its_aliases(self):
        thrifty, partner = self.customer("thrifty"), self.customer("partner")
        self.server.ctl("limit", "set", thrifty, "--total", "--recipients-day", "5")
        writer = self.new_user("visitor")
        for name, count in ("few", 20), ("many", LARGE):
            self.send(name, self.alias(f"{name}@{thrifty}", self.alias(f"{name}@{partner}", *far("behind", count))), sender=writer)
        self.drain()
        self.assertEqual([len(self.left(name)) for name in ("few", "many")], [20, LARGE])

    def test_a_writer_who_is_renamed_before_the_expansion_keeps_the_limits(self):
        writer = self.new_user("before")
        self.server.ctl("queue", "stop")
        self.send("renamed", self.alias("waiting", *far("renamed", LARGE)), sender=writer)
        self.server.ctl("user", "rename", writer, self.address("after"), "--no-alias")
        self.server.ctl("queue", "start")
        self.wait_queued(far("renamed", LARGE))
        self.assertIn(self.address("after"), self.held_accounts())
        self.server.ctl("queue", "drop", "--from", self.address("after"))

    def test_members_forwards_do_not_get_a_colleague_held(self):
        writer, *members = self.people("firm", LARGE + 1)
        for member, target in zip(members, far("home", 5)):
            self.alias(member, target)
        self.send("news", self.alias("firm", *members), sender=writer)
        self.drain()
        self.assertEqual(self.left("news"), far("home", 5))

    def test_a_domains_limit_delays_its_lists_but_holds_none_of_its_users(self):
        shop = self.customer("shop")
        owner, = self.people("owner", 1, shop)
        members = far("buyer", 1100)
        address = self.alias(f"buyers@{shop}", owner, *members)
        self.send("offer", address)
        eventually(lambda: "the lists of shop.test" in self.server.ctl("queue", "list").stdout, "the list to be deferred")
        self.wait_queued([address])
        served = self.left("offer")
        self.assertEqual(len(served), 1000)
        writer = self.new_user("guest")
        self.assertIn("held: the lists of shop.test", self.send("few", self.alias(f"few@{shop}", *far("few", 3)), sender=writer))
        self.assertNotIn("held", self.send("own", "supplier@far.test", sender=owner) + self.send("own", "friend@far.test", sender=writer))
        self.server.ctl("queue", "drop", "--from", writer, "--state", "held")

        # The expansion continues after a crash, with a list that has changed its order and its members.
        leaver = min(set(members) - set(served))
        members.remove(leaver)
        self.server.ctl("alias", "add", address, "newcomer@far.test", *reversed(members), owner)
        self.wait_queued([address])
        self.server.kill9()
        self.server.restart()
        self.server.ctl("limit", "set", shop, "--total", "--recipients-day", "none")
        self.drain()
        self.assertEqual((self.left("offer"), self.counts([owner])), (sorted([*members, "newcomer@far.test"]), {1: 1}))


class Privacy(api.ApiCase, ListCase):
    def test_a_tenants_trace_shows_no_member_of_another_customers_list(self):
        own, other = self.customer("curious"), self.customer("discreet")
        writer, colleague = self.people("person", 2, own)
        self.script(colleague, f'redirect "{self.alias(f"few@{other}", "secret@far.test")}";')
        self.send("traced", colleague, self.alias(f"many@{other}", *far("secret", LARGE)), "known@far.test", sender=writer)
        self.drain()
        self.assertEqual(len(self.left("traced")), LARGE + 2)
        events = str(self.api.token("tenant", "curious", name="curious").items("/trace"))
        self.assertIn(f"many@{other}", events)
        self.assertNotIn("secret", events)


class WithoutRelaying(ListCase):
    settings = {"relay.accept": "false"}

    def test_the_writer_gets_one_bounce_for_all_outside_members(self):
        writer, member = self.people("inside", 2)
        self.send("inside", self.alias("mixed", member, *far("outside", LARGE)), sender=writer)
        self.drain()
        self.assertEqual(self.counts([writer, member]), {1: 2})

    def test_only_the_members_who_forward_to_another_server_keep_the_message(self):
        deputy, away, absent, *others = self.people("staying", LARGE)
        self.alias(away, "away@far.test")
        self.alias(absent, deputy)
        self.send("staying", self.alias("staying", away, absent, *others))
        self.drain()
        self.assertEqual([self.counts([user]) for user in (away, absent, deputy)], [{1: 1}, {0: 1}, {1: 1}])

    def test_lmtp_recipients_get_no_second_copy_from_a_list(self):
        users = self.people("lmtp", LARGE)
        client = self.lmtp()
        transact(client, PROVEN, [*users[:6], self.alias("everybody", *users)], b"Subject: once\r\n\r\nHello.\r\n")
        self.assertEqual([client.getreply()[0] for _ in range(6)], [250] * 6)
        self.drain()
        self.assertEqual(self.counts(users), {1: LARGE})


if __name__ == "__main__":
    case.main()
