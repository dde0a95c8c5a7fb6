#!/usr/bin/env python3
"""A backup of a node whose logs have 16 entries, while mail comes: sound if the node pins its logs, else unsure, and never silently."""
# Covers: storage/backup/** deploy/admin/backup/** replication/log

import os
import subprocess
import tempfile

import case
import mail
import pillarbox
import ports
import rpc_proxy
import rpc_wire

HANDOFFS_ENDED, BACKUP_LOG, BACKUP_HOLD = 172, 201, 202  # proto/rpc/method_table.h
UNSURE = "a restore of the latest backup run may lose or duplicate mail that was in transit between shards"


class Busy(rpc_proxy.Proxy):
    """Calls `meanwhile` when a run first asks for a log, and does not know some methods."""

    def __init__(self, port: int, meanwhile, unknown: list[int]) -> None:
        self.meanwhile, self.unknown = [meanwhile], unknown
        super().__init__(port)

    def fault_for(self, frame: bytes) -> str | None:
        if rpc_wire.method_of(frame) == BACKUP_LOG and self.meanwhile:
            self.meanwhile.pop()()
        return rpc_proxy.UNKNOWN if rpc_wire.method_of(frame) in self.unknown else None


class LogPin(case.ServerCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.rpc, peer = ports.block()[:2]
        cls.server = pillarbox.Server({"storage.listen": f"tcp://127.0.0.1:{cls.rpc}", "cluster.peer_listen": f"tcp://127.0.0.1:{peer}",
                                       "storage.shards": "1", "storage.log_entries": "16"}, split=False).start()
        cls.server.add_domain()
        for user in ("alice", "bob"):
            cls.server.add_user(user)
        cls.server.ctl("shard", "add", "1")
        cls.server.ctl("account", "move", cls.address("bob"), "--to-shard", "2")

    def setUp(self) -> None:
        self.scratch = tempfile.mkdtemp(dir=self.server.folder)
        self.dir = os.path.join(self.scratch, "backup")

    def mail_comes(self) -> None:
        lmtp = self.lmtp()
        for n in range(40):
            lmtp.sendmail("sender@example.test", [self.address("alice")], mail.made(n))

    def ctl(self, *words: str, status: int = 0, stream: bytes = b"") -> tuple[bytes, str]:
        r = subprocess.run([self.server.program, "ctl", *words], input=stream, capture_output=True, timeout=pillarbox.CTL_S)
        self.assertEqual(r.returncode, status, r.stderr)
        return r.stdout, r.stderr.decode()

    def backup(self, *words: str, older: bool) -> tuple[bytes, str]:
        proxy = Busy(self.rpc, self.mail_comes, [BACKUP_HOLD, HANDOFFS_ENDED] if older else [])
        self.addCleanup(proxy.stop)
        return self.ctl("--node", f"tcp://127.0.0.1:{proxy.port}", "backup", *words, status=int(older))

    def restore(self) -> str:
        return self.ctl("--data", tempfile.mkdtemp(dir=self.scratch), "--set", "storage.map_size=1 GiB", "restore", "--from", self.dir)[1]

    def test_pinned_logs_last_for_a_run_and_a_stream(self) -> None:
        self.assertRegex(self.backup(self.dir, older=False)[0], rb"^3 bases")
        self.assertRegex(self.backup("-", older=False)[1], r"^3 bases")
        self.assertNotIn("node.hold", os.listdir(self.server.data))

    def test_a_forwarding_row_that_is_not_used_makes_no_run_unsure(self) -> None:
        proxy = Busy(self.rpc, self.mail_comes, [BACKUP_HOLD])
        self.addCleanup(proxy.stop)
        self.ctl("--node", f"tcp://127.0.0.1:{proxy.port}", "backup", self.dir)
        self.assertNotIn(UNSURE, self.restore())

    def test_an_unsure_run_fails_and_its_restore_warns_until_an_increment_succeeds(self) -> None:
        _, said = self.backup(self.dir, older=True)
        self.assertIn("shard 1: a replication log was too short to hold all changes made during this backup run, and it forwards mail to accounts that have moved. "
                      "Node 1 or the node that ctl talks to runs an older version", said)
        self.assertIn(f"the backup is kept, but {UNSURE}. To repair the backup, add an increment", said)
        self.assertIn(UNSURE, self.ctl("backup", "verify", self.dir)[1])
        self.assertIn(UNSURE, self.restore())
        self.server.ctl("backup", self.dir, "--incremental")
        self.assertNotIn(UNSURE, self.restore())

    def test_an_unsure_stream_is_received_as_such(self) -> None:
        stream, _ = self.backup("-", older=True)
        self.assertIn(UNSURE, self.ctl("backup", "receive", self.dir, stream=stream, status=1)[1])
        self.assertIn(UNSURE, self.restore())

    def test_rotate_deletes_no_sound_chain_for_an_unsure_one(self) -> None:
        self.server.ctl("backup", "rotate", self.dir)
        self.assertIn(UNSURE, self.backup("rotate", self.dir, "--keep", "1", "--full-every", "0", older=True)[1])
        _, unsure = sorted(os.listdir(self.dir))
        self.server.ctl("backup", "rotate", self.dir, "--keep", "1")
        self.assertEqual(os.listdir(self.dir), [unsure])
        self.assertNotIn(UNSURE, self.restore())


if __name__ == "__main__":
    case.main()
