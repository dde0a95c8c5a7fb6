#!/usr/bin/env python3
"""Makes a pair of dictionaries from the texts of this folder: make.py BODY-FILE RECORD-FILE.

The build does not run this. The dictionaries that were released are files of the tree and never change, whatever this script or
another version of zstd would write today. A better pair gets a new number (../README.md).

The dictionary for records is record.txt. The one for bodies is the other texts, behind the statistics that zstd draws from sample
mails, which are put together from the same texts at random.

In the texts an empty line ends a block of lines that belong together, and "## " begins a comment. \\t is a tab, \\s a space, \\e an
empty line, and \\c joins two lines. «kind» is a value that differs from mail to mail: see Writer.value.
"""

import ctypes
import random
import re
import string
import sys
import textwrap
from pathlib import Path

HERE = Path(__file__).resolve().parent
# A match is the cheaper the nearer it lies to the dictionary's end, so what most mails have comes last.
BODY_TEXTS = ["languages", "services", "markup", "english", "header"]
SAMPLES = 4000
ZSTD_LEVEL = 3
# The format asks for an id, which frames leave out. Those from 32,768 on are free for private use.
ZSTD_ID = 32769

VALUE = re.compile("«([a-zA-Z]+)([0-9]*)»")
ALPHABETS = {"n": string.digits, "hex": "0123456789abcdef", "HEX": "0123456789ABCDEF", "b": string.ascii_letters + string.digits + "+/"}
DAYS = "Mon Tue Wed Thu Fri Sat Sun".split()
MONTHS = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split()
ZONES = ["+0000", "+0100", "+0200", "+0800", "-0400", "-0500", "-0700", "-0800"]
ENDINGS = [".com", ".org", ".com", ".net", ".org", ".de"]


def blocks(name: str) -> list[str]:
    text = re.sub("(?m)^## .*\n", "", (HERE / f"{name}.txt").read_text(encoding="utf-8"))
    found = [block + "\n" for block in text.strip("\n").split("\n\n")]
    for notation, meaning in (("\\t", "\t"), ("\\s", " "), ("\\e", ""), ("\\c\n", "")):
        found = [block.replace(notation, meaning) for block in found]
    return found


def octets(text: str) -> bytes:
    return text.replace("\n", "\r\n").encode()


class Writer:
    """Writes the dictionary's own text, and sample mails."""

    def __init__(self) -> None:
        self.random = random.Random(1)
        self.texts = {name: blocks(name) for name in BODY_TEXTS}
        self.english = "".join(self.texts["english"]).split()
        self.topic: list[str] = []

    def new_word(self) -> str:
        """A word that sounds English and is in no dictionary, as names and technical terms are."""
        first, second = self.random.sample(self.english, 2)
        return re.sub("[^a-z]", "", first[:3] + second[-3:]) or "mail"

    def words(self, count: int) -> str:
        """Single words and short runs of the dictionary, and words of the mail's own topic."""
        found: list[str] = []
        while len(found) < count:
            at = self.random.randrange(self.random.choice([0, len(self.english) * 2 // 5]), len(self.english))
            found += self.random.choice([self.english[at:at + 1], self.english[at:at + 2], [self.random.choice(self.topic)]])
            found[-1] += self.random.choice([""] * 12 + [",", "."])
        return " ".join(found)

    def day(self) -> str:
        return f"{self.random.choice(DAYS)}, {self.random.randint(1, 28)} {self.random.choice(MONTHS)} 202{self.random.randint(5, 9)}"

    def value(self, kind: str, length: int) -> str:
        pick, number = self.random.choice, self.random.randrange
        if kind in ALPHABETS:
            return "".join(self.random.choices(ALPHABETS[kind], k=length))
        return self.fill({
            "word": lambda: pick(self.topic),
            "words": lambda: self.words(number(3, 10)),
            "list": lambda: self.topic[0],
            "name": lambda: f"{pick(self.topic[:8]).title()} {self.new_word().title()}",
            "domain": lambda: self.topic[(i := number(4))] + ENDINGS[i],
            "host": lambda: pick(["mail.", "smtp.", "mx«n1».", "«word»."]) + "«domain»",
            "address": lambda: pick(self.topic[:8]) + "@«domain»",
            "ip": lambda: ".".join(str(number(256)) for _ in range(4)),
            "uuid": lambda: "«hex8»-«hex4»-4«hex3»-«hex4»-«hex12»",
            "epoch": lambda: "1«n9»",
            "day": self.day,
            "time": lambda: f"{number(24):02}:{number(60):02}:{number(60):02}",
            "date": lambda: "«day» «time» " + pick(ZONES),
        }[kind]())

    def fill(self, text: str) -> str:
        return VALUE.sub(lambda m: self.value(m[1], int(m[2] or 0)), text)

    def shared_part(self, kind: str) -> str:
        """What many values of a kind have in common. The rest would only take room in the dictionary."""
        if kind in ("domain", "host", "address"):
            return self.random.choice(ENDINGS)
        if kind in ("day", "date"):
            return self.day() + (" " + self.random.choice(ZONES) if kind == "date" else "")
        return ""

    def content(self) -> bytes:
        english = [block.replace("\n", " ") for block in self.texts["english"][:-1]] + self.texts["english"][-1:]
        text = "".join("".join(english if name == "english" else self.texts[name]) for name in BODY_TEXTS)
        return octets(VALUE.sub(lambda m: self.shared_part(m[1]), text))

    def some_lines(self, name: str, count: int) -> str:
        """Lines of some blocks. Real mail seldom has them just so: some are missing, and some have another word."""
        lines = [line for block in self.random.choices(self.texts[name], k=count) for line in block.splitlines(keepends=True)]
        kept = "".join(line for line in lines if self.random.random() < 0.7)
        return self.fill(re.sub("(?<= )[a-z]+", lambda m: self.new_word() if self.random.random() < 0.15 else m[0], kept))

    def paragraph(self) -> str:
        quote = self.random.choice(["", "", "> ", "> > "])
        return textwrap.indent(textwrap.fill(self.words(self.random.randrange(8, 70)), 72), quote) + "\n\n"

    def sample(self) -> bytes:
        number = self.random.randrange
        self.topic = [self.new_word() for _ in range(30)]
        header = self.some_lines("header", number(3, 9)) + self.some_lines("services", self.random.choice([0, 0, 1, 2]))
        body = "".join(self.paragraph() for _ in range(number(1, 8)))
        return octets(header + "\n" + body + self.some_lines("markup", number(2)) + self.some_lines("languages", number(10) // 9))


def zstd_dictionary(content: bytes, samples: list[bytes]) -> bytes:
    class Parameters(ctypes.Structure):
        _fields_ = [("compressionLevel", ctypes.c_int), ("notificationLevel", ctypes.c_uint), ("dictID", ctypes.c_uint)]

    finalize = ctypes.CDLL("libzstd.so.1").ZDICT_finalizeDictionary
    finalize.restype = ctypes.c_ssize_t
    out = ctypes.create_string_buffer(len(content) + 1024)
    sizes = (ctypes.c_size_t * len(samples))(*map(len, samples))
    length = finalize(out, ctypes.c_size_t(len(out)), content, ctypes.c_size_t(len(content)), b"".join(samples), sizes, len(samples),
                      Parameters(ZSTD_LEVEL, 0, ZSTD_ID))
    if length < 0:
        sys.exit(f"make.py: ZDICT_finalizeDictionary failed with error {-length}")
    return out.raw[:length]


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    writer = Writer()
    Path(sys.argv[1]).write_bytes(zstd_dictionary(writer.content(), [writer.sample() for _ in range(SAMPLES)]))
    Path(sys.argv[2]).write_bytes(octets("".join(blocks("record"))))


if __name__ == "__main__":
    main()
