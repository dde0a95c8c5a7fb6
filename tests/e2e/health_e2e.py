#!/usr/bin/env python3
"""`ctl health` finds what the alert rules find. Conditions that another suite causes anyway are looked for there."""
# Covers: deploy/admin/verbs/health deploy/integrations/prometheus

import concurrent.futures
import os
import pathlib
import re
import signal
import smtplib
import socket
import subprocess
import time
import types
import unittest
import urllib.request

import api
import case
import health
import mail
import older
import pillarbox
import ports
from acme_lab import metrics, new_request, sign
from kubernetes_api import ApiServer
from lmdb_pages import Pages
from members_e2e import NodesCase
from polling import eventually
from renewal_e2e import Roles, openssl

USER = "alice@" + pillarbox.DOMAIN
SENDER = "sender@far.test"
PROMPT_S = 10  # other verbs wait for 20 s


def read(path):
    return pathlib.Path(pillarbox.ROOT, path).read_text()


def running(verdict):
    return sorted(p["role"] for p in verdict["processes"] if p["up"])


class Rules(unittest.TestCase):
    def test_each_rule_has_a_check_of_its_severity_a_line_in_the_manual_and_a_test(self):
        source = read("deploy/admin/verbs/health/checks.c")
        checks = [(name, alert, severity.lower()) for name, alert, severity in re.findall(r'\{"(\w+)",\s*(?:NULL|"(\w+)"),\s*HEALTH_(\w+)', source)]
        self.assertEqual(len(health.rules()), read("deploy/integrations/prometheus/alerts.yml").count("- alert:"))
        self.assertEqual({alert: severity for _, alert, severity in checks if alert}, health.rules())
        self.assertCountEqual(re.findall(r"(?m)^\| `(\w+)` \| (?:`(\w+)` )?\| (critical|warning|note) \|", read("deploy/docs/operating/health.md")), checks)
        suites = "".join(path.read_text() for path in pathlib.Path(pillarbox.ROOT, "tests/e2e").glob("*_e2e.py"))
        self.assertEqual(set(health.rules()) - set(re.findall(r'health\.finds\([^,]+, "(\w+)"', suites)), set())

    def test_ctl_understands_each_command_that_an_action_quotes(self):
        sources = "".join(path.read_text() for path in pathlib.Path(pillarbox.ROOT, "deploy/admin/verbs/health").glob("*.c"))
        commands = set(re.findall(r"`pillarbox ctl ([^`]+)`", re.sub(r'"\s+"', "", sources)))
        self.assertGreater(len(commands), 10)
        nowhere = os.path.join(pillarbox.STATE_HOME.name, "no-node")
        operands = {"FOLDER": nowhere, "ADDRESS": USER, "SHARD": "1", "NODE": "1"}
        for command in commands:
            argv = [pillarbox.binary(), "ctl", "--data", nowhere, *(operands.get(word, word) for word in command.split())]
            r = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=pillarbox.CTL_S)
            self.assertIn(r.returncode, (0, 1), (command, r.stderr))


class OneServer(case.ServerCase):
    users = ()

    def test_a_fresh_server_is_well_and_each_finding_ends_with_its_cause(self):
        server, name = self.server, socket.gethostname()
        health.finds(server, "no_backup")
        verdict = health.well(server)
        self.assertEqual((verdict["majority"], verdict["last_backup"]), (True, None))
        eventually(lambda: f"\npillarbox_backup_age_max_seconds {26 * 3600}\n" in server.get("/metrics")[1], "the default age of backups")
        version = server.ctl("status", "--json").stdout
        self.assertEqual([(p["role"], p["name"], p["up"], p["version"] in version) for p in verdict["processes"]],
                         [("storage", name, True, True), ("frontend", name, True, True)])
        self.assertEqual(verdict["processes"][1]["address"], f"127.0.0.1:{server.ports['smtp']}")

        server.ctl("queue", "stop")
        stopped = health.finds(server, "PillarboxQueueStopped", "outgoing mail of all users is waiting")
        self.assertEqual(server.ctl("health", "--ignore-warnings", check=False).returncode, 1)
        r = server.ctl("health", check=False)
        self.assertEqual((r.returncode, r.stderr), (1, ""))
        self.assertRegex(r.stdout, r"^status    critical\n(.+\n)+\ncritical  The queue of 4 shards is stopped.\n(  .*\n){2}  run     pillarbox ctl queue status\n")
        self.assertRegex(stopped["action"], "queue drop`.*Then run `pillarbox ctl queue start`")
        server.ctl("queue", "start")
        health.well(server)


class Waiting(case.ServerCase):
    users = ("alice",)
    settings = {"storage.backup_age_max": "1 h", "limits.user_recipients_hour": "0", "limits.user_messages_hour": "0",
                "limits.user_recipients_day": "0", "limits.user_messages_day": "0"}

    def restart(self, **settings):
        for process in reversed(self.server.processes):
            self.assertEqual(process.terminate(), 0)
        self.server.settings.update(settings)
        self.server.restart()

    def test_backups(self):
        health.finds(self.server, "PillarboxBackupMissing")
        self.assertIn("status    warning", self.server.ctl("health", "--ignore-warnings").stdout)
        self.server.ctl("backup", "rotate", os.path.join(self.server.folder, "backups"))
        self.assertAlmostEqual(health.lacks(self.server, "backup_missing")["last_backup"], time.time(), delta=120)
        self.restart(**{"storage.backup_age_max": "1 s"})
        health.finds(self.server, "PillarboxBackupOld", r"is \d+ seconds old")

    def test_a_long_queue(self):
        def submit(client):
            for n in range(143):
                client.sendmail(USER, ["far@far.test"], mail.made(n, author=USER))
        with concurrent.futures.ThreadPoolExecutor(7) as pool:
            list(pool.map(submit, [self.submission("alice") for _ in range(7)]))
        health.finds(self.server, "PillarboxQueueLong", "1001 messages")
        self.server.ctl("queue", "drop", "--all")
        health.lacks(self.server, "queue_long", "queue_without_relay")  # A report may still count the last batch of the drop.

    def test_a_full_store_says_that_mail_is_refused(self):
        self.restart(**{"storage.map_size": "0", "storage.reserve": "64 TiB"})
        health.finds(self.server, "PillarboxDiskFull", "New mail is refused for all users")
        self.assertRaises(smtplib.SMTPException, self.deliver, "alice", mail.made(1))
        self.restart(**{"storage.map_size": "512 MiB", "storage.reserve": "1 MiB"})
        health.finds(self.server, "PillarboxDiskLow", r"only \d+.\d MiB of free space")
        self.restart(**{"storage.map_size": "4 GiB"})
        health.lacks(self.server, "disk_low", "disk_full")

    def test_kubernetes_does_not_answer(self):
        kubernetes = ApiServer(self.server.folder, 1)
        self.addCleanup(kubernetes.close)
        kubernetes.status = 500
        self.server.environment = kubernetes.env
        self.restart()
        self.assertEqual(health.finds(self.server, "PillarboxKubernetesApiSilent")["command"], "kubectl logs " + socket.gethostname())
        kubernetes.status = 200
        health.lacks(self.server, "kubernetes_silent")
        self.server.environment = {}
        self.restart()


class Certificates(unittest.TestCase):
    def started(self, **settings):
        server = pillarbox.Server(settings)
        self.addCleanup(server.abandon)
        return server.start()

    def test_none_is_a_finding_only_where_logins_need_one(self):
        none = {"tls.certificate": "", "tls.key": "", "auth.insecure": "false"}
        no_logins = {f"{name}.listen": "" for name in ("submission", "submissions", "pop3", "pop3s", "imap", "imaps", "managesieve")}
        health.finds(self.started(**none), "PillarboxCertificateMissing", "cannot log in")
        for settings in ({**none, **no_logins}, {**none, "auth.insecure": "true"}):
            self.assertEqual(health.named(health.well(self.started(**settings)), "certificate_missing"), [])

    def test_acme_has_obtained_none(self):
        server = pillarbox.Server({"acme.directory": f"https://127.0.0.1:{ports.block()[0]}/dir", "acme.contact": USER})
        self.addCleanup(server.abandon)
        issued = pathlib.Path(server.certificate).read_bytes()
        os.remove(server.certificate)
        server.start()
        self.assertEqual(health.finds(server, "certificate_missing", "has no certificate: ACME", severity="note")["command"], "pillarbox ctl certificate list")
        openssl(f"req -x509 -key {server.key} -days 30 -subj /CN=localhost -out {server.certificate}")
        health.finds(server, "certificate_missing", "only a self-signed", severity="note")
        pathlib.Path(server.certificate).write_bytes(issued)
        health.lacks(server, "certificate_missing")

    def test_the_times_of_the_whole_chain_count(self):
        server = self.started()
        day = 86400

        def issuer(name, by, days):
            ca = types.SimpleNamespace(ca=os.path.join(server.folder, name + ".pem"), key=os.path.join(server.folder, name + ".key"))
            request = pathlib.Path(server.folder, name + ".csr")
            request.write_bytes(new_request(ca.key))
            openssl(f"x509 -req -inform DER -in {request} -CA {by.ca} -CAkey {by.key} -set_serial 7 -days {days} -subj /CN={name} -out {ca.ca}")
            return ca

        def serve(from_s, days, *issuers):
            leaf = sign(issuers[0], openssl(f"req -new -key {server.key} -subj /CN=x -outform DER"), "localhost", from_s, days * day)
            pathlib.Path(server.certificate).write_bytes(leaf + b"".join(pathlib.Path(ca.ca).read_bytes() for ca in issuers))

        expired = issuer("expired", server.authority, -1)
        below = issuer("below", expired, 60)
        serve(-day, 90, expired)
        self.assertNotIn("certificate list", str(health.finds(server, "PillarboxCertificateExpires", "localhost expired")))
        root = types.SimpleNamespace(ca=os.path.join(server.folder, "root.pem"))
        openssl(f"req -x509 -key {expired.key} -days 90 -subj /CN=expired -out {root.ca}")
        serve(-day, 90, below, expired, root)  # as a cross-signed root
        health.well(server)
        self.assertAlmostEqual(*metrics(server, "pillarbox_tls_certificate_expiry_timestamp_seconds").values(), time.time() + 60 * day, delta=3600)
        serve(-day, 90, below, expired, server.authority)
        health.finds(server, "PillarboxCertificateExpires", "localhost expired")
        known = types.SimpleNamespace(ca=os.path.join(server.folder, "known.pem"), key=expired.key)
        request = openssl(f"x509 -in /etc/ssl/certs/ca-certificates.crt -x509toreq -signkey {known.key}")
        openssl(f"x509 -req -CA {server.authority.ca} -CAkey {server.authority.key} -set_serial 7 -days -1 -out {known.ca}", request)
        serve(-day, 90, issuer("public", known, 50), known)  # one of the system's roots, cross-signed
        eventually(lambda: time.time() + 49 * day < min(metrics(server, "pillarbox_tls_certificate_expiry_timestamp_seconds").values()) < time.time() + 51 * day,
                   "the end of the intermediate")
        serve(3 * day + 3600, 90, below)
        health.finds(server, "PillarboxCertificateNotYetValid", "localhost is not valid for another 3 days")

    def test_one_between_processes_is_not_valid_yet(self):
        server = pillarbox.Server(split=False)
        self.addCleanup(server.abandon)
        certificate, key = pathlib.Path(server.folder, "node.pem"), os.path.join(server.folder, "node.key")
        certificate.write_bytes(sign(server.authority, new_request(key), "node", 3 * 3600, 90 * 86400))
        server.settings.update({"cluster.certificate": str(certificate), "cluster.key": key, "cluster.node_ca": server.ca})
        server.start()
        health.finds(server, "PillarboxCertificateNotYetValid", "in cluster.certificate is not valid for another 2 hours")


class WithTls(unittest.TestCase):
    """A storage node, a frontend, a relay and the API, each with a certificate of its kind."""

    def setUp(self):
        self.server = Roles()
        self.server.cas["api"] = self.server.new_ca("api")
        self.server.settings["cluster.api_ca"] = self.server.cas["api"].certificate
        self.server.start()
        self.addCleanup(self.server.abandon)

    def ctl(self, *argv, check):
        own = self.server.pairs["operator"]
        return pillarbox.Server.ctl(self.server, *pillarbox.options_for(self.server.program, self.keys(own)), *argv, check=check)

    def keys(self, pair):
        return {"cluster.certificate": pair.certificate, "cluster.key": pair.key, "cluster.node_ca": self.server.node.folder / "node-ca.crt"}

    def renew(self, days, lifetime_days=90):
        """Replaces the node's certificate and the one for clients by certificates that have so many days left."""
        ca = types.SimpleNamespace(ca=self.server.cas["node"].certificate, key=self.server.cas["node"].key)

        def issue(key):
            return sign(ca, openssl(f"req -new -key {key} -subj /CN=x -outform DER"), "localhost", (days - lifetime_days) * 86400, days * 86400 - 60)
        self.server.node.swap({"tls.crt": issue(self.server.pairs["node"].key)})
        pathlib.Path(self.server.certificate).write_bytes(issue(self.server.key))

    def test_the_api_and_the_operator_read_and_a_frontend_only_reports(self):
        pair = self.server.issue("api")
        door = api.Api(self.server, self.keys(pair)).launch().wait_ready()
        client = door.token("operator")
        verdict = health.wait(self, lambda v: v["status"] == "ok" and running(v) == ["api", "frontend", "relay", "storage"], "all four")
        self.assertEqual(client.get("/health")["processes"], verdict["processes"])
        refused = pillarbox.Server.ctl(self.server, *pillarbox.options_for(self.server.program, self.keys(self.server.pairs["frontend"])), "health", check=False)
        self.assertEqual((refused.returncode, refused.stdout), (3, ""))

        self.renew(10)
        health.finds(self, "PillarboxCertificateExpiresSoon", "localhost expires in 9 days, on frontend")
        health.finds(self, "PillarboxClusterCertificateExpiresSoon", "cluster.certificate expires in 9 days, on node 1")
        self.renew(1)
        health.finds(self, "PillarboxCertificateExpires", "23 hours")
        health.finds(self, "PillarboxClusterCertificateExpires", "23 hours")
        self.assertEqual(client.get("/health")["status"], "critical")
        self.renew(1, lifetime_days=6)
        health.finds(self, "PillarboxCertificateExpiresSoon", "23 hours")
        health.finds(self, "PillarboxClusterCertificateExpiresSoon", "23 hours")
        self.renew(6, lifetime_days=6)
        health.well(self)
        self.assertEqual(door.process.terminate(), 0)
        self.assertEqual([p["role"] for p in health.well(self)["processes"]], ["storage", "frontend", "relay"])


class ClusterCase(NodesCase):
    def cluster(self, *settings):
        """One node for each of the settings."""
        for i, own in enumerate(settings):
            node = self.node("abc"[i])
            node.settings.update({"storage.map_size": "4 GiB", **own})
            if i == 0:
                node.start()
                eventually(lambda: [n["node"] for n in node.status().get("nodes", [])] == [1], "the first node")
            else:
                self.nodes[0].ctl("node", "add", node.peer)
                node.start_waiting(self.nodes[0])
        self.settle()
        self.nodes[0].ctl("domain", "add", pillarbox.DOMAIN)
        self.nodes[0].ctl("user", "add", USER, stdin="password\n")
        return self.nodes

    def settle(self):
        def settled():
            r = self.nodes[0].ctl("shard", "status", check=False)
            return r.returncode == 0 and r.stdout.count("voter") == 4 * len(self.nodes)
        eventually(settled, "all are voters")

    def frontend(self, program=None):
        server = pillarbox.Server({"frontend.storage": ",".join(n.rpc for n in self.nodes), "frontend.rpc_timeout": "1 s"}, split=False, program=program)
        self.addCleanup(server.abandon)
        return self.launch(server)

    @staticmethod
    def launch(server):
        server.processes = [pillarbox.Process("frontend", [server.program, "frontend", *server.options()], server.folder)]
        server.wait_ready()
        return server

    @staticmethod
    def accepts(server, octets):
        try:
            with smtplib.LMTP("127.0.0.1", server.ports["lmtp"], "client.example.test") as client:
                return client.sendmail(SENDER, [USER], octets) == {}
        except smtplib.SMTPException:
            return False


class TimeLimits(ClusterCase):
    def promptly(self, node):
        begun = time.monotonic()
        verdict = health.verdict(node)
        self.assertLess(time.monotonic() - begun, PROMPT_S)
        return verdict

    def test_the_verdict_does_not_wait_for_silent_nodes_or_for_a_majority(self):
        a, b, c = self.cluster({}, {}, {})
        pillarbox.suspend(c.process.pid)
        self.addCleanup(c.process.kill)
        self.assertTrue(health.named(self.promptly(a), "node_down"))
        begun = time.monotonic()
        self.assertIn("Node 3", a.ctl("--node", f"{c.rpc},{a.rpc}", "health", check=False).stdout)
        self.assertLess(time.monotonic() - begun, 15)
        c.process.kill()
        b.process.kill()
        health.finds(a, "PillarboxShardsWithoutLeader", "4 of 4 shards")
        self.assertFalse(self.promptly(a)["majority"])


class Outage(ClusterCase):
    def test_a_lone_survivor_knows_nodes_shards_and_frontends(self):
        a, b, c = self.cluster(*({"cluster.zone": zone, "cluster.host": "host-" + zone} for zone in "abc"))
        first, second, third = self.frontend(), self.frontend(), self.frontend()
        health.wait(a, lambda v: v["status"] == "ok" and running(v).count("frontend") == 3, "three frontends")
        self.assertEqual(third.processes[0].terminate(), 0)
        self.assertEqual(running(health.well(b)), ["frontend"] * 2 + ["storage"] * 3)

        pillarbox.suspend(c.process.pid)
        self.addCleanup(c.process.kill)
        self.assertTrue(health.named(health.verdict(a), "node_down"))
        self.assertIn("Node 3", a.ctl("--node", f"{c.rpc},{a.rpc}", "health", check=False).stdout)
        health.finds(c, "PillarboxNoStoragePod")
        self.assertEqual(c.ctl("health", check=False).returncode, 3)
        c.process.kill()
        health.finds(a, "PillarboxPeerDown", r"Node 3 \(host-c\) is down. Nobody yet, but the loss of one more node can stop 4 shards")
        health.finds(a, "PillarboxShardsAtRisk", "zone a would stop 4 shards")

        before = self.counter(a, "pillarbox_leader_losses_total")
        b.process.kill()
        health.finds(a, "PillarboxShardsWithoutLeader", "4 of 4 shards.* all users")
        verdict = health.verdict(a)
        self.assertEqual((verdict["majority"], running(verdict)), (False, ["frontend", "frontend", "storage"]))
        self.assertFalse(self.accepts(first, mail.made(1)))
        health.finds(a, "PillarboxStorageUnreachable", str(first.ports["smtp"]))

        second.processes[0].kill()
        health.finds(a, "PillarboxTargetDown", f"{second.ports['smtp']}.*Other frontends that are running: 1")
        self.assertEqual(first.processes[0].terminate(), 0)
        health.finds(a, "unknown", "No frontend is reporting")

        b.start()
        c.start()
        health.finds(a, "no_frontend")
        self.launch(second)
        verdict = health.wait(b, lambda v: v["majority"] and {f["id"] for f in v["findings"]} <= {"no_backup"}, "the repair")
        self.assertEqual(running(verdict), ["frontend"] + ["storage"] * 3)
        self.assertLessEqual(self.counter(a, "pillarbox_leader_losses_total") - before, 3)

        def is_reported_after_an_interruption():
            self.interrupt(a, b, c)
            return health.named(health.verdict(a), "leader_changes")
        eventually(is_reported_after_an_interruption, "the finding about leader changes")
        health.finds(a, "PillarboxLeaderChanges")

    def interrupt(self, node, *others):
        """The node misses its leaders once."""
        elections, losses = self.counter(node, "pillarbox_elections"), self.counter(node, "pillarbox_leader_losses_total")
        try:
            for other in others:
                pillarbox.suspend(other.process.pid)
            eventually(lambda: self.counter(node, "pillarbox_elections") > elections, "an election")
        finally:
            for other in others:
                os.kill(other.process.pid, signal.SIGCONT)
        eventually(lambda: self.counter(node, "pillarbox_leader_losses_total") > losses, "leaders")

    @staticmethod
    def counter(node, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{node.admin}/metrics", timeout=30) as r:
            return int(re.search(rf"(?m)^{name} (\d+)$", r.read().decode())[1])


class Upgrade(ClusterCase):
    def setUp(self):
        super().setUp()
        self.older, why = older.build(9)  # The last release whose processes send no reports.
        if self.older is None:
            self.skipTest(why)

    def test_an_older_frontend_is_not_taken_for_none(self):
        a, = self.cluster({})
        self.frontend(self.older)
        health.finds(a, "unknown", "A frontend or relay runs an older version")
        self.assertEqual(health.verdict(a)["status"], "warning")

    def test_an_older_node_is_unknown_and_gets_reports_without_a_word(self):
        a = self.node("a")
        a.process = pillarbox.Process("a", [self.older, "storage", *pillarbox.options_for(self.older, a.settings)], self.folder)
        frontend = self.frontend()
        health.finds(a, "unknown", "Node 1 .* runs an older version")
        verdict = health.wait(a, lambda v: v["majority"], "leaders")
        self.assertEqual((verdict["status"], {f["id"] for f in verdict["findings"]}, running(verdict)), ("warning", {"unknown"}, ["storage"]))
        self.assertEqual(frontend.processes[0].terminate(), 0)
        self.assertNotRegex(a.process.log() + frontend.logs(), "process_report|rpc.forbidden|unsupported")


class Stores(ClusterCase):
    def test_two_nodes_have_one_voter(self):
        a = self.node("a").start()
        health.finds(a, "no_backup")
        self.assertEqual(health.named(health.verdict(a), "no_redundancy"), [])
        b = self.node("b")
        a.ctl("node", "add", b.peer)
        b.start_waiting(a)
        self.assertEqual(health.finds(a, "no_redundancy", "single voter")["severity"], "note")

    def test_nodes_on_one_host_fill_up(self):
        a, b, _ = self.cluster(*({"storage.map_size": f"{size} MiB", "cluster.host": "one"} for size in (80, 64, 64)))
        health.finds(a, "PillarboxReplicasOnOneHost", "4 shards")
        self.assertEqual(health.named(health.verdict(a), "no_redundancy"), [])
        frontend = self.frontend()
        for n in range(100):  # about 30 fill it, and a busy machine defers some
            if n >= 20 and health.named(health.verdict(a), "cluster_filling"):
                break
            self.accepts(frontend, mail.dense(n, 2_000_000))
        health.finds(a, "PillarboxClusterFilling")
        health.finds(a, "PillarboxClusterUneven")
        self.assertEqual(b.process.terminate(), 0)
        b.start(**{"storage.reserve": "32 MiB"})
        health.finds(a, "PillarboxNodeAiling", "Node 2 .* its disk is full")

    def test_three_replicas_that_differ(self):
        nodes = self.cluster({}, {}, {})
        eventually(lambda: nodes[0].ctl("scrub", "status").stdout.count("checksums=yes") == 3, "checksums on all nodes")
        self.settle()
        for node in nodes:
            self.assertEqual(node.process.terminate(), 0)
        for node, folder in zip(nodes, (b"Junk", b"Sent", b"Trash")):
            pages = Pages(os.path.join(node.data, "volume.mdb"))
            pages.lose(next(key for key in pages.values() if key[4:6] == b"Sa" and key.endswith(folder)))
            node.start()
        eventually(lambda: health.verdict(nodes[0])["majority"], "a majority")
        nodes[0].ctl("scrub", "start", check=False)
        health.finds(nodes[0], "PillarboxReplicasDisputed", "1 shard")


if __name__ == "__main__":
    case.main()
