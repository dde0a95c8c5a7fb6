#!/usr/bin/env python3
"""The full-text index under the real program: whatever happens to it, searches find the same and the node goes on."""
# Covers: storage/text/** storage/node/indexer storage/search

import contextlib
import json
import os
import random
import re
import shutil
import stat
import struct
import subprocess

import case
import cold_store
import pillarbox
from polling import eventually
from search_mail import ENOUGH, MOST, append, make_message, search, verify
from small_disk import SmallDisk


class Index(case.ServerCase):
    """Alice has enough mail for an index."""
    users = ("alice", "bob")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        self = cls()
        cls.addClassCleanup(self.doCleanups)
        with self.wire_imap("alice") as client:
            append(client, range(1, ENOUGH + 1))

    def status(self, *user):
        row, = json.loads(self.server.ctl("index", "status", *map(self.address, user), "--json").stdout)
        return row

    def build(self, *user):
        self.server.ctl("index", "build", *map(self.address, user), "--wait")

    def metric(self, name):
        return int(re.search(rf"(?m)^{name} (\d+)", self.server.get("/metrics")[1])[1])

    def file(self):
        return os.path.join(self.server.data, "text.mdb")

    def stop(self):
        self.doCleanups()  # closes the clients, for which the server would wait
        self.assertEqual([p.terminate() for p in reversed(self.server.processes)], [0] * len(self.server.processes))
        self.server.kill9()

    def start(self, index=True):
        self.server.settings.pop("storage.text_index", None)
        if not index:
            self.server.settings["storage.text_index"] = "false"
        self.server.start()

    def verify(self, user="alice", count=ENOUGH, series="first"):
        verify(self.wire_imap(user, "INBOX"), count, series)

    def assert_narrows(self, user="alice", series="first"):
        client = self.wire_imap(user, "INBOX")
        before = self.metric("pillarbox_index_excluded_total")
        self.assertEqual(search(client, "BODY", f"{series}317x"), [317])
        self.assertGreater(self.metric("pillarbox_index_excluded_total") - before, 0.9 * MOST)

    def assert_comes_back(self):
        """By itself, or because of the searches."""
        self.verify()
        eventually(lambda: self.status("alice")["indexed"] >= MOST, "a new index")
        self.assert_narrows()
        self.verify()


class LargePages(Index):
    """As on some arm64 kernels. LMDB takes the system's page size for a new file, but 32 KiB at most."""
    SYSCONF = """#define _GNU_SOURCE
        #include <dlfcn.h>
        #include <unistd.h>
        long sysconf(int name) { return name == _SC_PAGESIZE ? SIZE : ((long (*)(int))dlsym(RTLD_NEXT, "sysconf"))(name); }"""

    def start_with_pages(self, kib):
        library = os.path.join(self.server.folder, f"pages{kib}.so")
        subprocess.run(["cc", "-shared", "-fPIC", f"-DSIZE={kib << 10}", "-o", library, "-x", "c", "-", "-ldl"], input=self.SYSCONF, text=True, check=True)
        self.server.environment = {"LD_PRELOAD": library}
        self.server.program = os.environ.get("PB_RELEASE_BIN", self.server.program)  # sanitizers need the true size
        self.start()

    def test_an_index_is_made_and_kept_with_pages_of_16_and_64_kib(self):
        for kib, of_lmdb in (16, 16), (64, 32):
            self.stop()
            os.unlink(self.file())
            self.start_with_pages(kib)
            self.build()
            self.assert_narrows()
            with open(self.file(), "rb") as f:
                self.assertEqual(struct.unpack_from("<I", f.read(44), 40)[0], of_lmdb << 10)
        self.assertNotRegex(self.server.logs(), "index.deleted|index.failed")


class Searching(Index):
    settings = {"storage.undelete_retention": "0"}  # A message that can be undeleted stays in the index.

    def test_answers_are_the_same_with_none_some_and_all_mail_indexed(self):
        user = self.new_user("half")
        client = self.wire_imap(user, "INBOX")
        self.build()
        read = self.metric("pillarbox_index_emails_total")
        append(client, range(1, 101))
        self.build(user)
        self.assertEqual(self.metric("pillarbox_index_emails_total"), read, "a small account gets no index")
        self.assertEqual([self.status(user)[k] for k in ("users_small", "indexed", "waiting")], [1, 0, 0])
        verify(client, 100)
        append(client, range(101, ENOUGH + 1))
        self.build(user)
        append(client, range(ENOUGH + 1, ENOUGH + 49))
        verify(client, ENOUGH + 48)
        self.assertEqual([self.status(user)[k] for k in ("state", "indexed", "waiting")], ["on", ENOUGH, 48])
        self.build()
        self.assertEqual((self.status(user)["indexed"], self.status()["waiting"]), (ENOUGH + 48, 0))
        verify(client, ENOUGH + 48)
        self.assert_narrows(user)
        for n in range(ENOUGH + 49, ENOUGH + 59, 2):  # in the moment after the 250, and after the OK
            self.deliver(user, make_message(n))
            client.must("NOOP")
            self.assertEqual(search(client, "TEXT", f"first{n}x"), [n])
            client.append("INBOX", make_message(n + 1))
            self.assertEqual(search(client, "TEXT", f"first{n + 1}x"), [n + 1])
        client.must(r"STORE 1:3 +FLAGS (\Deleted)")
        client.must("EXPUNGE")
        self.build(user)
        self.assertEqual(self.status(user)["indexed"], ENOUGH + 55)
        self.server.ctl("user", "remove", user)

    def test_off_by_account(self):
        alice = self.address("alice")
        self.build()
        self.assertEqual(self.server.ctl("user", "index", alice, "off").stdout, f"user\t{alice}\ntext_index\tno\n")
        self.assertIn("text_index\tno\n", self.server.ctl("user", "show", alice).stdout)
        eventually(lambda: self.status("alice")["bytes"] == 0, "the index to go by itself")
        self.verify()
        self.build()
        self.assertEqual([self.status()[k] for k in ("users_off", "indexed", "waiting")], [1, 0, 0])
        self.assertEqual(self.server.ctl("user", "index", alice, "maybe", check=False).returncode, 2)
        self.assertEqual(self.server.ctl("index", "build", self.address("nobody"), check=False).returncode, 1)
        self.server.ctl("user", "index", alice, "on")
        self.assert_comes_back()

    def test_off_for_the_node(self):
        self.stop()
        self.start(index=False)
        self.build()
        self.verify()
        self.assertEqual((self.status()["state"], self.status()["indexed"], os.path.exists(self.file())), ("off", 0, False))
        self.stop()
        self.start()
        eventually(lambda: self.status("alice")["indexed"] >= MOST, "an index of the mail that is there")
        self.assertEqual(stat.S_IMODE(os.stat(self.file()).st_mode), 0o600)

    def test_the_commands_of_the_page(self):
        with open(os.path.join(pillarbox.ROOT, "deploy/docs/operating/search.md")) as f:
            page = f.read()
        for command in re.findall(r"(?m)^    pillarbox ctl (.*)$", page):
            self.server.ctl(*command.split())
        self.assertEqual([key for key in self.status() if f"`{key}`" not in page], [])


class Damage(Index):
    def scribble(self, start):
        with open(self.file(), "r+b") as f:
            f.seek(start)
            f.write(random.Random(start).randbytes(os.path.getsize(self.file()) - start))

    def harms(self):
        return {"deleted": lambda: os.unlink(self.file()), "cut": lambda: os.truncate(self.file(), 8192),
                "garbage": lambda: self.scribble(0), "garbage behind the first pages": lambda: self.scribble(8192)}

    def test_while_the_node_runs(self):
        for name, harm in {**self.harms(), "written to, and still sound": lambda: os.utime(self.file(), (1, 1))}.items():
            with self.subTest(name):
                self.build()
                before = self.metric("pillarbox_index_deletions_total")
                client = self.wire_imap("alice", "INBOX")
                harm()
                verify(client, ENOUGH)
                self.build()
                self.assertEqual(self.metric("pillarbox_index_deletions_total"), before + 1)
                self.assert_narrows()

    def flip_in_leaves(self, at, bit):
        """In the head of each leaf page. A failing disk leaves the file's time as it is."""
        before = os.stat(self.file())
        with open(self.file(), "r+b") as f:
            data = f.read()
            for start in range(8192, len(data), 4096):
                if struct.unpack_from("<Q2xH", data, start) == (start // 4096, 2):
                    f.seek(start + at)
                    f.write(bytes([data[start + at] ^ bit]))
        os.utime(self.file(), ns=(before.st_atime_ns, before.st_mtime_ns))

    def test_wrong_bits_that_only_a_write_meets(self):
        client = self.wire_imap("alice")
        for at, bit in ((15, 0x40), (14, 0x02)):  # the start of the page's nodes
            with self.subTest(at=at, bit=bit):
                self.build()
                before = self.metric("pillarbox_index_deletions_total")
                self.flip_in_leaves(at, bit)
                client.must(f"CREATE flipped{at}")
                client.append(f"flipped{at}", make_message(1, "flipped"))
                self.build()
                self.assertEqual(self.metric("pillarbox_index_deletions_total"), before + 1)
                self.assert_narrows()

    def test_while_it_is_stopped(self):
        for name, harm in {**self.harms(), "empty": lambda: os.truncate(self.file(), 0)}.items():
            with self.subTest(name):
                self.build()
                self.stop()
                harm()
                self.server.start()
                self.assert_comes_back()

    def kill_at_size(self, size):
        """Polls very often, because the whole build takes milliseconds."""
        eventually(lambda: os.path.exists(self.file()) and os.path.getsize(self.file()) >= size, "the index to grow", pause_s=0.0002)
        self.server.kill9()

    def test_kill_9_while_it_builds_and_afterwards(self):
        for size in 0, 4 * 4096:  # while the file is made, and while the first mail is written to it
            self.server.kill9()
            os.unlink(self.file())
            self.server.launch()
            self.kill_at_size(size)
            self.server.start()
            self.assert_comes_back()
        self.build()
        self.server.kill9()
        self.server.start()
        self.build()
        self.assert_narrows()
        self.assertNotRegex(self.server.get("/metrics")[1], r"(?m)^pillarbox_index_emails_total [1-9]", "a sound index is kept")


class OlderMail(Index):
    """The store goes back in time while the index stays, and other mail gets the numbers of what was indexed."""

    def restore(self, backup, data):
        return subprocess.run([self.server.program, "ctl", "--data", data, "restore", "--from", backup], check=True,
                              capture_output=True, text=True, timeout=pillarbox.CTL_S).stdout

    def go_back(self, back):
        append(self.wire_imap("bob"), range(1, ENOUGH + 1))
        self.build()
        self.assert_narrows("bob")
        self.stop()
        aside = shutil.move(self.file(), self.server.folder)  # a restore wants an empty directory
        shutil.rmtree(self.server.data)
        back()
        self.start(index=False)  # an indexer would drop at once what reaches beyond the account's last mail
        append(self.wire_imap("bob"), range(1, ENOUGH + 1), "second")
        self.stop()
        shutil.move(aside, self.file())
        self.start()
        self.verify("bob", series="second")
        self.assertEqual(search(self.wire_imap("bob", "INBOX"), "BODY", "first317x"), [])
        self.build()
        self.assert_narrows("bob", "second")

    def test_a_backup_and_a_copy_of_the_store(self):
        backup, copy = (os.path.join(self.server.folder, name) for name in ("backup", "copy"))
        self.build()
        self.server.ctl("backup", backup)
        self.stop()
        self.assertEqual(self.server.check()[0], 0)
        shutil.copytree(self.server.data, copy, ignore=shutil.ignore_patterns("text.mdb", "*.sock"))
        self.server.start()
        self.go_back(lambda: self.restore(backup, self.server.data))
        self.server.await_log("the index belongs to another store")
        self.stop()
        shutil.rmtree(self.server.data)
        shutil.copytree(copy, self.server.data)
        self.server.start()
        self.go_back(lambda: shutil.copytree(copy, self.server.data))

    def test_a_backup_holds_none_of_the_index(self):
        def content(name):
            backup, data = (os.path.join(self.server.folder, name + end) for end in (".backup", ".data"))
            self.server.ctl("backup", backup)
            said = self.restore(backup, data)
            self.assertNotIn("text.mdb", os.listdir(data))
            files = sum(len(names) for _, _, names in os.walk(backup))
            return files, int(re.search(r"(\d+) rows", said)[1])
        self.stop()
        self.start(index=False)
        # Soon after a start, the directory records the services and whether its files were copied. `backup rotate` waits for the latter.
        self.server.ctl("backup", "rotate", os.path.join(self.server.folder, "chains"))
        eventually(lambda: re.search(r"(?m)^pillarbox_service_expected_reach\S+ [1-9]", self.server.get("/metrics")[1]), "the services to be recorded")
        files, rows = content("without")
        self.stop()
        self.start()
        self.build()
        self.assertEqual(content("with"), (files, rows + 2))  # the audit line of the first backup


class FullDisk(SmallDisk, Index):
    disk_bytes = 160 << 20

    def test_the_index_goes_before_mail_is_refused_and_comes_back_with_room(self):
        client = self.wire_imap("alice", "INBOX")
        append(client, range(1, ENOUGH))
        self.build()
        filler = os.path.join(self.server.data, "filler")
        with open(filler, "wb") as f:
            os.posix_fallocate(f.fileno(), 0, shutil.disk_usage(self.server.data).free - (8 << 20))  # The free pages of the store count too.
        eventually(lambda: not os.path.exists(self.file()), "the index to give its room")
        self.deliver("alice", make_message(ENOUGH))
        self.verify()
        refused = self.server.ctl("index", "build", "--wait", check=False)
        self.assertEqual((refused.returncode, "not enough free space" in refused.stderr, self.status()["state"]), (1, True, "no_room"))
        os.unlink(filler)
        self.build()
        self.assert_narrows()


class Share(SmallDisk, Index):
    disk_bytes = 900 << 20
    # The reserve must exceed the blocks that the store allocates in advance, as the default does.
    settings = {"storage.reserve": "32 MiB", "storage.log_retention": "1 s", "storage.undelete_retention": "0", **case.NO_WARNINGS}

    def test_the_index_returns_after_the_store_has_filled_the_disk_and_was_emptied(self):
        client = self.wire_imap("alice")
        append(client, range(1, ENOUGH + 1))
        client.must("CREATE large")
        for n in range(self.disk_bytes >> 20):
            message = cold_store.make_message(n, 1 << 20)
            if client.ask(b"APPEND large {%d+}\r\n%s" % (len(message), message))[0] != "OK":
                break
        self.assertGreater(n << 20, 0.8 * self.disk_bytes)
        eventually(lambda: self.metric("pillarbox_store_full") == 1, "the store to be full")
        self.assertLess(self.metric("pillarbox_store_free_bytes"), 32 << 20)
        with contextlib.suppress(FileNotFoundError):  # The node deletes the index if it is larger than its share.
            os.unlink(self.file())
        client.must("DELETE large")
        eventually(lambda: self.metric("pillarbox_store_free_bytes") > self.disk_bytes / 2, "the mail to be deleted")
        self.build()
        self.assert_narrows()


if __name__ == "__main__":
    case.main()
