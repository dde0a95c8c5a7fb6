#!/usr/bin/env python3
"""Mail that a relay has taken, with the default lease of five minutes: it leaves within seconds if that relay is proven dead, and else waits."""
# Covers: frontend/relay/** storage/scheduler

import os
import pathlib
import shutil
import signal
import socket
import struct
import time
import unittest.mock

import case
import kubernetes_api
import pillarbox
import ports
import timing
from api import Api
from polling import DEADLINE_S, eventually
from queue_case import QueueCase, send
from remote import DROP, STALL, Rule, Stall

SOON_S = 10
TIMEOUT_S = 5  # after which a dead relay's mail would have left


class RequeueCase(QueueCase):
    def tearDown(self) -> None:
        self.remote.rules = []
        self.remote.hang_up()
        self.remote.release()
        self.remote.wait(lambda: self.remote.stalled == 0, "the stalls to end")

    def stall(self, name: str, stage: str = "RCPT") -> str:
        """Returns the recipient of a message whose attempt stands at this stage. Further attempts pass."""
        self.remote.rules = [Rule(stage, STALL, nth=1)]
        send(self.sender(name), f"{name}@far.test")
        self.remote.wait(lambda: self.remote.stalled == 1, f"a stall at {stage}")
        return f"{name}@far.test"

    def must_leave_soon(self, *recipients: str) -> None:
        """The wait ends long before a lease of five minutes would."""
        with timing.within(SOON_S, "the deliveries"):
            for address in recipients:
                self.remote.wait_messages(1, address)
        self.wait_queued([])
        self.assertEqual([len(self.remote.messages_to(address)) for address in recipients], [1] * len(recipients))

    def must_wait(self, recipient: str) -> None:
        time.sleep(TIMEOUT_S)
        self.assertEqual(self.remote.messages_to(recipient), [])
        self.assertEqual(self.queued("--state", "sending"), [recipient])


class OneProcess(RequeueCase):
    def test_mail_leaves_whatever_stage_it_had_reached(self) -> None:
        stages = ["connect", "RCPT", "body", "dot"]
        client = self.sender("anna")
        for n, stage in enumerate(stages, 1):
            self.remote.rules = [Rule(stage, Stall(then=DROP))]
            send(client, f"{stage}@far.test")
            self.remote.wait(lambda n=n: self.remote.stalled == n, f"a stall at {stage}")
        self.remote.rules = [Rule("MAIL", STALL)]
        waiting = [f"r{n}@far.test" for n in range(8)]  # most of them for a connection
        for address in waiting:
            send(client, address)
        eventually(lambda: len(self.queued("--state", "sending")) > 5, "more leases than connections")
        self.server.kill9()
        self.tearDown()
        self.server.restart()
        self.must_leave_soon(*(f"{stage}@far.test" for stage in stages), *waiting)


class Reboots(RequeueCase):
    def test_the_proof_outlasts_a_second_crash_and_a_reboot(self) -> None:
        recipient = self.stall("bert")
        self.server.kill9()
        change_boot_id(os.path.join(self.server.data, "relays"))
        self.server.restart()
        self.server.kill9()
        self.server.restart()
        self.must_leave_soon(recipient)


def change_boot_id(folder: str) -> None:
    with open("/proc/sys/kernel/random/boot_id", "rb") as f:
        boot_id = f.read()
    for entry in os.scandir(folder):
        with open(entry.path, "r+b") as f:
            f.seek(f.read().index(boot_id))
            f.write(b"x")


def replace_lock_file(path: str) -> None:
    """As a restored snapshot does: the file names its own inode, and nobody has its lock."""
    with open(path, "rb") as old, open(path + ".new", "wb") as new:
        inodes = [struct.pack("Q", os.fstat(f.fileno()).st_ino) for f in (old, new)]
        new.write(old.read().replace(*inodes))
    os.rename(path + ".new", path)


class RelaysCase(RequeueCase):
    """The frontend sends nothing, and each test starts relays."""

    @classmethod
    def setUpClass(cls) -> None:
        with unittest.mock.patch.dict(os.environ, PB_SPLIT="1"):
            cls.settings = {"relay.enabled": "false"}
            super().setUpClass()

    def state(self, name: str = "") -> str:
        folder = os.path.join(self.server.folder, self._testMethodName + name)
        os.makedirs(folder, exist_ok=True)
        return folder

    def relay(self, state: str, **environment: str) -> pillarbox.Process:
        """As systemd starts it."""
        admin = ports.block()[0]
        process = pillarbox.Process("relay", [self.server.program, "relay", *self.server.options(), "--set", f"admin.listen=127.0.0.1:{admin}"],
                                    self.server.folder, dict(os.environ, STATE_DIRECTORY=state, **environment))
        self.addCleanup(lambda: process.alive() and self.assertEqual(process.terminate(), 0))
        eventually(lambda: "frontend.ready" in process.log()[process.log_start:], "the relay to start")
        return process

    def restart_storage(self, probe: tuple[str, ...] = ("queue", "list"), environment: dict[str, str] | None = None) -> None:
        self.server.processes[0].kill()
        self.server.processes[0] = pillarbox.Process("storage", [self.server.program, "storage", *self.server.options()], self.server.folder,
                                                     dict(os.environ, **environment or {}))
        eventually(lambda: self.server.ctl(*probe, check=False).returncode == 0, "storage to start")


class TwoProcesses(RelaysCase):
    def test_a_relay_is_restarted(self) -> None:
        first = self.relay(self.state())
        recipient = self.stall("carl")
        first.kill()
        self.relay(self.state())
        self.must_leave_soon(recipient)

    def test_storage_is_restarted_after_the_relay(self) -> None:
        first = self.relay(self.state())
        recipient = self.stall("dora")
        first.kill()
        self.server.processes[0].kill()
        self.relay(self.state())
        self.restart_storage()
        self.must_leave_soon(recipient)

    def test_storage_dies_between_a_lease_and_its_answer(self) -> None:
        relay = self.relay(self.state())
        held = self.stall("jana")
        pillarbox.suspend(relay.pid)  # so that the crash comes after the client's 250
        self.addCleanup(os.kill, relay.pid, signal.SIGCONT)
        self.restart_storage(environment={"PILLARBOX_FAULT": "lease.after:1"})
        send(self.sender("karl"), "karl@far.test")
        os.kill(relay.pid, signal.SIGCONT)
        self.assertEqual(self.server.processes[0].process.wait(DEADLINE_S), -signal.SIGKILL)
        self.restart_storage()
        with timing.within(SOON_S, "the delivery"):
            self.remote.wait_messages(1, "karl@far.test")
        self.wait_queued([held])
        self.assertEqual(self.remote.messages_to(held), [])
        self.remote.release()
        self.must_leave_soon("karl@far.test", held)

    def test_a_stopped_relay_keeps_its_mail_until_it_is_killed(self) -> None:
        first = self.relay(self.state())
        recipient = self.stall("emil")
        pillarbox.suspend(first.pid)
        self.addCleanup(first.kill)
        shutil.copytree(self.state(), self.state("-copy"), dirs_exist_ok=True)
        shutil.copytree(self.state(), self.state("-clone"), dirs_exist_ok=True)
        change_boot_id(os.path.join(self.state("-clone"), "relays"))
        for name in ("", "-copy", "-clone"):
            self.relay(self.state(name))
        self.must_wait(recipient)
        first.kill()
        self.must_leave_soon(recipient)

    def test_a_delivery_that_storage_has_not_heard_of_is_not_repeated(self) -> None:
        first = self.relay(self.state())
        self.remote.rules = [Rule("RCPT", "451 4.3.0 later", match="later@"), Rule("dot", STALL)]
        subject = send(self.sender("gerd"), "later@far.test", "gerd@far.test")
        self.remote.wait(lambda: self.remote.stalled == 1, "a stall at the dot")
        self.server.processes[0].kill()
        self.remote.rules = []
        self.remote.release()
        eventually(lambda: "relay.report" in first.log()[first.log_start:], "the result to be sent in vain")
        first.kill()
        self.relay(self.state())
        self.restart_storage()
        self.must_leave_soon("later@far.test", "gerd@far.test")
        self.assertEqual(self.events(subject).count("delivered"), 2)

    def test_a_relay_that_is_named_as_dead_by_mistake_goes_on(self) -> None:
        relay = self.relay(self.state())
        recipient = self.stall("hugo")
        folder = os.path.join(self.state(), "relays")
        old = set(os.listdir(folder))
        for name in old:
            replace_lock_file(os.path.join(folder, name))
        self.must_leave_soon(recipient)
        self.remote.release()
        send(self.sender("ines"), "ines@far.test")
        self.must_leave_soon("ines@far.test", recipient)
        self.assertEqual(relay.log()[relay.log_start:].count("relay.named_dead"), len(old))
        self.assertEqual(len(set(os.listdir(folder)) - old), len(old))

    def test_an_attempt_that_failed_for_lack_of_storage_is_repeated_soon(self) -> None:
        self.relay(self.state())
        self.remote.rules = [Rule("DATA", STALL, nth=1)]
        client = self.sender("fred")
        client.sendmail(client.user, ["fred@far.test"], f"From: {client.user}\r\n\r\n" + "A body that is read from storage.\r\n" * 1000)
        self.remote.wait(lambda: self.remote.stalled == 1, "a stall at DATA")
        self.server.processes[0].kill()
        self.remote.release()
        self.server.await_log("cannot be read from the queue")
        self.restart_storage()
        self.must_leave_soon("fred@far.test")


class LostMachine(RelaysCase):
    def test_an_operator_says_that_its_relay_is_dead(self) -> None:
        lost = self.relay(self.state("-lost"), PILLARBOX_RELAY_POD_NAME="lost", PILLARBOX_RELAY_LEASE="20 s")
        recipient = self.stall("lena")
        for host in "lost", socket.gethostname():  # the frontend has a relay for local mail
            self.assertIn("still in contact", self.fails(1, "queue", "reclaim", host))
        lost.kill()
        self.relay(self.state())
        eventually(lambda: "stopped responding on lost\n" in self.fails(1, "queue", "reclaim", "lots"), "the relay to be silent")
        self.assertEqual(self.queued("--state", "sending"), [recipient])
        self.assertEqual(self.server.ctl("queue", "reclaim", "lost").stderr, "")
        self.must_leave_soon(recipient)
        self.assertIn(("queue reclaim", "host lost", "relays=dead"), [(x["verb"], x["subject"], x["after"]) for x in self.ask("audit", "list")])


def pod(uid: str, phase: str, **metadata: str) -> tuple[int, dict[str, object]]:
    return 200, {"kind": "Pod", "metadata": {"uid": uid, "annotations": {"large": "x" * 200_000}, **metadata}, "status": {"phase": phase}}


class Pods(RelaysCase):
    """Each pod takes one message. The API server does not know the pods "deleted", "cut-off" and "heard"."""

    def take(self, name: str) -> pillarbox.Process:
        stalled = self.remote.stalled
        relay = self.relay(self.state(name), PILLARBOX_RELAY_POD_NAME=name, PILLARBOX_RELAY_POD_UID=f"uid-{name}",
                           PILLARBOX_RELAY_POD_NAMESPACE="other" if name == "forbidden" else kubernetes_api.NAMESPACE)
        self.remote.rules = [Rule("RCPT", STALL, nth=1, match=f"{name}@")]
        send(self.sender(name), f"{name}@far.test")
        self.remote.wait(lambda: self.remote.stalled > stalled, "a stall at RCPT")
        saved = pathlib.Path(self.server.data, "node.relays")
        eventually(lambda: saved.exists() and f"uid-{name}".encode() in saved.read_bytes(), "the node to note the pod")
        return relay

    def test_only_the_mail_of_dead_pods_leaves_early_and_none_twice(self) -> None:
        api = kubernetes_api.ApiServer(self.state(), 1)
        self.addCleanup(api.close)
        api.pods = {"replaced": pod("another", "Running"), "failed": pod("uid-failed", "Failed"), "proxied": (404, {}),
                    "terminating": pod("uid-terminating", "Running", deletionTimestamp="2026-01-01T00:00:00Z")}
        environment = {**api.env, "PILLARBOX_CLUSTER_STATEFULSET": "", "PILLARBOX_CLUSTER_WATCH_PODS": "true"}
        dead, unknown = ["deleted", "replaced", "failed"], ["terminating", "proxied", "forbidden"]
        for name in dead + unknown:
            self.take(name).kill()
            self.restart_storage(environment=environment)  # or the next message would go to the same relay
        cut_off = self.take("cut-off")
        pillarbox.suspend(cut_off.pid)
        self.addCleanup(cut_off.kill)
        its_connection = self.remote.connections[-1]
        self.restart_storage(environment=environment)
        self.take("heard")

        for name in dead + ["cut-off"]:
            self.remote.wait_messages(1, f"{name}@far.test", 60)
        self.wait_queued([f"{name}@far.test" for name in unknown + ["heard"]], "--state", "sending")
        self.assertEqual(set(api.pods_asked), {*dead, "cut-off", "terminating", "proxied"})
        self.assertLessEqual(api.pods_asked.count("deleted"), 1)
        self.assertIn("may not get pods of forbidden", self.server.processes[0].log())

        os.kill(cut_off.pid, signal.SIGCONT)
        self.remote.release()
        self.remote.wait_messages(1, "heard@far.test")
        eventually(lambda: its_connection.closed, "the pod that was cut off to give up")
        service = Api(self.server).start()
        self.addCleanup(service.stop)
        provider = service.token("provider")
        provider.post("/queue/reclaim", {"host": "heard"}, want=409)
        provider.post("/queue/reclaim", {"host": ""}, want=422)
        for name in unknown:
            self.assertEqual(provider.post("/queue/reclaim", {"host": name}), {"dead": 1, "heard": 0})
        self.must_leave_soon(*(f"{name}@far.test" for name in unknown + dead + ["cut-off", "heard"]))


class DamagedParcel(RelaysCase):
    @classmethod
    def tearDownClass(cls) -> None:
        cls.server.abandon()  # its check would find the damage

    def test_the_other_deliveries_of_a_dead_relay_are_committed(self) -> None:
        eventually(lambda: "checksums=yes" in self.server.ctl("scrub", "status").stdout, "checksums")
        first = self.relay(self.state())
        self.remote.rules = [Rule("dot", STALL)]
        names = {}
        for name in (f"user{n}" for n in range(20)):  # until two share a shard, and with it a report
            shard = self.ask("user", "show", self.new_user(name))["shard"]
            if names.setdefault(shard, name) != name:
                break
        subjects = [send(self.submission(user), to) for user, to in ((name, "sound@far.test"), (names[shard], "damaged@far.test"))]
        self.remote.wait(lambda: self.remote.stalled == 2, "two stalls at the dot")
        self.server.processes[0].terminate()
        self.remote.rules = []
        self.remote.release()
        eventually(lambda: first.log()[first.log_start:].count("relay.delivered") == 2, "both replies")
        eventually(lambda: "relay.report" in first.log()[first.log_start:], "the results to be sent in vain")
        first.kill()
        for needle in (b"\x12\x10damaged@", b"\x12\x10damaged"):  # QueueRcpt.address; one wrong bit would be corrected
            pillarbox.flip_bit(self.server.data, needle)
        self.restart_storage(("status",))
        second = self.relay(self.state())
        eventually(lambda: "delivered" in self.events(subjects[0]), "the sound delivery to be committed")
        eventually(lambda: "writing those results to a shard has now failed" in second.log()[second.log_start:], "the other one to be refused")
        self.assertNotIn("relay.unreported", second.log()[second.log_start:])  # its row may yet be repaired
        self.assertEqual(len(self.remote.messages_to("sound@far.test")), 1)


if __name__ == "__main__":
    case.main()
