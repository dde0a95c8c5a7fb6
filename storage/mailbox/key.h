/* The key space of one shard's state: 5 bytes of prefix (replica number and 'S'), a table byte, then big-endian fields.
 * storage/FORMAT.md is the reference. Rows of an account lie together (prefix 'a' account table ...), so that an
 * account is one range and a delivery touches few pages.
 *
 * struct store is a transaction and a prefix: a view, owns nothing. One thread at a time. */
#pragma once

#include "proto/base/assert.h"
#include "proto/base/buf.h"
#include "proto/base/bytes.h"
#include "proto/base/id.h"
#include "proto/base/kv.h"

#define STORE_PREFIX_BYTES 5
/* In the last byte of a prefix: the store is a second state within the same replica, whose tables' letters have this
 * bit too. A standby site keeps the directory that it follows there. */
#define STORE_SHADOW 0x80

struct store {
    struct kv_txn *t;
    uint8_t prefix[STORE_PREFIX_BYTES];
};

/* Tables of the shard. */
enum shard_table {
    SHARD_ACCOUNTS = 'a',
    SHARD_AUDIT = 'A',           /* storage/audit/audit_rows.h */
    SHARD_BODY_REFS = 'b',       /* index(8) ordinal(2) */
    SHARD_COPIES = 'c',          /* account(8) copy id(16) */
    SHARD_DIRECTORY = 'd',       /* directory table byte, ... */
    SHARD_ARCHIVE = 'D',         /* storage/mailbox/archive_pack.h */
    SHARD_ABUSE = 'g',           /* storage/abuse/abuse_rows.h */
    SHARD_HANDOFFS = 'h',        /* index(8) slot(4) piece(2) */
    SHARD_HOLDS = 'H',           /* account(8): the account has a hold */
    SHARD_ARRIVALS = 'i',        /* account(8) */
    SHARD_RECEIPTS = 'j',        /* storage/apply/delivery/handoff_receipt.h */
    SHARD_KEPT = 'k',            /* ms(8) account(8): the account has kept rows of that time */
    SHARD_KEPT_TOTAL = 'K',      /* one row */
    SHARD_RESTORE = 'L',         /* storage/apply/restoring.h */
    SHARD_REMOVED_NAMES = 'n',   /* one row, and name hash(8) account(8) */
    SHARD_MOVES = 'o',           /* account(8) */
    SHARD_PURGE = 'p',           /* account(8) mailbox(4) */
    SHARD_PENDING = 'P',         /* index(8) shard(4) piece(2) */
    SHARD_QUEUE_INDEX = 'q',     /* site(8) subqueue(1) due(8) account(8) email(8) parcel(4) */
    SHARD_QUEUE_TOTAL = 'Q',     /* one row */
    SHARD_REMOVED = 'r',         /* account(8) piece(2) */
    SHARD_REMOVED_TIMES = 'R',   /* ms(8) account(8) */
    SHARD_STAGED = 's',          /* index(8) */
    SHARD_STAGED_MAIL = 'S',     /* index(8) piece(2) */
    SHARD_TRACES = 't',          /* storage/queue/trace.h */
    SHARD_TRACE_DROPPED = 'T',   /* one row */
    SHARD_MAIL_COUNTS = 'u',     /* storage/mailbox/mail_counts.c */
    SHARD_REVOCATIONS = 'v',     /* tenant(8) */
    SHARD_DOMAIN_REMOVALS = 'V', /* slot(2) */
    SHARD_CROSS_COPIES = 'x',    /* account(8): the account has rows in ACCOUNT_CROSS_COPIES */
};

/* Tables of an account, after 'a' account(8). Small hot rows are neighbours. */
enum account_table {
    ACCOUNT_ROW = 'A',
    ACCOUNT_QUEUED_BYTES = 'B',
    ACCOUNT_SECRET = 'C',
    ACCOUNT_DEDUPE = 'D',           /* bucket(4) request id(16) piece(2) */
    ACCOUNT_FOLDER_LOG = 'E',       /* one row, and modseq(8) ordinal(4) piece(2) */
    ACCOUNT_SCHEDULED = 'F',        /* one row */
    ACCOUNT_GRANTEES = 'G',         /* grantee(8) */
    ACCOUNT_HOLD = 'H',             /* one row */
    ACCOUNT_INDEX_OFF = 'I',        /* one row */
    ACCOUNT_FAILOVER = 'J',         /* storage/mailbox/cut.h */
    ACCOUNT_FENCE_TIMEOUTS = 'K',   /* one row */
    ACCOUNT_SEND_COUNTS = 'L',      /* one row */
    ACCOUNT_MAILBOXES = 'M',        /* mailbox(4) */
    ACCOUNT_NODES = 'N',            /* node(4) */
    ACCOUNT_REMOTE = 'O',           /* one row */
    ACCOUNT_SHARE_POINTERS = 'P',   /* owner(8) */
    ACCOUNT_QUEUED = 'Q',           /* email(8) piece(2) */
    ACCOUNT_RIGHTS = 'R',           /* one row, and node(4) grantee(8) */
    ACCOUNT_SUBSCRIBED = 'S',       /* name hash(8) sequence(1) */
    ACCOUNT_TREE = 'T',             /* parent node(4) name */
    ACCOUNT_SCRIPTS = 'U',          /* version(8) */
    ACCOUNT_SCRIPT_DATA = 'V',      /* version(8) piece(2) */
    ACCOUNT_SCRIPT_ON = 'W',        /* one row */
    ACCOUNT_DUP_RECORDS = 'X',      /* [key(16)] */
    ACCOUNT_DUP_RECORD_TIMES = 'Y', /* ms(8) key(16) */
    ACCOUNT_ARCHIVE = 'a',          /* storage/mailbox/archive_pack.h */
    ACCOUNT_SOURCE_QUEUE = 'b',     /* one row */
    ACCOUNT_IMPORTED_FILES = 'd',   /* key of the entry(12) */
    ACCOUNT_EMAILS = 'e',           /* email(8) [piece(1)] */
    ACCOUNT_CROSS_COPIES = 'f',     /* id(16) piece(2) */
    ACCOUNT_GRACE = 'g',            /* mailbox(4) */
    ACCOUNT_LIST_STEPS = 'h',       /* email(8) step(4) */
    ACCOUNT_RECEIPTS = 'i',         /* id(16) piece(2) */
    ACCOUNT_RECEIPT_EMAILS = 'j',   /* id(16) uid(4) */
    ACCOUNT_KEYWORDS = 'k',         /* mailbox(4) keyword(2) */
    ACCOUNT_SUBSCRIBED_NAMES = 'l', /* name 0 name hash(8) sequence(1) */
    ACCOUNT_MESSAGES = 'm',         /* mailbox(4) uid(4) */
    ACCOUNT_ANNOTATIONS = 'n',      /* one row, and node(4) name 0 piece(2) */
    ACCOUNT_OVERFLOW = 'o',         /* mailbox(4) uid(4) */
    ACCOUNT_POP3 = 'p',             /* mailbox(4) uid(4) */
    ACCOUNT_PARCELS = 'q',          /* email(8) parcel(4) */
    ACCOUNT_EMAIL_REFS = 'r',       /* email(8) */
    ACCOUNT_ESTIMATES = 's',        /* mailbox(4) uid(4) */
    ACCOUNT_THREADS = 't',          /* message-id hash(8) subject hash(8) */
    ACCOUNT_KEYWORD_USES = 'u',     /* mailbox(4) keyword(2) */
    ACCOUNT_CHANGES = 'v',          /* mailbox(4) modseq(8) uid(4) */
    ACCOUNT_SUMMARIES = 'w',        /* mailbox(4) set(1) bound(4) */
    ACCOUNT_EXPUNGED = 'x',         /* mailbox(4) modseq(8) piece(1) */
    ACCOUNT_IMPORTED = 'y',         /* uidvalidity(4) mailbox(4) piece(2) */
    ACCOUNT_KEPT_TOTAL = 'Z',       /* one row */
    ACCOUNT_KEPT = 'z',             /* ms(8) mailbox(4) uid(4) piece(2) */
};

struct key {
    size_t n;
    uint8_t b[KV_KEY_BYTES_MAX];
};

static inline struct slice key_slice(const struct key *k)
{
    return slice_make(k->b, k->n);
}

static inline void key_bytes(struct key *k, const void *p, size_t n)
{
    ASSERT(n <= sizeof(k->b) - k->n);
    if (n > 0) {
        memcpy(k->b + k->n, p, n);
    }
    k->n += n;
}

static inline void key_u8(struct key *k, uint8_t v)
{
    key_bytes(k, &v, 1);
}

static inline void key_u16(struct key *k, uint16_t v)
{
    uint8_t b[2];
    put_be16(b, v);
    key_bytes(k, b, sizeof(b));
}

static inline void key_u32(struct key *k, uint32_t v)
{
    uint8_t b[4];
    put_be32(b, v);
    key_bytes(k, b, sizeof(b));
}

static inline void key_u64(struct key *k, uint64_t v)
{
    uint8_t b[8];
    put_be64(b, v);
    key_bytes(k, b, sizeof(b));
}

static inline void key_shard(struct key *k, const struct store *s, enum shard_table table)
{
    const unsigned letter = s->prefix[STORE_PREFIX_BYTES - 1];
    memcpy(k->b, s->prefix, STORE_PREFIX_BYTES - 1);
    k->b[STORE_PREFIX_BYTES - 1] = (uint8_t)(letter & (STORE_SHADOW - 1));
    k->b[STORE_PREFIX_BYTES] = (uint8_t)(table | (letter & STORE_SHADOW));
    k->n = STORE_PREFIX_BYTES + 1;
}

static inline void key_account(struct key *k, const struct store *s, struct account_id a, enum account_table table)
{
    key_shard(k, s, SHARD_ACCOUNTS);
    key_u64(k, a.v);
    key_u8(k, (uint8_t)table);
}

/* Most tables of an account go by mailbox. */
static inline void key_mailbox(struct key *k, const struct store *s, struct account_id a, enum account_table table,
                               uint32_t mailbox)
{
    key_account(k, s, a, table);
    key_u32(k, mailbox);
}

static inline void key_message(struct key *k, const struct store *s, struct account_id a, uint32_t mailbox,
                               uint32_t uid)
{
    key_mailbox(k, s, a, ACCOUNT_MESSAGES, mailbox);
    key_u32(k, uid);
}

static inline MUST_CHECK enum err store_get(const struct store *s, const struct key *k, struct slice *out)
{
    return kv_get(s->t, key_slice(k), out);
}

static inline MUST_CHECK enum err store_put(const struct store *s, const struct key *k, struct slice v)
{
    return kv_put(s->t, key_slice(k), v);
}

/* ERR_NOTFOUND of a row that may be missing, or at the end of a scan, is no error. */
static inline MUST_CHECK enum err store_optional(enum err e)
{
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

/* ERR_NOTFOUND of a row that another row refers to is ERR_CORRUPT. */
static inline MUST_CHECK enum err store_required(enum err e)
{
    if (e == ERR_NOTFOUND) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return e;
}

/* A row of exactly n bytes: ERR_NOTFOUND, ERR_CORRUPT when it has another size. */
MUST_CHECK enum err store_get_row(const struct store *s, const struct key *k, void *out, size_t n);
MUST_CHECK enum err store_put_row(const struct store *s, const struct key *k, const void *row, size_t n);
/* A row that must be there: ERR_CORRUPT instead of ERR_NOTFOUND. */
MUST_CHECK enum err store_del_must(const struct store *s, const struct key *k);
/* Deletes it if it is there. */
MUST_CHECK enum err store_del_any(const struct store *s, const struct key *k);

/* A walk over the rows whose keys start with a prefix, in key order. */
struct scan {
    struct kv_cursor *c;
    struct key prefix;
    bool positioned;
};

MUST_CHECK enum err scan_open(struct scan *sc, const struct store *s, const struct key *prefix);
void scan_close(struct scan *sc);
/* First row with key >= at (a key that starts with the prefix). rest: the key after the prefix. ERR_NOTFOUND at the end
 * of the range. */
MUST_CHECK enum err scan_seek(struct scan *sc, const struct key *at, struct slice *out_rest, struct slice *out_value);
/* The next row; the first one when the scan was not positioned yet. */
MUST_CHECK enum err scan_next(struct scan *sc, struct slice *out_rest, struct slice *out_value);
/* The row before; from a fresh scan the last of the range. */
MUST_CHECK enum err scan_prev(struct scan *sc, struct slice *out_rest, struct slice *out_value);
/* Deletes the current row. */
MUST_CHECK enum err scan_del(struct scan *sc);

/* Deletes up to *io_budget rows that start with the prefix; lowers the budget by the number deleted. out_done: none is
 * left. */
MUST_CHECK enum err store_del_range(const struct store *s, const struct key *prefix, uint32_t *io_budget,
                                    bool *out_done);
MUST_CHECK enum err store_range_empty(const struct store *s, const struct key *prefix, bool *out_empty);

/* A value of any length, in pieces of KV_CHUNK_BYTES: each lies under the key and its number (2 bytes), from 0 on. An
 * empty value has one piece. */
MUST_CHECK enum err store_put_long(const struct store *s, const struct key *k, struct slice v);
/* Appends the whole value. ERR_NOTFOUND when there is no piece. */
MUST_CHECK enum err store_get_long(const struct store *s, const struct key *k, struct buf *out);
MUST_CHECK enum err store_del_long(const struct store *s, const struct key *k);
