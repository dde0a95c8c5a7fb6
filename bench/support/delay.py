"""Delays and counts the packets of some TCP ports, by NFQUEUE, since not every kernel has netem. It is for a network namespace of one's own."""

import multiprocessing
import select
import socket
import struct
import subprocess
import time
from collections import deque
from pathlib import Path

# From linux/netfilter/nfnetlink_queue.h.
NETLINK_NETFILTER, SO_RCVBUFFORCE = 12, 33
MSG_PACKET, MSG_CONFIG, MSG_VERDICT_BATCH = 0x300, 0x302, 0x303
BIND = (1, struct.pack("!BxH", 1, 0))
COPY_NO_PAYLOAD = (2, struct.pack("!IB3x", 0, 1))
QUEUE_LENGTH = (3, struct.pack("!I", 65536))
VERDICT, ACCEPT = 2, 1
PACKET_ID_OFFSET = 24
QUEUE = 0


class Delay:
    def __init__(self, ports: range) -> None:
        Path("/proc/sys/net/ipv4/tcp_congestion_control").write_text("reno")  # BBR would keep its window for the path without a delay
        self.each_way_s = multiprocessing.RawValue("d", 0.0)
        self.netlink = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
        self.netlink.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
        for attribute in BIND, COPY_NO_PAYLOAD, QUEUE_LENGTH:
            self.send(MSG_CONFIG, *attribute)
        multiprocessing.get_context("fork").Process(target=self.run, daemon=True).start()
        for end in "--sport", "--dport":  # on INPUT, since a packet that is held on OUTPUT stops its sender
            subprocess.run(["iptables", "-A", "INPUT", "-p", "tcp", end, f"{ports[0]}:{ports[-1]}", "-j", "NFQUEUE", "--queue-num", str(QUEUE)], check=True)

    def send(self, kind: int, attribute: int, value: bytes) -> None:
        body = struct.pack("!BBH", socket.AF_UNSPEC, 0, QUEUE) + struct.pack("=HH", 4 + len(value), attribute) + value
        self.netlink.send(struct.pack("=IHHII", 16 + len(body), kind, 1, 0, 0) + body)

    def run(self) -> None:
        """Until the parent has ended."""
        held: deque[tuple[float, int]] = deque()
        parent = multiprocessing.parent_process()
        while parent and parent.is_alive():
            if select.select([self.netlink], [], [], max(held[0][0] - time.monotonic(), 0) if held else 1)[0]:
                message = self.netlink.recv(4096)
                if struct.unpack_from("=H", message, 4)[0] == MSG_PACKET:
                    held.append((time.monotonic() + self.each_way_s.value, struct.unpack_from("!I", message, PACKET_ID_OFFSET)[0]))
            while held and held[0][0] <= time.monotonic():
                self.send(MSG_VERDICT_BATCH, VERDICT, struct.pack("!II", ACCEPT, held.popleft()[1]))

    @staticmethod
    def bytes_passed() -> int:
        """With the headers of IP and TCP."""
        rules = subprocess.check_output(["iptables", "-nvxL", "INPUT"], text=True).splitlines()
        return sum(int(rule.split()[1]) for rule in rules if "NFQUEUE" in rule)
