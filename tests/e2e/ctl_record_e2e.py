#!/usr/bin/env python3
"""Every verb of ctl prints what the transcripts in tests/data/ctl have recorded, and ends with the same exit status.

    ctl_record_e2e.py                         with PB_RELEASE_BIN, else with PB_BIN
    PB_VERBS='queue|trace' ctl_record_e2e.py  these verbs with PB_BIN; transcripts without them are left out
    PB_RECORD=1 ctl_record_e2e.py             writes the transcripts anew instead of comparing them
"""
# Covers: deploy/admin/ctl deploy/admin/ctl/cmd deploy/admin/verbs/** tests/data/ctl

import concurrent.futures
import difflib
import os
import pathlib
import re
import subprocess
import unittest

import case
import pillarbox
from ctl_verbs import verb_of, verbs
from transcript import USAGE, Transcript, words_of

TRANSCRIPTS = sorted(pathlib.Path(pillarbox.ROOT, "tests", "data", "ctl").glob("*.txt"))
RELEASE = os.environ.get("PB_RELEASE_BIN") or pillarbox.binary()
CHOSEN = os.environ.get("PB_VERBS")
AT_A_TIME = 4  # transcripts wait for half of their time
VERBS = verbs()
HELP = subprocess.run([pillarbox.binary(), "ctl", "help"], capture_output=True, text=True, check=True, timeout=pillarbox.CTL_S).stdout
USAGES = {verb: f"{USAGE}{verb} {args}\n" + re.search(rf"(?m)^  {re.escape(f'{verb} {args}'.strip())}\n +(.*\n)", HELP)[1] for verb, args in VERBS.items()}


def without_node(words):
    return words[2:] if words[:1] in (["--data"], ["--node"]) else words


def is_chosen(words):
    return CHOSEN is not None and re.match(rf"(?:{CHOSEN})", " ".join(without_node(words))) is not None


def program_for(words):
    return pillarbox.binary() if is_chosen(words) else RELEASE


def commands_of(path):
    return [without_node(words_of(line[1:])) for line in path.read_text().split("\n") if line[:1] in ("$", "%")]


def options_of(verb):
    """Each option, and what follows it in the usage."""
    return dict(re.findall(r"(--[a-z0-9-]+)(?=(.*))", VERBS[verb]))


def differences(path):
    recorded = path.read_text().split("\n")
    played = Transcript(RELEASE, program_for, set(USAGES.values())).play(recorded)
    if os.environ.get("PB_RECORD") == "1":
        path.write_text("\n".join(played))
        return []
    return list(difflib.unified_diff(recorded, played, path.name, "printed", n=2, lineterm=""))


class Record(unittest.TestCase):
    def test_commands_print_what_is_recorded(self):
        paths = [path for path in TRANSCRIPTS if not CHOSEN or any(map(is_chosen, commands_of(path)))]
        self.assertTrue(paths)
        with concurrent.futures.ThreadPoolExecutor(AT_A_TIME) as pool:
            for path, playing in [(path, pool.submit(differences, path)) for path in paths]:
                with self.subTest(path.name):
                    if playing.result():
                        self.fail("\n" + "\n".join(playing.result()))

    def test_each_verb_is_recorded_with_each_of_its_options(self):
        commands = [words for path in TRANSCRIPTS for words in commands_of(path) if words]
        for verb in VERBS:
            used = {word for words in commands if verb_of(words, VERBS) == verb for word in words}
            wanted = {*verb.split(), *options_of(verb), *["--table"] * ("--json" in VERBS[verb])}
            self.assertEqual(wanted - used, set(), f"{verb}: tests/data/ctl has no command with these words")
            self.assertTrue("--json" in wanted or verb.split()[-1] not in ("list", "show", "status", "usage", "results"), verb)

    def test_wrong_options_are_refused_alike_by_all_verbs(self):
        for verb in (verb for verb in VERBS if not CHOSEN or is_chosen([verb])):
            wrong = [([option], "unknown option") for option in ("--nosuch", "-x", "--")]
            for option, rest in options_of(verb).items():
                value = ["1"] if re.match(r" \w", rest) else []
                wrong += [([option], "the option's value is missing")] * len(value)
                wrong += [([option, *value] * 2, "the option is given twice")] * (re.match(r"([^][|]|\|(?! ))*\]\.\.\.", rest) is None)
            wrong += [(["--json"], "unknown option")] * ("--json" not in VERBS[verb])
            for words, problem in wrong:
                r = subprocess.run([program_for(verb.split()), "ctl", *verb.split(), *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                   timeout=pillarbox.CTL_S)
                self.assertEqual((r.returncode, r.stdout, r.stderr), (2, "", f"pillarbox ctl: {verb}: {words[0]}: {problem}\n{USAGES[verb]}"))


if __name__ == "__main__":
    case.main()
