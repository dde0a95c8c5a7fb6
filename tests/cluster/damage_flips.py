#!/usr/bin/env python3
"""Wrong bits in pages that are in use, in the files of one of three nodes, under load: damage_flips.py [FLIPS].

After every few flips the node scrubs. Each flip is harmless or healed; only one in LMDB's own structure may stop the node, which then
names the remedy, and at most one in twenty does. No client is refused, and all acknowledged mail is there, unchanged."""
# Covers: storage/kv storage/node/scrub replication/copy

import collections
import json
import os
import re
import signal
import subprocess
import sys
import time

import pillarbox
from lmdb_pages import PAGE, Pages
from nodes_rig import Rig
from polling import eventually

NODE = 3
TOGETHER = 5
ROUND_FLIPS = 50
CLUSTER_FLIPS = 100  # then a new one, since a scrub takes longer as the mail grows
HEAL_S = 180


class Flips:
    def __init__(self, rig):
        self.rig, self.c = rig, rig.cluster
        self.parts = collections.Counter()
        self.findings = collections.Counter()
        self.in_structure = 0  # flips since the node's store was new
        self.stops = 0
        self.log_from = 0

    def is_running(self):
        try:
            with open(f"/proc/{self.c.pid(f'node-{NODE}')}/stat") as f:
                return f.read().rsplit(")", 1)[1].split()[0] != "Z"
        except OSError:
            return False

    def flip(self):
        """The node stands still meanwhile, so that its pages stay in use."""
        pid = self.c.pid(f"node-{NODE}")
        pillarbox.suspend(pid)
        try:
            paths = [os.path.join(self.c.data(NODE), name) for name in ("volume.mdb", "text.mdb")]
            files = [Pages(path) for path in paths if os.path.exists(path)]
            pages = [(f, number) for f in files for number in sorted(f.kinds)]
            for f, number in self.rig.rng.sample(pages, TOGETHER):
                offset, bit = self.rig.rng.randrange(PAGE), self.rig.rng.randrange(8)
                part = f.part(number, offset) if f is files[0] else "index"
                self.parts[part] += 1
                self.in_structure += part == "structure"
                print(f"  {part}: page {number} ({f.kinds[number]}), byte {offset}, bit {bit}", flush=True)
                with open(f.path, "r+b", buffering=0) as file:
                    times = os.fstat(file.fileno())
                    old = os.pread(file.fileno(), 1, number * PAGE + offset)
                    os.pwrite(file.fileno(), bytes([old[0] ^ 1 << bit]), number * PAGE + offset)
                    os.utime(file.fileno(), ns=(times.st_atime_ns, times.st_mtime_ns))  # as a disk would
        finally:
            os.kill(pid, signal.SIGCONT)

    def ctl(self, *words):
        """It would go on asking a node that stops meanwhile."""
        ran, deadline = self.is_running(), time.monotonic() + HEAL_S
        argv = [self.c.program, "ctl", "--data", self.c.data(NODE), *words]
        with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as p:
            while True:
                try:
                    out, err = p.communicate(timeout=0.5)
                    return subprocess.CompletedProcess(argv, p.returncode, out, err)
                except subprocess.TimeoutExpired:
                    if time.monotonic() > deadline or (ran and not self.is_running()):
                        p.kill()

    def new_log(self):
        with open(os.path.join(self.c.dir, f"node-{NODE}", "log"), errors="replace") as f:
            f.seek(self.log_from)
            text = f.read()
            self.log_from = f.tell()
        for line in text.splitlines():
            assert '"event":"scrub.stalled"' not in line, line
            if '"event":"replica.re' in line or '"event":"index.deleted"' in line:
                event = json.loads(line)
                self.findings[" by ".join(filter(None, (event["event"], event.get("by"))))] += 1
        return text

    def wait_for_checkpoint(self):
        """A new store's file has no pages to damage before its first checkpoint."""
        eventually(lambda: len(Pages(os.path.join(self.c.data(NODE), "volume.mdb")).kinds) >= 10 * TOGETHER, "the new store's first checkpoint")

    def replace(self):
        self.c.replace_disk(NODE)
        self.wait_for_checkpoint()
        self.in_structure = 0

    def stopped(self):
        log = self.new_log()
        assert self.in_structure > 0, f"the node has stopped, and its structure is whole:\n{log[-3000:]}"
        assert re.search(r'"event":"kv.(damaged|fatal)".*--replace', log), f"the node has named no remedy:\n{log[-3000:]}"
        print("  the node has stopped", flush=True)
        self.stops += 1
        self.replace()

    def heal(self):
        with open(os.path.join(self.c.data(NODE), "node.id")) as f:
            node = next(line.split()[1] for line in f if line.startswith("node "))
        deadline = time.monotonic() + HEAL_S
        done = self.ctl("scrub", "start", node, "--wait")
        while self.is_running() and done.returncode != 0:
            assert time.monotonic() < deadline, f"it does not heal:\n{done.stdout}{done.stderr}"
            time.sleep(0.2)
            done = self.ctl("scrub", "status", node)
        if not self.is_running():
            self.stopped()

    def fault(self, _cluster):
        for _ in range(ROUND_FLIPS // TOGETHER):
            if not self.is_running():
                self.stopped()
            self.flip()
            self.heal()

    def kill_and_check(self):
        """A scrub cannot see a flip in a page that the node has already copied. If the last checkpoint still uses that page,
        a crash brings the flip back, and the next scrub must heal it."""
        self.c.run("kill", str(NODE))
        check = self.ctl("check")
        if self.in_structure > 0 or "findings in the checksums of rows" not in check.stdout:
            return check
        print("  the crash has brought a flip back", flush=True)
        self.c.run("start-node", str(NODE))
        self.c.wait_settled()
        self.heal()
        self.c.run("kill", str(NODE))
        return self.ctl("check")

    def rounds(self, flips):
        self.rig.round("no flips", lambda _cluster: time.sleep(3))
        self.wait_for_checkpoint()
        for _ in range(flips // ROUND_FLIPS):
            self.rig.round(f"{ROUND_FLIPS} flips", self.fault)
        self.heal()
        self.new_log()
        waiting = 0
        if (check := self.kill_and_check()).returncode != 0:  # such a flip would stop the node once its page is written
            assert self.in_structure > 0, check
            waiting = self.in_structure
            self.replace()
        else:
            self.c.run("start-node", str(NODE))
        print(f"flips: {dict(self.parts)}; {dict(self.findings)}; stops: {self.stops}, and at most {waiting} to come")
        assert self.findings["replica.repaired by copy"] > 0
        return self.stops + waiting


def main(flips):
    stops = []
    for nth in range(flips // CLUSTER_FLIPS):
        Rig(settings=["storage.scrub_rate=1 GiB"], nth=nth).run(lambda rig: stops.append(Flips(rig).rounds(CLUSTER_FLIPS)))
    print(f"{flips} flips, of which at most {sum(stops)} stop the node")
    assert sum(stops) <= flips // 20


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 1000)
