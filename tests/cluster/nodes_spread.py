#!/usr/bin/env python3
"""What a frontend asks of three storage nodes: nodes_spread.py.

Addresses are resolved by the replicas of the directory, a user who has just been added is accepted whichever replica's turn it is, and idle
sessions cost one call a node, however many shards they are in."""
# Covers: replication/reads frontend/backend

import json
import re
import smtplib
import time

import pillarbox
from nodes_rig import STEP_S, Cluster, metrics
from polling import eventually
from wire import Imap

USERS = 60
SHARDS = 9
NODES = (1, 2, 3)


def user(number: int) -> str:
    return f"u{number:04}@{pillarbox.DOMAIN}"


def main() -> None:
    c = Cluster(pillarbox.binary(), frontends=1)
    c.first[c.first.index("--shards") + 1] = str(SHARDS)

    doors: dict[str, int] = {}

    def counts(name: str) -> list[int]:
        return [sum(map(int, re.findall(rf"(?m)^{re.escape(name)} (\d+)", metrics(c.host(n), c.base + 81)))) for n in NODES]

    def answered() -> list[int]:
        return counts('pillarbox_directory_replica_reads_total{result="answered"}')

    def lmtp() -> smtplib.LMTP:
        client = smtplib.LMTP("127.0.0.1", doors["lmtp"], local_hostname="client.example.test", timeout=STEP_S)
        client.ehlo()
        return client

    def rcpt(client: smtplib.LMTP, address: str) -> int:
        client.mail("stranger@outside.test")
        code, _ = client.rcpt(address)
        client.rset()
        return code

    def followers_resolve_addresses() -> None:
        doors.update(c.frontends()[0].ports)
        with lmtp() as client:
            assert {rcpt(client, user(i)) for i in range(1, USERS + 1)} == {250}
        leader, one, other = sorted(answered())
        assert leader <= 2 and one >= USERS / 4 and other - one <= USERS / 6, answered()

    def only_the_leader_knows_who_is_missing() -> None:
        before = answered()
        with lmtp() as client:
            assert {rcpt(client, f"nobody{i}@{pillarbox.DOMAIN}") for i in range(4)} == {550}
            assert {rcpt(client, user(i).replace("@", "+detail@")) for i in range(1, 5)} == {250}
        assert answered() == before

    def a_new_user_is_accepted_at_once() -> None:
        with lmtp() as client:
            for i in range(4):  # each follower has its turn
                c.ctl("user", "add", f"new{i}@{pillarbox.DOMAIN}", stdin="pw\n")
                assert rcpt(client, f"new{i}@{pillarbox.DOMAIN}") == 250
                assert rcpt(client, f"nobody-{i}@{pillarbox.DOMAIN}") == 550  # so the next one is asked of a follower

    def reports() -> int:
        return int(re.search(r"(?m)^pillarbox_session_reports_total (\d+)", metrics("127.0.0.1", doors["admin"]))[1])

    def listed() -> int:
        return len(json.loads(c.ctl("session", "list", "--json")))

    def next_round_is_one_call_a_node() -> bool:
        began, before = time.monotonic(), reports()
        eventually(lambda: reports() >= before + len(NODES), "a round of reports", pause_s=0.05)
        time.sleep(0.5)  # for the rest of the round
        return reports() - before <= len(NODES) * (1 + (time.monotonic() - began) // 2)

    def idle_sessions_cost_one_call_a_node() -> None:
        sessions = [Imap(doors["imap"]) for _ in range(SHARDS)]
        for i, session in enumerate(sessions, 1):
            session.login(user(i), "pw")
        eventually(lambda: listed() == SHARDS, "all sessions in the list")
        eventually(next_round_is_one_call_a_node, "a round without a call for a shard")  # after an election there is one
        c.ctl("user", "disable", user(2))
        c.ctl("session", "kick", user(1))
        assert all(session.response().startswith(b"* BYE") for session in sessions[:2])
        assert listed() == SHARDS - 2

    c.tell(USERS, followers_resolve_addresses, only_the_leader_knows_who_is_missing, a_new_user_is_accepted_at_once,
           idle_sessions_cost_one_call_a_node)


if __name__ == "__main__":
    main()
