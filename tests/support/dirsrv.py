"""Debian's 389 Directory Server on loopback.

Its package brings services and many Python modules, so it is not installed. Run as a program, this file unpacks it into build/dirsrv."""

import base64
import hashlib
import os
import pathlib
import re
import shutil
import subprocess

import pillarbox
import ports
import unpacked
from polling import eventually

MANAGER, MANAGER_PASSWORD = "cn=Directory Manager", "pw-manager"
MANAGER_HASH = "{SHA256}" + base64.b64encode(hashlib.sha256(MANAGER_PASSWORD.encode()).digest()).decode()
# The paths of its plugins are compiled in, so it gets a /usr of its own. With -d it stays in the foreground; that is its usual log level.
# It changes the mode of /dev/null, unless that is mounted read-only.
START = """mount -t overlay overlay -o "lowerdir=$1/usr:/usr" /usr
mount -t tmpfs tmpfs /dev/shm
mount --bind -o ro /dev/null /dev/null
exec /usr/sbin/ns-slapd -d 266354688 -D "$2"
"""
# By the attribute before which they go. Its own choice of a cache is a file of gigabytes.
SETTINGS = {"nsslapd-port:": "nsslapd-listenhost: 127.0.0.1\nnsslapd-maxdescriptors: 1024\n",
            "nsslapd-mode:": "nsslapd-cache-autosize: 0\nnsslapd-dbcachesize: 10000000\n"}
FOLDERS = ("bak", "cert", "config", "db", "db_home", "inst", "ldif", "lock", "log", "run", "tmp")


class DirectoryServer:
    """An instance in the folder, made from the package's templates as its own installer does."""

    def __init__(self, folder: pathlib.Path, suffix: str) -> None:
        root, port = unpacked.folder("dirsrv"), ports.block()[0]
        self.url = f"ldap://127.0.0.1:{port}"
        values = {f"{name}_dir": str(folder / name) for name in FOLDERS}
        for path in values.values():
            os.makedirs(path)
        values |= {"fqdn": "localhost", "ds_port": str(port), "ds_user": "root", "rootdn": MANAGER, "ds_passwd": MANAGER_HASH,
                   "ds_suffix": suffix, "ds_bename": "userRoot", "db_lib": "bdb", "ldapi_enabled": "off", "ldapi_autobind": "off",
                   "ldapi": str(folder / "run/socket"), "schema_dir": str(folder / "config/schema")}
        text = "\n".join(pathlib.Path(f"{root}/usr/share/dirsrv/data/template-{name}.ldif").read_text() for name in ("dse", "suffix-db"))
        text = re.sub(r"\n\n+", "\n\n", re.sub(r"(?m)^#.*\n", "", text))
        text = re.sub(r"%(\w+)%", lambda m: values[m[1]], text)
        for before, lines in SETTINGS.items():
            assert before in text, before
            text = text.replace(before, lines + before, 1)
        (folder / "config/dse.ldif").write_text(text)
        shutil.copytree(f"{root}/etc/dirsrv/config", folder / "config", dirs_exist_ok=True)
        shutil.copytree(f"{root}/etc/dirsrv/schema", folder / "config/schema")
        argv = ["unshare", "--mount", "sh", "-ec", START, "sh", root, str(folder / "config")]
        self.process = pillarbox.Process("dirsrv", argv, str(folder))
        eventually(lambda: "slapd started" in self.process.log() or not self.process.alive(), "389 Directory Server")
        assert self.process.alive(), self.process.log()

    def stop(self) -> None:
        self.process.terminate()

    def change(self, ldif: str) -> None:
        """As the manager. An entry without a changetype is added."""
        r = subprocess.run(["ldapmodify", "-a", "-x", "-H", self.url, "-D", MANAGER, "-w", MANAGER_PASSWORD], input=ldif, capture_output=True, text=True,
                           timeout=60)
        assert r.returncode == 0, r.stdout + r.stderr


if __name__ == "__main__":  # tests/run.sh does it before the long run
    unpacked.unpack("dirsrv", ["389-ds-base", "389-ds-base-libs"])
