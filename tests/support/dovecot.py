"""Debian's Dovecot 2.3 or 2.4 on loopback, as an old server from which accounts move in. It needs root.

It speaks IMAP, POP3, ManageSieve and LMTP with Sieve, has a master user, and believes a proxy on loopback about the client's address.

    with Dovecot("maildir++") as old:
        old.add_user("alice")
        old.deliver("alice", b"Subject: hello\\r\\n\\r\\n")
        server.ctl("source", "add", "old", *old.source_options())

Run as a program on a machine with 2.3, this file unpacks Debian 13's Dovecot 2.4 into build/dovecot.
"""

import contextlib
import functools
import os
import re
import shutil
import smtplib
import subprocess
import sys
import tempfile
from typing import Iterator, TypeVar

import account_view
import pillarbox
import ports
import unpacked
from certificates import Authority
from polling import eventually
from wire import Imap, ManageSieve

MASTER, MASTER_PASSWORD = "mover", "pw-mover"
PROTOCOLS = ("imap", "pop3", "managesieve", "lmtp")
# For each layout: where the mail lies, and the usual prefix and separator.
LAYOUTS = {"maildir++": ("maildir:{home}/Maildir", "INBOX.", "."),
           "fs": ("maildir:{home}/Maildir:LAYOUT=fs", "", "/"),
           "mdbox": ("mdbox:{home}/mdbox", "", "/")}
USES = {"Sent": "\\Sent", "Drafts": "\\Drafts", "Trash": "\\Trash", "Junk": "\\Junk"}
T = TypeVar("T")

# Each user has a file, because Dovecot looks for changes of a file only once a second.
CONFIG = """
base_dir = {folder}/run
state_dir = {folder}/run
log_path = /dev/stderr
protocols = imap pop3 sieve lmtp
listen = 127.0.0.1
ssl = no
first_valid_uid = 1
login_trusted_networks = 127.0.0.0/8
auth_failure_delay = 0
auth_username_chars =
postmaster_address = postmaster@example.test
sendmail_path = /bin/false
mail_fsync = never
pop3_uidl_format = {uidl_format}
namespace inbox {{
  inbox = yes
  prefix = {prefix}
  separator = {separator}
{uses}}}
service anvil {{
  unix_listener anvil-auth-penalty {{
    mode = 0
  }}
}}
"""
CONFIG_23 = """
disable_plaintext_auth = no
passdb {{
  driver = passwd-file
  args = {folder}/masters
  master = yes
  result_success = continue
}}
passdb {{
  driver = passwd-file
  args = {folder}/users/%u
}}
userdb {{
  driver = passwd-file
  args = {folder}/users/%u
}}
plugin {{
  sieve = file:~/sieve;active=~/.dovecot.sieve
}}
"""
CONFIG_24 = """dovecot_config_version = 2.4.0
dovecot_storage_version = 2.4.0
auth_allow_cleartext = yes
passdb masters {{
  driver = passwd-file
  passwd_file_path = {folder}/masters
  master = yes
  result_success = continue
}}
passdb passwd-file {{
  passwd_file_path = {folder}/users/%{{user}}
}}
userdb passwd-file {{
  passwd_file_path = {folder}/users/%{{user}}
}}
sieve_script personal {{
  path = ~/sieve
  active_path = ~/.dovecot.sieve
}}
"""
LISTENER = """
service {service} {{
  inet_listener {name} {{
    port = {port}
  }}
}}
"""
SHARING = """
mail_shared_explicit_inbox = yes
namespace others {{
  type = shared
  separator = {separator}
  prefix = Other Users{separator}{owner}{separator}
  subscriptions = no
  list = children
{location}}}
"""
# With acl_user, the master has the rights of the user for whom it logs in.
ACL_23 = """
plugin {{
  acl = vfile
  acl_anyone = allow
  acl_shared_dict = file:{folder}/shares/list
  acl_user = %u
  master_user = %u
}}
"""
ACL_24 = """
acl_driver = vfile
imap_acl_allow_anyone = yes
acl_user = %{{user}}
acl_sharing_map {{
  dict file {{
    path = {folder}/shares/list
  }}
}}
"""
PLUGINS = """
mail_plugins = {all}
protocol imap {{
  mail_plugins = {all} {imap}
}}
protocol lmtp {{
  mail_plugins = {all} sieve
}}
"""
CODES_24 = {"%08Xu": "%{uid | hex(8)}", "%08Xv": "%{uidvalidity | hex(8)}", "%u": "%{uid}", "%v": "%{uidvalidity}", "%f": "%{filename}"}
PACKAGES_24 = ["dovecot-core", "dovecot-sieve", "dovecot-imapd", "dovecot-pop3d", "dovecot-lmtpd", "dovecot-managesieved", "openssl"]


@functools.cache
def version() -> str:
    """Such as "2.3". Empty: there is no Dovecot."""
    return subprocess.check_output(["dovecot", "--version"], text=True)[:3] if shutil.which("dovecot") else ""


def by_version(for_23: T, for_24: T) -> T:
    return for_24 if version() == "2.4" else for_23


def available() -> bool:
    return os.geteuid() == 0 and version() in ("2.3", "2.4")


def skip_unless_available(only: str = "") -> None:
    """Ends the program as a skipped test. With PB_DOVECOT=2.4 it may run the program again, where that version hides the machine's."""
    if os.environ.get("PB_DOVECOT") == "2.4" and version() == "2.3":
        unpacked.skip_unless_available("dovecot")
        os.environ["PB_DOVECOT"] = "unpacked"
        os.execvp("unshare", [*unpacked.inside("dovecot", "/usr/lib/dovecot"), sys.executable, *sys.argv])
    if not available() or only not in ("", version()):
        print("skipped: this needs root, and Dovecot", only or "2.3 or 2.4")
        sys.exit(pillarbox.SKIP)


def settings_of(location_23: str, name_23: str = "mail_location") -> str:
    """The settings for a location that is written as in 2.3."""
    driver, path, *words = location_23.split(":")
    parts = {"LAYOUT": "Maildir++" if driver == "maildir" else "fs"} | dict(word.split("=") for word in words)
    names = {"LAYOUT": "mailbox_list_layout", "INBOX": "mail_inbox_path", "DIRNAME": "mailbox_directory_name"}
    return by_version(f"{name_23} = {location_23}\n",
                      f"mail_driver = {driver}\nmail_path = {path}\n" + "".join(f"{names[key]} = {value}\n" for key, value in parts.items()))


def location(layout: str, home: str = "~", name_23: str = "mail_location") -> str:
    return settings_of(LAYOUTS[layout][0].format(home=home), name_23)


def address_of(user: str) -> str:
    return user if "@" in user else f"{user}@{pillarbox.DOMAIN}"


class Dovecot:
    """start() .. stop(), or `with`. Users are named by address, or by their local part in example.test.

    `uses` gives folders a special use once they exist. `sharing` turns on ACL, with shares below "Other Users". `tls` adds STARTTLS and
    the ports imaps and pop3s; `ca` is then the file to trust. `config` is added to dovecot.conf; see by_version. `uidl_format` and `plugins`
    are given as 2.3 has them."""

    def __init__(self, layout: str = "maildir++", *, prefix: str | None = None, separator: str | None = None, uidl_format: str = "%08Xu%08Xv",
                 uses: dict[str, str] = USES, sharing: bool = False, tls: bool = False, plugins: tuple[str, ...] = ("zlib",), config: str = ""):
        _, usual_prefix, usual_separator = LAYOUTS[layout]
        self.layout = layout
        self.uidl_format = by_version(uidl_format, re.sub("|".join(CODES_24), lambda code: CODES_24[code[0]], uidl_format))
        self.prefix = usual_prefix if prefix is None else prefix
        self.separator = separator or usual_separator
        self.folder = tempfile.mkdtemp(prefix="pb-dovecot-")
        self.vmail, self.config_file, self.password_file = (f"{self.folder}/{name}" for name in ("vmail", "dovecot.conf", "master.txt"))
        self.ports = dict(zip(PROTOCOLS + (("imaps", "pop3s") if tls else ()), ports.block()))
        self.owner = self.ports["imap"]  # of the mail: a uid of its own, which the processes of other tests' servers cannot signal
        self.passwords: dict[str, str] = {}
        self.logins: dict[str, str] = {}
        self.ca: str | None = None
        self.process: pillarbox.Process | None = None
        os.chmod(self.folder, 0o755)
        for name in ("users", "vmail", "shares"):
            os.mkdir(f"{self.folder}/{name}")
        self._give_to_owner(self.vmail)
        self._give_to_owner(f"{self.folder}/shares")
        self._write("masters", f"{MASTER}:{{PLAIN}}{MASTER_PASSWORD}\n")
        self._write("master.txt", MASTER_PASSWORD + "\n")
        self._write("dovecot.conf", self._basics(uses) + self._listeners() + (self._sharing() if sharing else "") + (self._tls() if tls else "")
                    + self._plugins(plugins + (("acl",) if sharing else ())) + config)

    # --- its configuration ---

    def _write(self, name: str, text: str) -> None:
        with open(f"{self.folder}/{name}", "w") as f:
            f.write(text)

    def _give_to_owner(self, path: str) -> None:
        subprocess.run(["chown", "-hR", f"{self.owner}:{self.owner}", path], check=True, timeout=60)

    def _basics(self, uses: dict[str, str]) -> str:
        boxes = "".join(f'  mailbox "{name}" {{\n    special_use = {use}\n  }}\n' for name, use in uses.items())
        return (by_version(CONFIG_23, CONFIG_24) + CONFIG).format(folder=self.folder, uidl_format=self.uidl_format, prefix=self.prefix,
                                                                  separator=self.separator, uses=boxes) + location(self.layout)

    def _listeners(self) -> str:
        listeners = [("imap-login", "imap", "imap"), ("imap-login", "imaps", "imaps"), ("pop3-login", "pop3", "pop3"),
                     ("pop3-login", "pop3s", "pop3s"), ("managesieve-login", "sieve", "managesieve"), ("lmtp", "lmtp", "lmtp")]
        return "".join(LISTENER.format(service=service, name=name, port=self.ports.get(key, 0)) for service, name, key in listeners)

    def _sharing(self) -> str:
        owner = by_version("%%n", "$username") if self.separator == "." else by_version("%%u", "$user")  # a domain has dots
        theirs = location(self.layout, by_version("%%h", "%{owner_home}"), "location")
        return (SHARING + by_version(ACL_23, ACL_24)).format(folder=self.folder, separator=self.separator, owner=owner, location=theirs)

    def _tls(self) -> str:
        authority = Authority(self.folder)
        self.ca = authority.ca
        files = by_version("ssl_cert = <{}\nssl_key = <{}\n", "ssl_server_cert_file = {}\nssl_server_key_file = {}\n")
        return "ssl = yes\n" + files.format(*authority.issue("server"))

    @staticmethod
    def _plugins(plugins: tuple[str, ...]) -> str:
        escape = by_version("", 'mailbox_list_storage_escape_char = "\\\\"\n' * ("listescape" in plugins))
        plugins = by_version(plugins, tuple(p.replace("zlib", "mail_compress") for p in plugins if p != "listescape"))
        return escape + PLUGINS.format(all=" ".join(plugins), imap=" ".join(f"imap_{p}" for p in plugins if p in ("acl", "quota", "zlib")))

    # --- life ---

    def start(self) -> "Dovecot":
        """Also after halt()."""
        process = self.process = pillarbox.Process("dovecot", ["dovecot", "-F", "-c", self.config_file], self.folder)
        eventually(lambda: not process.alive() or all(ports.listens(port) for port in self.ports.values()), "Dovecot")
        assert process.alive(), process.log()
        return self

    def halt(self) -> None:
        """The server goes down, and its mail stays."""
        if self.process is not None:
            self.process.terminate()
            eventually(lambda: not any(ports.listens(port) for port in self.ports.values()), "Dovecot's end")

    def stop(self) -> None:
        self.halt()
        if os.environ.get("PB_KEEP") == "1":
            print(f"kept: {self.folder}", file=sys.stderr)
        else:
            shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self) -> "Dovecot":
        return self.start()

    def __exit__(self, *exc: object) -> None:
        self.stop()

    def log(self) -> str:
        assert self.process is not None
        return self.process.log()

    # --- what its operator does ---

    def home(self, user: str) -> str:
        """It holds Maildir or mdbox, sieve and .dovecot.sieve."""
        local, domain = address_of(user).split("@")
        return f"{self.vmail}/{domain}/{local}"

    def add_user(self, user: str, password: str | None = None, login: str | None = None, fields: str = "") -> str:
        """The user's address. The password is as pillarbox.Server makes it. `login` replaces the address in logins, but not in LMTP."""
        address = address_of(user)
        self.passwords[address] = password or "pw-" + address.split("@")[0]
        self.logins[address] = login or address
        for name in {address, self.logins[address]}:
            secret = self.passwords[address] if name == self.logins[address] else os.urandom(8).hex()
            self._write(f"users/{name}", f"{name}:{{PLAIN}}{secret}:{self.owner}:{self.owner}::{self.home(user)}::{fields}\n")
        return address

    def passwd(self, *users: str) -> str:
        """The path of a passwd-file for `account import`, with these users or all."""
        addresses = [address_of(user) for user in users] or self.passwords
        self._write("passwd", "".join(f"{address}:{{PLAIN}}{self.passwords[address]}::::::\n" for address in addresses))
        return f"{self.folder}/passwd"

    def install(self, user: str, home: str) -> None:
        """Replaces the user's home by a copy of this one, such as the folder into which `mail export` has written Maildir and sieve."""
        shutil.rmtree(self.home(user), ignore_errors=True)
        shutil.copytree(home, self.home(user), symlinks=True)
        self._give_to_owner(os.path.dirname(self.home(user)))

    def own_files(self) -> None:
        """After files were written into homes."""
        self._give_to_owner(self.vmail)

    def doveadm(self, *argv: str, stdin: bytes = b"") -> str:
        r = subprocess.run(["doveadm", "-c", self.config_file, *argv], input=stdin, capture_output=True, timeout=300)
        assert r.returncode == 0, (argv, r.returncode, r.stderr)
        return r.stdout.decode()

    def source_options(self, *protocols: str) -> list[str]:
        """The options of `source add` for these protocols, or for all four."""
        words = [w for name in protocols or PROTOCOLS for w in (f"--{name}", f"127.0.0.1:{self.ports[name]}")]
        return words + ["--user", MASTER, "--password-file", self.password_file] + (["--ca-file", self.ca] if self.ca else ["--tls", "off"])

    def maildir_options(self) -> list[str]:
        """The options of `source add` for its files: alone, or after source_options("lmtp")."""
        home = self.vmail + by_version("/%d/%n", "/%{user | domain}/%{user | username}")
        return ["--maildir", f"{home}/Maildir", "--layout", self.layout, "--scripts", f"{home}/sieve", "--active-script", f"{home}/.dovecot.sieve",
                "--separator", self.separator, "--uidl-format", self.uidl_format] + (["--prefix", self.prefix] if self.prefix else [])

    # --- what its users do ---

    def credentials(self, user: str) -> tuple[str, str]:
        return self.logins[address_of(user)], self.passwords[address_of(user)]

    def name(self, *parts: str) -> str:
        """A folder's name as clients see it."""
        return self.prefix + self.separator.join(parts)

    @contextlib.contextmanager
    def imap(self, user: str) -> Iterator[Imap]:
        with Imap(self.ports["imap"]) as client:
            client.login(*self.credentials(user))
            yield client
            client.ask("LOGOUT")

    @contextlib.contextmanager
    def managesieve(self, user: str) -> Iterator[ManageSieve]:
        with ManageSieve(self.ports["managesieve"]) as client:
            client.login(*self.credentials(user))
            yield client

    def deliver(self, user: str, octets: bytes, sender: str = "sender@example.test") -> None:
        """By LMTP, so the user's script runs."""
        with smtplib.LMTP("127.0.0.1", self.ports["lmtp"], local_hostname="client.example.test") as client:
            client.sendmail(sender, [address_of(user)], octets)

    def view(self, user: str) -> account_view.View:
        return account_view.view(self.ports, *self.credentials(user))


if __name__ == "__main__" and version() == "2.3":  # tests/run.sh does it before the long run
    unpacked.unpack("dovecot", PACKAGES_24, "trixie")
