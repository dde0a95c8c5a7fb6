#!/usr/bin/env python3
"""`account switch` with a real Dovecot as the source: freezes, failures, the way back, late mail, shared folders, and many accounts."""
# Covers: deploy/admin/migration/** frontend/proxy

import json
import os
import subprocess
import tempfile
import time
from typing import Any, Callable
from unittest import mock

import account_view
import case
import dovecot
import pillarbox
import ports
import rpc_proxy
from dovecot import Dovecot
from many_accounts import switch_many
from moving_case import letter
from polling import eventually
from rpc_wire import method_of
from source_mail_e2e import SourceCase
from wall_clock import WallClock

REMOTE_SET, IMPORT_MESSAGE, PROXY_BUSY = 40, 42, 189  # proto/rpc/method_table.h
FREEZE_S = 300
UNKNOWN_HERE = 'require "vnd.dovecot.debug";\ndebug_log "hello";\n'


class SwitchCase(SourceCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        cls.port = ports.block()[0]
        cls.settings = {**cls.settings, "storage.listen": f"tcp://127.0.0.1:{cls.port}"}
        super().setUpClass()

    def user_with_mail(self, name: str, source: str = "old") -> str:
        user = self.remote_user(name, source)
        self.old.deliver(user, letter("old"))
        return user

    def other_source(self, name: str, old: Dovecot) -> None:
        """This test's users live there."""
        self.old = self.enterContext(old)
        self.server.ctl("source", "add", name, *old.source_options())

    def file_of(self, *users: str) -> list[str]:
        with tempfile.NamedTemporaryFile("w", dir=self.server.folder, delete=False) as f:
            f.write("".join(f"{user}\n" for user in users))
        return ["--file", f.name]

    def result(self, r: subprocess.CompletedProcess, status: int) -> dict[str, Any]:
        """Its problems and notes are each one text."""
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        found = json.loads(r.stdout)
        return found | {name: "\n".join("{account}: {message}".format(**row) for row in found[name]) for name in ("problems", "notes")}

    def switch(self, *words: str, status: int = 0) -> dict[str, Any]:
        return self.result(self.server.ctl("account", "switch", *words, "--json", check=False), status)

    def mail_import(self, *words: str, status: int = 0) -> dict[str, Any]:
        return self.result(self.server.ctl("mail", "import", *words, "--json", check=False), status)

    def watched_switch(self, watch: Callable[[int], object], *words: str) -> subprocess.CompletedProcess:
        """`watch` gets the method of each request before the node does, and may return a fault of rpc_proxy. `self.ctl` is the process."""
        proxy = rpc_proxy.Proxy(self.port)
        self.addCleanup(proxy.stop)
        proxy.fault_for = lambda frame: watch(method_of(frame))
        argv = [self.server.program, "ctl", "--node", f"tcp://127.0.0.1:{proxy.port}", "account", "switch", *words, "--json"]
        self.ctl = subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(self.ctl.kill)
        output = self.ctl.communicate(timeout=3 * pillarbox.CTL_S)
        return subprocess.CompletedProcess(argv, self.ctl.returncode, *output)

    def kill_switch_under_its_freeze(self, user: str) -> None:
        killed = self.watched_switch(lambda method: self.ctl.kill() if method == PROXY_BUSY else None, user)
        self.assertEqual((killed.returncode, self.state(user)), (-9, "held"))

    def status(self, user: str) -> dict[str, Any]:
        return self.ask("account", "switch", user, "--status")["users"][0]

    def state(self, user: str) -> str:
        return self.status(user)["state"]

    def view(self, user: str) -> account_view.View:
        return account_view.view(self.server.ports, user, self.password(user))


class Switching(SwitchCase):
    def test_a_domain_is_switched_once_and_the_status_follows(self) -> None:
        self.server.add_domain("two.test")
        local, users = self.new_user("local@two.test"), [self.user_with_mail(f"{name}@two.test") for name in "abc"]

        def totals() -> list[int]:
            found = self.ask("account", "switch", "two.test", "--status")
            return [found[name] for name in ("accounts", "remote", "held", "local", "failed")]
        self.assertEqual((totals(), self.status(users[0])["last_run"]), ([3, 3, 0, 0, 0], None))
        copied = self.mail_import(users[0])["bytes"]
        self.assertEqual(self.status(users[0]) | {"last_run": 0},
                         {"user": users[0], "source": "old", "state": "remote", "last_run": 0, "bytes": copied})
        self.switch(users[1], "--hold")
        self.assertEqual(totals(), [3, 2, 1, 0, 0])
        result = self.switch("two.test")
        self.assertEqual([result[name] for name in ("accounts", "failed", "switched", "added")], [3, 0, 3, 2])
        self.assertEqual(totals(), [3, 0, 0, 3, 0])
        for user in users:
            self.assertEqual(self.view(user), self.old.view(user))
        self.assertEqual((self.switch("two.test")["accounts"], self.switch(users[0])["switched"]), (0, 0))
        self.assertIn("the account has no source", self.switch(local, status=1)["problems"])

    def test_a_killed_switch_is_finished_by_the_next(self) -> None:
        user = self.user_with_mail("killed")
        self.kill_switch_under_its_freeze(user)
        self.write(user, "meanwhile")
        self.assertIn("the account is frozen", self.mail_import(user, status=1)["problems"])
        self.assertEqual(self.switch(user)["switched"], 1)
        self.assertEqual((self.subjects_here(user), self.subjects_at_source(user)), (["old", "meanwhile"], ["old"]))

    def test_an_operators_freeze_has_no_gap_and_outlasts_a_failed_switch(self) -> None:
        user = self.user_with_mail("held")
        self.switch(user, "--hold")
        self.write(user, "meanwhile")
        self.old.halt()
        try:
            self.assertIn("no connection", self.switch(user, status=1)["problems"])
        finally:
            self.old.start()
        states = []
        self.result(self.watched_switch(lambda method: states.append(self.state(user)) if method == REMOTE_SET else None, user), 0)
        self.assertEqual(set(states), {"held"})
        self.assertEqual((self.subjects_here(user), self.subjects_at_source(user)), (["old", "meanwhile"], ["old"]))

    def test_an_account_that_another_command_has_switched_is_left_alone(self) -> None:
        user = self.user_with_mail("twice")
        self.mail_import(user)
        first: list[dict[str, Any]] = []

        def overtake(method: int) -> None:
            if method == REMOTE_SET and not first:
                first.append(self.switch(user))
                self.write(user, "new")
        second = self.result(self.watched_switch(overtake, user, "--force"), 0)
        self.assertEqual((first[0]["switched"], second["switched"], self.state(user)), (1, 0, "local"))
        self.assertEqual(self.subjects_here(user), ["old", "new"])

    def test_a_source_that_goes_on_changing_fails_the_comparison(self) -> None:
        user = self.user_with_mail("restless")
        budget = [10]

        def deliver_past_the_frontend(method: int) -> None:
            if method == IMPORT_MESSAGE and budget[0] > 0:
                budget[0] -= 1
                self.old.deliver(user, letter("direct"))
        result = self.result(self.watched_switch(deliver_past_the_frontend, user), 1)
        self.assertIn("messages that only the source has: 1", result["problems"])
        self.assertEqual((result["switched"], self.state(user)), (0, "remote"))
        self.assertIn("INBOX: UIDNEXT", self.status(user)["error"])
        self.write(user, "later")
        self.assertEqual(self.subjects_at_source(user)[-1], "later")
        budget[0] = 2  # in the run before the freeze, and in the first one under it
        self.result(self.watched_switch(deliver_past_the_frontend, user), 0)
        self.assertEqual((budget, self.view(user)), ([0], self.old.view(user)))

    def test_an_active_script_that_does_not_compile_stops_only_its_account(self) -> None:
        config = dovecot.by_version("plugin {\n  sieve_extensions = +vnd.dovecot.debug\n}\n", "sieve_extensions {\n  vnd.dovecot.debug = yes\n}\n")
        self.other_source("debugging", Dovecot("fs", config=config))
        bad, good = self.remote_user("bad", "debugging", UNKNOWN_HERE), self.user_with_mail("good", "debugging")
        result = self.switch(*self.file_of(bad, good, "nobody@example.test"), "--jobs", "1", status=1)
        self.assertRegex(result["problems"], f"{bad}: the active script 'main' does not compile")
        self.assertEqual((result["failed"], self.state(bad), self.state(good)), (2, "remote", "local"))
        self.write(bad, "there")
        self.assertEqual(self.subjects_at_source(bad), ["there"])
        self.assertIn("does not compile", self.switch(bad, "--force")["problems"])
        self.assertEqual((self.state(bad), self.subjects_here(bad)), ("local", ["there"]))

    def test_force_does_not_pass_over_mail_that_the_cluster_has_not_stored(self) -> None:
        user = self.user_with_mail("unstored")
        failed = self.watched_switch(lambda method: rpc_proxy.UNKNOWN if method == IMPORT_MESSAGE else None, user, "--force")
        self.assertIn("the folder's messages cannot be stored", self.result(failed, 1)["problems"])
        self.assertEqual(self.state(user), "remote")

    def test_after_the_switch_only_late_mail_is_imported_and_only_once(self) -> None:
        user = self.user_with_mail("late")
        self.assertIn("leave out --late", self.mail_import(user, "--late", status=1)["problems"])
        self.switch(user)
        self.write(user, "new")
        self.old.deliver(user, letter("late"))
        self.assertIn("the account is not remote", self.mail_import(user, status=1)["problems"])
        self.assertIn("the account is not remote", self.mail_import(user, "--force", status=1)["problems"])
        self.assertEqual(self.mail_import(user, "--late", "--dry-run")["added"], 1)
        self.assertEqual(self.subjects_here(user), ["old", "new"])
        self.assertEqual([self.mail_import(user, "--late")["added"] for _ in range(2)], [1, 0])
        self.assertEqual(self.subjects_here(user), ["old", "new", "late"])


class Back(SwitchCase):
    def switched_with_new_mail(self, name: str, *subjects: str) -> str:
        user = self.user_with_mail(name)
        self.switch(user)
        time.sleep(1)  # dates have whole seconds
        for subject in subjects:
            self.write(user, subject)
        return user

    def expunge_at_source(self, user: str, uid: int) -> None:
        with self.old.imap(user) as client:
            for command in "SELECT INBOX", rf"UID STORE {uid} +FLAGS (\Deleted)", "EXPUNGE":
                client.must(command)

    def test_a_frozen_local_account_gets_its_mail_when_it_stays(self) -> None:
        user = self.switched_with_new_mail("stays")
        self.switch(user, "--hold")
        self.write(user, "meanwhile")
        self.assertEqual((self.state(user), self.queued()), ("held", [user]))
        self.switch(user)
        self.assertEqual((self.state(user), self.subjects_here(user)), ("local", ["old", "meanwhile"]))
        self.assertIn("no source (old server) to go back to", self.switch(self.new_user("native"), "--back", status=1)["problems"])

    def test_an_exported_account_goes_back_and_comes_again(self) -> None:
        user = self.switched_with_new_mail("returns", "kept", "deleted")
        self.switch(user, "--hold")
        self.write(user, "meanwhile")
        home = self.enterContext(tempfile.TemporaryDirectory())
        self.server.ctl("mail", "export", user, f"{home}/Maildir", "--layout", "fs")
        self.old.install(user, home)
        self.assertEqual(self.switch(user, "--back")["notes"], "")
        self.assertEqual(self.subjects_at_source(user), ["old", "kept", "deleted", "meanwhile"])
        self.expunge_at_source(user, 3)
        self.switch(user)
        self.assertEqual((self.subjects_here(user), self.view(user)), (["old", "kept", "meanwhile"], self.old.view(user)))

    def test_without_an_export_no_import_removes_the_mail_that_is_only_here(self) -> None:
        user = self.switched_with_new_mail("hasty", "only here")
        self.assertIn("stays in this cluster", self.switch(user, "--back")["notes"])
        self.write(user, "has the same UID")
        self.assertEqual(self.subjects_at_source(user), ["old", "has the same UID"])
        self.expunge_at_source(user, 2)
        self.assertIn("1 messages arrived while the account was local", self.mail_import(user, status=1)["problems"])
        self.switch(user, status=1)
        self.switch(user, "--force")
        self.assertEqual(self.subjects_here(user), ["old", "only here"])


class Sharing(SwitchCase):
    def setUp(self) -> None:
        self.source = self._testMethodName[-20:].replace("_", "")
        self.other_source(self.source, Dovecot("fs", sharing=True))

    def people(self, *names: str) -> list[str]:
        return [self.user_with_mail(name, self.source) for name in names]

    def share(self, owner: str, guest: str) -> None:
        with self.old.imap(owner) as client:
            client.must(f"SETACL INBOX {guest} lr")

    def sees(self, guest: str, owner: str) -> bool:
        client, name = self.wire_imap(guest), f"Other Users/{owner}/INBOX"
        listed = any(name.encode() in line for line in client.must('LIST "" "*"'))
        self.assertEqual(client.ask(f'EXAMINE "{name}"')[0] == "OK", listed)
        return listed

    def test_partners_are_named_and_a_remote_owners_folders_give_no_access(self) -> None:
        owner, guest = self.people("owner", "guest")
        self.mail_import(owner)
        self.share(owner, guest)  # only the last import finds it
        self.assertIn(f"{owner}: the account shares folders with {guest}, who would stay remote", self.switch(owner, status=1)["problems"])
        self.assertIn(f"{guest}: the account has rights on folders of {owner}, who would stay remote", self.switch(guest, status=1)["problems"])
        self.assertEqual((self.state(owner), self.state(guest), self.sees(guest, owner)), ("remote", "remote", True))
        self.assertIn(f"{owner}, who stays remote", self.switch(guest, "--force")["notes"])
        self.assertFalse(self.sees(guest, owner))
        self.assertEqual(self.switch(owner)["switched"], 1)
        self.assertTrue(self.sees(guest, owner))
        self.assertIn(f"{guest}, who stays local", self.switch(owner, "--hold")["notes"])
        self.assertIn(f"{guest}, who stays local", self.switch(owner, "--back")["notes"])
        self.assertFalse(self.sees(guest, owner))
        self.assertEqual(self.switch(guest, "--back")["notes"].count("who stays"), 0)

    def test_a_group_is_switched_together_or_not_at_all(self) -> None:
        first, second, third, alone = everybody = self.people("first", "second", "third", "alone")
        self.share(first, second)
        self.share(second, third)
        login = f"{self.old.folder}/users/{third}"
        os.rename(login, login + ".gone")
        result = self.switch(*self.file_of(*everybody), status=1)
        self.assertIn(f"{first}: the account stays remote (on the old server) together with {third}", result["problems"])
        self.assertEqual([self.state(user) for user in everybody], ["remote"] * 3 + ["local"])
        os.rename(login + ".gone", login)
        self.assertEqual(self.switch(*self.file_of(*everybody))["switched"], 3)
        self.assertEqual([self.sees(*pair) for pair in ((second, first), (third, second), (third, first), (alone, first))], [True, True, False, False])


class Expiring(SwitchCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.clock = WallClock(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.environment, cls.ahead_s = cls.clock.environment, 0
        super().setUpClass()
        # For ctl, which must not see a move later than the server: its requests would be refused as too old.
        cls.enterClassContext(mock.patch.dict(os.environ, cls.clock.environment, FAKETIME_NO_CACHE="1"))

    def let_the_freeze_end(self, user: str) -> None:
        type(self).ahead_s += FREEZE_S + 1
        self.clock.move(self.ahead_s)
        eventually(lambda: self.state(user) == "remote", "the end of the hold")

    def test_the_freeze_of_a_killed_switch_ends_by_itself_and_an_operators_does_not(self) -> None:
        user, kept = self.user_with_mail("killed"), self.user_with_mail("kept")
        self.switch(kept, "--hold")
        self.kill_switch_under_its_freeze(user)
        self.write(user, "meanwhile")
        self.let_the_freeze_end(user)
        self.assertEqual((self.subjects_at_source(user), self.state(kept)), (["old", "meanwhile"], "held"))

    def test_a_switch_that_has_outlived_its_freeze_leaves_the_account_remote(self) -> None:
        user = self.user_with_mail("slow")
        self.mail_import(user)
        writes = []

        def stall(method: int) -> None:
            writes.extend([method] * (method == REMOTE_SET))
            if method == REMOTE_SET and len(writes) == 2:  # the last run is being noted
                self.let_the_freeze_end(user)
                self.write(user, "meanwhile")
        self.assertIn("freeze has ended", self.result(self.watched_switch(stall, user, "--force"), 1)["problems"])
        self.assertEqual((self.state(user), self.subjects_at_source(user)), ("remote", ["old", "meanwhile"]))


class Restored(SwitchCase):
    def test_a_restored_cluster_goes_on_with_the_move(self) -> None:
        users = remote, held, local = [self.user_with_mail(name) for name in ("remote", "held", "local")]
        self.mail_import("--all")
        self.switch(local)
        self.old.deliver(local, letter("late"))
        self.mail_import(local, "--late")
        self.switch(held, "--hold")
        self.write(held, "waits")
        before, backup = (self.ask("account", "switch", "--status"), self.view(local)["pop3"]), f"{self.server.folder}/backup"
        self.server.ctl("backup", backup)

        passwords, self.server = self.server.passwords, pillarbox.Server(self.settings | {"storage.listen": f"tcp://127.0.0.1:{ports.block()[0]}"})
        self.server.passwords = passwords
        self.addCleanup(self.server.stop)
        self.server.start().ctl("restore", "--from", backup)
        self.server.ctl("queue", "start")
        self.assertEqual((self.ask("account", "switch", "--status"), self.view(local)["pop3"]), before)
        self.assertEqual(self.mail_import(local, "--late")["added"], 0)
        again = self.mail_import(remote)
        self.assertEqual([again[name] for name in ("added", "updated", "removed")], [0, 0, 0])
        result = self.switch("--all")
        self.assertEqual((result["switched"], result["added"]), (2, 0))
        self.assertEqual([self.subjects_here(user) for user in users], [["old"], ["old", "waits"], ["old", "late"]])
        self.assertEqual(self.view(remote), self.old.view(remote))
        self.assertEqual([process.terminate() for process in reversed(self.server.processes)], [0] * len(self.server.processes))
        self.assertEqual((self.server.defects(), self.server.check()[0]), ([], 0))
        self.server.processes = []


class Many(case.ServerCase):
    """`bench/moving.py --switch` measures the time of the same steps."""
    users = ()

    @classmethod
    def setUpClass(cls) -> None:
        cls.release = os.environ.get("PB_RELEASE_BIN")
        cls.enterClassContext(mock.patch.dict(os.environ, PB_BIN=cls.release or pillarbox.binary()))
        super().setUpClass()

    def test_a_thousand_small_accounts_are_switched(self) -> None:
        switch_many(self.server, 1000 if self.release else 100)


if __name__ == "__main__":
    dovecot.skip_unless_available()
    case.main()
