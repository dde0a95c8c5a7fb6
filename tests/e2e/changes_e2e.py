"""Sessions learn of changes from their own results and from hints, without reading them back, and miss none."""
# Covers: frontend/imap frontend/imap/selected frontend/imap/session frontend/backend storage/node/writer

import os
import random
import re
import socket
import struct
import threading
import time

import case
import pillarbox
import rpc_wire

MESSAGES = 24
FETCH = re.compile(rb"\* \d+ FETCH \(UID (\d+)(?: FLAGS \(([^)]*)\))? MODSEQ \((\d+)\)\)")
MAIL = b"Subject: a\r\n\r\nb\r\n"
BACKGROUND = 15  # reads and publishes of the server itself, beside one for each 100 ms


class Session:
    """A client with CONDSTORE, and what it has been told of each message."""

    def __init__(self, test, user):
        self.test = test
        self.c = test.wire_imap(user)
        self.c.must("ENABLE CONDSTORE")
        self.c.must("SELECT INBOX")
        self.flags, self.modseq, self.told = {}, {}, set()
        self.take(self.c.must("UID FETCH 1:* (FLAGS MODSEQ)"))

    def take(self, responses, asked=()):
        """asked: the messages that the command's own answer is about. It may repeat what is known."""
        asked = set(asked)
        for m in filter(None, map(FETCH.fullmatch, responses)):
            uid, modseq = int(m[1]), int(m[3])
            self.test.assertGreaterEqual(modseq, self.modseq.get(uid, 0), m[0])
            self.modseq[uid] = modseq
            if m[2] is not None:
                self.flags[uid] = set(m[2].decode().split()) - {"\\Recent"}
            if uid in asked:
                asked.remove(uid)
            else:
                self.test.assertNotIn((uid, modseq), self.told, m[0])
                self.told.add((uid, modseq))

    def begin(self, command):
        self.tag = self.c.tag()
        self.c.send(self.tag + b" " + command.encode() + b"\r\n")

    def finish(self):
        status, text, untagged = self.c.finish(self.tag)
        self.test.assertEqual("OK", status, text)
        return untagged

    def idle(self):
        self.begin("IDLE")
        while not self.c.response().startswith(b"+"):
            pass
        return self

    def read_to_flags(self, flags):
        while self.flags != flags:
            self.take([self.c.response()])


class Case(case.ServerCase):
    users = ()

    def account(self, name, messages=MESSAGES):
        user = self.new_user(name)
        c = self.wire_imap(user)
        c.must("CREATE Other")
        for _ in range(messages):
            c.append("INBOX", MAIL)
        return user

    def metric(self, name):
        return int(re.search(rf"^pillarbox_{name} (\d+)", self.server.get("/metrics")[1], re.M)[1])


class EachChangeOnce:
    def command(self, rng):
        """A command, the messages that its answer is about, and whether the client has to compute their flags."""
        first = rng.randint(1, MESSAGES - 1)
        uids = [first, first + 1] if rng.random() < 0.05 else [first]
        flag = rng.choice(["\\Seen", "\\Flagged", "\\Draft"] * 5 + [f"k{rng.randrange(20)}"])
        sign, named, how = rng.choice("+-"), ",".join(map(str, uids)), rng.random()
        if how < 0.06:
            return f"UID FETCH {named} (FLAGS MODSEQ)", uids, None
        if how < 0.12:
            return f"UID COPY {named} Other", [], None
        if how < 0.25:
            return f"UID STORE {named} {sign}FLAGS.SILENT ({flag})", uids, (sign, flag)
        return f"UID STORE {named} {sign}FLAGS ({flag})", uids, None

    def finish(self, s, command, uids, silent):
        untagged = s.finish()
        if silent is None:
            s.take(untagged, uids)
        for response in untagged if silent else ():
            m = FETCH.fullmatch(response)
            s.take([response], uids)
            if m and m[2] is None:
                (s.flags[int(m[1])].add if silent[0] == "+" else s.flags[int(m[1])].discard)(silent[1])
        if "STORE" in command:
            s.told.update((uid, s.modseq[uid]) for uid in uids)

    def test_sessions_that_change_flags_at_once_are_told_each_change_once_and_in_order(self):
        seed = int(os.environ.get("PB_SEED", "1"))
        rng = random.Random(seed)
        user = self.account("many")
        sessions = [Session(self, user) for _ in range(4)]
        watcher = Session(self, user).idle()
        for _ in range(25):
            for _ in range(12):
                running = [(s, *self.command(rng)) for s in rng.sample(sessions, rng.randint(1, len(sessions)))]
                for s, command, _, _ in running:
                    s.begin(command)
                for one in running:
                    self.finish(*one)
            truth = Session(self, user)
            truth.c.close()
            for s in sessions:
                s.take(s.c.must("NOOP"))
                self.assertEqual(truth.flags, s.flags, f"seed {seed}")
        watcher.read_to_flags(truth.flags)


class WithAllHints(EachChangeOnce, Case):
    pass


class BadHints(threading.Thread):
    """Between a frontend and its node. Loses hints, holds them back, and strips them to what older nodes send."""

    LOSE, PASS = 0.07, 1  # in place of a random number

    def __init__(self, node_port):
        super().__init__(daemon=True)
        self.node_port = node_port
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.spoilt = 0
        self.disposition = None  # of all hints instead of chance: PASS or LOSE

    def run(self):
        while True:
            try:
                with self.listener.accept()[0] as frontend, socket.create_connection(("127.0.0.1", self.node_port)) as node:
                    node.sendall(frontend.recv(rpc_wire.GREETING_BYTES, socket.MSG_WAITALL))
                    self.carry(node, frontend)
            except OSError:
                if self.listener.fileno() < 0:
                    return

    def carry(self, node, frontend):
        rng, messages, held = random.Random(7), rpc_wire.Messages(), b""
        while octets := node.recv(65536):
            greeting, hints = messages.feed(octets)
            frontend.sendall(greeting)
            for message in hints:
                hint = message.frame
                is_change = struct.unpack_from("<Q", hint, 24)[0] != 0
                how = (self.disposition or rng.random()) if is_change else self.PASS
                self.spoilt += how < 0.1
                if how < 0.05:
                    message = message._replace(frame=hint[:36] + bytes(4) + hint[40:48] + bytes(4))
                elif how < 0.1:
                    continue
                held += bytes(message)
                if how > 0.7:
                    frontend.sendall(held)
                    held = b""


class WithBadHints(EachChangeOnce, Case):
    @classmethod
    def setUpClass(cls):
        cls.server = pillarbox.Server(split=True)
        cls.hints = BadHints(int(cls.server.events.rsplit(":", 1)[1]))
        cls.addClassCleanup(cls.hints.listener.close)
        cls.hints.start()
        url = f"tcp://127.0.0.1:{cls.hints.listener.getsockname()[1]}"
        cls.server.settings.update({"frontend.events": url, "cluster.events_address": url})
        cls.server.start()
        cls.server.add_domain()

    def tearDown(self):
        self.hints.disposition = None
        self.assertGreater(self.hints.spoilt, 0)

    def test_a_hint_does_not_take_back_what_a_fetch_has_told(self):
        self.hints.disposition = BadHints.PASS
        user = self.account("behind", 1)
        reader, writer, watcher = Session(self, user), Session(self, user), Session(self, user).idle()
        writer.c.must("STORE 1 FLAGS (\\Draft)")
        watcher.read_to_flags({1: {"\\Draft"}})
        reader.take(reader.c.must("NOOP"))
        writer.c.must("STORE 1 FLAGS (\\Seen)")
        watcher.read_to_flags({1: {"\\Seen"}})
        self.hints.disposition = BadHints.LOSE
        writer.c.must("STORE 1 FLAGS (\\Flagged)")
        reader.take(reader.c.must("UID FETCH 1 (FLAGS MODSEQ)"), [1])
        self.assertEqual({1: {"\\Flagged"}}, reader.flags)
        watcher.read_to_flags(reader.flags)


class NothingIsReadBack(Case):
    def counts(self):
        return self.metric("storage_read_seconds_count"), time.monotonic()

    def expect_cheap(self, before):
        reads, seconds = (b - a for a, b in zip(before, self.counts()))
        self.assertLess(reads, BACKGROUND + seconds * 10)

    def test_stores_of_three_sessions_and_their_watcher(self):
        user = self.account("stores")
        sessions = [Session(self, user) for _ in range(3)]
        watcher = Session(self, user).idle()
        before = self.counts()
        for i in range(20 * MESSAGES + 5):
            s, uid = sessions[i % 3], i % MESSAGES + 1
            s.take(s.c.must(f"UID STORE {uid} {'+-'[i // MESSAGES % 2]}FLAGS (\\Seen)"), [uid])
        watcher.read_to_flags({uid: {"\\Seen"} if uid <= 5 else set() for uid in watcher.flags})
        self.expect_cheap(before)

    def test_silent_stores(self):
        s = Session(self, self.account("silent"))
        before = self.counts()
        for i in range(200):
            answer, = s.c.must(f"UID STORE 1 {'+-'[i % 2]}FLAGS.SILENT (\\Seen)")
            self.assertNotIn(b"FLAGS", answer)
        self.expect_cheap(before)

    def test_append_copy_and_move_to_another_mailbox(self):
        s = Session(self, self.account("moves", 100))
        before = self.counts()
        for _ in range(100):
            self.assertEqual([], s.c.append("Other", MAIL))
            self.assertEqual([], s.c.must("COPY 1 Other"))
        self.expect_cheap(before)
        before = self.counts()
        for _ in range(100):
            self.assertEqual([b"* 1 EXPUNGE"], s.c.must("MOVE 1 Other")[1:])
        self.expect_cheap(before)

    def test_highestmodseq_does_not_follow_other_mailboxes(self):
        user = self.account("highest", 1)
        c = self.wire_imap(user, "INBOX")
        for _ in range(100):
            c.append("Other", MAIL)
        told = re.search(rb"HIGHESTMODSEQ (\d+)", b" ".join(c.must("FETCH 1 MODSEQ")))[1]
        self.assertIn(b"HIGHESTMODSEQ %s)" % told, self.wire_imap(user).must("STATUS INBOX (HIGHESTMODSEQ)")[0])


class Publishing(Case):
    def test_writes_share_a_publish_though_each_is_read_at_once(self):
        c = self.wire_imap(self.new_user("reads"))
        before, began = self.metric("store_publishes_total"), time.monotonic()
        for n in range(1, 301):
            c.append("INBOX", MAIL)
            self.assertIn(b"(MESSAGES %d)" % n, c.must("STATUS INBOX (MESSAGES)")[0])
        most = BACKGROUND + (time.monotonic() - began)  # A second without a commit causes one.
        self.assertLess(self.metric("store_publishes_total") - before, most)


if __name__ == "__main__":
    case.main()
