#!/usr/bin/env python3
"""Each delivered copy has its own X-Original-To and Delivered-To, although the recipients share the stored body."""
# Covers: frontend/mail frontend/sieve_host frontend/smtp/envelope storage/apply/delivery storage/mailbox storage/method/**

import email
import json
import os
import pathlib
import re
import smtplib
import unittest

import archive_rig
import case
import older
import pillarbox
import s3_mock
from archive_rig import letter
from mail import delivery_fields
from polling import eventually
from sieve_local_e2e import STRANGER, LocalCase

TEXT = b"From: stranger@far.test\r\nTo: customers@far.test\r\nSubject: offer\r\n\r\nHello.\r\n"
MAIL = [TEXT, letter(2, 40_000), letter(3, 300_000, 50_000), b"Content-Type: message/rfc822\r\n\r\n" + letter(4, 40_000),
        b"".join(b"Cc: reader%d@far.test\r\n" % n for n in range(2000)) + TEXT]  # The last header does not fit into a record.
ITEMS = ["RFC822.SIZE ENVELOPE BODYSTRUCTURE", "PREVIEW", "BODY[]", "BODY[HEADER]", "BODY[TEXT]", "BODY[1]", "BODY[2]", "BODY[2.MIME]", "BODY[3]",
         "BODY[1.HEADER]", "BINARY[]", "BINARY[2]", "BINARY.SIZE[]", "BODY[HEADER.FIELDS (Delivered-To Return-Path X-Original-To From)]",
         "BODY[HEADER.FIELDS (Delivered-To Received)]", "BODY[HEADER.FIELDS.NOT (Delivered-To)]", "BODY[2]<100.70000>",
         "BODY[HEADER.FIELDS (From)]", "BODY[HEADER.FIELDS (delivered-to)]", "BODY[HEADER.FIELDS (To)] BODY[HEADER.FIELDS (x-original-to)]",
         *(f"BODY[]<{start}.{length}>" for start in (0, 34, 50, 110) for length in (1, 40, 700, 140_000))]
QUERIES = [*(f"FETCH 1:* ({item})" for item in ITEMS), "SEARCH HEADER Delivered-To example.test", "SEARCH HEADER X-Original-To all@",
           "SEARCH HEADER Received example", "SEARCH TEXT all@example.test", "SEARCH BODY all@example.test", "SEARCH BODY postscript",
           "SORT (SIZE) UTF-8 ALL", "SORT (CC) UTF-8 ALL"]


class Addresses(LocalCase):
    def check(self, user, original_to=None, delivered_to=None, mailbox="INBOX"):
        """Checks the fields of the only message in the mailbox, and returns the rest of that message."""
        self.wait_mail(user, mailbox)
        first, original, delivered, rest = self.stored(user, mailbox)[0].split(b"\r\n", 3)
        self.assertRegex(first, rb"^Return-Path: <.*>$")
        self.assertEqual(b"%s\r\n%s\r\n" % (original, delivered), delivery_fields(original_to or user, delivered_to or user))
        self.assertNotRegex(rest, rb"X-Original-To|Delivered-To")
        return rest

    def alias(self, name, *targets):
        self.server.ctl("alias", "add", self.address(name), *targets)
        return self.address(name)

    def test_blind_recipients_in_two_shards_see_only_their_own_addresses(self):
        writer = self.user("writer")
        for way, client, sender in ("mx", self.smtp(), STRANGER), ("lmtp", self.lmtp(), STRANGER), ("sub", self.submission(writer), writer):
            anna, ben, carl = (self.user_by_shard(f"blind-{way}-{name}", "", shard.__eq__) for name, shard in (("a", 1), ("b", 1), ("c", 2)))
            shop, orders = anna.replace("@", "+Shop@"), self.alias(f"blind-{way}", carl)
            client.sendmail(sender, [shop, ben, orders], TEXT.replace(STRANGER.encode(), sender.encode()))
            [shared] = {self.check(anna, shop, shop), self.check(ben), self.check(carl, orders)}
            self.assertNotIn(b"blind", shared)

    def test_a_named_recipient_does_not_learn_of_a_blind_one_who_forwards_to_it(self):
        hidden, named = self.user("hidden"), self.user("named")
        self.server.ctl("alias", "add", "--forward", hidden, hidden, named)
        shop = "hidden+shop@example.test"
        self.smtp().sendmail(STRANGER, [shop, named], TEXT)
        self.assertNotIn(b"hidden", self.check(named))
        self.check(hidden, shop, shop)

    def test_the_copy_of_a_catch_all_names_each_of_its_addresses_and_no_other_users(self):
        self.server.ctl("domain", "add", "office.test", "--no-dkim")
        desk, boss, hidden = (self.new_user(f"{name}@office.test") for name in ("desk", "boss", "hidden"))
        self.server.ctl("alias", "add", "@office.test", desk)
        self.server.ctl("alias", "add", "--forward", hidden, hidden, desk)
        self.smtp().sendmail(STRANGER, [hidden, "emil@office.test", boss, "fritz@office.test", "Emil@office.test"], TEXT)
        self.assertNotIn(b"@office.test", self.check(desk, "emil@office.test, fritz@office.test"))
        self.check(boss)

    def test_a_catch_all_names_any_number_of_addresses_and_only_to_its_users(self):
        self.server.ctl("domain", "add", "busy.test", "--no-dkim")
        desk, sorter, boss = (self.new_user(f"{name}@busy.test") for name in ("desk", "sorter", "boss"))
        self.server.ctl("alias", "add", "@busy.test", desk, sorter)
        self.server.ctl("sieve", "put", sorter, "--activate", "--no-wait",
                        stdin=f'if address :localpart "X-Original-To" "caught998" {{ keep; redirect "{self.user("relieves")}"; }} else {{ discard; }}')
        caught = [f"caught{n}@busy.test" for n in range(999)]
        self.assertEqual(self.smtp().sendmail(STRANGER, [*caught, boss], TEXT), {})
        for user in desk, sorter:
            self.wait_mail(user, "INBOX")
            octets, = self.stored(user, "INBOX")
            message = email.message_from_bytes(octets)
            self.assertEqual(message.keys()[:3], ["Return-Path", "X-Original-To", "Delivered-To"])
            self.assertEqual([re.split(r",\s+", value) for value in message.get_all("X-Original-To")], [caught])
            self.assertEqual(message.get_all("Delivered-To"), [user])
            self.assertLessEqual(max(map(len, octets.splitlines())), 78)
        for user in boss, self.address("relieves"):
            self.assertNotIn(b"caught", self.check(user))

    def test_a_long_list_of_addresses_is_refused_if_the_header_cannot_take_it(self):
        self.server.ctl("domain", "add", "wordy.test", "--no-dkim")
        desk = self.new_user("desk@wordy.test")
        self.server.ctl("alias", "add", "@wordy.test", desk)
        header = b"From: %s\r\n" % desk.encode() + b"Comments: %s\r\n" % (b"x" * 900) * 1300
        with self.assertRaises(smtplib.SMTPDataError) as refusal:
            self.submission(desk).sendmail(desk, [f"caught{n}@wordy.test" for n in range(40)], header + b"\r\nHello.\r\n")
        self.assertEqual((refusal.exception.smtp_code, self.stored(desk, "INBOX")), (552, []))

    def catch_all(self, domain):
        self.server.ctl("domain", "add", domain, "--no-dkim")
        desk = self.new_user(f"desk@{domain}")
        self.server.ctl("alias", "add", f"@{domain}", desk)
        return desk, [f"emil@{domain}", f"fritz@{domain}"]

    def test_the_deputy_of_a_catch_all_sees_its_addresses(self):
        (desk, caught), deputy = self.catch_all("absent.test"), self.user("stands-in")
        self.server.ctl("alias", "add", "--forward", desk, deputy)
        self.smtp().sendmail(STRANGER, caught, TEXT)
        self.check(deputy, ", ".join(caught))

    def test_redirects_to_a_catch_all_deliver_a_copy_for_each_address(self):
        (desk, caught), sorter = self.catch_all("redirected.test"), self.user("sorts")
        self.server.ctl("sieve", "put", sorter, "--activate", "--no-wait", stdin="".join(f'redirect "{address}";' for address in caught))
        self.smtp().sendmail(STRANGER, [sorter], TEXT)
        copies = eventually(lambda: len(found := self.stored(desk, "INBOX")) == 2 and found, "two copies")
        self.assertCountEqual([email.message_from_bytes(copy)["X-Original-To"] for copy in copies], caught)

    def test_a_catch_all_lists_each_orcpt_of_one_lmtp_recipient(self):
        desk, caught = self.catch_all("behind.test")
        client = self.lmtp()
        client.ehlo()
        client.mail(STRANGER)
        for address in caught:
            self.assertEqual(client.rcpt("any@behind.test", [f"ORCPT=rfc822;{address}"])[0], 250)
        client.data(TEXT)
        self.assertEqual(client.getreply()[0], 250)
        self.check(desk, ", ".join(caught))

    def test_of_two_forwarders_the_copy_names_neither(self):
        hidden, boss, assistant = map(self.user, ("hidden-first", "second-boss", "second-assistant"))
        for user in hidden, boss:
            self.server.ctl("alias", "add", "--forward", user, user, assistant)
        self.smtp().sendmail(STRANGER, [hidden, boss], TEXT)
        self.assertNotIn(b"hidden", self.check(assistant))

    def test_an_alias_or_a_list_of_any_size_hides_a_blind_forwarder(self):
        for n, (members, step, forwards) in enumerate(((0, 1, False), (0, -1, False), (1, 1, True), (450, 1, False))):
            with self.subTest(n):
                hidden, named = self.user(f"hidden{n}"), self.user(f"named{n}")
                self.server.ctl("alias", "add", "--forward", hidden, hidden, named)
                if forwards:
                    self.server.ctl("alias", "add", "--forward", named, named, "phone@far.test")
                group = self.alias(f"group{n}", named, *(f"member{i}@far.test" for i in range(members)))
                self.smtp().sendmail(STRANGER, [hidden, group][::step], TEXT)
                self.assertNotIn(b"hidden", self.check(named, named if members == 450 else group))

    def test_the_envelope_test_sees_a_forwarder_only_if_it_is_not_blind_or_is_the_only_way(self):
        script = """require ["envelope", "editheader"];
                    if envelope :contains "to" "hidden" { addheader :last "X-Saw" "forwarder"; }
                    if not envelope :contains "to" "hidden" { addheader :last "X-Saw" "only others"; }"""
        cases = (("hidden named", "", "only others"), ("named hidden", "Cc: not-{}\r\n", "only others"), ("hidden small", "", "only others"),
                 ("hidden large", "", "only others"), ("named hidden", "Cc: Boss <{}>\r\n", "forwarder"), ("hidden", "", "forwarder"))
        for n, (recipients, field, seen) in enumerate(cases):
            with self.subTest(recipients=recipients, field=field):
                hidden, named = self.user(f"hidden-rule{n}"), self.user(f"named-rule{n}", script)
                self.server.ctl("alias", "add", "--forward", hidden, hidden, named)
                known = {"hidden": hidden, "named": named}
                for name, members in ("small", 0), ("large", 450):
                    if name in recipients:
                        known[name] = self.alias(f"{name}-rule", named, *(f"member{i}@far.test" for i in range(members)))
                self.smtp().sendmail(STRANGER, [known[name] for name in recipients.split()], field.format(hidden).encode() + TEXT)
                self.wait_mail(named, "INBOX")
                self.assertEqual(re.findall(rb"X-Saw: (.*)\r", self.stored(named, "INBOX")[0]), [seen.encode()])

    def test_only_a_detail_of_the_users_own_name_is_kept(self):
        d1, d2, d3, d4, between = map(self.user, ("d1", "d2", "d3", "d4", "between"))
        self.server.ctl("alias", "add", "--forward", between, d4)
        for user, to, delivered in ((d1, self.alias("shop", "d1+shop@example.test"), "d1+shop@example.test"),
                                    (d2, '"d2+q"@example.test', "d2+q@example.test"), (d3, self.alias("info", d3).replace("@", "+x@"), d3),
                                    (d4, self.alias("front", "between+secret@example.test"), d4)):
            with self.subTest(to):
                self.smtp().sendmail(STRANGER, [to], TEXT)
                self.check(user, to.replace('"', ""), delivered)  # Needless quotes are dropped.

    def test_a_script_in_imap_that_edits_the_header_redirects_without_the_fields(self):
        for n, edit in enumerate(("", 'deleteheader "Delivered-To";', 'deleteheader "X-Original-To";')):
            editor = self.user(f"editor{n}")
            self.write(editor)
            script = f'require "editheader"; {edit} addheader "X-Note" "yes"; redirect "edited{n}@far.test";'
            self.wire_imap(editor, "INBOX").must(f"FILTER SIEVE SCRIPT {{{len(script)}+}}\r\n{script} ALL")
            [left] = self.remote.wait_messages(1, f"edited{n}@far.test")
            self.assertEqual(re.findall(rb"(?m)^(X-Note|X-Original-To|Delivered-To):", left.data), [b"X-Note"])

    def test_a_copy_that_dovecot_stored_is_forwarded_once(self):
        for n in 1, 450:
            with self.subTest(n):
                keeper, first = self.user(f"keeper{n}"), f"old{n}-0@far.test"
                old = self.alias(f"old{n}", keeper, *(f"old{n}-{i}@far.test" for i in range(n)))
                self.smtp().sendmail(STRANGER, [old], f"Return-Path: <{STRANGER}>\r\nDelivered-To: {old}\r\n".encode() + TEXT)
                self.wait_queued([])
                [left] = self.remote.messages_to(first)
                self.smtp().sendmail(STRANGER, [old], left.data)
                self.wait_queued([])
                self.assertEqual(len(self.remote.messages_to(first)), 1)

    def test_only_an_lmtp_client_can_name_the_original_address(self):
        for name, client, orcpt, original in (("o1", self.lmtp(), "info+2Bx@front.test", "info+x@front.test"), ("o2", self.smtp(), "info@front.test", None),
                                              ("o3", self.lmtp(), "no+20address", None)):
            user = self.user(name)
            client.sendmail(STRANGER, [user], TEXT, rcpt_options=[f"ORCPT=rfc822;{orcpt}"])
            self.check(user, original)

    def test_an_international_domain_leaves_the_header_in_ascii(self):
        self.server.add_domain("bücher.test")
        user = self.server.add_user("shop@xn--bcher-kva.test")
        self.smtp().sendmail(STRANGER, ["shop@bücher.test", self.user("second")], TEXT, mail_options=["SMTPUTF8"])
        self.check(user)

    def test_scripts_see_their_owners_fields_and_cannot_delete_them(self):
        script = ('deleteheader "Delivered-To"; if header :is "Delivered-To" "r1+shop@example.test" { fileinto :create "Shop"; }'
                  'if address :is "X-Original-To" "sales@example.test" { addheader "X-Sales" "yes"; fileinto :create "Sales"; }')
        first, second = self.user("r1", script), self.user("r2", script)
        shop, sales = "r1+shop@example.test", self.alias("sales", second)
        self.smtp().sendmail(STRANGER, [shop, sales], TEXT)
        self.assertEqual(b"X-Sales: yes\r\n" + self.check(first, shop, shop, "Shop"), self.check(second, sales, mailbox="Sales"))
        self.assertEqual(self.stored(first, "Sales") + self.stored(second, "Shop"), [])
        for to, matches in (shop, True), (first, False):
            self.assertEqual("Shop" in self.server.ctl("sieve", "test", first, "--to", to, stdin=TEXT.decode()).stdout, matches)

    def test_a_copy_in_a_shared_folder_names_the_user_who_filed_it(self):
        owner, guest = self.user("owner"), self.user("guest", 'fileinto "Other Users/owner@example.test/Archive";')
        self.server.ctl("share", "add", owner, guest, "Archive", "--rights", "lrip")
        self.write(guest)
        self.check(owner, guest, guest, "Archive")

    def test_a_redirect_has_only_the_fields_of_its_new_recipient(self):
        deputy = self.user("deputy", 'if address "X-Original-To" "desk@example.test" { fileinto :create "Desk"; }')
        desk = self.alias("desk", deputy)
        self.smtp().sendmail(STRANGER, [self.user("boss", f'redirect "{desk}";')], TEXT)
        self.check(deputy, desk, mailbox="Desk")

    def test_a_script_in_imap_sees_the_fields_and_redirects_without_them(self):
        filer, reader = self.user("filer"), self.user("reader")
        self.write(filer)
        script = f'if address "Delivered-To" "{filer}" {{ redirect "{reader}"; }}'
        self.wire_imap(filer, "INBOX").must(f"FILTER SIEVE SCRIPT {{{len(script)}+}}\r\n{script} ALL")
        self.check(reader)

    def test_the_members_of_a_large_list_get_the_fields_and_a_resent_copy_is_no_loop(self):
        plain, ruled = self.user("plain"), self.user("ruled", 'if address "X-Original-To" "news@example.test" { fileinto :create "News"; }')
        news = self.alias("news", plain, ruled, *(f"reader{n}@far.test" for n in range(450)))
        self.smtp().sendmail(STRANGER, [news], TEXT)
        self.assertEqual(self.check(plain, news), self.check(ruled, news, mailbox="News"))
        self.smtp().sendmail(STRANGER, [news], delivery_fields(news) + TEXT)
        self.remote.wait_messages(2, "reader0@far.test")

    def test_a_copy_that_waits_for_room_keeps_its_fields(self):
        full = self.user("full")
        self.imap(full).append("Drafts", None, None, TEXT)
        self.server.ctl("user", "quota", full, "1")
        team = self.alias("team", self.user("roomy"), full)
        self.smtp().sendmail(STRANGER, [team], TEXT)
        self.assertEqual(self.stored(full), [])
        self.server.ctl("user", "quota", full, "0")
        self.check(full, team)

    def test_a_resent_copy_is_forwarded_but_a_forward_that_returns_is_a_loop(self):
        user = self.user("mover")
        self.server.ctl("alias", "add", "--forward", user, user, "home@far.test")
        self.write(user)
        [stored] = self.stored(user)
        self.assertIn(delivery_fields(user), stored)
        for client in self.smtp(), self.lmtp():
            client.sendmail(STRANGER, [user], stored)
        for left in self.remote.wait_messages(3, "home@far.test"):
            self.smtp().sendmail(STRANGER, [user], left.data)
        self.wait_queued([])
        self.assertEqual(len(self.remote.messages_to("home@far.test")), 3)


class Compared(case.ServerCase):
    """A delivered copy must answer every query like a message that was appended with the same octets."""
    users = ()

    def answers(self, user, mailbox):
        with self.wire_imap(user) as c:
            c.must(f'EXAMINE "{mailbox}"')
            return [c.must(query) for query in QUERIES]

    def deliver_to_all(self, *users):
        """Returns the first user's copies."""
        self.server.ctl("alias", "add", "all@example.test", *users)
        for octets in MAIL:
            self.deliver("all", octets, STRANGER)
        c = self.imap(users[0], "INBOX")
        copies = [self.body_of(c, uid) for uid in self.uids(c)]
        appender = self.wire_imap(self.new_user("appender"))
        for copy, sent in zip(copies, MAIL, strict=True):
            self.assertTrue(copy.startswith(b"Return-Path: <stranger@far.test>\r\n" + delivery_fields("all@example.test", users[0]) + b"Received:"))
            self.assertTrue(copy.endswith(sent))
            appender.append("INBOX", copy)
        self.expected = self.answers("appender", "INBOX")
        return copies

    def compare(self, user, mailbox="INBOX"):
        for query, got, expected in zip(QUERIES, self.answers(user, mailbox), self.expected):
            self.assertTrue(got == expected, query)

    def compare_pop3(self, user):
        def answers(c):
            return [c.stat(), c.list()[1], *((c.top(n, 1)[1], c.retr(n)[1]) for n in range(1, len(MAIL) + 1)), c.quit()]
        self.assertTrue(answers(self.pop3(user)) == answers(self.pop3("appender")))


class Stored(Compared):
    @classmethod
    def setUpClass(cls):
        bucket = s3_mock.Mock()
        cls.addClassCleanup(bucket.close)
        cls.server = archive_rig.start(bucket, settings={"storage.shards": "2"})

    def copy_and_move(self, user, guest, mailbox, shard):
        with self.wire_imap(guest) as c:
            c.must(f'EXAMINE "Other Users/{user}/INBOX"')
            c.must(f"COPY 1:* {mailbox}")
        self.compare(guest, mailbox)
        self.server.ctl("account", "move", user, "--to-shard", str(shard))
        self.compare(user)

    def test_the_fields_stay_through_copies_moves_the_archive_and_a_restore(self):
        anna, ben = self.new_user("anna"), self.new_user("ben")
        copies = self.deliver_to_all(anna, ben)
        self.compare(anna)
        self.compare_pop3(anna)
        shown = json.loads(self.server.ctl("user", "show", anna, "--json").stdout)
        self.assertEqual(shown["used_bytes"], sum(map(len, copies)))
        export, backup = pathlib.Path(self.server.folder, "export"), os.path.join(self.server.folder, "backup")
        self.server.ctl("mail", "export", anna, str(export))
        self.assertTrue({f.read_bytes().replace(b"\r", b"") for f in export.glob("cur/*")} == {c.replace(b"\r", b"") for c in copies})
        self.server.ctl("share", "add", anna, ben, "--all")
        self.copy_and_move(anna, ben, "Drafts", 3 - shown["shard"])

        eventually(lambda: self.server.ctl("archive", "run", anna) and archive_rig.status(self.server)["messages"] >= 3, "the archiving")
        self.compare_pop3(anna)
        self.copy_and_move(anna, ben, "Archive", shown["shard"])
        self.server.ctl("archive", "recall", anna)
        self.compare(anna)

        self.server.ctl("backup", backup)
        with self.wire_imap(anna, "INBOX") as c:
            c.must("STORE 2:* +FLAGS (\\Deleted)")
            c.must("EXPUNGE")
        for _ in range(2):
            self.server.ctl("restore", "--from", backup, "--account", anna, "--prefix", "")
        self.compare(anna)
        self.server.kill9()
        self.assertEqual(self.server.check()[0], 0)
        self.server.start()


class Sharing(case.ServerCase):
    users = ("anna", "ben", "carl")
    settings = {"storage.shards": "1"}

    def test_the_recipients_of_a_shard_share_one_body(self):
        self.smtp().sendmail(STRANGER, [self.address(user) for user in self.users], TEXT)
        for user in self.users:
            self.assertIn(delivery_fields(self.address(user)), self.body_of(self.imap(user, "INBOX"), 1))
        self.server.kill9()
        _, said = self.server.check()
        self.server.start()
        self.assertEqual(re.findall(r"(\d+) (emails|bodies)", said), [("1", "bodies"), ("3", "emails")], said)


class Level10(Compared):
    @classmethod
    def setUpClass(cls):
        cls.old, why = older.build(10)
        if not cls.old:
            raise unittest.SkipTest(why)
        cls.server = pillarbox.Server(split=True).start()
        cls.server.add_domain()

    def test_its_frontend_reads_the_fields_and_delivers_without_them(self):
        server, anna = self.server, self.new_user("anna")
        self.deliver_to_all(anna)
        self.doCleanups()
        self.assertEqual(server.processes.pop().terminate(), 0)
        server.processes.append(pillarbox.Process("old", [self.old, "frontend", *server.options()], server.folder, os.environ | server.environment))
        server.wait_ready()
        self.compare(anna)
        self.compare_pop3(anna)
        self.deliver(anna, TEXT, STRANGER)
        self.assertRegex(self.body_of(self.imap(anna, "INBOX"), len(MAIL) + 1), rb"\AReturn-Path: <stranger@far.test>\r\nReceived:")


if __name__ == "__main__":
    case.main()
