#!/usr/bin/env python3
"""All three CAs of a cluster are rotated by the steps of deploy/docs/operating/cluster.md, under load: nodes_rotate.py.

The last step ends every connection between the processes at nearly the same time, the nodes' own links too. Nothing may be refused, lost or doubled."""
# Covers: proto/tls deploy/scripts

import pathlib
import subprocess

import pillarbox
from nodes_rig import Cluster, Rig
from polling import eventually

PROCESSES = 5
CAS = [f"{kind}-ca.pem" for kind in ("node", "frontend", "operator")]


def logged(c: Cluster, text: str) -> list[int]:
    return [log.read_text(errors="replace").count(text) for log in sorted(pathlib.Path(c.dir).glob("*/log"))]


def install(c: Cluster, files: dict[str, bytes]) -> None:
    """Waits until each process has read its part."""
    before = logged(c, '"event":"tls.changed"')
    for name, content in files.items():
        pathlib.Path(c.dir, "certs", name).write_bytes(content)
    eventually(lambda: sum(now > then for now, then in zip(logged(c, '"event":"tls.changed"'), before)) == PROCESSES, "all to read the files")


def play(rig: Rig) -> None:
    old, new = pathlib.Path(rig.cluster.dir, "certs"), pathlib.Path(rig.cluster.folder, "new")
    subprocess.run([f"{pillarbox.ROOT}/deploy/scripts/make_certs.sh", new, "--frontends", "2"], check=True, capture_output=True, timeout=60)

    def remove_the_old_cas(c: Cluster) -> None:
        install(c, {name: (new / name).read_bytes() for name in CAS})
        eventually(lambda: any(logged(c, "the CA of the other side was removed")), "the old connections to end")

    rig.round("both CAs are trusted", lambda c: install(c, {name: (old / name).read_bytes() + (new / name).read_bytes() for name in CAS}))
    rig.round("all certificates are new", lambda c: install(c, {file.name: file.read_bytes() for file in new.glob("*-[0-9].*")}))
    rig.round("the old CAs are removed", remove_the_old_cas)


if __name__ == "__main__":
    Rig(3, ["cluster.ca_grace=0 s"]).run(play)
