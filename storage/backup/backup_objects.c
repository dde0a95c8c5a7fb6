#include "storage/backup/backup_objects.h"

#include <stdio.h>

#include "proto/base/calendar.h"
#include "proto/base/explain.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"

#define HALF_ID_MASK 0xffffffffffffULL
#define DOWNLOADS_MAX 3 /* of an object that seems damaged: that may have happened on its way here */

static const char *bucket_key_of(const struct backup_objects *o, const char *name, char out[BUCKET_KEY_BYTES])
{
    snprintf(out, BUCKET_KEY_BYTES, "%s%s", o->prefix, name);
    return out;
}

enum err backup_objects_explain(const struct backup_objects *o, const char *name, enum err e, const char *what,
                                struct buf *why)
{
    if (buf_printf(why, "%s/%s%s", o->url, o->prefix, name) == OK && name[0] == '\0') {
        buf_truncate(why, why->len - 1);
    }
    return EXPLAIN(why, e, ": %s", what);
}

enum err backup_objects_key_lacks(const struct backup_objects *o, uint64_t key_id, struct buf *why)
{
    char what[128];
    snprintf(what, sizeof(what), "is encrypted with the key %016llx, %s", (unsigned long long)key_id,
             o->keys->n == 0 ? "and backup.key_file is not set" : "which is not in backup.key_file");
    return backup_objects_explain(o, "", ERR_AUTH, what, why);
}

void backup_objects_run_draw(struct backup_objects *o, uint64_t wall_ms, struct rng *rng)
{
    snprintf(o->run, sizeof(o->run), "%012llx%012llx", wall_ms & HALF_ID_MASK, rng_u64(rng) & HALF_ID_MASK);
}

/* `named` is not copied, because other threads may be changing it. */
void backup_chain_prefix(uint64_t began_s, struct backup_objects *io)
{
    calendar_format((int64_t)began_s, BACKUP_CHAIN_NAME_FORMAT "/", io->prefix, sizeof(io->prefix));
}

struct backup_objects backup_objects_of_chain(const struct backup_objects *o, uint64_t began_s)
{
    struct backup_objects other = {.bucket = o->bucket,
                                   .keys = o->keys,
                                   .key_source = o->key_source,
                                   .url = o->url,
                                   .object_bytes = o->object_bytes,
                                   .threads = o->threads,
                                   .reads_back = o->reads_back,
                                   .skips_data_read_back = o->skips_data_read_back};
    memcpy(other.prefix, o->prefix, sizeof(other.prefix));
    if (began_s != 0) {
        backup_chain_prefix(began_s, &other);
    }
    return other;
}

/* --- one object --- */

enum err backup_objects_encrypt(const struct backup_objects *o, const char *name, struct buf *object,
                                struct encryption **out)
{
    SCOPED(encryption_key_wipe) struct encryption_key key = {.head = {0}};
    if (o->key_source != NULL) {
        TRY(o->key_source->key_new(o->key_source->ctx, name, &key));
    } else {
        TRY(encryption_key_new(o->keys, name, &key));
    }
    return encryption_new(&key, object, out);
}

enum err backup_objects_store(const struct backup_objects *o, const char *name, struct slice object, struct buf *why)
{
    char key[BUCKET_KEY_BYTES];
    SCOPED_BUF(back, object.n);
    TRY(o->bucket->put(o->bucket, bucket_key_of(o, name, key), object, why));
    const bool exempt = o->skips_data_read_back && slice_istarts_with(slice_str(name), BACKUP_DATA);
    if (!o->reads_back || exempt || planted(PLANT_BUCKET_UNREAD)) {
        return OK;
    }
    for (int i = 0; i < DOWNLOADS_MAX; i++) {
        const enum err e = o->bucket->get(o->bucket, key, &back, why);
        if (e == ERR_NOTFOUND || e == ERR_LIMIT) {
            continue;
        }
        TRY(e);
        if (slice_eq(buf_slice(&back), object)) {
            return OK;
        }
    }
    return backup_objects_explain(o, name, ERR_HERE(ERR_IO), "was just written, but is missing or has other content",
                                  why);
}

enum err backup_objects_put(const struct backup_objects *o, const char *name, struct slice content, struct buf *why)
{
    SCOPED_BUF(object, encryption_bytes(content.n));
    SCOPED(encryption_free) struct encryption *x = NULL;
    TRY(backup_objects_encrypt(o, name, &object, &x));
    TRY(encryption_add(x, content));
    TRY(encryption_end(x));
    return backup_objects_store(o, name, buf_slice(&object), why);
}

static enum err object_decrypt(const struct backup_objects *o, const char *name, struct buf *io, uint64_t *out_key_id)
{
    SCOPED(encryption_key_wipe) struct encryption_key key = {.head = {0}};
    TRY(encryption_key_head_set(buf_slice(io), &key));
    *out_key_id = encryption_key_id(&key);
    if (o->key_source != NULL) {
        TRY(o->key_source->key_find(o->key_source->ctx, name, &key));
    } else {
        TRY(encryption_key_find(o->keys, name, &key));
    }
    return encryption_decrypt(&key, io);
}

static enum err object_download(const struct backup_objects *o, const char *name, struct bucket_range range,
                                struct buf *out, uint64_t *out_key_id, struct buf *why)
{
    char key[BUCKET_KEY_BYTES];
    range.key = bucket_key_of(o, range.key, key);
    const enum err e =
        range.bytes == 0 ? o->bucket->get(o->bucket, key, out, why) : o->bucket->get_range(o->bucket, range, out, why);
    if (e == ERR_COLD) { /* That is what `get` returns for a cold object. */
        return ERR_HERE(ERR_IO);
    }
    TRY(e);
    return object_decrypt(o, name, out, out_key_id);
}

enum err backup_objects_get(const struct backup_objects *o, const char *name, struct buf *out, struct buf *why)
{
    return backup_objects_get_range(o, name, (struct bucket_range){.key = name}, out, why);
}

enum err backup_objects_get_range(const struct backup_objects *o, const char *name, struct bucket_range range,
                                  struct buf *out, struct buf *why)
{
    uint64_t key_id = 0;
    enum err e = object_download(o, name, range, out, &key_id, why);
    for (int i = 1; i < DOWNLOADS_MAX && (e == ERR_CORRUPT || e == ERR_AUTH); i++) {
        e = object_download(o, name, range, out, &key_id, why);
    }
    if (e == ERR_NOTFOUND) {
        return backup_objects_explain(o, range.key, e, "is missing", why);
    }
    /* A manifest is not opened without all keys of its files. So in a file it is the key's id that is damaged. */
    if (e == ERR_AUTH && slice_istarts_with(slice_str(name), BACKUP_MANIFESTS)) {
        return backup_objects_key_lacks(o, key_id, why);
    }
    if (e == ERR_CORRUPT || e == ERR_AUTH || e == ERR_LIMIT) {
        return backup_objects_explain(o, range.key, ERR_HERE(ERR_CORRUPT),
                                      "is damaged: it was modified, truncated or swapped with another object", why);
    }
    return e;
}

/* Some stores answer a request for a missing key with 403. */
enum err backup_objects_probe(const struct backup_objects *o, const char *name, uint64_t offset, size_t *out,
                              struct buf *why)
{
    char key[BUCKET_KEY_BYTES];
    const size_t said = why->len;
    const struct bucket_range range = {.key = bucket_key_of(o, name, key), .offset = offset, .bytes = 2};
    SCOPED_BUF(bytes, range.bytes);
    const enum err e = o->bucket->get_range(o->bucket, range, &bytes, why);
    if (e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_NOMEM) {
        return e;
    }
    buf_truncate(why, said);
    *out = e == OK ? bytes.len : 0;
    return OK;
}

/* --- many --- */

struct unprefixing {
    const struct bucket_listing *listing;
    size_t prefix_bytes;
};

static enum err item_unprefix(void *ctx, const struct bucket_item *item)
{
    const struct unprefixing *u = ctx;
    const struct bucket_item named = {
        .key = item->key + u->prefix_bytes, .bytes = item->bytes, .cold_class = item->cold_class};
    return u->listing->visit(u->listing->ctx, &named);
}

enum err backup_objects_list(const struct backup_objects *o, const struct bucket_listing *listing, struct buf *why)
{
    char prefix[BUCKET_KEY_BYTES];
    struct unprefixing u = {.listing = listing, .prefix_bytes = strlen(o->prefix)};
    const struct bucket_listing keys = {.prefix = bucket_key_of(o, listing->prefix, prefix),
                                        .shallow = listing->shallow,
                                        .visit = item_unprefix,
                                        .ctx = &u};
    return o->bucket->list(o->bucket, &keys, why);
}

struct removals {
    const struct backup_objects *objects;
    struct buf keys; /* of BUCKET_KEY_BYTES each */
    bool in_batches; /* The store has not yet refused a request that deletes many objects. */
    struct buf *why;
};

static void removals_fini(struct removals *r)
{
    buf_fini(&r->keys);
}

static const char *removal_key(const struct removals *r, size_t i)
{
    return (const char *)r->keys.base + i * BUCKET_KEY_BYTES;
}

static enum err removal_run(void *user, size_t i, struct buf *why)
{
    const struct removals *r = user;
    return r->objects->bucket->remove(r->objects->bucket, removal_key(r, i), why);
}

/* Returns whether one request has deleted all n objects. Otherwise the single deletions will report the reason. */
static bool batch_remove(struct removals *r, size_t n)
{
    const char *keys[BUCKET_REMOVALS_MAX];
    SCOPED_BUF(ignored, BACKUP_WHY_BYTES_MAX);
    for (size_t i = 0; i < n; i++) {
        keys[i] = removal_key(r, i);
    }
    const enum err e = r->objects->bucket->remove_many(r->objects->bucket, keys, n, &ignored);
    r->in_batches = e == OK || e == ERR_NONEMPTY;
    return e == OK;
}

static enum err removals_run(struct removals *r)
{
    const size_t n = r->keys.len / BUCKET_KEY_BYTES;
    if (n == 0 || !r->in_batches || !batch_remove(r, n)) {
        TRY(backup_parallel(r->objects->threads, n, removal_run, r, r->why));
    }
    buf_reset(&r->keys);
    return OK;
}

static enum err removal_add(void *ctx, const struct bucket_item *item)
{
    struct removals *r = ctx;
    char key[BUCKET_KEY_BYTES] = "";
    if (r->keys.len == r->keys.limit_bytes) {
        TRY(removals_run(r));
    }
    return buf_append(&r->keys, bucket_key_of(r->objects, item->key, key), sizeof(key));
}

enum err backup_objects_remove(const struct backup_objects *o, const char *folder, struct buf *why)
{
    SCOPED(removals_fini)
    struct removals r = {.objects = o, .in_batches = o->bucket->remove_many != NULL, .why = why};
    const struct bucket_listing listing = {.prefix = folder, .visit = removal_add, .ctx = &r};
    buf_init(&r.keys, (size_t)BUCKET_REMOVALS_MAX * BUCKET_KEY_BYTES);
    TRY(backup_objects_list(o, &listing, why));
    return removals_run(&r);
}
