#!/usr/bin/env python3
"""`mail expunge` while one shard has no leader: nodes_expunge.py."""
# Covers: deploy/admin/verbs/expunge

import json
import smtplib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pillarbox
from crash_disk import need
from crash_load import address
from nodes_groups import groups, wait_settled
from nodes_rig import SHARDS, STEP_S, Cluster
from polling import eventually

USERS = [address(f"u{n:04}") for n in range(1, 129)]  # `ctl` visits 8 accounts at a time, and each shard has 32.
PHISHING = ["--message-id", "a1@evil.example", "--since", "2d"]
LOST_SHARD, LOST_NODE = 1, 3


def stories(c: Cluster) -> None:
    lost: list[str] = []

    def expunge(*words: str) -> tuple[subprocess.CompletedProcess, float]:
        """Returns the finished command and the seconds that it took."""
        begun = time.monotonic()
        command = [c.program, "ctl", "--data", c.data(1), "mail", "expunge", *words, "--json"]
        return subprocess.run(command, capture_output=True, text=True, timeout=2 * STEP_S), time.monotonic() - begun

    def cleaned(done: subprocess.CompletedProcess) -> list[str]:
        return sorted(row["user"] for row in json.loads(done.stdout)["accounts"])

    def unreached(done: subprocess.CompletedProcess) -> list[str]:
        assert done.returncode == 1, done
        return [row["name"] for row in json.loads(done.stdout)["unreached"]]

    def put_one_shard_alone_on_a_node() -> None:
        c.ctl("cluster", "replicas", "1")
        wait_settled(c)
        for shard in range(1, SHARDS + 1):
            source, = groups(c)[shard]
            target = LOST_NODE if shard == LOST_SHARD else 1
            if source != target:
                c.ctl("shard", "move", str(shard), str(source), str(target))
        wait_settled(c)
        lost.extend(sorted(row["user"] for row in json.loads(c.ctl("user", "list", "--json")) if row["shard"] == LOST_SHARD))
        assert len(lost) == len(USERS) // SHARDS, lost

    def deliver_to_everybody() -> None:
        with smtplib.SMTP("127.0.0.1", c.frontends()[0].ports["smtp"], "client.test", timeout=STEP_S) as client:
            for user in USERS:
                client.sendmail("x@evil.example", [user], "Message-ID: <a1@evil.example>\r\nSubject: Pay\r\n\r\nPay now.\r\n")

    def it_cleans_the_other_shards_and_waits_only_once() -> None:
        c.kill([LOST_NODE])
        eventually(lambda: "down" in c.run("ctl", "--", "node", "list", check=False).stdout, "the node to count as down")
        with ThreadPoolExecutor() as pool:
            runs = [pool.submit(expunge, *words) for words in
                    ([lost[0], "--before", "2020-01-01"], ["--all", "--before", "2020-01-01", "--write"], ["--all", *PHISHING, "--write"])]
        (single, one_wait_s), (by_age, by_age_s), (by_id, by_id_s) = (run.result() for run in runs)
        assert single.returncode == 1, single
        assert unreached(by_age) == [f"shard {LOST_SHARD}"], by_age
        assert unreached(by_id) == [f"shard {LOST_SHARD}", "queue"], by_id
        assert cleaned(by_id) == sorted(set(USERS) - set(lost)), by_id
        assert max(by_age_s, by_id_s) < 1.9 * one_wait_s, (one_wait_s, by_age_s, by_id_s)

    def a_second_run_cleans_the_rest() -> None:
        c.run("start-node", str(LOST_NODE))
        wait_settled(c)
        done, _ = expunge("--all", *PHISHING, "--write")
        assert done.returncode == 0 and cleaned(done) == lost, done

    c.tell(len(USERS), put_one_shard_alone_on_a_node, deliver_to_everybody, it_cleans_the_other_shards_and_waits_only_once,
           a_second_run_cleans_the_rest)


if __name__ == "__main__":
    need("mount")
    stories(Cluster(pillarbox.binary(), frontends=1))
