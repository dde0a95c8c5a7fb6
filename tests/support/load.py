"""What tests ask of the machine, measured on two processors: for those that are long, or that mostly wait.

(part of the name, halves of a processor, seconds). tests/run.sh starts long ones first, and beside one that waits runs another. All
others take a processor for some seconds."""

import re

OTHERS = (2, 5)
LOADS = [(re.compile(name), halves, seconds) for name, halves, seconds in (
    ("cluster_nodes_(auto|ready)", 1, 90),
    # Two at a time: they share addresses. They begin first.
    ("cluster_(nodes|accounts|backup|queue_kill9|queue_shared|sieve)", 1, 1000),
    ("cluster_", 2, 90),
    ("package_service", 2, 150),
    ("console_tasks", 2, 90),
    ("tidy_clang", 4, 85),
    ("bench_growth", 1, 40),
    ("e2e_switch_many", 4, 60),  # it measures its own time
    ("e2e_switch", 1, 70),
    ("e2e_share_(rename|ctl)", 1, 60),
    ("e2e_api_load", 4, 80),  # it measures how long others wait
    ("e2e_hostile_", 3, 20),  # they measure how long others wait
    ("e2e_(postfix|fail2ban|prometheus|abuse|haproxy|spam|rspamd|milter|reports|moving)", 1, 45),
    ("e2e_(sieve|ctl|ctl_record|undelete|dkim|relay|disk|index|accounts|audit|acme_faults)$", 1, 55),
    ("e2e_", 1, 30),
    ("unit_frontend_(net|session)", 1, 60),
    ("unit_proto_rpc", 1, 25),
    ("sim_", 2, 60),
    ("unit_storage_(kv|apply|backup)", 2, 35),
)]


def of(name: str) -> tuple[int, int]:
    """(halves of a processor, seconds)"""
    return next(((halves, seconds) for pattern, halves, seconds in LOADS if pattern.search(name)), OTHERS)
