#!/usr/bin/env python3
"""Busy TLS connections between frontends and storage nodes are cut under load: nodes_cuts.py [CUTS].

The frontends reach each port of each node through a proxy. It ends every connection within a second, by FIN or RST, in the middle of
bytes that are on their way. CUTS counts connections for calls that had finished their handshake; cuts in handshakes and of hints come on top.
Nothing may be refused, lost or doubled (nodes_rig.py), and no process may keep a descriptor, a thread or memory for a cut."""
# Covers: proto/rpc/** proto/cluster proto/mail proto/tls

import multiprocessing
import os
import random
import re
import select
import shlex
import socket
import struct
import sys
import threading
import time

import pillarbox
from nodes_rig import Rig
from polling import eventually

CUTS = 30
CALLS, HINTS = 100, 101  # the nodes' ports, above the cluster's base
PROXY = 20               # its ports are so much higher
FRONTENDS = "127.0.0.1"  # nodes call each other from addresses of their own
KINDS = ("calls", "hints", "handshakes")
HANDSHAKE_CHANCE = 0.25
HANDSHAKE_TURNS = 4  # the caller, the node, the caller with its greeting, the node with its greeting
LIFE_S = 0.7
GROWTH_KIB_MAX = 12 * 1024  # a connection has buffers of over 100 KiB in either process
NODE_GROWTH_KIB_MAX = 32 * 1024  # The mail alone lets a node's buffers grow by up to 26 MiB.


class Cutter(multiprocessing.Process):
    """A process of its own, so that the load's clients do not inherit its sockets."""

    def __init__(self, ports: list[tuple[str, int, str]], seed: int) -> None:
        super().__init__(daemon=True)
        self.ports, self.rng = ports, random.Random(seed)
        self.cutting = multiprocessing.Event()
        self.counts = {kind: multiprocessing.Value("i") for kind in KINDS}
        self.open = multiprocessing.Value("i")

    def run(self) -> None:
        pillarbox.die_with_parent()
        listeners = {socket.create_server((host, port + PROXY)): ((host, port), kind) for host, port, kind in self.ports}
        while True:
            for listener in select.select(listeners, [], [])[0]:
                threading.Thread(target=self.serve, args=(listener.accept()[0], *listeners[listener]), daemon=True).start()

    @staticmethod
    def add(counter, n: int) -> None:
        with counter.get_lock():
            counter.value += n

    def serve(self, caller: socket.socket, target: tuple[str, int], kind: str) -> None:
        self.add(self.open, 1)
        try:
            with caller, socket.create_connection(target) as node:
                for s in caller, node:
                    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", self.rng.randrange(2), 0))
                if cut := self.carry(caller, node, kind):
                    self.add(self.counts[cut], 1)
        except OSError:
            pass
        self.add(self.open, -1)

    def carry(self, caller: socket.socket, node: socket.socket, kind: str) -> str | None:
        """The kind of the cut that is due, or None if one side has closed."""
        of_frontend = caller.getpeername()[0] == FRONTENDS
        cut_turn = self.rng.randint(1, HANDSHAKE_TURNS) if self.rng.random() < HANDSHAKE_CHANCE else None
        cut_at = time.monotonic() + self.rng.uniform(0, LIFE_S)
        turn, last = 0, None
        while True:
            for source in select.select([caller, node], [], [])[0]:
                if not (octets := source.recv(1 << 16)):
                    return None
                turn, last = turn + (source is not last), source
                # After its greeting only the node sends on a connection for hints.
                established = turn > HANDSHAKE_TURNS or (kind == "hints" and turn == HANDSHAKE_TURNS)
                due = turn == cut_turn or (established and time.monotonic() > cut_at)
                sink = node if source is caller else caller
                if due and of_frontend and self.cutting.is_set():
                    sink.sendall(octets[:self.rng.randrange(len(octets))])
                    return "handshakes" if turn == cut_turn else kind
                sink.sendall(octets)

    def cut(self, n: int) -> None:
        """Until so many more connections for calls are cut, and some of each other kind."""
        calls = self.counts["calls"]
        self.cutting.set()
        for goal in range(calls.value + 1, calls.value + n + 1):
            eventually(lambda: calls.value >= goal, "the next cut", pause_s=0.05)
        eventually(lambda: all(count.value for count in self.counts.values()), "cuts of every kind")
        self.cutting.clear()


def behind_proxies(cluster) -> str:
    """A script that stands in for the program, and makes each node tell the proxy's ports as its own."""
    path = os.path.join(cluster.folder, "pillarbox")
    with open(path, "w") as f:
        f.write(f"""#!/bin/sh
for word; do
  case $word in storage.listen=*)
    host=${{word#*=}}
    set -- "$@" --set "cluster.rpc_address=${{host%:*}}:{cluster.base + CALLS + PROXY}" --set "cluster.events_address=${{host%:*}}:{cluster.base + HINTS + PROXY}"
  esac
done
exec {shlex.quote(cluster.program)} "$@"
""")
    os.chmod(path, 0o755)
    return path


def descriptors(pid: int) -> int:
    """Sockets, pipes, epoll sets and the like: files come and go with the mail."""
    n = 0
    for fd in os.listdir(f"/proc/{pid}/fd"):
        try:
            n += not os.readlink(f"/proc/{pid}/fd/{fd}").startswith("/")
        except FileNotFoundError:
            pass
    return n


def holdings(cluster, cutter: Cutter) -> dict[str, tuple[int, int, int]]:
    """Descriptors, threads and KiB of memory of each process, once each frontend has both connections to each node."""
    cluster.must_have_callers(cluster.n_frontends, 0)
    found = {"proxy": (cutter.open.value, 0, 0)}
    for name in [f"node-{n + 1}" for n in range(cluster.nodes)] + [f"frontend-{n + 1}" for n in range(cluster.n_frontends)]:
        with open(f"/proc/{cluster.pid(name)}/status") as f:
            fields = dict(re.findall(r"^(\w+):\s+(\d+)", f.read(), re.M))
        found[name] = (descriptors(cluster.pid(name)), int(fields["Threads"]), int(fields["RssAnon"]))
    return found


def main(cuts: int) -> None:
    rig = Rig()
    c = rig.cluster
    hosts = [c.host(n) for n in range(1, c.nodes + 1)]
    cutter = Cutter([(host, c.base + port, kind) for host in hosts for port, kind in ((CALLS, "calls"), (HINTS, "hints"))], rig.seed)
    cutter.start()
    with open(c.program, "rb") as f:
        sanitized = b"__asan_init" in f.read()  # it holds freed memory back, and reports leaks when the process ends
    os.environ["MALLOC_MMAP_THRESHOLD_"] = str(1 << 20)  # else malloc may keep the memory of a password's hash
    c.program = behind_proxies(c)
    c.first += ["--set", "frontend.storage=" + ",".join(f"tcp://{host}:{c.base + CALLS + PROXY}" for host in hosts)]

    def play(rig):
        rig.round("the first cuts", lambda _: cutter.cut(cuts // 5))
        before = holdings(c, cutter)
        rig.round("the other cuts", lambda _: cutter.cut(cuts - cuts // 5))
        print("cuts:", ", ".join(f"{count.value} of {kind}" for kind, count in cutter.counts.items()))
        after = {}

        def nothing_is_left_open():
            after.update(holdings(c, cutter))
            return all(after[p][0] <= before[p][0] and after[p][1] <= before[p][1] for p in before)
        try:
            eventually(nothing_is_left_open, "as few descriptors and threads as before")
        finally:
            for p in after:
                print(f"{p}: descriptors, threads and KiB {before[p]} after the first cuts, {after[p]} after all")
        limits = {p: NODE_GROWTH_KIB_MAX if p.startswith("node") else GROWTH_KIB_MAX for p in before}
        assert sanitized or all(after[p][2] - before[p][2] <= limits[p] for p in before), "memory has grown"
    rig.run(play)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else CUTS)
