#include "storage/backup/backup_transfer.h"

#include "proto/base/hex.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_codec.h"
#include "storage/backup/backup_parallel.h"
#include "storage/mailbox/pb.h"

#define SAMPLED_ONE_IN 100
#define LOCAL_TRANSFERS_MAX 64 /* Each takes about 25 MiB of memory. */
#define NUMBER_MAX 999999      /* Names have room for six digits. */

void transfer_init(struct transfer *t, Pb__TransferJob__Kind kind, const struct backup_set *like, const char *dir)
{
    *t = (struct transfer){.job = PB__TRANSFER_JOB__INIT, .like = like, .dir = dir};
    t->job.kind = kind;
    t->job.cluster = pb_bytes(slice_make(like->cluster.b, sizeof(like->cluster.b)));
    t->job.shards = like->shards;
    t->job.prefix = (char *)(uintptr_t)like->objects.prefix;
    t->job.run = (char *)(uintptr_t)like->objects.run;
    t->job.object_bytes = like->objects.object_bytes;
    t->job.reads_back = like->objects.reads_back && !like->objects.skips_data_read_back;
}

void transfer_done_fini(struct transfer_done *done)
{
    backup_set_fini(&done->files);
    buf_fini(&done->gaps);
    *done = (struct transfer_done){.taken = 0};
}

void transfer_fini(struct transfer *t)
{
    transfer_done_fini(&t->done);
}

enum err transfer_gap_add(struct transfer_done *done, uint32_t shard, enum err e)
{
    Pb__RangeGap gap = PB__RANGE_GAP__INIT;
    gap.shard = shard;
    gap.status = e;
    done->gaps.limit_bytes = SIZE_MAX / 2;
    return buf_append(&done->gaps, &gap, sizeof(gap));
}

struct shard_id transfer_shard(const Pb__TransferJob *job)
{
    if (job->n_ranges > 0) {
        return (struct shard_id){job->ranges[0]->shard};
    }
    return (struct shard_id){job->shard};
}

/* A node could report uploads that are garbage, so ctl reads some of them. */
static enum err uploads_sample(const struct transfer *t, struct buf *why)
{
    const struct backup_objects *o = &t->like->objects;
    for (const struct backup_entry *f = t->done.files.files; f < t->done.files.files + t->done.files.n; f++) {
        for (uint64_t part = 0; part * o->object_bytes < f->bytes; part++) {
            if (rng_below(rng_system(), SAMPLED_ONE_IN) == 0) {
                TRY(backup_parts_sample(o, f, part, why));
            }
        }
    }
    return OK;
}

static enum err delegation_run(const struct backup_connection *l, struct transfer *t, struct buf *why)
{
    TRY(l->delegate(l, t, why));
    return uploads_sample(t, why);
}

/* Returns true if this process need not repeat the job. */
static bool delegation_is_final(const struct transfer *t, enum err e)
{
    return e == OK || (e == ERR_STALE && t->job.kind == PB__TRANSFER_JOB__KIND__BASE);
}

static enum err delegation_try(const struct backup_connection *l, struct transfer *t)
{
    SCOPED_BUF(reason, BACKUP_WHY_BYTES_MAX);
    if (l->delegate == NULL || t->node == 0 || !backup_set_is_encrypted(t->like)) {
        return ERR_UNSUPPORTED;
    }
    const enum err e = delegation_run(l, t, &reason);
    if (!delegation_is_final(t, e) && l->on_fallback != NULL) {
        l->on_fallback(l, t, e, buf_slice(&reason));
    }
    return e;
}

static enum err local_run(const struct backup_connection *l, struct transfer *t, transfer_runner run, struct buf *why)
{
    if (l->local_transfers == NULL) {
        return run(l, t, why);
    }
    while (__atomic_add_fetch(l->local_transfers, 1, __ATOMIC_RELAXED) > LOCAL_TRANSFERS_MAX) {
        __atomic_sub_fetch(l->local_transfers, 1, __ATOMIC_RELAXED);
        l->pause(l);
    }
    const enum err e = run(l, t, why);
    __atomic_sub_fetch(l->local_transfers, 1, __ATOMIC_RELAXED);
    return e;
}

/* An attempt that has failed may still be uploading, so the next one uses other names. If the cause lies with the
 * bucket or the shard, ctl's own attempt explains it. */
enum err transfer_dispatch(const struct backup_connection *l, struct transfer *t, transfer_runner run,
                           struct backup_set *numbers, struct buf *why)
{
    if (numbers != NULL) {
        t->job.number = backup_set_number(numbers);
    }
    const enum err e = delegation_try(l, t);
    if (delegation_is_final(t, e)) {
        return e;
    }
    transfer_fini(t);
    if (numbers != NULL && e != ERR_UNSUPPORTED) {
        t->job.number = backup_set_number(numbers);
    }
    return local_run(l, t, run, why);
}

/* --- between ctl and a node --- */

static bool stores_files(const Pb__TransferJob *job)
{
    return job->kind == PB__TRANSFER_JOB__KIND__LOGS || job->kind == PB__TRANSFER_JOB__KIND__BASE;
}

enum err transfer_set_init(const Pb__TransferJob *job, struct backup_set *out)
{
    struct backup_objects *o = &out->objects;
    uint8_t run[BACKUP_RUN_DIGITS / 2];
    const bool has_run = strlen(job->run) == BACKUP_RUN_DIGITS && hex_decode(slice_str(job->run), run);
    if (job->cluster.len != sizeof(out->cluster.b) || job->shards > SHARDS_MAX || job->shard > SHARDS_MAX ||
        job->object_bytes == 0 || job->object_bytes > BACKUP_OBJECT_BYTES_MAX ||
        strlen(job->prefix) >= sizeof(o->prefix) ||
        (stores_files(job) && (!has_run || job->number == 0 || job->number > NUMBER_MAX))) {
        return ERR_INVAL;
    }
    memcpy(out->cluster.b, job->cluster.data, sizeof(out->cluster.b));
    out->shards = job->shards;
    memcpy(o->prefix, job->prefix, strlen(job->prefix) + 1);
    if (has_run) {
        memcpy(o->run, job->run, sizeof(o->run));
    }
    o->object_bytes = job->object_bytes;
    o->reads_back = job->reads_back;
    return OK;
}

enum err transfer_result_encode(const struct transfer *t, struct arena *arena, Pb__TransferResult *out)
{
    pb__transfer_result__init(out);
    out->n_files = t->done.files.n;
    out->taken = t->done.taken;
    out->rows = t->done.rows;
    out->entries = t->done.entries;
    out->bytes = t->done.bytes;
    out->broken = t->done.broken;
    out->n_gaps = transfer_gap_count(&t->done);
    out->gaps = arena_calloc(arena, out->n_gaps + 1, sizeof(Pb__RangeGap *));
    TRY_ALLOC(out->gaps);
    for (size_t i = 0; i < out->n_gaps; i++) {
        out->gaps[i] = transfer_gap_at(&t->done, i);
    }
    return backup_files_encode(t->done.files.files, t->done.files.n, arena, &out->files);
}

static const Pb__LogRange *job_range_find(const Pb__TransferJob *job, uint32_t shard)
{
    for (size_t i = 0; i < job->n_ranges; i++) {
        if (job->ranges[i]->shard == shard) {
            return job->ranges[i];
        }
    }
    return NULL;
}

static bool is_assigned(const struct transfer *t, const struct backup_entry *f)
{
    struct backup_entry expected = {.kind = f->kind, .shard = f->shard};
    backup_parts_name(&t->like->objects, t->job.number, &expected);
    if (strcmp(expected.name, f->name) != 0 || f->chain_s != 0 || f->series != 0 || f->beside_log || f->may_merge ||
        backup_set_tip(&t->done.files, f->shard) != NULL) {
        return false;
    }
    if (t->job.kind == PB__TRANSFER_JOB__KIND__BASE) {
        return f->kind == BACKUP_FULL && f->shard.v == t->job.shard;
    }
    const Pb__LogRange *range = job_range_find(&t->job, f->shard.v);
    return range != NULL && f->first == range->first && f->index == range->last && f->wall_ms == range->wall_ms;
}

enum err transfer_result_accept(struct transfer *t, const Pb__TransferResult *result)
{
    if (t->job.kind == PB__TRANSFER_JOB__KIND__BASE && result->n_files != 1) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    for (size_t i = 0; i < result->n_files; i++) {
        struct backup_entry file;
        if (backup_file_decode(result->files[i], t->like, &file) != OK || !is_assigned(t, &file)) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        TRY(backup_set_add(&t->done.files, &file));
    }
    for (size_t i = 0; i < result->n_gaps; i++) {
        const Pb__RangeGap *gap = result->gaps[i];
        if (job_range_find(&t->job, gap->shard) == NULL || gap->status == OK) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        TRY(transfer_gap_add(&t->done, gap->shard, err_from_wire(gap->status)));
    }
    t->done.taken = result->taken;
    t->done.rows = result->rows;
    t->done.entries = result->entries;
    t->done.bytes = result->bytes;
    t->done.broken = result->broken;
    return OK;
}
