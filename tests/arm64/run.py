#!/usr/bin/env python3
"""Builds Pillarbox for arm64 by cross compiler, and runs a first mail and unit tests under qemu-user (README.md)."""

import argparse
import glob
import os
import platform
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
SUPPORT = os.path.join(os.path.dirname(HERE), "support")
sys.path.insert(0, SUPPORT)
import unpacked  # noqa: E402
from pillarbox import ROOT  # noqa: E402

SYSROOT = unpacked.folder("arm64-sysroot")
BUILD = unpacked.folder("arm64")
INSTALL_DEPS = ROOT + "/deploy/scripts/install_deps.sh"
FIRST_MAIL = "first_mail"
TEST_S = 3600
# A store maps all that these two allow, and qemu keeps memory for each page that was ever mapped.
ADDRESS_SPACE = "16G"
FILE_BLOCKS = 2 << 20  # of 512 bytes
# Unit tests that need what qemu-user lacks, and what that is.
ROBUST = "robust mutexes: a child that has died keeps LMDB's lock"
ADVICE = "madvise: the kernel never hears of MADV_RANDOM, and reads ahead"
LEFT_OUT = {"Liveness.AThreadThatWaitsInTheKernelIsSeen": "a vfork that makes its parent wait in the kernel",
            "Fallible.AnInputOutputErrorStopsTheProcess": ROBUST,
            "Fallible.AFailureOnAFullDiskStopsTheProcessToo": ROBUST,
            "ColdStore.RowsThatLieFarApartCostTheirOwnPages": ADVICE,
            "ColdStore.ABodyIsReadAtOnceAndNothingBehindIt": ADVICE,
            "TextIndex.huge_and_hostile_mail_is_left_out_and_still_found": "speed: a search of one mail has a time limit"}


def libraries() -> list[str]:
    """The -dev packages of a native build."""
    with open(INSTALL_DEPS) as f:
        [names] = re.findall(r"build_pkgs=\((.*?)\)", f.read(), re.S)
    return [name for name in names.split() if name.endswith("-dev")] + ["libgtest-dev", "libc6-dev", "libstdc++6"]


def make_links_relative(root: str) -> None:
    """Else they would lead to this machine's libraries."""
    for folder, _, names in os.walk(root):
        for link in (os.path.join(folder, name) for name in names):
            if os.path.islink(link) and os.path.isabs(target := os.readlink(link)):
                os.remove(link)
                os.symlink(os.path.relpath(root + target, folder), link)


def make_sysroot() -> None:
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
    releases, packages = [suite], libraries()
    if suite == "bookworm":  # as in install_deps.sh
        releases.append("bookworm-backports")
        packages = [name for name in packages if name != "libraft-dev"] + ["libraft-dev/bookworm-backports", "libraft0/bookworm-backports"]
    os.makedirs(os.path.dirname(SYSROOT), exist_ok=True)
    with tempfile.TemporaryDirectory(dir=os.path.dirname(SYSROOT)) as scratch:
        apt = unpacked.apt_of(releases, scratch, "arm64")
        subprocess.run([*apt, "install", "-qq", "--download-only", "--no-install-recommends", *packages], check=True, timeout=1200)
        root = scratch + "/root"
        for package in glob.glob(scratch + "/cache/archives/*.deb"):
            subprocess.run(["dpkg-deb", "--extract", package, root], check=True)
        # qemu prefers each path that the sysroot has to the machine's, so it keeps only libraries and headers.
        subprocess.run(["rm", "-rf", "etc", "var", "bin", "sbin", "usr/bin", "usr/sbin"], cwd=root, check=True)
        if not os.path.exists(root + "/lib"):  # Debian 13
            os.symlink("usr/lib", root + "/lib")
        shutil.copy("/etc/os-release", root + "/usr/lib")  # it tells CMake whether raft is linked in
        make_links_relative(root)
        os.rename(root, SYSROOT)


def configure() -> None:
    """With little optimisation, since the build takes longer than the tests."""
    subprocess.run(["cmake", "-S", ROOT, "-B", BUILD, "-G", "Ninja", "--toolchain", HERE + "/toolchain.cmake", "--log-level=WARNING", "-DPB_MICRO=OFF",
                    "-DPB_WERROR=OFF",  # Warnings are errors only in the builds by GCC.
                    "-DCMAKE_BUILD_TYPE=Plain", "-DCMAKE_C_FLAGS=-Og -pipe", "-DCMAKE_CXX_FLAGS=-O0 -pipe"], check=True)


def unit_tests() -> list[str]:
    folders = {os.path.dirname(path) for part in ("proto", "storage") for path in glob.glob(f"{part}/**/*_test.cc", root_dir=ROOT + "/tests/unit", recursive=True)}
    return sorted("unit_" + folder.replace("/", "_") for folder in folders)


def emulated(program: str) -> str:
    """A script that runs the program under qemu."""
    path = f"{BUILD}/{os.path.basename(program)}.sh"
    with open(path, "w") as f:
        f.write(f'#!/bin/sh\nulimit -S -f {FILE_BLOCKS}\nexec {shlex.join(["qemu-aarch64", "-R", ADDRESS_SPACE, "-L", SYSROOT, program])} "$@"\n')
    os.chmod(path, 0o755)
    return path


def passes(test: str, jobs: int) -> bool:
    target = "pillarbox" if test == FIRST_MAIL else test
    environment = dict(os.environ, PYTHONPATH=SUPPORT)
    if test == FIRST_MAIL:
        environment["PB_BIN"] = emulated(BUILD + "/program/pillarbox")
        command = [sys.executable, HERE + "/first_mail.py"]
    else:
        command = [emulated(f"{BUILD}/tests/{test}"), "--gtest_brief=1", "--gtest_filter=-" + ":".join(LEFT_OUT)]
    with open(f"{BUILD}/{test}.log", "w") as log:
        steps = (["ninja", "-C", BUILD, f"-j{jobs}", target], ["timeout", str(TEST_S), *command])
        passed = all(subprocess.run(step, cwd=ROOT, env=environment, stdout=log, stderr=log).returncode == 0 for step in steps)
    print(f"{test}: passed" if passed else f"{test}: FAILED, see {log.name}", flush=True)
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="of the build")
    parser.add_argument("tests", nargs="*", default=[FIRST_MAIL, *unit_tests()], help="first_mail, or unit_FOLDER; by default all of proto and storage")
    options = parser.parse_args()
    subprocess.run([INSTALL_DEPS, "arm64"], check=True)
    if not os.path.isdir(SYSROOT):
        make_sysroot()
    configure()
    results = [passes(test, options.jobs) for test in options.tests]
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
