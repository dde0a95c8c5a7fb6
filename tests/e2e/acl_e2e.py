#!/usr/bin/env python3
"""Shared mailboxes as IMAP clients meet them (RFC 4314, 8440, 2342). tests/cluster/nodes_acl.py runs them on a cluster, with
owners and guests at different frontends."""
# Covers: frontend/imap frontend/imap/mailboxes frontend/imap/selected frontend/imap/session frontend/imap/cmd frontend/backend

import itertools
import re
import subprocess

import case
import pillarbox
import rpc_proxy
from polling import eventually
from rpc_wire import HEAD, method_of
from wire import Imap

PREFIX = "Other Users"
RIGHTS = "lrswipkxtea"
ALL = "lrwstipekxacd"
MAIL = b"Subject: a mail\r\n\r\ntext\r\n"
LITERAL = "{%d+}\r\n%s" % (len(MAIL), MAIL.decode())
BYE = b"* BYE The selected mailbox is no longer shared, or was deleted"
MAILBOXES, POINTERS, LOCATE = 145, 139, 140  # proto/rpc/method_table.h
NUMBERS = itertools.count()

# What a guest who has one of the rights, and no other, may do with a folder.
BY_NAME = [
    ('SELECT "{}"', "r"), ('EXAMINE "{}"', "r"), ('STATUS "{}" (MESSAGES DELETED-STORAGE MAILBOXID)', "r"), ('MYRIGHTS "{}"', "lrikxa"),
    ('GETACL "{}"', "a"), ('LISTRIGHTS "{}" anyone', "a"), ('SETACL "{}" carol +l', "a"), ('DELETEACL "{}" carol', "a"),
    ('APPEND "{}" ' + LITERAL.replace("{", "{{").replace("}", "}}"), "i"), ('COPY 1 "{}"', "i"), ('CREATE "{}/child"', "k"),
    ('SETMETADATA "{}" (/private/comment "x")', ""), ('RENAME "{}" Mine', ""),
]


def code(answer) -> str:
    """"OK", or a refusal with its response code."""
    status, text, _ = answer
    return status if status != "NO" else "NO " + re.match(r"\[(\S+)\]", text)[1]


def listed(lines: list[bytes]) -> dict[str, set[str]]:
    found = [m for line in lines if (m := re.match(r'\* (?:LIST|LSUB) \((.*?)\) "/" "(.*?)"', line.decode()))]
    names = {m[2]: set(m[1].split()) for m in found}
    assert len(names) == len(found), f"a name comes twice: {lines}"
    return names


class ShareCase(case.ServerCase):
    settings = {"storage.undelete_retention": "1 h"}
    prefix = PREFIX

    def setUp(self):
        self.alice = self.wire_imap("alice")

    def guest(self, user: str = "bob", mailbox: str | None = None) -> Imap:
        return self.wire_imap(user, mailbox)

    def someone(self) -> str:
        return self.new_user(f"u{next(NUMBERS)}")

    def name(self, folder: str, owner: str = "alice") -> str:
        return f"{self.prefix}/{self.address(owner)}/{folder}"

    def folder(self, owner: Imap, rights: str = "", mails: int = 0, guest: str = "bob") -> str:
        folder = f"F{next(NUMBERS)}"
        owner.must(f"CREATE {folder}")
        for _ in range(mails):
            owner.append(folder, MAIL)
        owner.must(f'SETACL {folder} {guest} "{rights}"')
        return folder

    def flags(self, owner: Imap, folder: str) -> list[set[str]]:
        owner.must(f"EXAMINE {folder}")
        found = [re.search(r"FLAGS \((.*?)\)", line.decode())[1] for line in owner.must("UID FETCH 1:* FLAGS")]
        return [set(words.split()) - {"\\Recent"} for words in found]

    def shared(self, guest: Imap, command: str = 'LIST "" *') -> dict[str, set[str]]:
        return {name: words for name, words in listed(guest.must(command)).items() if name.startswith(self.prefix)}

    def idle(self, client: Imap) -> Imap:
        client.send("i IDLE\r\n")
        while not client.line().startswith(b"+"):
            pass
        return client


class Shares(ShareCase):
    def test_the_capabilities_and_the_namespace(self):
        self.assertLessEqual({b"ACL", b"RIGHTS=texk", b"LIST-MYRIGHTS"}, set(self.alice.must("CAPABILITY")[0].split()))
        self.assertEqual(self.alice.must("NAMESPACE"), [b'* NAMESPACE (("" "/")) (("Other Users/" "/")) NIL'])

    def test_an_owner_sets_and_reads_rights(self):
        folder = self.folder(self.alice)
        own = f'* ACL "{folder}" alice@example.test {ALL}'
        for change, rights in (("bob lr", "lr"), ("BOB@example.test +ws", "lrws"), ("bob -rw", "ls"), ("bob +d", "lsted"),
                               ("bob c", "kxc"), ("bob +", "kxc"), ('bob ""', "")):
            self.alice.must(f"SETACL {folder} {change}")
            self.assertEqual(self.alice.must(f"GETACL {folder}"), [(own + (rights and " bob@example.test " + rights)).encode()], change)
        self.assertEqual(self.alice.must(f"MYRIGHTS {folder}"), [f'* MYRIGHTS "{folder}" {ALL}'.encode()])
        self.assertEqual(self.alice.must(f"LISTRIGHTS {folder} Alice"), [f'* LISTRIGHTS "{folder}" Alice {ALL}'.encode()])
        self.assertEqual(self.alice.must(f"LISTRIGHTS {folder} bob"), [f'* LISTRIGHTS "{folder}" bob "" l r w s t p i e k x a c d'.encode()])
        for change, answer in (("bob lrQ", "BAD"), ("bob l1", "BAD"), ('"" l', "BAD"), ("-bob l", "NO CANNOT"), ("nobody l", "NO CANNOT"),
                               ("alice lr", "NO CANNOT"), (f"alice {ALL}", "OK")):
            self.assertEqual(code(self.alice.ask(f"SETACL {folder} {change}")), answer, change)
        self.assertEqual(code(self.alice.ask("SETACL Missing bob l")), "NO NONEXISTENT")
        self.assertEqual(self.alice.must(f"GETACL {folder}"), [own.encode()])

    def test_each_right_against_each_command_that_names_a_folder(self):
        bob = self.guest()
        home = self.name(self.folder(self.alice, "lr", 1))
        for right in RIGHTS:
            name = self.name(self.folder(self.alice, right))
            for command, allowed in [*BY_NAME, ('DELETE "{}"', "x")]:
                with self.subTest(right=right, command=command):
                    bob.must(f'EXAMINE "{home}"')
                    answer = bob.ask(command.format(name))
                    if right in allowed:
                        self.assertEqual(code(answer), "OK")
                        self.assertNotRegex(answer[1], "APPENDUID|COPYUID")  # RFC 4315, 3
                    elif right in "lr":
                        self.assertEqual(code(answer), "NO CANNOT" if "RENAME" in command else "NO NOPERM")
                    else:
                        bob.must(f'EXAMINE "{home}"')
                        self.assertEqual(answer, bob.ask(command.format(self.name("Missing"))))
                        self.assertEqual(answer[0], "NO")
                    if code(answer) == "OK" and "CREATE" in command:
                        self.alice.must(f"DELETE {name.rpartition('/')[2]}/child")

    def test_a_folder_without_rights_answers_as_a_missing_one(self):
        self.server.add_domain("other.test")
        eve = self.new_user("eve@other.test")
        bob, hidden = self.guest(), self.folder(self.alice, "", 1)
        home = self.name(self.folder(self.alice, ALL, 1))
        names = [self.name("Missing"), self.name(hidden), self.name("INBOX"), self.name("INBOX", "carol"), self.name("INBOX", "nobody"),
                 self.name("INBOX", eve), self.name("INBOX", "bob")]
        commands = [command for command, _ in BY_NAME]
        commands += ['DELETE "{}"', 'MOVE 1 "{}"', 'UID MOVE 99 "{}"', 'UID COPY 99 "{}"', 'RENAME "{0}" "{0}2"', 'RENAME Drafts "{}"',
                     'CREATE "{}/child" (USE (\\Trash))', 'GETMETADATA "{}" /shared/comment', 'SETMETADATA "{}" (/shared/comment "x")',
                     'GETQUOTAROOT "{}"', 'LIST "" "{}"', 'LIST "" "{}/*" RETURN (MYRIGHTS STATUS (MESSAGES))',
                     'APPEND "{}" {{0}}', 'APPEND "{}" {{999999999}}', 'REPLACE 1 "{}" {{0}}', 'APPEND INBOX CATENATE (URL "/{}/;UID=1")',
                     'ESEARCH IN (mailboxes "{0}" subtree "{0}") ALL']
        for command in commands:
            answers = set()
            for name in names:
                name = name.replace(" ", "%20") if "URL" in command else name
                bob.must(f'SELECT "{home}"')
                answers.add(repr(bob.ask(command.format(name))).replace(name, "NAME"))
            with self.subTest(command):
                self.assertEqual(len(answers), 1, answers)
        self.assertEqual(self.alice.ask(f"SETACL {hidden} {eve} lr"), self.alice.ask(f"SETACL {hidden} nobody@other.test lr"))
        self.assertNotIn(eve.encode(), self.alice.must(f"GETACL {hidden}")[0])

    def test_each_right_in_the_selected_folder(self):
        bob = self.guest()
        may_set = {"s": {"\\Seen"}, "t": {"\\Deleted"}, "w": {"\\Answered", "\\Flagged", "\\Draft"}}
        for right in RIGHTS:
            with self.subTest(right=right):
                folder = self.folder(self.alice, "r" + right, 2)
                self.alice.append(folder, MAIL, "(\\Deleted \\Seen \\Draft) ")
                _, text, lines = bob.ask(f'SELECT "{self.name(folder)}"')
                self.assertIn("[READ-WRITE]" if right in "swite" else "[READ-ONLY]", text)
                self.assertEqual(set(re.search(r"\[MYRIGHTS (\w+)\]", b"".join(lines).decode())[1]) - {"c", "d"}, {"r", right})
                permanent = set(re.search(r"PERMANENTFLAGS \((.*?)\)", b"".join(lines).decode())[1].split())
                self.assertEqual(permanent, may_set.get(right, set()) | ({"\\*"} if right == "w" else set()))
                self.assertIn(b"(RECENT %d)" % (0 if right in "swite" else 3), self.alice.must(f"STATUS {folder} (RECENT)")[0])

                self.assertIn(MAIL, bob.must("FETCH 1 BODY[]")[0])
                self.assertEqual(bob.must("SEARCH TEXT text"), [b"* SEARCH 1 2 3"])
                status, _, lines = bob.ask("STORE 2 +FLAGS.SILENT (\\Seen \\Deleted \\Answered \\Flagged \\Draft)")
                self.assertTrue(status == "OK" and b"* 2 FETCH" in lines[0] or right not in may_set, (status, lines))
                bob.ask("STORE 3 FLAGS ()")
                self.assertEqual(self.flags(self.alice, folder), [{"\\Seen"} if right == "s" else set(), may_set.get(right, set()),
                                                                  {"\\Deleted", "\\Seen", "\\Draft"} - may_set.get(right, set())])
                if right != "e":
                    self.assertEqual(code(bob.ask("EXPUNGE")), "NO NOPERM")
                bob.must("CLOSE")
                self.assertEqual(len(self.flags(self.alice, folder)), 2 if right == "e" else 3)

    def test_append_copy_and_move_within_an_owner(self):
        source, target = self.folder(self.alice, "lrit"), self.folder(self.alice, "lris")
        bob = self.guest("bob", self.name(source))
        self.alice.append(source, MAIL, "(\\Seen \\Flagged $Work) ")
        _, text, lines = bob.ask(f'APPEND "{self.name(source)}" (\\Seen \\Deleted $Mine) {LITERAL}')
        self.assertIn("APPENDUID", text)
        self.assertIn(b"* 2 EXISTS", lines)
        self.assertIn("COPYUID", bob.ask(f'COPY 1:2 "{self.name(target)}"')[1])
        self.assertEqual(code(bob.ask(f'MOVE 1 "{self.name(target)}"')), "NO NOPERM")
        self.alice.must(f"SETACL {source} bob +e")
        self.assertIn(b"* 1 EXPUNGE", bob.must(f'MOVE 1 "{self.name(target)}"'))
        self.assertEqual(self.flags(self.alice, source), [{"\\Deleted"}])
        self.assertEqual(self.flags(self.alice, target), [{"\\Seen"}, set(), {"\\Seen"}])
        self.assertEqual(code(bob.ask('FILTER SIEVE SCRIPT "discard;" ALL')), "NO CANNOT")

    def test_a_guest_makes_renames_and_deletes_folders(self):
        bob, folder = self.guest(), self.folder(self.alice, "lrkx")
        name = self.name(folder)
        self.assertIn("MAILBOXID", bob.ask(f'CREATE "{name}/a"')[1])
        bob.must(f'RENAME "{name}/a" "{name}/b"')
        self.assertEqual(bob.must(f'MYRIGHTS "{name}/b"'), [f'* MYRIGHTS "{name}/b" lrkxc'.encode()])
        self.assertEqual(set(listed(self.alice.must(f'LIST "" {folder}/*'))), {f"{folder}/b"})
        for command, answer in ((f'CREATE "{self.name("Top")}"', "NO NOPERM"), (f'CREATE "{name}/c" (USE (\\Trash))', "NO USEATTR"),
                                (f'CREATE "{PREFIX}/alice@example.test"', "NO NOPERM"), (f'RENAME Drafts "{name}/c"', "NO CANNOT")):
            self.assertEqual(code(bob.ask(command)), answer, command)
        self.assertEqual(bob.ask(f'RENAME "{name}/b" "{self.name("Top")}"')[0], "NO")
        bob.must(f'SELECT "{name}/b"')
        self.assertEqual(code(bob.ask("DELETE INBOX")), "NO CANNOT")
        self.assertIn(b"[CLOSED]", bob.must(f'DELETE "{name}/b"')[0])

    def test_list_shows_what_may_be_seen_and_the_prefix_only_with_it(self):
        user = self.someone()
        guest, top = self.guest(user), self.folder(self.alice)
        before = guest.must('LIST "" *')
        for folder in ("a", "a/b", "a/secret", "c", "c/secret"):
            self.alice.must(f"CREATE {top}/{folder}")
        grants = {f"{top}/a/b": "lr", f"{top}/c": "l", "Trash": "lr", "Sent": "r"}
        for folder, rights in grants.items():
            self.alice.must(f"SETACL {folder} {user} {rights}")
        level, leaf = {"\\Noselect", "\\HasChildren"}, {"\\HasNoChildren"}
        self.assertEqual(self.shared(guest), {PREFIX: level, self.name("")[:-1]: level, self.name(top): level, self.name(f"{top}/a"): level,
                                              self.name(f"{top}/a/b"): leaf, self.name(f"{top}/c"): leaf, self.name("Trash"): leaf})
        self.assertEqual(self.shared(guest, 'LIST "" %'), {PREFIX: level})
        self.assertEqual(self.shared(guest, f'LIST "{PREFIX}/" %'), {self.name("")[:-1]: level})
        self.assertEqual(self.shared(guest, 'LIST (SPECIAL-USE) "" *'), {})
        b, c = self.name(f"{top}/a/b"), self.name(f"{top}/c")
        self.assertEqual([line.decode() for line in guest.must(f'LIST "" ("{b}" "{c}" INBOX) RETURN (MYRIGHTS STATUS (MESSAGES))')], [
            '* LIST (\\HasNoChildren) "/" "INBOX"', '* STATUS "INBOX" (MESSAGES 0)', f'* MYRIGHTS "INBOX" {ALL}',
            f'* LIST (\\HasNoChildren) "/" "{b}"', f'* STATUS "{b}" (MESSAGES 0)', f'* MYRIGHTS "{b}" lr',
            f'* LIST (\\Noselect \\HasNoChildren) "/" "{c}"', f'* MYRIGHTS "{c}" l'])

        guest.must(f'SUBSCRIBE "{b}"')
        self.assertEqual(self.shared(guest, 'LSUB "" *'), {b: set()})
        self.assertEqual(self.shared(guest, 'LSUB "" %'), {PREFIX: {"\\Noselect"}})
        self.assertEqual(self.shared(guest, 'LIST (SUBSCRIBED) "" *'), {b: leaf | {"\\Subscribed"}})
        self.assertEqual(self.alice.must(f'LSUB "" {top}*'), [])
        for folder in grants:
            self.alice.must(f"DELETEACL {folder} {user}")
        self.assertEqual(guest.must('LIST "" *'), before)
        self.assertIn("\\NonExistent", self.shared(guest, 'LIST (SUBSCRIBED) "" *')[b])

    def test_the_deepest_folder_can_be_subscribed(self):
        bob, folder = self.guest(), self.folder(self.alice, "lr") + "/a" * 15
        self.alice.must(f"CREATE {folder}")
        name = self.name(folder)
        bob.must(f'SUBSCRIBE "{name}"')
        self.assertEqual(self.shared(bob, 'LSUB "" *'), {name: set()})
        self.assertEqual(code(bob.ask(f'SUBSCRIBE "{name}/a"')), "NO LIMIT")
        bob.must(f'UNSUBSCRIBE "{name}"')
        self.assertEqual(self.shared(bob, 'LSUB "" *'), {})

    def test_own_folders_under_the_prefix_stay_reachable(self):
        user = self.someone()
        guest, both, other = self.guest(user), self.folder(self.alice, "lr", 2, user), self.folder(self.alice, "lr", 3, user)
        guest.must(f"CREATE Old/alice@example.test/{both}")
        guest.must(f'RENAME Old "{PREFIX}"')
        own = [f"{PREFIX}/Notes", self.name(both), self.name(f"{both}/new")]
        for name in own[::2]:
            guest.must(f'CREATE "{name}"')
        for name in own:
            guest.append(name, MAIL)
        self.assertEqual(set(self.shared(guest)), {PREFIX, self.name("")[:-1], self.name(other), *own})
        for name, count in {**dict.fromkeys(own, 1), self.name(other): 3}.items():
            self.assertIn(b"* %d EXISTS" % count, guest.must(f'SELECT "{name}"'))
            self.assertIn(b"(MESSAGES %d)" % count, guest.must(f'LIST "" "{name}" RETURN (STATUS (MESSAGES))')[1])
        guest.must(f'RENAME "{self.name(both)}" Mine')
        self.assertIn(b"* 2 EXISTS", guest.must(f'SELECT "{self.name(both)}"'))

    def test_a_revocation_holds_from_its_ok_on(self):
        folder = self.folder(self.alice, ALL, 1)
        commands = ["FETCH 1 (UID)", "FETCH 1 (BODYSTRUCTURE BODY[])", "SEARCH ALL", "STORE 1 +FLAGS (\\Deleted)", "COPY 1 INBOX", "EXPUNGE",
                    "SORT (DATE) UTF-8 ALL"]
        for n, command in enumerate(commands):
            bob = self.guest()
            self.alice.must(f"SETACL {folder} bob {ALL}")
            bob.must(f'SELECT "{self.name(folder)}"')
            bob.must("FETCH 1 (BODYSTRUCTURE BODY[])")
            bob.must("SORT (DATE) UTF-8 ALL")
            self.alice.must(f"DELETEACL {folder} bob" if n % 2 else f"SETACL {folder} bob -r")
            status, _, lines = bob.ask(command)
            self.assertEqual((status, lines), ("NO", [BYE]), command)
        self.assertEqual(self.flags(self.alice, folder), [{"\\Seen"}])
        self.alice.must(f"SETACL {folder} bob {ALL}")
        bob = self.guest("bob", self.name(folder))
        self.alice.must(f"DELETE {folder}")
        self.assertEqual(bob.ask(command)[::2], ("NO", [BYE]), "a deleted folder looks the same")

    def test_a_guest_who_idles_hears_of_mail_flags_and_rights(self):
        folder = self.folder(self.alice, "lrs", 1)
        bob = self.idle(self.guest("bob", self.name(folder)))
        self.alice.must(f"SELECT {folder}")
        self.alice.must("STORE 1 +FLAGS (\\Flagged)")
        self.assertIn(b"\\Flagged", bob.line())
        self.alice.must(f"SETACL {folder} bob lr")
        self.assertEqual(bob.line(), b"* OK [MYRIGHTS lr] Your rights")
        self.assertEqual([bob.line()[:22] for _ in range(3)], [b"* FLAGS (\\Answered \\Fl", b"* OK [PERMANENTFLAGS (", b"* OK [READ-ONLY] The r"])
        self.alice.must("UNSELECT")
        self.alice.append(folder, MAIL)
        self.assertEqual((bob.line(), bob.line()), (b"* 2 EXISTS", b"* 2 RECENT"))
        self.alice.must(f"SELECT {folder}")
        self.alice.must(f"DELETEACL {folder} bob")
        self.alice.must("STORE 1 +FLAGS (\\Answered)")
        self.assertEqual(bob.line(), BYE)
        self.assertTrue(bob.closed())

    def test_a_session_with_imap4rev2_hears_a_shares_name(self):
        folder = self.folder(self.alice, "lr")
        self.alice.must(f"CREATE {folder}/child")
        bob, given = self.guest(), self.name(folder, "ALICE")
        bob.must("ENABLE IMAP4rev2")
        self.assertIn(f'* LIST () "/" "{self.name(folder)}" ("OLDNAME" ("{given}"))'.encode(), bob.must(f'SELECT "{given}"'))

    def test_a_guest_who_gives_up_the_selected_folder_stays_logged_in(self):
        name = self.name(self.folder(self.alice, "lra"))
        bob = self.guest("bob", name)
        self.assertIn(b"[CLOSED]", bob.must(f'DELETEACL "{name}" bob')[0])
        bob.must("SELECT INBOX")

    def test_annotations_quota_and_ids_in_a_share(self):
        owner, user = self.someone(), self.someone()
        for address in (owner, user):
            self.server.ctl("user", "quota", address, "1000000")
        own, name = self.wire_imap(owner), self.name("INBOX", owner)
        own.must(f"SETACL INBOX {user} lrwi")
        own.must('SETMETADATA INBOX (/shared/comment "ours" /private/comment "mine")')
        guest = self.guest(user, "INBOX")
        self.assertEqual(guest.must(f'GETMETADATA "{name}" (/shared/comment /private/comment /private/specialuse)'),
                         [f'* METADATA "{name}" (/shared/comment "ours" /private/comment NIL /private/specialuse NIL)'.encode()])
        guest.must(f'SETMETADATA "{name}" (/shared/comment "changed")')
        self.assertIn(b'"changed"', own.must("GETMETADATA INBOX /shared/comment")[0])
        self.assertEqual(guest.must(f'GETQUOTAROOT "{name}"'), [f'* QUOTAROOT "{name}"'.encode()])
        self.assertEqual(guest.append(name, MAIL), [], "both mailboxes have the same number in their accounts")
        self.assertIn(b"STORAGE 0 ", guest.must('GETQUOTA ""')[0])
        self.assertIn(b"STORAGE 1 ", own.must('GETQUOTA ""')[0])
        ids = [client.must(f'STATUS "{n}" (MAILBOXID)')[0].split()[-1] for client, n in ((own, "INBOX"), (guest, name), (guest, "INBOX"))]
        self.assertTrue(ids[0] == ids[1] != ids[2], ids)


class Owners(ShareCase):
    """These make users, or wait for caches and moves."""

    def test_list_asks_more_owners_than_go_at_once(self):
        user, owners = self.someone(), [self.address(f"team{n}") for n in range(9)]
        for owner in owners:
            self.server.ctl("team", "add", owner, user, "--no-send")
        guest = self.guest(user)
        self.assertEqual(set(self.shared(guest, 'LIST "" */INBOX')), {self.name("INBOX", owner) for owner in owners})
        self.assertEqual(len(self.shared(guest, 'LIST "" (% %/%)')), 1 + len(owners))

    def test_addresses_with_slashes_wildcards_and_other_letters(self):
        self.server.add_domain("bücher.test")
        user, owners = self.new_user("guest@xn--bcher-kva.test"), ("a/b", "a.b", "a%b", "jürgen")
        for owner in owners:
            self.server.ctl("team", "add", f"{owner}@bücher.test", user, "--no-send")
        guest = self.guest(user)
        guest.must("ENABLE UTF8=ACCEPT")
        self.assertEqual(set(self.shared(guest, 'LIST "" */Sent')), {self.name("Sent", f"{owner}@xn--bcher-kva.test") for owner in owners})
        for owner in owners:
            guest.must(f'SELECT "{self.name("inbox", owner.upper() + "@bücher.test")}"')

    def test_anyone_means_the_users_of_the_domain(self):
        carol, folder = self.guest("carol"), self.folder(self.alice, "ls", guest="carol")
        self.alice.must(f"SETACL {folder} anyone lr")
        self.addCleanup(self.alice.must, f"DELETE {folder}")
        self.assertEqual(carol.must(f'MYRIGHTS "{self.name(folder)}"')[0].split()[-1], b"ls", "an entry by name goes first")
        bob = self.guest()
        eventually(lambda: self.name(folder) in self.shared(bob), "the share in the list")
        self.assertEqual(self.shared(self.alice), {}, "an owner is no guest of its own")

    def test_an_owner_is_moved_disabled_renamed_removed_and_restored(self):
        owner, user = self.someone(), self.someone()
        renamed = "new-" + owner
        own = self.wire_imap(owner)
        own.must(f"SETACL INBOX {user} lri")
        guest, idler = self.guest(user), self.idle(self.guest(user, self.name("INBOX", owner)))

        def must_reach(address: str, count: int) -> None:
            self.assertEqual(set(self.shared(guest, 'LIST "" */INBOX')), {self.name("INBOX", address)})
            guest.append(self.name("INBOX", address), MAIL)
            self.assertEqual((idler.line(), idler.line()), (b"* %d EXISTS" % count, b"* %d RECENT" % count))

        for count, shard in enumerate("12", 1):
            self.server.ctl("account", "move", owner, "--to-shard", shard, check=False)  # it may be there already
            must_reach(owner, count)
        self.server.ctl("user", "disable", owner)
        must_reach(owner, 3)
        self.server.ctl("user", "rename", owner, renamed)
        must_reach(renamed, 4)
        self.assertEqual(code(guest.ask(f'SELECT "{self.name("INBOX", owner)}"')), "NO NONEXISTENT")
        self.server.ctl("user", "remove", renamed)
        self.assertEqual(self.shared(guest), {})
        self.assertEqual(idler.line(), BYE)
        self.server.ctl("user", "restore", renamed)
        self.assertIn(b"* 4 EXISTS", guest.must(f'SELECT "{self.name("INBOX", renamed)}"'))

    def test_an_owner_who_leaves_the_domain_takes_the_share_along(self):
        self.server.add_domain("elsewhere.test")
        owner, user = self.someone(), self.someone()
        self.wire_imap(owner).must(f"SETACL INBOX {user} lr")
        guest = self.guest(user, self.name("INBOX", owner))
        self.server.ctl("user", "rename", owner, "gone@elsewhere.test")
        self.assertEqual(self.shared(self.guest(user)), {})
        self.assertEqual(guest.ask("SEARCH ALL")[::2], ("NO", [BYE]))


class ListProxy(rpc_proxy.Proxy):
    """Notes the reads that a LIST can cause. Those of the accounts that are `away` never arrive."""

    def __init__(self, port: int):
        self.reads: list[tuple[int, int]] = []
        self.away: set[int] = set()
        super().__init__(port)

    def fault_for(self, frame):
        method, account = method_of(frame), HEAD.unpack_from(frame)[7]
        if method in (MAILBOXES, POINTERS, LOCATE):
            self.reads.append((method, account))
        return rpc_proxy.REFUSE if method == MAILBOXES and account in self.away else None


class OtherPrefixBehindProxy(ShareCase):
    prefix = "F&APw-r alle"

    @classmethod
    def setUpClass(cls):
        cls.server = pillarbox.Server({"imap.shared_prefix": "Für alle", "frontend.rpc_timeout": "8 s"}, split=True)
        cls.proxy = ListProxy(int(cls.server.rpc.rsplit(":", 1)[1]))
        cls.addClassCleanup(cls.proxy.stop)
        cls.server.settings["frontend.storage"] = f"tcp://127.0.0.1:{cls.proxy.port}"
        cls.server.start().add_domain()
        for user in cls.users:
            cls.server.add_user(user)

    def reads(self, client: Imap, command: str) -> list[tuple[int, int]]:
        self.proxy.reads = []
        client.must(command)
        return self.proxy.reads

    def test_a_user_without_shares_pays_one_read_for_a_list(self):
        carol = self.guest("carol")
        counts = [len(self.reads(carol, 'LIST "" *')) for _ in range(5)]
        self.assertTrue(min(counts) == 1 and max(counts) <= 2, counts)

    def test_list_fails_while_an_owner_whom_it_needs_is_away(self):
        alice, bob = self.wire_imap("alice"), self.guest()
        name = self.name(self.folder(alice, "lr"))
        self.proxy.away = {self.reads(alice, "STATUS INBOX (MESSAGES)")[0][1]}
        bob.must(f'SUBSCRIBE "{self.name("INBOX", "carol")}"')
        try:
            for command in ('LIST "" INBOX', 'LIST "" INBOX/*', 'LSUB "" *', 'LSUB "" %', 'LIST (SUBSCRIBED) "" *',
                            f'LIST "" "{self.name("*", "carol")}"'):
                bob.must(command)
            self.assertEqual(code(bob.ask('LIST "" *')), "NO UNAVAILABLE")
        finally:
            self.proxy.away = set()
        eventually(lambda: name in listed(bob.ask('LIST "" *')[2]), "the share in the list")

    def test_the_prefix_is_a_setting(self):
        bob, name = self.guest(), self.name(self.folder(self.wire_imap("alice"), "lr", 1))
        self.assertIn(b'(("F&APw-r alle/" "/"))', bob.must("NAMESPACE")[0])
        self.assertIn(name, self.shared(bob))
        self.assertIn(b"* 1 EXISTS", bob.must(f'SELECT "{name}"'))
        bob.must(f'CREATE "{PREFIX}/alice@example.test/own"')

    def test_a_change_of_rights_is_logged(self):
        folder = self.folder(self.alice, "la")
        self.guest().must(f'SETACL "{self.name(folder)}" carol +p')
        self.addCleanup(self.alice.must, f"DELETEACL {folder} carol")
        wanted = rf"imap\.acl.*user\W+bob@.*owner\W+alice@.*mailbox\W+{folder}\W+grantee\W+carol\W+mode\W+add\W+rights\W+p\b"
        eventually(lambda: re.search(wanted, self.server.logs()), "the line in the log")

    def test_a_prefix_that_is_no_level_of_a_name_is_refused(self):
        r = subprocess.run([pillarbox.binary(), "config", "--set", "imap.shared_prefix=shared/"], capture_output=True, text=True, timeout=60)
        self.assertEqual(r.returncode, 2)
        self.assertIn("imap.shared_prefix must be one level", r.stderr)


if __name__ == "__main__":
    case.main()
