#!/usr/bin/env python3
"""Certificates from files: many of them, what a reload finds, and what operators hear of their expiry."""
# Covers: frontend/net proto/tls

import glob
import os
import pathlib
import shutil
import signal
import smtplib
import ssl
import subprocess
import unittest
import warnings

import case
import pillarbox
import ports
from acme_lab import events, metrics, new_request, served, sign
from polling import eventually

DAY_S = 86400
EXPIRY = "pillarbox_tls_certificate_expiry_timestamp_seconds"


class Files(unittest.TestCase):
    def setUp(self):
        self.server = pillarbox.Server()
        self.addCleanup(self.server.stop)
        self.live = pathlib.Path(self.server.folder, "live")
        self.live.mkdir()
        (self.live / "README").write_text("certbot leaves one\n")
        self.server.settings["tls.directory"] = str(self.live)

    def add(self, folder, name, from_days=-1, until_days=89):
        place = self.live / folder
        place.mkdir()
        request = new_request(str(place / "privkey.pem"))
        (place / "fullchain.pem").write_bytes(sign(self.server.authority, request, name, from_days * DAY_S, until_days * DAY_S))
        return place

    def shown(self, name):
        return served(self.server.ports["imaps"], name, self.server.ca)

    def reload(self):
        before = len(events(self.server, "tls.reload"))
        self.server.processes[-1].process.send_signal(signal.SIGHUP)
        return eventually(lambda: events(self.server, "tls.reload")[before:], "the reload")[0]["level"]

    def test_a_reload_finds_new_folders_and_a_broken_one_harms_no_other(self):
        a, gone = self.add("a", "mail.a.test"), self.add("gone", "mail.gone.test")
        self.server.start()
        self.assertTrue(self.shown("mail.gone.test"))
        self.assertIsNone(self.shown("mail.b.test"))
        self.add("b", "mail.b.test")
        (self.live / "empty").mkdir()
        (a / "privkey.pem").write_text("cut")
        shutil.rmtree(gone)
        self.assertEqual(self.reload(), "info")
        self.assertEqual([bool(self.shown(f"mail.{d}.test")) for d in ("a", "b", "gone")], [True, True, False])
        *_, first, second = (e["why"] for e in events(self.server, "tls.certificate"))
        self.assertRegex(first, "/a/privkey.pem.*the old one stays in use")
        self.assertRegex(second, "/empty/fullchain.pem.*left out")
        shutil.rmtree(self.live)
        self.assertEqual(self.reload(), "error")
        self.assertTrue(self.shown("mail.b.test"))

    def test_changed_files_and_new_folders_are_noticed_without_a_signal(self):
        self.server.start()
        open_before = smtplib.SMTP_SSL("localhost", self.server.ports["submissions"], context=ssl.create_default_context(cafile=self.server.ca))
        self.addCleanup(open_before.close)
        certificate, key = self.server.authority.issue("renewed", serial=77)
        os.replace(certificate, self.server.certificate)
        self.assertIn("does not match", eventually(lambda: events(self.server, "tls.change_refused"), "the refusal")[0]["why"])
        self.assertEqual(self.shown("localhost")["serialNumber"], "02")
        self.add("new", "mail.new.test")
        os.replace(key, self.server.key)
        eventually(lambda: self.shown("mail.new.test") and self.shown("localhost")["serialNumber"] == "4D", "the new certificates")
        self.assertEqual(open_before.noop()[0], 250)

    def test_only_with_acme_the_files_may_come_after_the_start(self):
        secret = self.live.parent / "secret"
        self.server.settings.update({"tls.certificate": str(secret / "tls.crt"), "tls.key": str(secret / "tls.key")})
        without = subprocess.run([self.server.program, "all"] + self.server.options(), capture_output=True, text=True, timeout=60)
        self.assertEqual((without.returncode, "tls.crt: No such file" in without.stderr), (1, True), without.stderr)
        self.server.settings.update({"acme.directory": f"https://127.0.0.1:{ports.block()[0]}/dir", "acme.contact": "postmaster@example.test"})
        self.server.start()
        self.assertIsNone(self.shown("localhost"))
        secret.mkdir()
        shutil.copy(self.server.certificate, secret / "tls.crt")
        shutil.copy(self.server.key, secret / "tls.key")
        eventually(lambda: self.shown("localhost"), "the files to be read")
        shutil.rmtree(secret)
        eventually(lambda: events(self.server, "tls.change_refused"), "their loss to be noticed")
        self.assertTrue(self.shown("localhost"))

    def test_tls_more_takes_hundreds_and_tls_directory_needs_no_default(self):
        a, z = self.add("a", "mail.a.test"), self.add("z", "mail.z.test")
        z = z.rename(self.live.parent / "z")
        self.server.settings.update({"tls.certificate": "", "tls.more": ", ".join(f"{p}/fullchain.pem:{p}/privkey.pem" for p in [a] * 300 + [z])})
        self.server.start()
        self.assertTrue(self.shown("mail.z.test"))
        self.assertTrue(self.shown(None))

    def test_a_customers_file_does_not_take_the_name_of_another(self):
        own, wildcard = self.add("mail.bank.test-0001", "mail.bank.test"), self.add("zoo.test", "*.zoo.test")
        claims = self.add("a-shop.test", "mail.shop.test,DNS:mail.bank.test,DNS:mail.zoo.test")
        self.server.start()

        def files_shown():
            return [served(self.server.ports["imaps"], f"mail.{name}.test", self.server.ca)["subjectAltName"][0][1] for name in ("shop", "bank", "zoo")]
        self.assertEqual(files_shown(), ["mail.shop.test", "mail.bank.test", "*.zoo.test"])
        warned = {e["name"]: (pathlib.Path(e["served"]).parent, pathlib.Path(e["other"]).parent) for e in events(self.server, "tls.name_shared")}
        self.assertEqual(warned, {"mail.bank.test": (own, claims), "mail.zoo.test": (wildcard, claims)})
        self.assertEqual(self.server.processes[-1].terminate(), 0)
        self.server.settings["relay.authorities"] = self.server.ca  # now its chain verifies
        self.server.restart()
        self.assertEqual(files_shown(), ["mail.shop.test", "mail.bank.test", "mail.shop.test"])

    def test_only_port_25_takes_old_tls_and_senders_with_only_rsa(self):
        self.server.start()

        def cipher_on(port, ciphers, version):
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            context.set_ciphers(ciphers + ":@SECLEVEL=0")
            with warnings.catch_warnings(action="ignore"):
                context.minimum_version = context.maximum_version = version
            client = smtplib.SMTP("127.0.0.1", self.server.ports[port], timeout=60)
            self.addCleanup(client.close)
            try:
                client.starttls(context=context)
            except OSError:
                return None
            self.assertEqual(client.ehlo()[0], 250)
            return client.sock.cipher()[0]
        old, usual = ssl.TLSVersion.TLSv1, ssl.TLSVersion.TLSv1_2
        for cipher, version in (("ECDHE-ECDSA-AES256-SHA", usual), ("ECDHE-RSA-AES256-GCM-SHA384", usual), ("AES256-GCM-SHA384", usual),
                                ("ECDHE-ECDSA-AES128-SHA", old), ("AES128-SHA", old)):
            self.assertEqual([cipher_on(port, cipher, version) for port in ("smtp", "submission")], [cipher, None])
        self.assertEqual(cipher_on("smtp", "AES128-SHA:ECDHE-ECDSA-AES256-GCM-SHA384", usual), "ECDHE-ECDSA-AES256-GCM-SHA384")

    def test_expiry_is_a_metric_and_a_warning_for_the_certificates_in_use(self):
        for i in range(22):
            self.add(f"far{i}", f"far{i}.test", until_days=100 + i)
        self.add("soon", "soon.test", -80, 10)
        self.add("short", "short.test", -1, 5)
        self.add("over", "over.test", -90, -2)
        self.add("shadowed", "far0.test", -90, -2).rename(self.live / "0-first")
        self.server.start()
        expiry = metrics(self.server, EXPIRY)
        self.assertEqual([series.split('"')[1] for series in expiry],
                         ["over.test", "short.test", "soon.test", "localhost"] + [f"far{i}.test" for i in range(16)])
        self.assertEqual(expiry['{name="soon.test"}'], ssl.cert_time_to_seconds(self.shown("soon.test")["notAfter"]))
        self.assertEqual([e["name"] for e in events(self.server, "tls.expiring")], ["soon.test"])
        self.assertEqual([e["name"] for e in events(self.server, "tls.expired")], ["over.test"])
        self.add("over-0001", "over.test")
        self.reload()
        eventually(lambda: metrics(self.server, EXPIRY)['{name="over.test"}'] > expiry['{name="soon.test"}'], "the metric follows")

    def test_the_warning_is_repeated_after_a_day_and_not_before(self):
        library = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not library:
            self.skipTest("not installed: libfaketime")
        clock = self.live.parent / "clock"

        def warnings_at(hours):
            """A new certificate in the metric shows that the server has looked."""
            clock.with_suffix(".new").write_text(f"+{hours}h\n")
            clock.with_suffix(".new").replace(clock)
            self.add(f"at{hours}", f"at{hours}.test")
            self.reload()
            eventually(lambda: f'{{name="at{hours}.test"}}' in metrics(self.server, EXPIRY), "the server looks")
            return [e["days_left"] for e in events(self.server, "tls.expiring") if e["name"] == "soon.test"]
        self.add("soon", "soon.test", -80, 10.5)
        clock.write_text("+0h\n")
        self.server.environment = {"LD_PRELOAD": library[0], "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1",
                                   "PILLARBOX_CONFINE_READ_PATHS": str(clock.parent),
                                   "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        # Under this clock no timed wait ends, so /readyz may never change, and a drain may never end.
        self.addCleanup(self.server.kill9)
        self.server.wait_ready = lambda: eventually(lambda: events(self.server, "all.ready"), "the server starts")
        self.server.start()
        self.assertEqual(warnings_at(23), [10])
        warnings_at(25)
        self.assertEqual(warnings_at(26), [10, 9])


if __name__ == "__main__":
    case.main()
