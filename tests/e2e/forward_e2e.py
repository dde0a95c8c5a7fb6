#!/usr/bin/env python3
"""Aliases and users that pass their mail on to other servers."""
# Covers: frontend/mail frontend/smtp/** storage/directory

import re

import case
from polling import eventually
from sending import SendingCase, make_message, transact

STRANGER = "stranger@outside.test"
MESSAGE = make_message(STRANGER)


class Forwards(SendingCase):
    settings = {"limits.user_recipients_hour": "2", **case.NO_WARNINGS}
    users = ("alice",)

    def alias(self, name: str, *targets: str) -> str:
        self.assertEqual(self.server.ctl("alias", "add", "--forward", self.address(name), *targets).stderr, "")
        return self.address(name)

    def test_port_25_and_lmtp_do_not_relay(self) -> None:
        for connect in (self.smtp, self.lmtp):
            for address in ("x@far.test", "x%far.test@example.test", '"x@far.test"@example.test'):
                self.assertRegex(transact(connect(), "alice@example.test", [address], MESSAGE), "^550 ")

    def test_an_alias_passes_mail_on_unchanged_with_a_sender_of_ours(self) -> None:
        large = make_message(STRANGER, body="A line of a body that is staged in storage.\r\n" * 8000)
        for name, client, octets in (("mx", self.smtp(), large), ("lmtp", self.lmtp(), MESSAGE)):
            client.sendmail(STRANGER, [self.alias(name, f"{name}@far.test")], octets)
            got = self.left_for(f"{name}@far.test")
            self.assertRegex(got.sender, r"^SRS0=.*=outside.test=stranger@example.test$")
            self.assertTrue(got.data.startswith(f"Delivered-To: {name}@example.test\r\n".encode()))
            self.assertTrue(got.data.endswith(octets))
            checks = [b"ARC-Seal", b"ARC-Message-Signature", b"ARC-Authentication-Results", b"Authentication-Results"] if name == "mx" else []
            self.assertEqual(re.findall(rb"(?m)^(\S+):", got.data[:-len(octets)]), [b"Delivered-To", b"Message-ID", *checks, b"Received"])

    def test_a_stranger_who_claims_an_address_of_ours_is_rewritten_and_bounces_reach_its_owner(self) -> None:
        claimed = self.new_user("claimed")
        self.smtp().sendmail(claimed, [self.alias("claim", "claim@far.test")], MESSAGE)
        rewritten = self.left_for("claim@far.test").sender
        self.assertRegex(rewritten, "^SRS0=")
        self.smtp().sendmail("", [rewritten], MESSAGE)
        self.stored(claimed, 1)

    def test_nested_aliases_reach_every_member_on_both_sides_of_the_resolvers_limit(self) -> None:
        members = [f"member{n}@far.test" for n in range(395)]
        parts = [self.alias(f"part{n}", *members[n::4]) for n in range(4)]
        staff, user = self.alias("staff", *parts), self.new_user("herald")
        self.smtp().sendmail(STRANGER, [staff], MESSAGE)
        for member in members:
            self.left_for(member)
        self.assertEqual(self.server.ctl("alias", "add", "--forward", user, staff).stderr, "")
        self.smtp().sendmail(STRANGER, [user], MESSAGE)
        for member in members:
            self.remote.wait_messages(2, to=member)
        self.stored(user, 0)

    def test_a_catch_all_rewrites_into_its_own_domain(self) -> None:
        self.server.add_domain("second.test")
        self.alias("@second.test", "all@far.test")
        self.smtp().sendmail(STRANGER, ["anybody@second.test"], MESSAGE)
        self.assertRegex(self.left_for("all@far.test").sender, "^SRS0=.*@second.test$")
        self.assertRegex(transact(self.smtp(), "", ["SRS0=aaaa=aa=far.test=x@second.test"], MESSAGE), "^550 5.1.1")

    def test_users_forward_with_or_without_a_copy_and_no_limit_counts_it(self) -> None:
        keeper, leaver = self.new_user("keeper"), self.new_user("leaver")
        self.alias(keeper, keeper, "keeper@far.test")
        refused = self.server.ctl("alias", "add", leaver, "leaver@far.test", check=False)
        self.assertEqual((refused.returncode, "--forward" in refused.stderr), (1, True))
        self.assertNotIn(leaver, self.server.ctl("alias", "list").stdout)
        self.assertIn("no copy is kept", self.server.ctl("alias", "add", "--forward", leaver, "leaver@far.test").stdout)
        team = self.alias("team", keeper, leaver, "guest@far.test")
        for _ in range(3):
            self.smtp().sendmail(STRANGER, [team, keeper], MESSAGE)
        for name in ("keeper", "leaver", "guest"):
            self.assertEqual(len(self.remote.wait_messages(3, to=f"{name}@far.test")), 3)
        self.stored(keeper, 3)
        self.stored(leaver, 0)
        self.assertRegex(transact(self.submission(leaver), leaver, ["own@far.test"], make_message(leaver)), r"queued, id \w+$")

    def test_a_full_mailbox_does_not_stop_its_forward(self) -> None:
        full = self.new_user("full")
        self.fill(self.alias(full, full, "full@far.test"))
        self.smtp().sendmail(STRANGER, [full], MESSAGE)
        self.left_for("full@far.test")
        eventually(lambda: "message waits for room" in self.server.logs(), "the copy in the log")

    def commits_after(self, seconds: int, user: str) -> int:
        """Of the store, once the node has looked at its handoffs for so long: a scheduled message is one of them."""
        self.submission(user).sendmail(user, [user], make_message(user), [f"HOLDFOR={seconds}"])
        self.stored(user, 1)
        return int(re.findall(r"\npillarbox_store_commits (\d+)", self.server.get("/metrics")[1])[0])

    def test_a_copy_that_is_large_is_not_written_again_until_there_is_room(self) -> None:
        full = self.new_user("crammed")
        self.fill(self.alias(full, full, "crammed@far.test"))
        first, second = self.new_user("first"), self.new_user("second")
        large = make_message(STRANGER, body=("x" * 998 + "\r\n") * 5000)  # staged in 39 commits
        self.smtp().sendmail(STRANGER, [full], large)
        self.left_for("crammed@far.test")
        before = self.commits_after(2, first)
        self.assertLess(self.commits_after(3, second) - before, 39)
        self.server.ctl("user", "quota", full, "1GiB")
        self.stored(full, 1)

    def test_a_forward_gives_no_identity_and_goes_with_its_user(self) -> None:
        boss = self.alias(self.new_user("boss"), "alice@example.test")
        self.assertRegex(transact(self.submission("alice"), boss, [], MESSAGE), "^553 ")
        self.server.ctl("user", "remove", boss)
        self.assertNotIn(boss, self.server.ctl("alias", "list").stdout)

    def test_users_who_forward_to_each_other_lose_nothing(self) -> None:
        ping, pong = self.new_user("ping"), self.new_user("pong")
        self.alias(ping, pong)
        self.alias(pong, ping)
        self.smtp().sendmail(STRANGER, [self.alias("table", ping, pong)], MESSAGE)
        self.stored(ping, 1)
        self.stored(pong, 1)

    def test_what_a_user_sends_through_an_alias_is_signed_and_counted(self) -> None:
        user, pair = self.new_user("busy"), self.alias("pair", "one@far.test", "two@far.test")
        self.submission(user).sendmail(user, [pair], make_message(user))
        got = self.left_for("one@far.test")
        self.assertRegex(got.sender, r"^SRS0=.*=example.test=busy@example.test$")
        self.assertTrue(got.data.startswith(b"Delivered-To: pair@example.test\r\nDKIM-Signature:"))
        self.assertRegex(transact(self.submission(user), "", [pair], make_message(user)), "^250 .* but held: ")

    def test_a_message_that_comes_back_is_not_forwarded_again(self) -> None:
        circle = self.alias("circle", "circle@far.test")
        self.smtp().sendmail(STRANGER, [circle], MESSAGE)
        got = self.left_for("circle@far.test")
        self.assertRegex(transact(self.smtp(), got.sender, [circle], got.data), "^554 5.4.6")
        self.assertRegex(transact(self.smtp(), STRANGER, [circle], b"Received: by x\r\n" * 51 + MESSAGE), "^554 5.4.6")
        self.assertRegex(transact(self.smtp(), got.sender, [circle, self.new_user("bystander")], got.data), "^250 ")
        self.stored("bystander", 1)
        self.left_for("circle@far.test")


if __name__ == "__main__":
    case.main()
