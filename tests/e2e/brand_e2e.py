#!/usr/bin/env python3
"""Brands: who sets and reads them, and the mail and profiles that have them (deploy/docs/operating/branding.md)."""
# Covers: deploy/admin/api deploy/admin/verbs/tenants frontend/relay/notices frontend/autoconfig frontend/mail storage/directory

import base64
import plistlib
import time
import urllib.parse
import urllib.request
from xml.etree import ElementTree

import api
import case
import ports
import timing
from polling import eventually
from queue_case import QueueCase, send
from remote import Rule
from reports import wait_inbox

PNG = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR".ljust(60 * 1024, b"\xfe")
JPEG = b"\xff\xd8\xff\xe0 and the rest"
NAME = 'Müller & "Söhne": <Post>'
HELP = "https://help.example.test/?a=b#mail"
PASSWORD = "three blue letters"


def encoded(file: bytes) -> str:
    return base64.b64encode(file).decode()


class Brands(QueueCase, api.ApiCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.http = ports.block()[0]
        cls.settings = {"http.listen": f"127.0.0.1:{cls.http}", "public.hostname": "mail.example.test", "public.ports": "standard"}
        super().setUpClass()
        cls.provider.put("/brand", {"name": "Harbour", "help_url": HELP, "logo": encoded(JPEG)})

    def customer(self, tenant: str, **brand: str) -> str:
        """Returns its user."""
        user = f"ann@{tenant}.test"
        self.provider.put(f"/tenants/{tenant}", {})
        self.operator.put(f"/domains/{tenant}.test", {"tenant": tenant, "pending": False, "no_dkim": True})
        self.provider.put(f"/users/{user}", {"password": PASSWORD})
        self.provider.put(f"/tenants/{tenant}/brand", brand)
        self.server.passwords[user] = PASSWORD
        return user

    def test_a_tenant_has_the_clusters_fields_where_it_has_none(self) -> None:
        user = self.api.token("user", self.customer("own", color="#112233"))
        own = self.api.token("tenant", "own")
        own.put("/brand", {"name": "Own"})
        self.assertEqual([user.get("/me/brand")[field] for field in ("name", "color", "help_url")], ["Own", "#112233", HELP])
        own.put("/brand", {**own.get("/brand"), "name": None})
        self.assertEqual(user.get("/me/brand")["name"], "Harbour")
        own.patch("/brand", {"name": "Late"}, 412, {"If-Match": '"1"'})
        for _ in range(2):
            own.delete("/brand")
        self.assertEqual(user.get("/me/brand"), self.provider.get("/me/brand"))
        self.assertEqual(self.provider.get("/brand")["name"], "Harbour")

    def test_strangers_need_the_key_which_ends_with_the_tenant(self) -> None:
        stranger = self.api.client()
        self.provider.put("/tenants/gone", {})
        key = self.provider.put("/tenants/gone/brand", {"name": "Gone"})["key"]
        self.assertEqual([stranger.get(f"/brands/{k}")["name"] for k in (key, "default")], ["Gone", "Harbour"])
        for wrong in "gone", key.split("-")[0], key[:-1], "0" + key, "0":
            self.assertEqual(stranger.get(f"/brands/{wrong}", 404), stranger.get("/brands/999-0", 404))
        self.provider.delete("/tenants/gone")
        self.provider.put("/tenants/gone", {})
        self.assertIsNone(self.provider.get("/tenants/gone/brand")["name"])
        eventually(lambda: stranger.call("GET", f"/brands/{key}").status == 404, "the brand to be gone")

    def test_a_logo_is_served_as_what_it_is(self) -> None:
        self.provider.put("/tenants/logo", {})
        with open(f"{self.server.folder}/logo.jpg", "wb") as f:
            f.write(PNG)
        longest = "https://example.test/".ljust(240, "x")
        own = self.ask("brand", "set", "logo", "--logo", f.name, "--name", "n" * 80, "--help-url", longest, "--webmail-url", longest)
        self.provider.put("/tenants/logo/brand", own)
        for key, file, kind in [(own["key"], PNG, "image/png"), ("default", JPEG, "image/jpeg")] * 2:
            digest = self.api.client().get(f"/brands/{key}")["logo_digest"]
            with urllib.request.urlopen(f"{self.api.url}/v1/brands/{key}/logos/{digest}") as r:
                self.assertEqual((r.read(), r.headers["Content-Type"], r.headers["X-Content-Type-Options"]), (file, kind, "nosniff"))
                self.assertIn("immutable", r.headers["Cache-Control"])
        self.assertIsNone(self.provider.patch("/tenants/logo/brand", {"logo": None})["logo"])

    def test_bad_values_are_refused(self) -> None:
        bad = {"name": ["a\r\nBcc: b", "x" * 81, " ", "a\u202eb", "\uffff"], "color": ["red", "#12345", "#12345g"],
               "help_url": ["javascript:alert(1)", "//example.test", "https://", "https://a@example.test", "https://example.test/#a b"],
               "webmail_url": ["data:text/html,x"], "logo": [encoded(b"<svg/>"), "<svg/>", encoded(PNG + b"x"), encoded(PNG * 9), encoded(PNG[:9])]}
        for field, values in bad.items():
            for value in values:
                self.assertEqual(self.provider.patch("/brand", {field: value}, 422)["field"], field)

    def test_notices_have_the_name_and_the_links(self) -> None:
        user = self.customer("notices", name=NAME, webmail_url="http://web.example.test")
        self.provider.put(f"/users/{user}/limits", {"messages_hour": 1})
        self.provider.patch(f"/users/{user}", {"quota_bytes": 200000})
        self.remote.rules = [Rule("RCPT", "550 5.1.1 no such user")]
        inbox, client = self.imap(user), self.submission(user)
        for count in 1, 2:
            send(client, "gone@far.test")
            wait_inbox(inbox, count)
        self.server.ctl("sieve", "put", user, "--name", "broken", "--activate", stdin='require "include"; include "missing";')
        self.deliver(user, b"Subject: large\r\n\r\n" + b"12345678\r\n" * 18500)
        notices = [m for m in wait_inbox(inbox, 5) if m["Subject"] != "large"]
        self.assertCountEqual([m["Subject"] for m in notices], ["Your message could not be delivered", "Your outgoing mail is held",
                                                                "Your mail filter has a problem", "Your mailbox is nearly full"])
        for m in notices:
            self.assertEqual([a.display_name for a in m["From"].addresses], [NAME])
            self.assertEqual(m.get_body().get_content().splitlines()[-4:], ["-- ", NAME, HELP, "Webmail: http://web.example.test"])
            self.assertNotIn(b"Pillarbox", m.as_bytes().partition(b"\r\n\r\n")[2])

    def test_profiles_and_authenticators_have_the_name(self) -> None:
        user = self.customer("programs", name=NAME)

        def served(path: str) -> bytes:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.http}/{path}?emailaddress={user}") as r:
                return r.read()

        self.assertEqual(ElementTree.fromstring(served("mail/config-v1.1.xml")).findtext(".//displayName"), NAME)
        for profile in served("apple.mobileconfig"), self.provider.get(f"/users/{user}/apple.mobileconfig").encode():
            self.assertEqual(plistlib.loads(profile)["PayloadOrganization"], NAME)
        uri = self.api.token("user", user).post("/me/totp", {"password": PASSWORD})["uri"]
        self.assertEqual(urllib.parse.parse_qs(uri.partition("?")[2])["issuer"], [NAME.replace(":", " ")])


class Outage(api.ApiCase):
    def test_the_sign_in_page_keeps_its_brand(self) -> None:
        self.provider.put("/brand", {"name": "Harbour"})
        before = self.api.client().get("/brands/default")
        self.server.processes.remove(self.api.process)
        self.server.kill9()
        try:
            time.sleep(1.5)  # its answer is no longer fresh
            with timing.within(10, "the request"):  # other routes wait for 20 s
                self.assertEqual(self.provider.get("/brands/default"), before)
        finally:
            self.server.start()
            self.server.processes.append(self.api.process)


if __name__ == "__main__":
    case.main()
