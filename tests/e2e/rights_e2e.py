#!/usr/bin/env python3
"""What each kind of certificate may ask of a storage node (deploy/docs/operating/security.md and mx.md)."""
# Covers: storage/node/requests storage/method/** storage/apply/** storage/directory frontend/mail frontend/relay/sending

import base64
import itertools
import os
import pathlib
import re
import shutil
import struct
import subprocess

import case
import health
import pillarbox
import remote
import rpc_wire
from cluster_tls_e2e import TlsServer, make_certs
from dkim_verify import keys_of, verify
from pillarbox import DOMAIN
from polling import eventually
from reports import wait_inbox
from rpc_messages import FIELDS, METHODS, QUEUE_FLAGS, SCHEMA, SETTING_KINDS, Node, connect, pack, pack_field
from sending import SendingCase, make_message, transact

PAGE = pathlib.Path(pillarbox.ROOT, "deploy/docs/operating/security.md").read_text()
KINDS = ("mx", "relay", "frontend", "api", "operator", "node")
SHARD = 1
MX_HOST, IMAP_HOST = "mx.example.test", "mail.example.test"
LIMIT = 3
CHUNK_BYTES = 128 * 1024
NUMBERS = itertools.count()
UID_1 = b"\x01\x01\x00"
FETCH_RECORD, FETCH_CONTENT = 1 << 10, 1 << 11


def table_under(heading):
    """{name: the other cells of its row}"""
    rows = re.findall(r"(?m)^\| (.*) \|$", PAGE.split(f"# {heading}\n")[1].split("\n#")[0])[1:]
    cells = [[cell.strip() for cell in row.split("|")] for row in rows]
    return {name: rest for first, *rest in cells for name in re.findall(r"`(\w+)`", first) or [first]}


def flags(*names):
    return sum(QUEUE_FLAGS[name] for name in ("MX", *names))


def setting(kind, name):
    return {"kind": SETTING_KINDS[kind], "name": name}


def search_for(field):
    ops = {name: int(n) for name, n in re.findall(r"(\w+) = (\d+)", SCHEMA.split("message SearchKey {")[1].split("}")[0])}
    return {"key": {"op": ops["AND"], "children": [{"op": ops["INTERNAL"]}, {"op": ops["HEADER"], "name": field, "text": b"x"}]}}


# For the methods of which a kind may make only some requests. An empty request is tried too.
SAMPLES = {
    "fetch": [{"columns": FETCH_CONTENT}],
    "metadata": [{"names": ["/shared/imapsieve/script"]}],
    "metadata_set": [{"changes": [{"name": "/shared/imapsieve/script", "remove": True}]}],
    "map": [{"since": {"requester_rpc": "tcp://127.0.0.1:9"}}],
    "settings": [setting("SRS", "*"), setting("TOTP", "ann@example.test")],
    "setting_set": [{"setting": setting("SRS_SENDER", "")}, {"setting": setting("DKIM", "")}],
    "search": [search_for("Pillarbox-Delivery-Id"), search_for("Subject")],
    "deliver": [{"handoff": True}],
    "send": [{"handoff": True}, {"body": {}, "mails": [{"message": {}}]}],
    "directory_list": [{"what": 0}, {"what": 1}],
    "cross_copy_start": [{"move": True}],
    "cross_copy_end": [{"how": 1}],
    "process_report": [{"process": {"role": 1, "ended": True}}],
    "scrub": [{"action": 9}],
    "archive_order": [{"kind": kind} for kind in range(6)],
    "audit_add": [{"lines": [{}]}],
}


class Cluster(TlsServer):
    """A storage node that knows all CAs, a frontend, and an MX frontend."""

    def __init__(self, settings):
        super().__init__()
        assert make_certs(self.certs, "--nodes", "1", "--apis", "1", "--mx", "1", "--relays", "1").returncode == 0
        self.settings.update({"storage.shards": "1", "cluster.mx_hosts": MX_HOST, **settings})

    def argv(self, role, name, *settings):
        cas = [f"cluster.{kind}_ca={self.certs}/{kind}-ca.pem" for kind in ("api", "mx", "relay") if role == "storage"]
        return [self.program, role, *self.options(), *self.identity(name), *(word for one in (*cas, *settings) for word in ("--set", one))]

    def launch(self):
        for role, *rest in ("storage", "node-1"), ("frontend", "frontend-1", "smtp.listen="), ("mx", "mx-1", "admin.listen="):
            self.processes.append(pillarbox.Process(role, self.argv(role, *rest), self.folder))


class Case(SendingCase):
    @classmethod
    def setUpClass(cls):
        cls.remote = remote.Remote()
        cls.addClassCleanup(cls.remote.close)
        cls.server = Cluster({**cls.remote.settings(), **cls.settings}).start()
        cls.addClassCleanup(cls.server.abandon)
        cls.server.add_domain()
        cls.server.await_log(r'(?s)\[mx.log\].*"frontend.ready"')
        cls.nodes = {kind: Node("127.0.0.1", int(cls.server.rpc.rsplit(":", 1)[1]), f"{cls.server.certs}/{kind}-1") for kind in KINDS}
        for node in cls.nodes.values():
            cls.addClassCleanup(node.close)
        cls.mx, cls.operator = cls.nodes["mx"], cls.nodes["operator"]

    def account(self, user):
        return self.operator.call("resolve", {"address": user}).fields["targets"]["account"]

    def store(self, user, text):
        """The fields of a request that name the message, in a new folder."""
        client, account, folder = self.wire_imap(user), self.account(user), f"F{next(NUMBERS)}"
        client.must(f"CREATE {folder}")
        client.append(folder, text)
        mailbox = self.operator.call("mailboxes", {"account": account, "name": folder}, SHARD, account).fields["mailboxes"]["mailbox"]
        return {"account": account, "mailbox": mailbox, "uids": UID_1}

    def content(self, user, text):
        """The fields of a delivery that describe the text."""
        named = self.store(user, text)
        return {"body": {"size": len(text)}, "record": self.operator.call("fetch", {**named, "columns": FETCH_RECORD}, SHARD, named["account"]).attach}


class Methods(Case):
    maxDiff = None

    def right(self, kind, method):
        refused = {self.nodes[kind].call(method, fields, SHARD, fields.get("account", 0)).status == "ERR_PERM"
                   for fields in [{}, *self.samples.get(method, [])]}
        return "some" if len(refused) == 2 else "no" if refused.pop() else "yes"

    def test_each_kind_has_the_methods_that_the_page_lists(self):
        password = {"account": self.account(self.new_user("ann")), "credentials": {"argon2id": b"$argon2id$"}}
        page, self.samples = table_under("RPC methods that each process may call"), {**SAMPLES, "credentials_set": [password]}
        self.assertEqual(set(page) - set(METHODS), {"all others"})
        found = {method: [self.right(kind, method) for kind in KINDS] for method in METHODS}
        self.assertEqual({method: rights for method, rights in found.items() if rights != page.get(method, page["all others"])}, {})

    def test_each_kind_reads_the_settings_that_the_page_lists(self):
        def may(kind, method, fields):
            return self.nodes[kind].call(method, fields).status != "ERR_PERM"

        def right(kind, name):
            named = "@" + MX_HOST if name in ("BRAND", "TENANT_HOLD") else MX_HOST
            ways = {"read": may(kind, "settings", setting(name, named)), "list": may(kind, "settings", setting(name, "")),
                    "write": may(kind, "setting_set", {"setting": setting(name, ""), "compare": True})}
            return ", ".join(way for way in ways if ways[way]) or "no"

        page = table_under("Cluster settings that MX frontends and relays can access")
        found = {name.lower(): [right(kind, name) for kind in KINDS[:2]] for name in SETTING_KINDS}
        self.assertEqual({name: rights for name, rights in found.items() if rights != page.get(name, page["all others"])}, {})

    def test_no_field_in_front_of_a_request_writes_to_the_audit_log(self):
        for kind, field in itertools.product(KINDS[:2], (2044, 2045, 2047)):
            self.assertEqual(self.nodes[kind].call("map", {}, front=pack_field("bytes", field, b"")).status, "ERR_PERM")

    def test_a_ca_cannot_stand_for_a_restricted_kind_and_another(self):
        for own, other in ("mx", "frontend"), ("relay", "node"), ("mx", "relay"):
            argv = self.server.argv("storage", "node-1", f"cluster.{own}_ca={self.server.certs}/{other}-ca.pem", f"data_dir={self.server.folder}/second")
            self.assertIn("a CA that signs for no other kind", subprocess.run(argv, capture_output=True, text=True, timeout=60).stderr)

    def test_a_node_with_an_address_has_no_restricted_sockets(self):
        for kind in "mx", "relay":
            argv = self.server.argv("storage", "node-1", f"storage.{kind}_sockets={self.server.folder}", f"data_dir={self.server.folder}/second")
            self.assertIn("are for a single server", subprocess.run(argv, capture_output=True, text=True, timeout=60).stderr)


class Secrets(Case):
    def plant(self, ann):
        """{what: its octets}, and fields that ask for them."""
        self.remote.rules = [remote.Rule("RCPT", "451 4.7.1 later")]
        secrets = {name: base64.b32encode(os.urandom(20)) for name in ("stored", "queued", "route", "source", MX_HOST, IMAP_HOST, DOMAIN)}
        self.submission(ann).sendmail(ann, ["ben@far.test"], make_message(ann, body=secrets["queued"].decode()))
        named = self.store(ann, make_message(ann, f"Subject: {secrets['stored'].decode()}\r\n", secrets["stored"].decode()))
        for kind, name, value in (("ROUTE", "old", {"to": ["none.test"], "smarthosts": [{"host": "127.0.0.1", "user": "u", "password": secrets["route"]}]}),
                                  ("SOURCE", "old", {"imap": {"host": "127.0.0.1", "port": 9}, "user": "u", "password": secrets["source"]}),
                                  *(("ACME_DOMAIN" if name == DOMAIN else "ACME_HOST", name, {"names": [{"name": name, "key": secrets[name]}]})
                                    for name in (MX_HOST, IMAP_HOST, DOMAIN))):
            self.assertEqual(self.operator.call("setting_set", {"setting": {**setting(kind, name), kind.lower(): value}}).status, "OK", kind)
        secrets["hash"] = self.operator.call("account", {"account": named["account"]}, SHARD).fields["credentials"]["argon2id"][-20:]
        secrets["dkim"] = self.operator.call("settings", setting("DKIM", DOMAIN)).fields["settings"]["dkim"]["keys"]["private_key"][-20:]
        return secrets, {**named, "uid": 1, "length": 9000, "columns": FETCH_CONTENT, "address": ann}

    def all_replies(self, kind, asking, ann):
        calls = [("settings", {**setting(what, name), "changes": changes}, 0) for what in SETTING_KINDS
                 for name, changes in [*((name, None) for name in ("", "*", "old", ann, DOMAIN, MX_HOST, IMAP_HOST)), ("", {})]]
        for (method, (_, request)), email in itertools.product(METHODS.items(), (1, 2)):
            if request.startswith("Read") or kind != "operator":
                fields = {name: value for name, value in {**asking, "email": email}.items() if name in FIELDS[request]}
                calls += [(method, fields, 0), (method, fields, SHARD, asking["account"])]
        return b"".join(reply.meta + reply.attach for reply in itertools.starmap(self.nodes[kind].call, calls))

    def test_no_reply_has_a_stored_message_a_hash_or_another_key(self):
        ann = self.new_user("ann")
        secrets, asking = self.plant(ann)
        for kind, expected in ("mx", {MX_HOST}), ("relay", {"queued", "route", "source", "dkim"}), ("operator", set(secrets)):
            replies = self.all_replies(kind, asking, ann)
            self.assertEqual({name for name, octets in secrets.items() if octets in replies}, expected, kind)

    def hints(self, kind):
        """(sequence number, account) of each hint that a subscriber gets."""
        with connect("127.0.0.1", int(self.server.events.rsplit(":", 1)[1]), f"{self.server.certs}/{kind}-1") as s:
            s.sendall(rpc_wire.SUB)
            messages = rpc_wire.Messages()
            while octets := s.recv(1 << 16):
                yield from (struct.unpack_from("<QQ", hint.frame, 16) for hint in messages.feed(octets)[1])

    def test_only_frontends_are_told_of_changes(self):
        user = self.new_user("watched")
        frontend, *restricted = subscribers = [self.hints(kind) for kind in ("frontend", "mx", "relay")]
        for hints in subscribers:
            next(hints)
        self.deliver(user, make_message())
        self.assertIn(self.account(user), (account for _, account in itertools.islice(frontend, 60)))
        self.assertEqual([list(itertools.islice(hints, 3)) for hints in restricted], [[(0, 0)] * 3] * 2)

    def test_an_upload_is_only_for_the_kind_of_caller_that_began_it(self):
        user, text = self.new_user("uploader"), make_message()
        account, content = self.account(user), self.content(user, text)
        for owner, other in ("frontend", "mx"), ("frontend", "relay"), ("relay", "mx"):
            def call(kind, method, fields, **more):
                return self.nodes[kind].call(method, fields, SHARD, account, **more)

            index = call(owner, "stage_begin", {"account": account, "size": len(text)}).fields["staged_index"]
            upload = {"account": account, "staged_index": index}
            delivery = {**content, "recipients": [{"account": account}], "body": {"staged_index": index, "size": len(text)}}
            self.assertEqual([call(kind, "stage_chunk", upload, attach=text).status for kind in (other, owner)], ["ERR_NOTFOUND", "OK"])
            self.assertEqual(call(other, "stage_abort", upload).status, "ERR_NOTFOUND")
            self.assertEqual([call(kind, "deliver", delivery).status for kind in (other, owner)], ["ERR_NOTFOUND", "OK"])

    def test_an_mx_frontend_cannot_use_up_the_id_of_another_request(self):
        user, text, same = self.new_user("twice"), make_message(), os.urandom(16)
        delivery = {**self.content(user, text), "recipients": [{"account": self.account(user)}]}
        uids = [self.nodes[kind].call("deliver", delivery, SHARD, self.account(user), attach=text, request_id=same).fields["recipients"]["uid"]
                for kind in ("mx", "node", "mx")]
        self.assertEqual(uids, [1, 2, 1])


def queued_for(to, originator, bits, **message):
    parcel = {"site": 77, "domain": to.split("@")[1], "rcpts": [{"address": to}]}
    return {"message": {"id": "1", "originator": originator, "flags": bits, **message}, "parcels": [parcel], "lifetime_ms": 600000}


def reply(user, to="ben@far.test", **message):
    return queued_for(to, user, flags("NO_DSN"), **{"signing": {}, **message})


def redirect(user, **message):
    return queued_for("ben@far.test", user, flags("FORWARDED", "REDIRECTED", "NO_DSN"), **message)


def forward(alias, to, **message):
    return {**queued_for(to, alias, flags("FORWARDED", "NO_DSN"), **message), "forwarded_for": alias}


class QueueCase(Case):
    def setUp(self):
        self.user = self.new_user(f"user{next(NUMBERS)}")
        self.id = self.account(self.user)
        self.write(make_message())

    def receive(self, address, body="text\r\n"):
        return transact(self.smtp(), "ben@far.test", [address], make_message("ben@far.test", f"To: {address}\r\n", body))[:9]

    def write(self, text):
        self.text, self.described = text, self.content(self.user, text)

    def send(self, mail, request_id=b"", **fields):
        return self.mx.call("send", {**self.described, "mails": [mail], **fields}, SHARD, attach=self.text, request_id=request_id).status

    def delivery(self, **fields):
        large = len(self.text) > CHUNK_BYTES
        fields = {**self.described, "outcomes": True, **fields, **({"body": self.upload()} if large else {})}
        return self.mx.call("deliver", fields, SHARD, self.id, attach=b"" if large else self.text).status

    def upload(self):
        index = self.mx.call("stage_begin", {"account": self.id, "size": len(self.text)}, SHARD, self.id).fields["staged_index"]
        for at in range(0, len(self.text), CHUNK_BYTES):
            self.mx.call("stage_chunk", {"account": self.id, "staged_index": index, "offset": at}, SHARD, self.id, attach=self.text[at:at + CHUNK_BYTES])
        return {"staged_index": index, "size": len(self.text)}

    def recipient(self, outcome, **fields):
        return {"account": self.id, "has_outcome": True, "outcome": pack("Outcome", outcome), **fields}

    def by_script(self, *mails):
        return [self.delivery(recipients=[self.recipient({"mails": [mail]})]) for mail in mails]

    def script(self, text, *options, owner=None):
        self.server.arrange("sieve", "put", owner or self.user, "--no-wait", *options, stdin=text)

    def alias(self, *targets):
        alias = f"alias{next(NUMBERS)}@{DOMAIN}"
        self.server.arrange("alias", "add", alias, *targets)
        return alias


class Queueing(QueueCase):
    def test_a_forward_goes_only_to_its_targets(self):
        alias, srs = self.alias("target@far.test"), f"SRS0=x=y=far.test=ben@{DOMAIN}"
        good, plain = forward(alias, "target@far.test"), flags("FORWARDED", "NO_DSN")
        wrong = [forward(alias, "victim@far.test"), forward(self.user, "target@far.test"), {**good, "forwarded_for": ""}, {**good, "account": self.id},
                 forward(alias, "target@far.test", reverse_path="boss@bank.test"), {**forward("boss@bank.test", "target@far.test"), "forwarded_for": alias},
                 queued_for("victim@far.test", "@far.test", plain), queued_for("victim@far.test", f"@{DOMAIN}", plain),
                 queued_for("ben@far.test", srs, plain, reverse_path=self.user), queued_for("ben@far.test", srs, plain, signing={"kind": 1}),
                 queued_for("ben@far.test", "x@far.test", plain)]
        self.assertEqual([self.send(mail) for mail in (*wrong, good, queued_for("ben@far.test", srs, plain))], ["ERR_STALE"] * len(wrong) + ["OK"] * 2)
        self.left_for("target@far.test")

    def test_a_journal_copy_goes_only_to_its_target(self):
        def copy(to, owner=self.user, **message):
            mail = queued_for(to, "", flags("JOURNAL", "FORWARDED", "NO_DSN"), **{"reverse_path": "", "journal": {"owner": owner}, **message})
            return self.delivery(recipients=[{"account": self.id}], journal=pack("JournalCopies", {"mails": [mail]}))
        self.server.arrange("journal", "set", self.user, "--to", "archive@far.test")
        self.assertEqual([copy("victim@far.test"), copy("archive@far.test", DOMAIN), copy("archive@far.test", "")], ["ERR_STALE"] * 3)
        self.assertEqual([copy("archive@far.test", reverse_path=self.user), copy("archive@far.test", signing={})], ["ERR_PERM"] * 2)
        self.assertEqual(self.send(forward(self.alias("t@far.test"), "t@far.test", journal={"owner": self.user})), "ERR_PERM")
        self.assertEqual([copy("archive@far.test") for _ in range(LIMIT + 2)], ["OK"] * (LIMIT + 2))
        self.remote.wait_messages(LIMIT + 2, "archive@far.test")

    def test_it_speaks_for_no_user_relay_or_shard(self):
        alias = self.alias("t@far.test")
        good = forward(alias, "t@far.test")
        wrong = [{**good, **more} for more in ({"hold_account": "x"}, {"limits": {}}, {"release_ms": 1})]
        wrong += [{**good, "parcels": [{**good["parcels"][0], **more}]} for more in ({"domain": "thief.test"}, {"action": 1}, {"in_doubt": True})]
        wrong += [forward(alias, "t@far.test", **more) for more in ({"submitter": self.user}, {"signing": {}}, {"flags": QUEUE_FLAGS["FORWARDED"]},
                                                                    {"flags": flags()}, {"flags": flags("FORWARDED", "REMOTE")})]
        found = [self.send(mail) for mail in wrong] + [self.send(good, settles=[{}]), self.send(good, remember_s=1), self.send(good, attempt={})]
        found += [self.delivery(recipients=[{"account": self.id}], origin=origin) for origin in ({"flags": flags(), "login": self.user}, {})]
        found += [self.delivery(recipients=[{"account": self.id, "notice": True}])]
        found += self.by_script(reply(self.user, signing=None), reply(self.user, prefix=b"From: boss@bank.test\r\n"), redirect(self.user, signing={}))
        self.assertEqual((found, self.send(good)), (["ERR_PERM"] * len(found), "OK"))

    def test_redirects_and_replies_need_a_rule_of_their_kind(self):
        both = reply(self.user), redirect(self.user)
        self.script('Redirect "ben@far.test";', "--name", "unused")
        self.script("keep;", "--activate")
        self.assertEqual(self.by_script(*both), ["ERR_STALE", "ERR_STALE"])
        self.script("# filler\n" * 21332 + 'require "include"; INCLUDE "unused";', "--activate")  # in the second piece
        self.assertEqual(self.by_script(*both), ["ERR_STALE", "OK"])
        self.assertEqual(self.by_script(redirect(self.user, reverse_path="boss@bank.test"), redirect(self.new_user("boss"))), ["ERR_STALE"] * 2)
        self.script('require "vacation"; vacation "Away.";', "--activate")
        self.assertEqual(self.by_script(*both), ["OK", "ERR_STALE"])
        self.script('redirect "ben@far.test";', "--name", "after", owner=DOMAIN)
        self.addCleanup(self.script, "keep;", "--name", "after", owner=DOMAIN)
        self.assertEqual(self.by_script(*both), ["OK", "OK"])

    def test_mail_is_found_wherever_a_request_has_it(self):
        outcome = {"mails": [redirect(self.user)]}
        post = {"actor": pack("Actor", {"account": self.id}), "shard": SHARD, "fallback": pack("Outcome", outcome)}
        places = [self.recipient({"otherwise": {"beyond": outcome}}), self.recipient({"beyond": outcome}), self.recipient({}, post=post)]
        found = [self.delivery(recipients=[recipient]) for recipient in places]
        found += [self.delivery(pending=True, handoffs=[{"shard": SHARD, "recipients": [self.recipient(outcome)]}])]
        found += [self.send({"message": {"flags": flags("FORWARDED")}}, outcomes=True, recipients=[self.recipient(outcome)])]
        self.assertEqual(found, ["ERR_STALE"] * 5)

    def test_a_retry_gets_its_first_answer_although_the_forward_is_gone(self):
        alias, same = self.alias("once@far.test"), os.urandom(16)
        self.assertEqual(self.send(forward(alias, "once@far.test"), same), "OK")
        self.server.arrange("alias", "remove", alias)
        self.assertEqual([self.send(forward(alias, "once@far.test"), request_id) for request_id in (same, b"")], ["OK", "ERR_STALE"])
        self.wait_queued([])
        self.left_for("once@far.test")

    def test_a_relay_signs_only_automatic_mail_from_the_rules_owner(self):
        self.server.arrange("vacation", "set", self.user, "--text", "Away.")
        keys, boss, automatic = keys_of(self.server.arrange("domain", "dns", DOMAIN).stdout), f"chief@{DOMAIN}", "Auto-Submitted: auto-replied\r\n"
        rows = [(self.user, automatic, self.user), (boss, automatic, self.user), (self.user, "", self.user), (self.user, automatic, boss),
                (self.user, f"{automatic}From: {boss}\r\n", self.user), (self.user, f"{automatic}X: y\rFrom: {boss}\r\n", self.user),
                (self.user, automatic + f"X: {'y' * 900}\r\n" * 1200 + f"From: {boss}\r\n", self.user)]
        for number, (author, fields, sender) in enumerate(rows):
            self.write(make_message(author, fields))
            self.assertEqual(self.by_script(reply(self.user, f"r{number}@far.test", reverse_path=sender)), ["OK"])
        left = [self.left_for(f"r{number}@far.test") for number in range(len(rows))]
        self.assertEqual([(m.sender, b"DKIM-Signature" in m.data) for m in left], [(self.user, True)] + [("", False)] * 6)
        self.assertTrue(verify([left[0].data], keys)[0])

    def test_a_relay_seals_no_fields_or_chains_of_the_frontends_choice(self):
        rows = [{"results": b"mx; none"}, {"results": b"mx; none\r\nFrom: boss@bank.test"}, {"results": b"mx; none", "arc_instances": 1},
                {"results": b"mx; none", "arc_instances": 2 ** 32 - 1, "arc_failed": True}]
        for number, signing in enumerate(rows):
            self.assertEqual(self.send(forward(self.alias(f"s{number}@far.test"), f"s{number}@far.test", signing={"kind": 1, **signing})), "OK")
        self.assertEqual([b"ARC-Seal" in self.left_for(f"s{number}@far.test").data for number in range(len(rows))], [True, False, False, False])


class RelaySpool(QueueCase):
    settings = {"relay.enabled": "false"}

    def test_a_relay_without_a_spool_sends_unsealed_and_health_says_so(self):
        s, spool = self.server, pathlib.Path(self.server.folder, "spool")
        spool.mkdir()
        s.processes.append(pillarbox.Process("relay", s.argv("relay", "relay-1", "admin.listen=", f"smtp.spool_dir={spool}"), s.folder))
        s.await_log(r'(?s)\[relay.log\].*"frontend.ready"')
        s.ctl("queue", "stop")
        shutil.rmtree(spool)
        for to, lines in ("small@far.test", 1), ("large@far.test", 100000):
            self.assertEqual(self.receive(self.alias(to), "text\r\n" * lines), "250 2.0.0")
        self.assertRegex(s.ctl("queue", "show", "--to", "large@far.test").stdout, "origin +an MX frontend")
        s.ctl("queue", "start")
        self.assertEqual([b"ARC-Seal" in self.left_for(f"{size}@far.test").data for size in ("small", "large")], [True, False])
        health.wait(s, lambda verdict: "without this cluster's signature" in str(health.named(verdict, "spool_failing")), "the finding")


class RelayBrand(QueueCase):
    settings = {"relay.enabled": "false"}

    def test_a_restricted_relay_writes_bounces_under_the_brand_and_cannot_read_its_key(self):
        s = self.server
        s.ctl("brand", "set", "--name", "Harbour")
        s.processes.append(pillarbox.Process("relay", s.argv("relay", "relay-1", "admin.listen="), s.folder))
        self.remote.rules = [remote.Rule("RCPT", "550 5.1.1 no such user")]
        self.submission(self.user).sendmail(self.user, ["gone@far.test"], f"From: {self.user}\r\n\r\nHello.\r\n")
        self.assertEqual(wait_inbox(self.imap(self.user))[0]["From"].addresses[0].display_name, "Harbour")
        self.assertEqual(self.nodes["relay"].call("settings", setting("BRAND", "0")).status, "ERR_PERM")


class BreakIn(QueueCase):
    def test_a_stolen_key_is_shut_out(self):
        s, port = self.server, int(self.server.rpc.rsplit(":", 1)[1])
        self.assertEqual(self.mx.call("fetch", {}, SHARD).status, "ERR_PERM")
        s.await_log(r'rpc.forbidden.*"from":"127.0.0.1:')
        for file in list(pathlib.Path(s.certs).glob("mx-*")):
            file.rename(file.with_name("stolen-" + file.name))
        self.assertEqual(make_certs(s.certs, "--nodes", "1", "--mx", "1").returncode, 0)
        self.assertEqual(s.processes[0].terminate(), 0)
        s.processes[0] = pillarbox.Process("storage", s.argv("storage", "node-1"), s.folder)
        eventually(lambda: self.receive(self.user) == "250 2.0.0", "the MX frontend to use its new key")
        with self.assertRaises((OSError, EOFError)):
            Node("127.0.0.1", port, f"{s.certs}/stolen-mx-1").call("resolve", {"address": self.user})
        s.await_log(r'rpc.refused.*"from":"127.0.0.1:')


class ManyRates(QueueCase):
    settings = {"limits.mx_forwards_hour": 1, "relay.hold": "nothing needs to leave"}

    def test_targets_at_their_limit_delay_no_others(self):
        aliases = [self.alias(*(f"t{n}-{k}@far.test" for k in range(100))) for n in range(15)]
        found = [self.receive(alias)[:3] for alias in aliases * 2]
        self.assertEqual(found, ["250"] * len(aliases) + ["451"] * len(aliases))


class Rates(QueueCase):
    settings = {"limits.mx_user_recipients_hour": LIMIT, "limits.mx_recipients_hour": LIMIT + 1, "limits.mx_forwards_hour": LIMIT}

    def test_forwards_are_deferred_for_each_target(self):
        busy, other = self.alias("busy@far.test"), self.alias("other@far.test")
        self.assertEqual([self.receive(address) for address in [busy] * (LIMIT + 1) + [other]], ["250 2.0.0"] * LIMIT + ["451 4.7.0", "250 2.0.0"])

    def test_redirects_are_deferred_and_replies_left_out_for_each_user_and_for_all(self):
        second, away = self.new_user("second"), self.new_user("away")
        for user in self.user, second:
            self.script('redirect "on@far.test";', "--activate", owner=user)
        self.server.arrange("vacation", "set", away, "--text", "Away.")
        found = [self.receive(user)[:3] for user in [self.user] * (LIMIT + 2) + [second, second, away]]
        self.assertEqual(found, ["250"] * LIMIT + ["451", "451", "250", "451", "250"])
        self.remote.wait_messages(LIMIT + 1, to="on@far.test")
        self.assertEqual((self.queued("--to", "ben@far.test"), self.remote.messages_to("ben@far.test"), len(self.stored(away, 1))), ([], [], 1))

    def test_bounces_wait(self):
        failed = {"address": f"nobody@{DOMAIN}", "failure": {"status": "5.1.1", "text": "buy now"}}
        for _ in range(LIMIT + 2):
            self.assertEqual(self.delivery(recipients=[{"account": self.id}, failed], reverse_path="victim@far.test",
                                           origin={"flags": flags("FORWARDED", "DSN_LEAVES")}), "OK")
        self.server.await_log("relay.notice_waits")
        eventually(lambda: len(self.remote.messages_to("victim@far.test")) == LIMIT + 1, "the other bounces")


if __name__ == "__main__":
    case.main()
