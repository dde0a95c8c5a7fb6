#!/usr/bin/env python3
"""Power cuts, damage and replica copies in stores whose page numbers pass 2^31 and 2^32.

A file on ext4 ends at page 2^32, so the sparse stores are on XFS and tmpfs."""
# Covers: storage/kv

import os
import tempfile

import nodes_damage
import sparse_store
from crash_disk import XFS, NbdDisk, need, skip
from crash_powercut import DISK_MB, cut_under_load
from crash_rig import Rig

MAP_SIZE = "17 TiB"
ROUNDS = 10 if os.environ.get("PB_LARGE") == "1" else 3
PAGES_BELOW = 100  # The store gets this many pages below the boundary.


def assert_crossed(data, boundary):
    assert sparse_store.last_page(data) > boundary, "the store has not grown past the boundary"


def cut_power(boundary):
    with tempfile.TemporaryDirectory(prefix="pb-disk-") as folder:
        disk = NbdDisk(folder, DISK_MB, XFS)
        disk.mount()
        rig = Rig({"data_dir": os.path.join(disk.path, "data"), "storage.map_size": MAP_SIZE})

        def cuts(_rig):
            sparse_store.stretch(rig.server.data, boundary - PAGES_BELOW)
            os.sync()
            for _ in range(ROUNDS):
                rig.round(f"power cut near page {boundary}", lambda load: cut_under_load(rig, disk, load))
            assert_crossed(rig.server.data, boundary)

        try:
            rig.run(cuts)
        finally:
            disk.unmount()


class Damage(nodes_damage.Test):
    """All mail is stored above page 2^32."""

    def __init__(self):
        super().__init__()
        self.cluster.first += ["--set", f"storage.map_size={MAP_SIZE}"]

    def start(self):
        super().start()
        self.cluster.run("stop")
        for node in 1, 2, 3:
            sparse_store.stretch(self.cluster.data(node), 2**32)
        self.cluster.run("start")

    def all_stores_have_grown(self):
        for node in 1, 2, 3:
            assert_crossed(self.cluster.data(node), 2**32)

    def stories(self):
        """The last story of nodes_damage.py would copy the holes of a store."""
        return [*super().stories()[:-1], self.all_stores_have_grown]


def main():
    need("nbdkit", "nbdfuse", "mkfs.xfs", "mount")
    if os.sysconf("SC_PAGESIZE") != sparse_store.PAGE_BYTES:
        skip("the constructed stores have pages of 4 KiB")
    for boundary in 2**31, 2**32:
        cut_power(boundary)
    tempfile.tempdir = "/dev/shm"
    Damage().run()


if __name__ == "__main__":
    main()
