#!/usr/bin/env python3
"""`ctl sieve`, and how scripts follow their account."""
# Covers: deploy/admin/verbs/sieve

import json
import os
import pty
import shutil
import subprocess
from typing import Any
from unittest import mock

import case
import pillarbox
import timing
from queue_case import QueueCase

MIB = 1024 * 1024
LISTS = b'''require ["fileinto", "imap4flags", "mailbox"];
if header :contains "list-id" "dev.example" {
    fileinto :create :flags "\\\\Seen" "Lists";
}
'''
MESSAGE = b"From: Ann <ann@remote.test>\r\nTo: you@example.test\r\nList-Id: <dev.example>\r\nSubject: news\r\n\r\nfirst\r\nlast\r\n"
PLAIN = MESSAGE.replace(b"List-Id: <dev.example>\r\n", b"")


def largest() -> bytes:
    """Thousands of rules before LISTS' own, and exactly 1 MiB."""
    head, rule = LISTS.split(b"\n", 1)
    rules = b"".join(b'if address :is "from" "sender%d@some.where.example" { discard; stop; }\n' % n for n in range(14000))
    return (head + b"\n" + rules).ljust(MIB - len(rule)) + rule


class SieveCtl(QueueCase):
    settings = {"storage.undelete_retention": "1 h", "sieve.redirects_max": "1"}

    @classmethod
    def tearDownClass(cls) -> None:
        for process in reversed(cls.server.processes):
            process.terminate()
        status, said = cls.server.check()
        defects = cls.server.defects()
        cls.server.abandon()
        assert (status, defects) == (0, []), said

    def file(self, name: str, octets: bytes) -> str:
        path = os.path.join(self.server.folder, name)
        with open(path, "wb") as f:
            f.write(octets)
        return path

    def sieve(self, *argv: str, stdin: bytes = b"", status: int = 0, stdout: Any = subprocess.PIPE) -> "subprocess.CompletedProcess[bytes]":
        r = subprocess.run([self.server.program, "ctl", "--data", self.server.data, "sieve", *argv], input=stdin, stdout=stdout,
                           stderr=subprocess.PIPE, timeout=pillarbox.CTL_S)
        self.assertEqual(r.returncode, status, (argv, r.stderr))
        return r

    def install(self, owner: str, script: bytes, name: str = "main") -> None:
        self.sieve("put", owner, "--name", name, "--no-wait", *["--activate"] * ("@" in owner), stdin=script)

    def names(self, owner: str) -> list[str]:
        return [row["name"] + "*" * row["active"] for row in self.ask("sieve", "list", owner)]

    def trial(self, owner: str, message: bytes, *options: str, status: int = 0) -> Any:
        return json.loads(self.sieve("test", owner, "--json", *options, stdin=message, status=status).stdout)

    def actions(self, owner: str, message: bytes, *options: str) -> list[tuple[str, str | None]]:
        return [(a["action"], a["target"]) for a in self.trial(owner, message, *options)["actions"]]

    def counts(self, user: str) -> dict[str, int]:
        return {m["mailbox"]: m["messages"] for m in self.ask("user", "show", user)["mailboxes"] if m["messages"]}

    # --- a user's scripts ---

    def test_a_script_is_put_activated_replaced_and_deleted(self) -> None:
        user = self.new_user("cycle")
        self.assertIn("no scripts", self.fails(1, "sieve", "get", user))
        path = self.file("lists.sieve", LISTS)
        self.assertIn(b"not active", self.sieve("put", user.upper(), path).stdout)
        self.assertEqual(self.sieve("get", user).stdout, LISTS)
        self.sieve("put", user, self.file(".dovecot.sieve", b""))
        self.assertEqual(self.sieve("get", user, "dovecot").stdout, b"")
        self.assertIn("name one", self.fails(1, "sieve", "activate", user))
        self.assertIn('no script "nosuch"', self.fails(1, "sieve", "activate", user, "nosuch"))
        self.sieve("activate", user, path, "--no-wait")
        self.sieve("put", user, stdin=b"keep;\r\n")
        self.assertEqual(self.sieve("list", user).stdout, b"dovecot\t0\t-\nlists\t7\tactive\n")
        self.assertEqual(self.sieve("get", user).stdout, b"keep;\r\n")
        self.assertIn("is active", self.fails(1, "sieve", "delete", user, "lists"))
        self.sieve("deactivate", user)
        self.sieve("delete", user, "lists")
        self.assertEqual(self.names(user), ["dovecot"])

    def test_a_bad_script_is_refused_with_its_place_and_changes_nothing(self) -> None:
        user = self.new_user("bad")
        self.install(user, LISTS)
        path = self.file("main.sieve", b'keep;\n  fileinto "x";\n')
        self.assertRegex(self.fails(1, "sieve", "put", user, path), rf"^{path}:2:3: .*fileinto.*\n$")
        self.assertIn(b"CR alone", self.sieve("put", user, stdin=b"# rules\rdiscard;\r", status=1).stderr)
        self.assertIn(b"1024 KiB", self.sieve("put", user, stdin=b" " * (MIB + 1), status=1).stderr)
        self.assertIn("No such file", self.fails(1, "sieve", "put", user, path + ".not"))
        self.assertIn(b"--name", self.sieve("put", user, "--name", "a\nb", stdin=LISTS, status=1).stderr)
        self.assertEqual(self.sieve("get", user).stdout, LISTS)

    def test_support_sees_the_active_script_and_learns_whose_an_alias_is(self) -> None:
        user = self.new_user("asked")
        self.server.ctl("alias", "add", "desk@example.test", user)
        self.sieve("put", user, "--name", "rules", stdin=LISTS)
        self.assertIsNone(self.ask("user", "show", user)["sieve_script"])
        self.sieve("activate", user, "--no-wait")
        self.assertIn("sieve_script\trules\n", self.server.ctl("user", "show", user).stdout)
        self.assertIn(f"leads to {user}", self.fails(1, "sieve", "list", "desk@example.test"))

    def test_a_script_in_another_encoding_is_pointed_out(self) -> None:
        user, text = self.new_user("notepad"), 'require "vacation";\r\nvacation "Grüße";\r\n'
        self.assertEqual(self.sieve("put", user, stdin=text.encode("utf-8-sig")).stderr, b"")
        self.assertIn(b"line 2 is not UTF-8", self.sieve("put", user, stdin=text.encode("cp1252")).stderr)
        self.assertIn(b"line 1 is not UTF-8", self.sieve("put", user, stdin=text.encode("utf-16"), status=1).stderr)

    def test_a_terminal_gets_no_control_characters_of_a_script(self) -> None:
        user = self.new_user("escape")
        script = b"# \x1b]0;title\x07 \xc2\x9b2J \xe2\x80\xaetxt\r\n\tkeep;\n"
        self.install(user, script)
        self.assertEqual(self.sieve("get", user).stdout, script)
        ours, theirs = pty.openpty()
        with open(ours, "rb", buffering=0) as terminal, open(theirs, "wb") as stdout:
            self.sieve("get", user, stdout=stdout)
            self.assertEqual(terminal.read(4096).split(), [b"#", b"?]0;title?", b"?2J", b"?txt", b"keep;"])

    def test_a_table_gets_no_character_that_reverses_text_and_a_script_gets_the_name_as_it_is(self) -> None:
        user, name = self.new_user("bidi"), "a\u202eb\u2067c\u061cd\u200de"
        self.sieve("put", user, "--name", name, stdin=b"keep;")
        self.assertIn("a?b?c?d\u200de".encode(), self.sieve("list", user, "--table").stdout)
        for form in ((), ("--json",)):
            self.assertIn(name.encode(), self.sieve("list", user, *form).stdout)
        ours, theirs = pty.openpty()
        with open(ours, "rb", buffering=0) as terminal, open(theirs, "wb") as stdout:
            self.sieve("list", user, "--json", stdout=stdout)
            self.assertIn(rb"a\u202eb\u2067c\u061cd", terminal.read(4096))

    def test_the_first_script_runs_as_soon_as_it_is_activated_and_later_ones_do_not_wait(self) -> None:
        user = self.new_user("first")
        self.deliver(user, MESSAGE)  # the frontend now has the user without a script in its cache
        self.sieve("put", user, "--activate", stdin=LISTS)
        self.deliver(user, MESSAGE)
        with timing.within(5, "the activation of a second script"):
            self.sieve("put", user, "--activate", "--name", "other", stdin=LISTS.replace(b"Lists", b"Other"))
        self.deliver(user, MESSAGE)
        self.assertEqual(self.counts(user), {"INBOX": 1, "Lists": 1, "Other": 1})

    def test_the_largest_script_follows_a_move_a_rename_a_removal_and_a_restore(self) -> None:
        user, script = self.new_user("moving"), largest()
        self.assertEqual(len(script), MIB)
        self.install(user, script)
        shard = self.ask("user", "show", user)["shard"]
        self.server.ctl("account", "move", user, "--to-shard", str(shard % 4 + 1))
        self.server.ctl("user", "rename", user, "renamed@example.test")
        self.deliver("renamed", MESSAGE)
        self.server.ctl("user", "remove", "renamed@example.test")
        self.server.ctl("user", "restore", "renamed@example.test", "--as", "back@example.test")
        self.deliver("back", MESSAGE)
        self.assertEqual(self.counts("back@example.test"), {"Lists": 2})
        self.assertTrue(self.sieve("get", "back@example.test").stdout == script)
        self.assertEqual(self.names(self.new_user("renamed")), [])

    def test_an_account_moves_after_a_script_has_made_a_folder_with_the_longest_name(self) -> None:
        user, name = self.new_user("deep"), "/".join(["x" * 255] * 16)
        self.install(user, LISTS.replace(b"Lists", name.encode()))
        self.deliver(user, MESSAGE)
        self.server.ctl("account", "move", user, "--to-shard", str(self.ask("user", "show", user)["shard"] % 4 + 1))
        self.assertEqual(self.counts(user), {name: 1})

    def test_a_forward_that_keeps_a_copy_runs_the_script(self) -> None:
        user, other = self.new_user("forwards"), self.new_user("gets")
        self.install(other, LISTS)
        self.install(user, LISTS.replace(b"Lists", b"Own"))
        self.server.ctl("alias", "add", "--forward", user, user, other)
        self.deliver(user, MESSAGE)
        self.assertEqual((self.counts(user), self.counts(other)), ({"Own": 1}, {"Lists": 1}))

    # --- global scripts ---

    def test_global_scripts_run_around_the_users_and_follow_their_domain(self) -> None:
        self.server.ctl("domain", "add", "old.test", "--no-dkim")
        self.server.add_user("ann@old.test")
        self.install("old.test", b'require ["include"]; include :global "lists";', "before")
        self.install("old.test", b"keep;", "unused")
        self.sieve("put", "*", "--name", "lists", stdin=LISTS)  # waits: earlier deliveries have had the cluster's scripts cached
        self.addCleanup(self.sieve, "delete", "*", "lists", "--no-wait")
        self.assertEqual((self.names("old.test"), self.names("*")), (["before*", "unused"], ["lists"]))
        self.assertEqual(self.sieve("get", "*").stdout, LISTS)
        self.assertEqual(self.actions("old.test", MESSAGE), [("fileinto", "Lists")])
        self.assertEqual(self.actions("*", MESSAGE), [("keep", None)])
        self.assertIn(b"120 KiB", self.sieve("put", "old.test", "--name", "big", stdin=b" " * 122880, status=1).stderr)
        self.assertIn("`before` and `after`", self.fails(1, "sieve", "activate", "old.test", "unused"))
        self.server.ctl("domain", "rename", "old.test", "new.test", "--no-alias")
        self.deliver("ann@new.test", MESSAGE)
        self.assertEqual(self.counts("ann@new.test"), {"Lists": 1})
        for name in "before", "unused":
            self.sieve("delete", "new.test", name, "--no-wait")
        self.assertEqual(self.names("new.test"), [])

    # --- sieve test ---

    def test_a_trial_says_what_and_why_and_changes_nothing(self) -> None:
        user = self.new_user("trial")
        self.install(user, LISTS)
        said = self.trial(user, MESSAGE)
        self.assertIn(("main", 2), [(row["script"], row["line"]) for row in said["trace"]])
        action, = said["actions"]
        self.assertEqual([action[key] for key in ("action", "target", "flags", "script", "line")], ["fileinto", "Lists", "\\Seen", "main", 3])
        self.assertIn(b"action\tkeep\t-\t-\t-\t-\tthe implicit keep\n", self.sieve("test", user, self.file("plain.eml", PLAIN)).stdout)
        self.assertEqual(self.actions(user, MESSAGE, "--script", self.file("drop", b"discard;")), [("discard", None)])
        self.assertNotIn("Lists", [m["mailbox"] for m in self.ask("user", "show", user)["mailboxes"]])
        self.assertEqual(self.counts(user), {})
        self.assertIn("--script", self.fails(1, "sieve", "test", user, self.file("lists.sieve", LISTS)))

    def test_a_trial_takes_messages_as_people_keep_them(self) -> None:
        user = self.new_user("forms")
        self.install(user, b'require ["body", "encoded-character"]; if body :raw :is "first${hex:0d 0a}last${hex:0d 0a}" { discard; }')
        unix = PLAIN.replace(b"\r\n", b"\n")
        for message, sender in [(unix, "ann@remote.test"), (b"\xef\xbb\xbf" + PLAIN[:-2], "ann@remote.test"), (b"Return-Path: <>\n" + unix, ""),
                                (unix.replace(b"\n", b"\r"), "ann@remote.test"),
                                (b"From box@remote.test Sat Jan  3 01:05:34 1996\n" + unix, "box@remote.test"), (b"From - Sat Jan 03\n" + unix, "ann@remote.test")]:
            said = self.trial(user, message)
            self.assertEqual((said["from"], said["actions"][0]["action"]), (sender, "discard"), message)

    def test_a_trial_knows_the_envelope_junk_and_who_was_answered(self) -> None:
        user = self.new_user("you")
        self.install(user, b'require ["vacation", "envelope"]; vacation "Away."; if envelope :is "to" "team@example.test" { redirect "x@y.test"; }')
        self.assertEqual(self.actions(user, PLAIN, "--from", "bo@remote.test"), [("vacation", "bo@remote.test"), ("keep", None)])
        self.assertEqual(self.actions(user, PLAIN, "--junk"), [("keep", None)])
        self.assertEqual(self.actions(user, PLAIN, "--from", "<>", "--to", "team@example.test"), [("redirect", "x@y.test")])
        bracketed = self.trial(user, PLAIN, "--from", "<bo@remote.test>", "--to", "<team@example.test>")
        self.assertEqual((bracketed["from"], bracketed["to"]), ("bo@remote.test", "team@example.test"))
        self.assertIsNone(self.trial(user, PLAIN)["actions"][0]["note"])
        self.deliver(user, PLAIN, "ann@remote.test")
        self.assertEqual([a for a in self.trial(user, PLAIN)["actions"] if a["action"] == "vacation" and not a["note"]], [])

    def test_a_trial_shows_a_problem_of_the_run_under_the_servers_limits(self) -> None:
        user = self.new_user("problem")
        self.install(user, b'redirect "a@y.test";\nredirect "b@y.test";\n')
        said = self.trial(user, PLAIN, status=1)
        self.assertEqual([(p["script"], p["line"]) for p in said["problems"]], [("main", 2)])
        self.assertEqual([a["action"] for a in said["actions"]], ["keep"])

    # --- backups ---

    def test_a_restore_that_is_killed_at_any_write_is_finished_by_the_next(self) -> None:
        user = self.new_user("cut")
        self.deliver(user, PLAIN)
        c = self.wire_imap(user)
        for folder in "Archive", "Drafts", "Junk", "Sent", "Trash":
            c.must(f"DELETE {folder}")
        for name in "last", "active":
            self.install(user, b"keep;", name)
        backup = os.path.join(self.server.folder, "before")
        self.server.ctl("backup", backup)
        scripts = self.managesieve(user)
        restore = "restore", "--from", backup, "--account", user, "--prefix", "Back"
        for n in range(1, 20):
            for command in ("SETACTIVE", ""), ("DELETESCRIPT", "active"), ("DELETESCRIPT", "last"):
                scripts.must(*command)
            with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{n}"):
                killed = self.server.ctl(*restore, check=False).returncode != 0
            self.server.ctl(*restore)
            self.assertEqual(self.names(user), ["active*", "last"])
            if not killed:
                break
        self.assertEqual((killed, self.counts(user)), (False, {"INBOX": 1, "Back/INBOX": 1}))

    def test_scripts_come_back_from_a_backup(self) -> None:
        user, other = self.new_user("saved"), self.new_user("auditor")
        self.install(user, b"keep;" + b" " * 400000, "long")
        self.install(user, LISTS)
        backup = os.path.join(self.server.folder, "backup")
        self.server.ctl("backup", backup)
        self.sieve("deactivate", user)
        for name in "long", "main":
            self.sieve("delete", user, name)
        for to, names in (user, ["long", "main*"]), (other, ["long", "main"]):
            self.server.ctl("restore", "--from", backup, "--account", user, "--to", to)
            self.assertEqual(self.names(to), names)
        self.install(user, b"discard;")
        self.assertIn("main\talready there", self.server.ctl("restore", "--from", backup, "--account", user).stdout)
        self.assertEqual(self.sieve("get", user).stdout, b"discard;")

        self.server.kill9()
        shutil.rmtree(self.server.data)
        os.mkdir(self.server.data, 0o700)
        self.server.ctl("restore", "--from", backup)
        self.server.restart()
        self.deliver(user, MESSAGE)
        self.assertEqual(self.counts(user), {"Lists": 1})
        self.assertEqual(len(self.sieve("get", user, "long").stdout), 400005)


if __name__ == "__main__":
    case.main()
