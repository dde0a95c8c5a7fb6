#!/usr/bin/env python3
"""Storage nodes read their machines' zones from a stand-in for the Kubernetes API server. Replicas follow the zones, and `cluster status`
and the gauges say what the loss of a zone or host would stop."""
# Covers: storage/node/balance storage/node/jobs/** deploy/program/roles/storage deploy/config/** deploy/admin/verbs/cluster

import json
import re
import urllib.request

import case
from kubernetes_api import ApiServer
from members_e2e import NodesCase
from polling import eventually

READ = "pillarbox_kubernetes_node_read"
REDUNDANT = 'pillarbox_cluster_redundant{over="zones"}'


def metrics(node):
    with urllib.request.urlopen(f"http://127.0.0.1:{node.admin}/metrics", timeout=60) as r:
        return {name: float(value) for name, value in re.findall(r"^(pillarbox_\S+) (\S+)$", r.read().decode(), re.M)}


def rows(node, *verb):
    return json.loads(node.ctl(*verb, "--json", check=False).stdout or "[]")


def places(node):
    return [(row["zone"], row.get("host")) for row in rows(node, "node", "list")]


def at_risk(node, kind):
    return {row["name"]: row["shards"] for row in node.status().get("at_risk", []) if row["kind"] == kind}


class ZonesCase(NodesCase):
    def setUp(self):
        super().setUp()
        self.api = ApiServer(self.folder, 1)
        self.addCleanup(self.api.close)

    def start(self, node, host, **more):
        node.env = {name: value for name, value in self.api.env.items() if name != "PILLARBOX_CLUSTER_STATEFULSET"}
        return node.start(**{"cluster.host": host, "cluster.zone_from_node": "true", "cluster.zone_interval": "200 ms", **more})

    def restart(self, node, host, **more):
        self.assertEqual(node.process.terminate(), 0)
        self.start(node, host, **more)


class OneNode(ZonesCase):
    def lies_in(self, node, zone, host):
        eventually(lambda: places(node) == [(zone, host)], f"in the zone '{zone}' on {host}")

    def test_the_zone_follows_the_label_and_outlasts_the_api_server(self):
        a = self.start(self.node("a"), "m1")
        self.lies_in(a, "", "m1")
        eventually(lambda: "may not get nodes of m1 (HTTP 403)" in a.process.log() and metrics(a).get(READ) == 0, "the metric of the lookup")

        self.api.zones = {"m1": "east", "m2": "west"}
        self.lies_in(a, "east", "m1")
        eventually(lambda: metrics(a)[READ] == 1, "the metric of the lookup")
        self.assertIn("loss of zone east\twould_stop=4\nloss of host m1\twould_stop=4\n", a.ctl("cluster", "status", check=False).stdout)
        eventually(lambda: metrics(a).get('pillarbox_zone_shards_at_risk{zone="east"}') == 4, "the metrics of the zones")
        self.assertEqual(metrics(a)[REDUNDANT], 0)

        self.api.silent = True
        self.restart(a, "m2")
        self.lies_in(a, "east", "m2")
        self.api.body, self.api.silent = b'{"kind": "Status"}', False
        self.restart(a, "m1")
        eventually(lambda: "is not a Node object" in a.process.log(), "the line in the log")
        self.lies_in(a, "east", "m1")

        self.api.body = None
        a.ctl("node", "zone", "1", "by-hand")
        self.api.zones["m1"] = "north"
        eventually(lambda: '"zone":"north"' in a.process.log(), "the line in the log")
        self.assertEqual(places(a), [("by-hand", "m1")])
        a.ctl("node", "zone", "1", "--unset")
        self.lies_in(a, "north", "m1")
        self.api.zones["m1"] = None
        self.lies_in(a, "", "m1")

    def test_the_api_server_is_not_asked_without_the_key_or_with_a_zone(self):
        self.api.zones = {"m1": "east"}
        a = self.start(self.node("a"), "m1", **{"cluster.zone": "hall"})
        self.lies_in(a, "hall", "m1")
        self.restart(a, "m1", **{"cluster.zone_from_node": "false"})
        self.lies_in(a, "", "m1")
        self.assertEqual(self.api.requests, 0)


class FiveNodes(ZonesCase):
    SHARDS = 13

    def join(self, i):
        n = self.node(f"n{i}")
        n.settings.update({"storage.shards": str(self.SHARDS - 1), "cluster.first_replicas": "3"})
        if i > 1:
            n.settings.update({"cluster.start": "wait", "cluster.seeds": self.nodes[0].rpc})
            self.nodes[0].ctl("node", "add", n.peer)
        self.start(n, f"m{i}")
        eventually(lambda: n.status().get("nodes"), f"node {i} has the node table")
        return n

    def voters(self):
        """By shard; empty while some group changes."""
        r = self.nodes[0].ctl("shard", "status", "--json", check=False)
        return [[s["node"] for s in shard["servers"] if s["voter"]] for shard in json.loads(r.stdout)] if r.returncode == 0 else []

    def gauges(self):
        """Only the directory's leader has them."""
        series = [item for n in self.nodes if n.process.alive() for item in metrics(n).items()]
        return sorted((name.split('"')[1], value) for name, value in series if name.startswith("pillarbox_zone_shards_at_risk"))

    def agree(self, zones):
        """Whether status and gauges say what the groups of the shards' leaders amount to."""
        groups = [[zones[node - 1] for node in voters] for voters in self.voters()]
        counted = {zone: sum(2 * group.count(zone) >= len(group) for group in groups) for zone in zones}
        return len(groups) == self.SHARDS and at_risk(self.nodes[2], "zone") == counted and self.gauges() == sorted(counted.items())

    def label(self, zones):
        self.api.zones = {f"m{i + 1}": zone for i, zone in enumerate(zones)}

    def test_replicas_move_into_zones_that_appear_and_survive_the_loss_of_one(self):
        self.label([None] * 5)
        a = [self.join(i) for i in range(1, 6)][0]
        eventually(lambda: self.agree([""] * 5), "no zones")

        self.label("aabbb")
        eventually(lambda: self.agree("aabbb"), "two zones")
        eventually(lambda: sum(at_risk(a, "zone").values()) == self.SHARDS, "each shard depends on one of them")
        eventually(lambda: sum(metrics(n).get(REDUNDANT, 0) for n in self.nodes) == 1, "the metrics of the zones")

        self.label("aabbc")
        eventually(lambda: at_risk(a, "zone") == {"a": 0, "b": 0, "c": 0} and self.agree("aabbc"), "three zones")
        eventually(lambda: at_risk(a, "host") == {f"m{i}": 0 for i in range(1, 6)}, "no host to be a risk")

        for n in self.nodes[2:4]:
            n.process.kill()
        left = {"a": self.SHARDS, "b": 0, "c": self.SHARDS}
        eventually(lambda: a.status().get("led") == self.SHARDS and at_risk(a, "zone") == left, "zone b is lost")
        eventually(lambda: self.gauges() == sorted(left.items()), "the metrics of the zones")

        self.nodes[4].process.kill()
        eventually(lambda: "does not say what it would stop" in a.ctl("cluster", "status", check=False).stdout, "the status without a majority")
        self.assertNotIn("at_risk", a.status())

    def test_a_node_gets_no_replica_before_its_zone_is_known(self):
        self.label("abcc")
        a = [self.join(i) for i in range(1, 4)][0]
        eventually(lambda: self.agree("abc"), "three nodes")
        a.ctl("balance", "stop")
        a.ctl("node", "drain", "1", "--no-wait")  # node 4 must take it all, whatever its zone
        self.api.delay_s = 2.5
        d = self.node("n4")
        a.ctl("node", "add", d.peer)
        self.start(d, "m4", **{"cluster.start": "wait", "cluster.seeds": a.rpc})
        eventually(lambda: any(4 in shard["planned"] for shard in rows(a, "shard", "list")), "node 4 gets replicas")
        self.assertEqual(places(a)[3], ("c", "m4"))


if __name__ == "__main__":
    case.main()
