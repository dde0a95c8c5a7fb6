"""A large queue costs disk, not memory or time: queue_large.py [RECIPIENTS]

Newsletters of 1,000 recipients at 20,000 domains are queued while nothing sends. The server is killed, and starts again with a smarthost that
takes 20 ms for each message. So all mail is due, and waits for the same site as the fresh letters that follow."""
# Covers: storage/queue storage/scheduler

import os
import random
import re
import smtplib
import sys
import time

import pillarbox
import timing
from queue_case import send
from remote import Remote, Rule, Stall

SENDERS, EACH, DOMAINS = 10, 1000, 20000
MEMORY_MIB_MAX, FRESH_S_MAX = 100, 10
RELEASE = os.environ.get("PB_RELEASE_BIN")  # without it the program has sanitizers, whose memory says nothing
TEXT = (b"x" * 62 + b"\r\n") * 64


def memory_mib(server):
    """Without the store's map, which is page cache."""
    with open(f"/proc/{server.processes[0].pid}/status") as f:
        return int(re.search(r"RssAnon:\s+(\d+)", f.read())[1]) // 1024


def login(server, user):
    client = smtplib.SMTP("127.0.0.1", server.ports["submission"], local_hostname="client.test", timeout=60)
    client.login(user, server.passwords[user])
    return client


def fill(server, senders, recipients):
    """Half of the recipients are at 140 domains, as at the large providers."""
    clients, draw = [login(server, user) for user in senders], random.Random(1)
    for first in range(0, recipients, EACH):
        client = clients[first // EACH % SENDERS]
        client.mail(client.user)
        client.send("".join(f"RCPT TO:<r{first + i}@d{int(DOMAINS ** draw.random())}.test>\r\n" for i in range(EACH)))
        replies = {client.getreply() for _ in range(EACH)} | {client.data(f"From: {client.user}\r\n\r\n".encode() + TEXT)}
        assert {code for code, _ in replies} == {250}, replies


def message_s(remote, client, to):
    begun = time.monotonic()
    send(client, to)
    return remote.wait_messages(to=to)[0].ended - begun


def run(server, remote, recipients):
    server.add_domain()
    senders = [server.add_user(f"news{i}") for i in range(SENDERS)]
    alice = server.add_user("alice")
    begun = time.monotonic()
    fill(server, senders, recipients)
    disk_mib = sum(f.stat().st_blocks for f in os.scandir(server.data)) // 2048
    print(f"{recipients} recipients queued in {time.monotonic() - begun:.1f} s: {disk_mib} MiB of disk, {memory_mib(server)} MiB of memory")
    print(server.ctl("queue", "status").stdout, end="")

    server.kill9()
    server.settings.update(remote.settings())
    begun = time.monotonic()
    server.restart()
    print(f"ready {time.monotonic() - begun:.2f} s after kill -9")
    client = login(server, alice)
    waits = {"the first letter": message_s(remote, client, "first@d1.test")}
    remote.wait_messages(min(recipients // 50, 20000), seconds=200)
    waits["a later one"] = message_s(remote, client, "later@d1.test")
    waits["one to a new domain"] = message_s(remote, client, "later@new.test")
    waits["one from a newsletter's sender"] = message_s(remote, login(server, senders[0]), "own@d1.test")
    sent = sum(len(m.recipients) for m in remote.messages)
    print("at the smarthost: " + ", ".join(f"{what} after {s:.2f} s" for what, s in waits.items()))
    print(f"{memory_mib(server)} MiB of memory after {sent} recipients in {time.monotonic() - begun:.1f} s")
    assert sent < recipients / 2, "the letters have not passed the newsletters"
    for what, took_s in waits.items():
        timing.assert_below(took_s, FRESH_S_MAX, what)
    assert not RELEASE or memory_mib(server) < MEMORY_MIB_MAX


def main():
    settings = {"storage.shards": "64", "log_level": "warn", "limits.user_recipients_hour": "0", "limits.user_recipients_day": "0"}
    with Remote([Rule("dot", Stall(0.02))]) as remote:
        server = pillarbox.Server(settings, split=False, program=RELEASE).start()
        try:
            run(server, remote, int(sys.argv[1]) if len(sys.argv) > 1 else 100000)
        finally:
            server.stop()


if __name__ == "__main__":
    main()
