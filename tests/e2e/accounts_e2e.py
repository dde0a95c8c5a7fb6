#!/usr/bin/env python3
"""Users and domains that are renamed, removed users that come back, default quotas, and single targets of aliases."""
# Covers: deploy/admin/verbs/accounts deploy/admin/verbs/users deploy/admin/verbs/aliases deploy/admin/verbs/directory deploy/admin/verbs/domains
# Covers: storage/directory

import concurrent.futures
import contextlib
import imaplib
import itertools
import os
import re
import signal
import subprocess
from unittest import mock

import case
import pillarbox
from polling import eventually
from sending import SendingCase, make_message, transact

MESSAGE = make_message("stranger@outside.test")


class Accounts(SendingCase):
    settings = {"storage.undelete_retention": "1 h"}

    def ctl(self, *argv):
        return self.server.ctl(*argv).stdout

    def domain(self, name):
        self.ctl("domain", "add", name, "--no-dkim")

    def aliases(self, domain):
        return {row["alias"]: row["targets"] for row in self.ask("alias", "list", domain)}

    def names(self, domain):
        return [row["user"] for row in self.ask("user", "list", domain)]

    def grants(self, user):
        return self.ctl("identity", "list", user)

    def inherit(self, old, new):
        self.server.passwords[new] = self.server.passwords[old]
        return new

    def refused(self, user):
        try:
            self.imap(user)
        except imaplib.IMAP4.error:
            return True
        return False

    def killed_at_write(self, n, *argv):
        """Whether the command was killed before its n-th write; otherwise it has succeeded."""
        with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{n}"):
            done = self.server.ctl(*argv, check=False)
        self.assertIn(done.returncode, (0, -signal.SIGKILL), done.stderr)
        return done.returncode != 0


class Renames(Accounts):
    def test_a_user_keeps_mail_password_and_all_that_refers_to_the_address(self):
        old, helper = self.new_user("ann"), self.new_user("deputy")
        self.new_user("ann+own")
        self.deliver(old, MESSAGE)
        session = self.wire_imap(old, "INBOX")
        before = self.ok(self.imap(old).status("INBOX", "(UIDVALIDITY UIDNEXT)"))
        self.ctl("alias", "add", "team@example.test", "Ann@example.test", "ann+Junk@example.test", "ann+own@example.test")
        self.ctl("alias", "add", "--forward", old, old, "ann@far.test")
        self.ctl("identity", "add", helper, old)
        self.ctl("limit", "set", old, "--messages-hour", "77")
        new = self.inherit(old, "anna@example.test")
        self.assertIn("still arrives", self.ctl("user", "rename", old, new))

        self.assertIn(b"BYE", session.line())
        self.assertEqual(self.ok(self.imap(new).status("INBOX", "(UIDVALIDITY UIDNEXT)")), before)
        eventually(lambda: self.refused(old), "the old login to be refused")
        aliases = self.aliases("example.test")
        self.assertEqual([aliases[old], aliases[new], aliases["team@example.test"]],
                         [[new], [new, "ann@far.test"], [new, "anna+Junk@example.test", "ann+own@example.test"]])
        self.assertTrue(old in self.grants(helper) and new in self.grants(helper))
        self.assertIn("77", self.ctl("limit", "show", new))
        self.deliver(old, MESSAGE)
        self.stored(new, 2)
        self.left_for("ann@far.test")
        for sender in (old, new):
            self.assertRegex(transact(self.submission(new), sender, ["x@far.test"], make_message(sender)), "^250 ")

    def test_without_an_alias_the_old_address_is_free_and_nothing_leads_to_it(self):
        old, helper = self.new_user("leaves"), self.new_user("stays")
        self.ctl("alias", "add", "desk@example.test", old)
        self.ctl("identity", "add", helper, old)
        self.ctl("user", "rename", old, "left@example.test", "--no-alias")
        self.assertRegex(transact(self.smtp(), "", [old], MESSAGE), "^550 ")
        self.assertEqual(self.aliases("example.test")["desk@example.test"], ["left@example.test"])
        self.assertNotIn(old, self.grants(helper))
        self.new_user("leaves")

    def test_a_target_with_a_folder_never_becomes_the_address_of_somebody_else(self):
        for old, new, other, target in ("pam", "pat+x", "pat", "pat+x+Junk"), ("sam", "sue", "sue+junk", "sue"):
            self.new_user(old)
            self.new_user(other)
            self.ctl("alias", "add", "pair@example.test", f"{old}+Junk@example.test")
            self.ctl("user", "rename", f"{old}@example.test", f"{new}@example.test")
            self.assertEqual(self.aliases("example.test")["pair@example.test"], [f"{target}@example.test"])

    def test_refusals_say_which_name_is_wrong(self):
        one, two = self.new_user("one"), self.new_user("two")
        self.assertIn(f"{two} is a user already", self.fails(1, "user", "rename", one, two))
        self.assertIn("nobody@example.test: not found: there is no such user", self.fails(1, "user", "rename", "nobody@example.test", one))
        self.assertIn("one@far.test: not found: the domain is not hosted here", self.fails(1, "user", "rename", one, "one@far.test"))
        self.assertIn("same address", self.fails(1, "user", "rename", one, one.upper()))
        self.ctl("alias", "add", "first@example.test", one)
        self.assertIn("no such user", self.fails(1, "user", "rename", "first@example.test", one))
        self.assertIn("no such domain", self.fails(1, "domain", "rename", "far.test", "near.test"))
        self.assertIn("same domain", self.fails(1, "domain", "rename", "example.test", "Example.TEST"))

    def test_a_user_rename_that_is_killed_at_any_write_takes_mail_and_can_be_finished(self):
        for n in range(1, 10):
            old, alias = self.new_user(f"before{n}"), f"list{n}@example.test"
            new = self.inherit(old, f"after{n}@example.test")
            self.ctl("alias", "add", alias, old)
            killed = self.killed_at_write(n, "user", "rename", old, new)
            for address in old, alias:
                self.deliver(address, MESSAGE)
            if killed:
                self.ctl("user", "rename", old, new)
            self.stored(new, 2)
            self.assertEqual(self.aliases("example.test")[alias], [new])
            if not killed:
                break
        self.assertEqual((killed, n), (False, 5))

    def test_a_renamed_account_can_move(self):
        new = self.inherit(self.new_user("mover"), "moved@example.test")
        self.assertTrue(self.killed_at_write(2, "user", "rename", "mover@example.test", new), "only the directory knows")
        to = next(row["shard"] for row in self.ask("user", "list") if row["user"] == new) % 2 + 1
        self.ctl("account", "move", new, "--to-shard", str(to))
        self.assertEqual([row["shard"] for row in self.ask("user", "list") if row["user"] == new], [to])
        self.ctl("user", "rename", "mover@example.test", new)
        self.assertRegex(transact(self.submission(new), new, ["x@far.test"], make_message(new)), "^250 ")

    def test_a_move_ends_well_although_the_user_is_renamed_meanwhile(self):
        old = self.new_user("restless")
        to = next(row["shard"] for row in self.ask("user", "list") if row["user"] == old) % 2 + 1
        argv = [self.server.program, "ctl", "--data", self.server.data, "account", "move", old, "--to-shard", str(to)]
        with subprocess.Popen(argv, env=dict(os.environ, PILLARBOX_FAULT="ctl.write:1:stop"), stdout=subprocess.PIPE, text=True) as move:
            os.waitpid(move.pid, os.WUNTRACED)
            try:
                self.ctl("user", "rename", old, "settled@example.test")
            finally:
                move.send_signal(signal.SIGCONT)
            self.assertIn(f"settled@example.test: in shard {to}\n", move.communicate()[0])
        self.assertEqual(move.returncode, 0)

    def test_a_move_ends_well_although_another_move_overtakes_it(self):
        user = self.new_user("overtaken")
        for detour in (0, 1):  # The other move goes to the same shard, and then to a third one.
            to = self.ask("user", "show", user)["shard"] % 4 + 1
            argv = [self.server.program, "ctl", "--data", self.server.data, "account", "move", user, "--to-shard", str(to)]
            with subprocess.Popen(argv, env=dict(os.environ, PILLARBOX_FAULT="ctl.write:1:stop"), stdout=subprocess.PIPE, text=True) as move:
                os.waitpid(move.pid, os.WUNTRACED)
                try:
                    self.ctl("account", "move", user, "--to-shard", str((to - 1 + detour) % 4 + 1))
                finally:
                    move.send_signal(signal.SIGCONT)
                self.assertIn(f"{user}: in shard {to}\n", move.communicate()[0])
            self.assertEqual(move.returncode, 0)

    def test_a_domain_takes_its_keys_limits_quota_grants_and_routes_along(self):
        self.server.add_domain("old.test")
        user, helper = self.new_user("ute@old.test"), self.new_user("agent")
        self.ctl("domain", "default-quota", "old.test", "3MiB")
        self.ctl("limit", "set", "old.test", "--messages-hour", "55")
        self.ctl("identity", "add", helper, "@old.test")
        self.ctl("route", "add", "tenant", "--from", "old.test", "--helo", "tenant.test")
        self.assertIn("users moved: 1\n", self.ctl("domain", "rename", "old.test", "köln.test"))
        new = self.inherit(user, "ute@xn--kln-sna.test")
        self.assertEqual(self.ask("domain", "default-quota", "köln.test")["bytes"], 3 << 20)
        self.assertIn("55", self.ctl("limit", "show", new))
        self.assertIn("@xn--kln-sna.test", self.grants(helper))
        self.assertIn("old.test,xn--kln-sna.test", self.ctl("route", "list"))
        self.ctl("route", "remove", "tenant")
        self.assertRegex(transact(self.submission(new), new, ["signed@far.test"], make_message(new)), "^250 ")
        self.assertIn(b"d=xn--kln-sna.test", self.left_for("signed@far.test").data)

    def test_a_domain_of_several_batches_moves_whole(self):
        self.domain("many.test")
        self.server.ctl("user", "add-many", "many.test", "510", stdin="pw\n")
        self.assertIn("users moved: 510\n", self.ctl("domain", "rename", "many.test", "more.test", "--no-alias"))
        self.assertEqual(self.names("more.test"), [f"u{i:04}@more.test" for i in range(1, 511)])
        self.assertNotIn("many.test", self.ctl("domain", "list").split())

    def test_a_merge_names_every_conflict_and_changes_nothing(self):
        for name in ("from.test", "into.test"):
            self.domain(name)
            self.new_user(f"both@{name}")
            self.ctl("alias", "add", f"info@{name}", f"{name}@far.test")
        self.new_user("only@from.test")
        said = self.fails(1, "domain", "rename", "from.test", "into.test")
        self.assertTrue("both@into.test is taken" in said and "info@into.test is taken" in said, said)
        self.assertEqual(self.names("from.test"), ["both@from.test", "only@from.test"])
        self.ctl("user", "rename", "both@from.test", "other@from.test", "--no-alias")
        self.ctl("alias", "add", "info@into.test", "info@from.test")
        self.ctl("domain", "rename", "from.test", "into.test")
        self.assertEqual(self.names("into.test"), ["both@into.test", "only@into.test", "other@into.test"])
        self.assertEqual(self.aliases("into.test"), {"info@into.test": ["from.test@far.test"]})

    def test_a_domain_rename_that_is_killed_at_any_write_loses_no_mail_and_can_be_finished(self):
        for n in itertools.count(1):
            old, new = f"a{n}.test", f"b{n}.test"
            self.domain(old)
            user = self.inherit(self.new_user(f"u@{old}"), f"u@{new}")
            self.ctl("alias", "add", f"all@{old}", f"team@{old}")
            self.ctl("alias", "add", f"team@{old}", f"u@{old}")
            self.ctl("alias", "add", f"@{old}", f"all@{old}")
            killed = self.killed_at_write(n, "domain", "rename", old, new)
            for local in ("u", "all", "anybody"):
                self.deliver(f"{local}@{old}", MESSAGE)
            self.ctl("domain", "rename", old, new, "--no-alias")
            self.assertEqual(self.aliases(new), {f"@{new}": [f"all@{new}"], f"all@{new}": [f"team@{new}"], f"team@{new}": [user]})
            self.assertNotIn(old, self.ctl("domain", "list").split())
            self.stored(user, 3)
            self.assertRegex(transact(self.submission(user), user, [user], make_message(user)), "^250 ")
            if not killed:
                break
        self.assertGreater(n, 10)


class Removals(Accounts):
    def removed(self):
        return {row["user"]: row for row in self.ask("user", "removed")}

    def test_a_user_comes_back_with_mail_password_quota_forward_and_grants(self):
        user = self.server.add_user("gone", "--quota", "9MiB")
        self.deliver(user, MESSAGE)
        self.ctl("alias", "add", "--forward", user, user, "gone@far.test")
        self.ctl("identity", "add", user, "boss@example.test")
        quota = self.ctl("user", "quota", user)
        self.assertIn("user restore", self.ctl("user", "remove", user))
        self.assertTrue(self.refused(user))
        self.assertEqual(self.removed()[user]["messages"], 1)
        self.server.kill9()
        self.server.restart()
        self.assertIn("is back", self.ctl("user", "restore", user))
        self.assertEqual(self.ctl("user", "quota", user), quota)
        self.assertEqual(self.aliases("example.test")[user], [user, "gone@far.test"])
        self.assertIn("boss@example.test", self.grants(user))
        self.stored(user, 1)
        self.assertNotIn(user, self.removed())
        self.assertIn("no such account is kept", self.fails(1, "user", "restore", user))

    def test_an_address_that_was_given_away_keeps_its_new_owner(self):
        user = self.new_user("again")
        self.deliver(user, MESSAGE)
        self.ctl("alias", "add", "--forward", user, user, "again@far.test")
        self.ctl("user", "remove", user)
        first = self.removed()[user]["account"]
        self.new_user("again")
        self.ctl("user", "remove", user)
        self.new_user("again")
        self.assertIn("--as", self.fails(1, "user", "restore", user))
        older = self.inherit(user, "older@example.test")
        self.ctl("user", "restore", user, "--as", older, "--account", str(first))
        self.stored(older, 1)
        self.assertEqual(self.aliases("example.test")[older], [older, "again@far.test"])
        self.assertEqual(self.ctl("user", "remove", user, "--erase"), "")
        self.assertNotIn(user, self.removed())

    def test_a_kept_account_is_found_in_any_spelling_of_its_name(self):
        self.new_user("JÖRG")
        self.ctl("user", "remove", "jörg@example.test")
        self.ctl("user", "restore", "jo\u0308rg@example.test")
        self.ctl("user", "remove", "jörg@example.test")
        self.assertIn("jörg@example.test", self.removed())
        self.ctl("user", "remove", "JÖRG@example.test", "--erase")
        self.assertNotIn("jörg@example.test", self.removed())

    def test_copies_that_a_forward_keeps_do_not_go_to_the_new_owner_of_the_address(self):
        user = self.new_user("zoë")
        self.ctl("alias", "add", "--forward", user, "ZOË@example.test", "zoë+Junk@example.test", "zoe@far.test")
        self.ctl("user", "remove", user)
        self.new_user("zoë")
        self.ctl("user", "restore", user, "--as", "z@example.test")
        self.assertEqual(self.aliases("example.test")["z@example.test"], ["z@example.test", "z+Junk@example.test", "zoe@far.test"])

    def test_an_account_whose_rename_was_cut_short_is_kept_under_the_name_that_was_removed(self):
        self.assertTrue(self.killed_at_write(2, "user", "rename", self.new_user("half"), "whole@example.test"))
        self.ctl("user", "remove", "whole@example.test")
        self.ctl("user", "restore", "whole@example.test")

    def test_a_restore_under_another_name_takes_back_the_name_of_one_that_was_cut_short(self):
        user = self.new_user("twice")
        self.ctl("user", "remove", user)
        self.assertTrue(self.killed_at_write(2, "user", "restore", user, "--as", "twice2@example.test"))
        self.ctl("user", "restore", user)
        self.assertEqual([x for x in self.names("example.test") if x.startswith("twice")], [user])

    def test_two_restores_at_once_leave_the_account_with_one_name(self):
        user = self.new_user("race")
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            for n in range(3):
                self.ctl("user", "remove", user)
                names = user, f"race{n}@example.test"
                done = list(pool.map(lambda name: self.server.ctl("user", "restore", names[0], "--as", name, check=False), names))
                user, = (name for name, r in zip(names, done) if r.returncode == 0)
                self.assertEqual([x for x in self.names("example.test") if x.startswith("race")], [user])

    def test_a_removal_that_is_cut_short_defers_mail_and_leaves_the_address_taken(self):
        user = self.new_user("going")
        self.assertTrue(self.killed_at_write(3, "user", "remove", user), "the name is left")
        self.assertRegex(transact(self.smtp(), "", [user], MESSAGE), "^451 ")
        self.assertEqual(self.server.ctl("user", "add", user, stdin="password\n", check=False).returncode, 1)
        self.ctl("user", "remove", user)
        self.new_user("going")

    @contextlib.contextmanager
    def stopped_at_write(self, n, *argv):
        """The block runs while the command waits before its n-th write."""
        command = subprocess.Popen([self.server.program, "ctl", "--data", self.server.data, *argv], stdout=subprocess.DEVNULL,
                                   stderr=subprocess.DEVNULL, env=dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{n}:stop"))
        self.addCleanup(command.kill)
        self.assertTrue(os.WIFSTOPPED(os.waitpid(command.pid, os.WUNTRACED)[1]))
        yield
        command.send_signal(signal.SIGCONT)
        command.wait(pillarbox.CTL_S)

    def test_a_slow_removal_leaves_the_next_holder_of_the_address_its_name(self):
        user = self.new_user("slow")
        with self.stopped_at_write(3, "user", "remove", user):
            self.ctl("user", "remove", user)
            self.deliver(self.new_user("slow"), MESSAGE)
        self.assertIn(user, self.names("example.test"))
        self.stored(user, 1)

    def test_a_restore_within_a_slow_removal_leaves_no_account_without_a_name(self):
        user = self.new_user("between")
        self.ctl("alias", "add", "--forward", user, user, "between@far.test")
        with self.stopped_at_write(3, "user", "remove", user):
            self.ctl("user", "restore", user)
        self.assertIn(user, self.removed())
        self.ctl("user", "restore", user)
        self.assertIn(user, self.aliases("example.test"))

        user = self.new_user("late")
        with contextlib.ExitStack() as removal:
            removal.enter_context(self.stopped_at_write(3, "user", "remove", user))
            with self.stopped_at_write(3, "user", "restore", user):
                removal.close()
        self.assertIn(user, self.names("example.test"))

    def test_a_new_user_does_not_get_the_forward_or_tokens_of_a_name_without_an_account(self):
        """An interrupted removal leaves that, once the account's row has been purged."""
        user = "heir@example.test"
        with mock.patch.dict(os.environ, PILLARBOX_FAULT="ctl.write:2"):
            self.server.ctl("user", "add", user, stdin="password\n", check=False)
        self.ctl("alias", "add", "--forward", user, "former@far.test")
        self.assertEqual(self.server.ctl("user", "add", user, stdin="password\n", check=False).returncode, 1)
        self.assertIn("exists", self.server.ctl("account", "import", "-", stdin=f"address,password\n{user},*\n", check=False).stderr)
        self.ctl("token", "add", "left", "--role", "user", "--scope", user)
        self.ctl("alias", "remove", user)
        self.assertEqual(self.server.ctl("user", "add", user, stdin="password\n", check=False).returncode, 1)
        self.ctl("user", "remove", user)
        self.assertNotIn(self.new_user("heir"), self.aliases("example.test"))

    def test_a_removal_or_restore_that_is_killed_at_any_write_can_be_repeated(self):
        user = self.new_user("cut")
        self.deliver(user, MESSAGE)
        self.ctl("identity", "add", user, "boss@example.test")
        self.assertTrue(self.killed_at_write(3, "user", "remove", user), "the name is left")
        for n in itertools.count(1):
            name = self.inherit(user, f"cut{n}@example.test")
            killed = self.killed_at_write(n, "user", "restore", user, "--as", name)
            if killed:
                self.ctl("user", "restore", user, "--as", name)
            self.assertEqual([x for x in self.names("example.test") if x.startswith("cut")], [name])
            self.assertIn("boss@example.test", self.grants(name))
            self.stored(name, 1)
            if not killed or n == 4:
                break
            self.ctl("user", "remove", user := name)
        self.assertEqual(n, 4)


class NextUsers(Accounts):
    """A mail program must not take the mail of an address's next user for mail that it has already."""

    def uidvalidities(self, user, create=0):
        self.server.passwords.setdefault(user, "pw-next")
        with self.wire_imap(user) as c:
            for i in range(create):  # These folders put the account's counter ahead of the clock.
                c.must(f"CREATE f{i}/a/b/c/d/e/f/g/h/i")
            lines = c.must('LIST "" * RETURN (STATUS (UIDVALIDITY))')
        return sorted(int(value) for value in re.findall(rb"UIDVALIDITY (\d+)", b"".join(lines)))

    def add(self, user):
        self.server.ctl("user", "add", user, stdin="pw-next\n")
        return user

    def test_an_account_that_is_created_again_has_higher_values(self):
        self.domain("again.test")
        user = self.add("again@again.test")
        for leave in (["user", "remove", user], ["user", "remove", user, "--erase"], ["user", "rename", user, "away@again.test", "--no-alias"]):
            old = self.uidvalidities(user, create=40)
            self.ctl(*leave)
            self.assertGreater(self.uidvalidities(self.add(user))[0], old[-1], leave)

    def test_users_who_are_created_in_bulk_have_higher_values_after_their_domain_was_removed(self):
        highest = 0
        for _ in range(2):
            self.domain("bulk.test")
            self.server.ctl("user", "add-many", "bulk.test", "3", stdin="pw-next\n")
            values = self.uidvalidities(self.names("bulk.test")[1], create=10)
            self.assertGreater(values[0], highest)
            highest = values[-1]
            self.ctl("domain", "remove", "bulk.test", "--recursive")

    def test_a_user_who_arrives_at_a_used_address_gets_higher_values(self):
        self.domain("from.test")
        self.domain("to.test")
        for name in "renamed", "restored", "merged":
            old, new = self.add(f"{name}@from.test"), self.add(f"{name}@to.test")
            highest = self.uidvalidities(new, create=2)[-1]
            self.ctl("user", "remove", new)
            if name == "renamed":
                self.ctl("user", "rename", old, new, "--no-alias")
            elif name == "restored":
                self.ctl("user", "remove", old)
                self.ctl("user", "restore", old, "--as", new)
            else:
                self.ctl("domain", "rename", "from.test", "to.test")
            self.assertGreater(self.uidvalidities(new)[0], highest, name)

    def test_a_user_who_returns_to_an_address_keeps_the_values(self):
        user = self.add("returns@example.test")
        before = self.uidvalidities(user)
        self.ctl("user", "rename", user, "abroad@example.test")
        self.ctl("user", "rename", "abroad@example.test", user)
        self.ctl("user", "remove", user)
        self.ctl("user", "restore", user)
        self.assertEqual(self.uidvalidities(user), before)


class Expiry(Accounts):
    settings = {"storage.undelete_retention": "2 s"}

    def test_a_removed_user_is_erased_after_the_undelete_time(self):
        user = self.new_user("brief")
        self.ctl("user", "remove", user)
        eventually(lambda: self.ask("user", "removed") == [], "the account to be erased")
        self.assertIn("no such account is kept", self.fails(1, "user", "restore", user))


class Defaults(Accounts):
    def quota(self, user):
        return tuple(int(n) for n in re.findall(r" of (\d+)", self.ctl("user", "quota", user)))

    def test_new_users_get_the_default_quota_and_others_on_request(self):
        self.domain("q.test")
        early = self.new_user("early@q.test")
        self.ctl("domain", "default-quota", "q.test", "1MiB", "2")
        plain = self.new_user("plain@q.test")
        own, free = self.server.add_user("own@q.test", "--quota", "7MiB"), self.server.add_user("free@q.test", "--quota", "0")
        self.assertEqual([self.quota(u) for u in (early, plain, own, free)], [(0, 0), (1 << 20, 2), (7 << 20, 2), (0, 2)])
        self.deliver(plain, MESSAGE)
        self.deliver(plain, MESSAGE)
        self.assertRegex(transact(self.smtp(), "", [plain], MESSAGE), "^452 ")
        self.assertRegex(self.wire_imap(plain).must("GETQUOTAROOT INBOX")[1], rb"STORAGE \d 1024 MESSAGE \d 2")
        self.assertEqual(self.ask("domain", "default-quota", "q.test", "2MiB", "--existing"),
                         {"bytes": 2 << 20, "messages": 0, "users_changed": 2})
        self.assertEqual([self.quota(u)[0] >> 20 for u in (early, plain, own)], [2, 2, 7])
        self.assertIn("no such domain", self.fails(1, "domain", "default-quota", "far.test", "1MiB"))

    def test_single_targets_are_added_and_removed_and_none_is_lost_in_a_race(self):
        targets = [f"t{i}@far.test" for i in range(8)]
        with concurrent.futures.ThreadPoolExecutor(len(targets)) as pool:
            list(pool.map(lambda t: self.ctl("alias", "add-target", "list@example.test", t), targets))
        self.ctl("alias", "add-target", "list@example.test", "T0@far.test")
        self.assertEqual(sorted(self.aliases("example.test")["list@example.test"]), targets)
        self.assertIn("x@far.test is not a target of", self.fails(1, "alias", "remove-target", "list@example.test", targets[0], "x@far.test"))
        self.assertEqual(self.ctl("alias", "remove-target", "list@example.test", *targets[1:]), "")
        self.assertEqual(self.ctl("alias", "add", "list@example.test", targets[1]),
                         f"list@example.test: these targets were replaced: {targets[0]}\n")
        self.assertIn("alias was removed", self.ctl("alias", "remove-target", "list@example.test", targets[1]))
        self.assertIn("no such alias", self.fails(1, "alias", "remove-target", "list@example.test", targets[1]))
        self.assertIn("at most 10000 targets", self.fails(1, "alias", "add-target", "list@example.test", *(f"{i}@far.test" for i in range(10001))))
        self.assertIn("--forward", self.fails(1, "alias", "add-target", self.new_user("owner"), targets[0]))


if __name__ == "__main__":
    case.main()
