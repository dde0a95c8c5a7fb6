"""The bytes on a tcp connection to a storage node's ports, as proto/rpc/README.md describes them: nng's SP, and the old wire."""

import os
import struct
import time
from typing import NamedTuple

SP, OLD = "sp", "old"
GREETING_BYTES = 8
OLD_GREETING = b"PBXRPC1\n"
REQ, REP, PUB, SUB = (b"\0SP\0" + struct.pack(">HH", protocol, 0) for protocol in (0x30, 0x31, 0x20, 0x21))
HEAD = struct.Struct("<4sBBHII16sQQIIIIQ")
METHOD_AT, SHARD_AT, STATUS_AT = 6, 8, 12
FORWARD = 2


def method_of(frame: bytes) -> int:
    return struct.unpack_from("<H", frame, METHOD_AT)[0]


def shard_of(frame: bytes) -> int:
    return struct.unpack_from("<I", frame, SHARD_AT)[0]


def status_of(frame: bytes) -> int:
    return struct.unpack_from("<I", frame, STATUS_AT)[0]


def request(method: int, meta: bytes, shard: int = 0, account: int = 0, attach: bytes = b"", request_id: bytes = b"") -> bytes:
    """A frame, with a new request id unless one is given."""
    return HEAD.pack(b"PBX1", 1, FORWARD, method, shard, 0, request_id or os.urandom(16), account, int(time.time() * 1000), 9000,
                     len(meta), len(attach), 0, 0) + meta + attach


class Message(NamedTuple):
    """bytes() of it are what travels."""
    wire: str
    tag: bytes  # which a reply shares with its request; with SP the backtrace, and empty for a hint
    frame: bytes

    def __bytes__(self) -> bytes:
        length = struct.pack("<II", len(self.frame), 0) if self.wire == OLD else struct.pack(">Q", len(self.tag + self.frame))
        return length + self.tag + self.frame

    def with_method(self, method: int) -> "Message":
        return self._replace(frame=self.frame[:METHOD_AT] + struct.pack("<H", method) + self.frame[METHOD_AT + 2:])

    def with_status(self, status: int) -> "Message":
        return self._replace(frame=self.frame[:STATUS_AT] + struct.pack("<I", status) + self.frame[STATUS_AT + 4:])


class Messages:
    """Cuts one direction of a connection into its greeting and its messages."""

    def __init__(self) -> None:
        self.pending = b""
        self.greeting = b""

    def feed(self, octets: bytes) -> tuple[bytes, list[Message]]:
        """The greeting if these octets complete it, and the messages that they complete."""
        self.pending += octets
        greeting, messages = b"", []
        if not self.greeting and len(self.pending) >= GREETING_BYTES:
            greeting = self.greeting = self._take(GREETING_BYTES)
            assert greeting in (OLD_GREETING, REQ, REP, PUB, SUB), greeting
        while self.greeting and len(self.pending) >= 8 + (n := self._length()):
            self._take(8)
            messages.append(self._message(self._take(n)))
        return greeting, messages

    def _take(self, n: int) -> bytes:
        taken, self.pending = self.pending[:n], self.pending[n:]
        return taken

    def _length(self) -> int:
        """Of the next tag and frame."""
        if self.greeting == OLD_GREETING:
            return 8 + int.from_bytes(self.pending[:4], "little")
        return int.from_bytes(self.pending[:8], "big")

    def _message(self, octets: bytes) -> Message:
        if self.greeting == OLD_GREETING:
            return Message(OLD, octets[:8], octets[8:])
        n = next(at + 4 for at in range(0, len(octets), 4) if octets[at] & 0x80) if self.greeting in (REQ, REP) else 0
        return Message(SP, octets[:n], octets[n:])


class Caller:
    """One request at a time, with SP, over a connected socket."""

    def __init__(self, s) -> None:
        self.s, self.replies = s, Messages()
        s.sendall(REQ)

    def call(self, frame: bytes) -> bytes:
        self.s.sendall(bytes(Message(SP, b"\x80\0\0\1", frame)))
        while octets := self.s.recv(1 << 16):
            for reply in self.replies.feed(octets)[1]:
                return reply.frame
        raise EOFError("the node closed the connection")
