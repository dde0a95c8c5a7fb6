#!/usr/bin/env python3
"""The site that deploy/scripts/site.sh makes: it has all that the program has, stands alone, and is not made of pages with dead links."""
# Covers: deploy/site/** deploy/program/manual

import html
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import case
import pillarbox
from ctl_verbs import verbs

ROOT = pathlib.Path(pillarbox.ROOT)


def printed(*argv):
    return subprocess.run([pillarbox.binary(), *argv], stdout=subprocess.PIPE, text=True, check=True).stdout


def build(root, folder):
    return subprocess.run([root / "deploy/scripts/site.sh", "--program", pillarbox.binary(), folder], capture_output=True, text=True)


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        made = build(ROOT, cls.folder)
        assert made.returncode == 0, made.stderr
        cls.pages = {path: path.read_text() for path in cls.folder.rglob("*.html")}

    def page(self, name):
        return self.pages[self.folder / "operating" / f"{name}.html"]

    def entries(self, name):
        return sorted(html.unescape(entry) for entry in re.findall(r"<dt .*?<code>(.*?)</code>", self.page(name)))

    def test_each_key_is_on_its_page(self):
        self.assertEqual(self.entries("keys"), sorted(re.findall(r"^([^#\s]+):", printed("config"), re.M)))

    def test_each_command_is_on_its_page(self):
        own = ["pillarbox " + name for name in re.findall(r"^  ([\w-]+)", printed("help"), re.M)]
        self.assertEqual(self.entries("commands"), sorted(own + ["ctl " + verb for verb in verbs()]))
        self.assertRegex(self.page("commands"), r'(?s)<dt id="ctl-user-add">(?:(?!<dt).)*<li><code>--quota BYTES</code> \w')

    def test_the_help_has_the_groups_of_the_menu(self):
        groups = re.findall(r"^## (.*)", (ROOT / "deploy/docs/OPERATING.md").read_text(), re.M)
        self.assertEqual(re.findall(r"^(\w.*):$", printed("ctl", "help"), re.M) + ["Reference", "Design"], groups)
        self.assertLessEqual(set(groups), set(re.findall(r"<summary>(.*?)</summary>", self.page("install"))))

    def test_each_route_is_on_its_page(self):
        paths = json.loads(printed("openapi"))["paths"]
        self.assertEqual(self.entries("routes"), sorted(f"{method.upper()} {path}" for path in paths for method in paths[path]))

    def test_each_metric_that_the_program_names_is_on_its_page(self):
        """One that is missing lacks METRIC_LIST (proto/base/metrics.h)."""
        strings = set(re.findall(rb"(pillarbox_[a-z0-9_]+)\0", pathlib.Path(pillarbox.binary()).read_bytes()))
        strings.remove(b"pillarbox_rules")  # This is a column of `account export`.
        self.assertEqual({name for name in self.entries("metrics") if name.startswith("pillarbox_")}, {name.decode() for name in strings})
        self.assertIn("Counter. Label <code>role</code>: <code>lmtp</code>, <code>smtp</code>, <code>submission</code>.", self.page("metrics"))

    def test_nothing_is_loaded_from_elsewhere_and_each_link_leads_somewhere(self):
        anchors = {path: set(re.findall(r' id="([^"]*)"', text)) | {""} for path, text in self.pages.items()}
        links = {(path.parent, tag, url if url[0] != "#" else path.name + url)
                 for path, text in self.pages.items() for tag, url in re.findall(r'<(\w+)[^>]* (?:src|href)="([^"]*)"', text)}
        for folder, tag, url in links:
            if tag != "a" or not url.startswith("https://"):
                name, _, anchor = url.partition("#")
                target = (folder / name).resolve()
                self.assertTrue(target.is_file() and target.is_relative_to(self.folder.resolve()), url)
                self.assertIn(anchor, anchors.get(target, {""}), url)
        for name in ("site.css", "search.js"):
            self.assertNotRegex((self.folder / name).read_text(), r"https?:|url\(|@import|fetch\(")

    def test_a_folder_with_other_files_is_left_alone(self):
        (self.folder / "other").mkdir()
        (self.folder / "other/mine").touch()
        self.assertEqual(build(ROOT, self.folder / "other").returncode, 2)
        self.assertTrue((self.folder / "other/mine").exists())

    def test_the_build_fails_on_dead_links_and_on_what_has_no_place(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("scripts", "site", "console"):
            shutil.copytree(ROOT / "deploy" / folder, root / "deploy" / folder)
        (root / "deploy/docs/operating").mkdir(parents=True)
        for name, text in {"OPERATING.md": "# A\n\n[a](#nowhere) [b](gone.md) [c](../../gone.c)\n", "operating/commands.md": "# B\n",
                           "operating/metrics.md": "# C\n\nNames: `pillarbox_s*`, `gone_*`\n"}.items():
            (root / "deploy/docs" / name).write_text(text)
        made = build(root, root / "site")
        self.assertEqual(made.returncode, 1)
        for words in ("has no heading #nowhere", "there is no gone.md", "there is no gone.c", "`ctl user add` needs a .group", "matches pillarbox_fibers",
                      "no metric matches gone_*"):
            self.assertIn(words, " ".join(made.stderr.split()))


if __name__ == "__main__":
    if subprocess.run(["/usr/bin/python3", "-c", "import mkdocs, cmarkgfm"]).returncode != 0:
        print("skipped: mkdocs is not installed")
        sys.exit(pillarbox.SKIP)
    case.main()
