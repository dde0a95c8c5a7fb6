#!/usr/bin/env python3
"""`mail import` reads a scripted old server that misbehaves. The run fails, says why, and leaves the copy as it was."""
# Covers: deploy/admin/readers/protocols

import os
import re
import socketserver
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import account_view
import case
from exchange import THROTTLED
from moving_case import MovingCase, letter

CUT = "\0cut"  # at the end of an answer: the connection ends there
OK = "TAG OK done\r\n"
DATE_S = 1577836800  # of all messages


class Session(socketserver.StreamRequestHandler):
    def handle(self):
        site, protocol = self.server.site, self.server.protocol
        answer, tag = site.GREETINGS[protocol], ""
        try:
            while True:
                self.wfile.write(answer.removesuffix(CUT).replace("TAG", tag).encode())
                if answer.endswith(CUT) or not (line := self.rfile.readline().decode().strip()):
                    return
                if protocol == "imap" and " " in line:
                    tag, line = line.split(" ", 1)
                if line.endswith("+}"):
                    line += self.rfile.readline().decode().strip()
                answer = site.answer(protocol, line)
        except ConnectionError:
            pass


class Scripted:
    """One account with an INBOX and a script. `faults` maps a pattern of "protocol command" to the answer that replaces the right one."""

    GREETINGS = {"imap": "* OK [CAPABILITY IMAP4rev1 AUTH=PLAIN] ready\r\n", "pop3": "+OK ready\r\n", "managesieve": '"SASL" "PLAIN"\r\nOK\r\n'}

    def __init__(self):
        self.messages = {uid: letter(f"n{uid}").decode() for uid in (1, 2, 3)}
        self.faults, self.commands, self.servers, self.pop3_order = {}, [], {}, sorted
        for protocol in self.GREETINGS:
            server = self.servers[protocol] = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Session)
            server.site, server.protocol, server.daemon_threads = self, protocol, True
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        for server in self.servers.values():
            server.shutdown()
            server.server_close()

    def answer(self, protocol: str, command: str) -> str:
        self.commands.append(f"{protocol} {command}")
        for pattern, answer in self.faults.items():
            if re.match(pattern, self.commands[-1]):
                return answer(command) if callable(answer) else answer
        return getattr(self, protocol)(command)

    def fetched(self, uids: str, items: str, without: int = 0) -> str:
        ranges = [[int(end) for end in part.split(":")] for part in uids.replace("*", str(max(self.messages))).split(",")]
        out = ""
        for number, (uid, text) in enumerate(self.messages.items(), 1):
            values = {"FLAGS": "FLAGS ()", "RFC822.SIZE": f'RFC822.SIZE {len(text)} INTERNALDATE "01-Jan-2020 00:00:00 +0000"',
                      "[]": f"BODY[] {{{len(text)}}}\r\n{text}", "[HEADER]": f"BODY[HEADER] {{{len(text)}}}\r\n{text}"}
            if uid != without and any(r[0] <= uid <= r[-1] for r in ranges):
                out += f"* {number} FETCH ({' '.join([f'UID {uid}'] + [value for item, value in values.items() if item in items])})\r\n"
        return out

    def imap(self, command: str) -> str:
        if command == "AUTHENTICATE PLAIN":
            return "+ \r\n"
        if m := re.fullmatch(r"(UID )?FETCH (\S+) (.*)", command):
            return self.fetched(m[2] if m[1] else "1:*", m[3]) + OK
        return {"CAPABILITY": "* CAPABILITY IMAP4rev1\r\n", "LIST": '* LIST () "/" INBOX\r\n',
                "EXAMINE": f"* {len(self.messages)} EXISTS\r\n* OK [UIDVALIDITY 7] .\r\n* OK [UIDNEXT 99] .\r\n"}.get(command.split()[0], "") + OK

    def pop3(self, command: str) -> str:
        uids = list(self.pop3_order(self.messages))
        texts = [self.messages[uid] for uid in uids]
        if command.startswith("TOP "):
            return "+OK\r\n" + texts[int(command.split()[1]) - 1].split("\r\n\r\n")[0] + "\r\n\r\n.\r\n"
        return {"CAPA": "+OK\r\nSASL PLAIN\r\n.\r\n", "AUTH PLAIN": "+ \r\n", "STAT": f"+OK {len(texts)} 0\r\n",
                "UIDL": "+OK\r\n" + "".join(f"{n} old-{uid}\r\n" for n, uid in enumerate(uids, 1)) + ".\r\n",
                "LIST": "+OK\r\n" + "".join(f"{n} {len(text)}\r\n" for n, text in enumerate(texts, 1)) + ".\r\n"}.get(command, "+OK\r\n")

    def managesieve(self, command: str) -> str:
        return {"LISTSCRIPTS": '"main" ACTIVE\r\n', "GETSCRIPT": "{5}\r\nkeep;\r\n"}.get(command.split()[0], "") + "OK\r\n"


def write_maildir(path: str, uidvalidity: int, files: dict[int, tuple[str, int]]) -> None:
    """`files` has the text and the date of each UID."""
    for name in "cur", "new", "tmp":
        os.makedirs(f"{path}/{name}")
    with open(f"{path}/dovecot-uidlist", "w") as f:
        f.write(f"3 V{uidvalidity} N99\n" + "".join(f"{uid} :m{uid}\n" for uid in files))
    for uid, (text, date_s) in files.items():
        with open(f"{path}/cur/m{uid}:2,", "w") as f:
            f.write(text.replace("\r", ""))
        os.utime(f.name, (date_s, date_s))


FIRST = "* 1 FETCH (UID 1 FLAGS ())\r\n"
# A command, the wrong answer to it, and what the problem must say.
FAULTS = [
    ('imap LIST "" "\\*"', OK, "lists no INBOX"),
    ('imap LIST "" "\\*"', '* LIST () "/" INBOX\r\n' + CUT, "did not finish"),
    ("imap LSUB", "TAG NO [UNAVAILABLE] \x1b[2J later {5}\r\n", r"refused LSUB: .UNAVAILABLE. \?"),
    ("imap EXAMINE", "* OK [UIDVALIDITY 7] .\r\n" + OK, "lacks EXISTS"),
    ("imap EXAMINE", "* 4294967295 EXISTS\r\n* OK [UIDVALIDITY 7] .\r\n" + OK, "more than 10000000"),
    ("imap FETCH", FIRST + OK, "reports 3 messages"),
    ("imap FETCH", FIRST + "* 2 FETCH (UID 1 FLAGS ())\r\n* 3 FETCH (UID 3 FLAGS ())\r\n" + OK, "rising UIDs"),
    ("imap FETCH", FIRST + "* BYE going down\r\n" + OK, "ended the session: going down"),
    ("imap FETCH", "c999 OK done\r\n", "not in progress"),
    ("imap FETCH", "* 1 FETCH (UID 1 BODY[] {4000000000}\r\n", "too large"),
    ("imap FETCH", "* OK " + "x" * 2000000, "too large"),
    ("imap UID FETCH", CUT, "did not finish"),
    ("pop3 UIDL", "+OK\r\n1 old-1\r\n.\r\n", "fewer messages"),
    ("pop3 STAT", "-ERR no\r\n", "does not list"),
    ("managesieve LISTSCRIPTS", 'NO "later"\r\n', "refused LISTSCRIPTS"),
    ("managesieve GETSCRIPT", "{5}\r\nke" + CUT, "did not finish"),
    ("managesieve GETSCRIPT", 'NO "damaged"\r\n', "does not return the script"),
]


class ScriptedCase(MovingCase):
    def setUp(self):
        self.old = Scripted()
        self.addCleanup(self.old.close)

    def remote_user(self, name: str, *options: str) -> str:
        passwd, secret = f"{self.server.folder}/passwd", f"{self.server.folder}/secret"
        for path, text in (passwd, f"{self.address(name)}:{{PLAIN}}pw::::::\n"), (secret, "secret\n"):
            with open(path, "w") as f:
                f.write(text)
        servers = [w for protocol, s in self.old.servers.items() for w in (f"--{protocol}", f"127.0.0.1:{s.server_address[1]}")]
        self.make_remote(name, servers + ["--tls", "off", "--user", "mover", "--password-file", secret, *options], passwd)
        return self.address(name)


class Faults(ScriptedCase):
    def test_no_fault_changes_the_copy(self):
        address = self.remote_user("ann")
        self.assertEqual(self.changes(address), (3, 0, 0))
        for command, answer, problem in FAULTS:
            with self.subTest(command=command, problem=problem):
                self.old.faults = {command: answer}
                result = self.run_import(address, status=1)
                self.assertRegex(result["problems"], problem)
                self.assertEqual((result["added"], result["updated"], result["removed"]), (0, 0, 0))
        self.old.faults = {}
        self.server.ctl("mail", "compare", address, "--octets")

    def test_a_message_that_does_not_come_is_named_unless_it_was_expunged(self):
        address = self.remote_user("bob")

        def bodies(command: str) -> str:
            self.old.messages.pop(3, None)
            empty = '* 1 FETCH (UID 1 BODY[] "")\r\n* 3 FETCH (UID 3 BODY[] NIL)\r\n'
            return empty + self.old.fetched(command.split()[2], "[]", without=1) + "TAG NO cannot read\r\n"
        self.old.faults = {r"imap UID FETCH .*PEEK\[\]": bodies}
        result = self.run_import(address, status=1)
        self.assertEqual(result["added"], 1)
        self.assertEqual(re.findall(r"UID \d.*?cannot read", result["problems"]), ["UID 1 is left out: the IMAP server does not return the message: cannot read"])
        self.assertNotIn("UID 3", result["problems"])
        self.old.faults = {}
        self.assertEqual(self.changes(address), (1, 0, 0))

    def test_half_a_body_is_not_stored_and_later_runs_ask_only_for_new_headers(self):
        address = self.remote_user("cat")
        self.old.faults = {r"imap UID FETCH 1:3 .*PEEK\[\]": self.old.fetched("1", "[]")[:-10] + CUT}
        self.assertEqual(self.changes(address), (3, 0, 0))
        self.old.faults = {}
        self.server.ctl("mail", "compare", address, "--octets")
        self.old.messages[9], self.old.commands = letter("new").decode(), []
        self.assertEqual(self.changes(address), (1, 0, 0))
        self.assertEqual([c for c in self.old.commands if re.search("TOP|RETR|BODY|SELECT", c)],
                         ["pop3 TOP 4 0", "imap UID FETCH 9 (BODY.PEEK[HEADER])", "imap UID FETCH 9 (BODY.PEEK[])"])

    def test_a_message_whose_size_or_body_the_server_does_not_give_keeps_its_copy(self):
        address = self.remote_user("dan")
        self.assertEqual(self.changes(address), (3, 0, 0))
        for items in "RFC822.SIZE", "BODY":
            def without_2(command: str) -> str:
                return self.old.fetched(command.split()[2], command, without=2) + "TAG NO cannot read\r\n"
            self.old.faults = {f"imap UID FETCH .*{items}": without_2}
            self.assertEqual(self.changes(address), (0, 0, 0))
            self.old.faults = {}
            self.server.ctl("mail", "compare", address, "--octets")

    def test_without_pop3_the_mail_comes_and_the_uidls_and_their_order_stay(self):
        address = self.remote_user("eve")
        self.old.pop3_order = reversed
        self.assertEqual(self.changes(address), (3, 0, 0))
        del self.old.messages[2]
        self.old.messages[4], self.old.faults = letter("n4").decode(), {"pop3 AUTH": "-ERR [SYS/TEMP] later\r\n"}
        result = self.run_import(address, status=1)
        self.assertEqual((result["added"], result["updated"], result["removed"]), (1, 0, 1))
        self.assertIn("POP3", result["problems"])
        self.server.ctl("account", "switch", address, "--force")
        uidls = account_view.view({"pop3": self.server.ports["pop3"]}, address, "pw")["pop3"]
        self.assertEqual([uidl.startswith("old-") and uidl for uidl, _ in uidls], ["old-3", "old-1", False])

    def test_an_account_import_notices_that_its_source_was_removed_meanwhile(self):
        pipe = f"{self.server.folder}/pipe"
        os.mkfifo(pipe)
        self.server.ctl("source", "add", "brief", "--maildir", f"{self.server.folder}/%n")
        with ThreadPoolExecutor() as pool:
            run = pool.submit(self.server.ctl, "account", "import", pipe, "--format", "passwd", "--source", "brief", check=False)
            with open(pipe, "w") as f:  # the import has found the source before it opens its file
                self.server.ctl("source", "remove", "brief")
                f.write(f"{self.address('ida')}:{{PLAIN}}pw::::::\n")
        self.assertNotEqual(run.result().returncode, 0)
        self.assertIn("removed from the cluster's settings during the import", run.result().stderr)


class BusyPop3(ScriptedCase):
    def setUp(self):
        super().setUp()
        self.old.pop3_order = reversed  # only the headers tell the messages apart

    def trouble(self, pattern: str, *answers: str) -> list[float]:
        """The first such commands get these answers. The result grows by the time of each."""
        left, times = list(answers), []

        def answer(command: str) -> str:
            times.append(time.monotonic())
            return left.pop(0) if left else self.old.pop3(command)
        self.old.faults[f"pop3 {pattern}"] = answer
        return times

    def assert_uidls_come(self, address: str) -> None:
        self.server.ctl("account", "switch", address)
        uidls = account_view.view({"pop3": self.server.ports["pop3"]}, address, "pw")["pop3"]
        self.assertEqual([uidl for uidl, _ in uidls], ["old-3", "old-2", "old-1"])

    def test_each_command_is_sent_again_and_no_header_twice(self):
        address, throttled = self.remote_user("ann"), "-ERR" + THROTTLED.format(1)[3:] + "\r\n"
        self.trouble("AUTH", throttled)
        self.trouble("UIDL", "+OK\r\n1 old-3\r\n" + CUT)
        self.trouble("LIST", "-ERR Server Unavailable. 15\r\n")
        self.trouble("TOP 2", throttled, CUT)
        self.trouble("TOP 3", CUT, CUT, CUT)
        self.assertIn("the command waits", self.run_import(address)["notes"])
        self.assertEqual([c.split()[2] for c in self.old.commands if "TOP" in c], list("12223333"))
        self.assert_uidls_come(address)

    def test_the_suggested_time_is_waited_and_after_a_longer_one_the_mail_is_copied_all_the_same(self):
        address = self.remote_user("bob")
        times = self.trouble("TOP 1", *("-ERR" + THROTTLED.format(ms)[3:] + "\r\n" for ms in (299961, 700)))
        result = self.run_import(address, status=1)
        self.assertRegex(result["problems"] + result["notes"], "POP3.*Request is throttled.*--wait")
        self.assertEqual((result["added"], len(times)), (3, 1))
        self.assert_uidls_come(address)
        self.assertGreater(times[2] - times[1], 0.69)


class Files(ScriptedCase):
    def test_a_file_is_taken_only_if_it_is_what_the_server_has_listed(self):
        self.old.messages = {uid: letter(f"n{uid}").decode() for uid in range(1, 7)}
        files = {uid: (text, DATE_S) for uid, text in self.old.messages.items() if uid != 3}
        files[4], files[5] = (letter("longer").decode(), DATE_S), (letter("nx").decode(), DATE_S + 1)
        for name, uidvalidity, asked in ("fay", 7, "3:5"), ("gus", 8, "1:6"), ("hal", None, "1:6"):
            maildir = f"{self.server.folder}/{name}"
            if uidvalidity is not None:
                write_maildir(maildir, uidvalidity, files)
            address, self.old.commands = self.remote_user(name, "--maildir", f"{self.server.folder}/%n"), []
            result = self.run_import(address)
            self.assertEqual((result["added"], "read by IMAP" in result["notes"]), (6, uidvalidity is None))
            self.assertEqual([c.split()[3] for c in self.old.commands if "PEEK[]" in c], [asked])


if __name__ == "__main__":
    case.main()
