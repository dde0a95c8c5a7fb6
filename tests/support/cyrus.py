"""Debian's Cyrus on loopback, as an old server from which accounts move in. It speaks IMAP, POP3, ManageSieve and LMTP, and needs root.

Its packages conflict with Dovecot's, so they are not installed. Run as a program, this file unpacks them into build/cyrus."""

import contextlib
import glob
import os
import shutil
import subprocess
import tempfile
from typing import Iterator

import account_view
import pillarbox
import ports
import unpacked
from polling import eventually
from wire import Imap, ManageSieve

PACKAGES = ["cyrus-common", "cyrus-imapd", "cyrus-pop3d", "sasl2-bin"]
ADMIN, ADMIN_PASSWORD = "mover", "pw-mover"
HOST = "old.test"
SERVICES = {"imap": "imapd", "pop3": "pop3d", "managesieve": "timsieved", "lmtp": "lmtpd -a"}
CONFIG = """
cyrus_user: nobody
cyrus_group: nogroup
servername: {host}
configdirectory: {folder}/data/config
partition-default: {folder}/data/mail
sievedir: {folder}/data/sieve
defaultpartition: default
admins: {admin}
virtdomains: userid
defaultdomain: {host}
altnamespace: {modern}
unixhierarchysep: {modern}
allowplaintext: yes
failedloginpause: 0
popminpoll: 0
sasl_pwcheck_method: auxprop
sasl_auxprop_plugin: sasldb
sasl_sasldb_path: {folder}/data/sasldb
sasl_mech_list: PLAIN LOGIN CRAM-MD5
"""


class Cyrus:
    """For `with`. Its namespace is "INBOX." with ".", or if `modern` has no prefix and "/". Users are named by their address."""

    def __init__(self, modern: bool = False) -> None:
        self.prefix, self.separator = ("", "/") if modern else ("INBOX.", ".")
        self.folder = tempfile.mkdtemp(prefix="pb-cyrus-")
        self.ports = dict(zip(SERVICES, ports.block()))
        self.passwords: dict[str, str] = {}
        self.process: pillarbox.Process | None = None
        os.chmod(self.folder, 0o755)
        shutil.copytree(unpacked.folder("cyrus") + "/usr", f"{self.folder}/usr", symlinks=True)  # its user may not reach the project's folder
        self.environment = dict(os.environ, LD_LIBRARY_PATH=":".join(glob.glob(f"{self.folder}/usr/lib/*-linux-*")))
        for name in ("config/db", "config/socket", "mail", "sieve"):
            os.makedirs(f"{self.folder}/data/{name}")
        services = "".join(f'  {name} cmd="{self._program(program)} -C {self.folder}/imapd.conf" listen="127.0.0.1:{self.ports[name]}"\n'
                           for name, program in SERVICES.items())
        self._write("cyrus.conf", f'START {{\n  recover cmd="{self._program("ctl_cyrusdb")} -C {self.folder}/imapd.conf -r"\n}}\n'
                                  f"SERVICES {{\n{services}}}\n")
        self._write("imapd.conf", CONFIG.format(folder=self.folder, host=HOST, admin=ADMIN, modern="yes" if modern else "no"))
        self._write("master.txt", ADMIN_PASSWORD + "\n")
        self._set_password(f"{ADMIN}@{HOST}", ADMIN_PASSWORD)

    def _program(self, name: str) -> str:
        return f"{self.folder}/usr/lib/cyrus/bin/{name}"

    def _write(self, name: str, text: str) -> None:
        with open(f"{self.folder}/{name}", "w") as f:
            f.write(text)

    def _set_password(self, address: str, password: str) -> None:
        local, domain = address.split("@")
        subprocess.run([f"{self.folder}/usr/sbin/saslpasswd2", "-p", "-c", "-f", f"{self.folder}/data/sasldb", "-u", domain, local],
                       input=password.encode(), env=self.environment, check=True, timeout=60)
        subprocess.run(["chown", "-R", "nobody:nogroup", f"{self.folder}/data"], check=True, timeout=60)

    def __enter__(self) -> "Cyrus":
        argv = [self._program("master"), "-D", "-C", f"{self.folder}/imapd.conf", "-M", f"{self.folder}/cyrus.conf", "-p", f"{self.folder}/data/pid"]
        process = self.process = pillarbox.Process("cyrus", argv, self.folder, self.environment)
        eventually(lambda: not process.alive() or all(ports.listens(port) for port in self.ports.values()), "Cyrus")
        assert process.alive(), process.log()
        return self

    def __exit__(self, *exc: object) -> None:
        if self.process is not None:
            self.process.terminate()
        shutil.rmtree(self.folder, ignore_errors=True)

    # --- as dovecot.Dovecot has them ---

    def add_user(self, address: str) -> str:
        self.passwords[address] = "pw-" + address.split("@")[0]
        self._set_password(address, self.passwords[address])
        with Imap(self.ports["imap"]) as client:
            client.login(ADMIN, ADMIN_PASSWORD)
            client.must(f'CREATE "user{self.separator}{address}"')
        return address

    def passwd(self) -> str:
        self._write("passwd", "".join(f"{address}:{{PLAIN}}{password}::::::\n" for address, password in self.passwords.items()))
        return f"{self.folder}/passwd"

    def source_options(self) -> list[str]:
        words = [w for name, port in self.ports.items() for w in (f"--{name}", f"127.0.0.1:{port}")]
        return words + ["--user", ADMIN, "--password-file", f"{self.folder}/master.txt", "--tls", "off"]

    def name(self, *parts: str) -> str:
        return self.prefix + self.separator.join(parts)

    def shared_name(self, owner: str, folder: str) -> str:
        """What a guest calls a folder of the user who has this local part in the guest's domain."""
        return self.separator.join(["user" if self.prefix else "Other Users", owner, folder])

    @contextlib.contextmanager
    def imap(self, address: str) -> Iterator[Imap]:
        with Imap(self.ports["imap"]) as client:
            client.login(address, self.passwords[address])
            yield client
            client.ask("LOGOUT")

    @contextlib.contextmanager
    def managesieve(self, address: str) -> Iterator[ManageSieve]:
        with ManageSieve(self.ports["managesieve"]) as client:
            client.login(address, self.passwords[address])
            yield client

    def view(self, address: str) -> account_view.View:
        return account_view.view(self.ports, address, self.passwords[address])


if __name__ == "__main__":  # tests/run.sh does it before the long run
    unpacked.unpack("cyrus", PACKAGES)
