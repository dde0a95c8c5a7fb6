#!/usr/bin/env python3
"""What a transcript (ctl_record_e2e.py) cannot show: terminals, lost output, long lists and large mailboxes; the commands of ctl.md."""
# Covers: deploy/admin/ctl deploy/admin/ctl/cmd deploy/admin/verbs deploy/admin/verbs/context deploy/admin/verbs/calls

import json
import os
import pty
import re
import subprocess
import time
import unicodedata

import case
import mail
import pillarbox
import ports
import rpc_proxy
import rpc_wire
from ctl_verbs import audit_lines
from polling import eventually
from queue_case import QueueCase, send

A, WIDE = "alice@example.test", "名前q\u0301e\u0301@example.test"  # stored with é as one character
DIRECTORY_LIST = 129  # proto/rpc/method_table.h


def columns(text):
    return sum(0 if unicodedata.combining(c) else 2 if unicodedata.east_asian_width(c) in "WF" else 1 for c in text)


# stdbuf preloads a library, which AddressSanitizer refuses by default.
WITH_PRELOAD = {**os.environ, "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


class Ctl(QueueCase):
    def run_ctl(self, *argv, stdout=subprocess.PIPE, where=None):
        return subprocess.run([self.server.program, "ctl", *(where or ["--data", self.server.data]), *argv], stdin=subprocess.DEVNULL,
                              stdout=stdout, stderr=subprocess.PIPE, text=True, timeout=pillarbox.CTL_S)

    def append(self, client, date, mailbox="INBOX", octets=mail.made(1)):
        self.ok(client.append(mailbox, "", f'"{date} 12:00:00 +0000"', octets))


class Forms(Ctl):
    users = ("alice", WIDE)

    @classmethod
    def setUpClass(cls):
        cls.rpc, peer = ports.block()[:2]
        cls.settings = {"storage.listen": f"tcp://127.0.0.1:{cls.rpc}", "cluster.peer_listen": f"tcp://127.0.0.1:{peer}"}
        super().setUpClass()

    def test_a_terminal_gets_the_table(self):
        ours, theirs = pty.openpty()
        with open(ours, "rb", buffering=0) as terminal, open(theirs, "wb") as stdout:
            self.run_ctl("user", "list", stdout=stdout)
            self.assertRegex(terminal.read(4096), rb"^USER +ACCOUNT +SHARD")

    def test_columns_line_up_behind_wide_characters(self):
        lines = self.server.ctl("user", "list", "example.test", "--table").stdout.splitlines()
        self.assertEqual((len(lines), len(set(map(columns, lines)))), (3, 1), lines)
        self.assertGreater(len(set(map(len, lines))), 1)

    def test_output_that_is_lost_fails_the_command(self):
        reader, writer = os.pipe()
        os.close(reader)
        with open("/dev/full", "w") as full, open(writer, "w") as closed:
            self.assertIn("could not be written", self.run_ctl("status", "--json", stdout=full).stderr)
            for argv in ["help"], ["user", "list"], ["user", "list", "--table"], ["queue", "status"], ["backup", "-"]:
                self.assertEqual([self.run_ctl(*argv, stdout=out).returncode for out in (full, closed)], [1, 1], argv)

    def test_a_closed_pipe_is_silent_whatever_the_size_of_the_output(self):
        reader, writer = os.pipe()
        os.close(reader)
        with open(writer, "w") as closed:
            for buffering in "-o0", "-oL", "-o4096":  # The last write fails before the output is closed, or when it is.
                for argv in ["user", "list"], ["user", "list", "--json"], ["queue", "status"]:
                    r = subprocess.run(["stdbuf", buffering, self.server.program, "ctl", "--data", self.server.data, *argv], stdout=closed,
                                       stderr=subprocess.PIPE, text=True, timeout=pillarbox.CTL_S, env=WITH_PRELOAD)
                    self.assertEqual((r.returncode, r.stderr), (1, ""), (buffering, argv))

    def test_a_list_that_breaks_off_is_no_json(self):
        proxy = rpc_proxy.Proxy(self.rpc)
        self.addCleanup(proxy.stop)
        passing = rpc_proxy.Link.reply

        def refuse_the_aliases(link, reply):
            passing(link, reply.with_status(1) if rpc_wire.method_of(reply.frame) == DIRECTORY_LIST else reply)
        self.addCleanup(setattr, rpc_proxy.Link, "reply", passing)
        rpc_proxy.Link.reply = refuse_the_aliases
        for argv in ["identity", "list", A], ["user", "show", A]:
            r = self.run_ctl(*argv, "--json", where=["--node", f"tcp://127.0.0.1:{proxy.port}"])
            self.assertEqual((r.returncode, A in r.stdout), (1, True), r)
            self.assertRaises(ValueError, json.loads, r.stdout)


class Users(Ctl):
    settings = {"storage.undelete_retention": "1 h"}

    def counts(self, user):
        return {m["mailbox"]: m["messages"] for m in self.ask("user", "show", user)["mailboxes"] if m["messages"]}

    def test_show_has_what_support_needs(self):
        user = self.server.add_user("shown", "--quota", "2000")
        octets = mail.made(1)
        client = self.imap(user)
        self.append(client, "01-Jan-2020", "Sent", octets)
        self.append(client, "01-Jan-2019", "Sent", octets)
        for command in [f"mail expunge {user} --before 2019-06-01", f"alias add near@example.test {user}", "alias add far@example.test near@example.test",
                        "alias add other@example.test x@y.test", f"alias add --forward {user} {user} home@y.test", f"identity add {user} @z.test",
                        f"limit set {user} --messages-day 7", f"queue hold --account {user} --reason stolen"]:
            self.server.ctl(*command.split())
        send(self.submission(user), "a@one.test", "b@one.test")
        shown = eventually(lambda: (s := self.ask("user", "show", user.upper()))["sessions"] and s, "the sessions")
        listed, = (u for u in self.ask("user", "list") if u["user"] == user)
        wanted = dict(listed, disabled=False, password_scheme="ARGON2ID", password_imported=False, used_bytes=len(octets), quota_bytes=2000,
                      used_messages=1, quota_messages=0, percent=len(octets) // 20, kept_bytes=len(octets), kept_messages=1, identities=["@z.test"],
                      held="stolen", queued_recipients=2, text_index=True)
        self.assertEqual({key: shown[key] for key in wanted}, wanted)
        self.assertEqual(sorted(shown["forward"]), ["home@y.test", user])
        self.assertEqual(sorted(a["alias"] for a in shown["aliases"]), ["far@example.test", "near@example.test"])
        self.assertIn({"mailbox": "Sent", "messages": 1, "unseen": 1, "bytes": len(octets)}, shown["mailboxes"])
        self.assertIn({"scope": "each", "limit": "messages_day", "used": 0, "max": 7, "set_by": user}, shown["limits"])
        self.assertEqual(shown["sessions"][0]["user"], user)
        self.assertIn(f"leads to {user}", self.fails(1, "user", "show", "far@example.test"))

    def test_usage_sorts_filters_and_sums_over_many_pages(self):
        self.server.ctl("domain", "add", "many.test", "--no-dkim")
        self.server.ctl("user", "add-many", "many.test", "1100", stdin="pw\n")
        for name, sizes, quota in [("u0007", [9000], ["0"]), ("u0600", [600, 600, 600], ["0", "3"]), ("u1100", [3000], ["4KiB"])]:
            for size in sizes:
                self.deliver(f"{name}@many.test", mail.made(1, size))
            self.server.ctl("user", "quota", f"{name}@many.test", *quota)

        def names(*options):
            return [u["user"][:5] for u in self.ask("user", "usage", "many.test", *options)["users"]]
        report = self.ask("user", "usage", "many.test")
        self.assertEqual([u["user"] for u in report["users"]], [u["user"] for u in self.ask("user", "list", "many.test")])
        self.assertEqual((report["total_users"], report["total_used_messages"]), (1100, 5))
        self.assertEqual(report["total_used_bytes"], sum(self.ask("user", "quota", f"{n}@many.test")["used_bytes"] for n in ("u0007", "u0600", "u1100")))
        self.assertEqual(names("--sort", "size")[:4], ["u0007", "u1100", "u0600", "u0001"])
        self.assertEqual(names("--sort", "messages")[:3], ["u0600", "u0007", "u1100"])
        self.assertEqual(names("--over", "0%", "--sort", "percent"), ["u0600", "u1100"])
        self.assertEqual((names("--over", "100%"), names("--over", "8KiB")), (["u0600"], ["u0007"]))
        self.assertEqual(self.ask("user", "usage", "u0600@many.test")["total_used_messages"], 3)

    def test_expunge_takes_old_mail_in_steps_and_undelete_brings_it_back(self):
        user = self.new_user("old")
        client = self.imap(user, "INBOX")
        self.append(client, "31-Dec-2023")
        for _ in range(11):
            self.ok(client.copy("1:*", "INBOX"))
            client.noop()
        self.append(client, "02-Jan-2024")
        self.append(client, "01-Jan-1965", "Archive")
        watching = self.imap(user, "INBOX")
        size = len(mail.made(1))
        rows = [{"mailbox": "Archive", "messages": 1, "bytes": size, "left": 0}, {"mailbox": "INBOX", "messages": 2048, "bytes": 2048 * size, "left": 1}]
        for options, left in (["--dry-run"], {"INBOX": 2049, "Archive": 1}), ([], {"INBOX": 1}):
            r = self.server.ctl("mail", "expunge", user, "--before", "2024-01-01T12:00Z", "--json", *options)
            self.assertEqual((sorted(json.loads(r.stdout)["mailboxes"], key=str), r.stderr, self.counts(user)), (rows, "", left))
        eventually(lambda: watching.noop() and len(watching.untagged_responses.get("EXPUNGE", [])) == 2048, "the session to be told")
        steps = [f"messages={n} mailbox=INBOX" for n in (1049, 49, 1)]
        eventually(lambda: [line["after"] for line in audit_lines(self.server.processes[0].log())
                            if line["subject"] == user and "INBOX" in line["after"]] == steps, "a line for each step")
        self.server.ctl("account", "undelete", user)
        self.assertEqual(self.counts(user), {"INBOX": 2049, "Archive": 1})

    def test_expunge_knows_which_date_and_which_mailbox_count(self):
        user = self.new_user("dates")
        client = self.imap(user)
        for mailbox in "INBOX", "Trash":
            self.append(client, "01-Jan-2020", mailbox)
        self.deliver(user, b"Date: Mon, 1 Jan 2001 10:00:00 +0000\r\n\r\nnew\r\n")
        for options, gone in (["30d", "--saved"], 0), (["2020-01-01T12:00Z"], 0), (["2020-01-01T12:00:01Z", "--mailbox", "inbox"], 1):
            self.assertEqual(self.ask("mail", "expunge", user, "--before", *options)["total_messages"], gone, options)
        for unclear in "01/02/2024", "24-01-02", "2024-02-30", "6m", "30", "0", "", "yesterday", "2999-01-01", f"@{int(time.time() * 1000)}":
            self.fails(2, "mail", "expunge", user, "--before", unclear)
        self.assertIn("no such mailbox", self.fails(1, "mail", "expunge", user, "--before", "0d", "--mailbox", "Nowhere"))
        self.assertEqual(self.counts(user), {"INBOX": 1, "Trash": 1})

    def test_the_pages_commands_run_as_they_stand(self):
        self.new_user("alice")
        self.append(self.imap("alice"), "01-Jan-2020")
        with open(os.path.join(pillarbox.ROOT, "deploy", "docs", "operating", "ctl.md")) as f:
            page = f.read()
        with open(os.path.join(pillarbox.ROOT, "deploy", "docs", "operating", "expunge.md")) as f:
            page += f.read().partition("\n## Removing old mail once")[2]
        with open(os.path.join(pillarbox.ROOT, "deploy", "docs", "operating", "sieve.md")) as f:
            page += f.read().partition("\n## ")[0]
        for name, text in ("rules.sieve", "keep;\n"), ("message.eml", "Subject: x\n\nx\n"):
            with open(os.path.join(self.server.folder, name), "w") as f:
                f.write(text)
        env = dict(os.environ, PILLARBOX_DATA_DIR=self.server.data, PATH=os.path.dirname(self.server.program) + ":" + os.environ["PATH"])
        script = "\n".join(re.findall(r"(?m)^    (pillarbox .*)$", page))
        r = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", script], env=env, cwd=self.server.folder, capture_output=True, text=True,
                           timeout=pillarbox.CTL_S)
        self.assertEqual((r.returncode, r.stderr), (0, ""))
        self.assertIn("1 of 1 messages are back", r.stdout)
        shown = json.loads(re.search(r"(?s)```json(.*?)```", page)[1])
        line, = (line for line in audit_lines(self.server.processes[0].log()) if (line["verb"], line["subject"]) == ("user quota", A))
        self.assertEqual((list(line), line["before"], line["after"]), (list(shown), shown["before"], shown["after"]))
        table = page[page.index("## Show a user's details"):page.index("## Who uses")]
        named = {name for row in re.findall(r"(?m)^\| (`.*?) \|", table) for name in re.findall(r"`(\w+)`", row)}
        self.assertEqual(named, set(self.ask("user", "show", A)))


class NothingKept(Ctl):
    settings = {"storage.undelete_retention": "0"}

    def test_expunge_says_when_mail_cannot_come_back(self):
        user = self.new_user("gone")
        self.deliver(user, mail.made(1))
        self.assertIn("would be deleted permanently", self.server.ctl("mail", "expunge", user, "--before", "0d", "--dry-run").stderr)
        self.assertIn("were deleted permanently", self.server.ctl("mail", "expunge", user, "--before", "0d").stderr)


if __name__ == "__main__":
    case.main()
