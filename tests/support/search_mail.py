"""Mail for tests of the full-text index, in several scripts and encodings, and what each search must find in it."""

import functools
import re
from email.message import EmailMessage
from email.policy import SMTP

from wire import Imap

ENOUGH = 520  # messages for an account to get an index: TEXT_ACCOUNT_EMAILS_MIN of storage/text/indexing/text_index.h
MOST = ENOUGH - 63  # are indexed without an operator: a step may end anywhere, and fewer than TEXT_BATCH_EMAILS_MIN wait
# Message n has the text of row n % ROUND, if there is one: (where, text, charset, the search key, what is searched for).
ROUND = 40
ROWS = [("body", "Die Größenordnung stimmt", "iso-8859-1", "BODY", "RÖßENORD"),
        ("body", "Съешь ещё этих булок", "koi8-r", "BODY", "ЭТИХ бул"),
        ("body", "明日は東京で会議があります", "iso-2022-jp", "TEXT", "東京で会"),
        ("body", "مرحبا بالعالم", "utf-8", "BODY", "بالعالم"),
        ("subject", "Καλημέρα κόσμε", "utf-8", "TEXT", "καλημέρα"),
        ("subject", "회의 일정", "utf-8", "SUBJECT", "회의"),
        ("file", "Jahresübersicht 2031.pdf", "utf-8", "TEXT", "resübers"),
        ("file", "报价单据.pdf", "utf-8", "TEXT", "报价单")]


@functools.cache  # making a message takes longer than storing it
def make_message(n: int, series: str = "first") -> bytes:
    """Only this one has the word of its series and number: first17x."""
    where, text, charset = ROWS[n % ROUND][:3] if n % ROUND < len(ROWS) else ("", "", "utf-8")
    m = EmailMessage(SMTP)
    m["From"] = "sender@example.org"
    m["Subject"] = text if where == "subject" else "a letter"
    m.set_content(f"Everybody has this line.\n{series}{n}x\n{text if where == 'body' else ''}\n", charset=charset,
                  cte="base64" if n % 3 else "quoted-printable")
    if where == "file":
        m.add_attachment(b"%PDF-1.4\n", "application", "pdf", filename=text)
    return m.as_bytes()


def append(client: Imap, numbers: range, series: str = "first") -> None:
    """To INBOX, many at a time."""
    for at in range(0, len(numbers), 50):
        tags = []
        for octets in (make_message(n, series) for n in numbers[at:at + 50]):
            tags.append(client.tag())
            client.send(tags[-1] + b" APPEND INBOX {%d+}\r\n" % len(octets) + octets + b"\r\n")
        for tag in tags:
            assert client.finish(tag)[0] == "OK"


def search(client: Imap, key: str, text: str) -> list[int]:
    tag, octets = client.tag(), text.encode()
    client.send(tag + b" SEARCH CHARSET UTF-8 %s {%d+}\r\n" % (key.encode(), len(octets)) + octets + b"\r\n")
    status, said, lines = client.finish(tag)
    assert status == "OK", said
    return [int(n) for line in lines if line.startswith(b"* SEARCH") for n in re.findall(rb"\d+", line)]


def verify(client: Imap, count: int, series: str = "first") -> None:
    """The selected mailbox has the messages from 1 to count, in this order."""
    numbers = range(1, count + 1)
    wanted = {(key, text): [n for n in numbers if n % ROUND == i] for i, (_, _, _, key, text) in enumerate(ROWS)}
    wanted.update({("BODY", f"{series}{n}x"): [n] for n in (1, count // 2, count)})
    wanted.update({("TEXT", "body has this"): list(numbers), ("TEXT", "nobody has this"): [], ("NOT BODY", f"{series}1x"): list(numbers[1:])})
    for (key, text), found in wanted.items():
        assert (got := search(client, key, text)) == found, f"SEARCH {key} {text}: {got} instead of {found}"
