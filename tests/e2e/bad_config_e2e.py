#!/usr/bin/env python3
"""A bad value stops no storage node: `pillarbox config` refuses what a start would, and a node falls back on the file that it served with."""
# Covers: deploy/program/launch deploy/program/commands deploy/program/roles deploy/config/** deploy/program/service

import json
import os
import pathlib
import re
import subprocess
import tempfile
import time
import unittest
import urllib.error
import urllib.request

import case
import health
import pillarbox
import ports
from polling import eventually

SERVE_S_MAX = 60


def config(*options, **env):
    return subprocess.run([pillarbox.binary(), "config", *options], env={**os.environ, **env}, capture_output=True, text=True, timeout=60)


class Node:
    def __init__(self, folder, name, numbers):
        self.folder, self.name, self.admin = folder, name, numbers[3]
        self.data, self.file = os.path.join(folder, name), os.path.join(folder, f"{name}.yaml")
        self.env = {**os.environ, "PILLARBOX_FALLBACK_DIR": self.data}
        self.keys = {"data_dir": self.data, "storage.admin": f"127.0.0.1:{self.admin}", "storage.shards": 1, "storage.map_size": "1 GiB",
                     "storage.reserve": "1 MiB", "cluster.start": "auto",
                     **{key: f"tcp://127.0.0.1:{port}" for key, port in zip(("storage.listen", "storage.publish", "cluster.peer_listen"), numbers)}}
        self.process = None

    def start(self, more=None):
        self.stop()
        with open(self.file, "w") as f:
            f.writelines(f"{key}: {value}\n" for key, value in {**self.keys, **(more or {})}.items())
        self.process = pillarbox.Process(self.name, [pillarbox.binary(), "storage", "--config", self.file], self.folder, self.env)

    def stop(self):
        if self.process and self.process.alive():
            self.process.terminate()

    def get(self, path):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.admin}{path}", timeout=60) as r:
                return f"{r.status} {r.read().decode()}"
        except urllib.error.HTTPError as e:
            return f"{e.code} {e.read().decode()}"
        except OSError as e:
            return str(e)

    def has_kept(self):
        kept = os.path.join(self.data, "fallback.yaml")
        with open(self.file) as given:
            return os.path.exists(kept) and subprocess.run(["cmp", "-s", kept, given.name]).returncode == 0

    def ctl(self, *argv, check=False):
        return subprocess.run([pillarbox.binary(), "ctl", "--data", self.data, *argv], capture_output=True, text=True, timeout=pillarbox.CTL_S,
                              check=check)


class NodeCase(unittest.TestCase):
    def nodes(self, n, more=None):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="pb-config-"))
        nodes = [Node(folder, f"node-{i}", ports.block()) for i in range(n)]
        for node in nodes:
            node.keys["cluster.seeds"] = ",".join(seed.keys["storage.listen"] for seed in nodes[:3])
            node.keys.update(more or {})
            self.addCleanup(node.stop)
            node.start()
        eventually(lambda: all(node.has_kept() and node.get("/readyz").startswith("200") for node in nodes), "the nodes are ready")
        return nodes


class Usual(NodeCase):
    def test_config_refuses_what_a_start_would_and_names_the_key(self):
        for key, value in (("storage.listen", "2100"), ("cluster.seeds", "tcp://a:1,b:2"), ("frontend.storage", "storage:2100"),
                           ("cluster.zone", "zone a"), ("storage.map_size", "1MiB"), ("cluster.key", "/some.key"), ("storage.admin", "2081"),
                           ("api.admin_listen", "2080"), ("api.trusted_proxies", "10.0.0.0/33")):
            done = config("--set", f"{key}={value}")
            self.assertEqual((done.returncode, key in done.stderr), (2, True), f"{key}: {done.stderr}")
        done = config(PILLARBOX_QUIET="1")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))

    def test_a_node_serves_with_its_former_file_and_is_not_ready(self):
        [node] = self.nodes(1)
        missing = {"cluster.certificate": "/none.crt", "cluster.key": "/none.key", "cluster.node_ca": "/none.crt"}
        for i, (bad, named) in enumerate((({"storage.scrub_rat": "1MiB"}, "storage.scrub_rat"), (missing, "/none."),
                                          ({"storage.map_size": 0, "storage.reserve": "100 TiB"}, "storage.reserve"))):
            node.start(bad)
            eventually(lambda named=named: named in node.get("/readyz").partition("former configuration")[2], "the node falls back")
            eventually(lambda: node.ctl("domain", "add", f"d{i}.test").returncode == 0, "the node serves")
            self.assertRegex(node.get("/readyz"), f"^503 (?s:.*)former configuration.*{named}")
            self.assertIn("\npillarbox_config_fallback 1\n", node.get("/metrics"))
            health.finds(node, "PillarboxConfigRefused")
            self.assertFalse(node.has_kept())
            self.assertEqual(subprocess.run([pillarbox.binary(), "prestop", "--config", node.file], env=node.env, timeout=60).returncode, 0)
        node.start({"storage.scrub_rate": "1MiB"})
        eventually(lambda: node.has_kept() and node.get("/readyz").startswith("200"), "a good file takes the place of the kept one")

    def test_without_the_variable_a_bad_file_is_refused(self):
        [node] = self.nodes(1)
        del node.env["PILLARBOX_FALLBACK_DIR"]
        node.start({"storage.scrub_rat": "1MiB"})
        eventually(lambda: not node.process.alive(), "the node ends")
        self.assertIn("storage.scrub_rat", node.process.log())


class CutOff(NodeCase):
    def node_beside_a_lost_shard(self):
        """Starts one of five nodes with another good file, while the two other replicas of a shard are down."""
        nodes = self.nodes(5, {"cluster.first_replicas": 3})
        by_id = {int(re.search(r"(?m)^node (\d+)$", pathlib.Path(n.data, "node.id").read_text())[1]): n for n in nodes}

        def voters():
            servers = json.loads(nodes[0].ctl("shard", "status", "1", "--json").stdout or '[{"servers": []}]')[0]["servers"]
            return [s["voter"] for s in servers] == [True] * 3 and [by_id[s["node"]] for s in servers]
        nodes[0].ctl("balance", "stop", check=True)
        node, *lost = eventually(voters, "three replicas")
        for other in lost:
            other.process.kill()
        eventually(lambda: all("\npillarbox_nodes_down 2\n" in n.get("/metrics") for n in nodes if n not in lost), "two nodes that are down")
        node.start({"storage.scrub_rate": "1MiB"})
        eventually(lambda: node.process.log().count("storage.ready") == 2, "the node starts")
        return node

    def test_only_a_node_that_its_file_cuts_off_returns_to_the_former_one(self):
        linked = self.node_beside_a_lost_shard()
        nodes = self.nodes(3)
        certs = os.path.join(nodes[2].folder, "certs")
        subprocess.run([os.path.join(pillarbox.ROOT, "deploy/scripts/make_certs.sh"), certs, "--nodes", "1", "--frontends", "1"],
                       check=True, capture_output=True, timeout=60)
        nodes[2].start({"cluster.certificate": f"{certs}/node-1.pem", "cluster.key": f"{certs}/node-1.key", "cluster.node_ca": f"{certs}/node-ca.pem"})
        time.sleep(SERVE_S_MAX - 5)
        eventually(lambda: "former configuration" in nodes[2].get("/readyz"), "the node falls back")
        nodes[0].stop()
        eventually(lambda: nodes[1].ctl("domain", "add", "example.test").returncode == 0, "the node is part of a majority")
        self.assertEqual((linked.has_kept(), linked.process.log().count("storage.ready")), (False, 2))


if __name__ == "__main__":
    case.main()
