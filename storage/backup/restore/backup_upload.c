#include "storage/backup/restore/backup_upload.h"

#include "proto/base/kv_scope.h"
#include "proto/base/scope.h"
#include "replication/copy/copy_row.h"
#include "replication/offline/load.h"
#include "storage/backup/backup_codec.h"
#include "storage/backup/restore/backup_settle.h"
#include "storage/backup/restore/backup_staging.h"
#include "storage/mailbox/pb.h"

#define DELEGATED_BYTES_MIN (32 * 1024) /* Below this, the requests to the node cost ctl more than the files. */
#define REPLICA_BYTES 4                 /* in front of a key in the store */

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

/* The files of one shard, and which of their content is wanted. */
struct upload_order {
    struct backup_upload *upload;
    const struct backup_input *in;
    const struct backup_set *files; /* Only those with content. */
    bool follows;
    uint64_t after, last;
};

/* A standby site ends a page with each file, because the next pass continues there. */
static enum err followed_file_upload(const struct upload_order *o, const struct backup_entry *file, uint64_t *io_offset)
{
    SCOPED(paging_fini) struct paging p = {.u = NULL};
    const struct backup_visitor v = {
        .ctx = &p, .rows = rows_upload, .full_end = full_end, .entry = entry_upload, .broken = &o->upload->broken};
    paging_init(&p, o->upload, file->index);
    p.shadows = o->upload->shard.v == 0;
    p.after = o->after;
    p.last = o->last;
    if (file->kind == BACKUP_LOG) {
        p.step = PB__OP_RESTORE__STEP__ENTRIES;
        p.full_index = 0;
        p.offset = *io_offset;
    }
    TRY(backup_input_read_file(o->in, file, &v, o->upload->why));
    TRY(page_upload(&p));
    *io_offset = p.offset;
    return OK;
}

static enum err restored_files_upload(const struct upload_order *o)
{
    struct backup_upload *u = o->upload;
    SCOPED(paging_fini) struct paging p = {.u = NULL};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    const struct backup_visitor v = {
        .ctx = &p, .rows = rows_upload, .full_end = full_end, .entry = entry_upload, .broken = &u->broken};
    uint64_t *cuts = arena_calloc(&arena, u->shard.v + 1, sizeof(*cuts));
    TRY_ALLOC(cuts);
    cuts[u->shard.v] = o->last;
    paging_init(&p, u, o->files->files[0].index);
    TRY(backup_input_read(&(struct backup_input){o->files, o->in->dir, BACKUP_NOW, cuts}, u->shard, &v, u->why));
    return input_end(&p);
}

static enum err order_upload(const struct upload_order *o)
{
    if (!o->follows) {
        return restored_files_upload(o);
    }
    uint64_t offset = o->upload->taken; /* The shard may turn out to have more, from a node that has failed. */
    for (size_t i = 0; i < o->files->n; i++) {
        TRY(followed_file_upload(o, &o->files->files[i], &offset));
    }
    return OK;
}

/* --- on the shard's leader --- */

void backup_upload_describe(const struct backup_upload *u, Pb__TransferLoad *out)
{
    pb__transfer_load__init(out);
    out->attempt = u->attempt;
    out->taken = u->taken;
    out->dedupe_ms = u->cfg->dedupe_ms;
    out->last = UINT64_MAX;
}

void backup_upload_count(struct backup_upload *u, const struct transfer_done *done)
{
    u->taken = done->taken;
    u->rows += done->rows;
    u->entries += done->entries;
    u->bytes += done->bytes;
    u->broken += done->broken;
}

static enum err job_files_read(const struct transfer *t, char dir[BACKUP_PATH_BYTES_MAX], struct backup_set *out,
                               struct buf *why)
{
    const Pb__TransferLoad *load = t->job.load;
    if (load->staged != 0) {
        return backup_staged_load(t->staging, (struct shard_id){t->job.shard}, load->staged, dir, out, why);
    }
    TRY(backup_set_init_like(out, t->like));
    for (size_t i = 0; i < load->n_files; i++) {
        struct backup_entry file;
        if (backup_file_decode(load->files[i], t->like, &file) != OK || file.shard.v != t->job.shard) {
            return ERR_INVAL;
        }
        TRY(backup_set_add(out, &file));
    }
    if (out->n == 0) {
        return ERR_INVAL;
    }
    return OK;
}

enum err backup_load_job_run(const struct backup_connection *l, struct transfer *t, struct buf *why)
{
    const Pb__TransferLoad *load = t->job.load;
    char dir[BACKUP_PATH_BYTES_MAX] = "";
    SCOPED(backup_set_fini) struct backup_set files = {0};
    if (load == NULL) {
        return ERR_INVAL;
    }
    const struct backup_load_config cfg = {
        .dedupe_ms = load->dedupe_ms, .ctx = t->like->progress.ctx, .progress = t->like->progress.add};
    struct backup_upload u = {.cfg = &cfg,
                              .connection = l,
                              .shard = {t->job.shard},
                              .attempt = load->attempt,
                              .taken = load->taken,
                              .why = why};
    const struct backup_input in = {.set = &files, .dir = dir, .until_ms = BACKUP_NOW};
    TRY(job_files_read(t, dir, &files, why));
    TRY(order_upload(&(struct upload_order){&u, &in, &files, load->follows, load->after, load->last}));
    t->done = (struct transfer_done){
        .taken = u.taken, .rows = u.rows, .entries = u.entries, .bytes = u.bytes, .broken = u.broken};
    if (load->staged != 0) {
        backup_staged_remove(dir);
    }
    return OK;
}

/* --- in ctl --- */

/* After a node has failed, ctl sends the same pages, and the shard ignores those that it has. */
static enum err order_run_here(const struct backup_connection *l, struct transfer *t, struct buf *why)
{
    const struct upload_order *o = t->ctx;
    (void)l;
    (void)why;
    TRY(order_upload(o));
    t->done.taken = o->upload->taken;
    return OK;
}

static enum err order_dispatch(struct upload_order o)
{
    struct backup_upload *u = o.upload;
    const struct backup_set like = {.cluster = o.in->set->cluster,
                                    .shards = o.in->set->shards,
                                    .objects = o.in->set->objects,
                                    .progress = {u->cfg->progress, u->cfg->ctx}};
    SCOPED(transfer_fini) struct transfer t = {.like = NULL};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    Pb__TransferLoad load;
    uint64_t bytes = 0;
    for (size_t i = 0; i < o.files->n; i++) {
        bytes += o.files->files[i].bytes;
    }
    backup_upload_describe(u, &load);
    load.follows = o.follows;
    load.after = o.after;
    load.last = o.last;
    load.n_files = o.files->n;
    TRY(backup_files_encode(o.files->files, o.files->n, &arena, &load.files));
    transfer_init(&t, PB__TRANSFER_JOB__KIND__LOAD, &like, o.in->dir);
    t.job.shard = u->shard.v;
    t.job.load = &load;
    if (bytes >= DELEGATED_BYTES_MIN) {
        t.node = u->node;
    }
    t.ctx = &o;
    TRY(transfer_dispatch(u->connection, &t, order_run_here, NULL, u->why));
    backup_upload_count(u, &t.done);
    return OK;
}

static enum err planned_files_list(const struct backup_input *in, struct shard_id shard, struct backup_set *out,
                                   struct buf *why)
{
    SCOPED(backup_plan_fini) struct backup_plan plan = {.logs = NULL};
    TRY(backup_set_plan(in->set, shard, in->until_ms, &plan, why));
    struct backup_entry full = *plan.full;
    full.beside_log = false;
    *out = (struct backup_set){.cluster = in->set->cluster,
                               .shards = in->set->shards,
                               .objects = in->set->objects,
                               .progress = in->set->progress};
    TRY(backup_set_add(out, &full));
    for (size_t i = 0; i < plan.n_all && plan.logs[i]->first <= in->cuts[shard.v]; i++) {
        if (backup_entry_is_stored(plan.logs[i])) {
            TRY(backup_set_add(out, plan.logs[i]));
        }
    }
    return OK;
}

enum err backup_upload_files(struct backup_upload *u, const struct backup_input *in)
{
    SCOPED(backup_set_fini) struct backup_set files = {0};
    SCOPED(paging_fini) struct paging p = {.u = NULL};
    if (u->shard.v > in->set->shards) {
        paging_init(&p, u, 0);
        return input_end(&p);
    }
    TRY(planned_files_list(in, u->shard, &files, u->why));
    return order_dispatch((struct upload_order){.upload = u, .in = in, .files = &files, .last = in->cuts[u->shard.v]});
}

enum err backup_upload_full(struct backup_upload *u, const struct backup_input *in, const struct backup_entry *full)
{
    SCOPED(backup_set_fini) struct backup_set files = {0};
    TRY(backup_set_add(&files, full));
    return backup_upload_logs(u, in, &files, 0, UINT64_MAX);
}

enum err backup_upload_logs(struct backup_upload *u, const struct backup_input *in, const struct backup_set *logs,
                            uint64_t after, uint64_t last)
{
    if (logs->n == 0) {
        return OK;
    }
    return order_dispatch((struct upload_order){u, in, logs, true, after, last});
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
