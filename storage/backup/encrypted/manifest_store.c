/* Manifests as objects: manifests/GROUP/NUMBER-RUN.a, and its copy .b */
#include <stdio.h>

#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/encrypted/manifest.h"

#define GROUP_MANIFESTS 100 /* so that two short listings find the newest */
#define GROUP_FORMAT BACKUP_MANIFESTS "%08llu/"

static const char *copy_name_of(const struct manifest_name *name, int copy, char out[BACKUP_OBJECT_NAME_BYTES])
{
    snprintf(out, BACKUP_OBJECT_NAME_BYTES, GROUP_FORMAT "%s.%c",
             (unsigned long long)manifest_name_number(name) / GROUP_MANIFESTS, name->text, 'a' + copy);
    return out;
}

/* --- finding --- */

struct manifest_search {
    const struct manifest_name *below;
    uint64_t groups_end; /* only lower ones count */
    uint64_t found_end;  /* the highest of them plus one; 0: there is none */
    char folder[BACKUP_OBJECT_NAME_BYTES];
    struct manifest_name found;
};

static enum err group_seen(void *ctx, const struct bucket_item *item)
{
    struct manifest_search *x = ctx;
    struct slice rest = slice_str(item->key + strlen(BACKUP_MANIFESTS));
    uint64_t group;
    if (slice_u64(piece_cut(&rest, '/'), &group) == OK && group < x->groups_end) {
        x->found_end = u64_max(x->found_end, group + 1);
    }
    return OK;
}

static enum err copy_seen(void *ctx, const struct bucket_item *item)
{
    struct manifest_search *x = ctx;
    struct slice rest = slice_str(item->key + strlen(x->folder));
    struct manifest_name name;
    if (manifest_name_parse(piece_cut(&rest, '.'), &name) && rest.n == 1 && strcmp(name.text, x->found.text) > 0 &&
        (x->below == NULL || strcmp(name.text, x->below->text) < 0)) {
        x->found = name;
    }
    return OK;
}

enum err manifest_find(const struct backup_objects *o, const struct manifest_name *below, struct manifest_name *out,
                       struct buf *why)
{
    struct manifest_search x = {.below = below, .groups_end = UINT64_MAX};
    const struct bucket_listing groups = {.prefix = BACKUP_MANIFESTS, .shallow = true, .visit = group_seen, .ctx = &x};
    const struct bucket_listing copies = {.prefix = x.folder, .visit = copy_seen, .ctx = &x};
    while (x.found.text[0] == '\0') {
        x.found_end = 0;
        TRY(backup_objects_list(o, &groups, why));
        if (x.found_end == 0) {
            break;
        }
        x.groups_end = x.found_end - 1;
        snprintf(x.folder, sizeof(x.folder), GROUP_FORMAT, (unsigned long long)x.groups_end);
        TRY(backup_objects_list(o, &copies, why));
    }
    *out = x.found;
    return OK;
}

/* --- one manifest --- */

enum err manifest_put(const struct manifest_head *head, const struct backup_set *set, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    SCOPED_BUF(bytes, BACKUP_MANIFEST_BYTES_MAX);
    TRY(manifest_encode(head, set, &bytes));
    for (int copy = 0; copy < MANIFEST_COPIES; copy++) {
        TRY(backup_objects_put(&set->objects, copy_name_of(&head->name, copy, name), buf_slice(&bytes), why));
    }
    return OK;
}

enum err manifest_spare_key(const struct backup_objects *o, char out[BUCKET_KEY_BYTES], struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    struct manifest_name newest;
    TRY(manifest_find(o, NULL, &newest, why));
    out[0] = '\0';
    if (newest.text[0] != '\0') {
        (void)snprintf(out, BUCKET_KEY_BYTES, "%s%s", o->prefix, copy_name_of(&newest, MANIFEST_COPIES - 1, name));
    }
    return OK;
}

enum err manifest_spare_check(const struct backup_objects *o, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    struct manifest_name newest;
    SCOPED_BUF(bytes, encryption_bytes(BACKUP_MANIFEST_BYTES_MAX));
    TRY(manifest_find(o, NULL, &newest, why));
    return backup_objects_get(o, copy_name_of(&newest, MANIFEST_COPIES - 1, name), &bytes, why);
}

enum err manifest_spare_remove(const struct backup_objects *o, struct buf *why)
{
    char key[BUCKET_KEY_BYTES];
    TRY(manifest_spare_key(o, key, why));
    if (key[0] == '\0') {
        return OK;
    }
    return o->bucket->remove(o->bucket, key, why);
}

static bool is_bad_copy(enum err e)
{
    return e == ERR_NOTFOUND || e == ERR_CORRUPT || e == ERR_AUTH;
}

/* If both copies are bad, the error is that of the first. */
static enum err content_get(const struct backup_objects *o, const struct manifest_name *name, struct buf *out,
                            struct buf *why)
{
    char object[BACKUP_OBJECT_NAME_BYTES];
    const size_t said = why->len;
    SCOPED_BUF(second_why, BACKUP_WHY_BYTES_MAX);
    const enum err first = backup_objects_get(o, copy_name_of(name, 0, object), out, why);
    if (!is_bad_copy(first)) {
        return first;
    }
    const enum err second = backup_objects_get(o, copy_name_of(name, 1, object), out, &second_why);
    if (is_bad_copy(second)) {
        return first == ERR_AUTH ? ERR_AUTH : ERR_HERE(ERR_CORRUPT);
    }
    buf_truncate(why, said);
    TRY(buf_append_slice(why, buf_slice(&second_why)));
    return second;
}

static enum err manifest_explain(const struct manifest *m, enum err e, const char *what, struct buf *why)
{
    char object[BACKUP_OBJECT_NAME_BYTES];
    return backup_objects_explain(&m->set.objects, copy_name_of(&m->head.name, 0, object), e, what, why);
}

enum err manifest_get(const struct backup_objects *o, const struct manifest_name *name, struct manifest *io,
                      struct buf *why)
{
    const struct manifest empty = {.head.name = *name, .set.objects = *o}; /* both may lie in *io */
    SCOPED_BUF(bytes, encryption_bytes(BACKUP_MANIFEST_BYTES_MAX));
    TRY(content_get(o, name, &bytes, why));
    manifest_fini(io);
    *io = empty;
    const enum err e = manifest_decode(buf_slice(&bytes), io);
    if (e != OK) {
        return manifest_explain(io, e, e == ERR_UNSUPPORTED ? "written by another version of Pillarbox" : err_text(e),
                                why);
    }
    for (size_t i = 0; i < io->head.n_keys; i++) {
        if (keyring_find(io->set.objects.keys, io->head.key_ids[i]) == NULL) {
            return backup_objects_key_lacks(&io->set.objects, io->head.key_ids[i], why);
        }
    }
    return OK;
}

enum err manifest_verify(const struct manifest *m, struct buf *why)
{
    char name[BACKUP_OBJECT_NAME_BYTES];
    SCOPED_BUF(bytes, encryption_bytes(BACKUP_MANIFEST_BYTES_MAX));
    for (int copy = 0; copy < MANIFEST_COPIES; copy++) {
        const size_t said = why->len;
        const enum err e = backup_objects_get(&m->set.objects, copy_name_of(&m->head.name, copy, name), &bytes, why);
        if (!is_bad_copy(e)) {
            TRY(e);
            continue;
        }
        buf_truncate(why, said);
        if (e != ERR_NOTFOUND || copy == 0) {
            return backup_objects_explain(&m->set.objects, name, ERR_HERE(ERR_CORRUPT),
                                          "is missing or damaged; a restore uses its other copy", why);
        }
    }
    return OK;
}

/* --- ancestors --- */

enum err manifest_get_parent(struct manifest *io, struct buf *why)
{
    const uint64_t increments = io->head.increments - io->head.span;
    const struct u128 cluster = io->set.cluster;
    const uint32_t shards = io->set.shards;
    TRY(manifest_get(&io->set.objects, &io->head.parent, io, why));
    if (io->head.increments != increments || io->head.unfinished || !u128_eq(&cluster, &io->set.cluster) ||
        io->set.shards > shards) {
        return manifest_explain(io, ERR_HERE(ERR_CORRUPT), "does not match the manifest that follows it", why);
    }
    return OK;
}

enum err manifest_gather(struct manifest *io, uint64_t first_increment, struct backup_set *to, struct buf *why)
{
    SCOPED(backup_set_fini) struct backup_set newest_first = {0};
    while (io->head.increments >= first_increment) {
        for (size_t i = io->set.n; i > io->head.n_carried; i--) {
            TRY(backup_set_add(&newest_first, &io->set.files[i - 1]));
        }
        if (io->head.increments == 0) {
            break;
        }
        TRY(manifest_get_parent(io, why));
    }
    for (size_t i = newest_first.n; i > 0; i--) {
        TRY(backup_set_add(to, &newest_first.files[i - 1]));
    }
    return OK;
}
