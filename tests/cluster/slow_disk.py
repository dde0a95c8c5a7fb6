#!/usr/bin/env python3
"""Bulk reads of a cold store on a disk with 3,000 IOPS and 125 MB/s: slow_disk.py [LAYOUT...].

A throttle adds no latency, so the test counts the waits for the disk and the bytes read.
With PB_LARGE=1 there are 160 shards and 2 GB, and the test also prints the copy's rate and the latency of deliveries."""
# Covers: replication replication/copy replication/log storage/kv storage/driver

import base64
import collections
import contextlib
import ctypes
import fcntl
import glob
import json
import os
import platform
import random
import re
import struct
import subprocess
import sys
import tempfile
import threading
import time

import pillarbox
import sparse_store
from crash_disk import LoopDisk, need, run, skip
from pods_rig import PASSWORD, Frontend, Pods, enter_namespaces
from polling import eventually
from wire import Imap

LARGE = os.environ.get("PB_LARGE") == "1"
MIB = 1 << 20
IOPS, BYTES_PER_S = 3000, 125_000_000
COPY_RATE = 64 * MIB
WAITS_PER_MIB_MAX = 16
WRITER_WAITS_MAX = 20  # for each shard, whose first writes after a restart need pages too
STEP_S = 3600 if LARGE else 300
USERS_PER_SHARD = 2
PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}
PERF_TYPE_TRACEPOINT, PERF_INHERIT, PERF_SET_FILTER = 2, 2, 0x40082406
SETTINGS = {"storage.text_index": "false", "storage.scrub_interval": "0 s", "storage.scrub_rate": "1 GiB", "storage.copy_rate": COPY_RATE,
            "storage.sole_log": "64 KiB", "storage.map_size": "2 TiB"}

# `read_max` bounds the bytes read for each byte used. Leaves are not full, and an account's short notes share them with other accounts.
Layout = collections.namedtuple("Layout", "shards messages_per_user message_bytes messages_per_append is_scattered read_max")
LAYOUTS = {"interleaved": Layout(160, 200, 31000, 1, False, 1.3) if LARGE else Layout(20, 60, 31000, 1, False, 1.3),
           "notes": Layout(160, 2000, 700, 2, False, 3) if LARGE else Layout(4, 1500, 700, 2, False, 3),
           "scattered": Layout(16, 200, 31000, 1, True, 1.3) if LARGE else Layout(2, 150, 31000, 1, True, 1.3)}


def read(path):
    with open(path) as f:
        return f.read()


def major_faults(stat):
    return int(read(stat).rpartition(")")[2].split()[9])


def bytes_read_by(task):
    return int(re.search(r"\nread_bytes: (\d+)", read(f"{task}/io")).group(1))


def write(path, text):
    with open(path, "w") as f:
        f.write(text)


class Throttle(contextlib.AbstractContextManager):
    """A control group of the test's own, which limits one device. Without the I/O controller nothing is limited."""

    def __init__(self, device):
        device = f"{os.major(device)}:{os.minor(device)}"
        if os.path.isdir("/sys/fs/cgroup/blkio"):
            self.path = f"/sys/fs/cgroup/blkio/pb-slow-disk-{random.getrandbits(32)}"
            limits = {f"blkio.throttle.{way}_{unit}_device": f"{device} {n}" for way in ("read", "write")
                      for unit, n in (("iops", IOPS), ("bps", BYTES_PER_S))}
        else:
            self.path = f"/sys/fs/cgroup/pb-slow-disk-{random.getrandbits(32)}"
            limits = {"io.max": f"{device} riops={IOPS} wiops={IOPS} rbps={BYTES_PER_S} wbps={BYTES_PER_S}"}
        try:
            os.mkdir(self.path)
            for name, text in limits.items():
                write(os.path.join(self.path, name), text)
        except OSError as e:
            print(f"the disk is not throttled: {e}")
            self.__exit__()

    def add(self, pid):
        if self.path:
            write(os.path.join(self.path, "cgroup.procs"), str(pid))

    def __exit__(self, *_):
        with contextlib.suppress(OSError):
            os.rmdir(self.path or "")
        self.path = None


def switch_tracepoint():
    """Returns the number of the kernel's tracepoint for context switches."""
    with tempfile.TemporaryDirectory() as folder:
        if subprocess.run(["mount", "-t", "tracefs", "none", folder]).returncode != 0:
            skip("the kernel has no tracefs")
        try:
            return int(read(f"{folder}/events/sched/sched_switch/id"))
        finally:
            run("umount", folder)


class Waits(contextlib.AbstractContextManager):
    """Counts the uninterruptible sleeps of the threads with one name, and of the threads that they start. Those are their waits for the disk.

    A wait for a page that was requested before is no major fault. Only the other threads, which also wait for flushes, are measured by their faults."""

    def __init__(self, pid, readers):
        threads = {path: read(f"{path}/comm").strip() for path in glob.glob(f"/proc/{pid}/task/*")}
        self.counters = [self.counter_open(int(os.path.basename(path))) for path, name in threads.items() if name == readers]
        self.faults = {path: (name, major_faults(f"{path}/stat")) for path, name in threads.items() if name != readers}
        assert self.counters, f"no thread is called {readers}"

    @staticmethod
    def counter_open(thread):
        attributes = struct.pack("=IIQ24xQ16x", PERF_TYPE_TRACEPOINT, 64, switch_tracepoint(), PERF_INHERIT)
        libc = ctypes.CDLL(None, use_errno=True)
        fd = libc.syscall(PERF_EVENT_OPEN[platform.machine()], attributes, thread, -1, -1, 0)
        if fd < 0:
            skip(f"no performance counters: {os.strerror(ctypes.get_errno())}")
        fcntl.ioctl(fd, PERF_SET_FILTER, b"prev_state == 2\0")
        return fd

    def of_readers(self):
        return sum(struct.unpack("=Q", os.read(fd, 8))[0] for fd in self.counters)

    def of_others(self):
        waits = collections.Counter()
        for path, (name, before) in self.faults.items():
            with contextlib.suppress(OSError):
                waits[name] += major_faults(f"{path}/stat") - before
        return +waits

    def __exit__(self, *_):
        for fd in self.counters:
            os.close(fd)


class ColdNode:
    """The node on the slow disk, and what its bulk reads have cost."""

    def __init__(self, pods, disk, throttle, layout):
        self.pods, self.throttle, self.layout = pods, throttle, layout
        self.pod = pods.all[0]
        self.pod.data = os.path.join(disk.path, "data")
        self.failures = []

    def ctl(self, *words, stdin=None):
        r = subprocess.run([pillarbox.binary(), "ctl", "--data", self.pod.data, *words], input=stdin, capture_output=True, text=True, timeout=STEP_S)
        assert r.returncode == 0, f"ctl {' '.join(words)}: {r.stdout}{r.stderr}"
        return r.stdout

    def start(self):
        self.pod.start(**{"cluster.start": "found", "storage.shards": self.layout.shards})
        self.pods.resolve()
        eventually(lambda: self.pod.readyz()[0] == 200, "the node is ready")
        self.writer = os.path.dirname(next(path for path in self.pod.process.thread_stats() if "(pb-writer)" in read(path)))
        self.pid = int(self.writer.split("/")[2])

    def restart_cold(self):
        self.pod.stop()
        with open(os.path.join(self.pod.data, "volume.mdb"), "rb") as f:
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        self.start()
        self.throttle.add(self.pid)
        self.wait_until_it_reads_nothing()

    def read_bytes(self):
        return bytes_read_by(f"/proc/{self.pid}")

    def read_requests(self):
        """Those that the device has merged count too, as they do for the throttle."""
        device = os.stat(self.pod.data).st_dev
        return sum(map(int, read(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").split()[:2]))

    def wait_until_it_reads_nothing(self):
        seen = []
        eventually(lambda: seen.append(self.read_bytes()) or seen[-4:].count(seen[-1]) == 4, "the node to be idle", deadline_s=STEP_S, pause_s=0.5)

    def measure(self, what, readers, work, stores_mail=False):
        """`work` returns the bytes that it has used. `readers` is the name of the threads that read them.

        If the work also stores mail on this node, the writer may read ahead in the target shard. Whether it does depends on the sizes of its
        batches. Those bytes are not part of the bulk read, so only the writer's waits are limited."""
        self.restart_cold()
        before, requests_before, writer_before = self.read_bytes(), self.read_requests(), bytes_read_by(self.writer)
        with Waits(self.pid, readers) as waits:
            used_mib = work() / MIB
            per_mib, others = waits.of_readers() / used_mib, waits.of_others()
        ratio = (self.read_bytes() - before) / MIB / used_mib
        writer_ratio = (bytes_read_by(self.writer) - writer_before) / MIB / used_mib
        bulk_ratio = ratio - writer_ratio if stores_mail else ratio
        line = (f"{what}: {used_mib:.1f} MiB used, {ratio:.2f} times as much read ({writer_ratio:.2f} by the writer), {per_mib:.1f} waits and "
                f"{(self.read_requests() - requests_before) / used_mib:.0f} requests per MiB; other threads: {dict(others)}")
        print(line, flush=True)
        waits_fit = 0 < per_mib <= WAITS_PER_MIB_MAX and others["pb-writer"] <= WRITER_WAITS_MAX * self.layout.shards
        if not (waits_fit and ratio > 0.5 and bulk_ratio < self.layout.read_max):
            self.failures.append(line)


def users_of(layout):
    return [f"u{n:04}@{pillarbox.DOMAIN}" for n in range(1, USERS_PER_SHARD * layout.shards + 1)]


def message(size):
    return b"From: a@b.example\r\nSubject: s\r\nContent-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n" + \
        base64.encodebytes(os.urandom(size)).replace(b"\n", b"\r\n")


def fill(node, frontend):
    """The users get their mail in turn, so that the shards interleave in the file."""
    layout = node.layout
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(Imap(frontend.imap)) for _ in users_of(layout)]
        for session, user in zip(sessions, users_of(layout)):
            session.login(user, PASSWORD)
        for _ in range(layout.messages_per_user // layout.messages_per_append):
            for session in sessions:
                mails = (message(layout.message_bytes) for _ in range(layout.messages_per_append))
                session.send(b"a APPEND INBOX" + b"".join(b" {%d+}\r\n%s" % (len(m), m) for m in mails) + b"\r\n")
            for session in sessions:
                reply = session.response()
                assert reply.startswith(b"a OK"), reply


def scatter(node):
    """Leaves one free page in each 2 MiB, enough for all the mail."""
    pages = 2 * len(users_of(node.layout)) * node.layout.messages_per_user * node.layout.message_bytes // 4096
    node.pod.stop()
    sparse_store.stretch(node.pod.data, (pages + 2000) * 512, sparse_store.scattered_rows(1000 * 512, pages, 1, 512))
    node.start()


def scrub(node):
    node.ctl("scrub", "start", "--wait")
    return node.pod.metric("pillarbox_store_used_bytes")


def backup(node):
    with tempfile.TemporaryDirectory(prefix="pb-backup-") as folder:
        node.ctl("backup", os.path.join(folder, "full"))
    return sent_bytes(node)


def sent_bytes(node):
    """The metric lags a little behind the work."""
    node.wait_until_it_reads_nothing()
    return node.pod.metric("pillarbox_copy_sent_bytes")


def move(node):
    """Moves four accounts to the next shard."""
    for user in users_of(node.layout)[:4]:
        shard = json.loads(node.ctl("user", "show", user, "--json"))["shard"]
        node.ctl("account", "move", user, "--to-shard", str(shard % node.layout.shards + 1))
    return node.pod.metric("pillarbox_account_move_bytes_total")


def copy(node, receiver):
    def all_have_it():
        progress.append((time.monotonic(), node.pod.metric("pillarbox_copy_sent_bytes") or 0))
        groups = node.pod.groups()
        return groups and all(len(g["servers"]) == 2 and g["settled"] for g in groups)
    progress = []
    node.ctl("node", "add", receiver.peer)
    eventually(all_have_it, "all replicas are copied", deadline_s=STEP_S, pause_s=0.5)
    sent = sent_bytes(node)
    if LARGE:
        first, last = (next((p for p in progress if p[1] >= share * sent), progress[-1]) for share in (0.1, 0.9))
        rate = (last[1] - first[1]) / max(last[0] - first[0], 0.5)
        print(f"the copies reached {100 * rate / COPY_RATE:.0f} % of their rate (80 % if the disk has the IOPS)")
    return sent


def deletion(node):
    used = node.pod.metric("pillarbox_store_used_bytes")
    node.ctl("node", "drain", "1")
    eventually(lambda: node.pod.metric("pillarbox_store_used_bytes") < used / 10, "the replicas are deleted", deadline_s=STEP_S, pause_s=0.5)
    return used


def delivery_p99_s(frontend, users, goes_on):
    times = []
    while goes_on(len(times)) and len(times) < 100000:
        begun = time.monotonic()
        frontend.deliver(random.choice(users))
        times.append(time.monotonic() - begun)
        time.sleep(0.01)
    return sorted(times)[len(times) * 99 // 100]


def print_delivery_latency(node, frontend):
    """A backup reads as a copy does, and leaves the groups as they are."""
    users = users_of(node.layout)
    node.restart_cold()
    frontend.wait_ready()
    alone = delivery_p99_s(frontend, users, lambda n: n < 1000)
    node.restart_cold()
    frontend.wait_ready()
    reader = threading.Thread(target=backup, args=(node,))
    reader.start()
    beside = delivery_p99_s(frontend, users, lambda n: n == 0 or reader.is_alive())
    reader.join()
    print(f"the p99 of deliveries is {alone * 1000:.0f} ms alone, and {beside * 1000:.0f} ms beside a backup (at most twice as long)")


def measure_all(node, pods):
    node.start()
    node.ctl("domain", "add", pillarbox.DOMAIN)
    node.ctl("user", "add-many", pillarbox.DOMAIN, str(len(users_of(node.layout))), stdin=PASSWORD + "\n")
    if node.layout.is_scattered:
        scatter(node)
    frontend = Frontend(pods).wait_ready()
    fill(node, frontend)
    node.measure("scrub", "pb-scrub", lambda: scrub(node))
    node.measure("backup", "pb-prefetch", lambda: backup(node))
    node.measure("account move", "pb-moves", lambda: move(node), stores_mail=True)
    if LARGE:
        print_delivery_latency(node, frontend)
    pods.all[1].start()
    node.measure("copy", "pb-prefetch", lambda: copy(node, pods.all[1]))
    node.measure("deletion", "pb-prefetch", lambda: deletion(node))


def run_layout(layout):
    with tempfile.TemporaryDirectory(prefix="pb-slow-disk-") as folder, contextlib.ExitStack() as stack:
        disk = LoopDisk(folder, 8000 if LARGE else 1500)
        disk.mount()
        stack.callback(disk.unmount)
        throttle = stack.enter_context(Throttle(os.stat(disk.path).st_dev))
        pods = stack.enter_context(Pods(2, **SETTINGS))
        node = ColdNode(pods, disk, throttle, layout)
        measure_all(node, pods)
    return node.failures


if __name__ == "__main__":
    enter_namespaces()
    need("mkfs.ext4")
    if os.path.exists(os.environ.get("PB_RELEASE_BIN", "")):
        os.environ["PB_BIN"] = os.environ["PB_RELEASE_BIN"]
    failures = []
    for name in sys.argv[1:] or LAYOUTS:
        print(f"{name}: {LAYOUTS[name]}", flush=True)
        failures += [f"{name}, {line}" for line in run_layout(LAYOUTS[name])]
    assert not failures, "\n".join(failures)
