"""A server whose data directory is a small tmpfs, in a mount namespace of this process alone. Where that is not allowed the tests are skipped."""

import ctypes
import os
import shutil
import subprocess
import unittest

import case
import pillarbox

CLONE_NEWNS = 0x20000
MS_REC_PRIVATE = 0x4000 | 0x40000


def mount_tmpfs(path: str, size: int) -> str | None:
    """A tmpfs that only this process and its children see, so that it goes with them. Why not, or None."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNS) != 0 or libc.mount(b"none", b"/", None, MS_REC_PRIVATE, None) != 0:
        return os.strerror(ctypes.get_errno())
    if libc.mount(b"none", path.encode(), b"tmpfs", 0, f"size={size},mode=700".encode()) != 0:
        return os.strerror(ctypes.get_errno())
    return None


class SmallDisk(case.ServerCase):
    """Alice is its only user."""
    disk_bytes: int

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = pillarbox.Server(cls.settings)
        os.makedirs(cls.server.data)
        refused = mount_tmpfs(cls.server.data, cls.disk_bytes)
        if refused:
            cls.server.abandon()
            raise unittest.SkipTest(f"no mount namespace here: {refused}")
        cls.server.start()
        cls.server.add_domain()
        cls.server.add_user("alice")

    @classmethod
    def tearDownClass(cls) -> None:
        try:
            cls.server.stop()
        finally:
            subprocess.run(["umount", "-l", cls.server.data], check=False)
            shutil.rmtree(cls.server.folder, ignore_errors=True)
