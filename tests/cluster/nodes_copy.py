#!/usr/bin/env python3
"""The log's length, and copies that are broken off: nodes_copy.py [STORY...]."""
# Covers: replication/copy

import base64
import os
import sys
import time

import older
import pillarbox
from crash_disk import skip
from pods_rig import PASSWORD, USERS, Frontend, Pods, enter_namespaces
from polling import eventually
from wire import Imap

USER = USERS[0]
MESSAGES, MESSAGE_BYTES = 16, 200000
MAIL_BYTES = MESSAGES * MESSAGE_BYTES
SENT, USED = "pillarbox_copy_sent_bytes", "pillarbox_store_used_bytes"
SETTINGS = {"storage.shards": 1, "storage.text_index": "false", "storage.copy_rate": "256 KiB", "storage.sole_log": "1 MiB",
            "storage.undelete_retention": "0"}
FAST = {"storage.copy_rate": "64 MiB"}


class Mailbox:
    def __init__(self, pods, program=None):
        self.first = pods.all[0]
        self.first.start(program, **{"cluster.start": "found"})
        pods.resolve()
        eventually(lambda: self.first.readyz()[0] == 200, "it serves")
        self.first.ctl("domain", "add", pillarbox.DOMAIN)
        self.first.ctl("user", "add", USER, stdin=PASSWORD + "\n")
        self.frontend = Frontend(pods).wait_ready()
        self.texts = []

    def deliver(self, count):
        for _ in range(count):
            self.texts.append(base64.encodebytes(os.urandom(MESSAGE_BYTES)).replace(b"\n", b"\r\n").strip())
            self.frontend.deliver(USER, self.texts[-1].decode())

    def expunge(self, count):
        with Imap(self.frontend.imap) as i:
            i.login(USER, PASSWORD)
            for words in ("SELECT INBOX", f"STORE 1:{count} +FLAGS.SILENT (\\Deleted)", "EXPUNGE"):
                i.must(words)
        del self.texts[:count]

    def verify(self, pod):
        """The stopped node's store is whole, and has exactly this mail."""
        pod.stop()
        assert f" {len(self.texts)} messages" in pod.ctl("check")


def metric(pod, name):
    eventually(lambda: pod.metric(name) is not None, f"{pod.name} has {name}")
    return pod.metric(name)


def add(pods, pod, program=None):
    pod.start(program)
    pods.resolve()
    pods.all[0].ctl("node", "add", pod.peer)


def restart(pods, pod, program=None, **more):
    pod.stop()
    pod.start(program, **more)
    pods.resolve()


def wait_caught_up(leader, count):
    def all_have_it():
        groups = leader.groups()
        return len(groups) == 2 and all(len(g["servers"]) == count and g["settled"] for g in groups)
    eventually(all_have_it, lambda: "the replicas have caught up\n" + leader.ctl("shard", "status"))


def a_copy_goes_on():
    """Its source is restarted, after mail has come and gone behind the cursor."""
    with Pods(2, **SETTINGS) as pods:
        a, b = pods.all
        box = Mailbox(pods)
        box.deliver(MESSAGES)
        add(pods, b)
        eventually(lambda: metric(a, SENT) > MAIL_BYTES / 2, "half is copied", pause_s=0.05)
        box.expunge(1)
        box.deliver(1)
        before = metric(a, SENT)
        restart(pods, a, **FAST)
        wait_caught_up(a, 2)
        after = metric(a, SENT)
        print(f"{MAIL_BYTES} bytes of mail: {before:.0f} were copied before the restart, {after:.0f} after it")
        assert 0 < after < 0.75 * MAIL_BYTES and before + after < 1.3 * MAIL_BYTES
        box.verify(b)


def the_receiver_restarts():
    with Pods(2, **SETTINGS) as pods:
        a, b = pods.all
        box = Mailbox(pods)
        box.deliver(MESSAGES)
        add(pods, b)
        eventually(lambda: metric(a, SENT) > MAIL_BYTES / 2, "half is copied", pause_s=0.05)
        restart(pods, b)
        wait_caught_up(a, 2)
        assert metric(a, SENT) < 1.3 * MAIL_BYTES
        box.verify(b)


def a_sole_node_keeps_its_log_for_backups():
    """The increment has what is new, and deleted mail stays until storage.log_retention is over."""
    with Pods(1, **{**SETTINGS, **FAST, "storage.sole_log": 0}) as pods:
        a, = pods.all
        box = Mailbox(pods)
        backup = os.path.join(pods.folder, "backup")
        box.deliver(1)
        a.ctl("backup", backup)
        bases = set(os.listdir(backup))
        box.deliver(2 * MESSAGES)
        box.expunge(2 * MESSAGES)
        a.ctl("backup", backup, "--incremental")
        added = sum(os.path.getsize(os.path.join(backup, name)) for name in set(os.listdir(backup)) - bases)
        assert added > 2 * MAIL_BYTES, "the increment lacks mail that came and went"
        eventually(lambda: metric(a, "pillarbox_store_log_bytes") > MAIL_BYTES, "the log keeps it")
        restart(pods, a, **{"storage.log_retention": "1 s"})
        eventually(lambda: 0 < metric(a, USED) < MAIL_BYTES / 2, "the space is free")
        box.verify(a)


def older_programs_take_part():
    """An older source is upgraded during its copy, and then copies to an older receiver."""
    program, why = older.build(8)
    if program is None:
        skip(why)
    with Pods(3, **SETTINGS) as pods:
        a, b, c = pods.all
        box = Mailbox(pods, program)
        box.deliver(MESSAGES)
        b.settings["cluster.level_max"] = 8
        add(pods, b)
        eventually(lambda: metric(a, SENT) > MAIL_BYTES / 2, "half is copied", pause_s=0.05)
        restart(pods, a)
        eventually(lambda: metric(a, SENT) > MAIL_BYTES / 2, "half is copied again", pause_s=0.05)
        restart(pods, a, program, **FAST)
        wait_caught_up(a, 2)
        restart(pods, a)
        a.wait_ready()
        add(pods, c, program)
        box.expunge(2)
        box.deliver(2)
        wait_caught_up(a, 3)
        a.ctl("user", "quota", USER, str(10**12))  # a follower applies the last delivery when a later entry says that it is committed
        eventually(lambda: all(s["behind"] == 0 for g in a.groups() for s in g["servers"]), "all have that entry")
        box.verify(c)
        box.verify(b)


if __name__ == "__main__":
    enter_namespaces()
    stories = {f.__name__: f for f in (a_copy_goes_on, a_sole_node_keeps_its_log_for_backups, the_receiver_restarts, older_programs_take_part)}
    for name in sys.argv[1:] or stories:
        begun = time.monotonic()
        stories[name]()
        print(f"{name}: {time.monotonic() - begun:.1f} s", flush=True)
