#!/usr/bin/env python3
"""An address gets a new owner while the frontend's cache still names the old one, or nobody."""
# Covers: frontend/backend storage/directory

import imaplib
import re

import case
from polling import eventually
from sending import SendingCase, make_message, transact

SENDER = "sender@far.test"


class NewOwner(SendingCase):
    users = ()

    def send(self, client, *recipients: str) -> str:
        return transact(client, SENDER, recipients, make_message(SENDER))

    def cached(self, name: str) -> str:
        """A new user whom the frontend has just looked up."""
        user = self.new_user(name)
        self.imap(user).logout()
        return user

    def replace(self, user: str) -> None:
        self.server.ctl("user", "remove", user, "--erase")
        self.new_user(user)

    def login(self, user: str, password: str) -> None:
        client = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
        self.closing(client, client.shutdown).login(user, password)

    def test_the_new_owner_logs_in_at_once(self) -> None:
        user = self.cached("again")
        self.replace(user)
        self.imap(user)

    def test_two_users_swap_their_names_and_each_password_follows_its_account(self) -> None:
        one, two = self.cached("one"), self.cached("two")
        for old, new in ((one, "spare@example.test"), (two, one), ("spare@example.test", two)):
            self.server.ctl("user", "rename", old, new, "--no-alias")
        self.login(one, "pw-two")
        with self.assertRaisesRegex(imaplib.IMAP4.error, "AUTHENTICATIONFAILED"):
            self.login(two, "pw-two")
        self.login(two, "pw-one")

    def test_a_user_takes_the_place_of_an_alias(self) -> None:
        self.server.ctl("alias", "add", "desk@example.test", self.new_user("clerk"))
        self.assertRegex(self.send(self.lmtp(), "desk@example.test"), "^250")
        self.server.ctl("alias", "remove", "desk@example.test")
        self.imap(self.new_user("desk"))

    def test_smtp_finds_the_new_account_at_rcpt(self) -> None:
        user = self.cached("smtp")
        self.replace(user)
        self.assertRegex(self.send(self.smtp(), user), "^250")
        self.stored(user, 1)

    def test_lmtp_defers_at_most_once(self) -> None:
        user = self.cached("lmtp")
        self.replace(user)
        if not (reply := self.send(self.lmtp(), user)).startswith("250"):  # unless the cached answer has expired
            self.assertRegex(reply, "^451 4.2.1")
            self.assertRegex(self.send(self.lmtp(), user), "^250")
        self.stored(user, 1)

    def test_a_removed_user_is_still_refused_for_good(self) -> None:
        for client in (self.smtp, self.lmtp):
            user = self.cached(f"removed-{client.__name__}")
            self.server.ctl("user", "remove", user)
            self.assertRegex(self.send(client(), user), "^550 5.1.1")

    def test_an_address_that_was_unknown_a_moment_ago_takes_mail(self) -> None:
        self.assertRegex(self.send(self.smtp(), "late@example.test"), "^550 5.1.1")
        user = self.new_user("late")
        self.assertRegex(self.send(self.smtp(), user), "^250")

    def test_an_alias_that_also_leads_elsewhere_reaches_the_new_account(self) -> None:
        user = self.new_user("member")
        self.server.ctl("alias", "add", "team@example.test", user, "member@far.test")
        self.assertRegex(self.send(self.smtp(), "team@example.test"), "^250")
        self.replace(user)
        self.server.ctl("alias", "add", "team@example.test", user, "member@far.test")
        self.assertRegex(self.send(self.smtp(), "team@example.test"), "^250")
        self.stored(user, 1)

    def test_the_new_owner_sends_from_an_alias(self) -> None:
        user, alias = self.new_user("author"), "press@example.test"
        self.server.ctl("alias", "add", alias, user)
        self.assertRegex(self.send(self.lmtp(), alias), "^250")
        self.replace(user)
        self.server.ctl("alias", "add", alias, user)
        self.assertRegex(transact(self.submission(user), alias, [user], make_message(alias)), "^250")

    def test_a_foreign_author_costs_no_call_to_the_directory(self) -> None:
        def reads() -> float:
            return float(re.search(r"(?m)^pillarbox_storage_read_seconds_count (\S+)$", self.server.get("/metrics")[1])[1])

        def cost(author: str) -> float:
            before = reads()
            for _ in range(40):
                self.assertRegex(transact(client, user, ["friend@far.test"], make_message(author)), "^250")
            return reads() - before

        user = self.new_user("forwarder")
        client = self.submission(user)
        own = cost(user)
        self.assertLess(cost(SENDER), own + 20)

    def test_a_redirect_reaches_the_new_account(self) -> None:
        source = self.new_user("source")
        self.server.ctl("sieve", "put", source, "--name", "main", "--activate", "--no-wait", stdin='redirect "target@example.test";')
        target = self.cached("target")
        self.replace(target)
        self.server.ctl("sieve", "put", source, "--name", "new", "--activate", "--no-wait", stdin=f'redirect "{target}";')
        self.assertRegex(self.send(self.lmtp(), source), "^250")
        eventually(lambda: re.search(r"used_messages\s+1\b", self.server.ctl("user", "show", target).stdout), "the redirected message")

    def test_a_slow_message_does_not_reach_the_renamed_owner(self) -> None:
        user, client = self.new_user("slow"), self.smtp()
        client.ehlo()
        self.assertEqual((client.mail(SENDER)[0], client.rcpt(user)[0]), (250, 250))
        self.server.ctl("user", "rename", user, "former@example.test", "--no-alias")
        self.server.ctl("user", "add", user, stdin="another\n")
        self.login(user, "another")  # the frontend knows of it, as it does anyway after five seconds
        self.assertEqual(client.data(make_message(SENDER))[0], 451)
        self.assertRegex(self.server.ctl("user", "show", "former@example.test").stdout, r"used_messages\s+0\b")


class BeforeTheUpgradeEnds(SendingCase):
    """Such a cluster cannot yet accept a message and return it for one recipient."""
    users = ()
    settings = {"cluster.level_max": "8", "storage.shards": "1"}

    def test_a_message_that_one_recipient_has_is_not_asked_for_again(self) -> None:
        stays, goes, client = self.new_user("stays"), self.new_user("goes"), self.smtp()
        client.ehlo()
        self.assertEqual([client.mail(SENDER)[0], client.rcpt(stays)[0], client.rcpt(goes)[0]], [250] * 3)
        self.server.ctl("user", "remove", goes)
        self.assertEqual(client.data(make_message(SENDER))[0], 550)
        self.stored(stays, 1)


if __name__ == "__main__":
    case.main()
