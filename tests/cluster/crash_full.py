#!/usr/bin/env python3
"""The disk fills up under load and is freed again: crash_full.py [ROUNDS].

Half of the rounds have no reserve, so that writes of the store itself find no space; the others stop at the reserve, where
what frees is still taken. What is refused is refused temporarily, the server lives on and goes on when there is space. Then
it is killed: with space, or on the full disk, where the next start must wait for space.
"""
# Covers: storage/kv storage/node/writer

import errno
import os
import random
import smtplib
import sys
import tempfile
import time

import mail
from crash_disk import LoopDisk, need
from crash_load import address
from crash_rig import Rig

ROUNDS = 6
ROUND_MB = 64  # of the disk; the store grows by 20 to 50 in a round
RESERVES = ["0", "8 MiB"]
NOTICED_S = 120
FILLER = "filler"  # a user whom the load leaves alone
FILLER_BYTES_MIN = 1 << 10
FILLER_BYTES_MAX = 256 << 10


class Ballast:
    def __init__(self, disk):
        self.disk = disk
        self.path = os.path.join(disk.path, "ballast")

    def fill(self, leave):
        """Fills the disk, except for about `leave` octets."""
        with open(self.path, "ab") as f:
            try:
                while (excess := self.disk.free() - leave) > 0:
                    os.posix_fallocate(f.fileno(), os.path.getsize(self.path), excess)
            except OSError as e:
                if e.errno != errno.ENOSPC:
                    raise

    def free(self):
        os.unlink(self.path)


class FullRig(Rig):
    has_no_free_block = False

    def check(self):
        """A replay may need a few more blocks than the server had. The check of the next round covers the same store."""
        code, text = self.server.check()
        assert code == 0 or (self.has_no_free_block and "cannot be replayed: storage is full" in text), f"round {self.rounds}: ctl check found\n{text}"


def filler_taken(server, size):
    octets = mail.dense(random.randrange(1 << 30), size)
    with smtplib.LMTP("127.0.0.1", server.ports["lmtp"], "client.example.test", timeout=NOTICED_S) as c:
        try:
            c.sendmail("load@example.test", [address(FILLER)], octets)
            return True
        except smtplib.SMTPRecipientsRefused as e:
            code, text = e.recipients[address(FILLER)]
        except smtplib.SMTPDataError as e:
            code, text = e.args
    assert code // 100 == 4, f"a full disk refused for good: {code} {text}"
    return False


def fill_store(server, ballast, load):
    """Returns when the load is refused. A disk without free blocks is not enough: the store has free pages and has taken blocks ahead.
    Large messages use them up, however slow the load is."""
    size, taken, deadline = FILLER_BYTES_MAX, 0, time.monotonic() + NOTICED_S
    while not load.refused():
        assert taken < os.path.getsize(ballast.disk.image), "more mail was taken than the disk holds"
        assert time.monotonic() < deadline, "the store is full, but the load is not refused"
        ballast.fill(0)
        if filler_taken(server, size):
            taken, deadline = taken + size, time.monotonic() + NOTICED_S
            size = min(size * 2, FILLER_BYTES_MAX)
        else:
            size = max(size // 2, FILLER_BYTES_MIN)
            time.sleep(0.05)


def full_round(rig, ballast, reserve, kill_full):
    rig.stop()
    rig.server.settings["storage.reserve"] = reserve
    server = rig.server

    def fault(load):
        time.sleep(rig.rng.uniform(0.3, 0.8))
        ballast.fill(rig.rng.choice([0, 0, 100 << 10, 1 << 20]))
        time.sleep(rig.rng.uniform(0.8, 1.6))
        fill_store(server, ballast, load)
        assert server.processes[0].alive(), f"a full disk ended the server\n{server.logs()[-8000:]}"
        if not kill_full:
            ballast.free()
            load.wait_acknowledged(load.acknowledged() + 20)
        rig.has_no_free_block = kill_full and reserve == "0"
        server.kill9()

    def restart():
        if not kill_full:
            server.start()
            return
        server.launch()
        time.sleep(1.5)
        assert server.processes[0].alive(), f"did not wait for space at start\n{server.logs()[-8000:]}"
        ballast.free()
        rig.has_no_free_block = False
        server.wait_ready()

    rig.round(f"full disk, reserve {reserve}, killed {'full' if kill_full else 'later'}", fault, restart)


def main(rounds):
    need("mkfs.ext4", "mount")
    with tempfile.TemporaryDirectory(prefix="pb-disk-") as folder:
        disk = LoopDisk(folder, ROUND_MB * (rounds + 2))
        disk.mount()
        rig = FullRig({"data_dir": os.path.join(disk.path, "data")})
        rig.may_refuse = True

        def fills(_rig):
            rig.server.start()
            rig.server.add_user(FILLER)
            for i in range(rounds):
                full_round(rig, Ballast(disk), RESERVES[i % 2], i // 2 % 2 == 0)
            rig.enough(10)

        try:
            rig.run(fills)
        finally:
            disk.unmount()


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else ROUNDS)
