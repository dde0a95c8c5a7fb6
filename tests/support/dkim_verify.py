"""Verifies DKIM signatures and ARC chains with dkimpy, against given records instead of DNS. Debian installs dkimpy for its own Python, which runs this file."""

import json
import re
import shlex
import subprocess
import sys
import unittest
from typing import Any

SYSTEM_PYTHON = "/usr/bin/python3"
SKIP = 77


def keys_of(zone: str) -> dict[str, str]:
    """The DKIM records of a zone file."""
    lines = [shlex.split(line) for line in zone.splitlines() if re.match(r"\S+\._domainkey\.", line)]
    return {words[0].rstrip("."): "".join(words[words.index("TXT") + 1:]) for words in lines}


def verify(messages: list[bytes], records: dict[str, str]) -> list[list[str]]:
    """For each message the names of the keys whose signatures hold, from the top. A header that dkimpy cannot read gives ["malformed"]."""
    return _ask("dkim", messages, records)


def chains(messages: list[bytes], records: dict[str, str]) -> list[str]:
    """For each message "none", "pass" or "fail"; or "ended" if its newest set holds and says cv=fail."""
    return _ask("arc", messages, records)


def _ask(what: str, messages: list[bytes], records: dict[str, str]) -> Any:
    job = json.dumps([what, [m.decode("latin-1") for m in messages], records])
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


def _chain(message: bytes, records: dict[str, str]) -> str:
    status, sets, _ = dkim.arc_verify(message, dnsfunc=lambda name, timeout: records.get(name.decode().rstrip("."), "").encode())
    if sets and sets[0]["cv"] == b"fail" and sets[0]["as-valid"] and sets[0]["ams-valid"]:
        return "ended"
    return (status or b"fail").decode()


if __name__ == "__main__":
    try:
        import dkim
        import nacl  # noqa: F401 (dkimpy needs it for Ed25519)
    except ImportError:
        sys.exit(SKIP)
    kind, texts, published = json.load(sys.stdin)
    json.dump([{"dkim": _passing, "arc": _chain}[kind](text.encode("latin-1"), published) for text in texts], sys.stdout)
