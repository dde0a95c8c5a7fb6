#!/usr/bin/env python3
"""A leader stands still between committing a lease and answering the relay. The mail leaves long before the lease would end, and
only once, though that leader goes on later and answers after all."""
# Covers: storage/scheduler

import json
import os
import signal
import time
import unittest.mock

from polling import eventually
from queue_rig import USERS, QueueRig

NODE = 3  # ctl talks to node 1
LATE_S = 3


class Orphans(QueueRig):
    def is_stopped(self, pid: int) -> bool:
        with open(f"/proc/{pid}/stat") as f:
            return f.read().rsplit(")", 1)[1].split()[0] == "T"

    def a_lease_comes_after_its_release(self) -> None:
        shard = json.loads(self.cluster.ctl("user", "show", USERS[0], "--json"))["shard"]
        self.cluster.kill([NODE])
        with unittest.mock.patch.dict(os.environ, PILLARBOX_FAULT="lease.after:1:stop"):
            self.cluster.run("start-node", str(NODE))
        eventually(lambda: self.cluster.run("ctl", "--", "shard", "transfer", str(shard), str(NODE), check=False).returncode == 0, "the node to lead", pause_s=0.5)
        pid = self.cluster.pid(f"node-{NODE}")
        with self.submitting(1, USERS[:1]):
            eventually(lambda: self.is_stopped(pid), "the leader to stand still", pause_s=0.02)
            self.wait_arrived(1)
        os.kill(pid, signal.SIGCONT)
        time.sleep(LATE_S)
        self.drain_exactly_once()


if __name__ == "__main__":
    rig = Orphans({"relay.lease": "10 min"})
    rig.tell(rig.a_lease_comes_after_its_release)
