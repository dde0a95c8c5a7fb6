#!/usr/bin/env python3
"""The relay against scripted servers: what each reply and each failure leads to, and how connections are shared."""
# Covers: frontend/relay/** storage/scheduler

import dataclasses
import json
import os
import pathlib
import re
import signal
import socket
import ssl
import time
import urllib.request
import warnings
from typing import Any, Iterable, Optional, Sequence

import case
import pillarbox
import ports
import timing
from certificates import Authority
from polling import eventually
from remote import DROP, EXTENSIONS, RESET, STALL, Action, Remote, Rule, Stall

MESSAGE = b"Subject: hello\r\n\r\nhello\r\n"
GARBAGE = b"\x00\xffHTTP/1.1 400 Bad Request\r\n"
ENDLESS = b"250-more\r\n" * 1000
DELIVERED = "delivered 2.0.0"
LOST = "deferred 4.4.2"
NOT_SMTP = "deferred 4.5.0"
USERS = {"me": "sécret word"}


def many(count: int, domain: str = "remote.test") -> list[str]:
    return [f"r{i}@{domain}" for i in range(count)]


class Relay(pillarbox.Process):
    """`pillarbox relay` with the configuration of a server's frontend."""

    def __init__(self, server: pillarbox.Server, settings: dict[str, str]) -> None:
        self.port = ports.block()[0]
        settings = {"admin.listen": f"127.0.0.1:{self.port}", "relay.authorities": server.ca, **settings}
        options = server.options() + [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]
        super().__init__(f"relay-{self.port}", [server.program, "relay"] + options, server.folder)

    def get(self, path: str) -> str:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}{path}") as answer:
                return answer.read().decode()
        except OSError:
            return ""

    def wait_metric(self, line: str) -> None:
        eventually(lambda: line in self.get("/metrics").splitlines(), line)

    def events(self, *names: str) -> list[dict[str, Any]]:
        lines = [json.loads(line) for line in self.log().splitlines() if line.endswith("}")]
        return [line for line in lines if line["event"] in names]

    def attempts(self) -> list[dict[str, Any]]:
        return self.events("relay.delivered", "relay.deferred", "relay.failed")

    def outcomes(self, recipients: Sequence[str]) -> list[str]:
        """How the first attempt for each has ended: "deferred 4.4.2"."""
        eventually(lambda: set(recipients) <= {a["to"] for a in self.attempts()}, f"attempts for {recipients[:3]}")
        first = {a["to"]: f"{a['event'].removeprefix('relay.')} {a['status']}" for a in reversed(self.attempts())}
        return [first[to] for to in recipients]


class RelayCase(case.ServerCase):
    """The server only queues. Each test starts relays of its own, which know nothing of any site."""
    users = ("alice", "bob")

    @classmethod
    def setUpClass(cls) -> None:
        rpc, events = (f"tcp://127.0.0.1:{port}" for port in ports.block()[:2])
        cls.settings = {"storage.listen": rpc, "frontend.storage": rpc, "storage.publish": events, "frontend.events": events,
                        "limits.user_recipients_hour": "0", "limits.user_recipients_day": "0", "limits.user_failed_percent": "0"}
        super().setUpClass()
        cls.certificate = cls.server.authority.issue("remote")

    def setUp(self) -> None:
        self.addCleanup(self.server.ctl, "queue", "drop", "--all", check=False)

    def remote(self, *rules: Rule, **options: Any) -> Remote:
        remote = Remote(rules, **options)
        self.addCleanup(remote.close)
        return remote

    def closed_port(self) -> int:
        holder = socket.socket()
        self.addCleanup(holder.close)
        holder.bind(("127.0.0.1", 0))
        return holder.getsockname()[1]

    def route(self, domain: str, smarthost_ports: Iterable[int], *options: str, tls: str = "off", scheme: str = "") -> None:
        smarthosts = ",".join(f"{scheme}127.0.0.1:{port}" for port in smarthost_ports)
        self.server.ctl("route", "add", domain.removesuffix(".test"), "--to", domain, "--smarthost", smarthosts, "--tls", tls, *options)

    def relay(self, smarthost: Optional[Remote] = None, drain: str = "0 s", **keys: str) -> Relay:
        settings = {**(smarthost.settings() if smarthost else {}), **{f"relay.{key}": value for key, value in keys.items()}}
        relay = Relay(self.server, {"frontend.drain_timeout": drain, **settings})
        self.addCleanup(self.stop, relay)
        eventually(lambda: relay.get("/readyz") or not relay.alive(), "the relay")
        self.assertTrue(relay.alive(), relay.log())
        return relay

    def stop(self, relay: Relay) -> None:
        self.assertEqual(relay.terminate(), 0, relay.log()[-6000:])
        self.assertNotRegex(relay.log(), pillarbox.DEFECT)

    def send(self, to: Sequence[str], message: bytes = MESSAGE, options: Sequence[str] = (), user: str = "alice") -> None:
        with self.submission(user) as client:
            self.assertEqual(client.sendmail(self.address(user), to, message, options), {})

    def send_each(self, recipients: Iterable[str]) -> None:
        with self.submission("alice") as client:
            for to in recipients:
                client.sendmail(self.address("alice"), [to], MESSAGE)


@dataclasses.dataclass
class Row:
    """One message to one server, and how its attempt ends."""
    outcome: str
    rules: Sequence[Rule] = ()
    remote: dict[str, Any] = dataclasses.field(default_factory=dict)
    tls: str = "off"
    options: Sequence[str] = ()  # of MAIL
    message: bytes = dataclasses.field(default=MESSAGE, repr=False)
    to: str = "friend"


def stage_rows(stage: str, after_550: str, **more: Any) -> list[Row]:
    """Everything that can go wrong at one stage."""
    ends: list[tuple[Action, str]] = [
        ("421 4.3.2 closing", "deferred 4.3.2"), ("451 4.7.1 later", "deferred 4.7.1"), ("550 5.7.1 never", after_550),
        ("250 what" if stage == "DATA" else "354 what", NOT_SMTP), (GARBAGE, NOT_SMTP), (DROP, LOST), (STALL, LOST)]
    return [Row(outcome, [Rule(stage, action)], **more) for action, outcome in ends]


class Replies(RelayCase):
    def queue_row(self, row: Row, domain: str) -> Remote:
        remote = self.remote(*row.rules, **row.remote)
        password = pathlib.Path(self.server.folder, "password")
        password.write_text(USERS["me"] + "\n", encoding="utf-8")
        login = ["--user", "me", "--password-file", str(password)] if "users" in row.remote else []
        self.route(domain, [remote.port], *login, tls=row.tls, scheme="smtps://" if remote.implicit_tls else "")
        with self.submission() as client:
            client.starttls(context=self.tls())
            client.login(self.address("alice"), self.password("alice"))
            client.sendmail(self.address("alice"), [f"{row.to}@{domain}"], row.message, row.options)
        return remote

    def run_table(self, name: str, rows: list[Row]) -> list[Remote]:
        remotes = [self.queue_row(row, f"{name}{i}.test") for i, row in enumerate(rows)]
        self.last_relay = self.relay(timeout="8 s")
        outcomes = self.last_relay.outcomes([f"{row.to}@{name}{i}.test" for i, row in enumerate(rows)])
        for row, remote, outcome in zip(rows, remotes, outcomes):
            with self.subTest(str(row)[:300]):
                self.assertEqual((outcome, len(remote.messages)), (row.outcome, int(row.outcome == DELIVERED)))
        return remotes

    def test_every_reply_and_failure_at_every_stage(self) -> None:
        lockstep = {"extensions": ()}
        large = MESSAGE + b"0123456789abcdef\r\n" * 100_000
        self.run_table("stage", [
            *stage_rows("banner", "deferred 4.7.1"),
            *stage_rows("EHLO", DELIVERED),
            *stage_rows("STARTTLS", "deferred 4.7.1", remote={"certificate": self.certificate}, tls="require"),
            *stage_rows("AUTH", "deferred 4.7.1", remote={"certificate": self.certificate, "users": USERS}, tls="require"),
            *(row for stage in ("MAIL", "RCPT", "DATA", "dot") for row in stage_rows(stage, "failed 5.7.1")),
            *(Row("failed 5.0.0", [Rule(stage, "550 never")], lockstep) for stage in ("MAIL", "RCPT", "DATA")),
            Row("deferred 4.7.1", [Rule("EHLO", "500 what"), Rule("HELO", "550 5.7.1 never")]),
            Row(NOT_SMTP, [Rule("EHLO", ENDLESS)]),
            Row(LOST, [Rule("dot", b"250-half a reply\r\n")]),
            Row("deferred 4.7.0", [Rule("MAIL", "530 5.7.0 log in first")]),
            Row(DELIVERED, [Rule("RCPT", "251-not here\n251 will forward")]),
            Row("failed 5.0.0", [Rule("RCPT", "552 mailbox full")]),
            Row("deferred 4.5.3", [Rule("RCPT", "552 5.5.3 too many recipients")]),
            Row("failed 5.1.1", [Rule("RCPT", "550 5.1.1 who"), Rule("DATA", "354 all the same")]),
            Row(NOT_SMTP, [Rule("DATA", "354 go ahead\n250 before the message")]),
            Row(LOST, [Rule("body", RESET)], message=large),
            Row("failed 5.3.4", [Rule("body", "552 5.3.4 too large")], message=large),
        ])

    def test_tls_and_logins(self) -> None:
        os.mkdir(folder := os.path.join(self.server.folder, "stranger"))
        good = {"certificate": self.certificate}
        untrusted = {"certificate": Authority(folder).issue("remote")}
        other_name = {"certificate": self.server.authority.issue("other", ("DNS:other.test",))}
        encrypted = [
            Row(DELIVERED, remote=good, tls="verify"),
            Row(DELIVERED, remote={**good, "implicit_tls": True, "users": USERS}, tls="verify"),
            Row(DELIVERED, remote={**good, "users": USERS, "mechanisms": ["LOGIN"]}, tls="verify"),
            Row(DELIVERED, remote=untrusted, tls="require"),
            Row(DELIVERED, remote=other_name, tls="may"),
            Row(DELIVERED, [Rule("STARTTLS", "220 go ahead\n421 slipped in before the handshake")], good, "verify"),
            Row(DELIVERED, remote={**good, "extensions": ["REQUIRETLS"]}, tls="verify", options=["REQUIRETLS"]),
        ]
        remotes = self.run_table("tls", encrypted + [
            Row(DELIVERED, tls="may"),
            Row(DELIVERED, [Rule("handshake", GARBAGE)], good, "may"),
            Row(DELIVERED, [Rule("STARTTLS", "454 not now")], good, "may"),
            Row("deferred 4.7.5", [Rule("handshake", DROP)], good, "require"),
            Row("deferred 4.7.5", remote=untrusted, tls="verify"),
            Row("deferred 4.7.5", remote={**other_name, "users": USERS}, tls="verify"),
            Row("deferred 4.7.4", remote={"users": USERS}, tls="require"),
            Row("deferred 4.7.4", remote={**good, "users": USERS, "mechanisms": ["CRAM-MD5"]}, tls="verify"),
            Row("deferred 4.7.8", remote={**good, "users": {"me": "another"}}, tls="verify"),
            Row("failed 5.7.30", remote=good, tls="verify", options=["REQUIRETLS"]),
            Row("failed 5.7.30", remote={**untrusted, "extensions": ["REQUIRETLS"]}, tls="verify", options=["REQUIRETLS"]),
        ])
        self.assertTrue(all(remote.messages[0].connection.tls for remote in remotes[:len(encrypted)]))
        self.assertIn("REQUIRETLS", remotes[len(encrypted) - 1].messages[0].parameters)
        self.assertEqual([c for remote in remotes for c in remote.connections if c.login and not c.tls], [])

    def test_old_tls_is_better_than_none_and_a_failed_handshake_is_named(self) -> None:
        def version_1_0(context: ssl.SSLContext) -> None:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore", DeprecationWarning)
                context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1
            context.set_ciphers("ALL:@SECLEVEL=0")

        def foreign_cipher(context: ssl.SSLContext) -> None:
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_ciphers("ECDHE-ECDSA-AES256-SHA384")

        def wants_certificate(context: ssl.SSLContext) -> None:
            context.verify_mode = ssl.CERT_REQUIRED

        old, foreign, demanding = ({"certificate": self.certificate, "tls": tls} for tls in (version_1_0, foreign_cipher, wants_certificate))
        remotes = self.run_table("odd", [
            Row(DELIVERED, remote=old, tls="may"),
            Row("deferred 4.7.5", remote=old, tls="verify"),
            Row(DELIVERED, remote=foreign, tls="may"),
            Row(DELIVERED, remote=demanding, tls="may"),
            Row("failed 5.1.1", [Rule("RCPT", "550 5.1.1 nobody at tls.test")], foreign, "may"),
            Row("deferred 4.7.0", [Rule("MAIL", "530 5.7.0 not so")], foreign, "may", to="insisting"),
            Row("deferred 4.7.1", [Rule("RCPT", "554 5.7.1 encryption is required")], foreign, "may", to="insisting"),
        ])
        self.assertEqual(remotes[0].messages[0].connection.tls, "TLSv1")
        named = [a["to"] for a in self.last_relay.attempts() if "handshake with this server had failed" in a["result"]]
        self.assertCountEqual(named, ["insisting@odd5.test", "insisting@odd6.test"])

    def test_extensions_are_used_where_needed_and_offered(self) -> None:
        eight_bit = "To: jörg@remote.test\r\n".encode() + MESSAGE  # an address has no 7-bit form
        plain, full, *_ = self.run_table("extension", [
            Row(DELIVERED, remote={"extensions": ()}, options=["SMTPUTF8", "BODY=8BITMIME", "ENVID=x"]),
            Row(DELIVERED, remote={"extensions": EXTENSIONS + ("DSN", "MT-PRIORITY")}, message=eight_bit, to="jörg",
                options=["SMTPUTF8", "RET=HDRS", "ENVID=a+2Bb", "MT-PRIORITY=-2"]),
            Row("failed 5.6.7", remote={"extensions": ["8BITMIME"]}, options=["SMTPUTF8"], to="jörg"),
            Row(DELIVERED, remote={"extensions": ()}, message=eight_bit),
            Row("failed 5.3.4", remote={"extensions": ["SIZE 10"]}),
            Row("failed 5.3.3", options=["BY=600;R"]),
        ])
        self.assertEqual(plain.messages[0].parameters, {})
        self.assertEqual(full.messages[0].parameters, {"SIZE": str(len(full.messages[0].data)), "SMTPUTF8": "", "BODY": "8BITMIME",
                                                       "RET": "HDRS", "ENVID": "a+2Bb", "MT-PRIORITY": "-2"})
        self.assertEqual((plain.connections[0].pipelined, full.connections[0].pipelined), (False, True))


class Attempts(RelayCase):
    def test_the_next_server_is_tried_unless_the_first_has_decided_or_may_have_the_message(self) -> None:
        table = [(Rule("banner", "554 no"), DELIVERED), (Rule("RCPT", "450 later"), DELIVERED), (Rule("DATA", DROP), DELIVERED),
                 (Rule("EHLO", "250-mx\n250 SIZE 10"), DELIVERED), (Rule("dot", "451 later"), DELIVERED),
                 (Rule("RCPT", "550 no"), "failed 5.0.0"), (Rule("dot", DROP), LOST), (Rule("dot", GARBAGE), NOT_SMTP)]
        last = self.remote()
        recipients = [f"friend@hop{i}.test" for i in range(len(table))]
        for i, (rule, _) in enumerate(table):
            self.route(f"hop{i}.test", [self.closed_port(), self.remote(rule).port, last.port])
        self.send(recipients)
        self.assertEqual(self.relay().outcomes(recipients), [outcome for _, outcome in table])
        self.assertEqual(len(last.messages), 5)

    def test_a_delivery_is_reported_before_anything_else_is_tried(self) -> None:
        self.route("part.test", [self.remote(Rule("RCPT", "450 later", nth=2)).port, self.remote(Rule("banner", STALL)).port])
        self.route("surplus.test", [self.remote(Rule("RCPT", "452 too many", nth=2), Rule("MAIL", STALL, nth=2)).port])
        self.send(to := many(2, "part.test") + many(2, "surplus.test"))
        self.assertEqual(self.relay().outcomes(to[:3]), [DELIVERED, "deferred 4.0.0", DELIVERED])

    def test_each_recipient_has_a_result_of_its_own(self) -> None:
        remote = self.remote(Rule("RCPT", "550 5.1.1 who", match="r1@"), Rule("RCPT", "450 4.2.0 grey", match="r2@", nth=(1, 2)),
                             Rule("RCPT", "452 4.5.3 too many", match="r3@", nth=1), Rule("RCPT", "552 too many", match="r4@", nth=1))
        relay = self.relay(remote, retry_first="500 ms")
        self.send(to := many(5))
        self.assertEqual(relay.outcomes(to), [DELIVERED, "failed 5.1.1", "deferred 4.2.0", DELIVERED, DELIVERED])
        messages = remote.wait_messages(3)
        self.assertEqual([m.recipients for m in messages], [to[:1], to[3:], to[2:3]])
        self.assertGreater(messages[2].begun - messages[1].ended, 0.4)
        relay.wait_metric('pillarbox_relay_recipients_total{result="delivered"} 4')
        relay.wait_metric(f'pillarbox_relay_site_failed{{site="{relay.attempts()[0]["site"]}"}} 1')

    def test_a_connection_is_reused_and_its_end_costs_no_attempt(self) -> None:
        remote = self.remote(Rule("RCPT", "550 who", nth=1), Rule("MAIL", DROP, nth=3), Rule("MAIL", "421 enough", nth=5))
        self.send_each(to := many(5))
        relay = self.relay(remote, site_connections_max="1")
        self.assertEqual(sorted(relay.outcomes(to)), [DELIVERED] * 4 + ["failed 5.0.0"])
        self.assertEqual((len(remote.connections), len(remote.commands("RSET"))), (3, 1))
        remote.hang_up()
        self.send(["late@remote.test"])
        self.assertEqual(relay.outcomes(["late@remote.test"]), [DELIVERED])
        self.stop(relay)
        remote.wait_commands("QUIT")

    def test_a_reply_that_trickles_in_has_one_time_limit(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.route("trickle.test", [listener.getsockname()[1]])
            self.send(to := many(1, "trickle.test"))
            relay = self.relay(timeout="500 ms")
            with listener.accept()[0] as connection, self.assertRaises(ConnectionError):
                for _ in range(150):
                    connection.sendall(b"220-wait\r\n")
                    time.sleep(0.1)
        self.assertEqual(relay.outcomes(to), [LOST])

    def test_a_relay_alone_needs_neither_the_ports_nor_the_certificate_of_a_frontend(self) -> None:
        taken = {f"{name}.listen": f"127.0.0.1:{self.closed_port()}" for name in pillarbox.LISTENERS if name != "admin"}
        relay = Relay(self.server, {**taken, "tls.certificate": "/nowhere"})
        self.addCleanup(self.stop, relay)
        relay.wait_metric("pillarbox_relay_nodes 1")

    def test_the_key_and_routes_say_which_of_our_signatures_leave(self) -> None:
        remote = self.remote()
        for which in ("both", "none"):
            self.server.ctl("route", "add", which, "--to", f"{which}.test", "--dkim", which)
        self.assertIn("none --to none.test --dkim none\n", self.server.ctl("route", "list").stdout)
        self.assertIn({"name": "none", "dkim": "none"},
                      [{key: route.get(key) for key in ("name", "dkim")} for route in json.loads(self.server.ctl("route", "list", "--json").stdout)])
        foreign = b"DKIM-Signature: v=1; a=theirs; d=far.test\r\n"
        self.send(["a@both.test", "a@none.test", "a@unrouted.test"], foreign + f"From: {self.address('alice')}\r\n".encode() + MESSAGE)
        self.relay(remote, dkim="rsa")
        algorithms = {m.recipients[0]: re.findall(rb"(?m)^DKIM-Signature: v=1; a=(\w+)", m.data) for m in remote.wait_messages(3)}
        self.assertEqual(algorithms, {"a@both.test": [b"rsa", b"ed25519", b"theirs"], "a@none.test": [b"theirs"],
                                      "a@unrouted.test": [b"rsa", b"theirs"]})
        fullest = remote.messages_to("a@both.test")[0].data
        for message in remote.messages:
            self.assertEqual(int(message.parameters["SIZE"]), len(message.data))
            self.assertEqual(*(re.sub(rb"(?m)^DKIM-Signature:.*\n( .*\n)*", b"", data) for data in (message.data, fullest)))

    def test_a_large_message_arrives_whole(self) -> None:
        remote = self.remote(Rule("body", Stall(0.3)), certificate=self.certificate)
        body = b"".join(b"." * (i % 3) + b"%d" % i * (i % 20) + b"\r\n" for i in range(120_000))
        self.relay(remote, tls="verify")
        self.send(many(1), b"Subject: large\r\n\r\n" + body)
        self.assertTrue(remote.wait_messages(1)[0].data.partition(b"\r\n\r\n")[2] == body)

    def test_leases_are_renewed_while_a_server_is_slow(self) -> None:
        remote = self.remote(Rule("RCPT", Stall(8)))
        self.send(many(1))
        self.assertEqual(self.relay(remote, lease="8 s").outcomes(many(1)), [DELIVERED])
        self.assertEqual(len(remote.commands("MAIL")), 1)

    def test_no_message_ends_while_storage_takes_no_results(self) -> None:
        remote = self.remote(Rule("dot", STALL, nth=1), Rule("DATA", Stall(1.5), nth=2))
        self.send_each(many(2))
        relay = self.relay(remote, site_connections_max="1")
        remote.wait(lambda: remote.stalled)
        relay.wait_metric("pillarbox_relay_parcels 2")
        storage = self.server.processes[0].process
        self.addCleanup(storage.send_signal, signal.SIGCONT)
        pillarbox.suspend(storage.pid)
        os.waitid(os.P_PID, storage.pid, os.WSTOPPED)
        remote.release()
        eventually(lambda: relay.events("relay.report"), "the relay to miss storage")
        remote.wait(lambda: remote.open_now == 0, "the connection's place to be freed")
        self.assertEqual((len(remote.commands("DATA")), len(remote.offered)), (2, 1))
        storage.send_signal(signal.SIGCONT)
        self.assertEqual(relay.outcomes(many(2)), [DELIVERED] * 2)

    def test_a_drain_ends_transactions_and_hands_back_the_rest(self) -> None:
        remote = self.remote(Rule("DATA", STALL, nth=1), Rule("banner", STALL, nth=2))
        self.send_each(many(12))
        first = self.relay(remote, drain="1 min", site_connections_max="2")
        remote.wait(lambda: remote.stalled == 2)
        first.process.send_signal(signal.SIGTERM)
        second = self.relay(remote)
        remote.wait_messages(11)
        remote.release()
        self.stop(first)
        second.wait_metric("pillarbox_relay_parcels 0")
        self.assertCountEqual([m.recipients[0] for m in remote.offered], many(12))
        self.assertEqual([a["event"] for a in first.attempts()], ["relay.delivered"])

    def test_a_transaction_that_outlasts_the_drain_is_repeated_at_once(self) -> None:
        remote = self.remote(Rule("DATA", STALL, nth=1))
        self.send(many(1))
        first = self.relay(remote)
        remote.wait(lambda: remote.stalled)
        self.stop(first)
        self.assertEqual(self.relay(remote).outcomes(many(1)), [DELIVERED])


class Sharing(RelayCase):
    def test_connections_grow_to_a_limit_that_holds_over_all_relays(self) -> None:
        remote = self.remote(Rule("dot", STALL))
        relays = [self.relay(remote, site_connections_max="8", threads="2") for _ in range(2)]
        for relay in relays:
            relay.wait_metric("pillarbox_relay_nodes 2")
        self.send([f"friend@grow{i}.test" for i in range(100)])
        remote.wait(lambda: remote.stalled >= 5)
        self.assertEqual(remote.open_most, 5)
        remote.rules = [Rule("dot", Stall(0.1))]
        remote.release()
        remote.wait_messages(100)
        self.assertEqual((remote.open_most, len(remote.connections)), (8, 8))

    def test_a_server_that_bears_two_connections_defers_nothing(self) -> None:
        remote = self.remote(Rule("banner", "421 too many connections", nth=range(3, 1000)), Rule("dot", Stall(0.02)))
        self.send_each(many(60))
        self.assertEqual(self.relay(remote).outcomes(many(60)), [DELIVERED] * 60)
        self.assertLess(len(remote.connections), 20)

    def test_a_dead_site_defers_its_mail_unasked_until_a_probe_succeeds(self) -> None:
        remote = self.remote(Rule("banner", "421 4.3.2 down"))
        self.send_each(many(60))
        relay = self.relay(remote, retry_first="1 s", retry_max="1 s")
        self.assertEqual(relay.outcomes(many(60)), ["deferred 4.3.2"] * 60)
        self.assertLess(len(remote.connections), 20)
        self.assertEqual(len(relay.events("relay.site_dead")), 1)
        remote.rules = []
        remote.wait_messages(60)

    def test_rates_hold_and_a_limited_domain_does_not_delay_its_site(self) -> None:
        site, shared = self.remote(), self.remote()
        self.route("site.test", [site.port], "--messages-minute", "300")
        self.server.ctl("route", "add", "domain", "--to", "domain.test", "--messages-minute", "300", "--connections", "1")
        self.send_each(many(16, "site.test") + many(16, "domain.test") + many(16))
        begun = time.monotonic()
        self.relay(shared)
        limited = [m for m in shared.wait_messages(32) if m.recipients[0].endswith("@domain.test")]
        for messages in (site.wait_messages(16), limited):
            for i, message in enumerate(messages):
                self.assertGreater(message.ended - begun, i * 0.2)
        self.assertEqual(shared.messages[-3:], limited[-3:])

    def test_a_domains_limits_hold_over_all_relays(self) -> None:
        remote = self.remote(Rule("dot", Stall(0.05)))
        self.server.ctl("route", "add", "paced", "--to", "paced.test", "--messages-minute", "600")
        self.server.ctl("route", "add", "narrow", "--to", "narrow.test", "--connections", "1")
        for relay in [self.relay(remote, threads="2") for _ in range(2)]:
            relay.wait_metric("pillarbox_relay_nodes 2")
        self.server.ctl("queue", "stop")
        for user in self.users:
            for to in zip(many(8, "paced.test"), many(8, "narrow.test")):
                self.send(to, user=user)
        begun = time.monotonic()
        self.server.ctl("queue", "start")
        messages = remote.wait_messages(32)
        paced, narrow = ([m for m in messages if m.recipients[0].endswith(domain)] for domain in ("@paced.test", "@narrow.test"))
        for i, message in enumerate(paced):
            self.assertGreater(message.ended - begun, i * 0.1)
        for first, second in zip(narrow, narrow[1:]):
            self.assertGreater(second.begun, first.ended)

    def assert_a_message_passes(self, to: str) -> None:
        """The queue has a newsletter of Alice's."""
        remote = self.remote(Rule("dot", Stall(0.1)))
        self.relay(remote, site_connections_max="2")
        remote.wait_messages(24)
        self.send([to], user="bob")
        before = len(remote.messages)
        mail, = remote.wait_messages(1, to)
        self.assertLess(remote.messages.index(mail) - before, 30)

    def test_a_message_passes_a_newsletter_at_a_slow_site(self) -> None:
        self.send([f"reader@news{i}.test" for i in range(400)])
        self.assert_a_message_passes("friend@remote.test")

    def test_a_message_passes_a_newsletter_at_a_limited_domain(self) -> None:
        self.server.ctl("route", "add", "limited", "--to", "limited.test", "--connections", "2")
        self.send_each(many(120, "limited.test"))
        self.assert_a_message_passes("friend@limited.test")

    def test_a_message_passes_a_newsletter_to_many_limited_domains(self) -> None:
        self.server.ctl("route", "add", "each", "--to", "*.each.test", "--connections", "1")
        self.send([f"reader@{i}.each.test" for i in range(400)])
        self.assert_a_message_passes("friend@remote.test")

    def test_tarpits_leave_connections_for_sites_that_take_mail(self) -> None:
        good, tarpit = self.remote(), self.remote(Rule("banner", STALL))
        for i in range(6):
            self.route(f"tar{i}.test", [tarpit.port])
        self.relay(good, connections_max="4")
        self.send(many(1))
        good.wait_messages(1)
        self.send([f"friend@tar{i}.test" for i in range(6)])
        tarpit.wait(lambda: tarpit.stalled >= 2)
        self.send_each(many(10))
        good.wait_messages(11)
        self.assertEqual(tarpit.open_most, 2)
        tarpit.rules = []
        tarpit.release()
        tarpit.wait_messages(6)

    def test_a_relay_that_reaches_nobody_leaves_the_work_to_others(self) -> None:
        remote = self.remote()
        without_dns = self.relay(retry_first="1 s", retry_max="1 s")
        self.send(to := [f"friend@far{i}.test" for i in range(30)])
        self.assertEqual(without_dns.outcomes(to), ["deferred 4.4.3"] * 30)
        self.assertEqual(len(without_dns.events("relay.unreachable")), 1)
        self.relay(remote)
        remote.wait_messages(30)


class SlowDown(RelayCase):
    def test_a_server_that_says_so_is_left_alone_and_the_next_one_is_not_rushed(self) -> None:
        rules = [Rule("banner", "421 4.7.0 later"), Rule("EHLO", "421 4.7.0 later"), Rule("MAIL", "421 4.7.0 later"),
                 Rule("dot", "421 4.7.28 unusual rate"), Rule("RCPT", "451 4.7.500 busy"), Rule("banner", "421 Too many connections, slow down")]
        hosts = [(self.remote(rule), self.remote(dataclasses.replace(rule))) for rule in rules]
        for i, pair in enumerate(hosts):
            self.route(f"slow{i}.test", [host.port for host in pair])
        to = [f"friend@slow{i}.test" for i in range(len(rules))]
        for n in range(40):
            self.send([f"{n}{address}" for address in to])
        relay = self.relay()
        outcomes = relay.outcomes([f"{n}{address}" for address in to for n in range(40)])
        self.assertEqual({outcome[:11] for outcome in outcomes}, {"deferred 4."})
        self.assertGreaterEqual(len(relay.events("relay.slow_down")), len(rules))
        for rule, (first, second) in zip(rules, hosts):
            with self.subTest(rule.stage):
                self.assertLess(max(len(first.connections), len(first.commands("MAIL"))), 20)
                if rule.stage != "RCPT":
                    self.assertEqual([c for c in second.connections if c.opened < first.connections[0].opened + 5], [])

    def test_mail_leaves_after_the_pause_or_by_the_next_server(self) -> None:
        recovers, never, backup = self.remote(Rule("dot", "421 4.7.28 later", nth=1)), self.remote(Rule("MAIL", "421 4.7.0 no")), self.remote()
        self.route("recovers.test", [recovers.port])
        self.route("backup.test", [never.port, backup.port])
        self.send(["friend@recovers.test", "friend@backup.test"])
        self.relay(retry_first="1500 ms")
        self.assertGreater(recovers.wait_messages(1)[0].begun - recovers.offered[0].ended, 1.4)
        self.assertGreater(backup.wait_messages(1)[0].begun - never.connections[0].opened, 0.2)

    def test_neither_greylisting_nor_full_mailboxes_nor_too_many_errors_pause_a_server_but_the_rate_of_our_address_does(self) -> None:
        remote = self.remote(Rule("RCPT", "450 4.7.0 greylisted", match="@grey"), Rule("RCPT", "452 4.2.2 full", match="@full"),
                             Rule("RCPT", "421 4.7.0 too many errors", match="@provoking"), Rule("RCPT", "421 4.7.28 unusual rate from 127.0.0.1", match="@rate"))
        relay = self.relay(remote)
        self.send_each(to := many(8, "grey.test") + many(8, "full.test"))
        relay.outcomes(to)
        for user, address, outcome in (("alice", "a@remote.test", DELIVERED), ("alice", "b@provoking.test", "deferred 4.7.0"),
                                       ("bob", "c@remote.test", DELIVERED), ("alice", "d@rate.test", "deferred 4.7.28"),
                                       ("bob", "e@remote.test", "deferred 4.7.28")):
            self.send([address], user=user)
            self.assertEqual(relay.outcomes([address]), [outcome])

    def writer(self, domain: str, tenant: str = "") -> str:
        self.server.ctl("domain", "add", domain, "--no-dkim")
        if tenant:
            self.server.ctl("domain", "set", domain, "--move", "--tenant", tenant)
        return self.new_user(f"news@{domain}")

    def attempt(self, relay: Relay, user: str, address: str) -> str:
        self.send([address], user=user)
        return relay.outcomes([address])[0]

    def test_a_421_about_one_domain_or_message_pauses_only_its_sender(self) -> None:
        replies = ("421 4.7.28 unusual rate from {}", "421 4.7.28 your DKIM domain is limited", "421 4.7.26 SPF failed with ip: [127.0.0.1]")
        remote = self.remote()
        relay = self.relay(remote)
        for i, reply in enumerate(replies):
            user = self.writer(f"shop{i}.test")
            remote.rules = [Rule("dot", reply.format(f"shop{i}.test"))]
            for address in f"tried{i}@remote.test", f"paused{i}@remote.test":
                self.assertEqual(self.attempt(relay, user, address), "deferred " + reply.split()[1])
        remote.rules = []
        self.assertEqual(self.attempt(relay, "bob", "friend@remote.test"), DELIVERED)
        self.assertEqual([m.recipients[0].split("@")[0] for m in remote.offered], ["tried0", "tried1", "tried2", "friend"])
        self.assertEqual([event["scope"] for event in relay.events("relay.slow_down")], ["sender"] * 3)

    def test_a_421_without_a_cause_pauses_everybody_after_three_customers_but_not_after_one_tenants_domains(self) -> None:
        self.server.ctl("tenant", "set", "agency")
        related = [self.writer(f"brand{i}.test", "agency") for i in range(4)]
        unrelated = [related.pop(), self.writer("second.test"), self.writer("third.test")]
        relay = self.relay(self.remote(Rule("RCPT", "421 4.7.0 later", match="<limited")))
        for i, (users, outcome) in enumerate(((related, DELIVERED), (unrelated, "deferred 4.7.0"))):
            for n, user in enumerate(users):
                self.assertEqual(self.attempt(relay, user, f"limited{i}.{n}@remote.test"), "deferred 4.7.0")
            self.assertEqual(self.attempt(relay, "bob", f"friend{i}@remote.test"), outcome)
        self.assertEqual([event["scope"] for event in relay.events("relay.slow_down")], ["sender"] * 5 + ["all"])


class Stalls(RelayCase):
    """Alice's mail stalls for minutes, and Bob's message must not wait for it."""
    users = ("alice", "bob", "carol", "dave")

    def assert_the_message_leaves(self, good: Remote, to: str = "friend@remote.test") -> None:
        self.send([to], user="bob")
        with timing.within(15, "the other sender's message"):
            good.wait_messages(1, to)

    def test_a_sender_has_only_a_share_of_the_connections_at_any_step(self) -> None:
        stages = ("banner", "handshake", "RCPT", "dot")
        good, tarpits = self.remote(), [self.remote(Rule(stage, STALL), certificate=self.certificate) for stage in stages]
        for i, tarpit in enumerate(tarpits * 3):
            self.route(f"step{i}.test", [tarpit.port], tls="may")
        relay = self.relay(good, connections_max="12")
        self.send([f"friend@step{i}.test" for i in range(12)])
        eventually(lambda: sum(tarpit.stalled for tarpit in tarpits) >= 4, "stalled connections")
        self.send_each(many(20))  # these wait for her share, in front of the message
        self.assert_the_message_leaves(good)
        self.assertEqual(sum(len(tarpit.connections) for tarpit in tarpits), 4)
        self.assertEqual(relay.events("relay.deferred"), [])
        for tarpit in tarpits:
            tarpit.rules = []
            tarpit.release()
        self.assertEqual(relay.outcomes([f"friend@step{i}.test" for i in range(12)] + many(20)), [DELIVERED] * 32)

    def test_a_stalled_connection_gives_way_when_several_senders_have_taken_all(self) -> None:
        good, tarpit = self.remote(), self.remote(Rule("RCPT", STALL))
        for i in range(4):
            self.route(f"all{i}.test", [tarpit.port])
        relay = self.relay(good, connections_max="4")
        for i, user in enumerate(("alice", "alice", "carol", "dave")):
            self.send([f"{user}@all{i}.test"], user=user)
            tarpit.wait(lambda: tarpit.stalled == i + 1)
        self.assert_the_message_leaves(good)
        self.assertEqual([(a["user"], a["status"]) for a in relay.events("relay.deferred")], [(self.address("alice"), "4.4.2")])

    def test_a_sender_has_only_a_share_of_the_look_ups_and_the_memory(self) -> None:
        good = self.remote()
        self.route("routed.test", [good.port])
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
            silent.bind(("127.0.0.1", 0))
            for n in range(6):
                self.send([f"reader@silent{n}-{i}.test" for i in range(500)])
            relay = Relay(self.server, {"dns.servers": f"127.0.0.1:{silent.getsockname()[1]}", "dns.timeout": "60 s"})
            self.addCleanup(self.stop, relay)

            def parcels() -> int:
                return sum(map(int, re.findall(r"(?m)^pillarbox_relay_parcels (\d+)", relay.get("/metrics"))))
            peak = 0

            def has_given_back() -> bool:
                nonlocal peak
                peak = max(peak, now := parcels())
                return peak > 1500 and now < peak
            eventually(has_given_back, "the full relay to make room", pause_s=0.05)
            self.assertEqual(relay.attempts(), [])
            self.assert_the_message_leaves(good, "friend@routed.test")


if __name__ == "__main__":
    case.main()
