#!/usr/bin/env python3
"""Limits on sending, on three storage nodes and two frontends: nodes_limits.py.

A user sends through both frontends at once while the leader of his shard is killed. Exactly as many messages as his limit allows are
accepted without a hold, and his domain's total has counted exactly these."""
# Covers: storage/queue deploy/admin/verbs/sending

import json
import os
import signal
import smtplib
import threading
from concurrent.futures import ThreadPoolExecutor

import pillarbox
from nodes_rig import STEP_S, Cluster

USER = "u0001@example.test"
LIMIT = 60
BEFORE_KILL = 5


def free_messages(port: int, under_way: threading.Event) -> int:
    """Sends until a message is held; how many were not."""
    with smtplib.SMTP("127.0.0.1", port, local_hostname="client.example.test", timeout=STEP_S) as client:
        client.login(USER, "pw")
        for sent in range(LIMIT + 1):
            if sent == BEFORE_KILL:
                under_way.set()
            client.mail(USER)
            client.rcpt("stranger@outside.test")
            code, text = client.data(f"From: {USER}\r\n\r\nHello.\r\n")
            assert code == 250, (code, text)
            if b"held" in text:
                return sent
    raise AssertionError("nothing was held")


def main() -> None:
    c = Cluster(pillarbox.binary(), settings=[f"limits.user_messages_hour={LIMIT}"])

    def counts_are_exact_over_frontends_and_leaders() -> None:
        c.ctl("limit", "set", pillarbox.DOMAIN, "--total", "--messages-hour", "1000")
        status = c.status()
        pid = c.pid(f"node-{c.leader_of(USER)}")
        under_way = threading.Event()
        with ThreadPoolExecutor() as pool:
            counts = [pool.submit(free_messages, door["submission"], under_way) for door in status["frontends"] * 2]
            under_way.wait(STEP_S)
            os.kill(pid, signal.SIGKILL)
        assert sum(count.result() for count in counts) == LIMIT, [count.result() for count in counts]
        rows = json.loads(c.ctl("limit", "show", USER, "--json"))["limits"]
        assert [row["used"] for row in rows if row["limit"] == "messages_hour"] == [LIMIT, LIMIT], rows
        assert json.loads(c.ctl("queue", "drop", "--from", USER, "--json"))["recipients"] == LIMIT + len(counts)

    c.tell(1, counts_are_exact_over_frontends_and_leaders)


if __name__ == "__main__":
    main()
