#!/usr/bin/env python3
"""Runs Dovecot's ImapTest against one process, or against three nodes and two frontends:

    imaptest.py DIR one|cluster scripted [ARG...]
    imaptest.py DIR one|cluster stress [SECONDS] [ARG...]

DIR is ImapTest's folder src, with the program `imaptest` and its scripts in `tests`. Each ARG goes to ImapTest, after ours.
The exit status is 0 if ImapTest found no fault and no server crashed."""

import contextlib
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator

import pillarbox
import ports
from nodes_rig import Cluster
from polling import eventually
from wire import Imap

USERS = [f"u{n:04}@{pillarbox.DOMAIN}" for n in (1, 2)]  # as dev_cluster.sh names them
STRESS_S = 60
SPARE_S = 400
# All clients are one user: the end of a user's checkpoint wakes the clients of all others, and ImapTest then reports errors of its own.
# The numbers after commands are their chances in percent.
STRESS = "clients=10 checkpoint=5 copybox=Archive search=30 sort=15 thread=10 copy=10 move=5 status=20 list=10 noop=20 check=5".split()


def mbox_entry(i: int) -> str:
    """Half of the messages are replies, a third have parts, and one is large. ImapTest knows each by its Message-ID."""
    text = "".join(f"line {i} {k} of some words\n" for k in range(6000 if i == 7 else 3 + i))
    header = (f"From a@example.test Mon Jan  6 10:{i:02}:00 2025\nFrom: Sender {i % 7} <s{i % 7}@example.test>\nTo: r{i % 5}@example.test\n"
              f"Date: Mon, 6 Jan 2025 09:{i * 7 % 60:02}:00 +0000\nMessage-ID: <m{i}@example.test>\nSubject: {'Re: ' * (i % 2)}topic {i % 9}\n")
    if i % 2:
        header += f"In-Reply-To: <m{i // 3}@example.test>\n"
    if i % 3 == 0:
        header += "MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=b\n"
        text = f"--b\nContent-Type: text/plain\n\n{text}--b\nContent-Type: message/rfc822\n\nSubject: inner {i}\n\ninside\n--b--\n"
    return f"{header}\n{text}\n"


@contextlib.contextmanager
def balancer(folder: str, targets: list[int]) -> Iterator[int]:
    """The port of an HAProxy that gives connections to the targets in turn."""
    port = ports.block()[0]
    with open(f"{folder}/haproxy.cfg", "w") as f:
        f.write(f"listen imap\n bind 127.0.0.1:{port}\n balance roundrobin\n maxconn 400\n timeout connect 1m\n timeout client 1h\n timeout server 1h\n")
        f.writelines(f" server s{target} 127.0.0.1:{target}\n" for target in targets)
    haproxy = pillarbox.Process("haproxy", ["haproxy", "-db", "-f", "haproxy.cfg"], folder)
    try:
        eventually(lambda: not haproxy.alive() or ports.listens(port), "HAProxy")
        assert haproxy.alive(), haproxy.log()
        yield port
    finally:
        haproxy.kill()


def has_all_extensions(port: int) -> bool:
    """A new cluster announces SORT and others once it has reached its level. ImapTest would skip their scripts before."""
    with Imap(port) as c:
        c.login(USERS[0], "pw")
        return b"SORT" in c.must("CAPABILITY")[0].split()


def finds_faults(source: str, mode: str, words: list[str], frontends: list[int]) -> bool:
    for port in frontends:
        eventually(lambda: has_all_extensions(port), "the cluster's level")
    with tempfile.TemporaryDirectory(prefix="pb-imaptest-") as folder, balancer(folder, frontends) as port:
        argv = [f"{source}/imaptest", "host=127.0.0.1", f"port={port}", f"user={USERS[0]}", "pass=pw"]
        seconds = 0
        if mode == "scripted":
            argv += [f"user2={USERS[1]}", f"test={source}/tests"]
        else:
            seconds, words = (int(words[0]), words[1:]) if words and words[0].isdigit() else (STRESS_S, words)
            with open(f"{folder}/mbox", "w") as f:
                f.writelines(mbox_entry(i) for i in range(60))
            argv += [f"mbox={folder}/mbox", f"secs={seconds}", *STRESS]
        r = subprocess.run(argv + words, stderr=subprocess.PIPE, text=True, errors="replace", timeout=seconds + SPARE_S, preexec_fn=pillarbox.die_with_parent)
    errors = re.findall(r"^(?:Error|Fatal|Panic)", r.stderr, re.M)  # most of them leave the exit status at 0
    print(f"{r.stderr}ImapTest: exit status {r.returncode}, {len(errors)} errors", flush=True)
    return r.returncode != 0 or bool(errors)


def main(source: str = "", where: str = "", mode: str = "", *words: str) -> bool | str:
    if where not in ("one", "cluster") or mode not in ("scripted", "stress"):
        return __doc__
    source = os.path.abspath(source)
    if not os.access(f"{source}/imaptest", os.X_OK):
        return f"{source} has no program imaptest"
    failed = []
    if where == "cluster":
        cluster = Cluster(pillarbox.binary())

        def imaptest() -> None:
            failed.append(finds_faults(source, mode, list(words), [f.ports["imap"] for f in cluster.frontends()]))
        cluster.tell(len(USERS), imaptest)
        return any(failed)
    server = pillarbox.Server().start()
    try:
        server.add_domain()
        for user in USERS:
            server.ctl("user", "add", user, stdin="pw\n")
        return finds_faults(source, mode, list(words), [server.ports["imap"]])
    finally:
        server.stop()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
