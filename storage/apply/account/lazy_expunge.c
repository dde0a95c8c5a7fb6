#include "storage/apply/account/lazy_expunge.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/kept_limit.h"

/* --- keeping --- */

enum err lazy_expunge_record_size(struct op_context *ox, const struct op_account *a)
{
    if (ox->head.level < LEVEL_KEPT_LIMIT) {
        return OK;
    }
    return kept_limit_record(&ox->store, a->id, &a->row, ox->head.entry_ms);
}

enum err lazy_expunge_name(struct op_context *ox, struct account_id a, uint32_t node, struct slice *out)
{
    SCOPED_BUF(b, SIZE_MAX / 2);
    TRY(tree_path(&ox->store, a, node, &b));
    void *copy = arena_dup(ox->arena, buf_slice(&b).p, b.len);
    *out = slice_make(copy, b.len);
    TRY_ALLOC(copy);
    return OK;
}

enum err lazy_expunge_begin(struct lazy_expunge *k, struct op_context *ox, struct account_id a, uint32_t mailbox,
                            uint32_t keywords, struct slice name, uint64_t ms)
{
    size_t room = 1;
    memset(k, 0, sizeof(*k));
    k->ox = ox;
    k->account = a;
    k->mailbox = mailbox;
    k->ms = ms;
    k->name = name;
    TRY(keyword_table_get(&ox->store, a, mailbox, keywords, ox->arena, &k->table));
    for (size_t i = 0; i < k->table.n; i++) {
        room += 1 + strlen(k->table.names[i]);
    }
    k->packed = arena_alloc(ox->arena, room);
    TRY_ALLOC(k->packed);
    return OK;
}

static struct slice pack_keywords(struct lazy_expunge *k, const struct flagset *flags)
{
    size_t n = 0;
    for (size_t i = 0; i < k->table.n; i++) {
        if (flagset_has_keyword(flags, (uint16_t)i)) {
            size_t bytes = strlen(k->table.names[i]);
            k->packed[n] = (uint8_t)bytes;
            memcpy(k->packed + n + 1, k->table.names[i], bytes);
            n += 1 + bytes;
        }
    }
    return slice_make(k->packed, n);
}

enum err lazy_expunge_add(struct lazy_expunge *k, uint32_t uid, const struct message_row *row,
                          const struct flagset *flags)
{
    struct kept_key at = {.ms = k->ms, .mailbox = k->mailbox, .uid = uid};
    struct kept kept = {
        .row = {.size = row->size,
                .email = row->email,
                .flags = (flags->bits & FLAG_SYSTEM_MASK) | k->mark,
                .internal_s = row->internal_s},
        .name = k->name,
        .keywords = pack_keywords(k, flags),
    };
    k->kept.messages++;
    k->kept.bytes += row->size;
    return kept_put(&k->ox->store, k->account, &at, &kept);
}

enum err lazy_expunge_end(struct lazy_expunge *k)
{
    if (k->kept.messages == 0) {
        return OK;
    }
    k->ox->changed = true;
    TRY(kept_time_put(&k->ox->store, k->account, k->ms));
    return kept_totals_add(&k->ox->store, k->account, &k->kept);
}

enum err lazy_expunge_mark_removed(struct op_context *ox, struct account_id a, const struct kept_key *at,
                                   uint32_t *io_marked)
{
    struct kept kept;
    SCOPED_BUF(value, SIZE_MAX / 2);
    const enum err e = kept_get(&ox->store, a, at, &value, &kept);
    if (e != OK || kept_is_removed(&kept.row)) {
        return store_optional(e);
    }
    kept.row.flags |= KEPT_FLAG_REMOVED;
    ox->changed = true;
    (*io_marked)++;
    return kept_put(&ox->store, a, at, &kept);
}

/* --- dropping --- */

/* A kept row to be dropped. */
struct expired_row {
    struct kept_key at;
    struct kept_row row;
};

/* What may still be dropped. No row is taken once `bytes` is used up. */
struct bound {
    uint32_t rows;
    uint64_t bytes;
    uint64_t row_bytes; /* Each row counts with this much besides its message's size. */
};

static void bound_take(struct bound *b, uint32_t size)
{
    b->rows--;
    b->bytes = u64_minus(b->bytes, size + b->row_bytes);
}

/* The first kept rows of an account: those of one time, or (NULL) of any. ERR_CORRUPT when there is none of that time.
 */
static enum err lazy_expunge_collect(struct op_context *ox, struct account_id a, const uint64_t *ms,
                                     struct expired_row *out, struct bound *io_left, uint32_t *out_n)
{
    struct kept_key from = {.ms = ms == NULL ? 0 : *ms};
    uint32_t n = 0;
    SCOPED(kept_walk_close) struct kept_walk w = {.scan = {.c = NULL}};
    TRY(kept_walk_open(&w, &ox->store, a, &from));
    while (io_left->rows > 0 && io_left->bytes > 0) {
        enum err e = kept_walk_next(&w, &out[n].at, &out[n].row);
        if (e == ERR_NOTFOUND) {
            break;
        }
        TRY(e);
        if (ms != NULL && out[n].at.ms != *ms) {
            break;
        }
        bound_take(io_left, out[n].row.size);
        n++;
    }
    if (n == 0 && ms != NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_n = n;
    return OK;
}

typedef enum err drop_fn(struct op_context *ox, struct account_id a, const struct expired_row *d);

/* For a cancelled copy: its last row may be cut, and its emails are deleted already. */
static enum err forget_row(struct op_context *ox, struct account_id a, const struct expired_row *d)
{
    struct key k;
    uint32_t budget = UINT32_MAX;
    bool done;
    key_account(&k, &ox->store, a, ACCOUNT_KEPT);
    key_u64(&k, d->at.ms);
    key_u32(&k, d->at.mailbox);
    key_u32(&k, d->at.uid);
    return store_del_range(&ox->store, &k, &budget, &done);
}

static enum err drop_row(struct op_context *ox, struct account_id a, const struct expired_row *d)
{
    TRY(kept_del(&ox->store, a, &d->at));
    return email_ref_drop(&ox->store, a, d->row.email, ox->head.entry_ms);
}

static enum err lazy_expunge_drop(struct op_context *ox, struct account_id a, const struct expired_row *list,
                                  uint32_t n, drop_fn *drop)
{
    struct kept_totals gone = {.messages = n};
    for (uint32_t i = 0; i < n; i++) {
        gone.bytes += list[i].row.size;
        TRY(drop(ox, a, &list[i]));
        if (i + 1 == n || list[i + 1].at.ms != list[i].at.ms) {
            TRY(kept_time_settle(&ox->store, a, list[i].at.ms));
        }
    }
    ox->changed = ox->changed || n > 0;
    TRY(kept_totals_sub(&ox->store, a, &gone));
    return kept_limit_settle(&ox->store, a);
}

/* Whether the account's rows are being copied to another shard, or from one: then none may be dropped. */
static enum err is_being_copied(struct op_context *ox, struct account_id a, bool *out)
{
    struct op_account *account;
    TRY(store_required(op_account_any(ox, a.v, &account)));
    uint32_t state = account->row.state;
    *out =
        state == ACCOUNT_FENCED || state == ACCOUNT_ARRIVING || state == ACCOUNT_ARRIVED || state == ACCOUNT_CANCELLED;
    return OK;
}

enum err lazy_expunge_drop_before(struct op_context *ox, uint64_t before_ms, uint32_t max, uint64_t bytes)
{
    struct bound left = {.rows = max, .bytes = bytes};
    struct expired_row *list = arena_calloc(ox->arena, max, sizeof(*list));
    TRY_ALLOC(list);
    while (left.rows > 0 && left.bytes > 0) {
        uint64_t ms;
        struct account_id a;
        uint32_t n = 0;
        bool copied = false;
        enum err e = kept_time_first(&ox->store, &ms, &a);
        if (e != OK) {
            return store_optional(e);
        }
        if (ms >= before_ms) {
            return OK;
        }
        TRY(is_being_copied(ox, a, &copied));
        if (copied) {
            return OK;
        }
        TRY(lazy_expunge_collect(ox, a, &ms, list, &left, &n));
        TRY(lazy_expunge_drop(ox, a, list, n, drop_row));
    }
    return OK;
}

static enum err drop_account(struct op_context *ox, struct account_id a, struct bound left, drop_fn *drop,
                             bool *out_done)
{
    uint32_t n = 0;
    struct expired_row *list = arena_calloc(ox->arena, left.rows, sizeof(*list));
    TRY_ALLOC(list);
    TRY(lazy_expunge_collect(ox, a, NULL, list, &left, &n));
    TRY(lazy_expunge_drop(ox, a, list, n, drop));
    *out_done = n == 0;
    return OK;
}

enum err lazy_expunge_drop_oldest(struct op_context *ox, struct account_id a, uint32_t max, uint64_t weight)
{
    bool done;
    return drop_account(ox, a, (struct bound){max, weight, kept_weight(1, 0)}, drop_row, &done);
}

enum err lazy_expunge_drop_account(struct op_context *ox, struct account_id a, uint32_t max, bool *out_done)
{
    return drop_account(ox, a, (struct bound){.rows = max, .bytes = UINT64_MAX}, drop_row, out_done);
}

enum err lazy_expunge_forget_account(struct op_context *ox, struct account_id a, uint32_t max, bool *out_done)
{
    return drop_account(ox, a, (struct bound){.rows = max, .bytes = UINT64_MAX}, forget_row, out_done);
}
