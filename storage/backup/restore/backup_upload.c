#include "storage/backup/restore/backup_upload.h"

#include "proto/base/kv_scope.h"
#include "proto/base/scope.h"
#include "replication/copy/copy_row.h"
#include "replication/offline/load.h"
#include "storage/backup/restore/backup_settle.h"
#include "storage/mailbox/pb.h"

#define REPLICA_BYTES 4 /* in front of a key in the store */

struct paging {
    struct backup_upload *u;
    Pb__OpRestore__Step step; /* of the page */
    struct buf page;
    size_t page_entries;
    uint64_t offset; /* of the page */
    uint64_t full_index;
    uint64_t after, last; /* the entries that are wanted */
    bool shadows;
    struct buf dead;  /* the tombstones of bodies */
    struct buf bytes; /* of one row or entry */
};

static void paging_init(struct paging *p, struct backup_upload *u, uint64_t full_index)
{
    *p = (struct paging){.u = u, .step = PB__OP_RESTORE__STEP__ROWS, .full_index = full_index, .last = UINT64_MAX};
    buf_init(&p->page, BACKUP_PAGE_BYTES);
    buf_init(&p->dead, SIZE_MAX / 2);
    buf_init(&p->bytes, SAVED_ENTRY_BYTES_MAX);
}

static void paging_fini(struct paging *p)
{
    buf_fini(&p->page);
    buf_fini(&p->dead);
    buf_fini(&p->bytes);
}

/* bytes: what the step counts in the shard's input. */
static enum err upload_step(struct paging *p, Pb__OpRestore__Step step, size_t bytes)
{
    struct backup_upload *u = p->u;
    const Pb__OpRestoreResult *answer;
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    op.step = step;
    op.attempt = u->attempt;
    op.offset = p->offset;
    op.index = p->full_index;
    op.data = pb_bytes(buf_slice(&p->page));
    op.dedupe_ms = u->cfg->dedupe_ms;
    p->offset += bytes;
    if (bytes == 0 || p->offset > u->taken) {
        TRY(backup_step_send(u->connection, u->shard, &op, &answer, u->why));
        u->taken = answer->offset;
    }
    return OK;
}

static enum err page_upload(struct paging *p)
{
    if (p->page.len == 0) {
        return OK;
    }
    TRY(upload_step(p, p->step, p->page.len));
    if (p->u->cfg->progress != NULL) {
        p->u->cfg->progress(p->u->cfg->ctx, p->page.len);
    }
    buf_reset(&p->page);
    p->page_entries = 0;
    return OK;
}

/* --- rows --- */

static enum err page_add(struct paging *p, struct slice row)
{
    if (p->page.len + row.n > BACKUP_PAGE_BYTES) {
        TRY(page_upload(p));
    }
    return buf_append_slice(&p->page, row);
}

/* A replica deletes a dead body when it likes, and its tombstone with it. Chunks that came after that would stay for
 * ever, so the tombstones come last. The bodies of entries that the source had not applied yet come with those
 * entries. */
static enum err rows_upload(void *ctx, struct slice rows)
{
    struct paging *p = ctx;
    p->u->bytes += rows.n;
    while (rows.n > 0) {
        struct load_row row;
        TRY(load_row_take(&rows, &row));
        p->u->rows++;
        if (row.letter == 'Q') {
            TRY(buf_append_slice(&p->dead, row.bytes));
        } else if (row.letter == 'S' && p->shadows) {
            TRY(page_add(p, row.bytes));
            p->page.base[p->page.off + p->page.len - row.bytes.n + COPY_ROW_HEAD_BYTES + 1] |= STORE_SHADOW;
        } else if (row.letter == 'S' ? !restoring_keeps(p->u->shard, row.key) : row.index <= p->full_index) {
            TRY(page_add(p, row.bytes));
        }
    }
    return OK;
}

static enum err full_end(void *ctx, uint64_t index, uint64_t term)
{
    struct paging *p = ctx;
    (void)index;
    (void)term;
    for (struct slice rest = buf_slice(&p->dead); rest.n > 0;) {
        struct load_row row;
        TRY(load_row_take(&rest, &row));
        TRY(page_add(p, row.bytes));
    }
    TRY(page_upload(p));
    p->step = PB__OP_RESTORE__STEP__ENTRIES;
    return upload_step(p, PB__OP_RESTORE__STEP__FULL_END, 1);
}

/* --- entries --- */

/* Only an entry that is larger than a page is cut. */
static enum err entry_upload(void *ctx, const struct repl_entry *entry)
{
    struct paging *p = ctx;
    if (entry->head.index <= p->after || entry->head.index > p->last) {
        return OK;
    }
    p->u->entries++;
    p->u->bytes += entry->head.data.n + entry->body.n;
    buf_reset(&p->bytes);
    TRY(saved_entry_put(&p->bytes, entry));
    for (size_t at = 0; at < p->bytes.len; at += BACKUP_PAGE_BYTES) {
        TRY(page_add(p, slice_sub(buf_slice(&p->bytes), at, at + BACKUP_PAGE_BYTES)));
    }
    if (++p->page_entries < RESTORING_ENTRIES_MAX) {
        return OK;
    }
    return page_upload(p);
}

/* --- a shard --- */

static enum err input_end(struct paging *p)
{
    TRY(page_upload(p));
    return upload_step(p, PB__OP_RESTORE__STEP__LOADED, 0);
}

enum err backup_upload_files(struct backup_upload *u, const struct backup_input *in)
{
    SCOPED(backup_plan_fini) struct backup_plan plan = {.logs = NULL};
    SCOPED(paging_fini) struct paging p = {.u = NULL};
    const struct backup_visitor v = {
        .ctx = &p, .rows = rows_upload, .full_end = full_end, .entry = entry_upload, .broken = &u->broken};
    paging_init(&p, u, 0);
    if (u->shard.v <= in->set->shards) {
        TRY(backup_set_plan(in->set, u->shard, in->until_ms, &plan, u->why));
        p.full_index = plan.full->index;
        TRY(backup_input_read(in, u->shard, &v, u->why));
    }
    return input_end(&p);
}

enum err backup_upload_full(struct backup_upload *u, const struct backup_input *in, const struct backup_entry *full)
{
    SCOPED(paging_fini) struct paging p = {.u = NULL};
    const struct backup_visitor v = {.ctx = &p, .rows = rows_upload, .full_end = full_end, .broken = &u->broken};
    paging_init(&p, u, full->index);
    p.shadows = u->shard.v == 0;
    return backup_input_read_file(in, full, &v, u->why);
}

enum err backup_upload_log(struct backup_upload *u, const struct backup_input *in, const struct backup_entry *log,
                           uint64_t after, uint64_t last)
{
    SCOPED(paging_fini) struct paging p = {.u = NULL};
    const struct backup_visitor v = {.ctx = &p, .entry = entry_upload};
    paging_init(&p, u, 0);
    p.step = PB__OP_RESTORE__STEP__ENTRIES;
    p.offset = u->taken;
    p.after = after;
    p.last = last;
    TRY(backup_input_read_file(in, log, &v, u->why));
    return page_upload(&p);
}

static enum err store_walk(struct paging *p, const struct store *s)
{
    const struct slice replica = slice_make(s->prefix, REPLICA_BYTES);
    struct slice key;
    struct slice value;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(s->t, &c));
    enum err e = kv_cursor_seek(c, replica, &key, &value);
    while (e == OK && slice_eq(slice_sub(key, 0, REPLICA_BYTES), replica)) {
        buf_reset(&p->bytes);
        TRY(copy_row_put(&p->bytes, slice_sub(key, REPLICA_BYTES, key.n), value, false));
        TRY(rows_upload(p, buf_slice(&p->bytes)));
        e = kv_cursor_next(c, &key, &value);
    }
    return store_optional(e);
}

enum err backup_upload_shard(struct backup_upload *u, struct backup_shard *from)
{
    SCOPED(paging_fini) struct paging p = {.u = NULL};
    struct store s;
    paging_init(&p, u, restore_index(from->r));
    TRY(backup_shard_store(from, &s));
    TRY(store_walk(&p, &s));
    TRY(full_end(&p, 0, 0));
    return input_end(&p);
}
