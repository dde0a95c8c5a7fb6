#include "storage/backup/restore/backup_settle.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/explain.h"
#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/plant.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/op.pb-c.h"
#include "storage/apply/restoring_settle.h"
#include "storage/directory/counts.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/pb.h"

#define NAMES_ARENA_BYTES (SIZE_MAX / 2)

struct settling {
    uint64_t attempt;
    uint32_t shards;
    struct backup_shard *directory;
    struct backup_restored *totals;
    pthread_mutex_t lock; /* for what answers are added to */
    struct buf accounts;  /* struct restoring_account; in the end only the shard where each account is to live, in
                           * order */
    struct buf *asked;    /* by shard: what the next step takes there */
    struct buf *answered; /* by shard: handoffs, by the shard that the step after that concerns */
    /* The round that runs. */
    Pb__OpRestore__Step step;
    size_t item_bytes;
};

enum err backup_step_send(const struct backup_connection *l, struct shard_id shard, const Pb__OpRestore *step,
                          const Pb__OpRestoreResult **out, struct buf *why)
{
    const Pb__OpRestoreResult *reply = NULL;
    enum err e = l->call(l, shard, rpc_restore(step, &reply), NULL);
    if (e == ERR_FULL) {
        return EXPLAIN(why, e,
                       "shard %u: a node that holds the shard is full after %llu bytes were loaded; add nodes or disk "
                       "space, and run the command again",
                       shard.v, (unsigned long long)step->offset);
    }
    if (e != OK) {
        return EXPLAIN(why, e, "shard %u: %s", shard.v, err_text(e));
    }
    *out = reply;
    return OK;
}

/* --- rounds over all shards --- */

static enum err handoffs_file(struct settling *x, struct slice data)
{
    struct restoring_handoff h;
    for (size_t at = 0; at < data.n; at += sizeof(h)) {
        memcpy(&h, data.p + at, sizeof(h));
        uint32_t next = x->step == PB__OP_RESTORE__STEP__HANDOFFS ? h.to : h.from;
        if (next != 0 && next <= x->shards) {
            TRY(buf_append(&x->answered[next], &h, sizeof(h)));
        }
    }
    return OK;
}

static enum err answer_keep(struct settling *x, struct slice data)
{
    if (data.n % x->item_bytes != 0) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    pthread_mutex_lock(&x->lock);
    enum err e =
        x->step == PB__OP_RESTORE__STEP__ACCOUNTS ? buf_append_slice(&x->accounts, data) : handoffs_file(x, data);
    pthread_mutex_unlock(&x->lock);
    return e;
}

/* Reads all pages of the shard's accounts or handoffs. */
static enum err shard_list(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct settling *x = user;
    struct restoring_handoff last;
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    op.step = x->step;
    op.attempt = x->attempt;
    op.index = 1;
    for (;;) {
        const Pb__OpRestoreResult *page;
        TRY(backup_step_send(l, shard, &op, &page, why));
        TRY(answer_keep(x, pb_slice(page->data)));
        if (page->data.len < RESTORING_PAGE_ITEMS * x->item_bytes) {
            return OK;
        }
        const uint8_t *item = page->data.data + page->data.len - x->item_bytes;
        if (x->step == PB__OP_RESTORE__STEP__ACCOUNTS) {
            op.index = get_le64(item) + 1;
        } else {
            memcpy(&last, item, sizeof(last));
            op.data = pb_bytes(slice_make(&last, sizeof(last)));
        }
    }
}

/* Sends what was collected for the shard, page by page. */
static enum err shard_send(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct settling *x = user;
    struct buf *asked = &x->asked[shard.v];
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    op.step = x->step;
    op.attempt = x->attempt;
    while (asked->len > 0) {
        const Pb__OpRestoreResult *answer;
        op.data = pb_bytes(slice_sub(buf_slice(asked), 0, RESTORING_PAGE_ITEMS * x->item_bytes));
        TRY(backup_step_send(l, shard, &op, &answer, why));
        TRY(answer_keep(x, pb_slice(answer->data)));
        buf_consume(asked, op.data.len);
    }
    return OK;
}

/* The handoffs that a round answers are what the next one asks. */
static enum err settle_round(const struct backup_connection *l, struct settling *x, Pb__OpRestore__Step step,
                             size_t item_bytes, struct buf *why)
{
    bool lists = step == PB__OP_RESTORE__STEP__ACCOUNTS || step == PB__OP_RESTORE__STEP__HANDOFFS;
    struct buf *emptied = x->asked;
    x->step = step;
    x->item_bytes = item_bytes;
    TRY(l->each(l, 1, x->shards, lists ? shard_list : shard_send, x, why));
    x->asked = x->answered;
    x->answered = emptied;
    return OK;
}

/* --- accounts --- */

static int account_compare(const void *a, const void *b)
{
    const struct restoring_account *x = a;
    const struct restoring_account *y = b;
    return (x->account > y->account) - (x->account < y->account);
}

static bool was_served(const struct restoring_account *c)
{
    return c->state != ACCOUNT_MOVED && c->state != ACCOUNT_ARRIVED && c->state != ACCOUNT_FENCED;
}

static uint64_t saved_ms(const struct settling *x, uint32_t shard)
{
    const struct backup_set *set = x->directory->cfg->set;
    const struct backup_entry *tip = set == NULL ? NULL : backup_set_tip(set, (struct shard_id){shard});
    return tip == NULL ? 0 : tip->wall_ms;
}

/* Whether one whole copy is later than another. A MODSEQ moves with its account, and counts every change of its mail.
 * Cross copies, queued mail and settings change without it, so each fence counts too. A copy that a run has chosen and
 * made live stays the latest. */
static bool is_later_copy(const struct settling *x, const struct restoring_account *a,
                          const struct restoring_account *b)
{
    if (a->modseq != b->modseq) {
        return a->modseq > b->modseq;
    }
    if (a->next_mailbox != b->next_mailbox) {
        return a->next_mailbox > b->next_mailbox;
    }
    if (was_served(a) != was_served(b)) {
        return was_served(a);
    }
    if (saved_ms(x, a->shard) != saved_ms(x, b->shard)) {
        return saved_ms(x, a->shard) > saved_ms(x, b->shard);
    }
    return a->shard > b->shard;
}

/* *out_location: one of the account's copies, which is not whole if none is. */
static enum err account_decide(struct settling *x, const struct restoring_account *copies, size_t n,
                               struct restoring_account *out_location)
{
    const struct restoring_account *best = copies;
    for (const struct restoring_account *c = copies + 1; c < copies + n; c++) {
        if (c->whole && (!best->whole || is_later_copy(x, c, best))) {
            best = c;
        }
    }
    for (const struct restoring_account *c = copies; c < copies + n; c++) {
        const struct restoring_location location = {c->account, best->whole ? best->shard : c->elsewhere};
        bool due = c->moving || (c != best && c->elsewhere != location.shard);
        if (due && c->shard <= x->shards && !planted(PLANT_RESTORE_UNSETTLED)) {
            TRY(buf_append(&x->asked[c->shard], &location, sizeof(location)));
        }
    }
    *out_location = *best;
    return OK;
}

static enum err accounts_decide(struct settling *x)
{
    struct restoring_account *all = (struct restoring_account *)(void *)x->accounts.base;
    const size_t n = x->accounts.len / sizeof(*all);
    size_t locations = 0;
    if (n > 0) {
        qsort(all, n, sizeof(*all), account_compare);
    }
    for (size_t first = 0, end = 1; first < n; end++) {
        if (end == n || all[end].account != all[first].account) {
            struct restoring_account location;
            TRY(account_decide(x, all + first, end - first, &location));
            all[locations++] = location;
            first = end;
        }
    }
    buf_truncate(&x->accounts, locations * sizeof(*all));
    return OK;
}

/* --- the directory --- */

/* Appends an OpDirAccountMove, unpacked, if the name leads to another shard than the one where the account is to
 * live. */
static enum err name_check(struct settling *x, struct slice key, struct slice value, struct arena *arena,
                           struct buf *moves)
{
    Pb__OpDirAccountMove move = PB__OP_DIR_ACCOUNT_MOVE__INIT;
    struct dir_account named;
    struct dir_name name;
    uint8_t seq;
    TRY(dir_account_decode(value, &named));
    const struct restoring_account wanted = {.account = named.account.v};
    const struct restoring_account *location =
        bsearch(&wanted, x->accounts.base, x->accounts.len / sizeof(wanted), sizeof(wanted), account_compare);
    if (location == NULL || (location->whole && location->shard == named.shard.v)) {
        return OK;
    }
    TRY(dir_key_split(DIRECTORY_NAMES, key, &name, &seq));
    move.name = dir_name_text(arena, &name);
    TRY_ALLOC(move.name);
    if (!location->whole) {
        x->totals->lost++;
        snprintf(x->totals->lost_name, sizeof(x->totals->lost_name), "%s", move.name);
        return OK;
    }
    move.account = named.account.v;
    move.from = named.shard.v;
    move.to = location->shard;
    return buf_append(moves, &move, sizeof(move));
}

static enum err names_check(struct settling *x, struct arena *arena, struct buf *moves)
{
    struct store s;
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(backup_shard_store(x->directory, &s));
    dir_key(&prefix, &s, DIRECTORY_NAMES);
    TRY(scan_open(&sc, &s, &prefix));
    for (;;) {
        struct slice key;
        struct slice value;
        enum err e = scan_next(&sc, &key, &value);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(name_check(x, key, value, arena, moves));
    }
}

/* A shard that was saved later may have accounts that the directory has not heard of. Their ids are not given again,
 * nor are those that only rights name: a new user would inherit these. */
static enum err next_account_raise(struct settling *x)
{
    uint64_t last = 0;
    struct dir_counts counts;
    struct store s;
    for (size_t at = 0; at < x->accounts.len; at += sizeof(struct restoring_account)) {
        struct restoring_account a;
        memcpy(&a, x->accounts.base + at, sizeof(a));
        last = u64_max(last, u64_max(a.account, a.last_grantee));
    }
    TRY(backup_shard_store(x->directory, &s));
    TRY(dir_counts_get(&s, x->directory->out->level, &counts));
    if (counts.next_account > last) {
        return OK;
    }
    counts.next_account = last + 1;
    return dir_counts_put(&s, &counts);
}

static enum err directory_correct(struct settling *x)
{
    Pb__OpDirAccountMove move;
    SCOPED_ARENA(arena, NAMES_ARENA_BYTES);
    SCOPED_BUF(moves, SIZE_MAX / 2);
    if (x->accounts.len == 0) {
        return OK;
    }
    TRY(names_check(x, &arena, &moves));
    for (size_t at = 0; at < moves.len; at += sizeof(move)) {
        memcpy(&move, buf_slice(&moves).p + at, sizeof(move));
        TRY(backup_shard_apply(x->directory, METHOD_DIR_ACCOUNT_MOVE, x->directory->out->level, &move.base));
    }
    TRY(next_account_raise(x));
    return restore_commit(x->directory->r);
}

/* --- the whole --- */

static void settling_fini(struct settling *x)
{
    for (uint32_t i = 0; x->asked != NULL && x->answered != NULL && i <= x->shards; i++) {
        buf_fini(&x->asked[i]);
        buf_fini(&x->answered[i]);
    }
    mem_free(x->asked);
    mem_free(x->answered);
    buf_fini(&x->accounts);
    pthread_mutex_destroy(&x->lock);
}

static enum err settling_init(struct settling *x)
{
    pthread_mutex_init(&x->lock, NULL);
    buf_init(&x->accounts, SIZE_MAX / 2);
    x->asked = mem_calloc(x->shards + 1, sizeof(*x->asked));
    x->answered = mem_calloc(x->shards + 1, sizeof(*x->answered));
    if (x->asked == NULL || x->answered == NULL) {
        return ERR_NOMEM;
    }
    for (uint32_t i = 0; i <= x->shards; i++) {
        buf_init(&x->asked[i], SIZE_MAX / 2);
        buf_init(&x->answered[i], SIZE_MAX / 2);
    }
    return OK;
}

enum err backup_settle(const struct backup_connection *l, uint64_t attempt, uint32_t shards,
                       struct backup_shard *directory, struct backup_restored *totals, struct buf *why)
{
    SCOPED(settling_fini)
    struct settling x = {.attempt = attempt, .shards = shards, .directory = directory, .totals = totals};
    TRY(settling_init(&x));
    TRY(settle_round(l, &x, PB__OP_RESTORE__STEP__ACCOUNTS, sizeof(struct restoring_account), why));
    TRY(accounts_decide(&x));
    TRY(settle_round(l, &x, PB__OP_RESTORE__STEP__SETTLE, sizeof(struct restoring_location), why));
    TRY(settle_round(l, &x, PB__OP_RESTORE__STEP__HANDOFFS, sizeof(struct restoring_handoff), why));
    TRY(settle_round(l, &x, PB__OP_RESTORE__STEP__DELIVERED, sizeof(struct restoring_handoff), why));
    for (uint32_t i = 1; i <= shards; i++) {
        totals->settled += x.asked[i].len / sizeof(struct restoring_handoff);
    }
    TRY(settle_round(l, &x, PB__OP_RESTORE__STEP__HANDOFFS_DONE, sizeof(struct restoring_handoff), why));
    return directory_correct(&x);
}
