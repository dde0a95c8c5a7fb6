#!/usr/bin/env python3
"""Sends many forms of every IMAP and POP3 command to Dovecot 2.3 and to Pillarbox.

If a form has the same result as the clean command in Dovecot, it must have the same result as the clean command in Pillarbox,
unless EXCEPTIONS explains why not. PB_VERBOSE=1 prints the forms that Dovecot accepts."""
# Covers: frontend/imap/** frontend/imap_syntax frontend/pop3/**

import base64
import os
import pathlib
import re
from typing import NamedTuple

import case
import dovecot
import pillarbox
from command_forms import WAIT, forms, literal
from wire import Closed, Imap, Pop3

ROOT = pathlib.Path(__file__).resolve().parents[2]
CONFIG = """
mail_attribute_dict = file:%h/attributes
imap_metadata = yes
mail_max_userip_connections = 100
plugin {
  quota = count:
  quota_vsizes = yes
  quota_rule = *:bytes=100M
}
"""
USER, PASSWORD = f"alice@{pillarbox.DOMAIN}", "pw-alice"
PLAIN = base64.b64encode(f"\0{USER}\0{PASSWORD}".encode()).decode()
NOTE = literal("Subject: a note\r\n\r\nHello.\r\n")
SUBJECTS = ("50% off", "a*b]c", "back\\slash", "Grüße")
LETTERS = " ".join(f'({flags}) "{n + 1}-Feb-2024 09:00:00 +0000" ' + literal(
    f"From: {name}@far.test\r\nSubject: {SUBJECTS[n]}\r\nDate: {9 - n} Feb 2024 10:00:00 +0000\r\n\r\n{'word ' * 40 * n}\r\nend\r\n")
    for n, (name, flags) in enumerate([("*", "done"), ("d", r"\Seen"), ("c", "$Work"), ("b", "")]))


class Sample(NamedTuple):
    """`after` shows the command's effect, which is part of its result, and undoes it."""
    command: str
    before: tuple[str, ...] = ()
    after: tuple[str, ...] = ()
    session: tuple[str, ...] | None = None  # the first commands of a connection; None: those of the protocol
    reconnect: bool = False                 # each form needs a new connection
    ours: bool = False                      # Dovecot lacks the command, or ignores its arguments


LOGIN = (f"LOGIN {USER} {PASSWORD}",)
QRESYNC = (*LOGIN, "ENABLE QRESYNC", "SELECT INBOX")
MAKE, DROP = ("CREATE Tmp",), ("UNSELECT", "DELETE Tmp", "SELECT INBOX")
FILL = (*MAKE, "COPY 1:3 Tmp", "SELECT Tmp")
SHOW = ("EXAMINE Tmp", "FETCH 1:* (FLAGS INTERNALDATE RFC822.SIZE)", *DROP)
FLAGS = {"session": (*LOGIN, "SELECT Flags"), "before": (r"STORE 1:* FLAGS.SILENT (\Draft)",), "after": ("FETCH 1:* (FLAGS)",)}
ACL = {"before": ("SETACL Flags bob@example.test l",), "after": ("MYRIGHTS Flags", "GETACL Flags")}
METADATA = {"before": ('SETMETADATA Flags (/private/comment "old" /shared/comment "old")',),
            "after": ("GETMETADATA Flags (/private/comment /shared/comment)",)}
DATE = '"5-Feb-2024 09:00:00 +0000"'

IMAP_SAMPLES = [
    *(Sample(command) for command in (
        "CAPABILITY", "CHECK", "NOOP", "NAMESPACE", f"IDLE\r\n{WAIT}DONE", 'ID ("name" "x" "os" NIL)', "ID NIL",
        "FETCH 1:2,4 (UID FLAGS)", "UID FETCH 3:* FAST", "FETCH 2 RFC822.SIZE", "FETCH 2 (BODY.PEEK[] BODY.PEEK[1]<3.900>)",
        "FETCH 1 (BODY.PEEK[HEADER.FIELDS (Subject From)]<0.20> UID)", "FETCH 1 BODY.PEEK[HEADER.FIELDS.NOT (Date)]",
        "FETCH 2 (BINARY.PEEK[1]<3.900> BINARY.SIZE[1])", "FETCH 2 (PREVIEW UID)",
        'SEARCH SUBJECT "50%"', 'SEARCH FROM "*@far.test"', 'SEARCH SUBJECT "b]c"', r'SEARCH SUBJECT "k\\s"',
        'SEARCH CHARSET UTF-8 SUBJECT "Grüße"', 'SEARCH HEADER Subject "off"', "UID SEARCH UNKEYWORD done", "SEARCH KEYWORD $Work",
        r'SEARCH KEYWORD "\\Seen"', "SEARCH UID 1:2,4", "SEARCH 2:* LARGER 400", "SEARCH OR (SEEN 2) NOT (1:3)", "SEARCH SINCE 3-Feb-2024",
        'SEARCH SENTON "8-Feb-2024"', "SEARCH OLDER 60", "SEARCH RETURN (MIN COUNT) UNSEEN", "SEARCH RETURN () 2:3",
        "SEARCH RETURN (PARTIAL 2:3) ALL", "SORT (REVERSE SIZE FROM) UTF-8 UNSEEN", "UID SORT RETURN (MAX) (DATE) US-ASCII 2:3",
        "THREAD REFERENCES UTF-8 2:4",
        'LIST "" "IN*"', 'LIST (SUBSCRIBED) "" ("Fl%" INBOX) RETURN (CHILDREN STATUS (MESSAGES))', 'LIST "" ""', 'LSUB "" "Fl*"',
        "STATUS INBOX (MESSAGES UNSEEN)", "GETQUOTAROOT INBOX", 'GETQUOTA ""', "MYRIGHTS INBOX", "GETACL INBOX",
        'LISTRIGHTS INBOX "bob@example.test"', "FETCH 2 (UID) ()", "SELECT INBOX ()")),
    *(Sample(command, ours=True) for command in (
        'SETQUOTA "" (STORAGE 512)', "ESEARCH IN (mailboxes (INBOX) subtree INBOX) RETURN (COUNT) UNSEEN", 'FILTER SIEVE SCRIPT "keep;" SEEN',
        "UID FETCH 1:* (FLAGS) (PARTIAL -1:-2)", "FETCH 2 (PREVIEW (LAZY))")),
    Sample("FETCH $ (UID)", before=("SEARCH RETURN (SAVE) 2:3",)),
    Sample("SEARCH UID $", before=("SEARCH RETURN (SAVE) 2:3",)),
    Sample("UID FETCH 1:3 (FLAGS) (CHANGEDSINCE 1 VANISHED)", session=QRESYNC),
    Sample(r'SEARCH MODSEQ "/flags/\\draft" all 1', session=QRESYNC),
    Sample("SELECT INBOX", before=("EXAMINE Flags",)),
    Sample("EXAMINE INBOX (CONDSTORE)", before=("EXAMINE Flags",)),
    Sample("SELECT INBOX (QRESYNC (7 1 1:3 (1,2 1,2)))", before=("EXAMINE Flags",), session=QRESYNC),
    Sample("CLOSE", before=("SELECT INBOX",), after=("CHECK",)),
    Sample("UNSELECT", before=("SELECT INBOX",), after=("CHECK",)),
    Sample(r"STORE 1:2 +FLAGS (\Seen done)", **FLAGS),
    Sample(r"UID STORE 2 (UNCHANGEDSINCE 999999) -FLAGS.SILENT (\Draft)", **FLAGS),
    Sample("STORE 3 FLAGS ()", **FLAGS),
    Sample('COPY 1:2 "Tmp"', MAKE, SHOW),
    Sample("UID MOVE 2 Bin", FILL, SHOW),
    Sample("EXPUNGE", (*FILL, r"STORE 1:2 +FLAGS (\Deleted)"), SHOW),
    Sample("UID EXPUNGE 2", (*FILL, r"STORE 1:2 +FLAGS (\Deleted)"), SHOW),
    Sample(rf'APPEND "Tmp" (\Seen) {DATE} {NOTE}', MAKE, SHOW),
    Sample(f'APPEND "Tmp" "15-Feb-2024 19:10:20 -0500" {NOTE} {DATE} {NOTE}', MAKE, SHOW),
    Sample(f'APPEND "Tmp" {DATE} CATENATE (URL "/INBOX/;UID=1" TEXT {NOTE})', MAKE, SHOW),
    Sample(rf'REPLACE 2 "Tmp" (\Seen) {DATE} {NOTE}', FILL, SHOW, ours=True),
    Sample('CREATE "50%"', after=('DELETE "50%"',)),
    Sample(r'CREATE "Tmp" (USE (\Archive))', after=("DELETE Tmp",), ours=True),
    Sample('CREATE "Tmp" ()', after=("DELETE Tmp",), ours=True),
    Sample('DELETE "Tmp"', MAKE, ("DELETE Tmp",)),
    Sample('RENAME "Tmp" "New"', MAKE, ("DELETE Tmp", "DELETE New")),
    Sample('SUBSCRIBE "Bin"', after=('LSUB "" Bin', "UNSUBSCRIBE Bin")),
    Sample('UNSUBSCRIBE "Bin"', ("SUBSCRIBE Bin",), ('LSUB "" Bin',)),
    Sample('SETACL "Flags" "bob@example.test" "+rs"', **ACL),
    Sample('DELETEACL "Flags" "bob@example.test"', **ACL),
    Sample('SETMETADATA "Flags" (/private/comment "new" /shared/comment NIL)', **METADATA),
    Sample('GETMETADATA (MAXSIZE 100 DEPTH infinity) "Flags" (/private/comment /shared/comment)', METADATA["before"]),
    Sample('GETMETADATA (DEPTH 1) "Flags" /private/comment', METADATA["before"]),
    Sample('NOTIFY SET STATUS (selected (MessageNew (UID) MessageExpunge)) (mailboxes ("Flags") (MessageNew MessageExpunge))', after=("NOTIFY NONE",)),
    Sample("NOTIFY NONE"),
    Sample("ENABLE CONDSTORE QRESYNC", session=LOGIN, reconnect=True),
    Sample("COMPRESS DEFLATE", session=LOGIN, reconnect=True),
    Sample("LOGOUT", session=LOGIN, reconnect=True),
    Sample("STARTTLS", session=(), reconnect=True),
    Sample('ID ("name" "x")', session=()),
    Sample(f'LOGIN "{USER}" "{PASSWORD}"', session=(), reconnect=True),
    Sample(f'AUTHENTICATE PLAIN\r\n{WAIT}{PLAIN}', session=(), reconnect=True),
    Sample(f'AUTHENTICATE PLAIN {PLAIN}', session=(), reconnect=True),
]

POP3_SAMPLES = [
    *(Sample(command) for command in ("CAPA", "NOOP", "STAT", "LIST", "LIST 2", "UIDL", "UIDL 2", "RETR 2", "TOP 2 1", "TOP 2 0")),
    Sample("DELE 2", after=("LIST", "RSET")),
    Sample("RSET", ("DELE 2",), ("LIST", "RSET")),
    Sample("QUIT", reconnect=True),
    Sample("STLS", session=(), reconnect=True),
    Sample("AUTH", session=(), reconnect=True),
    Sample(f"AUTH PLAIN {PLAIN}", session=(), reconnect=True),
    Sample(f"AUTH PLAIN\r\n{WAIT}{PLAIN}", session=(), reconnect=True),
    Sample(f"USER {USER}", after=(f"PASS {PASSWORD}",), session=(), reconnect=True),
    Sample(f"PASS {PASSWORD}", (f"USER {USER}",), session=(), reconnect=True),
]

# The changes that Pillarbox must accept where Dovecot cannot serve as the reference.
ALWAYS = ("letter case", "other spacing", "bare LF")

# Dovecot never asks for a literal within the flags of APPEND.
UNANSWERED = r"APPEND \S+ \(\{\d+\}"

# A reason, and a pattern for the failures that it explains. A refused form is given as `change: form`.
EXCEPTIONS = {
    "Dovecot ignores what follows the last argument that it knows, so `DELETE My Mail` deletes My, and `EXPUNGE 1` expunges all.":
        r"(surplus argument|repeated argument|NIL for a list): ",
    "Dovecot drops the backslash, but a client that does not escape means the backslash itself.":
        r"needless escape: ",
    "Dovecot does not read the arguments of ID. Pillarbox takes the client's name from them, and from a proxy the client's address.":
        r"(more|no) parentheses: 'ID ",
    "A STORE that ends before its flags may be incomplete, and would remove all flags.":
        r"no parentheses: 'STORE 3 FLAGS \\r",
    "Dovecot ignores a range after BINARY.SIZE, and returns the size of the whole part.":
        r"partial: .*BINARY.SIZE\[1\]<",
    "Pillarbox repeats a PARTIAL range as the client has written it, and Dovecot puts its ends in order.":
        r"another result: 'SEARCH RETURN \(PARTIAL 3:2\).*\(3:2 2:3\)",
    "Dovecot takes every zone that it cannot read for UTC.":
        r"(zone|leading zeros): .*:00 (|0000|\+00000+)\"",
}


class ImapSession:
    start = (*LOGIN, "SELECT INBOX")

    def __init__(self, ports: dict[str, int]):
        self.client = Imap(ports["imap"])

    def ask(self, form: str) -> list[str]:
        tag, responses = self.client.tag(), []
        pieces = form.replace("\0", "").split(WAIT)
        self.client.send(tag + b" " + pieces.pop(0).encode())
        while not responses or not responses[-1].startswith(("TAG ", "* BAD")):
            response = self.client.response()
            if response.startswith(b"+"):
                self.client.send(pieces.pop(0) if pieces else "*\r\n")
            elif not re.match(rb"\* (FLAGS|OK \[PERMANENTFLAGS|\d+ RECENT)", response):  # they depend on earlier forms
                responses.append(self.comparable(re.sub(rb"^%s " % tag, b"TAG ", response).decode(errors="replace")))
        return responses

    @staticmethod
    def comparable(response: str) -> str:
        """Without texts for people, letter case, and values that differ from one time to the next."""
        if status := re.match(r"(\*|TAG) (OK|NO|BAD|BYE)\b( \[[A-Z-]+)?", response):
            return status[0]
        return re.sub(r'(MODSEQ|TAG) \(?"?T?\d+|\\RECENT ?| \\RECENT', "", response.upper())

    @staticmethod
    def refuses(responses: list[str]) -> bool:
        return " BAD" in responses[-1]


class Pop3Session:
    start = (f"USER {USER}", f"PASS {PASSWORD}")

    def __init__(self, ports: dict[str, int]):
        self.client = Pop3(ports["pop3"])
        self.client.line()

    def ask(self, form: str) -> list[str]:
        pieces = form.replace("\0", "").split(WAIT)
        self.client.send(pieces.pop(0))
        while (reply := self.client.line().decode()).rstrip() == "+" or reply.startswith("+ "):
            self.client.send(pieces.pop(0) if pieces else "*\r\n")
        if reply.startswith("+OK") and re.match(r"\s*(RETR|TOP|CAPA|(LIST|UIDL|AUTH)\s*$)", form.upper()):
            return [line.decode() for line in self.client.lines()] + [reply]
        return [reply]

    @staticmethod
    def refuses(responses: list[str]) -> bool:
        return responses[-1].startswith("-ERR")


class Trial:
    """Runs the forms of one sample on one server."""

    def __init__(self, protocol: type[ImapSession] | type[Pop3Session], ports: dict[str, int], sample: Sample):
        self.protocol, self.ports, self.sample = protocol, ports, sample
        self.session: ImapSession | Pop3Session | None = None
        self.prepared, self.refusals = False, 0

    def result(self, form: str) -> list[str] | None:
        """The responses to the form and to the commands after it, or None if the form is refused."""
        try:
            return self.attempt(form)
        except (Closed, ConnectionError):
            self.close()
            return None

    def attempt(self, form: str) -> list[str] | None:
        if self.session is None:
            self.session = self.protocol(self.ports)
            self.ask_all(self.protocol.start if self.sample.session is None else self.sample.session)
        if not self.prepared:
            self.ask_all(self.sample.before)
        responses = self.session.ask(form)
        self.prepared = self.protocol.refuses(responses)
        if self.prepared:
            self.recover()
            return None
        responses += self.ask_all(self.sample.after)
        if self.sample.reconnect:
            self.close()
        return responses

    def recover(self) -> None:
        """Dovecot takes the rest of a refused command for further commands, and both servers count refusals in a row."""
        if self.sample.reconnect:
            self.close()
        elif isinstance(self.session, ImapSession):
            tag = self.session.client.tag()
            self.session.client.send(b"\r\n" + tag + b" NOOP\r\n")
            self.session.client.finish(tag)
        elif self.session is not None:
            self.session.client.send("LIST 4\r\n")
            while not self.session.client.line().startswith(b"+OK 4 "):
                pass

    def ask_all(self, commands: tuple[str, ...]) -> list[str]:
        assert self.session is not None
        return [response for command in commands for response in self.session.ask(command + "\r\n")]

    def close(self) -> None:
        if self.session is not None:
            self.session.client.close()
        self.session, self.prepared = None, False


def command_names(folder: str) -> set[str]:
    """The build makes the table of commands from the same files."""
    return {re.findall(r'^    \.name = "(\w+)"', path.read_text(), re.M)[-1] for path in (ROOT / folder).glob("*.c")}


class Forms(case.ServerCase):
    users = ("alice", "bob")
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.dovecot = dovecot.Dovecot("mdbox", uses={}, sharing=True, tls=True, plugins=("quota", "zlib"), config=CONFIG)
        cls.addClassCleanup(cls.dovecot.stop)
        for user in cls.users:
            cls.dovecot.add_user(user)
        for ports in (cls.server.ports, cls.dovecot.start().ports):
            session = ImapSession(ports)
            for command in (*LOGIN, f"APPEND INBOX {LETTERS}", "CREATE Bin", "CREATE Flags", "SUBSCRIBE Flags", f"APPEND Flags {LETTERS}",
                            "SELECT Flags", "SELECT INBOX", "FETCH 1:* (PREVIEW)", "LOGOUT"):
                assert session.ask(command + "\r\n")[-1].startswith("TAG OK"), command
            session.client.close()

    def failures(self, protocol: type[ImapSession] | type[Pop3Session], sample: Sample) -> list[str]:
        ours, theirs = Trial(protocol, self.server.ports, sample), Trial(protocol, self.dovecot.ports, sample)
        clean = sample.command + "\r\n"
        for trial in (ours, theirs):  # the first time can have more responses
            trial.result(clean)
        our_result, their_result = ours.result(clean), theirs.result(clean)
        self.assertTrue(our_result and (their_result or sample.ours), clean)
        found = []
        for form, change in forms(clean).items():
            if re.match(UNANSWERED, form):
                continue
            required = change in ALWAYS if sample.ours else theirs.result(form) == their_result
            if required and os.environ.get("PB_VERBOSE"):
                print(f"{change}: {form!r}")
            if required and (result := ours.result(form)) != our_result:
                found.append(f"{change}: {form!r}" if result is None else f"another result: {form!r} {result} instead of {our_result}")
        ours.close()
        theirs.close()
        return found

    def check(self, protocol: type[ImapSession] | type[Pop3Session], samples: list[Sample], folder: str) -> None:
        self.assertEqual({sample.command.removeprefix("UID ").split()[0] for sample in samples}, command_names(folder))
        found = [failure for sample in samples for failure in self.failures(protocol, sample)]
        unexplained = [failure for failure in found if not any(re.match(pattern, failure) for pattern in EXCEPTIONS.values())]
        self.assertFalse(unexplained, "\n" + "\n".join(unexplained))

    def test_imap(self):
        self.check(ImapSession, IMAP_SAMPLES, "frontend/imap/cmd")

    def test_pop3(self):
        self.check(Pop3Session, POP3_SAMPLES, "frontend/pop3/cmd")


if __name__ == "__main__":
    dovecot.skip_unless_available("2.3")
    case.main()
