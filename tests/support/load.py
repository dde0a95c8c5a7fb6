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
    ("backup_week", 2, 300),
    ("console_tasks", 2, 90),
    ("tidy_clang", 4, 10),  # minutes after a change, but it keeps both processors busy: the best test to end with
    ("bench_growth", 1, 40),
    ("e2e_switch_many", 5, 60),  # it measures its own time
    ("e2e_switch", 1, 70),
    ("e2e_health_", 1, 100),
    ("e2e_scale_down_", 1, 90),
    ("e2e_share_(rename|ctl)", 1, 60),
    ("e2e_api_without_majority", 1, 60),
    ("e2e_api_load", 5, 80),  # it measures how long others wait
    ("e2e_ldap_silent", 4, 55),  # logins must be answered within five seconds
    ("e2e_hostile_", 4, 20),  # they measure how long others wait
    ("e2e_(postfix|fail2ban|prometheus|abuse|haproxy|spam|rspamd|milter|reports|moving)", 1, 45),
    ("e2e_(sieve|ctl|ctl_record|undelete|dkim|relay|disk|index|accounts|audit|acme_faults|secure|pending)$", 1, 55),
    ("e2e_", 1, 30),
    ("unit_frontend_(net|backend)", 1, 90),
    ("unit_(proto_rpc|storage_node)$", 1, 30),
    ("sim_", 2, 60),
    ("unit_storage_(kv|apply|backup)|unit_frontend_auth", 2, 35),
)]


def of(name: str) -> tuple[int, int]:
    """(halves of a processor, seconds)"""
    return next(((halves, seconds) for pattern, halves, seconds in LOADS if pattern.search(name)), OTHERS)
