"""Clusters that share a backup bucket, which counts what each process transfers."""

import base64
import collections
import concurrent.futures
import contextlib
import glob
import json
import os
import random
import re
import secrets
import smtplib
import subprocess
import tempfile
import threading
import time

import pillarbox
import s3_mock
from crash_look import fetch
from nodes_rig import Cluster
from wire import Imap

MIB = 1 << 20
CTL = "ctl"
COMMAND_S = 900


class CountingBucket(s3_mock.Mock):
    """`transferred` has the bytes of backup files by process: (site, node) or CTL. While `is_closed_to_nodes` is set, only ctl can connect."""

    def __init__(self, tls_folder=None):
        self.sites = []
        self.owners = {}  # by the client's port
        self.transferred = collections.Counter()
        self.is_closed_to_nodes = False
        super().__init__(tls_folder)
        self.page_items = 1000
        self.refuse = self.note_caller

    def owner(self, port):
        with open("/proc/net/tcp") as f:
            sockets = {f"socket:[{row[9]}]" for row in map(str.split, f) if row[1].endswith(f":{port:04X}")}
        for site in self.sites:
            for node in range(1, site.nodes + 1):
                with contextlib.suppress(OSError):
                    for path in glob.glob(f"/proc/{site.pid(f'node-{node}')}/fd/*"):
                        with contextlib.suppress(OSError):
                            if os.readlink(path) in sockets:
                                return site.name, node
        return CTL

    def verify_request(self, request, client_address):
        self.owners[client_address[1]] = self.owner(client_address[1])
        return not self.is_closed_to_nodes or self.owners[client_address[1]] == CTL

    def note_caller(self, handler, method, key):
        if "/data/" not in key or method not in ("GET", "PUT"):
            return
        size = int(handler.headers.get("content-length", 0)) or len(self.objects.get(key, b""))
        if wanted := re.fullmatch(r"bytes=(\d+)-(\d+)", handler.headers.get("range", "")):
            size = min(size, int(wanted[2]) + 1) - int(wanted[1])
        self.transferred[self.owners[handler.client_address[1]]] += size

    def forget(self):
        with self.lock:
            self.log.clear()
            self.transferred.clear()

    def keys(self, method, pattern=""):
        with self.lock:
            return [r.key for r in self.log if r.method == method and r.status < 300 and re.search(pattern, r.key)]

    def uploaded_bases(self):
        return {key.rsplit(".", 1)[0] for key in self.keys("PUT", r"/data/\w+/\d{5}/")}

    def shares(self):
        total = sum(self.transferred.values())
        return {owner: n / total for owner, n in self.transferred.items()}


class Site(Cluster):
    """A cluster whose ctl has the backup key and the credentials. Its nodes have neither."""

    def __init__(self, sites, name, nodes, shards, nth=0):
        release = os.environ.get("PB_RELEASE_BIN", "")
        super().__init__(release if os.path.exists(release) else pillarbox.binary(), nodes, frontends=1)
        self.name, self.shards, self.sites = name, shards, sites
        self.base += 1000 * nth
        self.first += ["--shards", str(shards), "--replicas", "3", "--port-base", str(self.base)]
        self.commands = []

    def found(self, is_empty=False):
        self.run(*self.first)
        self.wait_settled()
        self.ports = self.frontends()[0].ports
        if is_empty:
            self.ctl("domain", "remove", pillarbox.DOMAIN)
        return self

    def begin(self, *words):
        """Starts ctl on node 1. What it has printed so far is in `said()` of the result."""
        output = tempfile.NamedTemporaryFile(dir=self.folder, delete=False)
        env = dict(os.environ, PILLARBOX_BACKUP_KEY_FILE=self.sites.key_file, PILLARBOX_BACKUP_CREDENTIALS_FILE=self.sites.credentials)
        with output:
            command = subprocess.Popen([self.program, "ctl", "--data", self.data(1), *words], stdout=output, stderr=output, env=env)

        def said():
            with open(output.name) as f:
                return f.read()
        command.said = said
        self.commands.append(command)
        return command

    def says(self, *words, status=0):
        command = self.begin(*words)
        assert command.wait(COMMAND_S) == status, f"{words}: {command.returncode}\n{command.said()}"
        return command.said()

    def rotate(self, *options):
        return self.says("backup", "rotate", self.sites.url, *options)

    def follow(self):
        return self.says("restore", "--from", self.sites.url, "--follow", "--once", "--nodes", str(self.nodes))

    def add_a_user_to_each_shard(self):
        def add(n):
            user = f"u{n}@{pillarbox.DOMAIN}"
            self.ctl("user", "add", user, stdin="password\n")
            if json.loads(self.ctl("user", "show", user, "--json"))["shard"] != n:
                self.ctl("account", "move", user, "--to-shard", str(n))
            return user
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return list(pool.map(add, range(1, self.shards + 1)))

    def deliver(self, users, size=500):
        """Each user gets one message that cannot be compressed."""
        def send(part):
            with smtplib.LMTP("127.0.0.1", self.ports["lmtp"], local_hostname="client.example.test", timeout=120) as c:
                for user in part:
                    text = base64.encodebytes(random.randbytes(size * 3 // 4)).replace(b"\n", b"\r\n")
                    c.sendmail("sender@remote.test", [user], f"Subject: {secrets.token_hex(8)}\r\n\r\n".encode() + text)
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(send, [users[i::4] for i in range(4)]))

    def inboxes(self, users):
        """Returns {user: {UID: size and subject}}."""
        def inbox(user):
            with Imap(self.ports["imap"], timeout=120) as c:
                c.login(user, "password")
                if b"* 0 EXISTS" in c.must("EXAMINE INBOX"):
                    return {}
                return fetch(c, "1:* (UID RFC822.SIZE BODY.PEEK[HEADER.FIELDS (Subject)])")
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return dict(zip(users, pool.map(inbox, users)))

    def cpu_s(self):
        """Returns the CPU time of all nodes."""
        ticks = 0
        for node in range(1, self.nodes + 1):
            with open(f"/proc/{self.pid(f'node-{node}')}/stat") as f:
                ticks += sum(map(int, f.read().rsplit(")", 1)[1].split()[11:13]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def abandon(self):
        for command in self.commands:
            command.kill()
            command.wait()
        if os.path.exists(self.folder):
            super().abandon()


class Sites:
    def __init__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="pb-")
        self.bucket = CountingBucket()
        self.url = self.bucket.url("prod")
        self.key = secrets.token_hex(32)
        self.key_file = os.path.join(self.folder.name, "key")
        with open(self.key_file, "w") as f:
            f.write(self.key + "\n")
        self.credentials = self.bucket.credentials(os.path.join(self.folder.name, "credentials"))
        self.release = threading.Event()  # ends every stalled request

    def site(self, name, nodes, shards, nth=0):
        site = Site(self, name, nodes, shards, nth)
        self.bucket.sites.append(site)
        return site

    def stall_bases(self, after):
        """Lets the bases of only `after` shards end. Returns the set of the keys whose uploads are stalled."""
        permitted, lock = set(), threading.Lock()
        stalled = set()

        def before(method, key):
            if method == "PUT" and (base := re.search(r"/data/\w+/(\d{5})/", key)):
                with lock:
                    if len(permitted) < after:
                        permitted.add(base[1])
                if base[1] not in permitted:
                    stalled.add(key)
                    self.release.wait(600)
        self.release.clear()
        self.bucket.before = before
        return stalled

    def unstall(self):
        self.bucket.before = None
        self.release.set()

    def tell(self, *stories):
        try:
            for story in stories:
                begun = time.monotonic()
                self.bucket.forget()
                story()
                print(f"{story.__name__}: {time.monotonic() - begun:.1f} s", flush=True)
            for site in self.bucket.sites:
                assert not os.path.exists(site.dir) or not site.defects(), site.defects()
        except BaseException:
            for site in (site for site in self.bucket.sites if os.path.exists(site.folder)):
                print(site.logs()[-5000:], *(command.said()[-2000:] for command in site.commands[-2:]), sep="\n")
            raise
        finally:
            self.release.set()
            for site in self.bucket.sites:
                site.abandon()
            self.bucket.close()
            self.folder.cleanup()
