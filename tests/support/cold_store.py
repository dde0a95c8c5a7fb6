"""A server with much mail and a text index, which starts with neither of them in memory."""

import base64
import contextlib
import ctypes
import glob
import mmap
import os
import random
import re
import subprocess
from collections.abc import Iterator

import case
import pillarbox
from polling import eventually
from wire import Imap

LARGE = os.environ.get("PB_LARGE") == "1"
MESSAGE_BYTES = 32 << 10  # in the store
PIPELINE = 20
INDEX_BUILD_S = 3600
WORDS = [bytes(random.Random(n).choices(b"abcdefghiklmnoprstuvw", k=4 + n % 7)) for n in range(50000)]


def marker(n: int) -> str:
    """Only message n of an account has this word."""
    return "mark" + "".join("abcdefghij"[int(digit)] for digit in str(n)) + "x"


def make_message(n: int, attachment_bytes: int = MESSAGE_BYTES - 4096) -> bytes:
    """Some lines of text, and an attachment that cannot be compressed."""
    text = b"\r\n".join(b" ".join(random.choices(WORDS, k=10)) for _ in range(25))
    attachment = base64.encodebytes(os.urandom(attachment_bytes)).replace(b"\n", b"\r\n")
    return (b"From: sender@example.org\r\nSubject: report %d\r\nMessage-ID: <%s@example.org>\r\nMIME-Version: 1.0\r\n"
            b"Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\n%s\r\n%s\r\n--b\r\nContent-Type: application/pdf\r\n"
            b"Content-Transfer-Encoding: base64\r\n\r\n%s--b--\r\n" % (n, os.urandom(8).hex().encode(), marker(n).encode(), text, attachment))


def append(client: Imap, numbers: range) -> None:
    """Appends to INBOX, several messages at a time."""
    for at in range(0, len(numbers), PIPELINE):
        messages = [make_message(n) for n in numbers[at:at + PIPELINE]]
        client.must(b"APPEND INBOX " + b" ".join(b"{%d+}\r\n%s" % (len(m), m) for m in messages))


def libraries(program: str) -> list[str]:
    return re.findall(r"=> (/\S+)", subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout)


@contextlib.contextmanager
def locked_in_memory(path: str) -> Iterator[None]:
    """Reads the file and keeps it in the page cache, because some kernels evict unused pages within seconds even if memory is free.

    If the limit for locked memory is too low, the file is only read."""
    libc = ctypes.CDLL(None)
    libc.mmap.restype = ctypes.c_void_p
    with open(path, "rb") as f:
        size = ctypes.c_size_t(len(f.read()))
        address = ctypes.c_void_p(libc.mmap(None, size, mmap.PROT_READ, mmap.MAP_SHARED, f.fileno(), ctypes.c_long(0)))
    libc.mlock(address, size)
    try:
        yield
    finally:
        libc.munmap(address, size)


class ColdStore(case.ServerCase):
    """It runs PB_RELEASE_BIN, if that is set. The scrub is off, since it reads the whole store by design."""
    settings = {"storage.map_size": "1 TiB", "storage.scrub_interval": "0 s"}
    users = ()

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = pillarbox.Server(cls.settings, split=False, program=os.environ.get("PB_RELEASE_BIN"))
        cls.server.start()
        cls.addClassCleanup(cls.server.abandon)
        cls.server.add_domain()

    def add_account(self, name: str, messages: int) -> None:
        self.new_user(name)
        with self.wire_imap(name) as client:
            append(client, range(1, messages + 1))
        self.build_index(self.address(name))

    def build_index(self, *address: str) -> None:
        """Gigabytes take longer than Server.ctl would wait."""
        command = [self.server.program, "ctl", "--data", self.server.data, "index", "build", *address, "--wait"]
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True, timeout=INDEX_BUILD_S)

    def metrics(self) -> dict[str, float]:
        return {name: float(value) for name, value in re.findall(r"(?m)^(\w+) (\S+)$", self.server.get("/metrics")[1])}

    def pids(self) -> list[int]:
        pid = self.server.processes[0].pid
        return [pid, *pillarbox.descendants(pid)]

    def figure(self, file: str, name: str) -> int:
        """The sum of a line of /proc/PID/FILE over the server's processes."""
        total = 0
        for pid in self.pids():
            with open(f"/proc/{pid}/{file}") as f:
                total += int(re.search(rf"(?m)^{name}:\s+(\d+)", f.read())[1])
        return total

    def read_bytes(self) -> int:
        return self.figure("io", "read_bytes")

    def unreclaimable_bytes(self) -> int:
        return sum(self.figure("status", name) for name in ("RssAnon", "RssShmem", "VmPTE")) << 10

    def stop(self) -> None:
        self.doCleanups()  # The server would wait for its clients.
        self.assertEqual(self.server.processes[0].terminate(), 0)
        self.server.kill9()

    def start_cold(self) -> None:
        """Returns when the indexer has done all that a start gives it to do.

        The program and the files of the WAL stay in memory. A start reads the WAL whole, and its bounded size depends on the load,
        not on the store."""
        def is_idle() -> bool:
            metrics = self.metrics()
            return metrics.get("pillarbox_index_on") == 1 and metrics.get("pillarbox_index_jobs") == 0

        with contextlib.ExitStack() as locks:
            for path in self.server.program, *libraries(self.server.program):
                locks.enter_context(locked_in_memory(path))
            for path in glob.glob(os.path.join(self.server.data, "*.mdb*")):
                with open(path, "rb") as f:
                    os.fsync(f.fileno())
                    if "-wal" in os.path.basename(path):
                        locks.enter_context(locked_in_memory(path))
                    else:
                        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            self.server.start()
            eventually(is_idle, "the indexer to be idle")
        if self.read_bytes() == 0:
            self.skipTest("the temporary folder is not on a disk")
