"""What IMAP, POP3 and ManageSieve show of an account on any server, as one value that can be compared. Looking changes nothing.

    {"prefix": "INBOX.", "separator": ".",
     "folders": {"INBOX": {"uidvalidity": 7, "uidnext": 2,
                           "messages": [{"uid": 1, "flags": ["\\\\Seen"], "internaldate": 1262304001, "size": 320, "sha256": "1d26..."}]},
                 "INBOX.Parent": None},                     # it cannot be selected
     "subscribed": ["INBOX"], "special_use": {"INBOX.Outbox": ["\\\\Sent"]},
     "pop3": [("0000000100000007", 320)],                   # UIDL and size, in POP3's order
     "scripts": {"main": b"keep;"}, "active_script": "main"}

Names are in modified UTF-7. \\Recent and the folders of other namespaces are left out, and so is a protocol without a port.
So is what a switch may add: folders with one of the USUAL names that have never had mail, their subscriptions, and the uses that those and OTHER_NAMES imply.
"""

import hashlib
import re
from datetime import datetime
from typing import Any, Iterator

from wire import Imap, ManageSieve, Pop3

View = dict[str, Any]
USES = {"\\All", "\\Archive", "\\Drafts", "\\Flagged", "\\Junk", "\\Sent", "\\Trash"}
USUAL = re.compile(r"(?:INBOX[./])?(Archive|Drafts|Junk|Sent|Trash)")
OTHER_NAMES = {"Entw&APw-rfe": "Drafts", "Spam": "Junk", "spam": "Junk", "Gesendet": "Sent", "Sent Items": "Sent", "Papierkorb": "Trash",
               "Deleted Items": "Trash", "Deleted Messages": "Trash"}
TOKEN = re.compile(rb' *(?:([()])|"((?:[^"\\]|\\.)*)"|\{(\d+)\}\r\n|([^ ()]+))')


def values(response: bytes) -> list[Any]:
    """The words of an IMAP response as octets, with a list for each pair of parentheses."""
    lists: list[list[Any]] = [[]]
    at = 0
    while m := TOKEN.match(response, at):
        at = m.end()
        if m[1] == b"(":
            lists.append([])
            lists[-2].append(lists[-1])
        elif m[1]:
            lists.pop()
        elif m[3]:
            lists[-1].append(response[at:at + int(m[3])])
            at += int(m[3])
        else:
            lists[-1].append(m[4] or re.sub(rb"\\(.)", rb"\1", m[2]))
    return lists[0]


def quoted(name: str) -> str:
    return '"%s"' % re.sub(r'["\\]', r"\\\g<0>", name)


def _answers(client: Imap, command: str, word: str) -> Iterator[list[Any]]:
    """What follows the word in each untagged response that has it."""
    for response in client.must(command):
        if m := re.match(rb"\* (\d+ )?%s " % word.encode(), response):
            yield values(response[m.end():])


def _message(words: list[Any]) -> dict[str, Any]:
    items = dict(zip(words[::2], words[1::2]))
    return {"uid": int(items[b"UID"]), "flags": sorted(f.decode() for f in items[b"FLAGS"] if f != b"\\Recent"),
            "internaldate": int(datetime.strptime(items[b"INTERNALDATE"].decode().strip(), "%d-%b-%Y %H:%M:%S %z").timestamp()),
            "size": int(items[b"RFC822.SIZE"]), "sha256": hashlib.sha256(items[b"BODY[]"]).hexdigest()}


def _folder(client: Imap, name: str) -> dict[str, Any]:
    opened = b"\n".join(client.must(f"EXAMINE {quoted(name)}"))
    if b"[UIDNEXT" not in opened:  # Courier
        opened += b"\n".join(client.must(f"STATUS {quoted(name)} (UIDNEXT)"))
    validity, uidnext, exists = (int(re.findall(p, opened)[-1]) for p in (rb"\[UIDVALIDITY (\d+)", rb"UIDNEXT (\d+)", rb"\* (\d+) EXISTS"))
    fetched = _answers(client, "UID FETCH 1:* (UID FLAGS INTERNALDATE RFC822.SIZE BODY.PEEK[])", "FETCH") if exists else ()
    messages = [_message(words[0]) for words in fetched if b"BODY[]" in words[0]]
    assert len(messages) >= exists, (name, exists, len(messages))
    return {"uidvalidity": validity, "uidnext": uidnext, "messages": sorted(messages, key=lambda m: m["uid"])}


def _implied_use(name: str) -> str:
    last = re.sub(r"^INBOX[./]", "", name)
    return "\\" + OTHER_NAMES.get(last, last)


def _imap(port: int, login: str, password: str) -> View:
    with Imap(port) as client:
        client.login(login, password)
        personal, *rest = next(_answers(client, "NAMESPACE", "NAMESPACE"))
        others = [(prefix.decode(), separator.decode()) for kind in rest if kind != b"NIL" for prefix, separator, *_ in kind if prefix]

        def listed(command: str) -> dict[str, set[str]]:
            names = {name.decode(): {a.decode().title() for a in attributes} for attributes, _, name, *_ in _answers(client, command, command[:4])}
            return {name: a for name, a in sorted(names.items()) if not any((name + separator).startswith(prefix) for prefix, separator in others)}
        folders = listed('LIST "" "*"')
        opened = {name: None if a & {"\\Noselect", "\\Nonexistent"} else _folder(client, name) for name, a in folders.items()}
        uses = {name: a & USES - {_implied_use(name)} for name, a in folders.items()}

        def counts(name: str) -> bool:
            return not USUAL.fullmatch(name) or (opened.get(name) or {}).get("uidnext", 1) > 1
        return {"prefix": personal[0][0].decode(), "separator": personal[0][1].decode(),
                "folders": {name: folder for name, folder in opened.items() if counts(name)},
                "subscribed": list(filter(counts, listed('LSUB "" "*"'))),
                "special_use": {name: sorted(a) for name, a in uses.items() if a}}


def _pop3(port: int, login: str, password: str) -> View:
    with Pop3(port) as client:
        def must(command: str) -> None:
            reply = client.ask(command)
            assert reply.startswith(b"+OK"), (command, reply)

        def column(command: str) -> list[str]:
            must(command)
            return [line.decode().split(" ")[1] for line in client.lines()]
        client.line()
        must(f"USER {login}")
        must(f"PASS {password}")
        messages = list(zip(column("UIDL"), map(int, column("LIST")), strict=True))
        must("QUIT")
        return {"pop3": messages}


def _managesieve(port: int, login: str, password: str) -> View:
    with ManageSieve(port) as client:
        client.login(login, password)
        lines = client.must("LISTSCRIPTS")
        return {"scripts": {name: client.must("GETSCRIPT", name)[0][0] for name in sorted(line[0].decode() for line in lines)},
                "active_script": next((line[0].decode() for line in lines if line[1:] == [b"ACTIVE"]), None)}


def view(ports: dict[str, int], login: str, password: str) -> View:
    """`ports` is that of a pillarbox.Server or a dovecot.Dovecot."""
    parts = {"imap": _imap, "pop3": _pop3, "managesieve": _managesieve}
    return {key: value for name, part in parts.items() if name in ports for key, value in part(ports[name], login, password).items()}
