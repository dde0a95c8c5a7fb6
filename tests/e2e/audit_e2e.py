#!/usr/bin/env python3
"""The audit log: every verb of `ctl help` writes its lines or is known to change nothing; who is named; retries; older programs."""
# Covers: storage/audit deploy/admin/verbs deploy/admin/verbs/access deploy/admin/verbs/calls

import contextlib
import json
import os
import pwd
import re
import shlex
import signal
import socket
import subprocess
import tempfile
import threading
import unittest
import urllib.request
from typing import NamedTuple
from unittest import mock

import case
import mail
import older
import pillarbox
import ports
import rpc_proxy
import rpc_wire
from cluster_tls_e2e import TlsServer
from ctl_verbs import audit_lines, verb_of, verbs
from members_e2e import Node
from polling import eventually
from queue_case import QueueCase, send
from remote import Rule


class Step(NamedTuple):
    """A command and the (subject, before, after) of each line that it writes. In those * is any word; {name} is one of Walk.facts."""
    command: str
    lines: list
    stdin: str = ""


SECRET = "s3cret-of-the-walk"
HASH = "$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1"
A, B, NEW, CSV = (f"{name}@example.test" for name in ("alice", "bob", "new", "csv"))
NO_QUOTA = "quota_bytes=0 quota_messages=0"
SHARDS = [f"shard {n}" for n in range(1, 5)]
KEYS = "rsa-*=signing ed25519-*=signing"
TERMS = "suspended=no domains=0 users=2 aliases=0 quota_bytes=0 external_id="
NODE_2 = "peer={peer} rpc=* events=* zone="
ISSUER = "--issuer http://127.0.0.1:9 --audience mail --domains other.test --claim email --introspect http://127.0.0.1:9/check --client me"

# A new verb gets a step here, or an entry in one of the two sets below. The steps run in this order, on one cluster.
STEPS = [
    Step("domain add other.test", [("other.test", "", "hosted=yes"), ("other.test", "", KEYS)]),
    Step("dkim rotate other.test", [("other.test", KEYS, KEYS + " rsa-*=pending ed25519-*=pending")]),
    Step("domain add keys.test --no-dkim", [("keys.test", "", "hosted=yes")]),
    Step("dkim import keys.test old {key}", [("keys.test", "", "old=pending")]),
    Step("dkim activate keys.test --force", [("keys.test", "old=pending", "old=signing")]),
    Step("dkim remove keys.test old --force", [("keys.test", "old=signing", "")]),
    Step("domain alias keys.test other.test", [("@keys.test", "", "@other.test")]),
    Step("domain alias keys.test --off", [("@keys.test", "@other.test", "")]),
    Step("domain relay keys.test --all", [("keys.test", "relayed=no", "relayed=all")]),
    Step("domain relay keys.test --only b a", [("keys.test", "relayed=all", "relayed=listed only=a b")]),
    Step("domain remove keys.test", [("keys.test", "hosted=yes", "")]),
    Step("tenant set acme --users 2", [("acme", "", TERMS)]),
    Step("tenant set acme --users 2", []),
    Step("domain set acme.test --tenant acme --dmarc reject --no-dkim --pending no",
         [("acme.test", "", "hosted=yes tenant=acme"), ("acme.test", "quarantine", "reject")]),
    Step("domain set acme.test --tenant acme --dmarc reject --no-dkim", []),
    Step("domain set acme.test --follow-mx --no-dkim", [("acme.test", "follow_mx=no", "follow_mx=yes")]),
    Step("claim add wish.test --tenant acme", [("acme", "", "claim=wish.test")]),
    Step("brand set acme --name Acme", [("acme", "", "name=Acme")]),
    Step("brand remove acme", [("acme", "name=Acme", "")]),
    Step("claim remove wish.test --tenant acme", [("acme", "claim=wish.test", "")]),
    Step("tenant remove acme --recursive", [("acme", TERMS, TERMS.replace("=no", "=yes")), ("acme", TERMS.replace("=no", "=yes"), ""),
                                            ("acme.test", "hosted=yes", "")]),
    Step(f"user add {NEW} --quota 1KiB", [(NEW, "", "quota_bytes=1024 quota_messages=0")], SECRET),
    Step(f"user quota {NEW} 2KiB 7", [(NEW, "quota_bytes=1024 quota_messages=0", "quota_bytes=2048 quota_messages=7")]),
    Step(f"user quota {NEW}", []),
    Step(f"user index {NEW} off", [(NEW, "text_index=yes", "text_index=no")]),
    Step(f"user index {NEW}", []),
    Step(f"user name {NEW} --name Ann", [(NEW, "name=", "name=Ann")]),
    Step(f"user name {NEW}", []),
    Step("user set set@example.test --password --disabled yes", [("set@example.test", "", NO_QUOTA + " disabled=yes")], SECRET),
    Step("user set set@example.test --password", [], SECRET),
    Step("identity set set@example.test a@x.test @y.test", [("set@example.test", "", "a@x.test @y.test")]),
    Step("apply -", [], '{"tenant": "applied"}'),
    Step("apply - --write", [("applied", "", "suspended=no * * * * *")], '{"tenant": "applied"}'),
    Step("user import old@example.test", [("old@example.test", "", NO_QUOTA)], HASH),
    Step("user passwd old@example.test", [("old@example.test", "scheme=SHA512-CRYPT", "scheme=ARGON2ID password=new")], SECRET),
    Step("user passwd old@example.test --none", [("old@example.test", "scheme=ARGON2ID", "scheme=none password=off")]),
    Step(f"user login {NEW} web1 web2", [(NEW, "", "web1 web2")]),
    Step(f"user login {NEW}", []),
    Step(f"user login {NEW} --off", [(NEW, "web1 web2", "")]),
    Step(f"password add {NEW} phone --protocols imap", [(NEW, "", "name=phone protocols=imap expires=0")]),
    Step(f"password remove {NEW} phone", [(NEW, "name=phone protocols=imap expires=0", "")]),
    Step("token add billing --role domain --scope other.test --read-only", [("token:billing", "", "role=domain scope=other.test read_only=yes")]),
    Step("token remove {token}", [("token:walk", "role=provider", "")]),
    Step("webhook set billing --url https://billing.test/key", [("webhook:billing", "", "host=billing.test events=all secret=new")]),
    Step("webhook rotate billing", [("webhook:billing", "host=billing.test events=all", "host=billing.test events=all secret=new")]),
    Step("webhook test billing", [("webhook:billing", "", "send=test")]),
    Step("webhook resend walk {event}", [("webhook:walk", "", "send={event}")]),
    Step("webhook remove billing", [("webhook:billing", "host=billing.test events=all", "")]),
    Step(f"admin set {NEW} --role provider", [(NEW, "", "role=provider")]),
    Step(f"admin remove {NEW}", [(NEW, "role=provider", "")]),
    Step("console link --url https://mail.example.test", [("link", "", "role=operator")]),
    Step("master add support --domains other.test --protocols imap", [("support", "", "protocols=imap networks= domains=other.test")], SECRET),
    Step("master remove support", [("support", "protocols=imap networks= domains=other.test", "")]),
    Step("domain login other.test --url http://127.0.0.1:9 --token-file {password}", [("other.test", "", "url=http://127.0.0.1:9")]),
    Step("domain login other.test", []),
    Step("domain login other.test --off", [("other.test", "url=http://127.0.0.1:9", "")]),
    Step(f"issuer add sso {ISSUER} --password-file {{password}}", [("sso", "", ISSUER)]),
    Step("issuer remove sso", [("sso", ISSUER, "")]),
    Step("user disable NEW@example.test", [(NEW, "disabled=no", "disabled=yes")]),
    Step(f"user enable {NEW}", [(NEW, "disabled=yes", "disabled=no")]),
    Step(f"user namespace {NEW} --prefix INBOX.", [(NEW, "prefix= separator=/", "prefix=INBOX. separator=.")]),
    Step("user add-many example.test 2", [(f"u000{n}@example.test", "", "scheme=ARGON2ID " + NO_QUOTA) for n in (1, 2)], SECRET),
    Step("account import {accounts}", [("csv@example.test", "", "scheme=SHA512-CRYPT " + NO_QUOTA)]),
    Step("account export --domain example.test", [("example.test", "", "*")]),
    Step(f"alias add sales@example.test {A} {B}", [("sales@example.test", "", f"{A} {B}")]),
    Step("alias add-target sales@example.test x@y.test", [("sales@example.test", f"{A} {B}", f"{A} {B} x@y.test")]),
    Step("alias remove-target sales@example.test x@y.test", [("sales@example.test", f"{A} {B} x@y.test", f"{A} {B}")]),
    Step("alias remove sales@example.test", [("sales@example.test", f"{A} {B}", "")]),
    Step("user remove old@example.test", [("old@example.test", "account=* messages=0 bytes=0", "")]),
    Step("user restore old@example.test", [("old@example.test", "", "name=old@example.test account=*")]),
    Step("user rename old@example.test young@example.test", [("old@example.test", "name=old@example.test", "name=young@example.test")]),
    Step("user leave young@example.test",
         [("young@example.test", "disabled=no", "disabled=yes"), ("young@example.test", "left=no", "left=yes"), ("young@example.test", "", "sessions=ended")]),
    Step("domain dmarc other.test reject", [("other.test", "quarantine", "reject")]),
    Step("public set --hostname mx.other.test --ports standard", [("operator", "", "hostname=mx.other.test ports=standard spf= mx= https= mta_sts=")]),
    Step("public remove operator", [("operator", "hostname=mx.other.test ports=standard spf= mx= https= mta_sts=", "")]),
    Step("domain default-quota other.test 1KiB", [("other.test", NO_QUOTA, "quota_bytes=1024 quota_messages=0")]),
    Step("domain default-namespace other.test --separator .", [("other.test", "prefix= separator=/", "prefix= separator=.")]),
    Step("domain add from.test --no-dkim", [("from.test", "", "hosted=yes")]),
    Step("domain rename from.test to.test --no-alias", [("from.test", "name=from.test", "name=to.test"), ("from.test", "name=from.test", "")]),
    Step(f"session kick {NEW}", [(NEW, "", "sessions=ended")]),
    Step(f"access set {NEW} --protocols imap,console", [(NEW, "", "set_by=provider protocols=imap,console networks=")]),
    Step(f"access remove {NEW}", [(NEW, "set_by=provider protocols=imap,console networks=", "")]),
    Step(f"autoexpunge set {NEW} --trash 30d --mailbox News --after never", [(NEW, "", "trash=30d News=never")]),
    Step(f"autoexpunge remove {NEW}", [(NEW, "trash=30d News=never", "")]),
    Step(f"journal set {NEW} --to all@archiver.test", [(NEW, "", "to=all@archiver.test junk=yes set_by=provider")]),
    Step(f"journal remove {NEW}", [(NEW, "to=all@archiver.test junk=yes set_by=provider", "")]),
    Step("client forget 192.0.2.7", [("192.0.2.7", "known_good=no", "known_good=no")]),
    Step(f"identity add {NEW} a@x.test @y.test", [(NEW, "", "a@x.test"), (NEW, "", "@y.test")]),
    Step(f"identity remove {NEW} a@x.test", [(NEW, "a@x.test", "")]),
    Step(f"share add {NEW} bob Sent", [(NEW, "", f"grantee={B} rights=lr mailbox=Sent")]),
    Step(f"share remove {NEW} bob Sent", [(NEW, f"grantee={B} rights=lr mailbox=Sent", "")]),
    Step("share anyone other.test --max 3", [("other.test", "", "anyone_max=3")]),
    Step(f"team add {NEW} bob --convert --folder Own --rights lrs", [(B, "", NEW), (NEW, "", "mailbox=Own"), (NEW, "", f"grantee={B} rights=lrs subtree=")]),
    Step(f"team remove {NEW} bob", [(B, NEW, ""), (NEW, "", f"grantee={B} rights= subtree=")]),
    Step(f"sender block {NEW} a@x.test @y.test", [(NEW, "", "blocked=@y.test a@x.test")]),
    Step(f"sender allow {NEW} a@x.test", [(NEW, "blocked=a@x.test", "allowed=a@x.test")]),
    Step(f"sender remove {NEW} y.test", [(NEW, "blocked=@y.test", "")]),
    Step(f"sender set {NEW} --blocked b@x.test", [(NEW, "", "blocked=b@x.test")]),
    Step(f"sender clear {NEW}", [(NEW, "blocked=b@x.test allowed=a@x.test", "")]),
    Step(f"vacation set {NEW} --text Away. --until @9", [(NEW, "", "enabled=yes from=0 until=9 bytes=5")]),
    Step(f"vacation set {NEW} --text Away.", []),
    Step(f"vacation remove {NEW}", [(NEW, "enabled=yes from=0 until=9 bytes=5", "")]),
    Step(f"forward set {NEW} a@x.test", [(NEW, "", f"a@x.test {NEW}")]),
    Step(f"forward remove {NEW}", [(NEW, f"a@x.test {NEW}", "")]),
    Step(f"sieve put {NEW} --name one", [(NEW, "", "bytes=200006 script=one")], "keep;" + " " * 200000),
    Step(f"sieve activate {NEW} --no-wait", [(NEW, "", "active=one")]),
    Step(f"sieve put {NEW} --name one", [(NEW, "bytes=200006 script=one", "bytes=6 script=one")], "keep;"),
    Step(f"sieve deactivate {NEW}", [(NEW, "active=one", "")]),
    Step(f"sieve delete {NEW} one", [(NEW, "bytes=6 script=one", "")]),
    Step(f"rule set {NEW} r --subject x --forward a@x.test", [(NEW, "", "position=1 enabled=yes trash=no forward=a@x.test rule=r")]),
    Step(f"sieve deactivate {NEW}", [(NEW, "active=simple-rules", "")]),
    Step(f"rule activate {NEW}", [(NEW, "", "active=simple-rules")]),
    Step(f"rule remove {NEW} r", [(NEW, "position=1 enabled=yes trash=no forward=a@x.test rule=r", "")]),
    Step(f"forward set {NEW} a@x.test", [(NEW, "", f"a@x.test {NEW}")]),
    Step(f"sieve put {NEW} --name two", [(NEW, "", "bytes=* script=two")], 'redirect "a@x.test";'),
    Step(f"sieve activate {NEW} two --no-wait", [(NEW, "active=simple-rules", "active=two")]),
    Step(f"user secure {NEW}", [(NEW, "scheme=*", "scheme=ARGON2ID password=new"), (NEW, "", "suspended=forward id=*"), (NEW, f"a@x.test {NEW}", ""),
                                (NEW, "", "suspended=script id=*"), (NEW, "active=two", ""), (NEW, "", "sessions=ended")], SECRET),
    Step(f"suspended discard {NEW} 11c4a18269d7a17e", [(NEW, "suspended=forward id=*", "")]),
    Step(f"suspended confirm {NEW} c6a67e359d29542c", [(NEW, "", "active=two"), (NEW, "suspended=script id=*", "confirmed=yes")]),
    Step("sieve put other.test --name after --no-wait", [("other.test", "", "bytes=6 script=after")], "keep;"),
    Step("sieve delete other.test after --no-wait", [("other.test", "bytes=6 script=after", "")]),
    Step("limit set example.test --messages-day 900", [("example.test", "", "messages_day=900")]),
    Step("limit set example.test --total --messages-day 5000", [("example.test", "messages_day=900", "messages_day=900 total_messages_day=5000")]),
    Step("limit remove example.test", [("example.test", "messages_day=900 total_messages_day=5000", "total_messages_day=5000")]),
    Step("route add out --to x.test --smarthost 127.0.0.1:9 --tls verify --user me --password-file {password}",
         [("out", "", "--to x.test --smarthost 127.0.0.1:9 --tls verify --user me")]),
    Step("route add out --to x.test --connections 2 --replace",
         [("out", "--to x.test --smarthost 127.0.0.1:9 --tls verify --user me", "--to x.test --connections 2")]),
    Step("route remove out", [("out", "--to x.test --connections 2", "")]),
    Step("source add old --imap 127.0.0.1:9 --tls off --user mover --password-file {password}",
         [("old", "", "--imap 127.0.0.1:9 --tls off --user mover")]),
    Step("source remove old", [("old", "--imap 127.0.0.1:9 --tls off --user mover", "")]),
    Step("source add files --maildir {maildirs}/%n --separator /", [("files", "", "--maildir {maildirs}/%n * * --separator / * *")]),
    Step("account import {accounts} --update --source files", [(CSV, "source=", "source=files")]),
    Step(f"mail import {CSV} --dry-run", []),
    Step(f"mail import {CSV}", [(CSV, "", "source=files bytes=0 problems=0")]),
    Step(f"account switch {CSV}", [(CSV, "held=no", "held=yes"), (CSV, "", "source=files bytes=0 problems=0"), (CSV, "state=remote", "state=local")]),
    Step(f"account switch {CSV} --hold", [(CSV, "held=no", "held=lasting")]),
    Step(f"account switch {CSV}", [(CSV, "held=yes", "held=no")]),
    Step(f"mail export {CSV} {{maildirs}}/export/Maildir", [(CSV, "", "read=mail to={maildirs}/export/Maildir")]),
    Step(f"account switch {CSV} --back", [(CSV, "state=local", "state=remote")]),
    Step("account switch --status", []),
    Step("queue stop --reason 'a \"test\"'", [(shard, "stopped=no", 'stopped=yes reason=a "test"') for shard in SHARDS]),
    Step("queue retry {first}", [("{first}", "recipients=2", "due now")]),
    Step("queue hold {first} --reason spam", [("{first}", "recipients=2", "held reason=spam")]),
    Step("queue inspect {first}", [("*", "", "read=subject,client id=*")]),
    Step("queue release {first}", [("{first}", "recipients=2", "released")]),
    Step("queue drop {first}", [("{first}", "recipients=2", "dropped")]),
    Step("queue bounce --to later@two.test", [("--to later@two.test", "recipients=1", "bounced")]),
    Step(f"queue hold --account {NEW} --reason stolen", [(NEW, "held=no", "held=yes reason=stolen")]),
    Step(f"queue release --from {NEW}", [(NEW, "held=yes reason=stolen", "held=no")]),
    Step("queue start", [(shard, 'stopped=yes reason=a "test"', "stopped=no") for shard in SHARDS]),
    Step("backup {backup}", [("cluster", "", "read=all to={backup}")]),
    Step("backup rotate {backup}s", [("cluster", "", "read=all to={backup}s/*")]),
    Step("backup claim {backup}s", [("cluster", "", "claim={backup}s"), ("cluster", "", "read=changes to={backup}s/*")]),
    Step("backup forget {backup}s", [("backup", "location={backup}s", "")]),
    Step(f"mail expunge {B} --before 0d --dry-run", []),
    Step(f"mail expunge {B} --before 0d", [(B, "messages=2 mailbox=INBOX", "messages=0 mailbox=INBOX")]),
    Step(f"deleted messages {B}", [(B, "", "read=expunged")]),
    Step(f"account undelete {B} --list", [(B, "", "read=expunged")]),
    Step(f"account undelete {B} --into Back", [(B, "expunged=2", "back=2 into=Back")]),
    Step(f"restore --from {{backup}} --account {B} --mailbox INBOX --to {A}",
         [(A, "", "mailbox=Restored/INBOX"), (A, "", f"mail_of={B} mailbox=Restored/INBOX")]),
    Step(f"account move {B} --to-shard 4 --no-wait", [(B, "shard=2", "shard=4")]),
    Step("node add tcp://127.0.0.1:9 --zone z", [("tcp://127.0.0.1:9", "", "peer=tcp://127.0.0.1:9 rpc= events= zone=z draining=no")]),
    Step("node remove 3", [("node 3", "peer=tcp://127.0.0.1:9 rpc= events= zone=z draining=no", "")]),
    Step("node zone 2 west", [("node 2", NODE_2 + " draining=no", NODE_2 + "west draining=no")]),
    Step("service retire pop3 pop3s", [("cluster", "", "retired pop3 pop3s")]),
    Step("cluster replicas 3", [("cluster", "replicas=5", "replicas=3")]),
    Step("cluster directory 9", [("cluster", "directory=16", "directory=9")]),
    Step("balance stop", [("cluster", "balancing=on", "balancing=stopped")]),
    Step("balance start", [("cluster", "balancing=stopped", "balancing=on")]),
    Step("scrub start 2", [("node 2", "", "scrub=started")]),
    Step("scrub stop", [(f"node {n}", "", "scrub=stopped") for n in (1, 2)]),
    Step("shard check 0 {voter}", [("node {voter}", "", "shard=0 check=started")]),
    Step("shard repair 0 --from {voter}", [("node {other}", "", "shard=0 rebuilt_from={voter}")]),
    Step("shard transfer 0 {voter} --no-wait", [("shard 0", "", "leader={voter}")]),
    Step("shard move 0 {voter} {other} --no-wait", [("shard 0", "leader={voter}", "nodes={other} leader={voter}")]),
    Step("shard unpin 0", [("shard 0", "nodes={other} leader={voter}", "")]),
    Step("shard split --size 1GiB --stop", [("cluster", "split_size=100000000000 stopped=no", "split_size=1073741824 stopped=yes")]),
    Step("shard add", [("cluster", "shards=4", "shards=5")]),
    Step(f"account move {A} --to-shard 4", [(A, "shard=*", "shard=4")]),
    Step("shard spread --no-wait", [("shard 4", "", "split_to=*")] * 2),
    Step("node drain 2 --no-wait", [("node 2", NODE_2 + "west draining=no", NODE_2 + "west draining=yes")]),
]
CHANGES_NOTHING = {"access list", "access show", "autoexpunge list", "autoexpunge show", "journal list", "journal show",
                   "audit list", "cluster history", "mail compare", "master list", "issuer list", "password list",
                   "webhook list", "webhook show", "webhook events",
                   "token list", "admin list", "console sessions", "alias show", "identity show", "tenant state",
                   "account hashes", "alias list", "backup locations", "backup verify", "certificate list", "check", "client show",
                   "cluster status", "dkim list", "domain dns", "domain moved", "domain list", "identity list", "index build", "index status",
                   "limit list", "limit show", "node list", "queue list", "queue show", "queue status", "route list", "sender list", "session list",
                   "balance status", "shard list", "public show", "user client-settings", "user apple-profile",
                   "report list", "report print", "scrub status", "health", "service list", "archive status",
                   "brand show", "claim list", "domain show", "tenant list", "tenant show", "tenant usage", "tenant records",
                   "recovery show", "deleted list", "forward show", "sender show", "vacation show",
                   "suspended list", "sieve get", "sieve list", "sieve redirects", "sieve test", "source list", "rule list", "team list", "team members",
                   "shard status", "share list", "status", "tls results", "trace", "queue history", "user list", "user removed", "user show", "user usage"}
WITHOUT_A_NODE = {"backup receive", "cluster init", "cluster recover"}  # they work on files, so no node can write a line
NEEDS_THE_CONSOLE = {"console kick", "token detach", "totp remove"}  # tokens_e2e.py looks for their lines
NEEDS_THE_CONSOLE |= {"user invite", "recovery add", "recovery send", "recovery remove", "recovery revoke"}  # and recovery_e2e.py for these
NEEDS_A_DEAD_RELAY = {"queue reclaim"}  # requeue_e2e.py looks for its line
NEEDS_AN_AUTHORITY = {"certificate renew", "key replace"}  # acme_e2e.py looks for their lines
NEEDS_A_STANDBY_SITE = {"cluster promote", "cluster late-mail"}  # standby_site_e2e.py looks for their lines
NEEDS_A_BUCKET = {"archive claim", "archive run", "archive verify", "archive recall"}  # archive_e2e.py looks for their lines

DISABLE = 21  # proto/rpc/method_table.h


class Audited:
    """For a case with a server."""

    def log(self):
        return audit_lines(self.server.processes[0].log())

    def stored(self):
        return json.loads(self.server.ctl("audit", "list", "--json").stdout)

    def written(self, action):
        """The lines that an action writes. The log keeps its order, so all are there once a later change has its line."""
        begun = self.mark()
        action()
        end = self.mark()
        return self.log()[begun:end - 1]

    def mark(self):
        """Makes a change of its own; the number of lines up to its line."""
        name = f"mark-{os.urandom(4).hex()}.test"
        self.server.arrange("domain", "add", name, "--no-dkim")
        return eventually(lambda: [n for n, line in enumerate(self.log(), 1) if line.get("subject") == name], "the log")[0]


class Walk(Audited, QueueCase):
    users = ("alice", "bob")
    settings = {"log_level": "error", "storage.undelete_retention": "1 h"}

    @classmethod
    def setUpClass(cls):
        cls.rpc, events, peer = (f"tcp://127.0.0.1:{port}" for port in ports.block()[:3])
        cls.settings = {**cls.settings, "cluster.peer_listen": peer, "storage.listen": cls.rpc, "storage.publish": events}
        super().setUpClass()

    def prepare(self):
        """Queued and stored mail, files, and a second node."""
        folder = self.server.folder
        self.facts = {name: os.path.join(folder, name) for name in ("key", "password", "accounts", "backup", "maildirs")}
        for name in "cur", "new", "tmp":
            os.makedirs(os.path.join(self.facts["maildirs"], "csv", name))
        subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519", "-out", self.facts["key"]], check=True, timeout=60)
        with open(self.facts["password"], "w") as f:
            f.write(SECRET + "\n")
        with open(self.facts["accounts"], "w") as f:
            f.write(f"address,password\ncsv@example.test,{HASH}\n")
        self.facts["token"] = self.ask("token", "add", "walk", "--role", "provider")["id"]
        self.ask("webhook", "set", "walk", "--url", "https://billing.test/")
        self.facts["event"] = self.server.ctl("webhook", "test", "walk").stdout.strip()
        self.remote.rules = [Rule("RCPT", "451 4.7.1 later")]
        self.facts["first"] = send(self.submission("alice"), "a@one.test", "b@one.test")
        send(self.submission("alice"), "later@two.test")
        self.wait_queued(["a@one.test", "b@one.test", "later@two.test"], "--state", "waiting")
        for number in range(2):
            self.deliver("bob", mail.made(number))

    def join(self):
        self.second = Node(self.server.folder, "second", ports.block())
        self.server.ctl("node", "add", self.second.peer)
        self.second.start(**{"cluster.start": "wait", "cluster.seeds": self.rpc})
        self.addCleanup(self.second.process.terminate)
        eventually(lambda: self.ask("node", "list")[1]["rpc"] and self.second.probe("readyz") == 200, "the second node")
        eventually(lambda: self.server.ctl("shard", "status", check=False).returncode == 0, "settled shards")
        voter = self.ask("shard", "status", "0")[0]["leader"]
        self.facts.update(peer=self.second.peer, voter=voter, other=3 - voter)

    def must_write(self, step):
        argv = shlex.split(step.command.format(**self.facts))
        lines = self.written(lambda: self.server.ctl(*argv, stdin=step.stdin + "\n"))
        got = [(line["subject"], line["before"], line["after"]) for line in lines]
        got.sort(key=lambda line: line[0])  # shards take their turns in any order
        self.assertEqual(len(got), len(step.lines), got)
        for line, wanted in zip(got, step.lines):
            for text, pattern in zip(line, wanted):
                self.assertRegex(text, "^" + re.escape(pattern.format(**self.facts)).replace(r"\*", r"\S*") + "$", got)
        self.assertLessEqual({re.sub(r"^apply .*", "apply", line["verb"]) for line in lines}, {verb_of(argv, self.verbs)})

    def test_every_verb_is_accounted_for(self):
        known = verbs()
        walked = {verb_of(step.command.split(), known) for step in STEPS if step.lines}
        self.assertEqual(walked | CHANGES_NOTHING | WITHOUT_A_NODE | NEEDS_THE_CONSOLE | NEEDS_A_DEAD_RELAY | NEEDS_AN_AUTHORITY | NEEDS_A_STANDBY_SITE
                         | NEEDS_A_BUCKET, set(known))
        self.assertEqual(walked & CHANGES_NOTHING, set())

    def test_each_step_writes_its_lines_and_no_secret(self):
        self.verbs = verbs()
        self.prepare()
        for step in STEPS:
            if step.command.startswith("node ") and "peer" not in self.facts:
                self.join()
                self.must_be_logged_where_ctl_talks()
            with self.subTest(step.command):
                self.must_write(step)
        self.must_be_stored_once()
        with open(self.facts["key"]) as f:
            for secret in SECRET, HASH[20:40], "$argon2", f.read().split()[3][-20:]:
                self.assertNotIn(secret, self.server.logs())
        self.assertEqual([line for line in self.log() + audit_lines(self.second.process.log()) if "verb" not in line], [], "the nodes' own writes")

    def must_be_stored_once(self):
        def words(lines):
            return sorted(tuple(line[key] for key in ("verb", "subject", "before", "after")) for line in lines
                          if line["verb"] != "shard repair")  # it stops the directory for a moment
        logged = words(self.log() + audit_lines(self.second.process.log()))
        with contextlib.suppress(AssertionError):
            eventually(lambda: len(words(self.stored())) >= len(logged), "the stored lines")
        self.assertEqual(words(self.stored()), logged)

    def must_be_logged_where_ctl_talks(self):
        """One of the two nodes does not lead the account's shard, and passes the write on."""
        self.assertEqual(self.written(lambda: self.second.ctl("user", "disable", NEW)), [])
        self.assertEqual(len(self.written(lambda: self.server.ctl("user", "enable", NEW))), 1)
        line, = eventually(lambda: audit_lines(self.second.process.log()), "the second node's line")
        self.assertEqual(line["after"], "disabled=yes")


class Lines(Audited, case.ServerCase):
    users = ("alice",)

    @classmethod
    def setUpClass(cls):
        cls.port = ports.block()[0]
        cls.settings = {"storage.listen": f"tcp://127.0.0.1:{cls.port}"}
        super().setUpClass()

    def over_tcp(self, port, *argv):
        return subprocess.Popen([self.server.program, "ctl", "--node", f"tcp://127.0.0.1:{port}", *argv])

    def request(self, meta):
        """A write from a client that is not ctl; its status."""
        with socket.create_connection(("127.0.0.1", self.port)) as s:
            return rpc_wire.status_of(rpc_wire.Caller(s).call(rpc_wire.request(DISABLE, meta, shard=1, account=1)))

    def test_what_is_proved_stands_apart_from_what_is_claimed(self):
        with mock.patch.dict(os.environ, SUDO_USER='eve","peer_user":"x\n' + "e" * 500):
            line, = self.written(lambda: self.server.ctl("user", "enable", A))
        self.assertEqual((line["peer_uid"], line["peer_user"]), (os.getuid(), pwd.getpwuid(os.getuid()).pw_name))
        self.assertEqual((line["claimed_login"], line["claimed_host"]), (('eve","peer_user":"x\n' + "e" * 64)[:64], socket.gethostname()))
        line, = self.written(lambda: self.over_tcp(self.port, "user", "enable", A).wait(pillarbox.CTL_S))
        self.assertRegex(line["peer_address"], r"^127\.0\.0\.1:\d+$")
        self.assertNotIn("peer_uid", line)

    def test_a_refused_write_and_a_frontends_write_have_no_line(self):
        def refused_and_mail():
            self.assertEqual(self.server.ctl("domain", "remove", "example.test", check=False).returncode, 1)
            self.deliver("alice", mail.made(1))
        self.assertEqual(self.written(refused_and_mail), [])

    def test_a_long_text_is_cut_and_leaves_room_for_the_rest(self):
        domains = ",".join(f"domain-{n}.test" for n in range(300))
        self.server.ctl("route", "add", "long", "--to", domains, "--direct")
        line, = self.written(lambda: self.server.ctl("route", "add", "long", "--from", domains, "--direct", "--replace"))
        self.assertRegex(line["before"] + "|" + line["after"], r"^--to domain-0\.test,.{900,1024}\.\.\.\|--from domain-0\.test,.{900,1024}\.\.\.$")

    def test_a_retry_has_one_line(self):
        proxy = rpc_proxy.Proxy(self.port)
        self.addCleanup(proxy.stop)
        proxy.plan([DISABLE], rpc_proxy.LOSE_REPLY)
        lines = self.written(lambda: self.assertEqual(self.over_tcp(proxy.port, "user", "enable", A).wait(pillarbox.CTL_S), 0))
        self.assertEqual((len(lines), proxy.happened()), (1, [(DISABLE, rpc_proxy.LOSE_REPLY)]))
        self.assertEqual(eventually(lambda: [line["request"] for line in self.stored()].count(lines[0]["request"]), "the stored line"), 1)

    def test_only_a_node_passes_an_audit_prefix_on(self):
        prefix, enable = b"\xea\x7f\x04\x0a\x02\x22\x00", b"\x08\x01"
        for front in prefix, b"\xfa\x7f\x00" + prefix:
            self.assertEqual(self.written(lambda: self.assertNotEqual(self.request(front + enable), 0)), [])

    def test_a_ctl_that_is_killed_behind_its_write_has_its_line(self):
        proxy = rpc_proxy.Proxy(self.port)
        self.addCleanup(proxy.stop)
        started = threading.Event()

        def kill_at_the_write(frame):
            if rpc_wire.method_of(frame) == DISABLE and started.wait(pillarbox.CTL_S):
                ctl.kill()
                return rpc_proxy.CUT_BEHIND
        proxy.fault_for = kill_at_the_write
        self.addCleanup(self.server.ctl, "user", "enable", A)
        ctl = self.over_tcp(proxy.port, "user", "disable", A)
        started.set()
        self.assertEqual(ctl.wait(pillarbox.CTL_S), -9)
        eventually(lambda: [line["after"] for line in self.log()[-1:]] == ["disabled=yes"], "the line")

    def test_a_write_without_words_has_method_and_account_and_garbled_words_refuse_it(self):
        enable = b"\x08\x01"
        line, = self.written(lambda: self.assertEqual(self.request(enable), 0))
        self.assertEqual((line["method"], line["account"], "verb" in line), ("account_disable", 1, False))
        self.written(lambda: self.request(b"\xfa\x7f\x00" + enable))  # words that name no change
        self.assertEqual([line["method"] for line in audit_lines(self.server.processes[0].log(), "audit.step")], ["account_disable"])
        for words in b"\xfa\x7f\x70", b"\xfa\x7f\x02\x0a\x09", b"\xfa\x7f\xd2\x0f" + b"\x22\x00" * 1001:  # cut, cut within, too many changes
            self.assertEqual(self.written(lambda: self.assertNotEqual(self.request(words + enable), 0)), [])


class SlowLog(Audited, case.ServerCase):
    users = ("alice",)
    wrapper = ("bash", "-c", 'exec "$@" 2> >(exec cat)', "pillarbox")

    def writes(self):
        return int(re.search(r'pillarbox_rpc_requests_total{kind="write"} (\d+)', self.server.get("/metrics")[1])[1])

    def test_many_changes_wait_for_the_logs_reader_and_one_does_not(self):
        pid = self.server.processes[0].pid
        reader = pillarbox.descendants(pid)[0]
        pillarbox.suspend(reader)
        self.addCleanup(os.kill, reader, signal.SIGCONT)
        ctl = subprocess.Popen([self.server.program, "ctl", "--data", self.server.data, "user", "add-many", "example.test", "3000"],
                               stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        self.addCleanup(ctl.kill)
        ctl.stdin.write(b"pw\n")
        ctl.stdin.close()
        unhindered = self.writes() + 3000 // 200 * 5  # for each batch the directory and four shards
        eventually(lambda: ctl.poll() is not None or self.writes() > unhindered, "ctl to try again")
        self.server.ctl("user", "disable", A)
        os.kill(reader, signal.SIGCONT)
        self.assertEqual(ctl.wait(pillarbox.CTL_S), 0)
        self.mark()
        self.assertEqual(len([line for line in self.log() if line["verb"] in ("user add-many", "user disable")]), 3001)


class LeaderFails(unittest.TestCase):
    def node(self, name, **settings):
        node = Node(self.folder, name, ports.block()).start(**settings)
        self.addCleanup(node.process.kill)
        return node

    def writes(self, node):
        with urllib.request.urlopen(f"http://127.0.0.1:{node.admin}/metrics", timeout=10) as r:
            return re.findall(r'pillarbox_rpc_requests_total{kind="write"} (\d+)', r.read().decode())

    def test_a_write_whose_result_is_unknown_is_on_record(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="pb-audit-"))
        a = self.node("a")
        eventually(lambda: a.probe("readyz") == 200 and a.status()["nodes"], "the founder")
        b = self.node("b", **{"cluster.start": "wait", "cluster.seeds": a.rpc})
        a.ctl("node", "add", b.peer)
        eventually(lambda: b.probe("readyz") == 200 and b.ctl("shard", "status", check=False).returncode == 0, "the second node")
        leader, other = (a, b) if b.status()["leaders"][0]["leader"] == 1 else (b, a)
        before = self.writes(other)
        pillarbox.suspend(leader.process.pid)
        ctl = subprocess.Popen([pillarbox.binary(), "ctl", "--data", other.data, "cluster", "replicas", "3"], stderr=subprocess.DEVNULL)
        self.addCleanup(ctl.kill)
        eventually(lambda: self.writes(other) != before, "the write", pause_s=0.05)
        leader.process.kill()
        line, = eventually(lambda: audit_lines(other.process.log(), "audit.unsure"), "the line")
        self.assertEqual((line["before"], line["after"]), ("replicas=5", "replicas=3"))


class Certificates(Audited, unittest.TestCase):
    def test_an_operator_over_tls_is_named_by_the_certificate(self):
        self.server = TlsServer().start()
        self.addCleanup(self.server.stop)
        line, = self.written(lambda: self.server.ctl_over_tcp("operator-1", "domain", "add", "other.test", "--no-dkim"))
        self.assertRegex(line["peer_certificate"], "^CN=.*operator")


class Older(Audited, unittest.TestCase):
    level = older.LEVEL

    def setUp(self):
        self.older, why = older.build(self.level)
        if self.older is None:
            self.skipTest(why)

    def serve(self, program):
        self.server = pillarbox.Server(program=program).start()
        self.addCleanup(self.server.stop)
        self.server.program = pillarbox.binary()
        self.server.add_domain()
        self.server.add_user("alice")

    def test_an_older_node_serves_this_ctl(self):
        self.serve(self.older)
        self.server.ctl("user", "disable", A)
        self.server.ctl("backup", os.path.join(self.server.folder, "backup"))
        self.assertIn("disabled\tyes\n", self.server.ctl("user", "show", A).stdout)

    def test_an_older_ctl_is_on_record(self):
        self.serve(pillarbox.binary())
        line, = self.written(lambda: subprocess.run([self.older, "ctl", "--data", self.server.data, "user", "disable", A], check=True, timeout=60))
        self.assertEqual((line["method"], line["account"], line["peer_uid"]), ("account_disable", 1, os.getuid()))


class Level9(Older):
    level = 9


if __name__ == "__main__":
    case.main()
