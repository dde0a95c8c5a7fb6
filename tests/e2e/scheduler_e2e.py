#!/usr/bin/env python3
"""The storage side of the queue in the real program: gauges, large bodies, and what restores, recoveries and undelete do to waiting mail."""
# Covers: storage/scheduler storage/queue

import os
import shutil

import case
from polling import eventually
from queue_case import QueueCase

FRIEND = "friend@remote.test"


class SchedulerCase(QueueCase):
    users = ("alice",)

    def send(self, *to: str, text: str = "Hello.\r\n") -> None:
        sender = self.address("alice")
        with self.submission("alice") as client:
            client.sendmail(sender, to, f"From: {sender}\r\nSubject: hello\r\n\r\n{text}")

    def gauges(self) -> dict[str, int]:
        lines = [line for line in self.server.get("/metrics")[1].splitlines() if line.startswith("pillarbox_queue_")]
        return {line.split()[0].removeprefix("pillarbox_queue_"): int(line.split()[1]) for line in lines}

    def wait_gauge(self, name: str, wanted: int | None) -> None:
        eventually(lambda: self.gauges().get(name) == wanted, f"{name} = {wanted}")

    def backup_with_waiting_message(self) -> str:
        """The message is held one by one, so that the saved queue is not stopped."""
        self.server.ctl("queue", "stop")
        self.send(FRIEND)
        self.server.ctl("queue", "hold", "--all")
        self.server.ctl("queue", "start")
        folder = os.path.join(self.server.folder, "backup")
        self.server.ctl("backup", folder)
        return folder

    def must_wait_for_start(self, said: str, reason: str) -> None:
        self.assertIn("The queue is stopped", said)
        self.assertIn("sent since: 1.", said)
        status, report = self.server.check()
        self.assertEqual(status, 0, report)
        self.server.restart()
        self.server.ctl("queue", "release", "--all")
        self.send("later@remote.test")
        self.wait_gauge("stopped_shards", 4)
        eventually(lambda: self.gauges()["relays"] > 0, "a relay")
        self.wait_gauge('recipients{state="ready"}', 2)
        self.assertIn(reason, self.server.ctl("queue", "status").stdout)
        self.assertEqual(self.remote.commands("MAIL"), [])
        self.server.ctl("queue", "start")
        self.assertEqual(sorted(m.recipients[0] for m in self.remote.wait_messages(2)), [FRIEND, "later@remote.test"])
        self.wait_gauge("stopped_shards", 0)


class Running(SchedulerCase):
    def test_gauges_follow_the_queue(self) -> None:
        site = 'site_parcels{site="remote.test"}'
        self.server.ctl("queue", "stop")
        self.send("a@remote.test", "b@remote.test")
        self.send("c@remote.test")
        self.wait_gauge("messages", 2)
        self.wait_gauge('recipients{state="ready"}', 3)
        self.wait_gauge(site, 2)
        eventually(lambda: 0 < self.gauges()["oldest_seconds"] < 300, "an age")
        self.wait_gauge("stopped_shards", 4)
        eventually(lambda: "queue.stopped" in self.server.logs(), "the log line")
        self.server.ctl("queue", "start")
        self.wait_gauge("messages", 0)
        self.wait_gauge(site, None)
        self.wait_gauge("oldest_seconds", 0)

    def test_a_body_of_several_frames_leaves_whole(self) -> None:
        text = "".join(f"line {i}\r\n" for i in range(60000))
        self.send("large@remote.test", text=text)
        message, = self.remote.wait_messages(to="large@remote.test")
        self.assertTrue(message.data.endswith(b"\r\n\r\n" + text.encode()))


class RestoredCluster(SchedulerCase):
    def test_it_has_the_queue_and_has_stopped_it(self) -> None:
        backup = self.backup_with_waiting_message()
        self.server.kill9()
        shutil.rmtree(self.server.data)
        self.must_wait_for_start(self.server.ctl("restore", "--from", backup).stdout, "restored from a backup")


class RecoveredCluster(SchedulerCase):
    def test_it_has_the_queue_and_has_stopped_it(self) -> None:
        self.backup_with_waiting_message()
        self.server.kill9()
        self.must_wait_for_start(self.server.ctl("cluster", "recover", "--lost", "2").stdout, "recovered from one node")


class RestoredAccount(SchedulerCase):
    def test_its_mail_is_not_sent_again_and_the_queue_runs_on(self) -> None:
        self.deliver("alice", b"Subject: kept\r\n\r\nHello.\r\n")
        backup = self.backup_with_waiting_message()
        self.server.ctl("queue", "release", "--all")
        self.remote.wait_messages(to=FRIEND)
        self.wait_gauge("messages", 0)
        self.server.ctl("restore", "--from", backup, "--account", self.address("alice"), "--tmp", self.server.folder)
        self.assertEqual(len(self.uids(self.imap("alice", "Restored/INBOX"))), 1)
        self.send("later@remote.test")
        self.remote.wait_messages(to="later@remote.test")
        self.assertNotIn(FRIEND, self.queued())
        self.assertEqual(len(self.remote.messages_to(FRIEND)), 1)


class Undelete(SchedulerCase):
    settings = {"submission.sent_copy": "true", "storage.undelete_retention": "1 h"}

    def expunge_sent_copy(self) -> None:
        client = self.imap("alice", "Sent")
        self.assertEqual(len(self.uids(client)), 1)
        client.store("1", "+FLAGS", "\\Deleted")
        client.expunge()

    def test_the_copy_in_sent_goes_and_comes_back_and_the_message_leaves_once(self) -> None:
        self.server.ctl("queue", "stop")
        self.send(FRIEND)
        self.expunge_sent_copy()
        self.server.ctl("account", "undelete", self.address("alice"))
        self.assertEqual(self.queued(), [FRIEND])
        self.expunge_sent_copy()
        self.server.ctl("queue", "start")
        self.assertTrue(self.remote.wait_messages(to=FRIEND)[0].data.endswith(b"\r\n\r\nHello.\r\n"))
        self.wait_queued([])
        self.server.ctl("account", "undelete", self.address("alice"))
        self.assertEqual(len(self.uids(self.imap("alice", "Sent"))), 1)
        self.assertEqual((self.queued(), len(self.remote.messages)), ([], 1))


if __name__ == "__main__":
    case.main()
