#!/usr/bin/env python3
"""Commands about a part of an account or of the directory read only that part, and give what they would after reading all."""
# Covers: frontend/imap/mailboxes frontend/imap/selected frontend/imap/search storage/mailbox storage/directory deploy/admin/verbs/aliases deploy/admin/verbs/directory

import json
import os
import random
import re

import case
import older
import pillarbox
import ports
from old_data_e2e import wait_level

SEED = int(os.environ.get("PB_SEED", "1"))
LEVEL_BEFORE = 9  # The last level at which the directory has no index of referrers.
NAMESPACES = [("", "/"), ("", "."), ("INBOX/", "/"), ("INBOX.", ".")]
# In modified UTF-7 the last two are one letter with an accent, composed and decomposed. "-" sorts before "/", and "0" behind.
COMPONENTS = ["a", "a", "b", "ab", "a-", "a0", "v.1", "x^y", "IN", "INBOX", "&APw-", "u&Awg-"]
RETURNS = ["", "CHILDREN", "SUBSCRIBED", "SUBSCRIBED CHILDREN MYRIGHTS STATUS (MESSAGES UIDNEXT)"]
SELECTIONS = ["", "", "SUBSCRIBED", "SUBSCRIBED RECURSIVEMATCH", "SUBSCRIBED RECURSIVEMATCH", "SPECIAL-USE", "SPECIAL-USE RECURSIVEMATCH"]
NOTHING = '"*no such name"'  # it matches nothing, but only the whole list shows that
HASH = "$6$saltsalt$qFmFH.bQmmtXzyBY0s9v7Oicd2z4XSIecDzlB5KiA2/jctKu9YterLp8wwnSq.qc.eoxqOmSuNp2xS0ktL3nh/"
LONG_DOMAIN = ".".join(["x" * 55] * 3) + ".test"


def reads(server, action):
    """The read requests that storage gets meanwhile."""
    def count():
        return int(re.search(r'(?m)^pillarbox_rpc_requests_total\{kind="read"\} (\d+)', server.get("/metrics")[1])[1])
    before = count()
    action()
    return count() - before


def lines(client, command):
    return sorted(r.decode() for r in client.must(command))


def names(responses):
    return {re.match(r'\* \w+ \([^)]*\) "." ("[^"]*"|\S+)', r)[1].strip('"') for r in responses if r.startswith(("* LIST", "* LSUB"))}


class Lists(case.ServerCase):
    users = ()

    def grow(self, rng, client, n):
        made = ["/".join(rng.choices(COMPONENTS, k=rng.randint(1, 4))) for _ in range(n)]
        made = [re.sub("^INBOX/(?!INBOX)", "INBOX/in/", name) for name in made]  # under the prefix, INBOX/a would be a
        for name in made:
            client.ask(f'CREATE "{name}"')
        return made

    def account(self, rng, name, subscriptions):
        """It has folders, shares of two owners, folders with the names of shares, and subscriptions with and without a folder."""
        guest = self.new_user(name)
        client = self.wire_imap(guest)
        all_names = self.grow(rng, client, 25)
        for owner in self.owners:
            for folder in rng.sample(self.owners[owner][1], 8):
                self.owners[owner][0].ask(f'SETACL "{folder}" {guest} {rng.choice(["l", "lr", "r"])}')
                all_names.append(f"Other Users/{owner}/{folder}")
        client.must('RENAME Sent "b/a/Sent"')
        client.ask(f'CREATE "{all_names[-1]}/own"')
        all_names += [f"{all_names[-1]}/own"] + [f"{n}/{rng.choice(COMPONENTS)}/gone" for n in all_names * 2]
        for name in rng.sample(all_names, subscriptions):
            client.must(f'SUBSCRIBE "{name}"')
        return guest

    def pattern(self, rng, known, separator):
        parts = rng.choice(known).split(separator)
        parts = parts[:rng.randint(1, len(parts))]
        parts[0] = parts[0].lower() if parts[0] == "INBOX" and rng.random() < 0.3 else parts[0]
        for i in range(len(parts)):
            if rng.random() < (0.7 if i + 1 == len(parts) else 0.1):
                keep = 0 if "&" in parts[i] else rng.choice([0, 0, 1, 2, len(parts[i]) - 1, len(parts[i])])
                parts[i] = parts[i][:keep] + rng.choice("%%%%*")
        return separator.join(parts + ["%"] * (rng.random() < 0.3))

    def compare(self, rng, client, separator):
        known = sorted(names(lines(client, 'LIST "" *')) | names(lines(client, 'LSUB "" *')))
        answered = 0
        for _ in range(int(os.environ.get("PB_PATTERNS", "60"))):
            patterns = [self.pattern(rng, known, separator) for _ in range(rng.choice([1, 1, 1, 2, 3]))]
            reference = ""
            if len(patterns) == 1 and separator in patterns[0] and rng.random() < 0.3:
                reference, patterns[0] = re.match(rf"(.*?\{separator})(.*)", patterns[0]).groups()
            quoted = " ".join(f'"{p}"' for p in patterns)
            whole = " ".join(f'"{reference}{p}"' for p in patterns) + " " + NOTHING
            selection, returns = rng.choice(SELECTIONS), rng.choice(RETURNS)
            command = f'LIST ({selection}) "{reference}" ({quoted}) RETURN ({returns})'
            expected = lines(client, f'LIST ({selection}) "" ({whole}) RETURN ({returns})')
            self.assertEqual(lines(client, command), expected, f"PB_SEED={SEED} {command}")
            answered += expected != []
            if len(patterns) == 1 and selection == "SUBSCRIBED RECURSIVEMATCH":
                self.assertEqual(names(lines(client, f'LSUB "{reference}" {quoted}')), names(expected), f"PB_SEED={SEED} LSUB of {command}")
        self.assertGreater(answered, 20)

    def test_a_part_of_the_list_is_as_in_the_whole(self):
        wait_level(self.server)
        rng = random.Random(SEED)
        self.owners = {}
        for name in ("o.wner", "o"):
            owner = self.new_user(name)
            client = self.wire_imap(owner)
            self.owners[owner] = client, self.grow(rng, client, 20)
        for name, subscriptions in (("few", 25), ("many", 90)):  # without the index of subscriptions, and with it
            guest = self.account(rng, name, subscriptions)
            for prefix, separator in NAMESPACES:
                self.server.arrange("user", "namespace", guest, "--prefix", prefix, "--separator", separator)
                self.compare(rng, self.wire_imap(guest), separator)

    def test_inbox_has_children_under_its_prefix_only_beside_another_folder(self):
        user = self.new_user("bare")
        self.server.arrange("user", "namespace", user, "--prefix", "INBOX.", "--separator", ".")
        client = self.wire_imap(user)
        self.assertEqual(lines(client, 'LIST "" %'), [r'* LIST (\HasChildren) "." "INBOX"'])
        for name in names(lines(client, 'LIST "" INBOX.%')):
            client.must(f"DELETE {name}")
        self.assertEqual(lines(client, 'LIST "" %'), [r'* LIST (\HasNoChildren) "." "INBOX"'])

    def test_one_level_is_one_page_however_long_the_list_is(self):
        owner, guest = self.new_user("long"), self.new_user("guest")
        client = self.wire_imap(owner)
        deep = "/".join(["big"] + ["x" * 250] * 14)
        for name in ("small/one", "big"):
            client.must(f"CREATE {name}")
            client.must(f"SETACL {name} {guest} lr")
        for n in range(220):
            client.must(f"CREATE {deep}/{n}")
            client.must(f"SUBSCRIBE {deep}/{n}")
        share = f"Other Users/{owner}/"
        for who, root, verbs in ((client, "", ["LIST", "LSUB", "LIST (SUBSCRIBED)"]), (self.wire_imap(guest), share, ["LIST"])):
            def least(command):
                return min(reads(self.server, lambda: who.must(command)) for _ in range(3))
            for verb in verbs:
                whole = least(f'{verb} "" "{root}*"')
                for pattern in ("%", "small/%", "big/%"):
                    self.assertLessEqual(least(f'{verb} "{root}" {pattern}'), whole - 3, (verb, root, pattern))


class Directory(case.ServerCase):
    """Two small tenants, and one whose grants and aliases fill many pages."""
    users = ()

    def apply(self, tenant, domain, users, **more):
        proven = {"pending": False} if self.server.program == pillarbox.binary() else {}  # The older program has no pending domains.
        document = {"tenant": tenant, "domains": [{"domain": domain, "no_dkim": True, **proven}],
                    "users": [{"user": f"{u}@{domain}", "password_hash": HASH} for u in users], **more}
        self.server.ctl("apply", "-", "--write", "--prune", stdin=json.dumps(document))

    def add_large(self):
        users = [f"u{n}" for n in range(14)]
        addresses = [f"{n:060}@{LONG_DOMAIN}" for n in range(240)]
        self.apply("large", LONG_DOMAIN, users, identities=[{"user": f"{u}@{LONG_DOMAIN}", "grants": addresses} for u in users],
                   aliases=[{"alias": f"list{n}@{LONG_DOMAIN}", "targets": [a.replace(".test", ".example") for a in addresses[:100]]} for n in range(50)])

    def grants(self, user):
        return json.loads(self.server.ctl("identity", "show", user, "--json").stdout)["grants"]

    def aliases(self, domain):
        return sorted(self.server.ctl("alias", "list", domain).stdout.splitlines())

    def add_referrers(self, domain):
        """Others refer to ann and bob: in another case, with a detail, by an alias domain, and in the domain's other spelling."""
        ctl = self.server.arrange
        ctl("domain", "add", domain, "--no-dkim")
        ctl("domain", "add", f"also.{domain}", "--no-dkim")
        for user in ("ann", "bob", "cid"):
            ctl("user", "add", f"{user}@{domain}", stdin="password\n")
        ctl("domain", "alias", f"also.{domain}", domain)
        for alias, target in (("case", f"ANN@{domain.upper()}"), ("detail", f"ann+x@{domain}"), ("through", f"ann@also.{domain}"),
                              ("spelled", f"ann@{domain.encode('idna').decode()}"), ("other", f"bob@{domain}")):
            ctl("alias", "add", f"{alias}@{domain}", target, f"cid@{domain}")
        ctl("identity", "add", f"cid@{domain}", f"Ann@{domain}", f"bob@{domain}")

    def assert_referrers_follow(self, domain):
        self.server.ctl("user", "remove", f"ann@{domain}", "--from-aliases")
        self.server.ctl("user", "rename", f"bob@{domain}", f"rob@{domain}", "--no-alias")
        self.assertEqual([g.split("@")[0] for g in self.grants(f"cid@{domain}")], ["rob"])
        self.assertEqual(set(re.findall(r"(?i)ann|bob|rob|cid", " ".join(self.aliases(domain)))), {"rob", "cid"})


class Counted(Directory):
    """A storage node alone, whose reads are those of the verbs."""
    settings = {}

    @classmethod
    def setUpClass(cls):
        admin = ports.block()[0]
        cls.server = pillarbox.Server({"storage.admin": f"127.0.0.1:{admin}"} | cls.settings, split=True).start()
        cls.addClassCleanup(cls.server.abandon)
        cls.server.processes.pop().terminate()  # a frontend's reads would be counted
        cls.server.ports["admin"] = admin


class Removals(Counted):
    def costs(self, tenant):
        domain = f"{tenant}.test"
        self.apply(tenant, domain, ["a", "b", "c", "d"], identities=[{"user": f"d@{domain}", "grants": [f"a@{domain}", f"b@{domain}"]}])
        ctl = self.server.ctl
        self.apply(f"{tenant}-too", f"too.{domain}", ["a"], aliases=[{"alias": f"x@too.{domain}", "targets": [f"a@too.{domain}"]}])
        return [reads(self.server, action) for action in (
            lambda: ctl("user", "show", f"a@too.{domain}"), lambda: ctl("identity", "list", f"a@too.{domain}"),
            lambda: ctl("tenant", "remove", f"{tenant}-too", "--recursive"),
            lambda: ctl("user", "remove", f"a@{domain}"), lambda: ctl("user", "rename", f"b@{domain}", f"e@{domain}"),
            lambda: self.apply(tenant, domain, ["d"]), lambda: ctl("domain", "remove", domain, "--recursive"))]

    def test_another_tenants_grants_and_aliases_are_not_read(self):
        wait_level(self.server)
        alone = self.costs("first")
        self.add_large()
        beside = [min(pair) for pair in zip(self.costs("second"), self.costs("third"))]
        self.assertEqual([max(b - a, 2) for a, b in zip(alone, beside)], [2] * 7, (alone, beside))

    def test_all_aliases_that_lead_to_a_user_are_found(self):
        wait_level(self.server)
        ctl = self.server.arrange
        many = {f"m{n}@own.test": "u@own.test" for n in range(60)}
        ways = many | {f"far-{alias}": alias for alias in many} | {
            "detail@own.test": "U+x@own.test", "through@own.test": "m7@also.test", "@all.test": "u@own.test", "caught@own.test": "nobody@all.test",
            "both@own.test": "nobody@also-all.test"}
        document = {"tenant": "own", "users": [{"user": f"{u}@own.test", "password_hash": HASH} for u in "uv"],
                    "domains": [{"domain": f"{d}.test", "no_dkim": True, "pending": False} for d in ("own", "all", "also", "also-all")],
                    "aliases": [{"alias": alias, "targets": [target]} for alias, target in (ways | {"other@own.test": "v@own.test"}).items()]}
        self.server.ctl("apply", "-", "--write", stdin=json.dumps(document))
        ctl("domain", "alias", "also.test", "own.test")
        ctl("domain", "alias", "also-all.test", "all.test")
        own = {*ways, "u@own.test", "@also-all.test"}
        rows = json.loads(self.server.ctl("identity", "list", "u@own.test", "--json").stdout)
        self.assertEqual({row["address"] for row in rows}, own | {a.replace("@own", "@also") for a in own})

    def test_an_alias_domain_of_another_owner_keeps_a_tenant_with_many_domains(self):
        wait_level(self.server)
        self.server.ctl("apply", "-", "--write",
                        stdin=json.dumps({"tenant": "wide", "domains": [{"domain": f"d{n:03}.test", "no_dkim": True, "pending": False} for n in range(102)]}))
        self.server.arrange("domain", "add", "outside.test", "--no-dkim")
        self.server.arrange("domain", "alias", "outside.test", "d101.test")
        self.assertIn("outside.test leads to this domain", self.server.ctl("tenant", "remove", "wide", "--recursive", check=False).stderr)

    def test_all_that_refers_to_an_address_is_found(self):
        wait_level(self.server)
        for domain in "köln.test", "bonn.test":  # the index keeps all domains that are not ASCII together
            self.add_referrers(domain)
            self.assert_referrers_follow(domain)


class Erasing(Counted):
    settings = {"storage.shards": "1", "storage.undelete_retention": "1 d"}

    def test_erasing_reads_no_other_removed_accounts(self):
        wait_level(self.server)
        ctl = self.server.ctl

        def cost():
            self.apply("erased", "erased.test", ["a"])
            ctl("user", "remove", "a@erased.test")
            self.apply("erased", "erased.test", ["a"])
            return reads(self.server, lambda: ctl("user", "remove", "A@erased.test", "--erase"))
        alone = cost()
        self.apply("gone", "gone.test", [f"u{n}" for n in range(820)])
        ctl("tenant", "remove", "gone", "--recursive")
        self.assertLessEqual(min(cost(), cost()), alone + 1)
        removed = ctl("user", "removed").stdout
        self.assertEqual((removed.count("@gone.test"), removed.count("@erased.test")), (820, 0))


class Upgrade(Directory):
    """What the older program has stored."""

    @classmethod
    def setUpClass(cls):
        pass

    @classmethod
    def tearDownClass(cls):
        pass

    def setUp(self):
        program, why = older.build(LEVEL_BEFORE)
        if program is None:
            self.skipTest(why)
        self.server = pillarbox.Server(program=program, split=False).start()
        self.addCleanup(lambda: self.server.stop())
        wait_level(self.server, LEVEL_BEFORE)

    def restart(self, **settings):
        self.assertEqual(self.server.processes[0].terminate(), 0)
        self.server.program = pillarbox.binary()
        self.assertEqual(self.server.check()[0], 0)
        self.server.settings.update(settings)
        self.server.restart()

    def test_referrers_are_found_below_the_level_after_it_and_after_restores(self):
        self.add_large()
        for domain in ("köln.test", "risen.test", "older.test", "saved.test"):
            self.add_referrers(domain)
        backups = [os.path.join(self.server.folder, name) for name in ("older", "saved")]
        self.server.ctl("backup", backups[0])
        self.restart(**{"cluster.level_max": LEVEL_BEFORE})
        self.assert_referrers_follow("risen.test")
        self.restart(**{"cluster.level_max": 0})
        self.server.await_log("directory.indexed")
        self.assert_referrers_follow("köln.test")
        self.server.ctl("backup", backups[1])
        for backup in backups:
            self.assertEqual(self.server.processes[0].terminate(), 0)
            self.server.data = self.server.settings["data_dir"] = backup + "-data"
            self.server.ctl("restore", "--from", backup)
            wait_level(self.server.restart())
            self.assert_referrers_follow(os.path.basename(backup) + ".test")
            self.server.await_log(r"(?s)directory\.indexed.*directory\.indexed")
            self.restart()


if __name__ == "__main__":
    case.main()
