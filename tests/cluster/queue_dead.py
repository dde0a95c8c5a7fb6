#!/usr/bin/env python3
"""The frontends and a storage leader are killed while mail is leased for five minutes. It leaves soon after they are back."""
# Covers: frontend/relay/** storage/scheduler

import time

from queue_rig import QueueRig, wait_until
from remote import STALL, Rule

MESSAGES = 36
SOON_S = 10


class Dead(QueueRig):
    def leases_end_under_a_new_leader(self) -> None:
        self.sink.rules = [Rule("RCPT", STALL)]
        with self.submitting(MESSAGES):
            wait_until("connections that stall", lambda: self.sink.stalled >= 5, 0.05)
        status = self.cluster.status()
        self.kill([max(status["nodes"], key=lambda node: node["leads"])], status["frontends"])
        self.sink.rules = []
        began = time.monotonic()
        self.restart()
        self.sink.wait_messages(MESSAGES, seconds=SOON_S)
        print(f"all have left {time.monotonic() - began:.1f} s after the start began")
        self.drain_exactly_once()


if __name__ == "__main__":
    rig = Dead({"relay.lease": "5 min"})
    rig.tell(rig.leases_end_under_a_new_leader)
