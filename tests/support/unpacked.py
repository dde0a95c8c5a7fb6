"""Debian's packages that tests run without installing them, because they conflict with others or would start a service."""

import glob
import os
import re
import subprocess
import sys
import tempfile

import pillarbox


def folder(name: str) -> str:
    """It has usr, etc and whatever else the packages hold."""
    return os.path.join(pillarbox.ROOT, "build", name)


def unpack(name: str, packages: list[str]) -> None:
    """Unless folder(name) exists: downloads the packages, and the libraries that they need and the machine lacks, and unpacks them there."""
    if os.path.isdir(folder(name)):
        return
    os.makedirs(os.path.dirname(folder(name)), exist_ok=True)
    with tempfile.TemporaryDirectory(dir=os.path.dirname(folder(name))) as scratch:
        plan = subprocess.run(["apt-get", "--simulate", "install", "--no-install-recommends", *packages], check=True, capture_output=True, text=True)
        missing = re.findall(r"(?m)^Inst (lib\S+)", plan.stdout)
        subprocess.run(["apt-get", "download", "-q", *dict.fromkeys(packages + missing)], cwd=scratch, check=True, timeout=600)
        for package in glob.glob(f"{scratch}/*.deb"):
            subprocess.run(["dpkg-deb", "--extract", package, f"{scratch}/root"], check=True)
        os.rename(f"{scratch}/root", folder(name))


def skip_unless_available(name: str) -> None:
    """Ends the program as a skipped test. tests/support/NAME.py unpacks the packages when it is run as a program."""
    if os.geteuid() != 0 or not os.path.isdir(folder(name)):
        print(f"skipped: this needs root, and `python3 tests/support/{name}.py` before it")
        sys.exit(pillarbox.SKIP)
