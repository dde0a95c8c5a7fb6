#!/usr/bin/env python3
"""Object stores with locks, faulty gateways and slow links, and behind a real HTTP proxy."""
# Covers: frontend/http frontend/s3 storage/archive storage/node/archive deploy/admin/backup/**

import base64
import os
import pathlib
import shutil
import socket
import subprocess
import unittest

import archive_rig
import case
import pillarbox
import ports
import s3_mock
from backup_case import BackupCase, inbox
from polling import eventually
from small_disk import mount_tmpfs
from wire import Imap

R2_LOCK = (409, "ObjectLockedByBucketPolicy")
PROXY_PASSWORD = "quince-harbour"


def append(path, text):
    with open(path, "a") as f:
        f.write(text)


class StoreCase(BackupCase):
    def bucket(self, **options):
        mock = s3_mock.Mock(**options)
        self.addCleanup(mock.close)
        return mock

    def backup_bucket(self, **options):
        self.s3 = self.bucket(**options)
        self.url = self.s3.url("backups")
        self.credentials = self.keys["backup.credentials_file"] = self.s3.credentials(os.path.join(self.scratch, "credentials"))

    def rotate(self, *options, **keys):
        return self.ctl("backup", "rotate", self.url, *options, **keys)

    def chains(self):
        return sorted({key.split("/")[1] for key in self.s3.objects if "/manifests/" in key})

    def archived(self, settings, users, size=100_000):
        """Returns a server on which each user has self.letter, with its attachment archived and not cached."""
        server = pillarbox.Server(settings, split=False)
        self.addCleanup(server.abandon)
        server.start().add_domain()
        self.letter = archive_rig.letter(1, size)
        for user in users:
            with Imap(server.ports["imap"]) as c:
                c.login(server.add_user(user), "pw-" + user)
                c.append("INBOX", self.letter, archive_rig.OLD + " ")
        server.ctl("archive", "claim")
        server.ctl("archive", "run")
        self.assertEqual(archive_rig.status(server)["messages"], len(users))
        return server

    def assert_opens(self, server, user):
        self.assertTrue(inbox(server, user) == [self.letter])


class Backups(StoreCase):
    def setUp(self):
        super().setUp()
        self.backup_bucket()
        self.more_mail()

    def test_no_refused_deletion_fails_a_run(self):
        self.rotate()
        for refusal in R2_LOCK, (400, "Unheard"), (501, "NotImplemented"):
            self.s3.refuse = lambda _, method, key: refusal if method == "DELETE" else None
            self.assertIn("the old chain stays", self.rotate("--full-every", "0", "--keep", "1"))

    def test_a_chain_stays_whole_until_its_last_object_is_unlocked(self):
        self.rotate()
        unlocked = {key for key in self.s3.objects if self.chains()[0] in key}
        self.s3.refuse = lambda _, method, key: R2_LOCK if method == "DELETE" and key not in unlocked else None
        self.more_mail()
        self.rotate()
        self.assertIn("the old chain stays", self.rotate("--full-every", "0", "--keep", "1"))
        self.assertLessEqual(unlocked, set(self.s3.objects))

    def test_without_read_back_nothing_is_called_verified_and_two_chains_stay(self):
        for kind, options in [("full backup", ("--full-every", "0"))] * 3 + [("increment", ())]:
            self.more_mail()
            said = self.rotate("--keep", "1", *options, read_back="false")
            self.assertIn(f"{kind}, not read back", said)
            self.assertNotIn("verified", said)
        self.assertFalse([r for r in self.s3.log if r.method == "GET" and "/data/" in r.key and r.bytes > 1])  # One byte is a probe for cold objects.
        self.assertEqual(len(self.chains()), 2)
        self.assert_same_mail(self.restored(self.url))

    def test_without_read_back_a_lost_upload_still_fails_the_run(self):
        def forget_data(*_):
            with self.s3.lock:
                self.s3.objects = {key: content for key, content in self.s3.objects.items() if "/data/" not in key}

        self.s3.before = forget_data
        self.assertIn("is missing or truncated", self.rotate(read_back="false", status=1))

    def test_each_faulty_address_of_the_endpoint_is_left_for_another(self):
        folder = pathlib.Path(self.scratch, "etc")
        folder.mkdir()
        if refused := mount_tmpfs(str(folder), 1 << 20):
            self.skipTest(f"no mount namespace here: {refused}")
        self.addCleanup(subprocess.run, ["umount", "-l", folder])
        for name, text in ("hosts", "".join(f"127.0.0.{n} s3.test\n" for n in (1, 2, 3, 4))), ("host.conf", "multi on\n"):
            (folder / name).write_text(text)
            subprocess.run(["mount", "--bind", folder / name, f"/etc/{name}"], check=True)
            self.addCleanup(subprocess.run, ["umount", "-l", f"/etc/{name}"])
        gateways = [self.s3, *(self.bucket(address=(f"127.0.0.{n}", self.s3.server_address[1])) for n in (2, 3, 4))]
        for gateway in gateways:
            gateway.key_id, gateway.secret = self.s3.key_id, self.s3.secret
        for gateway in gateways[:3]:
            gateway.refuse = lambda *_: (503, "ServiceUnavailable")
        self.url = self.url.replace("127.0.0.1", "s3.test")
        self.assertIn("full backup, verified", self.rotate())
        self.assertTrue(all(gateway.log for gateway in gateways))


class Archive(StoreCase):
    def test_reads_and_recalls_leave_a_trickling_bucket(self):
        first, second = self.bucket(), self.bucket()
        server = self.archived(archive_rig.keys(self.scratch, first, second), ("ann", "ben"))
        first.trickle = 1000
        self.assert_opens(server, "ann")
        server.await_log(r"archive\.slow")
        order = []
        for mock in first, second:
            mock.before = lambda method, key, mock=mock: method == "GET" and "/packs/" in key and order.append(mock)
        self.assert_opens(server, "ben")
        self.assertIs(order[0], second)
        order.clear()
        server.ctl("archive", "recall", self.address("ann"))
        self.assertIn(second, order)
        server.stop()

    def test_a_slow_only_bucket_delivers_and_packs_are_always_read_back(self):
        only = self.bucket()
        server = self.archived(archive_rig.keys(self.scratch, only) | {"backup.read_back": "false"}, ("ann",))
        self.assertTrue([r for r in only.log if r.method == "GET" and "/packs/" in r.key])
        only.trickle = 30_000
        self.assert_opens(server, "ann")
        server.stop()


class ReadAhead(StoreCase):
    def test_downloads_from_a_slow_bucket_do_not_grow(self):
        only = self.bucket()
        server = self.archived(archive_rig.keys(self.scratch, only), ("ann",), size=4_000_000)
        only.trickle = 220_000
        only.log.clear()
        with Imap(server.ports["imap"]) as c:
            c.login(self.address("ann"), "pw-ann")
            c.must("EXAMINE INBOX")
            for offset in 10_000, 2_000_000:
                c.must(f"FETCH 1 BODY.PEEK[]<{offset}.100>")
        self.assertEqual([r.bytes for r in only.log if r.method == "GET" and "/packs/" in r.key], [1 << 20] * 2)
        server.stop()


@unittest.skipUnless(shutil.which("tinyproxy"), "it needs tinyproxy")
class Proxy(StoreCase):
    """The proxy connects from 127.0.0.9, and the buckets refuse all other clients."""
    LOGIN = f"proxy_user = mail\nproxy_password = {PROXY_PASSWORD}\n"

    def setUp(self):
        super().setUp()
        port = ports.block()[0]
        conf = pathlib.Path(self.scratch, "tinyproxy.conf")
        conf.write_text(f"Port {port}\nListen 127.0.0.1\nBind 127.0.0.9\nTimeout 600\nMaxClients 100\nBasicAuth mail {PROXY_PASSWORD}\n")
        proxy = subprocess.Popen(["tinyproxy", "-d", "-c", conf], stdout=subprocess.DEVNULL, preexec_fn=pillarbox.die_with_parent)
        self.addCleanup(proxy.wait)
        self.addCleanup(proxy.kill)

        def listens():
            with socket.socket() as s:
                return s.connect_ex(("127.0.0.1", port)) == 0

        eventually(listens, "the proxy")
        self.proxy_url = self.keys["bucket.proxy_url"] = f"http://localhost:{port}"

    def bucket(self, **options):
        def refuse(handler, *_):
            proxied = handler.client_address[0] == "127.0.0.9" and "proxy-authorization" not in handler.headers
            return None if proxied else (403, "NotProxied")

        mock = super().bucket(**options)
        mock.refuse = refuse
        return mock

    def assert_no_password(self, text):
        self.assertNotIn(PROXY_PASSWORD, text)
        self.assertNotIn(base64.b64encode(f"mail:{PROXY_PASSWORD}".encode()).decode()[:20], text)

    def test_backups_pass_with_the_right_login(self):
        self.more_mail(300_000)
        for tls_folder in None, self.scratch:
            self.backup_bucket(tls_folder=tls_folder)
            self.assertIn("proxy_user and proxy_password", self.rotate(status=1))
            append(self.credentials, self.LOGIN.replace(PROXY_PASSWORD, PROXY_PASSWORD + "2"))
            self.assert_no_password(self.rotate(status=1))
            append(self.credentials, self.LOGIN)
            self.assertIn("full backup, verified", self.rotate())
        self.assert_same_mail(self.restored(self.url))
        append(self.credentials, "use_proxy = false\n")
        self.assertIn("NotProxied", self.rotate(status=1))

    def test_the_certificate_must_name_the_endpoint_and_not_the_proxy(self):
        self.backup_bucket(tls_folder=self.scratch, address=("127.0.0.2", 0))
        append(self.credentials, self.LOGIN)
        self.url = self.url.replace("127.0.0.1", "127.0.0.2")
        self.assertRegex(self.rotate(status=1), "through bucket.proxy_url: .*certificate")
        self.assertFalse(self.s3.log)

    def test_a_bad_url_is_refused_without_being_quoted(self):
        self.backup_bucket()
        for url in f"http://mail:{PROXY_PASSWORD}@127.0.0.1:1", "https://127.0.0.1:1", "127.0.0.1:1", "http://127.0.0.1:1/path":
            self.keys["bucket.proxy_url"] = url
            printed = subprocess.run([pillarbox.binary(), "config", "--set", f"bucket.proxy_url={url}"], capture_output=True, text=True)
            for said in self.rotate(status=1), printed.stdout + printed.stderr:
                self.assertIn("bucket.proxy_url must", said)
                self.assert_no_password(said)

    def test_a_node_reaches_both_archive_buckets_and_ctl_takes_its_keys(self):
        first, second = self.bucket(tls_folder=self.scratch), self.bucket()
        settings = archive_rig.keys(self.scratch, first, second)
        self.backup_bucket()
        for path in settings["archive.credentials_file"], settings["archive.second_credentials_file"], self.credentials:
            append(path, self.LOGIN)
        server = self.archived(settings | self.keys | {"log_level": "debug", "backup.read_back": "false"}, ("ann", "ben"))
        self.assertIn("not read back", server.ctl("backup", "rotate", self.url).stdout)
        self.assert_opens(server, "ann")
        first.mode = "down"
        self.assert_opens(server, "ben")
        self.assert_no_password(server.logs())
        server.stop()


if __name__ == "__main__":
    case.main()
