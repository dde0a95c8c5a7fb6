"""The kinds of mail that bench/corpus.py makes. A message depends on its kind, the seed and its number alone."""

import base64
import binascii
import email.utils
import functools
import random
from collections.abc import Callable
from typing import NamedTuple

from prose import Prose, names

FIRST_DATE = 1_735_689_600  # the start of 2025
READER = "u0001@example.test"
MAILERS = ("Mozilla Thunderbird", "Apple Mail (2.3776.700.51)", "Microsoft Outlook 16.0", "Mutt/2.2.12", "Roundcube Webmail/1.6.5")
# (language, charset, transfer encoding): how many of a hundred messages
SCRIPTS = {("en", "us-ascii", "7bit"): 60, ("en", "utf-8", "quoted-printable"): 28, ("de", "utf-8", "quoted-printable"): 3,
           ("de", "iso-8859-1", "quoted-printable"): 2, ("ru", "utf-8", "base64"): 3, ("ru", "koi8-r", "8bit"): 1,
           ("zh", "utf-8", "base64"): 2, ("zh", "gb18030", "base64"): 1}
# (media type, ending of the name, first bytes)
FILES = (("image/jpeg", "jpg", b"\xff\xd8\xff\xe0\0\x10JFIF\0"), ("image/png", "png", b"\x89PNG\r\n\x1a\n"),
         ("application/pdf", "pdf", b"%PDF-1.7\n"), ("application/vnd.oasis.opendocument.text", "odt", b"PK\x03\x04"))


class Person(NamedTuple):
    name: str
    address: str
    domain: str
    mailer: str


@functools.cache
def person(number: int) -> Person:
    rng = random.Random(number)
    first, last, firm = rng.choices(names(), k=3)
    domain = f"{firm.lower()}.example"
    return Person(f"{first} {last}", f"{first}.{last}@{domain}".lower(), domain, rng.choice(MAILERS))


class Draft:
    """The choices that the parts of one message share. Its methods give text with bare line feeds."""

    def __init__(self, rng: random.Random, number: int) -> None:
        self.rng = rng
        self.language, self.charset, self.encoding = rng.choices(list(SCRIPTS), list(SCRIPTS.values()))[0]
        self.prose = Prose(rng, self.language)
        self.sender = self.somebody()
        self.date = email.utils.formatdate(FIRST_DATE + number * 300 + rng.randrange(300))

    def somebody(self) -> Person:
        """One of 2,000 correspondents, of whom a few write most of the mail."""
        return person(int(2000 ** self.rng.random()))

    def hex(self, count: int) -> str:
        return self.rng.randbytes(count).hex()

    def token(self, count: int) -> str:
        return base64.urlsafe_b64encode(self.rng.randbytes(count)).decode().rstrip("=")

    def signature(self, count: int) -> str:
        return base64.encodebytes(self.rng.randbytes(count)).decode().strip().replace("\n", "\n\t")

    def ip(self) -> str:
        return f"{self.rng.choice(('192.0.2', '198.51.100', '203.0.113'))}.{self.rng.randrange(1, 255)}"

    def header_text(self, text: str) -> str:
        """RFC 2047, with whole characters in each encoded word."""
        if text.isascii():
            return text
        pieces = [text[at:at + 15].encode(self.charset) for at in range(0, len(text), 15)]
        return "\n ".join(f"=?{self.charset}?B?{base64.b64encode(piece).decode()}?=" for piece in pieces)

    def received(self, source: str, target: str, more: str = "") -> str:
        return (f"Received: from {source} ({source} [{self.ip()}])\n{more}"
                f"\tby {target} with ESMTPS id {self.hex(6).upper()}\n\tfor <{READER}>; {self.date}\n")

    def head(self, earlier: int = 0) -> str:
        """The fields that every message has; `earlier` messages of its thread came before it."""
        thread = [f"<{self.hex(12)}@{self.somebody().domain}>" for _ in range(earlier)]
        fields = [f"From: {self.sender.name} <{self.sender.address}>", f"To: {READER}",
                  f"Subject: {'Re: ' if thread else ''}{self.header_text(self.prose.title())}", f"Date: {self.date}",
                  f"Message-ID: <{self.hex(12)}@{self.sender.domain}>", f"User-Agent: {self.sender.mailer}", "MIME-Version: 1.0"]
        if thread:
            fields += [f"In-Reply-To: {thread[-1]}", "References: " + "\n ".join(thread)]
        return self.received(f"mail.{self.sender.domain}", "mx.example.test") + "\n".join(fields) + "\n"

    def text_part(self, subtype: str, text: str) -> bytes:
        octets = text.encode(self.charset)
        if self.encoding == "base64":
            octets = base64.encodebytes(octets.replace(b"\n", b"\r\n"))
        elif self.encoding == "quoted-printable":
            octets = binascii.b2a_qp(octets)
        return f"Content-Type: text/{subtype}; charset={self.charset}\nContent-Transfer-Encoding: {self.encoding}\n\n".encode() + octets

    def multipart(self, subtype: str, parts: list[bytes]) -> bytes:
        boundary = f"=_{self.hex(12)}"
        start = f"--{boundary}\n".encode()
        return (f'Content-Type: multipart/{subtype};\n boundary="{boundary}"\n\n'.encode()
                + b"".join(start + part + b"\n" for part in parts) + f"--{boundary}--\n".encode())

    def note(self, quoting: bool) -> bytes:
        left = 10 + min(int(self.rng.lognormvariate(5.15, 0.65)), 3000)
        paragraphs = []
        while left > 0:
            count = min(left, self.rng.randint(15, 70))
            left -= count
            text = self.prose.paragraph(count)
            paragraphs.append("> " + text.replace("\n", "\n> ") if quoting and self.rng.random() < 0.4 else text)
        if quoting:
            paragraphs.insert(0, f"On {self.date[:16]}, {self.somebody().name} wrote:")
        return self.text_part("plain", "\n\n".join(paragraphs) + f"\n\n-- \n{self.sender.name}\nhttps://www.{self.sender.domain}/\n")


def plain(draft: Draft) -> bytes:
    """A note of one text part; half of them answer another."""
    earlier = draft.rng.choice((0, 0, 0, 1, 2, 3))
    return draft.head(earlier).encode() + draft.note(earlier > 0)


def article_html(draft: Draft, title: str, text: str, link: str) -> str:
    colour = f"#{random.Random(draft.sender.address).randbytes(3).hex()}"
    font = "font-family:Helvetica,Arial,sans-serif"
    return (f'<tr><td style="padding:{draft.rng.randrange(8, 32)}px 24px">\n'
            '<table role="presentation" width="100%" cellpadding="0" cellspacing="0" border="0"><tr><td align="left" valign="top">\n'
            f'<a href="https://news.{draft.sender.domain}/c/{draft.token(66)}"><img src="https://img.{draft.sender.domain}/'
            f'{draft.hex(16)}.jpg" width="552" alt="" style="display:block;border:0"></a>\n'
            f'<h2 style="{font};font-size:22px;line-height:28px;margin:12px 0;color:{colour}">{title}</h2>\n'
            f'<p style="{font};font-size:15px;line-height:22px;margin:0 0 12px;color:#333333">{text}</p>\n'
            f'<a href="{link}" target="_blank" style="{font};background:{colour};color:#ffffff;padding:10px 18px;'
            'text-decoration:none;border-radius:4px">Read more</a>\n</td></tr></table></td></tr>\n')


def newsletter(draft: Draft) -> bytes:
    """The same articles as text and as HTML, each with a link that tracks the reader."""
    if draft.encoding in ("7bit", "8bit"):
        draft.encoding = "quoted-printable"
    site = f"https://news.{draft.sender.domain}"
    articles = [(draft.prose.title(), draft.prose.paragraph(draft.rng.randint(70, 190)), f"{site}/c/{draft.token(66)}")
                for _ in range(draft.rng.randint(9, 17))]
    text = "".join(f"{title}\n\n{words}\n\n{link}\n\n" for title, words, link in articles)
    html = ('<!DOCTYPE html>\n<html><head><meta name="viewport" content="width=device-width, initial-scale=1">\n</head>\n'
            '<body style="margin:0;padding:0;background:#f4f4f4"><table role="presentation" align="center" width="600">\n'
            + "".join(article_html(draft, *article) for article in articles) + "</table></body></html>\n")
    head = (draft.head() + f"List-Id: <news.{draft.sender.domain}>\nList-Unsubscribe: <{site}/u/{draft.token(24)}>\n"
            "List-Unsubscribe-Post: List-Unsubscribe=One-Click\n")
    return head.encode() + draft.multipart("alternative", [draft.text_part("plain", text), draft.text_part("html", html)])


def attachment(draft: Draft) -> bytes:
    """Random bytes stand for a file that is compressed already."""
    media_type, ending, magic = draft.rng.choice(FILES)
    name = f"{draft.rng.choice(names())}-{draft.rng.randrange(1000)}.{ending}"
    content = magic + draft.rng.randbytes(min(int(draft.rng.lognormvariate(10.9, 0.9)), 2_000_000))
    return (f'Content-Type: {media_type}; name="{name}"\nContent-Disposition: attachment; filename="{name}"\n'
            "Content-Transfer-Encoding: base64\n\n").encode() + base64.encodebytes(content)


def attach(draft: Draft) -> bytes:
    """A note with one to three files."""
    files = [attachment(draft) for _ in range(draft.rng.choice((1, 1, 1, 2, 3)))]
    return draft.head().encode() + draft.multipart("mixed", [draft.note(False)] + files)


def signed_by(draft: Draft, domain: str) -> str:
    """The tags that DKIM-Signature and ARC-Message-Signature share, with a signature of RSA-2048."""
    fields = draft.rng.sample(("from", "to", "cc", "subject", "date", "message-id", "mime-version", "content-type", "references",
                               "in-reply-to", "reply-to", "user-agent", "content-transfer-encoding"), 10)
    return (f"a=rsa-sha256; c=relaxed/relaxed; d={domain}; s=s{draft.rng.randrange(2020, 2026)};\n\th={':'.join(fields)};\n"
            f"\tbh={draft.signature(32)};\n\tb={draft.signature(256)}\n")


def hop(draft: Draft, number: int) -> str:
    """What a provider adds that checks a message, seals it (RFC 8617) and passes it on."""
    domain, origin = draft.somebody().domain, draft.sender.domain
    results = (f"mx.{domain};\n\tdkim=pass header.d={origin} header.b={draft.token(6)};\n\tspf=pass (domain of {draft.sender.address} "
               f"designates {draft.ip()} as permitted sender) smtp.mailfrom={origin};\n\tdmarc=pass (p=reject) header.from={origin}\n")
    tls = "\t(using TLSv1.3 with cipher TLS_AES_256_GCM_SHA384 (256/256 bits))\n"
    return (draft.received(f"mx.{domain}", f"out.{domain}", tls)
            + f"ARC-Seal: i={number}; a=rsa-sha256; cv={'pass' if number > 1 else 'none'}; d={domain}; s=arc;\n\tb={draft.signature(256)}\n"
            + f"ARC-Message-Signature: i={number}; {signed_by(draft, domain)}ARC-Authentication-Results: i={number}; {results}"
            + f"Authentication-Results: {results}" + draft.received(f"out.{origin}", f"mx.{domain}", tls))


def modern(draft: Draft) -> bytes:
    """A note behind 4 to 8 KB of trace fields and signatures."""
    hops = "".join(hop(draft, number) for number in range(draft.rng.randint(2, 3), 0, -1))
    signatures = "".join(f"DKIM-Signature: v=1; {signed_by(draft, draft.sender.domain)}" for _ in range(draft.rng.randint(1, 2)))
    return (hops + signatures).encode() + plain(draft)


KINDS: dict[str, Callable[[Draft], bytes]] = {"plain": plain, "newsletter": newsletter, "attach": attach, "modern": modern}


def make_message(kind: str, seed: int, number: int) -> bytes:
    return KINDS[kind](Draft(random.Random(f"{kind} {seed} {number}"), number)).replace(b"\n", b"\r\n")
