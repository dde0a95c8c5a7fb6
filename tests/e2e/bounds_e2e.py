#!/usr/bin/env python3
"""Keeps deploy/docs/operating/bounds.md true.

A row with a probe is tried at its limit and one beyond it. A row with a setting is compared with that key's default.
The other rows are expensive to reach or have no reply, and are compared with their constant in the source."""
# Covers: frontend/smtp/** frontend/imap/** frontend/pop3 frontend/managesieve

import itertools
import math
import pathlib
import re
import subprocess
from typing import NamedTuple

import case
import mail
import pillarbox

ROOT = pathlib.Path(__file__).resolve().parents[2]
UNITS = {"KiB": 1024, "MiB": 1024 * 1024, "days": 24 * 3600}
NUMBERS = itertools.count()
ALICE = "alice@example.test"
ACCEPTED = r"^(250|OK|\+OK|done)"

CONSTANTS = {
    "response to AUTH, without OAuth": ("frontend/smtp/cmd/auth.c", "AUTH_LINE_BYTES_MAX"),
    "header of mail from other servers": ("frontend/mail/spool/spooled_message.h", "SPOOLED_HEADER_BYTES_MAX"),
    "nesting of parts": ("proto/message/parser.c", "depth_max"),
    "parts of a message": ("proto/message/parser.c", "parts_max"),
    "boundary of a multipart": ("proto/message/content.h", "MSG_BOUNDARY_BYTES_MAX"),
    "password": ("frontend/auth/auth_attempt.h", "AUTH_PASSWORD_BYTES_MAX"),
    "folders of a user": ("storage/mailbox/tree.h", "TREE_NODES_MAX"),
    "subscriptions of a user": ("storage/mailbox/subscription.h", "SUBSCRIPTIONS_MAX"),
    "literals and URLs in one APPEND": ("frontend/imap/append/imap_append.c", "PARTS_MAX"),
    "folders in one ESEARCH": ("frontend/imap_syntax/imap_limits.c", "search_mailboxes_max"),
    "users with rights on one user's folders": ("proto/mail/rights.h", "RIGHTS_GRANTEES_MAX"),
    "users who share folders with one user": ("proto/mail/rights.h", "SHARE_POINTERS_MAX"),
    "name of a METADATA entry": ("proto/mail/metadata.h", "METADATA_NAME_BYTES_MAX"),
    "names and values in one SETMETADATA": ("proto/mail/metadata.h", "METADATA_REQUEST_BYTES_MAX"),
    "size of a folder's METADATA": ("proto/mail/metadata.h", "METADATA_FOLDER_BYTES_MAX"),
    "METADATA entries of a user": ("proto/mail/metadata.h", "METADATA_ACCOUNT_ENTRIES_MAX"),
    "size of a user's METADATA": ("proto/mail/metadata.h", "METADATA_ACCOUNT_BYTES_MAX"),
    "messages in a POP3 session": ("frontend/pop3/pop3_server.c", "messages_max"),
    "POP3 sessions of one user on a frontend, if each has the most messages": ("frontend/pop3/pop3_drop.h", "POP3_FULL_DROPS_MAX"),
    "size of all scripts of a user": ("proto/mail/script.h", "SCRIPTS_TEXT_BYTES_MAX"),
    "nesting of blocks and tests": ("frontend/sieve/syntax/syntax.h", "SIEVE_NESTING_MAX"),
    "variables of a script": ("frontend/sieve/engine/sieve_variables.h", "SIEVE_VARIABLES_MAX"),
    "value of a variable": ("frontend/sieve/engine/sieve_command.h", "SIEVE_VARIABLE_BYTES_MAX"),
    "included scripts": ("frontend/sieve/cmd/include.c", "INCLUDED_SCRIPTS_MAX"),
    "nesting of included scripts": ("frontend/sieve/cmd/include.c", "NESTED_SCRIPTS_MAX"),
    "actions of a run": ("frontend/sieve/sieve_limits.c", "actions"),
    "notifications of a run": ("frontend/sieve/sieve_limits.c", "notifications"),
    "Received fields of a redirected message": ("frontend/sieve/cmd/redirect.c", "RECEIVED_FIELDS_MAX"),
    "local part of a hosted address": ("storage/directory/directory.h", "DIR_LOCAL_BYTES_MAX"),
    "members of a list": ("storage/directory/directory.h", "DIR_LIST_MEMBERS_MAX"),
    "targets of a forward that an administrator sets with `alias add`": ("storage/directory/directory.h", "DIR_TARGETS_MAX"),
    "rules of a user": ("deploy/admin/verbs/sieve/rule_script.h", "RULES_MAX"),
    "blocked and allowed senders of a user": ("proto/settings/setting_kind.h", "SETTING_BYTES_MAX"),
    "application passwords of a user": ("proto/mail/login.h", "APP_PASSWORDS_MAX"),
}

# Each probe gets the test and a size, and returns the server's reply.
PROBES = {
    "size of a message": lambda t, n: t.smtp_says(f"MAIL FROM:<> SIZE={n}"),
    "SMTP command line": lambda t, n: t.smtp_says("NOOP ".ljust(n - 2, "x")),
    "local part of an address": lambda t, n: t.smtp_says(f"MAIL FROM:<{'x' * n}@far.test>"),
    "ENVID parameter": lambda t, n: t.submission_says(f"MAIL FROM:<> ENVID={'x' * n}"),
    "ORCPT parameter": lambda t, n: t.submission_says("MAIL FROM:<>", f"RCPT TO:<{ALICE}> ORCPT={'rfc822;'.ljust(n, 'x')}"),
    "recipients of a transaction": lambda t, n: t.smtp_says("MAIL FROM:<>", *[f"RCPT TO:<{ALICE}>"] * n),
    "Received fields": lambda t, n: t.smtp_says(*transaction("Received: by a\r\n" * n)),
    "addresses in From of a submission": lambda t, n: t.submission_says(*transaction(f"From: {','.join([ALICE] * n)}\r\n")),
    "delay of scheduled mail": lambda t, n: t.submission_says(f"MAIL FROM:<{ALICE}> HOLDFOR={n}"),
    "IMAP command, with any number of keys, names and levels": lambda t, n: t.imap_says("SELECT INBOX", "SEARCH TO ".ljust(n - 3, "x")),
    "levels of a folder's name": lambda t, n: t.imap_says("CREATE " + "/".join("x" * n)),
    "one level of a folder's name": lambda t, n: t.imap_says("CREATE " + "x" * n),
    "folder name or LIST pattern in a command": lambda t, n: t.imap_says('LIST "" ' + "x" * n),
    "keywords of a folder": lambda t, n: t.imap_says(*(f"APPEND INBOX ({names}) {{1+}}\r\nx" for names in batches("k{}", n))),
    "length of a keyword": lambda t, n: t.imap_says(f"APPEND INBOX ({'x' * n}) {{1+}}\r\nx"),
    "messages in one APPEND": lambda t, n: t.imap_says("APPEND INBOX" + " {1+}\r\nx" * n),
    "folder names and groups in NOTIFY": lambda t, n: t.imap_says(f"NOTIFY SET (mailboxes ({' '.join(batches('f{}', n - 1))}) (MailboxName))"),
    "value of a METADATA entry": lambda t, n: t.imap_says(f"SETMETADATA INBOX (/private/a {{{n}+}}\r\n{'x' * n})"),
    "METADATA entries of a folder": lambda t, n: t.imap_says(*(f"SETMETADATA INBOX ({some})" for some in batches('/private/e{} "x"', n))),
    "entries in one GETMETADATA": lambda t, n: t.imap_says(f"GETMETADATA INBOX ({' '.join(batches('/private/e{}', n))})"),
    "entries in one SETMETADATA": lambda t, n: t.imap_says(f"SETMETADATA INBOX ({' '.join(batches('/private/e{} NIL', n))})"),
    "keywords in one STORE": lambda t, n: t.imap_says("SELECT INBOX", f"UID STORE 1 -FLAGS ({' '.join(batches('k{}', n))})"),
    "keywords of an appended message": lambda t, n: t.imap_says(f"APPEND INBOX ({' '.join(batches('k{}', n))}) {{1+}}\r\nx"),
    "POP3 command line": lambda t, n: t.wire_pop3().ask("CAPA".ljust(n - 2)).decode(),
    "ManageSieve command after the login, without literals": lambda t, n: t.sieve_says('CHECKSCRIPT "keep;'.ljust(n - 3) + '"'),
    "size of a script": lambda t, n: t.sieve_says(f'PUTSCRIPT "a" {{{n}+}}\r\n' + "keep;".ljust(n)),
    "scripts of a user": lambda t, n: t.sieve_says(*(f'PUTSCRIPT "s{i}" "keep;"' for i in range(n))),
    "name of a script": lambda t, n: t.sieve_says(f'PUTSCRIPT "{"x" * n}" "keep;"'),
    "targets of `forward set`": lambda t, n: t.ctl_says("forward", *(f"t{i}@far.test" for i in range(n))),
    "text in a rule": lambda t, n: t.ctl_says("rule", "a", "--flag", "yes", "--subject", "x" * n),
    "text of a vacation reply": lambda t, n: t.ctl_says("vacation", "--text", "x" * n),
}


class Row(NamedTuple):
    limit: str
    beyond: str
    setting: str

    def number(self) -> int:
        digits, _, unit = self.limit.partition(" ")
        return int(digits) * UNITS.get(unit, 1)


def rows_of_page() -> dict[str, Row]:
    text = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", (ROOT / "deploy/docs/operating/bounds.md").read_text())
    rows = re.findall(r"(?m)^\| ([^|]*) \| (\d[^|]*) \| ([^|]*) \|([^|]*)\|", text)
    return {what: Row(limit.replace(",", ""), beyond, setting.strip(" `")) for what, limit, beyond, setting in rows}


def transaction(header: str) -> list[str]:
    return ["MAIL FROM:<>", f"RCPT TO:<{ALICE}>", "DATA", header + "\r\nText\r\n."]


def batches(form: str, n: int) -> list[str]:
    """`n` numbered words, in groups that one command can have."""
    return [" ".join(map(form.format, range(first, min(first + 200, n)))) for first in range(0, n, 200)]


class Bounds(case.ServerCase):
    users = ("alice",)
    rows = rows_of_page()

    def somebody(self):
        return self.new_user(f"user{next(NUMBERS)}")

    def smtp_says(self, *commands):
        client = self.wire_smtp()
        return [client.ask(command) for command in commands][-1][1][0]

    def submission_says(self, *commands):
        client = self.submission("alice")
        for command in commands:
            client.send(command + "\r\n")
            code, text = client.getreply()
        return f"{code} {text.decode()}"

    def imap_says(self, *commands):
        client = self.wire_imap(self.somebody())
        return " ".join([client.ask(command) for command in commands][-1][:2])

    def sieve_says(self, *commands):
        client = self.managesieve(self.somebody())
        for command in commands:
            client.send(command + "\r\n")
            reply = client.reply()
        return f"{reply.status} ({reply.code})"

    def ctl_says(self, noun, *arguments):
        result = self.server.ctl(noun, "set", self.somebody(), *arguments, check=False)
        return result.stderr if result.returncode else "done"

    def test_every_row_is_checked(self):
        self.assertEqual(set(self.rows), {*PROBES, *CONSTANTS, *(what for what, row in self.rows.items() if row.setting)})

    def test_a_limit_can_be_reached_and_one_more_gets_its_reply(self):
        for what, probe in PROBES.items():
            with self.subTest(what):
                row = self.rows[what]
                self.assertRegex(probe(self, row.number()), ACCEPTED)
                self.assertIn(row.beyond.split("`")[1], probe(self, row.number() + 1))

    def test_settings_have_these_defaults(self):
        defaults = subprocess.run([pillarbox.binary(), "config"], capture_output=True, text=True, check=True).stdout.splitlines()
        self.assertEqual([row for row in self.rows.values() if row.setting and f"{row.setting}: {row.limit}" not in defaults], [])

    def test_constants_have_these_values(self):
        for what, (path, name) in CONSTANTS.items():
            with self.subTest(what):
                value = re.findall(rf"\b{name} (?:= )?\(?(\d+(?: \* \d+)*)", (ROOT / path).read_text())[-1]
                self.assertEqual(math.prod(map(int, value.split("*"))), self.rows[what].number())

    def test_port_25_accepts_mail_with_a_longer_envid_or_orcpt(self):
        self.assertRegex(self.smtp_says(f"MAIL FROM:<> ENVID={'x' * 500}", f"RCPT TO:<{ALICE}> ORCPT=rfc822;{'x' * 600}"), ACCEPTED)
        for what in "ENVID parameter", "ORCPT parameter":
            self.assertIn("port 25 ignores", self.rows[what].beyond)

    def test_list_finds_the_longest_folder_name(self):
        client = self.wire_imap(self.somebody())
        name = "/".join(["x" * 255] * 16)
        client.must(f"CREATE {name}")
        for pattern in name, name[:-255] + "%":
            self.assertEqual(len(client.must(f'LIST "" {pattern}')), 1)


class Errors(case.ServerCase):
    users = ("alice",)
    settings = {"smtp.errors_max": "2", "smtp.recipients_max": "2"}
    unknown = ["gone@example.test", "left@example.test"]

    def test_errors_do_not_add_up_over_the_messages_of_a_connection(self):
        client = self.smtp()
        for n in range(3):
            self.assertEqual(list(client.sendmail("", [self.unknown[0], ALICE], mail.made(n))), self.unknown[:1])

    def test_unknown_recipients_do_not_keep_a_message_from_the_known_ones(self):
        for client, recipients in (self.smtp(), [ALICE, *self.unknown]), (self.submission("alice"), [*self.unknown, ALICE]):
            self.assertEqual(list(client.sendmail("", recipients, mail.made(0, author=ALICE))), self.unknown)

    def test_a_client_that_keeps_naming_unknown_recipients_is_disconnected(self):
        for recipients, codes in (self.unknown, [550, 421]), ([ALICE, *self.unknown * 2], [250, 550, 550, 550, 421]):
            client = self.wire_smtp()
            client.ask("MAIL FROM:<>")
            self.assertEqual([client.ask(f"RCPT TO:<{to}>")[0] for to in recipients], codes)


if __name__ == "__main__":
    case.main()
