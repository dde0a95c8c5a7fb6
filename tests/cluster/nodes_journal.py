#!/usr/bin/env python3
"""Journal copies on three storage nodes with MX frontends, while leaders and frontends are killed: nodes_journal.py."""
# Covers: frontend/mail/journal storage/apply/delivery frontend/relay/local

import collections
import concurrent.futures
import imaplib
import json
import os
import re
import signal
import smtplib
import time

import pillarbox
from crash_load import address
from nodes_rig import STEP_S, Cluster
from polling import eventually
from remote import Remote
from sending import make_message, transact

USER, TARGET, FORWARDER = (address(f"u000{n}") for n in (1, 2, 3))
SINK = "c1@archiver.test"
MESSAGES = 2000
SENDERS = 8


def stories(c: Cluster, remote: Remote) -> None:
    accepted: list[int] = []

    def deliver(port: int, to: str, n: int) -> bool:
        try:
            with smtplib.SMTP("127.0.0.1", port, local_hostname="client.example.test", timeout=STEP_S) as client:
                return transact(client, "ben@far.test", [to], make_message("ben@far.test", f"X-Number: {n}\r\n")).startswith("250 ")
        except OSError:
            return False

    def numbers_in(user: str) -> collections.Counter[int]:
        with imaplib.IMAP4("127.0.0.1", c.status()["frontends"][0]["imap"], timeout=STEP_S) as client:
            client.login(user, "pw")
            client.select("INBOX", readonly=True)
            headers = client.fetch("1:*", "(BODY.PEEK[HEADER.FIELDS (X-Number)])")[1]
        return collections.Counter(int(n) for n in re.findall(r"X-Number: (\d+)", repr(headers)))

    def prepare() -> None:
        c.ctl("journal", "set", USER, "--to", TARGET)
        c.ctl("journal", "set", FORWARDER, "--to", SINK)
        c.ctl("forward", "set", FORWARDER, "elsewhere@far.test", "--keep-copy", "no")

    def an_mx_frontend_copies_forwarded_mail() -> None:
        eventually(lambda: deliver(c.status()["mx"][0]["smtp"], FORWARDER, 0), "the forward")
        copy, = remote.wait_messages(1, SINK, seconds=STEP_S)
        assert copy.data.startswith(f"X-Envelope-From: <ben@far.test>\r\nX-Envelope-To: <{FORWARDER}>\r\n".encode()), copy.data

    def send_share(ports: list[int], first: int) -> None:
        for n in range(first, MESSAGES, SENDERS):
            if deliver(ports[n // SENDERS % len(ports)], USER, n):
                accepted.append(n)
            else:
                time.sleep(0.3)

    def deliver_during_kills() -> None:
        ports = [mx["smtp"] for mx in c.status()["mx"]]
        with concurrent.futures.ThreadPoolExecutor(SENDERS) as pool:
            shares = [pool.submit(send_share, ports, first) for first in range(SENDERS)]
            for step, user in enumerate((USER, TARGET)):
                victim = c.leader_of(user)
                eventually(lambda step=step: len(accepted) >= 200 + 500 * step, "some deliveries", deadline_s=STEP_S)
                os.kill(c.pid(f"frontend-{step + 1}"), signal.SIGKILL)
                c.kill([victim])
                c.run("start-node", str(victim))
                c.run("start-frontend", str(step + 1))
                c.wait_settled()
            for share in shares:
                share.result()
        assert len(accepted) > MESSAGES // 2, len(accepted)

    def each_accepted_message_has_one_copy() -> None:
        eventually(lambda: json.loads(c.ctl("queue", "list", "--json")) == [], "an empty queue", deadline_s=400, pause_s=2)
        eventually(lambda: numbers_in(TARGET) == numbers_in(USER), "a copy of each message", deadline_s=STEP_S, pause_s=2)
        copies = numbers_in(TARGET)
        assert set(accepted) <= set(copies) and set(copies.values()) == {1}, (len(accepted), copies.most_common(3))

    c.tell(3, prepare, an_mx_frontend_copies_forwarded_mail, deliver_during_kills, each_accepted_message_has_one_copy)


def main() -> None:
    with Remote() as remote:
        stories(Cluster(pillarbox.binary(), settings=[f"{key}={value}" for key, value in remote.settings().items()], mx=True), remote)


if __name__ == "__main__":
    main()
