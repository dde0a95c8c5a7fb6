#!/usr/bin/env python3
"""Prints a release's bill of materials as CycloneDX 1.5: sbom.py VERSION BUILD IMAGE-ROOT RELEASE-FOLDER. release.sh runs it.

It lists the Debian packages that own what the linker put into the programs, what the loader loads for them, and the image's files.
If IMAGE-ROOT does not exist, the document describes no image."""

import datetime
import functools
import hashlib
import json
import os
import platform
import re
import shlex
import subprocess
import sys
import urllib.parse
import uuid
from collections.abc import Iterable
from pathlib import Path
from typing import Any

PROGRAMS = ("pillarbox", "pillarbox-ldap")
OUR_LICENSE = [{"license": {"id": "Apache-2.0"}}]
# Debian's short names that have an SPDX identifier, in lower case. The GNU licences follow a rule.
SPDX = {name.lower(): name for name in ("Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "BSD-4-Clause", "CC0-1.0", "ISC", "MIT", "MPL-2.0", "OpenSSL", "Zlib")}
SPDX |= {"expat": "MIT", "cc0": "CC0-1.0", "openldap-2.8": "OLDAP-2.8", "python-2.0": "Python-2.0"}
# The main licence of the sources whose copyright file is free text, by their names without a version.
FREE_TEXT = {"c-ares": "MIT", "gcc": "GPL-3+ with GCC Runtime Library exception", "glibc": "LGPL-2.1+", "gnutls": "LGPL-2.1+", "libgcrypt": "LGPL-2.1+",
             "libtasn": "LGPL-2.1+", "libxcrypt": "LGPL-2.1+", "python": "Python-2.0"}

Json = dict[str, Any]


def output(*argv: str | Path) -> str:
    return subprocess.run(argv, stdout=subprocess.PIPE, text=True, check=True).stdout


# --- which packages ---

@functools.cache
def owners() -> dict[str, str]:
    """{path: package}. dpkg knows a file by one of /lib and /usr/lib, so the paths have no /usr."""
    lines = (line.partition(": ") for line in output("dpkg-query", "--search", "/*").splitlines())
    return {path.removeprefix("/usr"): package for package, _, path in lines if " " not in package}


def owner(path: str) -> str | None:
    """A separately installed GCC may have pointed Debian's link at its own C++ library. In that case, returns the package of the link."""
    return owners().get(os.path.realpath(path).removeprefix("/usr")) or owners().get(path.removeprefix("/usr"))


def packages_of(libraries: Iterable[str]) -> set[str]:
    return {owner(path) or sys.exit(f"sbom: no Debian package owns {path}, so its version is unknown") for path in libraries}


def linked(build: Path, program: str) -> set[str]:
    """The linker's command names the build's own archives by relative paths."""
    words = shlex.split(output("ninja", "-C", build, "-t", "commands", "-s", "program/" + program))
    return packages_of(word for word in words if word.startswith("/") and word.endswith(".a"))


def loaded(build: Path, program: str) -> set[str]:
    """The loader's cache may prefer the runtime libraries of a separately installed GCC. An installed package loads Debian's."""
    listing = output("env", f"LD_LIBRARY_PATH=/lib/{platform.machine()}-linux-gnu", "ldd", build / "program" / program)
    return packages_of(re.findall(r"(?m)(?:=> |^\s)(/\S+) \(0x", listing))


def is_code(path: Path) -> bool:
    with path.open("rb") as f:
        return f.read(4) == b"\x7fELF"


def copied(image: Path) -> set[str]:
    """collect.sh keeps the paths of what it copies. It writes /etc itself, with the certificates of ca-certificates."""
    files = {"/" + str(path.relative_to(image)): path for path in image.rglob("*") if path.is_file() and path.name not in PROGRAMS}
    data = {owner(name) or "" for name in files if not name.startswith(("/etc/", "/usr/share/doc/"))} - {""}
    return packages_of(name for name, path in files.items() if is_code(path)) | data | {"ca-certificates"}


# --- what is said of each ---

def license_of(name: str) -> Json:
    if gnu := re.fullmatch(r"(L?GPL|GFDL)-(\d)(\.\d)?(\+?)", name):
        return {"id": f"{gnu[1]}-{gnu[2]}{gnu[3] or '.0'}-{'or-later' if gnu[4] else 'only'}"}
    return {"id": SPDX[name.lower()]} if name.lower() in SPDX else {"name": name}


def license_names(package: str, source: str) -> set[str]:
    """Those of all upstream files in Debian's copyright file."""
    path = Path("/usr/share/doc", package, "copyright")
    text = path.read_text(errors="replace")
    if not text.startswith("Format:"):
        return {FREE_TEXT.get(source.rstrip("0123456789.-"), f"see {path}")}
    upstream = (stanza for stanza in re.split(r"\n\s*\n", text) if re.search(r"(?m)^Files:\s+(?!debian/)\S", stanza))
    return {name for stanza in upstream for line in re.findall(r"(?m)^License: *(.*\S)", stanza) for name in re.split(r",? +(?:and|or) +", line)}


def licenses(package: str, source: str) -> list[Json]:
    found = {json.dumps(license_of(name)) for name in license_names(package, source)}
    return [{"license": json.loads(one)} for one in sorted(found)]


@functools.cache
def library(package: str) -> Json:
    fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}"
    name, version, architecture, source, source_version = output("dpkg-query", "--show", "--showformat", fields, package).split()
    distro = "debian-" + platform.freedesktop_os_release()["VERSION_ID"]
    qualifiers = urllib.parse.urlencode({"arch": architecture, "distro": distro, "upstream": f"{source}@{source_version}"})
    purl = f"pkg:deb/debian/{urllib.parse.quote(name)}@{urllib.parse.quote(version, safe=':')}?{qualifiers}"
    return {"type": "library", "bom-ref": purl, "name": name, "version": version, "purl": purl, "supplier": {"name": "Debian"},
            "licenses": licenses(name, source)}


def use_of(package: str, uses: dict[str, set[str]]) -> list[Json]:
    return [{"name": "pillarbox:use", "value": use} for use, packages in uses.items() if package in packages]


def artefact(path: Path, version: str) -> Json:
    return {"type": "container" if path.suffix == ".tar" else "application", "bom-ref": path.name, "name": path.name, "version": version,
            "licenses": OUR_LICENSE, "hashes": [{"alg": "SHA-256", "content": hashlib.sha256(path.read_bytes()).hexdigest()}]}


def document(version: str, build: Path, image: Path, release: Path) -> Json:
    static = {program: linked(build, program) for program in PROGRAMS}
    shared = {program: loaded(build, program) for program in PROGRAMS}
    in_image = copied(image) if image.exists() else set()
    uses = {**{f"linked into {p}": static[p] for p in PROGRAMS}, **{f"loaded by {p}": shared[p] for p in PROGRAMS}, "in the image": in_image}
    needs = {**{p: static[p] | shared[p] for p in PROGRAMS}, "pillarbox-image": in_image.union(*static.values())}
    files = sorted(release.iterdir())
    libraries = [library(package) | {"properties": use_of(package, uses)} for package in sorted(set().union(*uses.values()))]
    edges = {path.name: sorted(library(package)["purl"] for package in needs.get(path.name.partition("_")[0], ())) for path in files}
    components = [artefact(path, version) for path in files] + libraries
    time = datetime.datetime.fromtimestamp(int(os.environ["SOURCE_DATE_EPOCH"]), datetime.timezone.utc)
    return {
        "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "serialNumber": uuid.uuid5(uuid.NAMESPACE_OID, json.dumps(components)).urn,
        "metadata": {"timestamp": time.isoformat(),
                     "component": {"type": "application", "bom-ref": "pillarbox", "name": "pillarbox", "version": version, "licenses": OUR_LICENSE}},
        "components": components,
        "dependencies": [{"ref": ref, "dependsOn": refs} for ref, refs in {"pillarbox": list(edges), **edges}.items()]}


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    print(json.dumps(document(sys.argv[1], *map(Path, sys.argv[2:])), indent=1))
