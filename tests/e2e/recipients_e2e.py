#!/usr/bin/env python3
"""Details, relayed domains, alias domains, and users' lists of senders."""
# Covers: frontend/smtp/cmd storage/directory frontend/smtp/checks frontend/smtp/envelope

import email
import imaplib
import json
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import case
import pillarbox
from polling import eventually
from remote import Remote, Rule
from sending import SendingCase, make_message, transact

STRANGER = "Stranger@outside.test"
MESSAGE = make_message(STRANGER)


class Recipients(SendingCase):
    users = ("alice",)
    settings = {"storage.undelete_retention": "1 h"}
    old: Remote

    @classmethod
    def setUpClass(cls) -> None:
        """The route is there before the relay reads and keeps the routes."""
        super().setUpClass()
        cls.old = cls.enterClassContext(Remote())
        cls.server.ctl(*f"route add half --to half.test --smarthost 127.0.0.1:{cls.old.port} --tls off".split())

    @classmethod
    def tearDownClass(cls) -> None:
        for process in reversed(cls.server.processes):
            process.terminate()
        status, said = cls.server.check()
        defects = cls.server.defects()
        cls.server.abandon()
        assert (status, defects) == (0, []), said

    def ctl(self, command: str, stdin: str = "") -> str:
        return self.server.ctl(*command.split(), stdin=stdin).stdout

    def domain(self, name: str, *commands: str) -> None:
        for command in (f"domain add {name} --no-dkim", *commands):
            self.ctl(command)

    def codes(self, sender: str, *addresses: str) -> list[int]:
        """Of the replies to RCPT on port 25. Each gets a connection, since refusals slow a session down."""
        found = []
        for address in addresses:
            with self.smtp() as client:
                client.ehlo()
                client.docmd(f"MAIL FROM:<{sender}>")
                found.append(client.docmd(f"RCPT TO:<{address}>")[0])
        return found

    def file(self, octets: bytes) -> str:
        path = os.path.join(self.server.folder, "list.txt")
        with open(path, "wb") as f:
            f.write(octets)
        return path

    def lists(self, user: str) -> list[str]:
        return [f"{row['list']} {row['sender']}" for row in self.ask("sender", "list", user)]

    def metric(self, name: str) -> int:
        return sum(map(int, re.findall(rf"\npillarbox_smtp_{name}_total\S* (\d+)", self.server.get("/metrics")[1])))

    # --- relayed domains ---

    def test_a_domain_that_is_half_migrated_keeps_its_users_and_passes_the_rest_on(self) -> None:
        old = self.old
        self.domain("half.test", "domain relay half.test --all")
        moved, before = self.new_user("moved@half.test"), self.metric("recipients_relayed")
        others = ["Not.Yet+Tag@half.test", '"two words"@half.test']
        self.assertRegex(transact(self.smtp(), STRANGER, [moved, *others], MESSAGE), "^250 ")
        got, = old.wait_messages(1)
        self.assertEqual((got.sender, got.recipients), (STRANGER, others))
        self.assertTrue(got.data.startswith(b"Relayed-For: @half.test\r\n") and got.data.endswith(MESSAGE))
        self.assertNotIn(b"Delivered-To", got.data)
        self.stored(moved, 1)
        self.assertEqual(self.metric("recipients_relayed") - before, 2)

        self.submission(moved).sendmail(moved, ["colleague@half.test"], make_message(moved))
        self.assertEqual(old.wait_messages(1, to="colleague@half.test")[0].sender, moved)
        self.lmtp().sendmail("", ["bounce@half.test"], MESSAGE)
        self.assertEqual(old.wait_messages(1, to="bounce@half.test")[0].sender, "")

    def test_a_relayed_domain_is_no_open_relay_and_gives_no_identity(self) -> None:
        self.domain("gate.test", "alias add @gate.test alice@example.test", "domain relay gate.test --all")
        self.assertRegex(transact(self.submission("alice"), "boss@gate.test", [], MESSAGE), "^553 ")
        self.ctl("alias remove @gate.test")
        self.assertEqual(self.codes(STRANGER, "x%far.test@gate.test", "far.test!x@gate.test", '"x@far.test"@gate.test', "@gate.test:x@far.test",
                                    "x@sub.gate.test"), [550] * 5)
        self.assertEqual(self.codes("", "@far.test:x@gate.test", "SRS0=aaaa=aa=far.test=x@gate.test"), [250, 250])

    def test_a_long_list_refuses_unknown_names_and_goes_along_with_its_domain(self) -> None:
        self.domain("listed.test", "domain dmarc listed.test reject")
        table = "# relay_recipients\r\n" + "".join(f"First.Last{n}@listed.test\tOK\r\n" for n in range(10000)) + "x@other.test OK\r\n"
        self.assertEqual(self.ctl(f"domain relay listed.test --only --file {self.file(table.encode('utf-16'))}"), "relayed\tlisted\naddresses\t10000\n")
        self.ctl("domain relay listed.test --add new")
        self.ctl("domain relay listed.test --remove first.last7@listed.test")
        self.assertIn("stdin:2: 'a%b@listed.test' is never relayed",
                      self.server.ctl(*"domain relay listed.test --only --file -".split(), stdin="a\t\na%b@listed.test\n", check=False).stderr)
        self.assertIn("no address of this domain", self.fails(1, "domain", "relay", "listed.test", "--only", "x@other.test"))
        self.ctl("domain rename listed.test renamed.test --no-alias")
        self.assertEqual(self.codes(STRANGER, *(f"{name}@renamed.test" for name in ("first.last9999+x", "NEW", "postmaster", "first.last7", "x"))),
                         [250, 250, 250, 550, 550])
        self.assertIn("reject", self.ctl("domain dmarc renamed.test"))
        self.assertIn({"domain": "renamed.test", "relayed": "listed"}, self.ask("domain", "list"))
        self.assertIn("renamed.test", self.ctl("domain list").splitlines())
        self.ctl("domain relay renamed.test --only b a")
        self.assertEqual(self.ctl("domain relay renamed.test --list"), "a@renamed.test\nb@renamed.test\n")
        self.assertEqual(self.ctl("domain relay renamed.test --off"), "relayed\tno\n")
        self.assertIn("has no list", self.fails(1, "domain", "relay", "renamed.test", "--add", "a"))

    def test_mail_that_the_next_server_refuses_stays_until_that_is_repaired(self) -> None:
        self.domain("broken.test", "domain relay broken.test --all")
        self.remote.rules = [Rule("RCPT", "554 5.7.1 relay access denied", match="@broken.test")]
        self.smtp().sendmail(STRANGER, ["kept@broken.test"], MESSAGE)
        self.smtp().sendmail("colleague@broken.test", ["also@broken.test"], MESSAGE)
        self.wait_queued(["kept@broken.test", "also@broken.test"], "--state", "waiting")
        self.assertIn("relay access denied", self.ctl("queue show --to kept@broken.test"))
        user = self.new_user("told")
        self.submission(user).sendmail(user, ["bounced@broken.test"], make_message(user))
        self.assertEqual(self.stored(user, 1)[0].get_content_type(), "multipart/report")
        self.remote.rules = []
        self.ctl("queue retry --domain broken.test")
        self.left_for("kept@broken.test")
        self.left_for("also@broken.test")

    def test_mail_that_the_next_server_sends_back_is_refused_in_the_end(self) -> None:
        self.domain("loop.test", "domain relay loop.test --all")
        octets = MESSAGE
        for n in range(1, 4):
            self.smtp().sendmail(STRANGER, ["nobody@loop.test"], octets)
            octets = self.remote.wait_messages(n, to="nobody@loop.test")[-1].data
        self.assertRegex(transact(self.smtp(), STRANGER, ["nobody@loop.test"], octets), "^554 5.4.6")

    # --- alias domains ---

    def test_users_get_mail_and_send_in_an_alias_domain_and_do_not_log_in_there(self) -> None:
        self.domain("main.test")
        self.ctl("domain add köln.test")
        self.ctl("domain alias köln.test main.test")
        user, other = self.new_user("anna@main.test"), "anna@xn--kln-sna.test"
        self.ctl("alias add team@main.test anna@köln.test")
        self.smtp().sendmail(STRANGER, ["Anna+x@xn--kln-sna.test"], MESSAGE)
        self.stored(user, 1)
        self.assertEqual(self.codes(STRANGER, "nobody@xn--kln-sna.test"), [550])
        self.assertEqual([row["address"] for row in self.ask("identity", "list", user)], [user, other, "team@main.test", "team@xn--kln-sna.test"])
        self.submission(user).sendmail(other, ["signed@far.test"], make_message(other))
        self.assertRegex(self.left_for("signed@far.test").data, rb"\sd=xn--kln-sna.test;")
        self.assertRegex(transact(self.submission("alice"), other, [], MESSAGE), "^553 ")
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as client:
            self.assertRaises(imaplib.IMAP4.error, client.login, other, self.password(user))

    def test_an_alias_domain_follows_renames_and_is_exported_and_imported(self) -> None:
        self.domain("one.test")
        self.assertIn("not hosted here", self.server.ctl(*"account import - --format virtual".split(), stdin="@one.test @far.test\n", check=False).stderr)
        self.ctl("account import - --format virtual --create-domains", "@second.test @one.test\ninfo@one.test alice@example.test\n")
        self.assertIn("lead back", self.fails(1, "domain", "alias", "one.test", "second.test"))
        self.assertIn("is an alias domain", self.fails(1, "alias", "add-target", "@second.test", "alice@example.test"))
        self.assertIn("second.test leads to this domain", self.fails(1, "domain", "remove", "one.test"))
        self.ctl("domain rename one.test third.test --no-alias")
        self.assertIn({"domain": "second.test", "alias_of": "third.test"}, self.ask("domain", "list"))
        self.assertEqual(self.ctl("account export --format virtual --domain second.test"), "@second.test\t@third.test\n")
        self.assertEqual(self.codes(STRANGER, "info@second.test"), [250])
        self.ctl("domain rename third.test second.test --no-alias")
        self.assertEqual(self.ctl("alias list second.test"), "info@second.test\talice@example.test\n")

    # --- lists of senders ---

    def test_a_blocked_sender_is_refused_for_that_user_alone(self) -> None:
        picky, easy = self.new_user("picky"), self.new_user("easy")
        self.ctl(f"sender block {picky} outside.test")
        self.ctl(f"sender allow {picky} friend@outside.test")
        self.ctl(f"alias add both@example.test {picky} {easy}")
        self.ctl(f"alias add only@example.test {picky}")
        before = self.metric("senders_blocked")
        refused = self.smtp().sendmail("x@mail.outside.test", [picky, "only@example.test", "both@example.test"], MESSAGE)
        self.assertEqual({address: code for address, (code, _) in refused.items()}, {picky: 550, "only@example.test": 550})
        self.smtp().sendmail("bounces@service.test", [picky], MESSAGE)
        self.lmtp().sendmail(STRANGER, [picky], make_message("other@service.test"))
        self.smtp().sendmail("friend@outside.test", [picky], make_message("friend@outside.test"))
        self.stored(picky, 3, "Junk")
        self.assertEqual(self.stored(picky, 1)[0]["From"], "friend@outside.test")
        self.stored(easy, 1)
        self.assertEqual(self.metric("senders_blocked") - before, 5)

    def test_a_user_who_forwards_all_mail_blocks_strangers_and_colleagues(self) -> None:
        user = self.new_user("away")
        self.ctl(f"alias add --forward {user} away@far.test")
        self.ctl(f"sender block {user} {STRANGER} alice@example.test")
        self.assertEqual(self.codes(STRANGER, user), [550])
        self.assertRegex(transact(self.submission("alice"), "alice@example.test", [user], make_message()), "^550 5.7.1")

    def test_an_access_table_is_not_inverted(self) -> None:
        user = self.new_user("tables")
        for verb, opposite in ("block", "OK"), ("allow", "REJECT"):
            table = "spam.example REJECT\nfriend@spam.example OK\n"
            refusal = self.server.ctl("sender", verb, user, "--file", "-", stdin=table, check=False)
            self.assertIn(f"the line says '{opposite}'", refusal.stderr)
        for action in 'ERROR:"550 Go away"', "ERROR:5.7.1:550 no", '"550 Go away"', "REJECT:spam", "QUARANTINE:suspect":  # These are Sendmail's forms.
            self.assertIn("the line says", self.server.ctl("sender", "allow", user, "--file", "-", stdin=f"spam.example {action}\n", check=False).stderr)
        self.assertEqual(self.server.ctl("sender", "list", user).stdout, "")

    def test_lists_go_along_with_their_user(self) -> None:
        user, new = self.new_user("keeper"), "keeper@lists.test"
        self.domain("lists.test")
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda n: self.ctl(f"sender block {user} @spam{n}.test"), range(4)))
        self.ctl(f"sender allow {user} --file -", "\ufeffBob <Bob@Köln.test>\r\n*@spam0.test\r\n")
        self.ctl(f"sender remove {user} spam1.test @spam2.test")
        self.assertIn("on neither list", self.fails(1, "sender", "remove", user, "spam3.test", "x@y.test"))
        self.assertIn("is an IP address", self.fails(1, "sender", "block", user, "192.0.2.7"))
        self.assertIn("64 KiB", self.fails(1, "sender", "block", user, "--file", self.file(b"".join(b"%d@many.test\n" % n for n in range(9000)))))
        expected = ["blocked @spam3.test", "allowed @spam0.test", "allowed bob@xn--kln-sna.test"]
        for command in (f"user rename {user} {new}", f"user remove {new}", f"user restore {new}"):
            self.ctl(command)
        self.assertEqual(self.lists(new), expected)
        self.assertIn("blocked_senders\t1\nallowed_senders\t2\n", self.ctl(f"user show {new}"))
        exported = self.ctl("account export --format jsonl --domain lists.test")
        self.ctl(f"user remove {new} --erase")
        self.ctl("account import -", exported)
        self.assertEqual(self.lists(new), expected)


class Delimiters(SendingCase):
    users = ("anna", "anna-maria", "ben")
    settings = {"smtp.recipient_delimiter": "+-_", "storage.shards": "2", "storage.undelete_retention": "1 h"}

    def ctl(self, command: str, stdin: str = "") -> str:
        said = self.server.ctl(*command.split(), stdin=stdin)
        return said.stdout + said.stderr

    def write(self, *addresses: str, sender: str = STRANGER) -> None:
        """Each message has its recipient as the subject."""
        with self.lmtp() as client:
            for to in addresses:
                client.sendmail(sender, [self.address(to)], f"From: {sender}\r\nTo: {self.address(to)}\r\nSubject: {to}\r\n\r\n".encode())

    def subjects(self, user: str, mailbox: str = "INBOX") -> list[str]:
        """Takes the messages out."""
        self.wait_queued([])
        client = self.imap(user, mailbox)
        found = [email.message_from_bytes(self.body_of(client, uid))["Subject"] for uid in self.uids(client)]
        client.uid("STORE", "1:*", "+FLAGS", "\\Deleted")
        client.close()
        return found

    def rcpt(self, to: str, sender: str = STRANGER) -> int:
        with self.smtp() as client:
            client.ehlo()
            client.mail(sender)
            return client.rcpt(self.address(to))[0]

    def senders(self, user: str, *addresses: str) -> list[str]:
        """Those as whom the user may send."""
        return [a for a in addresses if transact(self.submission(user), self.address(a), ["x@far.test"], make_message(self.address(a)))[:3] == "250"]

    def test_the_longest_name_gets_the_mail_and_the_detail_names_a_folder(self) -> None:
        for folder in "maria", "Shop", "shop":
            self.ok(self.imap("anna").create(folder))
        self.write("anna-x", "anna_maria-x", "anna+x", "ANNA-Shop", "anna_shop", "anna-maria", "anna-maria-x", "anna-maria+x-y", "anna-mariana")
        self.assertEqual(self.subjects("anna"), ["anna-x", "anna_maria-x", "anna+x", "anna-mariana"])
        self.assertEqual([self.subjects("anna", folder) for folder in ("Shop", "shop", "maria")], [["ANNA-Shop"], ["anna_shop"], []])
        self.assertEqual(self.subjects("anna-maria"), ["anna-maria", "anna-maria-x", "anna-maria+x-y"])
        self.assertEqual([self.rcpt(to) for to in ("anna.x", "anna-request", "anna-" + "-x" * 100)], [550, 550, 250])

    def test_a_detail_that_an_alias_passes_on_makes_nobody_elses_address(self) -> None:
        self.ctl("alias add team@example.test anna@example.test")
        self.ok(self.imap("anna").create("bills"))
        for to in "team-maria@example.test", "team-bills@example.test":
            self.submission("ben").sendmail(self.address("ben"), [to], make_message(self.address("ben")))
        self.managesieve(self.new_user("away")).install('redirect "team-maria@example.test"; redirect "team-bills@example.test";')
        self.write("away")
        self.assertEqual(self.subjects("anna-maria"), [])
        self.assertEqual([self.subjects("anna"), self.subjects("anna", "bills")], [["a letter", "away"]] * 2)

    def test_a_queued_copy_has_such_a_detail_behind_a_plus_which_usual_names_lack(self) -> None:
        full = self.new_user("full")
        self.write("full")
        self.ctl(f"user quota {full} 0 1")
        self.ctl(f"alias add sales@example.test {full}")
        self.managesieve(self.new_user("gone")).install('redirect "sales-lena@example.test";')
        self.write("gone")
        waiting = eventually(lambda: self.queued("--state", "quota"), "a copy that waits for room")
        self.ctl(f"user quota {full} 0 0")
        self.ctl("queue retry --domain example.test")
        self.assertIn("gone", self.subjects("full"))
        self.assertEqual(waiting, ["full+lena@example.test"])

    def test_names_behind_an_alias_domain_or_on_a_relayed_list_win_too(self) -> None:
        for command in ("domain add alias.test --no-dkim", "domain alias alias.test example.test", "alias add anna@alias.test ben@example.test",
                        "domain add half.test --no-dkim", "domain relay half.test --only ben-luca carl", "alias add ben@half.test ben@example.test"):
            self.ctl(command)
        self.ok(self.imap("anna-maria").create("maria"))
        self.write("anna-maria@alias.test", "anna-maria-x@alias.test", "anna-x@alias.test", "ben-x@half.test")
        self.assertEqual(self.subjects("anna-maria"), ["anna-maria@alias.test", "anna-maria-x@alias.test"])
        for to in "ben-luca@half.test", "ben-luca-x@half.test", "carl_x@half.test":
            self.smtp().sendmail(STRANGER, [to], MESSAGE)
            self.left_for(to)
        self.assertEqual(self.subjects("ben"), ["anna-x@alias.test", "ben-x@half.test"])

    def test_a_domain_that_is_relayed_without_a_list_keeps_the_next_servers_names(self) -> None:
        self.ctl("domain add all.test --no-dkim")
        self.ctl("domain relay all.test --all")
        ida, aide = self.new_user("ida@all.test"), self.new_user("aide")
        self.ctl(f"identity add {aide} {ida}")
        self.write("ida+x@all.test")
        self.smtp().sendmail(STRANGER, ["ida-marie@all.test"], MESSAGE)
        self.assertEqual(self.subjects(ida), ["ida+x@all.test"])
        self.left_for("ida-marie@all.test")
        for user in ida, aide:
            self.assertEqual(self.senders(user, "ida+x@all.test", "ida-marie@all.test"), ["ida+x@all.test"])

    def test_users_and_grants_send_with_a_detail_but_not_as_a_longer_name(self) -> None:
        deputy, forms = self.new_user("deputy"), ("anna-shop", "anna_shop", "anna-maria", "anna-maria-x")
        self.ctl(f"identity add {deputy} anna@example.test")
        self.ctl(f"identity add {deputy} anna@far.test")
        self.assertEqual(self.senders("anna", *forms), ["anna-shop", "anna_shop"])
        self.assertEqual(self.senders("anna-maria", *forms), ["anna-maria", "anna-maria-x"])
        self.assertEqual(self.senders(deputy, *forms, "anna+x@far.test", "anna-x@far.test"), ["anna-shop", "anna_shop", "anna+x@far.test"])

    def test_a_blocked_address_covers_its_details_but_no_longer_name(self) -> None:
        picky = self.new_user("picky")
        self.ctl(f"sender block {picky} anna@example.test ads@outside.test")
        self.ctl(f"sender allow {picky} ads-wanted@outside.test")
        for sender in "anna-news", "anna-maria", "anna-maria-x", "ads_7@outside.test", "ads-wanted-7@outside.test":
            self.lmtp().sendmail(self.address(sender), [picky], f"Subject: {sender}\r\n\r\n".encode())
        self.assertEqual(self.subjects(picky, "Junk"), ["anna-news", "ads_7@outside.test"])
        self.assertEqual(self.subjects(picky), ["anna-maria", "anna-maria-x", "ads-wanted-7@outside.test"])

    def test_sieve_splits_behind_the_name_and_a_vacation_reply_knows_the_address(self) -> None:
        user = self.new_user("eva-lena")
        self.managesieve(user).install("""require ["envelope", "subaddress", "variables", "editheader", "vacation"];
            if envelope :user :matches "to" "*" { set "s" "${1}"; }
            if address :detail :matches "to" "*" { set "s" "${s},${1}"; }
            if address :detail :matches "from" "*" { set "s" "${s},${1}"; }
            if envelope :detail "to" "a-b" { vacation "away"; }
            deleteheader "Subject"; addheader "Subject" "${s}";""")
        self.write("eva-lena", "eva-lena-a-b", "eva-lena+c-d", sender="jo_x@far.test")
        self.assertEqual(self.subjects(user), ["eva-lena,x", "eva-lena,a-b,x", "eva-lena,c-d,x"])
        self.left_for("jo_x@far.test")

    def test_verbs_take_a_target_with_a_detail_for_its_user_alone(self) -> None:
        jan, longer = self.new_user("jan"), self.new_user("jan-ole")
        self.ctl("alias add staff@example.test jan-x@example.test jan-ole@example.test jan-ole-x@example.test")
        self.ctl("alias add desk@example.test jan_y@example.test")
        self.assertLess({"staff@example.test", "desk@example.test"}, {row["address"] for row in self.ask("identity", "list", jan)})
        self.ctl(f"user rename {jan} john@example.test --no-alias")
        self.assertEqual(re.findall(r"(j\S+)@", self.ctl("alias show staff@example.test")), ["john-x", "jan-ole", "jan-ole-x"])
        self.ctl(f"user rename john@example.test {jan} --no-alias")
        self.ctl(f"user remove {jan} --from-aliases")
        self.assertEqual(re.findall(r"(j\S+)@", self.ctl("alias show staff@example.test")), ["jan-ole", "jan-ole-x"])
        self.new_user("jan")
        self.assertIn(f"mail for {longer} goes to jan ", self.ctl(f"user remove {longer}"))
        self.ctl(f"alias add staff@example.test jan-ole-x@example.test {longer}")
        self.assertIn("taken off staff@", self.ctl(f"user remove {longer} --from-aliases"))
        self.assertNotIn("goes to", self.ctl(f"user rename {self.new_user('jan-erik')} jan-ake@example.test"))
        self.assertIn("goes to jan ", self.ctl("alias remove jan-erik@example.test"))
        self.assertIn("goes to jan ", self.ctl("user rename jan-ake@example.test ake@example.test --no-alias"))

    def warned(self, command: str, stdin: str = "") -> list[str]:
        """As "name > shorter name" if that gets the mail, and with "<" if it loses it."""
        found = re.findall(r"mail for (\S+)@\S+ (goes|does not go) to (\w+)", self.ctl(command, stdin))
        return sorted(f"{name} {'>' if how == 'goes' else '<'} {shorter}" for name, how, shorter in found)

    def test_verbs_warn_if_a_shorter_name_gets_or_loses_an_address(self) -> None:
        self.ctl("domain add warn.test --no-dkim")
        for command, expected in (
                ("user add ida@", []), ("user add ida-a@", ["ida-a < ida"]), ("user add ida.b@", []),
                ("user rename ida-a@ ida_c@ --no-alias", ["ida-a > ida", "ida_c < ida"]), ("user rename ida_c@ carl@", []),
                ("alias remove ida_c@", ["ida_c > ida"]), ("alias add ida-own@ ida@", []), ("alias add no-body@ carl@", []),
                ("alias remove no-body@", []), ("alias add ida-d-e@ carl@ ida.b@", ["ida-d-e < ida"]), ("alias remove-target ida-d-e@ carl@", []),
                ("alias remove-target ida-d-e@ ida.b@", ["ida-d-e > ida"]), ("team add ida-team@ carl", ["ida-team < ida"]),
                ("alias add ida+f@ ida-team@", ["ida+f < ida"]), ("user remove ida-team@ --from-aliases", ["ida+f > ida", "ida-team > ida"]),
                ("user restore ida-team@", ["ida-team < ida"]), ("domain relay warn.test --only ida-g ida-h ida-i other-j", []),
                ("domain relay warn.test --remove ida-g other-j", ["ida-g > ida"]), ("domain relay warn.test --off", ["ida-h > ida", "ida-i > ida"])):
            self.assertEqual(self.warned(command.replace("@", "@warn.test"), "a long password\n"), expected, command)

    def test_an_import_and_apply_warn_of_the_addresses_that_they_free(self) -> None:
        self.ctl("domain add panel.test --no-dkim")
        run = "account import - --format csv --update --disable-missing --prune --trust-ids --force"
        rows = "address,password,targets,id\nida@panel.test,{PLAIN}a long password,,1\n%s@panel.test,{PLAIN}a long password,,2\n"
        self.ctl(run, rows % "ida-a" + "ida-b@panel.test,,x@far.test,\nno-body@panel.test,,x@far.test,\n")
        self.assertEqual(self.warned(run, rows % "anke"), ["ida-a > ida", "ida-b > ida"])
        state = {"tenant": "acme", "domains": [{"domain": "acme.test", "pending": False}], "aliases": []}
        for names, expected in (["ida"], []), (["ida", "ida-c"], ["ida-c < ida"]), (["ida"], ["ida-c > ida"]):
            state["aliases"] = [{"alias": f"{name}@acme.test", "targets": [f"{name}@far.test"]} for name in names]
            self.assertEqual(self.warned("apply - --write --prune", json.dumps(state)), expected)

    def test_the_cluster_keeps_the_delimiters_until_a_frontend_has_others(self) -> None:
        self.server.await_log("delimiter.written")
        for key, codes in ("", [250, 250]), ("-", [550, 250]), ("none", [550, 550]), ("+-_", [250, 250]):
            self.server.settings["smtp.recipient_delimiter"] = key
            self.server.kill9()
            self.server.restart()
            self.assertEqual([self.rcpt("ben+x"), self.rcpt("ben-x")], codes, key)
            self.assertEqual(self.server.ctl("public", "show").stdout.splitlines()[-1], f"smtp.recipient_delimiter\t{key or '+-_'}\tfrontends")
        said = subprocess.run([pillarbox.binary(), "config", "--set", "smtp.recipient_delimiter=+, -"], capture_output=True, text=True)
        self.assertRegex(f"{said.returncode} {said.stderr}", "(?s)^2 .*smtp.recipient_delimiter: the value must be one or more of")


class DelimitersNotStored(case.ServerCase):
    users = ("anna",)
    settings = {"smtp.recipient_delimiter": "+-", "cluster.level_max": "9", "storage.shards": "1"}

    def codes(self) -> list[int]:
        with self.smtp() as client:
            client.ehlo()
            client.mail(STRANGER)
            return [client.rcpt(self.address(to))[0] for to in ("anna", "anna+x", "anna-shop", "anna-a-b", "desk", "no-body", "anna.x")]

    def test_mail_that_needs_them_is_deferred_until_the_level_has_risen(self) -> None:
        self.server.ctl("alias", "add", self.address("desk"), self.address("anna-desk"))
        self.assertEqual(self.codes(), [250, 250, 451, 451, 451, 550, 550])
        self.server.settings["cluster.level_max"] = "0"
        self.server.kill9()
        self.server.restart()

        def accepted() -> bool:
            codes = self.codes()
            self.assertNotIn(550, codes[:5])
            return codes == [250] * 5 + [550] * 2
        eventually(accepted, "the delimiters")


if __name__ == "__main__":
    case.main()
