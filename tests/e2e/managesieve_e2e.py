"""ManageSieve (RFC 5804) on the wire, and with sieve-connect."""
# Covers: frontend/managesieve frontend/managesieve/cmd frontend/sieve/syntax frontend/sieve/engine

import base64
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest

import case
import pillarbox
from polling import eventually
from wire import Imap, ManageSieve, SieveReply

MIB = 1024 * 1024
SCRIPTS_MAX = 100
BUDGET_MIB = 64
FILING = b'require ["fileinto", "mailbox"];\r\n# Gr\xc3\xbc\xc3\x9fe\r\nfileinto :create "Filed";\r\n'
BROKEN = b"keep;\r\n  frobnicate;\r\n"


def b64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def capabilities(reply: SieveReply) -> dict[str, str]:
    assert reply.status == "OK", reply
    return {line[0].decode(): b"".join(line[1:]).decode() for line in reply.lines}


def script_of(size: int) -> bytes:
    return b"keep;".rjust(size, b"\n")


class SieveCase(case.ServerCase):
    users = ("alice",)

    def fresh(self, name: str) -> ManageSieve:
        return self.managesieve(self.new_user(name))

    def refused(self, reply: SieveReply, code: str = "", text: str = "", status: str = "NO") -> None:
        self.assertEqual((reply.status, reply.code), (status, code), reply)
        self.assertIn(text, reply.text)

    def logged(self, event: str) -> list[dict[str, str]]:
        return [json.loads(line) for line in self.server.logs().splitlines() if f'"event":"{event}"' in line and line.endswith("}")]


class Scripts(SieveCase):
    settings = {"sieve.redirects_max": "3"}

    def test_the_capabilities_follow_the_state(self):
        c = self.managesieve()
        before = capabilities(c.greeting)
        extensions = before.pop("SIEVE").split()
        self.assertEqual(before, {"IMPLEMENTATION": "Pillarbox", "SASL": "PLAIN LOGIN", "STARTTLS": "", "MAXREDIRECTS": "3", "NOTIFY": "mailto",
                                  "UNAUTHENTICATE": "", "VERSION": "1.0"})
        c.login("ALICE@example.test", self.password("alice"))
        after = capabilities(c.ask("capability"))
        self.assertEqual((after["OWNER"], "STARTTLS" in after), ("alice@example.test", False))
        self.assertLessEqual({"fileinto", "vacation", "enotify"}, set(extensions))
        c.must("CHECKSCRIPT", f"require {json.dumps(extensions)};".encode())
        c.must("UNAUTHENTICATE")
        self.assertEqual(c.ask("CAPABILITY").lines, c.greeting.lines)

    def test_commands_run_only_in_their_states(self):
        c = self.managesieve()
        for command in (("LISTSCRIPTS",), ("GETSCRIPT", "a"), ("PUTSCRIPT", "a", b"keep;"), ("CHECKSCRIPT", b"keep;"), ("SETACTIVE", ""),
                        ("DELETESCRIPT", "a"), ("RENAMESCRIPT", "a", "b"), ("HAVESPACE", "a", 1), ("UNAUTHENTICATE",)):
            self.refused(c.ask(*command), text="Log in first")
        c.login(self.address("alice"), self.password("alice"))
        for command in (("STARTTLS",), ("AUTHENTICATE", "PLAIN")):
            self.refused(c.ask(*command), text="logged in already")
        c.send(b"LOGOUT\r\nNOOP\r\n")
        self.assertEqual((c.reply().status, c.closed(), c.pending), ("OK", True, b""))

    def test_scripts_are_stored_renamed_and_deleted_by_any_valid_name(self):
        c = self.fresh("names")
        names = sorted(['a "b" \\c', "../x", "{3}", "ACTIVE", "\U0001F4EE" * 128, '"' * 512], key=str.encode)
        for name in names:
            c.must("PUTSCRIPT", name.encode(), FILING + name.encode().join([b"# ", b"\n"]))
        self.assertEqual(c.must("LISTSCRIPTS"), [[name.encode()] for name in names])
        self.assertEqual(self.managesieve("alice").must("LISTSCRIPTS"), [])
        for name in names:
            self.refused(c.ask("RENAMESCRIPT", "none", name), "NONEXISTENT")
            self.assertEqual(c.must("GETSCRIPT", name), [[FILING + b"# %s\n" % name.encode()]])
        self.refused(c.ask("RENAMESCRIPT", "../x", "{3}"), "ALREADYEXISTS")
        c.must("RENAMESCRIPT", "../x", "y")
        c.must("DELETESCRIPT", "y")
        for verb in ("GETSCRIPT", "DELETESCRIPT", "SETACTIVE"):
            self.refused(c.ask(verb, "y"), "NONEXISTENT")
        for wrong in (b"", b"a\0b", b"a\r\nb", b"\xff", "\u2028".encode(), "\u0085".encode(), b"a" * 513):
            self.refused(c.ask("PUTSCRIPT", wrong, b"keep;"), text="name")
        self.assertEqual(len(c.must("LISTSCRIPTS")), len(names) - 1)
        eventually(lambda: any((line["command"], line["script"], line["user"]) == ("DELETESCRIPT", "y", "names@example.test")
                               for line in self.logged("managesieve.changed")), "the log line")

    def test_a_mistake_is_named_by_line_and_column_and_replaces_nothing(self):
        c = self.fresh("mistakes")
        c.must("PUTSCRIPT", "main", "keep;")
        for command in (("CHECKSCRIPT",), ("PUTSCRIPT", "main")):
            reply = c.ask(*command, BROKEN)
            self.refused(reply)
            self.assertRegex(reply.text, r"^line 2: column 3: .*frobnicate")
            self.refused(c.ask(*command, b'require "a\r\nOK\r\n\xff";'), text="line ")
        self.refused(c.ask("PUTSCRIPT", "main", b""), text="empty")
        c.must("CHECKSCRIPT", FILING)
        self.assertEqual((c.must("LISTSCRIPTS"), c.must("GETSCRIPT", "main")), ([[b"main"]], [[b"keep;"]]))
        self.assertRegex(self.server.get("/metrics")[1], r"\npillarbox_managesieve_invalid_scripts_total [1-9]")

    def test_each_quota_has_its_code(self):
        c = self.fresh("quotas")
        c.must("HAVESPACE", "a", MIB)
        for size in (MIB + 1, 2**32 + 1):
            self.refused(c.ask("HAVESPACE", "a", size), "QUOTA/MAXSIZE")
        for size in (MIB + 1, 3 * MIB):
            self.refused(c.ask("PUTSCRIPT", "a", script_of(size)), "QUOTA/MAXSIZE")
        for name in "abcd":
            c.must("PUTSCRIPT", name, script_of(MIB))
        self.assertTrue(c.must("GETSCRIPT", "d") == [[script_of(MIB)]])
        self.refused(c.ask("HAVESPACE", "e", 5), "QUOTA")
        self.refused(c.ask("PUTSCRIPT", "e", b"keep;"), "QUOTA")
        c.must("CHECKSCRIPT", b"keep;")
        names = list("abcd") + [str(n) for n in range(SCRIPTS_MAX - 4)]
        c.send(b"".join(c.command("PUTSCRIPT", name, b"keep;") for name in names))
        self.assertEqual({c.reply().status for _ in names}, {"OK"})
        self.refused(c.ask("HAVESPACE", "e", 5), "QUOTA/MAXSCRIPTS")
        self.refused(c.ask("PUTSCRIPT", "e", b"keep;"), "QUOTA/MAXSCRIPTS")
        c.must("PUTSCRIPT", "a", b"stop;")

    def test_pipelined_commands_are_answered_in_order_at_any_split(self):
        user = self.new_user("pipelines")
        stream = (b'Authenticate "plain"\r\n{%d+}\r\n%s\r\n' % (len(plain := ManageSieve.plain(user, self.password(user))), plain.encode()) +
                  b'PUTSCRIPT {1+}\r\na {7}\r\nkeep;\r\n\r\n\r\nWHAT {8+}\r\nLOGOUT\r\n\r\nGETSCRIPT "a"\r\nDELETESCRIPT "a"\r\n')
        for send in (ManageSieve.send, ManageSieve.send_slowly):
            c = self.managesieve()
            send(c, stream)
            self.assertEqual([(r.status, r.lines) for r in (c.reply() for _ in range(5))],
                             [("OK", [[b""]]), ("OK", []), ("NO", []), ("OK", [[b"keep;\r\n"]]), ("OK", [])])

    def test_noop_gives_any_tag_back_as_a_string(self):
        c = self.managesieve()
        self.assertEqual(c.ask("NOOP").code, "")
        for tag in (b"", b'sync "1" \\', b'x) "y"\r\nBYE', b"\0\xff", b"x" * 1024, b'"' * 513):
            c.send(c.command("NOOP", tag))
            self.assertEqual(c.words()[1][:5], [b"OK", b"(", b"TAG", tag, b")"])

    def test_wrong_commands_are_refused_and_too_many_end_the_session(self):
        c = self.managesieve("alice")
        for line, text in ((b"GETSCRIPT", 'GETSCRIPT "name"'), (b"GETSCRIPT a", "Syntax"), (b'HAVESPACE "a" "1"', "Syntax"),
                           (b'HAVESPACE "a" -1', "Syntax"), (b'LOGOUT "now"', "no arguments"), (b'"LOGOUT"', "Unknown"),
                           (b'NOOP "a', "no end"), (b'CHECKSCRIPT "%s"' % (b" " * 100000), "too long")):
            c.send(line + b"\r\n")
            self.refused(c.reply(), text=text)
        c.must("NOOP")
        c.send(b"WHAT\r\n" * 20)
        self.assertEqual([c.reply().status for _ in range(20)], ["NO"] * 19 + ["BYE"])
        self.assertTrue(c.closed())

    def test_random_words_get_one_reply_each(self):
        rng, c = random.Random(1), self.fresh("random")
        verbs = "NOOP CAPABILITY HAVESPACE PUTSCRIPT CHECKSCRIPT LISTSCRIPTS GETSCRIPT DELETESCRIPT RENAMESCRIPT AUTHENTICATE".split()
        for n in range(400):
            words = [rng.choice(["", "a", "b", b"keep;", 7, rng.randbytes(rng.randrange(12))]) for _ in range(rng.randrange(4))]
            c.send(c.command(rng.choice(verbs), *words) + c.command("NOOP", str(n)))
            while c.words()[0]:
                pass
            self.assertEqual(c.line(), b'OK (TAG "%d") "Done"' % n)

    def test_a_literal_that_is_too_large_is_refused_before_it_is_sent(self):
        for user, skipped, code in ((None, 8193, ""), ("alice", 2 * MIB, "QUOTA/MAXSIZE")):
            c = self.managesieve(user)
            c.send(b"NOOP {%d+}\r\n" % skipped)
            self.refused(c.reply(), code)
            c.send(b"LOGOUT\r\n".rjust(skipped, b"\n") + b"\r\n")
            self.assertEqual(c.ask("NOOP", "alive").code, "TAG")
            c.send(b"NOOP {4294967295+}\r\n")
            self.refused(c.reply(), code, status="BYE")
            self.assertTrue(c.closed())

    def test_large_scripts_share_a_budget_that_small_ones_do_not_need(self):
        c, large = self.fresh("budget"), script_of(MIB // 4)
        c.must("PUTSCRIPT", "large", large)
        holders = [self.managesieve("budget") for _ in range(BUDGET_MIB)]
        for holder in holders:  # one packet, so its reply shows that the literal is announced
            holder.send(b"NOOP\r\nCHECKSCRIPT {%d+}\r\n" % MIB)
            holder.reply()
        self.refused(c.ask("CHECKSCRIPT", large), "TRYLATER")
        self.refused(c.ask("GETSCRIPT", "large"), "TRYLATER")
        c.must("PUTSCRIPT", "small", FILING)
        holders[0].close()
        eventually(lambda: c.ask("CHECKSCRIPT", large).status == "OK", "the share of a client that has gone")
        for _ in range(5):
            c.must("GETSCRIPT", "large")
        for holder in holders:
            holder.close()


class OneLoop(SieveCase):
    settings = {"frontend.threads": "1"}
    LARGE = b"if true {}" * (MIB // 10)

    def longest_share_of_a_wait(self, work) -> float:
        other, waits = self.managesieve(), []
        working = threading.Thread(target=work)
        working.start()
        while working.is_alive():
            begun = time.monotonic()
            other.must("NOOP")
            waits.append(time.monotonic() - begun)
        return max(waits) / sum(waits) if waits else 1

    def test_others_are_served_while_a_large_script_is_compiled(self):
        c, imap, said = self.managesieve("alice"), self.wire_imap("alice", "INBOX"), []
        for work in (lambda: said.append(c.ask("CHECKSCRIPT", self.LARGE).status),
                     lambda: said.append(imap.ask(b"FILTER SIEVE SCRIPT {%d+}\r\n%s ALL" % (len(self.LARGE), self.LARGE))[0])):
            eventually(lambda: self.longest_share_of_a_wait(work) < 0.3, "a compilation during which NOOP is answered throughout")
        self.assertEqual(set(said), {"OK"})

    def test_only_so_many_large_scripts_are_compiled_at_once(self):
        clients, command = [self.managesieve("alice") for _ in range(6)], ManageSieve.command("CHECKSCRIPT", self.LARGE)

        def some_are_refused():
            for part in command[:-2], command[-2:]:
                for c in clients:
                    c.send(part)
            replies = {c.reply()[:2] for c in clients}
            self.assertEqual(replies - {("NO", "TRYLATER")}, {("OK", "")})
            return len(replies) == 2
        eventually(some_are_refused, "a round in which the compilations overlap")
        clients[0].must("CHECKSCRIPT", self.LARGE)


class Logins(SieveCase):
    settings = {"auth.insecure": "false", "abuse.user_sessions_max": "2"}

    def secure(self, user: str | None = None) -> ManageSieve:
        c = self.managesieve()
        c.starttls(self.tls())
        if user:
            c.login(self.address(user), self.password(user))
        return c

    def test_passwords_need_tls(self):
        c = self.managesieve()
        self.assertEqual([capabilities(c.greeting)[name] for name in ("SASL", "STARTTLS")], ["", ""])
        self.refused(c.ask("AUTHENTICATE", "PLAIN", c.plain(self.address("alice"), self.password("alice"))), "ENCRYPT-NEEDED")
        self.refused(c.ask("AUTHENTICATE", "LOGIN"), "ENCRYPT-NEEDED")
        after = capabilities(c.starttls(self.tls()))
        self.assertEqual((after["SASL"], "STARTTLS" in after), ("PLAIN LOGIN", False))
        self.refused(c.ask("STARTTLS"), text="already")

    def test_nothing_runs_that_was_sent_behind_starttls(self):
        c = self.managesieve()
        c.send(b'STARTTLS\r\nNOOP "smuggled"\r\n')
        self.refused(c.reply(), status="BYE")
        self.assertEqual((c.closed(), c.pending), (True, b""))

    def test_login_asks_in_turn_and_an_exchange_can_fail_at_each_step(self):
        c, user = self.secure(), self.new_user("steps")
        self.refused(c.ask("AUTHENTICATE", "CRAM-MD5"), text="Unknown mechanism")
        for response in (b'"*"', b'"no base64"', b"LOGOUT", b"", b'"%s"' % b64("no NUL").encode(), b"{9000+}\r\n" + b"A" * 9000,
                         b'"%s"' % c.plain(user, self.password(user), "alice@example.test").encode()):
            c.send(b'AUTHENTICATE "PLAIN"\r\n')
            self.assertEqual(c.line(), b'""')
            c.send(response + b"\r\n")
            self.refused(c.reply())
        for initial in ((), (b64(user),)):
            c.send(c.command("AUTHENTICATE", "login", *initial))
            if not initial:
                self.assertEqual(c.words()[1], [b64("Username:").encode()])
                c.send(f'"{b64(user)}"\r\n')
            self.assertEqual(c.words()[1], [b64("Password:").encode()])
            c.send(f'"{b64(self.password(user))}"\r\n')
            self.assertEqual(c.reply().status, "OK")
            c.must("UNAUTHENTICATE")

    def test_five_wrong_passwords_end_the_connection_also_with_a_login_between(self):
        c, user = self.secure(), self.new_user("guessed")
        for _ in range(4):
            self.refused(c.ask("AUTHENTICATE", "PLAIN", c.plain(user, "wrong")), text="Authentication failed")
        c.login(user, self.password(user))
        c.must("UNAUTHENTICATE")
        self.refused(c.ask("AUTHENTICATE", "PLAIN", c.plain("my password", "wrong")), status="BYE")
        self.assertTrue(c.closed())
        eventually(lambda: [(line["user"], line["ip"]) for line in self.logged("managesieve.login_failed") if line["err"] == "ERR_AUTH"] ==
                   [(user, "127.0.0.1")] * 4 + [("", "127.0.0.1")], "the log lines")

    def test_operators_see_and_end_sessions_and_a_user_has_only_so_many(self):
        def sessions():
            return [s["protocol"] for s in json.loads(self.server.ctl("session", "list", user, "--json").stdout)]
        user = self.new_user("watched")
        leaving, staying, third = self.secure(user), self.secure(user), self.secure()
        self.refused(third.ask("AUTHENTICATE", "PLAIN", third.plain(user, self.password(user))), "TRYLATER", "too many sessions")
        leaving.must("UNAUTHENTICATE")
        third.login(user, self.password(user))
        eventually(lambda: sessions() == ["managesieve"] * 2, "the sessions")
        self.server.ctl("user", "disable", user)
        for c in (staying, third):
            self.refused(c.reply(), text="login has ended", status="BYE")
        self.refused(leaving.ask("AUTHENTICATE", "PLAIN", leaving.plain(user, self.password(user))), text="disabled")


class LoginTimeout(SieveCase):
    users = ()
    settings = {"managesieve.login_timeout": "2 s", "storage.shards": "1"}

    def test_commands_do_not_extend_the_time_for_a_login(self):
        c = self.managesieve()
        reply = eventually(lambda: (r := c.ask("NOOP")).status != "OK" and r, "the end of the session", deadline_s=50, pause_s=0.1)  # the default is 1 min
        self.refused(reply, text="Login timed out", status="BYE")


class IdleTimeout(SieveCase):
    users = ("alice",)
    settings = {"managesieve.idle_timeout": "1 s", "storage.shards": "1"}

    def test_silence_ends_a_session(self):
        self.refused(self.managesieve("alice").reply(), text="Idle", status="BYE")


class Life(SieveCase):
    settings = {"cluster.level_max": "7", "storage.shards": "1"}

    def test_a_cluster_that_is_not_upgraded_has_no_scripts_yet(self):
        c = self.managesieve("alice")
        self.assertEqual(c.must("LISTSCRIPTS"), [])
        self.refused(c.ask("PUTSCRIPT", "a", b"keep;"), "TRYLATER", "upgrade")
        self.assertNotIn("sieve_script", self.server.ctl("user", "show", "alice@example.test").stdout)

    def test_a_session_outlives_storage_that_does_not_answer(self):
        server = pillarbox.Server({"storage.shards": "1", "frontend.rpc_timeout": "1 s"}, split=True).start()
        self.addCleanup(server.stop)
        server.add_domain()
        user, storage = server.add_user("alice"), server.processes[0].process
        with ManageSieve(server.ports["managesieve"]) as c:
            eventually(lambda: c.ask("AUTHENTICATE", "PLAIN", c.plain(user, server.passwords[user])).status == "OK", "the login")
            eventually(lambda: c.ask("PUTSCRIPT", "main", FILING).status == "OK", "the cluster's level")
            pillarbox.suspend(storage.pid)
            self.addCleanup(storage.send_signal, signal.SIGCONT)
            os.waitid(os.P_PID, storage.pid, os.WSTOPPED)
            self.refused(c.ask("LISTSCRIPTS"), "TRYLATER")
            c.must("CHECKSCRIPT", FILING)
            storage.send_signal(signal.SIGCONT)
            eventually(lambda: c.ask("LISTSCRIPTS").lines == [[b"main"]], "storage")


class DefaultPort(SieveCase):
    """In a network of its own, where port 2419 is the test's."""

    @classmethod
    def setUpClass(cls):
        pass

    @classmethod
    def tearDownClass(cls):
        pass

    def run(self, result=None):
        if os.environ.get("PB_OWN_NETWORK"):
            return super().run(result)
        return unittest.FunctionTestCase(self.run_apart, description=self.id()).run(result)

    def run_apart(self) -> None:
        unshare = ["unshare", "--map-root-user", "--net"]
        if subprocess.run(unshare + ["true"]).returncode != 0:
            raise unittest.SkipTest("no network namespaces")
        subprocess.run(unshare + ["sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable, __file__, self.id().partition(".")[2]],
                       env=dict(os.environ, PB_OWN_NETWORK="1"), preexec_fn=pillarbox.die_with_parent, check=True, timeout=120)

    def start(self, settings: dict[str, str]) -> None:
        self.server = pillarbox.Server({"storage.shards": "1"})
        del self.server.settings["managesieve.listen"]
        self.server.settings.update(settings)
        self.server.start()
        self.addCleanup(self.server.stop)

    def test_it_gives_way_to_another_key_and_to_another_server(self):
        self.start({"imap.listen": "*:2419"})
        eventually(lambda: self.logged("frontend.port_shared"), "the warning")
        self.start({})
        eventually(lambda: [line["protocol"] for line in self.logged("net.left_out")] == ["managesieve"], "the warning")
        for _ in range(8):
            with Imap(2419) as imap:
                self.assertIn(b"* OK", imap.greeting)
        self.doCleanups()
        self.start({})
        with ManageSieve(2419) as c:
            self.doCleanups()
            self.refused(c.reply(), "TRYLATER", "shutting down", "BYE")


class SieveConnect(SieveCase):
    settings = {"auth.insecure": "false"}

    def run_client(self, *argv: str, user: str = "alice") -> subprocess.CompletedProcess[str]:
        return subprocess.run(["sieve-connect", "--server", "localhost", "-4", "--port", str(self.server.ports["managesieve"]), "--nosrv",
                               "--tlscafile", self.server.ca, "--user", self.address(user), "--passwordfd", "0", *argv],
                              input=self.password(user) + "\n", capture_output=True, text=True, timeout=60, cwd=self.server.folder)

    def must(self, *argv: str) -> str:
        r = self.run_client(*argv)
        self.assertEqual(r.returncode, 0, r)
        return r.stdout

    def test_a_script_is_checked_uploaded_activated_and_runs(self):
        for name, text in (("good", FILING), ("broken", BROKEN)):
            with open(os.path.join(self.server.folder, name), "wb") as f:
                f.write(text)
        broken = self.run_client("--checkscript", "--localsieve", "broken")
        self.assertNotEqual(broken.returncode, 0)
        self.assertIn("line 2: column 3:", broken.stdout + broken.stderr)
        self.must("--checkscript", "--localsieve", "good", "--authmech", "LOGIN")
        self.must("--upload", "--localsieve", "good", "--remotesieve", "main", "--authmech", "PLAIN")
        self.must("--activate", "--remotesieve", "main")
        self.assertEqual(self.must("--list").split(), ['"main"', "ACTIVE"])
        self.must("--download", "--remotesieve", "main", "--localsieve", "copy")
        with open(os.path.join(self.server.folder, "copy"), "rb") as f:
            self.assertEqual(f.read().splitlines(), FILING.splitlines())

        c = self.managesieve()
        c.starttls(self.tls())
        c.login(self.address("alice"), self.password("alice"))
        self.refused(c.ask("DELETESCRIPT", "main"), "ACTIVE")
        c.must("RENAMESCRIPT", "main", "renamed")
        self.assertEqual(c.must("LISTSCRIPTS"), [[b"renamed", b"ACTIVE"]])
        self.deliver("alice", b"Subject: first\r\n\r\n")
        self.must("--deactivate")
        self.deliver("alice", b"Subject: second\r\n\r\n")
        self.must("--delete", "--remotesieve", "renamed")
        self.assertEqual(c.must("LISTSCRIPTS"), [])

        imap = Imap(self.server.ports["imaps"], self.tls())
        self.closing(imap, imap.close).login(self.address("alice"), self.password("alice"))
        for folder, subject in (("Filed", b"first"), ("INBOX", b"second")):
            imap.must(f"SELECT {folder}")
            message, = imap.must("FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]")
            self.assertIn(subject, message)


if __name__ == "__main__":
    if sys.argv[1:] == ["SieveConnect"] and not shutil.which("sieve-connect"):
        print("skipped: sieve-connect is not installed")
        sys.exit(pillarbox.SKIP)
    case.main()
