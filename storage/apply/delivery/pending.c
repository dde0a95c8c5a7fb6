#include "storage/apply/delivery/pending.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/outcome.h"
#include "storage/apply/delivery/handoff.h"

/* One step of OpPurge begins no further pending delivery after so many rows. */
#define PENDING_ROWS_EXPIRED_MAX 200

_Static_assert(OUTCOME_REQUEST_PENDING_MAX <= UINT32_MAX >> HANDOFF_SHARD_BITS,
               "each activated delivery has its own slots");

/* A row of a pending delivery: a handoff that is not active yet. */
struct pending_row {
    uint64_t index; /* of the pending entry */
    struct shard_id to;
    struct handoff_head head;
};

uint64_t pending_id_make(struct shard_id shard, uint64_t index)
{
    return index << HANDOFF_SHARD_BITS | shard.v;
}

static void pending_prefix(struct key *k, const struct store *s, uint64_t index)
{
    key_shard(k, s, SHARD_PENDING);
    key_u64(k, index);
}

/* The first row under a prefix of the table. ERR_NOTFOUND. */
static enum err pending_row_first(const struct store *s, const struct key *prefix, struct pending_row *out)
{
    struct slice rest;
    struct slice value;
    struct slice op;
    struct key k = *prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, prefix));
    TRY(scan_next(&sc, &rest, &value));
    if (k.n + rest.n != STORE_PREFIX_BYTES + 1 + 14) {
        return ERR_HERE(ERR_CORRUPT);
    }
    key_bytes(&k, rest.p, rest.n);
    TRY(handoff_decode(value, &out->head, &op));
    out->index = get_be64(k.b + STORE_PREFIX_BYTES + 1);
    out->to.v = get_be32(k.b + STORE_PREFIX_BYTES + 9);
    return OK;
}

/* --- before they are activated --- */

struct pending_totals {
    struct op_context *ox;
    uint64_t *numbers; /* each once */
    size_t n;
    size_t named;
    uint64_t bytes;
};

static enum err pending_measure(struct pending_totals *s, uint64_t number)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    pending_prefix(&prefix, &s->ox->store, number >> HANDOFF_SHARD_BITS);
    TRY(scan_open(&sc, &s->ox->store, &prefix));
    enum err e = scan_next(&sc, &rest, &value);
    if (e == ERR_NOTFOUND || (number & HANDOFF_SHARD_MAX) != s->ox->head.shard.v) {
        return ERR_EXPIRED;
    }
    for (; e == OK; e = scan_next(&sc, &rest, &value)) {
        s->bytes += value.n;
    }
    return store_optional(e);
}

static enum err pending_count(struct pending_totals *s, uint64_t number)
{
    if (++s->named > OUTCOME_REQUEST_PENDING_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < s->n; i++) {
        if (s->numbers[i] == number) {
            return OK;
        }
    }
    s->numbers[s->n++] = number;
    TRY(pending_measure(s, number));
    if (s->bytes > OUTCOME_REQUEST_PENDING_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

static enum err pending_count_all(struct pending_totals *s, Pb__Recipient *const *recipients, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < recipients[i]->n_pending_ids; k++) {
            TRY(pending_count(s, recipients[i]->pending_ids[k]));
        }
    }
    return OK;
}

enum err pending_check(struct op_context *ox, const Pb__OpDeliver *req)
{
    uint64_t numbers[OUTCOME_REQUEST_PENDING_MAX];
    struct pending_totals s = {.ox = ox, .numbers = numbers};
    TRY(pending_count_all(&s, req->recipients, req->n_recipients));
    for (size_t i = 0; i < req->n_handoffs; i++) {
        TRY(pending_count_all(&s, req->handoffs[i]->recipients, req->handoffs[i]->n_recipients));
    }
    return OK;
}

/* --- waking --- */

/* The row moves behind the handoffs of all earlier entries, where the leader looks for new ones. It takes its reference
 * to the body along. */
static enum err pending_row_activate(const struct pending_activation *w, struct pending_row row)
{
    struct op_context *ox = w->ox;
    struct key k;
    SCOPED_BUF(value, SIZE_MAX / 2);
    handoff_pending_key(&k, &ox->store, row.index, row.to);
    TRY(store_required(store_get_long(&ox->store, &k, &value)));
    TRY(store_del_long(&ox->store, &k));
    row.head.flags |= HANDOFF_ACTIVATED;
    row.head.entry_ms = ox->head.entry_ms;
    if (w->release_ms != 0) {
        row.head.flags |= HANDOFF_POSTPONED;
        row.head.entry_ms = w->release_ms;
    }
    memcpy(value.base + value.off, &row.head, sizeof(row.head));
    handoff_key(&k, &ox->store, ox->pos.index, w->activated << HANDOFF_SHARD_BITS | row.to.v);
    ox->changed = true;
    return store_put_long(&ox->store, &k, buf_slice(&value));
}

static enum err pending_activate(struct pending_activation *w, uint64_t number)
{
    struct key prefix;
    struct pending_row row;
    pending_prefix(&prefix, &w->ox->store, number >> HANDOFF_SHARD_BITS);
    enum err e = pending_row_first(&w->ox->store, &prefix, &row);
    w->activated += e == OK;
    for (; e == OK; e = pending_row_first(&w->ox->store, &prefix, &row)) {
        TRY(pending_row_activate(w, row));
    }
    return store_optional(e);
}

enum err pending_activate_all(struct pending_activation *w, Pb__Recipient *const *recipients, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < recipients[i]->n_pending_ids; k++) {
            TRY(pending_activate(w, recipients[i]->pending_ids[k]));
        }
    }
    return OK;
}

/* --- pending deliveries that nobody activates --- */

/* The first row of the table, if its time is over. ERR_NOTFOUND. */
static enum err pending_row_expired(const struct store *s, uint64_t now_ms, struct pending_row *out)
{
    struct key prefix;
    key_shard(&prefix, s, SHARD_PENDING);
    TRY(pending_row_first(s, &prefix, out));
    if (u64_minus(now_ms, out->head.entry_ms) < OUTCOME_PENDING_LIFETIME_MS) {
        return ERR_NOTFOUND;
    }
    return OK;
}

enum err pending_expiry_due(const struct store *s, uint64_t now_ms, bool *out)
{
    struct pending_row row;
    enum err e = pending_row_expired(s, now_ms, &row);
    *out = e == OK;
    return store_optional(e);
}

enum err pending_expire(struct op_context *ox)
{
    uint64_t begun = 0; /* the pending delivery whose rows are being dropped */
    for (size_t dropped = 0;; dropped++) {
        struct pending_row row;
        struct key k;
        enum err e = pending_row_expired(&ox->store, ox->head.entry_ms, &row);
        if (e != OK || (dropped >= PENDING_ROWS_EXPIRED_MAX && row.index != begun)) {
            return store_optional(e);
        }
        begun = row.index;
        handoff_pending_key(&k, &ox->store, row.index, row.to);
        TRY(store_del_long(&ox->store, &k));
        TRY(body_ref_drop(&ox->store, row.head.body_index, (uint16_t)row.head.body_ordinal, ox->head.entry_ms));
    }
}
