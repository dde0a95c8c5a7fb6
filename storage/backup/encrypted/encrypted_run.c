#include "storage/backup/encrypted/encrypted_run.h"

#include <stdio.h>

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/encrypted/merge.h"
#include "storage/backup/encrypted/presence.h"

#define NUMBER_MAX 9999999999ULL
#define CHECKPOINTS_AN_OBJECT 8 /* less than this part of an object is copied again sooner than it is recorded */

/* --- writing a manifest --- */

/* Buckets have no lock. Two runs that both pass this check write the same number, and the later one's id wins. */
static enum err rival_check(const struct encrypted_run *r, struct buf *why)
{
    struct manifest_name newest = r->newest;
    if (!r->is_stream) {
        TRY(manifest_find(&r->set->objects, NULL, &newest, why));
    }
    const int order = strcmp(newest.text, r->newest.text);
    if (order > 0) {
        return backup_objects_explain(&r->set->objects, "", ERR_LOCKED, "another process is working on this backup",
                                      why);
    }
    if (order < 0) {
        return backup_objects_explain(&r->set->objects, "", ERR_HERE(ERR_IO),
                                      "the backup's newest manifest has disappeared", why);
    }
    return OK;
}

/* The backup's earlier keys are all in the keyring, so there is room for one more of these. */
static void keys_list(const struct encrypted_run *r, struct manifest_head *head)
{
    head->key_ids[0] = r->set->objects.keys->keys[0].id;
    head->n_keys = 1;
    for (size_t i = 0; i < r->last.n_keys && head->n_keys < KEYRING_KEYS_MAX; i++) {
        if (r->last.key_ids[i] != head->key_ids[0]) {
            head->key_ids[head->n_keys++] = r->last.key_ids[i];
        }
    }
}

static enum err manifest_add(struct encrypted_run *r, struct manifest_head *head, const struct backup_set *set,
                             struct buf *why)
{
    const unsigned long long number = manifest_name_number(&r->newest);
    if (number >= NUMBER_MAX) {
        return backup_objects_explain(&set->objects, "", ERR_HERE(ERR_CORRUPT),
                                      "the backup has reached the highest possible manifest number", why);
    }
    snprintf(head->name.text, sizeof(head->name.text), "%010llu-%s", number % NUMBER_MAX + 1, set->objects.run);
    head->is_rolling = r->is_rolling;
    keys_list(r, head);
    TRY(rival_check(r, why));
    r->has_manifest = true;
    TRY(manifest_put(head, set, why));
    r->newest = head->name;
    r->written = *head;
    return OK;
}

static enum err unfinished_add(struct encrypted_run *r, struct buf *why)
{
    TRY(manifest_add(r, &(struct manifest_head){.unfinished = true}, r->set, why));
    r->n_listed = r->set->n;
    return OK;
}

enum err encrypted_run_checkpoint(struct encrypted_run *r, struct buf *why)
{
    uint64_t bytes = 0;
    for (size_t i = r->n_listed; i < r->set->n; i++) {
        bytes += r->set->files[i].bytes;
    }
    if (r->is_stream || r->last.predecessor.began_s != 0 ||
        bytes < r->set->objects.object_bytes / CHECKPOINTS_AN_OBJECT) {
        return OK;
    }
    return unfinished_add(r, why);
}

/* --- beginning --- */

static enum err shard_forget(void *ctx, const struct backup_entry *file)
{
    return backup_numbers_add(ctx, file->shard.v);
}

/* The directory is always copied again: a restore relies on the shards having been counted just before. */
static enum err full_resume(struct encrypted_run *r, const struct backup_set *saved, struct buf *why)
{
    SCOPED(backup_numbers_fini) struct backup_numbers lost = {.at = NULL};
    const struct presence p = {.set = saved, .lost = shard_forget, .ctx = &lost};
    if (!planted(PLANT_BUCKET_RESUMED)) {
        TRY(presence_check(&p, why));
    }
    backup_numbers_sort(&lost);
    r->incremental = false;
    r->set->shards = u32_max(r->set->shards, saved->shards);
    r->set->objects.object_bytes = saved->objects.object_bytes;
    for (size_t i = 0; i < saved->n; i++) {
        if (saved->files[i].shard.v != 0 && !backup_numbers_has(&lost, saved->files[i].shard.v)) {
            TRY(backup_set_add(r->set, &saved->files[i]));
        }
    }
    return OK;
}

/* Returns the oldest file that the chain itself stores, or NULL. */
static const struct backup_entry *oldest_stored(const struct backup_set *set, size_t n)
{
    for (const struct backup_entry *f = set->files; f < set->files + n; f++) {
        if (f->chain_s == 0 && backup_entry_is_stored(f)) {
            return f;
        }
    }
    return NULL;
}

/* A lifecycle rule that expires objects takes the oldest file first. */
static enum err oldest_check(const struct backup_set *set, struct buf *why)
{
    const struct backup_entry *oldest = oldest_stored(set, set->n);
    if (oldest == NULL) {
        return OK;
    }
    const size_t at = (size_t)(oldest - set->files);
    return presence_check(&(struct presence){.set = set, .first = at, .spared = set->n - at - 1}, why);
}

static bool names_all_series(const struct backup_set *set)
{
    for (struct shard_id shard = {0}; shard.v <= set->shards; shard.v++) {
        const struct backup_entry *tip = backup_set_tip(set, shard);
        if (tip != NULL && tip->series == 0) {
            return false;
        }
    }
    return true;
}

/* Moves the manifest's files into an empty set. Files from before LEVEL_ROLLING_BACKUPS do not name their series,
 * which only all files of their chain show. */
static enum err files_adopt(const struct encrypted_run *r, struct manifest *m, struct backup_set *io, struct buf *why)
{
    if (r->is_rolling && (!m->head.is_rolling || !names_all_series(&m->set))) {
        return encrypted_gather(m, false, io, why);
    }
    *io = m->set;
    backup_set_init(&m->set);
    return OK;
}

/* With OK, `loss` names an upload that has been lost. */
static enum err intact_read(const struct backup_objects *o, const struct manifest_name *newest, struct manifest *io,
                            struct buf *loss, struct buf *why)
{
    const enum err e = encrypted_newest_intact(o, newest, io, loss);
    if (e != OK) {
        TRY(buf_append_slice(why, buf_slice(loss)));
    }
    return e;
}

static enum err backup_continue(struct encrypted_run *r, struct manifest *m, struct buf *why)
{
    const struct backup_objects *o = &r->set->objects;
    if (!r->incremental && !m->head.unfinished) {
        return backup_objects_explain(o, "", ERR_NONEMPTY, "is not empty", why);
    }
    if (!u128_eq(&m->set.cluster, &r->set->cluster)) {
        return backup_objects_explain(o, "", ERR_INVAL, "holds a backup of another cluster", why);
    }
    r->is_rolling = r->is_rolling || m->head.is_rolling;
    r->last = m->head;
    r->n_last_files = m->set.n - m->head.n_carried;
    if (m->head.unfinished) {
        TRY(full_resume(r, &m->set, why));
    } else {
        TRY(oldest_check(&m->set, why));
        TRY(files_adopt(r, m, r->set, why));
        r->set->predecessor_is_damaged = r->set->predecessor_is_damaged || r->predecessor_is_damaged;
    }
    r->n_listed = r->set->n;
    return OK;
}

/* The next run needs each shard's last file, and its last full backup if that lacks something. */
static bool is_carried(const struct backup_set *set, const struct backup_entry *f)
{
    return f == backup_set_tip(set, f->shard) ||
           (f->left_out > 0 && f == backup_set_lacking(set, f->shard, BACKUP_NOW));
}

static enum err predecessor_files_carry(struct encrypted_run *r, const struct backup_set *old)
{
    r->set->objects.object_bytes = old->objects.object_bytes;
    TRY(backup_set_state_copy(r->set, old));
    r->set->predecessor_is_damaged =
        r->predecessor_is_damaged || (old->predecessor_is_damaged && !backup_set_is_complete(old));
    buf_reset(&r->set->pending);
    r->set->unbased.n = 0;
    for (uint32_t shard = 0; shard <= old->shards; shard++) {
        TRY(backup_numbers_add(&r->set->unbased, shard));
    }
    for (size_t i = 0; i < old->n; i++) {
        struct backup_entry f = old->files[i];
        if (f.chain_s == 0) {
            f.chain_s = r->predecessor_s;
        }
        if (is_carried(old, &old->files[i])) {
            TRY(backup_set_add(r->set, &f));
        }
    }
    r->n_listed = r->set->n;
    return OK;
}

/* The unfinished manifest makes restores pass over the chain until its first increment is there. */
static enum err chain_start(struct encrypted_run *r, struct buf *loss, struct buf *why)
{
    const struct backup_objects o = backup_objects_of_chain(&r->set->objects, r->predecessor_s);
    SCOPED(manifest_fini) struct manifest m = {.head.n_keys = 0};
    SCOPED(backup_set_fini) struct backup_set old = {0};
    struct manifest_name newest;
    TRY(manifest_find(&o, NULL, &newest, why));
    TRY(intact_read(&o, &newest, &m, loss, why));
    if (m.head.unfinished || !u128_eq(&m.set.cluster, &r->set->cluster)) {
        return backup_objects_explain(&o, "", ERR_HERE(ERR_CORRUPT), "cannot be continued by a new chain", why);
    }
    r->last = (struct manifest_head){.predecessor = {r->predecessor_s, m.head.name}};
    TRY(files_adopt(r, &m, &old, why));
    if (r->newest.text[0] == '\0') {
        r->set->branch = old.branch;
        TRY(unfinished_add(r, why));
        r->has_manifest = false; /* The unfinished manifest lists none of this run's files. */
    }
    r->starts_chain = true;
    return predecessor_files_carry(r, &old);
}

enum err encrypted_run_begin(struct encrypted_run *r, uint64_t wall_ms, struct rng *rng, struct buf *why)
{
    struct backup_objects *o = &r->set->objects;
    SCOPED(manifest_fini) struct manifest m = {.head.unfinished = true};
    SCOPED_BUF(loss, BACKUP_WHY_BYTES_MAX);
    backup_objects_run_draw(o, wall_ms, rng);
    if (r->is_stream) {
        return OK;
    }
    TRY(manifest_find(o, NULL, &r->newest, why));
    if (r->newest.text[0] != '\0') {
        TRY(intact_read(o, &r->newest, &m, &loss, why));
    }
    if (r->predecessor_s != 0 && m.head.unfinished) {
        TRY(chain_start(r, &loss, why));
    } else if (r->newest.text[0] != '\0') {
        TRY(backup_continue(r, &m, why));
    } else if (r->incremental) {
        return backup_objects_explain(o, "", ERR_NOTFOUND, "holds no backup (no manifest)", why);
    } else {
        TRY(encrypted_check_empty(o, why));
        TRY(unfinished_add(r, why));
    }
    return buf_append_slice(why, buf_slice(&loss));
}

/* --- ending --- */

/* Another run makes up for a file of this one, or of an unfinished full backup. */
static enum err loss_classify(void *ctx, const struct backup_entry *file)
{
    const struct encrypted_run *r = ctx;
    if (r->incremental && !r->is_rolling && strncmp(file->name, r->set->objects.run, BACKUP_RUN_DIGITS) != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return ERR_HERE(ERR_IO);
}

static enum err finished_add(struct encrypted_run *r, struct manifest_head *head, const struct backup_set *set,
                             struct buf *why)
{
    const struct presence p = {
        .set = set, .first = head->n_carried, .skips_beside_log = true, .lost = loss_classify, .ctx = r};
    if (head->files_before + set->n > (r->is_rolling ? BACKUP_MERGED_FILES_MAX : BACKUP_FILES_MAX)) {
        return backup_objects_explain(&set->objects, "", ERR_LIMIT, "the backup has too many files: begin a new backup",
                                      why);
    }
    if (!r->is_stream && !planted(PLANT_TRANSFER_UNFINISHED)) {
        TRY(presence_check(&p, why));
    }
    return manifest_add(r, head, set, why);
}

/* The oldest file is carried too, for oldest_check. */
static enum err carried_add(const struct encrypted_run *r, struct backup_set *to)
{
    const struct backup_entry *oldest = oldest_stored(r->set, r->n_listed);
    for (size_t i = 0; i < r->n_listed; i++) {
        struct backup_entry f = r->set->files[i];
        if (is_carried(r->set, &r->set->files[i])) {
            TRY(backup_set_add(to, &f));
        } else if (&r->set->files[i] == oldest) {
            f.left_out = 0; /* a later full backup has replaced it */
            TRY(backup_set_add(to, &f));
        }
    }
    return OK;
}

/* A restore learns from the logs that directly follow a full backup what came before it, so they stay as they are. */
static enum err taken_add(const struct encrypted_run *r, struct backup_set *to)
{
    bool has_full = false;
    for (size_t i = r->n_listed; i < r->set->n; i++) {
        has_full = has_full || (r->set->files[i].kind == BACKUP_FULL && !r->set->files[i].beside_log);
    }
    for (size_t i = r->n_listed; i < r->set->n; i++) {
        struct backup_entry f = r->set->files[i];
        f.may_merge = !has_full && f.kind == BACKUP_LOG;
        TRY(backup_set_add(to, &f));
    }
    return OK;
}

/* A shard that has a full backup in this chain needs neither the predecessor nor a pending full backup. */
static enum err based_shards_remove(const struct encrypted_run *r)
{
    struct backup_set *set = r->set;
    SCOPED(backup_numbers_fini) struct backup_numbers based = {.at = NULL};
    size_t kept = 0;
    for (size_t i = r->n_listed; i < set->n; i++) {
        if (set->files[i].kind == BACKUP_FULL) {
            TRY(backup_numbers_add(&based, set->files[i].shard.v));
        }
    }
    backup_numbers_sort(&based);
    for (size_t i = 0; i < set->unbased.n; i++) {
        if (!backup_numbers_has(&based, set->unbased.at[i])) {
            set->unbased.at[kept++] = set->unbased.at[i];
        }
    }
    set->unbased.n = kept;
    kept = 0;
    for (size_t i = 0; i < backup_set_pending_count(set); i++) {
        const struct backup_entry *base = backup_set_pending_at(set, i);
        if (backup_numbers_has(&set->unbased, base->shard.v)) {
            memmove(set->pending.base + kept++ * sizeof(*base), base, sizeof(*base));
        }
    }
    buf_truncate(&set->pending, kept * sizeof(struct backup_entry));
    return OK;
}

static enum err next_init(const struct encrypted_run *r, struct manifest *next)
{
    TRY(backup_set_init_like(&next->set, r->set));
    TRY(carried_add(r, &next->set));
    next->head.n_carried = next->set.n;
    next->head.predecessor = r->last.predecessor;
    if (!r->starts_chain) {
        next->head.increments = r->last.increments + 1;
        next->head.span = 1;
        next->head.parent = r->last.name;
        next->head.files_before = r->last.files_before + r->n_last_files;
        memcpy(next->head.merged, r->last.merged, sizeof(next->head.merged));
    }
    return OK;
}

/* The manifest takes the place of the earlier ones from this increment on. Their files are added to an empty set. */
static enum err span_gather(const struct encrypted_run *r, uint64_t first_increment, struct manifest_head *io,
                            struct backup_set *span, struct buf *why)
{
    SCOPED(manifest_fini) struct manifest earlier = {.head.n_keys = 0};
    TRY(backup_set_init_like(span, r->set));
    TRY(manifest_get(&r->set->objects, &r->last.name, &earlier, why));
    TRY(manifest_gather(&earlier, first_increment, span, why));
    io->span = io->increments - earlier.head.increments;
    io->parent = earlier.head.name;
    io->files_before = earlier.head.files_before + earlier.set.n - earlier.head.n_carried;
    return OK;
}

enum err encrypted_run_commit(struct encrypted_run *r, struct buf *why)
{
    SCOPED(manifest_fini) struct manifest next = {.head.n_keys = 0};
    SCOPED(backup_set_fini) struct backup_set span = {0};
    if (r->is_rolling) {
        backup_set_series_fill(r->set);
    }
    TRY(based_shards_remove(r));
    if (!r->incremental) {
        next.head.predecessor = r->last.predecessor;
        return finished_add(r, &next.head, r->set, why);
    }
    TRY(next_init(r, &next));
    const uint64_t increments = next.head.increments;
    if (r->is_rolling || manifest_span(increments) == 1) {
        TRY(taken_add(r, &next.set));
    } else {
        TRY(span_gather(r, increments + 1 - manifest_span(increments), &next.head, &span, why));
        TRY(taken_add(r, &span));
        TRY(merge_logs(&span, &next.set, why));
    }
    return finished_add(r, &next.head, &next.set, why);
}

enum err encrypted_run_commit_merge(struct encrypted_run *r, size_t level, const struct backup_set *merged,
                                    struct buf *why)
{
    SCOPED(manifest_fini) struct manifest next = {.head.n_keys = 0};
    SCOPED(backup_set_fini) struct backup_set span = {0};
    TRY(next_init(r, &next));
    TRY(span_gather(r, r->last.merged[level] + 1, &next.head, &span, why));
    TRY(merge_apply(&span, merged, &next.set));
    for (size_t lower = 0; lower <= level; lower++) {
        next.head.merged[lower] = next.head.increments;
    }
    return manifest_add(r, &next.head, &next.set, why);
}

void encrypted_run_abort(const struct encrypted_run *r)
{
    char folder[BACKUP_OBJECT_NAME_BYTES];
    SCOPED_BUF(quiet, BACKUP_WHY_BYTES_MAX);
    snprintf(folder, sizeof(folder), BACKUP_DATA "%s/", r->set->objects.run);
    if (!r->has_manifest && !r->is_stream) {
        (void)!backup_objects_remove(&r->set->objects, folder, &quiet); /* else they go with the backup */
    }
}
