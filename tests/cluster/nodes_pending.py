#!/usr/bin/env python3
"""Pending domains in a cluster: nodes_pending.py.

The directory's leader dies after the orders. The next one finds the proofs, and every frontend follows."""
# Covers: deploy/program/roles/storage deploy/config/** deploy/admin/verbs/tenants

import json
import smtplib

import dns_lab
import pillarbox
from crash_disk import need
from nodes_groups import DIRECTORY, lines
from nodes_rig import Cluster
from polling import eventually
from sending import make_message, transact

PASSWORD = "a long password"
DOMAINS = ("by-txt.test", "by-mx.test", "ordered.test", "yields.test")
READER = "u0001@example.test"


def shown(c: Cluster, *words: str) -> dict:
    return json.loads(c.ctl(*words, "--json"))


def replies(c: Cluster, user: str) -> set[str]:
    """Of all frontends, to a message for another customer."""
    found = set()
    for frontend in c.frontends():
        with smtplib.SMTP("127.0.0.1", frontend.ports["submission"], "client.test", timeout=120) as client:
            client.login(user, PASSWORD)
            found.add(transact(client, user, [READER], make_message(user))[:3])
    return found


def the_next_leader_finds_the_proofs(c: Cluster, dns: dns_lab.DnsLab) -> None:
    for tenant in "holder", "rival":
        c.ctl("tenant", "set", tenant)
    c.ctl("domain", "dmarc", "example.test", "reject")
    first = [shown(c, "domain", "set", domain, "--tenant", "holder", "--pending", "--no-dkim") for domain in DOMAINS][0]
    for user in "ann@by-txt.test", "ann@yields.test":
        c.ctl("user", "add", user, stdin=PASSWORD + "\n")
    assert c.run("ctl", "--", "domain", "add", "ordered.test", "--pending", check=False).returncode == 1
    claim = shown(c, "claim", "add", "yields.test", "--tenant", "rival")
    eventually(lambda: replies(c, "ann@by-txt.test") == {"550"}, "refusals by DMARC")

    leader, = [int(fields[1].removeprefix("leader=")) for fields in lines(c) if int(fields[0]) == DIRECTORY]
    c.kill([leader])
    dns.publish("\n".join([f"{domain} MX 10 mail.example.test" for domain in DOMAINS[1:]]
                          + [f'{r["record_name"]} TXT "{r["record_value"]}"' for r in (first, claim)]))

    def states() -> list[tuple[str, bool]]:
        return [(d["tenant"], d["pending"]) for d in (shown(c, "domain", "show", name) for name in DOMAINS)]
    eventually(lambda: states() == [("holder", False), ("holder", False), ("holder", True), ("rival", False)], "the proofs")
    assert replies(c, "ann@by-txt.test") == {"250"}
    aside, = [u for u in c.ctl("user", "list").split() if u.startswith("ann@yields.test")]
    assert aside.endswith(".invalid"), aside
    c.run("start-node", str(leader))
    c.wait_settled()
    c.run("stop")
    c.check()


if __name__ == "__main__":
    need("mount")
    with dns_lab.DnsLab('_dmarc.by-txt.test TXT "v=DMARC1; p=reject"') as lab:
        cluster = Cluster(pillarbox.binary(), settings=[f"dns.servers=127.0.0.1:{lab.port}", "dns.proof_interval=200 ms", "smtp.verify=true"])
        cluster.tell(1, lambda: the_next_leader_finds_the_proofs(cluster, lab))
