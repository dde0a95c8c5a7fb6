#!/usr/bin/env python3
"""Varies the form of every submission command, and compares the result with that of Debian's Postfix.

A variant has a clear meaning if Postfix treats it like the clean form: the replies have the same codes, and the next server gets the same
envelope and text. Pillarbox must then do so too, except for the variants in DIFFERENCES.
"""
# Covers: frontend/smtp/**

import base64
import dataclasses
import os
import pathlib
import re
import socket
import ssl
import sys
from typing import Callable, Iterator

import case
import machine
import pillarbox
import wire
from dovecot import Dovecot
from machine import sh
from polling import eventually
from remote import EXTENSIONS, Remote

USER, PASSWORD = "alice@example.test", "pw-alice"  # Their base64 forms have padding.
POSTFIX_PORT = 587

# The variants that Pillarbox treats differently, as patterns of their names. submission.md lists those that matter.
DIFFERENCES = {
    r"path '<(L%D|D!L)>'": "Percent signs and exclamation marks never route mail, because that invites relaying.",
    r"path 'L@D>'": "A single bracket shows that the address was cut.",
    r"path '<\\L@D>'": "A backslash outside quotes more likely belongs to a Windows login name.",
    r"unused bits": "No encoder writes such base64, so the credentials were damaged.",
}


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


@dataclasses.dataclass(frozen=True)
class Step:
    line: str
    end: str = "\r\n"
    is_response: bool = False  # The line answers a challenge of AUTH.
    chunk: str = ""  # This text follows the line at once.
    waits: bool = True  # The client reads the reply before it sends the next line.

    @property
    def verb(self) -> str:
        return "" if self.is_response else "".join(self.line.upper().split()[:1])


Dialogue = list[Step]
TEXT = f"From: {USER}\r\nSubject: NUMBERED\r\n\r\nHello.\r\n"
EHLO, STARTTLS, QUIT = Step("EHLO client.example.test"), Step("STARTTLS"), Step("QUIT")
SECRET = encoded(f"\0{USER}\0{PASSWORD}")
AUTH = Step(f"AUTH PLAIN {SECRET}")
MAIL, RCPT, DATA = Step(f"MAIL FROM:<{USER}>"), Step("RCPT TO:<ben@far.test>"), Step("DATA")
OPENING, SENDING = [EHLO, STARTTLS, EHLO], [MAIL, RCPT, DATA, QUIT]
NAME, WORD = Step(encoded(USER), is_response=True), Step(encoded(PASSWORD), is_response=True)

# The clean dialogues. Each different step is varied in the first dialogue that has it.
SAMPLES: dict[str, Dialogue] = {
    "plain": [*OPENING, AUTH, *SENDING],
    "challenge": [*OPENING, Step("AUTH PLAIN"), Step(SECRET, is_response=True), *SENDING],
    "login": [*OPENING, Step("AUTH LOGIN"), NAME, WORD, *SENDING],
    "named login": [*OPENING, Step(f"AUTH LOGIN {NAME.line}"), WORD, *SENDING],
    "helo": [*OPENING, AUTH, Step("HELO client.example.test"), *SENDING],
    "others": [*OPENING, AUTH, Step("NOOP"), Step("VRFY <ben@far.test>"), MAIL, Step("RCPT TO:<reset@far.test>"), Step("RSET"), *SENDING],
    "help": [*OPENING, AUTH, Step("HELP"), *SENDING],
    "parameters": [*OPENING, AUTH, Step(f"{MAIL.line} SIZE=1000 BODY=8BITMIME RET=HDRS ENVID=12+2B34 AUTH=<> SMTPUTF8"),
                   Step(f"{RCPT.line} NOTIFY=FAILURE,DELAY ORCPT=rfc822;1+2B2@3.4"), DATA, QUIT],
    "chunks": [*OPENING, AUTH, MAIL, RCPT, Step("BDAT 10", chunk=TEXT[:10]), Step(f"BDAT {len(TEXT) - 10} LAST", chunk=TEXT[10:]), QUIT],
}

# --- variants ---

Rewrite = Callable[[str], str]


def replacing(pattern: str, replacement: str | Callable[[re.Match[str]], str]) -> Rewrite:
    return lambda line: re.sub(pattern, replacement, line, count=1)


def in_path(form: str) -> Rewrite:
    """In `form`, L stands for the local part and D for the domain."""
    return replacing(r"<(\w+)@([\w.]+)>", lambda m: form.replace("D", m[2]).replace("L", m[1]))


def in_secret(change: Rewrite) -> Rewrite:
    return replacing(r"[A-Za-z0-9+/]{11,}=*$", lambda m: change(m[0]))


def reverse_parameters(line: str) -> str:
    words = line.split(" ")
    return " ".join(words[:2] + words[:1:-1]) if ":<" in line else line


PATHS = ["L@D", " L@D", " <L@D>", "\t<L@D>", "< L@D >", "<\tL@D\t>", "<L@D", "L@D>", "<<L@D>>", '<"L"@D>', '"L"@D', '<"\\L"@D>', '<"L@D">', '"L@D"', "<L@D.>",
         "<L @ D>", "<@a.test:L@D>", "<@a.test,@b.test:L@D>", "<@[192.0.2.1]:L@D>", "@a.test:L@D", "<L@D (comment)>", "<(comment) L@D>", "<Name <L@D>>",
         '<"Full, Name" <L@D>>', "<Full Name <L@D>>", "Name<L@D>", '"Full Name"<L@D>', "Name <L@D>", "<L@D>(comment)", "<L@D,>", "<L@D;>", "<L@D>,", "<L@D>;",
         "<group:L@D;>", "<\\L@D>", "<L%D>", "<D!L>", "<'L@D'>", "<mailto:L@D>"]
NAMES = ["", "[192.0.2.1]", "[IPv6:2001:db8::1]", "192.0.2.1", "localhost", "my_pc", "My PC", "pc.", "<pc>", "büro", "-", "x" * 255]
REWRITES: dict[str, Rewrite] = {
    **{f"verb {how.__name__}": replacing(r"^[A-Z]+\b( (FROM|TO|PLAIN|LOGIN)\b)?", lambda m, how=how: how(m[0])) for how in (str.lower, str.title)},  # type: ignore[misc]
    **{f"before {space!r}": replacing("^", space) for space in (" ", "\t")},
    **{f"after {text!r}": replacing("$", text) for text in (" ", "\t", " \t ", " word")},
    **{f"separator {space!r}": replacing(" ", space) for space in ("  ", "\t")},
    **{f"separators {space!r}": lambda line, space=space: line.replace(" ", space) for space in ("  ", "\t", " \t")},  # type: ignore[misc]
    **{f"colon {text!r}": replacing(":<", text) for text in (" :<", " : <", " <")},
    **{f"path '{form}'": in_path(form) for form in PATHS},
    **{f"name {name[:20]!r}": replacing(r"(?<=^(EHLO|HELO) ).*", name) for name in NAMES},
    "no space after the path": replacing("> ", ">"),
    "parameters in lower case": replacing(r"(?<=> ).*", lambda m: re.sub(r"(?<!\+2)[A-Z]", lambda c: c[0].lower(), m[0])),
    "parameters reversed": reverse_parameters,
    "parameters repeated": replacing(r"(?<=>) .*", r"\g<0>\g<0>"),
    **{f"{keyword} repeated": replacing(rf" {keyword}\b\S*", r"\g<0>\g<0>") for keyword in "SIZE BODY RET ENVID AUTH SMTPUTF8 NOTIFY ORCPT".split()},
    "hexadecimal in lower case": replacing(r"\+2B", "+2b"),
    "address type in upper case": replacing("rfc822", "RFC822"),
    **{f"list {text!r}": replacing("FAILURE,DELAY", text) for text in ("DELAY,FAILURE", "FAILURE,DELAY,", ",FAILURE,,DELAY", "FAILURE,DELAY,DELAY", "FAILURE|DELAY")},
    **{f"AUTH={value}": replacing("AUTH=<>", f"AUTH={value}") for value in ("", USER, f"<{USER}>", "a+3Db@example.test", "a=b@example.test")},
    **{f"SIZE={value}": replacing("SIZE=1000", f"SIZE={value}") for value in ("", "0", "+1000", "0" * 30 + "1000")},
    "leading zeros": replacing(r"(?<=^BDAT )", "00"),
    "LAST in lower case": replacing("LAST", "last"),
    "no padding": in_secret(lambda text: text.rstrip("=")),
    "half the padding": in_secret(lambda text: text.replace("==", "=")),
    "more padding": in_secret(lambda text: text + "="),
    "unused bits": in_secret(lambda text: re.sub(".(?===)", lambda m: chr(ord(m[0]) + 1), text)),
    "space in base64": in_secret(lambda text: text[:4] + " " + text[4:]),
    "quoted base64": in_secret(lambda text: f'"{text}"'),
    "authorization identity": replacing(re.escape(SECRET), encoded(f"{USER}\0{USER}\0{PASSWORD}")),
    "user in upper case": replacing(re.escape(SECRET), encoded(f"\0{USER.upper()}\0{PASSWORD}")),
    "NUL after the password": replacing(re.escape(SECRET), encoded(f"\0{USER}\0{PASSWORD}\0")),
}
ENDS = ["\n", "\r\r\n", " \n"]


def step_variants(step: Step) -> Iterator[tuple[str, Step]]:
    for name, rewrite in REWRITES.items():
        if (line := rewrite(step.line)) != step.line and not (step.is_response and name.startswith("verb")):
            yield name, dataclasses.replace(step, line=line)
    for end in ENDS:
        yield f"end {end!r}", dataclasses.replace(step, end=end)


def order_variants(steps: Dialogue) -> Iterator[tuple[str, Dialogue]]:
    for i, step in enumerate(steps[:-1]):
        place = f"{step.verb} at {i}"
        yield f"without {place}", steps[:i] + steps[i + 1:]
        yield f"{place} later", steps[:i] + [steps[i + 1], step] + steps[i + 2:]
        if step not in (STARTTLS, DATA):  # The handshake and the text need their reply.
            yield f"{place} pipelined", steps[:i] + [dataclasses.replace(step, waits=False)] + steps[i + 1:]
        for other in step, EHLO, Step("HELO client.example.test"), Step("NOOP"), Step("RSET"), Step(""):
            yield f"{other.verb or 'empty line'} before {place}", steps[:i] + [other] + steps[i:]


def all_variants() -> Iterator[tuple[str, str, Dialogue]]:
    """Yields the name of the sample, the name of the variant, and its dialogue."""
    varied = set()
    for sample, steps in SAMPLES.items():
        for i, step in enumerate(steps):
            if step not in varied:
                varied.add(step)
                for name, other in step_variants(step):
                    yield sample, f"{sample}: {step.verb or 'response'}: {name}", steps[:i] + [other] + steps[i + 1:]
    for name, steps in order_variants(SAMPLES["plain"]):
        yield "plain", f"order: {name}", steps


# --- running them ---


class Side:
    """A submission server, and the server to which it relays."""

    def __init__(self, port: int, remote: Remote, queue_is_empty: Callable[[], bool]) -> None:
        self.port, self.remote, self.queue_is_empty = port, remote, queue_is_empty
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    def converse(self, steps: Dialogue, subject: str) -> str:
        """Returns the first refusal, or an empty string."""
        with wire.Smtp(self.port) as client:
            client.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            client.reply()
            unsent: list[Step] = []
            for step in steps:
                unsent.append(step)
                if not step.waits:
                    continue
                client.send("".join(s.line + s.end + s.chunk for s in unsent).replace("NUMBERED", subject))
                for _ in unsent:
                    code, lines = client.reply()
                    if code == 354:
                        code, lines = client.ask(TEXT.replace("NUMBERED", subject) + ".")
                    if code >= 400 or (code == 221 and step is not steps[-1]):
                        return lines[-1]
                    if code == 220:
                        client.start_tls(self.tls)
                unsent = []
        return ""

    def results(self, dialogues: list[Dialogue]) -> list[object]:
        """For each dialogue, its first refusal and what the next server got."""
        refusals = [self.converse(steps, f"{n:08}") for n, steps in enumerate(dialogues)]
        eventually(self.queue_is_empty, "an empty queue")
        left: list[list[object]] = [[] for _ in dialogues]
        for m in self.remote.messages:
            if found := re.search(rb"Subject: (\d{8})", m.data):
                left[int(found[1])].append((m.sender, {k: v for k, v in m.parameters.items() if k != "SIZE"},
                                            {to: sorted(v.lower() for v in m.rcpt_parameters[to].values()) for to in m.recipients},
                                            m.data.partition(b"\r\n\r\n")[2]))
        return list(zip(refusals, left))


class Forms(case.ServerCase):
    users = ()

    @classmethod
    def setUpClass(cls) -> None:
        machine.boot()
        remotes = [cls.enterClassContext(Remote(extensions=(*EXTENSIONS, "DSN"))) for _ in range(2)]
        cls.settings = {**remotes[0].settings(), "limits.user_recipients_hour": "0"}
        super().setUpClass()
        cls.server.add_user(USER)
        cls.ours = Side(cls.server.ports["submission"], remotes[0], lambda: cls.server.ctl("queue", "list", "--json").stdout.strip() == "[]")
        cls.start_postfix(remotes[1])
        cls.postfix = Side(POSTFIX_PORT, remotes[1], lambda: not sh("postqueue -j"))

    @classmethod
    def start_postfix(cls, remote: Remote) -> None:
        """Debian's files, with the usual settings for submission, and with Dovecot to check passwords. Pipelining and line ends
        have the defaults of Postfix 3.7 in every version."""
        listener = "auth_mechanisms = plain login\nservice auth {\n  unix_listener /run/postfix-auth {\n    mode = 0666\n  }\n}\n"
        cls.enterClassContext(Dovecot(config=listener)).add_user(USER)
        sh(f"""cp /usr/share/postfix/main.cf.debian /etc/postfix/main.cf
               cp /usr/share/postfix/master.cf.dist /etc/postfix/master.cf
               postconf -MX smtp/inet
               postconf -M '{POSTFIX_PORT}/inet={POSTFIX_PORT} inet n - n - - smtpd'
               postconf -F '*/*/chroot=n'
               postconf myhostname=postfix.test mydestination= alias_maps= inet_interfaces=127.0.0.1 inet_protocols=ipv4 compatibility_level=3.6 \\
                 relayhost=[127.0.0.1]:{remote.port} maillog_file=/var/log/postfix.log in_flow_delay=0 smtpd_peername_lookup=no \\
                 smtpd_forbid_unauth_pipelining=no smtpd_forbid_bare_newline=no \\
                 smtpd_tls_security_level=encrypt smtpd_tls_chain_files={cls.server.key},{cls.server.certificate} \\
                 smtpd_sasl_auth_enable=yes smtpd_sasl_type=dovecot smtpd_sasl_path=/run/postfix-auth \\
                 smtpd_relay_restrictions=permit_sasl_authenticated,reject
               postfix start""")
        machine.wait_port(POSTFIX_PORT)

    def test_each_command_has_a_sample(self) -> None:
        sources = [path.read_text() for path in pathlib.Path(pillarbox.ROOT, "frontend", "smtp", "cmd").glob("*.c")]
        commands = {re.findall(r'\.name = "(\w+)"', text)[0] for text in sources if re.search(r"\.roles = .*_(ALL|SMTP|SUBMISSION)\b", text)}
        self.assertEqual(commands, {step.verb for steps in SAMPLES.values() for step in steps} - {""})

    def test_each_variant_that_postfix_understands_has_the_effect_of_the_clean_form(self) -> None:
        variants = list(all_variants())
        dialogues = [*SAMPLES.values(), *(steps for _, _, steps in variants)]
        theirs, ours = self.postfix.results(dialogues), self.ours.results(dialogues)
        clean = {sample: n for n, sample in enumerate(SAMPLES)}
        for sample, n in clean.items():
            self.assertRegex(repr(ours[n]), r"^\('', \[\(", sample)
            self.assertRegex(repr(theirs[n]), r"^\('50" if sample == "help" else r"^\('', \[\(", sample)  # Postfix has no HELP.
        differing = {}
        for n, (sample, name, _) in enumerate(variants, len(SAMPLES)):
            if sample != "help" and theirs[n] == theirs[clean[sample]] and ours[n] != ours[clean[sample]]:
                differing[name] = ours[n]
            elif ours[n] != ours[clean[sample]] and re.match(r"\('', \[\(", repr(ours[n])):
                differing[f"{name} changes the message"] = ours[n]
        print(f"{len(variants)} variants, of which Postfix understands {sum(result in theirs[:len(SAMPLES)] for result in theirs[len(SAMPLES):])}")
        unexpected = [f"{name}: {result}" for name, result in differing.items() if not any(re.search(known, name) for known in DIFFERENCES)]
        self.assertEqual(len(unexpected), 0, "\n" + "\n".join(unexpected))
        self.assertEqual([known for known in DIFFERENCES if not any(re.search(known, name) for name in differing)], [])


if __name__ == "__main__":
    if os.environ.pop("PB_MACHINE", None):
        case.main()
    sys.exit(machine.run_isolated(("systemd", "postfix", "dovecot-imapd"), *sys.argv[1:]))
