"""A Debian machine of the test's own, on which a page of the manual is followed as it stands.

Each class of a suite runs in new mount, network, pid and host name namespaces. The real paths and ports are free there, changes to /etc,
/var and /usr/share stay in memory, the only network is loopback, and every process ends with the test. Pillarbox lies there as its
package lays it out. `apt-get` and `systemctl` are the scripts of stand_ins/; all other programs are Debian's, journald included.

A page's indented blocks are shell commands. A block that begins with the line `# /some/path` has lines for that file instead.
"""

import imaplib
import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import textwrap
import unittest
from typing import Callable

import case
import pillarbox
from certificates import Authority
from polling import eventually

UNSHARE = ["unshare", "--mount", "--net", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]
JOURNALD = "/lib/systemd/systemd-journald"
HOST = "mail.example.test"
CONFIG = "/etc/pillarbox/pillarbox.yaml"
PASSWORD = "PASSWORD"
WAIT_S = 90
# The machine may have these folders for services of its own.
EMPTIED = "/etc/pillarbox /usr/share/pillarbox /var/lib/pillarbox /var/lib/prometheus/metrics2 /var/lib/fail2ban /var/spool/postfix /var/lib/postfix"
PORTS = {"smtp": 25, "submission": 587, "submissions": 465, "imap": 143, "imaps": 993, "pop3": 110, "pop3s": 995, "managesieve": 4190}


def sh(commands: str, check: bool = True, timeout_s: int = WAIT_S) -> str:
    """What the commands print. With `check` each must succeed. One that asks for a password gets PASSWORD."""
    r = subprocess.run(["bash", "-ec" if check else "-c", commands], input=PASSWORD + "\n", stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                       text=True, errors="replace", timeout=timeout_s)
    assert r.returncode == 0 or not check, f"status {r.returncode} of\n{commands}\n{r.stdout}"
    return r.stdout


def wait_port(port: int) -> None:
    def listens() -> bool:
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", port)) == 0
    eventually(listens, f"a listener on port {port}")


def save_screenshot(name: str, take: Callable[[], bytes]) -> None:
    """Writes a PNG into the folder PB_SCREENSHOTS, if that is set."""
    if folder := os.environ.get("PB_SCREENSHOTS"):
        os.makedirs(folder, exist_ok=True)
        with open(os.path.join(folder, name + ".png"), "wb") as f:
            f.write(take())


def add_lines(path: str, lines: str) -> None:
    """Appends them, as an operator would. Keys that Pillarbox's file has already are replaced."""
    old = []
    if os.path.exists(path):
        with open(path) as f:
            old = f.readlines()
    if path == CONFIG:
        keys = {line.split(":")[0] for line in lines.splitlines()}
        old = [line for line in old if line.split(":")[0] not in keys]
    with open(path, "w") as f:
        f.write("".join(old) + lines)


def journal(unit: str) -> str:
    return sh(f"journalctl --quiet --all --output cat --unit {unit}")


def sections(page: str) -> dict[str, list[str]]:
    """The indented blocks below each heading. Fenced ones are output or drawings."""
    with open(os.path.join(pillarbox.ROOT, "deploy", "docs", "operating", page)) as f:
        parts = re.split(r"^#+ (.*)\n", re.sub(r"(?ms)^```.*?^```$", "", f.read()), flags=re.M)
    return {heading: [textwrap.dedent(b) for b in re.findall(r"(?:^    .*\n)+", text, re.M)] for heading, text in zip(parts[1::2], parts[2::2])}


def boot() -> None:
    assert os.getppid() == 1 and os.getpid() < 10, "only in namespaces of its own"
    os.environ["PATH"] = "/run/stand-ins:/usr/sbin:/usr/bin:/sbin:/bin"
    sh(f"""
        mount -t tmpfs -o mode=755 tmpfs /run
        for folder in /etc /var /usr/share; do
            mkdir -p /run/upper$folder /run/spare$folder
            mount -t overlay overlay -o lowerdir=$folder,upperdir=/run/upper$folder,workdir=/run/spare$folder $folder
        done
        for folder in {EMPTIED}; do
            mkdir -p $folder
            mount -t tmpfs -o mode=755,$(stat -c uid=%u,gid=%g $folder) tmpfs $folder
        done
        hostname {HOST}
        rm -rf /etc/hosts /etc/resolv.conf /etc/machine-id /etc/systemd/journald.conf*
        printf '127.0.0.1 localhost {HOST}\\n::1 localhost\\n' >/etc/hosts
        echo nameserver 127.0.0.1 >/etc/resolv.conf
        tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
        printf '[Journal]\\nStorage=volatile\\nReadKMsg=no\\nAudit=\\nForwardToWall=no\\n' >/etc/systemd/journald.conf
        mkdir /run/stand-ins
    """)
    for name in ("apt-get", "systemctl"):
        os.symlink(os.path.join(pillarbox.ROOT, "tests", "support", "stand_ins", name + ".sh"), "/run/stand-ins/" + name)
    subprocess.Popen([JOURNALD], env={"SYSTEMD_LOG_TARGET": "console", "SYSTEMD_LOG_LEVEL": "warning"})
    eventually(lambda: os.path.exists("/run/systemd/journal/stdout"), "journald")


def install_pillarbox() -> None:
    os.symlink(pillarbox.binary(), "/run/stand-ins/pillarbox")
    shutil.copytree(os.path.join(pillarbox.ROOT, "deploy", "integrations"), "/usr/share/pillarbox", dirs_exist_ok=True)
    certificate, key = Authority("/etc/pillarbox").issue("mail", hosts=("DNS:" + HOST,))
    settings = {"data_dir": "/var/lib/pillarbox", "hostname": HOST, "tls.certificate": certificate, "tls.key": key, "storage.shards": "4"}
    settings |= {f"{name}.listen": f'"*:{port}"' for name, port in PORTS.items()}
    add_lines(CONFIG, "".join(f"{k}: {v}\n" for k, v in settings.items()))
    del os.environ["PILLARBOX_RELAY_ENABLED"]  # no mail can leave here
    os.environ["PILLARBOX_DATA_DIR"] = settings["data_dir"]


class PageCase(unittest.TestCase):
    page = ""  # in deploy/docs/operating
    packages: tuple[str, ...] = ()  # without which the suite is skipped
    maxDiff = 4000

    @classmethod
    def setUpClass(cls) -> None:
        boot()
        install_pillarbox()
        cls.addClassCleanup(cls.shut_down)

    @classmethod
    def shut_down(cls) -> None:
        try:
            sh("systemctl stop pillarbox")
        finally:
            print(sh("journalctl --quiet --all --lines 300"))
        assert not pillarbox.DEFECT.search(journal("pillarbox"))

    @classmethod
    def follow(cls, heading: str, check: bool = True, edit: Callable[[str], str] = str) -> str:
        """Does what the blocks below this heading say, and returns what the commands print. `edit` changes commands as the text asks."""
        printed = ""
        for block in sections(cls.page)[heading]:
            if path := re.match(r"# (/\S+)\n", block):
                add_lines(path[1], block)
            else:
                printed += sh(edit(block), check)
        return printed

    @classmethod
    def add_users(cls, *names: str) -> None:
        sh("pillarbox ctl domain add example.test")
        for name in names:
            sh(f"pillarbox ctl user add {name}@example.test")

    @classmethod
    def add_addresses(cls, *addresses: str) -> None:
        """Clients that bind to these look like other machines."""
        for address in addresses:
            sh(f"ip address add {address} dev lo" + (" nodad" if ":" in address else ""))

    @classmethod
    def tls(cls) -> ssl.SSLContext:
        return ssl.create_default_context(cafile="/etc/pillarbox/ca.pem")

    def imap(self, user: str) -> imaplib.IMAP4:
        c = imaplib.IMAP4_SSL(HOST, ssl_context=self.tls())
        self.addCleanup(c.shutdown)
        c.login(f"{user}@example.test", PASSWORD)
        return c


def missing(packages: tuple[str, ...]) -> str:
    """Why a machine cannot be made here, or nothing."""
    for package in packages:
        if sh(f"dpkg-query -W -f='${{db:Status-Status}}' {package}", check=False) != "installed":
            return f"{package} is not installed"
    if os.geteuid() != 0 or subprocess.run(UNSHARE + ["true"]).returncode != 0:
        return "namespaces need root"
    return ""


def run_isolated(packages: tuple[str, ...], *arguments: str) -> int:
    """Runs this script again, in new namespaces and with PB_MACHINE set. Returns its exit status."""
    if why := missing(packages):
        print("skipped:", why)
        sys.exit(pillarbox.SKIP)
    # The shell stays as process 1, and collects the daemons that end.
    return subprocess.run(UNSHARE + ["bash", "-c", 'ip link set lo up && "$@"; exit', "init", sys.executable, sys.argv[0], *arguments],
                          env=dict(os.environ, PB_MACHINE="1"), preexec_fn=pillarbox.die_with_parent).returncode


def main(*classes: type[PageCase]) -> None:
    """Runs each class on a machine of its own. An argument names one class, or one test as Class.test."""
    if os.environ.pop("PB_MACHINE", None):
        case.main()
    with open(sys.argv[0]) as f:
        source = f.read()
    for heading, blocks in sections(classes[0].page).items():
        assert not blocks or f'follow("{heading}"' in source, f"no test follows the section '{heading}'"
    packages = {c.__name__: ("systemd",) + c.packages for c in classes}
    statuses = [run_isolated(packages[name.split(".")[0]], name) for name in sys.argv[1:] or packages]
    sys.exit(any(statuses))
