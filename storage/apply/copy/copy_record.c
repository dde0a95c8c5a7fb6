#include "storage/apply/copy/copy_record.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/apply/account/rows.h"
#include "storage/mailbox/changes.h"

#define HEAD_BYTES 24

static void record_key(struct key *k, const struct store *s, struct account_id a, const uint8_t id[16])
{
    key_shard(k, s, SHARD_COPIES);
    key_u64(k, a.v);
    key_bytes(k, id, 16);
}

enum err copy_record_decode(struct slice value, struct copy_record *out)
{
    if (value.n < HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out, value.p, HEAD_BYTES);
    if (out->n > COPY_RUNS_MAX || value.n != HEAD_BYTES + out->n * sizeof(struct copy_run)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out->runs, value.p + HEAD_BYTES, out->n * sizeof(struct copy_run));
    return OK;
}

static enum err copy_record_get(const struct store *s, struct account_id a, const uint8_t id[16],
                                struct copy_record *out)
{
    struct key k;
    struct slice v;
    record_key(&k, s, a, id);
    TRY(store_get(s, &k, &v));
    return copy_record_decode(v, out);
}

enum err copy_record_put(const struct store *s, struct account_id a, const uint8_t id[16], const struct copy_record *r)
{
    struct key k;
    record_key(&k, s, a, id);
    return store_put_row(s, &k, r, HEAD_BYTES + r->n * sizeof(struct copy_run));
}

enum err copy_record_del(const struct store *s, struct account_id a, const uint8_t id[16])
{
    struct key k;
    record_key(&k, s, a, id);
    return store_del_must(s, &k);
}

enum err copy_records_open(struct scan *sc, const struct store *s, struct account_id a)
{
    struct key prefix;
    key_shard(&prefix, s, SHARD_COPIES);
    key_u64(&prefix, a.v);
    return scan_open(sc, s, &prefix);
}

enum err copy_records_next(struct scan *sc, struct u128 *out_id, struct copy_record *out)
{
    struct slice rest;
    struct slice value;
    TRY(scan_next(sc, &rest, &value));
    if (rest.n != sizeof(out_id->b)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out_id->b, rest.p, rest.n);
    return copy_record_decode(value, out);
}

static enum err copy_record_room(const struct copy_record *r, uint32_t first)
{
    bool joins = r->n > 0 && r->runs[r->n - 1].last + 1 == first;
    if (!joins && r->n >= COPY_RUNS_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

static void copy_record_add(struct copy_record *r, uint32_t first, uint32_t last)
{
    if (r->n > 0 && r->runs[r->n - 1].last + 1 == first) {
        r->runs[r->n - 1].last = last;
        return;
    }
    ASSERT(r->n < COPY_RUNS_MAX);
    r->runs[r->n].first = first;
    r->runs[r->n].last = last;
    r->n++;
}

enum err copy_step_load(struct op_context *ox, struct account_id a, ProtobufCBinaryData copy_id, struct copy_step *out)
{
    if (copy_id.len == 0) {
        return OK;
    }
    if (copy_id.len != 16) {
        return ERR_INVAL;
    }
    out->account = a;
    out->id = copy_id.data;
    enum err e = copy_record_get(&ox->store, a, out->id, &out->record);
    out->recorded = e == OK;
    return store_optional(e);
}

enum err copy_step_check(const struct copy_step *s, const struct op_mailbox *to)
{
    if (s->recorded && (s->record.staging != 0 || s->record.undoing || s->record.mailbox != to->id)) {
        return ERR_STALE;
    }
    return copy_record_room(&s->record, to->row.uidnext);
}

enum err copy_step_commit(struct op_context *ox, struct copy_step *s, const struct op_mailbox *to, uint32_t first,
                          uint32_t n, bool last)
{
    if (s->id == NULL || (last && !s->recorded)) {
        return OK;
    }
    ox->changed = true;
    if (last) {
        return copy_record_del(&ox->store, s->account, s->id);
    }
    if (n > 0) {
        copy_record_add(&s->record, first, first + n - 1);
    }
    s->record.mailbox = to->id;
    s->record.entry_ms = ox->head.entry_ms;
    return copy_record_put(&ox->store, s->account, s->id, &s->record);
}

enum err copy_step_touch(struct op_context *ox, struct account_id a, ProtobufCBinaryData copy_id)
{
    struct copy_step s = {.id = NULL};
    TRY(copy_step_load(ox, a, copy_id, &s));
    if (!s.recorded || ox->head.entry_ms < s.record.entry_ms + COPY_IDLE_MS / 10) {
        return OK;
    }
    s.record.entry_ms = ox->head.entry_ms;
    return copy_record_put(&ox->store, a, s.id, &s.record);
}

/* Takes up to OP_UIDS_MAX UIDs off the end of the record. */
static enum err take_last(struct copy_record *r, struct uidset *out)
{
    uint32_t left = OP_UIDS_MAX;
    while (r->n > 0 && left > 0) {
        struct copy_run *run = &r->runs[r->n - 1];
        uint32_t count = run->last - run->first + 1;
        uint32_t take = u32_min(count, left);
        TRY(uidset_add_range(out, run->last - take + 1, run->last));
        left -= take;
        if (take == count) {
            r->n--;
        } else {
            run->last -= take;
        }
    }
    return OK;
}

/* The MODSEQ at which the first copy was made that the next step would remove. ERR_NOTFOUND: it removes none. */
static enum err first_copy_modseq(struct op_context *ox, struct op_account *a, const struct copy_record *r,
                                  uint64_t *out)
{
    struct copy_record rest = *r;
    struct op_mailbox *to;
    struct message_row row;
    uint32_t uid;
    SCOPED_UIDSET(uids);
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    TRY(op_mailbox(ox, a, r->mailbox, &to));
    TRY(take_last(&rest, &uids));
    TRY(message_walk_open(&walk, &ox->store, a->id, to->id, &uids, 1));
    TRY(message_walk_next(&walk, &uid, &row));
    *out = row.created_modseq;
    return OK;
}

/* ERR_STALE: an original has changed after `since` and is \Deleted, or too many messages have changed to tell. */
static enum err check_not_marked(struct op_context *ox, struct account_id a, uint32_t source, uint64_t since,
                                 const struct uidset *originals)
{
    SCOPED(changes_walk_close) struct changes_walk walk = {.store = NULL};
    TRY(changes_walk_open(&walk, &ox->store, a, source, since));
    for (uint32_t n = 0; n <= CHANGES_ONE_BY_ONE_MAX; n++) {
        struct message_row row;
        uint32_t uid;
        const enum err e = changes_walk_next(&walk, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        if ((row.flags & FLAG_DELETED) != 0 && uidset_has(originals, uid)) {
            break;
        }
    }
    return ERR_STALE;
}

enum err copy_undo_check(struct op_context *ox, struct op_account *a, const struct copy_record *r, uint64_t source,
                         const struct uidset *originals)
{
    struct op_mailbox *from = NULL;
    uint64_t since = 0;
    SCOPED_UIDSET(expunged);
    SCOPED_UIDSET(lost);
    enum err e = first_copy_modseq(ox, a, r, &since);
    if (e != OK) {
        return store_optional(e);
    }
    TRY(store_optional(op_mailbox(ox, a, source, &from)));
    if (from == NULL || since < from->row.expunge_floor) {
        return ERR_STALE;
    }
    TRY(history_read(&ox->store, a->id, from->id, since, from->row.modseq, &expunged));
    TRY(uidset_intersect(&lost, &expunged, originals));
    if (lost.n > 0) {
        return ERR_STALE;
    }
    return check_not_marked(ox, a->id, from->id, since, originals);
}

static enum err remove_copies(struct op_context *ox, struct op_mailbox *m, const struct uidset *uids,
                              struct uidset *removed)
{
    struct op_rows rows;
    TRY(op_rows_collect(ox, m, uids, &rows));
    if (rows.n == 0) {
        return OK;
    }
    for (size_t i = 0; i < rows.n; i++) {
        TRY(uidset_add(removed, rows.list[i].uid));
    }
    return op_rows_expunge(ox, m, &rows, OP_DISPOSAL_DROP);
}

static enum err undo_last(struct op_context *ox, struct op_mailbox *m, struct copy_record *r, struct uidset *removed)
{
    struct uidset *uids = op_set(ox);
    TRY(take_last(r, uids));
    if (uids->n == 0) {
        return OK;
    }
    return remove_copies(ox, m, uids, removed);
}

enum err copy_undo_step(struct op_context *ox, struct op_account *a, const uint8_t id[16], struct copy_record *r,
                        struct uidset *removed)
{
    struct op_mailbox *m;
    enum err e = op_mailbox(ox, a, r->mailbox, &m);
    if (e == ERR_NOTFOUND) {
        r->n = 0; /* the destination was deleted, and the copies with it */
    } else {
        TRY(e);
        TRY(undo_last(ox, m, r, removed));
    }
    ox->changed = true;
    r->undoing = 1;
    if (ox->head.level >= LEVEL_COPY_STEPS) {
        r->entry_ms = ox->head.entry_ms;
    }
    if (r->n == 0) {
        return copy_record_del(&ox->store, a->id, id);
    }
    return copy_record_put(&ox->store, a->id, id, r);
}
