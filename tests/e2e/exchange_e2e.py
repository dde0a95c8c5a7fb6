#!/usr/bin/env python3
"""Accounts move in from a server that estimates sizes, throttles, and has no master user. What customers would notice is said before the switch."""
# Covers: deploy/admin/migration/** deploy/admin/readers/protocols frontend/source

import itertools
import json
import re
import time

import case
import pillarbox
from exchange import ADMIN, NOT_CONNECTED, REPORT, SCOPE, SECRET, THROTTLED, Exchange
from moving_case import MovingCase, letter

NUMBERS = itertools.count()
MULTIPART = b'Content-Type: multipart/mixed;\r\n boundary="b"\r\n\r\n--b\r\n\r\nOne.\r\n--b\r\n\r\n--b--x\r\n--b--\r\n'


def without_last_line(text):
    return text[:text.rindex(b"\n", 0, -1) + 1]


class ExchangeCase(MovingCase):
    def setUp(self):
        self.inbox = {uid: letter(f"n{uid}", "Hello.\r\n" * 9) for uid in range(1, 21)}
        self.old = Exchange({"INBOX": self.inbox})
        self.addCleanup(self.old.close)
        self.name = f"user{next(NUMBERS)}"
        self.user = self.address(self.name)
        self.old.passwords = {self.user: "own: pw ", f"CORP\\{ADMIN}\\{self.name}": SECRET}

    def file(self, name, text):
        with open(f"{self.server.folder}/{name}", "w") as f:
            f.write(text)
        return f.name

    def master(self, *how, secret=SECRET):
        return ["--user", ADMIN, "--password-file", self.file("secret", secret), *(how or ("--login-format", "CORP\\%m\\%n"))]

    def add_source(self, *options, check=True):
        return self.server.ctl("source", "add", self.name, "--replace", "--imap", self.old.imap, "--tls", "off", *options, check=check)

    def begin(self, *options, password="{PLAIN}own: pw "):
        self.add_source(*options)
        row = json.dumps({"address": self.user, "password": password})
        self.server.ctl("account", "import", "-", "--format", "jsonl", "--source", self.name, stdin=row)
        self.server.passwords[self.user] = "own: pw "

    def run_verb(self, verb, *options, status=0):
        """The result, with the UIDs of the bodies that the source has sent for it."""
        self.old.bodies = []
        r = self.server.ctl(*verb.split(), self.user, "--json", *options, check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        for secret in SECRET, "own: pw", *self.old.tokens:
            self.assertNotIn(secret, r.stdout + r.stderr)
        result = json.loads(r.stdout)
        return {**result, "problems": str(result["problems"]), "notes": str(result["notes"]), "bodies": self.old.bodies}

    def assert_switches_whole(self, *options):
        self.assertEqual(self.run_verb("account switch", *options)["switched"], 1)
        self.assert_inbox_is_whole()

    def assert_inbox_is_whole(self):
        rows = self.ok(self.imap(self.user, "INBOX").fetch("1:*", "(BODY.PEEK[])"))
        self.assertEqual([row[1] for row in rows if isinstance(row, tuple)], list(self.inbox.values()))


class Sizes(ExchangeCase):
    def test_a_later_run_asks_for_no_body_and_the_account_switches(self):
        self.old.size = lambda uid, text: len(text) + (1234, -20, 0)[uid % 3]
        self.begin(*self.master())
        self.assertEqual(self.run_verb("mail import")["bodies"], list(self.inbox))
        self.old.commands, self.inbox[22] = [], letter("new")
        self.assertEqual(self.run_verb("mail import")["bodies"], [22])
        self.run_verb("mail compare")
        self.assert_switches_whole()
        self.assertEqual({c.split()[2] for c in self.old.commands if "BODY" in c}, {"22"})

    def test_a_size_may_change_after_a_fetch_and_later(self):
        self.old.size = lambda uid, text: len(text) + 500 * (uid not in self.old.bodies)
        self.begin(*self.master())
        self.run_verb("mail import")
        for error, asks in (0, False), (500, False), (77, True), (77, False):
            self.old.size, self.old.commands = lambda uid, text: len(text) + error, []
            result = self.run_verb("mail import")
            self.assertEqual((result["bodies"], result["removed"], "BODY" in str(self.old.commands)), ([], 0, asks), error)

    def test_a_body_that_was_cut_once_is_fetched_again(self):
        self.old.given = lambda uid, text: text[:-18] if uid == 7 and 7 not in self.old.bodies else text
        self.begin(*self.master(), "--estimated-sizes")
        self.assertRegex(self.run_verb("mail import", status=1)["problems"], "UID 7 may be cut short")
        self.old.given = lambda uid, text: text
        self.assertIn("another size than at the source: 1, the first with UID 7", self.run_verb("mail compare", status=1)["problems"])
        self.assertEqual(self.run_verb("mail import")["bodies"], [7])
        self.assert_switches_whole()

    def test_a_body_that_is_cut_each_time_is_no_estimate_unless_the_operator_says_so(self):
        self.begin(*self.master())
        for error, cut in (0, 18), (1234, 20):  # an exception among exact sizes; within a line
            self.old.size, self.old.given = lambda uid, text: len(text) + error, lambda uid, text: text[:-cut] if uid == 7 else text
            self.assertRegex(self.run_verb("account switch", status=1)["problems"], "UID 7 may be cut short.*--estimated-sizes")
        self.add_source(*self.master(), "--estimated-sizes")
        self.run_verb("account switch")

    def test_a_copy_stays_while_the_server_says_nothing_of_its_message(self):
        self.begin(*self.master())
        self.old.trouble = lambda command: "BAD Command Argument Error. 11" * ("[]<" in command)
        self.run_verb("mail import")
        self.old.size = lambda uid, text: len(text) + 9
        self.old.trouble = lambda command: "NO The requested item could not be read." * ("BODY" in command)
        result = self.run_verb("mail import", status=1)
        self.assertEqual((result["removed"], "does not say where the message ends" in result["problems"]), (0, True))

    def test_late_mail_is_stored_only_when_it_is_whole(self):
        self.begin(*self.master())
        self.run_verb("account switch")
        self.inbox[21] = letter("late", "One.\r\nTwo.")
        self.old.given = lambda uid, text: text if self.old.bodies else text[:-6]
        self.assertEqual(self.run_verb("mail import", "--late", status=1)["added"], 0)
        self.old.given = lambda uid, text: text
        self.assertEqual([self.run_verb("mail import", "--late")["added"] for _ in range(2)], [1, 0])
        self.assert_inbox_is_whole()

    def test_a_calendar_stops_the_switch_until_it_is_skipped(self):
        self.old.folders.update({"Calendar": {1: REPORT}, "Calendar/Birthdays": {1: REPORT}, "Calendars": {1: b"Received: x\r\n" + REPORT}})
        self.begin(*self.master())
        self.assertRegex(self.run_verb("account switch", status=1)["problems"], "Calendar: the message with UID 1 is left out.*--skip-folders")
        self.assertNotEqual(self.add_source("--skip-folders", "Calendar,inbox", check=False).returncode, 0)
        self.add_source(*self.master(), "--skip-folders", "Calendar, Tasks")
        self.assertIn("Calendar/Birthdays: its 1 items are not imported", self.run_verb("account switch")["notes"])
        self.assertEqual([n.split()[-1].strip(b'"') for n in self.ok(self.imap(self.user).list('""', "Cal*"))], [b"Calendars"])


class CutBodies(ExchangeCase):
    """The server cuts messages at a line end, and the same way each time."""

    def cut(self, *uids):
        self.old.given = lambda uid, text: without_last_line(text) if uid in uids else text

    def assert_named(self, uids, why, verbs=("mail import", "account switch")):
        for verb in verbs:
            problems = self.run_verb(verb, status=1)["problems"]
            self.assertEqual([int(uid) for uid in re.findall(r"UID (\d+) may be cut short", problems)], list(uids), problems)
            self.assertIn(why, problems)

    def assert_repaired(self, uids):
        self.cut()
        self.assertEqual(self.run_verb("mail import")["bodies"], list(uids))
        self.assert_switches_whole()

    def test_exact_sizes_in_the_account_show_a_cut_in_any_folder(self):
        self.old.folders.update({"Alone": {30: letter("alone")}, "Scans": {uid: letter("scan") for uid in range(40, 70)}})
        self.old.size, uids = lambda uid, text: len(text), [30, 3, 7, 9, *range(40, 70)]
        self.cut(*uids)
        self.begin(*self.master())
        self.assert_named(uids, "--estimated-sizes")
        self.assert_repaired(uids)

    def test_a_multipart_must_be_closed_even_if_the_source_is_said_to_estimate(self):
        self.inbox[5] = self.inbox[7] = MULTIPART
        self.cut(7)
        self.begin(*self.master(), "--estimated-sizes")
        self.assert_named([7], "closing MIME boundary")
        self.assertIn("another size than at the source: 1, the first with UID 7", self.run_verb("mail compare", status=1)["problems"])
        self.assert_repaired([7])

    def test_bodystructure_shows_that_all_messages_are_cut(self):
        self.old.size, self.old.counts_text = lambda uid, text: len(text), True
        self.cut(*self.inbox)
        self.begin(*self.master())
        self.assert_named(self.inbox, "BODYSTRUCTURE counts more")
        self.assert_repaired(self.inbox)

    def test_one_open_multipart_shows_that_the_other_sizes_may_be_no_estimates(self):
        self.inbox[7], self.old.size = MULTIPART, lambda uid, text: len(text)
        self.cut(*self.inbox)
        self.begin(*self.master())
        self.assert_named(self.inbox, "closing MIME boundary")

    def test_late_mail_is_checked_against_the_account_too(self):
        self.old.size = lambda uid, text: len(text)
        self.begin(*self.master())
        self.run_verb("account switch")
        self.inbox[21] = letter("late", "One.\r\nTwo.")
        self.cut(21)
        self.assertEqual(self.run_verb("mail import", "--late", status=1)["added"], 0)
        self.cut()
        self.assertEqual(self.run_verb("mail import", "--late")["added"], 1)
        self.assert_inbox_is_whole()

    def test_small_folders_of_a_source_that_estimates_need_no_option(self):
        for errors in (1234,), (1234, -20, 0):
            self.setUp()
            self.old.folders.update({"Alone": {30: letter("alone")}, "Empty": {}, "Sent": {33: MULTIPART}})
            self.old.size, self.old.counts_text = lambda uid, text: len(text) + errors[uid % len(errors)], True
            self.begin(*self.master())
            self.assertEqual(self.run_verb("mail import")["bodies"], [30, *self.inbox, 33])
            self.old.commands = []
            self.assert_switches_whole()
            self.assertNotIn("BODY", str(self.old.commands))


class Throttling(ExchangeCase):
    def test_each_command_may_meet_each_trouble(self):
        troubles = [THROTTLED.format(1), NOT_CONNECTED, "BYE Session invalidated - AccessTokenExpired", "CUT", "NO Server Unavailable. 15"]
        for kind in "NAMESPACE", "LIST", "LSUB", "STATUS", "EXAMINE", "FETCH", "INTERNALDATE", "PEEK[])", "PEEK[]<":
            with self.subTest(kind):
                self.setUp()
                left = troubles[:3] if len(kind) % 2 else troubles[2:]
                self.begin(*self.master())
                self.old.trouble = lambda command: left.pop() if kind in command and left else ""
                self.assertEqual(self.run_verb("mail import")["bodies"], list(self.inbox))
                self.assertEqual(left, [])

    def test_the_suggested_time_is_waited_and_a_longer_one_ends_the_run(self):
        self.old.folders["Sent"] = {1: letter("sent")}
        self.begin(*self.master())
        self.old.trouble = lambda command: THROTTLED.format(299961) * ("BODY" in command)
        result = self.run_verb("account switch", status=1)
        self.assertRegex(result["problems"] + result["notes"], "Request is throttled.*--wait")
        self.assertEqual(sum("BODY" in c for c in self.old.commands), 2, "once before the hold, and once under it")
        asked = []

        def throttle(command):
            asked.extend([time.monotonic()] * ("BODY" in command))
            return THROTTLED.format(700) * ("BODY" in command and len(asked) == 1)
        self.old.trouble = throttle
        self.run_verb("mail import", "--wait", "500ms", status=1)
        asked.clear()
        self.assert_switches_whole()
        self.assertGreater(asked[1] - asked[0], 0.69)


class Logins(ExchangeCase):
    def test_the_users_own_password_comes_from_a_file(self):
        self.begin()
        self.assertIn("--passwords", self.run_verb("account switch", status=1)["problems"])
        for text, why in (f"{self.user} secret\n", "line 1 must have the form"), ("a@b:secret\n\nA@b:secret", "lines 1 and 3"), ("", "no password"):
            r = self.server.ctl("mail", "import", self.user, "--passwords", "-", stdin=text, check=False)
            self.assertEqual((r.returncode, why in r.stderr, "secret" in r.stderr), (1, True, False), r.stderr)
        wrong = self.run_verb("account switch", "--passwords", self.file("passwords", f"{self.user}:wrong\n"), status=1)
        self.assertIn("authenticated but not connected", wrong["problems"])
        passwords = "--passwords", self.file("passwords", f"# ours\r\nzoe@example.test:z\r\n{self.user.upper()}:own: pw \r\n")
        self.assertEqual(self.run_verb("mail import", *passwords)["added"], 20)
        self.run_verb("mail compare", "--octets", *passwords)
        self.assert_switches_whole(*passwords)

    def test_without_passwords_the_files_are_read_and_the_server_has_the_sessions(self):
        self.server.ctl("mail", "export", self.new_user("exported"), f"{self.server.folder}/{self.name}")
        self.begin("--maildir", f"{self.server.folder}/%n")
        self.run_verb("mail import")
        self.assertEqual(self.old.logins, [])
        self.imap(self.user, "INBOX")
        self.assertEqual(self.old.logins, [self.user])

    def test_a_wrong_password_that_the_source_answers_with_ok_logs_nobody_in(self):
        self.begin(*self.master(), password="*")
        self.assertRegex(str(self.wire_imap().ask(f"LOGIN {self.user} guessed")), "AUTHENTICATIONFAILED")
        self.imap(self.user, "INBOX")
        self.assertEqual(self.old.logins[-1], f"CORP\\{ADMIN}\\{self.name}")

    def test_a_login_format_must_name_the_user(self):
        for form, why in ("%m", "needs %u or %n"), ("%n%q", "the codes"), ("%n%", "the codes"):
            self.assertIn(why, self.add_source(*self.master("--login-format", form), check=False).stderr)
        self.assertIn("different domains", self.add_source(*self.master()).stderr)

    def test_an_applications_token_opens_the_import_and_the_sessions(self):
        by_token = "--token-url", self.old.token_url, "--token-scope", SCOPE
        self.assertIn("https://", self.add_source(*self.master("--token-url", "http://issuer.example.test/"), check=False).stderr)
        self.begin(*self.master(*by_token, secret="own: pw"))
        self.assertRegex(self.run_verb("mail import", status=1)["problems"], "no token for the source.*401.*invalid_client")
        self.assertNotIn("IMAP:", self.add_source(*self.master(*by_token), "--try", self.user).stderr)
        self.assertEqual(self.run_verb("mail import")["added"], 20)
        issued = self.old.issued
        self.imap(self.user, "INBOX").logout()
        self.imap(self.user, "INBOX").logout()
        self.assertEqual(self.old.issued, issued + 1)
        self.old.tokens.clear()
        self.imap(self.user, "INBOX").logout()
        self.assert_switches_whole()
        shown = self.server.ctl("source", "list", "--json").stdout + self.server.logs()
        self.assertEqual([text in shown for text in (self.old.token_url, SECRET, "xxxxxxxx")], [True, False, False])


class Notes(ExchangeCase):
    def test_what_the_customer_would_notice_is_said_and_stops_nothing(self):
        self.begin(*self.master())
        self.assertEqual(self.run_verb("mail import", "--dry-run")["notes"], "[]")
        self.server.ctl("alias", "add", f"{self.name}.alias@{pillarbox.DOMAIN}", self.user)
        for uid, field, to in (1, "X-Original-To", "-shop"), (2, "Delivered-To", "+list"), (3, "Delivered-To", ".alias"), (4, "Message-ID", "_1"):
            self.inbox[uid] = f"{field}: <{self.name}{to}@{pillarbox.DOMAIN}>\r\n".encode() + self.inbox[uid]
        self.server.ctl("user", "quota", self.user, "1000")
        r = self.server.ctl("vacation", "set", self.user, "--text", "Away.", "--json")
        self.assertEqual((json.loads(r.stdout)["active"], "are not sent yet" in r.stderr), (False, True))
        self.assertRegex(self.run_verb("mail import", "--dry-run")["notes"], "vacation reply does not run.*over its quota")
        for verb in ("mail import",), ("mail import", "--dry-run"), ("account switch",):
            notes = self.run_verb(*verb)["notes"]
            self.assertRegex(notes, f"{self.name}-shop@.*smtp.recipient_delimiter.*vacation reply does not run.*over its quota")
            self.assertEqual(notes.count("delimiter on the old server"), 1, notes)
        r = self.server.ctl("vacation", "show", self.user, "--json")
        self.assertEqual((json.loads(r.stdout)["active"], r.stderr), (True, ""))


class BelowTheLevel(ExchangeCase):
    settings = {"cluster.level_max": "9"}

    def test_no_estimate_is_stored_and_no_body_is_fetched_again(self):
        self.assertIn("older version", self.add_source(*self.master(), check=False).stderr)
        self.begin()
        passwords = "--passwords", self.file("passwords", f"{self.user}:own: pw ")
        self.run_verb("mail import", *passwords)
        self.old.commands = []
        self.assertEqual(self.run_verb("mail import", *passwords)["bodies"], [])
        self.assertEqual(sum("BODY" in c for c in self.old.commands), len(self.inbox))
        self.assert_switches_whole(*passwords)


if __name__ == "__main__":
    case.main()
