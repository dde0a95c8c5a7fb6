"""deploy/docs/operating/prometheus.md, followed as it stands: Debian's Prometheus scrapes the program, and is asked what the alert rules and
the dashboard ask. prometheus_alerts.yml says when each alert fires."""
# Covers: deploy/integrations/prometheus deploy/integrations/grafana

import json
import os
import re
import smtplib
import urllib.parse
import urllib.request

import machine
import pillarbox
from machine import HOST, PASSWORD, add_lines, sh
from polling import eventually
from remote import Remote, Rule

CASES = os.path.join(pillarbox.ROOT, "tests", "e2e", "prometheus_alerts.yml")
RULES = "/usr/share/pillarbox/prometheus/alerts.yml"
DASHBOARD = "/usr/share/pillarbox/grafana/pillarbox.json"
VARIABLES = {"$job": "pillarbox", "$instance": ".*", "$__rate_interval": "1m"}  # what Grafana fills in
# These series begin with the trouble that they count.
ONLY_IN_TROUBLE = {"pillarbox_backend_unavailable_total", "pillarbox_handoffs_total", "pillarbox_node_ailing",
                   "pillarbox_tls_certificate_start_timestamp_seconds", "pillarbox_cluster_certificate_start_timestamp_seconds",
                   "pillarbox_outage_seconds", "pillarbox_backend_unreached_shards", "pillarbox_config_fallback"}
ONLY_WITH_CLUSTER_TLS = {"pillarbox_cluster_certificate_expiry_timestamp_seconds",  # renewal_e2e.py looks for it
                         "pillarbox_cluster_certificate_lifetime_seconds"}
ONLY_IN_KUBERNETES = {"pillarbox_kubernetes_api_up", "pillarbox_nodes_scaled_away", "pillarbox_node_stop_delayed"}
ONLY_WITH_AN_ARCHIVE = {"pillarbox_archive_owner_in_doubt", "pillarbox_archive_wrong_buckets",
                        "pillarbox_archive_unreachable", "pillarbox_archive_unclaimed", "pillarbox_archive_failures_total"}
ONLY_WITH_THE_API = {"pillarbox_api_token_suspended_total"}
METRIC = re.compile(r"\b(?:pillarbox|process)_\w+")


def read(*path):
    with open(os.path.join(*path)) as f:
        return f.read()


def api(path, **parameters):
    with urllib.request.urlopen(f"http://127.0.0.1:9090/api/v1/{path}?{urllib.parse.urlencode(parameters)}") as r:
        return json.load(r)["data"]


def values(query):
    for name, value in VARIABLES.items():
        query = query.replace(name, value)
    return [float(series["value"][1]) for series in api("query", query=query)["result"] if series["value"][1] != "NaN"]


def rules():
    return [rule for group in api("rules")["groups"] for rule in group["rules"]]


class Scraped(machine.PageCase):
    page = "prometheus.md"
    packages = ("prometheus",)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.world = Remote([Rule("RCPT", "451 4.3.0 later", match="<slow")])
        add_lines(machine.CONFIG, "".join(f"{k}: {v}\n" for k, v in cls.world.settings().items()))
        sh("systemctl start pillarbox")
        cls.add_users("alice")
        cls.follow("Set it up")
        eventually(lambda: "Ready" in sh("curl -s http://127.0.0.1:9090/-/ready", check=False), "Prometheus")

    def use_it(self):
        with smtplib.SMTP_SSL(HOST, context=self.tls()) as c:
            c.login("alice@example.test", PASSWORD)
            c.sendmail("alice@example.test", ["alice@example.test", "slow@far.test"], "From: alice@example.test\r\n\r\nhello\r\n")
        self.imap("alice").select()

    def test_each_alert_is_on_the_page_and_fires_in_its_cases_only(self):
        sh(f"promtool check rules {RULES}; promtool test rules {CASES}", timeout_s=400)
        alerts = {(rule["name"], rule["labels"]["severity"]) for rule in rules()}
        self.assertEqual(set(re.findall(r"^\| `(\w+)` \| (\w+) \|", read(pillarbox.ROOT, "deploy/docs/operating", self.page), re.M)), alerts)
        self.assertEqual(set(re.findall(r'alertname="(\w+)"', read(CASES))), {name for name, _ in alerts})

    def test_every_panel_has_data_and_every_rule_its_metrics(self):
        self.use_it()
        eventually(lambda: "=> 1 @" in self.follow("Try it"), "a scrape")
        eventually(lambda: values('pillarbox_imap_command_seconds_count{command="select"} > 0'), "a scrape after the first use")
        self.use_it()  # between two scrapes, so that rates are above 0
        panels = {p["title"]: [t["expr"] for t in p["targets"]] for p in json.loads(read(DASHBOARD))["panels"] if p["type"] != "row"}
        for title, queries in panels.items():
            eventually(lambda: all(map(values, queries)), f"data in the panel '{title}'")
        self.assertEqual([values(panels[title][0]) for title in ("Processes down", "Peers down", "Shards without a leader")], [[0]] * 3)
        self.assertAlmostEqual(values(panels["Next certificate expires in"][0])[0], 30 * 86400, delta=600)

        absent = ONLY_IN_TROUBLE | ONLY_IN_KUBERNETES | ONLY_WITH_AN_ARCHIVE | ONLY_WITH_THE_API
        self.assertEqual({name for name in METRIC.findall(read(RULES)) if not values(name)} - absent - ONLY_WITH_CLUSTER_TLS, set())
        self.assertLessEqual(absent, set(re.findall(r"^# TYPE (\w+)", sh("pillarbox metrics"), re.M)))
        eventually(lambda: all(rule["health"] == "ok" for rule in rules()), "an evaluation of each rule")
        self.assertEqual([rule["name"] for rule in rules() if rule["state"] != "inactive"], [])

    def test_the_metrics_pass_promtool_and_agree_with_the_system(self):
        sh("curl -fs http://127.0.0.1:2080/metrics | promtool check metrics")
        text = sh("curl -fs http://127.0.0.1:2080/metrics")
        now = {name: float(value) for name, value in re.findall(r"^(\w+) (\S+)$", text, re.M)}
        self.assertIn(f'pillarbox_build_info{{version="{sh("pillarbox version").split()[1]}"}} 1\n', text)
        disk = os.statvfs("/var/lib/pillarbox")
        self.assertAlmostEqual(now["pillarbox_store_free_bytes"], disk.f_bavail * disk.f_frsize, delta=100 << 20)
        self.assertEqual((now["pillarbox_store_reserve_bytes"], now["pillarbox_shards"]), (256 << 20, 5))
        self.assertGreaterEqual(now["pillarbox_store_flush_seconds_count"], now["pillarbox_store_commits"])


if __name__ == "__main__":
    machine.main(Scraped)
