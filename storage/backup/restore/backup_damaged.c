#include "storage/backup/restore/backup_damaged.h"

#include "proto/base/kv_scope.h"
#include "proto/base/scope.h"
#include "replication/copy/copy_row.h"
#include "replication/log/body.h"
#include "replication/offline/load.h"
#include "replication/volume_health.h"
#include "storage/apply/fsm.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/restore/backup_shard.h"
#include "storage/kv/kv_mem.h"
#include "storage/mailbox/pb.h"

struct finding {
    const struct backup_damaged *wanted;
    const struct backup_entry *file;
    struct backup_numbers bodies; /* the indexes of those that the file can have */
    bool wants_rows;
    struct buf rows; /* that `found` has not got yet */
    uint64_t index;  /* of their body */
    struct kv *kv;   /* in which an entry's body is cut into chunks */
    struct storage_fsm *machine;
};

static void finding_fini(struct finding *f)
{
    backup_numbers_fini(&f->bodies);
    buf_fini(&f->rows);
    storage_fsm_free(f->machine);
    if (f->kv != NULL) {
        kv_close(f->kv);
    }
}

static bool is_of_shard(const struct finding *f, const Pb__Damage *d)
{
    return d->has_shard && d->shard == f->file->shard.v;
}

/* A full backup may have bodies of entries above its index, but those were not committed yet. */
static enum err wants_collect(struct finding *f)
{
    for (size_t i = 0; i < f->wanted->n; i++) {
        const Pb__Damage *d = f->wanted->damage[i];
        if (is_of_shard(f, d) && d->is_body && d->index >= f->file->first && d->index <= f->file->index) {
            TRY(backup_numbers_add(&f->bodies, d->index));
        }
        f->wants_rows = f->wants_rows || (is_of_shard(f, d) && !d->is_body && f->file->kind == BACKUP_FULL);
    }
    backup_numbers_sort(&f->bodies);
    return OK;
}

static enum err rows_flush(struct finding *f)
{
    if (f->rows.len > 0) {
        TRY(f->wanted->found(f->wanted->ctx, buf_slice(&f->rows)));
    }
    buf_reset(&f->rows);
    return OK;
}

static bool row_is_wanted(const struct finding *f, const struct load_row *row)
{
    if ((row->letter == 'B' || row->letter == 'P') && backup_numbers_has(&f->bodies, row->index)) {
        return true;
    }
    for (size_t i = 0; f->wants_rows && i < f->wanted->n; i++) {
        const Pb__Damage *d = f->wanted->damage[i];
        if (d->key.len == row->key.n + 1 && d->key.data[0] == row->letter && is_of_shard(f, d) &&
            slice_eq(slice_sub(pb_slice(d->key), 1, d->key.len), row->key)) {
            return true;
        }
    }
    return false;
}

static enum err rows_search(void *ctx, struct slice rows)
{
    struct finding *f = ctx;
    while (rows.n > 0) {
        struct load_row row;
        TRY(load_row_take(&rows, &row));
        if (row.gone || !row_is_wanted(f, &row)) {
            continue;
        }
        if (row.index != f->index || f->rows.len + row.bytes.n > VOLUME_OFFER_BYTES_MAX) {
            TRY(rows_flush(f));
        }
        f->index = row.index;
        TRY(buf_append_slice(&f->rows, row.bytes));
    }
    return OK;
}

static enum err entry_search(void *ctx, const struct repl_entry *entry)
{
    struct finding *f = ctx;
    struct repl_fsm fsm = {.ctx = NULL};
    if (!backup_numbers_has(&f->bodies, entry->head.index)) {
        return OK;
    }
    SCOPED_BUF(chunks, 2 * REPL_ENTRY_BYTES_MAX);
    SCOPED_TXN(t);
    storage_fsm_bind(f->machine, &fsm);
    TRY(kv_begin(f->kv, true, &t));
    TRY(load_entry_chunks(t, &fsm, entry, &chunks));
    return rows_search(f, buf_slice(&chunks));
}

enum err backup_damaged_find(const struct backup_input *in, const struct backup_entry *file,
                             const struct backup_damaged *wanted, struct buf *why)
{
    SCOPED(finding_fini) struct finding f = {.wanted = wanted, .file = file};
    const struct backup_visitor visitor = {.ctx = &f, .rows = rows_search, .entry = entry_search};
    const struct storage_fsm_config cfg = {.shard = file->shard};
    buf_init(&f.rows, VOLUME_OFFER_BYTES_MAX);
    TRY(wants_collect(&f));
    if (f.bodies.n == 0 && !f.wants_rows) {
        return OK;
    }
    TRY(kv_mem_new(&f.kv));
    TRY(storage_fsm_new(&cfg, &f.machine));
    TRY(backup_input_read_file(in, file, &visitor, why));
    return rows_flush(&f);
}

/* --- rows that have changed since the full backup --- */

static bool is_of_state(const Pb__Damage *d, struct shard_id shard)
{
    return d->has_shard && d->shard == shard.v && !d->is_body && d->key.len > 0 && d->key.data[0] == 'S' &&
           d->key.len - 1 <= KV_KEY_BYTES_MAX - STORE_PREFIX_BYTES;
}

bool backup_damaged_has_state(Pb__Damage *const *damage, size_t n, struct shard_id shard)
{
    for (size_t i = 0; i < n; i++) {
        if (is_of_state(damage[i], shard)) {
            return true;
        }
    }
    return false;
}

static enum err state_row_offer(const struct store *s, const Pb__Damage *d, const struct backup_damaged *wanted)
{
    struct key k = {.n = 0};
    struct slice value;
    SCOPED_BUF(row, VOLUME_OFFER_BYTES_MAX);
    key_bytes(&k, s->prefix, STORE_PREFIX_BYTES);
    key_bytes(&k, d->key.data + 1, d->key.len - 1);
    const enum err e = kv_get(s->t, key_slice(&k), &value);
    if (e != OK) {
        return store_optional(e);
    }
    TRY(copy_row_put(&row, pb_slice(d->key), value, 0));
    return wanted->found(wanted->ctx, buf_slice(&row));
}

enum err backup_damaged_replay(const struct backup_restore_config *cfg, struct shard_id shard,
                               const struct backup_damaged *wanted, struct buf *why)
{
    struct backup_restored restored;
    struct store s;
    SCOPED(backup_shard_fini) struct backup_shard x = {.cfg = cfg, .shard = shard, .out = &restored, .why = why};
    TRY(backup_shard_fill(&x));
    TRY(backup_shard_store(&x, &s));
    for (size_t i = 0; i < wanted->n; i++) {
        if (is_of_state(wanted->damage[i], shard)) {
            TRY(state_row_offer(&s, wanted->damage[i], wanted));
        }
    }
    return OK;
}

/* --- rows that a full backup lacks --- */

static enum err damaged_search(void *ctx, struct slice rows)
{
    bool *found = ctx;
    while (rows.n > 0) {
        struct load_row row;
        TRY(load_row_take(&rows, &row));
        *found = *found || copy_row_is_damaged(row.bytes);
    }
    return OK;
}

enum err backup_lacks_state(const struct backup_input *in, bool *out, struct buf *why)
{
    const struct backup_visitor visitor = {.ctx = out, .rows = damaged_search};
    *out = false;
    for (struct shard_id shard = {0}; shard.v <= in->set->shards && !*out; shard.v++) {
        const struct backup_entry *full = backup_set_lacking(in->set, shard, in->until_ms);
        if (full != NULL) {
            TRY(backup_input_read_file(in, full, &visitor, why));
        }
    }
    return OK;
}
