"""The rules that need nothing but the files' text. Each takes a Tree and yields "path:line: what is wrong"."""

import os
import re

from tree import line_of

# What the folders of storage/node may include besides each other, which makes no circle: mail's state, and what all parts
# of a node share.
NODE = ["proto/", "replication/", "storage/apply/", "storage/directory/", "storage/mailbox/", "storage/method/",
        "storage/node/gossip/gossip.h", "storage/node/local/", "storage/archive/", "storage/node/archive/"]
# What all background jobs of a node may include.
JOBS = NODE + ["storage/driver/", "storage/node/cluster/", "storage/node/requests/", "storage/node/jobs/worker.h",
               "storage/node/jobs/propose_wait.h", "storage/node/jobs/own_location.h"]
# What all of apply may include: the rows, and the entry in work.
APPLY = ["proto/", "replication/", "storage/mailbox/", "storage/directory/", "storage/queue/", "storage/apply/context/"]

VERBS = "deploy/admin/verbs/"
READERS = "deploy/admin/readers/"
MIGRATION = "deploy/admin/migration/"
BELOW_VERBS = ["proto/", "replication/", "storage/", "frontend/", "deploy/config/", "deploy/admin/account_files/", "deploy/admin/zone/", READERS,
               "deploy/admin/console_files.h"]
# What every verb needs: the runner, and the layers below it.
RUNNER = BELOW_VERBS + [VERBS + name for name in "context/ calls/ json/ directory/ access/ verb.h parallel.h quiet.h".split()]
BELOW_MIGRATION = ["proto/", "storage/", "frontend/", "deploy/config/", READERS, VERBS]
MAILDIR = ["proto/", "storage/mailbox/", "frontend/imap_syntax/", READERS + "maildir/format/"]
# What the folders of a layered component may include besides each other.
IMAP = ["proto/", "frontend/net/", "frontend/backend/", "frontend/imap_syntax/", "frontend/limits/client_limits.h", "frontend/auth/",
        "frontend/limits/account_usage.h",
        "frontend/mail/spool/spooled_message.h", "frontend/sieve/sieve.h", "frontend/sieve_host/", "frontend/proxy/proxy.h"]
SMTP = ["proto/", "frontend/net/", "frontend/backend/", "frontend/limits/", "frontend/auth/auth.h", "frontend/auth/sasl.h", "frontend/verify/",
        "frontend/sign/", "frontend/abuse/", "frontend/filter/", "frontend/report/", "frontend/sieve/calls/generated_call.h",
        "frontend/sieve_host/", "frontend/mail/"]
RELAY = ["proto/", "frontend/net/", "frontend/backend/", "frontend/mail/", "frontend/route/", "frontend/sieve_host/", "frontend/source/",
         "frontend/relay/client/"]
VERIFY = ["proto/", "frontend/net/fiber.h", "frontend/dns/", "frontend/verify/lexical.h", "frontend/verify/resolver.h",
          "frontend/verify/results_field.h", "frontend/verify/verdict.h", "frontend/verify/yield.h"]


def layers(root: str, outside: list[str], *from_bottom: str) -> dict[str, list[str]]:
    """Rows of EDGES for the folders of `root`. A layer is one or more of them; each may include the layers below its own."""
    rows = {}
    below = list(outside)
    for layer in from_bottom:
        folders = [f"{root}{name}/" for name in layer.split()]
        rows.update({folder: below + [folder] for folder in folders})
        below += folders
    return rows


# Who may include whom (deploy/docs/ARCHITECTURE.md, section 3): the longest prefix of a file's path decides, and lists
# the prefixes that it may include. Files outside of these (tests, bench) may include everything.
EDGES = {
    "proto/base/": ["proto/base/"],
    "proto/message/": ["proto/base/", "proto/message/"],
    "proto/pack/": ["proto/base/", "proto/message/", "proto/pack/"],
    "proto/encryption/": ["proto/base/", "proto/encryption/"],
    "proto/tls/": ["proto/base/", "proto/tls/"],
    **layers("proto/rpc/", ["proto/base/", "proto/schema/", "proto/tls/"], "tls", "transport", "links"),
    "proto/rpc/": ["proto/base/", "proto/schema/", "proto/tls/", "proto/rpc/"],
    "proto/cluster/": ["proto/base/", "proto/schema/", "proto/cluster/"],
    "proto/settings/": ["proto/base/", "proto/schema/", "proto/message/mail_address.h", "proto/cluster/level.h", "proto/mail/", "proto/settings/"],
    "proto/mail/": ["proto/base/", "proto/schema/", "proto/rpc/transport/frame.h", "proto/mail/"],
    # The floors of replication, from the bottom. A group knows nothing of copies and of the volume that drives it.
    "replication/log/": ["proto/base/", "replication/log/"],
    "replication/raft/": ["proto/base/", "replication/log/entry.h", "replication/raft/"],
    "replication/group/": ["proto/base/", "replication/log/", "replication/raft/", "replication/group/"],
    "replication/copy/": ["proto/base/", "replication/log/", "replication/raft/", "replication/group/", "replication/copy/"],
    "replication/volume": ["proto/base/", "replication/log/", "replication/raft/", "replication/group/", "replication/copy/",
                           "replication/volume"],
    "replication/reads/": ["proto/base/", "replication/volume.h", "replication/reads/"],
    "replication/offline/": ["proto/base/", "replication/log/", "replication/raft/", "replication/group/", "replication/copy/copy_row.h",
                             "replication/volume_owner.h", "replication/offline/"],
    "replication/": ["proto/base/", "replication/"],
    "storage/kv/": ["proto/", "storage/kv/"],
    "storage/": ["proto/", "replication/", "storage/"],
    **layers("storage/apply/", APPLY + ["storage/outbox/", "storage/webhooks/"], "context", "account queue directory", "copy delivery"),
    "storage/apply/": APPLY + ["storage/abuse/", "storage/audit/", "storage/outbox/", "storage/webhooks/", "storage/apply/"],
    "storage/driver/": APPLY + ["storage/apply/", "storage/archive/archive_read.h", "storage/driver/"],
    "storage/archive/": ["proto/", "storage/mailbox/", "storage/archive/"],
    "storage/node/archive/": ["proto/", "replication/volume.h", "storage/archive/", "storage/node/archive/"],
    "storage/text/": ["proto/", "storage/mailbox/", "storage/text/text_"],
    "storage/search/": ["proto/", "storage/mailbox/", "storage/text/text_", "storage/search/"],
    "storage/text/indexing/": ["proto/", "storage/mailbox/", "storage/search/search_text.h", "storage/text/"],
    "storage/backup/": APPLY + ["storage/apply/", "storage/backup/backup_"],
    "storage/backup/encrypted/": APPLY + ["storage/backup/backup_", "storage/backup/encrypted/"],
    "storage/backup/take/": APPLY + ["storage/apply/", "storage/backup/backup_", "storage/backup/take/"],
    "storage/backup/increment/": APPLY + ["storage/apply/", "storage/backup/backup_", "storage/backup/encrypted/", "storage/backup/take/",
                                          "storage/backup/increment/"],
    "storage/backup/restore/": APPLY + ["storage/apply/", "storage/kv/kv_mem.h", "storage/backup/backup_", "storage/backup/restore/"],
    "storage/backup/failover/": APPLY + ["storage/apply/", "storage/kv/kv_mem.h", "storage/backup/backup_", "storage/backup/encrypted/",
                                         "storage/backup/restore/", "storage/backup/take/", "storage/backup/increment/log_scan.h",
                                         "storage/backup/failover/", "storage/archive/"],
    "storage/node/local/": ["proto/", "replication/volume.h", "storage/apply/context/entry.h", "storage/node/local/"],
    "storage/node/gossip/": ["proto/", "storage/directory/nodes.h", "storage/node/gossip/"],
    "storage/node/cluster/": NODE + ["storage/node/cluster/", "storage/node/gossip/tables_file.h"],
    "storage/node/writer/": NODE + ["storage/node/cluster/", "storage/node/writer/", "storage/kv/kv_dry_run.h"],
    "storage/node/balance/": NODE + ["storage/node/balance/", "storage/node/writer/placement.h"],
    "storage/node/requests/": NODE + ["storage/node/cluster/", "storage/node/writer/", "storage/node/requests/",
                                      "storage/node/indexer/indexer.h", "storage/node/scrub/scrub.h", "storage/text/",
                                      "storage/search/search_cache.h", "storage/search/search_pauses.h"],
    "storage/node/scrub/": NODE + ["storage/node/scrub/", "storage/check/check.h", "storage/kv/overlay.h"],
    "storage/node/indexer/": NODE + ["storage/node/indexer/", "storage/kv/kv_cache.h", "storage/text/"],
    "storage/node/jobs/": JOBS + ["storage/node/jobs/account_moves.h", "storage/node/jobs/cross_copies.h",
                                  "storage/node/jobs/idn_duplicates.h", "storage/node/jobs/archive_job.h", "storage/node/jobs/usage_job.h",
                                  "storage/node/jobs/autoexpunge_job.h"],
    "storage/node/jobs/handoff/": JOBS + ["storage/node/jobs/handoff/"],
    "storage/node/jobs/maintenance/": JOBS + ["storage/node/jobs/handoff/", "storage/node/jobs/maintenance/"],
    "storage/node/jobs/housekeeper/": JOBS + ["storage/outbox/", "storage/webhooks/", "storage/node/jobs/handoff/", "storage/node/jobs/housekeeper/"],
    "storage/node/jobs/balancer/": JOBS + ["storage/node/balance/", "storage/node/writer/placement_source.h",
                                           "storage/node/writer/store_metrics.h", "storage/node/jobs/balancer/"],
    "storage/node/jobs/growth/": JOBS + ["storage/queue/hold.h", "storage/node/jobs/balancer/balancer.h", "storage/node/jobs/growth/"],
    "storage/node/jobs/scheduler/": JOBS + ["storage/scheduler/", "storage/node/jobs/scheduler/"],
    "frontend/net/": ["proto/", "frontend/net/"],
    "frontend/backend/": ["proto/", "frontend/net/", "frontend/backend/"],
    "frontend/limits/": ["proto/", "frontend/backend/", "frontend/limits/"],
    "frontend/external/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/dns/", "frontend/http/", "frontend/external/"],
    "frontend/auth/": ["proto/", "frontend/external/external.h", "frontend/net/", "frontend/backend/", "frontend/limits/",
                       "frontend/source/source.h", "frontend/auth/"],
    "frontend/proxy/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/auth/auth.h", "frontend/source/", "frontend/proxy/"],
    "frontend/imap_syntax/": ["proto/", "frontend/backend/share_spelling.h", "frontend/imap_syntax/"],
    **layers("frontend/imap/", IMAP, "session", "mailboxes content copy", "fetch status notify sieve", "selected append", "search", "sort"),
    "frontend/imap/": IMAP + ["frontend/imap/"],
    "frontend/sieve/": ["proto/base/", "proto/message/", "frontend/sieve/sieve"],
    **layers("frontend/sieve/", ["proto/base/", "proto/message/", "frontend/sieve/sieve"], "syntax match", "mail", "compose", "engine", "calls", "cmd"),
    "frontend/sieve_host/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/mail/", "frontend/sieve/",
                             "frontend/sieve_host/"],
    "frontend/managesieve/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/limits/client_limits.h", "frontend/auth/",
                              "frontend/sieve_host/", "frontend/proxy/proxy.h", "frontend/managesieve/"],
    "frontend/source/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/dns/", "frontend/http/",
                         "frontend/external/external_url.h", "frontend/imap_syntax/", "frontend/source/"],
    "frontend/dns/": ["proto/", "frontend/net/", "frontend/dns/"],
    "frontend/verify/": VERIFY,
    **layers("frontend/verify/", VERIFY, "spf dmarc", "dkim"),
    "frontend/sign/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/verify/", "frontend/sign/"],
    "frontend/mail/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/verify/", "frontend/sign/", "frontend/sieve/sieve.h",
                       "frontend/mail/"],
    "frontend/abuse/": ["proto/", "frontend/backend/", "frontend/limits/", "frontend/dns/", "frontend/abuse/"],
    "frontend/filter/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/mail/spool/spooled_message.h", "frontend/dns/",
                         "frontend/http/", "frontend/verify/verdict.h", "frontend/filter/"],
    "frontend/report/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/dns/", "frontend/verify/",
                         "frontend/route/sts_policy.h", "frontend/mail/submit", "frontend/mail/policy/", "frontend/report/"],
    "frontend/route/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/dns/", "frontend/http/", "frontend/route/"],
    "frontend/http/": ["proto/", "frontend/net/", "frontend/dns/", "frontend/http/"],
    "frontend/s3/": ["proto/", "frontend/net/", "frontend/dns/endpoint.h", "frontend/http/", "frontend/s3/"],
    "frontend/acme/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/dns/", "frontend/http/", "frontend/acme/"],
    "frontend/autoconfig/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/http/", "frontend/autoconfig/"],
    "frontend/relay/client/": ["proto/", "frontend/net/", "frontend/route/route.h", "frontend/mail/downgrade.h", "frontend/relay/client/"],
    **layers("frontend/relay/", RELAY, "limits", "state", "sending", "lists", "local notices"),
    "frontend/relay/": RELAY + ["frontend/relay/"],
    **layers("frontend/smtp/", SMTP, "syntax", "envelope", "session", "checks", "message"),
    "frontend/smtp/": SMTP + ["frontend/smtp/"],
    "frontend/pop3/": ["proto/", "frontend/net/", "frontend/backend/", "frontend/limits/client_limits.h", "frontend/auth/auth.h", "frontend/auth/sasl.h",
                       "frontend/proxy/proxy.h", "frontend/mail/spool/spool.h", "frontend/limits/account_usage.h", "frontend/pop3/"],
    "frontend/health/": ["proto/", "frontend/net/", "frontend/http/http_server.h", "frontend/health/"],
    "frontend/": ["proto/", "frontend/"],
    "deploy/admin/account_files/": ["proto/", "storage/directory/directory.h", "storage/directory/relayed.h",
                                    "frontend/auth/credentials_hash.h", "deploy/admin/account_files/"],
    READERS: ["proto/", READERS + "mail_reader.h", READERS + "lists.h"],
    READERS + "protocols/": ["proto/", "frontend/", READERS + "mail_reader.h", READERS + "protocols/"],
    READERS + "maildir/format/": MAILDIR,
    READERS + "maildir/files/": MAILDIR + [READERS + "mail_reader.h", READERS + "maildir/files/"],
    READERS + "maildir/": MAILDIR + [READERS + "mail_reader.h", READERS + "maildir/"],
    **layers(VERBS, BELOW_VERBS, "context", "calls json", "directory", "access"),
    VERBS: RUNNER,
    **layers(VERBS, RUNNER, "accounts aliases sending health webhooks", "logins sieve cluster archive journal", "tokens suspended",
             "transition", "users", "domains recovery expunge", "tenants", "apply", "import leave", "cmd"),
    # The count looks for the readers' mistakes, so it has none of their code for folders.
    MIGRATION + "count/": ["proto/", MIGRATION + "count/", READERS + "maildir/format/pattern.h", READERS + "maildir/format/octets.h",
                           READERS + "maildir/files/tree.h", READERS + "protocols/imap_client.h"],
    MIGRATION + "job/": BELOW_MIGRATION + [MIGRATION + "job/"],
    MIGRATION + "import/": BELOW_MIGRATION + [MIGRATION + "job/", MIGRATION + "import/"],
    MIGRATION: BELOW_MIGRATION + [MIGRATION],
    "deploy/admin/api/": ["proto/", "frontend/", "deploy/config/", VERBS, "deploy/admin/api/", "deploy/admin/console_files.h"],
    "deploy/admin/webhooks/": ["proto/", "frontend/", "deploy/config/", VERBS, "deploy/admin/webhooks/"],
    "deploy/admin/zone/": ["proto/", "frontend/", "deploy/config/", "deploy/admin/zone/"],
    "deploy/admin/survey/": ["proto/", "storage/", "deploy/config/", "deploy/admin/survey/"],
    "deploy/admin/backup/": ["proto/", "replication/", "storage/", "frontend/backend/", "deploy/config/", "deploy/admin/survey/",
                             "frontend/s3/s3.h", "deploy/admin/verbs/", "deploy/admin/backup/"],
    "deploy/admin/": ["proto/", "replication/", "storage/", "frontend/", "deploy/config/", "deploy/admin/"],
    "deploy/config/": ["proto/base/", "deploy/config/"],
    "deploy/config/connections/": ["proto/", "frontend/", "storage/archive/archive_buckets.h", "deploy/config/"],
    **layers("deploy/program/", ["proto/", "replication/", "storage/", "frontend/", "deploy/config/", "deploy/admin/"],
             "confine", "service certificates", "launch join", "scaling", "roles/frontend roles/storage", "roles", "commands setup manual"),
    "deploy/program/": [""],
    "deploy/ldap/": ["proto/base/", "proto/message/", "frontend/http/http_request.h", "deploy/ldap/"],
}

# Each third-party header has one owner: header pattern -> path patterns that may include it.
OWNERS = [
    (r"nng/", [r"proto/rpc/"]),
    (r"lmdb\.h", [r"storage/kv/"]),
    (r"raft(\.h|/)", [r"replication/raft/"]),
    (r"liburing(\.h|/)", [r"frontend/net/"]),
    (r"openssl/", [r"proto/tls/", r"proto/encryption/", r"proto/rpc/tls/", r"frontend/net/tls[^/]*$",
                   r"frontend/auth/credentials[^/]*$", r"frontend/sign/", r"frontend/verify/", r"deploy/admin/webhooks/signature\.c",
                   r"frontend/acme/acme_key", r"frontend/s3/s3_sign\.c", r"frontend/external/", r"deploy/admin/readers/maildir/format/pattern_filter\.c"]),
    (r"ares\.h", [r"frontend/dns/"]),
    (r"yaml\.h", [r"deploy/config/", r"deploy/ldap/"]),
    (r"(ldap|lber)\.h", [r"deploy/ldap/"]),
    (r"(argon2|crypt)\.h", [r"frontend/auth/credentials"]),
    (r"utf8proc\.h", [r"proto/message/"]),
    (r"zstd\.h", [r"proto/pack/", r"storage/backup/", r"deploy/admin/readers/maildir/format/octets\.c"]),
    (r"zdict\.h", [r"proto/pack/"]),
    (r"lz4\.h", [r"proto/pack/", r"deploy/admin/readers/maildir/format/octets\.c"]),
    (r"bzlib\.h", [r"deploy/admin/readers/maildir/format/octets\.c"]),
    (r"zlib\.h", [r"frontend/report/", r"frontend/imap/session/imap_(in|de)flate\.c", r"deploy/admin/readers/maildir/format/octets\.c"]),
    (r"iconv\.h", [r"proto/message/"]),
    (r"idn2\.h", [r"proto/message/", r"frontend/smtp/"]),
]

# Calls that the style forbids: pattern -> (why, path patterns that may).
BANNED = [
    (r"sprintf|vsprintf|strcpy|strcat|gets", "writes without a bound", []),
    (r"strtok", "keeps hidden state", []),
    (r"strtok_r", "belongs to the program's options; parse slices elsewhere", [r"deploy/(admin|config|program)/"]),
    (r"atoi|atol|atof", "hides errors: slice_u64", []),
    (r"malloc|calloc|realloc|free|strdup|strndup|asprintf|vasprintf", "only proto/base allocates: mem.h",
     [r"proto/base/"]),
    (r"srs_forward\w*|dkim_message_\w+|send_limits_begin", "only frontend/mail signs, rewrites senders and applies limits: submit.h",
     [r"frontend/(mail|sign)/"]),
    (r"send_limits_take_one|outgoing_decide", "only frontend/mail acts on a verdict: submit.h or outgoing_refusal", [r"frontend/mail/"]),
    (r"clock_gettime|gettimeofday|time", "only proto/base reads clocks: clock.h", [r"proto/base/"]),
    (r"gmtime(?:_r)?|localtime(?:_r)?|timegm|mktime|strftime|strptime", "dates belong to proto/base/calendar.h",
     [r"deploy/config/local_time\.c"]),
    (r"sigfillset", "a thread must not block SIGSYS or the signals of a crash: use thread_signals_block", [r"proto/base/thread\.c"]),
    (r"isxdigit", "hex digits belong to proto/base/hex.h", []),
    (r"backend_level", "ask for a feature by its name: backend_has", [r"frontend/backend/", r"frontend/acme/acme\.c"]),
    (r"backend_clock_ahead_ms", "the cluster's time is backend_wall_ms", [r"frontend/backend/", r"deploy/program/roles/role_frontend\.c"]),
    (r"(?:\w+_)?now_(?:s|ms|us)", "the name must say which clock it reads: mono or wall", []),
    (r"pthread_create|thrd_create|nng_thread_create", "every thread has a name: job.h, pool.h or thread.h", [r"proto/base/thread\.c"]),
]

# Code that looks for the "@" of an address, and who may: the owner; apply, whose rule never changes; the check of From, which
# looks for what other parsers could take for an address; and the parser of URLs.
AT_SEARCH = re.compile(r"""\b(?:strr?chr|memr?chr|slice_find|piece_cut|piece_take|strcspn)\([^;]*?, *(?:'@'|"@")\s*[,)]|\[[^]\n]+ - 1\] [!=]= '@'""")
AT_OWNERS = [r"proto/message/", r"storage/directory/dir_name\.c", r"storage/apply/op/alias_set\.c", r"frontend/verify/dmarc/dmarc_author\.c",
             r"frontend/http/http_url\.c"]
# The octets that a local part may have, or that need quotes, as a list of its own.
LOCAL_PART_LIST = re.compile(r"""strchr\("[^"\n]*(?:<>\[\]:;@|\{\|\}~")""")

# What ties code to a process and its terminal, so that a verb may not use it: pattern -> what it uses instead.
NOT_IN_VERBS = [
    (r"\b(?:argc|argv)\b", "param.h"),
    (r"\b(?:FILE|std(?:in|out|err)|STD(?:IN|OUT|ERR)_FILENO)\b", "result.h or note.h"),
    (r"(?<![\w.>])(?:v?[fd]?printf|f?puts|f?putc|putchar|perror|f?getc|getchar|fgets|isatty) *\(", "result.h or note.h"),
    (r"(?<![\w.>])(?:f?open|openat|opendir|creat|l?stat|access|mkdir|unlink|rename|file_read) *\(", "verb_read or verb_write"),
    (r"(?<![\w.>])(?:(?:secure_)?getenv|getlogin|gethostname) *\(", "caller.h"),
    (r"(?<![\w.>])(?:_?exit|signal|sigaction) *\(", "the error that it returns"),
    (r"^ *static (?!const\b|inline\b)[^(=;{]*[=;]", "context.h, or a constant"),
]

# Code that does by hand what proto/base has once: a pattern in the text, strings included; what it does; the owner.
HAND_MADE = [
    (r'''(?i)"0123456789abcdef|[<>]= 'f'|'a' \+ 10\b''', "reads or writes hex digits", "proto/base/hex"),
    (r"\b(?:146097|719468)\b|% 400\b|\b31, 2[89], 31\b", "does calendar arithmetic", "proto/base/calendar"),
    (r'(?i)"jan(?:", *")?feb|"(?:sun|mon|thu)(?:", *")?(?:mon|tue|fri)', "names months or days", "proto/base/calendar"),
    (r"%0?4[ud]-?%02[ud]|%02[ud]:%02[ud]:%02[ud]", "formats a date", "proto/base/calendar"),
]

# Spelled in two halves, so that this file passes its own rule.
UNFINISHED = re.compile(r"\b(" + "|".join(["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"]) + r")\b")
MACHINE = re.compile("|".join([
    r"(?<![\w.$}])/wo" + "rk/", r"(?<![\w.$}])/ro" + r"ot/", r"registry\." + "npmjs", r"pypi\." + r"org", "python" + "hosted",
    r"crates\." + "io", r"proxy\.golang\." + "org", r"deb\.debian\." + "org", r"ftp\.[a-z.]*debian\." + "org",
    r"docker\." + "io", r"ghcr\." + "io", r"quay\." + "io"]))

INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]+(?:"([^"\n]+)"|<([^>\n]+)>)', re.M)


def may(path, patterns):
    return any(re.match(p, path) for p in patterns)


def longest_prefix(path):
    prefixes = [p for p in EDGES if path.startswith(p)]
    return max(prefixes, key=len) if prefixes else None


def edges(tree):
    """Includes follow the allowed edges and name a file by its path from the root."""
    for path in tree.program_code():
        allowed = EDGES[longest_prefix(path)] if longest_prefix(path) else []
        text = tree.text(path)
        for m in INCLUDE.finditer(text):
            target = m.group(1)
            if target is None:
                continue
            at = f"{path}:{line_of(text, m.start())}"
            if not target.startswith(tuple(EDGES) + ("proto/schema/",)):
                yield f'{at}: "{target}" is not a path from the root'
            elif target.endswith("_internal.h") and path.split("/")[:2] != target.split("/")[:2]:
                yield f'{at}: "{target}" is private to its folder'
            elif not target.startswith(tuple(allowed)):
                yield f'{at}: may not include "{target}" (allowed: {", ".join(allowed)})'


def owners(tree):
    """Third-party headers are included by their owner only."""
    for path in tree.program_code():
        text = tree.text(path)
        for m in INCLUDE.finditer(text):
            for header, where in OWNERS:
                if m.group(2) and re.match(header, m.group(2)) and not may(path, where):
                    yield f"{path}:{line_of(text, m.start())}: <{m.group(2)}> belongs to {' '.join(where)}"


def banned(tree):
    """Banned functions are not called, not even as members of somebody's macro."""
    for path in tree.program_code():
        code = tree.code(path)
        for names, why, where in BANNED:
            if may(path, where):
                continue
            for m in re.finditer(r"(?<![\w.>])(" + names + r")[ \t]*\(", code):
                yield f"{path}:{line_of(code, m.start())}: {m.group(1)}(): {why}"


def queue_rows(tree):
    """No frontend code but frontend/mail makes the rows of a message for the queue."""
    kinds = "Mail|Message|Parcel|Rcpt"
    made = re.compile(rf"\bpb__queue_({kinds.lower()})__init\b|\bPB__QUEUE_({kinds.upper()})__INIT\b|\bPb__Queue({kinds})( +\w|\))")
    for path in tree.program_code():
        if path.startswith(("frontend/", "deploy/")) and not path.startswith("frontend/mail/"):
            for m in made.finditer(tree.code(path)):
                yield f"{path}:{line_of(tree.code(path), m.start())}: makes a row of the queue: use frontend/mail/submit.h"


def addresses(tree):
    """Addresses are split, checked and quoted by proto/message/mail_address.h."""
    for path in tree.program_code():
        if not may(path, AT_OWNERS):
            text = tree.text(path)
            for m in [*AT_SEARCH.finditer(text), *LOCAL_PART_LIST.finditer(text)]:
                yield f"{path}:{line_of(text, m.start())}: takes an address apart by hand: proto/message/mail_address.h"


def verbs(tree):
    """A verb knows no command line, terminal, path or environment, and has no state outside of its run."""
    for path in tree.program_code():
        if path.startswith(VERBS):
            code = tree.code(path)
            for pattern, instead in NOT_IN_VERBS:
                for m in re.finditer(pattern, code, re.M):
                    yield f"{path}:{line_of(code, m.start())}: {m.group(0).strip(' (=;')}: a verb uses {instead}"


def hand_made(tree):
    """Hex digits and dates are the work of their owners in proto/base."""
    for path in tree.program_code():
        text = tree.text(path)
        for pattern, what, owner in HAND_MADE:
            for m in () if path.startswith(owner) else re.finditer(pattern, text):
                yield f"{path}:{line_of(text, m.start())}: {what} by hand: {owner}.h"


def guards(tree):
    """A header begins with #pragma once."""
    for path in tree.select((".h", ".hh")):
        if not tree.code(path).lstrip().startswith("#pragma once\n"):
            yield f"{path}:1: its first directive is not #pragma once"


def unfinished(tree):
    """Nothing is left for later."""
    for path in tree.all_text():
        for m in UNFINISHED.finditer(tree.text(path)):
            yield f"{path}:{line_of(tree.text(path), m.start())}: {m.group(0)}"


def machine(tree):
    """No path of one machine and no registry host stands in the project."""
    for path in tree.all_text():
        if os.path.basename(path) == "LICENSE":
            continue
        for m in MACHINE.finditer(tree.text(path)):
            yield f"{path}:{line_of(tree.text(path), m.start())}: {m.group(0)}"


def tables(tree):
    """Every file of a folder that the build makes a table from defines its descriptor."""
    for cmake in [p for p in tree.paths if p.endswith("CMakeLists.txt")]:
        for m in re.finditer(r"pb_table\(\s*\S+\s+(\S+)\s+(\S+)\s+(\S+?)\s*\)", tree.text(cmake)):
            folder, kind, prefix = m.groups()
            files = [p for p in tree.select((".c",), (folder + "/",)) if os.path.dirname(p) == folder]
            if not files:
                yield f"{cmake}:{line_of(tree.text(cmake), m.start())}: {folder} has no files for its table"
            for path in files:
                name = os.path.splitext(os.path.basename(path))[0]
                if not re.search(rf"^(?:[A-Z][A-Z0-9_]*\({name}(?:,[^)]*)?\)|const struct {kind} {prefix}_{name})\s*=",
                                 tree.code(path), re.M):
                    yield f"{path}:1: does not define its descriptor {prefix}_{name} (struct {kind})"


def polling(tree):
    """Tests share one polling helper, so that every deadline is generous."""
    for path in tree.select((".py",), ("tests/",)):
        for m in re.finditer(r"^ *def (until|eventually|wait_for|wait_until)\(", tree.text(path), re.M):
            if path != "tests/support/polling.py":
                yield f"{path}:{line_of(tree.text(path), m.start())}: use eventually from tests/support/polling.py instead of defining {m[1]}"


ALL = [polling, edges, owners, banned, addresses, hand_made, queue_rows, verbs, guards, unfinished, machine, tables]
