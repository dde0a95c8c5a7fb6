#!/usr/bin/env python3
"""A user's vacation reply beside scripts and forwards (deploy/docs/operating/vacation.md)."""
# Covers: frontend/sieve/compose frontend/sieve_host deploy/admin/verbs/sieve frontend/sieve/calls

import concurrent.futures
import email
import email.policy
import json
import time

import case
from pillarbox import DOMAIN
from sending import transact
from sieve_e2e import SieveCase, fresh, note

TEXT = 'I am "away" \\ until ${monday}, ${hex:41}.\n.\n..\r\n"; discard; stop; #\nGrüße'
SUBJECT = 'Away "${x}" =?utf-8?q?plain?= \\'


class VacationCase(SieveCase):
    settings = {"storage.undelete_retention": "1 d", **case.NO_WARNINGS}

    def away(self, *options, script=None):
        """A new user. No frontend has heard of the user, so there is nothing to wait for."""
        user = self.new_user(fresh(DOMAIN)) if script is None else self.ruled(script)
        self.server.ctl("vacation", "set", user, "--subject", "Away", "--text", "Back on Monday.", *options)
        return user

    def write(self, user, sender=None, fields=""):
        sender = sender or fresh()
        self.deliver(user, note(user, fields, sender), sender)
        return sender

    def replies(self, sender):
        return [email.message_from_bytes(m.data, policy=email.policy.default) for m in self.left(sender)]

    def subjects(self, *senders):
        self.wait_queued([])
        return [[email.message_from_bytes(m.data)["Subject"] for m in self.remote.messages_to(sender)] for sender in senders]


class Answers(VacationCase):
    def test_the_reply_has_the_users_text_and_goes_to_each_sender_once(self):
        user = self.new_user(fresh(DOMAIN))
        self.server.ctl("vacation", "set", user, "--subject", SUBJECT, "--text", TEXT)
        sender = self.write(user)
        self.write(user, sender)
        reply, = self.replies(sender)
        self.assertEqual((reply["Subject"], reply["From"], reply["Auto-Submitted"]), (SUBJECT, user, "auto-replied"))
        self.assertEqual(reply.get_content().splitlines(), TEXT.splitlines())
        self.assertEqual(self.where(user), {"INBOX": 2})
        self.assertEqual(self.server.ctl("sieve", "list", user).stdout, "")

    def test_the_users_own_rules_hold_and_add_no_second_reply(self):
        user = self.away(script='''require ["vacation", "fileinto", "reject"];
            if header :is "X-Do" "reject" { reject "not here"; stop; }
            if header :is "X-Do" "junk" { fileinto "Junk"; stop; }
            vacation :subject "Own" "text"; fileinto "Archive";''')
        rejected = fresh()
        self.assertRegex(transact(self.lmtp(), rejected, [user], note(user, "X-Do: reject\r\n", rejected)), "^550 .*not here")
        self.assertEqual(self.subjects(self.write(user), self.write(user, fields="X-Do: junk\r\n"), rejected), [["Away"], [], []])
        self.assertEqual(self.where(user), {"Archive": 1, "Junk": 1})

    def test_a_forward_without_a_copy_answers_once_and_forwards_each_message_once(self):
        user, target, sender = self.away(script="discard;"), fresh(), fresh()
        self.server.ctl("forward", "set", user, target, "--keep-copy", "no")
        clients = [self.smtp(), self.smtp(), self.lmtp(), self.lmtp()]
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            list(pool.map(lambda client: client.sendmail(sender, [user], note(user, author=sender)), clients))
        self.assertEqual(self.subjects(sender, target), [["Away"], ["a note"] * len(clients)])
        self.assertEqual(self.where(user), {})


class Limits(VacationCase):
    def test_aliases_are_answered_and_lists_bounces_and_junk_are_not(self):
        for keep_copy in "yes", "no":
            user, alias, target, blocked = self.away(), fresh(DOMAIN), fresh(), fresh()
            self.server.ctl("alias", "add", alias, user)
            self.server.ctl("forward", "set", user, target, "--keep-copy", keep_copy)
            self.server.ctl("sender", "block", user, blocked)
            reply, = self.replies(self.write(alias))
            self.assertEqual(reply["From"], alias)
            bouncer, hidden = fresh(), fresh()
            self.deliver(user, note(user, author=bouncer), "")
            self.deliver(user, note("other@far.test", author=hidden), hidden)
            silent = [self.write(user, fields=f"{field}\r\n") for field in ("List-Id: <a.far.test>", "Auto-Submitted: auto-replied")]
            self.assertEqual(self.subjects(bouncer, hidden, self.write(user, blocked), *silent), [[]] * 5, keep_copy)
            self.assertEqual(len(self.left(target)), 5)  # The mail of the blocked sender is not forwarded.

    def test_it_answers_only_while_it_is_enabled_and_within_its_times(self):
        now = int(time.time())
        users = [self.away(*options, script='require "vacation"; vacation :subject "Own" "text";') for options in (
            ("--from", f"@{now - 3600}", "--until", f"@{now + 3600}"), ("--from", f"@{now + 3600}"), ("--until", f"@{now - 1}"), ("--enabled", "no"))]
        self.assertEqual(self.subjects(*map(self.write, users)), [["Away"], ["Own"], ["Own"], ["Own"]])

    def test_global_scripts_keep_spam_from_being_answered(self):
        for name in "before", "after":
            domain = f"{name}.test"
            self.server.add_domain(domain)
            self.server.ctl("sieve", "put", domain, "--name", name, "--no-wait", stdin='require "fileinto"; if exists "X-Spam" { fileinto "Junk"; }')
            for keep_copy in "yes", "no":
                user = self.new_user(fresh(domain))
                self.server.ctl("vacation", "set", user, "--text", "Away.")
                self.server.ctl("forward", "set", user, fresh(), "--keep-copy", keep_copy)
                self.assertEqual(self.subjects(self.write(user, fields="X-Spam: yes\r\n"), self.write(user)), [[], ["Auto: a note"]], (name, keep_copy))

    def test_a_colleague_gets_the_reply_of_a_user_who_forwards_to_a_third(self):
        user, deputy, colleague = self.away(), self.new_user(fresh(DOMAIN)), self.new_user(fresh(DOMAIN))
        self.server.ctl("forward", "set", user, deputy, "--keep-copy", "no")
        self.submission(colleague).sendmail(colleague, [user], note(user, author=colleague))
        self.assertEqual([m["Subject"] for m in self.stored(colleague, 1) + self.stored(deputy, 1)], ["Away", "a note"])
        self.assertEqual(self.where(user), {})

    def test_a_full_mailbox_stops_neither_the_forward_nor_the_reply(self):
        user, target = self.away(), fresh()
        self.server.ctl("forward", "set", user, target, "--keep-copy", "no")
        self.fill(user)
        self.assertEqual(self.subjects(self.write(user), target), [["Away"], ["a note"]])

    def test_a_sender_who_has_to_retry_gets_one_reply(self):
        user, deputy, sender = self.away(), self.fill(self.new_user(fresh(DOMAIN))), fresh()
        self.server.ctl("forward", "set", user, deputy, "--keep-copy", "no")
        message = note(user, author=sender)
        self.assertRegex(transact(self.lmtp(), sender, [user], message), "^[45]52")
        self.server.ctl("user", "quota", deputy, "0")
        self.deliver(user, message, sender)
        self.assertEqual([self.subjects(sender), self.where(deputy)["INBOX"]], [[["Away"]], 1])

    def test_each_of_many_recipients_answers(self):
        self.server.add_domain("many.test")
        users = [f"u{n}@many.test" for n in range(100)]
        self.server.ctl("account", "import", "-", stdin="\n".join(json.dumps({"address": u, "password": "*", "vacation": {"text": "Away."}}) for u in users))
        sender = fresh()
        self.smtp().sendmail(sender, users, note(",\r\n ".join(users), author=sender))
        self.assertEqual(len(self.left(sender)), len(users))
        self.assertNotIn("sieve.problem", self.server.logs())

    def test_two_users_who_are_away_do_not_answer_each_others_replies(self):
        one, other = self.away(), self.away()
        self.submission(one).sendmail(one, [other], note(other, author=one))
        self.wait_queued([])
        self.assertEqual([self.where(one), self.where(other)], [{"INBOX": 1}, {"INBOX": 1}])


class Travels(VacationCase):
    def test_it_follows_the_account_and_not_the_name(self):
        user, renamed = self.new_user(fresh(DOMAIN)), fresh(DOMAIN)
        self.server.ctl("vacation", "set", user, "--subject", "Away", "--text", TEXT, "--until", "@4000000000")
        written = self.ask("vacation", "show", user)
        self.assertEqual(written, {"enabled": True, "subject": "Away", "text": TEXT, "from": None, "until": 4000000000, "active": True})
        self.server.ctl("account", "move", user, "--to-shard", str(self.ask("user", "show", user)["shard"] % 4 + 1))
        self.server.ctl("user", "rename", user, renamed, "--no-alias")
        self.assertEqual(self.ask("vacation", "show", self.new_user(user))["text"], "")
        self.server.ctl("user", "remove", renamed)
        self.server.ctl("user", "restore", renamed)
        self.assertEqual(self.ask("vacation", "show", renamed), written)
        self.assertEqual(self.subjects(self.write(renamed), self.write(user)), [["Away"], []])

    def test_an_export_has_it_and_an_import_replaces_it_only_with_update(self):
        user = self.away("--from", "@1000")
        written = self.ask("vacation", "show", user)
        line, = (line for line in self.server.ctl("account", "export", "--format", "jsonl").stdout.splitlines() if f'"{user}"' in line)
        copy = fresh(DOMAIN)
        self.server.ctl("vacation", "set", user, "--text", "Changed.")
        self.server.ctl("account", "import", "-", stdin=line + "\n" + line.replace(user, copy))
        self.assertEqual([self.ask("vacation", "show", name)["text"] for name in (user, copy)], ["Changed.", written["text"]])
        self.server.ctl("account", "import", "-", "--update", stdin=line)
        self.assertEqual([self.ask("vacation", "show", name) for name in (user, copy)], [written] * 2)
        for bad in {"text": "x", "days": 3}, {"text": "x", "subject": "a\nb"}, {"text": 1}:
            result = self.server.ctl("account", "import", "-", "--update", stdin=json.dumps({"address": user, "vacation": bad}), check=False)
            self.assertRegex(result.stderr, ":1: .*vacation")
        self.assertEqual(self.ask("vacation", "show", user), written)


if __name__ == "__main__":
    case.main()
