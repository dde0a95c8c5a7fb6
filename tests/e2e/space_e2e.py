#!/usr/bin/env python3
"""Getting disk space back, as operating/trouble.md describes it."""
# Covers: storage/kv replication/offline

import os

import case
import mail
import pillarbox
import ports
from polling import eventually

MESSAGES, MESSAGE_BYTES, KEPT = 60, 1000000, 3


def addresses(numbers):
    return dict(zip(("storage.listen", "storage.publish", "cluster.peer_listen"), (f"tcp://127.0.0.1:{p}" for p in numbers)))


class Space(case.ServerCase):
    users = ("alice",)
    numbers = ports.block()
    settings = {**addresses(numbers), "storage.sole_log": "1 MiB", "storage.text_index": "false", "storage.undelete_retention": "0"}

    def used_bytes(self):
        return int(self.server.ctl("status", "--json").stdout.split('"used_bytes":')[1].split(",")[0])

    def test_a_new_node_takes_over_with_a_small_file(self):
        server, alice = self.server, self.address("alice")
        messages = [mail.dense(i, MESSAGE_BYTES) for i in range(MESSAGES)]
        imap = self.imap(alice, "INBOX")
        for message in messages:
            self.ok(imap.append("INBOX", None, None, message))
        validity = imap.status("INBOX", "(UIDVALIDITY UIDNEXT)")[1]
        self.ok(imap.uid("STORE", f"{KEPT + 1}:*", "+FLAGS.SILENT", "(\\Deleted)"))
        self.ok(imap.expunge())
        eventually(lambda: self.used_bytes() < 10 * MESSAGE_BYTES, "the space to be freed")
        old_bytes = os.path.getsize(os.path.join(server.data, "volume.mdb"))

        new = {**addresses(self.numbers[3:]), "data_dir": os.path.join(server.folder, "new")}
        keys = {**new, "cluster.start": "wait", "cluster.seeds": self.settings["storage.listen"], "storage.map_size": "1 GiB", "storage.reserve": "1 MiB"}
        server.processes.append(pillarbox.Process("new", [server.program, "storage"] + pillarbox.options_for(server.program, keys), server.folder))
        server.ctl("node", "add", new["cluster.peer_listen"])
        eventually(lambda: server.ctl("node", "drain", "1", check=False).returncode == 0, "the drain to be accepted")
        self.ok(imap.noop())
        server.ctl("node", "remove", "1")
        self.assertEqual([p.terminate() for p in server.processes], [0, 0])
        server.settings.update(new)
        server.data = new["data_dir"]
        server.restart()

        self.assertLess(os.path.getsize(os.path.join(server.data, "volume.mdb")), old_bytes / 3)
        imap = self.imap(alice, "INBOX")
        self.assertEqual(imap.status("INBOX", "(UIDVALIDITY UIDNEXT)")[1], validity)
        self.assertEqual([self.body_of(imap, uid) for uid in self.uids(imap, "ALL")], messages[:KEPT])
        self.deliver(alice, messages[-1])


if __name__ == "__main__":
    case.main()
