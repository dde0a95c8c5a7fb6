"""Debian's packages that tests run without installing them, because they conflict with others or would start a service."""

import glob
import os
import platform
import re
import subprocess
import sys
import tempfile

import pillarbox

KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


def folder(name: str) -> str:
    """It has usr, etc and whatever else the packages hold."""
    return os.path.join(pillarbox.ROOT, "build", name)


def mirror() -> str:
    """The first archive that this machine's apt uses for its own release."""
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
    targets = subprocess.check_output(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Codename: " + suite, "Component: main", "Created-By: Packages"],
                                      text=True)
    assert targets, f"apt knows no archive for {suite}: run apt-get update"
    return targets.split()[0]


def apt_of(releases: list[str], scratch: str, architecture: str = "") -> list[str]:
    """An apt-get that knows only these releases and no installed package. It leaves the machine's lists alone."""
    for name in ("lists/partial", "cache/archives/partial", "parts"):
        os.makedirs(f"{scratch}/{name}")
    sources = "".join(f"deb [signed-by={KEYRING}] {mirror()} {release} main\n" for release in releases)
    for name, text in (("status", ""), ("sources.list", sources)):
        with open(f"{scratch}/{name}", "w") as f:
            f.write(text)
    places = {"Etc::SourceList": "sources.list", "Etc::SourceParts": "parts", "State::Lists": "lists", "State::status": "status", "Cache": "cache"}
    apt = ["apt-get", *(f"-oDir::{key}={scratch}/{name}" for key, name in places.items())]
    if architecture:
        apt += [f"-oAPT::Architecture={architecture}", f"-oAPT::Architectures={architecture}"]
    subprocess.run([*apt, "update", "-q", "--error-on=any"], check=True, timeout=600)
    return apt


def unpack(name: str, packages: list[str], release: str = "") -> None:
    """Unless folder(name) exists: downloads the packages, and the libraries that they need and the machine lacks, and unpacks them there.

    Those of another release come with all their libraries, and run by `inside`."""
    if os.path.isdir(folder(name)):
        return
    os.makedirs(os.path.dirname(folder(name)), exist_ok=True)
    with tempfile.TemporaryDirectory(dir=os.path.dirname(folder(name))) as scratch:
        apt = apt_of([release], scratch) if release else ["apt-get"]
        plan = subprocess.run([*apt, "--simulate", "install", "--no-install-recommends", *packages], check=True, capture_output=True, text=True)
        missing = re.findall(r"(?m)^Inst (z?lib\S+)", plan.stdout)
        subprocess.run([*apt, "download", "-q", *dict.fromkeys(packages + missing)], cwd=scratch, check=True, timeout=600)
        for package in glob.glob(f"{scratch}/*.deb"):
            subprocess.run(["dpkg-deb", "--extract", package, f"{scratch}/root"], check=True)
        os.rename(f"{scratch}/root", folder(name))


def inside(name: str, *replaced: str) -> list[str]:
    """The words before a command that sees the unpacked programs and libraries over the machine's. Other processes do not. It needs root.

    Of the `replaced` folders it sees only what was unpacked."""
    mounts = [f'mount -t overlay overlay -o "lowerdir=$0{path}:{path}" {path}' for path in ("/usr/bin", "/usr/sbin", "/usr/lib")]
    mounts += [f'mount --bind "$0{path}" {path}' for path in replaced]
    return ["unshare", "--mount", "sh", "-ec", "\n".join(mounts + ['exec "$@"']), folder(name)]


def skip_unless_available(name: str) -> None:
    """Ends the program as a skipped test. The module of that name unpacks the packages when it is run as a program."""
    if os.geteuid() != 0 or not os.path.isdir(folder(name)):
        print(f"skipped: this needs root, and `python3 tests/support/{name}.py` before it")
        sys.exit(pillarbox.SKIP)
