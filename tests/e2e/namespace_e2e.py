#!/usr/bin/env python3
"""An account's prefix and separator in IMAP, Sieve, subaddresses and ctl; and pop3.mark_seen."""
# Covers: frontend/imap/mailboxes frontend/imap/session frontend/imap_syntax frontend/sieve_host

import json
import os
import re
import tempfile
import unittest
from pathlib import Path

import case
import dovecot
import older
import pillarbox
from old_data_e2e import wait_level
from polling import eventually
from wire import Imap as Client

COURIER = ("--prefix", "INBOX.", "--separator", ".")
USUAL = {"INBOX"} | {f"INBOX.{name}" for name in ("Archive", "Drafts", "Junk", "Sent", "Trash")}
MESSAGE = b"From: friend@example.test\r\nTo: sieve@example.test\r\nSubject: note\r\n\r\nHello.\r\n"
LITERAL = "{%d+}\r\n%s" % (len(MESSAGE), MESSAGE.decode())


def said(client: Client, command: str) -> list[str]:
    return [line.decode() for line in client.must(command)]


def listed(client: Client, command: str = 'LIST "" *', separator: str = ".") -> set[str]:
    return {re.match(rf'\* L\w+ \(.*?\) "{re.escape(separator)}" "(.*?)"', line)[1] for line in said(client, command)}


def count(client: Client, name: str) -> int:
    return int(re.search(r"MESSAGES (\d+)", said(client, f'STATUS "{name}" (MESSAGES)')[-1])[1])


class Namespaced(case.ServerCase):
    users = ()

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        wait_level(cls.server)

    def user(self, name: str, *options: str) -> str:
        address = self.new_user(name)
        self.server.ctl("user", "namespace", address, *options)
        return address

    def client(self, address: str) -> Client:
        c = self.wire_imap(address)
        eventually(lambda: b" NOTIFY" in c.must("CAPABILITY")[0], "the capability")
        return c

    def answer(self, *argv: str) -> dict:
        return json.loads(self.server.ctl(*argv, "--json").stdout)

    def stored(self, address: str) -> dict[str, int]:
        return {m["mailbox"]: m["messages"] for m in self.answer("user", "show", address)["mailboxes"]}


class Imap(Namespaced):
    def test_each_namespace_lists_the_same_folders_in_its_own_way(self):
        address = self.new_user("four")
        self.client(address).must('CREATE "Lists/v1.2"')
        for prefix, separator, name in ("", ".", "Lists.v1/2"), ("INBOX/", "/", "INBOX/Lists/v1.2"), ("INBOX.", ".", "INBOX.Lists.v1/2"), ("", "/", "Lists/v1.2"):
            self.server.ctl("user", "namespace", address, "--prefix", prefix, "--separator", separator)
            for _ in "hashed", "remembered":
                c = self.client(address)
                self.assertEqual(said(c, "NAMESPACE"), [f'* NAMESPACE (("{prefix}" "{separator}")) (("Other Users{separator}" "{separator}")) NIL'])
            self.assertEqual(listed(c, 'LIST "" *2', separator), {name})
            self.assertEqual(said(c, 'LIST "" ""'), [f'* LIST (\\Noselect) "{separator}" ""'])
            c.must(f'SELECT "{name}"')

    def test_patterns_match_the_clients_names(self):
        address = self.user("patterns", *COURIER)
        c = self.client(address)
        made = {"INBOX.Lists", "INBOX.Lists.News", "INBOX.a/b", "INBOX.INBOX", "INBOX.INBOX.Sent", "INBOX.Other Users", "INBOX.B&APw-ro"}
        for name in sorted(made):
            c.must(f'CREATE "{name}."')
        self.assertEqual(listed(c), USUAL | made)
        self.assertLessEqual({"Lists/News", "a.b", "INBOX/INBOX/Sent"}, set(self.stored(address)))
        self.assertEqual(said(c, 'LIST "" %'), ['* LIST (\\HasChildren) "." "INBOX"'])
        self.assertEqual(listed(c, 'LIST "inbox." %'), {name for name in USUAL | made if name.count(".") == 1})
        self.assertEqual(listed(c, 'LIST "" Sent'), set())
        self.assertEqual(listed(c, 'LIST (SPECIAL-USE) "" *'), USUAL - {"INBOX"})
        self.assertEqual(said(c, 'LIST "" INBOX.a/% RETURN (STATUS (MESSAGES) MYRIGHTS)')[1:],
                         ['* STATUS "INBOX.a/b" (MESSAGES 0)', '* MYRIGHTS "INBOX.a/b" lrwstipekxacd'])
        c.must("SUBSCRIBE INBOX.Lists.News")
        c.must("SUBSCRIBE INBOX.Gone")
        c.must("UNSUBSCRIBE INBOX.Junk")
        self.assertEqual(listed(c, 'LSUB "" *'), USUAL - {"INBOX.Junk"} | {"INBOX.Lists.News", "INBOX.Gone"})
        self.assertEqual(said(c, 'LSUB "" INBOX.L%'), ['* LSUB (\\Noselect) "." "INBOX.Lists"'])

    def test_commands_take_and_give_the_clients_names(self):
        address = self.user("commands", *COURIER)
        c = self.client(address)
        c.must("CREATE INBOX.A.x/y")
        c.append("INBOX.Sent", MESSAGE)
        c.must("SELECT INBOX.Sent")
        c.must("COPY 1 INBOX.A.x/y")
        c.must(f"REPLACE 1 INBOX.Drafts {LITERAL}")
        c.must('APPEND INBOX.Sent CATENATE (URL "/INBOX.A.x/y/;UID=1")')
        c.must("UID MOVE 1:* INBOX.A")
        c.must("RENAME INBOX.A INBOX.B.C")
        self.assertEqual({name: n for name, n in self.stored(address).items() if n}, {"B/C": 1, "B/C/x.y": 1, "Drafts": 1})
        c.must('SETMETADATA INBOX.B.C (/private/comment "hi")')
        for command, start in (("STATUS INBOX.B.C (MESSAGES)", '* STATUS "INBOX.B.C" '), ("STATUS B.C (MESSAGES)", '* STATUS "B.C" '),
                               ("GETMETADATA INBOX.B.C /private/comment", '* METADATA "INBOX.B.C" (/private/comment "hi"'),
                               ("GETACL INBOX.B.C", '* ACL "INBOX.B.C" '), ("MYRIGHTS INBOX.B.C", '* MYRIGHTS "INBOX.B.C" '),
                               ("LISTRIGHTS INBOX.B.C anyone", '* LISTRIGHTS "INBOX.B.C" '), ("GETQUOTAROOT INBOX.B.C", '* QUOTAROOT "INBOX.B.C"')):
            self.assertEqual(said(c, command)[0][:len(start)], start)
        found = said(c, "ESEARCH IN (subtree INBOX.B) ALL")
        self.assertEqual({re.search('MAILBOX "(.*?)"', line)[1] for line in found}, {"INBOX.B.C", "INBOX.B.C.x/y"})
        c.must("DELETE INBOX.B.C.x/y")
        self.assertIn("TRYCREATE", c.ask(f"APPEND INBOX.B.C.x/y {LITERAL}")[1])
        c = self.client(address)
        c.must("ENABLE IMAP4rev2")
        self.assertIn('* LIST (\\HasChildren) "." "INBOX"', said(c, "SELECT INBOX"))
        self.assertIn('* LIST (\\HasNoChildren) "." "INBOX.B.C" ("OLDNAME" ("B.C"))', said(c, "SELECT B.C"))

    def test_notify_tells_of_the_clients_names(self):
        address = self.user("notify", *COURIER)
        c, other = self.client(address), self.client(address)
        c.must("NOTIFY SET (subtree INBOX.News (MessageNew MessageExpunge MailboxName SubscriptionChange))")
        for command in "CREATE INBOX.Quiet", "CREATE INBOX.News", "RENAME INBOX.Quiet INBOX.News.a/b", "SUBSCRIBE INBOX.News", f"APPEND INBOX.News.a/b {LITERAL}":
            other.must(command)
        heard = "\n".join(said(c, "NOOP"))
        for words in '"." "INBOX.News"', '"INBOX.News.a/b" ("OLDNAME" ("INBOX.Quiet"))', '\\Subscribed) "." "INBOX.News"', '* STATUS "INBOX.News.a/b" (MESSAGES 1':
            self.assertIn(words, heard)

    def test_a_share_has_the_guests_separator_and_no_prefix(self):
        owner, guest, plain = self.user("owner", *COURIER), self.user("guest", *COURIER), self.new_user("plain")
        c = self.client(owner)
        c.must("CREATE INBOX.Work.2024")
        for address in guest, plain:
            c.must(f"SETACL INBOX.Work.2024 {address} lrswik")
        self.assertIn("Other Users/owner@example.test/Work/2024", listed(self.client(plain), separator="/"))
        root = "Other Users.owner@example^test"
        g = self.client(guest)
        self.assertEqual(listed(g, 'LIST "" %'), {"INBOX", "Other Users"})
        self.assertEqual(listed(g) - USUAL - {f"{root}.Work"}, {"Other Users", root, f"{root}.Work.2024"})
        g.must(f'SUBSCRIBE "{root}.Work.2024"')
        self.assertEqual(said(g, 'LSUB "" O*'), [f'* LSUB () "." "{root}.Work.2024"'])
        g.must(f'CREATE "{root}.Work.2024.May"')
        g.append(f"{root}.Work.2024.May", MESSAGE)
        self.assertEqual(count(c, "INBOX.Work.2024.May"), 1)
        self.assertEqual(len(said(g, "ESEARCH IN (subscribed) RETURN (COUNT) ALL")), 0)
        c.must(f"SETACL INBOX {guest} lrk")
        self.assertIn("NOPERM", g.ask(f'CREATE "{root}.INBOX.Top"')[1])
        self.assertEqual(g.ask(f'SELECT "{root}.INBOX.Sent"')[0], "NO")

    def test_dots_in_a_share_are_escaped_and_the_names_with_slashes_lead_there_too(self):
        guest = self.user("dotted", "--prefix", "", "--separator", ".")
        for n, owner in enumerate((self.new_user("a.b"), self.new_user("a^b"))):
            c = self.client(owner)
            for k, name in enumerate(("v1.2", "v1^2")):
                c.must(f"CREATE {name}")
                c.must(f"SETACL {name} {guest} lrip")
                for _ in range(2 * n + k):
                    c.append(name, MESSAGE)
        escaped = [f"Other Users.{owner}@example^test.{name}" for owner in ("a^b", "a^^b") for name in ("v1^2", "v1^^2")]
        plain = [f"Other Users.{owner}@example/test.{name}" for owner in ("a/b", "a^b") for name in ("v1/2", "v1^2")]
        g = self.client(guest)
        self.assertEqual(listed(g, 'LIST "" "Other Users.%.*"'), set(escaped))
        for names in escaped, plain:
            for n, name in enumerate(names):
                self.assertEqual(said(g, f'STATUS "{name}" (MESSAGES)'), [f'* STATUS "{name}" (MESSAGES {n})'])
                self.assertEqual(listed(g, f'LIST "Other Users." "{name.split(".", 1)[1]}"'), {name})
        g.must(f'SUBSCRIBE "{plain[0]}"')
        g.must(f'SUBSCRIBE "{escaped[1]}"')
        for pattern in "O*", "*^2", "Other Users.a^b@example^test.%":
            self.assertEqual(listed(g, f'LSUB "" "{pattern}"'), set(escaped[:2]))
            self.assertEqual(listed(g, f'LIST (SUBSCRIBED) "" "{pattern}"'), set(escaped[:2]))
        g.must(f'UNSUBSCRIBE "{escaped[0]}"')
        g.must(f'UNSUBSCRIBE "{plain[1]}"')
        self.assertEqual(listed(g, 'LSUB "" O*'), set())
        g.must(f'NOTIFY SET (mailboxes "{escaped[0]}" (MessageNew MessageExpunge))')
        self.server.ctl("sieve", "put", guest, "--activate", stdin=f'require "fileinto"; fileinto "{escaped[0]}"; fileinto "{plain[3]}";')
        self.deliver(guest, MESSAGE)
        eventually(lambda: any(line.startswith(f'* STATUS "{escaped[0]}"') for line in said(g, "NOOP")), "the event")
        eventually(lambda: [count(g, name) for name in escaped] == [1, 1, 2, 4], "the copies")

    def test_nobody_makes_a_level_that_is_only_dots(self):
        owner, guest = self.new_user("nodots"), self.user("nodots-guest", "--prefix", "", "--separator", ".")
        c, g, root = self.client(owner), self.client(guest), "Other Users.nodots@example^test"
        c.must("CREATE a")
        c.must(f"SETACL a {guest} lripkx")
        for name in "..", ".", "../", "a/../b", "a/.", "./b":
            for command in f'CREATE "{name}"', f'RENAME a "{name}"':
                self.assertIn("[CANNOT]", c.ask(command)[1], command)
        for name in "//", f"{root}.a.^-^", f"{root}.a.^", "Other Users.nodots@example/test.a.//":
            self.assertIn("[CANNOT]", g.ask(f'CREATE "{name}"')[1], name)
        self.assertIn("'..'", self.server.ctl("team", "add", owner, guest, "--folder", "a/..", check=False).stderr)
        for name in "...", "..a", "a/b..", "a/.b":
            c.must(f'CREATE "{name}"')
        self.assertEqual(listed(c, 'LIST "" a*', "/"), {"a", "a/b..", "a/.b"})


class StoredDots(Namespaced):
    @classmethod
    def setUpClass(cls) -> None:
        program, why = older.build(9)  # Later releases refuse to create such folders.
        if program is None:
            raise unittest.SkipTest(why)
        cls.server = pillarbox.Server(program=program, split=False).start()

    def test_the_owner_keeps_folders_named_by_dots_and_guests_are_not_told_of_them(self):
        self.server.add_domain()
        owner, plain, dotted = map(self.new_user, ("owner", "plain", "dotted"))
        names, root = ["..", ".", "a", "a/..", "a/../b"], f"Other Users/{owner}"
        c = self.wire_imap(owner)
        for name in names:
            c.must(f'CREATE "{name}"')
        self.server.kill9()
        self.server.program = pillarbox.binary()
        self.server.restart()
        wait_level(self.server)
        self.server.ctl("user", "namespace", dotted, "--prefix", "", "--separator", ".")
        c, g = self.client(owner), self.client(plain)
        self.assertLess(set(names), listed(c, separator="/"))
        g.must('NOTIFY SET (subtree "Other Users" (MailboxName))')
        for name in reversed(names):
            c.append(name, MESSAGE)
            for guest in plain, dotted:
                c.must(f'SETACL "{name}" {guest} lr')
        heard = said(g, "NOOP")
        g.must(f'SUBSCRIBE "{root}/.."')
        self.assertEqual(listed(g, 'LIST "" O*', "/"), {"Other Users", root, f"{root}/a"})
        self.assertIn("\\Noselect", said(g, 'LSUB "" O*')[-1])
        self.assertEqual(count(g, f"{root}/.."), 1)
        self.assertEqual(listed(self.client(dotted), 'LIST "Other Users.owner@example^test." *'),
                         {f"Other Users.owner@example^test.{name}" for name in ("^-^", "^", "a", "a.^-^", "a.^-^.b")})
        self.server.ctl("sieve", "put", owner, "--activate", stdin='require ["fileinto", "mailbox"]; fileinto :create "..";')
        self.deliver(owner, MESSAGE)
        eventually(lambda: count(c, "..") == 2, "the filed message")
        c.must(f"SETACL a {dotted} lrpk")
        for user, name in (plain, "b/.."), (dotted, "Other Users.owner@example^test.a.^"):
            self.server.ctl("sieve", "put", user, "--activate", stdin=f'require ["fileinto", "mailbox"]; fileinto :create "{name}";')
            self.deliver(user, MESSAGE)
            eventually(lambda: self.stored(user)["INBOX"] == 2, "the kept message, and the notice of the script's problem")
        self.assertEqual([line for line in heard if "/." in line], [])
        self.assertTrue(any(f'"{root}/a"' in line for line in heard), heard)
        top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (top / "a").mkdir()
        self.server.ctl("mail", "export", owner, f"{top}/a/Maildir", "--layout", "fs")
        self.assertEqual([os.listdir(top), sorted(os.listdir(top / "a"))], [["a"], [".dovecot.sieve", "Maildir", "sieve"]])
        self.assertEqual(len(list(top.glob("a/Maildir/**/cur/*"))), len(names) + 1)
        c.must('RENAME "a/.." a/up')
        self.assertIn(f"{root}/a/up/b", listed(self.client(plain), separator="/"))


class Delivery(Namespaced):
    def test_a_subaddress_has_the_users_separator(self):
        address = self.user("detail", *COURIER)
        c = self.client(address)
        c.must("CREATE INBOX.a.b")
        c.must("CREATE INBOX.a/b")
        for detail in "a.b", "INBOX.a.b", "inbox.A.B", "a/b", "a.c":
            self.deliver(f"detail+{detail}", MESSAGE)
        self.assertEqual([count(c, name) for name in ("INBOX.a.b", "INBOX.a/b", "INBOX")], [3, 1, 1])

    def test_personal_scripts_have_the_clients_names_and_global_ones_stored_names(self):
        address = self.user("sieve", *COURIER)
        c = self.client(address)
        c.must("CREATE INBOX.x/y")
        c.must('SETMETADATA INBOX.x/y (/private/comment "hi")')
        self.server.ctl("sieve", "put", "example.test", "--name", "helper",
                        stdin='require ["fileinto", "mailbox"]; fileinto :create "Global/v1.0"; fileinto :create "INBOX/Below";')
        script = r"""require ["fileinto", "mailbox", "special-use", "mboxmetadata", "include", "vacation", "fcc"];
            fileinto :create "INBOX.Lists.News";
            fileinto :specialuse "\\Archive" "INBOX.Unused";
            if allof (mailboxexists "INBOX.x/y", specialuse_exists "INBOX.Junk" "\\Junk", metadata "INBOX.x/y" "/private/comment" "hi") {
                fileinto "INBOX.x/y";
            }
            include :global "helper";
            vacation :fcc "INBOX.Replies.Auto" :create "Away.";"""
        self.server.ctl("sieve", "put", address, "--name", "main", "--activate", stdin=script)
        self.deliver(address, MESSAGE, self.new_user("friend"))
        wanted = dict.fromkeys(("Lists/News", "Archive", "x.y", "Global/v1.0", "Below", "Replies/Auto"), 1)
        eventually(lambda: {name: n for name, n in self.stored(address).items() if n} == wanted, "the copies")
        path = os.path.join(self.server.folder, "trial.sieve")
        with open(path, "w") as f:
            f.write('require ["fileinto", "mailbox"]; fileinto :create "INBOX.New.Trial";')
        self.assertIn("New/Trial", self.server.ctl("sieve", "test", address, "--script", path, stdin=MESSAGE.decode()).stdout)

    def test_a_script_at_an_event_hears_the_clients_name(self):
        address = self.user("event", *COURIER)
        self.server.ctl("sieve", "put", address, "--name", "events", stdin="""require ["imapsieve", "environment", "fileinto", "mailbox", "copy"];
            if environment :is "imap.mailbox" "INBOX.Spam.Learn" { fileinto :copy :create "INBOX.Spam.Seen"; }""")
        c = self.client(address)
        c.must("CREATE INBOX.Spam.Learn")
        c.must('SETMETADATA INBOX.Spam.Learn (/shared/imapsieve/script "events")')
        c.append("INBOX.Spam.Learn", MESSAGE)
        self.assertEqual(count(c, "INBOX.Spam.Seen"), 1)
        c.must("SELECT INBOX.Spam.Learn")
        self.assertEqual(said(c, "SEARCH UNDELETED"), ["* SEARCH 1"])


class Operator(Namespaced):
    def test_a_change_ends_the_sessions_and_a_new_password_keeps_it(self):
        address = self.new_user("change")
        c = self.client(address)
        self.server.ctl("user", "namespace", address, *COURIER)
        self.assertIn(b"BYE", c.line())
        self.server.ctl("user", "passwd", address, stdin=self.password(address) + "\n")
        shown = self.answer("user", "show", address)
        self.assertEqual((shown["prefix"], shown["separator"]), ("INBOX.", "."))

    def test_children_of_inbox_keep_their_names_unless_two_folders_would_have_one(self):
        address = self.new_user("children")
        c = self.client(address)
        for command in "CREATE INBOX/Bills/2024", "SUBSCRIBE INBOX/Bills/2024", "CREATE INBOX/Sent", f"APPEND INBOX/Bills/2024 {LITERAL}":
            c.must(command)
        before = self.stored(address)
        refused = self.server.ctl("user", "namespace", address, *COURIER, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn('"INBOX/Sent" and "Sent" would have the same name', refused.stderr)
        self.assertEqual((self.stored(address), self.answer("user", "namespace", address)), (before, {"prefix": "", "separator": "/"}))
        c.must("DELETE INBOX/Sent")
        self.server.ctl("user", "namespace", address, *COURIER)
        c = self.client(address)
        self.assertEqual(count(c, "INBOX.Bills.2024"), 1)
        self.assertEqual(said(c, 'LSUB "" INBOX.B*'), ['* LSUB () "." "INBOX.Bills.2024"'])

    def test_every_way_to_make_a_user_takes_the_domains_default(self):
        self.server.ctl("domain", "add", "old.test", "--no-dkim")
        self.server.ctl("domain", "default-namespace", "old.test", *COURIER)
        self.server.ctl("domain", "rename", "old.test", "new.test")
        self.server.add_user("one@new.test")
        self.server.ctl("user", "add-many", "new.test", "2", stdin="secret-word\n")
        path = os.path.join(self.server.folder, "passwd")
        with open(path, "w") as f:
            f.write("".join(f"{name}:{{PLAIN}}secret-word::::::\n" for name in ("a@new.test", "b@example.test", "c@new.test")))
        self.server.ctl("account", "import", path)
        for name in "one@new.test", "u0002@new.test", "a@new.test", "c@new.test":
            self.assertEqual(self.answer("user", "namespace", name)["prefix"], "INBOX.", name)
        self.assertEqual(self.answer("user", "namespace", "b@example.test")["prefix"], "")


class Pop3(case.ServerCase):
    users = ("alice",)
    settings = {"pop3.mark_seen": "true"}

    def test_quit_marks_what_was_retrieved_since_the_last_rset(self):
        for _ in range(5):
            self.deliver("alice", MESSAGE)
        p = self.pop3("alice")
        p.retr(1)
        p.rset()
        p.top(2, 100)
        for number in 3, 4, 5:
            p.retr(number)
        p.dele(4)
        p.quit()
        self.assertEqual(said(self.wire_imap("alice", "INBOX"), "UID SEARCH SEEN"), ["* SEARCH 3 5"])


class BesideDovecot(Namespaced):
    COMMANDS = [f"CREATE INBOX.{name}" for name in ("Lists", "Lists.News", "B&APw-ro", "Old.")] + [
        "SUBSCRIBE INBOX.Lists.News", f"APPEND INBOX.Lists.News {LITERAL}", f"APPEND INBOX.Missing {LITERAL}", "CREATE INBOX.", "CREATE INBOX.Lists",
        'LIST "" ""', 'LIST "INBOX." ""', 'LIST "INBOX.Lists" ""', 'LIST "" *', 'LIST "" %', 'LIST "" %.%', 'LIST "INBOX." %', 'LIST "INBOX" *', 'LIST "" inbox',
        'LIST "" INBOX.Lists.%', 'LIST "" Lists', 'LSUB "" *', 'LSUB "" INBOX.%', 'LIST (SUBSCRIBED) "" * RETURN (CHILDREN)',
        'LIST "" INBOX.L* RETURN (CHILDREN STATUS (MESSAGES))', "STATUS INBOX.Lists.News (MESSAGES)", "RENAME INBOX.Lists INBOX.Old.Lists",
        "DELETE INBOX.B&APw-ro", 'LIST "" *', "STATUS INBOX.Old.Lists.News (MESSAGES)", "STATUS INBOX.Lists.News (MESSAGES)",
        "CREATE INBOX.INBOX.Sent", "STATUS INBOX.INBOX.Sent (MESSAGES)", 'LIST "" *.Sent']

    @staticmethod
    def comparable(client: Client, command: str) -> tuple[str, list[list[str]]]:
        """The words of each response in any order, without the attributes that only Dovecot has."""
        status, _, lines = client.ask(command)
        return status, sorted(sorted(re.sub(r'["()]|\\(Un)?Marked', " ", line.decode()).split()) for line in lines)

    def test_both_answer_alike(self):
        if not dovecot.available() or dovecot.version() != "2.3":
            self.skipTest("this needs root and Dovecot 2.3")
        ours = self.client(self.user("alice", *COURIER))
        for name in sorted(USUAL):
            ours.must(f"UNSUBSCRIBE {name}")
            ours.ask(f"DELETE {name}")
        with dovecot.Dovecot("maildir++", uses={}) as old:
            old.add_user("alice")
            with old.imap("alice") as theirs:
                for command in ['LIST "" *'] + self.COMMANDS:
                    with self.subTest(command):
                        self.assertEqual(self.comparable(ours, command), self.comparable(theirs, command))
                self.assertEqual(said(ours, "NAMESPACE")[0].split(" ((")[1], said(theirs, "NAMESPACE")[0].split(" ((")[1].removesuffix(" NIL NIL"))


if __name__ == "__main__":
    case.main()
