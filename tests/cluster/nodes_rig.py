"""Rounds of a whole cluster under load: deploy/scripts/dev_cluster.sh, three or five storage nodes and two frontends as processes.

A round: clients of all protocols on both frontends, a fault that is healed while they go on, an end of the load, and
everything that both frontends show is compared with what the clients were told (crash_ledger.py). A fault that leaves
a majority may not refuse anything: sessions wait and go on. A client sits in IDLE all the time and must hear of every message.
"""

import glob
import json
import os
import random
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import urllib.request

import kept_logs
import pillarbox
import timing
from crash_disk import need
from crash_ledger import Ledger
from crash_load import TREE_USERS, USERS, Load, address, look, password
from crash_rig import whole_look
from polling import eventually
from wire import Imap

SCRIPT = os.path.join(pillarbox.ROOT, "deploy", "scripts", "dev_cluster.sh")
SETTLE_S = 240  # an emptied node takes the whole log, on a machine that has the load and two other nodes
STEP_S = 240
NOTICE_S = 15
SHARDS = 4
DISK_MIB = 3000


def metrics(host, port):
    with urllib.request.urlopen(f"http://{host}:{port}/metrics", timeout=30) as r:
        return r.read().decode()


class Frontend:
    """What crash_load.look wants of a server."""

    def __init__(self, ports):
        self.ports = ports


class Cluster:
    def __init__(self, program, nodes=3, settings=(), frontends=2, net=None, base=None, mx=False):
        self.folder = tempfile.mkdtemp(prefix="pb-cluster-")
        self.dir = os.path.join(self.folder, "cluster")
        self.nodes, self.n_frontends = nodes, frontends
        self.program = program
        self.net = net = net or os.environ.get("PB_CLUSTER_NET", "127.0.77")
        self.base = base = base or int(os.environ.get("PB_CLUSTER_PORTS", "12000"))
        self.first = ["start", "--nodes", str(nodes), "--frontends", str(frontends), "--insecure-auth", "--net", net, "--port-base",
                      str(base), "--shards", str(SHARDS), "--set", "storage.map_size=8 GiB", "--set", "storage.reserve=1 MiB"]
        self.first += ["--mx"] * mx
        for s in settings:
            self.first += ["--set", s]

    def run(self, *words, stdin=None, check=True):
        env = dict(os.environ, PILLARBOX_DEV_DIR=self.dir, PB_BIN=self.program, PB_LOG_LEVEL=os.environ.get("PB_LOG_LEVEL", "info"))
        r = subprocess.run([SCRIPT, *words], input=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=STEP_S, env=env)
        assert not check or r.returncode == 0, f"dev_cluster.sh {' '.join(words)}: {r.returncode}\n{r.stdout}{r.stderr}\n{self.logs()[-15000:]}"
        return r

    def start(self):
        """Node 2 has a small disk of its own, in memory: one that can be filled."""
        os.makedirs(os.path.join(self.dir, "node-2"))
        need("mount")
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "tmpfs", os.path.join(self.dir, "node-2")], check=True)
        self.run(*self.first)
        self.must_have_callers(self.n_frontends * (1 + ("--mx" in self.first)), 0)

    def host(self, node):
        return f"{self.net}.{10 + node}"

    def pid(self, name):
        """Of "node-1" or "frontend-2", sooner than by status()."""
        with open(os.path.join(self.dir, name, "pid")) as f:
            return int(f.read())

    def connections(self, node):
        """{(port, wire): how many}. An older program does not count them."""
        found = re.findall(r'^pillarbox_rpc_connections\{port="(\w+)",wire="(\w+)"\} (\d+)', metrics(self.host(node), self.base + 81), re.M)
        return {(port, wire): int(n) for port, wire, n in found}

    def must_have_callers(self, with_nng, on_the_old_wire):
        """So many frontends call each node of this version, and hear its hints. Nodes call each other on the old wire."""
        wanted = {("calls", "sp"): with_nng, ("hints", "sp"): with_nng, ("hints", "old"): on_the_old_wire}
        for n in range(1, self.nodes + 1):
            eventually(lambda: not (found := self.connections(n)) or wanted.items() <= found.items(), f"{wanted} at node {n}")

    def tell(self, users, *stories):
        """Starts with so many users, and runs the stories."""
        def begin():
            self.first += ["--users", str(users)]
            self.start()
            self.wait_settled()
        self.run_stories(begin, *stories)

    def run_stories(self, *stories):
        """Calls one story after the other, and removes the cluster. When one fails, the logs are shown."""
        try:
            for story in stories:
                begun = time.monotonic()
                story()
                print(f"{story.__name__}: {time.monotonic() - begun:.1f} s", flush=True)
            assert not self.defects(), self.defects()
        except BaseException:
            print(self.logs()[-30000:])
            raise
        finally:
            self.abandon()

    def status(self):
        """Each call starts dozens of processes, so poll it slowly."""
        return json.loads(self.run("status", "--json").stdout)

    def frontends(self):
        return [Frontend(f) for f in self.status()["frontends"]]

    def ctl(self, *words, stdin=None):
        return self.run("ctl", "--", *words, stdin=stdin).stdout

    def ctl_status(self, subject, *words):
        """What `ctl SUBJECT status` prints. Its exit status is also 1 while a shard changes its leader, or a node still counts as down."""
        r = self.run("ctl", "--", subject, "status", *words, check=False)
        assert r.stdout, f"ctl {subject} status: {r.returncode}\n{r.stderr}"
        return r.stdout

    def groups(self):
        """Of all shards, by their numbers."""
        return json.loads(self.ctl_status("shard", "--json"))

    def leader_of(self, user):
        """The node that leads the user's shard."""
        return self.groups()[json.loads(self.ctl("user", "show", user, "--json"))["shard"]]["leader"]

    def wait_settled(self, seconds=SETTLE_S):
        eventually(lambda: self.status()["settled"], lambda: f"complete groups\n{self.run('status').stdout}", deadline_s=seconds, pause_s=1)

    def kill(self, nodes):
        """SIGKILL to all of them before any is waited for."""
        pids = [self.pid(f"node-{n}") for n in nodes]
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        eventually(lambda: not any(os.path.exists(f"/proc/{pid}") for pid in pids), f"processes {pids} to end")

    def replace_disk(self, node):
        """Starts a stopped node with an empty data directory, and waits until it has taken over the replicas of its former node id.

        wait_settled() alone can return too early, because the leaders count the former node as up for a few seconds."""
        rows = json.loads(self.ctl("node", "list", "--json"))
        former = max(row["node"] for row in rows if f"//{self.host(node)}:" in row["peer"])
        shutil.rmtree(self.data(node))
        self.run("start-node", str(node))

        def has_left():
            groups = json.loads(self.run("ctl", "--", "shard", "status", "--json", check=False).stdout or "[]")  # the new node may not know them yet
            return groups and all(group["servers"] and former not in [server["node"] for server in group["servers"]] for group in groups)
        eventually(has_left, f"node {former} to leave all shards", deadline_s=SETTLE_S, pause_s=0.5)
        self.wait_settled()

    def leads(self, node):
        """Returns how many shards the node leads, or 0 if it does not answer."""
        try:
            return sum(map(int, re.findall(r"(?m)^pillarbox_shards_led (\d+)", metrics(self.host(node), self.base + 81))))
        except OSError:
            return 0

    def leader(self):
        """The node that leads most shards."""
        return max(self.status()["nodes"], key=lambda n: n["leads"])["id"]

    def data(self, node):
        return os.path.join(self.dir, f"node-{node}", "data")

    def logs(self):
        out = []
        for name in sorted(os.listdir(self.dir) if os.path.isdir(self.dir) else []):
            path = os.path.join(self.dir, name, "log")
            if os.path.exists(path):
                with open(path, errors="replace") as f:
                    out.append(f"[{name}]\n{f.read()[-6000:]}")
        return "\n".join(out)

    def defects(self):
        found = []
        for name in os.listdir(self.dir):
            path = os.path.join(self.dir, name, "log")
            if os.path.exists(path):
                with open(path, errors="replace") as f:
                    found += [f"{name}: {m.group(0)}" for m in pillarbox.DEFECT.finditer(f.read())]
        return found

    def check(self):
        """`ctl check` of every node; the cluster is stopped."""
        for n in range(1, self.nodes + 1):
            r = subprocess.run([self.program, "ctl", "--data", self.data(n), "check"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                               text=True, timeout=300)
            assert r.returncode == 0, f"ctl check of node {n}\n{r.stdout}"

    def abandon(self):
        for n in range(1, self.nodes + 1):
            self.run("resume", str(n), check=False)
        self.run("stop", check=False)
        for path in glob.glob(os.path.join(self.dir, "*", "log")):
            kept_logs.copy(path, f"{os.path.basename(self.folder)}-{os.path.basename(os.path.dirname(path))}.log")
        subprocess.run(["umount", "-l", os.path.join(self.dir, "node-2")], check=False)
        if os.environ.get("PB_KEEP") == "1":
            print(f"kept: {self.folder}")
        else:
            shutil.rmtree(self.folder, ignore_errors=True)


class Watcher(threading.Thread):
    """IDLE in a user's INBOX for the whole test: counts what it is told."""

    def __init__(self, ports, user):
        super().__init__(daemon=True)
        self.c = Imap(ports["imap"], timeout=600)
        self.c.login(address(user), password(user))
        selected = b"\r\n".join(self.c.must("SELECT INBOX"))
        self.user = user
        self.count = int(re.search(rb"(\d+) EXISTS", selected).group(1))
        self.ended = None
        self.closing = False
        self.start()

    def run(self):
        try:
            self.c.send(b"w1 IDLE\r\n")
            while True:
                line = self.c.response()
                m = re.match(rb"\* (\d+) (EXISTS|EXPUNGE)", line)
                if m and m.group(2) == b"EXISTS":
                    self.count = int(m.group(1))
                elif m:
                    self.count -= 1
                elif line.startswith((b"* BYE", b"w1 ")):
                    raise EOFError(line)
        except Exception as e:  # noqa: BLE001  (whatever it is, the test says so)
            self.ended = repr(e)

    def must_have(self, count):
        with timing.within(NOTICE_S, "the notification in IDLE"):
            eventually(lambda: self.count == count or self.ended is not None, lambda: f"IDLE to report {count} messages, not {self.count}",
                       deadline_s=4 * NOTICE_S)
        assert self.ended is None, f"the session in IDLE ended: {self.ended}"


class Rig:
    def __init__(self, nodes=3, settings=(), nth=0):
        release = os.environ.get("PB_RELEASE_BIN", "")
        self.program = release if release and os.path.exists(release) else pillarbox.binary()
        self.seed = int(os.environ.get("PB_SEED", random.randrange(1 << 30)))
        print(f"seed {self.seed} (PB_SEED), {self.program}")
        self.rng = random.Random(self.seed + nth)  # of the rigs of one run
        self.ledger = Ledger(USERS, TREE_USERS)
        self.cluster = Cluster(self.program, nodes, settings)
        self.rounds = 0
        self.may_refuse = False  # temporarily, in this round
        self.load = None         # of the round
        self.watchers = []
        self.slowest_stop = 0    # of a node, in seconds
        self.begun = time.monotonic()

    def prepare(self):
        self.cluster.start()
        for user in USERS:
            self.cluster.ctl("user", "add", address(user), stdin=password(user) + "\n")
        self.doors = self.cluster.frontends()
        self.ledger.begin(look(self.doors[0], self.ledger, True))
        self.watchers = [Watcher(d.ports, USERS[0]) for d in self.doors]

    def verify(self, whole=False):
        """Both frontends show what was acknowledged, and the same."""
        seen = whole_look(self, self.doors[0], whole, SETTLE_S)
        self.ledger.refusals, self.may_refuse = [], False
        other = look(self.doors[1], self.ledger, whole)
        for box, s in seen.items():
            o = other.get(box)
            assert o and o.rows.keys() == s.rows.keys() and o.validity == s.validity, f"the frontends differ in {box}"
            differ = [u for u in s.rows if s.rows[u][:3] != o.rows[u][:3]]
            assert not differ, f"the frontends differ in {box}, UIDs {differ[:10]}"
        self.ledger.settle(seen)
        for w in self.watchers:
            w.must_have(len(seen[w.user, "INBOX"].rows))

    def must_go_on(self, what):
        acked = self.load.acknowledged()
        eventually(lambda: self.load.acknowledged() >= acked + 20, f"further acknowledgements ({what})", pause_s=0.2)

    def round(self, what, fault, majority=True):
        """fault(cluster) breaks something and heals it; the load goes on through it and for a moment after. Without a majority
        what is refused may be done all the same."""
        self.rounds += 1
        before = time.monotonic()
        self.ledger.in_doubt = self.may_refuse = not majority
        self.load = Load(self.cluster, self.ledger, self.rounds, self.rng, [d.ports for d in self.doors], not majority)
        time.sleep(self.rng.uniform(0.3, 1.0))
        fault(self.cluster)
        self.must_go_on(what)
        self.load.stop()
        self.load.finish(self.ledger)
        assert not self.ledger.ended, f"{what}: sessions ended: {self.ledger.ended}"
        self.verify()
        print(f"round {self.rounds}, {what}: {sum(self.ledger.counts.values())} operations so far, "
              f"{time.monotonic() - before:.1f} s", flush=True)

    def ended(self):
        """The cluster is stopped, its folder is still there."""

    def run(self, rounds):
        try:
            self.prepare()
            rounds(self)
            self.verify(whole=True)
            self.cluster.wait_settled()
            self.cluster.run("stop")
            assert not self.cluster.defects(), self.cluster.defects()
            self.cluster.check()
            self.ended()
        except BaseException:
            print(self.cluster.logs()[-30000:])
            self.cluster.abandon()
            raise
        self.cluster.abandon()
        print(f"all there, once, unchanged, in {time.monotonic() - self.begun:.0f} s: {self.ledger.counts}")
