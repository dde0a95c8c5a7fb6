#!/usr/bin/env python3
"""Sends the same IMAP commands to Dovecot 2.3 and to Pillarbox. ADDED_CODES, DIFFERENCES and ORDERS must list exactly what differs in their answers.

The comparison leaves out what comparable() removes. PB_VERBOSE=1 prints all answers."""
# Covers: frontend/imap/** frontend/imap_syntax

import base64
import os
import re
from collections import Counter

import case
import dovecot
import pillarbox
from polling import eventually
from wire import Closed, Imap

USERS = ("alice", "bob", "carol")
QUOTA = 10240  # carol's
CONFIG = """
plugin {
  quota = count:
  quota_vsizes = yes
  quota_grace = 0
}
"""


def literal(text: str, mark: str = "") -> str:
    return f"{mark}{{{len(text.encode())}+}}\r\n{text}"


def letter(n: int, sender: str, subject: str, day: int, more: str = "") -> str:
    """An argument of APPEND. The higher n is, the larger the message and the earlier its arrival."""
    return f'"{20 - n}-Feb-2024 10:00:00 +0000" ' + literal(
        f"From: {sender}\r\nTo: r{n % 3}@example.test\r\nSubject: {subject}\r\nDate: {day} Jan 2024 10:00:00 +0100\r\n"
        f"Message-ID: <{n}@example.test>\r\n{more}\r\n{'word ' * 20 * n}\r\n")


def part(kind: str, encoding: str, body: str, mark: str = "") -> str:
    return literal(f"Subject: a part\r\nMIME-Version: 1.0\r\nContent-Type: {kind}\r\nContent-Transfer-Encoding: {encoding}\r\n\r\n{body}", mark)


LETTERS = " ".join([
    letter(1, "Zoe <a@example.test>", "Plans", 5),
    letter(2, "=?utf-8?q?=C3=96mer?= <z@example.test>", "Re: plans", 9, "References: <1@example.test>\r\n"),
    letter(3, "m@example.test", "=?utf-8?q?=C3=84pfel?=", 2, "Cc: c@example.test\r\n"),
    letter(4, '"Ben B" <Y@example.test>', "[list] Fwd: Plans (fwd)", 7),
    letter(5, "<k@example.test>", "Re: lost", 3, "References: <0@example.test>\r\n"),
    letter(6, "Ann <n@example.test>", "Another matter", 8, "In-Reply-To: <2@example.test>\r\n"),
    letter(7, "Ann <n@example.test>", "RE: Lost", 1, "References: <0@example.test>\r\n")])
PARTS = " ".join([
    part("text/plain; charset=iso-8859-1", "quoted-printable", "Gr=FC=DFe aus =\r\nder  Stadt\r\n> a quotation\r\nThe end\r\n"),
    part("application/octet-stream", "base64", base64.b64encode(b"a\0b\ncdef").decode() + "\r\n"),
    part("text/html; charset=utf-8", "7bit", "<html><head><style>p{color:red}</style></head><body><p>One &amp; two</p></body></html>\r\n"),
    part("text/plain", "x-unknown", "abc\r\n"),
    part("application/octet-stream", "base64", "YWJj!ZGVm\r\n")])
NOTE = literal("Subject: a note\r\n\r\nHello.\r\n")
NOTIFY = "NOTIFY SET STATUS (selected (MessageNew (UID) MessageExpunge FlagChange)) (subtree News (MessageNew MessageExpunge MailboxName SubscriptionChange))"
SHARES = {"Look": "l", "Read": "lr", "Seen": "lrs", "Drop": "li", "Work": "lrswipkxte"}

# Each line is `SESSION COMMAND`. A session is named after its user, and opens at its first line. `~/` stands for alice's folders
# as others see them. $VALIDITY and $MODSEQ are what the server's last STATUS said. `AWAIT words` repeats NOOP until they come.
SCRIPT = rf"""
alice CREATE Letters
alice APPEND Letters {LETTERS}
alice APPEND Letters {NOTE} {literal("")}
alice APPEND Missing {NOTE} {NOTE}
alice SELECT Letters
alice SORT (ARRIVAL) UTF-8 ALL
alice SORT (REVERSE DATE) UTF-8 ALL
alice SORT (SUBJECT REVERSE SIZE) UTF-8 ALL
alice SORT (FROM) US-ASCII 2:6
alice UID SORT (CC TO) UTF-8 ALL
alice SORT (DISPLAYFROM) UTF-8 ALL
alice SORT (DISPLAYTO DATE) UTF-8 ALL
alice SORT (DATE) UTF-8 SUBJECT nothing
alice SORT (DATE) X-UNKNOWN SUBJECT plans
alice SORT (COLOUR) UTF-8 ALL
alice SORT () UTF-8 ALL
alice SORT RETURN (MIN MAX COUNT) (DATE) UTF-8 ALL
alice UID SORT RETURN () (SUBJECT) UTF-8 ALL
alice UID SORT RETURN (PARTIAL 2:4) (DATE) UTF-8 ALL
alice SORT RETURN (MIN COUNT) (DATE) UTF-8 SUBJECT nothing
alice THREAD REFERENCES UTF-8 ALL
alice UID THREAD REFS UTF-8 ALL
alice THREAD ORDEREDSUBJECT UTF-8 ALL
alice THREAD REFERENCES UTF-8 2:6
alice THREAD REFS UTF-8 SUBJECT nothing
alice THREAD COLOUR UTF-8 ALL
alice SEARCH CHARSET UTF-8 SUBJECT {literal("äPFEL")}
alice SEARCH CHARSET UTF-8 FROM {literal("ömer")}
alice SEARCH BODY ord
alice SEARCH RETURN (SAVE) SUBJECT plans
alice FETCH $ (UID)
alice SEARCH RETURN (SAVE MIN MAX) 3:6
alice UID SEARCH UID $
alice SORT RETURN (SAVE) (SIZE) UTF-8 SUBJECT nothing
alice FETCH $ (FLAGS)
alice COPY $ INBOX
alice SEARCH OLDER 3600
alice SEARCH YOUNGER 3600
alice SEARCH YOUNGER 0
alice CREATE Parts
alice APPEND Parts {PARTS}
alice APPEND Parts {part("application/octet-stream", "binary", "a" + chr(0) + "b", "~")}
alice APPEND Parts CATENATE (URL "/Letters/;UID=1/;SECTION=HEADER" TEXT {literal("New text")})
alice APPEND Parts CATENATE (URL "/Letters/;UID=99")
alice APPEND Parts CATENATE (URL "/Letters;UIDVALIDITY=1/;UID=1")
alice EXAMINE Parts
alice FETCH 1:2 (BINARY.PEEK[1])
alice FETCH 1:3 (BINARY.SIZE[1])
alice FETCH 2 (BINARY.PEEK[1]<4.2>)
alice FETCH 4 (BINARY.PEEK[1])
alice FETCH 5 (BINARY.PEEK[1])
alice FETCH 6 (BINARY.PEEK[1])
alice FETCH 7 (BODY.PEEK[])
alice FETCH 7 (BODY.PEEK[TEXT] FLAGS ENVELOPE RFC822.SIZE UID)
alice FETCH 1 (PREVIEW)
alice FETCH 2:3 (PREVIEW)
alice FETCH 7 (PREVIEW (LAZY))
alice FETCH 1 (PREVIEW (COLOUR))
alice COMPRESS COLOUR
alice COMPRESS DEFLATE
alice COMPRESS deflate
alice FETCH 7 (ENVELOPE)
alice2 SELECT Letters (QRESYNC (1 1))
alice2 ENABLE QRESYNC
alice2 STATUS Letters (UIDVALIDITY HIGHESTMODSEQ)
alice2 SELECT Letters (QRESYNC ($VALIDITY $MODSEQ))
alice2 STORE 2,6 +FLAGS.SILENT (\Deleted)
alice2 EXPUNGE
alice2 UID STORE 3 +FLAGS (\Flagged)
alice2 UID STORE 3 (UNCHANGEDSINCE $MODSEQ) +FLAGS (\Seen)
alice2 UID FETCH 1:* (FLAGS) (CHANGEDSINCE $MODSEQ VANISHED)
alice2 FETCH 1:* (FLAGS) (CHANGEDSINCE $MODSEQ VANISHED)
alice2 UID FETCH 1:* (FLAGS) (VANISHED)
alice2 EXAMINE Letters (QRESYNC ($VALIDITY $MODSEQ 1:4))
alice2 EXAMINE Letters (QRESYNC ($VALIDITY $MODSEQ 1:7 (1,2 1,2)))
alice2 EXAMINE Letters (QRESYNC (1 $MODSEQ))
alice CREATE Race
alice APPEND Race {NOTE} {NOTE} {NOTE} {NOTE}
alice SELECT Race
alice FETCH 4 (BODY[TEXT] UID)
alice3 SELECT Race
alice UID MOVE 2 INBOX
alice UNSELECT
alice3 FETCH 1:3 (UID FLAGS)
alice3 FETCH 2 (BODY.PEEK[TEXT])
alice3 STORE 1:2 +FLAGS (\Flagged)
alice3 SEARCH SUBJECT note
alice3 SORT (SUBJECT) UTF-8 ALL
alice3 THREAD ORDEREDSUBJECT UTF-8 ALL
alice3 COPY 1:2 INBOX
alice CREATE Order
alice APPEND Order {LETTERS}
alice STATUS Order (SIZE UNSEEN UIDVALIDITY UIDNEXT RECENT MESSAGES UNSEEN)
alice LIST "" Order RETURN (STATUS (UNSEEN MESSAGES) CHILDREN)
alice SELECT Order
alice SEARCH RETURN (COUNT ALL MAX MIN) 2:4
alice3 SELECT Order
alice STORE 1 +FLAGS (\Answered Work)
alice3 NOOP
alice STORE 1 +FLAGS.SILENT (\Draft)
alice3 FETCH 6:* (RFC822.SIZE)
alice STORE 2 +FLAGS.SILENT (\Draft)
alice3 UID FETCH * (RFC822.SIZE)
alice STORE 3 +FLAGS.SILENT (\Draft)
alice3 SEARCH DRAFT
alice STORE 4 +FLAGS.SILENT (\Draft)
alice3 STORE 5 +FLAGS (\Draft)
alice NOOP
alice CREATE Moved
alice MOVE 2:3,7 Moved
alice3 FETCH 1:* (FLAGS)
alice3 FETCH 1:3 (UID)
alice3 SEARCH 1:3
alice3 UID FETCH 1:3 (FLAGS)
alice STORE 1 +FLAGS.SILENT (\Seen)
alice STORE 2:3 +FLAGS.SILENT (\Deleted)
alice EXPUNGE
alice APPEND Order {NOTE}
alice3 CHECK
carol CREATE News
carol2 SELECT INBOX
carol2 {NOTIFY}
carol APPEND INBOX {NOTE}
carol2 AWAIT FETCH
carol APPEND News {NOTE}
carol2 AWAIT MESSAGES 1
carol CREATE News/Old
carol2 AWAIT News/Old
carol RENAME News/Old News/New
carol2 AWAIT OLDNAME
carol DELETE News/New
carol2 AWAIT NonExistent
carol2 NOTIFY NONE
carol APPEND INBOX (\Seen) {NOTE}
carol2 NOOP
alice2 NOTIFY SET (personal (MessageNew))
alice2 NOTIFY SET (personal (FlagChange))
alice2 NOTIFY SET (personal (Colour))
carol APPEND News {part("text/plain", "7bit", "x" * QUOTA)}
""" + "".join(f"alice CREATE {name}\nalice APPEND {name} {NOTE} {NOTE}\nalice SETACL {name} bob@example.test {rights}\n" for name, rights in SHARES.items()) + rf"""
alice GETACL Read
alice MYRIGHTS Read
alice LISTRIGHTS Read bob@example.test
alice SETACL Read bob@example.test +Z
alice SETACL Missing bob@example.test lr
alice SETACL Parts nobody@example.test lr
alice SETACL Parts -bob@example.test r
alice SETACL Parts $staff lr
alice SETACL Letters anyone lr
alice DELETEACL Letters anyone
bob NAMESPACE
bob LIST "" "Other Users/%"
bob LIST "" "~/*"
bob LIST "" "~/Read" RETURN (MYRIGHTS)
bob LIST "" "~/Read" RETURN (CHILDREN STATUS (MESSAGES))
bob LIST "" "~/Look" RETURN (CHILDREN STATUS (MESSAGES))
bob MYRIGHTS "~/Work"
bob GETACL "~/Work"
bob SETACL "~/Work" carol@example.test lr
bob SELECT "~/Missing"
bob SELECT "~/Letters"
bob SELECT "~/Look"
bob STATUS "~/Look" (MESSAGES)
bob SUBSCRIBE "~/Read"
bob LSUB "" "Other*"
bob GETQUOTAROOT "~/Work"
bob SELECT "~/Read"
bob FETCH 1 (BODY[TEXT])
bob STORE 1 +FLAGS (\Seen)
bob COPY 1:2 INBOX
bob MOVE 1 INBOX
bob SELECT "~/Seen"
bob STORE 1 +FLAGS (\Seen \Flagged)
bob STORE 2 +FLAGS (\Deleted)
bob EXPUNGE
alice STATUS Seen (UNSEEN)
bob APPEND "~/Read" {NOTE}
bob APPEND "~/Drop" (\Flagged) {NOTE}
bob SELECT "~/Work"
bob COPY 1 "~/Drop"
bob UID MOVE 2 INBOX
bob SORT (DATE) UTF-8 ALL
bob CREATE "~/Work/Sub"
bob MYRIGHTS "~/Work/Sub"
bob RENAME "~/Work/Sub" "~/Work/Done"
bob RENAME "~/Work/Done" Mine
bob DELETE "~/Work/Done"
bob CREATE "~/Read/Sub"
bob DELETE "~/Read"
alice SELECT Drop
alice FETCH 3 (FLAGS)
alice SETACL Seen bob@example.test -s
alice DELETEACL Read bob@example.test
bob2 MYRIGHTS "~/Seen"
bob2 STATUS "~/Read" (MESSAGES)
alice DELETEACL Work bob@example.test
bob FETCH 1 (BODY.PEEK[TEXT])
"""

# Response codes that Pillarbox adds to CREATE, SELECT and EXAMINE.
ADDED_CODES = {
    "MAILBOXID": "Dovecot lacks OBJECTID (RFC 8474).",
    "HIGHESTMODSEQ": "Dovecot keeps no MODSEQ for a folder until a client has asked for one.",
    "MYRIGHTS": "A share tells its rights when it is opened. Clients ignore codes that they do not know (RFC 3501, 7.1).",
}

# A reason, and the lines of SCRIPT that it explains, up to their first literal.
# Each has the responses that only Pillarbox gives, and those that only Dovecot gives.
DIFFERENCES = {
    "A refusal may have a code (RFC 5530), and BADCHARSET may list charsets.": {
        "alice APPEND Letters": ("NO [CANNOT]", "NO"),
        "alice SORT (DATE) X-UNKNOWN SUBJECT plans": ("NO [BADCHARSET (US-ASCII UTF-8)]", "NO [BADCHARSET]"),
        'bob SELECT "~/Missing"': ("NO [NONEXISTENT]", "NO"),
        'bob SELECT "~/Letters"': ("NO [NONEXISTENT]", "NO"),
        'bob2 STATUS "~/Read" (MESSAGES)': ("NO [NONEXISTENT]", "NO")},
    "The order of a FETCH's short items and of an ACL's entries is free.": {
        r"alice2 UID STORE 3 +FLAGS (\Flagged)": (r"* 2 FETCH (UID 3 FLAGS (\Flagged) MODSEQ)", r"* 2 FETCH (UID 3 MODSEQ FLAGS (\Flagged))"),
        "alice GETACL Read": ("* ACL Read alice@example.test acdeiklprstwx bob@example.test lr", "* ACL Read bob@example.test lr alice@example.test acdeiklprstwx")},
    "The grammar of RFC 5256 has no space after an empty THREAD.": {
        "alice THREAD REFS UTF-8 SUBJECT nothing": ("* THREAD", "* THREAD ")},
    "Dovecot has begun its FETCH response when it finds that it cannot decode the part.": {
        "alice FETCH 4 (BINARY.PEEK[1])": ("", "* 4 FETCH (UID 4)")},
    "Characters outside base64's alphabet are to be ignored (RFC 2045, 6.8).": {
        "alice FETCH 5 (BINARY.PEEK[1])": ("* 5 FETCH (BINARY[1] abcdef) | OK", "* 5 FETCH (UID 5) | NO [PARSE]")},
    "LAZY allows NIL (RFC 8970). Dovecot gives only previews that it has cached, and Pillarbox makes each on reading.": {
        "alice FETCH 7 (PREVIEW (LAZY))": ("* 7 FETCH (PREVIEW New text)", "* 7 FETCH (PREVIEW NIL)")},
    "An unknown argument of COMPRESS gets BAD (RFC 4978, 3).": {
        "alice COMPRESS COLOUR": ("BAD", "NO")},
    "MessageNew and MessageExpunge go together, FlagChange needs both, and an unknown event gets BADEVENT (RFC 5465, 3.1 and 5).": {
        "alice2 NOTIFY SET (personal (MessageNew))": ("BAD", "OK"),
        "alice2 NOTIFY SET (personal (FlagChange))": ("BAD", "OK"),
        "alice2 NOTIFY SET (personal (Colour))": (
            "NO [BADEVENT (MessageNew MessageExpunge FlagChange MailboxName SubscriptionChange MailboxMetadataChange ServerMetadataChange)]", "BAD")},
    "Under NOTIFY Dovecot tells HIGHESTMODSEQ without CONDSTORE, and Pillarbox repeats UIDVALIDITY. RFC 5465 requires neither.": {
        f"carol2 {NOTIFY}": ("* STATUS News (MESSAGES 0 UIDNEXT 1 UIDVALIDITY UNSEEN 0)",
                             "* OK [HIGHESTMODSEQ] | * STATUS News (MESSAGES 0 UIDNEXT 1 UIDVALIDITY UNSEEN 0 HIGHESTMODSEQ)"),
        "carol2 AWAIT MESSAGES 1": ("* STATUS News (MESSAGES 1 UIDNEXT 2 UIDVALIDITY UNSEEN 1)", "* STATUS News (MESSAGES 1 UIDNEXT 2 UNSEEN 1 HIGHESTMODSEQ)")},
    "A new or deleted folder affects its parent too (RFC 5465, 5.4). Pillarbox always says whether a folder has children.": {
        "carol2 AWAIT News/Old": (r"* LIST (\HasChildren) / News | * LIST (\HasNoChildren) / News/Old", "* LIST () / News/Old"),
        "carol2 AWAIT OLDNAME": (r"* LIST (\HasNoChildren) / News/New (OLDNAME (News/Old))", "* LIST () / News/New (OLDNAME (News/Old))"),
        "carol2 AWAIT NonExistent": (r"* LIST (\HasNoChildren) / News", "")},
    "Pillarbox gives rights to accounts that exist, and has no negative rights and no groups. RFC 4314 leaves all three to the server.": {
        "alice SETACL Parts nobody@example.test lr": ("NO [CANNOT]", "OK"),
        "alice SETACL Parts -bob@example.test r": ("NO [CANNOT]", "OK"),
        "alice SETACL Parts $staff lr": ("NO [CANNOT]", "OK")},
    "Dovecot lacks LIST-MYRIGHTS (RFC 8440).": {
        'bob LIST "" "~/Read" RETURN (MYRIGHTS)': (r"* LIST (\HasNoChildren) / ~/Read | * MYRIGHTS ~/Read lr | OK", "BAD")},
    r"A folder without the right r has no STATUS, and must be listed as \Noselect then (RFC 5819, 2).": {
        'bob LIST "" "~/Look" RETURN (CHILDREN STATUS (MESSAGES))': (
            r"* LIST (\HasNoChildren \Noselect) / ~/Look", r"* LIST (\HasNoChildren) / ~/Look | * NO [NOPERM]")},
    "Neither server shows the owner's quota. A folder may have no quota root (RFC 9208).": {
        'bob GETQUOTAROOT "~/Work"': ("* QUOTAROOT ~/Work | OK", "NO")},
    "Neither server changes anything without the right (RFC 4314, 4). Pillarbox tells the client, and Dovecot does not.": {
        r"bob STORE 1 +FLAGS (\Seen)": ("NO [NOPERM]", "OK"),
        r"bob STORE 2 +FLAGS (\Deleted)": (r"* 2 FETCH (FLAGS (\Recent))", ""),
        "bob EXPUNGE": ("NO [NOPERM]", "OK")},
    "Dovecot repeats RECENT after an expunge. The client can count that by itself.": {
        "alice UID MOVE 2 INBOX": ("", "* 3 RECENT"),
        "alice MOVE 2:3,7 Moved": ("", "* 4 RECENT"),
        "alice EXPUNGE": ("", "* 2 RECENT"),
        "bob UID MOVE 2 INBOX": ("", "* 1 RECENT")},
    "Pillarbox has no data of a message that another session has expunged, and says so (RFC 5530, 3).": {
        "alice3 FETCH 1:3 (UID FLAGS)": ("OK [EXPUNGEISSUED]", "OK"),
        "alice3 FETCH 1:* (FLAGS)": (
            "* 2 FETCH (FLAGS ()) | * 3 FETCH (FLAGS ()) | OK [EXPUNGEISSUED]", r"* 2 FETCH (FLAGS (\Draft)) | * 3 FETCH (FLAGS (\Draft)) | OK"),
        "alice3 UID FETCH 1:3 (FLAGS)": ("OK [EXPUNGEISSUED]", r"* 2 FETCH (UID 2 FLAGS (\Draft)) | * 3 FETCH (UID 3 FLAGS (\Draft)) | OK"),
        "alice3 SEARCH 1:3": ("* SEARCH 1 | OK [EXPUNGEISSUED]", "* SEARCH 1 2 3 | OK"),
        "alice3 FETCH 2 (BODY.PEEK[TEXT])": ("", "* 2 FETCH (BODY[TEXT] NIL)"),
        r"alice3 STORE 1:2 +FLAGS (\Flagged)": ("OK [EXPUNGEISSUED]", r"* 2 FETCH (FLAGS (\Flagged)) | OK"),
        "alice3 SORT (SUBJECT) UTF-8 ALL": ("* SORT 1 3 4 | OK [EXPUNGEISSUED]", "* SORT 2 1 3 4 | OK"),
        "alice3 THREAD ORDEREDSUBJECT UTF-8 ALL": ("* THREAD (1 (3)(4)) | OK [EXPUNGEISSUED]", "* THREAD (2)(1 (3)(4)) | OK")},
    "Pillarbox searches the current flags, and Dovecot those that it has reported to the session.": {
        "alice3 SEARCH DRAFT": ("* SEARCH 1 2 3", "* SEARCH 1 2")},
    "COPY may copy the messages that another session has not expunged (RFC 2180, 4.4.2).": {
        "alice3 COPY 1:2 INBOX": ("OK [COPYUID 1 2]", "NO [EXPUNGEISSUED]")},
    "A revocation ends a session that has the folder open. RFC 4314, 5.1.1 also allows to go on with the rights of SELECT.": {
        "bob FETCH 1 (BODY.PEEK[TEXT])": ("closed", "* 1 FETCH (BODY[TEXT] Hello.\r\n) | OK")},
}

# A reason, and the lines of SCRIPT whose common responses come in another order.
ORDERS = {
    "Pillarbox reports expunges and new messages before flags. Changes happen in any order, so clients must accept both.": ["alice3 CHECK"],
    "Pillarbox answers a STORE first, and Dovecot sorts other sessions' changes among the answers.": [r"alice3 STORE 5 +FLAGS (\Draft)"],
}


def without_code(answer: list[str], code: str) -> list[str]:
    return [re.sub(rf" \[{code}\b.*", "", r) for r in answer if not r.startswith(f"* OK [{code}")]


def without_added_uids(ours: list[str], theirs: list[str]) -> list[str]:
    """Pillarbox always adds the UID when it reports another session's change of flags, as IMAP4rev2 requires."""
    shorter = [re.sub(r"FETCH \(UID \d+ FLAGS", "FETCH (FLAGS", r) for r in ours]
    return [short if short in theirs else r for r, short in zip(ours, shorter)]


def comparable(response: str) -> str:
    """Without texts for people, tags, the values of UIDVALIDITY and MODSEQ, the form of strings, and the order of flags and rights."""
    def in_order(words: list[str], between: str = " ") -> str:
        return between.join(sorted(words))
    if status := re.match(r"(\* )?(OK|NO|BAD|BYE)\b( \[.*?\])?", response):
        response = status[0]
    response = re.sub(r'~?\{\d+\}\r\n|"', "", response)
    response = re.sub(r"(UIDVALIDITY|APPENDUID|COPYUID|MODSEQ|TAG) (\(\d+\)|t?\d+)", r"\1", response)
    response = re.sub(r"(FLAGS|LIST|LSUB) \((.*?)\)", lambda m: f"{m[1]} ({in_order(m[2].split())})", response)
    if response.startswith(("* ACL", "* MYRIGHTS")):
        response = re.sub(r"(?<= )[a-z]+(?= |$)", lambda m: in_order(list(m[0]), ""), response)
    return response.replace("Other Users/alice@example.test/", "~/")


class Sessions:
    """All sessions with one server."""

    def __init__(self, port: int):
        self.port, self.clients, self.values, self.statuses = port, {}, {}, set()

    def answer(self, line: str) -> list[str]:
        name, command = line.split(" ", 1)
        if name not in self.clients:
            user = name.rstrip("23")
            self.clients[name] = Imap(self.port, timeout=60)
            self.clients[name].login(f"{user}@{pillarbox.DOMAIN}", f"pw-{user}")
        client, responses = self.clients[name], []

        def ask(command: str) -> str:
            try:
                status, text, untagged = client.ask(command)
            except (Closed, ConnectionError):
                return "closed"
            if any(r.startswith(b"* BYE") for r in untagged):  # it may come before the command or during it
                return "closed"
            responses.extend(r.decode(errors="backslashreplace") for r in untagged)
            return f"{status} {text}"
        if command.startswith("AWAIT "):
            end = eventually(lambda: (end := ask("NOOP")) and command[6:] in "".join(responses) and end, line)
            responses = [r for r in responses if r not in self.statuses]  # Dovecot repeats an unchanged STATUS at some time
        else:
            end = ask(re.sub(r"\$(VALIDITY|MODSEQ)", lambda m: self.values[m[1]], command).replace("~/", "Other Users/alice@example.test/"))
        self.statuses.update(r for r in responses if r.startswith("* STATUS"))
        if command.startswith("STATUS"):
            self.values.update(re.findall(r"(VALIDITY|MODSEQ) (\d+)", "".join(responses)))
        if command.startswith("COMPRESS") and end.startswith("OK"):
            client.start_deflate()
        return [comparable(r) for r in responses + [end]]

    def close(self) -> None:
        for client in self.clients.values():
            client.close()


class BesideDovecot(case.ServerCase):
    settings = case.NO_WARNINGS
    users = USERS
    maxDiff = None

    def start_dovecot(self) -> int:
        theirs = dovecot.Dovecot(prefix="", separator="/", uses={}, sharing=True, plugins=("quota", "zlib"), config=CONFIG)
        self.addCleanup(theirs.stop)
        for user in USERS:
            theirs.add_user(user, fields=f"userdb_quota_rule=*:bytes={QUOTA}" if user == "carol" else "")
        return theirs.start().ports["imap"]

    def test_each_difference_is_explained(self):
        self.server.ctl("user", "quota", self.address("carol"), str(QUOTA))
        ours, theirs = Sessions(self.server.ports["imap"]), Sessions(self.start_dovecot())
        self.addCleanup(ours.close)
        self.addCleanup(theirs.close)
        found, added, reordered = [], set(), []
        for line in filter(None, re.split(r"(?<!\r)\n", SCRIPT)):  # the lines of literals end in CRLF
            a, b = ours.answer(line), theirs.answer(line)
            name = re.split(r" ~?\{\d", line)[0]
            if os.environ.get("PB_VERBOSE"):
                print(name, a, "=" if a == b else b, sep="\n    ")
            for code in ADDED_CODES if line.split()[1] in ("CREATE", "SELECT", "EXAMINE") else ():
                if code in "".join(a) and code not in "".join(b):
                    a = without_code(a, code)
                    added.add(code)
            a = without_added_uids(a, b)
            only_ours, only_theirs = Counter(a) - Counter(b), Counter(b) - Counter(a)
            if only_ours or only_theirs:
                found.append((name, *(" | ".join(sorted(only.elements())) for only in (only_ours, only_theirs))))
            common = {r for r in a if r in b and not r.startswith("* LIST")}  # Dovecot lists folders in the order of a directory
            if [r for r in a if r in common] != [r for r in b if r in common]:
                reordered.append(name)
        explained = [(line, *answers) for lines in DIFFERENCES.values() for line, answers in lines.items()]
        self.assertCountEqual(found, explained, "the first are found, and the second explained")
        self.assertCountEqual(reordered, [line for lines in ORDERS.values() for line in lines])
        self.assertEqual(added, set(ADDED_CODES))


if __name__ == "__main__":
    dovecot.skip_unless_available("2.3")
    case.main()
