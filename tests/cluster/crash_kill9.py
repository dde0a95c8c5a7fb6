#!/usr/bin/env python3
"""kill -9 of `pillarbox all` at random moments under load: crash_kill9.py [ROUNDS].

The first rounds run below the level of compression, so that the others copy, move and delete mail of both forms."""
# Covers: storage/kv storage/apply/** storage/check storage/node/writer replication replication/group replication/log

import sys
import time

from crash_rig import Rig

ROUNDS = 8
ROUND_CHANGES = 40


def main(rounds):
    def kills(rig):
        def fault(load):
            time.sleep(rig.rng.uniform(0.4, 1.8))
            load.wait_acknowledged(ROUND_CHANGES + 1)
            rig.server.kill9()
        for number in range(rounds):
            if number == rounds // 4:
                del rig.server.settings["cluster.level_max"]  # from this round's restart on
            rig.round("kill -9", fault)
        rig.enough(ROUND_CHANGES, rare=rounds >= ROUNDS)
    Rig({"cluster.level_max": "5"}).run(kills)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else ROUNDS)
