#!/usr/bin/env python3
"""Three nodes move to new directories. One at a time, the cluster keeps its archive and its chain. All at once, it counts as a copy and skips UIDs."""
# Covers: storage/archive storage/node/jobs/housekeeper deploy/admin/backup/**

import contextlib
import os
import re
import shutil
import signal
import tempfile

import archive_rig
import pillarbox
import s3_mock
from crash_load import address, password
from nodes_rig import Cluster
from polling import eventually
from wire import Imap


def move(cluster, *nodes):
    for n in nodes:
        pid = cluster.pid(f"node-{n}")
        os.kill(pid, signal.SIGKILL)
        eventually(lambda: not os.path.exists(f"/proc/{pid}"), f"node {n} to stop")
    for n in nodes:
        os.rename(cluster.data(n), f"{cluster.data(n)}.old")
        shutil.copytree(f"{cluster.data(n)}.old", cluster.data(n), ignore=shutil.ignore_patterns("*.sock"))
        shutil.rmtree(f"{cluster.data(n)}.old")
    for n in nodes:
        cluster.run("start-node", str(n))
    cluster.wait_settled()


def append(cluster, user):
    """Returns the UID of a new message."""
    with Imap(cluster.frontends()[0].ports["imap"]) as c:
        c.login(address(user), password(user))
        c.must("APPEND INBOX {14+}\r\nSubject: x\r\n\r\n")
        return int(re.search(rb"UIDNEXT (\d+)", c.must("STATUS INBOX (UIDNEXT)")[0])[1]) - 1


def main(stack):
    folder, bucket = stack.enter_context(tempfile.TemporaryDirectory(prefix="pb-")), s3_mock.Mock()
    stack.callback(bucket.close)
    cluster = Cluster(pillarbox.binary(), 3, [f"{k}={v}" for k, v in archive_rig.keys(folder, bucket).items()], frontends=1)
    stack.callback(cluster.abandon)
    cluster.run(*cluster.first, "--replicas", "3", "--users", "1")

    def ctl(*words):
        return cluster.run("ctl", "--", *words, check=False)

    def archive_works():
        eventually(lambda: (r := ctl("archive", "run")).returncode == 0 and "copies" not in r.stderr, "the archive to work")

    users = [f"copied{n}" for n in range(6)]
    for user in users:
        cluster.ctl("user", "add", address(user), stdin=password(user) + "\n")
    assert ctl("archive", "claim").returncode == 0
    assert "full backup" in ctl("backup", "rotate", f"{folder}/chains").stdout
    for n in 1, 2, 3:
        move(cluster, n)
        archive_works()
    assert "increment" in ctl("backup", "rotate", f"{folder}/chains").stdout
    assert {append(cluster, user) for user in users} == {1}
    move(cluster, 1, 2, 3)
    assert min(append(cluster, user) for user in users) > 1 << 20
    eventually(lambda: "copied data directories" in ctl("archive", "run").stderr, "the copy to be noticed")
    assert "another copy" in ctl("backup", "rotate", f"{folder}/chains").stdout
    assert ctl("archive", "claim", "--force").returncode == 0
    archive_works()


if __name__ == "__main__":
    with contextlib.ExitStack() as cleanup:
        main(cleanup)
