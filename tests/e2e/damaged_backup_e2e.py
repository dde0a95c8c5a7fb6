#!/usr/bin/env python3
"""One server with damaged messages: the rest is served and backed up, and `ctl restore --damaged` brings them back."""
# Covers: storage/backup/** deploy/admin/backup/** deploy/admin/ctl

import os
import poplib
import random
import re
import shutil
import smtplib
import subprocess

import case
import lmdb_pages
import pillarbox
from polling import eventually

IN_FULL, SOUND, LARGE, IN_LOG, NEVER_SAVED, LAST = range(1, 7)
DAMAGED = [IN_FULL, LARGE, IN_LOG, NEVER_SAVED]


def message(uid):
    """It does not compress, so its octets can be found in the store."""
    octets = random.Random(uid).randbytes(400000 if uid == LARGE else 1500).translate(bytes.maketrans(b"\0\r\n", b"abc"))
    return b"Subject: x\r\n\r\nneedle\r\n" + b"".join(octets[at:at + 900] + b"\r\n" for at in range(0, len(octets), 900))


def named(text, word):
    return sorted(int(uid) for uid in re.findall(rf"{word}: alice@example.test, folder INBOX, UID (\d+)$", text, re.M))


class Case(case.ServerCase):
    users = ("alice",)
    settings = {"storage.sole_log": "64 MiB", "storage.shards": "1", "storage.undelete_retention": "0"}

    def path(self, *names):
        return os.path.join(self.server.folder, *names)

    def ctl(self, *argv, status=0, server=None):
        r = (server or self.server).ctl(*argv, check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return r.stdout + r.stderr

    def rotate(self, *options, status=0):
        return self.ctl("backup", "rotate", self.path("chains"), "--keep", "1", *options, status=status)

    def chains(self):
        return [self.path("chains", name) for name in sorted(os.listdir(self.path("chains"))) if name != ".restores"]

    def append(self, *uids):
        with self.imap("alice") as c:
            for uid in uids:
                self.ok(c.append("INBOX", r"(\Flagged)", None, message(uid)))


class Rows(Case):
    users = ("alice", "bob")

    def a_restored_server_has_the_same_damage(self):
        self.ctl("backup", self.path("lacking"), status=1)
        other = pillarbox.Server(self.settings).start()
        self.addCleanup(other.stop)
        self.assertIn("A replicated cluster cannot run without those rows", self.ctl("restore", "--from", self.path("lacking"), status=1, server=other))
        for p in reversed(other.processes):
            self.assertEqual(p.terminate(), 0)
        shutil.rmtree(other.data)
        self.ctl("restore", "--from", self.path("lacking"), server=other)
        other.restart()
        self.assertEqual(self.ctl("scrub", "start", "--wait", status=1, server=other).count("\tlost\t"), 3)
        with smtplib.LMTP("127.0.0.1", other.ports["lmtp"], timeout=pillarbox.CTL_S) as lmtp:
            self.assertRaises(smtplib.SMTPException, lmtp.sendmail, "", [self.address("alice")], message(LAST))
            self.assertEqual(lmtp.sendmail("", [self.address("bob")], message(LAST)), {})

    def test_rows_that_have_changed_since_the_full_backup_come_back_and_others_are_served_meanwhile(self):
        self.append(IN_FULL)
        self.ctl("backup", self.path("monday"))
        self.append(IN_LOG)
        eventually(lambda: "checksums=yes" in self.ctl("scrub", "status"), "checksums")
        for p in reversed(self.server.processes):
            self.assertEqual(p.terminate(), 0)
        path = os.path.join(self.server.data, "volume.mdb")
        rows = [b"Sa" + (1).to_bytes(8, "big") + rest for rest in (b"A", b"M" + (1).to_bytes(4, "big"))]
        places = [at for key, at in lmdb_pages.Pages(path).values().items() if key[4:] in rows or key.endswith(b"test\0alice")]
        self.assertEqual(len(places), 3)
        with open(path, "r+b") as f:
            for at in places:
                os.pwrite(f.fileno(), b"\xa5" * 3, at + 1)
        self.server.restart()
        self.assertIn("alice@example.test, folder INBOX\n", self.ctl("scrub", "start", "--wait", status=1))
        self.imap("bob", "INBOX").logout()
        self.a_restored_server_has_the_same_damage()

        self.assertIn("add an increment", self.ctl("restore", "--damaged", "--from", self.path("monday"), status=1))
        self.server.ctl("backup", self.path("monday"), "--incremental", check=False)
        self.ctl("restore", "--damaged", "--from", self.path("monday"), "--tmp", self.path())
        with self.imap("alice", "INBOX") as c:
            self.assertEqual(self.body_of(c, 2), message(IN_LOG))


class Alone(Case):
    def damage(self):
        for p in reversed(self.server.processes):
            self.assertEqual(p.terminate(), 0)
        with open(os.path.join(self.server.data, "volume.mdb"), "r+b") as f:
            stored = f.read()
            for uid in DAMAGED:
                octets = message(uid)[-300:-280] if uid != LARGE else message(uid)[300000:300020]
                self.assertIn(octets, stored)
                stored = stored.replace(octets, bytes([octets[0] ^ 1]) + octets[1:])
            f.seek(0)
            f.write(stored)
        self.server.restart()

    def backups_save_the_rest(self):
        said = self.ctl("backup", self.path("by-hand"), "--incremental", status=1)
        self.assertIn("an entry of its log is damaged", said)
        self.assertEqual(named(said, "lacking"), DAMAGED, said)
        self.assertEqual(named(self.rotate("--full-every", "1s", status=1), "lacking"), DAMAGED)
        self.assertIn("0 bases", self.rotate(status=1))
        self.assertEqual(len(self.chains()), 2)
        self.assertEqual(named(self.ctl("backup", "verify", self.chains()[1], status=1), "lacking"), DAMAGED)

    def the_rest_is_served(self):
        with self.imap("alice", "INBOX") as c:
            status, why = c.uid("FETCH", "1:*", "(BODY.PEEK[])")
            self.assertEqual((status, why[0].split()[0]), ("NO", b"[CORRUPTION]"))
            self.assertEqual([part[1] for part in c.response("FETCH")[1] if part != b")"], [message(SOUND), message(LAST)])
            self.assertEqual(self.uids(c, "NOT BODY elsewhere"), [SOUND, LAST])
        pop = self.pop3("alice")
        for number in range(1, LAST + 1):
            if number in DAMAGED:
                self.assertRaisesRegex(poplib.error_proto, "-ERR .SYS/PERM", pop.retr, number)
            else:
                self.assertEqual(b"\r\n".join(pop.retr(number)[1] + [b""]), message(number))
        pop.quit()

    def the_rest_is_restored(self):
        said = self.ctl("restore", "--from", self.path("chains"), "--account", "alice@example.test")
        self.assertEqual([int(uid) for uid in re.findall(r"UID (\d+) is damaged or missing", said)], DAMAGED)
        self.assertIn("Restored/INBOX\t2 restored", said)
        r = subprocess.run([self.server.program, "ctl", "--data", self.path("new"), "--set", "storage.map_size=1 GiB", "restore",
                            "--from", self.path("chains")], capture_output=True, text=True, timeout=pillarbox.CTL_S)
        self.assertEqual((r.returncode, named(r.stderr, "lacking")), (0, DAMAGED), r.stderr)
        other = pillarbox.Server(self.settings).start()
        self.addCleanup(other.stop)
        self.assertEqual(named(self.ctl("restore", "--from", self.path("chains"), server=other), "lacking"), DAMAGED)
        self.assertIn("no backup of this cluster", self.ctl("restore", "--damaged", "--from", self.path("chains"), status=1, server=other))

    def test_damaged_messages_come_back_from_a_full_backup_and_from_a_log(self):
        self.append(IN_FULL, SOUND, LARGE)
        self.rotate()
        self.append(IN_LOG)
        self.rotate()
        self.ctl("backup", self.path("by-hand"))
        self.append(NEVER_SAVED, LAST)
        self.damage()
        self.backups_save_the_rest()
        self.the_rest_is_served()
        self.the_rest_is_restored()

        said = self.ctl("restore", "--damaged", "--from", self.path("chains"), status=1)
        self.assertEqual((named(said, "restored"), named(said, "still damaged")), ([IN_FULL, LARGE, IN_LOG], [NEVER_SAVED]), said)
        with self.imap("alice", "INBOX") as c:
            for uid in IN_FULL, LARGE, IN_LOG:
                self.assertEqual(self.body_of(c, uid), message(uid))
            self.assertEqual(self.uids(c, "FLAGGED"), list(range(1, LAST + 1)))
            self.ok(c.uid("STORE", str(NEVER_SAVED), "+FLAGS", r"(\Deleted)"))
            self.ok(c.expunge())
        eventually(lambda: self.server.ctl("restore", "--damaged", "--from", self.chains()[1], check=False).returncode == 0,
                   "the end of the damage")
        self.assertIn("1 bases", self.rotate())
        self.assertEqual(len(self.chains()), 1)


if __name__ == "__main__":
    case.main()
