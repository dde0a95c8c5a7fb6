"""What the tests of the archive share: mail with attachments, and a server whose archive lies in mocks of S3."""

import base64
import json
import random
from typing import Any

import pillarbox
import s3_mock

OLD = '"01-Feb-2020 10:00:00 +0000"'  # an internal date for APPEND


def attachment(data: bytes) -> bytes:
    """A MIME part."""
    head = b'Content-Type: application/pdf; name="figures.pdf"\r\nContent-Transfer-Encoding: base64\r\n\r\n'
    return head + base64.encodebytes(data).replace(b"\n", b"\r\n")


def letter(number: int, *sizes: int) -> bytes:
    """Part 1 is a text, then comes an attachment of random bytes for each size, and then another text. The same arguments give the same octets."""
    rng = random.Random(number)
    parts = [b"Content-Type: text/plain\r\n\r\nThe quarterly figures, number%dx.\r\n" % number, *(attachment(rng.randbytes(n)) for n in sizes),
             b"Content-Type: text/plain\r\n\r\nA postscript.\r\n"]
    head = (f"From: sender@example.org\r\nTo: user@{pillarbox.DOMAIN}\r\nSubject: letter {number}\r\nMessage-ID: <{number}@example.org>\r\n"
            "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=outer\r\n\r\n")
    return head.encode() + b"".join(b"--outer\r\n%s\r\n" % part for part in parts) + b"--outer--\r\n"


def keys(folder: str, *buckets: s3_mock.Mock) -> dict[str, str]:
    """The settings for one bucket or two, whose credentials it writes into the folder. Mail of any age is archived."""
    found = {"archive.settle": "1s", "archive.after": "0", "archive.rate": "1 GiB"}
    for name, bucket in zip(("archive.", "archive.second_"), buckets):
        found |= {f"{name}url": bucket.url("a"), f"{name}credentials_file": bucket.credentials(f"{folder}/{name}credentials")}
    return found


def packs(bucket: s3_mock.Mock) -> dict[str, bytes]:
    with bucket.lock:
        return {key: value for key, value in bucket.objects.items() if key.startswith("a/packs/")}


def status(server: pillarbox.Server) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(server.ctl("archive", "status", "--json").stdout)
    return found


def start(*buckets: s3_mock.Mock, settings: dict[str, str] | None = None) -> pillarbox.Server:
    """A running server with the domain, which has claimed the buckets. `ctl archive run` archives its mail; a restart empties its cache."""
    server = pillarbox.Server(split=False)
    server.settings.update(keys(server.folder, *buckets) | (settings or {}))
    server.start().add_domain()
    server.ctl("archive", "claim")
    return server
