#!/usr/bin/env python3
"""The sender of the smtp rows: sender.py FOLDER PORT.

Writes FOLDER/unbound.conf, a resolver on that port of loopback that has the sender's records and asks nobody, and
FOLDER/signed-SIZE.eml, mail that passes SPF, DKIM and DMARC."""

import pathlib
import random
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))

import dkim_sign  # type: ignore  # noqa: E402

DOMAIN = "sender.example"
SIZES = (4096, 65536)
RECORDS = f"""
. SOA ns.example hostmaster.example 1 3600 900 604800 3600
{DOMAIN} TXT "v=spf1 include:_spf.{DOMAIN} -all"
_spf.{DOMAIN} TXT "v=spf1 ip4:192.0.2.0/24 ip6:2001:db8::/32 ip4:127.0.0.0/8 -all"
1.0.0.127.in-addr.arpa PTR out.{DOMAIN}
out.{DOMAIN} A 127.0.0.1
_dmarc.{DOMAIN} TXT "v=DMARC1; p=reject; rua=mailto:reports@{DOMAIN}"
"""
UNBOUND = """server:
  directory: "{folder}"
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  interface: 127.0.0.1@{port}
  do-ip6: no
  module-config: "iterator"
  local-zone: "." static
  local-zone: "127.in-addr.arpa." nodefault
"""
HEADER = f"""From: "The Sender" <news@{DOMAIN}>
To: "A. Recipient" <user@example.test>
Subject: the report of the week
Date: Tue, 14 May 2024 09:41:20 +0200
Message-ID: <20240514.load@{DOMAIN}>
MIME-Version: 1.0
Content-Type: text/plain; charset=utf-8

"""
SIGNATURE_BYTES = 600


def text(size: int) -> bytes:
    words = [w for w in pathlib.Path("/usr/share/dict/words").read_text().split() if w.isascii()]
    chance = random.Random(size)
    message = HEADER.replace("\n", "\r\n")
    while len(message) < size - SIGNATURE_BYTES:
        message += " ".join(chance.choices(words, k=8)) + "\r\n"
    return message.encode()


def main(folder: pathlib.Path, port: int) -> None:
    key = dkim_sign.Key()
    records = RECORDS.strip().splitlines() + [key.record(DOMAIN)]
    (folder / "unbound.conf").write_text(UNBOUND.format(folder=folder, port=port) + "".join(f"  local-data: '{r}'\n" for r in records))
    for size in SIZES:
        (folder / f"signed-{size}.eml").write_bytes(key.sign(text(size), DOMAIN))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), int(sys.argv[2]))
