#!/usr/bin/env python3
"""Three storage nodes, of which one is down, has a wrong clock or a full disk, and two are lost for good: nodes_health.py.

The cluster reports its state correctly within seconds. Healthy nodes accept mail for every account all the time. The last node that
is left becomes a cluster with all acknowledged mail. libfaketime gives a process another clock."""
# Covers: storage/node storage/node/local replication/offline

import contextlib
import errno
import os
import re
import subprocess
import sys
import time
import urllib.error
import urllib.request

import pillarbox
import rpc_messages
import timing
from crash_disk import need, skip
from nodes_rig import SHARDS, Cluster
from polling import eventually
from wire import Imap, Smtp

USERS = [f"u{i:04}@example.test" for i in range(1, 9)]
FAKETIME = f"/usr/lib/{os.uname().machine}-linux-gnu/faketime/libfaketimeMT.so.1"
AHEAD_S = 600


class Health:
    def __init__(self):
        release = os.environ.get("PB_RELEASE_BIN", "")
        self.program = release if release and os.path.exists(release) else pillarbox.binary()
        self.c = Cluster(self.program, settings=["storage.reserve=64 MiB"])  # more than a store takes beforehand
        self.sent = {user: 0 for user in USERS}

    def state(self, *words):
        """(exit status, output) of a ctl command."""
        r = self.c.run("ctl", "--", *words, check=False)
        return r.returncode, r.stdout + r.stderr

    def deliver(self, door=0):
        """A message to each user, who live in different shards. All are taken."""
        with Smtp.greeted(self.c.status()["frontends"][door]["lmtp"], "LHLO") as s:
            for user in USERS:
                words = ["MAIL FROM:<a@b.example>", f"RCPT TO:<{user}>", "DATA", f"Subject: {self.sent[user]}\r\n\r\nx\r\n."]
                codes = [s.ask(w)[0] for w in words]
                assert codes == [250, 250, 354, 250], f"{user}: {codes}"
                self.sent[user] += 1

    def ready_text(self, node):
        n = next(n for n in self.c.status()["nodes"] if n["id"] == node)

        def text():
            try:
                with urllib.request.urlopen(f"http://{n['host']}:{n['admin']}/readyz", timeout=60) as r:
                    return r.read().decode()
            except urllib.error.HTTPError:
                return None
        return eventually(text, f"node {node} to catch up and be ready")

    def start_with_clock(self, kind, number):
        os.environ.update(LD_PRELOAD=FAKETIME, FAKETIME=f"+{AHEAD_S}s", FAKETIME_DONT_FAKE_MONOTONIC="1")
        try:
            self.c.run(f"start-{kind}", str(number))
        finally:
            del os.environ["LD_PRELOAD"], os.environ["FAKETIME"], os.environ["FAKETIME_DONT_FAKE_MONOTONIC"]

    def write_at(self, node):
        """Sends a write to this node, as a frontend does that still takes it for the leader. Returns the status."""
        n = self.c.status()["nodes"][node - 1]
        with contextlib.closing(rpc_messages.Node(n["host"], n["rpc"], os.path.join(self.c.dir, "certs", "frontend-1"))) as caller:
            return caller.call("queue_report", {}, shard=1).status

    def restart(self, number):
        self.c.kill([number])
        self.c.run("start-node", str(number))

    # --- the stories ---

    def one_is_down(self):
        assert self.state("shard", "status")[0] == 0 and self.state("cluster", "status")[0] == 0, self.state("shard", "status")
        self.c.kill([3])
        eventually(lambda: "3\tdown" in self.state("node", "list")[1], lambda: f"node 3 is down: {self.state('node', 'list')}")
        eventually(lambda: self.state("shard", "status")[1].count("degraded") == SHARDS + 1, lambda: f"all shards have another leader: {self.state('shard', 'status')}")
        status, out = self.state("shard", "status")
        assert status == 1 and re.search(r"\t3=voter\S*\(down\)", out), out
        assert self.state("cluster", "status")[0] == 1
        self.deliver()
        self.c.run("start-node", "3")
        self.c.wait_settled()
        eventually(lambda: self.state("shard", "status")[0] == self.state("cluster", "status")[0] == 0, lambda: f"node 3 is up: {self.state('shard', 'status')}")

    def a_clock_is_off(self):
        self.c.kill([2])
        self.start_with_clock("node", 2)
        eventually(lambda: re.search(r"(?m)^2\t.*clock=\+\d{3}\.\ds", self.state("node", "list")[1]), lambda: f"node 2 is told of: {self.state('node', 'list')}")
        assert "clock is +" in self.ready_text(2), self.ready_text(2)
        assert (status := self.write_at(2)) in ("OK", "ERR_NOT_LEADER", "ERR_UNAVAILABLE"), f"a frontend would not retry after {status}"
        self.deliver()
        time.sleep(12)  # so long a node must be up before others hand it shards
        self.deliver()
        assert self.c.leads(2) == 0, "a node whose clock is off leads"
        self.restart(2)
        eventually(lambda: self.c.leads(2) > 0, "node 2 leads again")
        assert "clock" not in self.state("node", "list")[1]

    def a_frontends_clock_is_off(self):
        pid = next(f["pid"] for f in self.c.status()["frontends"] if f["id"] == 2)
        self.c.run("kill-frontend", "2")
        eventually(lambda: not os.path.exists(f"/proc/{pid}"), "frontend 2 has ended")
        self.start_with_clock("frontend", 2)
        self.deliver(1)

    def a_disk_is_full(self):
        eventually(lambda: self.c.leads(2) > 0, "node 2 leads something")
        room = os.path.join(self.c.dir, "node-2", "ballast")

        def filled():
            """The node writes meanwhile, so what was free may no longer be."""
            with open(room, "wb") as f:
                st = os.statvfs(os.path.dirname(room))
                try:
                    os.posix_fallocate(f.fileno(), 0, st.f_bavail * st.f_frsize - 4096 * 64)
                except OSError as e:
                    assert e.errno == errno.ENOSPC, e
                    return False
            return True
        eventually(filled, "the disk is filled")
        eventually(lambda: "disk=full" in self.state("node", "list")[1], lambda: f"the disk is told of: {self.state('node', 'list')}")
        eventually(lambda: self.c.leads(2) == 0, "the others lead")
        assert "disk is full" in self.ready_text(2), self.ready_text(2)
        self.deliver()
        os.unlink(room)
        eventually(lambda: self.c.leads(2) > 0, "node 2 leads again")

    def two_are_lost(self):
        with Imap(self.c.status()["frontends"][0]["imap"]) as i:
            i.login(USERS[0], "pw")
            seen = int(re.search(rb"UIDNEXT (\d+)", b"".join(i.must("SELECT INBOX"))).group(1))
        eventually(lambda: all(g["servers"] and all(s["behind"] == 0 for s in g["servers"]) for g in self.c.groups()), "node 1 to have all mail")
        self.c.kill([2, 3])
        begun = time.monotonic()
        eventually(lambda: "no majority" in self.state("user", "list")[1], lambda: f"there is no majority: {self.state('user', 'list')}")
        began_last = time.monotonic()
        with timing.within(3, "the second refusal"):
            status, out = self.state("user", "quota", USERS[0], "1GiB")
        assert status == 1 and "do not answer: 2, 3" in out, out
        print(f"no majority: said after {began_last - begun:.1f} s, then at once", flush=True)
        self.c.run("stop")
        data = self.c.data(1)
        assert "node 3" in self.recover(data, "2", 1)
        assert "the node that is being recovered" in self.recover(data, "1,2,3", 1)
        print(self.recover(data, "2,3", 0), end="", flush=True)
        self.serve(data, seen)

    def recover(self, data, lost, status):
        r = subprocess.run([self.program, "ctl", "--data", data, "cluster", "recover", "--lost", lost], stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, timeout=120)
        assert r.returncode == status, r.stdout
        return r.stdout

    def serve(self, data, seen):
        server = pillarbox.Server({"data_dir": data}, program=self.program, split=False)
        try:
            server.start()
            for user in USERS:
                with Imap(server.ports["imap"]) as i:
                    i.login(user, "pw")
                    selected = b"".join(i.must("SELECT INBOX"))
                    assert b"* %d EXISTS" % self.sent[user] in selected, f"{user}: {self.sent[user]} acknowledged, {selected}"
                    assert int(re.search(rb"UIDNEXT (\d+)", selected).group(1)) > seen + 1000000, selected
            server.stop()
        except BaseException:
            print(server.logs()[-20000:])
            raise
        finally:
            server.abandon()
        r = subprocess.run([self.program, "ctl", "--data", data, "check"], stdout=subprocess.PIPE, text=True, timeout=120)
        assert r.returncode == 0, r.stdout

    def run(self):
        first = [self.deliver] if timing.TIMED else [self.one_is_down, self.a_clock_is_off, self.a_frontends_clock_is_off, self.a_disk_is_full]
        self.c.tell(len(USERS), *first, self.two_are_lost)


if __name__ == "__main__":
    need("mount")
    if not os.path.exists(FAKETIME):
        skip("there is no libfaketime")
    Health().run()
    sys.exit(0)
