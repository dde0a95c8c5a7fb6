"""Calls to a storage node, with protobuf messages as dicts. The names and numbers come from proto/."""

import pathlib
import re
import socket
import ssl
from typing import Iterator, NamedTuple

import pillarbox
import rpc_wire

PROTO = pathlib.Path(pillarbox.ROOT, "proto")
SCHEMA = re.sub(r"//.*", "", "".join(path.read_text() for path in sorted(PROTO.glob("schema/*.proto"))))
FIELDS = {message: {name: (kind, int(number)) for kind, name, number in re.findall(r"(\w+) (\w+) = (\d+)", body)}
          for message, body in re.findall(r"(?ms)^message (\w+) \{(\}|.*?^\})", SCHEMA)}
SETTING_KINDS = {name: int(number) for name, number in re.findall(r"SETTING_(\w+) = (\d+);", SCHEMA)}
METHODS = {name: (int(number), request) for name, number, request in re.findall(r"X\(\w+, (\w+), (\d+), (\w+),", (PROTO / "rpc/method_table.h").read_text())}
ERRORS = {int(number): name for name, number in re.findall(r"X\((\w+), (\d+),", (PROTO / "base/err.h").read_text())}
QUEUE_FLAGS = {name: 1 << int(bit) for name, bit in re.findall(r"QUEUE_FLAG_(\w+) \(1u << (\d+)\)", (PROTO / "mail/queue.h").read_text())}


def varint(n: int) -> bytes:
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def pack_field(kind: str, number: int, value) -> bytes:
    if kind == "fixed64":
        return varint(number << 3 | 1) + value.to_bytes(8, "little")
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    octets = pack(kind, value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(octets)) + octets


def pack(message: str, fields: dict) -> bytes:
    """A repeated field is a list. None leaves a field out."""
    return b"".join(pack_field(*FIELDS[message][name], one) for name, value in fields.items() if value is not None
                    for one in (value if isinstance(value, list) else [value]))


def take_varint(octets: bytes) -> tuple[int, bytes]:
    n = next(at for at, octet in enumerate(octets) if octet < 128) + 1
    return sum((octet & 127) << 7 * at for at, octet in enumerate(octets[:n])), octets[n:]


def fields_in(message: str, octets: bytes) -> Iterator[tuple[str, int | bytes]]:
    """Yields each field's name and value, once for each element of a repeated field. Nested messages stay packed."""
    names = {number: name for name, (_, number) in FIELDS[message].items()}
    while octets:
        tag, octets = take_varint(octets)
        value, octets = take_varint(octets) if tag & 7 in (0, 2) else ({1: 8, 5: 4}[tag & 7], octets)
        if tag & 7 != 0:
            value, octets = octets[:value], octets[value:]
        yield names[tag >> 3], value


def unpack(message: str, octets: bytes) -> dict:
    """Of a repeated field only the first element."""
    found = {}
    for name, value in fields_in(message, octets):
        kind = FIELDS[message][name][0]
        found.setdefault(name, unpack(kind, value) if kind in FIELDS and isinstance(value, bytes) else value)
    return found


class Reply(NamedTuple):
    status: str  # "OK", "ERR_PERM"
    message: str
    meta: bytes
    attach: bytes

    @property
    def fields(self) -> dict:
        assert self.status == "OK", self.status
        return unpack(self.message, self.meta)


def connect(host: str, port: int, identity: str) -> ssl.SSLSocket:
    """A connection with the certificate `identity`.pem."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(pathlib.Path(identity).with_name("node-ca.pem"))
    context.load_cert_chain(identity + ".pem", identity + ".key")
    return context.wrap_socket(socket.create_connection((host, port), timeout=60))


class Node:
    def __init__(self, host: str, port: int, identity: str | None) -> None:
        """Without an identity, the connection has no TLS."""
        self.caller = rpc_wire.Caller(connect(host, port, identity) if identity else socket.create_connection((host, port), timeout=60))
        self.close = self.caller.s.close

    def call(self, method: str, fields: dict, shard: int = 0, account: int = 0, front: bytes = b"", **more) -> Reply:
        number, request = METHODS[method]
        frame = self.caller.call(rpc_wire.request(number, front + pack(request, fields), shard, account, **more))
        end = rpc_wire.HEAD.size + rpc_wire.HEAD.unpack_from(frame)[10]
        return Reply(ERRORS[rpc_wire.status_of(frame)], request + "Result", frame[rpc_wire.HEAD.size:end], frame[end:])
