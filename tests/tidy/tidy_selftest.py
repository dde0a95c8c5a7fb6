#!/usr/bin/env python3
"""Shows that every rule of tidy can fail: a small tree in a temporary folder, sound, then broken in one place at a time."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

import circles
import covers
import documented
import measures
import origins
import rules
import schema
import sizes
import tools
import words
from tree import Tree

SOUND = {
    "proto/base/mem.c": '#include "proto/base/mem.h"\n\n#include <stdlib.h>\n\nvoid *mem_new(unsigned long n)\n{\n'
                        '    return malloc(n);\n}\n',
    "proto/base/mem.h": "#pragma once\nvoid *mem_new(unsigned long n);\n",
    "storage/kv/kv_lmdb.c": '#include <lmdb.h>\n#include "proto/base/mem.h"\n',
    "frontend/net/tls_load.c": "#include <openssl/ssl.h>\n",
    "proto/rpc/tls/tls.c": "#include <openssl/ssl.h>\n",
    "frontend/imap/cmd/noop.c": '#include "frontend/auth/auth.h"\n\nIMAP_CMD(noop) = {\n    .name = "NOOP",\n};\n',
    "frontend/imap/cmd/idle.c": "const struct imap_cmd imap_cmd_idle = {0};\n",
    "frontend/imap/CMakeLists.txt": "pb_table(pb_imap frontend/imap/cmd imap_cmd imap_cmd)\n",
    "deploy/program/main.c": '/* strcpy( in a comment */\nconst char *text = "malloc(1)";\n',
    "proto/base/log.h": "#pragma once\n#define log_info(event, ...) LOG_AT(1, event, __VA_ARGS__)\n"
                        "#define log_warn(event, ...) LOG_AT(2, event, __VA_ARGS__)\n",
    "proto/rpc/transport/refusal.c": 'void refuse(int n, const char *event)\n{\n    log_warn(event, "refused");\n}\n',
    "storage/store.c": 'void f(int up)\n{\n    refuse(up, "rpc.refused");\n'
                       '    log_info(up ? "peer.up" : "peer.down", "not.this");\n    struct line l = {.event = "smtp.message"};\n}\n',
    documented.EVENTS: "| event | level |\n|---|---|\n| `rpc.refused` | warn |\n| `peer.up` | info |\n| `peer.down` | info |\n"
                       "| `smtp.message` | info |\n",
    "tests/unit/x_test.cc": '#include "storage/kv/kv_lmdb.h"\n',
}


def guarded(text):
    return f"#pragma once\n{text}"


def function_of(lines):
    return "int long_one(int a)\n{\n" + "    a++;\n" * (lines - 2) + "}\n"


class Case(unittest.TestCase):
    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="pb-tidy-")
        self.addCleanup(shutil.rmtree, self.root)
        for path, text in SOUND.items():
            self.put(path, text)

    def put(self, path, text):
        full = os.path.join(self.root, path)
        os.makedirs(os.path.dirname(full), exist_ok=True)
        with open(full, "w") as f:
            f.write(text)

    def found(self, rule, *a):
        return list(rule(Tree(self.root), *a))

    def fails(self, rule, path, text, wanted, *a):
        self.put(path, text)
        problems = self.found(rule, *a)
        self.assertEqual(len(problems), 1, problems)
        self.assertIn(wanted, problems[0])
        self.assertIn(path, problems[0])


class Rules(Case):
    def test_a_sound_tree_has_no_problems(self):
        for rule in rules.ALL + circles.ALL + documented.ALL + origins.ALL + schema.ALL + words.ALL + [sizes.sizes, sizes.folders]:
            self.assertEqual(self.found(rule), [], rule.__name__)

    def test_a_header_of_the_core_explains_its_module(self):
        head = "/* Stores rows.\n *\n * Guarantees: A commit is durable.\n *\n * Threads: Any."
        self.fails(documented.modules, "storage/kv/a.h", head + " */\n/* A row.\n *\n * Failures: None. */\n", 'no paragraph "Failures:"')
        self.put("storage/kv/a.h", head + "\n *\n * Failures: None. */\n")
        self.assertEqual(self.found(documented.modules), [])

    def test_tests_share_one_polling_helper(self):
        self.fails(rules.polling, "tests/e2e/a.py", "class A:\n    def until(self, condition): ...", "use eventually")

    def test_an_error_is_created_only_with_its_origin(self):
        for code in ("return ERR_CORRUPT;", "e = ERR_IO;", "return e == ERR_IO ? OK : ERR_PROTOCOL;", 'EXPLAIN(why,\n ERR_IO, "x");'):
            self.fails(origins.marked, "storage/a.c", code, "write ERR_HERE(")
        self.put("storage/a.c", "case ERR_IO: return e !=\n ERR_PROTOCOL ? ERR_HERE(ERR_CORRUPT) : ERR_INVAL; /* ERR_IO */")
        self.assertEqual(self.found(origins.marked), [])

    def test_every_edge_of_the_architecture_is_enforced(self):
        for path, target in [("proto/base/a.c", "proto/rpc/client.h"), ("proto/base/a.c", "storage/kv/kv_lmdb.h"),
                             ("replication/a.c", "storage/kv/kv_lmdb.h"), ("storage/a.c", "frontend/net/conn.h"),
                             ("replication/log/a.c", "replication/raft/raft_driver.h"), ("replication/raft/a.c", "replication/group/group.h"),
                             ("replication/group/a.c", "replication/copy/copy.h"), ("replication/copy/a.c", "replication/volume.h"),
                             ("replication/reads/a.c", "replication/volume_run.h"), ("replication/volume_a.c", "replication/reads/reads.h"),
                             ("storage/kv/a.c", "storage/node/node.h"),
                             ("storage/node/cluster/a.c", "storage/node/writer/writer.h"),
                             ("storage/node/writer/a.c", "storage/node/requests/readers.h"),
                             ("storage/node/requests/a.c", "storage/node/jobs/maintenance/maintenance.h"), ("frontend/net/a.c", "frontend/auth/auth.h"),
                             ("frontend/backend/a.c", "frontend/imap/imap.h"), ("frontend/imap/cmd/noop.c", "frontend/smtp/smtp.h"),
                             ("frontend/pop3/a.c", "frontend/imap/imap.h"), ("frontend/smtp/a.c", "storage/node/node.h"),
                             ("frontend/health/a.c", "frontend/imap/imap.h"), ("frontend/a.c", "replication/volume.h"),
                             ("frontend/a.c", "deploy/config/config.h")]:
            with self.subTest(path=path, target=target):
                kept = SOUND.get(path, "")
                self.fails(rules.edges, path, f'{kept}#include "{target}"\n', "may not include")
                self.put(path, kept)

    def test_an_internal_header_of_another_folder_is_found(self):
        self.fails(rules.edges, "frontend/auth/a.c", '#include "frontend/backend/backend_internal.h"\n', "private to its folder")

    def test_an_include_that_is_not_a_path_from_the_root_is_found(self):
        self.fails(rules.edges, "storage/a.c", '#include "node.h"\n', "not a path from the root")

    def test_every_third_party_header_has_its_owner(self):
        for header in ["nng/nng.h", "lmdb.h", "raft.h", "raft/uv.h", "liburing.h", "openssl/sha.h", "yaml.h", "argon2.h",
                       "crypt.h", "utf8proc.h", "iconv.h", "idn2.h"]:
            with self.subTest(header=header):
                self.fails(rules.owners, "frontend/pop3/a.c", f"#include <{header}>\n", "belongs to")

    def test_openssl_outside_of_the_tls_files_of_net_and_rpc_is_found(self):
        for path in ["frontend/net/conn.c", "proto/rpc/transport/stream.c"]:
            with self.subTest(path=path):
                self.fails(rules.owners, path, "#include <openssl/ssl.h>\n", "belongs to")
                self.put(path, "")

    def test_every_banned_call_is_found(self):
        for name in ["sprintf", "vsprintf", "strcpy", "strcat", "gets", "strtok", "strtok_r", "atoi", "atol", "atof", "malloc",
                     "calloc", "realloc", "free", "strdup", "clock_gettime", "gettimeofday", "time", "pthread_create", "gmtime_r",
                     "timegm", "strftime", "strptime", "isxdigit", "backend_clock_ahead_ms", "now_ms", "relay_now_s"]:
            with self.subTest(name=name):
                self.fails(rules.banned, "storage/a.c", f"int x = {name}(0);\n", name)

    def test_a_verb_that_knows_the_process_or_its_caller_is_found(self):
        path = "deploy/admin/verbs/cmd/a.c"
        for code in ["int f(char **argv);", "fflush(stdout);", 'printf("x");', 'fd = open(name, 0);', "file_read(name, b, why);",
                     'getenv("HOME");', "exit(1);", "static int runs;", "    static char none[] = {0};"]:
            with self.subTest(code=code):
                self.fails(rules.verbs, path, code + "\n", "a verb")
        self.fails(rules.edges, path, '#include "deploy/admin/ctl/ctl.h"\n', "may not include")
        self.put(path, 'static const int n = 1;\nstatic int f(void);\nsnprintf(b, n, "stdin"); sink->open(v); /* argv */\n')
        self.put("deploy/admin/ctl/a.c", 'printf("x");\n')
        self.assertEqual(self.found(rules.verbs), [])

    def test_a_folder_of_the_verbs_includes_only_lower_layers(self):
        for folder, other in [("directory", "verb.h"), ("users", "tenants/a.h"), ("aliases", "accounts/a.h"), ("unlisted", "users/a.h")]:
            with self.subTest(folder=folder):
                self.fails(rules.edges, f"{rules.VERBS}{folder}/a.c", f'#include "{rules.VERBS}{other}"\n', "may not include")
                self.put(f"{rules.VERBS}{folder}/a.c", "")

    def test_mail_that_is_signed_or_queued_outside_of_frontend_mail_is_found(self):
        for call in ["srs_forward", "dkim_message_sign", "send_limits_begin"]:
            with self.subTest(call=call):
                self.fails(rules.banned, "frontend/smtp/a.c", f"int x = {call}(0);\n", "only frontend/mail")
        for code in ["pb__queue_parcel__init(p);", "m = PB__QUEUE_MAIL__INIT;", "Pb__QueueMessage copy = *m;", "sizeof(Pb__QueueRcpt)"]:
            with self.subTest(code=code):
                self.fails(rules.queue_rows, "frontend/smtp/a.c", code + "\n", "makes a row of the queue")
        self.put("frontend/smtp/a.c", "const Pb__QueueMessage *m;\n")
        self.put("frontend/mail/a.c", "Pb__QueueMail mail = PB__QUEUE_MAIL__INIT;\n")
        self.assertEqual(self.found(rules.queue_rows), [])

    def test_an_address_that_is_taken_apart_by_hand_is_found(self):
        for code in ["strrchr(a, '@')", "slice_find(slice_str(a), '@')", 'strcspn(a, "@")', "memrchr(a.p, '@', a.n)", "a.p[at - 1] != '@'",
                     'strchr("()<>[]:;@", c)']:
            with self.subTest(code=code):
                self.fails(rules.addresses, "frontend/smtp/a.c", f"x = {code};\n", "mail_address.h")
        self.put("frontend/smtp/a.c", "x = strchr(a, '+');\nbuf_append_u8(out, '@');\n")
        self.put("proto/message/a.c", "x = strrchr(a, '@');\n")
        self.assertEqual(self.found(rules.addresses), [])

    def test_a_thread_that_is_not_in_the_table_is_found_and_so_is_a_row_without_a_thread(self):
        self.fails(documented.threads, "storage/a.c", 'job_start(&j, "pb-new", run, j);\n', "pb-new is missing")
        self.put(documented.THREADS, "| `pb-new` | works |\n")
        self.assertEqual(self.found(documented.threads), [])
        self.fails(documented.threads, documented.THREADS, "| `pb-new`, `pb-old` |", "there is no thread pb-old")

    def test_hex_digits_and_dates_by_hand_are_found(self):
        for code, owner in [('"0123456789ABCDEF"[v]', "hex"), ("c <= 'f'", "hex"), ("c - 'A' + 10", "hex"), ("era * 146097", "calendar"),
                            ("y % 400", "calendar"), ("{31, 28, 31}", "calendar"), ('{"Jan", "Feb"}', "calendar"), ('"JanFebMar"', "calendar"),
                            ('{"Sun", "Mon"}', "calendar"), ('"%04u-%02u-%02u"', "calendar"), ('"%02d:%02d:%02d"', "calendar")]:
            with self.subTest(code=code):
                self.fails(rules.hand_made, "frontend/smtp/a.c", f"x = {code};\n", f"proto/base/{owner}.h")
        self.put("frontend/smtp/a.c", 'x = "%016x"; /* cluster 0123456789abcdef */\n')
        self.put("proto/base/hex.c", 'x = "0123456789abcdef";\n')
        self.assertEqual(self.found(rules.hand_made), [])

    def test_members_and_longer_names_are_not_banned_calls(self):
        self.put("storage/a.c", "void f(void)\n{\n    o->free(1);\n    o.time(1);\n    page_free(2);\n    lead_time(3);\n}\n")
        self.assertEqual(self.found(rules.banned), [])

    def test_a_sessions_log_line_without_its_client_is_found(self):
        self.fails(documented.addresses, "frontend/pop3/a.c", 'log_info("a.b", "x", LOG_STR("ip", ip));\nlog_warn("a.c", "ip");\n', "a.c:2:")

    def test_a_wrong_guard_is_found(self):
        self.fails(rules.guards, "storage/x.h", "#ifndef X_H\n#define X_H\n#endif\n", "#pragma once")

    def test_every_word_for_unfinished_work_is_found(self):
        for word in ["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"]:
            with self.subTest(word=word):
                self.fails(rules.unfinished, "proto/README.md", f"later: {word} write this\n", word)

    def test_paths_of_a_machine_and_registry_hosts_are_found(self):
        for text in ["/wo" + "rk/", "/ro" + "ot/", "registry." + "npmjs", "pypi." + "org", "docker." + "io"]:
            with self.subTest(text=text):
                self.fails(rules.machine, "deploy/x.sh", f"see {text}x/y\n", text)

    def test_a_command_file_without_its_descriptor_is_found(self):
        self.fails(rules.tables, "frontend/imap/cmd/stray.c", "IMAP_CMD(noop) = {0};\n", "imap_cmd_stray")

    def test_a_table_without_files_is_found(self):
        self.fails(rules.tables, "frontend/pop3/CMakeLists.txt", "pb_table(pb_pop3 frontend/pop3/cmd pop3_cmd pop3_cmd)\n",
                   "no files")

    def test_an_event_that_is_not_in_the_table_is_found_however_it_is_logged(self):
        for text in ['log_info("x.new", "text");', 'log_info(a(1, 2) ? "peer.up" : "x.new", "text");', 'refuse(f(1, 2), "x.new");',
                     'l->event = "x.new";']:
            with self.subTest(text=text):
                self.fails(documented.events, "frontend/a.c", f"void f(void)\n{{\n    {text}\n}}\n", "x.new is missing")

    def test_an_event_of_the_table_that_nothing_logs_or_at_another_level_is_found(self):
        table = SOUND[documented.EVENTS]
        self.fails(documented.events, documented.EVENTS, table + "| `x.gone` | info |\n", "nothing logs x.gone")
        self.fails(documented.events, documented.EVENTS, table.replace("`peer.up` | info", "`peer.up` | warn"), "is logged as info")

    def test_a_link_that_leads_nowhere_is_found(self):
        self.put("proto/README.md", "# How it is, now\n[here](#how-it-is-now) [there](base/) [web](https://example.test/x)\n")
        self.assertEqual(self.found(documented.links), [])
        self.fails(documented.links, "README.md", "[a](proto/GONE.md)\n", "there is no proto/GONE.md")
        self.fails(documented.links, "README.md", "[a](proto/README.md#how-it-was)\n", "no heading #how-it-was")

    def test_a_path_to_nothing_is_found_in_pages_and_comments(self):
        self.put("proto/README.md", "`storage/kv/`, storage/kv/kv_*.c, build/proto/x.c and proto/base/mem.\n")
        self.assertEqual(self.found(documented.paths), [])
        self.fails(documented.paths, "README.md", "`storage/kv/gone.c`\n", "there is no storage/kv/gone.c")
        self.put("README.md", "")
        self.fails(documented.paths, "frontend/a.c", "/* As storage/gone/ does. */\n", "there is no storage/gone")

    def test_a_file_of_more_than_1000_lines_is_found(self):
        self.fails(sizes.sizes, "storage/big.c", "int x;\n" * 1001, "the limit is 1000")

    def test_a_function_of_more_than_70_lines_is_found(self):
        self.put("storage/long.c", function_of(70))
        self.assertEqual(self.found(sizes.sizes), [])
        self.fails(sizes.sizes, "storage/long.c", function_of(71), "the limit is 70")

    def test_the_baseline_may_neither_grow_nor_be_stale(self):
        self.put(sizes.BASELINE, "# comment\nfunction-lines storage/long.c:long_one 80\n")
        self.put("storage/long.c", function_of(80))
        self.assertEqual(self.found(sizes.sizes), [])
        self.fails(sizes.sizes, "storage/long.c", function_of(81), "grew")
        self.fails(sizes.sizes, "storage/long.c", function_of(79), "lower its entry")
        self.fails(sizes.sizes, "storage/long.c", function_of(10), "remove its entry")


class Words(Case):
    def test_a_retired_word_is_found_wherever_it_stands(self):
        for path, text, wanted in [("storage/a.c", "int x;\nstruct memo_item *p;\n", 'a.c:2: "memo": say cache'),
                                   ("storage/a.c", "#define DNS_LISTS_MAX 8\n", "say DNSBL"),
                                   ("storage/a.c", "/* It commits at the home shard. */\n", "say commit shard"),
                                   ("storage/a.c", 'const char *event = "filter.judged";\n', '"judged"'),
                                   ("tests/unit/a_test.cc", "TEST(Smtp, TheFateIsLogged)\n", '"Fate"'),
                                   ("deploy/docs/a.md", "Straße İ. Mend what the reply says.\n", '"Mend": say fix'),
                                   ("storage/chores.c", "", 'its name has "chores"')]:
            with self.subTest(text):
                self.fails(words.retired, path, text, wanted)
            os.remove(os.path.join(self.root, path))

    def test_longer_words_and_frozen_names_pass(self):
        self.put("storage/a.c", '/* We recommend less MEMORY_BYTES, by standing for election. */\nconst char *e = "smtp.judged", *t = "a\\teach";\n')
        self.put("deploy/docs/GLOSSARY.md", "| `lessons`, `judged` | what the filters have seen |\n")
        self.assertEqual(self.found(words.retired), [])

    def test_a_page_may_only_quote_a_dropped_meaning(self):
        self.put("deploy/docs/a.md", "It prints `a new base is taken`.\n\n    ctl console link\n\nHeld mail waits.\n")
        self.assertEqual(self.found(words.meanings), [])
        self.fails(words.meanings, "deploy/docs/a.md", "    code\nIt takes a new base.\n", ':2: "new base": say full backup')
        self.fails(words.meanings, "deploy/docs/a.md", "The account is remote or held.\n", "say freeze")

    def test_a_frozen_name_does_not_excuse_its_line(self):
        self.fails(words.retired, "deploy/docs/a.md", "The teacher logs `smtp.judged`.\n", '"teacher"')


class Schema(Case):
    PATH = "proto/schema/a.proto"
    HEAD = 'syntax = "proto3";\npackage pb;\n'

    def test_a_comment_may_stand_above_or_behind(self):
        self.put(self.PATH, self.HEAD + "// A request.\nmessage A {\n  bool a = 1; // One; two {.\n  // Three.\n  bool b = 2;\n}\n// Empty.\nmessage B {}\n")
        self.assertEqual(self.found(schema.explained), [])

    def test_declarations_share_no_line(self):
        for text in ["// A.\nmessage A { bool a = 1; }\n", "// A.\nenum A {\n  B = 0; C = 1; // Both.\n}\n"]:
            self.fails(schema.explained, self.PATH, self.HEAD + text, "2 declarations on one line")

    def test_every_declaration_needs_its_own_comment(self):
        for text in ["message A {}\n", "// ---- Part ----\nenum A {\n  B = 0; // B.\n}\n", "// A.\n\nmessage A {}\n",
                     "// A.\nmessage A {\n  bool a = 1; // A.\n  bool b = 2;\n}\n", "// A.\nenum A {\n  B = 0; //\n}\n"]:
            self.fails(schema.explained, self.PATH, self.HEAD + text, "without a comment")


class Covers(Case):
    SUITE = "tests/e2e/all_e2e.py"

    def setUp(self):
        super().setUp()
        self.names = "# Covers: proto/base proto/rpc/** storage storage/kv\n# Covers: frontend/net frontend/imap/** deploy/program\n"
        self.put(self.SUITE, self.names)
        self.assertEqual(self.found(covers.covered), [])

    def test_a_folder_that_no_suite_names_is_found_also_below_a_named_one(self):
        for path in ("frontend/imap/sort/a.c", "storage/pages/README.md", "deploy/docs/picture.png"):
            self.put(path, "")
        self.assertEqual(self.found(covers.covered), [])
        for path in ("storage/kv/more/a.c", "frontend/imap4/a.c"):
            self.put(path, "")
        self.assertEqual([problem.split(":")[0] for problem in self.found(covers.covered)], ["frontend/imap4", "storage/kv/more"])

    def test_a_name_that_is_no_folder_is_found(self):
        for name in ("frontend/gone", "frontend/gone/**", "frontend", "storage/store.c"):
            self.fails(covers.covered, self.SUITE, f"{self.names}# Covers: {name}\n", f"names {name},")

    def test_a_suite_that_names_nothing_is_found(self):
        self.fails(covers.covered, "tests/e2e/new_e2e.py", "", "names no folder")
        self.put("tests/e2e/new_e2e.py", self.names)
        self.put("tests/cluster/nodes_rig.py", "")
        for row in ("pb_cluster(nodes_new 300)\n", "pb_cluster(nodes_new_all 300 LONG RUN nodes_new.py all)\n"):
            self.put(covers.CLUSTER_LIST, row)
            self.fails(covers.covered, "tests/cluster/nodes_new.py", "", "names no folder")

    def test_a_class_that_no_row_names_is_found(self):
        script = "class Base:\n    def test_a(self): ...\nclass One(Base): ...\nclass Two:\n    def test_b(self): ...\n"
        self.put(covers.E2E_LIST, "pb_e2e(new new ARGS One)\n")
        self.fails(covers.listed, "tests/e2e/new_e2e.py", script, "nothing runs Two.test_b")
        for more in ("pb_e2e(new_more new LONG ARGS Two)\n", "pb_e2e(new_all new LONG)\n"):
            self.put(covers.E2E_LIST, "pb_e2e(new new ARGS One)\n" + more)
            self.assertEqual(self.found(covers.listed), [])


class Circles(Case):
    def setUp(self):
        super().setUp()
        self.put("frontend/x.h", "void a(void);\nvoid b(void);\nvoid c(void);\n#define DO_A() \\\n    a()\n"
                                 "static inline void do_a(void)\n{\n    DO_A();\n}\n")
        for name, body in [("a", "b();"), ("b", "c();"), ("c", "")]:
            self.put(f"frontend/{name}.c", self.defining(name, body))

    @staticmethod
    def defining(name, body):
        return f'#include "frontend/x.h"\nvoid {name}(void)\n{{\n    {body}\n}}\n'

    def test_a_circle_of_calls_is_found_however_the_function_is_used(self):
        self.assertEqual(self.found(circles.calls), [])
        for body in ["a();", "spawn(a);", "struct ops o = {.run = a};", "DO_A();", "do_a();"]:
            with self.subTest(body=body):
                self.put("frontend/c.c", self.defining("c", body))
                self.assertEqual(self.found(circles.calls),
                                 ["frontend/a.c:1: is in a circle of calls: a.c uses b of b.c, b.c uses c of c.c, c.c uses a of a.c"])

    def test_members_tags_texts_and_undeclared_names_are_no_calls(self):
        for text in [self.defining("c", 'struct a *p = o.a; p->a("a()"); /* a() */'), "void c(void)\n{\n    int a;\n}\n"]:
            self.put("frontend/c.c", text)
            self.assertEqual(self.found(circles.calls), [])

    def test_an_accepted_circle_may_neither_grow_nor_be_stale(self):
        allowed = [("frontend", "a b", "a reason")]
        self.assertIn("correct ALLOWED", self.found(circles.calls, allowed)[0])
        self.put("frontend/b.c", self.defining("b", "a(); c();"))
        self.assertEqual(self.found(circles.calls, allowed), [])
        self.put("frontend/c.c", self.defining("c", "a();"))
        self.assertIn("is in a circle", self.found(circles.calls, allowed)[0])

    def test_headers_that_include_each_other_are_found_in_any_folder(self):
        self.put("proto/b.h", '#include "proto/a.h"\n')
        self.fails(circles.includes, "proto/a.h", '#include "proto/b.h"\n', "proto/a.h, proto/b.h")

    def test_folders_that_include_each_other_are_found_though_their_files_do_not(self):
        self.put("storage/a/low.h", "")
        self.put("storage/b/middle.h", '#include "storage/a/low.h"\n')
        self.assertEqual(self.found(circles.folders), [])
        self.put("storage/a/high.c", '#include "storage/b/middle.h"\n')
        self.assertEqual(self.found(circles.folders), ["storage/a: is in a circle of folders: storage/a, storage/b"])

    def test_a_large_folder_needs_a_reason_unless_it_is_a_table(self):
        for i in range(sizes.FOLDER_FILES_MAX + 1):
            self.assertEqual(self.found(sizes.folders), [])
            self.put(f"storage/a/{i}.c", "")
            self.put(f"storage/a/cmd/{i}.c", "")
        self.assertEqual([problem.split(";")[0] for problem in self.found(sizes.folders)], ["storage/a: has 45 files"])
        self.put("storage/a/README.md", "This is one folder because each file has one kind of row.\n")
        self.assertEqual(self.found(sizes.folders), [])

    def test_in_a_layered_folder_a_source_counts_with_its_header(self):
        self.put("storage/b.c", '#include "storage/a.h"\n')
        self.put("storage/a.h", '#include "storage/b.h"\n')
        self.assertEqual(self.found(circles.includes), [])
        self.put("frontend/relay/b.c", '#include "frontend/relay/a.h"\n')
        self.fails(circles.includes, "frontend/relay/a.h", '#include "frontend/relay/b.h"\n', "frontend/relay/b.h")


class Measures(Case):
    def setUp(self):
        super().setUp()
        self.put("storage/many.c", "int x;\n" * 1000)

    def values(self):
        return measures.held(measures.read(Tree(self.root)))

    def run_with(self, *, ternaries):
        """The exit status and what is printed when the baseline is right but for the ternaries of storage."""
        entries = {key: measures.entry_for(value) for key, value in self.values().items()} | {"ternaries storage": ternaries}
        self.put(measures.BASELINE, "# comment\n" + "".join(f"{key} {n}\n" for key, n in entries.items()))
        r = subprocess.run([sys.executable, measures.__file__, "--root", self.root], stdout=subprocess.PIPE, text=True)
        return r.returncode, r.stdout

    def test_only_code_is_counted(self):
        before = self.values()
        self.put("storage/many.c", "int x; // a ? b : c, err == OK, goto\n" + "int x;\n" * 998 + 'char *s = "a ? b : c; err != OK";\n')
        self.assertEqual(self.values(), before)

    def test_a_tested_error_is_counted_and_the_result_of_a_call_is_not(self):
        before = self.values()["error-tests storage"]
        self.put("storage/many.c", "int x;\n" * 998 + "int y = err == OK || r->err != OK;\nint z = f(x) == OK;\n")
        self.assertAlmostEqual(self.values()["error-tests storage"] - before, 2, delta=0.1)

    def test_a_statement_inside_two_others_is_nested(self):
        two = "static int f(int a)\n{\n    while (a) {\n        if (a) {\n%s        }\n    }\n}\n"
        self.assertEqual([f.depth for f in measures.functions(two % "            g((struct x){.a = {1}});\n")], [2])
        self.assertEqual([f.depth for f in measures.functions(two % "            do {\n            } while (a);\n")], [3])

    def test_static_names_are_shared_within_an_area_only(self):
        for path in ["storage/a.c", "frontend/a.c"]:
            self.put(path, "static int look(int a)\n{\n}\n")
        self.assertEqual(self.values()["shared-names"], 0)
        self.put("storage/b.c", "static int look(int a)\n{\n}\n")
        self.assertAlmostEqual(self.values()["shared-names"], 200 / 3)

    def test_a_number_above_the_baseline_fails_and_one_below_says_how_to_lower_it(self):
        self.put("storage/many.c", "int x;\n" * 995 + "int x = a ? b : c;\n" * 5)
        status, text = self.run_with(ternaries=5)
        self.assertEqual(status, 1, text)
        self.assertRegex(text, r"ternaries storage is \d\.\d, the baseline has 5")
        status, text = self.run_with(ternaries=9)
        self.assertEqual(status, 0, text)
        self.assertIn("'ternaries storage 7' can replace 'ternaries storage 9'", text)

    def test_one_ternary_more_passes_with_the_entry_that_the_script_proposes(self):
        self.put("storage/many.c", "int x;\n" * 1994 + "int x = a ? b : c;\n" * 6)
        proposed = measures.entry_for(self.values()["ternaries storage"])
        self.put("storage/many.c", "int x;\n" * 1993 + "int x = a ? b : c;\n" * 7)
        self.assertEqual(self.run_with(ternaries=proposed)[0], 0)

    def test_an_entry_that_is_missing_or_measures_nothing_is_found(self):
        values = self.values()
        entries = {key: measures.entry_for(value) for key, value in values.items()}
        self.assertEqual(measures.problems(values, entries), [])
        del entries["goto"]
        self.assertIn("no entry for goto", measures.problems(values, entries)[0])
        self.assertIn("remove its entry", measures.problems(values, entries | {"goto": 0, "gone": 1})[0])


class Tools(Case):
    def test_a_file_that_is_not_formatted_is_found(self):
        try:
            tools.formatter()
        except tools.Unavailable as e:
            self.skipTest(str(e))
        self.put(".clang-format", "BasedOnStyle: LLVM\nSortIncludes: false\n")
        for path in [p for p in SOUND if p.endswith((".c", ".h", ".cc"))]:
            os.remove(os.path.join(self.root, path))
        self.put("storage/a.c", "int x;\n")
        self.assertEqual(self.found(tools.layout), [])
        self.fails(tools.layout, "storage/a.c", "int   x ;\n", "not formatted")

    def test_a_header_that_does_not_compile_alone_is_found(self):
        self.put("build/compile_commands.json", '[{"command": "cc -I%s -c x.c"}]' % self.root)
        build = os.path.join(self.root, "build")
        self.assertEqual(self.found(tools.headers, build), [])
        self.put("storage/x.h", "uint32_t f(void);\n")
        self.assertEqual(len(self.found(tools.headers, build)), 2)
        self.put("storage/x.h", guarded("int f(int class);\n"))
        self.assertIn("gnu++23", self.found(tools.headers, build)[0])
        self.put("storage/x.h", "struct x {\n    int a;\n};\n")
        self.assertIn("redefinition", self.found(tools.headers, build)[0])

    def test_a_header_that_was_clean_is_compiled_again_when_what_it_includes_changes(self):
        self.put("build/compile_commands.json", '[{"command": "cc -I%s -c x.c"}]' % self.root)
        self.put("storage/x.h", '#include "build/y.h"\nnumber f(void);\n')
        self.put("build/y.h", '#include "z.h"\n')
        for text, problems in ("typedef int number;\n", 0), ("\n", 2), ("\n", 2):
            self.put("build/z.h", text)
            self.assertEqual(len(self.found(tools.headers, os.path.join(self.root, "build"))), problems)

    def test_a_program_that_loads_openssl_or_lmdb_is_found(self):
        program = os.path.join(self.root, "program.sh")
        self.assertIn("not built", self.found(tools.libraries, program)[0])
        self.assertEqual(self.found(tools.libraries, "/bin/sh"), [])
        for library in ("libcrypto.so.3", "liblmdb.so.0"):
            loaded = subprocess.CompletedProcess([], 0, f"\tlibc.so.6 => x\n\t{library} => /lib/{library} (0x0)\n")
            with unittest.mock.patch.object(tools, "run", return_value=loaded):
                self.assertIn(library, self.found(tools.libraries, "/bin/sh")[0])


if __name__ == "__main__":
    unittest.main()
