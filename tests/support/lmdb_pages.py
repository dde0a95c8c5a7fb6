"""The pages of an LMDB 0.9 file that are in use, and which of their bytes are LMDB's own (storage/kv/lmdb_page.h has the layout)."""

import os
import struct

PAGE = 4096
HEAD = 16
NODE_HEAD = 8
NONE = (1 << 64) - 1
BRANCH, BIG = 1, 1


class Pages:
    """Of a file that nobody changes meanwhile."""

    def __init__(self, path):
        self.path = path
        self.kinds = {}  # number -> "structure", "leaf", "first" (of a large value) or "more"
        with open(path, "rb") as self.file:
            meta = max((self.read(n) for n in (0, 1)), key=lambda page: struct.unpack_from("<Q", page, 144))
            free, rows = struct.unpack_from("<Q", meta, 80)[0], struct.unpack_from("<Q", meta, 128)[0]
            for root, kind in ((free, "structure"), (rows, "leaf")):
                if root != NONE:
                    self.walk(root, kind, 32)

    def read(self, number):
        return os.pread(self.file.fileno(), PAGE, number * PAGE).ljust(PAGE, b"\0")

    @staticmethod
    def nodes(page):
        """(offset, size or child, flags, key's size) of those that lie within the page."""
        lower = min(struct.unpack_from("<H", page, 12)[0], PAGE)
        offsets = struct.unpack_from(f"<{max(lower - HEAD, 0) // 2}H", page, HEAD)
        return [(at, *struct.unpack_from("<IHH", page, at)) for at in offsets if at + NODE_HEAD <= PAGE]

    def walk(self, number, kind, depth):
        if number in self.kinds or depth == 0 or number * PAGE >= os.fstat(self.file.fileno()).st_size:
            return
        page = self.read(number)
        self.kinds[number] = "structure" if page[10] & BRANCH else kind
        for at, size, flags, key in self.nodes(page):
            if page[10] & BRANCH:
                self.walk(size | flags << 32, kind, depth - 1)
            elif flags == BIG and at + NODE_HEAD + key + 8 <= PAGE and size < 1 << 24:
                first = struct.unpack_from("<Q", page, at + NODE_HEAD + key)[0]
                for i in range((HEAD + size + PAGE - 1) // PAGE):
                    self.kinds[first + i] = "structure" if kind == "structure" else "more" if i else "first"

    def values(self):
        """{key: where its value lies in the file}, of the small ones."""
        with open(self.path, "rb") as self.file:
            leaves = {number: self.read(number) for number, kind in self.kinds.items() if kind == "leaf"}
        return {page[at + NODE_HEAD:at + NODE_HEAD + key]: number * PAGE + at + NODE_HEAD + key
                for number, page in leaves.items() for at, _, flags, key in self.nodes(page) if flags != BIG}

    def lose(self, key):
        """Takes a small row out of its page, as if the disk had lost its write."""
        number, at = divmod(self.values()[key] - len(key) - NODE_HEAD, PAGE)
        with open(self.path, "r+b") as self.file:
            page = bytearray(self.read(number))
            offsets = [node[0] for node in self.nodes(page)]
            upper, size = min(offsets), min([PAGE] + [other for other in offsets if other > at]) - at
            kept = [other + size * (other < at) for other in offsets if other != at]
            page[upper + size:at + size] = page[upper:at]
            struct.pack_into(f"<HH{len(kept)}H", page, 12, HEAD + 2 * len(kept), upper + size, *kept)
            os.pwrite(self.file.fileno(), page, number * PAGE)

    def part(self, number, offset):
        """What a byte is: "structure", "key", "value", or "unused"."""
        kind = self.kinds[number]
        if kind == "structure" or (kind != "more" and offset < HEAD):
            return "structure"
        if kind != "leaf":
            return "value"
        with open(self.path, "rb") as self.file:
            nodes = self.nodes(self.read(number))
        for at, size, flags, key in nodes:
            value = at + NODE_HEAD + key
            if at <= offset < value + (8 if flags == BIG else size):
                if offset < at + NODE_HEAD or (flags == BIG and offset >= value):
                    return "structure"
                return "key" if offset < value else "value"
        return "structure" if offset < HEAD + 2 * len(nodes) else "unused"
