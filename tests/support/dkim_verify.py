"""Verifies DKIM signatures with dkimpy, against given records instead of DNS. Debian installs dkimpy for its own Python, which runs this file."""

import json
import subprocess
import sys
import unittest

SYSTEM_PYTHON = "/usr/bin/python3"
SKIP = 77


def verify(messages: list[bytes], records: dict[str, str]) -> list[list[str]]:
    """For each message the names of the keys whose signatures hold, from the top. A header that dkimpy cannot read gives ["malformed"]."""
    job = json.dumps([[m.decode("latin-1") for m in messages], records])
    result = subprocess.run([SYSTEM_PYTHON, "-I", __file__], input=job, capture_output=True, text=True, timeout=200)
    if result.returncode == SKIP:
        raise unittest.SkipTest("python3-dkim or python3-nacl is not installed")
    if result.returncode != 0:
        raise AssertionError(result.stderr)
    return json.loads(result.stdout)


def _passing(message: bytes, records: dict[str, str]) -> list[str]:
    try:
        parsed = dkim.DKIM(message)
    except dkim.MessageFormatError:
        return ["malformed"]
    names = []
    for index in range(sum(name.lower() == b"dkim-signature" for name, _ in parsed.headers)):
        try:
            if parsed.verify(index, dnsfunc=lambda name, timeout: records.get(name.decode().rstrip("."), "").encode()):
                names.append(f"{parsed.selector.decode()}._domainkey.{parsed.domain.decode()}")
        except dkim.DKIMException:
            pass
    return names


if __name__ == "__main__":
    try:
        import dkim
        import nacl  # noqa: F401 (dkimpy needs it for Ed25519)
    except ImportError:
        sys.exit(SKIP)
    texts, published = json.load(sys.stdin)
    json.dump([_passing(text.encode("latin-1"), published) for text in texts], sys.stdout)
