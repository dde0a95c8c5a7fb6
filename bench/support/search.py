#!/usr/bin/env python3
"""The steps of the rows that search text.

  search.py words FOLDER                              prints the words of each row, and in how many messages they stand
  search.py append PORT USER FOLDER                   puts the folder's mail into the user's INBOX
  search.py measure PORT USER WORDS ROW SECONDS CGROUP  searches for one word after the other, and prints a result as the load program does
"""

import email
import email.header
import json
import random
import re
import statistics
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import mailio

WORDS_A_ROW = 40
REPEATS = 5  # of a row with one word
# The least and the greatest share of the messages in which a row's words stand.
SHARES = {"1in10000": (0.00005, 0.00015), "1in1000": (0.0007, 0.0013), "1in100": (0.007, 0.01)}
COMMON_SHARE = 0.3
SHORT_WORDS = {"2chars": "ox", "1char": "q"}


class Hits(NamedTuple):
    word: str
    text: int
    body: int


class Texts:
    """The decoded header and body of each message of one part, read by Python's parser, which no server shares.

    Case is folded letter by letter, as the servers do it: "ss" is not found in a sharp s."""

    def __init__(self, folder: Path) -> None:
        self.heads: list[str] = []
        self.bodies: list[str] = []
        for octets in mailio.octets_of(mailio.files_of(folder)):
            message = email.message_from_bytes(octets)
            body = message.get_payload(decode=True)
            assert isinstance(body, bytes), "only messages of one part can be searched"
            self.heads.append("\n".join(f"{name}: {decoded(value)}" for name, value in message.items()).lower())
            self.bodies.append(body.decode(message.get_content_charset("us-ascii")).lower())

    def hits(self, word: str) -> Hits:
        """A word is also found inside another one (RFC 9051, 6.4.4)."""
        others = [head for head, body in zip(self.heads, self.bodies) if word not in body]
        body = len(self.bodies) - len(others)
        return Hits(word, body + sum(word in head for head in others), body)


def decoded(value: str) -> str:
    return str(email.header.make_header(email.header.decode_header(value))) if "=?" in value else value


def words_within(texts: Texts, whole: Counter[str], least: int, most: int) -> Iterator[Hits]:
    candidates = sorted(word for word, count in whole.items() if least <= count <= most)
    random.Random(0).shuffle(candidates)
    return (hits for hits in map(texts.hits, candidates) if hits.text <= most)


def choose_words(folder: Path) -> dict[str, list[Hits]]:
    """Words of the messages, of any language, drawn by chance among those that are as frequent as a row asks."""
    texts = Texts(folder)
    total = len(texts.bodies)
    whole: Counter[str] = Counter()
    for body in texts.bodies:
        whole.update(set(re.findall(r"\b[^\W\d_]{3,20}\b", body)))
    rows = {}
    for name, shares in SHARES.items():
        least, most = (max(1, round(share * total)) for share in shares)
        rows[name] = [hits for _, hits in zip(range(WORDS_A_ROW), words_within(texts, whole, least, most))]
    common = min(whole, key=lambda word: (abs(whole[word] - COMMON_SHARE * total), word))
    return rows | {name: [texts.hits(word)] * REPEATS for name, word in {"common": common, **SHORT_WORDS}.items()}


def cpu_us(cgroup: Path) -> float:
    if (cgroup / "cpuacct.usage").exists():
        return int((cgroup / "cpuacct.usage").read_text()) / 1000
    return int((cgroup / "cpu.stat").read_text().split()[1])


def search(imap: mailio.Imap, key: str, word: str) -> tuple[float, int]:
    """Milliseconds and hits."""
    octets = word.encode()
    begun = time.perf_counter()
    lines = imap.command(b"SEARCH CHARSET UTF-8 %s {%d+}\r\n%s" % (key.upper().encode(), len(octets), octets))
    ms = (time.perf_counter() - begun) * 1000
    return ms, sum(len(line.split()) - 2 for line in lines if line.startswith(b"* SEARCH"))


def measure(imap: mailio.Imap, key: str, words: list[Hits], seconds: float, server_cpu_us: Callable[[], float]) -> dict[str, object]:
    """Each word once, as far as the time allows. `wrong` has the words with other hits than the messages have."""
    times, wrong = [], []
    imap.command(b"EXAMINE INBOX")
    cpu_before = server_cpu_us()
    for hits in words:
        ms, found = search(imap, key, hits.word)
        times.append(ms)
        if found != getattr(hits, key):
            wrong.append(f"{hits.word}: {found} hits, not {getattr(hits, key)}")
        if sum(times) >= seconds * 1000:
            break
    return {"ops": len(times), "ops_per_s": 1000 / statistics.mean(times), "p50_ms": statistics.median(times), "p99_ms": max(times),
            "server_cpu_us_per_op": (server_cpu_us() - cpu_before) / len(times), "wrong": wrong}


def main(step: str = "", *args: str) -> None:
    if step == "words":
        print(json.dumps(choose_words(Path(args[0]))))
    elif step == "append":
        mailio.append(int(args[0]), args[1], mailio.files_of(Path(args[2])))
    elif step == "measure":
        port, user, words_file, row, seconds, cgroup = args
        key, name = row.split("_")
        words = [Hits(*hits) for hits in json.loads(Path(words_file).read_text())[name]]
        print(json.dumps(measure(mailio.Imap(int(port), user), key, words, float(seconds), lambda: cpu_us(Path(cgroup)))))
    else:
        raise SystemExit(__doc__)


if __name__ == "__main__":
    main(*sys.argv[1:])
