"""Makes a small, stopped store behave like a large one. Its file is extended with holes, and it gets a constructed free list.

storage/kv/lmdb_page.h describes LMDB's layout, and storage/kv/checkpoint.c that of the checkpoint file."""

import array
import errno
import os
import struct

PAGE_BYTES = 4096
PAGE_HEAD_BYTES = 16
BRANCH, LEAF, OVERFLOW = 1, 2, 4
NO_PAGE = 2**64 - 1
NODES_PER_PAGE = 140
FIRST_ROW_KEY = 1_000_000  # A row's key is the transaction that freed its pages.

META_BYTES = 256
META_FREE_LIST_DEPTH_AT = 46
META_BRANCH_PAGES_AT = 96
META_LAST_PAGE_AT = 136
META_TRANSACTION_AT = 144

SLOT_GENERATION_AT = 8
SLOT_TRANSACTION_AT = 32
SLOT_META_AT = 48


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def number_at(data, offset):
    return struct.unpack_from("<Q", data, offset)[0]


def newest_meta(fd):
    return max((bytearray(os.pread(fd, META_BYTES, i * PAGE_BYTES)) for i in range(2)), key=lambda meta: number_at(meta, META_TRANSACTION_AT))


def branch_bytes(data_dir):
    """Returns the size of the tree's inner pages."""
    with open(os.path.join(data_dir, "volume.mdb"), "rb") as file:
        return number_at(newest_meta(file.fileno()), META_BRANCH_PAGES_AT) * PAGE_BYTES


def last_page(data_dir):
    with open(os.path.join(data_dir, "volume.mdb"), "rb") as file:
        return number_at(newest_meta(file.fileno()), META_LAST_PAGE_AT)


def extents(fd):
    """Yields the offset and the content of each part of a file that is not a hole."""
    end = 0
    while True:
        try:
            start = os.lseek(fd, end, os.SEEK_DATA)
        except OSError as e:
            if e.errno != errno.ENXIO:
                raise
            return
        end = os.lseek(fd, start, os.SEEK_HOLE)
        yield start, os.pread(fd, end - start, start)


def scattered_rows(first, runs, run_pages, stride_pages, row_pages=256):
    """Yields rows of free pages, in descending order: `runs` runs of adjacent pages, which begin `stride_pages` apart."""
    runs_per_row = row_pages // run_pages
    for row in range(0, runs, runs_per_row):
        start, count = first + row * stride_pages, min(runs_per_row, runs - row)
        pages = array.array("Q", bytes(8 * count * run_pages))
        for offset in range(run_pages):
            pages[offset::run_pages] = array.array("Q", range(start + offset, start + offset + count * stride_pages, stride_pages))
        pages.reverse()
        yield pages


class FreeListWriter:
    """Appends the pages of a free list to the pages that the store uses."""

    def __init__(self, fd, next_page):
        self.fd, self.next_page = fd, next_page
        self.overflow_pages = 0

    def append(self, content):
        number = self.next_page
        os.pwrite(self.fd, content, number * PAGE_BYTES)
        self.next_page += -(-len(content) // PAGE_BYTES)
        return number

    def append_nodes(self, flags, nodes):
        offsets, upper = [], PAGE_BYTES
        for node in nodes:
            upper -= len(node)
            offsets.append(upper)
        head = struct.pack(f"<QHHHH{len(nodes)}H", self.next_page, 0, flags, PAGE_HEAD_BYTES + 2 * len(nodes), upper, *offsets)
        return self.append(head.ljust(upper, b"\0") + b"".join(reversed(nodes)))

    def append_row(self, key, pages):
        """Stores the row's value in overflow pages, and returns its node."""
        value = struct.pack("<Q", len(pages)) + pages.tobytes()
        count = -(-(PAGE_HEAD_BYTES + len(value)) // PAGE_BYTES)
        self.overflow_pages += count
        number = self.append(struct.pack("<QHHI", self.next_page, 0, OVERFLOW, count) + value)
        return struct.pack("<IHHQQ", len(value), 1, 8, key, number)

    def append_branch(self, children):
        """Each child is its lowest key and its page. The first node of a branch has no key."""
        nodes = [struct.pack("<IHH", children[0][1], 0, 0)] + [struct.pack("<IHHQ", page, 0, 8, key) for key, page in children[1:]]
        return children[0][0], self.append_nodes(BRANCH, nodes)

    def write(self, rows):
        """Returns the tree's depth, branch pages, leaves, overflow pages, rows and root."""
        nodes = [self.append_row(key, pages) for key, pages in enumerate(rows, FIRST_ROW_KEY)]
        level = [(FIRST_ROW_KEY + at, self.append_nodes(LEAF, nodes[at:at + NODES_PER_PAGE])) for at in range(0, len(nodes), NODES_PER_PAGE)]
        depth, branches, leaves = min(len(level), 1), 0, len(level)
        while len(level) > 1:
            count = -(-len(level) // NODES_PER_PAGE)
            level = [self.append_branch(level[i * len(level) // count:(i + 1) * len(level) // count]) for i in range(count)]
            depth, branches = depth + 1, branches + count
        return depth, branches, leaves, self.overflow_pages, len(nodes), level[0][1] if level else NO_PAGE


def replace_checkpoint(path, transaction, meta):
    with open(path, "r+b") as file:
        slots = [bytearray(file.read(PAGE_BYTES)) for _ in range(2)]
        newest = max(range(2), key=lambda i: number_at(slots[i], SLOT_GENERATION_AT))
        slot = slots[newest]
        struct.pack_into("<Q", slot, SLOT_TRANSACTION_AT, transaction)
        slot[SLOT_META_AT:SLOT_META_AT + META_BYTES] = meta
        struct.pack_into("<I", slot, 4, crc32c(slot[8:SLOT_META_AT + META_BYTES]))
        file.seek(newest * PAGE_BYTES)
        file.write(slot)


def stretch(data_dir, last_page, free_rows=()):
    """Raises the store's last page, and replaces its free list. The free pages must lie above those in use."""
    path = os.path.join(data_dir, "volume.mdb")
    with open(path, "r+b", buffering=0) as file:
        fd = file.fileno()
        meta = newest_meta(fd)
        tree = FreeListWriter(fd, number_at(meta, META_LAST_PAGE_AT) + 1).write(free_rows)
        struct.pack_into("<H5Q", meta, META_FREE_LIST_DEPTH_AT, *tree)
        newest = number_at(meta, META_TRANSACTION_AT) + 2 * FIRST_ROW_KEY  # LMDB reuses only the pages of past transactions.
        for transaction in newest - 1, newest:
            struct.pack_into("<Q", meta, 0, transaction % 2)
            struct.pack_into("<QQ", meta, META_LAST_PAGE_AT, last_page, transaction)
            os.pwrite(fd, meta, transaction % 2 * PAGE_BYTES)
        file.truncate((last_page + 1) * PAGE_BYTES)
    replace_checkpoint(path + "-checkpoint", newest, meta)
