#!/usr/bin/env python3
"""What ctl prints and how it ends, for every verb of `ctl help`; `user show`, `user usage`, `mail expunge`; the commands of ctl.md."""

import json
import os
import pty
import re
import subprocess
import time
import unicodedata

import case
import mail
import older
import pillarbox
import ports
import rpc_proxy
import rpc_wire
from ctl_verbs import audit_lines, verb_of, verbs
from queue_case import QueueCase, eventually, send
from remote import Rule

A, WIDE = "alice@example.test", "名前q\u0301e\u0301@example.test"  # stored with é as one character
DIRECTORY_LIST = 129  # proto/rpc/method.h

# Each verb that names --json, with arguments that give it something to print. A new one needs an entry here.
SHOWING = ["account hashes", "account move --status", f"account undelete {A} --list", "alias list", "cluster status --shards", "dkim list", "domain dns example.test",
           "domain list", f"identity list {A}", "limit list", f"limit show {A}", "node list", "queue list", f"queue show --from {A}", "queue status",
           "public show", "report list", "balance status", "shard list", "shard split --status",
           "route list", "session list", "shard status", "status", "tls results", f"trace {A}", "user list", f"user quota {A}", f"user show {A}",
           "user usage", "user removed", "certificate list", "domain default-quota example.test", "domain dmarc example.test",
           f"mail expunge {A} --before 0d --dry-run",
           "index status", f"user index {A}", "domain relay example.test", "sender list", "client show 192.0.2.7",
           f"sieve list {WIDE}", f"sieve test {WIDE} {{file}}.eml"]
COUNTING = [f"queue {how} --to nobody@x.test" for how in ("bounce", "drop", "hold", "release", "retry")] + ["account import {file} --dry-run"]
EMPTY = {"account hashes", "account move", "certificate list", "report list", "tls results", "user removed"}  # lists that have no rows here
NO_TABLE = {"domain dns", "queue show"}
OF_NOBODY = ["account hashes nowhere.test", "user list nowhere.test", "alias list nowhere.test", "dkim list nowhere.test", "user usage nowhere.test",
             "limit show nowhere.test", "domain dns nowhere.test", "domain relay nowhere.test"] + [f"{verb} nobody@example.test" for verb in (
                 "user show", "user usage", "user quota", "identity list", "session list", "limit show", "account undelete --list", "mail expunge --before 1d",
                 "user index", "index status", "sender list", "sieve list", "sieve test")]


def columns(text):
    return sum(0 if unicodedata.combining(c) else 2 if unicodedata.east_asian_width(c) in "WF" else 1 for c in text)


def steady(text):
    """Without what changes from one call to the next."""
    return re.sub(r"(uptime +|log=\d+\.\.|\"since\": ?|since=|before\t)(?:[-\d]+ (?=\d\d:))?[\d:]+", r"\1", text)


def within(old, new):
    """Whether the new document has all of the old one."""
    if isinstance(old, dict):
        return all(key in new and (key in ("since", "before", "uptime_seconds") or within(value, new[key])) for key, value in old.items())
    if isinstance(old, list):
        return len(old) == len(new) and all(map(within, old, new))
    return old == new and type(old) is type(new)


class Ctl(QueueCase):
    def run_ctl(self, *argv, program=None, stdout=subprocess.PIPE, where=None):
        return subprocess.run([program or self.server.program, "ctl", *(where or ["--data", self.server.data]), *argv], stdin=subprocess.DEVNULL,
                              stdout=stdout, stderr=subprocess.PIPE, text=True, timeout=pillarbox.CTL_S)

    def append(self, client, date, mailbox="INBOX", octets=mail.made(1)):
        self.ok(client.append(mailbox, "", f'"{date} 12:00:00 +0000"', octets))


class Forms(Ctl):
    users = ("alice", WIDE)
    settings = {"storage.undelete_retention": "1 h"}

    @classmethod
    def setUpClass(cls):
        cls.rpc, peer = ports.block()[:2]
        cls.settings = {**cls.settings, "storage.listen": f"tcp://127.0.0.1:{cls.rpc}", "cluster.peer_listen": f"tcp://127.0.0.1:{peer}"}
        super().setUpClass()
        self = cls()
        cls.addClassCleanup(self.doCleanups)
        self.fill()

    def file(self):
        return os.path.join(self.server.folder, "accounts.csv")

    def fill(self):
        with open(self.file(), "w") as f:
            f.write("address,password\nnew@example.test,{PLAIN}secret\n")
        with open(self.file() + ".eml", "w") as f:
            f.write("Subject: =?utf-8?q?=1B[2J?=\n\nx\n")
        self.server.ctl("sieve", "put", WIDE, "--activate", "--no-wait",
                        stdin='require ["fileinto", "variables"]; if header :matches "subject" "*" { set "s" "${1}"; keep; }')
        self.remote.rules = [Rule("RCPT", '451 4.7.1 "later"')]
        client = self.submission("alice")
        send(client, "a@one.test", "b@one.test")
        client.quit()
        self.wait_queued(["a@one.test", "b@one.test"], "--state", "waiting")
        self.append(self.imap("alice"), "01-Jan-2020", octets=b'From: "A \\"B\\"" <a@b.test>\r\nSubject: =?utf-8?q?=1B[2J=09=E5=90=8D?=\r\n\r\nx\r\n')
        for command in [f"mail expunge {A} --before 1d", "domain add köln.test --no-dkim", f"alias add sales@köln.test {A} {WIDE}",
                        f"identity add {A} @x.test", "limit set example.test --messages-day 0 --messages-hour 9", "limit set --all --total --messages-day 99",
                        "route add out --to x.test,y.test --smarthost [::1]:9,127.0.0.1 --connections 2", f"queue hold --account {WIDE}",
                        f"sender block {WIDE} x.test", "shard transfer 1 1"]:
            self.server.ctl(*command.split())
        self.deliver("alice", mail.made(2))
        eventually(lambda: [s["protocol"] for s in self.ask("session", "list")] == ["imap"], "the session")

    def each(self, commands):
        known = verbs()
        return [(verb_of(command.split(), known), command.format(file=self.file()).split()) for command in commands]

    def test_every_list_and_show_has_json_and_is_walked(self):
        with_json = {verb for verb, args in verbs().items() if "--json" in args}
        self.assertEqual({verb for verb, _ in self.each(SHOWING + COUNTING)}, with_json)
        self.assertLessEqual({verb for verb in verbs() if verb.split()[-1] in ("list", "show", "status", "usage", "results")}, with_json)

    def test_json_is_one_document_with_numbers_as_numbers(self):
        for verb, argv in self.each(SHOWING + COUNTING):
            with self.subTest(verb):
                text = self.server.ctl(*argv, "--json").stdout
                self.assertEqual(bool(json.loads(text)), verb not in EMPTY)
                self.assertNotRegex(re.sub(r'"(site|cluster|id)":"\w+"', "", text), r'":"\d+"|[\x00-\x09\x0b-\x1f]')

    def test_a_terminal_gets_the_table_and_a_pipe_the_lines(self):
        for verb, argv in self.each(SHOWING):
            with self.subTest(verb):
                table = self.server.ctl(*argv, "--table").stdout
                self.assertNotRegex(table, r"[\x00-\x09\x0b-\x1f]| \n")
                self.assertEqual(table != self.server.ctl(*argv).stdout, verb not in EMPTY | NO_TABLE)
        ours, theirs = pty.openpty()
        with open(ours, "rb", buffering=0) as terminal, open(theirs, "wb") as stdout:
            self.run_ctl("user", "list", stdout=stdout)
            self.assertRegex(terminal.read(4096), rb"^USER +ACCOUNT +SHARD")

    def test_columns_line_up_behind_wide_characters(self):
        lines = self.server.ctl("user", "list", "example.test", "--table").stdout.splitlines()
        self.assertEqual((len(lines), len(set(map(columns, lines)))), (3, 1), lines)
        self.assertGreater(len(set(map(len, lines))), 1)

    def test_lines_and_json_are_those_of_the_release_before(self):
        program, why = older.build()
        if program is None:
            self.skipTest(why)
        help_before = subprocess.run([program, "ctl", "help"], capture_output=True, text=True, timeout=pillarbox.CTL_S).stdout
        config = os.path.join(self.server.folder, "known.yaml")  # the server's own note has keys that the older program refuses
        with open(config, "w") as f:
            f.writelines(f"{key}: {json.dumps(value)}\n" for key, value in self.server.settings.items()
                         if key != "managesieve.listen" or pillarbox.has_managesieve(program))
        for verb, argv in self.each(SHOWING + COUNTING):
            argv = [*argv, "--config", config]
            usage = re.search(rf"(?m)^  {verb}( .*)?$", help_before)
            with self.subTest(verb):
                if usage:
                    self.assertEqual(steady(self.server.ctl(*argv).stdout), steady(self.run_ctl(*argv, program=program).stdout))
                if usage and "--json" in usage[0]:
                    old, new = json.loads(self.run_ctl(*argv, "--json", program=program).stdout), self.ask(*argv)
                    if verb == "domain dns" and not pillarbox.has_managesieve(program):  # a new service has a new record
                        new = [record for record in new if not record["name"].startswith("_sieve._tcp.")]
                    self.assertTrue(within(old, new), (old, new))

    def test_output_that_is_lost_fails_the_command(self):
        reader, writer = os.pipe()
        os.close(reader)
        with open("/dev/full", "w") as full, open(writer, "w") as closed:
            for verb, argv in self.each(SHOWING + COUNTING):
                with self.subTest(verb):
                    r = self.run_ctl(*argv, "--json", stdout=full)
                    self.assertEqual(r.returncode, 1)
                    self.assertIn("could not be written", r.stderr)
            for argv in ["help"], ["user", "list"], ["user", "list", "--table"], ["queue", "list"], ["backup", "-"]:
                self.assertEqual([self.run_ctl(*argv, stdout=out).returncode for out in (full, closed)], [1, 1], argv)

    def test_an_unknown_option_is_never_a_name(self):
        for verb in verbs():
            with self.subTest(verb):
                self.assertIn("--nosuch: unknown option", self.fails(2, *verb.split(), "--nosuch"))
        for command in ["route remove -x", "user add --quota", "domain add --no-dkim --no-dkim", "user remove --json", "user list --json --table",
                        f"identity add {A} --to=a@x.test", f"mail expunge {A} --before 1d --mailbox --dry-run", f"account undelete {A} --json"]:
            self.fails(2, *command.split())

    def test_every_verb_fails_without_a_node(self):
        for verb, argv in self.each(SHOWING + COUNTING):
            with self.subTest(verb):
                r = self.run_ctl(*argv, "--json", where=["--data", self.server.folder])
                self.assertEqual(r.returncode, 1)
                self.assertIn("no node runs", r.stderr)

    def test_a_list_of_nobody_fails_and_prints_nothing(self):
        for command in OF_NOBODY:
            r = self.run_ctl(*command.split(), "--json")
            self.assertEqual((r.returncode, r.stdout), (1, ""), command)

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

    def test_bytes_that_are_not_utf8_leave_the_json_valid(self):
        password = os.path.join(self.server.folder, "password")
        with open(password, "w") as f:
            f.write("pw\n")
        self.server.ctl("route", "add", "bytes", "--to", "b.test", "--smarthost", "127.0.0.1:9", "--user", os.fsdecode(b"m\xfc"), "--password-file", password)
        self.addCleanup(self.server.ctl, "route", "remove", "bytes")
        self.assertEqual(self.ask("route", "list")[0]["smarthosts"][0]["user"], "m\ufffd")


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
        for option in "--over 90", "--over %", "--over 9x%", "--sort age":
            self.fails(2, "user", "usage", *option.split())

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
        table = page[page.index("## All about one user"):page.index("## Who uses")]
        named = {name for row in re.findall(r"(?m)^\| (`.*?) \|", table) for name in re.findall(r"`(\w+)`", row)}
        self.assertEqual(named, set(self.ask("user", "show", A)))


class NothingKept(Ctl):
    def test_expunge_says_when_mail_cannot_come_back(self):
        user = self.new_user("gone")
        self.deliver(user, mail.made(1))
        self.assertIn("will be gone for good", self.server.ctl("mail", "expunge", user, "--before", "0d", "--dry-run").stderr)
        self.assertIn("is gone for good", self.server.ctl("mail", "expunge", user, "--before", "0d").stderr)


if __name__ == "__main__":
    case.main()
