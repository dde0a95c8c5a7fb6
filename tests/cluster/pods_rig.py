"""Storage nodes and frontends as Kubernetes runs them: each node has a lasting name, and a new IP address at each start.

The test runs in network and mount namespaces of its own. Names are in its own /etc/hosts, which changes only when the test says so, like a
DNS cache. An address that a node has left answers nothing."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

import pillarbox
import timing
from crash_disk import need, run, skip
from polling import eventually
from wire import Imap, Smtp

NET = "10.27.0"
RPC, EVENTS, PEER, ADMIN = 2100, 2101, 2102, 2081
SHARDS = 4
USERS = [f"u{i}@{pillarbox.DOMAIN}" for i in range(SHARDS)]
PASSWORD = "password"
WAIT_S = 90
COMMAND_S_MAX = 5


def enter_namespaces():
    """Starts the script again inside them."""
    if os.environ.get("PB_PODS") != "1":
        need("unshare", "ip", "mount")
        if subprocess.run(["unshare", "--net", "ip", "link", "add", "void", "type", "veth"]).returncode != 0:
            skip("no network namespace with a veth pair")
        os.execvpe("unshare", ["unshare", "--net", "--mount", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable, *sys.argv],
                   dict(os.environ, PB_PODS="1"))
    for words in ("link add void type veth peer name void-end", "link set void up", "link set void-end up", f"addr add {NET}.254/24 dev void"):
        run("ip", *words.split())


def get(host, port, path):
    """(status, text); status 0 if nobody answers."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{host}:{port}{path}", timeout=60) as r:
            return r.status, r.read().decode()
    except urllib.error.HTTPError as e:
        return e.code, e.read().decode()
    except OSError:
        return 0, ""


class Pod:
    def __init__(self, pods, number):
        self.pods = pods
        self.name = f"storage-{number}"
        self.data = os.path.join(pods.folder, self.name)
        self.rpc, self.events, self.peer = (f"tcp://{self.name}:{port}" for port in (RPC, EVENTS, PEER))
        self.settings = {}
        self.ip = self.process = None

    def start(self, program=None, **more):
        self.ip = self.pods.new_ip()
        self.settings.update(more)
        settings = {"data_dir": self.data, "storage.listen": f"tcp://{self.ip}:{RPC}", "storage.publish": f"tcp://{self.ip}:{EVENTS}",
                    "cluster.peer_listen": f"tcp://{self.ip}:{PEER}", "storage.admin": f"{self.ip}:{ADMIN}", "cluster.rpc_address": self.rpc,
                    "cluster.events_address": self.events, "cluster.peer_address": self.peer, "cluster.plain": "true", "cluster.start": "wait",
                    "cluster.seeds": ",".join(p.rpc for p in self.pods.all[:3]), "storage.shards": SHARDS, "storage.map_size": "1 GiB",
                    "storage.reserve": "1 MiB", **self.pods.settings, **self.settings}
        self.process = self.pods.launch(self.name, "storage", settings, program)

    def stop(self):
        assert self.process.terminate() == 0, self.process.log()[-4000:]
        run("ip", "addr", "del", f"{self.ip}/32", "dev", "lo")

    def readyz(self):
        return get(self.ip, ADMIN, "/readyz")

    def wait_ready(self):
        eventually(lambda: self.readyz()[0] == 200, lambda: f"{self.name} is ready: {self.readyz()}", pause_s=0.02)

    def wait_unready(self, words):
        eventually(lambda: (said := self.readyz())[0] == 503 and words in said[1], lambda: f"{self.name} says {words!r}: {self.readyz()}", pause_s=0.02)

    def metric(self, name):
        return next((float(line.split()[1]) for line in get(self.ip, ADMIN, "/metrics")[1].splitlines() if line.startswith(name + " ")), None)

    def ctl(self, *words, stdin=None, check=True):
        r = subprocess.run([pillarbox.binary(), "ctl", "--data", self.data, *words], input=stdin, capture_output=True, text=True, timeout=WAIT_S)
        assert r.returncode == 0 or not check, f"ctl {' '.join(words)}: {r.stdout}{r.stderr}"
        return r.stdout

    def groups(self):
        return json.loads(self.ctl("shard", "status", "--json", check=False) or "[]")


class Frontend:
    def __init__(self, pods, program=None):
        first = 3000 + 10 * len(pods.processes)
        self.lmtp, self.imap, self.admin = first, first + 1, first + 2
        settings = {f"{name}.listen": "" for name in pillarbox.LISTENERS}
        settings.update({"lmtp.listen": f"127.0.0.1:{self.lmtp}", "imap.listen": f"127.0.0.1:{self.imap}", "admin.listen": f"127.0.0.1:{self.admin}",
                         "frontend.storage": ",".join(p.rpc for p in pods.all[:3]), "frontend.threads": 1, "auth.insecure": "true",
                         "cluster.plain": "true", "hostname": "mail." + pillarbox.DOMAIN, "data_dir": pods.folder})
        self.process = pods.launch(f"frontend-{first}", "frontend", settings, program)

    def wait_ready(self):
        eventually(lambda: get("127.0.0.1", self.admin, "/readyz")[0] == 200, "the frontend is ready")
        return self

    def deliver(self, user, text="x"):
        with Smtp.greeted(self.lmtp, "LHLO") as s:
            for words, code in (("MAIL FROM:<a@b.example>", 250), (f"RCPT TO:<{user}>", 250), ("DATA", 354), (f"Subject: s\r\n\r\n{text}\r\n.", 250)):
                reply = s.ask(words)
                assert reply[0] == code, f"{user}: {reply}"


class Client(threading.Thread):
    """Delivers to all shards in turn for as long as its `with` lasts. Nothing may be refused, wait long, be lost or come twice."""

    def __init__(self, frontend):
        super().__init__(daemon=True)
        self.frontend = frontend
        self.counts = {user: self.count(user) for user in USERS}
        self.longest_s = 0
        self.failure = None
        self.ending = threading.Event()

    def count(self, user):
        with Imap(self.frontend.imap) as i:
            i.login(user, PASSWORD)
            return int(i.must("STATUS INBOX (MESSAGES)")[0].split()[-1].strip(b")"))

    def run(self):
        try:
            while not self.ending.wait(0.1):
                for user in USERS:
                    begun = time.monotonic()
                    self.frontend.deliver(user)
                    self.longest_s = max(self.longest_s, time.monotonic() - begun)
                    self.counts[user] += 1
        except (AssertionError, OSError) as e:
            self.failure = e

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, failed, *_):
        self.ending.set()
        self.join(WAIT_S)
        if failed is None:
            print(f"the longest delivery took {self.longest_s:.1f} s", flush=True)
            assert self.failure is None and not self.is_alive(), self.failure
            timing.assert_below(self.longest_s, COMMAND_S_MAX, "the slowest delivery", busy_limit_s=4 * COMMAND_S_MAX)
            assert self.counts == {user: self.count(user) for user in USERS}


class Pods:
    """In a `with`: all processes end with it, and their logs are shown if it fails."""

    def __init__(self, count, **settings):
        self.folder = tempfile.mkdtemp(prefix="pb-pods-")
        self.settings = settings
        self.all = [Pod(self, i) for i in range(count)]
        self.processes = []
        self.ips = []
        self.env = {}  # more of it, for the processes
        self.mounts = {"/etc/hosts": "127.0.0.1 localhost\n", "/etc/nsswitch.conf": "hosts: files\n"}
        for path, text in self.mounts.items():
            own = os.path.join(self.folder, os.path.basename(path))
            with open(own, "w") as f:
                f.write(text)
            run("mount", "--bind", own, path)

    def new_ip(self):
        self.ips.append(f"{NET}.{len(self.ips) + 1}")
        run("ip", "addr", "replace", f"{self.ips[-1]}/32", "dev", "lo")
        return self.ips[-1]

    def launch(self, name, role, settings, program):
        program = program or pillarbox.binary()
        self.processes.append(pillarbox.Process(name, [program, role] + pillarbox.options_for(program, settings), self.folder,
                                                dict(os.environ, **self.env)))
        return self.processes[-1]

    def resolve(self, ips=None):
        """Each name gives its pod's present address from now on, or what `ips` has for the pod; None: no such name."""
        ips = {**{pod: pod.ip for pod in self.all}, **(ips or {})}
        with open(os.path.join(self.folder, "hosts"), "r+") as f:
            f.write("".join(f"{ip} {pod.name}\n" for pod, ip in ips.items() if ip).ljust(1000))

    def found(self, program=None):
        """All pods become one cluster with USERS."""
        first = self.all[0]
        first.start(program, **{"cluster.start": "found"})
        for pod in self.all[1:]:
            pod.start(program)
        self.resolve()
        first.wait_ready()
        for pod in self.all[1:]:
            first.ctl("node", "add", pod.peer)
        first.ctl("domain", "add", pillarbox.DOMAIN)
        for user in USERS:
            first.ctl("user", "add", user, stdin=PASSWORD + "\n")
        self.wait_all_up()

    def wait_all_up(self):
        """All pods are ready, and none counts another as down. A ready node stays so for seconds after it has stood still, and may do that meanwhile."""
        def answers():
            return [pod.readyz() for pod in self.all]
        eventually(lambda: all(status == 200 and "is down" not in text for status, text in answers()), lambda: f"all are up: {answers()}")

    def __enter__(self):
        return self

    def __exit__(self, failed, *_):
        for p in self.processes:
            p.kill()
        logs = {p.name: p.log() for p in self.processes}
        for path in self.mounts:
            run("umount", path)
        for ip in self.ips:
            subprocess.run(["ip", "addr", "del", f"{ip}/32", "dev", "lo"], capture_output=True)
        shutil.rmtree(self.folder)
        defects = [m.group(0) for log in logs.values() for m in pillarbox.DEFECT.finditer(log)]
        if failed is not None or defects:
            print("\n".join(f"[{name}]\n{log[-6000:]}" for name, log in logs.items()))
        assert not defects, defects
