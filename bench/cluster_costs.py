#!/usr/bin/env python3
"""Measures the flush times that a write waits, the page faults of a large FETCH, and the packets of a change beside idle frontends.

Each part starts its own frontends and three storage nodes of PB_BIN, or else of build/release.
The script needs root, because it runs in a network namespace of its own."""

import argparse
import concurrent.futures
import contextlib
import imaplib
import json
import os
import random
import smtplib
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from disk_requests import ROOT, address, message, run, select_inbox

NODES, SHARDS, USERS = 3, 16, 64
PORT_BASE = 2000  # Each frontend takes 1,000 ports from here on.
FLUSH_S = 0.1
FETCHES, WARM_FETCHES, LARGE_BYTES = 200, 20, 1_000_000
CHANGES, CHANGE_PAUSE_S, IDLE_FRONTENDS = 1000, 0.005, 44
MINOR_FAULTS_FIELD = 7  # This is the field's position in /proc/PID/stat after the program's name.


@contextlib.contextmanager
def cluster(flush_delay_s: float = 0, frontends: int = 1) -> Iterator[Callable[..., str]]:
    """Yields a function that runs dev_cluster.sh for this cluster."""
    os.environ.setdefault("PB_BIN", str(ROOT / "build" / "release" / "program" / "pillarbox"))
    with tempfile.TemporaryDirectory(prefix="pb-costs-") as folder:
        def control(*words: object) -> str:
            return run(ROOT / "deploy" / "scripts" / "dev_cluster.sh", *words, "--dir", Path(folder) / "cluster")
        try:
            control("start", "--nodes", NODES, "--frontends", frontends, "--shards", SHARDS, "--users", USERS, "--insecure-auth",
                    "--port-base", PORT_BASE, "--set", f"dns.servers=127.0.0.1:{PORT_BASE + 53}",
                    "--set", f"storage.flush_delay_ms={flush_delay_s * 1000:.0f}")
            yield control
        finally:
            control("stop")


def lmtp_session() -> smtplib.LMTP:
    return smtplib.LMTP("127.0.0.1", PORT_BASE + 424, local_hostname="client.example.test", timeout=120)


def deliver(session: smtplib.LMTP, user: int, size: int = 4096) -> None:
    session.sendmail("bob@example.test", [address(user)], message(size))


def flip_flag(session: imaplib.IMAP4, count: int) -> None:
    status, reply = session.store("1", "-FLAGS" if count % 2 else "+FLAGS", r"(\Flagged)")
    if status != "OK":
        raise RuntimeError(f"STORE failed: {reply}")


def median_flush_times(operation: Callable[[int, int], None], rate: float, seconds: float) -> float:
    """Calls operation(user, count of that user's earlier operations) at random times, for the users in turn."""
    def timed(number: int) -> float:
        began = time.monotonic()
        operation(number % USERS + 1, number // USERS)
        return (time.monotonic() - began) / FLUSH_S

    arrivals, due = random.Random(1), time.monotonic()
    calls: list[concurrent.futures.Future[float]] = []
    with concurrent.futures.ThreadPoolExecutor(USERS) as pool:
        for number in range(round(rate * seconds)):
            due += arrivals.expovariate(rate)
            time.sleep(max(0, due - time.monotonic()))
            if number >= USERS:
                calls[number - USERS].result()  # A session runs one command at a time.
            calls.append(pool.submit(timed, number))
    return statistics.median(call.result() for call in calls)


def measure_flush_waits(writes_per_flush: float, seconds: float) -> None:
    users, rate = range(1, USERS + 1), writes_per_flush / FLUSH_S
    with cluster(FLUSH_S), concurrent.futures.ThreadPoolExecutor(USERS) as pool:
        lmtp = {user: lmtp_session() for user in users}
        list(pool.map(deliver, lmtp.values(), users))
        imap = dict(zip(users, pool.map(lambda user: select_inbox(user, PORT_BASE), users)))
        store = median_flush_times(lambda user, count: flip_flag(imap[user], count), rate, seconds)
        delivery = median_flush_times(lambda user, count: deliver(lmtp[user], user), rate, seconds)
    print(f"With {writes_per_flush:g} writes per flush time, a STORE waits {store:.2f} flush times, and a delivery waits {delivery:.2f}.")


def minor_faults(pids: list[int]) -> int:
    return sum(int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[MINOR_FAULTS_FIELD]) for pid in pids)


def fetch_message(session: imaplib.IMAP4, times: int) -> None:
    for _ in range(times):
        status, reply = session.fetch("1", "(BODY.PEEK[])")
        if status != "OK" or not isinstance(reply[0], tuple) or len(reply[0][1]) < LARGE_BYTES // 2:
            raise RuntimeError(f"FETCH did not return the message: {status}")


def measure_page_faults() -> None:
    """The nodes restart after the delivery, because earlier allocations can keep a heap from returning memory to the kernel."""
    with cluster() as control, lmtp_session() as lmtp:
        deliver(lmtp, 1, LARGE_BYTES)
        for command in "kill", "start-node":
            for node in range(1, NODES + 1):
                control(command, node)
        status = json.loads(control("status", "--json"))
        pids = {kind: [process["pid"] for process in status[kind]] for kind in ("nodes", "frontends")}
        session = select_inbox(1, PORT_BASE)
        fetch_message(session, WARM_FETCHES)
        before = {kind: minor_faults(pids[kind]) for kind in pids}
        fetch_message(session, FETCHES)
        each = {kind: (minor_faults(pids[kind]) - before[kind]) / FETCHES for kind in pids}
    print(f"A FETCH of 1 MB causes {each['nodes']:.1f} page faults in the nodes, and {each['frontends']:.1f} in the frontend.")


def tcp_data_packets() -> int:
    names, values = (line.split() for line in Path("/proc/net/netstat").read_text().splitlines()[:2])
    return int(values[names.index("TCPOrigDataSent")])


def packets_per_change(idle_frontends: int) -> float:
    """Subtracts the packets of an equally long pause, which are heartbeats and periodic calls."""
    with cluster(frontends=1 + idle_frontends), lmtp_session() as lmtp:
        deliver(lmtp, 1)
        session = select_inbox(1, PORT_BASE)
        time.sleep(3)
        began, before = time.monotonic(), tcp_data_packets()
        for count in range(CHANGES):
            flip_flag(session, count)
            time.sleep(CHANGE_PAUSE_S)  # Each change's hints leave in a batch of their own.
        seconds, after = time.monotonic() - began, tcp_data_packets()
        time.sleep(seconds)
        return (after - before - (tcp_data_packets() - after)) / CHANGES


def measure_idle_frontends() -> None:
    alone, beside = packets_per_change(0), packets_per_change(IDLE_FRONTENDS)
    print(f"A STORE causes {alone:.1f} packets, and {beside:.1f} beside {IDLE_FRONTENDS} idle frontends.")


def enter_own_network() -> None:
    """The namespace has its own packet counters, and its outgoing connections can be kept away from the frontends' ports."""
    if "PB_OWN_NETWORK" not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", sys.executable, *sys.argv], os.environ | {"PB_OWN_NETWORK": "1"})
    run("ip", "link", "set", "lo", "up")
    Path("/proc/sys/net/ipv4/ip_local_port_range").write_text("50000 65000")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parts: dict[str, Callable[[], None]] = {
        "flush_waits": lambda: measure_flush_waits(options.writes, options.seconds),
        "page_faults": measure_page_faults,
        "idle_frontends": measure_idle_frontends,
    }
    parser.add_argument("--only", choices=list(parts), help="run only this part")
    parser.add_argument("--writes", type=float, default=3, help="for flush_waits: writes that arrive in one flush time")
    parser.add_argument("--seconds", type=float, default=15, help="for flush_waits: length of the load for each kind of write")
    options = parser.parse_args()
    enter_own_network()
    for name in [options.only] if options.only else parts:
        parts[name]()


if __name__ == "__main__":
    main()
