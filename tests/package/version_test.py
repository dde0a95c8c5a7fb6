"""The version: how the sources give it, how its forms are ordered, and where the programs show it."""
# Covers: deploy/scripts deploy/cmake

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest

import api
import pillarbox
from acme_lab import events
from pillarbox import ROOT

BUILD = os.environ.get("PB_BUILD", os.path.join(ROOT, "build", "asan"))
SCRIPT = "deploy/scripts/version.sh"
RELEASED = ["0.1.0+20261229.175211.2114.g6797069", "0.1.0+20261229.233611.2176.ged7e921", "0.1.0+20261230.025231.2212.g77ae2fc",
            "0.1.0+20261230.055745.2290.g189908d"]
TIME = "2027-01-02T03:04:05+0000"
CLEAN = {name: value for name, value in os.environ.items() if not name.startswith("GIT_") and name not in ("PB_VERSION", "SOURCE_DATE_EPOCH")}
CLEAN.update(GIT_CONFIG_GLOBAL=os.devnull, GIT_CONFIG_SYSTEM=os.devnull)


def output(*argv, **environment):
    return subprocess.run(argv, env=dict(CLEAN, **environment), stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def version(tree, *argv, **environment):
    return output(f"{tree}/{SCRIPT}", *argv, **environment)


class Sources(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="pillarbox ")
        self.addCleanup(shutil.rmtree, self.folder)
        self.tree = self.folder + "/tree"
        for name in ("deploy/scripts", "frontend", "proto", "replication", "storage"):
            os.makedirs(f"{self.tree}/{name}")
            self.write(name + "/file", "")
        self.write("CMakeLists.txt", "project(pillarbox VERSION 0.1.0 LANGUAGES C)\n")
        shutil.copy(f"{ROOT}/{SCRIPT}", f"{self.tree}/{SCRIPT}")
        shutil.copy(ROOT + "/deploy/.gitattributes", self.tree + "/deploy")
        # These sources may be an archive, in which git has filled the line in.
        output("sed", "-i", "s/^archived=.*/archived='$Format:%ct %H$'/", f"{self.tree}/{SCRIPT}")
        self.git("init", "--quiet")
        self.git("add", ".")
        self.commit("2027-01-01T00:00:00+0000")
        self.commit(TIME)
        self.hash = self.git("rev-parse", "HEAD")[:7]

    def write(self, name, text):
        with open(f"{self.tree}/{name}", "w") as f:
            f.write(text)

    def git(self, *argv, **environment):
        return output("git", "-C", self.tree, "-c", "user.name=Test", "-c", "user.email=test@example.test", *argv, **environment)

    def commit(self, time):
        self.git("commit", "--quiet", "--allow-empty", "-m", "test", GIT_COMMITTER_DATE=time)

    def test_the_forms_of_a_commit(self):
        self.assertEqual([version(self.tree, form, TZ="TEST-2") for form in ("", "tag", "chart", "seconds")],
                         [f"0.1.0+20270102.030405.2.g{self.hash}", f"0.1.0_20270102.030405.2.g{self.hash}", f"0.1.20270102030405+2.g{self.hash}", "1798859045"])

    def test_dpkg_takes_each_commit_as_an_upgrade_of_the_releases_and_of_the_commit_before(self):
        first = version(self.tree, "package")
        versions = [released + first[first.index("+deb"):] for released in RELEASED] + [first]
        # Commits of one second, as a rebase makes them, then later ones whose local time is earlier.
        for time in ["2027-09-30T23:59:59+0200"] * 9 + ["2027-09-30T22:00:00+0000", "2027-09-30T16:00:01-0800"]:
            self.commit(time)
            versions.append(version(self.tree, "package"))
        self.write("proto/file", "changed")
        versions.append(version(self.tree, "package"))
        for earlier, later in zip(versions, versions[1:]):
            output("dpkg", "--compare-versions", earlier, "lt", later)

    def test_changed_and_added_sources_are_dirty_and_other_files_are_not(self):
        self.write("notes.txt", "")
        clean = version(self.tree)
        self.assertNotIn("dirty", clean)
        for name in ("storage/file", "frontend/added.c"):
            self.write(name, "changed")
            self.assertEqual(version(self.tree), clean + ".dirty")
            self.git("stash", "--quiet", "--include-untracked")

    def test_a_worktree_a_shallow_clone_and_an_archive_name_the_commit(self):
        self.git("worktree", "add", "--quiet", "--detach", "../worktree")
        self.git("clone", "--quiet", "--depth=1", "file://" + self.tree, "../shallow")
        self.git("archive", "--prefix=archive/", "--output=../archive.tar", "HEAD")
        self.commit("2028-01-01T00:00:00+0000")
        output("tar", "-C", self.tree, "-xmf", self.folder + "/archive.tar")  # inside a repository, which is at another commit
        self.assertEqual([version(f"{self.folder}/{name}") for name in ("worktree", "shallow", "tree/archive")],
                         [f"0.1.0+20270102.030405.{commits}.g{self.hash}" for commits in (2, 0, 0)])

    def test_a_bare_copy_is_told_the_version_or_says_that_it_does_not_know(self):
        shutil.rmtree(self.tree + "/.git")
        os.utime(self.tree + "/proto/file", (4102444800, 4102444800))
        self.assertEqual(version(self.tree), "0.1.0+21000101.000000.0.unknown")
        self.assertEqual(version(self.tree, SOURCE_DATE_EPOCH="1798859045"), "0.1.0+20270102.030405.0.unknown")
        self.assertEqual(version(self.tree, PB_VERSION=RELEASED[0]), RELEASED[0])
        refused = subprocess.run([f"{self.tree}/{SCRIPT}"], env=dict(CLEAN, PB_VERSION='1.0"'), capture_output=True, text=True)
        self.assertEqual((refused.returncode, refused.stdout), (2, ""))
        self.assertIn("is not RELEASE+DATE", refused.stderr)


class Number(unittest.TestCase):
    def setUp(self):
        with open(ROOT + "/CMakeLists.txt") as f:
            self.release = re.search(r"^project\(pillarbox VERSION (\S+)", f.read(), re.M)[1]

    def test_dpkg_and_helm_see_an_upgrade_of_the_releases_that_were_all_called_0_1_0(self):
        late = "0.1.0+21000101.000000.99999.gfffffff"  # The number decides, whatever the date.
        output("dpkg", "--compare-versions", version(ROOT, "package", late), "lt", version(ROOT, "package"))
        earlier, ours = ([int(n) for n in chart.split("+")[0].split(".")] for chart in (version(ROOT, "chart", late), version(ROOT, "chart")))
        self.assertLess(earlier, ours)

    def test_the_program_the_chart_and_the_manual_have_the_number_of_the_build(self):
        self.assertTrue(output(BUILD + "/program/pillarbox", "version").startswith(f"pillarbox {self.release}+"))
        with open(ROOT + "/deploy/kubernetes/chart/Chart.yaml") as f:
            self.assertIn(f"\nversion: {self.release}+checkout\n", f.read())
        with open(ROOT + "/deploy/docs/operating/upgrading.md") as f:
            self.assertRegex(f.read(), rf"\n\| {re.escape(self.release.rpartition('.')[0])}\b")


class Build(unittest.TestCase):
    def test_a_commit_changes_one_object_that_only_the_programs_link(self):
        users = output("ninja", "-C", BUILD, "-t", "query", "CMakeFiles/pb_version.dir/gen/version.c.o").partition("outputs:")[2].split()
        self.assertEqual(sorted(path for path in users if "pb_version" not in path), ["program/pillarbox", "program/pillarbox-ldap", "tests/program/pillarbox"])


class Programs(api.ApiCase):
    users = ("alice",)

    def test_operators_see_one_version(self):
        full = re.fullmatch(r"pillarbox (\d+\.\d+\.\d+\+\d{8}\.\d{6}\.\S+)", output(pillarbox.binary(), "version"))[1]
        self.assertEqual(output(pillarbox.binary() + "-ldap", "--version"), "pillarbox-ldap " + full)
        self.assertIn(f'pillarbox_build_info{{version="{full}"}} 1\n', self.server.get("/metrics")[1])
        self.assertEqual(json.loads(self.server.ctl("status", "--json").stdout)["version"], full)
        health = json.loads(self.server.ctl("health", "--json", check=False).stdout)
        self.assertEqual({process["version"] for process in health["processes"]}, {full})
        self.assertEqual(self.operator.get("/me")["version"], full)
        self.assertEqual([event["version"] for name in ("all.ready", "api.ready") for event in events(self.server, name)], [full, full])

    def test_clients_are_not_told_the_commit(self):
        release = output(pillarbox.binary(), "version").split()[1].partition("+")[0]
        self.assertEqual(self.wire_imap("alice").must("ID NIL"), [f'* ID ("name" "Pillarbox" "version" "{release}")'.encode()])
        self.assertEqual(self.api.document["info"]["version"], release)


if __name__ == "__main__":
    unittest.main()
