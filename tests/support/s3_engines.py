"""Real S3 engines on loopback, each with one empty bucket: MinIO, Garage, SeaweedFS and Ceph.

Run as a program, this file installs the first three from conda-forge into build/s3, and unpacks Debian's Ceph into build/ceph."""

import contextlib
import glob
import http.client
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import time
import unittest
import uuid
from typing import Callable, Iterator

import certificates
import ports
import unpacked
from s3_mock import BUCKET, signature, write_credentials

CONDA, CEPH = unpacked.folder("s3"), unpacked.folder("ceph")
CONDA_PACKAGES = ["minio-server", "garage", "seaweedfs"]
CEPH_PACKAGES = ["radosgw", "ceph-mon", "ceph-osd", "ceph-base", "ceph-common", "python3-rados", "python3-ceph-argparse", "python3-prettytable", "python3-wcwidth"]
HOST, REGION = "127.0.0.1", "us-east-1"
KEY_ID, SECRET = "GK" + "01" * 12, "23" * 32  # Garage takes only this form
START_S = 300

GARAGE_CONFIG = """
metadata_dir = "{folder}/meta"
data_dir = "{folder}/data"
replication_factor = 1
rpc_bind_addr = "{host}:{ports[2]}"
rpc_public_addr = "{host}:{ports[2]}"
rpc_secret = "{secret}"
[s3_api]
s3_region = "{region}"
api_bind_addr = "{host}:{ports[0]}"
"""
CEPH_CONFIG = """
[global]
fsid = {fsid}
mon host = [v2:{host}:{ports[2]}]
public addr = {host}
cluster addr = {host}
ms bind msgr1 = false
ms bind port min = {ports[3]}
ms bind port max = {ports[15]}
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
plugin dir = {libraries}/ceph
erasure code dir = {libraries}/ceph/erasure-code
osd class dir = {libraries}/rados-classes
run dir = {folder}
crash dir = {folder}
log file = {folder}/$name.log
mon cluster log file = {folder}/cluster.log
mon data = {folder}/mon
mon data avail crit = 1
osd data = {folder}/osd
osd objectstore = memstore
osd pool default size = 1
osd pool default pg num = 4
osd pool default pgp num = 4
osd crush chooseleaf type = 0
rgw data = {folder}/rgw
rgw frontends = beast endpoint={host}:{ports[0]} {tls}
"""
HAPROXY_CONFIG = """
global
  maxconn 256
listen s3
  mode tcp
  timeout connect 60s
  timeout client 300s
  timeout server 300s
  bind {host}:{ports[1]} ssl crt {certificate}
  server engine {host}:{ports[0]}
"""


class Engine:
    """Plain HTTP is on the first of its ports, and TLS on the second. `credentials` is the path of a credentials file."""

    def __init__(self, folder: str, tls: bool) -> None:
        self.folder, self.tls, self.ports = folder, tls, ports.block()
        self.processes: list[subprocess.Popen] = []
        self.environment = {"HOME": folder, "PATH": f"{CONDA}/bin:{CEPH}/usr/bin:/usr/sbin:/usr/bin"}
        self.ca = self.certificate = self.key = ""
        if tls:
            authority = certificates.Authority(folder)
            self.ca, (self.certificate, self.key) = authority.ca, authority.issue("s3")
        self.credentials = write_credentials(f"{folder}/credentials", KEY_ID, SECRET, REGION, self.ca)

    def url(self, prefix: str) -> str:
        return f"{'https' if self.tls else 'http'}://{HOST}:{self.ports[self.tls]}/{BUCKET}/{prefix}"

    def configure(self, name: str, template: str, **values: str) -> str:
        with open(f"{self.folder}/{name}", "w") as f:
            f.write(template.format(folder=self.folder, host=HOST, ports=self.ports, **values))
        return f.name

    def start(self, *argv: str) -> None:
        with open(f"{self.folder}/engine.log", "a") as log:
            self.processes.append(subprocess.Popen(argv, cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def retry(self, attempt: Callable[[], str]) -> str:
        """Repeats a step that fails while the servers start."""
        deadline = time.monotonic() + START_S
        while True:
            try:
                return attempt()
            except (OSError, subprocess.SubprocessError, http.client.HTTPException) as error:
                if time.monotonic() > deadline or not self.processes or any(p.poll() is not None for p in self.processes):
                    with open(f"{self.folder}/engine.log", errors="replace") as log:
                        raise AssertionError(f"the engine does not start:\n{log.read()[-4000:]}") from error
            time.sleep(0.3)

    def run(self, *argv: str) -> str:
        with open(f"{self.folder}/engine.log", "a") as log:
            return self.retry(lambda: subprocess.check_output(argv, cwd=self.folder, env=self.environment, stderr=log, text=True, timeout=START_S / 2))

    def request(self, method: str, path: str, body: bytes = b"") -> str:
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope, host = f"{now[:8]}/{REGION}/s3/aws4_request", f"{HOST}:{self.ports[self.tls]}"
        fields = {"host": host, "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now}
        fields["authorization"] = (f"AWS4-HMAC-SHA256 Credential={KEY_ID}/{scope}, SignedHeaders={';'.join(fields)}, "
                                   f"Signature={signature(SECRET, scope, method, path, fields)}")
        if self.tls:
            connection = http.client.HTTPSConnection(host, timeout=60, context=ssl.create_default_context(cafile=self.ca))
        else:
            connection = http.client.HTTPConnection(host, timeout=60)
        with contextlib.closing(connection):
            connection.request(method, path, body, fields)
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300 and "BucketAlready" not in text:
            raise http.client.HTTPException(f"{method} {path}: {response.status} {text}")
        return text


def start_minio(e: Engine) -> None:
    if e.tls:
        os.mkdir(f"{e.folder}/certs")
        shutil.copy(e.certificate, f"{e.folder}/certs/public.crt")
        shutil.copy(e.key, f"{e.folder}/certs/private.key")
    e.environment.update(MINIO_ROOT_USER=KEY_ID, MINIO_ROOT_PASSWORD=SECRET, MINIO_UPDATE="off", MINIO_BROWSER="off", MINIO_CALLHOME_ENABLE="off")
    e.start("minio", "server", "--quiet", "--certs-dir", f"{e.folder}/certs", "--address", f"{HOST}:{e.ports[e.tls]}", f"{e.folder}/data")


def start_garage(e: Engine) -> None:
    if e.tls:  # Garage has none of its own
        if not shutil.which("haproxy", path=e.environment["PATH"]):
            raise unittest.SkipTest("Garage needs haproxy for TLS")
        shutil.copy(e.key, e.certificate + ".key")
        e.start("haproxy", "-db", "-f", e.configure("haproxy.cfg", HAPROXY_CONFIG, certificate=e.certificate))
    e.environment["GARAGE_CONFIG_FILE"] = e.configure("garage.toml", GARAGE_CONFIG, secret=SECRET, region=REGION)
    e.start("garage", "server")
    e.run("garage", "layout", "assign", "-z", "a", "-c", "10G", e.run("garage", "node", "id", "-q").split("@")[0])
    e.run("garage", "layout", "apply", "--version", "1")
    e.run("garage", "key", "import", "--yes", KEY_ID, SECRET)
    e.run("garage", "key", "allow", "--create-bucket", KEY_ID)


def start_seaweedfs(e: Engine) -> None:
    with open(f"{e.folder}/s3.json", "w") as f:
        json.dump({"identities": [{"name": "mail", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}]}, f)
    listeners = ["master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"]
    options = [f"-{name}={port}" for name, port in zip(listeners, e.ports[2:])]
    if e.tls:
        options += [f"-s3.cert.file={e.certificate}", f"-s3.key.file={e.key}"]
    # Without -ip it listens on the machine's outer address.
    e.start("weed", "server", f"-dir={e.folder}", f"-ip={HOST}", f"-ip.bind={HOST}", "-master.telemetry=false", "-master.volumeSizeLimitMB=256",
            "-volume.max=100", "-filer.localSocket=filer.sock", "-s3", f"-s3.port={e.ports[e.tls]}", "-s3.port.iceberg=0",
            "-s3.localSocket=s3.sock", f"-s3.config={f.name}", *options)


def start_ceph(e: Engine) -> None:
    fsid, monitor, libraries = str(uuid.uuid4()), f"v2:{HOST}:{e.ports[2]}", glob.glob(f"{CEPH}/usr/lib/*-linux-*")[0]
    tls = f"ssl_endpoint={HOST}:{e.ports[1]} ssl_certificate={e.certificate} ssl_private_key={e.key}" if e.tls else ""
    e.environment.update(CEPH_CONF=e.configure("ceph.conf", CEPH_CONFIG, fsid=fsid, libraries=libraries, tls=tls),
                         LD_LIBRARY_PATH=":".join([libraries, f"{libraries}/ceph", f"{CEPH}/usr/lib", *glob.glob(f"{CEPH}/lib/*-linux-*")]),
                         PYTHONPATH=f"{CEPH}/usr/lib/python3/dist-packages")
    for name in ("mon", "osd", "rgw"):
        os.mkdir(f"{e.folder}/{name}")
    e.run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", f"[{monitor}]", "monmap")
    e.run("ceph-mon", "-i", "a", "--mkfs", "--monmap", f"{e.folder}/monmap")
    e.start("ceph-mon", "-f", "-i", "a", "--public-bind-addr", monitor)
    e.run("ceph", "osd", "create")
    e.run("ceph-osd", "-i", "0", "--mkfs")
    e.start("ceph-osd", "-f", "-i", "0")
    e.run("radosgw-admin", "user", "create", "--uid", "mail", "--display-name", "mail", "--access-key", KEY_ID, "--secret", SECRET)
    e.start("radosgw", "-f")


# name: the program that shows that it is installed, and what starts it
ENGINES = {"minio": (f"{CONDA}/bin/minio", start_minio), "garage": (f"{CONDA}/bin/garage", start_garage),
           "seaweedfs": (f"{CONDA}/bin/weed", start_seaweedfs), "ceph": (f"{CEPH}/usr/bin/radosgw", start_ceph)}


@contextlib.contextmanager
def engine(name: str, folder: str, tls: bool = False) -> Iterator[Engine]:
    """Runs one of ENGINES, with its data and logs in a new folder below `folder`."""
    program, start = ENGINES[name]
    if not os.path.exists(program):
        raise unittest.SkipTest(f"{name} is not installed: run `python3 tests/support/s3_engines.py`")
    os.makedirs(folder, exist_ok=True)
    e = Engine(tempfile.mkdtemp(prefix=f"{name}-", dir=os.path.abspath(folder)), tls)
    try:
        start(e)
        e.retry(lambda: e.request("PUT", f"/{BUCKET}"))
        e.retry(lambda: e.request("PUT", f"/{BUCKET}/ready", b"ready"))
        e.retry(lambda: e.request("DELETE", f"/{BUCKET}/ready"))
        yield e
    finally:
        for process in e.processes:
            process.kill()
            process.wait()


def install() -> None:
    unpacked.unpack("ceph", CEPH_PACKAGES)
    if all(os.path.exists(program) for program, _ in ENGINES.values()):
        return
    if not shutil.which("micromamba"):
        print("there is no micromamba, so tests with MinIO, Garage and SeaweedFS will be skipped")
        return
    subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", CONDA, "--override-channels", "--channel", "conda-forge", *CONDA_PACKAGES],
                   check=True, timeout=1800)


if __name__ == "__main__":  # tests/run.sh does it before the long run
    install()
