#!/usr/bin/env python3
"""`pillarbox prestop`, with storage nodes as the pods of a StatefulSet and a stand-in for the API server.

The test does the kubelet's part: it runs a pod's hook, and then sends SIGTERM. The pods' names are in a hosts file that only
this process and its children see."""
# Covers: deploy/program/scaling

import json
import os
import pathlib
import re
import shutil
import signal
import smtplib
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.request

import case
import health
import mail
import pillarbox
import ports
import timing
from kubernetes_api import ApiServer
from polling import eventually
from small_disk import mount_tmpfs
from wire import Imap

USER, PASSWORD = "alice@" + pillarbox.DOMAIN, "a password"
HOOK_S = 120
WAIT_S_MAX = 5
NET = "127.0.78"
SHARED = tempfile.TemporaryDirectory(prefix="pb-scale-")


def setUpModule():
    unittest.addModuleCleanup(SHARED.cleanup)
    refused = mount_tmpfs(SHARED.name, 1 << 20)
    if refused:
        raise unittest.SkipTest(f"no mount namespace here: {refused}")
    unittest.addModuleCleanup(subprocess.run, ["umount", "-l", SHARED.name])
    with open(os.path.join(SHARED.name, "hosts"), "w") as f:
        f.writelines(f"{NET}.{i + 1} storage-{i}.test\n" for i in range(5))
    subprocess.run(["mount", "--bind", f.name, "/etc/hosts"], check=True)
    subprocess.run([os.path.join(pillarbox.ROOT, "deploy/scripts/make_certs.sh"), SHARED.name, "--nodes", "1", "--frontends", "1"],
                   check=True, capture_output=True, timeout=60)


def certificate(name):
    return {"cluster.certificate": f"{SHARED.name}/{name}.pem", "cluster.key": f"{SHARED.name}/{name}.key",
            "cluster.node_ca": f"{SHARED.name}/node-ca.pem"}


class Pod:
    def __init__(self, folder, ordinal, numbers, env):
        self.folder, self.name, self.admin = folder, f"storage-{ordinal}", numbers[3 + ordinal]
        self.data = os.path.join(folder, self.name)
        self.env = {**os.environ, **env}
        rpc, events, peer = (f"tcp://{self.name}.test:{port}" for port in numbers[:3])
        listen = [f"tcp://{NET}.{ordinal + 1}:{port}" for port in numbers[:3]]
        self.settings = {"data_dir": self.data, "storage.listen": listen[0], "storage.publish": listen[1], "cluster.peer_listen": listen[2],
                         "cluster.rpc_address": rpc, "cluster.events_address": events, "cluster.peer_address": peer,
                         "storage.admin": f"127.0.0.1:{self.admin}", "storage.map_size": "1 GiB", "storage.reserve": "1 MiB",
                         "storage.shards": "3", "cluster.start": "auto",
                         "cluster.seeds": ",".join(f"tcp://storage-{i}.test:{numbers[0]}" for i in range(3)),
                         **certificate("node-1"), **{f"cluster.{ca}_ca": f"{SHARED.name}/{ca}-ca.pem" for ca in ("frontend", "operator")}}
        self.process = None

    def argv(self, command, **more):
        return [pillarbox.binary(), command] + pillarbox.options_for(pillarbox.binary(), {**self.settings, **more})

    def start(self, **more):
        self.process = pillarbox.Process(self.name, self.argv("storage", **more), self.folder, self.env)

    def hook(self, *options, **env):
        return subprocess.Popen(self.argv("prestop") + list(options), env={**self.env, **env}, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, preexec_fn=pillarbox.die_with_parent)

    def ctl(self, *argv, stdin="", check=False):
        return subprocess.run([pillarbox.binary(), "ctl", "--data", self.data, *argv], input=stdin, capture_output=True, text=True,
                              timeout=pillarbox.CTL_S, check=check)

    def metric(self, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.admin}/metrics", timeout=60) as r:
            found = re.search(rf"^{name} (\d+)$", r.read().decode(), re.M)
        return found and int(found.group(1))

    def readyz(self):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.admin}/readyz", timeout=60) as r:
                return r.read().decode()
        except urllib.error.HTTPError as e:
            with e:
                return e.read().decode()
        except OSError:
            return ""

    def told(self):
        """What the hook has written into the node's log since its start."""
        lines = (json.loads(line) for line in self.process.log()[self.process.log_start:].splitlines() if '"verb":"prestop"' in line)
        return "\n".join(line["after"] for line in lines)


class Sender(threading.Thread):
    """Delivers one message after the other, and notes the longest wait."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.sent, self.slowest_s, self.error = port, 0, 0, None
        self.ending = threading.Event()
        self.start()

    def run(self):
        try:
            with smtplib.LMTP("127.0.0.1", self.port, local_hostname="test", timeout=60) as c:
                while not self.ending.wait(0.05):
                    begun = time.monotonic()
                    c.sendmail("sender@example.test", [USER], mail.made(self.sent))
                    self.sent += 1
                    self.slowest_s = max(self.slowest_s, time.monotonic() - begun)
        except OSError as e:
            self.error = e


class StatefulSet(unittest.TestCase):
    size = 5

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="pb-scale-")
        self.addCleanup(shutil.rmtree, self.folder, True)
        self.api = ApiServer(self.folder, self.size)
        self.addCleanup(self.api.close)
        self.ports = ports.block()
        self.pods = [Pod(self.folder, i, self.ports, self.api.env) for i in range(self.size)]
        self.addCleanup(self.stop_all)
        for pod in self.pods:
            pod.start()
        self.wait_members(self.size)

    def stop_all(self):
        for pod in self.pods:
            pod.process.kill()
            self.assertIsNone(pillarbox.DEFECT.search(pod.process.log()), pod.process.log()[-8000:])

    def states(self):
        """Of the nodes that were not removed, in the order of their pods."""
        rows = json.loads(self.pods[0].ctl("node", "list", "--json").stdout or "[]")
        return [row["state"] for row in sorted(rows, key=lambda row: row["peer"]) if row["state"] != "removed"]

    def wait_members(self, n, voters=None):
        def settled():
            r = self.pods[0].ctl("shard", "status", "--json")
            return r.returncode == 0 and {sum(s["voter"] for s in shard["servers"]) for shard in json.loads(r.stdout)} == {voters or n}
        try:
            eventually(lambda: self.states() == ["member"] * n and settled(), f"{n} members")
        except AssertionError:
            print(self.pods[0].ctl("node", "list").stdout, self.pods[0].ctl("shard", "status").stdout)
            print("\n".join(f"[{pod.name}]\n{pod.process.log()[-3000:]}" for pod in self.pods))
            raise

    def ended(self, hook, status):
        try:
            out = hook.communicate(timeout=HOOK_S)[0]
        except subprocess.TimeoutExpired:
            hook.kill()
            state = "".join(self.pods[0].ctl(*verb).stdout for verb in (["node", "list"], ["shard", "status"], ["balance", "status"]))
            self.fail(f"the hook does not end: {hook.communicate()[0]}{state}")
        self.assertEqual(hook.returncode, status, out)
        return out

    def terminate(self, ordinals, status, *options):
        """As the kubelets do, all at once. Returns what the hooks said."""
        hooks = [(self.pods[i], self.pods[i].hook(*options)) for i in ordinals]
        said = ""
        for pod, hook in hooks:
            said += self.ended(hook, status)
            self.assertEqual(pod.process.terminate(), 0)
        return said

    def node_of(self, ordinal):
        with open(os.path.join(self.pods[ordinal].data, "node.id")) as f:
            return int(re.search(r"^node (\d+)$", f.read(), re.M).group(1))

    def three_replicas(self):
        self.assertEqual(self.pods[0].ctl("cluster", "replicas", "3").returncode, 0)
        self.wait_members(5, voters=3)

    def shard_1_on(self, *ordinals):
        self.three_replicas()
        has = {s["node"] for s in json.loads(self.pods[0].ctl("shard", "status", "1", "--json").stdout)[0]["servers"]}
        wanted = {self.node_of(i) for i in ordinals}
        for old, new in zip(has - wanted, wanted - has):
            self.assertEqual(self.pods[0].ctl("shard", "move", "1", str(old), str(new)).returncode, 0)

    def serve_on(self, hooks, why, rounds=2):
        """Waits until the hooks, which are by ordinal, have said why they serve on, and have then asked some more."""
        def running():
            for hook in hooks.values():
                if hook.poll() is not None:
                    self.fail("a hook has ended: " + hook.communicate()[0])
            return True
        eventually(lambda: running() and all(re.search("serves on, since .*" + why, self.pods[i].told()) for i in hooks), why)
        asked = self.api.requests
        eventually(lambda: running() and self.api.requests >= asked + rounds * len(hooks), "further requests")

    def hooks(self, ordinals, *options):
        hooks = {i: self.pods[i].hook(*options) for i in ordinals}
        for hook in hooks.values():
            self.addCleanup(lambda hook=hook: (hook.kill(), hook.wait(), hook.stdout.close()))
        return hooks

    def frontend(self):
        settings = {f"{name}.listen": "" for name in pillarbox.LISTENERS}
        settings.update({"lmtp.listen": f"127.0.0.1:{self.ports[8]}", "imap.listen": f"127.0.0.1:{self.ports[9]}", "auth.insecure": "true",
                         "frontend.threads": "1", "frontend.storage": self.pods[0].settings["cluster.seeds"], **certificate("frontend-1")})
        for command in (["domain", "add", pillarbox.DOMAIN, "--no-dkim"], ["user", "add", USER]):
            self.assertEqual(self.pods[0].ctl(*command, stdin=PASSWORD + "\n").returncode, 0)
        p = pillarbox.Process("frontend", [pillarbox.binary(), "frontend"] + pillarbox.options_for(pillarbox.binary(), settings), self.folder)
        self.addCleanup(p.kill)
        eventually(lambda: "frontend.ready" in p.log(), "the frontend")

    def must_have(self, sender):
        eventually(lambda: sender.sent > 0 or sender.error, "a delivery")
        sender.ending.set()
        sender.join(60)
        self.assertIsNone(sender.error)
        timing.assert_below(sender.slowest_s, WAIT_S_MAX, "the slowest delivery", busy_limit_s=4 * WAIT_S_MAX)
        with Imap(self.ports[9]) as c:
            c.login(USER, PASSWORD)
            self.assertIn(b"* %d EXISTS" % sender.sent, b"\n".join(c.must("SELECT INBOX")))


class Usual(StatefulSet):
    def test_only_pods_that_are_scaled_away_drain(self):
        self.frontend()
        sender = Sender(self.ports[8])
        self.evictions_and_deletions_drain_nothing()
        self.an_answer_that_cannot_be_trusted_drains_nothing()
        for self.api.replicas in (2, 0):
            self.assertIn(f"not drained: only {self.api.replicas} pods would stay", self.ended(self.pods[4].hook("--patience", "0"), 1))
        self.assertEqual(self.states(), ["member"] * 5)

        self.api.replicas = 3
        self.terminate([3, 4], 0)
        self.wait_members(3)
        self.must_have(sender)
        for pod in self.pods[3:]:
            self.assertRegex(pod.told(), r"(?s)scaled away: the StatefulSet has 3 pods.*draining=yes.*shards left: 0.*removed")
            self.assertLessEqual({"node.id", "volume.mdb"}, set(os.listdir(pod.data)))

    def evictions_and_deletions_drain_nothing(self):
        self.api.renew_token()
        self.assertEqual(self.ended(self.pods[4].hook(), 0), "")
        self.api.status, self.api.replicas = 404, 3
        self.assertEqual(self.ended(self.pods[4].hook(), 0), "")
        self.api.status = 403
        self.assertIn("may not get statefulsets/scale", self.ended(self.pods[4].hook("--patience", "0"), 1))
        self.api.status = 200

    def an_answer_that_cannot_be_trusted_drains_nothing(self):
        scale = b'{"kind": "Scale", "spec": {"replicas": %s}}'
        for self.api.body in (b"{}", b"[", scale % b'"3"', scale % b"-1", scale % b"4294967299", scale % (b"3" + b" " * 70000)):
            self.assertIn("the scale is not known", self.ended(self.pods[4].hook("--patience", "0"), 1))
        self.api.body = None
        other = ApiServer(os.path.join(self.folder, "other"), 3, host="::1")
        self.addCleanup(other.close)
        there = {name: other.env[name] for name in ("KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT")}
        self.assertIn("certificate", self.ended(self.pods[4].hook("--patience", "0", **there), 1))
        self.assertEqual(other.requests, 0)
        self.assertEqual(self.ended(self.pods[0].hook(**other.env), 0), "")
        os.truncate(os.path.join(other.account, "ca.crt"), 0)
        self.assertIn("cannot be verified", self.ended(self.pods[4].hook("--patience", "0", **other.env), 1))
        self.assertEqual(other.requests, 1)


class Obstacles(StatefulSet):
    def test_pods_that_come_back_are_members_again(self):
        self.frontend()
        sender = Sender(self.ports[8])
        self.api.replicas = 3
        hooks = [pod.hook() for pod in self.pods[3:]]

        def both_are_stopped():
            """A drain takes only seconds, and ctl can take longer."""
            draining = [hook for pod, hook in zip(self.pods[3:], hooks) if "draining=yes" in pod.told()]
            for hook in draining:
                hook.send_signal(signal.SIGSTOP)
            return draining == hooks
        eventually(both_are_stopped, "the drain", pause_s=0.05)
        hooks[1].kill()
        hooks[1].communicate()
        self.api.replicas = 4
        hooks[0].send_signal(signal.SIGCONT)
        self.ended(hooks[0], 0)
        self.assertEqual(self.states()[3:], ["member", "draining"])
        self.pods[4].process.kill()
        eventually(lambda: self.pods[0].metric("pillarbox_nodes_scaled_away") == self.pods[0].metric("pillarbox_nodes_down") == 1, "the alert")
        health.finds(self.pods[0], "PillarboxNodeScaledAway", "not drained: 1")
        self.api.replicas = 5
        self.pods[4].start()
        self.wait_members(5)
        self.assertIn("kubernetes.returned", self.pods[4].process.log())

        self.api.replicas = 3
        self.terminate([3, 4], 0)
        eventually(lambda: self.pods[0].metric("pillarbox_nodes_scaled_away") == 0, "the end of the alert")
        self.api.replicas = 5
        for pod in self.pods[3:]:
            pod.start()
        self.wait_members(5)
        self.must_have(sender)

    def test_an_operators_drain_outlasts_a_restart_and_ends_with_the_pod(self):
        self.pods[0].ctl("node", "drain", str(self.node_of(4)))
        self.terminate([4], 0)
        asked = self.api.requests
        self.pods[4].start()
        eventually(lambda: self.api.requests > asked + 6 and self.states()[4:] == ["draining"], "its return", pause_s=0.05)
        self.api.replicas = 4
        self.terminate([4], 0)
        self.wait_members(4, voters=3)

    def test_the_restore_job_refuses_beside_a_cluster_and_the_pods_join_what_it_restores(self):
        self.frontend()
        self.must_have(Sender(self.ports[8]))
        backups = os.path.join(self.folder, "backups")
        operator = pillarbox.options_for(pillarbox.binary(), certificate("operator-1"))
        subprocess.run([pillarbox.binary(), "ctl", *operator, "--node", self.pods[0].settings["cluster.seeds"], "backup", "rotate", backups],
                       check=True, capture_output=True, timeout=pillarbox.CTL_S)
        for pod in self.pods:
            eventually(lambda: pod.metric("pillarbox_backup_last_success_timestamp_seconds"), "the backup's time at each node")

        def restore():
            argv = self.pods[0].argv("ctl", **{"cluster.start": "restore"}) + ["restore", "--from", backups]
            return subprocess.run(argv, capture_output=True, text=True, timeout=pillarbox.CTL_S)
        self.pods[0].process.kill()
        shutil.rmtree(self.pods[0].data)
        self.assertIn("continuing would create a second cluster", restore().stderr)
        for pod in self.pods:
            pod.process.kill()
        for pod in self.pods:
            shutil.rmtree(pod.data)
            pod.start(**{"cluster.start": "restore"})
        eventually(lambda: os.path.exists(os.path.join(self.pods[0].data, "node.claim")), "a pod that waits")
        self.assertEqual(restore().stderr, "")
        self.wait_members(5)
        self.assertIn(USER, self.pods[4].ctl("user", "list").stdout)

    def test_a_silent_api_a_node_that_is_down_and_no_majority_drain_nothing(self):
        self.api.replicas, self.api.silent = 3, True
        self.assertIn("took too long", self.ended(self.pods[4].hook("--patience", "1s"), 1))
        eventually(lambda: self.pods[0].metric("pillarbox_kubernetes_api_up") == 0, "the metric")
        self.api.silent = False
        self.pods[2].process.kill()
        eventually(lambda: all("\tdown" in pod.ctl("node", "list").stdout for pod in self.pods[3:]), "a node that is down")
        self.assertIn("would stay in the cluster, but is down", self.ended(self.pods[4].hook("--patience", "1s"), 1))
        eventually(lambda: "not drained" in self.pods[4].told(), "the log")
        for pod in self.pods[:2]:
            pod.process.kill()
        self.ended(self.pods[4].hook("--patience", "1s"), 1)

        waiting = [pod.hook() for pod in self.pods[3:]]
        for pod in self.pods[:3]:
            pod.start()
        for hook in waiting:
            self.assertIn("removed", self.ended(hook, 0))
        self.wait_members(3)


class Drains(StatefulSet):
    def test_a_drain_without_progress_is_undone(self):
        # Shard 1 needs a new replica on a node that dies after the drain has begun.
        self.shard_1_on(0, 1, 4)
        self.pods[2].process.kill()
        eventually(lambda: all("\tdown" in pod.ctl("node", "list").stdout for pod in self.pods[:2] + self.pods[3:]), "a node that is down")
        for i in (3, 4):
            with open(os.path.join(self.pods[i].data, "node.leaving"), "w"):
                self.pods[i].ctl("node", "drain", str(self.node_of(i)), "--no-wait")
        eventually(lambda: self.pods[4].ctl("node", "list").stdout.count("draining") == 2, "the drain", pause_s=0.05)
        self.api.replicas = 3
        self.assertIn("not drained: the drain makes no progress", self.ended(self.pods[4].hook("--patience", "2s"), 1))
        eventually(lambda: self.states()[4] == "member", "the end of the drain")
        self.assertNotIn("node.leaving", os.listdir(self.pods[4].data))

    def test_replicas_are_copied_to_the_nodes_that_stay(self):
        self.three_replicas()
        self.frontend()
        sender = Sender(self.ports[8])
        self.api.replicas = 3
        self.terminate([3, 4], 0)
        self.wait_members(3)
        self.must_have(sender)

    def test_a_standby_that_has_left_a_group_finds_its_next_leader(self):
        # This also happens when one of two drains is heard first: the other node is a standby for a moment.
        def servers(voter):
            group = json.loads(self.pods[0].ctl("shard", "status", "1", "--json").stdout)[0]
            return [str(s["node"]) for s in group["servers"] if s["voter"] == voter]
        self.assertEqual(self.pods[0].ctl("balance", "stop").returncode, 0)  # or the votes would follow the leaders
        self.api.replicas = 4
        self.terminate([4], 0)
        self.wait_members(4, voters=3)
        (standby,), (leader, heir, _) = servers(voter=False), servers(voter=True)
        for command in (["shard", "transfer", "1", leader], ["node", "drain", standby], ["shard", "transfer", "1", heir]):
            self.assertEqual(self.pods[0].ctl(*command).returncode, 0)
        r = next(pod for i, pod in enumerate(self.pods) if self.node_of(i) == int(standby)).ctl("shard", "status", "1")
        self.assertIn(f"leader={heir}", r.stdout, r.stderr)

    def test_no_room_drains_nothing(self):
        self.three_replicas()
        free = shutil.disk_usage(self.folder).free
        self.assertEqual(self.pods[1].process.terminate(), 0)
        self.pods[1].start(**{"storage.map_size": str(4 * free), "storage.reserve": str(2 * free)})
        eventually(lambda: "full" in self.pods[4].ctl("node", "list").stdout and self.states() == ["member"] * 5, "a full node")
        self.api.replicas = 3
        self.assertRegex(self.ended(self.pods[4].hook("--patience", "1s"), 1), r"not drained: node \d+ has room for 0 MiB")
        self.assertEqual(self.states(), ["member"] * 5)


class Majority(StatefulSet):
    def test_pods_that_a_shard_needs_serve_on_until_they_can_drain(self):
        self.shard_1_on(0, 3, 4)
        self.a_node_that_is_down_outlasts_the_timeout()
        self.a_reinstall_with_three_pods_names_the_others()
        self.frontend()
        sender = Sender(self.ports[8])

        self.api.replicas, self.api.silent = 3, True
        hooks = self.hooks([3, 4])
        self.serve_on(hooks, "the scale is not known and shard . would lose its majority: .*took too long", rounds=0)
        self.api.silent, self.api.status = False, 403
        self.serve_on(hooks, "")
        for pod in self.pods[3:]:
            eventually(lambda: pod.metric("pillarbox_node_stop_delayed") == 1, "the metric")
            self.assertIn("kubernetes.stop_delayed", pod.process.log())
            self.assertIn("this pod is being stopped, but keeps serving", pod.readyz())
        self.assertEqual(self.pods[0].metric("pillarbox_node_stop_delayed"), 0)
        health.finds(self.pods[0], "PillarboxNodeScaledAway", "keeps serving")

        self.api.status = 200
        eventually(lambda: all("scaled away" in self.pods[i].told() for i in hooks), "the answer")
        self.api.status = 503
        for hook in hooks.values():
            self.assertIn("removed", self.ended(hook, 0))
        self.wait_members(3)
        self.must_have(sender)

    def a_node_that_is_down_outlasts_the_timeout(self):
        self.pods[2].process.kill()
        eventually(lambda: all("\tdown" in pod.ctl("node", "list").stdout for pod in self.pods[3:]), "a node that is down")
        self.api.replicas = 3
        hooks = self.hooks([3, 4], "--patience", "1s")
        self.serve_on(hooks, "would stay in the cluster, but is down")
        for hook in hooks.values():
            hook.kill()

    def a_reinstall_with_three_pods_names_the_others(self):
        for pod in self.pods:
            pod.process.kill()
        for pod in self.pods[:3]:
            pod.start()
        line = r"lacks storage-[34], storage-[34], since the StatefulSet has only 3 pods: set storage.replicas=5 .* storage --replicas=5"
        eventually(lambda: all(re.search(line, pod.readyz()) for pod in self.pods[:3]), "the line")
        eventually(lambda: re.search("kubernetes.pods_missing.*" + line, self.pods[0].process.log()), "the log")
        self.api.replicas = 5
        for pod in self.pods[3:]:
            pod.start()
        self.wait_members(5, voters=3)
        self.assertNotIn("lacks", self.pods[0].readyz())


class Three(StatefulSet):
    size = 3

    def test_two_pods_end_together_only_if_all_do(self):
        self.api.replicas = 1
        hooks = self.hooks([1, 2])
        self.serve_on(hooks, "only 1 pods would stay")
        self.a_node_stands_still(hooks)
        self.scaled_up_again_they_restart_in_turn(hooks)
        self.beside_a_node_that_is_down_a_pod_restarts_when_that_is_back()

        self.api.status = 503
        self.assertIn("the scale is not known", self.ended(self.pods[2].hook("--patience", "0"), 1))
        for hook in self.hooks([0, 1, 2]).values():
            self.ended(hook, 1)
        self.api.status = 401  # an uninstall, in which pod 0 has got a 404 before the service account went
        self.pods[0].process.kill()
        self.terminate([1, 2], 1)

    def test_a_pod_serves_on_only_while_that_helps(self):
        self.without_names_pods_are_asked_at_their_addresses()
        self.api.replicas = 1
        hooks = self.hooks([1], "--patience", "1s")
        self.serve_on(hooks, "only 1 pods would stay")  # the hook of pod 2 has ended, and its node is about to
        self.assertEqual(self.pods[2].process.terminate(), 0)
        hooks[1].kill()

        for cause, value in ("replicas", 0), ("status", 404):
            self.api.replicas = 1
            hooks = self.hooks([1])
            self.serve_on(hooks, "", rounds=8)
            setattr(self.api, cause, value)
            self.ended(hooks[1], 1)

    def without_names_pods_are_asked_at_their_addresses(self):
        hosts = pathlib.Path(SHARED.name, "hosts")
        self.addCleanup(hosts.write_text, hosts.read_text())
        hosts.write_text("")
        self.api.replicas = 2
        self.assertNotIn("serves on", self.ended(self.pods[2].hook(), 1))

    def a_node_stands_still(self, hooks):
        pillarbox.suspend(self.pods[2].process.pid)
        eventually(lambda: "\tdown" in self.pods[1].ctl("node", "list").stdout, "a node that is down")
        os.kill(self.pods[2].process.pid, signal.SIGCONT)
        self.serve_on(hooks, "")

    def scaled_up_again_they_restart_in_turn(self, hooks):
        self.frontend()
        sender = Sender(self.ports[8])
        self.api.replicas = 3
        self.assertIn("stays", self.ended(hooks.pop(2), 0))
        self.assertEqual(self.pods[2].process.terminate(), 0)
        self.serve_on(hooks, "when the other pods are back")
        self.pods[2].start()
        eventually(lambda: os.path.getmtime(os.path.join(self.pods[2].data, "node.stopping")) == 0, "the node forgets the former pod's hook")
        self.assertIn("stays", self.ended(hooks[1], 0))
        self.assertEqual(self.pods[1].process.terminate(), 0)
        self.must_have(sender)

    def beside_a_node_that_is_down_a_pod_restarts_when_that_is_back(self):
        hooks = self.hooks([2], "--patience", "1s")
        self.serve_on(hooks, "when the other pods are back", rounds=12)
        eventually(lambda: self.pods[2].metric("pillarbox_node_stop_delayed") == 1, "the metric")
        health.finds(self.pods[0], "PillarboxNodeScaledAway", "keeps serving")
        self.pods[1].start()
        self.ended(hooks[2], 0)


class Deletion(StatefulSet):
    size = 3

    def test_a_namespace_is_deleted_before_its_statefulset(self):
        self.api.existing = 3
        for hook in self.hooks([0, 1, 2]).values():
            self.ended(hook, 0)
        self.api.replicas = 1
        hooks = self.hooks([1, 2])
        self.serve_on(hooks, "only 1 pods would stay")
        self.terminate([0], 0)
        self.serve_on(hooks, "", rounds=14)  # an eviction: a pending pod has taken its place
        self.api.existing = 2
        for hook in hooks.values():
            self.ended(hook, 1)

    def test_a_restart_waits_only_for_what_can_give_a_majority(self):
        self.assertEqual(self.pods[0].ctl("cluster", "replicas", "1").returncode, 0)
        self.pods[0].ctl("node", "drain", str(self.node_of(2)), check=True)
        self.assertEqual(self.pods[2].process.terminate(), 0)
        self.pods[0].ctl("node", "remove", str(self.node_of(2)), check=True)
        self.wait_members(2, voters=1)
        for i in (0, 1):
            self.assertEqual(self.ended(self.pods[i].hook(), 0), "")
            os.utime(os.path.join(self.pods[i].data, "node.stopping"), (0, 0))


if __name__ == "__main__":
    case.main()
