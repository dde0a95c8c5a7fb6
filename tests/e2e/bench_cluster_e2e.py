#!/usr/bin/env python3
"""Small runs of the benchmarks of a cluster and of a large store. Round trips are checked, with a delay that is long beside any noise."""
# Covers: bench bench/support

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import case
import pillarbox

BENCH = Path(pillarbox.ROOT) / "bench"


def program():
    return os.environ.get("PB_RELEASE_BIN") or pillarbox.binary()


def compare(*options, **environment):
    with tempfile.NamedTemporaryFile("r") as results:
        subprocess.run(["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-", BENCH / "compare.sh", "--quick", "--seconds", "1",
                        "--bin", program(), "--json", results.name, *options], env=os.environ | environment, check=True, timeout=560)
        return [json.loads(line) for line in results]


class RoundTrips(unittest.TestCase):
    def test_a_client_waits_for_few_round_trips(self):
        expected = {"login_select": 4, "fetch_1m": 2, "part_1m": 2, "retr_1m": 2, "store": 2, "append_128k": 3, "data_128k": 3, "append_1m": 7}
        said = subprocess.run([BENCH / "zones.py", "--delay-ms", "40", *expected], env=dict(os.environ, PB_BIN=program()),
                              stdout=subprocess.PIPE, text=True, timeout=400, check=False).stdout
        counts = {name: float(count) for name, count in re.findall(r"(\w+) +([\d.]+) round trips", said)}
        self.assertEqual(counts.keys(), expected.keys())
        for name, count in counts.items():
            self.assertAlmostEqual(count, expected[name], delta=0.75, msg=name)


class Zones(unittest.TestCase):
    def test_the_cluster_is_measured_beside_one_process(self):
        lines = compare("--only", "fetch_list", "--without", "dovecot")
        self.assertEqual([line["server"] for line in lines if line["server_cpu_us_per_op"] > 0], ["pillarbox", "cluster", "cluster_epoll"])

    def test_one_node_keeps_one_copy(self):
        lines = compare("--only", "lmtp_4k_1", "--one-node", "--before", program(),
                        *(word for server in ("pillarbox", "before", "dovecot", "dovecot_fsync") for word in ("--without", server)))
        cpu_us = {line["server"]: line["server_cpu_us_per_op"] for line in lines}
        self.assertLess(cpu_us["cluster"], 0.75 * cpu_us["cluster_before"])


class Large(unittest.TestCase):
    def test_expunging_frees_pages_and_new_mail_takes_them(self):
        states = compare("--only", "large", "--large-mb", "100", PILLARBOX_STORAGE_SHARDS="2")[0]["states"]  # the logs of 64 would hold all mail
        self.assertLess(states["expunged"]["used_mb"], 0.9 * states["full"]["used_mb"])
        self.assertLess(*(states["refilled"][size] - states["expunged"][size] for size in ("file_mb", "used_mb")))


if __name__ == "__main__":
    if os.geteuid() != 0 or not any(os.access(f"/sys/fs/cgroup/{name}/cgroup.procs", os.W_OK) for name in ("memory", ".")):
        print("skipped: needs root, and control groups that it may change")
        sys.exit(77)
    case.main()
