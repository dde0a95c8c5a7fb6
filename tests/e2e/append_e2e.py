#!/usr/bin/env python3
"""MULTIAPPEND (RFC 3502), CATENATE (RFC 4469), REPLACE (RFC 8508), and APPEND of binary and UTF-8 messages."""
# Covers: frontend/imap/append

import email
import re

import case
from polling import eventually
from wire import Imap

MESSAGE_MAX = 400 * 1024
SMUGGLED = b"z CREATE Smuggled\r\n"
MIXED = (b"Subject: parts\r\nTo: a@example.test\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n"
         b"--b\r\nContent-Type: text/plain\r\n\r\nfirst\r\n--b\r\nContent-Type: text/x-other\r\n\r\nsecond\r\n--b--\r\n")
OCTETS = bytes(range(256)) + b"\n\r\0"
BINARY_HEADER = b"Subject: octets\r\nContent-Type: application/octet-stream\r\nContent-Transfer-Encoding: binary\r\n\r\n"


def message(subject: object, size: int = 0) -> bytes:
    return (f"Subject: {subject}\r\n\r\n".encode() + b"0123456789abcdef0123456789abcd\r\n" * (size // 32 + 1))[:size or None]


def literal(octets: bytes, mark: bytes = b"") -> bytes:
    return b"%s{%d+}\r\n%s" % (mark, len(octets), octets)


def literals(messages: list[bytes]) -> bytes:
    return b" ".join(map(literal, messages))


def bodies(client: Imap, mailbox: str) -> list[bytes]:
    client.must(f'EXAMINE "{mailbox}"')
    return [r.partition(b"}\r\n")[2][:-1] for r in client.must("UID FETCH 1:* (UID BODY.PEEK[])") if b" FETCH " in r]


class Append(case.ServerCase):
    """Each test has the sessions `c` and `other`, and a new INBOX and Drafts."""

    users = ("alice",)
    settings = {"message_size_max": f"{MESSAGE_MAX} B", "storage.undelete_retention": "1 h", **case.NO_WARNINGS}

    def setUp(self) -> None:
        self.log_in(self.address("alice"))
        eventually(lambda: b" MULTIAPPEND" in self.c.must("CAPABILITY")[0], "the capability")
        for command in ("RENAME INBOX Used", "DELETE Used", "DELETE Drafts", "CREATE Drafts"):
            self.c.must(command)

    def log_in(self, user: str) -> None:
        self.user, self.c, self.other = user, self.wire_imap(user), self.wire_imap(user)

    def be_a_new_user(self) -> None:
        self.log_in(self.new_user(f"u{len(self.server.passwords)}"))

    def held(self, mailbox: str = "INBOX") -> list[bytes]:
        return bodies(self.other, mailbox)

    def refused(self, command: bytes, reply: str) -> None:
        """The command gets this reply and no other, and nothing in it is run."""
        status, text, untagged = self.c.ask(command)
        self.assertTrue(f"{status} {text}".startswith(reply), (command[:90], status, text))
        self.assertEqual((untagged, self.c.must('LIST "" Smuggled')), ([], []))

    def continued(self, octets: bytes) -> None:
        self.c.send(octets)
        self.assertEqual(self.c.line(), b"+ OK")

    # --- MULTIAPPEND ---

    def test_messages_are_stored_in_order_with_their_own_flags_and_dates(self):
        sent = [message(1), message(2, 300000), message(3), message(4, 200000)]
        self.c.must("SELECT INBOX")
        status, text, untagged = self.c.ask(b'APPEND INBOX (\\Seen one) "02-Jan-2020 03:04:05 +0000" %s (two ONE) %s' % (literal(sent[0]), literals(sent[1:])))
        self.assertRegex(f"{status} {text}", r"^OK \[APPENDUID \d+ 1:4\]")
        self.assertIn(b"* 4 EXISTS", untagged)
        self.assertEqual(self.held(), sent)
        rows = self.other.must("FETCH 1:* (FLAGS INTERNALDATE)")
        self.assertEqual([sorted(re.search(rb"FLAGS \((.*?)\)", r)[1].split()) for r in rows], [[b"\\Seen", b"one"], [b"one", b"two"], [], []])
        self.assertEqual([b"2-Jan-2020 03:04:05" in r for r in rows], [True, False, False, False])

    def test_the_messages_of_a_command_share_flushes(self):
        def flushes() -> int:
            """0 if storage is a process of its own."""
            return 0 if self.server.split else int(re.search(r"\npillarbox_store_flush_seconds_count (\d+)", self.server.get("/metrics")[1])[1])

        sent, before = [message(i, 300000 if i % 90 == 50 else 0) for i in range(200)], flushes()
        self.c.must(b"APPEND INBOX " + literals(sent))
        self.assertLess(flushes() - before, len(sent))
        self.assertEqual(self.held(), sent)

    def test_nobody_sees_a_message_before_the_last_has_come(self):
        self.continued(b"a APPEND INBOX {3}\r\n")
        self.continued(b"one {3}\r\n")
        self.assertEqual(self.held(), [])
        self.c.send_slowly(b"two CATENATE (TEXT {2+}\r\nth UTF8 (~{3+}\r\nree))\r\n")
        self.assertEqual(self.c.finish(b"a")[0], "OK")
        self.assertEqual(self.held(), [b"one", b"two", b"three"])

    def test_a_failure_stores_none_and_runs_no_literal(self):
        good, rest = literals([message(1), message(2, 200000)]), literals([SMUGGLED, SMUGGLED])
        for middle, reply in ((b"{0+}\r\n", "NO [CANNOT]"), (literal(message(3, MESSAGE_MAX + 1)), "NO [TOOBIG]"), (b"(\\Frob) {1+}\r\nx", "BAD"),
                              (b'CATENATE (URL "/INBOX/;UID=9")', "NO [BADURL"), (b"x" * 70000, "BAD"), (b"UTF8 (~{1+}\r\nx", "BAD")):
            self.refused(b"APPEND INBOX %s %s %s" % (good, middle, rest), reply)
        self.refused(b"APPEND Missing " + rest, "NO [TRYCREATE]")
        self.refused(b"APPEND INBOX %s {0}" % good, "NO [CANNOT]")
        self.refused(b"APPEND INBOX %s junk" % good, "BAD")
        self.assertEqual(self.held(), [])

    def test_the_quota_counts_all_of_them(self):
        self.be_a_new_user()
        self.server.ctl("user", "quota", self.user, "1000", "3")
        self.refused(b"APPEND INBOX " + literals([message(i, 400) for i in range(3)]), "NO [OVERQUOTA]")
        self.refused(b"APPEND INBOX " + literals([message(i) for i in range(4)]), "NO [OVERQUOTA]")
        for behind in (1, 80):  # storage refuses to stage the large one, while others are on their way
            self.refused(b"APPEND INBOX " + literals([message(1), message(2, 1001)] + [SMUGGLED] * behind), "NO [OVERQUOTA]")
        self.assertEqual(self.held(), [])
        self.c.must(b"APPEND INBOX " + literals([message(i, 333) for i in range(3)]))

    def test_the_keywords_of_all_messages_together_are_bounded(self):
        flagged = b" (%s) %s" % (b" ".join(b"%03d" % i + b"k" * 245 for i in range(128)), literal(message(1)))
        self.refused(b"APPEND INBOX" + flagged * 6, "NO [LIMIT]")
        self.c.must(b"APPEND INBOX" + flagged * 5)
        self.assertEqual(len(self.held()), 5)

    def test_a_lost_connection_stores_none_and_leaves_no_upload(self):
        self.continued(b"a APPEND INBOX %s {9}\r\n" % literals([message(1), message(2, 200000)] + [message(3)] * 40))
        self.c.close()
        self.assertEqual(self.held(), [])
        shard = re.search(r"shard\s+(\d+)", self.server.ctl("user", "show", self.user).stdout)[1]
        self.server.ctl("account", "move", self.user, "--to-shard", "2" if shard == "1" else "1")  # it would wait for uploads
        self.assertEqual(self.held(), [])

    def test_a_script_runs_for_each_new_message(self):
        self.be_a_new_user()
        self.server.ctl("sieve", "put", self.user, "--name", "mark", stdin='require ["imapsieve", "environment", "imap4flags", "variables"];'
                        'if environment :matches "imap.cause" "*" { addflag "${1}"; }')
        self.c.must('SETMETADATA INBOX (/shared/imapsieve/script "mark")')
        self.c.must(b'APPEND INBOX %s CATENATE (TEXT %s)' % (literals([message(1), message(2)]), literal(message(3))))
        self.c.must("SELECT INBOX")
        self.c.must(b"REPLACE 2 INBOX " + literal(message(4)))
        self.assertEqual(self.c.must("UID SEARCH KEYWORD APPEND UNKEYWORD FLAG"), [b"* SEARCH 1 3 4"])

    # --- CATENATE ---

    def test_a_message_is_put_together_from_texts_and_stored_parts(self):
        large = message("large", 300000)
        self.c.must('CREATE "A b/&AOQ-"')
        validity = re.search(r"APPENDUID (\d+)", self.c.ask(b'APPEND "A b/&AOQ-" ' + literals([MIXED, large]))[1])[1].encode()
        at = b"/A%20b/%C3%A4"
        parts = [b'URL "%s;UIDVALIDITY=%s/;UID=1/;SECTION=HEADER.FIELDS%%20(to)/;PARTIAL=0.20"' % (at, validity), b'URL "%s/;uid=1/;section=2.MIME"' % at,
                 b"URL " + literal(at + b"/;UID=1/;SECTION=2"), b"TEXT " + literal(b"\nand "), b"TEXT " + literal(b""),
                 b"URL ;UID=1/;SECTION=1/;PARTIAL=1.3", b'URL "%s/;UID=2"' % at]
        self.c.must('SELECT "A b/&AOQ-"')
        self.c.must(b"APPEND INBOX CATENATE (%s) CATENATE (URL ;UID=1)" % b" ".join(parts))
        self.assertEqual(self.held(), [b"To: a@example.test\r\nContent-Type: text/x-other\r\n\r\nsecond\r\nand irs" + large, MIXED])
        self.assertEqual(self.c.must("SEARCH SEEN"), [b"* SEARCH"])

    def test_a_part_beyond_those_of_the_record_is_found(self):
        parts = b"".join(b"--b\r\nContent-Type: text/plain; name=part%d\r\n\r\ntext %d\r\n" % (i, i) for i in range(1, 1501))
        self.c.append("Drafts", b"Content-Type: multipart/mixed; boundary=b\r\n\r\n%s--b--\r\n" % parts)
        self.c.must("APPEND INBOX CATENATE (URL /Drafts/;UID=1/;SECTION=1500)")
        self.assertEqual(self.held(), [b"text 1500"])

    def test_a_url_that_names_nothing_is_reported(self):
        self.c.append("Drafts", MIXED)
        for url in ("/Drafts/;UID=2", "/Missing/;UID=1", "/Drafts;UIDVALIDITY=7/;UID=1", "/Drafts/;UID=1/;SECTION=3", ";UID=1", "nonsense",
                    "imap://mail.example.test/Drafts/;UID=1", "/%FF/;UID=1", "/Other%20Users/;UID=1"):
            self.refused(b'APPEND INBOX CATENATE (URL /Drafts/;UID=1 URL "%s" TEXT %s)' % (url.encode(), literal(SMUGGLED)), f"NO [BADURL {url}]")
        self.refused(b"APPEND INBOX CATENATE (URL {0+}\r\n)", 'NO [BADURL ""]')
        self.refused(b"APPEND Missing CATENATE (URL /Drafts/;UID=2)", "NO [TRYCREATE]")
        self.refused(b"APPEND INBOX CATENATE (URL /Drafts/;UID=1/;PARTIAL=9999)", "NO [CANNOT]")
        self.assertEqual(self.held(), [])

    def test_the_parts_together_are_bounded(self):
        self.c.append("Drafts", message(1, MESSAGE_MAX // 2))
        twice = b"APPEND INBOX CATENATE (URL /Drafts/;UID=1 URL /Drafts/;UID=1"
        self.refused(twice + b" URL /Drafts/;UID=1/;PARTIAL=0.1)", "NO [TOOBIG]")
        self.refused(twice + b" TEXT {1}", "NO [TOOBIG]")
        self.refused(b"APPEND INBOX CATENATE (%s)" % b" ".join([b"TEXT {1+}\r\nx"] * 10001), "NO [LIMIT]")
        self.c.must(twice + b")")
        self.assertEqual([len(m) for m in self.held()], [MESSAGE_MAX])

    # --- literal8 ---

    def test_binary_parts_keep_their_octets(self):
        whole = BINARY_HEADER + OCTETS
        self.c.must(b"APPEND INBOX %s UTF8 (%s) CATENATE (TEXT %s TEXT %s)" % (
            literal(whole, b"~"), literal(whole, b"~"), literal(BINARY_HEADER, b"~"), literal(OCTETS, b"~")))
        stored = [email.message_from_bytes(m) for m in self.held()]
        self.assertEqual([(m["Content-Transfer-Encoding"], m.get_payload(decode=True)) for m in stored], [("base64", OCTETS)] * 3)

    def test_a_binary_literal_behind_a_plain_one_is_stored_unchanged_or_refused(self):
        command = b"APPEND INBOX CATENATE (TEXT %s TEXT %%s TEXT %s)" % (literal(BINARY_HEADER + b"\r"), literal(SMUGGLED))
        self.refused(command % literal(OCTETS, b"~"), "NO [UNKNOWN-CTE]")
        self.c.must(command % literal(b"\n\0\r\r\n", b"~"))
        stored = BINARY_HEADER + b"\r\n\0\r\r\n" + SMUGGLED
        self.assertEqual(self.held(), [stored.replace(b"\0", b"\x80")])
        self.assertTrue(self.other.must("FETCH 1 BINARY[]")[0].endswith(stored + b")"))
        self.assertEqual(self.wire_pop3(self.user).ask("STAT"), b"+OK 1 %d" % len(stored))

    def test_a_utf8_message_is_stored_with_crlf(self):
        self.continued(b"a APPEND INBOX (\\Seen) UTF8 (~{14}\r\n")
        self.c.send("Subject: ä\n\nx)\r\n".encode())
        self.assertEqual(self.c.finish(b"a")[0], "OK")
        self.assertEqual(self.held(), ["Subject: ä\r\n\r\nx".encode()])

    def test_the_wrapper_that_imaplib_puts_into_the_literal_is_not_stored(self):
        python = self.imap(self.user)
        self.ok(python.enable("UTF8=ACCEPT"))
        self.ok(python.append("INBOX", None, None, message("ä")))
        self.c.append("INBOX", b"UTF8 (a)")
        self.c.must("ENABLE UTF8=ACCEPT")
        self.c.send_slowly(b"a APPEND INBOX %s\r\n" % literals([b"UTF8 (b))", b"UTF8: (c)", b"UTF8 ("]))
        self.assertEqual(self.c.finish(b"a")[0], "OK")
        for wrong in (b"UTF8 ()", b"UTF8 (d"):
            self.refused(b"APPEND INBOX " + literal(wrong), "NO [CANNOT]")
        self.assertEqual(self.held(), [message("ä"), b"UTF8 (a)", b"b)", b"UTF8: (c)", b"UTF8 ("])

    def test_imap4rev2_hears_the_name_that_the_mailbox_has(self):
        self.c.must("ENABLE IMAP4rev2")
        self.c.must('CREATE "\u00e4"')
        self.assertRegex(self.c.append("a\u0308", message(1))[0].decode(), 'LIST .* "\u00e4" .*OLDNAME.*"a\u0308"')
        self.assertEqual(self.c.append("\u00e4", message(2)), [])

    # --- REPLACE ---

    def test_replace_tells_the_new_uid_before_the_expunge(self):
        self.be_a_new_user()
        self.c.must(b"APPEND Drafts (\\Flagged) %s (\\Deleted) %s" % (literal(message(1)), literal(message(2))))
        self.c.must("SELECT Drafts")
        said = [r for r in self.c.must(b"REPLACE 1 Drafts (\\Draft) " + literal(message(3))) if b"RECENT" not in r]
        self.assertRegex(b"|".join(said), rb"^\* OK \[APPENDUID \d+ 3\] \w+\|\* 3 EXISTS\|\* 1 EXPUNGE$")
        self.assertEqual(self.c.must("UID SEARCH DRAFT UNFLAGGED"), [b"* SEARCH 3"])
        self.assertIn(b"* 2 EXPUNGE", self.c.must(b"UID REPLACE * Sent CATENATE (TEXT %s URL ;UID=3)" % literal(b"To: a@b.test\r\n")))
        self.assertEqual((self.held("Drafts"), self.held("Sent")), ([message(2)], [b"To: a@b.test\r\n" + message(3)]))
        self.server.ctl("account", "undelete", self.user, "--into", "Archive")
        self.assertEqual(sorted(self.held("Archive")), [message(1), message(3)])

    def test_a_replace_that_fails_changes_nothing(self):
        self.c.append("Drafts", message(1))
        self.c.must("EXAMINE Drafts")
        new = literal(SMUGGLED)
        self.refused(b"REPLACE 1 Drafts " + new, "NO [READ-ONLY]")
        self.c.must("SELECT Drafts")
        for command, reply in ((b"REPLACE 2 Drafts ", "BAD"), (b"REPLACE 1:2 Drafts ", "BAD"), (b"UID REPLACE 2 Drafts ", "NO"),
                               (b"REPLACE 1 Missing ", "NO [TRYCREATE]"), (b"REPLACE 1 Drafts %s " % new, "BAD")):
            self.refused(command + new, reply)
        self.assertEqual(self.held("Drafts"), [message(1)])

    def test_of_two_that_replace_one_message_the_later_is_refused(self):
        self.c.append("Drafts", message(1))
        self.c.must("SELECT Drafts")
        self.continued(b"a REPLACE 1 Drafts {4}\r\n")
        self.other.must("SELECT Drafts")
        self.other.must(b"REPLACE 1 Drafts " + literal(message(2)))
        self.c.send(b"late\r\n")
        self.assertIn("[EXPUNGEISSUED]", self.c.finish(b"a")[1])
        self.assertEqual(self.held("Drafts"), [message(2)])

    def test_the_quota_counts_what_a_replacement_is_larger_by(self):
        self.be_a_new_user()
        self.c.append("Drafts", message(1, 200000))
        self.c.must("SELECT Drafts")
        self.server.ctl("user", "quota", self.user, "200010", "1")
        self.refused(b"REPLACE 1 Drafts " + literal(message(2, 200011)), "NO [OVERQUOTA]")
        self.c.must(b"REPLACE 1 Drafts " + literal(message(3, 200010)))
        self.server.ctl("user", "quota", self.user, "1")
        self.c.must(b"REPLACE 1 Drafts " + literal(message(4, 150000)))
        self.assertEqual(self.held("Drafts"), [message(4, 150000)])

    def test_replace_takes_a_saved_result_and_reports_by_vanished(self):
        self.c.must(b"APPEND Drafts " + literals([message(1), message(2)]))
        self.c.must("ENABLE QRESYNC")
        self.c.must("SELECT Drafts")
        self.c.must("SEARCH RETURN (SAVE) SUBJECT 2")
        status, text, untagged = self.c.ask(b"UID REPLACE $ Drafts " + literal(message(3)))
        self.assertEqual((status, [r for r in untagged if b"VANISHED" in r or b"EXPUNGE" in r]), ("OK", [b"* VANISHED 2"]))
        told = re.findall(r"HIGHESTMODSEQ (\d+)", b"".join(untagged).decode() + text)[-1]
        self.assertIn(f"HIGHESTMODSEQ {told})".encode(), self.other.must("STATUS Drafts (HIGHESTMODSEQ)")[0])

    # --- in another user's folders ---

    def share(self, folder: str, rights: str) -> bytes:
        """A folder of the owner's, as the guest names it."""
        self.owner.must(f"SETACL {folder} {self.user} {rights}")
        return f"Other Users/{self.owners_address}/{folder}".encode()

    def add_owner(self) -> None:
        self.owners_address = self.new_user(f"owner{len(self.server.passwords)}")
        self.owner = self.wire_imap(self.owners_address)
        self.owner.append("Drafts", MIXED)

    def test_a_guest_appends_and_catenates_as_far_as_its_rights_go(self):
        self.add_owner()
        inbox, drafts = self.share("INBOX", "li"), self.share("Drafts", "l")
        url = b'"/%s/;UID=1/;SECTION=1"' % drafts.replace(b" ", b"%20")
        self.refused(b"APPEND INBOX CATENATE (URL %s)" % url, "NO [BADURL")
        self.share("Drafts", "lr")
        self.refused(b'APPEND "%s" %s' % (drafts, literals([SMUGGLED, SMUGGLED])), "NO [NOPERM]")
        self.assertEqual(self.c.ask(b'APPEND "%s" (\\Seen k) %s CATENATE (URL %s)' % (inbox, literal(message(1, 200000)), url))[:2], ("OK", "APPEND completed"))
        self.assertEqual(bodies(self.owner, "INBOX"), [message(1, 200000), b"first"])
        self.assertEqual(self.owner.must("SEARCH OR SEEN KEYWORD k"), [b"* SEARCH"])
        self.continued(b'a APPEND "%s" %s {1}\r\n' % (inbox, literal(message(2))))
        self.share("INBOX", "l")
        self.c.send(b"x\r\n")
        self.assertEqual((self.c.finish(b"a")[0], len(bodies(self.owner, "INBOX"))), ("NO", 2))

    def test_replace_between_two_users_never_leaves_neither(self):
        self.be_a_new_user()
        self.add_owner()
        drafts = self.share("Drafts", "lrit")
        self.c.must(b'SELECT "%s"' % drafts)
        self.refused(b"REPLACE 1 INBOX " + literal(SMUGGLED), "NO [NOPERM]")
        self.share("Drafts", "lrite")
        self.c.must(b'REPLACE 1 "%s" %s' % (drafts, literal(message(1))))
        self.server.ctl("user", "quota", self.user, "100")
        self.refused(b"REPLACE 1 INBOX " + literal(message(2, 101)), "NO [OVERQUOTA]")
        self.assertEqual((bodies(self.owner, "Drafts"), self.held()), ([message(1)], []))
        self.assertIn(b"* 1 EXPUNGE", self.c.must(b"REPLACE 1 INBOX " + literal(message(3))))
        self.assertEqual((bodies(self.owner, "Drafts"), self.held()), ([], [message(3)]))
        self.c.must("SELECT INBOX")
        self.c.must(b'REPLACE 1 "%s" %s' % (drafts, literal(message(4))))
        self.assertEqual((bodies(self.owner, "Drafts"), self.held()), ([message(4)], []))


class OlderCluster(case.ServerCase):
    users = ("alice",)
    settings = {"cluster.level_max": "8"}

    def test_only_what_its_nodes_know_is_offered(self):
        c = self.wire_imap("alice")
        self.assertEqual({b"CATENATE", b"MULTIAPPEND", b"REPLACE"} & set(c.must("CAPABILITY")[0].split()), {b"CATENATE"})
        c.must(b"APPEND INBOX CATENATE (TEXT %s)" % literal(message(1)))
        c.must("SELECT INBOX")
        for command in (b"APPEND INBOX " + literals([message(2), message(3)]), b"REPLACE 1 INBOX " + literal(message(2))):
            self.assertEqual(c.ask(command)[0], "NO")
        self.assertEqual(bodies(c, "INBOX"), [message(1)])


if __name__ == "__main__":
    case.main()
