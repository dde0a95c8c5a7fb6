#!/usr/bin/env python3
"""The directory has no majority while the accounts' shards have: shares_directory.py.

Open sessions go on listing their folders and opening shares. A list that would lack known shares fails."""
# Covers: frontend/backend

import time

import pillarbox
from crash_disk import need
from nodes_groups import DIRECTORY, groups, wait_settled
from nodes_rig import SHARDS, Cluster
from wire import Imap

OWNER, GUEST, LATE, PLAIN = (f"u{n:04}@example.test" for n in range(1, 5))
STRANGER = "stranger@other.test"
SETTINGS_KEEP_S = 2


def voters(c: Cluster) -> dict[int, set[int]]:
    return {shard: {node for node, role in nodes.items() if role == "voter"} for shard, nodes in groups(c).items()}


def accounts_to_node_2(c: Cluster) -> None:
    """Only a shard that was moved by hand stays, so one that is there already goes away first. A move is refused if the planner was faster."""
    c.ctl("cluster", "replicas", "1")
    pinned = set()
    for _ in range(3 * SHARDS):
        wait_settled(c)
        found = voters(c)
        left = [shard for shard in range(1, SHARDS + 1) if shard not in pinned or found[shard] != {2}]
        left += [DIRECTORY] * (found[DIRECTORY] == {2})
        if not left:
            return
        for shard in left:
            source = min(found[shard])
            if c.run("ctl", "--", "shard", "move", str(shard), str(source), "3" if source == 2 else "2", check=False).returncode == 0:
                pinned.add(shard)
    raise AssertionError(groups(c))


def the_directory_is_lost(c: Cluster) -> None:
    accounts_to_node_2(c)
    c.ctl("domain", "add", "other.test", "--no-dkim")
    c.ctl("user", "add", STRANGER, stdin="pw\n")
    c.ctl("share", "add", OWNER, GUEST, "Sent")
    port = c.frontends()[0].ports["imap"]
    sessions = {user: Imap(port, timeout=120) for user in (GUEST, LATE, PLAIN, STRANGER)}
    for user, session in sessions.items():
        session.login(user, "pw")
    before = {user: sessions[user].must('LIST "" *') for user in (GUEST, LATE, PLAIN)}
    assert len(before[GUEST]) > len(before[PLAIN]), before
    c.ctl("share", "add", PLAIN, LATE, "Sent")
    c.kill([1, 3])
    time.sleep(SETTINGS_KEEP_S)
    for user in GUEST, PLAIN:
        assert sessions[user].must('LIST "" *') == before[user], user
    assert sessions[STRANGER].must('LIST "" *') == before[PLAIN]
    sessions[GUEST].must(f'SELECT "Other Users/{OWNER}/Sent"')
    status, text = sessions[LATE].ask('LIST "" *')[:2]
    assert status == "NO" and "[UNAVAILABLE]" in text, (status, text)


if __name__ == "__main__":
    need("mount")
    cluster = Cluster(pillarbox.binary(), frontends=1, settings=["frontend.rpc_timeout=5 s"])
    cluster.tell(4, lambda: the_directory_is_lost(cluster))
