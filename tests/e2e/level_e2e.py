#!/usr/bin/env python3
"""ctl and the cluster's level: what needs a higher one is refused, backups record the new level, and a write that waits for it is done once."""
# Covers: proto/rpc/** proto/cluster proto/mail proto/schema deploy/admin/verbs/cluster

import concurrent.futures
import os
import subprocess
import tempfile
import threading

import case
import mail
import pillarbox
import ports
import rpc_proxy
import rpc_wire
from old_data_e2e import wait_level
from rpc_messages import METHODS

ALICE = "alice@example.test"
ACCOUNT_DISABLE, APPEND, BACKUP_LOG = 21, 49, 201  # proto/rpc/method_table.h
WRITES = {number for number, request in METHODS.values() if request.startswith("Op")}
NOT_YET = "not yet supported, because some node runs an older version (see `pillarbox ctl cluster status`)"


class Writes(rpc_proxy.Proxy):
    """Notes the methods of the writes that pass."""

    def __init__(self, port: int) -> None:
        self.writes: list[int] = []
        super().__init__(port)

    def fault_for(self, frame: bytes) -> str | None:
        if rpc_wire.method_of(frame) in WRITES:
            self.writes.append(rpc_wire.method_of(frame))
        return None


class Gate(rpc_proxy.Proxy):
    """Until it is opened, a backup gets the log of the directory but of no other shard."""

    def __init__(self, port: int) -> None:
        self.reached, self.opened = threading.Event(), threading.Event()
        super().__init__(port)

    def fault_for(self, frame: bytes) -> str | None:
        if self.opened.is_set() or rpc_wire.method_of(frame) != BACKUP_LOG or rpc_wire.shard_of(frame) == 0:
            return None
        self.reached.set()
        return rpc_proxy.REFUSE


class Rise(case.ServerCase):
    """Each test has a node of its own at level 5."""

    @classmethod
    def setUpClass(cls) -> None:
        pass

    @classmethod
    def tearDownClass(cls) -> None:
        pass

    def setUp(self) -> None:
        self.rpc, peer = ports.block()[:2]
        type(self).server = pillarbox.Server({"storage.listen": f"tcp://127.0.0.1:{self.rpc}", "cluster.peer_listen": f"tcp://127.0.0.1:{peer}",
                                              "storage.shards": "1", "cluster.level_max": "5"}, split=False).start()
        self.addCleanup(self.server.stop)
        self.server.add_domain()
        self.server.add_user("alice")
        wait_level(self.server, 5)
        self.backup = os.path.join(self.server.folder, "backup")

    def rise(self) -> None:
        self.server.kill9()
        self.server.settings["cluster.level_max"] = "6"
        self.server.restart()
        wait_level(self.server, 6)
        self.deliver("alice", mail.made(1, 20000))

    def ctl(self, *words: str) -> None:
        r = subprocess.run([self.server.program, "ctl", *words], capture_output=True, text=True, timeout=pillarbox.CTL_S)
        self.assertEqual(r.returncode, 0, r.stderr)

    def back_up_over_the_rise(self, *options: str) -> None:
        gate = Gate(self.rpc)
        self.addCleanup(gate.stop)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            backup = pool.submit(self.ctl, "--node", f"tcp://127.0.0.1:{gate.port}", "backup", self.backup, *options)
            self.assertTrue(gate.reached.wait(pillarbox.CTL_S))
            self.rise()
            gate.opened.set()
            backup.result()

    def assert_restores_at_level_6(self) -> None:
        """An older program goes by node.id."""
        data = tempfile.mkdtemp(dir=self.server.folder)
        self.ctl("--data", data, "restore", "--from", self.backup)
        with open(os.path.join(data, "node.id")) as f:
            self.assertIn("level 6\n", f.read())

    def test_what_the_cluster_is_too_old_for_is_refused_with_one_text_and_never_sent(self) -> None:
        proxy = Writes(self.rpc)
        self.addCleanup(proxy.stop)
        refused = {"user index": [ALICE, "off"], "domain dmarc": ["example.test", "reject"], "sieve put": [ALICE, "-", "--name", "main"], "shard add": [],
                   "user name": [ALICE, "--name", "Alice"], "balance stop": [], "cluster directory": ["1"]}
        for verb, arguments in refused.items():
            r = subprocess.run([self.server.program, "ctl", "--node", f"tcp://127.0.0.1:{proxy.port}", *verb.split(), *arguments],
                               input="keep;", capture_output=True, text=True, timeout=pillarbox.CTL_S)
            self.assertEqual((r.returncode, r.stdout, r.stderr), (1, "", f"pillarbox ctl: {verb}: {NOT_YET}\n"))
        self.assertEqual(proxy.writes, [])
        self.ctl("--node", f"tcp://127.0.0.1:{proxy.port}", "user", "disable", ALICE)
        self.assertEqual(proxy.writes, [ACCOUNT_DISABLE])

    def test_an_import_leaves_out_the_names_that_the_cluster_is_too_old_for(self) -> None:
        r = self.server.ctl("account", "import", "-", stdin="address,password,name\nnamed@example.test,*,Ann\n")
        self.assertIn("names are left out", r.stderr)
        self.assertIn('"name":null', self.server.ctl("user", "show", "named@example.test", "--json").stdout)

    def test_during_a_full_backup(self) -> None:
        self.back_up_over_the_rise()
        self.assert_restores_at_level_6()

    def test_during_an_increment(self) -> None:
        self.server.ctl("backup", self.backup)
        self.back_up_over_the_rise("--incremental")
        self.assert_restores_at_level_6()

    def test_before_an_increment_of_one_shard(self) -> None:
        self.server.ctl("backup", self.backup)
        self.rise()
        self.server.ctl("backup", self.backup, "--incremental", "--shard", "1")
        self.assert_restores_at_level_6()

    def test_a_message_that_one_leader_stored_and_the_next_refused_is_restored_once(self) -> None:
        self.rise()
        self.server.ctl("backup", self.backup)
        proxy = rpc_proxy.Proxy(self.rpc)
        self.addCleanup(proxy.stop)
        proxy.plan([APPEND], rpc_proxy.TOO_EARLY)
        self.ctl("--node", f"tcp://127.0.0.1:{proxy.port}", "restore", "--from", self.backup, "--account", ALICE, "--mailbox", "INBOX")
        self.assertEqual(proxy.happened(), [(APPEND, rpc_proxy.TOO_EARLY)])
        self.assertEqual(self.uids(self.imap("alice", "Restored/INBOX"), "ALL"), [1])


if __name__ == "__main__":
    case.main()
