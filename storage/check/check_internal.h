/* Shared by the files of storage_check: the context, counters of references, and the functions of each file. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/hmap.h"
#include "proto/schema/setting.pb-c.h"
#include "storage/check/check.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/row.h"
#include "storage/queue/queue_totals.h"

/* How often something is referred to. */
struct counted {
    struct hmap_node node;
    uint64_t a;
    uint64_t b;
    uint64_t value; /* of the user */
    uint32_t refs;
    bool seen;    /* its own row exists */
    bool counted; /* the row with its count exists */
    bool blob;    /* of a body */
};

/* One of `n` parts into which the keys of a struct counts are divided. With n = 0 there is only one part. */
struct counts_part {
    uint64_t nth;
    uint64_t n;
};

struct counts {
    struct hmap map;
    struct arena arena;
    struct counts_part part; /* Only the keys of this part are counted. */
    struct counted ignored;  /* counts_get returns this for the other keys. */
};

void counts_init(struct counts *c);
void counts_fini(struct counts *c);
bool counts_covers(const struct counts *c, uint64_t a, uint64_t b);
struct counted *counts_find(const struct counts *c, uint64_t a, uint64_t b);
/* Finds or makes; NULL without memory. */
struct counted *counts_get(struct counts *c, uint64_t a, uint64_t b);

/* The bodies of a shard are too many to count their references one by one. So each reference adds a hash of its body's
 * name, size and form to a bucket, and each stored body subtracts that hash as often as its count says. Only the bodies
 * of buckets that do not end at zero are then counted exactly. A bucket alone never causes a finding. */
#define BODY_BUCKETS 4096

struct body_bucket {
    uint64_t sum;
    uint64_t pieces_sum; /* The same for the pieces of staged bodies and the rows that name them. */
    uint64_t entries;    /* An upper bound of the memory that an exact count needs, in counters. */
    bool is_suspect;     /* It must be counted exactly, whatever its sum. */
};

struct check_run {
    struct store store;
    const struct check_config *cfg;
    struct check_totals totals;
    struct body_bucket *buckets; /* BODY_BUCKETS of them */
    bool is_repeat;        /* Rows are read again for a further part: only check_count_problem reports findings. */
    struct counts staged;  /* (account, 0): references by reservations; value = bytes staged */
    struct counts uploads; /* (index, 0): reservations; value = bytes staged */
    uint64_t kept_messages;
    uint64_t kept_bytes;
    struct queue_totals queue;
};

/* The account that is being checked. */
struct check_account {
    struct check_run *run;
    struct account_id id;
    struct account_row row;
    struct counts emails;    /* (email, 0): references by messages, kept and queued ones too */
    struct counts threads;   /* (id hash, subject hash): references by emails */
    struct counts mailboxes; /* (mailbox, 0): value = node, live ones; seen: the tree has it */
    uint64_t live_messages;
    uint64_t live_bytes;
    uint64_t queued_bytes;
};

void check_problem(struct check_run *r, const struct key *k, const char *what);
void check_problem_row(struct check_run *r, const struct key *prefix, struct slice rest, const char *what);
/* The same for a finding that depends on counts that are divided into parts. */
void check_count_problem(struct check_run *r, const struct key *prefix, struct slice rest, const char *what);
/* Calls check_config.pause. Slices of the store are invalid afterwards, except for the arguments of a walk's `row`. */
MUST_CHECK enum err check_pause(struct check_run *r, uint64_t bytes);

/* Reads a row. *out_found is false when there is none. */
MUST_CHECK enum err check_get(struct check_run *r, const struct key *k, struct slice *out, bool *out_found);
/* Takes the error of a function that reads and decodes a row. A row that is missing or damaged is no error of the
 * check: *out_found is false, and the caller reports it. */
static inline MUST_CHECK enum err check_found(enum err e, bool *out_found)
{
    *out_found = e == OK;
    if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
        return OK;
    }
    return e;
}

/* Calls `row` for each row under a prefix. An error of the callback ends the walk, but for ERR_CORRUPT, which is
 * reported. */
MUST_CHECK enum err check_walk(struct check_run *r, const struct key *prefix, void *ctx,
                               enum err (*row)(void *ctx, const struct key *prefix, struct slice rest,
                                               struct slice value));
/* Calls `check` once for each part that is needed to count the rows under `prefix` within check_config.emails_max.
 * The table has at most rows_max rows. Only the first call adds to the run's totals. */
MUST_CHECK enum err check_in_parts(struct check_run *r, const struct key *prefix, uint64_t rows_max, void *ctx,
                                   enum err (*check)(void *ctx, struct counts_part part));

MUST_CHECK enum err check_settings(struct check_run *r);
MUST_CHECK enum err check_tokens(struct check_run *r);
MUST_CHECK enum err check_webhooks(struct check_run *r);
MUST_CHECK enum err check_login_names(struct check_run *r);
MUST_CHECK enum err check_referrers(struct check_run *r);
MUST_CHECK enum err check_tenants(struct check_run *r);
/* ERR_CORRUPT: one of the setting's names does not lead to its user. */
MUST_CHECK enum err check_login_names_of(const struct store *s, const Pb__Setting *setting);
MUST_CHECK enum err check_tls_counts(struct check_run *r);
MUST_CHECK enum err check_reports(struct check_run *r);
MUST_CHECK enum err check_mailboxes(struct check_account *a);
MUST_CHECK enum err check_dup_records(struct check_account *a);
MUST_CHECK enum err check_tree(struct check_account *a);
MUST_CHECK enum err check_annotations(struct check_account *a);
MUST_CHECK enum err check_folder_log(struct check_account *a);
MUST_CHECK enum err check_rights(struct check_account *a);
MUST_CHECK enum err check_remote(struct check_account *a);
MUST_CHECK enum err check_scripts(struct check_account *a);
/* Before check_emails. */
MUST_CHECK enum err check_kept(struct check_account *a);
MUST_CHECK enum err check_cross_copies(struct check_account *a);
MUST_CHECK enum err check_queue(struct check_account *a);
MUST_CHECK enum err check_emails(struct check_account *a);
MUST_CHECK enum err check_archive(struct check_account *a);
MUST_CHECK enum err check_archived_email(struct check_run *r, const struct email_row *email, const struct key *prefix,
                                         struct slice rest);
/* For an account that is only partly here: only counts the references to bodies. */
MUST_CHECK enum err check_bodies_of(struct check_account *a);
/* Whether all of the account is here, so that its rows must agree. */
static inline bool check_is_whole(const struct check_account *a)
{
    return a->row.state == ACCOUNT_LIVE || a->row.state == ACCOUNT_FENCED || a->row.state == ACCOUNT_ARRIVED ||
           a->row.state == ACCOUNT_RESTORABLE;
}
MUST_CHECK enum err check_restorable(struct check_account *a, const struct key *row_key);
MUST_CHECK enum err check_names(struct check_run *r);
MUST_CHECK enum err check_account(struct check_run *r, struct account_id id);
/* After the accounts. */
MUST_CHECK enum err check_kept_shard(struct check_run *r);
MUST_CHECK enum err check_queue_shard(struct check_run *r);
/* Handoffs, reservations, copies, moves, purge queue, directory. Before the accounts. */
MUST_CHECK enum err check_shard_rows(struct check_run *r);
/* Client records. */
MUST_CHECK enum err check_abuse(struct check_run *r);
MUST_CHECK enum err check_usage(struct check_run *r);
MUST_CHECK enum err check_audit(struct check_run *r);
/* Traces, and the directory's counters of sent mail. */
MUST_CHECK enum err check_traces(struct check_run *r);
static inline struct body_bucket *check_bucket_of(const struct check_run *r, uint64_t index)
{
    return &r->buckets[index % BODY_BUCKETS];
}
/* Whether a body needs no reference yet, because it waits in the log or is reserved for an upload. */
bool check_body_is_pending(const struct check_run *r, uint64_t index);
/* Adds a reference to its body's bucket. */
void check_body_take(struct check_run *r, struct body_ref ref);
/* Reads all bodies and replication's other rows, and subtracts the bodies from their buckets. It marks the buckets that
 * are then out of balance as suspect. After everything that refers to bodies. */
MUST_CHECK enum err check_body_sweep(struct check_run *r);
/* The part of that sweep which is also possible for a replica whose state is incomplete. */
MUST_CHECK enum err check_log_and_bodies(struct check_run *r);
/* Sets *out to the key of a body in one of replication's tables. */
void check_body_key(const struct check_run *r, uint8_t table, uint64_t index, uint16_t ordinal, struct key *out);
/* Checks the uploads, and the bodies of the suspect buckets. After check_body_sweep. */
MUST_CHECK enum err check_bodies(struct check_run *r);
