#!/usr/bin/env python3
"""`pillarbox upgrade-check` examines the running program of the last release, and a skipped step defers mail and is reported."""
# Covers: deploy/admin/upgrade

import json
import os
import pathlib
import smtplib
import socket
import subprocess
import unittest

import api
import case
import health
import mail
import older
import pillarbox
from cluster_tls_e2e import TlsServer
from kubernetes_api import ApiServer
from members_e2e import NodesCase
from polling import eventually

OTHER_HOST = "192.0.2.9"
BASE_LMTP_NETWORKS = "10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16, 240.0.0.0/4, fc00::/7"
OLD_VALUES = {"storage.undelete_retention": "0 s", "storage.backup_age_max": "0 s", "confine.enabled": "false", "rspamd.forward_junk": "true",
              "limits.count_local": "none"}
DEFAULT_STEPS = {"undelete_retention": ["storage.undelete_retention"], "backup_age": ["storage.backup_age_max"],
                 "confinement": ["confine.enabled"], "forward_junk": ["rspamd.forward_junk"]}
EXIT = {"ready": 0, "review": 0, "required": 1, "incomplete": 3}
os.environ.pop("PILLARBOX_CONFINE_ENABLED", None)


def run(*argv, **environment):
    return subprocess.run([pillarbox.binary(), "upgrade-check", *argv], capture_output=True, text=True, timeout=pillarbox.CTL_S,
                          env={**os.environ, **environment})


def sets(settings):
    return pillarbox.options_for(pillarbox.binary(), settings)


class LastRelease(unittest.TestCase):
    def setUp(self):
        self.older, why = older.build()
        if self.older is None:
            self.skipTest(why)

    def started(self, server):
        server.program = self.older
        self.addCleanup(server.abandon)
        server.start()
        return server

    def reporting(self, settings):
        server = self.started(pillarbox.Server(settings, split=False))
        health.wait(server, lambda found: len(found["processes"]) == 2, "the frontend's report")
        return server

    def check(self, status, *argv, **environment):
        """Returns the affected names of each step, and keeps the whole result in self.result."""
        r = run("--json", *argv, **environment)
        self.assertTrue(r.stdout, r.stderr)
        self.result = json.loads(r.stdout)
        self.assertEqual((self.result["status"], r.returncode), (status, EXIT[status]), r.stdout + r.stderr)
        self.gaps = "\n".join(self.result["not_examined"])
        return {step["id"]: step["affected"] for step in self.result["steps"]}

    def required(self):
        return [step["id"] for step in self.result["steps"] if step["required"]]


class OneProcess(LastRelease):
    def test_only_the_needed_steps_are_named_and_nothing_changes(self):
        server = self.reporting({})
        where = ("--data", server.data)
        self.assertEqual(self.check("review", *where), DEFAULT_STEPS)
        self.assertEqual(len(self.result["not_examined"]), 1, self.gaps)
        self.assertEqual(self.check("review", "--config", f"{server.data}/running.yaml"), DEFAULT_STEPS)
        self.assertEqual(self.check("ready", *where, *sets(OLD_VALUES)), {})
        self.assertNotIn("confinement", self.check("review", *where, PILLARBOX_CONFINE_ENABLED="false"))

        for command in ("tenant set shop", "domain set a.example --tenant shop --no-dkim", "domain set b.example --tenant shop --no-dkim"):
            server.ctl(*command.split())
        self.assertNotIn("count_local", self.check("review", *where))
        for command in ("domain add c.example --no-dkim", "domain add d.example --no-dkim", "domain dmarc b.example mark", "domain dmarc d.example reject",
                        "token add billing --role provider", "token add careful --role provider --domain-moves no", "token add root --role operator",
                        "journal set a.example --to archive@far.test", "journal set b.example --to archive@far.test --junk yes"):
            server.ctl(*command.split())
        server.ctl("admin", "set", server.add_user("ann@c.example"), "--role", "provider")
        server.ctl("backup", "rotate", f"{server.folder}/backups")
        health.wait(server, lambda found: found["last_backup"], "the backup's time")
        tokens = {t["name"]: f"token {t['name']} ({t['id']})" for t in json.loads(server.ctl("token", "list", "--json").stdout)}
        audit = server.ctl("audit", "list").stdout
        self.assertEqual(self.check("review", *where), {
            "undelete_retention": ["storage.undelete_retention"], "confinement": ["confine.enabled"], "forward_junk": ["rspamd.forward_junk"],
            "count_local": ["limits.count_local"], "dmarc": ["a.example", "c.example"], "journal_junk": ["a.example"], "tenant_domains": ["tenant shop"],
            "domain_moves": [tokens["billing"], "administrator ann@c.example"], "unknown_token_creators": list(tokens.values())})
        self.assertRegex(run(*where).stdout, r"(?s)^No step is required.*\nreview    These domains .*\n  affects a.example, c.example\n  do      List")
        self.assertEqual(server.ctl("audit", "list").stdout, audit)

    def test_domains_that_forward_and_catch_alls_are_named(self):
        server = self.reporting({})
        for name in "abc":
            server.ctl("domain", "add", f"{name}.example", "--no-dkim")
        ann, bob = server.add_user("ann@a.example"), server.add_user("bob@c.example")
        for alias, target in ("a@a.example", "x@far.test"), ("b@b.example", ann), ("z@a.example", "y@far.test"), ("@b.example", ann):
            server.ctl("alias", "add", alias, target)
        server.ctl("forward", "set", bob, "home@far.test")
        steps = self.check("review", "--data", server.data)
        self.assertEqual((steps["bounce_targets"], steps["original_to"]), (["a.example", "c.example"], ["@b.example"]))

    def test_tokens_of_the_last_release_depend_on_their_creators(self):
        server = self.reporting({})
        server.ctl("tenant", "set", "shop")
        server.ctl("domain", "set", "a.example", "--tenant", "shop", "--no-dkim")
        served, tokens = api.Api(server).start(), {}
        changes = {"kept": "", "disabled": "user disable {}", "removed": "user remove {}", "lowered": "admin set {} --role domain --scope a.example"}
        for name, change in changes.items():
            user = f"{name}@a.example"
            server.ctl("user", "add", user, stdin="long-Enough-17\n")
            server.ctl("admin", "set", user, "--role", "tenant", "--scope", "shop")
            cookie = served.client().call("POST", "/login", {"address": user, "password": "long-Enough-17"}).headers["Set-Cookie"].split(";")[0]
            tokens[name] = served.client(headers={"Cookie": cookie, "X-Pillarbox-Console": "1"}).post("/tokens", {"name": name, "role": "tenant"})
            if change:
                server.ctl(*change.format(user).split())
        server.ctl("token", "add", "billing", "--role", "provider")
        self.assertCountEqual(self.check("review", "--data", server.data)["token_creators"], [
            f"token {name} ({tokens[name]['id']}): {end}" for name, end in (("disabled", "suspended"), ("removed", "suspended"), ("lowered", "narrowed"))])

        def states():
            return {t["name"]: (t["creator"], t["state"]) for t in json.loads(server.ctl("token", "list", "--json").stdout)}

        served.stop()
        server.kill9()
        server.program = pillarbox.binary()
        server.restart()
        eventually(lambda: states() == {
            "billing": (None, "unknown_creator"), "kept": ("kept@a.example", "active"), "disabled": ("disabled@a.example", "suspended"),
            "removed": (None, "suspended"), "lowered": ("lowered@a.example", "narrowed")}, states)
        server.ctl("admin", "remove", "kept@a.example")
        server.ctl("token", "detach", tokens["removed"]["id"])
        self.assertEqual((states()["kept"], states()["removed"]), (("kept@a.example", "suspended"), (None, "independent")))
        server.stop()

    def test_a_generated_file_keeps_the_old_defaults(self):
        server = self.reporting({})
        file = pathlib.Path(server.folder, "pillarbox.yaml")
        text = subprocess.check_output([self.older, "config", *server.options()], text=True, timeout=pillarbox.CTL_S)
        file.write_text(text)
        self.assertEqual(self.check("review", "--config", str(file)), {"generated_defaults": list(OLD_VALUES)})
        file.write_text(text.replace("confine.enabled: false", "confine.enabled: true").replace("rspamd.forward_junk: true", ""))
        self.assertEqual(self.check("review", "--config", str(file)), {
            "generated_defaults": ["storage.undelete_retention", "storage.backup_age_max", "limits.count_local"], "forward_junk": ["rspamd.forward_junk"]})

    def test_domains_are_read_in_pages(self):
        server = self.reporting({})
        names, last = [f"d{n:04}.example" for n in range(520)], [f"z{n}.example" for n in range(10)]
        document = pathlib.Path(server.folder, "domains.json")
        domains = [{"domain": name, "dmarc": "reject"} for name in names[10:-5]] + [{"domain": name} for name in names[:10] + names[-5:] + last]
        document.write_text(json.dumps({"tenant": "shop", "domains": [{**domain, "no_dkim": True} for domain in domains]}))
        server.ctl("apply", str(document), "--write")
        self.assertEqual(self.check("review", "--data", server.data)["dmarc"], names[:10] + names[-5:] + last)
        self.assertIn("z4.example and 5 more", run("--data", server.data).stdout)

    def test_settings_that_only_the_running_server_has_are_found(self):
        server = pillarbox.Server(split=False)
        lmtp, smtp = (f"*:{server.ports[name]}" for name in ("lmtp", "smtp"))
        server.settings.update({"lmtp.listen": lmtp, "smtp.listen": smtp, "storage.undelete_retention": "1 d", "rspamd.forward_junk": "false",
                                "submission.milters": "127.0.0.1:1", "api.listen": "127.0.0.1:1"})
        health.wait(self.started(server), lambda found: len(found["processes"]) == 2, "the frontend's report")
        file = pathlib.Path(server.folder, "pillarbox.yaml")
        file.write_text(f"data_dir: {server.data}\ntls.directory: /var/lib/pillarbox/tls\n")
        steps = self.check("required", PILLARBOX_ETC=server.folder)
        self.assertEqual(self.required(), ["lmtp_networks"])
        self.assertRegex(steps.pop("mx_frontends")[0], f"^frontend .*:{server.ports['smtp']}")
        self.assertEqual(steps, {"lmtp_networks": [f"lmtp.listen: {lmtp}"], "backup_age": ["storage.backup_age_max"], "confinement": ["confine.enabled"],
                                 "milters": ["submission.milters: 127.0.0.1:1"], "api_socket": ["api.listen: 127.0.0.1:1"],
                                 "api_certificates": ["tls.directory: /var/lib/pillarbox/tls"], "api_data_dir": [f"data_dir: {server.data}"]})
        file.write_text(f"data_dir: {server.data}\nlmtp.networks: 10.0.7.0/24\n")
        self.check("review", "--config", str(file))
        self.check("required", "--config", str(file), "--set", "storage.listen=tcp://192.0.2.1:2100")
        self.assertEqual(self.required(), ["plain_ports"])
        self.check("required", "--config", str(file), "--set", f"lmtp.networks={BASE_LMTP_NETWORKS}")
        self.assertEqual(self.required(), ["base_lmtp_networks"])

    def test_teams_without_a_mark_and_short_import_ids(self):
        server = self.reporting({"cluster.level_max": "9"})
        for domain in ("a.example", "b.example"):
            server.ctl("domain", "add", domain, "--no-dkim")
        ann = server.add_user("ann@a.example")
        server.ctl("team", "add", "old@a.example", ann)
        server.kill9()
        del server.settings["cluster.level_max"]
        server.restart()
        eventually(lambda: json.loads(server.ctl("cluster", "status", "--json").stdout)["level"] == older.LEVEL, "the release's level")
        server.ctl("team", "add", "new@a.example", ann)
        rows = ("1,bob@a.example", "2,cy@a.example", "3f2504e0-4f89-11d3-9a0c-0305e82c3301,di@b.example")
        server.ctl("account", "import", "-", "--scheme", "PLAIN", stdin="id,address,password\n" + "".join(f"{row},a long password {row[0]}\n" for row in rows))
        steps = self.check("review", "--data", server.data)
        self.assertEqual((steps["unmarked_teams"], steps["import_ids"]), (["old@a.example"], ["a.example"]))

    def test_what_the_last_release_has_left_is_reported_and_a_new_holder_does_not_inherit_it(self):
        server = self.reporting({"storage.undelete_retention": "1 h"})
        for name in "ab":
            server.ctl("tenant", "set", name)
            server.ctl("domain", "set", f"{name}.example", "--tenant", name, "--no-dkim")
        alex, ben, boss = (server.add_user(f"{name}@a.example") for name in ("alex", "ben", "boss"))
        server.ctl("alias", "add", "board@a.example", alex, "boss+board@a.example", "far@far.test")
        server.ctl("alias", "add", "sales@a.example", boss)
        server.ctl("identity", "add", ben, boss, "@far.test")
        server.ctl("identity", "add", boss, "sales@a.example", "board@a.example")
        server.ctl("user", "remove", alex)
        server.ctl("alias", "remove", "sales@a.example")
        server.ctl("user", "rename", ben, "ben@b.example")
        steps = self.check("review", "--data", server.data)
        self.assertEqual((steps["left_memberships"], steps["left_send_rights"]),
                         ([f"{alex} in board@a.example"], [f"ben@b.example as {boss}", f"{boss} as sales@a.example"]))
        server.kill9()
        server.program = pillarbox.binary()
        server.restart()
        self.assertIn("taken off board@a.example", server.ctl("user", "add", alex, stdin="four white envelopes\n").stderr)
        self.assertNotIn(alex, server.ctl("alias", "show", "board@a.example").stdout)

    def test_a_stopped_server_and_bad_input(self):
        server = self.reporting({})
        server.kill9()
        self.assertEqual(self.check("incomplete", "--data", server.data), {**DEFAULT_STEPS, "count_local": ["limits.count_local"]})
        self.assertIn("The running cluster", self.gaps)
        self.assertEqual(self.check("incomplete", "--data", f"{server.folder}/none"), {})
        for words, message in ((["--jsno"], "--json"), (["--set", "lmtp.network=x"], "unknown key"), (["--config", f"{server.folder}/none"], "none"),
                               (["--data", server.data, "--set", "lmtp.networks=10.0.0.0/33"], "10.0.0.0/33")):
            r = run(*words)
            self.assertEqual((r.returncode, r.stdout), (2, ""), r.stderr)
            self.assertIn(message, r.stderr)

    def test_a_skipped_lmtp_step_defers_mail_until_it_is_taken(self):
        server = pillarbox.Server(split=False)
        port = server.ports["lmtp"]
        server.settings.update({"lmtp.listen": "", "lmtp.proxy_listen": f"127.0.0.1:{port}", "proxy.networks": "127.0.0.1"})
        self.started(server).add_domain()
        user = server.add_user("alice")

        def deliver():
            with smtplib.LMTP(local_hostname="mta.test") as client:
                client.sock = socket.create_connection(("127.0.0.1", port), 60)
                client.send(f"PROXY TCP4 {OTHER_HOST} 127.0.0.1 54321 24\r\n")
                code = client.getreply()[0]
                if code == 220:
                    client.sendmail("sender@far.test", [user], mail.made(1))
                return code

        def restart():
            server.kill9()
            server.program = pillarbox.binary()
            server.restart()

        self.assertEqual(deliver(), 220)
        self.assertEqual(self.check("required", "--data", server.data)["lmtp_networks"], [f"lmtp.proxy_listen: 127.0.0.1:{port}"])
        restart()
        self.assertEqual(deliver(), 421)
        self.assertIn("lmtp.networks", health.finds(server, "lmtp_deferred", severity="warning")["action"])
        server.settings["lmtp.networks"] = OTHER_HOST
        restart()
        self.assertEqual(deliver(), 220)
        health.well(server)


class RemoteStorage(LastRelease):
    def test_each_configuration_has_its_own_steps_and_a_skipped_one_is_reported(self):
        server = TlsServer()
        server.operators = False
        lmtp = server.settings["lmtp.listen"] = f"*:{server.ports['lmtp']}"
        health.wait(self.started(server), lambda found: len(found["processes"]) == 2, "the frontend's report")
        node = ["--node", server.rpc]
        storage = sets({"storage.listen": server.rpc}) + server.identity("node-1")
        frontend = sets({"frontend.storage": server.rpc, "lmtp.listen": lmtp}) + server.identity("frontend-1")

        self.assertEqual(list(self.check("required", *frontend)), ["lmtp_networks", "confinement", "forward_junk", "count_local"])
        self.assertIn("The running cluster", self.gaps)
        self.assertEqual(list(self.check("required", *node, *frontend)), ["lmtp_networks", "operator_ca", "confinement", "forward_junk"])
        self.assertRegex(self.check("required", *node, *server.identity("frontend-1"))["operator_ca"][0], "^cluster.operator_ca of node 1")
        self.assertRegex(self.gaps, "(?s)other processes.*node 1.*frontend.*Any server's configuration.*lmtp.networks of frontend")
        self.assertEqual(self.check("required", *node, *storage)["operator_ca"], ["cluster.operator_ca"])
        self.assertEqual(self.required(), ["operator_ca"])
        self.check("review", *node, *storage, "--set", f"cluster.operator_ca={server.certs}/operator-ca.pem")
        self.assertIn("lmtp.networks of frontend", self.gaps)

        backup = ("backup", "rotate", f"{server.folder}/backups")
        self.assertEqual(server.ctl_over_tcp("frontend-1", *backup).returncode, 0)
        server.kill9()
        server.program = pillarbox.binary()
        server.restart()
        refused = server.ctl_over_tcp("frontend-1", *backup)
        self.assertEqual(refused.returncode, 1, refused.stdout)
        self.assertIn("set cluster.operator_ca on the storage nodes", refused.stdout)
        self.assertIn("cluster.operator_ca", health.finds(server, "PillarboxOperatorRefused")["action"])
        server.kill9()
        server.operators = True
        server.restart()
        self.assertEqual(server.ctl_over_tcp("operator-1", *backup).returncode, 0)
        health.well(server)


class Pods(LastRelease, NodesCase):
    def test_pods_that_share_a_machine_and_have_no_zone(self):
        NodesCase.setUp(self)
        kubernetes = ApiServer(self.folder, 2)
        self.addCleanup(kubernetes.close)
        a, b = self.node("a"), self.node("b")

        def start(node, **more):
            argv = [self.older, "storage", *sets({**node.settings, "cluster.host": "worker-1", **more})]
            node.process = pillarbox.Process(node.name, argv, self.folder, {**os.environ, **kubernetes.env})
            self.addCleanup(node.process.kill)
        start(a)
        eventually(lambda: [n["node"] for n in a.status().get("nodes", [])] == [1], "the first node")
        steps = self.check("review", "--data", a.data)
        self.assertEqual(list(steps), ["undelete_retention", "backup_age", "confinement", "zone_detection"])
        self.assertNotIn("zone_detection", self.check("review", "--data", a.data, "--set", "cluster.zone=a"))
        a.ctl("node", "add", b.peer)
        start(b, **{"cluster.start": "wait", "cluster.seeds": a.rpc})
        shared = eventually(lambda: [step["affected"] for step in json.loads(run("--json", "--data", a.data).stdout)["steps"] if step["id"] == "spreading"],
                            "the second pod's machine")
        self.assertRegex(" ".join(shared[0]), "^node 1 .* on worker-1 node 2 .* on worker-1$")


if __name__ == "__main__":
    case.main()
