"""With a store that is not in memory, other threads read the pages of a write, so that the writer waits for none."""
# Covers: storage/node/writer storage/kv

import os
import random
import re

import case

USERS = [f"u{n}" for n in range(12)]
MESSAGES = 200


def mail(n):
    return b"Message-ID: <%d@example.test>\r\nSubject: %d\r\n\r\n%s\r\n" % (n, n, random.Random(n).randbytes(450).hex().encode())


class Cold(case.ServerCase):
    users = USERS
    settings = {"storage.text_index": "false", "storage.scrub_interval": "0 s"}

    def misses(self):
        text = self.server.get("/metrics")[1]
        return [sum(map(int, re.findall(rf"^pillarbox_store_{who}_misses_total (\d+)", text, re.M))) for who in ("writer", "prefetch")]

    def restart_without_page_cache(self):
        for p in reversed(self.server.processes):
            self.assertEqual(p.terminate(), 0)
        with open(os.path.join(self.server.data, "volume.mdb"), "rb") as f:
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        self.server.restart()

    def test_the_writer_misses_next_to_no_page(self):
        for user in USERS:
            self.wire_imap(user).must(b"APPEND INBOX" + b"".join(b" {%d+}\r\n%s" % (len(m), m) for m in map(mail, range(MESSAGES))))
        self.restart_without_page_cache()
        before = self.misses()
        for user in USERS:
            self.deliver(user, mail(MESSAGES))
            c = self.wire_imap(user, "INBOX")
            for command in ("STORE 3,90 +FLAGS.SILENT (\\Seen)", "MOVE 50 Trash", "STORE 140 +FLAGS.SILENT (\\Deleted)", "EXPUNGE"):
                c.must(command)
            self.assertIn(b"(MESSAGES %d)" % (MESSAGES - 1), c.must("STATUS INBOX (MESSAGES)")[0])
        writer, prefetch = (now - then for now, then in zip(self.misses(), before))
        self.assertGreater(writer + prefetch, 6 * len(USERS), "the store's file system keeps it in memory")
        self.assertLess(writer, prefetch / 10, (writer, prefetch))

    def test_a_missing_page_starts_few_dry_runs(self):
        def dry_runs():
            return sum(map(int, re.findall(r"(?m)^pillarbox_store_dry_runs_total (\d+)", self.server.get("/metrics")[1])))

        self.deliver(self.server.add_user("busy"), mail(0))
        self.restart_without_page_cache()
        c = self.wire_imap("busy", "INBOX")
        for n in range(800):
            c.must(f"STORE 1 {'+-'[n % 2]}FLAGS.SILENT (\\Flagged)")
        pid = self.server.processes[0].pid
        with open(f"/proc/{pid}/task/{pid}/stat", encoding="ascii") as stat:
            misses_at_start = int(stat.read().split()[11])
        self.assertGreater(dry_runs(), 0)
        self.assertLessEqual(dry_runs(), 16 * (misses_at_start + sum(self.misses()) + 1))


if __name__ == "__main__":
    case.main()
