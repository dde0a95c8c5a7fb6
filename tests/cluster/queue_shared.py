#!/usr/bin/env python3
"""What must hold over two frontends that share one queue: a site's limit on connections, and mail of an account that moves."""
# Covers: frontend/relay/** storage/scheduler

import re

from nodes_rig import SHARDS
from queue_rig import USERS, QueueRig
from remote import STALL, Rule, Stall

CONNECTIONS = 3


class Shared(QueueRig):
    def shard_of(self, user: str) -> int:
        shard, = re.findall(rf"^{user}\t.*\bshard=(\d+)", self.cluster.ctl("user", "list"), re.MULTILINE)
        return int(shard)

    def a_site_gets_no_more_connections_from_two_frontends(self) -> None:
        self.sink.rules = [Rule("dot", Stall(0.02))]
        with self.submitting(120):
            self.wait_arrived(120)
        self.drain_exactly_once()
        assert self.sink.open_most == CONNECTIONS, f"{self.sink.open_most} connections at once"

    def an_account_moves_while_its_messages_wait_for_their_replies(self) -> None:
        user = USERS[0]
        to = self.shard_of(user) % SHARDS + 1
        self.sink.rules = [Rule("RCPT", "451 4.2.0 later", nth=range(1, 11)), Rule("dot", STALL)]
        with self.submitting(60, [user] * 2):
            self.sink.wait(lambda: self.sink.stalled == CONNECTIONS, "every connection to wait for its reply")
        self.cluster.ctl("account", "move", user, "--to-shard", str(to))
        assert self.shard_of(user) == to
        assert len(self.queued()) == 60
        self.sink.rules = []
        self.sink.release()
        self.drain_exactly_once()


if __name__ == "__main__":
    rig = Shared({"relay.site_connections_max": str(CONNECTIONS)})
    rig.tell(rig.a_site_gets_no_more_connections_from_two_frontends, rig.an_account_moves_while_its_messages_wait_for_their_replies)
