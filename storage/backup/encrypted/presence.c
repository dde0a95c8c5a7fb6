#include "storage/backup/encrypted/presence.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/encrypted/manifest.h"

struct expected_file {
    char stem[BACKUP_OBJECT_NAME_BYTES];
    const struct backup_entry *file;
    uint64_t bytes; /* that were listed; only its folder's thread counts them */
    bool is_present;
};

struct expected {
    const struct backup_objects *objects;
    struct expected_file *files; /* by stem */
    size_t n;
};

static void expected_fini(struct expected *x)
{
    mem_free(x->files);
}

static int stem_compare(const void *a, const void *b)
{
    return strcmp(((const struct expected_file *)a)->stem, ((const struct expected_file *)b)->stem);
}

static enum err object_count(void *ctx, const struct bucket_item *item)
{
    const struct expected *x = ctx;
    const char *dot = strrchr(item->key, '.');
    struct expected_file wanted;
    if (dot == NULL) {
        return OK;
    }
    snprintf(wanted.stem, sizeof(wanted.stem), "%.*s", (int)(dot - item->key), item->key);
    struct expected_file *found = bsearch(&wanted, x->files, x->n, sizeof(wanted), stem_compare);
    while (found != NULL && found > x->files && stem_compare(found - 1, found) == 0) {
        found--;
    }
    for (; found != NULL && found < x->files + x->n && stem_compare(found, &wanted) == 0; found++) {
        found->bytes += item->bytes; /* The files of a bundle share one stem. */
    }
    return OK;
}

/* Each folder is listed for the first of its files. */
static enum err folder_count(void *user, size_t i, struct buf *why)
{
    struct expected *x = user;
    const char *stem = x->files[i].stem;
    char folder[BACKUP_OBJECT_NAME_BYTES];
    const struct bucket_listing listing = {.prefix = folder, .visit = object_count, .ctx = x};
    snprintf(folder, sizeof(folder), "%.*s", (int)(strrchr(stem, '/') + 1 - stem), stem);
    if (i > 0 && strncmp(x->files[i - 1].stem, folder, strlen(folder)) == 0) {
        return OK;
    }
    return backup_objects_list(x->objects, &listing, why);
}

static bool is_checked(const struct presence *p, const struct backup_entry *f)
{
    return backup_entry_is_stored(f) && f->chain_s == 0 && !(p->skips_beside_log && f->beside_log) &&
           u64_max(f->wall_ms, manifest_run_ms(f->name)) >= p->since_ms;
}

static bool is_listed(const struct backup_objects *o, const struct expected_file *f)
{
    const uint64_t bytes = backup_parts_bytes(o, f->file);
    if (f->file->bundle != 0) {
        return f->bytes >= f->file->offset + bytes;
    }
    return f->bytes == bytes;
}

/* A busy store may list a new object only later. So the last byte of each of the file's objects is requested. */
static enum err file_request(void *user, size_t i, struct buf *why)
{
    const struct expected *x = user;
    const struct backup_objects *o = x->objects;
    struct expected_file *f = &x->files[i];
    const bool is_bundled = f->file->bundle != 0;
    if (f->is_present || o->bucket->get_range == NULL) {
        return OK;
    }
    for (uint64_t at = 0; at < f->file->bytes; at += o->object_bytes) {
        char name[BACKUP_OBJECT_NAME_BYTES + 24];
        size_t n;
        const uint64_t end =
            (is_bundled ? f->file->offset : 0) + encryption_bytes(u64_min(o->object_bytes, f->file->bytes - at));
        snprintf(name, sizeof(name), "%s.%llu", f->stem, (unsigned long long)(at / o->object_bytes));
        TRY(backup_objects_probe(o, name, end - 1, &n, why));
        if (n == 0 || (n > 1 && !is_bundled)) {
            return OK;
        }
    }
    f->is_present = true;
    return OK;
}

static enum err files_find(struct expected *x, struct buf *why)
{
    bool all_listed = true;
    TRY(backup_parallel(x->objects->threads, x->n, folder_count, x, why));
    for (struct expected_file *f = x->files; f < x->files + x->n; f++) {
        f->is_present = is_listed(x->objects, f);
        all_listed = all_listed && f->is_present;
    }
    if (all_listed) {
        return OK;
    }
    return backup_parallel(x->objects->threads, x->n, file_request, x, why);
}

enum err presence_check(const struct presence *p, struct buf *why)
{
    SCOPED(expected_fini) struct expected x = {.objects = &p->set->objects};
    x.files = mem_calloc(p->set->n + 1, sizeof(*x.files));
    TRY_ALLOC(x.files);
    for (size_t i = p->first; i + p->spared < p->set->n; i++) {
        const struct backup_entry *f = &p->set->files[i];
        if (is_checked(p, f)) {
            x.files[x.n].file = f;
            (void)backup_parts_stored_stem(f, x.files[x.n++].stem);
        }
    }
    qsort(x.files, x.n, sizeof(*x.files), stem_compare);
    TRY(files_find(&x, why));
    for (const struct expected_file *f = x.files; f < x.files + x.n; f++) {
        if (f->is_present) {
            continue;
        }
        const enum err e = p->lost == NULL ? ERR_HERE(ERR_CORRUPT) : p->lost(p->ctx, f->file);
        if (e != OK) {
            return backup_objects_explain(
                x.objects, f->stem, e, "one of the objects that make up this backup file is missing or truncated", why);
        }
    }
    return OK;
}
