#!/usr/bin/env python3
"""A backup is restored into a running cluster of another size: restore_running.py [NODES [MAIL_MIB [STORE_MIB [REPLICAS]]]].

One node gets mail that cannot be compressed. It is saved, gets more shards, to which accounts move, and more mail, and is saved again. NODES
nodes with fewer shards, each with a store of STORE_MIB, get that backup, while ctl and a node are killed. Until the end they serve nobody;
then they show what the one node shows, message by message. With arguments, no node may have room for all the mail.

restore_running.py full: the restore fills three nodes and fails. It ends when three more are added, although their copies are slow."""
# Covers: storage/backup/** deploy/admin/backup/** deploy/admin/ctl

import base64
import concurrent.futures
import glob
import hashlib
import os
import random
import re
import signal
import subprocess
import sys
import time

import pillarbox
from crash_look import fetch
from nodes_rig import Cluster, metrics
from polling import eventually
from wire import Imap, Smtp

MIB = 1 << 20
MESSAGE_BYTES_MAX = 600_000  # some are staged
RESTORE_S = 3000


def address(n):
    return f"u{n}@{pillarbox.DOMAIN}"


def session(ports, n):
    c = Imap(ports["imap"], timeout=120)
    c.login(address(n), f"pw-u{n}")
    return c


def fill(server, n, size, seed):
    rng = random.Random(f"{seed} {n}")
    with session(server.ports, n) as c:
        while size > 0:
            noise = rng.randbytes(min(size, rng.choice([2000, 30_000, rng.randrange(MESSAGE_BYTES_MAX)])))
            c.append(rng.choice(["INBOX", "Sent"]), b"Subject: noise\r\n\r\n" + base64.encodebytes(noise).replace(b"\n", b"\r\n"))
            size -= len(noise)


def inventory(ports, n):
    """{(mailbox, UIDVALIDITY, UID): digest of flags, date and text}"""
    found = {}
    with session(ports, n) as c:
        for box in ("INBOX", "Sent"):
            selected = b"\r\n".join(c.must(f"EXAMINE {box}"))
            validity = re.search(rb"UIDVALIDITY (\d+)", selected).group(1)
            for first in range(1, int(re.search(rb"(\d+) EXISTS", selected).group(1)) + 1, 50):
                for uid, row in fetch(c, f"{first}:{first + 49} (UID FLAGS INTERNALDATE BODY.PEEK[])").items():
                    found[box, validity, uid] = hashlib.sha256(row.replace(b"\\Recent", b"")).digest()
    return found


class Test:
    def __init__(self, nodes=3, mail_mib=6, store_mib=0, replicas=3):
        release = os.environ.get("PB_RELEASE_BIN", "")
        self.program = release if release and os.path.exists(release) else pillarbox.binary()
        self.mail, self.store = mail_mib * MIB, store_mib * MIB
        self.shards = 4 * nodes if store_mib else 4
        self.users = range(2 * self.shards)
        self.cluster = Cluster(self.program, nodes, [f"storage.map_size={store_mib or 1024} MiB"], frontends=1)
        self.cluster.first += ["--shards", str(self.shards // 2), "--replicas", str(replicas)]
        self.dir = os.path.join(self.cluster.folder, "backup")
        self.ctl = None

    def each_user(self, what):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return list(pool.map(what, self.users))

    def save(self):
        before = self.shards - 2
        room = f"{4 * self.mail // MIB + 1024} MiB"
        settings = {"storage.shards": before, "storage.map_size": room, "storage.sole_log": f"{self.mail // MIB + 64} MiB"}
        server = pillarbox.Server(settings, program=self.program, split=False).start()
        try:
            server.add_domain()
            self.each_user(lambda n: server.add_user(f"u{n}"))
            self.each_user(lambda n: fill(server, n, self.mail * 3 // 4 // len(self.users), 1))
            print(server.ctl("backup", self.dir).stdout, end="")
            self.earlier = f"@{time.time():.3f}"
            server.ctl("shard", "add", "2")
            for n in self.users[-4:]:
                server.ctl("account", "move", address(n), "--to-shard", str(self.shards - n % 2))
            self.each_user(lambda n: fill(server, n, self.mail // 4 // len(self.users) + 1, 2))
            out = server.ctl("backup", self.dir, "--incremental").stdout
            print(out, end="", flush=True)
            self.saved = self.each_user(lambda n: inventory(server.ports, n))
            r = server.ctl("restore", "--from", self.dir, check=False)
            assert r.returncode == 1 and "the running cluster is not empty" in r.stderr, r.stderr
            server.stop()
        finally:
            server.abandon()

    def restore(self, *words):
        argv = [self.program, "ctl", "--data", self.cluster.data(1), "restore", "--from", self.dir, *words]
        self.ctl = subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, preexec_fn=pillarbox.die_with_parent)

    def ended(self, status):
        out = self.ctl.communicate(timeout=RESTORE_S)[0]
        assert self.ctl.returncode == status, f"{self.ctl.returncode}: {out}"
        return out

    def gauge(self, node, name):
        return int(re.search(rf"(?m)^pillarbox_{name} (\d+)", metrics(self.cluster.host(node), self.cluster.base + 81)).group(1))

    def used(self):
        return [self.gauge(n, "store_used_bytes") for n in range(1, self.cluster.nodes + 1)]

    def await_bytes(self, more):
        """Until the stores have grown by so much. ctl runs only in short steps meanwhile, so that it cannot get much further."""
        self.ctl.send_signal(signal.SIGSTOP)
        wanted = sum(self.used()) + more

        def have_grown():
            self.ctl.send_signal(signal.SIGCONT)
            time.sleep(0.05)
            self.ctl.send_signal(signal.SIGSTOP)
            grown = sum(self.used()) >= wanted
            assert grown or self.ctl.poll() is None, f"not in the middle: {self.ended(0)}"
            return grown
        eventually(have_grown, "the stores to grow", deadline_s=RESTORE_S, pause_s=0.2)
        self.ctl.send_signal(signal.SIGCONT)

    def must_serve_nobody(self):
        with Smtp.greeted(self.ports["smtp"]) as c:
            assert c.ask("MAIL FROM:<>")[0] == 250
            assert c.ask(f"RCPT TO:<{address(0)}>")[0] == 451
        with Imap(self.ports["imap"]) as c:
            status, text, _ = c.ask(f"LOGIN {address(0)} pw-u0")
            assert status == "NO" and "UNAVAILABLE" in text, text
        r = self.cluster.run("ctl", "--", "cluster", "status", check=False)
        assert r.returncode == 1 and "restore  not complete" in r.stdout, r.stdout
        assert self.gauge(1, "cluster_restoring") == 1
        r = self.cluster.run("ctl", "--", "domain", "add", "other.test", check=False)
        assert r.returncode == 1 and "is being restored" in r.stderr and "is the node running" not in r.stderr, r.stderr

    def ctl_is_killed(self):
        self.restore()
        if self.store:
            self.await_bytes(self.mail // 2)
        else:
            eventually(lambda: self.gauge(1, "cluster_restoring") == 1 or self.ctl.poll(), "the restore begins", pause_s=0.05)
        self.ctl.kill()
        self.ended(-signal.SIGKILL)
        self.must_serve_nobody()
        self.restore("--until", self.earlier)
        assert "being restored from another backup, or to another time" in (out := self.ended(1)), out

    def a_node_is_killed(self):
        self.restore()
        if self.store:
            self.await_bytes(self.mail // 2)
            self.cluster.kill([2])
            time.sleep(3)
            self.cluster.run("start-node", "2")
        out = self.ended(0)
        for data in glob.glob(os.path.join(self.cluster.dir, "node-*", "data")):
            argv = [self.program, "ctl", "--data", data, "cluster", "status"]
            eventually(lambda: "not complete" not in subprocess.run(argv, capture_output=True, text=True).stdout, f"{data} knows of the end")
        print(out, end="")
        assert f"the cluster is restored and serves, {self.shards} shards" in out and "The queue is stopped" in out, out

    def all_is_there(self):
        assert self.each_user(lambda n: inventory(self.ports, n)) == self.saved
        assert self.cluster.ctl_status("cluster").split()[1] == self.cluster_id
        with Smtp.greeted(self.ports["smtp"]) as c:
            assert [c.ask(line)[0] for line in ("MAIL FROM:<>", f"RCPT TO:<{address(0)}>", f"RCPT TO:<{address(99999)}>")] == [250, 250, 550]
        self.restore()
        assert "was complete" in self.ended(0)
        saved_bytes = sum(f.stat().st_size for f in os.scandir(self.dir) if f.name.endswith(".base"))
        print(f"{sum(map(len, self.saved))} messages, {self.mail // MIB} MiB; bases of {saved_bytes // MIB} MiB; "
              f"the nodes use {[n // MIB for n in self.used()]} MiB of {self.store // MIB or 1024}")
        assert self.store < self.mail, "one node could hold it all"

    def stories(self):
        return self.ctl_is_killed, self.a_node_is_killed, self.all_is_there

    def check_stores(self):
        self.cluster.check()

    def start(self):
        self.cluster.run(*self.cluster.first)
        self.cluster.ctl("domain", "remove", pillarbox.DOMAIN)
        self.ports = self.cluster.frontends()[0].ports
        self.cluster_id = self.cluster.ctl_status("cluster").split()[1]

    def run(self):
        try:
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                started = pool.submit(self.start)
                self.save()
                started.result()
            for story in self.stories():
                begun = time.monotonic()
                story()
                print(f"{story.__name__}: {time.monotonic() - begun:.1f} s", flush=True)
            self.cluster.run("stop")
            assert not self.cluster.defects(), self.cluster.defects()
            self.check_stores()
        except BaseException:
            print(self.cluster.logs()[-30000:])
            raise
        finally:
            self.cluster.abandon()


class Full(Test):
    def __init__(self):
        super().__init__(nodes=3, mail_mib=66, store_mib=64)
        self.cluster.first += ["--set", "storage.reserve=8 MiB", "--set", "storage.copy_rate=768 KiB"]

    def the_nodes_get_full(self):
        self.restore("--force")
        assert "is full after" in (out := self.ended(1)), out

    def added_nodes_relieve_them(self):
        for _ in range(3):
            self.cluster.run("add-node")
            self.cluster.nodes += 1
        self.restore()
        self.ended(0)

    def stories(self):
        return self.the_nodes_get_full, self.added_nodes_relieve_them, self.all_is_there


if __name__ == "__main__":
    (Full() if sys.argv[1:] == ["full"] else Test(*map(int, sys.argv[1:]))).run()
