#include "storage/mailbox/ahead.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/summary.h"

#define AHEAD_UIDVALIDITIES ((uint64_t)1 << 16)
#define UIDS_PER_MODSEQ_RANGE 4096
#define UIDS_PER_UIDVALIDITY 256
#define UIDS_PER_ROOT_MS 1024
#define AGE_ROOT_BITS 20 /* The square root of 34 years in milliseconds has this many bits. */

struct advance {
    uint64_t modseqs;
    uint32_t uids;
    bool shrinks; /* A mailbox without room for `uids` skips half as many, or fewer still. */
};

uint32_t ahead_uids_for_age(uint64_t age_ms)
{
    uint64_t root = 0;
    for (uint64_t bit = UINT64_C(1) << (AGE_ROOT_BITS - 1); bit > 0; bit >>= 1) {
        if ((root | bit) * (root | bit) <= age_ms) {
            root |= bit;
        }
    }
    const uint64_t fraction = (age_ms - root * root) * UIDS_PER_ROOT_MS / (2 * root + 1);
    return (uint32_t)(AHEAD_UIDS + root * UIDS_PER_ROOT_MS + u64_min(fraction, UIDS_PER_ROOT_MS));
}

/* The next number under a prefix of 4 or 8 bytes big-endian, from `from` on. */
static enum err next_number(const struct store *s, const struct key *prefix, const struct key *from, size_t bytes,
                            uint64_t *out)
{
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, prefix));
    TRY(scan_seek(&sc, from, &rest, &value));
    if (rest.n < bytes) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = bytes == 8 ? get_be64(rest.p) : get_be32(rest.p);
    return OK;
}

static enum err next_account(const struct store *s, uint64_t from, struct account_id *out)
{
    struct key prefix;
    key_shard(&prefix, s, SHARD_ACCOUNTS);
    struct key at = prefix;
    key_u64(&at, from);
    return next_number(s, &prefix, &at, 8, &out->v);
}

static enum err next_mailbox(const struct store *s, struct account_id a, uint32_t from, uint32_t *out)
{
    struct key prefix;
    uint64_t number;
    key_account(&prefix, s, a, ACCOUNT_MAILBOXES);
    struct key at = prefix;
    key_u32(&at, from);
    TRY(next_number(s, &prefix, &at, 4, &number));
    *out = (uint32_t)number;
    return OK;
}

static enum err forget_expunged(const struct store *s, struct account_id a, uint32_t mailbox)
{
    struct key history;
    uint32_t budget = UINT32_MAX;
    bool done;
    key_mailbox(&history, s, a, ACCOUNT_EXPUNGED, mailbox);
    return store_del_range(s, &history, &budget, &done);
}

/* No message will ever have the UIDs that are skipped. */
static enum err skip_uids(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uids,
                          struct mailbox_row *row)
{
    SCOPED(summary_edit_fini) struct summary_edit edit = {.store = NULL};
    summary_edit_init(&edit, s, a, mailbox);
    TRY(summary_edit_change(&edit, row, row->uidnext, row->uidnext + uids - 1, 0, SUMMARY_OF_GONE));
    row->uidnext += uids;
    return summary_edit_flush(&edit);
}

static enum err mailbox_advance(const struct store *s, struct account_id a, uint32_t mailbox, uint64_t modseq,
                                struct advance by)
{
    struct mailbox_row row;
    bool remote = false;
    TRY(mailbox_get(s, a, mailbox, &row));
    if (row.state != MAILBOX_LIVE) {
        return OK;
    }
    TRY(forget_expunged(s, a, mailbox));
    row.history_rows = 0;
    row.expunge_floor = modseq;
    row.modseq = modseq;
    if (row.imported != 0) {
        TRY(remote_is_remote(s, a, &remote));
    }
    const uint64_t room = u64_minus(UINT32_MAX - AHEAD_UIDS, row.uidnext);
    while (by.shrinks && by.uids >= room && by.uids > AHEAD_UIDS) {
        by.uids /= 2;
    }
    /* UIDNEXT stays if a source gives the UIDs, or if they are nearly used up. */
    if (!remote && by.uids < room) {
        TRY(skip_uids(s, a, mailbox, by.uids, &row));
    }
    return mailbox_put(s, a, mailbox, &row);
}

static enum err row_advance(const struct store *s, struct account_id a, struct account_row *row, struct advance by)
{
    row->modseq += by.modseqs;
    TRY(account_put(s, a, row));
    for (uint32_t mailbox = 0;; mailbox++) {
        enum err e = next_mailbox(s, a, mailbox, &mailbox);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(mailbox_advance(s, a, mailbox, row->modseq, by));
    }
}

static enum err account_advance(const struct store *s, struct account_id a, struct ahead_skip skip)
{
    struct account_row row;
    enum err e = account_get(s, a, &row);
    if (e != OK) {
        return store_optional(e);
    }
    /* Nodes below LEVEL_OWNERSHIP leave out removed accounts, and replicas must not differ. */
    if (account_readable(row.state) != OK && (row.state != ACCOUNT_RESTORABLE || skip.uids == 0)) {
        return OK;
    }
    /* After a promotion or an import, new UIDVALIDITYs do not come from the clock, and two restores would repeat them.
     */
    const uint64_t uidvalidity = (uint64_t)row.uidvalidity + skip.uids / UIDS_PER_UIDVALIDITY;
    if (row.uidvalidity > skip.now_ms / 1000 && uidvalidity < UINT32_MAX - AHEAD_UIDS) {
        row.uidvalidity = (uint32_t)uidvalidity;
    }
    const uint64_t ranges = 1 + u64_minus(skip.uids, AHEAD_UIDS) / UIDS_PER_MODSEQ_RANGE;
    return row_advance(s, a, &row, (struct advance){ranges * AHEAD_MODSEQS, u32_max(skip.uids, AHEAD_UIDS), true});
}

/* A UIDVALIDITY is the time in seconds, or the account's last one plus 1 if that is higher. */
enum err ahead_account_promote(const struct store *s, struct account_id a, uint32_t ranges, uint64_t now_ms)
{
    struct account_row row;
    TRY(store_required(account_get(s, a, &row)));
    const uint64_t uidvalidity = u64_max(row.uidvalidity, now_ms / 1000) + ranges * AHEAD_UIDVALIDITIES;
    if (uidvalidity < UINT32_MAX - AHEAD_UIDS) {
        row.uidvalidity = (uint32_t)uidvalidity;
    }
    return row_advance(s, a, &row, (struct advance){ranges * AHEAD_MODSEQS, ranges * AHEAD_UIDS, false});
}

enum err ahead_accounts(const struct store *s, uint32_t accounts, struct ahead_skip skip, struct account_id *io_last)
{
    for (uint32_t i = 0; i < accounts; i++) {
        struct account_id a;
        TRY(next_account(s, io_last->v + 1, &a));
        TRY(account_advance(s, a, skip));
        *io_last = a;
    }
    return OK;
}
