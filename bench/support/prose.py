"""Text with the vocabulary of real languages, made from Debian's fortunes and its American word list.

A text is a chain of short runs of words from random places of the fortunes, so words, pairs of words and letters are as frequent
as in the language. English text also has a topic: a few words of the word list that it repeats. They give the vocabulary its long
tail, by Zipf's law. The same versions of these packages and the same seed give the same text."""

import functools
import itertools
import random
import re
from pathlib import Path

FORTUNES = Path("/usr/share/games/fortunes")
WORD_LIST = Path("/usr/share/dict/american-english")
# language: (its files below FORTUNES, what a word is, what stands between two words)
LANGUAGES = {
    "en": ("*.dat", r"(?<!\S)[A-Za-z][a-z]*(?:'[a-z]+)?[,.?]?(?!\S)", " "),
    "de": ("de/*.dat", r"(?<!\S)[A-Za-zÄÖÜäöü][a-zäöüß]+[,.?]?(?!\S)", " "),
    "ru": ("ru/*.dat", r"(?<!\S)[А-Яа-я][а-я]*[,.?]?(?!\S)", " "),
    "zh": ("chinese.dat", r"[\u4e00-\u9fa5][，。]?", ""),
}
CHINESE_FILES = ("chinese", "song100", "tang300")  # They lie among the English ones.


def read(path: Path) -> str:
    if not path.exists():
        raise SystemExit(f"{path} is missing: run deploy/scripts/install_deps.sh bench")
    return path.read_text(encoding="utf-8", errors="replace")


@functools.cache
def running_words(language: str) -> list[str]:
    pattern, word, _ = LANGUAGES[language]
    files = [f.with_suffix("") for f in sorted(FORTUNES.glob(pattern))] or [FORTUNES / pattern]
    if language == "en":
        files = [f for f in files if f.name not in CHINESE_FILES]
    return re.findall(word, "\n".join(read(f) for f in files))


@functools.cache
def names() -> list[str]:
    return re.findall(r"^[A-Z][a-z]{2,}$", read(WORD_LIST), re.M)


@functools.cache
def rare_words() -> tuple[list[str], list[float]]:
    """The word list in a fixed random order, and the sums of its weights. The first thousand ranks are left to the fortunes."""
    words = re.findall(r"^[a-z]{4,}$", read(WORD_LIST), re.M)
    random.Random(0).shuffle(words)
    return words, list(itertools.accumulate(1 / (1000 + rank) for rank in range(len(words))))


class Prose:
    """What one author writes in one message."""

    def __init__(self, rng: random.Random, language: str) -> None:
        self.rng = rng
        self.source = running_words(language)
        self.space = LANGUAGES[language][2]
        words, weights = rare_words()
        self.topic = rng.choices(words, cum_weights=weights, k=4) if language == "en" else []

    def words(self, count: int) -> list[str]:
        out: list[str] = []
        draw = self.rng.random
        while len(out) < count:
            at = int(draw() * len(self.source))
            out += self.source[at:at + 2 + int(draw() * 4)]
            if self.topic and draw() < 0.12:
                out.append(self.rng.choice(self.topic))
        return out[:count]

    def title(self) -> str:
        text = self.space.join(word.rstrip(",.?") for word in self.words(self.rng.randint(3, 7)))
        return text[0].upper() + text[1:]

    def paragraph(self, count: int) -> str:
        """So many words, in lines of at most 72 columns."""
        text = self.space.join(self.words(count))
        return "\n".join(re.findall(r"(\S.{0,71})(?: |$)" if self.space else ".{1,36}", text))
