#!/usr/bin/env python3
"""What the archive saves on three nodes, and what its reads cost: archive_saving.py MAIL_MB [FOLDER].

85 % of the mail are attachments; each of four users has a quarter. The rest is the .eml files of FOLDER, or else generated mail that takes as much
space as that of mailing lists; with FOLDER, the sizes are taken once the dedupe records have expired. The mail is archived while nodes are killed,
accounts move and a shard is split. The stores must shrink to a fifth, and every octet must come back, also in a restore to an earlier time."""
# Covers: storage/archive storage/node/archive

import base64
import concurrent.futures
import contextlib
import hashlib
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import time

import archive_rig
import mbsync
import pillarbox
import s3_mock
from nodes_rig import Cluster, metrics
from wire import Imap

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bench" / "support"))
import sample_mail  # noqa: E402

USERS = [f"u{n:04}@{pillarbox.DOMAIN}" for n in range(1, 5)]
SIZES = [30_000, 60_000, 100_000, 200_000, 400_000, 750_000, 2_000_000]  # before base64
PROBE = archive_rig.letter(0, 1_000_000)
STEP_S, DELAY_S = 1800, 0.05
DEDUPE_WINDOW_S, DEDUPE_BUCKET_S, PURGE_S = 900, 300, 90


def session(ports, user):
    c = Imap(ports["imap"], timeout=300)
    c.login(user, "pw")
    return c


def digests(ports, user):
    found = []
    with session(ports, user) as c:
        count = int(re.search(rb"(\d+) EXISTS", b" ".join(c.must("EXAMINE INBOX")))[1])
        for first in range(1, count + 1, 200):
            rows = c.must(f"FETCH {first}:{min(first + 199, count)} BODY.PEEK[]")
            found += [hashlib.sha1(row[row.index(b"}\r\n") + 3:-1]).digest() for row in rows]
    return found


class Saving:
    def __init__(self, stack):
        self.stack, self.bucket = stack, s3_mock.Mock()
        stack.callback(self.bucket.close)
        self.restored = pillarbox.Server(program=os.environ.get("PB_RELEASE_BIN"), split=False)
        stack.callback(self.restored.abandon)
        keys = archive_rig.keys(self.restored.folder, self.bucket)
        self.restored.settings.update(keys)
        self.cluster = Cluster(self.restored.program, 3, [f"{k}={v}" for k, v in keys.items()] + ["storage.log_size=256 KiB"], frontends=1)
        stack.callback(self.cluster.abandon)
        self.cluster.run(*self.cluster.first, "--replicas", "3", "--users", str(len(USERS)))
        self.ports, self.mail = self.cluster.frontends()[0].ports, {}
        self.texts = [re.sub(rb"\r?\n", b"\r\n", path.read_bytes()) for folder in sys.argv[2:] for path in sorted(pathlib.Path(folder).glob("*.eml"))]
        self.texts = self.texts or [sample_mail.make_message("modern", 1, n) for n in range(500)]

    def ctl(self, *words, check=True, data=None):
        r = subprocess.run([self.cluster.program, "ctl", "--data", data or self.cluster.data(1), *words], capture_output=True, text=True, timeout=STEP_S)
        assert not check or r.returncode == 0, f"{words}: {r.stdout}{r.stderr}"
        return r

    def fill(self, user, size):
        rng, attached, text, letters = random.Random(user), 0, 0, [PROBE]
        self.mail[user] = []
        with session(self.ports, user) as c:
            while attached + text < size:
                letters.append(archive_rig.letter(rng.getrandbits(40), rng.choice(SIZES)))
                attached += sum(map(len, letters))
                while text < attached * 15 / 85:
                    letters.append(b"X-Number: %d\r\n" % text + rng.choice(self.texts))
                    text += len(letters[-1])
                for letter in letters:
                    c.append("INBOX", letter)
                    self.mail[user].append(hashlib.sha1(letter).digest())
                letters = []

    def used_bytes(self):
        """Once the logs are trimmed, and the old copies of moved accounts purged."""
        seen = []
        while len(seen) < 12 or max(seen[-12:]) > 1.005 * min(seen[-12:]):
            assert len(seen) < STEP_S
            texts = (metrics(self.cluster.host(n), self.cluster.base + 81) for n in (1, 2, 3))
            seen.append(sum(int(re.search(r"(?m)^pillarbox_store_used_bytes (\d+)", text)[1]) for text in texts))
            time.sleep(1)
        return seen[-1]

    def restart(self, *nodes):
        self.cluster.kill(nodes)
        for node in nodes:
            self.cluster.run("start-node", str(node))
        self.cluster.wait_settled()

    def mbsync_s(self):
        folder = self.cluster.folder + "/device"
        began = time.monotonic()
        assert len(mbsync.sync(folder, self.ports["imap"], USERS[0], "pw", flushes=False)) == len(self.mail[USERS[0]])
        took_s = time.monotonic() - began
        shutil.rmtree(folder)
        return took_s

    def archive(self):
        self.ctl("archive", "claim")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            for node in (2, 3, 2):
                run = pool.submit(self.ctl, "archive", "run", check=False)
                time.sleep(node / 2)
                self.restart(node)
            shard = json.loads(self.ctl("user", "show", USERS[1], "--json").stdout)["shard"]
            self.ctl("account", "move", USERS[2], "--to-shard", str(shard))
            run.result()
        self.ctl("shard", "split", str(shard))
        assert any(self.ctl("archive", "run", check=False).returncode == 0 for _ in range(5))
        print(self.ctl("archive", "status").stdout, flush=True)
        line = PROBE[len(PROBE) // 2:].split(b"\r\n")[1]
        assert not any(line[:32] in pack or base64.b64decode(line)[:24] in pack for pack in archive_rig.packs(self.bucket).values())

    def requests(self, c, *commands):
        before = len(self.bucket.log)
        for command in commands:
            c.must(command)
        return sum("/packs/" in r.key and r.method == "GET" for r in self.bucket.log[before:])

    def read(self):
        self.bucket.before = lambda *_: time.sleep(DELAY_S)
        with session(self.ports, USERS[3]) as c:
            lists = self.requests(c, "EXAMINE INBOX", "FETCH 1:* (ENVELOPE BODYSTRUCTURE PREVIEW)", "SEARCH BODY postscript")
            opening = self.requests(c, "FETCH 1 BODY.PEEK[2]")
        print(f"requests: {lists} for a list, previews and a search; {opening} for an attachment of 1 MB", flush=True)
        assert lists == 0 and 0 < opening <= 2
        took_s = self.mbsync_s()
        self.bucket.before = None
        assert all(digests(self.ports, user) == self.mail[user] for user in USERS)
        return took_s

    def restore(self):
        """To a time before a user was erased, whose packs have died since."""
        chains = self.cluster.folder + "/chains"
        self.ctl("backup", "rotate", chains)
        until = int(time.time()) + 1
        time.sleep(2)
        self.ctl("user", "remove", USERS[1], "--erase")
        self.ctl("archive", "run")
        self.ctl("backup", "rotate", chains)
        self.ctl("restore", "--from", chains, "--until", f"@{until}", data=self.restored.data)
        self.restored.start()
        assert all(digests(self.restored.ports, user) == self.mail[user] for user in USERS)


def main():
    with contextlib.ExitStack() as stack:
        s = Saving(stack)
        with concurrent.futures.ThreadPoolExecutor(len(USERS)) as pool:
            list(pool.map(lambda user: s.fill(user, int(sys.argv[1]) * 10**6 // len(USERS)), USERS))
        if sys.argv[2:]:
            time.sleep(DEDUPE_WINDOW_S + -time.time() % DEDUPE_BUCKET_S + PURGE_S)
        whole, local_s = s.used_bytes(), s.mbsync_s()
        s.archive()
        left = s.used_bytes()
        print(f"the stores use {left / 1e6:.0f} MB instead of {whole / 1e6:.0f} MB: {left / whole:.1%}", flush=True)
        archived_s = s.read()
        print(f"mbsync fetches {len(s.mail[USERS[0]])} messages in {archived_s:.1f} s instead of {local_s:.1f} s", flush=True)
        s.restore()
        s.cluster.run("stop")
        assert not s.cluster.defects(), s.cluster.defects()
        s.cluster.check()
        assert left <= whole / 5


if __name__ == "__main__":
    main()
