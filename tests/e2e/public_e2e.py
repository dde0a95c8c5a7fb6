#!/usr/bin/env python3
"""`ctl domain dns` beside a storage node, which knows nothing of the frontends, goes by what the directory has of them."""
# Covers: deploy/admin/zone deploy/admin/verbs/domains

import json
import subprocess

import case
import pillarbox
from polling import eventually

KEYS = {"public.ports": "standard", "public.spf": "ip4:192.0.2.0/28"}


class Apart(pillarbox.Server):
    """Only the frontend has a host name and the keys public.*."""

    def __init__(self, settings: dict[str, str] | None = None) -> None:
        super().__init__({"hostname": "localhost", **(settings or {})}, split=True)

    def launch(self) -> None:
        self.processes.append(pillarbox.Process("storage", [self.program, "storage"] + self.options(), self.folder))
        self.launch_frontend(KEYS)

    def launch_frontend(self, keys: dict[str, str]) -> None:
        options = pillarbox.options_for(self.program, {**self.settings, "hostname": "mail.example.test", **keys})
        self.processes.append(pillarbox.Process("frontend", [self.program, "frontend"] + options, self.folder))

    def await_written(self, times: int) -> None:
        eventually(lambda: self.logs().count('"event":"public.written"') == times, "the frontend to write its keys")


class Public(case.ServerCase):
    server: Apart

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = Apart().start()
        cls.addClassCleanup(cls.server.abandon)
        cls.server.ctl("domain", "add", pillarbox.DOMAIN, "--no-dkim")
        cls.server.await_written(1)

    def records(self, *options: str) -> dict[str, str]:
        """The values of MX, SPF and SRV records, the last by their service."""
        found = json.loads(self.server.ctl("domain", "dns", pillarbox.DOMAIN, "--json", *options).stdout)
        return {r["name"].split(".")[0] if r["type"] == "SRV" else r["purpose"]: r["value"] for r in found if r["value"] and r["purpose"] != "DMARC"}

    def test_1_the_frontends_keys_count_and_options_go_before_them(self) -> None:
        self.assertEqual(self.records(), {
            "MX": "10 mail.example.test.", "SPF": "v=spf1 ip4:192.0.2.0/28 ~all", "_submissions": "0 1 465 mail.example.test.",
            "_submission": "10 1 587 mail.example.test.", "_imaps": "0 1 993 mail.example.test.", "_imap": "10 1 143 mail.example.test.",
            "_pop3s": "20 1 995 mail.example.test.", "_pop3": "30 1 110 mail.example.test.", "_sieve": "0 1 4190 mail.example.test."})
        given = self.records("--set", "hostname=typed.test", "--set", "imaps.listen=*:2993", "--spf", "a:more.test", "--mx", "mx.test")
        self.assertEqual([given[k] for k in ("MX", "SPF", "_imaps")], ["10 mx.test.", "v=spf1 ip4:192.0.2.0/28 a:more.test ~all", "0 1 993 typed.test."])

    def test_2_the_operator_goes_before_the_frontends_value_by_value(self) -> None:
        self.server.ctl("public", "set", "--hostname", "Köln.test.", "--ports", "imaps=9993, submission")
        self.server.ctl("public", "set", "--spf", "unknown")
        self.assertEqual(self.records(), {"_imaps": "0 1 9993 xn--kln-sna.test.", "_submission": "10 1 587 xn--kln-sna.test."})
        zone = self.server.ctl("domain", "dns", pillarbox.DOMAIN).stdout
        self.assertRegex(zone, "(?s)public.ports does not list smtp.*SPF, left out: set public.spf to the IP addresses")
        self.assertNotIn("--standard-ports", zone)
        self.assertEqual(self.records("--spf", "ip6:2001:db8::/64")["SPF"], "v=spf1 ip6:2001:db8::/64 ~all")
        self.server.ctl("public", "set", "--hostname", "")
        self.assertEqual(self.server.ctl("public", "show").stdout.splitlines(), [
            "public.hostname\tmail.example.test\tfrontends", "public.ports\timaps=9993, submission\toperator", "public.spf\tunknown\toperator",
            "relay.smarthost\t-\t-", "public.mx\t-\t-", "public.https\t-\t-", "public.mta_sts\t-\t-"])
        self.server.ctl("public", "remove", "operator")
        self.assertEqual(self.records()["_imaps"], "0 1 993 mail.example.test.")

    def test_3_mistakes_are_refused_with_a_reason(self) -> None:
        for key, value in (("hostname", "localhost"), ("ports", "imap=65536"), ("ports", "lmtp"), ("ports", ","), ("spf", 'a:x.test" "+all')):
            r = self.server.ctl("public", "set", f"--{key}", value, check=False)
            self.assertEqual((r.returncode, f"public.{key}" in r.stderr), (2, True), r.stderr)
        for role, status in (("config", 2), ("frontend", 1)):
            r = subprocess.run([self.server.program, role, *self.server.options(), "--set", "public.spf=+all"], capture_output=True, text=True, timeout=60)
            self.assertEqual((r.returncode, "public.spf must contain only" in r.stderr), (status, True), r.stderr)

    def test_4_a_frontend_with_other_keys_replaces_them_and_tells_its_smarthost(self) -> None:
        self.assertEqual(self.server.processes.pop().terminate(), 0)
        self.server.launch_frontend({"public.hostname": "mx.example.test", "relay.smarthost": "relay.test"})
        self.server.await_written(2)
        self.assertEqual(self.records(), {"MX": "10 mx.example.test."})
        self.assertIn("outgoing mail is relayed through relay.test", self.server.ctl("domain", "dns", pillarbox.DOMAIN).stdout)
        self.server.ctl("public", "remove", "frontends")
        self.assertIn("ctl public set --hostname", self.server.ctl("domain", "dns", pillarbox.DOMAIN, check=False).stderr)


class HeldAtLevel8(case.unittest.TestCase):
    def test_nothing_is_stored_and_the_keys_of_the_configuration_serve(self) -> None:
        server = Apart({"cluster.level_max": "8"}).start()
        self.addCleanup(server.stop)
        server.ctl("domain", "add", pillarbox.DOMAIN, "--no-dkim")
        self.assertIn("not yet", server.ctl("public", "set", "--ports", "standard", check=False).stderr)
        zone = server.ctl("domain", "dns", pillarbox.DOMAIN, "--set", "public.hostname=mx.example.test", "--set", "public.ports=imaps").stdout
        self.assertIn("SRV 0 1 993 mx.example.test.", zone)
        self.assertNotIn('"event":"public.', server.logs())


if __name__ == "__main__":
    case.main()
