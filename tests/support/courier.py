"""Debian's Courier on loopback, as an old server from which accounts move in. It speaks IMAP and POP3, and needs root.

Its packages conflict with Dovecot's, so they are not installed. Run as a program, this file unpacks them into build/courier."""

import contextlib
import itertools
import os
import shlex
import shutil
import subprocess
import tempfile
import time
from typing import Iterator

import account_view
import pillarbox
import ports
import unpacked
from polling import eventually
from wire import Imap

PACKAGES = ["courier-base", "courier-imap", "courier-pop", "courier-authlib", "courier-authdaemon", "courier-authlib-userdb"]
NOBODY = 65534  # owns the mail
# Courier has its paths built in. So its commands see the test's folders as /etc/courier and /run.
MOUNTS = """
mount -t overlay overlay -o "lowerdir={unpacked}/etc:/etc" /etc
mount --bind {folder}/etc /etc/courier
mount --bind {folder}/run /run
cd {folder}
"""
# As Debian's scripts start it, with the settings of its packages.
START = """
/usr/lib/courier/courier-authlib/authdaemond &
serve() (set -a; . /etc/courier/$1; exec couriertcpd -address=127.0.0.1 -maxperip=40 $TCPDOPTS $2 /usr/lib/courier/courier/$3 $4 Maildir)
serve imapd {imap} imaplogin /usr/bin/imapd &
serve pop3d {pop3} courierpop3login /usr/lib/courier/courier/courierpop3d &
wait
"""


class Courier:
    """For `with`. Its namespace is "INBOX." with ".". Users are named by their address."""

    def __init__(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="pb-courier-")
        self.vmail = f"{self.folder}/vmail"
        self.ports = dict(zip(("imap", "pop3"), ports.block()))
        self.passwords: dict[str, str] = {}
        self.numbers = itertools.count(1)
        self.process: pillarbox.Process | None = None
        os.chmod(self.folder, 0o755)
        os.makedirs(f"{self.folder}/run/courier/authdaemon")
        shutil.copytree(unpacked.folder("courier") + "/etc/courier", f"{self.folder}/etc")
        for name, line in ("authdaemonrc", "authmodulelist=authuserdb"), ("imapd", "IMAP_USELOCKS=0"):  # its locks need the daemon of FAM
            with open(f"{self.folder}/etc/{name}", "a") as f:
                print(line, file=f)

    def _command(self, script: str) -> list[str]:
        return [*unpacked.inside("courier"), "bash", "-ec", MOUNTS.format(unpacked=unpacked.folder("courier"), folder=self.folder) + script]

    def __enter__(self) -> "Courier":
        argv = ["unshare", "--pid", "--fork", "--kill-child", *self._command(START.format(**self.ports))]
        process = self.process = pillarbox.Process("courier", argv, self.folder)
        socket = f"{self.folder}/run/courier/authdaemon/socket"
        eventually(lambda: not process.alive() or (os.path.exists(socket) and all(ports.listens(port) for port in self.ports.values())), "Courier")
        assert process.alive(), process.log()
        return self

    def __exit__(self, *exc: object) -> None:
        if self.process is not None:
            self.process.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    # --- what its operator does ---

    def sh(self, script: str) -> str:
        """Runs it where Courier is installed, in `folder`."""
        r = subprocess.run(self._command(script), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)
        assert r.returncode == 0, r.stdout
        return r.stdout

    def maildir(self, address: str) -> str:
        return f"{self.vmail}/{address}/Maildir"

    def add_user(self, address: str) -> str:
        self.passwords[address] = "pw-" + address.split("@")[0]
        user, home = shlex.quote(address), shlex.quote(f"{self.vmail}/{address}")
        self.sh(f"""mkdir -p {home}; maildirmake.courier {home}/Maildir; chown -R {NOBODY}:{NOBODY} {home}
                    echo {self.passwords[address]} | userdbpw -md5 | userdb {user} set systempw uid={NOBODY} gid={NOBODY} home={home}
                    makeuserdb""")
        return address

    def passwd(self, address: str) -> str:
        with open(f"{self.folder}/passwd", "w") as f:
            print(f"{address}:{{PLAIN}}{self.passwords[address]}::::::", file=f)
        return f.name

    def deliver(self, address: str, octets: bytes) -> None:
        """As an MTA does it."""
        path = f"{self.maildir(address)}/new/{int(time.time())}.M{next(self.numbers):06}P1.old"
        with open(path, "wb") as f:
            f.write(octets.replace(b"\r\n", b"\n"))
        os.chown(path, NOBODY, NOBODY)

    # --- what its users do ---

    @contextlib.contextmanager
    def imap(self, address: str) -> Iterator[Imap]:
        with Imap(self.ports["imap"]) as client:
            client.login(address, self.passwords[address])
            yield client
            client.ask("LOGOUT")

    def view(self, address: str, *protocols: str) -> account_view.View:
        return account_view.view({name: self.ports[name] for name in protocols or self.ports}, address, self.passwords[address])


if __name__ == "__main__":  # tests/run.sh does it before the long run
    unpacked.unpack("courier", PACKAGES)
