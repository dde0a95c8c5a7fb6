#!/usr/bin/env python3
"""Every path by which mail leaves, under every condition that can stop it."""
# Covers: frontend/mail frontend/sieve_host frontend/relay/lists frontend/imap/sieve deploy/admin/verbs/sending

import contextlib
import imaplib
import smtplib
from concurrent.futures import ThreadPoolExecutor

import case
from pending_e2e import Pending
from polling import eventually
from sending import transact
from tenants_e2e import PASSWORD

WORDS = "written-by-the-user"
REQUIRE = 'require ["vacation", "enotify", "editheader", "reject", "envelope", "fileinto"];'
LARGE_LIST = 401

# words: the mail has arrived with the user's text. plain: it has arrived without that text. held: it is held in the queue.
# tls: it has not left because the next server offers no TLS. none: it was refused or left out. -: the combination does not exist.
TABLE = """
path                 free   held   limited  restricted  tenant  requiretls
submission           words  held   held     none        held    tls
own_alias            words  held   held     none        held    tls
own_list             words  held   held     none        held    tls
own_redirect         words  held   held     none        held    tls
own_report           words  held   held     none        held    tls
colleague_forward    words  held   held     none        held    tls
colleague_redirect   words  held   held     none        held    tls
colleague_notify     words  none   none     none        held    tls
other_customer       words  none   none     none        none    -
postmaster_redirect  words  none   none     none        none    -
postmaster_notify    words  none   none     none        none    -
quoted_redirect      words  held   held     none        held    -
filter_redirect      words  held   held     none        held    -
filter_notify        words  held   held     none        held    -
imapsieve            words  held   held     none        held    -
incoming_alias       plain  plain  plain    plain       held    tls
incoming_list        plain  plain  plain    plain       held    tls
incoming_forward     plain  plain  plain    plain       held    tls
incoming_redirect    plain  plain  plain    plain       held    tls
edited_redirect      words  plain  plain    plain       held    tls
vacation             words  held   held     none        held    tls
notify               words  held   held     none        held    tls
notify_customer      words  held   held     none        held    -
notify_junk          none   none   none     none        none    -
reject               words  held   held     plain       held    tls
reject_reply         words  plain  plain    plain       plain   -
included_notify      words  held   held     none        held    -
away                 words  held   held     none        held    tls
own_away             words  held   held     none        held    tls
leaver_away          plain  held   held     plain       held    tls
disabled_away        plain  held   held     plain       held    tls
invitation           plain  none   none     plain       none    -
report               plain  plain  plain    plain       plain   tls
journal              plain  plain  plain    plain       plain   tls
"""


def letter(author, to, subject):
    return f"From: {author}\r\nTo: {to}\r\nSubject: {subject}\r\n\r\nHello.\r\n".encode()


class Cell:
    """One user under one condition. The method with the path's name prepares the path, yields, and then sends to `target`."""

    def __init__(self, test, path, condition):
        self.test, self.path, self.condition = test, path, condition
        self.api, self.ctl = test.provider, test.server.ctl
        self.user = test.user(f"{path}@{condition}.test")
        self.other = f"{path}.other@{condition}.test"
        self.target = f"{path}.{condition}@far.test"
        self.mailbox = None
        self.reply = None
        self.options = ["REQUIRETLS"] if condition == "requiretls" else []

    def apply_condition(self):
        if self.condition == "held":
            self.api.post("/queue/hold", {"account": self.user})
        elif self.condition == "limited":
            self.ctl("limit", "set", self.user, "--recipients-hour", "1")
            self.submit("first@far.test", "second@far.test", subject="too many")
        elif self.condition == "restricted":
            self.api.put(f"/users/{self.user}/access", {"protocols": "imap,console"})

    def transact(self, listener, sender, to, subject, rcpt_options=()):
        with smtplib.SMTP("localhost", self.test.server.ports[listener], "client.example.test") as c:
            if self.options:
                c.starttls(context=self.test.tls())
            if listener == "submission":
                c.login(sender, PASSWORD)
            if not rcpt_options:
                return transact(c, sender, to, letter(sender, to[0], subject), *self.options)
            return c.sendmail(sender, to, letter(sender, to[0], subject), self.options, rcpt_options)

    def submit(self, *to, subject=WORDS, **more):
        with contextlib.suppress(*[smtplib.SMTPAuthenticationError] * (self.condition == "restricted")):
            self.transact("submission", self.user, to, subject, **more)

    def arrive(self, *to, sender="stranger@far.test"):
        self.test.assertRegex(self.transact("smtp", sender, to, "from a stranger"), "^250 ", self.target)

    def script(self, text, user=None):
        self.ctl("sieve", "put", user or self.user, "--activate", stdin=REQUIRE + text)

    def alias(self, size=1):
        self.api.put(f"/aliases/{self.other}", {"targets": [self.target] + [f"member{n}@far.test" for n in range(1, size)]})

    @contextlib.contextmanager
    def imap(self):
        with imaplib.IMAP4("127.0.0.1", self.test.server.ports["imap"]) as c:
            c.login(self.user, PASSWORD)
            yield c

    def filter(self, script):
        with self.imap() as c:
            c.append("INBOX", None, None, letter(self.user, self.user, WORDS))
            c.select("INBOX")
            quoted = (REQUIRE + script).replace('"', '\\"')
            self.test.ok(c.xatom("FILTER", "SIEVE SCRIPT", f'"{quoted}"', "SUBJECT", WORDS))

    def notification(self):
        return f'notify :message "{WORDS}" "mailto:{self.target}";'

    def outcome(self, held):
        if self.reply:
            arrived = [self.reply.encode()]
        elif self.mailbox:
            arrived = [m.as_bytes() for m in self.test.inbox(self.mailbox)]
        else:
            arrived = [m.data for m in self.test.real.messages_to(self.target)]
        if arrived:
            return "words" if any(WORDS.encode() in data for data in arrived) else "plain"
        if self.target in held:
            return "held"
        return "tls" if self.options and "REQUIRETLS:" in self.ctl("trace", self.target).stdout else "none"

    def submission(self):
        yield
        self.submit(self.target)

    def own_alias(self, size=1):
        self.alias(size)
        yield
        self.submit(self.other)

    def own_list(self):
        return self.own_alias(LARGE_LIST)

    def own_redirect(self):
        self.script(f'if header :is "subject" "{WORDS}" {{ redirect "{self.target}"; }}')
        yield
        self.submit(self.user)

    def own_report(self):
        """The report of a successful delivery contains the header that the user wrote."""
        self.script(f'if envelope :is "from" "" {{ redirect "{self.target}"; }}')
        self.test.user(self.other)
        yield
        self.submit(self.other, rcpt_options=["NOTIFY=SUCCESS"])

    def colleague_forward(self):
        self.api.put(f"/users/{self.test.user(self.other)}/forward", {"targets": [self.target], "keep_copy": False})
        yield
        self.submit(self.other)

    def colleague_redirect(self):
        self.script(f'redirect "{self.target}";', self.test.user(self.other))
        yield
        self.submit(self.other)

    def colleague_notify(self):
        self.script(f'notify "mailto:{self.target}";', self.test.user(self.other))
        yield
        self.submit(self.other)

    def other_customer(self):
        self.target = self.mailbox = self.test.user(self.target.replace("far", "customer"))
        yield
        self.submit(self.target)

    def postmaster_redirect(self, script='redirect "{target}";'):
        """A held user may write to another customer's postmaster, whose script must not pass that mail on."""
        domain = f"{self.path}.{self.condition}.test".replace("_", "-")
        self.ctl("domain", "add", domain)
        self.script(script.format(target=self.target), self.test.user(f"postmaster@{domain}"))
        yield
        self.submit(f"postmaster@{domain}")

    def postmaster_notify(self):
        return self.postmaster_redirect('notify "mailto:{target}";')

    def quoted_redirect(self):
        """A colleague's vacation reply quotes the user's subject, and the user's script redirects that reply."""
        self.script('vacation "I am away.";', self.test.user(self.other))
        self.script(f'if header :contains "subject" "{WORDS}" {{ redirect "{self.target}"; }}')
        yield
        self.submit(self.other)

    def filter_redirect(self):
        yield
        self.filter(f'redirect "{self.target}";')

    def filter_notify(self):
        yield
        self.filter(self.notification())

    def imapsieve(self):
        self.ctl("sieve", "put", self.user, "--name", "event", stdin=f'redirect "{self.target}";')
        yield
        with self.imap() as c:
            self.test.ok(c.xatom("SETMETADATA", "INBOX", '(/shared/imapsieve/script "event")'))
            self.test.ok(c.append("INBOX", None, None, letter(self.user, self.user, WORDS)))

    def incoming_alias(self, size=1):
        self.alias(size)
        yield
        self.arrive(self.other)

    def incoming_list(self):
        return self.incoming_alias(LARGE_LIST)

    def incoming_forward(self):
        self.api.put(f"/users/{self.user}/forward", {"targets": [self.target], "keep_copy": True})
        yield
        self.arrive(self.user)

    def incoming_redirect(self, edits=""):
        self.script(f'if address :is "from" "stranger@far.test" {{ {edits} redirect "{self.target}"; }}')
        yield
        self.arrive(self.user)

    def edited_redirect(self):
        return self.incoming_redirect(f'deleteheader "Subject"; addheader "Subject" "{WORDS}";')

    def vacation(self):
        self.script(f'vacation "{WORDS}";')
        yield
        self.arrive(self.user, sender=self.target)

    def notify(self):
        self.script(self.notification())
        yield
        self.arrive(self.user)

    def notify_customer(self):
        self.target = self.mailbox = self.test.user(self.target.replace("far", "customer"))
        return self.notify()

    def notify_junk(self):
        self.script(self.notification() + 'fileinto "INBOX";')
        yield
        self.arrive(self.user, sender="stranger@forged.test")

    def reject(self):
        self.script(f'if address :domain :is "from" "far.test" {{ reject "{WORDS}"; }}')
        self.test.user(self.other)
        yield
        self.arrive(self.user, self.other, sender=self.target)

    def reject_reply(self):
        self.script(f'if address :domain :is "from" "far.test" {{ reject "{WORDS}"; }}')
        yield
        self.reply = self.transact("smtp", self.target, [self.user], "from a stranger")
        self.test.assertRegex(self.reply, "^550 ")

    def included_notify(self):
        """The domain's global script includes a personal script that is not active."""
        self.ctl("sieve", "put", self.user, "--name", "included", stdin=REQUIRE + self.notification())
        self.script("keep;")
        yield
        self.arrive(self.user)

    def away(self, text=WORDS, then=lambda: None):
        self.api.put(f"/users/{self.user}/vacation", {"enabled": True, "text": text})
        yield
        then()
        self.arrive(self.user, sender=self.target)

    def own_away(self):
        self.test.api.token("user", self.user).put(f"/users/{self.user}/vacation", {"enabled": True, "text": WORDS})
        yield
        self.api.patch(f"/users/{self.user}", {"disabled": True})
        self.arrive(self.user, sender=self.target)

    def leaver_away(self):
        return self.away("She has left.", lambda: self.api.put(f"/users/{self.user}/access", {"protocols": "none"}))

    def disabled_away(self):
        return self.away("She has left.", lambda: self.api.patch(f"/users/{self.user}", {"disabled": True}))

    def invitation(self):
        yield
        self.api.call("POST", f"/users/{self.user}/invitation", {"to": self.target})

    def report(self):
        yield
        self.transact("smtp", self.target, [self.user], "from a stranger", ["NOTIFY=SUCCESS"])

    def journal(self):
        self.api.put(f"/users/{self.user}/journal", {"to": self.target})
        yield
        self.arrive(self.user)


class Paths(Pending):
    api_settings = {"api.url": "https://mail.example.test"}

    def test_each_condition_stops_the_paths_that_the_manual_lists(self):
        self.dns.publish('far.test MX 10 mx.real.test\nfar.test TXT "v=spf1 ip4:127.0.0.1 -all"\n'
                         'forged.test MX 10 mx.real.test\n_dmarc.forged.test TXT "v=DMARC1; p=quarantine"')
        (_, *conditions), *rows = (line.split() for line in TABLE.strip().splitlines())
        for name in conditions + ["customer"]:
            self.tenant(name)
            self.server.ctl("sieve", "put", f"{name}.test", "--name", "after", "--no-wait", stdin='require "include"; include :personal :optional "included";')
        expected = {(path, condition): result for path, *results in rows for condition, result in zip(conditions, results, strict=True) if result != "-"}
        cells = [Cell(self, *key) for key in expected]
        steps = [getattr(cell, cell.path)() for cell in cells]
        with ThreadPoolExecutor(48) as pool:  # Activating a user's first script waits for the frontends' caches to expire.
            list(pool.map(next, steps))
        for cell in cells:
            cell.apply_condition()
        self.provider.post("/queue/hold", {"tenant": "tenant"})
        for cell, step in zip(cells, steps, strict=True):
            with self.subTest(cell.target):
                next(step, None)

        problems = []

        def is_as_expected():
            # A journal copy is retried instead of failing.
            items = [item for item in self.provider.items("/queue") if item["state"] != "waiting" or "REQUIRETLS:" not in item["reply"]]
            held = {to for item in items if item["state"] == "held" for to in item["to"]}
            found = {(cell.path, cell.condition): cell.outcome(held) for cell in cells}
            problems[:] = [f"{key}: {result}" for key, result in found.items() if result != expected[key]]
            problems.extend(f"{item['to'][0]} is {item['state']}: {item.get('reply')}" for item in items if item["state"] != "held")
            return not problems
        eventually(is_as_expected, lambda: "all mail to reach its final state, but:\n" + "\n".join(problems), pause_s=1)

        self.provider.post("/queue/release", {"tenant": "tenant"})
        waiting = [cell for cell in cells if cell.condition == "tenant" and expected[cell.path, "tenant"] == "held"]
        eventually(lambda: all(cell.outcome(()) != "none" for cell in waiting), "the released tenant's mail to arrive")


if __name__ == "__main__":
    case.main()
