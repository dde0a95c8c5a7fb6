#!/usr/bin/env python3
"""What many nodes, many accounts and mail that is not in memory cost, in CPU time and bytes, which a busy machine does not spoil.

    bench/scale.py nodes [N...]          3 6 12 24 nodes with three replicas under one load: the busiest node's CPU for each delivery and login
    bench/scale.py accounts [N [SHARDS]] 1,000,000 accounts in 256 shards: CPU of ctl and the node for an import, a second one, and `user usage`
    bench/scale.py cold [ACCOUNTS]       100 accounts of 120 messages, none in memory: bytes read for a command, and the time of scans. As root

It starts its own cluster with deploy/scripts/dev_cluster.sh (PB_BIN, else build/release), below TMPDIR.
"""

import contextlib
import ctypes
import imaplib
import json
import os
import random
import re
import smtplib
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request
from base64 import b64encode, encodebytes
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from hashlib import sha256

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
if os.getuid() != 0:  # Only root can read the memory figures of a confined process in /proc.
    os.environ["PILLARBOX_CONFINE_ENABLED"] = "false"
PROGRAM = os.environ.setdefault("PB_BIN", os.path.join(ROOT, "build", "release", "program", "pillarbox"))
NET, PORTS = "127.0.39", 19000
SHARDS, USERS, READERS = 192, 3840, 192  # of `nodes`; a frontend has forgotten an address before it comes again
DELIVERIES_S, LOGINS_S, SECONDS, LANES = 96, 24, 20, 8
PROCESS_MADVISE, MADV_PAGEOUT = 440, 21


def user(i: int) -> str:
    return f"u{i + 1:04d}@example.test"


def make_message(size: int) -> bytes:
    head = f"Message-ID: <{random.getrandbits(64)}@example.org>\nSubject: data\nContent-Transfer-Encoding: base64\n\n"
    return (head.encode() + encodebytes(random.randbytes(size * 3 // 4))).replace(b"\n", b"\r\n")


class Cluster:
    def __init__(self, folder: str):
        self.folder = folder
        self.nodes: list[dict] = []

    def run(self, *words: str) -> str:
        script = os.path.join(ROOT, "deploy", "scripts", "dev_cluster.sh")
        return subprocess.run([script, words[0], "--dir", self.folder, *words[1:]], check=True, stdout=subprocess.PIPE, text=True).stdout

    def ctl(self, *words: str) -> float:
        """Its CPU time."""
        with subprocess.Popen([PROGRAM, "ctl", "--data", self.nodes[0]["data"], *words], stdout=subprocess.DEVNULL) as p:
            _, status, usage = os.wait4(p.pid, 0)
        assert status == 0, f"ctl {' '.join(words)} has failed"
        return usage.ru_utime + usage.ru_stime

    def cpu(self) -> list[float]:
        clocks = (~n["pid"] << 3 | 2 for n in self.nodes)  # as clock_getcpuclockid makes them
        return [time.clock_gettime(clock) for clock in clocks]

    def metric(self, name: str) -> list[float]:
        """Of each node, summed over its labels."""
        texts = (urllib.request.urlopen(f"http://{n['host']}:{n['admin']}/metrics", timeout=30).read().decode() for n in self.nodes)
        return [sum(map(float, re.findall(rf"^{name}(?:{{.*}})? (\S+)", text, re.M))) for text in texts]

    def deliver(self, users: list[int], size: int, per_second: float = float("inf")) -> None:
        begun = time.monotonic()

        def lane(first: int) -> None:
            with smtplib.LMTP("127.0.0.1", PORTS + 424) as lmtp:
                for i in range(first, len(users), LANES):
                    time.sleep(max(0, begun + i / per_second - time.monotonic()))
                    lmtp.sendmail("sender@example.org", [user(users[i])], make_message(size))

        with ThreadPoolExecutor(LANES) as pool:
            list(pool.map(lane, range(min(LANES, len(users)))))

    def session(self, i: int, *commands: str) -> None:
        with imaplib.IMAP4("127.0.0.1", PORTS + 143) as imap:
            imap.login(user(i), "pw")
            imap.select("INBOX", readonly=True)
            for command in commands:
                assert imap.xatom(*command.split(" ", 1))[0] == "OK"


@contextlib.contextmanager
def cluster(nodes: int, shards: int, users: int, *settings: str) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(prefix="pb-scale-") as folder:
        c = Cluster(folder)
        try:
            c.run("start", "--nodes", str(nodes), "--frontends", "1", "--replicas", "3", "--shards", str(shards), "--users", str(users),
                  "--insecure-auth", "--net", NET, "--port-base", str(PORTS), *(w for s in settings for w in ("--set", s)))
            c.nodes = json.loads(c.run("status", "--json"))["nodes"]
            yield c
        finally:
            c.run("stop")


def growth(read: Callable[[], list[float]], work: Callable[[], object]) -> tuple[list[float], float]:
    """How fast each counter grows during the work, and how long that takes."""
    before, begun = read(), time.monotonic()
    work()
    after, seconds = read(), time.monotonic() - begun
    return [(b - a) / seconds for a, b in zip(before, after)], seconds


def mixed_load(c: Cluster) -> None:
    with ThreadPoolExecutor(1) as pool:
        deliveries = pool.submit(c.deliver, [i * 7 % USERS for i in range(DELIVERIES_S * SECONDS)], 4096, DELIVERIES_S)
        begun = time.monotonic()
        for i in range(LOGINS_S * SECONDS):
            time.sleep(max(0, begun + i / LOGINS_S - time.monotonic()))
            c.session(i % READERS)
        deliveries.result()


def part_nodes(*counts: int) -> None:
    print("| nodes | busiest node, CPU us an operation | mean | idle CPU, % | maps and tables, idle bytes/s: mean, most | threads |")
    for count in counts or (3, 6, 12, 24):
        with cluster(count, SHARDS, USERS) as c:
            for i in range(READERS):  # the first login of each costs a hash
                c.session(i)
            time.sleep(20)  # the leaders find their places
            idle, _ = growth(lambda: c.cpu() + c.metric("pillarbox_map_bytes_total"), lambda: time.sleep(SECONDS))
            idle_cpu, maps = idle[:count], idle[count:]
            busy, seconds = growth(c.cpu, lambda: mixed_load(c))
            us = [(b - i) * seconds * 1e6 / ((DELIVERIES_S + LOGINS_S) * SECONDS) for i, b in zip(idle_cpu, busy)]
            threads = max(len(os.listdir(f"/proc/{n['pid']}/task")) for n in c.nodes)
            print(f"| {count} | {max(us):.0f} | {sum(us) / count:.0f} | {100 * sum(idle_cpu) / count:.1f} | {sum(maps) / count:.0f}, {max(maps):.0f} | "
                  f"{threads} |", flush=True)


def part_accounts(count: int = 1000000, shards: int = 256) -> None:
    with cluster(1, shards, 0) as c:
        path = os.path.join(c.folder, "users.csv")
        password = "{SSHA256}" + b64encode(sha256(b"pwsalt").digest() + b"salt").decode()
        with open(path, "w") as f:
            f.write("address,password\n")
            f.writelines(f"{user(i)},{password}\n" for i in range(count))
        print("| command | CPU s of ctl | of the node |")
        for words in ["account", "import", path], ["account", "import", path], ["user", "usage"]:
            before = c.cpu()[0]
            own = c.ctl(*words)
            print(f"| `{' '.join(words[:2])}` | {own:.1f} | {c.cpu()[0] - before:.1f} |", flush=True)
        print(f"store: {c.metric('pillarbox_store_used_bytes')[0] / 1e6:.0f} MB")


def evict(node: dict) -> None:
    """Takes the store's pages out of the node's map, and then out of the page cache."""
    time.sleep(2)
    path = os.path.realpath(node["data"] + "/volume.mdb")
    with open(f"/proc/{node['pid']}/maps") as f:
        start = next(int(line.split("-")[0], 16) for line in f if line.endswith(path + "\n"))
    with open(path, "rb") as store, open(os.pidfd_open(node["pid"]), "rb") as process:
        os.fdatasync(store)
        span = struct.pack("PN", start, os.path.getsize(path))
        assert ctypes.CDLL(None).syscall(PROCESS_MADVISE, process.fileno(), span, ctypes.c_long(1), MADV_PAGEOUT, 0) >= 0, "this needs root"
        os.posix_fadvise(store.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def read_bytes(node: dict) -> int:
    with open(f"/proc/{node['pid']}/io") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("read_bytes"))


def part_cold(count: int = 100) -> None:
    with cluster(1, 4, count + 1, "storage.text_index=false", "storage.copy_rate=64 GiB") as c:
        node = c.nodes[0]
        c.deliver([i % count for i in range(count * 120)], 60000)
        c.deliver([count] * count * 200, 2000)
        commands: dict[str, Callable[[int], object]] = {
            "login and EXAMINE": c.session,
            "and a list of 50": lambda i: c.session(i, "FETCH 71:* (FLAGS ENVELOPE)"),
            "and a body of 60 kB": lambda i: c.session(i, "FETCH 7 BODY.PEEK[]"),
            "and a search of 120 bodies": lambda i: c.session(i, "SEARCH BODY nothing"),
            "a delivery of 4 kB": lambda i: c.deliver([i], 4000)}
        print("| command | KiB read |")
        for name, command in commands.items():
            first, *others = random.sample(range(count), min(count, 9))
            evict(node)
            command(first)  # this and the node's background jobs read the pages that any node has in memory
            time.sleep(3)
            before = read_bytes(node)
            for i in others:
                command(i)
            print(f"| {name} | {(read_bytes(node) - before) / len(others) / 1024:.0f} |", flush=True)
        scans: dict[str, Callable[[], object]] = {
            f"the flags of {count * 200} messages": lambda: c.session(count, "FETCH 1:* FLAGS"),
            "a search of their subjects": lambda: c.session(count, "SEARCH SUBJECT nothing"),
            "a search of their bodies": lambda: c.session(count, "SEARCH BODY nothing"),
            "a backup": lambda: c.ctl("backup", tempfile.mkdtemp(dir=c.folder) + "/backup")}
        c.session(count)
        print("| scan | s | MiB read |")
        for name, scan in scans.items():
            evict(node)
            before, begun = read_bytes(node), time.monotonic()
            scan()
            print(f"| {name} | {time.monotonic() - begun:.2f} | {(read_bytes(node) - before) >> 20} |", flush=True)


def main() -> None:
    parts: dict[str, Callable[..., None]] = {"nodes": part_nodes, "accounts": part_accounts, "cold": part_cold}
    if len(sys.argv) < 2 or sys.argv[1] not in parts or not all(w.isdigit() for w in sys.argv[2:]):
        sys.exit(__doc__)
    parts[sys.argv[1]](*map(int, sys.argv[2:]))


if __name__ == "__main__":
    main()
