"""Prints random messages that dkimpy has signed and sealed, and what it says of each: `dkim_cases.py SEED COUNT`, by Debian's own Python.

First come the records of rsa._domainkey.a.test and ed._domainkey.a.test, a line each. Then each message follows a line "DKIM ARC BYTES".
Each is printed twice: as it was signed, and after a change that its signatures may or may not survive.
"""

import base64
import random
import subprocess
import sys

import dkim
import nacl.signing

FORMS = (b"simple", b"relaxed")
NAMES = (b"To", b"Subject", b"X-Note", b"x-note", b"CC")
WORDS = (b" ", b" ", b"  ", b"\t", b"word", b"a line of plain words, as most are", b":", b";", b"\xc3\xa4")
OCTETS = (b"\r\n", b"\r\n", b"\r\n\r\n", b" \r\n", b"\0", b"\rx", b"\x0b", b"\xff")  # dkimpy reads a lone LF as CRLF
CHANGES = ((b" ", b"  "), (b"\t", b" "), (b"word", b"ward"), (b"\r\n ", b"\r\n\t"), (b"To:", b"TO:"), (b"\r\n", b" \r\n"))


def text(rng: random.Random, pieces: tuple[bytes, ...], most: int) -> bytes:
    return b"".join(rng.choices(pieces, k=rng.randrange(most)))


def field(rng: random.Random) -> bytes:
    return rng.choice(NAMES) + b":" + text(rng, WORDS + (b"\r\n x", b"\r\n\t y"), 20) + b"\r\n"


def make_message(rng: random.Random) -> bytes:
    fields = [field(rng) for _ in range(rng.randrange(8))] + [b"From: a@a.test\r\n"]
    rng.shuffle(fields)
    return b"".join(fields) + b"\r\n" + text(rng, WORDS + OCTETS, rng.choice((3, 80))) + b"\r\n"


def changed(rng: random.Random, message: bytes) -> bytes:
    old, new = rng.choice(CHANGES)
    at = message.find(old, rng.randrange(len(message)))
    if at < 0 or message[:at].endswith(b"\r\n") and b"\r\n\r\n" not in message[:at]:
        return rng.choice((field(rng) + message, message + b"\r\n"))
    return message[:at] + new + message[at + len(old):]


def signed(rng: random.Random, message: bytes, keys: dict[bytes, bytes]) -> bytes:
    """The fields that go in front of the message."""
    names = [b"from", *rng.choices(NAMES, k=rng.randrange(8))]
    selector, algorithm = rng.choice(((b"rsa", b"rsa-sha256"), (b"ed", b"ed25519-sha256")))
    fields = dkim.sign(message, selector, b"a.test", keys[selector], signature_algorithm=algorithm, include_headers=names,
                       canonicalize=(rng.choice(FORMS), rng.choice(FORMS)))
    for hop in range(rng.randrange(4)):
        fields = b"Authentication-Results: hop%d.test; arc=%s\r\n" % (hop, b"pass" if hop else b"none") + fields
        fields = b"".join(dkim.arc_sign(fields + message, b"rsa", b"a.test", keys[b"rsa"], b"hop%d.test" % hop, include_headers=names)) + fields
    return fields


def checked(message: bytes, records: dict[bytes, bytes]) -> bytes:
    def lookup(name: bytes, timeout: int = 0) -> bytes:
        return records[name.split(b".")[0]]

    holds = dkim.verify(message, dnsfunc=lookup)
    return b"%s %s %d\n" % (b"pass" if holds else b"fail", dkim.arc_verify(message, dnsfunc=lookup)[0], len(message)) + message


def main(seed: int, count: int) -> None:
    rng = random.Random(seed)
    rsa = subprocess.run(["openssl", "genrsa", "-traditional", "1024"], capture_output=True, check=True).stdout
    public = subprocess.run(["openssl", "rsa", "-pubout", "-outform", "DER"], input=rsa, capture_output=True, check=True).stdout
    ed = nacl.signing.SigningKey(rng.randbytes(32))
    keys = {b"rsa": rsa, b"ed": base64.b64encode(bytes(ed))}
    records = {b"rsa": b"p=" + base64.b64encode(public), b"ed": b"k=ed25519; p=" + base64.b64encode(bytes(ed.verify_key))}
    sys.stdout.buffer.write(records[b"rsa"] + b"\n" + records[b"ed"] + b"\n")
    for _ in range(count):
        message = make_message(rng)
        fields = signed(rng, message, keys)
        sys.stdout.buffer.write(checked(fields + message, records) + checked(fields + changed(rng, message), records))


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]))
