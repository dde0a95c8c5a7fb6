#!/usr/bin/env python3
"""NOTIFY on three nodes and two frontends: how soon a change reaches the other frontend, and what an idle session costs.

    bench/notify.py [--changes N] [--sessions N]     starts its own cluster (PB_BIN, else build/release)

A time runs from the writer's command, so it includes the commit. Memory is the growth of a frontend's PSS. Sessions with
COMPRESS have sent 40 KiB, so that their inflaters' windows are full.
"""

import argparse
import json
import os
import re
import resource
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "tests", "support"))
if os.getuid() != 0:  # Only root can read the memory figures of a confined process in /proc.
    os.environ["PILLARBOX_CONFINE_ENABLED"] = "false"
os.environ.setdefault("PB_BIN", os.path.join(ROOT, "build", "release", "program", "pillarbox"))

from wire import Imap  # type: ignore  # noqa: E402

USERS = 100
MAIL = b"Subject: a\r\n\r\nb\r\n"
NOTIFY = ("NOTIFY SET (selected (MessageNew (UID RFC822.SIZE RFC822.HEADER FLAGS BODYSTRUCTURE) MessageExpunge FlagChange)) "
          "(personal (MessageNew MessageExpunge FlagChange MailboxName SubscriptionChange))")


def cluster(folder: str, *words: str) -> str:
    script = os.path.join(ROOT, "deploy", "scripts", "dev_cluster.sh")
    return subprocess.run([script, *words], env=dict(os.environ, PILLARBOX_DEV_DIR=folder), stdout=subprocess.PIPE, text=True, check=True).stdout


def login(port: int, user: int) -> Imap:
    c = Imap(port)
    c.login(f"u{user % USERS + 1:04}@example.test", "pw")
    c.must("SELECT INBOX")
    return c


def notice_times(writer: Imap, watcher: Imap, changes: int) -> None:
    append = b"APPEND %%s {%d+}\r\n%s" % (len(MAIL), MAIL)
    watcher.must(NOTIFY)
    for what, command, notice in (("new message, with its FETCH", lambda i: append % b"INBOX", rb"\* \d+ FETCH"),
                                  ("new message", lambda i: append % b"INBOX", rb"\* \d+ EXISTS"),
                                  ("flag", lambda i: b"STORE %d +FLAGS (\\Seen)" % (i + 1), rb"\* \d+ FETCH"),
                                  ("new message in another folder", lambda i: append % b"Drafts", rb"\* STATUS"),
                                  ("new folder", lambda i: b"CREATE f%d" % i, rb"\* LIST")):
        writer.must("SELECT INBOX" if what == "flag" else "SELECT Sent")  # else it would claim \\Recent in the watcher's place
        answered, heard = [], []
        for i in range(changes):
            began = time.monotonic()
            writer.must(command(i))
            answered.append((time.monotonic() - began) * 1000)
            while not re.match(notice, watcher.response()):
                pass
            heard.append((time.monotonic() - began) * 1000)
            watcher.must("NOOP")  # the next change finds the session at rest
        print(f"{what}: median {statistics.median(heard):.2f} ms, slowest {max(heard):.2f} ms; "
              f"the writer had its OK after {statistics.median(answered):.2f} ms", flush=True)


def pss_kib(pid: int) -> int:
    with open(f"/proc/{pid}/smaps_rollup") as f:
        return int(re.findall(r"^Pss:\s+(\d+)", f.read(), re.M)[0])


def idle(port: int, user: int, notify: bool, compress: bool) -> Imap:
    c = login(port, user)
    if compress:
        c.compress()
        c.ask(f"STATUS {os.urandom(20 * 1024).hex()} (MESSAGES)")
    if notify:
        c.must(NOTIFY)
    c.send(b"i IDLE\r\n")
    while not c.response().startswith(b"+"):
        pass
    return c


def idle_memory(port: int, pid: int, sessions: int) -> None:
    kept = [idle(port, user, True, True) for user in range(USERS)]  # fills the caches; none is closed, so no memory is used again
    for what, notify, compress in (("IDLE", False, False), ("NOTIFY", True, False), ("NOTIFY and COMPRESS", True, True)):
        before = pss_kib(pid)
        kept += [idle(port, user, notify, compress) for user in range(sessions)]
        time.sleep(3)
        print(f"{what}: {(pss_kib(pid) - before) / sessions:.1f} KiB a session", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--changes", type=int, default=200, help="of each kind")
    parser.add_argument("--sessions", type=int, default=2000, help="of each kind; 0: memory is not measured")
    args = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with tempfile.TemporaryDirectory(prefix="pb-notify-") as folder:
        try:
            cluster(folder, "start", "--insecure-auth", "--shards", "4", "--users", str(USERS),
                    "--set", "frontend.connections_per_ip_max=100000", "--set", "storage.map_size=8 GiB")
            first, second = json.loads(cluster(folder, "status", "--json"))["frontends"]
            notice_times(login(first["imap"], 0), login(second["imap"], 0), args.changes)
            if args.sessions > 0:
                with open(os.path.join(folder, "frontend-2", "pid")) as f:
                    idle_memory(second["imap"], int(f.read()), args.sessions)
        finally:
            cluster(folder, "stop")


if __name__ == "__main__":
    main()
