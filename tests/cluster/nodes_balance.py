#!/usr/bin/env python3
"""Three nodes with mail get three more, two of them twice as large: nodes_balance.py [SHARDS MIB].

MIB is the size of a small node's store, which the mail fills by half. With arguments the test also waits until the space of moved replicas is free,
restarts all nodes in turn, puts load on the shards of one node, and drains one. It prints what each node has."""
# Covers: storage/node/balance

import base64
import json
import random
import re
import smtplib
import sys
import time
from collections.abc import Callable

import pillarbox
from nodes_groups import groups
from nodes_rig import STEP_S, Cluster, metrics
from polling import eventually
from wire import Imap

NODES = range(1, 7)
LARGE = (5, 6)
MESSAGE_BYTES = 150000
PINNED, PINNED_TO = 3, 2
WAIT_S = 300


def user(number: int) -> str:
    return f"u{number:04}@{pillarbox.DOMAIN}"


def make_message(number: int) -> bytes:
    return f"Subject: {number}\r\n\r\n".encode() + base64.encodebytes(random.Random(number).randbytes(MESSAGE_BYTES)).replace(b"\n", b"\r\n")


class Story:
    def __init__(self, shards: int, mib: int, percent: int = 50) -> None:
        self.shards, self.mib, self.mail_bytes = shards, mib, mib * 2**20 * percent // 100
        self.c = Cluster(pillarbox.binary(), frontends=1, settings=[f"storage.map_size={mib} MiB"])
        self.c.first += ["--shards", str(shards), "--replicas", "3"]
        self.messages: dict[int, list[int]] = {u: [] for u in range(1, shards + 1)}
        self.ports: dict[str, int] = {}

    def ask(self, *words: str):
        return json.loads(self.c.ctl(*words, "--json"))

    def await_balancer(self, condition: Callable[[], object], what: str) -> None:
        eventually(condition, lambda: f"{what}\n{self.c.ctl('balance', 'status')}{self.c.ctl('shard', 'list')}", deadline_s=WAIT_S, pause_s=0.5)

    def metric(self, node: int, name: str) -> float:
        return float(re.search(rf"(?m)^{re.escape(name)} (\S+)", metrics(self.c.host(node), self.c.base + 81))[1])

    def is_settled(self) -> bool:
        return self.c.run("ctl", "--", "shard", "status", check=False).returncode == 0

    def members(self) -> dict[int, set[int]]:
        return {shard: set(servers) for shard, servers in groups(self.c).items() if shard != 0}

    def events(self, name: str) -> list[dict]:
        found = []
        for n in NODES:
            with open(f"{self.c.dir}/node-{n}/log") as f:
                found += [json.loads(line) for line in f if f'"{name}"' in line and line.endswith("\n")]
        return found

    def size(self, node: int) -> int:
        return self.mib * (2 if node in LARGE else 1)

    def start_with_size(self, node: int) -> None:
        """Starts what does not run, and all that is started later, with the size of this node."""
        self.c.run("start", "--set", f"storage.map_size={self.size(node)} MiB")

    def lmtp(self) -> smtplib.LMTP:
        return smtplib.LMTP("127.0.0.1", self.ports["lmtp"], local_hostname="client.example.test", timeout=STEP_S)

    def mail_arrives(self) -> None:
        """Some shards get three times as much as others."""
        self.ports = self.c.frontends()[0].ports
        turns = [u for extra in range(3) for u in self.messages if u % 3 >= extra]
        with self.lmtp() as client:
            for number in range(self.mail_bytes // MESSAGE_BYTES):
                u = turns[number % len(turns)]
                client.sendmail("stranger@outside.test", [user(u)], make_message(number))
                self.messages[u].append(number)
        total = sum(map(len, self.messages.values())) * MESSAGE_BYTES
        self.await_balancer(lambda: 0.8 * total < sum(s["bytes"] for s in self.ask("shard", "list")) < 1.5 * total, "the shards' sizes")

    def a_stopped_cluster_gives_new_nodes_nothing(self) -> None:
        self.c.ctl("balance", "stop")
        self.c.ctl("shard", "transfer", str(PINNED), str(PINNED_TO), "--no-wait")
        for n in (4, 5, 6):
            if self.size(n) != self.size(n - 1):
                self.start_with_size(n)
            self.c.run("add-node")
        self.c.nodes = len(NODES)
        self.await_balancer(lambda: self.is_settled() and all(n["capacity_bytes"] for n in self.ask("balance", "status")["nodes"]), "reports")
        status = self.ask("balance", "status")
        assert status["stopped"] and [o["reason"] for o in status["obstacles"]] == ["stopped"], status
        assert [n["replicas"] for n in status["nodes"]] == [self.shards] * 3 + [0] * 3, status
        assert [round(n["capacity_bytes"] / 2**20) for n in status["nodes"]] == [self.size(n) for n in NODES], status

    def it_evens_itself_out(self) -> None:
        def begun() -> int:
            return sum(e["what"] == "replica" for e in self.events("balance.move"))

        self.c.ctl("balance", "start")
        status = self.ask("balance", "status")
        assert status["state"] == "moving", status
        settled, moves = self.is_settled(), begun()  # on a busy machine the answer can come after the last move
        self.await_balancer(lambda: self.ask("balance", "status")["state"] != "moving" and self.is_settled(), "rest")
        assert not settled or begun() == moves, f"settled after {moves} of {begun()} moves"
        shards, members = self.ask("shard", "list")[1:], self.members()
        assert all(set(s["planned"]) == members[s["shard"]] and s["pinned"] == (s["shard"] == PINNED) for s in shards), shards
        fills = [sum(s["bytes"] for s in shards if n in s["planned"]) / self.size(n) / 2**20 for n in NODES]
        assert max(fills) - min(fills) < self.mail_bytes / self.mib / 2**20 / 5, fills
        leaders = [s["leader"] for s in self.ask("shard", "status")[1:]]
        assert leaders[PINNED - 1] == PINNED_TO and all(abs(leaders.count(n) - self.shards / 6) < 1 for n in NODES), leaders
        assert {"fill", "leaders"} <= {e["reason"] for e in self.events("balance.move") + self.events("balance.moves")}

    def the_space_comes_back(self) -> None:
        def fills() -> list[float]:
            return [self.metric(n, "pillarbox_store_used_bytes") / self.metric(n, "pillarbox_store_map_bytes") for n in NODES]

        self.await_balancer(lambda: max(f := fills()) - min(f) < 0.1 and max(f) < 0.3, "the same fill")
        print("fill, %:", [round(100 * f, 1) for f in fills()], "leaders:", [self.metric(n, "pillarbox_shards_led") for n in NODES])

    def a_rolling_restart_moves_no_replica(self) -> None:
        before = self.members()
        for n in NODES:
            self.c.kill([n])
            self.start_with_size(n)
        self.await_balancer(lambda: self.ask("balance", "status")["state"] == "even", "rest")
        assert self.members() == before

    def leaders_move_for_load(self) -> None:
        before = self.members()
        shards = [s["shard"] for s in self.ask("shard", "list")[1:] if s["leader"] == 4]
        clients = []
        for u in self.messages:
            if self.ask("user", "show", user(u))["shard"] in shards:
                clients.append(Imap(self.ports["imap"]))
                clients[-1].login(user(u), "pw")
        deadline = time.monotonic() + WAIT_S
        while len({s["leader"] for s in self.ask("shard", "list") if s["shard"] in shards}) == 1:
            assert time.monotonic() < deadline, self.c.ctl("balance", "status")
            for _ in range(30):
                for i, client in enumerate(clients):
                    client.must(f"{'SUBSCRIBE' if i % 2 else 'UNSUBSCRIBE'} INBOX")
                time.sleep(0.05)
        self.await_balancer(lambda: self.ask("balance", "status")["state"] == "even", "rest")
        assert all(abs(n["leaders"] - self.shards / 6) < 1 for n in self.ask("balance", "status")["nodes"])
        assert self.members() == before and "load" in {e["reason"] for e in self.events("balance.move")}

    def a_drain_copies_each_shard_once(self) -> None:
        def moves() -> float:
            return sum(self.metric(n, 'pillarbox_balance_moves_total{what="replica"}') for n in NODES)

        before, begun = self.members(), moves()
        self.c.ctl("balance", "stop")
        self.c.ctl("node", "drain", "4")
        after = self.members()
        assert all(len(after[s]) == 3 and before[s] - after[s] == before[s] & {4} for s in before), (before, after)
        assert moves() - begun == sum(4 in nodes for nodes in before.values())

    def all_mail_is_there(self) -> None:
        for u, numbers in self.messages.items():
            with Imap(self.ports["imap"]) as client:
                client.login(user(u), "pw")
                assert f"* {len(numbers)} EXISTS".encode() in client.must("EXAMINE INBOX")
                assert make_message(numbers[-1]) in b"".join(client.must(f"FETCH {len(numbers)} BODY.PEEK[]"))


def first_replicas_count_only_in_a_new_cluster() -> None:
    server = pillarbox.Server({"cluster.first_replicas": "3"}).start()
    try:
        for _ in range(2):
            assert json.loads(server.ctl("balance", "status", "--json").stdout)["nodes"]  # it waits for the level
            assert json.loads(server.ctl("cluster", "status", "--json").stdout)["replicas"] == 3
            server.kill9()
            server.settings["cluster.first_replicas"] = "1"
            server.start()
    finally:
        server.abandon()


def main() -> None:
    first_replicas_count_only_in_a_new_cluster()
    s = Story(*map(int, sys.argv[1:] or (12, 64, 15)))
    long = [s.the_space_comes_back, s.a_rolling_restart_moves_no_replica, s.leaders_move_for_load, s.a_drain_copies_each_shard_once]
    s.c.tell(s.shards, s.mail_arrives, s.a_stopped_cluster_gives_new_nodes_nothing, s.it_evens_itself_out, *(long if sys.argv[1:] else []),
             s.all_mail_is_there)


if __name__ == "__main__":
    main()
