#include "storage/driver/housekeeping.h"

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/apply/account/purge_queue.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/context/staging.h"
#include "storage/apply/copy/copy_record.h"
#include "storage/apply/copy/cross_receipt.h"
#include "storage/apply/delivery/pending.h"
#include "storage/mailbox/dup_records.h"
#include "storage/mailbox/kept.h"
#include "storage/mailbox/moving.h"
#include "storage/mailbox/restorable.h"
#include "storage/directory/alias_parts.h"
#include "storage/queue/parcel.h"

/* Rows of each kind that one call looks at. */
#define LOOK_MAX 256
/* Accounts that one call looks at when it has found an idle one, and wants more for the same entry. */
#define LOOK_IDLE_MAX 4096
/* Duplicate records stay so long after their end, so that one entry drops many of them. */
#define DUP_RECORDS_LINGER_MS (3600 * UINT64_C(1000))

struct due {
    struct store store;
    uint64_t wall_ms;
    uint8_t level;
    struct housekeeping_purge *step;
};

static void set_due(struct due *d, uint64_t account, uint64_t mailbox)
{
    d->step->op.account = account;
    d->step->op.mailbox = mailbox;
    d->step->due = true;
}

/* --- purge --- */

/* Whether OpPurge has work with a removed account. Waiting for its last dedupe records to expire, or for its cross
 * copies to end, is none. */
static enum err removed_account_due(struct due *d, struct account_id a, bool *out)
{
    struct account_row row;
    struct key k;
    struct slice v;
    TRY(store_required(account_get(&d->store, a, &row)));
    key_account(&k, &d->store, a, ACCOUNT_SECRET);
    enum err e = store_get(&d->store, &k, &v);
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    bool away = row.state != ACCOUNT_REMOVED;
    bool no_copies;
    TRY(cross_copy_none(&d->store, a, &no_copies));
    bool no_parcels;
    TRY(parcel_none(&d->store, a, &no_parcels));
    *out = e == OK || away || !no_parcels || (row.dedupe_to == 0 && no_copies) ||
           dedupe_expiry_due(&row, d->wall_ms, DEDUPE_MS_DEFAULT);
    return OK;
}

static enum err check_queue(struct due *d, struct slice rest, struct slice value)
{
    bool due = true;
    (void)value;
    if (rest.n != 12) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct account_id a = {get_be64(rest.p)};
    uint32_t mailbox = get_be32(rest.p + 8);
    if (mailbox == 0) {
        TRY(removed_account_due(d, a, &due));
    }
    if (due) {
        set_due(d, a.v, mailbox);
    }
    return OK;
}

static enum err check_staged(struct due *d, struct slice rest, struct slice value)
{
    struct stage_row row;
    (void)rest;
    if (!stage_decode(value, &row)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (stage_expired(&row, d->wall_ms)) {
        set_due(d, 0, 0);
    }
    return OK;
}

static enum err check_copy(struct due *d, struct slice rest, struct slice value)
{
    struct copy_record record;
    struct account_row row;
    if (rest.n != 24) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(copy_record_decode(value, &record));
    if (!copy_record_due(&record, d->wall_ms, d->level)) {
        return OK;
    }
    enum err e = account_get_live(&d->store, (struct account_id){get_be64(rest.p)}, &row);
    if (e == ERR_NOTFOUND || e == ERR_UNAVAILABLE || e == ERR_MOVED) {
        return OK;
    }
    TRY(e);
    if (account_writable(row.state) == OK) {
        set_due(d, 0, 0);
    }
    return OK;
}

static enum err check_table(struct due *d, enum shard_table table,
                            enum err (*at)(struct due *d, struct slice rest, struct slice value))
{
    struct key prefix;
    if (d->step->due) {
        return OK;
    }
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&prefix, &d->store, table);
    TRY(scan_open(&sc, &d->store, &prefix));
    for (unsigned i = 0; i < LOOK_MAX && !d->step->due; i++) {
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(at(d, rest, value));
    }
    return OK;
}

/* A removed account leaves the purge queue while it has outgoing mail, and is due again when that mail has left. */
static enum err removed_sender_due(const struct due *d, struct account_id a, bool *out)
{
    struct purge_queued queued;
    const enum err e = purge_queue_get(&d->store, a, 0, &queued);
    if (e != ERR_NOTFOUND) {
        *out = false;
        return e;
    }
    return parcel_none(&d->store, a, out);
}

/* Whether the account has old dedupe records, duplicate records or receipts. Entries drop those of their account, but
 * an idle account has no entries. */
static enum err account_due(const struct due *d, struct account_id a, const struct account_row *row, bool *out)
{
    uint64_t first_ms = UINT64_MAX;
    bool lives = row->state == ACCOUNT_LIVE || row->state == ACCOUNT_SHARD || row->state == ACCOUNT_RESTORABLE;
    bool away = row->state == ACCOUNT_MOVED || row->state == ACCOUNT_CANCELLED;
    if (row->state == ACCOUNT_REMOVED && d->level >= LEVEL_REMOVED_SENDERS) {
        return removed_sender_due(d, a, out);
    }
    if (row->state == ACCOUNT_MOVED) {
        struct move_row move;
        enum err e = move_get(&d->store, a, &move);
        if (e != ERR_NOTFOUND) {
            *out = false; /* a step would purge the account, which its move needs until it is over */
            return e;
        }
    }
    if (row->state == ACCOUNT_ARRIVING && d->level >= LEVEL_STALE_ARRIVAL) {
        struct arrival_row arrival;
        TRY(store_required(arrival_get(&d->store, a, &arrival)));
        *out = d->wall_ms >= arrival.started_ms + ARRIVAL_MS_MAX;
        return OK;
    }
    if (row->state == ACCOUNT_LIVE || row->state == ACCOUNT_SHARD) {
        TRY(dup_records_first_end(&d->store, a, &first_ms));
    }
    if (away && d->level < LEVEL_HANDOFF_RECEIPTS && d->wall_ms >= row->created_ms + MOVED_KEEP_MS) {
        *out = false; /* a step of this level would delete the forwarding row */
        return OK;
    }
    *out = ((lives || away) && dedupe_expiry_due(row, d->wall_ms, DEDUPE_MS_DEFAULT)) ||
           (planted(PLANT_FORWARDING_EXPIRES) && away && moved_over(row, d->wall_ms)) ||
           u64_minus(d->wall_ms, first_ms) > DUP_RECORDS_LINGER_MS;
    if (*out || !lives) {
        return OK;
    }
    struct cross_key receipt;
    enum err e = receipt_find_expired(&d->store, a, d->wall_ms, &receipt);
    *out = e == OK;
    return store_optional(e);
}

/* Adds a due account to the step, or makes it the step. False: it needs another step than the one that is begun. */
static bool step_take_account(struct due *d, uint64_t account, uint32_t state)
{
    struct housekeeping_purge *step = d->step;
    if (d->level >= LEVEL_PURGE_IDLE && purge_takes_idle(state)) {
        step->idle[step->op.n_idle++] = account;
        step->due = step->op.n_idle == PURGE_IDLE_MAX;
        return true;
    }
    if (step->op.n_idle > 0) {
        step->due = true;
        return false;
    }
    set_due(d, account, 0);
    return true;
}

static enum err check_account(struct due *d, struct scan *sc, uint64_t *io_next)
{
    struct key at;
    struct slice rest;
    struct slice value;
    struct account_row row;
    bool due;
    key_shard(&at, &d->store, SHARD_ACCOUNTS);
    key_u64(&at, *io_next);
    key_u8(&at, ACCOUNT_ROW);
    TRY(scan_seek(sc, &at, &rest, &value));
    if (rest.n < 9) {
        return ERR_HERE(ERR_CORRUPT);
    }
    uint64_t account = get_be64(rest.p);
    *io_next = account + 1;
    if (rest.n > 9 || rest.p[8] != ACCOUNT_ROW) {
        return OK;
    }
    if (value.n != sizeof(row)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(&row, value.p, sizeof(row));
    TRY(account_due(d, (struct account_id){account}, &row, &due));
    if (due && !step_take_account(d, account, row.state)) {
        *io_next = account;
    }
    return OK;
}

static enum err check_accounts(struct due *d, struct housekeeping *h)
{
    struct key prefix;
    const struct housekeeping_purge *step = d->step;
    if (step->due) {
        return OK;
    }
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&prefix, &d->store, SHARD_ACCOUNTS);
    TRY(scan_open(&sc, &d->store, &prefix));
    for (unsigned i = 0; i < (step->op.n_idle > 0 ? LOOK_IDLE_MAX : LOOK_MAX) && !step->due; i++) {
        enum err e = check_account(d, &sc, &h->next_account);
        if (e == ERR_NOTFOUND) {
            h->next_account = 0;
            return OK;
        }
        TRY(e);
        h->accounts++;
    }
    return OK;
}

enum err housekeeping_purge_due(struct kv_txn *t, const uint8_t prefix[5], uint64_t wall_ms, uint8_t level,
                                struct housekeeping *h, struct housekeeping_purge *out)
{
    struct due d = {.store = {.t = t}, .wall_ms = wall_ms, .level = level, .step = out};
    memcpy(d.store.prefix, prefix, sizeof(d.store.prefix));
    out->due = false;
    pb__op_purge__init(&out->op);
    out->op.idle = out->idle;
    TRY(pending_expiry_due(&d.store, wall_ms, &out->due)); /* a step for the shard itself */
    TRY(dir_alias_parts_expiry_due(&d.store, wall_ms, &out->due));
    TRY(check_table(&d, SHARD_COPIES, check_copy)); /* These come first, because readers may be waiting. */
    TRY(check_table(&d, SHARD_PURGE, check_queue));
    TRY(check_table(&d, SHARD_STAGED, check_staged));
    TRY(check_accounts(&d, h));
    out->due = out->due || out->op.n_idle > 0;
    return OK;
}

/* --- kept messages --- */

enum err housekeeping_kept_get(struct kv_txn *t, const uint8_t prefix[5], struct housekeeping_kept *out)
{
    struct store s = {.t = t};
    struct kept_totals totals;
    struct account_id a;
    struct restorable removed = {.removed_ms = UINT64_MAX};
    uint64_t oldest_ms = UINT64_MAX;
    memcpy(s.prefix, prefix, sizeof(s.prefix));
    TRY(kept_totals_of_shard(&s, &totals));
    if (totals.messages > 0) {
        TRY(store_required(kept_time_first(&s, &oldest_ms, &a)));
    }
    TRY(store_optional(restorable_oldest(&s, &removed)));
    out->messages = totals.messages;
    out->bytes = totals.bytes;
    out->oldest_ms = u64_min(oldest_ms, removed.removed_ms);
    return OK;
}
