#!/usr/bin/env python3
"""Storage and frontends as processes of their own: started in any order, several frontends, a storage node that is killed."""
# Covers: deploy/config/** frontend/backend proto/rpc/** proto/cluster proto/mail storage/node storage/node/local storage/node/requests
# Covers: deploy/program deploy/program/launch deploy/program/roles deploy/program/roles/frontend

import contextlib
import pathlib
import re
import time
import urllib.request

import case
import mail
import mbsync
import pillarbox
import ports
import rpc_proxy
import wire
from polling import eventually

SYNC, FETCH = 161, 163  # proto/rpc/method_table.h
OUTAGE_S = 12


class Roles(case.ServerCase):
    users = ("alice",)

    @classmethod
    def setUpClass(cls):
        cls.admin = ports.block()[0]
        cls.server = pillarbox.Server({"frontend.rpc_timeout": "20 s", "storage.admin": f"127.0.0.1:{cls.admin}"}, split=True)
        cls.server.start()
        try:
            cls.server.add_domain()
            cls.server.add_user("alice")
            cls.second = cls.frontend("second")
        except BaseException:
            cls.server.abandon()
            raise

    @classmethod
    def frontend(cls, name, **changes):
        """Another frontend of the same node on ports of its own; gets .ports."""
        numbers = dict(zip(pillarbox.LISTENERS, ports.block()))
        settings = dict(cls.server.settings, **{f"{k}.listen": f"127.0.0.1:{v}" for k, v in numbers.items()})
        settings.update({"frontend." + k: v for k, v in changes.items()})
        p = pillarbox.Process(name, [cls.server.program, "frontend"] + [w for k, v in settings.items() for w in ("--set", f"{k}={v}")],
                              cls.server.folder)
        p.ports = numbers
        cls.server.processes.append(p)
        return p

    def storage_start(self):
        p = pillarbox.Process("storage", [self.server.program, "storage"] + self.server.options(), self.server.folder)
        self.server.processes[0] = p

    def connect(self, frontend_ports):
        """Logged in, as soon as that frontend serves."""
        def log_in():
            with contextlib.suppress(OSError, AssertionError, wire.Closed):
                c = wire.Imap(frontend_ports["imap"])
                c.login(self.address("alice"), self.password("alice"))
                return self.closing(c, c.close)
        return eventually(log_in, "a login at the frontend")

    def test_a_storage_node_has_metrics_and_probes_of_its_own(self):
        for path, words in (("healthz", "alive"), ("readyz", "ready"), ("metrics", "pillarbox_store_disk_free_bytes ")):
            with urllib.request.urlopen(f"http://127.0.0.1:{self.admin}/{path}", timeout=60) as r:
                self.assertIn(words, r.read().decode())

    def thread_names(self, process):
        """Of all threads but the main one."""
        names = set()
        for task in pathlib.Path(f"/proc/{process.pid}/task").iterdir():
            with contextlib.suppress(OSError):  # the thread has ended
                if task.name != str(process.pid):
                    names.add(re.sub(r"\d+$", "N", (task / "comm").read_text().strip()))
        return names

    def test_every_thread_of_every_role_has_a_name(self):
        storage = {"pb-writer", "pb-reader", "pb-checkpoint", "pb-maintenance", "pb-scheduler", "pb-log"}
        frontend = {"pb-loop-N", "pb-passwords", "pb-map", "pb-hints", "pb-sessions", "pb-log"}
        single = pillarbox.Server({})
        single.start()
        self.addCleanup(single.abandon)
        self.connect(self.second.ports)
        for process, wanted in ((self.server.processes[0], storage), (self.second, frontend), (single.processes[0], storage | frontend)):
            for _ in range(50):  # a thread that has just been made gets its name a moment later
                names = self.thread_names(process)
                unnamed = {name for name in names if not name.startswith(("pb-", "nng:", "iou-"))}
                if not unnamed:
                    break
                time.sleep(0.02)
            self.assertEqual((unnamed, wanted - names), (set(), set()), process.name)

    def test_two_frontends_show_the_same_mailbox_at_once(self):
        a = self.connect(self.server.ports)
        b = self.connect(self.second.ports)
        b.must("SELECT INBOX")
        before = len(self.search(b))
        a.append("INBOX", mail.made(1, marker="two"))
        self.assertEqual(len(self.search(b)), before + 1)

    @staticmethod
    def search(c):
        c.must("NOOP")
        return [w for line in c.must("UID SEARCH ALL") if line.startswith(b"* SEARCH") for w in line.split()[2:]]

    def test_a_storage_node_that_is_killed_and_comes_back_costs_no_session(self):
        a = self.connect(self.server.ports)
        b = self.connect(self.second.ports)
        for c in (a, b):
            c.must("SELECT INBOX")
        a.append("INBOX", mail.made(2, marker="kept"))
        self.server.processes[0].kill()
        self.assertEqual(self.server.get("/healthz")[0], 200)
        self.storage_start()
        for c in (a, b):
            self.assertGreaterEqual(len(self.search(c)), 1)
        b.append("INBOX", mail.made(3, marker="after"))
        self.assertEqual(self.search(a), self.search(b))

    def test_a_long_outage_is_a_temporary_refusal_and_ends_by_itself(self):
        self.server.processes[0].kill()
        eventually(lambda: self.server.get("/readyz")[0] == 503, "the frontend to report the outage")
        s = self.wire_smtp()
        s.ask("MAIL FROM:<a@example.org>")
        self.assertEqual(s.ask(f"RCPT TO:<{self.address('alice')}>")[0], 451)
        third = self.frontend("third")
        self.storage_start()
        self.connect(third.ports).must("SELECT INBOX")
        self.assertEqual(s.ask(f"RCPT TO:<{self.address('alice')}>")[0], 250)
        self.server.wait_ready()

    def test_mbsync_skips_no_message_whose_fetch_met_an_outage(self):
        proxy = rpc_proxy.Proxy(int(self.server.rpc.rsplit(":", 1)[1]))
        self.addCleanup(proxy.stop)
        frontend = self.frontend("mbsync", storage=f"tcp://127.0.0.1:{proxy.port}", rpc_timeout="5 s")
        self.connect(frontend.ports)
        user = self.new_user("syncer")
        for n in range(3):
            self.wire_imap(user).append("INBOX", mail.made(n))

        def sync():
            return mbsync.sync(f"{self.server.folder}/device", frontend.ports["imap"], user, self.password("syncer"))
        proxy.plan({FETCH}, None, rpc_proxy.DROP)  # the flags, and the first message
        self.assertRaisesRegex(AssertionError, "UNAVAILABLE", sync)
        with contextlib.suppress(AssertionError):  # it warns after any interrupted run
            sync()
        self.assertEqual(len(sync()), 3)

    def test_a_session_that_idles_through_an_outage_learns_what_it_missed(self):
        proxy = rpc_proxy.Proxy(int(self.server.rpc.rsplit(":", 1)[1]))
        self.addCleanup(proxy.stop)
        c = self.connect(self.frontend("idle", storage=f"tcp://127.0.0.1:{proxy.port}", rpc_timeout="300 ms").ports)
        eventually(lambda: c.ask("SELECT INBOX")[0] == "OK", "a SELECT within the short RPC timeout")
        tag = c.tag()
        c.send(tag + b" IDLE\r\n")
        while not c.response().startswith(b"+"):
            pass
        proxy.plan({SYNC}, *[rpc_proxy.REFUSE] * 10000)
        self.connect(self.server.ports).append("INBOX", mail.made(4, marker="idle"))
        time.sleep(OUTAGE_S)
        eventually(lambda: len(proxy.happened()) > 20, "more than 20 refused calls")
        proxy.calm()
        said = c.response()
        self.assertRegex(said, rb"^\* \d+ EXISTS")
        c.send(b"DONE\r\n")
        self.assertEqual(c.finish(tag)[0], "OK")


if __name__ == "__main__":
    case.main()
