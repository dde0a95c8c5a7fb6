#include "storage/backup/failover/join.h"

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/apply/backup_entries.h"
#include "storage/backup/backup_chains.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/encrypted/inherited.h"
#include "storage/backup/failover/failover_calls.h"
#include "storage/backup/failover/promotions.h"
#include "storage/backup/increment/log_scan.h"
#include "storage/backup/take/backup_output.h"
#include "storage/mailbox/pb.h"

struct joining_shard {
    struct failover_status status;
    bool matches; /* It was promoted with exactly the state that the followed backup has. */
    bool has_log; /* A replica still has the entries that follow the promotion. */
};

struct joining {
    struct backup_run run;
    struct failover_status directory;
    struct manifest_link link;
    struct backup_set followed;
    struct joining_shard *shards; /* By shard of the followed backup. */
};

static void joining_fini(struct joining *x)
{
    backup_set_fini(&x->followed);
    mem_free(x->shards);
}

/* --- the replaced site's chains --- */

/* The replaced site deletes the spare copy of a chain's last manifest first, and then looks for a promotion. So a chain
 * that still has this copy stays whole. No site deletes its newest chain, which comes after the run's own in the list.
 */
static enum err deletion_check(const struct backup_objects *own, const struct backup_chains *all, uint64_t began_s,
                               struct buf *why)
{
    const struct backup_objects o = backup_objects_of_chain(own, began_s);
    if (all->n > 1 && began_s == all->began_s[1]) {
        return OK;
    }
    return manifest_spare_check(&o, why);
}

static enum err followed_load(struct joining *x, const struct backup_objects *own, const struct backup_chains *all,
                              struct buf *why)
{
    const struct backup_objects o = backup_objects_of_chain(own, x->link.began_s);
    SCOPED(manifest_fini) struct manifest m = {.head.n_keys = 0};
    uint64_t checked_s = 0;
    if (planted(PLANT_PROMOTION_OVERRUN)) {
        TRY(manifest_find(&o, NULL, &x->link.manifest, why));
    }
    TRY(encrypted_newest_intact(&o, &x->link.manifest, &m, why));
    if (strcmp(m.head.name.text, x->link.manifest.text) != 0) {
        /* The followed backup run has lost an object, and encrypted_newest_intact has named it in `why`. */
        return ERR_NOTFOUND;
    }
    if (m.head.unfinished || !u128_eq(&m.set.cluster, &x->directory.row.cluster)) {
        return backup_objects_explain(&o, "", ERR_NOTFOUND, "is not the chain that this site has followed", why);
    }
    TRY(encrypted_gather(&m, false, &x->followed, why));
    for (const struct backup_entry *f = x->followed.files; f < x->followed.files + x->followed.n; f++) {
        if (f->chain_s != 0 && f->chain_s != checked_s) {
            checked_s = f->chain_s;
            TRY(deletion_check(own, all, checked_s, why));
            TRY(inherited_chain_check(&x->followed, checked_s, why));
        }
    }
    TRY(inherited_chain_check(&x->followed, 0, why));
    return deletion_check(own, all, x->link.began_s, why);
}

/* A cluster that was restored from a promoted site's backup has that site's rows, but not its id. */
static enum err promotion_check(const struct backup_set *set, const struct u128 *replaced, struct buf *why)
{
    struct backup_objects root = set->objects;
    struct u128 successor;
    bool is_replaced;
    root.prefix[0] = '\0';
    TRY(promotions_find_successor(&root, replaced, &successor, &is_replaced, why));
    if (!is_replaced || !u128_eq(&successor, &set->cluster)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err followed_find(struct joining *x, const struct backup_set *set, struct buf *why)
{
    const struct backup_objects *own = &set->objects;
    const struct failover_origin *origin = &x->directory.origin;
    const struct slice name = slice_make(origin->manifest, strnlen(origin->manifest, sizeof(origin->manifest)));
    struct backup_chains all;
    x->link.began_s = origin->chain_s;
    if (x->directory.row.state != FAILOVER_PROMOTED || !manifest_name_parse(name, &x->link.manifest)) {
        return ERR_NOTFOUND;
    }
    TRY(promotion_check(set, &x->directory.row.cluster, why));
    TRY(backup_chains_list_bucket(own->bucket, own->url, &all, why));
    const enum err e = followed_load(x, own, &all, why);
    if (e != OK && !backup_error_is_outage(e)) {
        return ERR_NOTFOUND;
    }
    return e;
}

/* --- which shards can continue the replaced site's logs --- */

static bool shard_matches(const struct joining *x, struct shard_id shard, const struct failover_status *at)
{
    const struct backup_entry *tip = backup_set_tip(&x->followed, shard);
    return tip != NULL && at->origin.index > tip->index && at->full == tip->series &&
           (at->index == tip->index || planted(PLANT_PROMOTION_OVERRUN)) &&
           backup_set_lacking(&x->followed, shard, BACKUP_NOW) == NULL;
}

static enum err dependency_ignore(void *ctx, uint64_t index, const struct backup_dependency *dependency)
{
    (void)ctx;
    (void)index;
    (void)dependency;
    return OK;
}

static enum err shard_examine(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct joining *x = user;
    struct joining_shard *s = &x->shards[shard.v];
    const struct backup_pull pull = {&x->run, l, shard, why};
    TRY(failover_status_get(l, shard, &s->status, why));
    s->matches = shard_matches(x, shard, &s->status);
    if (!s->matches) {
        return OK;
    }
    const struct failover_origin *at = &s->status.origin;
    const enum err e = log_scan_run(&(struct log_scan){
        .pull = &pull, .index = at->index, .term = at->term, .until = at->index + 1, .found = dependency_ignore});
    s->has_log = e == OK;
    if (backup_pull_is_gap(e)) {
        return OK;
    }
    return backup_pull_explain(&pull, "reading its log", e);
}

/* If this run is killed, the shards that it had to copy are copied again. An ordinary full backup can resume, so it is
 * the better choice when most shards need a copy. */
static enum err majority_check(const struct joining *x, struct buf *why)
{
    uint32_t matching = 0;
    uint32_t with_log = 0;
    for (uint32_t shard = 1; shard <= x->followed.shards; shard++) {
        matching += x->shards[shard].matches;
        with_log += x->shards[shard].has_log;
    }
    if (2 * matching < x->followed.shards) {
        return EXPLAIN(why, ERR_NOTFOUND, "this site was promoted while it had loaded only part of a backup run");
    }
    if (2 * with_log < x->followed.shards) {
        return EXPLAIN(why, ERR_NOTFOUND, "the replication logs do not reach back to the promotion");
    }
    return OK;
}

/* --- writing each shard's join entry --- */

static enum err join_encode(struct shard_id shard, const struct failover_status *at, uint64_t before, struct buf *out)
{
    const struct entry_head head = {.level = LEVEL_ROLLING_BACKUPS,
                                    .method = METHOD_RESTORE,
                                    .shard = shard,
                                    .entry_ms = at->origin.entry_ms,
                                    .issue_ms = at->origin.entry_ms,
                                    .request_id = backup_join_id(before, at->origin.index)};
    struct failover_step step = failover_step_of(PB__OP_RESTORE__STEP__JOIN);
    struct repl_entry entry = {
        .head = {.index = at->origin.index, .term = at->origin.term, .type = REPL_ENTRY_COMMAND}};
    uint8_t bytes[ENTRY_HEAD_BYTES];
    SCOPED_BUF(data, REPL_ENTRY_BYTES_MAX);
    step.op.attempt = at->attempt;
    step.op.index = at->index;
    step.op.failover = &step.failover;
    step.failover.cluster = pb_bytes(slice_make(at->row.cluster.b, sizeof(at->row.cluster.b)));
    step.failover.ranges = at->row.ranges;
    entry_head_encode(&head, bytes);
    TRY(buf_append(&data, bytes, sizeof(bytes)));
    TRY(pb_pack(&step.op.base, &data));
    entry.head.data = buf_slice(&data);
    return saved_entry_put(out, &entry);
}

static enum err join_store(const struct backup_pull *p, const struct backup_entry *tip,
                           const struct failover_status *at)
{
    SCOPED(backup_output_drop) struct backup_output file = {.writer = NULL};
    SCOPED_BUF(entry, SAVED_ENTRY_BYTES_MAX);
    TRY(join_encode(p->shard, at, tip->index, &entry));
    TRY(backup_output_open(p, tip, &file));
    file.entry.series = tip->series;
    file.entry.last_ms = at->origin.entry_ms;
    TRY(backup_output_add(&file, buf_slice(&entry), 1));
    return backup_output_end(&file, at->origin.index, at->origin.term, at->origin.entry_ms);
}

static enum err joins_store(struct joining *x, struct backup_set *set, struct buf *why)
{
    x->run.number = backup_set_number(set);
    for (struct backup_pull p = {.run = &x->run, .shard = {1}, .why = why}; p.shard.v <= x->followed.shards;
         p.shard.v++) {
        if (x->shards[p.shard.v].matches) {
            TRY(join_store(&p, backup_set_tip(&x->followed, p.shard), &x->shards[p.shard.v].status));
            TRY(backup_numbers_add(&set->unbased, p.shard.v));
        }
    }
    return backup_bundle_flush(&set->objects, why);
}

enum err join_prepare(const struct backup_connection *l, struct encrypted_run *run, struct buf *why)
{
    struct backup_set *set = run->set;
    const struct backup_take_config cfg = {.set = set, .dir = set->objects.url};
    SCOPED(joining_fini) struct joining x = {.run = {.cfg = &cfg, .lock = PTHREAD_MUTEX_INITIALIZER}};
    SCOPED(backup_bundle_fini) struct backup_bundle bundle = {.stored = 0};
    TRY(failover_status_get(l, (struct shard_id){0}, &x.directory, why));
    TRY(followed_find(&x, set, why));
    if (x.followed.shards > set->shards) {
        return ERR_NOTFOUND;
    }
    x.shards = mem_calloc(x.followed.shards + 1, sizeof(*x.shards));
    TRY_ALLOC(x.shards);
    TRY(l->each(l, 1, x.followed.shards, shard_examine, &x, why));
    TRY(majority_check(&x, why));
    run->last.predecessor = x.link;
    set->objects.object_bytes = x.followed.objects.object_bytes;
    set->objects.bundle = &bundle;
    const enum err e = joins_store(&x, set, why);
    set->objects.bundle = NULL;
    return e;
}
