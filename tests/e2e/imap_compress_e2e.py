#!/usr/bin/env python3
"""COMPRESS=DEFLATE. `Cost` measures memory and the delay of other sessions; PB_SESSIONS sets its size."""
# Covers: frontend/imap/session frontend/net

import base64
import os
import random
import re
import shutil
import subprocess
import threading
import time
import zlib
from unittest import mock

import case
import hostile
import mail
import pillarbox
import timing
from polling import eventually

KIB = 1024
EMPTY_BLOCK = b"\0\0\0\xff\xff"
USED = "pillarbox_imap_budget_used_bytes"


def deflated(octets):
    z = zlib.compressobj(wbits=-15)
    return z.compress(octets) + z.flush(zlib.Z_SYNC_FLUSH)


def send_until_closed(c, wire_octets, times):
    try:
        for _ in range(times):
            c.sock.raw.sendall(wire_octets)
    except OSError:
        pass


class Compressing(case.ServerCase):
    users = ("alice",)

    def compressed(self, mailbox=None, flush=zlib.Z_SYNC_FLUSH):
        c = self.wire_imap("alice", mailbox)
        c.compress(flush)
        return c

    def metric(self, name):
        return int(re.search(rf"^{name} (\d+)", self.server.get("/metrics")[1], re.M)[1])


class Sessions(Compressing):
    settings = {"frontend.threads": "1", "message_size_max": "2 MiB", "imap.memory_budget": "1 MiB"}

    def test_each_flush_mode_works_one_octet_at_a_time(self):
        for flush in (zlib.Z_PARTIAL_FLUSH, zlib.Z_SYNC_FLUSH, zlib.Z_FULL_FLUSH, zlib.Z_FINISH):
            c = self.compressed("INBOX", flush)
            for piece in (1, None):
                c.sock.piece = piece
                c.append("INBOX", mail.made(flush))
                self.assertIn(mail.made(flush), c.must("FETCH * BODY.PEEK[]")[0])
        eventually(lambda: self.metric(USED) == 0, "idle sessions hold nothing of the budget")

    def test_only_a_user_compresses_and_only_once(self):
        c = self.wire_imap()
        self.assertEqual(c.ask("COMPRESS DEFLATE")[0], "BAD")
        c.login(self.address("alice"), self.password("alice"))
        self.assertIn(b" COMPRESS=DEFLATE", c.must("CAPABILITY")[0])
        self.assertEqual(c.ask("COMPRESS ZSTD")[0], "BAD")
        c.compress()
        self.assertRegex(" ".join(c.ask("COMPRESS DEFLATE")[:2]), r"^NO \[COMPRESSIONACTIVE\]")
        self.assertEqual(c.ask("STARTTLS")[0], "BAD")
        self.assertEqual(c.must("LOGOUT"), [b"* BYE Logging out"])

    def test_octets_behind_the_command_are_compressed_also_under_tls(self):
        c = self.wire_imap()
        c.must("STARTTLS")
        c.start_tls(self.tls())
        c.login(self.address("alice"), self.password("alice"))
        c.send(b"a NOOP\r\nb COMPRESS DEFLATE\r\n" + deflated(b"c NOOP\r\nd NO"))
        self.assertEqual([c.finish(tag)[0] for tag in (b"a", b"b")], ["OK", "OK"])
        c.start_deflate()
        c.send(b"OP\r\n")
        self.assertEqual([c.finish(tag)[0] for tag in (b"c", b"d")], ["OK", "OK"])

    def test_large_messages_stream_in_and_out(self):
        c = self.compressed("INBOX", zlib.Z_PARTIAL_FLUSH)
        file = random.Random(1).randbytes(300_000)
        for message in (mail.made(1, 2_000_000), b"Content-Transfer-Encoding: base64\r\n\r\n" + mail.crlf(base64.encodebytes(file))):
            c.send(b"a APPEND INBOX {%d}\r\n" % len(message))
            self.assertTrue(c.line().startswith(b"+"))
            c.send(message + b"\r\nb NOOP\r\n")
            self.assertEqual([c.finish(tag)[0] for tag in (b"a", b"b")], ["OK", "OK"])
            before = c.sock.received
            self.assertTrue(message in c.must("FETCH * BODY.PEEK[]")[0])
            self.assertLess(c.sock.received - before, len(zlib.compress(message)) * 1.1 + 30_000)
        self.assertTrue(file in c.must("FETCH * BINARY.PEEK[1]")[0])
        c.append("INBOX", b"\r\na\0b")
        self.assertTrue(c.must("FETCH * BODY.PEEK[1]")[0].endswith(b"a\x80b)"))

    def test_an_idling_session_hears_of_mail(self):
        c = self.compressed("INBOX", zlib.Z_PARTIAL_FLUSH)
        c.send("a IDLE\r\n")
        self.assertTrue(c.line().startswith(b"+"))
        self.deliver("alice", mail.made(2))
        self.assertRegex(c.line(), rb"EXISTS$")
        c.send("DONE\r\n")
        self.assertEqual(c.finish(b"a")[0], "OK")

    def test_a_client_that_does_not_read_delays_nobody_and_loses_nothing(self):
        slow, other = self.compressed("INBOX"), self.compressed("INBOX")
        message = mail.dense(3, 1_000_000)
        slow.append("INBOX", message)
        slow.send("a FETCH * BODY.PEEK[]\r\n" * 8)
        for _ in range(2):  # the same thread's deflater
            self.assertTrue(message in other.must("FETCH * BODY.PEEK[]")[-1])
        self.assertEqual(self.metric(USED), 0)
        for _ in range(8):
            self.assertTrue(message in slow.finish(b"a")[2][0])

    def test_input_that_is_broken_empty_or_endless_ends_the_session(self):
        for octets, times, bye in ((b"\x07a NOOP\r\n", 1, b"* BYE Compressed data is invalid"),
                                   (EMPTY_BLOCK * 1000, 20, b"* BYE [LIMIT]"),
                                   (deflated(b"x" * KIB * KIB), 10, b"* BYE [LIMIT]")):
            c = self.compressed()
            send_until_closed(c, octets, times)
            self.assertTrue(c.line().startswith(bye))
            self.assertTrue(c.closed())
        eventually(lambda: self.metric(USED) == 0, "the budget is given back")

    def test_an_endless_line_behind_a_message_ends_the_session(self):
        c = self.compressed()
        c.send(b"a APPEND INBOX {1+}\r\nx")
        send_until_closed(c, deflated(b" " * KIB * KIB), 10)
        self.assertTrue(c.line().startswith(b"* BYE [LIMIT]"))

    def test_the_other_extensions_work_compressed_in_a_shared_folder(self):
        owner = self.wire_imap(self.new_user("owner"))
        owner.must(f"SETACL INBOX {self.address('alice')} lri")
        shared = b'"Other Users/owner@example.test/INBOX"'
        message = b"Content-Transfer-Encoding: base64\r\n\r\naGk=\r\n"
        c = self.compressed(flush=zlib.Z_PARTIAL_FLUSH)
        c.must("ENABLE IMAP4rev2 QRESYNC")
        long = mail.made(4, 2_000_000)  # together more than may be skipped
        c.must(b"APPEND " + shared + b"".join(b" {%d+}\r\n%s" % (len(m), m) for m in (long, long, long, message)))
        c.must(b"SELECT " + shared)
        c.must("SORT RETURN (SAVE MIN) (SIZE) UTF-8 ALL")
        self.assertEqual(c.must("FETCH $ (BINARY[1] PREVIEW)"), [b'* 4 FETCH (PREVIEW "hi" BINARY[1] ~{2}\r\nhi)'])
        self.assertNotIn(b"Seen", c.must("FETCH 4 FLAGS")[0])
        c.must("NOTIFY SET (selected (MessageNew (uid PREVIEW (LAZY) BINARY.SIZE[1]) MessageExpunge))")
        owner.append("INBOX", message)
        self.assertEqual(c.response(), b"* 5 EXISTS")
        self.assertRegex(c.response(), rb'^\* 5 FETCH \(UID 5 PREVIEW "hi" MODSEQ \(\d+\) BINARY.SIZE\[1\] 2\)$')

    def test_commands_renew_the_limit(self):
        c = self.compressed()
        for _ in range(3):
            self.assertEqual(c.ask(b"APPEND INBOX {3000000+}\r\n" + b"x" * 3_000_000)[0], "NO")
            self.assertEqual(c.ask(b"NOOP " + b"x" * 2_000_000)[0], "BAD")

    def test_sessions_within_a_block_wait_for_the_budget(self):
        noop = deflated(b"abcdefghijklmnopqrstuvwxyz NOOP\r\n")
        refusals = self.metric("pillarbox_imap_budget_refusals_total")
        sessions = [self.compressed() for _ in range(8)]
        for c in sessions:
            c.sock.raw.sendall(noop[:10])
        eventually(lambda: self.metric(USED) == 6 * 56 * KIB, "the account holds its share of the budget")
        self.compressed().must("NOOP")
        for c in sessions:
            c.sock.raw.sendall(noop[10:])
        self.assertEqual({c.line().split()[1] for c in sessions}, {b"OK"})
        self.assertEqual((self.metric(USED), self.metric("pillarbox_imap_budget_refusals_total")), (0, refusals))

    def test_mbsync_syncs_both_ways_compressed(self):
        if shutil.which("mbsync") is None:
            self.skipTest("mbsync is not installed")
        user = self.new_user("sync")
        store = os.path.join(self.server.folder, "maildir")
        for name in ("cur", "new", "tmp"):
            os.makedirs(os.path.join(store, name))
        c = self.wire_imap(user, "INBOX")
        for n in range(10):
            c.append("INBOX", mail.made(n, 50_000))
            with open(os.path.join(store, "new", f"{n}.local"), "wb") as f:
                f.write(mail.made(100 + n, 50_000).replace(b"\r\n", b"\n"))
        with open(store + ".rc", "w") as f:
            f.write(f"IMAPStore far\nHost localhost\nPort {self.server.ports['imaps']}\nUser {user}\nPass {self.password(user)}\n"
                    f"SSLType IMAPS\nCertificateFile {self.server.ca}\n\nMaildirStore near\nInbox {store}\n\n"
                    "Channel inbox\nFar :far:\nNear :near:\nSyncState *\n")
        counters = ("pillarbox_bytes_in_total", "pillarbox_bytes_out_total")
        before = [self.metric(name) for name in counters]
        r = subprocess.run(["mbsync", "-Dn", "-c", store + ".rc", "-a"], capture_output=True, timeout=120)
        self.assertEqual(r.returncode, 0, r)
        self.assertRegex(r.stdout, rb"(?s)>>> (\d+) COMPRESS DEFLATE.*\n\1 OK DEFLATE active")
        bytes_in, bytes_out = (self.metric(name) - was for name, was in zip(counters, before))
        bytes_out -= 2 * len(self.server.get("/metrics")[1])  # these answers count too
        self.assertLess(max(bytes_in, bytes_out), 250_000)  # half of the mail
        self.assertEqual(len(os.listdir(os.path.join(store, "new")) + os.listdir(os.path.join(store, "cur"))), 20)
        bodies = b"".join(c.must("UID FETCH 1:* BODY.PEEK[TEXT]"))
        self.assertEqual([mail.made(100 + n, 50_000).split(b"\r\n\r\n")[1] in bodies for n in range(10)], [True] * 10)

    def test_the_bye_of_a_shutdown_is_compressed(self):
        c = self.compressed("INBOX")
        c.send("a IDLE\r\n")
        c.line()
        self.server.processes[-1].process.terminate()
        self.assertEqual(c.line(), b"* BYE Server is shutting down")
        c.close()
        self.assertEqual(self.server.processes[-1].process.wait(60), 0)
        self.server.kill9()
        self.server.restart()


class Cost(Compressing):
    SESSIONS = int(os.environ.get("PB_SESSIONS", "1000"))
    settings = {"frontend.threads": "1", "frontend.connections_per_ip_max": "100000", "imap.idle_timeout": "1 min"}

    @classmethod
    def setUpClass(cls):
        with mock.patch.dict(os.environ, PB_BIN=hostile.program() or pillarbox.binary()):
            super().setUpClass()

    def idle(self, history):
        c = self.wire_imap("alice", "INBOX")
        if history:
            c.must("NOTIFY SET (selected (MessageNew MessageExpunge FlagChange)) (personal (MessageNew MessageExpunge MailboxName))")
            c.compress(zlib.Z_PARTIAL_FLUSH)
            c.must(f'SEARCH SUBJECT "{history}"' if len(history) < 100 else "UID FETCH " + history + " FLAGS")
        c.send("a IDLE\r\n")
        self.assertTrue(c.line().startswith(b"+"))

    def test_an_idle_session_with_a_full_history_stays_below_48_kib(self):
        hostile.raise_files()
        pid = self.server.processes[-1].pid
        for name, history in (("plain", ""), ("compressed, little sent", "x"), ("compressed, 40 KB sent", ",".join(map(str, range(1000, 9000))))):
            for _ in range(20):  # what the process allocates only once
                self.idle(history)
            time.sleep(1.5)  # idle stacks give their pages back
            before = hostile.memory(pid)
            for _ in range(self.SESSIONS):
                self.idle(history)
            time.sleep(1.5)
            each = (hostile.memory(pid) - before) / self.SESSIONS / KIB
            print(f"\n{name}: {each:.1f} KiB a session", flush=True)
            if not hostile.sanitized(self.server):
                self.assertLess(each, 48)

    def test_hostile_input_delays_another_session_by_milliseconds(self):
        other = self.wire_imap("alice")
        for name, octets in (("an endless line", deflated(b"x" * 16 * KIB * KIB)), ("empty lines", deflated(b"\n" * KIB * KIB)),
                             ("empty blocks", EMPTY_BLOCK * 13000 + deflated(b"\n")), ("empty streams", b"\3\0" * 30000 + deflated(b"\n"))):
            c = self.compressed()
            sender = threading.Thread(target=send_until_closed, args=(c, octets, 5 if "line" in name else 500))
            sender.start()
            times, end = [], time.monotonic() + 1
            while time.monotonic() < end:
                begin = time.monotonic()
                other.must("NOOP")
                times.append(time.monotonic() - begin)
                time.sleep(0.001)
            sender.join()
            c.close()
            print(f"\n{name}: NOOP takes {hostile.quantile(sorted(times), 0.5) * 1000:.1f} ms, at most {max(times) * 1000:.1f}", flush=True)
            timing.assert_below(max(times), 0.25, f"the slowest NOOP beside {name}")

    def test_the_bye_of_a_timeout_is_compressed(self):
        c = self.compressed()
        c.sock.raw.settimeout(120)
        self.assertEqual(c.line(), b"* BYE Autologout; idle for too long")


if __name__ == "__main__":
    case.main()
