"""A server whose data directory is a small tmpfs or XFS, in a mount namespace of this process alone. Where that is not allowed the tests are skipped."""

import ctypes
import os
import shutil
import subprocess
import unittest

import case
import pillarbox

CLONE_NEWNS = 0x20000
MS_REC_PRIVATE = 0x4000 | 0x40000
XFS_BYTES = 320 << 20  # mkfs.xfs refuses much smaller sizes.


def unshare_mounts() -> str | None:
    """Makes later mounts visible only to this process and its children, so that they end with them. Returns why that failed, or None."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNS) != 0 or libc.mount(b"none", b"/", None, MS_REC_PRIVATE, None) != 0:
        return os.strerror(ctypes.get_errno())
    return None


def mount_xfs(path: str, image: str) -> str | None:
    """Mounts a new XFS that is stored in the file `image`. Returns why that failed, or None."""
    if shutil.which("mkfs.xfs") is None:
        return "mkfs.xfs is not installed"
    if refused := unshare_mounts():
        return refused
    with open(image, "wb") as f:
        f.truncate(XFS_BYTES)
    subprocess.run(["mkfs.xfs", "-q", image], check=True)
    mounted = subprocess.run(["mount", "-o", "loop", image, path], capture_output=True, text=True)
    return mounted.stderr if mounted.returncode != 0 else None


def mount_tmpfs(path: str, size: int) -> str | None:
    """Mounts a new tmpfs. Returns why that failed, or None."""
    if refused := unshare_mounts():
        return refused
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.mount(b"none", path.encode(), b"tmpfs", 0, f"size={size},mode=700".encode()) != 0:
        return os.strerror(ctypes.get_errno())
    return None


class SmallDisk(case.ServerCase):
    """Alice is its only user."""
    disk_bytes: int

    @classmethod
    def mount(cls) -> str | None:
        return mount_tmpfs(cls.server.data, cls.disk_bytes)

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = pillarbox.Server(cls.settings)
        os.makedirs(cls.server.data)
        refused = cls.mount()
        if refused:
            cls.server.abandon()
            raise unittest.SkipTest(f"the disk cannot be mounted here: {refused}")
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
