"""Clients that keep a copy of an account by NOTIFY or by QRESYNC alone, and one that changes it at random."""

import re
import socket
import time

MAIL = b"Subject: a\r\n\r\nb\r\n"
EVENTS = "(MessageNew MessageExpunge FlagChange MailboxName SubscriptionChange)"
LIST = re.compile(r'\* LIST \(([^)]*)\) "/" "([^"]*)"(?: \("OLDNAME" \("([^"]*)"\)\))?')
STATUS = re.compile(r'\* STATUS "([^"]*)" \((.*)\)')


def uids_of(text):
    return {u for r in text.split(",") for u in range(int(r.split(":")[0]), int(r.split(":")[-1]) + 1)}


def items_of(text):
    return dict(zip(text.split()[::2], map(int, text.split()[1::2])))


class Copy:
    """INBOX's flags by UID, the counters of all other mailboxes, and the subscriptions."""

    def __init__(self):
        self.flags, self.folders, self.subscribed = {}, {}, set()

    def state(self):
        """A folder that has never had a message is known by its name alone."""
        return self.flags, {name: items if items.get("UIDNEXT", 1) > 1 else {} for name, items in self.folders.items()}, self.subscribed

    def take(self, responses):
        for r in (r.decode() for r in responses):
            assert "NOTIFICATIONOVERFLOW" not in r and not r.startswith("* BYE"), r
            if m := re.fullmatch(r"\* VANISHED (\(EARLIER\) )?(.*)", r):
                for uid in uids_of(m[2]):
                    self.flags.pop(uid, None)
            elif m := re.match(r"\* \d+ FETCH \(UID (\d+) FLAGS \(([^)]*)\)", r):
                self.flags[int(m[1])] = set(m[2].split()) - {"\\Recent"}
            elif (m := STATUS.fullmatch(r)) and m[1] != "INBOX":
                self.folders.setdefault(m[1], {}).update(items_of(m[2]))
            elif m := LIST.fullmatch(r):
                self.take_list(m[1].split(), m[2], m[3])
        return self

    def take_list(self, attributes, name, old):
        for moved in [n for n in self.folders if old and (n + "/").startswith(old + "/")]:
            self.folders[name + moved[len(old):]] = self.folders.pop(moved)
        if "\\NonExistent" in attributes:
            self.folders.pop(name, None)
        elif "\\Noselect" not in attributes and name != "INBOX":
            self.folders.setdefault(name, {})
        (self.subscribed.add if "\\Subscribed" in attributes else self.subscribed.discard)(name)


def truth(c):
    """c has INBOX selected."""
    c.must("NOOP")
    copy = Copy().take(r for r in c.must("UID FETCH 1:* (FLAGS)"))
    copy.take(c.must('LIST "" * RETURN (STATUS (MESSAGES UIDNEXT UIDVALIDITY UNSEEN HIGHESTMODSEQ))'))
    return copy.take(c.must('LIST (SUBSCRIBED) "" *'))


class Notified(Copy):
    """It sends no command after its NOTIFY."""

    def __init__(self, c):
        super().__init__()
        self.c = c
        c.must("ENABLE QRESYNC")
        c.must("SELECT INBOX")
        self.take(c.must(f"NOTIFY SET STATUS (selected (MessageNew (FLAGS) MessageExpunge FlagChange)) (personal {EVENTS})"))
        self.take(c.must("UID FETCH 1:* (FLAGS)") + c.must('LIST (SUBSCRIBED) "" *'))

    def must_become(self, wanted, seconds=60):
        deadline = time.monotonic() + seconds
        while self.state() != wanted.state():
            self.c.sock.settimeout(max(deadline - time.monotonic(), 0.1))
            try:
                self.take([self.c.response()])
            except socket.timeout:
                raise AssertionError(f"the client has\n{self.state()}\nand the server\n{wanted.state()}") from None


class Resynced(Copy):
    """It comes and goes, and keeps its HIGHESTMODSEQ by the rules of RFC 7162, 6."""

    validity, modseq = 1, 1

    def command(self, c, text):
        status, tagged, untagged = c.ask(text)
        self.take(untagged)
        for r in [u.decode() for u in untagged] + [tagged]:
            if m := re.search(r"\[HIGHESTMODSEQ (\d+)\]", r):
                self.modseq = int(m[1])
            elif m := re.search(r" MODSEQ \((\d+)\)", r):
                self.modseq = max(self.modseq, int(m[1]))
            elif m := re.search(r"\[UIDVALIDITY (\d+)\]", r):
                self.validity = int(m[1])
        return status

    def connect(self, c):
        c.must("ENABLE QRESYNC")
        if self.validity == 1:
            self.command(c, "EXAMINE INBOX")
            self.modseq = 1
        assert self.command(c, f"SELECT INBOX (QRESYNC ({self.validity} {self.modseq}))") == "OK"
        return c


def change(c, rng):
    """One command of a session that has INBOX selected. It may be refused."""
    def name():
        return "/".join(rng.choice("abc") for _ in range(rng.choice([1, 1, 2])))

    uids = f"{rng.randint(1, 12)},{rng.randint(1, 40)},*"
    flag = rng.choice(["\\Seen", "\\Flagged", "\\Deleted", "k1", "k2"])
    append = b"APPEND %s {%d+}\r\n%s"
    return c.ask(rng.choice([
        append % (b"INBOX", len(MAIL), MAIL), append % (b"INBOX", len(MAIL), MAIL), append % (name().encode(), len(MAIL), MAIL),
        f"UID STORE {uids} +FLAGS ({flag})", f"UID STORE {uids} -FLAGS ({flag})", "EXPUNGE", f"UID MOVE {rng.randint(1, 40)} {name()}",
        f"UID COPY {uids} {name()}", f"CREATE {name()}", f"DELETE {name()}", f"RENAME {name()} {name()}",
        f"{rng.choice(['', 'UN'])}SUBSCRIBE {name()}"]))[0]
