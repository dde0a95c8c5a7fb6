#!/usr/bin/env python3
"""Every kind of setting through every transition, as every role, and what ends with an address."""
# Covers: proto/settings deploy/admin/verbs/transition deploy/admin/verbs/apply

import concurrent.futures
import contextlib
import imaplib
import itertools
import json
import pathlib
import re
import subprocess
import urllib.parse

import api
import case
import pillarbox
import rpc_messages
import rpc_proxy
from old_data_e2e import wait_level

PASSWORD = "four white envelopes"
ROLES = ("operator", "provider", "tenant", "domain", "user")
CUSTOMERS = ROLES[2:]
DAY_MS = 86400 * 1000
LOOSE = {"each": {"messages_hour": {"value": 0}}}

# For each kind a value that binds no customer, and the transitions that end it. The field of `Setting` is found by its number.
USER_KINDS = {
    "ACCESS": ({"customer": {"networks": "127.0.0.0/8"}}, ""),
    "JOURNAL": ({"to": "vault@far.test"}, "tenant"),
    "LIMITS": (LOOSE, ""),
    "IDENTITIES": (lambda c: {"grants": ["@" + c.one]}, "tenant"),
    "SENDERS": ({"blocked": ["@far.test"]}, ""),
    "VACATION": ({"text": "Away."}, ""),
    "HAS_SCRIPTS": ({"set_ms": 1}, ""),
    "LOGIN_NAMES": (lambda c: {"names": ["login-" + c.name]}, "displacement"),
    "IMPORT_ID": (lambda c: {"text": "first-holder-of-" + c.name}, ""),
    "LEAVER": ({"returned": 1}, ""),
    "TOTP": ({"pending": b"x" * 20}, ""),
    "DISPLAY_NAME": ({"text": "Ann"}, ""),
    "RECOVERY": ({"confirmed": {"address": "ann@far.test"}}, "handover"),
    "TEAM": ({"made": 1}, ""),
    "JOURNAL_TARGET": ({}, ""),
    "AUTOEXPUNGE": ({"rules": [{"mailbox": "News", "age_ms": 90 * DAY_MS}]}, ""),
    "SUSPENDED": ({}, ""),
}
DOMAIN_KINDS = {
    "ACCESS": ({"customer": {"networks": "127.0.0.0/8"}}, "merge"),
    "JOURNAL": ({"to": "vault@far.test"}, "merge tenant"),
    "LIMITS": (LOOSE, "merge"),
    "SHARING": ({"anyone_max": 100}, "merge"),
    "SIEVE_GLOBAL": ({}, "merge"),
    "AUTOEXPUNGE": ({"rules": [{"mailbox": "News", "age_ms": 90 * DAY_MS}]}, "merge tenant"),
    "DKIM": ({}, ""),
    "QUOTA": ({"bytes": 1 << 30}, ""),
    "NAMESPACE": ({"dot_separator": 1}, ""),
    "INCOMING": ({"dmarc": 2}, "merge"),
    "RECIPIENTS": ({}, ""),
    "ANYONE_OWNERS": ({}, ""),
    "LOGIN_URL": ({"url": "http://127.0.0.1:9/login"}, "merge"),
    "DOMAIN_ISSUER": ({"name": "none"}, "merge"),
    "DOMAIN_MASTERS": ({"masters": [7]}, "merge tenant"),
    "ACME_DOMAIN": ({}, "rename merge"),
    "DOMAIN_RENAME": (None, "rename merge"),  # Only a rename writes it.
}
# For each kind that can bind the customer, a value that does, and the code of the refusal.
RULES = {
    "ACCESS": ({"provider": {"networks": "127.0.0.0/8"}}, "access_restricted"),
    "JOURNAL": ({"to": "vault@far.test", "by_provider": 1}, "provider_rule"),
    "LIMITS": ({"each": {"messages_hour": {"value": 1}}}, "sending_restricted"),
    "SHARING": ({"anyone_max": 0}, "provider_rule"),
    "SIEVE_GLOBAL": ({"scripts": [{"name": "before", "text": b"keep;"}]}, "provider_rule"),
}
FIELD_OF = {kind: next(name for name, (_, n) in rpc_messages.FIELDS["Setting"].items() if n == number)
            for kind, number in rpc_messages.SETTING_KINDS.items() if number != 0}


def surviving(kinds, *transitions):
    return {kind for kind, (value, ends) in kinds.items() if value is not None and not set(transitions) & set(ends.split())}


class Customer:
    """A tenant with the domains `one`, `two` and `empty`, and the users ann and boss in the first and bob in the second."""

    numbers = itertools.count()

    def __init__(self, suite):
        self.suite, self.operator, self.name = suite, suite.operator, f"t{next(self.numbers)}"
        self.operator.put(f"/tenants/{self.name}", {})
        self.one, self.two, self.empty = (f"{word}.{self.name}.test" for word in ("one", "two", "empty"))
        for domain in self.one, self.two, self.empty:
            self.operator.put(f"/domains/{domain}", {"tenant": self.name, "pending": False, "no_dkim": True})
        with suite.node() as node:
            self.id = node.call("domains", {"name": self.one}).fields["domains"]["tenant"]
        self.ann, self.boss, self.bob = self.add(f"ann@{self.one}"), self.add(f"boss@{self.one}"), self.add(f"bob@{self.two}")

    def add(self, user):
        self.operator.put(f"/users/{user}", {"password": PASSWORD})
        return user

    def client(self, role):
        if role == "operator":
            return self.operator
        rights = {"provider": ["--domain-moves", "yes"], "tenant": ["--scope", self.name], "domain": ["--scope", self.one], "user": ["--scope", self.boss]}
        made = self.suite.server.ctl("token", "add", f"{role}-{next(self.numbers)}", "--role", role, *rights[role], "--json")
        return self.suite.api.client(json.loads(made.stdout)["token"])

    def store(self, name, values):
        """Some kinds are written only by the server, and the commands of others wait for caches. So this calls storage."""
        with self.suite.node() as node:
            for kind, value in values.items():
                if kind == "JOURNAL":
                    value = {**value, "tenant": self.id}
                setting = {"kind": rpc_messages.SETTING_KINDS[kind], "name": name, FIELD_OF[kind]: value(self) if callable(value) else value}
                assert node.call("setting_set", {"setting": setting}).status == "OK", (name, kind)

    def store_all(self, name, kinds):
        self.store(name, {kind: value for kind, (value, _) in kinds.items() if value is not None})

    def stored(self, name, kinds):
        with self.suite.node() as node:
            return {kind for kind in kinds if node.call("settings", {"kind": rpc_messages.SETTING_KINDS[kind], "name": name, "unproven": 1}).meta}

    def targets(self, alias):
        answer = self.operator.call("GET", f"/aliases/{alias}")
        return sorted(answer.json["targets"]) if answer.status == 200 else None

    def grants(self, user):
        return sorted(self.operator.get(f"/users/{user}/identities")["grants"])


class Transitions(api.ApiCase):
    split = True
    api_settings = {"api.url": "https://console.example.test"}

    def node(self):
        url = urllib.parse.urlsplit(self.server.rpc)
        return contextlib.closing(rpc_messages.Node(url.hostname, url.port, None))

    def request(self, client, method, path, body=None):
        """Returns the status and the error code, after the job if the request becomes one."""
        answer = client.call(method, path, body)
        if answer.status != 202:
            return answer.status, (answer.json or {}).get("code")
        job = client.job_end(answer.json)
        return job["status"], job.get("problem", {}).get("code")

    @contextlib.contextmanager
    def proxy(self):
        proxy = rpc_proxy.Proxy(urllib.parse.urlsplit(self.server.rpc).port)
        try:
            yield proxy, [self.server.program, "ctl", "--node", f"tcp://127.0.0.1:{proxy.port}"]
        finally:
            proxy.stop()

    def kill_before(self, method, octets, *argv):
        """Runs `ctl`, and kills it when it makes the first such request, which never arrives."""
        with self.proxy() as (proxy, ctl):
            proxy.wanted = (rpc_messages.METHODS[method][0], octets)
            with subprocess.Popen([*ctl, *argv], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
                try:
                    proxy.held.get(timeout=rpc_proxy.WAIT_S)
                finally:
                    process.kill()

    def each(self, run, cases):
        """The cases run side by side, because a change of tenant waits for the frontends' caches."""
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            for one, result in [(one, pool.submit(run, *one)) for one in cases]:
                with self.subTest(one):
                    result.result()


class Settings(Transitions):
    def test_the_tables_have_every_kind(self):
        rows = dict(re.findall(r"(?ms)^SETTING\((\w+),(.*?)\n$", pathlib.Path(pillarbox.ROOT, "proto/settings/setting_kinds.def").read_text() + "\n"))
        self.assertEqual(set(rows), set(FIELD_OF))
        for table, column in (USER_KINDS, r"\bUSERS\("), (DOMAIN_KINDS, r"\bDOMAINS\("), (RULES, r"\bBINDS\("):
            self.assertEqual(set(table), {kind for kind, row in rows.items() if re.search(column, row)})

    def user_transition(self, transition, role):
        c = Customer(self)
        client, other = c.client(role), Customer(self) if "tenant" in transition else c
        c.store_all(c.ann, USER_KINDS)
        new = f"anna@{other.one}"
        if transition.startswith("restore"):
            c.operator.delete(f"/users/{c.ann}")
            self.assertEqual(c.stored(c.ann, USER_KINDS), set())
            account = int(next(row["account"] for row in c.operator.items("/removed-users") if row["user"] == c.ann))
            status, _ = self.request(client, "POST", f"/users/{c.ann}/restore", {"to": new, "account": account})
        elif transition.startswith("rename"):
            status, _ = self.request(client, "POST", f"/users/{c.ann}/rename", {"to": new, "no_alias": True, **({"move": True} if other is not c else {})})
        else:
            status, _ = self.request(client, "DELETE", f"/users/{c.ann}")
        allowed = role in (ROLES[:2] if other is not c else ROLES[:4])
        self.assertEqual(status < 300, allowed, status)
        expected = surviving(USER_KINDS, *transition.split()) if allowed and transition != "removal" else set()
        self.assertEqual(c.stored(new, USER_KINDS), expected)
        if allowed or transition.startswith("restore"):
            self.assertEqual(c.stored(c.add(c.ann), USER_KINDS), set(), "the address's new holder has inherited a setting")
        else:
            self.assertEqual(c.stored(c.ann, USER_KINDS), surviving(USER_KINDS))

    def test_a_users_settings_in_each_transition_as_each_role(self):
        self.each(self.user_transition, itertools.product(("rename", "rename tenant", "removal", "restore", "restore tenant"), ROLES))

    def test_a_users_settings_when_an_import_displaces_the_mailbox(self):
        c = Customer(self)
        c.store_all(c.ann, USER_KINDS)
        self.server.ctl("account", "import", "--update", "--disable-missing", "--force", "--format", "jsonl", "-",
                        stdin=json.dumps({"address": c.ann, "id": "second-holder-of-the-address", "password": "{PLAIN}another phrase"}) + "\n")
        former, = (row["user"] for row in c.operator.items(f"/users?domain={c.one}") if "former" in row["user"])
        self.assertEqual(c.stored(former, USER_KINDS), surviving(USER_KINDS, "displacement"))
        self.assertEqual(c.stored(c.ann, USER_KINDS), {"IMPORT_ID"})

    def test_a_users_settings_when_an_invitation_hands_the_mailbox_over(self):
        c = Customer(self)
        c.store_all(c.ann, {kind: row for kind, row in USER_KINDS.items() if kind != "TEAM"})
        link = c.operator.post(f"/users/{c.ann}/invitation", {})["url"].split("=")[-1]
        self.api.client(headers={"X-Pillarbox-Console": "1"}).post("/recovery/password", {"link": link, "password": "a later secret phrase"}, (200, 204))
        self.assertEqual(c.stored(c.ann, USER_KINDS) | {"SUSPENDED"}, surviving(USER_KINDS, "handover") - {"TEAM"})

    def domain_transition(self, transition, role):
        c = Customer(self)
        client, other = c.client(role), Customer(self) if "tenant" in transition else c
        c.store_all(c.one, DOMAIN_KINDS)
        c.store_all(c.ann, USER_KINDS)
        move = {"move": True} if other is not c else {}
        new = {"rename": other.empty, "merge": other.two, "tenant": c.one, "removal": c.one}[transition.split()[0]]
        if transition == "tenant":
            status, _ = self.request(client, "PATCH", f"/domains/{c.one}", {"tenant": other.name, **move})
        elif transition == "removal":
            status, _ = self.request(client, "DELETE", f"/domains/{c.one}?recursive=true")
        else:
            status, _ = self.request(client, "POST", f"/domains/{c.one}/rename", {"to": new, "no_alias": True, **move})
        allowed = role in (ROLES[:2] if other is not c else ROLES[:3])
        self.assertEqual(status < 300, allowed, status)
        if not allowed:
            self.assertEqual((c.stored(c.one, DOMAIN_KINDS), c.stored(c.ann, USER_KINDS)), (surviving(DOMAIN_KINDS), surviving(USER_KINDS)))
        elif transition == "removal":
            c.operator.put(f"/domains/{c.one}", {"tenant": c.name, "pending": False, "no_dkim": True})
            self.assertEqual((c.stored(c.one, DOMAIN_KINDS), c.stored(c.add(c.ann), USER_KINDS)), (set(), set()))
        else:
            self.assertEqual(c.stored(new, DOMAIN_KINDS), surviving(DOMAIN_KINDS, *transition.split()))
            # The right to send from the whole domain stays with that domain, and does not follow into one with other users.
            rights = set() if transition.startswith("merge") else {"IDENTITIES"}
            self.assertEqual(c.stored(f"ann@{new}", USER_KINDS), surviving(USER_KINDS, *transition.split()) - {"IDENTITIES"} | rights)

    def test_a_domains_settings_in_each_transition_as_each_role(self):
        self.each(self.domain_transition, itertools.product(("rename", "merge", "tenant", "rename tenant", "merge tenant", "removal"), ROLES))

    def rule_binds(self, kind, owner):
        c = Customer(self)
        value, code = RULES[kind]
        name = getattr(c, owner)
        c.store(name, {kind: value})
        gone = c.add(f"gone@{c.one}")
        c.operator.delete(f"/users/{gone}")
        evasions = [("POST", f"/users/{c.ann}/rename", {"to": f"ann@{c.two}"}), ("POST", f"/domains/{c.one}/rename", {"to": c.two}),
                    ("POST", f"/domains/{c.one}/rename", {"to": c.empty, "no_alias": True}), ("DELETE", f"/domains/{c.one}?recursive=true")]
        if owner == "ann":
            evasions += [("DELETE", f"/users/{c.ann}"), ("POST", f"/users/{c.ann}/rename", {"to": f"anna@{c.one}"}),
                         ("POST", f"/users/{c.ann}/leave", {"remove": True}),
                         ("POST", "/apply?prune=true", {"tenant": c.name, "users": [{"user": c.boss}, {"user": c.bob}]})]
        else:
            evasions += [("POST", f"/users/{gone}/restore", {"to": f"gone@{c.two}"})]
        for role in CUSTOMERS:
            client = c.client(role)
            for evasion in evasions:
                status, said = self.request(client, *evasion)
                self.assertEqual((status, said) if role == "tenant" else status in (403, 404), (403, code) if role == "tenant" else True, (role, evasion))
        self.assertEqual(c.stored(name, [kind]), {kind})
        if owner == "one":  # The same rule applies in both domains, and so nothing is evaded.
            c.store(c.two, {kind: value})
            self.assertEqual(self.request(c.client("tenant"), *evasions[0])[0], 200)
            c.operator.delete(f"/users/{c.boss}")
            c.operator.delete(f"/aliases/{c.ann}")
            self.assertEqual(self.request(c.client("tenant"), "DELETE", f"/domains/{c.one}"), (403, code))
        self.assertEqual(self.request(c.client("provider"), "DELETE", f"/domains/{c.one}?recursive=true")[0], 204)

    def test_no_customer_evades_a_rule_of_the_provider(self):
        self.each(self.rule_binds, [(kind, owner) for kind in RULES for owner, table in (("ann", USER_KINDS), ("one", DOMAIN_KINDS)) if kind in table])


class References(Transitions):
    def setUp(self):
        c = self.c = Customer(self)
        self.board, self.own, self.staff = f"board@{c.one}", f"a.smith@{c.one}", f"staff@{c.two}"
        for alias, targets in (self.own, [c.ann]), (self.board, [c.boss, c.ann]), (self.staff, [c.bob, self.own]):
            c.operator.put(f"/aliases/{alias}", {"targets": targets})
        c.operator.put(f"/users/{c.bob}/forward", {"targets": [c.ann], "keep_copy": True})
        c.operator.put(f"/users/{c.boss}/identities", {"grants": [c.ann, self.own, self.board]})
        self.before = self.references()

    def references(self):
        return [self.c.targets(alias) for alias in (self.own, self.board, self.staff, self.c.bob)] + [self.c.grants(self.c.boss)]

    def assert_ended(self):
        self.assertEqual(self.references(), [None, [self.c.boss], [self.c.bob], None, [self.board]])

    def test_a_removal_ends_memberships_and_rights_in_all_domains_and_a_restore_returns_them(self):
        c, admin = self.c, self.c.client("domain")
        admin.delete(f"/users/{c.ann}")
        self.assert_ended()
        admin.post(f"/users/{c.ann}/restore")
        self.assertEqual(self.references(), self.before)

    def test_a_restore_under_another_address_gives_the_new_holder_nothing(self):
        c, anna = self.c, f"anna@{self.c.one}"
        c.operator.delete(f"/users/{c.ann}")
        c.add(c.ann)
        self.assert_ended()
        c.operator.post(f"/users/{c.ann}/restore", {"to": anna})
        self.assertEqual(self.references(), [[anna], [anna, c.boss], [self.own, c.bob], [anna, c.bob], [self.own, anna, self.board]])

    def test_a_restore_does_not_join_an_alias_that_has_another_use_now(self):
        c = self.c
        c.operator.delete(f"/users/{c.ann}")
        c.operator.delete(f"/aliases/{self.board}")
        for alias in self.own, self.board:
            c.operator.put(f"/aliases/{alias}", {"targets": [c.bob]})
        c.operator.post(f"/users/{c.bob}/rename", {"to": f"rob@{c.two}"})
        warnings = " ".join(c.operator.post(f"/users/{c.ann}/restore")["warnings"])
        self.assertRegex(warnings, f"{self.own}.*{self.board}")
        rob = f"rob@{c.two}"
        self.assertEqual([c.targets(alias) for alias in (self.own, self.board, self.staff, rob)], [[rob], [rob], [rob], [c.ann, rob]])
        self.assertEqual(c.grants(c.boss), [c.ann])

    def test_a_list_returns_with_its_members_in_any_order_and_after_a_rename(self):
        c, sales, everyone = self.c, f"sales@{self.c.two}", f"all@{self.c.two}"
        for alias, targets in (sales, [c.ann, c.boss]), (everyone, [sales, c.bob]), ("@" + c.two, [c.ann, c.boss]):
            c.operator.put(f"/aliases/{alias}", {"targets": targets})
        c.operator.put(f"/users/{c.bob}/identities", {"grants": [sales]})
        for order in (c.ann, c.boss), (c.boss, c.ann):
            for user in c.ann, c.boss:
                c.operator.delete(f"/users/{user}")
            self.assertEqual((c.targets(sales), c.targets(everyone), c.grants(c.bob)), (None, [c.bob], []))
            for user in order:
                c.operator.post(f"/users/{user}/restore")
            self.assertEqual([c.targets(sales), c.targets("@" + c.two), c.targets(everyone), c.grants(c.bob)], [[c.ann, c.boss]] * 2 + [[c.bob, sales], [sales]])
        c.operator.delete(f"/users/{c.ann}")
        c.operator.post(f"/domains/{c.two}/rename", {"to": c.empty, "no_alias": True})
        c.operator.post(f"/users/{c.ann}/restore")
        self.assertEqual(c.targets(f"sales@{c.empty}"), [c.ann, c.boss])

    def test_a_restored_forward_and_right_follow_their_colleague_and_skip_a_new_holder(self):
        c, chief = self.c, f"chief@{self.c.one}"
        c.operator.put(f"/users/{c.bob}/forward", {"targets": [f"ann+bob@{c.one}", c.boss], "keep_copy": True})
        c.operator.put(f"/users/{c.bob}/identities", {"grants": [c.ann, c.boss]})
        for user in c.bob, c.ann:
            c.operator.delete(f"/users/{user}")
        c.add(c.ann)
        c.operator.post(f"/users/{c.boss}/rename", {"to": chief, "no_alias": True})
        self.assertIn("is left out", c.operator.post(f"/users/{c.bob}/restore")["warnings"][-1])
        self.assertEqual((c.targets(c.bob), c.grants(c.bob)), ([c.bob, chief], [chief]))
        anna = f"anna@{c.one}"
        c.operator.post(f"/users/{c.ann}/restore", {"to": anna})
        self.assertEqual((c.targets(c.bob), c.grants(c.bob)), ([f"anna+bob@{c.one}", c.bob, chief], [anna, chief]))

    def test_users_who_name_each_other_are_restored_in_any_order(self):
        c = self.c
        c.operator.put(f"/users/{c.ann}/forward", {"targets": [c.bob], "keep_copy": True})
        c.operator.put(f"/users/{c.ann}/identities", {"grants": [c.boss]})

        def links():
            return self.references() + [c.targets(c.ann), c.grants(c.ann)]

        before = links()
        for order in itertools.permutations((c.ann, c.bob, c.boss)):
            for user in c.ann, c.bob, c.boss:
                c.operator.delete(f"/users/{user}")
            for user in order:
                c.operator.post(f"/users/{user}/restore")
            self.assertEqual(links(), before, order)

    def test_a_postponed_link_outlasts_a_second_removal_but_returns_only_once(self):
        c = self.c
        for method, user in ("DELETE", c.ann), ("DELETE", c.bob), ("POST", c.ann), ("DELETE", c.ann), ("POST", c.bob), ("POST", c.ann):
            self.assertLess(c.operator.call(method, f"/users/{user}" + "/restore" * (method == "POST")).status, 300)
        self.assertEqual(c.targets(c.bob), [c.ann, c.bob])
        for user in c.ann, c.boss:
            c.operator.delete(f"/users/{user}")
        for user in c.ann, c.boss:
            c.operator.post(f"/users/{user}/restore")
        c.operator.put(f"/users/{c.boss}/identities", {"grants": [self.board]})
        c.operator.delete(f"/users/{c.boss}")
        c.operator.post(f"/users/{c.boss}/restore")
        self.assertEqual(c.grants(c.boss), [self.board])

    def test_a_postponed_forward_does_not_return_to_a_secured_user(self):
        c = self.c
        for user in c.bob, c.ann:
            c.operator.delete(f"/users/{user}")
        c.operator.post(f"/users/{c.bob}/restore")
        c.operator.post(f"/users/{c.bob}/secure", {"password": "a later secret phrase"})
        c.operator.post(f"/users/{c.ann}/restore")
        self.assertIsNone(c.targets(c.bob))

    def test_a_restore_does_not_revive_the_forward_of_a_secured_colleague(self):
        c = self.c
        c.operator.delete(f"/users/{c.ann}")
        c.operator.post(f"/users/{c.bob}/secure", {"password": "a later secret phrase"})
        c.operator.post(f"/users/{c.ann}/restore")
        self.assertIsNone(c.targets(c.bob))

    def test_a_right_on_a_colleague_returns_whether_the_users_or_their_domain_were_removed(self):
        c = self.c
        for whole_domain in True, False:
            for path in [f"/domains/{c.one}?recursive=true"] if whole_domain else [f"/users/{c.boss}", f"/users/{c.ann}"]:
                c.operator.delete(path)
            c.operator.put(f"/domains/{c.one}", {"tenant": c.name, "pending": False, "no_dkim": True})
            for user in c.boss, c.ann:
                c.operator.post(f"/users/{user}/restore")
            self.assertEqual(c.grants(c.boss), [c.ann])

    def test_a_restore_does_not_add_to_a_forward_that_was_replaced(self):
        c = self.c
        c.operator.put(f"/users/{c.bob}/forward", {"targets": [c.ann, c.boss]})
        c.operator.delete(f"/users/{c.ann}")
        c.operator.put(f"/users/{c.bob}/forward", {"targets": ["bob@far.test"], "keep_copy": False})
        c.operator.post(f"/users/{c.ann}/restore")
        self.assertEqual(c.targets(c.bob), ["bob@far.test"])

    def test_a_right_ends_in_every_spelling(self):
        c = self.c
        c.operator.patch(f"/domains/{c.empty}", {"alias_of": c.one})
        spellings = [f"ann+x@{c.one}", f"ann@{c.empty}"]
        c.operator.put(f"/users/{c.bob}/identities", {"grants": [*spellings, c.boss]})
        c.operator.delete(f"/users/{c.ann}")
        self.assertEqual(c.grants(c.bob), [c.boss])
        c.operator.post(f"/users/{c.ann}/restore")
        self.assertEqual(c.grants(c.bob), [*spellings, c.boss])

    def test_a_colleagues_redirect_is_suspended_for_a_new_holder(self):
        c = self.c

        def import_after_erasure(address):
            self.server.ctl("user", "remove", address, "--erase")
            self.server.ctl("account", "import", "-", stdin=f"address,password\n{address},{{PLAIN}}a long secret phrase\n")

        new_holders = {"user": c.add, "alias": lambda address: c.operator.put(f"/aliases/{address}", {"targets": [c.bob]}), "import": import_after_erasure}
        for name, take in new_holders.items():
            address = f"{name}@{c.one}"
            c.add(address)
            self.server.ctl("sieve", "put", c.boss, "--name", name, "--activate", "--no-wait", stdin=f'redirect "{address}";')
            before = c.operator.items(f"/users/{c.boss}/suspended")
            c.operator.delete(f"/users/{address}")
            self.assertEqual(c.operator.items(f"/users/{c.boss}/suspended"), before)
            take(address)
            self.assertEqual([(item["name"], item["reason"]) for item in c.operator.items(f"/users/{c.boss}/suspended") if item not in before], [(name, "new_recipient")])
            self.assertFalse(any(script["active"] for script in c.operator.items(f"/users/{c.boss}/scripts")))

    def test_an_administrator_cannot_divert_a_stronger_ones_mail(self):
        c, weaker = self.c, self.c.client("domain")
        self.server.ctl("admin", "set", c.boss, "--role", "tenant", "--scope", c.name)
        for method, path, body in (("PUT", f"/users/{c.boss}/forward", {"targets": [c.ann]}), ("PUT", f"/aliases/{c.boss}", {"targets": [c.ann], "forward": True}),
                                   ("PUT", f"/users/{c.boss}/scripts/x", {"text": "keep;"}), ("POST", f"/users/{c.boss}/suspended/1/confirm", None)):
            self.assertEqual(self.request(weaker, method, path, body), (403, "stronger_administrator"), path)
        c.client("user").put(f"/users/{c.boss}/forward", {"targets": [c.ann]})

    def test_a_user_who_moves_to_another_tenant_leaves_lists_and_rights_behind(self):
        c, other = self.c, Customer(self)
        moved = f"anna@{other.one}"
        c.operator.put(f"/users/{c.ann}/identities", {"grants": [c.boss, "@" + c.two]})
        warnings = " ".join(c.operator.post(f"/users/{c.ann}/rename", {"to": moved, "move": True, "no_alias": True})["warnings"])
        self.assertIn(c.boss + " @" + c.two, warnings)
        self.assertEqual((c.grants(moved), self.references()), ([], [[moved], [c.boss], [c.bob], None, [self.own, self.board]]))

    def test_rights_and_memberships_end_with_their_alias(self):
        c = self.c
        c.operator.delete(f"/aliases/{self.own}")
        for target in c.ann, c.boss:
            c.operator.delete(f"/aliases/{self.board}/targets/{target}")
        self.assertEqual((c.targets(self.staff), c.grants(c.boss)), ([c.bob], [c.ann]))

    def test_rights_end_with_a_domain_that_has_no_tenant_but_not_if_it_stays(self):
        domain = f"plain.{self.c.name}.test"
        self.operator.put(f"/domains/{domain}", {"no_dkim": True})
        user = self.c.add(f"{self.c.name}@{pillarbox.DOMAIN}")
        self.c.add(f"info@{domain}")
        self.operator.put(f"/users/{user}/identities", {"grants": ["@" + domain, "@far.test"]})
        self.operator.delete(f"/domains/{domain}", 409)
        self.assertEqual(self.c.grants(user), ["@far.test", "@" + domain])
        self.operator.delete(f"/domains/{domain}?recursive=true")
        self.assertEqual(self.c.grants(user), ["@far.test"])

    def test_a_list_keeps_the_members_of_a_domain_that_leaves_but_a_new_holder_does_not_inherit_them(self):
        c = self.c
        c.operator.put(f"/aliases/{self.staff}", {"targets": [c.bob, c.ann, c.boss]})
        c.operator.delete(f"/domains/{c.one}?recursive=true")
        self.assertEqual(c.targets(self.staff), [c.ann, c.bob, c.boss])
        c.operator.put(f"/domains/{c.one}", {"tenant": c.name, "pending": False, "no_dkim": True})
        c.add(c.ann)
        self.assertEqual(c.targets(self.staff), [c.bob, c.boss])
        self.server.ctl("account", "import", "--format", "jsonl", "-", stdin=json.dumps({"address": c.boss, "password": "{PLAIN}" + PASSWORD}) + "\n")
        self.assertEqual(c.targets(self.staff), [c.bob])

    def test_what_was_prepared_for_a_new_user_stays_and_is_reported(self):
        c, new = self.c, f"new@{self.c.one}"
        c.operator.put(f"/aliases/{self.board}", {"targets": [c.boss, new]})
        c.operator.put(f"/users/{c.boss}/identities", {"grants": [new]})
        warnings = " ".join(c.operator.put(f"/users/{new}", {"password": PASSWORD})["warnings"])
        self.assertRegex(warnings, f"{self.board} had this address.*{c.boss} had the right")
        self.assertEqual((c.targets(self.board), c.grants(c.boss)), ([c.boss, new], [new]))

    def test_a_domains_rename_gives_its_users_and_aliases_nothing_of_removed_users(self):
        c, cy = self.c, self.c.add(f"cy@{self.c.two}")
        newcomer, alias = c.add(f"ann@{c.empty}"), f"boss@{c.empty}"
        c.operator.put(f"/aliases/{alias}", {"targets": [newcomer]})
        c.operator.put(f"/aliases/{self.staff}", {"targets": [cy, c.ann, c.boss]})
        c.operator.put(f"/users/{cy}/identities", {"grants": [newcomer]})
        c.operator.delete(f"/domains/{c.one}?recursive=true")
        c.operator.post(f"/domains/{c.empty}/rename", {"to": c.one, "no_alias": True})
        self.assertEqual((c.targets(self.staff), c.targets(c.boss), c.grants(cy)), ([cy], [c.ann], [c.ann]))
        self.server.ctl("sieve", "put", cy, "--name", "mine", "--activate", "--no-wait", stdin=f'redirect "{c.bob}";')
        c.operator.delete(f"/users/{c.bob}")
        c.add(f"bob@{c.one}")
        c.client("tenant").post(f"/domains/{c.one}/rename", {"to": c.two})
        self.assertEqual([item["reason"] for item in c.operator.items(f"/users/{cy}/suspended")], ["new_recipient"])

    def test_a_new_user_whom_a_list_names_does_not_ask_the_shards_for_removed_accounts(self):
        c, first, second = self.c, f"first@{self.c.one}", f"second@{self.c.one}"
        c.operator.put(f"/aliases/{self.board}", {"targets": [first, second]})
        c.add(first)
        with self.proxy() as (proxy, ctl):
            proxy.plan([rpc_messages.METHODS["removed"][0]], rpc_proxy.TWICE)
            subprocess.run([*ctl, "user", "add", second], input=PASSWORD, text=True, capture_output=True, check=True, timeout=pillarbox.CTL_S)
            self.assertEqual(proxy.happened(), [])

    def test_an_interrupted_move_of_a_user_leaves_no_rights_in_the_former_tenant(self):
        c, moved = self.c, f"anna@{Customer(self).one}"
        c.operator.put(f"/users/{c.ann}/identities", {"grants": [c.boss]})
        self.kill_before("scope_revoke", b"", "user", "rename", c.ann, moved, "--move")
        self.assertEqual((c.grants(moved), c.targets(self.board)), ([], [c.boss]))
        self.server.ctl("user", "rename", c.ann, moved, "--move")

    def test_an_interrupted_move_of_a_domains_users_leaves_them_nothing_of_the_former_tenant(self):
        c, other = self.c, Customer(self)
        moved, rename = f"ann@{other.empty}", ("domain", "rename", c.one, other.empty, "--move")
        c.operator.put(f"/users/{c.ann}/identities", {"grants": [c.bob]})
        c.operator.put(f"/users/{c.bob}/identities", {"grants": [c.ann]})
        c.store(c.ann, {"JOURNAL": USER_KINDS["JOURNAL"][0]})
        self.kill_before("setting_set", moved.encode(), *rename)
        self.assertEqual((c.grants(moved), c.grants(c.bob)), ([], [c.ann]))
        self.server.ctl(*rename)
        self.assertEqual(c.stored(moved, ["JOURNAL"]), set())

    def test_apply_ends_what_the_document_does_not_declare(self):
        c = self.c
        document = {"tenant": c.name, "users": [{"user": c.boss}, {"user": c.bob}], "aliases": [{"alias": self.board, "targets": [c.boss, c.ann]}]}
        c.client("tenant").post("/apply?prune=true", document)
        self.assertEqual(self.references(), [None, [c.ann, c.boss], None, None, [self.board]])


class EarlierRemovals(case.ServerCase):
    settings = {"cluster.level_max": "11"}
    users = ("alice",)

    def test_a_new_holder_inherits_nothing_from_a_user_who_was_removed_before_the_level_rose(self):
        server, staff, former = self.server, f"staff@{pillarbox.DOMAIN}", ("ann@old.test", "bob@old.test")
        wait_level(server, 11)
        server.add_domain("old.test")
        server.ctl("alias", "add", staff, self.address("alice"), *map(server.add_user, former))
        server.ctl("domain", "remove", "old.test", "--recursive")
        server.add_domain("old.test")
        server.add_user(former[0])
        server.kill9()
        del server.settings["cluster.level_max"]
        wait_level(server.restart())
        server.add_user(former[1])
        self.assertEqual(json.loads(server.ctl("alias", "show", staff, "--json").stdout)["targets"], [self.address("alice")])


class Applied(Transitions):
    def apply(self, document, *options):
        return self.server.ctl("apply", "-", "--write", *options, stdin=json.dumps(document)).stdout

    def refusal(self, document):
        done = self.server.ctl("apply", "-", "--write", "--prune", stdin=json.dumps(document), check=False)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertNotIn("changes were made", done.stderr)
        return done.stderr

    def value(self, kind, name):
        with self.node() as node:
            return node.call("settings", {"kind": rpc_messages.SETTING_KINDS[kind], "name": name}).fields["settings"][FIELD_OF[kind]]

    def domains_of(self, what):
        return {row["name"]: row["domains"] for row in json.loads(self.server.ctl(what, "list", "--json").stdout)}

    def test_the_document_of_the_cluster_manages_its_settings_and_keeps_their_secrets(self):
        c, secret = Customer(self), "kept-out-of-sight"
        lists = {
            "routes": [{"name": "Out", "to": "FAR.test", "kind": "own", "smarthost": "127.0.0.1:9", "tls": "verify", "user": "us",
                        "password_file": secret, "source": "127.0.0.1=out.test", "connections": 2}],
            "issuers": [{"name": "sso", "issuer": "http://127.0.0.1:9", "audience": "mail", "domains": f"{c.two},{c.one}",
                         "introspect": "http://127.0.0.1:9/check", "client": "us", "password_file": secret}],
            "masters": [{"name": "support", "domains": c.one, "protocols": "pop3,imap", "password": secret}],
            "sources": [{"name": "old", "imap": f"127.0.0.1:{self.server.ports['imap']}", "tls": "off", "user": "mover",
                         "password_file": secret, "estimated_sizes": True}],
            "public": [{"source": "operator", "hostname": "mail.example.test"}],
            "global_scripts": [{"domain": "*", "name": "common", "text": "keep;"}], "sharing": [{"name": "*", "max": 77}],
            "sending_limits": [{"name": "*", "messages_day": 100000}], "autoexpunge": [{"name": "*", "trash": "900d"}],
            "brands": [{"tenant": "*", "name": "Harbour Mail"}]}
        document = {"tenant": "*", **lists}
        said = self.server.ctl("apply", "-", "--dry-run", stdin=json.dumps(document)).stdout
        self.assertIn("10 new, 0 changed", said)
        said += self.apply(document)
        self.assertIn("0 new, 0 changed, 0 removed, 10 unchanged", self.apply(document, "--prune"))
        for other in {"tenant": "*"}, {"tenant": c.name, "users": [{"user": u} for u in (c.ann, c.boss, c.bob)], "routes": [], "sharing": []}:
            self.assertIn("nothing is to be done", self.apply(other, "--prune"))

        # The members that an entry omits stay, and so do the secrets.
        changes = {"routes": {"connections": None, "helo": "out.test"}, "issuers": {"allow_unverified_email": True, "claim": "upn"},
                   "masters": {"networks": "127.0.0.0/8"}, "sources": {"connections": 3}}
        stored = {"routes": ("ROUTE", "out"), "issuers": ("ISSUER", "sso"), "masters": ("MASTER", "support"), "sources": ("SOURCE", "old")}
        before = {name: self.value(*stored[name]) for name in stored}
        changed = {"tenant": "*", **{name: [{"name": stored[name][1], **members}] for name, members in changes.items()}}
        said += self.apply(changed)
        self.assertIn("change issuer sso: allow_unverified_email", said)
        self.assertIn("nothing is to be done", self.apply(changed))
        after = {name: self.value(*stored[name]) for name in stored}
        self.assertEqual({name: {field for field in before[name] | after[name] if before[name].get(field) != after[name].get(field)} for name in stored},
                         {"routes": {"connections_max", "helo"}, "issuers": {"allow_unverified_email", "claim"}, "masters": {"id", "networks"},
                          "sources": {"connections_max"}})
        self.assertEqual((self.domains_of("issuer"), self.domains_of("master")), ({"sso": [c.one, c.two]}, {"support": [c.one]}))

        rotated = {"tenant": "*", "routes": [{"name": "out", "password_file": secret + "-2"}], "masters": [{"name": "support", "password": secret + "-2"}]}
        plan = json.loads(self.server.ctl("apply", "-", "--write", "--json", stdin=json.dumps(rotated)).stdout)
        self.assertEqual([(row["member"], row["before"], row["after"]) for row in plan["changes"]], [("password_file", None, None), ("password", None, None)])
        with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as session:
            session.login(f"{c.ann}*support", secret + "-2")
        said += self.refusal({"tenant": "*", "routes": [{"name": "out", "tls": "off"}]})
        self.assertNotIn(secret, said + self.server.ctl("audit", "list").stdout + self.server.ctl("tenant", "state", c.name).stdout)

        for client in c.client("provider"), c.client("tenant"):
            client.post("/apply", {"tenant": "*"}, 403)
            for name in *stored, "public", "global_scripts":
                client.post("/apply?prune=true", {"tenant": c.name, name: []}, 403)
        self.assertIn("only lists of settings", self.refusal({"tenant": "*", "users": []}))
        self.assertIn("belongs in the document of its tenant", self.refusal({"tenant": "*", "sharing": [{"name": c.one, "max": 1}]}))
        self.assertIn("belongs in the cluster's document", self.refusal({"tenant": c.name, "sharing": lists["sharing"]}))
        self.assertIn("must be `operator`", self.refusal({"tenant": "*", "public": [{"source": "frontends", "spf": "mx"}]}))
        self.assertIn("10 removed", self.apply({"tenant": "*", **{name: [] for name in lists}}, "--prune"))
        self.assertEqual(c.stored(c.one, DOMAIN_KINDS) & {"DOMAIN_ISSUER", "DOMAIN_MASTERS"}, set())

    def test_a_faulty_global_script_is_refused_with_the_position_of_its_error(self):
        document = {"tenant": "*", "global_scripts": [{"domain": "*", "name": "faulty", "text": "keep;\nkeep"}]}
        self.assertIn("global_script */faulty: text: line 2, column 5: expected", self.refusal(document))

    def test_one_run_orders_domains_issuers_and_masters(self):
        def document(tenant, issuer, *domains):
            return {"tenant": tenant, "domains": [{"domain": domain, "pending": False, "no_dkim": True} for domain in domains],
                    "issuers": [{"name": issuer, "issuer": "http://127.0.0.1:9", "audience": "mail", "domains": ",".join(domains)}],
                    "masters": [{"name": tenant, "domains": ",".join(domains), "password": PASSWORD}]}

        first = document("first", "before", "a.first.test", "b.first.test")
        self.apply({**first, "global_scripts": [{"domain": "b.first.test", "name": "common", "text": "keep;"}]})
        self.apply({**document("second", "", "second.test"), "issuers": []}, "--prune")
        self.assertEqual(self.domains_of("issuer"), {"before": ["a.first.test", "b.first.test"]})
        self.assertIn("would have the issuers", self.refusal({**document("second", "other", "second.test"),
                                                              "issuers": [{**first["issuers"][0], "name": "other"}]}))
        self.assertIn("would be pruned", self.refusal({**first, "domains": first["domains"][:1]}))
        self.apply({**document("first", "after", "a.first.test"), "global_scripts": []}, "--prune")
        self.assertEqual((self.domains_of("issuer"), self.domains_of("master")),
                         ({"after": ["a.first.test"]}, {"first": ["a.first.test"], "second": ["second.test"]}))

        # A master whose last domain is gone does not get all domains with its next change.
        self.apply({"tenant": "second", "domains": []}, "--prune")
        self.assertIn("domains: the value must not be empty", self.refusal({"tenant": "second", "masters": [{"name": "second", "protocols": "imap"}]}))
        self.assertIn("3 removed", self.apply({"tenant": "first", "domains": [], "issuers": [], "masters": []}, "--prune"))
        self.server.ctl("master", "remove", "second")

    def test_apply_sets_changes_and_prunes_every_kind_that_an_operator_can_set(self):
        c = Customer(self)
        lists = {
            "autoexpunge": [{"name": c.one, "trash": "30d"}], "journals": [{"name": c.ann, "to": "vault@far.test"}],
            "access": [{"name": c.one, "protocols": "imap,submission"}, {"name": c.ann, "deny": "imap"}],
            "customer_access": [{"name": c.ann, "networks": "192.0.2.0/24"}],
            "sending_limits": [{"name": c.ann, "messages_hour": 5}], "total_limits": [{"name": c.one, "messages_day": 500}],
            "login_names": [{"name": c.ann, "login_names": [f"ann-{c.name}"]}], "senders": [{"name": c.ann, "blocked": ["@far.test"]}],
            "vacations": [{"name": c.ann, "enabled": True, "text": "Away."}], "sharing": [{"name": c.one, "max": 0}],
            "namespaces": [{"name": c.one, "prefix": "INBOX.", "separator": "."}],
            "login_urls": [{"name": c.two, "url": "http://127.0.0.1:9/login", "token": "a-secret-token"}],
            "relay_lists": [{"name": c.two, "addresses": [f"z@{c.two}", f"a@{c.two}"]}],
            "global_scripts": [{"domain": c.one, "name": "before", "text": 'require "include"; include :global "a/b@c";'},
                               {"domain": c.one, "name": "a/b@c", "text": "keep;"}],
            "brands": [{"tenant": c.name, "name": "Acme Mail"}]}
        document = {"tenant": c.name, **lists}
        said = self.apply(document)
        self.assertIn("17 new, 0 changed", said)
        self.assertNotIn("a-secret-token", said)
        self.assertIn("nothing is to be done", self.apply(document, "--prune"))
        self.apply({"tenant": c.name, "login_urls": [{"name": c.two, "url": "http://127.0.0.1:9/other"}]})
        self.assertEqual(self.value("LOGIN_URL", c.two)["token"], b"a-secret-token")
        access = c.operator.get(f"/users/{c.ann}/access")
        self.assertEqual((access["allowed_protocols"], access["allowed_networks"]), (["submission"], ["192.0.2.0/24"]))
        state = c.operator.get(f"/tenants/{c.name}/state")
        self.assertEqual(set(lists) - set(state), {"senders", "vacations", "login_urls", "relay_lists", "brands"})
        self.assertIn("nothing is to be done", self.apply(state, "--prune"))
        without_ann = {**state, "users": [user for user in state["users"] if user["user"] != c.ann]}
        self.assertIn(f"remove user {c.ann}", self.server.ctl("apply", "-", "--prune", stdin=json.dumps(without_ann)).stdout)

        tenant = c.client("tenant")
        own = tenant.get(f"/tenants/{c.name}/state")
        self.assertEqual((set(lists) & set(own), [entry["name"] for entry in own["access"]]), ({"autoexpunge", "journals", "access", "namespaces"}, [c.ann]))
        tenant.post("/apply?prune=true", {"tenant": c.name, "sending_limits": []}, 403)
        tenant.post("/apply?prune=true", {"tenant": c.name, "access": []})
        access = c.operator.get(f"/users/{c.ann}/access")
        self.assertEqual((access["allowed_protocols"], access["allowed_networks"]), (["submission"], []))

        self.apply({"tenant": c.name, "access": [{"name": c.ann, "deny": None, "allow": "pop3"}],
                    "sending_limits": [{"name": c.ann, "messages_hour": None, "messages_day": 9}]})
        self.assertEqual(c.operator.get(f"/users/{c.ann}/access")["allowed_protocols"], ["imap", "pop3", "submission"])
        self.assertEqual(c.operator.get(f"/tenants/{c.name}/state")["sending_limits"], [{"name": c.ann, "messages_day": 9}])
        self.assertIn("16 removed", self.apply({"tenant": c.name, **{name: [] for name in lists}}, "--prune"))
        left = c.stored(c.ann, USER_KINDS) | c.stored(c.one, DOMAIN_KINDS) | c.stored(c.two, DOMAIN_KINDS)
        self.assertEqual(left, {"ACCESS"}, "restrictions that were removed stay as an empty setting")


if __name__ == "__main__":
    case.main()
