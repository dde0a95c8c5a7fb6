#!/usr/bin/env python3
"""kill -9 of storage leaders and frontends while messages leave for a recording sink: queue_kill9.py [MESSAGES].

No message may be lost. Kills of storage leaders alone may double none. A message may come twice only if its first copy ended as the
frontend that sent it was killed, and one kill may double only as many as proto/mail/queue_lease.h lets a relay leave unreported."""
# Covers: frontend/relay/** storage/queue storage/scheduler

import contextlib
import os
import sys
from collections import Counter

import timing
from nodes_rig import SHARDS
from polling import eventually
from queue_rig import QueueRig

MESSAGES = 6000
ROUNDS = 5
CONNECTIONS = 20
UNREPORTED_MAX = 64  # of a shard
WINDOW_S = 2  # from a final dot to the commit of its report


def is_connected(pid: int, port: int) -> bool:
    """Whether the process has a connection to this port of 127.0.0.1."""
    with open("/proc/net/tcp") as table:
        sockets = {f"socket:[{row[9]}]" for row in map(str.split, table) if row[2] == f"0100007F:{port:04X}"}
    for fd in os.scandir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            if os.readlink(fd.path) in sockets:
                return True
    return False


class Kills(QueueRig):
    def __init__(self, mails: int) -> None:
        super().__init__({"relay.site_connections_max": str(CONNECTIONS)})
        self.round_messages = mails // ROUNDS

    def senders(self, frontends: list[dict]) -> list[dict]:
        return eventually(lambda: [f for f in frontends if is_connected(f["pid"], self.sink.port)], "a frontend that sends", pause_s=0.01)

    def round(self, *, leader: bool = False, frontend: bool = False) -> float:
        """Kills in the middle of the flow, and returns when it did. The dead return once the others have taken the rest of the messages."""
        status = self.cluster.status()
        nodes = [max(status["nodes"], key=lambda node: node["leads"])] if leader else []
        arrived = max(len(self.sink.messages), len(self.acknowledged))
        with self.submitting(self.round_messages):
            self.wait_arrived(arrived + self.round_messages // 3)
            frontends = self.senders(status["frontends"]) if frontend else []
            killed_at = self.kill(nodes, frontends)
            if frontends == status["frontends"]:  # the site was just changing its owner
                self.restart()
        self.restart()
        return killed_at

    def leaders_die(self) -> None:
        self.round(leader=True)
        self.round(leader=True)
        self.drain_exactly_once()
        assert not self.in_doubt, "sessions ended, though no frontend was killed"

    def frontends_die(self) -> None:
        kills = [self.round(frontend=True), self.round(frontend=True), self.round(frontend=True, leader=True)]
        doubled: Counter[float] = Counter()
        widest_s = 0.0
        for recipient, copies in self.drain().items():
            for first, second in zip(copies, copies[1:]):
                kill = next((at for at in kills if first.begun < at < second.begun), None)
                assert kill, f"{recipient} is doubled without a kill between its copies: {copies}, kills {kills}"
                timing.assert_below(abs(kill - first.ended), WINDOW_S, f"the report for {recipient}")
                doubled[kill] += 1
                widest_s = max(widest_s, kill - first.ended)
        print(f"{len(self.acknowledged)} letters acknowledged, none lost. Doubled by each kill of a frontend: {[doubled[kill] for kill in kills]}; "
              f"their first copies ended at most {widest_s * 1000:.0f} ms before it")
        assert all(count <= CONNECTIONS + SHARDS * UNREPORTED_MAX for count in doubled.values())


if __name__ == "__main__":
    rig = Kills(int(sys.argv[1]) if len(sys.argv) > 1 else MESSAGES)
    rig.tell(rig.leaders_die, rig.frontends_die)
