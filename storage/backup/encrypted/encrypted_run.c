#include "storage/backup/encrypted/encrypted_run.h"

#include <stdio.h>

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/encrypted/merge.h"
#include "storage/backup/encrypted/presence.h"

#define HALF_ID_MASK 0xffffffffffffULL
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
    keys_list(r, head);
    TRY(rival_check(r, why));
    r->has_manifest = true;
    TRY(manifest_put(head, set, why));
    r->newest = head->name;
    r->n_listed = r->set->n;
    return OK;
}

static enum err unfinished_add(struct encrypted_run *r, struct buf *why)
{
    return manifest_add(r, &(struct manifest_head){.unfinished = true}, r->set, why);
}

enum err encrypted_run_checkpoint(struct encrypted_run *r, struct buf *why)
{
    uint64_t bytes = 0;
    for (size_t i = r->n_listed; i < r->set->n; i++) {
        bytes += r->set->files[i].bytes;
    }
    if (r->is_stream || bytes < r->set->objects.object_bytes / CHECKPOINTS_AN_OBJECT) {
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

static enum err backup_continue(struct encrypted_run *r, struct buf *why)
{
    const struct backup_objects *o = &r->set->objects;
    SCOPED(manifest_fini) struct manifest m = {.head.n_keys = 0};
    SCOPED_BUF(loss, BACKUP_WHY_BYTES_MAX);
    const enum err e = encrypted_newest_intact(o, &r->newest, &m, &loss);
    if (e != OK) {
        TRY(buf_append_slice(why, buf_slice(&loss)));
        return e;
    }
    if (!r->incremental && !m.head.unfinished) {
        return backup_objects_explain(o, "", ERR_NONEMPTY, "is not empty", why);
    }
    if (!u128_eq(&m.set.cluster, &r->set->cluster)) {
        return backup_objects_explain(o, "", ERR_INVAL, "holds a backup of another cluster", why);
    }
    if (m.head.unfinished) {
        TRY(full_resume(r, &m.set, why));
    } else {
        /* A lifecycle rule that expires objects takes the oldest file first. */
        TRY(presence_check(&(struct presence){.set = &m.set, .spared = u64_minus(m.set.n, 1)}, why));
        *r->set = m.set;
        backup_set_init(&m.set);
    }
    r->last = m.head;
    r->n_listed = r->set->n;
    return buf_append_slice(why, buf_slice(&loss));
}

enum err encrypted_run_begin(struct encrypted_run *r, uint64_t wall_ms, struct rng *rng, struct buf *why)
{
    struct backup_objects *o = &r->set->objects;
    snprintf(o->run, sizeof(o->run), "%012llx%012llx", wall_ms & HALF_ID_MASK, rng_u64(rng) & HALF_ID_MASK);
    if (r->is_stream) {
        return OK;
    }
    TRY(manifest_find(o, NULL, &r->newest, why));
    if (r->newest.text[0] != '\0') {
        return backup_continue(r, why);
    }
    if (r->incremental) {
        return backup_objects_explain(o, "", ERR_NOTFOUND, "holds no backup (no manifest)", why);
    }
    TRY(encrypted_check_empty(o, why));
    return unfinished_add(r, why);
}

/* --- ending --- */

/* Another run makes up for a file of this one, or of an unfinished full backup. */
static enum err loss_classify(void *ctx, const struct backup_entry *file)
{
    const struct encrypted_run *r = ctx;
    if (r->incremental && strncmp(file->name, r->set->objects.run, BACKUP_RUN_DIGITS) != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return ERR_HERE(ERR_IO);
}

static enum err finished_add(struct encrypted_run *r, struct manifest_head *head, const struct backup_set *set,
                             struct buf *why)
{
    const struct presence p = {.set = set, .first = head->n_carried, .lost = loss_classify, .ctx = r};
    if (!r->is_stream) {
        TRY(presence_check(&p, why));
    }
    return manifest_add(r, head, set, why);
}

/* The next run needs the oldest file, each shard's last one, and its last full backup if that lacks something. */
static enum err carried_add(const struct encrypted_run *r, struct backup_set *to)
{
    for (size_t i = 0; i < r->n_listed; i++) {
        const struct backup_entry *f = &r->set->files[i];
        struct backup_entry carried = *f;
        if (f->left_out > 0 && f != backup_set_lacking(r->set, f->shard, BACKUP_NOW)) {
            carried.left_out = 0; /* a later full backup has replaced it */
        }
        if (i == 0 || f == backup_set_tip(r->set, f->shard) || carried.left_out > 0) {
            TRY(backup_set_add(to, &carried));
        }
    }
    return OK;
}

/* A restore learns from the logs that directly follow a full backup what came before it, so they stay as they are. */
static enum err taken_add(const struct encrypted_run *r, struct backup_set *to)
{
    bool has_full = false;
    for (size_t i = r->n_listed; i < r->set->n; i++) {
        has_full = has_full || r->set->files[i].kind == BACKUP_FULL;
    }
    for (size_t i = r->n_listed; i < r->set->n; i++) {
        struct backup_entry f = r->set->files[i];
        f.may_merge = !has_full;
        TRY(backup_set_add(to, &f));
    }
    return OK;
}

static void parent_set(struct manifest_head *head, const struct manifest_head *parent, size_t parent_files)
{
    head->parent = parent->name;
    head->files_before = parent->files_before + parent_files - parent->n_carried;
}

/* The manifest takes the place of the earlier ones of its span. */
static enum err span_add(const struct encrypted_run *r, struct manifest *next, struct buf *why)
{
    SCOPED(manifest_fini) struct manifest earlier = {.head.n_keys = 0};
    SCOPED(backup_set_fini) struct backup_set span = {0};
    TRY(backup_set_init_like(&span, r->set));
    TRY(manifest_get(&r->set->objects, &r->last.name, &earlier, why));
    TRY(manifest_gather(&earlier, next->head.increments + 1 - manifest_span(next->head.increments), &span, why));
    parent_set(&next->head, &earlier.head, earlier.set.n);
    TRY(taken_add(r, &span));
    return merge_logs(&span, &next->set, why);
}

enum err encrypted_run_commit(struct encrypted_run *r, struct buf *why)
{
    SCOPED(manifest_fini) struct manifest next = {.head.n_keys = 0};
    if (!r->incremental) {
        return finished_add(r, &next.head, r->set, why);
    }
    TRY(backup_set_init_like(&next.set, r->set));
    TRY(carried_add(r, &next.set));
    next.head.n_carried = next.set.n;
    next.head.increments = r->last.increments + 1;
    if (manifest_span(next.head.increments) > 1) {
        TRY(span_add(r, &next, why));
    } else {
        parent_set(&next.head, &r->last, r->n_listed);
        TRY(taken_add(r, &next.set));
    }
    if (next.head.files_before + next.set.n > BACKUP_FILES_MAX) {
        return backup_objects_explain(&r->set->objects, "", ERR_LIMIT,
                                      "the backup has too many files: begin a new backup", why);
    }
    return finished_add(r, &next.head, &next.set, why);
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
