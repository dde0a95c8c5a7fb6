"""What helps in the first ten minutes: ctl's overview, suggestions for typos, and descriptions that stand alone."""
# Covers: deploy/admin/ctl deploy/config deploy/program

import json
import os
import re
import subprocess
import unittest

import case
import pillarbox

FRAGMENT = re.compile(r"(Of|That|Those|Their|Its|The same|As above)\b")


def run(*argv, **environment):
    return subprocess.run([pillarbox.binary(), *argv], env=dict(os.environ, **environment), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)


def descriptions(node):
    """Yields the descriptions of all properties and parameters of an OpenAPI document."""
    if isinstance(node, dict):
        members = node["properties"].values() if node.get("type") and "properties" in node else []
        for member in [*members, *([node] if "in" in node and "schema" in node else [])]:
            if "description" in member:
                yield member["description"]
        node = [value for key, value in node.items() if key not in ("example", "examples")]
    if isinstance(node, list):
        for child in node:
            yield from descriptions(child)


class Overview(unittest.TestCase):
    def test_ctl_alone_prints_one_screen_of_commands_that_exist(self):
        r = run("ctl")
        lines = r.stdout.splitlines()
        self.assertEqual(r.returncode, 0)
        self.assertLess(len(lines), 24)
        self.assertLessEqual(max(map(len, lines)), 80)
        tasks = re.findall(r"^  (?!pillarbox)([a-z]+(?: [a-z]+)?)", r.stdout, re.M)
        self.assertIn("user add", tasks)
        everything = run("ctl", "help").stdout
        self.assertGreater(everything.count("\n"), 400)
        for task in tasks:
            self.assertRegex(everything, rf"\n  {task}( [^a-z]|\n)")


class Typos(unittest.TestCase):
    def test_a_mistyped_command_option_or_key_gets_a_suggestion(self):
        for typed, meant in [("sotrage", "storage"), ("user add a@example.test", "pillarbox ctl user add"), ("config --confg x", "--config"),
                             ("setup example.test --usr a", "--user"), ("ctl usr add a@example.test", "user add"), ("ctl user ad", "user add"),
                             ("ctl add user", "user add"), ("ctl helth", "health"), ("ctl domian", "domain"), ("ctl --dta x user list", "--data"),
                             ("ctl user add a@example.test --qouta 1GiB", "--quota"), ("ctl user list --jsno", "--json"),
                             ("ctl user list --nod x", "--node"), ("config --set imap.lisen=x", "imap.listen"),
                             ("config --set smarthost=x", "relay.smarthost"), ("config --set tls.cert=x", "tls.certificate"), ("ctl hlep", "help"),
                             ("ctl user create a@example.test", "user add"), ("ctl useradd", "user add"), ("ctl queue stat", "queue status")]:
            r = run(*typed.split())
            self.assertIn(f"; did you mean '{meant}'?", r.stderr, typed)
            self.assertNotEqual(r.returncode, 0, typed)
        self.assertIn("did you mean 'user add'?", run("ctl", "help", "usr", "add").stderr)
        self.assertIn("did you mean 'PILLARBOX_HOSTNAME'?", run("config", PILLARBOX_HOSTNAEM="x").stderr)
        self.assertIn("separate --quota from its value", run("ctl", "user", "add", "a@example.test", "--quota=1GiB").stderr)

    def test_a_word_that_resembles_nothing_gets_none(self):
        harmless = ["ctl user recover", "ctl user move", "ctl node resume", "ctl queue dump", "ctl queue count", "ctl cluster info", "ctl restart"]
        for typed in ["frobnicate", "ctl frobnicate", "ctl user list --frobnicate", "config --set certificate=1", "ctl " + "x" * 5000, *harmless]:
            r = run(*typed.split())
            self.assertNotIn("did you mean", r.stderr, typed)
            self.assertNotEqual(r.returncode, 0, typed)

    def test_user_set_says_when_it_creates_a_user(self):
        server = pillarbox.Server(split=False)
        self.addCleanup(server.start().stop)
        server.add_domain()
        said = [server.ctl("user", "set", "alcie@example.test", "--disabled", "yes").stderr for _ in range(2)]
        self.assertEqual(said, ["created the user alcie@example.test, who did not exist\n", ""])


class Descriptions(unittest.TestCase):
    def check(self, texts, at_least):
        self.assertGreater(len(texts), at_least)
        self.assertEqual([text for text in texts if not re.match(r"[A-Z0-9`].*[.)]$", text.partition("\n")[0]) or FRAGMENT.match(text)], [])

    def test_each_field_of_the_api_is_described_by_a_sentence_of_its_own(self):
        self.check(set(descriptions(json.loads(run("openapi").stdout))), 600)


if __name__ == "__main__":
    case.main()
