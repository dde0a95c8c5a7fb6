#!/usr/bin/env python3
"""One shard has no majority while the cluster has: nodes_queue.py.

`ctl queue stop` names that shard and still stops those behind it. All queue commands and `ctl trace` walk the shards in this way.
Mail that was accepted for that shard shows in `queue status`, `queue list`, the API and the metrics, until the shard is back."""
# Covers: deploy/admin/verbs/sending

import json
import re
import smtplib
import subprocess
import tempfile
import types
from concurrent.futures import ThreadPoolExecutor

import api
import pillarbox
from crash_disk import need
from nodes_groups import groups, wait_settled
from nodes_rig import SHARDS, Cluster, metrics
from polling import eventually

NEAR, FAR = "near@example.test", "far@example.test"


def ctl(c: Cluster, *words: str) -> subprocess.CompletedProcess:
    return subprocess.run([c.program, "ctl", "--data", c.data(1), *words], capture_output=True, text=True, timeout=120)


def gauge(c: Cluster, name: str) -> int:
    return int(re.findall(rf'(?m)^pillarbox_handoffs_{name}{{state="handoff"}} (\d+)$', metrics(c.host(1), c.base + 81))[0])


def begin_message(c: Cluster) -> smtplib.SMTP:
    """For a user of shard 2 and one of shard 1, up to its data."""
    for user, shard in (NEAR, "2"), (FAR, "1"):
        c.ctl("user", "add", user, stdin="a long password\n")
        c.ctl("account", "move", user, "--to-shard", shard)
    client = smtplib.SMTP("127.0.0.1", c.frontends()[0].ports["smtp"], "client.test", timeout=120)
    client.ehlo()
    assert [client.mail("x@outside.test")[0], client.rcpt(NEAR)[0], client.rcpt(FAR)[0]] == [250] * 3
    return client


def ctl_must_show_the_handoff(c: Cluster) -> None:
    status, listed = ctl(c, "queue", "status", "--json"), ctl(c, "queue", "list")
    for done in status, listed:
        assert done.returncode == 1 and "in shard 1: the shard has no leader" in done.stderr, done
    counts = json.loads(status.stdout)
    assert (counts["handoff"], counts["ready"], counts["oldest"], counts["missing_shards"]) == (1, 0, None, [{"shard": 1}]), counts
    assert re.search(rf" handoff +x@outside.test +{FAR} +shard 1 has not accepted the message yet\n", listed.stdout), listed
    eventually(lambda: gauge(c, "waiting") == 1 and gauge(c, "oldest_seconds") > 0, "the gauges")


def api_must_show_the_handoff(c: Cluster, token: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        node = types.SimpleNamespace(program=c.program, folder=folder, settings={"data_dir": c.data(1)}, environment={}, processes=[])
        server = api.Api(node).launch()
        try:
            page = server.wait_ready().client(token).get("/queue")
            assert server.client(token).get("/trace")["incomplete"] and server.client(token).get("/trace/period")["incomplete"]
        finally:
            server.stop()
    assert page["incomplete"] and [(p["to"], p["state"]) for p in page["items"]] == [([FAR], "handoff")], page
    assert "shard" not in json.dumps(page), page


def the_first_shard_is_lost(c: Cluster) -> None:
    c.ctl("cluster", "replicas", "1")
    wait_settled(c)
    for shard in range(1, SHARDS + 1):
        source, = groups(c)[shard]
        target = 3 if shard == 1 else 1
        if source != target:
            c.ctl("shard", "move", str(shard), str(source), str(target))
    wait_settled(c)
    token = json.loads(c.ctl("token", "add", "customer", "--role", "domain", "--scope", "example.test", "--json"))["token"]
    with begin_message(c) as client:
        c.kill([3])
        assert client.data("Subject: stuck\r\n\r\nHello.\r\n")[0] == 250
    eventually(lambda: "down" in ctl(c, "node", "list").stdout, "node 3 to count as down")
    with ThreadPoolExecutor() as pool:  # each waits for the shard's leader
        stopping = pool.submit(ctl, c, "queue", "stop")
        ctl_must_show_the_handoff(c)
        api_must_show_the_handoff(c, token)
    stop = stopping.result()
    assert stop.returncode == 1 and "in shard 1: the shard has no leader" in stop.stderr and "is the node running" not in stop.stderr, stop
    c.run("start-node", "3")
    eventually(lambda: gauge(c, "waiting") == 0, "the delivery")
    status = json.loads(c.ctl("queue", "status", "--json"))
    assert {s["shard"] for s in status["stopped_shards"]} >= set(range(2, SHARDS + 1)), status


if __name__ == "__main__":
    need("mount")
    cluster = Cluster(pillarbox.binary(), frontends=1)
    cluster.tell(1, lambda: the_first_shard_is_lost(cluster))
