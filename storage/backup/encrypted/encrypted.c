#include "storage/backup/encrypted/encrypted.h"

#include <fnmatch.h>

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/encrypted/presence.h"

/* A store is trusted to keep an upload that it still has after this time, or after this many runs. */
#define RECENT_MS 600000
#define RECENT_MANIFESTS_MAX 16
#define CANDIDATES_MAX 32

static enum err newest_find(const struct backup_objects *o, struct manifest_name *out, struct buf *why)
{
    TRY(manifest_find(o, NULL, out, why));
    if (out->text[0] == '\0') {
        return backup_objects_explain(o, "", ERR_NOTFOUND, "holds no backup (no manifest)", why);
    }
    return OK;
}

enum err encrypted_newest(const struct backup_objects *o, struct manifest *io, struct buf *why)
{
    struct manifest_name name;
    const size_t said = why->len;
    TRY(newest_find(o, &name, why));
    const enum err e = manifest_get(o, &name, io, why);
    if (e != ERR_CORRUPT) {
        return e;
    }
    buf_truncate(why, said);
    TRY(encrypted_newest_intact(o, &name, io, why));
    buf_truncate(why, said);
    return OK;
}

enum err encrypted_summarize(const struct backup_objects *o, uint64_t began_s, struct chain_summary *out,
                             struct buf *why)
{
    SCOPED(manifest_fini) struct manifest m = {.head.unfinished = false};
    TRY(encrypted_newest(o, &m, why));
    *out = chain_summary_of(began_s, &m.set);
    out->files += m.head.files_before;
    out->unfinished = m.head.unfinished;
    return OK;
}

/* --- what the store may have forgotten --- */

static uint64_t began_ms_of(const struct manifest *m)
{
    return manifest_run_ms(m->head.name.text + MANIFEST_NUMBER_DIGITS + 1);
}

/* The manifest's own run has checked what was older than RECENT_MS when it began. */
static enum err intact_get(const struct backup_objects *o, const struct manifest_name *name, struct manifest *io,
                           struct buf *why)
{
    SCOPED(manifest_fini) struct manifest ancestor = {.head.n_keys = 0};
    TRY(manifest_get(o, name, io, why));
    if (io->head.unfinished || planted(PLANT_BUCKET_TRUSTED)) {
        return OK;
    }
    const uint64_t since_ms = u64_minus(began_ms_of(io), RECENT_MS);
    const struct manifest *m = io;
    for (int checked = 1;; checked++, m = &ancestor) {
        const struct presence p = {.set = &m->set, .first = m->head.n_carried, .since_ms = since_ms};
        TRY(presence_check(&p, why));
        if (checked == RECENT_MANIFESTS_MAX || m->head.increments == 0 || began_ms_of(m) < since_ms) {
            return OK;
        }
        TRY(manifest_get(o, &m->head.parent, &ancestor, why));
    }
}

enum err encrypted_newest_intact(const struct backup_objects *o, const struct manifest_name *name, struct manifest *io,
                                 struct buf *why)
{
    struct manifest_name candidate = *name;
    SCOPED_BUF(later_why, BACKUP_WHY_BYTES_MAX);
    const size_t said = why->len;
    enum err e = intact_get(o, name, io, why);
    for (int i = 1; e == ERR_CORRUPT && i < CANDIDATES_MAX; i++) {
        buf_reset(&later_why);
        e = manifest_find(o, &candidate, &candidate, &later_why);
        if (candidate.text[0] == '\0') {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (e == OK) {
            e = intact_get(o, &candidate, io, &later_why);
        }
    }
    if (e != ERR_CORRUPT && later_why.len > 0) {
        buf_truncate(why, said);
        TRY(buf_append_slice(why, buf_slice(&later_why)));
    }
    return e;
}

/* --- all files --- */

/* Lost uploads must not spoil the times before them, as a lost merged file would. */
static enum err manifest_choose(const struct backup_objects *o, uint64_t until_ms, struct manifest *io, struct buf *why)
{
    struct manifest_name name;
    SCOPED_BUF(quiet, BACKUP_WHY_BYTES_MAX);
    TRY(newest_find(o, &name, why));
    if (until_ms != BACKUP_NOW && encrypted_newest_intact(o, &name, io, &quiet) == OK && !io->head.unfinished &&
        backup_set_reach_ms(&io->set) >= until_ms) {
        return OK;
    }
    return manifest_get(o, &name, io, why);
}

static enum err continuity_check(const struct backup_set *set, bool has_predecessor, struct buf *why)
{
    for (const struct backup_entry *f = set->files; f < set->files + set->n; f++) {
        const struct backup_entry *before = backup_set_before(set, f);
        if (!backup_entry_continues(f, before) && (before != NULL || !has_predecessor)) {
            return backup_objects_explain(&set->objects, "", ERR_HERE(ERR_CORRUPT),
                                          "a log file does not continue where the previous file ends", why);
        }
    }
    return OK;
}

/* The oldest chain whose files a set has. */
struct oldest_loaded {
    struct manifest_link predecessor;
    bool is_complete;
};

static struct oldest_loaded oldest_loaded_of(const struct manifest *m)
{
    return (struct oldest_loaded){m->head.predecessor, backup_set_is_complete(&m->set)};
}

/* Puts the files of the next older chain in front of the set's. After an error, both arguments are unchanged. */
static enum err predecessor_prepend(struct oldest_loaded *oldest, struct backup_set *io, struct buf *why)
{
    const uint64_t began_s = oldest->predecessor.began_s;
    const struct backup_objects o = backup_objects_of_chain(&io->objects, began_s);
    SCOPED(manifest_fini) struct manifest m = {.head.n_keys = 0};
    SCOPED(backup_set_fini) struct backup_set all = {0};
    TRY(manifest_get(&o, &oldest->predecessor.manifest, &m, why));
    const struct oldest_loaded next = oldest_loaded_of(&m);
    if (next.predecessor.began_s >= began_s || m.set.objects.object_bytes != io->objects.object_bytes) {
        return backup_objects_explain(&o, "", ERR_HERE(ERR_CORRUPT), "does not match the chain that follows it", why);
    }
    TRY(backup_set_init_like(&all, io));
    TRY(manifest_gather(&m, 0, &all, why));
    for (size_t i = 0; i < all.n; i++) {
        all.files[i].chain_s = began_s;
    }
    for (size_t i = 0; i < io->n; i++) {
        TRY(backup_set_add(&all, &io->files[i]));
    }
    TRY(continuity_check(&all, next.predecessor.began_s != 0, why));
    backup_set_series_fill(&all);
    backup_set_fini(io);
    *io = all;
    backup_set_init(&all);
    *oldest = next;
    return OK;
}

static enum err needed_predecessors_prepend(struct oldest_loaded *oldest, struct backup_set *io, struct buf *why)
{
    while (!oldest->is_complete && oldest->predecessor.began_s != 0) {
        if (io->objects.prefix[0] == '\0') {
            return backup_objects_explain(&io->objects, "", ERR_INVAL,
                                          "this chain does not have all its full backups yet, so it needs the previous "
                                          "chain. Name the location that contains both chains",
                                          why);
        }
        const enum err e = predecessor_prepend(oldest, io, why);
        if (e == ERR_CORRUPT) {
            return EXPLAIN(why, e, ". The next chain needs this one until it has all its own full backups");
        }
        TRY(e);
    }
    return OK;
}

/* Pruning may have deleted the predecessor of a complete chain. */
static enum err optional_predecessor_prepend(struct oldest_loaded *oldest, struct backup_set *io, struct buf *why)
{
    const size_t said = why->len;
    if (oldest->predecessor.began_s == 0 || io->objects.prefix[0] == '\0') {
        return OK;
    }
    enum err e = predecessor_prepend(oldest, io, why);
    if (e == OK) {
        e = needed_predecessors_prepend(oldest, io, why);
    }
    if (backup_error_is_outage(e)) {
        return e;
    }
    buf_truncate(why, said);
    return OK;
}

static enum err needed_gather(struct manifest *m, struct oldest_loaded *out, struct backup_set *io, struct buf *why)
{
    *out = oldest_loaded_of(m);
    TRY(backup_set_init_like(io, &m->set));
    TRY(manifest_gather(m, 0, io, why));
    TRY(continuity_check(io, out->predecessor.began_s != 0, why));
    backup_set_series_fill(io);
    return needed_predecessors_prepend(out, io, why);
}

enum err encrypted_load(const struct backup_objects *o, uint64_t until_ms, struct backup_set *io, struct buf *why)
{
    SCOPED(manifest_fini) struct manifest m = {.head.n_keys = 0};
    struct oldest_loaded oldest;
    TRY(manifest_choose(o, until_ms, &m, why));
    if (m.head.unfinished) {
        return backup_objects_explain(o, "", ERR_STALE, "this chain's full backup is not finished", why);
    }
    TRY(needed_gather(&m, &oldest, io, why));
    if (until_ms == BACKUP_NOW || backup_set_covers(io, until_ms)) {
        return OK;
    }
    return optional_predecessor_prepend(&oldest, io, why);
}

enum err encrypted_gather(struct manifest *m, bool looks_back, struct backup_set *io, struct buf *why)
{
    struct oldest_loaded oldest;
    TRY(needed_gather(m, &oldest, io, why));
    if (!looks_back) {
        return OK;
    }
    return optional_predecessor_prepend(&oldest, io, why);
}

enum err encrypted_regather(struct manifest *m, struct backup_set *io, struct buf *why)
{
    SCOPED(backup_set_fini) struct backup_set all = {0};
    TRY(backup_set_init_like(&all, &m->set));
    for (size_t i = 0; i < io->n && io->files[i].chain_s != 0; i++) {
        TRY(backup_set_add(&all, &io->files[i]));
    }
    TRY(manifest_gather(m, 0, &all, why));
    TRY(continuity_check(&all, true, why));
    backup_set_series_fill(&all);
    backup_set_fini(io);
    *io = all;
    backup_set_init(&all);
    return OK;
}

enum err encrypted_verify_manifests(const struct backup_objects *o, struct buf *why)
{
    SCOPED(manifest_fini) struct manifest m = {.head.n_keys = 0};
    TRY(manifest_choose(o, BACKUP_NOW, &m, why));
    while (m.head.increments > 0) {
        TRY(manifest_verify(&m, why));
        TRY(manifest_get_parent(&m, why));
    }
    return manifest_verify(&m, why);
}

/* --- no files --- */

/* Consoles make an empty object for a new folder, and a killed run may leave a temporary file in a folder. */
static enum err object_refuse(void *ctx, const struct bucket_item *item)
{
    (void)ctx;
    return item->bytes > 0 && fnmatch(BACKUP_MANIFESTS "*.new", item->key, 0) != 0 ? ERR_NONEMPTY : OK;
}

enum err encrypted_check_empty(const struct backup_objects *o, struct buf *why)
{
    const struct bucket_listing all = {.prefix = "", .visit = object_refuse};
    const enum err e = backup_objects_list(o, &all, why);
    if (e == ERR_NONEMPTY) {
        return backup_objects_explain(o, "", e, "is not empty", why);
    }
    return e;
}

/* The manifests go last, since they say whose backup it is. */
enum err encrypted_remove(const struct backup_objects *o, struct buf *why)
{
    TRY(backup_objects_remove(o, BACKUP_DATA, why));
    return backup_objects_remove(o, BACKUP_MANIFESTS, why);
}
