#!/usr/bin/env python3
"""A tiny day of bench/compare.sh, against one process, a cluster, and against Postfix with Dovecot. An operation fails after 10 s, so the test runs alone."""
# Covers: bench bench/load/** bench/support

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import case
import pillarbox


class Day(unittest.TestCase):
    def test_all_servers_answer_every_kind_of_client(self):
        with tempfile.NamedTemporaryFile("r") as results:
            table = subprocess.check_output(
                ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-", Path(pillarbox.ROOT) / "bench/compare.sh", "--quick",
                 "--only", "day", "--bin", pillarbox.binary(), "--day-load", "30", "--seconds", "8", "--day-memory", "1024", "--json", results.name],
                text=True, timeout=560)
            lines = [json.loads(line) for line in results]
        self.assertEqual([line["server"] for line in lines], ["pillarbox", "cluster", "dovecot"])
        for line in lines:
            self.assertIn(f"day of {line['server']}: generated mail", table)
            (step,) = line["steps"]
            for name, kind in step["kinds"].items():
                may_fail = kind["ops"] // 2 if (line["server"], name) == ("dovecot", "notice") else 0
                self.assertTrue(kind["ops"] > 0 and kind["failed"] <= may_fail, f"{line['server']} {name}: {kind}")
            for figure in ("cores", "load_cores", "anonymous_mib"):
                self.assertGreater(step[figure], 0, figure)
            self.assertGreater(step["memory_mib"], step["anonymous_mib"])


if __name__ == "__main__":
    if os.geteuid() != 0 or not any(os.access(f"/sys/fs/cgroup/{name}/cgroup.procs", os.W_OK) for name in ("memory", ".")):
        print("skipped: needs root, and control groups that it may change")
        sys.exit(77)
    case.main()
