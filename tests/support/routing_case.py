"""The base of the routing suites: a server that asks a DNS lab, and MX hosts that each have a loopback address of their own."""

import itertools
import json
import sys
import tempfile
from typing import Any, Iterable

import case
import dns_lab
import pillarbox
import ports
from certificates import Authority
from polling import eventually
from remote import Remote

Attempt = dict[str, Any]
_numbers = itertools.count(1)
_addresses = (f"127.0.1.{n}" for n in range(1, 255))


class RoutingCase(case.ServerCase):
    users: tuple[str, ...] = ("alice",)
    lab_options: dict[str, Any] = {}

    @classmethod
    def setUpClass(cls) -> None:
        cls.lab = dns_lab.DnsLab(**cls.lab_options)
        cls.addClassCleanup(cls.lab.close)
        folder = tempfile.TemporaryDirectory(prefix="pb-")
        cls.addClassCleanup(folder.cleanup)
        cls.authority = Authority(folder.name)
        cls.mx_port, cls.web_port = ports.block()[:2]
        cls.settings = {**cls.lab.settings(), "relay.enabled": "true", "relay.port": cls.mx_port, "relay.sts_port": cls.web_port,
                        "relay.authorities": cls.authority.ca, "dns.timeout": "30 s", "limits.user_recipients_hour": "0",
                        "limits.user_failed_percent": "0", **cls.settings}
        super().setUpClass()

    @staticmethod
    def new_address() -> str:
        return next(_addresses)

    def remote(self, *rules: Any, **options: Any) -> Remote:
        remote = Remote(rules, **{"host": self.new_address(), "port": self.mx_port, **options})
        self.addCleanup(remote.close)
        return remote

    def site(self, domain: str, *rules: Any, **options: Any) -> Remote:
        """A domain whose one MX host is mx.DOMAIN."""
        remote = self.remote(*rules, **options)
        self.lab.publish(f"{domain} MX 10 mx.{domain}\nmx.{domain} A {remote.host}")
        return remote

    def certificate(self, name: str) -> tuple[str, str]:
        return self.authority.issue(name, (f"DNS:{name}",))

    def logged(self, prefix: str) -> list[dict[str, Any]]:
        lines = (json.loads(line) for line in self.server.logs().splitlines() if line.startswith("{") and line.endswith("}"))
        return [line for line in lines if line["event"].startswith(prefix)]

    def submit(self, domain: str, user: str = "alice", header: str = "", options: Iterable[str] = ()) -> str:
        """Sends to a new recipient in the domain, and returns the part in front of the domain."""
        local, sender = f"to{next(_numbers)}@", self.address(user)
        with self.submission() as client:
            if "REQUIRETLS" in options:
                client.starttls(context=self.tls())
            client.login(sender, self.password(user))
            client.sendmail(sender, [local + domain], f"From: {sender}\r\n{header}\r\nHello.\r\n", list(options))
        return local

    def attempt(self, local: str) -> Attempt:
        """The mail log's line of the first attempt."""
        return eventually(lambda: [line for line in self.logged("relay.") if line.get("to", "").startswith(local)], local)[0]

    def send(self, domain: str, **how: Any) -> Attempt:
        return self.attempt(self.submit(domain, **how))

    def arrives(self, domain: str, remote: Remote, **how: Any) -> Attempt:
        attempt = self.send(domain, **how)
        self.assertEqual(len(remote.messages_to(attempt["to"])), 1, attempt)
        return attempt

    def ends(self, domain: str, status: str, words: str = "", **how: Any) -> None:
        attempt = self.send(domain, **how)
        self.assertEqual(attempt["event"], {"4": "relay.deferred", "5": "relay.failed"}[status[0]], attempt)
        self.assertTrue(attempt["status"].startswith(status) and words in attempt["result"], attempt)

    def restart(self) -> None:
        """Empties all caches."""
        for process in reversed(self.server.processes):
            self.assertEqual(process.terminate(), 0, process.log()[-8000:])
        self.server.restart()


def main() -> None:
    if dns_lab.missing():
        print("skipped: not installed:", *dns_lab.missing())
        sys.exit(pillarbox.SKIP)
    case.main()
