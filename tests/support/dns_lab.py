"""A whole DNS on loopback: knot has all names that there are, and unbound validates its answers.

    with DnsLab("signed.test MX 10 mx.signed.test\\nmx.signed.test A 127.0.0.2") as lab:
        server = pillarbox.Server(lab.settings())

Records are lines of a zone file with full names; the final dot may be left out. Names in signed.test are secure, those in bogus.test
fail validation, and all others are unsigned. Their TTL is a second, so a server soon sees a change. knot stands for the root, too, and
unbound may ask no other address. Where the two are not installed, a lab skips its test.
"""

import ipaddress
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest

import pillarbox
import ports

SIGNED, BOGUS, ROOT = "signed.test.", "bogus.test.", "."
ZONES = (SIGNED, BOGUS, ROOT)
PROGRAMS = ("knotd", "knotc", "keymgr", "unbound", "unbound-control")
ENVIRONMENT = dict(os.environ, PATH=os.environ["PATH"] + ":/usr/sbin")
WAIT_S = 60

KNOT = """
server:
  rundir: {folder}
  listen: 127.0.0.1@{knot_port}
  udp-workers: 1
  tcp-workers: 1
database:
  storage: {folder}
log:
  - target: stderr
    any: warning
template:
  - id: default
    storage: {folder}
    zonefile-sync: -1
    journal-content: none
zone:
  - domain: signed.test
    dnssec-signing: on
  - domain: bogus.test
    dnssec-signing: on
  - domain: .
"""

UNBOUND = """
remote-control:
  control-enable: yes
  control-interface: "{folder}/unbound.sock"
{stubs}
server:
  directory: "{folder}"
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  log-queries: yes
  interface: 127.0.0.1@{port}
  outgoing-interface: 127.0.0.1
  do-ip6: no
  do-not-query-localhost: no
{forbidden}
  local-zone: "test." nodefault
  local-zone: "127.in-addr.arpa." nodefault
  module-config: "validator iterator"
  aggressive-nsec: no
  trust-anchor-file: "{folder}/anchors"
"""


def missing() -> list[str]:
    return [name for name in PROGRAMS if shutil.which(name, path=ENVIRONMENT["PATH"]) is None]


def _owner(record: str) -> str:
    return record.split()[0].rstrip(".").lower()


def _zone_of(record: str) -> str:
    return next((zone for zone in (SIGNED, BOGUS) if f".{_owner(record)}.".endswith("." + zone)), ROOT)


def _lines(records: str) -> list[str]:
    return [line.strip() for line in records.splitlines() if line.strip() and not line.strip().startswith(";")]


class DnsLab:
    """Answers from its creation until close(). root_is_bogus: unbound expects a signed root, as where a network intercepts DNS."""

    def __init__(self, records: str = "", root_is_bogus: bool = False) -> None:
        if missing():
            raise unittest.SkipTest(f"not installed: {', '.join(missing())}")
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="pb-dns-"))
        self.port, self._knot_port = ports.block()[:2]
        self._records = _lines(records)
        self._serial = 0
        self._bogus = (BOGUS, ROOT) if root_is_bogus else (BOGUS,)
        self._processes: list[pillarbox.Process] = []
        try:
            self._start_knot()
            self._start_unbound()
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> "DnsLab":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        for process in self._processes:
            process.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def settings(self) -> dict[str, str]:
        """With these a test's server asks here, and sends to MX hosts on loopback."""
        return {"dns.servers": f"127.0.0.1:{self.port}", "relay.private_mx": "true"}

    def publish(self, records: str) -> None:
        """These take the place of all records that their names had."""
        self._change({_owner(line) for line in _lines(records)}, _lines(records))

    def withdraw(self, name: str) -> None:
        self._change({_owner(name)}, [])

    def questions(self) -> list[str]:
        """All that were asked so far, as "signed.test. MX"."""
        return [" ".join(line.split()[-3:-1]) for line in self._processes[-1].log().splitlines()
                if " 127.0.0.1 " in line and line.endswith(" IN")]

    def _change(self, names: set[str], records: list[str]) -> None:
        self._records = [line for line in self._records if _owner(line) not in names] + records
        self._write_zones()
        self._run("knotc", "-c", "knot.conf", "--blocking", "zone-reload")
        self._run("unbound-control", "-c", "unbound.conf", "flush_zone", ROOT)

    def _write_zones(self) -> None:
        self._serial += 1000  # signing counts it up, too
        for zone in ZONES:
            head = ["$ORIGIN .", "$TTL 1", f"{zone} SOA ns.lab.test hostmaster.lab.test {self._serial} 3600 900 604800 1",
                    f"{zone} 3600 NS ns.lab.test"]
            records = [line for line in ["ns.lab.test 3600 A 127.0.0.1"] + self._records if _zone_of(line) == zone]
            (self.folder / f"{zone}zone").write_text("\n".join(head + records) + "\n")

    def _run(self, *argv: str, timeout_s: float = 0) -> str:
        deadline = time.monotonic() + timeout_s
        while True:
            result = subprocess.run(argv, cwd=self.folder, env=ENVIRONMENT, capture_output=True, text=True, timeout=WAIT_S)
            if result.returncode == 0:
                return result.stdout
            if time.monotonic() >= deadline or not all(p.alive() for p in self._processes):
                raise AssertionError(f"{' '.join(argv)}: {result.stdout}{result.stderr}" + "".join(p.log()[-2000:] for p in self._processes))
            time.sleep(0.05)

    def _start(self, *argv: str) -> None:
        self._processes.append(pillarbox.Process(argv[0], argv, self.folder, ENVIRONMENT))

    def _start_knot(self) -> None:
        self._write_zones()
        (self.folder / "knot.conf").write_text(KNOT.format(folder=self.folder, knot_port=self._knot_port))
        self._start("knotd", "-c", "knot.conf")
        self._run("knotc", "-c", "knot.conf", "status", timeout_s=WAIT_S)
        self._write_zones()
        self._run("knotc", "-c", "knot.conf", "--blocking", "zone-reload")  # returns when all are signed

    def _start_unbound(self) -> None:
        anchor = self._run("keymgr", "-c", "knot.conf", SIGNED, "ds")
        (self.folder / "anchors").write_text(anchor + "".join(anchor.replace(SIGNED, zone) for zone in self._bogus))  # which lack that key
        others = ipaddress.IPv4Network("0.0.0.0/0").address_exclude(ipaddress.IPv4Network("127.0.0.1/32"))
        (self.folder / "unbound.conf").write_text(UNBOUND.format(
            folder=self.folder, port=self.port, forbidden="\n".join(f"  do-not-query-address: {network}" for network in others),
            stubs="\n".join(f'stub-zone:\n  name: "{zone}"\n  stub-addr: 127.0.0.1@{self._knot_port}' for zone in ZONES)))
        self._start("unbound", "-d", "-c", "unbound.conf")
        self._run("unbound-control", "-c", "unbound.conf", "status", timeout_s=WAIT_S)
