"""The messages that tests send: the corpus of tests/data/mail, and made ones."""

import os
import random
import re

from pillarbox import ROOT

CORPUS = os.path.join(ROOT, "tests", "data", "mail")
DELIVERY_FIELDS = rb"X-Original-To: [^\r\n]+\r\nDelivered-To: [^\r\n]+\r\n"


def corpus():
    """(name, octets) of every message file, in order of name; licences and lists are not messages."""
    out = []
    for base, _, files in sorted(os.walk(CORPUS)):
        for name in sorted(files):
            if name.endswith(".eml"):
                path = os.path.join(base, name)
                with open(path, "rb") as f:
                    out.append((os.path.relpath(path, CORPUS), f.read()))
    return out


def crlf(octets):
    """With CRLF line ends, the last line too: what SMTP can carry."""
    text = re.sub(rb"\r\n|\r|\n", b"\r\n", octets)
    return text if text.endswith(b"\r\n") else text + b"\r\n"


def made(number, size=600, marker="m", author="sender@example.test"):
    """A message that says which one it is, of about `size` octets."""
    head = (f"From: {author}\r\nTo: user@example.test\r\nSubject: {marker} {number}\r\n"
            f"Message-ID: <{marker}.{number}@example.test>\r\nDate: Fri, 20 Nov 2026 10:00:00 +0000\r\n"
            f"X-Marker: {marker}-{number}\r\n\r\n")
    line = f"{marker} {number} " + "x" * 60 + "\r\n"
    body = line * max(1, (size - len(head)) // len(line))
    return (head + body).encode()


def dense(number: int, size: int, marker: str = "m") -> bytes:
    """As `made`, but it does not compress: it takes its size on disk, and its runs of x can be found there."""
    rng = random.Random(number)
    lines = (b"x" * 20 + rng.randbytes(950).translate(None, b"\0\r\n") + b"\r\n" for _ in range(size // 960))
    return made(number, 0, marker) + b"".join(lines)


def delivery_fields(original_to: str, delivered_to: str | None = None) -> bytes:
    """Returns the fields that a delivered copy has below its Return-Path."""
    return f"X-Original-To: {original_to}\r\nDelivered-To: {delivered_to or original_to}\r\n".encode()


def without_trace(octets):
    """A delivered message without the Return-Path and Received fields that the delivery put before it: only those at the
    top, so that a message's own stay. (How many were put there is the caller's to say: see strip_trace.)"""
    return strip_trace(octets, 2)


def strip_trace(octets, fields):
    """Our delivery fields and Authentication-Results, right below Return-Path, are removed too and are not counted."""
    rest = re.sub(rb"\A(Return-Path:[^\r\n]*\r\n)" + DELIVERY_FIELDS, rb"\1", octets)
    rest = re.sub(rb"\A(Return-Path:[^\r\n]*\r\n)Authentication-Results:[^\r\n]*\r\n(?:\t[^\r\n]*\r\n)*", rb"\1", rest)
    for _ in range(fields):
        m = re.match(rb"(?i)(return-path|received|delivered-to):[^\r\n]*\r\n(?:[ \t][^\r\n]*\r\n)*", rest)
        if not m:
            break
        rest = rest[m.end():]
    return rest
