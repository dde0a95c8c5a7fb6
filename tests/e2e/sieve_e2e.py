#!/usr/bin/env python3
"""Users' scripts run on mail from SMTP, LMTP and submission. The examples are those of deploy/docs/operating/sieve.md."""
# Covers: frontend/sieve/** frontend/sieve_host

import concurrent.futures
import email
import itertools
import pathlib
import re

import case
import dkim_sign
import mail
from dkim_verify import chains, keys_of, verify
from dns_lab import DnsLab
from pillarbox import DOMAIN
from polling import eventually
from sending import SendingCase, chunked, transact

PAGE = pathlib.Path(__file__).parents[2] / "deploy/docs/operating/sieve.md"
LISTS, SPAM, FORWARD, HOLIDAY, DUPLICATES = re.findall(r"(?s)```sieve\n(.*?)```", PAGE.read_text())
STRANGER = "stranger@outside.test"
NUMBERS = itertools.count()


def note(to, fields="", author=STRANGER, body="Hello.\r\n"):
    return f"From: {author}\r\nTo: {to}\r\nSubject: a note\r\nMessage-ID: <{next(NUMBERS)}@outside.test>\r\n{fields}\r\n{body}".encode()


def fresh(domain="far.test"):
    return f"f{next(NUMBERS)}@{domain}"


class SieveCase(SendingCase):
    def ruled(self, script, *options, domain=DOMAIN):
        """A new user with this script. No frontend has heard of the user, so there is nothing to wait for."""
        user = self.server.add_user(fresh(domain), *options)
        self.server.ctl("sieve", "put", user, "--activate", "--no-wait", stdin=script)
        return user

    def where(self, user):
        """The number of messages in each folder that has some."""
        client = self.imap(user)
        rows = self.ok(client._simple_command("LIST", '""', "*", "RETURN", "(STATUS (MESSAGES))")) and client.response("STATUS")[1]
        found = (re.fullmatch(r'"?(.*?)"? \(MESSAGES (\d+)\)', row.decode()).groups() for row in rows)
        return {name: int(count) for name, count in found if count != "0"}

    def octets(self, user, folder="INBOX"):
        client = self.imap(user, folder)
        return [self.body_of(client, uid) for uid in self.uids(client)]

    def flags(self, user, folder):
        return set(re.search(r"FLAGS \((.*?)\)", self.ok(self.imap(user, folder).fetch("1", "FLAGS"))[0].decode())[1].split()) - {"\\Recent"}

    def left(self, address):
        """All that has left for an address, once the queue is empty."""
        self.wait_queued([])
        return self.remote.messages_to(address)

    def notices(self, user):
        found = [email.message_from_bytes(m) for m in self.octets(user) if b"Subject: a note\r\n" not in m.partition(b"\r\n\r\n")[0]]
        return [" ".join(m.get_payload(decode=True).decode().split()) for m in found]

    def metric(self, series):
        return int(re.search(rf"(?m)^{re.escape(series)} (\d+)$", self.server.get("/metrics")[1])[1])


class Filing(SieveCase):
    settings = case.NO_WARNINGS

    def test_lists_get_their_folders_by_each_of_the_three_ways_in(self):
        user, colleague = self.ruled(LISTS), self.new_user(fresh(DOMAIN))
        for client, sender in (self.smtp(), STRANGER), (self.lmtp(), STRANGER), (self.submission(colleague), colleague):
            client.sendmail(sender, [user], note(user, "List-Id: Our garden <Garden.lists.example.org>\r\n", sender))
        self.deliver(user, note(user))
        self.assertEqual(self.where(user), {"Lists/garden": 3, "INBOX": 1})
        self.server.await_log(rf"sieve\.run.*{user}.*fileinto Lists/garden")
        self.assertGreaterEqual(self.metric('pillarbox_sieve_actions_total{action="fileinto"}'), 3)

    def test_a_first_script_and_each_change_hold_for_the_next_message(self):
        user = self.new_user(fresh(DOMAIN))
        self.deliver(user, note(user))
        for folder in "Archive", "Trash":
            self.server.ctl("sieve", "put", user, "--activate", stdin=f'require "fileinto"; fileinto "{folder}";')
            self.deliver(user, note(user))
        self.server.ctl("sieve", "deactivate", user)
        self.deliver(user, note(user))
        self.assertEqual(self.where(user), {"INBOX": 2, "Archive": 1, "Trash": 1})

    def test_copies_have_their_flags_and_the_octets_that_came(self):
        user = self.ruled('require ["fileinto", "imap4flags", "mailbox"]; addflag "$Work \\\\Flagged"; fileinto :create "Bu\u0308ro"; keep :flags "";')
        spam = self.ruled(SPAM)
        large = mail.dense(1, 700_000)
        self.smtp().sendmail(STRANGER, [user, spam], b"X-Spam-Flag: YES\r\n" + large)
        self.assertEqual([self.flags(user, "Bu&Awg-ro"), self.flags(user, "INBOX"), self.flags(spam, "Junk")], [{"$Work", "\\Flagged"}, set(), {"\\Seen"}])
        self.assertTrue(self.octets(user, "Bu&Awg-ro")[0].endswith(large))
        self.assertEqual(self.where(spam), {"Junk": 1})

    def test_the_body_is_searched_to_its_end_and_as_it_is_stored(self):
        user = self.ruled('require ["body", "fileinto"]; if body :contains "needle" { fileinto "Archive"; }')
        hay = "hay " * 19 + "\r\n"
        self.deliver(user, note(user, body=hay * 20_000 + "needle\r\n"))
        self.deliver(user, note(user, body=hay * 20_000))
        binary = note(user, "MIME-Version: 1.0\r\nContent-Transfer-Encoding: binary\r\n", body="\0\r needle")
        self.assertRegex(chunked(self.lmtp(), STRANGER, user, binary, ["BODY=BINARYMIME"]), "^250")
        self.assertEqual(self.where(user), {"Archive": 2, "INBOX": 1})

    def test_a_keep_follows_the_detail_and_the_block_list_but_fileinto_does_not(self):
        user = self.ruled('require ["envelope", "subaddress", "fileinto"]; if envelope :detail "to" "urgent" { fileinto "INBOX"; }')
        self.server.ctl("sender", "block", user, "ads@shop.test")
        self.imap(user).create("Shop")
        self.deliver(user.replace("@", "+Shop@"), note(user))
        self.deliver(user.replace("@", "+urgent@"), note(user, author="ads@shop.test"))
        self.deliver(user, note(user, author="ads@shop.test"))
        self.assertEqual(self.where(user), {"Shop": 1, "INBOX": 1, "Junk": 1})

    def test_folders_are_found_by_their_id_and_by_the_names_of_other_servers(self):
        user = self.ruled("keep;")
        client = self.imap(user)
        self.ok(client.create("Lists/News"))
        found = re.search(r"MAILBOXID \((\w+)\)", self.ok(client.create("Old"))[0].decode())[1]
        self.ok(client.rename("Old", "New"))
        self.server.ctl("sieve", "put", user, stdin=f'require ["fileinto", "mailboxid"]; fileinto "INBOX.Lists.News"; fileinto :mailboxid "{found}" "Old";')
        self.deliver(user, note(user))
        self.assertEqual(self.where(user), {"Lists/News": 1, "New": 1})

    def test_a_script_reads_metadata_and_includes_others(self):
        user = self.ruled('require "include"; include "more";')
        self.server.ctl("sieve", "put", user, "--name", "more",
                        stdin='require ["mboxmetadata", "fileinto"]; if metadata "INBOX" "/private/comment" "away" { fileinto "Archive"; }')
        self.deliver(user, note(user))
        self.wire_imap(user).must('SETMETADATA INBOX (/private/comment "away")')
        self.deliver(user, note(user))
        self.assertEqual(self.where(user), {"INBOX": 1, "Archive": 1})

    def test_an_edited_header_is_that_users_alone_and_is_there_at_the_reply(self):
        script = 'require ["editheader", "fileinto"]; fileinto "Archive"; addheader "X-Mine" "yes"; deleteheader "X-Old"; keep;'
        editors, plain = [self.ruled(script) for _ in range(3)], self.new_user(fresh(DOMAIN))
        for size in 0, 300_000:
            self.smtp().sendmail(STRANGER, [*editors[1:], plain], b"X-Old: 1\r\n" + mail.dense(2, size + 600))
            self.deliver(editors[0], b"X-Old: 1\r\n" + mail.dense(2, size + 600))
        for user in editors:
            fields = mail.delivery_fields(user)
            for before, after in zip(self.octets(user, "Archive"), self.octets(user), strict=True):
                self.assertEqual(after, before.replace(b"X-Old: 1\r\n", b"").replace(fields, fields + b"X-Mine: yes\r\n"))
            self.assertEqual(self.where(user), {"Archive": 2, "INBOX": 2})
        self.assertEqual(self.octets(plain), [octets.replace(mail.delivery_fields(editors[1]), mail.delivery_fields(plain))
                                              for octets in self.octets(editors[1], "Archive")])

    def test_of_duplicates_one_is_kept_also_when_they_come_at_once(self):
        user = self.ruled(DUPLICATES)
        clients = [self.lmtp() for _ in range(8)]
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            for octets in [note(user) for _ in range(5)]:
                list(pool.map(lambda client: client.sendmail(STRANGER, [user], octets), clients))
        self.assertEqual(self.where(user), {"INBOX": 5})
        self.server.await_log("message not stored, at a Sieve script's request")

    def test_a_full_mailbox_does_none_of_the_actions_so_the_next_try_does_all(self):
        target, sender = fresh(), fresh()
        user = self.ruled(f'require ["duplicate", "copy", "vacation"]; if duplicate {{ discard; }} else {{ redirect :copy "{target}"; vacation "Away."; }}')
        self.fill(user)
        octets = note(user, author=sender, body="long " * 300 + "\r\n")
        self.assertRegex(transact(self.lmtp(), sender, [user], octets), "^452 4.2.2")
        self.assertEqual(self.left(target) + self.left(sender), [])
        self.server.ctl("user", "quota", user, "1000000")
        self.deliver(user, octets, sender)
        self.assertEqual((self.where(user), len(self.left(target)), len(self.left(sender))), ({"INBOX": 1, "Drafts": 1}, 1, 1))

    def test_a_full_mailbox_refuses_an_edited_copy_also_beside_other_recipients(self):
        user, other = self.fill(self.ruled('require "editheader"; addheader "X-Mine" "yes";')), self.new_user(fresh(DOMAIN))
        octets, lmtp = note(user, body="long " * 300 + "\r\n"), self.lmtp()
        self.assertRegex(transact(lmtp, STRANGER, [user, other], octets), "^452 4.2.2")
        self.assertEqual(lmtp.getreply()[0], 250)
        self.server.ctl("user", "quota", user, "3000")
        self.smtp().sendmail(STRANGER, [user, other], octets)
        self.assertEqual(self.where(user), {"INBOX": 1, "Drafts": 1})

    def test_a_problem_keeps_the_message_and_is_told_once(self):
        for script, told in ('require "fileinto";\nfileinto "Nowhere";', "line: 2.*no such folder.*Nowhere"), \
                            ('require ["ihave", "fileinto"];\nfileinto "Archive";\nerror "my fault";', "line: 3.*my fault"), \
                            (f'redirect "nobody@{DOMAIN}";', "no mail can be sent.*nobody@"), \
                            ('require ["editheader", "fileinto", "mailbox"];' + "".join(f'addheader "X" "{n}"; fileinto :create "F{n}";' for n in range(5)),
                             "cannot be carried out"):
            with self.subTest(told):
                user = self.ruled(script)
                for _ in range(3):
                    self.deliver(user, note(user))
                self.assertEqual(self.where(user), {"INBOX": 4})
                notice, = self.notices(user)
                self.assertRegex(notice, f"(?i){told}")

    def test_global_scripts_run_around_the_users_while_the_message_is_kept(self):
        self.server.add_domain("ruled.test")
        before = 'require ["fileinto", "imap4flags"]; if exists "X-Before" { fileinto "Junk"; }'
        self.server.ctl("sieve", "put", "ruled.test", "--name", "before", "--no-wait", stdin=before)
        self.server.ctl("sieve", "put", "ruled.test", "--name", "after", "--no-wait", stdin='require "fileinto"; fileinto "Trash";')
        user = self.ruled('require "fileinto"; if exists "X-User" { fileinto "Archive"; }', domain="ruled.test")
        without, elsewhere = self.new_user(fresh("ruled.test")), self.new_user(fresh(DOMAIN))
        for fields in "X-Before: 1\r\nX-User: 1\r\n", "X-User: 1\r\n", "":
            self.smtp().sendmail(STRANGER, [user, without, elsewhere], note(user, fields))
        self.assertEqual([self.where(u) for u in (user, without, elsewhere)], [{"Junk": 1, "Archive": 1, "Trash": 1}, {"Junk": 1, "Trash": 2}, {"INBOX": 3}])

    def test_outcomes_that_do_not_fit_into_one_request_are_all_done(self):
        words = " ".join(f"keyword-{n:02}-{'x' * 60}" for n in range(50))
        script = 'require ["fileinto", "mailbox", "imap4flags"];' + "".join(f'fileinto :create :flags "{words}" "F{n}";' for n in range(8))
        users = [self.ruled(script) for _ in range(10)]
        self.smtp().sendmail(STRANGER, users, mail.dense(3, 120_000))
        for user in users:
            eventually(lambda: self.where(user) == {f"F{n}": 1 for n in range(8)}, "all copies")
        self.assertEqual(len(self.flags(users[-1], "F7")), 50)

    def test_a_domain_that_idna_turns_into_no_name_is_a_problem(self):
        for domain in "\u00ad", "far.test\uff1e\u00a0x":
            user = self.ruled(f'redirect "a@{domain}";')
            self.deliver(user, note(user))
            self.assertEqual(self.where(user), {"INBOX": 2})
            self.assertIn("no mail can be sent", self.notices(user)[0])

    def test_a_full_mailbox_is_told_also_if_the_header_is_edited_after_a_redirect(self):
        target = fresh()
        user = self.fill(self.ruled(f'require "editheader"; redirect "{target}"; addheader "X-Sent-On" "yes"; keep;'))
        self.assertRegex(transact(self.lmtp(), STRANGER, [user], note(user)), "^452 4.2.2")
        self.assertEqual(self.left(target), [])

    def test_a_keep_needs_no_body_of_its_own_when_the_recipients_fill_the_request(self):
        user = self.ruled("keep;")
        imap, client = self.imap(user), self.lmtp()
        client.ehlo()
        client.mail(STRANGER)
        for taken in itertools.count():
            self.ok(imap.create(f"F{taken}"))
            if client.rcpt(user.replace("@", f"+F{taken}@"), ["NOTIFY=FAILURE", "ORCPT=rfc822;" + "x" * 400])[0] != 250:
                break
        uploaded = self.metric("pillarbox_upload_octets_total")
        replies = [client.data(mail.dense(4, 50_000))] + [client.getreply() for _ in range(taken - 1)]
        self.assertEqual(({code for code, _ in replies}, len(self.where(user))), ({250}, taken))
        self.assertLess(self.metric("pillarbox_upload_octets_total") - uploaded, 100_000)

    def test_scripts_that_need_more_parts_than_a_request_takes_do_not_refuse_the_message(self):
        script = 'require "enotify";' + "".join(f'notify "mailto:{fresh()}";' for _ in range(2))
        by_shard = {}
        while len(by_shard) < 3:
            user = self.ruled(script)
            by_shard[self.ask("user", "show", user)["shard"]] = user
        for user in by_shard.values():
            self.server.ctl("queue", "hold", "--account", user)
            self.addCleanup(self.server.ctl, "queue", "drop", "--from", user)
            imap = self.imap(user)
            for n in range(172):
                self.ok(imap.create(f"F{n}"))
        recipients = [user.replace("@", f"+F{n}@") for user in by_shard.values() for n in range(172)]
        self.assertRegex(transact(self.smtp(), STRANGER, recipients, note(user)), "^250")
        for user in by_shard.values():
            eventually(lambda: len(self.where(user)) == 172, "all copies")

    def test_only_a_few_runs_of_one_user_go_on_at_once(self):
        user = self.ruled('require "mailbox";' + "".join(f'if mailboxexists "F{n}" {{ discard; }}' for n in range(100)))
        waits = self.metric("pillarbox_sieve_waits_total")
        clients = [self.lmtp() for _ in range(20)]
        for client in clients:
            self.assertEqual([client.ehlo()[0], client.mail(STRANGER)[0], client.rcpt(user)[0], client.docmd("DATA")[0]], [250, 250, 250, 354])
        for client in clients:
            client.send(note(user) + b".\r\n")
        self.assertEqual(({client.getreply()[0] for client in clients}, self.where(user)), ({250}, {"INBOX": 20}))
        self.assertGreater(self.metric("pillarbox_sieve_waits_total"), waits)


class Sending(SieveCase):
    @classmethod
    def setUpClass(cls):
        cls.key = dkim_sign.Key()
        foreign = cls.key.record("outside.test") + '\nproven.test TXT "v=spf1 ip4:127.0.0.1 -all"'
        cls.dns = DnsLab(foreign)
        cls.addClassCleanup(cls.dns.close)
        cls.settings = {**cls.dns.settings(), "sieve.redirects_hour": "5", "sieve.replies_hour": "3"}
        super().setUpClass()
        cls.keys = keys_of(foreign + "\n" + cls.server.ctl("domain", "dns", DOMAIN).stdout)

    def test_a_redirect_leaves_as_a_forward_does_and_is_kept_when_it_comes_back(self):
        target = fresh()
        user = self.ruled(FORWARD.replace("alice@example.org", target))
        self.smtp().sendmail(STRANGER, [user], self.key.sign(note(user), "outside.test"))
        left, = self.left(target)
        self.assertRegex(left.sender, f"^SRS0=.*=outside.test=stranger@{DOMAIN}$")
        self.assertNotIn(b"Return-Path", left.data)
        self.assertEqual((chains([left.data], self.keys), verify([left.data], self.keys)), (["pass"], [["k1._domainkey.outside.test"]]))
        self.smtp().sendmail(STRANGER, [user], left.data)
        self.assertEqual((self.where(user), len(self.left(target))), ({"INBOX": 2}, 1))

    def test_a_colleagues_mail_is_redirected_with_srs_a_signature_and_the_edited_header(self):
        target, colleague = fresh(), self.new_user(fresh(DOMAIN))
        user = self.ruled(f'require "editheader"; addheader "X-Note" "seen"; redirect "{target}";')
        self.submission(colleague).sendmail(colleague, [user, colleague], note(user, author=colleague, body="Grüße\r\n"))
        left, = self.left(target)
        self.assertRegex(left.sender, f"^SRS0=.*={colleague}$")
        self.assertEqual((left.data.isascii(), self.where(user)), (True, {}))
        self.assertIn(b"X-Note: seen\r\n", left.data)
        self.assertTrue(verify([left.data], self.keys)[0])

    def test_a_script_cannot_send_in_a_colleagues_name(self):
        target, boss = fresh(), self.new_user(fresh(DOMAIN))
        user = self.ruled('require ["editheader", "variables"]; if header :matches "X-As" "*" { deleteheader "From"; addheader "From" "${1}"; }'
                          f'redirect "{target}";')
        for author in boss, f"x@sub.{DOMAIN}", user:
            self.submission(user).sendmail(user, [user], note(user, f"X-As: {author}\r\n", user))
        client = self.wire_imap(user)
        client.must('SETMETADATA Drafts (/shared/imapsieve/script "main")')
        for author in boss, f"{STRANGER}\rFrom: {boss}", STRANGER:
            client.append("Drafts", note(user, author=author))
        self.assertEqual(sorted(email.message_from_bytes(m.data)["From"] for m in self.left(target)), sorted([user, STRANGER]))
        self.assertEqual(self.where(user), {"INBOX": 2 + 1, "Drafts": 3})
        self.assertIn("may not send mail with this From", self.notices(user)[0])

    def test_a_hold_stops_the_redirects_of_a_users_own_mail_but_not_those_of_others(self):
        target = fresh()
        user = self.ruled(f'redirect "{target}";')
        self.server.ctl("queue", "hold", "--account", user)
        self.submission(user).sendmail(user, [user], note(user, author=user))
        self.deliver(user, note(user), STRANGER)
        self.assertIn(STRANGER.encode(), self.left_for(target).data)
        self.wait_queued([target])
        self.server.ctl("queue", "release", "--from", user)
        self.assertEqual(len(self.left(target)), 2)

    def test_a_notice_of_delivery_does_not_show_the_edited_header(self):
        user, colleague = self.ruled('require "editheader"; addheader "X-Private" "a bore";'), self.new_user(fresh(DOMAIN))
        self.submission(colleague).sendmail(colleague, [user], note(user, author=colleague), rcpt_options=["NOTIFY=SUCCESS"])
        notice, = self.stored(colleague, 1)
        self.assertIn(b"Subject: a note", notice.as_bytes())
        self.assertNotIn(b"X-Private", notice.as_bytes())
        self.assertEqual(self.stored(user, 1)[0]["X-Private"], "a bore")

    def test_who_asks_for_notices_of_a_redirect_becomes_its_sender(self):
        target = fresh()
        user = self.ruled(f'require "redirect-dsn"; redirect :notify "FAILURE,DELAY" :ret "HDRS" "{target}";')
        self.deliver(user, note(user), STRANGER)
        left, = self.left(target)
        self.assertEqual((left.sender, left.parameters["RET"], left.rcpt_parameters[target]["NOTIFY"]), (user, "HDRS", "FAILURE,DELAY"))

    def test_beyond_the_hours_redirects_mail_is_kept_however_much_comes_at_once(self):
        target = fresh()
        user = self.ruled(f'redirect "{target}";')
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            list(pool.map(lambda client: client.sendmail(STRANGER, [user], note(user)), [self.lmtp() for _ in range(12)]))
        self.deliver(user, note(user))
        self.assertEqual((len(self.left(target)), self.where(user)), (5, {"INBOX": 8 + 1}))
        self.assertIn("too much mail was redirected", self.notices(user)[0])

    def test_a_sender_gets_one_signed_vacation_reply_however_much_comes_at_once(self):
        user, sender = self.ruled(HOLIDAY), fresh()
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda client: client.sendmail(sender, [user], note(user, author=sender)), [self.smtp() for _ in range(8)]))
        self.deliver(user, note(user, author=sender), sender)
        left, = self.left(sender)
        reply = email.message_from_bytes(left.data)
        self.assertEqual((left.sender, reply["Subject"], reply["Auto-Submitted"].split()[0], self.where(user)), ("", "Away", "auto-replied", {"INBOX": 9}))
        self.assertIn(user, reply["From"])
        self.assertTrue(verify([left.data], self.keys)[0])

    def test_fcc_makes_no_folder_in_a_share(self):
        owner, sender = self.new_user(fresh(DOMAIN)), fresh()
        user = self.ruled(f'require ["vacation", "fcc", "mailbox"]; vacation :fcc "Other Users/{owner}/Archive/a" :create "Away.";')
        self.server.ctl("share", "add", owner, user, "Archive", "--rights", "lrkp")
        self.deliver(user, note(user, author=sender), sender)
        self.assertEqual(len(self.left(sender)), 1)
        self.assertEqual(self.wire_imap(owner).must('LIST "" "Archive/*"'), [])

    def test_vacation_answers_no_list_no_robot_no_spam_and_no_mail_to_a_team(self):
        user = self.ruled('require ["vacation", "fileinto", "fcc"]; if exists "X-Spam" { fileinto "Junk"; }'
                          'vacation :from "boss@example.test" :fcc "Sent" "Away.";')
        team, own, sender = fresh(DOMAIN), fresh(DOMAIN), fresh()
        self.server.ctl("sender", "block", user, "ads@shop.test")
        self.server.ctl("alias", "add", team, user, self.new_user(fresh(DOMAIN)))
        self.server.ctl("alias", "add", own, user)
        for fields in "List-Id: <a.test>\r\n", "Auto-Submitted: auto-generated\r\n", "Precedence: bulk\r\n", "X-Spam: yes\r\n":
            self.deliver(user, note(user, fields, sender), sender)
        self.deliver(user, note(user, author=sender), "")
        self.deliver(user, note("others@outside.test", author=sender), sender)
        self.deliver(team, note(team, author=sender), sender)
        self.deliver(user, note(user, author="ads@shop.test"), sender)
        self.assertEqual(self.left(sender), [])
        self.deliver(own, note(own, author=sender), sender)
        left, = self.left(sender)
        self.assertNotIn("boss@", email.message_from_bytes(left.data)["From"])
        self.assertEqual(self.where(user), {"INBOX": 7, "Junk": 2, "Sent": 1})

    def test_messages_end_at_the_hours_limit_and_wait_while_the_account_is_held(self):
        target = fresh()
        user = self.ruled(f'require "enotify"; notify :message "New mail" "mailto:{target}";')
        self.server.ctl("queue", "hold", "--account", user)
        for _ in range(5):
            self.deliver(user, note(user))
        self.assertEqual((self.queued(), self.where(user)), ([target] * 3, {"INBOX": 5}))
        self.server.await_log(rf"sieve\.unsent.*{target}.*replies_hour")
        self.server.ctl("queue", "release", "--from", user)
        self.assertEqual(len(self.left(target)), 3)

    def test_reject_answers_in_the_reply_if_that_is_for_nobody_else(self):
        script = 'require "ereject"; ereject text:\nNo thanks,\n250 Jörg\n.\n;'
        first, second, other, sender = self.ruled(script), self.ruled(script), self.new_user(fresh(DOMAIN)), fresh("proven.test")
        self.assertEqual(transact(self.smtp(), sender, [first], note(first)), "550 5.7.1 No thanks, 250 J?rg")
        self.assertRegex(transact(self.smtp(), sender, [first, second], note(first)), "^550 5.7.1 No thanks")
        self.assertRegex(transact(self.submission(other), other, [first], note(first, author=other)), "^550 5.7.1 No thanks")
        lmtp = self.lmtp()
        self.assertRegex(transact(lmtp, sender, [first, other], note(first)), "^550 5.7.1 No thanks")
        self.assertEqual(lmtp.getreply()[0], 250)
        self.assertEqual((self.left(sender), self.where(first), self.where(other)), ([], {}, {"INBOX": 1}))

    def test_a_reason_outside_ascii_reaches_a_proven_sender_in_a_notice(self):
        reason = "Этот ящик закрыт"
        user, second = (self.ruled(f'require "reject"; reject "{reason}";') for _ in range(2))
        for recipients in [user], [user, second]:
            sender = fresh("proven.test")
            self.assertRegex(transact(self.smtp(), sender, recipients, note(user)), "^250 ")
            texts = [email.message_from_bytes(m.data).get_payload(0).get_payload(decode=True).decode() for m in self.left(sender)]
            self.assertEqual([reason in text for text in texts], [True] * len(recipients))
        refused, forged = "550 5.7.1 the recipient refuses this message", fresh()
        self.assertEqual(transact(self.smtp(), forged, [user], note(user)), refused)
        self.server.ctl("access", "set", second, "--protocols", "imap")
        eventually(lambda: transact(self.smtp(), fresh("proven.test"), [second], note(second)) == refused, "the restriction")
        self.assertEqual((self.left(forged), self.where(user), self.where(second)), ([], {}, {}))

    def test_beside_other_recipients_only_a_sender_who_is_vouched_for_hears_of_a_reject(self):
        user, other = self.ruled('require "ereject"; ereject "No thanks.";'), self.new_user(fresh(DOMAIN))
        proven, forged = fresh("proven.test"), fresh()
        for sender in proven, forged:
            self.smtp().sendmail(sender, [user, other], note(user, author=sender))
        left, = self.left(proven)
        self.assertEqual((left.sender, self.left(forged), self.where(user), self.where(other)), ("", [], {}, {"INBOX": 2}))
        self.assertIn(b"No thanks.", left.data)

    def test_requiretls_and_a_proven_sender_outlast_a_redirect_to_a_colleague(self):
        target, sender = fresh(), fresh("proven.test")
        colleague = self.ruled(f'redirect "{target}";')
        user = self.ruled(f'redirect "{colleague}";')
        client = self.smtp()
        client.starttls(context=self.tls())
        message = chunked(client, sender, user, note(user, author=sender), ["REQUIRETLS"]).split()[-1]
        eventually(lambda: self.events(message).count("failed") == 2, "the smarthost without TLS to be refused for the mail and its bounce")
        self.assertEqual(self.left(target) + self.left(sender), [])

    def test_replies_and_notifications_inherit_requiretls(self):
        for options, expected in ([], 1), (["REQUIRETLS"], 0):
            phone, sender = fresh(), fresh("proven.test")
            user = self.ruled(f'require ["vacation", "enotify"]; vacation "Away."; notify "mailto:{phone}";')
            client = self.smtp()
            client.starttls(context=self.tls())
            self.assertRegex(chunked(client, sender, user, note(user, author=sender), options), "^250 ")
            self.assertEqual([len(self.left(address)) for address in (phone, sender)], [expected] * 2)


class WithoutRelaying(SieveCase):
    settings = {"relay.accept": "false", "relay.enabled": "false"}

    def test_without_relaying_a_redirect_elsewhere_keeps_the_message(self):
        user = self.ruled(f'redirect "{fresh()}";')
        self.deliver(user, note(user))
        self.assertIn("sends no mail to other domains", self.notices(user)[0])
        self.assertEqual((self.where(user), self.queued()), ({"INBOX": 2}, []))

    def test_redirects_and_replies_for_our_own_users_arrive(self):
        writer, colleague, told = (self.new_user(fresh(DOMAIN)) for _ in range(3))
        user = self.ruled(f'require ["vacation", "enotify"]; vacation "Back on Monday."; notify "mailto:{told}"; redirect "{colleague}";')
        self.submission(writer).sendmail(writer, [user], note(user, author=writer))
        self.assertIn("Back on Monday.", self.stored(writer, 1)[0].get_payload())
        self.assertEqual(self.stored(colleague, 1)[0]["X-Sieve-Redirected-From"], user)
        self.assertIn("auto-notified", self.stored(told, 1)[0]["Auto-Submitted"])
        self.deliver(user, note(user), STRANGER)
        self.stored(colleague, 2)
        self.assertEqual((self.left(STRANGER), self.where(user)), ([], {}))

    def test_a_redirect_follows_a_colleagues_forward_only_to_our_own_users(self):
        keeps, passes, deputy = (self.new_user(fresh(DOMAIN)) for _ in range(3))
        self.server.ctl("alias", "add", "--forward", keeps, fresh())
        self.server.ctl("alias", "add", "--forward", passes, deputy)
        user = self.ruled(f'redirect "{keeps}"; redirect "{passes}";')
        self.deliver(user, note(user))
        self.wait_queued([])
        self.assertEqual([self.where(who) for who in (user, keeps, passes, deputy)], [{}, {"INBOX": 1}, {}, {"INBOX": 1}])

    def test_an_alias_with_a_member_elsewhere_gets_a_reply_here_and_refuses_a_redirect(self):
        member, team = self.new_user(fresh(DOMAIN)), fresh(DOMAIN)
        self.server.ctl("alias", "add", team, member, fresh())
        user = self.ruled(f'require "vacation"; vacation "Back on Monday."; redirect "{team}";')
        self.deliver(user, note(user, author=team), team)
        self.wait_queued([])
        self.assertEqual((self.where(member), self.where(user)), ({"INBOX": 1}, {"INBOX": 2}))
        self.assertIn(b"Back on Monday.", self.octets(member)[0])
        self.assertIn("sends no mail to other domains", self.notices(user)[0])


if __name__ == "__main__":
    case.main()
