"""Mail to the mailboxes of other customers counts towards the sending limits (limits.count_local)."""
# Covers: frontend/smtp/** frontend/mail/** frontend/relay/lists frontend/sieve_host storage/apply/delivery

import itertools
import secrets

import case
from list_case import PROVEN, ListCase, far
from pillarbox import DOMAIN
from polling import eventually
from sending import make_message, transact

ON_HOLD = "450 4.7.1 your mail to other users is on hold: "
numbers = itertools.count()


class Case(ListCase):
    def setUp(self):
        n = next(numbers)
        self.tenant = f"own{n}"
        self.own, self.other = self.customer(self.tenant), self.customer(f"other{n}")
        self.user, self.colleague = self.people("user", 2, self.own)
        self.strangers = self.people("stranger", 3, self.other)
        self.client = self.submission(self.user)

    def write(self, *to):
        reply = transact(self.client, self.user, to, make_message(self.user))
        self.client.rset()
        return reply

    def cost(self, *to):
        """The numbers of messages and recipients by which this message raises the user's counters."""
        def used():
            rows = {row["limit"]: row["used"] for row in self.ask("limit", "show", self.user)["limits"] if row["scope"] == "each"}
            return rows["messages_hour"], rows["recipients_hour"]
        before = used()
        self.assertRegex(self.write(*to), "^250 ")
        self.drain()
        return tuple(now - then for now, then in zip(used(), before, strict=True))

    def hold(self):
        self.server.ctl("queue", "hold", "--account", self.user, "--reason", "a test")


class Others(Case):
    """This value is the default."""

    def test_the_twelfth_message_is_refused_and_colleagues_stay_reachable(self):
        self.server.ctl("limit", "set", self.user, "--recipients-hour", "10")
        self.alias(f"postmaster@{self.other}", self.strangers[1])
        self.assertEqual([self.write(self.strangers[0])[:3] for _ in range(11)], ["250"] * 11)
        self.assertEqual(self.write(self.colleague, self.strangers[0]), ON_HOLD + "more than 10 recipients in an hour")
        self.assertRegex(self.write(self.colleague, f"postmaster@{self.other}"), "^250 ")
        self.drain()
        self.assertEqual([len(self.uids(self.imap(user, "INBOX"))) for user in (self.colleague, *self.strangers)], [1, 11, 1, 0])
        self.server.await_log('"event":"limit.held".*more than 10 recipients')
        self.server.ctl("queue", "release", "--from", self.user)
        self.assertRegex(self.write(self.strangers[0]), "^250 ")

    def test_each_kind_of_address_has_its_cost(self):
        first, second, _ = self.strangers
        costs = {
            (self.colleague,): (0, 0),
            (first, second, first.upper()): (1, 2),
            (self.colleague, first, "friend@far.test"): (1, 2),
            (self.alias(f"team@{self.other}", *self.strangers),): (1, 1),
            (self.alias(f"mixed@{self.other}", *self.strangers, "friend@far.test"),): (1, 1),
            (self.alias(f"friends@{self.own}", self.colleague, *self.strangers),): (1, 3),
            (self.alias(f"nested@{self.own}", f"team@{self.other}"),): (1, 1),
            (self.alias(f"teams@{self.own}", *(self.alias(f"info{n}@{self.other}", user) for n, user in enumerate(self.strangers))),): (1, 3),
        }
        self.assertEqual({to: self.cost(*to) for to in costs}, costs)

    def test_a_hold_does_not_stop_the_forward_of_the_providers_postmaster(self):
        self.alias(f"postmaster@{DOMAIN}", "helpdesk@far.test")
        self.alias(f"postmaster@{self.other}", "customers-choice@far.test")
        self.assertEqual(self.cost(f"postmaster@{DOMAIN}"), (0, 0))
        self.hold()
        self.server.ctl("queue", "hold", "--tenant", self.tenant)
        self.assertRegex(self.write("postmaster", f"postmaster@{self.other}", "friend@far.test"), "^250 ")
        eventually(lambda: len(self.remote.messages_to("helpdesk@far.test")) == 2, "the mail to reach the provider's helpdesk")
        self.wait_queued(["customers-choice@far.test", "friend@far.test"], "--state", "held")
        self.server.ctl("queue", "drop", "--from", self.user)

    def test_a_postmasters_script_keeps_a_held_users_mail_and_answers_it(self):
        postmaster = self.new_user(f"postmaster@{self.other}")
        self.script(postmaster, f'require "vacation"; vacation "We will reply soon."; redirect "{self.people("third", 1)[0]}";')
        self.hold()
        self.assertRegex(transact(self.client, self.user, [postmaster], f"From: {self.user}\r\nTo: {postmaster}\r\n\r\n".encode()), "^250 ")
        self.drain()
        # The postmaster has the message, and the notice that its redirect was refused.
        self.assertEqual([self.counts([postmaster]), self.counts([self.user])], [{2: 1}, {1: 1}])

    def test_a_postmaster_alias_is_no_free_list(self):
        self.assertEqual(self.cost(self.alias(f"postmaster@{self.own}", *self.people("many", 2, self.other))), (1, 2))

    def test_a_total_counts_local_recipients(self):
        self.server.ctl("limit", "set", self.own, "--total", "--recipients-day", "2")
        self.assertEqual([self.write(to)[:3] for to in (*self.strangers, self.strangers[0])], ["250", "250", "250", "450"])

    def test_a_held_tenant_reaches_no_other_customer(self):
        self.server.ctl("queue", "hold", "--tenant", self.tenant)
        self.assertEqual(self.write(self.strangers[0]), ON_HOLD + "the tenant is on hold")
        self.assertRegex(self.write(self.colleague), "^250 ")

    def test_a_removed_users_paused_list_stays_held_until_it_is_released(self):
        members = self.people("member", 450, self.other)
        everybody = self.alias(f"list@{self.own}", *members)
        self.server.ctl("limit", "set", self.user, "--recipients-hour", "none")
        self.hold()
        self.assertRegex(self.write(everybody), "^250 ")
        eventually(lambda: [item["reply"] for item in self.ask("queue", "list")] == ["the sender's account is on hold"], "the list to pause")
        self.server.ctl("user", "remove", self.user, "--erase")
        eventually(lambda: [item["state"] for item in self.ask("queue", "list")] == ["held"], "the hold")
        self.assertEqual(self.counts(members), {0: 450})
        eventually(lambda: self.server.ctl("queue", "release", "--from", self.user, check=False).returncode == 0, "the release")
        self.drain()
        self.assertEqual(self.counts(members), {1: 450})

    def test_a_removed_users_held_redirect_is_delivered_when_it_is_released(self):
        self.script(self.colleague, f'redirect "{self.strangers[0]}";')
        self.hold()
        body = "".join(secrets.token_hex(35) + "\r\n" for _ in range(6000))  # The relay has to upload it in chunks.
        self.client.sendmail(self.user, [self.colleague], f"From: {self.user}\r\nSubject: goodbye\r\n\r\n{body}")
        self.wait_queued(self.strangers[:1], "--state", "held")
        self.server.ctl("user", "remove", self.user, "--erase")
        eventually(lambda: self.server.ctl("queue", "release", "--all", check=False).returncode == 0, "the release")
        self.drain()
        self.assertEqual(self.counts(self.strangers[:1]), {1: 1})

    def test_a_colleagues_redirects_count_and_wait_during_a_hold(self):
        self.script(self.colleague, "".join(f'redirect "{to}";' for to in self.strangers))
        self.assertEqual(self.cost(self.colleague), (1, 3))
        self.hold()
        self.assertRegex(self.write(self.colleague), "^250 ")
        self.wait_queued(self.strangers, "--state", "held")
        self.assertEqual(self.counts(self.strangers), {1: 3})
        self.server.ctl("queue", "release", "--from", self.user)
        self.drain()
        self.assertEqual(self.counts(self.strangers), {2: 3})

    def test_another_customers_redirects_cost_nothing(self):
        self.script(self.strangers[0], "".join(f'redirect "{to}";' for to in self.people("third", 3)))
        self.assertEqual(self.cost(self.strangers[0]), (1, 1))

    def test_large_lists_count_and_pause_during_a_hold(self):
        members = self.people("member", 450, self.other)
        self.server.ctl("limit", "set", self.user, "--recipients-hour", "none")
        own = self.alias(f"list@{self.own}", *members)
        self.assertEqual(self.cost(self.alias(f"list@{self.other}", *members)), (1, 1))
        self.assertEqual(self.cost(own)[1], 450)
        self.hold()
        self.assertRegex(self.write(own), "^250 ")
        eventually(lambda: [item["reply"] for item in self.ask("queue", "list")] == ["the sender's account is on hold"], "the list to pause")
        self.assertEqual(self.counts(members), {2: 450})
        self.server.ctl("queue", "release", "--from", self.user)
        self.server.ctl("queue", "retry", "--all")
        self.drain()
        self.assertEqual(self.counts(members), {3: 450})


class All(Case):
    settings = {"limits.count_local": "all"}

    def test_every_mailbox_but_the_senders_counts(self):
        self.assertEqual([self.cost(self.user), self.cost(self.colleague, self.strangers[0])], [(0, 0), (1, 2)])


class Uncounted(Case):
    settings = {"limits.count_local": "none"}

    def test_no_mailbox_counts_and_a_hold_stops_none(self):
        self.assertEqual(self.cost(*self.strangers), (0, 0))
        self.hold()
        self.assertRegex(self.write(self.strangers[0]), "^250 ")

    def test_another_customers_script_does_not_pass_a_held_users_mail_on(self):
        first, second, third = self.strangers
        members = far("listed", 401)
        self.script(first, 'redirect "direct@far.test";')
        self.script(second, f'redirect "{self.alias(f"list@{self.other}", *members)}";')
        self.script(third, f'redirect "{first}";')
        self.hold()
        for to in self.strangers:
            self.assertRegex(self.write(to), "^250 ")
        self.drain()
        self.assertEqual([len(self.remote.messages_to(to)) for to in ("direct@far.test", members[0])], [0, 0])
        self.server.ctl("queue", "release", "--from", self.user)
        self.assertRegex(self.write(first), "^250 ")
        self.drain()
        self.assertEqual(len(self.remote.messages_to("direct@far.test")), 1)


class Postmaster(Case):
    def test_a_domain_without_a_postmaster_gets_the_providers(self):
        helpdesk, = self.people(f"helpdesk-{self.tenant}", 1)
        self.alias(f"postmaster@{DOMAIN}", helpdesk, f"{self.tenant}@far.test")
        self.alias(f"postmaster@{self.own}", self.colleague)
        eventually(lambda: transact(self.smtp(), PROVEN, [f"PostMaster@{self.other}"], make_message(PROVEN)).startswith("250 "), "a 250 reply")
        self.send("hello", f"postmaster@{self.own}")
        self.assertRegex(self.write(f"abuse@{self.other}"), "^550 5.1.1 ")
        self.left_for(f"{self.tenant}@far.test")
        self.assertEqual(self.counts([helpdesk, self.colleague]), {1: 2})


if __name__ == "__main__":
    case.main()
