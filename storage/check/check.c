#include "storage/check/check.h"

#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "storage/apply/restoring.h"
#include "storage/check/check_internal.h"
#include "storage/directory/departures.h"
#include "storage/directory/revocations.h"

/* --- the walk over a shard --- */

static bool is_shard_table(uint8_t table)
{
    switch ((enum shard_table)table) {
    case SHARD_ACCOUNTS:
    case SHARD_BODY_REFS:
    case SHARD_COPIES:
    case SHARD_CROSS_COPIES:
    case SHARD_DIRECTORY:
    case SHARD_REVOCATIONS:
    case SHARD_DOMAIN_REMOVALS:
    case SHARD_ABUSE:
    case SHARD_HANDOFFS:
    case SHARD_RECEIPTS:
    case SHARD_PENDING:
    case SHARD_ARRIVALS:
    case SHARD_KEPT:
    case SHARD_KEPT_TOTAL:
    case SHARD_RESTORE:
    case SHARD_MOVES:
    case SHARD_PURGE:
    case SHARD_REMOVED:
    case SHARD_REMOVED_NAMES:
    case SHARD_REMOVED_TIMES:
    case SHARD_STAGED:
    case SHARD_STAGED_MAIL:
    case SHARD_HOLDS:
    case SHARD_MAIL_COUNTS:
    case SHARD_QUEUE_INDEX:
    case SHARD_QUEUE_TOTAL:
    case SHARD_TRACES:
    case SHARD_TRACE_DROPPED:
    case SHARD_ARCHIVE:
    case SHARD_AUDIT:
        return true;
    }
    return false;
}

/* The compiler asks for a new table here. It also needs a shape to travel with the account (mailbox/moving.c), and has
 * to be purged with it (apply/purge_steps.c). */
static bool is_account_table(uint8_t table)
{
    switch ((enum account_table)table) {
    case ACCOUNT_ROW:
    case ACCOUNT_SECRET:
    case ACCOUNT_DEDUPE:
    case ACCOUNT_FOLDER_LOG:
    case ACCOUNT_DUP_RECORDS:
    case ACCOUNT_DUP_RECORD_TIMES:
    case ACCOUNT_MAILBOXES:
    case ACCOUNT_NODES:
    case ACCOUNT_SUBSCRIBED:
    case ACCOUNT_SUBSCRIBED_NAMES:
    case ACCOUNT_TREE:
    case ACCOUNT_SCRIPTS:
    case ACCOUNT_SCRIPT_DATA:
    case ACCOUNT_SCRIPT_ON:
    case ACCOUNT_EMAILS:
    case ACCOUNT_CROSS_COPIES:
    case ACCOUNT_RECEIPTS:
    case ACCOUNT_RECEIPT_EMAILS:
    case ACCOUNT_KEYWORDS:
    case ACCOUNT_MESSAGES:
    case ACCOUNT_ANNOTATIONS:
    case ACCOUNT_RIGHTS:
    case ACCOUNT_GRANTEES:
    case ACCOUNT_SHARE_POINTERS:
    case ACCOUNT_OVERFLOW:
    case ACCOUNT_EMAIL_REFS:
    case ACCOUNT_THREADS:
    case ACCOUNT_KEYWORD_USES:
    case ACCOUNT_CHANGES:
    case ACCOUNT_SUMMARIES:
    case ACCOUNT_EXPUNGED:
    case ACCOUNT_KEPT_TOTAL:
    case ACCOUNT_KEPT:
    case ACCOUNT_SCHEDULED:
    case ACCOUNT_QUEUED_BYTES:
    case ACCOUNT_HOLD:
    case ACCOUNT_INDEX_OFF:
    case ACCOUNT_FENCE_TIMEOUTS:
    case ACCOUNT_GRACE:
    case ACCOUNT_SEND_COUNTS:
    case ACCOUNT_SOURCE_QUEUE:
    case ACCOUNT_QUEUED:
    case ACCOUNT_PARCELS:
    case ACCOUNT_LIST_STEPS:
    case ACCOUNT_REMOTE:
    case ACCOUNT_POP3:
    case ACCOUNT_ESTIMATES:
    case ACCOUNT_IMPORTED:
    case ACCOUNT_IMPORTED_FILES:
    case ACCOUNT_ARCHIVE:
    case ACCOUNT_FAILOVER:
        return true;
    }
    return false;
}

/* Every row belongs to a table that exists. */
static enum err known_table(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    if (rest.n > 0 && rest.p[0] >= STORE_SHADOW && restoring_gate(&r->store, METHOD_RESOLVE) == ERR_UNAVAILABLE) {
        return OK; /* a promotion has not dropped it yet */
    }
    if (rest.n == 0 || !is_shard_table(rest.p[0]) ||
        (rest.n > 1 && (rest.p[0] == SHARD_KEPT_TOTAL || rest.p[0] == SHARD_QUEUE_TOTAL))) {
        check_problem_row(r, prefix, rest, "a row belongs to no known table");
        return OK;
    }
    if ((rest.p[0] == SHARD_REVOCATIONS && (rest.n != 9 || value.n != sizeof(struct revocation))) ||
        (rest.p[0] == SHARD_DOMAIN_REMOVALS && (rest.n != 3 || value.n != sizeof(struct domain_removal)) &&
         !departures_row_valid(slice_sub(rest, 1, rest.n), value))) {
        check_problem_row(r, prefix, rest, "a record of revoked logins or removed names has an unknown format");
    }
    if (rest.p[0] == SHARD_ACCOUNTS && (rest.n < 10 || !is_account_table(rest.p[9]))) {
        check_problem_row(r, prefix, rest, "an account's row belongs to no known table");
    }
    return OK;
}

static enum err check_tables(struct check_run *r)
{
    struct key prefix = {.n = 0};
    key_bytes(&prefix, r->store.prefix, STORE_PREFIX_BYTES);
    return check_walk(r, &prefix, r, known_table);
}

/* Seeks the first account from `from` on. UINT64_MAX: a key too short for an account, which check_tables reports. */
static enum err next_account(struct check_run *r, uint64_t from, uint64_t *out)
{
    struct key prefix;
    struct key at;
    struct slice rest;
    struct slice value;
    key_shard(&prefix, &r->store, SHARD_ACCOUNTS);
    at = prefix;
    key_u64(&at, from);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, &r->store, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    *out = rest.n < 8 ? UINT64_MAX : get_be64(rest.p);
    return OK;
}

static enum err check_accounts(struct check_run *r)
{
    uint64_t at = 0;
    for (;;) {
        struct account_id id = {0};
        enum err e = next_account(r, at, &id.v);
        if (e != OK) {
            return store_optional(e);
        }
        if (id.v == UINT64_MAX) {
            return OK;
        }
        TRY(check_account(r, id));
        TRY(check_pause(r, 0));
        at = id.v + 1;
    }
}

static void run_fini(struct check_run *r)
{
    mem_free(r->buckets);
    counts_fini(&r->staged);
    counts_fini(&r->uploads);
}

const char *check_step_name(enum check_step step)
{
    static const char *const names[] = {[CHECK_STEP_ROWS] = "rows",
                                        [CHECK_STEP_ACCOUNTS] = "accounts",
                                        [CHECK_STEP_BODIES] = "bodies",
                                        [CHECK_STEP_REFERENCES] = "references"};
    return names[step];
}

static enum err check_state(struct check_run *r)
{
    TRY(check_tables(r));
    TRY(check_shard_rows(r));
    TRY(check_names(r));
    TRY(check_traces(r));
    r->totals.step = CHECK_STEP_ACCOUNTS;
    TRY(check_accounts(r));
    TRY(check_abuse(r));
    TRY(check_usage(r));
    TRY(check_audit(r));
    TRY(check_kept_shard(r));
    TRY(check_queue_shard(r));
    TRY(check_body_sweep(r));
    return check_bodies(r);
}

enum err storage_check(struct kv_txn *t, const uint8_t prefix[5], const struct check_config *cfg,
                       struct check_totals *out)
{
    SCOPED(run_fini) struct check_run r = {.store = {.t = t}, .cfg = cfg};
    struct restoring_row restoring;
    memcpy(r.store.prefix, prefix, STORE_PREFIX_BYTES);
    counts_init(&r.staged);
    counts_init(&r.uploads);
    r.buckets = mem_calloc(BODY_BUCKETS, sizeof(*r.buckets));
    TRY_ALLOC(r.buckets);
    TRY(restoring_get(&r.store, &restoring)); /* the next call hides errors */
    r.totals.half_restored = storage_check_is_loading(t, prefix);
    TRY(r.totals.half_restored ? check_log_and_bodies(&r) : check_state(&r));
    *out = r.totals;
    return OK;
}
