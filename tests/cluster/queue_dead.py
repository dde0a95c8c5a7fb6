#!/usr/bin/env python3
"""The frontends and a storage leader are killed while mail is leased for five minutes. It leaves soon after they are back."""
# Covers: frontend/relay/** storage/scheduler

import time

import timing
from polling import eventually
from queue_rig import QueueRig
from remote import STALL, Rule

MESSAGES = 36
SOON_S = 10


class Dead(QueueRig):
    def leases_end_under_a_new_leader(self) -> None:
        self.sink.rules = [Rule("RCPT", STALL)]
        with self.submitting(MESSAGES):
            eventually(lambda: self.sink.stalled >= 5, "connections that stall", pause_s=0.05)
        status = self.cluster.status()
        self.kill([max(status["nodes"], key=lambda node: node["leads"])], status["frontends"])
        self.sink.rules = []
        began = time.monotonic()
        self.restart()
        with timing.within(SOON_S, "the deliveries after the restart"):
            self.sink.wait_messages(MESSAGES)
        print(f"all have left {time.monotonic() - began:.1f} s after the start began")
        self.drain_exactly_once()


if __name__ == "__main__":
    rig = Dead({"relay.lease": "5 min"})
    rig.tell(rig.leases_end_under_a_new_leader)
