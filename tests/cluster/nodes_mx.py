#!/usr/bin/env python3
"""An MX frontend before three storage nodes: nodes_mx.py.

The leader of a user's shard asks other nodes for forwards and rules. Each forward, redirect and reply leaves once, also while a node
is killed."""
# Covers: storage/node/requests deploy/admin/verbs/health

import collections
import json
import smtplib
import threading
from concurrent.futures import ThreadPoolExecutor

import pillarbox
from nodes_rig import STEP_S, Cluster
from polling import eventually
from remote import Remote

USERS = [f"u{n:04}@example.test" for n in range(1, 7)]
ROUNDS = 12


def receive(port: int, number: int, under_way: threading.Event) -> None:
    """One message for all users. It is sent again after a temporary refusal."""
    sender = f"sender{number}@far.test"

    def accepted() -> bool:
        with smtplib.SMTP("127.0.0.1", port, local_hostname="client.example.test", timeout=STEP_S) as client:
            client.ehlo()
            turned = USERS[number % len(USERS):] + USERS[:number % len(USERS)]  # the first one's shard commits
            codes = {client.mail(sender)[0], *(client.rcpt(user)[0] for user in turned)}
            if codes == {250}:
                codes = {client.data(f"From: {sender}\r\nTo: {', '.join(USERS)}\r\n\r\nHello.\r\n")[0]}
            assert codes <= {250, 451}, codes
            return codes == {250}

    eventually(accepted, f"message {number}")
    if number == ROUNDS // 2:
        under_way.set()


def main() -> None:
    with Remote() as remote:
        c = Cluster(pillarbox.binary(), frontends=1, settings=[f"{key}={value}" for key, value in remote.settings().items()], mx=True)

        def rules_are_found_at_any_leader() -> None:
            for user in USERS[:2]:
                c.ctl("forward", "set", user, f"for-{user[:5]}@far.test")
            for user in USERS[2:]:
                c.ctl("sieve", "put", user, "--activate", "--no-wait", stdin=f'require "vacation"; vacation "Away."; redirect "for-{user[:5]}@far.test";')
            port, victim, under_way = c.status()["mx"][0]["smtp"], c.leader_of(USERS[1]), threading.Event()
            with ThreadPoolExecutor(2) as pool:
                sent = [pool.submit(receive, port, number, under_way) for number in range(ROUNDS)]
                under_way.wait(STEP_S)
                c.kill([victim])
            assert [one.exception() for one in sent] == [None] * ROUNDS, [one.exception() for one in sent]
            expected = {f"for-{user[:5]}@far.test": ROUNDS for user in USERS} | {f"sender{n}@far.test": len(USERS[2:]) for n in range(ROUNDS)}
            remote.wait_messages(sum(expected.values()), seconds=STEP_S)
            eventually(lambda: json.loads(c.ctl("queue", "list", "--json")) == [], "an empty queue")
            found = collections.Counter(to for message in remote.messages for to in message.recipients)
            assert found == expected, found
            assert "mx.mail_refused" not in c.logs() and "rpc.forbidden" not in c.logs()

        def health_misses_the_last_mx_frontend() -> None:
            eventually(lambda: "1 frontend, 0 separate relays, 0 API servers, 1 MX frontend" in c.run("ctl", "health", check=False).stdout, "its report")
            c.run("kill-mx", "1")
            eventually(lambda: "MX frontends that are running: 0" in c.run("ctl", "health", check=False).stdout, "the finding")

        c.tell(len(USERS), rules_are_found_at_any_leader, health_misses_the_last_mx_frontend)


if __name__ == "__main__":
    main()
