"""An OAuth issuer on loopback, by npm's oidc-provider (issuer.mjs). Its tokens have the audience "mail" and the claim `email`."""

import base64
import http.client
import http.cookies
import json
import os
import shutil
import ssl
import sys
import urllib.parse
from typing import Any

import pillarbox
import ports
from certificates import Authority
from polling import eventually

MODULES = os.path.join(os.environ.get("PB_NPM", ""), "node_modules")
REDIRECT = "http://127.0.0.1:8080/index.php/login/oauth"  # of the client "webmail"; only a browser goes there


def skip_unless_available() -> None:
    if shutil.which("node") is None or not os.path.isdir(os.path.join(MODULES, "oidc-provider")):
        print("skipped: node or oidc-provider is not installed (tests/run.sh rest installs them)")
        sys.exit(pillarbox.SKIP)


class Issuer:
    """It speaks HTTPS with a certificate of the authority. The secret is that of both its clients."""

    def __init__(self, authority: Authority, host: str = "localhost", port: int = 0, secret: str = "s3cret: +%&") -> None:
        self.host, self.port, self.secret, self.ca = host, port or ports.block()[0], secret, authority.ca
        self.url = f"https://{host}:{self.port}".removesuffix(":443")
        self.tls = ssl.create_default_context(cafile=self.ca)
        certificate, key = authority.issue(f"issuer-{self.port}", hosts=("DNS:" + host,))
        setup = {"modules": MODULES, "url": self.url, "port": self.port, "secret": secret, "redirect": REDIRECT, "certificate": certificate, "key": key}
        self.process = pillarbox.Process("issuer", ["node", __file__.removesuffix(".py") + ".mjs", json.dumps(setup)], authority.folder)
        eventually(lambda: ports.listens(self.port) or not self.process.alive(), "the issuer")
        assert self.process.alive(), self.process.log()

    def stop(self) -> None:
        self.process.kill()

    def ask(self, path: str, body: str | None = None, cookies: str = "") -> tuple[http.client.HTTPMessage, str]:
        c = http.client.HTTPSConnection(self.host, self.port, context=self.tls)
        c.request("GET" if body is None else "POST", path, body, {"Cookie": cookies, "Content-Type": "application/x-www-form-urlencoded"})
        with c.getresponse() as r:
            text = r.read().decode()
        c.close()
        assert r.status < 400, (path, text, self.process.log())
        return r.headers, text

    def as_webmail(self, path: str, **form: str) -> str:
        return self.ask(path, urllib.parse.urlencode(form | {"client_id": "webmail", "client_secret": self.secret}))[1]

    def authorize(self, url: str, user: str) -> str:
        """Logs the user in as a browser does, from the URL to which a client has sent it. Returns the URL back to the client."""
        jar = http.cookies.SimpleCookie()
        url += "&login_hint=" + urllib.parse.quote(user)
        for _ in range(5):
            headers = self.ask(url.removeprefix(self.url), cookies="; ".join(f"{k}={v.value}" for k, v in jar.items()))[0]
            for cookie in headers.get_all("Set-Cookie", []):
                jar.load(cookie)
            url = headers["Location"]
            if url.startswith(REDIRECT):
                return url
        raise AssertionError(f"the issuer still redirects, to {url}")

    def tokens(self, user: str, form: str = "RS256") -> dict[str, str]:
        """By an authorization code. The access token is RS256, ES256 or opaque."""
        self.control("state", format=form)
        query = {"client_id": "webmail", "response_type": "code", "scope": "openid email", "redirect_uri": REDIRECT}
        back = self.authorize("/auth?" + urllib.parse.urlencode(query), user)
        code = urllib.parse.parse_qs(back.partition("?")[2])["code"][0]
        return json.loads(self.as_webmail("/token", grant_type="authorization_code", code=code, redirect_uri=REDIRECT))

    def token(self, user: str, form: str = "RS256") -> str:
        return self.tokens(user, form)["access_token"]

    def control(self, what: str, **arguments: object) -> Any:
        """`rotate` replaces the keys. `sign` signs any `claims` and `header`. `state` sets and returns `down` and `requests`."""
        return json.loads(self.ask("/test/" + what, json.dumps(arguments))[1])

    def changed(self, token: str, header: dict[str, str] | None = None, **changes: object) -> str:
        """The JWT with other claims, and signed anew."""
        claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
        return self.control("sign", header=header, claims=claims | changes)

    def count(self, path: str) -> int:
        return self.control("state")["requests"].count(path)
