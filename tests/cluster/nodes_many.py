#!/usr/bin/env python3
"""Nodes without a replica of the directory, several on a host, and more than 16 of them.

    nodes_many.py [STORY] [NODES]

few: five nodes, of which three have the directory. grows: a cluster of the older program is upgraded while it takes mail, and grows
to NODES (18). traffic: the idle nodes' bytes for maps and tables with 6 and with NODES (24) nodes. table: a node table of NODES (1,024) rows.
"""
# Covers: storage/node/gossip

import contextlib
import imaplib
import json
import os
import re
import smtplib
import socket
import sys
import threading
import time

import older
from nodes_auto import USER, fill, site
from nodes_rig import metrics
from polling import eventually

THREADS_MAX = 57


def metric(node, name):
    with contextlib.suppress(OSError):
        return sum(float(v) for v in re.findall(rf"^{name}(?:{{.*}})? (\S+)", metrics("127.0.0.1", node.admin), re.M))
    return 0


def listed(node, *words):
    return json.loads(node.ctl(*words, "--json", check=False).stdout or "[]")


def groups(node):
    """The members of each shard's group, once all are settled."""
    r = node.ctl("shard", "status", "--json", check=False)
    return [{str(s["node"]) for s in shard["servers"]} for shard in json.loads(r.stdout)] if r.returncode == 0 else []


def agree(nodes):
    eventually(lambda: len(found := {metric(n, "pillarbox_tables_version") for n in nodes}) == 1 and 0 not in found, "the same tables")


def found(s, **keys):
    first = s.nodes[0]
    first.start(**{"start": "found", **keys})
    eventually(lambda: first.ctl("cluster", "replicas", "3", check=False).returncode == 0, "the level")
    return first


def few():
    with site(nodes=5, seeds=1) as s:
        a, b, c, d, e = s.nodes
        found(s, host="one")
        a.ctl("cluster", "directory", "3")
        b.start(host="two"), c.start(host="three")
        s.whole(a, b, c)
        a.ctl("shard", "transfer", "0", "1")  # the pin keeps the directory where it is
        d.start(host="one")
        eventually(lambda: os.path.exists(d.data + "/node.tables"), "the tables' file")

        # A node joins through one that has no directory, and takes the machine's name as its host.
        e.start(start="wait", seeds=d.rpc, peer_listen=e.peer.replace("127.0.0.1", "0.0.0.0"), peer_address=e.peer)
        assert d.ctl("node", "add", e.peer).stdout == "5\n"
        fill(d)
        host = socket.gethostname() if socket.gethostname() != "localhost" else None
        e.serves()
        hosts = {n.id(): name for n, name in zip(s.nodes, ("one", "two", "three", "one", host))}
        eventually(lambda: {str(n["node"]): n.get("host") for n in listed(e, "node", "list")} == hosts, "all hosts")
        eventually(lambda: (held := groups(e)) and all(len(g) == 3 and not {a.id(), d.id()} <= g for g in held), "replicas on three hosts")
        if a.id() in groups(e)[1]:
            e.ctl("shard", "move", "1", a.id(), d.id())
        a.says("replica.left", '"shard":1')
        eventually(lambda: groups(e), "the groups settle")
        holders = groups(e)[0]
        kept, lost = [n for n in s.nodes if n.id() not in holders]
        assert USER in kept.ctl("user", "list").stdout and f"level    {older.CURRENT_LEVEL} " in kept.ctl("cluster", "status", check=False).stdout
        eventually(lambda: kept.ready() and lost.ready(), "they are ready")
        agree(s.nodes)

        # Without the directory one starts from its file, and the other gets the tables from it.
        for n in s.nodes:
            n.process.kill()
        assert kept.ctl("check").returncode == 0
        for node, lacks in (kept, "no directory"), (a, "no data of shard 1"):
            refusal = node.ctl("cluster", "recover", "--lost", ",".join(n.id() for n in s.nodes if n is not node), check=False)
            assert refusal.returncode == 1 and lacks in refusal.stderr, refusal
        with open(lost.data + "/node.tables", "r+b") as f:
            f.seek(60)
            f.write(b"damage")
        lost.start(start="wait")
        lost.says("node.tables_file")
        lost.serves()
        assert not lost.states() and not lost.ready()
        kept.start(start="wait")
        wanted = {n.id(): "down" if n.id() in holders else "member" for n in s.nodes}
        eventually(lambda: lost.states() == wanted == kept.states(), "both know all nodes")
        a.start(start="wait")  # the refusal has left it a member
        eventually(lambda: kept.states()[a.id()] == "member", "it is back")


class Sender(threading.Thread):
    """Delivers all the time. Nothing may be refused."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.sent, self.ends, self.failure = port, 0, False, None
        self.start()

    def run(self):
        try:
            with smtplib.LMTP("127.0.0.1", self.port, "client.example.test", timeout=120) as door:
                while not self.ends:
                    door.sendmail("someone@remote.test", [USER], f"Subject: {self.sent}\r\n\r\nHello.\r\n")
                    self.sent += 1
                    time.sleep(0.1)
        except (OSError, smtplib.SMTPException) as e:
            self.failure = e

    def end(self):
        self.ends = True
        self.join()
        assert self.failure is None and self.sent > 0, self.failure


def grow(s, count):
    """Starts the first so many nodes, and waits until all know each other and the shards are at rest."""
    nodes = s.nodes[:count]
    for n in nodes:
        if n.process is None:
            n.start()
            n.serves()
    eventually(lambda: all(list(n.states().values()) == ["member"] * count for n in (nodes[0], nodes[-1])), f"{count} members", pause_s=1)
    eventually(lambda: groups(nodes[-1]) and all(n.ready() for n in nodes), "all are ready", pause_s=1)
    agree(nodes)
    return nodes


def map_bytes(nodes):
    """Bytes a second for maps and tables, in the mean and at the busiest node. Of three spells the quietest counts: the planner may be at work."""
    spells = []
    for _ in range(3):
        before, begun = [metric(n, "pillarbox_map_bytes_total") for n in nodes], time.monotonic()
        time.sleep(10)
        spells.append([(metric(n, "pillarbox_map_bytes_total") - x) / (time.monotonic() - begun) for n, x in zip(nodes, before)])
    rates = min(spells, key=sum)
    print(f"{len(nodes)} nodes: {sum(rates) / len(nodes):.0f} bytes a second in the mean, {max(rates):.0f} at the busiest", flush=True)
    return sum(rates) / len(nodes), max(rates)


def grows(count=18):
    old, why = older.build(8)
    if old is None:
        print(f"skipped: {why}")
        sys.exit(77)
    with site(nodes=count, seeds=3) as s:
        s.settings.update({"storage.shards": 6, "storage.readers": 2, "storage.text_index": "false", "cluster.replace_after": "20 s"})
        a, b, c = s.nodes[:3]
        found(s, program=old)
        for n in b, c:
            n.start(old, start="wait")
            a.ctl("node", "add", n.peer)
            n.serves()
        s.whole(a, b, c)
        fill(a)
        doors = s.frontend(time_limit="60 s")
        sender = Sender(doors["lmtp"])
        spare = [a.ctl("node", "add", f"tcp://127.0.0.1:{port}").stdout.strip() for port in range(1, 14)]
        for n in a, b, c:
            assert "16 nodes while some node runs an older version" in a.ctl("node", "add", "tcp://127.0.0.1:14", check=False).stderr
            n.stop()
            n.start()
            s.whole(a, b, c)
        eventually(lambda: f"level    {older.CURRENT_LEVEL} " in a.ctl("cluster", "status", check=False).stdout, "the current level")
        for row in spare:
            a.ctl("node", "remove", row, "--force")
        known = len(spare)
        for n in s.nodes[3:]:
            n.start()
            n.serves()
        last = s.nodes[-1]
        eventually(lambda: sorted(last.states().values()) == ["member"] * count + ["removed"] * known, f"{count} members", pause_s=1)
        eventually(lambda: len((groups(last) or [()])[0]) == 16 and all(n.ready() for n in s.nodes), "all are ready", pause_s=1)
        map_bytes(s.nodes)
        threads = max(len(os.listdir(f"/proc/{n.process.process.pid}/task")) for n in s.nodes)
        print(f"at most {threads} threads a node")
        assert threads <= THREADS_MAX

        # All hear that the directory's leader is dead, and the next leader marks it as away.
        dead = next(n for n in s.nodes if n.id() == str(listed(last, "shard", "status")[0]["leader"]))
        others = [n for n in s.nodes if n is not dead]
        dead.process.kill()
        eventually(lambda: all(metric(n, "pillarbox_nodes_down") == 1 for n in others), "all know that it is down")
        eventually(lambda: others[-1].states().get(dead.id()) == "away", "it is away", pause_s=1)
        others[-1].ctl("node", "remove", dead.id(), "--force")
        eventually(lambda: all(metric(n, "pillarbox_nodes_down") == 0 for n in others), "all know that it was removed")
        sender.end()
        with imaplib.IMAP4("127.0.0.1", doors["imap"], 120) as imap:
            imap.login(USER, "secret-password")
            assert int(imap.select("INBOX")[1][0]) == sender.sent


def traffic(count=24):
    with site(nodes=count, seeds=3) as s:
        s.settings.update({"storage.shards": 8 * count, "storage.text_index": "false"})
        found(s)
        rates = [map_bytes(grow(s, size)) for size in (6, count)]
        assert all(large <= 2 * small for small, large in zip(*rates))


def table(count=1024):
    """Rows of 800 bytes: from 340 on the map exceeds a frame."""
    with site(nodes=2, seeds=1) as s:
        a, b = s.nodes
        found(s)

        def add(n, check=True):
            address = f"tcp://127.0.0.1:{n + 1:0>239}"
            return a.ctl("node", "add", f"tcp://127.0.0.1:{n + 1}", "--rpc", address, "--events", address, "--zone", "z" * 255, check=check)
        for n in range(count - 2):
            add(n)
        b.start()
        eventually(lambda: list(b.states().values()) == ["member"] + ["waiting"] * (count - 2) + ["member"], "the whole table", pause_s=1)
        assert count < 1024 or "at most 1024 nodes" in add(count, check=False).stderr


if __name__ == "__main__":
    story, *sizes = sys.argv[1:] or ["few"]
    {"few": few, "grows": grows, "traffic": traffic, "table": table}[story](*map(int, sizes))
