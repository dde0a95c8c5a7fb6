#!/usr/bin/env python3
"""The operator's side of the archive: the commands of its page, the verbs, the API and the findings of `ctl health`.

    archive_e2e.py Short      Long has what waits for retries and for repeated failures
"""
# Covers: deploy/admin/verbs/archive deploy/admin/verbs/cmd deploy/admin/verbs/health deploy/admin/ctl/cmd deploy/config/connections storage/archive

import json
import pathlib
import re
import subprocess
import time
import unittest

import api
import archive_rig
import case
import health
import pillarbox
import s3_mock
from archive_rig import letter, packs
from ctl_verbs import audit_lines
from polling import eventually
from wire import Imap

PAGE = pathlib.Path(pillarbox.ROOT, "deploy/docs/operating/archive.md").read_text()
SECTIONS = dict(section.split("\n", 1) for section in PAGE.split("\n## ")[1:])
ALICE, BOB = "alice@example.test", "bob@example.test"
MAIL = {ALICE: letter(1, 100000), BOB: letter(2, 50000, 70000)}
STRAY = "a/packs/77/" + "ab" * 16


def commands(text):
    return [line.replace("example.org", "example.test").split() for line in re.findall(r"(?m)^ +sudo pillarbox ctl (.*)$", text)]


def flipped(octets):
    return octets[:100] + bytes([octets[100] ^ 1]) + octets[101:]


class ArchiveCase(unittest.TestCase):
    def start(self, buckets, settings=None):
        """A server with a message for each user, and so many buckets, which it has not claimed."""
        self.first, self.second = s3_mock.Mock(), s3_mock.Mock()
        self.addCleanup(self.first.close)
        self.addCleanup(self.second.close)
        self.server = pillarbox.Server({"storage.shards": "2", "storage.undelete_retention": "0", **(settings or {})}, split=False)
        self.configure(*(self.first, self.second)[:buckets])
        self.server.start()
        self.addCleanup(self.server.stop)
        self.server.arrange("domain", "add", pillarbox.DOMAIN, "--no-dkim")
        for user, octets in MAIL.items():
            self.imap(self.server.add_user(user)).append("INBOX", octets)

    def configure(self, *buckets):
        others = {key: value for key, value in self.server.settings.items() if not re.match(r"archive\..*(url|file)$", key)}
        self.server.settings = others | archive_rig.keys(self.server.folder, *buckets)

    def restart(self, *buckets):
        self.server.kill9()
        self.configure(*buckets)
        self.server.restart()

    def imap(self, user):
        client = Imap(self.server.ports["imap"])
        self.addCleanup(client.close)
        client.login(user, self.server.passwords[user])
        client.must("SELECT INBOX")
        return client

    def archive(self, *words, code=0):
        r = self.server.ctl("archive", *words, check=False)
        self.assertEqual(r.returncode, code, r)
        return r

    def archive_all(self):
        self.archive("claim")
        self.archive("run")

    def assert_has(self, found, **wanted):
        self.assertEqual({name: found[name] for name in wanted}, wanted, found)

    def assert_status(self, **wanted):
        self.assert_has(archive_rig.status(self.server), **wanted)

    def verify(self, *words, code=0):
        return json.loads(self.archive("verify", "--json", *words, code=code).stdout)

    def assert_mail_is_whole(self):
        for user, octets in MAIL.items():
            self.assertIn(octets, b"".join(self.imap(user).must("FETCH 1 BODY.PEEK[]")))


class Short(ArchiveCase):
    def test_the_page_from_the_claim_to_the_recall(self):
        followed = []

        def follow(title):
            followed.extend(commands(SECTIONS[title]))
            self.assertLessEqual(set(re.findall(r"(?m)^ +(archive\.\w+): ", SECTIONS[title])), set(self.server.settings))
            return [self.server.ctl(*words).stdout for words in commands(SECTIONS[title])]

        self.start(1, {"archive.keep": "1s"})
        health.finds(self.server, "PillarboxArchiveUnclaimed")
        self.assertEqual((self.archive("run", code=1).stderr.count("is not claimed"), self.first.objects), (1, {}))
        status, _, one, rest = follow("Enable the archive")
        self.assertRegex(status, r"(?s)owner\tno\n.*attachment_percent\t99\n")
        self.assertEqual([one, rest], ["messages: 1, packs uploaded: 1, packs deleted: 0, failures: 0\n"] * 2)
        self.assert_status(owner=True, packs=2, open=0, messages=2, single=2, bytes=sum(map(len, packs(self.first).values())))
        self.assertIn("only one copy", self.archive("status").stderr)
        health.finds(self.server, "PillarboxArchiveOneCopy", "2 packs")

        self.restart(self.first, self.second)
        follow("A second bucket")
        follow("Check the buckets")
        self.assertEqual(packs(self.second), packs(self.first))
        self.assert_status(single=0)

        self.first.objects |= {"a/owner": b"%s 1 1\n" % (b"cd" * 16), STRAY: b"x", "a/foreign": b"x"}
        self.assertIn("is damaged", self.archive("claim", code=1).stderr)
        self.assert_has(self.verify("--adopt", code=1), strays=1, adopted=0)
        self.assertIn("adopted\t1\n", follow("Backups, restores and copies of the cluster")[1])

        self.server.ctl("backup", "rotate", f"{self.server.folder}/chains")
        self.assertEqual(follow("Copy attachments back to the nodes")[0], "messages recalled: 1\n")
        time.sleep(1.1)
        self.archive("run")
        self.assert_status(messages=0, packs=0, recalled=True)
        self.assertGreaterEqual(len(packs(self.second)), 2)
        self.assertIn("kept because the backups of `backup rotate`", self.archive("status").stderr)
        follow("When packs are deleted")
        eventually(lambda: self.archive("run") and not packs(self.first), "the deletion")
        left = [{key for key in bucket.objects if not key.startswith("a/owners/")} for bucket in (self.first, self.second)]
        self.assertEqual(left, [{"a/owner", "a/foreign"}, {"a/owner"}])
        self.assert_mail_is_whole()
        self.assertCountEqual(followed, commands(PAGE))
        self.assertLessEqual({("archive", "claim=forced"), ("archive", "run=started"), ("archive", "adopted=1"), ("archive", "backup_places=0"),
                              ("archive", "recalled=yes"), (ALICE, "recalled=yes"), (ALICE, "recalled=no")},
                             {(line["subject"], line["after"]) for line in audit_lines(self.server.logs())})

    def test_verify_and_the_scrub_repair_one_bucket_from_the_other(self):
        self.start(2)
        self.archive_all()
        good = packs(self.first)
        a, b = good
        del self.first.objects[a]
        self.second.objects[b] = flipped(good[b])
        self.assert_has(self.verify(), packs=2, repaired=1, missing=0, strays=0)
        self.assertEqual(self.server.ctl("scrub", "start", "--no-archive").stderr, "")
        self.assert_has(self.verify("--read"), repaired=1, damaged=0)
        self.first.objects[b] = flipped(good[b])
        self.assertIn("archive's packs", self.server.ctl("scrub", "start").stderr)
        eventually(lambda: packs(self.first) == packs(self.second) == good, "the repair")
        self.archive("verify", "--read")

        del self.first.objects[a]
        self.second.objects[a] = flipped(good[a])
        r = self.archive("verify", "--json", code=1)
        self.assert_has(json.loads(r.stdout), missing=1, damaged=1, repaired=0)
        self.assertIn(f"archive.url: {a[2:]} is missing", r.stderr)
        health.finds(self.server, "PillarboxArchivePacksLost", "1 pack")
        self.archive("recall", "--all", code=1)
        self.second.objects[a] = good[a]
        self.archive("verify")
        self.assert_status(lost=0, single=0)
        self.assert_mail_is_whole()

    def test_the_check_of_the_configuration_refuses_bad_keys_and_reads_no_file(self):
        good = {"url": "http://127.0.0.1:21100/mail/a", "credentials_file": "/nonexistent"}
        for keys, problem in ((good, ""), ({"url": good["url"]}, "needs archive.credentials_file"), (good | {"url": "s3://mail"}, "archive.url: "),
                              (good | {"second_url": good["url"]}, "is set to a different bucket"),
                              (good | {"second_url": good["url"] + "2"}, "needs archive.second_credentials_file")):
            options = [word for key, value in keys.items() for word in ("--set", f"archive.{key}={value}")]
            r = subprocess.run([pillarbox.binary(), "config", *options], capture_output=True, text=True, timeout=pillarbox.CTL_S)
            self.assertEqual(r.returncode, 2 if problem else 0, r.stderr)
            self.assertIn(problem, r.stderr)


class Long(ArchiveCase):
    def test_a_leavers_archived_mail_is_copied_whole(self):
        self.start(1)
        self.archive_all()
        self.assert_has(json.loads(self.server.ctl("user", "leave", ALICE, "--folders-to", BOB, "--remove", "--json").stdout), messages=1, copied_messages=1)
        client = self.imap(BOB)
        client.must(f'SELECT "{ALICE}/INBOX"')
        self.assertIn(MAIL[ALICE], b"".join(client.must("FETCH 1 BODY.PEEK[]")))

    def test_only_an_operator_gets_the_status_from_the_api(self):
        self.start(1)
        self.archive_all()
        service = api.Api(self.server).start()
        operator = service.token("operator")
        self.assert_has(operator.get("/archive"), owner=True, messages=2, attachment_percent=99)
        self.assertNotIn("owner", operator.get("/archive?quick=true"))
        service.token("provider").get("/archive", want=403)

    def test_the_periodic_pass_repairs_and_deletes_and_the_second_bucket_becomes_the_first(self):
        self.start(2, {"archive.interval": "1s", "archive.scrub_interval": "1s", "archive.keep": "1s"})
        self.archive_all()
        good = packs(self.first)
        a, b = good
        with self.first.lock:
            del self.first.objects[a]
        self.second.objects[b] = flipped(good[b])
        eventually(lambda: packs(self.first) == packs(self.second) == good, "the repair")
        self.restart(self.second)
        self.first.mode = "down"
        self.assert_mail_is_whole()
        self.server.ctl("user", "remove", BOB, "--erase")
        eventually(lambda: len(packs(self.second)) == 1, "the deletion")

    def test_a_recall_follows_an_account_that_moves_meanwhile(self):
        self.start(1)
        self.archive_all()
        targets = [3 - json.loads(self.server.ctl("user", "show", ALICE, "--json").stdout)["shard"]]

        def move(method, key):
            if method == "GET" and "/packs/" in key and targets:
                self.server.ctl("account", "move", ALICE, "--to-shard", str(targets.pop()))

        self.first.before = move
        self.assertEqual((self.archive("recall", ALICE).stdout, targets), ("messages recalled: 1\n", []))
        self.assertIn("packs uploaded: 0", self.archive("run").stdout)
        self.archive("recall", ALICE, "--undo")
        self.assertIn("packs uploaded: 1", self.archive("run").stdout)
        self.assert_mail_is_whole()

    def test_a_node_without_the_keys_and_a_bucket_that_is_down(self):
        self.start(1)
        self.archive_all()
        self.restart()
        health.finds(self.server, "PillarboxArchiveNotConfigured")
        self.assertIn("archive.url is not set", self.archive("status").stderr)
        self.first.mode = "down"
        self.restart(self.first)
        self.assert_status(configured=True, owner=False, messages=2)
        self.server.ctl("scrub", "start", "--wait")
        self.assertEqual(self.imap(ALICE).ask("FETCH 1 BODY.PEEK[]")[0], "NO")
        health.finds(self.server, "PillarboxArchiveReadsFailing")
        health.finds(self.server, "PillarboxArchiveUnreachable")
        self.first.mode = "ok"
        health.lacks(self.server, "PillarboxArchiveUnreachable", "PillarboxArchiveNotConfigured")

    def test_deletions_that_keep_failing(self):
        self.start(1, {"archive.interval": "2s", "archive.keep": "1s"})
        self.archive_all()
        self.first.locked = True
        self.archive("recall", "--all")
        health.finds(self.server, "PillarboxArchiveFailing")
        self.archive("run", code=1)


if __name__ == "__main__":
    case.main()
