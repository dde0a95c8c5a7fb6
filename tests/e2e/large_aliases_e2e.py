#!/usr/bin/env python3
"""Administering aliases of up to 10,000 members (deploy/docs/operating/users.md)."""
# Covers: deploy/admin/verbs/aliases deploy/admin/verbs/import deploy/admin/verbs/apply storage/directory

import concurrent.futures
import contextlib
import copy
import json
import os
import signal
import subprocess

import case
import older
import tokens_e2e

TOO_MANY = "would have more than 10000 members"


def people(count, first=0, domain="members.far.test"):
    """10,000 of these addresses exceed one request and one reply."""
    return [f"some.member{n}@{domain}" for n in range(first, first + count)]


class Case(tokens_e2e.Case):
    def setUp(self):
        super().setUp()
        self.admin = self.token("tenant", self.tenant)
        self.all = self.at("all")

    def at(self, local):
        return f"{local}@{self.domain}"

    def put(self, alias, targets, by=None):
        return (by or self.admin).put(f"/aliases/{alias}", {"targets": targets})

    def refused(self, alias, more, by=None):
        answer = (by or self.admin).call("POST", f"/aliases/{alias}/targets", {"targets": more})
        self.assertEqual(answer.status // 100, 4, answer.text[:300])
        return answer.json["detail"]

    def assert_targets(self, alias, wanted):
        found = self.provider.get(f"/aliases/{alias}")["targets"]
        self.assertTrue(found == wanted, f"{len(found)} targets, {len(wanted)} wanted, differing in {sorted(set(found) ^ set(wanted))[:5]}")

    def table_import(self, lists, *options):
        table = "".join(f"{name} {', '.join(targets)}\n" for name, targets in lists.items())
        r = self.server.ctl("account", "import", "-", "--format", "virtual", *options, stdin=table, check=False)
        return r.returncode, r.stdout + r.stderr

    def apply(self, lists):
        document = {"tenant": self.tenant, "aliases": [{"alias": name, "targets": targets} for name, targets in lists.items()]}
        r = self.server.ctl("apply", "-", "--write", stdin=json.dumps(document), check=False)
        return r.returncode, r.stderr

    def export_and_import(self, form, members):
        exported = self.server.ctl("account", "export", "--domain", self.domain, "--format", form).stdout
        self.put(self.all, [self.ann])
        self.server.ctl("account", "import", "-", "--format", form, "--update", stdin=exported)
        self.assert_targets(self.all, members)

    def rename_the_domain(self, members):
        renamed = "new-" + self.domain
        self.server.ctl("domain", "rename", self.domain, renamed, "--no-alias", "--pending", "no")
        self.assert_targets(f"all@{renamed}", [m.replace("@" + self.domain, "@" + renamed) for m in members])
        self.server.ctl("domain", "remove", renamed, "--recursive")


class Sizes(Case):
    api_settings = {**Case.api_settings, "api.url": "http://mail.example.test"}

    def test_a_large_list_is_no_recovery_address(self):
        self.put(self.all, people(450))
        refusal = self.provider.post(f"/users/{self.ann}/recovery", {"to": self.all, "password": tokens_e2e.PASSWORD}, 422)
        self.assertIn("large list", refusal["detail"])

    def test_a_full_list_is_stored_edited_listed_and_removed(self):
        members = people(10000)
        for local in "a", "z":
            self.put(self.at(local), [self.ann])
        self.server.ctl("alias", "add", self.all, *members, members[7].upper())
        self.assertIn("at most 10000 targets", self.refused(self.all, [self.ann]))
        gone = members.pop(5000)
        self.server.ctl("alias", "remove-target", self.all, gone)
        self.assertIn("no mail can be sent", self.refused(self.all, ["a,b@far.test"]))
        line = self.admin.get("/audit")["items"][0]
        self.assertEqual((line["before"], line["after"]), (f"targets=10000 {gone}", "targets=9999"))
        self.server.ctl("alias", "add-target", self.all, self.ann, members[0])
        self.assert_targets(self.all, [*members, self.ann])
        self.assertEqual([len(a["targets"]) for a in self.admin.items("/aliases")], [1, 10000, 1])
        self.admin.get(f"/aliases/{self.at('ab')}", 404)
        self.admin.delete(f"/aliases/{self.all}")
        self.assertEqual(len(self.admin.items("/aliases")), 2)

    def test_a_forward_keeps_its_limit(self):
        self.assertIn("a forward can have at most 100", self.server.ctl("alias", "add", "--forward", self.ann, *people(101), check=False).stderr)
        self.assertIn("a forward can have at most 100", self.table_import({self.ann: people(101)})[1])

    def test_warnings_about_unknown_members_are_limited(self):
        said = self.server.ctl("alias", "add", self.all, *people(500, domain=self.domain)).stderr
        self.assertEqual(said.count("no user or alias has the address"), 20)
        self.assertIn("480 more targets", said)

    def test_import_export_and_apply(self):
        self.assertIn("more than 10000 targets", self.table_import({self.all: people(10001)})[1])
        self.assertEqual(self.table_import({self.all: people(10000) + people(50)})[0], 0)
        self.export_and_import("csv", people(10000))
        self.assertEqual(self.apply({self.all: people(10000, 5)}), (0, ""))
        self.assert_targets(self.all, people(10000, 5))

    def test_a_list_follows_its_users_and_its_domain(self):
        bob, eve = self.user_add(self.at("bob")), self.user_add(self.at("eve"))
        self.put(self.all, [*people(9997), self.ann, bob, eve])
        self.put(self.at("outer"), [self.all])
        shown = self.server.ctl("user", "show", self.ann).stdout
        self.assertTrue(self.all in shown and self.at("outer") in shown, shown)
        self.server.ctl("user", "rename", self.ann, self.at("anna"), "--no-alias")
        self.server.ctl("user", "leave", bob, "--forward", self.all)
        self.server.ctl("user", "remove", eve, "--from-aliases")
        self.rename_the_domain([*people(9997), self.at("anna")])


class Nested(Case):
    def test_distinct_members_count_and_forwards_do_not(self):
        east, west, middle = self.at("east"), self.at("west"), self.at("middle")
        self.server.ctl("alias", "add", "--forward", self.ann, *people(5, 20000))
        self.put(east, people(6000))
        self.put(west, [*people(5999, 4000), self.all])
        self.put(middle, [self.at("east+news")])
        self.put(self.all, [middle, west, self.ann])
        for alias in self.all, east:
            self.assertIn(TOO_MANY, self.refused(alias, ["one.more@far.test"]))
        self.admin.post(f"/aliases/{east}/targets", {"targets": [self.ann]})

    def test_a_list_counts_through_a_detail_an_alias_domain_and_a_catch_all(self):
        second = "second-" + self.domain
        self.domain_add(second, self.tenant)
        self.server.ctl("domain", "alias", second, self.domain)
        for inner, target in (self.at("x"), self.at("x+news")), (self.at("y"), f"y@{second}"), (self.at(""), self.at("unknown")):
            self.put(inner, people(9999))
            self.put(self.all, [target, self.ann])
            self.assertIn(f"{self.all} {TOO_MANY}", self.refused(inner, ["one.more@far.test"]))

    def test_only_the_same_customers_lists_block_a_change(self):
        _, other, _ = self.order()
        inner, sister = self.at("inner"), "sister-" + self.domain
        self.put(inner, [self.ann])
        self.put(f"all@{other}", [inner, *people(9999)], self.provider)
        for by, count in (self.admin, 2), (self.provider, 3):
            self.put(inner, people(count, 20000), by)
        self.domain_add(sister, self.tenant)
        self.put(f"all@{sister}", [inner, *people(9997)])
        self.assertIn(f"all@{sister} {TOO_MANY}", self.refused(inner, [self.ann]))
        self.assertNotIn(sister, self.refused(inner, [self.ann], self.token("domain", self.domain)))

    def test_a_domain_without_a_tenant_is_a_customer_of_its_own(self):
        for domain in "one.test", "two.test":
            self.server.ctl("domain", "add", domain, "--no-dkim")
        self.put("all@one.test", ["inner@one.test", "inner@two.test", *people(9998)], self.operator)
        self.assertIn(TOO_MANY, self.refused("inner@one.test", people(2, 20000), self.operator))
        self.put("inner@two.test", people(2, 20000), self.operator)

    def test_import_and_apply_count_all_their_changes_together(self):
        east, west = self.at("east"), self.at("west")
        lists = {self.all: [east, west], east: people(5000), west: people(5001, 5000)}
        for write in self.table_import, self.apply:
            self.assertIn(f"the list {TOO_MANY}", write(lists)[1])
            self.assertEqual(self.admin.items("/aliases"), [])
        self.assertEqual(self.table_import({**lists, east: people(4999)})[0], 0)
        self.assertIn(TOO_MANY, self.table_import({east: people(5000)}, "--update")[1])
        self.assertEqual(self.apply({east: people(5000), west: people(5000, 5000)}), (0, ""))


class Interrupted(Case):
    @contextlib.contextmanager
    def running(self, fault, *words):
        where = ["--node", self.server.rpc] if self.server.split else ["--data", self.server.data]
        with subprocess.Popen([self.server.program, "ctl", *where, "alias", *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              env=dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{fault}")) as ctl:
            try:
                yield ctl
            finally:
                ctl.kill()

    def test_a_killed_command_leaves_the_old_list(self):
        self.put(self.all, people(10000))
        for write in 2, 3:
            with self.running(write, "add", self.all, *people(10000, 10000)) as ctl:
                self.assertNotEqual(ctl.wait(), 0)
            self.assert_targets(self.all, people(10000))

    def test_a_change_between_the_parts_of_another_is_kept(self):
        self.put(self.all, people(200))
        with self.running("2:stop", "add-target", self.all, *people(9000, 200)) as ctl:
            self.assertTrue(os.WIFSTOPPED(os.waitpid(ctl.pid, os.WUNTRACED)[1]))
            self.server.ctl("alias", "remove-target", self.all, *people(1))
            ctl.send_signal(signal.SIGCONT)
            self.assertEqual(ctl.wait(), 0)
        self.assert_targets(self.all, people(9199, 1))

    def test_concurrent_changes_are_all_kept(self):
        self.put(self.all, people(9990))
        changes = [("add-target", m) for m in people(6, 9990)] + [("remove-target", m) for m in people(6)]
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            list(pool.map(lambda change: self.server.ctl("alias", change[0], self.all, change[1]), changes))
        self.assertEqual(set(self.admin.get(f"/aliases/{self.all}")["targets"]), set(people(9990, 6)))

    def test_readers_see_one_version(self):
        versions = [people(10000, first, "x" * 60 + ".test") for first in (0, 10000)]
        self.put(self.all, versions[0])
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(lambda: [self.put(self.all, versions[n % 2]) for n in range(1, 13)])
            while not writer.done():
                self.assertTrue(json.loads(self.server.ctl("alias", "show", self.all, "--json").stdout)["targets"] in versions)
            writer.result()


class Longest(Case):
    def test_a_full_list_of_the_longest_addresses(self):
        members = [f"{n:064}@{'a' * 60}.{'b' * 60}.{'c' * 60}.test" for n in range(9999)] + [self.ann]
        self.assertEqual(self.apply({self.all: members}), (0, ""))
        for form in "csv", "virtual", "json":
            self.export_and_import(form, members)
        for words in ("show", self.all), ("list", self.domain):
            self.assertEqual(self.server.ctl("alias", *words).stdout.count("c.test"), 9999)
        self.assertEqual(self.table_import({self.at(f"copy{n}"): members for n in range(7)})[0], 0)
        self.assertEqual([len(a["targets"]) for a in self.admin.items("/aliases")], [10000] * 8)
        self.rename_the_domain(members)

    def test_a_long_chain_of_aliases(self):
        chain = {self.at(f"link{n}"): [self.at(f"link{n + 1}")] for n in range(20001)}
        self.assertIn("more than 20000 aliases", self.table_import(chain, "--dry-run")[1])


class Level10(Case):
    def setUp(self):
        super().setUp()
        self.old = copy.copy(self.server)
        self.old.program, why = older.build(10)
        if self.old.program is None:
            self.skipTest(why)

    def test_its_ctl_shows_a_whole_list_or_fails(self):
        for count in 450, 10000:
            self.put(self.all, people(count))
            for words in ("alias", "show", self.all), ("alias", "list", self.domain), ("account", "export", "--domain", self.domain):
                r = self.old.ctl(*words, check=False)
                self.assertEqual((r.returncode, r.stdout.count("far.test")), (0, 450) if count == 450 else (1, 0), r.stderr)
            for words in ("add-target", self.all, self.ann), ("remove-target", self.all, *people(1)):
                self.assertEqual(self.old.ctl("alias", *words, check=False).returncode, 1)
            self.assert_targets(self.all, people(count))
        self.old.ctl("alias", "add", self.at("ab"), self.ann)

    def test_its_node_keeps_the_old_limit(self):
        node = type(self.server)(program=self.old.program)
        node.start()
        self.addCleanup(node.stop)
        new = copy.copy(node)
        new.program = self.server.program
        node.ctl("domain", "add", "example.test", "--no-dkim")
        new.ctl("alias", "add", "all@example.test", *people(100))
        self.assertIn("until all storage nodes", new.ctl("alias", "add-target", "all@example.test", "x@far.test", check=False).stderr)


if __name__ == "__main__":
    case.main()
