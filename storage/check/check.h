/* Verification of a shard's replica (`ctl check`, `ctl shard check`). It checks that checksums, references, counters
 * and indexes agree in both directions, and reads each body of a sound replica once. It only reads, and needs a
 * transaction whose rows do not change. */
#pragma once

#include "proto/base/kv.h"
#include "replication/offline/check.h"

struct check_finding {
    struct slice key; /* of the row that is wrong or missing, with its prefix; valid during the call */
    const char *what; /* static text */
};

enum check_step {
    CHECK_STEP_ROWS,       /* the rows that belong to no account */
    CHECK_STEP_ACCOUNTS,   /* the accounts, and then the shard's totals */
    CHECK_STEP_BODIES,     /* the bodies and the log */
    CHECK_STEP_REFERENCES, /* only after a mismatch: finds out which bodies and references disagree */
};

struct check_totals {
    uint64_t accounts, mailboxes, messages, emails, bodies, body_bytes, findings;
    bool half_restored;           /* a backup is being loaded into the shard: its state was not checked */
    enum check_step step;         /* the last one that has begun */
    struct repl_check_totals log; /* of replication's rows; `findings` does not include their problems */
};

struct check_config {
    void (*finding)(void *ctx, const struct check_finding *f);
    void *ctx;
    bool skip_bodies;       /* compressed bodies are not decoded */
    uint64_t applied_index; /* bodies of later entries wait in the log; 0: all entries are applied */
    /* Gets the problems of replication's rows. May be NULL. */
    void (*log_finding)(void *ctx, const struct check_finding *f);
    /* Runs often, with the bytes read since the last call. The check holds no slices of the store at that time, but it
     * has open cursors. An error other than ERR_CORRUPT and ERR_NOTFOUND ends the check. May be NULL. */
    enum err (*pause)(void *ctx, uint64_t bytes, const struct check_totals *so_far);
    /* An account with more emails than this is read several times, each time for a part of them. 0: no limit. */
    uint64_t emails_max;
};

/* Checks one shard's replica. Memory grows by about 200 bytes for each email of the largest account, up to emails_max.
 * Findings are no error: ERR_NOMEM, ERR_IO and the store's own ERR_CORRUPT end the check. */
MUST_CHECK enum err storage_check(struct kv_txn *t, const uint8_t prefix[5], const struct check_config *cfg,
                                  struct check_totals *out);
/* Returns the step's name for an operator, such as "accounts". */
const char *check_step_name(enum check_step step);
/* For repl_check.is_loading. */
bool storage_check_is_loading(struct kv_txn *t, const uint8_t prefix[5]);
