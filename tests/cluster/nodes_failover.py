#!/usr/bin/env python3
"""How long deliveries wait when a node's process dies, and that resets of its connections depose nobody: nodes_failover.py.

Times and elections are checked only with PB_TIMED=1."""
# Covers: replication/raft storage/node/cluster

import os
import re
import signal
import smtplib
import statistics
import subprocess
import sys
import time

import pillarbox
import timing
from nodes_rig import SHARDS, STEP_S, Cluster, metrics
from polling import eventually

USERS = 16
ROUNDS = 3
FAILOVER_S = 0.5
EPOCH_S = 0.7  # until frontends are told to look for the hints that they have missed
RESETS = 8
SILENT_S = 3  # shorter than a link lasts
STEADY_S = 8  # of the 10 s that a node must be in touch
NODES = (1, 2, 3)


def main() -> None:
    c = Cluster(pillarbox.binary(), frontends=1)

    def lmtp() -> smtplib.LMTP:
        return smtplib.LMTP("127.0.0.1", c.frontends()[0].ports["lmtp"], local_hostname="client.example.test", timeout=STEP_S)

    def deliver_to_all(client: smtplib.LMTP) -> None:
        for i in range(1, USERS + 1):
            client.sendmail("stranger@outside.test", f"u{i:04}@{pillarbox.DOMAIN}", b"Subject: failover\r\n\r\nText\r\n")

    def total(metric: str, nodes: set[int]) -> int:
        return sum(int(re.findall(rf"(?m)^{metric} (\d+)", metrics(c.host(n), c.base + 81))[0]) for n in nodes)

    def elections() -> int:
        return total("pillarbox_elections", set(NODES))

    def reset_peer_links(node: int) -> bool:
        """Those that it has dialed, and those that it has accepted. False: the kernel has ended none."""
        port = c.base + 102
        ours = f"src {c.host(node)} and ( sport = :{port} or dport = :{port} )"
        return bool(subprocess.run(["ss", "-HtK", "state", "established", ours], capture_output=True, timeout=STEP_S).stdout)

    def a_dead_process_is_replaced_at_once() -> None:
        took, told = [], []
        for _ in range(ROUNDS):
            with lmtp() as client:
                deliver_to_all(client)
                node = c.leader()
                begun = time.monotonic()
                os.kill(c.pid(f"node-{node}"), signal.SIGKILL)
                deliver_to_all(client)
                took.append(time.monotonic() - begun)
                eventually(lambda: total("pillarbox_shards_led", set(NODES) - {node}) == SHARDS + 1, "new epochs of hints", pause_s=0.02)
                told.append(time.monotonic() - begun)
            eventually(lambda: not os.path.exists(f"/proc/{c.pid(f'node-{node}')}"), "the end of the process")
            c.run("start-node", str(node))
            c.wait_settled()
            time.sleep(1)  # a node that has just started does not vote
        print("all shards took mail again after", ", ".join(f"{t:.2f} s" for t in took))
        timing.assert_below(statistics.median(took), FAILOVER_S, "the median failover")
        timing.assert_below(statistics.median(told), EPOCH_S, "the median wait for new epochs")

    def resets_of_a_leaders_links_begin_no_election() -> None:
        node, before = c.leader(), elections()
        with lmtp() as client:
            for _ in range(RESETS):
                if not reset_peer_links(node):
                    print("ss cannot end connections here")
                    sys.exit(77)
                time.sleep(0.5)
                deliver_to_all(client)
        time.sleep(1)  # the metric is set once a second
        assert not timing.TIMED or elections() == before

    def a_node_that_was_silent_waits_before_it_leads_again() -> None:
        node = c.leader()

        def others_lead_all() -> bool:
            return total("pillarbox_shards_led", set(NODES) - {node}) == SHARDS + 1

        for _ in range(2):  # the second time it leads nothing, and its wait must begin again
            c.run("pause", str(node))
            try:
                time.sleep(SILENT_S)
                eventually(others_lead_all, "the elections")
            finally:
                c.run("resume", str(node))
            time.sleep(STEADY_S - SILENT_S)
        time.sleep(SILENT_S)
        assert not timing.TIMED or others_lead_all()
        eventually(lambda: not others_lead_all(), "the return of its leaderships")

    c.tell(USERS, a_dead_process_is_replaced_at_once, resets_of_a_leaders_links_begin_no_election,
           a_node_that_was_silent_waits_before_it_leads_again)


if __name__ == "__main__":
    main()
