#!/usr/bin/env python3
"""cluster.start = auto and restore: nodes found a cluster, join it and replace their lost selves.

    nodes_auto.py [STORY...]

The stories mostly wait, so they run side by side, each with nodes of its own.
"""
# Covers: deploy/program/join deploy/admin/survey

import concurrent.futures
import contextlib
import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time

import older
import pillarbox
import ports
from kubernetes_api import ApiServer
from polling import eventually
from wire import Imap, Smtp

TIMEOUT_S = 90
LISTEN_S = 3  # JOIN_LISTEN_MS
USER = "alice@example.test"


class Node:
    def __init__(self, site, n):
        self.site, self.name = site, f"storage-{n}"
        self.data = os.path.join(site.folder, self.name)
        numbers = ports.block()
        self.rpc, self.events, self.peer = (f"tcp://127.0.0.1:{p}" for p in numbers[:3])
        if site.api:  # a pod's address has its name, and the file system resolves it
            self.socket = f"{site.folder}/{self.name}.sock"
            self.rpc = f"ipc://{self.socket}"
        self.admin = numbers[3]
        self.process = None

    def start(self, program=None, **more):
        settings = {"data_dir": self.data, "storage.listen": self.rpc, "storage.publish": self.events, "storage.shards": 2,
                    "storage.admin": f"127.0.0.1:{self.admin}", "cluster.peer_listen": self.peer, "storage.map_size": "1 GiB",
                    "storage.reserve": "1 MiB", "cluster.plain": "true", **self.site.settings, **{f"cluster.{k}": v for k, v in more.items()}}
        self.process = self.site.launch(self.name, [program or pillarbox.binary(), "storage"], settings)

    def stop(self):
        assert self.process.terminate() == 0

    def lose(self):
        self.process.kill()
        shutil.rmtree(self.data)

    def ctl(self, *argv, stdin="", check=True):
        r = subprocess.run([pillarbox.binary(), "ctl", "--data", self.data, *argv], input=stdin, capture_output=True, text=True,
                           timeout=pillarbox.CTL_S)
        assert not check or r.returncode == 0, (argv, r.stdout, r.stderr)
        return r

    def identity(self, folder=""):
        try:
            with open(os.path.join(self.data, folder, "node.id")) as f:
                return dict(line.split() for line in f)
        except FileNotFoundError:
            return {}

    def id(self):
        return self.identity().get("node")

    def log(self):
        """Of the last start."""
        with open(self.process.log_path, "rb") as f:
            return f.read()[self.process.log_start:].decode(errors="replace")

    def says(self, *words):
        eventually(lambda: any(all(w in line for w in words) for line in self.log().splitlines()), f"{self.name} says {words}")

    def serves(self):
        self.says("storage.ready")

    def ready(self):
        with contextlib.suppress(OSError), Smtp(self.admin) as c:
            c.send(b"GET /readyz HTTP/1.0\r\n\r\n")
            return b" 200 " in c.line()
        return False

    def states(self):
        status = json.loads(self.ctl("cluster", "status", "--json", check=False).stdout or "{}")
        return {str(n["node"]): n["state"] for n in status.get("nodes", [])}


class Site:
    def __init__(self, folder, nodes, seeds, pods=None):
        self.folder = folder
        self.api = ApiServer(folder, pods) if pods else None
        self.processes = []
        self.nodes = [Node(self, n) for n in range(nodes)]
        self.settings = {"cluster.start": "auto", "cluster.seeds": ",".join(n.rpc for n in self.nodes[:seeds])}

    def launch(self, name, argv, settings):
        options = [w for k, v in settings.items() for w in ("--set", f"{k}={v}")]
        self.processes.append(pillarbox.Process(name, argv + options, self.folder, {**os.environ, **(self.api.env if self.api else {})}))
        return self.processes[-1]

    def frontend(self, time_limit="2 s"):
        numbers = dict(zip(pillarbox.LISTENERS, ports.block()))
        settings = {f"{k}.listen": f"127.0.0.1:{p}" if k in ("smtp", "lmtp", "imap") else "" for k, p in numbers.items()}
        process = self.launch("frontend", [pillarbox.binary(), "frontend"], {
            **settings, "hostname": "mail.example.test", "auth.insecure": "true", "frontend.threads": 1, "frontend.rpc_timeout": time_limit,
            "frontend.storage": self.settings["cluster.seeds"], "frontend.events": self.nodes[0].events})
        eventually(lambda: "frontend.ready" in process.log(), "the frontend listens")
        return numbers

    def whole(self, *nodes):
        """These nodes vote in every shard, and no others."""
        def votes():
            r = nodes[0].ctl("shard", "status", "--json", check=False)
            voters = [{str(s["node"]) for s in shard["servers"] if s["voter"]} for shard in json.loads(r.stdout or "[]")] if r.returncode == 0 else []
            return voters and all(v == {n.id() for n in nodes} for v in voters)
        for n in nodes:
            n.serves()
        eventually(votes, "all vote")
        assert len({n.identity()["cluster"] for n in nodes}) == 1


@contextlib.contextmanager
def site(**shape):
    folder = tempfile.mkdtemp(prefix="pb-auto-")
    s = Site(folder, **shape)
    try:
        yield s
        running = [p for p in s.processes if p.alive()]
        for p in running:
            p.process.terminate()
        assert [p.process.wait(pillarbox.STOP_S) for p in running] == [0] * len(running)
        assert not any(pillarbox.DEFECT.search(p.log()) for p in s.processes)
    except BaseException:
        for name, p in {p.name: p for p in s.processes}.items():
            print(f"[{name}]\n{p.log()[-5000:]}", flush=True)
        raise
    finally:
        for p in s.processes:
            p.kill()
        shutil.rmtree(folder, ignore_errors=True)


def rcpt(port, address, verb="EHLO"):
    with Smtp.greeted(port, verb) as c:
        assert c.ask("MAIL FROM:<>")[0] == 250
        code, lines = c.ask(f"RCPT TO:<{address}>")
        return code, lines[0]


def fill(node):
    node.ctl("domain", "add", "example.test")
    node.ctl("user", "add", USER, stdin="secret-password\n")


# --- the stories ---

def founds_and_replaces_the_first_node():
    with site(nodes=3, seeds=3) as s:
        a, b, c = s.nodes
        a.start(), b.start()
        a.says("does not answer", c.rpc)
        time.sleep(LISTEN_S + 1)
        assert not a.id() and not b.id() and not a.ready()
        assert a.log().count("cluster.wait") <= 2 and b.log().count("cluster.wait") == 1, "one line for each change"
        c.start()
        s.whole(a, b, c)
        assert (a.id(), a.identity()["shards"]) == ("1", "2")
        fill(a)
        a.lose()
        a.start()
        s.whole(b, a, c)
        assert a.id() == "4" and b.states()["1"] == "removed"
        assert USER in a.ctl("user", "list").stdout


def refuses_nothing_for_good_without_a_domain():
    with site(nodes=1, seeds=1) as s:
        a, = s.nodes
        a.start(start="restore")
        front = s.frontend()
        assert rcpt(front["smtp"], USER)[0] == 451
        a.stop()
        a.start()
        eventually(lambda: "no mail domains" in rcpt(front["smtp"], USER)[1], "the frontend finds the cluster")
        for address in (USER, "postmaster", "postmaster@mail.example.test", "x@[192.0.2.1]", "SRS0=a=b=c.test=d@example.test"):
            assert rcpt(front["smtp"], address)[0] == rcpt(front["lmtp"], address, "LHLO")[0] == 451, address
        with Imap(front["imap"]) as c:
            assert c.ask(f"LOGIN {USER} secret-password")[1].startswith("[UNAVAILABLE]")
        assert rcpt(front["smtp"], "bob@example.test")[0] == 451
        a.ctl("domain", "add", "example.test")
        assert rcpt(front["smtp"], "bob@example.test")[0] == rcpt(front["smtp"], "x@[192.0.2.1]")[0] == 550


def founds_only_when_every_pod_has_answered():
    with site(nodes=3, seeds=1, pods=3) as s:
        a, b, c = s.nodes
        s.api.status = 500
        a.start(), c.start()
        a.says("number of pods is not known")
        s.api.status = 200
        a.says("does not answer", b.rpc)
        os.symlink(c.socket, b.socket)  # a stale name
        a.says(f"{b.rpc} is answered by {c.rpc}")
        os.mkdir(b.data)
        open(os.path.join(b.data, "volume.mdb"), "w").close()
        os.remove(b.socket)
        b.start()
        b.says("waiting for the restore to finish")
        a.says("another node is joining a cluster or waiting for a restore", b.rpc)
        assert not a.id()
        os.remove(os.path.join(b.data, "volume.mdb"))
        s.whole(a, b, c)


def goes_by_names_where_kubernetes_has_no_ca():
    with site(nodes=2, seeds=1, pods=2) as s:
        a, b = s.nodes
        os.remove(f"{s.api.account}/ca.crt")
        open(b.socket, "w").close()  # the pod has its name, and does not answer yet
        a.start()
        a.says("does not answer", b.rpc)
        os.remove(b.socket)
        b.start()
        eventually(lambda: b.id() == "2", "it joins")
        assert a.log().count("cluster.pods_unknown") == 1 and s.api.requests == 0


def a_removed_pod_joins_anew_unless_it_is_scaled_away():
    with site(nodes=2, seeds=1, pods=2) as s:
        a, b = s.nodes
        a.start(), b.start()
        eventually(b.ready, "the second pod is ready")
        s.api.replicas = 1
        a.ctl("node", "remove", "--force", "2")
        b.says("its pod is being removed by a scale-down")
        assert not b.ready() and b.id() == "2"
        b.stop()
        s.api.replicas = 2
        b.start()
        eventually(lambda: b.id() == "3", "it joins with its old volume")
        b.serves()
        a.ctl("node", "remove", "--force", "3")
        eventually(lambda: b.id() == "4" and b.ready(), "it joins while it runs")
        b.stop()
        os.mkdir(f"{b.data}/removed-unfinished")  # as after a crash between two renames
        os.rename(f"{b.data}/volume.mdb", f"{b.data}/removed-unfinished/volume.mdb")
        a.ctl("node", "remove", "--force", "4")
        b.start()
        eventually(lambda: b.id() == "5", "it ends what it had begun")
        aside = sorted(glob.glob(f"{b.data}/removed-*"))
        assert [b.identity(f)["node"] for f in aside] == ["2", "3", "4"] and all(os.path.exists(f"{f}/volume.mdb") for f in aside)


def a_minority_waits_and_a_foreign_node_serves_nothing():
    with site(nodes=3, seeds=3) as s:
        a, b, c = s.nodes
        a.start(start="found"), b.start(), c.start()
        s.whole(a, b, c)
        c.stop()
        a.lose()
        a.start(start="wait")
        a.says("node add")
        r = a.ctl("cluster", "init", check=False)
        assert r.returncode == 1 and "second cluster" in r.stderr and not a.id(), r.stderr
        assert "cluster init" not in a.log()
        a.stop()
        a.start()
        a.says("no majority of its nodes answers")
        a.stop()
        a.start(start="found")  # by mistake
        a.serves()
        a.stop()
        a.start()
        a.serves()
        wrong = a.identity()["cluster"]
        c.start()
        a.says("cluster.foreign")
        eventually(lambda: a.log().count("cluster.foreign") == 2, "it has stopped, and waits")
        assert not a.ready() and a.identity()["cluster"] == wrong and a.log().count("storage.ready") == 1


def a_member_beyond_the_seeds_is_heard_and_a_live_node_stays():
    with site(nodes=3, seeds=1) as s:
        a, b, duplicate = s.nodes
        a.start(start="found"), b.start()
        b.serves()
        duplicate.start(peer_address=b.peer)
        duplicate.says("another node has this peer address and is not down")
        b.stop()
        duplicate.says("so the old node may still be running")
        duplicate.stop()
        b.start()
        b.serves()
        a.lose()
        a.start()
        a.says("no majority of its nodes answers")
        assert not a.id() and not duplicate.id()


def restores_instead_of_founding():
    with site(nodes=3, seeds=3) as s:
        a, b, c = s.nodes
        a.start(start="found")
        eventually(a.ready, "the cluster to back up")
        fill(a)
        a.ctl("backup", f"{s.folder}/backup")
        a.lose()
        s.settings["cluster.start"] = "restore"
        for n in s.nodes:
            n.start()
        a.says("waiting for a cluster to be restored")
        time.sleep(LISTEN_S + 1)
        assert not a.id() and a.ctl("cluster", "init", check=False).returncode == 1
        a.ctl("restore", "--from", f"{s.folder}/backup")
        s.whole(a, b, c)
        assert USER in c.ctl("user", "list").stdout


def only_a_nodes_certificate_joins():
    with site(nodes=2, seeds=1) as s:
        a, b = s.nodes
        certs = f"{s.folder}/certs"
        subprocess.run([f"{pillarbox.ROOT}/deploy/scripts/make_certs.sh", certs, "--nodes", "2", "--frontends", "1"], check=True, capture_output=True)
        s.settings.update({"cluster.node_ca": f"{certs}/node-ca.pem", "cluster.frontend_ca": f"{certs}/frontend-ca.pem"})

        def start(node, name, **more):
            node.start(certificate=f"{certs}/{name}.pem", key=f"{certs}/{name}.key", **more)
        start(a, "node-1"), start(b, "frontend-1")
        b.says("must be a node's certificate, not a frontend's")
        assert a.states() == {"1": "member"}
        a.stop(), b.stop()
        start(a, "node-1", operator_ca=f"{certs}/operator-ca.pem"), start(b, "node-2")
        eventually(lambda: b.id() == "2", "it joins")


def joins_a_cluster_of_the_older_program(level=older.LEVEL):
    program, why = older.build(level)
    if program is None:
        print(f"at level {level}, but without the older program: {why}")
    with site(nodes=3, seeds=3) as s:
        a, b, c = s.nodes
        s.settings["cluster.level_max"] = level
        a.start(program, start="found"), b.start(), c.start()
        s.whole(a, b, c)
        lost = c.id()
        c.lose()
        c.start()
        s.whole(a, b, c)
        assert a.states()[lost] == "removed" and c.id() == "4" and int(a.identity()["level"]) == level


def joins_a_cluster_of_level_9():
    joins_a_cluster_of_the_older_program(9)


def says_which_key_is_missing():
    with site(nodes=1, seeds=1) as s:
        a, = s.nodes
        for more, words in (({"seeds": ""}, "needs cluster.seeds or"), ({"peer_listen": ""}, "needs cluster.peer_listen"),
                            ({"statefulset": "other"}, "does not name a pod")):
            a.start(**more)
            assert a.process.process.wait(TIMEOUT_S) == 1 and words in a.log() and not a.id()


STORIES = [founds_and_replaces_the_first_node, refuses_nothing_for_good_without_a_domain, founds_only_when_every_pod_has_answered,
           goes_by_names_where_kubernetes_has_no_ca, a_removed_pod_joins_anew_unless_it_is_scaled_away, a_minority_waits_and_a_foreign_node_serves_nothing,
           a_member_beyond_the_seeds_is_heard_and_a_live_node_stays, restores_instead_of_founding, only_a_nodes_certificate_joins,
           joins_a_cluster_of_the_older_program, says_which_key_is_missing]
LONG_STORIES = [joins_a_cluster_of_level_9]  # These run only when they are named.


def tell(story):
    begun = time.monotonic()
    story()
    print(f"{story.__name__}: {time.monotonic() - begun:.1f} s", flush=True)


if __name__ == "__main__":
    chosen = [story for story in STORIES + LONG_STORIES if story.__name__ in sys.argv] if sys.argv[1:] else STORIES
    with concurrent.futures.ProcessPoolExecutor(len(chosen)) as pool:
        for told in [pool.submit(tell, story) for story in chosen]:
            told.result()
