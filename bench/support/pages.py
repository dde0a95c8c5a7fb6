"""What the pages of an LMDB file are used for. storage/kv/kv_pages.c describes the format. Nobody may have the file open."""

import mmap
import struct
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

PAGE_HEAD = 16
NODE_HEAD = 8
P_BRANCH = 0x01
F_BIGDATA = 0x01
NO_PAGE = 2**64 - 1
# Places in a meta page.
PAGE_BYTES_AT = 40
ROOT_AT = 128
TRANSACTION_AT = 144


class Pages:
    """`bytes` and `rows` by the name that `name_of` gives to a row's key.

    Every page of the tree is counted whole. A leaf is shared among its rows by their sizes, with its unused room; a branch is
    shared like the pages below it. Free pages are not counted, since LMDB uses them again."""

    def __init__(self, file: Path, name_of: Callable[[bytes], str]) -> None:
        self.name_of = name_of
        self.rows: Counter[str] = Counter()
        with file.open("rb") as f, mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ) as self.map:
            self.page_bytes = self.number("<I", PAGE_BYTES_AT)
            meta = max((0, self.page_bytes), key=lambda at: self.number("<Q", at + TRANSACTION_AT))
            root = self.number("<Q", meta + ROOT_AT)
            self.bytes = Counter() if root == NO_PAGE else self.subtree(root)

    def number(self, form: str, at: int) -> int:
        return struct.unpack_from(form, self.map, at)[0]

    def nodes(self, page: int) -> Iterator[int]:
        start = page * self.page_bytes
        count = (self.number("<H", start + 12) - PAGE_HEAD) // 2
        return (start + offset for offset in struct.unpack_from(f"<{count}H", self.map, start + PAGE_HEAD))

    def shared(self, weights: Counter[str]) -> Counter[str]:
        """One page, in shares of these weights."""
        return Counter({name: round(self.page_bytes * weight / weights.total()) for name, weight in weights.items()})

    def subtree(self, page: int) -> Counter[str]:
        if not self.number("<H", page * self.page_bytes + 10) & P_BRANCH:
            return self.leaf(page)
        below: Counter[str] = Counter()
        for node in self.nodes(page):
            below += self.subtree(self.number("<Q", node) & (2**48 - 1))
        return below + self.shared(below)

    def leaf(self, page: int) -> Counter[str]:
        inside: Counter[str] = Counter()
        overflow: Counter[str] = Counter()
        for node in self.nodes(page):
            value_bytes, flags, key_bytes = struct.unpack_from("<IHH", self.map, node)
            value = node + NODE_HEAD + key_bytes
            name = self.name_of(self.map[node + NODE_HEAD:value])
            if flags & F_BIGDATA:
                overflow[name] += self.number("<I", self.number("<Q", value) * self.page_bytes + 12) * self.page_bytes
                value_bytes = 8
            inside[name] += NODE_HEAD + key_bytes + value_bytes
            self.rows[name] += 1
        return overflow + self.shared(inside)
