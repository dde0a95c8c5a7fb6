#!/usr/bin/env python3
"""kill -9 of leaders and frontends while a large list is expanded: lists_kill9.py [MEMBERS].

Every tenth member forwards and keeps a copy. Each mailbox must have each message once, and each forward must leave."""
# Covers: frontend/relay/lists

import collections
import json
import smtplib
import sys

from list_case import aliases_table, users_table
from polling import eventually
from queue_rig import WAIT_S, QueueRig
from wire import Imap

LIST = "all@list.test"
WATCHED = 8


class Kills(QueueRig):
    def __init__(self, members):
        super().__init__({})
        self.members = [f"m{n}@list.test" for n in range(members)]
        self.homes = {member: member.replace("list.test", "remote.test") for member in self.members[::10]}
        self.sent = 0

    def create(self):
        self.cluster.ctl("domain", "add", "list.test")
        self.cluster.ctl("account", "import", "-", stdin=users_table(self.members))
        half = len(self.members) // 2
        aliases = {LIST: ["inner@list.test", *self.members[half:]], "inner@list.test": self.members[:half + 10]}
        forwards = {member: [member, home] for member, home in self.homes.items()}
        self.cluster.ctl("account", "import", "-", "--format", "virtual", stdin=aliases_table(aliases | forwards))

    def interrupt(self, nodes, frontends):
        """Sends a message, and kills the processes when the first members have it."""
        door = self.cluster.status()["frontends"][0]
        watchers = [Imap(door["imap"]) for _ in range(WATCHED)]
        for watcher, member in zip(watchers, self.members[len(self.members) // 2:]):
            watcher.login(member, "pw")
        self.sent += 1
        with smtplib.SMTP("127.0.0.1", door["smtp"], "client.example.test", WAIT_S) as client:
            client.sendmail("a@senders.test", [LIST], f"From: a@senders.test\r\nSubject: {self.sent}\r\n\r\nHello.\r\n")
        arrived = b"MESSAGES %d" % self.sent
        eventually(lambda: any(arrived in b"".join(w.must("STATUS INBOX (MESSAGES)")) for w in watchers), "the first copies", pause_s=0.001)
        self.kill(nodes, frontends)
        print(f"killed when {len(self.forwarded())} of {len(self.homes)} forwards had left")
        for watcher in watchers:
            watcher.close()
        self.restart()
        eventually(lambda: len(self.forwarded()) == len(self.homes) and not self.queued(), "all forwards to leave", pause_s=0.5)
        stored = json.loads(self.cluster.ctl("user", "list", "list.test", "--usage", "--json"))
        counts = collections.Counter(row["used_messages"] for row in stored)
        assert counts == {self.sent: len(self.members)}, counts
        assert self.forwarded().keys() == set(self.homes.values())
        doubled = sum(self.forwarded().values()) - len(self.homes)
        print(f"{len(self.members)} mailboxes have the message once; {doubled} forwards left twice")
        assert frontends or not doubled  # Only a relay that dies after its final dot may repeat a forward.

    def forwarded(self):
        return collections.Counter(to for m in list(self.sink.messages) if b"Subject: %d\r\n" % self.sent in m.data for to in m.recipients)

    def busiest(self):
        return [max(self.cluster.status()["nodes"], key=lambda node: node["leads"])]

    def a_leader_dies(self):
        self.interrupt(self.busiest(), [])

    def a_leader_and_all_frontends_die(self):
        self.interrupt(self.busiest(), self.cluster.status()["frontends"])


if __name__ == "__main__":
    rig = Kills(int(sys.argv[1]) if len(sys.argv) > 1 else 10_000)
    rig.tell(rig.create, rig.a_leader_dies, rig.a_leader_and_all_frontends_die)
