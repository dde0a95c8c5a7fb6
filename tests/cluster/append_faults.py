#!/usr/bin/env python3
"""MULTIAPPEND and REPLACE on three nodes and two frontends, while leaders and a frontend are killed.

    append_faults.py [MESSAGES]     of the largest MULTIAPPEND; 1,000 is the most that a command may have
"""
# Covers: frontend/imap/append

import re
import sys
import threading

import pillarbox
from nodes_rig import Cluster
from polling import eventually
from wire import Imap

USER = "u0001@example.test"
MESSAGES_MAX = 1000
BATCH = 5


def literals(subjects: list[str]) -> bytes:
    messages = [f"Subject: {s}\r\n\r\ntext\r\n".encode() for s in subjects]
    return b" ".join(b"{%d+}\r\n%s" % (len(m), m) for m in messages)


class Story:
    def __init__(self, cluster: Cluster, most: int) -> None:
        self.cluster, self.most = cluster, most

    def session(self, frontend: int) -> Imap:
        c = Imap(self.cluster.frontends()[frontend].ports["imap"], timeout=200)
        c.login(USER, "pw")
        eventually(lambda: b" MULTIAPPEND" in c.must("CAPABILITY")[0], "the capability")
        return c

    @staticmethod
    def subjects(c: Imap, mailbox: str) -> list[str]:
        c.must(f"EXAMINE {mailbox}")
        return re.findall(r"Subject: (\S+)", b"".join(c.must("UID FETCH 1:* BODY.PEEK[]")).decode())

    def kill_each_node(self) -> None:
        """One of them leads the account's shard."""
        for node in (1, 2, 3):
            self.cluster.kill([node])
            self.cluster.run("start-node", str(node))
            self.cluster.wait_settled()

    def the_largest_command(self) -> None:
        c, sent = self.session(0), [str(i) for i in range(self.most)]
        if self.most == MESSAGES_MAX:
            assert "[LIMIT]" in c.ask(b"APPEND Archive " + literals(sent + ["more"]))[1]
        assert f" 1:{self.most}]" in c.ask(b"APPEND Archive " + literals(sent))[1]
        assert self.subjects(self.session(1), "Archive") == sent

    def leaders_die_under_load(self) -> None:
        """A client's commands all succeed, and another frontend never shows a part of one."""
        waiting, writer, reader, stop = self.session(0), self.session(0), self.session(1), threading.Event()
        waiting.send(b"a APPEND Sent %s {1}\r\n" % literals(["early", "too"]))
        assert waiting.line().startswith(b"+")
        writer.must(b"APPEND Drafts " + literals(["first"]))
        writer.must("SELECT Drafts")
        sent, faults = [], []

        def write() -> None:
            batch = [str(len(sent) + i) for i in range(BATCH)]
            writer.must(b"APPEND INBOX " + literals(batch))
            sent.extend(batch)
            writer.must(b"REPLACE 1 Drafts " + literals(batch[-1:]))

        def read() -> None:
            counts = [int(re.search(rb"MESSAGES (\d+)", reader.must(f"STATUS {name} (MESSAGES)")[0])[1]) for name in ("INBOX", "Drafts")]
            assert counts[0] % BATCH == 0 and counts[1] == 1, counts

        def repeat(step) -> None:
            try:
                while not stop.wait(0.01):
                    step()
            except Exception as e:  # noqa: BLE001  (whatever it is, the test says so)
                faults.append(e)

        threads = [threading.Thread(target=repeat, args=(step,), daemon=True) for step in (write, read)]
        for t in threads:
            t.start()
        self.kill_each_node()
        stop.set()
        for t in threads:
            t.join()
        assert sent and not faults, faults
        assert (self.subjects(reader, "INBOX"), self.subjects(reader, "Drafts"), self.subjects(reader, "Sent")) == (sent, sent[-1:], [])
        waiting.send(b"x\r\n")
        assert " 1:3]" in waiting.finish(b"a")[1]

    def a_frontend_dies(self) -> None:
        c = self.session(0)
        c.send(b"a APPEND Trash %s {1}\r\n" % literals(["one", "two"]))
        assert c.line().startswith(b"+")
        other = self.session(1)
        self.cluster.run("kill-frontend", "1")
        assert self.subjects(other, "Trash") == []
        self.cluster.run("stop")
        self.cluster.check()


if __name__ == "__main__":
    story = Story(Cluster(pillarbox.binary()), int(sys.argv[1]) if len(sys.argv) > 1 else MESSAGES_MAX)
    story.cluster.tell(1, story.the_largest_command, story.leaders_die_under_load, story.a_frontend_dies)
