#!/usr/bin/env python3
"""UTF8=ACCEPT and IMAP4rev2, each beside a session of plain IMAP4rev1; saved results, ages, parts of results, and one
search in several mailboxes."""
# Covers: frontend/imap/** frontend/imap_syntax storage/search

import re
import time

import bodystructure
import case
from old_data_e2e import wait_level
from polling import eventually

NFC, NFD = "B\u00fcro", "Bu\u0308ro"
NOTE = b"Subject: note\r\n\r\nHello.\r\n"
GLOBAL_PART = "Content-Type: message/global\r\n\r\nSubject: Grüße\r\n\r\ninside\r\n".encode()


def texts(client, command):
    """The untagged responses, with T for the tag."""
    return [re.sub(r'TAG "t\d+"', "T", r.decode()) for r in client.must(command)]


def fetched(client, command):
    return [int(m[1]) for r in client.must(command) if (m := re.match(rb"\* \d+ FETCH \(UID (\d+)", r))]


class Sessions(case.ServerCase):
    users = ()

    def session(self, user, *enable, mailbox=None):
        c = self.wire_imap(user)
        if enable:
            self.assertEqual(texts(c, "ENABLE " + " ".join(enable)), ["* ENABLED " + " ".join(enable)])
        if mailbox:
            c.must(f'SELECT "{mailbox}"')
        return c

    def refused(self, client, command, status, text=""):
        answer = client.ask(command)
        self.assertEqual(answer[0], status, (command, answer))
        self.assertIn(text, answer[1])

    def with_messages(self, name, n=6):
        """A session in an INBOX with the UIDs 2 to n + 1, of which the odd ones are flagged."""
        c = self.session(self.new_user(name))
        for uid in range(1, n + 2):
            c.append("INBOX", b"Subject: number %d\r\n\r\nx\r\n" % uid, "(\\Flagged) " if uid % 2 else "")
        c.must("SELECT INBOX")
        c.must("STORE 1 +FLAGS.SILENT (\\Deleted)")
        c.must("EXPUNGE")
        return c

    def await_capability(self, client, word):
        wait_level(self.server)
        eventually(lambda: word.encode() in client.must("CAPABILITY")[0].split(), "the capability")

    # --- UTF8=ACCEPT ---

    def test_each_session_sees_names_in_its_own_encoding(self):
        for n, word in enumerate(("UTF8=ACCEPT", "IMAP4rev2")):
            user = self.new_user(f"names{n}")
            new, old = self.session(user, word), self.session(user)
            self.await_capability(new, "METADATA")
            for name, utf7 in (("R&D", "R&-D"), ("B&APw-ro", "B&-APw-ro"), (NFC + ' \\"x\\"', 'B&APw-ro \\"x\\"'), ("📧", "&2D3c5w-")):
                new.must(f'CREATE "{name}"')
                new.append(name, NOTE)
                for c, spelled in ((new, name), (old, utf7)):
                    quoted = f'"{spelled}"'
                    c.must(f"SUBSCRIBE {quoted}")
                    c.must(f'SETMETADATA {quoted} (/private/comment "x")')
                    for command in (f'LIST "" {quoted}', f'LSUB "" {quoted}', f"STATUS {quoted} (MESSAGES)", f"GETQUOTAROOT {quoted}",
                                    f"GETMETADATA {quoted} /private/comment", f"ESEARCH IN (mailboxes {quoted}) ALL"):
                        self.assertIn(quoted, texts(c, command)[0], command)
                    self.assertIn("* 1 EXISTS", texts(c, f"SELECT {quoted}"))

    def test_a_name_may_come_as_a_literal_and_leaves_quoted(self):
        c = self.session(self.new_user("literal"), "UTF8=ACCEPT")
        c.must(b"CREATE {6+}\r\n" + NFD.encode())
        self.assertEqual(texts(c, 'LIST "" "B%"'), [f'* LIST (\\HasNoChildren) "/" "{NFD}"'])

    def test_wrong_names_are_refused(self):
        user = self.new_user("wrong")
        new, old = self.session(user, "UTF8=ACCEPT"), self.session(user)
        before = new.must('LIST "" *')
        for octets in (b"\xfc", b"\xc0\xaf", b"\xed\xa0\x80", b"a\xc3"):
            self.refused(new, b'CREATE "%s"' % octets, "BAD", "UTF-8")
        for octets in (b"\xfc", b"a\0b", b"a\r\nb", "a\u0085".encode(), "a\u2028".encode(), "a\u2029".encode()):
            self.refused(new, b"CREATE {%d+}\r\n%s" % (len(octets), octets), "NO", "[CANNOT]")
        self.refused(new, 'RENAME Trash "a\u2028"', "NO", "[CANNOT]")
        self.refused(old, f'CREATE "{NFC}"', "NO")
        self.assertEqual(new.must('LIST "" *'), before)

    def test_headers_in_utf8_reach_every_session_unchanged(self):
        user = self.new_user("headers")
        mail = "From: Jürgen <jürgen@example.test>\r\nSubject: Grüße\r\n\r\nx\r\n".encode()
        new, old = self.session(user, "UTF8=ACCEPT", mailbox="INBOX"), self.session(user, mailbox="INBOX")
        new.append("INBOX", mail)
        old.append("INBOX", mail)
        for c in (new, old):
            self.assertEqual(texts(c, 'UID SEARCH FROM "JÜRGEN"')[-1], "* SEARCH 1 2")
            response = c.must("FETCH 1 (ENVELOPE BODY.PEEK[])")[0]
            items = bodystructure.parse(response)
            self.assertEqual((items[b"BODY[]"], items[b"ENVELOPE"][1]), (mail, "Grüße".encode()))
        self.assertNotRegex(response, rb'"[^"\r\n]*[\x80-\xff]')
        new.must('SEARCH CHARSET UTF-8 SUBJECT "grüße"')
        self.refused(new, "SEARCH CHARSET ISO-8859-1 SUBJECT x", "BAD")

    def test_imaplib_works_after_enable(self):
        c = self.imap(self.new_user("imaplib"))
        self.ok(c.enable("UTF8=ACCEPT"))
        self.ok(c.create(f'"{NFC}"'))
        self.assertIn(f'"{NFC}"'.encode(), self.ok(c.list('""', "B*"))[0])

    # --- IMAP4rev2 ---

    def test_enable_names_what_it_has_turned_on(self):
        c = self.session(self.new_user("enable"))
        self.assertEqual(texts(c, "ENABLE X-OTHER imap4REV2 utf8=accept IMAP4rev2 UTF8=ONLY"), ["* ENABLED IMAP4rev2 UTF8=ACCEPT"])

    def test_rev2_has_list_in_select_and_no_recent(self):
        user = self.new_user("recent")
        new, old = self.session(user, "IMAP4rev2"), self.session(user)
        old.append("INBOX", NOTE)
        old.must("CREATE Sent/2026")
        self.assertIn('* LIST (\\HasChildren \\Sent) "/" "Sent"', texts(new, "EXAMINE Sent"))
        said = texts(new, "SELECT inbox")
        self.assertIn('* LIST (\\HasNoChildren) "/" "INBOX"', said)
        old.append("INBOX", NOTE)
        said += texts(new, "NOOP") + texts(new, "FETCH 1:2 FLAGS")
        self.assertIn("* 2 EXISTS", said)
        self.assertNotRegex(" ".join(said), "(?i)recent|unseen")
        said = texts(old, "SELECT INBOX")
        self.assertIn("* 2 RECENT", said)
        self.assertNotIn("LIST", " ".join(said))
        self.assertEqual(texts(old, "ENABLE IMAP4rev2") + texts(old, "NOOP") + texts(old, "FETCH 1 FLAGS"),
                         ["* ENABLED IMAP4rev2", "* 1 FETCH (FLAGS ())"])

    def test_rev2_answers_search_with_esearch(self):
        c = self.with_messages("esearch")
        c.must("ENABLE IMAP4rev2")
        self.assertEqual(texts(c, "SEARCH ALL"), ["* ESEARCH (T) ALL 1:6"])
        self.assertEqual(texts(c, "UID SEARCH FLAGGED"), ["* ESEARCH (T) UID ALL 3,5,7"])
        self.assertEqual(texts(c, "SEARCH LARGER 9000000000"), ["* ESEARCH (T)"])
        self.assertEqual(texts(c, "SEARCH RETURN (SAVE) 1"), [])
        self.assertEqual(fetched(c, "STORE $ +FLAGS (\\Seen)"), [2])
        self.assertEqual(texts(c, "FETCH 1 BODY.PEEK[TEXT]<0.9000000000>"), ["* 1 FETCH (BODY[TEXT]<0> {3}\r\nx\r\n)"])

    def test_rev2_composes_new_names_and_says_so(self):
        c = self.session(self.new_user("oldname"), "IMAP4rev2")
        self.await_capability(c, "METADATA")
        line = f'* LIST (\\HasNoChildren) "/" "{NFC}" ("OLDNAME" ("{NFD}"))'
        self.assertEqual(texts(c, f'CREATE "{NFD}"'), [line])
        self.assertIn(line, texts(c, f'SELECT "{NFD}"'))
        c.must("UNSELECT")
        for command in ("SUBSCRIBE", "SUBSCRIBE", "UNSUBSCRIBE", "UNSUBSCRIBE"):
            c.must(f'{command} "{NFD}"')
        self.assertEqual(texts(c, f'CREATE "{NFC}2"'), [])
        self.assertEqual(texts(c, f'RENAME "{NFC}2" "{NFD}3"'), [f'* LIST (\\HasNoChildren) "/" "{NFC}3" ("OLDNAME" ("{NFC}2"))'])
        self.assertEqual(texts(c, f'DELETE "{NFC}3"'), [])
        self.assertEqual(texts(c, f'DELETE "{NFD}"'), [line.replace("(\\Has", "(\\NonExistent \\Has")])

    def test_only_rev2_sees_into_message_global(self):
        """The second message has more parts than its stored record."""
        user = self.new_user("global")
        new, old = self.session(user, "IMAP4rev2"), self.session(user, "UTF8=ACCEPT")
        for others in (1, 300):
            old.append("INBOX", b"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n" + GLOBAL_PART + b"--b\r\n\r\nx\r\n" * others + b"--b--\r\n")
        for c in (old, new, old):
            c.must("EXAMINE INBOX")
            for number in (1, 2):
                part = bodystructure.parse(c.must(f"FETCH {number} BODY")[0])[b"BODY"][0]
                self.assertEqual(part[:2], [b"message", b"global"])
                self.assertEqual([envelope[1].decode() for envelope in part[7:8]], ["Grüße"] if c is new else [])

    # --- SEARCHRES, PARTIAL, WITHIN, I18NLEVEL=1 ---

    def test_every_command_with_a_set_takes_the_saved_result(self):
        c = self.with_messages("saved")
        for command in ("FETCH $ UID", "UID STORE $ +FLAGS (\\Seen)", "COPY $ Trash", "MOVE $ Trash", "UID EXPUNGE $"):
            self.assertEqual(c.must(command), [], command)
        self.assertEqual(c.must("SEARCH RETURN (SAVE) FLAGGED"), [])
        for command in ("FETCH $ UID", "UID FETCH $ FLAGS", "UID STORE $ +FLAGS (\\Seen)"):
            self.assertEqual(fetched(c, command), [3, 5, 7], command)
        self.assertEqual(texts(c, "SEARCH OR $ 1") + texts(c, "UID SEARCH NOT UID $"), ["* SEARCH 1 2 4 6", "* SEARCH 2 4 6"])
        self.assertIn(" 3,5,7 1:3]", c.ask("COPY $ Trash")[1])
        c.must("UID MOVE 3 Trash")
        self.assertEqual(texts(c, "FETCH $ UID"), ["* 3 FETCH (UID 5)", "* 5 FETCH (UID 7)"])
        c.must("UID STORE 4:5 +FLAGS.SILENT (\\Deleted)")
        self.assertEqual(texts(c, "UID EXPUNGE $"), ["* 3 EXPUNGE"])
        c.must("MOVE $ Trash")
        self.assertEqual(texts(c, "UID SEARCH ALL"), ["* SEARCH 2 4 6"])

    def test_a_refused_save_and_select_empty_the_saved_result(self):
        c = self.with_messages("emptied")
        for command, status, left in (("SEARCH RETURN (SAVE) WRONG", "BAD", [2]), ("SEARCH CHARSET x-none ALL", "NO", [2]),
                                      ("SEARCH RETURN (SAVE) CHARSET x-none ALL", "NO", []), ("SELECT INBOX", "OK", [])):
            self.assertEqual(texts(c, "SEARCH RETURN (SAVE MIN) ALL"), ["* ESEARCH (T) MIN 1"])
            self.refused(c, command, status)
            self.assertEqual(fetched(c, "FETCH $ UID"), left, command)

    def test_numbers_in_uid_search_are_those_before_its_expunges(self):
        c = self.with_messages("before")
        self.session("before", mailbox="INBOX").must("MOVE 1 Trash")
        self.assertEqual(texts(c, "UID SEARCH 2"), ["* SEARCH 3", "* 1 EXPUNGE"])

    def test_partial_pages_through_search_and_fetch(self):
        c = self.with_messages("partial")
        self.assertEqual(texts(c, "UID SEARCH RETURN (PARTIAL -1:-2 COUNT) FLAGGED"), ["* ESEARCH (T) UID PARTIAL (-1:-2 5,7) COUNT 3"])
        self.assertEqual(texts(c, "UID FETCH 3:* UID (PARTIAL 2:1)"), ["* 2 FETCH (UID 3)", "* 3 FETCH (UID 4)"])
        self.assertEqual(fetched(c, "UID FETCH 1:* FLAGS (PARTIAL 7:9)"), [])
        self.refused(c, "FETCH 1:* UID (PARTIAL 1:2)", "BAD")
        c.must("ENABLE CONDSTORE")
        first, last = (int(re.search(rb"MODSEQ \((\d+)", c.must(f"UID STORE {uid} +FLAGS (\\Seen)")[0])[1]) for uid in (2, 6))
        self.assertEqual(fetched(c, f"UID FETCH 1:* FLAGS (CHANGEDSINCE {first - 1} PARTIAL -1:-3)"), [6])
        for part, modseq in (("1:2 2:3", f" MODSEQ {first}"), ("5:6 6:7", f" MODSEQ {last}"), ("7:8 NIL", "")):
            self.assertEqual(texts(c, f"UID SEARCH RETURN (PARTIAL {part.split()[0]}) MODSEQ 1"), [f"* ESEARCH (T) UID PARTIAL ({part}){modseq}"])

    def test_ages_count_in_seconds_whatever_the_zone(self):
        c = self.session(self.new_user("within"), mailbox="INBOX")
        for age_s, zone_h in ((7200, 9), (1800, -8)):
            date = time.strftime("%d-%b-%Y %H:%M:%S", time.gmtime(time.time() - age_s + zone_h * 3600))
            c.append("INBOX", NOTE, f'"{date} {zone_h * 100:+05d}" ')
        for key, found in (("OLDER 3600", " 1"), ("YOUNGER 3600", " 2"), ("YOUNGER 1000", ""), ("OLDER 1000 YOUNGER 9000", " 1 2")):
            self.assertEqual(texts(c, "SEARCH " + key), ["* SEARCH" + found], key)

    def test_texts_compare_without_case_in_every_script(self):
        c = self.session(self.new_user("casemap"), "UTF8=ACCEPT", mailbox="INBOX")
        c.append("INBOX", b"Subject: =?koi8-r?b?0NLJ18XU?=\r\nTo: =?iso-8859-1?q?=C9mile?= <e@example.test>\r\n"
                          b"Content-Type: text/plain; charset=ibm866\r\n\r\n" + "Отпуск".encode("cp866"))
        for key in ('SUBJECT "ПРИВЕТ"', 'TO "e\u0301MILE"', 'HEADER To "émile"', 'BODY "отПУСК"', 'TEXT "Привет"'):
            self.assertEqual(texts(c, "SEARCH " + key), ["* SEARCH 1"], key)

    # --- MULTISEARCH ---

    def searched(self, client, arguments):
        """{mailbox: results}; no mailbox may answer twice."""
        found = [re.fullmatch(r'\* ESEARCH \(T MAILBOX "(.*)" UIDVALIDITY \d+\) UID (.*)', r).groups() for r in texts(client, "ESEARCH " + arguments)]
        self.assertEqual(len(found), len(dict(found)), found)
        return dict(found)

    def test_esearch_takes_the_mailboxes_of_its_filters(self):
        c = self.session(self.new_user("filters"))
        names = ["a", "a/b", "a/b/c", "ab"]
        for name in names:
            c.must(f"CREATE {name}")
        for name in names + ["INBOX"]:
            c.append(name, NOTE)
        c.must("SUBSCRIBE ab")
        c.must("UNSUBSCRIBE INBOX")
        for filters, wanted in (("personal", names + ["INBOX"]), ("subscribed", ["ab"]), ("subtree a", names[:3]), ("subtree-one a", names[:2]),
                                ('mailboxes (a inbox missing "" "a%" "&x")', ["a", "INBOX"]), ("subtree (a a/b) mailboxes a/b", names[:3])):
            self.assertEqual(self.searched(c, f"IN ({filters}) SUBJECT note"), dict.fromkeys(wanted, "ALL 1"), filters)
        self.assertEqual(self.searched(c, "IN (personal) RETURN (COUNT) SUBJECT other"), {})
        uidvalidity = re.search(r"UIDVALIDITY \d+", texts(c, "STATUS a (UIDVALIDITY)")[0])[0]
        self.assertIn(uidvalidity + ")", texts(c, "ESEARCH IN (mailboxes a) ALL")[0])
        for arguments in ("ALL", "IN (selected personal) ALL", "IN () ALL", "IN (selected-delayed) ALL", "IN (personal (x)) ALL",
                          "IN (personal) RETURN (SAVE) ALL"):
            self.refused(c, "ESEARCH " + arguments, "BAD")
        self.refused(c, "ESEARCH IN (personal) CHARSET x-none ALL", "NO", "BADCHARSET")

    def test_esearch_reads_sets_in_each_mailbox(self):
        c = self.with_messages("sets")
        c.must("COPY 1:3 Trash")
        self.assertEqual(self.searched(c, "IN (selected personal) 2:*"), {"INBOX": "ALL 3:7", "Trash": "ALL 2:3"})
        self.assertIn("RECENT 3", texts(c, "STATUS Trash (RECENT)")[0])
        self.assertEqual(self.searched(c, "IN (personal) RETURN (PARTIAL -1:-1 COUNT) YOUNGER 900"),
                         {"INBOX": "PARTIAL (-1:-1 7) COUNT 6", "Trash": "PARTIAL (-1:-1 3) COUNT 3"})
        self.assertEqual(self.searched(c, "RETURN (SAVE) UID 2:3"), {})
        self.assertEqual(self.searched(c, "IN (personal) $"), {"INBOX": "ALL 2:3"})
        self.assertEqual(self.searched(c, "RETURN (SAVE COUNT) DELETED"), {})
        self.assertEqual(fetched(c, "FETCH $ UID"), [])

    # --- with other extensions ---

    def test_a_guest_searches_what_it_may_read(self):
        owner, guest = self.session(self.new_user("owner"), "UTF8=ACCEPT"), self.session(self.new_user("guest"), "IMAP4rev2")
        self.await_capability(guest, "ACL")
        top = "Other Users/" + self.address("owner")
        for name, rights in ((NFC, "lrk"), (NFC + "/unlisted", "r"), (NFC + "/unread", "l"), ("private", "")):
            owner.must(f'CREATE "{name}"')
            owner.append(name, NOTE)
            owner.must(f'SETACL "{name}" {self.address("guest")} "{rights}"')
        guest.append("INBOX", NOTE)
        open_one, unlisted = f"{top}/{NFC}", f"{top}/{NFC}/unlisted"
        for name in (open_one, unlisted):
            guest.ask(f'SUBSCRIBE "{name}"')
        guest.must("UNSUBSCRIBE INBOX")
        for filters, wanted in (("personal", ["INBOX"]), ('subtree "Other Users"', [open_one]), (f'subtree-one "{top}" inboxes', [open_one, "INBOX"]),
                                ("subscribed", [open_one]), (f'subtree "{top}/{NFD}" subscribed', [open_one]),
                                (f'mailboxes ("{unlisted}" "{open_one}/unread" "{top}/private" "Other Users/nobody@example.test/INBOX")', [unlisted])):
            self.assertEqual(self.searched(guest, f"IN ({filters}) 1:* SUBJECT note"), dict.fromkeys(wanted, "ALL 1"), filters)
        self.assertIn(f'* LIST () "/" "{open_one}" ("OLDNAME" ("{top}/{NFD}"))', texts(guest, f'SELECT "{top}/{NFD}"'))
        self.assertEqual(self.searched(guest, "IN (selected personal) ALL"), {open_one: "ALL 1", "INBOX": "ALL 1"})
        self.assertEqual(texts(guest, f'CREATE "{top}/{NFC}/{NFD}"'), [f'* LIST () "/" "{open_one}/{NFC}" ("OLDNAME" ("{open_one}/{NFD}"))'])
        guest.must("SELECT INBOX")
        owner.must(f'DELETEACL "{NFC}" {self.address("guest")}')
        self.assertEqual(self.searched(guest, f'IN (subtree "{top}" mailboxes "{open_one}") ALL'), {})

    def test_sort_saves_and_pages_in_its_order(self):
        c = self.with_messages("sorted")
        self.await_capability(c, "ESORT")
        c.must("ENABLE IMAP4rev2 UTF8=ACCEPT")
        self.assertEqual(texts(c, "UID SORT RETURN (SAVE PARTIAL 1:2) (REVERSE SUBJECT) UTF-8 YOUNGER 900"), ["* ESEARCH (T) UID PARTIAL (1:2 7,6)"])
        self.assertEqual(texts(c, "SORT (REVERSE SUBJECT) US-ASCII $") + texts(c, "UID THREAD REFS UTF-8 $"), ["* SORT 6 5", "* THREAD (6)(7)"])
        self.refused(c, "SORT (DATE) ISO-8859-1 ALL", "BAD")
        c = self.session("sorted", mailbox="INBOX")
        c.must("SEARCH RETURN (SAVE) ALL")
        self.refused(c, "SORT RETURN (SAVE) (DATE) x-none ALL", "NO", "BADCHARSET")
        self.assertEqual(fetched(c, "FETCH $ UID"), [])

    def test_all_extensions_in_one_session(self):
        c, old = self.with_messages("all"), self.session("all")
        self.await_capability(c, "NOTIFY")
        c.must("ENABLE IMAP4rev2 UTF8=ACCEPT QRESYNC")
        c.compress()
        c.must("NOTIFY SET (selected (MessageNew (UID FLAGS) MessageExpunge)) (personal (MessageNew MessageExpunge MailboxName))")
        old.must("CREATE B&APw-ro")
        self.assertRegex(c.response().decode(), f'^\\* LIST .* "{NFC}"$')
        old.append("INBOX", NOTE)
        self.assertRegex((c.response() + c.response()).decode(), r"^\* 7 EXISTS\* 7 FETCH \(UID 8 FLAGS \(\)")
        c.must("SEARCH RETURN (SAVE) FLAGGED")
        self.assertEqual(fetched(c, "UID FETCH $ FLAGS (CHANGEDSINCE 1 VANISHED PARTIAL -1:-2)"), [5, 7])
        self.assertIn("* VANISHED 3,5,7", texts(c, f'MOVE $ "{NFC}"'))
        self.assertEqual(fetched(c, "FETCH $ UID"), [])
        self.refused(c, "SELECT INBOX (QRESYNC (1 1 $))", "BAD")


if __name__ == "__main__":
    case.main()
