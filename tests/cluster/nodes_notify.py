#!/usr/bin/env python3
"""NOTIFY and QRESYNC behind two frontends: nodes_notify.py.

One frontend changes an account. Clients of the other must end with all of it, though the leader is killed and the account moves."""
# Covers: frontend/imap/notify

import json
import random

import mirror
import pillarbox
from nodes_rig import SHARDS, Cluster
from wire import Imap

USER = f"u0001@{pillarbox.DOMAIN}"


def main() -> None:
    c = Cluster(pillarbox.binary())
    rng = random.Random(3)
    resynced = mirror.Resynced()
    clients: dict = {}

    def login(frontend: int) -> Imap:
        client = Imap(clients["doors"][frontend].ports["imap"])
        client.login(USER, "pw")
        return client

    def changes_arrive(n: int = 25) -> None:
        for _ in range(n):
            mirror.change(clients["writer"], rng)
        wanted = mirror.truth(clients["writer"])
        clients["notified"].must_become(wanted, 60)
        resynced.connect(login(1)).close()
        assert resynced.flags == wanted.flags, (resynced.flags, wanted.flags)

    def shard() -> int:
        return json.loads(c.ctl("user", "show", USER, "--json"))["shard"]

    def without_faults() -> None:
        clients["doors"] = c.frontends()
        clients["writer"], clients["notified"] = login(0), mirror.Notified(login(1))
        clients["writer"].must("SELECT INBOX")
        changes_arrive()

    def the_account_moves() -> None:
        to = shard() % SHARDS + 1
        clients["writer"].must("CREATE before")
        c.ctl("account", "move", USER, "--to-shard", str(to))
        changes_arrive()
        assert shard() == to

    def its_leader_is_killed() -> None:
        leader = c.leader_of(USER)
        for _ in range(10):
            mirror.change(clients["writer"], rng)
        c.kill([leader])
        changes_arrive()

    c.tell(1, without_faults, the_account_moves, its_leader_is_killed)


if __name__ == "__main__":
    main()
