#!/usr/bin/env python3
"""Outgoing spam on three storage nodes, two frontends, MX frontends and a real Rspamd: nodes_spam.py."""
# Covers: frontend/filter frontend/mail/** storage/apply/op

import json
import smtplib

import pillarbox
from crash_load import address
from nodes_rig import STEP_S, Cluster
from polling import eventually
from remote import Remote
from rspamd_lab import RspamdLab
from sending import make_message, transact

GTUBE = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X\r\n"
LIKELY = 'X-Test: {"score": 7}\r\n'
STRANGER = "stranger@other.test"


def stories(c: Cluster, remote: Remote, rspamd: RspamdLab) -> None:
    ports: list[int] = []

    def submit(user: str, frontend: int, to: str, fields: str = "", body: str = "Hello.\r\n") -> str:
        with smtplib.SMTP("127.0.0.1", ports[frontend], local_hostname="[192.168.1.20]", timeout=STEP_S) as client:
            client.login(address(user), "pw")
            return transact(client, address(user), [to], make_message(address(user), fields, body))

    def prepare() -> None:
        ports.extend(frontend["submission"] for frontend in c.status()["frontends"])
        c.ctl("domain", "add", "other.test")
        c.ctl("user", "add", STRANGER, stdin="a long password\n")
        c.ctl("alias", "add", "--forward", "info@other.test", "info@far.test")
        c.ctl("route", "add", "05-junk", "--kind", "junk", "--source", "127.0.0.9=out9.example.test")
        c.ctl("limit", "set", address("u0003"), "--recipients-hour", "10")

    def spam_through_two_frontends_and_a_failover_holds_once() -> None:
        for n in range(6):
            if n == 2:
                victim = c.leader_of(address("u0001"))
                c.kill([victim])
            assert submit("u0001", n % 2, "friend@far.test", body=GTUBE).startswith("554 5.7.1 ")
        c.run("start-node", str(victim))
        c.wait_settled()
        held = json.loads(c.ctl("queue", "status", "--json"))["held_accounts"]
        assert [account["user"] for account in held] == [address("u0001")], held
        events = [event["event"] for event in json.loads(c.ctl("trace", address("u0001"), "--json"))]
        assert len([event for event in events if "held" in event]) == 1, events

    def likely_spam_leaves_from_the_junk_address() -> None:
        assert submit("u0002", 0, "friend@far.test", LIKELY).startswith("250 ")
        with smtplib.SMTP("127.0.0.1", c.status()["mx"][0]["smtp"], local_hostname="client.example.test", timeout=STEP_S) as client:
            assert transact(client, "sender@far.test", ["info@other.test"], make_message("sender@far.test", LIKELY)).startswith("250 ")
        sources = {(m.connection.peer, m.connection.helo) for m in remote.wait_messages(2, seconds=STEP_S)}
        assert sources == {("127.0.0.9", "out9.example.test")}, sources

    def local_recipients_count_across_frontends() -> None:
        codes = [submit("u0003", n % 2, STRANGER)[:3] for n in range(12)]
        assert codes == ["250"] * 11 + ["450"], codes
        assert submit("u0003", 0, address("u0002")).startswith("250 ")

    def users_send_without_rspamd_and_health_warns() -> None:
        rspamd.kill()

        def warns() -> bool:
            assert submit("u0002", 0, address("u0003")).startswith("250 ")
            return "without the verdict of Rspamd" in c.run("ctl", "--", "health", check=False).stdout
        eventually(warns, "a warning of ctl health", deadline_s=STEP_S, pause_s=2)

    c.tell(3, prepare, spam_through_two_frontends_and_a_failover_holds_once, likely_spam_leaves_from_the_junk_address,
           local_recipients_count_across_frontends, users_send_without_rspamd_and_health_warns)


def main() -> None:
    rspamd = RspamdLab("127.0.0.1:9")
    try:
        with Remote() as remote:
            url = f"http://127.0.0.1:{rspamd.port}"
            settings = {**remote.settings(), "rspamd.url": url, "submission.rspamd_url": url}
            stories(Cluster(pillarbox.binary(), settings=[f"{key}={value}" for key, value in settings.items()], mx=True), remote, rspamd)
    finally:
        rspamd.close()


if __name__ == "__main__":
    main()
