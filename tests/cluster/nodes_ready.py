#!/usr/bin/env python3
"""Ready means that the next node may stop, also while DNS is out of date: nodes_ready.py [STORY...]."""
# Covers: storage/node/cluster

import base64
import contextlib
import os
import shutil
import signal
import sys
import time

import older
import pillarbox
from crash_disk import skip
from kubernetes_api import ApiServer
from pods_rig import SHARDS, USERS, WAIT_S, Client, Frontend, Pods, enter_namespaces, get
from polling import eventually

SHARING = "pillarbox_shards_sharing_host"


def assert_votes(pod, asked):
    """The leaders count every voter as up, the pod among them."""
    node = int(next(line for line in asked.ctl("node", "list").splitlines() if pod.peer in line and "removed" not in line).split()[0])
    groups = asked.groups()
    assert len(groups) == SHARDS + 1, groups
    for group in groups:
        assert any(s["node"] == node and s["voter"] and not s["down"] for s in group["servers"]), group


def stays_ready(pods, seconds):
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        for pod in pods:
            assert pod.readyz()[0] == 200, f"{pod.name}: {pod.readyz()}"
        time.sleep(0.1)


def a_node_moves():
    """It comes back on another host, at an address that its name never gives. When it is ready the leader of all shards stops."""
    with Pods(3, **{"cluster.host": "one"}) as pods:
        a, b, c = pods.all
        pods.found()
        with Client(Frontend(pods).wait_ready()):
            c.stop()
            c.start(**{"cluster.host": "two", "cluster.zone": "east"})
            c.wait_ready()
            assert_votes(c, b)
            eventually(lambda: "zone=east\thost=two" in b.ctl("node", "list"), "its place is known")
            eventually(lambda: sum(p.metric(SHARING) or 0 for p in pods.all) == SHARDS + 1, "the shared host is told")
            pods.wait_all_up()
            a.stop()
            stays_ready([b, c], 1)


def all_are_evicted():
    """One after the other, as fast as a disruption budget allows. The names give an old address, none, and another node's."""
    with Pods(3) as pods:
        a, b, c = pods.all
        pods.found()
        with Client(Frontend(pods).wait_ready()):
            stale = {pod: pod.ip for pod in pods.all}
            for pod, wrong in ((c, lambda: c.ip), (b, lambda: None)):
                stale[pod] = wrong()
                pod.stop()
                pods.resolve(stale)
                pod.start()
                pod.wait_ready()
                assert_votes(pod, a)
            a.stop()
            a.start()
            stays_ready([b, c], 12)
            assert a.readyz()[0] == 503, "it knows no other node's address, and none knows its own"
            pods.resolve({a: b.ip, c: stale[c]})
            a.wait_ready()
            b.stop()
            stays_ready([a, c], 3)
            b.start()
            pods.resolve()
            b.wait_ready()
            for shard in range(SHARDS + 1):
                b.ctl("shard", "transfer", str(shard), "1")


def a_replica_is_copied():
    """The logs are short, so that a new replica lacks few entries but needs a copy."""
    with Pods(3) as pods:
        a, b, c = pods.all
        a.start(**{"cluster.start": "found", "storage.copy_rate": "256 KiB", "storage.sole_log": "1 MiB"})
        pods.resolve()
        a.wait_ready()
        a.ctl("domain", "add", pillarbox.DOMAIN)
        a.ctl("user", "add", USERS[0], stdin="password\n")
        frontend = Frontend(pods).wait_ready()
        for _ in range(100):
            frontend.deliver(USERS[0], base64.encodebytes(os.urandom(60000)).decode().replace("\n", "\r\n").strip())
        for pod in (b, c):
            pod.start()
            pods.resolve()
            a.ctl("node", "add", pod.peer)
        b.wait_unready("being copied")
        until = time.monotonic() + 10
        while time.monotonic() < until:
            assert (a.readyz()[0], b.readyz()[0], c.readyz()[0]) == (200, 503, 503), (a.readyz(), b.readyz(), c.readyz())
            time.sleep(0.2)
        a.stop()
        a.start(**{"storage.copy_rate": "100 MiB"})
        pods.resolve()
        for pod in pods.all:
            pod.wait_ready()
            assert_votes(pod, a)


def two_of_five_are_gone():
    """Then a node is drained and removed."""
    with Pods(5) as pods:
        a, b, c, d, e = pods.all
        pods.found()
        eventually(lambda: [sum(s["voter"] for s in g["servers"]) for g in a.groups()] == [5] * (SHARDS + 1), "five vote")
        with Client(Frontend(pods).wait_ready()):
            e.stop()
            stays_ready([a, b, c, d], 5)
            d.stop()
            for pod in (a, b, c):
                pod.wait_unready("no majority")
            d.start()
            for pod in (a, b, c, d):
                pod.wait_ready()
            a.ctl("node", "remove", "5", "--force")
            a.ctl("node", "drain", "4")
            stays_ready([a, b, c, d], 3)
            a.ctl("node", "remove", "4")
            d.wait_unready("removed")
            e.start()
            pods.resolve()
            e.wait_unready("removed")
            stays_ready([a, b, c], 3)
            assert e.readyz()[0] == 503


def a_hook_needs_no_names(pods, api, pod):
    """The hook learns that the other pods stay, though their names are gone."""
    api.status = 403
    pods.resolve({other: None for other in pods.all})
    hook = pods.launch("hook", "prestop", {"data_dir": pod.data, "cluster.peer_address": pod.peer}, None)
    assert hook.process.wait(WAIT_S) == 1 and "serves on" not in hook.log(), hook.log()
    pods.resolve()
    api.status = 200


def one_of_three_is_scaled_away():
    """A pod that is down closes a disruption budget itself. One that no longer exists does not."""
    with Pods(3, **{"cluster.statefulset": "storage"}) as pods, contextlib.closing(ApiServer(pods.folder, 3)) as api:
        a, b, c = pods.all
        pods.env = api.env
        pods.found()
        a_hook_needs_no_names(pods, api, c)
        c.stop()
        stays_ready([a, b], 12)
        for api.replicas, status in ((2, 503), (3, 200)):
            eventually(lambda: a.readyz()[0] == b.readyz()[0] == status, lambda: f"both answer {status}; the first answers {a.readyz()}")


def an_upgrade():
    """Older leaders reach a node by its name only."""
    program, why = older.build(8)
    if program is None:
        skip(why)
    with Pods(3) as pods:
        a, b, c = pods.all
        pods.found(program)
        eventually(lambda: [sum(s["voter"] for s in g["servers"]) for g in a.groups()] == [3] * (SHARDS + 1), "three vote")
        a.ctl("node", "zone", "3", "by-hand")
        with Client(Frontend(pods, program).wait_ready()):
            for pod in (c, b, a):
                pod.stop()
                pod.start(**{"cluster.zone": "reported", "cluster.host": pod.name})
                if pod is c:
                    c.wait_unready("does not reach")
                pods.resolve()
                pod.wait_ready()
                assert_votes(pod, pod)
        eventually(lambda: a.ctl("node", "list").count("host=storage-") == 3, "all report")
        assert a.ctl("node", "list").count("zone=reported") == 2 and "zone=by-hand" in a.ctl("node", "list")
        a.ctl("node", "zone", "3", "--unset")
        eventually(lambda: a.ctl("node", "list").count("zone=reported") == 3, "the reported zone counts")


def a_second_cluster():
    """The first node loses its data, and makes a cluster that has the domain but no users. In the end that is the only one."""
    with Pods(3) as pods:
        a, b, c = pods.all
        pods.found()
        running = Frontend(pods).wait_ready()
        a.stop()
        shutil.rmtree(a.data)
        a.start(**{"cluster.seeds": ""})
        pods.resolve()
        a.wait_ready()
        a.ctl("domain", "add", pillarbox.DOMAIN)
        for pod in (b, c):
            os.kill(pod.process.pid, signal.SIGSTOP)
        new = Frontend(pods)
        eventually(lambda: "frontend.undecided" in new.process.log(), "it has heard the first node")
        assert get("127.0.0.1", new.admin, "/readyz")[0] == 503
        for pod in (b, c):
            os.kill(pod.process.pid, signal.SIGCONT)
        for frontend in (new.wait_ready(), running):
            for user in USERS * 3:
                frontend.deliver(user)
        b.stop()
        c.stop()
        a.ctl("user", "add", "only@" + pillarbox.DOMAIN, stdin="password\n")
        eventually(lambda: running.process.log().count('"frontend.ready"') == 2, "it starts again")
        running.wait_ready().deliver("only@" + pillarbox.DOMAIN)


if __name__ == "__main__":
    enter_namespaces()
    stories = {f.__name__: f for f in (a_node_moves, all_are_evicted, a_replica_is_copied, two_of_five_are_gone, one_of_three_is_scaled_away,
                                       a_second_cluster, an_upgrade)}
    for name in sys.argv[1:] or stories:
        begun = time.monotonic()
        stories[name]()
        print(f"{name}: {time.monotonic() - begun:.1f} s", flush=True)
