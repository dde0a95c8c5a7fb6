#!/usr/bin/env python3
"""One shard has no majority while the cluster has: nodes_queue.py.

`ctl queue stop` names that shard and still stops those behind it. All queue commands and `ctl trace` walk the shards in this way."""
# Covers: deploy/program/verbs/sending

import json
import subprocess

import pillarbox
from crash_disk import need
from nodes_groups import groups, wait_settled
from nodes_rig import SHARDS, Cluster


def the_first_shard_is_lost(c: Cluster) -> None:
    c.ctl("cluster", "replicas", "1")
    wait_settled(c)
    for shard in range(1, SHARDS + 1):
        source, = groups(c)[shard]
        target = 3 if shard == 1 else 1
        if source != target:
            c.ctl("shard", "move", str(shard), str(source), str(target))
    wait_settled(c)
    c.kill([3])
    stop = subprocess.run([c.program, "ctl", "--data", c.data(1), "queue", "stop"], capture_output=True, text=True, timeout=120)
    assert stop.returncode == 1 and "in shard 1" in stop.stderr and "is the node running" not in stop.stderr, stop
    c.run("start-node", "3")
    status = json.loads(c.ctl("queue", "status", "--json"))
    assert {s["shard"] for s in status["stopped_shards"]} >= set(range(2, SHARDS + 1)), status


if __name__ == "__main__":
    need("mount")
    cluster = Cluster(pillarbox.binary(), frontends=1)
    cluster.tell(1, lambda: the_first_shard_is_lost(cluster))
