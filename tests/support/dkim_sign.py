"""Another site's DKIM key, which signs and seals with dkimpy. Debian installs dkimpy for its own Python, which runs this file."""

import base64
import json
import subprocess
import sys
import unittest

SYSTEM_PYTHON = "/usr/bin/python3"
SKIP = 77
SELECTOR = "k1"


def _openssl(*argv: str, octets: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *argv], input=octets, capture_output=True, check=True, timeout=60).stdout


class Key:
    """RSA with 2,048 bits. It serves any domain that publishes it."""

    def __init__(self) -> None:
        self._private = _openssl("genrsa", "-traditional", "2048")
        self._public = base64.b64encode(_openssl("rsa", "-pubout", "-outform", "DER", octets=self._private)).decode()

    def record(self, domain: str) -> str:
        """A line of a zone file."""
        return f'{SELECTOR}._domainkey.{domain} TXT "v=DKIM1; k=rsa; p={self._public[:200]}" "{self._public[200:]}"'

    def sign(self, message: bytes, domain: str, also: tuple[str, ...] = ()) -> bytes:
        """also: fields to sign besides From, To and Subject."""
        return self._run("sign", message, domain, ["from", "to", "subject", *also]) + message

    def seal(self, message: bytes, domain: str, results: str) -> bytes:
        """The first ARC set, which says that the domain found these results."""
        message = f"Authentication-Results: {domain}; {results}\r\n".encode() + message
        return self._run("seal", message, domain, ["from", "to", "subject"]) + message

    def _run(self, what: str, message: bytes, domain: str, fields: list[str]) -> bytes:
        job = json.dumps([what, message.decode("latin-1"), domain, fields, self._private.decode()])
        result = subprocess.run([SYSTEM_PYTHON, "-I", __file__], input=job.encode(), capture_output=True, timeout=200)
        if result.returncode == SKIP:
            raise unittest.SkipTest("python3-dkim or python3-authres is not installed")
        if result.returncode != 0:
            raise AssertionError(result.stderr.decode())
        return result.stdout


def _fields(what: str, text: str, domain: str, names: list[str], private: str) -> bytes:
    arguments = (text.encode("latin-1"), SELECTOR.encode(), domain.encode(), private.encode())
    signed = [name.encode() for name in names]
    if what == "seal":
        return b"".join(dkim.arc_sign(*arguments, domain.encode(), include_headers=signed))
    return dkim.sign(*arguments, canonicalize=(b"relaxed", b"relaxed"), include_headers=signed)


if __name__ == "__main__":
    try:
        import authres  # noqa: F401 (dkimpy needs it to seal)
        import dkim
    except ImportError:
        sys.exit(SKIP)
    sys.stdout.buffer.write(_fields(*json.load(sys.stdin)))
