#include "storage/backup/take/backup_upload_job.h"

#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "proto/schema/backup_read.pb-c.h"
#include "storage/apply/backup_entries.h"
#include "storage/backup/take/backup_output.h"
#include "storage/backup/take/backup_walk.h"

struct range_output {
    struct backup_output file;
    bool has_failed; /* The error came from writing, and not from reading the log. */
};

static void range_output_fini(struct range_output *o)
{
    backup_output_drop(&o->file);
}

static enum err range_entry_write(void *ctx, const struct repl_entry *entry, struct slice bytes)
{
    struct range_output *o = ctx;
    struct entry_head head;
    struct slice op;
    o->file.entry.last_ms = backup_entry_command(entry, &head, &op) ? head.entry_ms : 0;
    const enum err e = backup_output_add(&o->file, bytes, 1);
    o->has_failed = e != OK;
    return e;
}

static enum err range_store(const struct backup_pull *p, const Pb__LogRange *range, struct transfer_done *done)
{
    const struct backup_entry before = {.index = range->first - 1, .term = range->term_before};
    SCOPED(range_output_fini) struct range_output o = {.file.writer = NULL};
    struct backup_walk w = {.pull = p,
                            .index = before.index,
                            .term = before.term,
                            .upto = range->last,
                            .ctx = &o,
                            .visit = range_entry_write};
    if (range->shard > p->run->cfg->set->shards || range->first < 2 || range->last == UINT64_MAX) {
        return ERR_INVAL;
    }
    TRY(backup_output_open(p, &before, &o.file));
    const enum err e = backup_walk_run(&w);
    if (!o.has_failed && backup_pull_is_gap(e)) {
        return transfer_gap_add(done, range->shard, e);
    }
    if (!o.has_failed && backup_call_may_recover(e)) {
        return OK;
    }
    TRY(backup_pull_explain(p, "reading its log", e));
    return backup_output_end(&o.file, w.index, w.term, range->wall_ms);
}

static enum err ranges_store(struct backup_pull p, struct transfer *t)
{
    const Pb__TransferJob *job = &t->job;
    struct backup_objects *objects = &p.run->cfg->set->objects;
    for (size_t i = 0; i < job->n_ranges; i++) {
        p.shard.v = job->ranges[i]->shard;
        TRY(range_store(&p, job->ranges[i], &t->done));
    }
    const enum err e = backup_bundle_flush(objects, p.why);
    if (planted(PLANT_TRANSFER_UNFINISHED)) {
        return OK;
    }
    return e;
}

/* The time of the last entry lets later runs recognize the history, whatever the leaders' clocks say. */
static enum err base_store(const struct backup_pull *p)
{
    Pb__ReadBackupEffects request = PB__READ_BACKUP_EFFECTS__INIT;
    const Pb__ReadBackupEffectsResult *reply = NULL;
    TRY(backup_pull_rows(p));
    struct backup_entry *base = &p->run->cfg->set->files[0];
    request.index = base->index + 1;
    request.term_before = base->term;
    request.last = base->index;
    if (p->connection->call(p->connection, p->shard, rpc_backup_effects(&request, &reply), NULL) == OK) {
        base->last_ms = reply->before_ms;
    }
    return OK;
}

enum err backup_upload_job_run(const struct backup_connection *l, struct transfer *t, struct buf *why)
{
    struct backup_set *files = &t->done.files;
    SCOPED(backup_bundle_fini) struct backup_bundle bundle = {.stored = 0};
    const struct backup_take_config cfg = {.set = files, .dir = t->dir};
    struct backup_run run = {.cfg = &cfg, .number = t->job.number, .lock = PTHREAD_MUTEX_INITIALIZER};
    const struct backup_pull p = {.run = &run, .connection = l, .shard = {t->job.shard}, .why = why};
    *files = (struct backup_set){.cluster = t->like->cluster,
                                 .shards = t->like->shards,
                                 .objects = backup_objects_of_chain(&t->like->objects, 0),
                                 .progress = t->like->progress};
    memcpy(files->objects.run, t->like->objects.run, sizeof(files->objects.run));
    if (t->job.kind == PB__TRANSFER_JOB__KIND__BASE) {
        return base_store(&p);
    }
    files->objects.bundle = &bundle;
    const enum err e = ranges_store(p, t);
    files->objects.bundle = NULL;
    return e;
}
