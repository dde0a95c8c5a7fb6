"""Who is in which group, as `ctl shard status` tells it."""

import re
import time

from polling import eventually

DIRECTORY = 0


def lines(c):
    return [line.split("\t") for line in c.run("ctl", "--", "shard", "status", check=False).stdout.splitlines()]


def wait_settled(c):
    """Waits until the groups are as the node table says. dev_cluster.sh cannot tell, since it does not know of draining."""
    time.sleep(1)  # the leaders look twice a second
    eventually(lambda: all(fields[4] == "settled" for fields in lines(c)), lambda: f"the groups to settle\n{c.ctl('shard', 'status')}", pause_s=0.3)


def groups(c):
    """{shard: {node: role}} as the leaders see them."""
    found = {}
    for fields in lines(c):
        found[int(fields[0])] = {int(m[1]): m[2] for m in (re.match(r"(\d+)=(voter|standby)", f) for f in fields) if m}
    return found


def must_hold_nothing(c, nodes):
    for shard, servers in groups(c).items():
        for n in nodes:
            assert servers.get(n) in ([None, "standby"] if shard == DIRECTORY else [None]), f"shard {shard} after a drain of {n}: {servers}"


def must_have_voters(c, count):
    for shard, servers in groups(c).items():
        voters = sum(role == "voter" for role in servers.values())
        assert voters == count, f"shard {shard}: {voters} voters, not {count}: {servers}"
